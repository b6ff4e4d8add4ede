/* Directed tests of the planner's rules, and property tests on random clusters with faults.
 * PLACEMENT_SEEDS sets the number of clusters. test_console_placement.c checks the balance. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include "tests/support/test_main.h"
#include "tests/unit/placement/cluster_fixture.h"

#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fail_msg("seed %d: %s", seed, #condition);                                             \
        }                                                                                          \
    } while (0)

static struct fixture f;
static int seed;

/* Builds a broker for each letter of `racks` ('-' for none), with an empty disk of 100 bytes. */
static void build(const char *racks)
{
    fixture_build(
        &f, (struct shape){
                .brokers = (int)strlen(racks), .dirs = 1, .partitions = 64, .topic_size = 64});
    f.cluster.partition_count = 0;
    for (int b = 0; racks[b] != '\0'; b++) {
        f.brokers[b].rack = racks[b] == '-' ? NULL : arena_printf(&f.arena, "%c", racks[b]);
        fixture_resize_dir(&f.dirs[b][0], 100);
        fixture_resize_dir(&f.dirs[b][1], 100);
    }
}

/* Adds a partition with a replica for each digit. */
static struct placement_partition *add(const char *replicas, int64_t bytes)
{
    int i = f.cluster.partition_count++;
    struct placement_partition *p = &f.partitions[i];
    p->leader = replicas[0] - '0';
    p->size_bytes = bytes;
    for (const char *c = replicas; *c != '\0'; c++) {
        f.replicas[i][p->replica_count++] = (struct placement_replica){*c - '0', .in_sync = true};
        f.dirs[*c - '0'][0].account.free_bytes -= bytes < 0 || bytes > 100 ? 0 : bytes;
    }
    return p;
}

static struct placement_goal goal_of(enum placement_kind kind, const char *brokers)
{
    int32_t *ids = arena_array(&f.arena, strlen(brokers) + 1, sizeof *ids);
    for (int i = 0; brokers[i] != '\0'; i++) {
        ids[i] = brokers[i] - '0';
    }
    return (struct placement_goal){kind, ids, .broker_count = (int)strlen(brokers)};
}

static bool contains(const int32_t *ids, int count, int32_t id)
{
    bool found = false;
    for (int i = 0; i < count; i++) {
        found |= ids[i] == id;
    }
    return found;
}

/* Returns "PARTITION:RULE>SORTED_REPLICAS" for each change, then "PARTITION!CAUSE@BROKER". */
static const char *describe(struct placement_goal goal)
{
    static const char *const kinds[] = {"drain", "rack", "disk", "fill", "balance"};
    static const char *const causes[] = {"",     "moving", "offline", "invalid", "broker",
                                         "rack", "pinned", "space",   "data"};
    struct placement plan = placement_plan(&f.cluster, goal, &f.arena);
    const char *text = "";
    for (const struct placement_change *c = plan.changes; c < plan.changes + plan.count; c++) {
        text = arena_printf(&f.arena, "%s %d:%s>", text, c->partition,
                            c->deferred           ? "later"
                            : c->restores_replica ? "restore"
                                                  : kinds[goal.kind]);
        for (int b = 0; b < f.cluster.broker_count; b++) {
            if (contains(c->replicas, c->replica_count, b)) {
                text = arena_printf(&f.arena, "%s%d", text, b);
            }
        }
    }
    for (int i = 0; i < plan.blocked_count; i++) {
        struct placement_blocked b = plan.blocked[i];
        text = arena_printf(&f.arena, "%s %d!%s@%d", text, b.partition, causes[b.cause], b.broker);
    }
    return text + (text[0] == ' ');
}

