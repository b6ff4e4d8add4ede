#include "console/core/app/output/print_view_once.h"

#include <unistd.h>

#include "common/base/runbooks.h"
#include "console/base/clock.h"
#include "console/base/json_strings.h"
#include "console/base/time_format.h"
#include "console/core/app/interactive/multi_cluster_monitor.h"
#include "console/core/app/interactive/recording_playback.h"
#include "console/core/app/output/csv_output.h"
#include "console/core/app/output/json_output.h"
#include "console/core/app/output/list_options.h"
#include "console/core/app/output/listing_gaps.h"
#include "console/core/app/poll_priorities.h"
#include "console/core/change_journal/change_notices.h"
#include "console/core/health/broker_slowness.h"
#include "console/core/health/group_judge.h"
#include "console/core/health/group_progress.h"
#include "console/core/health/group_readiness.h"
#include "console/core/model/derive.h"
#include "console/core/poller/identify_contexts.h"
#include "console/core/poller/session.h"
#include "console/core/recording/recording.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/groups/group_obstacle.h"
#include "console/core/snapshot/links.h"
#include "console/core/snapshot/timeline.h"
#include "console/core/snapshot/transactions.h"
#include "console/core/text/set_aside_filter.h"
#include "console/core/views/command_target.h"
#include "console/features/backups/facts.h"
#include "console/features/partitions/key_session.h"
#include "console/features/partitions/partition_detail.h"
#include "console/features/records/commands/set_aside_consume.h"

struct once {
    const struct options *options;
    once_duration *duration_ms;
    uint64_t began_ms;
    bool announced;
    bool polls_at_once; /* The user has been told about the wait. */
    struct session session;
    bool rejected; /* True if authentication failed, so retrying is pointless. */
    /* For --watch: prints a snapshot, and returns false to end the command. May be NULL. */
    bool (*print)(struct once *o, const struct model *m);
    struct view_target *target;
    int status; /* The exit status for the last snapshot that was printed. */
};

void print_view_table(struct view *v, FILE *out)
{
    struct view_head head = view_head_of(v);
    for (int i = 0; i < head.count; i++) {
        fprintf(out, "%s\n", TEXT_SAFE(head.lines[i].text));
    }
    table_print(&v->table, out);
    for (size_t i = 0;
         v->ops->details != NULL && v->ops->detail_rows == 0 && i <= v->table.shown_count; i++) {
        head =
            view_details_of(v, i < v->table.shown_count ? &v->table.rows[v->table.shown[i]] : NULL);
        for (int k = 0; k < head.count; k++) {
            fprintf(out, "%s%s\n", k == 0 ? "\n" : "  ", TEXT_SAFE(head.lines[k].text));
        }
    }
}

static void print_view(const struct model *m, const struct view_target *target, FILE *out)
{
    struct view *v = view_new(target);
    view_show(v, m);
    print_view_table(v, out);
    view_free(v);
}

static void report_gaps(const struct gaps *gaps)
{
    static const char *const labels[GAP_KINDS] = {"the output is incomplete", "not checked"};
    for (int kind = 0; kind < GAP_KINDS; kind++) {
        if (gaps->counts[kind] > 0) {
            PRINT_ERROR("%s: %s", labels[kind], gaps->texts[kind]);
        }
    }
}

enum err print_view_prepare_details(struct options *o, UNUSED struct err_text *text)
{
    o->list.has_details = true;
    return ERR_NONE;
}

static bool describes_topic(const struct options *o)
{
    return o->list.has_details && view_ops_of(o->view)->rows == OBJECT_PARTITION;
}

static void print_overrides(const struct model_settings *s, FILE *to)
{
    int count = 0;
    fprintf(to, "config overrides:");
    for (int i = 0; s != NULL && i < s->count; i++) {
        if (s->settings[i].set) {
            const char *value = s->settings[i].value;
            fprintf(to, "\n  %s=", TEXT_SAFE(s->settings[i].name));
            fputs(value == NULL ? "(hidden)" : TEXT_SAFE(value), to);
            count++;
        }
    }
    fprintf(to, "%s\n\n", s == NULL || s->read_ms == 0 ? " unknown" : count == 0 ? " none" : "");
}

