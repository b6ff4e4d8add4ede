#include "console/core/health/client_failures.h"

#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/clients.h"

enum { OUTDATED_MS = 30000 };

static const enum model_reason_id REASONS[CLIENT_FAILURE_KINDS] = {
    [CLIENT_FAILURE_LIMIT] = MODEL_REASON_LIMIT_EXHAUSTED,
    [CLIENT_FAILURE_FAILED_WRITE] = MODEL_REASON_WRITES_FAIL,
    [CLIENT_FAILURE_REJECTED_WRITE] = MODEL_REASON_WRITES_REJECTED,
    [CLIENT_FAILURE_DENIED] = MODEL_REASON_ACCESS_DENIED,
    [CLIENT_FAILURE_QUOTA] = MODEL_REASON_QUOTA_STARVES,
    [CLIENT_FAILURE_VERSION] = MODEL_REASON_UNSUPPORTED_REQUESTS,
    [CLIENT_FAILURE_LOGIN] = MODEL_REASON_FAILED_LOGINS,
    [CLIENT_FAILURE_TIMED_OUT_WRITE] = MODEL_REASON_WRITES_TIME_OUT,
    /* These writes succeed. They are judged for each topic, which can be muted. */
    [CLIENT_FAILURE_EXPIRED_WRITE] = MODEL_REASON_NONE};

/* These are more specific than the advice of the condition. */
static const struct {
    const char *error;
    const char *remedy;
} REMEDIES[] = {
    {"MESSAGE_TOO_LARGE", "send smaller batches, or raise the topic's max.message.bytes"},
    {"RECORD_LIST_TOO_LARGE", "send smaller batches, or raise the topic's segment.bytes"},
    {"INVALID_TIMESTAMP", "compare the producer's clock and timestamps with the broker's clock"},
    {"THROTTLING_QUOTA_EXCEEDED", "make the application reuse its producers; its idle ones are "
                                  "evicted gradually after 15 minutes"},
    {"UNKNOWN_TOPIC_OR_PARTITION", "create the topic, or correct its name in the client"},
    {"retention.ms", "correct the producer's timestamps, or raise the topic's retention.ms"},
    {"audit_backlog", "find out why the broker's log is read or written too slowly"},
    {"TLS", "if the client is yours, check its security.protocol and both sides' certificates"},
};

int client_failures_of_broker(const struct model *m, const struct model_broker *b)
{
    const struct broker_status *s = b->status;
    return s != NULL && m->taken_ms - s->read_ms <= OUTDATED_MS ? s->client_failure_count : 0;
}

enum model_reason_id client_failure_reason(const struct model_client_failure *f)
{
    bool is_caused_by_cluster = f->kind < CLIENT_FAILURE_REJECTED_WRITE;
    if (f->state < (is_caused_by_cluster ? CLIENT_FAILURE_BRIEF : CLIENT_FAILURE_REPEATED)) {
        return MODEL_REASON_NONE;
    }
    /* A rolling restart can repeat the cluster's own errors, and must raise no warning. */
    return is_caused_by_cluster && f->state != CLIENT_FAILURE_CONTINUOUS
               ? MODEL_REASON_RECENT_FAILURES
               : REASONS[f->kind];
}

enum model_reason_id client_failure_condition(const struct model_client_failure *f)
{
    return REASONS[f->kind];
}

const char *client_failure_remedy(const struct model_client_failure *f, const char *advice)
{
    const char *detail = text_or(f->detail, "");
    if (strstr(detail, "a PROXY protocol header") != NULL ||
        strstr(detail, "an HTTP request") != NULL) {
        return "correct the load balancer or the health check at that address";
    }
    int at = FIND_INDEX(i, ARRAY_LENGTH(REMEDIES),
                        strcmp(REMEDIES[i].error, text_or(f->error, "")) == 0);
    return at >= 0 ? REMEDIES[at].remedy : advice;
}

static bool outranks(const struct model_client_failure *a, const struct model_client_failure *b)
{
    return (a->user == NULL) != (b->user == NULL) ? a->user != NULL : a->count > b->count;
}

static int64_t find_failures(const struct model *m, enum model_reason_id reason,
                             const struct model_client_failure **worst)
{
    int64_t count = 0;
    FOR_EACH(b, m->brokers, m->broker_count) {
        for (int i = 0; i < client_failures_of_broker(m, b); i++) {
            const struct model_client_failure *f = &b->status->client_failures[i];
            if (client_failure_reason(f) == reason && (count++ == 0 || outranks(f, *worst))) {
                *worst = f;
            }
        }
    }
    return count;
}

int64_t client_failures_count(const struct model *m, enum model_reason_id reason)
{
    const struct model_client_failure *worst = NULL;
    return find_failures(m, reason, &worst);
}

const struct model_client_failure *client_failures_worst(const struct model *m,
                                                         enum model_reason_id reason)
{
    const struct model_client_failure *worst = NULL;
    (void)find_failures(m, reason, &worst);
    return worst;
}

