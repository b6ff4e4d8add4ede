#include "console/features/security/token_lookup.h"

#include "common/wire/kafka_error.h"
#include "console/base/config_value.h"
#include "console/base/time_format.h"
#include "console/base/units.h"
#include "console/client/admin/configs.h"
#include "console/client/admin/security.h"
#include "console/core/engine/action_ops.h"
#include "console/core/snapshot/freshness.h"
#include "console/features/security/facts.h"
#include "console/features/security/poll_tokens.h"

enum err token_lookup_set_id(struct action_spec *spec, const char *word,
                             UNUSED struct err_text *text)
{
    ((struct token_target *)spec->data)->id = arena_strdup(&spec->arena, word);
    return ERR_NONE;
}

enum err token_lookup_parse_duration(const char *word, int64_t *out_ms, struct err_text *text)
{
    if (!text_parse_duration(word, out_ms) || *out_ms <= 0) {
        return ERR_FAIL(text, ERR_INVALID, "%.100s: expected a duration such as 12h or 3d", word);
    }
    return ERR_NONE;
}

static void read_listing(struct action_query *q, const struct admin_result *result, void *item)
{
    struct token_lookup *lookup = item;
    if (result->code != KAFKA_NONE) {
        tokens_describe_absence(result->code, "", &q->error);
        return;
    }
    auto found = admin_find_token((const struct admin_tokens *)result, lookup->id);
    if (found != NULL) {
        lookup->is_found = true;
        lookup->token = tokens_read(&q->arena, found->response);
        lookup->hmac = found->hmac;
    }
}

void token_lookup_query(struct action_query *q, const struct action_spec *spec,
                        UNUSED const struct model *m)
{
    const char *id = ((const struct token_target *)spec->data)->id;
    struct token_lookup *lookup = q->data = arena_alloc(&q->arena, sizeof *lookup);
    lookup->id = id != NULL ? arena_strdup(&q->arena, id) : NULL;
    admin_describe_tokens(action_query_admin(q, read_listing, lookup), id == NULL);
}

static void read_limit(struct action_query *q, const struct admin_result *result, void *key)
{
    const char *value = admin_config_value(((const struct admin_configs *)result)->items, key);
    if (value != NULL) {
        ((struct token_lookup *)q->data)->limit_ms = config_value_number(value);
    }
}

void token_lookup_query_limit(struct action_query *q, const struct model *m, const char *key)
{
    const struct model_broker *b =
        ARRAY_FIND(item, m->brokers, m->broker_count, model_broker_responds(m, item->id));
    ((struct token_lookup *)q->data)->limit_ms = MODEL_UNKNOWN;
    if (b != NULL) {
        admin_describe_broker(action_query_admin(q, read_limit, arena_strdup(&q->arena, key)),
                              b->id, (const char *[]){key, NULL});
    }
}

const char *token_lookup_advice(enum kafka_error code)
{
    const char *explanation = tokens_explain_error(code);
    return explanation != NULL ? explanation : action_resource_advice(code);
}

/* Returns true if the user is known to be neither the owner nor a renewer. No ACL replaces that. */
static bool is_stranger(const struct model *m, const struct model_token *token)
{
    const char *own = m->security.principal;
    if (own == NULL || (!str_equal(own, token->requester) && !rights_know_principal(m))) {
        return false;
    }
    LOCAL_ARENA(arena);
    return strstr(arena_printf(&arena, "; %s; %s; ", token->owner, token->renewers),
                  arena_printf(&arena, "; %s; ", own)) == NULL;
}

const struct model_token *token_lookup_plan(struct action_plan *plan,
                                            const struct action_spec *spec, const struct model *m,
                                            const char *verb, const char *to, struct err_text *text)
{
    const struct token_lookup *lookup = spec->queried;
    const struct model_token *token = &lookup->token;
    if (!lookup->is_found) {
        tokens_describe_absence(KAFKA_NONE, lookup->id, text);
        return NULL;
    }
    if (is_stranger(m, token)) {
        err_set(text, "not authorized for token %.100s: %s", TEXT_SAFE(token->id),
                tokens_explain_error(KAFKA_DELEGATION_TOKEN_OWNER_MISMATCH));
        return NULL;
    }
    action_resource_begin(plan, 1);
    const char *expiry = time_format_local(token->expires_ms, action_add_detail(plan, "expires"));
    action_resource_row(plan, token->id, arena_printf(&plan->arena, "expires %s", expiry), to);
    text_add(plan->title, "%s delegation token %s", verb, TEXT_SAFE(token->id));
    text_sanitize(token->owner, action_add_detail(plan, "owner"));
    plan->possible = true;
    return token;
}

void token_lookup_add_duration(struct action_plan *plan, const struct action_spec *spec,
                               const char *label, int64_t wanted_ms)
{
    int64_t limit_ms = ((const struct token_lookup *)spec->queried)->limit_ms;
    if (limit_ms > 0 && (wanted_ms < 0 || wanted_ms > limit_ms)) {
        PLAN_DETAIL(plan, label, "%s (the cluster's longest)", TEXT_AGE(limit_ms));
    } else {
        PLAN_DETAIL(plan, label, "%s",
                    wanted_ms > 0 ? TEXT_AGE(wanted_ms)
                                  : "the cluster's longest, which this user may not read");
    }
}

const struct model_token *token_lookup_describe(const struct action *a, char now[TEXT_MAX])
{
    const struct token_lookup *lookup = a->spec.queried;
    if (!lookup->is_found) {
        text_add(now, "the token is not listed");
        return NULL;
    }
    text_add(now, "the token expires at %s",
             time_format_local(lookup->token.expires_ms, TEXT_BUFFER));
    return &lookup->token;
}
