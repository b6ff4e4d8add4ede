/* Polls DescribeStatistics, with which a Barnabas broker reports what changed since the last call.
 *
 * Happy path: each poll sends every broker its cursor, and follows the pages of the response. When
 * the last page arrives, all partitions and groups that the broker has ever reported are current.
 * Failure modes: after any failure the poller forgets what the broker reported, so that Kafka's
 * APIs take over, and starts again without a cursor. An entry that the metadata does not know yet
 * is requested again after the next Metadata response. */
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_statistics.h"
#include "common/wire/statistics.h"
#include "console/base/clock.h"
#include "console/client/config/connection_options.h"
#include "console/core/feature.h"
#include "console/core/model/rate_and_lag_trends.h"
#include "console/core/poller/poller_internal.h"
#include "console/core/poller/responses/broker_statistics.h"
#include "console/core/poller/responses/groups.h"
#include "console/core/poller/responses/recent_statistics.h"
#include "console/core/poller/responses/statistics.h"
#include "console/core/snapshot/broker_status.h"

enum {
    REFUSED_RETRY_MS = 60000, /* For a broker that lacks the API or rejects the request. */
    MAX_PAGES = 500,          /* In one poll. The next poll continues the pass. */
    MAX_CURSOR_BYTES = 4096,
    RATES_RECENT_MS = 16000, /* Only the status of a group needs more. */
    INCREMENTAL_SECTIONS = STATISTICS_PARTITIONS | STATISTICS_GROUPS | STATISTICS_DELIVERIES,
    DELIVERIES_DIVISOR = 8 /* Of the snapshot's budget. */
};

struct statistics_source {
    int32_t broker;
    struct bytes cursor;
    struct bytes pass_cursor;   /* The cursor with which the current pass began. */
    struct bytes missed_cursor; /* The same for the first pass that had an unknown entry. */
    uint64_t missed_round;      /* The last poll with such an entry, or 0. */
    int32_t sections;           /* Those that the broker has reported, or is reporting. */
    int pages;                  /* Received in this poll. */
    bool is_refused;
    uint64_t retry_ms;       /* When to ask a broker that refused, as returned by uv_now(). */
    uint64_t complete_round; /* The poll in which the last pass ended. */
    bool has_log_dirs;       /* The last response described the log directories. */
    /* The partitions of __consumer_offsets that the current pass has confirmed. They are valid if
     * has_confirmation is set, which it never is for 0.13.0. */
    struct bytes confirmed_partitions;
    bool has_confirmation;
    int64_t incarnation;
    int64_t topics_version;
    int64_t brokers_version;
    int64_t configs_version;
    int64_t security_version;
    int64_t damage_events;
};

static void set_cursor(struct bytes *to, const uint8_t *data, size_t size)
{
    to->size = 0;
    bytes_append(to, data, size);
}

static void free_source(struct statistics_source *s)
{
    bytes_free(&s->cursor);
    bytes_free(&s->pass_cursor);
    bytes_free(&s->missed_cursor);
    bytes_free(&s->confirmed_partitions);
}

static void free_samples(struct statistics_poll *s)
{
    if (s->samples != NULL) {
        arena_free(&s->samples->arena);
        RELEASE_AND_NULL(mem_free, s->samples);
    }
}

void poll_read_recent_samples(struct poll *p)
{
    ASSERT(p->round == 0 && !p->statistics.reads_samples);
    p->statistics.reads_samples = true;
    p->statistics.samples = mem_zalloc(sizeof *p->statistics.samples);
}

void poll_update_trends(struct poll *p, struct model *draft)
{
    struct recent_samples *past = p->statistics.samples;
    if (past != NULL && past->read_ms != 0) {
        trends_update_with_samples(p->trends, draft, past);
    } else {
        trends_update(p->trends, draft);
    }
    free_samples(&p->statistics);
}

void poll_statistics_free(struct statistics_poll *s)
{
    free_samples(s);
    for (size_t i = 0; i < s->source_count; i++) {
        free_source(&s->sources[i]);
    }
    mem_free(s->sources);
    client_tracker_free(&s->clients);
    delivery_tracker_free(&s->deliveries);
}

