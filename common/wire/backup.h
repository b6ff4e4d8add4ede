/* The constants of schema/describe_backup.msg and schema/backup_description.msg. */
#pragma once

#include "common/base/prelude.h"

enum backup_section {
    BACKUP_CLUSTERS,
    BACKUP_TOPICS,
    BACKUP_PARTITIONS,
    BACKUP_GROUPS,
    BACKUP_ACLS,
    BACKUP_QUOTAS,
    BACKUP_ROWS,
    BACKUP_DYNAMIC_DEFAULTS,
    BACKUP_CHECKPOINT,
    BACKUP_SECTIONS
};

enum backup_problem_kind {
    BACKUP_GAP, /* The description has no segment for some offsets. */
    BACKUP_MISSING,
    BACKUP_DAMAGED,
    BACKUP_FOREIGN, /* The object belongs elsewhere, or has an unknown format. */
    BACKUP_NO_POINT /* The backup history begins after the requested time. */
};

/* What the segments had when a leader found no description. The highest value that applies counts.
 */
enum backup_unread_records {
    UNREAD_IN_LOG,
    UNREAD_RELEASED, /* Records that only earlier points had. */
    UNREAD_LOST      /* Records that the log had lost, so only a purge removes the segments. */
};

/* Why a generation of restore points has ended. */
enum backup_archive_cause {
    ARCHIVE_NONE,
    ARCHIVE_FULL,            /* It had many points. The next one has the same records. */
    ARCHIVE_COMPACTED,       /* For the first time, or with other settings. */
    ARCHIVE_COMPACTED_AGAIN, /* Only these archives are thinned out. */
    ARCHIVE_DIVERGED /* The next one lacks some of its offsets, or has other records there. */
};

enum backup_config_origin {
    BACKUP_CONFIG_UNMARKED, /* The topic's own, in a list that has no inherited settings. */
    BACKUP_CONFIG_OWN,
    BACKUP_CONFIG_INHERITED
};

/* The access to a resource without ACLs. */
enum backup_access {
    BACKUP_ACCESS_UNKNOWN,   /* The description is not intact, or 0.10.0 wrote it. */
    BACKUP_ACCESS_UNCHECKED, /* There is no authorizer. */
    BACKUP_ACCESS_ALLOWED,   /* By allow.everyone.if.no.acl.found. */
    BACKUP_ACCESS_DENIED
};

/* How a restored topic gets its segments by default. */
enum backup_transfer {
    BACKUP_TRANSFER_BORROW, /* With remote.log.copy.disable=true. */
    BACKUP_TRANSFER_TAKE_OVER,
    BACKUP_TRANSFER_DOWNLOAD
};

/* The result of a leader's periodic check of its backup, in DescribeStatistics. Later is worse. */
enum backup_check_state {
    BACKUP_STATE_PASSED,
    BACKUP_STATE_PENDING, /* The leader is new. */
    BACKUP_STATE_OVERDUE, /* The store has failed, or the last check is too old. */
    BACKUP_STATE_DAMAGED  /* An object that a restore point needs is missing or damaged. */
};

/* A check needs the right to list objects, which tiering without a backup target does not. */
static inline bool backup_check_needs_attention(enum backup_check_state state, int64_t target_ms)
{
    return state == BACKUP_STATE_DAMAGED || (state == BACKUP_STATE_OVERDUE && target_ms > 0);
}

enum backup_outcome { BACKUP_OUTCOME_UNKNOWN, BACKUP_OUTCOME_COMMIT, BACKUP_OUTCOME_ABORT };

enum { BACKUP_MAX_PROBLEMS = 20, BACKUP_EARLIER_PURGES_MAX = 8 };

/* As the id of a backup checkpoint: no saved offsets are old enough, so the groups start again. */
enum { BACKUP_NO_CHECKPOINT = -1 };
