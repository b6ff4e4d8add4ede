/* What the replicas contribute to the detection of a hung disk, and how they behave meanwhile. The
 * server decides which directories are hung (broker/server/hung_disks.c). Event loop only. */
#pragma once

#include "common/wire/wire.h"

struct log_dir;
struct replica_manager;

/* A replica that had records to store, and how far it had stored them. Zero-initialize it. */
struct pending_write {
    struct uuid topic_id;
    int32_t partition;
    int64_t stored_end;
};

/* Returns true if the replica in *sample still waits at the same offset. Otherwise replaces the
 * sample with the next replica in `dir` that has records to store, which may visit all replicas. */
bool replicas_write_is_blocked(struct replica_manager *manager, const struct log_dir *dir,
                               struct pending_write *sample);

/* Bit i of each mask stands for directory i of replicas_new(). A hung directory accepts only a
 * limited number of bytes. Replicas in an unreliable one do not try to join the ISR. */
void replicas_set_hung_dirs(struct replica_manager *manager, uint64_t hung, uint64_t unreliable);
bool replicas_dir_is_hung(const struct replica_manager *manager, const struct log_dir *dir);

/* Returns true if every ISR that contains this broker has min.insync.replicas other members. */
bool replicas_are_all_replaceable(const struct replica_manager *manager);
