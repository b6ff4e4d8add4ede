/* Removes a delegation token. */
#include "console/client/admin/security.h"
#include "console/core/engine/kafka_command.h"
#include "console/features/security/kinds.h"
#include "console/features/security/token_lookup.h"

static bool plan_removal(struct action_plan *plan, const struct action_spec *spec,
                         const struct model *m, struct err_text *text)
{
    text_add(plan->notice, "New logins with the token will fail. Open sessions will continue.");
    return token_lookup_plan(plan, spec, m, "Expire", NULL, text) != NULL;
}

static void kafka_command(const struct action *a, struct bytes *out)
{
    kafka_command_begin(out, a, "kafka-delegation-tokens.sh");
    bytes_printf(out, " --expire --expiry-time-period -1 --hmac PASSWORD");
}

static void send_request(struct admin_request *r, const struct action *a)
{
    const struct token_lookup *lookup = a->spec.queried;
    admin_expire_token(admin_request_admin(r, NULL), lookup->hmac);
}

static bool verify(const struct action *a, UNUSED const struct model *m, char now[TEXT_MAX])
{
    return token_lookup_describe(a, now) == NULL;
}

const struct action_ops action_token_expire = {
    .name = "token-expire",
    .data_size = sizeof(struct token_target),
    .arguments = {token_lookup_set_id},
    .reads.needs.parts = 1u << MODEL_ACLS,
    .reads.query = token_lookup_query,
    .plan = plan_removal,
    .preview.kafka_command = kafka_command,
    .preview.confirm_hint = "y: expire",
    .send = send_request,
    .verify = verify,
    .outcome.state_label = "token",
    .outcome.failed = "Expiring the token failed",
    .outcome.advice = token_lookup_advice,
    .replay.irreversible = "a removed token cannot be restored; create another",
};
