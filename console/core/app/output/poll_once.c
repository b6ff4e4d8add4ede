#include "console/core/app/output/poll_once.h"

#include <unistd.h>

#include "common/base/runbooks.h"
#include "console/base/clock.h"
#include "console/core/app/output/sampling.h"
#include "console/core/change_journal/change_notices.h"
#include "console/core/model/derive.h"
#include "console/core/poller/identify_contexts.h"
#include "console/core/poller/session.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/links.h"

struct once {
    const struct options *options;
    once_duration *duration_ms;
    uint64_t began_ms;
    bool announced; /* The user has been told about the wait. */
    bool polls_at_once;
    bool has_hurried;
    bool has_repeated; /* A poll was repeated because a group changed during it. */
    struct session session;
    bool rejected;       /* True if authentication failed, so retrying is pointless. */
    once_printer *print; /* NULL unless the command watches. */
    void *ctx;
};

/* Returns the time that the four slow stages of a poll may add in a large cluster. */
static int64_t allowance_ms(const struct once *o)
{
    return o->options->has_timeout ? 0 : 4 * poll_allowance_ms(o->session.poll);
}

static void on_snapshot(void *ctx, const struct model *m)
{
    struct once *o = ctx;
    /* A poll publishes its results only at its end, which frozen nodes delay in every stage. */
    if (m->loading && !o->options->has_timeout) {
        session_set_deadline(&o->session, o->options->timeout_ms + options_stage_ms(o->options) +
                                              allowance_ms(o));
    }
}

/* Only the operator's own --timeout cuts short a poll that waits for a quota. */
static void on_deadline(void *ctx)
{
    struct once *o = ctx;
    if (!o->options->has_timeout && poll_is_throttled(o->session.poll)) {
        session_set_deadline(&o->session, o->options->timeout_ms);
    } else {
        session_stop(&o->session);
    }
}

/* A poll learns a group's type, and then describes it with that type's API. The request fails if
 * the group has been deleted in between, or if its first member has changed the type. */
static bool has_group_changed_during_poll(const struct model *m)
{
    return ARRAY_ANY(g, m->groups, m->group_count,
                     g->members_state == MODEL_FAILED && g->error != NULL &&
                         ends_with(g->error, kafka_error_name(KAFKA_GROUP_ID_NOT_FOUND)));
}

static void continue_or_stop(struct once *o)
{
    enum { ANNOUNCE_AFTER_MS = 1000 };
    /* If the command's only topic is missing, the error suggests a similar name. */
    if (o->session.model->topic_count == 0 && poll_read_all_topics(o->session.poll)) {
        session_set_deadline(&o->session, o->options->timeout_ms);
        return;
    }
    int64_t elapsed_ms = (int64_t)(uv_now(&o->session.loop) - o->began_ms);
    int64_t left_ms =
        o->duration_ms == NULL ? 0 : o->duration_ms(o->options, o->session.model) - elapsed_ms;
    if (left_ms <= 0 && !o->has_repeated && has_group_changed_during_poll(o->session.model)) {
        o->has_repeated = true;
        session_set_deadline(&o->session, o->options->timeout_ms);
        poll_now(o->session.poll);
        return;
    }
    if (left_ms <= 0) {
        session_stop(&o->session);
        return;
    }
    if (!o->announced && elapsed_ms >= ANNOUNCE_AFTER_MS && left_ms >= ANNOUNCE_AFTER_MS &&
        isatty(STDERR_FILENO)) {
        o->announced = true;
        PRINT_ERROR("observing the cluster for up to %lld s more (see --sample and --timeout)",
                    (long long)(left_ms / 1000));
    }
    /* Kafka's APIs give a rate only from polls that are apart. */
    if (!o->has_hurried && model_has_recent_samples(o->session.model)) {
        o->has_hurried = true;
        poll_set_hurried(o->session.poll, true);
    }
    session_set_deadline(&o->session, left_ms + POLL_REQUEST_MS + allowance_ms(o));
    if (o->polls_at_once ||
        (o->duration_ms == once_quorum_wait_ms && links_any_undecided(o->session.model))) {
        poll_now(o->session.poll);
    }
}

/* A watch keeps its session, so that it has rates and outlasts an outage of the cluster. */
static void continue_watching(struct once *o, const char *why)
{
    session_clear_deadline(&o->session);
    poll_set_interval(o->session.poll, o->options->interval_ms);
    if (why[0] != '\0') {
        PRINT_ERROR("%s", TEXT_SAFE(why));
    } else if (!o->print(o->ctx, o->session.model)) {
        o->print = NULL;
        o->duration_ms = NULL;
        session_stop(&o->session);
    }
}

static void on_poll_ended(void *ctx, const char *why)
{
    struct once *o = ctx;
    if (o->print != NULL && o->session.model != NULL) {
        continue_watching(o, why);
    } else if (why[0] == '\0' && o->session.model != NULL) {
        continue_or_stop(o);
    }
    if (why[0] != '\0' && poll_auth_failed(o->session.poll)) {
        o->rejected = true;
        session_stop(&o->session);
    }
}

/* The text of the error is all that a check knows of a cluster to which it cannot connect. */
static const char *advice_for_failed_check(const struct once *o)
{
    const char *error = o->session.poll_error;
    return strstr(error, " expired on ") != NULL ? ". See " RUNBOOK_CERTIFICATES
           : strstr(error, kafka_error_name(KAFKA_SASL_AUTHENTICATION_FAILED)) != NULL
               ? ". If no administrator can log in, see " RUNBOOK_LOCKED_OUT
           : o->rejected ? ""
                         : ". If the nodes cannot start, their logs give the remedy";
}

