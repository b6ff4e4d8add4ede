/* One simulation run: servers, client workloads, faults and invariant checkers, all driven by a
 * seed.
 *
 * In the fault phase, clients work while faults are injected. In the recovery phase faults stop,
 * and everything must finish within a virtual time limit: all records are acknowledged, every
 * partition is reread from offset 0, the consumer group is stable and has committed the end
 * offsets, and metadata shows the expected topics. */
#pragma once

#include "broker/server/broker.h"
#include "tests/sim/checkers/client_history.h"
#include "tests/sim/checkers/replica_state.h"
#include "tests/sim/env/sim.h"
#include "tests/sim/result.h"
#include "tests/sim/stats.h"
#include "tests/sim/workloads/client.h"

enum { SERVERS_MAX = 8, ACTORS_MAX = 48, TOPICS_MAX = 3, PARTS_MAX = CLIENT_HISTORY_PARTS_MAX };
enum { GROUP_MEMBERS = 2, OFFSETS_PARTITIONS = 2, REPLICAS = 3 };
#define SERVER_METADATA_DIR "/data/a"
#define SERVER_SECOND_DIR   "/data/b"
#define QUORUM_STATE_PATH   SERVER_METADATA_DIR "/" QUORUM_TOPIC "-0/quorum-state"

struct log;
struct simulation;

/* See faults/store_scenario.h. */
enum store_scenario_kind { SCENARIO_NONE, SCENARIO_REVERT, SCENARIO_FULL_DISKS, SCENARIO_COPY };

/* The state of the faults injected into one server's disk (faults/disk.c). */
struct disk_faults {
    enum fault error;         /* Kind of the scheduled I/O error. */
    bool error_due;           /* The scheduled error has not occurred yet. */
    bool full_due;            /* The disk was filled, but no operation has hit ENOSPC yet. */
    int64_t full_us;          /* The disk is full until this time; 0 if it is not full. */
    bool was_full;            /* The disk was full at some point since the process started. */
    bool lost_syncs;          /* An fsync failed, so cached data may be missing from the disk. */
    uint64_t fills;           /* How often the disk has been filled. */
    uint64_t failed;          /* Number of I/O errors at the last check. */
    uint64_t refused;         /* Number of out-of-space errors at the last check. */
    uint64_t failed_at_start; /* Number of I/O errors when the process started. */
    int64_t repair_us;        /* When the simulated operator repairs the disk, or 0. */
    bool has_lost_dir;        /* SERVER_SECOND_DIR fails every operation, and is not repaired. */
    uint64_t damaged_epochs;  /* A bit for each tracked log whose leader epochs were damaged. */
    int64_t capacity_bytes;   /* The size of a disk that other data has nearly filled, or 0. */
};

/* What checkers/fencing.c saw of an active controller after the previous simulator event. */
struct fencing_state {
    uint64_t node_events;                 /* sim_node_events at the last check. */
    int64_t unfenced_epochs[SERVERS_MAX]; /* Each broker's epoch, or -1 if it was fenced. */
    bool is_unresponsive[SERVERS_MAX];
    bool was_busy;
    int64_t appended_offset;
    int64_t short_isr_count; /* Partitions below min.insync.replicas at that offset. */
    int64_t now_ms;
    int64_t stall_start_ms; /* The server's last stall, by its own clock. */
    int64_t stall_end_ms;
};

