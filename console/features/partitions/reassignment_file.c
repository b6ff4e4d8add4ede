/* What kafka-reassign-partitions.sh does with a file: --execute, --generate, --cancel and --verify
 * (KIP-455).
 *
 * Happy path: the whole file is checked against the cluster, and then runs in batches like a drain.
 * As with Kafka's tool, a file elects no leaders.
 *
 * Failure modes: an entry that the cluster cannot satisfy rejects the whole file. An offline
 * partition is skipped, because its batch would never end. */

#include "console/core/engine/broker_load.h"
#include "console/core/engine/json_file.h"
#include "console/core/engine/kafka_command.h"
#include "console/core/engine/replica_dirs.h"
#include "console/core/engine/replica_loss.h"
#include "console/core/engine/replication_throttle.h"
#include "console/core/engine/throttle_batches.h"
#include "console/core/engine/undo.h"
#include "console/core/snapshot/freshness.h"
#include "console/features/partitions/kinds.h"
#include "console/features/partitions/rebalance.h"

enum { PHASES = 1 << ACTION_PHASE_DIRS | 1 << ACTION_PHASE_REPLICAS };

struct request {
    const char *file_argument; /* @FILE */
    const char *operation;     /* "verify", "cancel", broker ids, or NULL to execute the file. */
    struct json_file file;
    struct action_brokers brokers; /* The destinations for a file of topics. */
};

static const struct json_file *file_of(const struct action_spec *spec)
{
    return &((const struct request *)spec->data)->file;
}

static void poll_scope(const struct action_spec *spec, struct poll_scope *scope)
{
    scope->parts |= 1u << MODEL_LOG_DIRS;
    scope->all_dir_contents = file_of(spec)->names_dirs;
    FOR_EACH(e, file_of(spec)->entries, file_of(spec)->count) {
        replica_loss_poll_topic(scope, e->topic);
    }
}

/* Sets the title and reserves the rows. Returns false if the plan lacks the cluster's state. */
static bool begin_plan(struct action_plan *plan, const struct json_file *f, const struct model *m,
                       const char *title)
{
    const struct model_part *moves = &m->parts[MODEL_REASSIGNMENTS];
    text_add(plan->title, "%s in ", title);
    action_add_path(plan, f->path);
    plan->phases = PHASES;
    plan->rows = arena_array(&plan->arena, (size_t)f->count + 1, sizeof *plan->rows);
    if (moves->state != MODEL_READ) {
        plan->pending = !model_part_is_refused(moves);
        text_add(plan->notice, "%s the reassignments in progress.",
                 plan->pending ? "Waiting for" : "The cluster does not let this user list");
        return false;
    }
    return !f->names_dirs || !replica_dirs_await(plan, m);
}

static bool add_reassignment(struct action_plan *plan, const struct json_file *f,
                             const struct json_file_entry *e, const struct model *m,
                             struct err_text *text)
{
    const struct model_partition *p = model_find_partition(m, e->topic, e->partition);
    struct action_row *row = action_add_partition(plan, p);
    /* A reassignment to the same target continues, and any other is cancelled. */
    row->cancel_first = model_is_reassigning(p) && !action_has_target_replicas(p, e->replicas);
    row->replicas =
        (row->cancel_first ? action_target_replicas : action_original_replicas)(plan, p);
    row->to_replicas = e->replicas;
    broker_load_size_row(row, m, p);
    for (int i = 0; i < e->replicas.count; i++) {
        int32_t id = e->replicas.ids[i];
        const struct model_broker *b = model_find_broker(m, id);
        if (model_find_replica(p, id) == NULL && (b == NULL || !b->alive)) {
            err_set(text, "broker %d %s", (int)id, b == NULL ? "does not exist" : "is down");
            return false;
        }
        if (e->log_dirs[i] != NULL && !replica_dirs_add(plan, row, m, id, e->log_dirs[i], text)) {
            return false;
        }
    }
    FOR_EACH(r, p->replicas, p->replica_count) {
        if (f->names_dirs && !action_brokers_contain(e->replicas, r->broker)) {
            replica_dirs_add(plan, row, m, r->broker, NULL, NULL);
        }
    }
    if (p->leader == MODEL_NO_BROKER && action_row_copies(row) > 0 && plan->needs_verification) {
        row->skip_reason = "the partition is offline";
    }
    plan->change_count += action_row_changes(plan, row);
    plan->copies_data |= model_is_reassigning(p) || action_row_copies(row) > 0;
    return true;
}

