/* Compares the verdicts of an open console and of the shell commands with the true state of
 * simulated clusters. Each seed has four healthy minutes, an incident and its repair.
 *
 *     test_console_verdicts [FIRST_SEED COUNT]      With one seed, it prints every change of
 * verdict.
 *
 * Source: common/docs/scripting.md, "Health checks".
 *
 * No verdict may be ok once a broker has been in trouble for 15 s, or a group for 80 s or three
 * commit intervals. Less than 1 % of the healthy minutes may have an alarm. That holds for the
 * first frame of a new console too. If the brokers send their recent samples, 95 % of those frames
 * must have the right status, and 95 % of the commands must end without sampling.
 *
 * In this model, a frozen broker pauses for at least 0.8 s and half of the time, a slow consumer
 * has at most 80 % of the producers' rate, and a broker's fault does not affect clients. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <cmocka.h>

#include "console/core/app/output/print_view_once.h"
#include "console/core/model/recent_samples.h"
#include "console/core/poller/poller.h"
#include "console/core/poller/session.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/groups/group_diagnosis.h"
#include "console/core/text/causes.h"
#include "console/features/overview/commands.h"
#include "tests/console/simulation/environment.h"
#include "tests/support/test_main.h"

enum {
    BROKER_LIMIT_MS = 15000,
    GROUP_LIMIT_MS = 80000,
    RECOVERY_MS = 25000,
    MINUTE_MS = 60000,
    HEALTHY_MINUTES = 4,
    VERBOSE_SEEDS = 1000
};

#define BOOTSTRAP "127.0.0.1:1,127.0.0.1:2,127.0.0.1:3"

static uint64_t first_seed = 1;
static uint64_t seed_count = 34;
static uint64_t seed;
static FILE *terminal; /* Standard output, even while that of a command is captured. */
static struct world world;
static struct session console;
static char output[1 << 16]; /* Of the last command. */
static bool has_alarm[HEALTHY_MINUTES];
static bool has_false_ok;

static struct totals {
    int false_oks; /* Incidents with at least one. */
    int alarm_minutes;
    int late_recoveries;
    /* A console that always said "unknown" would have neither false oks nor false alarms. */
    int healthy_commands;
    int healthy_commands_ok;
    int64_t healthy_steps;
    int64_t healthy_steps_ok;
    int64_t stalled_steps;
    /* These count only while all brokers are healthy, and send their recent samples. */
    int first_frames;
    int first_frames_right;
    int commands;
    int commands_at_once;
} totals;

static void report(const char *what, const char *source)
{
    fprintf(terminal,
            "seed %llu at %+.1f s: %s: %s (APIs %d, broker faults %d %d %d, group fault %d, "
            "commits %d ms, writes %d ms)\n",
            (unsigned long long)seed, (double)(world.now_ms - world.fault_ms) / 1000, what, source,
            (int)world.apis, (int)world.brokers[0].fault, (int)world.brokers[1].fault,
            (int)world.brokers[2].fault, (int)world.group_fault, (int)world.commit_interval_ms,
            (int)world.burst_ms);
}

static bool broker_is_overdue(void)
{
    for (int i = 0; i < WORLD_BROKERS && world.now_ms < world.repair_ms; i++) {
        const struct world_broker *b = &world.brokers[i];
        if (b->fault != BROKER_HEALTHY && world.now_ms - b->fault_ms >= BROKER_LIMIT_MS) {
            return true;
        }
    }
    return false;
}

static bool group_is_overdue(void)
{
    return world.group_trouble_ms != 0 && world.now_ms - world.group_trouble_ms >=
                                              MAX(GROUP_LIMIT_MS, 3 * world.commit_interval_ms);
}

static void judge(const char *source, bool is_false_ok, bool is_alarm)
{
    int64_t minute = (world.fault_ms - 1 - world.now_ms) / MINUTE_MS;
    if (is_false_ok && !has_false_ok) {
        has_false_ok = true;
        totals.false_oks++;
        report("false ok", source);
    }
    if (is_alarm && world.now_ms < world.fault_ms && !has_alarm[minute]) {
        has_alarm[minute] = true;
        totals.alarm_minutes++;
        report("false alarm", source);
    }
}

static enum model_health shown_health;
static enum model_progress shown_progress;
static bool shows_group_problem;

