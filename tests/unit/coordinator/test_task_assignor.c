/* Properties of the sticky task assignor (KIP-1071), on random groups. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "broker/coordinator/group/streams/task_assignor.h"
#include "common/base/mem.h"
#include "tests/support/test_main.h"

#include <cmocka.h>

enum { MEMBERS = 12, TASKS = 60, COPIES = 3, ROUNDS = 2000 };

struct sample {
    struct task_assignment in;
    int32_t process_of[MEMBERS];
    bool is_stateful[TASKS];
    struct task_history history[2 * TASKS * COPIES];
    int32_t owners[TASKS][COPIES];
};

static unsigned seed = 1;

static int32_t below(int32_t limit)
{
    return rand_r(&seed) % limit;
}

static void set_members(struct sample *s, int32_t members, int32_t processes, int32_t standbys)
{
    s->in.member_count = members;
    s->in.process_count = processes;
    s->in.process_of = s->process_of;
    s->in.is_stateful = s->is_stateful;
    s->in.history = s->history;
    s->in.standby_count = standbys < processes ? standbys : processes - 1;
    for (int32_t m = 0; m < members; m++) {
        s->process_of[m] = m < processes ? m : below(processes);
    }
}

static void remember(struct sample *s, enum task_history_kind kind, int32_t member, int32_t task,
                     int64_t offset)
{
    s->history[s->in.history_count++] = (struct task_history){kind, member, task, task % 8, offset};
}

/* Runs the assignor, checks the rules that always hold, and makes the result the history. */
static void assign(struct sample *s)
{
    int32_t copies = 1 + s->in.standby_count;
    int32_t active[MEMBERS] = {0};
    task_assignor_run(&s->in);
    s->in.history_count = 0;
    for (int32_t task = 0; task < s->in.task_count; task++) {
        bool in_process[MEMBERS] = {0};
        for (int32_t copy = 0; copy < copies; copy++) {
            int32_t member = s->owners[task][copy] = s->in.owners[task * copies + copy];
            assert_int_equal(member != TASK_UNASSIGNED, copy == 0 || s->is_stateful[task]);
            if (member != TASK_UNASSIGNED) {
                assert_in_range(member, 0, s->in.member_count - 1);
                assert_false(in_process[s->process_of[member]]);
                in_process[s->process_of[member]] = true;
                active[member] += copy == 0;
                remember(s, copy == 0 ? TASK_WAS_ACTIVE : TASK_WAS_STANDBY, member, task, 0);
            }
        }
    }
    int32_t share = s->in.task_count / s->in.member_count;
    for (int32_t m = 0; m < s->in.member_count; m++) {
        assert_in_range(active[m], share, share + 1);
    }
    mem_free(s->in.owners);
}

static int32_t count_moved(const struct sample *a, const struct sample *b)
{
    int32_t moved = 0;
    for (int32_t task = 0; task < a->in.task_count; task++) {
        moved += a->owners[task][0] != b->owners[task][0];
    }
    return moved;
}

static void test_random_groups(void **state)
{
    (void)state;
    for (int round = 0; round < ROUNDS; round++) {
        struct sample s = {.in.task_count = below(TASKS + 1)};
        int32_t members = 1 + below(MEMBERS - 1);
        set_members(&s, members, 1 + below(members), below(COPIES));
        for (int32_t task = 0; task < s.in.task_count; task++) {
            s.is_stateful[task] = below(3) > 0;
            for (int32_t i = below(4); i > 0; i--) { /* Histories may contradict each other. */
                remember(&s, (enum task_history_kind)below(3), below(members), task, below(9));
            }
        }
        assign(&s);
        struct sample before = s;
        assign(&s);
        assert_int_equal(count_moved(&before, &s), 0);
        /* A new member takes its share, and no other task moves. */
        s.process_of[s.in.member_count++] = below(s.in.process_count);
        assign(&s);
        assert_int_equal(count_moved(&before, &s), s.in.task_count / s.in.member_count);
    }
}

static void test_standbys_are_balanced_and_stay(void **state)
{
    (void)state;
    struct sample s = {.in.task_count = 12};
    set_members(&s, 4, 4, 2);
    memset(s.is_stateful, true, sizeof s.is_stateful);
    assign(&s);
    struct sample before = s;
    assign(&s);
    int32_t loads[4] = {0};
    for (int32_t task = 0; task < 12; task++) {
        assert_int_equal(1 << s.owners[task][1] | 1 << s.owners[task][2],
                         1 << before.owners[task][1] | 1 << before.owners[task][2]);
        loads[s.owners[task][1]]++;
        loads[s.owners[task][2]]++;
    }
    for (int32_t m = 0; m < 4; m++) {
        assert_in_range(loads[m], 5, 7);
    }
}

static void test_state_attracts_tasks(void **state)
{
    (void)state;
    struct sample s = {.in.task_count = 2};
    set_members(&s, 4, 4, 0);
    remember(&s, TASK_STATE_REPORTED, 0, 0, 900);
    remember(&s, TASK_WAS_STANDBY, 3, 0, 5);
    remember(&s, TASK_STATE_REPORTED, 1, 1, 10);
    remember(&s, TASK_STATE_REPORTED, 2, 1, 20);
    assign(&s);
    assert_int_equal(s.owners[0][0], 3);
    assert_int_equal(s.owners[1][0], 2);
}

static void test_tasks_spread_over_processes(void **state)
{
    (void)state;
    struct sample s = {.in.task_count = 2};
    set_members(&s, 4, 2, 0);
    memcpy(s.process_of, (int32_t[]){0, 0, 1, 1}, 4 * sizeof(int32_t));
    assign(&s);
    assert_int_not_equal(s.process_of[s.owners[0][0]], s.process_of[s.owners[1][0]]);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_random_groups),
        cmocka_unit_test(test_standbys_are_balanced_and_stay),
        cmocka_unit_test(test_state_attracts_tasks),
        cmocka_unit_test(test_tasks_spread_over_processes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
