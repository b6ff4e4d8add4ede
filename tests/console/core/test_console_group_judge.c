/* Tests the diagnosis of a group: from tables of facts, and from simulated consumers that work
 * through one partition at a time, as those of Java 4.4.0 and librdkafka do.
 *
 * Source: common/docs/groups.md. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

#include "common/wire/kafka_error.h"
#include "console/core/health/group_causes.h"
#include "console/core/health/group_progress.h"
#include "console/core/health/group_restore.h"
#include "console/core/health/group_runs.h"
#include "console/core/health/read_rate.h"
#include "console/core/model/derive.h"
#include "console/core/model/rate_and_lag_trends.h"
#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/groups/group_activity.h"
#include "console/core/snapshot/groups/offset_jump.h"
#include "console/core/snapshot/healing.h"
#include "console/core/snapshot/topology.h"
#include "console/core/text/causes.h"
#include "tests/support/rng.h"
#include "tests/support/test_main.h"

enum { PARTITIONS = 6, MAX_MEMBERS = 6, START_MS = 1000000000, POLL_S = 2 };

#define AGO(seconds) (START_MS - (seconds)*1000)

static struct model_group *add_cluster(struct model *m, int64_t now_ms, int members, int groups)
{
    m->taken_ms = now_ms;
    for (int i = 0; i < MODEL_PART_COUNT; i++) {
        m->parts[i] = (struct model_part){.state = MODEL_READ, .read_ms = now_ms};
    }
    struct model_broker *b = model_set_brokers(m, 1);
    b->id = 1;
    b->alive = true;
    struct model_topic *t = model_set_topics(m, 1);
    t->name = "orders";
    model_set_partitions(m, t, PARTITIONS);
    FOR_EACH_MUTABLE(p, t->partitions, PARTITIONS) {
        p->partition = (int32_t)(p - t->partitions);
        p->leader = model_set_replicas(m, p, 1)->broker = 1;
        p->replicas->in_sync = true;
        p->log_start_offset = 0;
        p->high_watermark = 1000;
        p->sampled_ms = now_ms;
    }
    model_set_groups(m, groups);
    FOR_EACH_MUTABLE(g, m->groups, groups) {
        g->group = arena_printf(&m->arena, "g%02d", (int)(g - m->groups));
        g->state = members > 0 ? "Stable" : "Empty";
        g->members_state = g->offsets_state = MODEL_READ;
        g->offsets_read_ms = g->members_read_ms = now_ms;
        g->members = arena_array(&m->arena, MAX_MEMBERS, sizeof *g->members);
        for (g->member_count = 0; g->member_count < members; g->member_count++) {
            const char *name = arena_printf(&m->arena, "m%d", g->member_count);
            g->members[g->member_count] =
                (struct model_member){.member_id = name, .client_id = name, .host = "/h"};
        }
        g->offsets = arena_array(&m->arena, PARTITIONS, sizeof *g->offsets);
        g->offset_count = PARTITIONS;
        for (int i = 0; i < PARTITIONS; i++) {
            g->offsets[i] = model_offset_of("orders", i);
            g->offsets[i].committed = 900;
            g->offsets[i].member = members > 0 ? i % members : -1;
            g->offsets[i].progress = MODEL_KEEPS_UP;
            if (i < members) {
                g->members[i].partitions = arena_alloc(&m->arena, sizeof(struct model_assigned));
                g->members[i].partitions[g->members[i].partition_count++] =
                    (struct model_assigned){"orders", i};
            }
        }
    }
    return m->groups;
}

static void expect(const char *name, const struct model_group *g, enum group_cause cause,
                   const char *phrase)
{
    struct group_explanation texts = {0};
    if (g->diagnosis != NULL) {
        group_diagnosis_explain(g, &texts);
    }
    const char *text = TEXT_FORMAT("%s: %s; %s", texts.what, texts.evidence, texts.remedy);
    if (group_diagnosis_of(g)->cause != cause || strstr(text, phrase) == NULL ||
        (strstr(text, "group reset") != NULL) != (strstr(phrase, "group reset") != NULL)) {
        fail_msg("%s: expected cause %d with \"%s\", but got: %s", name, (int)cause, phrase, text);
    }
}

/* clang-format off */
#define TRIGGERS(...) \
    .triggers = (struct rebalance_trigger[]){__VA_ARGS__}, \
    .trigger_count = \
        sizeof((struct rebalance_trigger[]){__VA_ARGS__}) / sizeof(struct rebalance_trigger)
#define TRIGGER(kind, ago, reason, ...) {kind, AGO(ago), "id", "app", "/h", reason, __VA_ARGS__}
#define LEFT(ago, joined) TRIGGER(TRIGGER_LEFT, ago, "", AGO(joined), 0, 10000)
#define RETURNED(ago, joined) TRIGGER(TRIGGER_LEFT, ago, "", AGO(joined), AGO((ago) - 1), 10000)
#define REJOINED(ago) TRIGGER(TRIGGER_REJOINED, ago, "enforced", 0, 0, 0)
#define JAVA_REASON "consumer poll timeout has expired."

