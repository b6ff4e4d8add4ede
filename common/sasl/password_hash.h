/* A PLAIN user whose password the node does not store has the JAAS option
 * sha256_NAME="HASH[,HASH]". The hash is fast and has no salt, so it protects only long random
 * passwords. */
#pragma once

#define PASSWORD_HASH_OPTION "sha256_"
/* Likewise, for a password with which sasl.node.user needs no certificate. */
#define PASSWORD_HASH_RECOVERY_OPTION "recovery_"

struct password_hash {
    char hex[65]; /* In lower case, as sha256sum prints it. */
};

struct password_hash password_hash_of(const char *password);