static void print_text(struct view *v, const struct options *o, const struct gaps *gaps, FILE *to)
{
    const struct view_ops *ops = v->ops;
    const struct model *m = v->model;
    if (ops->object == OBJECT_CLUSTER) {
        fprintf(to, "cluster  %s\n",
                m->cluster_id == NULL ? glyph(GLYPH_MISSING) : TEXT_SAFE(m->cluster_id));
    }
    if (describes_topic(o)) {
        print_overrides(model_find_settings(m, v->scope.topic, MODEL_NO_BROKER), to);
    }
    print_view_table(v, to);
    if (v->keys != NULL) {
        partition_print_keys(v, to);
    }
    for (size_t i = 0; o->list.has_details && ops->rows == OBJECT_GROUP && i < v->table.shown_count;
         i++) {
        const char *name = v->table.rows[v->table.shown[i]].id.name;
        struct view_target group = VIEW_TARGET(VIEW_GROUP, .group = name);
        fprintf(to, "\ngroup %s\n", TEXT_SAFE(name));
        print_view(m, &group, to);
    }
    /* A terminal shows the same line from standard error. */
    if (!isatty(fileno(to)) || !isatty(STDERR_FILENO)) {
        listing_gaps_print_footer(gaps, to);
    }
}

/* Prints one view of `m` as a table, JSON or CSV. Returns false after printing a usage error. */
static bool print_model(const struct model *m, const struct view_target *target,
                        const struct options *o, const struct gaps *gaps, FILE *to)
{
    /* The JSON of a flow covers its whole topic, so a partition has the table's columns instead. */
    bool is_partition = view_ops_of(target->id)->object == OBJECT_PARTITION &&
                        view_target_has_partition(view_ops_of(target->id), target);
    bool is_whole = !list_options_are_given(o) && target->reason == MODEL_REASON_NONE;
    if (o->format == FORMAT_JSON && is_whole && !is_partition) {
        json_print(m, target, gaps, to);
        return true;
    }
    struct view *v = view_new(target);
    if (is_partition && !m->is_recorded) {
        v->keys =
            key_session_sample_once(&o->target, target->topic, target->partition, o->timeout_ms);
    }
    view_show(v, m);
    if (!list_options_apply(o, &v->table)) {
        view_free(v);
        return false;
    }
    v->table.exports_columns |= is_partition;
    if (o->format == FORMAT_JSON) {
        json_print_listing(json_of_view(v), v->table.fields, gaps, to);
    } else if (o->format == FORMAT_CSV) {
        csv_print(v, gaps, to);
    } else {
        print_text(v, o, gaps, to);
    }
    view_free(v);
    return true;
}

/* Returns true if more samples would give the group a status or, with `rates`, a consume rate. */
static bool needs_samples(const struct model *m, const struct model_group *g, bool rates)
{
    if (group_progress_suspects_crash_loop(m, g)) {
        return true;
    }
    /* These causes do not depend on the progress of the partitions. */
    enum group_cause cause = group_diagnosis_of(g)->cause;
    if (cause == GROUP_CAUSE_RESTORING ||
        (cause >= GROUP_CAUSE_KEEPS_REBALANCING && cause <= GROUP_CAUSE_WRITE_REFUSED)) {
        return false;
    }
    for (int i = 0;
         !g->in_outage && !model_sample_is_stale(m, g->offsets_read_ms) && i < g->offset_count;
         i++) {
        const struct model_offset *o = &g->offsets[i];
        if (model_known(o->lag) && !o->is_unsubscribed &&
            (o->progress == MODEL_PROGRESS_UNKNOWN ||
             (rates && o->member >= 0 && !model_known(o->rate_milli)))) {
            return true;
        }
    }
    return (rates && g->lacks_eta) || group_obstacle_is_undecided(g) ||
           (!g->in_outage && group_judge_needs_samples(g));
}

enum err once_prepare_group_list(struct options *o, UNUSED struct err_text *text)
{
    if (o->sample_ms < 0 && o->format == FORMAT_TABLE && !o->list.has_details) {
        o->sample_ms = 0;
    }
    return ERR_NONE;
}

