#include "tests/broker/node_fixture.h"

#include <stdlib.h>

#include "common/base/mem.h"
#include "tests/support/broker_settings.h"

static void print_line(void *ctx, const char *line)
{
    (void)ctx;
    fprintf(stderr, "%s\n", line);
}

struct nodes *nodes_new(uint64_t seed, const char *voters)
{
    struct nodes *t = mem_zalloc(sizeof *t);
    struct sim_options options = {.seed = seed,
                                  .sink = getenv("BARNABAS_TEST_LOG") != NULL ? print_line : NULL};
    t->sim = sim_new(&options);
    t->client = sim_node_new(t->sim, "client", "10.0.0.99");
    t->voters = voters;
    return t;
}

void nodes_free(struct nodes *t)
{
    for (int i = 0; i < t->count; i++) {
        if (t->items[i].broker != NULL) {
            nodes_kill(&t->items[i]);
        }
        broker_settings_free(t->items[i].settings);
    }
    sim_free(t->sim);
    mem_free(t);
}

static void on_ready(void *ctx, struct broker *broker)
{
    (void)broker;
    ((struct one_broker *)ctx)->ready = true;
}

static void on_stopped(void *ctx, struct broker *broker, enum broker_exit code, const char *why)
{
    struct one_broker *b = ctx;
    (void)broker;
    (void)why;
    b->stopped = true;
    b->code = code;
}

static struct broker_callbacks prepare_start(struct one_broker *b)
{
    if (!sim_node_up(b->node)) {
        sim_node_restart(b->node);
    }
    b->ready = false;
    b->stopped = false;
    return (struct broker_callbacks){.ready = on_ready, .stopped = on_stopped, .ctx = b};
}

struct one_broker *nodes_add_host(struct nodes *t)
{
    assert_true(t->count < TEST_NODES_MAX);
    char *host = t->hosts[t->count];
    struct one_broker *b = &t->items[t->count++];
    snprintf(host, sizeof t->hosts[0], "10.0.0.%d", t->count);
    *b = (struct one_broker){
        .sim = t->sim, .client = t->client, .host = host, .node = sim_node_new(t->sim, host, host)};
    return b;
}

void nodes_configure(struct one_broker *b, int32_t id, const char *roles, const char *settings)
{
    struct arena arena = {0};
    const char *clients = arena_printf(&arena, "PLAINTEXT://%s:9092", b->host);
    const char *controllers = arena_printf(&arena, "CONTROLLER://%s:9093", b->host);
    const char *listeners = strchr(roles, ',') != NULL
                                ? arena_printf(&arena, "%s,%s", clients, controllers)
                            : roles[0] == 'b' ? clients
                                              : controllers;
    char *rest = arena_printf(&arena,
                              "node.id=%d\nprocess.roles=%s\nlisteners=%s\n"
                              "controller.listener.names=CONTROLLER\nlog.dirs=/data\n"
                              "log.journal.bytes=131072\noffsets.topic.num.partitions=2\n"
                              "transaction.state.log.num.partitions=2\n%s",
                              id, roles, listeners, settings);
    broker_settings_free(b->settings);
    b->settings = broker_settings_new();
    struct err_text text = {""};
    while (rest != NULL && *rest != '\0') {
        if (broker_settings_set(b->settings, strsep(&rest, "\n"), &text) != ERR_NONE) {
            fail_msg("%s", text.text);
        }
    }
    if (broker_settings_check(b->settings, &text) != ERR_NONE) {
        fail_msg("%s", text.text);
    }
    arena_free(&arena);
}

struct one_broker *nodes_add(struct nodes *t, int32_t id, const char *roles, const char *settings)
{
    struct one_broker *b = nodes_add_host(t);
    struct bytes all = {0};
    bytes_printf(&all, "controller.quorum.voters=%s\n%s", t->voters,
                 settings != NULL ? settings : "");
    nodes_configure(b, id, roles, (const char *)all.data);
    bytes_free(&all);
    nodes_start(b);
    return b;
}

void nodes_format(struct one_broker *b, const struct broker_format_options *options)
{
    struct broker_callbacks callbacks = prepare_start(b);
    b->broker = broker_format(sim_node_env(b->node), b->settings, options, &callbacks);
    assert_false(nodes_await(b));
    assert_int_equal(b->code, BROKER_EXIT_OK);
    nodes_kill(b);
}

void nodes_start(struct one_broker *b)
{
    struct broker_callbacks callbacks = prepare_start(b);
    b->broker = broker_start(sim_node_env(b->node), b->settings, &callbacks);
}

void nodes_kill(struct one_broker *b)
{
    sim_node_crash(b->node, SIM_KILL);
    broker_free(b->broker);
    b->broker = NULL;
}

static bool is_ready_or_stopped(void *ctx)
{
    const struct one_broker *b = ctx;
    return b->ready || b->stopped;
}

bool nodes_await(struct one_broker *b)
{
    assert_true(sim_run_until(b->sim, is_ready_or_stopped, b, 120000, 0));
    return !b->stopped;
}
