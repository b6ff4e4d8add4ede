/* Unclean leader elections for offline partitions: one, those of a topic, those in spec->marks, or
 * all. This is a last resort: records that the new leader lacks leave the log, and their offsets
 * are reused.
 *
 * Happy path: the live replicas report their logs, and the most complete one is chosen. barnabasd's
 * controller makes the same choice, but Apache Kafka elects the first live
 * replica. So the chosen replica is the first in the assignment while the election lasts. If the
 * object store has a better copy, the elected broker loads it (broker/backup/restore/comparison.c).
 *
 * Failure modes: a partition is skipped if its logs cannot be compared or the choice cannot be
 * enforced. If the controller elects another replica, the outcome says so and counts that loss. */

#include "common/wire/kafka_error.h"
#include "console/base/clock.h"
#include "console/base/config_value.h"
#include "console/client/admin/configs.h"
#include "console/client/admin/private_apis.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/consequences.h"
#include "console/core/poller/stored_copies.h"
#include "console/features/partitions/kinds.h"
#include "console/features/partitions/replica_logs.h"

/* The metadata does not show that a leader waits for a replica or the object store. */
static const char waiting_leader_hint[] =
    "If a leader's recovery has stalled, set its topic's unclean.leader.election.enable=true to "
    "accept the loss.";

/* Brokers that have this setting also report their logs to the controller. */
#define SET_ASIDE_CONFIG "log.set.aside.retention.ms"
/* A broker loads records from the object store if it has this setting, and it is not 0. */
#define STORE_WAIT_CONFIG "remote.backup.election.timeout.ms"

enum { BATCH_ROWS = 1000, OPENING_WAIT_MS = 10000, STORE_READ_MS = 10000 };

struct survey {
    struct partition_logs *partitions;
    int count;
    int plain_brokers;        /* The live brokers that are not known to have SET_ASIDE_CONFIG. */
    int64_t set_aside_ms;     /* The longest SET_ASIDE_CONFIG of the other brokers. */
    int32_t *loading_brokers; /* See STORE_WAIT_CONFIG. */
    int loading_count;
    bool lacks_logs; /* This query has read only the object store. */
};

/* The `data` of a row. */
struct election {
    struct partition_logs logs;
    int32_t chosen;
    const struct stored_copy *better_copy; /* NULL unless the store is ahead of the chosen log. */
    bool loads_copy;
};

static enum err resolve(struct action_spec *spec, const struct model *m, struct err_text *text)
{
    if (action_spec_split_topic(spec, m)) {
        return action_find_partition(spec, m, text) == NULL ? ERR_NOT_FOUND : ERR_NONE;
    }
    FOR_EACH(mark, spec->marks, spec->mark_count) {
        if (mark->number >= 0 && model_find_partition(m, mark->topic, mark->number) == NULL) {
            err_set(text, "partition %.249s-%d does not exist", mark->topic, (int)mark->number);
            return ERR_NOT_FOUND;
        }
    }
    return ERR_NONE;
}

static bool is_selected(const struct action_spec *spec, const struct model_partition *p)
{
    FOR_EACH(mark, spec->marks, spec->mark_count) {
        if ((mark->number < 0 || mark->number == p->partition) &&
            strcmp(mark->topic, p->topic->name) == 0) {
            return true;
        }
    }
    return spec->marks == NULL && (spec->partition < 0 || spec->partition == p->partition) &&
           (spec->topic[0] == '\0' || strcmp(spec->topic, p->topic->name) == 0);
}

static void read_config(struct action_query *q, const struct admin_result *result, void *broker)
{
    const struct admin_resource *configs = ((const struct admin_configs *)result)->items;
    const char *set_aside_ms = admin_config_value(configs, SET_ASIDE_CONFIG);
    struct survey *survey = q->data;
    if (set_aside_ms != NULL) {
        survey->plain_brokers--;
        survey->set_aside_ms = MAX(survey->set_aside_ms, config_value_number(set_aside_ms));
    }
    if (strcmp(text_or(admin_config_value(configs, STORE_WAIT_CONFIG), "0"), "0") != 0) {
        survey->loading_brokers[survey->loading_count++] = *(const int32_t *)broker;
    }
}