static bool plan_execution(struct action_plan *plan, const struct action_spec *spec,
                           const struct model *m, struct err_text *text)
{
    const struct action_plan *previewed = plan->previewed;
    const struct json_file *f = file_of(spec);
    int replaced = 0;
    int resized = 0;
    bool valid = json_file_check(f, m, text);
    if (!valid || !begin_plan(plan, f, m, "Reassign the partitions")) {
        return valid;
    }
    plan->needs_verification = !spec->copy.no_wait;
    plan->exact_replicas = true;
    for (int i = 0; i < f->count; i++) {
        struct action_row *row = &plan->rows[i];
        if (!add_reassignment(plan, f, &f->entries[i], m, text)) {
            return json_file_reject(f, &f->entries[i], text);
        }
        if (spec->copy.keeps_factor && row->replicas.count != row->to_replicas.count) {
            err_set(text, "the replication factor would change from %d to %d", row->replicas.count,
                    row->to_replicas.count);
            return json_file_reject(f, &f->entries[i], text);
        }
        if (previewed != NULL && i < previewed->row_count) {
            row->size_bytes = previewed->rows[i].size_bytes;
            row->skipped_bytes = previewed->rows[i].skipped_bytes;
        }
        replaced += row->cancel_first;
        resized += row->replicas.count != row->to_replicas.count;
    }
    plan->batch_rows = spec->copy.no_wait ? f->count : plan->copies_data ? ACTION_BATCH_COPIES : 0;
    rebalance_review(plan, m, false);
    if (resized > 0) {
        PLAN_NOTE(plan, "The replication factor of %d partition%s changes.", resized,
                  text_plural(resized));
    }
    if (replaced > 0) {
        PLAN_NOTE(plan, "%d reassignment%s in progress will be cancelled first.", replaced,
                  text_plural(replaced));
    }
    return true;
}

static bool plan_generation(struct action_plan *plan, const struct action_spec *spec,
                            const struct model *m, struct err_text *text)
{
    const struct request *request = spec->data;
    const struct json_file *f = &request->file;
    bool *topics = arena_array(&plan->arena, (size_t)m->topic_count + 1, sizeof *topics);
    bool valid = json_file_check(f, m, text);
    if (!valid || rebalance_reuse(plan, m)) {
        return valid;
    }
    if (spec->copy.no_wait) {
        err_set(text, "--no-wait needs a file of partitions; write one with --dry-run --save-plan");
        return false;
    }
    FOR_EACH(id, request->brokers.ids, request->brokers.count) {
        const struct model_broker *b = model_find_broker(m, *id);
        if (b == NULL || !b->alive || model_broker_is_cordoned(b)) {
            return ERR_FAIL(text, false, "broker %d %s", (int)*id,
                            b == NULL  ? "does not exist"
                            : b->alive ? "is cordoned"
                                       : "is down");
        }
    }
    FOR_EACH(e, f->entries, f->count) {
        const struct model_topic *t = model_find_topic(m, e->topic);
        topics[t - m->topics] = true;
        FOR_EACH(p, t->partitions, t->partition_count) {
            if (!model_is_reassigning(p) && p->replica_count > request->brokers.count) {
                err_set(text, "its replication factor needs %d brokers", p->replica_count);
                return json_file_reject(f, e, text);
            }
        }
    }
    text_add(plan->title, "Move the topics in ");
    action_add_path(plan, f->path);
    text_add(plan->title, " to brokers ");
    action_brokers_list(plan->title, request->brokers);
    rebalance_plan(plan, m,
                   (struct rebalance_goal){PLACEMENT_TOPICS, MODEL_NO_BROKER, .topics = topics,
                                           .brokers = request->brokers},
                   false);
    return true;
}

/* The rates belong to brokers, so they stay while any other reassignment may need them. `own` is
 * the number of reassignments that the plan cancels. Explains the decision in the plan's notice. */
static bool may_remove_throttles(struct action_plan *plan, const struct action_spec *spec,
                                 const struct model *m, int own)
{
    int others = -own;
    FOR_EACH_PARTITION(p, m) {
        others += model_is_reassigning(p);
    }
    if (others > 0) {
        text_add(plan->notice, "Other partitions are being reassigned, so any throttles stay.");
    }
    return others == 0 && !spec->copy.keeps_throttles;
}

