/* Tests topic, config, group, broker and throttle actions: parsing, previews and requests. Brokers
 * 1 and 2 are live; brokers 3 and 4 are down. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>

#include "common/wire/kafka_error.h"
#include "common/wire/messages/create_partitions.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/delete_groups.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/messages/unregister_broker.h"
#include "console/core/engine/admin_request.h"
#include "console/core/engine/change_entry.h"
#include "console/core/engine/kafka_command.h"
#include "console/core/engine/partition_requests.h"
#include "console/core/model/derive.h"
#include "console/core/snapshot/draft.h"
#include "console/features/partitions/kinds.h"
#include "tests/console/fixtures/action_fixture.h"
#include "tests/console/fixtures/command_fixture.h"
#include "tests/support/test_main.h"

struct cluster_state {
    int64_t read_ms;
    int64_t settings_ms;
    int partitions;
    int members;
    const char *retention; /* The topic's retention.ms override, or NULL. */
    bool settings_unread;
    const char *rate; /* The throttle rate of brokers 1 and 2, or NULL. */
    bool throttled;   /* Topic orders has throttled replicas. */
};

static const struct cluster_state defaults = {
    .read_ms = BEFORE_MS, .settings_ms = BEFORE_MS, .partitions = 3, .retention = "1000"};

static void add_settings(struct model *m, const struct cluster_state *s)
{
    m->settings = arena_array(&m->arena, 3, sizeof *m->settings);
    m->settings_count = s->settings_unread ? 0 : 3;
    for (int i = 1; i <= 2; i++) {
        struct model_setting *rate = arena_array(&m->arena, 1, sizeof *rate);
        *rate = (struct model_setting){.name = "leader.replication.throttled.rate",
                                       .value = s->rate == NULL ? "9" : s->rate,
                                       .set = s->rate != NULL};
        m->settings[i] =
            (struct model_settings){.broker = i, .read_ms = s->settings_ms, .settings = rate};
        /* Like Apache Kafka, broker 2 omits the config if it is not set. */
        m->settings[i].count = i == 1 || s->rate != NULL;
    }
    struct model_settings *of = m->settings;
    of->topic = "orders";
    of->broker = MODEL_NO_BROKER;
    of->read_ms = s->settings_ms;
    of->settings = arena_array(&m->arena, 3, sizeof *of->settings);
    of->count = 3;
    of->settings[0] =
        (struct model_setting){.name = "cleanup.policy", .value = "delete", .source = "default"};
    of->settings[1] = (struct model_setting){.name = "fixed", .value = "1", .read_only = true};
    of->settings[2] = (struct model_setting){.name = "retention.ms",
                                             .value = s->retention == NULL ? "9" : s->retention,
                                             .source = "broker",
                                             .fallback = "604800000",
                                             .set = s->retention != NULL};
}

static const struct model *model_of(struct cluster_state s)
{
    struct model *m = model_new();
    m->cluster_id = "5L6g3nShT-eMCtK--X86sw";
    for (int i = 0; i < MODEL_PART_COUNT; i++) {
        m->parts[i] = (struct model_part){MODEL_READ, s.read_ms, .error = NULL};
    }
    struct model_broker *b = model_set_brokers(m, 4);
    for (int i = 0; i < 4; i++) {
        b[i] = (struct model_broker){.id = i + 1, .host = "127.0.0.1", .alive = i < 2};
    }
    struct model_topic *t = model_set_topics(m, 2);
    t[0].name = "orders";
    t[0].id = uuid_from_number(7);
    t[0].throttled = s.throttled;
    struct model_partition *p = model_set_partitions(m, &t[0], s.partitions);
    for (int i = 0; i < s.partitions; i++) {
        p[i].partition = i;
        model_set_replicas(m, &p[i], 1)->broker = 3;
    }
    t[1].name = "__consumer_offsets";
    t[1].internal = true;
    t[1].internal = true;
    struct model_group *g = model_set_groups(m, 1);
    g->group = "readers";
    g->state = "Empty";
    g->members_state = g->offsets_state = MODEL_READ;
    g->members_read_ms = g->offsets_read_ms = s.read_ms;
    g->members = arena_array(&m->arena, 2, sizeof *g->members);
    g->member_count = s.members;
    add_settings(m, &s);
    model_sort(m);
    model_freeze(m);
    return m;
}