static void request_config(struct action_query *q, int32_t broker)
{
    static const char *const keys[] = {SET_ASIDE_CONFIG, STORE_WAIT_CONFIG, NULL};
    admin_describe_broker(
        action_query_admin(q, read_config, arena_dup(&q->arena, &broker, sizeof broker)), broker,
        keys);
}

static void read_store(struct action_query *q, const struct admin_result *result, void *item)
{
    struct stored_copies *c = item;
    if (result == NULL || (stored_copies_advance(c, result->response) &&
                           clock_ms() - q->started_ms < STORE_READ_MS)) {
        admin_describe_backup(action_query_admin(q, read_store, c), c->request);
    }
}

/* The copy of an offline partition does not change, so it is read once, into spec->data. That takes
 * a query of its own, because a store that fails must not prevent the election. */
static void query_store(struct action_query *q, const struct model *m)
{
    struct action_spec *spec = &q->action->spec;
    struct stored_copies *copies = stored_copies_new(m, &spec->arena);
    spec->data = copies;
    FOR_EACH_PARTITION(p, m) {
        if (model_partition_fault(p) == MODEL_OFFLINE && is_selected(spec, p)) {
            stored_copies_add(copies, p);
        }
    }
    q->is_optional = true;
    if (copies->count > 0) {
        read_store(q, NULL, copies);
    }
}

static void query(struct action_query *q, const struct action_spec *spec, const struct model *m)
{
    struct survey *survey = q->data = arena_alloc(&q->arena, sizeof *survey);
    int64_t offline = model_count(m).offline;
    if (q->action->sent_count > 0 || offline <= 0) {
        return;
    }
    if (spec->data == NULL) {
        survey->lacks_logs = true;
        query_store(q, m);
        return;
    }
    survey->loading_brokers = arena_array(&q->arena, (size_t)m->broker_count + 1, sizeof(int32_t));
    survey->partitions = arena_array(&q->arena, (size_t)offline, sizeof *survey->partitions);
    FOR_EACH_PARTITION(p, m) {
        if (model_partition_fault(p) == MODEL_OFFLINE && is_selected(spec, p)) {
            survey->partitions[survey->count++] = replica_logs_of(q, m, p);
        }
    }
    replica_logs_read(q, m, survey->partitions, survey->count);
    for (int i = 0; i < m->broker_count; i++) {
        bool has_replica = ARRAY_ANY(partition, survey->partitions, survey->count,
                                     replica_logs_find(partition, m->brokers[i].id) != NULL);
        if (has_replica && m->brokers[i].alive) {
            survey->plain_brokers++;
            request_config(q, m->brokers[i].id);
        }
    }
}

/* Returns true if the partition has not changed since its logs were read. */
static bool is_current(const struct partition_logs *logs, const struct model *m,
                       const struct model_partition *p)
{
    bool same = p != NULL && p->leader == MODEL_NO_BROKER &&
                p->leader_epoch == logs->leader_epoch && p->replica_count == logs->count;
    for (int i = 0; same && i < logs->count; i++) {
        same = logs->logs[i].broker == p->replicas[i].broker &&
               logs->logs[i].is_live == model_broker_is_alive(m, p->replicas[i].broker);
    }
    return same;
}

/* Returns a log that its running broker may still be recovering, or NULL. */
static const struct replica_log *find_opening(const struct partition_logs *p)
{
    return ARRAY_FIND(log, p->logs, p->count,
                      log->is_live && log->error != KAFKA_NONE &&
                          log->error != KAFKA_KAFKA_STORAGE_ERROR);
}

