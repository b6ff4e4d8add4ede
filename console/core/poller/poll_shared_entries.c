/* Polls the changes, mutes and notes that consoles have stored in the cluster.
 *
 * Happy path: each poll sends one broker the version that it knows, and gets no entries back.
 * Failure modes: the snapshot keeps its entries while no broker answers. A broker whose metadata is
 * behind must not bring back a deleted mute, so its answer is ignored. Every few polls read all
 * entries regardless, because the version shows neither a new ACL nor restored metadata. */
#include "console/core/poller/poll_shared_entries.h"

#include "console/base/clock.h"
#include "console/client/admin_client.h"
#include "console/core/poller/poller_internal.h"
#include "console/core/poller/responses/shared_listing.h"
#include "console/core/snapshot/freshness.h"

enum { REREAD_POLLS = 30 };

static void on_failed(struct call *c, enum err error)
{
    struct model *draft = c->poll->draft;
    if (error == ERR_UNSUPPORTED) {
        draft->shared = nullptr;
        draft->parts[MODEL_SHARED] =
            (struct model_part){.error = SHARED_UNSUPPORTED_TEXT, .is_unsupported = true};
    } else if (poll_part_in_scope(c->poll, MODEL_SHARED)) {
        draft->parts[MODEL_SHARED].state = MODEL_FAILED;
        draft->parts[MODEL_SHARED].error = "ListSharedEntries: no response from the broker";
    }
}

static void on_listing(struct call *c, const void *response)
{
    const struct list_shared_entries_request *request = c->request;
    const struct list_shared_entries_response *r = response;
    apply_part_status(c->poll->draft, MODEL_SHARED, c->api->name, r->error_code, clock_ms());
    if (r->error_code == KAFKA_NONE && r->version >= request->known_version) {
        shared_listing_apply(c->poll->draft, r);
    }
}

/* Mutes decide what is a problem, so every verdict on groups or on the cluster needs them. */
static bool is_wanted(const struct poll *p)
{
    return poll_part_in_scope(p, MODEL_SHARED) ||
           (!p->scope.standard_apis &&
            (poll_part_in_scope(p, MODEL_GROUPS) || poll_part_in_scope(p, MODEL_QUORUM)));
}

void poll_shared_entries_request(struct poll *p, enum stage stage)
{
    int32_t active;
    bool rereads = p->round % REREAD_POLLS == 0 || p->is_refresh;
    if (stage != STAGE_LEADERS || !is_wanted(p) ||
        (model_part_is_refused(&p->draft->parts[MODEL_SHARED]) && !rereads) ||
        admin_client_uses_controllers(p->client, &active)) {
        return;
    }
    struct call *c =
        poll_call_new(p, ANY_BROKER, WIRE_LIST_SHARED_ENTRIES, MODEL_SHARED, on_listing);
    struct list_shared_entries_request *request = c->request;
    request->known_version =
        rereads || p->draft->shared == nullptr ? -1 : p->draft->shared->version;
    request->max_changes = SHARED_POLLED_CHANGES;
    c->optional = true;
    c->failed = on_failed;
    c->destination = p->forwarder;
    poll_call_send(c, 0);
}
