/* Helpers for building plans, shared by all types of action. */

#include "common/wire/kafka_error.h"
#include "console/core/engine/action_ops.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/storage/dir_contents.h"
#include "console/core/text/name_match.h"

char *action_add_detail(struct action_plan *plan, const char *label)
{
    ASSERT(plan->detail_count < ACTION_MAX_DETAILS);
    struct action_detail *line = &plan->details[plan->detail_count++];
    line->label = label;
    return line->text;
}

void action_broker_text(const struct model *m, int32_t id, char out[TEXT_MAX])
{
    const struct model_broker *b = model_find_broker(m, id);
    out[0] = '\0';
    if (b == NULL || b->host == NULL) {
        text_add(out, "%d (address unknown)", (int)id);
    } else {
        text_add(out, "%d@%s:%d", (int)id, TEXT_SAFE(b->host), (int)b->port);
    }
}

void action_leader_text(const struct model *m, const struct model_partition *p, char out[TEXT_MAX])
{
    char word[TEXT_MAX];
    action_broker_text(m, p->leader, word);
    text_add(out, "%s", p->leader == MODEL_NO_BROKER ? "none: the partition is offline" : word);
}

struct action_row *action_add_single_row(struct action_plan *plan, const struct model_partition *p,
                                         int64_t after)
{
    ASSERT(plan->row_count == 0);
    plan->rows = arena_array(&plan->arena, 1, sizeof *plan->rows);
    struct action_row *row = action_add_partition(plan, p);
    row->after = after;
    row->skip_reason = plan->possible ? NULL : "the plan cannot be applied";
    plan->change_count = plan->possible;
    return row;
}

bool action_cluster_fresh(UNUSED const struct action_spec *spec, const struct model *m,
                          int64_t since_ms, UNUSED char why[TEXT_MAX])
{
    return m->parts[MODEL_CLUSTER].state == MODEL_READ &&
           m->parts[MODEL_CLUSTER].read_ms >= since_ms;
}

bool action_quorum_fresh(UNUSED const struct action_spec *spec, const struct model *m,
                         int64_t since_ms, UNUSED char why[TEXT_MAX])
{
    return m->parts[MODEL_QUORUM].state == MODEL_READ && m->parts[MODEL_QUORUM].read_ms >= since_ms;
}

bool action_reassignments_fresh(const struct action_spec *spec, const struct model *m,
                                int64_t since_ms, char why[TEXT_MAX])
{
    const struct model_part *moves = &m->parts[MODEL_REASSIGNMENTS];
    if (m->parts[MODEL_CLUSTER].read_ms >= since_ms && model_part_is_refused(moves)) {
        text_add(why, "%s", moves->error);
    }
    return action_cluster_fresh(spec, m, since_ms, why) && moves->state == MODEL_READ &&
           moves->read_ms >= since_ms;
}

static struct action_brokers select_replicas(struct action_plan *plan,
                                             const struct model_partition *p, bool with_adding,
                                             bool with_removing)
{
    int32_t *ids = arena_array(&plan->arena, (size_t)p->replica_count + 1, sizeof *ids);
    int count = 0;
    FOR_EACH(r, p->replicas, p->replica_count) {
        if ((with_adding || !r->adding) && (with_removing || !r->removing)) {
            ids[count++] = r->broker;
        }
    }
    return (struct action_brokers){ids, count};
}

struct action_brokers action_original_replicas(struct action_plan *plan,
                                               const struct model_partition *p)
{
    return select_replicas(plan, p, false, true);
}

struct action_brokers action_replicas_of(struct action_plan *plan, const struct model_partition *p)
{
    return select_replicas(plan, p, true, true);
}

struct action_brokers action_target_replicas(struct action_plan *plan,
                                             const struct model_partition *p)
{
    return select_replicas(plan, p, true, false);
}

bool action_has_target_replicas(const struct model_partition *p, struct action_brokers order)
{
    int count = 0;
    bool same = true;
    for (int i = 0; i < p->replica_count; i++) {
        if (!p->replicas[i].removing) {
            same = same && count < order.count && p->replicas[i].broker == order.ids[count];
            count++;
        }
    }
    return same && count == order.count;
}

bool action_lacks_disk_space(const struct model_broker *b, int64_t bytes)
{
    struct disk_account account = model_broker_account(b);
    return bytes > 0 &&
           (double)bytes > disk_account_spare_bytes(&account, DISK_WORK_MOVE, DISK_START_PERCENT);
}

