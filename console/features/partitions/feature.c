#include "console/core/app/options.h"
#include "console/core/app/reference/json_reference.h"
#include "console/core/feature.h"
#include "console/core/snapshot/storage/damage.h"
#include "console/core/snapshot/storage/dir_contents.h"
#include "console/core/text/command.h"
#include "console/core/ui/commands.h"
#include "console/core/ui/page.h"
#include "console/core/ui/row_actions.h"
#include "console/features/partitions/commands.h"
#include "console/features/partitions/conditions.h"
#include "console/features/partitions/key_session.h"
#include "console/features/partitions/kinds.h"
#include "console/features/partitions/replicas.h"
#include "console/features/partitions/screens.h"
#include "console/features/records/records.h"

/* Makes the view of one topic include its config overrides. */
static enum err prepare_details(struct options *o, UNUSED struct err_text *text)
{
    o->list.has_details = true;
    return ERR_NONE;
}

#define MOVE_LEADER_OPTIONS COMMAND_SAVE_OPTIONS " force filter"

static const struct command commands[] = {
    {"cluster describe --leaders", "",
     "show each leader's traffic, and the lag of each of its followers", .view = &view_leaders,
     .options = "filter", .position = 40},
    {"cluster balance-leaders", .help = "even out partition leaders across brokers",
     .action = &action_balance_leaders, .prepare = cluster_balance_prepare,
     .options = COMMAND_SAVE_OPTIONS, .example = "--by traffic --dry-run", .position = 110},
    {"cluster rebalance", "", "move replicas to even out disk usage across brokers",
     .action = &action_balance_bytes, .options = COMMAND_MOVE_OPTIONS " no-wait",
     .example = "--dry-run"},
    {"cluster throttle", "RATE|off",
     "limit replication to RATE per second, such as 20MB; off removes all throttles",
     .action = &action_throttle, .example = "20MB"},
    {"cluster acknowledge-losses", "",
     "stop reporting the lost records and unclean elections so far",
     .action = &action_acknowledge_losses, .example = "--dry-run", .position = 250},

    {"topic describe", "TOPIC", "show a topic's partitions and replicas", .view = &view_partitions,
     .prepare = prepare_details, .options = "filter", .example = "orders", .position = 40},
    {"topic describe --flow", "TOPIC",
     "show who writes and reads a topic, and how far behind the readers are",
     .view = &view_partition, .example = "orders"},
    {"topic alter --replication-factor", "TOPIC COUNT", "change a topic's replication factor",
     .action = &action_topic_replicas, .options = COMMAND_MOVE_OPTIONS " filter",
     .example = "orders --replication-factor 3", .option_has_value = true, .position = 130},

    {"broker describe", "BROKER", "list the partitions that a broker hosts",
     .view = &view_partitions, .example = "2", .options = "filter", .position = 40},
    {"broker describe --leaders", "BROKER", "list the partitions that a broker leads",
     .view = &view_partitions, .target = &VIEW_TARGET(nullptr, .is_leader_only = true),
     .example = "2", .options = "filter"},
    {"broker drain --dir", "BROKER DIR",
     "move all replicas in a log directory to the broker's other directories",
     .action = &action_empty_dir, .example = "2 --dir /disk1/kafka --dry-run",
     .option_has_value = true, .position = 170},

    {"partition list", "[TOPIC]", "list the partitions with their leaders, replicas and lag",
     .view = &view_partitions},
    {"partition list --under-replicated", "[TOPIC]",
     "list the partitions with a replica outside the ISR", .view = &view_partitions,
     .target = &VIEW_TARGET(nullptr, .reason = MODEL_REASON_OUT_OF_SYNC)},
    {"partition list --reassignments", "", "list the reassignments in progress",
     .view = &view_reassignments},
    {"partition list --damage", "", "list the damaged ranges of all replicas",
     .view = &view_damage},
    {"partition describe", "TOPIC-PARTITION", "show a partition's writers, readers and keys",
     .view = &view_partition, .prompt = partition_dialogs_prompt_describe, .options = "filter",
     .example = "orders-3"},
    {"partition move-leader", "TOPIC[-PARTITION] BROKERS",
     "move the leaders of a partition, a topic, a pattern such as 'app-*' or the rows of --filter "
     "to a broker, or evenly to several such as 2,3. They also become the preferred leaders",
     .action = &action_move_leaders_to, .options = MOVE_LEADER_OPTIONS, .example = "orders 2",
     .common = "move leaders to a broker, off it, or evenly"},
    {"partition move-leader --to", "TOPIC[-PARTITION] BROKERS",
     "move those leaders to these brokers", .option_has_value = true,
     .action = &action_move_leaders_to, .options = MOVE_LEADER_OPTIONS, .example = "orders --to 2"},
    {"partition move-leader --off", "TOPIC[-PARTITION] BROKERS",
     "move those leaders off these brokers, to the in-sync followers with the fewest",
     .option_has_value = true, .action = &action_move_leaders_off, .options = MOVE_LEADER_OPTIONS,
     .example = "orders --off 1"},
    {"partition move-leader --spread", "TOPIC[-PARTITION]",
     "give each broker that has replicas an equal number of those leaders",
     .action = &action_spread_leaders, .options = MOVE_LEADER_OPTIONS, .example = "orders"},
    {"partition elect", "[TOPIC[-PARTITION]]",
     "elect preferred leaders for a partition, a topic, broker=ID or the whole cluster",
     .action = &action_elect, .prompt = partition_dialogs_prompt_elect,
     .file_action = &action_elect_file,
     .file_help = "FILE lists partitions, as for kafka-leader-election.sh",
     .file_synopsis = "@FILE", .options = "save-plan force filter", .example = "orders"},
    {"partition elect --to", "TOPIC[-PARTITION] BROKERS", "the same as partition move-leader",
     .option_has_value = true, .action = &action_elect_to, .options = MOVE_LEADER_OPTIONS,
     .example = "orders-0 --to 3"},
    {"partition elect --unclean", "[TOPIC[-PARTITION] [BROKER]]",
     "give offline partitions, by default all, a leader from outside the ISR: the most complete "
     "live replica, or BROKER. Records may be lost",
     .action = &action_unclean, .file_action = &action_unclean_file,
     .file_help = "FILE lists partitions, as for kafka-leader-election.sh",
     .file_synopsis = "@FILE", .options = "save-plan",
     .confirm = "TOPIC[-PARTITION], or cluster for all", .example = "orders-0 --dry-run"},
    {"partition reassign", "TOPIC[-PARTITION] BROKERS|cancel",
     "reassign replicas; BROKERS is a list such as 2,3,1 (preferred leader first). The replicas of "
     "a topic or of the rows of --filter are spread over BROKERS",
     .action = &action_reassign, .file_action = &action_reassign_file,
     .file_help = "FILE is a reassignment file of kafka-reassign-partitions.sh, or with BROKERS "
                  "its file of topics to move. verify exits with 1 until the cluster matches the "
                  "file, and then removes the throttles, as cancel does",
     .file_synopsis = "@FILE [verify|cancel|BROKERS]",
     .options =
         COMMAND_MOVE_OPTIONS " replica-alter-log-dirs-throttle disallow-replication-factor-change "
                              "preserve-throttles no-wait filter",
     .example = "orders-0 2,3,1"},
    {"partition reassign --dir", "TOPIC-PARTITION BROKER DIR|cancel",
     "move a replica to another log directory of its broker", .action = &action_move_dir,
     .example = "orders-0 2 --dir /disk2/kafka", .option_has_value = true},
    {"partition skip-damage", "TOPIC-PARTITION [OFFSET]",
     "give up the records of a damaged range that cannot be repaired; OFFSET is any offset in it",
     .action = &action_skip_damage, .confirm = "TOPIC-PARTITION",
     .example = "orders-0 1200 --dry-run"},
    {.name = nullptr},
};

