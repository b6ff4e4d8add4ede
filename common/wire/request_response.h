/* A decoded Kafka request that one module submits to another, together with its response. The
 * request handlers, the controller and the quorum all use this struct. */
#pragma once

#include "common/base/list.h"
#include "common/wire/kafka_error.h"

struct arena;
struct buf;
struct request;
struct scheduler_client;
struct wire_str;

/* A request and its response, passed between modules of the same process. The caller owns this
 * struct, zeroes the fields that it does not set, and keeps it at the same address until `done`
 * runs or the request is cancelled. The caller performs any authorization. */
struct api_call {
    int16_t api_key;
    int16_t version;
    const void *request;   /* The API's request struct. */
    void *response;        /* The API's response struct, which is filled in before `done` runs. */
    struct arena *arena;   /* Holds the memory that the response points to. */
    const char *principal; /* Identifies the client in log messages. May be NULL. */
    const char *client_principal; /* The principal of `client`, such as "User:alice", or NULL. */
    const char *listener;         /* The listener that received the request. May be NULL. */
    /* The client request to forward in an Envelope, or NULL if the broker created the request. */
    struct request *client;
    struct scheduler_client *scheduler_client; /* Pays for the request's turns. May be NULL. */
    /* Charges partitions that are created or deleted to the quota of `client`, and returns false if
     * the operation must be rejected. May be NULL. */
    bool (*admit_mutation)(struct request *client, int32_t partitions);
    /* Authorizes `client` for a resource that only the handler knows, with an enum acl_operation
     * and an enum acl_resource_type. If `is_required`, a denial is logged. May be NULL. */
    enum kafka_error (*authorize)(const struct request *client, int operation, int resource_type,
                                  const struct wire_str *name, bool is_required);
    const char *client_host; /* The address of `client`, or NULL. */
    /* If true, the request goes to this node's own controller and is never forwarded to the active
     * one. */
    bool local_only;
    bool lacks_cluster_alter; /* `client` is not allowed Alter on the cluster. */
    /* The completion callback. It runs once, asynchronously, and may submit further requests, but
     * must not free the module that handled this request. */
    void (*done)(struct api_call *call);
    void *ctx;

    /* Result: the Kafka error code if the whole request was rejected, else 0. */
    enum kafka_error error_code;
    /* Result: the buffer that holds the records of a Fetch or FetchSnapshot response, or NULL.
     * The caller must release this reference. */
    struct buf *records;

    void *forward; /* Used internally while the request is forwarded to the active controller. */
    void *waiting; /* Used internally by the KRaft quorum while it delays the response. */
    /* The remaining fields are private to the controller. */
    struct list node;
    struct controller_task *task;
    int64_t wait_offset;
    bool submitted;
};
