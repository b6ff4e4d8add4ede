#include "console/app/json_output.h"

#include <jansson.h>
#include <string.h>

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "console/app/what_if.h"
#include "console/model/broker_status.h"
#include "console/model/damage.h"
#include "console/model/json_strings.h"
#include "console/actions/engine/broker_load.h"
#include "console/actions/engine/copy_progress.h"
#include "console/actions/engine/undo.h"
#include "console/actions/journal/journal_files.h"
#include "console/actions/engine/kafka_command.h"
#include "console/model/causes.h"
#include "console/model/freshness.h"
#include "console/model/outage.h"
#include "console/model/throughput.h"
#include "console/model/group_rebalance.h"
#include "console/model/transactions.h"
#include "console/model/dir_contents.h"
#include "console/model/group_type.h"
#include "console/model/tiering.h"

static json_t *number_of(int64_t value)
{
    return model_known(value) ? json_integer(value) : json_null();
}

static json_t *broker_of(int32_t id)
{
    return id == MODEL_NO_BROKER ? json_null() : json_integer(id);
}

static json_t *time_of(int64_t ms)
{
    return ms == 0 ? json_null() : number_of(ms);
}

static void set(json_t *object, const char *key, json_t *value)
{
    int failed = json_object_set_new(object, key, value);
    ASSERT(failed == 0);
}

static json_t *reasons_of(const struct model *m)
{
    struct model_reason reasons[MODEL_MAX_REASONS];
    json_t *list = json_array();
    int count = model_reasons(m, reasons);
    for (int i = 0; i < count; i++) {
        json_t *o = json_object();
        set(o, "severity", json_text_encode(model_severity_name(reasons[i].severity)));
        set(o, "count", reasons[i].count == 0 ? json_null() : json_integer(reasons[i].count));
        set(o, "description", json_text_encode(reasons[i].what));
        set(o, "since_ms", time_of(reasons[i].since_ms));
        set(o, "cause", json_text_encode(reasons[i].cause));
        set(o, "advice", json_text_encode(reasons[i].advice));
        json_array_append_new(list, o);
    }
    return list;
}

static json_t *causes_of(const struct model *m)
{
    struct model_cause causes[MODEL_MAX_CAUSES];
    json_t *list = json_array();
    int count = model_causes(m, causes);
    for (int i = 0; i < count; i++) {
        json_t *o = json_object();
        set(o, "severity", json_text_encode(model_severity_name(causes[i].severity)));
        set(o, "description", json_text_encode(causes[i].what));
        set(o, "symptoms", json_text_encode(causes[i].symptoms));
        set(o, "remedy", json_text_encode(causes[i].remedy));
        set(o, "group", json_text_encode(causes[i].group));
        json_array_append_new(list, o);
    }
    return list;
}

static json_t *certificates(const struct model *m, const struct view_target *target)
{
    (void)target;
    json_t *list = json_array();
    for (int i = 0; i < m->security.certificate_count; i++) {
        const struct model_certificate *c = &m->security.certificates[i];
        json_t *o = json_object();
        set(o, "broker", broker_of(c->broker));
        set(o, "subject", json_text_encode(c->subject));
        set(o, "expires_ms", time_of(c->expires_ms));
        json_array_append_new(list, o);
    }
    return list;
}

static json_t *tokens(const struct model *m, const struct view_target *target)
{
    (void)target;
    json_t *list = json_array();
    for (int i = 0; i < m->security.token_count; i++) {
        const struct model_token *t = &m->security.tokens[i];
        json_t *o = json_object();
        set(o, "id", json_text_encode(t->id));
        set(o, "owner", json_text_encode(t->owner));
        set(o, "requester", json_text_encode(t->requester));
        set(o, "renewers", json_text_encode(t->renewers));
        set(o, "issued_ms", time_of(t->issued_ms));
        set(o, "expires_ms", time_of(t->expires_ms));
        set(o, "max_ms", time_of(t->max_ms));
        json_array_append_new(list, o);
    }
    return list;
}

static json_t *overview(const struct model *m, const struct view_target *target)
{
    (void)target;
    struct model_counts n = model_count(m);
    json_t *o = json_object();
    set(o, "cluster_id", json_text_encode(m->cluster_id));
    set(o, "verdict", json_text_encode(model_health_name(model_evaluate_health(m))));
    set(o, "causes", causes_of(m));
    set(o, "reasons", reasons_of(m));
    set(o, "quorum_leader", broker_of(m->quorum.leader));
    set(o, "brokers", number_of(n.brokers));
    set(o, "brokers_missing", number_of(n.brokers_missing));
    set(o, "topics", number_of(n.topics));
    set(o, "partitions", number_of(n.partitions));
    set(o, "offline_partitions", number_of(n.offline));
    set(o, "under_min_isr_partitions", number_of(n.under_min_isr));
    set(o, "under_replicated_partitions", number_of(n.under_replicated));
    set(o, "non_preferred_leader_partitions", number_of(n.not_preferred));
    set(o, "groups", number_of(n.groups));
    set(o, "rate_milli", number_of(m->rate_milli));
    set(o, "bytes_per_second", number_of(model_broker_throughput(m, MODEL_NO_BROKER).bytes_per_s));
    json_t *history = json_array();
    for (int i = 0; i < m->spark_count; i++) {
        json_array_append_new(history, number_of(m->spark[i]));
    }
    set(o, "rate_history_milli", history);
    set(o, "oldest_lag_age_ms", number_of(model_oldest_lag_age_ms(m)));
    set(o, "complete", json_boolean(model_freshness_of(m, view_overview.parts).complete));
    set(o, "taken_ms", time_of(m->taken_ms));
    return o;
}

