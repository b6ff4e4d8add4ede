#include "broker/coordinator/transaction/broker_channel.h"

#include "common/base/assert.h"
#include "common/wire/kafka_error.h"

enum { ENTRIES_PER_REQUEST_MAX = 256, REQUEST_TIMEOUT_MS = 10000 };

struct broker_channel {
    struct list node;
    struct broker_channels *channels;
    struct list queued;
    struct list sent;
    struct env_post flush;
    struct replica_call call; /* In flight while call.request is not NULL. */
    struct arena arena;
};

static struct channel_entry *entry_of(struct list *node)
{
    return CONTAINER_OF(node, struct channel_entry, node);
}

static void free_entry(struct channel_entry *entry)
{
    struct arena arena = entry->arena; /* The entry is in its own arena. */
    coordinator_call_cancel(&entry->local);
    list_remove(&entry->node);
    arena_free(&arena);
}

static const void *find_result(const struct channel_entry *entry, const void *response,
                               const char **failure)
{
    *failure = "the response omits the transaction";
    if (entry->api_key == WIRE_WRITE_TXN_MARKERS) {
        const struct write_txn_markers_response *written = response;
        for (int32_t i = 0; i < written->markers.count; i++) {
            if (written->markers.items[i].producer_id == entry->marker.producer_id) {
                return &written->markers.items[i];
            }
        }
        return NULL;
    }
    const struct add_partitions_to_txn_response *added = response;
    if (added->error_code != KAFKA_NONE) {
        *failure = kafka_error_name(added->error_code);
        return NULL;
    }
    for (int32_t i = 0; i < added->results_by_transaction.count; i++) {
        if (wire_str_equal(added->results_by_transaction.items[i].transactional_id,
                           entry->transaction.transactional_id)) {
            return &added->results_by_transaction.items[i];
        }
    }
    return NULL;
}

static void complete_entry(struct channel_entry *entry, const void *response, const char *failure)
{
    list_remove(&entry->owner_node);
    if (entry->done != NULL) {
        const void *result = response != NULL ? find_result(entry, response, &failure) : NULL;
        entry->done(entry, result, failure);
    }
    free_entry(entry);
}

/* Builds a request from `count` entries, starting with the list node `node`. */
static const void *build_request(struct list *node, int32_t count, struct arena *arena)
{
    if (entry_of(node)->api_key == WIRE_WRITE_TXN_MARKERS) {
        struct write_txn_markers_request *request = arena_alloc(arena, sizeof *request);
        ALLOC_ITEMS(arena, request->markers, count);
        for (int32_t i = 0; i < count; i++, node = node->next) {
            request->markers.items[i] = entry_of(node)->marker;
        }
        return request;
    }
    struct add_partitions_to_txn_request *request = arena_alloc(arena, sizeof *request);
    ALLOC_ITEMS(arena, request->transactions, count);
    for (int32_t i = 0; i < count; i++, node = node->next) {
        request->transactions.items[i] = entry_of(node)->transaction;
    }
    return request;
}

static void on_local_response(struct coordinator_call *call)
{
    complete_entry(CONTAINER_OF(call, struct channel_entry, local), call->response, NULL);
}

static void flush_local(struct env_post *post)
{
    struct broker_channel *channel = CONTAINER_OF(post, struct broker_channel, flush);
    const struct wire_message *schema = wire_api_of(channel->call.api_key)->response;
    struct list *node;
    while ((node = list_pop(&channel->queued)) != NULL) {
        struct channel_entry *entry = entry_of(node);
        entry->local = (struct coordinator_call){.api_key = entry->api_key,
                                                 .api_version = channel->call.max_version,
                                                 .request = build_request(node, 1, &entry->arena),
                                                 .arena = &entry->arena,
                                                 .done = on_local_response};
        entry->local.response = arena_alloc(&entry->arena, wire_message_size(schema));
        wire_defaults(schema, entry->local.response);
        channel->channels->submit_local(channel->channels, &entry->local);
    }
}

static void on_response(struct replica_call *call, const struct replica_call_result *result)
{
    struct broker_channel *channel = CONTAINER_OF(call, struct broker_channel, call);
    LIST_FOREACH(node, &channel->sent) {
        ASSERT(entry_of(node)->in_flight);
        complete_entry(entry_of(node), result->error == ERR_NONE ? result->response : NULL,
                       result->reason);
    }
    call->request = NULL;
    arena_free(&channel->arena);
    if (!list_empty(&channel->queued)) {
        env_post(channel->channels->env, &channel->flush);
    }
}

