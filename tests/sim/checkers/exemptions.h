/* The exemptions: cases in which a checker or workload accepts what it would otherwise report. Each
 * could hide a bug, so the simulator counts its uses.
 *
 * A row has a name, an effect and a reason. EXCUSED counts violations that were found and accepted.
 * SKIPPED counts checks that were left out or weakened, whether or not they would have failed. A
 * periodic check counts each time that it runs.
 *
 * Most rows state what no system could promise. A LIMIT row excuses a limit of this product, and
 * links to the line that states it: in limits.md, or under "Known limits" in a module's README. The
 * links are relative to the root of the sources, and test_exemptions.py checks them.
 *
 * What an invariant itself allows, such as a retriable error or a time limit, is no exemption. */
#pragma once

#include <stdbool.h>

#define EXEMPTION_TABLE(X, LIMIT)                                                                  \
    /* Records, offsets and groups */                                                              \
    X(EARLY_RESPONSE_OFFSET, SKIPPED,                                                              \
      "With acks.one.early.response, a failover may reuse the offset of an acks=1 record.")        \
    X(EARLY_RESPONSE_LOSS, EXCUSED,                                                                \
      "With acks.one.early.response, a failover may lose an acks=1 record.")                       \
    X(RETRY_OF_LOST_BATCH, SKIPPED,                                                                \
      "The retry of an unacknowledged batch is stored again if no replica can read the batch.")    \
    X(ORDER_OF_LOST_RECORD, SKIPPED,                                                               \
      "A record is ordered only against those of its producer that a replica can still read.")     \
    X(EXPIRED_OWNER, EXCUSED,                                                                      \
      "A consumer without a recent heartbeat may not know that it has lost its partitions.")       \
    X(LOCK_OF_UNKNOWN_LEADER, SKIPPED,                                                             \
      "A share lock ends with its leader epoch, which changed during the request.")                \
    X(STALE_SHARE_LEADER, EXCUSED,                                                                 \
      "A replaced leader delivers acknowledged records until it learns of its successor.")         \
    X(ENDED_SHARE_SESSION, EXCUSED,                                                                \
      "A locked record was delivered again, but the session with the lock may have ended first.")  \
    X(UNANSWERED_SHARE_FETCH, EXCUSED,                                                             \
      "Each ShareFetch without a response may have counted towards the delivery limit.")           \
    LIMIT(UNSAVED_APPEND_TIME, EXCUSED, "broker/log/README.md#limit-unsaved-append-time",          \
          "A producer's period begins again if a replica crashed just after storing its batch.")   \
    /* The past of topics */                                                                       \
    X(ACTIVITY_OF_LOST_RECORDS, EXCUSED,                                                           \
      "An acknowledged record stays counted if it is lost, and another then takes its offset.")    \
    X(ACTIVITY_OF_OLD_DISK, EXCUSED,                                                               \
      "A restored copy of a stopped broker cannot know that the broker has run since.")            \
    /* Handovers */                                                                                \
    X(FAILED_SUCCESSOR, SKIPPED,                                                                   \
      "A successor that was replaced before it led has no log to check.")                          \
    X(SUCCESSOR_LOST_DATA, EXCUSED,                                                                \
      "A successor may lose its disk, a segment or unsynced writes after it has caught up.")       \
    X(REELECTED_TO_RECOVER, EXCUSED,                                                               \
      "A leader fails its waiting writes if its log is unconfirmed, or must be loaded from the "   \
      "store, in the new epoch.")                                                                  \
    LIMIT(CANCELLED_LEADER, EXCUSED, "broker/replica/README.md#limit-cancelled-leader",            \
          "A cancellation removes a new replica that leads at once if an original one is not in "  \
          "sync.")                                                                                 \
    /* Responses to clients */                                                                     \
    X(REPEATED_CREATE, EXCUSED,                                                                    \
      "The client or a forwarding broker may have sent CreateTopics twice.")                       \
    X(REPEATED_DELETE, EXCUSED,                                                                    \
      "The client or a forwarding broker may have sent DeleteTopics twice.")                       \
    X(STALE_TOPIC_LIST, EXCUSED,                                                                   \
      "A broker may not have learned yet that a topic was created or deleted.")                    \
    X(DELAYED_CREATE, EXCUSED,                                                                     \
      "An unanswered CreateTopics may arrive after the deletion of its topic.")                    \
    X(UNREGISTERED_BROKERS, EXCUSED,                                                               \
      "Until all brokers register, a replication factor is too high and their release unknown.")   \
    X(RESTORE_WITH_FULL_DISK, EXCUSED, "A restore is refused if a fault has filled a disk.")       \
    X(RETURNED_RECORDS, EXCUSED,                                                                   \
      "A follower needs the operator if an old disk brings back what all replicas had lost.")      \
    X(LAGGING_REPLICA, EXCUSED,                                                                    \
      "A follower or former leader returns OFFSET_OUT_OF_RANGE for an offset that it lacks.")      \
    X(STALE_HIGH_WATERMARK, EXCUSED,                                                               \
      "A follower, a former leader or a new leader may report an old high watermark.")             \
    X(TIMESTAMP_IN_LOST_RECORDS, SKIPPED,                                                          \
      "ListOffsets cannot find the timestamps of records that are listed as lost.")                \
    X(REMOTE_MAX_TIMESTAMP, EXCUSED,                                                               \
      "As in Kafka, the search for the largest timestamp covers only the local segments.")         \
    X(SEQUENCE_AFTER_LOSS, EXCUSED,                                                                \
      "Records that are listed as lost leave a gap in the sequence numbers of their producer.")    \
    X(SEQUENCE_AT_STALE_LEADER, EXCUSED,                                                           \
      "A replaced leader lacks the batches that its successor has accepted.")                      \
    X(STALE_TXN_COORDINATOR, EXCUSED,                                                              \
      "A replaced coordinator does not know the producer IDs that its successor has assigned.")    \
    X(LAST_PLACEHOLDER, EXCUSED,                                                                   \
      "A consumer needs a placeholder batch to reach the last stable offset if no batch follows.") \
    X(OBJECT_STORE_ERROR, EXCUSED,                                                                 \
      "A read fails with UNKNOWN_SERVER_ERROR if a fault has just failed a download of its "       \
      "partition.")                                                                                \
    X(READ_OF_DELETED_OBJECT, EXCUSED,                                                             \
      "A leader refers to an object until it reads that another broker has deleted it.")           \
    /* Replication and compaction */                                                               \
    X(ISR_LOST_SEGMENT, EXCUSED,                                                                   \
      "An ISR member whose segment was cut or removed lacks records until it has caught up.")      \
    X(ISR_LOST_DATA, EXCUSED,                                                                      \
      "An ISR member lacks records after a disk fault, lost unsynced writes or an unclean "        \
      "election.")                                                                                 \
    X(UNSYNCED_RECORDS, SKIPPED,                                                                   \
      "With flush.messages above 1, a record counts as stored before its fsync.")                  \
    X(DAMAGED_TAIL, SKIPPED,                                                                       \
      "The high watermark of a follower may fall when it truncates damage to fetch it again.")     \
    X(TRUNCATION_INTO_GAP, SKIPPED,                                                                \
      "A follower that truncates a loss in a compacted log may fall back to its last batch.")      \
    X(TRUNCATION_BELOW_LOCAL_START, EXCUSED,                                                       \
      "A tiered follower restarts its log if an excused loss includes all its local records.")     \
    X(RESTARTING_LOG, SKIPPED,                                                                     \
      "The high watermark of a replica without committed local records may fall.")                 \
    X(REPLACED_LOG, SKIPPED,                                                                       \
      "Before it serves anyone, an uncleanly elected leader may replace its log from the store.")  \
    X(PENDING_RESTORE, SKIPPED,                                                                    \
      "A topic that is being restored has no committed records until it opens to clients.")        \
    X(DAMAGED_REPLICA, SKIPPED,                                                                    \
      "The files of a damaged replica are checked once they have been repaired.")                  \
    X(BELOW_LOG_START, SKIPPED,                                                                    \
      "As in Kafka, a follower cannot find out where it diverged below the start of its leader.")  \
    X(ABSENT_SERVER, SKIPPED, "A server that never returns cannot catch up.")                      \
    X(UNSAVED_ELECTION, SKIPPED,                                                                   \
      "A sole voter that crashes before it saves its election may win the same epoch again.")      \
    X(PLACEHOLDER_BATCH, SKIPPED,                                                                  \
      "A placeholder has lost the fields of its producer, and a repair may have shortened it.")    \
    X(COMPACTED_BATCH, SKIPPED,                                                                    \
      "Replicas are compacted or pruned independently, so only batch headers are compared.")       \
    X(SEGMENT_SWAP, SKIPPED,                                                                       \
      "The files of a log are inconsistent while the cleaner swaps segments.")                     \
    LIMIT(                                                                                         \
        COMPACTION_PAST_REPLICA, EXCUSED, "common/docs/limits.md#limit-compaction-past-replica",   \
        "The cleaner waits neither for a new replica nor beyond log.cleaner.replica.timeout.ms.")  \
    X(DEFERRED_STATISTICS, SKIPPED,                                                                \
      "A deferred callback may still have to mark a replica or group as changed.")                 \
    /* Servers and the quorum */                                                                   \
    X(EXIT_AFTER_IO_ERROR, EXCUSED, "A server may exit after an I/O error.")                       \
    X(EXIT_WITH_HUNG_JOBS, EXCUSED, "A shutdown fails if it has to abandon jobs that hang.")       \
    LIMIT(EXIT_WITH_FULL_DISK, EXCUSED, "common/docs/limits.md#limit-exit-with-full-disk",         \
          "A start or a shutdown may fail on a full disk.")                                        \
    X(ABSTENTION, EXCUSED,                                                                         \
      "A node that has forgotten its vote gives it up by recording it for itself.")                \
    X(WIPED_QUORUM_STATE, SKIPPED,                                                                 \
      "A node whose disk was replaced has forgotten its votes and committed metadata.")            \
    X(WIPED_VOTER, SKIPPED,                                                                        \
      "A leader counts the records that a voter had synced before it lost its disk.")              \
    X(STALLED_LEASE, SKIPPED, "A stalled broker cannot notice the end of its lease.")              \
    X(CLOCK_DRIFT, EXCUSED,                                                                        \
      "A node measures a lease, a delay or an exposure with a clock that drifts.")                 \
    X(CONCURRENT_ISR_CHANGE, SKIPPED,                                                              \
      "A fencing or a waiting request may shrink an ISR in the event that replaces a broker.")     \
    X(NO_FAILOVER_EXPECTED, SKIPPED,                                                               \
      "No replica has to leave the ISR if all disks hang, or if a disk is only slow.")             \
    /* Unavoidable losses */                                                                       \
    X(UNCLEAN_ELECTION_LOSS, EXCUSED,                                                              \
      "A reported unclean election after a loss of data may lose records.")                        \
    LIMIT(UNCONSULTED_REPLICA, EXCUSED, "broker/replica/README.md#limit-unconsulted-replica",      \
          "A leader does without an offline log, or a silent one if its topic accepts losses.")    \
    LIMIT(FENCED_REPLICA, EXCUSED, "broker/replica/README.md#limit-fenced-replica",                \
          "If its topic accepts losses, an unclean election does without a fenced broker's log.")  \
    LIMIT(UNCONSULTED_STORE, EXCUSED, "broker/replica/README.md#limit-unconsulted-store",          \
          "If its topic accepts losses, a leader waits for its backup only for "                   \
          "remote.backup.election.timeout.ms.")                                                    \
    X(DAMAGED_RECOVERY_SOURCE, EXCUSED,                                                            \
      "A leader cannot recover while the replica that it copies has irreparable damage.")          \
    X(CONFLICTING_FOLLOWER, EXCUSED,                                                               \
      "A follower that reports a conflict keeps its records and stays out of the ISR.")            \
    X(DAMAGED_LEADER, EXCUSED,                                                                     \
      "A follower cannot catch up while it needs offsets that are damaged in the log of its "      \
      "leader.")                                                                                   \
    LIMIT(BLOCKED_RESTORE, EXCUSED, "broker/backup/README.md#limit-blocked-restore",               \
          "A restore waits while remote log metadata is reported as lost.")                        \
    LIMIT(                                                                                         \
        LOST_REMOTE_STATE, EXCUSED, "broker/backup/README.md#limit-lost-remote-state",             \
        "A follower cannot start after a remote segment that is lost, or whose metadata is lost.") \
    X(IRREPARABLE_DAMAGE, EXCUSED,                                                                 \
      "Reported damage remains if no replica has usable records, until the operator skips it.")    \
    LIMIT(DIFFERENT_COMPACTION, EXCUSED, "broker/log/README.md#limit-different-compaction",        \
          "Intact batches cannot repair a replica that was compacted to a different offset.")      \
    LIMIT(LATE_REPLICAS, EXCUSED, "broker/replica/README.md#limit-late-replicas",                  \
          "A leader on an old disk has misleading evidence, or its topic accepts losses.")         \
    X(LOST_LOG_START, EXCUSED, "If no replica has its first segments, a log starts after them.")   \
    LIMIT(RESTORED_SEGMENT, EXCUSED, "broker/backup/README.md#limit-restored-segment",             \
          "The simulator undoes damage in __remote_log_metadata that no replica can repair.")      \
    X(UNREADABLE_REPLICA, SKIPPED,                                                                 \
      "A replica whose segments were all removed has not given up its records by choice.")         \
    X(LOST_COMMITTED_SEGMENTS, SKIPPED,                                                            \
      "A replica whose segments with committed records were all removed has no copy to give up.")  \
    X(OPERATOR_ELECTION, EXCUSED,                                                                  \
      "A partition needs an operator if all its candidates have lost their log directory.")        \
    X(UNDELETE_UNCLEAN_ELECTION, SKIPPED,                                                          \
      "An unclean election may lose records, offsets or outcomes of the undeleted topic.")         \
    X(UNTRACKED_RESTORE, SKIPPED,                                                                  \
      "An unclean election may lose new records of a restored topic that is about to be deleted.") \
    X(UNDELETE_DISK_FAULT, EXCUSED,                                                                \
      "A deleted topic is not replicated, so a fault of its disks may cost it records.")           \
    /* The consequences of such a loss (excused_losses.h) */                                       \
    X(LOST_OFFSETS, SKIPPED, "The offsets of an excused loss have no records, or other ones.")     \
    X(MIRROR_REPORT_CLOCK, SKIPPED,                                                                \
      "The age of a mirror's report is wrong until the next one if the clocks disagree or jump.")  \
    X(LOST_GROUP_STATE, SKIPPED,                                                                   \
      "A group returns to an older state if its partition of __consumer_offsets has had a loss.")  \
    X(LOST_TXN_STATE, SKIPPED,                                                                     \
      "A transactional ID loses its epoch and outcomes with its partition of "                     \
      "__transaction_state.")                                                                      \
    X(LOST_TXN_RECORDS, SKIPPED,                                                                   \
      "A partition that may have lost markers does not show the outcomes of its transactions.")    \
    X(LOST_SHARE_STATE, SKIPPED,                                                                   \
      "A share group's progress does not survive a loss of its state, or a diverged partition.")   \
    X(HANGING_TRANSACTION, EXCUSED,                                                                \
      "The operator aborts a transaction whose marker or coordinator state was lost.")             \
    X(BACKUP_OF_LOSS, SKIPPED,                                                                     \
      "A topic with an excused loss is not restored, because the result is unknown.")              \
    /* Tiered storage and backups */                                                               \
    X(UNSEEN_REMOTE_METADATA, SKIPPED,                                                             \
      "A broker may have read remote log metadata that the checker has not seen yet.")             \
    X(UNTRACKED_UPLOAD, SKIPPED,                                                                   \
      "The checker has no committed batches of topics that are deleted or elected uncleanly.")     \
    X(LOST_LEADER_EPOCHS, EXCUSED,                                                                 \
      "A replica has 30 s to recover lost leader epochs, unless their metadata is lost too.")      \
    X(UNKNOWN_REMOTE_EPOCH, SKIPPED,                                                               \
      "Remote records cannot be compared until their replica has recovered their leader epochs.")  \
    X(UNKNOWN_DAMAGED_EPOCH, SKIPPED,                                                              \
      "A damaged record whose leader epoch is unknown cannot be compared until it is repaired.")   \
    X(LOST_FIRST_LOCAL_SEGMENT, EXCUSED,                                                           \
      "A replica whose local segment was removed has to restore it only after the last fault.")    \
    X(REPLACED_UPLOADER, SKIPPED,                                                                  \
      "After its leader epoch, a broker need not keep the records of its damaged upload.")         \
    X(BORROWED_SEGMENT, EXCUSED,                                                                   \
      "The objects of a restored segment belong to the source cluster.")                           \
    LIMIT(OVERLAPPING_SEGMENTS, EXCUSED, "broker/backup/README.md#limit-overlapping-segments",     \
          "Retention by size does not count a segment that overlaps one of another leader.")       \
    X(UPLOAD_OF_DEAD_BROKER, SKIPPED,                                                              \
      "For ten minutes, a dead broker counts as paused and may continue its upload.")              \
    X(UNFINISHED_UPLOAD, EXCUSED,                                                                  \
      "A delayed record could finish an upload, so it stays until another one replaces it.")       \
    LIMIT(LATE_OBJECT, EXCUSED, "broker/backup/README.md#limit-late-object",                       \
          "No broker can know of an object that arrives after its request has failed.")            \
    X(SILENT_OBJECT_DAMAGE, EXCUSED,                                                               \
      "A broker cannot report a flipped bit in an object that it has not read.")                   \
    X(REPORTED_OBJECT_LOSS, EXCUSED,                                                               \
      "No replica can replace an object that is reported as lost, so the test restores it.")       \
    X(DISABLED_TIERING, SKIPPED,                                                                   \
      "Turning tiering off deletes remote records that are inside retention.")                     \
    X(SHARED_KEY, EXCUSED,                                                                         \
      "Clusters with one prefix share the owner object and the keys that test the store.")         \
    X(DISCARDED_BACKUP, SKIPPED,                                                                   \
      "A backup is deleted with its topic, or when tiering is turned off.")                        \
    LIMIT(UNRECORDED_DELETION, EXCUSED, "broker/backup/README.md#limit-unrecorded-deletion",       \
          "Segments whose deletion reached neither the disk nor the store are reported as lost.")  \
    X(REMOVED_TARGET, SKIPPED, "Removing a topic's backup target is a confirmed erasure.")         \
    X(PURGED_POINT, EXCUSED, "A purge gives up restore points before they expire.")                \
    X(SUPERSEDED_VALUE, EXCUSED, "Thinning may drop values that compaction has superseded.")       \
    LIMIT(EMPTY_DESCRIPTION, EXCUSED, "broker/backup/README.md#limit-empty-description",           \
          "Brokers may not find a deleted topic's description if it has no segment.")              \
    LIMIT(SILENT_ORIGINAL, EXCUSED, "common/docs/limits.md#limit-silent-original",                 \
          "A copy with the same addresses takes the lease that its original has not renewed.")     \
    LIMIT(NO_SPACE_TO_REJOIN, EXCUSED, "common/docs/limits.md#limit-no-space-to-rejoin",           \
          "A drained follower stays out of an ISR that can spare it if its disk is nearly full.")  \
    LIMIT(FULL_WITHOUT_BACKLOG, EXCUSED, "broker/controller/README.md#limit-full-without-backlog", \
          "Other data may keep a disk full that has freed all but its active segments.")           \
    X(BACKUP_UNCLEAN_ELECTION, SKIPPED,                                                            \
      "After an unclean election, only an earlier restore point may have reported records.")       \
    X(OBJECT_REMOVED_BY_FAULT, EXCUSED, "A backup may name an object that a fault has removed.")   \
    X(EXPOSURE_OF_RESTORE_MARKER, SKIPPED,                                                         \
      "A transaction marker that a restore wrote counts only from when this process had it.")      \
    /* Self-healing */                                                                             \
    X(STUCK_PARTITION, SKIPPED,                                                                    \
      "No replica can move or catch up without a working leader and remote log metadata.")         \
    X(BLOCKED_GOAL, EXCUSED, "A goal that is reported as blocked or waiting need not be reached.") \
    X(EMPTY_NEW_BROKER, EXCUSED,                                                                   \
      "A new broker may stay empty if there are few replicas, or if a partition is stuck.")        \
    X(STALLED_MOVE, SKIPPED,                                                                       \
      "An old move may copy nothing any more, and does not count towards the limit of moves.")     \
    X(NEW_REASON_TO_MOVE, EXCUSED,                                                                 \
      "A new request or a new failure of the broker may repeat a cancelled move.")                 \
    X(UNMEASURED_MOVE, SKIPPED,                                                                    \
      "The rate is checked only during faults, for a known size and without a restart.")           \
    X(UNDELETE_ON_DRAINED_BROKER, EXCUSED,                                                         \
      "An undeleted replica returns where its files are, and is then drained again.")

enum exemption {
#define X(name, ...) EXEMPT_##name,
    EXEMPTION_TABLE(X, X)
#undef X
        EXEMPTIONS
};

/* Counts one use. The counts cover all runs of the process, and never affect a run. */
void exemption_count(enum exemption exemption);

/* Returns `applies`, and counts a use if it is true. Test for the violation first, as in
 * `if (is_violated && !exempt(EXEMPT_NAME, has_reason))`. */
static inline bool exempt(enum exemption exemption, bool applies)
{
    if (applies) {
        exemption_count(exemption);
    }
    return applies;
}

/* Prints one line with the count of each exemption that was used. */
void exemptions_print_counts(void);
/* Prints a line for every exemption, with its count, effect, reason and any link. */
void exemptions_print_table(void);
