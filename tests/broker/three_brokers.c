#include "tests/broker/three_brokers.h"

#include "broker/server/server_internal.h"
#include "common/base/mem.h"

static const char *const hosts[] = {"10.0.0.1", "10.0.0.2", "10.0.0.3"};

void trio_run(struct trio *t, int64_t for_ms)
{
    sim_run_for(t->sim, for_ms);
}

struct desk *trio_desk(struct trio *t, int32_t id)
{
    assert_in_range(id, 1, t->count);
    return &t->desks[id - 1];
}

/* ---- their lives ----------------------------------------------------------------------------- */

static void on_ready(void *ctx, struct broker *broker)
{
    (void)broker;
    ((struct desk *)ctx)->ready = true;
}

static void on_stopped(void *ctx, struct broker *broker, enum broker_exit code, const char *why)
{
    (void)broker;
    (void)why;
    ((struct desk *)ctx)->stopped = true;
    ((struct desk *)ctx)->code = code;
}

static void begin(struct desk *d)
{
    struct broker_news news = {.ready = on_ready, .stopped = on_stopped, .ctx = d};
    d->ready = false;
    d->stopped = false;
    d->broker = broker_start(sim_node_env(d->node), d->settings, &news);
}

static bool is_up_or_over(void *ctx)
{
    const struct desk *d = ctx;
    return d->ready || d->stopped;
}

void trio_begin(struct trio *t, int32_t id)
{
    struct desk *d = trio_desk(t, id);
    assert_null(d->broker);
    sim_node_restart(d->node);
    begin(d);
}

void trio_start(struct trio *t, int32_t id)
{
    struct desk *d = trio_desk(t, id);
    trio_begin(t, id);
    assert_true(sim_run_until(t->sim, is_up_or_over, d, 60000, 0));
}

void trio_kill(struct trio *t, int32_t id)
{
    struct desk *d = trio_desk(t, id);
    sim_node_crash(d->node, SIM_KILL);
    broker_free(d->broker);
    d->broker = NULL;
    (void)t;
}

static bool is_stopped(void *ctx)
{
    return ((const struct desk *)ctx)->stopped;
}

void trio_stop(struct trio *t, int32_t id)
{
    struct desk *d = trio_desk(t, id);
    broker_stop(d->broker);
    assert_true(sim_run_until(t->sim, is_stopped, d, 60000, 0));
    trio_kill(t, id);
}

static void set(struct desk *d, const char *key, const char *value)
{
    struct err_text text = {""};
    char assignment[256];
    snprintf(assignment, sizeof assignment, "%s=%s", key, value);
    if (broker_settings_set(d->settings, assignment, &text) != ERR_NONE) {
        fail_msg("%s", text.text);
    }
}

static void configure(struct trio *t, struct desk *d, int32_t id)
{
    struct err_text text = {""};
    char number[8];
    char listeners[96];
    snprintf(number, sizeof number, "%d", id);
    snprintf(listeners, sizeof listeners, "PLAINTEXT://%s:9092,CONTROLLER://%s:9093", d->host,
             d->host);
    d->settings = broker_settings_new();
    set(d, "node.id", number);
    set(d, "process.roles", "broker,controller");
    set(d, "log.dirs", "/data/a,/data/b");
    set(d, "listeners", listeners);
    set(d, "controller.listener.names", "CONTROLLER");
    set(d, "controller.quorum.voters",
        t->count == 1 ? "1@10.0.0.1:9093" : "1@10.0.0.1:9093,2@10.0.0.2:9093,3@10.0.0.3:9093");
    set(d, "broker.session.timeout.ms", "3000");
    set(d, "broker.heartbeat.interval.ms", "500");
    if (broker_settings_check(d->settings, &text) != ERR_NONE) {
        fail_msg("%s", text.text);
    }
}