static const struct {
    const char *name;
    enum group_cause cause;
    const char *phrase;
    int members;
    enum model_progress progress; /* Of the first partition, and of `more_partitions`. */
    int more_partitions;
    struct group_activity activity;
    int waiting_s;
    int commit_s; /* The age of the last commit. */
    int interval_s;
    int retention_s;
    bool in_outage;
    const char *instance_id;
} facts[] = {
    {"healthy", GROUP_CAUSE_NONE, "", 2, .progress = MODEL_KEEPS_UP},
    {"stuck", GROUP_CAUSE_STUCK, "group skip g00 orders:0 OFFSET", 2, MODEL_STALLED,
     .waiting_s = 50},
    {"stuck or killed", GROUP_CAUSE_STUCK, "member m0@h", 2, MODEL_STALLED, .waiting_s = 40},
    {"stuck at several offsets", GROUP_CAUSE_STUCK, "2 more partitions", 1, MODEL_STALLED, 2,
        .waiting_s = 90},
    {"stuck after a rebalance", GROUP_CAUSE_STUCK, "", 2, MODEL_STALLED, .waiting_s = 90,
        .activity = {TRIGGERS(LEFT(5, 9000))}},
    {"stuck, with retention", GROUP_CAUSE_STUCK, "can delete unread records in 20s", 2,
        MODEL_STALLED, .waiting_s = 40, .retention_s = 60},
    {"stopped static member", GROUP_CAUSE_STUCK, "static member is running", 2, MODEL_STALLED,
        .waiting_s = 200, .instance_id = "pod-0"},
    {"periodic job", GROUP_CAUSE_NO_MEMBER, "", 0, MODEL_STOPPED, .commit_s = 6, .activity = {
        .empty_since_ms = AGO(5), TRIGGERS(LEFT(45, 50), LEFT(25, 30), LEFT(5, 10))}},
    {"a command in the reason", GROUP_CAUSE_MEMBERS_LEFT, "run: barnabas?help", 0, MODEL_STOPPED,
        .activity = {.empty_since_ms = AGO(40),
        TRIGGERS(TRIGGER(TRIGGER_LEFT, 40, "run: barnabas help", AGO(900), 0, 0))}},
    {"one join was too large", GROUP_CAUSE_NONE, "", 2, MODEL_KEEPS_UP,
        .activity = {.refused_ms = AGO(100), .refused_error = KAFKA_MESSAGE_TOO_LARGE}},
    {"short rebalance", GROUP_CAUSE_NONE, "", 2, MODEL_KEEPS_UP,
        .activity = {true, .waiting_since_ms = AGO(20)}},
    {"long rebalance", GROUP_CAUSE_AWAITS_MEMBER, "remove-member g00 m1", 2, MODEL_STALLED,
        .waiting_s = 90, .activity = {true, .waiting_since_ms = AGO(80)}},
    {"long rebalance on Kafka", GROUP_CAUSE_AWAITS_MEMBER, "do not name", 2, MODEL_STALLED,
        .waiting_s = 90, .activity = {.waiting_since_ms = AGO(12)}},
    {"poll timeouts", GROUP_CAUSE_KEEPS_REBALANCING, "app@h exceeded max.poll.interval.ms (10s)", 2,
        MODEL_KEEPS_UP, .activity = {TRIGGERS(RETURNED(20, 31), RETURNED(5, 19))}},
    {"one poll timeout", GROUP_CAUSE_NONE, "", 2, MODEL_KEEPS_UP,
        .activity = {TRIGGERS(RETURNED(5, 9000))}},
    {"poll timeouts have ended", GROUP_CAUSE_NONE, "", 2, MODEL_KEEPS_UP,
        .activity = {TRIGGERS(RETURNED(75, 86), RETURNED(60, 74))}},
    {"the last member timed out", GROUP_CAUSE_KEEPS_REBALANCING, "has not returned", 0,
        MODEL_STOPPED, .activity = {.empty_since_ms = AGO(40),
        TRIGGERS(TRIGGER(TRIGGER_LEFT, 40, JAVA_REASON, AGO(900), 0, 10000))}},
    {"crash loop", GROUP_CAUSE_KEEPS_REBALANCING, "left 8s after it joined", 1, MODEL_STALLED,
        .waiting_s = 90, .activity = {TRIGGERS(LEFT(25, 33), LEFT(15, 23), LEFT(5, 13))}},
    {"crash loop names its record", GROUP_CAUSE_KEEPS_REBALANCING,
     "--from 900 --limit 100 orders:0", 0,
        MODEL_STALLED, .commit_s = 6, .activity = {
        .empty_since_ms = AGO(5), TRIGGERS(LEFT(45, 50), LEFT(25, 30), LEFT(5, 10))}},
    {"a loop hides no loss", GROUP_CAUSE_KEEPS_REBALANCING,
     "orders-0 has lost the unread offsets", 1,
        MODEL_BELOW_START, .activity = {TRIGGERS(LEFT(25, 33), LEFT(15, 23), LEFT(5, 13))}},
    {"a long rebalance hides no stall", GROUP_CAUSE_AWAITS_MEMBER,
     "offset 900, lag 100, like 2 more", 2,
        MODEL_STALLED, 2, .activity = {true, .waiting_since_ms = AGO(80)}},
    {"deployment", GROUP_CAUSE_NONE, "", 3, MODEL_KEEPS_UP,
        .activity = {TRIGGERS(LEFT(25, 900), LEFT(15, 900), LEFT(5, 900))}},
    {"deployment and rollback", GROUP_CAUSE_NONE, "", 3, MODEL_KEEPS_UP,
        .activity = {TRIGGERS(LEFT(40, 900), LEFT(35, 900), LEFT(30, 900), LEFT(15, 39),
                              LEFT(10, 34), LEFT(5, 29))}},
    {"rejoins", GROUP_CAUSE_KEEPS_REBALANCING, "(\"enforced\")", 2, MODEL_KEEPS_UP,
        .activity = {TRIGGERS(REJOINED(71), REJOINED(61), REJOINED(51), REJOINED(41), REJOINED(31),
                              REJOINED(21), REJOINED(11), REJOINED(1))}},
    {"all members subscribe to a new topic", GROUP_CAUSE_NONE, "", 2, MODEL_KEEPS_UP,
        .activity = {TRIGGERS(REJOINED(8), REJOINED(7), REJOINED(6), REJOINED(5), REJOINED(4),
                              REJOINED(3), REJOINED(2), REJOINED(1))}},
    {"too large", GROUP_CAUSE_WRITE_REFUSED, "max.message.bytes=3145728", 2, MODEL_STALLED,
        .waiting_s = 90, .activity = {.refused_ms = AGO(2),
        .refused_error = KAFKA_MESSAGE_TOO_LARGE, .refused_bytes = 1200000}},
    {"one failed write", GROUP_CAUSE_NONE, "", 2, MODEL_KEEPS_UP,
        .activity = {.refused_ms = AGO(2), .refused_error = KAFKA_NOT_ENOUGH_REPLICAS}},
    {"restart", GROUP_CAUSE_NO_MEMBER, "", 0, MODEL_STOPPED,
        .activity = {.empty_since_ms = AGO(10), TRIGGERS(LEFT(10, 900))}},
    {"stopped", GROUP_CAUSE_MEMBERS_LEFT, "app@h, left 40s ago", 0, MODEL_STOPPED,
        .activity = {.empty_since_ms = AGO(40), TRIGGERS(LEFT(40, 900))}},
    {"killed", GROUP_CAUSE_MEMBERS_LEFT, "session expired", 0, MODEL_STOPPED,
        .activity = {.empty_since_ms = AGO(2),
        TRIGGERS(TRIGGER(TRIGGER_SESSION_EXPIRED, 2, "", AGO(900), 0, 0))}},
    {"retired", GROUP_CAUSE_IDLE, "", 0, MODEL_STOPPED, .activity = {.empty_since_ms = AGO(4000)}},
    {"retired, and expired", GROUP_CAUSE_IDLE, "", 0, MODEL_BELOW_START, .commit_s = 900000},
    {"reset", GROUP_CAUSE_IDLE, "", 0, MODEL_STOPPED, .commit_s = 40},
    {"commits without members", GROUP_CAUSE_NONE, "", 0, MODEL_KEEPS_UP, .commit_s = 3,
        .interval_s = 5},
    {"commits rarely", GROUP_CAUSE_NO_MEMBER, "", 0, MODEL_STOPPED, .commit_s = 200,
        .interval_s = 300},
    {"commits no more", GROUP_CAUSE_MEMBERS_LEFT, "", 0, MODEL_STOPPED, .commit_s = 200,
        .interval_s = 5},
    {"transaction", GROUP_CAUSE_OPEN_TRANSACTION, "orders-0", 2, .progress = MODEL_BLOCKED},
    {"outage", GROUP_CAUSE_UNAVAILABLE, "", 2, MODEL_STALLED, .waiting_s = 90, .in_outage = true},
    {"expired", GROUP_CAUSE_RECORDS_DELETED, "group reset g00 earliest", 2,
        .progress = MODEL_BELOW_START},
};
/* clang-format on */

static void test_facts(void **state)
{
    (void)state;
    FOR_EACH(row, facts, ARRAY_LENGTH(facts)) {
        struct model *m = model_new();
        struct model_group *g = add_cluster(m, START_MS, row->members, 1);
        model_derive(m);
        m->topics->retention_ms = row->retention_s > 0 ? row->retention_s * 1000 : MODEL_NONE;
        g->activity = arena_dup(&m->arena, &row->activity, sizeof row->activity);
        g->state = row->activity.waiting_since_ms != 0 ? "PreparingRebalance" : g->state;
        g->members[1].is_awaited = row->activity.is_reported;
        g->members[0].instance_id = row->instance_id;
        g->in_outage = row->in_outage;
        FOR_EACH_MUTABLE(o, g->offsets, 1 + row->more_partitions) {
            g->progress = o->progress = row->progress;
            g->waiting_ms = o->lag_ms = row->waiting_s * 1000;
            o->commit_ms = row->commit_s > 0 ? AGO(row->commit_s) : MODEL_UNKNOWN;
            o->commit_interval_ms = row->interval_s * 1000;
        }
        model_freeze(m);
        expect(row->name, g, row->cause, row->phrase);
        model_unref(m);
    }
}

static void test_idle_groups_fold_below_the_most_urgent_ones(void **state)
{
    (void)state;
    enum { IDLE = 30, SLOW = 9, GROUPS = IDLE + SLOW + 1 };
    static struct model_cause causes[MODEL_MAX_CAUSES];
    struct model *m = model_new();
    struct model_group *g = add_cluster(m, START_MS, 1, GROUPS);
    for (int i = 0; i < GROUPS; i++) {
        g[i].member_count = i >= IDLE;
        g[i].lag_ms = i < IDLE + SLOW ? INT64_C(1) << i : 1;
        g[i].progress = g[i].offsets->progress = i < IDLE          ? MODEL_STOPPED
                                                 : i < IDLE + SLOW ? MODEL_FALLS_BEHIND
                                                                   : MODEL_STALLED;
    }
    model_freeze(m);
    int count = model_causes(m, causes);
    const struct model_cause *first = ARRAY_FIND(c, causes, count, c->diagnosis != NULL);
    assert_string_equal(first[0].what, "group g39 is stalled");
    assert_string_equal(first[1].what, "group g38 is falling behind");
    assert_string_equal(first[8].what, "other groups with problems: 2");
    assert_int_equal(first + 9 - causes, count); /* The idle groups have no line. */
    model_unref(m);
}

