/* The state machine shared by all admin actions (elections, reassignments, config changes, etc.).
 *
 * Happy path: the operator confirms the previewed plan. The plan is rebuilt from fresh cluster
 * metadata and is unchanged, so the admin request is sent. It succeeds, and a later poll of the
 * cluster shows the change.
 *
 * Failure modes:
 * - Fresh metadata yields a different plan: a new preview is shown.
 * - The target was deleted or the cluster is unreachable: nothing is sent.
 * - The cluster rejects the request: the outcome gives the Kafka error and a remedy.
 * - The response is lost or progress cannot be read: the outcome is reported as unknown. */
#include "console/core/engine/action.h"

#include "common/wire/kafka_error.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/change_entry.h"
#include "console/core/engine/consequences.h"
#include "console/core/engine/copy_progress.h"
#include "console/core/engine/intent.h"
#include "console/core/engine/leader_moves.h"
#include "console/core/engine/preview_order.h"
#include "console/core/engine/replica_loss.h"
#include "console/core/engine/state_loss.h"
#include "console/core/engine/throttle_batches.h"
#include "console/core/engine/undo.h"
#include "console/core/health/condition_causes.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/healing.h"
#include "console/core/snapshot/links.h"

static unsigned preview_count;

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

static bool same_plan(const struct action_plan *a, const struct action_plan *b)
{
    bool same = a->possible == b->possible && strcmp(a->confirm_name, b->confirm_name) == 0 &&
                a->detail_count == b->detail_count && strcmp(a->title, b->title) == 0 &&
                strcmp(a->fingerprint, b->fingerprint) == 0 && strcmp(a->notice, b->notice) == 0;
    for (int i = 0; same && i < a->detail_count; i++) {
        same = strcmp(a->details[i].text, b->details[i].text) == 0;
    }
    return same && same_rows(a, b);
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

static const char *cluster_id_of(const struct model *m)
{
    return text_or(m->cluster_id, "");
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
    preview_order_sort(plan, m);
    return true;
}

/* Computes the changes that the action would make to cluster state `m` and stores them in `plan`.
 * Returns false, with an error in `text`, if the action does not apply to this cluster. */
static bool build_plan(const struct action *a, struct action_plan *plan, const struct model *m,
                       const struct action_plan *previewed, struct err_text *text)
{
    const struct change_entry *entry = a->spec.entry;
    memset(plan, 0, sizeof *plan);
    /* Refuse to resume or undo an action that was run on a different cluster, because this cluster
     * may have unrelated topics and groups with the same names. */
    if (entry != NULL && strcmp(entry->cluster_id, cluster_id_of(m)) != 0) {
        err_set(text, "action %s was run on another cluster (%s)", entry->id, entry->cluster_id);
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
    if (a->spec.ops->reads.query != NULL && a->query == NULL) {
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

static void update_estimate(struct action *a, const struct model *m)
{
    if (a->plan.is_intent && a->sent_count > 0) {
        return; /* The controller reports the progress. */
    }
    if (a->plan.copies_data && a->state != ACTION_CLOSED) {
        throttle_observe(a, m);
        copy_progress_update(a, m);
    } else if (a->state != ACTION_CLOSED && action_copies_locally(a)) {
        copy_progress_update(a, m);
    }
}

static void keep_for_query(struct action *a, const struct model *m)
{
    if (a->spec.ops != NULL && a->spec.ops->reads.query != NULL) {
        model_unref(a->snapshot);
        a->snapshot = model_ref(m);
    }
}

/* Presents `plan` to the operator for confirmation. The action takes ownership of plan->arena. */
static void open_preview(struct action *a, const struct action_plan *plan)
{
    arena_free(&a->plan.arena);
    a->state = ACTION_PREVIEW;
    a->plan = *plan;
    a->preview_id = ++preview_count;
    a->outdated = false;
}

enum err action_open(struct action *a, const struct model *m, const char *where,
                     const struct action_spec *spec, struct err_text *text)
{
    struct action next = {.bootstrap = where,
                          .spec = *spec,
                          .survey_id = ++preview_count,
                          .opened_ms = MAX(spec->now_ms, m->taken_ms)};
    struct action_plan plan;
    if (a->state != ACTION_CLOSED) {
        err_set(text, "still running: %s", a->plan.title);
        action_free(&next);
        return ERR_BUSY;
    }
    const struct action_ops *ops = next.spec.ops;
    enum err e = ops->resolve == NULL ? ERR_NONE : ops->resolve(&next.spec, m, text);
    if (e != ERR_NONE) {
        action_free(&next);
        return e;
    }
    if (!build_plan(&next, &plan, m, NULL, text)) {
        arena_free(&plan.arena);
        action_free(&next);
        return ERR_NOT_FOUND;
    }
    snprintf(next.cluster_id, sizeof next.cluster_id, "%s", cluster_id_of(m));
    action_free(a);
    *a = next;
    open_preview(a, &plan);
    update_estimate(a, m);
    keep_for_query(a, m);
    return ERR_NONE;
}

void action_offer_resume(struct action *a, struct change_entry *entry, const struct model *m)
{
    if (a->state != ACTION_CLOSED) {
        change_entry_free(entry);
        return;
    }
    action_free(a);
    a->state = ACTION_RESUME_PROMPT;
    a->preview_id = ++preview_count;
    a->spec.entry = entry;
    text_add(a->plan.title, "Interrupted action: %s", TEXT_SAFE(entry->title));
    PLAN_DETAIL(&a->plan, "action", "%s, by %s", entry->id, TEXT_SAFE(entry->user));
    const char *progress = change_entry_format_progress(entry, m, TEXT_BUFFER);
    if (progress[0] != '\0') {
        PLAN_DETAIL(&a->plan, "done", "%s", progress);
    }
}

void action_free(struct action *a)
{
    if (a->running_query != NULL) {
        a->running_query->action = NULL;
    }
    action_query_free(a->query);
    model_unref(a->snapshot);
    action_spec_free(&a->spec);
    arena_free(&a->plan.arena);
    arena_free(&a->throttle.update.arena);
    model_unref(a->throttle.snapshot);
    model_unref(a->intent.before);
    explicit_bzero(a, sizeof *a);
}

void action_spec_poll_scope(const struct action_spec *spec, struct poll_scope *scope)
{
    if (spec->ops == NULL) {
        return;
    }
    scope->parts |= spec->ops->reads.needs.parts;
    scope->everything |= spec->ops->reads.needs.everything;
    scope->broker_settings |= spec->ops->reads.needs.broker_settings;
    scope->broken_links |= spec->ops->reads.needs.broken_links;
    scope->features |= spec->ops->reads.needs.features;
    scope->current_damage |= spec->ops->reads.needs.current_damage;
    if (spec->ops->reads.poll_scope != NULL) {
        spec->ops->reads.poll_scope(spec, scope);
    }
}

void action_poll_scope(const struct action *a, struct poll_scope *scope)
{
    if (a->state == ACTION_CLOSED) {
        return;
    }
    action_spec_poll_scope(&a->spec, scope);
    consequences_poll_scope(a, scope);
    if (throttle_wants_rates(a)) {
        scope->parts |= 1u << MODEL_SETTINGS;
        scope->broker_settings = true;
    }
}

static void set_outcome(struct action *a, enum action_result result)
{
    a->state = ACTION_OUTCOME;
    explicit_bzero(a->password, sizeof a->password);
    a->result = result;
    a->headline[0] = '\0';
    a->advice[0] = '\0';
    a->observed[0] = '\0';
    a->verified = false;
}

/* Returns true if the current admin request is the first one that this action has sent. */
static bool is_first_request(const struct action *a)
{
    return a->sent_count <= 1;
}

static void finish_done(struct action *a)
{
    const struct action_ops *ops = a->spec.ops;
    set_outcome(a, ACTION_DONE);
    if (ops->outcome.done != NULL) {
        ops->outcome.done(a, a->headline);
    } else {
        text_add(a->headline, "Done: %s.", a->plan.title);
    }
    undo_review_outcome(a);
    if (a->plan.is_intent && !a->plan.needs_verification) {
        intent_advice(a, a->advice);
        a->verified = true;
    }
}

static void finish_not_sent(struct action *a, const char *why, const char *advice)
{
    set_outcome(a, ACTION_NOT_SENT);
    text_add(a->headline, "Nothing was sent: %s", TEXT_SAFE(why));
    text_add(a->advice, "%s", advice);
}

/* Ends the action early, and reports the reason `why` and how many of its changes were applied. */
static void finish_stopped(struct action *a, const char *why)
{
    struct action_progress t = action_progress(a);
    set_outcome(a, a->touched ? ACTION_PARTIAL : ACTION_REJECTED);
    if (a->intent.is_stored) {
        text_add(a->headline, "Partly done, after %d move%s: %s.", t.done, text_plural(t.done),
                 TEXT_SAFE(why));
        text_add(a->advice, "%s", a->intent.is_cancelled ? "" : intent_advice(a, TEXT_BUFFER));
        return;
    }
    if (a->spec.ops->service != NULL) {
        text_add(a->headline, "The request was accepted, but %s%s", TEXT_SAFE(why),
                 ends_with(why, ".") ? "" : ".");
        return;
    }
    text_add(a->headline, "Stopped: %s. %d done, ", TEXT_SAFE(why), t.done);
    if (a->moves.moving > 0) {
        text_add(a->headline, "%d still copying, ", a->moves.moving);
    }
    text_add(a->headline, "%d failed, %d not attempted.", t.failed, t.left - a->moves.moving);
}

/* Ends the action when it is unknown whether the cluster applied the last request. `done` is the
 * number of partitions in that request that are known to have succeeded. */
static void finish_unknown(struct action *a, const char *why, int done)
{
    struct action_progress t = action_progress(a);
    set_outcome(a, ACTION_UNKNOWN);
    text_add(a->headline, "Unknown outcome: %s", TEXT_SAFE(why));
    if (done > 0) {
        text_add(a->headline, "; %d other change%s succeeded", done, text_plural(done));
    }
    if (t.done > 0) {
        text_add(a->headline, "; %d earlier change%s succeeded", t.done, text_plural(t.done));
    }
    const char *advice =
        a->intent.is_stored ? intent_advice(a, TEXT_BUFFER) : a->spec.ops->outcome.unknown;
    text_add(a->advice, "%s", advice != NULL ? advice : action_resource_unknown);
}

static void finish_given_up(struct action *a, const struct action_response *response)
{
    a->touched = a->touched || response->done > 0;
    batch_mark_rows(a, ACTION_ROW_FAILED);
    set_outcome(a, a->touched ? ACTION_PARTIAL : ACTION_REJECTED);
    text_add(a->headline, "%s", response->why);
    text_add(a->advice, "%s", response->advice);
    if (action_progress(a).done == 0) {
        a->plan.irreversible = "none of its planned changes was made";
    }
}

static const char *advise_on_rejection(const struct action *a,
                                       const struct action_response *response)
{
    const struct action_ops *ops = a->spec.ops;
    bool is_own_request = a->batch.phase != ACTION_PHASE_HEALING;
    if (ops->service != NULL) {
        return ops->service->advice != NULL && is_own_request
                   ? ops->service->advice(response->http_status)
                   : "Nothing was changed.";
    }
    return ops->outcome.advice != NULL && is_own_request ? ops->outcome.advice(response->code)
                                                         : action_resource_advice(response->code);
}

static bool batch_copies(const struct action *a)
{
    return copy_progress_applies(a) &&
           !(action_plan_is_mixed(&a->plan) && a->batch.phase == ACTION_PHASE_RESOURCE);
}

static void handle_error_code(struct action *a, const struct action_response *response)
{
    bool is_rest = a->spec.ops->service != NULL;
    char *why = TEXT_FORMAT("%s", is_rest ? "" : kafka_error_name(response->code));
    if (response->message != NULL && response->message[0] != '\0') {
        text_add(why, "%s%s", is_rest ? "" : ": ", TEXT_SAFE(response->message));
    }
    a->last_error = response->code;
    a->touched = a->touched || response->code == KAFKA_NONE || response->done > 0;
    a->intent.is_stored |=
        a->plan.is_intent && response->code == KAFKA_NONE && batch_is_last_request(a);
    /* An accepted reassignment is not done until its replicas have been copied. */
    bool copying = response->code == KAFKA_NONE && batch_copies(a);
    if (response->failed != NULL && !copying && !action_error_is_ambiguous(response->code)) {
        batch_apply_results(a, response->failed);
    }
    if (response->code == KAFKA_NONE && (a->plan.needs_verification || !batch_is_last_request(a))) {
        a->state = ACTION_VERIFYING;
    } else if (response->code == KAFKA_NONE) {
        batch_mark_rows(a, ACTION_ROW_DONE);
        finish_done(a);
    } else if (!action_error_is_ambiguous(response->code) &&
               (!is_first_request(a) || (response->done > 0 && !batch_is_last_request(a)))) {
        batch_abort(a, response->done > 0);
        finish_stopped(a, why);
    } else if (action_error_is_ambiguous(response->code)) {
        finish_unknown(a, why, response->done);
    } else if (response->done > 0) {
        set_outcome(a, ACTION_PARTIAL);
        text_add(a->headline, "Only %d of %d changes succeeded: %s", response->done,
                 a->plan.change_count, why);
        text_add(a->advice,
                 "The other changes were not applied. Fix the error and retry them. "
                 "`barnabas change describe %s` lists them.",
                 a->entry_id);
    } else {
        set_outcome(a, ACTION_REJECTED);
        text_add(a->headline, "%s: %s", text_or(a->spec.ops->outcome.failed, "Request failed"),
                 why);
        text_add(a->advice, "%s", advise_on_rejection(a, response));
    }
}

void action_sent(struct action *a)
{
    ASSERT(a->state == ACTION_READY);
    a->state = ACTION_IN_FLIGHT;
    a->sent_count += !a->throttle.updating;
}

static void finish_aborted(struct action *a, const char *why)
{
    if (!a->touched) {
        finish_not_sent(a, why, "Nothing was changed.");
    } else {
        batch_abort(a, false);
        finish_stopped(a, why);
    }
}

static void end_throttle_update(struct action *a, const char *error, int64_t now_ms)
{
    throttle_end_update(a, error, now_ms);
    if (error != NULL && a->state == ACTION_READY) {
        finish_aborted(a, TEXT_FORMAT("cannot throttle the replicas (%s)", error));
        throttle_reconcile(a, a->throttle.snapshot);
    }
}

void action_abort(struct action *a, const char *why)
{
    ASSERT(a->state == ACTION_READY);
    if (a->throttle.updating) {
        throttle_end_update(a, why, 0);
    }
    if (a->state == ACTION_READY) {
        finish_aborted(a, why);
        throttle_reconcile(a, NULL);
    }
}

void action_on_response(struct action *a, const struct action_response *response, int64_t now_ms)
{
    ASSERT(a->state == ACTION_IN_FLIGHT);
    if (a->throttle.updating) {
        end_throttle_update(a,
                            response->error != ERR_NONE    ? response->why
                            : response->code != KAFKA_NONE ? kafka_error_name(response->code)
                                                           : NULL,
                            now_ms);
        return;
    }
    a->response_ms = now_ms;
    a->unreadable_since_ms = 0;
    if (response->error == ERR_NONE) {
        handle_error_code(a, response);
        leader_moves_advise(a);
    } else if (response->advice != NULL) {
        finish_given_up(a, response);
    } else if (!response->not_sent) {
        finish_unknown(a, response->why, 0);
    } else if (!is_first_request(a)) {
        batch_abort(a, false);
        finish_stopped(a, response->why);
    } else if (response->error == ERR_UNSUPPORTED) {
        char *advice = TEXT_FORMAT("The broker does not support %s.", a->spec.ops->outcome.api);
        finish_not_sent(a, response->why, advice);
    } else if (response->error == ERR_ACCESS) {
        finish_not_sent(a, response->why, "Access was denied. Nothing was changed.");
    } else {
        finish_not_sent(a, response->why, "The broker could not be reached. Nothing was changed.");
    }
    /* If the request started nothing, the snapshot from before it still shows what is moving. */
    bool rejected = response->error != ERR_NONE
                        ? response->not_sent
                        : response->code != KAFKA_NONE && response->done == 0 &&
                              !action_error_is_ambiguous(response->code);
    throttle_reconcile(a, rejected ? a->throttle.snapshot : NULL);
}

static void revalidate(struct action *a, const struct model *m, const struct action_plan *now)
{
    struct action_plan rebuilt;
    struct err_text why;
    if (same_plan(&a->plan, now)) {
        batch_begin(a, m);
    } else if (a->plan.volatile_rows && now->possible &&
               str_equal(a->plan.confirm_name, now->confirm_name) &&
               strcmp(a->cluster_id, cluster_id_of(m)) == 0 &&
               build_plan(a, &rebuilt, m, NULL, &why)) {
        arena_free(&a->plan.arena);
        a->plan = rebuilt;
        batch_begin(a, m);
    } else if (build_plan(a, &rebuilt, m, NULL, &why)) {
        snprintf(a->cluster_id, sizeof a->cluster_id, "%s", cluster_id_of(m));
        open_preview(a, &rebuilt);
        a->replanned = true;
    }
}

/* Ends the action with an unknown outcome if polls have failed to read its progress for
 * ACTION_VERIFY_TIMEOUT_MS. The controller may never come back, and waiting forever would prevent
 * the operator from starting another action. */
static void check_progress_timeout(struct action *a, const char *why, int64_t now_ms)
{
    a->unreadable_since_ms = a->unreadable_since_ms == 0 ? now_ms : a->unreadable_since_ms;
    int timeout_ms = a->intent.is_stored ? INTENT_SILENCE_MS : ACTION_VERIFY_TIMEOUT_MS;
    if (now_ms - a->unreadable_since_ms > timeout_ms) {
        char *message =
            TEXT_FORMAT("timed out after %d s waiting for %s to report progress%s%s",
                        timeout_ms / 1000, action_awaited_node(a), why[0] == '\0' ? "" : ": ", why);
        finish_unknown(a, message, 0);
    }
}

/* Returns true if the snapshot and the query were both read at or after `since_ms`. */
static bool is_fresh(const struct action *a, const struct model *m, int64_t since_ms,
                     char why[TEXT_MAX])
{
    const struct action_ops *ops = a->spec.ops;
    if (ops->reads.query != NULL && (a->query == NULL || a->query->started_ms < since_ms)) {
        return false;
    }
    if (a->batch.phase == ACTION_PHASE_HEALING &&
        model_healing_of(m)->requested_ms < MAX(since_ms, m->taken_ms - ACTION_VERIFY_TIMEOUT_MS)) {
        return false;
    }
    if (a->query != NULL && a->query->error.text[0] != '\0') {
        text_add(why, "%s", a->query->error.text);
        return false;
    }
    return (ops->reads.is_fresh != NULL ? ops->reads.is_fresh
                                        : action_cluster_fresh)(&a->spec, m, since_ms, why);
}

static void verify_batch(struct action *a, const struct model *m)
{
    char why[TEXT_MAX] = "";
    if (!is_fresh(a, m, a->response_ms, why)) {
        check_progress_timeout(a, why, m->taken_ms);
        return;
    }
    a->unreadable_since_ms = 0;
    why[0] = '\0';
    const struct action_ops *ops = a->spec.ops;
    switch (a->batch.phase == ACTION_PHASE_HEALING ? intent_advance(a, m, why)
            : ops->advance != NULL                 ? ops->advance(a, m, why)
                                                   : batch_advance(a, m, why)) {
    case BATCH_STEP_WAIT:
        break;
    case BATCH_STEP_SEND:
        a->state = ACTION_READY;
        break;
    case BATCH_STEP_STOP:
        finish_stopped(a, why);
        break;
    case BATCH_STEP_END:
        finish_done(a);
        a->verified = a->spec.ops->verify(a, m, a->observed);
        break;
    }
}

/* Returns true if the previewed plan (`shown`) differs from the plan built from the latest metadata
 * (`now`). Two plans that both failed validation are considered equal if they have the same error
 * message. */
static bool is_outdated(const struct action_plan *shown, const struct action_plan *now)
{
    return shown->possible || now->possible ? !same_plan(shown, now)
                                            : strcmp(shown->notice, now->notice) != 0;
}

static void finish_unchecked(struct action *a, const char *why)
{
    finish_not_sent(a, why,
                    "The plan could not be checked against the cluster, so nothing was changed.");
}

static void refresh_plan(struct action *a, const struct model *m)
{
    struct action_plan now;
    struct err_text error;
    char why[TEXT_MAX] = "";
    if (a->state == ACTION_OUTCOME) {
        if (is_fresh(a, m, a->response_ms, why)) {
            a->observed[0] = '\0';
            a->verified = a->spec.ops->verify(a, m, a->observed);
        }
        return;
    }
    if (a->state < ACTION_PREVIEW || a->state > ACTION_CHECKING) {
        return;
    }
    bool is_draft = a->plan.pending || (a->awaits_survey && a->plan.survey != NULL);
    if (a->plan.pending && a->spec.ops->repeats_resolve) {
        enum err e = a->spec.ops->resolve(&a->spec, m, &error);
        ASSERT(e == ERR_NONE);
    }
    bool exists = build_plan(a, &now, m, is_draft ? NULL : &a->plan, &error);
    if (is_draft && exists) {
        open_preview(a, &now);
        return;
    }
    consequences_update(&a->plan, &now);
    if (is_draft) {
        finish_not_sent(a, error.text, "Nothing was changed.");
    } else if (a->state != ACTION_CHECKING) {
        a->outdated = !exists || (!a->plan.volatile_rows && is_outdated(&a->plan, &now));
    } else if (!is_fresh(a, m, a->confirmed_ms, why)) {
        a->late = m->parts[MODEL_CLUSTER].read_ms - a->confirmed_ms >= ACTION_LATE_MS;
        if (why[0] != '\0') {
            finish_unchecked(a, why);
        }
    } else if (!exists) {
        finish_not_sent(a, error.text, "The target no longer exists. Nothing was changed.");
    } else if (!throttle_awaits_rates(a, m, a->confirmed_ms)) {
        revalidate(a, m, &now);
    }
    arena_free(&now.arena);
}

void action_on_snapshot(struct action *a, const struct model *m)
{
    bool verifying = a->state == ACTION_VERIFYING;
    bool checking = a->state == ACTION_CHECKING;
    if (verifying) {
        verify_batch(a, m);
    } else {
        refresh_plan(a, m);
    }
    update_estimate(a, m);
    keep_for_query(a, m);
    if (verifying || (checking && a->state == ACTION_READY)) {
        throttle_reconcile(a, a->unreadable_since_ms == 0 ? m : NULL);
    }
}

void action_on_poll_error(struct action *a, const char *why, int64_t now_ms)
{
    if (a->state == ACTION_CHECKING) {
        finish_unchecked(a, why);
    } else if (a->state == ACTION_VERIFYING) {
        check_progress_timeout(a, why, now_ms);
        throttle_reconcile(a, NULL);
    }
}

/* Prompts for the next cluster or resource name that the operator must type as confirmation. Once
 * all are typed, starts rechecking the plan against fresh cluster metadata. */
static void advance_confirmation(struct action *a, int64_t now_ms)
{
    if (action_required_name(a) != NULL) {
        a->state = ACTION_TYPING;
    } else if (a->spec.needs_password && a->password[0] == '\0') {
        a->state = ACTION_PASSWORD;
    } else {
        a->state = ACTION_CHECKING;
        a->confirmed_ms = now_ms;
        a->late = false;
    }
}

void action_confirm(struct action *a, int64_t now_ms)
{
    ASSERT(a->state == ACTION_PREVIEW && a->plan.possible);
    a->typed_count = 0;
    advance_confirmation(a, now_ms);
}

bool action_submit_name(struct action *a, const char *name, int64_t now_ms)
{
    const char *required = action_required_name(a);
    ASSERT(a->state == ACTION_TYPING && required != NULL);
    bool matches = strcmp(required, name) == 0;
    a->typed_count += matches;
    advance_confirmation(a, now_ms);
    return matches;
}

void action_submit_password(struct action *a, const char *password, int64_t now_ms)
{
    ASSERT(a->state == ACTION_PASSWORD && strlen(password) < sizeof a->password);
    memcpy(a->password, password, strlen(password) + 1);
    advance_confirmation(a, now_ms);
}

void action_close(struct action *a)
{
    explicit_bzero(a->password, sizeof a->password);
    a->state = ACTION_CLOSED;
}
