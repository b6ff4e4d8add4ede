/* The transaction coordinator's state machine: loading, timeouts, ID expiry and request routing. */
#include "broker/coordinator/transaction/transaction_internal.h"
#include "broker/metrics/counters.h"
#include "broker/rpc/batch.h"
#include "common/wire/kafka_error.h"

enum { ABORT_RETRY_MS = 500 };

/* Checks run at multiples of their interval, so that reloading a shard does not postpone them. */
static void schedule_check(struct txn_shard *shard, struct coordinator_timer *timer,
                           int32_t interval_ms)
{
    coordinator_timer_after(&shard->base, timer,
                            interval_ms - env_now_ms(shard->service->env) % interval_ms);
}

static void start_sweep(struct txn_shard *shard, struct txn_sweep *sweep,
                        void (*run)(struct coordinator_turn *turn))
{
    shard_scan_begin(&shard->base, &sweep->scan);
    sweep->turn.run = run;
    run(&sweep->turn);
}

/* Returns NULL at the end of the sweep, or after requesting the turn in which it continues. */
static struct transaction *next_in_slice(struct txn_shard *shard, struct txn_sweep *sweep)
{
    if (sweep->scan.current != NULL && scheduler_turn_is_over(shard->service->env)) {
        coordinator_turn_request(&shard->base, &sweep->turn, NULL);
        return NULL;
    }
    return shard_scan_next(&sweep->scan);
}

static void abort_timed_out(struct coordinator_turn *turn)
{
    struct txn_shard *shard = CONTAINER_OF(turn, struct txn_shard, timeout_sweep.turn);
    struct env *env = shard->service->env;
    struct transaction *txn;
    while ((txn = next_in_slice(shard, &shard->timeout_sweep)) != NULL) {
        if (txn->state.transaction_status != TXN_ONGOING || env_now_ms(env) <= txn->deadline_ms) {
            continue;
        }
        if (txn_fence(txn) != KAFKA_NONE) {
            shard->abort_failed = true;
            continue;
        }
        counters_add(env->counters, METRIC_TRANSACTION_TIMEOUTS, 1);
        env_info(env,
                 "transaction %s: aborting because producer %lld exceeded its "
                 "transaction.timeout.ms of %d",
                 txn->id, (long long)txn->state.producer_id, txn->state.transaction_timeout_ms);
    }
    if (shard->timeout_sweep.scan.current == NULL && shard->abort_failed) {
        coordinator_timer_after(&shard->base, &shard->timeout_check, ABORT_RETRY_MS);
    } else if (shard->timeout_sweep.scan.current == NULL) {
        schedule_check(shard, &shard->timeout_check, shard->service->config.timeout_check_ms);
    }
}

static bool on_timeout_check(struct coordinator_timer *timer)
{
    struct txn_shard *shard = CONTAINER_OF(timer, struct txn_shard, timeout_check);
    shard->abort_failed = false;
    start_sweep(shard, &shard->timeout_sweep, abort_timed_out);
    return true;
}

static void expire_ids(struct coordinator_turn *turn)
{
    struct txn_shard *shard = CONTAINER_OF(turn, struct txn_shard, expiry_sweep.turn);
    struct transactions *service = shard->service;
    int64_t cutoff_ms = env_expiry_ms(service->env) - service->config.id_expiration_ms;
    struct coordinator_batch batch = coordinator_batch_of(&shard->base);
    enum kafka_error error = KAFKA_NONE;
    struct transaction *txn;
    do {
        txn = next_in_slice(shard, &shard->expiry_sweep);
        if (txn != NULL) {
            marker_memory_expire(txn);
        }
        if (txn != NULL && txn->state.transaction_status != TXN_ONGOING && !txn_is_prepared(txn) &&
            txn->held == NULL && txn->state.transaction_last_update_timestamp_ms <= cutoff_ms) {
            txn_add_tombstone(&batch, txn);
        }
        if (txn == NULL || coordinator_batch_is_full(&batch)) {
            error = coordinator_append(&batch);
        }
    } while (txn != NULL && error == KAFKA_NONE);
    if (error != KAFKA_NONE) {
        env_log(service->env, txn_warning_level(service),
                "cannot delete expired transactional ids from __transaction_state-%d: %s; "
                "retrying at the next check",
                shard->base.partition, kafka_error_name(error));
        shard_scan_end(&shard->expiry_sweep.scan);
    }
    if (shard->expiry_sweep.scan.current == NULL) {
        coordinator_turn_cancel(turn);
        schedule_check(shard, &shard->expiry_check, service->config.expiry_check_ms);
    }
}

