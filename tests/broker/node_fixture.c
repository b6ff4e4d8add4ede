#include "tests/broker/node_fixture.h"

#include "common/base/mem.h"

struct nodes *nodes_new(uint64_t seed, const char *voters)
{
    struct nodes *t = mem_zalloc(sizeof *t);
    struct sim_options options = {.seed = seed};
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

static void launch(struct one_broker *b)
{
    struct broker_callbacks callbacks = {.ready = on_ready, .stopped = on_stopped, .ctx = b};
    b->ready = false;
    b->stopped = false;
    b->broker = broker_start(sim_node_env(b->node), b->settings, &callbacks);
}

struct one_broker *nodes_add(struct nodes *t, int32_t id, const char *roles, const char *setting)
{
    assert_true(t->count < TEST_NODES_MAX);
    char *host = t->hosts[t->count];
    struct one_broker *b = &t->items[t->count++];
    snprintf(host, sizeof t->hosts[0], "10.0.0.%d", t->count);
    *b = (struct one_broker){.sim = t->sim,
                             .client = t->client,
                             .host = host,
                             .node = sim_node_new(t->sim, host, host),
                             .settings = broker_settings_new()};
    struct arena arena = {0};
    const char *clients = arena_printf(&arena, "PLAINTEXT://%s:9092", host);
    const char *controllers = arena_printf(&arena, "CONTROLLER://%s:9093", host);
    const char *settings[] = {
        arena_printf(&arena, "node.id=%d", id),
        arena_printf(&arena, "process.roles=%s", roles),
        arena_printf(&arena, "controller.quorum.voters=%s", t->voters),
        strchr(roles, ',') != NULL
            ? arena_printf(&arena, "listeners=%s,%s", clients, controllers)
            : arena_printf(&arena, "listeners=%s", roles[0] == 'b' ? clients : controllers),
        "controller.listener.names=CONTROLLER",
        "log.dirs=/data",
        "log.journal.bytes=131072",
        "offsets.topic.num.partitions=2",
        "transaction.state.log.num.partitions=2",
        setting,
        NULL};
    struct err_text text = {""};
    for (const char **next = settings; *next != NULL; next++) {
        assert_int_equal(broker_settings_set(b->settings, *next, &text), ERR_NONE);
    }
    if (broker_settings_check(b->settings, &text) != ERR_NONE) {
        fail_msg("%s", text.text);
    }
    arena_free(&arena);
    launch(b);
    return b;
}

void nodes_start(struct one_broker *b)
{
    sim_node_restart(b->node);
    launch(b);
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