struct trio *trio_new(uint64_t seed, int count)
{
    struct trio *t = mem_zalloc(sizeof *t);
    struct sim_options options = {.seed = seed};
    static const char *const names[] = {"one", "two", "three"};
    t->sim = sim_new(&options);
    t->client = sim_node_new(t->sim, "client", "10.0.0.9");
    t->count = count;
    for (int i = 0; i < count; i++) {
        struct desk *d = &t->desks[i];
        d->sim = t->sim;
        d->client = t->client;
        d->host = hosts[i];
        d->node = sim_node_new(t->sim, names[i], hosts[i]);
        configure(t, d, i + 1);
        begin(d);
    }
    for (int i = 0; i < count; i++) {
        assert_true(sim_run_until(t->sim, is_up_or_over, &t->desks[i], 60000, 0));
        assert_true(t->desks[i].ready);
    }
    return t;
}

void trio_free(struct trio *t)
{
    for (int32_t id = 1; id <= t->count; id++) {
        if (trio_desk(t, id)->broker != NULL) {
            trio_kill(t, id);
        }
        broker_settings_free(trio_desk(t, id)->settings);
    }
    sim_free(t->sim);
    mem_free(t);
}

/* ---- topics ---------------------------------------------------------------------------------- */

static struct desk *any_up(struct trio *t)
{
    for (int i = 0; i < t->count; i++) {
        if (t->desks[i].ready && t->desks[i].broker != NULL) {
            return &t->desks[i];
        }
    }
    fail_msg("no broker is up");
    return NULL;
}

struct uuid trio_topic(struct trio *t, const char *name)
{
    struct arena arena = {0};
    struct desk *d = any_up(t);
    struct line *l = line_new(d);
    struct create_topics_request *r = request_new(WIRE_CREATE_TOPICS, &arena);
    r->timeout_ms = 5000;
    r->topics.count = 1;
    r->topics.items = arena_array(&arena, 1, sizeof *r->topics.items);
    r->topics.items[0].name = wire_str(name);
    r->topics.items[0].num_partitions = 1;
    r->topics.items[0].replication_factor = (int16_t)t->count;
    struct create_topics_response *out = line_ask(l, WIRE_CREATE_TOPICS, 7, r, &arena);
    assert_int_equal(out->topics.items[0].error_code, 0);
    struct uuid id = out->topics.items[0].topic_id;
    line_free(l);
    arena_free(&arena);
    trio_run(t, 1000);
    return id;
}

void trio_delete_topic(struct trio *t, const char *name)
{
    struct arena arena = {0};
    struct line *l = line_new(any_up(t));
    struct delete_topics_request *r = request_new(WIRE_DELETE_TOPICS, &arena);
    r->timeout_ms = 5000;
    r->topics.count = 1;
    r->topics.items = arena_array(&arena, 1, sizeof *r->topics.items);
    r->topics.items[0].name = wire_str(name);
    struct delete_topics_response *out = line_ask(l, WIRE_DELETE_TOPICS, 6, r, &arena);
    assert_int_equal(out->responses.items[0].error_code, 0);
    line_free(l);
    arena_free(&arena);
    trio_run(t, 1000);
}

static int16_t produce(struct trio *t, int32_t id, const char *topic, int16_t acks, size_t size)
{
    struct arena arena = {0};
    struct line *l = line_new(trio_desk(t, id));
    struct produce_request *r = produce_of(&arena, acks, size);
    r->topic_data.items[0].name = wire_str(topic);
    struct produce_response *out = line_ask(l, WIRE_PRODUCE, 9, r, &arena);
    int16_t error = out->responses.items[0].partition_responses.items[0].error_code;
    line_free(l);
    arena_free(&arena);
    return error;
}

int16_t trio_produce_with(struct trio *t, int32_t id, const char *topic, int16_t acks)
{
    return produce(t, id, topic, acks, 100);
}

int16_t trio_produce_much(struct trio *t, int32_t id, const char *topic, size_t size)
{
    return produce(t, id, topic, 1, size);
}

int16_t trio_produce_at(struct trio *t, int32_t id, const char *topic)
{
    return trio_produce_with(t, id, topic, -1);
}

void trio_produce(struct trio *t, const char *topic, int count)
{
    for (int i = 0; i < count; i++) {
        int32_t leader = trio_leader(t, topic);
        assert_true(leader > 0);
        assert_int_equal(trio_produce_at(t, leader, topic), KAFKA_NONE);
    }
}

