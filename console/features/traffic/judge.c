#include "console/features/traffic/judge.h"

#include "console/core/health/client_failures.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/past.h"
#include "console/features/traffic/suspects.h"

const struct unusual_traffic *traffic_of(const struct model_topic *t)
{
    return t->muted ? nullptr : traffic_facts_of(t)->unusual;
}

static enum traffic_change change_of(const struct model_topic *t)
{
    return traffic_of(t) != nullptr ? traffic_of(t)->change : TRAFFIC_USUAL;
}

static const char *copy_text(struct model *draft, const char *text)
{
    return text != nullptr ? arena_strdup(&draft->arena, text) : nullptr;
}

static void set_traffic(struct model *draft, const struct model_topic *t,
                        struct unusual_traffic traffic)
{
    traffic.client_id = copy_text(draft, traffic.client_id);
    traffic.host = copy_text(draft, traffic.host);
    traffic.other_topic = text_or(traffic.other_topic, "");
    traffic_facts_of(t)->unusual = traffic.change == TRAFFIC_USUAL
                                       ? nullptr
                                       : arena_dup(&draft->arena, &traffic, sizeof traffic);
}

/* An operator starts and ends the console's mirrors and copies on purpose. */
static bool is_planned(const char *client_id)
{
    return str_equal(client_id, "barnabas") || str_equal(client_id, "barnabas-mirror");
}

static struct unusual_traffic blame(struct unusual_traffic traffic,
                                    const struct past_writer *writer)
{
    if (writer != nullptr) {
        traffic.change = is_planned(writer->client_id) ? TRAFFIC_USUAL : traffic.change;
        traffic.client_id = writer->client_id;
        traffic.host = writer->host;
    }
    return traffic;
}

static struct unusual_traffic judge_silence(const struct model *m, const struct model_topic *t)
{
    struct silence silence = suspects_find_silence(m, t);
    const struct usual_silence *usual =
        silence.last_write_ms != 0 ? suspects_usual_silence(t, &silence) : nullptr;
    if (usual == nullptr) {
        return (struct unusual_traffic){};
    }
    const struct topic_past *past = past_of_topic(m, t);
    struct unusual_traffic traffic = {
        usual_judge_silence(usual, silence.last_write_ms, silence.observed_ms, model_now_ms(m)),
        silence.last_write_ms, .usual_milli = usual->rate_milli};
    return blame(traffic, past != nullptr && past->writer_count > 0 ? past->writers : nullptr);
}

/* Returns the present rate of the writer's client in the topic, or 0 if it is unknown. */
static int64_t find_client_rate_milli(const struct model *m, const struct model_topic *t,
                                      const struct past_writer *writer)
{
    const struct model_clients *clients = clients_of(m);
    int64_t rate_milli = 0;
    FOR_EACH(client, clients->items, clients->count) {
        bool matches = str_equal(client->client_id, writer->client_id) &&
                       str_equal(client->host, writer->host);
        FOR_EACH(p, client->partitions, matches ? client->partition_count : 0) {
            if (str_equal(p->topic, t->name)) {
                rate_milli = model_sum(rate_milli, MAX(p->rates.milli[CLIENT_RECORDS_IN], 0));
            }
        }
    }
    return rate_milli;
}

/* A new console may not know the clients' rates yet. A client that has come with the surge then
 * stands out by its mean rate. */
static const struct past_writer *find_busiest_writer(const struct model *m,
                                                     const struct model_topic *t)
{
    const struct topic_past *past = past_of_topic(m, t);
    const struct past_writer *busiest = nullptr;
    int64_t busiest_milli = -1;
    FOR_EACH(w, past->writers, past != nullptr ? past->writer_count : 0) {
        int64_t span_ms = MAX(w->last_ms - w->first_ms, USUAL_MINUTE_MS);
        int64_t rate_milli = find_client_rate_milli(m, t, w);
        rate_milli = rate_milli > 0 ? rate_milli : usual_rate_milli_of(w->records, span_ms);
        if (past->last_write_ms - w->last_ms < USUAL_MINUTE_MS && rate_milli > busiest_milli) {
            busiest = w;
            busiest_milli = rate_milli;
        }
    }
    return busiest;
}

