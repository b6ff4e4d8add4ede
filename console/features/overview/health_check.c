#include "console/base/advice.h"
#include "console/base/clock.h"
#include "console/client/admin/private_apis.h"
#include "console/core/app/output/json_output.h"
#include "console/core/app/output/poll_once.h"
#include "console/core/app/output/print_action.h"
#include "console/core/app/output/sampling.h"
#include "console/core/health/broker_pauses.h"
#include "console/core/health/broker_slowness.h"
#include "console/core/health/group_causes.h"
#include "console/core/health/group_progress.h"
#include "console/core/health/health_conditions.h"
#include "console/core/health/voters.h"
#include "console/core/poller/stored_copies.h"
#include "console/core/prediction/outage.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/groups/deliveries.h"
#include "console/core/snapshot/groups/group_activity.h"
#include "console/core/snapshot/groups/group_type.h"
#include "console/core/snapshot/links.h"
#include "console/core/text/causes.h"
#include "console/core/text/harms.h"
#include "console/features/overview/commands.h"
#include "console/features/overview/problem_notes.h"

/* A healthy cluster can look degraded during a leader election, so a problem is reported only if it
 * is still there after this long. */
enum { RECHECK_MS = 1500 };
/* A dedicated controller does not reveal whether it will join the quorum, so it gets this long. */
enum { OBSERVER_GRACE_MS = 10000 };

static enum model_health check_broker(const struct model *m, int32_t id, char summary[TEXT_MAX])
{
    const struct model_broker *b = model_find_broker(m, id);
    if (b == NULL) {
        text_add(summary, "broker %d: not found", (int)id);
        return MODEL_HEALTH_UNKNOWN;
    }
    struct outage_verdict r = outage_judge_broker(m, b);
    if (r.safety == OUTAGE_UNSAFE) {
        text_add(summary, "broker %d is not safe to restart: %s", (int)id, r.why);
        return MODEL_HEALTH_CRITICAL;
    }
    bool safe = r.safety == OUTAGE_SAFE;
    text_add(summary, "broker %d %s safe to restart: %s", (int)id, safe ? "is" : "may not be",
             r.why);
    return safe ? MODEL_HEALTH_OK : MODEL_HEALTH_UNKNOWN;
}

static bool has_verdict(const struct model *m, const struct model_group *g)
{
    enum group_cause cause = group_diagnosis_of(g)->cause;
    /* A slow group seems to catch up between two bursts. */
    bool is_proven = cause == GROUP_CAUSE_CATCHING_UP
                         ? MAX(model_now_ms(m) - m->first_ms, group_progress_observed_ms(g)) >=
                               GROUP_BURST_TREND_MS
                         : cause > GROUP_CAUSE_MAY_BE_STUCK || cause == GROUP_CAUSE_RESTORING;
    return g->in_outage || model_current_progress(m, g) != MODEL_PROGRESS_UNKNOWN ||
           (is_proven && !model_sample_is_stale(m, g->offsets_read_ms));
}

/* A share group has no lag even if it discards every record, so "keeping up" needs this too. */
static void add_discards(const struct model_group *g, char summary[TEXT_MAX])
{
    struct group_deliveries all = deliveries_of_group(g);
    if (group_type_of(g)->has_share_state && !all.is_complete) {
        text_add(summary, "; its leaders do not report whether it discards records");
    } else if (all.discarded_in != NULL) {
        int64_t count = all.sum.totals[DELIVERY_DISCARDED];
        text_add(summary, "; it has discarded %s record%s, last offset %s of %s-%d, %s ago",
                 TEXT_COUNT(count), text_plural(count), TEXT_NUMBER(all.sum.discarded_offset),
                 all.discarded_in->topic, (int)all.discarded_in->partition,
                 TEXT_AGE(MAX(g->offsets_read_ms - all.sum.last_ms[DELIVERY_DISCARDED], 0)));
    }
}

