/* Performs the record I/O that the interactive console asks for: the scan of the most recently
 * shown record list, the lookup of a schema, and the producing of
 * a confirmed record. */
#pragma once

#include "console/core/app/interactive/screen_tasks.h"
#include "console/features/records/screens/schema_session.h"

struct record_session {
    struct task_host *host;
    struct ui *ui;
    struct record_ui *choices;
    struct record_list *list; /* A reference to the list that `scanner` fills, or NULL. */
    struct scanner *scanner;
    struct key_scan *outgoing_keys; /* For a previewed or confirmed record whose key is hashed. */
    struct record_producer *producer;
    struct schema_session schemas;
};

extern const struct screen_task record_session_task;
