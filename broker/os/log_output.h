/* The destination of os_logger(): standard error or the systemd journal. The state is process-wide,
 * and all functions are thread-safe. */
#pragma once

#include "common/base/prelude.h"

enum log_output_format {
    LOG_OUTPUT_AUTO, /* journald entries if standard error goes there, and otherwise text */
    LOG_OUTPUT_TEXT,
    LOG_OUTPUT_JSON,
};

struct log_output_config {
    enum log_output_format format;
    int32_t node_id;
    bool limit_repeats; /* see log_repeats.h */
};

/* Applies `config` to later messages. From the first call on, a slow reader no longer delays the
 * threads that log, and the process must call log_output_close() before it exits. */
void log_output_configure(struct log_output_config config);
/* If standard error is a regular file, waits until the queued messages are in it. After 250 ms it
 * gives up, and does not wait again until the queue has drained. */
void log_output_flush(void);
/* Returns the output for audit_set_output(). Its use requires a call of log_output_close(). */
const struct audit_output *log_output_for_audit(size_t backlog_max_bytes);
/* Returns true if the log is plain text, which may be mixed with other output for a person. */
bool log_output_is_plain(void);
/* Returns true while messages are dropped because the reader has stopped. */
bool log_output_is_dropping(void);
/* Returns true if standard output does not become writable within a second. */
bool stdout_is_blocked(void);
/* Writes "barnabasd: " and the first line of `text` after the queued messages of a plain log. */
void log_output_print(const char *text);
/* Writes the queued messages and the pending counts of repeats. Gives up if the reader accepts
 * nothing for two seconds. Nothing may be logged afterwards. */
void log_output_close(void);
