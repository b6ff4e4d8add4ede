/* The picker for a partition's new leader. A choice opens the preview of `partition elect --to`. */

#include "console/core/prediction/leader_choice.h"
#include "console/core/ui/commands.h"
#include "console/core/ui/ui_internal.h"
#include "console/features/partitions/replicas.h"

const struct model_partition *leader_picker_partition(const struct ui *ui)
{
    const struct model *m = ui_displayed_model(ui);
    return !ui->picker.open || m == NULL
               ? NULL
               : model_find_partition(m, ui->picker.topic, ui->picker.partition);
}

/* Moves the cursor to the next replica in the given direction that can become the leader. */
static void move_cursor(struct ui *ui, const struct model_partition *p, int step)
{
    const struct model_replica *current = model_find_replica(p, ui->picker.broker);
    int at = current == NULL ? -1 : (int)(current - p->replicas);
    for (int i = 0; i < p->replica_count; i++) {
        at = (at + step + 2 * p->replica_count) % p->replica_count;
        if (replica_can_lead(ui_displayed_model(ui), p, &p->replicas[at])) {
            ui->picker.broker = p->replicas[at].broker;
            return;
        }
    }
}

void leader_picker_open(struct ui *ui, const char *topic, int32_t partition)
{
    ui->picker =
        (struct leader_picker){.open = true, .partition = partition, .broker = MODEL_NO_BROKER};
    snprintf(ui->picker.topic, sizeof ui->picker.topic, "%s", topic);
    const struct model_partition *p = leader_picker_partition(ui);
    const struct model *m = ui_displayed_model(ui);
    const struct model_replica *best =
        p != NULL ? leader_choice_find_best(m, p, p->leader, NULL) : NULL;
    if (best != NULL && replica_can_lead(m, p, best)) {
        ui->picker.broker = best->broker;
    } else {
        ui->picker.open = false;
        UI_WARN(ui, "%s-%d has no in-sync follower that could lead it", topic, (int)partition);
    }
}

static void choose(struct ui *ui, int32_t broker)
{
    const char *words[] = {TEXT_FORMAT("%s-%d", ui->picker.topic, (int)ui->picker.partition),
                           TEXT_NUMBER(broker)};
    ui->picker.open = false;
    action_dialog_run_command(ui, command_named(ui->grammar, "partition elect --to"),
                              (struct action_arguments){words, .count = 2});
}

void leader_picker_handle_key(struct ui *ui, int key)
{
    const struct model_partition *p = leader_picker_partition(ui);
    enum input input = keys_lookup(key);
    if (p == NULL || input == INPUT_BACK || input == INPUT_QUIT) {
        ui->picker.open = false;
    } else if (input == INPUT_UP || input == INPUT_DOWN) {
        move_cursor(ui, p, input == INPUT_UP ? -1 : 1);
    } else if (input == INPUT_OPEN) {
        choose(ui, ui->picker.broker);
    } else {
        for (int i = 0; i < p->replica_count; i++) {
            if (key != 0 && key == replica_picker_key(p, &p->replicas[i])) {
                choose(ui, p->replicas[i].broker);
            }
        }
    }
}
