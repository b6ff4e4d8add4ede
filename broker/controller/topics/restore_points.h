/* Keeps the rows of metadata/remote_data.h, and answers PurgeBackup. */
#pragma once

#include "broker/controller/controller_internal.h"
#include "broker/metadata/remote_data.h"

/* Returns true if the topic has a backup target, of its own or by default. */
bool backup_rows_has_target(const struct controller *controller, const struct image_topic *topic);
/* Returns for how many ms the topic's restore points would outlast its deletion, which may be 0.
 */
int64_t backup_rows_history_ms(const struct controller *controller,
                               const struct image_topic *topic);
/* Adds a record for each topic whose history a change of the resource lowers in `next_image`, so
 * that its deletion does not erase the points which the former value keeps. A topic `name` must
 * exist. Returns POLICY_VIOLATION and sets `text` if the records do not fit into one request. */
enum kafka_error backup_rows_keep_former_history(const struct controller *controller,
                                                 const struct image *next_image,
                                                 enum image_resource type, const char *name,
                                                 struct record_list *records,
                                                 struct err_text *text);
/* Checks a change of the cluster's default target, and accepts any other config. `value` is NULL
 * for a removal. Returns INVALID_CONFIG and sets `text` if the change is refused. */
enum kafka_error backup_rows_check_config(const struct controller *controller,
                                          enum image_resource type, const char *name,
                                          const char *key, const char *value,
                                          struct err_text *text);
/* Adds the one record that keeps those points. The table must not be full. */
void backup_rows_keep_deleted(const struct controller *controller, const struct image_topic *topic,
                              struct wire_str deleted_by, int32_t incomplete_count,
                              struct record_list *records);
/* Adds the removal of some of the rows that have expired or have lost their topic. */
void backup_rows_prune(const struct controller *controller, struct record_list *records);
/* Returns the names of the first topics that borrow this one's segments, with commas, or "". */
const char *backup_rows_name_borrowers(const struct restore_sources *sources,
                                       const struct image *image, const struct uuid *id,
                                       int32_t partition_count, struct arena *arena);

HANDLERS(purge_backup);
/* Records the topics that a broker has found only in the object store (backup/divergence.c). */
void backup_rows_on_heartbeat(struct controller *controller,
                              const struct broker_heartbeat_request *request,
                              struct record_list *records);
/* Returns "", or a static clause if the configs of the resource in `next_image` erase restore
 * points. */
const char *backup_rows_describe_erasure(const struct controller *controller,
                                         const struct image *next_image, enum image_resource type,
                                         const char *name);
