/* Finds replicas in the log directories of a broker. */
#pragma once

#include "common/base/disk_account.h"
#include "common/base/disk_load.h"
#include "console/core/snapshot/model.h"

struct replica_location {
    const struct model_dir *dir; /* NULL if no online directory has the replica. */
    const struct model_dir_replica *current;
    const struct model_dir *future_dir; /* NULL unless the replica is moving. */
    const struct model_dir_replica *future;
};

/* Returns true if the snapshot lists the replicas of each directory. `b` may be NULL. */
bool dir_contents_known(const struct model_broker *b);
void dir_contents_sort(struct model_dir *d);
struct replica_location dir_contents_locate(const struct model_broker *b, const char *topic,
                                            int32_t partition);
/* Returns the broker's directory with this path, or NULL. `b` may be NULL. */
const struct model_dir *model_find_dir(const struct model_broker *b, const char *path);
/* For Apache Kafka, the account has only the total, the free and the directory's live bytes. */
struct disk_account model_dir_account(const struct model_dir *d);
/* Returns the sum of the broker's disks, with the fields that decide what fits. */
struct disk_account model_broker_account(const struct model_broker *b);
/* Returns the most that a restore can write to the broker's disks, or HUGE_VAL if it is unknown. */
double model_broker_restore_bytes(const struct model_broker *b);
/* Sets the broker's total and usable bytes from its directories, counting each disk once. */
void model_broker_sum_disks(struct model_broker *b);
/* Returns the space for more moves to `d`. `planned_bytes` is as in model_emptiest_dir(). */
double model_dir_spare_bytes(const struct model_broker *b, const struct model_dir *d,
                             const int64_t *planned_bytes);
/* Returns the online, uncordoned directory other than `except` that has the most free space, or
 * NULL. `planned_bytes` is NULL, or has the bytes to subtract from each directory's free space. */
const struct model_dir *model_emptiest_dir(const struct model_broker *b,
                                           const struct model_dir *except,
                                           const int64_t *planned_bytes);
/* Returns true if the broker has cordoned directories, and no other online one. */
bool model_broker_is_cordoned(const struct model_broker *b);