struct server {
    struct simulation *simulation;
    struct sim_node *node;
    struct broker_settings *settings;
    struct bytes assignments; /* Of the settings, as KEY=VALUE with a NUL after each. */
    struct broker *broker;    /* NULL while the server is down. */
    /* The process that runs while the server lacks its disks (faults/missing_disks.c), or NULL. */
    struct broker *substitute;
    struct broker_settings *substitute_settings;
    int32_t id;
    int incarnation; /* Incremented at every start. */
    char host[24];
    bool is_broker;     /* Has the broker role. */
    bool is_controller; /* Has the controller role. */
    bool initial;       /* Is an initial voter of a dynamic quorum (KIP-853). */
    bool formatted;     /* Storage needs no formatting before the next start. */
    bool formatting;
    bool ready;
    bool was_ever_ready;
    bool stopping;         /* A shutdown is in progress. */
    int64_t stop_us;       /* When the shutdown was requested. */
    int64_t down_until_us; /* See server_keep_down. */
    /* The fault kind under which a scheduled crash is counted in the statistics. */
    enum fault at_op;
    struct disk_faults disk;
    bool has_replaced_checkpoints; /* See faults/segment_checkpoints.h. */
    uint64_t data_losses;          /* How often the server has lost its disks or unsynced writes. */
    bool allows_short_timeout;     /* broker.unresponsive.timeout.ms is in effect. */
    struct fencing_state fencing;
    struct account_state {
        unsigned protected_dirs; /* A bit for each log directory that must not refuse writes. */
        int matched_incarnation;
    } account; /* See checkers/disk_account.c. */
    /* The wall clock's error, in two parts (faults/clocks.c). */
    struct {
        int64_t minutes_ms;
        int64_t years_ms;
        int64_t years_end_us;
        bool was_alone;       /* At the last jump of years, the server knew no other. */
        uint64_t data_losses; /* At that time. */
        bool has_started;     /* Since that time. */
        bool had_no_time;     /* It has since started without a stored time. */
        bool is_shared;       /* Other servers made the same jump. */
        /* The server has trusted a clock that was wrong by this much, and may have stored it. */
        int64_t misled_ms;
    } clock;
};

void server_init(struct server *server, struct simulation *run, int32_t id, bool is_broker,
                 bool is_controller);
/* Call after all servers are initialized. `voters` is the value of controller.quorum.voters, or of
 * controller.quorum.bootstrap.servers for a dynamic quorum. */
void server_configure(struct server *server, const char *voters);
/* Ends a fetch window of one batch, with which a correct copy can outlast the liveness deadline. */
void server_widen_fetch_window(struct server *server);
/* Sets a scrubber rate at which a pass ends within the recovery phase. */
void server_speed_up_scrubber(struct server *server);
void server_start(struct server *server);
/* Crashes the server and schedules its restart. Does nothing if it is down. */
void server_crash(struct server *server, enum sim_crash how);
/* Schedules a crash at the k-th file operation from now; k = 0 cancels it. */
void server_crash_at_op(struct server *server, uint64_t k, enum sim_crash how, enum fault why);
void server_stop(struct server *server);
/* Lets the server restart no earlier than `until_us`, and replaces any previous such time. */
void server_keep_down(struct server *server, int64_t until_us);
/* Returns true if the server is kept down until INT64_MAX: it is dead, or not yet installed. */
bool server_is_absent(const struct server *server);
/* Crashes the machine, which restarts with empty disks. */
void server_wipe(struct server *server);
void server_free(struct server *server);
struct replica;
/* Returns the server's replica of the partition, or NULL unless it is online. */
struct replica *server_find_replica(const struct server *server, const char *topic, int32_t index);
/* Returns the log directory that has the replica's files. At the end of a move, the files are
 * renamed shortly before the broker updates replica_dir(). */
const char *server_replica_dir(const struct server *server, const struct replica *replica);

struct actor;

struct actor_ops {
    /* Performs the workload's next action when its timer fires. The workload must rearm the
     * timer. */
    void (*step)(struct actor *actor);
    /* Returns true if the workload has nothing left to do in the recovery phase. */
    bool (*finished)(struct actor *actor);
    bool writes; /* The workload is a producer; other workloads wait for it to finish. */
    /* Describes what the workload is waiting for, for the timeout message. */
    void (*describe)(struct actor *actor, char *out, size_t size);
    /* Optional. Runs the checks that read the server's disks, just before they are replaced. */
    void (*before_wipe)(struct actor *actor, const struct server *server);
    void (*free)(struct actor *actor);
};

struct actor {
    const struct actor_ops *ops;
    struct simulation *simulation;
    struct sim_node *node;
    struct env *env;
    struct sim_client *client;
    struct env_timer timer;
    char name[16];
};

