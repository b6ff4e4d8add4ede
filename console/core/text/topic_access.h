/* Compares who may use a topic before and after it is restored. It does not know super.users. */
#pragma once

#include "common/wire/backup.h"
#include "console/core/snapshot/security.h"

/* What the operator types to accept that more principals can use some records. A script that always
 * confirms the command's usual name must not thereby confirm that. */
#define TOPIC_ACCESS_CONFIRMATION "access"

struct principal_list {
    const char **items;
    int count;
};

/* What decides the access to one topic. */
struct topic_access {
    const char *topic;
    struct security_list acls[2]; /* Both lists apply. Entries of other kinds are ignored. */
    struct principal_list blocked;
    enum backup_access default_access; /* An unknown one counts as a denial. */
};

/* Appends the principals to whom `after` allows the operation from a host from which `before` does
 * not, and counts those that do not fit. Returns true if there is one. The text is not sanitized.
 */
bool topic_access_format_gains(const struct topic_access *before, const struct topic_access *after,
                               enum acl_operation operation, char out[TEXT_MAX]);
