#include "console/core/health/group_causes.h"

#include "console/core/health/group_progress.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/groups/commit_history.h"
#include "console/core/snapshot/groups/deliveries.h"
#include "console/core/snapshot/groups/group_activity.h"
#include "console/core/snapshot/groups/group_obstacle.h"
#include "console/core/snapshot/groups/offset_jump.h"

const char *model_offset_status(const struct model_offset *o, char out[TEXT_MAX])
{
    if (o->progress == MODEL_PROGRESS_UNKNOWN) {
        return NULL;
    }
    if (o->jump != NULL) {
        return text_format(out, "jumped back, at %s", TEXT_NUMBER(o->jump->position));
    }
    bool is_mirrored = model_offset_is_copied(o) && o->progress == MODEL_KEEPS_UP;
    text_format(out, "%s", is_mirrored ? "mirrored" : model_progress_name(o->progress));
    if (o->progress == MODEL_BLOCKED) {
        text_add(out, " by txn");
        group_diagnosis_add_transaction(o, out);
    }
    return out;
}

static void add_status(const struct model_group *g, char out[TEXT_MAX])
{
    const struct group_diagnosis *d = group_diagnosis_of(g);
    switch ((int)d->cause) {
    case GROUP_CAUSE_NONE:
    case GROUP_CAUSE_MAY_BE_STUCK:
        if (g->progress != MODEL_PROGRESS_UNKNOWN) {
            text_add(out, "%s", model_progress_name(g->progress));
        } else if (g->waiting_ms >= GROUP_MIN_OBSERVED_MS) {
            text_add(out, "no commit for %s", TEXT_AGE(g->waiting_ms));
        }
        break;
    case GROUP_CAUSE_CATCHING_UP:
        text_add(out, "catching up%s",
                 g->eta_ms > 0 ? TEXT_FORMAT(", %s", TEXT_AGE(g->eta_ms)) : "");
        break;
    case GROUP_CAUSE_STUCK:
    case GROUP_CAUSE_OPEN_TRANSACTION:
        model_offset_status(group_diagnosis_offset(g), out);
        break;
    case GROUP_CAUSE_UNAVAILABLE:
        text_add(out, "blocked by outage");
        break;
    case GROUP_CAUSE_NOT_READY:
        text_add(out, "%s", group_obstacle_name(g->obstacle));
        break;
    default:
        text_add(out, "%s", group_diagnosis_name(d->cause));
    }
}

const char *model_group_status(const struct model *m, const struct model_group *g,
                               char out[TEXT_MAX])
{
    char status[TEXT_MAX] = "";
    if (g->in_outage || (model_current_progress(m, g) == g->progress &&
                         !model_sample_is_stale(m, g->offsets_read_ms))) {
        add_status(g, status);
    }
    text_format(out, "%s%s", !g->muted ? "" : status[0] == '\0' ? "muted" : "muted: ", status);
    return out[0] == '\0' ? NULL : out;
}

bool model_group_cause(const struct model_group *g, struct model_cause *out)
{
    enum group_cause cause = group_diagnosis_of(g)->cause;
    if (cause == GROUP_CAUSE_NONE || cause == GROUP_CAUSE_MIRRORED ||
        (cause == GROUP_CAUSE_IDLE && g->progress <= MODEL_KEEPS_UP)) {
        return false;
    }
    struct group_explanation texts;
    group_diagnosis_explain(g, &texts);
    *out = (struct model_cause){
        .reason = cause == GROUP_CAUSE_UNAVAILABLE ? MODEL_REASON_GROUP_OUTAGE
                  : cause == GROUP_CAUSE_CATCHING_UP || cause == GROUP_CAUSE_RESTORING
                      ? MODEL_REASON_GROUP_CATCHING_UP
                      : MODEL_REASON_GROUP_BEHIND,
        .severity = MODEL_HEALTH_OK,
        .group = g->group,
        .client_id = group_diagnosis_client_id(g),
        .action = texts.action,
        .diagnosis = group_diagnosis_name(cause)};
    text_add(out->what, "%s", texts.what);
    text_add(out->symptoms, "%s", texts.evidence);
    text_add(out->remedy, "%s", texts.remedy);
    const struct model_offset *o = group_diagnosis_offset(g);
    if (o != NULL) {
        cause_add_partition(out, o->topic, o->partition);
        out->since_ms = o->jump != NULL ? MAX(o->jump->at_ms, 0) : 0;
    } else if (cause == GROUP_CAUSE_NOT_READY) {
        cause_add_object(out, CAUSE_TOPIC, g->obstacle->topic, 0);
    }
    return true;
}

bool group_is_behind(const struct model_group *g)
{
    return !g->muted && group_diagnosis_is_problem(g) &&
           group_diagnosis_of(g)->cause != GROUP_CAUSE_UNAVAILABLE;
}

bool group_is_catching_up(const struct model_group *g)
{
    enum group_cause cause = group_diagnosis_of(g)->cause;
    bool ends_soon = model_known(g->eta_ms) && g->eta_ms < GROUP_MIN_OBSERVED_MS;
    return !g->muted &&
           (cause == GROUP_CAUSE_RESTORING || (cause == GROUP_CAUSE_CATCHING_UP && !ends_soon));
}

