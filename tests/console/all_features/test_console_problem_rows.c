/* Tests that `!` lists every object that a health line names, and where follower lag is traced to.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/wire/node_conditions.h"
#include "console/core/health/broker_slowness.h"
#include "console/core/health/client_failures.h"
#include "console/core/health/follower_lag.h"
#include "console/core/health/health_conditions.h"
#include "console/core/model/derive.h"
#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/healing.h"
#include "console/core/snapshot/links.h"
#include "console/core/snapshot/planned_outages.h"
#include "console/core/snapshot/storage/damage.h"
#include "console/core/snapshot/storage/set_aside_report.h"
#include "console/core/snapshot/transactions.h"
#include "console/core/text/causes.h"
#include "console/core/views/view.h"
#include "console/features/backups/facts.h"
#include "console/features/brokers/screens.h"
#include "console/features/groups/screens.h"
#include "console/features/mirror/facts.h"
#include "console/features/partitions/screens.h"
#include "console/features/traffic/facts.h"
#include "console/features/topics/screens.h"
#include "tests/support/test_main.h"

enum { NOW_MS = 100000000, BROKERS = 3 };

#define NEW(type, ...) arena_dup(&m->arena, &(struct type){__VA_ARGS__}, sizeof(struct type))

/* Broker N leads the busy partition orders-(N-1), and follows the others. */
static struct model *new_cluster(void)
{
    struct model *m = model_new();
    m->taken_ms = NOW_MS;
    FOR_EACH_MUTABLE(part, m->parts, MODEL_PART_COUNT) {
        *part = (struct model_part){MODEL_READ, NOW_MS, .error = NULL};
    }
    m->quorum.leader = 1;
    model_set_brokers(m, BROKERS);
    model_set_topics(m, 1)->name = "orders";
    m->topics->min_insync = 2;
    model_set_partitions(m, m->topics, BROKERS);
    for (int i = 0; i < BROKERS; i++) {
        struct model_partition *p = &m->topics->partitions[i];
        m->brokers[i].id = p->leader = i + 1;
        m->brokers[i].alive = true;
        p->partition = i;
        p->rate_milli = 1000;
        p->sampled_ms = NOW_MS;
        model_set_replicas(m, p, BROKERS);
        for (int k = 0; k < BROKERS; k++) {
            p->replicas[k].broker = (i + k) % BROKERS + 1;
            p->replicas[k].in_sync = true;
        }
    }
    model_set_groups(m, 1)->group = "billing";
    m->groups->progress = MODEL_KEEPS_UP;
    m->link_reports = NEW(link_report, .node = 2, .state = LINKS_READ, .working_count = 1);
    m->link_reports->working =
        NEW(model_link, .from = 2, .to = 1, .state = LINK_OK, .address = "h");
    m->link_report_count = 1;
    return m;
}

/* Polls once a second, while broker 2 has this lag in a partition. */
static void lag_for(struct model *m, int seconds, int partition, int64_t lag_ms)
{
    struct model_replica_progress *progress =
        model_set_replica_progress(m, model_find_replica(&m->topics->partitions[partition], 2));
    for (int i = 0; i < seconds; i++) {
        m->taken_ms += 1000;
        progress->lag_ms = lag_ms;
        progress->caught_up_ms = m->taken_ms - lag_ms;
        broker_status_update(m, NULL);
    }
}