/* A response identifies its results by producer ID or transactional ID, so a request can name each
 * only once. */
static bool has_same_key(struct list *entries, const struct channel_entry *entry)
{
    LIST_FOREACH(node, entries) {
        const struct channel_entry *other = entry_of(node);
        if (entry->api_key == WIRE_WRITE_TXN_MARKERS
                ? other->marker.producer_id == entry->marker.producer_id
                : wire_str_equal(other->transaction.transactional_id,
                                 entry->transaction.transactional_id)) {
            return true;
        }
    }
    return false;
}

static void flush_remote(struct env_post *post)
{
    struct broker_channel *channel = CONTAINER_OF(post, struct broker_channel, flush);
    const struct replica_transport *transport = channel->channels->transport;
    if (channel->call.request != NULL || list_empty(&channel->queued)) {
        return;
    }
    ASSERT(list_empty(&channel->sent));
    int32_t count = 0;
    LIST_FOREACH(node, &channel->queued) {
        if (count < ENTRIES_PER_REQUEST_MAX && !has_same_key(&channel->sent, entry_of(node))) {
            list_remove(node);
            list_push(&channel->sent, node);
            entry_of(node)->in_flight = true;
            count++;
        }
    }
    ASSERT(count > 0);
    channel->call.request = build_request(channel->sent.next, count, &channel->arena);
    transport->send(transport->ctx, &channel->call);
}

static struct broker_channel *get_channel(struct broker_channels *channels, int32_t broker_id,
                                          int16_t api_key)
{
    LIST_FOREACH(node, &channels->channels) {
        struct broker_channel *channel = CONTAINER_OF(node, struct broker_channel, node);
        if (channel->call.broker_id == broker_id && channel->call.api_key == api_key) {
            return channel;
        }
    }
    bool markers = api_key == WIRE_WRITE_TXN_MARKERS;
    struct broker_channel *channel = mem_zalloc(sizeof *channel);
    channel->channels = channels;
    channel->call = (struct replica_call){.broker_id = broker_id,
                                          .channel = markers ? REPLICA_CHANNEL_TXN_MARKERS
                                                             : REPLICA_CHANNEL_TXN_VERIFY,
                                          .api_key = api_key,
                                          .min_version = markers ? 1 : 4,
                                          .max_version = markers ? 2 : 5,
                                          .timeout_ms = REQUEST_TIMEOUT_MS,
                                          .done = on_response};
    list_init(&channel->queued);
    list_init(&channel->sent);
    env_post_init(&channel->flush, broker_id == channels->broker_id ? flush_local : flush_remote);
    list_push(&channels->channels, &channel->node);
    return channel;
}

struct channel_entry *channel_enqueue(struct broker_channels *channels, int32_t broker_id,
                                      int16_t api_key, struct list *owner)
{
    ASSERT(broker_id >= 0);
    ASSERT(api_key == WIRE_WRITE_TXN_MARKERS || api_key == WIRE_ADD_PARTITIONS_TO_TXN);
    struct broker_channel *channel = get_channel(channels, broker_id, api_key);
    struct arena arena = {0};
    struct channel_entry *entry = arena_alloc(&arena, sizeof *entry);
    entry->arena = arena;
    entry->api_key = api_key;
    entry->broker_id = broker_id;
    list_push(owner, &entry->owner_node);
    list_push(&channel->queued, &entry->node);
    env_post(channels->env, &channel->flush);
    return entry;
}

void channel_cancel_all(struct list *owner)
{
    LIST_FOREACH(node, owner) {
        struct channel_entry *entry = CONTAINER_OF(node, struct channel_entry, owner_node);
        list_remove(node);
        entry->done = NULL;
        if (!entry->in_flight) {
            free_entry(entry);
        }
    }
}

void channels_close(struct broker_channels *channels)
{
    LIST_FOREACH(node, &channels->channels) {
        struct broker_channel *channel = CONTAINER_OF(node, struct broker_channel, node);
        if (channel->call.request != NULL) {
            channels->transport->cancel(channels->transport->ctx, &channel->call);
            on_response(&channel->call, &(struct replica_call_result){.error = ERR_CANCELLED});
        }
        env_post_cancel(channels->env, &channel->flush);
        mem_free(channel);
    }
    list_init(&channels->channels);
}