static json_t *names_of(const char *list)
{
    json_t *names = list == NULL ? json_null() : json_array();
    for (const char *at = list; at != NULL && *at != '\0'; at += strspn(at, ", ")) {
        char name[TEXT_MAX] = "";
        text_add(name, "%.*s", (int)strcspn(at, ","), at);
        json_array_append_new(names, json_text_encode(name));
        at += strcspn(at, ",");
    }
    return names;
}

static void set_broker_status(json_t *o, const struct model *m, const struct model_broker *b)
{
    static const char *const rates[TRAFFIC_KINDS] = {"bytes_in_per_second", "bytes_out_per_second",
                                                     "replication_bytes_in_per_second",
                                                     "replication_bytes_out_per_second"};
    static const char *const latencies[LATENCY_KINDS] = {"produce_latency", "request_latency",
                                                         "fsync_latency", "event_loop_latency"};
    bool responds = model_broker_responds(m, b->id);
    const struct broker_status *s = broker_status_of(responds ? b : &(struct model_broker){0});
    set(o, "version", json_text_encode(broker_status_of(b)->version));
    set(o, "uptime_ms", number_of(model_age_ms(m, s->started_ms)));
    set(o, "restart_settings", names_of(s->restart_settings));
    set(o, "response_us", number_of(responds ? broker_response_us(b) : MODEL_UNKNOWN));
    for (int i = 0; i < TRAFFIC_KINDS; i++) {
        set(o, rates[i], number_of(s->bytes_per_s[i]));
    }
    for (int i = 0; i < LATENCY_KINDS; i++) {
        set(o, latencies[i],
            json_pack("{s:o,s:o}", "mean_us", number_of(s->mean_us[i]), "p99_us",
                      number_of(s->p99_us[i])));
    }
}

static json_t *brokers(const struct model *m, const struct view_target *target)
{
    (void)target;
    json_t *list = json_array();
    for (int i = 0; i < m->broker_count; i++) {
        const struct model_broker *b = &m->brokers[i];
        json_t *o = json_object();
        set(o, "broker", json_integer(b->id));
        set(o, "host", json_text_encode(b->host));
        set(o, "port", b->host == NULL ? json_null() : json_integer(b->port));
        set(o, "rack", json_text_encode(b->rack));
        set(o, "state", json_text_encode(model_broker_state(b)));
        set(o, "leaders", number_of(b->leaders));
        set(o, "replicas", number_of(b->replicas));
        set(o, "out_of_sync", number_of(b->out_of_sync));
        struct outage_verdict restart = outage_judge_broker(m, b);
        set(o, "idle", json_boolean(b->idle));
        set(o, "safe_to_restart",
            restart.safety == OUTAGE_UNKNOWN ? json_null()
                                             : json_boolean(restart.safety == OUTAGE_SAFE));
        set(o, "restart_reason", json_text_encode(restart.why));
        set(o, "stop_offline", json_integer(b->stop.offline));
        set(o, "stop_under_min_isr",
            b->stop.unknown == 0 ? json_integer(b->stop.unwritable) : json_null());
        set(o, "stop_no_quorum",
            m->parts[MODEL_QUORUM].state != MODEL_READ ? json_null()
                                                       : json_boolean(b->stop.loses_quorum));
        set(o, "size_bytes", number_of(b->size_bytes));
        set(o, "disk_total_bytes", number_of(b->total_bytes));
        set(o, "disk_usable_bytes", number_of(b->usable_bytes));
        set_broker_status(o, m, b);
        json_array_append_new(list, o);
    }
    return list;
}

/* Returns the topic's config overrides, or JSON null if they have not been read. */
static json_t *overrides_of(const struct model_settings *s)
{
    if (s == NULL || s->read_ms == 0) {
        return json_null();
    }
    json_t *o = json_object();
    for (int i = 0; i < s->count; i++) {
        if (s->settings[i].set) {
            set(o, s->settings[i].name, json_text_encode(s->settings[i].value));
        }
    }
    return o;
}

