/* A set of ACLs that decides requests as Kafka's StandardAuthorizer does (KIP-801): a Deny ACL that
 * applies takes precedence over any Allow ACL. A decision takes a few binary searches, and examines
 * only the ACLs that cover both the resource and the principal or its groups. */
#pragma once

#include "common/acl/acl.h"
#include "common/acl/acl_groups.h"

struct acl_index;

struct acl_index *acl_index_new(void);
void acl_index_free(struct acl_index *index);
/* Adds a copy of the ACL. An ACL of an unknown resource type never applies. */
void acl_index_add(struct acl_index *index, const struct acl *acl);
/* Removes the ACL that was added with the same id, pattern and principal, if there is one. */
void acl_index_remove(struct acl_index *index, const struct acl *acl);

/* An operation that a client wants to perform. */
struct acl_action {
    const char *principal; /* Such as "User:alice". */
    const char *host; /* The client's IP address. For other text, only the ACL host "*" applies. */
    enum acl_operation operation;
    enum acl_resource_type resource_type;
    struct wire_str resource_name;   /* Must not be null. */
    const struct acl_groups *groups; /* The principal's groups, or NULL. */
};

enum acl_outcome {
    /* No ACL of any principal covers the resource, so allow.everyone.if.no.acl.found decides. */
    ACL_NO_ACL_FOUND,
    ACL_NOT_GRANTED, /* The resource has ACLs, but none applies to the action, which is denied. */
    ACL_ALLOWED,
    ACL_DENIED
};

struct acl_decision {
    enum acl_outcome outcome;
    /* The deciding ACL for ACL_ALLOWED and ACL_DENIED, otherwise NULL. It is valid until it is
     * removed. Among several, it is the one with the most specific resource pattern. */
    const struct acl *acl;
};

/* Decides an action. The caller handles super.users. */
struct acl_decision acl_index_decide(const struct acl_index *index,
                                     const struct acl_action *action);
/* Returns true if an ACL allows the operation on at least one resource of the type (KIP-679). The
 * resource name is ignored. The time is linear in the number of resource patterns. */
bool acl_index_allows_any(const struct acl_index *index, const struct acl_action *action);
/* Likewise, but returns true only if the ACLs allow the operation on every possible resource. */
bool acl_index_allows_all(const struct acl_index *index, const struct acl_action *action);
