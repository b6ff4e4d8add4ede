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

enum { JQ_PART_METADATA, JQ_PART_KEY, JQ_PART_VALUE, JQ_PART_COUNT };

/* The bytes of the parts follow. The metadata is a JSON object, in which the headers are a list of
 * [name, value]. If its size is -1, the worker only compiles the expression. */
struct jq_request {
    int32_t sizes[JQ_PART_COUNT];   /* -1 for null. */
    int32_t is_json[JQ_PART_COUNT]; /* Zero for the raw bytes of a key or value. */
};

/* The projection and then the reason follow, without NULs. */
struct jq_response {
    int32_t outcome; /* An enum jq_outcome. */
    int32_t is_inexact;
    int32_t projection_size;
    int32_t reason_size;
};

/* Returns the size of the parts that follow the request. */
size_t jq_worker_body_bytes(const struct jq_request *request);
/* Call this right after fork(), with all signals blocked. It closes all other descriptors. */
_Noreturn void jq_worker_run(int socket_fd, const char *expression, struct jq_limits limits);