static json_t *topic_tiering_of(const struct model_topic *t)
{
    struct tiering_totals sum = tiering_totals_of(t);
    if (sum.remote_bytes == MODEL_NONE) {
        return json_null();
    }
    json_t *o = json_object();
    set(o, "remote_bytes", number_of(sum.is_complete ? sum.remote_bytes : MODEL_UNKNOWN));
    set(o, "copy_lag_bytes", number_of(sum.is_complete ? sum.copy_lag_bytes : MODEL_UNKNOWN));
    return o;
}

static json_t *topics(const struct model *m, const struct view_target *target)
{
    (void)target;
    json_t *list = json_array();
    for (int i = 0; i < m->topic_count; i++) {
        const struct model_topic *t = &m->topics[i];
        json_t *o = json_object();
        char id[UUID_TEXT_BYTES];
        enum model_fault worst = MODEL_HEALTHY;
        int64_t size = 0;
        bool sized = t->partition_count > 0;
        for (int j = 0; j < t->partition_count; j++) {
            const struct model_partition *p = &t->partitions[j];
            enum model_fault fault = model_partition_fault(p);
            worst = fault > worst ? fault : worst;
            for (int k = 0; k < p->replica_count; k++) {
                sized &= model_known(p->replicas[k].size_bytes);
                size = model_sum(size, p->replicas[k].size_bytes);
            }
        }
        set(o, "topic", json_text_encode(t->name));
        set(o, "topic_id",
            uuid_is_zero(&t->id) ? json_null() : json_text_encode(uuid_format(&t->id, id)));
        set(o, "internal", json_boolean(t->internal));
        set(o, "partitions", t->error != NULL ? json_null() : json_integer(t->partition_count));
        set(o, "replication_factor",
            t->partition_count == 0 ? json_null()
                                    : json_integer(model_replication_factor(&t->partitions[0])));
        set(o, "min_insync_replicas", number_of(t->min_insync));
        set(o, "size_bytes", sized ? json_integer(size) : json_null());
        set(o, "tiering", topic_tiering_of(t));
        struct model_throughput traffic = model_topic_throughput(t);
        set(o, "bytes_in_per_second",
            number_of(traffic.exact ? traffic.bytes_per_s : MODEL_UNKNOWN));
        set(o, "bytes_out_per_second", number_of(traffic.bytes_out_per_s));
        set(o, "worst_lag", number_of(model_worst_lag_of_topic(t)));
        set(o, "overrides", overrides_of(t->overrides));
        set(o, "state", t->error != NULL ? json_null() : json_text_encode(view_fault_name(worst)));
        set(o, "error", json_text_encode(t->error));
        json_array_append_new(list, o);
    }
    return list;
}

static json_t *replicas_of(const struct model_partition *p)
{
    json_t *list = json_array();
    for (int i = 0; i < p->replica_count; i++) {
        const struct model_replica *r = &p->replicas[i];
        const struct model_lag lag = model_lag_of(p, r);
        json_t *o = json_object();
        set(o, "broker", json_integer(r->broker));
        set(o, "in_sync", json_boolean(r->in_sync));
        set(o, "adding", json_boolean(r->adding));
        set(o, "removing", json_boolean(r->removing));
        set(o, "end_offset", number_of(r->end_offset));
        set(o, "lag", number_of(lag.records));
        set(o, "lag_taken_ms", time_of(lag.taken_ms));
        set(o, "lag_noise", number_of(lag.noise));
        set(o, "lag_ms", number_of(model_replica_progress_of(r)->lag_ms));
        set(o, "eligible", json_boolean(r->eligible));
        set(o, "size_bytes", number_of(r->size_bytes));
        set(o, "arriving_bytes_per_second", number_of(model_replica_progress_of(r)->size_rate));
        json_array_append_new(list, o);
    }
    return list;
}

static json_t *partition_tiering_of(const struct model_partition *p)
{
    const struct partition_tiering *t = tiering_of(p);
    if (!tiering_applies(p)) {
        return json_null();
    }
    json_t *o = json_object();
    set(o, "local_log_start_offset", number_of(t->local_start_offset));
    set(o, "remote_end_offset", number_of(t->remote_end_offset));
    set(o, "remote_bytes", number_of(t->remote_bytes));
    set(o, "copy_lag_bytes", number_of(t->copy_lag_bytes));
    set(o, "failing_since_ms", time_of(t->failure.since_ms));
    set(o, "error", json_text_encode(t->failure.message));
    return o;
}

