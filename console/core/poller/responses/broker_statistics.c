#include "console/core/poller/responses/broker_statistics.h"

#include "common/wire/messages/describe_statistics.h"
#include "common/wire/node_conditions.h"
#include "console/core/health/broker_pauses.h"
#include "console/core/health/broker_slowness.h"
#include "console/core/model/recent_samples.h"
#include "console/core/poller/responses/history.h"
#include "console/core/poller/responses/numbers.h"
#include "console/core/poller/responses/tiering.h"
#include "console/core/poller/responses/untrusted.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/draft.h"

enum { HALF_WINDOW_MS = 5000, MIN_WINDOW_MS = 400, MAX_VERSION_BYTES = 64 };
enum { MAX_FAILURE_BYTES = TEXT_MAX / 2, MAX_NAME_BYTES = 255 };

static void add_histogram(struct broker_histogram *to,
                          const struct describe_statistics_response_histogram *from)
{
    to->count += untrusted_quantity(from->count);
    to->sum_us += untrusted_quantity(from->sum_us);
    for (int32_t i = 0; i < MIN(from->buckets.count, BROKER_MAX_BUCKETS); i++) {
        to->buckets[i] += untrusted_quantity(from->buckets.items[i]);
    }
}

static struct broker_sample sample_of(const struct describe_statistics_response *r,
                                      const struct broker_status *status)
{
    const struct describe_statistics_response_broker *from = r->broker;
    struct broker_sample s = {
        .uptime_ms = untrusted_quantity(r->uptime_ms),
        .bytes = {status->bytes_in,
                  untrusted_quantity(status->bytes_out - status->console_bytes_out),
                  status->replication_bytes_in, status->replication_bytes_out}};
    add_histogram(&s.latencies[LATENCY_PRODUCE], &from->produce_latency);
    add_histogram(&s.latencies[LATENCY_REQUEST], &from->request_latency);
    add_histogram(&s.latencies[LATENCY_LOOP], &from->loop_latency);
    for (int32_t i = 0; i < MIN(from->log_dirs.count, BROKER_MAX_DIRS); i++) {
        add_histogram(&s.latencies[LATENCY_FSYNC], &from->log_dirs.items[i].sync_latency);
    }
    return s;
}

/* The last bucket has no bound, so the mean or the bound before it stands in. */
static int64_t p99_us_of(const struct describe_statistics_response_broker *from,
                         const struct broker_histogram *first, const struct broker_histogram *last,
                         int64_t mean_us)
{
    int64_t count = last->count - first->count;
    int64_t remaining = count - count / 100;
    int64_t bound_us = MODEL_UNKNOWN;
    for (int32_t i = 0; remaining > 0 && i < MIN(from->bucket_bounds_us.count, BROKER_MAX_BUCKETS);
         i++) {
        remaining -= MAX(last->buckets[i] - first->buckets[i], 0);
        bound_us = untrusted_quantity(from->bucket_bounds_us.items[i]);
    }
    return remaining > 0 ? MAX(bound_us, mean_us) : bound_us;
}

static void compare_samples(struct broker_status *s,
                            const struct describe_statistics_response_broker *from,
                            const struct broker_sample *first, const struct broker_sample *last)
{
    bool is_known = last->uptime_ms - first->uptime_ms >= MIN_WINDOW_MS;
    s->window_ms = is_known ? last->uptime_ms - first->uptime_ms : MODEL_UNKNOWN;
    for (int i = 0; i < TRAFFIC_KINDS; i++) {
        int64_t bytes = last->bytes[i] - first->bytes[i];
        s->bytes_per_s[i] = is_known && bytes >= 0 ? bytes * 1000 / s->window_ms : MODEL_UNKNOWN;
    }
    for (int i = 0; i < LATENCY_KINDS; i++) {
        int64_t count = last->latencies[i].count - first->latencies[i].count;
        int64_t sum_us = last->latencies[i].sum_us - first->latencies[i].sum_us;
        s->mean_us[i] = s->p99_us[i] = is_known ? MODEL_NONE : MODEL_UNKNOWN;
        if (is_known && count > 0) {
            s->mean_us[i] = untrusted_quantity(sum_us / count);
            s->p99_us[i] =
                p99_us_of(from, &first->latencies[i], &last->latencies[i], s->mean_us[i]);
        }
    }
}

