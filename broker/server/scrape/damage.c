/* The metrics of damaged ranges and of the scrubber. */
#include "broker/log/scrub/scrubber.h"
#include "broker/metrics/samples.h"
#include "broker/server/scrape/scrape_internal.h"

/* The limit applies to each state, so that repairs do not crowd out the ranges that need an
 * operator. */
enum { MAX_NAMED_RANGES = 100 };

static const char *const state_names[DAMAGE_STATE_COUNT] = {[LOG_DAMAGE_REPAIRING] = "repairing",
                                                            [LOG_DAMAGE_SOURCE_UNAVAILABLE] =
                                                                "source_unavailable",
                                                            [LOG_DAMAGE_NO_COPY] = "no_copy"};

static const struct labels *label_offset(struct samples *out, const struct labels *parent,
                                         const char *name, int64_t offset)
{
    return samples_label(out, parent, name, arena_printf(&out->arena, "%lld", (long long)offset));
}

void scrape_add_damaged_ranges(struct scrape *scrape, const struct replica *replica)
{
    struct samples *out = scrape->samples;
    const struct log *log = replica_log(replica);
    const struct log_damage *remote = NULL;
    size_t remote_count = tiered_partition_damage(replica_tiered(replica), &remote);
    for (size_t i = 0; i < remote_count + log_damage_count(log); i++) {
        const struct log_damage *damage =
            i < remote_count ? &remote[i] : log_damage_at(log, i - remote_count);
        out->work++;
        if (++scrape->damaged_ranges[damage->state] > MAX_NAMED_RANGES) {
            continue;
        }
        const struct labels *labels =
            samples_label(out, scrape->partitions.labels, "state", state_names[damage->state]);
        labels = label_offset(out, labels, "first_offset", damage->first_offset);
        labels = label_offset(out, labels, "last_offset", damage->next_offset - 1);
        samples_add_partition(out, METRIC_DAMAGED_RANGE_BYTES, labels,
                              scrape->partitions.next_partition, damage->size);
    }
}

void scrape_add_damage_totals(struct scrape *scrape)
{
    for (int state = 0; state < DAMAGE_STATE_COUNT; state++) {
        samples_add(scrape->samples, METRIC_DAMAGED_RANGES,
                    samples_label(scrape->samples, NULL, "state", state_names[state]),
                    scrape->damaged_ranges[state]);
    }
}

void scrape_add_dir_integrity(const struct log_dir *dir, const struct labels *labels,
                              struct samples *out)
{
    struct log_damage_stats stats = log_dir_damage_stats(dir);
    samples_add(out, METRIC_DAMAGE_FOUND, labels, stats.found);
    samples_add(out, METRIC_DAMAGE_REPAIRED, labels, stats.repaired);
    samples_add(out, METRIC_DAMAGE_REPAIRED_BYTES, labels, stats.repaired_bytes);
    samples_add(out, METRIC_DAMAGE_SKIPPED, labels, stats.skipped);
    samples_add(out, METRIC_REBUILT_FILES, labels, stats.rebuilt_files);
    struct log_scrub_progress scrub = log_dir_scrub_progress(dir);
    if (scrub.enabled) {
        samples_add(out, METRIC_SCRUB_RUNNING, labels, scrub.running);
        samples_add(out, METRIC_SCRUB_CHECKED, labels, scrub.checked_bytes);
        samples_add(out, METRIC_SCRUB_PASS_SIZE, labels, scrub.total_bytes);
        samples_add(out, METRIC_SCRUB_PASSES, labels, scrub.passes_completed);
        samples_add(out, METRIC_SCRUB_COMPLETED, labels,
                    scrub.last_completed_ms < 0 ? 0 : scrub.last_completed_ms / 1000);
    }
}
