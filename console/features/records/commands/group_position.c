#include "console/features/records/commands/group_position.h"

#include "common/wire/kafka_error.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/offset_fetch.h"
#include "console/client/admin_client.h"
#include "console/core/change_journal/change_journal.h"
#include "console/features/records/commands/write_guard.h"
#include "console/features/records/scan/topic_client.h"

enum {
    RETRY_MS = 200,
    MAX_FETCH_VERSION = 7, /* The last OffsetFetch version for a single group. */
    LAST_COMMIT_VERSION_BY_NAME = 9,
    UNKNOWN_TOPIC_MS = 3000, /* How long a coordinator may take to learn of a new topic. */
    NO_GENERATION = -1
};

static void note_code(struct group_position *g, enum kafka_error code)
{
    if (code != KAFKA_NONE) {
        g->code = code;
        err_set(&g->error, "%s",
                code == KAFKA_UNKNOWN_MEMBER_ID
                    ? "the group has members; stop them, or choose another group"
                    : kafka_error_name(code));
    }
}

static bool has_response(struct group_position *g, const struct client_result *result)
{
    if (result->response == NULL) {
        bool is_final =
            result->error == ERR_UNSUPPORTED || admin_client_auth_failed(g->session.client);
        g->code = is_final                            ? KAFKA_UNKNOWN_SERVER_ERROR
                  : result->kafka_error != KAFKA_NONE ? result->kafka_error
                                                      : KAFKA_REQUEST_TIMED_OUT;
        err_set(&g->error, "%s", result->error_message);
    }
    return result->response != NULL;
}

/* Repeats the request while its error is retriable, for up to --timeout. A topic that stays unknown
 * has been deleted. */
static bool call_coordinator(struct group_position *g, struct client_request request,
                             const char *verb)
{
    const char *group = g->options->records.group;
    uv_update_time(&g->session.loop);
    uint64_t start_ms = uv_now(&g->session.loop);
    for (;;) {
        g->code = KAFKA_NONE;
        g->error.text[0] = '\0';
        session_call(&g->session, cluster_coordinator(group), request);
        if (g->code == KAFKA_NONE) {
            return true;
        }
        bool is_topic_unknown =
            g->code == KAFKA_UNKNOWN_TOPIC_ID || g->code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        int64_t limit_ms = is_topic_unknown ? UNKNOWN_TOPIC_MS : g->options->timeout_ms;
        if (!kafka_error_retriable(g->code) ||
            (int64_t)(uv_now(&g->session.loop) - start_ms) >= limit_ms) {
            err_wrap(&g->error, "cannot %s the offsets of group %.200s", verb, group);
            return false;
        }
        uv_sleep(RETRY_MS);
    }
}

static void store_offset(struct group_position *g, int32_t partition, int64_t offset)
{
    if (partition >= g->offset_count) {
        g->offsets = mem_realloc(g->offsets, ((size_t)partition + 1) * sizeof *g->offsets);
    }
    while (partition >= g->offset_count) {
        g->offsets[g->offset_count++] = -1;
    }
    g->offsets[partition] = offset;
}

static void on_offsets(void *ctx, const struct client_result *result)
{
    struct group_position *g = ctx;
    const struct offset_fetch_response *response = result->response;
    if (!has_response(g, result)) {
        return;
    }
    note_code(g, response->error_code);
    FOR_EACH_ITEM(t, response->topics) {
        FOR_EACH(p, t->partitions.items, wire_str_is(t->name, g->topic) ? t->partitions.count : 0) {
            note_code(g, p->error_code);
            if (p->partition_index >= 0 && p->partition_index < ACTION_MAX_PARTITIONS) {
                store_offset(g, p->partition_index, p->committed_offset);
            }
        }
    }
}

bool group_position_open(struct group_position *g, const struct options *o, struct query *q)
{
    struct offset_fetch_request body = {.group_id = wire_str(o->records.group), .topics.count = -1};
    struct client_request request =
        client_request_of(WIRE_OFFSET_FETCH, &body, o->timeout_ms, on_offsets, g);
    request.min_version = 2; /* The first that returns all offsets of a group. */
    request.max_version = MAX_FETCH_VERSION;
    *g = (struct group_position){.options = o, .topic = q->topic};
    session_open(&g->session, NULL, NULL);
    if (session_connect(&g->session, &o->target, &g->error) != ERR_NONE ||
        !call_coordinator(g, request, "read") ||
        !write_guard_allows(o, admin_client_cluster_id(g->session.client), &g->error)) {
        return false;
    }
    q->start_offsets = g->offsets;
    q->start_offset_count = g->offset_count;
    q->is_continued = true;
    return true;
}

static void on_committed(void *ctx, const struct client_result *result)
{
    const struct offset_commit_response *response = result->response;
    if (has_response(ctx, result)) {
        FOR_EACH_ITEM(t, response->topics) {
            FOR_EACH_ITEM(p, t->partitions) {
                note_code(ctx, p->error_code);
            }
        }
    }
}

bool group_position_commit(struct group_position *g, const struct scanner *scanner, int count)
{
    LOCAL_ARENA(arena);
    const char *group = g->options->records.group;
    /* The id keeps these offsets from a new topic of the same name, whose first records the group
     * would skip. Brokers before Kafka 4.2 take only the name. */
    struct offset_commit_request_topic topic = {.name = wire_str(g->topic),
                                                .topic_id = scanner_client(scanner)->topic_id};
    ITEMS_RESERVE(&arena, topic.partitions, count);
    for (int i = 0; i < count; i++) {
        struct offset_commit_request_partition p = {.committed_leader_epoch = -1,
                                                    .committed_metadata = wire_str("")};
        if (scanner_next_offset(scanner, i, &p.partition_index, &p.committed_offset)) {
            topic.partitions.items[topic.partitions.count++] = p;
        }
    }
    if (topic.partitions.count == 0) {
        return true;
    }
    if (g->journal == NULL) {
        struct unplanned_change change = {
            "consume", TEXT_FORMAT("Consume %s as group %s", g->topic, group),
            "use `group reset` to move the offsets back", scanner_client(scanner)->cluster_id,
            g->options->target.bootstrap};
        g->journal = change_journal_begin_direct(&change, &g->error);
    }
    struct offset_commit_request body;
    wire_defaults(&wire_offset_commit_request, &body);
    body.group_id = wire_str(group);
    body.generation_id_or_member_epoch = NO_GENERATION;
    body.member_id = wire_str("");
    body.topics.items = &topic;
    body.topics.count = 1;
    struct client_request request =
        client_request_of(WIRE_OFFSET_COMMIT, &body, g->options->timeout_ms, on_committed, g);
    if (uuid_is_zero(&topic.topic_id)) {
        request.max_version = LAST_COMMIT_VERSION_BY_NAME;
    }
    return g->journal != NULL && call_coordinator(g, request, "commit");
}

void group_position_close(struct group_position *g)
{
    if (g->options != NULL) {
        change_journal_end_direct(g->journal,
                                  g->code == KAFKA_NONE            ? ACTION_DONE
                                  : kafka_error_retriable(g->code) ? ACTION_UNKNOWN
                                                                   : ACTION_PARTIAL,
                                  g->code == KAFKA_NONE ? "Committed the offsets" : g->error.text);
        session_close(&g->session);
        mem_free(g->offsets);
    }
}
