/* The encryption of remote segments. Each segment has its own AES-256-GCM data key, which its
 * manifest holds under an RSA key pair. Worker threads only. */
#pragma once

#include "broker/tier/format/remote_objects.h"

/* An encrypted block is the IV, as many bytes as the plaintext has, and the tag. */
enum {
    ENCRYPTION_IV_BYTES = 12,
    ENCRYPTION_TAG_BYTES = 16,
    ENCRYPTION_OVERHEAD_BYTES = ENCRYPTION_IV_BYTES + ENCRYPTION_TAG_BYTES
};

struct data_key {
    uint8_t secret[32];
    uint8_t aad[32]; /* The additional authenticated data of every block. It is not secret. */
};

/* Generates a data key, and appends its secret to `wrapped`, encrypted with the named key pair. */
enum err encryption_generate_key(const struct remote_call *call, const char *key_pair_id,
                                 struct data_key *key, struct bytes *wrapped,
                                 struct err_text *text);
/* Decrypts `wrapped` with the named key pair into key->secret. */
enum err encryption_unwrap_key(const struct remote_call *call, const char *key_pair_id,
                               const struct bytes *wrapped, struct data_key *key,
                               struct err_text *text);
void encryption_erase_key(struct data_key *key);

/* These work in place, on a block of `size` bytes including the overhead. The plaintext is at
 * block + ENCRYPTION_IV_BYTES. Decryption returns ERR_CORRUPT if the block is not authentic. */
enum err encryption_encrypt(const struct data_key *key, uint8_t *block, size_t size,
                            struct err_text *text);
enum err encryption_decrypt(const struct data_key *key, uint8_t *block, size_t size,
                            struct err_text *text);
