/* A scrape is a sequence of stages, each of which advances in short steps. Other callbacks run
 * between steps, so a stage remembers its position by name and keeps no pointer into a module.
 * Temporary data is allocated from the samples' arena, which is not freed on the event loop. */
#pragma once

#include "broker/coordinator/group/group_scan.h"
#include "broker/coordinator/group/mirror_reports.h"
#include "broker/coordinator/group/offset_confirmation.h"
#include "broker/coordinator/transaction/txn_scan.h"
#include "broker/log/repair/damage.h"
#include "broker/metrics/metric_table.h"
#include "broker/server/server_internal.h"
#include "broker/server/watermarks.h"

enum { TIERING_GAUGES = METRIC_REMOTE_FAILING_PARTITIONS - METRIC_REMOTE_SIZE + 1 };

struct partition_position {
    struct bytes topic_name;
    struct uuid topic_id;
    const struct labels *labels;
    int32_t next_partition;
    bool is_admitted; /* The current partition gets its series. */
    bool has_online_partition;
    bool leads_tiered_partition;
    struct restore_point_gauges {
        bool is_enabled;
        int64_t exposure_ms;
        int64_t overdue_partitions;
        int64_t unverified_partitions;
        int64_t loss_partitions;
    } points;
    int64_t tiering_gauges[TIERING_GAUGES]; /* The topic's sums, from METRIC_REMOTE_SIZE on. */
};

struct group_position {
    struct group_scan scan;
    const struct labels *labels;
    struct consumed_topic *consumed; /* The offsets whose lag is yet to be added, newest first. */
};

struct mirror_position {
    struct mirror_scan scan;
    int64_t topic_counts[MIRROR_STATUS_COUNT];
    int64_t max_lag_ms;
};

enum { DAMAGE_STATE_COUNT = LOG_DAMAGE_NO_COPY + 1 };

/* The kinds of series that have a budget. metrics.detail=minimal keeps only the alerts. */
enum scrape_section {
    SECTION_TOPICS,
    SECTION_PARTITIONS,
    SECTION_GROUPS,
    SECTION_OFFSETS,
    SECTION_CLIENTS,
    SECTION_GROUP_ALERTS,
    SECTION_TRANSACTION_ALERTS,
    SECTION_TIERING_ALERTS,
    SECTIONS
};

/* A committed or last stable offset that stays below the high watermark. Times are monotonic. */
struct stall {
    struct stall *next;
    uint64_t key;
    int64_t offset;
    int64_t end_offset;
    int64_t since_ms;
    int64_t grown_ms; /* When end_offset last rose, or -1. */
};

struct scrape {
    struct broker *broker;
    struct samples *samples;
    struct env_post *done;
    struct scrape *next; /* The scrape that waits for this one, or NULL. */
    struct env_post resume;
    size_t stage;
    int64_t longest_slice_us;
    int64_t longest_slice_cpu_us;
    int64_t totals[METRICS]; /* The running values of gauges that sum up many steps. */
    int64_t damaged_ranges[DAMAGE_STATE_COUNT];
    struct scrape_history *history; /* NULL at full detail. */
    bool is_minimal;
    int64_t used_bytes[SECTIONS];
    int64_t unnamed_alerts[METRICS];
    int next_quota_kind;
    int next_request_type;
    struct partition_position partitions;
    struct offset_confirmation_round confirmation;
    bool awaits_confirmation;
    struct group_position groups;
    struct mirror_position mirrors;
    struct txn_scan transactions;
    int32_t next_share_shard;
    struct share_progress *share_progress; /* The share partitions whose lag is yet to be added. */
    int32_t next_delivery_slot;
    int64_t deliveries_began_ms; /* Monotonic. */
    struct watermarks watermarks;
};

/* Each of these performs one step of a stage, and returns false once the stage is complete. */
bool scrape_node(struct scrape *scrape);
bool scrape_connections(struct scrape *scrape);
bool scrape_quotas(struct scrape *scrape);
bool scrape_requests(struct scrape *scrape);
bool scrape_partitions(struct scrape *scrape);
bool scrape_transactions(struct scrape *scrape);
bool scrape_share_state(struct scrape *scrape);
bool scrape_confirmation(struct scrape *scrape);
bool scrape_groups(struct scrape *scrape);
bool scrape_group_lag(struct scrape *scrape);
bool scrape_share_lag(struct scrape *scrape);
bool scrape_share_deliveries(struct scrape *scrape);
bool scrape_mirrors(struct scrape *scrape);
bool scrape_telemetry_totals(struct scrape *scrape);
bool scrape_telemetry(struct scrape *scrape);

/* Applies metrics.detail. It precedes each slice, because a starting broker gains replicas. */
void scrape_choose_detail(struct scrape *scrape);
/* Returns true if the caller may add up to `series_count` series of an object. Heavier objects are
 * preferred, and those of weight 0 are admitted only at full detail. */
bool scrape_admit(struct scrape *scrape, enum scrape_section section, const struct labels *labels,
                  int series_count, int64_t weight);
/* Reports a positive `count` with the labels if they fit, and otherwise as topic="(others)". */
void scrape_add_alert(struct scrape *scrape, enum scrape_section section, enum metric metric,
                      const struct labels *labels, int32_t partition, int64_t count);
/* Compares an offset with the previous scrape. `end_offset` is -1 if unknown. The result begins now
 * if the offset has moved or is at the end, and at full detail. */
struct stall scrape_track_stall(struct scrape *scrape, const struct labels *labels,
                                int32_t partition, int64_t offset, int64_t end_offset);

/* Adds the running totals of the metrics from `first` to `last`. */
void scrape_add_totals(struct scrape *scrape, enum metric first, enum metric last);
/* Adds the TOPIC_COUNTERS values of a topic or of the whole broker. */
void scrape_add_traffic(struct scrape *scrape, const struct labels *labels, const int64_t *values);

/* Adds the counters of tiered storage; values[0] is that of METRIC_REMOTE_COPY_BYTES. It omits a
 * topic that has not used tiered storage. */
void scrape_add_remote_traffic(struct scrape *scrape, const struct labels *labels,
                               const int64_t *values);
/* Adds a led partition to the gauges of the current topic, which the next function reports. */
void scrape_count_remote_data(struct scrape *scrape, const struct replica *leader);
void scrape_end_tiered_topic(struct scrape *scrape);
void scrape_add_tiering_totals(struct scrape *scrape);

/* Counts the damaged ranges of the current partition, and names them up to a limit. */
void scrape_add_damaged_ranges(struct scrape *scrape, const struct replica *replica);
void scrape_add_damage_totals(struct scrape *scrape);
/* Adds the damage counters and the scrubber's progress. */
void scrape_add_dir_integrity(const struct log_dir *dir, const struct labels *labels,
                              struct samples *out);

void scrape_add_self_healing(struct samples *out, const struct controller *controller);