static const char *describe_working_group(const struct model_group *g)
{
    return group_diagnosis_of(g)->cause == GROUP_CAUSE_MIRRORED
               ? "mirrored; check it on the mirror's source"
               : "keeping up";
}

static enum model_health check_group(const struct model *m, const char *name,
                                     char summary[TEXT_MAX])
{
    const struct model_group *g = model_find_group(m, name);
    struct model_cause cause;
    /* An idle group with lag fails its own check, although it is no problem of the cluster. */
    if (g != NULL && has_verdict(m, g) && model_explain_group(m, g, &cause)) {
        advice_add(model_cause_text(&cause, summary), "%s%s", cause.remedy[0] != '\0' ? "; " : "",
                   cause.remedy);
        return cause.reason == MODEL_REASON_GROUP_CATCHING_UP ? MODEL_HEALTH_OK
                                                              : MODEL_HEALTH_WARNING;
    }
    const struct model_offset *uncommitted = g == NULL ? NULL : group_find_uncommitted(g);
    if (uncommitted != NULL && g->progress == MODEL_PROGRESS_UNKNOWN && !g->in_outage) {
        text_add(summary,
                 "group %s has committed nothing of %s-%d, which holds up to %s records; check "
                 "whether its consumer fails on the first record, or started at the end",
                 name, uncommitted->topic, (int)uncommitted->partition,
                 TEXT_COUNT(uncommitted->end_offset - MAX(uncommitted->log_start_offset, 0)));
        return MODEL_HEALTH_UNKNOWN;
    }
    if (g != NULL && g->unassigned_records > 0 && g->progress == MODEL_PROGRESS_UNKNOWN &&
        !g->in_outage) {
        text_add(summary,
                 "group %s has no commit and no member for partitions of its topics that hold up "
                 "to %s records; check whether a consumer should read them",
                 name, TEXT_COUNT(g->unassigned_records));
        return MODEL_HEALTH_UNKNOWN;
    }
    if (g == NULL || (model_current_progress(m, g) == MODEL_PROGRESS_UNKNOWN && !g->in_outage)) {
        struct model_freshness f = model_freshness_of(m, 1u << MODEL_GROUPS);
        text_add(summary, "group %s: %s", name,
                 g == NULL ? (f.complete ? "not found" : f.why)
                 : g->error != NULL
                     ? g->error
                     : "too few commits or samples to determine its status; use a longer --sample");
        return MODEL_HEALTH_UNKNOWN;
    }
    text_add(summary, "group %s is %s", name, describe_working_group(g));
    add_discards(g, summary);
    return MODEL_HEALTH_OK;
}

static const char *setting_of(const struct model *m, int32_t broker, const char *name)
{
    const struct model_setting *s = model_broker_setting(m, broker, name);
    return s == NULL || s->value == NULL ? "" : s->value;
}

/* Returns an observer that is about to become a voter by itself (KIP-853), or MODEL_NO_BROKER. */
static int32_t find_joining_controller(const struct model *m)
{
    FOR_EACH(v, m->quorum.nodes, m->quorum.node_count) {
        bool joins =
            model_find_broker(m, v->node) == NULL
                ? model_now_ms(m) - m->first_ms < OBSERVER_GRACE_MS
                : strstr(setting_of(m, v->node, "process.roles"), "controller") != NULL &&
                      strcasecmp(setting_of(m, v->node, "controller.quorum.auto.join.enable"),
                                 "true") == 0;
        if (!v->voter && model_voter_is_active(m, v) && joins) {
            return v->node;
        }
    }
    return MODEL_NO_BROKER;
}

/* A check that ends while a broker is in doubt must not report that all is well. */
static enum model_health confirm_health(const struct options *o, const struct model *m,
                                        enum model_health health, char summary[TEXT_MAX])
{
    for (int i = 0; health == MODEL_HEALTH_OK && o->sample_ms > 0 && i < m->broker_count; i++) {
        if (broker_is_suspect(m, &m->brokers[i])) {
            text_add(summary,
                     ": broker %d was slow to respond; to observe it for longer, run: barnabas "
                     "cluster check --sample 30",
                     (int)m->brokers[i].id);
            return MODEL_HEALTH_UNKNOWN;
        }
    }
    return health;
}

