/* Finds and renews the credentials for S3, with the conventions of the AWS SDKs.
 *
 * Happy path: the first source that is configured supplies the credentials. They are fetched again
 * before they expire, and once a minute if they have no expiry time, because a file may change.
 * Failure modes: a source that is configured but fails is an error, since the next source would
 * give another identity. While renewals fail, the previous credentials serve until they expire. */
#pragma once

#include <pthread.h>

#include "broker/env/object_store.h"

struct credentials {
    char access_key_id[256];
    char secret_access_key[256];
    char session_token[8192]; /* "" if there is none */
    const char *origin;       /* For messages: "the instance metadata". */
    int64_t expires_ms;       /* Unix time, or INT64_MAX. */
};

/* Initialize `lock`, and zero the rest. */
struct credentials_cache {
    pthread_mutex_t lock;
    struct credentials current;
    int64_t fetched_ms; /* The Unix time of the latest attempt. */
    int64_t renew_ms;
};

/* Copies valid credentials to `out`. Blocks if it has to fetch them. Thread-safe. Errors:
 * ERR_ACCESS and ERR_CANCELLED. */
enum err credentials_get(struct credentials_cache *cache, const struct s3_config *config,
                         const struct object_call *call, struct credentials *out,
                         struct err_text *text);
/* Makes the next call fetch the credentials again, but not more often than once a second. */
void credentials_note_rejection(struct credentials_cache *cache);

/* Returns the domain of Amazon's endpoints in a region. */
const char *credentials_amazon_domain(const char *region);
