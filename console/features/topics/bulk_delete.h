/* The kinds to which `topic delete` and `group delete` resolve if their spec has marks. */
#pragma once

#include "console/client/admin/private_apis.h"
#include "console/core/engine/action_ops.h"

extern const struct action_ops bulk_delete_topics;
extern const struct action_ops bulk_delete_groups;

/* Adds an omission to `plan` if `deleted`, which was requested with includes_backups, says that
 * the final backup upload of the row's topic is incomplete. */
void bulk_delete_report_upload(struct action_plan *plan, const struct action_row *row,
                               const struct list_deleted_topics_response *deleted);
/* The query of bulk_delete_topics, for a cluster with ListDeletedTopics. */
void bulk_delete_query_holds(struct action_query *q, const struct action_spec *spec,
                             const struct model *m);
