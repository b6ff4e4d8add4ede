/* object: the requests that change one object as a whole: CreateTopics, CreatePartitions,
 * DeleteTopics, IncrementalAlterConfigs (KIP-339), DeleteGroups, UnregisterBroker.
 *
 * The state and the memory of one request, owned by whoever asks; zero-initialise. */
#ifndef CONSOLE_ACTIONS_REQUESTS_RESOURCE_H
#define CONSOLE_ACTIONS_REQUESTS_RESOURCE_H

#include "common/base/arena.h"
#include "console/actions/action.h"

struct asker;

enum { OBJECT_TIMEOUT_MS = 10000 };

struct object {
    struct arena arena; /* freed before `done`, or by object_free */
    enum action_id id;
    /* Of an action of several requests, as answered so far. */
    int pending;
    int good; /* resources */
    bool any_sent;
    enum err error;
    bool error_not_sent; /* the request that failed with `error` was not sent */
    int16_t code;
    struct err_text why;
    void (*done)(void *ctx, const struct action_answer *answer);
    void *ctx;
};

/* What the wish names, and the rows of the plan that change; neither need live on. `o` must stay
 * where it is until `done`, which comes once, later; or until the asker is freed, after which it
 * does not come. */
void object_send(struct object *o, struct asker *a, const struct action_wish *wish,
                 const struct action_plan *plan,
                 void (*done)(void *ctx, const struct action_answer *answer), void *ctx);
void object_free(struct object *o);

#endif
