/* A snapshot of the cluster's state, as plain data. This module does no I/O.
 *
 * A model starts as a mutable draft with one owner (draft.h). After model_freeze() it is immutable
 * and shared by reference counting. All of its memory, including strings, is in its own arena.
 * This header has the objects that every cluster has, and then their functions. Each further
 * subject of the core, such as tiered storage, has a header of its own in this folder. The
 * console's features add their own members through facts.h.
 *
 * Any int64_t count or offset may be a sentinel (sentinels.h). Timestamps are Unix time in
 * milliseconds.
 *
 * Ordering: brokers are sorted by id, topics by name (internal topics last), groups by name and
 * partitions by index. Replicas are in assignment order, so the first is the preferred leader.
 *
 * field_row.h explains ROW(), which says how a member is recorded. */
#pragma once

#include "common/base/uuid.h"
#include "common/wire/kafka_constants.h"
#include "common/wire/state_topic.h"
#include "console/base/sentinels.h"
#include "console/base/sparkline.h"
#include "console/core/snapshot/field_row.h"

enum { MODEL_NO_BROKER = -1, MODEL_DEFAULT_MAX_BYTES = 512 << 20 };

/* The last member of an object to which features add their own (facts.h). */
#define FACTS_ROOM(size_bytes) alignas(int64_t) unsigned char facts[size_bytes]

enum model_trend { MODEL_STEADY, MODEL_GROWING, MODEL_SHRINKING };

/* A consumer group's status on one partition, from best to worst. It is evaluated over a sliding
 * window of samples, as in Burrow. */
enum model_progress {
    MODEL_PROGRESS_UNKNOWN,
    MODEL_KEEPS_UP,
    MODEL_STOPPED,      /* The partition has lag, no assigned member and no observed commit. */
    MODEL_FALLS_BEHIND, /* The group commits, but its lag keeps growing. */
    MODEL_REWOUND,      /* The committed offset, or the member's position, moved backwards. */
    /* The group has lag and has not committed for much longer than usual, although it is active:
     * the partition has a consumer, or the group is rebalancing. */
    MODEL_STALLED,
    MODEL_BLOCKED,     /* The group is waiting at the first offset of an open transaction. */
    MODEL_BELOW_START, /* Records were deleted before the group consumed them. */
    MODEL_BEYOND_END,  /* The committed offset is above the high watermark. */
    MODEL_NOT_READY    /* Only of a whole group: its members get no work (group_obstacle.h). */
};

/* The outcome of the latest attempt to fetch one category of cluster data, such as offsets or
 * groups. */
enum model_state { MODEL_UNREAD, MODEL_READ, MODEL_FAILED, MODEL_UNAUTHORIZED };

/* A category of data, which parts.h describes. Recordings store its number, which therefore never
 * changes. The numbers that are missing here belong to features. */
enum model_part_id {
    MODEL_CLUSTER,  /* Brokers, topics, leaders and ISRs. */
    MODEL_CONFIGS,  /* Each topic's min.insync.replicas and replication throttle. */
    MODEL_SETTINGS, /* All configs of the displayed topics and brokers. */
    MODEL_OFFSETS,  /* Log start offsets, log end offsets and high watermarks. */
    MODEL_GROUPS,   /* The list of consumer groups. */
    MODEL_MEMBERS,  /* Group members and committed offsets. */
    MODEL_LOG_DIRS, /* Log directories and replica sizes. */
    MODEL_QUORUM,
    MODEL_REASSIGNMENTS, /* Partition reassignments in progress. */
    MODEL_USERS,         /* SCRAM credentials. */
    MODEL_ACLS,
    MODEL_QUOTAS,
    MODEL_TRANSACTIONS, /* The list of all transactional ids. */
    MODEL_HEALING = 14,
    MODEL_POLICIES = 16,
    MODEL_SET_ASIDE = 18, /* The list of set-aside items. */
    MODEL_LINKS,          /* All links between the nodes, including those that work. */
    MODEL_SHARED = 23,    /* The changes, mutes and notes that consoles have stored. */
    MODEL_PART_COUNT = 24 /* Including the numbers that are still free. */
};

/* Health conditions, most severe first. Each has a row in health_conditions.c. The numbers are
 * never stored, so a new condition can be inserted anywhere. The conditions of features have the
 * numbers after the last, so use HEALTH_EACH and health_precedes() where the order matters. */
enum model_reason_id {
    MODEL_REASON_NONE,
    MODEL_REASON_UNREACHABLE, /* No broker responds, so the cluster snapshot is stale. */
    MODEL_REASON_OFFLINE,     /* Partitions have no leader. */
    MODEL_REASON_UNDER_MIN_ISR,
    MODEL_REASON_WRITES_BLOCKED, /* Partitions stay on full or hung disks. */
    MODEL_REASON_NO_QUORUM,
    MODEL_REASON_CONFLICT,     /* Followers keep committed records that their leader lacks. */
    MODEL_REASON_UNREPAIRABLE, /* Damaged ranges have no intact copy within reach. */
    MODEL_REASON_LEADER_RECOVERY,
    MODEL_REASON_DIR_FAILED,
    MODEL_REASON_MISSING, /* Brokers have replicas assigned but are not in the metadata. */
    MODEL_REASON_FENCED,
    MODEL_REASON_UNRESPONSIVE, /* Brokers are listed as up but do not respond. */
    MODEL_REASON_METADATA_LAG,
    MODEL_REASON_DISK_FULL,
    MODEL_REASON_SLOW_BROKER,
    MODEL_REASON_SLOW_DISK,
    MODEL_REASON_SLOW_FOLLOWER, /* Brokers lag as followers, but are still in the ISR. */
    MODEL_REASON_LINK_DOWN,
    MODEL_REASON_AT_MIN_ISR, /* Under-replicated partitions are exactly at min ISR. */
    MODEL_REASON_OUT_OF_SYNC,
    MODEL_REASON_REPAIRING, /* Damaged ranges are being copied from other replicas. */
    MODEL_REASON_VOTER_UNRESPONSIVE,
    MODEL_REASON_VOTER_BEHIND,
    MODEL_REASON_CERTIFICATE, /* TLS certificates are near their expiry. */
    MODEL_REASON_DIR_FULL,
    MODEL_REASON_REMOTE_STORAGE, /* Brokers cannot use the object store or its metadata. */
    MODEL_REASON_TIERING,        /* Partitions fail to copy or delete remote segments. */
    MODEL_REASON_HANGING, /* Transactions are open in a partition, but no coordinator owns them. */
    /* From here on, a condition does not hold up a restart or a change in batches. */
    MODEL_REASON_FEW_REPLICAS, /* Internal topics have fewer replicas than they should. */
    MODEL_REASON_UNSAFE_CLEANUP,
    MODEL_REASON_LOST_RECORDS,
    MODEL_REASON_SECOND_CLUSTER,
    MODEL_REASON_ADDRESS_SHARED,
    MODEL_REASON_START_FAILS, /* It holds up only the restart of that node. */
    MODEL_REASON_STORES_REFUSED,
    MODEL_REASON_TWO_VOTERS,
    MODEL_REASON_SPACE_WAIT, /* Moves or restores do not fit on a disk. */
    MODEL_REASON_CLOCK,      /* The wall clocks of nodes are in doubt. */
    MODEL_REASON_CLOCK_UNCONFIRMED,
    MODEL_REASON_OLD_CRL,
    MODEL_REASON_OPEN_ROTATION,
    MODEL_REASON_RETIRED_HOST,
    MODEL_REASON_LIMIT_EXHAUSTED,
    MODEL_REASON_WRITES_FAIL,
    MODEL_REASON_LOOP_FULL,
    MODEL_REASON_DISK_AT_LIMIT,
    MODEL_REASON_FILE_DESCRIPTORS,
    MODEL_REASON_TOPIC_MEMORY,
    MODEL_REASON_REMOTE_READS,
    MODEL_REASON_DEAD_LETTERS,
    MODEL_REASON_AUDIT_LINES,
    MODEL_REASON_SCRUB_STALLED,
    MODEL_REASON_COMPACTION_WAIT,
    MODEL_REASON_COMPACTION_STALLED,
    /* This condition and those below are informational and do not degrade the cluster's health. */
    MODEL_REASON_GROUP_OUTAGE, /* Groups are blocked by one of the conditions above. */
    MODEL_REASON_HEALING,      /* The controller moves replicas, proposes to, or cannot. */
    MODEL_REASON_GROUP_BEHIND,
    MODEL_REASON_FLOODING, /* A client dominates a busy broker (clients.h). */
    MODEL_REASON_RECENT_FAILURES,
    MODEL_REASON_WRITES_TIME_OUT,
    MODEL_REASON_WRITES_REJECTED,
    MODEL_REASON_ACCESS_DENIED,
    MODEL_REASON_QUOTA_STARVES,
    MODEL_REASON_UNSUPPORTED_REQUESTS,
    MODEL_REASON_FAILED_LOGINS,
    MODEL_REASON_ACKS_ONE_AT_RISK, /* Topics refuse their acks=1 writes while a replica is down. */
    MODEL_REASON_IDLE,             /* Brokers are evacuated or empty. */
    MODEL_REASON_NOT_PREFERRED,
    MODEL_REASON_THROTTLED, /* Topics have a replication throttle. */
    MODEL_REASON_REASSIGNING,
    MODEL_REASON_DAMAGE_FOUND,
    MODEL_REASON_EXPIRY_DELAYED,
    MODEL_REASON_NO_RACK,
    MODEL_REASON_GROUP_CATCHING_UP,
    MODEL_REASON_GROUP_IDLE,
    MODEL_REASON_UNREAD,
    MODEL_REASON_COUNT = 128 /* Including the numbers for the conditions of features. */
};

