/* Encodes and parses the write-ahead journal.
 *
 * Parsing tries every block instead of following the commits from the first one. Commits are
 * written one after another, so a missing sequence number before a valid one proves damage. */
#include "broker/log/format/journal_file.h"

#include "broker/log/format/format.h"
#include "common/base/crc32c.h"

#define MAGIC "BNBJRNL"

enum { VERSION = 1, CRC_BYTES = 4, HEADER_BYTES = CRC_BYTES + sizeof MAGIC + 2 + 8 + 8 };

struct commit {
    int64_t sequence;
    struct wire_in entries;
};

char *journal_tag_path(const char *partition_path, uint32_t tag)
{
    char name[64];
    snprintf(name, sizeof name, JOURNAL_FILE "-%08x.deleted", (unsigned)tag);
    return path_join(partition_path, name);
}

enum err journal_check_tag(struct env_fs *fs, const char *partition_path, uint32_t tag,
                           struct err_text *text)
{
    AUTO_FREE char *path = journal_tag_path(partition_path, tag);
    enum err e = env_fs_touch(fs, path, ENV_OPEN_READ, text);
    return e == ERR_NOT_FOUND ? ERR_STALE : e;
}

bool journal_is_set_aside(const char *name)
{
    return strncmp(name, JOURNAL_FILE, strlen(JOURNAL_FILE)) == 0 &&
           strcmp(strrchr(name, '.'), JOURNAL_UNREPLAYED_SUFFIX) == 0;
}

/* Returns the position after the number. */
static uint8_t *put(uint8_t *at, int64_t value, size_t size)
{
    wire_store_be(at, (uint64_t)value, size);
    return at + size;
}

/* Headers and commits both start with a checksum of the bytes that follow it. */
static void put_crc(uint8_t *data, size_t size)
{
    (void)put(data, crc32c(data + CRC_BYTES, size - CRC_BYTES), CRC_BYTES);
}

static bool crc_matches(const uint8_t *data, size_t size)
{
    return wire_load_be(data, CRC_BYTES) == crc32c(data + CRC_BYTES, size - CRC_BYTES);
}

static size_t whole_blocks(size_t size)
{
    return (size + ENV_BLOCK_BYTES - 1) / ENV_BLOCK_BYTES * ENV_BLOCK_BYTES;
}

void journal_header_format(const struct journal_header *header, uint8_t block[ENV_BLOCK_BYTES])
{
    memset(block, 0, ENV_BLOCK_BYTES);
    memcpy(block + CRC_BYTES, MAGIC, sizeof MAGIC);
    uint8_t *at = put(block + CRC_BYTES + sizeof MAGIC, VERSION, 2);
    at = put(at, (int64_t)header->id, 8);
    (void)put(at, header->first_sequence, 8);
    put_crc(block, HEADER_BYTES);
}

void journal_commit_add(struct bytes *commit, const struct journal_entry *entry)
{
    /* The topic id is a part of the name field. */
    size_t text_size = strlen(entry->partition) + 1;
    bool has_id = text_size + JOURNAL_TOPIC_ID_BYTES <= LOG_NAME_MAX;
    size_t name_size = text_size + (has_id ? JOURNAL_TOPIC_ID_BYTES : 0);
    if (commit->size == 0) {
        (void)bytes_extend(commit, JOURNAL_COMMIT_HEADER_BYTES);
    }
    uint8_t *at = bytes_extend(commit, JOURNAL_ENTRY_HEADER_BYTES + name_size);
    at = put(at, entry->tag, 4);
    at = put(at, entry->base_offset, 8);
    at = put(at, entry->end_offset, 8);
    at = put(at, entry->position, 4);
    at = put(at, (int64_t)entry->size, 4);
    at = put(at, (int64_t)name_size, 2);
    memcpy(at, entry->partition, text_size);
    if (has_id) {
        memcpy(at + text_size, &entry->topic_id, sizeof entry->topic_id);
        at[name_size - 1] = '\0';
    }
}

void journal_commit_seal(struct bytes *commit, uint64_t id, int64_t sequence)
{
    size_t size = commit->size;
    ASSERT(size > JOURNAL_COMMIT_HEADER_BYTES);
    uint8_t *at = put(commit->data + CRC_BYTES, (int64_t)id, 8);
    at = put(at, sequence, 8);
    (void)put(at, (int64_t)size, 4);
    put_crc(commit->data, size);
    memset(bytes_extend(commit, whole_blocks(size) - size), 0, whole_blocks(size) - size);
}

