/* Describes the problems and notices of mirrors. All topics with the same condition share a line,
 * because one process or one link usually fails for all of them. */
#include "common/wire/mirror.h"
#include "console/base/time_format.h"
#include "console/core/snapshot/groups/group_diagnosis.h"
#include "console/features/mirror/facts.h"

struct affected_topics {
    const struct model_topic *worst; /* The one with the most lag, of those with a text if any. */
    int count;
    int64_t report_age_ms;
    int64_t lag_ms; /* MODEL_UNKNOWN unless the lag of all partitions is known. */
};

static bool is_worse(const struct topic_mirror *a, const struct topic_mirror *b)
{
    return (a->text != NULL) != (b->text != NULL) ? a->text != NULL : a->lag_ms > b->lag_ms;
}

static struct affected_topics find_topics(const struct model *m, enum model_reason_id reason)
{
    struct affected_topics all = {0};
    bool is_lag_known = true;
    FOR_EACH(t, m->topics, m->topic_count) {
        if (!model_reason_of_topic(reason, t)) {
            continue;
        }
        all.worst = all.count++ == 0 ? t : all.worst;
        all.worst = is_worse(mirror_of(t), mirror_of(all.worst)) ? t : all.worst;
        all.report_age_ms = MAX(all.report_age_ms, mirror_of(t)->report_age_ms);
        all.lag_ms = MAX(all.lag_ms, mirror_of(t)->lag_ms);
        is_lag_known &= mirror_of(t)->unknown_partitions == 0;
    }
    all.lag_ms = is_lag_known ? all.lag_ms : MODEL_UNKNOWN;
    return all;
}

static bool reports_other_failure(const struct topic_mirror *mirror)
{
    return mirror->status == MIRROR_STATUS_RETRYING && mirror->text != NULL &&
           starts_with(mirror->text, MIRROR_REPORT_ELSEWHERE);
}

/* A mirror's text has its remedy after a semicolon. That is left to `mirror list`, because whoever
 * may alter a topic can write the text, and the console must not offer it as its own advice. */
static void add_text(const struct model_topic *t, struct model_cause *cause)
{
    const char *text = mirror_of(t)->text;
    if (reports_other_failure(mirror_of(t))) {
        text += strlen(MIRROR_REPORT_ELSEWHERE);
    } else if (mirrors_has_problem(t) && !mirrors_has_status(t, MIRROR_STATUS_INCOMPLETE)) {
        text_add(cause->symptoms, "%s-%d: ", t->name, (int)mirror_of(t)->text_partition);
        cause_add_partition(cause, t->name, mirror_of(t)->text_partition);
    } else {
        text_add(cause->symptoms, "%s: ", t->name);
    }
    const char *remedy = strstr(text, "; ");
    text_add(cause->symptoms, "%.*s", remedy != NULL ? (int)(remedy - text) : TEXT_MAX, text);
}

