/* The delegation tokens, and what the policies use. The core's snapshot has the entries of users,
 * ACLs, quotas and policies, which several features need (core/snapshot/security.h). */
#pragma once

#include "console/core/health/health_conditions.h"
#include "console/core/poller/responses/polling.h"
#include "console/core/snapshot/facts.h"

#define MODEL_TOKENS ((enum model_part_id)13) /* Delegation tokens. */

/* A delegation token, without its HMAC. Principals have the form "User:alice". */
struct model_token {
    const char *id;
    const char *owner;
    const char *requester; /* NULL before Kafka 3.3. */
    const char *renewers;  /* Separated by "; ". */
    int64_t issued_ms;
    int64_t expires_ms;
    int64_t max_ms; /* No renewal extends the token beyond this time. */
};

/* Recordings are passed around, so they have none of this. */
struct security_facts {
    struct model_token *tokens; /* Those that the console's user may see. */
    int token_count;
    struct policy_usage *usages; /* One for each prefix, sorted; see policy_usage.h. */
    int usage_count;
    const char *policy_warning; /* Why policies may not be enforced, or NULL. */
};

extern const struct feature_facts security_feature_facts;
extern const struct feature_polling security_polling;
extern const struct health_condition security_conditions[];
extern struct field_table security_fact_fields, blocked_user_fields, policy_fields, quota_fields,
    rule_fields, token_fields, user_fields;

static inline struct security_facts *security_facts_of(const struct model *m)
{
    return facts_of(&security_fact_fields, m);
}
