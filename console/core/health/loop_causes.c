/* Describes the nodes whose event loop stays nearly full. Each node measures what fills its loop
 * (broker/metrics/loop_profile.h); this file names the largest shares and chooses the advice. */
#include "console/core/health/condition_causes.h"

#include "common/base/utf8.h"
#include "common/wire/message_keys.h"
#include "common/wire/node_conditions.h"
#include "common/wire/wire.h"
#include "console/core/snapshot/clients.h"

enum {
    MAX_CAUSES = 3,
    MAX_NAMED = 3,
    MAX_CLIENT_BYTES = 50,
    MAX_TOPIC_BYTES = 100,
    /* From this size on, a batch costs its bytes, and a larger one saves little. */
    LARGE_BYTES = 64 << 10,
    QUOTA_MIN_PERCENT = 25 /* A quota for a lighter client would not relieve the loop. */
};

static bool is_client(const struct health_share *share)
{
    return share->kind == LOOP_SHARE_CLIENT || share->kind == LOOP_SHARE_CLIENT_IDS;
}

/* Returns the largest share that is not a topic's, or NULL. */
static const struct health_share *largest_work(const struct health_report *report)
{
    return ARRAY_FIND(share, report->shares, report->share_count, share->kind != LOOP_SHARE_TOPIC);
}

static bool is_filled_by_client(const struct health_report *report)
{
    return largest_work(report) != NULL && is_client(largest_work(report));
}

/* Formats "orders", "producer-7 and 299 more" or "other ids of alice", and returns `out`. */
static char *name_clients(const struct health_share *share, char out[TEXT_MAX])
{
    bool has_several_ids = share->kind == LOOP_SHARE_CLIENT_IDS;
    if (has_several_ids && share->name[0] == '\0') {
        return share->user[0] != '\0' ? text_format(out, "other ids of %.40s", share->user)
                                      : text_format(out, "ids of several users");
    }
    const char *label = client_label(share->name, TEXT_BUFFER);
    size_t size = utf8_prefix_size(label, strlen(label), MAX_CLIENT_BYTES);
    text_format(out, "%.*s%s", (int)size, label, label[size] != '\0' ? "..." : "");
    if (has_several_ids && share->client_count > 1) {
        text_add(out, " and %s more", TEXT_COUNT(share->client_count - 1));
    }
    return out;
}

static const char *api_name_of(const struct health_share *share)
{
    const struct wire_api *api = wire_api_of((int16_t)share->api_key);
    return api != NULL ? api->name : "unknown";
}

/* Returns true if `other` is the same client's share for another API. */
static bool is_same_client(const struct health_share *share, const struct health_share *other)
{
    return other != share && is_client(share) && is_client(other) &&
           str_equal(other->user, share->user) && str_equal(other->name, share->name);
}

/* Appends "; client orders 61%, logins 20%". */
static void add_work(const struct health_report *report, char out[TEXT_MAX])
{
    static const char *const names[LOOP_SHARE_KINDS] = {
        [LOOP_SHARE_FOLLOWERS] = "followers' fetches",
        [LOOP_SHARE_COPYING] = "copying from other leaders",
        [LOOP_SHARE_LOGINS] = "logins",
        [LOOP_SHARE_OTHER] = "work other than requests"};
    int count = 0;
    FOR_EACH(share, report->shares, report->share_count) {
        if (share->kind != LOOP_SHARE_TOPIC && count++ < MAX_NAMED) {
            bool repeats =
                ARRAY_ANY(other, report->shares, report->share_count, is_same_client(share, other));
            text_add(out, "%s%s%s %d%%%s%s", count == 1 ? "; " : ", ",
                     is_client(share) ? "client " : "",
                     is_client(share) ? name_clients(share, TEXT_BUFFER) : names[share->kind],
                     share->percent, repeats ? " for " : "", repeats ? api_name_of(share) : "");
        }
    }
}

/* Formats "alice at 10.0.0.7 and 2 more" or "several users", and returns `out`. */
static char *name_origin(const struct health_share *share, char out[TEXT_MAX])
{
    if (share->user[0] == '\0') {
        return text_format(out, "several users");
    }
    text_format(out, "%.60s at %.46s", share->user, share->host);
    if (share->kind == LOOP_SHARE_CLIENT && share->client_count > 1) {
        text_add(out, " and %s more", TEXT_COUNT(share->client_count - 1));
    }
    return out;
}

/* Appends "; orders (alice at 10.0.0.7) sends 41,000 batches/s of 270 B" for the first clients. A
 * narrow screen cuts the text short, so this follows the shares. */
