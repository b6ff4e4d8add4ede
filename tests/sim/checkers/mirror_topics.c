#include "tests/sim/checkers/mirror_topics.h"

#include "broker/metadata/image.h"
#include "common/wire/mirror.h"
#include "common/wire/record_iterator.h"
#include "tests/sim/checkers/excused_losses.h"
#include "tests/sim/checkers/exemptions.h"

enum { BATCH_MAX_BYTES = 1 << 20, STANDBY_PERCENT = 15 };

struct mirror_history *mirror_history_new(struct simulation *run)
{
    static const char *const names[MIRROR_TOPICS] = {"mirrored-events", "mirrored-table"};
    static const char *const ids[MIRRORED_GROUPS] = {"standby0", "standby1", "standby2",
                                                     "standby3"};
    struct mirror_history *history = mem_zalloc(sizeof *history);
    for (int i = 0; i < MIRROR_TOPICS; i++) {
        struct mirror_topic *topic = &history->topics[i];
        topic->name = names[i];
        topic->is_compacted = i == MIRRORED_TABLE;
        topic->available_batches = 1 + (int)random_below(run, 30);
        topic->first_own_offset = INT64_MAX;
        mirror_source_generate(&topic->source, run->rng,
                               env_wall_ms(sim_node_env(run->servers[0].node)));
    }
    for (int i = 0; i < MIRRORED_GROUPS; i++) {
        history->groups[i] = (struct mirrored_group){.id = ids[i], .own_acked_us = INT64_MAX};
    }
    history->is_standby = random_chance(run, STANDBY_PERCENT);
    return history;
}

const struct mirror_topic *mirror_history_find(const struct simulation *run, const char *name)
{
    return run->mirrors != NULL ? ARRAY_FIND(topic, run->mirrors->topics, MIRROR_TOPICS,
                                             strcmp(topic->name, name) == 0)
                                : NULL;
}

const struct uuid *mirror_history_topic_id(const struct simulation *run,
                                           const struct mirror_topic *topic)
{
    const struct image_topic *found =
        image_topic_by_name(checker_committed_image(run->checker), topic->name);
    return found != NULL ? &found->id : NULL;
}

bool mirror_history_is_promoted(const struct simulation *run, const struct mirror_topic *topic)
{
    return mirror_history_topic_id(run, topic) != NULL &&
           image_config_value(checker_committed_image(run->checker), IMAGE_RESOURCE_TOPIC,
                              topic->name, MIRROR_SOURCE_SETTING) == NULL;
}

static bool is_lost(const struct simulation *run, const struct mirror_topic *topic, int64_t offset)
{
    return excused_losses_overlap(run, topic->name, 0, offset, offset + 1);
}

static void check_order(struct simulation *run, const struct mirror_topic *topic)
{
    if (topic->mirrored_end > topic->first_own_offset &&
        !is_lost(run, topic, topic->mirrored_end - 1)) {
        report_violation(&run->status,
                         "a mirror has written offset %" PRId64 " of %s, although offset %" PRId64
                         " is another writer's",
                         topic->mirrored_end - 1, topic->name, topic->first_own_offset);
    }
}

static void note_mirrored(struct simulation *run, struct mirror_topic *topic, int64_t next_offset)
{
    topic->mirrored_end = MAX(topic->mirrored_end, next_offset);
    check_order(run, topic);
}

void mirror_history_appended(struct simulation *run, struct mirror_topic *topic,
                             int64_t base_offset, int64_t next_offset, int64_t log_start_offset)
{
    int64_t start_offset = topic->source.start_offset;
    bool must_set_start = base_offset == 0 && !mirror_history_is_promoted(run, topic);
    run->stats->mirrored_appends++;
    note_mirrored(run, topic, next_offset);
    if ((log_start_offset > start_offset || (must_set_start && log_start_offset < start_offset)) &&
        !is_lost(run, topic, 0)) {
        report_violation(&run->status,
                         "the log of %s starts at offset %" PRId64 ", but its source's at %" PRId64,
                         topic->name, log_start_offset, start_offset);
    }
}

void mirror_history_own_offset(struct simulation *run, struct mirror_topic *topic, int64_t offset)
{
    if (!mirror_history_is_promoted(run, topic)) {
        report_violation(&run->status,
                         "offset %" PRId64
                         " of %s is not a mirror's, but the topic is not promoted",
                         offset, topic->name);
    }
    run->stats->written_promotions += topic->first_own_offset == INT64_MAX;
    topic->first_own_offset = MIN(topic->first_own_offset, offset);
    check_order(run, topic);
}

