#include "console/features/restart/abandoned_outage.h"

#include "console/features/restart/node_watch.h"

enum {
    TAKEOVER_TIMEOUT_MS = 60000,
    /* The time of a renewal is computed from two clocks, so it varies between polls. */
    RENEWAL_TOLERANCE_MS = 3000,
    /* A running console renews a quota every 15 seconds, at the first poll after that time. */
    QUOTA_WATCH_MS = 25000
};

struct mark_watch {
    int32_t node;
    int64_t timeout_ms;
    int64_t read_ms;    /* When the marks were last read, or the wait began. */
    int64_t first_ms;   /* When the mark was first seen, or 0. */
    int64_t renewed_ms; /* Its last renewal, as seen then. All three are monotonic. */
};

/* Returns ERR_TIMEOUT while the mark is neither abandoned nor renewed. A quota has the time of its
 * owner's clock. That may be ahead, so one that stays as it is counts as abandoned too. It may also
 * be behind, so even an old one is watched for a renewal. */
static enum err judge_mark(struct mark_watch *v, const struct model *m, struct err_text *text)
{
    const struct planned_outage *mark = planned_outage_find(m, v->node);
    if (mark == NULL) {
        return ERR_FAIL(text, ERR_NOT_FOUND,
                        "node %d is not marked for a restart or a retirement; `barnabas cluster "
                        "check` lists the marks",
                        (int)v->node);
    }
    int64_t silence_ms = planned_outage_silence_ms(mark->quota_name != NULL);
    int64_t renewed_ms = mark->quota_name != NULL ? mark->renewed_ms : v->read_ms - mark->silent_ms;
    int64_t watch_ms = mark->quota_name != NULL ? QUOTA_WATCH_MS : 0;
    int64_t watched_ms = v->first_ms != 0 ? v->read_ms - v->first_ms : 0;
    bool is_renewed = v->first_ms != 0 && renewed_ms > v->renewed_ms + RENEWAL_TOLERANCE_MS;
    if (planned_outage_is_abandoned(mark) && watched_ms >= watch_ms && !is_renewed) {
        return ERR_NONE;
    }
    if (v->first_ms == 0) {
        v->first_ms = v->read_ms;
        v->renewed_ms = renewed_ms;
        fprintf(stderr, "%s; waiting up to %s to see whether that console is still running\n",
                TEXT_SAFE(planned_outage_text(m, mark, TEXT_BUFFER)),
                TEXT_AGE(MAX(silence_ms - mark->silent_ms, watch_ms)));
    }
    if (is_renewed) {
        return ERR_FAIL(text, ERR_BUSY,
                        "%.300s, whose console is still running; wait for it, or ask its operator "
                        "to stop it",
                        planned_outage_text(m, mark, TEXT_BUFFER));
    }
    return watched_ms > silence_ms ? ERR_NONE : ERR_TIMEOUT;
}

static enum err judge_poll(struct mark_watch *v, const struct node_observation *seen,
                           struct err_text *text)
{
    const struct model *m = seen->model;
    const char *error = m == NULL ? seen->poll_error
                        : m->planned_outages == NULL || m->quorum.unanswered_ms != 0
                            ? "the active controller has not responded"
                            : m->planned_outages->error;
    if (error == NULL) {
        v->read_ms = node_watch_now_ms();
        return judge_mark(v, m, text);
    }
    err_set(text, "cannot read the marks of planned outages: %.300s", error);
    return seen->is_denied || node_watch_now_ms() - v->read_ms > v->timeout_ms ? ERR_UNREACHABLE
                                                                               : ERR_TIMEOUT;
}

enum err abandoned_outage_await(const struct target *target, int64_t timeout_ms, int32_t node,
                                const struct model **out, struct err_text *text)
{
    struct node_watch *watch = NULL;
    RETURN_IF_ERROR(node_watch_new(target, NULL, timeout_ms, &watch, text));
    struct mark_watch marks = {
        .node = node, .timeout_ms = timeout_ms, .read_ms = node_watch_now_ms()};
    const struct node_observation *seen = NULL;
    enum err e = ERR_TIMEOUT;
    while (e == ERR_TIMEOUT) {
        seen = node_watch_next(watch);
        e = judge_poll(&marks, seen, text);
    }
    *out = e == ERR_NONE ? model_ref(seen->model) : NULL;
    node_watch_free(watch);
    return e;
}

bool abandoned_outage_take_over(const struct target *target, int64_t request_ms,
                                struct outage_hold *hold, char why[TEXT_MAX])
{
    struct node_watch *watch = NULL;
    struct err_text text;
    if (node_watch_new(target, NULL, request_ms, &watch, &text) != ERR_NONE) {
        text_add(why, "%s", text.text);
        return false;
    }
    char reason[TEXT_MAX];
    enum hold_result result = HOLD_WAITING;
    int64_t began_ms = node_watch_now_ms();
    do {
        const struct node_observation *seen = node_watch_next(watch);
        text_format(reason, "%s", seen->poll_error);
        result = seen->model != NULL ? outage_hold_acquire(hold, seen->model, reason) : result;
    } while (result == HOLD_WAITING && node_watch_now_ms() - began_ms < TAKEOVER_TIMEOUT_MS);
    node_watch_free(watch);
    if (result != HOLD_GRANTED) {
        text_add(why, "cannot take the mark over: %s", reason);
    }
    return result == HOLD_GRANTED;
}

bool abandoned_outage_remove(const struct target *target, int64_t request_ms, const struct model *m,
                             const struct planned_outage *mark, char why[TEXT_MAX])
{
    struct outage_hold *hold = outage_hold_new(
        target, request_ms, (struct outage_wish){.node = mark->node, .run_id = mark->run_id});
    bool is_removed = outage_hold_adopt(hold, m, why) && outage_hold_release(hold, why);
    outage_hold_free(hold);
    return is_removed;
}
