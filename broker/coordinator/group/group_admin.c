/* The group admin APIs: ListGroups, DescribeGroups and DeleteGroups. They run in slices, so
 * the entries of a response can be from different moments. */
#include "broker/coordinator/group/group_internal.h"
#include "broker/coordinator/runtime/coordinator_audit.h"
#include "broker/env/audit.h"
#include "common/base/utf8.h"
#include "common/wire/acl_operations.h"
#include "common/wire/messages/delete_groups.h"
#include "common/wire/messages/describe_groups.h"
#include "common/wire/messages/list_groups.h"

/* Limits a group ID in an error message, so that the message fits in a protocol string. */
enum { GROUP_ID_SHOWN_MAX = 1024 };

static struct wire_str trim(struct wire_str text)
{
    while (text.size > 0 && (unsigned char)text.data[0] <= ' ') {
        text.data++;
        text.size--;
    }
    while (text.size > 0 && (unsigned char)text.data[text.size - 1] <= ' ') {
        text.size--;
    }
    return text;
}

static bool equals_ignoring_case(struct wire_str text, const char *name)
{
    return text.size == (int32_t)strlen(name) &&
           strncasecmp(text.data, name, (size_t)text.size) == 0;
}

/* Returns a bit for the first group type or state with this name, ignoring case, or else 0. */
static uint64_t filter_bit(struct wire_str name)
{
    name = equals_ignoring_case(name, "not_ready") ? wire_str("NotReady") : name; /* As in Kafka. */
    uint64_t bit = 1;
    for (const struct group_type *const *type = all_group_types; *type != NULL; type++, bit <<= 1) {
        if (equals_ignoring_case(name, (*type)->name)) {
            return bit;
        }
        for (const char *const *state = (*type)->states; *state != NULL; state++) {
            bit <<= 1;
            if (equals_ignoring_case(name, *state)) {
                return bit;
            }
        }
    }
    return 0;
}

/* A state or type filter of ListGroups. An empty one selects every value. */
struct filter {
    const struct wire_str *entries;
    int32_t count;
    int32_t read_count;
    uint64_t bits;
};

static bool read_filter_entry(struct filter *filter)
{
    if (filter->read_count >= filter->count) {
        return false;
    }
    filter->bits |= filter_bit(trim(filter->entries[filter->read_count++]));
    return true;
}

static bool filter_selects(const struct filter *filter, const char *value)
{
    if (filter->count <= 0) {
        return true;
    }
    uint64_t bit = filter_bit(wire_str(value));
    ASSERT(bit != 0);
    return (filter->bits & bit) != 0;
}

struct group_listing {
    struct groups *service;
    struct filter states;
    struct filter types;
    struct coordinator_listing position;
};

/* Visits one group. Returns false at the end. */
static bool list_next_group(struct coordinator_call *call)
{
    const struct list_groups_request *request = call->request;
    struct list_groups_response *response = call->response;
    struct group_listing *listing = call->state;
    const struct group *group =
        coordinator_listing_next(&listing->service->coordinator, &listing->position);
    if (group == NULL || (call->may_describe_group != NULL &&
                          !call->may_describe_group(call, wire_str(group->id)))) {
        return group != NULL;
    }
    struct group_summary summary = group->type->summarize(group);
    if (filter_selects(&listing->states, summary.state) &&
        filter_selects(&listing->types, group->type->name)) {
        __typeof__(response->groups.items) out = PUSH_ITEM(call->arena, response->groups);
        out->group_id = coordinator_call_str(call, group->id);
        out->protocol_type = coordinator_call_str(call, summary.protocol_type);
        out->group_state = wire_str(summary.state);
        out->group_type = wire_str(group->type->name);
        out->owner_id = request->include_owners && call->may_describe_group == NULL
                            ? memory_owner_id(group->offsets.charge.owned.account)
                            : 0;
    }
    return true;
}

static void continue_listing(struct coordinator_call *call)
{
    struct list_groups_response *response = call->response;
    struct group_listing *listing = call->state;
    while (read_filter_entry(&listing->states) || read_filter_entry(&listing->types) ||
           list_next_group(call)) {
        if (scheduler_turn_is_over(listing->service->env)) {
            coordinator_call_yield(call, listing->service->env, continue_listing);
            return;
        }
    }
    response->error_code =
        listing->position.incomplete ? KAFKA_COORDINATOR_LOAD_IN_PROGRESS : KAFKA_NONE;
    coordinator_call_done(call);
}

static void cancel_listing(struct coordinator_call *call)
{
    struct group_listing *listing = call->state;
    shard_scan_end(&listing->position.scan);
}

