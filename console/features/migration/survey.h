/* Reads a running Apache Kafka cluster and reports what prevents its migration to barnabasd. */
#pragma once

#include "console/features/migration/report.h"

struct connection_options;

/* Adds the cluster's findings to `report`, using only read-only requests, and blocks until it is
 * done. `bootstrap` lists brokers or controllers, and `connection` may be NULL. `timeout_ms`
 * applies to each request. Every failure becomes a MIGRATION_UNCHECKED finding. `progress` receives
 * the name of each object before it is read. */
void migration_survey(const char *bootstrap, struct connection_options *connection,
                      int64_t timeout_ms, void (*progress)(const char *object),
                      struct migration_report *report);