static void add_requests(const struct health_report *report, char out[TEXT_MAX])
{
    int count = 0;
    FOR_EACH(share, report->shares, report->share_count) {
        if (share->kind == LOOP_SHARE_TOPIC || count++ >= MAX_NAMED || !is_client(share)) {
            continue;
        }
        char *text =
            TEXT_FORMAT("; %s (%s) send%s %s ", name_clients(share, TEXT_BUFFER),
                        name_origin(share, TEXT_BUFFER),
                        share->kind == LOOP_SHARE_CLIENT ? "s" : "", TEXT_COUNT(share->per_second));
        if (share->api_key == WIRE_PRODUCE) {
            text_add(text, "batches/s of %s", TEXT_SIZE(share->mean_bytes));
        } else {
            text_add(text, "%s requests/s", api_name_of(share));
        }
        if (strlen(out) + strlen(text) < TEXT_MAX) {
            text_add(out, "%s", text);
        }
    }
}

static void add_topics(const struct model *m, const struct health_report *report,
                       struct model_cause *c)
{
    int count = 0;
    FOR_EACH(share, report->shares, report->share_count) {
        if (share->kind == LOOP_SHARE_TOPIC && count++ < MAX_NAMED) {
            const struct model_topic *t = model_find_topic(m, share->topic);
            text_add(c->symptoms, "%stopic %.*s%s %d%%", count == 1 ? "; " : ", ", MAX_TOPIC_BYTES,
                     share->topic, strlen(share->topic) > MAX_TOPIC_BYTES ? "..." : "",
                     share->percent);
            cause_add_object(c, CAUSE_TOPIC, t == NULL ? NULL : t->name, 0);
        }
    }
}

static bool is_for_transactions(const struct health_share *share)
{
    int key = share->api_key;
    return key == WIRE_ADD_PARTITIONS_TO_TXN || key == WIRE_ADD_OFFSETS_TO_TXN ||
           key == WIRE_TXN_OFFSET_COMMIT || key == WIRE_END_TXN || key == WIRE_WRITE_TXN_MARKERS;
}

static const char keep_connections[] = "let the clients keep their connections open";

/* These return what would make the work cheaper, or NULL if it is as cheap as it gets. */

static const char *advice_for_client(const struct health_report *report,
                                     const struct health_share *share)
{
    /* Each commit sends the open batches, so a longer linger.ms would not enlarge them. */
    if (is_for_transactions(share) ||
        (share->api_key == WIRE_PRODUCE &&
         ARRAY_ANY(other, report->shares, report->share_count,
                   is_same_client(share, other) && is_for_transactions(other)))) {
        return "let the producers put more records into each transaction";
    }
    bool is_small = share->mean_bytes < LARGE_BYTES;
    switch (share->api_key) {
    case WIRE_PRODUCE:
        return is_small ? "raise the producer's linger.ms and batch.size" : NULL;
    case WIRE_FETCH:
        return is_small ? "raise the consumer's fetch.min.bytes and fetch.max.wait.ms" : NULL;
    case WIRE_API_VERSIONS: /* A client sends it once on each connection. */
        return keep_connections;
    case WIRE_SHARE_FETCH:
    case WIRE_SHARE_ACKNOWLEDGE:
        return "let the consumer fetch and acknowledge more records at a time";
    case WIRE_OFFSET_COMMIT:
        return "let the consumer commit less often";
    case WIRE_METADATA:
        return "let the client ask for metadata less often, and only for its own topics";
    default:
        return "find out why the client repeats this request";
    }
}

static const char *advice_for(const struct health_report *report, const struct health_share *share)
{
    switch (share->kind) {
    case LOOP_SHARE_FOLLOWERS:
        return "if a reassignment is running, throttle it";
    case LOOP_SHARE_COPYING:
        return "raise linger.ms and batch.size for the producers of these topics";
    case LOOP_SHARE_LOGINS:
        return keep_connections;
    case LOOP_SHARE_OTHER:
        return "look for clients that keep reconnecting, and read the node's log";
    default:
        return advice_for_client(report, share);
    }
}

/* Proposes the quota that limits the client's work. A request quota counts only the time in the
 * handlers, which is a small part of what a producer or a new connection costs. */
static void advise_quota(const struct health_share *share, bool is_alternative,
                         char remedy[TEXT_MAX])
{
    if (share->api_key == WIRE_API_VERSIONS) {
        text_add(remedy, "or give its address a quota for connections; ");
        return;
    }
    bool produces = share->api_key == WIRE_PRODUCE;
    const char *command = client_flood_quota_command(
        share->user, share->name, produces ? CLIENT_BYTES_IN : CLIENT_REQUESTS, TEXT_BUFFER);
    const char *now =
        produces ? TEXT_FORMAT(" (it now sends %s/s)",
                               TEXT_SIZE((int64_t)MIN(
                                   (double)share->per_second * (double)share->mean_bytes, 1e15)))
                 : "";
    advice_add(remedy, "%s%s%s; ", is_alternative ? "or " : "",
               command != NULL ? TEXT_FORMAT("limit it: %sLIMIT", command)
               : produces      ? "give it a produce quota"
                               : "give it a request quota",
               now);
}