static void mirror_describe_cause(const struct model *m, struct model_cause *cause)
{
    static const char *const predicates[MIRROR_STATUS_COUNT] = {
        [MIRROR_STATUS_BEHIND] = "is behind",
        [MIRROR_STATUS_INCOMPLETE] = "is incomplete",
        [MIRROR_STATUS_RETRYING] = "keeps failing",
        [MIRROR_STATUS_STOPPED] = "has stopped",
        [MIRROR_STATUS_SILENT] = "is silent"};
    struct affected_topics all = find_topics(m, cause->reason);
    if (all.worst == NULL) {
        return;
    }
    const struct topic_mirror *worst = mirror_of(all.worst);
    text_add(cause->what, "%s %s",
             all.count > 1 ? TEXT_FORMAT("the mirror of %s topics", TEXT_COUNT(all.count))
             : reports_other_failure(worst) ? "a mirror"
                                            : TEXT_FORMAT("the mirror of %s", all.worst->name),
             text_or(predicates[worst->status], "has a notice"));
    cause_add_object(cause, CAUSE_TOPIC, all.worst->name, 0);
    if (worst->status == MIRROR_STATUS_SILENT) {
        text_add(cause->symptoms, "no report for %s", TEXT_AGE(all.report_age_ms));
    } else if (worst->status == MIRROR_STATUS_BEHIND) {
        text_add(cause->symptoms, "%s lacks %s record%s", all.worst->name,
                 TEXT_COUNT(worst->lag_records), text_plural(worst->lag_records));
    } else if (worst->text != NULL) {
        add_text(all.worst, cause);
    }
    /* A topic without lag also carries the failures of other topics and of the groups' offsets. Its
     * lag then says nothing about the loss, and neither does that of an incomplete copy. */
    bool is_carrier = worst->status == MIRROR_STATUS_RETRYING && model_known(all.lag_ms) &&
                      all.lag_ms < 2 * MIRROR_REPORT_INTERVAL_MS;
    if (mirrors_has_problem(all.worst) && !is_carrier &&
        worst->status != MIRROR_STATUS_INCOMPLETE) {
        text_add(cause->symptoms, "%sa failover would lose %s of records",
                 cause->symptoms[0] != '\0' ? "; " : "",
                 model_known(all.lag_ms) ? TEXT_FORMAT("up to %s", TEXT_AGE(all.lag_ms))
                                         : "an unknown number");
    }
    group_diagnosis_disable_commands(cause->symptoms);
}

bool mirror_is_reason(enum model_reason_id id)
{
    return health_condition_of(id)->describe == mirror_describe_cause;
}

DEFINE_TEST(is_mirror_silent, model_topic, t, mirrors_has_status(t, MIRROR_STATUS_SILENT));
DEFINE_TEST(is_mirror_stopped, model_topic, t, mirrors_has_status(t, MIRROR_STATUS_STOPPED));
DEFINE_TEST(is_mirror_retrying, model_topic, t, mirrors_has_status(t, MIRROR_STATUS_RETRYING));
DEFINE_TEST(is_mirror_incomplete, model_topic, t, mirrors_has_status(t, MIRROR_STATUS_INCOMPLETE));
DEFINE_TEST(is_mirror_behind, model_topic, t, mirrors_has_status(t, MIRROR_STATUS_BEHIND));
DEFINE_TEST(has_mirror_notice, model_topic, t,
            mirror_of(t) != NULL && mirror_of(t)->text != NULL && !mirrors_has_problem(t));

#define MIRROR_TOPICS(state) "max by (job) (barnabas_mirror_topics{state=\"" state "\"}) > 0"

