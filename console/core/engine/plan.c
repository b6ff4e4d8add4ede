#include "console/core/engine/plan.h"

#include "console/base/time_format.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/change_entry.h"
#include "console/core/engine/consequences.h"
#include "console/core/engine/preview_order.h"
#include "console/core/engine/replica_loss.h"
#include "console/core/engine/state_loss.h"
#include "console/core/engine/undo.h"
#include "console/core/health/condition_causes.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/links.h"

static bool same_rows(const struct action_plan *a, const struct action_plan *b)
{
    bool same = a->row_count == b->row_count;
    for (int i = 0; same && i < a->row_count; i++) {
        const struct action_row *x = &a->rows[i];
        const struct action_row *y = &b->rows[i];
        same = strcmp(x->topic, y->topic) == 0 && x->partition == y->partition &&
               x->before == y->before && x->after == y->after &&
               uuid_equal(&x->topic_id, &y->topic_id) && str_equal(x->from_text, y->from_text) &&
               str_equal(x->to_text, y->to_text) && str_equal(x->detail, y->detail) &&
               action_brokers_equal(x->replicas, y->replicas) &&
               action_brokers_equal(x->to_replicas, y->to_replicas) &&
               x->cancel_first == y->cancel_first && x->dir_count == y->dir_count &&
               str_equal(x->group, y->group) &&
               (x->skip_reason == NULL) == (y->skip_reason == NULL);
        for (int k = 0; same && k < x->dir_count; k++) {
            same = str_equal(x->dirs[k].from, y->dirs[k].from) &&
                   str_equal(x->dirs[k].to, y->dirs[k].to);
        }
    }
    return same;
}

bool plan_equal(const struct action_plan *a, const struct action_plan *b)
{
    bool same = a->possible == b->possible && strcmp(a->confirm_name, b->confirm_name) == 0 &&
                a->detail_count == b->detail_count && strcmp(a->title, b->title) == 0 &&
                strcmp(a->fingerprint, b->fingerprint) == 0 && strcmp(a->notice, b->notice) == 0;
    for (int i = 0; same && i < a->detail_count; i++) {
        same = strcmp(a->details[i].text, b->details[i].text) == 0;
    }
    return same && same_rows(a, b);
}

bool plan_is_outdated(const struct action_plan *shown, const struct action_plan *now)
{
    return shown->possible || now->possible ? !plan_equal(shown, now)
                                            : strcmp(shown->notice, now->notice) != 0;
}

/* Returns true if the cluster appears to have an active controller; without one, brokers serve
 * stale metadata. The evidence is a recent ListPartitionReassignments response, which only the
 * active controller can give. Also returns true if that API is unsupported or not authorized. */
static bool has_active_controller(const struct model *m)
{
    /* Metadata and ListPartitionReassignments are polled together. If the last reassignment
     * response is this much older than the metadata, the controller is presumed to be down. */
    enum { LATE_MS = 10000 };
    const struct model_part *moves = &m->parts[MODEL_REASSIGNMENTS];
    if (moves->state == MODEL_READ) {
        return m->parts[MODEL_CLUSTER].read_ms - moves->read_ms < LATE_MS;
    }
    return moves->state == MODEL_UNAUTHORIZED ||
           (moves->state == MODEL_UNREAD && moves->error != NULL);
}

static bool is_awaited(const struct model *m, enum model_part_id part)
{
    return m->parts[part].state == MODEL_UNREAD && m->parts[part].error == NULL;
}

/* The first snapshot has only metadata. A reassignment planned from it would take every partition
 * to be empty, and a moving partition to have an extra replica. */
static void await_first_poll(struct action_plan *plan, const struct model *m)
{
    bool copies = plan->copies_data && plan->needs_verification;
    if (copies && (is_awaited(m, MODEL_REASSIGNMENTS) || is_awaited(m, MODEL_LOG_DIRS))) {
        plan->pending = true;
        plan->possible = plan->already_applied = false;
        plan->row_count = plan->change_count = plan->load_count = 0;
        plan->detail_count = 1; /* Only the cluster's name remains. */
        text_format(plan->notice, "Waiting for replica sizes and the reassignments in progress.");
    }
}

/* Skips the elections of brokers that an in-sync follower cannot reach, because writes would stall.
 * A plan that copies data, or that the controller runs, only gets a note. */
