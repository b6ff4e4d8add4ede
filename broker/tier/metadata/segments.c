/* The remote segments in memory, their changes by replay, and the queries on them.
 *
 * Source: Kafka's RemoteLogMetadataCache and RemoteLogSegmentState. */
#include "broker/config/broker_config.h"
#include "broker/metadata/held_topics.h"
#include "broker/tier/metadata/internal.h"

enum {
    KEY_HEAD_BYTES = sizeof(struct uuid) + sizeof(int32_t),
    KEY_MAX_BYTES = KEY_HEAD_BYTES + 256
};

static const struct stored_log *stored(const struct remote_log *log)
{
    return (const struct stored_log *)(const void *)log;
}

static struct stored_segment *segment_at(const struct stored_log *log, size_t index)
{
    return CONTAINER_OF(log->segments[index], struct stored_segment, segment);
}

static int64_t log_bytes(const struct stored_log *log)
{
    return memory_block_bytes(sizeof *log + log->hh.keylen + 1) + MEMORY_HASH_ITEM_BYTES;
}

/* Returns NULL if the log does not exist and `creates` is false. */
static struct stored_log *find_log(struct remote_metadata *metadata, const struct remote_record *of,
                                   bool creates)
{
    char key[KEY_MAX_BYTES];
    size_t size = KEY_HEAD_BYTES + strlen(of->topic);
    ASSERT(size < sizeof key);
    memcpy(key, &of->topic_id, sizeof of->topic_id);
    memcpy(key + sizeof of->topic_id, &of->partition, sizeof of->partition);
    memcpy(key + KEY_HEAD_BYTES, of->topic, size - KEY_HEAD_BYTES + 1);
    struct stored_log *log = HASH_GET(metadata->logs, key, size);
    if (log == NULL && creates) {
        log = mem_zalloc(sizeof *log + size + 1);
        memcpy(log->key, key, size);
        log->metadata = metadata;
        log->log = (struct remote_log){.topic = log->key + KEY_HEAD_BYTES,
                                       .topic_id = of->topic_id,
                                       .partition = of->partition};
        HASH_ADD_KEYPTR(hh, metadata->logs, log->key, (unsigned)size, log);
        memory_charge_add(&metadata->charge, log_bytes(log));
    }
    return log;
}

static void free_if_unused(struct stored_log *log)
{
    if (log->references == 0 && log->log.segment_count == 0 && log->last_deleted == NULL) {
        memory_charge_add(&log->metadata->charge, -log_bytes(log));
        HASH_DEL(log->metadata->logs, log);
        mem_free(log->segments);
        mem_free(log);
    }
}

struct remote_log *remote_log_open(struct remote_metadata *metadata, const char *topic,
                                   const struct uuid *topic_id, int32_t partition)
{
    LOCAL_ARENA(arena);
    /* The name is a part of the object keys, so it must not change with an undelete. */
    topic = held_topic_first_name(metadata->config.image, topic_id, topic, &arena);
    struct remote_record of = {.topic = topic, .topic_id = *topic_id, .partition = partition};
    struct stored_log *log = find_log(metadata, &of, true);
    log->references++;
    remote_metadata_need_topic(metadata);
    return &log->log;
}

void remote_log_close(struct remote_log *log)
{
    if (log != NULL) {
        ASSERT(stored(log)->references > 0);
        stored_log_of(log)->references--;
        free_if_unused(stored_log_of(log));
    }
}

struct remote_log *remote_log_next(struct remote_metadata *metadata, struct remote_log *previous)
{
    struct stored_log *next = previous != NULL ? stored(previous)->hh.next : metadata->logs;
    remote_log_close(previous);
    if (next == NULL) {
        return NULL;
    }
    next->references++;
    return &next->log;
}

struct metadata_partition *remote_segments_home(const struct remote_log *log)
{
    const struct remote_metadata *metadata = stored(log)->metadata;
    ASSERT(metadata->home_partitions > 0);
    return metadata->partitions[remote_record_partition(&log->topic_id, log->partition,
                                                        metadata->home_partitions)];
}