static json_t *partitions(const struct model *m, const struct view_target *target)
{
    json_t *list = json_array();
    for (int i = 0; i < m->topic_count; i++) {
        const struct model_topic *t = &m->topics[i];
        bool other = target->topic != NULL && strcmp(target->topic, t->name) != 0;
        for (int j = 0; j < t->partition_count && !other; j++) {
            const struct model_partition *p = &t->partitions[j];
            json_t *o = json_object();
            set(o, "topic", json_text_encode(t->name));
            set(o, "partition", json_integer(p->partition));
            set(o, "leader", broker_of(p->leader));
            set(o, "preferred_leader",
                broker_of(p->replica_count > 0 ? p->replicas[0].broker : MODEL_NO_BROKER));
            set(o, "leader_epoch", number_of(p->leader_epoch));
            set(o, "log_start_offset", number_of(p->log_start_offset));
            set(o, "last_stable_offset", number_of(p->stable_offset));
            set(o, "high_watermark", number_of(p->high_watermark));
            set(o, "rate_milli", number_of(p->rate_milli));
            set(o, "bytes_in_per_second", number_of(p->bytes_in_per_s));
            set(o, "bytes_out_per_second", number_of(p->bytes_out_per_s));
            set(o, "tiering", partition_tiering_of(p));
            set(o, "replicas", replicas_of(p));
            json_array_append_new(list, o);
        }
    }
    return list;
}

static json_t *members_of(const struct model_group *g)
{
    if (g->members_state != MODEL_READ) {
        return json_null();
    }
    json_t *list = json_array();
    for (int i = 0; i < g->member_count; i++) {
        const struct model_member *mb = &g->members[i];
        json_t *o = json_object();
        json_t *assigned = json_array();
        for (int j = 0; j < mb->partition_count; j++) {
            json_t *a = json_object();
            set(a, "topic", json_text_encode(mb->partitions[j].topic));
            set(a, "partition", json_integer(mb->partitions[j].partition));
            json_array_append_new(assigned, a);
        }
        set(o, "member_id", json_text_encode(mb->member_id));
        set(o, "instance_id", json_text_encode(mb->instance_id));
        set(o, "client_id", json_text_encode(mb->client_id));
        set(o, "host", json_text_encode(mb->host));
        set(o, "epoch", group_type_of(g)->has_epochs ? json_integer(mb->epoch) : json_null());
        set(o, "awaited",
            group_type_of(g)->has_epochs ? json_boolean(group_waits_for(g, mb)) : json_null());
        set(o, "process_id", json_text_encode(mb->process_id));
        set(o, "endpoint", json_text_encode(mb->endpoint));
        set(o, "partitions", assigned);
        json_array_append_new(list, o);
    }
    return list;
}

/* JSON values are stable, so this one differs from its label on screen. */
static json_t *progress_of(enum model_progress progress)
{
    return json_text_encode(progress == MODEL_STOPPED ? "stopped" : model_progress_name(progress));
}

static json_t *offsets_of(const struct model_group *g)
{
    if (g->offsets_state != MODEL_READ) {
        return json_null();
    }
    json_t *list = json_array();
    for (int i = 0; i < g->offset_count; i++) {
        const struct model_offset *f = &g->offsets[i];
        json_t *o = json_object();
        set(o, "topic", json_text_encode(f->topic));
        set(o, "partition", json_integer(f->partition));
        set(o, "committed", number_of(f->committed));
        set(o, "commit_ms", number_of(f->commit_ms));
        set(o, "end_offset", number_of(f->end_offset));
        bool by_offsets = model_known(f->lag) && !group_type_of(g)->has_share_state &&
                          f->end_offset > f->committed;
        set(o, "lag", number_of(by_offsets ? f->end_offset - f->committed : f->lag));
        set(o, "consumable_lag", number_of(f->lag));
        set(o, "lag_ms", number_of(f->lag_ms));
        set(o, "rate_milli", number_of(f->rate_milli));
        set(o, "progress", progress_of(f->progress));
        set(o, "below_log_start", json_boolean(model_below_log_start(f)));
        set(o, "at_marker", json_boolean(model_at_marker(g, f)));
        set(o, "at_open_transaction", json_boolean(model_at_open_transaction(f)));
        set(o, "transactional_id",
            json_text_encode(model_at_open_transaction(f) ? model_backlog_of(f)->transactional_id
                                                          : NULL));
        json_array_append_new(list, o);
    }
    return list;
}

static json_t *groups(const struct model *m, const struct view_target *target)
{
    json_t *list = json_array();
    for (int i = 0; i < m->group_count; i++) {
        const struct model_group *g = &m->groups[i];
        if (target->group != NULL && strcmp(target->group, g->group) != 0) {
            continue;
        }
        json_t *o = json_object();
        set(o, "group", json_text_encode(g->group));
        set(o, "state", json_text_encode(g->state));
        set(o, "type", json_text_encode(g->type));
        set(o, "protocol", json_text_encode(g->protocol));
        set(o, "epoch", group_type_of(g)->has_epochs ? json_integer(g->epoch) : json_null());
        set(o, "assigned_epoch",
            group_type_of(g)->has_epochs ? json_integer(g->assigned_epoch) : json_null());
        set(o, "members_behind",
            group_type_of(g)->has_epochs ? json_integer(g->members_behind) : json_null());
        set(o, "coordinator", broker_of(g->coordinator));
        set(o, "progress", progress_of(model_current_progress(m, g)));
        set(o, "commit_interval_ms",
            g->commit_interval_ms > 0 ? json_integer(g->commit_interval_ms) : json_null());
        set(o, "blocked_by_outage", json_boolean(g->in_outage));
        set(o, "muted", json_boolean(g->muted));
        set(o, "members", members_of(g));
        set(o, "offsets", offsets_of(g));
        json_add_group_details(o, m, g);
        json_array_append_new(list, o);
    }
    return list;
}

