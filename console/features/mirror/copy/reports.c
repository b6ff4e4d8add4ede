/* The report job: stores each partition's state and the comparison's findings on the destination
 * (common/wire/mirror.h), and logs the progress while the mirror is not following its source.
 *
 * Every report is sent every five seconds. One heartbeat for all partitions would have to say
 * which reports it vouches for when two mirrors overwrite each other's. */
#include "common/base/quantity.h"
#include "console/features/mirror/copy/mirror_internal.h"

enum {
    REPORTS_PER_CALL = 1000, /* With the longest texts, they fit in one batch of 1 MiB. */
    PROGRESS_INTERVAL_MS = 10000,
    BEHIND_MS = 10000
};

static void on_reported(struct call *call, const struct client_result *result)
{
    struct mirror *m = call->mirror;
    mirror_commit_match(call, result);
    const struct entry *failed =
        ARRAY_FIND(entry, call->entries.items, call->entries.count,
                   mirror_commit_error(entry) != KAFKA_NONE &&
                       mirror_commit_error(entry) != MIRROR_ERROR_WRONG_KIND &&
                       !kafka_error_retriable(mirror_commit_error(entry)));
    const struct entry *unanswered =
        ARRAY_FIND(entry, call->entries.items, call->entries.count,
                   result->response != NULL && mirror_commit_error(entry) != KAFKA_NONE &&
                       kafka_error_retriable(mirror_commit_error(entry)));
    mirror_note_outcome(m, &m->report_failure,
                        unanswered == NULL
                            ? NULL
                            : TEXT_FORMAT("the destination does not store the mirror's reports: %s",
                                          kafka_error_name(mirror_commit_error(unanswered))));
    if (mirror_set_text(
            &m->report_problem,
            failed == NULL ? NULL
                           : TEXT_FORMAT("cannot report to the group " MIRROR_REPORT_GROUP
                                         " on the destination: %s",
                                         MIRROR_ERROR_TEXT(result, mirror_commit_error(failed))))) {
        mirror_log(m, true, "%s", m->report_problem);
    }
}

/* The destination has no topic in which to report these problems, so another one carries them.
 * Describes the topics that were promoted and then deleted, or else all others. */
static const char *describe_missing_topics(const struct mirror *m, bool was_promoted,
                                           char out[TEXT_MAX])
{
    const struct topic *first = NULL;
    int count = 0;
    HASH_FOREACH(t, m->topics) {
        if (t->problem != NULL && t->was_promoted == was_promoted &&
            t->state != MIRROR_TOPIC_MIRRORED && t->state != MIRROR_TOPIC_ORPHANED) {
            first = count++ == 0 ? t : first;
        }
    }
    return first == NULL ? NULL
                         : text_format(out, "topic %s%s is not mirrored: %s", first->name,
                                       count > 1 ? TEXT_FORMAT(", like %d more,", count - 1) : "",
                                       first->problem);
}

/* What concerns no single partition. Each text goes into the first report that has none. */
struct shared_texts {
    const char *failure;
    const char *notice;
};

static void set_text(struct mirror_report *report, const char *text)
{
    snprintf(report->text, sizeof report->text, "%.*s", (int)sizeof report->text - 1, text);
}

static void apply_finding(struct mirror_report *report, const struct mirror_finding *finding)
{
    if (mirror_finding_is_incident(finding) && report->state < MIRROR_INCOMPLETE) {
        report->state = MIRROR_INCOMPLETE;
        set_text(report, finding->text);
    } else if (finding->group != NULL && finding->partition >= 0 &&
               report->state == MIRROR_STOPPED &&
               strstr(report->text, MIRROR_RELEASES_GROUPS) == NULL) {
        set_text(report,
                 TEXT_FORMAT("%s" MIRROR_RELEASES_GROUPS " %.100s", report->text, finding->group));
    } else if (finding->kind == MIRROR_FINDING_OFFSETS_PENDING &&
               report->state == MIRROR_FOLLOWING && !mirror_lag_is_incident(report->lag_ms)) {
        report->state = MIRROR_FIRST_COPY; /* With more lag, that would suppress an alert. */
    } else if (finding->kind == MIRROR_FINDING_NOTICE && report->text[0] == '\0') {
        set_text(report, finding->text);
    }
}

