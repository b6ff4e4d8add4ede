/* The decoder treats its input as untrusted: it checks every value against its row, bounds every
 * count by the remaining bytes, and bounds the snapshot's memory. */
#include "console/core/recording/codec.h"

#include "console/core/health/health_conditions.h"
#include "console/core/health/timeline_merge.h"
#include "console/core/model/derive.h"
#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/fields.h"
#include "console/core/snapshot/parts.h"
#include "console/core/snapshot/shared_topics.h"
#include "console/core/snapshot/storage/damage.h"
#include "console/core/snapshot/timeline.h"
#include "console/core/snapshot/topology.h"

enum wire_type { WIRE_NUMBER, WIRE_TRUE, WIRE_BYTES, WIRE_STRUCTS, WIRE_TYPES };
/* The encodings of a sample time. With the first two, an idle partition has the same bytes in every
 * snapshot. */
enum { SAMPLE_AS_PARTITION, SAMPLE_AS_PREVIOUS, SAMPLE_AGE };
enum { TIME_SLOTS = 256, SENTINELS = 3, MAX_VARINT_BYTES = 10, MAX_DEPTH = 16 };

struct codec {
    struct model *m;
    const struct model_partition *partition; /* The partition being encoded or decoded. */
    /* The last sample time of each broker as a leader [0] and as a follower [1]. */
    int64_t sample_ms[2][TIME_SLOTS];
    struct bytes *out;
    const uint8_t *at;
    const uint8_t *end;
    int depth;
    bool failed;
};

static enum wire_type wire_type_of(const struct field *f)
{
    return f->kind == FIELD_FLAG   ? WIRE_TRUE
           : f->kind < FIELD_BYTES ? WIRE_NUMBER
           : f->of == NULL         ? WIRE_BYTES
                                   : WIRE_STRUCTS;
}

/* Returns the slot of the previous sample time from the same broker, and the partition's time. */
static int64_t *predict_sample_time(struct codec *c, const struct field_table *t,
                                    const void *object, int64_t *partition_ms)
{
    const struct model_partition *p = c->partition;
    if (t == &offset_fields) {
        const struct model_offset *o = object;
        p = model_find_partition(c->m, o->topic, o->partition);
    }
    *partition_ms = p == NULL || p == object ? 0 : model_sampled_ms(c->m, p, p->sampled_ms);
    int32_t broker = t == &replica_fields ? ((const struct model_replica *)object)->broker
                     : p == NULL          ? MODEL_NO_BROKER
                                          : p->leader;
    return &c->sample_ms[t == &replica_fields][(uint32_t)broker % TIME_SLOTS];
}

/* The sentinels are frequent, so they are stored as 0 to 2, and other values as zigzag plus 3. */
static uint64_t pack(int64_t value)
{
    uint64_t zigzag = ((uint64_t)value << 1) ^ (value < 0 ? UINT64_MAX : 0);
    return model_known(value) ? MIN(zigzag, UINT64_MAX - SENTINELS) + SENTINELS
                              : (uint64_t)(value - MODEL_UNKNOWN);
}

static int64_t unpack(uint64_t packed)
{
    uint64_t zigzag = packed - SENTINELS;
    return packed < SENTINELS ? MODEL_UNKNOWN + (int64_t)packed
                              : (int64_t)(zigzag >> 1) ^ -(int64_t)(zigzag & 1);
}

static bool is_time(const struct field *f)
{
    return f->kind >= FIELD_TIME && f->kind <= FIELD_SAMPLE_TIME;
}

/* Returns `value` if the row allows it, and otherwise what is recorded in its place. */
static int64_t clamp(const struct field *f, int64_t value)
{
    if (f->kind == FIELD_BOUNDED) {
        return MAX(0, MIN(value, f->max));
    }
    if (f->kind == FIELD_QUANTITY && model_known(value)) {
        return MAX(0, MIN(value, FIELD_MAX_QUANTITY));
    }
    if (is_time(f) && (value < -FIELD_MAX_QUANTITY || value > FIELD_MAX_QUANTITY)) {
        return f->kind != FIELD_TIME_OR_SENTINEL ? 0 : model_known(value) ? MODEL_UNKNOWN : value;
    }
    return f->size == sizeof(int32_t) ? MAX(INT32_MIN, MIN(value, INT32_MAX)) : value;
}

