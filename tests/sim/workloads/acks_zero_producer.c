/* The producer looks up the leader only every few seconds, as kafka-go does, and so keeps writing
 * to a former one. Most of its connections are never read. The others end when the broker
 * half-closes them, as the Java client's do. It writes fastest while its leader is changing. */
#include "tests/sim/workloads/acks_zero_producer.h"

#include "broker/metadata/image.h"
#include "common/wire/handover.h"
#include "common/wire/message_keys.h"
#include "common/wire/messages/produce.h"
#include "tests/sim/checkers/acks_zero.h"

enum { CLIENT_PORT = 9092, VERSION = 9, READING_PERCENT = 25 };
enum { REFRESH_MAX_MS = 6000, BUSY_GAP_MS = 40, IDLE_GAP_MS = 300 };
enum { RESET_PERCENT = 3, RESET_DELAY_MAX_US = 3000 };

struct acks_zero_producer {
    struct actor actor;
    const char *topic;
    const struct server *leader; /* As of the last refresh, or NULL. */
    int64_t refresh_ms;
    env_conn conn;
    bool is_open;
    const struct server *reset_ends[2]; /* Of the latest maybe_lose_response(). */
};

static void on_frame(void *ctx, env_conn conn UNUSED, struct buf *frame)
{
    const struct acks_zero_producer *self = ctx;
    report_violation(&self->actor.simulation->status, "acks=0: a broker has sent a response");
    buf_unref(frame);
}

static void on_closed(void *ctx, env_conn conn UNUSED, enum err reason UNUSED,
                      const char *why UNUSED)
{
    ((struct acks_zero_producer *)ctx)->is_open = false;
}

static void disconnect(struct acks_zero_producer *self)
{
    if (self->is_open) {
        env_close(self->actor.env, self->conn, true);
        self->is_open = false;
    }
}

static void send_batch(struct acks_zero_producer *self)
{
    static const struct env_conn_events events = {.frame = on_frame, .closed = on_closed};
    struct env *env = self->actor.env;
    LOCAL_BYTES(batch);
    acks_zero_checker_build_batch(self->leader, !self->is_open, &batch);
    if (!self->is_open) {
        self->is_open = true;
        self->conn = env_connect(env, self->leader->host, CLIENT_PORT, 1024, &events, self);
        env_conn_pause(env, self->conn, !random_chance(self->actor.simulation, READING_PERCENT));
    }
    struct produce_request_partition partition = {
        .records = {.data = batch.data, .size = (int32_t)batch.size}};
    struct produce_request_topic topic = {.name = wire_str(self->topic),
                                          .partition_data = {&partition, 1}};
    struct produce_request request = {.transactional_id = WIRE_STR_NULL, .topic_data = {&topic, 1}};
    struct wire_out out = {0};
    wire_put_i32(&out, 0);
    wire_put_request_header(
        &out, &(struct wire_request_header){WIRE_PRODUCE, VERSION, 0, wire_str(self->actor.name)});
    enum err error = wire_encode(wire_api_of(WIRE_PRODUCE)->request, VERSION, &request, &out);
    ASSERT(error == ERR_NONE);
    wire_patch_i32(&out, 0, (int32_t)out.bytes.size - 4);
    struct buf *frame = buf_copy(out.bytes.data, out.bytes.size);
    env_send(env, self->conn, &(struct env_send_part){.bytes = {frame, frame->data, frame->size}},
             1);
    wire_out_free(&out);
}

static void reset_forwarding_link(void *ctx)
{
    const struct acks_zero_producer *self = ctx;
    sim_reset(self->reset_ends[0]->node, self->reset_ends[1]->node);
}

/* Aims a reset at the moment between a forwarded batch's append and its response. */
static void maybe_lose_response(struct acks_zero_producer *self, const struct server *leader)
{
    struct simulation *run = self->actor.simulation;
    if (run->favors_handovers && leader != NULL && leader != self->leader &&
        random_chance(run, RESET_PERCENT)) {
        self->reset_ends[0] = self->leader;
        self->reset_ends[1] = leader;
        sim_at(run->sim, sim_now_us(run->sim) + random_below(run, RESET_DELAY_MAX_US),
               reset_forwarding_link, self);
    }
}

static void step(struct actor *actor)
{
    struct acks_zero_producer *self = CONTAINER_OF(actor, struct acks_zero_producer, actor);
    struct simulation *run = actor->simulation;
    if (run->recovering) {
        disconnect(self);
        return;
    }
    const struct image_topic *topic =
        image_topic_by_name(checker_committed_image(run->checker), self->topic);
    const struct image_partition *partition =
        topic != NULL && topic->partition_count > 0 ? topic->partitions[0] : NULL;
    const struct server *leader =
        partition != NULL && partition->leader >= 0 ? &run->servers[partition->leader - 1] : NULL;
    if (self->leader == NULL || env_now_ms(actor->env) >= self->refresh_ms) {
        self->refresh_ms = env_now_ms(actor->env) + random_below(run, REFRESH_MAX_MS);
        /* A connection that is never read does not show its end, so it is replaced now and then. */
        if (leader != self->leader || random_chance(run, 50)) {
            disconnect(self);
        }
        self->leader = leader;
    }
    if (self->leader != NULL) {
        send_batch(self);
        maybe_lose_response(self, leader);
    }
    bool is_changing =
        partition != NULL && (leader != self->leader || partition->handover != HANDOVER_NONE);
    actor_within(actor, is_changing ? BUSY_GAP_MS : IDLE_GAP_MS);
}

static bool finished(struct actor *actor UNUSED)
{
    return true;
}

static void describe(struct actor *actor UNUSED, char *out, size_t size)
{
    snprintf(out, size, "nothing");
}

static void acks_zero_producer_free(struct actor *actor)
{
    acks_zero_checker_observe(NULL, NULL);
    actor_fini(actor);
    mem_free(CONTAINER_OF(actor, struct acks_zero_producer, actor));
}

struct actor *acks_zero_producer_new(struct simulation *run, const char *topic)
{
    static const struct actor_ops ops = {
        .step = step, .finished = finished, .describe = describe, .free = acks_zero_producer_free};
    struct acks_zero_producer *self = MEM_NEW(struct acks_zero_producer, .topic = topic);
    acks_zero_checker_observe(run, topic);
    actor_init(&self->actor, &ops, run, "acks-zero");
    return &self->actor;
}
