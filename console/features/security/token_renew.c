/* Moves the expiry of a delegation token, within the cluster's limits. */

#include "console/base/time_format.h"
#include "console/client/admin/security.h"
#include "console/core/engine/kafka_command.h"
#include "console/features/security/facts.h"
#include "console/features/security/kinds.h"
#include "console/features/security/poll_tokens.h"
#include "console/features/security/token_lookup.h"

struct renewal {
    struct token_target target;
    int64_t period_ms;  /* -1 for the longest that the cluster allows. */
    int64_t expires_ms; /* From the response. */
};

static enum err set_token(struct action_spec *spec, const char *word, struct err_text *text)
{
    ((struct renewal *)spec->data)->period_ms = -1;
    return token_lookup_set_id(spec, word, text);
}

static enum err set_period(struct action_spec *spec, const char *word, struct err_text *text)
{
    return token_lookup_parse_duration(word, &((struct renewal *)spec->data)->period_ms, text);
}

static void query(struct action_query *q, const struct action_spec *spec, const struct model *m)
{
    token_lookup_query(q, spec, m);
    token_lookup_query_limit(q, m, "delegation.token.expiry.time.ms");
}

static bool plan_renewal(struct action_plan *plan, const struct action_spec *spec,
                         const struct model *m, struct err_text *text)
{
    const struct renewal *renewal = spec->data;
    const struct model_token *token = token_lookup_plan(plan, spec, m, "Renew", "renewed", text);
    if (token == NULL) {
        return false;
    }
    token_lookup_add_duration(plan, spec, "renew for", renewal->period_ms);
    time_format_local(token->max_ms, action_add_detail(plan, "at the latest"));
    if (renewal->period_ms > 0 && renewal->period_ms < token->expires_ms - model_now_ms(m)) {
        text_add(plan->notice, "The token will expire sooner than it does now.");
    }
    return true;
}

static void kafka_command(const struct action *a, struct bytes *out)
{
    kafka_command_begin(out, a, "kafka-delegation-tokens.sh");
    bytes_printf(out, " --renew --renew-time-period %" PRId64 " --hmac PASSWORD",
                 ((const struct renewal *)a->spec.data)->period_ms);
}

static void read_renewal(struct admin_request *r, const struct admin_result *result)
{
    ((struct renewal *)r->data)->expires_ms =
        tokens_bounded_time(((const struct admin_token *)result)->expires_ms);
    admin_request_set_result(r, result->code, "");
}

static void send_request(struct admin_request *r, const struct action *a)
{
    const struct token_lookup *lookup = a->spec.queried;
    const struct renewal *renewal = r->data = a->spec.data;
    admin_renew_token(admin_request_admin(r, read_renewal), lookup->hmac, renewal->period_ms);
}

static bool verify(const struct action *a, UNUSED const struct model *m, char now[TEXT_MAX])
{
    const struct model_token *token = token_lookup_describe(a, now);
    return token != NULL && token->expires_ms == ((const struct renewal *)a->spec.data)->expires_ms;
}

/* The cluster may have granted less than was asked for. */
static void describe_success(const struct action *a, char headline[TEXT_MAX])
{
    text_add(headline, "Renewed the token until %s.",
             time_format_local(((const struct renewal *)a->spec.data)->expires_ms, TEXT_BUFFER));
}

const struct action_ops action_token_renew = {
    .name = "token-renew",
    .data_size = sizeof(struct renewal),
    .arguments = {set_token, set_period},
    .reads.needs.parts = 1u << MODEL_ACLS,
    .reads.query = query,
    .plan = plan_renewal,
    .preview.kafka_command = kafka_command,
    .preview.confirm_hint = "y: renew",
    .send = send_request,
    .verify = verify,
    .outcome.state_label = "token",
    .outcome.done = describe_success,
    .outcome.failed = "Renewing the token failed",
    .outcome.advice = token_lookup_advice,
    .replay.irreversible = "renew the token again for the period that you want",
};
