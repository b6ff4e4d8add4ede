/* Explains how the ACLs in a snapshot decide a request. Kafka's protocol cannot ask a broker for
 * another user's rights, and does not reveal super.users or allow.everyone.if.no.acl.found, so an
 * explanation states where those settings would change the result. */
#pragma once

#include "common/acl/acl_index.h"
#include "console/core/snapshot/security.h"

enum { ACL_MAX_CAVEATS = 5 };

struct acl_explanation {
    /* "allowed", "denied", "not_granted", "no_acl_found", "no_authorizer" or "unknown". */
    const char *outcome;
    bool allowed;
    bool depends_on_host;              /* No host was given, and some would get another outcome. */
    bool depends_on_groups;            /* No group was given, and some would get another outcome. */
    const struct security_entry *rule; /* The deciding ACL, owned by the snapshot, or NULL. */
    char verdict[TEXT_MAX];            /* The texts are not sanitized. */
    char reason[TEXT_MAX];
    const char *caveats[ACL_MAX_CAVEATS];
    int caveat_count;
};

/* In these functions, `request` is written as the literal ACL that would allow it. The host "*"
 * stands for an address that no ACL names. `groups` are those of the user, or NULL. */
void acl_explain(const struct model *m, const struct acl *request, const struct acl_groups *groups,
                 struct acl_explanation *out);
struct acl_decision acl_decide(const struct acl_index *index, const struct acl *request);
/* Returns true if the ACL's pattern covers the requested resource. */
bool acl_covers_resource(const struct acl *acl, const struct acl *request);
/* For such an ACL, returns why it does not apply, such as "other user", or NULL if it applies. */
const char *acl_mismatch(const struct acl *acl, const struct acl *request,
                         const struct acl_groups *groups);
