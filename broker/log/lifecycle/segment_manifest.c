/* Formats and parses the segment manifest: a summary of every segment that is written at a clean
 * shutdown to speed up the next start. */
#include "broker/log/lifecycle/segment_manifest.h"

#include "broker/log/repair/damage_list.h"
#include "common/base/crc32c.h"

/* TAIL_BYTES is the length of the manifest's last line: "crc ", 8 hex digits and a newline. */
enum { HEAD_BYTES = 64, TAIL_BYTES = 13, NUMBERS = 9 };

void manifest_record_log(struct dir_entry *entry, const struct log *log)
{
    ASSERT(log->activity->closing.state == CLOSING_FLUSHED);
    dir_entry_clear_manifest(entry);
    if (damage_has_unconfirmed_gap(log)) {
        return;
    }
    int64_t producers = (int64_t)(producers_count(log->producers) + log->producers->aborted.count);
    for (size_t i = 0; i < log->segment_count; i++) {
        const struct segment *segment = log->segments[i];
        if (segment->exists) {
            *MEM_PUSH(entry->manifest, entry->manifest_count,
                      entry->manifest_capacity) = (struct manifest_entry){
                .base_offset = segment->base_offset,
                .end_offset = segment->end_offset,
                .size = segment->size,
                .max_timestamp = segment->max_timestamp,
                .max_timestamp_offset = segment->max_timestamp_offset,
                .first_timestamp = segment->first_timestamp,
                .unindexed_bytes = segment->unindexed_bytes,
                .producers = producers,
                .index_crc = segment->lacks_timestamps ? MANIFEST_INCOMPLETE_INDEX
                                                       : (int64_t)index_checksum(&segment->index)};
        }
    }
}

void manifest_format(const struct log_dir *dir, int64_t broker_epoch, struct bytes *out)
{
    bytes_printf(out, "segment manifest 3, broker epoch %" PRId64 "\n", broker_epoch);
    for (const struct dir_entry *entry = dir->entries; entry != NULL; entry = entry->hh.next) {
        FOR_EACH(k, entry->manifest, entry->manifest_count) {
            bytes_printf(out,
                         "%s %s %" PRId64 " %" PRId64 " %" PRId64 " %" PRId64 " %" PRId64
                         " %" PRId64 " %" PRId64 " %" PRId64 " %" PRId64 "\n",
                         entry->name, UUID_TEXT(&entry->topic_id), k->base_offset, k->end_offset,
                         k->size, k->max_timestamp, k->max_timestamp_offset, k->first_timestamp,
                         k->unindexed_bytes, k->producers, k->index_crc);
        }
    }
    bytes_printf(out, "crc %08x\n", crc32c(out->data, out->size));
}

/* Copies the token at *at into `word` and advances *at. Returns false if it is empty or too
 * long. */
static bool parse_word(const char **at, char *word, size_t size)
{
    size_t length = strcspn(*at, " \n");
    if (length == 0 || length >= size) {
        return false;
    }
    memcpy(word, *at, length);
    word[length] = '\0';
    *at += length;
    return true;
}

/* Parses one newline-terminated segment line. Returns false if it is malformed. */
static bool parse_line(const char *line, char *name, struct uuid *topic_id,
                       struct manifest_entry *k)
{
    char id[UUID_TEXT_BYTES];
    int64_t numbers[NUMBERS];
    const char *at = line;
    if (!parse_word(&at, name, LOG_NAME_MAX) || *at++ != ' ' || !parse_word(&at, id, sizeof id) ||
        !uuid_parse(id, topic_id)) {
        return false;
    }
    for (size_t i = 0; i < NUMBERS; i++) {
        char *end = NULL;
        numbers[i] = *at == ' ' ? strtoll(at, &end, 10) : 0;
        if (end == NULL || end == at + 1) {
            return false;
        }
        at = end;
    }
    *k = (struct manifest_entry){numbers[0], numbers[1], numbers[2], numbers[3], numbers[4],
                                 numbers[5], numbers[6], numbers[7], numbers[8]};
    return *at == '\n' && k->base_offset >= 0 && k->end_offset >= k->base_offset && k->size >= 0 &&
           k->unindexed_bytes >= 0 && k->unindexed_bytes <= INT32_MAX;
}

bool manifest_has_valid_checksum(const void *text, size_t size)
{
    char tail[TAIL_BYTES + 1];
    if (size < TAIL_BYTES) {
        return false;
    }
    snprintf(tail, sizeof tail, "crc %08x\n", crc32c(text, size - TAIL_BYTES));
    return memcmp((const char *)text + size - TAIL_BYTES, tail, TAIL_BYTES) == 0;
}

/* Returns true if the manifest has the expected broker epoch and a valid checksum. */
static bool is_valid(const char *text, size_t size, int64_t broker_epoch)
{
    char head[HEAD_BYTES];
    int length =
        snprintf(head, sizeof head, "segment manifest 3, broker epoch %" PRId64 "\n", broker_epoch);
    ASSERT(length > 0 && (size_t)length < sizeof head);
    if (size < (size_t)length + TAIL_BYTES || memcmp(text, head, (size_t)length) != 0) {
        return false;
    }
    return manifest_has_valid_checksum(text, size);
}

void manifest_parse(struct bytes *text, int64_t broker_epoch,
                    void (*each)(void *ctx, const char *name, const struct uuid *topic_id,
                                 const struct manifest_entry *segment),
                    void *ctx)
{
    size_t size = text->size;
    bytes_append(text, "", 1);
    const char *at = (const char *)text->data;
    const char *end = at + size;
    if (broker_epoch < 0 || !is_valid(at, size, broker_epoch)) {
        return;
    }
    for (at = strchr(at, '\n') + 1; at < end - TAIL_BYTES; at = strchr(at, '\n') + 1) {
        char name[LOG_NAME_MAX];
        struct uuid topic_id;
        struct manifest_entry segment;
        if (parse_line(at, name, &topic_id, &segment)) {
            each(ctx, name, &topic_id, &segment);
        }
    }
}
