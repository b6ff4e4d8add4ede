#include "common/base/base64.h"
#include "common/sasl/scram.h"
#include "common/wire/kafka_error.h"
#include "console/base/json_strings.h"
#include "console/client/admin/security.h"
#include "console/core/app/options.h"
#include "console/features/security/commands.h"
#include "console/features/security/poll_tokens.h"

/* The characters of Kafka's token ids, which need no quoting in a JAAS value. */
#define ID_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"

/* Leaves `password` empty, and sets `why`, on failure. */
static void read_password(const struct options *o, const char *id, struct bytes *password,
                          struct err_text *why)
{
    LOCAL_ADMIN(admin, &o->target, o->timeout_ms);
    const struct admin_tokens *tokens = admin_describe_tokens(admin, false);
    const struct admin_listed_token *token = admin_find_token(tokens, id);
    if (tokens->result.error != ERR_NONE) {
        err_set(why, "%s", tokens->result.message);
    } else if (token != NULL && token->hmac.size > 0 && token->hmac.size <= SCRAM_SALT_BYTES) {
        base64_append(password, token->hmac.data, (size_t)token->hmac.size);
    } else {
        tokens_describe_absence(tokens->result.code, id, why);
    }
}

static void print_login(const struct options *o, const char *id, const char *password)
{
    if (o->format == FORMAT_JSON) {
        json_text_print_new(json_pack("{ss ss}", "id", id, "password", password), stdout);
        return;
    }
    const enum sasl_mechanism mechanism = SASL_SCRAM_SHA_512;
    printf("sasl.mechanism=%s\nsasl.jaas.config=%s required username=\"%s\" password=\"%s\" "
           "tokenauth=\"true\";\n",
           sasl_mechanism_name(mechanism), sasl_mechanisms[mechanism].module_class, id, password);
}

int token_export_run(const struct options *o)
{
    const char *id = o->words[0];
    LOCAL_BYTES(password);
    struct err_text why;
    if (id[strspn(id, ID_CHARACTERS)] != '\0') {
        tokens_describe_absence(KAFKA_NONE, id, &why);
    } else {
        read_password(o, id, &password, &why);
    }
    if (password.size == 0) {
        PRINT_ERROR("%s", TEXT_SAFE(why.text));
        return 3;
    }
    print_login(o, id, (const char *)password.data);
    explicit_bzero(password.data, password.size);
    return fflush(stdout) == 0 ? 0 : 1;
}
