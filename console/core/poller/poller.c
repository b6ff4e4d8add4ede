/* Schedules the console's periodic polls of the cluster and publishes each result as a cluster
 * snapshot. One poll (a "round" in the code) is a sequence of stages, each of which sends several
 * requests in parallel.
 *
 * Happy path: a timer starts a poll. Each stage ends when all its responses arrive or it times out.
 * After the last stage, the poller publishes the result and schedules the next poll.
 * Failure modes: if no broker returns metadata, the poll ends with an error. If one broker is slow,
 * the poll continues without it and its late response is still applied. poll_free() drops all
 * requests in flight. */
#include "console/core/poller/poller.h"

#include "console/base/clock.h"
#include "console/client/admin_client.h"
#include "console/core/model/derive.h"
#include "console/core/model/rate_and_lag_trends.h"
#include "console/core/poller/local_mutes.h"
#include "console/core/poller/past_reads.h"
#include "console/core/poller/poller_internal.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/parts.h"
#include "console/core/snapshot/shared_topics.h"

bool poll_part_in_scope(const struct poll *p, enum model_part_id part)
{
    return (p->scope.parts >> part & 1) != 0;
}

void poll_set_annotator(struct poll *p, poll_annotate_fn *annotate, void *ctx)
{
    p->annotate = annotate;
    p->annotate_ctx = ctx;
}

bool poll_call_is_current(const struct call *c)
{
    return c->round == c->poll->round && c->stage == c->poll->stage;
}

static void format_call_error(const struct call *c, const char *why, char out[CALL_ERROR_BYTES])
{
    if (c->broker == ANY_BROKER) {
        snprintf(out, CALL_ERROR_BYTES, "%s: %s", c->api->name, why);
    } else {
        snprintf(out, CALL_ERROR_BYTES, "%s, broker %d: %s", c->api->name, (int)c->broker, why);
    }
}

/* Keeps a category's first error of this poll, except that a refusal must not hide a failure. */
static void set_part_error(struct poll *p, enum model_part_id part, struct model_part error)
{
    struct model_part *kept = &p->failures[part];
    if (kept->error == NULL || (model_part_is_refused(kept) && !model_part_is_refused(&error))) {
        *kept = error;
        kept->error = arena_strdup(&p->round_arena, error.error);
    }
}

void poll_note_failure(struct poll *p, enum model_part_id part, const char *text)
{
    if (p->failures[part].error == NULL) {
        set_part_error(p, part, (struct model_part){MODEL_FAILED, .error = text});
    }
}

static bool broker_is_late(const struct poll *p, int32_t broker)
{
    return ARRAY_CONTAINS(p->late, p->late_count, broker);
}

/* Reports a slow request as timed out, but only during the first poll after startup. Later polls
 * can keep showing the previous data instead. */
static void report_first_timeout(const struct call *c)
{
    struct poll *p = c->poll;
    char text[CALL_ERROR_BYTES];
    if (p->round == 1 && !c->optional) {
        format_call_error(c, "request timed out", text);
        set_part_error(p, c->part, (struct model_part){MODEL_FAILED, .error = text});
    }
}

/* Records which brokers did not respond in time. The poller stops waiting for such a broker until
 * it responds again, so that it cannot delay every screen update. */
static void mark_late_brokers(struct poll *p)
{
    LIST_FOREACH_ENTRY(c, &p->calls, const struct call, link) {
        if (!poll_call_is_current(c)) {
            continue;
        }
        bool connected = c->broker == ANY_BROKER || admin_client_is_connected(p->client, c->broker);
        if (c->broker != ANY_BROKER && !broker_is_late(p, c->broker)) {
            *MEM_PUSH(p->late, p->late_count, p->late_capacity) = c->broker;
            /* Mark the broker as unreachable only if it is disconnected. A connected broker may
             * just be slow. */
            if (!connected) {
                apply_reachability(p->draft, c->broker, ERR_TIMEOUT, clock_ms());
            }
        }
        /* Report the timeout only for a connected broker; a disconnected one is already shown as
         * unresponsive. */
        if (connected) {
            report_first_timeout(c);
        }
    }
}

void poll_keep_error(const struct call *c)
{
    struct poll *p = c->poll;
    const struct model_part *part = &p->draft->parts[c->part];
    if (c->round == p->round && part->state != MODEL_READ) {
        set_part_error(p, c->part, (struct model_part){part->state, .error = part->error});
    }
}

static void clear_late(struct poll *p, int32_t broker)
{
    int32_t *late = ARRAY_FIND(id, p->late, p->late_count, *id == broker);
    if (late != NULL) {
        *late = p->late[--p->late_count];
    }
}

