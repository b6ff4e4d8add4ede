/* Tests what the cluster stores of a change, and what a console makes of a stored one. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <zstd.h>

#include <cmocka.h>

#include "console/core/change_journal/cluster_changes.h"
#include "console/core/change_journal/shared_change.h"
#include "console/core/engine/action_ops.h"
#include "console/core/feature.h"
#include "console/features/brokers/kinds.h"
#include "console/features/settings/kinds.h"
#include "tests/console/fixtures/action_fixture.h"
#include "tests/console/fixtures/bulk_action_fixture.h"
#include "tests/support/test_main.h"

static struct cluster_state cluster;

static json_t *head_of(const struct action *a)
{
    return json_pack("{ss ss ss sb s[ss] ss ss}", "plan", "20260101-000000-00", "action",
                     a->spec.ops->name, "cluster_id", a->cluster_id, "reversible", true, "phases",
                     "replicas", "leaders", "bootstrap_servers", "PRIVATE", "later_member",
                     "PRIVATE");
}

static struct shared_change encode(const struct action *a)
{
    json_auto_t *head = head_of(a);
    return shared_change_encode(head, a, false);
}

/* Returns the entry as a colleague's console reads it. */
static struct change_entry *read_back(const struct shared_change *change)
{
    LOCAL_ARENA(arena);
    char *summary = json_dumps(change->summary, 0);
    assert_null(strstr(summary, "PRIVATE"));
    struct list_shared_entries_response_entry stored = {
        .id = wire_str("20260101-000000-00"),
        .summary = wire_str(summary),
        .body = {change->body.data, (int32_t)change->body.size}};
    stored.author.principal = stored.editor.principal = wire_str("User:ann");
    stored.author.host = stored.editor.host = wire_str("10.0.0.7");
    stored.author.login = stored.editor.login = wire_str("ann");
    FOR_EACH(object, change->objects, change->object_count) {
        auto to = PUSH_ITEM(&arena, stored.objects);
        to->resource_type = (int8_t)object->type;
        to->name = wire_str(object->name);
        to->operations = object->operations;
    }
    struct change_entry *entry = shared_change_read(&stored, "User:bob");
    free(summary);
    assert_non_null(entry);
    return entry;
}

static void plan_evacuation(struct action *a)
{
    struct action_spec spec = spec_of(&action_evacuate, "1");
    bulk_init(&cluster, 9);
    bulk_confirm(&cluster, a, &spec);
}

/* Returns the notice of the undo's plan if that is refused, and otherwise "". */
static const char *refusal_of_undo(const struct shared_change *change, char out[TEXT_MAX])
{
    struct action undo = {};
    struct action_spec spec;
    struct err_text why;
    struct change_entry *entry = read_back(change);
    if (action_spec_replay(&spec, entry, true, &why) != ERR_NONE) {
        change_entry_free(entry);
        return text_format(out, "%s", why.text);
    }
    const struct model *m = bulk_snapshot(&cluster);
    assert_int_equal(action_open(&undo, m, "localhost:9092", &spec, &why), ERR_NONE);
    text_format(out, "%s", undo.plan.possible ? "" : undo.plan.notice);
    action_free(&undo);
    model_unref(m);
    return out;
}

static void test_an_undo_needs_the_rights_that_the_broker_checked(UNUSED void **state)
{
    struct action a = {};
    plan_evacuation(&a);
    struct shared_change change = encode(&a);
    bulk_run(&cluster, &a);
    assert_int_equal(change.object_count, 2);
    assert_int_equal(change.objects[0].type, ACL_CLUSTER);
    assert_int_equal(change.objects[1].operations, 1 << ACL_DESCRIBE);
    assert_string_equal(refusal_of_undo(&change, TEXT_BUFFER), "");

    change.objects[0].operations = 1 << ACL_ALTER_CONFIGS;
    assert_non_null(strstr(refusal_of_undo(&change, TEXT_BUFFER), "needs Alter on the cluster"));
    shared_change_free(&change);
    action_free(&a);
}

static void test_a_procedure_has_no_undo(UNUSED void **state)
{
    struct shared_change change = {
        .summary =
            json_pack("{ss sb sb}", "action", "config", "procedure", true, "reversible", true),
        .objects = &(struct checked_object){ACL_CLUSTER, "", 1 << ACL_ALTER},
        .object_count = 1};
    assert_non_null(strstr(refusal_of_undo(&change, TEXT_BUFFER), "cannot be undone"));
    shared_change_free(&change);
}

