/* CreateAcls and DeleteAcls (KIP-140, KIP-801). The changes of one request are atomic.
 *
 * Creating an ACL that exists succeeds without a record. An invalid ACL or filter fails only its
 * own element. Every filter reports all of its matches, even if an earlier filter matched them too.
 */
#include "broker/controller/controller_internal.h"
#include "broker/controller/security/user_groups.h"
#include "broker/metadata/acl_search.h"
#include "broker/metadata/release_level.h"
#include "common/acl/acl_groups.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/access_control_entry_record.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/messages/delete_acls.h"
#include "common/wire/messages/remove_access_control_entry_record.h"

#define NO_AUTHORIZER "No Authorizer is configured. Set authorizer.class.name on every node"

/* The limit on the matches that one DeleteAcls response reports, over all of its filters. */
enum { MATCHES_MAX = 10 * CONTROLLER_RECORDS_PER_CALL_MAX };
/* A filter without a resource name is compared with every ACL. */
enum { COMPARISONS_MAX = 2000000 };
/* Beginning a search costs as much as several of its steps. */
enum { SEARCH_ITEMS = 8 };

struct progress {
    struct controller *controller;
    struct acl *elements; /* The request's ACLs or filters. */
    size_t count;
    size_t handled;
    /* The stored ACL at which the current element's search continues, or NULL. A reference. */
    const struct image_entry *next;
    struct name_set created; /* The ACLs that a CreateAcls request has added so far. */
    /* The remaining fields are for DeleteAcls. */
    struct arena *arena;
    size_t match_count;
    struct name_set ids;
    struct acl *matched; /* The distinct ACLs to delete. */
    size_t matched_count;
    size_t matched_capacity;
    size_t deleted;
};

static void release_progress(void *state)
{
    struct progress *p = state;
    image_entry_unref(p->next);
    name_set_free(&p->ids);
    mem_free(p->matched);
    name_set_free(&p->created);
}

static size_t acl_bytes(const struct acl *acl)
{
    return (acl->resource_name != NULL ? strlen(acl->resource_name) : 0) +
           (acl->principal != NULL ? strlen(acl->principal) : 0) +
           (acl->host != NULL ? strlen(acl->host) : 0);
}

/* Begins the search for the current element, or continues that of the last slice. */
static struct acl_search open_search(struct progress *p)
{
    task_count_items(p->controller, SEARCH_ITEMS);
    return acl_search_begin(p->controller->image, &p->elements[p->handled],
                            p->next != NULL ? &p->next->acl : NULL);
}

/* Returns NULL at the end of the search. If the slice is full first, it also sets p->next. A search
 * that continues takes at least one step, however small the slices are. */
static const struct acl *next_match(struct progress *p, struct acl_search *search)
{
    bool must_step = p->next != NULL;
    image_entry_unref(p->next);
    p->next = NULL;
    for (const struct image_entry *entry; (entry = acl_search_next(search)) != NULL;) {
        if (!must_step && !task_may_continue(p->controller, (size_t)entry->record.size)) {
            p->next = image_entry_ref(entry);
            return NULL;
        }
        must_step = false;
        if (acl_filter_matches(search->filter, &entry->acl)) {
            return &entry->acl;
        }
    }
    return NULL;
}

static void begin_progress(struct progress *p, struct controller *controller, struct api_call *call,
                           size_t count)
{
    p->controller = controller;
    p->arena = call->arena;
    p->elements = arena_array(call->arena, count, sizeof *p->elements);
    p->count = count;
}

/* Returns false after rejecting the request if ACLs are disabled or it has too many elements. */
static bool accept_request(const struct controller *controller, struct api_call *call, size_t count)
{
    if (!controller->config.has_authorizer) {
        task_reject(call, KAFKA_SECURITY_DISABLED, NO_AUTHORIZER);
    } else if (count > CONTROLLER_RECORDS_PER_CALL_MAX) {
        task_reject(call, KAFKA_POLICY_VIOLATION,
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
            task_reject(call, KAFKA_INVALID_REQUEST, problem);
            return false;
        }
    }
    return true;
}