static struct unusual_traffic judge_rate(const struct model *m, const struct model_topic *t)
{
    const struct usual_rate *usual = suspects_usual_rate(t);
    if (usual == nullptr || usual->surge_milli == 0) {
        return (struct unusual_traffic){};
    }
    struct surge surge = suspects_find_surge(m, t);
    bool is_reported = change_of(t) == TRAFFIC_SURGE;
    surge.since_ms = is_reported ? traffic_of(t)->since_ms : surge.since_ms;
    if (!usual_is_surge(usual, &surge, is_reported, model_now_ms(m))) {
        return (struct unusual_traffic){};
    }
    return blame((struct unusual_traffic){TRAFFIC_SURGE, surge.since_ms,
                                          .rate_milli = surge.rate_milli,
                                          .usual_milli = usual->rate_milli},
                 find_busiest_writer(m, t));
}

/* A few late batches are no fault of their producer. The brokers list a failure for ten minutes
 * after its end, and their histories keep it. */
static bool keeps_expiring(const struct model_client_failure *f)
{
    enum { MIN_BATCHES = 5, MIN_SPAN_MS = 5000, BULK_BATCHES = 100 };
    return f->kind == CLIENT_FAILURE_EXPIRED_WRITE && f->object != nullptr &&
           f->count >= (f->last_ms - f->first_ms >= MIN_SPAN_MS ? MIN_BATCHES : BULK_BATCHES);
}

static void find_expired_records(struct model *draft)
{
    FOR_EACH(b, draft->brokers, draft->broker_count) {
        FOR_EACH(f, broker_status_of(b)->client_failures, client_failures_of_broker(draft, b)) {
            const struct model_topic *t =
                keeps_expiring(f) ? model_find_topic(draft, f->object) : nullptr;
            if (t != nullptr && change_of(t) != TRAFFIC_QUIET &&
                (change_of(t) != TRAFFIC_EXPIRED || f->first_ms < traffic_of(t)->since_ms)) {
                set_traffic(draft, t,
                            (struct unusual_traffic){TRAFFIC_EXPIRED, f->first_ms, f->client_id,
                                                     f->host, .detail = f->detail});
            }
        }
    }
}

/* Moves. */

/* The instances of an application differ in their hosts. */
static bool is_same_application(const struct past_writer *a, const struct past_writer *b)
{
    return str_equal(a->client_id, b->client_id) && str_equal(a->user, b->user);
}

static struct write_span find_span(const struct topic_past *past, const struct past_writer *writer)
{
    struct write_span span = {.first_ms = INT64_MAX};
    FOR_EACH(w, past->writers, past->writer_count) {
        if (is_same_application(w, writer)) {
            span =
                (struct write_span){MIN(span.first_ms, w->first_ms), MAX(span.last_ms, w->last_ms),
                                    model_sum(span.records, w->records)};
        }
    }
    return span;
}

/* A writer of a topic, with the time at which it stopped there or began there. */
struct endpoint {
    const struct model_topic *topic;
    const struct topic_past *past;
    const struct past_writer *writer;
};

DEFINE_ORDER(by_application, struct endpoint, strcmp(a->writer->client_id, b->writer->client_id),
             strcmp(a->writer->user, b->writer->user));

static bool has_reading_client(const struct model *m, const struct model_topic *t)
{
    const struct model_clients *clients = clients_of(m);
    FOR_EACH(client, clients->items, clients->count) {
        bool reads = ARRAY_ANY(p, client->partitions, client->partition_count,
                               p->has_read && str_equal(p->topic, t->name));
        if (reads && client->kind == CLIENT_APPLICATION) {
            return true;
        }
    }
    return false;
}

