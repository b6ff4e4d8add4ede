/* Test helpers that send client requests to the group coordinator. */
#pragma once

#include "broker/coordinator/group/group.h"
#include "common/wire/messages/join_group.h"
#include "tests/unit/replica/fixture.h"

struct test_call {
    struct coordinator_call call;
    struct arena arena;
    struct fixture *fixture;
    bool done;
};

/* Creates a broker that leads a one-partition __consumer_offsets and topics "t" and "u". A NULL
 * `config` gives the defaults without the initial rebalance delay. */
struct fixture *group_fixture_new(uint64_t seed, const struct groups_config *config);
struct groups_config quick_config(void);
/* Moves leadership to broker 2 and back, so that the coordinator reloads its state from the log. */
void reload_coordinator(struct fixture *f);
/* Returns as soon as this broker is the leader again, before it has loaded the groups. */
void begin_reloading_coordinator(struct fixture *f);
struct uuid topic_id_of(struct fixture *f, const char *name);

/* The memory account that new requests carry. It is NULL unless a test sets it. */
extern struct memory_account *client_account;

/* Creates a coordinator request for API `key` with default field values. Free it with call_free. */
struct test_call *call_new(struct fixture *f, int16_t key, int16_t version);
void *request_of(struct test_call *a);
void call_submit(struct test_call *a);
void call_wait(struct test_call *a);
void call_free(struct test_call *a);

struct member_spec {
    const char *group;
    const char *member;   /* The member ID; NULL sends an empty one, as a new member does. */
    const char *instance; /* The group.instance.id; NULL for a dynamic member. */
    const char *protocol; /* The assignment protocol; NULL means "range". */
    const char *metadata; /* The protocol metadata; NULL means "meta". */
    const char *topic;    /* If set, the metadata is a subscription to this topic. */
    int32_t session_ms;   /* The session timeout; 0 means 10000. */
    int32_t rebalance_ms; /* The rebalance timeout; 0 means 20000. */
    /* The JoinGroup version; 0 means 9. Version 3 joins in one request, without
     * MEMBER_ID_REQUIRED. */
    int16_t version;
    const char *client_id;
};

/* Submits the request without waiting for the response. */
struct test_call *join(struct fixture *f, struct member_spec spec);
struct join_group_response *await_join(struct test_call *a); /* Waits for the JoinGroup response. */
/* Obtains a member ID with a first JoinGroup request, then submits a second one with that ID and
 * returns it without waiting. */
struct test_call *join_fully(struct fixture *f, struct member_spec spec);
/* Submits SyncGroup. `plan` is a space-separated list of member=assignment; NULL for a follower. */
struct test_call *sync_group(struct fixture *f, const char *group, const char *member,
                             int32_t generation, const char *plan);
/* Forms a stable one-member group in generation 1. Returns the member ID in a static buffer. */
const char *join_as_only_member(struct fixture *f, struct member_spec spec);
int16_t heartbeat(struct fixture *f, const char *group, const char *member, int32_t generation);
int16_t leave(struct fixture *f, const char *group, const char *member);
/* Submits an OffsetCommit for partition 0. */
struct test_call *commit(struct fixture *f, const char *group, const char *member,
                         int32_t generation, const char *topic, int64_t offset);
/* Waits for the OffsetCommit response, frees the request and returns the partition's error code. */
int16_t await_commit(struct test_call *a);
/* Returns the committed offset of partition 0. *error is the group's or the partition's error. */
int64_t fetch_offset(struct fixture *f, const char *group, const char *topic, bool stable,
                     int16_t *error);
/* Submits an OffsetDelete for partition 0. The partition is listed twice to exercise duplicate
 * handling. */
struct test_call *delete_offset(struct fixture *f, const char *group, const char *topic);
/* Submits the request without waiting for the response. */
struct test_call *delete_group(struct fixture *f, const char *group);
/* Wait for the OffsetDelete or DeleteGroups response, free the request and return the error
 * code. */
int16_t await_offset_delete(struct test_call *a);
int16_t await_group_delete(struct test_call *a);
/* Returns the DescribeGroups state in a static buffer; "Dead" for an unknown group. */
const char *state_of(struct fixture *f, const char *group);