static enum model_progress progress_of(const struct model *m, const struct model_group *g)
{
    return g == NULL || g->in_outage ? MODEL_PROGRESS_UNKNOWN : model_current_progress(m, g);
}

static bool has_group_problem(const struct model *m, const struct model_group *g)
{
    return progress_of(m, g) > MODEL_KEEPS_UP || (g != NULL && (g->in_outage || g->may_be_stalled));
}

static void read_screen(void *ctx, const char *why)
{
    (void)ctx, (void)why;
    const struct model *m = console.model;
    assert_non_null(m);
    const struct model_group *g = model_find_group(m, "billing");
    enum model_health health = model_evaluate_health(m);
    enum model_progress progress = progress_of(m, g);
    if (seed_count == 1 && (health != shown_health || progress != shown_progress)) {
        report(model_health_name(health),
               progress == MODEL_PROGRESS_UNKNOWN ? "unknown" : model_progress_name(progress));
    }
    shown_health = health;
    shown_progress = progress;
    shows_group_problem = has_group_problem(m, g);
}

/* The screen is judged between polls too. */
static void judge_screen(void)
{
    if (console.model == NULL) {
        return;
    }
    judge("health on screen", shown_health == MODEL_HEALTH_OK && broker_is_overdue(),
          shown_health > MODEL_HEALTH_OK);
    judge("group on screen", shown_progress == MODEL_KEEPS_UP && group_is_overdue(),
          shows_group_problem);
    totals.stalled_steps += shown_progress == MODEL_STALLED;
    if (world.now_ms < world.fault_ms) {
        totals.healthy_steps++;
        totals.healthy_steps_ok +=
            shown_health == MODEL_HEALTH_OK && shown_progress == MODEL_KEEPS_UP;
    }
}

/* Runs a shell command and returns its exit status. */
static int run_command(const char *command)
{
    char line[TEXT_MAX];
    char *words[16];
    char *rest = NULL;
    int count = 0;
    LOCAL_ARENA(arena);
    struct options o;
    struct err_text text;
    snprintf(line, sizeof line, "barnabas -b " BOOTSTRAP " %s", command);
    while ((words[count] = strtok_r(count == 0 ? line : NULL, " ", &rest)) != NULL) {
        count++;
    }
    assert_int_equal(options_parse(count, words, &arena, &o, &text), ERR_NONE);
    FILE *errors = stderr;
    output[0] = '\0';
    stdout = stderr = fmemopen(output, sizeof output - 1, "w");
    int status = options_is_check(&o) ? health_check_run(&o) : print_view_run(&o);
    fclose(stdout);
    stdout = terminal;
    stderr = errors;
    if (seed_count == 1 && options_is_check(&o)) {
        report(command, output);
    }
    return status;
}

/* The first poll connects, and the second one measures how fast the brokers respond. */
enum { POLLS_AT_ONCE = 2 };

/* Returns true if a new console should know the group's status at once. */
static bool has_samples(void)
{
    return world.apis == APIS_CURRENT && world.group_fault != GROUP_NO_COORDINATOR &&
           ARRAY_ALL(b, world.brokers, WORLD_BROKERS,
                     b->fault == BROKER_HEALTHY || world.now_ms < b->fault_ms);
}

static void start_console(struct session *s, void (*poll_ended)(void *ctx, const char *why))
{
    struct poll_scope scope = {.parts = POLL_MONITORED_PARTS};
    struct err_text text;
    session_open(s, &(struct session_events){.poll_ended = poll_ended}, s);
    assert_int_equal(session_start_poller(s, &(struct target){.bootstrap = BOOTSTRAP},
                                          POLL_STAGE_MS, POLL_REQUEST_MS, &text),
                     ERR_NONE);
    poll_read_recent_samples(s->poll);
    poll_set_scope(s->poll, &scope);
}

static void stop_at_first_frame(void *ctx, UNUSED const char *why)
{
    struct session *s = ctx;
    if (s->model != NULL && !s->model->loading) {
        session_stop(s);
    }
}

/* Returns the first frame of a console that starts now. The caller releases it. */
static const struct model *take_first_frame(void)
{
    struct session s;
    start_console(&s, stop_at_first_frame);
    session_run(&s);
    const struct model *m = model_ref(s.model);
    session_close(&s);
    return m;
}

