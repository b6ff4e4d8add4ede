/* Runs three or five voters under constant load and random faults: delays, connection resets,
 * network partitions, crashes, one wiped disk, restarts and resignations. After the faults end, the
 * quorum must commit again.
 *
 * BARNABAS_SEEDS sets the number of seeds, and BARNABAS_SEED the first seed. */
#include <stdlib.h>

#include "tests/unit/quorum/cluster_fixture.h"

enum { SEEDS = 200, ACTIONS = 40 };

static struct cluster cluster;

static struct stats {
    unsigned crashes;
    unsigned wipes;
    unsigned blackouts;
    unsigned partitions;
    unsigned resets;
    unsigned stops;
    unsigned resignations;
    unsigned elections;
    unsigned batches;
    unsigned written;
    unsigned loaded;
    uint64_t events;
} stats;

static uint64_t random_below(uint64_t bound)
{
    return rng_below(sim_rng(cluster.sim), bound);
}

static struct member *random_member(void)
{
    return &cluster.members[random_below((uint64_t)cluster.count)];
}

static int count_stopped(void)
{
    int count = 0;
    for (int i = 0; i < cluster.count; i++) {
        count += !cluster.members[i].up;
    }
    return count;
}

static void crash_one(bool wipe)
{
    static const enum sim_crash kinds[] = {SIM_KILL, SIM_POWER, SIM_POWER_CUT};
    struct member *member = random_below(2) == 0 ? cluster_leader(&cluster) : random_member();
    if (member == NULL || !member->up || (wipe && member->id > cluster.voters)) {
        return;
    }
    member_crash(member, wipe ? SIM_POWER : kinds[random_below(3)]);
    stats.crashes++;
    if (wipe) {
        member_wipe(member);
        stats.wipes++;
    }
}

static void partition_network(void)
{
    struct member *a = random_member();
    struct member *b = random_member();
    if (a == b) {
        sim_isolate(a->node, true);
    } else if (random_below(2) == 0) {
        sim_partition(a->node, b->node, true);
    } else {
        sim_block(a->node, b->node, true);
    }
    stats.partitions++;
}

static void slow_network(void)
{
    struct member *a = random_member();
    struct member *b = random_member();
    if (a != b) {
        int64_t max_us = (int64_t)(1000 << random_below(10));
        sim_path_set(a->node, b->node,
                     (struct sim_path){.delay_min_us = 50, .delay_max_us = max_us});
    }
}

/* All nodes lose power at once, so each may lose its unsynced writes. */
static void black_out(void)
{
    for (int i = 0; i < cluster.count; i++) {
        if (cluster.members[i].up) {
            member_crash(&cluster.members[i], SIM_POWER);
            stats.crashes++;
        }
    }
    for (int i = 0; i < cluster.count; i++) {
        if (random_below(4) > 0) {
            member_start(&cluster.members[i]);
        }
    }
    stats.blackouts++;
}

static void slow_disk(void)
{
    int64_t max_us = (int64_t)(500 << random_below(8));
    sim_disk_latency(random_member()->node, SIM_SYNC,
                     (struct sim_latency){.min_us = 50, .max_us = max_us});
}

static void restart_one(void)
{
    for (int i = 0; i < cluster.count; i++) {
        struct member *member = &cluster.members[(i + (int)random_below(7)) % cluster.count];
        if (!member->up) {
            member_start(member);
            return;
        }
    }
}

static void inject_fault(bool *wiped)
{
    struct member *member = random_member();
    switch (random_below(14)) {
    case 0:
    case 1:
        crash_one(false);
        break;
    case 2:
        if (!*wiped && count_stopped() == 0 && cluster_all_can_vote(&cluster) &&
            cluster.committed_end > 0) {
            crash_one(true);
            *wiped = stats.wipes > 0 && count_stopped() > 0;
        }
        break;
    case 3:
    case 4:
        partition_network();
        break;
    case 5:
        cluster_heal(&cluster);
        break;
    case 6:
        sim_reset(member->node, random_member()->node);
        stats.resets++;
        break;
    case 7:
        slow_network();
        break;
    case 8:
        member = cluster_leader(&cluster);
        if (member != NULL && random_below(2) == 0) {
            quorum_resign(member->quorum, member->active_epoch, "injected by the test");
            stats.resignations++;
        }
        break;
    case 9:
        if (member->up && member->opened && random_below(2) == 0) {
            member_close(member);
            stats.stops++;
        }
        break;
    case 10:
        black_out();
        break;
    case 11:
        slow_disk();
        break;
    default:
        restart_one();
    }
}

