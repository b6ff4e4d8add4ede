#include "console/core/ui/row_actions.h"

#include "console/base/config_value.h"
#include "console/core/snapshot/groups/group_type.h"
#include "console/core/snapshot/storage/damage.h"
#include "console/core/snapshot/storage/dir_contents.h"
#include "console/core/snapshot/storage/set_aside_report.h"
#include "console/core/snapshot/transactions.h"
#include "console/core/text/secret_text.h"
#include "console/core/text/security_syntax.h"
#include "console/core/ui/commands.h"
#include "console/core/ui/ui_internal.h"
#include "console/features/groups/group_detail.h"
#include "console/features/mirror/facts.h"
#include "console/features/overview/overview.h"
#include "console/features/records/screens/messages.h"

static const char *require_stopped(const struct object *o)
{
    return model_broker_is_alive(o->view->model, (int32_t)o->number) ? "the broker is running"
                                                                     : NULL;
}

static const struct model_partition *find_partition(const struct object *o)
{
    return model_find_partition(o->view->model, o->name, (int32_t)o->number);
}

static const char *require_reassignment(const struct object *o)
{
    const struct model_partition *p = find_partition(o);
    return p != NULL && model_is_reassigning(p) ? NULL : "no reassignment in progress";
}

/* A failover must not depend on the summary, whose coordinator may be down. */
static const char *require_mirror(const struct object *o)
{
    const struct model *m = o->view->model;
    const struct model_topic *t = model_find_topic(m, o->name);
    bool is_known = t != NULL && mirrors_are_current(m) && mirrors_summary(m)->omitted_count <= 0;
    return is_known && mirror_of(t) == NULL ? "not a mirror topic" : NULL;
}

static const char *require_topology(const struct object *o)
{
    const struct model_group *g = model_find_group(o->view->model, o->name);
    return g != NULL && group_type_of(g)->has_topology ? NULL : "not a streams group";
}

static const char *require_one_topic(const struct object *o)
{
    const struct model_group *g = model_find_group(o->view->model, o->name);
    return g == NULL || g->offset_count == 0    ? "it has no offsets"
           : group_detail_has_several_topics(g) ? "it has several; see its Topics tab"
                                                : NULL;
}

static void open_group_topic(struct ui *ui, const struct object *o)
{
    const struct model_group *g = model_find_group(o->view->model, o->name);
    view_stack_push(
        ui, &VIEW_TARGET(VIEW_PARTITION, .topic = g->offsets->topic, .partition = ANY_PARTITION));
}

static const char *require_blocked(const struct object *o)
{
    return view_blocking_transaction(o->view) != NULL ? NULL : "no transaction blocks it";
}

static const char *require_topic(const struct object *o)
{
    const struct set_aside_entry *item = o->row->item;
    return text_or(item->topic, "")[0] != '\0' ? NULL : "its topic is unknown";
}

static const char *require_quota_entity(const struct object *o)
{
    const struct model_client *c = o->view->ops->quota(o->view, o->row).client;
    return c == NULL                ? "the client is unknown"
           : c->kind == CLIENT_NODE ? "quotas do not apply to brokers; use :cluster throttle"
           : c->is_truncated        ? "the user or the client id is too long"
           : c->user == NULL && c->client_id[0] == '\0' ? "it has no client id and no known user"
                                                        : NULL;
}

static const char *format_client_quota(struct arena *arena, const struct object *o)
{
    struct view_quota q = o->view->ops->quota(o->view, o->row);
    return client_quota_command(arena, q.client->user, q.client->client_id, q.measure) +
           strlen("barnabas ");
}

/* Lists the replicas that the view suggests, or else the current ones. */
static const char *format_reassign(struct arena *arena, const struct object *o)
{
    char brokers[TEXT_MAX] = "";
    const struct view_ops *ops = o->view->ops;
    const struct model_partition *p = find_partition(o);
    bool is_suggested = ops->suggest_replicas != NULL && ops->suggest_replicas(o->row, brokers);
    for (int i = 0; !is_suggested && p != NULL && i < p->replica_count; i++) {
        if (!p->replicas[i].removing) {
            text_add(brokers, "%s%d", brokers[0] != '\0' ? "," : "", (int)p->replicas[i].broker);
        }
    }
    return arena_printf(arena, "partition reassign %s %s",
                        command_quote(arena, object_spell(arena, o)), brokers);
}

