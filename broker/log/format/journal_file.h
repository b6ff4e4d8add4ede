/* The format of a log directory's write-ahead journal (FORMAT.md): two copies of a header, followed
 * by a ring of commits. A commit starts at a block boundary, so that a torn write cannot damage an
 * earlier one. */
#pragma once

#include "broker/env/env.h"

#define JOURNAL_FILE        ".barnabas-journal"
#define JOURNAL_STAGED_FILE JOURNAL_FILE ".new"
/* Ends the name of a journal that was set aside, because it could not be replayed completely. */
#define JOURNAL_UNREPLAYED_SUFFIX ".unreplayed"

enum {
    JOURNAL_HEADER_COPIES = 2,
    JOURNAL_RING_POSITION = JOURNAL_HEADER_COPIES * ENV_BLOCK_BYTES,
    JOURNAL_MAX_BYTES = 256 << 20,
    JOURNAL_COMMIT_HEADER_BYTES = 24,
    JOURNAL_ENTRY_HEADER_BYTES = 30, /* without the partition's name and topic id */
    JOURNAL_TOPIC_ID_BYTES = 17
};

struct journal_header {
    /* A random number that every commit repeats. Clients do not know it, so the bytes of their
     * records cannot pass for a commit. */
    uint64_t id;
    int64_t first_sequence; /* Earlier commits are obsolete, and must not be replayed. */
};

/* Bytes that were appended to a segment file. */
struct journal_entry {
    const char *partition; /* TOPIC-PARTITION */
    struct uuid topic_id;  /* zero if the name is very long */
    uint32_t tag;          /* See journal_tag_path(). */
    int64_t base_offset;   /* of the segment */
    int64_t position;
    int64_t end_offset; /* the log end offset after the append */
    const uint8_t *data;
    size_t size;
};

/* Returns the path of the empty file that ties a partition directory to the entries with this
 * tag. Its name ends in .deleted, so any other broker removes it when it loads the log, before
 * it changes a segment (Kafka's LogLoader.removeTempFilesAndCollectSwapFiles). The caller frees the
 * string. */
char *journal_tag_path(const char *partition_path, uint32_t tag);
/* Returns ERR_STALE if that file is missing. Worker threads only. */
enum err journal_check_tag(struct env_fs *fs, const char *partition_path, uint32_t tag,
                           struct err_text *text);

/* Returns true if `name` is that of a journal that was set aside. */
bool journal_is_set_aside(const char *name);

void journal_header_format(const struct journal_header *header, uint8_t block[ENV_BLOCK_BYTES]);
/* Appends an entry's header to a commit, which starts out empty. The caller then appends the
 * entry's `size` bytes; entry->data is not used. */
void journal_commit_add(struct bytes *commit, const struct journal_entry *entry);
/* Fills in the header and checksum of a commit, and pads it to whole blocks. */
void journal_commit_seal(struct bytes *commit, uint64_t id, int64_t sequence);

/* The entries that are to be replayed, oldest first. */
struct journal_content {
    struct journal_entry *entries;
    size_t count;
    size_t capacity;
    /* Both headers, or a commit before the last one, are damaged, so entries are missing. A damaged
     * last commit looks like a torn write, and does not count. */
    bool damaged;
};

/* Parses a whole journal file into the zeroed `out`. The entries point into `file`, and the caller
 * frees out->entries. Returns ERR_UNSUPPORTED for a later version of the format. */
enum err journal_parse(const struct bytes *file, struct journal_content *out);