/* Returns true if an application on the failure's host, and of its user if it has one, is connected
 * to any broker. */
static bool has_connections(const struct model *m, const struct model_client_failure *f)
{
    return m->clients != NULL && ARRAY_ANY(c, m->clients->items, m->clients->count,
                                           c->kind == CLIENT_APPLICATION && c->connections > 0 &&
                                               (f->user == NULL || str_equal(c->user, f->user)) &&
                                               str_equal(c->host, f->host));
}

bool client_failures_at_connection_limit(const struct model *m, const struct model_broker *b)
{
    for (int i = 0; i < client_failures_of_broker(m, b); i++) {
        const struct model_client_failure *f = &b->status->client_failures[i];
        const char *limit = text_or(f->error, "");
        bool limits_connections =
            strstr(limit, "max.connections") != NULL || strstr(limit, "open file limit") != NULL;
        /* The limit of a single address does not matter if that address is a stranger's. */
        if (limits_connections && f->state != CLIENT_FAILURE_ENDED &&
            (f->kind == CLIENT_FAILURE_LIMIT || has_connections(m, f))) {
            return true;
        }
    }
    return false;
}

const struct model_client_failure *client_failures_find_outdated_login(const struct model *m)
{
    FOR_EACH(b, m->brokers, m->broker_count) {
        for (int i = 0; i < client_failures_of_broker(m, b); i++) {
            const struct model_client_failure *f = &b->status->client_failures[i];
            if (client_failure_reason(f) == MODEL_REASON_FAILED_LOGINS && f->user != NULL &&
                has_connections(m, f)) {
                return f;
            }
        }
    }
    return NULL;
}

/* Appends a client's text so that it cannot pass for an advised command (advice.h). */
static void add_untrusted(char out[TEXT_MAX], const char *prefix, const char *text)
{
    size_t start = strlen(out);
    if (text != NULL) {
        text_add(out, "%s%s", prefix, TEXT_SAFE(text));
    }
    for (char *c = out + start; *c != '\0'; c++) {
        if (*c == '`' || starts_with(c, ": barnabas")) {
            *c = '?';
        }
    }
}

static bool is_write(const struct model_client_failure *f)
{
    return f->kind == CLIENT_FAILURE_FAILED_WRITE || f->kind == CLIENT_FAILURE_REJECTED_WRITE ||
           f->kind == CLIENT_FAILURE_TIMED_OUT_WRITE;
}

/* The leader returns these errors after it has appended the batch, and does not remove it. */
static bool may_be_stored(const struct model_client_failure *f)
{
    return f->kind == CLIENT_FAILURE_TIMED_OUT_WRITE ||
           str_equal(f->error, "NOT_ENOUGH_REPLICAS_AFTER_APPEND");
}

void client_failure_describe_harm(const struct model_client_failure *f, struct model_cause *out)
{
    if (f->kind == CLIENT_FAILURE_TIMED_OUT_WRITE && f->client_id != NULL) {
        out->what[0] = '\0';
        add_untrusted(out->what, "writes of ", f->client_id);
        text_add(out->what, "%s time out, and may be stored twice",
                 f->is_shared ? " and others" : "");
    }
}

void client_failure_describe(const struct model *m, const struct model_client_failure *f,
                             const char *advice, struct model_cause *out)
{
    int64_t count = client_failures_count(m, out->reason);
    const char *remedy = client_failure_remedy(f, advice);
    out->since_ms = f->first_ms;
    add_untrusted(out->what, " for client ", f->client_id);
    add_untrusted(out->what, f->client_id != NULL ? " of user " : " for user ", f->user);
    add_untrusted(out->what, " from ", f->host);
    text_add(out->what, "%s", f->is_shared ? " and others" : "");
    add_untrusted(out->symptoms, "", f->error);
    add_untrusted(out->symptoms, " for ", f->object);
    text_add(out->symptoms, " on broker %d, %s time%s", (int)f->broker, TEXT_COUNT(f->count),
             text_plural(f->count));
    cause_add_broker(out, f->broker);
    if (str_equal(f->error, "GROUP_AUTHORIZATION_FAILED")) {
        cause_add_object(out, CAUSE_GROUP, f->object, 0);
    } else if (is_write(f) || str_equal(f->error, "TOPIC_AUTHORIZATION_FAILED")) {
        cause_add_object(out, CAUSE_TOPIC, f->object, 0);
    }
    /* For the common errors of Produce, the broker's message only repeats the remedy. */
    if (may_be_stored(f)) {
        text_add(out->symptoms, "; the records may be stored, so retries without idempotence are "
                                "duplicates");
    } else if (f->kind != CLIENT_FAILURE_REJECTED_WRITE || remedy == advice) {
        add_untrusted(out->symptoms, "; ", f->detail);
    }
    text_format(out->remedy, "%s; see%s: barnabas client list --failures", remedy,
                count > 1 ? TEXT_FORMAT(" %s more", TEXT_COUNT(count - 1)) : "");
}
