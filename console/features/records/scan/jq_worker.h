/* The child process of a jq_filter, and the messages between the two. The worker answers each
 * request on its socket, until the socket is closed or it exceeds a limit. */
#pragma once

#include "common/base/prelude.h"

/* What the expression may use for one record. */
struct jq_limits {
    int32_t cpu_ms; /* It gets as much again for each MiB of the record. */
    int32_t memory_mib;
    int32_t output_mib;
};

/* The exit statuses of a worker that has exceeded a limit. */
enum { JQ_EXIT_CPU = 10, JQ_EXIT_MEMORY, JQ_EXIT_OUTPUT };

/* The bytes of message_pack() follow. Without any, the worker only compiles the expression. */
struct jq_request {
    size_t size;
};

/* The projection and then the reason follow, without NULs. */
struct jq_response {
    int32_t outcome; /* An enum jq_outcome. */
    int32_t is_inexact;
    int32_t projection_size;
    int32_t reason_size;
};

enum { JQ_OUTBOX_BYTES = 64 << 10 };

/* The responses that the worker has not written to its socket yet, in memory that it shares with
 * the console. The console must know which record ended a worker, so it takes the last responses
 * from here. The worker thus needs no system call for each record. */
struct jq_outbox {
    _Atomic size_t position; /* Of data[0], in the sequence of all the bytes of the responses. */
    _Atomic size_t size;
    uint8_t data[JQ_OUTBOX_BYTES];
};

/* Call this right after fork(), with all signals blocked. It closes all other descriptors. */
_Noreturn void jq_worker_run(int socket_fd, struct jq_outbox *outbox, const char *expression,
                             const char *topic, struct jq_limits limits);
