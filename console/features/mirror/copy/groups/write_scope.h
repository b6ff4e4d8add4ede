/* Tells from the source's ACLs which topics the application of a group may write. No I/O.
 *
 * The application is taken to be the users who may read the group. It may also produce as another
 * user, or as a super user, which no ACL shows. A topic is therefore out of its scope only if it
 * belongs to other applications: an ACL names it for writing, and each of its writers has a group
 * of its own. Every doubt counts as "may write", so denials and hosts are ignored. */
#pragma once

#include "common/acl/acl.h"

struct write_scope;

/* The users to whom ACLs give a right. */
struct user_set {
    const char **items; /* Sorted. They are valid until the scope changes. */
    int32_t count;
    bool has_anyone; /* The ACLs do not tell who has the right. */
};

struct write_scope *write_scope_new(void);
void write_scope_free(struct write_scope *scope);
/* Takes all ACLs that the source has now. The rights that earlier ones gave still count: an
 * operator may cut a producer off before a failover, while its last records have yet to be copied.
 */
void write_scope_update(struct write_scope *scope, const struct acl *acls, size_t count);
/* Call this after each update for each group that has offsets on the source. */
void write_scope_add_group(struct write_scope *scope, const char *group);
struct user_set write_scope_find_readers(const struct write_scope *scope, const char *group,
                                         struct arena *arena);
struct user_set write_scope_find_writers(const struct write_scope *scope, const char *topic,
                                         struct arena *arena);
/* Returns true if the application of a group with these readers may write such a topic. */
bool write_scope_may_write(const struct user_set *readers, const struct user_set *writers);