static void explain_undecided_groups(const struct options *o, const struct model *m)
{
    int count =
        ARRAY_SUM(int, g, m->groups, m->group_count, !g->muted && needs_samples(m, g, false));
    if (count > 0 && o->replay == NULL && !o->list.watches && o->format == FORMAT_TABLE &&
        o->sample_ms < GROUP_MIN_OBSERVED_MS) {
        PRINT_ERROR("the status of %s group%s with lag takes %d s to observe; add --sample %d",
                    TEXT_COUNT(count), count == 1 ? "" : "s", GROUP_MIN_OBSERVED_MS / 1000,
                    GROUP_MIN_OBSERVED_MS * 3 / 2 / 1000);
    }
}

int64_t once_quorum_wait_ms(const struct options *o, const struct model *m)
{
    enum { LINK_WAIT_MS = 10000 };   /* A node confirms a failure within this time. */
    enum { WAIT_PER_NODE_MS = 200 }; /* A node starts its probes one after another. */
    int64_t link_ms = LINK_WAIT_MS + (int64_t)m->link_report_count * WAIT_PER_NODE_MS;
    return m->quorum.unanswered_ms != 0 && !m->quorum.lost ? o->timeout_ms
           : links_any_undecided(m)                        ? MIN(o->timeout_ms, link_ms)
                                                           : 0;
}

/* A slow consumer commits only after each batch, which can outlast the default sample. */
static int64_t group_sample_ms(const struct options *o, const struct model_group *g, bool rates)
{
    bool is_slow = group_judge_has_unexplained_backlog(g) || (rates && g->lacks_eta);
    return o->sample_ms * (o->has_default_sample && is_slow ? 2 : 1);
}

int64_t once_sampling_ms(const struct options *o, const struct model *m, const char *group)
{
    enum { GROWTH_SAMPLE_MS = 2000 };
    int64_t needed_ms = 0;
    if (m->quorum.unanswered_ms != 0) {
        return once_quorum_wait_ms(o, m);
    }
    bool shows_status = options_is_check(o) || listing_of(o->view)->shows_group_status;
    bool lists_transactions = m->parts[MODEL_TRANSACTIONS].read_ms != 0;
    if ((shows_status || lists_transactions) && transactions_count(m, TRANSACTION_SUSPECT) > 0) {
        return o->sample_ms;
    }
    if (!shows_status) {
        return 0;
    }
    bool rates = group != NULL && !options_is_check(o);
    FOR_EACH(g, m->groups, m->group_count) {
        if (group == NULL && g->muted) {
            continue;
        }
        if ((group == NULL || strcmp(group, g->group) == 0) && needs_samples(m, g, rates)) {
            needed_ms = MAX(needed_ms, group_sample_ms(o, g, rates));
        }
        /* Some partitions without a member are a problem only if their lag grows. */
        if (group == NULL &&
            (options_is_check(o) || view_ops_of(o->view)->object == OBJECT_CLUSTER) &&
            g->progress == MODEL_STOPPED && g->lag_trend != MODEL_GROWING) {
            needed_ms = MAX(needed_ms, MIN(o->sample_ms, GROWTH_SAMPLE_MS));
        }
    }
    return needed_ms;
}

int64_t once_broker_sampling_ms(const struct options *o, const struct model *m, bool measures_all)
{
    FOR_EACH(b, m->brokers, m->broker_count) {
        /* The first poll only connects, and a broker that is often frozen may have passed it. */
        bool is_unmeasured =
            measures_all && m->taken_ms == m->first_ms && model_broker_responds(m, b->id);
        if (is_unmeasured || broker_needs_samples(m, b)) {
            return o->sample_ms;
        }
    }
    return 0;
}