bool remote_log_is_loaded(const struct remote_log *log)
{
    const struct remote_metadata *metadata = stored(log)->metadata;
    return metadata->topic_partitions > 0 &&
           (metadata->loaded_partitions == metadata->topic_partitions ||
            (!metadata->is_scattered && remote_segments_home(log)->is_loaded));
}

bool remote_log_is_complete(const struct remote_log *log)
{
    const struct remote_metadata *metadata = stored(log)->metadata;
    bool is_complete = remote_log_is_loaded(log);
    for (int32_t i = 0; i < metadata->partition_count && is_complete; i++) {
        is_complete = !metadata->partitions[i]->has_lost_records;
    }
    return is_complete;
}

bool remote_log_leads_metadata(const struct remote_log *log)
{
    const struct remote_metadata *metadata = stored(log)->metadata;
    const struct image_partition *home =
        metadata->topic_partitions > 0
            ? image_partition_of(metadata->config.image, &metadata->topic_id,
                                 remote_segments_home(log)->index)
            : NULL;
    return home != NULL && home->leader == metadata->config.settings->node_id;
}

static void announce(const struct stored_log *log)
{
    const struct remote_metadata_config *config = &log->metadata->config;
    if (config->changed != NULL && log->references > 0 && remote_log_is_loaded(&log->log)) {
        config->changed(config->ctx, &log->log);
    }
}

void remote_segments_announce(const struct metadata_partition *partition)
{
    const struct remote_metadata *metadata = partition->metadata;
    for (const struct stored_log *log = metadata->logs; log != NULL; log = log->hh.next) {
        if (log->references > 0 &&
            (metadata->is_scattered || remote_segments_home(&log->log) == partition)) {
            announce(log);
        }
    }
}

/* Adds a segment to the totals if `sign` is 1, or removes it if that is -1. */
static void count_segment(const struct stored_segment *entry, int64_t sign)
{
    const struct remote_segment *segment = &entry->segment;
    struct remote_metadata *metadata = entry->log->metadata;
    size_t size = sizeof *entry + (size_t)segment->epoch_count * sizeof *segment->epochs;
    int64_t bytes = memory_block_bytes(size) + 2 * (int64_t)sizeof(void *);
    if (segment->custom_metadata.size > 0) {
        bytes += memory_block_bytes((size_t)segment->custom_metadata.size);
    }
    memory_charge_add(&metadata->charge, sign * bytes);
    metadata->status.segments += segment->state != REMOTE_DELETE_FINISHED ? sign : 0;
    entry->source->segment_count += sign;
    entry->source->differs_from_snapshot = true;
    if (segment->state == REMOTE_COPY_FINISHED || segment->state == REMOTE_DELETE_STARTED) {
        entry->log->log.stored_bytes += sign * segment->size_bytes;
    }
    if (segment->state == REMOTE_COPY_FINISHED) {
        entry->log->log.finished_bytes += sign * segment->size_bytes;
        metadata->status.unrecorded_segments += segment->is_recorded ? 0 : sign;
    }
}

static void set_custom_metadata(struct stored_segment *entry, struct wire_bytes value)
{
    mem_free(entry->custom_metadata);
    entry->custom_metadata = value.size > 0 ? mem_dup(value.data, (size_t)value.size) : NULL;
    entry->segment.custom_metadata = (struct wire_bytes){entry->custom_metadata, value.size};
}

size_t remote_log_count_up_to(const struct remote_log *log, int64_t offset)
{
    return BISECT(i, log->segment_count, log->segments[i]->start_offset <= offset);
}

/* Searches from both ends, because copies finish at the end and deletions begin at the start. */
static size_t index_of(const struct stored_log *log, const struct uuid *id)
{
    size_t count = log->log.segment_count;
    for (size_t i = 0; i < count; i++) {
        size_t index = i % 2 == 0 ? count - 1 - i / 2 : i / 2;
        if (uuid_equal(&log->segments[index]->id, id)) {
            return index;
        }
    }
    return count;
}

