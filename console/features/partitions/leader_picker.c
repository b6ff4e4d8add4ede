/* The picker for a partition's new leader. A choice opens the preview of `partition move-leader`.
 */

#include "console/core/prediction/leader_choice.h"
#include "console/core/ui/commands.h"
#include "console/features/partitions/replicas.h"
#include "console/features/partitions/screens.h"

/* The picker refers to its partition and replica by id, because each poll replaces the snapshot. */
struct choice {
    char topic[ACTION_TOPIC_BYTES];
    int32_t partition;
    int32_t broker; /* The replica under the cursor. */
};

static struct choice *choice_of(struct ui *ui)
{
    static const struct ui_state_type type = {.size = sizeof(struct choice)};
    return ui_state(ui, &type);
}

/* Returns NULL if the partition was deleted. */
static const struct model_partition *find_partition(struct ui *ui)
{
    const struct model *m = ui_displayed_model(ui);
    return m == NULL ? NULL
                     : model_find_partition(m, choice_of(ui)->topic, choice_of(ui)->partition);
}

/* Moves the cursor to the next replica in the given direction that can become the leader. */
static void move_cursor(struct ui *ui, const struct model_partition *p, int step)
{
    const struct model_replica *current = model_find_replica(p, choice_of(ui)->broker);
    int at = current == NULL ? -1 : (int)(current - p->replicas);
    for (int i = 0; i < p->replica_count; i++) {
        at = (at + step + 2 * p->replica_count) % p->replica_count;
        if (replica_can_lead(ui_displayed_model(ui), p, &p->replicas[at])) {
            choice_of(ui)->broker = p->replicas[at].broker;
            return;
        }
    }
}

static void choose(struct ui *ui, int32_t broker)
{
    const char *words[] = {
        TEXT_FORMAT("%s:%d", choice_of(ui)->topic, (int)choice_of(ui)->partition),
        TEXT_NUMBER(broker)};
    ui->picker = NULL;
    action_dialog_run_command(ui, command_named(ui->grammar, "partition move-leader --to"),
                              (struct action_arguments){words, .count = 2});
}

static void handle_key(struct ui *ui, int key)
{
    const struct model_partition *p = find_partition(ui);
    enum input input = keys_lookup(key);
    if (p == NULL || input == INPUT_BACK || input == INPUT_QUIT) {
        ui->picker = NULL;
    } else if (input == INPUT_UP || input == INPUT_DOWN) {
        move_cursor(ui, p, input == INPUT_UP ? -1 : 1);
    } else if (input == INPUT_OPEN) {
        choose(ui, choice_of(ui)->broker);
    } else {
        for (int i = 0; i < p->replica_count; i++) {
            if (key != 0 && key == replica_picker_key(p, &p->replicas[i])) {
                choose(ui, p->replicas[i].broker);
            }
        }
    }
}

static int draw(struct ui *ui, struct screen *s, struct area body)
{
    const struct model_partition *p = find_partition(ui);
    return p != NULL ? replicas_draw_pane(ui_view(ui), p, choice_of(ui)->broker, s, body) : 0;
}

void leader_picker_open(struct ui *ui, const struct object *o)
{
    static const struct picker picker = {handle_key, .draw = draw};
    struct choice *choice = choice_of(ui);
    snprintf(choice->topic, sizeof choice->topic, "%s", o->name);
    choice->partition = (int32_t)o->number;
    const struct model_partition *p = find_partition(ui);
    const struct model *m = ui_displayed_model(ui);
    const struct model_replica *best =
        p != NULL ? leader_choice_find_best(m, p, p->leader, NULL) : NULL;
    if (best != NULL && replica_can_lead(m, p, best)) {
        choice->broker = best->broker;
        ui->picker = &picker;
    } else {
        UI_WARN(ui, "%s-%d has no in-sync follower that could lead it", o->name, (int)o->number);
    }
}