/* Returns the slowest directory's syncs since the last call, including one that has not ended. The
 * result has no `dir` if there was none. Otherwise that is in `arena`. */
static struct past_sync find_slowest_sync(struct broker_counters *c,
                                          const struct describe_statistics_response_broker *broker,
                                          const struct describe_statistics_response_sync_reading *r,
                                          struct arena *arena)
{
    const struct describe_statistics_response_log_dir *slowest = NULL;
    int64_t slowest_ms = -1;
    bool has_baseline = c->dirs_uptime_ms != 0;
    if (has_baseline && untrusted_quantity(r->uptime_ms) - c->dirs_uptime_ms < MIN_WINDOW_MS) {
        return (struct past_sync){0};
    }
    c->dirs_uptime_ms = untrusted_quantity(r->uptime_ms);
    for (int32_t i = 0; i < MIN(MIN(r->log_dirs.count, broker->log_dirs.count), BROKER_MAX_DIRS);
         i++) {
        const struct describe_statistics_response_dir_syncs *d = &r->log_dirs.items[i];
        int64_t count = untrusted_quantity(d->count) - c->syncs[i].count;
        int64_t sum_us = untrusted_quantity(d->sum_us) - c->syncs[i].sum_us;
        int64_t sync_ms = has_baseline && count > 0 ? sum_us / count / 1000 : -1;
        /* An unfinished write can show that the disk is slow, but not that it is fast. */
        if (sync_ms >= 0 || d->pending_io_ms >= MIN_WINDOW_MS) {
            sync_ms = MAX(sync_ms, MIN(d->pending_io_ms, INT32_MAX));
        }
        c->syncs[i].count += count;
        c->syncs[i].sum_us += sum_us;
        if (broker->log_dirs.items[i].error_code == 0 && sync_ms > slowest_ms) {
            slowest = &broker->log_dirs.items[i];
            slowest_ms = sync_ms;
        }
    }
    return (struct past_sync){.dir = slowest != NULL ? wire_str_dup(arena, slowest->path) : NULL,
                              .sync_ms = slowest_ms};
}

static void measure_syncs(struct model *draft, struct model_broker *b,
                          const struct describe_statistics_response *r, int64_t now_ms)
{
    struct describe_statistics_response_dir_syncs dirs[BROKER_MAX_DIRS];
    struct describe_statistics_response_sync_reading now = {.uptime_ms = r->uptime_ms,
                                                            .log_dirs.items = dirs};
    FOR_EACH(d, r->broker->log_dirs.items, MIN(r->broker->log_dirs.count, BROKER_MAX_DIRS)) {
        dirs[now.log_dirs.count++] =
            (struct describe_statistics_response_dir_syncs){.count = d->sync_latency.count,
                                                            .sum_us = d->sync_latency.sum_us,
                                                            .pending_io_ms = d->pending_io_ms};
    }
    struct past_sync slowest =
        find_slowest_sync(broker_status_set(draft, b)->counters, r->broker, &now, &draft->arena);
    if (slowest.dir != NULL) {
        broker_add_sync_time(draft, b, slowest.dir, slowest.sync_ms, now_ms);
    }
}

static void read_pauses(struct model *draft, struct model_broker *b,
                        const struct describe_statistics_response *r, int64_t now_ms)
{
    struct broker_counters *c = broker_status_set(draft, b)->counters;
    struct broker_pauses *pauses = broker_pauses_set(draft, b);
    int64_t started_ms = now_ms - untrusted_quantity(r->uptime_ms);
    pauses->is_self_reported = r->broker->reports_pauses;
    pauses->has_started_calmly = r->broker->has_started_calmly && r->broker->reports_pauses;
    if (!pauses->is_self_reported) {
        return;
    }
    pauses->known_since_ms = MAX(started_ms, 1);
    FOR_EACH_ITEM(from, r->broker->pauses) {
        if (from->ended_ms > c->pause_uptime_ms &&
            from->ended_ms <= untrusted_quantity(r->uptime_ms)) {
            c->pause_uptime_ms = from->ended_ms;
            broker_pauses_add(pauses, started_ms + from->ended_ms,
                              untrusted_quantity(from->length_ms));
        }
    }
}

