/* The rows of `backup restore` that change the cluster instead of a topic: defaults, blocks,
 * quotas, ACLs and policies. Their `detail` is NULL. Nothing that exists is overwritten. */
#pragma once

#include "console/client/admin/configs.h"
#include "console/features/backups/catalog.h"

struct action_plan;
struct action_query;
struct action_row;
struct action_spec;

/* Reads the current blocks and defaults into q->data, as far as the complete catalog needs them. */
void restore_cluster_query(struct action_query *q, const struct catalog *c);
/* Returns false, and sets `text`, if the backup lacks what an option asks for. */
bool restore_cluster_check(const struct catalog *c, struct err_text *text);
/* Adds the rows that precede the topics. Returns the principals that the source blocked and this
 * cluster will block, in the plan's arena. */
struct principal_list restore_cluster_plan(struct action_plan *plan, const struct action_spec *spec,
                                           const struct catalog *c, const struct model *m);
/* Adds the rows that follow the topics, because a topic may be older than a rule that it breaks. */
void restore_cluster_plan_policies(struct action_plan *plan, const struct catalog *c,
                                   const struct model *m);
void restore_cluster_format_row(const struct action_row *row, char out[TEXT_MAX]);
/* Sends the rows from `from` on that fit one request, and returns their end. */
int restore_cluster_send(struct admin admin, const struct action_plan *plan, int from);