static struct action action;

static void deliver_snapshot(struct cluster_state s)
{
    const struct model *m = model_of(s);
    action_on_snapshot(&action, m);
    model_unref(m);
}

static enum err open_command(struct cluster_state s, const char *text)
{
    struct action_spec spec;
    struct err_text why;
    enum err e = parse_command(&spec, text, 0, &why);
    if (e == ERR_NONE) {
        const struct model *m = model_of(s);
        action_free(&action);
        e = action_open(&action, m, "127.0.0.1:9092", &spec, &why);
        model_unref(m);
    }
    return e;
}

static int teardown(void **state)
{
    (void)state;
    action_free(&action);
    return 0;
}

static void test_invalid_commands(void **state)
{
    (void)state;
    static const char *const bad[] = {
        "topic",
        "topic create",
        "topic create x a=b 3",
        "topic create x 0",
        "topic create x y",
        "topic create x 1 0",
        "topic create x 1 1 1",
        "topic alter --partitions x",
        "topic alter x --partitions -1",
        "topic delete",
        "topic delete x y",
        "topic rename x y",
        "cluster alter",
        "topic alter x",
        "broker alter x a=b",
        "topic alter x =1",
        "group delete",
        "group rename x",
        "group delete x y",
        "broker unregister",
        "broker unregister x",
        "broker unregister 1 2",
    };
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        assert_int_equal(open_command(defaults, bad[i]), ERR_INVALID);
    }
}