/* Only a user who sees all groups and clients can tell that a topic has no reader. */
static bool knows_all_readers(const struct model *m)
{
    return model_freshness_of(m, 1U << MODEL_GROUPS | 1U << MODEL_MEMBERS).complete &&
           !model_may_hide_names(&m->security) && clients_of(m)->brokers > 0;
}

static bool judge_move(struct model *draft, const struct endpoint *from, const struct endpoint *to)
{
    const struct move_evidence evidence = {.now_ms = from->past->read_ms,
                                           .from = find_span(from->past, from->writer),
                                           .to = find_span(to->past, to->writer),
                                           .change = change_of(from->topic),
                                           .steady_since_ms = from->past->steady_since_ms};
    if (!usual_is_move(&evidence) || has_reading_client(draft, to->topic)) {
        return false;
    }
    struct unusual_traffic traffic = {TRAFFIC_UNREAD, evidence.to.first_ms, to->writer->client_id,
                                      to->writer->host, .other_topic = from->topic->name};
    set_traffic(draft, to->topic, traffic);
    traffic.change = TRAFFIC_LEFT;
    traffic.other_topic = to->topic->name;
    set_traffic(draft, from->topic, traffic);
    return true;
}

struct endpoints {
    struct endpoint *items;
    size_t count;
    size_t capacity;
};

/* Lists the writers that have stopped in a topic with live readers, and those that have begun in a
 * topic without a group. */
static void list_endpoints(const struct model *m, const struct topic_audience *audiences,
                           struct endpoints *left, struct endpoints *joined)
{
    FOR_EACH(t, m->topics, m->topic_count) {
        const struct topic_past *past = t->internal || t->muted ? nullptr : past_of_topic(m, t);
        const struct topic_audience *audience = &audiences[t - m->topics];
        if (past == nullptr || past->observed_since_ms == 0) {
            continue;
        }
        FOR_EACH(w, past->writers, past->writer_count) {
            int64_t silent_ms = past->read_ms - MAX(w->last_ms, past->observed_since_ms);
            bool is_new = past->read_ms - w->first_ms < USUAL_DAY_MS && !is_planned(w->client_id);
            if (audience->has_live_group && silent_ms >= USUAL_MINUTE_MS) {
                *MEM_PUSH(left->items, left->count, left->capacity) = (struct endpoint){t, past, w};
            } else if (!audience->has_group && is_new) {
                *MEM_PUSH(joined->items, joined->count, joined->capacity) =
                    (struct endpoint){t, past, w};
            }
        }
    }
}

static void find_moves(struct model *draft, const struct topic_audience *audiences)
{
    enum { MAX_PAIRS = 100'000 }; /* Thousands of topics may share a default client id. */
    struct endpoints left = {};
    struct endpoints joined = {};
    int pairs = 0;
    list_endpoints(draft, audiences, &left, &joined);
    ARRAY_SORT(left.items, left.count, by_application);
    FOR_EACH(to, joined.items, left.count > 0 && knows_all_readers(draft) ? joined.count : 0) {
        size_t i = (size_t)BISECT(k, left.count, by_application(&left.items[k], to) < 0);
        while (i < left.count && by_application(&left.items[i], to) == 0 && pairs++ < MAX_PAIRS &&
               change_of(to->topic) != TRAFFIC_UNREAD && !judge_move(draft, &left.items[i], to)) {
            i++;
        }
    }
    mem_free(left.items);
    mem_free(joined.items);
}

void judge_traffic(struct model *draft)
{
    if (draft->is_recorded) {
        return;
    }
    AUTO_FREE struct topic_audience *audiences = suspects_find_audiences(draft);
    suspects_update(draft, audiences);
    FOR_EACH(t, draft->topics, draft->topic_count) {
        struct unusual_traffic traffic = audiences[t - draft->topics].has_live_group
                                             ? judge_silence(draft, t)
                                             : (struct unusual_traffic){};
        set_traffic(draft, t, traffic.change != TRAFFIC_USUAL ? traffic : judge_rate(draft, t));
    }
    find_expired_records(draft);
    find_moves(draft, audiences);
}