static const char *format_dir_move_to(struct arena *arena, const struct object *o, const char *to)
{
    return arena_printf(arena, "partition reassign %s %d --dir %s",
                        command_quote(arena, object_spell(arena, o)), (int)o->view->scope.broker,
                        command_quote(arena, to));
}

static const char *format_dir_move(struct arena *arena, const struct object *o)
{
    const struct model_broker *b = o->row->owner;
    const struct model_dir *to =
        model_emptiest_dir(b, model_find_dir(b, o->view->scope.directory), NULL);
    return format_dir_move_to(arena, o, to != NULL ? to->path : "");
}

static const char *format_dir_cancel(struct arena *arena, const struct object *o)
{
    return format_dir_move_to(arena, o, "cancel");
}

static const char *format_move_leaders(struct arena *arena, const struct object *o)
{
    const struct pair_totals *t = o->row->item;
    return arena_printf(arena, "broker evacuate --no-maintenance %d %s", (int)t->pair.leader,
                        t->pair.follower == MODEL_NO_BROKER ? "" : TEXT_NUMBER(t->pair.follower));
}

/* Without an argument, the command takes the marked rows. */
static const char *format_unclean(struct arena *arena, const struct object *o)
{
    return arena_printf(arena, "partition elect --unclean %s",
                        o->name == NULL ? "" : command_quote(arena, object_spell(arena, o)));
}

/* Ends with the destination, so that Ctrl+U erases it. */
static const char *format_republish(struct arena *arena, const struct object *o)
{
    return arena_printf(arena, "republish %s", object_spell(arena, o));
}

/* Omits a value that does not fit in the prompt, since a part of it could be applied unnoticed. */
static const char *append_value(struct arena *arena, const char *line, const char *value)
{
    const char *whole = arena_printf(arena, "%s%s", line, command_quote(arena, value));
    return strlen(whole) < PROMPT_MAX_BYTES ? whole : line;
}

/* Returns the command for the selected or marked settings of a topic, group, broker or cluster. */
static const char *format_settings(struct arena *arena, const struct object *o, bool has_values)
{
    const struct view *v = o->view;
    const char *name = text_or(v->scope.group, v->scope.topic);
    const char *line = name != NULL ? arena_printf(arena, "%s alter %s",
                                                   v->scope.group != NULL ? "group" : "topic",
                                                   command_quote(arena, name))
                       : v->scope.broker != MODEL_NO_BROKER
                           ? arena_printf(arena, "broker alter %d", (int)v->scope.broker)
                           : "cluster alter";
    FOR_EACH(row, v->table.rows, v->table.row_count) {
        const struct model_setting *s =
            object_includes_row(o, row) && row->id.number == OBJECT_SETTING
                ? model_find_setting(view_find_settings(v), row->id.name)
                : NULL;
        if (s == NULL || strlen(line) > PROMPT_MAX_BYTES) {
            continue;
        }
        char readable[TEXT_MAX];
        const char *value = !has_values || s->value == NULL || s->sensitive ? "" : s->value;
        bool has_unit = config_value_format(s->name, config_value_number(value), readable);
        line = arena_printf(arena, "%s %s%s", line, command_quote(arena, s->name),
                            has_values ? "=" : "");
        line = append_value(arena, line, has_unit ? readable : value);
    }
    return line;
}

static const char *format_edit_settings(struct arena *arena, const struct object *o)
{
    return format_settings(arena, o, true);
}

static const char *format_remove_settings(struct arena *arena, const struct object *o)
{
    return format_settings(arena, o, false);
}

static const char *format_log_level(struct arena *arena, const struct object *o)
{
    return arena_printf(arena, "broker alter --loggers %d %s=", (int)o->view->scope.broker,
                        command_quote(arena, o->name));
}

static const char *format_remove_member(struct arena *arena, const struct object *o)
{
    return arena_printf(arena, "group remove-member %s %s",
                        command_quote(arena, o->view->scope.group), command_quote(arena, o->name));
}

static const char *require_waiting_group(const struct object *o)
{
    return messages_find_group(o->view) == NULL ? "open it from a consumer group's page"
                                                : record_commands_find_obstacle(o);
}

static const char *format_skip_record(struct arena *arena, const struct object *o)
{
    const struct message *m = o->row->item;
    return arena_printf(arena, "group skip %s %s:%d %" PRId64,
                        command_quote(arena, messages_find_group(o->view)->group),
                        command_quote(arena, o->name), (int)m->partition, m->offset);
}