static json_t *transaction_partition_of(const struct model *m,
                                        const struct transaction_partition *p)
{
    json_t *o = json_object();
    json_t *waiting = json_array();
    for (int i = 0; i < m->group_count; i++) {
        if (transaction_blocks_group(p, &m->groups[i])) {
            json_array_append_new(waiting, json_text_encode(m->groups[i].group));
        }
    }
    set(o, "topic", json_text_encode(p->topic));
    set(o, "partition", json_integer(p->partition));
    set(o, "status", json_text_encode(transaction_status_name(p->status)));
    set(o, "first_offset", number_of(p->first_offset));
    set(o, "producer_epoch",
        model_known(p->first_offset) ? json_integer(p->producer_epoch) : json_null());
    set(o, "last_record_ms", number_of(p->last_record_ms));
    set(o, "waiting_groups", waiting);
    return o;
}

static json_t *transactions(const struct model *m, const struct view_target *target)
{
    json_t *list = json_array();
    const struct model_transaction *only =
        target->transaction == NULL ? NULL : transaction_find(m, target->transaction);
    for (int i = 0; i < m->transactions.count; i++) {
        const struct model_transaction *t = &m->transactions.items[i];
        if (target->transaction != NULL && t != only) {
            continue;
        }
        json_t *o = json_object();
        json_t *parts = json_array();
        for (int j = 0; j < t->partition_count; j++) {
            json_array_append_new(parts, transaction_partition_of(m, &t->partitions[j]));
        }
        set(o, "name", json_text_encode(t->name));
        set(o, "transactional_id",
            json_text_encode(t->coordinator == MODEL_NO_BROKER ? NULL : t->name));
        set(o, "status", json_text_encode(transaction_status_name(t->status)));
        set(o, "unverified_reason", json_text_encode(t->doubt));
        set(o, "state", json_text_encode(t->state));
        set(o, "age_ms", number_of(transaction_age_ms(m, t)));
        set(o, "timeout_ms", number_of(t->timeout_ms));
        set(o, "coordinator", broker_of(t->coordinator));
        set(o, "producer_id", number_of(t->producer_id));
        set(o, "producer_epoch", number_of(t->producer_epoch));
        set(o, "partitions", parts);
        json_array_append_new(list, o);
    }
    return list;
}

static json_t *quorum(const struct model *m, const struct view_target *target)
{
    (void)target;
    json_t *o = json_object();
    json_t *voters = json_array();
    json_t *observers = json_array();
    for (int i = 0; i < m->quorum.node_count; i++) {
        const struct model_voter *v = &m->quorum.nodes[i];
        json_t *n = json_object();
        set(n, "node", json_integer(v->node));
        char id[UUID_TEXT_BYTES];
        set(n, "directory_id",
            json_text_encode(uuid_is_zero(&v->directory_id) ? NULL
                                                            : uuid_format(&v->directory_id, id)));
        set(n, "endpoints", json_text_encode(v->endpoints));
        set(n, "log_end_offset", number_of(v->end_offset));
        set(n, "lag", number_of(v->lag));
        set(n, "last_fetch_ms", number_of(v->last_fetch_ms));
        set(n, "last_caught_up_ms", number_of(v->last_caught_ms));
        json_array_append_new(v->voter ? voters : observers, n);
    }
    set(o, "leader", broker_of(m->quorum.leader));
    set(o, "leader_epoch", number_of(m->quorum.leader_epoch));
    set(o, "high_watermark", number_of(m->quorum.high_watermark));
    set(o, "voters", voters);
    set(o, "observers", observers);
    return o;
}

static json_t *events(const struct model *m, const struct view_target *target)
{
    (void)target;
    json_t *list = json_array();
    for (int i = 0; i < m->event_count; i++) {
        const struct model_event *e = &m->events[i];
        json_t *o = json_object();
        set(o, "at_ms", json_integer(e->at_ms));
        set(o, "severity", json_text_encode(model_health_name(e->severity)));
        set(o, "object", json_text_encode(e->object));
        set(o, "description", json_text_encode(e->what));
        json_array_append_new(list, o);
    }
    return list;
}

static json_t *reassigned_brokers(const struct model_partition *p, bool adding)
{
    json_t *list = json_array();
    for (int i = 0; i < p->replica_count; i++) {
        if (adding ? p->replicas[i].adding : p->replicas[i].removing) {
            json_array_append_new(list, json_integer(p->replicas[i].broker));
        }
    }
    return list;
}

