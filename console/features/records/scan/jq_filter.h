/* Evaluates a jq expression on records. common/docs/records.md documents the input object.
 *
 * libjq cannot be interrupted, and aborts when it runs out of memory or stack. It therefore runs in
 * a child process (jq_worker.h), and no call here waits for that process longer than a few
 * milliseconds, except jq_filter_check().
 *
 * Failure modes: an error of the expression, an exceeded limit or the death of the process fails
 * only the current record. The next record gets a new process. */
#pragma once

#include "console/features/records/formats/message.h"

enum jq_outcome {
    JQ_PENDING,    /* Repeat the call. */
    JQ_NO_MATCH,   /* The expression had no output. */
    JQ_MATCH,      /* Its only output was the record. */
    JQ_PROJECTION, /* It had other output. */
    JQ_ERROR,      /* It failed on this record, or is invalid. */
    JQ_ABORTED     /* It exceeded a limit, or its process died or could not be started. */
};

struct jq_result {
    enum jq_outcome outcome;
    /* For JQ_PROJECTION, JSON texts separated by newlines. Valid until the next call. */
    struct wire_bytes projection;
    bool is_inexact;        /* The outcome may depend on a number that libjq has rounded. */
    struct err_text reason; /* For JQ_ERROR, JQ_ABORTED and is_inexact. */
};

struct jq_filter;
struct settings;

/* Returns false and sets `error` if the expression does not compile. */
bool jq_filter_check(const char *expression, struct err_text *error);
/* Both strings must outlive the filter. The limits are the jq.* entries of `settings`
 * (client_config.h), or their defaults if it is NULL. */
struct jq_filter *jq_filter_new(const char *expression, const char *topic,
                                const struct settings *settings);
/* Ends the process, even in the middle of a record. Accepts NULL. */
void jq_filter_free(struct jq_filter *f);
/* Queues a copy of the record. The caller limits how many records await their results. */
void jq_filter_submit(struct jq_filter *f, const struct message *m);
/* Gives the result for the oldest record that has not had one. There must be such a record. */
void jq_filter_next(struct jq_filter *f, struct jq_result *result);