static void format_poll_error(const struct once *o, const struct options *options,
                              char why[ONCE_ERROR_BYTES])
{
    const char *advice = options_is_check(options) ? advice_for_failed_check(o) : "";
    if (o->rejected) {
        snprintf(why, ONCE_ERROR_BYTES, "%s%s", TEXT_SAFE(o->session.poll_error), advice);
        return;
    }
    char *none = TEXT_FORMAT(
        "no response from any broker at %s; a slow network or login needs a longer --timeout",
        options->target.bootstrap);
    snprintf(why, ONCE_ERROR_BYTES, "gave up after %g s: %s%s",
             (double)options->timeout_ms / 1000.0,
             TEXT_SAFE(o->session.poll_error[0] == '\0' ? none : o->session.poll_error), advice);
}

/* Returns `m`, which it releases, with the results of the services. Unless they are required, it
 * waits only briefly for them. `m` is NULL if no broker has responded. */
static const struct model *add_service_results(struct once *o, const struct model *m,
                                               bool is_required)
{
    enum { GRACE_MS = 1500, STEP_MS = 5 };
    int64_t grace_ms = o->options->has_timeout ? options_stage_ms(o->options) : GRACE_MS;
    const struct services *services = poll_services(o->session.poll);
    poll_set_paused(o->session.poll, true);
    o->duration_ms = NULL;
    while (services_are_loading(services) &&
           (is_required || uv_now(&o->session.loop) < o->began_ms + (uint64_t)grace_ms)) {
        session_set_deadline(&o->session, STEP_MS);
        session_run(&o->session);
    }
    struct model *draft = m != NULL ? model_copy(m) : model_new();
    draft->loading = m != NULL && m->loading;
    draft->unreachable_ms = m != NULL ? m->unreachable_ms : clock_ms();
    draft->derived = true; /* No derived value of the core depends on them. */
    services_apply(services, draft, true);
    model_freeze(draft);
    model_unref(m);
    return draft;
}

static int run_poller(struct once *o, struct poll_scope *scope, const struct model **m,
                      char why[ONCE_ERROR_BYTES])
{
    static const struct session_events events = {
        .snapshot = on_snapshot, .poll_ended = on_poll_ended, .deadline = on_deadline};
    const struct options *options = o->options;
    struct err_text text;
    session_open(&o->session, &events, o);
    /* A slow broker is what a report of health is about, so it must not delay one. */
    bool reports_health =
        options_is_check(options) || (options->command != NULL && options->command->view != NULL &&
                                      options->command->view->object == &object_cluster);
    int64_t stage_ms = options_stage_ms(options);
    if (session_start_poller(&o->session, &options->target,
                             reports_health ? MIN(stage_ms, POLL_STAGE_MS) : stage_ms,
                             options->timeout_ms, &text) != ERR_NONE) {
        PRINT_ERROR("%s", text.text);
        poll_scope_free(scope);
        session_close(&o->session);
        return 2;
    }
    o->began_ms = uv_now(&o->session.loop);
    session_set_deadline(&o->session, options->timeout_ms);
    poll_set_interval(o->session.poll, POLL_MIN_GAP_MS);
    /* A deployment script waits for the verdict on one broker. */
    o->polls_at_once = scope->restart_safety && o->duration_ms != once_quorum_wait_ms;
    bool is_of_cluster = scope->everything;
    scope->standard_apis = options->target.standard_apis;
    bool shows_service = (scope->parts & services_parts()) != 0;
    scope->services = services_are_configured(scope->services, NULL, NULL) ? scope->services : NULL;
    if (o->print != NULL || (o->duration_ms != NULL && o->duration_ms != once_quorum_wait_ms)) {
        poll_read_recent_samples(o->session.poll);
    }
    poll_set_scope(o->session.poll, scope);
    struct change_notices notices = {0};
    poll_set_annotator(o->session.poll, reports_health ? change_notices_apply : NULL, &notices);
    session_run(&o->session);
    format_poll_error(o, options, why);
    *m = o->session.model == NULL ? NULL : model_ref(o->session.model);
    if (poll_services(o->session.poll) != NULL && (*m != NULL || shows_service)) {
        *m = add_service_results(o, *m,
                                 shows_service ||
                                     (options_is_check(options) && is_of_cluster &&
                                      model_evaluate_health(*m) != MODEL_HEALTH_CRITICAL));
    }
    change_notices_free(&notices);
    session_close(&o->session);
    identify_contexts_remember(&options->target, *m == NULL ? NULL : (*m)->cluster_id);
    return 0;
}

int poll_snapshot_once(const struct options *options, struct poll_scope *scope,
                       once_duration *duration_ms, const struct model **m,
                       char why[ONCE_ERROR_BYTES])
{
    return run_poller(&(struct once){.options = options, .duration_ms = duration_ms}, scope, m,
                      why);
}

int poll_once_or_report(const struct options *options, struct poll_scope *scope,
                        once_duration *duration_ms, const struct model **m)
{
    char why[ONCE_ERROR_BYTES];
    int status = poll_snapshot_once(options, scope, duration_ms, m, why);
    if (status == 0 && *m == NULL) {
        PRINT_ERROR("%s", why);
        return 3;
    }
    return status;
}

int poll_once_watch(const struct options *options, struct poll_scope *scope, once_printer *print,
                    void *ctx)
{
    const struct model *m = NULL;
    char why[ONCE_ERROR_BYTES];
    struct once once = {options, .print = print, .ctx = ctx};
    int status = run_poller(&once, scope, &m, why);
    if (status == 0 && once.print != NULL) { /* A watch that has not ended itself has failed. */
        PRINT_ERROR("%s", why);
        status = 3;
    }
    model_unref(m);
    return status;
}
