/* The account of one disk, and the rule for what fits on it. Brokers keep the accounts
 * (broker/log/dir/dir_account.h), and the controller and the console receive copies. The functions
 * are pure, and accept any values. See common/docs/operations.md. */
#pragma once

#include "common/base/prelude.h"

/* The part of a disk that must stay available. The gaps keep work from starting and stopping. */
enum {
    DISK_START_PERCENT = 5,  /* Work is planned and accepted. */
    DISK_CANCEL_PERCENT = 3, /* Self-healing cancels its move. */
    DISK_WAIT_PERCENT = 2    /* The broker pauses a copy. */
};

/* It covers all log directories that one broker has on the volume. */
struct disk_account {
    int64_t total_bytes; /* 0 or less if unknown, which sets no limit. */
    /* These six do not overlap. The rest of the disk is disk_account_other_bytes(). */
    int64_t free_bytes;
    int64_t live_bytes;        /* The segments of replicas, future ones included. */
    int64_t overhead_bytes;    /* The journal, the metadata log, and an estimate of the indexes. */
    int64_t set_aside_bytes;   /* Set-aside data that is kept even on a full disk. */
    int64_t reclaimable_bytes; /* Other set-aside data, and files that await their deletion. */
    int64_t unusable_bytes;    /* Empty space that a lack of inodes or a quota withholds. */

    int64_t reserved_bytes;   /* The free space that only the metadata log may use. */
    int64_t promised_bytes;   /* What running moves and restores have yet to write. */
    int64_t reassigned_bytes; /* The part of that which is promised to reassignments. */
    int64_t waiting_bytes;    /* What the moves and restores that do not fit have yet to write. */
    int64_t growth_bytes_per_hour; /* The recent loss of available space, or 0. */
    int64_t volume; /* Equal for a broker's directories that share the disk; 0 if unknown. */
};

enum disk_work {
    DISK_WORK_MOVE,         /* A move or a new partition, which may displace reclaimable data. */
    DISK_WORK_REASSIGNMENT, /* The same, if the caller counts the running reassignments itself. */
    DISK_WORK_RESTORE       /* It must stay clear of the level at which data is reclaimed. */
};

/* Returns the bytes that producers can use: the free and the reclaimable ones. */
double disk_account_available_bytes(const struct disk_account *account);
/* Returns the part of the disk that is not available, from 0 to 100. */
double disk_account_used_percent(const struct disk_account *account);
/* Returns the bytes that more work can take while it leaves the promised space and `percent` of the
 * disk. The result is negative if the disk is beyond that, and HUGE_VAL if its size is unknown. */
double disk_account_spare_bytes(const struct disk_account *account, enum disk_work work,
                                int percent);
/* Returns the used bytes that the account does not explain, such as other programs' files. */
int64_t disk_account_other_bytes(const struct disk_account *account);
/* Returns the time until producers are refused at the recent growth, or -1 beyond a year. */
int64_t disk_account_full_in_ms(const struct disk_account *account);
/* Returns true if two directories of one broker are known to share a disk. */
bool disk_account_is_shared(const struct disk_account *a, const struct disk_account *b);