/* Initializes an actor, which is a simulated client that runs one workload. Creates its simulated
 * machine and schedules its first action. */
void actor_init(struct actor *actor, const struct actor_ops *ops, struct simulation *run,
                const char *name);
void actor_after(struct actor *actor, int64_t ms);
/* Schedules the workload's next action after a random delay of 1 to `ms` milliseconds. */
void actor_within(struct actor *actor, int64_t ms);
void actor_fini(struct actor *actor);

struct actor *producer_new(struct simulation *run, int index);
struct actor *consumer_new(struct simulation *run, int index, bool audit);
struct actor *member_new(struct simulation *run, int index);
struct actor *offset_counter_new(struct simulation *run);
/* The consumers of workloads/rebalancer.h, and their session and rebalance timeout. */
enum { REBALANCERS = 4, CONSUMER_TIMEOUT_MS = 3000 };
/* The consumers must be added to the run one after another. */
struct actor *rebalancer_new(struct simulation *run, int index);
struct actor *coordinator_lister_new(struct simulation *run);
struct actor *admin_new(struct simulation *run);
struct actor *preferred_election_new(struct simulation *run);
struct actor *offline_partitions_new(struct simulation *run);
struct actor *reassignment_workload_new(struct simulation *run);
struct actor *min_isr_workload_new(struct simulation *run);
struct actor *dir_move_workload_new(struct simulation *run);
struct actor *undelete_workload_new(struct simulation *run);
#define UNCLEAN_TOPIC "unclean"
struct actor *unclean_election_new(struct simulation *run);

struct topic_plan {
    char name[24];
    int32_t partitions;
    int32_t segment_index_bytes;
    int64_t segment_ms;
    int first_part;
    bool responds_early; /* acks.one.early.response */
};

/* A consumer group member's view of its generation and assignment. */
struct group_view {
    int32_t generation; /* -1 while not in the group. */
    uint32_t parts;     /* Bit mask of assigned partition indexes. */
};

/* Randomized timeouts and min.insync.replicas, shared by all servers. */
struct cluster_config {
    int64_t election_ms;
    int64_t quorum_fetch_ms; /* 0 for the default, which pings can extend. */
    int64_t session_ms;
    int64_t unresponsive_ms; /* broker.unresponsive.timeout.ms on most servers; 0 on none. */
    int64_t lag_ms;
    int64_t min_insync;
    int64_t compaction_timeout_ms; /* log.cleaner.replica.timeout.ms; -1 for the default. */
};

/* Metadata snapshot frequency and retention. Zero selects the default. */
struct snapshot_config {
    int64_t every_bytes;
    int64_t every_ms;
    int64_t keep_bytes;
    int64_t keep_ms;
    int64_t segment_bytes;
    int64_t fetch_max_bytes; /* Maximum bytes per FetchSnapshot response. */
};

/* The times until which a network path is blocked or slow; 0 if it is not. */
struct broken_path {
    int64_t blocked_us;
    int64_t slow_us;
    struct sim_path original; /* The latency and bandwidth to restore after the slowdown. */
};

enum { FLIPS_MAX = 12, FLIP_CONTEXT_MAX_BYTES = 64 };

/* Damage to committed batches of one replica, which has not been repaired yet. */
struct flipped_bytes {
    struct server *server;
    int tracked;          /* The partition, as an index from checker_find_log. */
    int64_t first_offset; /* The damage lies within the offsets [first_offset, next_offset). */
    int64_t next_offset;
    bool is_lost;        /* The file was cut or removed, which may affect other offsets too. */
    int64_t lost_offset; /* If is_lost, the first offset that the file has lost. */
    char path[256];
    int64_t at;        /* The file position of the first damaged byte. */
    int64_t stored_at; /* The same, or the end of the batch's CRC if that is later. */
    int stored[FLIP_CONTEXT_MAX_BYTES]; /* That byte and the ones before it, after the damage. */
    int stored_count;
};