/* Each raise function returns false if the condition is not among its own. */
static bool raise_on_broker(struct model *m, enum model_reason_id id)
{
    struct model_broker *b = &m->brokers[1];
    struct broker_status *s = broker_status_set(m, b);
    s->read_ms = NOW_MS;
    switch ((int)id) {
    case MODEL_REASON_MISSING:
    case MODEL_REASON_FENCED:
        b->alive = false;
        b->fenced = id == MODEL_REASON_FENCED;
        return true;
    case MODEL_REASON_UNRESPONSIVE:
        b->unresponsive_since_ms = 1;
        return true;
    case MODEL_REASON_METADATA_LAG:
        s->metadata_lag_ms = 60000;
        return true;
    case MODEL_REASON_DISK_FULL:
        s->full_dir = "/data";
        return true;
    case MODEL_REASON_WRITES_BLOCKED:
        s->full_dir = "/data";
        s->unwritable = 1;
        return true;
    case MODEL_REASON_SLOW_BROKER:
        s->paused_ms = 6000;
        return true;
    case MODEL_REASON_SLOW_DISK:
        s->hung_dir = "/data";
        return true;
    case MODEL_REASON_REMOTE_STORAGE:
        s->remote_storage_failure.since_ms = 1;
        return true;
    case MODEL_REASON_LOST_RECORDS:
        s->loss_count = 1;
        s->loss_text = "broker 3 won an unclean election (orders-0)";
        return true;
    case MODEL_REASON_CLOCK:
        s->doubted_clocks[s->doubted_clock_count++] = 3;
        return true;
    case MODEL_REASON_NO_RACK:
        b->rack = "a";
        return true;
    case MODEL_REASON_CERTIFICATE:
        m->security.certificates = NEW(model_certificate, 2, "CN=b", NOW_MS + 1, .expiring = true);
        m->security.certificate_count = 1;
        return true;
    case MODEL_REASON_FLOODING:
        m->clients = NEW(model_clients, .flood_count = 1);
        m->clients->floods = NEW(client_flood, .broker = 2, .user = "u", .host = "h");
        return true;
    case MODEL_REASON_LINK_DOWN:
        *m->link_reports = (struct link_report){2, LINKS_READ, .problems = m->link_reports->working,
                                                .problem_count = 1};
        m->link_reports->problems->state = LINK_REFUSED;
        return true;
    default:
        return false;
    }
}

static bool raise_on_disk(struct model *m, enum model_reason_id id)
{
    struct model_dir *d = NEW(model_dir, "/data", .total_bytes = 1000, .usable_bytes = 900);
    m->brokers[1].dirs = d;
    m->brokers[1].dir_count = 1;
    switch ((int)id) {
    case MODEL_REASON_DIR_FAILED:
        d->error = "KAFKA_STORAGE_ERROR";
        return true;
    case MODEL_REASON_DIR_FULL:
        d->usable_bytes = 50;
        return true;
    case MODEL_REASON_CONFLICT:
        d->integrity = NEW(dir_integrity, .conflicts = {1, "orders", 0, 5, 9});
        return true;
    case MODEL_REASON_REPAIRING:
    case MODEL_REASON_UNREPAIRABLE:
        d->integrity = NEW(dir_integrity, .range_count = 1);
        d->integrity->ranges = NEW(damaged_range, "orders", .broker = 2, .next_offset = 9);
        d->integrity->ranges->state =
            id == MODEL_REASON_REPAIRING ? DAMAGE_REPAIRING : DAMAGE_SOURCE_UNAVAILABLE;
        return true;
    default:
        return false;
    }
}

static bool raise_on_mirror(struct model *m, enum model_reason_id id)
{
    if (!mirror_is_reason(id)) {
        return false;
    }
    mirror_facts_of(m->topics)->mirror = NEW(topic_mirror, "west", .text = "a message");
    while (!model_reason_of_topic(id, m->topics)) {
        mirror_of(m->topics)->status++;
    }
    return true;
}

static bool raise_on_backup(struct model *m, enum model_reason_id id)
{
    if (id == health_condition_find("backup_problem")) {
        struct partition_backup *backup = NEW(partition_backup, .target_ms = 1000);
        backup->health = NEW(partition_backup_health, .state = BACKUP_STATE_DAMAGED);
        backup_facts_of_partition(m->topics->partitions)->backup = backup;
        return true;
    }
    if (id == health_condition_find("backup_missing")) {
        model_set_topics(m, 2)->name = "orders";
        m->topics[1].name = "payments";
        backup_facts_of_topic(&m->topics[0])->choice = BACKUP_CHOICE_UNSET;
        backup_facts_of_topic(&m->topics[1])->choice = BACKUP_CHOICE_ON;
        return true;
    }
    return false;
}

