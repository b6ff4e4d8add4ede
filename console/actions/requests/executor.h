/* order: an action that was agreed to, on its way to the cluster and into what is written down.
 *
 * The state and the memory of the requests of one action after another, owned by whoever asks. */
#ifndef CONSOLE_ACTIONS_REQUESTS_EXECUTOR_H
#define CONSOLE_ACTIONS_REQUESTS_EXECUTOR_H

#include "console/actions/journal.h"
#include "console/actions/requests/admin_request.h"

struct order {
    struct ledger *ledger;
    struct asker *asker;
    struct action *action;
    void (*answered)(void *ctx, const struct action_answer *answer);
    void *ctx;
    struct metadata_request whose;
    bool ended;
    struct admin_request request;
};

/* `answered` is called with each answer, after which the action wants action_answered, and this
 * wants order_follow. All must stay where they are; ledger and asker are borrowed. */
void order_init(struct order *o, struct ledger *ledger, struct asker *asker, struct action *action,
                void (*answered)(void *ctx, const struct action_answer *answer), void *ctx);
/* After everything that may have changed the action: sends what is ready, once it is written down,
 * and writes the end. */
void order_follow(struct order *o);
/* Nothing is sent any more, not even what waits for the cluster to say which one it is. */
void order_end(struct order *o);
/* After the asker. */
void order_free(struct order *o);

#endif
