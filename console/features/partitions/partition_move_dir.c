/* Moves replicas between the log directories of one broker (KIP-113).
 *
 * Happy path: one request starts all moves, which the broker then queues and throttles. The action
 * follows the future replicas in DescribeLogDirs until each has replaced its original.
 *
 * Failure modes: a future replica that disappears counts as a failed move. Resume and undo compare
 * the change journal with the current directories, so an undo also cancels the unfinished moves. */

#include "common/wire/kafka_error.h"
#include "console/client/admin/partitions.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/change_entry.h"
#include "console/core/engine/undo.h"
#include "console/core/snapshot/storage/dir_contents.h"
#include "console/core/snapshot/storage/set_aside_report.h"
#include "console/features/partitions/kinds.h"

/* Kafka can list neither copy of a replica for a moment while it swaps them. */
enum { MISSING_GRACE_MS = 3000 };

struct planner {
    struct action_plan *plan;
    const struct model *model;
    const struct model_broker *broker;
    int64_t *planned_bytes; /* The bytes that each directory has yet to receive. */
    const char *obstacle;   /* Why the plan cannot run, or NULL. */
};

/* spec->data is DIR: the destination or "cancel" for one partition, and otherwise the directory to
 * empty. */
static enum err set_dir(struct action_spec *spec, const char *word, UNUSED struct err_text *text)
{
    action_spec_set_kind(spec, &action_move_dir);
    spec->data = action_spec_copy_dir(spec, word);
    return ERR_NONE;
}

static void poll_scope(const struct action_spec *spec, struct poll_scope *scope)
{
    scope->parts |= 1u << MODEL_LOG_DIRS | 1u << MODEL_SETTINGS;
    scope->parts |= spec->topic[0] == '\0' && spec->entry == NULL ? 1u << MODEL_SET_ASIDE : 0;
    scope->dir_contents[scope->dir_contents_count++] = spec->broker;
    poll_scope_add_settings(scope, "", spec->broker);
}

/* Adds the move of a replica to `to`. If the replica is there, that cancels its current move. */
static void add_move(struct planner *p, struct replica_location at, const struct model_dir *to)
{
    const struct model_dir *from = at.dir == to && at.future != NULL ? at.future_dir : at.dir;
    const struct model_topic *topic = model_find_topic(p->model, at.current->topic);
    struct action_row *row = action_resource_row(p->plan, at.current->topic, from->path, to->path);
    row->partition = at.current->partition;
    row->topic_id = topic != NULL ? topic->id : uuid_zero();
    row->size_bytes = at.current->size_bytes;
    row->copies_to_dir = at.dir != to;
    if (from == to) {
        row->skip_reason = "the replica is already there";
        p->plan->change_count--;
    }
    if (!row->copies_to_dir || at.future_dir == to) {
        return;
    }
    int64_t *planned = &p->planned_bytes[to - p->broker->dirs];
    /* The extra byte spreads empty replicas over the directories. */
    *planned = model_sum(model_sum(*planned, row->size_bytes), 1);
    const char *problem = to->error != NULL ? "is offline"
                          : to->cordoned    ? "is cordoned; uncordon it first"
                          : model_dir_spare_bytes(p->broker, to, p->planned_bytes) < 0
                              ? "has too little free space"
                              : NULL;
    if (problem != NULL && p->obstacle == NULL) {
        p->obstacle = arena_printf(&p->plan->arena, "%s %s", TEXT_SAFE(to->path), problem);
    }
}

static bool plan_one(struct planner *p, const struct action_spec *spec, struct err_text *text)
{
    struct replica_location at = dir_contents_locate(p->broker, spec->topic, spec->partition);
    if (at.dir == NULL) {
        return ERR_FAIL(text, false, "broker %d has no online replica of %s-%d", (int)spec->broker,
                        spec->topic, (int)spec->partition);
    }
    const struct model_dir *to =
        strcmp(spec->data, "cancel") == 0 ? at.dir : action_find_dir(p->broker, spec->data, text);
    action_resource_begin(p->plan, 1);
    if (to != NULL) {
        add_move(p, at, to);
    }
    return to != NULL;
}