struct model_part {
    enum model_state state ROW(1, FIELD_BOUNDED, .max = MODEL_UNAUTHORIZED);
    int64_t read_ms ROW(2, FIELD_TIME); /* Time of the last successful response, or 0. */
    const char *error ROW(3);           /* Why the latest request failed, or NULL. */
    bool is_unsupported ROW(4);         /* That error is only that a broker lacks the API. */
};

/* A replica as DescribeLogDirs reports it. */
struct model_dir_replica {
    const char *topic ROW(0, FIELD_NAME, TOPIC, OUTPUT("topic", TEXT, "topic", "The topic"));
    int32_t partition ROW(0, OUTPUT("partition", ID, "partition", "The partition"));
    /* This is the incomplete copy of a replica in another directory. */
    bool is_future ROW(0, JSON("future", FLAG,
                               "True for the incomplete copy of a replica in another directory"));
    int64_t size_bytes ROW(0, OUTPUT("size_bytes", BYTES, "size", "The replica's size"));
    int64_t offset_lag ROW(0, JSON("offset_lag", COUNT, "The lag that DescribeLogDirs reports"));
};

struct model_dir {
    const char *path ROW(1, FIELD_NAME, HASHED("dir"));
    /* The Kafka error name if the directory is offline, else NULL. */
    const char *error ROW(2, PUBLIC);
    int64_t size_bytes ROW(3);
    int64_t total_bytes ROW(4);
    int64_t usable_bytes ROW(5);
    int64_t replicas ROW(6);
    int64_t future ROW(7); /* Future replicas, being moved here from another log directory. */
    bool cordoned ROW(8);  /* The directory receives no new replicas (KIP-1066). */
    /* The replicas, sorted by name (see dir_contents.h). NULL unless poll_scope.dir_contents asks
     * for them. They are not recorded. */
    struct model_dir_replica *contents;
    int content_count;
    /* See damage.h. NULL if the broker does not report it. */
    struct dir_integrity *integrity ROW(9);
    struct disk_account *account ROW(20); /* Likewise. Read it with model_dir_account(). */
    struct disk_load *load ROW(21);       /* Likewise. */
};

/* What the loss of some nodes would do, as outage.h predicts it. The numbers count partitions. */
struct model_impact {
    int64_t offline;
    int64_t unclean;    /* An out-of-sync replica would become the leader. */
    int64_t unwritable; /* They would stay online, but writes would fail. */
    int64_t unknown;    /* The effect depends on a min.insync.replicas that is unknown. */
    int64_t certain;    /* They are affected even if the unresponsive brokers are running. */
    bool loses_quorum;
};

struct model_broker {
    int32_t id ROW(1);
    const char *host ROW(2, HASHED("host")); /* NULL if the broker appears only in replica lists. */
    int32_t port ROW(3);
    const char *rack ROW(4, HASHED("rack")); /* NULL if broker.rack is not set. */
    bool alive ROW(5);                       /* Listed in the metadata and not fenced. */
    bool fenced ROW(6);                      /* Listed as fenced (DescribeCluster v2, KIP-1073). */
    /* The broker responds to DescribeStatistics, so values that Kafka lacks can be known. */
    bool reports_statistics ROW(7);
    /* The end of a report that confirm_partitions() has yet to apply, or 0. */
    int64_t confirmed_ms ROW(0, FIELD_LOCAL);
    /* When the broker stopped responding to the console, or 0. This is separate from `alive`
     * because a cluster without a quorum keeps listing dead brokers. */
    int64_t unresponsive_since_ms ROW(8, FIELD_TIME);
    int64_t leaders;     /* Number of partitions that the broker leads. */
    int64_t replicas;    /* Number of replicas that the broker hosts. */
    int64_t out_of_sync; /* Replicas outside the ISR, excluding those being added. */
    int64_t leaderless;  /* Those of them whose partition has no leader to catch up with. */
    /* Partitions with several replicas that the broker leads or is the preferred leader of. */
    int64_t leader_roles;
    /* True if the broker is up but evacuated (it only follows) or empty (it has no replicas),
     * although the cluster has enough partitions for every broker. */
    bool idle;
    bool is_drained; /* The cluster, or else this user's change journal, has a drain of it. */
    struct model_impact stop; /* The impact of losing this broker now. */
    int64_t size_bytes ROW(9, MODEL_UNKNOWN);    /* Total size of the broker's logs. */
    int64_t total_bytes ROW(10, MODEL_UNKNOWN);  /* Disk capacity (DescribeLogDirs v4). */
    int64_t usable_bytes ROW(11, MODEL_UNKNOWN); /* Free disk space. */
    struct model_dir *dirs ROW(12);              /* Log directories, in response order. */
    int dir_count;
    /* When the directories and all sizes were read, or 0. */
    int64_t dirs_read_ms ROW(13, FIELD_TIME);
    struct broker_status *status ROW(14);       /* May be NULL. Read it with broker_status_of(). */
    struct set_aside_report *set_aside ROW(20); /* Likewise, with set_aside_report_of(). */
    /* Since when other leaders would relieve this broker of much traffic, or 0. Once that has
     * lasted, its share of the cluster's traffic; otherwise 0. See leader_traffic.h. */
    int64_t overloaded_since_ms;
    int64_t overload_percent ROW(30, FIELD_BOUNDED, .max = 100);
    struct sparkline recent_rates; /* The sum over the partitions that it leads. */
};

