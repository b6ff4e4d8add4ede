/* Turns the batches that a read_committed Fetch returns into those of a mirror topic. No I/O.
 *
 *   source       [0-4 committed] [5 marker] [6-7 aborted] [8 marker]  (compacted)   [12-13]
 *   destination  [0-4]           [5-8 marker                       ]  [9-11 empty]  [12-13]
 *
 * Records stay compressed. Only the header changes, which loses its producer. */
#pragma once

#include "common/wire/messages/fetch.h"

struct translation {
    int64_t next_offset;  /* The batches cover the offsets up to this one. */
    int32_t leader_epoch; /* The source's leader epoch at next_offset - 1, or -1. */
};

/* Appends the batches from the offset `from` on to `out`, as many as one append may hold.
 *
 * A batch that cannot be copied ends the translation. If it is the first, the function returns
 * ERR_UNSUPPORTED (an old message format) or ERR_CORRUPT, with the cause and the remedy in `text`.
 */
enum err translate_batches(const struct fetch_response_partition *in, int64_t from,
                           struct bytes *out, struct translation *result, struct err_text *text);