struct simulation {
    struct sim *sim;
    uint64_t seed;
    uint64_t max_events; /* Stop after this many events; 0 for never. */
    struct rng *rng;
    struct run_status status;
    struct client_history *history;
    struct txn_history *transactions; /* NULL if the run has no transaction workloads. */
    struct share_workload *shares;    /* NULL if the run has no share group. */
    struct tiering *tiering;          /* NULL if the run has no tiered storage. */
    struct mirror_history *mirrors;   /* NULL if the run has no mirror topics. */
    struct healing_scenario *healing; /* NULL if the run does not provoke self-healing. */
    struct disaster *disaster;        /* NULL if the seed destroys no cluster. */
    struct store_scenario *scenario;  /* NULL with SCENARIO_NONE. */
    const struct script *script;      /* NULL if the faults are random. */
    struct run_stats *stats;
    struct server servers[SERVERS_MAX];
    int server_count;
    int broker_count;   /* The first broker_count servers are brokers. */
    int replicas;       /* Replication factor of most topics. */
    int racks;          /* Number of racks; 0 leaves broker.rack unset. */
    bool quorum_only;   /* Run controllers only, without brokers or clients. */
    bool blackouts;     /* Inject only cluster-wide power failures. */
    bool dir_moves;     /* Every broker has two log directories, and replicas move between them. */
    bool undeletes;     /* Deleted topics are held, and a workload undeletes some. */
    bool full_follower; /* The only fault is one full disk. */
    bool link_faults;   /* The only fault is one of checkers/link_faults.c. */
    bool hung_disk;     /* The only fault is a hung or slow disk. */
    bool has_old_disks; /* Brokers are restored from old copies of their disks. */
    bool clock_jumps;   /* Wall clocks jump often. */
    bool epoch_jumps;   /* Controllers receive requests with a higher quorum epoch. */
    bool misses_disks;  /* Servers boot without their disks. */
    /* The run is that of checkers/producer_expiry.c. */
    bool producer_expiry;
    bool resets_groups; /* The run is that of workloads/group_reset.c. */
    bool grows; /* The run is that of checkers/growth.c, and sets no replication settings. */
    struct growth *growth;
    int servers_without_disks;
    struct old_disks *old_disks;
    struct handover_faults *handover_faults; /* NULL unless faults are aimed at handovers. */
    bool favors_handovers; /* Other faults are rare, so that many handovers can start. */
    bool evacuates;        /* An operator evacuates brokers and returns their leaders. */
    bool reassigns;        /* A workload or self-healing reassigns partitions. */
    bool elects_uncleanly; /* The run has the unclean election workload. */
    struct cluster_config config;
    struct snapshot_config snapshots;
    struct checker *checker;
    struct election_checker *elections;
    bool wipes_often;
    bool is_unsynced;           /* flush.messages is above 1. */
    bool may_have_lost_records; /* A broker has lost its disks or unsynced writes. */
    uint64_t destroyed_logs;    /* A bit for each tracked log that all its candidates have lost. */
    struct server *wiped_voter; /* A controller that lacks metadata after a wipe, or NULL. */
    int64_t wiped_voter_goal;   /* The metadata offset that it must reach. */
    char bootstrap[160];
    struct actor *actors[ACTORS_MAX];
    int actor_count;
    struct topic_plan topics[TOPICS_MAX];
    int topic_count;
    struct group_view group[GROUP_MEMBERS];
    struct metadata_damage *metadata_damage; /* NULL unless the run damages metadata files. */
    bool dynamic;                            /* The quorum has a dynamic voter set (KIP-853). */
    struct voters *voters;          /* The voter change workload; NULL for a static quorum. */
    char initial[512];              /* The initial controllers, for formatting storage. */
    unsigned fault_kinds;           /* Bit mask of enabled enum fault values. */
    int64_t fault_gap_ms;           /* Mean interval between faults. */
    int64_t faults_until_us;        /* When the last temporary server fault ends. */
    struct server *wiped;           /* The server being wiped or catching up afterwards, or NULL. */
    int64_t wiped_goal;             /* The metadata offset that the wiped server must reach. */
    int64_t leader_faults_until_us; /* New leaders are crashed or isolated until this time. */
    /* The log whose new leaders get faults; 0 is the metadata log. */
    int leader_faults_log;
    int64_t storm_until_us; /* Servers are killed soon after each start until this time. */
    /* The server to kill repeatedly; NULL picks servers at random. */
    struct server *storm_target;
    bool rolling; /* A rolling restart is in progress. */
    int rolled;   /* Servers stopped so far in the rolling restart. */
    struct flipped_bytes flips[FLIPS_MAX];
    int flip_count;
    int64_t flips_ended_us;
    bool always_damages;
    bool ends_at_loss;
    struct checkpoint_copies *checkpoint_copies;
    struct segment_backup *segment_backup; /* NULL until __remote_log_metadata is damaged. */
    struct loss_checker *losses;
    struct excused_losses *excused;
    bool has_excused_loss;
    bool has_undone_damage;
    int64_t lease_checked_offset; /* See checkers/lease.c. */
    int64_t next_repair_check_us; /* Time of the next check for failed log directories. */
    struct broken_path broken[SERVERS_MAX][SERVERS_MAX];
    uint64_t starts;     /* Server starts so far. */
    bool recovering;     /* The recovery phase has begun; producers create no new batches. */
    bool producers_done; /* Every producer has finished. */
    int64_t next_convergence_check_us; /* When to check next whether all replicas have caught up. */
    bool final_crash_done; /* All servers were crashed after recovery, to verify the data again. */
};

