/* What a mirror knows about the offsets of each group. Event-loop thread only; no I/O. */
#pragma once

#include "common/base/arena.h"
#include "common/base/prelude.h"

struct mirror;

/* In the order of severity. */
enum mirror_group_state {
    MIRROR_GROUP_COPIED,
    MIRROR_GROUP_MOVED, /* It keeps offsets of its own on the destination, which is no fault. */
    MIRROR_GROUP_HELD,  /* Newer offsets wait for a partition. Under load, brief waits are usual. */
    MIRROR_GROUP_DENIED, /* The source refuses to describe it, so its topics may be unknown. */
    MIRROR_GROUP_FAILING /* Its offsets cannot be read or committed. */
};

enum hold_cause {
    HOLD_LAG,
    HOLD_FIRST_COPY,
    HOLD_TRANSACTION,
    HOLD_STOPPED /* Only an operator can end it. */
};

struct mirror_group_facts {
    const char *name;
    enum mirror_group_state state;
    bool has_copy; /* This process has seen that the destination had all of its offsets. */
    /* The destination has what the group had committed this long ago. Without has_copy, it is the
     * time since the mirror first saw the group, or saw that the destination had lost the copy. */
    int64_t age_ms;
    struct {
        const char **items;
        int32_t count;
    } topics;                 /* The mirrored topics in which it has offsets. */
    const char *holder_topic; /* With the next, what a held group waits for; else NULL and -1. */
    int32_t holder_partition;
    enum hold_cause hold_cause;
    bool has_stored_copy; /* The destination has offsets of it, however old they are. */
    const char *text;     /* The cause and the remedy, or "" for the first two states. */
};

struct mirror_groups_facts {
    struct mirror_group_facts *items; /* By falling severity, and then by falling age. */
    int32_t count;
};

/* Describes the groups that have offsets in the mirrored topics, or that cannot be read. The texts
 * are valid until the loop runs again. */
struct mirror_groups_facts mirror_group_facts(const struct mirror *m, struct arena *arena);
