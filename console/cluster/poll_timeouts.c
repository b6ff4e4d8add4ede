/* Brokers that keep others waiting, and questions that nobody answers. */
#include <stdio.h>

#include "common/base/mem.h"
#include "console/model/clock.h"
#include "console/cluster/poller_internal.h"

static size_t late_index(const struct poll *p, int32_t broker)
{
    size_t i = 0;
    while (i < p->late_count && p->late[i] != broker) {
        i++;
    }
    return i;
}

bool poll_is_late(const struct poll *p, int32_t broker)
{
    return late_index(p, broker) < p->late_count;
}

/* Reports a timeout in the first round, when there is no earlier data to fall back on. */
static void report_first_timeout(const struct call *c)
{
    struct poll *p = c->poll;
    char text[CALL_BLAME_BYTES];
    if (p->round == 1 && !c->optional && p->failing[c->part] == NULL) {
        poll_call_blame(c, "request timed out", text);
        p->failing[c->part] = mem_strdup(text);
    }
}

/* Marks the brokers that missed the stage deadline as late. Later stages do not wait for a late
 * broker until it responds again. */
void poll_note_late(struct poll *p)
{
    LIST_FOREACH(node, &p->calls) {
        const struct call *c = CONTAINER_OF(node, struct call, link);
        if (c->round != p->round || c->stage != p->stage) {
            continue;
        }
        bool connected = c->broker == ANY_BROKER || asker_connected(p->ask, c->broker);
        if (c->broker != ANY_BROKER && !poll_is_late(p, c->broker)) {
            *MEM_PUSH(p->late, p->late_count, p->late_capacity) = c->broker;
            if (!connected) { /* A broker that is still connected may only be slow. */
                learn_silence(p->draft, c->broker, ERR_TIMEOUT, clock_ms());
            }
        }
        if (connected) { /* A disconnected broker is already reported as unresponsive. */
            report_first_timeout(c);
        }
    }
}

void poll_keep_refusal(const struct call *c)
{
    struct poll *p = c->poll;
    const struct model_part *part = &p->draft->parts[c->part];
    if (c->round == p->round && part->state != MODEL_READ && p->failing[c->part] == NULL) {
        p->failing[c->part] = mem_strdup(part->error);
        p->refused |= (unsigned)(part->state == MODEL_REFUSED) << c->part;
    }
}

void poll_forget_late(struct poll *p, int32_t broker)
{
    size_t at = late_index(p, broker);
    if (at < p->late_count) {
        p->late[at] = p->late[--p->late_count];
    }
}

bool poll_owes(const struct poll *p, int32_t broker)
{
    LIST_FOREACH(node, &p->calls) {
        const struct call *c = CONTAINER_OF(node, struct call, link);
        if (c->broker == broker && c->round < p->round) {
            return true;
        }
    }
    return false;
}

void poll_call_blame(const struct call *c, const char *why, char out[CALL_BLAME_BYTES])
{
    if (c->broker == ANY_BROKER) {
        snprintf(out, CALL_BLAME_BYTES, "%s: %s", c->what, why);
    } else {
        snprintf(out, CALL_BLAME_BYTES, "%s, broker %d: %s", c->what, (int)c->broker, why);
    }
}

/* Handles the failure of a request from an earlier round. Its part of the model is marked as
 * failed, unless a later request has refreshed it. */
void poll_note_unanswered(const struct call *c, const char *why)
{
    struct model_part *part = &c->poll->draft->parts[c->part];
    if (part->read_ms < c->asked_ms && part->state != MODEL_REFUSED) {
        part->state = MODEL_FAILED;
        part->error = arena_strdup(&c->poll->draft->arena, why);
    }
}
