/* Reads the `numbers` of a broker or a log directory, which are untrusted lines of the Prometheus
 * text format. A snapshot keeps only the series that a field's METRIC names. A field whose series
 * is absent, negative or too large gets its initial value. A series in seconds is converted to
 * milliseconds, or to microseconds if that is the field's unit. */
#pragma once

#include "common/base/credentials_summary.h"
#include "common/wire/wire.h"
#include "console/core/snapshot/broker_status.h"

#define NUMBERS_CRL_NUMBER          "barnabas_revocation_list_number"
#define NUMBERS_CREDENTIALS_VERSION "barnabas_credentials_version"

/* Returns the value of a series, or -1 if it is absent. */
double numbers_find(struct wire_bytes text, const char *series);
/* Returns the summary in the node's revocation list, with its hosts in `arena`. */
struct credentials_summary numbers_read_credentials(struct wire_bytes text, struct arena *arena);
/* `text` is from the broker section of DescribeStatistics. */
void apply_broker_numbers(struct broker_status *s, struct wire_bytes text);
/* `text` is from a directory of DescribeStatistics or DescribeLogDirs. d->integrity may be NULL. */
void apply_dir_numbers(struct model *draft, struct model_dir *d, struct wire_bytes text);
