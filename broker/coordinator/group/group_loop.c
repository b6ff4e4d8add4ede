/* Runs the requests that name many groups, or large ones, in slices. */
#include "broker/coordinator/group/group_internal.h"

static void free_loop(struct coordinator_call *call)
{
    struct group_loop *loop = call->state;
    string_set_free(&loop->seen);
}

void *group_loop_new(struct groups *service, struct coordinator_call *call, size_t size,
                     int32_t count, bool (*handle)(struct coordinator_call *call))
{
    struct group_loop *loop = arena_alloc(call->arena, size);
    *loop = (struct group_loop){.service = service, .count = count, .handle = handle};
    call->state = loop;
    call->cancel = free_loop;
    return loop;
}

void group_loop_run(struct coordinator_call *call)
{
    struct group_loop *loop = call->state;
    struct env *env = loop->service->env;
    loop->is_suspended = false;
    while (loop->index < loop->count && loop->handle(call)) {
        if (++loop->index < loop->count && scheduler_turn_is_over(env)) {
            break;
        }
    }
    if (loop->end_slice != NULL) {
        loop->end_slice(call);
    }
    if (loop->index >= loop->count) {
        call->cancel(call);
        coordinator_call_done(call);
    } else if (!loop->is_suspended) {
        coordinator_call_yield(call, env, group_loop_run);
    }
}

bool group_loop_is_repeated(struct group_loop *loop, struct wire_str group_id)
{
    return loop->count > 1 && !string_set_add(&loop->seen, group_id);
}