struct stored_segment *remote_segments_find(const struct stored_log *log, const struct uuid *id)
{
    size_t index = index_of(log, id);
    return index < log->log.segment_count ? segment_at(log, index) : NULL;
}

const struct remote_segment *remote_log_segment(const struct remote_log *log, const struct uuid *id)
{
    size_t index = index_of(stored(log), id);
    return index < log->segment_count ? log->segments[index] : NULL;
}

int64_t remote_log_next_start(const struct remote_log *log, int64_t offset)
{
    size_t index = remote_log_count_up_to(log, offset);
    return index < log->segment_count ? log->segments[index]->start_offset : INT64_MAX;
}

void remote_log_set_presence(const struct remote_log *log, const struct uuid *segment_id,
                             enum remote_presence presence)
{
    struct stored_segment *entry = remote_segments_find(stored(log), segment_id);
    if (entry != NULL) {
        entry->segment.presence = (uint8_t)presence;
    }
}

void remote_log_note_upload(const struct remote_log *log, const struct uuid *segment_id,
                            int32_t epoch, int64_t clean_offset)
{
    struct stored_segment *entry = remote_segments_find(stored(log), segment_id);
    if (entry != NULL) {
        entry->segment.upload_epoch = epoch;
        entry->segment.upload_clean_offset = clean_offset;
    }
}

static struct stored_segment *new_entry(struct stored_log *log,
                                        const struct remote_segment *segment)
{
    size_t epoch_bytes = (size_t)segment->epoch_count * sizeof *segment->epochs;
    struct stored_segment *entry = mem_zalloc(sizeof *entry + epoch_bytes);
    entry->segment = *segment;
    entry->segment.upload_epoch = -1;
    entry->segment.epochs = memcpy(entry->epochs, segment->epochs, epoch_bytes);
    entry->log = log;
    set_custom_metadata(entry, segment->custom_metadata);
    return entry;
}

static void free_entry(struct stored_segment *entry)
{
    list_remove(&entry->node);
    mem_free(entry->custom_metadata);
    mem_free(entry);
}

static struct stored_segment *insert_segment(struct stored_log *log, size_t index,
                                             const struct remote_segment *segment)
{
    struct stored_segment *entry = new_entry(log, segment);
    size_t later = log->log.segment_count - index;
    (void)MEM_PUSH(log->segments, log->log.segment_count, log->capacity);
    memmove(&log->segments[index + 1], &log->segments[index], later * sizeof(void *));
    log->segments[index] = &entry->segment;
    log->log.segments = (const struct remote_segment *const *)log->segments;
    int64_t span = segment->end_offset - segment->start_offset;
    log->longest_span = span > log->longest_span ? span : log->longest_span;
    return entry;
}

/* The caller has already removed the segment from the totals. */
static void remove_segment(struct stored_log *log, size_t index)
{
    struct stored_segment *entry = segment_at(log, index);
    size_t later = --log->log.segment_count - index;
    memmove(&log->segments[index], &log->segments[index + 1], later * sizeof(void *));
    free_entry(entry);
}

static void forget_last_deleted(struct stored_log *log)
{
    if (log->last_deleted != NULL) {
        count_segment(log->last_deleted, -1);
        RELEASE_AND_NULL(free_entry, log->last_deleted);
    }
}

static void note_deletion(struct stored_log *log, struct metadata_partition *source,
                          const struct remote_segment *segment)
{
    if (log->last_deleted == NULL || segment->end_offset > log->last_deleted->segment.end_offset) {
        forget_last_deleted(log);
        struct stored_segment *entry = new_entry(log, segment);
        entry->segment.state = REMOTE_DELETE_FINISHED;
        entry->segment.is_recorded = false;
        entry->source = source;
        entry->record_offset = -1;
        list_push(&source->segments, &entry->node);
        count_segment(entry, 1);
        log->last_deleted = entry;
    }
}

