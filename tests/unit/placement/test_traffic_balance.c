/* Compares the planner with an exhaustive search on small loads, and with a lower bound on large
 * ones. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "common/placement/traffic_balance.h"
#include "tests/support/test_main.h"

enum { LOADS = 50, MAX_BROKERS = 100, NOISE_PERCENT = 5 };

static unsigned short random_state[3];

static int draw(int low, int high)
{
    return low + (int)(erand48(random_state) * (high - low + 1));
}

/* Rates follow Zipf's law, with a head that `flatness` cuts off. A third of the brokers lead most
 * partitions. Followers are the next brokers, as in Kafka's placement, or random ones. */
static struct traffic_cluster make_load(struct arena *arena, int brokers, int active, int idle,
                                        int flatness, bool is_ring)
{
    struct traffic_cluster c = {
        brokers, arena_array(arena, (size_t)(active + idle), sizeof *c.partitions), active + idle};
    for (int i = 0; i < c.partition_count; i++) {
        int leader = draw(0, draw(0, 1) == 0 ? (brokers - 1) / 3 : brokers - 1);
        int step = is_ring ? 1 : draw(1, brokers - 2);
        int others[] = {(leader + step) % brokers, (leader + step + 1) % brokers};
        c.partitions[i] = (struct traffic_partition){
            i < active ? (int64_t)draw(70, 130) * 1000000 / (i + flatness) : 0, leader,
            arena_dup(arena, others, sizeof others), draw(0, 9) == 0 ? draw(0, 1) : 2};
    }
    return c;
}

/* Returns the lowest peak below `best` for the partitions from `next` to `count`. */
static int64_t search_all(const struct traffic_cluster *c, int next, int count, int64_t *loads,
                          int64_t peak, int64_t best)
{
    if (next == count) {
        return peak;
    }
    const struct traffic_partition *p = &c->partitions[next];
    for (int i = -1; i < p->candidate_count; i++) {
        int64_t *load = &loads[i < 0 ? p->leader : p->candidates[i]];
        *load += p->rate;
        if (MAX(peak, *load) < best) {
            best = search_all(c, next + 1, count, loads, MAX(peak, *load), best);
        }
        *load -= p->rate;
    }
    return best;
}

/* Any set of brokers must carry the partitions that cannot leave it. The optimum of the busiest
 * partitions, on top of those that cannot move, is a bound too, and is exact for a small load. */
static int64_t lower_bound(const struct traffic_cluster *c, int active)
{
    int64_t loads[MAX_BROKERS] = {0};
    int64_t *confined = test_calloc((size_t)1 << c->broker_count, sizeof *confined);
    int searched = MIN(active, 14);
    for (int i = 0; i < active; i++) {
        const struct traffic_partition *p = &c->partitions[i];
        confined[1 << p->leader | ARRAY_SUM(int, b, p->candidates, p->candidate_count, 1 << *b)] +=
            p->rate;
        loads[p->leader] += i >= searched && p->candidate_count == 0 ? p->rate : 0;
    }
    int64_t bound = search_all(c, 0, searched, loads, 0, INT64_MAX);
    for (int b = 0; b < c->broker_count; b++) {
        for (unsigned set = 1; set < 1u << c->broker_count; set++) {
            confined[set] += (set >> b & 1) != 0 ? confined[set ^ 1u << b] : 0;
            bound = MAX(bound, confined[set] / __builtin_popcount(set));
        }
    }
    test_free(confined);
    return bound;
}

/* Checks the plan's moves and figures, and makes the moves. */
static struct traffic_plan balance(struct traffic_cluster *c, struct arena *arena)
{
    struct traffic_plan plan = traffic_balance_plan(c, arena);
    int64_t loads[MAX_BROKERS] = {0};
    int64_t peak = 0;
    int moves = 0;
    FOR_EACH_MUTABLE(p, c->partitions, c->partition_count) {
        int to = plan.leaders[p - c->partitions];
        if (to != p->leader) {
            int at = FIND_INDEX(i, p->candidate_count, p->candidates[i] == to);
            assert_true(at >= 0 && p->rate > 0);
            int *others = arena_dup(arena, p->candidates, (size_t)p->candidate_count * sizeof to);
            others[at] = p->leader;
            *p = (struct traffic_partition){p->rate, to, others, p->candidate_count};
            moves++;
        }
        loads[to] += p->rate;
        peak = MAX(peak, loads[to]);
    }
    assert_int_equal(plan.move_count, moves);
    assert_int_equal(plan.peak, peak);
    return plan;
}

