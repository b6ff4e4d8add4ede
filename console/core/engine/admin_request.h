/* One step of an action sends its changes with the typed admin client. This module maps the results
 * to the plan's rows, and summarizes them in a struct action_response.
 *
 * The caller owns the struct admin_request and keeps it at the same address until the `done`
 * callback runs. `done` runs once, asynchronously, unless the client is freed first. */
#pragma once

#include "console/client/admin/admin.h"
#include "console/core/engine/action.h"

struct rest_response;

typedef void admin_request_done_fn(void *ctx, const struct action_response *response);

/* One step of an action, which may take several Kafka requests, for example one per leader. It ends
 * when all have been answered. A row without a result makes the outcome unknown. */
struct admin_request {
    /* The engine sets these before it calls the kind's send(). */
    struct admin_client *client;
    const struct action_plan *plan;
    struct action_batch batch;
    bool validate_only; /* The broker must check the request without applying it. */
    /* Reads each response to action_rest_send(). The kind may set it. */
    void (*read_response)(struct admin_request *r, const struct rest_response *response);

    struct arena arena; /* For requests, results and `data`. */
    void *data;         /* The kind's own state. */
    /* Releases what `data` holds outside the arena, when the step ends or is cancelled. May be
     * NULL. */
    void (*release)(void *data);
    char progress[TEXT_MAX]; /* What a long step is waiting for, fit to show; otherwise empty. */

    bool *failed;        /* One flag per row of the plan; set until the row succeeds. */
    struct action_row_error *row_errors; /* Likewise; NULL until a row fails. */
    int partition_count; /* The number of rows in the batch that need this request. */
    int result_count;    /* The number of rows that have a result. */
    int pending;         /* The number of Kafka requests in flight. */
    bool any_sent;       /* At least one of them has reached a broker. */
    bool is_stopped;     /* The console is ending, so further requests are dropped. */
    int request_count;
    struct rest_client *rest; /* Set by action_rest_send(); owned. */
    struct action_response result;
    struct err_text message;
    admin_request_done_fn *done;
    void *ctx;
};

/* Records the result of one request that got a response. It may send more requests. */
typedef void admin_request_read_fn(struct admin_request *r, const struct admin_result *result);

/* Prepares `r` for the rows of `batch`. `plan` must stay valid until `done` runs. */
void admin_request_init(struct admin_request *r, struct admin_client *client,
                        const struct action_plan *plan, struct action_batch batch,
                        admin_request_done_fn *done, void *ctx);
/* Returns the argument for exactly one function of the typed client, as in
 * admin_unregister_broker(admin_request_admin(r, NULL), id). The step ends when all such requests
 * have been read. With a NULL `read`, the result of the only resource applies to all rows. */
struct admin admin_request_admin(struct admin_request *r, admin_request_read_fn *read);
/* Does the same for a step that reads the result itself, and calls admin_request_complete(). */
struct admin admin_request_admin_with(struct admin_request *r,
                                      void (*done)(void *ctx, const struct admin_result *result),
                                      void *ctx);
/* A `read` function that gives each entry's result to the row of that name and partition. */
void admin_request_read_rows(struct admin_request *r, const struct admin_result *result);

/* Records one result that applies to all rows. */
void admin_request_set_result(struct admin_request *r, enum kafka_error code, const char *message);
/* Records the result of plan->rows[row]. */
void admin_request_add_row_result(struct admin_request *r, int row, enum kafka_error code,
                                  const char *message);
/* Records the result of the entry's row. An entry that was not requested is ignored. */
void admin_request_add_result(struct admin_request *r, struct admin_entry entry);
/* Sets the Kafka error code and message that the action will report. */
void admin_request_set_error(struct admin_request *r, enum kafka_error code, const char *message);
/* Ends a step that has certainly not applied its rows, with the sanitized headline and the advice
 * of the action's outcome. `has_effects` is true if the step may have changed something else. */
void admin_request_give_up(struct admin_request *r, bool has_effects, const char *headline,
                           const char *advice);
/* Passes r->result to r->done and releases the request's memory. */
void admin_request_complete(struct admin_request *r);
/* Frees the memory of an unfinished request. Does nothing if the request has already completed. */
void admin_request_free(struct admin_request *r);
