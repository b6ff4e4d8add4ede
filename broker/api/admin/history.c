#include "broker/api/admin/history.h"

#include "broker/api/handlers.h"
#include "broker/env/audit.h"
#include "broker/history/node_history.h"
#include "broker/history/summary.h"
#include "common/base/quantity.h"
#include "common/wire/messages/acknowledge_losses.h"
#include "common/wire/messages/describe_history.h"
#include "common/wire/messages/describe_statistics.h"

enum { PAGE_EVENTS_MAX = 1000, PAGE_BYTES_MAX = 512 << 10 };

static bool selects_name(const struct describe_history_request *query)
{
    return query->object_type != HISTORY_OBJECT_NONE && query->object_type != HISTORY_OBJECT_NODE;
}

static bool is_unacknowledged(const struct history_stored_event *event, const void *history)
{
    return event->loss > ((const struct node_history *)history)->state.acknowledged_loss;
}

static bool is_access(const struct history_stored_event *event)
{
    return history_kind_info(event->kind)->event_class == HISTORY_CLASS_ACCESS;
}

/* An event's principal is "PRINCIPAL" or "PRINCIPAL at ADDRESS". */
static bool is_of_principal(const struct history_stored_event *event, struct wire_str principal)
{
    static const char at[] = " at ";
    int32_t rest = event->principal.size - principal.size;
    if (wire_str_is(principal, "*")) {
        return event->principal.size > 0;
    }
    return rest >= 0 &&
           memcmp(event->principal.data, principal.data, (size_t)principal.size) == 0 &&
           (rest == 0 || (rest >= (int32_t)strlen(at) &&
                          memcmp(event->principal.data + principal.size, at, strlen(at)) == 0));
}

static bool is_selected(const struct describe_history_request *query,
                        const struct history_stored_event *event)
{
    if ((query->cursor > 0 && event->sequence > query->cursor) || event->time_ms < query->from_ms ||
        (query->until_ms != 0 && event->time_ms >= query->until_ms)) {
        return false;
    }
    if (query->principal.size > 0 ? !is_of_principal(event, query->principal) : is_access(event)) {
        return false;
    }
    if (selects_name(query)) {
        return event->object_type == query->object_type &&
               event_summary_covers(event, query->object_name);
    }
    return query->object_type == HISTORY_OBJECT_NONE || event->node_id == query->object_node_id;
}

static bool may_access(const struct request *request, enum acl_operation operation,
                       const struct history_stored_event *event, struct wire_str name)
{
    /* A request for these events has the right to read texts that name any object. */
    return is_access(event) ||
           api_is_allowed(request, operation,
                          event->object_type == HISTORY_OBJECT_GROUP ? ACL_GROUP : ACL_TOPIC, name);
}

/* These texts can name any object, setting or quota. */
static bool has_free_text(const struct history_stored_event *event)
{
    enum history_class event_class = history_kind_info(event->kind)->event_class;
    return event_class == HISTORY_CLASS_LOG ||
           (event_class == HISTORY_CLASS_CHANGES && event->names.count == 0);
}

static bool may_read_free_text(const struct request *request)
{
    return api_is_allowed(request, ACL_DESCRIBE_CONFIGS, ACL_CLUSTER, ACL_CLUSTER_NAME);
}

/* A text is about the first object. Those from the metadata log, which have a key, name none. */
static bool may_read_text(const struct request *request, const struct history_stored_event *event)
{
    /* The change of a group's offsets also names their topics. */
    if (event->kind == HISTORY_CHANGE && event->object_type == HISTORY_OBJECT_GROUP &&
        !may_read_free_text(request)) {
        return false;
    }
    return event->names.count == 0 || event->key >= 0 ||
           may_access(request,
                      event->kind == HISTORY_CONFIG_CHANGE ? ACL_DESCRIBE_CONFIGS : ACL_DESCRIBE,
                      event, event->names.items[0]);
}

/* A response may be encoded after the store has dropped the event. */
static struct wire_str copy_of(struct request *request, struct wire_str text)
{
    return wire_str(wire_str_dup(&request->arena, text));
}

/* Returns false if the caller may not see the event. `only_name` may be NULL.
 *
 * Changes of configs, quotas, policies, partition counts, replicas and offsets show their old and
 * new values. Passwords and unknown settings show none. */