/* The outcome of a run. If it failed, `why` describes the violation in one line. */
struct simulation_result {
    bool failed;
    char why[1024];
    const char *checker;    /* As in struct run_status. */
    bool has_excused_loss;  /* Some checks of a partition were left out. */
    bool has_undone_damage; /* See faults/segment_backup.h. */
    bool has_ended_early;   /* The last cluster passed without reaching its final checks. */
    uint64_t hash;
    uint64_t events;
};
struct simulation_options {
    uint64_t seed;
    uint64_t max_events;                       /* Stop after this many events; 0 for never. */
    uint64_t servers;                          /* Cluster size; 0 picks one at random. */
    enum store_scenario_kind scenario;         /* Run only this one. Ignores the following flags. */
    const struct script *script;               /* Replaces the random faults; may be NULL. */
    bool transactions;                         /* Run transactions with every seed. */
    bool share_groups;                         /* Run a share group with every seed. */
    bool tiering;                              /* Use tiered storage with every seed. */
    bool mirrors;                              /* Run mirrors with every seed. */
    bool healing;                              /* Provoke self-healing with every seed. */
    bool handovers;                            /* Aim most faults at handovers. */
    bool shared_entries;                       /* Let consoles compete for shared changes. */
    bool evacuations;                          /* Evacuate brokers and return their leaders. */
    bool dir_moves;                            /* Move replicas with every seed. */
    bool undelete;                             /* Undelete topics with every seed. */
    bool disaster;                             /* Destroy the cluster with every seed. */
    bool full_follower;                        /* The only fault is one full disk. */
    bool hung_disk;                            /* The only fault is a hung or slow disk. */
    bool producer_expiry;                      /* Run only checkers/producer_expiry.c. */
    bool group_resets;                         /* Run only workloads/group_reset.c. */
    bool growth;                               /* Run only checkers/growth.c. */
    bool damage;                               /* Damage batches with every seed. */
    bool end_at_loss;                          /* No operator acts on an excused loss. */
    bool clock_jumps;                          /* Make wall clocks jump often. */
    bool epoch_jumps;                          /* Raise the quorum's epoch with every seed. */
    bool missing_disks;                        /* Boot without disks with every seed. */
    bool link_faults;                          /* The only fault is in the links between brokers. */
    bool old_disks;                            /* Restore old copies of disks with every seed. */
    bool disk_loss;                            /* Wipe disks often. */
    bool unsynced;                             /* Raise flush.messages with every seed. */
    bool quorum;                               /* Run controllers only and fail their leaders. */
    bool blackouts;                            /* Inject only cluster-wide power failures. */
    void (*sink)(void *ctx, const char *line); /* Receives the event trace; may be NULL. */
};
void simulation_run(const struct simulation_options *options, struct run_stats *stats,
                    struct simulation_result *result);

