/* Tests how problems form incidents, and which action each one offers. Source of the situations: a
 * cluster of release 0.12.0 with a slow disk, where the remedy key offered that broker 106 leaders.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

#include "common/base/guides.h"
#include "common/base/series.h"
#include "common/wire/kafka_error.h"
#include "common/wire/message_keys.h"
#include "common/wire/messages/describe_statistics.h"
#include "console/core/model/derive.h"
#include "console/core/poller/responses/broker_statistics.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/groups/commit_history.h"
#include "console/core/snapshot/groups/group_activity.h"
#include "console/core/snapshot/timeline.h"
#include "console/core/snapshot/transactions.h"
#include "console/core/text/causes.h"
#include "console/features/brokers/screens.h"
#include "tests/console/fixtures/screen_fixture.h"
#include "tests/support/test_main.h"

enum { BROKERS = 4, NOW_MS = 100000000, STARTED_MS = NOW_MS - 3600000, FAULT_MS = NOW_MS - 240000 };

/* Each digit of `replicas` is a broker in the ISR, and the first one is preferred. */
static void set_topic(struct model *m, int index, const char *name, const char *replicas,
                      int leader)
{
    struct model_topic *t = &m->topics[index];
    struct model_partition *p = model_set_partitions(m, t, 1);
    struct model_replica *r = model_set_replicas(m, p, (int)strlen(replicas));
    t->name = name;
    t->min_insync = 1;
    p->leader = leader;
    for (int i = 0; i < p->replica_count; i++) {
        r[i].broker = replicas[i] - '0';
        r[i].in_sync = true;
    }
}

/* Broker 3 follows "orders" and the offsets topic. It has no replica of "other". */
static struct model *new_cluster(void)
{
    struct model *m = model_new();
    m->first_ms = STARTED_MS;
    m->taken_ms = NOW_MS;
    for (int i = 0; i < MODEL_PART_COUNT; i++) {
        m->parts[i] = (struct model_part){MODEL_READ, NOW_MS, .error = NULL};
    }
    m->quorum.leader = 1;
    struct model_broker *b = model_set_brokers(m, BROKERS);
    for (int i = 0; i < BROKERS; i++) {
        b[i].id = i + 1;
        b[i].alive = b[i].reports_statistics = true;
        broker_status_set(m, &b[i])->read_ms = NOW_MS;
    }
    model_set_topics(m, 4);
    set_topic(m, 0, "__consumer_offsets", "132", 1);
    set_topic(m, 1, "orders", "213", 2);
    set_topic(m, 2, "other", "412", 4);
    set_topic(m, 3, "third", "312", 3);
    return m;
}

static struct broker_status *status_of(struct model *m, int id)
{
    return broker_status_set(m, model_find_broker(m, id));
}

static void slow_down_disk(struct model *m, int id)
{
    status_of(m, id)->slowness[SLOW_DISK] =
        (struct slowness){.is_reported = true, .worst_ms = 400, .level_ms = 5000};
    m->since_ms[MODEL_REASON_SLOW_DISK] = FAULT_MS;
}

static void stop_broker(struct model *m, int id, int64_t at_ms)
{
    model_find_broker(m, id)->alive = false;
    m->since_ms[MODEL_REASON_MISSING] = at_ms;
    FOR_EACH_MUTABLE(t, m->topics, m->topic_count) {
        struct model_partition *p = t->partitions;
        FOR_EACH_MUTABLE(r, p->replicas, p->replica_count) {
            r->in_sync &= r->broker != id;
        }
        p->leader = p->leader != id        ? p->leader
                    : p->replica_count > 1 ? p->replicas[1].broker
                                           : MODEL_NO_BROKER;
    }
}

/* Returns the offset of the only group, "billing", which has one member. */
static struct model_offset *add_group(struct model *m, const char *topic,
                                      enum model_progress progress)
{
    struct model_group *g = model_set_groups(m, 1);
    struct model_member member = {.member_id = "m", .client_id = "c", .host = "h"};
    struct model_offset offset = model_offset_of(topic, 0);
    offset.member = 0;
    offset.committed = 5;
    offset.end_offset = 105;
    offset.lag = 100;
    offset.lag_ms = 60000;
    offset.progress = g->progress = progress;
    g->group = "billing";
    g->members = arena_dup(&m->arena, &member, sizeof member);
    g->offsets = arena_dup(&m->arena, &offset, sizeof offset);
    g->member_count = g->offset_count = 1;
    g->members_read_ms = g->offsets_read_ms = NOW_MS;
    return g->offsets;
}