static bool describe_event(struct request *request, const struct history_stored_event *event,
                           const struct wire_str *only_name,
                           struct describe_history_response_event *out)
{
    if (has_free_text(event) && !may_read_free_text(request)) {
        return false;
    }
    const struct history_kind_info *kind = history_kind_info(event->kind);
    *out = (struct describe_history_response_event){
        .sequence = event->sequence,
        .time_ms = event->time_ms,
        .kind = event->kind,
        .severity = (int8_t)kind->severity,
        .key = event->key,
        .node_id = event->node_id,
        .object_type = event->object_type,
        .name_count = event->name_hashes.count,
        .partition = event->partition,
        .count = event->count,
        .principal = copy_of(request, event->principal),
        .text = may_read_text(request, event)
                    ? copy_of(request, event->text)
                    : wire_str(arena_printf(&request->arena,
                                            "%s (not authorized to read the details)", kind->name)),
        .is_unacknowledged = is_unacknowledged(event, node_history_of(request->api->env))};
    const struct wire_str *names = only_name != NULL ? only_name : event->names.items;
    int32_t count = only_name != NULL ? 1 : event->names.count;
    API_RESERVE(request, out->names, count);
    FOR_EACH(name, names, count) {
        if (may_access(request, ACL_DESCRIBE, event, *name)) {
            out->names.items[out->names.count++] = copy_of(request, *name);
        }
    }
    /* Elections and losses are part of the cluster's health, even without their topics. */
    bool concerns_cluster = count == 0 || event->key >= 0 || event->loss > 0;
    return out->names.count > 0 || (only_name == NULL && concerns_cluster);
}

static void fill_page(struct request *request, const struct node_history *history,
                      struct describe_history_response *response)
{
    const struct describe_history_request *query = request->body;
    int32_t events_left =
        query->max_events > 0 ? MIN(query->max_events, PAGE_EVENTS_MAX) : PAGE_EVENTS_MAX;
    size_t bytes = 0;
    API_RESERVE(request, response->events, events_left);
    for (const struct event_entry *entry = event_store_previous(history->store, NULL);
         entry != NULL && entry->event.sequence > query->after_sequence;
         entry = event_store_previous(history->store, entry)) {
        if (!is_selected(query, &entry->event) ||
            (query->only_unacknowledged && !is_unacknowledged(&entry->event, history))) {
            continue;
        }
        if (events_left-- == 0 || bytes >= PAGE_BYTES_MAX) {
            response->next_cursor = entry->event.sequence;
            return;
        }
        bytes += entry->bytes + (size_t)query->object_name.size;
        response->events.count +=
            describe_event(request, &entry->event, selects_name(query) ? &query->object_name : NULL,
                           &response->events.items[response->events.count]);
    }
}

/* A missing event also stands for its repetitions in the following period. */
static int64_t access_from_ms(const struct node_history *history, struct wire_str principal,
                              int64_t since_ms)
{
    int64_t now_ms = env_timestamp_ms(history->env);
    int64_t dropped_ms = MIN(principal_gaps_until_ms(&history->store->gaps, principal), now_ms);
    int64_t complete_ms = dropped_ms > 0 ? MIN(dropped_ms + HISTORY_ACCESS_PERIOD_MS, now_ms) : 0;
    return since_ms > 0 ? MAX(since_ms, complete_ms) : -1;
}

void api_describe_history(struct request *request)
{
    const struct describe_history_request *query = request->body;
    const struct node_history *history = node_history_of(request->api->env);
    if (query->object_type < 0 || query->object_type > HISTORY_OBJECT_NODE) {
        api_respond_error(request, KAFKA_INVALID_REQUEST, "the object type is unknown");
        return;
    }
    if (query->principal.size > 0 &&
        api_authorize(request, ACL_DESCRIBE_CONFIGS, ACL_CLUSTER, ACL_CLUSTER_NAME) != KAFKA_NONE) {
        api_respond_error(request, KAFKA_CLUSTER_AUTHORIZATION_FAILED,
                          "the events of a principal need DescribeConfigs on the cluster");
        return;
    }
    struct describe_history_response *response = api_response(request);
    if (query->principal.size > 0) {
        response->logins_from_ms =
            access_from_ms(history, query->principal, history->state.logins_since_ms);
        response->topic_uses_from_ms =
            access_from_ms(history, query->principal, history->state.topic_uses_since_ms);
    }
    response->node_id = history->node_id;
    response->incarnation = history->incarnation;
    response->now_ms = env_timestamp_ms(history->env);
    response->begins_ms = history->state.begins_ms;
    response->dropped_until_ms = history->store->dropped_until_ms;
    if (history->store_error.text[0] != '\0') {
        response->store_error = copy_of(request, wire_str(history->store_error.text));
    }
    response->last_sequence = history->store->last_sequence;
    response->last_loss = history->state.last_loss;
    response->unacknowledged_losses = node_history_loss_count(history);
    fill_page(request, history, response);
    if (query->include_series) {
        node_series_describe(request, response);
    }
    request_respond(request, response);
}