static bool raise_by_feature(struct model *m, enum model_reason_id id)
{
    struct model_broker *b = model_find_broker(m, 2);
    const char *key = health_condition_of(id)->key;
    if (str_equal(key, "traffic_uneven")) {
        b->overload_percent = 60;
    } else if (str_equal(key, "unexplained_data")) {
        b->set_aside = NEW(set_aside_report, .unexplained.count = 1);
    } else if (str_equal(key, "data_set_aside")) {
        b->set_aside = NEW(set_aside_report, .kept.count = 1);
    } else if (str_equal(key, "maintenance_forgotten")) {
        m->healing = NEW(model_healing, .state = HEALING_ACTIVE, .mark_count = 1);
        m->healing->marks = NEW(model_maintenance, 2, 1);
    } else {
        return false;
    }
    return true;
}

static bool raise_by_acks_one(struct model *m, enum model_reason_id id)
{
    if (id == MODEL_REASON_ACKS_ONE_AT_RISK) {
        m->topics->min_insync = m->topics->partitions->replica_count;
        m->topics->acks_one_read_ms = m->taken_ms;
    }
    return id == MODEL_REASON_ACKS_ONE_AT_RISK;
}

static bool raise_on_partition(struct model *m, enum model_reason_id id)
{
    struct model_partition *p = m->topics->partitions;
    switch ((int)id) {
    case MODEL_REASON_UNDER_MIN_ISR:
    case MODEL_REASON_AT_MIN_ISR:
    case MODEL_REASON_OUT_OF_SYNC:
        p->replicas[1].in_sync = false;
        m->topics->min_insync += id == MODEL_REASON_UNDER_MIN_ISR;
        return true;
    case MODEL_REASON_SLOW_FOLLOWER:
        lag_for(m, 5, 0, 3000);
        return true;
    case MODEL_REASON_IDLE:
        p->leader = p->replicas[0].broker = 2;
        p->replicas[1].broker = 1;
        return true;
    case MODEL_REASON_FEW_REPLICAS:
        m->topics->internal = true;
        p->replica_count = 2;
        return true;
    case MODEL_REASON_UNSAFE_CLEANUP:
        m->topics->name = "__consumer_offsets";
        m->topics->internal = true;
        m->topics->cleanup[CLEANUP_POLICY] = "delete";
        return true;
    case MODEL_REASON_TIERING:
        p->tiering = NEW(partition_tiering, .failure.since_ms = 1);
        return true;
    case MODEL_REASON_HANGING:
        m->transactions.count = 1;
        m->transactions.items =
            NEW(model_transaction, "t", .status = TRANSACTION_HANGING, .partition_count = 1);
        m->transactions.items->partitions =
            NEW(transaction_partition, "orders", .status = TRANSACTION_HANGING);
        return true;
    case MODEL_REASON_HEALING:
        m->healing = NEW(model_healing, .state = HEALING_ACTIVE, .goal_count = 1);
        m->healing->goals =
            NEW(model_goal, HEALING_DRAIN, 2, HEALING_GOAL_BLOCKED, .obstacle_count = 1);
        m->healing->goals->obstacles = NEW(model_obstacle, "no space", "", 1, "orders", 0);
        return true;
    case MODEL_REASON_GROUP_OUTAGE:
    case MODEL_REASON_GROUP_BEHIND:
        m->brokers[0].alive = id != MODEL_REASON_GROUP_OUTAGE;
        m->groups->members = NEW(model_member, .member_id = "m", .client_id = "c", .host = "h");
        m->groups->offsets = NEW(model_offset, "orders", .progress = MODEL_STALLED);
        m->groups->member_count = m->groups->offset_count = 1;
        m->groups->progress = MODEL_STALLED;
        return true;
    case MODEL_REASON_GROUP_CATCHING_UP:
        m->groups->eta_ms = 120000;
        return true;
    default:
        return false;
    }
}

