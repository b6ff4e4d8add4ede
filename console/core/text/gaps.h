/* Finds what a listing lacks. Data is *incomplete* if the cluster failed to supply it, and *not
 * checked* if the server does not offer it or the user may not read it. */
#pragma once

#include "console/base/text_format.h"
#include "console/core/snapshot/model.h"

/* The objects whose values a listing shows. */
enum gap_need {
    NEEDS_PARTITIONS = 1 << 0,
    NEEDS_GROUPS = 1 << 1,
    /* A response from each unfenced broker. The listing itself shows which brokers are down. */
    NEEDS_LIVE_BROKERS = 1 << 2,
    NEEDS_REPLICAS = 1 << 3, /* A response from each broker that has replicas. */
    NEEDS_ALL_BROKERS = 1 << 4,
    NEEDS_DAMAGE = 1 << 5,
    NEEDS_CLIENTS = 1 << 6,
    NEEDS_HISTORY = 1 << 7
};

struct gap_scope {
    unsigned parts; /* One bit per enum model_part_id. */
    unsigned needs; /* Of enum gap_need. */
    /* If one of these is set, failures that do not affect that object are no gaps. */
    const char *topic;
    const char *group;
    int32_t broker;    /* Or MODEL_NO_BROKER. */
    int64_t from_ms;   /* For NEEDS_HISTORY: the start of the listing, or 0. */
    bool selects_user; /* For NEEDS_HISTORY. */
};

enum gap_kind { GAP_INCOMPLETE, GAP_NOT_CHECKED, GAP_KINDS };
enum { GAP_MAX_NAMED = 5 };

struct gaps {
    int counts[GAP_KINDS];
    /* The first reasons, separated by "; ". They are sanitized. */
    char texts[GAP_KINDS][(GAP_MAX_NAMED + 1) * TEXT_MAX];
};

struct gaps gaps_find(const struct model *m, const struct gap_scope *scope);