static void test_a_new_kind_shares_only_its_name(UNUSED void **state)
{
    static const struct action_ops later = {.name = "later"};
    struct action a = {.spec.ops = &later};
    text_add(a.plan.title, "Send PRIVATE");
    action_resource_begin(&a.plan, 1);
    action_resource_row(&a.plan, "PRIVATE", "PRIVATE", "PRIVATE");
    struct shared_change change = encode(&a);
    assert_int_equal(change.body.size, 0);
    struct change_entry *entry = read_back(&change);
    assert_string_equal(entry->title, "later");
    change_entry_free(entry);
    shared_change_free(&change);
    arena_free(&a.plan.arena);
}

/* Connect's configs and offsets are free text, in which no rule can find every secret. */
static void test_every_other_kind_can_be_undone_by_colleagues(UNUSED void **state)
{
    FEATURES_EACH(kinds, actions) {
        for (auto kind = kinds; *kind != nullptr; kind++) {
            const char *name = (*kind)->name;
            bool is_free_text =
                starts_with(name, "connector-") && !starts_with(name, "connector-state");
            bool can_replay = (*kind)->replay.undo != nullptr || (*kind)->replay.resume != nullptr;
            if (can_replay && ((*kind)->sharing == SHARES_PLAN) == is_free_text) {
                fail_msg("check the `sharing` of the kind %s", name);
            }
        }
    }
}

static void format_old_value(const struct action_row *row, char out[TEXT_MAX])
{
    text_add(out, "%s", row->from_text);
}

static void test_a_plan_with_a_secret_is_withheld(UNUSED void **state)
{
    static const struct {
        const char *name;
        const char *value;
        bool is_withheld;
    } cases[] = {{"retention.ms", "1000", false},
                 {"delegation.token.expiry.time.ms", "1000", false},
                 {"ALLOW User:token-service Read topic:secret.data", "present", false},
                 {"store.endpoint", "https://ann:PRIVATE@store", true},
                 {"store.options", "user=ann;password=PRIVATE", true},
                 {"orders plugin.api.key", "PRIVATE", true}};
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        struct action_ops ops = action_alter_configs;
        ops.preview.row = format_old_value;
        struct action a = {.spec.ops = &ops};
        action_resource_begin(&a.plan, 1);
        action_resource_row(&a.plan, c->name, c->value, nullptr);
        struct shared_change change = encode(&a);
        bool has_first_row = json_is_string(json_object_get(change.summary, "first_row"));
        if ((change.body.size == 0) != c->is_withheld || has_first_row == c->is_withheld) {
            fail_msg("%s=%s", c->name, c->value);
        }
        shared_change_free(&change);
        arena_free(&a.plan.arena);
    }
}

static void test_a_title_loses_its_path(UNUSED void **state)
{
    struct action a = {.spec.ops = &action_alter_configs};
    text_add(a.plan.title, "Move the topics in ");
    action_add_path(&a.plan, "to");
    text_add(a.plan.title, " to brokers 1,2");
    struct shared_change change = encode(&a);
    assert_string_equal(json_string_value(json_object_get(change.summary, "title")),
                        "Move the topics in a file to brokers 1,2");
    shared_change_free(&change);
}

static void replace_body(struct shared_change *change, const struct bytes *text)
{
    size_t capacity = ZSTD_compressBound(text->size);
    change->body.size = 0;
    uint8_t *body = bytes_extend(&change->body, capacity);
    change->body.size = ZSTD_compress(body, capacity, text->data, text->size, 1);
}

