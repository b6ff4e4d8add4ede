/* Adds and removes voters under random faults: connection resets, network partitions, crashes,
 * power loss, wiped disks and resignations. A voter with a wiped disk is removed before any other
 * change. After the faults end, the quorum must commit again.
 *
 * BARNABAS_SEEDS sets the number of seeds, and BARNABAS_SEED the first seed. */
#include <stdlib.h>

#include "common/wire/kafka_error.h"
#include "tests/unit/quorum/cluster_fixture_voters.h"

enum { SEEDS = 24, ACTIONS = 60, OTHERS = 3 };

static struct cluster cluster;
static struct voter_change request;

static struct stats {
    unsigned requested;
    unsigned granted;
    unsigned changes;
    unsigned wipes;
    unsigned crashes;
    unsigned partitions;
    unsigned elections;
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

static void crash(struct member *member)
{
    static const enum sim_crash kinds[] = {SIM_KILL, SIM_POWER, SIM_POWER_CUT};
    if (member != NULL && member->up) {
        member_crash(member, kinds[random_below(3)]);
        stats.crashes++;
    }
}

static void black_out(void)
{
    for (int i = 0; i < cluster.count; i++) {
        crash(&cluster.members[i]);
    }
    for (int i = 0; i < cluster.count; i++) {
        if (random_below(4) > 0) {
            member_start(&cluster.members[i]);
        }
    }
}

static void restart_one(void)
{
    struct member *member = random_member();
    if (!member->up) {
        member_start(member);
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

/* Wipes a random node's disk, but only if the quorum can survive it: there are at least three
 * voters, none is already wiped, and no voter change is in progress. */
static void wipe_one(void)
{
    struct member *leader = cluster_leader(&cluster);
    struct member *member = random_member();
    const struct quorum_voter *dead = NULL;
    if (leader == NULL || member == leader ||
        cluster_count_wiped_voters(&cluster, leader, &dead) > 0 ||
        quorum_voters(leader->quorum)->count != cluster.committed_voters.count ||
        cluster.committed_voters.count < 3) {
        return;
    }
    for (int i = 0; i < cluster.count; i++) { /* every node must have the latest voter set */
        const struct member *other = &cluster.members[i];
        if (!other->up || other->quorum == NULL || quorum_log(other->quorum) == NULL ||
            other->durable <= cluster.committed_voters.offset) {
            return;
        }
    }
    member_crash(member, SIM_POWER);
    member_wipe(member);
    stats.wipes++;
}

static void request_voter_change(void)
{
    struct member *leader = cluster_leader(&cluster);
    struct member *member = random_member();
    const struct quorum_voter *dead = NULL;
    if (leader == NULL || leader->closing) {
        return;
    }
    if (random_below(3) == 0) { /* sometimes pick a leader that may be stale */
        for (int i = 0; i < cluster.count; i++) {
            leader = cluster.members[i].up && cluster.members[i].active_epoch >= 0
                         ? &cluster.members[i]
                         : leader;
        }
    }
    stats.requested++;
    if (cluster_count_wiped_voters(&cluster, leader, &dead) > 0) {
        cluster_remove_voter(&request, leader, dead->id, dead->directory_id);
    } else if (cluster_is_voter(leader, member)) {
        cluster_remove_voter(&request, leader, member->id, member->meta.directory_id);
    } else if (member->up && !uuid_is_zero(&member->meta.directory_id)) {
        cluster_add_voter(&request, leader, member);
    }
}

static void run_random_action(void)
{
    struct member *member = random_member();
    stats.granted += !request.in_flight && request.call.done != NULL && request.error == KAFKA_NONE;
    switch (random_below(14)) {
    case 0:
        crash(cluster_leader(&cluster));
        break;
    case 1:
        crash(member);
        break;
    case 2:
        wipe_one();
        break;
    case 3:
        partition_network();
        break;
    case 4:
    case 5:
        cluster_heal(&cluster);
        break;
    case 6:
        sim_reset(member->node, random_member()->node);
        break;
    case 7:
        member = cluster_leader(&cluster);
        if (member != NULL && random_below(2) == 0) {
            quorum_resign(member->quorum, member->active_epoch, "injected by the test");
        }
        break;
    case 8:
        if (random_below(3) == 0) {
            black_out();
        }
        break;
    case 9:
    case 10:
        restart_one();
        break;
    default:
        request_voter_change();
    }
}

static void randomize_snapshot_config(void)
{
    cluster.snapshot_bytes = random_below(3) == 0 ? 0 : 200 + (int64_t)random_below(3000);
    cluster.segment_bytes = random_below(2) == 0 ? 0 : 2000 + (int32_t)random_below(3000);
    cluster.retention_bytes = random_below(3) == 0 ? -1 : (int64_t)random_below(5000);
}

/* Removes any remaining voter whose disk was wiped, and checks that the quorum can commit. */
static void repair(void)
{
    const struct quorum_voter *dead = NULL;
    for (int i = 0; i < 40; i++) {
        struct member *leader = cluster_leader(&cluster);
        if (leader == NULL || cluster_count_wiped_voters(&cluster, leader, &dead) == 0) {
            cluster_expect_progress(&cluster, 40000);
            leader = cluster_leader(&cluster);
            if (cluster_count_wiped_voters(&cluster, leader, &dead) == 0) {
                return;
            }
        }
        cluster_remove_voter(&request, leader, dead->id, dead->directory_id);
        (void)cluster_await_change(&cluster, &request, 10000);
        cluster_run(&cluster, NULL, 500);
    }
    fail_msg("a voter whose disk is lost could not be removed");
}

static void run_seed(uint64_t seed)
{
    cluster_init_dynamic(&cluster, seed, seed % 3 == 0 ? 1 : 3, OTHERS);
    cluster.load = true;
    cluster.auto_join = false;
    memset(&request, 0, sizeof request);
    randomize_snapshot_config();
    for (int i = 0; i < cluster.count; i++) {
        member_start(&cluster.members[i]);
        cluster_run(&cluster, NULL, (int64_t)random_below(50));
    }
    cluster_expect_progress(&cluster, 30000);
    for (int i = 0; i < ACTIONS; i++) {
        run_random_action();
        cluster_run(&cluster, NULL, (int64_t)random_below(random_below(4) == 0 ? 4000 : 600));
    }
    cluster_heal(&cluster);
    for (int i = 0; i < cluster.count; i++) {
        if (!cluster.members[i].up) {
            member_start(&cluster.members[i]);
        }
    }
    cluster_expect_progress(&cluster, 60000);
    repair();
    stats.elections += cluster.elections;
    stats.changes += cluster.voter_changes;
    stats.events += sim_events(cluster.sim);
    voter_change_reset(&request);
    cluster_destroy(&cluster);
}

static void voter_changes_are_safe_under_random_faults(void **state)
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
    print_message("%llu seeds: %llu events, %u elections, %u voter changes requested, %u "
                  "committed, %u wiped disks, %u crashes, %u network partitions\n",
                  (unsigned long long)seeds, (unsigned long long)stats.events, stats.elections,
                  stats.requested, stats.changes, stats.wipes, stats.crashes, stats.partitions);
    assert_true(seeds < 24 || (stats.changes > 50 && stats.wipes > 1 && stats.elections > 80));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(voter_changes_are_safe_under_random_faults),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
