/* Turns a fuzzer's input into requests for every API in the API table, to a simulated broker that
 * has topics, groups and transactions. Clients send valid requests with a few edits. Every response
 * must decode, and the broker must neither stop nor log an internal error. It must also restart
 * from whatever it has stored. Set FUZZ_TRACE=1 to print the requests and responses. */
#pragma once

#include "tests/fuzz/client_requests.h"

enum { ANONYMOUS_CLIENTS = 3, CLIENTS_MAX };

/* A step in which all but the action is 0 sends an unedited request of the latest version. */
struct step {
    uint8_t action; /* An API (see assign_actions), a pause, DISCONNECT or RESTART. */
    uint8_t client : 2, group : 4, route : 2;
    uint8_t versions_back : 5, wait : 3;
    uint8_t edits : 2, inner_edits : 2, alternative : 4;
    uint8_t operands[STEP_BYTES - STEP_HEADER_BYTES];
};
_Static_assert(sizeof(struct step) == STEP_BYTES, "struct step must have no padding");

/* A user who shares the broker with another, and guesses some of that one's names and ids. */
struct tenant {
    const char *user;
    const char *foreign_name; /* Of a topic, a group and a transactional id. */
    struct uuid foreign_ids[2];
    const char *secret; /* No response to the user may contain this text. */
};

struct client {
    struct client_state state;
    const struct tenant *tenant; /* NULL for an anonymous client. */
    struct raw_conn *conn;
    bool is_waiting; /* For the response to the request that the next three describe. */
    struct recipe recipe;
    struct wire_str group;
    int32_t correlation_id;
};

struct run {
    struct populated_broker *broker;
    struct arena arena;
    struct client clients[CLIENTS_MAX];
    int client_count;
    int64_t paused_ms;
    bool has_restarted;
};

/* Starts a broker for the anonymous clients. `setting` is another "KEY=VALUE", or NULL. */
void handler_steps_start(struct run *run, const char *setting);
/* Runs one step, and aborts on a failure. A run restarts once at most, and pauses for 80 s in all.
 */
void handler_steps_run(struct run *run, const struct step *step);
/* Awaits the outstanding responses, and disconnects the clients. */
void handler_steps_finish(struct run *run);
void handler_steps_free(struct run *run);
