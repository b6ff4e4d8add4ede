#include "console/core/change_journal/change_sharing.h"

#include <uv.h>

#include "console/base/json_strings.h"
#include "console/client/admin_client.h"
#include "console/core/engine/action_ops.h"

enum { TICK_MS = 50 };

void change_sharing_init(struct change_sharing *s)
{
    *s = (struct change_sharing){};
    list_init(&s->leases);
}

void change_sharing_report_unstored_end(struct change_sharing *s, const char *id, const char *why)
{
    s->has_failed_to_close = true;
    text_format(s->notice, "the cluster has not stored the end of change %s: %s", id, why);
}

/* A cluster without the store is not mentioned with every change; `change list` says it. */
static void free_lease(struct change_sharing *s, struct change_lease *l)
{
    const char *why = l->why[0] != '\0' ? l->why : "the controller has not responded";
    const char *withheld = JSON_TEXT(l->change.summary, "withheld");
    bool is_missing = l->state == LEASE_PENDING || (l->state == LEASE_UNSTORED && !l->is_absent);
    if (l->is_closing && (is_missing || l->state == LEASE_TAKEN)) {
        change_sharing_report_unstored_end(s, l->id, why);
    } else if (is_missing && !l->is_claim && l->version == 0) {
        text_format(s->notice,
                    "colleagues will not see or undo change %s, because the cluster has not stored "
                    "it: %s",
                    l->id, why);
    } else if (is_missing || (l->state == LEASE_STORED && change_lease_has_work(l))) {
        text_format(s->notice,
                    "colleagues may see an old status of change %s, because the cluster has not "
                    "stored the new one: %s",
                    l->id, why);
    } else if (l->state == LEASE_STORED && !l->is_claim && withheld != nullptr &&
               json_is_true(json_object_get(l->change.summary, "reversible"))) {
        text_format(s->notice,
                    "colleagues see change %s, but cannot undo it: its plan stays on this machine, "
                    "because %s",
                    l->id, withheld);
    }
    change_lease_free(l);
}

void change_sharing_clear(struct change_sharing *s)
{
    LIST_DRAIN(l, &s->leases, struct change_lease, link) {
        free_lease(s, l);
    }
    s->own = s->earlier = nullptr;
}

void change_sharing_create(struct change_sharing *s, struct admin_client *client,
                           const json_t *head, const struct action *a)
{
    struct shared_change change = shared_change_encode(head, a, false);
    struct change_run run = {.id = json_integer_value(json_object_get(head, "run"))};
    s->own = change_lease_create(client, JSON_TEXT(head, "plan"), run, &change);
    list_push(&s->leases, &s->own->link);
}

void change_sharing_claim(struct change_sharing *s, struct admin_client *client,
                          const struct change_entry *entry, struct change_run run)
{
    s->earlier = change_lease_claim(client, entry, run);
    s->needs_earlier = entry->is_remote;
    list_push(&s->leases, &s->earlier->link);
}

struct change_lease *change_sharing_close(struct change_sharing *s, struct admin_client *client,
                                          const struct change_entry *entry, struct change_run run,
                                          const char *status, const char *undone_by)
{
    struct change_lease *l = change_lease_claim(client, entry, run);
    list_push(&s->leases, &l->link);
    l->is_closing = true;
    change_lease_set(l, "end", json_text_encode(status));
    if (undone_by != nullptr) {
        change_lease_set(l, "undone_by", json_text_encode(undone_by));
    }
    change_lease_release(l);
    change_lease_advance(l);
    return l;
}

static enum change_gate admit_lease(struct change_lease *l, bool is_required, char why[TEXT_MAX])
{
    if (l == nullptr) {
        return CHANGE_MAY_SEND;
    }
    change_lease_advance(l);
    if (l->state == LEASE_TAKEN) {
        text_format(why, "change %s: %s", l->id, l->why);
        return CHANGE_MUST_STOP;
    }
    if (l->state == LEASE_UNSTORED && is_required && l->confirmed_ms == 0) {
        text_format(why, "cannot claim change %s, which keeps other operators from it: %s", l->id,
                    l->why);
        return CHANGE_MUST_STOP;
    }
    return change_lease_is_awaited(l) ? CHANGE_MUST_WAIT : CHANGE_MAY_SEND;
}

enum change_gate change_sharing_admit(struct change_sharing *s, char why[TEXT_MAX])
{
    enum change_gate gate = admit_lease(s->earlier, s->needs_earlier, why);
    return gate != CHANGE_MAY_SEND ? gate : admit_lease(s->own, false, why);
}

void change_sharing_release(struct change_sharing *s)
{
    if (s->own != nullptr) {
        change_lease_release(s->own);
    }
    if (s->earlier != nullptr) {
        change_lease_release(s->earlier);
    }
    s->own = s->earlier = nullptr;
    change_sharing_advance(s);
}

void change_sharing_advance(struct change_sharing *s)
{
    LIST_FOREACH_ENTRY(l, &s->leases, struct change_lease, link) {
        bool is_current = l == s->own || l == s->earlier;
        if (!is_current && !change_lease_has_work(l)) {
            free_lease(s, l);
        } else if (l->state != LEASE_UNSENT) {
            change_lease_advance(l);
        }
    }
}

bool change_sharing_is_idle(const struct change_sharing *s)
{
    return LIST_FIND(l, &s->leases, struct change_lease, link,
                     l->is_busy || (!l->wants_lease && change_lease_has_work(l))) == nullptr;
}

static void ignore_tick(UNUSED void *ctx)
{
}

static void run_once(struct admin_client *client)
{
    admin_client_defer(client, TICK_MS, ignore_tick, nullptr);
    uv_run(admin_client_loop(client), UV_RUN_ONCE);
}

bool change_sharing_await_admission(struct change_sharing *s, struct admin_client *client,
                                    char why[TEXT_MAX])
{
    enum change_gate gate;
    while ((gate = change_sharing_admit(s, why)) == CHANGE_MUST_WAIT) {
        run_once(client);
    }
    return gate == CHANGE_MAY_SEND;
}

void change_sharing_await_idle(struct change_sharing *s, struct admin_client *client,
                               int64_t limit_ms)
{
    int64_t until_ms = change_lease_now_ms() + limit_ms;
    change_sharing_advance(s);
    while (!change_sharing_is_idle(s) && change_lease_now_ms() < until_ms) {
        run_once(client);
        change_sharing_advance(s);
    }
}
