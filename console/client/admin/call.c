/* Happy path: copy the request, send it, copy the response, and list the results of its resources.
 *
 * Failure modes: without a response, the result has the transport's error and an empty response. A
 * request is repeated only if it merely reads, or if the broker has refused it. */
#include "console/client/admin/call.h"

#include <uv.h>

#include "common/wire/reflection.h"
#include "console/client/admin_client.h"

enum { RETRY_MS = 100, STORE_RETRY_MS = 250 };

struct pending_call {
    struct admin admin;
    struct admin_call call;
    void *body;                    /* The copy of call.body. */
    struct client_request request; /* Its timeout is the time that is left. */
    int64_t deadline_ms;
    struct admin_result *result;
    bool is_complete;
};

static int64_t monotonic_ms()
{
    return (int64_t)(uv_hrtime() / 1000000);
}

static void *copy_message(const struct wire_message *schema, const void *message,
                          struct arena *arena)
{
    void *copy = arena_alloc(arena, wire_message_size(schema));
    wire_value_copy(wire_value_of(schema, 0, copy), wire_value_view(schema, 0, message), arena);
    return copy;
}

void *admin_copy_response(const struct admin_result *result, struct arena *arena)
{
    return copy_message(result->api->response, result->response, arena);
}

/* Kafka's schemas have several names for the same thing. Returns NULL if `value` has none. */
static const void *find_field(struct wire_value value, const char *const names[])
{
    const void *found = nullptr;
    for (; found == nullptr && *names != nullptr; names++) {
        found = wire_value_field(value, *names).at;
    }
    return found;
}

#define FIELD_OR(value, type, fallback, ...)                                                       \
    ({                                                                                             \
        const type *found = find_field(value, (const char *const[]){__VA_ARGS__, nullptr});        \
        found != nullptr ? *found : (fallback);                                                    \
    })

static const char *text_of(struct wire_str text, const char *fallback)
{
    return text.size > 0 ? text.data : fallback;
}

/* `name` is that of the enclosing topic, or "". */
static struct admin_entry read_entry(struct wire_value value, const char *name)
{
    return (struct admin_entry){
        .name = text_of(FIELD_OR(value, struct wire_str, WIRE_STR_NULL, "name", "topic",
                                 "topic_name", "resource_name", "group_id", "member_id", "feature"),
                        name),
        .partition = FIELD_OR(value, int32_t, -1, "partition_index", "partition_id"),
        .code = (enum kafka_error)FIELD_OR(value, enum kafka_error, KAFKA_NONE, "error_code"),
        .message = text_of(FIELD_OR(value, struct wire_str, WIRE_STR_NULL, "error_message"), ""),
        .offset = FIELD_OR(value, int64_t, -1, "offset", "committed_offset"),
        .leader_epoch = FIELD_OR(value, int32_t, -1, "leader_epoch"),
        .metadata = text_of(FIELD_OR(value, struct wire_str, WIRE_STR_NULL, "metadata"), "")};
}

static void read_entries(struct admin_result *result, struct wire_value parent, const char *name,
                         const char *path, struct arena *arena)
{
    int length = (int)strcspn(path, ".");
    struct wire_value list = wire_value_field(parent, arena_printf(arena, "%.*s", length, path));
    ASSERT(list.at != nullptr);
    for (int32_t i = 0; i < wire_value_count(list); i++) {
        struct wire_value item = wire_value_item(list, i);
        struct admin_entry entry = read_entry(item, name);
        if (path[length] == '\0') {
            *PUSH_ITEM(arena, result->entries) = entry;
        } else {
            read_entries(result, item, entry.name, path + length + 1, arena);
        }
    }
}

static void read_response(const struct pending_call *p, const void *response)
{
    struct admin_result *result = p->result;
    const struct wire_message *schema = result->api->response;
    struct wire_value copy = wire_value_of(schema, WIRE_ALL_VERSIONS, result->response);
    wire_value_copy(copy, wire_value_view(schema, 0, response), p->admin.arena);
    struct admin_entry whole = read_entry(copy, "");
    result->code = whole.code;
    result->message = whole.message;
    if (p->call.entries != nullptr) {
        read_entries(result, copy, "", p->call.entries, p->admin.arena);
    }
    if (p->call.read != nullptr) {
        p->call.read(result, p->admin.arena);
    }
}