/* Returns false if `run` is NULL, or the event belongs to a copy of its cluster (faults/copy.c).
 * Checkers that intercept the broker's functions must then leave the run's state alone. */
bool simulation_observes(const struct simulation *run);
/* Adds a workload, which the run then owns. */
void simulation_add_actor(struct simulation *run, struct actor *actor);
/* Maps a partition index from the client history to its topic and partition number. */
const struct topic_plan *simulation_topic_of(const struct simulation *run, int part,
                                             int32_t *partition);
/* Returns 0 while producers run, 1 after that, and 2 after the final crash. */
int simulation_pass(const struct simulation *run);
/* Returns a random number in [0, bound). Do not draw for two operands or arguments of one
 * expression: their order is unspecified, and a seed would run differently under sanitizers. */
int64_t random_below(struct simulation *run, int64_t bound);
bool random_chance(struct simulation *run, int percent);

/* Fails the run if a controller has just fenced or replaced a broker too early. Call after every
 * simulator event. */
void fencing_checker_step(struct simulation *run);

/* Adds an injected fault to the coverage statistics, under each state that the cluster is currently
 * in (electing a leader, reassigning, and so on). */
void count_fault(struct simulation *run, enum fault fault);
const char *fault_name(enum fault fault);
/* Prints fault counts by phase. Returns false if a possible combination never occurred. */
bool phase_report(const struct run_stats *t);

/* Runs the fault phase of --full-follower, and calls `check_invariants` after every event. */
void full_follower_run(struct simulation *run, bool (*check_invariants)(void *run));
/* Does the same for --hung-disk. */
void hung_disk_run(struct simulation *run, bool (*check_invariants)(void *run));

void faults_begin(struct simulation *run);
/* Injects and counts a fault now. One that affects several servers ignores `server`. */
void faults_inject(struct simulation *run, struct server *server, enum fault fault);
/* With some probability, schedules a power failure within the next few milliseconds. Workloads call
 * this when they send a request, to test that its effect is durable. */
void faults_on_request(struct simulation *run);
/* Called when a server starts fetching a metadata snapshot. With some probability, schedules a
 * fault to interrupt the fetch. */
void faults_on_snapshot_fetch(struct simulation *run);
/* Reverts all lasting faults at the start of the recovery phase. */
void faults_end(struct simulation *run);

/* Fills the server's disk for a while or schedules an I/O error. An offline log directory stays
 * offline until the simulated operator restarts the server. */
void faults_disk(struct simulation *run, struct server *server, enum fault fault);
/* Fails SERVER_SECOND_DIR until further notice, or lets the operator repair it with its data. */
void faults_disk_set_dir_lost(struct server *server, bool is_lost);
/* Shrinks the disk and adds other data, so that `percent` of it is used. 0 undoes that. */
void faults_disk_set_usage(struct server *server, int percent);
/* Returns an operation mask for sim_disk_hang: a frozen file system, or a device that hangs. */
unsigned faults_choose_hung_operations(struct simulation *run);
/* Call before restarting a server. Stops injecting I/O errors into its disk, except in a random
 * minority of restarts. */
void faults_disk_on_start(struct server *server);
/* Counts disk faults that took effect and schedules repairs. Call after every event. */
void faults_disk_watch(struct simulation *run);
/* Returns true while a disk of the server is full, nearly full, offline or unmounted. */
bool faults_disk_is_impaired(const struct server *server);
/* Returns true if a disk fault explains an unexpected exit or a failed shutdown. */
bool faults_disk_explains_exit(const struct server *server);
void faults_disk_end(struct simulation *run); /* Repairs all disks and lifts their size limits. */

/* Damages some indexes, snapshots, checkpoints or other files without records, at once. */
void faults_damage_derived_files(struct server *server);
/* With some probability, does so after the server's process has exited. */
void faults_derived_files_on_server_exit(struct server *server);