static const struct model_partition *find_partition(const struct object *o)
{
    return model_find_partition(o->view->model, o->name, (int32_t)o->number);
}

/* Returns true if the test holds for the object's partition, or for any of its topic's. */
static bool has_partition(const struct object *o,
                          bool (*test)(const struct model *m, const struct model_partition *p))
{
    const struct model *m = o->view->model;
    if (o->kind == &object_partition) {
        return find_partition(o) != NULL && test(m, find_partition(o));
    }
    const struct model_topic *t = model_find_topic(m, o->name);
    return t != NULL && ARRAY_ANY(p, t->partitions, t->partition_count, test(m, p));
}

static bool is_moving(UNUSED const struct model *m, const struct model_partition *p)
{
    return model_is_reassigning(p);
}

static const char *require_reassignment(const struct object *o)
{
    return has_partition(o, is_moving) ? NULL : "no reassignment in progress";
}

static bool has_candidate(const struct model *m, const struct model_partition *p)
{
    return ARRAY_ANY(r, p->replicas, p->replica_count, replica_can_lead(m, p, r));
}

static const char *require_candidate(const struct object *o)
{
    return has_partition(o, has_candidate) ? NULL : "no follower is in sync";
}

static bool awaits_preferred_leader(const struct object *o, const struct model_partition *p)
{
    return p->replica_count > 0 && !model_leader_is_preferred(p) &&
           (o->kind != &object_partition || p->partition == o->number) &&
           (o->kind != &object_broker || p->replicas[0].broker == o->number);
}

