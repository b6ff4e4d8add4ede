/* A mutable cluster for the planner's tests and benchmark. A broker's id is its index. */
#pragma once

#include "common/placement/placement.h"
#include "tests/support/rng.h"

enum { MAX_BROKERS = 200, MAX_DIRS = 3, MAX_REPLICAS = 4, THRESHOLD = 80, RESERVE = 5 };

struct shape {
    int brokers;
    int empty_brokers; /* That many of the last brokers have no replicas. */
    int racks;
    int dirs;
    int partitions;
    int topic_size;
    int factor;
    int size_doublings; /* Sizes range from 1 MB to this many doublings of it. */
    bool ignores_racks;
};

struct fixture {
    struct arena arena;
    struct rng rng;
    struct placement_cluster cluster;
    struct placement_broker brokers[MAX_BROKERS];
    struct placement_dir dirs[MAX_BROKERS][MAX_DIRS];
    struct placement_partition *partitions;
    struct placement_replica (*replicas)[MAX_REPLICAS];
};

/* Frees the previous cluster, and places replicas at random on disks of unknown size. */
void fixture_build(struct fixture *f, struct shape s);
int fixture_between(struct fixture *f, int low, int high);
/* Sets the size of a directory, and keeps the bytes that it holds. */
void fixture_resize_dir(struct placement_dir *d, int64_t total_bytes);
void fixture_kill(struct fixture *f, int broker);