void action_brokers_list(char text[TEXT_MAX], struct action_brokers b)
{
    for (int i = 0; i < b.count; i++) {
        text_add(text, "%s%d", i == 0 ? "" : ",", (int)b.ids[i]);
    }
}

const char *action_common_advice(enum kafka_error code)
{
    if (code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION) {
        return "The topic or partition no longer exists.";
    }
    return kafka_error_retriable(code) && code != KAFKA_CORRUPT_MESSAGE
               ? "Nothing was changed. Try again in a few seconds."
               : "Nothing was changed.";
}

static const char *controller_advice(enum kafka_error code)
{
    return code == KAFKA_NOT_CONTROLLER || code == KAFKA_BROKER_NOT_AVAILABLE
               ? "The active controller may be changing. Try again in a few seconds."
               : action_common_advice(code);
}

struct action_brokers action_reordered(struct action_plan *plan, struct action_brokers order,
                                       int32_t first, int32_t last)
{
    ASSERT(action_brokers_contain(order, first));
    int32_t *ids = arena_array(&plan->arena, (size_t)order.count, sizeof *ids);
    int count = 0;
    ids[count++] = first;
    FOR_EACH(id, order.ids, order.count) {
        if (*id != first && *id != last) {
            ids[count++] = *id;
        }
    }
    if (last != first && action_brokers_contain(order, last)) {
        ids[count++] = last;
    }
    return (struct action_brokers){ids, count};
}

void action_set_missing_topic_error(const struct model *m, const char *topic, struct err_text *text)
{
    err_set(text, "topic %.249s does not exist%s%s", topic,
            model_may_hide_names(&m->security) ? ", or ACLs hide it from this user" : "",
            name_match_suggest_topic(m, topic, TEXT_BUFFER));
}

const struct model_topic *action_find_topic(struct action_plan *plan,
                                            const struct action_spec *spec, const struct model *m,
                                            struct err_text *text)
{
    const struct model_topic *t = model_find_topic(m, spec->topic);
    if (t == NULL) {
        action_set_missing_topic_error(m, spec->topic, text);
    } else {
        text_add(plan->fingerprint, "%s %d", uuid_format(&t->id, TEXT_BUFFER), t->partition_count);
    }
    return t;
}

const struct model_partition *action_find_partition(const struct action_spec *spec,
                                                    const struct model *m, struct err_text *text)
{
    const struct model_partition *p = model_find_partition(m, spec->topic, spec->partition);
    if (p == NULL) {
        err_set(text, "partition %s-%d does not exist", spec->topic, (int)spec->partition);
    }
    return p;
}

const struct model_broker *action_find_broker(const struct action_spec *spec, const struct model *m,
                                              struct err_text *text)
{
    const struct model_broker *b = model_find_broker(m, spec->broker);
    if (b == NULL) {
        err_set(text, "broker %d does not exist", (int)spec->broker);
    }
    return b;
}

void action_add_path(struct action_plan *plan, const char *path)
{
    plan->path_start = (int)strlen(plan->title);
    text_add(plan->title, "%s", TEXT_SAFE(path));
    plan->path_end = (int)strlen(plan->title);
}

char *action_add_notice(struct action_plan *plan)
{
    text_add(plan->notice, "%s", plan->notice[0] == '\0' ? "" : " ");
    return plan->notice;
}

void action_describe_new_leaders(struct action_plan *plan, const struct model *m)
{
    char *text = action_add_detail(plan, "to");
    int named = 0;
    for (int i = 0; i < m->broker_count; i++) {
        int count = ARRAY_SUM(int, row, plan->rows, plan->row_count,
                              row->before != row->after && row->after == m->brokers[i].id);
        if (count > 0) {
            text_add(text, "%sbroker %d gets %d leader%s", named++ == 0 ? "" : ", ",
                     (int)m->brokers[i].id, count, text_plural(count));
        }
    }
    text_add(text, "%s", named == 0 ? "no leader changes" : "");
}

void action_warn_hidden_topics(struct action_plan *plan, const struct model *m)
{
    if (model_may_hide_names(&m->security)) {
        PLAN_NOTE(plan, "The plan omits any topics that ACLs hide from this user.");
    }
}