static const char *require_election(const struct object *o)
{
    const struct model *m = o->view->model;
    bool has_topic = o->kind == &object_topic || o->kind == &object_partition;
    const struct model_topic *topics = has_topic ? model_find_topic(m, o->name) : m->topics;
    const char *obstacle = "already on the preferred leader";
    FOR_EACH(t, topics, has_topic ? topics != NULL : m->topic_count) {
        const struct model_partition *one = o->kind == &object_partition ? find_partition(o) : NULL;
        FOR_EACH(p, one != NULL ? one : t->partitions, one != NULL ? 1 : t->partition_count) {
            if (obstacle != NULL && awaits_preferred_leader(o, p)) {
                obstacle = partition_elect_find_obstacle(m, p);
            }
        }
    }
    return obstacle;
}

static void pick_leader(struct ui *ui, const struct object *o)
{
    bool is_one = o->kind == &object_partition && o->name != NULL;
    (is_one ? leader_picker_open : destination_picker_open)(ui, o);
}

/* `partition reassign` reads "orders-3" as a partition if there is one, but not "orders-[3]". */
static const char *format_scope(struct arena *arena, const struct object *o)
{
    char topic[ACTION_TOPIC_BYTES];
    int32_t partition = 0;
    if (o->kind == &object_topic && o->name != NULL &&
        text_parse_partition(o->name, topic, sizeof topic, &partition) &&
        model_find_partition(o->view->model, topic, partition) != NULL) {
        int size = (int)strlen(o->name) - 1;
        return arena_printf(arena, "%.*s[%s]", size, o->name, o->name + size);
    }
    return row_actions_format_id(arena, o);
}

/* Lists the replicas that the view suggests, or else the current ones. For several partitions, it
 * lists the live brokers. */
static const char *format_reassign(struct arena *arena, const struct object *o)
{
    char brokers[TEXT_MAX] = "";
    const struct model *m = o->view->model;
    const struct view_ops *ops = o->view->ops;
    bool is_one = o->kind == &object_partition && o->name != NULL;
    const struct model_partition *p = is_one ? find_partition(o) : NULL;
    bool is_suggested =
        is_one && ops->suggest_replicas != NULL && ops->suggest_replicas(o->row, brokers);
    for (int i = 0; !is_suggested && p != NULL && i < p->replica_count; i++) {
        if (!p->replicas[i].removing) {
            text_add(brokers, "%s%d", brokers[0] != '\0' ? "," : "", (int)p->replicas[i].broker);
        }
    }
    FOR_EACH(b, m->brokers, is_one ? 0 : m->broker_count) {
        if (b->alive) {
            text_add(brokers, "%s%d", brokers[0] != '\0' ? "," : "", (int)b->id);
        }
    }
    return row_actions_append_value(
        arena, arena_printf(arena, "partition reassign %s ", format_scope(arena, o)), brokers);
}

static const char *format_cancel(struct arena *arena, const struct object *o)
{
    return arena_printf(arena, "partition reassign %s cancel", format_scope(arena, o));
}

static const char *format_dir_move_to(struct arena *arena, const struct object *o, const char *to)
{
    return arena_printf(arena, "partition reassign %s %d --dir %s", row_actions_format_id(arena, o),
                        (int)o->view->scope.broker, command_quote(arena, to));
}