static void add_timeouts(struct model *m, const char *topic, int leader, int64_t first_ms)
{
    struct model_client_failure f = {.broker = leader,
                                     .kind = CLIENT_FAILURE_TIMED_OUT_WRITE,
                                     .state = CLIENT_FAILURE_CONTINUOUS,
                                     .client_id = "gateway",
                                     .object = topic,
                                     .error = "REQUEST_TIMED_OUT",
                                     .first_ms = first_ms};
    status_of(m, leader)->client_failures = arena_dup(&m->arena, &f, sizeof f);
    status_of(m, leader)->client_failure_count = 1;
}

/* The latency was 5 ms until `at_ms`. Since then, the writes to `leader` have taken 1.1 s. */
static void raise_latency(struct model *m, int leader, int64_t at_ms)
{
    m->series = arena_alloc(&m->arena, sizeof *m->series);
    series_init(m->series, STARTED_MS);
    series_record(m->series, at_ms, (int64_t[SERIES_KINDS]){[SERIES_PRODUCE_LATENCY] = 5000});
    series_record(m->series, NOW_MS, (int64_t[SERIES_KINDS]){[SERIES_PRODUCE_LATENCY] = 1100000});
    status_of(m, leader)->p99_us[LATENCY_PRODUCE] = 1100000;
}

/* Frees `m`. `expected` has a line for each cause: "- " for a harm, its text, and its action in
 * brackets. If `remedy` is not NULL, some cause's remedy must contain it. */
static void check_causes(struct model *m, const char *expected, const char *remedy)
{
    struct model_cause causes[MODEL_MAX_CAUSES];
    char lines[TEXT_MAX] = "";
    model_freeze(m);
    int count = model_causes(m, causes);
    FOR_EACH(c, causes, count) {
        bool has_action = c->action.kind != ADVICE_NO_ACTION;
        if (c->reason != MODEL_REASON_IDLE) {
            text_add(lines, "%s%s%s\n", c->cause_distance > 0 ? "- " : "", c->what,
                     has_action ? TEXT_FORMAT(" [%s]", c->action.command) : "");
        }
        assert_true(!has_action || strstr(c->remedy, c->action.command) != NULL);
        assert_true(has_action || strstr(c->remedy, "barnabas partition elect ") == NULL);
        assert_true(c->cause_distance == 0 || c->remedy[0] == '\0');
    }
    assert_string_equal(lines, expected);
    if (remedy != NULL && !ARRAY_ANY(c, causes, count, strstr(c->remedy, remedy) != NULL)) {
        fail_msg("no remedy says \"%s\"", remedy);
    }
    model_unref(m);
}

#define SLOW_DISK_OF_3 "broker 3 has a slow disk [broker evacuate 3 --no-maintenance]\n"

static struct model *with_slow_disk_and_harms(void)
{
    struct model *m = new_cluster();
    slow_down_disk(m, 3);
    m->topics[3].partitions->leader = 1;
    raise_latency(m, 2, FAULT_MS - 4000);
    add_timeouts(m, "orders", 2, FAULT_MS + 20000);
    add_group(m, "other", MODEL_FALLS_BEHIND)->commit_interval_ms = 600;
    return m;
}

static void test_a_slow_disk_is_one_incident(UNUSED void **state)
{
    check_causes(with_slow_disk_and_harms(),
                 "broker 3 has a slow disk\n"
                 "- writes take up to 1.1 s, usually 5.0 ms\n"
                 "- writes of gateway time out, and may be stored twice\n"
                 "- group billing is falling behind\n"
                 "- 1 leader stays away from broker 3\n",
                 NULL);
}

static void test_a_harm_needs_a_shared_partition(UNUSED void **state)
{
    struct model *m = new_cluster();
    slow_down_disk(m, 3);
    raise_latency(m, 4, FAULT_MS);
    add_timeouts(m, "other", 4, FAULT_MS);
    add_group(m, "orders", MODEL_FALLS_BEHIND)->commit_interval_ms = 5000;
    check_causes(m,
                 SLOW_DISK_OF_3 "group billing is falling behind\n"
                                "writes timing out for client gateway\n",
                 "speed up");
}

