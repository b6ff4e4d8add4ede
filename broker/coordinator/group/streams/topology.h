/* The topology of a streams group (KIP-1071), and the partition counts that follow from it.
 *
 * A subtopology reads source topics, which the user creates, and repartition topics, which other
 * subtopologies write. It has as many tasks as its widest input has partitions. Repartition topics
 * and the changelogs of state stores are the group's internal topics, which the broker creates.
 *
 * Source: Kafka's StreamsTopology and InternalTopicManager. */
#pragma once

#include "common/wire/messages/streams_group_topology_value.h"

typedef struct streams_group_topology_value_subtopology subtopology_spec;
typedef struct streams_group_topology_value_topic_info internal_topic_spec;

/* These bound the size of assignments. A partition counts once for each subtopology that reads it.
 */
enum { TOPOLOGY_INPUT_PARTITIONS_MAX = 200000, SUBTOPOLOGY_ID_MAX_BYTES = 255 };

/* The status codes of StreamsGroupHeartbeat. */
enum streams_status {
    STREAMS_NO_STATUS = -1,
    STREAMS_STALE_TOPOLOGY = 0,
    STREAMS_MISSING_SOURCE_TOPICS = 1,
    STREAMS_INCORRECTLY_PARTITIONED_TOPICS = 2,
    STREAMS_MISSING_INTERNAL_TOPICS = 3,
    STREAMS_SHUTDOWN_APPLICATION = 4,
    STREAMS_ASSIGNMENT_DELAYED = 5,
    STREAMS_MISSING_CLIENT_TAGS = 6,
};

struct topology_topic {
    struct wire_str name;
    bool is_source;
    bool is_repartition;
    /* NULL for a source, and for a topic that the topology only writes. */
    const internal_topic_spec *internal;
    int32_t reader; /* The index of a subtopology that has the topic as an input, or -1. */
    /* The topic in the cluster, as the caller of topology_configure sets it. Zero if absent. */
    struct uuid existing_id;
    int32_t existing_partitions;
    int32_t required_partitions; /* Of an internal topic, or 0 if that is not known yet. */
};

struct subtopology {
    struct uuid key; /* See subtopology_key. */
    const subtopology_spec *spec;
    struct topology_topic **inputs; /* The sources, followed by the repartition topics. */
    int32_t input_count;
    int32_t task_count; /* Valid if the topology is ready. */
    int32_t first_task; /* The number of tasks of the earlier subtopologies. */
};

struct topology {
    int32_t extra_refs; /* Each one makes a call of topology_free() keep the topology. */
    struct arena arena;
    struct wire_bytes encoded;
    struct streams_group_topology_value record;
    struct subtopology *subtopologies; /* Sorted by key, like those of `record`. */
    int32_t subtopology_count;
    struct topology_topic *topics; /* Sorted by name. */
    int32_t topic_count;
    /* NULL, or why no set of topics can satisfy the topology. It is then never ready. */
    const char *defect;
    /* The result of topology_configure. */
    enum streams_status status; /* STREAMS_NO_STATUS if the topology is ready. */
    char *status_detail;
    int32_t task_count;
    /* For the owner: groups.topics_version when it last looked at the topics, and their hash. */
    uint64_t topics_version;
    int64_t metadata_hash;
};

/* Copies and indexes a topology. Returns NULL if it cannot be encoded. */
struct topology *topology_new(const struct streams_group_topology_value *record);
void topology_free(struct topology *topology);
/* Ignores the order of the subtopologies. */
bool topology_equal(const struct topology *a, const struct topology *b);
/* Returns the memory of the topology, which does not change. */
int64_t topology_bytes(const struct topology *topology);

/* Returns a fixed-size stand-in for a subtopology's ID, so that a task has the shape of a topic
 * partition. The keys sort like the first eight bytes of the IDs, and their last byte is zero. */
struct uuid subtopology_key(struct wire_str id);
/* The lookups return NULL if `topology` is NULL or nothing matches. */
const struct subtopology *topology_find_subtopology(const struct topology *topology,
                                                    const struct uuid *key);
struct topology_topic *topology_find_topic(const struct topology *topology, struct wire_str name);

/* Derives the partition counts of the internal topics, the numbers of tasks and the status from
 * each topic's existing_partitions. The topology must have no defect. */
void topology_configure(struct topology *topology);

static inline bool topology_is_ready(const struct topology *topology)
{
    return topology != NULL && topology->defect == NULL && topology->status == STREAMS_NO_STATUS;
}

static inline bool topology_topic_is_missing(const struct topology_topic *topic)
{
    return (topic->is_source || topic->internal != NULL) && topic->existing_partitions == 0;
}
