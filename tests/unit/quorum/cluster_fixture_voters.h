/* Dynamic voters (KIP-853) for the cluster fixture. It adds two invariants: consecutive committed
 * voter sets differ by at most one voter, and the high watermark advances only to an offset that a
 * majority has fsynced. */
#ifndef TESTS_UNIT_QUORUM_CLUSTER_FIXTURE_VOTERS_H
#define TESTS_UNIT_QUORUM_CLUSTER_FIXTURE_VOTERS_H

#include "tests/unit/quorum/cluster_fixture.h"

/* An AddRaftVoter or RemoveRaftVoter request and its response. The struct must stay at the same
 * address while the request is in flight. */
struct voter_change {
    struct api_call call;
    struct member *target;
    int incarnation;
    bool in_flight;
    int16_t error; /* valid once the request has completed */
    struct arena arena;
    union {
        struct add_raft_voter_request add;
        struct remove_raft_voter_request remove;
    } request;
    union {
        struct add_raft_voter_response add;
        struct remove_raft_voter_response remove;
    } response;
    struct add_raft_voter_request_listener listener;
};

/* Like cluster_init(), but at kraft.version 1. The first `voters` members are the initial voters
 * and the bootstrap servers. */
void cluster_init_dynamic(struct cluster *cluster, uint64_t seed, int voters, int others);
/* Formats the member's log directory, then calls member_formatted(). */
void member_format(struct member *member, const struct log_dir_meta *meta);
void member_formatted(struct member *member);

void cluster_add_voter(struct voter_change *change, struct member *leader,
                       const struct member *member);
void cluster_remove_voter(struct voter_change *change, struct member *leader, int32_t id,
                          struct uuid directory_id);
/* Cancels the request if it is still in flight, and resets it. */
void voter_change_reset(struct voter_change *change);
/* Runs until the request completes. Returns its error code, or -1 on timeout. */
int16_t cluster_await_change(struct cluster *cluster, struct voter_change *change, int64_t for_ms);
/* Returns true if the leader's voter set contains the member with its current directory ID. */
bool cluster_is_voter(const struct member *leader, const struct member *member);
/* Counts the voters whose disk has been wiped, and outputs one of them. */
int cluster_count_wiped_voters(struct cluster *cluster, const struct member *leader,
                               const struct quorum_voter **lost_voter);

void cluster_voters_committed(struct member *member, const uint8_t *batch, size_t size);
void cluster_check_majority(struct cluster *cluster, struct member *member, int64_t before);

#endif
