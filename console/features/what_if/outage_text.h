/* The sentences of `cluster what-if`, on the screen and in the shell. */
#pragma once

#include "console/core/prediction/outage_report.h"

enum { OUTAGE_SUMMARY_LINES = 4 };

/* Appends line `index` of the summary to `out`. Returns false if there
 * is no such line. The text is not sanitized. */
bool outage_report_line(const struct outage_report *r, int index, char out[TEXT_MAX]);
/* Appends the consequences for a group or transactional id, such as "cannot commit offsets". */
void outage_group_text(const struct outage_client_risk *risk, char out[TEXT_MAX]);
void outage_transaction_text(const struct outage_client_risk *risk, char out[TEXT_MAX]);
