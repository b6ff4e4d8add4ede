/* Tests how nodes with empty log directories obtain the cluster id, including when
 * controller.quorum.voters is wrong. Like Apache Kafka 4.4.0, a node warns about unreachable voters
 * and never changes a stored id. */
#include "broker/server/server_internal.h"
#include "common/base/mem.h"
#include "tests/broker/single_broker_fixture.h"
#include "tests/support/broker_settings.h"
#include "tests/support/test_main.h"

#define VOTERS "1@10.0.0.1:9093,2@10.0.0.2:9093,3@10.0.0.3:9093"
#define NAMED  "1@host1:9093,2@host2:9093,3@host3:9093"

/* Hosts 1 to 3 are voters, 4 is a broker, and 5 is node 1 of another cluster. */
enum { BROKER = 4, FOREIGN = 5, HOSTS = 5 };

struct fixture {
    struct sim *sim;
    struct one_broker hosts[HOSTS + 1];
    char pattern[200];
    int matches;  /* The number of logged warnings and errors that contain `pattern`. */
    int warnings; /* The total number of logged warnings and errors. */
};

static void on_log(void *ctx, const char *line)
{
    struct fixture *f = ctx;
    if (strstr(line, logger_level_name(LOGGER_WARN)) ||
        strstr(line, logger_level_name(LOGGER_ERROR))) {
        f->warnings++;
        f->matches += strstr(line, f->pattern) != NULL;
    }
}

static void count_warnings(struct fixture *f, const char *pattern)
{
    snprintf(f->pattern, sizeof f->pattern, "%s", pattern);
    f->matches = f->warnings = 0;
}

static struct fixture *fixture_new(uint64_t seed)
{
    struct fixture *f = mem_zalloc(sizeof *f);
    f->sim = sim_new(&(struct sim_options){.seed = seed, .sink = on_log, .sink_ctx = f});
    for (int i = 1; i <= HOSTS; i++) {
        char name[24];
        char address[24];
        snprintf(name, sizeof name, "host%d", i);
        snprintf(address, sizeof address, "10.0.0.%d", i);
        f->hosts[i].node = sim_node_new(f->sim, name, address);
    }
    return f;
}

static void crash(struct one_broker *b)
{
    if (b->broker != NULL) {
        sim_node_crash(b->node, SIM_POWER);
        broker_free(b->broker);
        broker_settings_free(b->settings);
        b->broker = NULL;
        sim_node_restart(b->node);
    }
}

static void fixture_free(struct fixture *f)
{
    for (int i = 1; i <= HOSTS; i++) {
        crash(&f->hosts[i]);
    }
    sim_free(f->sim);
    mem_free(f);
}

/* Starts or restarts a node. `extra` is one more setting, or NULL. */
static void start(struct fixture *f, int host, const char *voters, const char *extra)
{
    struct one_broker *b = &f->hosts[host];
    struct arena arena = {0};
    struct err_text text;
    const char *settings[] = {arena_printf(&arena, "node.id=%d", host == FOREIGN ? 1 : host),
                              host == BROKER ? "process.roles=broker"
                                             : "process.roles=broker,controller",
                              arena_printf(&arena, "listeners=PLAINTEXT://host%d:9092%s", host,
                                           host == BROKER ? "" : ",CONTROLLER://:9093"),
                              arena_printf(&arena, "controller.quorum.voters=%s", voters),
                              "controller.listener.names=CONTROLLER",
                              "log.dirs=/data/a",
                              extra,
                              NULL};
    crash(b);
    b->settings = broker_settings_new();
    for (int i = 0; settings[i] != NULL; i++) {
        assert_int_equal(broker_settings_set(b->settings, settings[i], &text), ERR_NONE);
    }
    assert_int_equal(broker_settings_check(b->settings, &text), ERR_NONE);
    b->broker = broker_start(sim_node_env(b->node), b->settings, &(struct broker_callbacks){0});
    arena_free(&arena);
}

