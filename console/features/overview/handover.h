/* What the next operator on call needs to know: what has failed, who has done what about it, and
 * what is still running. It comes from the nodes' histories, the groups' past, and the changes,
 * notes and mutes that the cluster stores. */
#pragma once

#include "console/core/snapshot/timeline.h"

enum { HANDOVER_DEFAULT_MS = 24 * 3600 * 1000 };

enum handover_type {
    HANDOVER_INCIDENT,
    HANDOVER_STALL,
    HANDOVER_CHANGE,
    HANDOVER_REQUEST, /* A change in the nodes' audit lines that no stored change accounts for. */
    HANDOVER_NOTE,
    HANDOVER_MUTE,
    HANDOVER_WORK, /* Moves that the cluster makes without a console, or a broker's maintenance. */
    HANDOVER_TYPE_COUNT
};

/* Its texts are unsanitized. */
struct handover_event {
    struct model_event event; /* Its `source` names the type. */
    enum handover_type type;
    const char *text;   /* A sentence that includes the object. */
    const char *name;   /* The id of a stored entry, or the group of a stall; otherwise NULL. */
    const char *by;     /* The short name of an entry's or a request's author, or NULL. */
    const char *author; /* An entry's, with the address and the principal; otherwise NULL. */
    const char *view;   /* The name of the view that has the details of work; otherwise NULL. */
    const char *status; /* Of a change; otherwise NULL. */
    bool is_own;
    bool is_open; /* A change is running or interrupted, or a stall or work goes on. */
    bool can_undo;
};

struct handover {
    struct handover_event *items; /* The open ones first, and then the newest. */
    int count;
};

/* Lists what happened since `from_ms`, and all that is open. The result borrows from `m`. */
struct handover handover_list(const struct model *m, int64_t from_ms, struct arena *arena);
/* Lists only the stalls, notes and mutes, which the nodes' histories lack, newest first. */
struct handover handover_list_unrecorded(const struct model *m, struct arena *arena);
/* Writes a line such as "2 failures, 3 changes and 1 note by ann" about the last day, or "" if
 * there is nothing that this operator may have missed. Failures alone count only if
 * `reports_failures` is set, and if they precede this console. Returns `out`. */
char *handover_summarize(const struct model *m, bool reports_failures, char out[TEXT_MAX]);