static const char *format_dir_move(struct arena *arena, const struct object *o)
{
    const struct model_broker *b = model_find_broker(o->view->model, o->view->scope.broker);
    const struct model_dir *to =
        b != NULL ? model_emptiest_dir(b, model_find_dir(b, o->view->scope.directory), NULL) : NULL;
    return format_dir_move_to(arena, o, to != NULL ? to->path : "");
}

static const char *format_dir_cancel(struct arena *arena, const struct object *o)
{
    return format_dir_move_to(arena, o, "cancel");
}

/* For all the leaders of a broker, this would differ from an evacuation only in the broker's mark.
 */
static const char *require_follower(const struct object *o)
{
    const struct pair_totals *t = o->row->item;
    return t->pair.follower != MODEL_NO_BROKER ? NULL : "select a follower, or evacuate";
}

static const char *format_move_leaders(struct arena *arena, const struct object *o)
{
    const struct pair_totals *t = o->row->item;
    return arena_printf(arena, "broker evacuate --no-maintenance %d %d", (int)t->pair.leader,
                        (int)t->pair.follower);
}

/* Without an argument, the command takes the marked rows. */
static const char *format_unclean(struct arena *arena, const struct object *o)
{
    return arena_printf(arena, "partition elect --unclean %s",
                        o->name == NULL ? "" : command_quote(arena, object_spell(arena, o)));
}

static const char *format_skip_damage(struct arena *arena, const struct object *o)
{
    const struct damaged_range *r = o->row->item;
    return arena_printf(arena, "partition skip-damage %s:%d %lld", command_quote(arena, r->topic),
                        (int)r->partition, (long long)r->first_offset);
}

static const char *require_leader(const struct object *o)
{
    const struct model_partition *p = find_partition(o);
    return p != NULL && p->leader != MODEL_NO_BROKER ? NULL : "it has no leader";
}

static void open_leader(struct ui *ui, const struct object *o)
{
    view_stack_push(ui, &(struct view_target){&view_partitions, .broker = find_partition(o)->leader,
                                              .is_leader_only = true});
}

static const struct row_action menu[] = {
    {KINDS(&object_partition, &object_topic), "move the leaders", "partition move-leader {id} ",
     INPUT_PICK_LEADER, .takes_marks = true, .find_obstacle = require_candidate, .run = pick_leader,
     .position = 10},
    {KINDS(&object_partition), "move the replicas", "partition reassign {id} ", INPUT_MOVE,
     .takes_marks = true, .format = format_reassign},
    {KINDS(&object_topic), "move the replicas", "partition reassign {id} ", INPUT_MOVE,
     .takes_marks = true, .format = format_reassign, .hint = ""},
    {KINDS(&object_partition, &object_topic), "cancel the reassignment",
     "partition reassign {id} cancel", INPUT_CANCEL, .takes_marks = true,
     .find_obstacle = require_reassignment, .format = format_cancel},

    {KINDS(&object_topic, &object_partition, &object_cluster, &object_broker),
     "elect preferred leaders", "partition elect", INPUT_ELECT, .takes_marks = true,
     .find_obstacle = require_election, .run = partition_dialogs_elect, .position = 70},
    {KINDS(&object_partition), "elect an unclean leader", "partition elect --unclean",
     .takes_marks = true, .format = format_unclean},
    {KINDS(&object_broker_pair), "move the leaders of these partitions",
     "broker evacuate --no-maintenance {number}", INPUT_MOVE, .find_obstacle = require_follower,
     .format = format_move_leaders, .has_several_commands = true},
    {KINDS(&object_broker_pair), "balance the leaders by traffic",
     "cluster balance-leaders traffic", .input = INPUT_EDIT, .hint = "balance"},
    {KINDS(&object_broker_pair), "balance the leaders by count", .line = "cluster balance-leaders"},

    {KINDS(&object_replica), "move to another directory", "partition reassign {id} {number} --dir ",
     INPUT_MOVE, .takes_marks = true, .format = format_dir_move, .position = 640},
    {KINDS(&object_replica), "cancel the move", "partition reassign {id} {number} --dir cancel",
     INPUT_CANCEL, .format = format_dir_cancel},

    {KINDS(&object_directory, &object_cluster), "list damaged ranges", "partition list --damage",
     .needs_barnabas = true, .position = 690},

    {KINDS(&object_damage), "skip the damaged range", "partition skip-damage {id}", INPUT_DELETE,
     .format = format_skip_damage, .hint = "skip", .position = 710},
    {KINDS(&object_topic, &object_partition, &object_replica, &object_record_list),
     "show who writes and reads the topic", .line = "topic describe --flow {name}"},
    {KINDS(&object_partition), "open the leader's page", .run = open_leader,
     .find_obstacle = require_leader},

    {KINDS(&object_cluster, &object_broker), "balance the cluster's leaders",
     .line = "cluster balance-leaders", .position = 950},
    {KINDS(&object_cluster, &object_broker), "balance the leaders by traffic",
     .line = "cluster balance-leaders traffic"},
    {KINDS(&object_cluster), "rebalance the cluster's disk usage", .line = "cluster rebalance"},
    {KINDS(&object_cluster, &object_partition), "throttle replication",
     .line = "cluster throttle "},

    {KINDS(&object_cluster), "acknowledge the losses", "cluster acknowledge-losses",
     .needs_barnabas = true, .position = 1080},
    {.label = nullptr},
};