static void test_previews(void **state)
{
    (void)state;
    static const struct {
        const char *typed;
        const char *words[2];
        /* The name that the user must type to confirm: "" if none is needed, or NULL if the command
         * must be rejected. */
        const char *name;
    } cases[] = {
        {"topic create shop 3 2", {"Create topic shop", "2 per partition"}, ""},
        {"topic create orders 3 1", {"it already exists", ""}, NULL},
        {"topic create sh/op 3 1", {"letters, digits, '.', '_' and '-'", ""}, NULL},
        {"topic create .. 3 1", {"letters, digits", ""}, NULL},
        {"topic create shop 3 3", {"exceeds the 2 live brokers", ""}, NULL},
        {"topic alter orders --partitions 5",
         {"5 partitions", "cannot be removed later"},
         "orders"},
        {"topic alter orders --partitions 3",
         {"Nothing to do: the topic already has this many partitions", ""},
         NULL},
        {"topic alter orders --partitions 2",
         {"The partition count of a topic cannot be reduced", ""},
         NULL},
        {"topic delete orders",
         {"The topic's records will be deleted permanently", "3 partitions"},
         "orders"},
        {"topic delete __consumer_offsets", {"Cannot delete an internal topic", ""}, NULL},
        {"topic alter orders retention.ms=5000",
         {"retention.ms  1000 = 1s -> 5000 = 5s", "Alter configs of topic orders"},
         ""},
        {"topic alter orders retention.ms",
         {"retention.ms  1000 = 1s -> 604800000 (inherited) = 7d", ""},
         ""},
        {"topic alter orders retention.ms=-1", {"retention.ms  1000 = 1s -> -1", ""}, ""},
        {"topic alter orders retention.ms=5", {"deleted data does not return", ""}, "orders"},
        {"topic alter orders cleanup.policy=compact",
         {"cleanup.policy  delete (default) -> compact", "compaction keeps the last record"},
         "orders"},
        {"topic alter orders retention.ms=1000",
         {"Nothing to do: the configs already have these values", ""},
         NULL},
        {"topic alter orders retention.ms=1000 cleanup.policy=x",
         {"unchanged", "cleanup.policy  delete (default) -> x"},
         ""},
        {"topic alter orders nonsense=1", {"unknown config name", ""}, NULL},
        {"topic alter orders fixed=2", {"read-only config", ""}, NULL},
        {"group delete readers",
         {"committed offsets will be deleted", "Empty, 0 members"},
         "readers"},
        {"broker unregister 1", {"running broker. Stop it first", ""}, NULL},
        {"broker unregister 3", {"still has replicas", ""}, NULL},
        {"broker unregister 4", {"will register again", ""}, "4"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_int_equal(open_command(defaults, cases[i].typed), ERR_NONE);
        assert_true(panel_contains(&action, cases[i].words[0]));
        assert_true(panel_contains(&action, cases[i].words[1]));
        assert_int_equal(action.plan.possible, cases[i].name != NULL);
        if (cases[i].name != NULL) {
            assert_string_equal(action.plan.confirm_name, cases[i].name);
        }
    }
}

static void test_missing_or_unread_resources(void **state)
{
    (void)state;
    static const char *const gone[] = {"topic delete x",    "topic alter x --partitions 3",
                                       "topic alter x a=b", "broker alter 9 a=b",
                                       "group delete x",    "broker unregister 9"};
    for (size_t i = 0; i < sizeof gone / sizeof *gone; i++) {
        assert_int_equal(open_command(defaults, gone[i]), ERR_NOT_FOUND);
    }
    struct cluster_state s = defaults;
    s.members = 1;
    assert_int_equal(open_command(s, "group delete readers"), ERR_NONE);
    assert_true(panel_contains(&action, "Cannot delete the group: it has active members"));
    s.settings_unread = true;
    assert_int_equal(open_command(s, "topic alter orders retention.ms=5"), ERR_NONE);
    assert_true(panel_contains(&action, "Waiting for the configs of the topic."));
    /* Once the topic's configs arrive, the preview is rebuilt and must be displayed again
     * before it can be confirmed. */
    deliver_snapshot(defaults);
    assert_true(panel_contains(&action, "retention.ms"));
    assert_true(action.plan.possible);
    assert_false(panel_of(&action)->drawn);
    action_mark_drawn(&action, true, 1);
    assert_true(panel_contains(&action, "Press y, then type the name to confirm."));
}

static void ready(struct cluster_state s, const char *words, const char *name)
{
    assert_int_equal(open_command(s, words), ERR_NONE);
    action_mark_drawn(&action, true, action_row_count(&action));
    assert_true(action_handle_key(&action, 'y', CONFIRMED_MS));
    if (name != NULL) {
        assert_int_equal(action.state, ACTION_TYPING);
        assert_true(action_submit_name(&action, name, CONFIRMED_MS));
    }
    assert_int_equal(action.state, ACTION_CHECKING);
    s.read_ms = s.settings_ms = AFTER_MS;
    deliver_snapshot(s);
    assert_int_equal(action.state, ACTION_READY);
    assert_int_equal(action.batch.phase, ACTION_PHASE_RESOURCE);
}

static void test_changed_plan_needs_confirmation(void **state)
{
    (void)state;
    assert_int_equal(open_command(defaults, "topic alter orders retention.ms=5000"), ERR_NONE);
    action_mark_drawn(&action, true, 1);
    assert_true(panel_contains(&action, "y: apply   c: Kafka"));
    assert_true(action_handle_key(&action, 'y', CONFIRMED_MS));
    struct cluster_state s = defaults;
    /* Only the metadata is refreshed, so the action must keep waiting for fresh configs. */
    s.read_ms = AFTER_MS;
    const struct model *m = model_of(s);
    action_on_snapshot(&action, m);
    assert_int_equal(action.state, ACTION_CHECKING);
    model_unref(m);
    s.settings_ms = AFTER_MS;
    s.retention = "7";
    m = model_of(s);
    action_on_snapshot(&action, m);
    model_unref(m);
    assert_int_equal(action.state, ACTION_PREVIEW);
    assert_true(panel_contains(&action, "retention.ms  7 -> 5000 = 5s"));
}

static bool command_contains(const char *text)
{
    AUTO_FREE char *command = action_kafka_command(&action);
    return strstr(command, text) != NULL;
}

static void test_kafka_cli_equivalents(void **state)
{
    (void)state;
    static const struct {
        const char *typed;
        const char *words;
    } cases[] = {
        {"topic create shop 3 2", "kafka-topics.sh --bootstrap-server 127.0.0.1:9092 --create "
                                  "--topic shop --partitions 3 --replication-factor 2"},
        {"topic alter orders --partitions 5", "--alter --topic orders --partitions 5"},
        {"topic delete orders", "--delete --topic orders"},
        {"topic alter orders retention.ms cleanup.policy=compact",
         "--entity-type topics --entity-name orders --add-config cleanup.policy=compact "
         "--delete-config retention.ms"},
        {"topic alter orders cleanup.policy=compact,delete",
         "--add-config 'cleanup.policy=[compact,delete]'"},
        {"group delete readers", "kafka-consumer-groups.sh --bootstrap-server 127.0.0.1:9092 "
                                 "--delete --group readers"},
        {"broker unregister 4",
         "kafka-cluster.sh unregister --bootstrap-server 127.0.0.1:9092 --id 4"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_int_equal(open_command(defaults, cases[i].typed), ERR_NONE);
        assert_true(command_contains(cases[i].words));
    }
    assert_int_equal(open_command(defaults, "broker unregister 4"), ERR_NONE);
    action.command_config = "/etc/kafka/client.properties";
    assert_true(command_contains("--bootstrap-server 127.0.0.1:9092 --command-config "
                                 "/etc/kafka/client.properties --id 4"));
    assert_int_equal(open_command(defaults, "topic alter orders --partitions 2"), ERR_NONE);
    /* The dialog offers no equivalent Kafka CLI command for a change that it rejects. */
    assert_false(panel_contains(&action, "c: Kafka"));
}

static struct admin_request request;

static void send_command(const char *words, const char *name)
{
    ready(defaults, words, name);
    admin_request_start(&request, NULL, &action, false, save_response, &last_response);
}

static void reply(const void *response)
{
    sent.done(sent.ctx, &(struct client_result){.error_message = "", .response = response});
}

static void test_topic_requests(void **state)
{
    (void)state;
    send_command("topic create shop 3 2", NULL);
    const struct create_topics_request *c = sent.body;
    assert_int_equal(sent.api_key, WIRE_CREATE_TOPICS);
    assert_true(wire_str_is(c->topics.items[0].name, "shop"));
    assert_int_equal(c->topics.items[0].num_partitions, 3);
    assert_int_equal(c->topics.items[0].replication_factor, 2);
    assert_false(c->validate_only);
    struct create_topics_response_topic created = {.error_code = KAFKA_TOPIC_ALREADY_EXISTS,
                                                   .error_message = wire_str("words")};
    reply(&(struct create_topics_response){.topics = {&created, 1}});
    assert_int_equal(last_response.code, KAFKA_TOPIC_ALREADY_EXISTS);
    assert_string_equal(last_message, "words");

    send_command("topic alter orders --partitions 5", "orders");
    const struct create_partitions_request *g = sent.body;
    assert_int_equal(sent.api_key, WIRE_CREATE_PARTITIONS);
    assert_int_equal(g->topics.items[0].count, 5);
    assert_int_equal(g->topics.items[0].assignments.count, -1);
    /* A response that omits the requested topic must be treated as an error. */
    reply(&(struct create_partitions_response){0});
    assert_int_equal(last_response.code, KAFKA_UNKNOWN_SERVER_ERROR);

    send_command("topic delete orders", "orders");
    const struct delete_topics_request *d = sent.body;
    assert_int_equal(sent.api_key, WIRE_DELETE_TOPICS);
    assert_true(wire_str_is(d->topic_names.items[0], "orders"));
    assert_true(sent.max_version < 6); /* Versions before 6 identify topics by name. */
    struct delete_topics_response_response deleted = {.error_code = KAFKA_NONE};
    reply(&(struct delete_topics_response){.responses = {&deleted, 1}});
    assert_int_equal(last_response.code, KAFKA_NONE);
}

static void test_config_group_and_broker_requests(void **state)
{
    (void)state;
    send_command("topic alter orders retention.ms cleanup.policy=compact", "orders");
    const struct incremental_alter_configs_request *i = sent.body;
    assert_int_equal(i->resources.items[0].resource_type, 2);
    assert_int_equal(i->resources.items[0].configs.count, 2);
    assert_int_equal(i->resources.items[0].configs.items[0].config_operation, 1);
    assert_int_equal(i->resources.items[0].configs.items[1].config_operation, 0);
    assert_true(wire_str_is(i->resources.items[0].configs.items[1].value, "compact"));
    struct incremental_alter_configs_response_response altered = {
        .error_code = KAFKA_INVALID_CONFIG, .error_message = wire_str("no")};
    reply(&(struct incremental_alter_configs_response){.responses = {&altered, 1}});
    assert_int_equal(last_response.code, KAFKA_INVALID_CONFIG);

    send_command("group delete readers", "readers");
    const struct delete_groups_request *g = sent.body;
    assert_int_equal(sent_to.kind, CLUSTER_COORDINATOR);
    assert_true(wire_str_is(g->groups_names.items[0], "readers"));
    struct delete_groups_response_result gone = {.error_code = KAFKA_NON_EMPTY_GROUP};
    reply(&(struct delete_groups_response){.results = {&gone, 1}});
    assert_int_equal(last_response.code, KAFKA_NON_EMPTY_GROUP);
    send_command("group delete readers", "readers");
    gone.error_code = KAFKA_COORDINATOR_NOT_AVAILABLE;
    reply(&(struct delete_groups_response){.results = {&gone, 1}});
    assert_true(action_error_is_ambiguous(last_response.code));

    send_command("broker unregister 4", "4");
    const struct unregister_broker_request *u = sent.body;
    assert_int_equal(u->broker_id, 4);
    reply(&(struct unregister_broker_response){.error_code = KAFKA_NONE});
    assert_int_equal(last_response.code, KAFKA_NONE);
    action_sent(&action);
    action_on_response(&action, &last_response, RESPONSE_MS);
    assert_true(panel_contains(&action, "Done: Unregister broker 4."));
}

/* Sends the throttle's requests: one each for brokers 1 and 2, and one for topic orders. */
static void send_throttle(void)
{
    action.batch = (struct action_batch){ACTION_PHASE_RESOURCE, 0, action.plan.row_count};
    admin_request_start(&request, NULL, &action, false, save_response, &last_response);
}

/* The throttle's rows 0 and 1 are brokers, and row 2 is a topic. Each has a request. */
static void deliver_for(int row, struct client_result result)
{
    struct client_request of_row = sent_before(2 - row);
    of_row.done(of_row.ctx, &result);
}

static void reply_for(int row, int16_t code)
{
    struct incremental_alter_configs_response_response result = {
        .error_code = code,
        .error_message = wire_str("no"),
        .resource_type = row < 2 ? 4 : 2,
        .resource_name = wire_str(action.plan.rows[row].topic)};
    struct incremental_alter_configs_response response = {.responses = {&result, 1}};
    deliver_for(row, (struct client_result){.response = &response});
}

static void fail_request(int row, enum err error, bool not_sent)
{
    deliver_for(
        row, (struct client_result){.error = error, .error_message = "down", .not_sent = not_sent});
}

static void open_throttle(struct cluster_state s, const char *word)
{
    struct action_spec spec;
    struct err_text why;
    const struct model *m = model_of(s);
    spec = spec_of(&action_throttle, "%s", word);
    action_free(&action);
    assert_int_equal(action_open(&action, m, "127.0.0.1:9092", &spec, &why), ERR_NONE);
    model_unref(m);
}

static void test_throttle_previews(void **state)
{
    (void)state;
    static const char *const bad[] = {"",  "0", "-1", "x", "20", "20000", "20B", "9999999999999GB",
                                      "on"};
    struct action_spec spec;
    struct err_text why;
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        assert_int_equal(action_parse(&spec, &action_throttle, &bad[i], 1, 0, NULL, &why),
                         ERR_INVALID);
    }
    open_throttle(defaults, "off");
    assert_true(
        panel_contains(&action, "Nothing to do: the throttles are already set as requested."));
    struct cluster_state s = defaults;
    s.settings_unread = true;
    /* Until the broker configs are fetched, the console cannot know which throttles to remove. */
    open_throttle(s, "off");
    assert_true(panel_contains(&action, "Waiting for the configs of broker 1."));
    assert_false(action.plan.possible);
    /* Another poll without the configs must not be reported as a cluster change. */
    deliver_snapshot(s);
    assert_false(panel_contains(&action, "The cluster has changed"));
    deliver_snapshot(defaults);
    assert_true(
        panel_contains(&action, "Nothing to do: the throttles are already set as requested."));
    open_throttle(defaults, "2KiB/s");
    assert_true(panel_contains(&action, "broker 1  not throttled -> 2.0 KiB/s"));
    assert_false(panel_contains(&action, "orders")); /* None of its partitions is moving. */
    s = defaults;
    s.rate = "2048";
    s.throttled = true;
    /* With throttles set, `cluster throttle off` must remove them from both brokers and topics. */
    open_throttle(s, "off");
    assert_true(panel_contains(&action, "broker 2  2.0 KiB/s -> not throttled"));
    assert_true(panel_contains(&action, "orders  throttled -> not throttled"));
    /* Two brokers and topic orders change; __consumer_offsets has no throttle to remove. */
    assert_int_equal(action.plan.row_count, 3);
}

/* A broker that is down will still have its throttle when it restarts. */
static void test_down_broker_keeps_throttle(void **state)
{
    (void)state;
    struct cluster_state s = defaults;
    open_throttle(s, "off");
    assert_true(panel_contains(&action, "Brokers that are down keep their current throttle: 3,4."));
    s.rate = "2048";
    open_throttle(s, "off");
    assert_true(panel_contains(&action, "Brokers that are down keep their current throttle: 3,4."));
}

/* A throttle change sends several IncrementalAlterConfigs requests in parallel. It completes when
 * all have finished, and reports the first error. */
static void test_throttle_requests(void **state)
{
    (void)state;
    struct cluster_state s = defaults;
    s.rate = "2048";
    s.throttled = true;
    open_throttle(s, "off");
    sent_count = 0;
    send_throttle();
    assert_int_equal(sent_count, 3); /* One request per broker, then one for all topics. */
    const struct incremental_alter_configs_request *r = sent.body;
    assert_int_equal(sent_to.kind, CLUSTER_ANY);
    assert_int_equal(r->resources.items[0].resource_type, 2);
    assert_true(wire_str_is(r->resources.items[0].configs.items[0].name,
                            "leader.replication.throttled.replicas"));
    assert_int_equal(r->resources.items[0].configs.items[1].config_operation, 1);
    last_response.code = -2;
    reply_for(0, KAFKA_NONE);
    reply_for(1, KAFKA_INVALID_REQUEST);
    assert_int_equal(last_response.code, -2); /* There is no result until all have answered. */
    reply_for(2, KAFKA_NONE);
    assert_int_equal(last_response.code, KAFKA_INVALID_REQUEST);
    assert_int_equal(last_response.done, 2);
    assert_string_equal(last_message, "2: no");
    send_throttle();
    reply_for(0, KAFKA_NONE);
    reply_for(1, KAFKA_NONE);
    fail_request(2, ERR_UNREACHABLE, true);
    /* Two requests succeeded, so this is a partial failure rather than a connection error. */
    assert_int_equal(last_response.error, ERR_NONE);
    assert_int_equal(last_response.code, KAFKA_BROKER_NOT_AVAILABLE);
    assert_int_equal(last_response.done, 2);
    send_throttle();
    fail_request(0, ERR_REFUSED, true);
    reply_for(1, KAFKA_INVALID_REQUEST);
    fail_request(2, ERR_TIMEOUT, false);
    /* The timeout outranks the other two errors, because it leaves the outcome unknown. */
    assert_true(action_error_is_ambiguous(last_response.code));
    send_throttle();
    reply_for(0, KAFKA_NONE);
    deliver_for(
        1, (struct client_result){.response = &(struct incremental_alter_configs_response){0}});
    reply_for(2, KAFKA_NONE);
    assert_int_equal(last_response.code, KAFKA_UNKNOWN_SERVER_ERROR);
    send_throttle();
    for (int i = 0; i < 3; i++) {
        reply_for(i, KAFKA_NONE);
    }
    assert_int_equal(last_response.code, KAFKA_NONE);
    assert_int_equal(last_response.error, ERR_NONE);
    /* With no throttled topic, only the requests for broker configs are sent. */
    s.throttled = false;
    open_throttle(s, "off");
    send_throttle();
    assert_int_equal(sent_to.kind, CLUSTER_BROKER);
    assert_int_equal(sent_to.broker_id, 2);
    admin_request_free(&request);
}

/* An undo restores old values and deletes configs that were not set before. */
static void test_config_undo(void **state)
{
    (void)state;
    struct err_text why;
    struct action_spec spec;
    struct action_row rows[3] = {
        {.topic = "retention.ms", .from_text = "5", .to_text = "1000"},
        {.topic = "fixed", .from_text = "3", .to_text = "3", .skip_reason = "unchanged"},
        {.topic = "cleanup.policy", .to_text = "compact"}};
    struct change_entry *r = change_entry_new();
    r->kind = "config";
    r->topic = "orders";
    r->reversible = true;
    r->title = "Alter configs of topic orders";
    r->phases = 1u << ACTION_PHASE_RESOURCE;
    r->cluster_id = "5L6g3nShT-eMCtK--X86sw";
    r->rows = rows;
    r->row_count = 3;
    assert_int_equal(action_spec_replay(&spec, r, false, &why), ERR_UNSUPPORTED);
    assert_int_equal(action_spec_replay(&spec, r, true, &why), ERR_NONE);
    assert_string_equal(spec.topic, "orders");
    const struct model *m = model_of(defaults);
    assert_int_equal(action_open(&action, m, "", &spec, &why), ERR_NONE);
    assert_string_equal(action.plan.title, "Undo: Alter configs of topic orders");
    assert_string_equal(action.plan.rows[0].to_text, "5");
    assert_true(action.plan.possible); /* The config that was left unchanged is not restored. */
    action_free(&action);
    model_unref(m);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_invalid_commands, teardown),
        cmocka_unit_test_teardown(test_previews, teardown),
        cmocka_unit_test_teardown(test_missing_or_unread_resources, teardown),
        cmocka_unit_test_teardown(test_kafka_cli_equivalents, teardown),
        cmocka_unit_test_teardown(test_changed_plan_needs_confirmation, teardown),
        cmocka_unit_test_teardown(test_topic_requests, teardown),
        cmocka_unit_test_teardown(test_config_group_and_broker_requests, teardown),
        cmocka_unit_test_teardown(test_throttle_previews, teardown),
        cmocka_unit_test_teardown(test_down_broker_keeps_throttle, teardown),
        cmocka_unit_test_teardown(test_throttle_requests, teardown),
        cmocka_unit_test_teardown(test_config_undo, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