/* A stale image does no harm here. A replica that is created later gets its log start offset from
 * the leader. */
void remote_segments_prune(struct stored_segment *entry)
{
    struct stored_log *log = entry->log;
    if (entry == log->last_deleted &&
        !held_topic_exists(log->metadata->config.image, &log->log.topic_id) &&
        image_partition_of(log->metadata->config.image, &log->log.topic_id, log->log.partition) ==
            NULL) {
        forget_last_deleted(log);
        free_if_unused(log);
    }
}

void remote_segments_add(struct metadata_partition *source, const struct remote_record *record,
                         int64_t record_offset)
{
    struct remote_metadata *metadata = source->metadata;
    struct stored_log *log = find_log(metadata, record, true);
    if (record->segment.state == REMOTE_DELETE_FINISHED) {
        note_deletion(log, source, &record->segment);
        return;
    }
    int64_t start_offset = record->segment.start_offset;
    size_t index = remote_log_count_up_to(&log->log, start_offset);
    struct stored_segment *entry = NULL;
    for (size_t i = index; i > 0 && log->segments[i - 1]->start_offset == start_offset; i--) {
        if (uuid_equal(&log->segments[i - 1]->id, &record->segment.id)) {
            entry = segment_at(log, i - 1);
        }
    }
    if (entry == NULL) {
        entry = insert_segment(log, index, &record->segment);
    } else if (entry->record_offset < 0) {
        /* The state stays, because the topic may have lost the later records for good. */
        count_segment(entry, -1);
        list_remove(&entry->node);
    } else {
        return;
    }
    entry->source = source;
    entry->record_offset = record_offset;
    list_push(&source->segments, &entry->node);
    count_segment(entry, 1);
    metadata->is_scattered |= record_offset >= 0 && metadata->home_partitions > 0 &&
                              remote_segments_home(&log->log) != source;
    announce(log);
}

static bool is_valid_transition(enum remote_segment_state from, enum remote_segment_state to)
{
    return to == from || to == from + 1 ||
           (from == REMOTE_COPY_STARTED && to == REMOTE_DELETE_STARTED);
}

void remote_segments_update(struct metadata_partition *source, const struct remote_record *record)
{
    const struct remote_segment *update = &record->segment;
    struct stored_log *log = find_log(source->metadata, record, false);
    size_t index = log != NULL ? index_of(log, &update->id) : 0;
    if (log == NULL || index == log->log.segment_count ||
        !is_valid_transition(log->segments[index]->state, update->state)) {
        return;
    }
    struct stored_segment *entry = segment_at(log, index);
    count_segment(entry, -1);
    if (update->state == REMOTE_DELETE_FINISHED) {
        remove_segment(log, index);
    } else {
        struct remote_segment *segment = &entry->segment;
        if (segment->state == REMOTE_COPY_FINISHED && update->state == REMOTE_DELETE_STARTED) {
            note_deletion(log, source, segment);
            segment->was_finished = true;
        }
        if (segment->is_recorded && update->state == REMOTE_COPY_FINISHED &&
            segment->presence == REMOTE_PRESENT &&
            update->event_timestamp_ms != segment->event_timestamp_ms) {
            segment->presence = REMOTE_SUSPECT; /* See remote_log_report_corruption(). */
        }
        segment->state = update->state;
        segment->broker_id = update->broker_id;
        segment->event_timestamp_ms = update->event_timestamp_ms;
        segment->is_recorded =
            update->state == REMOTE_COPY_FINISHED &&
            (segment->is_recorded || (entry->record_offset >= 0 && entry->source == source));
        set_custom_metadata(entry, update->custom_metadata);
        count_segment(entry, 1);
    }
    announce(log);
    free_if_unused(log);
}

int64_t remote_segments_lose_records(struct metadata_partition *source, int64_t offset)
{
    int64_t count = 0;
    LIST_FOREACH_ENTRY(entry, &source->segments, struct stored_segment, node) {
        if (entry->record_offset >= 0 && entry->record_offset < offset) {
            count += entry->segment.is_recorded;
            count_segment(entry, -1);
            entry->record_offset = -1;
            entry->segment.is_recorded = false;
            count_segment(entry, 1);
        }
    }
    return count;
}