static void test_a_body_beyond_the_limits_is_not_read(UNUSED void **state)
{
    static const struct {
        int rows;
        size_t title_bytes;
        size_t padding_bytes;
        bool is_read;
    } cases[] = {{0, 10, 0, true},
                 {SHARED_CHANGE_MAX_ROWS + 1, 10, 0, false},
                 {0, SHARED_CHANGE_MAX_LINE_BYTES, 0, false},
                 {0, 10, SHARED_CHANGE_MAX_TEXT_BYTES, false}};
    struct action a = {.spec.ops = &action_alter_configs};
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        LOCAL_BYTES(text);
        struct shared_change change = encode(&a);
        bytes_printf(&text, "{\"plan\":\"\",\"action\":\"config\",\"rows\":%d,\"title\":\"",
                     c->rows);
        memset(bytes_extend(&text, c->title_bytes), 'x', c->title_bytes);
        bytes_printf(&text, "\"}\n");
        for (int i = 0; i < c->rows; i++) {
            bytes_printf(&text, "{\"row\":0}\n");
        }
        bytes_printf(&text, "{\"planned\":0}\n");
        memset(bytes_extend(&text, c->padding_bytes + 1), '\n', c->padding_bytes + 1);
        replace_body(&change, &text);
        struct change_entry *entry = read_back(&change);
        assert_string_equal(entry->stored.withheld, c->is_read ? "" : "the stored one is damaged");
        change_entry_free(entry);
        shared_change_free(&change);
    }
}

static void test_a_colleagues_status_replaces_only_an_older_one(UNUSED void **state)
{
    static const struct {
        const char *local;
        const char *stored;
        bool is_from_file;
        const char *merged;
    } cases[] = {{"", "done", false, "done"},
                 {"done", "undone", false, "undone"},
                 {"done", "", true, "done"},  /* The last write has failed. */
                 {"", "forgotten", true, ""}, /* So has the claim of a continuation. */
                 {"forgotten", "", false, "forgotten"}};
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        struct shared_change change = {
            .summary = json_pack("{ss sb}", "end", c->stored, "from_file", c->is_from_file),
            .objects = &(struct checked_object){ACL_CLUSTER, "", 1 << ACL_ALTER},
            .object_count = 1};
        struct change_entry *local = change_entry_new();
        struct change_entry *remote = read_back(&change);
        local->status = c->local;
        shared_change_merge(local, remote);
        assert_string_equal(local->status, c->merged);
        assert_string_equal(local->author, "ann@10.0.0.7 as User:ann");
        change_entry_free(local);
        change_entry_free(remote);
        shared_change_free(&change);
    }
}

/* A console reads the plan of a running change, and the console of that change is then killed. */
static void test_a_lapse_reaches_a_plan_that_was_read_before(UNUSED void **state)
{
    static const char id[] = "20260101-000000-00";
    struct shared_writer ann = {"User:ann", "10.0.0.7", .login = "ann"};
    struct list_shared_entries_response_object object = {ACL_CLUSTER, wire_str(""), 1 << ACL_ALTER};
    struct list_shared_entries_response_entry stored = {.id = wire_str(id),
                                                        .version = 5,
                                                        .lease = SHARED_LEASE_HELD,
                                                        .summary = wire_str("{}"),
                                                        .objects = {&object, 1}};
    stored.author.principal = stored.author.host = stored.author.login = wire_str("ann");
    stored.editor = stored.author;
    struct shared_entry listed = {id,  SHARED_CHANGE,  5, SHARED_LEASE_HELD, ann,
                                  ann, .summary = "{}"};
    struct cluster_changes changes = {
        .listing = &(struct shared_entries){.is_read = true, .items = &listed, .count = 1},
        .plan = &(struct list_shared_entries_response){.entries = {&stored, 1}},
        .plan_version = 5};
    memcpy(changes.plan_id, id, sizeof id);
    int64_t edition = cluster_changes_edition(&changes, id);

    listed.lease = SHARED_LEASE_LAPSED;
    assert_int_not_equal(cluster_changes_edition(&changes, id), edition);
    struct change_entry *entry = nullptr;
    assert_int_equal(cluster_changes_read(&changes, "/nonexistent", id, &entry, nullptr), ERR_NONE);
    assert_true(entry->stored.has_plan);
    assert_false(entry->stored.is_running);
    change_entry_free(entry);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_undo_needs_the_rights_that_the_broker_checked),
        cmocka_unit_test(test_a_procedure_has_no_undo),
        cmocka_unit_test(test_a_new_kind_shares_only_its_name),
        cmocka_unit_test(test_every_other_kind_can_be_undone_by_colleagues),
        cmocka_unit_test(test_a_plan_with_a_secret_is_withheld),
        cmocka_unit_test(test_a_title_loses_its_path),
        cmocka_unit_test(test_a_body_beyond_the_limits_is_not_read),
        cmocka_unit_test(test_a_colleagues_status_replaces_only_an_older_one),
        cmocka_unit_test(test_a_lapse_reaches_a_plan_that_was_read_before),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