static void judge_first_frame(void)
{
    environment_run(world.now_ms + world_random(&world, 0, 3000));
    const struct model *m = take_first_frame();
    const struct model_group *g = model_find_group(m, "billing");
    bool is_ok = progress_of(m, g) == MODEL_KEEPS_UP;
    bool is_problem = has_group_problem(m, g) || (g != NULL && group_diagnosis_is_problem(g));
    judge("group in a first frame", is_ok && group_is_overdue(), is_problem);
    if (has_samples() && (world.now_ms < world.fault_ms || group_is_overdue())) {
        bool is_right = group_is_overdue() ? is_problem : is_ok;
        totals.first_frames++;
        totals.first_frames_right += is_right;
        if (!is_right && seed_count <= VERBOSE_SEEDS) {
            report("undecided", "first frame");
        }
    }
    model_unref(m);
}

/* Runs a command at a random moment, and judges its verdict by the state at its end. */
static void judge_command(const char *command, bool (*is_overdue)(void))
{
    environment_run(world.now_ms + world_random(&world, 0, 3000));
    int64_t began_ms = world.now_ms;
    int status = run_command(command);
    if (has_samples()) {
        /* Only the network and a healthy broker's short pause delay such a command. */
        bool is_at_once = world.now_ms - began_ms <=
                          POLLS_AT_ONCE * 8 * (world.network_ms + world.jitter_ms) + 1200;
        totals.commands++;
        totals.commands_at_once += is_at_once;
        if (!is_at_once && seed_count <= VERBOSE_SEEDS) {
            report("sampled", command);
        }
    }
    bool is_ok =
        strstr(command, "check") != NULL ? status == CHECK_OK : strstr(output, ",ok") != NULL;
    judge(command, is_ok && is_overdue(), status == CHECK_WARNING || status == CHECK_CRITICAL);
    if (world.now_ms < world.fault_ms) {
        totals.healthy_commands++;
        totals.healthy_commands_ok += is_ok;
    }
}

static void open_console(void)
{
    memset(has_alarm, 0, sizeof has_alarm);
    has_false_ok = shows_group_problem = false;
    shown_health = MODEL_HEALTH_UNKNOWN;
    shown_progress = MODEL_PROGRESS_UNKNOWN;
    environment_start(&world, judge_screen);
    environment_run(world.fault_ms - HEALTHY_MINUTES * MINUTE_MS);
    start_console(&console, read_screen);
}

static void close_console(void)
{
    session_close(&console);
    console.model = NULL;
    world_free(&world);
}

static void run_incident(void)
{
    world_init(&world, seed);
    open_console();
    environment_run(world.now_ms + MINUTE_MS);
    judge_command("cluster check", broker_is_overdue);
    judge_command("group check billing", group_is_overdue);
    judge_first_frame();
    environment_run(world.relapse_ms);
    while (!(world.group_fault == GROUP_HEALTHY ? broker_is_overdue() : group_is_overdue())) {
        environment_run(world.now_ms + WORLD_STEP_MS);
    }
    if (world.group_fault != GROUP_HEALTHY) {
        judge_first_frame();
        judge_command("group list --format csv", group_is_overdue);
        judge_command("group check billing", group_is_overdue);
        environment_run(world.now_ms + 2 * MINUTE_MS);
        judge_first_frame();
    }
    if (broker_is_overdue()) {
        for (int i = 0; i < 4; i++) {
            judge_command("cluster check", broker_is_overdue);
        }
        world.repair_ms = world.now_ms;
        environment_run(world.now_ms + RECOVERY_MS);
        if (shown_health > MODEL_HEALTH_OK || run_command("cluster check") != CHECK_OK) {
            totals.late_recoveries++;
            report("not ok after the repair", model_health_name(shown_health));
        }
    }
    close_console();
}