bool poll_has_overdue_call(const struct poll *p, int32_t broker)
{
    LIST_FOREACH_ENTRY(c, &p->calls, const struct call, link) {
        /* This request waits for the share coordinator, on a connection of its own. */
        bool is_forwarded = c->api->key == WIRE_DESCRIBE_SHARE_GROUP_OFFSETS;
        if (c->broker == broker && c->round < p->round && !is_forwarded) {
            return true;
        }
    }
    return false;
}

/* Handles a request that failed after its poll had already ended. The error is shown for the
 * requested data (such as the quorum status), unless a later poll has fetched that data
 * successfully. */
static void record_late_failure(const struct call *c, const char *why)
{
    struct model_part *part = &c->poll->draft->parts[c->part];
    if (part->read_ms < c->sent_ms && part->state != MODEL_UNAUTHORIZED) {
        part->state = MODEL_FAILED;
        part->is_unsupported = false;
        part->error = arena_strdup(&c->poll->draft->arena, why);
    }
}

static void start_round(struct poll *p);

void poll_count_request(struct poll *p, int32_t broker)
{
    struct poll_sent *sent = ARRAY_FIND(s, p->sent_to, p->sent_to_count, s->broker == broker);
    if (sent == NULL) {
        sent = ARENA_PUSH(&p->round_arena, p->sent_to, p->sent_to_count);
        sent->broker = broker;
    }
    sent->count++;
}

/* Returns the minimum time between the starts of two polls that keeps every broker below
 * POLL_MAX_REQUESTS_PER_S. */
static uint64_t rate_limit_gap_ms(const struct poll *p)
{
    int64_t any = 0;
    int64_t busiest = 0;
    for (size_t i = 0; i < p->sent_to_count; i++) {
        int64_t count = p->sent_to[i].count;
        any = p->sent_to[i].broker == ANY_BROKER ? count : any;
        busiest = p->sent_to[i].broker != ANY_BROKER && count > busiest ? count : busiest;
    }
    return (uint64_t)((busiest + any) * 1000 / POLL_MAX_REQUESTS_PER_S);
}

/* Returns the time between the starts of the last poll and the next, or -1 if the usual applies. */
static int64_t hurried_gap_ms(const struct poll *p)
{
    static const int64_t gaps_ms[] = {0, 50, 150};
    size_t step = p->round - p->hurried_round;
    return p->hurried_round > 0 && p->failed_rounds == 0 && step < ARRAY_LENGTH(gaps_ms)
               ? gaps_ms[step]
               : -1;
}

static void on_round_timer(uv_timer_t *timer)
{
    struct poll *p = timer->data;
    /* The probes that were sent after the poll count towards the limit too. */
    uint64_t due = p->round_began_ms + rate_limit_gap_ms(p);
    if (!p->on_demand && hurried_gap_ms(p) < 0 && due > uv_now(p->loop)) {
        uv_timer_start(timer, on_round_timer, due - uv_now(p->loop), 0);
    } else {
        start_round(p);
    }
}

static void schedule(struct poll *p)
{
    bool waits = p->paused || (p->on_demand && p->round > 0);
    if (p->stage != STAGE_IDLE || (waits && !p->refresh_requested)) {
        return;
    }
    uint64_t now = uv_now(p->loop);
    /* A broker has reported a change of the metadata, which this poll skipped as unchanged. */
    bool hurries = p->skipped_metadata && !poll_is_unchanged(p, MODEL_CLUSTER);
    uint64_t gap = p->on_demand                      ? 0
                   : p->refresh_requested || hurries ? POLL_MIN_GAP_MS
                                                     : (uint64_t)p->interval_ms;
    gap = p->failed_rounds == 1 && gap > POLL_RETRY_MS ? POLL_RETRY_MS : gap;
    gap = !p->on_demand && gap < rate_limit_gap_ms(p) ? rate_limit_gap_ms(p) : gap;
    gap = hurried_gap_ms(p) >= 0 ? (uint64_t)hurried_gap_ms(p) : gap;
    uint64_t due = p->round == 0 ? now : p->round_began_ms + gap;
    uv_timer_start(&p->round_timer, on_round_timer, due > now ? due - now : 0, 0);
}

/* A broker that still owes a response makes that category of data incomplete, even though the
 * other brokers have responded. */
static void report_overdue_calls(struct poll *p)
{
    char text[CALL_ERROR_BYTES];
    LIST_FOREACH_ENTRY(c, &p->calls, const struct call, link) {
        bool overdue = c->round < p->round || (!c->awaited && p->stage == STAGE_COUNT);
        if (overdue && c->broker != ANY_BROKER && !c->optional) {
            format_call_error(c, "no response yet", text);
            set_part_error(p, c->part, (struct model_part){MODEL_FAILED, .error = text});
        }
    }
}

