/* The findings of a migration check. */
#pragma once

#include "common/base/prelude.h"
#include "common/wire/messages.h"

enum migration_severity {
    MIGRATION_READY,
    MIGRATION_WARNING,   /* The migration works, but something behaves differently afterwards. */
    MIGRATION_UNCHECKED, /* The check could not read what it needed. */
    MIGRATION_BLOCKER,   /* barnabasd would not start, or would not serve or enforce something. */
};

struct migration_finding {
    enum migration_severity severity;
    const char *problem;
    const char *remedy;
    const char **objects; /* Such as "topic orders". */
    size_t object_count;
    size_t object_capacity;
};

/* A zeroed struct is an empty report. */
struct migration_report {
    struct arena arena;
    enum migration_severity worst;
    struct migration_finding *findings;
    size_t count;
    size_t capacity;
};

/* Adds `object` to the finding with this problem and remedy, which is created if necessary. The
 * strings are copied. */
void migration_report_add(struct migration_report *report, enum migration_severity severity,
                          const char *object, const char *remedy, const char *problem_format, ...)
    __attribute__((format(printf, 5, 6)));
void migration_report_free(struct migration_report *report);

/* Reads a running Apache Kafka cluster and reports what prevents its migration to barnabasd. */

struct connection_options;

/* Adds the cluster's findings to `report`, using only read-only requests, and blocks until it is
 * done. `bootstrap` lists brokers or controllers, and `connection` may be NULL. `timeout_ms`
 * applies to each request. Every failure becomes a MIGRATION_UNCHECKED finding. `progress` receives
 * the name of each object before it is read. */
void migration_survey(const char *bootstrap, struct connection_options *connection,
                      int64_t timeout_ms, void (*progress)(const char *object),
                      struct migration_report *report);

/* The feature levels and configs that barnabasd does not support. The console includes no broker
 * code, so test_console_migration_rules.c compares these rules with the broker's own validation. */

/* Kafka's ConfigResource.Type. */
enum migration_resource { MIGRATION_TOPIC = 2, MIGRATION_NODE = 4, MIGRATION_GROUP = 32 };

void migration_check_feature(struct migration_report *report, const char *name, int level);
/* Checks the described configs of a node, topic or group, which findings call `object`. */
void migration_check_configs(struct migration_report *report, const char *object,
                             const struct describe_configs_response_result *configs);
/* Returns a copy of a config's value in report->arena, or "" if it is absent, null or hidden. */
char *migration_config_value(struct migration_report *report,
                             const struct describe_configs_response_result *configs,
                             const char *name);
