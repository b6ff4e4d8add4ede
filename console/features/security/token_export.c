#include "common/sasl/scram.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_delegation_token.h"
#include "console/base/json_strings.h"
#include "console/core/app/options.h"
#include "console/core/poller/responses/tokens.h"
#include "console/core/poller/session.h"
#include "console/features/security/commands.h"

/* The characters of Kafka's token ids, which need no quoting in a JAAS value. */
#define ID_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"

struct lookup {
    const char *id;
    struct bytes password; /* Empty after a failure. */
    struct err_text why;
};

static void on_response(void *ctx, const struct client_result *result)
{
    struct lookup *lookup = ctx;
    const struct describe_delegation_token_response *response = result->response;
    if (result->error != ERR_NONE) {
        err_set(&lookup->why, "%s", result->error_message);
        return;
    }
    const struct describe_delegation_token_response_token *token =
        tokens_find(response, lookup->id);
    if (token != NULL && token->hmac.size > 0 && token->hmac.size <= SCRAM_SALT_BYTES) {
        scram_append_base64(&lookup->password, token->hmac.data, (size_t)token->hmac.size);
    } else {
        tokens_describe_absence(response->error_code, lookup->id, &lookup->why);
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
    struct session session;
    struct lookup lookup = {.id = o->words[0]};
    session_open(&session, NULL, NULL);
    if (lookup.id[strspn(lookup.id, ID_CHARACTERS)] != '\0') {
        tokens_describe_absence(KAFKA_NONE, lookup.id, &lookup.why);
    } else if (session_connect(&session, &o->target, &lookup.why) == ERR_NONE) {
        struct client_request request =
            client_request_of(WIRE_DESCRIBE_DELEGATION_TOKEN, &tokens_request_all, o->timeout_ms,
                              on_response, &lookup);
        session_call(&session, cluster_any(), request);
    }
    session_close(&session);
    if (lookup.password.size == 0) {
        PRINT_ERROR("%s", TEXT_SAFE(lookup.why.text));
        return 3;
    }
    print_login(o, lookup.id, (const char *)lookup.password.data);
    explicit_bzero(lookup.password.data, lookup.password.size);
    bytes_free(&lookup.password);
    return fflush(stdout) == 0 ? 0 : 1;
}