void group_list(struct groups *service, struct coordinator_call *call)
{
    const struct list_groups_request *request = call->request;
    struct group_listing *listing = arena_alloc(call->arena, sizeof *listing);
    *listing = (struct group_listing){
        .service = service,
        .states = {.entries = request->states_filter.items, .count = request->states_filter.count},
        .types = {.entries = request->types_filter.items, .count = request->types_filter.count}};
    call->state = listing;
    call->cancel = cancel_listing;
    continue_listing(call);
}

struct wire_str group_not_found_message(struct coordinator_call *call, struct group_shard *shard,
                                        struct wire_str id, const char *type_name)
{
    int shown = (int)utf8_prefix_size(id.data, (size_t)id.size, GROUP_ID_SHOWN_MAX);
    if (group_find(shard, id) == NULL) {
        return wire_str(arena_printf(call->arena, "Group %.*s not found.", shown, id.data));
    }
    return wire_str(
        arena_printf(call->arena, "Group %.*s is not a %s group.", shown, id.data, type_name));
}

static void describe_one(struct coordinator_call *call, struct describe_groups_response_group *out)
{
    struct group_loop *loop = call->state;
    struct wire_str id = out->group_id;
    struct group_shard *shard = groups_find_shard(loop->service, id, &out->error_code);
    if (shard == NULL) {
        return;
    }
    struct group *group = group_find(shard, id);
    if (group == NULL || strcmp(group->type->name, "classic") != 0) {
        out->group_state = wire_str("Dead");
        if (call->api_version >= 6) { /* From v6, an unknown group is an error (KIP-1043). */
            out->error_code = KAFKA_GROUP_ID_NOT_FOUND;
            out->error_message = group_not_found_message(call, shard, id, "classic");
        }
        return;
    }
    if (group_loop_is_repeated(loop, id)) {
        out->error_code = KAFKA_INVALID_REQUEST;
        return;
    }
    struct group_summary summary = group->type->summarize(group);
    out->group_state = wire_str(summary.state);
    out->protocol_type = coordinator_call_str(call, summary.protocol_type);
    if (group->type->describe_members != NULL) {
        group->type->describe_members(group, call, out);
    }
}

static bool describe_entry(struct coordinator_call *call)
{
    const struct describe_groups_request *request = call->request;
    struct describe_groups_response *response = call->response;
    struct group_loop *loop = call->state;
    struct describe_groups_response_group *out = &response->groups.items[loop->index];
    out->group_id = request->groups.items[loop->index];
    out->error_message = WIRE_STR_NULL;
    describe_one(call, out);
    out->authorized_operations =
        kafka_operations(request->include_authorized_operations && out->error_code == KAFKA_NONE,
                         KAFKA_GROUP_OPERATIONS);
    return true;
}

void group_describe(struct groups *service, struct coordinator_call *call)
{
    const struct describe_groups_request *request = call->request;
    struct describe_groups_response *response = call->response;
    ALLOC_ITEMS(call->arena, response->groups, request->groups.count);
    group_loop_new(service, call, sizeof(struct group_loop), request->groups.count, describe_entry);
    group_loop_run(call);
}

/* A result that depends on the commit of a shard's records. */
struct pending_result {
    enum kafka_error *error;
    struct coordinator_shard *shard;
    struct pending_result *same_shard;
    struct pending_result *next_shard; /* Used only in the first result of each shard. */
};

struct shard_audit {
    struct coordinator_shard *shard;
    int64_t start_offset;
    struct audit_batch batch;
    struct shard_audit *next;
};

struct group_deletion {
    struct group_loop loop;
    bool in_progress;  /* A part of the current group's offsets has been deleted. */
    bool is_preparing; /* The current group's type has delayed the request with `wait`. */
    struct group_wait wait;
    struct pending_result *pending; /* The results of the current slice. */
    struct shard_audit *audits;     /* The audit lines of the current slice. */
    const char *requester;
};

static void defer_result(struct coordinator_call *call, struct coordinator_shard *shard,
                         enum kafka_error *error)
{
    struct group_deletion *deletion = call->state;
    struct pending_result **first = &deletion->pending;
    while (*first != NULL && (*first)->shard != shard) {
        first = &(*first)->next_shard;
    }
    struct pending_result *result = arena_alloc(call->arena, sizeof *result);
    *result =
        (struct pending_result){error, shard, *first, *first != NULL ? (*first)->next_shard : NULL};
    *first = result;
}

static void fail_results(void *first, enum kafka_error error)
{
    for (const struct pending_result *result = first; result != NULL; result = result->same_shard) {
        *result->error = error;
    }
}

/* One wait for each group would be as much work as the deletions, all in one turn. */
static void await_results(struct coordinator_call *call)
{
    struct group_deletion *deletion = call->state;
    for (; deletion->audits != NULL; deletion->audits = deletion->audits->next) {
        struct shard_audit *audit = deletion->audits;
        coordinator_audit(audit->shard, &audit->batch, audit->start_offset, KAFKA_NONE);
    }
    for (; deletion->pending != NULL; deletion->pending = deletion->pending->next_shard) {
        coordinator_call_await_part(call, deletion->pending->shard, fail_results,
                                    deletion->pending);
    }
}