static bool all_running(void *ctx)
{
    struct fixture *f = ctx;
    bool running = true;
    for (int i = 1; i <= BROKER; i++) {
        running = running && f->hosts[i].broker->phase == BROKER_RUNNING;
    }
    return running;
}

static void assert_one_cluster(struct fixture *f)
{
    assert_true(sim_run_until(f->sim, all_running, f, 60000, 0));
    for (int i = 2; i <= BROKER; i++) {
        assert_string_equal(f->hosts[i].broker->cluster_id, f->hosts[1].broker->cluster_id);
    }
}

static void correcting_a_typo_is_enough(void **state)
{
    (void)state;
    static const struct {
        int host;
        const char *voters;
        const char *warning;
    } typos[] = {
        {1, "1@host1:9093,2@host2:9039,3@host3:9093", "cannot reach voter 2 at host2:9039"},
        {2, "1@hots1:9093,2@host2:9093,3@host3:9039", "cannot reach voter 1 at hots1:9093"},
        {2, "11@host1:9093,2@host2:9093,3@host3:9093", "has a node.id that differs"},
        {2, "2@host2:9093,3@host3:9093", "host3:9093: the node at this address has different"},
        {3, "1@host5:9093,2@host2:9093,3@host3:9093", "voter 1: foreign"},
        {BROKER, "1@host1:1,2@host2:2,3@host3:3", "cannot reach voter 3 at host3:3"},
        {BROKER, "1@host5:9093,2@host2:2,3@host3:3", "voter 1: foreign"},
        {BROKER, "2@host5:9093", "no registered controller with this id"},
        {BROKER, "1@host5:9092", "not a controller listener"},
    };
    for (size_t k = 0; k < sizeof typos / sizeof typos[0]; k++) {
        struct fixture *f = fixture_new(k);
        struct one_broker *b = &f->hosts[typos[k].host];
        start(f, FOREIGN, "1@host5:9093", "cluster.id=foreign");
        for (int i = 1; i <= BROKER; i++) {
            if (i != typos[k].host) {
                start(f, i, VOTERS, NULL);
            }
        }
        sim_run_for(f->sim, 1000);
        count_warnings(f, typos[k].warning);
        start(f, typos[k].host, typos[k].voters, NULL);
        sim_run_for(f->sim, 10000);
        assert_int_equal(f->matches, 1);
        assert_false(sim_disk_exists(b->node, "/data/a/meta.properties"));
        broker_stop(b->broker);
        sim_run_for(f->sim, 100);
        assert_int_equal(b->broker->phase, BROKER_STOPPED);
        start(f, typos[k].host, VOTERS, NULL);
        assert_one_cluster(f);
        fixture_free(f);
    }
}

static void nodes_agree_despite_spelling_and_power_cuts(void **state)
{
    (void)state;
    static const char *const lists[] = {NULL, VOTERS, NAMED,
                                        "1@host1:9093,2@10.0.0.2:9093,3@localhost:9093", NAMED};
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct fixture *f = fixture_new(seed);
        for (int i = 1; i <= BROKER + 4; i++) {
            int host = i <= BROKER ? i : 1 + (int)rng_below(sim_rng(f->sim), BROKER);
            start(f, host, lists[host], NULL);
            sim_run_for(f->sim, (int64_t)rng_below(sim_rng(f->sim), 60));
        }
        assert_one_cluster(f);
        fixture_free(f);
    }
}

static void a_random_id_is_durable_before_it_is_visible(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(1);
    sim_disk_latency(f->hosts[1].node, SIM_SYNC,
                     (struct sim_latency){.min_us = 5000000, .max_us = 5000000});
    start(f, 1, "1@host1:9093", NULL);
    start(f, BROKER, "1@host1:9093", NULL);
    /* Opening the log directory may need syncs too. */
    for (int i = 0; i < 600 && f->hosts[1].broker->cluster_id[0] == '\0'; i++) {
        sim_run_for(f->sim, 100);
    }
    sim_run_for(f->sim, 2000);
    assert_string_not_equal(f->hosts[1].broker->cluster_id, "");
    assert_string_equal(f->hosts[BROKER].broker->cluster_id, "");
    fixture_free(f);
}