static void read_client_failures(struct model *draft, struct model_broker *b,
                                 const struct describe_statistics_response_broker *from,
                                 int64_t now_ms)
{
    struct broker_status *s = broker_status_set(draft, b);
    struct arena *arena = &draft->arena;
    int count = MIN(from->client_failures.count, BROKER_MAX_CLIENT_FAILURES);
    s->reports_client_failures = from->reports_client_failures;
    s->client_failures = arena_array(arena, (size_t)count, sizeof *s->client_failures);
    s->client_failure_count = 0;
    FOR_EACH(f, from->client_failures.items, count) {
        if ((uint8_t)f->kind >= CLIENT_FAILURE_KINDS ||
            (uint8_t)f->state >= CLIENT_FAILURE_STATES) {
            continue; /* A later release may have more. */
        }
        s->client_failures[s->client_failure_count++] = (struct model_client_failure){
            .broker = b->id,
            .kind = (enum client_failure_kind)f->kind,
            .state = (enum client_failure_state)f->state,
            .user = untrusted_text_or_null(arena, f->user, MAX_FAILURE_BYTES),
            .host = untrusted_text_or_null(arena, f->host, MAX_FAILURE_BYTES),
            .client_id = untrusted_text_or_null(arena, f->client_id, MAX_FAILURE_BYTES),
            .object = untrusted_text_or_null(arena, f->object, MAX_FAILURE_BYTES),
            .error = untrusted_text_or_null(arena, f->error, MAX_FAILURE_BYTES),
            .detail = untrusted_text_or_null(arena, f->detail, MAX_FAILURE_BYTES),
            .is_shared = f->is_shared,
            .count = untrusted_quantity(f->count),
            .first_ms = MAX(now_ms - untrusted_quantity(f->first_age_ms), 1),
            .last_ms = MAX(now_ms - untrusted_quantity(f->last_age_ms), 1)};
    }
}

void apply_blocked_dirs(struct model *draft, struct model_broker *b,
                        const struct describe_statistics_response *r)
{
    const struct describe_statistics_response_broker *from = r->broker;
    struct broker_status *s = broker_status_set(draft, b);
    s->full_dir = NULL;
    s->hung_dir = NULL;
    s->reported_blocked_dirs = 0;
    FOR_EACH(d, from->log_dirs.items, MIN(from->log_dirs.count, BROKER_MAX_DIRS)) {
        s->reported_blocked_dirs |= (uint64_t)(d->is_hung || d->is_full)
                                    << (d - from->log_dirs.items);
        if (d->is_hung && s->hung_dir == NULL) {
            s->hung_dir = wire_str_dup(&draft->arena, d->path);
        }
        if (d->is_full && s->full_dir == NULL) {
            s->full_dir = wire_str_dup(&draft->arena, d->path);
        }
    }
}

static void read_identity(struct model *draft, struct broker_status *s,
                          const struct describe_statistics_response_broker *from)
{
    char names[TEXT_MAX] = "";
    for (int32_t i = 0; i < MIN(from->restart_settings.count, TEXT_MAX); i++) {
        struct wire_str name = from->restart_settings.items[i];
        text_add(names, "%s%.*s", i == 0 ? "" : ", ", (int)name.size, name.data);
    }
    bool is_listed = from->restart_settings.count >= 0;
    s->restart_settings = is_listed ? arena_strdup(&draft->arena, names) : NULL;
    s->restart_count = is_listed ? from->restart_settings.count : MODEL_DENIED;
    s->version = untrusted_text(&draft->arena, from->version, MAX_VERSION_BYTES);
}

static void read_history_status(struct model *draft, struct broker_status *s,
                                const struct describe_statistics_response_broker *r)
{
    bool has_losses = r->losses != NULL && r->losses->count > 0;
    bool has_text = has_losses && r->losses->text.size > 0;
    s->history_sequence = r->history_sequence;
    s->loss_count = has_losses ? MIN(r->losses->count, INT32_MAX) : 0;
    s->loss_ms = has_text ? history_clamp_time(r->losses->time_ms) : 0;
    s->loss_text = has_text ? untrusted_text(&draft->arena, r->losses->text, TEXT_MAX) : NULL;
}

