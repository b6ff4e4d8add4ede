/* Delays and completes the responses to coordinator requests. */
#include "broker/coordinator/runtime/coordinator.h"
#include "broker/env/client_job.h"
#include "common/wire/kafka_error.h"

struct call_wait {
    struct coordinator_wait wait;
    struct coordinator_call *call;
    struct call_wait *next;
    void *part;
    /* Exactly one of these two functions receives a failure. */
    void (*fail_part)(void *part, enum kafka_error error);
    void (*fail)(struct coordinator_call *call, enum kafka_error error);
};

void coordinator_call_delay(struct coordinator_call *call, struct coordinator_call **slot)
{
    ASSERT(call->slot == NULL && *slot == NULL);
    *slot = call;
    call->slot = slot;
}

static void clear_slot(struct coordinator_call *call)
{
    if (call->slot != NULL) {
        ASSERT(*call->slot == call);
        *call->slot = NULL;
        call->slot = NULL;
    }
}

static void resume_call(struct turn *turn)
{
    struct coordinator_call *call = CONTAINER_OF(turn, struct coordinator_call, turn);
    call->resume(call);
}

void coordinator_call_yield(struct coordinator_call *call, struct env *env,
                            void (*resume)(struct coordinator_call *call))
{
    call->resume = resume;
    call->turn.run = resume_call;
    call->turn.activity = wire_api_of(call->api_key)->name;
    scheduler_request_slice(env, call->client, &call->turn, call->arena->used_bytes);
}

void coordinator_call_submit_job(struct coordinator_call *call, struct env *env,
                                 struct client_job *job)
{
    if (call->jobs.next == NULL) {
        list_init(&call->jobs);
    }
    client_job_submit(env, call->client, job, &call->jobs);
}

static void cancel_work(struct coordinator_call *call)
{
    scheduler_cancel_turn(&call->turn);
    if (call->jobs.next != NULL) {
        client_jobs_cancel(&call->jobs);
    }
}

void coordinator_call_cancel(struct coordinator_call *call)
{
    clear_slot(call);
    cancel_work(call);
    if (call->cancel != NULL) {
        call->cancel(call);
        call->cancel = NULL;
    }
    for (; call->waits != NULL; call->waits = call->waits->next) {
        coordinator_wait_cancel(&call->waits->wait);
    }
}

static void complete_if_ready(struct coordinator_call *call)
{
    if (call->response_ready && call->pending_waits == 0) {
        call->response_ready = false;
        call->waits = NULL;
        call->done(call);
    }
}

void coordinator_call_done(struct coordinator_call *call)
{
    clear_slot(call);
    cancel_work(call);
    call->cancel = NULL;
    ASSERT(!call->response_ready);
    call->response_ready = true;
    complete_if_ready(call);
}

void coordinator_call_done_in_turn(struct coordinator_call *call, struct env *env)
{
    if (scheduler_turn_is_over(env)) {
        clear_slot(call);
        coordinator_call_yield(call, env, coordinator_call_done);
    } else {
        coordinator_call_done(call);
    }
}

static void on_wait_done(struct coordinator_wait *base, enum kafka_error error)
{
    struct call_wait *wait = CONTAINER_OF(base, struct call_wait, wait);
    if (error != KAFKA_NONE && wait->fail != NULL) {
        wait->fail(wait->call, error);
    } else if (error != KAFKA_NONE) {
        wait->fail_part(wait->part, error);
    }
    ASSERT(wait->call->pending_waits > 0);
    wait->call->pending_waits--;
    complete_if_ready(wait->call);
}

static struct call_wait *add_wait(struct coordinator_call *call)
{
    struct call_wait *wait = arena_alloc(call->arena, sizeof *wait);
    wait->wait.done = on_wait_done;
    wait->call = call;
    wait->next = call->waits;
    call->waits = wait;
    call->pending_waits++;
    return wait;
}

void coordinator_call_await_part(struct coordinator_call *call, struct coordinator_shard *shard,
                                 void (*fail)(void *part, enum kafka_error error), void *part)
{
    struct call_wait *wait = add_wait(call);
    wait->fail_part = fail;
    wait->part = part;
    coordinator_await(shard, &wait->wait);
}

void coordinator_call_await_leadership(struct coordinator_call *call,
                                       struct coordinator_shard *shard, int32_t timeout_ms,
                                       void (*fail)(void *part, enum kafka_error error), void *part)
{
    struct call_wait *wait = add_wait(call);
    wait->fail_part = fail;
    wait->part = part;
    coordinator_await_leadership(shard, &wait->wait, timeout_ms);
}

static void store_error(void *field, enum kafka_error error)
{
    *(enum kafka_error *)field = error;
}

void coordinator_call_await(struct coordinator_call *call, struct coordinator_shard *shard,
                            enum kafka_error *error)
{
    coordinator_call_await_part(call, shard, store_error, error);
}

void coordinator_respond(struct coordinator_call *call, struct coordinator_shard *shard,
                         void (*fail)(struct coordinator_call *call, enum kafka_error error))
{
    struct call_wait *wait = add_wait(call);
    wait->fail = fail;
    coordinator_await(shard, &wait->wait);
    coordinator_call_done(call);
}

struct wire_str coordinator_call_str(struct coordinator_call *call, const char *text)
{
    return text != NULL ? wire_str(arena_strdup(call->arena, text)) : WIRE_STR_NULL;
}

char *coordinator_strdup(struct wire_str text)
{
    return str_from_bytes(text.data, text.size > 0 ? (size_t)text.size : 0);
}