static void put_varint(struct codec *c, uint64_t value)
{
    struct bytes *out = c->out;
    if (out->capacity - out->size < MAX_VARINT_BYTES) {
        bytes_extend(out, MAX_VARINT_BYTES);
        out->size -= MAX_VARINT_BYTES;
    }
    uint8_t *at = out->data + out->size;
    for (; value > 0x7f; value >>= 7) {
        *at++ = (uint8_t)(value | 0x80);
    }
    *at++ = (uint8_t)value;
    out->size = (size_t)(at - out->data);
}

static void put_key(struct codec *c, const struct field *f, enum wire_type type)
{
    put_varint(c, (uint64_t)f->tag * WIRE_TYPES + type);
}

static void put_bytes(struct codec *c, const void *data, size_t size)
{
    put_varint(c, size);
    bytes_append(c->out, data, size);
}

static void put_numbers(struct codec *c, const struct field_table *t, const struct field *f,
                        void *object)
{
    for (int i = 0; i < f->length; i++) {
        int64_t value = field_get_number(f, (char *)object + f->offset + i * f->size);
        if (f->kind == FIELD_SAMPLE_TIME && t != &offset_fields) {
            value = model_sampled_ms(c->m, c->partition, value);
        }
        value = f->kind == FIELD_NUMBER ? value : clamp(f, value);
        if (f->length == 1 && value == f->initial) {
            return;
        }
        uint64_t packed = pack(is_time(f) && model_known(value) ? c->m->taken_ms - value : value);
        if (f->kind == FIELD_SAMPLE_TIME) {
            int64_t partition_ms = 0;
            int64_t *previous_ms = predict_sample_time(c, t, object, &partition_ms);
            packed = value == partition_ms   ? SAMPLE_AS_PARTITION
                     : value == *previous_ms ? SAMPLE_AS_PREVIOUS
                                             : packed;
            *previous_ms = packed >= SAMPLE_AGE ? value : *previous_ms;
        }
        put_key(c, f, WIRE_NUMBER);
        put_varint(c, packed);
    }
}

static void put_struct(struct codec *c, const struct field_table *t, void *object)
{
    c->partition = t == &partition_fields ? object : c->partition;
    for (int tag = 1; tag <= t->max_tag; tag++) {
        const struct field *f = t->by_tag[tag];
        if (f == NULL) {
            continue;
        }
        const void *at = (char *)object + f->offset;
        if (f->kind == FIELD_FLAG) {
            if (*(const bool *)at) {
                put_key(c, f, WIRE_TRUE);
            }
        } else if (f->kind < FIELD_BYTES) {
            put_numbers(c, t, f, object);
        } else if (f->of != NULL) {
            int count = 0;
            char *items = field_items(f, object, &count);
            if (count > 0) {
                put_key(c, f, WIRE_STRUCTS);
                put_varint(c, (uint64_t)count);
            }
            for (int i = 0; i < count; i++) {
                put_struct(c, f->of, items + (size_t)i * f->of->size);
            }
        } else {
            const char *data = f->kind == FIELD_BYTES ? at : *(const char *const *)at;
            if (data != NULL && (f->kind != FIELD_NAME || data[0] != '\0')) {
                put_key(c, f, WIRE_BYTES);
                put_bytes(c, data, f->kind == FIELD_BYTES ? f->size : strlen(data));
            }
        }
    }
    put_varint(c, 0);
}

void recording_encode(const struct model *m, struct bytes *out)
{
    ASSERT(m->frozen);
    LOCAL_ARENA(arena);
    struct model recorded = *m;
    struct codec c = {.out = out, .m = &recorded};
    timeline_select_recorded(m->timeline, &recorded);
    recorded.clients =
        clients_copy(&arena, m->clients, CLIENTS_RECORDED_MAX, CLIENT_PARTITIONS_RECORDED_MAX);
    for (int i = 0; i < MODEL_PART_COUNT; i++) {
        if (part_info_of((enum model_part_id)i)->is_private) {
            recorded.parts[i] = (struct model_part){.error = "recordings omit security data"};
        }
    }
    put_varint(&c, (uint64_t)m->taken_ms);
    HEALTH_EACH(id) {
        const char *label = health_condition_of(id)->key;
        if (m->since_ms[id] > 0) {
            put_varint(&c, (uint64_t)m->since_ms[id]);
            put_bytes(&c, label, strlen(label));
        }
    }
    put_varint(&c, 0);
    put_struct(&c, &model_fields, &recorded);
}