static const struct json_section json_sections[] = {
    {"partition list",
     "An array. `topic describe` and `broker describe` print the same elements. With Kafka "
     "Connect, `topic describe` adds `connectors`, which maps each connector of the topic to "
     "`source` or `sink`, and is `null` if some may be missing.\n\n"
     "A Barnabas leader reports its followers' offsets. On Apache Kafka, followers are sampled "
     "after the leader, so concurrent writes never count as lag, and a follower's `end_offset` can "
     "exceed the leader's.\n\n"
     "If a follower does not respond, its lag is based on its last known offset. While it is in "
     "the ISR, that lag is an upper bound, unless no other follower can be holding back the high "
     "watermark.",
     .view = &view_partitions},
    {"partition list --reassignments", "An array with one element per partition being reassigned.",
     .view = &view_reassignments},
    {"partition list --damage",
     "An array with one element for each damaged range of each replica. The exit status is 3 if a "
     "broker is down, runs Apache Kafka or has more ranges than it lists.",
     .view = &view_damage},
    {"cluster describe --leaders",
     "An array with one object for each leader, and one for each of its followers, the worst "
     "first. If the list is hidden or cannot be read, the exit status is 3.",
     .view = &view_leaders},
    {},
};

const struct feature feature_partitions = {
    .nouns = NOUNS({"partition", "leaders and replicas", .position = 50}),
    .commands = commands,
    .aliases = ALIASES({"leaders", "cluster describe --leaders", .position = 60},
                       {"partitions", "partition list", .position = 130},
                       {"urp", "partition list --under-replicated", .position = 140},
                       {"reassignments", "partition list --reassignments", .position = 150},
                       {"damage", "partition list --damage", .position = 160}),
    .actions =
        ACTIONS(&action_acknowledge_losses, &action_balance_bytes, &action_balance_leaders,
                &action_elect, &action_elect_one, &action_move_dir, &action_partition_replay,
                &action_move_leaders_to, &action_reassign_selection, &action_cancel_selection,
                &action_reassign, &action_reassign_cancel, &action_reassign_execute,
                &action_reassign_generate, &action_reassign_verify, &action_set_leader,
                &action_skip_damage, &action_throttle, &action_topic_replicas, &action_unclean),
    .views =
        VIEWS(&view_partitions, &view_reassignments, &view_damage, &view_partition, &view_leaders),
    .tabs = TABS({"Partitions", INPUT_VIEW_4, .view = &view_partitions},
                 {"Leaders", INPUT_VIEW_6, .view = &view_leaders}),
    .subtabs = SUBTABS({"Topics", 10, "Flow", .view = &view_partition},
                       {"Topics", 20, "Partitions", .view = &view_partitions},
                       {"Brokers", 10, "Leaders", &view_partitions, .is_leader_only = true},
                       {"Brokers", 20, "Partitions", .view = &view_partitions},
                       {"Cluster", 20, "Moves", .view = &view_reassignments}),
    .menu = menu,
    .task = &key_session_task,
    .handle_dialog_key = partition_dialogs_handle_key,
    .bundle = BUNDLE_LISTINGS({"partitions.json", "partition list", false},
                              {"reassignments.json", "partition list --reassignments", false},
                              {"damage.json", "partition list --damage", true}),
    .conditions = partitions_conditions,
    .json_sections = json_sections,
};