/* A follower is considered unresponsive if the console's last reading of its log end offset is this
 * much older than that of the leader. */
enum { MODEL_UNRESPONSIVE_MS = 4000 };

/* A replica's replication progress, computed from several cluster snapshots
 * (rate_and_lag_trends.h). */
struct model_replica_progress {
    /* Time lag: how long ago the leader's log ended where this replica's log ends now. */
    int64_t lag_ms ROW(1, MODEL_UNKNOWN);
    /* When the leader last saw the replica caught up, or 0 if the leader does not report it. */
    int64_t caught_up_ms ROW(2, FIELD_TIME);
    enum model_trend lag_trend ROW(3, FIELD_BOUNDED, .max = MODEL_SHRINKING);
    /* When the replica was last seen well behind while in the ISR, or 0 if not recently, and the
     * partition's leader at that time. */
    int64_t behind_ms ROW(6, FIELD_TIME);
    int32_t behind_leader;
    /* When the replica's size was last fetched. It is 0 unless a reassignment is adding the
     * replica. */
    int64_t size_ms ROW(4, FIELD_TIME);
    /* Growth of a replica being added, in bytes per second. */
    int64_t size_rate ROW(5, MODEL_UNKNOWN);
};

struct model_replica { /* Keep this struct small: large clusters have many replicas. */
    int32_t broker ROW(1, MODEL_NO_BROKER);
    bool in_sync ROW(2);
    bool offline ROW(3);
    bool adding ROW(4); /* A reassignment in progress is adding this replica. */
    /* Nonzero if the replica is new but not listed as being added. Metadata and the reassignment
     * list are read at different times and from different nodes, so the ISR may not include it yet.
     * The value is the number of reassignment listings for which that is still tolerated. */
    uint8_t added ROW(5, FIELD_BOUNDED, .max = UINT8_MAX);
    bool removing ROW(6); /* A reassignment in progress will remove this replica. */
    bool eligible ROW(7); /* An eligible leader replica (KIP-966). */
    /* True if end_offset is only a lower bound. It was inferred from the high watermark, which
     * every ISR member must have reached. */
    bool end_is_lower_bound ROW(8);
    bool caught_up ROW(9); /* The follower has no lag, so it needs no `progress`. */
    /* It is in the ISR and has recently lagged, and its broker is called slow. */
    bool is_slow ROW(14);
    bool reported;  /* The partition's reporter keeps end_offset up to date. It is not recorded. */
    uint8_t dir_number; /* 1 for its broker's first log directory, or 0 if unknown. Likewise. */
    int64_t end_offset ROW(10, MODEL_UNKNOWN); /* The log end offset. */
    /* When end_offset was sampled, or 0. See model_sampled_ms(). */
    int64_t sampled_ms ROW(11, FIELD_SAMPLE_TIME);
    /* Of the local log, without remote segments (tiering.h). */
    int64_t size_bytes ROW(12, MODEL_UNKNOWN);
    /* The replica's time lag and copy rate, or NULL. Read it with
     * model_replica_progress_of(). */
    struct model_replica_progress *progress ROW(13);
};

struct model_topic;

/* The state of one partition. Its produce rate is in records per second times 1000, and is
 * MODEL_UNKNOWN until the partition has been polled often enough to compute it. */
struct model_partition {
    const struct model_topic *topic;
    int32_t partition ROW(1);
    int32_t leader ROW(2, MODEL_NO_BROKER);     /* MODEL_NO_BROKER if the partition is offline. */
    int64_t leader_epoch ROW(3, MODEL_UNKNOWN); /* MODEL_UNKNOWN if the broker did not report it. */
    int64_t log_start_offset ROW(4, MODEL_UNKNOWN);
    int64_t high_watermark ROW(5, MODEL_UNKNOWN);
    int64_t stable_offset ROW(6, MODEL_UNKNOWN);  /* The last stable offset (LSO). */
    int64_t sampled_ms ROW(7, FIELD_SAMPLE_TIME); /* See model_sampled_ms(). */
    int64_t rate_milli ROW(8, MODEL_UNKNOWN);     /* The produce rate. */
    /* Bytes per second from producers and to consumers, if the leader reports them. */
    int64_t bytes_in_per_s ROW(9, MODEL_UNKNOWN);
    int64_t bytes_out_per_s ROW(10, MODEL_UNKNOWN);
    /* The counters behind those rates, and the leader that reported them and the offsets with
     * DescribeStatistics, or MODEL_NO_BROKER. They are not recorded. */
    int64_t bytes_in ROW(0, MODEL_UNKNOWN);
    int64_t bytes_out ROW(0, MODEL_UNKNOWN);
    int32_t reporter ROW(0, MODEL_NO_BROKER);
    /* A feature's facts about it show a fault or unfinished work, so its topic is not idle. */
    bool needs_attention;
    int64_t found_for_ms; /* The timestamp that was last looked up with ListOffsets, or 0. */
    /* The offset that ListOffsets returned for the timestamp found_for_ms, or MODEL_NONE. */
    int64_t found_offset;
    struct model_replica *replicas ROW(12);
    int replica_count;
    /* Estimated stored bytes per new offset, or 0 if unknown. */
    int32_t record_bytes ROW(11, FIELD_BOUNDED, .max = INT32_MAX);
    struct partition_tiering *tiering ROW(13); /* May be NULL. Read it with tiering_of(). */
    struct sparkline recent_rates;     /* Of rate_milli. Empty while the topic is idle. */
    FACTS_ROOM(16);
};

/* The last lookup of a topic's newest record; read it with topic_usage_idle(). Its times are
 * recorded as numbers, because an age changes in each poll. */
struct newest_record {
    int64_t requested_ms ROW(1, FIELD_QUANTITY); /* Unix time, or 0 before the first lookup. */
    int64_t end_offset_sum ROW(2);               /* The sum of the high watermarks at that time. */
    int64_t timestamp_ms ROW(3, FIELD_QUANTITY); /* The largest in the responses, or MODEL_NONE. */
    int64_t missing_count ROW(4); /* The partitions whose timestamp has not arrived. */
    /* The Unix time after which no partition without records was written, or 0 if none said so. */
    int64_t empty_since_ms ROW(5, FIELD_QUANTITY);
    bool lacks_empty_since ROW(6); /* The leader of such a partition does not report that time. */
    bool was_empty ROW(7);         /* The whole topic had no records. */
};