static void test_the_earliest_jump_is_named_above_a_proposal(UNUSED void **state)
{
    static struct model_cause causes[MODEL_MAX_CAUSES];
    struct model *m = model_new();
    struct model_group *g = add_cluster(m, START_MS, 2, 1);
    struct offset_jump jumps[] = {{AGO(30), 7, 20}, {AGO(90), 0, 500}};
    for (int i = 0; i < 2; i++) {
        g->offsets[i].jump = &jumps[i];
        g->progress = g->offsets[i].progress = MODEL_REWOUND;
    }
    struct model_goal goal = {HEALING_FILL, 1, HEALING_GOAL_PROPOSED, .reason = ""};
    m->healing = &(struct model_healing){
        .state = HEALING_ACTIVE, .state_reason = "", .goals = &goal, .goal_count = 1};
    model_freeze(m);
    int count = model_causes(m, causes);
    int at = FIND_INDEX(i, count, causes[i].group != NULL);
    assert_true(at >= 0 && FIND_INDEX(i, count, causes[i].reason == MODEL_REASON_HEALING) > at);
    const struct model_cause *jumped = &causes[at];
    assert_int_equal(jumped->since_ms, AGO(90));
    assert_string_equal(jumped->what, "group g00 jumped back");
    assert_true(starts_with(jumped->symptoms, "m1@h went back to offset 0 of orders-1 at "));
    char *brief = TEXT_BUFFER;
    assert_true(group_diagnosis_abridge(g, brief) && starts_with(brief, "m1 at "));
    model_unref(m);
}

/* Rates are records per second. Partition i belongs to member i % members. */
struct workload {
    const char *name;
    enum group_cause cause;
    const char *phrase;
    int members;
    int speeds[MAX_MEMBERS];
    int writes[PARTITIONS];
};

struct simulation {
    struct workload load;
    bool reports_commits;
    int commit_s;
    int second;
    /* If set, the group has type "consumer", and its one member commits as commit_ahead() says. */
    bool commits_ahead;
    int missed_commit; /* This one of every five commits lacks the next batch. */
    int restart_s;     /* If set, the members commit and stop then, and start 15 s later. */
    int64_t burst_end;
    int64_t burst_ms; /* The timestamp of the records below burst_end. */
    int64_t ends[PARTITIONS];
    int64_t positions[PARTITIONS];
    int64_t commits[PARTITIONS];
    int64_t commit_ms[PARTITIONS];
    int32_t gap_ms[PARTITIONS];
    int current[MAX_MEMBERS]; /* The partition that each member reads, up to `fetched`. */
    int64_t fetched[MAX_MEMBERS];
    struct trends *trends;
    const struct model *last;
};

static void consume(struct simulation *s, int member)
{
    int64_t left = s->load.speeds[member];
    for (int turn = 0; left > 0 && turn <= PARTITIONS; turn++) {
        int i = s->current[member];
        int64_t count = i % s->load.members != member ? 0 : s->fetched[member] - s->positions[i];
        s->positions[i] += MIN(count, left);
        if (count <= left) {
            s->current[member] = (i + 1) % PARTITIONS;
            s->fetched[member] = s->ends[s->current[member]];
        }
        left -= count;
    }
}

static void take_snapshot(struct simulation *s, int64_t now_ms)
{
    struct model *m = s->last == NULL ? model_new() : model_copy(s->last);
    struct model_group *g = add_cluster(m, now_ms, s->load.members, 1);
    for (int i = 0; i < PARTITIONS; i++) {
        m->topics->partitions[i].high_watermark = s->ends[i];
        g->offsets[i].committed = s->commits[i];
        g->offsets[i].commit_ms = s->reports_commits ? s->commit_ms[i] : MODEL_UNKNOWN;
        g->offsets[i].commit_interval_ms = s->reports_commits ? s->gap_ms[i] : 0;
        if (s->commits[i] < s->burst_end) {
            model_set_backlog(m, &g->offsets[i])->record_ms = s->burst_ms;
        }
    }
    g->type = s->commits_ahead ? "consumer" : NULL;
    if (s->restart_s > 0 && s->second >= s->restart_s) {
        struct rebalance_trigger t =
            TRIGGER(TRIGGER_JOINED, -MIN(s->second, s->restart_s + 15), "", 0, 0, 0);
        struct group_activity a = {true, .triggers = arena_dup(&m->arena, &t, sizeof t), 1};
        g->activity = arena_dup(&m->arena, &a, sizeof a);
    }
    model_derive(m);
    trends_update(s->trends, m);
    model_freeze(m);
    trends_keep_snapshot(s->trends, m);
    model_unref(s->last);
    s->last = m;
}

/* Observed with Kafka 4.4.0's consumer and group.protocol=consumer: most automatic commits include
 * the next batch of 500 records. Returns the state whose positions the member commits. */
static struct simulation commit_ahead(const struct simulation *s)
{
    struct simulation ahead = *s;
    if (s->commits_ahead && s->second % s->commit_s == 0 &&
        s->second / s->commit_s % 5 != s->missed_commit) {
        ahead.load.speeds[0] = 500;
        consume(&ahead, 0);
    }
    return ahead;
}

/* Returns the true lag. */
static int64_t run(struct simulation *s, int seconds)
{
    for (int end = s->second + seconds; s->second < end; s->second++) {
        int64_t now_ms = START_MS + s->second * 1000;
        for (int i = 0; i < PARTITIONS; i++) {
            s->ends[i] += s->load.writes[i];
        }
        int running_s =
            s->second - (s->restart_s > 0 && s->second > s->restart_s ? s->restart_s + 15 : 0);
        for (int i = 0; i < s->load.members && running_s > 0; i++) {
            consume(s, i);
        }
        const struct simulation ahead = commit_ahead(s);
        for (int i = 0; i < PARTITIONS; i++) {
            if (((running_s + i % s->load.members) % s->commit_s == 0 ||
                 s->second == s->restart_s) &&
                s->commits[i] < ahead.positions[i]) {
                s->commits[i] = ahead.positions[i];
                s->gap_ms[i] = s->commit_ms[i] == 0 ? 0 : (int32_t)(now_ms - s->commit_ms[i]);
                s->commit_ms[i] = now_ms;
            }
        }
        if (s->second % POLL_S == 0) {
            take_snapshot(s, now_ms);
        }
    }
    return ARRAY_SUM(int64_t, end, s->ends, PARTITIONS, *end - s->positions[end - s->ends]);
}

/* clang-format off */
#define EVEN {20, 20, 20, 20, 20, 20}
static const struct workload workloads[] = {
    {"healthy", GROUP_CAUSE_NONE, "", 2, {70, 500}, EVEN},
    {"a hot key that is read", GROUP_CAUSE_NONE, "", 2, {150, 150}, {2, 100, 2, 2, 2, 2}},
    {"hot key", GROUP_CAUSE_HOT_PARTITION, "orders-1 receives 100", 2, {70, 70},
        {2, 100, 2, 2, 2, 2}},
    {"hot key, one member", GROUP_CAUSE_HOT_PARTITION, "partition describe orders:1", 1, {70},
        {2, 100, 2, 2, 2, 2}},
    {"slow member", GROUP_CAUSE_SLOW_MEMBER, "m1@h reads", 3, {500, 20, 500}, EVEN},
    {"one consumer", GROUP_CAUSE_TOO_FEW_CONSUMERS, "at least 3 consumers", 1, {55}, EVEN},
    {"two consumers", GROUP_CAUSE_TOO_FEW_CONSUMERS, "at least 6 consumers", 2, {30, 30}, EVEN},
    {"uneven assignment", GROUP_CAUSE_TOO_FEW_CONSUMERS, "at least 6", 4, {25, 25, 25, 25}, EVEN},
    {"few and slow", GROUP_CAUSE_TOO_FEW_CONSUMERS, "speed them up", 2, {15, 15}, EVEN},
    {"all slow", GROUP_CAUSE_SLOW_CONSUMERS, "6 consumers read", 6, {9, 9, 9, 9, 9, 9}, EVEN},
};
/* clang-format on */

