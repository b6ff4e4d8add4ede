#include "broker/coordinator/group/streams/topology.h"

#include <xxhash.h>

#include "broker/coordinator/runtime/coordinator.h"

enum {
    /* A pass resolves every repartition topic whose writer follows its inputs' writers. */
    REPARTITION_PASSES_MAX = 64,
    NAMES_SHOWN_MAX = 3,
    ARENA_SLACK_BYTES = 4096,
    STATUS_DETAIL_MAX_BYTES = 1024,
};

/* The arguments for "%.*s". A name that is too long to be valid is left out. */
#define SHOWN(text) ((text).size <= SUBTOPOLOGY_ID_MAX_BYTES ? (text).size : 0), (text).data

struct uuid subtopology_key(struct wire_str id)
{
    struct uuid key = {0};
    if (id.size > 0) {
        memcpy(key.bytes, id.data, id.size < 8 ? (size_t)id.size : 8);
        wire_store_be(key.bytes + 8, XXH3_64bits(id.data, (size_t)id.size), 7);
    }
    return key;
}

/* Both structs begin with their key. */
DEFINE_ORDER(compare_keys, struct uuid, memcmp(a, b, sizeof *a))

DEFINE_ORDER(compare_names, struct wire_str, wire_str_order(*a, *b))

const struct subtopology *topology_find_subtopology(const struct topology *topology,
                                                    const struct uuid *key)
{
    return topology != NULL
               ? bsearch(key, topology->subtopologies, (size_t)topology->subtopology_count,
                         sizeof *topology->subtopologies, compare_keys)
               : NULL;
}

struct topology_topic *topology_find_topic(const struct topology *topology, struct wire_str name)
{
    return topology != NULL ? bsearch(&name, topology->topics, (size_t)topology->topic_count,
                                      sizeof *topology->topics, compare_names)
                            : NULL;
}

/* Stores the record with its subtopologies in the order of their keys. */
static bool store_record(struct topology *t, struct streams_group_topology_value record)
{
    size_t count = (size_t)record.subtopologies.count;
    t->subtopology_count = (int32_t)count;
    t->subtopologies = arena_array(&t->arena, count, sizeof *t->subtopologies);
    for (size_t i = 0; i < count; i++) {
        t->subtopologies[i].spec = &record.subtopologies.items[i];
        t->subtopologies[i].key = subtopology_key(record.subtopologies.items[i].subtopology_id);
    }
    qsort(t->subtopologies, count, sizeof *t->subtopologies, compare_keys);
    record.subtopologies.items = mem_array(count, sizeof *record.subtopologies.items);
    for (size_t i = 0; i < count; i++) {
        record.subtopologies.items[i] = *t->subtopologies[i].spec;
    }
    struct wire_out out = {0};
    enum err error = wire_encode(&wire_streams_group_topology_value, 0, &record, &out);
    if (error == ERR_NONE) {
        t->encoded = (struct wire_bytes){arena_dup(&t->arena, out.bytes.data, out.bytes.size),
                                         (int32_t)out.bytes.size};
        struct wire_in in = wire_in_of(t->encoded.data, out.bytes.size);
        error = wire_decode(&wire_streams_group_topology_value, 0, &in, &t->record, &t->arena);
    }
    for (size_t i = 0; error == ERR_NONE && i < count; i++) {
        t->subtopologies[i].spec = &t->record.subtopologies.items[i];
    }
    wire_out_free(&out);
    mem_free(record.subtopologies.items);
    return error == ERR_NONE;
}

static void list_topics(struct topology *t)
{
    AUTO_FREE struct wire_str *names = NULL;
    size_t count = 0;
    size_t capacity = 0;
    for (int32_t s = 0; s < t->subtopology_count; s++) {
        const subtopology_spec *spec = t->subtopologies[s].spec;
        for (int32_t i = 0; i < spec->source_topics.count; i++) {
            *MEM_PUSH(names, count, capacity) = spec->source_topics.items[i];
        }
        for (int32_t i = 0; i < spec->repartition_sink_topics.count; i++) {
            *MEM_PUSH(names, count, capacity) = spec->repartition_sink_topics.items[i];
        }
        for (int32_t i = 0; i < spec->repartition_source_topics.count; i++) {
            *MEM_PUSH(names, count, capacity) = spec->repartition_source_topics.items[i].name;
        }
        for (int32_t i = 0; i < spec->state_changelog_topics.count; i++) {
            *MEM_PUSH(names, count, capacity) = spec->state_changelog_topics.items[i].name;
        }
    }
    ARRAY_SORT(names, count, compare_names);
    t->topics = arena_array(&t->arena, count, sizeof *t->topics);
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || !wire_str_equal(names[i - 1], names[i])) {
            t->topics[t->topic_count++] = (struct topology_topic){.name = names[i], .reader = -1};
        }
    }
}

