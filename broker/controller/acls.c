/* CreateAcls and DeleteAcls (KIP-140, KIP-801). The changes of one request are atomic.
 *
 * Creating an ACL that exists succeeds without a record. An invalid ACL or filter fails only its
 * own element. Every filter reports all of its matches, even if an earlier filter matched them too.
 */
#include <string.h>

#include "broker/controller/controller_internal.h"
#include "broker/metadata/security_entries.h"
#include "common/acl/acl_index.h"
#include "common/wire/messages.h"

#define NO_AUTHORIZER                                                                              \
    "the active controller has no authorizer; set authorizer.class.name on every node"

/* The limit on the matches that one DeleteAcls response reports, over all of its filters. */
enum { MATCHES_MAX = 10 * CONTROLLER_RECORDS_PER_CALL_MAX };
/* A filter without a resource name is compared with every ACL. */
enum { COMPARISONS_MAX = 2000000 };

/* The stored ACLs that a request can affect. Indexing them takes one pass over the image, however
 * many elements the request has. */
struct candidates {
    struct name_set resource_names;
    bool includes_patterns;     /* A MATCH filter also finds prefixes and the wildcard. */
    const struct acl **unnamed; /* The filters for any resource name. */
    size_t unnamed_count;
    size_t unnamed_capacity;
    size_t unnamed_matches;
    struct acl_index *index;
};

static bool add_candidate(void *ctx, const struct image_entry *entry)
{
    struct candidates *candidates = ctx;
    const char *name = entry->acl.resource_name;
    bool matches = false;
    for (size_t i = 0; i < candidates->unnamed_count && !matches; i++) {
        matches = acl_filter_matches(candidates->unnamed[i], &entry->acl);
    }
    candidates->unnamed_matches += matches;
    bool is_pattern = entry->acl.pattern_type != ACL_LITERAL || strcmp(name, "*") == 0;
    if (matches || (is_pattern && candidates->includes_patterns) ||
        name_set_has(&candidates->resource_names, name, strlen(name))) {
        acl_index_add(candidates->index, &entry->acl);
    }
    /* The candidates so far are enough to reject a request that matches too many ACLs. */
    return candidates->unnamed_matches <= CONTROLLER_RECORDS_PER_CALL_MAX;
}

static struct acl_index *index_candidates(const struct image *image, const struct acl *filters,
                                          size_t count)
{
    struct candidates candidates = {.index = acl_index_new()};
    for (size_t i = 0; i < count; i++) {
        const char *name = filters[i].resource_name;
        if (name != NULL) {
            candidates.includes_patterns |= filters[i].pattern_type == ACL_MATCH;
            (void)name_set_add(&candidates.resource_names, name, strlen(name));
        } else if (acl_validate_filter(&filters[i]) == NULL) {
            *MEM_PUSH(candidates.unnamed, candidates.unnamed_count, candidates.unnamed_capacity) =
                &filters[i];
        }
    }
    image_each_entry(image, IMAGE_ACL, add_candidate, &candidates);
    name_set_free(&candidates.resource_names);
    mem_free((void *)candidates.unnamed);
    return candidates.index;
}

/* Returns false after rejecting the request if ACLs are disabled or it has too many elements. */
static bool accept_request(const struct controller *controller, struct api_call *call, size_t count)
{
    if (!controller->config.has_authorizer) {
        controller_reject(call, KAFKA_SECURITY_DISABLED, NO_AUTHORIZER);
    } else if (count > CONTROLLER_RECORDS_PER_CALL_MAX) {
        controller_reject(call, KAFKA_POLICY_VIOLATION,
                          "the request has more than 10000 elements; split it");
    }
    return call->error_code == KAFKA_NONE;
}

/* Returns false after rejecting the request if one of its elements has the code UNKNOWN. */
static bool accept_codes(struct api_call *call, const struct acl *acls, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const char *problem = acl_check_unknown(&acls[i]);
        if (problem != NULL) {
            controller_reject(call, KAFKA_INVALID_REQUEST, problem);
            return false;
        }
    }
    return true;
}

void create_acls_reject(struct api_call *call, int16_t error, const char *message)
{
    const struct create_acls_request *request = call->request;
    struct create_acls_response *response = call->response;
    response->results.count = request->creations.count;
    response->results.items =
        arena_array(call->arena, (size_t)request->creations.count, sizeof *response->results.items);
    for (int32_t i = 0; i < request->creations.count; i++) {
        response->results.items[i] = (struct create_acls_response_result){error, wire_str(message)};
    }
}

