/* A mirror's reports, and the rules for those that the coordinator keeps only in memory:
 *
 * - A changed report is in the log once it is acknowledged, and no fetch returns an earlier one.
 * - A mirror whose last report is more recent than MIRROR_SILENT_MS is not silent, even on a new
 *   coordinator.
 * - A dead mirror is silent once its coordinator has had no report for that long.
 *
 * The coordinator always stores the first report of a request, so the rules are checked for the
 * second, that of MIRRORED_TABLE. Its `copied_end` is a version, which rises with each change.
 *
 * Only a standby run lasts long enough for the last two rules. After the last fault, its mirror
 * either dies, or repeats one report for more than MIRROR_SILENT_MS. If the final crash follows,
 * the mirror takes a while to reach the new coordinator, and dies soon afterwards. */
#include <stdio.h>

#include "broker/coordinator/group/group_internal.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/describe_statistics.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/offset_fetch.h"
#include "common/wire/mirror.h"
#include "common/wire/mirror_status.h"
#include "common/wire/statistics.h"
#include "tests/sim/checkers/excused_losses.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/workloads/mirrors.h"

enum { THINK_MS = 200, IDLE_THINK_MS = 1000, CHANGE_PERCENT = 25, VERSIONS = 256 };
enum {
    DELAY_MAX_MS = 15000, /* Of a request that has timed out after the last fault. */
    CLOCK_ERROR_MAX_MS = 2000,
    MARGIN_MS = 5000,                           /* For that error, and for drift. */
    LONG_MS = MIRROR_SILENT_MS + 3 * MARGIN_MS, /* A standby's mirror idles or is dead this long. */
    PAUSE_MS = 20000,                           /* It is cut off this long by the final crash. */
};

/* A coordinator from one load to its resignation. */
struct coordinator_term {
    const struct server *server;
    int incarnation;
    int64_t loaded_ms;
};

struct mirror_reporter {
    struct actor actor;
    bool in_flight;
    const struct server *server; /* The receiver of the request in flight. */
    int64_t clock_offset_ms;     /* That of its clock. */

    int version;
    int acked_version;
    bool may_arrive_late[VERSIONS]; /* A request with this version has failed. */
    int64_t last_arrival_ms;        /* No report has reached a coordinator after this time. */
    int64_t acked_sent_ms;          /* When the last acknowledged report was sent, or 0. */
    int64_t acked_clock_offset_ms;
    bool has_clock_changed; /* Since then, a request has met a clock with another offset. */

    struct coordinator_term term; /* That of the last status. */
    int64_t term_seen_ms;         /* The time of its first status. */

    bool dies_early;      /* It does not wait for a final crash. */
    int64_t recovered_ms; /* The time of the last fault before the final crash, or 0. */
    int64_t crashed_ms;   /* That of the final crash, or 0. */
    bool has_seen_silence;
};

static struct mirror_reporter *reporter_of(struct actor *actor)
{
    return CONTAINER_OF(actor, struct mirror_reporter, actor);
}

static int64_t now_ms(const struct mirror_reporter *self)
{
    return sim_now_us(self->actor.simulation->sim) / 1000;
}

static const char *checked_topic(const struct mirror_reporter *self)
{
    return self->actor.simulation->mirrors->topics[MIRRORED_TABLE].name;
}

/* Returns NULL unless the server coordinates the reports. */
static struct group_shard *find_shard(const struct server *server)
{
    enum kafka_error error;
    struct coordinator_shard *shard =
        server->broker != NULL && server->broker->phase == BROKER_RUNNING
            ? coordinator_shard_for(&server->broker->groups->coordinator,
                                    wire_str(MIRROR_REPORT_GROUP), &error)
            : NULL;
    return shard != NULL ? group_shard_of(shard) : NULL;
}

/* Measures how far the time with which the server stamps reports is ahead of the simulator's. */
static void measure_clock(struct mirror_reporter *self)
{
    self->clock_offset_ms = env_retention_start_ms(self->server->broker->env) - now_ms(self);
    self->has_clock_changed |=
        llabs(self->clock_offset_ms - self->acked_clock_offset_ms) > CLOCK_ERROR_MAX_MS;
}

static bool has_lost_reports(const struct mirror_reporter *self)
{
    return exempt(EXEMPT_LOST_GROUP_STATE,
                  excused_losses_affect_group(self->actor.simulation, MIRROR_REPORT_GROUP));
}

static void check_version(struct mirror_reporter *self, const char *text, const char *where)
{
    struct mirror_report report;
    int64_t version = mirror_report_parse(text, &report) ? report.copied_end : 0;
    if (version < self->acked_version && !self->may_arrive_late[version] &&
        !has_lost_reports(self)) {
        report_violation(&self->actor.simulation->status,
                         "a mirror's report %d was acknowledged, but %s has report %" PRId64,
                         self->acked_version, where, version);
    }
}