/* A table can use its source topic as its changelog. That topic stays the user's. */
static void link_topics(struct topology *t, int32_t index)
{
    struct subtopology *sub = &t->subtopologies[index];
    const subtopology_spec *spec = sub->spec;
    int32_t source_count = spec->source_topics.count;
    sub->input_count = source_count + spec->repartition_source_topics.count;
    sub->inputs = arena_array(&t->arena, (size_t)sub->input_count, sizeof(struct topology_topic *));
    for (int32_t i = 0; i < sub->input_count; i++) {
        const internal_topic_spec *internal =
            i < source_count ? NULL : &spec->repartition_source_topics.items[i - source_count];
        struct topology_topic *topic = sub->inputs[i] = topology_find_topic(
            t, internal != NULL ? internal->name : spec->source_topics.items[i]);
        topic->reader = index;
        topic->is_source |= internal == NULL;
        topic->is_repartition = !topic->is_source;
        topic->internal = topic->is_source ? NULL : internal;
    }
    FOR_EACH_ITEM(changelog, spec->state_changelog_topics) {
        struct topology_topic *topic = topology_find_topic(t, changelog->name);
        topic->internal = topic->reader < 0 ? changelog : topic->internal;
    }
}

static bool are_indexes_below(const int16_t *indexes, int32_t count, int32_t limit)
{
    return ARRAY_ALL(index, indexes, count, *index >= 0 && *index < limit);
}

static const char *find_subtopology_defect(const struct subtopology *sub)
{
    const subtopology_spec *spec = sub->spec;
    if (spec->subtopology_id.size > SUBTOPOLOGY_ID_MAX_BYTES) {
        return "ids must not be longer than 255 bytes";
    }
    if (sub->input_count == 0) {
        return "reads no topic";
    }
    for (int32_t i = 0; i < spec->state_changelog_topics.count; i++) {
        if (spec->state_changelog_topics.items[i].partitions != 0) {
            return "sets the partition count of a changelog topic, which the broker must derive";
        }
    }
    for (int32_t i = 0; i < spec->repartition_source_topics.count; i++) {
        if (spec->repartition_source_topics.items[i].partitions < 0) {
            return "has a repartition topic with a negative partition count";
        }
    }
    FOR_EACH_ITEM(group, spec->copartition_groups) {
        if (!are_indexes_below(group->source_topics.items, group->source_topics.count,
                               spec->source_topics.count) ||
            !are_indexes_below(group->repartition_source_topics.items,
                               group->repartition_source_topics.count,
                               spec->repartition_source_topics.count)) {
            return "has a copartition group that refers to a topic that it does not read";
        }
    }
    return NULL;
}

/* Sizes each repartition topic without a fixed count like the widest known input of its first
 * writer. Returns a topic that this leaves without a count, or NULL. */
static const struct topology_topic *size_repartition_topics(struct topology *t)
{
    for (struct topology_topic *topic = t->topics; topic < t->topics + t->topic_count; topic++) {
        topic->required_partitions = topic->is_repartition ? topic->internal->partitions : 0;
    }
    bool progressed = true;
    for (int pass = 0; progressed && pass < REPARTITION_PASSES_MAX; pass++) {
        progressed = false;
        FOR_EACH_MUTABLE(sub, t->subtopologies, t->subtopology_count) {
            sub->task_count = pass > 0 ? sub->task_count : 0;
            bool was_sized = sub->task_count > 0;
            for (int32_t i = 0; !was_sized && i < sub->input_count; i++) {
                const struct topology_topic *input = sub->inputs[i];
                int32_t count =
                    input->is_source ? input->existing_partitions : input->required_partitions;
                sub->task_count = count > sub->task_count ? count : sub->task_count;
            }
            for (int32_t i = 0;
                 !was_sized && sub->task_count > 0 && i < sub->spec->repartition_sink_topics.count;
                 i++) {
                struct topology_topic *sink =
                    topology_find_topic(t, sub->spec->repartition_sink_topics.items[i]);
                if (sink->is_repartition && sink->required_partitions == 0) {
                    sink->required_partitions = sub->task_count;
                    progressed = true;
                }
            }
        }
    }
    return ARRAY_FIND(topic, t->topics, t->topic_count,
                      topic->is_repartition && topic->required_partitions == 0);
}