static void test_a_harm_does_not_precede_its_cause(UNUSED void **state)
{
    enum { EARLIER_MS = FAULT_MS - 120000 };
    struct model *m = new_cluster();
    struct model_offset *o = add_group(m, "orders", MODEL_FALLS_BEHIND);
    struct commit_history history = {.caught_up_ms = EARLIER_MS};
    slow_down_disk(m, 3);
    raise_latency(m, 2, EARLIER_MS);
    add_timeouts(m, "orders", 2, EARLIER_MS);
    o->commit_interval_ms = 600;
    o->history = &history;
    check_causes(m,
                 SLOW_DISK_OF_3 "group billing is falling behind\n"
                                "writes timing out for client gateway\n",
                 NULL);
}

static void test_a_slow_disk_does_not_explain_a_stall(UNUSED void **state)
{
    struct model *m = new_cluster();
    slow_down_disk(m, 3);
    add_group(m, "third", MODEL_STALLED)->commit_interval_ms = 600;
    check_causes(m, SLOW_DISK_OF_3 "group billing is stalled\n", NULL);
}

static void test_the_page_of_a_harmed_group_names_the_broker(UNUSED void **state)
{
    struct model *m = with_slow_disk_and_harms();
    struct model_cause cause;
    model_freeze(m);
    assert_true(model_explain_group(m, m->groups, &cause));
    assert_true(starts_with(cause.remedy, "its consumers wait because broker 3 has a slow disk"));
    model_unref(m);
}

static void test_a_blocked_group_belongs_to_the_broker_of_its_partition(UNUSED void **state)
{
    struct model *m = new_cluster();
    set_topic(m, 2, "other", "4", 4);
    add_group(m, "other", MODEL_STALLED);
    slow_down_disk(m, 3);
    stop_broker(m, 4, NOW_MS - 6000);
    check_causes(m, "broker 4 is down\n- 1 group is blocked by this outage\n" SLOW_DISK_OF_3, NULL);
}

static void test_a_hanging_transaction_explains_only_its_readers(UNUSED void **state)
{
    for (int is_shared = 0; is_shared < 2; is_shared++) {
        struct model *m = new_cluster();
        struct transaction_partition partition = {is_shared ? "orders" : "other", 0,
                                                  .status = TRANSACTION_HANGING};
        struct model_transaction t = {"pay", .status = TRANSACTION_HANGING,
                                      .partitions = &partition, .partition_count = 1};
        struct model_backlog backlog = {.transactional_id = "pay", .hanging = is_shared};
        m->transactions.items = &t;
        m->transactions.count = 1;
        add_group(m, "orders", MODEL_BLOCKED)->backlog = &backlog;
        check_causes(m,
                     TEXT_FORMAT("transaction pay is hanging [transaction abort pay]\n"
                                 "%sgroup billing is blocked by open transaction pay\n",
                                 is_shared ? "- " : ""),
                     NULL);
    }
}

static void test_leaders_return_only_to_healthy_brokers(UNUSED void **state)
{
    struct model *m = new_cluster();
    m->topics[2].partitions->leader = m->topics[3].partitions->leader = 1;
    struct model *slow = model_copy(m);
    struct model *suspect = model_copy(m);
    check_causes(m, "leaders not preferred (2) [partition elect]\n", NULL);
    slow_down_disk(slow, 3);
    check_causes(slow,
                 "broker 3 has a slow disk\n- 1 leader stays away from broker 3\n"
                 "leaders not preferred (1) [partition elect broker=4]\n",
                 NULL);
    status_of(suspect, 3)->slowness[SLOW_DISK].level_ms = 500;
    suspect->topics[2].partitions->leader = 4;
    struct model *lagging = model_copy(suspect);
    check_causes(suspect, "1 leader stays away from broker 3\n",
                 "wait, because broker 3 may be slow");
    status_of(lagging, 3)->slowness[SLOW_FOLLOWER].level_ms = 500;
    check_causes(lagging, "1 leader stays away from broker 3\n",
                 "wait, because broker 3 may be slow");
}

static void test_leaders_leave_a_slow_broker_only_for_healthy_ones(UNUSED void **state)
{
    struct model *m = new_cluster();
    slow_down_disk(m, 3);
    status_of(m, 1)->slowness[SLOW_FOLLOWER].is_reported = true;
    struct model *both = model_copy(m);
    check_causes(m, SLOW_DISK_OF_3 "broker 1 is a slow follower\n", NULL);
    status_of(both, 2)->slowness[SLOW_FOLLOWER].is_reported = true;
    check_causes(
        both, "broker 3 has a slow disk\nbrokers 1, 2 are slow followers\n",
        "leave its leaders, because broker 1, which would lead instead, is a slow follower");
}