int64_t trio_read(struct trio *t, int32_t id, const char *topic, int64_t offset)
{
    struct arena arena = {0};
    struct line *l = line_new(trio_desk(t, id));
    int64_t read = 0;
    int64_t high = INT64_MAX;
    while (offset < high) {
        struct fetch_request *r = fetch_of(&arena, offset, 100, 1);
        r->topics.items[0].topic = wire_str(topic);
        struct fetch_response *out = line_ask(l, WIRE_FETCH, 12, r, &arena);
        const __typeof__(out->responses.items[0].partitions.items[0]) *part =
            &out->responses.items[0].partitions.items[0];
        if (part->error_code != KAFKA_NONE) {
            read = -part->error_code;
            break;
        }
        high = part->high_watermark;
        struct batch batch;
        for (int32_t at = 0; at < part->records.size;) {
            size_t left = (size_t)(part->records.size - at);
            assert_int_equal(batch_parse(part->records.data + at, left, &batch, NULL), ERR_NONE);
            read += batch_next_offset(&batch) - batch.base_offset;
            offset = batch_next_offset(&batch);
            at += (int32_t)batch.size;
        }
        if (part->records.size == 0 && offset < high) {
            trio_run(t, 50);
        }
    }
    line_free(l);
    arena_free(&arena);
    return read;
}

int16_t trio_elect_unclean(struct trio *t, int32_t id, const char *topic)
{
    struct arena arena = {0};
    struct line *l = line_new(trio_desk(t, id));
    struct elect_leaders_request *r = request_new(WIRE_ELECT_LEADERS, &arena);
    int32_t zero = 0;
    r->election_type = 1;
    r->timeout_ms = 5000;
    r->topic_partitions.count = 1;
    r->topic_partitions.items = arena_array(&arena, 1, sizeof *r->topic_partitions.items);
    r->topic_partitions.items[0].topic = wire_str(topic);
    r->topic_partitions.items[0].partitions.items = &zero;
    r->topic_partitions.items[0].partitions.count = 1;
    struct elect_leaders_response *out = line_ask(l, WIRE_ELECT_LEADERS, 2, r, &arena);
    int16_t error = out->replica_election_results.items[0].partition_result.items[0].error_code;
    line_free(l);
    arena_free(&arena);
    return error;
}

/* ---- looking --------------------------------------------------------------------------------- */

const struct image_partition *trio_partition(struct trio *t, int32_t id, const char *topic)
{
    const struct image_topic *found = image_topic_by_name(trio_desk(t, id)->broker->image, topic);
    return found != NULL ? found->partitions[0] : NULL;
}

int32_t trio_leader(struct trio *t, const char *topic)
{
    const struct desk *d = any_up(t);
    const struct image_topic *found =
        d != NULL ? image_topic_by_name(d->broker->image, topic) : NULL;
    assert_non_null(found);
    return found != NULL ? found->partitions[0]->leader : -1;
}

struct awaited {
    struct trio *trio;
    int32_t id;
    const char *topic;
    int32_t isr;
    bool led;
};

static bool has_isr(void *ctx)
{
    const struct awaited *a = ctx;
    const struct image_partition *partition = trio_partition(a->trio, a->id, a->topic);
    return partition != NULL && partition->isr.count == a->isr && partition->leader >= 0;
}

void trio_await_isr(struct trio *t, int32_t id, const char *topic, int32_t count)
{
    struct awaited awaited = {.trio = t, .id = id, .topic = topic, .isr = count};
    assert_true(has_isr(&awaited) || sim_run_until(t->sim, has_isr, &awaited, 60000, 0));
    trio_run(t, 300); /* for the others to hear it */
}

static bool is_led(void *ctx)
{
    const struct awaited *a = ctx;
    const struct image_partition *partition = trio_partition(a->trio, a->id, a->topic);
    return partition != NULL && (partition->leader >= 0) == a->led;
}

void trio_await_leader(struct trio *t, int32_t id, const char *topic, bool there)
{
    struct awaited awaited = {.trio = t, .id = id, .topic = topic, .led = there};
    assert_true(is_led(&awaited) || sim_run_until(t->sim, is_led, &awaited, 60000, 0));
    trio_run(t, 300);
}

struct replica *trio_replica(struct trio *t, int32_t id, const char *topic)
{
    struct broker *broker = trio_desk(t, id)->broker;
    const struct image_topic *found = image_topic_by_name(broker->image, topic);
    assert_non_null(found);
    return replicas_find(broker->replicas, &found->id, 0);
}

