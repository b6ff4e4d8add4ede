#include "console/ui/time_controls.h"

#include "console/ui/action_dialog.h"
#include "console/ui/command_line.h"

void time_set_interval(struct ui *ui, int64_t interval_ms)
{
    interval_ms = interval_ms < UI_MIN_INTERVAL_MS ? UI_MIN_INTERVAL_MS : interval_ms;
    interval_ms = interval_ms > UI_MAX_INTERVAL_MS ? UI_MAX_INTERVAL_MS : interval_ms;
    ui->interval_ms = (int)interval_ms;
    ui_say(ui, STYLE_NORMAL, "asking every %g s", ui->interval_ms / 1000.0);
}

static const int intervals_ms[] = {1000, 2000, 5000, 10000, 30000, 60000};
enum { INTERVAL_COUNT = sizeof intervals_ms / sizeof *intervals_ms };

void ui_interval_text(const struct ui *ui, char out[TEXT_MAX])
{
    text_add(out, "every %g s now;", ui->interval_ms / 1000.0);
    for (int i = 0; i < INTERVAL_COUNT; i++) {
        text_add(out, "  %d: %d s", i + 1, intervals_ms[i] / 1000);
    }
}

void time_choose(struct ui *ui, int key)
{
    ui->asks_interval = false;
    if (key > '0' && key <= '0' + INTERVAL_COUNT) {
        time_set_interval(ui, intervals_ms[key - '1']);
    }
}

bool time_request(struct ui *ui, enum request request)
{
    switch ((int)request) {
    case REQUEST_PAUSE:
        ui->paused = !ui->paused;
        break;
    case REQUEST_FROM:
        command_ask(ui, "from ");
        break;
    case REQUEST_EARLIER:
        ui->step--;
        break;
    case REQUEST_MINUTE_EARLIER:
        ui->minutes--;
        break;
    case REQUEST_LATER:
    case REQUEST_MINUTE_LATER:
        if (ui->past == NULL && ui->step >= 0 && ui->minutes >= 0) {
            ui_say(ui, STYLE_NORMAL, "this is how it is now; [ steps back");
        } else if (request == REQUEST_LATER) {
            ui->step++;
        } else {
            ui->minutes++;
        }
        break;
    case REQUEST_INTERVAL:
        ui->asks_interval = true;
        break;
    default:
        return false;
    }
    return true;
}