static const char *describe_logs(struct action_plan *plan, const struct partition_logs *p)
{
    char text[TEXT_MAX] = "";
    for (int i = 0; i < p->count; i++) {
        const struct replica_log *log = &p->logs[i];
        text_add(text, "%s%d: ", i == 0 ? "" : "; ", (int)log->broker);
        if (log->end_offset < 0) {
            text_add(text, "%s", log->is_live ? kafka_error_name(log->error) : "down");
        } else if (log->end_offset == 0) {
            text_add(text, "empty");
        } else if (log->last_epoch < 0) {
            text_add(text, "epoch unknown, end %lld", (long long)log->end_offset);
        } else {
            text_add(text, "epoch %d, end %lld", (int)log->last_epoch, (long long)log->end_offset);
        }
    }
    return arena_strdup(&plan->arena, text);
}

/* Sets the row's new leader and its interim assignment, or returns why it must be skipped. */
static const char *choose_leader(struct action_plan *plan, const struct action_spec *spec,
                                 const struct model *m, const struct model_partition *p,
                                 struct action_row *row)
{
    const struct partition_logs *logs = &((const struct election *)row->data)->logs;
    bool controller_compares = ((const struct survey *)spec->queried)->plain_brokers == 0;
    const struct replica_log *first = NULL;
    const struct replica_log *best = NULL;
    bool can_reorder = !model_is_reassigning(p);
    FOR_EACH(log, logs->logs, logs->count) {
        const struct model_broker *b = model_find_broker(m, log->broker);
        if (log->is_live) {
            first = first == NULL ? log : first;
            best = best == NULL || replica_logs_is_better(logs, log, best) ? log : best;
        } else if (controller_compares && (b == NULL || !b->fenced)) {
            can_reorder = false; /* An assignment must not name an unregistered broker. */
        }
    }
    const struct replica_log *chosen =
        spec->broker == MODEL_NO_BROKER ? best : replica_logs_find(logs, spec->broker);
    const struct replica_log *opening = find_opening(logs);
    if (best == NULL) {
        return "all replicas are down; start one of their brokers";
    }
    if (chosen == NULL || !chosen->is_live) {
        return arena_printf(&plan->arena, "broker %d has no live replica", (int)spec->broker);
    }
    if (opening != NULL && opening != chosen) {
        return arena_printf(&plan->arena, "broker %d has not opened its log; wait, or stop it",
                            (int)opening->broker);
    }
    const struct replica_log *elected = controller_compares ? best : first;
    if (chosen != elected &&
        (!can_reorder || (controller_compares && replica_logs_is_better(logs, best, chosen)))) {
        return arena_printf(&plan->arena, "the controller would elect broker %d; stop it first",
                            (int)elected->broker);
    }
    row->after = chosen->broker;
    if (chosen != first && can_reorder) {
        row->replicas = row->to_replicas = action_replicas_of(plan, p);
        row->interim = action_reordered(plan, row->replicas, chosen->broker, MODEL_NO_BROKER);
    }
    return NULL;
}

static void compare_with_store(struct election *e, const struct action_spec *spec,
                               const struct action_row *row)
{
    const struct survey *survey = spec->queried;
    const struct stored_copy *copy = stored_copies_find(spec->data, row->topic, row->partition);
    const struct replica_log *log = replica_logs_find(&e->logs, row->after);
    if (copy == NULL || log == NULL ||
        (copy->leader_epoch >= 0 && log->last_epoch > copy->leader_epoch)) {
        return;
    }
    if (copy->end_offset > MAX(log->end_offset, 0) ||
        (log->last_epoch >= 0 && copy->last_epoch > log->last_epoch)) {
        e->better_copy = copy;
        e->loads_copy = ARRAY_CONTAINS(survey->loading_brokers, survey->loading_count, log->broker);
    }
}

static int count_loads(const struct action_plan *plan)
{
    return ARRAY_SUM(int, row, plan->rows, plan->row_count,
                     ((const struct election *)row->data)->loads_copy);
}

