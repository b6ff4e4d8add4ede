#include "common/client/sasl_client.h"

#include <stdbool.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/client/sasl_client_internal.h"

struct plain {
    struct client_sasl sasl;
    const struct client_credentials *login;
    bool sent;
};

static enum client_sasl_step plain_step(struct client_sasl *s, struct slice challenge,
                                        struct bytes *reply, struct err_text *why)
{
    struct plain *p = CONTAINER_OF(s, struct plain, sasl);
    (void)challenge;
    (void)why;
    if (p->sent) {
        return CLIENT_SASL_DONE;
    }
    bytes_append(reply, "", 1); /* empty authorization identity */
    bytes_append(reply, p->login->user, strlen(p->login->user) + 1);
    bytes_append(reply, p->login->password, strlen(p->login->password));
    p->sent = true;
    return CLIENT_SASL_SEND;
}

static void plain_free(struct client_sasl *s)
{
    mem_free(CONTAINER_OF(s, struct plain, sasl));
}

static struct client_sasl *plain_start(struct client_credentials *l, const char *mechanism,
                                       int hash_bits)
{
    struct plain *p = mem_zalloc(sizeof *p);
    (void)hash_bits;
    p->sasl = (struct client_sasl){mechanism, l->user, plain_step, plain_free};
    p->login = l;
    return &p->sasl;
}

struct client_mechanism {
    const char *name;
    struct client_sasl *(*start)(struct client_credentials *l, const char *mechanism,
                                 int hash_bits);
    int hash;
};

static const struct client_mechanism mechanisms[] = {
    {"PLAIN", plain_start, 0},
    {"SCRAM-SHA-256", client_scram_start, 256},
    {"SCRAM-SHA-512", client_scram_start, 512},
};

enum err client_credentials_new(const struct client_credentials_options *o,
                                struct client_credentials **out, struct err_text *text)
{
    const struct client_mechanism *mechanism = NULL;
    for (size_t i = 0; i < sizeof mechanisms / sizeof *mechanisms; i++) {
        if (strcmp(mechanisms[i].name, o->mechanism) == 0) {
            mechanism = &mechanisms[i];
        }
    }
    if (mechanism == NULL) {
        err_set(text,
                "sasl.mechanism %s is not supported: use PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512",
                o->mechanism);
        return ERR_INVALID;
    }
    if (o->user[0] == '\0' || o->password[0] == '\0') {
        err_set(text, "%s requires a non-empty user name and password", mechanism->name);
        return ERR_INVALID;
    }
    struct client_credentials *l = mem_zalloc(sizeof *l);
    l->mechanism = mechanism;
    l->user = mem_strdup(o->user);
    l->password = mem_strdup(o->password);
    l->random = o->random;
    *out = l;
    return ERR_NONE;
}

void client_credentials_free(struct client_credentials *l)
{
    if (l != NULL) {
        explicit_bzero(l->password, strlen(l->password));
        mem_free(l->password);
        mem_free(l->user);
        explicit_bzero(l, sizeof *l);
        mem_free(l);
    }
}

struct client_sasl *client_sasl_start(struct client_credentials *l)
{
    return l->mechanism->start(l, l->mechanism->name, l->mechanism->hash);
}