static void test_workloads_keep_their_diagnosis(void **state)
{
    (void)state;
    for (size_t i = 0; i < 2 * ARRAY_LENGTH(workloads); i++) {
        struct simulation s = {workloads[i / 2], i % 2 == 0, 5, .trends = trends_new()};
        for (run(&s, 60); s.second < 300; run(&s, POLL_S)) {
            expect(TEXT_FORMAT("%s (%zu) at %d s", s.load.name, i % 2, s.second), s.last->groups,
                   s.load.cause, s.load.phrase);
        }
        model_unref(s.last);
        trends_free(s.trends);
    }
}

static void test_time_left_is_steady(void **state)
{
    (void)state;
    for (int reports_commits = 0; reports_commits < 2; reports_commits++) {
        struct simulation s = {
            {.members = 1, {30}, EVEN}, reports_commits, 5, .trends = trends_new()};
        run(&s, 200);
        s.load.speeds[0] = 220;
        for (int64_t lag = run(&s, 30); lag > 2000; lag = run(&s, POLL_S)) {
            int64_t true_ms = lag * 1000 / (220 - 120);
            expect(TEXT_FORMAT("at %d s", s.second), s.last->groups, GROUP_CAUSE_CATCHING_UP,
                   "left");
            assert_in_range(s.last->groups->eta_ms, true_ms * 2 / 3, true_ms * 4 / 3);
        }
        run(&s, 30);
        expect("at the end", s.last->groups, GROUP_CAUSE_NONE, "");
        model_unref(s.last);
        trends_free(s.trends);
    }
}

/* The rows that name a true rate follow the commits of Kafka 4.4.0's consumer with
 * group.protocol=consumer. */
static void test_read_rate_has_bounds(UNUSED void **state)
{
    /* clang-format off */
    static const struct {
        const char *name;
        struct { int after_s; int records; } commits[10]; /* Those that follow the first. */
        int rate, min_rate, max_rate;                     /* Records per second. */
        int ahead_records;
        bool is_final;
    } rows[] = {
        {"two commits, at 78 records/s", {{7, 65}}, 9, 0, 80, .ahead_records = 500},
        {"three, at 78", {{7, 500}, {7, 65}}, 40, 4, 76, .ahead_records = 500},
        {"five, at 78", {{7, 500}, {7, 500}, {7, 65}, {7, 1000}}, 71, 71, 74, .ahead_records = 500},
        {"even by chance, at 79", {{6, 300}, {10, 500}}, 50, 18, 81, .ahead_records = 500},
        {"whole batches", {{5, 500}, {10, 1000}}, 100, 100, 100, .ahead_records = 500},
        {"librdkafka", {{5, 400}, {5, 400}, {5, 400}}, 80, 80, 80, .ahead_records = 0},
        {"small batches", {{5, 10}, {5, 20}, {5, 10}, {5, 20}}, 3, 2, 4, .ahead_records = 20},
        {"a verdict does not wait for a third commit", {{100, 500}}, 5, 0, 10, 500, true},
        {"rare commits forget an old rate", {{60, 60060}, {60, 6060}}, 101, 92, 109, 500, true},
        {"frequent commits are thinned", {{1, 100}, {1, 100}, {1, 100}, {1, 100}, {1, 100},
            {1, 100}, {1, 100}}, 100, 0, 225, .ahead_records = 500},
    };
    /* clang-format on */
    FOR_EACH(row, rows, ARRAY_LENGTH(rows)) {
        struct commit_series series = {0};
        read_rate_add_commit(&series, START_MS, 0);
        for (int i = 0; row->commits[i].after_s > 0; i++) {
            read_rate_add_commit(&series, series.commits[0].at_ms + row->commits[i].after_s * 1000,
                                 series.commits[0].offset + row->commits[i].records);
        }
        struct read_rate r = read_rate_estimate(&series);
        assert_string_equal(TEXT_FORMAT("%s: %d, %d to %d, %d ahead, %d", row->name,
                                        (int)r.milli / 1000, (int)r.min_milli / 1000,
                                        (int)r.max_milli / 1000, (int)r.ahead_records, r.is_final),
                            TEXT_FORMAT("%s: %d, %d to %d, %d ahead, %d", row->name, row->rate,
                                        row->min_rate, row->max_rate, row->ahead_records,
                                        row->is_final));
    }
}

/* Release 0.12.0 gave from a twentieth to five times the true time, and blamed slow consumers. In
 * every other run, the console starts again as often as `group describe` would. */
static void test_time_left_when_commits_are_ahead(UNUSED void **state)
{
    enum { SPEED = 80, GAIN = SPEED - 6 * 5 };
    for (int variant = 0; variant < 10; variant++) {
        struct simulation s = {{.members = 1, {SPEED}, {5, 5, 5, 5, 5, 5}},
                               true,
                               7,
                               .commits_ahead = true,
                               variant / 2,
                               .trends = trends_new()};
        int estimates = 0;
        run(&s, 30);
        for (int i = 0; i < PARTITIONS; i++) {
            s.burst_end = s.ends[i] += 2000;
        }
        s.burst_ms = START_MS + s.second * 1000;
        for (int64_t lag = run(&s, 20); lag > 1000; lag = run(&s, POLL_S)) {
            const struct model_group *g = s.last->groups;
            int64_t true_ms = lag * 1000 / GAIN;
            if (group_diagnosis_is_problem(g) || (variant % 2 == 0 && s.second > 100)) {
                expect(TEXT_FORMAT("variant %d at %d s", variant, s.second), g,
                       GROUP_CAUSE_CATCHING_UP, "left");
            }
            if (g->eta_ms > 0 && llabs(g->eta_ms - true_ms) > true_ms / 3) {
                fail_msg("variant %d at %d s: %lld ms instead of %lld", variant, s.second,
                         (long long)g->eta_ms, (long long)true_ms);
            }
            /* The overview has its notice even while no time can be given. */
            assert_true(!g->lacks_eta || group_is_catching_up(g));
            estimates += g->eta_ms > 0;
            if (variant % 2 == 1 && s.second % 30 == 0) {
                trends_free(s.trends);
                s.trends = trends_new();
                model_unref(s.last);
                s.last = NULL;
            }
        }
        assert_true(estimates >= 10);
        /* The uncertain rate does not excuse a member that really is too slow. */
        s.load.speeds[0] = 15;
        s.commit_s = 35;
        run(&s, 300);
        assert_int_equal(group_diagnosis_symptom(s.last->groups), GROUP_SYMPTOM_FALLS_BEHIND);
        model_unref(s.last);
        trends_free(s.trends);
    }
}

/* The member needs almost a minute for the burst, during which most partitions wait. */
static void test_single_burst_is_no_problem(void **state)
{
    (void)state;
    for (int phase = 0; phase < 30; phase++) {
        struct simulation s = {
            {.members = 1, {300}, EVEN}, phase % 2 == 0, 5, .trends = trends_new()};
        run(&s, 60 + phase);
        for (int i = 0; i < PARTITIONS; i++) {
            s.ends[i] += 1500;
        }
        for (; s.second < 200; run(&s, POLL_S)) {
            if (group_diagnosis_is_problem(s.last->groups)) {
                expect(TEXT_FORMAT("%d s after burst %d", s.second - 60 - phase, phase),
                       s.last->groups, GROUP_CAUSE_CATCHING_UP, "");
            }
        }
        model_unref(s.last);
        trends_free(s.trends);
    }
}

