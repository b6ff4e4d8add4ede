/* Decides which clients are told that a partition has no leader, although the metadata names this
 * broker (replica/partition/stale_leader_detection.c).
 *
 * An isolated leader refuses every write, but after a few seconds it serves reads again. A Metadata
 * request does not say whether its client reads or writes. If every client were told that there is
 * no leader, none could read. If none were, a producer would return until it had used up its
 * retries. The broker therefore remembers the clients whose writes it has just refused. */
#pragma once

#include "common/base/prelude.h"
#include "common/base/uuid.h"

struct request;

enum { REDIRECT_WRITERS_MAX = 256 };

/* Indexed by a hash of the client's address and client id. A writer that loses its slot to another
 * is remembered again after its next write. A zeroed struct is empty. */
struct redirected_writers {
    struct redirected_writer {
        uint64_t hash;
        int64_t until_ms;
    } slots[REDIRECT_WRITERS_MAX];
};

/* Notes that an isolated leader has refused a write of the request's client. */
void redirect_note_writer(const struct request *request);
/* Returns true if the request's client must look for the partition's leader elsewhere. */
bool redirect_applies(const struct request *request, const struct uuid *topic_id,
                      int32_t partition);