struct model_topic {
    const char *name ROW(1, FIELD_NAME, TOPIC);
    struct uuid id ROW(2);
    bool internal ROW(3);
    const char *error ROW(4, PUBLIC); /* The topic's error in the Metadata response, or NULL. */
    bool denied ROW(5);
    int64_t min_insync ROW(6, MODEL_UNKNOWN); /* The topic's min.insync.replicas. */
    /* Its retention.ms and retention.bytes; MODEL_NONE if that limit deletes nothing. */
    int64_t retention_ms ROW(12, MODEL_UNKNOWN);
    int64_t retention_bytes ROW(13, MODEL_UNKNOWN);
    struct newest_record newest_record ROW(14);
    struct sparkline recent_rates; /* The sum over its partitions. */
    bool unclean_election ROW(9);  /* Its unclean.leader.election.enable; false if unknown. */
    bool is_tiered ROW(10);        /* Its remote.storage.enable; false if unknown. */
    bool throttled ROW(7);         /* The topic has throttled replicas configured. */
    /* The leader and the follower list of those replicas; NULL if empty, and in recordings. */
    const char *throttled_replicas[2];
    /* The configs that are set on the topic. NULL unless poll_scope.topic_settings has asked for
     * them, and in recordings. */
    struct model_settings *overrides;
    /* Derived: the replication factor to which an internal topic should be raised, or 0. */
    int advised_replicas;
    bool ignores_adding_replicas; /* Derived: a copy of model_healing's. */
    /* Its cleanup.policy, retention.ms and retention.bytes; NULL unless state_topics.h needs them.
     * The two masks have one bit per enum cleanup_setting. */
    const char *cleanup[CLEANUP_SETTINGS];
    int inherited_cleanup;
    int unsafe_cleanup ROW(11); /* Derived: the settings that can delete the cluster's own state. */
    bool responds_early ROW(17); /* Its acks.one.early.response; false if unknown. */
    /* When a broker last listed it for its acks=1 writes and its minimum ISR, or 0. */
    int64_t acks_one_read_ms ROW(18, FIELD_TIME);
    bool has_acks_one_at_risk; /* Derived: it refuses those writes while one replica is down. */
    /* All partitions are reported and in sync, without traffic, lag or a failure. trends_update()
     * sets this, and model_change_topic() clears it. */
    bool is_idle;
    int idle_not_preferred; /* If so, the partitions that their preferred replica does not lead. */
    bool muted ROW(30);     /* An operator has silenced the reports about its traffic. */
    struct model_partition *partitions ROW(8);
    int partition_count;
    FACTS_ROOM(48);
};

/* Returns how many of the topic's partitions a search for traffic, lag or faults must visit. */
static inline int model_active_count(const struct model_topic *t)
{
    return t->is_idle ? 0 : t->partition_count;
}

struct model_assigned {
    const char *topic ROW(1, FIELD_NAME, TOPIC, JSON("topic", TEXT, "The topic"));
    int32_t partition ROW(2, JSON("partition", ID, "The partition"));
};

struct model_member {
    const char *member_id ROW(1, FIELD_NAME, HASHED("member"));
    const char *client_id ROW(2, FIELD_NAME, HASHED("client"));
    const char *host ROW(3, FIELD_NAME, HASHED("host"));
    struct model_assigned *partitions ROW(4);
    int partition_count;
    int32_t epoch ROW(5);    /* The member epoch (KIP-848), or 0. */
    bool reconciling ROW(6); /* The member has not reached its target assignment (KIP-848). */
    bool is_awaited ROW(9);  /* The coordinator reports that a rebalance waits for the member. */
    const char *instance_id; /* The group.instance.id of a static member, or NULL. Not recorded. */
    /* In a streams group, the member's process, and its application.server as HOST:PORT. Each may
     * be NULL. */
    const char *process_id ROW(7, HASHED("process"));
    const char *endpoint ROW(8, HASHED("host"));
};

struct model_subscription {
    const char *topic ROW(1, FIELD_NAME, TOPIC);
};

/* What follows a group's committed offset in the log. Offsets are not records: consumers never
 * receive transaction markers, aborted records or records that compaction has removed. */
struct model_backlog {
    /* No consumable record lies between the committed offset and this one. */
    int64_t next_offset ROW(1, MODEL_UNKNOWN);
    /* The timestamp of the consumable record at next_offset. It is MODEL_UNKNOWN if none has been
     * found yet, MODEL_NONE if the record has no timestamp, and MODEL_DENIED if it is unreadable.
     */
    int64_t record_ms ROW(2, MODEL_UNKNOWN);
    /* The producer whose open transaction starts there, or MODEL_UNKNOWN. */
    int64_t producer_id ROW(3, MODEL_UNKNOWN);
    /* That producer's transactional id, or NULL. */
    const char *transactional_id ROW(4, HASHED("txn"));
    bool hanging ROW(5); /* That transaction is hanging. */
};

struct model_offset {
    const char *topic ROW(1, FIELD_NAME, TOPIC);
    int32_t partition ROW(2);
    int64_t committed ROW(3, MODEL_UNKNOWN); /* MODEL_NONE if the group has no committed offset. */
    /* When it was committed, or MODEL_UNKNOWN, as on Apache Kafka. */
    int64_t commit_ms ROW(4, FIELD_QUANTITY, MODEL_UNKNOWN);
    int32_t commit_interval_ms ROW(5); /* The time between that commit and the one before, or 0. */
    int32_t unchanged_ms;       /* For how long that commit has repeated an earlier offset, or 0. */
    /* The high watermark, log start offset and last stable offset at the time `committed` was read.
     * Records written later do not count as lag. */
    int64_t end_offset ROW(6, MODEL_UNKNOWN);
    int64_t log_start_offset ROW(7, MODEL_UNKNOWN);
    int64_t stable_offset ROW(8, MODEL_UNKNOWN);
    /* When end_offset, log_start_offset and stable_offset were fetched. */
    int64_t ends_read_ms ROW(9, FIELD_SAMPLE_TIME);
    /* The offsets from model_position() to end_offset, which is an upper bound on the unread
     * records. For a share group it is the lag that the broker reports (KIP-1226). */
    int64_t lag ROW(10, MODEL_UNKNOWN);
    /* For a share group, the offset that it would have reached by finishing as many records in
     * order, and an upper bound of that offset in the previous sample. Otherwise they are
     * MODEL_UNKNOWN. They are not recorded. */
    int64_t in_order_offset ROW(0, MODEL_UNKNOWN);
    int64_t earlier_finished ROW(0, MODEL_UNKNOWN);
    /* Without a commit: when short-lived members first and last fetched records of the partition,
     * or 0. See uncommitted_fetches.h. They are not recorded. */
    int64_t first_fetch_ms;
    int64_t last_fetch_ms;
    int member ROW(11, -1); /* Index of the assigned group member, or -1. */
    /* The consume rate, in thousandths of a record per second. */
    int64_t rate_milli ROW(12, MODEL_UNKNOWN);
    /* The partition's produce rate over a similar time. */
    int64_t write_milli ROW(18, MODEL_UNKNOWN);
    /* Consumer lag in time: how long ago the high watermark passed the committed offset. */
    int64_t lag_ms ROW(13, MODEL_UNKNOWN);
    /* True if lag_ms comes from a record's timestamp; false if it is estimated from past high
     * watermarks. */
    bool lag_read ROW(14);
    /* The group has members, and none of them subscribes to the topic. */
    bool is_unsubscribed ROW(17);
    /* Its streams task restores its state, so the group has a `restore`. */
    bool is_restoring ROW(20);
    /* A mirror has committed it, and its topic is still a mirror topic. */
    bool is_mirrored ROW(21);
    struct model_backlog *backlog ROW(15); /* May be NULL. Read it with model_backlog_of(). */
    struct commit_history *history; /* See commit_history.h. May be NULL, and is not recorded. */
    enum model_progress progress ROW(16, FIELD_BOUNDED, .max = MODEL_BEYOND_END);
    /* Of a share group (deliveries.h); NULL if unknown. */
    struct model_deliveries *deliveries ROW(19);
    struct offset_jump *jump ROW(22); /* See offset_jump.h. NULL if there is none. */
};