int64_t poll_budget(const struct poll *p)
{
    enum { MAX_PERIOD_MS = 10000 };
    int64_t period_ms = MIN(p->period_ms, MAX_PERIOD_MS);
    int64_t budget = POLL_BUDGET_PER_BROKER_S * period_ms * p->draft->broker_count / 1000;
    return p->scope.everything ? INT64_MAX : MAX(budget, POLL_MIN_BUDGET);
}

static int64_t sweep_ms(const struct poll *p)
{
    enum { MAX_SWEEP_MS = 3600000 };
    int64_t polls = MAX(p->group_rotation.polls, p->sampling.all.polls);
    int64_t total_ms = polls > 1 ? polls * p->period_ms : 0;
    return MIN(total_ms, MAX_SWEEP_MS);
}

/* The services are polled apart from the brokers, and get a few more polls at the usual pace. */
static void complete_survey(struct poll *p)
{
    enum { MAX_SURVEY_POLLS = 3 };
    if (p->scope.survey_id != 0 &&
        (!services_are_loading(p->services) ||
         (hurried_gap_ms(p) < 0 && ++p->survey_polls >= MAX_SURVEY_POLLS))) {
        p->draft->survey_id = p->scope.survey_id;
        p->survey_polls = 0;
    }
}

static void add_series(struct poll *p, struct model *done)
{
    struct series *series = p->history.series;
    if (series == NULL) {
        return;
    }
    if (p->stage == STAGE_COUNT || done->unreachable_ms != 0) {
        cluster_series_record(series, done);
    }
    done->series = arena_dup(&done->arena, series, sizeof *series);
}

/* Confluent Cloud refuses DescribeLogDirs to everyone, with the error for a missing ACL. The quorum
 * and the reassignments need the same right, so a user who can read one of them does not lack it.
 */
static void note_withheld_log_dirs(struct model *m)
{
    struct model_part *dirs = &m->parts[MODEL_LOG_DIRS];
    bool has_right = m->parts[MODEL_QUORUM].state == MODEL_READ ||
                     m->parts[MODEL_REASSIGNMENTS].state == MODEL_READ;
    bool has_dirs = ARRAY_ANY(b, m->brokers, m->broker_count, b->dir_count > 0);
    if (dirs->state == MODEL_UNAUTHORIZED && has_right && !has_dirs) {
        dirs->state = MODEL_FAILED;
        dirs->is_unsupported = true;
    }
}

static void publish(struct poll *p)
{
    report_overdue_calls(p);
    poll_note_overdue_requests(p);
    poll_note_connect_errors(p);
    for (int i = 0; i < MODEL_PART_COUNT; i++) {
        if (p->failures[i].error != NULL) {
            p->draft->parts[i].state = p->failures[i].state;
            p->draft->parts[i].error = arena_strdup(&p->draft->arena, p->failures[i].error);
            p->draft->parts[i].is_unsupported = p->failures[i].is_unsupported;
        }
    }
    note_withheld_log_dirs(p->draft);
    struct model *done = p->draft;
    done->loading = done->first_ms == 0 && p->stage != STAGE_COUNT;
    if (p->stage == STAGE_COUNT) {
        complete_survey(p);
        poll_detect_quorum_loss(p);
        apply_high_watermark_holders(done);
        done->sweep_ms = sweep_ms(p);
        client_tracker_publish(&p->statistics.clients, done);
        delivery_tracker_publish(&p->statistics.deliveries, done, clock_ms());
    }
    poll_read_identities(p);
    poll_review_healing(p);
    done->awaits_links = poll_wants_links(p) && done->parts[MODEL_LINKS].read_ms == 0;
    done->timeline = timeline_ref(history_poll_merge(&p->history, done));
    past_reads_publish(p);
    services_apply(p->services, done, false);
    local_mutes_apply(p->muted, done);
    if (p->annotate != NULL) {
        p->annotate(p->annotate_ctx, done);
    }
    model_derive(done);
    if (p->stage == STAGE_COUNT) {
        poll_update_trends(p, done);
    }
    add_series(p, done);
    model_freeze(done);
    if (p->stage == STAGE_COUNT) {
        trends_keep_snapshot(p->trends, done);
    }
    /* Pass the poll result to the UI before making the working copy for the next poll. The UI frees
     * the previous result in this callback, so this order lowers peak memory use. The callback must
     * not modify p->draft. */
    p->events->updated(p->ctx, done);
    p->draft = model_next_draft(done);
    p->draft->has_same_layout = p->stage == STAGE_COUNT;
    model_unref(done);
}

