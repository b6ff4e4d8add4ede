/* A recording does not say which connector runs a group. It must follow from the connector's group,
 * also after both names have been redacted. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "console/core/model/derive.h"
#include "console/core/recording/codec.h"
#include "console/core/recording/redact.h"
#include "console/core/snapshot/draft.h"
#include "console/features/connect/facts.h"
#include "tests/support/test_main.h"

static const struct model *new_snapshot()
{
    struct model *m = model_new();
    m->taken_ms = 1700000000000;
    struct model_group *groups = model_set_groups(m, 2);
    groups[0].group = "billing";
    groups[1].group = "connect-archive";
    struct model_connect *polled = arena_alloc(&m->arena, sizeof *polled);
    polled->connectors = fields_new(&m->arena, &connector_fields, 1);
    polled->connector_count = 1;
    polled->connectors->id = "archive";
    polled->connectors->group = "connect-archive";
    connect_facts_of(m)->polled = polled;
    model_freeze(m);
    return m;
}

static void assert_replay_names_connector(const struct model *original)
{
    LOCAL_BYTES(bytes);
    const struct model *m = nullptr;
    recording_encode(original, &bytes);
    assert_int_equal(recording_decode(bytes.data, bytes.size, &m), ERR_NONE);
    const struct model_connector *sink = connect_of(m)->connectors;
    const struct model_group *g = model_find_group(m, sink->group);
    assert_string_equal(g->manager->kind, "connector");
    assert_string_equal(g->manager_name, sink->id);
    assert_int_equal(ARRAY_SUM(int, each, m->groups, m->group_count, each->manager != nullptr), 1);
    model_unref(m);
}

static void test_replayed_group_has_its_connector([[maybe_unused]] void **state)
{
    const struct model *m = new_snapshot();
    const struct model *redacted = redact(m, (const uint8_t[REDACT_SALT_BYTES]){1});
    assert_replay_names_connector(m);
    assert_replay_names_connector(redacted);
    model_unref(redacted);
    model_unref(m);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_replayed_group_has_its_connector)};
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
