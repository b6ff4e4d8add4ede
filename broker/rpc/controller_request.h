/* A request that a node sends to the active controller again and again, one at a time, such as its
 * heartbeat. Event-loop thread only.
 *
 * Each request follows the quorum's leader until its timeout. It then ends with a response whose
 * error is NOT_CONTROLLER, so `done` has no other failure to handle. */
#pragma once

#include "broker/env/warning_limit.h"
#include "broker/rpc/rpc.h"

/* The owner zeroes the struct. */
struct controller_request {
    struct arena arena; /* For the next request. It is freed after that request's `done`. */
    uint32_t failures;  /* Counted by controller_request_back_off(). The owner resets it. */
    struct warning_limit warning;
    struct rpc_call call; /* Read-only. */
    /* Private. */
    void (*done)(void *ctx, const void *response);
    void (*resend)(void *ctx);
    void *ctx;
    struct env_timer timer;
};

/* Returns the API's request struct from the arena, with its defaults. None may be in flight. `ctx`
 * is for `resend` and `done`. */
void *controller_request_begin(struct controller_request *request, int16_t api_key,
                               void (*resend)(void *ctx), void *ctx);
/* Sends that struct, and disarms the timer. `done` may begin the next request. */
void controller_request_send(struct controller_request *request, struct rpc *rpc,
                             void (*done)(void *ctx, const void *response));
/* Arms or re-arms the timer for `resend`. */
void controller_request_resend_after(struct controller_request *request, struct env *env,
                                     int64_t delay_ms);
/* Does the same with a delay that doubles at each failure, at most `doublings_max` times. */
void controller_request_back_off(struct controller_request *request, struct env *env,
                                 int64_t first_delay_ms, uint32_t doublings_max);
/* Returns true if no request is in flight and the timer is not armed. */
bool controller_request_is_idle(const struct controller_request *request);
/* Cancels the request and the timer, and frees the arena. */
void controller_request_cancel(struct controller_request *request, struct env *env);
