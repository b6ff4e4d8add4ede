/* Applies the marks of planned outages (console/core/snapshot/planned_outages.h) to a snapshot. */
#pragma once

#include "common/wire/messages/describe_client_quotas.h"
#include "common/wire/messages/describe_self_healing.h"
#include "console/core/snapshot/planned_outages.h"

/* `r` has no error, and has_planned_outages is set in it. */
void outage_marks_apply_controller(struct model *draft,
                                   const struct describe_self_healing_response *r);
/* `r` answers a request for the quotas of PLANNED_OUTAGE_USER that was sent at `requested_ms`. */
void outage_marks_apply_quotas(struct model *draft, const struct describe_client_quotas_response *r,
                               int64_t requested_ms);
/* Empties the list. `error` is NULL, or a static text that says why marks may be missing. */
void outage_marks_clear(struct model *draft, const char *error);
/* Sets such a text, and keeps the marks that were read earlier. */
void outage_marks_set_error(struct model *draft, const char *error, bool is_denied);
/* Returns true if the quota is a mark, which no listing or export of quotas may show. */
bool outage_marks_has_quota(const struct describe_client_quotas_response_entry *entry);
