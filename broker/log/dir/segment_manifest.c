/* Segments as a clean stop left them: see segment_manifest.h. */
#include "broker/log/dir/segment_manifest.h"
#include "broker/log/load.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/assert.h"
#include "common/base/crc32c.h"

enum { HEAD_BYTES = 64, TAIL_BYTES = 13, NUMBERS = 8 }; /* "crc " and 8 digits */

/* ---- on the core --------------------------------------------------------------------------------
 */

void known_drop(struct dir_entry *entry)
{
    mem_free(entry->known);
    entry->known = NULL;
    entry->known_count = 0;
    entry->known_capacity = 0;
}

void known_keep(struct dir_entry *entry, const struct log *log)
{
    ASSERT(log->shut);
    known_drop(entry);
    int64_t producers = (int64_t)(producers_count(&log->producers) + log->producers.aborted.count);
    for (size_t i = 0; i < log->segment_count; i++) {
        const struct segment *segment = log->segments[i];
        if (segment->exists) {
            *MEM_PUSH(entry->known, entry->known_count, entry->known_capacity) =
                (struct known_segment){.base_offset = segment->base_offset,
                                       .end_offset = segment->end_offset,
                                       .size = segment->size,
                                       .max_timestamp = segment->max_timestamp,
                                       .max_timestamp_offset = segment->max_timestamp_offset,
                                       .first_timestamp = segment->first_timestamp,
                                       .unindexed_bytes = segment->unindexed_bytes,
                                       .producers = producers};
        }
    }
}

static void put(struct bytes *out, const char *format, ...) __attribute__((format(printf, 2, 3)));

static void put(struct bytes *out, const char *format, ...)
{
    char line[LOG_NAME_MAX + UUID_TEXT_BYTES + 24 * NUMBERS];
    va_list args;
    va_start(args, format);
    int length = vsnprintf(line, sizeof line, format, args);
    va_end(args);
    ASSERT(length > 0 && (size_t)length < sizeof line);
    bytes_append(out, line, (size_t)length);
}

void known_format(const struct log_dir *dir, int64_t broker_epoch, struct bytes *out)
{
    put(out, "segment manifest 2, broker epoch %" PRId64 "\n", broker_epoch);
    char id[UUID_TEXT_BYTES];
    for (const struct dir_entry *entry = dir->entries; entry != NULL; entry = entry->hh.next) {
        for (size_t i = 0; i < entry->known_count; i++) {
            const struct known_segment *k = &entry->known[i];
            put(out,
                "%s %s %" PRId64 " %" PRId64 " %" PRId64 " %" PRId64 " %" PRId64 " %" PRId64
                " %" PRId64 " %" PRId64 "\n",
                entry->name, uuid_format(&entry->topic_id, id), k->base_offset, k->end_offset,
                k->size, k->max_timestamp, k->max_timestamp_offset, k->first_timestamp,
                k->unindexed_bytes, k->producers);
        }
    }
    put(out, "crc %08x\n", crc32c(out->data, out->size));
}

/* ---- on a worker --------------------------------------------------------------------------------
 */

/* The word at *at, of less than `size` bytes; *at is behind it then. */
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

/* A line's name, topic id and numbers; false when it is none. `line` ends with its newline. */
static bool parse_line(const char *line, char *name, struct uuid *topic_id, struct known_segment *k)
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
    *k = (struct known_segment){numbers[0], numbers[1], numbers[2], numbers[3],
                                numbers[4], numbers[5], numbers[6], numbers[7]};
    return *at == '\n' && k->base_offset >= 0 && k->end_offset >= k->base_offset && k->size >= 0 &&
           k->unindexed_bytes >= 0 && k->unindexed_bytes <= INT32_MAX;
}

/* Whether all of the text is there, of that epoch. It ends with a zero byte. */
static bool is_whole(const char *text, size_t size, int64_t broker_epoch)
{
    char head[HEAD_BYTES];
    char tail[TAIL_BYTES + 1];
    int length =
        snprintf(head, sizeof head, "segment manifest 2, broker epoch %" PRId64 "\n", broker_epoch);
    ASSERT(length > 0 && (size_t)length < sizeof head);
    if (size < (size_t)length + TAIL_BYTES || memcmp(text, head, (size_t)length) != 0) {
        return false;
    }
    snprintf(tail, sizeof tail, "crc %08x\n", crc32c(text, size - TAIL_BYTES));
    return memcmp(text + size - TAIL_BYTES, tail, TAIL_BYTES) == 0;
}

