/* Finds the ACLs in an image that a filter can match, without visiting those of other resources.
 *
 * The search yields candidates, which the caller compares with acl_filter_matches(). A caller that
 * works in slices can therefore count every step. A filter without a resource name has all ACLs as
 * its candidates. The rules of image.h for iterators apply. */
#pragma once

#include "broker/metadata/security_entries.h"

struct acl_search {
    const struct image *image;
    const struct acl *filter;
    struct image_iterator entries;
};

/* `filter` must outlive the search. `from` is the candidate at which an earlier search with the
 * same filter stopped, or nullptr to begin with the first. */
struct acl_search acl_search_begin(const struct image *image, const struct acl *filter,
                                   const struct acl *from);
/* Returns nullptr at the end. The order is that of image_iterate_acls(). */
const struct image_entry *acl_search_next(struct acl_search *search);