static bool plan_emptying(struct planner *p, const struct action_spec *spec, struct err_text *text)
{
    const struct action_plan *previewed = p->plan->previewed;
    const struct model_dir *dir = action_find_dir(p->broker, spec->data, text);
    if (dir == NULL) {
        return false;
    }
    p->obstacle = dir->error != NULL ? "the directory is offline" : NULL;
    action_resource_begin(p->plan, dir->content_count + 1);
    for (int i = 0; i < dir->content_count; i++) {
        struct replica_location at =
            dir_contents_locate(p->broker, dir->contents[i].topic, dir->contents[i].partition);
        /* A replica that is moving in stays where it is, and one that is moving out continues. */
        const struct model_dir *to = at.dir != dir ? at.dir : at.future_dir;
        if (at.dir == NULL) {
            continue;
        }
        /* Free space changes all the time, so the previewed destinations are kept. */
        if (to == NULL && previewed != NULL && p->plan->row_count < previewed->row_count) {
            to = model_find_dir(p->broker, previewed->rows[p->plan->row_count].to_text);
        }
        to = to != NULL ? to : model_emptiest_dir(p->broker, dir, p->planned_bytes);
        if (to != NULL) {
            add_move(p, at, to);
        } else {
            p->obstacle = "the broker has no other usable log directory; drain the broker instead";
        }
    }
    const struct set_aside_report *set_aside = set_aside_report_of(p->broker);
    FOR_EACH(item, set_aside->items, set_aside->item_count) {
        if (item->kind == SET_ASIDE_HELD && strcmp(item->log_dir, dir->path) == 0) {
            action_leave_out(p->plan, item->topic, (int32_t)item->partition,
                             "its topic is deleted and held; undelete or purge it first");
        }
    }
    if (!dir->cordoned && p->obstacle == NULL && p->plan->change_count > 0) {
        text_add(p->plan->notice, "The directory is not cordoned, so it can receive new replicas.");
    }
    return true;
}

static void plan_replay(struct planner *p, const struct change_entry *entry, bool undo)
{
    action_resource_begin(p->plan, entry->row_count + 1);
    FOR_EACH(old, entry->rows, entry->row_count) {
        if (old->skip_reason != NULL || old->from_text == NULL || old->to_text == NULL) {
            continue;
        }
        const char *from = undo ? old->to_text : old->from_text;
        const char *to = undo ? old->from_text : old->to_text;
        const struct model_dir *target = model_find_dir(p->broker, to);
        const struct model_topic *topic = model_find_topic(p->model, old->topic);
        struct replica_location at = dir_contents_locate(p->broker, old->topic, old->partition);
        const char *reason = NULL;
        /* A move in progress counts as complete, because another operator may have started it. */
        const struct model_dir *now = at.future != NULL ? at.future_dir : at.dir;
        if (target == NULL || target->error != NULL) {
            reason = "the destination is offline or no longer exists";
        } else if (at.dir == NULL || (topic != NULL && !uuid_equal(&topic->id, &old->topic_id))) {
            reason = "the replica is offline or was deleted";
        } else if (now != target && strcmp(now->path, from) != 0) {
            reason = arena_printf(&p->plan->arena, "the replica has since moved to %s", now->path);
        }
        if (reason == NULL) {
            add_move(p, at, target);
        } else {
            action_leave_out(p->plan, old->topic, old->partition, "%s", reason);
        }
    }
}

