/* Fuzzes ACL validation and CIDR parsing, and compares the index with a scan of all ACLs.
 *
 * Each line is "CTPOA NAME PRINCIPAL HOST". C is + to add an ACL, - to remove one, or ? to decide
 * an action. T, P, O and A are the resource type, pattern type, operation and permission, as
 * digits. The groups of an action are the characters of its principal, so "User:ab" is a member of
 * Group:a and Group:b, among others. Those of "User:?" are unknown. */
#include <string.h>

#include "common/acl/acl_index.h"
#include "common/base/assert.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { ACLS_MAX = 64 };

struct model {
    struct acl_index *index;
    struct acl acls[ACLS_MAX];
    size_t count;
};

static bool applies(const struct acl *acl, const struct acl_action *action)
{
    struct acl_network range = acl_network_parse(acl->host);
    struct acl_network address = acl_network_parse(action->host);
    bool denies_unknown = action->groups == &acl_unknown_groups &&
                          acl->permission_type == ACL_DENY &&
                          starts_with(acl->principal, ACL_GROUP_PREFIX) &&
                          strcmp(acl->principal, ACL_GROUP_PREFIX) != 0;
    return (strcmp(acl->principal, "User:*") == 0 ||
            strcmp(acl->principal, action->principal) == 0 ||
            acl_groups_match(action->groups, acl->principal) || denies_unknown) &&
           (strcmp(acl->host, "*") == 0 || acl_network_contains(&range, &address)) &&
           acl_covers_operation(acl, action->operation);
}

static void check_decision(const struct model *model, const struct acl *line)
{
    LOCAL_ARENA(arena);
    size_t count = strlen(line->principal);
    struct wire_str *names = arena_array(&arena, count + 1, sizeof *names);
    for (size_t i = 0; i < count; i++) {
        names[i] = (struct wire_str){line->principal + i, 1};
    }
    struct acl_action action = {line->principal,
                                line->host,
                                (enum acl_operation)line->operation,
                                (enum acl_resource_type)line->resource_type,
                                wire_str(line->resource_name),
                                strcmp(line->principal, "User:?") == 0
                                    ? &acl_unknown_groups
                                    : acl_groups_new(&arena, names, count, NULL)};
    struct acl filter = {.resource_type = line->resource_type,
                         .pattern_type = ACL_MATCH,
                         .operation = ACL_ANY,
                         .permission_type = ACL_ANY,
                         .resource_name = line->resource_name};
    enum acl_outcome expected = ACL_NO_ACL_FOUND;
    for (const struct acl *acl = model->acls; acl < model->acls + model->count; acl++) {
        if (acl_filter_matches(&filter, acl)) {
            enum acl_outcome outcome = !applies(acl, &action)              ? ACL_NOT_GRANTED
                                       : acl->permission_type == ACL_ALLOW ? ACL_ALLOWED
                                                                           : ACL_DENIED;
            expected = outcome > expected ? outcome : expected;
        }
    }
    ASSERT(acl_index_decide(model->index, &action).outcome == expected);
    ASSERT(acl_index_allows_any(model->index, &action) || expected != ACL_ALLOWED);
    ASSERT(!acl_index_allows_all(model->index, &action) || expected == ACL_ALLOWED);
}

static void remove_matches(struct model *model, const struct acl *filter)
{
    for (size_t i = model->count; i-- > 0;) {
        if (acl_filter_matches(filter, &model->acls[i])) {
            acl_index_remove(model->index, &model->acls[i]);
            model->acls[i] = model->acls[--model->count];
        }
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena = {0};
    struct model model = {.index = acl_index_new()};
    char *rest = wire_str_dup(&arena, (struct wire_str){(const char *)data, (int32_t)size});
    for (uint32_t number = 0; rest != NULL; number++) {
        char *line = strsep(&rest, "\n");
        const char *codes = strsep(&line, " ");
        const char *name = strsep(&line, " ");
        const char *principal = strsep(&line, " ");
        if (line == NULL || strlen(codes) != 5) {
            continue;
        }
        struct acl acl = {.resource_type = codes[1] & 7,
                          .pattern_type = codes[2] & 7,
                          .operation = codes[3] & 15,
                          .permission_type = codes[4] & 7,
                          .resource_name = name,
                          .principal = principal,
                          .host = line};
        memcpy(&acl.id, &number, sizeof number);
        struct acl_network network = acl_network_parse(acl.host);
        ASSERT(acl_network_contains(&network, &network) == (network.size != 0));
        ASSERT(strstr(acl_format(&acl, &arena), name) != NULL);
        if (codes[0] == '+' && acl_validate(&acl) == NULL && model.count < ACLS_MAX) {
            acl_index_add(model.index, &acl);
            model.acls[model.count++] = acl;
        } else if (codes[0] == '-' && acl_validate_filter(&acl) == NULL) {
            remove_matches(&model, &acl);
        } else if (codes[0] == '?' && acl.resource_type > ACL_ANY) {
            check_decision(&model, &acl);
        }
    }
    acl_index_free(model.index);
    arena_free(&arena);
    return 0;
}