bool trio_segment(struct trio *t, int32_t id, const char *topic, char *path, size_t size)
{
    static const char *const dirs[] = {"/data/a", "/data/b"};
    for (int i = 0; i < 2; i++) {
        snprintf(path, size, "%s/%s-0/00000000000000000000.log", dirs[i], topic);
        if (sim_disk_exists(trio_desk(t, id)->node, path)) {
            return true;
        }
    }
    return false;
}

struct stray_files {
    char part[80];
    int count;
};

static void count_stray(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    struct stray_files *stray = ctx;
    (void)data;
    (void)size;
    stray->count += strstr(path, stray->part) != NULL && strstr(path, "-stray/") != NULL;
}

int trio_stray_files(struct trio *t, int32_t id, const char *topic)
{
    struct stray_files stray = {.count = 0};
    snprintf(stray.part, sizeof stray.part, "/%s-0.", topic);
    sim_disk_walk(trio_desk(t, id)->node, "/data", count_stray, &stray);
    return stray.count;
}

/* ---- their second directories ------------------------------------------------------------------
 */

static const char second[] = "/data/b";

void trio_break_second(struct trio *t, int32_t id, unsigned ops)
{
    sim_disk_fail(trio_desk(t, id)->node, ops, second, 1, ERR_IO, true);
}

bool trio_in_second(struct trio *t, int32_t id, const char *topic)
{
    return strcmp(log_dir_path(replica_dir(trio_replica(t, id, topic))), second) == 0;
}

struct trio_seen trio_metadata(struct trio *t, int32_t asked, const char *topic, int32_t id)
{
    struct arena arena = {0};
    struct line *l = line_new(trio_desk(t, asked));
    struct metadata_request *r = request_new(WIRE_METADATA, &arena);
    r->topics.count = 1;
    r->topics.items = arena_array(&arena, 1, sizeof *r->topics.items);
    r->topics.items[0].name = wire_str(topic);
    struct metadata_response *out = line_ask(l, WIRE_METADATA, 9, r, &arena);
    const __typeof__(out->topics.items[0].partitions.items[0]) *part =
        &out->topics.items[0].partitions.items[0];
    struct trio_seen seen = {.leader = part->leader_id, .isr = part->isr_nodes.count};
    for (int32_t i = 0; i < part->offline_replicas.count; i++) {
        seen.offline = seen.offline || part->offline_replicas.items[i] == id;
    }
    line_free(l);
    arena_free(&arena);
    return seen;
}

/* ---- full disks --------------------------------------------------------------------------------
 */

void trio_leave_room(struct trio *t, int32_t id, int64_t bytes)
{
    static const char much[1 << 20];
    struct sim_node *node = trio_desk(t, id)->node;
    sim_disk_put(node, "/data/much", much, sizeof much);
    sim_disk_limit(node, sim_disk_used(node) + bytes);
}

int32_t trio_active_controller(struct trio *t)
{
    for (int32_t id = 1; id <= 3; id++) {
        if (controller_active(trio_desk(t, id)->broker->controller)) {
            return id;
        }
    }
    return 0;
}

int trio_seconds_until_led(struct trio *t, int32_t asked, const char *topic)
{
    for (int s = 0; s < 1200; s++) {
        const struct image_partition *partition = trio_partition(t, asked, topic);
        int32_t leader = partition != NULL ? partition->leader : -1;
        if (leader > 0 && trio_produce_with(t, leader, topic, 1) == 0) {
            return s;
        }
        trio_run(t, 1000);
    }
    return -1;
}

const char *trio_fill(struct trio *t, int32_t id, char (*names)[TRIO_NAME_BYTES], int count,
                      int digits, int64_t bytes)
{
    const char *led = NULL;
    for (int i = 0; i < count; i++) {
        snprintf(names[i], TRIO_NAME_BYTES, "%0*d", digits, i);
        trio_topic(t, names[i]);
        trio_produce(t, names[i], 1);
        led = trio_leader(t, names[i]) == id ? names[i] : led;
    }
    trio_leave_room(t, id, bytes);
    while (trio_produce_with(t, id, led, 1) == 0) {
    }
    return led;
}
