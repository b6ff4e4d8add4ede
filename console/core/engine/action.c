/* The steps of every action, in their order. action_state.c lists the legal transitions.
 *
 * Happy path:
 * 1. Plan. The kind builds a plan from a snapshot, and the operator sees its preview.
 * 2. Confirm. The operator agrees, and types the names or the password that the plan requires.
 * 3. Plan again. A snapshot that is newer than the confirmation yields the same plan.
 * 4. Record and send. The executor writes the next request to the change journal and sends it.
 * 5. Verify. A later poll shows the change. If the plan has more requests, step 4 follows.
 *
 * Failure modes:
 * - Fresh metadata yields a different plan: a new preview is shown.
 * - The target was deleted or the cluster is unreachable: nothing is sent.
 * - The cluster rejects the request: the outcome gives the Kafka error and a remedy.
 * - The response is lost or progress cannot be read: the outcome is reported as unknown. The
 *   request is not repeated, because that could overwrite what another operator has done since. */

#include "console/core/engine/action.h"

#include "common/wire/kafka_error.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/change_entry.h"
#include "console/core/engine/consequences.h"
#include "console/core/engine/copy_progress.h"
#include "console/core/engine/election_retry.h"
#include "console/core/engine/intent.h"
#include "console/core/engine/leader_moves.h"
#include "console/core/engine/outcome.h"
#include "console/core/engine/plan.h"
#include "console/core/engine/throttle_batches.h"
#include "console/core/snapshot/healing.h"

static unsigned preview_count;

/* 1. Plan */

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
    if (action_spec_query(&a->spec) != NULL) {
        model_unref(a->snapshot);
        a->snapshot = model_ref(m);
    }
}

/* Presents `plan` to the operator for confirmation. The action takes ownership of plan->arena. */
static void open_preview(struct action *a, const struct action_plan *plan)
{
    arena_free(&a->plan.arena);
    action_enter(a, ACTION_PREVIEW);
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
    if (!plan_build(&next, &plan, m, NULL, text)) {
        arena_free(&plan.arena);
        action_free(&next);
        return ERR_NOT_FOUND;
    }
    snprintf(next.cluster_id, sizeof next.cluster_id, "%s", text_or(m->cluster_id, ""));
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
    action_enter(a, ACTION_RESUME_PROMPT);
    a->preview_id = ++preview_count;
    a->spec.entry = entry;
    text_add(a->plan.title, "Interrupted action: %s", TEXT_SAFE(entry->title));
    PLAN_DETAIL(&a->plan, "action", "%s, by %s", entry->id, TEXT_SAFE(entry->author));
    const char *progress = change_entry_format_progress(entry, m, TEXT_BUFFER);
    if (progress[0] != '\0') {
        PLAN_DETAIL(&a->plan, "done", "%s", progress);
    }
}

/* A draft lacks data, so the operator cannot have confirmed it. */
static bool has_draft(const struct action *a)
{
    return a->plan.pending || (a->awaits_survey && a->plan.survey != NULL);
}

static void replace_draft(struct action *a, const struct model *m)
{
    struct action_plan now;
    struct err_text error;
    if (a->plan.pending && a->spec.ops->repeats_resolve) {
        enum err e = a->spec.ops->resolve(&a->spec, m, &error);
        ASSERT(e == ERR_NONE);
    }
    if (plan_build(a, &now, m, NULL, &error)) {
        open_preview(a, &now);
        return;
    }
    consequences_update(&a->plan, &now);
    outcome_not_sent(a, error.text, "Nothing was changed.");
    arena_free(&now.arena);
}

/* A complete preview stays as the operator has read it, and is only marked if it is outdated. */
static void check_preview(struct action *a, const struct model *m)
{
    struct action_plan now;
    struct err_text error;
    bool exists = plan_build(a, &now, m, &a->plan, &error);
    consequences_update(&a->plan, &now);
    a->outdated = !exists || (!a->plan.volatile_rows && plan_is_outdated(&a->plan, &now));
    arena_free(&now.arena);
}

