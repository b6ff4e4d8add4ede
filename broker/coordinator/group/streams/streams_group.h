/* Streams groups (KIP-1071), in which the coordinator assigns the tasks of a Kafka Streams
 * application. Members, epochs and timers are those of modern_group.h. Private to the group
 * coordinator. Source: Kafka's StreamsGroup.
 *
 * The first member stores the topology, which never changes afterwards. The group is ready once all
 * of the topology's topics exist with matching partition counts. Until then its target assignment
 * is empty, and each heartbeat's response has a status that gives the reason. */
#pragma once

#include "broker/coordinator/group/modern/modern_group.h"
#include "common/wire/messages/streams_group_describe.h"
#include "common/wire/messages/streams_group_heartbeat.h"
#include "common/wire/messages/streams_group_member_metadata_value.h"

typedef struct streams_group_member_metadata_value streams_metadata;

struct task_offset {
    struct partition_id task; /* With ROLE_ACTIVE. */
    int64_t offset;
};

/* The sums of changelog offsets that a member has last reported, sorted by task. */
struct task_offsets {
    struct task_offset *items;
    size_t count;
};

enum { OFFSETS_REACHED, OFFSETS_END, OFFSET_KIND_COUNT };

struct streams_member {
    struct modern_member modern;
    uint64_t process_hash; /* Stands for the process ID in the index of owned tasks. */
    struct task_offsets offsets[OFFSET_KIND_COUNT]; /* These are not stored in the log. */
    int64_t restore_digest; /* Changes with the reported offsets of its active tasks. */
};

/* The inputs of an assignment that the group's record stores. A change raises the group epoch. */
struct assignment_inputs {
    int32_t validated_topology_epoch; /* -1 unless the topology was ready. */
    int32_t standby_count;            /* -1 if the record has no settings. */
    char *rack_tags;                  /* Separated by commas, or NULL if there are none. */
};

/* A large group's list of endpoints in the current endpoint epoch. */
struct encoded_endpoints {
    struct client_job *job; /* NULL unless a worker is encoding the list. */
    struct slice tail;      /* See groups_encoded_endpoints(). Zeroed until the list is ready. */
    int64_t needed_bytes;   /* The list's memory, even if that was refused. 0 until it is known. */
    struct memory_charge charge;
};

struct streams_group {
    struct modern_group modern;
    struct topology *topology;       /* NULL only until its record is replayed. */
    struct assignment_inputs inputs; /* The group owns `rack_tags`. */
    /* The state of a Kafka coordinator's topology description plug-in, which is passed on. */
    int32_t stored_description_epoch;
    int32_t failed_description_epoch;

    /* The remaining fields are not stored in the log. */
    struct coordinator_timer initial_delay; /* While it is armed, no target is computed. */
    char *shutdown_requester;               /* A member ID, or NULL. */
    int32_t endpoint_epoch;                 /* Changes with the user endpoints and their tasks. */
    uint8_t *description;                   /* An encoded update request, or NULL. */
    size_t description_size;
    struct encoded_endpoints endpoints;
    int32_t description_requests; /* How often a member has been asked for it. */
    int64_t next_description_request_ms;
};

static inline struct streams_group *streams_group_of(const struct modern_group *group)
{
    return group->base->membership;
}

static inline const struct streams_member *streams_member_of(const struct modern_member *member)
{
    return (const struct streams_member *)member;
}

/* streams_group.c */

extern const struct modern_protocol streams_protocol;

/* Returns NULL if the shard is NULL, or if it has no streams group with this ID. */
struct streams_group *streams_group_find(struct group_shard *shard, struct wire_str id);
/* Returns NULL if the protocol is enabled, and otherwise a static message with the remedy. */
const char *streams_disabled_reason(const struct groups *service);
/* Brings the status, the task counts and the metadata hash up to date with the cluster's topics. */
void streams_topology_refresh(struct topology *topology, const struct groups *service);
/* Returns the value of the group's record. `group` is NULL if the record creates the group. */
const void *streams_epoch_value(const struct streams_group *group, int32_t epoch,
                                int64_t metadata_hash, const struct assignment_inputs *inputs,
                                struct arena *arena);
/* Replaces a string that the group owns with a copy of `text`, which may be NULL, and counts it. */
void streams_group_set_string(struct streams_group *group, char **field, const char *text);

/* reconciliation.c */

/* Functions for struct modern_protocol. */
void streams_index_task(struct modern_member *member, struct partition_id task, int delta);
enum { TASK_INDEX_ENTRIES = 2, TASK_INDEX_KEY_BYTES = sizeof(struct partition_id) + 8 };
/* Like modern_member_reconcile. */
enum kafka_error streams_member_reconcile(struct modern_member *member,
                                          const struct partition_set *owned, bool *changed);

/* target_assignment.c */

/* Functions for struct modern_protocol. */
int64_t streams_assignment_cost(const struct modern_group *group);
void streams_prepare_plan(struct assignment_plan *plan, struct modern_group *group);
void streams_compute_plan(struct assignment_plan *plan);

/* task_offsets.c */

/* Reads a heartbeat's list into *offsets, allocated from `arena`. Returns false if it has a task
 * twice. */
bool task_offsets_read(const struct streams_group_heartbeat_request_task_offset *items,
                       int32_t count, struct arena *arena, struct task_offsets *offsets);
/* Replaces the member's offsets of one kind with a copy. They only improve the next assignment, so
 * they are dropped if the group's owner has no memory for them. */
void task_offsets_store(struct modern_member *member, int kind, struct task_offsets offsets);
/* Tells the group's events if the offsets of the member's active tasks have changed. A member
 * reports those only while it restores their state. */
void task_offsets_note_restore(struct modern_member *member);
void task_offsets_free(struct modern_member *member);
/* Returns 0 if the task is not listed. */
int64_t task_offsets_find(const struct task_offsets *offsets, struct partition_id task);

/* endpoints.c */

/* Raises the endpoint epoch, and frees the encoded list. */
void streams_endpoints_changed(struct streams_group *group);
void streams_endpoints_free(struct streams_group *group);
/* Lists in a heartbeat's response the partitions whose state each member with a user endpoint can
 * serve to interactive queries. For a large list, it sets ENDPOINT_EPOCH_PENDING instead. */
void streams_endpoints_describe(struct streams_group *group, struct coordinator_call *call);

/* topology_description.c */

/* Returns true if the member whose heartbeat is being answered should upload the description. */
bool streams_description_request(struct streams_group *group);
/* Sets the entry's description and its status. */
void streams_description_describe(const struct streams_group *group, struct arena *arena,
                                  struct streams_group_describe_response_group *out);
void streams_description_free(struct streams_group *group);
void streams_group_update_description(struct groups *service, struct coordinator_call *call);

/* heartbeat.c and describe.c */

void streams_group_heartbeat(struct groups *service, struct coordinator_call *call);
void streams_group_describe(struct groups *service, struct coordinator_call *call);