/* Returns ERR_CORRUPT if neither copy is intact. */
static enum err parse_header(const struct bytes *file, struct journal_header *header)
{
    enum err e = ERR_CORRUPT;
    for (size_t i = 0; i < JOURNAL_HEADER_COPIES && file->size >= JOURNAL_RING_POSITION; i++) {
        const uint8_t *block = file->data + i * ENV_BLOCK_BYTES;
        struct wire_in in = wire_in_of(block + CRC_BYTES, HEADER_BYTES - CRC_BYTES);
        if (!crc_matches(block, HEADER_BYTES) ||
            memcmp(wire_get_raw(&in, sizeof MAGIC), MAGIC, sizeof MAGIC) != 0) {
            continue;
        }
        if (wire_get_i16(&in) != VERSION) {
            return ERR_UNSUPPORTED;
        }
        header->id = (uint64_t)wire_get_i64(&in);
        int64_t sequence = wire_get_i64(&in);
        if (e != ERR_NONE || sequence > header->first_sequence) {
            header->first_sequence = sequence;
        }
        e = ERR_NONE;
    }
    return e;
}

/* Returns the size of the commit at byte `at`, or 0 if no intact commit starts there. */
static size_t parse_commit(const struct bytes *file, size_t at, uint64_t id, struct commit *commit)
{
    struct wire_in in = wire_in_of(file->data + at, file->size - at);
    (void)wire_get_u32(&in);
    bool has_id = (uint64_t)wire_get_i64(&in) == id;
    commit->sequence = wire_get_i64(&in);
    size_t size = wire_get_u32(&in);
    if (!has_id || size < JOURNAL_COMMIT_HEADER_BYTES || size > file->size - at ||
        !crc_matches(file->data + at, size)) {
        return 0;
    }
    commit->entries = wire_in_of(in.at, size - JOURNAL_COMMIT_HEADER_BYTES);
    return size;
}

static bool parse_entry(struct wire_in *in, struct journal_entry *entry)
{
    char topic[LOG_NAME_MAX];
    int32_t partition = 0;
    entry->tag = wire_get_u32(in);
    entry->base_offset = wire_get_i64(in);
    entry->end_offset = wire_get_i64(in);
    entry->position = wire_get_u32(in);
    entry->size = wire_get_u32(in);
    size_t name_size = wire_get_u16(in);
    entry->partition = (const char *)wire_get_raw(in, name_size);
    entry->data = wire_get_raw(in, entry->size);
    entry->topic_id = uuid_zero();
    if (in->error == ERR_NONE && name_size > JOURNAL_TOPIC_ID_BYTES &&
        entry->partition[name_size - JOURNAL_TOPIC_ID_BYTES - 1] == '\0') {
        memcpy(&entry->topic_id, entry->partition + name_size - JOURNAL_TOPIC_ID_BYTES,
               sizeof entry->topic_id);
    }
    return in->error == ERR_NONE && entry->base_offset >= 0 && entry->size > 0 && name_size > 0 &&
           name_size <= LOG_NAME_MAX && entry->partition[name_size - 1] == '\0' &&
           strchr(entry->partition, '/') == NULL &&
           partition_name_parse(entry->partition, topic, sizeof topic, &partition);
}

static void add_entries(struct wire_in *in, struct journal_content *out)
{
    while (wire_in_left(in) > 0) {
        struct journal_entry entry;
        if (!parse_entry(in, &entry)) {
            out->damaged = true;
            return;
        }
        *MEM_PUSH(out->entries, out->count, out->capacity) = entry;
    }
}

DEFINE_ORDER(by_sequence, struct commit, COMPARE(a->sequence, b->sequence))

enum err journal_parse(const struct bytes *file, struct journal_content *out)
{
    struct journal_header header = {0};
    enum err e = parse_header(file, &header);
    if (e != ERR_NONE) {
        out->damaged = true;
        return e == ERR_CORRUPT ? ERR_NONE : e;
    }
    AUTO_FREE struct commit *commits = mem_array(file->size / ENV_BLOCK_BYTES, sizeof *commits);
    size_t count = 0;
    for (size_t at = JOURNAL_RING_POSITION; at < file->size;) {
        size_t size = parse_commit(file, at, header.id, &commits[count]);
        count += size > 0 && commits[count].sequence >= header.first_sequence;
        at += size > 0 ? whole_blocks(size) : ENV_BLOCK_BYTES;
    }
    qsort(commits, count, sizeof *commits, by_sequence);
    for (size_t i = 0; i < count; i++) {
        out->damaged |= (uint64_t)commits[i].sequence != (uint64_t)header.first_sequence + i;
        add_entries(&commits[i].entries, out);
    }
    return ERR_NONE;
}
