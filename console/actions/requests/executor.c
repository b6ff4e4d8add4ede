/* Happy path: the batch is journaled, a Metadata request confirms the cluster id, the admin request
 * is sent, and its response is journaled and passed to the callback.
 *
 * Failure modes: nothing is sent if the journal cannot be written, no broker responds, or the
 * bootstrap address now resolves to a different cluster. */
#include "console/actions/requests/executor.h"

#include <string.h>

#include "common/base/assert.h"
#include "common/wire/wire.h"
#include "console/cluster/admin_client.h"

enum { WHOSE_TIMEOUT_MS = 10000, WITH_CLUSTER_ID = 2 };

void order_init(struct order *o, struct ledger *ledger, struct asker *asker, struct action *action,
                void (*answered)(void *ctx, const struct action_answer *answer), void *ctx)
{
    memset(o, 0, sizeof *o);
    o->ledger = ledger;
    o->asker = asker;
    o->action = action;
    o->answered = answered;
    o->ctx = ctx;
}

static void on_answer(void *ctx, const struct action_answer *answer)
{
    struct order *o = ctx;
    ledger_answered(o->ledger, o->action, answer);
    o->answered(o->ctx, answer);
}

static void send(struct order *o)
{
    struct action *a = o->action;
    switch (a->batch.phase) {
    case ACTION_PHASE_REPLICAS:
        move_send(&o->request, o->asker, &a->plan, a->batch, on_answer, o);
        break;
    case ACTION_PHASE_LEADERS:
        elect_send(&o->request, o->asker, &a->plan, a->batch, on_answer, o);
        break;
    case ACTION_PHASE_OFFSETS:
        reset_send(&o->request, o->asker, a->wish.group, &a->plan, on_answer, o);
        break;
    case ACTION_PHASE_OBJECT:
        object_send(&o->request, o->asker, &a->wish, &a->plan, on_answer, o);
        break;
    case ACTION_PHASE_COUNT:
        UNREACHABLE("no such phase");
    }
}

static void on_whose(void *ctx, const struct client_answer *from)
{
    struct order *o = ctx;
    char safe[TEXT_MAX];
    char why[TEXT_MAX] = "";
    const struct metadata_response *r = from->response;
    const char *wanted = o->action->cluster_id;
    bool told = from->error == ERR_NONE && r->cluster_id.size > 0;
    if (o->ended) {
        return;
    }
    /* Old brokers cannot report a cluster id. */
    if ((from->not_sent && from->error == ERR_UNSUPPORTED) || (from->error == ERR_NONE && !told) ||
        (told && (wanted[0] == '\0' || wire_str_is(r->cluster_id, wanted)))) {
        send(o);
        return;
    }
    if (told) {
        text_add(why, "%s now points to a different cluster", text_safe(o->action->where, safe));
    } else {
        text_add(why, "%s", from->why);
    }
    on_answer(o, &(struct action_answer){.error = ERR_REFUSED, .why = why, .not_sent = true});
}

static void ask_whose(struct order *o)
{
    wire_defaults(&wire_metadata_request, &o->whose); /* The topic list is empty. */
    struct client_request r =
        client_request_of(WIRE_METADATA, &o->whose, WHOSE_TIMEOUT_MS, on_whose, o);
    r.min_version = WITH_CLUSTER_ID;
    r.max_version = INT16_MAX;
    asker_send(o->asker, cluster_any(), &r);
    action_sent(o->action);
}

void order_follow(struct order *o)
{
    struct err_text text;
    if (o->action->state == ACTION_READY) {
        if (ledger_sending(o->ledger, o->action, &text) == ERR_NONE) {
            ask_whose(o);
        } else {
            action_refuse(o->action, text.text);
        }
    }
    ledger_follow(o->ledger, o->action);
}

void order_end(struct order *o)
{
    o->ended = true;
}

void order_free(struct order *o)
{
    admin_request_free(&o->request);
}
