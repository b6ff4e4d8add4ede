/* A quorum of voters and observers on the simulated network. Each member has a disk and a
 * controller listener, and requests use the real wire encoding. These invariants are checked after
 * every event:
 *   - Each epoch has at most one leader, which does not resume it after a restart.
 *   - All nodes deliver the same committed batches, without gaps, even across crashes.
 *   - A running node's high watermark never decreases, and its log is never truncated below it. */
#ifndef TESTS_UNIT_QUORUM_CLUSTER_FIXTURE_H
#define TESTS_UNIT_QUORUM_CLUSTER_FIXTURE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "broker/rpc/quorum_client.h"
#include "broker/quorum/quorum.h"
#include "common/base/mem.h"
#include "common/wire/messages.h"
#include "tests/sim/env/sim.h"

enum {
    CLUSTER_MAX = 7,
    CLUSTER_BATCHES_MAX = 8192,
    CLUSTER_EPOCHS_MAX = 8192,
    CLUSTER_PORT = 9093
};

struct cluster_batch {
    int64_t base_offset;
    int64_t last_offset;
    uint32_t crc;
};

/* A committed voter set. */
struct cluster_voters {
    int64_t offset;
    int32_t count;
    int32_t ids[CLUSTER_MAX];
    struct uuid directories[CLUSTER_MAX];
};

struct cluster;

struct member {
    struct cluster *cluster;
    int32_t id; /* node ID, starting at 1 */
    struct sim_node *node;
    struct env *env;
    struct log_dir *dir;
    struct quorum *quorum;
    struct quorum_client *peers;
    struct env_listener listener;
    struct list conns;
    struct env_timer load;
    int incarnation;
    bool up;
    bool opened;
    bool closing;
    bool may_fail;
    bool failed; /* the quorum reported a fatal error or failed to open */
    char failure[512];
    int32_t active_epoch;
    int64_t expected_offset;
    /* While a snapshot is loading, the number of its entries that have been verified so far. */
    size_t loaded;
    int64_t high_watermark;
    struct log_dir_meta meta;   /* meta.properties of the current disk */
    bool wiped;                 /* the original disk has been wiped */
    int64_t durable;            /* fsynced log end offset */
    struct uuid lost_directory; /* directory ID before the wipe */
    int64_t lost_durable;
    struct env_job format_job;
    struct env_queue *format_queue;
};

struct cluster {
    struct sim *sim;
    int voters;
    int count;                              /* number of voters plus observers */
    bool dynamic;                           /* uses kraft.version 1; see cluster_fixture_voters.h */
    bool may_join;                          /* observers are controllers and can become voters */
    bool auto_join;                         /* controller.quorum.auto.join.enable */
    struct cluster_voters committed_voters; /* the latest committed voter set */
    unsigned voter_changes;
    struct member members[CLUSTER_MAX];
    int32_t restart_wait_ms;
    bool load;              /* the leader appends records at random intervals */
    int64_t snapshot_bytes; /* 0 disables snapshots */
    int64_t snapshot_interval_ms;
    int64_t retention_bytes;
    int64_t retention_ms;
    int32_t segment_bytes;
    int32_t snapshot_chunk_bytes; /* maximum bytes per FetchSnapshot response */
    bool never_skips_snapshots;
    unsigned snapshots_written;
    unsigned snapshots_loaded;
    struct cluster_batch committed[CLUSTER_BATCHES_MAX];
    size_t committed_count;
    int64_t committed_end;
    /* The leader of each epoch, encoded as node ID + 100 * incarnation so that a restarted node
     * counts as a different leader. */
    int32_t leader_of[CLUSTER_EPOCHS_MAX];
    uint32_t elections;
    uint32_t appended;
};

void cluster_init(struct cluster *cluster, uint64_t seed, int voters, int observers);
void cluster_destroy(struct cluster *cluster);
void cluster_start(struct cluster *cluster); /* starts all members */
/* Returns a voter other than `a` and `b`. */
struct member *cluster_other_voter(struct cluster *cluster, const struct member *a,
                                   const struct member *b);
const char *cluster_host(int32_t id);
void member_start(struct member *member);
void member_crash(struct member *member, enum sim_crash how);
/* Schedules a crash at the member's k-th file operation from now. */
void member_crash_at_op(struct member *member, uint64_t k, enum sim_crash how);
void member_wipe(struct member *member);  /* erases the disk of a stopped member */
void member_close(struct member *member); /* shuts the member down cleanly */
/* Runs the simulation, checking the invariants, until `reached` (optional) returns true. Returns
 * false if for_ms elapses first. */
bool cluster_run(struct cluster *cluster, bool (*reached)(struct cluster *cluster), int64_t for_ms);
/* Returns the active leader with the highest epoch, or NULL. */
struct member *cluster_leader(struct cluster *cluster);
bool cluster_has_leader(struct cluster *cluster);
/* Appends a batch on the leader. Returns false if there is no leader. */
bool cluster_append(struct cluster *cluster, int64_t *offset);
/* Appends one record of size_bytes and returns its offset. A large record fills a Fetch response by
 * itself. */
int64_t member_append_big(struct member *member, size_t size_bytes);
/* Returns true if there is a leader and every running member has delivered all committed
 * records. */
bool cluster_is_caught_up(struct cluster *cluster);
/* Returns true if every voter has a quorum-state file. */
bool cluster_all_can_vote(const struct cluster *cluster);
void cluster_heal(struct cluster *cluster);
/* Waits for a leader, appends a batch, and fails the test unless all running members deliver it in
 * time. */
void cluster_expect_progress(struct cluster *cluster, int64_t for_ms);

#endif