void faults_restart_storm(
    struct simulation *run); /* For a while, kills servers soon after they start. */
void faults_rolling_restart(struct simulation *run); /* Restarts the servers one at a time. */

/* Notes that a temporary fault lasts until this time. No disk is wiped before then. */
void faults_extend_until(struct simulation *run, int64_t until_us);
void faults_partition_network(struct simulation *run); /* Blocks some network paths for a while. */
void faults_block_path(const struct server *from, const struct server *to, int64_t for_us);
/* Separates the servers whose bits are set in `side` from the others. */
void faults_split_network(struct simulation *run, unsigned side, int64_t until_us);
void faults_slow(struct simulation *run); /* Slows one network path for a while. */
void faults_reset_connections(
    struct simulation *run); /* Resets random connections between servers. */
/* For a while, crashes or isolates new leaders of the metadata log or of one partition. */
void faults_target_leaders(struct simulation *run);
/* Call when a server becomes the leader of a log in a new epoch. While leader faults are active,
 * this may schedule a crash or network isolation of that server. */
void faults_on_new_leader(struct simulation *run, struct server *server, int tracked);
/* Call when a broker is about to write a record, as a transaction coordinator or for a remote
 * segment. This may crash, isolate or pause that broker meanwhile. */
void faults_on_coordinator_write(struct simulation *run, int32_t broker_id);
/* Call when a group coordinator has acknowledged a commit. This may cut it off from the active
 * controller, so that it is replaced without knowing. */
void faults_on_offset_commit(struct simulation *run, const struct server *coordinator);
void faults_blackout(struct simulation *run); /* Cuts power to every server. */
/* Enables a dynamic voter set (KIP-853) in half of the controller-only runs. */
void voters_init(struct simulation *run);
void voters_step(struct simulation *run);
void voters_wipe(struct simulation *run);
void voters_on_server_exit(struct simulation *run, const struct server *server);
void voters_end(struct simulation *run);

/* Cancels the crashes that are scheduled, and returns true if the cluster is so healthy that the
 * broker's disks can be lost now. */
bool faults_may_lose_disk(struct simulation *run, const struct server *server);
/* Erases a server's disks now, possibly in a power cut, unless the quorum needs them. */
void faults_wipe(struct simulation *run);
void faults_reconnect(struct simulation *run); /* Restores all blocked and slow network paths. */
/* Starts damaging batches that all replicas have, if the seed has enabled that fault. */
void faults_flip_begin(struct simulation *run);
/* Removes all files of the segment that has a batch in [first_offset, next_offset). The server must
 * be down. */
void faults_remove_segment(struct server *server, const char *topic, int32_t partition,
                           int64_t first_offset, int64_t next_offset);
/* Returns true if all such damage has been repaired. */
bool faults_flip_resolved(struct simulation *run);
void faults_flip_end(struct simulation *run);
/* Returns true if the server's `log` has damage above its start offset that it does not list. */
bool faults_has_unlisted_damage(const struct server *server, int tracked, const struct log *log);
/* Returns true if this server's replica of the log was corrupted on purpose. */
bool faults_is_corrupted(const struct simulation *run, const struct server *server, int tracked);
/* Returns true until a cut or removed segment of the server's replica has been repaired. */
bool faults_has_lost_segment(const struct server *server, int tracked);
/* Returns true if the faults can explain an unclean election for the tracked log. */
static inline bool faults_explain_loss(const struct simulation *run, int tracked)
{
    return run->may_have_lost_records || (run->destroyed_logs >> tracked & 1) != 0;
}
/* Returns true if faults must spare this server, because a broker whose disks were wiped still has
 * to replicate its data. Pass NULL for a fault that affects several servers. */
bool faults_is_protected(struct simulation *run, const struct server *server);

/* Returns the min_bytes of the run's consumers. A request with more than 1 counts as it waits. */
static inline int32_t simulation_fetch_min_bytes(const struct simulation *run)
{
    return (int32_t[]){1, 1, 1, 1, 1, 1, 1, 1, 300, 2000, 1 << 20}[run->seed % 11];
}
