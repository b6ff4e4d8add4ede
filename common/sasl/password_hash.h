/* A PLAIN user whose password the node does not store has the JAAS option sha256_NAME="HASH". The
 * hash is fast and has no salt, so it protects only long random passwords. */
#pragma once

#define PASSWORD_HASH_OPTION "sha256_"

struct password_hash {
    char hex[65]; /* In lower case, as sha256sum prints it. */
};

struct password_hash password_hash_of(const char *password);
