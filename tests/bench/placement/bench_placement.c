/* Measures the CPU time of each planning goal for 200 brokers and 1,000,000 replicas, whose sizes
 * range from 1 MB to 1 GB. Two brokers are empty, and every tenth disk is 90 % full.
 *
 * Usage: bench_placement [FILTER], which runs the rows whose name contains FILTER. */
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>

#include "tests/unit/placement/cluster_fixture.h"

enum { PARTITIONS = 333334, TARGET_SECONDS = 5 };

static const struct row {
    const char *name;
    enum placement_kind kind;
    int first; /* The goal names `count` brokers: `first`, `first + step`, and so on. */
    int step;
    int count;
} rows[] = {
    {"vacate one", PLACEMENT_VACATE, 1, 1, 1},
    {"vacate a third", PLACEMENT_VACATE, 0, 3, 67},
    {"repair racks", PLACEMENT_RACKS, 0, 0, 0},
    {"relieve disks", PLACEMENT_DISKS, 0, 0, 0},
    {"fill two", PLACEMENT_FILL, 198, 1, 2},
    {"rebalance", PLACEMENT_BYTES, 0, 0, 0},
    {"leaders", PLACEMENT_LEADERS, 0, 0, 0},
    {"move all topics", PLACEMENT_TOPICS, 10, 1, 190},
    {"add a replica to all", PLACEMENT_REPLICATION_FACTOR, 0, 0, 0},
    {"survive a third", PLACEMENT_SURVIVE, 0, 3, 67},
};

static struct fixture f;

static void build(int racks, int topic_size, bool ignores_racks)
{
    rng_seed(&f.rng, 1);
    fixture_build(&f, (struct shape){.brokers = MAX_BROKERS,
                                     .empty_brokers = 2,
                                     .racks = racks,
                                     .dirs = 1,
                                     .partitions = PARTITIONS,
                                     .topic_size = topic_size,
                                     .factor = 3,
                                     .size_doublings = 10,
                                     .ignores_racks = ignores_racks});
    for (int b = 0; b < MAX_BROKERS; b++) {
        struct placement_dir *d = &f.dirs[b][0];
        fixture_resize_dir(d, b % 10 == 0 ? -d->account.free_bytes / 9 * 10 : INT64_C(3) << 40);
    }
    for (int i = 0; i < PARTITIONS; i++) {
        f.partitions[i].selected = true;
        f.partitions[i].min_isr = 2;
    }
}

/* Returns false if the row misses the target. */
static bool measure(const struct row *row, int racks, int topic_size, const char *filter)
{
    char name[80];
    snprintf(name, sizeof name, "%s, %d racks, %d topics", row->name, racks,
             (PARTITIONS - 1) / topic_size + 1);
    if (strstr(name, filter) == NULL) {
        return true;
    }
    build(racks, topic_size, row->kind == PLACEMENT_RACKS || row->kind == PLACEMENT_SURVIVE);
    int32_t ids[MAX_BROKERS];
    for (int i = 0; i < row->count; i++) {
        ids[i] = row->first + i * row->step;
    }
    struct placement_goal goal = {row->kind, ids, row->count, .replication_factor = 4};
    clock_t start = clock();
    struct placement plan = placement_plan(&f.cluster, goal, &f.arena);
    double seconds = (double)(clock() - start) / CLOCKS_PER_SEC;
    printf("%-48s %5.2f s %7d changes %6d blocked\n", name, seconds, plan.count,
           plan.blocked_count);
    fflush(stdout);
    return seconds < TARGET_SECONDS;
}

int main(int argc, char **argv)
{
    const char *filter = argc > 1 ? argv[1] : "";
    bool met = true;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        met &= measure(&rows[i], 3, 100000, filter);
        met &= measure(&rows[i], 3, 3, filter);
        met &= measure(&rows[i], 20, 100, filter);
    }
    struct rusage usage;
    getrusage(RUSAGE_SELF, &usage);
    printf("peak memory, including the input: %ld MB\n", usage.ru_maxrss / 1024);
    arena_free(&f.arena);
    return !met;
}
