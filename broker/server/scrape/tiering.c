/* The metrics of tiered storage. As in Kafka, a broker's gauges cover the partitions that it leads,
 * so their sum over all brokers counts each remote segment once. */
#include "broker/metrics/samples.h"
#include "broker/server/scrape/scrape_internal.h"
#include "broker/tier/reads.h"

void scrape_add_remote_traffic(struct scrape *scrape, const struct labels *labels,
                               const int64_t *values)
{
    enum { COUNT = METRIC_REMOTE_BUILD_STATE_ERRORS - METRIC_REMOTE_COPY_BYTES + 1 };
    bool is_used = (labels == NULL && scrape->broker->tier != NULL) ||
                   ARRAY_ANY(value, values, COUNT, *value != 0);
    if (is_used &&
        (labels == NULL || scrape_admit(scrape, SECTION_TOPICS, labels, COUNT, 1 + values[0]))) {
        samples_add_range(scrape->samples, METRIC_REMOTE_COPY_BYTES,
                          METRIC_REMOTE_BUILD_STATE_ERRORS, labels, values);
    }
}

static void add_to_gauge(struct scrape *scrape, enum metric metric, int64_t value)
{
    scrape->partitions.tiering_gauges[metric - METRIC_REMOTE_SIZE] += value;
    scrape->totals[metric] += value;
}

static void count_tiered_leader(struct scrape *scrape, const struct tiered_partition *partition)
{
    struct tiered_partition_status status = tiered_partition_status(partition);
    scrape->partitions.leads_tiered_partition = true;
    add_to_gauge(scrape, METRIC_REMOTE_FAILING_PARTITIONS, status.failure.since_ms >= 0);
    if (status.is_known) {
        add_to_gauge(scrape, METRIC_REMOTE_SIZE, status.remote_bytes);
        add_to_gauge(scrape, METRIC_REMOTE_SEGMENTS, status.remote_segments);
        add_to_gauge(scrape, METRIC_REMOTE_COPY_LAG_BYTES, status.copy_lag_bytes);
        add_to_gauge(scrape, METRIC_REMOTE_COPY_LAG_SEGMENTS, status.copy_lag_segments);
        add_to_gauge(scrape, METRIC_REMOTE_DELETE_LAG_BYTES, status.delete_lag_bytes);
        add_to_gauge(scrape, METRIC_REMOTE_DELETE_LAG_SEGMENTS, status.delete_lag_segments);
        scrape->samples->work += status.copy_lag_segments;
    }
}

void scrape_count_remote_data(struct scrape *scrape, const struct replica *leader)
{
    struct backup_report backup = backup_report(leader);
    struct restore_point_gauges *topic = &scrape->partitions.points;
    int64_t exposure_ms = backup.status.is_exposed
                              ? env_now_ms(scrape->broker->env) - backup.status.exposed_since_ms
                              : 0;
    topic->is_enabled |= backup.is_enabled;
    topic->exposure_ms = exposure_ms > topic->exposure_ms ? exposure_ms : topic->exposure_ms;
    topic->overdue_partitions += backup.target_ms > 0 && exposure_ms > backup.target_ms;
    topic->unverified_partitions +=
        backup_check_needs_attention(backup.health.state, backup.target_ms);
    topic->loss_partitions += backup.health.loss_point_ms > 0;
    if (replica_tiered(leader) != NULL) {
        count_tiered_leader(scrape, replica_tiered(leader));
    }
}

void scrape_end_tiered_topic(struct scrape *scrape)
{
    struct partition_position *at = &scrape->partitions;
    int64_t bytes = at->tiering_gauges[0] +
                    at->tiering_gauges[METRIC_REMOTE_COPY_LAG_BYTES - METRIC_REMOTE_SIZE];
    bool is_admitted = at->leads_tiered_partition &&
                       scrape_admit(scrape, SECTION_TOPICS, at->labels, TIERING_GAUGES, 1 + bytes);
    if (is_admitted) {
        samples_add_range(scrape->samples, METRIC_REMOTE_SIZE, METRIC_REMOTE_FAILING_PARTITIONS,
                          at->labels, at->tiering_gauges);
    }
    scrape_add_alert(scrape, SECTION_TIERING_ALERTS, METRIC_REMOTE_FAILING_PARTITIONS, at->labels,
                     -1, is_admitted ? 0 : at->tiering_gauges[TIERING_GAUGES - 1]);
    memset(at->tiering_gauges, 0, sizeof at->tiering_gauges);
    at->leads_tiered_partition = false;
    if (at->points.is_enabled &&
        scrape_admit(scrape, SECTION_TOPICS, at->labels, 1, 1 + at->points.exposure_ms)) {
        samples_add_real(scrape->samples, METRIC_BACKUP_EXPOSURE, at->labels,
                         (double)at->points.exposure_ms / 1000);
    }
    scrape_add_alert(scrape, SECTION_TIERING_ALERTS, METRIC_BACKUP_OVERDUE, at->labels, -1,
                     at->points.overdue_partitions);
    scrape_add_alert(scrape, SECTION_TIERING_ALERTS, METRIC_BACKUP_UNVERIFIED, at->labels, -1,
                     at->points.unverified_partitions);
    scrape_add_alert(scrape, SECTION_TIERING_ALERTS, METRIC_BACKUP_LOSS, at->labels, -1,
                     at->points.loss_partitions);
    at->points = (struct restore_point_gauges){0};
}

static void add_failure(struct scrape *scrape, const char *component, struct tier_failure failure)
{
    int64_t age_ms = failure.since_ms >= 0 ? env_now_ms(scrape->broker->env) - failure.since_ms : 0;
    samples_add_real(scrape->samples, METRIC_REMOTE_FAILING,
                     samples_label(scrape->samples, NULL, "component", component),
                     (double)age_ms / 1000);
}

static void add_reader(struct samples *out, struct remote_reader_statistics reader)
{
    samples_add(out, METRIC_REMOTE_CACHE_BYTES, samples_label(out, NULL, "cache", "batches"),
                reader.cache_bytes);
    samples_add(out, METRIC_REMOTE_CACHE_BYTES, samples_label(out, NULL, "cache", "indexes"),
                reader.index_cache_bytes);
    samples_add(out, METRIC_REMOTE_CACHE_HITS, NULL, reader.hits);
    samples_add(out, METRIC_REMOTE_CACHE_MISSES, NULL, reader.misses);
    samples_add(out, METRIC_REMOTE_CACHE_WASTED, NULL, reader.wasted_bytes);
    samples_add(out, METRIC_REMOTE_QUEUED_READS, NULL, reader.queued_reads);
}

void scrape_add_tiering_totals(struct scrape *scrape)
{
    struct tier *tier = scrape->broker->tier;
    if (tier == NULL) {
        return;
    }
    struct tier_status status = tier_status(tier);
    scrape_add_totals(scrape, METRIC_REMOTE_SIZE, METRIC_REMOTE_FAILING_PARTITIONS);
    add_failure(scrape, "object_store", status.store);
    add_failure(scrape, "metadata", status.metadata);
    add_failure(scrape, "cluster_description", status.description);
    add_reader(scrape->samples, remote_reader_statistics(tier_reads(tier)->reader));
}