static void test_seeded_incidents(void **state)
{
    (void)state;
    totals = (struct totals){0};
    for (seed = first_seed; seed < first_seed + seed_count; seed++) {
        run_incident();
    }
    int minutes = (int)seed_count * HEALTHY_MINUTES;
    printf("%d incidents: %d with a false ok, %d late recoveries. %d healthy minutes: %d with an "
           "alarm, ok %d%% of the time and in %d of %d checks\n",
           (int)seed_count, totals.false_oks, totals.late_recoveries, minutes, totals.alarm_minutes,
           (int)(100 * totals.healthy_steps_ok / MAX(totals.healthy_steps, 1)),
           totals.healthy_commands_ok, totals.healthy_commands);
    printf("With recent samples, %d of %d first frames were right, and %d of %d commands did not "
           "sample\n",
           totals.first_frames_right, totals.first_frames, totals.commands_at_once,
           totals.commands);
    assert_int_equal(totals.false_oks, 0);
    assert_int_equal(totals.late_recoveries, 0);
    assert_true(totals.first_frames_right * 100 >= totals.first_frames * 95);
    assert_true(totals.commands_at_once * 100 >= totals.commands * 95);
    assert_true(totals.alarm_minutes * 100 < minutes);
    assert_true(totals.healthy_steps_ok * 100 >= totals.healthy_steps * 90);
    assert_true(totals.healthy_commands_ok * 100 >= totals.healthy_commands * 95);
}

/* Prepares a cluster with steady traffic, and one member that commits every five seconds. */
static void prepare(enum world_apis apis, enum group_fault fault)
{
    seed = GROUP_STUCK; /* This seed has no broker fault. */
    world_init(&world, seed);
    totals = (struct totals){0};
    world.apis = apis;
    world.group_fault = fault;
    world.members = 1;
    world.commit_interval_ms = 5000;
    world.burst_ms = WORLD_STEP_MS;
    world.has_markers = false;
    world.network_ms = world.jitter_ms = 1;
}

/* Without a lagging group to wait for, a check is at its shortest. */
static void test_every_check_finds_a_frozen_broker_of_an_idle_cluster(void **state)
{
    (void)state;
    static const int64_t cycles_ms[][2] = {{2000, 500}, {2500, 150},  {1200, 300},
                                           {800, 200},  {4000, 1000}, {3000, 3000}};
    for (size_t i = 0; i < 2 * (sizeof cycles_ms / sizeof *cycles_ms); i++) {
        prepare(i % 2 == 0 ? APIS_KAFKA : APIS_CURRENT, GROUP_HEALTHY);
        memset(world.partitions, 0, sizeof world.partitions);
        world.brokers[i % 3] = (struct world_broker){
            .fault = BROKER_FROZEN, .off_ms = cycles_ms[i / 2][0], .on_ms = cycles_ms[i / 2][1]};
        environment_start(&world, judge_screen);
        for (int k = 0; k < 5; k++) {
            environment_run(world.now_ms +
                            world_random(&world, BROKER_LIMIT_MS, 2 * BROKER_LIMIT_MS));
            assert_int_equal(run_command("cluster check"), CHECK_WARNING);
        }
        assert_int_not_equal(run_command("cluster check --sample 5"), CHECK_OK);
        world.repair_ms = world.now_ms;
        environment_run(world.now_ms + 10000);
        assert_int_equal(run_command("cluster check"), CHECK_OK);
        world_free(&world);
    }
}

static void test_group_faults_get_their_own_status(void **state)
{
    (void)state;
    static const struct {
        enum group_fault fault;
        enum model_progress progress;
        const char *message;
    } cases[] = {
        {GROUP_STUCK, MODEL_STALLED, "is stalled: orders-0 at offset"},
        {GROUP_NEVER_COMMITS, MODEL_STALLED, "is stalled: orders-0 has no commit"},
        {GROUP_SLOW_IN_TURNS, MODEL_FALLS_BEHIND, ", lag "},
        {GROUP_RESET, MODEL_STOPPED, "start its consumers"},
    };
    for (size_t i = 0; i < 2 * (sizeof cases / sizeof *cases); i++) {
        prepare(i % 2 == 0 ? APIS_KAFKA : APIS_CURRENT, cases[i / 2].fault);
        world.slow_speed = 0.3;
        world.turn_ms = MINUTE_MS;
        world.relapse_ms += 2 * MINUTE_MS;
        world.undoes_reset = i % 2 == 0;
        open_console();
        environment_run(world.relapse_ms + GROUP_LIMIT_MS);
        assert_int_equal(shown_progress, cases[i / 2].progress);
        assert_int_equal(totals.stalled_steps > 0, shown_progress == MODEL_STALLED);
        assert_int_equal(run_command("group check billing"), CHECK_WARNING);
        if (strstr(output, cases[i / 2].message) == NULL) {
            fail_msg("case %zu: %s", i, output);
        }
        assert_int_equal(strstr(output, "group skip") != NULL, shown_progress == MODEL_STALLED);
        close_console();
    }
}

