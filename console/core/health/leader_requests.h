/* Recognizes the audit lines that make up a planned move of leaders. They have no kind of their own
 * in a node's history or in a recording, so their text identifies them. */
#pragma once

#include "console/core/snapshot/timeline.h"

enum leader_request_type {
    LEADER_REQUEST_NONE,
    LEADER_REQUEST_EVACUATION,  /* The maintenance mark that precedes a reordering. */
    LEADER_REQUEST_PREPARATION, /* The end of that mark, or a new order of the same replicas. */
    LEADER_REQUEST_ELECTION,    /* Any but an unclean one. */
    /* After these, the controller moves the leaders without a request for each. */
    LEADER_REQUEST_HAND_OFF,
    LEADER_REQUEST_HAND_BACK
};

struct leader_request {
    enum leader_request_type type;
    int32_t broker; /* The intended leader, or the broker of the mark. */
    char user[128]; /* Such as "alice". */
};

/* Returns a zeroed struct for any other event. */
struct leader_request leader_request_of(const struct model_event *e);
