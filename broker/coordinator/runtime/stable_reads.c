/* Holds reads back until the shard's leadership is confirmed (leadership_check.h). These waits do
 * not count towards an adaptive linger, so they never delay a commit. */
#include "broker/coordinator/runtime/runtime_internal.h"
#include "broker/replica/leader/leadership_check.h"
#include "common/wire/kafka_error.h"

struct shard_reads {
    struct coordinator_shard *shard;
    struct leadership_check *check;
    struct list waits; /* Oldest first. */
    struct env_timer poll;
};

static struct coordinator_wait *oldest_read(const struct coordinator_shard *shard)
{
    struct list *waits = shard->reads != NULL ? &shard->reads->waits : NULL;
    return waits != NULL ? LIST_ENTRY_OR_NULL(waits->next, waits, struct coordinator_wait, node)
                         : NULL;
}

static void complete_decided_reads(void *ctx)
{
    struct coordinator_shard *shard = ctx;
    struct coordinator_wait *wait;
    while ((wait = oldest_read(shard)) != NULL) {
        enum leadership_verdict verdict =
            leadership_check_poll(shard->reads->check, wait->read_number);
        if (verdict == LEADERSHIP_UNCONFIRMED) {
            env_timer_after(shard->coordinator->env, &shard->reads->poll, LEADERSHIP_POLL_MS);
            return;
        }
        wait_complete(wait, verdict == LEADERSHIP_CONFIRMED ? KAFKA_NONE : KAFKA_NOT_COORDINATOR);
    }
}

static void on_poll(struct env_timer *timer)
{
    complete_decided_reads(CONTAINER_OF(timer, struct shard_reads, poll)->shard);
}

static void on_timeout(struct env_timer *timer)
{
    wait_complete(CONTAINER_OF(timer, struct coordinator_wait, timeout),
                  KAFKA_COORDINATOR_NOT_AVAILABLE);
}

void coordinator_await_leadership(struct coordinator_shard *shard, struct coordinator_wait *wait,
                                  int32_t timeout_ms)
{
    struct coordinator *coordinator = shard->coordinator;
    ASSERT(wait->shard == NULL && shard->state == SHARD_ACTIVE);
    if (shard->reads == NULL) {
        shard->reads = MEM_NEW(struct shard_reads, .shard = shard, .poll.fire = on_poll,
                               .check = leadership_check_new(shard->replica, coordinator->batcher,
                                                             complete_decided_reads, shard));
        list_init(&shard->reads->waits);
    }
    bool is_oldest = list_empty(&shard->reads->waits);
    wait->shard = shard;
    wait->read_number = leadership_check_begin(shard->reads->check);
    wait->timeout.fire = on_timeout;
    list_push(&shard->reads->waits, &wait->node);
    env_timer_after(coordinator->env, &wait->timeout, timeout_ms);
    if (is_oldest) {
        complete_decided_reads(shard);
    }
}

void shard_fail_reads(struct coordinator_shard *shard, enum kafka_error error)
{
    ASSERT(shard->state == SHARD_UNLOADING);
    struct coordinator_wait *wait;
    while ((wait = oldest_read(shard)) != NULL) {
        wait_complete(wait, error);
    }
    if (shard->reads != NULL) {
        env_timer_cancel(shard->coordinator->env, &shard->reads->poll);
        leadership_check_free(shard->reads->check);
        MEM_FREE_AND_NULL(shard->reads);
    }
}