static struct fixture *running_cluster(void)
{
    struct fixture *f = fixture_new(1);
    for (int i = 1; i <= BROKER; i++) {
        start(f, i, VOTERS, "cluster.id=ours");
    }
    assert_one_cluster(f);
    sim_run_for(f->sim, 2000);
    return f;
}

static void wipe(struct one_broker *b)
{
    crash(b);
    sim_disk_remove(b->node, "/data/a");
}

static void empty_nodes_join_an_existing_cluster(void **state)
{
    (void)state;
    struct fixture *f = running_cluster();
    wipe(&f->hosts[1]);
    wipe(&f->hosts[BROKER]);
    start(f, BROKER, NAMED, NULL);
    sim_run_for(f->sim, 1000);
    assert_string_equal(f->hosts[BROKER].broker->cluster_id, "ours");
    start(f, 1, NAMED, NULL);
    assert_one_cluster(f);
    fixture_free(f);
}

static void a_formatted_node_warns_about_unreachable_voters(void **state)
{
    (void)state;
    struct fixture *f = running_cluster();
    count_warnings(f, "cannot reach voter 2 at host2:2");
    start(f, BROKER, "1@host1:1,2@host2:2,3@host3:3", NULL);
    sim_run_for(f->sim, 4000);
    assert_int_equal(f->matches, 0); /* A short outage is routine. */
    sim_run_for(f->sim, 41000);
    assert_int_equal(f->matches, 2);
    start(f, BROKER, NAMED, NULL);
    assert_one_cluster(f);
    fixture_free(f);
}

static void a_mismatch_names_both_ids_once(void **state)
{
    (void)state;
    for (int host = 3; host <= BROKER; host++) {
        struct fixture *f = running_cluster();
        wipe(&f->hosts[host]);
        start(f, host, "1@host1:1,2@host2:2,3@host3:9093", "cluster.id=other");
        sim_run_for(f->sim, 5000);
        count_warnings(f, "voter 1 at host1:9093 belongs to cluster ours, but this node belongs to "
                          "cluster other");
        start(f, host, NAMED, NULL);
        sim_run_for(f->sim, 20000);
        assert_int_equal(f->matches, 1);
        assert_in_range(f->warnings, 1, 6);
        assert_int_equal(f->hosts[host].broker->phase, BROKER_STARTING);
        fixture_free(f);
    }
}

/* kafka-storage of Apache Kafka 4.4.0 takes a cluster id that starts with '-' for an option. The
 * first voter list below hashes to such an id. */
static void a_new_id_does_not_start_with_a_dash(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(1);
    start(f, 1, "1@alias31:9093,2@host2:9093,3@host3:9093", NULL);
    start(f, 2, VOTERS, NULL);
    start(f, 3, VOTERS, NULL);
    sim_run_for(f->sim, 10000);
    assert_int_equal(strlen(f->hosts[2].broker->cluster_id), UUID_TEXT_BYTES - 1);
    assert_int_not_equal(f->hosts[2].broker->cluster_id[0], '-');
    fixture_free(f);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        SLOW_TEST(cmocka_unit_test(correcting_a_typo_is_enough)),
        SLOW_TEST(cmocka_unit_test(nodes_agree_despite_spelling_and_power_cuts)),
        cmocka_unit_test(a_random_id_is_durable_before_it_is_visible),
        cmocka_unit_test(empty_nodes_join_an_existing_cluster),
        cmocka_unit_test(a_formatted_node_warns_about_unreachable_voters),
        cmocka_unit_test(a_mismatch_names_both_ids_once),
        cmocka_unit_test(a_new_id_does_not_start_with_a_dash),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