static json_t *reassignments(const struct model *m, const struct view_target *target)
{
    (void)target;
    json_t *list = json_array();
    for (int i = 0; i < m->topic_count; i++) {
        for (int j = 0; j < m->topics[i].partition_count; j++) {
            const struct model_partition *p = &m->topics[i].partitions[j];
            if (model_is_reassigning(p)) {
                json_t *o = json_object();
                set(o, "topic", json_text_encode(m->topics[i].name));
                set(o, "partition", json_integer(p->partition));
                set(o, "adding", reassigned_brokers(p, true));
                set(o, "removing", reassigned_brokers(p, false));
                set(o, "replicas", replicas_of(p));
                json_array_append_new(list, o);
            }
        }
    }
    return list;
}

static json_t *configs(const struct model *m, const struct view_target *target)
{
    json_t *list = json_array();
    for (int i = 0; i < m->settings_count; i++) {
        const struct model_settings *all = &m->settings[i];
        bool other = (all->group != NULL) != (target->group != NULL) ||
                             all->loggers != (target->id == VIEW_LOGGERS)
                         ? true
                     : target->group != NULL ? strcmp(all->group, target->group) != 0
                     : target->topic != NULL
                         ? all->topic == NULL || strcmp(all->topic, target->topic) != 0
                         : target->broker != MODEL_NO_BROKER && all->broker != target->broker;
        for (int j = 0; j < all->count && !other; j++) {
            const struct model_setting *s = &m->settings[i].settings[j];
            json_t *o = json_object();
            set(o, "topic", json_text_encode(m->settings[i].topic));
            set(o, "broker", broker_of(m->settings[i].broker));
            set(o, "group", json_text_encode(all->group));
            set(o, "name", json_text_encode(s->name));
            set(o, "value", json_text_encode(s->value));
            set(o, "fallback", json_text_encode(s->fallback));
            set(o, "source", json_text_encode(s->source));
            set(o, "sensitive", json_boolean(s->sensitive));
            set(o, "read_only", json_boolean(s->read_only));
            json_array_append_new(list, o);
        }
    }
    return list;
}

static json_t *features(const struct model *m, const struct view_target *target)
{
    (void)target;
    json_t *list = json_array();
    for (int i = 0; i < m->feature_count; i++) {
        const struct model_feature *f = &m->features[i];
        json_array_append_new(
            list, json_pack("{s:o, s:i, s:i, s:i}", "name", json_text_encode(f->name), "level",
                            f->level, "min_level", f->min_level, "max_level", f->max_level));
    }
    return list;
}

static json_t *damaged_range_of(const struct model_dir *d, const struct damaged_range *r)
{
    json_t *o = json_object();
    set(o, "topic", json_text_encode(r->topic));
    set(o, "partition", json_integer(r->partition));
    set(o, "broker", json_integer(r->broker));
    set(o, "state", json_text_encode(damage_state_name(r->state)));
    set(o, "first_offset", json_integer(r->first_offset));
    set(o, "next_offset", json_integer(r->next_offset));
    set(o, "directory", json_text_encode(d->path));
    set(o, "segment_offset", json_integer(r->segment_offset));
    set(o, "size_bytes", number_of(r->size_bytes));
    set(o, "found_ms", number_of(r->found_ms));
    return o;
}

static json_t *damage(const struct model *m, const struct view_target *target)
{
    (void)target;
    json_t *list = json_array();
    struct damage_cursor at = {0};
    for (const struct damaged_range *r; (r = damage_next(m, &at)) != NULL;) {
        json_array_append_new(list, damaged_range_of(damage_cursor_dir(m, &at), r));
    }
    return list;
}

static json_t *dir_damage_of(const struct dir_integrity *v)
{
    json_t *o = json_object();
    set(o, "ranges", number_of(model_sum(v->range_count, v->unlisted_count)));
    set(o, "found", number_of(v->found_count));
    set(o, "repaired", number_of(v->repaired_count));
    set(o, "skipped", number_of(v->skipped_count));
    set(o, "repaired_bytes", number_of(v->repaired_bytes));
    set(o, "rebuilt_files", number_of(v->rebuilt_files));
    return o;
}

static json_t *dir_scrub_of(const struct dir_integrity *v)
{
    json_t *o = json_object();
    set(o, "enabled", json_boolean(v->scrub_enabled));
    set(o, "checked_bytes", number_of(v->scrub_checked_bytes));
    set(o, "total_bytes", number_of(v->scrub_total_bytes));
    set(o, "completed_ms", time_of(v->scrub_completed_ms));
    return o;
}