void recording_encode_partial(const struct model *m, struct bytes *out)
{
    LOCAL_ARENA(arena);
    struct model partial = *m;
    partial.topics = arena_dup(&arena, m->topics, (size_t)m->topic_count * sizeof *m->topics);
    for (int i = 0; i < m->topic_count; i++) {
        if (model_topic_is_shared(&m->topics[i])) {
            partial.topics[i].partition_count = 0;
        }
    }
    recording_encode(&partial, out);
}

/* Returns 0 if the input is malformed or the value exceeds `max`, and after any earlier failure. */
static uint64_t get_varint(struct codec *c, uint64_t max)
{
    uint64_t value = 0;
    for (unsigned shift = 0; !c->failed && shift < 64 && c->at < c->end; shift += 7) {
        uint8_t byte = *c->at++;
        value |= (uint64_t)(byte & 0x7f) << shift;
        if ((byte & 0x80) == 0 && value <= max) {
            return value;
        }
        c->failed = (byte & 0x80) == 0;
    }
    c->failed = true;
    return 0;
}

/* Reads the number of the following bytes, or of the following structs, which take at least one. */
static size_t get_count(struct codec *c)
{
    size_t count = (size_t)get_varint(c, INT32_MAX);
    c->failed = c->failed || count > (size_t)(c->end - c->at);
    return c->failed ? 0 : count;
}

static const char *get_bytes(struct codec *c, size_t *size)
{
    *size = get_count(c);
    char *copy = arena_alloc(&c->m->arena, *size + 1);
    c->at += *size;
    return *size == 0 ? copy : memcpy(copy, c->at - *size, *size);
}

static int64_t get_number(struct codec *c, const struct field_table *t, const struct field *f,
                          const void *object)
{
    uint64_t packed = get_varint(c, UINT64_MAX);
    int64_t value = unpack(packed);
    if (is_time(f) && model_known(value)) {
        c->failed = __builtin_sub_overflow(c->m->taken_ms, value, &value) || c->failed;
    }
    if (f->kind == FIELD_SAMPLE_TIME) {
        int64_t partition_ms = 0;
        int64_t *previous_ms = predict_sample_time(c, t, object, &partition_ms);
        *previous_ms = packed >= SAMPLE_AGE ? value : *previous_ms;
        value = packed == SAMPLE_AS_PARTITION ? partition_ms : *previous_ms;
    }
    c->failed = c->failed || clamp(f, value) != value;
    return value;
}

static bool is_consistent_group(const struct model_group *g)
{
    const struct model_topology *topology = topology_of(g);
    if (ARRAY_ANY(offset, g->offsets, g->offset_count,
                  offset->member < -1 || offset->member >= g->member_count)) {
        return false;
    }
    return ARRAY_ALL(task, topology->tasks, topology->task_count,
                     task->member < g->member_count &&
                         task->subtopology < topology->subtopology_count) &&
           g->members_behind <= g->member_count &&
           (g->progress != MODEL_NOT_READY || g->obstacle != NULL);
}

/* Checks the constraints that involve more than one field. */
static bool is_consistent(const struct field_table *t, const void *object)
{
    const struct damaged_range *range = object;
    const struct log_conflicts *conflicts = object;
    return t == &group_fields           ? is_consistent_group(object)
           : t == &damaged_range_fields ? range->first_offset <= range->next_offset
           : t == &conflict_fields      ? conflicts->first_offset <= conflicts->next_offset
                                        : true;
}

static void get_struct(struct codec *c, const struct field_table *t, void *object);

/* Skips the structs if `f` is NULL, and those beyond the length of an embedded array. */
static void get_structs(struct codec *c, const struct field *f, void *object)
{
    int count = (int)get_count(c);
    int kept = 0;
    if (f != NULL && f->kind != FIELD_STRUCT) {
        int64_t max = f->kind == FIELD_OPTIONAL ? 1 : f->max > 0 ? f->max : count;
        c->failed = c->failed || count == 0 || count > max ||
                    c->m->arena.used_bytes + (size_t)count * f->of->size > 2 * c->m->max_bytes;
        if (c->failed) {
            return;
        }
        field_set_items(f, object, fields_new(&c->m->arena, f->of, count), count);
    }
    char *items = f == NULL ? NULL : field_items(f, object, &kept);
    for (int i = 0; i < count && !c->failed; i++) {
        get_struct(c, i < kept ? f->of : NULL, i < kept ? items + (size_t)i * f->of->size : NULL);
    }
}

