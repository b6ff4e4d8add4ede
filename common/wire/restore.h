/* The constants of schema/restore_topic.msg and schema/describe_restores.msg. */
#pragma once

/* What to restore of a partition with a gap, or with a missing, damaged or foreign object. The last
 * two also accept an older description, and leave a partition empty if it has no intact one. */
enum restore_gap_policy {
    RESTORE_GAP_FAIL,
    RESTORE_GAP_KEEP_BEFORE, /* The records before the first problem. */
    RESTORE_GAP_KEEP_AFTER   /* The records after the last one. */
};

/* Clients can use the topic only in the last state. */
enum restore_state { RESTORE_RECORDS, RESTORE_OFFSETS, RESTORE_DONE };

enum { RESTORE_LISTED_TRANSACTIONS = 20 };