static const char *find_defect(struct topology *t)
{
    if (t->record.epoch < 0) {
        return "the topology epoch must not be negative";
    }
    for (int32_t s = 0; s < t->subtopology_count; s++) {
        const struct subtopology *sub = &t->subtopologies[s];
        bool is_repeated = s > 0 && uuid_equal(&sub[-1].key, &sub->key);
        const char *defect = is_repeated ? "is defined twice" : find_subtopology_defect(sub);
        if (defect != NULL) {
            return arena_printf(&t->arena, "subtopology %.*s %s", SHOWN(sub->spec->subtopology_id),
                                defect);
        }
    }
    /* Whether a repartition topic can be sized does not depend on the sizes of the sources. */
    for (int32_t i = 0; i < t->topic_count; i++) {
        t->topics[i].existing_partitions = 1;
    }
    const struct topology_topic *unsized = size_repartition_topics(t);
    for (int32_t i = 0; i < t->topic_count; i++) {
        t->topics[i].existing_partitions = 0;
    }
    return unsized == NULL
               ? NULL
               : arena_printf(&t->arena,
                              "cannot derive the partition count of repartition topic %.*s, "
                              "because no path leads to it from a source topic; set the count",
                              SHOWN(unsized->name));
}

struct topology *topology_new(const struct streams_group_topology_value *record)
{
    struct topology *t = mem_zalloc(sizeof *t);
    if (!store_record(t, *record)) {
        topology_free(t);
        return NULL;
    }
    list_topics(t);
    for (int32_t s = 0; s < t->subtopology_count; s++) {
        link_topics(t, s);
    }
    t->defect = find_defect(t);
    t->status = STREAMS_MISSING_SOURCE_TOPICS; /* Until the topology is configured. */
    return t;
}

void topology_free(struct topology *topology)
{
    if (topology != NULL && topology->extra_refs-- == 0) {
        arena_free(&topology->arena);
        mem_free(topology->status_detail);
        mem_free(topology);
    }
}

bool topology_equal(const struct topology *a, const struct topology *b)
{
    return a->encoded.size == b->encoded.size &&
           memcmp(a->encoded.data, b->encoded.data, (size_t)a->encoded.size) == 0;
}

int64_t topology_bytes(const struct topology *topology)
{
    /* The arena pads each allocation, and its last block is partly unused. */
    return (int64_t)sizeof *topology + (int64_t)topology->arena.used_bytes * 5 / 4 +
           ARENA_SLACK_BYTES + STATUS_DETAIL_MAX_BYTES;
}

/* Always returns false, so that a check can end with it. */
static bool set_status(struct topology *t, enum streams_status status, const char *detail)
{
    t->status = status;
    t->status_detail = mem_strdup(detail);
    return false;
}

/* Returns the names of the missing sources or internal topics, or NULL if there are none. */
static const char *list_missing(const struct topology *t, bool sources, struct arena *arena)
{
    const char *names = NULL;
    int32_t count = 0;
    for (struct topology_topic *topic = t->topics; topic < t->topics + t->topic_count; topic++) {
        if (topology_topic_is_missing(topic) && topic->is_source == sources &&
            ++count <= NAMES_SHOWN_MAX) {
            names = arena_printf(arena, "%s%s%.*s", count > 1 ? names : "", count > 1 ? ", " : "",
                                 SHOWN(topic->name));
        }
    }
    return count > NAMES_SHOWN_MAX
               ? arena_printf(arena, "%s and %d additional topics", names, count - NAMES_SHOWN_MAX)
               : names;
}

static int32_t partitions_of(const struct topology_topic *topic)
{
    return topic->existing_partitions > 0 ? topic->existing_partitions : topic->required_partitions;
}

static bool has_fixed_size(const struct topology_topic *topic)
{
    return topic->is_source || topic->internal->partitions != 0;
}

static struct topology_topic *
copartitioned_topic(const struct subtopology *sub,
                    const struct streams_group_topology_value_copartition_group *group, int32_t i)
{
    int32_t source_count = group->source_topics.count;
    return sub
        ->inputs[i < source_count ? group->source_topics.items[i]
                                  : sub->spec->source_topics.count +
                                        group->repartition_source_topics.items[i - source_count]];
}

/* Kafka Streams reports a repartition topic in the same words with either protocol. Its
 * KStreamRepartitionIntegrationTest (4.3.1) looks for that sentence. */
static const char *describe_mismatch(const struct topology_topic *model,
                                     const struct topology_topic *topic, struct arena *arena)
{
    if (model->is_source && !topic->is_source) {
        return arena_printf(arena,
                            "Number of partitions [%d] of repartition topic [%.*s] doesn't match "
                            "number of partitions [%d] of the source topic. Give it as many "
                            "partitions as %.*s, with which it is joined.",
                            partitions_of(topic), SHOWN(topic->name), partitions_of(model),
                            SHOWN(model->name));
    }
    return arena_printf(arena,
                        "Topics %.*s and %.*s are joined and need the same number of partitions, "
                        "but have %d and %d. Add partitions, or repartition one of the streams.",
                        SHOWN(model->name), SHOWN(topic->name), partitions_of(model),
                        partitions_of(topic));
}