void remote_segments_free(struct remote_metadata *metadata)
{
    HASH_FOREACH(log, metadata->logs) {
        ASSERT(log->references == 0);
        forget_last_deleted(log);
        while (log->log.segment_count > 0) {
            remove_segment(log, log->log.segment_count - 1);
        }
        free_if_unused(log);
    }
}

struct remote_segment *remote_segment_clone(const struct remote_segment *segment)
{
    size_t epoch_bytes = (size_t)segment->epoch_count * sizeof *segment->epochs;
    struct wire_bytes custom = segment->custom_metadata;
    struct bytes copy = {0};
    bytes_append(&copy, segment, sizeof *segment);
    bytes_append(&copy, segment->epochs, epoch_bytes);
    bytes_append(&copy, custom.data, custom.size > 0 ? (size_t)custom.size : 0);
    struct remote_segment *clone = (void *)copy.data;
    clone->epochs = (const void *)(clone + 1);
    clone->custom_metadata.data = copy.data + sizeof *segment + epoch_bytes;
    return clone;
}

static int compare_epoch(const void *key, const void *entry)
{
    return COMPARE(*(const int32_t *)key, ((const struct epoch_entry *)entry)->epoch);
}

/* Two logs that have the same leader epoch at an offset are equal up to that offset (KIP-101), so
 * the last shared epoch decides. */
int64_t remote_segment_valid_end(const struct remote_segment *segment,
                                 struct remote_lineage lineage)
{
    const struct epochs *local = lineage.epochs;
    int64_t next_start = segment->end_offset + 1;
    for (int32_t i = segment->epoch_count - 1; i >= 0 && local->count > 0; i--) {
        const struct epoch_entry *remote = &segment->epochs[i];
        const struct epoch_entry *same = bsearch(&remote->epoch, local->entries, local->count,
                                                 sizeof *local->entries, compare_epoch);
        if (same != NULL) {
            bool is_last = same + 1 == local->entries + local->count;
            int64_t end = MIN(MIN(next_start, lineage.end_offset),
                              is_last ? INT64_MAX : same[1].start_offset);
            if (end > MAX(MAX(remote->start_offset, same->start_offset), segment->start_offset)) {
                return end;
            }
        }
        next_start = MIN(next_start, remote->start_offset);
    }
    return segment->start_offset;
}

struct search {
    struct remote_lineage lineage;
    bool needs_safe_segment;
    const struct remote_segment *excluded;
};

/* The objects of a segment that is not recorded may have been deleted unnoticed. */
static int trust_of(const struct remote_segment *segment)
{
    return 4 * !remote_segment_is_damaged(segment) + 2 * (segment->presence != REMOTE_MISSING) +
           segment->is_recorded;
}

/* Returns the finished segment that contains `offset` and reaches furthest. *end receives its valid
 * end, or `offset` if there is none. */
static const struct remote_segment *find_furthest(const struct remote_log *log,
                                                  const struct search *search, int64_t offset,
                                                  int64_t *end)
{
    const struct remote_segment *best = NULL;
    *end = offset;
    for (size_t i = remote_log_count_up_to(log, offset);
         i > 0 && offset - log->segments[i - 1]->start_offset <= stored(log)->longest_span; i--) {
        const struct remote_segment *segment = log->segments[i - 1];
        if (segment->state != REMOTE_COPY_FINISHED || segment->end_offset < offset ||
            (search->excluded != NULL && uuid_equal(&segment->id, &search->excluded->id))) {
            continue;
        }
        int64_t valid_end = remote_segment_valid_end(segment, search->lineage);
        bool is_safe = segment->is_recorded && valid_end > segment->end_offset;
        is_safe &= search->excluded != NULL ? segment->presence == REMOTE_PRESENT
                                            : !remote_segment_is_damaged(segment);
        bool is_better = best == NULL || trust_of(best) == trust_of(segment)
                             ? valid_end > *end
                             : trust_of(segment) > trust_of(best) && valid_end > offset;
        if (is_better && (is_safe || !search->needs_safe_segment)) {
            best = segment;
            *end = valid_end;
        }
    }
    return best;
}

