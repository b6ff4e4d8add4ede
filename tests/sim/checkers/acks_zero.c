/* Invariants for batches with acks=0:
 *
 * - A broker that has led the partition in the last ten seconds refuses none for lack of
 *   leadership, unless it is isolated or knows no leader.
 * - Only the broker that the client chose forwards a batch.
 * - No batch is appended twice, even by different leaders.
 * - The batches of a connection are appended in order and without a gap. A forwarding broker may
 *   pass over a batch only if its outcome is unknown, a leader has rejected it, it is ten seconds
 *   old, or the partition has lost its leader.
 *
 * The linker passes the calls through this file, which reads the responses itself. */
#include "tests/sim/checkers/acks_zero.h"

#include "broker/api/api.h"
#include "broker/server/server_internal.h"
#include "common/wire/batch.h"
#include "common/wire/messages/produce.h"
#include "tests/sim/faults/handover.h"

/* The documented time on a broker's clock, and the same on the fastest clock. */
enum { FORWARDING_MS = 10000, FORWARDING_MIN_US = 9000000 };

#define WRAPPED(name) __typeof__(name) __real_##name, __wrap_##name
WRAPPED(log_append_for_client);
WRAPPED(request_close_connection);
WRAPPED(rpc_send);

/* A batch has this producer epoch, and its index in self.batches as its sequence number. Without a
 * producer id brokers ignore both, and keep them even if they recompress the batch. */
enum { MARK_EPOCH = 0x7a7a };

struct sent_batch {
    const struct server *server;
    int64_t sent_us;
    bool is_first; /* Of its connection. The others follow it in self.batches. */
    bool is_appended;
    bool may_be_passed;
};

/* What a server last knew of the partition. */
struct server_view {
    int incarnation;
    int64_t image_offset;
    struct uuid topic_id;
    int64_t led_ms; /* When it was last seen to lead, on its clock, or -1. */
};

static struct {
    struct simulation *run;
    const char *topic;
    struct sent_batch *batches;
    size_t batch_count;
    size_t batch_capacity;
    struct server_view views[SERVERS_MAX];
    void (*on_response)(struct rpc_call *call, const struct client_result *result);
} self;

void acks_zero_checker_observe(struct simulation *run, const char *topic)
{
    mem_free(self.batches);
    self = (typeof(self)){.run = run, .topic = topic};
}

void acks_zero_checker_build_batch(const struct server *server, bool is_first, struct bytes *out)
{
    struct batch_builder builder;
    batch_builder_init(&builder);
    builder.producer_epoch = MARK_EPOCH;
    builder.base_sequence = (int32_t)self.batch_count;
    *MEM_PUSH(self.batches, self.batch_count, self.batch_capacity) = (struct sent_batch){
        .server = server, .sent_us = sim_now_us(self.run->sim), .is_first = is_first};
    batch_builder_add(&builder, -1, (struct wire_bytes){NULL, -1}, (struct wire_bytes){NULL, -1},
                      NULL, 0);
    enum err error = batch_build(&builder, out, NULL);
    ASSERT(error == ERR_NONE);
    batch_builder_free(&builder);
}

/* Returns NULL for another workload's batch. */
static struct sent_batch *find_batch(const uint8_t *data, size_t size)
{
    struct batch batch;
    bool is_marked = simulation_observes(self.run) &&
                     batch_parse_header(data, size, &batch, NULL) == ERR_NONE &&
                     batch.producer_id < 0 && batch.producer_epoch == MARK_EPOCH;
    return is_marked ? &self.batches[batch.base_sequence] : NULL;
}

static struct sent_batch *batch_of(const struct produce_request *request, int32_t index)
{
    const struct wire_records *records =
        &request->topic_data.items->partition_data.items[index].records;
    return find_batch(records->data, (size_t)MAX(records->size, 0));
}

static void forbid(const struct sent_batch *batch, bool is_violated, const char *what)
{
    if (is_violated) {
        report_violation(&self.run->status, "acks=0: batch %td, which was sent to broker %d, %s",
                         batch - self.batches, batch->server->id, what);
    }
}

void __wrap_log_append_for_client(struct log *log, struct buf *buf, size_t offset, size_t size,
                                  int32_t leader_epoch, struct memory_account *account,
                                  struct log_append_result *result)
{
    __real_log_append_for_client(log, buf, offset, size, leader_epoch, account, result);
    struct sent_batch *batch = find_batch(buf->data + offset, size);
    if (batch == NULL || result->error != KAFKA_NONE) {
        return;
    }
    forbid(batch, batch->is_appended, "is appended a second time");
    batch->is_appended = true;
    for (const struct sent_batch *at = batch; !at->is_first && !at[-1].is_appended; at--) {
        bool has_expired = sim_now_us(self.run->sim) - at[-1].sent_us >= FORWARDING_MIN_US;
        forbid(batch, !at[-1].may_be_passed && !has_expired,
               "is appended before an earlier one of its connection");
    }
}