/* No plan reaches `peak` with fewer moves than if each broker gives away its busiest partitions. */
static int fewest_moves(struct traffic_partition *partitions, int count, int64_t peak)
{
    int64_t loads[MAX_BROKERS] = {0};
    FOR_EACH(p, partitions, count) {
        loads[p->leader] += p->rate;
    }
    for (int moves = 0;; moves++) {
        struct traffic_partition *top = NULL;
        FOR_EACH_MUTABLE(p, partitions, count) {
            bool helps = loads[p->leader] > peak && p->candidate_count > 0;
            top = helps && (top == NULL || p->rate > top->rate) ? p : top;
        }
        if (top == NULL) {
            return moves;
        }
        loads[top->leader] -= top->rate;
        top->rate = 0;
    }
}

static void check_loads(int max_brokers, int min_active, int max_active)
{
    int moves = 0;
    int needed = 0;
    for (int load = 0; load < LOADS; load++) {
        LOCAL_ARENA(arena);
        int brokers = draw(3, max_brokers);
        int active = draw(min_active, max_active);
        int flatness = 1 << draw(0, 5);
        struct traffic_cluster c =
            make_load(&arena, brokers, active, draw(200, 900), flatness, load % 2 == 0);
        struct traffic_partition *before =
            arena_dup(&arena, c.partitions, (size_t)active * sizeof *before);
        int64_t bound = lower_bound(&c, active);
        struct traffic_plan plan = balance(&c, &arena);
        assert_in_range(plan.peak, bound, bound + bound / 10);
        assert_int_equal(balance(&c, &arena).move_count, 0);
        moves += plan.move_count;
        needed += fewest_moves(before, active, plan.peak);
        /* A load that was left alone may lie just within the tolerance, where any noise counts. */
        FOR_EACH_MUTABLE(p, c.partitions, plan.move_count > 0 ? active : 0) {
            p->rate += p->rate * draw(-NOISE_PERCENT, NOISE_PERCENT) / 100;
        }
        assert_int_equal(balance(&c, &arena).move_count, 0);
    }
    assert_in_range(moves, needed, 3 * needed);
}

static int setup(UNUSED void **state)
{
    memset(random_state, 1, sizeof random_state);
    return 0;
}

static void test_small_loads_against_the_optimum(UNUSED void **state)
{
    check_loads(6, 5, 14);
}

static void test_medium_loads_against_a_bound(UNUSED void **state)
{
    check_loads(6, 20, 60);
}

static void test_large_loads_against_a_bound(UNUSED void **state)
{
    check_loads(12, 80, 600);
}

static void test_work_is_bounded(UNUSED void **state)
{
    for (int shape = 0; shape < 2; shape++) {
        LOCAL_ARENA(arena);
        bool is_ring = shape == 1;
        struct traffic_cluster c = make_load(&arena, MAX_BROKERS, 100000, 0, 50, is_ring);
        /* In a ring, the partitions of the first 34 brokers can reach only two more. */
        int64_t bound = ARRAY_SUM(int64_t, p, c.partitions, c.partition_count,
                                  !is_ring || p->leader < 34 ? p->rate : 0) /
                        (is_ring ? 36 : MAX_BROKERS);
        struct traffic_plan plan = balance(&c, &arena);
        assert_in_range(plan.peak, bound, bound + bound / 10);
        assert_in_range(plan.visits, 1, 20 * TRAFFIC_ATTEMPT_VISITS);
        assert_int_equal(balance(&c, &arena).move_count, 0);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_small_loads_against_the_optimum, setup),
        SLOW_TEST(cmocka_unit_test_setup(test_medium_loads_against_a_bound, setup)),
        SLOW_TEST(cmocka_unit_test_setup(test_large_loads_against_a_bound, setup)),
        SLOW_TEST(cmocka_unit_test_setup(test_work_is_bounded, setup)),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
