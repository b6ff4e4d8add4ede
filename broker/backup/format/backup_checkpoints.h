/* Checkpoints are immutable copies of earlier descriptions of the cluster. A restore takes its
 * group offsets from one, because the newest offsets are usually ahead of the backed-up records.
 *
 * The conventions of backup_objects.h apply. `location` is that of the cluster's description, and
 * `newest` is the result of backup_read() for it, or is empty. Times are Unix times. */
#pragma once

#include "broker/backup/format/backup_objects.h"

enum { BACKUP_CHECKPOINTS_MAX = 64 };

/* The stored checkpoints, by ascending id. The caller frees `items`. */
struct backup_checkpoints {
    struct backup_checkpoint {
        int64_t id;
        int64_t changed_ms;
    } * items;
    size_t count;
    size_t capacity;
};

/* Replaces the content of `all`, which may be zeroed. */
enum err backup_list_checkpoints(const struct remote_call *call,
                                 const struct backup_location *location,
                                 struct backup_checkpoints *all, struct err_text *text);
/* Stores a description whose checkpoint_id is above those in `all`, and appends it. */
enum err backup_add_checkpoint(const struct remote_call *call,
                               const struct backup_location *location,
                               struct backup_checkpoints *all, const struct backup_cluster *content,
                               struct err_text *text);
/* Deletes the checkpoints that were replaced before `expiry_ms`. Thins out the others to
 * BACKUP_CHECKPOINTS_MAX, so that their distances grow with their age. */
enum err backup_prune_checkpoints(const struct remote_call *call,
                                  const struct backup_location *location,
                                  struct backup_checkpoints *all, int64_t expiry_ms,
                                  struct err_text *text);

/* Where the restored records of a partition end. */
typedef struct describe_backup_request_cut backup_cut;

/* Returns the cut of a restore point. Its time is -1 if the point is zeroed. */
backup_cut backup_cut_of(const struct backup_location *location,
                         const struct backup_partition *point, struct arena *arena);

/* The order of a description's ranges. */
int backup_compare_ranges(const void *left, const void *right);
/* Returns NULL if the description does not know the partition's offsets. */
const struct backup_cluster_range *backup_find_range(const struct backup_cluster *cluster,
                                                     struct uuid topic_id, int32_t partition);

struct backup_checkpoint_search {
    /* In: the conditions. */
    int64_t max_id;
    int64_t at_ms;          /* 0 for any time. */
    const backup_cut *cuts; /* Each must include all records that the partition then had. */
    int32_t cut_count;
    /* Out. If nothing meets them, `found` is empty and has the id BACKUP_NO_CHECKPOINT. */
    struct backup_cluster found;
    const backup_cut *limit; /* The cut that ruled out the next newer description, or NULL. */
    struct err_text problem; /* Names a damaged checkpoint that was passed over, or is "". */
};

/* Finds the newest description that meets the conditions, without a request if that is `newest`.
 * A description without ranges is the only one of its backup, and passes for any cuts. */
enum err backup_find_checkpoint(const struct remote_call *call,
                                const struct backup_location *location,
                                const struct backup_cluster *newest,
                                struct backup_checkpoint_search *search, struct arena *arena,
                                struct err_text *text);
/* Returns why the groups' offsets are incomplete or older than they could be, or "". */
struct wire_str backup_checkpoint_omission(const struct backup_cluster *newest,
                                           const struct backup_checkpoint_search *search,
                                           struct arena *arena);
/* Gives the newest description the content and the time of the last one at or before `at_ms`, if
 * that is positive and there is one. It keeps its own set of topics and partitions, its ACLs and
 * its stored rows. */
enum err backup_rewind_cluster(const struct remote_call *call,
                               const struct backup_location *location, int64_t at_ms,
                               struct backup_cluster *cluster, struct arena *arena,
                               struct err_text *text);