/* Each part of a large group is audited, because the coordinator may fail before the last one. */
static enum kafka_error remove_and_audit(struct coordinator_call *call, struct group *group,
                                         struct wire_str id, bool *finished)
{
    struct group_deletion *deletion = call->state;
    struct coordinator_shard *shard = &group->shard->base;
    int64_t start_offset = coordinator_end_offset(shard);
    enum kafka_error error = group_removal_step(group, call, finished);
    if (coordinator_end_offset(shard) == start_offset) {
        return error;
    }
    struct shard_audit **audit = &deletion->audits;
    while (*audit != NULL && (*audit)->shard != shard) {
        audit = &(*audit)->next;
    }
    if (*audit == NULL) {
        *audit = arena_alloc(call->arena, sizeof **audit);
        **audit = (struct shard_audit){.shard = shard, .start_offset = start_offset};
    }
    audit_about(&(*audit)->batch, HISTORY_CHANGE, HISTORY_OBJECT_GROUP, id.data, (size_t)id.size);
    audit_add(&(*audit)->batch, deletion->requester, "deleted %sgroup %.*s",
              *finished && error == KAFKA_NONE ? "" : "some offsets of ", (int)id.size, id.data);
    return error;
}

/* A group that is listed twice gets only one result, because the second would report the deleted
 * group as not found. */
static bool delete_entry(struct coordinator_call *call)
{
    const struct delete_groups_request *request = call->request;
    struct delete_groups_response *response = call->response;
    struct group_deletion *deletion = call->state;
    struct groups *service = deletion->loop.service;
    struct wire_str id = request->groups_names.items[deletion->loop.index];
    if (!deletion->in_progress && !deletion->is_preparing &&
        group_loop_is_repeated(&deletion->loop, id)) {
        return true;
    }
    __typeof__(response->results.items) out = &response->results.items[response->results.count];
    out->group_id = id;
    out->error_message = WIRE_STR_NULL;
    struct group_shard *shard = NULL;
    struct group *group = NULL;
    if (deletion->in_progress) {
        group = group_removal_find(service, call, id);
        shard = group != NULL ? group->shard : NULL;
        out->error_code = KAFKA_NOT_COORDINATOR;
    } else if (deletion->is_preparing && deletion->wait.error != KAFKA_NONE) {
        out->error_code = deletion->wait.error;
    } else {
        shard = groups_find_shard(service, id, &out->error_code);
        group = group_find(shard, id);
    }
    bool finished = true;
    deletion->is_preparing = false;
    deletion->wait = (struct group_wait){.call = call, .resume = group_loop_run};
    if (group != NULL && !group->type->summarize(group).empty) {
        out->error_code = KAFKA_NON_EMPTY_GROUP;
    } else if (group != NULL && group->type->prepare_deletion != NULL &&
               !group->type->prepare_deletion(group, &deletion->wait)) {
        deletion->is_preparing = deletion->loop.is_suspended = true;
        return false;
    } else if (deletion->wait.error != KAFKA_NONE) {
        out->error_code = deletion->wait.error;
    } else if (group != NULL) {
        out->error_code = remove_and_audit(call, group, id, &finished);
    } else if (shard != NULL) {
        out->error_code = KAFKA_GROUP_ID_NOT_FOUND;
    }
    /* "Not found" waits too, because it may be due to a deletion that is not committed yet. */
    if (finished && shard != NULL && out->error_code != KAFKA_NON_EMPTY_GROUP) {
        defer_result(call, &shard->base, &out->error_code);
    }
    deletion->in_progress = !finished;
    response->results.count += finished;
    return finished;
}

static void end_deletion(struct coordinator_call *call)
{
    const struct delete_groups_request *request = call->request;
    struct group_deletion *deletion = call->state;
    if (deletion->in_progress) {
        struct group *group = group_removal_find(deletion->loop.service, call,
                                                 request->groups_names.items[deletion->loop.index]);
        if (group != NULL) {
            group_removal_detach(group);
        }
    }
    group_wait_cancel(&deletion->wait);
    string_set_free(&deletion->loop.seen);
}

void group_delete(struct groups *service, struct coordinator_call *call)
{
    const struct delete_groups_request *request = call->request;
    struct delete_groups_response *response = call->response;
    ALLOC_ITEMS(call->arena, response->results, request->groups_names.count);
    response->results.count = 0;
    struct group_deletion *deletion =
        group_loop_new(service, call, sizeof *deletion, request->groups_names.count, delete_entry);
    deletion->requester = coordinator_requester(call);
    deletion->loop.end_slice = await_results;
    call->cancel = end_deletion;
    group_loop_run(call);
}
