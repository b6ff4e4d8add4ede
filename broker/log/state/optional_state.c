/* The parts of a log that are allocated on demand: its working state, its producer state and its
 * truncation. Logs without one share a constant instance, so readers need no special case. */
#include "broker/log/log_internal.h"

#define EMPTY_LIST_OF(object, field)                                                               \
    .field = {(struct list *)(uintptr_t)&object.field, (struct list *)(uintptr_t)&object.field}
#define EMPTY_LIST(field) EMPTY_LIST_OF(log_no_activity, field)

const struct log_activity log_no_activity = {
    EMPTY_LIST(tasks),
    EMPTY_LIST(arbiter.claims),
    EMPTY_LIST(writer.batches),
    EMPTY_LIST(writer.file_wait_node),
    EMPTY_LIST(expiry.node),
    EMPTY_LIST(journal.node),
    EMPTY_LIST(journal.waiting),
    .commit.unsynced_since_ms = -1,
    .journal.first_offset = INT64_MAX,
    .journal.next_first_offset = INT64_MAX,
};

static const struct producers no_producers;
static const struct log_truncation no_truncation = {.offset = -1,
                                                    EMPTY_LIST_OF(no_truncation, deferred)};

void log_init_optional_state(struct log *log)
{
    log->activity = &log_no_activity;
    log->producers = &no_producers;
    log->truncation = &no_truncation;
}

struct producers *log_edit_producers(struct log *log)
{
    if (log->producers == &no_producers) {
        log->producers = mem_zalloc(sizeof *log->producers);
    }
    return (struct producers *)(uintptr_t)log->producers;
}

void log_clear_producers(struct log *log)
{
    if (log->producers != &no_producers) {
        struct producers *producers = log_edit_producers(log);
        producers_free(producers);
        mem_free(producers);
        log->producers = &no_producers;
    }
}

struct log_truncation *log_edit_truncation(struct log *log)
{
    if (log->truncation == &no_truncation) {
        struct log_truncation *truncation = mem_dup(&no_truncation, sizeof no_truncation);
        list_init(&truncation->deferred);
        log->truncation = truncation;
    }
    return (struct log_truncation *)(uintptr_t)log->truncation;
}

void log_clear_truncation(struct log *log)
{
    if (log->truncation != &no_truncation) {
        buf_unref(log->truncation->snapshot);
        mem_free(log_edit_truncation(log));
        log->truncation = &no_truncation;
    }
}
