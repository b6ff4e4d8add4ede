/* The audit log: one line for each change that a client has made, such as
 *
 *   audit: User:alice at 10.0.0.7 deleted topic orders with 3 partition(s)
 *
 * The module that makes a change collects the lines in a batch, which does not depend on the
 * client's connection, and writes the batch once the outcome is known. The lines are never
 * shortened, and neither the log level nor the limit on repeats applies to them. A slow reader
 * causes no loss: callers ask memory_admit_audit() before a further change.
 *
 * Lines about logins, denials, reads and writes (broker/security/access_audit.h) use the same
 * output, but are dropped if the reader is too slow. Event-loop thread only, except for
 * audit_read_line() and audit_discard(). */
#pragma once

#include "broker/env/env.h"
#include "common/base/history_kinds.h"

/* Follows "PRINCIPAL at ADDRESS" for a client that has the nodes' principal, but is no node. */
#define AUDIT_RECOVERY_LOGIN "(recovery login)"
/* The subject of a change that no client has requested. */
#define AUDIT_THIS_NODE "barnabasd at localhost"

/* A zeroed batch is empty. */
struct audit_batch {
    struct bytes text; /* The subject and then the lines, each terminated by NUL. */
    size_t line_count;
    struct bytes objects; /* For each call of audit_about(), a struct audit_object and the name. */
    /* The change was appended, but this node cannot tell whether it will be committed. */
    bool is_unconfirmed;
    bool is_access; /* See audit_write_access(). */
    bool is_warning;
    bool skips_history; /* Consoles show what the lines describe from its stored rows. */
};

/* An output that writes batches off the event loop. Without one, lines go to the logger's sink. */
struct audit_output {
    void (*submit)(struct audit_batch batch); /* Takes ownership of the batch. */
    size_t (*backlog_bytes)(void);
    size_t backlog_max_bytes;
    int64_t (*lost_line_count)(void);
};

/* Sets the output of the whole process, like the log that it writes to. NULL removes it. */
void audit_set_output(const struct audit_output *output);

/* Adds the line "SUBJECT TEXT". `subject` begins with "PRINCIPAL at ADDRESS". It must be the same
 * for all lines of a batch, which stores it once. */
void audit_add(struct audit_batch *batch, const char *subject, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
void audit_vadd(struct audit_batch *batch, const char *subject, const char *fmt, va_list args)
    __attribute__((format(printf, 3, 0)));
/* Gives the kind and the object under which the history and the structured logs list the lines that
 * follow. The default is HISTORY_CHANGE without an object. `name` need not be NUL-terminated. The
 * name of a node is its id. */
void audit_about(struct audit_batch *batch, enum history_kind kind, enum history_object type,
                 const char *name, size_t name_size);
void audit_about_topic(struct audit_batch *batch, const char *topic);
void audit_about_group(struct audit_batch *batch, const char *group);
/* These leave the batch empty. Discard a batch only if its changes certainly had no effect. */
void audit_write(struct env *env, struct audit_batch *batch, bool is_confirmed);
void audit_discard(struct audit_batch *batch);
/* Writes lines that are about no change, at LOGGER_INFO or LOGGER_WARN. They do not count towards
 * the backlog. The output drops and counts them if too many wait, and the history still has them.
 */
void audit_write_access(struct env *env, struct audit_batch *batch, enum logger_level level);

/* Returns true if so much waits for the log's reader that only the reserve is left. The limit is
 * twice as high for administrators, so that a tenant cannot keep them from revoking its rights. */
bool audit_is_backlogged(bool is_administrator);
size_t audit_backlog_max_bytes(void); /* Requires an output. */

/* Returns the lines that the output has dropped or failed to write since the process started. */
int64_t audit_lost_line_count(void);

/* What a structured log has of a line besides its text. The strings are printable, and NULL if the
 * line has no such part. */
struct audit_fields {
    const char *action;    /* See audit_actions.h. */
    const char *principal; /* NULL if a node acted, or the client's user is unknown. */
    const char *address;
    const char *topic;
    const char *group;
    bool is_unconfirmed;
    bool is_recovery_login;
};

/* Formats the lines of a batch one by one. Start with a zeroed struct, and read to the end,
 * which frees its memory. `record` and `fields` describe the current line. */
struct audit_reader {
    struct logger_record record;
    struct audit_fields fields;
    struct arena arena;
    size_t line_index;
    size_t text_at;
    size_t objects_at;
    enum history_object object_type;
    const char *object_name;
};

/* Advances to the next line of `batch`. Returns false after the last one. */
bool audit_read_line(const struct audit_batch *batch, struct audit_reader *reader);
