/* Describes unusual traffic. Each topic has a line, which names the client and the time early, so
 * that both fit into one row of a small screen. All are notices: the cluster itself is well. */
#include "console/base/time_format.h"
#include "console/core/snapshot/groups/group_diagnosis.h"
#include "console/features/traffic/facts.h"

enum { MAX_LINES = 4 };

static int64_t surge_ratio_of(const struct unusual_traffic *traffic)
{
    return MAX(traffic->rate_milli, 0) / MAX(traffic->usual_milli, 1);
}

char *traffic_format_status(const struct model *m, const struct unusual_traffic *traffic,
                            char out[TEXT_MAX])
{
    switch (traffic->change) {
    case TRAFFIC_PAUSED:
    case TRAFFIC_QUIET:
        return text_format(out, "quiet %s", TEXT_AGE(MAX(model_now_ms(m) - traffic->since_ms, 0)));
    case TRAFFIC_LEFT:
        return text_format(out, "writer left");
    case TRAFFIC_UNREAD:
        return text_format(out, "no reader");
    case TRAFFIC_SURGE:
        return text_format(out, "%sx usual", TEXT_COUNT(surge_ratio_of(traffic)));
    case TRAFFIC_EXPIRED:
        return text_format(out, "expired");
    case TRAFFIC_USUAL:
        break;
    }
    return text_format(out, "usual");
}

/* The texts of one line. `client` is NULL if the brokers do not name it. */
struct subject {
    const struct model_topic *topic;
    const struct unusual_traffic *traffic;
    const char *client;
    const char *time;
};

static void add_host(const struct subject *s, char out[TEXT_MAX])
{
    if (s->client != nullptr && s->traffic->host != nullptr) {
        text_add(out, " on %.60s", s->traffic->host);
    }
}

static void add_mute(const char *condition, const char *topic, struct model_cause *out)
{
    advice_add(out->remedy, "; %s: barnabas topic mute %s", condition, ADVICE_NAME(topic));
}

static void describe_quiet(const struct subject *s, struct model_cause *out)
{
    text_add(out->what, "%s has gone quiet", s->topic->name);
    text_add(out->symptoms, "%s at %s, usually %s records/s",
             s->client != nullptr ? TEXT_FORMAT("%s last wrote", s->client) : "last written",
             s->time, TEXT_RATE(s->traffic->usual_milli));
    text_add(out->remedy, "check its producer");
    add_host(s, out->remedy);
    add_mute("if the topic is retired", s->topic->name, out);
}

static void describe_move(const struct subject *s, struct model_cause *out)
{
    const char *old = s->traffic->other_topic;
    text_add(out->what, "%s moved to %s at %s", text_or(s->client, "a producer"), s->topic->name,
             s->time);
    text_add(out->symptoms, "nobody reads it, and the readers of %s still wait", old);
    text_add(out->remedy, "check the topic's name in that producer");
    add_host(s, out->remedy);
    text_add(out->remedy, ", or move the readers");
    add_mute("if this is intended, and the old topic is retired", old, out);
    cause_add_object(out, CAUSE_TOPIC, old, 0);
}

static void add_origin(const struct subject *s, struct model_cause *out)
{
    text_add(out->symptoms, "%ssince %s",
             s->client != nullptr ? TEXT_FORMAT("from %s ", s->client) : "", s->time);
}

static void describe_surge(const struct subject *s, struct model_cause *out)
{
    text_add(out->what, "%s gets %sx its usual rate", s->topic->name,
             TEXT_COUNT(surge_ratio_of(s->traffic)));
    add_origin(s, out);
    text_add(out->symptoms, ", %s records/s instead of %s", TEXT_RATE(s->traffic->rate_milli),
             TEXT_RATE(s->traffic->usual_milli));
    text_add(out->remedy, "check that producer");
    add_host(s, out->remedy);
    text_add(out->remedy, " for a loop or for retries");
    advice_add(out->remedy, "; see its records: barnabas topic tail %s",
               ADVICE_NAME(s->topic->name));
}

static void describe_expired(const struct subject *s, struct model_cause *out)
{
    text_add(out->what, "%s gets expired records", s->topic->name);
    add_origin(s, out);
    if (s->traffic->detail != nullptr) {
        text_add(out->symptoms, "; %s", s->traffic->detail);
    }
    text_add(out->symptoms, ", so retention can delete them unread");
    text_add(out->remedy, "correct the timestamps of that producer");
    add_host(s, out->remedy);
    advice_add(out->remedy,
               "; to keep new records meanwhile: barnabas topic alter %s "
               "message.timestamp.type=LogAppendTime",
               ADVICE_NAME(s->topic->name));
}