/* Handles a poll in which no broker returned metadata. A single brief failure is ignored. If the
 * failure persists, the UI receives the last known cluster state, marked as stale. */
static void handle_unreachable(struct poll *p)
{
    bool took_long = uv_now(p->loop) - p->round_began_ms >= POLL_REQUEST_MS;
    p->failed_rounds++;
    p->draft->quorum.unanswered_ms = 0; /* Without a broker, nothing is known about the quorum. */
    if (p->draft->taken_ms != 0 && (p->failed_rounds > 1 || took_long)) {
        p->draft->unreachable_ms = clock_ms();
        p->draft->unreachable_error = arena_strdup(&p->draft->arena, p->round_error);
        publish(p);
    }
}

static void end_round(struct poll *p)
{
    p->stage = STAGE_IDLE;
    uv_timer_stop(&p->stage_timer);
    p->events->ended(p->ctx, p->round_error);
    schedule(p);
}

static void next_stage(struct poll *p);

static void on_stage_timer(uv_timer_t *timer)
{
    struct poll *p = timer->data;
    if (poll_is_throttled(p)) {
        poll_extend_stage(p);
        return;
    }
    if (p->stage == STAGE_CLUSTER && !p->metadata_retried) {
        p->metadata_retried = true;
        poll_stage_begin(p, STAGE_CLUSTER);
        uv_timer_start(&p->stage_timer, on_stage_timer, POLL_REQUEST_MS, 0);
        return;
    }
    if (p->stage == STAGE_CLUSTER && p->failures[MODEL_CLUSTER].error == NULL) {
        snprintf(p->round_error, sizeof p->round_error, "timed out waiting for cluster metadata");
        poll_note_failure(p, MODEL_CLUSTER, p->round_error);
    }
    mark_late_brokers(p);
    next_stage(p);
}

/* Returns true if a controller responded to DescribeCluster in this poll (KIP-919). */
static bool controller_responded(const struct poll *p)
{
    int32_t active;
    return admin_client_uses_controllers(p->client, &active) &&
           p->failures[MODEL_CLUSTER].error == NULL && p->draft->parts[MODEL_CLUSTER].error != NULL;
}

static bool cluster_was_read(const struct poll *p)
{
    return p->draft->parts[MODEL_CLUSTER].state == MODEL_READ &&
           p->failures[MODEL_CLUSTER].error == NULL;
}

static bool cluster_is_due(const struct poll *p);

static void begin_with_metadata(struct poll *p)
{
    p->stage = STAGE_CLUSTER;
    p->skipped_metadata = false;
    p->metadata_sent_ms = uv_now(p->loop);
    poll_stage_begin(p, STAGE_CLUSTER);
    poll_extend_stage(p);
}

static void next_stage(struct poll *p)
{
    uv_timer_stop(&p->stage_timer);
    /* The brokers have reported a change, so the poll starts again. With its old metadata, a broker
     * that has handed over its partitions and stopped would still lead them, and block groups. */
    if (p->stage == STAGE_STATISTICS && p->outstanding == 0 && p->skipped_metadata &&
        cluster_is_due(p)) {
        begin_with_metadata(p);
        return;
    }
    if (p->stage == STAGE_CLUSTER && !cluster_was_read(p) && !controller_responded(p)) {
        struct err_text errors;
        if (admin_client_is_unreachable(p->client, &errors)) {
            snprintf(p->round_error, sizeof p->round_error, "%s", errors.text);
        } else if (p->round_error[0] == '\0') {
            const char *why = p->draft->parts[MODEL_CLUSTER].error;
            snprintf(p->round_error, sizeof p->round_error, "%s",
                     text_or(why, "no broker is responding"));
        }
        handle_unreachable(p);
        end_round(p);
        return;
    }
    p->failed_rounds = 0;
    enum { OBJECTS_PER_S = 100000 }; /* The configs of a topic cost as much as two partitions. */
    p->allowance_ms =
        (poll_partition_count(p) + 2 * (int64_t)p->draft->topic_count) / OBJECTS_PER_S * 1000;
    /* The user is waiting for data at startup and after a manual refresh, so publish partial
     * results before the poll completes. */
    bool awaited = p->round == 1 || p->is_refresh;
    if (p->stage == STAGE_CLUSTER && awaited) {
        publish(p);
    }
    while (++p->stage < STAGE_COUNT) {
        p->outstanding = 0;
        poll_stage_begin(p, p->stage);
        if (p->outstanding > 0) {
            poll_extend_stage(p);
            return;
        }
    }
    poll_finish_transactions(p);
    publish(p);
    end_round(p);
}