static bool plan_cancellation(struct action_plan *plan, const struct action_spec *spec,
                              const struct model *m, struct err_text *text)
{
    const struct json_file *f = file_of(spec);
    int moving = 0;
    if (!begin_plan(plan, f, m, "Cancel the reassignments")) {
        return true;
    }
    FOR_EACH(e, f->entries, f->count) {
        const struct model_partition *p = model_find_partition(m, e->topic, e->partition);
        if (p == NULL) {
            /* A topic that was deleted meanwhile must not prevent the cancellation. */
            action_leave_out(plan, e->topic, e->partition, "it does not exist (line %d)", e->line);
            continue;
        }
        struct action_row *row = action_add_partition(plan, p);
        row->replicas = action_target_replicas(plan, p);
        row->to_replicas = model_is_reassigning(p) ? (struct action_brokers){0} : row->replicas;
        for (int i = 0; i < e->replicas.count; i++) {
            struct replica_location at = replica_dirs_locate(row, m, e->replicas.ids[i]);
            if (e->log_dirs[i] != NULL && at.dir != NULL) {
                replica_dirs_add(plan, row, m, e->replicas.ids[i], at.dir->path, text);
            }
        }
        moving += model_is_reassigning(p);
        plan->row_count -= !action_row_changes(plan, row);
    }
    plan->batch_rows = plan->change_count = plan->row_count;
    plan->volatile_rows = true; /* Reassignments finish all the time. */
    plan->irreversible = "the copied data is discarded; reassign again";
    plan->possible = plan->change_count > 0;
    if (!plan->possible) {
        PLAN_NOTHING_TO_DO(plan, "none of the partitions is being moved. To remove the throttles, "
                                 "run: barnabas cluster throttle off");
    } else if (may_remove_throttles(plan, spec, m, moving)) {
        plan->needs_verification = true;
        text_add(plan->notice, "Any throttles are removed afterwards.");
        throttle_warn_down_brokers(plan, m);
    }
    return true;
}

/* Returns how the partition differs from its entry, or NULL. */
static const char *find_difference(struct action_plan *plan, struct action_row *row,
                                   const struct json_file_entry *e, const struct model *m)
{
    const struct model_partition *p = model_find_partition(m, e->topic, e->partition);
    if (!action_has_target_replicas(p, e->replicas)) {
        char *difference =
            TEXT_FORMAT("%s ", model_is_reassigning(p) ? "is moving to" : "has the replicas");
        action_brokers_list(difference, action_target_replicas(plan, p));
        text_add(difference, " instead of ");
        action_brokers_list(difference, e->replicas);
        return arena_strdup(&plan->arena, difference);
    }
    for (int i = 0; i < e->replicas.count; i++) {
        struct replica_location at = replica_dirs_locate(row, m, e->replicas.ids[i]);
        if (model_is_reassigning(p) || (e->log_dirs[i] != NULL && at.future != NULL)) {
            return "is still in progress";
        }
        if (e->log_dirs[i] != NULL &&
            (at.dir == NULL || strcmp(at.dir->path, e->log_dirs[i]) != 0)) {
            return arena_printf(&plan->arena, "was not found in %s on broker %d",
                                TEXT_SAFE(e->log_dirs[i]), (int)e->replicas.ids[i]);
        }
    }
    return NULL;
}

/* Plans the removal of the brokers' rates and of the lists of the file's topics. Returns false if
 * the rates are unknown. */
static bool add_throttle_removal(struct action_plan *plan, const struct json_file *f,
                                 const struct model *m)
{
    action_resource_begin(plan, m->broker_count + f->count + 1);
    if (!throttle_add_brokers(plan, m, 0)) {
        return false;
    }
    FOR_EACH(e, f->entries, f->count) {
        const struct model_topic *t = model_find_topic(m, e->topic);
        if (t != NULL && t->throttled && (e == f->entries || strcmp(e->topic, e[-1].topic) != 0)) {
            action_resource_row(plan, t->name, "throttled", NULL);
        }
    }
    return true;
}

/* Removes the throttles once the copies have ended, so that none of them runs unthrottled. */
static enum batch_step advance_cancellation(struct action *a, const struct model *m,
                                            char why[TEXT_MAX])
{
    struct action_plan *removal = &a->throttle.update;
    if (!batch_is_last_request(a)) {
        return batch_advance(a, m, why);
    }
    batch_mark_rows(a, ACTION_ROW_DONE);
    if (removal->possible) { /* It has been sent. */
        text_add(why, "%s The moves are cancelled", a->throttle.error);
        return a->throttle.error[0] == '\0' ? BATCH_STEP_END : BATCH_STEP_STOP;
    }
    arena_free(&removal->arena);
    *removal = (struct action_plan){0};
    bool has_ended = rebalance_verify(a, m, TEXT_BUFFER);
    if (!has_ended || !add_throttle_removal(removal, file_of(&a->spec), m)) {
        bool is_late = m->taken_ms - a->response_ms > ACTION_VERIFY_TIMEOUT_MS;
        text_add(why, "any throttles stay, because %s",
                 has_ended ? "the brokers' configs cannot be read" : "partitions are still moving");
        return is_late || (has_ended && !removal->pending) ? BATCH_STEP_STOP : BATCH_STEP_WAIT;
    }
    if (removal->row_count == 0) {
        return BATCH_STEP_END;
    }
    removal->possible = true;
    throttle_begin_update(a);
    return BATCH_STEP_SEND;
}