void create_acls_reject(struct api_call *call, enum kafka_error error, const char *message)
{
    const struct create_acls_request *request = call->request;
    struct create_acls_response *response = call->response;
    ITEMS_NEW_EXACT(call->arena, response->results, request->creations.count);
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

/* Returns false after rejecting the request if a running broker would ignore the new ACLs. A
 * stopped one refuses to start; see server/missing_authorizer.h. */
static bool accept_brokers(struct controller *controller, struct api_call *call)
{
    FOR_EACH_BROKER(broker, controller->image) {
        const struct session *session = session_of(controller, broker->id);
        if (!broker->fenced && session != NULL && session->lacks_authorizer_setting &&
            !release_level_is_kafka(broker->features, broker->feature_count) &&
            !release_level_is_previous(broker->features, broker->feature_count)) {
            task_reject(call, KAFKA_SECURITY_DISABLED,
                        arena_printf(call->arena,
                                     "No Authorizer is configured on broker %" PRId32
                                     ", which would ignore the ACLs. Set authorizer.class.name "
                                     "there, and restart it",
                                     broker->id));
            return false;
        }
    }
    return true;
}

/* Returns false after rejecting the request. */
static bool begin_creation(struct progress *p, struct controller *controller, struct api_call *call)
{
    const struct create_acls_request *request = call->request;
    struct create_acls_response *response = call->response;
    size_t count = (size_t)request->creations.count;
    if (!accept_request(controller, call, count) || !accept_brokers(controller, call)) {
        return false;
    }
    begin_progress(p, controller, call, count);
    for (size_t i = 0; i < count; i++) {
        const struct create_acls_request_creation *in = &request->creations.items[i];
        p->elements[i] = (struct acl){.resource_type = in->resource_type,
                                      .pattern_type = in->resource_pattern_type,
                                      .operation = in->operation,
                                      .permission_type = in->permission_type,
                                      .resource_name = wire_str_dup(call->arena, in->resource_name),
                                      .principal = wire_str_dup(call->arena, in->principal),
                                      .host = wire_str_dup(call->arena, in->host)};
    }
    ITEMS_NEW_EXACT(call->arena, response->results, count);
    return accept_codes(call, p->elements, count);
}

/* Returns false if the request has already created the same ACL. */
static bool remember_creation(struct progress *p, const struct acl *acl)
{
    LOCAL_BYTES(key);
    bytes_printf(&key, "%d %d %d %d %zu %zu %s%s%s", acl->resource_type, acl->pattern_type,
                 acl->operation, acl->permission_type, strlen(acl->resource_name),
                 strlen(acl->principal), acl->resource_name, acl->principal, acl->host);
    return name_set_add(&p->created, key.data, key.size);
}

void create_acls_handle(struct controller *controller, struct api_call *call,
                        struct record_list *records)
{
    struct create_acls_response *response = call->response;
    struct progress *p = task_state(controller, sizeof *p, release_progress);
    if (p->controller == NULL && !begin_creation(p, controller, call)) {
        return;
    }
    while (p->handled < p->count &&
           task_may_continue(controller, acl_bytes(&p->elements[p->handled]))) {
        const struct acl *acl = &p->elements[p->handled];
        struct create_acls_response_result *result = &response->results.items[p->handled];
        *result = validate_creation(controller->image, acl);
        struct acl_search search = open_search(p);
        bool is_new = result->error_code == KAFKA_NONE && next_match(p, &search) == NULL;
        if (p->next != NULL) {
            return;
        }
        p->handled++;
        if (!is_new) {
            continue;
        }
        struct err_text why;
        if (starts_with(acl->principal, ACL_GROUP_PREFIX)) {
            result->error_code = user_groups_check_nodes(controller, "an ACL for a group", &why);
        }
        if (result->error_code != KAFKA_NONE) {
            result->error_message = wire_str(arena_strdup(call->arena, why.text));
        } else if (remember_creation(p, acl)) {
            add_creation_record(controller, acl, records);
            controller_audit(controller, call, "created the ACL \"%s\"",
                             acl_format(acl, call->arena));
        }
    }
}

void delete_acls_reject(struct api_call *call, enum kafka_error error, const char *message)
{
    const struct delete_acls_request *request = call->request;
    struct delete_acls_response *response = call->response;
    ITEMS_NEW_EXACT(call->arena, response->filter_results, request->filters.count);
    for (int32_t i = 0; i < request->filters.count; i++) {
        response->filter_results.items[i].error_code = error;
        response->filter_results.items[i].error_message = wire_str(message);
    }
}

static void add_match(struct progress *p, struct acl acl,
                      struct delete_acls_response_filter_result *result)
{
    acl.resource_name = arena_strdup(p->arena, acl.resource_name);
    acl.principal = arena_strdup(p->arena, acl.principal);
    acl.host = arena_strdup(p->arena, acl.host);
    *PUSH_ITEM(p->arena, result->matching_acls) =
        (struct delete_acls_response_matching_acl){.error_message = WIRE_STR_NULL,
                                                   .resource_type = acl.resource_type,
                                                   .resource_name = wire_str(acl.resource_name),
                                                   .pattern_type = acl.pattern_type,
                                                   .principal = wire_str(acl.principal),
                                                   .host = wire_str(acl.host),
                                                   .operation = acl.operation,
                                                   .permission_type = acl.permission_type};
    if (name_set_add(&p->ids, &acl.id, sizeof acl.id)) {
        *MEM_PUSH(p->matched, p->matched_count, p->matched_capacity) = acl;
    }
    p->match_count++;
}

/* Adds to the result of a filter, until the slice is full. Returns false if the filters match too
 * many ACLs. */
static bool find_matches(struct progress *p, const struct acl *filter,
                         struct delete_acls_response_filter_result *result)
{
    result->error_message = wire_str(acl_validate_filter(filter));
    if (result->error_message.size >= 0) {
        result->error_code = KAFKA_INVALID_REQUEST;
        return true;
    }
    struct acl_search search = open_search(p);
    for (const struct acl *acl; (acl = next_match(p, &search)) != NULL;) {
        add_match(p, *acl, result);
        if (p->matched_count > CONTROLLER_RECORDS_PER_CALL_MAX || p->match_count > MATCHES_MAX) {
            return false;
        }
    }
    return true;
}

/* Returns false after rejecting the request. */
static bool begin_deletion(struct progress *p, struct controller *controller, struct api_call *call)
{
    const struct delete_acls_request *request = call->request;
    size_t count = (size_t)request->filters.count;
    size_t unnamed = 0;
    if (!accept_request(controller, call, count)) {
        return false;
    }
    begin_progress(p, controller, call, count);
    for (size_t i = 0; i < count; i++) {
        p->elements[i] = ACL_FILTER_OF(call->arena, &request->filters.items[i]);
        unnamed += p->elements[i].resource_name == NULL;
    }
    if (!accept_codes(call, p->elements, count)) {
        return false;
    }
    if (unnamed > 1 &&
        unnamed * image_entry_count(controller->image, IMAGE_ACL) > COMPARISONS_MAX) {
        task_reject(call, KAFKA_POLICY_VIOLATION,
                    "too many filters have no resource name, for the number of ACLs in the "
                    "cluster; split the request");
        return false;
    }
    delete_acls_reject(call, KAFKA_NONE, NULL);
    return true;
}

void delete_acls_handle(struct controller *controller, struct api_call *call,
                        struct record_list *records)
{
    struct delete_acls_response *response = call->response;
    struct progress *p = task_state(controller, sizeof *p, release_progress);
    if (p->controller == NULL && !begin_deletion(p, controller, call)) {
        return;
    }
    for (; p->handled < p->count; p->handled++) {
        const struct acl *filter = &p->elements[p->handled];
        if (!task_may_continue(controller, acl_bytes(filter))) {
            return;
        }
        if (!find_matches(p, filter, &response->filter_results.items[p->handled])) {
            task_reject(call, KAFKA_INVALID_REQUEST,
                        "the filters have more than 10000 matches, so nothing was deleted; "
                        "use narrower filters");
            return;
        }
        if (p->next != NULL) {
            return;
        }
    }
    while (p->deleted < p->matched_count &&
           task_may_continue(controller, acl_bytes(&p->matched[p->deleted]))) {
        const struct acl *acl = &p->matched[p->deleted++];
        struct remove_access_control_entry_record record = {.id = acl->id};
        record_list_add(records, RECORD_REMOVE_ACCESS_CONTROL_ENTRY, 0, &record);
        controller_audit(controller, call, "deleted the ACL \"%s\"", acl_format(acl, call->arena));
    }
}
