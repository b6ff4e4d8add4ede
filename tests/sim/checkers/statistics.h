/* Checks that a reader of DescribeStatistics misses no change: a replica or a group whose reported
 * values differ from those of the last pass must be part of the next one. */
#pragma once

#include "broker/metrics/change_table.h"
#include "tests/sim/simulation.h"

/* A reader of one change table, which remembers a hash of each slot's values. */
struct change_mirror {
    struct change_cursor cursor;
    uint64_t *hashes;
    int32_t count;
};

/* The state for one server. Zero it to begin. */
struct statistics_checker {
    int incarnation;
    struct change_mirror replicas;
    struct change_mirror groups;
};

void statistics_check(struct statistics_checker *checker, const struct server *server);
void statistics_checker_free(struct statistics_checker *checker);