/* Completes the report of partition 0. */
static void add_topic_text(struct mirror_report *report, const struct topic *t,
                           struct shared_texts *shared)
{
    bool keeps_less = t->comparison != NULL && t->comparison->keeps_less;
    if (t->problem != NULL && report->state < MIRROR_RETRYING &&
        report->missing_to <= report->missing_from) {
        report->state = keeps_less ? MIRROR_INCOMPLETE : MIRROR_RETRYING;
        set_text(report, t->problem);
    } else if (shared->failure != NULL && report->state < MIRROR_INCOMPLETE) {
        report->state = MIRROR_RETRYING;
        set_text(report, TEXT_FORMAT(MIRROR_REPORT_ELSEWHERE "%s", shared->failure));
        shared->failure = NULL;
    } else if (report->text[0] != '\0') {
        return;
    } else if (t->held != NULL) {
        set_text(report, t->held);
    } else if (t->own_offsets != NULL) {
        set_text(report,
                 TEXT_FORMAT("group %.100s has committed on this cluster, so its offsets are no "
                             "longer copied; unless it has moved here, delete the group here",
                             t->own_offsets));
    } else if (shared->notice != NULL) {
        set_text(report, shared->notice);
        shared->notice = NULL;
    }
}

static void describe_differences(struct mirror_report *report, const struct topic *t)
{
    const char *text = t->comparison != NULL ? t->comparison->text : "";
    int size_max = (int)sizeof report->differences - (int)sizeof "...";
    snprintf(report->differences, sizeof report->differences, "%.*s%s", size_max, text,
             strlen(text) > (size_t)size_max ? "..." : "");
}

/* The log has each topic's first incident, and its end. */
static void log_incident(struct mirror *m, struct topic *t, const struct mirror_findings *findings)
{
    bool is_incomplete = findings->count > 0 && mirror_finding_is_incident(findings->items);
    if (m->clusters[SOURCE].failure != NULL) {
        return; /* All topics' offsets then grow old, and one line has said why. */
    }
    if (is_incomplete && !t->was_incomplete && !m->options.is_for_promotion) {
        mirror_log(m, true, "topic %s is incomplete: %s", t->name, findings->items->text);
    } else if (!is_incomplete && t->was_incomplete && t->state == MIRROR_TOPIC_MIRRORED) {
        mirror_log(m, false, "topic %s is complete again", t->name);
    }
    t->was_incomplete = is_incomplete;
}

/* Returns a report for each of the destination's partitions. */
static struct mirror_report *build_reports(struct mirror *m, struct topic *t,
                                           const struct topic_groups *groups,
                                           struct shared_texts *shared, struct arena *arena)
{
    int32_t count = t->sides[DESTINATION].partition_count;
    ASSERT(count > 0);
    struct mirror_report *reports = arena_array(arena, (size_t)count, sizeof *reports);
    for (int32_t i = 0; i < count; i++) {
        reports[i] = mirror_partition_report(m, t->partitions[i]);
    }
    struct mirror_findings findings = mirror_compare_topic(t, groups, arena);
    FOR_EACH_ITEM(finding, findings) {
        apply_finding(&reports[finding->partition < count ? MAX(finding->partition, 0) : 0],
                      finding);
    }
    add_topic_text(reports, t, shared);
    describe_differences(reports, t);
    log_incident(m, t, &findings);
    return reports;
}

static struct shared_texts find_shared_texts(struct mirror *m, const struct topic_groups *groups,
                                             struct arena *arena)
{
    /* A failover would lose all of a missing topic, so that must raise an alert. */
    struct shared_texts shared = {
        text_or(arena_strdup_or_null(arena, describe_missing_topics(m, false, TEXT_BUFFER)),
                text_or(m->offset_failure, mirror_find_lasting_failure(m))),
        NULL};
    struct mirror_findings findings = mirror_compare_topic(NULL, groups, arena);
    FOR_EACH_ITEM(finding, findings) {
        if (mirror_finding_is_incident(finding)) {
            shared.failure = text_or(shared.failure, finding->text);
        } else if (finding->kind == MIRROR_FINDING_NOTICE) {
            shared.notice = text_or(shared.notice, finding->text);
        }
    }
    shared.notice = text_or(
        shared.notice, arena_strdup_or_null(arena, describe_missing_topics(m, true, TEXT_BUFFER)));
    return shared;
}

static enum step_result send_reports(struct mirror *m)
{
    if (!m->may_write) {
        return STEP_END;
    }
    struct topic_groups groups = mirror_sort_groups(m, &m->report_job.arena);
    struct shared_texts shared = find_shared_texts(m, &groups, &m->report_job.arena);
    struct call *call = NULL;
    bool awaits_topics = false;
    int following_count = 0;
    int count = 0;
    HASH_FOREACH(t, m->topics) {
        if (t->state != MIRROR_TOPIC_MIRRORED && t->state != MIRROR_TOPIC_ORPHANED) {
            awaits_topics |= t->problem == NULL &&
                             (t->state == MIRROR_TOPIC_NEW || t->state == MIRROR_TOPIC_UNKNOWN);
            continue;
        }
        LOCAL_ARENA(arena);
        const struct mirror_report *reports = build_reports(m, t, &groups, &shared, &arena);
        for (int32_t i = 0; i < t->sides[DESTINATION].partition_count; i++) {
            count += t->state == MIRROR_TOPIC_MIRRORED;
            following_count += reports[i].state == MIRROR_FOLLOWING ||
                               starts_with(reports[i].text, MIRROR_REPORT_ELSEWHERE);
            call = call != NULL
                       ? call
                       : mirror_commit_new(m, &m->report_job, MIRROR_REPORT_GROUP, on_reported);
            mirror_commit_add(call, t->partitions[i], -1,
                              mirror_report_format(&reports[i], &call->arena));
            if (call->entries.count == REPORTS_PER_CALL) {
                RELEASE_AND_NULL(mirror_commit_send, call);
            }
        }
    }
    if (call != NULL) {
        mirror_commit_send(call);
    }
    m->progress.is_complete = following_count == count && !awaits_topics;
    return STEP_NEXT;
}

