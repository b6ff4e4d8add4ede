/* The parts of the acl, quota and policy commands that `cluster apply` shares. The `data` of each
 * row points to its struct security_entry. */
#pragma once

#include "console/client/admin/admin.h"
#include "console/core/snapshot/security.h"

struct action_plan;
struct action_row;

/* Adds a row that gives the entry a new value, or deletes it if `value` is NULL. */
struct action_row *alter_security_add_row(struct action_plan *plan, const struct model *m,
                                          const struct security_entry *e, const char *value);
void alter_security_format_row(const struct action_row *row, char out[TEXT_MAX]);
/* Sends the rows that are not skipped in one request. They must be new ACLs, deleted ACLs, policy
 * rules, or the quotas of one entity. Only ACLs have an entry each in the result. */
void alter_security_send_rows(struct admin admin, const struct action_row *rows, int count);