/* The member may have failed on the first record, or have started at the end of the log. */
static void test_old_records_without_a_commit_make_the_status_unknown(void **state)
{
    (void)state;
    prepare(APIS_CURRENT, GROUP_HEALTHY);
    world.partitions[0].rate = 0;
    environment_start(&world, judge_screen);
    environment_run(2 * MINUTE_MS);
    run_command("group list --format csv");
    assert_non_null(strstr(output, ",ok"));
    world.cluster.topics->partitions[0].appended = 50000;
    run_command("group list --format csv");
    assert_null(strstr(output, ",ok"));
    assert_int_equal(run_command("group check billing"), CHECK_UNKNOWN);
    assert_non_null(strstr(output, "has committed nothing of orders-0"));
    world_free(&world);
}

/* The consumer may have exited because of the partition's first record. */
static void test_records_without_a_commit_or_a_member_are_not_ok(void **state)
{
    (void)state;
    for (enum world_apis apis = APIS_KAFKA; apis <= APIS_CURRENT; apis++) {
        prepare(apis, GROUP_STOPPED);
        memset(world.partitions, 0, sizeof world.partitions);
        world.fault_ms = 0;
        world.cluster.groups->committed[0] = world.cluster.groups->committed[2] = 0;
        environment_start(&world, judge_screen);
        environment_run(MINUTE_MS);
        assert_int_equal(run_command("group check billing"), CHECK_OK);
        world.cluster.topics->partitions[1].appended = 50000;
        assert_int_equal(run_command("group check billing"), CHECK_UNKNOWN);
        assert_non_null(strstr(output, "up to 50,000 records"));
        run_command("group list");
        assert_true(strstr(output, " >=0 ") != NULL && strstr(output, " 50000") != NULL);
        world_free(&world);
    }
}

static void test_consumers_that_assign_partitions_themselves(void **state)
{
    (void)state;
    for (int i = 0; i < 8; i++) {
        prepare(i % 2 == 0 ? APIS_KAFKA : APIS_CURRENT, i < 4 ? GROUP_STOPPED : GROUP_RESET);
        world.commit_interval_ms = i % 4 < 2 ? 5000 : 30000;
        world.relapse_ms += i < 4 ? 0 : 2 * MINUTE_MS;
        world.cluster.groups->type = "classic";
        world.cluster.groups->is_simple = true;
        open_console();
        for (int k = 0; k < 3; k++) {
            assert_int_equal(run_command("group check billing"), CHECK_OK);
        }
        assert_true(world.apis == APIS_KAFKA || totals.alarm_minutes == 0);
        environment_run(world.relapse_ms + 2 * MINUTE_MS);
        assert_int_equal(totals.false_oks, 0);
        assert_int_equal(shown_progress, MODEL_STOPPED);
        assert_int_equal(run_command("group check billing"), CHECK_WARNING);
        close_console();
    }
}

/* Runs a command, and returns its number of polls. No console may be open. */
static int count_polls(const char *command, int status)
{
    world.metadata_requests = 0;
    assert_int_equal(run_command(command), status);
    return world.metadata_requests - 1; /* The client sends one to find the brokers. */
}

