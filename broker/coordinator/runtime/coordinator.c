/* Loads and unloads shards as leadership changes, routes keys to them, and runs their timers
 * and turns. */
#include "broker/coordinator/runtime/coordinator.h"

#include "broker/coordinator/runtime/runtime_internal.h"
#include "broker/metadata/internal_topics.h"
#include "common/wire/kafka_error.h"

enum { TIMER_RETRY_MS = 500 };

struct coordinator_shard *coordinator_shard_at(struct coordinator *coordinator, int32_t partition,
                                               enum kafka_error *error)
{
    struct coordinator_shard *shard = HASH_GET(coordinator->shards, &partition, sizeof partition);
    *error = shard == NULL                   ? KAFKA_NOT_COORDINATOR
             : shard->state == SHARD_LOADING ? KAFKA_COORDINATOR_LOAD_IN_PROGRESS
                                             : KAFKA_NONE;
    return *error == KAFKA_NONE ? shard : NULL;
}

struct coordinator_shard *coordinator_shard_for(struct coordinator *coordinator,
                                                struct wire_str key, enum kafka_error *error)
{
    if (coordinator->partition_count == 0) {
        *error = KAFKA_NOT_COORDINATOR;
        return NULL;
    }
    int32_t partition = coordinator_partition_for(key, coordinator->partition_count);
    struct coordinator_shard *shard = coordinator_shard_at(coordinator, partition, error);
    /* This shard may have offset 100 for a group whose new coordinator has stored 200
     * (tests/scenarios/coordinator/isolated-coordinator.txt). A fetch from a replaced leader only
     * lacks the newest records, but this answer would be wrong. The refusal therefore lasts for as
     * long as the isolation does. */
    if (shard != NULL && replica_is_isolated(shard->replica)) {
        *error = KAFKA_NOT_COORDINATOR;
        return NULL;
    }
    return shard;
}

static void fire_expired_timers(struct turn *turn)
{
    struct coordinator_shard *shard = CONTAINER_OF(turn, struct coordinator_shard, timer_turn);
    struct env *env = shard->coordinator->env;
    ASSERT(shard->state == SHARD_ACTIVE);
    while (!list_empty(&shard->expired_timers)) {
        if (scheduler_turn_is_over(env)) {
            scheduler_request_turn(env, NULL, turn);
            return;
        }
        struct coordinator_timer *timer =
            CONTAINER_OF(shard->expired_timers.next, struct coordinator_timer, node);
        coordinator_timer_cancel(timer);
        if (!timer->fire(timer)) {
            coordinator_timer_after(shard, timer, TIMER_RETRY_MS);
        }
    }
}

/* The timers of many groups can expire together, for example a session timeout after a load. */
static void on_timer(struct env_timer *base)
{
    struct coordinator_timer *timer = CONTAINER_OF(base, struct coordinator_timer, timer);
    struct coordinator_shard *shard = timer->shard;
    list_remove(&timer->node);
    if (shard->state == SHARD_ACTIVE) {
        list_push(&shard->expired_timers, &timer->node);
        scheduler_request_turn(shard->coordinator->env, NULL, &shard->timer_turn);
    } else {
        timer->shard = NULL;
    }
}

void coordinator_timer_after(struct coordinator_shard *shard, struct coordinator_timer *timer,
                             int64_t delay_ms)
{
    if (shard->state != SHARD_ACTIVE) {
        return;
    }
    if (!env_timer_armed(&timer->timer)) {
        coordinator_timer_cancel(timer); /* It may have expired, and be waiting for its turn. */
        timer->shard = shard;
        timer->timer.fire = on_timer;
        list_push(&shard->timers, &timer->node);
    }
    ASSERT(timer->shard == shard && timer->fire != NULL);
    env_timer_after(shard->coordinator->env, &timer->timer, delay_ms);
}

void coordinator_timer_cancel(struct coordinator_timer *timer)
{
    if (timer->shard != NULL) {
        env_timer_cancel(timer->shard->coordinator->env, &timer->timer);
        list_remove(&timer->node);
        timer->shard = NULL;
    }
}

static void on_turn(struct turn *base)
{
    struct coordinator_turn *turn = CONTAINER_OF(base, struct coordinator_turn, turn);
    coordinator_turn_cancel(turn);
    turn->run(turn);
}

void coordinator_turn_request(struct coordinator_shard *shard, struct coordinator_turn *turn,
                              struct scheduler_client *client)
{
    if (shard->state != SHARD_ACTIVE || turn->shard != NULL) {
        return;
    }
    turn->shard = shard;
    turn->turn.run = on_turn;
    turn->turn.activity = shard->coordinator->machine->topic;
    list_push(&shard->turns, &turn->node);
    scheduler_request_turn(shard->coordinator->env, client, &turn->turn);
}