#define EXPECT(kind, brokers, text)                                                                \
    assert_string_equal(describe(goal_of(PLACEMENT_##kind, brokers)), text)

static void test_fewest_copies_are_restored_first(void **state)
{
    (void)state;
    build("-----");
    add("023", 20);
    add("012", 10);
    add("234", 10);
    fixture_kill(&f, 0);
    fixture_kill(&f, 1);
    EXPECT(VACATE, "01", "1:restore>234 0:restore>234");
    f.brokers[3].cordoned = true;
    f.dirs[4][0].account.free_bytes = 25;
    EXPECT(VACATE, "01", "1:restore>124 1!broker@1 0!space@0");
}

static void test_replacing_a_follower_keeps_the_leader(UNUSED void **state)
{
    build("----");
    for (int i = 0; i < 6; i++) {
        add("012", 1);
    }
    struct placement plan = placement_plan(&f.cluster, goal_of(PLACEMENT_VACATE, "2"), &f.arena);
    assert_int_equal(plan.count, 6);
    assert_true(ARRAY_ALL(c, plan.changes, plan.count, c->leader == 0 && c->replicas[0] == 0));
}

static void test_an_evacuated_broker_stays_the_preferred_replica(UNUSED void **state)
{
    build("----");
    f.brokers[0].evacuated = f.brokers[0].cordoned = true;
    add("012", 1);
    add("201", 1);
    struct placement plan = placement_plan(&f.cluster, goal_of(PLACEMENT_VACATE, "2"), &f.arena);
    assert_int_equal(plan.count, 2);
    assert_true(
        ARRAY_ALL(c, plan.changes, plan.count, (c->replicas[0] == 0) == (c->partition == 0)));
}

static void test_failed_directory(void **state)
{
    (void)state;
    build("abab");
    add("10", 10);
    add("10", 10);
    f.replicas[1][1] = (struct placement_replica){0, -1, .lost = true};
    EXPECT(VACATE, "", "1:restore>12");
}

static void test_only_a_lost_copy_may_exceed_the_threshold(void **state)
{
    (void)state;
    build("---");
    add("01", 10);
    f.dirs[2][0].account.free_bytes = 30;
    EXPECT(VACATE, "0", "0:drain>12");
    f.dirs[2][0].account.free_bytes = 29;
    EXPECT(VACATE, "0", "0!space@0");
    EXPECT(FILL, "2", "-1!space@2");
    fixture_kill(&f, 0);
    f.dirs[2][0].account.free_bytes = 15;
    EXPECT(VACATE, "0", "0:restore>12");
    f.dirs[2][0].account.free_bytes = 14;
    EXPECT(VACATE, "0", "0!space@0");
}

static void test_space_is_reserved(void **state)
{
    (void)state;
    build("---");
    f.brokers[0].cordoned = f.brokers[1].cordoned = true;
    struct placement_partition *p = add("0", 30);
    add("1", 60);
    EXPECT(VACATE, "0", "0:drain>2");
    p->bytes_per_second = 1;
    EXPECT(VACATE, "0", "0!space@0");
    p->bytes_per_second = 0;

    struct placement earlier = placement_plan(&f.cluster, goal_of(PLACEMENT_VACATE, "1"), &f.arena);
    struct placement_goal goal = goal_of(PLACEMENT_VACATE, "01");
    goal.earlier = &earlier;
    goal.earlier_count = 1;
    assert_string_equal(describe(goal), "0!space@0 1!moving@1");

    f.replicas[1][f.partitions[1].replica_count++] = (struct placement_replica){2, .adding = true};
    EXPECT(VACATE, "01", "0!space@0 1!moving@1");
    p->size_bytes = -1;
    EXPECT(VACATE, "0", "0!space@0");
}

static void test_several_directories(void **state)
{
    (void)state;
    build("--");
    add("0", 30);
    add("0", 30);
    f.brokers[1].dir_count = 2;
    f.dirs[1][1].account.free_bytes = 60;
    EXPECT(VACATE, "0", "0:drain>1 1:later>1");
    f.dirs[1][1].account.free_bytes = 40;
    EXPECT(VACATE, "0", "0!space@0 1!space@0");
    f.dirs[1][1].cordoned = true;
    EXPECT(VACATE, "0", "0:drain>1 1:drain>1");
}

static void test_partitions_that_must_stay(void **state)
{
    (void)state;
    build("---");
    add("01", 1)->leader = -1;
    add("01", 1)->pinned = true;
    add("019", 1);
    add("010", 1);
    add("01", INT64_MAX)->bytes_per_second = INT64_MAX;
    add("", INT64_MAX);
    EXPECT(VACATE, "08", "0!offline@0 1!pinned@0 2!invalid@0 3!invalid@0 4!space@0");
    EXPECT(BYTES, "", "");
    build("");
    for (enum placement_kind kind = 0; kind <= PLACEMENT_SURVIVE; kind++) {
        assert_string_equal(describe(goal_of(kind, "0")), "");
    }
}

static void test_rack_repair(void **state)
{
    (void)state;
    build("aabc-a");
    add("012", 10);
    add("015", 10);
    add("024", 10);
    EXPECT(RACKS, "", "0:rack>123 1:rack>235");
    f.dirs[3][0].account.free_bytes = 25;
    EXPECT(RACKS, "", "1:rack>125 0!space@0 1!space@1");
    fixture_kill(&f, 3);
    EXPECT(RACKS, "", "1:rack>125");
}

/* Source: common/docs/operations.md. */
static void test_moves_use_the_account(void **state)
{
    (void)state;
    build("--");
    add("0", 30);
    struct disk_account *account = &f.dirs[1][0].account;
    *account = (struct disk_account){100, .free_bytes = 10, .reclaimable_bytes = 50, .volume = 1};
    EXPECT(VACATE, "0", "0:drain>1");
    assert_true(disk_account_spare_bytes(account, DISK_WORK_RESTORE, DISK_START_PERCENT) == 4);
    account->promised_bytes = 20;
    EXPECT(VACATE, "0", "0!space@0");
    assert_int_equal(disk_account_full_in_ms(account), -1);
    account->growth_bytes_per_hour = 20;
    assert_int_equal(disk_account_full_in_ms(account), 2 * 3600 * 1000);
    account->reassigned_bytes = 20; /* The planner sees reassignments in the partitions. */
    EXPECT(VACATE, "0", "0:drain>1");

    add("0", 30);
    f.brokers[1].dir_count = 2;
    f.dirs[1][1].account = *account;
    EXPECT(VACATE, "0", "0:drain>1 1!space@0");
}

static void test_a_partial_fill_is_blocked(void **state)
{
    (void)state;
    build("--");
    for (int i = 0; i < 6; i++) {
        add("0", 10);
    }
    f.dirs[1][0].account.free_bytes = 40;
    EXPECT(FILL, "1", "0:fill>1 -1!space@1");
    f.dirs[1][0].account.free_bytes = 55;
    EXPECT(FILL, "1", "0:fill>1 1:fill>1 2:fill>1");
}

/* `is_striped` replaces the random replicas with those that a controller gives new topics. */
static void check_fill_of_leaders(struct shape s, bool is_striped)
{
    fixture_build(&f, s);
    int filled = s.brokers - 1;
    for (int i = 0; is_striped && i < s.partitions; i++) {
        for (int k = 0; k < s.factor; k++) {
            f.replicas[i][k].broker = (i + k) % filled;
        }
        f.partitions[i].leader = i % filled;
    }
    struct placement plan = placement_plan(
        &f.cluster, (struct placement_goal){PLACEMENT_FILL, &filled, .broker_count = 1}, &f.arena);
    int gained = ARRAY_SUM(int, c, plan.changes, plan.count, c->leader == filled);
    int changed =
        ARRAY_SUM(int, c, plan.changes, plan.count, c->leader != f.partitions[c->partition].leader);
    int share = s.partitions / s.brokers;
    assert_int_equal(changed, gained);
    assert_in_range(gained, share - 1, share + 1);
}

/* Release 0.13.0 changed 150 of 277 leaders to give a fourth broker its 70. */
static void test_a_fill_changes_only_the_leaders_that_it_takes(UNUSED void **state)
{
    rng_seed(&f.rng, 1);
    for (int variant = 0; variant < 96; variant++) {
        static const int topic_sizes[] = {1, 6, 50, 277};
        check_fill_of_leaders((struct shape){.brokers = 4 + variant / 32,
                                             .empty_brokers = 1,
                                             .dirs = 1,
                                             .partitions = 277,
                                             .topic_size = topic_sizes[variant % 4],
                                             .factor = 2 + variant / 4 % 2,
                                             .size_doublings = variant / 8 % 2},
                              variant / 16 % 2 == 0);
    }
}

static void test_disk_relief(void **state)
{
    (void)state;
    build("abab");
    add("0", 60);
    add("01", 4);
    add("01", 3);
    add("01", 2);
    f.dirs[0][0].account.free_bytes = 20;
    EXPECT(DISKS, "", "");
    f.dirs[0][0].account.free_bytes = 19;
    EXPECT(DISKS, "", "1:disk>12 2:disk>12");
    f.dirs[2][0].account.free_bytes = 26;
    EXPECT(DISKS, "", "0:disk>3");
    f.partitions[0].pinned = true;
    EXPECT(DISKS, "", "-1!space@0");
    f.replicas[0][0].removing = true;
    EXPECT(DISKS, "", "");
    f.replicas[0][0].removing = false;
    f.dirs[2][0].account.free_bytes = 100;
    f.dirs[0][0] = (struct placement_dir){{100, .free_bytes = 22}, .relieving = true};
    f.dirs[3][0].account.free_bytes = 10;
    EXPECT(DISKS, "", "1:disk>12 -1!data@3");
}

static int between(int low, int high)
{
    return fixture_between(&f, low, high);
}

/* Returns the number of pairs of replicas that share a rack. */
static int count_rack_pairs(const struct placement_partition *p)
{
    int pairs = 0;
    for (int i = 0; i < p->replica_count; i++) {
        for (int k = 0; k < i; k++) {
            const char *a = f.brokers[p->replicas[i].broker].rack;
            const char *b = f.brokers[p->replicas[k].broker].rack;
            CHECK(p->replicas[i].broker != p->replicas[k].broker);
            pairs += a != NULL && b != NULL && strcmp(a, b) == 0;
        }
    }
    return pairs;
}

static struct placement_replica create_replica(struct placement_goal goal,
                                               const struct placement_change *c, int32_t broker)
{
    const struct placement_partition *p = &f.partitions[c->partition];
    CHECK(f.brokers[broker].alive && !f.brokers[broker].cordoned);
    CHECK(contains(goal.brokers, goal.broker_count, broker) == (goal.kind == PLACEMENT_FILL));
    int16_t dir = (int16_t)between(0, f.brokers[broker].dir_count - 1);
    struct placement_dir *d = &f.dirs[broker][dir];
    int limit = c->restores_replica            ? 100 - RESERVE
                : goal.kind <= PLACEMENT_RACKS ? THRESHOLD
                                               : THRESHOLD - PLACEMENT_HYSTERESIS_PERCENT;
    d->account.free_bytes -= p->size_bytes;
    CHECK(d->account.total_bytes == 0 ||
          d->account.free_bytes >= d->account.total_bytes / 100 * (100 - limit));
    return (struct placement_replica){broker, dir, .in_sync = true};
}

static void apply(struct placement_goal goal, const struct placement_change *c,
                  int64_t freed[][MAX_DIRS])
{
    struct placement_partition *p = &f.partitions[c->partition];
    struct placement_replica next[MAX_REPLICAS] = {{0}};
    int pairs = count_rack_pairs(p);
    CHECK(!p->pinned && p->leader >= 0 && c->replica_count == p->replica_count);
    for (int i = 0; i < p->replica_count; i++) {
        int k = 0;
        while (k < p->replica_count && p->replicas[k].broker != c->replicas[i]) {
            k++;
        }
        next[i] = k < p->replica_count ? p->replicas[k] : create_replica(goal, c, c->replicas[i]);
        struct placement_replica old = p->replicas[i];
        if (!contains(c->replicas, c->replica_count, old.broker)) {
            CHECK(goal.kind == PLACEMENT_VACATE
                      ? contains(goal.brokers, goal.broker_count, old.broker)
                      : f.brokers[old.broker].alive);
            freed[old.broker][old.dir] += p->size_bytes;
        }
    }
    memcpy(f.replicas[c->partition], next, sizeof next);
    p->leader = c->leader;
    CHECK(next[0].in_sync);
    CHECK(goal.kind == PLACEMENT_VACATE ||
          count_rack_pairs(p) <= pairs - (goal.kind == PLACEMENT_RACKS));
}

/* Plans and applies a goal, with all copies before any deletion. Returns the number of changes. */
static int run(struct placement_goal goal)
{
    struct arena arena = {0};
    int64_t freed[MAX_BROKERS][MAX_DIRS] = {{0}};
    struct placement plan = placement_plan(&f.cluster, goal, &arena);
    int applied = 0;
    int previous_copies = 0;
    for (int i = 0; i < plan.count; i++) {
        const struct placement_partition *p = &f.partitions[plan.changes[i].partition];
        int copies = 0;
        for (const struct placement_replica *r = p->replicas; r < p->replicas + p->replica_count;
             r++) {
            copies += r->in_sync && !r->lost && f.brokers[r->broker].alive;
        }
        CHECK(previous_copies <= copies);
        previous_copies = copies;
        if (!plan.changes[i].deferred) {
            apply(goal, &plan.changes[i], freed);
            applied++;
        }
    }
    CHECK(applied > 0 || plan.count == 0);
    for (int i = 0; i < f.cluster.broker_count * MAX_DIRS; i++) {
        f.dirs[i / MAX_DIRS][i % MAX_DIRS].account.free_bytes += freed[i / MAX_DIRS][i % MAX_DIRS];
    }
    int left = 0;
    for (int i = 0; i < f.cluster.partition_count && goal.kind == PLACEMENT_VACATE; i++) {
        bool stays = false;
        for (int k = 0; k < f.partitions[i].replica_count; k++) {
            stays |= contains(goal.brokers, goal.broker_count, f.replicas[i][k].broker);
        }
        left += stays;
    }
    CHECK(left <= plan.blocked_count + plan.count - applied);
    arena_free(&arena);
    return applied;
}

static void build_random(void)
{
    struct shape s = {.empty_brokers = 1, .ignores_racks = seed % 2 == 0};
    s.brokers = between(5, 10);
    s.racks = between(0, 4);
    s.dirs = between(1, MAX_DIRS);
    s.partitions = between(5, 120);
    s.topic_size = between(1, 40);
    s.factor = between(1, MAX_REPLICAS);
    s.size_doublings = between(0, 10);
    fixture_build(&f, s);
    int64_t mean_bytes = 0;
    for (int i = 0; i < s.partitions; i++) {
        mean_bytes += f.partitions[i].size_bytes * s.factor / s.brokers / s.dirs;
        f.partitions[i].pinned = between(0, 20) == 0;
    }
    for (int b = 0; b < s.brokers; b++) {
        f.brokers[b].rack = between(0, 12) == 0 ? NULL : f.brokers[b].rack;
        f.brokers[b].cordoned = between(0, 12) == 0;
        for (int d = 0; d < s.dirs && seed % 3 != 0; d++) {
            fixture_resize_dir(&f.dirs[b][d], mean_bytes * between(12, 30) / 10);
        }
        if (between(0, 8) == 0) {
            fixture_kill(&f, b);
        }
    }
}

/* Changes each size by up to 1 %, one way if `sign` is 1 and back if it is -1. */
static void change_sizes(int64_t *deltas, int sign)
{
    for (int i = 0; i < f.cluster.partition_count; i++) {
        struct placement_partition *p = &f.partitions[i];
        deltas[i] = deltas[i] != 0 ? deltas[i] : p->size_bytes * between(-10, 10) / 1000 | 1;
        p->size_bytes += sign * deltas[i];
        for (int k = 0; k < p->replica_count; k++) {
            f.dirs[p->replicas[k].broker][p->replicas[k].dir].account.free_bytes -=
                sign * deltas[i];
        }
    }
}

/* All goals take turns while the sizes swing back and forth. The moves must end, and be few. */
static void test_goals_are_safe_and_come_to_rest(void **state)
{
    (void)state;
    const char *seeds = getenv("PLACEMENT_SEEDS");
    for (seed = 1; seed <= (seeds == NULL ? 400 : strtol(seeds, NULL, 10)); seed++) {
        rng_seed(&f.rng, (uint64_t)seed);
        build_random();
        struct placement_goal vacate = goal_of(PLACEMENT_VACATE, "01");
        vacate.broker_count = between(0, 2);
        for (int i = 0; i < vacate.broker_count; i++) {
            f.brokers[i].cordoned = true;
        }
        const char *filled =
            arena_printf(&f.arena, "%d%s", f.cluster.broker_count - 1, seed % 5 == 0 ? "2" : "");
        int64_t *deltas = arena_array(&f.arena, (size_t)f.cluster.partition_count, sizeof *deltas);
        int total = 0;
        for (int round = 0, idle = 0; idle < 2; round++) {
            int moves = run(vacate);
            for (enum placement_kind kind = PLACEMENT_RACKS; kind <= PLACEMENT_BYTES; kind++) {
                moves += run(goal_of(kind, kind == PLACEMENT_FILL ? filled : ""));
            }
            idle = moves == 0 ? idle + 1 : 0;
            total += moves;
            CHECK(total <= (2 + f.partitions[0].replica_count) * f.cluster.partition_count);
            change_sizes(deltas, round % 2 == 0 ? 1 : -1);
        }
    }
}

static void test_cancels_only_a_safe_reassignment(void **state UNUSED)
{
    /* A move from brokers 0 and 1 to 2 and 3: s is in sync, e is eligible, and - is neither. */
    static const struct {
        const char *replicas;
        int32_t leader;
        int32_t vacated;
        bool can_cancel;
    } cases[] = {{"ss--", 0, 3, true},   {"s---", 0, 3, true},  {"sss-", 0, 3, true},
                 {"s-s-", 0, 3, false},  {"s--e", 0, 3, false}, {"sss-", 2, 3, false},
                 {"e---", -1, 3, false}, {"ss--", 0, 1, false}};
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        LOCAL_ARENA(scratch);
        struct placement_broker nodes[4];
        struct placement_replica copies[4];
        for (int i = 0; i < 4; i++) {
            nodes[i] = (struct placement_broker){.id = i, .alive = i < 3};
            copies[i] = (struct placement_replica){.broker = i,
                                                   .in_sync = c->replicas[i] == 's',
                                                   .eligible = c->replicas[i] == 'e',
                                                   .adding = i >= 2,
                                                   .removing = i < 2};
        }
        struct placement_partition moving = {
            .leader = c->leader, .replicas = copies, .replica_count = 4};
        struct placement result = placement_plan(
            &(struct placement_cluster){nodes, 4, &moving, .partition_count = 1},
            (struct placement_goal){PLACEMENT_VACATE, &c->vacated, .broker_count = 1}, &scratch);
        assert_int_equal(result.blocked_count, 1);
        assert_int_equal(result.blocked->broker, c->vacated);
        assert_int_equal(result.blocked->can_cancel, c->can_cancel);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_cancels_only_a_safe_reassignment),
        cmocka_unit_test(test_fewest_copies_are_restored_first),
        cmocka_unit_test(test_replacing_a_follower_keeps_the_leader),
        cmocka_unit_test(test_an_evacuated_broker_stays_the_preferred_replica),
        cmocka_unit_test(test_failed_directory),
        cmocka_unit_test(test_moves_use_the_account),
        cmocka_unit_test(test_a_partial_fill_is_blocked),
        cmocka_unit_test(test_only_a_lost_copy_may_exceed_the_threshold),
        cmocka_unit_test(test_space_is_reserved),
        cmocka_unit_test(test_several_directories),
        cmocka_unit_test(test_partitions_that_must_stay),
        cmocka_unit_test(test_rack_repair),
        cmocka_unit_test(test_a_fill_changes_only_the_leaders_that_it_takes),
        cmocka_unit_test(test_disk_relief),
        SLOW_TEST(cmocka_unit_test(test_goals_are_safe_and_come_to_rest)),
    };
    rng_seed(&f.rng, 1);
    int failures = cmocka_run_group_tests(tests, NULL, NULL);
    arena_free(&f.arena);
    return failures;
}
