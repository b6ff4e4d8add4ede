/* Describes the policies whose topics use more disk space than their total. */
#include "console/features/security/policy_usage.h"

static bool is_over_limit(struct policy_usage usage)
{
    return model_known(usage.limit_bytes) && usage.disk_bytes > usage.limit_bytes;
}

static int64_t count_exceeded_policies(const struct model *m)
{
    return ARRAY_SUM(int64_t, usage, security_facts_of(m)->usages,
                     security_facts_of(m)->usage_count, is_over_limit(*usage));
}

static void describe_exceeded_policies(const struct model *m, struct model_cause *out)
{
    text_add(out->what, "topics use more disk space than their policy's total");
    FOR_EACH(usage, security_facts_of(m)->usages, security_facts_of(m)->usage_count) {
        if (is_over_limit(*usage)) {
            text_add(out->symptoms, "%s%s* has %s of %s per replica, including %s set aside",
                     out->symptoms[0] != '\0' ? "; " : "", TEXT_SAFE(usage->prefix),
                     TEXT_SIZE(usage->disk_bytes), TEXT_SIZE(usage->limit_bytes),
                     TEXT_SIZE(usage->set_aside_bytes));
        }
    }
}

/* clang-format off */
const struct health_condition security_conditions[] = {
    {.after = MODEL_REASON_WRITES_FAIL, .order = 1,
        .key = "policy_exceeded", .severity = MODEL_HEALTH_WARNING,
        .what = "policies over their totals",
        .cause = "active segments and set-aside data add to retention.bytes",
        .advice = "purge deleted topics, lower segment.bytes, or raise total.retention.bytes; "
            "see: barnabas policy list",
        .view = "limits", .unfiltered = true,
        .count = count_exceeded_policies, .describe = describe_exceeded_policies,
        .no_alert = "No single node knows the disk space of a policy's topics."},
    {},
};
/* clang-format on */
