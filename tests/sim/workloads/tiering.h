/* Tiered storage (KIP-405) in a simulation run.
 *
 * The topics of the other workloads keep all their records, but only briefly on the brokers' disks,
 * so their checkers cover remote reads and rebuilt followers. Two more topics lose records: one by
 * retention, DeleteRecords and disabling, and one by being deleted and created again. */
#pragma once

#include "common/wire/messages/create_topics.h"
#include "tests/sim/checkers/remote_segments.h"
#include "tests/sim/checkers/restore_points.h"
#include "tests/sim/checkers/store_recovery.h"
#include "tests/sim/checkers/tiered_retention.h"
#include "tests/sim/faults/object_damage.h"
#include "tests/sim/faults/object_store.h"
#include "tests/sim/workloads/transactions.h"

#define DELETED_TOPIC "short-lived"

enum { REMOTE_METADATA_PARTITIONS = 2, TIERING_REQUEST_TIMEOUT_MS = 2000 };

struct tiering {
    struct remote_history *remote;
    struct restore_points *points;
    int64_t history_ms; /* remote.backup.history.ms */
    struct retention_history retention;
    struct backup_reports reports;
    struct store_faults store;
    struct object_damage damage;
};

/* Chooses the limits, and shortens the planned topics' segments. Call this after planning them. */
struct tiering *tiering_new(struct simulation *run);
/* The next three functions do nothing in a run without tiering. */
void tiering_free(struct simulation *run);
/* Watches the brokers' clocks and backups. Call this after every event, before checker_step. */
void tiering_step(struct simulation *run);
/* Adds the configs of tiered storage to a new topic. Some topics start
 * without remote.storage.enable, and get it later. */
void tiering_add_configs(struct simulation *run, struct arena *arena,
                         struct create_topics_request_topic *topic);
/* Adds one config, and borrows both strings. */
void tiering_add_config(struct arena *arena, struct create_topics_request_topic *topic,
                        const char *name, const char *value);
/* Adds remote.backup.target.ms to most topics of a run with a disaster. */
void tiering_add_backup_target(struct simulation *run, struct arena *arena,
                               struct create_topics_request_topic *topic);

/* Creates, changes and deletes topics, and finally waits until nothing is left over. */
struct actor *tiering_admin_new(struct simulation *run);
struct actor *backup_purger_new(struct simulation *run);
struct actor *tiering_producer_new(struct simulation *run);
/* Reads the topics that lose records, which no other consumer does. */
struct actor *tiering_consumer_new(struct simulation *run);