struct totals {
    int topics;
    int partitions;
    int by_state[MIRROR_STATE_COUNT];
    int64_t remaining;
    int64_t lag_ms;
    const struct partition *failing;
    const struct partition *blocked; /* It has been behind an open transaction for a while. */
};

static struct totals count_partitions(const struct mirror *m)
{
    struct totals totals = {0};
    for (size_t i = 0; i < m->partition_count; i++) {
        const struct partition *p = m->partitions[i];
        if (mirror_partition_is_mirrored(p)) {
            struct mirror_report report = mirror_partition_report(m, p);
            totals.topics += p->index == 0;
            totals.partitions++;
            totals.by_state[report.state]++;
            totals.remaining += MIN(mirror_partition_remaining(p), INT64_MAX - totals.remaining);
            totals.lag_ms = MAX(totals.lag_ms, report.lag_ms);
            if (p->failure != NULL && mirror_now_ms(m) - p->failing_since_ms >= BEHIND_MS) {
                totals.failing = p;
            }
            if (p->copied_end == p->source_stable_end && p->copied_end < p->source_end &&
                report.lag_ms >= BEHIND_MS) {
                totals.blocked = p;
            }
        }
    }
    return totals;
}

static enum step_result log_progress(struct mirror *m)
{
    struct totals totals = count_partitions(m);
    bool is_following =
        totals.by_state[MIRROR_FOLLOWING] == totals.partitions && totals.lag_ms < BEHIND_MS;
    int64_t elapsed_ms = mirror_now_ms(m) - m->progress.time_ms;
    if (totals.partitions == 0 || m->options.is_for_promotion ||
        (!is_following && elapsed_ms < PROGRESS_INTERVAL_MS)) {
        return STEP_NEXT;
    }
    /* With all records here, the groups' offsets or an incident can still stand in the way. */
    bool is_up_to_date = is_following && m->progress.is_complete;
    if (is_up_to_date && !m->progress.was_following) {
        const char *missing = describe_missing_topics(m, false, TEXT_BUFFER);
        mirror_log(m, missing != NULL, "up to date with %d topic%s (%d partition%s)%s%s",
                   QUANTITY(totals.topics), QUANTITY(totals.partitions),
                   missing != NULL ? ", but " : "", text_or(missing, ""));
    } else if (!is_following) {
        char line[TEXT_MAX];
        int64_t rate = (m->copied_bytes - m->progress.copied_bytes) * 1000 / elapsed_ms;
        text_format(line, "%s offset%s to copy, at %s/s; ", TEXT_COUNT(totals.remaining),
                    text_plural(totals.remaining), TEXT_SIZE(rate));
        if (totals.by_state[MIRROR_FIRST_COPY] > 0) {
            text_add(line, "%d of %d partitions are in their first copy",
                     totals.by_state[MIRROR_FIRST_COPY], totals.partitions);
        } else {
            text_add(line, "up to %s behind", TEXT_AGE(totals.lag_ms));
        }
        if (totals.by_state[MIRROR_STOPPED] > 0) {
            text_add(line, "; %d stopped", totals.by_state[MIRROR_STOPPED]);
        }
        if (totals.failing != NULL) {
            text_add(line, "; %s-%d: %s", totals.failing->topic->name, totals.failing->index,
                     totals.failing->failure);
        }
        if (totals.blocked != NULL) {
            text_add(line, "; %s-%d waits for a transaction that is open at offset %" PRId64,
                     totals.blocked->topic->name, totals.blocked->index,
                     totals.blocked->copied_end);
        }
        mirror_log(m, totals.failing != NULL, "%s", line);
    }
    m->progress.was_following = is_up_to_date;
    m->progress.time_ms = mirror_now_ms(m);
    m->progress.copied_bytes = m->copied_bytes;
    return STEP_NEXT;
}

job_step_fn *const mirror_report_steps[] = {send_reports, log_progress, NULL};
