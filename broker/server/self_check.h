/* Samples the node's state every few seconds for the conditions of common/wire/node_conditions.h,
 * so that a console's first request learns what has lasted. The results are in
 * broker->api.statistics. Of the node's decisions, only that on hung disks depends on them.
 * Event-loop thread only. */
#pragma once

#include "broker/metrics/disk_monitor.h"

struct broker;

/* What the environment does not reveal. */
struct process_facts {
    int open_files_percent;    /* Of the limit on file descriptors. */
    const char *tls_listener;  /* A listener whose certificate chain is near its expiry, or NULL. */
    int64_t tls_expires_ms;    /* Unix time. */
    const char *tls_refusal;   /* Why a listener keeps its previous stores, or NULL. */
    const char *start_problem; /* Why the node would fail with the files on disk, or NULL. */
    int64_t loop_cpu_us;       /* These two are cumulative; see struct loop_times. */
    int64_t loop_core_wait_us;
    /* The settings on disk, or NULL unless they have the SASL logins of the next start. */
    const struct broker_settings *next_settings;
};

/* Call this once the node is ready. `inspect` receives the `ctx` of the broker's callbacks. */
void self_check_start(struct broker *broker, struct process_facts (*inspect)(void *ctx),
                      struct disk_counters (*read_disk)(uint64_t volume_id));
/* These do nothing unless the check is running. Call the first before the quorum closes. */
void self_check_cancel_requests(struct broker *broker);
void self_check_stop(struct broker *broker);
