/* The timing of a request that waits for records, such as Fetch and ShareFetch.
 *
 * The handler examines its partitions in passes. A pass may take several turns, and may pause for a
 * read. It ends when the handler responds or calls long_poll_wait(). Another pass begins, in a turn
 * of the client, after each long_poll_wake() and when the wait expires. */
#pragma once

#include "broker/api/api.h"

struct long_poll;

struct long_poll_ops {
    const char *activity; /* As in struct turn. */
    void (*begin_pass)(struct long_poll *poll);
    /* Runs after begin_pass, and again after each pause. It may respond, which frees the poll. */
    void (*continue_pass)(struct long_poll *poll);
};

/* The handler embeds this in its state. It may read the fields but not set them. */
struct long_poll {
    struct request *request;
    const struct long_poll_ops *ops;
    struct env_timer timer; /* Fires at wait_until_ms. */
    struct turn turn;
    int64_t wait_until_ms;
    int64_t deadline_ms; /* The end of the request's maximum wait or of its SASL session. */
    bool in_pass;
    bool changed;      /* A partition has changed since the current pass began. */
    bool wait_expired; /* The handler must respond at the end of the pass. */
    bool late;         /* The deadline passed during the current pass. */
};

/* The wait counts from the request's arrival, and has already expired unless max_wait_ms is
 * positive. The first pass begins with long_poll_run() or long_poll_wake(). */
void long_poll_init(struct long_poll *poll, struct request *request,
                    const struct long_poll_ops *ops, int32_t max_wait_ms);
/* Begins a pass in the current turn. */
void long_poll_run(struct long_poll *poll);
/* Reports that a partition has changed. */
void long_poll_wake(struct long_poll *poll);
/* Continues a pass in a later turn, after continue_pass has returned to wait for a read. */
void long_poll_resume(struct long_poll *poll);
/* Ends a pass without a response. */
void long_poll_wait(struct long_poll *poll);
/* Makes the wait expire within `delay_ms`. */
void long_poll_shorten(struct long_poll *poll, int32_t delay_ms);
/* Ends the wait, and makes sure that one more pass follows. */
void long_poll_expire(struct long_poll *poll);
/* Prevents further passes. The handler calls this before it responds, and when it is cancelled. */
void long_poll_stop(struct long_poll *poll);

/* Returns true if continue_pass must return, because its turn is over; it runs again in the next
 * one. `checks` counts the partitions of this turn, so that the clock is read only now and then. */
static inline bool long_poll_yields(struct long_poll *poll, int checks)
{
    enum { CHECKS_PER_CLOCK_READ = 16 };
    if (checks % CHECKS_PER_CLOCK_READ != 0 || !scheduler_turn_is_over(poll->request->api->env)) {
        return false;
    }
    long_poll_resume(poll);
    return true;
}