static bool same_settings(const struct poll_scope *a, const struct poll_scope *b)
{
    return a->setting_count == b->setting_count && a->broker_settings == b->broker_settings &&
           FIND_INDEX(i, a->setting_count,
                      a->settings[i].number != b->settings[i].number ||
                          strcmp(a->settings[i].name, b->settings[i].name) != 0) < 0;
}

int64_t poll_partition_count(const struct poll *p)
{
    return ARRAY_SUM(int64_t, topic, p->draft->topics, p->draft->topic_count,
                     topic->partition_count);
}

/* Returns true if metadata must be refreshed. The interval grows with the number of partitions. */
static bool cluster_is_due(const struct poll *p)
{
    int64_t wait_ms = poll_partition_count(p) / POLL_PARTITIONS_PER_MS;
    wait_ms = MIN(wait_ms, POLL_CLUSTER_MS);
    wait_ms = poll_is_unchanged(p, MODEL_CLUSTER) ? POLL_UNCHANGED_EVERY_MS : wait_ms;
    return p->is_refresh || p->failed_rounds > 0 || !cluster_was_read(p) ||
           p->round_began_ms - p->metadata_sent_ms >= (uint64_t)wait_ms;
}

/* A poll that is in progress publishes the change anyway. */
static void on_service_changed(void *ctx)
{
    struct poll *p = ctx;
    if (p->stage == STAGE_IDLE && (!p->paused || p->is_refresh)) {
        poll_now(p);
    }
}

static void start_services(struct poll *p)
{
    if (p->services == NULL && p->scope.services != NULL) {
        p->services = services_open(&(struct service_options){
            p->loop, p->scope.services, p->request_ms, on_service_changed, p});
    }
    services_start(p->services, &p->scope);
}

const struct services *poll_services(const struct poll *p)
{
    return p->services;
}

/* A broker responds in order, so the survey's late responses would delay the change that follows.
 */
static void abandon_survey(struct poll *p)
{
    for (int i = 0; i < p->draft->broker_count; i++) {
        int32_t id = p->draft->brokers[i].id;
        if (LIST_FIND(c, &p->calls, struct call, link, c->broker == id) != NULL) {
            admin_client_abandon_requests(p->client, id);
        }
    }
}

static void start_round(struct poll *p)
{
    ASSERT(p->stage == STAGE_IDLE);
    if (p->has_next_scope) {
        if (p->scope.survey_id != 0 && p->next_scope.survey_id == 0) {
            abandon_survey(p);
        }
        if (!same_settings(&p->scope, &p->next_scope)) {
            /* The UI now needs the configs of other topics or brokers, so fetch them
             * immediately. */
            p->settings_read_ms = 0;
        }
        if (p->next_scope.topic_settings && !p->scope.topic_settings) {
            p->configs_read_ms = 0;
        }
        poll_scope_free(&p->scope);
        p->scope = p->next_scope;
        memset(&p->next_scope, 0, sizeof p->next_scope);
        p->has_next_scope = false;
    }
    for (int i = 0; i < MODEL_PART_COUNT; i++) {
        p->failures[i] = (struct model_part){0};
        /* An error lasts only while requests keep failing. The data stays marked as failed. */
        if (p->draft->parts[i].state == MODEL_FAILED && (MODEL_HEALTH_PARTS >> i & 1) == 0 &&
            (i != MODEL_SETTINGS || !poll_part_in_scope(p, MODEL_SETTINGS))) {
            p->draft->parts[i].error = NULL;
        }
    }
    p->round_error[0] = '\0';
    p->draft->unreachable_ms = 0;
    p->draft->unreachable_error = NULL;
    p->is_refresh = p->refresh_requested;
    p->refresh_requested = false;
    group_listing_free(&p->listing);
    uint64_t now = uv_now(p->loop);
    if (p->round > 0 && now > p->round_began_ms && !p->on_demand) {
        int64_t sent = ARRAY_SUM(int64_t, s, p->sent_to, p->sent_to_count, s->count);
        p->draft->request_rate_milli = sent * 1000000 / (int64_t)(now - p->round_began_ms);
    }
    p->period_ms =
        p->round > 0 && !p->on_demand ? (int64_t)(now - p->round_began_ms) : p->interval_ms;
    p->sent_to_count = p->listed_count = 0;
    arena_free(&p->round_arena);
    p->round++;
    p->round_began_ms = now;
    p->stage = STAGE_CLUSTER;
    p->outstanding = 0;
    p->metadata_retried = false;
    start_services(p);
    poll_send_probes(p);
    bool is_due = cluster_is_due(p);
    p->skipped_metadata = !is_due && poll_is_unchanged(p, MODEL_CLUSTER);
    if (is_due) {
        begin_with_metadata(p);
    } else {
        next_stage(p);
    }
}