static int64_t view_duration_ms(const struct options *o, const struct model *m)
{
    enum { CLIENT_SAMPLE_MS = 2000, FOLLOWER_SAMPLE_MS = 8000 };
    if (view_ops_of(o->view)->rows == OBJECT_CLIENT) {
        return MAX(MIN(o->sample_ms, CLIENT_SAMPLE_MS),
                   listing_of(o->view)->shows_group_status ? once_sampling_ms(o, m, NULL) : 0);
    }
    enum cause_object_kind kind = view_ops_of(o->view)->cause_kind;
    if ((kind == CAUSE_PARTITION || kind == CAUSE_TOPIC || kind == CAUSE_LINK) &&
        broker_followers_need_samples(m)) {
        return MAX(MIN(o->sample_ms, FOLLOWER_SAMPLE_MS), once_sampling_ms(o, m, NULL));
    }
    if ((view_ops_of(o->view)->rows == OBJECT_BROKER ||
         view_ops_of(o->view)->object == OBJECT_CLUSTER) &&
        !model_quorum_is_lost(m) && once_broker_sampling_ms(o, m, true) > 0) {
        return MAX(o->sample_ms, once_sampling_ms(o, m, NULL));
    }
    return once_sampling_ms(o, m,
                            view_ops_of(o->view)->object == OBJECT_GROUP ? o->words[0] : NULL);
}

/* A group's rate needs two commits in each partition, which a slow consumer spaces widely. */
static bool awaits_group_rate(const struct options *o, const struct model *m)
{
    return view_ops_of(o->view)->rows == OBJECT_GROUP &&
           ARRAY_ANY(g, m->groups, m->group_count,
                     g->member_count > 0 && g->offset_count > 0 && g->rate_milli == MODEL_UNKNOWN);
}

/* While all brokers are up, a gap is usually brief: a new partition's leader or a coordinator is
 * still loading. */
static int64_t listing_duration_ms(const struct options *o, const struct model *m)
{
    enum { RETRY_MS = 2000, RATE_SAMPLE_MS = 5000 };
    struct command_target target;
    struct err_text text;
    /* The first poll ends before its probe shows whether a fenced broker is running. */
    bool awaits_probe = m->taken_ms == m->first_ms &&
                        ARRAY_ANY(b, m->brokers, m->broker_count,
                                  b->fenced && broker_status_of(b)->contact == CONTACT_SILENT);
    bool retries = (services_parts() >> view_ops_of(o->view)->rows_from & 1) == 0 &&
                   (model_count(m).brokers_missing == 0 || awaits_probe) &&
                   m->counted[MODEL_REASON_UNRESPONSIVE] == 0 &&
                   command_target_parse(&target, o->command, o->words, o->word_count, &text) &&
                   listing_gaps_find(m, &target.view, 0).counts[GAP_INCOMPLETE] > 0;
    int64_t duration_ms = view_duration_ms(o, m);
    if (!o->has_default_sample && (view_ops_of(o->view)->parts >> MODEL_OFFSETS & 1) != 0 &&
        options_is_list(o->command)) {
        duration_ms = MAX(duration_ms, awaits_group_rate(o, m) ? o->sample_ms
                                                               : MIN(o->sample_ms, RATE_SAMPLE_MS));
    }
    return retries ? MAX(duration_ms, MIN(o->sample_ms, RETRY_MS)) : duration_ms;
}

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

static void continue_or_stop(struct once *o)
{
    enum { ANNOUNCE_AFTER_MS = 1000 };
    int64_t elapsed_ms = (int64_t)(uv_now(&o->session.loop) - o->began_ms);
    int64_t left_ms =
        o->duration_ms == NULL ? 0 : o->duration_ms(o->options, o->session.model) - elapsed_ms;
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
    } else if (!o->print(o, o->session.model)) {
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
                                      options->command->view->object == OBJECT_CLUSTER);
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

/* Loads the last cluster state in the --replay recording into *m. Returns the exit status: 0, or 2
 * after printing an error. */
static int load_last_snapshot(const struct options *options, const struct model **m)
{
    struct err_text text;
    struct recording *recording = NULL;
    AUTO_FREE char *folder = playback_folder();
    AUTO_FREE char *path = playback_path(folder, options->replay);
    err_set(&text, "no recording found");
    if (path != NULL && recording_open(path, &recording, &text) == ERR_NONE) {
        recording_load(recording, recording_count(recording) - 1, m, &text);
    }
    if (*m == NULL) {
        PRINT_ERROR("%s", text.text);
    }
    recording_close(recording);
    return *m == NULL ? 2 : 0;
}

static int find_exit_status(const struct model *m, const struct view_target *target)
{
    struct view *v = view_new(target);
    view_show(v, m);
    int status = v->ops->exit_status(v);
    view_free(v);
    return status;
}

