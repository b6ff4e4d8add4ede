/* The settings that a backup saves, and those that a restored topic gets. A restore and its preview
 * share these functions, which do no I/O. Results are in `arena`, and borrow the inputs' strings.
 */
#pragma once

#include "broker/config/topic_defaults.h"
#include "common/wire/backup.h"
#include "common/wire/messages/backup_description.h"
#include "common/wire/messages/describe_backup.h"

/* A copy of what a job needs to know of this broker's settings. */
struct backup_settings {
    struct topic_defaults defaults;
    enum backup_access default_access;
};

/* Event-loop thread only. */
struct backup_settings backup_settings_copy(const struct broker_settings *bs, struct arena *arena);
/* Sets the description's topic_defaults and default_access. */
void backup_settings_save_cluster(const struct backup_settings *local, struct backup_cluster *out,
                                  struct arena *arena);
/* Adds the inherited settings to the description's configs, which must be the topic's own. */
void backup_settings_save_partition(const struct backup_settings *local,
                                    struct backup_partition *out, struct arena *arena);

struct restored_config {
    struct wire_str name;
    struct wire_str value;
    bool was_inherited;
    struct wire_str default_value; /* If it was inherited: this cluster's value, or null. */
};

struct restored_settings {
    struct {
        struct restored_config *items;
        int32_t count;
    } overrides;
    int64_t retention_ms; /* Both limits are negative if they do not apply. */
    int64_t retention_bytes;
    enum backup_transfer transfer;
};

/* Plans the settings of `topic`, whose source is `cluster`. The request's configs take precedence,
 * then the topic's own, and then those that it inherited, if they differ here. `cluster` may be
 * zeroed. Of `request`, only configs and with_defaults are read. */
struct restored_settings backup_settings_plan(const struct backup_settings *local,
                                              const struct backup_cluster *cluster,
                                              const struct describe_backup_response_topic *topic,
                                              const struct describe_backup_request *request,
                                              struct arena *arena);
/* Sets out->expired_offset_count and out->expired_bytes to what retention removes from the restored
 * partition at the Unix time `now_ms`. */
void backup_settings_count_expired(const struct restored_settings *settings,
                                   const struct backup_partition *description, int64_t now_ms,
                                   struct describe_backup_response_partition *out);