struct call *poll_call_new(struct poll *p, int32_t broker, int16_t api_key, enum model_part_id part,
                           void (*handler)(struct call *c, const void *response))
{
    struct arena arena = {0};
    struct call *c = arena_alloc(&arena, sizeof *c);
    c->arena = arena;
    c->poll = p;
    c->round = p->round;
    c->stage = p->stage;
    c->sent_ms = clock_ms();
    c->broker = c->destination = broker;
    c->api = wire_api_of(api_key);
    c->max_version = INT16_MAX;
    c->request = arena_alloc(&c->arena, wire_message_size(c->api->request));
    wire_defaults(c->api->request, c->request);
    c->part = part;
    c->handler = handler;
    list_push(&p->calls, &c->link);
    return c;
}

static void call_free(struct call *c)
{
    struct arena arena = c->arena;
    list_remove(&c->link);
    arena_free(&arena);
}

static void record_failure(struct call *c, enum err error, const char *why)
{
    struct poll *p = c->poll;
    char text[CALL_ERROR_BYTES];
    bool superseded = c->part == MODEL_CLUSTER && !poll_call_is_current(c);
    if (c->failed != NULL) {
        c->failed(c, error);
    }
    if (c->optional || superseded) {
        return; /* Failures of optional or superseded requests are not reported. */
    }
    format_call_error(c, why, text);
    /* The current poll has skipped a broker with an overdue request, so it lacks that data too. */
    bool was_skipped =
        c->broker != ANY_BROKER && c->part != MODEL_CLUSTER && p->stage != STAGE_IDLE;
    if (c->round != p->round && !was_skipped) {
        record_late_failure(c, text);
        return;
    }
    if (c->part == MODEL_CLUSTER) {
        snprintf(p->round_error, sizeof p->round_error, "%s", why);
    }
    set_part_error(p, c->part,
                   (struct model_part){MODEL_FAILED, .error = text,
                                       .is_unsupported = error == ERR_UNSUPPORTED});
    for (int i = 0; c->groups != NULL && c->groups[i] != NULL; i++) {
        apply_group_error(p->draft, c->groups[i], text);
    }
}

/* Groups stop growing at the snapshot's budget, so only other data can reach this limit. Metadata
 * is always applied, because it removes what no longer exists. */
static bool has_room(const struct call *c)
{
    const struct poll *p = c->poll;
    size_t used = p->draft->arena.used_bytes + p->listing.arena.used_bytes +
                  p->listing.group_count * sizeof(struct model_group) +
                  p->transactions.scan.arena.used_bytes;
    return c->stage == STAGE_CLUSTER || used / 2 < p->draft->max_bytes;
}

static void apply_response(struct call *c, const void *response)
{
    if (part_info_of(c->part)->changes_layout) {
        c->poll->draft->has_same_layout = false;
        model_unshare_topics(c->poll->draft);
    }
    c->handler(c, response);
}

/* A failed TLS handshake or login has the same error codes as a request that is not supported. */
static void note_reachability(const struct call *c, const struct client_result *result)
{
    struct err_text why;
    bool cannot_connect = result->not_sent &&
                          admin_client_connect_error(c->poll->client, c->broker, &why) != ERR_NONE;
    apply_reachability(c->poll->draft, c->broker, cannot_connect ? ERR_UNREACHABLE : result->error,
                       clock_ms());
}

/* Returns true if Metadata is unsupported because the bootstrap address is a controller. */
static bool needs_describe_cluster(const struct call *c, const struct client_result *result)
{
    int32_t active;
    return c->poll->stage == STAGE_CLUSTER && c->api->key == WIRE_METADATA &&
           result->error == ERR_UNSUPPORTED &&
           admin_client_uses_controllers(c->poll->client, &active);
}

static void transmit_call(struct call *c);

