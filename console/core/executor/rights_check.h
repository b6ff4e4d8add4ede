/* Asks the brokers whether the user has the rights on topics and groups that a plan needs. See
 * console/core/engine/rights.h. */
#pragma once

#include "console/core/engine/rights.h"

struct admin_client;

/* A zeroed struct is idle. It must stay at its address while requests are pending. */
struct rights_check {
    struct arena arena;
    struct admin_client *client;
    int pending_count; /* The requests in flight. */
    struct right *rights;
    int right_count;
    int next_index; /* The first right that has not been asked for. */
    const struct right *first_denied;
    int denied_count;
    bool has_failed; /* A request got no response, so no further one is sent. */
    void (*done)(void *ctx, const char *refusal);
    void *ctx;
};

/* Copies plan->unknown_rights, of which there must be some, and sends only requests that change
 * nothing. `done` runs once, later, with an empty refusal unless a right is known to be missing.
 * Only admin_client_free() cancels it. The check must be idle. */
void rights_check_start(struct rights_check *check, struct admin_client *client,
                        const struct action_plan *plan,
                        void (*done)(void *ctx, const char *refusal), void *ctx);
void rights_check_free(struct rights_check *check);