static struct create_acls_response_result validate_creation(const struct image *image,
                                                            const struct acl *acl)
{
    const char *problem = acl_validate(acl);
    if (problem != NULL) {
        return (struct create_acls_response_result){KAFKA_INVALID_REQUEST, wire_str(problem)};
    }
    if (strchr(acl->host, '/') != NULL &&
        image_feature_level(image, "metadata.version") < METADATA_VERSION_4_4_IV1) {
        return (struct create_acls_response_result){
            KAFKA_UNSUPPORTED_VERSION,
            wire_str(
                "a CIDR range requires metadata.version 32 (4.4-IV1); upgrade that feature first")};
    }
    return (struct create_acls_response_result){KAFKA_NONE, wire_str("")};
}

static void add_creation_record(struct controller *controller, const struct acl *acl,
                                struct record_list *records)
{
    struct access_control_entry_record record = {.resource_type = acl->resource_type,
                                                 .resource_name = wire_str(acl->resource_name),
                                                 .pattern_type = acl->pattern_type,
                                                 .principal = wire_str(acl->principal),
                                                 .host = wire_str(acl->host),
                                                 .operation = acl->operation,
                                                 .permission_type = acl->permission_type};
    do {
        record.id = env_random_uuid(controller->env);
    } while (image_acl(controller->image, &record.id) != NULL);
    record_list_add(records, RECORD_ACCESS_CONTROL_ENTRY, 0, &record);
}

void create_acls_handle(struct controller *controller, struct api_call *call,
                        struct record_list *records)
{
    const struct create_acls_request *request = call->request;
    struct create_acls_response *response = call->response;
    size_t count = (size_t)request->creations.count;
    if (!accept_request(controller, call, count)) {
        return;
    }
    struct acl *acls = arena_array(call->arena, count, sizeof *acls);
    for (size_t i = 0; i < count; i++) {
        const struct create_acls_request_creation *in = &request->creations.items[i];
        acls[i] = (struct acl){.resource_type = in->resource_type,
                               .pattern_type = in->resource_pattern_type,
                               .operation = in->operation,
                               .permission_type = in->permission_type,
                               .resource_name = wire_str_dup(call->arena, in->resource_name),
                               .principal = wire_str_dup(call->arena, in->principal),
                               .host = wire_str_dup(call->arena, in->host)};
    }
    if (!accept_codes(call, acls, count)) {
        return;
    }
    struct acl_index *existing = index_candidates(controller->image, acls, count);
    response->results.count = (int32_t)count;
    response->results.items = arena_array(call->arena, count, sizeof *response->results.items);
    for (size_t i = 0; i < count; i++) {
        response->results.items[i] = validate_creation(controller->image, &acls[i]);
        if (response->results.items[i].error_code == KAFKA_NONE &&
            acl_index_count(existing, &acls[i]) == 0) {
            acl_index_add(existing, &acls[i]);
            add_creation_record(controller, &acls[i], records);
            controller_audit(controller, call, "created the ACL \"%s\"",
                             acl_format(&acls[i], call->arena));
        }
    }
    acl_index_free(existing);
}

static void fill_filter_results(struct api_call *call, int16_t error, const char *message)
{
    const struct delete_acls_request *request = call->request;
    struct delete_acls_response *response = call->response;
    response->filter_results.count = request->filters.count;
    response->filter_results.items = arena_array(call->arena, (size_t)request->filters.count,
                                                 sizeof *response->filter_results.items);
    for (int32_t i = 0; i < request->filters.count; i++) {
        response->filter_results.items[i].error_code = error;
        response->filter_results.items[i].error_message = wire_str(message);
    }
}

void delete_acls_reject(struct api_call *call, int16_t error, const char *message)
{
    fill_filter_results(call, error, message);
}

struct deletion {
    struct arena *arena;
    struct delete_acls_response_filter_result *result; /* The result of the current filter. */
    struct name_set ids;
    const struct acl **acls; /* The distinct ACLs to delete. */
    size_t count;
    size_t capacity;
};