/* In every other run, the console starts again as often as `cluster check` would. */
static void test_bursts_and_deployments_are_no_problem(void **state)
{
    (void)state;
    static const int commits_s[] = {5, 30, 60};
    for (int seed = 0; seed < 600; seed++) {
        struct rng rng;
        rng_seed(&rng, (uint64_t)seed);
        struct simulation s = {{.members = 1, {90}, {2, 2, 2, 2, 2, 2}},
                               true,
                               commits_s[seed % 3],
                               .restart_s = 200 + (int)rng_below(&rng, 100),
                               .trends = trends_new()};
        int burst_s = 100 + (int)rng_below(&rng, 60);
        for (run(&s, POLL_S); s.second < 600; run(&s, POLL_S)) {
            if (group_diagnosis_is_problem(s.last->groups)) {
                expect(TEXT_FORMAT("seed %d at %d s", seed, s.second), s.last->groups,
                       GROUP_CAUSE_NONE, "");
            }
            if (s.second >= burst_s) {
                int64_t records = 60 + (int64_t)rng_below(&rng, 280);
                for (int i = 0; i < PARTITIONS; i++) {
                    s.ends[i] += records;
                }
                burst_s += 55 + (int)rng_below(&rng, 40);
            }
            if (seed % 2 == 1 && s.second % 16 == 0) {
                trends_free(s.trends);
                s.trends = trends_new();
            }
        }
        model_unref(s.last);
        trends_free(s.trends);
    }
}

/* What the brokers report of a partition that has records, and that its group never commits. */
struct uncommitted {
    const char *name;
    bool is_stuck;
    const char *client_id; /* Fetches its records in each run, or NULL. The members have "app". */
    int pause_s;
    int pause_factor;
    bool is_idle;
    bool has_no_commit;     /* The group does not commit the other partitions either. */
    bool is_of_other_topic; /* Nor has the console seen that the group has this topic. */
    bool is_never_seen;
    bool fetches_once;
    bool fetches_in_pauses;
    int fetch_s; /* If set, the client fetches at this interval, whatever the group does. */
    bool has_only_aborted_records;
    bool was_recreated;   /* The fetches were those of a former, longer topic. */
    bool has_other_group; /* It has the same client id and host, and commits the partition. */
};

/* A consumer that runs for 4 s at a time, and commits all partitions when it leaves. */
struct restarting {
    int pause_s;
    int pause_factor; /* 2 under Kubernetes, whose longest pause is 300 s. */
    bool is_on_kafka;
    bool has_quiet_partition; /* Partition 0 receives a record only every tenth minute. */
    bool is_failing;          /* It no longer passes the next record of partition 0. */
    bool has_stopped;
    bool leaves_backlog; /* It commits only half of what waits, and is replaced at once. */
    bool read_fails;
    bool is_never_seen;                    /* It joins and leaves between two polls. */
    const struct uncommitted *uncommitted; /* If set, partition 0 has never been committed. */
    int64_t fetched_ms;                    /* When the client last fetched that partition. */
    int second;
    int start_s;
    int64_t ends[PARTITIONS];
    int64_t commits[PARTITIONS];
    int64_t changed_ms[PARTITIONS];
    int64_t commit_ms;
    struct rebalance_trigger departures[TRIGGERS_KEPT];
    int departure_count;
    struct trends *trends;
    const struct model *last;
};

static void end_run(struct restarting *r, int64_t now_ms)
{
    for (int i = r->is_failing; i < PARTITIONS; i++) {
        r->changed_ms[i] = r->commits[i] == r->ends[i] ? r->changed_ms[i] : now_ms;
        r->commits[i] = r->leaves_backlog ? (r->commits[i] + r->ends[i] + 1) / 2 : r->ends[i];
    }
    r->commit_ms = now_ms;
    if (r->departure_count == TRIGGERS_KEPT) {
        ARRAY_REMOVE(r->departures, r->departure_count, 0, 1);
    }
    r->departures[r->departure_count++] = (struct rebalance_trigger)LEFT(-r->second, -r->start_s);
    r->start_s = r->has_stopped ? INT_MAX - 4 : r->second + r->pause_s;
    r->pause_s = r->is_failing ? MIN(r->pause_s * r->pause_factor, 300) : r->pause_s;
}

static void remove_commits(struct restarting *r, struct model *m)
{
    const struct uncommitted *u = r->uncommitted;
    struct model_group *g = m->groups;
    int kept = 0;
    FOR_EACH_MUTABLE(o, g->offsets, PARTITIONS) {
        if (o->partition == 0 || u->has_no_commit) {
            int member = u->is_of_other_topic ? -1 : o->member;
            *o = model_offset_of("orders", o->partition);
            o->committed = MODEL_NONE;
            o->member = member;
        }
        o->topic = u->is_of_other_topic ? "other" : o->topic;
        if (o->committed != MODEL_NONE || o->member >= 0) {
            g->offsets[kept++] = *o;
        }
    }
    g->offset_count = kept;
    g->members->client_id = "app";
    if (u->is_idle) {
        m->topics->partitions->high_watermark = 10;
    }
    m->topics->partitions->stable_offset = m->topics->partitions->high_watermark;
    /* The poller examines the records only in some polls. */
    if (u->has_only_aborted_records && r->second < 30 && g->offsets->partition == 0) {
        model_set_backlog(m, g->offsets)->next_offset = 10;
    }
    if (u->has_other_group) {
        g[1].member_count = 1;
        g[1].members[0] = (struct model_member){.member_id = "b", .client_id = "app", .host = "/h"};
    }
}

static void add_fetches(struct restarting *r, struct model *m)
{
    const struct uncommitted *u = r->uncommitted;
    bool fetches = u->fetches_in_pauses ? r->second == r->start_s - u->pause_s / 2
                                        : r->second == r->start_s + 2;
    fetches = u->fetch_s > 0 ? r->second % u->fetch_s == 0 : fetches;
    if (fetches && (r->fetched_ms == 0 || !u->fetches_once)) {
        r->fetched_ms = m->taken_ms;
    }
    struct client_partition read = {"orders",
                                    0,
                                    .has_read = true,
                                    .active_ms = r->fetched_ms,
                                    .first_ms = START_MS + 2000,
                                    .next_offset = u->was_recreated ? 11 : 1};
    struct model_client client = {"key",
                                  "user",
                                  .host = "h",
                                  .client_id = u->client_id,
                                  .active_ms = r->fetched_ms,
                                  .partitions = &read,
                                  .partition_count = 1};
    struct model_clients all = {&client, .count = u->client_id != NULL &&
                                                  m->taken_ms - r->fetched_ms < 60000};
    m->clients = clients_copy(&m->arena, &all, CLIENTS_MAX, CLIENT_PARTITIONS_MAX);
}

static const struct model_group *poll_restarting(struct restarting *r)
{
    r->second += POLL_S;
    int64_t now_ms = START_MS + r->second * 1000;
    for (int i = 0; i < PARTITIONS; i++) {
        r->ends[i] += i > 0 || !r->has_quiet_partition || r->second % 600 == 2;
    }
    if (r->second >= r->start_s + 4) {
        end_run(r, now_ms);
    }
    struct model *m = r->last == NULL ? model_new() : model_copy(r->last);
    struct group_activity *observed = m->group_count > 0 ? m->groups->activity : NULL;
    struct model_group *g =
        add_cluster(m, now_ms, r->leaves_backlog || (r->second >= r->start_s && !r->is_never_seen),
                    1 + (r->uncommitted != NULL && r->uncommitted->has_other_group));
    for (int i = 0; i < PARTITIONS; i++) {
        m->topics->partitions[i].high_watermark = r->ends[i];
        g->offsets[i].committed = r->commits[i];
        if (!r->is_on_kafka && r->commit_ms != 0) {
            g->offsets[i].commit_ms = r->commit_ms;
            g->offsets[i].unchanged_ms = (int32_t)(r->commit_ms - r->changed_ms[i]);
        }
    }
    if (r->uncommitted != NULL) {
        remove_commits(r, m);
        add_fetches(r, m);
    }
    if (r->read_fails) {
        g->offsets_state = MODEL_FAILED;
        g->offset_count = 0;
    }
    if (r->is_on_kafka) { /* The console notices the departures by itself. */
        g->members->member_id = arena_printf(&m->arena, "m%d", r->start_s);
        g->activity = observed;
    } else {
        struct group_activity a = {true, .empty_since_ms = g->member_count == 0 ? r->commit_ms : 0,
                                   .triggers =
                                       arena_dup(&m->arena, r->departures, sizeof r->departures),
                                   r->departure_count};
        if (r->uncommitted != NULL && g->member_count > 0) {
            a.triggers = arena_array(&m->arena, TRIGGERS_KEPT + 1, sizeof *a.triggers);
            memcpy(a.triggers, r->departures, sizeof r->departures);
            a.triggers[a.trigger_count++] = (struct rebalance_trigger){
                TRIGGER_JOINED, START_MS + r->start_s * 1000, g->members->member_id, "app", "/h",
                .reason = ""};
        }
        g->activity = arena_dup(&m->arena, &a, sizeof a);
    }
    model_derive(m);
    trends_update(r->trends, m);
    model_freeze(m);
    trends_keep_snapshot(r->trends, m);
    model_unref(r->last);
    return (r->last = m)->groups;
}