static void report_full_loop(struct model *m, int32_t node,
                             struct describe_statistics_response_loop_share *shares, int count)
{
    struct describe_statistics_response_condition condition = {
        wire_str("event_loop_full"), wire_str("95% busy"), .shares = {shares, count}};
    struct describe_statistics_response_broker broker = {.conditions = {&condition, 1}};
    apply_node_conditions(m, node, &(struct describe_statistics_response){.broker = &broker}, 0,
                          NOW_MS);
}

static struct describe_statistics_response_loop_share share_of(int8_t kind, int8_t percent,
                                                               const char *name, int16_t api_key)
{
    return (struct describe_statistics_response_loop_share){kind,
                                                            percent,
                                                            wire_str(name),
                                                            wire_str("alice"),
                                                            wire_str("10.0.0.7"),
                                                            .client_count = 3,
                                                            .api_key = api_key,
                                                            .per_second = 41000,
                                                            .mean_bytes = 270};
}

static void check_full_loop(struct describe_statistics_response_loop_share first,
                            const char *symptoms, const char *remedy)
{
    struct describe_statistics_response_loop_share shares[] = {
        share_of(LOOP_SHARE_KINDS, 99, "of a later release", 0), first,
        share_of(LOOP_SHARE_TOPIC, 55, "orders", 0), share_of(LOOP_SHARE_LOGINS, 9, "", 0)};
    struct model_cause causes[MODEL_MAX_CAUSES];
    struct model *m = new_cluster();
    report_full_loop(m, 2, shares, ARRAY_LENGTH(shares));
    model_freeze(m);
    assert_true(model_causes(m, causes) > 0 && cause_names(causes, CAUSE_TOPIC, "orders", 0));
    assert_string_equal(causes->symptoms, symptoms);
    assert_string_equal(causes->remedy,
                        TEXT_FORMAT("%smove leaders or add nodes; see " GUIDE_FULL_LOOP, remedy));
    model_unref(m);
}

static void test_a_full_loop_names_what_fills_it(UNUSED void **state)
{
    check_full_loop(
        share_of(LOOP_SHARE_CLIENT, 61, "shop", WIRE_PRODUCE),
        "95% busy; client shop 61%, logins 9%; topic orders 55%; shop (alice at "
        "10.0.0.7 and 2 more) sends 41,000 batches/s of 270 B",
        "raise the producer's linger.ms and batch.size; or limit it: barnabas quota "
        "alter user=alice client=shop produce=LIMIT (it now sends 10.6 MiB/s); otherwise ");
    check_full_loop(share_of(LOOP_SHARE_CLIENT, 61, "storm", WIRE_API_VERSIONS),
                    "95% busy; client storm 61%, logins 9%; topic orders 55%; storm (alice at "
                    "10.0.0.7 and 2 more) sends 41,000 ApiVersions requests/s",
                    "let the clients keep their connections open; or give its address a quota for "
                    "connections; otherwise ");
    struct describe_statistics_response_loop_share many =
        share_of(LOOP_SHARE_CLIENT_IDS, 61, "svc", WIRE_PRODUCE);
    many.user = many.host = wire_str("");
    check_full_loop(many,
                    "95% busy; client svc and 2 more 61%, logins 9%; topic orders 55%; svc and 2 "
                    "more (several users) send 41,000 batches/s of 270 B",
                    "raise the producer's linger.ms and batch.size; otherwise ");
    check_full_loop(share_of(LOOP_SHARE_CLIENT_IDS, 61, "c-1", WIRE_OFFSET_COMMIT),
                    "95% busy; client c-1 and 2 more 61%, logins 9%; topic orders 55%; c-1 and 2 "
                    "more (alice at 10.0.0.7) send 41,000 OffsetCommit requests/s",
                    "let the consumer commit less often; otherwise ");
    check_full_loop(
        share_of(LOOP_SHARE_CLIENT, 61, "$(id)", WIRE_FETCH),
        "95% busy; client \"$(id)\" 61%, logins 9%; topic orders 55%; \"$(id)\" (alice at "
        "10.0.0.7 and 2 more) sends 41,000 Fetch requests/s",
        "raise the consumer's fetch.min.bytes and fetch.max.wait.ms; or give it a "
        "request quota; otherwise ");
    struct describe_statistics_response_loop_share bulk =
        share_of(LOOP_SHARE_CLIENT, 20, "bulk", WIRE_PRODUCE);
    bulk.mean_bytes = 1 << 20;
    check_full_loop(bulk,
                    "95% busy; client bulk 20%, logins 9%; topic orders 55%; bulk (alice at "
                    "10.0.0.7 and 2 more) sends 41,000 batches/s of 1.0 MiB",
                    "");
}

