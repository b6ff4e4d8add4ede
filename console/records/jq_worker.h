/* The child process of a jq_filter, and the messages between the two. The worker answers each
 * request on its socket, until the socket is closed or it exceeds a limit. */
#pragma once

#include "console/records/jq_filter.h"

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

/* Compiles a jq expression and runs it on records, in the calling process and without limits on
 * time or memory. Only the worker (jq_worker.h) may use it. */

struct jq_program;

/* Returns NULL and sets `error` if the expression is invalid. `expression` must outlive the result,
 * which lasts until the process ends. */
struct jq_program *jq_program_compile(const char *expression, size_t max_output_bytes,
                                      struct err_text *error);
/* `body` holds the request's parts. The outcome is JQ_ABORTED if the output is too large. */
void jq_program_run(struct jq_program *p, const struct jq_request *request, const uint8_t *body,
                    struct jq_result *result);

/* Keeps numbers exact on their way through libjq 1.6, which holds every number in a double.
 *
 * A number is wide if a double would change its digits or cannot hold its neighbours: a 64-bit id,
 * or a long decimal. In libjq's input, each wide number is replaced by a substitute: a nearby
 * double, chosen so that all numbers of the record and the expression keep their order. Comparisons
 * are then exact, and the digits can be restored in the output. Arithmetic is not exact. */

struct jq_number {
    struct wire_str digits; /* Without a sign. Borrowed from the text that it was found in. */
    bool is_negative;
    bool is_wide;
    bool is_literal; /* It is in the expression, so its double cannot be chosen. */
    double substitute;
};

/* A zeroed struct is empty. */
struct jq_numbers {
    struct jq_number *items;
    size_t count;
    size_t capacity;
    size_t wide_count;
};

/* Adds the numbers in a JSON text, which must outlive their use. */
void jq_numbers_add_json(struct jq_numbers *n, struct wire_bytes json);
/* Adds the numbers in an expression, with both signs. Returns true if the expression may compute
 * with numbers or convert them, and false if it can only move and compare them. */
bool jq_numbers_add_expression(struct jq_numbers *n, const char *expression);
/* Chooses the substitutes. Returns a number that could not be given its own, or NULL. */
const struct jq_number *jq_numbers_assign(struct jq_numbers *n);

/* The following functions need jq_numbers_assign(). */

/* Appends `json` with each wide number replaced by its substitute, or else enclosed in quotes. */
void jq_numbers_rewrite(const struct jq_numbers *n, struct wire_bytes json, bool as_strings,
                        struct bytes *out);
/* Returns the wide number for which `value` is the substitute, or NULL. */
const struct jq_number *jq_numbers_find(const struct jq_numbers *n, double value);
