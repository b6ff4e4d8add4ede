#include "common/acl/acl_groups.h"

#include "common/base/utf8.h"

enum { PREFIX_BYTES = sizeof ACL_GROUP_PREFIX - 1, NAMES_MAX_BYTES = 230 };

/* Any of these may separate the names in one string. */
#define SEPARATORS " ,;|\"'[]"

const struct acl_groups acl_unknown_groups = {.names = ""};

DEFINE_ORDER(by_text, struct wire_str, strcmp(a->data, b->data))

static bool is_valid_name(struct wire_str name)
{
    return name.size > 0 && utf8_is_plain(name.data, (size_t)name.size) &&
           !ARRAY_ANY(c, name.data, name.size, (uint8_t)*c < ' ' || *c == '\x7f');
}

static const char *format_names(struct arena *arena, const struct acl_groups *groups)
{
    LOCAL_BYTES(text);
    bytes_printf(&text, "%s", "");
    int32_t shown = 0;
    for (; shown < groups->count; shown++) {
        struct wire_str name = acl_groups_name(groups, shown);
        if (text.size + (size_t)name.size > NAMES_MAX_BYTES) {
            bytes_printf(&text, "%s%d %s", shown > 0 ? " and " : "", groups->count - shown,
                         shown > 0 ? "more" : "with long names");
            break;
        }
        bytes_printf(&text, "%s%s", shown > 0 ? ", " : "", name.data);
    }
    return arena_strdup(arena, (const char *)text.data);
}

struct acl_groups *acl_groups_new(struct arena *arena, const struct wire_str *names, size_t count,
                                  struct err_text *why)
{
    if (count > ACL_GROUPS_MAX) {
        return ERR_FAIL(why, NULL, "there are %zu groups, but at most %d are allowed", count,
                        ACL_GROUPS_MAX);
    }
    struct wire_str *principals = arena_array(arena, count + 1, sizeof *principals);
    size_t bytes = 0;
    for (size_t i = 0; i < count; i++) {
        if (!is_valid_name(names[i])) {
            return ERR_FAIL(why, NULL,
                            "group %zu is not a name: expected a string that is not empty and "
                            "has no control character",
                            i + 1);
        }
        bytes += (size_t)names[i].size;
        if (bytes > ACL_GROUPS_MAX_BYTES) {
            return ERR_FAIL(why, NULL, "the names of the groups exceed %d bytes",
                            ACL_GROUPS_MAX_BYTES);
        }
        principals[i] =
            wire_str(arena_printf(arena, ACL_GROUP_PREFIX "%.*s", names[i].size, names[i].data));
    }
    ARRAY_SORT(principals, count, by_text);
    struct acl_groups *groups = arena_alloc(arena, sizeof *groups);
    groups->principals = principals;
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || !wire_str_equal(principals[groups->count - 1], principals[i])) {
            principals[groups->count++] = principals[i];
        }
    }
    groups->names = format_names(arena, groups);
    return groups;
}

struct wire_str acl_groups_name(const struct acl_groups *groups, int32_t index)
{
    ASSERT(index >= 0 && index < groups->count);
    struct wire_str principal = groups->principals[index];
    return (struct wire_str){principal.data + PREFIX_BYTES, principal.size - PREFIX_BYTES};
}

bool acl_groups_match(const struct acl_groups *groups, const char *principal)
{
    return groups != NULL &&
           ARRAY_ANY(group, groups->principals, groups->count,
                     wire_str_is(*group, principal) || strcmp(principal, ACL_ANY_GROUP) == 0);
}

bool acl_groups_has_separator(const char *name)
{
    return strpbrk(name, SEPARATORS) != NULL;
}

bool acl_groups_may_include(const struct acl_groups *groups, const char *principal)
{
    if (!groups->may_be_list) {
        return groups == &acl_unknown_groups;
    }
    const char *list = acl_groups_name(groups, 0).data;
    const char *name = principal + PREFIX_BYTES;
    size_t size = strlen(name);
    for (const char *at = size > 0 ? strstr(list, name) : NULL; at != NULL;
         at = strstr(at + 1, name)) {
        /* strchr() also finds the NUL that ends the list. */
        if ((at == list || strchr(SEPARATORS, at[-1]) != NULL) &&
            strchr(SEPARATORS, at[size]) != NULL) {
            return true;
        }
    }
    return false;
}
