/* Decides from the responses to DescribeQuorum which voters of the metadata quorum work. */
#pragma once

#include "common/base/guides.h"
#include "console/core/snapshot/model.h"

/* Returns true if the voter is the quorum leader or has recently fetched from it. */
bool model_voter_is_active(const struct model *m, const struct model_voter *v);
/* These test a voter other than the leader: whether it has stopped fetching, and whether it fetches
 * but does not catch up. */
bool model_voter_is_unresponsive(const struct model *m, const struct model_voter *v);
bool model_voter_is_behind(const struct model *m, const struct model_voter *v);
/* A stricter test for deciding whether another voter may stop: a node that has just died still
 * counts as active for some seconds. Returns false for an observer. */
bool model_voter_is_dependable(const struct model *m, const struct model_voter *v);

struct model_voters {
    int all;
    int active;
    int unreachable; /* Voters that are also brokers, and are down or unresponsive as such. */
};

struct model_voters model_count_voters(const struct model *m);
/* Returns true if removing `node` would leave two voters, which tolerate no failure. */
bool model_voter_is_one_of_three(const struct model *m, int32_t node);

#define VOTERS_TWO_REFUSAL                                                                         \
    "two voters would remain, which tolerate no failure. First add one (" GUIDE_LIVE_HOST          \
    "), or pass --allow-two-voters"