static void set_title(char title[TEXT_MAX], const struct action_spec *spec)
{
    if (spec->entry != NULL) {
        text_add(title, "%s", TEXT_SAFE(spec->entry->title));
    } else if (spec->topic[0] == '\0') {
        text_add(title, "Empty %s on broker %d", TEXT_SAFE(spec->data), (int)spec->broker);
    } else {
        text_add(title, "%s %s-%d on broker %d",
                 strcmp(spec->data, "cancel") == 0 ? "Cancel the move of" : "Move",
                 TEXT_SAFE(spec->topic), (int)spec->partition, (int)spec->broker);
    }
}

static bool plan_moves(struct action_plan *plan, const struct action_spec *spec,
                       const struct model *m, struct err_text *text)
{
    struct planner p = {.plan = plan, .model = m, .broker = action_find_broker(spec, m, text)};
    if (p.broker == NULL) {
        return false;
    }
    set_title(plan->title, spec);
    if (action_awaits_dirs(plan, m, p.broker)) {
        return true;
    }
    p.planned_bytes = arena_array(&plan->arena, (size_t)p.broker->dir_count, sizeof(int64_t));
    if (spec->entry != NULL) {
        plan_replay(&p, spec->entry, spec->undo);
    } else if (spec->topic[0] != '\0' ? !plan_one(&p, spec, text)
                                      : !plan_emptying(&p, spec, text)) {
        return false;
    }
    plan->needs_verification = true;
    plan->volatile_rows = spec->entry != NULL;
    if (p.obstacle != NULL) {
        text_add(plan->notice, "Cannot move: %s.", p.obstacle);
    } else if (plan->change_count == 0) {
        PLAN_NOTHING_TO_DO(plan, "no replica needs to move.");
    } else {
        plan->possible = true;
    }
    return true;
}

static bool dirs_fresh(const struct action_spec *spec, const struct model *m, int64_t since_ms,
                       char why[TEXT_MAX])
{
    const struct model_broker *b = model_find_broker(m, spec->broker);
    if (b == NULL || !b->alive || b->unresponsive_since_ms != 0) {
        text_add(why, "broker %d is not responding", (int)spec->broker);
        return false;
    }
    return dir_contents_known(b) && b->dirs_read_ms >= since_ms;
}

static bool has_arrived(const struct action_row *row, struct replica_location at)
{
    return at.dir != NULL && at.future == NULL && strcmp(at.dir->path, row->to_text) == 0;
}

static enum batch_step track_moves(struct action *a, const struct model *m, char why[TEXT_MAX])
{
    const struct model_broker *b = model_find_broker(m, a->spec.broker);
    a->moves.moving = 0;
    FOR_EACH_MUTABLE(row, a->plan.rows, a->plan.row_count) {
        struct replica_location at = dir_contents_locate(b, row->topic, row->partition);
        if (row->skip_reason != NULL || row->state != ACTION_ROW_PENDING) {
            continue;
        }
        if (has_arrived(row, at)) {
            row->state = ACTION_ROW_DONE;
        } else if (at.dir != NULL && at.future != NULL &&
                   strcmp(at.future_dir->path, row->to_text) == 0) {
            a->moves.moving++;
            a->progress_ms = b->dirs_read_ms;
            row->size_bytes = at.current->size_bytes;
            row->copied_bytes = model_sum(0, MIN(at.future->size_bytes, row->size_bytes));
        }
    }
    if (action_progress(a).left == 0) {
        return BATCH_STEP_END;
    }
    if (b->dirs_read_ms - MAX(a->progress_ms, a->response_ms) < MISSING_GRACE_MS) {
        return BATCH_STEP_WAIT;
    }
    batch_mark_rows(a, ACTION_ROW_FAILED);
    text_add(why, "a move failed or was cancelled; the log of broker %d has the reason",
             (int)b->id);
    return BATCH_STEP_STOP;
}

static bool verify_moves(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    const struct model_broker *b = model_find_broker(m, a->spec.broker);
    int arrived =
        ARRAY_SUM(int, row, a->plan.rows, a->plan.row_count,
                  row->skip_reason == NULL &&
                      has_arrived(row, dir_contents_locate(b, row->topic, row->partition)));
    text_add(now, "%d of %d in the planned directory", arrived, a->plan.change_count);
    return arrived == a->plan.change_count;
}