void coordinator_turn_cancel(struct coordinator_turn *turn)
{
    if (turn->shard != NULL) {
        scheduler_cancel_turn(&turn->turn);
        list_remove(&turn->node);
        turn->shard = NULL;
    }
}

/* Frees one piece of the last shard that was unloaded. */
static void free_unloaded_piece(struct coordinator *coordinator)
{
    struct coordinator_shard *shard = coordinator->unloading;
    void *item = coordinator->machine->first_item(shard);
    if (item != NULL) {
        coordinator->machine->free_item(item, shard->unload_error);
        return;
    }
    list_splice(&shard->timers, &shard->expired_timers);
    while (!list_empty(&shard->timers)) {
        coordinator_timer_cancel(CONTAINER_OF(shard->timers.next, struct coordinator_timer, node));
    }
    coordinator->unloading = shard->next_unloading;
    coordinator->machine->destroy(shard);
}

static void free_unloaded_shards(struct turn *turn)
{
    struct coordinator *coordinator = CONTAINER_OF(turn, struct coordinator, unload_turn);
    while (coordinator->unloading != NULL) {
        if (scheduler_turn_is_over(coordinator->env)) {
            scheduler_request_turn(coordinator->env, NULL, turn);
            return;
        }
        free_unloaded_piece(coordinator);
    }
}

static void unload_shard(struct coordinator *coordinator, struct coordinator_shard *shard,
                         enum kafka_error error)
{
    ASSERT(shard->coordinator == coordinator && shard->state != SHARD_UNLOADING);
    HASH_DEL(coordinator->shards, shard);
    shard->state = SHARD_UNLOADING;
    if (coordinator->machine->unloading != NULL) {
        coordinator->machine->unloading(shard);
    }
    shard_load_free(shard);
    shard_drop_pending(shard);
    shard_fail_waits(shard, error);
    shard_fail_reads(shard, error);
    shard_interrupt_scans(shard);
    scheduler_cancel_turn(&shard->timer_turn);
    while (!list_empty(&shard->turns)) {
        coordinator_turn_cancel(CONTAINER_OF(shard->turns.next, struct coordinator_turn, node));
    }
    ASSERT(list_empty(&shard->waits) && shard->load == NULL);
    shard->replica = NULL;
    shard->unload_error = error;
    shard->next_unloading = coordinator->unloading;
    coordinator->unloading = shard;
}

void coordinator_resign(struct coordinator *coordinator, int32_t partition)
{
    struct coordinator_shard *shard = HASH_GET(coordinator->shards, &partition, sizeof partition);
    if (shard != NULL) {
        env_debug(coordinator->env, "resigning as the coordinator for %s-%d",
                  coordinator->machine->topic, partition);
        unload_shard(coordinator, shard, KAFKA_NOT_COORDINATOR);
        coordinator->unload_turn.run = free_unloaded_shards;
        coordinator->unload_turn.activity = coordinator->machine->topic;
        scheduler_request_turn(coordinator->env, NULL, &coordinator->unload_turn);
    }
}

void coordinator_lead(struct coordinator *coordinator, struct replica *replica)
{
    /* A shard that is already loaded is never reused. It may hold offset 200 from a record that
     * this broker has since truncated as a follower, and it lacks whatever another leader has
     * written in between. */
    coordinator_resign(coordinator, replica_partition(replica));
    struct coordinator_shard *shard = coordinator->machine->create(coordinator->ctx);
    shard->coordinator = coordinator;
    shard->partition = replica_partition(replica);
    shard->epoch = replica_leader_epoch(replica);
    shard->replica = replica;
    shard->reload = coordinator_lead;
    shard->state = SHARD_LOADING;
    list_init(&shard->waits);
    list_init(&shard->rejected_waits);
    list_init(&shard->timers);
    list_init(&shard->expired_timers);
    shard->timer_turn =
        (struct turn){.run = fire_expired_timers, .activity = coordinator->machine->topic};
    list_init(&shard->scans);
    list_init(&shard->turns);
    HASH_ADD(hh, coordinator->shards, partition, sizeof shard->partition, shard);
    shard_load_start(shard);
}

void coordinator_close(struct coordinator *coordinator)
{
    while (coordinator->shards != NULL) {
        unload_shard(coordinator, coordinator->shards, KAFKA_COORDINATOR_NOT_AVAILABLE);
    }
    scheduler_cancel_turn(&coordinator->unload_turn);
    env_timer_cancel(coordinator->env, &coordinator->linger);
    while (coordinator->unloading != NULL) {
        free_unloaded_piece(coordinator);
    }
}