/* Returns true if a link is still being tested, or a broker's earlier pauses are unknown. --wait
 * usually follows a start, so it accepts the short pause list of a broker that has just started. */
static bool lacks_evidence(const struct options *o, const struct model *m)
{
    return links_any_undecided(m) ||
           ARRAY_ANY(b, m->brokers, m->broker_count,
                     broker_pauses_need_samples(m, b) &&
                         !(check_options_of(o)->waits && broker_pauses_of(b)->is_self_reported));
}

static bool has_failing_application(const struct model *m)
{
    HEALTH_EACH(id) {
        if (health_condition_of(id)->fails_applications && m->counted[id] > 0) {
            return true;
        }
    }
    return ARRAY_ANY(g, m->groups, m->group_count,
                     !g->muted && group_diagnosis_of(g)->cause > GROUP_CAUSE_MAY_BE_STUCK);
}

/* Adds the applications' symptoms to the summary. They change the result only on request. */
static enum model_health check_applications(const struct options *o, const struct model *m,
                                            enum model_health health, char summary[TEXT_MAX])
{
    const char *symptoms = model_describe_symptoms(m, TEXT_BUFFER);
    text_add(summary, "%s%s", symptoms[0] != '\0' ? "; " : "", symptoms);
    if (!check_options_of(o)->counts_applications || health > MODEL_HEALTH_OK) {
        return health;
    }
    if (has_failing_application(m)) {
        return MODEL_HEALTH_WARNING;
    }
    struct model_freshness listing =
        model_freshness_of(m, 1u << MODEL_GROUPS | 1u << MODEL_MEMBERS);
    const struct model_group *doubted =
        ARRAY_FIND(g, m->groups, m->group_count,
                   !g->muted && (g->error != NULL ||
                                 group_diagnosis_of(g)->cause == GROUP_CAUSE_MAY_BE_STUCK));
    if (doubted != NULL) {
        text_add(summary, "; the status of group %s is not known", doubted->group);
    } else if (!listing.complete) {
        text_add(summary, "; not all groups were read: %s", text_or(listing.why, "no response"));
    }
    return doubted != NULL || !listing.complete ? MODEL_HEALTH_UNKNOWN : health;
}

/* Returns the result for the broker, group or cluster that the options select. */
static enum model_health check(const struct options *o, const struct model *m,
                               char summary[TEXT_MAX])
{
    const struct check_options *given = o->own;
    summary[0] = '\0';
    if (given->broker != MODEL_NO_BROKER) {
        return check_broker(m, given->broker, summary);
    }
    if (given->group != NULL) {
        const struct model_group *g = model_find_group(m, given->group);
        enum model_health health = check_group(m, given->group, summary);
        text_add(summary, "%s",
                 g != NULL && g->offsets_unconfirmed ? "; its offsets are unconfirmed" : "");
        return health;
    }
    text_add(summary, "cluster %s", text_or(m->cluster_id, glyph(GLYPH_MISSING)));
    if (!given->waits) {
        return check_applications(o, m, confirm_health(o, m, model_evaluate_health(m), summary),
                                  summary);
    }
    /* Waiting does not add replicas, and their number is the same before and after a restart. */
    enum model_health health = model_evaluate_health_without(m, MODEL_REASON_FEW_REPLICAS);
    int32_t node = find_joining_controller(m);
    /* An observer that may never join must not fail a wait that is shorter than its grace. */
    if (health == MODEL_HEALTH_OK && node != MODEL_NO_BROKER &&
        model_find_broker(m, node) != NULL) {
        text_add(summary, ": controller %d is not a voter yet", (int)node);
        return MODEL_HEALTH_WARNING;
    }
    return confirm_health(o, m, health, summary);
}