static bool is_final(const struct client_result *result, int32_t index)
{
    const struct produce_response *response = result->response;
    return response != NULL
               ? response->responses.items->partition_responses.items[index].error_code !=
                     KAFKA_NOT_LEADER_OR_FOLLOWER
               : !result->not_sent;
}

static void on_forwarded(struct rpc_call *call, const struct client_result *result)
{
    const struct produce_request *request = call->request;
    for (int32_t i = 0; i < request->topic_data.items->partition_data.count; i++) {
        batch_of(request, i)->may_be_passed |= is_final(result, i);
        handover_count(HANDOVER_STAT_FORWARDED, is_final(result, i));
        handover_count(HANDOVER_STAT_FORWARDS_REFUSED, !is_final(result, i));
    }
    self.on_response(call, result);
}

void __wrap_rpc_send(struct rpc *rpc, struct rpc_call *call)
{
    const struct produce_request *request = call->request;
    if (call->channel == RPC_CHANNEL_FORWARDING && batch_of(request, 0) != NULL) {
        for (int32_t i = 0; i < request->topic_data.items->partition_data.count; i++) {
            const struct sent_batch *batch = batch_of(request, i);
            forbid(batch, rpc->env != sim_node_env(batch->server->node),
                   "is forwarded by another broker");
        }
        if (call->done != on_forwarded) {
            self.on_response = call->done;
            call->done = on_forwarded;
        }
    }
    __real_rpc_send(rpc, call);
}

/* Returns the topic if the server knows a leader of its partition, and otherwise NULL. */
static const struct image_topic *led_topic(const struct server *server)
{
    const struct image_topic *topic = image_topic_by_name(server->broker->image, self.topic);
    return topic != NULL && topic->partition_count > 0 && topic->partitions[0]->leader >= 0 ? topic
                                                                                            : NULL;
}

static void check_refusal(const struct sent_batch *batch)
{
    const struct server *server = batch->server;
    const struct server_view *view = &self.views[server->id - 1];
    const struct image_topic *topic = led_topic(server);
    if (topic == NULL || !uuid_equal(&topic->id, &view->topic_id) || view->led_ms < 0) {
        return;
    }
    const struct replica *replica = replicas_find(server->broker->replicas, &topic->id, 0);
    forbid(batch,
           sim_node_now_ms(server->node) - view->led_ms < FORWARDING_MS &&
               (replica == NULL ||
                (replica_check(replica, -1, true) != KAFKA_NONE && !replica_is_isolated(replica))),
           "is refused within ten seconds of that broker's leadership");
}

void __wrap_request_close_connection(struct request *request, const char *why)
{
    if (request->header.api_key == WIRE_PRODUCE && request->body != NULL &&
        request->last_error == KAFKA_NOT_LEADER_OR_FOLLOWER && batch_of(request->body, 0) != NULL) {
        check_refusal(batch_of(request->body, 0));
    }
    __real_request_close_connection(request, why);
}

static void update_view(const struct server *server, struct server_view *view)
{
    const struct image_topic *topic = led_topic(server);
    if (view->incarnation != server->incarnation || topic == NULL ||
        !uuid_equal(&topic->id, &view->topic_id)) {
        FOR_EACH_MUTABLE(batch, self.batches, self.batch_count) {
            batch->may_be_passed |= batch->server == server;
        }
        *view = (struct server_view){.incarnation = server->incarnation,
                                     .topic_id = topic != NULL ? topic->id : uuid_zero(),
                                     .led_ms = -1};
    }
    view->image_offset = image_offset(server->broker->image);
    const struct replica *replica = replicas_find(server->broker->replicas, &view->topic_id, 0);
    if (replica != NULL && replica_check(replica, -1, true) == KAFKA_NONE) {
        view->led_ms = sim_node_now_ms(server->node);
    }
}

void acks_zero_checker_step(struct simulation *run)
{
    FOR_EACH(server, run->servers, self.run == run ? run->broker_count : 0) {
        struct server_view *view = &self.views[server->id - 1];
        if (server->ready && server->broker != NULL &&
            (view->incarnation != server->incarnation ||
             view->image_offset != image_offset(server->broker->image))) {
            update_view(server, view);
        }
    }
}
