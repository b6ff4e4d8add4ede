#include "common/wire/kafka_error.h"
#include "console/features/migration/rules.h"
#include "console/features/migration/survey_internal.h"

static void report_unchecked(const struct survey *s, bool denied, const char *cause)
{
    const char *remedy =
        denied ? "Repeat the check as a super user, or with Describe and DescribeConfigs on the "
                 "cluster and on all topics and groups, and Read on all topics."
               : "Make sure that every node is running and reachable, and repeat the check, if "
                 "necessary with a longer --timeout.";
    migration_report_add(s->report, MIGRATION_UNCHECKED, s->object,
                         s->remedy != NULL ? s->remedy : remedy, "Cannot read the %s: %s.",
                         s->subject, cause);
}

struct admin survey_ask(struct survey *s, const char *object, const char *subject)
{
    s->object = object;
    s->subject = subject;
    s->progress(object);
    return s->admin;
}

bool survey_check(const struct survey *s, const struct admin_result *result)
{
    if (result->error != ERR_NONE) {
        report_unchecked(s, false, result->message);
    }
    return result->error == ERR_NONE && survey_check_code(s, result->code);
}

bool survey_check_code(const struct survey *s, enum kafka_error code)
{
    if (code != KAFKA_NONE) {
        bool denied = code == KAFKA_CLUSTER_AUTHORIZATION_FAILED ||
                      code == KAFKA_TOPIC_AUTHORIZATION_FAILED ||
                      code == KAFKA_GROUP_AUTHORIZATION_FAILED;
        report_unchecked(s, denied, kafka_error_name(code));
    }
    return code == KAFKA_NONE;
}

const char *survey_name(const struct survey *s, const char *kind, const char *name)
{
    return arena_printf(s->admin.arena, "%s %s", kind, name);
}

const char *survey_node_name(const struct survey *s, int32_t id)
{
    return arena_printf(s->admin.arena, "node %d", id);
}