static json_t *log_dirs(const struct model *m, const struct view_target *target)
{
    (void)target;
    json_t *list = json_array();
    for (int i = 0; i < m->broker_count; i++) {
        for (int j = 0; j < m->brokers[i].dir_count; j++) {
            const struct model_dir *d = &m->brokers[i].dirs[j];
            json_t *o = json_object();
            set(o, "broker", json_integer(m->brokers[i].id));
            set(o, "directory", json_text_encode(d->path));
            set(o, "error", json_text_encode(d->error));
            set(o, "replicas", number_of(d->replicas));
            set(o, "cordoned", json_boolean(d->cordoned));
            set(o, "moving_in", number_of(d->future));
            set(o, "size_bytes", number_of(d->size_bytes));
            set(o, "disk_total_bytes", number_of(d->total_bytes));
            set(o, "disk_usable_bytes", number_of(d->usable_bytes));
            set(o, "damage", d->integrity == NULL ? json_null() : dir_damage_of(d->integrity));
            set(o, "scrub", d->integrity == NULL ? json_null() : dir_scrub_of(d->integrity));
            json_array_append_new(list, o);
        }
    }
    return list;
}

static json_t *dir_replicas(const struct model *m, const struct view_target *target)
{
    const struct model_dir *d =
        model_find_dir(model_find_broker(m, target->broker), target->directory);
    json_t *list = json_array();
    for (int i = 0; d != NULL && i < d->content_count; i++) {
        json_t *o = json_object();
        set(o, "topic", json_text_encode(d->contents[i].topic));
        set(o, "partition", json_integer(d->contents[i].partition));
        set(o, "future", json_boolean(d->contents[i].is_future));
        set(o, "size_bytes", number_of(d->contents[i].size_bytes));
        set(o, "offset_lag", number_of(d->contents[i].offset_lag));
        json_array_append_new(list, o);
    }
    return list;
}

/* Prints the document and releases it. */
static void print(json_t *document, FILE *to)
{
    json_text_print(document, to);
    json_decref(document);
}

json_t *json_document(const struct model *m, const struct view_target *target)
{
    static json_t *(*const builders[VIEW_COUNT])(const struct model *,
                                                 const struct view_target *) = {
        [VIEW_OVERVIEW] = overview,
        [VIEW_BROKERS] = brokers,
        [VIEW_TOPICS] = topics,
        [VIEW_PARTITIONS] = partitions,
        [VIEW_GROUPS] = groups,
        [VIEW_QUORUM] = quorum,
        [VIEW_EVENTS] = events,
        [VIEW_REASSIGNMENTS] = reassignments,
        [VIEW_CONFIGS] = configs,
        [VIEW_LOGGERS] = configs,
        [VIEW_FEATURES] = features,
        [VIEW_LOG_DIRS] = log_dirs,
        [VIEW_DIR_REPLICAS] = dir_replicas,
        [VIEW_DAMAGE] = damage,
        [VIEW_WHAT_IF] = what_if_json,
        [VIEW_GROUP] = groups,
        [VIEW_GROUP_MEMBERS] = groups,
        [VIEW_GROUP_TASKS] = groups,
        [VIEW_GROUP_TOPOLOGY] = groups,
        [VIEW_TRANSACTIONS] = transactions,
        [VIEW_TRANSACTION] = transactions,
        [VIEW_USERS] = json_security_document,
        [VIEW_ACLS] = json_security_document,
        [VIEW_QUOTAS] = json_security_document,
        [VIEW_EXPLAIN] = json_security_document,
        [VIEW_CLIENTS] = json_clients_document,
        [VIEW_CLIENT] = json_clients_document,
        [VIEW_PARTITION] = json_clients_document,
        [VIEW_TOKENS] = tokens,
        [VIEW_CERTIFICATES] = certificates,
    };
    ASSERT(target->id < VIEW_COUNT && builders[target->id] != NULL);
    return builders[target->id](m, target);
}

void json_print(const struct model *m, const struct view_target *target, FILE *to)
{
    print(json_document(m, target), to);
}

void json_print_contexts(const struct view_contexts *c, FILE *to)
{
    json_t *list = json_array();
    for (int i = 0; i < c->count; i++) {
        const struct view_context *x = &c->items[i];
        bool has_data = model_known(x->age_ms);
        json_t *o = json_object();
        set(o, "context", json_text_encode(x->name));
        set(o, "verdict", has_data ? json_text_encode(model_health_name(x->health)) : json_null());
        set(o, "reachable", json_boolean(!x->unreachable));
        set(o, "problem", json_text_encode(x->problem));
        set(o, "bootstrap_servers", json_text_encode(x->bootstrap));
        json_array_append_new(list, o);
    }
    print(list, to);
}

void json_print_check(const struct model *m, enum model_health health, const char *summary,
                      FILE *to)
{
    json_t *o = json_object();
    set(o, "cluster_id", json_text_encode(m->cluster_id));
    set(o, "verdict", json_text_encode(model_health_name(health)));
    set(o, "summary", json_text_encode(summary));
    set(o, "causes", causes_of(m));
    set(o, "reasons", reasons_of(m));
    set(o, "taken_ms", time_of(m->taken_ms));
    print(o, to);
}