void api_acknowledge_losses(struct request *request)
{
    const struct acknowledge_losses_request *body = request->body;
    struct node_history *history = node_history_of(request->api->env);
    if (body->incarnation != history->incarnation || body->last_loss > history->state.last_loss) {
        api_respond_error(request, KAFKA_INVALID_REQUEST,
                          "the broker has restarted or has no such loss; list its losses again");
        return;
    }
    if (body->last_loss > history->state.acknowledged_loss) {
        struct audit_batch audit = {0};
        audit_add(&audit, api_requester(request),
                  "acknowledged %" PRId64 " report%s of lost records on broker %d",
                  QUANTITY(body->last_loss - history->state.acknowledged_loss), history->node_id);
        node_history_acknowledge(history, body->last_loss);
        audit_write(history->env, &audit, true);
    }
    struct acknowledge_losses_response *response = api_response(request);
    response->unacknowledged_losses = node_history_loss_count(history);
    request_respond(request, response);
}

static bool is_start(const struct history_stored_event *event, UNUSED const void *ctx)
{
    return event->kind == HISTORY_NODE_STARTED;
}

/* `ctx` is the event of this process's start. */
static bool is_recent_start_or_crash(const struct history_stored_event *event, const void *ctx)
{
    enum { RECENT_MS = 300000 };
    const struct history_stored_event *start = ctx;
    return (event->kind == HISTORY_NODE_STARTED || event->kind == HISTORY_NODE_CRASHED) &&
           event->sequence < start->sequence && start->time_ms - event->time_ms < RECENT_MS;
}

/* A node that has run for two seconds may be in a crash loop, unless its history says otherwise. */
static bool has_started_calmly(const struct api_context *api, const struct node_history *history)
{
    enum { YOUNG_MS = 60000 };
    if (env_now_ms(api->env) - api->statistics.started_ms >= YOUNG_MS ||
        history->phase != NODE_HISTORY_OPEN) {
        return false;
    }
    const struct event_store *store = history->store;
    const struct history_stored_event *start =
        event_store_find(store, HISTORY_CLASS_NODES, is_start, NULL);
    return start != NULL &&
           event_store_find(store, HISTORY_CLASS_NODES, is_recent_start_or_crash, start) == NULL;
}

void api_history_fill_statistics(struct request *request,
                                 struct describe_statistics_response_broker *out)
{
    const struct node_history *history = node_history_of(request->api->env);
    out->history_sequence = history->store->last_sequence;
    out->has_started_calmly = has_started_calmly(request->api, history);
    if (node_history_loss_count(history) == 0) {
        return;
    }
    const struct history_stored_event *newest =
        event_store_find(history->store, HISTORY_CLASS_LOSSES, is_unacknowledged, history);
    if (newest == NULL) {
        newest = event_store_find(history->store, HISTORY_CLASS_NODES, is_unacknowledged, history);
    }
    struct describe_history_response_event event = {.text = wire_str("records were lost")};
    if (newest != NULL && describe_event(request, newest, NULL, &event) && event.key >= 0 &&
        event.names.count > 0) {
        event.text = wire_str(arena_printf(&request->arena, "%s (topic %s%s)", event.text.data,
                                           event.names.items[0].data,
                                           event.name_count > 1 ? " and others" : ""));
    }
    out->losses = arena_alloc(&request->arena, sizeof *out->losses);
    *out->losses = (struct describe_statistics_response_losses){node_history_loss_count(history),
                                                                event.time_ms, event.text};
}