static void describe_topic(const struct model *m, const struct model_topic *t,
                           struct model_cause *out)
{
    static void (*const describers[TRAFFIC_EXPIRED + 1])(
        const struct subject *, struct model_cause *) = {[TRAFFIC_QUIET] = describe_quiet,
                                                         [TRAFFIC_UNREAD] = describe_move,
                                                         [TRAFFIC_SURGE] = describe_surge,
                                                         [TRAFFIC_EXPIRED] = describe_expired};
    const struct unusual_traffic *traffic = traffic_of(t);
    char client[TEXT_MAX];
    char time[TEXT_MAX];
    ASSERT(traffic != nullptr && describers[traffic->change] != nullptr);
    text_format(client, "%.100s", client_label(traffic->client_id, TEXT_BUFFER));
    char *seconds = strrchr(time_format_near(traffic->since_ms, model_now_ms(m), time), ':');
    if (seconds != nullptr) {
        *seconds = '\0';
    }
    out->since_ms = traffic->since_ms;
    out->topic = t->name;
    out->client_id = traffic->client_id;
    cause_add_object(out, CAUSE_TOPIC, t->name, 0);
    describers[traffic->change](
        &(struct subject){t, traffic, traffic->client_id != nullptr ? client : nullptr, time}, out);
    group_diagnosis_disable_commands(out->what);
    group_diagnosis_disable_commands(out->symptoms);
}

struct dated_topic {
    const struct model_topic *topic;
    int64_t since_minute; /* The exact time varies a little from poll to poll. */
};

DEFINE_ORDER(by_recency, struct dated_topic, COMPARE(b->since_minute, a->since_minute),
             COMPARE(a->topic, b->topic));

static int describe_topics(const struct model *m, const struct model_reason *r,
                           struct model_cause *out)
{
    AUTO_FREE struct dated_topic *all = mem_array((size_t)m->topic_count + 1, sizeof *all);
    int count = 0;
    FOR_EACH(t, m->topics, m->topic_count) {
        const struct unusual_traffic *traffic = traffic_of(t);
        if (traffic != nullptr && model_reason_of_topic(r->id, t)) {
            all[count++] = (struct dated_topic){t, traffic->since_ms / USUAL_MINUTE_MS};
        }
    }
    ARRAY_SORT(all, count, by_recency);
    int listed = count <= MAX_LINES + 1 ? count : MAX_LINES;
    for (int i = 0; i < listed; i++) {
        out[i] = (struct model_cause){.reason = r->id, .severity = r->severity};
        describe_topic(m, all[i].topic, &out[i]);
    }
    if (listed == count) {
        return listed;
    }
    struct model_cause *rest = &out[listed];
    *rest = (struct model_cause){.reason = r->id, .severity = r->severity};
    text_add(rest->what, "%s other %s", TEXT_COUNT(count - listed), r->what);
    FOR_EACH(other, all + listed, MIN(count - listed, CAUSE_MAX_OBJECTS)) {
        text_add(rest->symptoms, "%s%s", other == all + listed ? "" : ", ", other->topic->name);
        cause_add_object(rest, CAUSE_TOPIC, other->topic->name, 0);
    }
    return listed + 1;
}

static bool has_change(const struct model_topic *t, enum traffic_change change)
{
    const struct unusual_traffic *traffic = traffic_of(t);
    return traffic != nullptr && traffic->change == change;
}

DEFINE_TEST(is_quiet, model_topic, t, has_change(t, TRAFFIC_QUIET));
DEFINE_TEST(is_unread, model_topic, t, has_change(t, TRAFFIC_UNREAD));
DEFINE_TEST(is_surging, model_topic, t, has_change(t, TRAFFIC_SURGE));
DEFINE_TEST(gets_expired_records, model_topic, t, has_change(t, TRAFFIC_EXPIRED));

/* clang-format off */
const struct health_condition traffic_conditions[] = {
    {.after = MODEL_REASON_HEALING,
        .key = "records_expired", .severity = MODEL_HEALTH_OK,
        .what = "topics that get expired records",
        .cause = "a producer's timestamps are older than the topic's retention",
        .advice = "correct the producer's timestamps, or raise retention.ms",
        .view = "topics", .name = "expiring",
        .application = "writing expired records", .fails_applications = true,
        .of_topic = gets_expired_records, .describe_each = describe_topics,
        .no_alert = "The owner of the application must act, not the operator."},
    {.after = MODEL_REASON_HEALING,
        .key = "writer_moved", .severity = MODEL_HEALTH_OK,
        .what = "topics written but not read",
        .cause = "a producer has left a topic with live readers for one that nobody reads",
        .advice = "check the topic's name in the producer",
        .view = "topics", .name = "unread", .application = "writing unread",
        .of_topic = is_unread, .describe_each = describe_topics,
        .no_alert = "The metrics do not name producers."},
    {.after = MODEL_REASON_HEALING,
        .key = "topic_quiet", .severity = MODEL_HEALTH_OK,
        .what = "topics gone quiet",
        .cause = "a steady topic with live readers gets no records, at a time when it usually does",
        .advice = "check its producer",
        .view = "topics", .name = "quiet", .application = "gone quiet",
        .of_topic = is_quiet, .describe_each = describe_topics,
        .no_alert = "The console learns each topic's usual pauses, which no metric has."},
    {.after = MODEL_REASON_GROUP_BEHIND,
        .key = "rate_surge", .severity = MODEL_HEALTH_OK,
        .what = "topics with a surge",
        .cause = "a topic gets many times the records that are usual at this time of the week",
        .advice = "check its producer for a loop or for retries",
        .view = "topics", .name = "surging", .application = "surging",
        .of_topic = is_surging, .describe_each = describe_topics,
        .no_alert = "The console learns each topic's usual bursts, which no metric has."},
    {},
};
/* clang-format on */