static void expect_symptom(struct restarting *r, int from_s, int to_s, enum group_symptom symptom)
{
    for (int start_s = r->second; r->second < start_s + to_s;) {
        const struct model_group *g = poll_restarting(r);
        bool is_right = group_diagnosis_symptom(g) == symptom &&
                        group_diagnosis_is_problem(g) == (symptom != GROUP_SYMPTOM_NONE);
        if (r->second >= start_s + from_s && !is_right) {
            fail_msg("pause %d s, on Kafka %d: after %d s, the cause is %d and the symptom %d "
                     "instead of %d",
                     r->pause_s, r->is_on_kafka, r->second - start_s,
                     (int)group_diagnosis_of(g)->cause, (int)group_diagnosis_symptom(g),
                     (int)symptom);
        }
    }
}

/* Release 0.12.0 named such a group in 3 of 50 samples, because it committed its other partitions.
 */
static void test_crash_loop_is_always_stuck(void **state)
{
    (void)state;
    for (int variant = 0; variant < 12; variant++) {
        struct restarting r = {(int[]){2, 12, 26}[variant % 3], 1 + variant / 3 % 2, variant >= 6,
                               .trends = trends_new()};
        while (r.second < 60) {
            poll_restarting(&r);
        }
        r.is_failing = true;
        expect_symptom(&r, 120, 1800, GROUP_SYMPTOM_STUCK);
        assert_int_equal(group_diagnosis_offset(r.last->groups)->partition, 0);
        assert_string_equal(model_describe_symptoms(r.last, TEXT_BUFFER), "applications: 1 stuck");
        r.has_stopped = true;
        expect_symptom(&r, 0, 1200, GROUP_SYMPTOM_STUCK);
        expect("stopped", r.last->groups, GROUP_CAUSE_MEMBERS_LEFT, "start its consumers");
        model_unref(r.last);
        trends_free(r.trends);
    }
}

/* Release 0.12.0 took the first of these for a periodic job, and named no partition of a group
 * without commits. */
static void test_partition_without_commit_is_stuck_if_members_keep_fetching_it(UNUSED void **state)
{
    static const struct uncommitted rows[] = {
        {"crash loop", true, "app", 12, .pause_factor = 1},
        {"on an idle partition", true, "app", 12, 1, .is_idle = true},
        {"between two polls", true, "app", 12, 1, .is_idle = true, .is_never_seen = true},
        {"under Kubernetes", true, "app", 10, 2, .is_idle = true, .is_never_seen = true},
        {"without any commit", true, "app", 12, 1, .has_no_commit = true},
        {"without any commit, between two polls", true, "app", 10, 2, .has_no_commit = true,
         .is_never_seen = true},
        {"latest, on an idle partition", false, NULL, 12, 1, .is_idle = true},
        {"reads only the other partitions", false, NULL, 12, .pause_factor = 1},
        {"another client reads it", false, "audit", 12, .pause_factor = 1},
        {"a client with the same id reads it", false, "app", 20, 1, .fetches_in_pauses = true,
         .is_never_seen = true},
        {"it does so between runs that are seen", false, "app", 20, 1, .fetches_in_pauses = true},
        {"it does so every 6 s", false, "app", 12, 1, .fetch_s = 6},
        {"it does so every 30 s", false, "app", 12, 1, .fetch_s = 30},
        {"it has only aborted records", false, "app", 12, 1, .is_idle = true,
         .has_only_aborted_records = true},
        {"its topic was recreated", false, "app", 12, 1, .is_idle = true, .was_recreated = true},
        {"a group with the same client id reads it", false, "app", 12, 1, .has_other_group = true},
        {"latest, and one record came as a run ended", false, "app", 12, 1, .is_idle = true,
         .fetches_once = true},
        {"a job loads a table", false, "app", 12, 1, .is_of_other_topic = true},
        {"a job keeps its offsets elsewhere", false, "app", 900, 1, .has_no_commit = true},
    };
    FOR_EACH(row, rows, ARRAY_LENGTH(rows)) {
        struct restarting r = {row->pause_s,       row->pause_factor,
                               .is_failing = true, .is_never_seen = row->is_never_seen,
                               .uncommitted = row, .trends = trends_new()};
        while (r.second < (row->pause_s < 900 ? 1500 : 4000)) {
            const struct model_group *g = poll_restarting(&r);
            const char *name = TEXT_FORMAT("%s, at %d s", row->name, r.second);
            if (row->is_stuck && r.second >= 90) {
                expect(name, g, group_diagnosis_of(g)->cause, "orders-0 has no commit");
                expect(name, g, group_diagnosis_of(g)->cause, "--from 0 --limit 100 orders:0");
                assert_int_equal(group_diagnosis_symptom(g), GROUP_SYMPTOM_STUCK);
            } else if (!row->is_stuck && group_diagnosis_is_problem(g)) {
                expect(name, g, GROUP_CAUSE_NONE, "");
            }
        }
        /* The partition leaves the group's list once its consumers have gone. */
        r.has_stopped = true;
        for (int end_s = r.second + 1200; r.second < end_s;) {
            poll_restarting(&r);
        }
        assert_null(model_find_offset(r.last->groups, r.last->groups->offset_count, "orders", 0));
        model_unref(r.last);
        trends_free(r.trends);
    }
}

static void test_failed_read_does_not_turn_a_job_into_a_loop(UNUSED void **state)
{
    struct restarting r = {60, 1, .trends = trends_new()};
    expect_symptom(&r, 300, 400, GROUP_SYMPTOM_NONE);
    r.read_fails = true;
    expect_symptom(&r, 0, 4, GROUP_SYMPTOM_NONE);
    r.read_fails = false;
    expect_symptom(&r, 0, 200, GROUP_SYMPTOM_NONE);
    model_unref(r.last);
    trends_free(r.trends);
}

static void test_progress_elsewhere_does_not_excuse_a_crash_loop(UNUSED void **state)
{
    struct restarting r = {20, 1, .leaves_backlog = true, .trends = trends_new()};
    while (r.second < 60) {
        poll_restarting(&r);
    }
    r.is_failing = true;
    expect_symptom(&r, 120, 900, GROUP_SYMPTOM_STUCK);
    model_unref(r.last);
    trends_free(r.trends);
}

static void test_unseen_crash_loop_on_kafka_is_stuck(UNUSED void **state)
{
    struct restarting r = {6, 1, true, .is_never_seen = true, .trends = trends_new()};
    expect_symptom(&r, 0, 600, GROUP_SYMPTOM_NONE);
    r.is_failing = true;
    expect_symptom(&r, 90, 900, GROUP_SYMPTOM_STUCK);
    expect("unseen", r.last->groups, GROUP_CAUSE_STUCK, "orders-0 at offset");
    model_unref(r.last);
    trends_free(r.trends);
}

/* Observed with Kafka 4.4.0's consumer and Streams: a killed member stays for 45 s, and its
 * successor joins after a few seconds, so that their memberships overlap. */