static void format_row(const struct action_row *row, char out[TEXT_MAX])
{
    char *from = TEXT_SAFE(row->from_text);
    char *to = TEXT_SAFE(row->to_text);
    if (row->skip_reason != NULL) {
        text_add(out, "to %s, skipped: %s", to, row->skip_reason);
    } else if (row->copies_to_dir) {
        text_add(out, "%s -> %s (%s)", from, to, TEXT_SIZE(row->size_bytes));
    } else {
        text_add(out, "stays in %s; cancels the move to %s", to, from);
    }
}

static const char *advice(enum kafka_error code)
{
    switch (code) {
    case KAFKA_INVALID_REPLICA_ASSIGNMENT:
        return "The directory is cordoned. Uncordon it, and try again.";
    case KAFKA_KAFKA_STORAGE_ERROR:
        return "The destination is full, or one of the broker's log directories is offline.";
    case KAFKA_INVALID_TOPIC_EXCEPTION:
        return "The topic's name is too long for a move. Reassign the replica to another broker.";
    case KAFKA_CLUSTER_AUTHORIZATION_FAILED:
        return "Moving a replica needs the ALTER permission on the cluster.";
    default:
        return action_common_advice(code);
    }
}

static void send_request(struct admin_request *r, const struct action *a)
{
    struct admin_partitions partitions = {0};
    FOR_EACH(row, a->plan.rows, a->plan.row_count) {
        if (row->skip_reason == NULL) {
            ADMIN_ADD_PARTITION(&r->arena, partitions, row->topic, row->partition,
                                .dir = row->to_text);
        }
    }
    admin_move_replicas(admin_request_admin(r, admin_request_read_rows), a->spec.broker,
                        partitions);
}

static void kafka_command(UNUSED const struct action *a, struct bytes *out)
{
    bytes_printf(out, "kafka-reassign-partitions.sh --execute --reassignment-json-file FILE, with "
                      "\"log_dirs\" for each partition");
}

static int64_t copy_rate(const struct action_spec *spec, const struct model *m)
{
    const struct model_settings *s = model_find_settings(m, NULL, spec->broker);
    if (s == NULL || s->read_ms == 0) {
        return MODEL_UNKNOWN;
    }
    const struct model_setting *setting = model_find_setting(s, DIR_MOVE_THROTTLE_CONFIG);
    if (setting != NULL && setting->value == NULL) {
        return MODEL_UNKNOWN;
    }
    int64_t rate = setting == NULL ? INT64_MAX : strtoll(setting->value, NULL, 10);
    return rate == INT64_MAX ? MODEL_NONE : rate > 0 ? rate : 1;
}

const struct action_ops action_move_dir = {
    .name = "move-dir",
    .sharing = SHARES_PLAN,
    .arguments = {action_spec_set_partition, action_spec_set_broker, set_dir},
    .reads.poll_scope = poll_scope,
    .reads.is_fresh = dirs_fresh,
    .reads.awaited_node = "the broker",
    .rights.on_cluster = ACL_ALTER,
    .plan = plan_moves,
    .preview.row = format_row,
    .preview.kafka_command = kafka_command,
    .send = send_request,
    .advance = track_moves,
    .local_copy_rate = copy_rate,
    .verify = verify_moves,
    .outcome.state_label = "replicas",
    .outcome.failed = "Move failed",
    .outcome.unknown =
        "The broker may still be moving the replicas. Continue the change to follow them.",
    .outcome.advice = advice,
    .replay.undo = action_replan,
    .replay.resume = action_replan,
    .replay.checks_topic_ids = true,
};

const struct action_ops action_empty_dir = {.arguments = {action_spec_set_broker, set_dir},
                                            .rights.on_cluster = ACL_ALTER};