struct model_group;

/* A service that starts and stops the members of groups, so that the advice for consumers does not
 * apply to them. */
struct group_manager {
    const char *kind; /* Its word for what runs a group, which also names the view of that. */
    void (*advise)(const struct model_group *g, char *remedy); /* Appends at most TEXT_MAX bytes. */
};

struct model_group {
    const char *group ROW(1, FIELD_NAME, HASHED("group"));
    const char *state ROW(2, PUBLIC); /* state, type and protocol are NULL until they are read. */
    const char *type ROW(3, PUBLIC);  /* "classic", "consumer", ... */
    const char *protocol ROW(4, PUBLIC); /* The name of the partition assignor. */
    /* The group epoch and assignment epoch (KIP-848). Both are 0 for classic groups. */
    int32_t epoch ROW(5);
    int32_t assigned_epoch ROW(6);
    /* Members that have not reached their target assignment. */
    int members_behind ROW(7, FIELD_BOUNDED, .max = INT32_MAX);
    int32_t coordinator ROW(8, MODEL_NO_BROKER);
    /* The coordinator that reports the group with DescribeStatistics, or MODEL_NO_BROKER, and what
     * it said of the group. They are not recorded. */
    int32_t reporter ROW(0, MODEL_NO_BROKER);
    int32_t offsets_partition;
    int64_t membership_version;
    bool members_changed;
    enum model_state members_state ROW(9, FIELD_BOUNDED, .max = MODEL_UNAUTHORIZED);
    enum model_state offsets_state ROW(10, FIELD_BOUNDED, .max = MODEL_UNAUTHORIZED);
    /* The coordinator could not confirm its leadership, so a successor may have newer offsets. They
     * are shown with a mark, and no change may rest on them. */
    bool offsets_unconfirmed ROW(31);
    int64_t members_read_ms ROW(11, FIELD_TIME); /* Time of the last successful response, or 0. */
    int64_t offsets_read_ms ROW(12, FIELD_TIME);
    const char *error ROW(13); /* Why the members or offsets could not be read, or NULL. */
    struct model_member *members ROW(14);
    int member_count;
    struct model_offset *offsets ROW(15); /* Sorted by topic and partition. */
    int offset_count;
    int64_t unassigned_records; /* The sum of totals_unassigned_records() over its topics. */
    /* No member has ever joined: its consumers, if it has any, assign partitions themselves. */
    bool is_simple;
    /* Its members' topics, sorted; none if unknown. */
    struct model_subscription *subscriptions ROW(25);
    int subscription_count;
    struct model_topology *topology ROW(26); /* Of a streams group (topology.h); otherwise NULL. */
    struct state_restore *restore ROW(30);   /* Likewise; NULL unless its members report one. */
    struct lag_history *lag_history; /* See lag_history.h. May be NULL. */
    /* totals_group_backlog() when the offsets were read. Not recorded. */
    int64_t backlog ROW(0, MODEL_UNKNOWN);
    struct sparkline recent_lags;
    struct group_obstacle *obstacle ROW(27); /* See group_obstacle.h. NULL if there is none. */
    struct group_activity *activity ROW(29); /* May be NULL. Read it with group_activity_of(). */
    struct group_diagnosis *diagnosis; /* May be NULL. Read it with group_diagnosis_of(). */
    int64_t rate_milli ROW(16, MODEL_UNKNOWN);
    int64_t lag_ms ROW(17, MODEL_UNKNOWN); /* The largest time lag of any partition. */
    int64_t eta_ms ROW(18, MODEL_UNKNOWN); /* Estimated time to catch up, or MODEL_UNKNOWN. */
    enum model_trend lag_trend ROW(19, FIELD_BOUNDED, .max = MODEL_SHRINKING);
    /* The worst status of any partition. */
    enum model_progress progress ROW(20, FIELD_BOUNDED, .max = MODEL_NOT_READY);
    /* The longest recent time between commits, or 0 if unknown. */
    int64_t commit_interval_ms ROW(21, FIELD_QUANTITY);
    /* The longest time for which a partition with that status has had lag and no commit, or 0. */
    int64_t waiting_ms ROW(22, FIELD_QUANTITY);
    /* The status is still unknown, but the group has an old backlog and has not committed. */
    bool may_be_stalled ROW(23);
    /* The group is catching up, but its commits do not tell eta_ms closely enough. */
    bool lacks_eta;
    /* When a client that shares the id and host of the members, but is none of them, last fetched a
     * partition without a commit, or 0. See uncommitted_fetches.h. */
    int64_t outsider_fetch_ms;
    bool in_outage;    /* A failure in the cluster keeps its members from fetching or committing. */
    int64_t outage_ms; /* When in_outage was last true or the coordinator moved, or 0. */
    bool muted ROW(24); /* The operator has silenced the group's problems. */
    /* The service that runs the group, and its name for the group. A feature derives both.
     * The tag 28 had that name in earlier recordings. */
    const struct group_manager *manager; /* May be NULL. */
    const char *manager_name;
    FACTS_ROOM(16);
};

struct model_voter {
    int32_t node ROW(1);
    bool voter ROW(2); /* False for an observer. */
    int64_t end_offset ROW(3);
    int64_t lag; /* Offsets behind the quorum leader's log end offset. */
    /* When this node last fetched from the current or a previous quorum leader. */
    int64_t last_fetch_ms ROW(4, FIELD_TIME_OR_SENTINEL);
    /* When the node was last caught up, or MODEL_UNKNOWN. */
    int64_t last_caught_ms ROW(5, FIELD_TIME_OR_SENTINEL);
    const char *host;       /* Of a voter's first listener; NULL before DescribeQuorum v2. */
    int32_t port;
    /* The id of the node's metadata directory, which may be zero in a static quorum (KIP-853), and
     * a voter's listeners as "NAME://HOST:PORT,...", or NULL. They are not recorded. */
    struct uuid directory_id;
    const char *endpoints;
};

struct model_quorum {
    int32_t leader ROW(1, MODEL_NO_BROKER); /* MODEL_NO_BROKER if there is no known leader. */
    int64_t leader_epoch ROW(2, MODEL_UNKNOWN);
    int64_t high_watermark ROW(3, MODEL_UNKNOWN);
    struct model_voter *nodes ROW(4); /* Voters, then observers, each sorted by id. */
    int node_count;
    /* When the console sent the first DescribeQuorum request since a leader last responded, or 0.
     */
    int64_t unanswered_ms ROW(5, FIELD_TIME);
    bool lost ROW(6); /* No leader has responded for longer than an election takes. */
};