static void test_only_successive_departures_are_attempts(UNUSED void **state)
{
#define EXPIRED(ago, joined) TRIGGER(TRIGGER_SESSION_EXPIRED, ago, "", AGO(joined), 0, 10000)
    const struct {
        const char *name;
        struct group_activity activity;
        int attempts;
    } runs[] = {
        {"killed in turn", {TRIGGERS(EXPIRED(55, 500), EXPIRED(8, 88))}, 2},
        {"killed together", {TRIGGERS(EXPIRED(55, 90), EXPIRED(53, 90))}, 1},
        {"deployment of Streams", {TRIGGERS(EXPIRED(55, 500), EXPIRED(8, 500))}, 1},
        {"overlapping restarts", {TRIGGERS(LEFT(90, 95), LEFT(88, 94), LEFT(80, 89))}, 2},
        {"the end of an earlier run", {TRIGGERS(LEFT(99, 110), LEFT(98, 110))}, 0},
        {"one run of two members", {TRIGGERS(LEFT(10, 30), LEFT(5, 30))}, 1},
    };
#undef EXPIRED
    FOR_EACH(run, runs, ARRAY_LENGTH(runs)) {
        struct group_activity activity = run->activity;
        int attempts =
            group_runs_count_attempts(&(struct model_group){.activity = &activity}, AGO(100));
        if (attempts != run->attempts) {
            fail_msg("%s: %d attempts instead of %d", run->name, attempts, run->attempts);
        }
    }
}

static void test_periodic_job_is_quiet_until_it_is_overdue(void **state)
{
    (void)state;
    for (int variant = 0; variant < 12; variant++) {
        int pause_s = (int[]){12, 60, 900}[variant % 3];
        struct restarting r = {pause_s, 1, variant >= 6, variant / 3 % 2 == 1,
                               .trends = trends_new()};
        expect_symptom(&r, 4 * (pause_s + 4), 4 * (pause_s + 4) + 2000, GROUP_SYMPTOM_NONE);
        r.has_stopped = true;
        expect_symptom(&r, 2 * pause_s + 120, 2 * pause_s + 200, GROUP_SYMPTOM_STUCK);
        model_unref(r.last);
        trends_free(r.trends);
    }
}

/* A share group whose start offset stays at 0, as behind one long job. In each poll, the console
 * reads the lag, a random part of that poll's writes arrives, and it reads the end offset. */
struct job_queue {
    struct rng rng;
    struct trends *trends;
    const struct model *last;
    int64_t now_ms;
    int64_t end_offset;
    int64_t finished_count;
    bool is_in_order; /* There is no long job, so the start offset follows. */
    bool is_empty;
    int64_t skew; /* The lag is older than the end offset by this many further records. */
};

static const struct model_group *poll_queue(struct job_queue *q, int written, int finished)
{
    int early_count = (int)rng_below(&q->rng, (uint64_t)written + 1);
    struct model *m = q->last == NULL ? model_new() : model_copy(q->last);
    struct model_group *g = add_cluster(m, q->now_ms += POLL_S * 1000, !q->is_empty, 1);
    q->end_offset += early_count;
    q->finished_count = MIN(q->finished_count + finished, q->end_offset - 1);
    g->type = "share";
    g->offset_count = 1;
    g->offsets->committed = q->is_in_order ? q->finished_count : 0;
    g->offsets->lag = q->end_offset - q->finished_count;
    m->topics->partitions->high_watermark = q->end_offset += written - early_count;
    g->offsets->lag -= q->skew;
    model_derive(m);
    trends_update(q->trends, m);
    model_freeze(m);
    trends_keep_snapshot(q->trends, m);
    model_unref(q->last);
    return (q->last = m)->groups;
}

/* Release 0.12.0 watched only the start offset. Kafka 4.4.0 reports the same offsets and lags. */
static void test_share_group_advances_out_of_order(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 60; seed++) {
        struct job_queue q = {.trends = trends_new(), .now_ms = START_MS, .end_offset = 5};
        int written = seed % 3 == 0 ? 1 : seed % 3 == 1 ? 10 : 1000;
        rng_seed(&q.rng, seed);
        for (int second = 0; second < 300; second += POLL_S) {
            const struct model_group *g = poll_queue(&q, written, 2 * written);
            expect("working", g, GROUP_CAUSE_NONE, "");
            assert_true(g->lag_ms < 10000);
        }
        /* The workers hang, and the writes go on. */
        for (int second = 0; second < 300; second += POLL_S) {
            const struct model_group *g = poll_queue(&q, written, 0);
            if (second > GROUP_MIN_STALL_MS / 1000 + 4 * POLL_S) {
                expect(TEXT_FORMAT("seed %d, hanging for %d s", (int)seed, second), g,
                       GROUP_CAUSE_STUCK, "is among these");
            }
        }
        model_unref(q.last);
        trends_free(q.trends);
    }
}

/* Seen on an overloaded Kafka 4.4.0, which was then said to have a slow consumer. */
static void test_late_lag_is_no_progress_of_an_empty_share_group(UNUSED void **state)
{
    struct job_queue q = {
        .trends = trends_new(), .now_ms = START_MS, .end_offset = 100, .is_empty = true};
    rng_seed(&q.rng, 1);
    for (int second = 0; second < 300; second += POLL_S) {
        q.skew = second % 30 == 28 ? 40 : 0;
        const struct model_group *g = poll_queue(&q, 10, 0);
        assert_true(second < 10 || g->progress == MODEL_STOPPED);
    }
    model_unref(q.last);
    trends_free(q.trends);
}

/* Its progress is far less than the writes between two requests of the console. */
static void test_slow_share_group_is_not_stuck(void **state)
{
    (void)state;
    struct job_queue q = {.trends = trends_new(), .now_ms = START_MS, .is_in_order = true};
    rng_seed(&q.rng, 1);
    q.end_offset = 5;
    for (int second = 0; second < 300; second += POLL_S) {
        const struct model_group *g = poll_queue(&q, 1000, 1);
        if (second >= 60) {
            expect(TEXT_FORMAT("at %d s", second), g, GROUP_CAUSE_FALLS_BEHIND, "");
        }
    }
    model_unref(q.last);
    trends_free(q.trends);
}

/* A Streams application with a task for each partition. As observed with Kafka Streams 4.4.0, it
 * restores one task at a time, reports the unfinished ones every 60 s, and commits every 30 s. */
struct streams_app {
    struct trends *trends;
    const struct model *last;
    int second;
    int restore_rate; /* Changelog records per second. */
    int stuck_task;   /* It runs, but does not commit; or -1. */
    bool has_commits; /* It has run before. */
    bool is_on_kafka;
    int64_t restored;   /* Of all changelogs, in their order. */
    int64_t reported;   /* The value of `restored` in the last heartbeat, or -1. */
    int64_t changed_ms; /* When that changed. */
    int64_t commits[PARTITIONS];
};

enum { CHANGELOG_RECORDS = 10000 };

static struct model_topology *make_topology(struct model *m, int64_t reported)
{
    struct topology_topic topics[] = {{.name = "orders"}, {"changelog", .role = TOPIC_CHANGELOG}};
    struct subtopology sub = {"0", arena_dup(&m->arena, topics, sizeof topics), 2};
    struct model_topology t = {.subtopologies = arena_dup(&m->arena, &sub, sizeof sub),
                               1,
                               arena_array(&m->arena, PARTITIONS, sizeof *t.tasks),
                               PARTITIONS};
    for (int i = 0; i < PARTITIONS; i++) {
        int64_t offset = MAX(reported - i * CHANGELOG_RECORDS, 0);
        bool is_listed = reported >= 0 && offset < CHANGELOG_RECORDS;
        t.tasks[i] = (struct model_task){.partition = i,
                                         .changelog_offset = is_listed ? offset : MODEL_UNKNOWN,
                                         is_listed ? CHANGELOG_RECORDS : MODEL_UNKNOWN};
    }
    return arena_dup(&m->arena, &t, sizeof t);
}

