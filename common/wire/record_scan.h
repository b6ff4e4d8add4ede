/* The hot spot of produce validation: a loop over consecutive short records. */
#pragma once

#include "common/base/prelude.h"

struct record_iterator;

/* Consecutive well-formed records, each under 1 MiB, whose offset deltas equal their indexes. */
struct record_run {
    int32_t count; /* If this is 0, the other fields have no meaning. */
    size_t size;   /* in decompressed bytes */
    int32_t min_timestamp_delta, max_timestamp_delta; /* from the batch's base timestamp, in ms */
    bool has_null_key;
};

/* Summarizes the iterator's next records without consuming them, several times faster than
 * record_iterator_next. The run may end before any record, valid or not. */
struct record_run record_iterator_scan(const struct record_iterator *w);
/* Consumes the non-empty run that record_iterator_scan has just returned. */
void record_iterator_skip_run(struct record_iterator *w, const struct record_run *run);
