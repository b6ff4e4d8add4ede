/* Divides a node's memory among its caches and buffers. The plan is a function of the settings and
 * of broker_settings.usable_memory_bytes. Without a limit, as in the simulator, nothing is lowered.
 * Modules take their sizes from here instead of reading the settings. Event-loop thread only. */
#pragma once

#include "broker/config/broker_config.h"
#include "common/base/logger.h"

/* A value is in bytes, unless its name ends in _THREADS or _DOWNLOADS. */
enum planned_item {
    PLANNED_PROCESS,
    PLANNED_JOURNAL,
    PLANNED_IO_THREADS,
    PLANNED_DECOMPRESSION,
    PLANNED_CLIENTS,
    PLANNED_FREE_BUFFERS,
    PLANNED_AUDIT_BACKLOG,
    PLANNED_QUOTA_STATE,
    PLANNED_HISTORY,
    PLANNED_ACTIVITY,
    PLANNED_TOPIC_CREATIONS,
    PLANNED_METADATA_CACHE,
    PLANNED_BATCH_CACHE,
    PLANNED_COMPACTION_MAP,
    PLANNED_REPLICA_FETCH,
    PLANNED_SHARE_READ_AHEAD,
    PLANNED_GROUP_LOAD,
    PLANNED_TRANSACTION_LOAD,
    PLANNED_SHARE_LOAD,
    PLANNED_COPIER_THREADS,
    PLANNED_READER_THREADS,
    PLANNED_EXPIRATION_THREADS,
    PLANNED_RESTORE_DOWNLOADS,
    PLANNED_READER_CACHE,
    PLANNED_INDEX_CACHE,
    PLANNED_LARGEST_REQUEST,
    PLANNED_ITEMS
};

/* Recomputes the plan, for broker_settings_refresh(). Dynamic configs that cannot fit are lowered,
 * because a node must run with whatever the cluster has stored. */
void memory_plan_refresh(struct broker_settings *bs);
/* Returns the value in effect, which is within the range of the item's setting. */
int64_t memory_plan_value(const struct broker_settings *bs, enum planned_item item);
/* Returns the size to which a produced batch may decompress. A zstd window, a snappy block, a key
 * and a recompressed batch can each need that much memory. */
size_t memory_plan_decompressed_batch_bytes(const struct broker_settings *bs);
/* Returns the memory for topics and their replicas: the eighth of the limit that the plan leaves.
 * The unit is MiB, and 0 means no limit. It does not change while the node runs. */
int16_t memory_plan_topic_mib(const struct broker_settings *bs);
/* Returns the number of fetchers for each leader: num.replica.fetchers, but at most 16. */
int32_t memory_plan_replica_fetchers(const struct broker_settings *bs);
/* Returns the item that a setting sizes, or PLANNED_ITEMS. */
enum planned_item memory_plan_find(const char *setting);
/* Returns the bytes by which the smallest plan for the current settings exceeds the limit, or 0 if
 * it fits. Unless it fits, the optional `text` names the settings. Needs no refresh. */
int64_t memory_plan_excess_bytes(const struct broker_settings *bs, struct err_text *text);
/* Logs a warning for each configured value that the plan has lowered. */
void memory_plan_warn(const struct broker_settings *bs, const struct logger *logger);
/* Appends the plan as a table. */
void memory_plan_print(const struct broker_settings *bs, struct bytes *out);
