/* The merged histories of the nodes (common/docs/monitoring.md). A timeline is immutable, and
 * snapshots share it until a node reports a new event. Event-loop thread only. */
#pragma once

#include "common/base/history_kinds.h"
#include "console/base/text_format.h"
#include "console/core/snapshot/model.h"

/* A change that a node has recorded, a change between two snapshots, or the summary of an incident.
 */
struct model_event {
    int64_t at_ms ROW(1, FIELD_TIME); /* Unix time on the console's clock. */
    enum model_health severity ROW(2, FIELD_BOUNDED, .max = MODEL_HEALTH_CRITICAL);
    /* For example "orders-3", "broker 2" or "group g". */
    /* redact.c finds the names in this field. */
    const char *object ROW(3, FIELD_NAME, PUBLIC);
    const char *what ROW(4, FIELD_NAME, PUBLIC); /* For example "leader 1 -> 2". */
    /* Rises in the order of arrival. It is 0, like all that follows, if the console saw the change.
     */
    int64_t id ROW(5);

    int32_t kind ROW(6); /* An enum history_kind, which defines `node` and `count`. */
    int32_t node ROW(7); /* Or MODEL_NO_BROKER. */
    /* The node whose history has the event, or MODEL_NO_BROKER if many have. */
    int32_t reporter ROW(9);
    int32_t partition ROW(10); /* Or -1. */
    /* HISTORY_OBJECT_NONE unless `object` has a topic's or a group's name. */
    int32_t object_type ROW(11);
    /* A hash of the principal and the first word of the text, or 0 without a principal. */
    int32_t activity;
    int64_t count ROW(8, FIELD_BOUNDED, .max = FIELD_MAX_QUANTITY);
    int64_t key ROW(12);     /* With `kind`, `node` and `reporter`, it is the same in all copies. */
    int64_t node_ms ROW(13); /* The time as it was recorded. */
    /* The node whose clock gave node_ms, or MODEL_NO_BROKER once at_ms allows for that clock. */
    int32_t clock_node;
    int64_t clock_epoch; /* The quorum epoch in which the copy was recorded, or INT64_MAX. */
    /* The last selection (timeline_format_selection()) for which a node returned it, or NULL. */
    const char *selected_by;

    /* The kind of an event that is neither recorded nor observed, such as "note", or NULL. */
    const char *source;

    const struct model_event *incident; /* NULL in a summary. */
    /* A summary starts the list of its events, oldest first. It has the first one's id and time. */
    const struct model_event *next;
};

enum history_state { HISTORY_UNREAD, HISTORY_READ, HISTORY_MISSING, HISTORY_NOT_OFFERED };

/* How a node has answered the last request for the events of a user. */
enum history_access { HISTORY_ACCESS_UNASKED, HISTORY_ACCESS_READ, HISTORY_ACCESS_DENIED };

/* What the console has read of one node's history. */
struct history_source {
    int32_t node;
    enum history_state state;
    char problem[160]; /* Why the state is not HISTORY_READ, or else the node's store error. */
    int64_t complete_from_ms; /* On the console's clock; 0 before the first response. */
    int64_t clock_offset_ms;  /* How far the node's clock is ahead of the console's. */
    /* The cluster's series include the node from this time on; 0 until the node has responded. */
    int64_t series_from_ms;
    enum history_access access;
    /* With HISTORY_ACCESS_READ: the times from which it has all logins and denials, and all reads
     * and writes, on the console's clock. They are -1 if the node does not record them. */
    int64_t logins_from_ms;
    int64_t topic_uses_from_ms;

    /* The rest belongs to poller/poll_history.c. */
    bool is_reading;
    int pages;
    uint64_t round; /* The poll in which the last read began. */
    int64_t incarnation;
    int64_t sequence;          /* All events up to this one have been read. */
    int64_t selected_sequence; /* The same for the events of the selected topic or group. */
    int64_t reading_sequence;  /* What the read in progress will have reached. */
};

struct timeline {
    uint32_t refs;
    struct arena arena;
    struct model_event *events; /* Oldest first. */
    int event_count;
    struct model_event *incidents; /* Likewise. */
    int incident_count;
    int64_t dropped_until_ms; /* The time of the newest event beyond the console's limit, or 0. */
};

/* Snapshots on disk have this many of the newest events. */
enum { TIMELINE_RECORDED_EVENTS = 128 };

/* These accept NULL. */
struct timeline *timeline_ref(struct timeline *t);
void timeline_unref(struct timeline *t);
/* Returns an empty timeline if the snapshot has none. */
const struct timeline *timeline_of(const struct model *m);
/* Points to->recorded_events into `t`, unless that is NULL. */
void timeline_select_recorded(const struct timeline *t, struct model *to);

/* Returns the next older incident or event of the console, or NULL. The cursor starts zeroed. */
struct timeline_cursor {
    int incidents;
    int observed;
};
const struct model_event *timeline_next(const struct model *m, struct timeline_cursor *cursor);

/* Returns NULL if the node is not known. */
struct history_source *timeline_find_source(const struct model *m, int32_t node);
int timeline_count_sources(const struct model *m, enum history_state state);

enum { TIMELINE_USER_MAX_BYTES = 200 };
/* Writes the selection of events that only the nodes can make, and returns `out`. The arguments may
 * be NULL. The result is "" or a topic or a group, written as an event's `object`. With a user,
 * which is a name, a principal or "*", it begins with the principal and a newline. */
char *timeline_format_selection(const char *user, const char *topic, const char *group,
                                char out[TEXT_MAX]);
/* Returns true for a login, a denial, a read or a write, which only a selection of users shows. */
bool timeline_is_access(const struct model_event *e);