static struct statistics_source *find_source(const struct poll *p, int32_t broker)
{
    return ARRAY_FIND(source, p->statistics.sources, p->statistics.source_count,
                      source->broker == broker);
}

static void forget_source(struct poll *p, struct statistics_source *s)
{
    struct model_broker *b = model_find_broker(p->draft, s->broker);
    if (b != NULL) {
        b->reports_statistics = false;
    }
    if (s->sections != 0) {
        forget_statistics(p->draft, s->broker, INCREMENTAL_SECTIONS);
    }
    delivery_tracker_interrupt(&p->statistics.deliveries, s->broker);
    free_source(s);
    *s = (struct statistics_source){.broker = s->broker};
}

void poll_statistics_restart(struct poll *p)
{
    FOR_EACH_MUTABLE(s, p->statistics.sources, p->statistics.source_count) {
        if (!s->is_refused) {
            forget_source(p, s);
        }
    }
}

static void on_failure(struct call *c, enum err error)
{
    struct statistics_source *s = find_source(c->poll, c->broker);
    if (s == NULL) {
        return;
    }
    struct model_broker *b = model_find_broker(c->poll->draft, c->broker);
    if (b != NULL && error == ERR_UNSUPPORTED) {
        broker_status_set(c->poll->draft, b)->has_only_kafka_apis = true;
    }
    forget_source(c->poll, s);
    s->is_refused = error == ERR_UNSUPPORTED || error == ERR_ACCESS || error == ERR_CORRUPT ||
                    error == ERR_TOO_LARGE;
    s->retry_ms = s->is_refused ? uv_now(c->poll->loop) + REFUSED_RETRY_MS : 0;
}

static int32_t wanted_sections(const struct poll *p)
{
    /* A group's lag joins its commits with watermarks of the same poll. In a mixed cluster, some of
     * those wait for their turn, so the groups must take turns too. */
    bool is_mixed =
        ARRAY_ANY(source, p->statistics.sources, p->statistics.source_count, source->is_refused);
    int32_t sections =
        poll_part_in_scope(p, MODEL_LOG_DIRS) || p->scope.history != NULL ? STATISTICS_BROKER : 0;
    sections |= poll_part_in_scope(p, MODEL_OFFSETS) ? STATISTICS_PARTITIONS : 0;
    sections |= poll_part_in_scope(p, MODEL_MEMBERS) && !is_mixed ? STATISTICS_GROUPS : 0;
    /* The past lag of a single group needs the past high watermarks too. */
    if ((sections & STATISTICS_GROUPS) != 0 && p->statistics.reads_samples &&
        p->scope.group_count > 0) {
        sections |= STATISTICS_PARTITIONS;
    }
    sections |= poll_part_in_scope(p, MODEL_MEMBERS) ? STATISTICS_DELIVERIES : 0;
    sections |=
        poll_part_in_scope(p, MODEL_MEMBERS) || p->scope.restart_safety ? STATISTICS_CLIENTS : 0;
    int32_t further = 0;
    FEATURES_EACH(polling, polling) {
        further |= polling->choose_sections != NULL ? polling->choose_sections(p, sections) : 0;
    }
    return sections | further;
}

static void note_versions(struct poll *p, struct statistics_source *s,
                          const struct describe_statistics_response *r)
{
    /* New ACLs can change what any request returns. */
    bool all_changed = s->complete_round == 0 || s->incarnation != r->incarnation ||
                       s->security_version != r->security_version;
    if (all_changed || s->topics_version != r->topics_version ||
        s->brokers_version != r->brokers_version) {
        p->statistics.changed_parts |= 1u << MODEL_CLUSTER | 1u << MODEL_LOG_DIRS;
    }
    if (all_changed || s->configs_version != r->configs_version) {
        p->statistics.changed_parts |= 1u << MODEL_CONFIGS;
    }
    s->incarnation = r->incarnation;
    s->topics_version = r->topics_version;
    s->brokers_version = r->brokers_version;
    s->configs_version = r->configs_version;
    s->security_version = r->security_version;
}

