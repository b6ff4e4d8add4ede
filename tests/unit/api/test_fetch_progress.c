/* The leader's progress for one partition of a pipelined session. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "broker/api/fetch/fetch_progress.h"
#include "tests/support/test_main.h"

enum { WINDOW_BYTES = 1000, RESPONSE_BYTES = 100 };

static const struct step {
    enum { PROBE, SEND, ACKNOWLEDGE, REJECT } event;
    int offset;
    enum progress_state state;
    int next_offset;
    int responses_in_flight;
    bool is_paused;
} STEPS[] = {
    {PROBE, 10, PROGRESS_PROBING, 10, 0, false},
    {ACKNOWLEDGE, 5, PROGRESS_PROBING, 5, 0, false}, /* Nothing was sent yet. */
    {SEND, 20, PROGRESS_WAITING, 20, 1, true},
    {ACKNOWLEDGE, 5, PROGRESS_REPLICATING, 20, 1, false},
    {SEND, 30, PROGRESS_REPLICATING, 30, 2, false},
    {SEND, 40, PROGRESS_REPLICATING, 40, 3, false},
    {ACKNOWLEDGE, 19, PROGRESS_REPLICATING, 40, 3, false},
    {ACKNOWLEDGE, 30, PROGRESS_REPLICATING, 40, 1, false},
    {ACKNOWLEDGE, 20, PROGRESS_REPLICATING, 40, 1, false},
    {REJECT, 0, PROGRESS_REJECTED, 40, 1, true},
    {ACKNOWLEDGE, 40, PROGRESS_REJECTED, 40, 0, true},
    {PROBE, 35, PROGRESS_PROBING, 35, 0, false},
    {SEND, 50, PROGRESS_WAITING, 50, 1, true},
    {PROBE, 35, PROGRESS_PROBING, 35, 0, false},
    {SEND, 50, PROGRESS_WAITING, 50, 1, true},
    {ACKNOWLEDGE, 51, PROGRESS_PROBING, 51, 0, false}, /* That offset was never sent. */
};

static void events_change_the_state(void **state UNUSED)
{
    struct fetch_window window = {.limit_bytes = WINDOW_BYTES};
    struct fetch_progress progress = {0};
    for (size_t i = 0; i < sizeof STEPS / sizeof STEPS[0]; i++) {
        const struct step *step = &STEPS[i];
        if (step->event == PROBE) {
            fetch_progress_reset(&progress, &window, step->offset);
        } else if (step->event == SEND) {
            fetch_progress_send(&progress, &window, step->offset, RESPONSE_BYTES);
        } else if (step->event == ACKNOWLEDGE) {
            fetch_progress_acknowledge(&progress, &window, step->offset);
        } else {
            fetch_progress_reject(&progress);
        }
        assert_int_equal(progress.state, step->state);
        assert_int_equal(progress.next_offset, step->next_offset);
        assert_int_equal(window.in_flight_bytes, step->responses_in_flight * RESPONSE_BYTES);
        assert_int_equal(fetch_progress_is_paused(&progress), step->is_paused);
    }
}

/* Sends responses of one record and one byte, which the follower does not store. */
static void fill_window(struct fetch_progress *progress, struct fetch_window *window)
{
    while (fetch_progress_room_bytes(progress, window) > 0) {
        fetch_progress_send(progress, window, progress->next_offset + 1, 1);
        fetch_progress_acknowledge(progress, window, 0);
    }
}

static void a_partition_takes_half_of_the_free_window(void **state UNUSED)
{
    struct fetch_window window = {.limit_bytes = WINDOW_BYTES};
    struct fetch_progress partitions[3] = {0};
    for (int i = 0; i < 3; i++) {
        fill_window(&partitions[i], &window);
        assert_int_equal(partitions[i].next_offset, WINDOW_BYTES >> (i + 1));
    }
    for (int i = 0; i < 3; i++) {
        fetch_progress_reset(&partitions[i], &window, 0);
    }
    assert_int_equal(window.in_flight_bytes, 0);
}

static void many_responses_are_never_released_early(void **state UNUSED)
{
    struct fetch_window window = {.limit_bytes = WINDOW_BYTES};
    struct fetch_progress progress = {0};
    fill_window(&progress, &window);
    for (int64_t offset = 0; offset <= progress.next_offset; offset++) {
        fetch_progress_acknowledge(&progress, &window, offset);
        assert_true(window.in_flight_bytes >= progress.next_offset - offset);
    }
    assert_int_equal(window.in_flight_bytes, 0);
    assert_null(progress.inflights);
}

static void small_responses_wait_for_an_acknowledgement(void **state UNUSED)
{
    struct fetch_window window = {.limit_bytes = 10 << 20, .partition_max_responses = 2};
    struct fetch_progress progress = {.state = PROGRESS_REPLICATING};
    fetch_progress_send(&progress, &window, 1, RESPONSE_BYTES);
    assert_false(fetch_progress_is_paused(&progress));
    fetch_progress_send(&progress, &window, 2, RESPONSE_BYTES);
    assert_true(fetch_progress_is_paused(&progress));
    fetch_progress_acknowledge(&progress, &window, 1);
    fetch_progress_send(&progress, &window, 3, 1 << 20);
    assert_false(fetch_progress_is_paused(&progress));
    fetch_progress_reset(&progress, &window, 0);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(events_change_the_state),
        cmocka_unit_test(a_partition_takes_half_of_the_free_window),
        cmocka_unit_test(many_responses_are_never_released_early),
        cmocka_unit_test(small_responses_wait_for_an_acknowledgement),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