static const char *format_skip_damage(struct arena *arena, const struct object *o)
{
    const struct damaged_range *r = o->row->item;
    return arena_printf(arena, "partition skip-damage %s:%d %lld", command_quote(arena, r->topic),
                        (int)r->partition, (long long)r->first_offset);
}

static const char *format_undelete(struct arena *arena, const struct object *o)
{
    const struct set_aside_entry *item = o->row->item;
    return arena_printf(arena, "topic undelete %s", command_quote(arena, item->topic));
}

static const char *format_delete_entry(struct arena *arena, const struct object *o)
{
    return security_delete_command(arena, o->row->item);
}

static const char *format_edit_quota(struct arena *arena, const struct object *o)
{
    const char *deletion = format_delete_entry(arena, o);
    ASSERT(starts_with(deletion, "quota delete "));
    return arena_printf(arena, "quota alter %s=", deletion + strlen("quota delete "));
}

static const char *format_edit_rule(struct arena *arena, const struct object *o)
{
    const struct security_entry *rule = o->row->item;
    return append_value(arena,
                        arena_printf(arena, "policy alter %s* %s=", rule->prefix, rule->quota),
                        policy_format(arena, rule->quota, rule->value));
}

/* Adds the selected setting or offset, if there is one. It omits a masked or unprintable value. */
static const char *format_edit_connector(struct arena *arena, const struct object *o)
{
    const struct view *v = o->view;
    const struct row *row = object_selected(v, OBJECT_OF_ROW).row;
    struct view_assignment a = {.verb = "alter"};
    if (row != NULL && v->ops->find_assignment != NULL) {
        v->ops->find_assignment(v, row, &a);
    }
    const char *line =
        arena_printf(arena, "connector %s %s %s%s", a.verb, command_quote(arena, o->name),
                     a.name == NULL ? "" : command_quote(arena, a.name), a.name == NULL ? "" : "=");
    bool is_shown = a.value != NULL && strstr(a.value, SECRET_TEXT_MASK) == NULL &&
                    str_equal(a.value, TEXT_SAFE(a.value));
    return is_shown ? append_value(arena, line, a.value) : line;
}

static void open_settings(struct ui *ui, const struct object *o)
{
    struct view_target to = VIEW_TARGET(VIEW_CONFIGS);
    object_limit_target(o, &to);
    view_stack_push(ui, &to);
}

static void open_events(struct ui *ui, const struct object *o)
{
    struct view_target to = VIEW_TARGET(VIEW_EVENTS, .partition = ANY_PARTITION);
    object_limit_target(o, &to);
    to.directory = NULL; /* The events of a directory are those of its broker. */
    view_stack_push(ui, &to);
}

static const char *require_leader(const struct object *o)
{
    const struct model_partition *p = find_partition(o);
    return p != NULL && p->leader != MODEL_NO_BROKER ? NULL : "it has no leader";
}

static void open_leader(struct ui *ui, const struct object *o)
{
    view_stack_push(ui, &(struct view_target){VIEW_PARTITIONS, .broker = find_partition(o)->leader,
                                              .is_leader_only = true});
}

static void open_blocking_transaction(struct ui *ui, const struct object *o)
{
    const struct model_transaction *t = view_blocking_transaction(o->view);
    ASSERT(t != NULL);
    view_stack_push(ui, &VIEW_TARGET(VIEW_TRANSACTION, .transaction = t->name));
}

static void pick_leader(struct ui *ui, const struct object *o)
{
    leader_picker_open(ui, o->name, (int32_t)o->number);
}

/* This session ends, and main() starts one for the other cluster. */
static void switch_cluster(struct ui *ui, const struct object *o)
{
    snprintf(ui->switch_to, sizeof ui->switch_to, "%s", o->name);
    action_dialog_quit(ui);
}

static const char *require_topic_marks(const struct object *o)
{
    return o->mark_count > 1 && o->kind != OBJECT_TOPIC ? "several rows are marked; U unmarks them"
                                                        : NULL;
}

/* Earlier marks are dropped, so that the selection is exactly what the filter shows. */
static void mark_shown(struct ui *ui, UNUSED const struct object *o)
{
    struct table *t = &ui_view(ui)->table;
    row_selection_clear(&t->marks);
    FOR_EACH(index, t->shown, t->shown_count) {
        row_selection_set(&t->marks, t->rows[*index].id.name, t->rows[*index].id.number, true);
    }
    UI_INFORM(ui, "press a for the actions on the marked rows%s, or U to unmark",
              (ui_view(ui)->ops->rows & (OBJECT_TOPIC | OBJECT_GROUP)) != 0 ? ", Ctrl+D to delete"
                                                                            : "");
}