/* Picks random snapshot settings. Most runs write snapshots often and delete the log prefix. */
static void randomize_snapshot_config(void)
{
    if (random_below(4) == 0) {
        return;
    }
    cluster.snapshot_bytes = 200 + (int64_t)random_below(3000);
    cluster.snapshot_chunk_bytes = random_below(2) == 0 ? 100 + (int32_t)random_below(900) : 0;
    cluster.segment_bytes = random_below(2) == 0 ? 300 + (int32_t)random_below(3000) : 0;
    if (random_below(4) > 0) {
        cluster.retention_bytes = (int64_t)random_below(5000);
    }
    if (random_below(4) == 0) {
        cluster.retention_ms = (int64_t)random_below(3000);
    }
}

static void run_seed(uint64_t seed)
{
    int voters = seed % 3 == 2 ? 5 : 3;
    cluster_init(&cluster, seed, voters, seed % 4 == 0 ? 1 : 0);
    cluster.load = true;
    randomize_snapshot_config();
    bool wiped = false;
    for (int i = 0; i < cluster.count; i++) {
        member_start(&cluster.members[i]);
        cluster_run(&cluster, NULL, (int64_t)random_below(50));
    }
    /* With even seeds, the faults start only after the first commit. */
    if (seed % 2 == 0) {
        cluster_expect_progress(&cluster, 20000);
    }
    for (int i = 0; i < ACTIONS; i++) {
        inject_fault(&wiped);
        cluster_run(&cluster, NULL, (int64_t)random_below(random_below(4) == 0 ? 4000 : 600));
    }
    cluster_heal(&cluster);
    for (int i = 0; i < cluster.count; i++) {
        if (!cluster.members[i].up) {
            member_start(&cluster.members[i]);
        }
    }
    cluster_expect_progress(&cluster, 40000);
    stats.elections += cluster.elections;
    stats.written += cluster.snapshots_written;
    stats.loaded += cluster.snapshots_loaded;
    stats.batches += (unsigned)cluster.committed_count;
    stats.events += sim_events(cluster.sim);
    cluster_destroy(&cluster);
}

static void committed_records_survive_random_faults(void **state)
{
    (void)state;
    const char *seed_count = getenv("BARNABAS_SEEDS");
    uint64_t seeds = seed_count != NULL ? strtoull(seed_count, NULL, 10) : SEEDS;
    const char *from = getenv("BARNABAS_SEED");
    uint64_t first = from != NULL ? strtoull(from, NULL, 10) : 1;
    for (uint64_t seed = first; seed < first + seeds; seed++) {
        if (from != NULL) {
            print_message("seed %llu\n", (unsigned long long)seed);
        }
        run_seed(seed);
    }
    print_message("%llu seeds: %llu events, %u elections, %u batches committed, %u crashes, %u "
                  "wiped disks, %u blackouts, %u network partitions, %u resets, %u clean stops, %u "
                  "resignations, %u snapshots written, %u loaded\n",
                  (unsigned long long)seeds, (unsigned long long)stats.events, stats.elections,
                  stats.batches, stats.crashes, stats.wipes, stats.blackouts, stats.partitions,
                  stats.resets, stats.stops, stats.resignations, stats.written, stats.loaded);
    assert_true(seeds < 100 || (stats.written > 1000 && stats.loaded > 200));
    assert_true(seeds < 100 || (stats.wipes > 10 && stats.crashes > 100 && stats.partitions > 100));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(committed_records_survive_random_faults),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
