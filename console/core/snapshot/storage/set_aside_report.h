/* What the brokers report about their set-aside items (broker/docs/repair.md). */
#pragma once

#include "common/wire/set_aside.h"
#include "console/core/snapshot/model.h"

/* An item as DescribeSetAside lists it. Unknown numbers are MODEL_NONE. */
struct set_aside_entry {
    const char *id; /* A hash of the broker and the path, so two items may share it. */
    int32_t broker;
    const char *log_dir;
    const char *name;
    enum set_aside_kind kind;
    enum set_aside_state state;
    const char *topic;
    struct uuid topic_id;
    int64_t partition;
    const char *owner;
    const char *reason;
    int64_t size_bytes;
    int64_t since_ms;
    int64_t expires_ms;
};

struct set_aside_tally {
    int64_t count;
    int64_t bytes;
    bool has_adoptable;      /* `topic undelete --strays` may take some of the strays. */
    const char *unadoptable; /* An internal topic whose strays it never takes, or NULL. */
};

/* One broker's report. A recording has only the tallies. */
struct set_aside_report {
    struct set_aside_tally unexplained;
    struct set_aside_tally kept;   /* The other strays, and discarded records. */
    struct set_aside_entry *items; /* Only while the scope has MODEL_SET_ASIDE. */
    int item_count;
    struct set_aside_entry *deleted; /* Files that wait for a long file.delete.delay.ms. */
    int deleted_count;
    int64_t requested_ms; /* When the first page was requested. */
    int page_count;
    bool is_listed; /* No further page of items will arrive. */
    bool is_truncated;
    bool is_measured;
    int32_t offline_dirs;
    const char *error; /* Follows "broker N", or is NULL. */
};

/* Returns an empty report if the broker is NULL, is down or has sent none. */
const struct set_aside_report *set_aside_report_of(const struct model_broker *b);
/* Returns why the broker may have unlisted items, as a phrase that follows "broker N", or NULL. */
const char *set_aside_report_gap(const struct model *m, const struct model_broker *b);
