/* DescribeAcls (KIP-140) lists the committed ACLs that match a filter, by resource pattern. */
#include <string.h>

#include "broker/api/handlers.h"

struct listing {
    struct describe_acls_response *response;
    struct describe_acls_response_acl *next; /* All resources share one array of entries. */
    const struct acl *previous;
};

static void add_acl(void *ctx, const struct acl *acl)
{
    struct listing *listing = ctx;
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

void api_describe_acls(struct request *request)
{
    const struct describe_acls_request *body = request->body;
    struct describe_acls_response *response = api_response(request);
    struct acl filter = ACL_FILTER_OF(&request->arena, body);
    if (request->api->authorizer == NULL) {
        response->error_code = KAFKA_SECURITY_DISABLED;
        response->error_message =
            wire_str("this node has no authorizer; set authorizer.class.name");
    } else if (acl_check_unknown(&filter) != NULL) {
        response->error_code = KAFKA_INVALID_REQUEST;
        response->error_message = wire_str(acl_check_unknown(&filter));
    } else {
        const struct acl_index *acls = authorizer_acls(request->api->authorizer);
        size_t count = acl_index_count(acls, &filter);
        struct listing listing = {.response = response};
        listing.next = arena_array(&request->arena, count, sizeof *listing.next);
        API_ARRAY(request, response->resources, count);
        response->resources.count = 0;
        acl_index_each(acls, &filter, add_acl, &listing);
    }
    request_respond(request, response);
}