static bool raise_by_restart(struct model *m, enum model_reason_id id)
{
    m->planned_outages = NEW(model_planned_outages, .count = 1);
    m->planned_outages->items =
        NEW(planned_outage, 2, .run_id = "r", .owner = "ops@bastion", .next_nodes = "");
    return id == health_condition_find("planned_outage");
}

static bool raise_by_traffic(struct model *m, enum model_reason_id id)
{
    m->is_recorded = true; /* It keeps the result that it has. */
    for (enum traffic_change change = TRAFFIC_USUAL; change <= TRAFFIC_EXPIRED; change++) {
        traffic_facts_of(m->topics)->unusual = NEW(unusual_traffic, change, .other_topic = "old");
        if (health_condition_of(id)->application != NULL && model_reason_of_topic(id, m->topics)) {
            return true;
        }
    }
    return false;
}

static bool raise_on_voter(struct model *m, enum model_reason_id id)
{
    struct model_voter voters[] = {
        {1, true, 1000000, .last_fetch_ms = NOW_MS, .last_caught_ms = NOW_MS},
        {2, true, 1, .last_fetch_ms = id == MODEL_REASON_VOTER_BEHIND ? NOW_MS : 1,
         .last_caught_ms = 1}};
    m->quorum.nodes = arena_dup(&m->arena, voters, sizeof voters);
    m->quorum.node_count = ARRAY_LENGTH(voters);
    return health_condition_of(id)->of_voter != NULL || id == MODEL_REASON_TWO_VOTERS;
}

static bool raise_by_client(struct model *m, enum model_reason_id id)
{
    struct broker_status *s = broker_status_set(m, &m->brokers[1]);
    struct model_client_failure *f = NEW(model_client_failure, 2, .error = "E", .count = 9);
    s->read_ms = NOW_MS;
    s->client_failures = f;
    s->client_failure_count = 1;
    f->state =
        id == MODEL_REASON_RECENT_FAILURES ? CLIENT_FAILURE_BRIEF : CLIENT_FAILURE_CONTINUOUS;
    if (id == MODEL_REASON_ACCESS_DENIED) {
        f->error = "GROUP_AUTHORIZATION_FAILED";
        f->object = "billing";
    } else if (id == MODEL_REASON_WRITES_FAIL || id == MODEL_REASON_WRITES_REJECTED ||
               id == MODEL_REASON_WRITES_TIME_OUT) {
        f->object = "orders";
    }
    while (f->kind < CLIENT_FAILURE_KINDS && client_failure_reason(f) != id) {
        f->kind++;
    }
    return f->kind < CLIENT_FAILURE_KINDS;
}

static bool raise_by_report(struct model *m, enum model_reason_id id)
{
    m->reports = NEW(health_report, 2, health_condition_of(id)->key, "at least orders-1 waits",
                     .read_ms = NOW_MS);
    m->report_count = 1;
    return node_condition_find(m->reports->key) != NULL;
}

static bool is_named(const char *text, const struct view_ops *view, const struct row *row)
{
    static const char *const nouns[] = {"broker", "node", "voter", "follower", "leader"};
    int number = (int)row->id.number;
    if (view == &view_brokers) {
        return ARRAY_ANY(noun, nouns, ARRAY_LENGTH(nouns),
                         strstr(text, TEXT_FORMAT("%s %d", *noun, number)) != NULL);
    }
    if (view == &view_links) {
        return strstr(text, "cannot reach") != NULL || strstr(text, "the link from") != NULL;
    }
    return strstr(text, view == &view_partitions ? TEXT_FORMAT("%s-%d", row->id.name, number)
                                                 : row->id.name) != NULL;
}

struct row_counts {
    int named;
    int shown;
};

