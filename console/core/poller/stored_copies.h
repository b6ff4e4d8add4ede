/* Collects what the cluster's own object store has of offline partitions, from the pages of
 * DescribeBackup. It does no I/O. */
#pragma once

#include "common/wire/messages/describe_backup.h"
#include "console/base/text_format.h"
#include "console/core/snapshot/model.h"

struct stored_copy {
    const char *topic;
    struct uuid topic_id;
    int32_t partition;
    /* The other fields are those of the response, and 0 if the store has no copy. */
    int64_t end_offset;
    int64_t max_timestamp_ms;
    int32_t leader_epoch;
    int32_t last_epoch;
    bool has_problem;
};

struct stored_copies {
    struct arena *arena;
    struct stored_copy *items; /* By topic name and partition. */
    int count;
    int read_count;                         /* The leading items that are known. */
    struct describe_backup_request request; /* The next one to send. */
    struct err_text error;                  /* Why a broker has refused it, or "". */
};

/* Returns an empty list with space for the offline partitions of `m`. Everything is in `arena`. */
struct stored_copies *stored_copies_new(const struct model *m, struct arena *arena);
/* Adds an offline partition. Call it in the order of the snapshot, before the first request. */
void stored_copies_add(struct stored_copies *c, const struct model_partition *p);
/* Takes the response to c->request. Returns true if c->request must be sent next. */
bool stored_copies_advance(struct stored_copies *c, const struct describe_backup_response *page);
/* Returns NULL unless the partition was added. */
const struct stored_copy *stored_copies_find(const struct stored_copies *c, const char *topic,
                                             int32_t partition);
/* Appends a text such as "up to offset 299 (TIME)", and returns `out`. */
char *stored_copies_format(const struct stored_copy *copy, char out[TEXT_MAX]);