static bool plan_verification(struct action_plan *plan, const struct action_spec *spec,
                              const struct model *m, struct err_text *text)
{
    const struct json_file *f = file_of(spec);
    bool valid = json_file_check(f, m, text);
    if (!valid || !begin_plan(plan, f, m, "Verify the reassignments")) {
        return valid;
    }
    FOR_EACH(e, f->entries, f->count) {
        struct action_row *row =
            action_add_partition(plan, model_find_partition(m, e->topic, e->partition));
        row->skip_reason = find_difference(plan, row, e, m);
        plan->row_count -= row->skip_reason == NULL;
    }
    PLAN_DETAIL(plan, "partitions", "%d of %d completed", f->count - plan->row_count, f->count);
    if (plan->row_count > 0) {
        text_add(plan->notice, "The cluster does not match the file, so any throttles stay.");
    } else if (!may_remove_throttles(plan, spec, m, 0)) {
        plan->already_applied = true;
    } else if (add_throttle_removal(plan, f, m)) {
        throttle_warn_down_brokers(plan, m);
        plan->volatile_rows = true;
        plan->possible = plan->change_count > 0;
        plan->already_applied = !plan->possible;
    }
    return true;
}

static void poll_throttles(const struct action_spec *spec, struct poll_scope *scope)
{
    poll_scope(spec, scope);
    scope->parts |= 1u << MODEL_SETTINGS;
    scope->broker_settings = true;
}

static void format_verified_row(const struct action_row *row, char out[TEXT_MAX])
{
    if (throttle_row_is_broker(row)) {
        text_format(out, "broker %s  ", row->topic);
    }
    text_add(out, "%s", text_or(row->skip_reason, "throttled -> not throttled"));
}

static void format_verify_command(const struct action *a, struct bytes *out)
{
    kafka_command_begin(out, a, "kafka-reassign-partitions.sh");
    kafka_command_option(out, "--verify --reassignment-json-file", file_of(&a->spec)->path);
}

static bool verify_throttle_removal(const struct action *a, const struct model *m,
                                    char now[TEXT_MAX])
{
    struct action_plan rest = {0};
    bool removed = add_throttle_removal(&rest, file_of(&a->spec), m) && rest.row_count == 0;
    text_add(now, "%s", removed ? "the throttles are removed" : "some throttles may remain");
    arena_free(&rest.arena);
    return removed;
}

const struct action_ops action_reassign_execute = {.name = "reassign-file",
                                                   .sharing = SHARES_PLAN,
                                                   .reads.poll_scope = poll_scope,
                                                   .plan = plan_execution,
                                                   REBALANCE_PLAN_OPS};

const struct action_ops action_reassign_generate = {
    .name = "move-topics", .sharing = SHARES_PLAN, .plan = plan_generation, REBALANCE_OPS};

const struct action_ops action_reassign_cancel = {
    .name = "cancel-file",
    .sharing = SHARES_PLAN,
    .reads.poll_scope = poll_throttles,
    .advance = advance_cancellation,
    .plan = plan_cancellation,
    REBALANCE_PLAN_OPS,
};

const struct action_ops action_reassign_verify = {
    .name = "verify-file",
    .sharing = SHARES_PLAN,
    .reads.poll_scope = poll_throttles,
    ACTION_READS_REASSIGNMENTS,
    .plan = plan_verification,
    .preview.row = format_verified_row,
    .preview.kafka_command = format_verify_command,
    .send = throttle_send,
    .verify = verify_throttle_removal,
    .outcome.state_label = "throttles",
    .outcome.failed = "Throttle change failed",
    .replay.irreversible =
        "the old lists of throttled replicas are not kept; set the rate again instead",
};

static const struct parameter parameters[] = {
    {PARAMETER_ARGUMENT, STORED_IN(struct request, file_argument)},
    {PARAMETER_ARGUMENT, STORED_IN(struct request, operation)},
    {.name = nullptr},
};

static enum err parse(struct action_spec *spec, struct err_text *text)
{
    struct request *request = spec->data;
    const char *operation = request->operation;
    enum json_file_type type = JSON_FILE_REASSIGNMENT;
    if (operation == NULL) {
        spec->ops = &action_reassign_execute;
    } else if (str_equal(operation, "cancel")) {
        spec->ops = &action_reassign_cancel;
    } else if (str_equal(operation, "verify")) {
        spec->ops = &action_reassign_verify;
    } else if (action_parse_brokers(spec, operation, &request->brokers)) {
        spec->ops = &action_reassign_generate;
        type = JSON_FILE_TOPICS;
    } else {
        return ERR_FAIL(text, ERR_INVALID,
                        "%.300s: expected verify, cancel, or distinct broker ids such as 4,5,6",
                        operation);
    }
    return json_file_read(request->file_argument + 1, type, &spec->arena, &request->file, text);
}

const struct action_ops action_reassign_file = {.parameters = parameters, .parse = parse};
