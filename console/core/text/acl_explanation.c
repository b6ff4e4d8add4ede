#include "console/core/text/acl_explanation.h"

#include "console/core/snapshot/security_names.h"

static struct acl_decision decide_for_member(const struct acl_index *index,
                                             const struct acl *request,
                                             const struct acl_groups *groups)
{
    char host[TEXT_MAX] = ""; /* A range is represented by the address with which it is written. */
    text_add(host, "%.*s", (int)strcspn(request->host, "/"), request->host);
    struct acl_action action = {request->principal,
                                host,
                                (enum acl_operation)request->operation,
                                (enum acl_resource_type)request->resource_type,
                                wire_str(request->resource_name),
                                groups};
    return acl_index_decide(index, &action);
}

struct acl_decision acl_decide(const struct acl_index *index, const struct acl *request)
{
    return decide_for_member(index, request, NULL);
}

bool acl_covers_resource(const struct acl *acl, const struct acl *request)
{
    struct acl filter = {.resource_type = request->resource_type,
                         .resource_name = request->resource_name,
                         .pattern_type = ACL_MATCH,
                         .operation = ACL_ANY,
                         .permission_type = ACL_ANY};
    return acl_filter_matches(&filter, acl);
}

const char *acl_mismatch(const struct acl *acl, const struct acl *request,
                         const struct acl_groups *groups)
{
    struct acl_network range = acl_network_parse(acl->host);
    struct acl_network address = acl_network_parse(request->host);
    if (strcmp(acl->principal, request->principal) != 0 &&
        strcmp(acl->principal, SECURITY_EVERYONE) != 0 &&
        !acl_groups_match(groups, acl->principal)) {
        return starts_with(acl->principal, ACL_GROUP_PREFIX) ? "not a member" : "other user";
    }
    if (!acl_covers_operation(acl, (enum acl_operation)request->operation)) {
        return "other operation";
    }
    return strcmp(acl->host, "*") == 0 || acl_network_contains(&range, &address) ? NULL
                                                                                 : "other host";
}

static enum acl_outcome evaluate(struct security_list acls, const struct acl *request,
                                 const struct acl_groups *groups, struct arena *arena,
                                 struct acl_explanation *out)
{
    struct acl_index *index = acl_index_new();
    for (int i = 0; i < acls.count; i++) {
        if (acl_covers_resource(&acls.items[i].acl, request)) {
            acl_index_add(index, &acls.items[i].acl);
        }
    }
    struct acl_decision decision = decide_for_member(index, request, groups);
    out->allowed = decision.outcome == ACL_ALLOWED;
    if (decision.acl != NULL) {
        struct security_entry rule = {.kind = SECURITY_ACL, .acl = *decision.acl};
        security_name_entry(arena, &rule);
        out->rule = security_find(acls, &rule);
    }
    for (int i = 0; strcmp(request->host, "*") == 0 && i < acls.count; i++) {
        struct acl from_host = *request;
        from_host.host = acls.items[i].acl.host;
        out->depends_on_host |=
            acl_covers_resource(&acls.items[i].acl, request) &&
            decide_for_member(index, &from_host, groups).outcome != decision.outcome;
    }
    for (int i = 0; groups == NULL && i < acls.count; i++) {
        const struct acl *acl = &acls.items[i].acl;
        struct wire_str principal = wire_str(acl->principal);
        struct acl_groups one = {.principals = &principal, .count = 1};
        out->depends_on_groups |=
            starts_with(acl->principal, ACL_GROUP_PREFIX) && acl_covers_resource(acl, request) &&
            (decide_for_member(index, request, &one).outcome == ACL_ALLOWED) != out->allowed;
    }
    acl_index_free(index);
    return decision.outcome;
}

static void add_reason(enum acl_outcome outcome, const struct acl *request,
                       struct acl_explanation *out)
{
    if (out->rule != NULL) {
        int8_t operation = out->rule->acl.operation;
        text_add(out->reason, "Decided by: %s", out->rule->name);
        if (operation != request->operation && operation != ACL_ALL) {
            text_add(out->reason, " (%s implies %s)", acl_operation_name(operation),
                     acl_operation_name(request->operation));
        }
    } else if (outcome == ACL_NOT_GRANTED) {
        text_add(out->reason, "The resource has ACLs, but none of them allows this request.");
    } else {
        text_add(out->reason, "No ACL covers the resource.");
        out->caveats[out->caveat_count++] =
            "If allow.everyone.if.no.acl.found is true, the request "
            "is allowed; the console cannot see that setting.";
    }
    if (out->depends_on_host) {
        out->caveats[out->caveat_count++] =
            "Other rules apply to some hosts; add host=ADDRESS to check one.";
    }
    if (out->depends_on_groups) {
        out->caveats[out->caveat_count++] =
            "Other rules apply to some groups; add member-of=GROUP for each of the user's groups.";
    }
    if (!out->allowed) {
        out->caveats[out->caveat_count++] =
            "Members of super.users are always allowed; the console cannot see that setting.";
    }
    if (request->resource_type == ACL_TOPIC && request->operation == ACL_CREATE && !out->allowed) {
        out->caveats[out->caveat_count++] = "Create on the cluster would allow creating any topic.";
    }
}

void acl_explain(const struct model *m, const struct acl *request, const struct acl_groups *groups,
                 struct acl_explanation *out)
{
    static const char *const outcomes[][2] = {
        [ACL_NO_ACL_FOUND] = {"no_acl_found", "Denied by default"},
        [ACL_NOT_GRANTED] = {"not_granted", "Denied"},
        [ACL_ALLOWED] = {"allowed", "Allowed"},
        [ACL_DENIED] = {"denied", "Denied"}};
    LOCAL_ARENA(arena);
    const char *verdict = "Unknown";
    *out = (struct acl_explanation){.outcome = "unknown"};
    security_unavailable(m, SECURITY_ACL, out->reason);
    if (m->parts[MODEL_ACLS].state == MODEL_READ && m->security.no_authorizer) {
        out->outcome = "no_authorizer";
        out->allowed = true;
        verdict = "Allowed";
    } else if (m->parts[MODEL_ACLS].state == MODEL_READ) {
        enum acl_outcome outcome =
            evaluate(m->security.entries[SECURITY_ACL], request, groups, &arena, out);
        out->outcome = outcomes[outcome][0];
        verdict = outcomes[outcome][1];
        add_reason(outcome, request, out);
    }
    text_add(out->verdict, "%s: %s on %s by %s", verdict, acl_operation_name(request->operation),
             security_resource_word(&arena, request), request->principal);
    if (groups != NULL && (groups->count > 1 || !acl_groups_match(groups, request->principal))) {
        text_add(out->verdict, " as a member of %s", groups->names);
    } else if (out->depends_on_groups) {
        text_add(out->verdict, " without groups");
    }
    if (out->depends_on_host || strcmp(request->host, "*") != 0) {
        text_add(out->verdict, " from %s", out->depends_on_host ? "unlisted hosts" : request->host);
    }
}