enum model_health {
    MODEL_HEALTH_UNKNOWN,
    MODEL_HEALTH_OK,
    MODEL_HEALTH_WARNING,
    MODEL_HEALTH_CRITICAL
};

/* One config entry of a topic, broker or group, or the level of one logger. */
struct model_setting {
    const char *name;
    const char *value;    /* NULL if the config is unset or sensitive. */
    const char *fallback; /* The value that applies if the override is removed, or NULL. */
    /* The dynamic cluster-wide default of a broker config, or NULL if none is set. */
    const char *cluster_value;
    const char *source; /* "topic", "broker", "cluster", "file", "default", ... */
    bool set;           /* Set explicitly for this topic or broker, not inherited. */
    bool sensitive;
    bool read_only;
};

struct model_settings {
    const char *topic; /* NULL unless these are a topic's configs. */
    const char *group; /* NULL unless these are a group's configs. */
    int32_t broker;    /* MODEL_NO_BROKER for a topic or a group. */
    bool loggers;      /* These are the broker's log levels (KIP-412) instead of its configs. */
    bool subscription; /* `group` names a client metrics subscription instead of a group. */
    const char *error; /* Why the configs could not be read, or NULL. */
    int64_t read_ms;
    struct model_setting *settings; /* Sorted by name. */
    int count;
};

/* A feature (KIP-584), as one broker reports it. */
struct model_feature {
    const char *name ROW(0, FIELD_NAME, OUTPUT("name", TEXT, "feature", "The feature"));
    /* The cluster's finalized level; 0 if the feature is disabled. */
    int32_t level ROW(0, OUTPUT("level", COUNT, "level",
                                "The cluster's finalized level, or 0 if the feature is disabled"));
    int32_t min_level ROW(0, OUTPUT("min_level", COUNT, "min supported",
                                    "The lowest level that the responding broker supports"));
    int32_t max_level ROW(0, OUTPUT("max_level", COUNT, "max supported", "The highest one"));
};

enum { MODEL_MAX_EVENTS = 256, MODEL_SPARK_POINTS = 200, MODEL_RATE_WINDOW_MS = 10000 };

enum security_kind { SECURITY_USER, SECURITY_ACL, SECURITY_QUOTA, SECURITY_POLICY, SECURITY_KINDS };

struct security_list {
    struct security_entry *items; /* See security.h. */
    int count;
};

/* The certificate that expires first in the chain of a broker or of the console. */
struct model_certificate {
    int32_t broker ROW(1); /* MODEL_NO_BROKER for the console. */
    const char *subject ROW(2, FIELD_NAME, HASHED("subject"));
    int64_t expires_ms ROW(3, FIELD_TIME);
    bool is_issuer ROW(4);
    bool expiring ROW(5); /* It expires within certificate.warning.days. */
};

/* Recordings are passed around, so they hold no users, ACLs or quotas. */
struct model_security {
    struct security_list entries[SECURITY_KINDS]; /* Sorted by security_sort(). */
    const char *principal;                        /* The console's own, or NULL if it is unknown. */
    bool no_authorizer;
    bool has_probed_authorizer; /* DescribeAcls has been answered at least once. */
    /* The console lacks an operation on the cluster, so it is no super user. */
    bool restricted ROW(1);
    /* Its authorized operations on the cluster, one bit each; 0 if none is reported. */
    int32_t allowed_operations;
    /* Only Barnabas reports these two. */
    bool describes_all ROW(3); /* No ACL hides a topic or a group from the console. */
    bool reads_nothing; /* The console may read no topic. */
    struct model_certificate *certificates ROW(2);
    int certificate_count;
};

/* Returns true if listings may lack topics or groups that the console's user must not see. */
static inline bool model_may_hide_names(const struct model_security *security)
{
    return security->restricted && !security->describes_all;
}

/* Unless MODEL_TRANSACTIONS has been read, this holds only the transactions found in partitions. */
struct model_transactions {
    /* See transactions.h. Problems come first, then by name. */
    struct model_transaction *items ROW(1);
    int count;
    int64_t scanned_ms;         /* No request behind this data was sent before this time. */
    int64_t coordinator_epochs; /* The sum of the leader epochs of __transaction_state. */
    /* Partitions whose producers could not be read. */
    int32_t unchecked ROW(2, FIELD_BOUNDED, .max = INT32_MAX / 2);
    /* Those of them that the user may not read. */
    int32_t denied ROW(4, FIELD_BOUNDED, .max = INT32_MAX);
    bool idle_omitted ROW(3); /* There are too many idle transactional ids to poll. */
};

/* A condition that a node has detected itself (common/wire/node_conditions.h). */
struct health_report {
    int32_t node ROW(1);
    /* A key that only a later release reports is ignored. */
    const char *key ROW(2, FIELD_NAME, PUBLIC);
    const char *detail ROW(3, FIELD_NAME);
    int64_t read_ms ROW(4, FIELD_TIME);
    /* What fills a full event loop, the largest first. */
    struct health_share *shares ROW(5, .max = LOOP_MAX_SHARES);
    int share_count;
};

enum { HEALTH_MAX_REPORTS = 1024, HEALTH_REPORT_LIFETIME_MS = 30000 };