static void note_voters(struct poll *p, const struct describe_statistics_response_broker *r)
{
    if (r->voter_ids.count == 0) {
        return; /* The broker does not know them. */
    }
    p->controller_only_count = 0;
    FOR_EACH_ITEM(id, r->voter_ids) {
        if (*id >= 0 && model_find_broker(p->draft, *id) == NULL &&
            p->controller_only_count < (int)ARRAY_LENGTH(p->controller_only_ids)) {
            p->controller_only_ids[p->controller_only_count++] = *id;
        }
    }
}

static void check_credentials(struct poll *p, int32_t node,
                              const struct describe_statistics_response_broker *r)
{
    LOCAL_ARENA(arena);
    struct credentials_summary directory =
        credentials_summary_parse(connection_options_crl_comment(p->connection, &arena), &arena);
    credentials_health_apply(p->draft, node, r, &p->newest_credentials, &directory,
                             connection_options_crl_number(p->connection), clock_ms());
}

static void on_conditions(struct call *c, const void *response)
{
    const struct describe_statistics_response *r = response;
    const struct poll *p = c->poll;
    int64_t expires_before_ms = p->scope.ignore_certificates
                                    ? 0
                                    : clock_ms() + connection_options_warning_ms(p->connection);
    if (r->broker != NULL) {
        apply_node_conditions(p->draft, c->broker, r, expires_before_ms, clock_ms());
    }
    if (r->broker != NULL && !p->scope.ignore_certificates) {
        check_credentials(c->poll, c->broker, r->broker);
    }
}

void poll_request_controller_conditions(struct poll *p)
{
    FOR_EACH(id, p->controller_only_ids, p->controller_only_count) {
        if (poll_part_in_scope(p, MODEL_QUORUM) && !poll_has_overdue_call(p, *id)) {
            struct call *c =
                poll_call_new(p, *id, WIRE_DESCRIBE_STATISTICS, MODEL_OFFSETS, on_conditions);
            ((struct describe_statistics_request *)c->request)->sections = STATISTICS_BROKER;
            c->optional = true; /* The quorum and the links show a voter that does not respond. */
            poll_call_send(c, 0);
        }
    }
}

/* Applies one page. */
static void apply_sections(struct poll *p, struct statistics_source *s, struct model_broker *b,
                           const struct describe_statistics_response *r, int64_t now_ms)
{
    if (r->broker != NULL) {
        int64_t events = s->damage_events;
        if (!apply_log_dir_statistics(p->draft, b, r->broker, &s->damage_events) ||
            events != s->damage_events) {
            p->statistics.changed_parts |= 1u << MODEL_LOG_DIRS;
        }
        note_voters(p, r->broker);
        s->has_log_dirs = true;
        apply_broker_statistics(p->draft, b, r, now_ms);
        apply_acks_one_topics(p->draft, r->broker, now_ms);
    }
    if (!apply_partition_statistics(p->draft, b, r, now_ms)) {
        if (s->missed_round == 0) {
            set_cursor(&s->missed_cursor, s->pass_cursor.data, s->pass_cursor.size);
        }
        s->missed_round = p->round;
    }
    FEATURES_EACH(polling, polling) {
        if (polling->read_statistics != NULL) {
            polling->read_statistics(&(struct statistics_page){p->draft, b, r->uptime_ms, now_ms},
                                     r);
        }
    }
    apply_group_statistics(p->draft, b->id, r, now_ms);
    delivery_tracker_apply(&p->statistics.deliveries, b->id, r, now_ms,
                           p->draft->max_bytes / DELIVERIES_DIVISOR);
    if (r->clients != NULL || (r->denied_sections & STATISTICS_CLIENTS) != 0) {
        client_tracker_apply(&p->statistics.clients, b->id, r, now_ms);
    }
    if (r->has_recent && p->statistics.samples != NULL) {
        apply_recent_statistics(p->statistics.samples, p->draft, b, r, now_ms);
    }
}

