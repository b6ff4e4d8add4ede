#include "console/core/engine/broker_load.h"
#include "console/core/engine/partition_requests.h"
#include "console/core/text/command.h"
#include "tests/unit/console/action_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

enum err parse_arguments(struct action_spec *spec, const struct action_ops *ops,
                         const char *arguments, struct err_text *why)
{
    char line[TEXT_MAX] = "";
    const char *words[COMMANDS_MAX_WORDS] = {""};
    int count = 0;
    text_add(line, "%s", arguments);
    for (char *rest = line[0] == '\0' ? NULL : line; rest != NULL;) {
        words[count++] = strsep(&rest, " ");
    }
    return action_parse(spec, ops, words, count, 0, NULL, why);
}

struct action_spec spec_of(const struct action_ops *ops, const char *format, ...)
{
    char line[TEXT_MAX];
    struct action_spec spec;
    struct err_text why;
    va_list values;
    va_start(values, format);
    vsnprintf(line, sizeof line, format, values);
    va_end(values);
    assert_int_equal(parse_arguments(&spec, ops, line, &why), ERR_NONE);
    return spec;
}

char state_dir[64];

void state_dir_create(void)
{
    snprintf(state_dir, sizeof state_dir, "/tmp/barnabas-state-XXXXXX");
    assert_non_null(mkdtemp(state_dir));
    setenv("XDG_STATE_HOME", state_dir, 1);
}

int state_dir_remove(void)
{
    char command[128];
    snprintf(command, sizeof command, "rm -r %s", state_dir);
    return system(command);
}

struct client_request sent;
struct cluster_target sent_to;
int sent_count;
struct action_response last_response;
char last_message[100];

static struct action_panel panel;

bool ends_in_background(struct action *a)
{
    return action_panel_update(&panel, a);
}

struct action_panel *panel_of(struct action *a)
{
    action_panel_update(&panel, a);
    return &panel;
}

void action_mark_drawn(struct action *a, bool whole, int rows)
{
    action_panel_mark_drawn(panel_of(a), a, whole, rows);
}

bool action_handle_key(struct action *a, int key, int64_t now_ms)
{
    return action_panel_key(panel_of(a), a, key, now_ms);
}

bool action_is_open(struct action *a)
{
    return action_panel_is_open(panel_of(a), a);
}

bool panel_contains(struct action *a, const char *what)
{
    struct action_line lines[ACTION_MAX_LINES];
    char row[TEXT_MAX];
    int rows_at = 0;
    int count = action_panel_lines(panel_of(a), a, lines, &rows_at);
    bool found = false;
    for (int i = 0; i < count; i++) {
        found |= strstr(lines[i].text, what) != NULL;
    }
    for (int i = 0; i < action_row_count(a); i++) {
        found |= strstr(action_row_text(a, i, row), what) != NULL;
    }
    for (int i = 0; i < a->plan.load_count; i++) {
        found |= strstr(broker_load_line(&a->plan, i, 80, row), what) != NULL;
    }
    return found;
}

static struct client_request history[4];

struct client_request sent_before(int age)
{
    return history[age];
}

void admin_client_send(struct admin_client *a, struct cluster_target target,
                       const struct client_request *request)
{
    assert_null(a);
    memmove(history + 1, history, sizeof history - sizeof *history);
    sent = history[0] = *request;
    sent_to = target;
    sent_count++;
}

void save_response(void *ctx, const struct action_response *reply)
{
    assert_ptr_equal(ctx, &last_response);
    last_response = *reply;
    snprintf(last_message, sizeof last_message, "%s", reply->message == NULL ? "" : reply->message);
}

void admin_client_defer(struct admin_client *a, uint64_t delay_ms, void (*callback)(void *ctx),
                        void *ctx)
{
    (void)a;
    (void)delay_ms;
    callback(ctx);
}

void send_partition_batch(struct admin_request *r, struct admin_client *client,
                          const struct action_plan *plan, struct action_batch batch,
                          admin_request_done_fn *done, void *ctx)
{
    admin_request_init(r, client, plan, batch, done, ctx);
    admin_request_send_partitions(r);
}