static void on_response(void *ctx, const struct client_result *received)
{
    struct call *c = ctx;
    if (poll_should_repeat(c, received)) {
        transmit_call(c);
        return;
    }
    const struct client_result reviewed = poll_review_result(c, received);
    const struct client_result *result = &reviewed;
    struct poll *p = c->poll;
    bool is_awaited = c->awaited && poll_call_is_current(c);
    bool has_metadata = result->error == ERR_NONE && c->stage == STAGE_CLUSTER;
    note_reachability(c, result);
    /* A request that never reached a broker, or a malformed response, is no sign of a lost quorum.
     */
    if (c->part == MODEL_QUORUM && c->sent_ms == p->draft->quorum.unanswered_ms &&
        (result->not_sent || result->error == ERR_UNSUPPORTED || result->error == ERR_CORRUPT)) {
        p->draft->quorum.unanswered_ms = 0;
    }
    if (received->error == ERR_NONE) {
        clear_late(p, c->broker);
    }
    if (result->error == ERR_NONE && !has_room(c)) {
        record_failure(c, ERR_TOO_LARGE, "the cluster's data exceeds the console's memory limit");
    } else if (result->error == ERR_NONE) {
        apply_response(c, result->response);
    } else if (is_awaited && needs_describe_cluster(c, result)) {
        poll_request_controllers(p);
    } else if (result->error == ERR_UNSUPPORTED &&
               (c->part == MODEL_QUORUM || c->part == MODEL_REASSIGNMENTS)) {
        /* Older clusters lack DescribeQuorum and ListPartitionReassignments. Show the error, but do
         * not let it affect the health status. */
        p->draft->parts[c->part].is_unsupported = true;
        p->draft->parts[c->part].error =
            arena_printf(&p->draft->arena, "%s: %s", c->api->name, result->error_message);
    } else {
        record_failure(c, result->error, result->error_message);
    }
    call_free(c);
    ASSERT(!is_awaited || p->outstanding > 0);
    if (is_awaited && (--p->outstanding == 0 || has_metadata)) {
        next_stage(p);
    }
}

void poll_extend_stage(struct poll *p)
{
    uv_timer_start(&p->stage_timer, on_stage_timer, (uint64_t)(p->stage_ms + p->allowance_ms), 0);
}

static void transmit_call(struct call *c)
{
    struct client_request r = client_request_of(
        c->api->key, c->request, c->poll->request_ms + c->poll->allowance_ms, on_response, c);
    r.min_version = c->min_version;
    r.max_version = c->max_version;
    poll_count_request(c->poll, c->broker);
    if ((c->part == MODEL_LINKS ||
         ARRAY_CONTAINS(c->poll->controller_only_ids, c->poll->controller_only_count, c->broker)) &&
        model_find_broker(c->poll->draft, c->broker) == NULL) {
        admin_client_send(c->poll->client, cluster_node(c->broker), &r);
        return;
    }
    admin_client_send(poll_route_call(c, &r),
                      c->destination == ANY_BROKER ? cluster_any() : cluster_broker(c->destination),
                      &r);
}

void poll_call_send(struct call *c, int16_t min_version)
{
    c->min_version = min_version;
    c->awaited = poll_call_is_current(c) && !broker_is_late(c->poll, c->broker);
    c->poll->outstanding += c->awaited;
    transmit_call(c);
}

enum err poll_new(struct uv_loop_s *loop, const char *bootstrap,
                  struct connection_options *connection, int64_t stage_ms, int64_t request_ms,
                  const struct poll_events *events, void *ctx, struct poll **out,
                  struct err_text *text)
{
    struct admin_client *client = NULL;
    RETURN_IF_ERROR(admin_client_new(loop, bootstrap, connection, &client, text));
    struct poll *p = mem_zalloc(sizeof *p);
    admin_client_set_read_only(client); /* Polling must never modify the cluster. */
    p->loop = loop;
    p->client = client;
    p->connection = connection;
    p->events = events;
    p->ctx = ctx;
    p->stage_ms = stage_ms;
    p->request_ms = request_ms;
    p->interval_ms = 2000;
    p->forwarder = ANY_BROKER;
    p->draft = model_new();
    p->trends = trends_new();
    p->muted = local_mutes_new();
    list_init(&p->calls);
    list_init(&p->probes);
    uv_loop_configure(loop, UV_METRICS_IDLE_TIME);
    uv_timer_init(loop, &p->round_timer);
    uv_timer_init(loop, &p->stage_timer);
    uv_timer_init(loop, &p->probe_timer);
    p->round_timer.data = p;
    p->stage_timer.data = p;
    p->probe_timer.data = p;
    p->open_handles = 3;
    *out = p;
    return ERR_NONE;
}

static void on_closed(uv_handle_t *handle)
{
    struct poll *p = handle->data;
    if (--p->open_handles == 0) {
        mem_free(p);
    }
}

void poll_free(struct poll *p)
{
    admin_client_free(p->client);
    services_close(p->services);
    FOR_EACH(refusal, p->refusals, REFUSABLE_APIS) {
        admin_client_free(refusal->client);
    }
    poll_free_probes(p);
    LIST_FOREACH_ENTRY(c, &p->calls, struct call, link) {
        call_free(c);
    }
    poll_scope_free(&p->scope);
    poll_scope_free(&p->next_scope);
    group_listing_free(&p->listing);
    transaction_scan_free(&p->transactions.scan);
    poll_statistics_free(&p->statistics);
    history_poll_free(&p->history);
    past_reads_free(p);
    arena_free(&p->round_arena);
    mem_free(p->late);
    model_unref(p->draft);
    trends_free(p->trends);
    local_mutes_free(p->muted);
    uv_close((uv_handle_t *)&p->round_timer, on_closed);
    uv_close((uv_handle_t *)&p->stage_timer, on_closed);
    uv_close((uv_handle_t *)&p->probe_timer, on_closed);
}

