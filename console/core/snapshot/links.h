/* The links between the nodes, as DescribeLinks reports them. A link is the path from one node to
 * the inter-broker or controller listener of another. It is *broken* if it fails although that
 * other node is running, so a node that is down has no broken links. */
#pragma once

#include "common/wire/link_state.h"
#include "console/core/snapshot/model.h"

struct model_link {
    int32_t from ROW(1);
    int32_t to ROW(2);
    bool is_controller ROW(3); /* The link leads to a controller listener. */
    bool is_broken;     /* model_derive() sets this and the next. */
    bool is_peer_down;
    bool is_slow; /* It works, but replication lags only between its ends (follower_lag.h). */
    enum link_state state ROW(5, FIELD_BOUNDED, .max = LINK_STATES - 1);
    const char *address ROW(4, FIELD_NAME, HASHED("address"));
    const char *message ROW(6);                  /* The error, or NULL. */
    int64_t probed_ms ROW(7, FIELD_TIME);        /* By the console's clock, or 0. */
    int64_t round_trip_us ROW(0, MODEL_UNKNOWN); /* This and the next may be MODEL_UNKNOWN. */
    /* How far the clock of `to` is ahead of that of `from`. */
    int64_t clock_offset_ms ROW(0, MODEL_UNKNOWN);
};

enum link_report_state { LINKS_UNREAD, LINKS_READ, LINKS_UNSUPPORTED, LINKS_DENIED, LINKS_FAILED };

/* The links that start at one node. Both lists are empty unless the state is LINKS_READ. */
struct link_report {
    int32_t node ROW(1);
    enum link_report_state state ROW(2, FIELD_BOUNDED, .max = LINKS_FAILED);
    /* When the node started, by the console's clock, or 0. */
    int64_t started_ms ROW(3, FIELD_TIME);
    struct model_link *problems ROW(4); /* All links whose state is not LINK_OK. */
    int problem_count;
    struct model_link *working; /* Complete only with MODEL_LINKS. Not recorded. */
    int working_count;
};

/* A node whose links have failed while it was down. Until it serves clients, it cannot tell the
 * console when it started, so the console notes when it first saw the node running again. */
struct node_return {
    int32_t node ROW(1);
    int64_t seen_ms ROW(2, FIELD_TIME); /* 0 while the node is down. */
};
enum { LINKS_MAX_RETURNS = 1024 };

#define FOR_EACH_LINK_PROBLEM(link, m)                                                             \
    FOR_EACH(link##_report, (m)->link_reports, (m)->link_report_count)                             \
        FOR_EACH_MUTABLE(link, link##_report->problems, link##_report->problem_count)

/* The functions that find something return NULL if there is none. Results borrow the snapshot. */
struct link_report *links_find_report(const struct model *m, int32_t node);
const struct model_link *links_find_broken(const struct model *m, int32_t from, int32_t to,
                                           bool is_controller);
/* Finds a broken link from an in-sync replica of `p` to the broker `leader`. */
const struct model_link *links_find_cut_follower(const struct model *m,
                                                 const struct model_partition *p, int32_t leader);
/* Returns true if the next probes will show whether the link works. */
bool links_is_undecided(const struct model_link *link);
bool links_any_undecided(const struct model *m);

/* Returns the name of the link's state, "slow" or "peer down". */
const char *links_state_text(const struct model_link *link);
/* Completes "node 3 ..." with the reason why its links are unknown, or returns NULL. */
const char *links_gap_text(const struct link_report *report);

/* Returns true if a link to some broker is broken or has just failed, so that moving leaders may
 * stall writes. */
bool links_any_broker_unreachable(const struct model *m);
