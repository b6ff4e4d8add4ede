/* Creates a delegation token. The outcome names only its id; `token export` prints the password. */

#include "common/wire/kafka_error.h"
#include "console/base/advice.h"
#include "console/client/admin/security.h"
#include "console/core/engine/kafka_command.h"
#include "console/core/snapshot/security.h"
#include "console/features/security/kinds.h"
#include "console/features/security/token_lookup.h"

enum { ID_BYTES = 100, NAME_BYTES_MAX = 4096 };

struct creation {
    struct token_target target;
    struct word_list words; /* KEY=VALUE */
    char id[ID_BYTES]; /* From the response. */
    const char *owner; /* A user name, or NULL for the console's user. */
    struct word_list renewers;
    int64_t lifetime_ms; /* -1 for the longest that the cluster allows. */
};

static const struct parameter parameters[] = {
    {PARAMETER_ARGUMENT, STORED_IN(struct creation, words)},
    {.name = nullptr},
};

/* Returns what follows "KEY=" in `word`, or NULL. */
static const char *value_of(const char *word, const char *key)
{
    size_t size = strlen(key);
    bool matches = strncmp(word, key, size) == 0 && word[size] == '=' && word[size + 1] != '\0';
    return matches && strlen(word) < NAME_BYTES_MAX ? word + size + 1 : NULL;
}

static enum err parse(struct action_spec *spec, struct err_text *text)
{
    struct creation *c = spec->data;
    c->lifetime_ms = -1;
    FOR_EACH_ITEM(word, c->words) {
        const char *owner = value_of(*word, "owner");
        const char *renewer = value_of(*word, "renewer");
        const char *lifetime = value_of(*word, "lifetime");
        if (owner != NULL && c->owner == NULL) {
            c->owner = security_user_name(owner);
        } else if (renewer != NULL) {
            *PUSH_ITEM(&spec->arena, c->renewers) = security_user_name(renewer);
        } else if (lifetime != NULL && c->lifetime_ms < 0) {
            RETURN_IF_ERROR(token_lookup_parse_duration(lifetime, &c->lifetime_ms, text));
        } else {
            return ERR_FAIL(
                text, ERR_INVALID,
                "%.100s: expected one owner=NAME, renewer=NAME or one lifetime=DURATION", *word);
        }
    }
    return ERR_NONE;
}

static void query(struct action_query *q, const struct action_spec *spec, const struct model *m)
{
    token_lookup_query(q, spec, m);
    token_lookup_query_limit(q, m, "delegation.token.max.lifetime.ms");
}

static bool plan_creation(struct action_plan *plan, const struct action_spec *spec,
                          UNUSED const struct model *m, UNUSED struct err_text *text)
{
    const struct creation *c = spec->data;
    const char *owner = text_or(c->owner, "this user");
    action_resource_begin(plan, 1);
    action_resource_row(plan, arena_printf(&plan->arena, "token of %s", owner), NULL, "created");
    text_add(plan->title, "Create a delegation token for %s", TEXT_SAFE(owner));
    plan->created = c->id; /* The response fills it in. */
    char *renewers = action_add_detail(plan, "renewers");
    text_add(renewers, "the owner");
    FOR_EACH_ITEM(name, c->renewers) {
        text_add(renewers, ", %s", TEXT_SAFE(*name));
    }
    token_lookup_add_duration(plan, spec, "lifetime", c->lifetime_ms);
    PLAN_ALLOW(plan, "Any client with the token will have all the rights of its owner.");
    return true;
}

static void append_principal(struct bytes *out, const char *option, const char *name)
{
    LOCAL_ARENA(arena);
    kafka_command_option(out, option, arena_printf(&arena, SECURITY_USER_PREFIX "%s", name));
}

static void kafka_command(const struct action *a, struct bytes *out)
{
    const struct creation *c = a->spec.data;
    kafka_command_begin(out, a, "kafka-delegation-tokens.sh");
    bytes_printf(out, " --create --max-life-time-period %" PRId64, c->lifetime_ms);
    if (c->owner != NULL) {
        append_principal(out, "--owner-principal", c->owner);
    }
    FOR_EACH_ITEM(name, c->renewers) {
        append_principal(out, "--renewer-principal", *name);
    }
}

static void read_token(struct admin_request *r, const struct admin_result *result)
{
    struct creation *c = r->data;
    if (result->code == KAFKA_NONE) {
        snprintf(c->id, sizeof c->id, "%s", ((const struct admin_token *)result)->id);
        c->target.id = c->id;
    }
    admin_request_set_result(r, result->code, "");
}

static void send_request(struct admin_request *r, const struct action *a)
{
    const struct creation *c = r->data = a->spec.data;
    admin_create_token(admin_request_admin(r, read_token), c->owner, c->renewers.items,
                       c->renewers.count, c->lifetime_ms);
}

static bool verify(const struct action *a, UNUSED const struct model *m, char now[TEXT_MAX])
{
    return token_lookup_describe(a, now) != NULL;
}

static void describe_success(const struct action *a, char headline[TEXT_MAX])
{
    const char *id = ((const struct creation *)a->spec.data)->id;
    text_add(headline,
             "Created delegation token %s. `barnabas token export %s` prints its login settings.",
             TEXT_SAFE(id), ADVICE_NAME(id));
}

static void list_rights(struct right_list *out, UNUSED const struct action_plan *plan,
                        const struct action_spec *spec)
{
    const char *owner = ((const struct creation *)spec->data)->owner;
    const char *own = out->model->security.principal;
    if (owner != NULL && own != NULL && !str_equal(owner, security_user_name(own))) {
        rights_add(out, ACL_USER, arena_printf(out->arena, SECURITY_USER_PREFIX "%s", owner),
                   ACL_CREATE_TOKENS);
    }
}

const struct action_ops action_token_create = {
    .name = "token-create",
    .sharing = SHARES_TITLE,
    .parameters = parameters,
    .parse = parse,
    .reads.needs.parts = 1u << MODEL_ACLS,
    .reads.query = query,
    .rights.list = list_rights,
    .plan = plan_creation,
    .preview.kafka_command = kafka_command,
    .preview.confirm_hint = "y: create",
    .send = send_request,
    .verify = verify,
    .outcome.state_label = "token",
    .outcome.done = describe_success,
    .outcome.failed = "Creating the token failed",
    .outcome.unknown = "Look for the token with `barnabas token list` before you create another.",
    .outcome.advice = token_lookup_advice,
    .replay.irreversible = "remove the token with `token delete`",
};
