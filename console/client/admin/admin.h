/* The typed admin client has one function for each question to a cluster, and for each change. They
 * are declared by subject in the other headers of this folder, and share these rules.
 *
 * A function takes a `struct admin`, copies its other arguments, chooses the node and the API
 * version, and sends one request. It returns its result in admin.arena, and never NULL. A result's
 * lists are empty if there was no response.
 *
 * Without admin.done, the function runs the event loop until the result is complete:
 *
 *     LOCAL_ADMIN(admin, &o->target, o->timeout_ms);
 *     auto metadata = admin_list_topics(admin);
 *     if (admin_failed(&metadata->result)) {
 *         PRINT_ERROR("%s", TEXT_SAFE(admin_why(&metadata->result)));
 *     }
 *
 * With admin.done, it returns at once. That callback runs once, later, when the result is complete,
 * and may free the arena. Only admin_client_free() cancels it. Event-loop thread only.
 *
 * A change is never sent again unless the broker has refused it, because another operator may have
 * changed the same object since. */
#pragma once

#include "common/client/cluster.h"
#include "common/wire/wire.h"

struct admin_client;
struct target;

enum {
    ADMIN_TIMEOUT_MS = 10000, /* How long a broker may work on a change. */
    /* The client waits longer than the broker, so that it receives the broker's timeout error. */
    ADMIN_CLIENT_TIMEOUT_MS = ADMIN_TIMEOUT_MS + 2000,
    ADMIN_STORE_TIMEOUT_MS = 600000 /* One request can make the broker read many objects. */
};

/* The result for one partition, topic, group or other resource of a request. */
struct admin_entry {
    const char *name;  /* "" if the response does not name the resource. */
    int32_t partition; /* -1 unless the resource is a partition. */
    enum kafka_error code;
    const char *message; /* The broker's, or "". */
    /* Only the questions about offsets set these. */
    int64_t offset;
    int32_t leader_epoch;
    const char *metadata;
};

/* Every result is this struct, or starts with it. */
struct admin_result {
    enum err error; /* Why there is no response, or ERR_NONE; see cluster_send(). */
    bool not_sent;  /* With an error, only this proves that the request had no effect. */
    /* The error of the whole response. Without a response, that of a failed lookup, if any. */
    enum kafka_error code;
    const char *message; /* Describes `error`. Otherwise it is the broker's message, or "". */
    bool has_entries;    /* The API reports a result for each resource. */
    struct {
        struct admin_entry *items;
        int count;
    } entries; /* In the order of the response. A faulty broker may omit or add some. */

    const struct wire_api *api;
    const char *remedy; /* For a broker that lacks the API, or NULL. */
    /* The API's response struct. The `data` of each string ends with a NUL, or is NULL. */
    void *response;
};

/* Says how to send a request. It is passed by value, so a caller may adjust a copy. */
struct admin {
    struct admin_client *client;
    struct arena *arena;
    int64_t timeout_ms;
    /* The broker must check a change without applying it. Only the functions that say so can. */
    bool validate_only;
    /* A question is repeated within the timeout for as long as its error is transient. */
    bool retries;
    void (*done)(void *ctx, const struct admin_result *result);
    void *ctx;

    bool is_routed; /* See admin_at(). */
    struct cluster_target node;
    const char *invalid_address; /* See admin_open(). */
};

/* Returns an admin with an event loop, connections and an arena of its own, for a shell command. It
 * sends no change to a read-only target. If the bootstrap addresses are malformed, invalid_address
 * says why, and so does every result. target->connection must outlive it. */
struct admin admin_open(const struct target *target, int64_t timeout_ms);
/* Also frees the results. */
void admin_close(struct admin *admin);
/* Declares an admin that is closed at the end of the enclosing block. */
#define LOCAL_ADMIN(name, target, timeout_ms)                                                      \
    [[gnu::cleanup(admin_close)]] struct admin name = admin_open(target, timeout_ms)

/* Returns a copy that sends to `node`, instead of the node that a function would choose. */
struct admin admin_at(struct admin admin, struct cluster_target node);

/* Returns true if there is no response, or if the whole request was refused. */
bool admin_failed(const struct admin_result *result);
/* Returns the message, or else the name of the error code. */
const char *admin_why(const struct admin_result *result);
/* Returns the opposite of admin_failed(). A failure sets `text`, with the remedy if there is one.
 */
bool admin_check(const struct admin_result *result, struct err_text *text);
/* Returns true if the request may succeed later without the operator's help. */
bool admin_may_recover(struct admin admin, const struct admin_result *result);
/* Returns the result for the resource at `index` of the request. The result of the whole request
 * stands in if that failed or has no entries, with REQUEST_TIMED_OUT for a transport error. A
 * missing entry has UNKNOWN_SERVER_ERROR. */
struct admin_entry admin_entry_at(const struct admin_result *result, int index);
/* Returns the first entry that failed, or else admin_entry_at() of the first resource. */
struct admin_entry admin_first_failure(const struct admin_result *result);
/* Returns a deep copy of result->response in another arena. */
void *admin_copy_response(const struct admin_result *result, struct arena *arena);