bool manifest_is_version_1(const struct bytes *text)
{
    static const char header[] = "segments at the stop of ";
    return text->size >= strlen(header) && memcmp(text->data, header, strlen(header)) == 0;
}

void known_each(struct bytes *text, int64_t broker_epoch,
                void (*each)(void *ctx, const char *name, const struct uuid *topic_id,
                             const struct known_segment *segment),
                void *ctx)
{
    size_t size = text->size;
    bytes_append(text, "", 1);
    const char *at = (const char *)text->data;
    const char *end = at + size;
    if (broker_epoch < 0 || !is_whole(at, size, broker_epoch)) {
        return;
    }
    for (at = strchr(at, '\n') + 1; at < end - TAIL_BYTES; at = strchr(at, '\n') + 1) {
        char name[LOG_NAME_MAX];
        struct uuid topic_id;
        struct known_segment known;
        if (parse_line(at, name, &topic_id, &known)) {
            each(ctx, name, &topic_id, &known);
        }
    }
}

/* The segments there are, with their indexes, are those that are known, and of their sizes. */
static bool same_files(const struct load *load, struct env_fs *fs)
{
    bool same = load->known_count == load->base_count && load->index_count == load->base_count &&
                load->time_index_count == load->base_count;
    for (size_t i = 0; same && i < load->known_count; i++) {
        const struct known_segment *k = &load->known[i];
        struct env_file *file = NULL;
        int64_t size = -1;
        char *path = segment_path(load->path, load->bases[i], ".log");
        same = k->base_offset == load->bases[i] &&
               env_fs_open(fs, path, ENV_OPEN_READ, &file, NULL) == ERR_NONE &&
               env_fs_size(fs, file, &size, NULL) == ERR_NONE && size == k->size &&
               (i == 0 || load->known[i - 1].end_offset <= k->base_offset);
        env_file_unref(file);
        mem_free(path);
    }
    return same;
}

/* An index says nothing else. */
static bool agrees(const struct segment_index *index, const struct known_segment *k)
{
    if (index->time_count > 0 &&
        index->times[index->time_count - 1].timestamp != k->max_timestamp) {
        return false;
    }
    return index->offset_count == 0 ||
           k->base_offset + index->offsets[index->offset_count - 1].relative_offset < k->end_offset;
}

bool known_fits(struct load *load, struct env_fs *fs)
{
    size_t count = load->known_count;
    if (!load->clean || load->verify || count == 0 ||
        load->known[count - 1].end_offset != load->recovery_point || !same_files(load, fs)) {
        return false;
    }
    struct segment_index index = {0};
    const struct known_segment *last = &load->known[count - 1];
    if (last->unindexed_bytes == last->size && (last->size == 0 || last->max_timestamp >= 0)) {
        /* As most are where partitions are many: nothing in one index, the end in the other. */
        index_add_time(&index, last->base_offset, last->max_timestamp, last->max_timestamp_offset);
    } else if (load_index(load, fs, last->base_offset, last->size, &index) != ERR_NONE ||
               !agrees(&index, last)) {
        index_free(&index);
        return false;
    }
    ASSERT(load->segment_count == 0);
    for (size_t i = 0; i < count; i++) {
        const struct known_segment *k = &load->known[i];
        *MEM_PUSH(load->segments, load->segment_count, load->segment_capacity) =
            (struct segment_facts){.base_offset = k->base_offset,
                                   .end_offset = k->end_offset,
                                   .size = k->size,
                                   .max_timestamp = k->max_timestamp,
                                   .max_timestamp_offset = k->max_timestamp_offset,
                                   .first_timestamp = k->first_timestamp,
                                   .unindexed_bytes = (int32_t)k->unindexed_bytes,
                                   .settled = i + 1 < count};
    }
    load->segments[count - 1].index = index;
    load->no_producers = last->producers == 0;
    return true;
}
