/* The failures, the progress and the report of one partition. No I/O. */
#include "console/base/clock.h"
#include "console/features/mirror/copy/mirror_internal.h"

enum {
    BACKOFF_MIN_MS = 50,
    BACKOFF_MAX_MS = 2000,
    STOPPED_CHECK_MS = 10000,
    OPEN_TRANSACTION_NOTICE_MS = 60000
};

/* Reports that begin with these texts pass on to the next mirror what it could not find again. */
#define DIVERGED          "the source no longer continues the copy"
#define MISSED_TOMBSTONES "the copy may have keys that the source has deleted"

void mirror_partition_restart(struct partition *p)
{
    p->phase = PHASE_LOCATING;
    p->generation++;
}

void mirror_partition_reset(struct mirror *m, struct partition *p)
{
    mem_free(p->failure);
    mem_free(p->stop);
    mem_free(p->notice);
    *p = (struct partition){.topic = p->topic,
                            .index = p->index,
                            .slot = p->slot,
                            .leaders = {p->leaders[SOURCE], p->leaders[DESTINATION]},
                            .generation = p->generation + 1,
                            .is_reading = p->is_reading,
                            .append_count = p->append_count,
                            .fetch_bytes = MIRROR_FETCH_BYTES,
                            .copied_end = -1,
                            .copied_epoch = -1,
                            .source_start = -1,
                            .source_stable_end = -1,
                            .source_end = -1,
                            .seen_ms = mirror_now_ms(m),
                            .first_copy_end = -1,
                            .caught_up_ms = mirror_now_ms(m),
                            .target_end = -1,
                            .sampled_end = -1,
                            .previous_sampled_end = -1};
}

void mirror_partition_fail(struct mirror *m, struct partition *p, const char *why)
{
    if (p->failure_count == 0) {
        p->failing_since_ms = mirror_now_ms(m);
    }
    p->failure_count += p->failure_count < INT32_MAX;
    p->retry_ms =
        mirror_now_ms(m) + MIN(BACKOFF_MIN_MS << MIN(p->failure_count - 1, 10), BACKOFF_MAX_MS);
    (void)mirror_set_text(&p->failure, why);
    mirror_partition_restart(p);
}

void mirror_partition_stop(struct mirror *m, struct partition *p, const char *why)
{
    /* The first evidence stays. Later checks of a source that grows would each give another. */
    if (p->stop == NULL || (starts_with(why, DIVERGED) && !mirror_partition_has_diverged(p))) {
        (void)mirror_set_text(&p->stop, why);
        mirror_log(m, true, "%s-%d has stopped: %s", p->topic->name, p->index, why);
    }
    p->retry_ms = mirror_now_ms(m) + STOPPED_CHECK_MS;
    mirror_partition_restart(p);
}

void mirror_partition_diverge(struct mirror *m, struct partition *p, const char *evidence)
{
    mirror_partition_stop(m, p,
                          TEXT_FORMAT(DIVERGED ": %s. The copy is kept; to use it, run `barnabas "
                                               "mirror failover`, and to copy the topic again, "
                                               "delete it on the destination",
                                      evidence));
}

bool mirror_partition_has_diverged(const struct partition *p)
{
    return p->stop != NULL && starts_with(p->stop, DIVERGED);
}

void mirror_partition_succeed(struct mirror *m, struct partition *p)
{
    if (p->stop != NULL) {
        mirror_log(m, false, "%s-%d continues at offset %" PRId64, p->topic->name, p->index,
                   p->copied_end);
    }
    p->failure_count = 0;
    MEM_FREE_AND_NULL(p->failure);
    MEM_FREE_AND_NULL(p->stop);
}

/* The copy has k=v at offset 5. While the mirror is down, the source writes a tombstone for k, and
 * compacts both away. The copy then keeps k for good. */
static void warn_of_missed_tombstones(struct mirror *m, struct partition *p)
{
    int64_t lag_ms = mirror_now_ms(m) - p->caught_up_ms;
    if (p->topic->is_compacted && !p->has_only_placeholders &&
        !starts_with(text_or(p->notice, ""), MISSED_TOMBSTONES) &&
        p->copied_end < p->source_stable_end && lag_ms > p->topic->delete_retention_ms &&
        lag_ms > MIRROR_REPORT_INTERVAL_MS) {
        (void)mirror_set_text(
            &p->notice,
            TEXT_FORMAT(
                MISSED_TOMBSTONES
                ", because the mirror was %s behind, which is longer than delete.retention.ms; to "
                "be sure, delete the topic on the destination, and it is copied again",
                TEXT_AGE(lag_ms)));
        mirror_log(m, true, "%s-%d: %s", p->topic->name, p->index, p->notice);
    }
}

