/* What the brokers report about their set-aside items (common/docs/repair.md). */
#pragma once

#include "common/wire/set_aside.h"
#include "console/core/snapshot/model.h"

/* An item as DescribeSetAside lists it. Unknown numbers are MODEL_NONE. */
struct set_aside_entry {
    /* A hash of the broker and the path, so two items may share it. */
    const char *id ROW(0, FIELD_NAME);
    int32_t broker;
    const char *log_dir ROW(0, FIELD_NAME);
    const char *name ROW(0, FIELD_NAME);
    enum set_aside_kind kind;
    enum set_aside_state state;
    const char *topic ROW(0, FIELD_NAME);
    struct uuid topic_id;
    int64_t partition;
    const char *owner ROW(0, FIELD_NAME);
    const char *reason ROW(0, FIELD_NAME);
    int64_t size_bytes;
    int64_t since_ms;
    int64_t expires_ms;
};

struct set_aside_tally {
    int64_t count ROW(1, FIELD_BOUNDED, .max = INT32_MAX);
    int64_t bytes ROW(2);
    bool has_adoptable ROW(4); /* `topic undelete --strays` may take some of the strays. */
    /* An internal topic whose strays it never takes, or NULL. */
    const char *unadoptable ROW(3, TOPIC);
};

/* One broker's report. A recording has only the tallies. */
struct set_aside_report {
    struct set_aside_tally unexplained ROW(1);
    struct set_aside_tally kept ROW(2); /* The other strays, and discarded records. */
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