/* 2. Confirm */

/* Prompts for the next cluster or resource name that the operator must type as confirmation. Once
 * all are typed, starts rechecking the plan against fresh cluster metadata. */
static void advance_confirmation(struct action *a, int64_t now_ms)
{
    if (action_required_name(a) != NULL) {
        action_enter(a, ACTION_TYPING);
    } else if (a->spec.needs_password && a->password[0] == '\0') {
        action_enter(a, ACTION_PASSWORD);
    } else {
        action_enter(a, ACTION_CHECKING);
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

/* 3. Plan again */

/* Returns true if the snapshot and the query were both read at or after `since_ms`. */
static bool is_fresh(const struct action *a, const struct model *m, int64_t since_ms,
                     char why[TEXT_MAX])
{
    const struct action_ops *ops = a->spec.ops;
    if (action_spec_query(&a->spec) != NULL &&
        (a->query == NULL || a->query->started_ms < since_ms)) {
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

static void finish_unchecked(struct action *a, const char *why)
{
    outcome_not_sent(a, why,
                     "The plan could not be checked against the cluster, so nothing was changed.");
}

static void begin_sending(struct action *a, const struct model *m)
{
    batch_begin(a, m);
    action_enter(a, ACTION_READY);
}

/* `now` was built with the values of the confirmed plan. A replacement is built anew. */
static void compare_plans(struct action *a, const struct model *m, const struct action_plan *now)
{
    const char *cluster_id = text_or(m->cluster_id, "");
    struct action_plan rebuilt;
    struct err_text error;
    if (plan_equal(&a->plan, now)) {
        begin_sending(a, m);
    } else if (!plan_build(a, &rebuilt, m, NULL, &error)) {
        arena_free(&rebuilt.arena);
    } else if (a->plan.volatile_rows && now->possible &&
               str_equal(a->plan.confirm_name, now->confirm_name) &&
               str_equal(a->cluster_id, cluster_id)) {
        arena_free(&a->plan.arena);
        a->plan = rebuilt;
        begin_sending(a, m);
    } else {
        snprintf(a->cluster_id, sizeof a->cluster_id, "%s", cluster_id);
        open_preview(a, &rebuilt);
        a->replanned = true;
    }
}

static void plan_again(struct action *a, const struct model *m)
{
    struct action_plan now;
    struct err_text error;
    char why[TEXT_MAX] = "";
    bool exists = plan_build(a, &now, m, &a->plan, &error);
    consequences_update(&a->plan, &now);
    a->plan.lacks_controller = now.lacks_controller;
    if (!is_fresh(a, m, a->confirmed_ms, why)) {
        a->late = m->parts[MODEL_CLUSTER].read_ms - a->confirmed_ms >= ACTION_LATE_MS;
        if (why[0] != '\0') {
            finish_unchecked(a, why);
        }
    } else if (!exists) {
        outcome_not_sent(a, error.text, "The target no longer exists. Nothing was changed.");
    } else if (!throttle_awaits_rates(a, m, a->confirmed_ms)) {
        compare_plans(a, m, &now);
    }
    arena_free(&now.arena);
}

/* 4. Record and send. In ACTION_READY, the executor does both, and reports here. */

static void finish_aborted(struct action *a, const char *why)
{
    if (!a->touched) {
        outcome_not_sent(a, why, "Nothing was changed.");
    } else {
        batch_abort(a, false);
        outcome_stopped(a, why);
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

void action_sent(struct action *a)
{
    ASSERT(a->state == ACTION_READY);
    action_enter(a, ACTION_IN_FLIGHT);
    a->sent_count += !a->throttle.updating;
}

/* Returns true if the current admin request is the first one that this action has sent. */
static bool is_first_request(const struct action *a)
{
    return a->sent_count <= 1;
}

static bool batch_copies(const struct action *a)
{
    return copy_progress_applies(a) &&
           !(action_plan_is_mixed(&a->plan) && a->batch.phase == ACTION_PHASE_RESOURCE);
}

static void handle_error_code(struct action *a, const struct action_response *response)
{
    const char *why = outcome_format_error(a, response, TEXT_BUFFER);
    bool is_accepted = response->code == KAFKA_NONE;
    bool is_unknown = action_error_is_ambiguous(response->code);
    a->last_error = response->code;
    a->touched = a->touched || is_accepted || response->done > 0;
    a->intent.is_stored |= a->plan.is_intent && is_accepted && batch_is_last_request(a);
    /* An accepted reassignment is not done until its replicas have been copied. */
    if (response->failed != NULL && !is_unknown && !(is_accepted && batch_copies(a))) {
        batch_apply_results(a, response->failed);
    }
    if (is_unknown) {
        outcome_unknown(a, why, response->done);
    } else if (is_accepted && (a->plan.needs_verification || !batch_is_last_request(a))) {
        action_enter(a, ACTION_VERIFYING);
    } else if (is_accepted) {
        batch_mark_rows(a, ACTION_ROW_DONE);
        outcome_done(a);
    } else if (!is_first_request(a) || (response->done > 0 && !batch_is_last_request(a))) {
        batch_abort(a, response->done > 0);
        outcome_stopped(a, why);
    } else {
        outcome_refused(a, response, why);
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
    if (response->error == ERR_NONE && election_retry_postpone(a, response)) {
        a->touched = a->touched || response->done > 0 || action_error_is_ambiguous(response->code);
        action_enter(a, ACTION_VERIFYING);
    } else if (response->error == ERR_NONE) {
        handle_error_code(a, response);
        leader_moves_advise(a);
    } else if (response->advice != NULL) {
        outcome_given_up(a, response);
    } else if (!response->not_sent) {
        outcome_unknown(a, response->why, 0);
    } else if (!is_first_request(a)) {
        batch_abort(a, false);
        outcome_stopped(a, response->why);
    } else {
        outcome_unreachable(a, response);
    }
    /* If the request started nothing, the snapshot from before it still shows what is moving. */
    enum action_result result = action_result_of(response);
    bool had_no_effect = result == ACTION_REJECTED || result == ACTION_NOT_SENT;
    throttle_reconcile(a, had_no_effect ? a->throttle.snapshot : NULL);
}

/* 5. Verify */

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
        outcome_unknown(a, message, 0);
    }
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
        action_enter(a, ACTION_READY);
        break;
    case BATCH_STEP_STOP:
        outcome_stopped(a, why);
        break;
    case BATCH_STEP_END:
        outcome_done(a);
        a->verified = a->spec.ops->verify(a, m, a->observed);
        break;
    }
}

/* The outcome is final, but it also shows the target's current state. */
static void observe_outcome(struct action *a, const struct model *m)
{
    if (is_fresh(a, m, a->response_ms, TEXT_BUFFER)) {
        a->observed[0] = '\0';
        a->verified = a->spec.ops->verify(a, m, a->observed);
    }
}

/* The polls, which drive steps 1, 3 and 5 */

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

void action_on_snapshot(struct action *a, const struct model *m)
{
    enum action_state before = a->state;
    switch (before) {
    case ACTION_PREVIEW:
    case ACTION_TYPING:
    case ACTION_PASSWORD:
        (has_draft(a) ? replace_draft : check_preview)(a, m);
        break;
    case ACTION_CHECKING:
        (has_draft(a) ? replace_draft : plan_again)(a, m);
        break;
    case ACTION_VERIFYING:
        verify_batch(a, m);
        break;
    case ACTION_OUTCOME:
        observe_outcome(a, m);
        break;
    case ACTION_CLOSED:
    case ACTION_RESUME_PROMPT:
    case ACTION_READY:
    case ACTION_IN_FLIGHT:
        break;
    }
    update_estimate(a, m);
    keep_for_query(a, m);
    if (before == ACTION_VERIFYING || (before == ACTION_CHECKING && a->state == ACTION_READY)) {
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

/* The end */

void action_close(struct action *a)
{
    explicit_bzero(a->password, sizeof a->password);
    action_enter(a, ACTION_CLOSED);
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
