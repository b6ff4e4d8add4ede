/* Keeps the account of a log directory's disk, and admits moves and restores to it. Producers need
 * no admission. Event loop only. */
#pragma once

#include "common/base/disk_account.h"

struct log;
struct log_dir;

/* The space that one copy has yet to fill. Zero-initialize it, and only read the fields. */
struct disk_claim {
    struct log_dir *dir;
    enum disk_work work;
    int64_t bytes;
    bool is_waiting;
};

/* Returns the account of the directory's volume. The free space is at most a few seconds old. The
 * live and overhead bytes may be one second old for every 10,000 partitions. */
struct disk_account dir_account_of(struct log_dir *dir);
/* Returns true if a copy may write `now_bytes`, and then promises it `later_bytes` more. Otherwise
 * the copy counts as waiting, and must ask again. Each call replaces the previous claim. */
bool dir_account_claim(struct disk_claim *claim, struct log_dir *dir, enum disk_work work,
                       int64_t now_bytes, int64_t later_bytes);
/* Ends the claim, if any. Call it before the claim or its directory is freed. */
void dir_account_release(struct disk_claim *claim);
/* Estimates the size of the local log from `offset` on. */
int64_t dir_account_bytes_from(const struct log *log, int64_t offset);
