/* Iterates over the records that one Fetch response holds for one partition, and determines the
 * outcome of their transactions (KIP-98). It does no I/O. */
#pragma once

#include "common/wire/messages/fetch.h"
#include "common/wire/record_iterator.h"
#include "console/features/records/formats/message.h"

enum { BATCH_READER_MAX_BYTES = 256 << 20 }; /* The limit on a batch, compressed or not. */

struct batch_reader {
    int64_t next_offset; /* Every earlier offset has been returned, skipped or found absent. */
    /* The remaining fields are private. */
    int32_t partition;
    int64_t end_offset;
    int64_t stable_offset;
    struct wire_in unread;
    bool batch_is_open;
    struct record_iterator records;
    enum message_status status;
    struct transaction_event *events;
    size_t event_count;
    size_t event_capacity;
    struct record_header *headers;
    size_t header_capacity;
};

/* Reads offsets [next_offset, end_offset). Only the record bytes of `data` must outlive `r`. Unless
 * the fetch was read_committed, it must have started at or after the last stable offset. */
void batch_reader_init(struct batch_reader *r, const struct fetch_response_partition *data,
                       int64_t next_offset, int64_t end_offset);
void batch_reader_free(struct batch_reader *r);

/* The transaction markers beyond a partition's last stable offset. Brokers do not report outcomes
 * there, and a record's marker may come in a later response. A zeroed struct is empty. */
struct marker_index {
    int64_t next_offset; /* The end of the batches that have been indexed. */
    struct transaction_event *events;
    size_t count;
    size_t capacity;
};

/* Indexes the batches that follow those already indexed, and forgets markers before `keep_from`. */
void marker_index_add(struct marker_index *index, struct wire_records records, int64_t keep_from);
/* Returns true if the index has the marker that ends the transaction of `batch`. */
bool marker_index_resolves(const struct marker_index *index, const struct batch *batch);
/* Finds the first transactional batch before `end_offset` that the index does not resolve. */
bool marker_index_find_unresolved(const struct marker_index *index, struct wire_records records,
                                  int64_t end_offset, struct batch *out);
void marker_index_free(struct marker_index *index);
/* Copies the index's markers into a reader that has not been read from yet. */
void batch_reader_add_markers(struct batch_reader *r, const struct marker_index *index);

enum batch_read {
    BATCH_READ_RECORD,  /* `out` is valid until the next call. */
    BATCH_READ_AGAIN,   /* A batch was opened or closed, which may have taken some time. */
    BATCH_READ_SKIPPED, /* `error` names offsets that are unreadable. Reading can continue. */
    BATCH_READ_FAILED,  /* `error` says why the next batch cannot be located. */
    BATCH_READ_END
};
enum batch_read batch_reader_next(struct batch_reader *r, struct message *out,
                                  struct err_text *error);