/* Without the times of earlier commits, only the next one tells a consumer that assigns partitions
 * itself from one that has stopped. */
static bool may_have_unseen_consumer(const struct model_group *g)
{
    int count;
    const struct model_offset *worst = model_worst_offset(g, &count);
    return g->is_simple && g->progress == MODEL_STOPPED && worst != NULL &&
           !model_known(worst->commit_ms);
}

/* A poll does not wait for a fenced broker, whose links show whether it could rejoin. */
static bool awaits_fenced_broker(const struct model *m, int32_t id)
{
    const struct model_broker *b = model_find_broker(m, id);
    if (b == NULL || !b->fenced) {
        return false;
    }
    const struct link_report *links = links_find_report(m, id);
    enum broker_contact contact = broker_status_of(b)->contact;
    return contact == CONTACT_SILENT ||
           (contact == CONTACT_WHILE_FENCED && (links == NULL || links->state == LINKS_UNREAD));
}

static int64_t link_wait_ms(const struct options *o, const struct model *m,
                            enum model_health health)
{
    enum { FENCED_WAIT_MS = 5000 };
    if (health == MODEL_HEALTH_OK && awaits_fenced_broker(m, check_options_of(o)->broker)) {
        return MIN(o->timeout_ms, FENCED_WAIT_MS);
    }
    return check_options_of(o)->group == NULL && health == MODEL_HEALTH_UNKNOWN
               ? once_quorum_wait_ms(o, m)
               : 0;
}

static int64_t broker_sampling_ms(const struct options *o, const struct model *m,
                                  enum model_health health, bool of_cluster)
{
    int64_t broker_ms = of_cluster ? once_broker_sampling_ms(o, m, !check_options_of(o)->waits)
                                   : link_wait_ms(o, m, health);
    if (of_cluster && health == MODEL_HEALTH_OK && lacks_evidence(o, m)) {
        broker_ms = o->sample_ms;
    }
    /* A pause counts only once it has ended, so the sample must not end during the decisive one. */
    FOR_EACH(b, m->brokers, m->broker_count) {
        if (broker_ms > 0 && broker_status_of(b)->waiting_ms > 0 && broker_is_suspect(m, b)) {
            broker_ms = o->sample_ms + o->sample_ms / 4;
        }
    }
    return broker_ms;
}

/* On Apache Kafka, only a long observation tells a fast crash loop from an idle group. A check
 * makes one only if --sample asks for it. */
static bool may_hide_crash_loop(const struct options *o, const struct model *m)
{
    const struct check_options *given = o->own;
    FOR_EACH(g, m->groups, o->has_default_sample ? 0 : m->group_count) {
        bool counts = given->group != NULL ? str_equal(g->group, given->group)
                                           : given->counts_applications && !g->muted;
        if (counts && !group_activity_of(g)->is_reported && g->progress == MODEL_STOPPED) {
            return true;
        }
    }
    return false;
}

/* Returns true if a recheck cannot show the verdict to be an effect of an election, which a fault
 * of the consumers is not. `g` is the group that is checked, or NULL. */
static bool is_certain(const struct model *m, enum model_health health, const struct model_group *g)
{
    return health == MODEL_HEALTH_OK || (health == MODEL_HEALTH_WARNING && g != NULL &&
                                         !g->in_outage && sampling_is_backfilled(m, g));
}