const char *action_reassign_advice(enum kafka_error code)
{
    switch (code) {
    case KAFKA_INVALID_REPLICA_ASSIGNMENT:
        return "The controller rejected the replica list. Nothing was changed.";
    case KAFKA_INVALID_REPLICATION_FACTOR:
        return "The controller does not allow this change of replication factor.";
    case KAFKA_NO_REASSIGNMENT_IN_PROGRESS:
        return "The reassignment had already finished.";
    case KAFKA_CLUSTER_AUTHORIZATION_FAILED:
    case KAFKA_TOPIC_AUTHORIZATION_FAILED:
        return "Reassigning partitions requires the ALTER permission on the cluster.";
    default:
        return controller_advice(code);
    }
}

void action_reserve_rows(struct action_plan *plan, const struct model *m)
{
    size_t count =
        ARRAY_SUM(size_t, topic, m->topics, m->topic_count, (size_t)topic->partition_count);
    plan->rows = arena_array(&plan->arena, count + 1, sizeof *plan->rows);
}

struct action_row *action_add_partition(struct action_plan *plan, const struct model_partition *p)
{
    struct action_row *row = &plan->rows[plan->row_count++];
    int64_t leader = p->leader == MODEL_NO_BROKER ? MODEL_NONE : p->leader;
    *row = (struct action_row){
        .topic = arena_strdup(&plan->arena, p->topic->name),
        .topic_id = p->topic->id,
        .partition = p->partition,
        .before = leader,
        .after = leader,
    };
    return row;
}

void action_format_old_value(const struct action_row *r, char out[TEXT_MAX])
{
    text_add(out, "%s", TEXT_SAFE(r->from_text));
}

void action_format_leader_row(const struct action_row *r, char out[TEXT_MAX])
{
    text_add(out, "leader %s", TEXT_NUMBER(r->before));
    if (r->skip_reason != NULL) {
        text_add(out, ", skipped: %s", r->skip_reason);
        return;
    }
    if (r->before != r->after) {
        text_add(out, " -> %s", TEXT_NUMBER(r->after));
    }
    if (!action_brokers_equal(r->replicas, r->to_replicas)) {
        text_add(out, "; replicas ");
        action_brokers_list(out, r->replicas);
        text_add(out, " -> ");
        action_brokers_list(out, r->to_replicas);
    }
    action_format_dirs(r, out);
}

void action_format_dirs(const struct action_row *r, char out[TEXT_MAX])
{
    FOR_EACH(move, r->dirs, r->dir_count) {
        if (move->to != NULL) {
            text_add(out, "; to %s on broker %d", TEXT_SAFE(move->to), (int)move->broker);
        }
    }
}

bool action_awaits_dirs(struct action_plan *plan, const struct model *m,
                        const struct model_broker *b)
{
    const char *error = !b->alive           ? "the broker is down"
                        : b->dir_count == 0 ? m->parts[MODEL_LOG_DIRS].error
                                            : NULL;
    plan->pending = error == NULL && !dir_contents_known(b);
    if (error != NULL) {
        text_add(plan->notice, "Cannot read the log directories of broker %d: %s.", (int)b->id,
                 TEXT_SAFE(error));
    } else if (plan->pending) {
        text_add(plan->notice, "Waiting for the log directories of broker %d.", (int)b->id);
    }
    return error != NULL || plan->pending;
}

const struct model_dir *action_find_dir(const struct model_broker *b, const char *path,
                                        struct err_text *text)
{
    char paths[TEXT_MAX] = "";
    const struct model_dir *d = model_find_dir(b, path);
    if (d == NULL) {
        for (int i = 0; i < b->dir_count; i++) {
            text_add(paths, "%s%s", i == 0 ? "" : ", ", b->dirs[i].path);
        }
        err_set(text, "broker %d has no log directory %s; it has %s", (int)b->id, path, paths);
    }
    return d;
}

struct action_row *action_resource_row(struct action_plan *plan, const char *name, const char *from,
                                       const char *to)
{
    struct action_row *row = &plan->rows[plan->row_count++];
    *row = (struct action_row){
        .topic = arena_strdup(&plan->arena, name),
        .partition = -1,
        .before = MODEL_NONE,
        .after = MODEL_NONE,
        .from_text = arena_strdup_or_null(&plan->arena, from),
        .to_text = arena_strdup_or_null(&plan->arena, to),
    };
    plan->change_count++;
    return row;
}

void action_resource_begin(struct action_plan *plan, int rows)
{
    plan->phases = 1u << ACTION_PHASE_RESOURCE;
    plan->rows = arena_array(&plan->arena, (size_t)rows, sizeof *plan->rows);
}

