/* Compiles a jq expression and runs it on records, in the calling process and without limits on
 * time or memory. Only the worker (jq_worker.h) may use it. */
#pragma once

#include "console/features/records/formats/message.h"

struct jq_result;
struct jq_program;

/* Returns NULL and sets `error` if the expression is invalid. `expression` must outlive the result,
 * which lasts until the process ends. */
struct jq_program *jq_program_compile(const char *expression, const char *topic,
                                      size_t max_output_bytes, struct err_text *error);
/* The outcome is JQ_ABORTED if the output is too large. */
void jq_program_run(struct jq_program *p, const struct message *m, struct jq_result *result);
