/* The metrics of mirror topics. The alerts use the totals, which every level of detail has. */
#include "broker/metrics/samples.h"
#include "broker/server/scrape/scrape_internal.h"

static void add_topic(struct scrape *scrape, const struct mirror_scan *scan)
{
    struct samples *out = scrape->samples;
    const struct mirror_summary *summary = &scan->summary;
    const struct labels *labels = samples_label(out, NULL, "topic", scan->topic->name);
    scrape->mirrors.topic_counts[summary->status]++;
    scrape->mirrors.max_lag_ms = MAX(scrape->mirrors.max_lag_ms, summary->lag_ms);
    int64_t weight = summary->status >= MIRROR_STATUS_BEHIND ? INT32_MAX : 1;
    if (!scrape_admit(scrape, SECTION_TOPICS, labels, 4, weight + summary->lag_records)) {
        return;
    }
    if (summary->unknown_partitions == 0) {
        samples_add(out, METRIC_MIRROR_LAG_RECORDS, labels, summary->lag_records);
        samples_add_real(out, METRIC_MIRROR_LAG, labels, (double)summary->lag_ms / 1000);
    }
    samples_add_real(out, METRIC_MIRROR_REPORT_AGE, labels, (double)summary->report_age_ms / 1000);
    samples_add(out, METRIC_MIRROR_STOPPED, labels, summary->stopped_partitions);
}

/* An unchanged report is stored only every five minutes. If both the mirror and its coordinator
 * have failed, the ages can therefore be that much too high. */
bool scrape_mirrors(struct scrape *scrape)
{
    struct samples *out = scrape->samples;
    struct mirror_position *at = &scrape->mirrors;
    enum mirror_scan_step step = mirror_reports_scan(scrape->broker->groups, &at->scan);
    if (step > MIRROR_SCAN_END) {
        out->work += MIRROR_SCAN_PARTITIONS;
    }
    if (step == MIRROR_SCAN_TOPIC) {
        add_topic(scrape, &at->scan);
    } else if (step == MIRROR_SCAN_END && at->scan.topic_name[0] != '\0') {
        for (enum mirror_status status = 0; status < MIRROR_STATUS_COUNT; status++) {
            samples_add(out, METRIC_MIRROR_TOPICS,
                        samples_label(out, NULL, "state", mirror_status_name(status)),
                        at->topic_counts[status]);
        }
        samples_add_real(out, METRIC_MIRROR_MAX_LAG, NULL, (double)at->max_lag_ms / 1000);
    }
    return step > MIRROR_SCAN_END;
}