struct model {
    uint32_t refs ROW(0, FIELD_LOCAL, 1);
    bool frozen ROW(0, FIELD_LOCAL);
    bool derived ROW(0, FIELD_LOCAL);
    /* Leaders, replicas, configs and the states of the brokers are those of the last complete poll,
     * so the brokers' totals and the topics' is_idle still hold. Only the poller sets this. */
    bool has_same_layout ROW(0, FIELD_LOCAL);
    const struct model *base; /* Owns the shared partitions (shared_topics.h), or NULL. */
    /* When all leaders had last confirmed their reported partitions, or 0 if one has not. */
    int64_t confirmed_ms ROW(40, FIELD_TIME);
    bool is_recorded ROW(0, FIELD_LOCAL); /* The snapshot was read from a recording. */
    struct arena arena ROW(0, FIELD_LOCAL);
    /* The memory budget, from which the limits on groups, responses and trends are derived. */
    size_t max_bytes ROW(0, MODEL_DEFAULT_MAX_BYTES);
    int64_t taken_ms; /* Of the newest response. The codec records this and since_ms itself. */
    /* The time and error message of the latest poll if it reached no broker; otherwise 0 and NULL.
     * When they are set, all other cluster data is stale. */
    int64_t unreachable_ms;
    const char *unreachable_error;
    const char *cluster_id ROW(1, PUBLIC);
    struct model_part parts[MODEL_PART_COUNT] ROW(2);
    struct model_broker *brokers ROW(3);
    int broker_count;
    struct model_topic *topics ROW(4);
    int topic_count;
    struct model_group *groups ROW(5);
    int group_count;
    const char *mute_error; /* Why the local list of mutes is unreadable, or NULL. */
    struct shared_entries *shared ROW(60); /* May be NULL; see shared_entries.h. */
    /* This user's newest interrupted change and what to do about it, or NULL. */
    const char *interrupted;
    const char *interrupted_advice;
    struct model_quorum quorum ROW(6);
    struct model_transactions transactions ROW(7);
    struct model_security security ROW(8);
    struct link_report *link_reports ROW(26); /* Sorted by node; see links.h. */
    int link_report_count;
    struct node_return *node_returns ROW(46, .max = LINKS_MAX_RETURNS); /* See links.h. */
    int node_return_count;
    bool awaits_links;              /* The poller has yet to ask for them. */
    int64_t broken_links_digest;    /* Identifies the set of broken links; 0 if it is empty. */
    struct health_report *reports ROW(24, .max = HEALTH_MAX_REPORTS);
    int report_count;
    bool awaits_services; /* One of them has yet to respond or to fail (poller/services.h). */
    struct model_healing *healing ROW(18);                 /* May be NULL; see healing.h. */
    struct model_planned_outages *planned_outages ROW(45); /* May be NULL; see planned_outages.h. */
    bool awaits_healing; /* The poller has yet to learn whether the cluster reports that. */
    struct model_clients *clients ROW(9); /* May be NULL. Read it with clients_of() (clients.h). */
    struct model_settings *settings; /* Configs of the topics and brokers polled so far. */
    int settings_count;
    /* The allocated length of `settings`, or 0 if it has no spare capacity. */
    int settings_capacity ROW(0, FIELD_LOCAL);
    /* The features, sorted by name, if poll_scope.features has asked for them. Not recorded. */
    struct model_feature *features;
    int feature_count;
    int64_t features_read_ms; /* When the request for them was sent, or 0. */
    /* Cluster-wide produce rate, in thousandths of a record per second. */
    int64_t rate_milli ROW(10, MODEL_UNKNOWN);
    /* How long the poller takes to sample every partition and group, or 0 if each poll does. */
    int64_t sweep_ms ROW(11, FIELD_BOUNDED, .max = INT32_MAX);
    /* The time that the partitions' rates cover. It is 0 until they have been measured for
     * MODEL_RATE_WINDOW_MS, which starts again when a partition with traffic changes its leader. */
    int64_t rate_window_ms;
    /* The rate at which the console sends requests, in requests per second times 1000. */
    int64_t request_rate_milli ROW(0, MODEL_UNKNOWN);
    /* Recent rate_milli values for the sparkline, oldest first. */
    int64_t spark[MODEL_SPARK_POINTS] ROW(12);
    /* The estimated bytes per second (throughput.h) at the same times, or MODEL_UNKNOWN. */
    int64_t spark_bytes[MODEL_SPARK_POINTS] ROW(13);
    /* Those times. They are not recorded as ages, which would change. */
    int64_t spark_ms[MODEL_SPARK_POINTS] ROW(14, FIELD_BOUNDED, .max = FIELD_MAX_QUANTITY);
    int spark_count ROW(15, FIELD_BOUNDED, .max = MODEL_SPARK_POINTS);
    /* See cluster_series.h. A copy and a recording lack it. */
    struct series *series ROW(0, FIELD_LOCAL);
    /* The changes between snapshots that no node reports, newest first and at most
     * MODEL_MAX_EVENTS. Within one poll, broker events precede the partition events that they
     * cause. */
    struct model_event *events ROW(16, .max = MODEL_MAX_EVENTS);
    int event_count;
    /* A reference, which a copy lacks, or NULL. See timeline.h. */
    struct timeline *timeline ROW(0, FIELD_LOCAL);
    /* References, which a copy and a recording lack, or NULL. Read them with past.h. */
    struct cluster_past *past ROW(0, FIELD_LOCAL);
    struct cluster_past *past_details ROW(0, FIELD_LOCAL);
    struct history_source *history_sources;
    int history_source_count;
    /* The part of the timeline that is in a recording. */
    struct model_event *recorded_events ROW(27, .max = TIMELINE_RECORDED_EVENTS);
    int recorded_event_count;
    int64_t first_ms ROW(17, FIELD_TIME); /* When the console first polled this cluster, or 0. */
    int64_t survey_id; /* The latest poll_scope.survey_id whose poll is complete, or 0. */
    bool loading ROW(0, FIELD_LOCAL); /* The first poll is still in progress. */
    /* When each health condition was first seen, or 0 if it does not hold. */
    int64_t since_ms[MODEL_REASON_COUNT];
    /* The number of objects affected by each health condition. Set by model_freeze(). */
    int64_t counted[MODEL_REASON_COUNT] ROW(0, FIELD_LOCAL);
    FACTS_ROOM(256);
};

/* The snapshot as a whole. */

const struct model *model_ref(const struct model *m);
void model_unref(const struct model *m); /* Accepts NULL. */
/* Sorts all arrays. The model_find functions require a sorted model. */
void model_sort(struct model *draft);
void model_sort_quorum(struct model *draft);
void model_sort_settings(struct model_settings *s);
void model_sort_offsets(struct model_group *g);
/* Returns the time of the latest poll, successful or not. Ages on screen are relative to this
 * time. */
int64_t model_now_ms(const struct model *m);
/* Returns "ok", "warning", "critical" or "unknown". */
const char *model_health_name(enum model_health v);
/* Returns the label for a health problem's severity: "notice", "warning", "critical" or
 * "unknown". */
const char *model_severity_name(enum model_health severity);

struct model_counts {
    int64_t brokers; /* The number of live brokers. */
    int64_t brokers_missing;
    int64_t topics;
    int64_t partitions;
    int64_t offline;
    int64_t under_min_isr; /* Partitions under min ISR, including offline ones. */
    /* Under-replicated partitions, which may also be counted as offline or under min ISR. */
    int64_t under_replicated;
    int64_t not_preferred;
    int64_t groups;
};
/* Counts the cluster's brokers, topics, partitions and groups. A count is MODEL_UNKNOWN or
 * MODEL_DENIED if its data has not been fetched. */
struct model_counts model_count(const struct model *m);

/* The categories of data that the overview and `cluster describe` summarize. */
enum {
    MODEL_OVERVIEW_PARTS = 1u << MODEL_CLUSTER | 1u << MODEL_CONFIGS | 1u << MODEL_GROUPS |
                           1u << MODEL_QUORUM | 1u << MODEL_OFFSETS | 1u << MODEL_MEMBERS |
                           1u << MODEL_LOG_DIRS
};

/* Brokers and the quorum. Here and below, a function that finds an object returns NULL if there is
 * none, and its result belongs to the snapshot. */

struct model_broker *model_find_broker(const struct model *m, int32_t id);
/* Returns true if the broker exists and is alive. */
bool model_broker_is_alive(const struct model *m, int32_t id);
int model_live_broker_count(const struct model *m);
/* Returns the disk usage of the directory's volume, or MODEL_UNKNOWN. */
int64_t model_dir_used_percent(const struct model_dir *d);
/* Returns NULL if the node is not a voter of the metadata quorum. */
const struct model_voter *model_find_voter(const struct model *m, int32_t node);
/* Returns true if the cluster has no active controller. */
bool model_quorum_is_lost(const struct model *m);

/* Topics. */

struct model_topic *model_find_topic(const struct model *m, const char *name);
/* Returns true for __remote_log_metadata and the topics that have Metadata's IsInternal flag. Any
 * client may create a topic whose name starts with two underscores, so the name does not tell. */
