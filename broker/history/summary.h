/* Builds one event from any number of occurrences. The event has the names of the first few
 * objects, and a hash of every name, by which a reader finds the events of an object. */
#pragma once

#include "common/wire/messages/history_file.h"

/* A zeroed summary is empty. The caller fills the other fields of the event. */
struct event_summary {
    struct history_stored_event event;
    struct arena arena;
    struct bytes hashes;
    int64_t occurrences;
};

/* `name` may be NULL, and `partition` -1. */
void event_summary_add(struct event_summary *summary, const char *name, int32_t partition,
                       int64_t count);
/* Returns the event, which is valid until the summary changes. */
struct history_stored_event *event_summary_finish(struct event_summary *summary);
void event_summary_clear(struct event_summary *summary);
/* Returns true if the event is about the object, or about one whose name has the same hash. */
bool event_summary_covers(const struct history_stored_event *event, struct wire_str name);