static void add_match(void *ctx, const struct acl *acl)
{
    struct deletion *deletion = ctx;
    struct delete_acls_response_filter_result *result = deletion->result;
    result->matching_acls.items[result->matching_acls.count++] =
        (struct delete_acls_response_matching_acl){
            .error_message = WIRE_STR_NULL,
            .resource_type = acl->resource_type,
            .resource_name = wire_str(arena_strdup(deletion->arena, acl->resource_name)),
            .pattern_type = acl->pattern_type,
            .principal = wire_str(arena_strdup(deletion->arena, acl->principal)),
            .host = wire_str(arena_strdup(deletion->arena, acl->host)),
            .operation = acl->operation,
            .permission_type = acl->permission_type};
    if (name_set_add(&deletion->ids, &acl->id, sizeof acl->id)) {
        *MEM_PUSH(deletion->acls, deletion->count, deletion->capacity) = acl;
    }
}

/* Fills in the result of each filter. Returns false if the filters match too many ACLs. */
static bool find_matches(struct deletion *deletion, const struct acl_index *index,
                         const struct acl *filters, struct delete_acls_response *response)
{
    size_t total = 0;
    for (int32_t i = 0; i < response->filter_results.count; i++) {
        struct delete_acls_response_filter_result *result = &response->filter_results.items[i];
        result->error_message = wire_str(acl_validate_filter(&filters[i]));
        if (result->error_message.size >= 0) {
            result->error_code = KAFKA_INVALID_REQUEST;
            continue;
        }
        size_t count = acl_index_count(index, &filters[i]);
        total += count;
        if (total > MATCHES_MAX) {
            return false;
        }
        result->matching_acls.items =
            arena_array(deletion->arena, count, sizeof *result->matching_acls.items);
        deletion->result = result;
        acl_index_each(index, &filters[i], add_match, deletion);
    }
    return deletion->count <= CONTROLLER_RECORDS_PER_CALL_MAX;
}

static bool count_acl(void *ctx, const struct image_entry *entry)
{
    (void)entry;
    ++*(size_t *)ctx;
    return true;
}

/* Returns false after rejecting a request that would keep the controller busy for too long. */
static bool accept_unnamed_filters(const struct controller *controller, struct api_call *call,
                                   const struct acl *filters, size_t count)
{
    size_t unnamed = 0;
    size_t acls = 0;
    for (size_t i = 0; i < count; i++) {
        unnamed += filters[i].resource_name == NULL;
    }
    if (unnamed > 1) {
        image_each_entry(controller->image, IMAGE_ACL, count_acl, &acls);
    }
    if (unnamed * acls > COMPARISONS_MAX) {
        controller_reject(call, KAFKA_POLICY_VIOLATION,
                          "too many filters have no resource name, for the number of ACLs in the "
                          "cluster; split the request");
    }
    return call->error_code == KAFKA_NONE;
}

void delete_acls_handle(struct controller *controller, struct api_call *call,
                        struct record_list *records)
{
    const struct delete_acls_request *request = call->request;
    size_t count = (size_t)request->filters.count;
    if (!accept_request(controller, call, count)) {
        return;
    }
    struct acl *filters = arena_array(call->arena, count, sizeof *filters);
    for (size_t i = 0; i < count; i++) {
        filters[i] = ACL_FILTER_OF(call->arena, &request->filters.items[i]);
    }
    if (!accept_codes(call, filters, count) ||
        !accept_unnamed_filters(controller, call, filters, count)) {
        return;
    }
    struct acl_index *index = index_candidates(controller->image, filters, count);
    struct deletion deletion = {.arena = call->arena};
    fill_filter_results(call, KAFKA_NONE, NULL);
    if (find_matches(&deletion, index, filters, call->response)) {
        for (size_t i = 0; i < deletion.count; i++) {
            struct remove_access_control_entry_record record = {.id = deletion.acls[i]->id};
            record_list_add(records, RECORD_REMOVE_ACCESS_CONTROL_ENTRY, 0, &record);
            controller_audit(controller, call, "deleted the ACL \"%s\"",
                             acl_format(deletion.acls[i], call->arena));
        }
    } else {
        controller_reject(call, KAFKA_INVALID_REQUEST,
                          "the filters have more than 10000 matches, so nothing was deleted; use "
                          "narrower filters");
    }
    mem_free(deletion.acls);
    name_set_free(&deletion.ids);
    acl_index_free(index);
}