bool group_is_idle(const struct model_group *g)
{
    return !g->muted && group_diagnosis_of(g)->cause == GROUP_CAUSE_IDLE;
}

DEFINE_ORDER(by_urgency, struct ranked_group, COMPARE(b->urgency, a->urgency),
             COMPARE(a->group, b->group));

struct ranked_group *model_rank_groups(const struct model *m)
{
    struct ranked_group *ranked = mem_array((size_t)m->group_count + 1, sizeof *ranked);
    for (int i = 0; i < m->group_count; i++) {
        ranked[i] = (struct ranked_group){&m->groups[i], group_diagnosis_urgency(&m->groups[i])};
    }
    ARRAY_SORT(ranked, m->group_count, by_urgency);
    return ranked;
}

/* Returns when the workers last accepted a record, if they have only failed since, and otherwise 0.
 * If all failures are recent and the last success is not, the queue was idle in between. */
static int64_t find_last_success_ms(const struct model_group *g, enum delivery_event failure)
{
    struct model_deliveries d = deliveries_of_group(g).sum;
    int64_t accepted_ms = d.last_ms[DELIVERY_ACCEPTED];
    bool was_idle = accepted_ms < d.recent_since_ms && d.totals[failure] <= d.recent[failure];
    return !was_idle && d.last_ms[failure] - accepted_ms >= GROUP_MIN_OBSERVED_MS ? accepted_ms : 0;
}

/* Returns when the group's problem began, if its coordinator's times tell that, and otherwise 0. */
static int64_t find_onset_ms(const struct model_group *g)
{
    const struct group_diagnosis *d = group_diagnosis_of(g);
    const struct model_offset *o = group_diagnosis_offset(g);
    if (!group_activity_of(g)->is_reported || !group_diagnosis_is_problem(g)) {
        return 0;
    }
    int64_t duration_ms = MAX(d->duration_ms, g->progress >= MODEL_STALLED ? g->waiting_ms : 0);
    switch ((int)d->cause) {
    case GROUP_CAUSE_DISCARDS_RECORDS:
        return find_last_success_ms(g, DELIVERY_DISCARDED);
    case GROUP_CAUSE_REJECTS_RECORDS:
        return find_last_success_ms(g, DELIVERY_REJECTED);
    case GROUP_CAUSE_LOCKS_EXPIRE:
        return find_last_success_ms(g, DELIVERY_EXPIRED);
    case GROUP_CAUSE_WRITE_REFUSED: /* The coordinator has the time of the last refusal only. */
        duration_ms =
            duration_ms > 0 || g->lag_ms < GROUP_MIN_OBSERVED_MS ? duration_ms : g->lag_ms;
        break;
    }
    if (duration_ms > 0) {
        return MAX(g->offsets_read_ms - duration_ms, 1);
    }
    return g->progress == MODEL_FALLS_BEHIND && o != NULL && o->history != NULL
               ? o->history->caught_up_ms
               : 0;
}

int model_group_causes(const struct model *m, const struct model_reason *r, struct model_cause *out)
{
    enum { MAX_CATCHING_UP = 3 };
    bool of_problems = r->id == MODEL_REASON_GROUP_BEHIND;
    int limit = of_problems ? MODEL_MAX_GROUP_CAUSES : MAX_CATCHING_UP;
    int count = 0;
    AUTO_FREE struct ranked_group *ranked = model_rank_groups(m);
    for (int i = 0; i < m->group_count && count < limit; i++) {
        const struct model_group *g = ranked[i].group;
        struct model_cause *c = &out[count];
        if ((of_problems ? group_is_behind(g) : group_is_catching_up(g)) &&
            model_group_cause(g, c)) {
            int64_t jumped_ms = c->since_ms;
            c->since_ms = r->count == 1 ? r->since_ms : 0;
            if (c->since_ms <= m->first_ms && find_onset_ms(g) != 0) {
                c->since_ms = find_onset_ms(g);
            }
            c->since_ms = jumped_ms != 0 ? jumped_ms : c->since_ms;
            if (model_sample_is_stale(m, g->offsets_read_ms)) {
                text_add(c->symptoms, " (%s ago)", TEXT_AGE(model_age_ms(m, g->offsets_read_ms)));
            }
            count++;
        }
    }
    if (r->count > count) {
        struct model_cause *c = &out[count];
        *c =
            (struct model_cause){.reason = r->id, .severity = r->severity, .since_ms = r->since_ms};
        text_add(c->what, "other groups %s: %s", of_problems ? "with problems" : "catching up",
                 TEXT_COUNT(r->count - count));
        text_add(c->remedy, "%s", r->advice);
        count++;
    }
    return count;
}

const struct model_offset *model_blocked_offset(const struct model *m,
                                                const struct model_partition *p)
{
    bool open = model_known(p->stable_offset) && p->stable_offset < p->high_watermark;
    for (int i = 0; open && i < m->group_count; i++) {
        const struct model_group *g = &m->groups[i];
        const struct model_offset *o =
            g->progress < MODEL_BLOCKED
                ? NULL
                : model_find_offset(g, g->offset_count, p->topic->name, p->partition);
        if (o != NULL && o->progress == MODEL_BLOCKED && o->stable_offset == p->stable_offset) {
            return o;
        }
    }
    return NULL;
}
