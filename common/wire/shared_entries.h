/* The enums and limits of AlterSharedEntry and ListSharedEntries (see their schemas). The numbers
 * of the enums are part of the protocol, and are stored. */
#pragma once

#include "common/wire/wire.h"

/* A mute or a note has one object. It hides an alarm from everybody, or advises the next operator,
 * so Describe is not enough to write or delete it. It needs Read on its group, which also allows
 * moving the offsets, or Write or Alter on its topic. Alter on the cluster allows it for a broker,
 * for the cluster, and for whatever the user may describe. */
enum shared_kind { SHARED_CHANGE, SHARED_MUTE, SHARED_NOTE, SHARED_KIND_COUNT };

enum shared_operation { SHARED_WRITE, SHARED_RENEW, SHARED_DELETE };

enum shared_lease {
    SHARED_LEASE_NONE,
    SHARED_LEASE_HELD,
    /* Its run has been silent for SHARED_LEASE_MS. Any writer may take it, and until one does, a
     * renewal revives it. */
    SHARED_LEASE_LAPSED
};

enum {
    SHARED_LEASE_MS = 30000, /* It begins again after a failover of the controller. */
    SHARED_RENEWAL_MS = 5000,
    SHARED_ID_MAX_BYTES = 40,
    SHARED_LOGIN_MAX_BYTES = 255,
    SHARED_NAME_MAX_BYTES = 1024, /* Of an object, and of a principal. */
    SHARED_SUMMARY_MAX_BYTES = 4096,
    SHARED_NOTE_MAX_BYTES = 280, /* The summary of a note or a mute. */
    SHARED_LISTED_OBJECTS_MAX = 8,
    /* Sizes count the rows as they are stored, which is about twice the bytes of a request. An
     * entry counts as at least 1 KiB. */
    SHARED_ENTRY_MAX_BYTES = 2 << 20,
    SHARED_STORE_MAX_BYTES = 8 << 20,
    SHARED_ENTRIES_MAX = SHARED_STORE_MAX_BYTES >> 10
};

/* Returns how long an entry is kept after its last write. */
static inline int64_t shared_entry_lifetime_ms(int kind)
{
    return (kind == SHARED_CHANGE ? 30 : 90) * INT64_C(86400000);
}

/* An id has only ASCII letters, digits and dashes. */
static inline bool shared_entry_is_valid_id(struct wire_str id)
{
    return id.size > 0 && id.size <= SHARED_ID_MAX_BYTES &&
           ARRAY_ALL(c, id.data, id.size,
                     *c == '-' || (*c >= '0' && *c <= '9') || (*c >= 'a' && *c <= 'z') ||
                         (*c >= 'A' && *c <= 'Z'));
}