static void review_new_leaders(struct action_plan *plan, const struct model *m, bool is_undo)
{
    const struct model_link *found = NULL;
    bool may_skip = !plan->copies_data && !plan->is_intent;
    if (!plan->possible || (plan->phases & 1u << ACTION_PHASE_LEADERS) == 0) {
        return;
    }
    if (m->awaits_links) {
        plan->pending = true;
        plan->possible = false;
        text_format(plan->notice, "Waiting for the links between the brokers.");
        return;
    }
    FOR_EACH_MUTABLE(row, plan->rows, m->broken_links_digest != 0 ? plan->row_count : 0) {
        const struct model_partition *p = model_find_partition(m, row->topic, row->partition);
        bool replaces_leader = p != NULL && p->leader != MODEL_NO_BROKER &&
                               action_row_needs(plan, row, ACTION_PHASE_LEADERS);
        const struct model_link *link =
            replaces_leader ? links_find_cut_follower(m, p, (int32_t)row->after) : NULL;
        found = link != NULL ? link : found;
        if (link != NULL && may_skip) {
            row->skip_reason = arena_printf(&plan->arena, "broker %d cannot reach broker %d",
                                            (int)link->from, (int)link->to);
            plan->possible = --plan->change_count > 0;
            if (is_undo) {
                action_leave_out(plan, row->topic, row->partition, "%s", row->skip_reason);
            }
        }
    }
    if (!plan->possible) {
        text_format(plan->notice, "Cannot move leadership: %s, so writes would stall; %s.",
                    links_text(found, TEXT_BUFFER), link_state_remedy(found->state));
    } else if (found != NULL) {
        PLAN_NOTE(plan, "%s: %s.", may_skip ? "Some leaders stay" : "Writes may stall",
                  links_text(found, TEXT_BUFFER));
    }
}

static void await_query(const struct action *a, struct action_plan *plan, const struct model *m)
{
    text_add(plan->title, "Preparing the change");
    PLAN_WAIT(plan, "Waiting for the %s's current state.",
              a->spec.ops->service != NULL ? "server" : "cluster");
    const char *progress = action_query_progress(a, m->taken_ms);
    if (progress[0] != '\0') {
        PLAN_DETAIL(plan, "progress", "%s", progress);
    }
}

/* Runs the steps that follow every kind's plan(). Returns false with an error in `text`. */
static bool review_plan(const struct action *a, struct action_plan *plan, const struct model *m,
                        struct err_text *text)
{
    if (plan->already_applied && a->spec.ops->reads.reassignments &&
        model_part_is_refused(&m->parts[MODEL_REASSIGNMENTS])) {
        return ERR_FAIL(text, false, "cannot tell whether a reassignment is in progress: %s",
                        TEXT_SAFE(m->parts[MODEL_REASSIGNMENTS].error));
    }
    plan->lacks_controller =
        !has_active_controller(m) || m->parts[MODEL_REASSIGNMENTS].state == MODEL_UNREAD;
    if (plan->already_applied && a->spec.group[0] == '\0' && a->spec.ops->service == NULL &&
        !has_active_controller(m)) {
        plan->already_applied = false;
        plan->pending = true;
        text_format(plan->notice,
                    "Waiting for an active controller; without one, leader and replica "
                    "metadata may be stale.");
    }
    await_first_poll(plan, m);
    review_new_leaders(plan, m, a->spec.undo);
    state_loss_review(plan, m);
    if (plan->possible) {
        replica_loss_review(plan, &a->spec, m);
        consequences_review(plan, a, m);
    }
    if (plan->possible) {
        rights_review(plan, a, m);
    }
    preview_order_sort(plan, m);
    return true;
}

bool plan_build(const struct action *a, struct action_plan *plan, const struct model *m,
                const struct action_plan *previewed, struct err_text *text)
{
    const struct change_entry *entry = a->spec.entry;
    memset(plan, 0, sizeof *plan);
    /* Refuse to resume or undo an action that was run on a different cluster, because this cluster
     * may have unrelated topics and groups with the same names. */
    if (entry != NULL && strcmp(entry->cluster_id, text_or(m->cluster_id, "")) != 0) {
        err_set(text, "action %s was run on another cluster (%s)", entry->id,
                TEXT_SAFE(entry->cluster_id));
        return false;
    }
    if (entry != NULL && !a->spec.ops->replay.checks_topic_ids &&
        change_entry_has_recreated_topic(entry, m)) {
        err_set(text, "action %s changed a topic that has since been deleted and recreated",
                entry->id);
        return false;
    }
    PLAN_DETAIL(plan, ACTION_CLUSTER_LABEL, "%s at %s",
                TEXT_SAFE(text_or(m->cluster_id, "(no cluster id)")), TEXT_SAFE(a->bootstrap));

    if (entry != NULL) {
        text_add(plan->title, "%s: ", a->spec.undo ? "Undo" : "Continue");
    }
    if (entry != NULL && entry->is_remote) {
        PLAN_DETAIL(plan, "made by", "%s, at %s", TEXT_SAFE(entry->author),
                    time_format_local(entry->started_ms, TEXT_BUFFER));
    }
    if (action_spec_query(&a->spec) != NULL && a->query == NULL) {
        await_query(a, plan, m);
        return true;
    }
    if (a->query != NULL && a->query->error.text[0] != '\0') {
        *text = a->query->error;
        return false;
    }
    if (a->query != NULL && a->query->server != NULL) {
        PLAN_DETAIL(plan, "server", "%s", TEXT_SAFE(a->query->server));
    }
    plan->previewed = previewed;
    bool exists = a->spec.ops->plan(plan, &a->spec, m, text);
    plan->previewed = NULL;
    undo_review_plan(plan, &a->spec);
    return exists && review_plan(a, plan, m, text);
}
