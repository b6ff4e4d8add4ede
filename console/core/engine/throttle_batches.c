/* Keeps the throttled-replica lists in step with the batches of a running reassignment.
 *
 * Happy path: before each batch, one request lists its replicas and drops those of the previous
 * batch. A last request drops the rest. Nothing is sent if no broker has a rate.
 *
 * Failure modes: a batch that cannot be throttled is not started. If the action ends while replicas
 * are being copied, they stay throttled, and the outcome says how to remove the throttle. */

#include "console/core/engine/throttle_batches.h"

#include "console/core/engine/action_ops.h"
#include "console/core/engine/replication_throttle.h"
#include "console/core/snapshot/healing.h"

enum { RATES_EVERY_MS = 5000, PROPAGATION_MS = 2000 };

void throttle_observe(struct action *a, const struct model *m)
{
    struct action_throttle *t = &a->throttle;
    int64_t read_ms = m->parts[MODEL_SETTINGS].read_ms;
    t->rates_due = m->taken_ms - read_ms >= RATES_EVERY_MS;
    /* Brokers may report the old rate for a moment after this action has changed it. */
    if (t->changed_ms != 0 && read_ms < t->changed_ms + PROPAGATION_MS) {
        t->rates_due = true;
        return;
    }
    t->rate = MODEL_UNKNOWN;
    t->enabled = false;
    for (int i = 0; i < m->broker_count; i++) {
        for (int side = 0; side < THROTTLE_SIDES && m->brokers[i].alive; side++) {
            int64_t rate = throttle_rate_of(m, m->brokers[i].id, (enum throttle_side)side);
            t->enabled = t->enabled || rate > 0 || rate == MODEL_DENIED;
            if (t->rate > 0 ? rate > 0 && rate < t->rate : rate > t->rate) {
                t->rate = rate;
            }
        }
    }
    if (a->spec.copy.rate > 0 && t->changed_ms == 0) {
        t->rate = a->spec.copy.rate; /* The action is about to set this rate. */
    }
    /* An intent takes that rate, unless it already has one. */
    for (struct action_healing *r = a->plan.healing; r != NULL && a->plan.is_intent; r = r->next) {
        r->rate = r->rate > 0 || t->rate <= 0 ? r->rate : t->rate;
        if (r->next == NULL) {
            t->rate = r->rate > 0 ? r->rate : model_healing_of(m)->max_bytes_per_s;
        }
    }
}

bool throttle_wants_rates(const struct action *a)
{
    return a->plan.copies_data && !a->intent.is_stored &&
           (a->moves.moving == 0 || a->throttle.rates_due);
}

bool throttle_awaits_rates(const struct action *a, const struct model *m, int64_t since_ms)
{
    const struct model_part *part = &m->parts[MODEL_SETTINGS];
    return a->plan.copies_data && part->error == NULL && part->read_ms < since_ms;
}

bool throttle_request_rate(struct action *a, int64_t rate)
{
    if (!a->plan.copies_data || !a->plan.needs_verification || !action_is_running(a)) {
        return false;
    }
    a->throttle.change_requested = true;
    a->throttle.requested_rate = rate;
    return true;
}

/* Adds the list changes for the topics of the earlier and the current batches. */
static void add_topics(struct action *a, const struct model *m, bool enabled)
{
    struct action_throttle *t = &a->throttle;
    const struct action_row *rows = a->plan.rows;
    bool ended = a->state == ACTION_OUTCOME;
    int starting = ended ? 0 : a->batch.to - a->batch.from;
    t->update_lists = false;
    for (int i = t->from; i < (ended ? a->plan.row_count : a->batch.to);
         i += action_rows_of_topic(&a->plan, i)) {
        const struct model_topic *topic = model_find_topic(m, rows[i].topic);
        if (topic == NULL) {
            continue;
        }
        struct throttle_list_change change = {.unlisted = rows,
                                              .unlisted_count = a->plan.row_count,
                                              .enabled = enabled,
                                              .healing = m->healing,
                                              .starting = rows + a->batch.from,
                                              .starting_count = starting,
                                              .force = t->listed && i < t->to};
        t->update_lists |= throttle_change_lists(&t->update, topic, &change);
    }
    t->to = a->batch.to;
}

static void report_remaining_lists(struct action *a)
{
    if (a->state == ACTION_OUTCOME && a->throttle.listed) {
        text_add(a->advice,
                 "%s%s%sSome replicas may still be throttled. When they have been copied, run: "
                 "barnabas cluster throttle off",
                 a->advice[0] == '\0' ? "" : " ", a->throttle.error,
                 a->throttle.error[0] == '\0' ? "" : " ");
    }
}

void throttle_reconcile(struct action *a, const struct model *m)
{
    struct action_throttle *t = &a->throttle;
    if (a->batch.phase == ACTION_PHASE_HEALING) {
        return; /* The brokers throttle the moves of an intent without any config. */
    }
    bool due = (t->enabled || t->listed) && (a->state == ACTION_OUTCOME || t->to != a->batch.to);
    if (m == NULL || !(due || t->change_requested || t->requested_dir_rate > 0)) {
        report_remaining_lists(a);
        return;
    }
    arena_free(&t->update.arena);
    memset(&t->update, 0, sizeof t->update);
    action_resource_begin(&t->update, m->broker_count + m->topic_count + 1);
    t->update_rate = t->change_requested ? t->requested_rate : MODEL_NONE;
    FOR_EACH(b, m->brokers, m->broker_count) {
        if (b->alive && t->change_requested) {
            throttle_add_broker(&t->update, m, b->id, t->requested_rate);
        }
        if (b->alive && t->requested_dir_rate > 0) {
            throttle_add_dir_rate(&t->update, b->id, t->requested_dir_rate);
        }
    }
    t->requested_dir_rate = 0;
    add_topics(a, m, t->change_requested ? t->requested_rate > 0 : t->enabled);
    t->change_requested = false;
    if (t->update.row_count > 0) {
        const struct model *previous = t->snapshot;
        t->snapshot = model_ref(m);
        model_unref(previous);
        t->listed = t->listed || t->update_lists;
        throttle_begin_update(a);
    }
}

void throttle_begin_update(struct action *a)
{
    a->throttle.updating = true;
    a->throttle.suspended = a->state;
    action_enter(a, ACTION_READY);
}

void throttle_end_update(struct action *a, const char *error, int64_t now_ms)
{
    struct action_throttle *t = &a->throttle;
    action_enter(a, t->suspended);
    t->updating = false;
    t->error[0] = '\0';
    if (error != NULL) {
        text_add(t->error, "The throttle could not be updated: %s.", TEXT_SAFE(error));
    } else {
        t->listed = t->update_lists;
        t->from = a->batch.from;
        t->visible_ms = now_ms + PROPAGATION_MS;
    }
    if (error == NULL && model_known(t->update_rate)) {
        t->enabled = t->update_rate > 0;
        t->rate = t->enabled ? t->update_rate : MODEL_NONE;
        t->changed_ms = now_ms;
    }
    report_remaining_lists(a);
}