static void test_commands_answer_without_sampling(UNUSED void **state)
{
    static const struct {
        enum group_fault fault;
        bool is_repaired;
        const char *status;
        int check;
    } cases[] = {{GROUP_HEALTHY, false, "keeping up", CHECK_OK},
                 {GROUP_STUCK, false, "is stalled", CHECK_WARNING},
                 {GROUP_NEVER_COMMITS, false, "has no commit", CHECK_WARNING},
                 {GROUP_SLOW, false, ", lag ", CHECK_WARNING},
                 {GROUP_CRASH_LOOP, false, "keeps rebalancing", CHECK_WARNING},
                 {GROUP_STOPPED, false, "start its consumers", CHECK_WARNING},
                 {GROUP_STOPPED, true, "catching up", CHECK_OK}};
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        prepare(APIS_CURRENT, c->fault);
        world.slow_speed = 0.3;
        world.fault_ms = MINUTE_MS;
        world.repair_ms = c->is_repaired ? 4 * MINUTE_MS : INT64_MAX;
        environment_start(&world, judge_screen);
        environment_run(4 * MINUTE_MS + 25000);
        assert_int_equal(count_polls("group check billing", c->check), 1);
        if (strstr(output, c->status) == NULL) {
            fail_msg("fault %d: %s", (int)c->fault, output);
        }
        assert_int_equal(count_polls("group describe billing", 0), 1);
        assert_int_equal(count_polls("group list --format json", 0), 1);
        assert_int_equal(count_polls("cluster describe", 0), POLLS_AT_ONCE);
        world.sample_requests = 0;
        int64_t began_ms = world.now_ms;
        assert_int_equal(count_polls("cluster check", CHECK_OK), POLLS_AT_ONCE);
        assert_in_range(world.now_ms - began_ms, 0, 100);
        assert_int_equal(world.sample_requests, WORLD_BROKERS); /* Only the first poll asks. */
        world_free(&world);
    }
}

static void test_the_first_frame_has_rates_and_trends(UNUSED void **state)
{
    prepare(APIS_CURRENT, GROUP_STUCK);
    world.fault_ms = 2 * MINUTE_MS;
    environment_start(&world, judge_screen);
    environment_run(4 * MINUTE_MS);
    const struct model *m = take_first_frame();
    const struct model_topic *t = model_find_topic(m, "orders");
    const struct model_group *g = model_find_group(m, "billing");
    for (int i = 0; i < WORLD_PARTITIONS; i++) {
        int64_t rate_milli = (int64_t)(world.partitions[i].rate * 1000);
        assert_in_range(t->partitions[i].rate_milli, rate_milli * 9 / 10, rate_milli * 11 / 10);
    }
    assert_int_equal(m->rate_window_ms, MODEL_RATE_WINDOW_MS);
    assert_true(ARRAY_ALL(point, t->recent_rates.points, SPARKLINE_POINTS, *point > 0));
    assert_true(sparkline_is_active(&m->brokers[0].recent_rates));
    assert_true(
        ARRAY_ALL(b, m->brokers, m->broker_count, model_known(broker_status_of(b)->response_us)));
    assert_true(g->recent_lags.points[SPARKLINE_POINTS - 1] > g->recent_lags.points[1]);
    assert_in_range(g->lag_ms, 2 * MINUTE_MS - 3000, 2 * MINUTE_MS + 3000);
    assert_int_equal(g->lag_trend, MODEL_GROWING);
    struct model_cause causes[MODEL_MAX_CAUSES];
    assert_int_equal(model_causes(m, causes), 1);
    assert_in_range(m->taken_ms - causes->since_ms, 2 * MINUTE_MS - 6000, 2 * MINUTE_MS + 1000);
    model_unref(m);
    world_free(&world);
}

/* The simulated cluster has only one topic and one group. */
static void test_samples_belong_to_one_topic_and_group(UNUSED void **state)
{
    struct past_object objects[] = {{.group = "h", .is_commit = true, .topic = "a"},
                                    {.group = "g", .is_commit = true, .topic = "b"},
                                    {.group = "g", .is_commit = true, .topic = "a"},
                                    {.group = "", .topic = "b"},
                                    {.group = "", .topic = "a"}};
    struct recent_samples all = {.objects = objects, .object_count = ARRAY_LENGTH(objects)};
    recent_samples_sort(&all);
    FOR_EACH(object, objects, ARRAY_LENGTH(objects)) {
        const struct model_topic t = {.name = object->topic};
        const struct model_group g = {.group = object->group};
        const struct model_offset o = {.topic = object->topic};
        assert_ptr_equal(object, object->is_commit
                                     ? recent_samples_find_commits(&all, &g, &o)
                                     : recent_samples_find_partition(
                                           &all, &(struct model_partition){.topic = &t}));
    }
}

