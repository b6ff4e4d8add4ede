#include "console/features/security/poll_tokens.h"

#include "common/wire/kafka_error.h"
#include "common/wire/principal_text.h"

const struct describe_delegation_token_request tokens_request_all = {.owners.count = -1};

int64_t tokens_bounded_time(int64_t at_ms)
{
    const int64_t last_ms = 253402300799000;
    return at_ms < 0 ? 0 : at_ms < last_ms ? at_ms : last_ms;
}

struct model_token tokens_read(struct arena *arena,
                               const struct describe_delegation_token_response_token *from)
{
    LOCAL_BYTES(renewers);
    bytes_printf(&renewers, "%s", "");
    for (int32_t i = 0; i < from->renewers.count; i++) {
        struct wire_str type = from->renewers.items[i].principal_type;
        struct wire_str name = from->renewers.items[i].principal_name;
        bytes_printf(&renewers, "%s%.*s:%.*s", i > 0 ? "; " : "", (int)type.size, type.data,
                     (int)name.size, name.data);
    }
    struct model_token token = {
        .id = wire_str_dup(arena, from->token_id),
        .owner = principal_text_join(arena, from->principal_type, from->principal_name),
        .requester = from->token_requester_principal_name.size <= 0
                         ? NULL
                         : principal_text_join(arena, from->token_requester_principal_type,
                                               from->token_requester_principal_name),
        .renewers = arena_strdup(arena, (const char *)renewers.data),
        .issued_ms = tokens_bounded_time(from->issue_timestamp),
        .expires_ms = tokens_bounded_time(from->expiry_timestamp),
        .max_ms = tokens_bounded_time(from->max_timestamp)};
    return token;
}

const char *tokens_explain_error(enum kafka_error code)
{
    switch (code) {
    case KAFKA_DELEGATION_TOKEN_AUTH_DISABLED:
        return "Delegation tokens are disabled. Set delegation.token.secret.key on every node.";
    case KAFKA_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED:
        return "Tokens require a login by SASL or a client certificate, and not by a token.";
    case KAFKA_DELEGATION_TOKEN_AUTHORIZATION_FAILED:
        return "A token for another user requires CreateTokens on that user.";
    case KAFKA_DELEGATION_TOKEN_OWNER_MISMATCH:
        return "Only the token's owner and its renewers may change it.";
    case KAFKA_DELEGATION_TOKEN_EXPIRED:
        return "The token has expired. Create another.";
    case KAFKA_DELEGATION_TOKEN_NOT_FOUND:
        return "The token has been removed, or the nodes' delegation.token.secret.key differs.";
    case KAFKA_POLICY_VIOLATION:
        return "Expire unused tokens, or raise delegation.token.max.per.principal. The active "
               "controller's log has the cause.";
    default:
        return NULL;
    }
}

void tokens_describe_absence(enum kafka_error code, const char *id, struct err_text *text)
{
    const char *explanation = tokens_explain_error(code);
    if (code == KAFKA_NONE) {
        err_set(text,
                "token %.100s does not exist, or you may not see it; see `barnabas token list`",
                id);
    } else {
        err_set(text, "%s", explanation != NULL ? explanation : kafka_error_name(code));
    }
}