/* The first page of a pass has the confirmation, which holds for the groups of all its pages. */
static void note_confirmation(struct poll *p, struct statistics_source *s,
                              const struct describe_statistics_response *r)
{
    if (r->confirmed_offsets_partitions.count >= 0) {
        s->has_confirmation = true;
        s->confirmed_partitions.size = 0;
        bytes_append(&s->confirmed_partitions, r->confirmed_offsets_partitions.items,
                     (size_t)r->confirmed_offsets_partitions.count * sizeof(int32_t));
    }
    if (s->has_confirmation) {
        apply_offset_confirmation(p->draft, s->broker, (const void *)s->confirmed_partitions.data,
                                  s->confirmed_partitions.size / sizeof(int32_t));
    }
    s->has_confirmation &= r->has_more;
}

static void request_page(struct poll *p, const struct statistics_source *s, int32_t sections,
                         const struct call *previous);

static void on_statistics(struct call *c, const void *response)
{
    const struct describe_statistics_request *request = c->request;
    const struct describe_statistics_response *r = response;
    struct poll *p = c->poll;
    struct statistics_source *s = find_source(p, c->broker);
    struct model_broker *b = model_find_broker(p->draft, c->broker);
    int64_t now_ms = clock_ms();
    if (s == NULL || b == NULL) {
        return; /* The broker left the cluster while the request was in flight. */
    }
    if (r->error_code != KAFKA_NONE || r->cursor.size > MAX_CURSOR_BYTES ||
        (r->denied_sections & INCREMENTAL_SECTIONS) != 0) {
        on_failure(c, ERR_ACCESS);
        return;
    }
    b->reports_statistics = true;
    broker_status_set(p->draft, b)->has_only_kafka_apis = false;
    s->is_refused = false;
    note_versions(p, s, r);
    forget_statistics(p->draft, b->id, r->reset_sections);
    apply_sections(p, s, b, r, now_ms);
    note_confirmation(p, s, r);
    on_conditions(c, r);
    set_cursor(&s->cursor, r->cursor.data, r->cursor.size > 0 ? (size_t)r->cursor.size : 0);
    if (!r->has_more) {
        confirm_statistics(p->draft, b->id, request->sections, now_ms);
        b->confirmed_ms = now_ms;
        if (!poll_call_is_current(c)) {
            confirm_partitions(p->draft);
        }
        s->complete_round = p->round;
    } else if (++s->pages < MAX_PAGES) {
        request_page(p, s, request->sections, c);
    }
}

static void request_page(struct poll *p, const struct statistics_source *s, int32_t sections,
                         const struct call *previous)
{
    struct call *c =
        poll_call_new(p, s->broker, WIRE_DESCRIBE_STATISTICS, MODEL_OFFSETS, on_statistics);
    struct describe_statistics_request *r = c->request;
    r->sections = sections;
    r->only_topic = wire_str(arena_strdup(&c->arena, text_or(poll_only_topic(p), "")));
    if (p->statistics.samples != NULL) {
        r->recent_ms =
            (sections & STATISTICS_GROUPS) != 0 ? VALUE_SAMPLES_WINDOW_MS : RATES_RECENT_MS;
        p->statistics.samples->window_ms = r->recent_ms;
    }
    r->clients_since_ms = client_tracker_since_ms(&p->statistics.clients, s->broker);
    r->cursor = (struct wire_bytes){arena_dup(&c->arena, s->cursor.data, s->cursor.size),
                                    (int32_t)s->cursor.size};
    c->optional = true;
    c->failed = on_failure;
    if (previous != NULL) {
        c->round = previous->round;
        c->stage = previous->stage;
    }
    if (previous != NULL && poll_call_is_current(c)) {
        poll_extend_stage(p);
    }
    poll_call_send(c, 0);
}

static void begin_pass(struct poll *p, struct statistics_source *s, int32_t sections)
{
    if (((s->sections ^ sections) & INCREMENTAL_SECTIONS) != 0 && !s->is_refused) {
        forget_source(p, s);
    }
    if (s->missed_round != 0 && p->metadata_round > s->missed_round) {
        set_cursor(&s->cursor, s->missed_cursor.data, s->missed_cursor.size);
        s->missed_round = 0;
    }
    set_cursor(&s->pass_cursor, s->cursor.data, s->cursor.size);
    s->sections = sections;
    s->pages = 0;
    s->has_log_dirs = false;
    request_page(p, s, sections, NULL);
}