static void mark_range(struct ui *ui, UNUSED const struct object *o)
{
    table_mark_range(&ui_view(ui)->table);
}

static const char *require_remedy(const struct object *o)
{
    return overview_selected_remedy(o->view) != NULL ? NULL : "the row is not a problem";
}

static void offer_remedy(struct ui *ui, const struct object *o)
{
    /* The command may replace the view, and with it the remedy. */
    const char *command = TEXT_FORMAT("%s", overview_selected_remedy(o->view)->command);
    if (command[0] != '\0') {
        command_run(ui, command);
    } else {
        view_stack_open_selected(ui);
    }
}

static void chart_next_series(struct ui *ui, UNUSED const struct object *o)
{
    overview_chart_next_series(ui_view(ui));
}

static void chart_longer_time(struct ui *ui, UNUSED const struct object *o)
{
    overview_chart_step_span(ui_view(ui), 1);
}

static void chart_shorter_time(struct ui *ui, UNUSED const struct object *o)
{
    if (!overview_chart_step_span(ui_view(ui), -1)) {
        UI_INFORM(ui, "this is the chart's shortest time; press < to look further back");
    }
}

static void toggle_details(struct ui *ui, UNUSED const struct object *o)
{
    ui->hide_details = !ui->hide_details;
}

static void toggle_title(struct ui *ui, UNUSED const struct object *o)
{
    ui->hide_title = !ui->hide_title;
}

static void choose_interval(struct ui *ui, UNUSED const struct object *o)
{
    ui->interval_menu_open = true;
}

enum {
    /* The {name} of these kinds is a topic. */
    IN_TOPIC = OBJECT_TOPIC | OBJECT_PARTITION,
    BROKERS = OBJECT_CLUSTER | OBJECT_BROKER,
    WITH_SETTINGS = IN_TOPIC | BROKERS | OBJECT_GROUP | OBJECT_BACKUP | OBJECT_REPLICA,
    WITH_EVENTS = WITH_SETTINGS | OBJECT_QUORUM_NODE | OBJECT_DIRECTORY | OBJECT_RECORD_LIST
};

#define ONLY_BARNABAS .needs_barnabas = true

