/* Test helpers that send client requests to the group coordinator. */
#ifndef TESTS_UNIT_COORDINATOR_REQUESTS_H
#define TESTS_UNIT_COORDINATOR_REQUESTS_H

#include "broker/coordinator/group.h"
#include "tests/unit/replica/world.h"

struct ask {
    struct group_call call;
    struct arena arena;
    struct world *world;
    bool done;
};

/* Creates a broker that leads a one-partition __consumer_offsets and topics "t" and "u". A NULL
 * `config` gives the defaults without the initial rebalance delay. */
struct world *house_new(uint64_t seed, const struct groups_config *config);
struct groups_config quick_config(void);
/* Moves leadership to broker 2 and back, so that the coordinator reloads its state from the log. */
void house_move(struct world *w);
struct uuid house_topic(struct world *w, const char *name);

/* Creates a call whose request has the API's default values. Free it with ask_free. */
struct ask *ask_new(struct world *w, int16_t key, int16_t version);
void *request_of(struct ask *a);
void ask_submit(struct ask *a);
void ask_wait(struct ask *a);
void ask_free(struct ask *a);

struct member_spec {
    const char *group;
    const char *member;   /* Default: empty. */
    const char *instance; /* Default: a dynamic member. */
    const char *protocol; /* Default: "range". */
    const char *metadata; /* Default: "meta". */
    const char *topic;    /* If set, the metadata is a subscription to this topic. */
    int32_t session_ms;   /* Default: 10000. */
    int32_t rebalance_ms; /* Default: 20000. */
    int16_t version;      /* Default: 9. Version 3 skips the MEMBER_ID_REQUIRED round. */
    const char *client_id;
};

/* Submits the request without waiting for the response. */
struct ask *join(struct world *w, struct member_spec spec);
struct join_group_response *joined(struct ask *a); /* Waits for the JoinGroup response. */
/* Obtains a member ID with a first JoinGroup, then submits and returns the second. */
struct ask *join_fully(struct world *w, struct member_spec spec);
/* Submits SyncGroup. `plan` is a space-separated list of member=assignment; NULL for a follower. */
struct ask *sync_group(struct world *w, const char *group, const char *member, int32_t generation,
                       const char *plan);
/* Forms a stable one-member group in generation 1. Returns the member ID in a static buffer. */
const char *member_of(struct world *w, struct member_spec spec);
int16_t heartbeat(struct world *w, const char *group, const char *member, int32_t generation);
int16_t leave(struct world *w, const char *group, const char *member);
/* Submits an OffsetCommit for partition 0. */
struct ask *commit(struct world *w, const char *group, const char *member, int32_t generation,
                   const char *topic, int64_t offset);
/* Waits for the response, frees the call and returns its error code. */
int16_t commit_error_of(struct ask *a);
/* Returns the committed offset of partition 0. *error is the group's or the partition's error. */
int64_t fetch_offset(struct world *w, const char *group, const char *topic, bool stable,
                     int16_t *error);
/* Submits an OffsetDelete that lists partition 0 twice. */
struct ask *delete_offset(struct world *w, const char *group, const char *topic);
/* Submits the request without waiting for the response. */
struct ask *delete_group(struct world *w, const char *group);
/* These two wait for the response, free the call and return its error code. */
int16_t offset_deleted(struct ask *a);
int16_t group_deleted(struct ask *a);
/* Returns the DescribeGroups state in a static buffer; "Dead" for an unknown group. */
const char *state_of(struct world *w, const char *group);

#endif