bool model_topic_is_internal(const struct model *m, const char *name);
/* Returns true if `pattern` is the topic's name, or a shell pattern such as "orders.*" that matches
 * it. Only its exact name selects an internal topic. */
bool model_topic_matches(const struct model_topic *t, const char *pattern);
/* Returns MODEL_UNKNOWN for a topic without partitions. */
int64_t model_lowest_replication_factor(const struct model_topic *t);

/* Partitions. */

/* Declares `p` as a pointer to each partition of each topic in turn. The body must not `break`. */
#define FOR_EACH_PARTITION(p, m)                                                                   \
    FOR_EACH(p##_topic, (m)->topics, (m)->topic_count)                                             \
        FOR_EACH(p, p##_topic->partitions, p##_topic->partition_count)

struct model_partition *model_partition_of(const struct model_topic *t, int32_t partition);
struct model_partition *model_find_partition(const struct model *m, const char *topic,
                                             int32_t partition);
/* Returns the partition of the internal `topic` that holds the state of a group or transactional
 * id, or NULL if the topic is not listed. Source: Kafka's GroupCoordinatorService.partitionFor. */
struct model_partition *model_coordinator_partition(const struct model *m, const char *topic,
                                                    const char *key);
/* Returns the partition of __share_group_state that holds a share group's state of `p`. Returns
 * NULL for other groups, if `p` is NULL, or if that topic is not listed. Source: KIP-932. */
struct model_partition *model_share_state_partition(const struct model *m,
                                                    const struct model_group *g,
                                                    const struct model_partition *p);
/* Returns true if the leader keeps the partition's offsets up to date with DescribeStatistics. */
bool model_partition_is_reported(const struct model_partition *p);
int model_in_sync_count(const struct model_partition *p);
/* Returns true if a replica is outside the ISR, ignoring replicas that a reassignment is adding. */
bool model_under_replicated(const struct model_partition *p);
bool model_is_reassigning(const struct model_partition *p);
/* Returns the number of replicas, excluding those that a reassignment is adding. */
int model_replication_factor(const struct model_partition *p);
/* Returns the number of replicas at which the partition's leader caps min.insync.replicas. */
int model_min_isr_cap(const struct model_partition *p);
/* Returns true if the leader is the first replica in the assignment. */
bool model_leader_is_preferred(const struct model_partition *p);

/* A partition's health, from best to worst. */
enum model_fault {
    MODEL_HEALTHY,
    MODEL_SLOW_FOLLOWER,    /* See model_replica.is_slow. */
    MODEL_UNDER_REPLICATED, /* A replica is outside the ISR, ignoring those being added. */
    MODEL_UNDER_MIN_ISR,    /* The ISR is smaller than min(min.insync.replicas, replicas). */
    MODEL_OFFLINE           /* The partition has no leader. */
};
enum model_fault model_partition_fault(const struct model_partition *p);
/* Returns the worst fault among the topic's partitions, and counts the faulty partitions. */
enum model_fault model_worst_fault(const struct model_topic *t, int *faulty);
const char *model_fault_name(enum model_fault fault);

/* Replicas. */

struct model_replica *model_find_replica(const struct model_partition *p, int32_t broker);
/* Returns true if the replica is outside the ISR and no reassignment explains that. */
bool model_replica_is_missing(const struct model_replica *r);
/* Returns the replica's progress, or a placeholder with unknown values. Never returns NULL. */
const struct model_replica_progress *model_replica_progress_of(const struct model_replica *r);
/* Returns how far the offset `own` is behind `end`: at least 0, or a sentinel if one is missing. */
int64_t model_lag_behind(int64_t end, int64_t own);

struct model_lag {
    int64_t records; /* Offsets behind the leader's log end offset; never negative. */
    /* The time of this lag measurement: the earlier of the times at which the leader's and the
     * follower's offsets were read. It is 0 if either offset is unknown. */
    int64_t taken_ms;
    /* The lag's margin of error, in records: 0 if the follower is known to lack that many records,
     * and the whole lag if it is only an upper bound or may be in flight. */
    int64_t noise;
};
/* Returns how far replica `r` is behind the partition's leader. */
struct model_lag model_lag_of(const struct model_partition *p, const struct model_replica *r);

/* Groups and their offsets. */

struct model_group *model_find_group(const struct model *m, const char *group);
/* Returns true if the coordinator keeps the group's offsets up to date with DescribeStatistics, and
 * its members are unchanged. */
bool model_group_is_current(const struct model_group *g);
/* Returns true if a classic group is in PreparingRebalance or CompletingRebalance. */
bool model_group_is_rebalancing(const struct model_group *g);
/* Returns true if a rebalance cannot finish until this member acts. In a classic group, that is
 * known only if the coordinator reports it. */
bool group_waits_for(const struct model_group *g, const struct model_member *member);
/* Returns a display name such as "ok" or "stalled", or NULL if the status is unknown. */
const char *model_progress_name(enum model_progress progress);
/* Returns the group's offset entry for a partition, or NULL. Only the first `count` entries are
 * searched, and they must be sorted. */
struct model_offset *model_find_offset(const struct model_group *g, int count, const char *topic,
                                       int32_t partition);
/* Returns the offset's partition, or NULL. *topic starts as NULL, and saves the search for the
 * topic of a group's consecutive offsets. */
struct model_partition *model_consumed_partition(const struct model *m,
                                                 const struct model_offset *o,
                                                 const struct model_topic **topic);
/* Returns the offset's backlog, or a placeholder with unknown values. Never returns NULL. */
const struct model_backlog *model_backlog_of(const struct model_offset *o);
/* Returns the first offset, at or after the committed one, that may hold a consumable record.
 * Without a commit it is MODEL_NONE, unless members keep fetching the partition. */
int64_t model_position(const struct model_offset *o);
/* Returns true if the committed offset is below the log start offset. */
bool model_below_log_start(const struct model_offset *o);
/* Returns true if the group is caught up although its committed offset is below the high watermark,
 * because only transaction markers and aborted records follow. */
bool model_at_marker(const struct model_group *g, const struct model_offset *o);
/* Returns true if the offset is copied from another cluster, and no member here has its partition.
 */
static inline bool model_offset_is_copied(const struct model_offset *o)
{
    return o->is_mirrored && o->member < 0;
}
/* Returns true if an open transaction blocks read_committed consumers at the committed offset. */
bool model_at_open_transaction(const struct model_offset *o);

/* Configs and features. */

/* Returns the configs of `topic`, or of `broker` if `topic` is NULL. Returns NULL if not read
 * yet. */
struct model_settings *model_find_settings(const struct model *m, const char *topic,
                                           int32_t broker);
/* Returns the configs of the same resource as `key`, or NULL. */
struct model_settings *model_find_settings_of(const struct model *m,
                                              const struct model_settings *key);
struct model_setting *model_find_setting(const struct model_settings *s, const char *name);
/* Returns one of a broker's configs, or NULL if it is not listed or has not been read. */
const struct model_setting *model_broker_setting(const struct model *m, int32_t id,
                                                 const char *name);
const struct model_feature *model_find_feature(const struct model *m, const char *name);
