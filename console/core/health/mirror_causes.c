/* Describes the problems and notices of mirrors. All topics with the same condition share a line,
 * because one process or one link usually fails for all of them. */
#include "console/core/health/condition_causes.h"

#include "common/wire/mirror.h"
#include "console/base/time_format.h"
#include "console/core/snapshot/groups/group_diagnosis.h"
#include "console/core/snapshot/mirrors.h"

struct affected_topics {
    const struct model_topic *worst; /* The one with the most lag, of those with a text if any. */
    int count;
    int64_t report_age_ms;
    int64_t lag_ms; /* MODEL_UNKNOWN unless the lag of all partitions is known. */
};

static enum model_reason_id reason_of(const struct topic_mirror *mirror)
{
    static const enum model_reason_id problems[MIRROR_STATUS_COUNT] = {
        [MIRROR_STATUS_BEHIND] = MODEL_REASON_MIRROR_BEHIND,
        [MIRROR_STATUS_INCOMPLETE] = MODEL_REASON_MIRROR_INCOMPLETE,
        [MIRROR_STATUS_RETRYING] = MODEL_REASON_MIRROR_RETRYING,
        [MIRROR_STATUS_STOPPED] = MODEL_REASON_MIRROR_STOPPED,
        [MIRROR_STATUS_SILENT] = MODEL_REASON_MIRROR_SILENT};
    return problems[mirror->status] == MODEL_REASON_NONE && mirror->text != NULL
               ? MODEL_REASON_MIRROR_NOTICE
               : problems[mirror->status];
}

static bool is_worse(const struct topic_mirror *a, const struct topic_mirror *b)
{
    return (a->text != NULL) != (b->text != NULL) ? a->text != NULL : a->lag_ms > b->lag_ms;
}

static struct affected_topics find_topics(const struct model *m, enum model_reason_id reason)
{
    struct affected_topics all = {0};
    bool is_lag_known = true;
    FOR_EACH(t, m->topics, m->topic_count) {
        if (t->mirror == NULL || reason_of(t->mirror) != reason) {
            continue;
        }
        all.worst = all.count++ == 0 ? t : all.worst;
        all.worst = is_worse(t->mirror, all.worst->mirror) ? t : all.worst;
        all.report_age_ms = MAX(all.report_age_ms, t->mirror->report_age_ms);
        all.lag_ms = MAX(all.lag_ms, t->mirror->lag_ms);
        is_lag_known &= t->mirror->unknown_partitions == 0;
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
    const char *text = t->mirror->text;
    if (reports_other_failure(t->mirror)) {
        text += strlen(MIRROR_REPORT_ELSEWHERE);
    } else if (mirrors_has_problem(t) && !mirrors_has_status(t, MIRROR_STATUS_INCOMPLETE)) {
        text_add(cause->symptoms, "%s-%d: ", t->name, (int)t->mirror->text_partition);
        cause_add_partition(cause, t->name, t->mirror->text_partition);
    } else {
        text_add(cause->symptoms, "%s: ", t->name);
    }
    const char *remedy = strstr(text, "; ");
    text_add(cause->symptoms, "%.*s", remedy != NULL ? (int)(remedy - text) : TEXT_MAX, text);
}

void mirror_describe_cause(const struct model *m, struct model_cause *cause)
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
    const struct topic_mirror *worst = all.worst->mirror;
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