static int64_t poll_duration_ms(const struct options *o, const struct model *m)
{
    const struct check_options *given = o->own;
    char summary[TEXT_MAX];
    enum model_health health = check(o, m, summary);
    bool of_cluster = given->broker == MODEL_NO_BROKER && given->group == NULL;
    int64_t broker_ms = broker_sampling_ms(o, m, health, of_cluster);
    if (given->waits &&
        !(of_cluster && health == MODEL_HEALTH_UNKNOWN && model_health_is_denied(m))) {
        bool awaits_voter = of_cluster && find_joining_controller(m) != MODEL_NO_BROKER;
        return health == MODEL_HEALTH_OK && !awaits_voter ? MIN(broker_ms, o->timeout_ms)
                                                          : o->timeout_ms;
    }
    if (may_hide_crash_loop(o, m)) {
        return o->sample_ms;
    }
    const struct model_group *g = given->group == NULL ? NULL : model_find_group(m, given->group);
    if (g != NULL && (may_have_unseen_consumer(g) ||
                      (health == MODEL_HEALTH_UNKNOWN && group_find_uncommitted(g) != NULL))) {
        return o->sample_ms;
    }
    bool needs_verdicts = given->group != NULL || given->counts_applications;
    /* Sampling the groups must not delay the report of an outage, unless they were asked for. */
    int64_t sample_ms = health == MODEL_HEALTH_CRITICAL && m->quorum.unanswered_ms == 0 &&
                                !given->counts_applications
                            ? 0
                            : MAX(broker_ms, once_sampling_ms(o, m, given->group, needs_verdicts));
    return is_certain(m, health, g) ? sample_ms : MAX(sample_ms, RECHECK_MS);
}

static void print_causes(const struct model *m, const struct target *t)
{
    struct model_cause causes[MODEL_MAX_CAUSES];
    int count = model_causes(m, causes);
    FOR_EACH(c, causes, count) {
        const struct model_cause *next = c + 1 < causes + count ? c + 1 : NULL;
        printf("%-8s  %s%s%s", c->cause_distance > 0 ? "" : model_severity_name(c->severity),
               c->cause_distance > 0 ? TEXT_FORMAT("%s ", harms_glyph(next)) : "",
               TEXT_SAFE(model_cause_text(c, TEXT_BUFFER)), c->remedy[0] == '\0' ? "" : "; ");
        print_advice(c->remedy, t, stdout);
        const struct shared_entry *note = problem_notes_find(m, c);
        if (note != NULL) {
            printf("%-8s  %s\n", "",
                   TEXT_SAFE(shared_entry_text(note, model_now_ms(m), TEXT_BUFFER)));
        }
    }
}

/* Appends what the object store has of the first offline partition that it has at all. This is only
 * advice, so a store that fails or a missing right must not delay or change the report. */
static void add_stored_copy(const struct options *o, const struct model *m, char summary[TEXT_MAX])
{
    enum { STORE_READ_MS = 3000 };
    if (check_options_of(o)->broker != MODEL_NO_BROKER || check_options_of(o)->group != NULL ||
        model_count(m).offline <= 0) {
        return;
    }
    LOCAL_ARENA(arena);
    struct stored_copies *copies = stored_copies_new(m, &arena);
    FOR_EACH_PARTITION(p, m) {
        if (model_partition_fault(p) == MODEL_OFFLINE) {
            stored_copies_add(copies, p);
        }
    }
    const struct stored_copy *found = NULL;
    int64_t deadline_ms = clock_ms() + STORE_READ_MS;
    LOCAL_ADMIN(admin, &o->target, STORE_READ_MS);
    bool continues = copies->count > 0;
    while (continues && found == NULL && clock_ms() < deadline_ms) {
        const struct admin_result *page = admin_describe_backup(admin, copies->request);
        continues = page->error == ERR_NONE && stored_copies_advance(copies, page->response);
        found = ARRAY_FIND(copy, copies->items, copies->read_count, copy->end_offset > 0);
    }
    if (found != NULL) {
        text_add(summary, ": %s-%d is offline, and the object store has it %s", found->topic,
                 (int)found->partition, stored_copies_format(found, TEXT_BUFFER));
        advice_add(summary, "; if its replicas are lost, bring back the best copy with: barnabas "
                            "partition elect --unclean");
    }
}

/* With long names, a group's remedy does not fit in the summary. */
static void print_omitted_remedy(const struct options *o, const struct model *m,
                                 const char *summary)
{
    const struct model_group *g = model_find_group(m, check_options_of(o)->group);
    struct model_cause cause;
    if (g != NULL && model_explain_group(m, g, &cause) && strstr(summary, cause.remedy) == NULL) {
        print_advice(cause.remedy, &o->target, stdout);
    }
}

