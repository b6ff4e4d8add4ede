/* Reads and writes metadata snapshot files on worker threads. snapshot_file.c describes the
 * format. */
#pragma once

#include "broker/quorum/format/format.h"

enum {
    /* The size limits for a record batch in a snapshot. Batches are kept small, so that applying
     * one does not stall the event loop. */
    QUORUM_SNAPSHOT_BATCH_BYTES = 32 << 10,
    QUORUM_SNAPSHOT_BATCH_RECORDS = 1024,
    /* largest batch accepted on read */
    QUORUM_SNAPSHOT_BATCH_BYTES_MAX = 2 * QUORUM_BATCH_BYTES_MAX
};

struct snapshot_path {
    char path[1100];
};

void snapshot_path(const struct quorum *quorum, struct quorum_snapshot_id id, bool part,
                   struct snapshot_path *out);
void snapshot_dir(const struct quorum *quorum, struct snapshot_path *out);
bool snapshot_name_parse(const char *name, struct quorum_snapshot_id *id, bool *part);

/* Reads about chunk_bytes of complete batches, at least one, starting at byte `at`. Verifies their
 * CRCs, and the snapshot header and footer at the ends of the file. The caller owns *out. The
 * message for ERR_CORRUPT does not include the path. */
enum err snapshot_read(struct env_fs *fs, struct env_file *file, int64_t size_bytes, int64_t at,
                       size_t chunk_bytes, struct buf **out, struct err_text *text);
/* Validates the whole file with snapshot_read(). */
enum err snapshot_check(struct env_fs *fs, struct env_file *file, int64_t size_bytes,
                        struct err_text *text);
/* Reads the snapshot's size and timestamp. If `head` is not NULL, it receives a buffer that starts
 * with the header batch and that the caller must release. */
enum err snapshot_read_header(struct env_fs *fs, const char *path, struct quorum_snapshot *out,
                              struct buf **head, struct err_text *text);
/* Renames the ".part" file to its final name and fsyncs the directory. */
enum err snapshot_publish(struct env_fs *fs, const char *part, const char *path, const char *dir,
                          struct err_text *text);

struct snapshot_content {
    int32_t epoch;   /* leader epoch of the written batches */
    int64_t now_ms;  /* Unix time, used as the records' timestamp */
    int16_t version; /* the kraft.version level; at level 0 the snapshot has no VotersRecord */
    struct quorum_voter_set voters;
    struct epoch_table epochs;
    /* supplies the metadata records; if source.write is NULL, the snapshot has only control
     * records */
    struct quorum_snapshot_source source;
};

/* Writes and fsyncs a snapshot file, and outputs its size. An error can leave a partial file. */
enum err snapshot_write(struct env_fs *fs, const char *path, const struct snapshot_content *content,
                        int64_t *size_bytes, struct err_text *text);
