/* Test fixture: a metadata quorum of real nodes (node_fixture.h). Voters are dedicated controllers.
 * These invariants are checked after every event:
 *   - Each epoch has at most one leader, which does not resume it after a restart.
 *   - A node's metadata has every acknowledged change up to its offset, even across crashes.
 *   - A running node's high watermark never decreases, and its log is never truncated below it.
 *   - A leader advances its high watermark only to an offset that a majority has fsynced. */
#pragma once

#include "broker/quorum/quorum_internal.h"
#include "tests/broker/node_fixture.h"

#define CLUSTER_ID "AAAAAAAAAAAAAAAAAAAAew"
#define LOG_DIR    "/data/__cluster_metadata-0"
#define STATE_FILE LOG_DIR "/quorum-state"
/* Settings with which a node writes a snapshot and trims its log every few changes. A segment must
 * hold the batch of the bootstrap records, which has about 630 bytes. */
#define TRIMMED                                                                                    \
    "metadata.log.max.record.bytes.between.snapshots=800\nmetadata.max.retention.bytes="           \
    "1\ninternal.metadata.log.segment.bytes=700\n"

enum { CLUSTER_CHANGES_MAX = 4096, CLUSTER_EPOCHS_MAX = 8192 };

/* The fields from `quorum` on show the node as of the last event. */
struct member {
    struct cluster *cluster;
    int32_t id; /* Starts at 1. */
    struct one_broker *server;
    struct sim_node *node;
    struct env *env;
    int incarnation;
    bool up;
    bool may_fail;
    bool wiped;
    struct quorum *quorum;   /* NULL until the node has opened its metadata log. */
    const char *failure;     /* Why the node is stopping, or NULL. */
    int32_t active_epoch;    /* -1 unless the node is the active controller. */
    int64_t expected_offset; /* The next offset that the node will apply. */
    int64_t high_watermark;
    int64_t durable; /* The fsynced log end offset. A wipe does not lower it. */
    struct uuid directory_id;
    size_t verified_changes;
};

struct cluster {
    /* A test may change these. Nodes read them when they start. */
    bool may_join;        /* The observers of a static quorum are controllers, not brokers. */
    const char *settings; /* NULL, or lines of KEY=VALUE. */
    bool load;            /* The active controller makes changes at random intervals. */
    bool has_diverged;    /* The first two invariants are not checked. */

    struct nodes *nodes;
    struct sim *sim;
    int voters;
    int count;    /* Voters and observers. */
    bool dynamic; /* The cluster was formatted with initial voters (KIP-853). */
    struct member members[TEST_NODES_MAX];
    int64_t committed_end;
    struct {
        int64_t offset;
        int32_t count;
    } committed_voters; /* The latest committed VotersRecord. */
    uint32_t elections;
    /* Each epoch's leader, as its node ID + 100 * its incarnation. */
    int32_t leader_of[CLUSTER_EPOCHS_MAX];
    struct config_change *acknowledged[CLUSTER_CHANGES_MAX];
    size_t acknowledged_count;
    uint32_t change_count;
    struct env_timer load_timer;
    struct arena arena;
};

/* These create the hosts, and start no node. In a dynamic quorum, observers are controllers. */
void cluster_init(struct cluster *cluster, uint64_t seed, int voters, int observers);
void cluster_init_dynamic(struct cluster *cluster, uint64_t seed, int voters, int observers);
void cluster_destroy(struct cluster *cluster);
void cluster_start(struct cluster *cluster); /* Starts all members. */
void cluster_heal(struct cluster *cluster);  /* Repairs the network. */

void member_start(struct member *member);
void member_close(struct member *member); /* Shuts the member down cleanly. */
void member_crash(struct member *member, enum sim_crash how);
/* Schedules a crash at the member's k-th file operation from now. */
void member_crash_at_op(struct member *member, uint64_t k, enum sim_crash how);
void member_wipe(struct member *member); /* Erases the disk of a stopped member. */
/* Makes an active controller append one batch of `records` records, and returns its last offset. */
int64_t member_append(struct member *member, int32_t records);

/* Runs the simulation until `reached`, which may be NULL, returns true. Returns false if for_ms
 * elapses first. */
bool cluster_run(struct cluster *cluster, bool (*reached)(struct cluster *cluster), int64_t for_ms);
/* Waits for a leader, makes a change, and fails the test unless all running members apply it in
 * time. */
void cluster_expect_progress(struct cluster *cluster, int64_t for_ms);
/* Returns the active controller with the highest epoch, or NULL. */
struct member *cluster_leader(struct cluster *cluster);
bool cluster_has_leader(struct cluster *cluster);
/* Returns a voter other than `a` and `b`. */
struct member *cluster_other_voter(struct cluster *cluster, const struct member *a,
                                   const struct member *b);
/* Returns true if there is a leader and every running member has applied all committed records. */
bool cluster_is_caught_up(struct cluster *cluster);
/* Returns true if every voter has a quorum-state file. */
bool cluster_all_can_vote(struct cluster *cluster);

/* An AddRaftVoter or RemoveRaftVoter request. It belongs to the cluster. */
struct voter_change {
    struct api_call call;
    bool in_flight;
    int16_t error; /* Valid once the request has completed. */
};

struct voter_change *cluster_add_voter(struct member *leader, const struct member *member);
struct voter_change *cluster_remove_voter(struct member *leader, int32_t id,
                                          struct uuid directory_id);
/* Runs until the request completes. Returns its error code, or -1 after for_ms. */
int16_t cluster_await_change(struct cluster *cluster, struct voter_change *change, int64_t for_ms);
/* Returns true if the leader's voter set contains the member with its current directory ID. */
bool cluster_is_voter(const struct member *leader, const struct member *member);