static int print_snapshot(const struct options *o, const struct model *m,
                          struct view_target *target, const struct gaps *gaps)
{
    struct err_text text;
    const struct view_ops *ops = view_ops_of(target->id);
    /* Events outlive their object. */
    if (ops->source != SOURCE_HISTORY && !command_target_exists(target, m, &text)) {
        PRINT_ERROR("%s", TEXT_SAFE(text.text));
        return 3;
    }
    if (!print_model(m, target, o, gaps, stdout)) {
        return 2;
    }
    if (fflush(stdout) != 0) {
        return 1;
    }
    if (ops->rows == OBJECT_GROUP) {
        explain_undecided_groups(o, m);
    }
    if (gaps->counts[GAP_INCOMPLETE] > 0) {
        return 3;
    }
    /* The commands below have nothing to show if their one request is refused. */
    if (ops->rows == OBJECT_SETTING && m->parts[MODEL_SETTINGS].state != MODEL_READ) {
        return 3;
    }
    if ((ops->rows == OBJECT_GOAL && m->parts[MODEL_HEALING].state == MODEL_UNAUTHORIZED) ||
        (ops->rows == OBJECT_BACKUP && m->parts[MODEL_RESTORES].is_unsupported)) {
        return 3;
    }
    /* An empty table must not pass for "the group has none". */
    const struct model_group *g =
        ops->object == OBJECT_GROUP ? model_find_group(m, target->group) : NULL;
    if (g != NULL && ops->group_offset == NULL && g->members_state != MODEL_READ) {
        return 3;
    }
    return ops->exit_status != NULL ? find_exit_status(m, target) : 0;
}

struct context_poll {
    struct session session;
    struct multi_cluster_monitor *contexts;
};

static void on_contexts(void *ctx)
{
    struct context_poll *r = ctx;
    if (multi_cluster_monitor_all_reported(r->contexts)) {
        session_stop(&r->session);
    }
}

int print_contexts_run(const struct options *o)
{
    struct context_poll r;
    session_open(&r.session, NULL, NULL);
    session_set_deadline(&r.session, o->timeout_ms);
    r.contexts = multi_cluster_monitor_new(&r.session.loop, on_contexts, &r);
    session_run(&r.session);
    struct view *v = view_new(&(struct view_target){.id = VIEW_CONTEXTS});
    v->contexts = multi_cluster_monitor_rows(r.contexts);
    view_reload(v);
    int status =
        ARRAY_ALL(c, v->contexts->items, v->contexts->count, model_known(c->age_ms)) ? 0 : 3;
    if (!list_options_apply(o, &v->table)) {
        status = 2;
    } else if (o->format == FORMAT_JSON) {
        json_text_print_new(json_of_view(v), stdout);
    } else if (o->format == FORMAT_CSV) {
        csv_print(v, &(struct gaps){0}, stdout);
    } else {
        table_print(&v->table, stdout);
    }
    view_free(v);
    multi_cluster_monitor_stop(r.contexts);
    session_close(&r.session);
    multi_cluster_monitor_free(r.contexts);
    return fflush(stdout) == 0 ? status : 1;
}

/* Adds the services to the scope of the views that show or mention their objects. Returns false if
 * the view needs a service that the settings do not define. */
static bool add_service_scope(const struct options *o, struct poll_scope *scope,
                              struct err_text *text)
{
    bool shows_service = (scope->parts & services_parts()) != 0;
    if (listing_of(o->view)->mentions_connectors) {
        scope->service_detail = SERVICE_STATES;
    } else if (!shows_service && !(describes_topic(o) && o->format != FORMAT_CSV)) {
        return true;
    }
    scope->services = o->target.settings;
    return !shows_service || services_are_configured(scope->services, scope->service_subject, text);
}

static bool parse_target(const struct options *o, struct command_target *out, struct err_text *text)
{
    if (!command_target_parse(out, o->command, o->words, o->word_count, text)) {
        return false;
    }
    out->view.events.rows = o->format == FORMAT_TABLE ? EVENT_ROWS_BOTH : EVENT_ROWS_EVENTS;
    return o->command->limit_view == NULL ||
           o->command->limit_view(o, clock_ms(), &out->view, text);
}