const struct remote_segment *remote_log_find(const struct remote_log *log,
                                             struct remote_lineage lineage, int64_t offset,
                                             int64_t *valid_end)
{
    return find_furthest(log, &(struct search){.lineage = lineage}, offset, valid_end);
}

const struct remote_segment *remote_log_find_next(const struct remote_log *log,
                                                  struct remote_lineage lineage, int64_t *offset)
{
    for (; *offset < lineage.end_offset; *offset = remote_log_next_start(log, *offset)) {
        const struct remote_segment *segment = remote_log_find(log, lineage, *offset, offset);
        if (segment != NULL) {
            return segment;
        }
    }
    return NULL;
}

const struct remote_segment *remote_log_find_safe_segment(const struct remote_log *log,
                                                          struct remote_lineage lineage,
                                                          int64_t offset)
{
    return remote_log_is_loaded(log)
               ? find_furthest(log, &(struct search){lineage, true, NULL}, offset, &offset)
               : NULL;
}

/* The first leader epoch shows an advance of the log start offset that was not checkpointed. It may
 * also be the result of a lost leader-epoch-checkpoint, which only complete metadata makes up for.
 */
int64_t remote_log_deleted_end(const struct remote_log *log, struct remote_lineage lineage)
{
    const struct stored_segment *last = stored(log)->last_deleted;
    int64_t end = last != NULL ? last->segment.end_offset + 1 : 0;
    const struct epochs *epochs = lineage.epochs;
    int64_t epochs_start = epochs->count > 0 ? epochs->entries[0].start_offset : lineage.end_offset;
    return remote_log_is_complete(log) ? MAX(end, epochs_start) : end;
}

static int64_t covered_end(const struct remote_log *log, const struct search *search,
                           int64_t offset, int64_t limit)
{
    bool continues = remote_log_is_loaded(log);
    while (continues && offset < limit) {
        continues = find_furthest(log, search, offset, &offset) != NULL;
    }
    return offset;
}

int64_t remote_log_covered_end(const struct remote_log *log, struct remote_lineage lineage,
                               int64_t from_offset)
{
    return covered_end(log, &(struct search){lineage, true, NULL}, from_offset, INT64_MAX);
}

int64_t remote_log_highest_offset(const struct remote_log *log, struct remote_lineage lineage)
{
    int64_t highest = -1;
    for (size_t i = log->segment_count;
         i > 0 && highest - log->segments[i - 1]->start_offset < stored(log)->longest_span; i--) {
        const struct remote_segment *segment = log->segments[i - 1];
        int64_t valid_end = remote_segment_valid_end(segment, lineage);
        if (segment->state == REMOTE_COPY_FINISHED && valid_end > segment->start_offset) {
            highest = MAX(highest, valid_end - 1);
        }
    }
    return highest;
}

bool remote_segment_is_redundant(const struct remote_log *log, const struct remote_segment *segment,
                                 struct remote_lineage lineage, int64_t log_start_offset,
                                 int64_t local_log_start_offset)
{
    int64_t from = MAX(segment->start_offset, log_start_offset);
    const struct epochs *local = lineage.epochs;
    /* The lineage says nothing about offsets before its first epoch. */
    int64_t known_from = local->count > 0 ? local->entries[0].start_offset : INT64_MAX;
    int64_t valid_end = remote_segment_valid_end(segment, lineage);
    int64_t needed_end = MAX(valid_end, MIN(known_from, segment->end_offset + 1));
    int64_t limit = MIN(needed_end, local_log_start_offset);
    return covered_end(log, &(struct search){lineage, true, segment}, from, limit) >= limit;
}
