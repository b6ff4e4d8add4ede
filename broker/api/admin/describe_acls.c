/* DescribeAcls (KIP-140) lists the committed ACLs that match a filter, by resource pattern. */
#include "broker/api/handlers.h"
#include "broker/metadata/acl_search.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_acls.h"

struct listing {
    struct describe_acls_response *response;
    struct describe_acls_response_acl *next; /* All resources share one array of entries. */
    const struct acl *previous;
};

static void add_acl(struct listing *listing, const struct acl *acl)
{
    struct describe_acls_response *response = listing->response;
    const struct acl *previous = listing->previous;
    if (previous == NULL || previous->resource_type != acl->resource_type ||
        previous->pattern_type != acl->pattern_type ||
        strcmp(previous->resource_name, acl->resource_name) != 0) {
        response->resources.items[response->resources.count++] =
            (struct describe_acls_response_resource){.resource_type = acl->resource_type,
                                                     .resource_name = wire_str(acl->resource_name),
                                                     .pattern_type = acl->pattern_type,
                                                     .acls.items = listing->next};
    }
    response->resources.items[response->resources.count - 1].acls.count++;
    *listing->next++ = (struct describe_acls_response_acl){.principal = wire_str(acl->principal),
                                                           .host = wire_str(acl->host),
                                                           .operation = acl->operation,
                                                           .permission_type = acl->permission_type};
    listing->previous = acl;
}

static int by_pattern(const void *a, const void *b)
{
    const struct acl *x = *(const struct acl *const *)a;
    const struct acl *y = *(const struct acl *const *)b;
    int order = x->resource_type - y->resource_type;
    order = order != 0 ? order : x->pattern_type - y->pattern_type;
    order = order != 0 ? order : strcmp(x->resource_name, y->resource_name);
    order = order != 0 ? order : strcmp(x->principal, y->principal);
    return order != 0 ? order : memcmp(&x->id, &y->id, sizeof x->id);
}

/* This reads the image, because a worker cannot use the authorizer's index. */
static void list_acls(struct request *request, void *message)
{
    const struct describe_acls_request *body = request->body;
    const struct image *image = request_image(request);
    struct acl filter = ACL_FILTER_OF(&request->arena, body);
    const struct acl **matches = NULL;
    size_t count = 0;
    struct acl_search search = acl_search_begin(image, &filter, NULL);
    for (const struct image_entry *entry; (entry = acl_search_next(&search)) != NULL;) {
        if (acl_filter_matches(&filter, &entry->acl)) {
            *ARENA_PUSH(&request->arena, matches, count) = &entry->acl;
        }
    }
    if (count == 0) {
        return;
    }
    qsort(matches, count, sizeof(struct acl *), by_pattern);
    struct listing listing = {.response = message};
    listing.next = arena_array(&request->arena, count, sizeof *listing.next);
    API_RESERVE(request, listing.response->resources, count);
    for (size_t i = 0; i < count; i++) {
        add_acl(&listing, matches[i]);
    }
}

void api_describe_acls(struct request *request)
{
    const struct describe_acls_request *body = request->body;
    struct acl filter = ACL_FILTER_OF(&request->arena, body);
    if (request->api->authorizer == NULL) {
        api_respond_error(request, KAFKA_SECURITY_DISABLED,
                          "No Authorizer is configured on the broker; set authorizer.class.name");
    } else if (acl_check_unknown(&filter) != NULL) {
        api_respond_error(request, KAFKA_INVALID_REQUEST, acl_check_unknown(&filter));
    } else {
        request_respond_from_image(request, image_entry_count(request_image(request), IMAGE_ACL),
                                   list_acls);
    }
}