static json_t *brokers_of(struct action_brokers b)
{
    json_t *list = json_array();
    for (int i = 0; i < b.count; i++) {
        json_array_append_new(list, json_integer(b.ids[i]));
    }
    return list;
}

/* Returns the JSON for a planned change to a config, topic, group or broker. */
static json_t *object_of(const struct action_row *row)
{
    json_t *o = json_object();
    set(o, "name", json_text_encode(row->topic));
    set(o, "old", json_text_encode(row->from_text));
    set(o, "new", json_text_encode(row->to_text));
    set(o, "skip_reason", json_text_encode(row->skip_reason));
    return o;
}

/* Returns the partition's leader after the planned change. Returns MODEL_UNKNOWN if the change
 * removes the leader's replica, because the controller then picks the new leader. */
static int64_t leader_after(const struct action_row *row)
{
    bool stays = row->to_replicas.count == 0;
    for (int i = 0; i < row->to_replicas.count; i++) {
        stays = stays || row->to_replicas.ids[i] == row->after;
    }
    return stays ? row->after : MODEL_UNKNOWN;
}

static json_t *changes_of(const struct action *a)
{
    const struct action_plan *plan = &a->plan;
    json_t *list = json_array();
    for (int i = 0; i < plan->row_count; i++) {
        if (plan->rows[i].partition < 0) {
            json_array_append_new(list, object_of(&plan->rows[i]));
            continue;
        }
        json_t *o = json_object();
        set(o, "topic", json_text_encode(plan->rows[i].topic));
        set(o, "partition", json_integer(plan->rows[i].partition));
        if (action_copies_locally(a)) {
            set(o, "before", json_text_encode(plan->rows[i].from_text));
            set(o, "after", json_text_encode(plan->rows[i].to_text));
        } else {
            set(o, "before", number_of(plan->rows[i].before));
            set(o, "after", number_of(leader_after(&plan->rows[i])));
        }
        if (plan->rows[i].replicas.count > 0) {
            set(o, "replicas_before", brokers_of(plan->rows[i].replicas));
            set(o, "replicas_after", brokers_of(plan->rows[i].to_replicas));
        }
        set(o, "skip_reason", json_text_encode(plan->rows[i].skip_reason));
        json_array_append_new(list, o);
    }
    return list;
}

static json_t *totals_of(const struct broker_totals *t)
{
    return json_pack("{sIsisi}", "bytes", (json_int_t)t->bytes, "replicas", t->replicas, "leaders",
                     t->leaders);
}

static json_t *loads_of(const struct action_plan *plan)
{
    json_t *list = json_array();
    for (int i = 0; i < plan->load_count; i++) {
        const struct broker_load *l = &plan->loads[i];
        json_array_append_new(list,
                              json_pack("{sisoso}", "broker", (int)l->broker, "before",
                                        totals_of(&l->before), "after", totals_of(&l->after)));
    }
    return list;
}

void json_print_action(const struct action *a, int status, const char *ending, FILE *to)
{
    static const char *const results[] = {"done", "refused", "invalid", "unknown"};
    ASSERT(status >= 0 && status < (int)(sizeof results / sizeof *results));
    bool ended = a->state == ACTION_OUTCOME;
    /* There is no plan to print if the action never started, for example because its topic was not
     * found. */
    bool planned = a->state != ACTION_CLOSED;
    json_t *o = json_object();
    json_t *plan = json_object();
    char *kafka = planned ? action_kafka_command(a) : NULL;
    for (int i = 0; i < a->plan.detail_count; i++) {
        set(plan, a->plan.details[i].label, json_text_encode(a->plan.details[i].text));
    }
    set(o, "action", json_text_encode(planned ? a->plan.title : NULL));
    set(o, "plan", plan);
    set(o, "changes", changes_of(a));
    set(o, "left_out", journal_omissions(a->plan.omissions, a->plan.omission_count));
    set(o, "irreversible_reason", json_text_encode(planned ? action_irreversible_reason(a) : NULL));
    set(o, "brokers", loads_of(&a->plan));
    set(o, "eta_ms", copy_progress_applies(a) ? json_integer(a->copy.eta_ms) : json_null());
    set(o, "possible", json_boolean(a->plan.possible));
    set(o, "notice", json_text_encode(a->plan.notice));
    set(o, "kafka_command", json_text_encode(kafka));
    mem_free(kafka);
    set(o, "result", json_text_encode(results[status]));
    set(o, "message", json_text_encode(ended ? a->headline : ending));
    set(o, "advice", json_text_encode(ended ? a->advice : ""));
    set(o, "current_state", json_text_encode(ended ? a->observed : ""));
    struct action_progress t = action_progress(a);
    set(o, "done", json_integer(t.done));
    set(o, "failed", json_integer(t.failed));
    set(o, "not_attempted", json_integer(t.left));
    set(o, "id", json_text_encode(a->entry_id[0] == '\0' ? NULL : a->entry_id));
    print(o, to);
}