void apply_broker_statistics(struct model *draft, struct model_broker *b,
                             const struct describe_statistics_response *r, int64_t now_ms)
{
    struct broker_status *s = broker_status_set(draft, b);
    apply_broker_numbers(s, r->broker->numbers);
    const struct broker_sample sample = sample_of(r, s);
    if (s->counters == NULL || s->counters->incarnation != r->incarnation) {
        if (s->counters != NULL && broker_pauses_of(b)->down_since_ms == 0) {
            /* No poll saw the restart, because the requests waited for a new connection. */
            int64_t started_ms = now_ms - sample.uptime_ms;
            int64_t down_ms = MAX(1, MIN(started_ms - s->read_ms, PAUSE_LIMIT_MS / 2));
            struct broker_pause *outage =
                broker_pauses_add(broker_pauses_set(draft, b), started_ms, down_ms);
            outage->is_outage = true;
            outage->was_planned = broker_pauses_of(b)->is_planned;
        }
        s->counters = arena_alloc(&draft->arena, sizeof *s->counters);
        s->counters->incarnation = r->incarnation;
        s->counters->oldest = s->counters->middle = sample;
        s->started_ms = MAX(now_ms - sample.uptime_ms, 1);
    } else if (sample.uptime_ms - s->counters->middle.uptime_ms >= HALF_WINDOW_MS) {
        s->counters->oldest = s->counters->middle;
        s->counters->middle = sample;
    }
    s->read_ms = now_ms;
    read_identity(draft, s, r->broker);
    s->commits_acks_one = r->broker->commits_acks_one;
    s->doubted_clock_count = MIN(r->broker->doubted_clocks.count, BROKER_MAX_CLOCKS);
    for (int32_t i = 0; i < s->doubted_clock_count; i++) {
        s->doubted_clocks[i] = r->broker->doubted_clocks.items[i];
    }
    s->sees_diverged_metadata = r->broker->sees_diverged_metadata;
    read_pauses(draft, b, r, now_ms);
    read_client_failures(draft, b, r->broker, now_ms);
    read_history_status(draft, s, r->broker);
    apply_blocked_dirs(draft, b, r);
    apply_remote_storage(draft, b, r->broker->remote_storage, r->uptime_ms, now_ms);
    compare_samples(s, r->broker, &s->counters->oldest, &sample);
    measure_syncs(draft, b, r, now_ms);
}

static struct broker_sample baseline_of(const struct describe_statistics_response_baseline *from)
{
    struct broker_sample s = {.uptime_ms = untrusted_quantity(from->uptime_ms),
                              .bytes = {untrusted_quantity(from->bytes_in),
                                        untrusted_quantity(from->bytes_out),
                                        untrusted_quantity(from->replication_bytes_in),
                                        untrusted_quantity(from->replication_bytes_out)}};
    add_histogram(&s.latencies[LATENCY_PRODUCE], &from->produce_latency);
    add_histogram(&s.latencies[LATENCY_REQUEST], &from->request_latency);
    add_histogram(&s.latencies[LATENCY_LOOP], &from->loop_latency);
    add_histogram(&s.latencies[LATENCY_FSYNC], &from->sync_latency);
    return s;
}

