/* What the client history accepts after a loss. Source: checkers/excused_losses.c. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/prelude.h"
#include "tests/sim/checkers/client_history.h"
#include "tests/support/test_main.h"

enum { RECORDS = 6, STEPS_MAX = 6 };

/* One idempotent producer has sent each of its records twice to one partition. */
struct step {
    enum { END, ACK, READ, LOSE_OFFSET, DIVERGE } kind;
    int64_t offset;
    int64_t number;
    int32_t epoch;
};

static const struct history_case {
    const char *name;
    const char *violation; /* The start of the message, or NULL. */
    struct step steps[STEPS_MAX];
} cases[] = {
    {"a retry follows its lost successor",
     NULL,
     {{READ, 0, 0, 1},
      {ACK, 1, 1, 1},
      {LOSE_OFFSET, 0, 0, 0},
      {LOSE_OFFSET, 1, 0, 0},
      {ACK, 2, 0, 1}}},
    {"a retry follows a later record that survives",
     "reordering",
     {{ACK, 1, 1, 1}, {ACK, 2, 2, 1}, {LOSE_OFFSET, 1, 0, 0}, {ACK, 3, 0, 1}}},
    {"a record precedes one beyond an unknown neighbour",
     "reordering",
     {{ACK, 5, 0, 1}, {ACK, 4, 2, 1}}},
    {"a new leader reuses a lost offset",
     NULL,
     {{ACK, 0, 0, 1}, {DIVERGE, 0, 0, 2}, {ACK, 0, 1, 2}, {READ, 0, 1, 3}}},
    {"a record before the loss changes",
     "data loss",
     {{ACK, 0, 0, 1}, {DIVERGE, 1, 0, 2}, {READ, 0, 1, -1}}},
    {"a later record changes", "data loss", {{DIVERGE, 0, 0, 2}, {ACK, 0, 1, 2}, {READ, 0, 2, 3}}},
    {"a lost record returns in place of a later one",
     "data loss",
     {{ACK, 0, 0, 1}, {DIVERGE, 0, 0, 2}, {ACK, 0, 1, 2}, {READ, 0, 0, 2}}},
    {"the old leader and a follower still report a lost record",
     NULL,
     {{DIVERGE, 0, 0, 2}, {ACK, 0, 1, 2}, {ACK, 0, 0, 1}, {READ, 0, 0, -1}}},
    {"a lost record is stored again", NULL, {{ACK, 1, 0, 1}, {DIVERGE, 0, 0, 2}, {ACK, 0, 0, 2}}},
    {"a later record is stored twice",
     "duplicate",
     {{DIVERGE, 0, 0, 2}, {ACK, 0, 0, 2}, {READ, 1, 0, 2}}},
    {"later records are reordered",
     "reordering",
     {{DIVERGE, 0, 0, 2}, {ACK, 1, 0, 2}, {ACK, 0, 1, 2}}},
    {"a second loss is excused",
     NULL,
     {{DIVERGE, 0, 0, 2}, {ACK, 1, 1, 2}, {DIVERGE, 1, 0, 3}, {ACK, 1, 2, 3}, {READ, 1, 1, 2}}},
    {"a second loss excuses no earlier offset",
     "data loss",
     {{DIVERGE, 0, 0, 2}, {ACK, 0, 0, 2}, {DIVERGE, 1, 0, 3}, {READ, 0, 1, 3}}},
};

static struct client_history *new_history(struct run_status *status)
{
    struct client_history *history = client_history_new(status);
    client_history_add_part(history, "topic", 0);
    client_history_add_producer(history, true, false);
    client_history_sent(history, 0, 0, 0, RECORDS);
    client_history_attempted(history, 0, 0, 0, RECORDS);
    client_history_attempted(history, 0, 0, 0, RECORDS);
    return history;
}

static void apply_step(struct client_history *history, const struct step *step)
{
    if (step->kind == ACK) {
        client_history_acked(history, 0, 0, step->number, 1, step->offset, step->epoch);
    } else if (step->kind == READ) {
        struct bytes value = {};
        client_history_value(0, 0, step->number, &value);
        client_history_read(history, 0, step->offset, value.data, (int32_t)value.size, step->epoch);
        bytes_free(&value);
    } else if (step->kind == LOSE_OFFSET) {
        client_history_on_loss(history, "topic-0", step->offset, step->offset + 1);
    } else if (step->kind == DIVERGE) {
        client_history_diverge(history, "topic-0", step->offset, step->epoch);
    }
}

static void test_violations(UNUSED void **state)
{
    int failures = 0;
    FOR_EACH(row, cases, sizeof cases / sizeof *cases) {
        struct run_status status = {};
        struct client_history *history = new_history(&status);
        FOR_EACH(step, row->steps, STEPS_MAX) {
            apply_step(history, step);
        }
        if (row->violation != NULL ? strstr(status.why, row->violation) != status.why
                                   : status.failed) {
            print_error("%s: the violation is \"%s\"\n", row->name, status.why);
            failures++;
        }
        client_history_free(history);
    }
    assert_int_equal(failures, 0);
}

static void test_replicas_need_only_surviving_records(UNUSED void **state)
{
    static const struct step steps[] = {
        {ACK, 9, 0, 1}, {DIVERGE, 2, 0, 2}, {ACK, 3, 1, 2}, {ACK, 5, 2, 2}, {LOSE_OFFSET, 3, 0, 0}};
    struct run_status status = {};
    struct client_history *history = new_history(&status);
    FOR_EACH(step, steps, sizeof steps / sizeof *steps) {
        apply_step(history, step);
    }
    assert_int_equal(client_history_next_record(history, 0, 2), 5);
    assert_int_equal(client_history_next_record(history, 0, 6), -1);
    client_history_free(history);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_violations),
                                       cmocka_unit_test(test_replicas_need_only_surviving_records)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
