/* Private declarations shared by the SASL mechanisms. */
#pragma once

#include "common/sasl/kerberos_login.h"
#include "common/sasl/scram.h"

struct client_credentials {
    enum sasl_mechanism mechanism;
    char *user;
    char *password;
    bool is_token;
    void (*random)(void *ctx, uint8_t *to, size_t size);
    void *random_ctx;
    /* The cached SCRAM SaltedPassword, which is slow to compute and the same for every broker. */
    uint8_t salt[SCRAM_SALT_BYTES];
    size_t salt_size; /* size of `salt`; 0 until a salted password has been cached */
    int iterations;
    uint8_t salted_password[SCRAM_KEY_BYTES];
    struct kerberos_login kerberos;
    struct arena arena;         /* Holds the strings of `kerberos`. */
    int64_t kerberos_retry_ms;  /* After a failure, the monotonic time of the next login. */
    bool kerberos_was_rejected; /* The latest login ended after it had sent a ticket. */
};
