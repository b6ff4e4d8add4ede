/* Compares the short path of a Fetch check with the full one (broker/api/fetch/fetch_check.h).
 * A program links with --wrap=fetch_check_partition, and calls this from its wrapper. */
#pragma once

#include "broker/api/fetch/fetch_check.h"

__typeof__(fetch_check_partition) __real_fetch_check_partition, __wrap_fetch_check_partition;

struct fetch_comparison {
    bool is_readable;  /* The result of the real check. */
    bool kept_replica; /* The partition's lookup was still valid. */
    /* The first field in which the full check has another result, or NULL. */
    const char *difference;
};

/* Runs the real check. If that could take the short path, also checks a copy of the partition on
 * the full path, without recording a follower's offset again. */
struct fetch_comparison fetch_compare_paths(struct fetch_checker *checker, struct fetch_part *part);
