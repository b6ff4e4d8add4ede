/* An asynchronous client for a JSON REST service, such as Kafka Connect or a schema registry. Main
 * thread only. No call waits for the network; libcurl resolves host names in a thread.
 *
 * Happy path: requests start in order, REST_MAX_ACTIVE at a time, at the address that last worked.
 *
 * Failure modes: a read tries each address if it gets no response, no JSON, HTTP 401 or a status
 * that means overload. After overload or a failed connection, it does so three more times within
 * about 1.5 s. A change is sent again only if none of it was sent, or if it was refused with 429.
 * Redirects are not followed. Messages omit the user and password of a URL. */
#pragma once

#include <jansson.h>
#include <uv.h>

#include "common/base/prelude.h"

enum { REST_MAX_ACTIVE = 8 };

struct rest_client;
struct settings;

struct rest_options {
    const char *service;             /* The subject of messages, such as "the schema registry". */
    const struct settings *settings; /* As in client_config.h, or NULL. */
    /* Precedes the settings url (a list), basic.auth.user.info, bearer.auth.token and ssl.*. */
    const char *prefix;
    /* NULL, or a second prefix for the settings other than url that are not set under the first.
     * The prefix "" applies only to credentials, because its ssl.* settings are the brokers'. */
    const char *fallback_prefix;
    int64_t timeout_ms;        /* For each address, without the time in the queue. */
    size_t max_response_bytes; /* 0 means 32 MiB. */
};

#define REGISTRY_URL_HINT " (Apicurio's URL ends in /apis/ccompat/v7 or v6)"
#define REST_REGISTRY_OPTIONS(...)                                                                 \
    (&(struct rest_options){"the schema registry", .prefix = "schema.registry.", "", __VA_ARGS__})

/* Valid until `done` returns. Keep the body with json_incref(). */
struct rest_response {
    /* ERR_NONE         Status 2xx with JSON, or without a body unless the method is GET.
     * ERR_NOT_FOUND    Status 404.
     * ERR_ACCESS       Status 401 or 403.
     * ERR_BUSY         A temporary status other than 500; see http_failure.h.
     * ERR_REFUSED      Any other status but 2xx.
     * ERR_CORRUPT      Status 2xx without JSON.
     * ERR_TIMEOUT, ERR_TOO_LARGE, ERR_UNREACHABLE   No complete response.
     * ERR_INVALID      The URL, the token or the TLS settings are unusable. */
    enum err error;
    int status;          /* The HTTP status, or 0 without a complete response. */
    int error_code;      /* The body's error_code, or 0. */
    json_t *body;        /* NULL unless the body is JSON. Strings may contain NUL. */
    const char *message; /* One printable line with the service, address and cause, or "". */
    /* A change failed but may have been applied: it was sent, and not refused with 3xx or 4xx. */
    bool is_outcome_unknown;
    size_t body_bytes;
    uint64_t hash; /* Of the body's bytes. */
};

struct rest_request {
    const char *method; /* NULL means GET. */
    const char *path;   /* Starts with '/', and may have a query. See rest_escape(). */
    const json_t *body; /* May be NULL. Keys are sent in the object's order. */
    bool is_read_only;  /* A POST or PUT that changes nothing, and so may be repeated. */
    void (*done)(void *ctx, const struct rest_response *response);
    void *ctx;
    /* The hash of an earlier response, or 0. If it matches, the body is not parsed, and is NULL. */
    uint64_t known_hash;
};

/* Returns NULL if no URL is set. Copies the options and the settings. If `loop` is NULL, the caller
 * drives the client with rest_client_poll(). */
struct rest_client *rest_client_new(uv_loop_t *loop, const struct rest_options *options);
/* Cancels all requests. Accepts NULL. Call it before session_close(). A callback may call it only
 * if the client has a loop. */
void rest_client_free(struct rest_client *c);

/* Copies and queues a request; the caller bounds their number. `done` runs once, never inside this
 * call, and may send and cancel requests. */
void rest_client_send(struct rest_client *c, const struct rest_request *request);
/* Drops the requests with this `ctx` without calling `done`. A change may still be applied. */
void rest_client_cancel(struct rest_client *c, const void *ctx);
/* Advances the requests without waiting, and runs the callbacks of those that have finished. */
void rest_client_poll(struct rest_client *c);

/* Returns one of the URLs without its user and password, or NULL if `index` is past the last. */
const char *rest_client_address(const struct rest_client *c, size_t index, struct arena *arena);
/* Percent-encodes one path segment or query value. */
const char *rest_escape(struct arena *arena, const char *text);