static void reset_result(const struct pending_call *p, const struct wire_api *api, void *response)
{
    memset(p->result, 0, p->call.result_bytes);
    wire_defaults(api->response, response);
    *p->result = (struct admin_result){.message = "",
                                       .has_entries = p->call.entries != nullptr,
                                       .api = api,
                                       .remedy = p->call.remedy,
                                       .response = response};
}

static void send_attempt(void *ctx)
{
    struct pending_call *p = ctx;
    reset_result(p, p->result->api, p->result->response);
    admin_client_send(p->admin.client, p->call.node, &p->request);
}

static bool should_repeat(const struct pending_call *p)
{
    if (p->call.reads_store && p->result->code == KAFKA_THROTTLING_QUOTA_EXCEEDED) {
        return true;
    }
    return p->admin.retries && admin_client_only_reads(&p->request) &&
           admin_may_recover(p->admin, p->result);
}

static void on_response(void *ctx, const struct client_result *from)
{
    struct pending_call *p = ctx;
    if (from->error == ERR_NONE) {
        read_response(p, from->response);
    } else {
        p->result->error = from->error;
        p->result->not_sent = from->not_sent;
        p->result->code = from->kafka_error;
        p->result->message = arena_strdup(p->admin.arena, from->error_message);
    }
    int pause_ms = p->call.reads_store ? STORE_RETRY_MS : RETRY_MS;
    p->request.timeout_ms = MIN(p->request.timeout_ms, p->deadline_ms - monotonic_ms()) - pause_ms;
    if (p->request.timeout_ms > pause_ms && should_repeat(p)) {
        admin_client_defer(p->admin.client, (uint64_t)pause_ms, send_attempt, p);
    } else if (p->admin.done != nullptr) {
        p->admin.done(p->admin.ctx, p->result);
    } else {
        p->is_complete = true;
        uv_stop(admin_client_loop(p->admin.client));
    }
}

static const void *adapt_body(void *ctx, int16_t version)
{
    const struct pending_call *p = ctx;
    p->call.adapt(p->body, version);
    return p->body;
}

static const struct wire_api *find_api(const struct wire_message *request)
{
    size_t count = 0;
    const struct wire_api *all = wire_api_all(&count);
    const struct wire_api *api = ARRAY_FIND(each, all, count, each->request == request);
    ASSERT(api != nullptr);
    return api;
}

static void run_until_complete(struct pending_call *p)
{
    uv_loop_t *loop = admin_client_loop(p->admin.client);
    uv_update_time(loop); /* The timeout starts now, not when the loop last ran. */
    send_attempt(p);
    while (!p->is_complete) {
        uv_run(loop, UV_RUN_DEFAULT);
    }
}

void *admin_call_send(struct admin admin, struct admin_call call)
{
    const struct wire_api *api = find_api(call.schema);
    call.result_bytes = MAX(call.result_bytes, sizeof(struct admin_result));
    call.node = admin.is_routed ? admin.node : call.node;
    call.node = call.node.kind == CLUSTER_ANY ? cluster_any() : call.node;
    call.node.group = arena_strdup_or_null(admin.arena, call.node.group);

    struct pending_call *p = arena_alloc(admin.arena, sizeof *p);
    *p = (struct pending_call){
        .admin = admin,
        .call = call,
        .body = call.borrows_body ? nullptr : copy_message(call.schema, call.body, admin.arena),
        .deadline_ms = monotonic_ms() + admin.timeout_ms,
        .result = arena_alloc(admin.arena, call.result_bytes)};
    p->request = client_request_of(api->key, call.borrows_body ? call.body : p->body,
                                   admin.timeout_ms, on_response, p);
    p->request.build_body = call.adapt != nullptr ? adapt_body : nullptr;
    p->request.min_version = call.min_version;
    if (call.below_version > 0) {
        p->request.max_version = (int16_t)(call.below_version - 1);
    }
    /* A broker would apply the change that it was only meant to check. */
    ASSERT(!admin.validate_only || admin_client_only_reads(&p->request));

    struct admin_result *result = p->result;
    reset_result(p, api, arena_alloc(admin.arena, wire_message_size(api->response)));
    if (admin.invalid_address != nullptr) {
        result->error = ERR_INVALID;
        result->not_sent = true;
        result->message = admin.invalid_address;
    } else if (admin.done != nullptr) {
        send_attempt(p);
    } else {
        run_until_complete(p);
    }
    return result;
}