/* Reads one value into element `index` of a field, or skips it if `f` is NULL. */
static void get_value(struct codec *c, const struct field_table *t, const struct field *f,
                      void *object, int index, enum wire_type type)
{
    void *at = f == NULL ? NULL : (char *)object + f->offset + index * f->size;
    size_t size = 0;
    if (type == WIRE_STRUCTS) {
        get_structs(c, f, object);
    } else if (f == NULL && type == WIRE_NUMBER) {
        get_varint(c, UINT64_MAX);
    } else if (f == NULL) {
        size = type == WIRE_BYTES ? get_count(c) : 0;
        c->at += size;
    } else if (type != WIRE_BYTES) {
        field_set_number(f, at, type == WIRE_TRUE ? 1 : get_number(c, t, f, object));
    } else if (f->kind != FIELD_BYTES) {
        *(const char **)at = get_bytes(c, &size);
    } else {
        const char *data = get_bytes(c, &size);
        memcpy(at, data, MIN(size, f->size));
    }
}

/* Skips the struct if `t` is NULL. */
static void get_struct(struct codec *c, const struct field_table *t, void *object)
{
    uint64_t previous = 0;
    uint64_t key = 0;
    int index = 0;
    c->failed = ++c->depth > MAX_DEPTH || c->failed;
    c->partition = t == &partition_fields ? object : c->partition;
    while ((key = get_varint(c, UINT32_MAX)) != 0) {
        enum wire_type type = (enum wire_type)(key % WIRE_TYPES);
        uint64_t tag = key / WIRE_TYPES;
        const struct field *f = t != NULL && tag < FIELD_MAX_ROWS ? t->by_tag[tag] : NULL;
        if (tag == 0 || (f != NULL && wire_type_of(f) != type)) {
            c->failed = true;
            break;
        }
        index = key == previous ? index + 1 : 0;
        previous = key;
        get_value(c, t, f != NULL && index < f->length ? f : NULL, object, index, type);
    }
    c->failed = c->failed || !is_consistent(t, object);
    c->depth--;
}

/* Returns false if `full` has other topics. */
static bool add_omitted_partitions(struct model *m, const struct model *full)
{
    if (m->topic_count != full->topic_count ||
        FIND_INDEX(i, m->topic_count, strcmp(m->topics[i].name, full->topics[i].name) != 0) >= 0) {
        return false;
    }
    for (int i = 0; i < m->topic_count; i++) {
        if (m->topics[i].partition_count == 0) {
            m->topics[i].partitions = full->topics[i].partitions;
            m->topics[i].partition_count = full->topics[i].partition_count;
        }
    }
    m->base = model_ref(full);
    model_unshare_topics(m);
    return true;
}

enum err recording_decode(const uint8_t *data, size_t size, const struct model **out)
{
    return recording_decode_partial(data, size, NULL, out);
}

enum err recording_decode_partial(const uint8_t *data, size_t size, const struct model *full,
                                  const struct model **out)
{
    struct model *m = model_new();
    struct codec c = {.at = data, .end = data + size, .m = m};
    int64_t since_ms = 0;
    m->taken_ms = (int64_t)get_varint(&c, FIELD_MAX_QUANTITY);
    while ((since_ms = (int64_t)get_varint(&c, FIELD_MAX_QUANTITY)) != 0) {
        size_t label_size = 0;
        const char *label = get_bytes(&c, &label_size);
        HEALTH_EACH(id) {
            const struct health_condition *row = health_condition_of(id);
            /* The releases before 0.11.0 recorded `what`. */
            if (strcmp(label, row->key) == 0 || strcmp(label, row->what) == 0) {
                m->since_ms[id] = since_ms;
            }
        }
    }
    get_struct(&c, &model_fields, m);
    if (c.failed || c.at != c.end || (full != NULL && !add_omitted_partitions(m, full))) {
        model_unref(m);
        return ERR_CORRUPT;
    }
    for (int i = 0; i < clients_of(m)->count; i++) {
        clients_name(&m->arena, &m->clients->items[i]);
    }
    if (m->recorded_event_count > 0) {
        m->timeline = timeline_merge(NULL, m->recorded_events, m->recorded_event_count, m,
                                     TIMELINE_RECORDED_EVENTS);
    }
    m->is_recorded = true;
    model_sort(m);
    model_freeze(m);
    *out = m;
    return ERR_NONE;
}
