/* The parts of the acl, quota and policy commands that `cluster apply` shares. The `data` of each
 * row points to its struct security_entry. */
#pragma once

#include "console/actions/kinds/resource_requests.h"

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

/* Asks the controller which existing topics violate the rules that an action would set. */

enum { POLICY_PREVIEW_LINES = 5 };

/* Zero-initialise it, in the query's arena. */
struct policy_preview {
    bool is_requested;
    const char *error; /* The controller's refusal, or NULL. */
    int violated_count;
    char lines[POLICY_PREVIEW_LINES][TEXT_MAX]; /* One for each of the first violated rules. */
};

/* Requests the preview of `rules`, which are copied, once `m` has the cluster's policies. */
void policy_preview_query(struct action_query *q, const struct model *m, struct security_list rules,
                          struct policy_preview *out);
/* Adds up to POLICY_PREVIEW_LINES + 1 details. They must be the plan's last. */
void policy_preview_show(struct action_plan *plan, const struct policy_preview *preview);
