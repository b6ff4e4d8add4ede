/* Sends one S3 request: signs it, retries it, and explains its failure. */
#pragma once

#include "broker/env/http.h"
#include "broker/env/object_store.h"
#include "common/aws/credentials.h"
#include "common/aws/xml.h"

struct s3_store {
    struct object_store store;
    struct arena arena; /* Owns the strings. */
    struct s3_config config;
    const char *origin;      /* "https://HOST:PORT" */
    const char *host;        /* "HOST:PORT" */
    const char *bucket_path; /* "" unless the endpoint has a path or the bucket is in the path. */
    struct credentials_cache credentials;
    _Atomic int64_t clock_offset_ms; /* How far the store's clock is ahead of this host's. */
};

struct s3_request {
    const char *method;
    const char *key;        /* NULL for a request to the bucket. */
    const char *query;      /* See struct signed_request. May be NULL. */
    const char *permission; /* The IAM action that the request needs: "s3:GetObject". */
    const char *range;      /* The value of a Range header, or NULL. */
    bool creates_object;    /* The request carries the storage class and the encryption. */
    bool must_not_overlap;  /* It is sent again only if the store has refused it. */
    const void *body;       /* It is sent with a checksum, which the server verifies. */
    size_t body_size;
    /* Receives up to max_bytes of the response. If NULL, the response is parsed into `xml`. */
    struct bytes *out;
    size_t max_bytes;
    /* If not NULL, the response must be a whole document whose root's name starts with this. rclone
     * leaves out the usual suffix "Result" in some. */
    const char *expected_root;
};

struct s3_response {
    struct http_response http;
    struct xml_document xml;
    const char *code; /* S3's error code, or "". */
    bool was_retried; /* An earlier attempt may have taken effect too. */
};

/* Returns ERR_NONE for a 2xx response that is not an error document, and otherwise an error of
 * object_store.h with its cause and remedy in `text`. Always sets `response`, whose strings are
 * allocated from `arena`. */
enum err s3_request_send(const struct object_call *call, const struct s3_request *request,
                         struct s3_response *response, struct arena *arena, struct err_text *text);