/* Kafka's APIs take over the partitions and groups of a source that is dropped. */
static void drop_unused_sources(struct poll *p)
{
    struct statistics_poll *all = &p->statistics;
    size_t kept = 0;
    for (size_t i = 0; i < all->source_count; i++) {
        if (!p->scope.standard_apis && model_broker_is_alive(p->draft, all->sources[i].broker)) {
            all->sources[kept++] = all->sources[i];
        } else {
            forget_source(p, &all->sources[i]);
        }
    }
    all->source_count = kept;
}

void poll_request_statistics(struct poll *p)
{
    struct statistics_poll *all = &p->statistics;
    drop_unused_sources(p);
    FOR_EACH_MUTABLE(b, p->draft->brokers, p->scope.standard_apis ? p->draft->broker_count : 0) {
        broker_status_set(p->draft, b)->has_only_kafka_apis = true;
    }
    int32_t sections = p->scope.standard_apis ? 0 : wanted_sections(p);
    for (int i = 0; sections != 0 && i < p->draft->broker_count; i++) {
        const struct model_broker *b = &p->draft->brokers[i];
        struct statistics_source *s = find_source(p, b->id);
        if (!b->alive || poll_has_overdue_call(p, b->id)) {
            continue;
        }
        if (s == NULL) {
            s = MEM_PUSH(all->sources, all->source_count, all->source_capacity);
            *s = (struct statistics_source){.broker = b->id};
        }
        if (uv_now(p->loop) >= s->retry_ms) {
            begin_pass(p, s, sections);
        }
    }
}

bool poll_is_unchanged(const struct poll *p, enum model_part_id part)
{
    unsigned unchanged = p->statistics.watched_parts & ~p->statistics.changed_parts;
    return (unchanged >> part & 1) != 0 && p->draft->parts[part].state == MODEL_READ;
}

/* Makes the log directories count as just read. Their lists of replicas are not kept up to date. */
static void confirm_log_dirs(struct poll *p, int64_t now_ms)
{
    FOR_EACH_MUTABLE(b, p->draft->brokers, p->draft->broker_count) {
        if (b->alive && !poll_watches_log_dirs(p, b->id)) {
            b->dirs_read_ms = now_ms;
            for (int k = 0; k < b->dir_count; k++) {
                b->dirs[k].contents = NULL;
                b->dirs[k].content_count = 0;
            }
        }
    }
}

void poll_statistics_confirm(struct poll *p)
{
    const unsigned log_dirs = 1u << MODEL_LOG_DIRS;
    struct model *m = p->draft;
    confirm_partitions(m);
    bool any = false;
    bool groups = true;
    unsigned watched = 1u << MODEL_CLUSTER | 1u << MODEL_CONFIGS | log_dirs;
    for (int i = 0; i < m->broker_count; i++) {
        const struct statistics_source *s = find_source(p, m->brokers[i].id);
        bool complete = s != NULL && s->complete_round == p->round;
        if (m->brokers[i].alive) {
            bool has_sizes =
                complete && s->has_log_dirs && (s->sections & STATISTICS_PARTITIONS) != 0;
            any = true;
            groups = groups && complete && (s->sections & STATISTICS_GROUPS) != 0;
            watched &= has_sizes ? ~0u : complete ? ~log_dirs : 0;
        }
    }
    p->statistics.groups_confirmed = any && groups;
    p->statistics.watched_parts =
        any && poll_partition_count(p) > POLL_SMALL_PARTITIONS ? watched : 0;
    int64_t now_ms = clock_ms();
    for (int part = 0; part < MODEL_PART_COUNT; part++) {
        enum model_part_id source =
            part == MODEL_REASSIGNMENTS ? MODEL_CLUSTER : (enum model_part_id)part;
        if (poll_is_unchanged(p, source) && m->parts[part].state == MODEL_READ) {
            m->parts[part].read_ms = now_ms;
        }
    }
    if (poll_is_unchanged(p, MODEL_LOG_DIRS)) {
        confirm_log_dirs(p, now_ms);
    }
}
