/* The transaction coordinator's state machine: loading, timeouts, ID expiry and request routing. */
#include "broker/coordinator/transaction/transaction_internal.h"
#include "common/base/assert.h"

/* Checks run at multiples of their interval, so that reloading a shard does not postpone them. */
static void schedule_check(struct txn_shard *shard, struct coordinator_timer *timer,
                           int32_t interval_ms)
{
    coordinator_timer_after(&shard->base, timer,
                            interval_ms - env_now_ms(shard->service->env) % interval_ms);
}

static bool abort_timed_out(struct coordinator_timer *timer)
{
    struct txn_shard *shard = CONTAINER_OF(timer, struct txn_shard, timeout_check);
    struct env *env = shard->service->env;
    bool all_aborted = true;
    for (struct transaction *txn = shard->txns; txn != NULL; txn = txn->hh.next) {
        if (txn->state.transaction_status != TXN_ONGOING || env_now_ms(env) <= txn->deadline_ms) {
            continue;
        }
        if (txn_fence(txn) != KAFKA_NONE) {
            all_aborted = false;
            continue;
        }
        logger_info(env_logger(env),
                    "transaction %s: aborting because producer %lld exceeded its "
                    "transaction.timeout.ms of %d",
                    txn->id, (long long)txn->state.producer_id, txn->state.transaction_timeout_ms);
    }
    schedule_check(shard, timer, shard->service->config.timeout_check_ms);
    return all_aborted;
}

static bool expire_ids(struct coordinator_timer *timer)
{
    struct txn_shard *shard = CONTAINER_OF(timer, struct txn_shard, expiry_check);
    struct transactions *service = shard->service;
    int64_t cutoff_ms = env_wall_ms(service->env) - service->config.id_expiration_ms;
    struct coordinator_batch batch = coordinator_batch_of(&shard->base);
    int16_t error = KAFKA_NONE;
    for (struct transaction *txn = shard->txns, *next; txn != NULL && error == KAFKA_NONE;
         txn = next) {
        next = txn->hh.next;
        if (txn->state.transaction_status != TXN_ONGOING && !txn_is_prepared(txn) &&
            txn->state.transaction_last_update_timestamp_ms <= cutoff_ms) {
            txn_add_tombstone(&batch, txn);
        }
        if (next == NULL || coordinator_batch_is_full(&batch)) {
            error = coordinator_append(&batch);
        }
    }
    if (error != KAFKA_NONE) {
        logger_line(env_logger(service->env), txn_warning_level(service),
                    "cannot delete expired transactional ids from __transaction_state-%d: %s; "
                    "retrying at the next check",
                    shard->base.partition, kafka_error_name(error));
    }
    schedule_check(shard, timer, service->config.expiry_check_ms);
    return true;
}

static struct coordinator_shard *create_shard(void *ctx)
{
    struct txn_shard *shard = mem_zalloc(sizeof *shard);
    shard->service = ctx;
    shard->timeout_check.fire = abort_timed_out;
    shard->expiry_check.fire = expire_ids;
    return &shard->base;
}

static void on_loaded(struct coordinator_shard *base)
{
    struct txn_shard *shard = txn_shard_of(base);
    for (struct transaction *txn = shard->txns; txn != NULL; txn = txn->hh.next) {
        if (txn_is_prepared(txn)) {
            txn_completion_start(txn);
        }
    }
    schedule_check(shard, &shard->timeout_check, shard->service->config.timeout_check_ms);
    schedule_check(shard, &shard->expiry_check, shard->service->config.expiry_check_ms);
}

static void destroy_shard(struct coordinator_shard *base, int16_t error)
{
    struct txn_shard *shard = txn_shard_of(base);
    (void)error; /* Delayed requests run again, and find that the shard is gone. */
    while (shard->txns != NULL) {
        txn_completion_free(shard->txns);
        txn_free(shard->txns);
    }
    mem_free(shard);
}

static const struct coordinator_machine machine = {.topic = "__transaction_state",
                                                   .create = create_shard,
                                                   .replay = txn_record_replay,
                                                   .loaded = on_loaded,
                                                   .destroy = destroy_shard};

static void submit_local(struct broker_channels *channels, struct coordinator_call *call)
{
    transactions_submit(CONTAINER_OF(channels, struct transactions, channels), call);
}

static void on_producer_ids(struct env_post *post)
{
    (void)post; /* The client or the timeout check retries the operation that needed an ID. */
}

struct transactions *transactions_new(struct env *env, const struct transactions_config *config)
{
    struct transactions *service = mem_alloc(sizeof *service);
    *service =
        (struct transactions){.coordinator = {.env = env,
                                              .machine = &machine,
                                              .ctx = service,
                                              .commit_timeout_ms = TXN_COMMIT_TIMEOUT_MS,
                                              .load_buffer_bytes = config->load_buffer_bytes},
                              .env = env,
                              .config = *config,
                              .channels = {.env = env,
                                           .broker_id = config->broker_id,
                                           .transport = config->transport,
                                           .submit_local = submit_local}};
    list_init(&service->channels.channels);
    env_post_init(&service->producer_ids_ready, on_producer_ids);
    return service;
}

void transactions_stop(struct transactions *service)
{
    coordinator_close(&service->coordinator);
    channels_close(&service->channels);
    env_post_cancel(service->env, &service->producer_ids_ready);
}

void transactions_free(struct transactions *service)
{
    transactions_stop(service);
    mem_free(service);
}

struct coordinator *transactions_coordinator(struct transactions *service)
{
    return &service->coordinator;
}

void transactions_set_image(struct transactions *service, const struct image *image,
                            bool verify_partitions)
{
    const struct image_topic *topic = image_topic_by_name(image, machine.topic);
    service->image = image;
    service->verify_partitions = verify_partitions;
    service->transaction_version = image_feature_level(image, "transaction.version");
    service->coordinator.partition_count = topic != NULL ? topic->partition_count : 0;
}

void transactions_submit(struct transactions *service, struct coordinator_call *call)
{
    static void (*const handlers[])(struct transactions *, struct coordinator_call *) = {
        [WIRE_INIT_PRODUCER_ID] = txn_init_producer_id,
        [WIRE_ADD_PARTITIONS_TO_TXN] = txn_add_partitions,
        [WIRE_ADD_OFFSETS_TO_TXN] = txn_add_offsets,
        [WIRE_END_TXN] = txn_end,
        [WIRE_WRITE_TXN_MARKERS] = txn_write_markers,
        [WIRE_DESCRIBE_TRANSACTIONS] = txn_describe,
        [WIRE_LIST_TRANSACTIONS] = txn_list,
    };
    ASSERT((size_t)call->api_key < sizeof handlers / sizeof handlers[0]);
    ASSERT(handlers[call->api_key] != NULL && service->image != NULL);
    handlers[call->api_key](service, call);
}