static unsigned printed_parts(const struct options *o)
{
    const struct view_section *section = o->command->section;
    return (section != NULL ? section->parts : view_ops_of(o->view)->parts) |
           (describes_topic(o) ? 1u << MODEL_SETTINGS : 0);
}

/* Prints a snapshot and its gaps, and returns the exit status. */
static int print_listing(const struct options *o, const struct model *m, struct view_target *target)
{
    unsigned parts = printed_parts(o);
    struct gaps gaps = listing_gaps_find(m, target, parts);
    /* A controller endpoint reports only the quorum, not cluster metadata. */
    bool has_data = m->parts[MODEL_CLUSTER].read_ms != 0 || m->timeline != NULL ||
                    view_ops_of(o->view)->rows == OBJECT_QUORUM_NODE ||
                    (parts & services_parts()) != 0;
    int status = has_data ? print_snapshot(o, m, target, &gaps) : 3;
    report_gaps(&gaps);
    return status;
}

static bool print_watched(struct once *o, const struct model *m)
{
    list_options_begin_output(o->options);
    o->status = print_listing(o->options, m, o->target);
    return o->status != 2 && !ferror(stdout);
}

int print_view_run(const struct options *options)
{
    const struct model *m = NULL;
    char why[ONCE_ERROR_BYTES];
    struct command_target parsed;
    struct err_text text;
    const struct view_ops *ops = view_ops_of(options->view);
    if (!parse_target(options, &parsed, &text)) {
        PRINT_ERROR("%s", text.text);
        return 2;
    }
    struct view_target target = parsed.view;
    struct poll_scope scope = {.everything = ops->object != OBJECT_GROUP,
                               .parts = printed_parts(options)};
    if (ops->object == OBJECT_GROUP && options->replay == NULL) {
        poll_scope_add_group(&scope, target.group);
    }
    scope.parts |= listing_of(target.id)->shell_parts;
    if (ops->rows == OBJECT_BROKER && options->sample_ms > 0) {
        scope.parts |= 1u << MODEL_OFFSETS; /* For Apache Kafka's estimated traffic. */
    }
    poll_scope_add_view_settings(&scope, &target);
    if (describes_topic(options)) {
        poll_scope_add_settings(&scope, target.topic, target.broker);
    }
    if (options->replay == NULL && !add_service_scope(options, &scope, &text)) {
        PRINT_ERROR("%s", TEXT_SAFE(text.text));
        poll_scope_free(&scope);
        return 2;
    }
    struct once once = {options, listing_duration_ms,
                        .print = options->list.watches ? print_watched : NULL, .target = &target};
    int load_status = options->replay != NULL ? load_last_snapshot(options, &m)
                                              : run_poller(&once, &scope, &m, why);
    poll_scope_free(&scope);
    if (load_status != 0) {
        return load_status;
    }
    int status = 3;
    if (m == NULL || once.print != NULL) { /* A watch that has not ended itself has failed. */
        PRINT_ERROR("%s", why);
    } else {
        status = options->list.watches ? once.status : print_listing(options, m, &target);
    }
    model_unref(m);
    return status;
}

int print_item_records_run(const struct options *o)
{
    LOCAL_ARENA(arena);
    struct set_aside_filter filter;
    struct err_text error = {"expected the id of one item; see `barnabas set-aside list`"};
    if (!set_aside_filter_parse(&filter, o->words, o->word_count, &arena, &error) ||
        filter.id_count != 1) {
        PRINT_ERROR("%s", TEXT_SAFE(error.text));
        return 2;
    }
    struct poll_scope scope = {.parts = 1u << MODEL_CLUSTER | 1u << MODEL_SET_ASIDE};
    const struct model *m = NULL;
    char why[ONCE_ERROR_BYTES];
    if (poll_snapshot_once(o, &scope, NULL, &m, why) != 0) {
        return 2;
    }
    const struct set_aside_entry *item =
        m != NULL ? set_aside_filter_find(&filter, m, filter.ids[0], &error) : NULL;
    if (item == NULL) {
        PRINT_ERROR("%s", TEXT_SAFE(m != NULL ? error.text : why));
    }
    int status = item != NULL ? set_aside_consume(o, item) : 3;
    model_unref(m);
    return status;
}