/* The texts of the health lines decide which rows must be shown. */
static struct row_counts check_problem_rows(struct model *m)
{
    static const struct view_ops *const views[] = {&view_brokers, &view_topics, &view_partitions,
                                                   &view_groups, &view_links};
    struct model_cause causes[MODEL_MAX_CAUSES];
    struct row_counts counts = {0};
    model_freeze(m);
    int count = model_causes(m, causes);
    FOR_EACH(id, views, ARRAY_LENGTH(views)) {
        struct view_target target = VIEW_TARGET(*id, .topic = NULL);
        struct view *v = view_new(&target);
        const struct table *t = &v->table;
        v->problems_only = true;
        v->hide_internal = false;
        view_show(v, m);
        counts.shown += (int)t->shown_count;
        FOR_EACH(c, causes, count) {
            const char *text = TEXT_FORMAT("%s: %s; %s", c->what, c->symptoms, c->remedy);
            for (size_t i = 0; i < t->row_count; i++) {
                bool is_expected = is_named(text, *id, &t->rows[i]);
                counts.named += is_expected;
                if (is_expected && !ARRAY_CONTAINS(t->shown, t->shown_count, i)) {
                    fail_msg("row %zu of %s is no problem, despite \"%s\"", i, v->ops->name, text);
                }
            }
        }
        view_free(v);
    }
    return counts;
}

static void test_every_named_object_is_a_problem_row(UNUSED void **state)
{
    static bool (*const raise_functions[])(struct model *, enum model_reason_id) = {
        raise_on_broker,  raise_on_disk,   raise_on_mirror, raise_on_partition,
        raise_on_voter,   raise_by_client, raise_by_report, raise_by_acks_one,
        raise_by_restart, raise_on_backup, raise_by_feature, raise_by_traffic};
    /* These lines have only counts, or objects of other kinds. */
    static const char *const nameless[] = {"cluster_unreachable",  "no_quorum",
                                           "partitions_offline",   "waiting_for_disk_space",
                                           "policy_exceeded",      "connect_unavailable",
                                           "connector_failed",     "change_interrupted",
                                           "leader_not_preferred", "replication_throttled",
                                           "reassignment_running", "group_idle",
                                           "not_checked",          "change_running"};
    HEALTH_EACH(id) {
        bool is_covered = ARRAY_ANY(key, nameless, ARRAY_LENGTH(nameless),
                                    str_equal(*key, health_condition_of(id)->key));
        for (size_t i = 0; i < ARRAY_LENGTH(raise_functions); i++) {
            struct model *m = new_cluster();
            if (raise_functions[i](m, id)) {
                if (check_problem_rows(m).named == 0 || m->counted[id] == 0) {
                    fail_msg("%s was not raised, or names nothing", health_condition_of(id)->key);
                }
                is_covered = true;
            }
            model_unref(m);
        }
        if (!is_covered) {
            fail_msg("add a case that raises %s", health_condition_of(id)->key);
        }
    }
}

static void test_load_and_a_reassignment_are_no_problems(UNUSED void **state)
{
    struct model *m = new_cluster();
    struct model_replica *joining = model_find_replica(&m->topics->partitions[2], 2);
    joining->in_sync = false;
    joining->adding = m->topics->throttled = true;
    lag_for(m, 1, 2, 600000);
    lag_for(m, 30, 0, 900);
    lag_for(m, 3, 0, 2500);
    assert_int_equal(check_problem_rows(m).shown, 0);
    model_unref(m);
}

static void test_an_idle_group_is_no_problem(UNUSED void **state)
{
    struct model *m = new_cluster();
    m->groups->members_state = MODEL_READ;
    m->groups->progress = MODEL_STOPPED;
    assert_int_equal(check_problem_rows(m).shown, 0);
    assert_int_equal(m->counted[MODEL_REASON_GROUP_IDLE], 1);
    model_unref(m);
}