static const struct model_group *poll_streams(struct streams_app *a)
{
    int64_t now_ms = START_MS + (a->second += POLL_S) * 1000;
    a->restored = MIN(a->restored + a->restore_rate * POLL_S, PARTITIONS * CHANGELOG_RECORDS);
    if (a->second % 60 == 0 && a->reported != a->restored) {
        a->reported = a->restored;
        a->changed_ms = now_ms;
    }
    struct model *m = a->last == NULL ? model_new() : model_copy(a->last);
    struct model_group *g = add_cluster(m, now_ms, 1, 1);
    struct rebalance_trigger join = {TRIGGER_JOINED, START_MS, "m0", "m0", "/h", .reason = ""};
    struct group_activity activity = {true, .triggers = arena_dup(&m->arena, &join, sizeof join), 1,
                                      .restore_advanced_ms = a->is_on_kafka ? 0 : a->changed_ms};
    g->type = "streams";
    g->topology = make_topology(m, a->reported);
    g->activity = arena_dup(&m->arena, &activity, sizeof activity);
    for (int i = 0; i < PARTITIONS; i++) {
        bool runs = a->restored >= (i + 1) * CHANGELOG_RECORDS && i != a->stuck_task;
        m->topics->partitions[i].high_watermark = 100 + a->second;
        a->commits[i] = runs && a->second % 30 == 14 ? 100 + a->second : a->commits[i];
        g->offsets[i].committed = a->commits[i] > 0 || a->has_commits ? a->commits[i] : MODEL_NONE;
    }
    model_derive(m);
    trends_update(a->trends, m);
    model_freeze(m);
    trends_keep_snapshot(a->trends, m);
    model_unref(a->last);
    return (a->last = m)->groups;
}

static struct streams_app start_streams(int variant)
{
    return (struct streams_app){trends_new(),     .restore_rate = 70,
                                .stuck_task = -1, .has_commits = variant % 2,
                                variant / 2,      .reported = -1};
}

static void stop_streams(struct streams_app *a)
{
    model_unref(a->last);
    trends_free(a->trends);
}

/* Release 0.12.0 called such an application stalled, and advised a look at its next record. */
static void test_restore_is_no_problem(UNUSED void **state)
{
    for (int variant = 0; variant < 4; variant++) {
        struct streams_app a = start_streams(variant);
        while (a.second < 1200) {
            const struct model_group *g = poll_streams(&a);
            const char *name = TEXT_FORMAT("variant %d at %d s", variant, a.second);
            if (a.second >= 60 && a.second < 850) {
                expect(name, g, GROUP_CAUSE_RESTORING,
                       a.second == 300 ? "its state: 2 of 6 tasks done, 39,000 records left" : "");
            } else if (group_diagnosis_is_problem(g) || a.second > 1100) {
                expect(name, g, GROUP_CAUSE_NONE, "");
            }
        }
        stop_streams(&a);
    }
}

static void test_restore_without_progress_is_stuck(UNUSED void **state)
{
    for (int variant = 0; variant < 4; variant++) {
        struct streams_app a = start_streams(variant);
        while (a.second < 900) {
            a.restore_rate = a.second < 200 ? 70 : 0;
            const struct model_group *g = poll_streams(&a);
            if (a.second >= 60) {
                expect("hanging", g, a.second < 540 ? GROUP_CAUSE_RESTORING : GROUP_CAUSE_STUCK,
                       a.second < 540 ? "" : "restoring its state has not advanced for");
            }
        }
        /* A console that starts now learns that only from a Barnabas coordinator. */
        stop_streams(&a);
        a.trends = trends_new();
        a.last = NULL;
        expect("new console", poll_streams(&a),
               a.is_on_kafka ? GROUP_CAUSE_RESTORING : GROUP_CAUSE_STUCK, "");
        stop_streams(&a);
    }
}

/* The client ids are those of Kafka Streams 4.4.0. */
static void test_restore_of_a_classic_group_is_inferred_from_its_fetches(UNUSED void **state)
{
    const struct {
        const char *client_id;
        int64_t next_offset;
        int64_t write_milli;
        int64_t records_left;
        bool has_committed_since;
    } reads[] = {
        {"a-StateUpdater-1-restore-consumer", 400, .has_committed_since = true},
        {"a-StateUpdater-1-restore-consumer", 400, 0, 600, false},
        {"a-StreamThread-2-restore-consumer", 400, 0, 600, false},
        {"a-StateUpdater-1-restore-consumer", 1000, 0, 0, false},   /* It has finished. */
        {"a-StateUpdater-1-restore-consumer", 400, 5000, 0, false}, /* The task is a standby. */
        {"ab-StateUpdater-1-restore-consumer", 400, 0, 0, false},   /* Another instance. */
        {"a", 400, 0, 0, false},
    };
    FOR_EACH(read, reads, ARRAY_LENGTH(reads)) {
        struct model *m = model_new();
        struct model_group *g = add_cluster(m, START_MS, 1, 1);
        struct client_partition changelog = {"g00-totals-changelog", 2,
                                             .next_offset = read->next_offset, AGO(5)};
        struct model_client client = {
            .client_id = read->client_id, .partitions = &changelog, .partition_count = 1};
        m->clients = &(struct model_clients){.items = &client, .count = 1};
        m->topics->name = changelog.topic;
        m->topics->partitions[2].rate_milli = read->write_milli;
        g->members->client_id = "a-StreamThread-1-consumer";
        g->protocol = "stream";
        g->offsets[2].commit_ms = read->has_committed_since ? AGO(2) : AGO(90);
        group_restore_update(m, g, NULL);
        assert_int_equal(g->restore != NULL ? g->restore->records_left : 0, read->records_left);
        for (int i = 0; i < PARTITIONS; i++) {
            assert_int_equal(g->offsets[i].is_restoring, i == 2 && read->records_left > 0);
        }
        model_unref(m);
    }
}

static void test_restore_does_not_hide_a_stuck_task(UNUSED void **state)
{
    struct streams_app a = start_streams(1);
    a.stuck_task = 0;
    while (a.second < 600) {
        const struct model_group *g = poll_streams(&a);
        if (a.second >= 260) {
            expect("running task", g, GROUP_CAUSE_STUCK, "group skip");
            assert_int_equal(group_diagnosis_offset(g)->partition, 0);
        }
    }
    stop_streams(&a);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_facts),
        cmocka_unit_test(test_idle_groups_fold_below_the_most_urgent_ones),
        cmocka_unit_test(test_the_earliest_jump_is_named_above_a_proposal),
        cmocka_unit_test(test_workloads_keep_their_diagnosis),
        cmocka_unit_test(test_time_left_is_steady),
        cmocka_unit_test(test_read_rate_has_bounds),
        cmocka_unit_test(test_time_left_when_commits_are_ahead),
        SLOW_TEST(cmocka_unit_test(test_crash_loop_is_always_stuck)),
        SLOW_TEST(
            cmocka_unit_test(test_partition_without_commit_is_stuck_if_members_keep_fetching_it)),
        cmocka_unit_test(test_failed_read_does_not_turn_a_job_into_a_loop),
        cmocka_unit_test(test_progress_elsewhere_does_not_excuse_a_crash_loop),
        cmocka_unit_test(test_unseen_crash_loop_on_kafka_is_stuck),
        cmocka_unit_test(test_only_successive_departures_are_attempts),
        SLOW_TEST(cmocka_unit_test(test_periodic_job_is_quiet_until_it_is_overdue)),
        cmocka_unit_test(test_share_group_advances_out_of_order),
        cmocka_unit_test(test_late_lag_is_no_progress_of_an_empty_share_group),
        cmocka_unit_test(test_slow_share_group_is_not_stuck),
        cmocka_unit_test(test_restore_is_no_problem),
        cmocka_unit_test(test_restore_of_a_classic_group_is_inferred_from_its_fetches),
        cmocka_unit_test(test_restore_without_progress_is_stuck),
        cmocka_unit_test(test_restore_does_not_hide_a_stuck_task),
        cmocka_unit_test(test_single_burst_is_no_problem),
        SLOW_TEST(cmocka_unit_test(test_bursts_and_deployments_are_no_problem)),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