static void test_a_loop_full_of_transactions(UNUSED void **state)
{
    struct describe_statistics_response_loop_share shares[] = {
        share_of(LOOP_SHARE_CLIENT, 72, "pay", WIRE_PRODUCE),
        share_of(LOOP_SHARE_CLIENT, 28, "pay", WIRE_END_TXN)};
    struct model_cause causes[MODEL_MAX_CAUSES];
    struct model *m = new_cluster();
    report_full_loop(m, 2, shares, ARRAY_LENGTH(shares));
    model_freeze(m);
    assert_true(model_causes(m, causes) > 0);
    assert_non_null(strstr(causes->symptoms, "pay 72% for Produce, client pay 28% for EndTxn;"));
    assert_true(starts_with(causes->remedy, "let the producers put more records into each"));
    model_unref(m);
}

static void test_a_full_loop_as_an_incident(UNUSED void **state)
{
    struct describe_statistics_response_loop_share shop =
        share_of(LOOP_SHARE_CLIENT, 61, "shop", WIRE_PRODUCE);
    struct describe_statistics_response_loop_share copying =
        share_of(LOOP_SHARE_COPYING, 90, "", 0);
    struct model *m = new_cluster();
    report_full_loop(m, 1, &copying, 1);
    report_full_loop(m, 4, &shop, 1);
    report_full_loop(m, 2, &shop, 1);
    check_causes(m, "node 2 has a full event loop (and 1 more)\nnode 1 has a full event loop\n",
                 NULL);

    /* Slow writes are its harm only if the loop itself is late. */
    for (int is_late = 0; is_late < 2; is_late++) {
        m = new_cluster();
        report_full_loop(m, 2, &shop, 1);
        raise_latency(m, 2, FAULT_MS);
        status_of(m, 2)->p99_us[LATENCY_LOOP] = is_late ? 50000 : 2000;
        check_causes(m,
                     TEXT_FORMAT("node 2 has a full event loop\n%s",
                                 is_late ? "- writes take up to 1.1 s, usually 5.0 ms\n" : ""),
                     NULL);
    }

    m = new_cluster();
    report_full_loop(m, 3, &copying, 1);
    set_topic(m, 3, "third", "312", 1);
    check_causes(m, "node 3 has a full event loop\n1 leader stays away from broker 3\n",
                 "wait, because broker 3 has a full event loop");
}

static void test_a_throttle_stays_while_it_is_needed(UNUSED void **state)
{
    struct model *m = new_cluster();
    m->topics[1].throttled = true;
    struct model *moving = model_copy(m);
    struct model *slow = model_copy(m);
    check_causes(m, "topics throttled (1) [cluster throttle off]\n", NULL);
    moving->topics[1].partitions->replicas[2].adding = true;
    check_causes(moving, "topics throttled (1)\npartitions moving (1)\n",
                 "keep it, because 1 partition is still moving");
    slow_down_disk(slow, 3);
    check_causes(slow, SLOW_DISK_OF_3 "topics throttled (1)\n", "because broker 3 has a slow disk");
}

static void test_a_broker_that_has_just_stopped_may_be_restarting(UNUSED void **state)
{
    static const int64_t ages_ms[] = {6000, 600000};
    FOR_EACH(age_ms, ages_ms, ARRAY_LENGTH(ages_ms)) {
        struct model *m = new_cluster();
        struct model_cause causes[MODEL_MAX_CAUSES];
        stop_broker(m, 3, NOW_MS - *age_ms);
        model_freeze(m);
        assert_true(model_causes(m, causes) > 0);
        assert_int_equal(causes->action.kind, ADVICE_NO_ACTION);
        assert_int_equal(starts_with(causes->remedy, "wait if it is restarting"),
                         age_ms == ages_ms);
        model_unref(m);
    }
}

static int64_t read_first_since_ms(struct model *m)
{
    struct model_cause causes[MODEL_MAX_CAUSES];
    model_freeze(m);
    assert_true(model_causes(m, causes) > 0);
    model_unref(m);
    return causes->since_ms;
}