static void describe_store(struct action_plan *plan, const struct action_spec *spec)
{
    const struct survey *survey = spec->queried;
    const struct stored_copies *copies = spec->data;
    int loads = count_loads(plan);
    if (loads > 0) {
        PLAN_DETAIL(plan, "backup",
                    "the object store has the best copy of %s partition%s; a new "
                    "leader loads it before it serves",
                    TEXT_COUNT(loads), text_plural(loads));
    }
    if (survey->plain_brokers == 0 && copies->read_count < copies->count) {
        PLAN_DETAIL(plan, "backup", "not compared for %s of the partitions: %s",
                    TEXT_COUNT(copies->count - copies->read_count),
                    copies->error.text[0] != '\0' ? TEXT_SAFE(copies->error.text)
                                                  : "the object store has not answered in time");
    }
}

static int64_t count_discarded(const struct action_row *row)
{
    const struct election *e = row->data;
    const struct replica_log *leader = replica_logs_find(&e->logs, row->after);
    if (e->loads_copy) {
        struct replica_log stored = {.end_offset = e->better_copy->end_offset, .last_epoch = -1};
        return replica_logs_count_discarded(&e->logs, &stored);
    }
    return leader == NULL ? 0 : replica_logs_count_discarded(&e->logs, leader);
}

/* Appends what the plan's elections cost, for the preview and for the outcome. */
static void describe_loss(const struct action_plan *plan, char out[TEXT_MAX])
{
    int32_t ids[ACTION_MAX_REPLICAS];
    struct action_brokers unread = {ids, 0};
    int64_t discarded = 0;
    int64_t end_offset = -1;
    bool elects_offline_log = false;
    FOR_EACH(row, plan->rows, plan->row_count) {
        const struct election *e = row->data;
        discarded = model_sum(discarded, count_discarded(row));
        for (int k = 0; k < e->logs.count && row->skip_reason == NULL; k++) {
            const struct replica_log *log = &e->logs.logs[k];
            if (log->broker == row->after) {
                end_offset = e->loads_copy ? e->better_copy->end_offset : log->end_offset;
                elects_offline_log |= log->error == KAFKA_KAFKA_STORAGE_ERROR;
            } else if (log->end_offset < 0 && unread.count < ACTION_MAX_REPLICAS &&
                       !action_brokers_contain(unread, log->broker)) {
                ids[unread.count++] = log->broker;
            }
        }
    }
    /* Even if every replica is live, the last leader may have lost a part of its log. */
    text_add(out, "an unknown number of records, including %s%s on live replicas",
             discarded > 0 ? "at least " : "", TEXT_COUNT(discarded));
    text_add(out, "%s", count_loads(plan) > 0 ? ", and any that were not backed up" : "");
    if (elects_offline_log) {
        text_add(out, ", %s in the new leader's offline log, whose disk may only be unmounted",
                 count_loads(plan) > 0 ? "such as those" : "and all");
    }
    if (unread.count > 0) {
        text_add(out, ", and any ");
        if (plan->row_count == 1 && end_offset >= 0) {
            text_add(out, "from offset %lld ", (long long)end_offset);
        } else {
            text_add(out, "later ones ");
        }
        text_add(out, "on unavailable broker%s ", text_plural(unread.count));
        action_brokers_list(out, unread);
    }
}

/* The records that only an unavailable broker has cannot be counted. */
static void declare_effects(struct action_plan *plan)
{
    int64_t discarded = 0;
    FOR_EACH(row, plan->rows, plan->row_count) {
        if (row->skip_reason == NULL) {
            discarded = model_sum(discarded, count_discarded(row));
            PLAN_EFFECT(plan, EFFECT_USES_TOPIC, .topic = row->topic);
        }
    }
    consequences_add_figure(plan, "records", MODEL_UNKNOWN);
    consequences_add_figure(plan, "discarded_records", discarded);
}

