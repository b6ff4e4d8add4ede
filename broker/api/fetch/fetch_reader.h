/* Reads the records of a Fetch request's partitions, one partition at a time, and limits the memory
 * of those that it copies.
 *
 * If the file position of an offset is not cached, a worker thread finds it, and the read completes
 * later. A read never waits for remote storage: such a partition has no records until its download
 * ends, which fires its watch. */
#pragma once

#include "broker/api/fetch/fetch_set.h"
#include "broker/replica/partition/read.h"

/* Zero-initialize it, call fetch_reader_init(), and keep it at the same address. */
struct fetch_reader {
    struct request *request;
    void (*done)(struct fetch_reader *reader);
    int64_t bytes; /* The size of the records that the partitions' results hold. */
    /* The next three fields cover all reads and counts since fetch_reader_reset(). */
    /* The bytes that count toward the request's min_bytes. A partition with more data than its size
     * limit allows counts as the full limit. */
    int64_t counted_bytes;
    bool is_behind;     /* Some partition has more records in a later log segment. */
    bool awaits_remote; /* Some partition's records are being downloaded. */
    /* The remaining fields are private. */
    int64_t copied_bytes; /* Copied into memory instead of being sent from files. */
    /* The larger copies of log_read.keep_checked, and the limit of such a read in progress. */
    struct memory_charge checked;
    struct fetch_part *part; /* The partition that is being read, or NULL. */
    struct log *log;         /* Its log. */
    int64_t started_ms;
    struct replica_read read;
};

void fetch_reader_init(struct fetch_reader *reader, struct request *request,
                       void (*done)(struct fetch_reader *reader));
/* Reads up to `max_bytes` from a partition for which fetch_check_partition() has just returned
 * true. The records, or the error, go to part->result. Returns true if the read is complete;
 * otherwise `done` runs later. */
bool fetch_reader_read(struct fetch_reader *reader, struct fetch_part *part, int64_t max_bytes);
/* Like fetch_reader_read(), but only counts the records, and only those after the ones that an
 * earlier read or count has found. Recent batches need no system call. For records that are remote
 * or in several segments, it sets is_behind instead. */
bool fetch_reader_count(struct fetch_reader *reader, struct fetch_part *part, int64_t max_bytes);
/* Tells the reader that the caller has dropped all records. They still count toward min_bytes. */
void fetch_reader_forget_records(struct fetch_reader *reader);
/* Cancels the read in progress, if any, and clears all totals. */
void fetch_reader_reset(struct fetch_reader *reader);