static void test_a_new_console_dates_an_outage_by_the_history(UNUSED void **state)
{
    enum { FENCED_MS = STARTED_MS - 60000 };
    const struct model_event events[] = {
        {FENCED_MS - 9000, .id = 1, .kind = HISTORY_BROKER_FENCED, .node = 3},
        {FENCED_MS - 5000, .id = 2, .kind = HISTORY_BROKER_UNFENCED, .node = 3},
        {FENCED_MS, .id = 3, .kind = HISTORY_BROKER_FENCED, .node = 3},
        {FENCED_MS + 5000, .id = 4, .kind = HISTORY_BROKER_UNFENCED, .node = 2}};
    for (int count = 2; count <= 4; count++) {
        struct model *m = new_cluster();
        stop_broker(m, 3, 0);
        model_find_broker(m, 3)->fenced = true;
        m->since_ms[MODEL_REASON_FENCED] = status_of(m, 3)->outage_since_ms = STARTED_MS;
        m->timeline = MEM_NEW(struct timeline, .refs = 1, .event_count = count);
        m->timeline->events = arena_dup(&m->timeline->arena, events, sizeof events);
        assert_int_equal(read_first_since_ms(m), count == 2 ? STARTED_MS : FENCED_MS);
    }
}

static void test_a_new_console_dates_a_refused_write_by_the_lag(UNUSED void **state)
{
    const struct group_activity activity = {true, .refused_ms = NOW_MS - 1000,
                                            .refused_error = KAFKA_MESSAGE_TOO_LARGE};
    struct model *m = new_cluster();
    int64_t lag_ms = add_group(m, "orders", MODEL_PROGRESS_UNKNOWN)->lag_ms;
    m->groups->lag_ms = lag_ms;
    m->groups->activity = arena_dup(&m->arena, &activity, sizeof activity);
    m->first_ms = m->since_ms[MODEL_REASON_GROUP_BEHIND] = NOW_MS;
    assert_int_equal(read_first_since_ms(m), NOW_MS - lag_ms);
}

static void show(struct model *draft)
{
    model_freeze(draft);
    ui_show(&ui, draft);
    model_unref(draft);
}

static void test_the_remedy_key_of_a_harm_previews_its_incidents_action(UNUSED void **state)
{
    struct model *m = with_slow_disk_and_harms();
    set_topic(m, 2, "other", "342", 3);
    show(m);
    check("incident");
    keys("jj*");
    assert_true(shows("Move the leaders of broker 3"));
    assert_int_equal(mismatches, 0);
}

static void test_the_remedy_key_opens_the_evidence_of_a_stopped_broker(UNUSED void **state)
{
    struct model *m = new_cluster();
    stop_broker(m, 3, NOW_MS - 6000);
    show(m);
    keys("*");
    assert_ptr_equal(ui_view(&ui)->ops, &view_brokers);
    assert_false(ui.prompt.open);
}

static int run(const char *name)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_slow_disk_is_one_incident),
        cmocka_unit_test(test_a_harm_needs_a_shared_partition),
        cmocka_unit_test(test_a_harm_does_not_precede_its_cause),
        cmocka_unit_test(test_a_slow_disk_does_not_explain_a_stall),
        cmocka_unit_test(test_the_page_of_a_harmed_group_names_the_broker),
        cmocka_unit_test(test_a_blocked_group_belongs_to_the_broker_of_its_partition),
        cmocka_unit_test(test_a_hanging_transaction_explains_only_its_readers),
        cmocka_unit_test(test_leaders_return_only_to_healthy_brokers),
        cmocka_unit_test(test_leaders_leave_a_slow_broker_only_for_healthy_ones),
        cmocka_unit_test(test_a_full_loop_names_what_fills_it),
        cmocka_unit_test(test_a_loop_full_of_transactions),
        cmocka_unit_test(test_a_full_loop_as_an_incident),
        cmocka_unit_test(test_a_throttle_stays_while_it_is_needed),
        cmocka_unit_test(test_a_broker_that_has_just_stopped_may_be_restarting),
        cmocka_unit_test(test_a_new_console_dates_an_outage_by_the_history),
        cmocka_unit_test(test_a_new_console_dates_a_refused_write_by_the_lag),
        cmocka_unit_test_setup_teardown(test_the_remedy_key_of_a_harm_previews_its_incidents_action,
                                        start, stop),
        cmocka_unit_test_setup_teardown(test_the_remedy_key_opens_the_evidence_of_a_stopped_broker,
                                        start, stop),
    };
    return screen_columns(screen) < 80 ? 0 : cmocka_run_group_tests_name(name, tests, NULL, NULL);
}

TEST_MAIN()
{
    return screen_fixture_run(run);
}
