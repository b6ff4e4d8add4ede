#include "common/client/sasl_client.h"

#include "common/client/gssapi_client.h"
#include "common/client/sasl_client_internal.h"
#include "common/client/scram_client.h"

/* PLAIN and OAUTHBEARER send their secret in a single message. */
struct simple_exchange {
    struct client_sasl sasl;
    const struct client_credentials *login;
    bool sent;
};

static enum client_sasl_step plain_step(struct client_sasl *s, UNUSED struct slice challenge,
                                        struct bytes *reply, UNUSED struct err_text *why)
{
    struct simple_exchange *p = CONTAINER_OF(s, struct simple_exchange, sasl);
    if (p->sent) {
        return CLIENT_SASL_DONE;
    }
    bytes_append(reply, "", 1); /* empty authorization identity */
    bytes_append(reply, p->login->user, strlen(p->login->user) + 1);
    bytes_append(reply, p->login->password, strlen(p->login->password));
    p->sent = true;
    return CLIENT_SASL_SEND;
}

static enum client_sasl_step oauthbearer_step(struct client_sasl *s, struct slice challenge,
                                              struct bytes *reply, struct err_text *why)
{
    struct simple_exchange *p = CONTAINER_OF(s, struct simple_exchange, sasl);
    if (!p->sent) {
        bytes_printf(reply, "n,,\1auth=Bearer %s\1\1", p->login->password);
        p->sent = true;
        return CLIENT_SASL_SEND;
    }
    if (challenge.size == 0) {
        return CLIENT_SASL_DONE;
    }
    err_set(why, "the broker rejected the OAuth token (%.*s); its log has the cause",
            (int)(challenge.size < 200 ? challenge.size : 200), (const char *)challenge.data);
    return CLIENT_SASL_FAILED;
}

static void simple_free(struct client_sasl *s)
{
    mem_free(CONTAINER_OF(s, struct simple_exchange, sasl));
}

static struct client_sasl *start_simple(struct client_credentials *l, const char *host);

static const struct {
    struct client_sasl *(*start)(struct client_credentials *l, const char *host);
    enum client_sasl_step (*simple_step)(struct client_sasl *s, struct slice challenge,
                                         struct bytes *reply, struct err_text *why);
} mechanisms[SASL_MECHANISMS] = {
    [SASL_SCRAM_SHA_256] = {client_scram_start, NULL},
    [SASL_SCRAM_SHA_512] = {client_scram_start, NULL},
    [SASL_PLAIN] = {start_simple, plain_step},
    [SASL_OAUTHBEARER] = {start_simple, oauthbearer_step},
    [SASL_GSSAPI] = {client_gssapi_start, NULL},
};

static struct client_sasl *start_simple(struct client_credentials *l, UNUSED const char *host)
{
    struct simple_exchange *p = mem_zalloc(sizeof *p);
    p->sasl = (struct client_sasl){sasl_mechanism_name(l->mechanism), l->user,
                                   mechanisms[l->mechanism].simple_step, simple_free};
    p->login = l;
    return &p->sasl;
}

static const char *or_empty(const char *text)
{
    return text != NULL ? text : "";
}

enum err client_credentials_new(const struct client_credentials_options *o,
                                struct client_credentials **out, struct err_text *text)
{
    enum sasl_mechanism mechanism = sasl_mechanism_of(o->mechanism);
    if (mechanism == SASL_UNSUPPORTED) {
        err_set(text, "sasl.mechanism %s is not supported: use " SASL_MECHANISM_NAMES,
                o->mechanism);
        return ERR_INVALID;
    }
    if (o->kerberos.service == NULL &&
        (or_empty(o->user)[0] == '\0' || or_empty(o->password)[0] == '\0')) {
        err_set(text, "%s requires a non-empty user name and password", o->mechanism);
        return ERR_INVALID;
    }
    struct client_credentials *l =
        MEM_NEW(struct client_credentials, .mechanism = mechanism, .is_token = o->is_token,
                .random = o->random, .random_ctx = o->random_ctx);
    l->user = mem_strdup(or_empty(o->user));
    l->password = mem_strdup(or_empty(o->password));
    l->kerberos = kerberos_login_copy(&o->kerberos, &l->arena);
    *out = l;
    return ERR_NONE;
}

void client_credentials_set_password(struct client_credentials *l, const char *password)
{
    if (strcmp(l->password, password) != 0) {
        explicit_bzero(l->password, strlen(l->password));
        mem_free(l->password);
        l->password = mem_strdup(password);
        l->salt_size = 0;
    }
}

bool client_credentials_match(const struct client_credentials *l,
                              const struct client_credentials_options *o)
{
    return l != NULL && l->mechanism == sasl_mechanism_of(o->mechanism) &&
           strcmp(l->user, or_empty(o->user)) == 0 &&
           strcmp(l->password, or_empty(o->password)) == 0 &&
           kerberos_login_equal(&l->kerberos, &o->kerberos) && l->is_token == o->is_token;
}

void client_credentials_free(struct client_credentials *l)
{
    if (l != NULL) {
        explicit_bzero(l->password, strlen(l->password));
        mem_free(l->password);
        mem_free(l->user);
        arena_free(&l->arena);
        explicit_bzero(l, sizeof *l);
        mem_free(l);
    }
}

struct client_sasl *client_sasl_start(struct client_credentials *l, const char *host)
{
    return mechanisms[l->mechanism].start(l, host);
}
