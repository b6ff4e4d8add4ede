/* What the files of login share. Not for others. */
#ifndef COMMON_CLIENT_SASL_CLIENT_INTERNAL_H
#define COMMON_CLIENT_SASL_CLIENT_INTERNAL_H

#include "common/client/sasl_client.h"

enum { SCRAM_KEY_BYTES = 64, SCRAM_SALT_BYTES = 256 };

struct client_mechanism;

struct client_login {
    const struct client_mechanism *mechanism;
    char *user;
    char *password;
    void (*random)(uint8_t *to, size_t size);
    /* SCRAM: the password after its many rounds, which is the same for every broker. */
    uint8_t salt[SCRAM_SALT_BYTES];
    size_t salt_size; /* 0: none yet */
    int rounds;
    uint8_t salted[SCRAM_KEY_BYTES];
};

/* scram.c; `hash` is 256 or 512. */
struct client_sasl *client_scram_start(struct client_login *l, const char *mechanism, int hash);

#endif