static void check_stored_report(struct mirror_reporter *self, struct group_shard *shard)
{
    const struct group *group = group_find(shard, wire_str(MIRROR_REPORT_GROUP));
    const struct committed_offset *stored =
        group != NULL ? offsets_find(&group->offsets, wire_str(checked_topic(self)), 0) : NULL;
    check_version(self, stored != NULL ? offset_latest_value(stored)->metadata : NULL, "the log");
}

static void on_reported(struct call *call, const struct client_result *result)
{
    struct mirror_reporter *self = call->ctx;
    const struct offset_commit_response *response = result->response;
    self->in_flight = false;
    if (result->error != ERR_NONE ||
        response->topics.items[MIRRORED_TABLE].partitions.items->error_code != KAFKA_NONE) {
        self->may_arrive_late[self->version] = true;
        self->last_arrival_ms = now_ms(self) + DELAY_MAX_MS;
        return;
    }
    self->acked_version = self->version;
    self->acked_sent_ms = call->sent_us / 1000;
    self->last_arrival_ms = MAX(self->last_arrival_ms, now_ms(self));
    self->acked_clock_offset_ms = self->clock_offset_ms;
    self->has_clock_changed = false;
    struct group_shard *shard = find_shard(self->server);
    if (shard != NULL) {
        check_stored_report(self, shard);
    }
}

static struct call *build_report(struct mirror_reporter *self)
{
    struct simulation *run = self->actor.simulation;
    self->version +=
        !run->recovering && self->version + 1 < VERSIONS && random_chance(run, CHANGE_PERCENT);
    struct mirror_report report = {.copied_end = self->version, .time_ms = now_ms(self)};
    struct call *call = call_new(self->actor.client, WIRE_OFFSET_COMMIT, 10, on_reported, self);
    struct offset_commit_request *body = call->body;
    body->group_id = wire_str(MIRROR_REPORT_GROUP);
    body->mirror = arena_alloc(&call->arena, sizeof *body->mirror);
    ITEMS_NEW(&call->arena, body->topics, MIRROR_TOPICS);
    for (int i = 0; i < MIRROR_TOPICS; i++) {
        body->topics.items[i].topic_id = *mirror_history_topic_id(run, &run->mirrors->topics[i]);
        *ITEMS_NEW(&call->arena, body->topics.items[i].partitions, 1) =
            (struct offset_commit_request_partition){
                .committed_offset = -1,
                .committed_leader_epoch = -1,
                .committed_metadata = wire_str(mirror_report_format(&report, &call->arena))};
    }
    return call;
}

static void on_fetched(struct call *call, const struct client_result *result)
{
    struct mirror_reporter *self = call->ctx;
    const struct offset_fetch_response *response = result->response;
    self->in_flight = false;
    if (result->error == ERR_NONE && response->error_code == KAFKA_NONE &&
        response->topics.items->partitions.items->error_code == KAFKA_NONE) {
        check_version(
            self, wire_str_dup(&call->arena, response->topics.items->partitions.items->metadata),
            "OffsetFetch");
    }
}

static struct call *build_fetch(struct mirror_reporter *self)
{
    struct call *call = call_new(self->actor.client, WIRE_OFFSET_FETCH, 7, on_fetched, self);
    struct offset_fetch_request *body = call->body;
    body->group_id = wire_str(MIRROR_REPORT_GROUP);
    ITEMS_NEW(&call->arena, body->topics, 1)->name = wire_str(checked_topic(self));
    *ITEMS_NEW(&call->arena, body->topics.items->partition_indexes, 1) = 0;
    return call;
}

static void note_term(struct mirror_reporter *self, const struct group_shard *shard)
{
    if (self->term.server != self->server || self->term.incarnation != self->server->incarnation ||
        self->term.loaded_ms != shard->loaded_ms) {
        self->term =
            (struct coordinator_term){self->server, self->server->incarnation, shard->loaded_ms};
        self->term_seen_ms = now_ms(self);
    }
}

static void check_status(struct mirror_reporter *self, enum mirror_status status, int64_t asked_ms)
{
    struct simulation *run = self->actor.simulation;
    measure_clock(self);
    if (exempt(EXEMPT_MIRROR_REPORT_CLOCK, self->has_clock_changed) || has_lost_reports(self)) {
        return;
    }
    int64_t age_ms = now_ms(self) - self->acked_sent_ms;
    int64_t silence_ms = asked_ms - MAX(self->last_arrival_ms, self->term_seen_ms);
    if (status == MIRROR_STATUS_SILENT && age_ms < MIRROR_SILENT_MS - MARGIN_MS) {
        report_violation(&run->status,
                         "server %d calls a mirror silent %" PRId64 " ms after its report",
                         self->server->id, age_ms);
    } else if (status != MIRROR_STATUS_SILENT && silence_ms > MIRROR_SILENT_MS + MARGIN_MS) {
        report_violation(&run->status,
                         "server %d has had no report for %" PRId64 " ms, but calls the mirror %s",
                         self->server->id, silence_ms, mirror_status_name(status));
    }
    run->stats->silent_mirrors += status == MIRROR_STATUS_SILENT && !self->has_seen_silence;
    self->has_seen_silence |= status == MIRROR_STATUS_SILENT;
}

