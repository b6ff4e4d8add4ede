/* The parts of the acl, quota and policy commands that `cluster apply` shares. The `data` of each
 * row points to its struct security_entry. */
#pragma once

#include "console/core/snapshot/security.h"
#include "console/features/settings/resource_requests.h"

/* Adds a row that gives the entry a new value, or deletes it if `value` is NULL. */
struct action_row *alter_security_add_row(struct action_plan *plan, const struct model *m,
                                          const struct security_entry *e, const char *value);
void alter_security_format_row(const struct action_row *row, char out[TEXT_MAX]);
/* Adds warnings about the rows from `first` on, which must be ACLs. Returns true if the operator
 * may lose the right to manage ACLs. */
bool alter_security_review_acls(struct action_plan *plan, int first, const struct model *m);
/* Sends the rows [from, to) with admin_request_send(), and returns the API key. They must be new
 * ACLs, deleted ACLs, policy rules, or the quotas of one entity. */
int16_t alter_security_send_rows(struct admin_request *r, int from, int to);
/* Returns the result of a row, counted from the start of its request. */
struct resource_result alter_security_result(int16_t api_key, const void *body, int row);