static void add_rows(struct action_plan *plan, const struct action_spec *spec,
                     const struct model *m)
{
    const struct survey *survey = spec->queried;
    plan->rows = arena_array(&plan->arena, (size_t)survey->count + 1, sizeof *plan->rows);
    plan->pending = survey->lacks_logs;
    FOR_EACH(logs, survey->partitions, survey->count) {
        const struct model_partition *p = model_find_partition(m, logs->topic, logs->partition);
        if (!is_current(logs, m, p) ||
            (find_opening(logs) != NULL && m->taken_ms - spec->now_ms < OPENING_WAIT_MS)) {
            plan->pending = true;
            plan->row_count = plan->change_count = 0;
            return;
        }
        struct action_row *row = action_add_partition(plan, p);
        struct election *e = arena_alloc(&plan->arena, sizeof *e);
        e->logs.count = logs->count;
        e->logs.logs =
            arena_dup(&plan->arena, logs->logs, (size_t)logs->count * sizeof *logs->logs);
        row->data = e;
        row->detail = describe_logs(plan, logs);
        row->skip_reason = choose_leader(plan, spec, m, p, row);
        e->chosen = (int32_t)row->after;
        compare_with_store(e, spec, row);
        plan->change_count += row->skip_reason == NULL;
    }
}

static bool plan_unclean(struct action_plan *plan, const struct action_spec *spec,
                         const struct model *m, struct err_text *text)
{
    const struct survey *survey = spec->queried;
    if (spec->topic[0] != '\0' && action_find_topic(plan, spec, m, text) == NULL) {
        return false;
    }
    char *name = TEXT_SAFE(spec->topic);
    if (spec->partition >= 0) {
        text_add(name, "-%d", (int)spec->partition);
    }
    text_add(plan->title, "Unclean leader election for %s",
             name[0] != '\0'       ? name
             : spec->marks != NULL ? "the selected partitions"
                                   : "all offline partitions");
    plan->phases =
        1u << ACTION_PHASE_REPLICAS | 1u << ACTION_PHASE_LEADERS | 1u << ACTION_PHASE_ORDER;
    plan->unclean = plan->needs_verification = true;
    plan->irreversible = spec->ops->replay.irreversible;
    plan->batch_rows = BATCH_ROWS;
    add_rows(plan, spec, m);
    plan->possible = plan->change_count > 0;
    if (plan->pending) {
        text_add(plan->notice, "Waiting for the replicas to report their logs.");
    } else if (plan->row_count == 0 && spec->partition >= 0) {
        text_add(plan->notice, "Cannot elect: the partition already has a leader. %s",
                 waiting_leader_hint);
    } else if (plan->row_count == 0) {
        PLAN_NOTHING_TO_DO(plan, "every partition has a leader. %s", waiting_leader_hint);
    } else if (!plan->possible) {
        text_add(plan->notice, "Cannot elect: %s.", plan->rows[0].skip_reason);
    } else {
        PLAN_DETAIL(plan, "partitions", "%s offline, %s to elect", TEXT_COUNT(plan->row_count),
                    TEXT_COUNT(plan->change_count));
        declare_effects(plan);
        describe_store(plan, spec);
        describe_loss(plan, action_add_detail(plan, "at risk"));
        text_add(plan->notice, "If possible, start the last in-sync replica instead. %s",
                 survey->plain_brokers == 0
                     ? TEXT_FORMAT("A replica keeps the records that it gives up for up to %s; see "
                                   "`barnabas set-aside list`.",
                                   TEXT_AGE(survey->set_aside_ms))
                     : "Records that the new leader lacks will be lost permanently.");
        text_add(plan->confirm_name, "%s", name[0] != '\0' ? name : "cluster");
    }
    return true;
}

static void format_row(const struct action_row *row, char out[TEXT_MAX])
{
    if (row->skip_reason != NULL) {
        text_add(out, "skipped: %s", row->skip_reason);
    } else {
        text_add(out, "elect %d", (int)row->after);
    }
    if (count_discarded(row) > 0) {
        text_add(out, ", losing %s", TEXT_COUNT(count_discarded(row)));
    }
    text_add(out, " (%s)", row->detail);
    const struct election *e = row->data;
    if (e->better_copy != NULL) {
        text_add(
            out, "; the store has records %s%s", stored_copies_format(e->better_copy, TEXT_BUFFER),
            e->loads_copy
                ? ""
                : ", which this broker will not load; save them with `backup restore --as` first");
    }
}