static bool contains(const struct poll_name *names, int count, const struct poll_name *wanted)
{
    return ARRAY_ANY(name, names, count,
                     name->number == wanted->number && strcmp(name->name, wanted->name) == 0);
}

/* Returns true if the UI now needs a partition, group or config (listed in `scope`) that has never
 * been fetched. */
static bool scope_has_unread(const struct poll *p, const struct poll_scope *scope)
{
    FOR_EACH(n, scope->partitions, scope->partition_count) {
        const struct model_partition *part =
            model_find_partition(p->draft, n->name, (int32_t)n->number);
        if (part != NULL && part->sampled_ms == 0 &&
            !contains(p->scope.partitions, p->scope.partition_count, n)) {
            return true;
        }
    }
    FOR_EACH(n, scope->groups, scope->group_count) {
        const struct model_group *g = model_find_group(p->draft, n->name);
        if (g != NULL && g->members_state == MODEL_UNREAD &&
            !contains(p->scope.groups, p->scope.group_count, n)) {
            return true;
        }
    }
    FOR_EACH(n, scope->settings, scope->setting_count) {
        const char *topic = n->name[0] == '\0' ? NULL : n->name;
        if (model_find_settings(p->draft, topic, (int32_t)n->number) == NULL &&
            !contains(p->scope.settings, p->scope.setting_count, n)) {
            return true;
        }
    }
    if ((scope->parts & ~p->scope.parts & 1u << MODEL_SET_ASIDE) != 0 && p->round > 0) {
        return true; /* Other scopes keep only the totals. */
    }
    return scope->topic_settings && !p->scope.topic_settings && p->draft->topic_count > 0 &&
           p->draft->topics[0].overrides == NULL;
}

void poll_set_scope(struct poll *p, struct poll_scope *scope)
{
    bool starts_survey = scope->survey_id != 0 && scope->survey_id != p->scope.survey_id;
    if (starts_survey ||
        (!p->paused && (scope_has_unread(p, scope) || past_reads_lacks_details(p, scope)))) {
        poll_now(p);
    }
    poll_scope_free(&p->next_scope);
    p->next_scope = *scope;
    memset(scope, 0, sizeof *scope);
    p->has_next_scope = true;
    if (p->round == 0) {
        schedule(p);
    }
}

void poll_set_interval(struct poll *p, int64_t interval_ms)
{
    ASSERT(interval_ms >= POLL_MIN_GAP_MS);
    if (interval_ms != p->interval_ms) {
        p->interval_ms = interval_ms;
        schedule(p);
    }
}

void poll_set_paused(struct poll *p, bool paused)
{
    if (paused == p->paused) {
        return;
    }
    p->paused = paused;
    if (paused) {
        uv_timer_stop(&p->round_timer);
    }
    schedule(p);
}

void poll_now(struct poll *p)
{
    p->refresh_requested = true;
    schedule(p);
}

void poll_set_hurried(struct poll *p, bool is_hurried)
{
    p->hurried_round = is_hurried ? p->round : 0;
    schedule(p);
}

bool poll_read_all_topics(struct poll *p)
{
    ASSERT(p->stage == STAGE_IDLE);
    if (poll_only_topic(p) == NULL) {
        return false;
    }
    p->reads_all_topics = true;
    p->configs_read_ms = p->log_dirs_read_ms = 0;
    poll_statistics_restart(p);
    poll_set_hurried(p, true);
    poll_now(p);
    return true;
}

const char *poll_only_topic(const struct poll *p)
{
    return p->reads_all_topics ? NULL : p->scope.only_topic;
}

void poll_on_demand(struct poll *p)
{
    p->on_demand = true;
}

bool poll_is_idle(const struct poll *p)
{
    return p->round > 0 && p->stage == STAGE_IDLE && !p->refresh_requested &&
           !services_are_loading(p->services);
}

int64_t poll_allowance_ms(const struct poll *p)
{
    return p->allowance_ms;
}

bool poll_is_throttled(const struct poll *p)
{
    return p->stage != STAGE_IDLE && admin_client_is_throttled(p->client, p->stage_ms) &&
           uv_now(p->loop) - p->round_began_ms < CLIENT_MAX_THROTTLE_MS;
}

bool poll_auth_failed(const struct poll *p)
{
    return admin_client_auth_failed(p->client);
}
