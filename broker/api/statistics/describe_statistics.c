/* DescribeStatistics, a private API for the console. Its schema describes each field.
 *
 * Happy path: the handler fills the requested sections in slices, and stops when the response is
 * full. The cursor that it returns records where to continue, and what the client has seen.
 *
 * Failure modes: offsets whose coordinator is not confirmed in time are reported, but not listed as
 * confirmed. A cursor of another process, or a malformed one, lists everything again. So does the
 * first pass after an ACL change, because the client may now see other objects.
 *
 * The broker keeps nothing for a caller. Values are current and counters are cumulative, so
 * after a lost response the caller sends its previous cursor again. A group is never split
 * between responses. Objects that the caller may not describe are omitted, and no denial is
 * logged. The section of metrics needs Alter on the cluster.
 *
 * A controller listener serves all sections but partitions, groups, deliveries and mirrors. With
 * the private API Relay, a broker passes this request to any voter, even without a quorum, and
 * the voter authorizes the original client. */
#include "broker/api/handlers.h"
#include "broker/api/statistics/past_section.h"
#include "broker/api/statistics/sections.h"
#include "broker/metadata/security_entries.h"
#include "broker/metrics/client_table.h"
#include "broker/replica/statistics.h"
#include "broker/share/share.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_statistics.h"

enum { MAX_ENTRIES = 10000, MAX_MEMORY_BYTES = 8 << 20 };

static const struct section {
    int32_t bit;
    bool is_paged; /* Otherwise every response has the whole section. */
    void (*begin)(struct statistics_call *call);
    bool (*step)(struct statistics_call *call); /* May be NULL. */
} sections[] = {
    {STATISTICS_BROKER, false, statistics_begin_broker, NULL},
    {STATISTICS_PARTITIONS, true, statistics_begin_partitions, statistics_step_partitions},
    {STATISTICS_GROUPS, true, statistics_begin_groups, statistics_step_groups},
    {STATISTICS_DELIVERIES, true, statistics_begin_deliveries, statistics_step_deliveries},
    {STATISTICS_CLIENTS, false, statistics_begin_clients, NULL},
    {STATISTICS_MIRRORS, false, statistics_begin_mirrors, statistics_step_mirrors},
};

enum { SECTION_COUNT = ARRAY_LENGTH(sections) };

void api_statistics_apply(struct api_context *api, const struct image_delta *delta)
{
    struct api_statistics *statistics = &api->statistics;
    bool has_acl = api->authorizer != NULL &&
                   ARRAY_ANY(entry, delta->entries, delta->entry_count, entry->kind == IMAGE_ACL);
    bool has_new_topic = ARRAY_ANY(topic, delta->topics, delta->topic_count, (*topic)->created);
    /* A broker's state decides which replicas Metadata lists as offline. */
    statistics->topics_version += has_acl || delta->topic_count > 0 || delta->broker_count > 0;
    statistics->brokers_version += has_acl || delta->broker_count > 0;
    statistics->configs_version += has_acl || has_new_topic || delta->configs_count > 0;
    statistics->security_version += delta->entry_count > 0;
    if (has_acl && api->replicas != NULL) {
        struct change_table *changes = replicas_changes(api->replicas);
        change_table_invalidate(changes, changes->clock);
        groups_invalidate_changes(api->groups);
    }
    if (has_acl && api->shares != NULL) {
        struct change_table *changes = &shares_deliveries(api->shares)->entries;
        change_table_invalidate(changes, changes->clock);
    }
}

static struct change_cursor decode_position(struct wire_in *in)
{
    struct change_cursor position;
    position.since = wire_get_i64(in);
    position.started = wire_get_i64(in);
    position.next_slot = wire_get_i32(in);
    return position;
}

static struct statistics_cursor decode_cursor(struct wire_bytes bytes, int64_t incarnation)
{
    struct statistics_cursor cursor = {0};
    if (bytes.size <= 0) {
        return cursor;
    }
    struct wire_in in = wire_in_of(bytes.data, (size_t)bytes.size);
    bool is_ours = wire_get_i64(&in) == incarnation;
    cursor.finished_sections = wire_get_i32(&in);
    cursor.partitions = decode_position(&in);
    cursor.groups = decode_position(&in);
    cursor.deliveries = decode_position(&in);
    return is_ours && in.error == ERR_NONE && wire_in_left(&in) == 0
               ? cursor
               : (struct statistics_cursor){0};
}

static void encode_position(struct wire_out *out, const struct change_cursor *position)
{
    wire_put_i64(out, position->since);
    wire_put_i64(out, position->started);
    wire_put_i32(out, position->next_slot);
}

static struct wire_bytes encode_cursor(const struct statistics_call *call)
{
    struct wire_out out = {0};
    wire_put_i64(&out, call->request->api->statistics.incarnation);
    wire_put_i32(&out, call->response->has_more ? call->cursor.finished_sections : 0);
    encode_position(&out, &call->cursor.partitions);
    encode_position(&out, &call->cursor.groups);
    encode_position(&out, &call->cursor.deliveries);
    struct wire_bytes bytes = {arena_dup(&call->request->arena, out.bytes.data, out.bytes.size),
                               (int32_t)out.bytes.size};
    wire_out_free(&out);
    return bytes;
}

