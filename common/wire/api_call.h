/* A decoded Kafka request that one module submits to another, together with its response. The
 * request handlers, the controller and the quorum all use this struct. */
#ifndef COMMON_WIRE_API_CALL_H
#define COMMON_WIRE_API_CALL_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/list.h"

struct arena;
struct buf;
struct request;

/* The caller owns the call, zeroes the fields that it does not set, and keeps the call at the same
 * address until `done` runs or the call is cancelled. The caller performs any authorization. */
struct api_call {
    int16_t api_key;
    int16_t version;
    const void *request;   /* The API's request struct. */
    void *response;        /* The API's response struct, which is filled in before `done` runs. */
    struct arena *arena;   /* Holds the memory that the response points to. */
    const char *principal; /* Identifies the client in log messages. May be NULL. */
    /* The client request to forward in an Envelope, or NULL if the broker created the request. */
    struct request *client;
    bool local_only; /* Submit to this node's controller even if it is inactive; never forward. */
    /* Runs once, from a later event-loop callback. It may submit further calls, but must not free
     * the module that handled this one. */
    void (*done)(struct api_call *call);
    void *ctx;

    int16_t
        error_code; /* Result: the Kafka error code if the whole request was rejected, else 0. */
    /* Result: the buffer that holds the records of a Fetch or FetchSnapshot response, or NULL.
     * The caller must release this reference. */
    struct buf *records;

    void *forward; /* Private to the server's controller client. */
    void *waiting; /* Private to the quorum. */
    /* The remaining fields are private to the controller. */
    struct list node;
    int64_t wait_offset;
    bool submitted;
};

#endif