static enum batch_step advance(struct action *a, const struct model *m, char why[TEXT_MAX])
{
    /* The controller has the last word, so the rows take the leaders that it has elected. */
    FOR_EACH_BATCH_ROW(row, &a->plan, a->batch) {
        const struct model_partition *p = model_find_partition(m, row->topic, row->partition);
        if (row->skip_reason == NULL && a->batch.phase == ACTION_PHASE_LEADERS && p != NULL &&
            p->leader != MODEL_NO_BROKER) {
            row->after = p->leader;
        }
    }
    enum batch_step step = batch_advance(a, m, why);
    bool will_elect = step == BATCH_STEP_SEND && a->batch.phase != ACTION_PHASE_ORDER;
    FOR_EACH_BATCH_ROW(row, &a->plan, a->batch) {
        if (will_elect && row->skip_reason == NULL &&
            !model_broker_is_alive(m, (int32_t)row->after)) {
            text_add(why, "broker %d went down after the preview", (int)row->after);
            return BATCH_STEP_STOP;
        }
    }
    return step;
}

static void format_success(const struct action *a, char headline[TEXT_MAX])
{
    const struct action_row *row = &a->plan.rows[0];
    if (a->plan.row_count == 1) {
        text_add(headline, "Elected: broker %d leads %s-%d.", (int)row->after,
                 TEXT_SAFE(row->topic), (int)row->partition);
    } else {
        text_add(headline, "Elected: %s leaders.", TEXT_COUNT(a->plan.change_count));
    }
    if (count_loads(&a->plan) > 0) {
        text_add(headline, " Clients are served once the stored records are loaded.");
    }
}

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    int online = 0;
    int unexpected = 0;
    FOR_EACH(row, a->plan.rows, a->plan.row_count) {
        const struct model_partition *p = model_find_partition(m, row->topic, row->partition);
        if (row->skip_reason == NULL && p != NULL && p->leader != MODEL_NO_BROKER) {
            online++;
            unexpected += row->after != ((const struct election *)row->data)->chosen;
        }
    }
    text_add(now, "%s of %s online", TEXT_COUNT(online), TEXT_COUNT(a->plan.row_count));
    if (unexpected > 0) {
        text_add(now, ", %s with another leader than in the preview", TEXT_COUNT(unexpected));
    }
    text_add(now, "; %s: ", online == a->plan.change_count ? "lost" : "at risk");
    describe_loss(&a->plan, now);
    return online == a->plan.change_count;
}

static const char *advise(enum kafka_error code)
{
    return code == KAFKA_INVALID_REPLICA_ASSIGNMENT
               ? "The replicas cannot be reordered. Stop the brokers that must not lead, and retry."
               : action_elect_advice(code);
}

const struct action_ops action_unclean = {
    .name = "unclean-elect",
    .sharing = SHARES_PLAN,
    .arguments = {action_spec_set_topic_or_partition, action_spec_set_broker},
    .resolve = resolve,
    .reads.query = query,
    ACTION_READS_REASSIGNMENTS,
    .reads.extra_timeout_ms = OPENING_WAIT_MS + STORE_READ_MS + ADMIN_CLIENT_TIMEOUT_MS,
    .rights.on_cluster = ACL_ALTER,
    .plan = plan_unclean,
    .preview.row = format_row,
    .preview.confirm_hint = "y: elect",
    .advance = advance,
    .outcome.failed = "Election failed",
    .outcome.api = "ElectLeaders version 1",
    .outcome.state_label = "partitions",
    .outcome.done = format_success,
    .outcome.unknown =
        "The election may have succeeded. Run the command again to see what is offline.",
    .outcome.advice = advise,
    .verify = verify,
    .replay.irreversible = "the records that the new leader lacks are lost to consumers",
};
