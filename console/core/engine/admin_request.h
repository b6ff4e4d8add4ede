/* Builds and sends Kafka admin requests for console actions, and summarizes each response in a
 * struct action_response.
 *
 * The caller owns the struct admin_request and keeps it at the same address until the `done`
 * callback runs. `done` runs once, asynchronously, unless the client is freed first. */
#pragma once

#include "common/client/cluster.h"
#include "console/core/engine/action.h"

enum {
    ADMIN_TIMEOUT_MS = 10000,
    /* The client waits longer than the broker, so that it receives the broker's timeout error. */
    ADMIN_CLIENT_TIMEOUT_MS = ADMIN_TIMEOUT_MS + 2000
};

typedef void admin_request_done_fn(void *ctx, const struct action_response *response);

/* One step of an action, which may take several Kafka requests, for example one per leader. It ends
 * when all have been answered. A row without a result makes the outcome unknown. */
struct admin_request {
    /* The engine sets these before it calls the kind's send(). */
    struct admin_client *client;
    const struct action_plan *plan;
    struct action_batch batch;
    bool validate_only; /* The broker must check the request without applying it. */
    /* Reads each response; starts as the kind's read_response(). */
    void (*read_response)(struct admin_request *r, const void *body);

    struct arena arena; /* For request bodies and `data`. */
    void *data;         /* The kind's own state. */
    /* Releases what `data` holds outside the arena, when the step ends or is cancelled. May be
     * NULL. */
    void (*release)(void *data);
    char progress[TEXT_MAX]; /* What a long step is waiting for, fit to show; otherwise empty. */

    bool *failed;        /* One flag per row of the plan; set until the row succeeds. */
    int partition_count; /* The number of rows in the batch that need this request. */
    int result_count;    /* The number of rows that have a result. */
    int pending;         /* The number of Kafka requests in flight. */
    bool any_sent;       /* At least one of them has reached a broker. */
    int request_count;
    struct rest_client *rest; /* Set by action_rest_send(); owned. */
    int16_t api_key;          /* Of the latest request. */
    struct action_response result;
    struct err_text message;
    admin_request_done_fn *done;
    void *ctx;
};

/* Declares `name` as a pointer to a new request body with the schema's defaults. */
#define ADMIN_BODY(r, type, name)                                                                  \
    struct type *name = arena_alloc(&(r)->arena, sizeof *name);                                    \
    wire_defaults(&wire_##type, name)
/* Gives an array in a request body `size` zeroed elements, and evaluates to the first. */
#define ADMIN_ARRAY(r, array, size) ITEMS_NEW(&(r)->arena, array, size)

/* Appends `value` to the partitions of a topic in `topics`, which must have room. `key` is the
 * member that names a topic. A topic other than the last is added, with room for `size`. */
#define ADMIN_ADD_PARTITION(r, topics, key, topic, size, value)                                    \
    do {                                                                                           \
        if ((topics).count == 0 || !wire_str_is((topics).items[(topics).count - 1].key, topic)) {  \
            ITEMS_RESERVE(&(r)->arena, (topics).items[(topics).count].partitions, size);           \
            (topics).items[(topics).count++].key = wire_str(topic);                                \
        }                                                                                          \
        __typeof__((topics).items) last = &(topics).items[(topics).count - 1];                     \
        last->partitions.items[last->partitions.count++] = (value);                                \
    } while (0)

/* Prepares `r` for the rows of `batch`. `plan` must stay valid until `done` runs. */
void admin_request_init(struct admin_request *r, struct admin_client *client,
                        const struct action_plan *plan, struct action_batch batch,
                        admin_request_done_fn *done, void *ctx);
/* Sends one Kafka request of any version up to `max_version`. `body` must outlive the request. It
 * may be called several times, also from read_response(). */
void admin_request_send(struct admin_request *r, struct cluster_target to, int16_t api_key,
                        int16_t max_version, const void *body);
/* Records one result that applies to all rows. */
void admin_request_set_result(struct admin_request *r, enum kafka_error code,
                              struct wire_str message);
/* Records the result of plan->rows[row]. */
void admin_request_add_row_result(struct admin_request *r, int row, enum kafka_error code,
                                  struct wire_str message);

/* Frees the memory of an unfinished request. Does nothing if the request has already completed. */
void admin_request_free(struct admin_request *r);

/* Like admin_request_send(), but returns the request, so that the caller can adjust it. The caller
 * must pass it to admin_client_send(). */
struct client_request admin_request_prepare(struct admin_request *r, int16_t api_key,
                                            const void *body);
/* Sets the Kafka error code and message that the action will report. */
void admin_request_set_error(struct admin_request *r, enum kafka_error code,
                             struct wire_str message);
/* Records one partition's result. Partitions that were not requested are ignored. */
void admin_request_add_result(struct admin_request *r, struct wire_str topic, int32_t partition,
                              enum kafka_error code, struct wire_str message);
/* Ends a step that has certainly not applied its rows, with the sanitized headline and the advice
 * of the action's outcome. `has_effects` is true if the step may have changed something else. */
void admin_request_give_up(struct admin_request *r, bool has_effects, const char *headline,
                           const char *advice);
/* Passes r->result to r->done and releases the request's memory. */
void admin_request_complete(struct admin_request *r);