const char *action_resource_advice(enum kafka_error code)
{
    switch (code) {
    case KAFKA_CLUSTER_AUTHORIZATION_FAILED:
    case KAFKA_TOPIC_AUTHORIZATION_FAILED:
    case KAFKA_GROUP_AUTHORIZATION_FAILED:
        return "This user lacks the required permission (CREATE, ALTER, DELETE or ALTER_CONFIGS).";
    case KAFKA_NON_EMPTY_GROUP:
        return "A consumer has joined the group. Stop it and retry.";
    default:
        return controller_advice(code);
    }
}

void action_set_missing_group_error(const struct model *m, const char *group, struct err_text *text)
{
    const struct model_part *groups = &m->parts[MODEL_GROUPS];
    if (groups->state == MODEL_READ) {
        err_set(text, "group %.249s does not exist%s", TEXT_SAFE(group),
                name_match_suggest_group(m, group, TEXT_BUFFER));
    } else {
        err_set(text, "not all groups could be listed%s%.300s", groups->error == NULL ? "" : ": ",
                TEXT_SAFE(text_or(groups->error, "")));
    }
}

bool action_group_fresh(const struct action_spec *spec, const struct model *m, int64_t since_ms,
                        char why[TEXT_MAX])
{
    const struct model_group *g = model_find_group(m, spec->group);
    bool listed = m->parts[MODEL_GROUPS].read_ms >= since_ms;
    if (g == NULL) {
        return listed;
    }
    if (listed && g->error != NULL) {
        text_add(why, "%s", g->error);
    }
    return m->parts[MODEL_CLUSTER].read_ms >= since_ms && g->members_read_ms >= since_ms &&
           g->offsets_read_ms >= since_ms;
}

const char *action_elect_advice(enum kafka_error code)
{
    switch (code) {
    case KAFKA_PREFERRED_LEADER_NOT_AVAILABLE:
        return "The preferred leader is down or not in the ISR. Retry when it has rejoined the "
               "ISR.";
    case KAFKA_ELECTION_NOT_NEEDED:
        return "The preferred leader was already elected, by another client or by automatic leader "
               "rebalancing.";
    case KAFKA_CLUSTER_AUTHORIZATION_FAILED:
    case KAFKA_TOPIC_AUTHORIZATION_FAILED:
        return "Electing leaders requires the ALTER permission on the cluster.";
    default:
        return controller_advice(code);
    }
}

const char action_resource_unknown[] =
    "The request may have succeeded and will not be retried. Check the current state.";

bool action_verify_partition_count(const struct model *m, const char *topic, int32_t count,
                                   char now[TEXT_MAX])
{
    const struct model_topic *t = model_find_topic(m, topic);
    if (t == NULL) {
        text_add(now, "the topic does not exist");
    } else {
        text_add(now, "%d partition%s", t->partition_count, text_plural(t->partition_count));
    }
    return t != NULL && (count < 0 || t->partition_count == count);
}

void action_await_settings(struct action_plan *plan, const struct model_settings *s,
                           const char *resource)
{
    plan->pending = s == NULL || s->error == NULL;
    if (plan->pending) {
        text_add(plan->notice, "Waiting for the configs of %s.", resource);
    } else {
        text_add(plan->notice, "Cannot read the configs of %s: %s.", resource, TEXT_SAFE(s->error));
    }
}

void action_format_omission(const struct action_omission *o, char out[TEXT_MAX])
{
    text_add(out, "%s", TEXT_SAFE(o->name));
    if (o->partition >= 0) {
        text_add(out, "-%d", (int)o->partition);
    }
    text_add(out, "  left out: %s", TEXT_SAFE(o->reason));
}

void action_format_replicas(char text[TEXT_MAX], const struct model_partition *p)
{
    for (int i = 0; i < p->replica_count; i++) {
        const struct model_replica *r = &p->replicas[i];
        text_add(text, "%s%s%d", i == 0 ? "" : ",",
                 r->adding     ? "+"
                 : r->removing ? "-"
                               : "",
                 (int)r->broker);
    }
}

void action_format_isr(char text[TEXT_MAX], const struct model_partition *p, const char *if_empty)
{
    int count = 0;
    FOR_EACH(r, p->replicas, p->replica_count) {
        if (r->in_sync) {
            text_add(text, "%s%d", count++ == 0 ? "" : ",", (int)r->broker);
        }
    }
    text_add(text, "%s", count == 0 ? if_empty : "");
}