void mirror_partition_advance(struct mirror *m, struct partition *p)
{
    warn_of_missed_tombstones(m, p);
    if (p->target_end >= 0 && p->copied_end >= p->target_end) {
        p->caught_up_ms = p->target_ms;
        p->target_end = -1;
    }
    if (p->source_end >= 0 && p->copied_end >= p->source_end) {
        p->caught_up_ms = p->seen_ms;
    } else if (p->target_end < 0) {
        p->target_end = p->source_end;
        p->target_ms = p->seen_ms;
    }
    p->has_reached_sample |= p->sampled_end >= 0 && p->copied_end >= p->sampled_end;
}

bool mirror_partition_is_mirrored(const struct partition *p)
{
    return p->topic->state == MIRROR_TOPIC_MIRRORED &&
           p->index < p->topic->sides[SOURCE].partition_count;
}

bool mirror_partition_is_first_copy(const struct partition *p)
{
    return p->first_copy_end < 0 || p->copied_end < p->first_copy_end;
}

int64_t mirror_partition_remaining(const struct partition *p)
{
    int64_t end = MAX(p->source_end, p->sampled_end);
    return MAX(end - MAX(MAX(p->copied_end, p->source_start), 0), 0);
}

void mirror_partition_load_report(struct mirror *m, struct partition *p,
                                  const struct mirror_report *report)
{
    enum { AGE_MAX_DAYS = 3650 };
    const int64_t age_max_ms = INT64_C(86400000) * AGE_MAX_DAYS;
    int64_t age_ms = report->time_ms > 0 ? MAX(clock_ms() - report->time_ms, 0) : 0;
    p->copied_end = report->copied_end;
    p->copied_epoch = report->copied_epoch;
    p->source_end = report->source_end;
    p->first_copy_end = report->first_copy_end;
    p->offsets_time_ms = report->offsets_time_ms;
    p->starts = (struct mirror_start_facts){report->missing_to, report->missing_from, 0};
    if (m->options.is_for_promotion) {
        p->topic->chosen_settings = report->chosen_settings;
    }
    p->seen_ms = mirror_now_ms(m) - MIN(age_ms + report->seen_age_ms, age_max_ms);
    p->caught_up_ms = mirror_now_ms(m) - MIN(age_ms + report->lag_ms, age_max_ms);
    if (report->state == MIRROR_STOPPED && starts_with(report->text, DIVERGED)) {
        const char *groups = strstr(report->text, MIRROR_RELEASES_GROUPS);
        int size = groups != NULL ? (int)(groups - report->text) : MIRROR_REPORT_TEXT_BYTES;
        mirror_partition_stop(m, p, TEXT_FORMAT("%.*s", size, report->text));
        p->retry_ms = 0;
    } else if (starts_with(report->text, MISSED_TOMBSTONES)) {
        (void)mirror_set_text(&p->notice, report->text);
    }
}

struct mirror_report mirror_partition_report(const struct mirror *m, const struct partition *p)
{
    int64_t now_ms = mirror_now_ms(m);
    struct mirror_report report = {
        .state = mirror_partition_is_first_copy(p) ? MIRROR_FIRST_COPY : MIRROR_FOLLOWING,
        .copied_end = p->copied_end,
        .copied_epoch = p->copied_epoch,
        .source_end = p->source_end,
        .seen_age_ms = now_ms - p->seen_ms,
        .lag_ms = now_ms - p->caught_up_ms,
        .first_copy_end = p->first_copy_end,
        .time_ms = clock_ms(),
        .offsets_time_ms = p->offsets_time_ms,
        .source_checksum = mirror_checksum_cluster_id(p->topic->mark.cluster_id),
        .chosen_settings = p->topic->chosen_settings};
    if (mirror_compare_starts(&p->starts, p->copied_end, p->topic->comparison)) {
        report.missing_from = p->starts.source_kept_start;
        report.missing_to = p->starts.copy_start;
    }
    const char *text = text_or(p->notice, "");
    char open_transaction[TEXT_MAX];
    if (p->stop != NULL || p->topic->state == MIRROR_TOPIC_ORPHANED) {
        report.state = MIRROR_STOPPED;
        text = text_or(p->stop, text_or(p->topic->problem, ""));
    } else if (p->failure != NULL && now_ms - p->failing_since_ms >= MIRROR_LASTING_FAILURE_MS) {
        report.state = MIRROR_RETRYING;
        text = p->failure;
    } else if (p->copied_end == p->source_stable_end && p->copied_end < p->source_end &&
               report.lag_ms >= OPEN_TRANSACTION_NOTICE_MS) {
        text = text_format(open_transaction,
                           "a transaction has been open on the source since offset %" PRId64
                           ", which holds back the later records"
                           "; if it hangs, end it there with `barnabas transaction abort`",
                           p->copied_end);
    }
    snprintf(report.text, sizeof report.text, "%.*s", (int)sizeof report.text - 1, text);
    return report;
}