/* clang-format off */
const struct health_condition mirror_conditions[] = {
    {.after = MODEL_REASON_COMPACTION_STALLED,
        .key = "mirror_silent", .severity = MODEL_HEALTH_WARNING,
        .what = "mirror topics without reports",
        .cause = "their mirror is down, or cannot reach this cluster",
        .advice = "start the mirror, or read its log; see: barnabas mirror list",
        .view = "topics", .name = "silent mirror",
        .of_topic = is_mirror_silent, .describe = mirror_describe_cause,
        .alerts[0] = {.name = "BarnabasMirrorSilent", .duration = "1m",
            .expr = MIRROR_TOPICS("silent"),
            .summary = "No mirror reports on {{ $value }} mirror topic(s).",
            .runbook = "The topics no longer follow their source, so a failover would lose more "
                "and more records. `barnabas mirror list` names them. Start `barnabas mirror run`, "
                "or read its log. See [Mirrors](monitoring.md#mirrors)."}},
    {.after = MODEL_REASON_COMPACTION_STALLED,
        .key = "mirror_stopped", .severity = MODEL_HEALTH_WARNING,
        .what = "mirror topics stopped",
        .cause = "the source no longer continues the copy, or its records are unusable",
        .advice = "for the remedy, see: barnabas mirror list",
        .view = "topics", .name = "stopped mirror",
        .of_topic = is_mirror_stopped, .describe = mirror_describe_cause,
        .alerts[0] = {.name = "BarnabasMirrorStopped", .duration = "1m",
            .expr = MIRROR_TOPICS("stopped"),
            .summary = "The mirror has stopped partitions of {{ $value }} topic(s).",
            .runbook = "The partitions keep their records, and need an operator's decision. "
                "`barnabas mirror list` gives the cause. See "
                "[Mirrors](monitoring.md#mirrors)."}},
    {.after = MODEL_REASON_COMPACTION_STALLED,
        .key = "mirror_retrying", .severity = MODEL_HEALTH_WARNING,
        .what = "mirror topics failing",
        .cause = "the source or this cluster fails the mirror's requests",
        .advice = "the mirror continues once that is resolved; see: barnabas mirror list",
        .view = "topics", .name = "failing mirror",
        .of_topic = is_mirror_retrying, .describe = mirror_describe_cause,
        .alerts[0] = {.name = "BarnabasMirrorRetrying", .duration = "2m",
            .expr = MIRROR_TOPICS("retrying"),
            .summary = "The mirror of {{ $value }} topic(s) keeps failing.",
            .runbook = "`barnabas mirror list` shows the error, such as an unreachable source or a "
                "missing right. The mirror continues by itself when the cause is gone. If the "
                "source is lost, see [Mirrors](monitoring.md#mirrors)."}},
    {.after = MODEL_REASON_COMPACTION_STALLED,
        .key = "mirror_incomplete", .severity = MODEL_HEALTH_WARNING,
        .what = "mirror topics incomplete",
        .cause = "the copy lacks records or groups' offsets, or keeps less than its source",
        .advice = "for the remedy, see: barnabas mirror list",
        .view = "topics", .name = "incomplete mirror",
        .of_topic = is_mirror_incomplete, .describe = mirror_describe_cause,
        .alerts[0] = {.name = "BarnabasMirrorIncomplete", .duration = "1m",
            .expr = MIRROR_TOPICS("incomplete"),
            .summary = "{{ $value }} mirror topic(s) lack something that their source has.",
            .runbook = "New records still arrive, but after a failover the applications would miss "
                "older records or their groups' offsets. `barnabas mirror list` says what is "
                "missing, and how to get it. See [Mirrors](monitoring.md#mirrors)."}},
    {.after = MODEL_REASON_COMPACTION_STALLED,
        .key = "mirror_behind", .severity = MODEL_HEALTH_WARNING,
        .what = "mirror topics behind",
        .cause = "their mirror is more than 5 minutes behind the source",
        .advice = "if the lag keeps growing, check the link and the quotas; see: barnabas mirror "
            "list",
        .view = "topics", .name = "lagging mirror",
        .of_topic = is_mirror_behind, .describe = mirror_describe_cause,
        .alerts[0] = {.name = "BarnabasMirrorBehind", .duration = "5m",
            .expr = MIRROR_TOPICS("behind"),
            .summary = "{{ $value }} mirror topic(s) are more than 5 minutes behind their source.",
            .runbook = "A failover would lose those records. The mirror may be catching up after "
                "an outage. If the lag in `barnabas mirror list` keeps growing, see "
                "[Mirrors](monitoring.md#mirrors)."}},
    {.after = MODEL_REASON_NO_RACK, .order = 3,
        .key = "mirror_notice", .severity = MODEL_HEALTH_OK,
        .what = "mirror topics with a notice",
        .cause = "the mirror works, and reports something such as a setting that it holds back",
        .advice = "see: barnabas mirror list",
        .view = "topics", .name = "notices of mirror",
        .of_topic = has_mirror_notice, .describe = mirror_describe_cause,
        .no_alert = "The records are still copied."},
    {},
};
/* clang-format on */
