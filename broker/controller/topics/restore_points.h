/* Decides how long the restore points of a topic's backup are kept, and answers PurgeBackup. The
 * controller never calls broker/backup, which reads these rows (metadata/remote_data.h). */
#pragma once

#include "broker/controller/controller_internal.h"
#include "broker/metadata/remote_data.h"

/* The configs that can erase restore points. */
#define RESTORE_POINTS_KEY_PREFIX  "remote.backup."
#define RESTORE_POINTS_HISTORY_KEY "remote.backup.history.ms"

/* One request's use of STORED_DELETED_BACKUPS. It starts zeroed. */
struct restore_points_budget {
    size_t added;
    bool has_counted;
    size_t earlier; /* If so, the principal's rows before the request. */
};

/* These add a new cluster's records: its default backup history, and its default target, if any. */
void restore_points_keep_by_default(struct record_list *records);
void restore_points_set_initial_target(const struct controller *controller,
                                       struct record_list *records);

/* Returns true if the topic has a backup target, of its own or by default. */
bool restore_points_has_target(const struct controller *controller,
                               const struct image_topic *topic);
/* Returns for how many ms the topic's restore points would outlast its deletion, which may be 0.
 */
int64_t restore_points_retention_ms(const struct controller *controller,
                                    const struct image_topic *topic);
/* Adds a record for each topic whose history a change of the resource lowers in `next_image`, so
 * that its deletion does not erase the points which the former value keeps. A topic `name` must
 * exist. Returns POLICY_VIOLATION and sets `text` if the records do not fit into one request. */
enum kafka_error restore_points_keep_former_retention(const struct controller *controller,
                                                      const struct image *next_image,
                                                      enum image_resource type, const char *name,
                                                      struct record_list *records,
                                                      struct err_text *text);
/* Checks a change of the cluster's default target, and accepts any other config. `value` is NULL
 * for a removal. Returns INVALID_CONFIG and sets `text` if the change is refused. */
enum kafka_error restore_points_check_config(const struct controller *controller,
                                             enum image_resource type, const char *name,
                                             const char *key, const char *value,
                                             struct err_text *text);
/* Returns POLICY_VIOLATION and sets `text` if the principal has no row left for the points. */
enum kafka_error restore_points_check_deletion(const struct controller *controller,
                                               const struct image_topic *topic,
                                               struct wire_str deleted_by,
                                               struct restore_points_budget *budget,
                                               struct err_text *text);
/* Adds the one record that keeps those points. The table must not be full. */
void restore_points_keep_deleted(const struct controller *controller,
                                 const struct image_topic *topic, struct wire_str deleted_by,
                                 int32_t incomplete_count, struct record_list *records);
/* These add the removal of that row, if any. The second also completes `purge` from it. */
void restore_points_forget_deletion(const struct image *image, const struct uuid *id,
                                    struct record_list *records);
void restore_points_purge_deleted(const struct image *image, const struct uuid *id,
                                  struct stored_topic_purge *purge, struct arena *arena,
                                  struct record_list *records);
/* These count the deleted topics that have points, and all rows that may need pruning. */
size_t restore_points_count_deleted(const struct image *image);
size_t restore_points_count_rows(const struct image *image);
/* Completes a ListDeletedTopics response, which needs room for those topics. `name` is its filter,
 * and `live` the topic of that name; both may be NULL. `is_mixed` means a node of Apache Kafka. */
void restore_points_list(struct controller *controller, struct api_call *call, const char *name,
                         const struct image_topic *live, bool is_mixed);
/* Adds the removal of some of the rows that have expired or have lost their topic. */
void restore_points_prune(const struct controller *controller, struct record_list *records);
/* Returns the names of the first topics that borrow this one's segments, with commas, or "". */
const char *restore_points_name_borrowers(const struct restore_sources *sources,
                                          const struct image *image, const struct uuid *id,
                                          int32_t partition_count, struct arena *arena);

HANDLERS(purge_backup);
/* Records the topics that a broker has found only in the object store (backup/divergence.c). */
void restore_points_on_heartbeat(struct controller *controller,
                                 const struct broker_heartbeat_request *request,
                                 struct record_list *records);
/* Returns "", or a static clause if the configs of the resource in `next_image` erase restore
 * points. */
const char *restore_points_describe_erasure(const struct controller *controller,
                                            const struct image *next_image,
                                            enum image_resource type, const char *name);
