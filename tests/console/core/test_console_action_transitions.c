/* Gives running actions random sequences of the events that their callers can deliver. No sequence
 * may make an illegal transition, which is an assertion, or break a rule of
 * console/ARCHITECTURE.md. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "common/wire/kafka_error.h"
#include "console/core/engine/throttle_batches.h"
#include "console/features/brokers/kinds.h"
#include "tests/console/fixtures/action_fixture.h"
#include "tests/console/fixtures/bulk_action_fixture.h"
#include "tests/support/test_main.h"

enum { SEEDS = 500, EVENTS = 60, PARTITIONS = 60 };

struct walk {
    unsigned seed;
    struct cluster_state cluster;
    struct action action;
    unsigned confirmed_preview_id;
    bool has_unknown_request; /* Updates of the throttle do not count; they are computed anew. */
};

static int draw(struct walk *w, int choices)
{
    return rand_r(&w->seed) % choices;
}

static void deliver_response(struct walk *w)
{
    static const struct {
        struct action_response response;
        bool is_unknown;
    } failures[] = {
        {{.why = "", .code = KAFKA_CLUSTER_AUTHORIZATION_FAILED}, false},
        {{.why = "", .code = KAFKA_NOT_CONTROLLER, .done = 1}, false},
        {{.why = "", .code = KAFKA_REQUEST_TIMED_OUT}, true},
        {{.error = ERR_CLOSED, .why = "connection lost"}, true},
        {{.error = ERR_REFUSED, .why = "connection refused", .not_sent = true}, false},
    };
    struct action *a = &w->action;
    if (draw(w, 4) > 0) {
        action_on_response(a, &(struct action_response){.why = ""}, w->cluster.read_ms);
        return;
    }
    auto failure = &failures[draw(w, ARRAY_LENGTH(failures))];
    w->has_unknown_request |= failure->is_unknown && !a->throttle.updating;
    action_on_response(a, &failure->response, w->cluster.read_ms);
}

static void send_request(struct walk *w)
{
    struct action *a = &w->action;
    assert_int_equal(a->preview_id, w->confirmed_preview_id);
    assert_true(a->throttle.updating || !w->has_unknown_request);
    if (draw(w, 10) == 0) {
        action_abort(a, "cannot write the change journal");
    } else if (a->throttle.updating || draw(w, 10) == 0) {
        action_sent(a); /* The cluster's metadata does not change. */
    } else {
        bulk_apply_batch(&w->cluster, a);
    }
}

static void poll_after(struct walk *w, int64_t delay_ms)
{
    bulk_deliver_snapshot(&w->cluster, &w->action, w->cluster.read_ms + delay_ms);
}

/* Delivers the event that the action is waiting for. */
static void advance(struct walk *w)
{
    struct action *a = &w->action;
    if (a->state == ACTION_PREVIEW && a->plan.possible) {
        w->confirmed_preview_id = a->preview_id;
        action_confirm(a, w->cluster.read_ms);
    } else if (a->state == ACTION_TYPING) {
        action_submit_name(a, draw(w, 2) == 0 ? "wrong" : action_required_name(a),
                           w->cluster.read_ms);
    } else if (a->state == ACTION_READY) {
        send_request(w);
    } else if (a->state == ACTION_IN_FLIGHT) {
        deliver_response(w);
    } else {
        poll_after(w, 500);
    }
}

/* These events can occur in any state. */
static void interfere(struct walk *w)
{
    struct bulk_partition *p = &w->cluster.p[draw(w, PARTITIONS)];
    switch (draw(w, 7)) {
    case 0:
        poll_after(w, 500);
        break;
    case 1:
        poll_after(w, ACTION_PAUSE_MS + 1);
        break;
    case 2:
        w->cluster.read_ms += draw(w, 2) == 0 ? 0 : ACTION_VERIFY_TIMEOUT_MS + 1;
        action_on_poll_error(&w->action, "no broker responds", w->cluster.read_ms);
        break;
    case 3:
        w->action.stop |= action_is_running(&w->action);
        break;
    case 4:
        throttle_request_rate(&w->action, draw(w, 2) == 0 ? 0 : 1'000'000);
        break;
    case 5:
        p->out_of_sync = p->out_of_sync == 0 ? p->replicas[2] : 0;
        break;
    default:
        w->cluster.rate = w->cluster.rate == nullptr ? "51200" : nullptr;
        break;
    }
}

static void open_action(struct walk *w, const struct action_ops *ops)
{
    struct err_text why;
    bulk_init(&w->cluster, PARTITIONS);
    w->cluster.rate = draw(w, 2) == 0 ? "51200" : nullptr;
    struct action_spec spec = spec_of(ops, "1");
    const struct model *m = bulk_snapshot(&w->cluster);
    assert_int_equal(action_open(&w->action, m, "host:9092", &spec, &why), ERR_NONE);
    model_unref(m);
    w->action.protected_name = draw(w, 2) == 0 ? "production" : nullptr;
}

static void test_random_events(UNUSED void **state)
{
    bool has_result[ACTION_UNKNOWN + 1] = {};
    for (unsigned seed = 1; seed <= SEEDS; seed++) {
        struct walk w = {.seed = seed};
        open_action(&w, seed % 4 == 0 ? &action_evacuate : &action_drain);
        for (int i = 0; i < EVENTS; i++) {
            (draw(&w, 5) == 0 ? interfere : advance)(&w);
        }
        has_result[w.action.result] |= w.action.state == ACTION_OUTCOME;
        action_free(&w.action);
    }
    FOR_EACH(has, has_result, ARRAY_LENGTH(has_result)) {
        assert_true(*has);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_random_events)};
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