static void advise(const struct model *m, const struct model_reason *r,
                   const struct health_report *report, struct model_cause *c)
{
    const struct health_share *share = largest_work(report);
    const struct health_share *client =
        ARRAY_FIND(s, report->shares, report->share_count, is_client(s));
    /* Replicating commits can cost more than handling them, but only their client can send fewer.
     */
    if (client != NULL && client->percent >= QUOTA_MIN_PERCENT &&
        share->kind == LOOP_SHARE_FOLLOWERS) {
        share = client;
    }
    const char *advice = share == NULL ? NULL : advice_for(report, share);
    if (advice != NULL) {
        text_add(c->remedy, "%s; ", advice);
    }
    /* Without a client id, the quota would also limit the user's other applications. */
    if (share != NULL && share->kind == LOOP_SHARE_CLIENT && share->name[0] != '\0' &&
        share->percent >= QUOTA_MIN_PERCENT && !share->is_node) {
        advise_quota(share, advice != NULL, c->remedy);
    }
    text_add(c->remedy, "%s%s", c->remedy[0] != '\0' ? "otherwise " : "", r->advice);
    const struct model_broker *b = model_find_broker(m, report->node);
    if (b != NULL && b->overload_percent > 0) {
        cause_propose(c, ADVICE_BALANCE_TRAFFIC, "; to spread its leaders",
                      "barnabas cluster balance-leaders --by traffic");
    }
}

static bool have_same_origin(const struct health_report *x, const struct health_report *y)
{
    const struct health_share *a = largest_work(x);
    const struct health_share *b = largest_work(y);
    return a == NULL || b == NULL
               ? a == b
               : a->kind == b->kind && a->api_key == b->api_key && str_equal(a->user, b->user) &&
                     (a->kind != LOOP_SHARE_CLIENT || str_equal(a->name, b->name));
}

/* Nodes that a client fills come before those that only follow, and then the lowest id. */
DEFINE_ORDER(compare_reports, struct health_report,
             COMPARE(is_filled_by_client(b), is_filled_by_client(a)), COMPARE(a->node, b->node));

static bool applies(const struct model *m, const struct health_report *report)
{
    return health_report_is_current(m, report, node_condition_rules[NODE_LOOP_FULL].key);
}

bool loop_is_full(const struct model *m, int32_t node)
{
    return ARRAY_ANY(report, m->reports, m->report_count,
                     report->node == node && applies(m, report));
}

int loop_describe_causes(const struct model *m, const struct model_reason *r,
                         struct model_cause *out)
{
    AUTO_FREE struct health_report *reports =
        mem_array((size_t)m->report_count + 1, sizeof *reports);
    int report_count = 0;
    FOR_EACH(report, m->reports, m->report_count) {
        if (applies(m, report)) {
            reports[report_count++] = *report;
        }
    }
    ARRAY_SORT(reports, report_count, compare_reports);
    const struct health_report *described[MAX_CAUSES];
    int node_counts[MAX_CAUSES] = {0};
    int count = 0;
    FOR_EACH(report, reports, report_count) {
        int i = 0;
        /* The last cause also counts the nodes that do not fit. */
        while (i < count && i < MAX_CAUSES - 1 && !have_same_origin(described[i], report)) {
            i++;
        }
        if (i == count) {
            described[count] = report;
            out[count++] = (struct model_cause){r->id, r->severity, .since_ms = r->since_ms,
                                                .is_reported = !is_filled_by_client(report)};
        }
        node_counts[i]++;
        cause_add_broker(&out[i], report->node);
    }
    for (int i = 0; i < count; i++) {
        text_add(out[i].what, "node %d %s", (int)described[i]->node,
                 node_condition_rules[NODE_LOOP_FULL].text);
        if (node_counts[i] > 1) {
            text_add(out[i].what, " (and %d more)", node_counts[i] - 1);
        }
        text_add(out[i].symptoms, "%.100s", described[i]->detail);
        cause_add_quoted(&out[i], m, described[i]->detail);
        add_work(described[i], out[i].symptoms);
        add_topics(m, described[i], &out[i]);
        add_requests(described[i], out[i].symptoms);
        advise(m, r, described[i], &out[i]);
    }
    return count;
}