/* The first commit is all that anyone knows of the group. */
static void test_a_consumer_that_has_just_joined(UNUSED void **state)
{
    for (int keeps_up = 0; keeps_up < 2; keeps_up++) {
        prepare(APIS_CURRENT, GROUP_STOPPED);
        world.fault_ms = 0;
        world.repair_ms = keeps_up ? 1000 : MINUTE_MS;
        world.next_commit_ms = world.repair_ms + 2000;
        environment_start(&world, judge_screen);
        environment_run(world.next_commit_ms + 1500);
        assert_int_equal(count_polls("group describe billing", 0), 1);
        assert_int_equal(count_polls("group list --format csv", 0), 1);
        assert_int_equal(strstr(output, ",ok") != NULL, keeps_up);
        world_free(&world);
    }
}

/* A new leader remembers nothing, and a new coordinator excuses the time before it. */
static void test_a_short_memory_is_never_ok(UNUSED void **state)
{
    for (int i = 0; i < 4; i++) {
        prepare(APIS_CURRENT, i % 2 == 0 ? GROUP_STUCK : GROUP_SLOW);
        world.slow_speed = 0.5;
        world.fault_ms = MINUTE_MS;
        environment_start(&world, judge_screen);
        environment_run(5 * MINUTE_MS);
        for (int k = 0; i < 2 && k < WORLD_PARTITIONS; k++) {
            sample_trail_start(&world.partitions[k].watermark_trail, world.now_ms);
        }
        world.loaded_ms = i < 2 ? world.loaded_ms : world.now_ms;
        for (int k = 0; k < 10; k++) {
            const struct model *m = take_first_frame();
            assert_int_not_equal(model_find_group(m, "billing")->progress, MODEL_KEEPS_UP);
            model_unref(m);
            environment_run(world.now_ms + 300);
        }
        assert_true(count_polls("group list --format csv", 0) > POLLS_AT_ONCE);
        assert_null(strstr(output, ",ok"));
        assert_int_equal(run_command("group check billing"), CHECK_WARNING);
        world_free(&world);
    }
}

/* The screen still says ok then. */
static void test_a_check_waits_for_a_commit_that_is_late(UNUSED void **state)
{
    prepare(APIS_CURRENT, GROUP_STUCK);
    world.fault_ms = 2 * MINUTE_MS;
    environment_start(&world, judge_screen);
    environment_run(world.fault_ms + 20000);
    assert_int_equal(run_command("group check billing"), CHECK_WARNING);
    world_free(&world);
}

static void test_slow_group_of_a_restarting_coordinator_is_not_ok(void **state)
{
    (void)state;
    totals = (struct totals){0};
    seed = 7021;
    run_incident();
    assert_true(world.group_fault == GROUP_SLOW && world.brokers[0].fault == BROKER_FLAPPING);
    assert_int_equal(totals.false_oks, 0);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        SLOW_TEST(cmocka_unit_test(test_seeded_incidents)),
        SLOW_TEST(cmocka_unit_test(test_every_check_finds_a_frozen_broker_of_an_idle_cluster)),
        cmocka_unit_test(test_old_records_without_a_commit_make_the_status_unknown),
        SLOW_TEST(cmocka_unit_test(test_group_faults_get_their_own_status)),
        cmocka_unit_test(test_records_without_a_commit_or_a_member_are_not_ok),
        SLOW_TEST(cmocka_unit_test(test_consumers_that_assign_partitions_themselves)),
        cmocka_unit_test(test_commands_answer_without_sampling),
        cmocka_unit_test(test_the_first_frame_has_rates_and_trends),
        cmocka_unit_test(test_samples_belong_to_one_topic_and_group),
        cmocka_unit_test(test_a_consumer_that_has_just_joined),
        cmocka_unit_test(test_a_short_memory_is_never_ok),
        cmocka_unit_test(test_a_check_waits_for_a_commit_that_is_late),
        cmocka_unit_test(test_slow_group_of_a_restarting_coordinator_is_not_ok),
    };
    if (argc == 3) {
        first_seed = strtoull(argv[1], NULL, 10);
        seed_count = strtoull(argv[2], NULL, 10);
        cmocka_set_test_filter("test_seeded_incidents");
    }
    terminal = stdout;
    setenv("XDG_STATE_HOME", "/nonexistent", 1);
    setenv("XDG_CONFIG_HOME", "/nonexistent", 1);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