static void on_status(struct call *call, const struct client_result *result)
{
    struct mirror_reporter *self = call->ctx;
    const struct describe_statistics_response *response = result->response;
    const struct group_shard *shard = find_shard(self->server);
    self->in_flight = false;
    if (result->error != ERR_NONE || response->mirrors == NULL || shard == NULL ||
        self->acked_sent_ms == 0) {
        return;
    }
    note_term(self, shard);
    FOR_EACH_ITEM(topic, response->mirrors->topics) {
        if (wire_str_is(topic->name, checked_topic(self))) {
            check_status(self, (enum mirror_status)topic->status, call->sent_us / 1000);
        }
    }
}

static struct call *build_status_request(struct mirror_reporter *self)
{
    struct call *call = call_new(self->actor.client, WIRE_DESCRIBE_STATISTICS, 0, on_status, self);
    ((struct describe_statistics_request *)call->body)->sections = STATISTICS_MIRRORS;
    return call;
}

/* Returns the time at which the mirror of a standby run dies, or INT64_MAX if that is open. */
static int64_t find_death_ms(const struct mirror_reporter *self)
{
    if (!self->actor.simulation->mirrors->is_standby || self->recovered_ms == 0) {
        return INT64_MAX;
    }
    return self->dies_early       ? self->recovered_ms + 2 * MARGIN_MS
           : self->crashed_ms > 0 ? self->crashed_ms + PAUSE_MS + 2 * MARGIN_MS
                                  : INT64_MAX;
}

static bool is_reporting(const struct mirror_reporter *self)
{
    bool is_cut_off = self->actor.simulation->mirrors->is_standby && self->crashed_ms > 0 &&
                      now_ms(self) < self->crashed_ms + PAUSE_MS;
    return now_ms(self) < find_death_ms(self) && !is_cut_off;
}

static void note_phase(struct mirror_reporter *self)
{
    const struct simulation *run = self->actor.simulation;
    if (run->recovering && self->recovered_ms == 0) {
        self->recovered_ms = now_ms(self);
    }
    if (run->final_crash_done && self->crashed_ms == 0) {
        self->crashed_ms = now_ms(self);
    }
}

static void step(struct actor *actor)
{
    static struct call *(*const builders[])(struct mirror_reporter *) = {
        build_fetch, build_status_request, build_report, build_report};
    struct mirror_reporter *self = reporter_of(actor);
    struct simulation *run = actor->simulation;
    actor_within(actor, run->recovering ? IDLE_THINK_MS : THINK_MS);
    note_phase(self);
    const struct server *coordinator = mirror_find_coordinator(run, MIRROR_REPORT_GROUP);
    bool lacks_a_topic = ARRAY_ANY(topic, run->mirrors->topics, MIRROR_TOPICS,
                                   mirror_history_topic_id(run, topic) == NULL);
    if (self->in_flight || lacks_a_topic || coordinator == NULL || coordinator->broker == NULL) {
        return;
    }
    self->in_flight = true;
    self->server = coordinator;
    measure_clock(self);
    int64_t choice = random_below(run, is_reporting(self) ? 4 : 2);
    call_send(builders[choice](self), cluster_broker(coordinator->id), MIRROR_REQUEST_TIMEOUT_MS,
              sim_now_us(run->sim));
}

/* The workload waits only for time, because the other ones report a coordinator that is missing. */
static bool finished(struct actor *actor)
{
    struct mirror_reporter *self = reporter_of(actor);
    note_phase(self);
    int64_t death_ms = find_death_ms(self);
    return !actor->simulation->mirrors->is_standby ||
           now_ms(self) >= (death_ms != INT64_MAX ? death_ms : self->recovered_ms) + LONG_MS;
}

static void describe(UNUSED struct actor *actor, char *out, size_t size)
{
    snprintf(out, size, "the time for a mirror to become silent has not passed");
}

static void mirror_reporter_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(reporter_of(actor));
}

struct actor *mirror_reporter_new(struct simulation *run)
{
    static const struct actor_ops ops = {
        .step = step, .finished = finished, .describe = describe, .free = mirror_reporter_free};
    struct mirror_reporter *self = mem_zalloc(sizeof *self);
    self->version = 1;
    self->dies_early = random_chance(run, 40);
    actor_init(&self->actor, &ops, run, "mirror-reports");
    return &self->actor;
}