/* The times are read last, so that nothing in the response is newer than they are. */
static void respond(struct statistics_call *call)
{
    const struct api_context *api = call->request->api;
    struct describe_statistics_response *response = call->response;
    response->cursor = encode_cursor(call);
    response->incarnation = api->statistics.incarnation;
    response->now_ms = env_wall_ms(api->env);
    response->uptime_ms = env_now_ms(api->env) - api->statistics.started_ms;
    response->topics_version = api->statistics.topics_version;
    response->brokers_version = api->statistics.brokers_version;
    response->configs_version = api->statistics.configs_version;
    response->security_version = api->statistics.security_version;
    request_respond(call->request, response);
}

/* A response with no entry is never full, so that every call makes progress. */
static bool is_full(const struct statistics_call *call)
{
    const struct describe_statistics_request *body = call->request->body;
    int32_t limit =
        body->max_entries > 0 && body->max_entries < MAX_ENTRIES ? body->max_entries : MAX_ENTRIES;
    return !call->is_in_entry && call->entry_count > 0 &&
           (call->entry_count >= limit || call->request->arena.used_bytes >= MAX_MEMORY_BYTES);
}

/* Returns false if the section has nothing more to add to this response. */
static bool step_section(struct statistics_call *call, const struct section *section)
{
    const struct describe_statistics_request *body = call->request->body;
    /* The paged sections are served only on broker listeners. */
    if (!(body->sections & section->bit) ||
        (section->is_paged && call->request->context.listener == API_CONTROLLER) ||
        (section->is_paged && (call->cursor.finished_sections & section->bit))) {
        return false;
    }
    if (section->is_paged && is_full(call)) {
        call->response->has_more = true;
        return false;
    }
    if (!call->has_begun_section) {
        call->has_begun_section = true;
        section->begin(call);
        return true;
    }
    if (section->step != NULL && section->step(call)) {
        return true;
    }
    call->cursor.finished_sections |= section->bit;
    return false;
}

static bool step(struct request *request)
{
    struct statistics_call *call = request->state;
    while (call->section_index < SECTION_COUNT) {
        if (step_section(call, &sections[call->section_index])) {
            return true;
        }
        call->section_index++;
        call->has_begun_section = false;
    }
    respond(call);
    return false;
}

static void report_confirmation(struct request *request)
{
    struct statistics_call *call = request->state;
    call->response->confirmed_offsets_partitions.count = 0;
    for (int32_t partition = 0; partition < call->confirmation.partition_count; partition++) {
        if (offset_confirmation_covers(&call->confirmation, partition)) {
            *API_APPEND(request, call->response->confirmed_offsets_partitions) = partition;
        }
    }
    request_run_in_slices(request, step);
}

static void on_confirmation_done(struct offset_confirmation_round *round)
{
    request_yield(CONTAINER_OF(round, struct statistics_call, confirmation)->request,
                  report_confirmation);
}

static void cancel_confirmation(struct request *request)
{
    offset_confirmation_cancel_round(&((struct statistics_call *)request->state)->confirmation);
}

/* Only the first response of a pass waits. It does so before it reads anything, so that its
 * counters belong to its uptime_ms. */
static bool needs_confirmation(const struct statistics_call *call)
{
    const struct describe_statistics_request *body = call->request->body;
    return (body->sections & STATISTICS_GROUPS) != 0 &&
           call->request->context.listener != API_CONTROLLER &&
           call->cursor.finished_sections == 0 && call->cursor.partitions.started == 0 &&
           call->cursor.groups.started == 0;
}

void api_describe_statistics(struct request *request)
{
    const struct describe_statistics_request *body = request->body;
    if (body->max_entries < 0) {
        api_respond_error(request, KAFKA_INVALID_REQUEST,
                          "max_entries is negative; use 0 for the broker's limit");
        return;
    }
    if (request->api->quorum == NULL) {
        api_respond_error(request, KAFKA_BROKER_NOT_AVAILABLE, "the node is starting; retry later");
        return;
    }
    if (body->sections == STATISTICS_METRICS) {
        request->api->describe_metrics(request);
        return;
    }
    if (body->sections == STATISTICS_PAST) {
        statistics_describe_past(request);
        return;
    }
    struct statistics_call *call = arena_alloc(&request->arena, sizeof *call);
    call->request = request;
    call->response = api_response(request);
    call->cursor = decode_cursor(body->cursor, request->api->statistics.incarnation);
    call->may_describe_cluster =
        api_is_allowed(request, ACL_DESCRIBE, ACL_CLUSTER, ACL_CLUSTER_NAME);
    call->response->has_recent = body->recent_ms > 0;
    request->state = call;
    if (!needs_confirmation(call)) {
        request_run_in_slices(request, step);
        return;
    }
    call->confirmation.done = on_confirmation_done;
    request->cancel = cancel_confirmation;
    if (offset_confirmation_begin_round(&call->confirmation, request->api->groups,
                                        &request->arena)) {
        report_confirmation(request);
    }
}