static void test_the_state_lasts_as_long_as_the_warning(UNUSED void **state)
{
    struct model *m = new_cluster();
    struct model_partition *p = m->topics->partitions;
    for (int i = 0; i < 60; i++) {
        lag_for(m, 1, 0, i < 36 ? i % 12 * 1000 : 0);
        assert_int_equal(broker_is_slow(&m->brokers[1], SLOW_FOLLOWER), i >= 4 && i < 45);
        assert_int_equal(model_partition_fault(p),
                         i >= 4 && i < 45 ? MODEL_SLOW_FOLLOWER : MODEL_HEALTHY);
        assert_int_equal(model_partition_fault(&p[2]), MODEL_HEALTHY);
    }
    /* The lag behind one leader says nothing about the next. */
    lag_for(m, 5, 0, 3000);
    p->leader = 3;
    lag_for(m, 1, 0, 0);
    assert_int_equal(model_partition_fault(p), MODEL_HEALTHY);
    model_unref(m);
}

static void check_advice(struct model *m, const char *remedy, const char *link_state)
{
    struct model_cause cause = {0};
    follower_lag_advise(m, &cause);
    follower_lag_flag_links(m);
    assert_non_null(strstr(cause.remedy, remedy));
    assert_string_equal(links_state_text(m->link_reports->working), link_state);
}

static void test_only_busy_partitions_rule_a_broker_out(UNUSED void **state)
{
    struct model *m = new_cluster();
    lag_for(m, 5, 0, 3000);
    check_advice(m, "from follower 2 to leader 1; both work well", "slow");
    m->topics->partitions[2].rate_milli = 0;
    check_advice(m, "leader 1, and the follower's disk", "slow");
    lag_for(m, 1, 2, 3000);
    check_advice(m, "broker 2 lags behind several leaders", "ok");
    model_unref(m);
}

static void test_the_source_of_lag(UNUSED void **state)
{
    /* "1>2" means that follower 2 lags behind leader 1, and "1=2" that it keeps up. */
    static const struct {
        const char *samples;
        struct lag_verdict verdict;
    } cases[] = {
        {"", {LAG_NONE, -1, -1}},
        {"1=2 2=1", {LAG_NONE, -1, -1}},
        {"1>4 3>4 2=4", {LAG_FOLLOWER, -1, 4}},
        {"3>1 3>4 1=4", {LAG_LEADER, 3, -1}},
        {"3>1 2>3", {LAG_BROKER, 3, 3}},
        {"2>3 3>2 3>1", {LAG_BROKER, 3, 3}},
        {"3>4 3>4 3=4 3=1 1=4", {LAG_LINK, 3, 4}},
        {"3>4 4>3 3=1 1=4", {LAG_LINK, 3, 4}},
        {"3>4 3=1 4=1", {LAG_LINK_OR_FOLLOWER, 3, 4}},
        {"3>4 1=4 1=3", {LAG_LINK_OR_LEADER, 3, 4}},
        {"3>4 3=4 4=3", {LAG_LINK_OR_EITHER, 3, 4}},
        {"1>2 3>4", {LAG_SEVERAL, -1, -1}},
        {"1>2 2>3 3>1", {LAG_SEVERAL, -1, -1}},
    };
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        struct follower_sample samples[8] = {0};
        size_t count = (strlen(c->samples) + 1) / 4;
        for (size_t i = 0; i < count; i++) {
            const char *at = c->samples + 4 * i;
            samples[i] = (struct follower_sample){at[0] - '0', at[2] - '0', at[1] == '>'};
        }
        struct lag_verdict v = follower_lag_judge(samples, count);
        if (memcmp(&v, &c->verdict, sizeof v) != 0) {
            fail_msg("%s: source %d, leader %d, follower %d", c->samples, v.source, v.leader,
                     v.follower);
        }
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_named_object_is_a_problem_row),
        cmocka_unit_test(test_load_and_a_reassignment_are_no_problems),
        cmocka_unit_test(test_the_state_lasts_as_long_as_the_warning),
        cmocka_unit_test(test_only_busy_partitions_rule_a_broker_out),
        cmocka_unit_test(test_an_idle_group_is_no_problem),
        cmocka_unit_test(test_the_source_of_lag),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
