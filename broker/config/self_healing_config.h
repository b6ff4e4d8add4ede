/* The self.healing.* settings. */
#pragma once

#include "broker/config/broker_config.h"
#include "common/wire/self_healing.h"

/* Fields are named after the settings. */
struct self_healing_config {
    enum healing_mode modes[HEALING_TRIGGER_COUNT];
    int64_t rebuild_delay_ms;
    int64_t max_bytes_per_second;
    int32_t disk_threshold_percent;
    int32_t max_moves_per_broker;
    int32_t max_failed_brokers;
};

/* Returns the effective values, including dynamic ones. `is_new_cluster` says that the metadata has
 * the row STORED_KEY_NEW_CLUSTER, which decides the default of rebuild_mode. */
struct self_healing_config self_healing_config_resolve(const struct broker_settings *bs,
                                                       bool is_new_cluster);