const struct row_action row_actions[] = {
    {OBJECT_PARTITION, "move the leader", "partition elect {id} --to ", INPUT_PICK_LEADER,
     .run = pick_leader},
    {OBJECT_PARTITION, "move the replicas", "partition reassign {id} ", INPUT_MOVE,
     .format = format_reassign},
    {OBJECT_PARTITION, "cancel the reassignment", "partition reassign {id} cancel", INPUT_CANCEL,
     .find_obstacle = require_reassignment},
    {OBJECT_BROKER, "evacuate: move its leaders off it", "broker evacuate {id}", INPUT_PICK_LEADER,
     .hint = "evacuate"},
    {OBJECT_BROKER, "return its leaders", .line = "broker return-leaders {id}"},
    {OBJECT_BROKER, "show what would happen if it failed", "cluster what-if", .takes_marks = true},
    {IN_TOPIC | BROKERS, "elect preferred leaders", "partition elect", INPUT_ELECT,
     .takes_marks = true, .run = action_dialog_elect},
    {OBJECT_PARTITION, "elect an unclean leader", "partition elect --unclean", .takes_marks = true,
     .format = format_unclean},

    {OBJECT_BROKER_PAIR, "move the leaders of these partitions",
     "broker evacuate --no-maintenance {number}", INPUT_MOVE, .format = format_move_leaders},
    {OBJECT_BROKER_PAIR, "evacuate the leader for maintenance", "broker evacuate {number}",
     INPUT_PICK_LEADER, .hint = "evacuate"},
    {OBJECT_BROKER_PAIR, "return its leaders", .line = "broker return-leaders {number}"},
    {OBJECT_BROKER_PAIR, "balance the leaders by traffic", "cluster balance-leaders traffic",
     .input = INPUT_EDIT, .hint = "balance"},
    {OBJECT_BROKER_PAIR, "balance the leaders by count", .line = "cluster balance-leaders"},

    {OBJECT_RECORD, "republish", "republish {id} ", .format = format_republish,
     .find_obstacle = record_commands_find_obstacle},
    {OBJECT_RECORD, "edit as a new record", .input = INPUT_EDIT,
     .find_obstacle = record_commands_find_obstacle, .run = record_commands_edit_copy},
    {OBJECT_RECORD, "skip it for the group", "group skip {id}", INPUT_DELETE,
     .format = format_skip_record, .find_obstacle = require_waiting_group, .hint = "skip"},
    {OBJECT_RECORD, "show the record's schemas", "open --schema",
     .find_obstacle = record_commands_find_obstacle},
    {OBJECT_RECORD_LIST, "seek to an offset or time", "from ", .input = INPUT_OFFSET,
     .hint = "seek"},
    {OBJECT_RECORD_LIST, "show fields and headers as columns", "columns ", INPUT_SWAP_COLUMNS,
     .format = record_commands_format_columns},
    {OBJECT_RECORD_LIST, "cancel the search", .input = INPUT_CANCEL, .run = record_commands_cancel,
     .hint = "stop"},
    {OBJECT_RECORD_LIST, "copy the records to another topic", .line = "topic copy {name} "},
    {OBJECT_RECORD | OBJECT_DRAFT_RECORD, "switch between text, JSON and hex",
     .input = INPUT_FORMAT, .takes_marks = true, .run = record_commands_switch_format},
    {IN_TOPIC, "tail the records", "topic tail {id}", .input = INPUT_TAIL},
    {OBJECT_RECORD_LIST, "tail the whole topic", "topic tail {name}", .input = INPUT_TAIL},
    {IN_TOPIC | OBJECT_RECORD_LIST, "produce a record", "produce {id} ", .input = INPUT_PRODUCE,
     .run = record_commands_edit_new},
    {IN_TOPIC | OBJECT_RECORD_LIST, "search the records", .line = "search "},

    {OBJECT_TOPIC, "create a topic", "topic create ", .input = INPUT_CREATE},
    {IN_TOPIC, "change the topic's retention", .line = "topic alter {name} retention.ms=",
     .takes_marks = true, .find_obstacle = require_topic_marks},
    {IN_TOPIC, "edit a setting of the topic", "topic alter {name} ", .input = INPUT_EDIT,
     .takes_marks = true, .find_obstacle = require_topic_marks},
    {OBJECT_TOPIC, "add partitions", .line = "topic alter {name} --partitions "},
    {OBJECT_PARTITION, "add partitions", "topic alter {name} --partitions ", .input = INPUT_CREATE},
    {IN_TOPIC, "change the replication factor", .line = "topic alter {name} --replication-factor "},
    {IN_TOPIC, "truncate: remove old records", .line = "topic truncate {id} "},
    {OBJECT_TOPIC, "delete the topic", "topic delete {id}", .input = INPUT_DELETE,
     .takes_marks = true},
    {OBJECT_TOPIC, "undelete a topic", "topic undelete ", ONLY_BARNABAS},
    {OBJECT_TOPIC, "fail over: make the mirror writable", "mirror failover {id}", ONLY_BARNABAS,
     .find_obstacle = require_mirror},
    {OBJECT_SET_ASIDE, "undelete its topic", "topic undelete {name}", .format = format_undelete,
     .find_obstacle = require_topic},
    {OBJECT_SET_ASIDE, "purge the item", "set-aside purge {id}", .input = INPUT_DELETE,
     .hint = "purge"},
    {OBJECT_SET_ASIDE, "adopt the strays of a topic", "topic undelete --strays ", ONLY_BARNABAS},
    {OBJECT_TOPIC | OBJECT_SET_ASIDE, "purge a deleted topic", "topic purge ", ONLY_BARNABAS},
    {IN_TOPIC, "list the topic's schemas", .line = "schema list {name}"},

    {OBJECT_BACKUP, "restore topics from a backup", "backup restore ", INPUT_CREATE, ONLY_BARNABAS,
     .hint = "restore"},
    {OBJECT_BACKUP, "take over the borrowed segments", .line = "backup claim --borrowed {id}"},
    {OBJECT_BACKUP, "purge earlier restore points", "backup purge {id}", .input = INPUT_DELETE,
     .hint = "purge"},
    {OBJECT_BACKUP, "claim the key prefix", "backup claim", ONLY_BARNABAS},
    {OBJECT_BACKUP, "fork to a new key prefix", "backup claim --fork", ONLY_BARNABAS},

    {OBJECT_MEMBER, "remove the member", "group remove-member {id}", INPUT_DELETE,
     .format = format_remove_member, .hint = "remove"},
    {OBJECT_GROUP, "show the lag and its cause", .line = "group describe {id}"},
    {OBJECT_GROUP, "reset the offsets", "group reset {id} ", .input = INPUT_OFFSET,
     .hint = "reset"},
    {OBJECT_GROUP, "list the members", .line = "group describe --members {id}"},
    {OBJECT_GROUP, "show who writes and reads its topic", .run = open_group_topic,
     .find_obstacle = require_one_topic},
    {OBJECT_GROUP, "list the tasks", "group describe --tasks {id}",
     .find_obstacle = require_topology},
    {OBJECT_GROUP, "show the topology", "group describe --topology {id}",
     .find_obstacle = require_topology},
    {OBJECT_GROUP | OBJECT_PARTITION, "open the blocking transaction",
     .run = open_blocking_transaction, .find_obstacle = require_blocked},
    {OBJECT_GROUP, "mute its problems", .line = "group mute {id}"},
    {OBJECT_GROUP, "unmute its problems", .line = "group unmute {id}"},
    {OBJECT_GROUP, "edit a setting", "group alter {id} ", .input = INPUT_EDIT, .takes_marks = true},
    {OBJECT_GROUP, "create a share group", .line = "group reset --create-share "},
    {OBJECT_GROUP, "delete the group", "group delete {id}", .input = INPUT_DELETE,
     .takes_marks = true},
    {OBJECT_TRANSACTION, "abort the transaction", "transaction abort {id}", .input = INPUT_CANCEL,
     .hint = "abort"},
    {OBJECT_CLIENT, "set a quota", "quota alter {id} ", INPUT_EDIT, .format = format_client_quota,
     .find_obstacle = require_quota_entity, .hint = "quota"},
    {OBJECT_CLIENT, "list the failures of clients", "client list --failures", ONLY_BARNABAS},
    {OBJECT_CLIENT, "subscribe to client metrics", .line = "subscription alter "},

    {OBJECT_REPLICA, "move to another directory", "partition reassign {id} {number} --dir ",
     INPUT_MOVE, .format = format_dir_move},
    {OBJECT_REPLICA, "cancel the move", "partition reassign {id} {number} --dir cancel",
     INPUT_CANCEL, .format = format_dir_cancel},
    {OBJECT_DIRECTORY, "move all replicas out", "broker drain {number} --dir {name}",
     .input = INPUT_MOVE},
    {OBJECT_DIRECTORY, "cordon: place no new replicas here",
     .line = "broker cordon {number} {name}"},
    {OBJECT_DIRECTORY, "uncordon", .line = "broker uncordon {number} {name}"},
    {OBJECT_DIRECTORY | OBJECT_CLUSTER, "list damaged ranges", "partition list --damage",
     ONLY_BARNABAS},
    {OBJECT_DIRECTORY | OBJECT_TOPIC, "list deleted and set-aside data", "set-aside list",
     ONLY_BARNABAS},
    {OBJECT_DAMAGE, "skip the damaged range", "partition skip-damage {id}", INPUT_DELETE,
     .format = format_skip_damage, .hint = "skip"},

    {IN_TOPIC | OBJECT_REPLICA | OBJECT_RECORD_LIST, "show who writes and reads the topic",
     .line = "topic describe --flow {name}"},
    {OBJECT_PARTITION, "open the leader's page", .run = open_leader,
     .find_obstacle = require_leader},
    {WITH_SETTINGS, "describe the settings", .input = INPUT_DESCRIBE, .run = open_settings},
    {WITH_EVENTS, "list the events", .input = INPUT_EVENTS, .run = open_events},
    {OBJECT_SETTING, "edit the value", "topic alter {id}=", INPUT_EDIT, .takes_marks = true,
     .format = format_edit_settings},
    {OBJECT_SETTING, "remove the override", "topic alter {id}", INPUT_DELETE, .takes_marks = true,
     .format = format_remove_settings, .hint = "unset"},
    {OBJECT_LOGGER, "set the log level", "broker alter --loggers {id}=", INPUT_EDIT,
     .format = format_log_level},
    {OBJECT_FEATURE, "upgrade", "cluster alter --upgrade-feature {id}=", .input = INPUT_EDIT,
     .hint = "upgrade"},
    {OBJECT_FEATURE, "downgrade", .line = "cluster alter --downgrade-feature {id}="},

    {OBJECT_BROKER, "edit a setting", "broker alter {id} ", .input = INPUT_EDIT},
    {OBJECT_BROKER, "list the log levels", .line = "broker describe --loggers {id}"},
    {OBJECT_BROKER, "begin maintenance", "broker evacuate --mark-only {id}", ONLY_BARNABAS},
    {OBJECT_BROKER, "end maintenance", "broker return-leaders --mark-only {id}", ONLY_BARNABAS},
    {OBJECT_BROKER, "drain: move all replicas off it", .line = "broker drain {id}"},
    {OBJECT_BROKER, "fill: move replicas to it", .line = "broker fill {id}"},
    {OBJECT_BROKER, "unregister", "broker unregister {id}", .input = INPUT_DELETE,
     .find_obstacle = require_stopped, .hint = "unregister"},
    {OBJECT_QUORUM_NODE, "add it as a voter", "quorum add-voter {id} ", .input = INPUT_CREATE,
     .hint = "add voter"},
    {OBJECT_QUORUM_NODE, "remove the voter", "quorum remove-voter {id}", .input = INPUT_DELETE,
     .hint = "remove"},
    {OBJECT_QUORUM_NODE, "unregister the controller",
     .line = "broker unregister --controller {id}"},
    {OBJECT_GOAL, "accept the proposal", .line = "healing accept {name} {number}"},
    {OBJECT_GOAL, "cancel the remaining moves", "healing cancel {name} {number}",
     .input = INPUT_CANCEL},
    {OBJECT_GOAL, "pause self-healing", "healing pause", ONLY_BARNABAS},
    {OBJECT_GOAL, "resume self-healing", "healing resume", ONLY_BARNABAS},
    {BROKERS, "balance the cluster's leaders", .line = "cluster balance-leaders"},
    {BROKERS, "balance the leaders by traffic", .line = "cluster balance-leaders traffic"},
    {BROKERS | OBJECT_GOAL, "rebalance the cluster's disk usage", .line = "cluster rebalance"},
    {OBJECT_CLUSTER | OBJECT_GOAL | OBJECT_PARTITION, "throttle replication",
     .line = "cluster throttle "},
    {OBJECT_CLUSTER, "list the links between nodes", "cluster describe --links", ONLY_BARNABAS},
    {OBJECT_CLUSTER, "preview the remedy, or show the evidence", .input = INPUT_REMEDY,
     .find_obstacle = require_remedy, .run = offer_remedy},
    {OBJECT_CLUSTER, "enlarge the chart, or show its next series", .input = INPUT_FORMAT,
     .run = chart_next_series, .hint = "chart"},
    {OBJECT_CLUSTER, "chart a longer time", .input = INPUT_SORT_BACK, .run = chart_longer_time},
    {OBJECT_CLUSTER, "chart a shorter time", .input = INPUT_SORT_NEXT, .run = chart_shorter_time},
    {OBJECT_CLUSTER, "edit a default setting", "cluster alter ", .input = INPUT_EDIT},
    {OBJECT_CLUSTER, "list the feature levels", .line = "cluster describe --features"},
    {OBJECT_CLUSTER, "list all schemas", .line = "schema list"},
    {OBJECT_CLUSTER, "apply a file of topics", .line = "cluster apply "},
    {OBJECT_CLUSTER, "acknowledge the losses", "cluster acknowledge-losses", ONLY_BARNABAS},
    {OBJECT_CLUSTER, "switch to another cluster", .line = "cluster list"},
    {OBJECT_CONTEXT, "connect", .input = INPUT_OPEN, .run = switch_cluster, .hint = "connect"},

    {OBJECT_CONNECTOR, "restart", "connector restart {names}", .takes_marks = true},
    {OBJECT_CONNECTOR, "restart all failed connectors", .line = "connector restart * failed"},
    {OBJECT_CONNECTOR, "restart only its failed tasks", "connector restart {names} failed",
     .takes_marks = true},
    {OBJECT_CONNECTOR, "pause", "connector pause {names}", .takes_marks = true},
    {OBJECT_CONNECTOR, "resume", "connector resume {names}", .takes_marks = true},
    {OBJECT_CONNECTOR, "stop", "connector stop {names}", .takes_marks = true},
    {OBJECT_CONNECTOR, "edit a setting or offset", "connector alter {id} ", INPUT_EDIT,
     .format = format_edit_connector},
    {OBJECT_CONNECTOR, "list the offsets", .line = "connector describe --offsets {id}"},
    {OBJECT_CONNECTOR, "set offsets", .line = "connector reset {id} "},
    {OBJECT_CONNECTOR, "reset the offsets", "connector reset --all {id}", .input = INPUT_OFFSET,
     .hint = "reset"},
    {OBJECT_CONNECTOR, "create a connector", "connector create ", .input = INPUT_CREATE},
    {OBJECT_CONNECTOR, "delete the connector", "connector delete {id}", .input = INPUT_DELETE},
    {OBJECT_CONNECTOR, "list the plug-ins", .line = "connector list --plugins"},
    {OBJECT_SUBJECT, "register a schema", "schema create ", .input = INPUT_CREATE},
    {OBJECT_SUBJECT, "check a new schema", .line = "schema check {id} "},
    {OBJECT_SUBJECT, "set the compatibility level", "schema alter {id} ", .input = INPUT_EDIT},

    {OBJECT_USER, "create a user", "user create ", .input = INPUT_CREATE},
    {OBJECT_USER, "change the password", "user alter {user}", .input = INPUT_EDIT},
    {OBJECT_USER, "block", "user block {user}", ONLY_BARNABAS},
    {OBJECT_USER, "unblock", "user unblock {user}", ONLY_BARNABAS},
    {OBJECT_USER, "delete the credentials", "user delete {user}", .input = INPUT_DELETE},
    {OBJECT_ACL, "allow access", "acl create ", .input = INPUT_CREATE},
    {OBJECT_ACL, "deny access", .line = "acl create --deny "},
    {OBJECT_ACL, "explain a request", .line = "acl check "},
    {OBJECT_ACL, "delete the ACL", "acl delete {id}", INPUT_DELETE, .format = format_delete_entry},
    {OBJECT_QUOTA, "create a quota", "quota alter ", .input = INPUT_CREATE},
    {OBJECT_QUOTA, "edit the limit", "quota alter {id}=", INPUT_EDIT, .format = format_edit_quota},
    {OBJECT_QUOTA, "delete the quota", "quota delete {id}", INPUT_DELETE,
     .format = format_delete_entry},
    {OBJECT_QUOTA, "create a rule for topics", "policy alter ", ONLY_BARNABAS},
    {OBJECT_POLICY, "create a rule", "policy alter ", INPUT_CREATE, ONLY_BARNABAS},
    {OBJECT_POLICY, "create a quota", .line = "quota alter "},
    {OBJECT_POLICY, "edit the rule", "policy alter {id}=", INPUT_EDIT, .format = format_edit_rule},
    {OBJECT_POLICY, "delete the rule", "policy delete {id}", INPUT_DELETE,
     .format = format_delete_entry},
    {OBJECT_TOKEN, "create a token", "token create ", .input = INPUT_CREATE},
    {OBJECT_TOKEN, "renew", "token renew {user} ", .input = INPUT_EDIT, .hint = "renew"},
    {OBJECT_TOKEN, "delete the token", "token delete {user}", .input = INPUT_DELETE},

    {OBJECT_CHANGE, "undo this change", "change undo {id}", .input = INPUT_UNDO},
    {OBJECT_CHANGE, "continue it", .line = "change continue {id}"},
    {OBJECT_CHANGE, "forget that it was interrupted", .line = "change forget {id} "},
    {OBJECT_SCREEN, "undo the last change", "change undo last", .input = INPUT_UNDO},
    {OBJECT_SCREEN, "list past changes", .line = "change list", .is_general = true},
    {OBJECT_SCREEN, "mark the rows from the last mark", .run = mark_range},
    {OBJECT_SCREEN, "mark all rows that pass the filter", .input = INPUT_MARK_ALL,
     .run = mark_shown},
    {OBJECT_SCREEN, "pause or resume refreshing", .line = "refresh --pause", .is_general = true},
    {OBJECT_SCREEN, "choose the refresh interval", .run = choose_interval, .is_general = true},
    {OBJECT_SCREEN, "show or hide the detail pane", .run = toggle_details, .is_general = true},
    {OBJECT_SCREEN, "show or hide the title and tabs", .run = toggle_title, .is_general = true},
    {.label = NULL},
};
