/* The SCRAM computations and syntax that clients and servers share. Values are named as in RFC
 * 5802. Keys, proofs and signatures have scram_key_size() bytes. */
#pragma once

#include "common/sasl/mechanism.h"

enum {
    SCRAM_KEY_BYTES = 64,       /* the largest key */
    SCRAM_SALT_BYTES = 256,     /* the largest salt */
    SCRAM_MESSAGE_BYTES = 4096, /* the largest message */
    /* Kafka stores only credentials whose iteration count is in this range. */
    SCRAM_MIN_ITERATIONS = 4096,
    SCRAM_MAX_ITERATIONS = 16384
};

/* As in Kafka, a change of a password leaves the user's connections open. If the salt of the new
 * credential begins with this text, a node closes the connections that logged in with another
 * credential of that mechanism. The mark is in the salt so that it takes effect with the same
 * metadata record as the password, also under an Apache Kafka controller. */
#define SCRAM_ROTATION_SALT_PREFIX "barnabas-rotation:"

struct scram_keys {
    uint8_t client[SCRAM_KEY_BYTES]; /* ClientKey, which a server must not store */
    uint8_t stored[SCRAM_KEY_BYTES];
    uint8_t server[SCRAM_KEY_BYTES];
};

/* Returns 0 for any value that is not a SCRAM mechanism, which no other function here accepts. */
size_t scram_key_size(enum sasl_mechanism mechanism);
/* Computes SaltedPassword, which takes milliseconds. As in Kafka, SASLprep is not applied. */
void scram_salt_password(enum sasl_mechanism mechanism, const char *password, struct slice salt,
                         int iterations, uint8_t *salted_password);
void scram_derive_keys(enum sasl_mechanism mechanism, const uint8_t *salted_password,
                       struct scram_keys *keys);
void scram_hash(enum sasl_mechanism mechanism, const void *data, size_t size, uint8_t *out);
void scram_hmac(enum sasl_mechanism mechanism, const uint8_t *key, const void *data, size_t size,
                uint8_t *out);
/* XORs `value` with ClientSignature, which turns ClientKey into ClientProof and back. */
void scram_mask(enum sasl_mechanism mechanism, const uint8_t *stored_key,
                const struct bytes *auth_message, uint8_t *value);

/* Consumes one "K=VALUE" attribute and its trailing comma. Returns false if the key differs. */
bool scram_parse_attribute(struct slice *from, char key, struct slice *value);