static bool is_superseded(const struct simulation *run, const struct mirror_topic *topic,
                          int64_t offset, int64_t key)
{
    /* The checker's high watermark may be a few batches behind the cleaner's. */
    int64_t end = MIN(topic->source.batches[topic->available_batches - 1].next_offset,
                      topic->first_own_offset);
    struct source_record later;
    while (topic->is_compacted && run->transactions != NULL && ++offset < end) {
        if (mirror_source_record(&topic->source, offset, &later) && later.key == key) {
            return true;
        }
    }
    return false;
}

/* A consumer has received no record in [from, to). */
static void check_gap(struct simulation *run, const struct mirror_topic *topic, int64_t from,
                      int64_t to)
{
    struct source_record record;
    for (int64_t offset = from; offset < MIN(to, topic->first_own_offset); offset++) {
        if (mirror_source_record(&topic->source, offset, &record) &&
            !is_superseded(run, topic, offset, record.key) && !is_lost(run, topic, offset)) {
            report_violation(&run->status, "data loss: %s lacks the source's offset %" PRId64,
                             topic->name, offset);
        }
    }
}

static bool holds_number(struct wire_bytes bytes, int64_t number)
{
    return bytes.size == sizeof number && memcmp(bytes.data, &number, sizeof number) == 0;
}

static void check_record(struct simulation *run, struct mirror_topic *topic,
                         const struct batch *batch, const struct record *record)
{
    struct source_record expected;
    if (batch->attributes & BATCH_CONTROL ? batch->producer_id >= 0 : record->value.size == 0) {
        mirror_history_own_offset(run, topic, record->offset);
        return;
    }
    note_mirrored(run, topic, record->offset + 1);
    bool exists = mirror_source_record(&topic->source, record->offset, &expected);
    const struct source_batch *original =
        &topic->source
             .batches[MIN(mirror_source_find(&topic->source, record->offset), SOURCE_BATCHES - 1)];
    bool is_equal = batch->attributes & BATCH_CONTROL
                        ? original->kind == SOURCE_MARKER
                        : exists && batch_codec(batch) == original->codec &&
                              holds_number(record->key, expected.key) &&
                              holds_number(record->value, record->offset);
    if (!is_equal || record->timestamp != expected.timestamp_ms) {
        report_violation(&run->status, "offset %" PRId64 " of %s differs from the source's",
                         record->offset, topic->name);
    }
}

void mirror_history_read(struct simulation *run, struct mirror_topic *topic, int64_t position,
                         const uint8_t *data, const struct batch *batch)
{
    struct record_iterator walk;
    struct record record;
    if (!batch_crc_ok(data, batch) ||
        record_iterator_init(&walk, data, batch->size, BATCH_MAX_BYTES, NULL) != ERR_NONE) {
        report_violation(&run->status, "the batch at offset %" PRId64 " of %s is unreadable",
                         batch->base_offset, topic->name);
        return;
    }
    while (record_iterator_next(&walk, &record)) {
        if (record.offset >= position && !is_lost(run, topic, record.offset)) {
            check_record(run, topic, batch, &record);
            check_gap(run, topic, position, record.offset);
            position = record.offset + 1;
        }
    }
    record_iterator_free(&walk);
    check_gap(run, topic, position, batch_next_offset(batch));
}

void mirror_history_check_end(struct simulation *run, const struct mirror_topic *topic,
                              int64_t high_watermark)
{
    if (high_watermark < topic->mirrored_end && !is_lost(run, topic, topic->mirrored_end - 1)) {
        report_violation(&run->status,
                         "data loss: %s ends at offset %" PRId64
                         ", but a mirror had reached %" PRId64,
                         topic->name, high_watermark, topic->mirrored_end);
    }
}

static bool must_have_own_offset(const struct simulation *run, const struct mirrored_group *group,
                                 int64_t sent_us)
{
    return group->own_acked_us < sent_us &&
           !exempt(EXEMPT_LOST_GROUP_STATE, excused_losses_affect_group(run, group->id));
}

void mirror_history_committed(struct simulation *run, const struct mirrored_group *group,
                              int64_t sent_us, enum kafka_error error)
{
    run->stats->mirrored_commits += error == KAFKA_NONE;
    run->stats->protected_offsets += error == MIRROR_ERROR_OWN_OFFSET;
    if (error == KAFKA_NONE && must_have_own_offset(run, group, sent_us)) {
        report_violation(&run->status, "a mirror has replaced the own offset of group %s",
                         group->id);
    }
    if (error == MIRROR_ERROR_OWN_OFFSET && !group->has_sent_own) {
        report_violation(&run->status, "the coordinator takes a mirror's offset of %s for its own",
                         group->id);
    }
}

void mirror_history_fetched(struct simulation *run, const struct mirrored_group *group,
                            int64_t sent_us, struct wire_str metadata)
{
    if (!wire_str_is(metadata, OWN_OFFSET_METADATA) && must_have_own_offset(run, group, sent_us)) {
        report_violation(&run->status, "group %s has lost its own offset", group->id);
    }
}
