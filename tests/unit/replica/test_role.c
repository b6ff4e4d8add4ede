/* Tests of the table of role transitions, against the diagram in broker/replica/state/role.h. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "broker/replica/state/role.h"
#include "tests/support/test_main.h"

/* Unattached, Follower, coMparing, Copying, lOading, Leader and Resigned. */
static const char role_letters[REPLICA_ROLE_COUNT + 1] = "UFMCOLR";

static void test_every_event_in_every_role(void **state)
{
    (void)state;
    /* The next role for each role in the order above, or a dot if the event is illegal. */
    static const char *const expected[ROLE_EVENT_COUNT] = {
        [ROLE_FOLLOW] = "F......",       [ROLE_COMPARE] = "M..MM..",
        [ROLE_COPY] = "..C....",         [ROLE_LOAD] = "O.O.O..",
        [ROLE_LEAD] = "L.L.L..",         [ROLE_PAUSE] = ".....M.",
        [ROLE_RESIGN] = ".....R.",       [ROLE_NEW_EPOCH] = "UUUUUUU",
        [ROLE_LOG_REPLACED] = "UUUUU..", [ROLE_LOG_FAILED] = "UUUUUUU",
        [ROLE_REASSIGNED] = "UUUUUUU",   [ROLE_TOPIC_DELETED] = "UUUUUUU",
        [ROLE_SHUTDOWN] = "UUUUUUU",     [ROLE_FREED] = "UUUUUUU",
        [ROLE_REELECTED] = ".....U.",
    };
    for (enum role_event event = 0; event < ROLE_EVENT_COUNT; event++) {
        char actual[REPLICA_ROLE_COUNT + 1] = ".......";
        for (enum replica_role role = 0; role < REPLICA_ROLE_COUNT; role++) {
            const struct role_transition *transition = role_find_transition(role, event);
            if (transition != NULL) {
                actual[role] = role_letters[transition->to];
            }
        }
        assert_non_null(expected[event]);
        assert_string_equal(actual, expected[event]);
    }
}

/* An append that kept waiting could be acknowledged by another leader's high watermark. */
static void test_stepping_down_fails_waiting_appends(void **state)
{
    (void)state;
    for (enum role_event event = 0; event < ROLE_EVENT_COUNT; event++) {
        const struct role_transition *transition = role_find_transition(REPLICA_LEADER, event);
        if (transition != NULL) {
            assert_int_equal(transition->append_error == KAFKA_NONE,
                             event == ROLE_FREED || event == ROLE_REELECTED);
        }
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_event_in_every_role),
        cmocka_unit_test(test_stepping_down_fails_waiting_appends),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