static bool on_expiry_check(struct coordinator_timer *timer)
{
    struct txn_shard *shard = CONTAINER_OF(timer, struct txn_shard, expiry_check);
    start_sweep(shard, &shard->expiry_sweep, expire_ids);
    return true;
}

static struct coordinator_shard *create_shard(void *ctx)
{
    struct txn_shard *shard =
        MEM_NEW(struct txn_shard, .service = ctx, .timeout_check.fire = on_timeout_check,
                .expiry_check.fire = on_expiry_check);
    return &shard->base;
}

static void resume_completions(struct coordinator_turn *turn)
{
    struct txn_shard *shard = CONTAINER_OF(turn, struct txn_shard, load_sweep.turn);
    struct transaction *txn;
    while ((txn = next_in_slice(shard, &shard->load_sweep)) != NULL) {
        held_markers_schedule(txn);
        if (txn_is_prepared(txn) && txn->completion == NULL) {
            txn_completion_start(txn);
        }
    }
}

static void on_loaded(struct coordinator_shard *base)
{
    struct txn_shard *shard = txn_shard_of(base);
    start_sweep(shard, &shard->load_sweep, resume_completions);
    schedule_check(shard, &shard->timeout_check, shard->service->config.timeout_check_ms);
    schedule_check(shard, &shard->expiry_check, shard->service->config.expiry_check_ms);
}

static void *first_txn(struct coordinator_shard *base)
{
    return txn_shard_of(base)->txns;
}

static void free_txn(void *txn, enum kafka_error error)
{
    (void)error; /* Delayed requests run again, and find that the shard is gone. */
    txn_completion_free(txn);
    txn_free(txn);
}

static void destroy_shard(struct coordinator_shard *base)
{
    mem_free(txn_shard_of(base));
}

static const struct coordinator_machine machine = {.topic = "__transaction_state",
                                                   .first_item = first_txn,
                                                   .handle_offset =
                                                       offsetof(struct transaction, hh),
                                                   .create = create_shard,
                                                   .replay = txn_record_replay,
                                                   .loaded = on_loaded,
                                                   .free_item = free_txn,
                                                   .destroy = destroy_shard};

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
                              .patterns = pattern_matcher_of(env)};
    env_post_init(&service->producer_ids_ready, on_producer_ids);
    list_init(&service->adopted_markers);
    return service;
}

void transactions_stop(struct transactions *service)
{
    coordinator_close(&service->coordinator);
    service->is_stopped = true;
    env_timer_cancel(service->env, &service->adopted_check);
    rpc_cancel_entries(&service->adopted_markers);
    env_post_cancel(service->env, &service->producer_ids_ready);
}

void transactions_free(struct transactions *service)
{
    transactions_stop(service);
    arena_free(&service->deletions.arena);
    mem_free(service);
}

struct coordinator *transactions_coordinator(struct transactions *service)
{
    return &service->coordinator;
}

void transactions_set_image(struct transactions *service, const struct image *image,
                            const struct image_delta *delta, bool verify_partitions,
                            int64_t producer_expiration_ms)
{
    const struct image_topic *topic = image_topic_by_name(image, machine.topic);
    service->image = image;
    service->deletions.is_stale |= delta->released_topics;
    service->verify_partitions = verify_partitions;
    service->producer_expiration_ms = producer_expiration_ms;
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
    ASSERT((size_t)call->api_key < ARRAY_LENGTH(handlers));
    ASSERT(handlers[call->api_key] != NULL && service->image != NULL);
    handlers[call->api_key](service, call);
}