void apply_earlier_readings(struct recent_samples *all, struct model *draft, struct model_broker *b,
                            const struct describe_statistics_response *r, int64_t now_ms)
{
    enum { MAX_READINGS = 32 };
    struct broker_status *s = broker_status_set(draft, b);
    /* Each page of a pass has them. */
    bool is_repeated = ARRAY_ANY(sync, all->syncs, all->sync_count, sync->broker == b->id);
    if (r->broker->baseline == NULL || is_repeated) {
        return;
    }
    const struct broker_sample sample = sample_of(r, s);
    s->counters->oldest = baseline_of(r->broker->baseline);
    compare_samples(s, r->broker, &s->counters->oldest, &sample);
    AUTO_FREE struct broker_counters *earlier = mem_zalloc(sizeof *earlier);
    FOR_EACH(reading, r->broker->earlier_syncs.items,
             MIN(r->broker->earlier_syncs.count, MAX_READINGS)) {
        struct past_sync sync = find_slowest_sync(earlier, r->broker, reading, &all->arena);
        sync.broker = b->id;
        sync.at_ms = now_ms - MAX(sample.uptime_ms - untrusted_quantity(reading->uptime_ms), 0);
        if (sync.dir != NULL) {
            *ARENA_PUSH(&all->arena, all->syncs, all->sync_count) = sync;
        }
    }
}

static void read_loop_shares(struct model *draft,
                             const struct describe_statistics_response_condition *from,
                             struct health_report *report)
{
    int count = MIN(from->shares.count, LOOP_MAX_SHARES);
    if (count <= 0 || !wire_str_is(from->key, node_condition_rules[NODE_LOOP_FULL].key)) {
        return;
    }
    report->shares = arena_array(&draft->arena, (size_t)count, sizeof *report->shares);
    FOR_EACH(share, from->shares.items, count) {
        if (share->kind < 0 || share->kind >= LOOP_SHARE_KINDS) {
            continue;
        }
        const char *name = untrusted_text(&draft->arena, share->name, MAX_NAME_BYTES);
        report->shares[report->share_count++] = (struct health_share){
            .kind = (enum loop_share_kind)share->kind,
            .percent = MAX(0, MIN(share->percent, 100)),
            .topic = share->kind == LOOP_SHARE_TOPIC ? name : "",
            .name = share->kind == LOOP_SHARE_TOPIC ? "" : name,
            .user = untrusted_text(&draft->arena, share->user, MAX_NAME_BYTES),
            .host = untrusted_text(&draft->arena, share->host, MAX_NAME_BYTES),
            .client_count = MAX(0, MIN(share->client_count, INT16_MAX)),
            .is_node = share->is_node,
            .api_key = MAX(share->api_key, 0),
            .per_second = untrusted_quantity(share->per_second),
            .mean_bytes = untrusted_quantity(share->mean_bytes)};
    }
}

void apply_node_conditions(struct model *draft, int32_t node,
                           const struct describe_statistics_response *r, int64_t expires_before_ms,
                           int64_t now_ms)
{
    enum { RECENT_MS = 30000 };
    int capacity = MIN(draft->report_count + r->broker->conditions.count, HEALTH_MAX_REPORTS);
    struct health_report *reports = arena_array(&draft->arena, (size_t)capacity, sizeof *reports);
    int count = 0;
    FOR_EACH(old, draft->reports, draft->report_count) {
        if (old->node != node && now_ms - old->read_ms <= HEALTH_REPORT_LIFETIME_MS) {
            reports[count++] = *old;
        }
    }
    FOR_EACH_ITEM(from, r->broker->conditions) {
        if (count < capacity && (from->expires_ms == 0 || from->expires_ms < expires_before_ms)) {
            char *detail = TEXT_FORMAT("%.*s", (int)from->detail.size, from->detail.data);
            if (from->last_age_ms > RECENT_MS) {
                text_add(detail, ", the last %s ago",
                         TEXT_AGE(untrusted_quantity(from->last_age_ms)));
            }
            reports[count] =
                (struct health_report){node, wire_str_dup(&draft->arena, from->key),
                                       arena_strdup(&draft->arena, detail), .read_ms = now_ms};
            read_loop_shares(draft, from, &reports[count++]);
        }
    }
    draft->reports = reports;
    draft->report_count = count;
}

void apply_derived_condition(struct model *draft, int32_t node, enum node_condition id,
                             const char *detail, int64_t now_ms)
{
    int count = MIN(draft->report_count, HEALTH_MAX_REPORTS - 1);
    DRAFT_RESERVE(draft, draft->reports, count, count + 1);
    draft->reports[count] = (struct health_report){
        node, node_condition_rules[id].key, arena_strdup(&draft->arena, detail), .read_ms = now_ms};
    draft->report_count = count + 1;
}