/* The topics that a subtopology joins need the same partition count. Those with a fixed count must
 * agree, and the others follow them, or else the widest one. */
static bool copartition(struct topology *t, const struct subtopology *sub,
                        const struct streams_group_topology_value_copartition_group *group,
                        struct arena *arena)
{
    int32_t count = group->source_topics.count + group->repartition_source_topics.count;
    const struct topology_topic *model = NULL;
    for (int32_t i = 0; i < count; i++) {
        const struct topology_topic *topic = copartitioned_topic(sub, group, i);
        if (model == NULL || !has_fixed_size(model)) {
            bool wins = model == NULL || has_fixed_size(topic) ||
                        partitions_of(topic) > partitions_of(model);
            model = wins ? topic : model;
        } else if (has_fixed_size(topic) && partitions_of(topic) != partitions_of(model)) {
            return set_status(t, STREAMS_INCORRECTLY_PARTITIONED_TOPICS,
                              describe_mismatch(model, topic, arena));
        }
    }
    for (int32_t i = 0; i < count; i++) {
        struct topology_topic *topic = copartitioned_topic(sub, group, i);
        if (!has_fixed_size(topic)) {
            topic->required_partitions = partitions_of(model);
        }
    }
    return true;
}

static bool count_tasks(struct topology *t, struct arena *arena)
{
    int64_t total = 0;
    t->task_count = 0;
    FOR_EACH_MUTABLE(sub, t->subtopologies, t->subtopology_count) {
        sub->task_count = 0;
        for (int32_t i = 0; i < sub->input_count; i++) {
            int32_t count = partitions_of(sub->inputs[i]);
            total += count;
            sub->task_count = count > sub->task_count ? count : sub->task_count;
        }
        for (int32_t i = 0; i < sub->spec->state_changelog_topics.count; i++) {
            struct topology_topic *changelog =
                topology_find_topic(t, sub->spec->state_changelog_topics.items[i].name);
            if (changelog->reader < 0) {
                changelog->required_partitions = sub->task_count;
            }
        }
        if (total > TOPOLOGY_INPUT_PARTITIONS_MAX) {
            return set_status(t, STREAMS_INCORRECTLY_PARTITIONED_TOPICS,
                              arena_printf(arena,
                                           "The topology reads more than %d partitions. Use fewer "
                                           "partitions, or split the application.",
                                           TOPOLOGY_INPUT_PARTITIONS_MAX));
        }
        sub->first_task = t->task_count;
        t->task_count += sub->task_count;
    }
    return true;
}

static bool check_internal_topics(struct topology *t, struct arena *arena)
{
    for (struct topology_topic *topic = t->topics; topic < t->topics + t->topic_count; topic++) {
        if (topic->internal != NULL && partitions_of(topic) != topic->required_partitions) {
            return set_status(
                t, STREAMS_INCORRECTLY_PARTITIONED_TOPICS,
                arena_printf(arena,
                             "Existing topic %.*s has different number of partitions: expected %d, "
                             "found %d. Reset the application, so that the topic is created again.",
                             SHOWN(topic->name), topic->required_partitions,
                             topic->existing_partitions));
        }
    }
    const char *missing = list_missing(t, false, arena);
    return missing == NULL ||
           set_status(t, STREAMS_MISSING_INTERNAL_TOPICS,
                      arena_printf(arena, "Internal topics are missing: %s", missing));
}

/* Applications and their tests look for the wording of Kafka's details about missing topics. */
static bool configure(struct topology *t, struct arena *arena)
{
    const char *missing = list_missing(t, true, arena);
    if (missing != NULL) {
        return set_status(t, STREAMS_MISSING_SOURCE_TOPICS,
                          arena_printf(arena, "Source topics %s are missing.", missing));
    }
    const struct topology_topic *unsized = size_repartition_topics(t);
    ASSERT(unsized == NULL);
    FOR_EACH(sub, t->subtopologies, t->subtopology_count) {
        for (int32_t i = 0; i < sub->spec->copartition_groups.count; i++) {
            if (!copartition(t, sub, &sub->spec->copartition_groups.items[i], arena)) {
                return false;
            }
        }
    }
    return count_tasks(t, arena) && check_internal_topics(t, arena);
}

void topology_configure(struct topology *t)
{
    ASSERT(t->defect == NULL);
    LOCAL_ARENA(arena);
    MEM_FREE_AND_NULL(t->status_detail);
    if (configure(t, &arena)) {
        t->status = STREAMS_NO_STATUS;
    }
}
