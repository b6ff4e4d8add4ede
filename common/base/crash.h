/* Reports a fatal signal or a failed assertion on standard error, with the version, the build id
 * and the stack of the failing thread. The process then dies by that signal.
 *
 * libbacktrace names the frames if the program or its dbgsym package has the symbols. The report
 * uses neither malloc() nor stdio's locks. It is abandoned if it faults or takes five seconds. */
#pragma once

#include "common/base/prelude.h"

/* Handles the fatal signals that have no handler yet, such as a sanitizer's. Call it once, before
 * starting threads. `program` is a static name. */
void crash_install(const char *program);
/* Lets the calling thread report its crashes, including a stack overflow. thread_start() calls it.
 * Does nothing without crash_install(). */
void crash_prepare_thread(void);
/* Reads the symbols from this file instead of /proc/self/exe. The file stays open, because an
 * upgrade may replace it. If it cannot be opened, the stack may have only offsets. */
void crash_set_program_file(const char *path);
/* Leaves a message for the report of this thread's next abort(), and keeps the pointer. Returns
 * false if there will be no report. */
bool crash_set_message(const char *message);

enum { CRASH_SUMMARY_BYTES = 448 };

/* Makes a crash also append its summary to this file, if the file exists. The path is copied. */
void crash_set_summary_file(const char *dir, const char *name);
/* Removes any summaries from the end of such a file's `content`. `out` receives the oldest as one
 * line, with the signal and the innermost frames, or else "". */
void crash_take_summary(struct bytes *content, char out[CRASH_SUMMARY_BYTES]);