enum err health_check_prepare_cluster(struct options *o, struct err_text *text)
{
    const struct check_options *given = o->own;
    ((struct check_options *)o->own)->broker = MODEL_NO_BROKER;
    if (given->counts_applications && (given->waits || o->sample_ms == 0)) {
        return ERR_FAIL(
            text, ERR_INVALID,
            "--applications must observe the groups, which %s prevents; remove one of the two",
            given->waits ? "--wait" : "--sample 0");
    }
    return ERR_NONE;
}

enum err health_check_prepare_group(struct options *o, UNUSED struct err_text *text)
{
    /* The check must outlast the time after which any group is stalled by default. */
    enum { GROUP_SAMPLE_MS = GROUP_DEFAULT_STALL_MS + 5000 };
    ((struct check_options *)o->own)->broker = MODEL_NO_BROKER;
    o->sample_ms = o->sample_ms < 0 ? GROUP_SAMPLE_MS : o->sample_ms;
    return ERR_NONE;
}

/* A check cannot see a network outage that ended before it began, nor on Apache Kafka a rewound
 * group. It reports an outage at once, unless --applications makes it observe the groups too. */
int health_check_run(const struct options *o)
{
    const struct check_options *given = o->own;
    static const int statuses[] = {[MODEL_HEALTH_OK] = CHECK_OK,
                                   [MODEL_HEALTH_WARNING] = CHECK_WARNING,
                                   [MODEL_HEALTH_CRITICAL] = CHECK_CRITICAL,
                                   [MODEL_HEALTH_UNKNOWN] = CHECK_UNKNOWN};
    const struct model *m = NULL;
    char summary[TEXT_MAX];
    bool of_broker = given->broker != MODEL_NO_BROKER;
    struct poll_scope scope = {.everything = given->group == NULL,
                               .parts = MODEL_HEALTH_PARTS,
                               .restart_safety = of_broker};
    /* Even with --standard-apis, the marks of other restarts must be read where they are kept. */
    scope.parts |= (unsigned)of_broker << MODEL_HEALING;
    /* A rolling restart that replaces certificates must not wait for their warning to end. */
    scope.ignore_certificates = given->waits;
    scope.services = given->waits || of_broker ? NULL : o->target.settings;
    if (given->waits && !of_broker && given->group == NULL) {
        scope.broker_settings = true;
        scope.parts |= 1u << MODEL_SETTINGS;
    }
    if (given->group != NULL) {
        poll_scope_add_group(&scope, given->group);
    }
    if (given->group != NULL || (!of_broker && !given->waits && o->sample_ms > 0)) {
        scope.parts |= 1u << MODEL_GROUPS | 1u << MODEL_MEMBERS;
    }
    if (!of_broker && !given->waits && given->group == NULL && o->sample_ms > 0) {
        scope.parts |= 1u << MODEL_OFFSETS; /* For the lag of in-sync followers. */
    }
    if (poll_once_or_report(o, &scope, poll_duration_ms, &m) != 0) {
        return CHECK_UNKNOWN;
    }
    enum model_health health = check(o, m, summary);
    add_stored_copy(o, m, summary);
    if (m->mute_error != NULL) {
        PRINT_ERROR("%s", TEXT_SAFE(m->mute_error));
    }
    if (o->format == FORMAT_JSON) {
        json_print_check(m, health, summary, stdout);
    } else {
        printf("%-8s  ", model_health_name(health));
        print_advice(summary, &o->target, stdout);
        if (given->group == NULL) {
            print_causes(m, &o->target);
        } else if (health == MODEL_HEALTH_WARNING) {
            print_omitted_remedy(o, m, summary);
        }
    }
    model_unref(m);
    return fflush(stdout) == 0 ? statuses[health] : CHECK_UNKNOWN;
}
