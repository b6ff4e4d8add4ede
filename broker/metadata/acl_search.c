/* The image orders its ACLs by resource name and then principal. When the search meets an ACL that
 * the filter cannot match, it seeks to the next name or principal that the filter can match.
 *
 * A MATCH filter for "orders" covers the names "*", "o", "or" and so on. If the search meets
 * "oak", it seeks to "or". If it meets "otter", which follows all those names, it ends. */
#include "broker/metadata/acl_search.h"

static constexpr char WILDCARD[] = "*";

static bool covers_name(const struct acl *filter, const char *name)
{
    if (filter->pattern_type != ACL_MATCH) {
        return strcmp(name, filter->resource_name) == 0;
    }
    return starts_with(filter->resource_name, name) || strcmp(name, WILDCARD) == 0;
}

/* Returns the first name after `name` that the filter covers, or a null string. */
static struct wire_str next_covered_name(const struct acl *filter, const char *name)
{
    const char *wanted = filter->resource_name;
    struct wire_str next = strcmp(name, wanted) < 0 ? wire_str(wanted) : WIRE_STR_NULL;
    if (filter->pattern_type != ACL_MATCH) {
        return next;
    }
    if (next.size >= 0) {
        int32_t shared = 0;
        while (name[shared] == wanted[shared]) {
            shared++;
        }
        next.size = shared + 1;
    }
    bool is_wildcard_next =
        strcmp(name, WILDCARD) < 0 && (next.size < 0 || strcmp(WILDCARD, wanted) < 0);
    return is_wildcard_next ? wire_str(WILDCARD) : next;
}

struct acl_search acl_search_begin(const struct image *image, const struct acl *filter,
                                   const struct acl *from)
{
    static const struct acl FIRST = {.resource_name = "", .principal = ""};
    from = from != nullptr ? from : &FIRST;
    return (struct acl_search){
        image, filter,
        image_iterate_acls(image, wire_str(from->resource_name), from->principal, &from->id)};
}

const struct image_entry *acl_search_next(struct acl_search *search)
{
    const struct acl *filter = search->filter;
    const char *principal = filter->principal != nullptr ? filter->principal : "";
    for (;;) {
        const struct image_entry *entry = image_next(&search->entries);
        if (entry == nullptr || filter->resource_name == nullptr) {
            return entry;
        }
        const char *name = entry->acl.resource_name;
        bool is_covered = covers_name(filter, name);
        int order = filter->principal != nullptr ? strcmp(entry->acl.principal, principal) : 0;
        if (is_covered && order == 0) {
            return entry;
        }
        struct wire_str next =
            is_covered && order < 0 ? wire_str(name) : next_covered_name(filter, name);
        if (next.size < 0) {
            search->entries = (struct image_iterator){};
            return nullptr;
        }
        search->entries = image_iterate_acls(search->image, next, principal, &(struct uuid){});
    }
}
