/* Private declarations of dump-log. */
#pragma once

#include "broker/inspect/inspect.h"
#include "common/wire/batch.h"

/* One file that is being printed. */
struct dump {
    struct env_fs *fs;
    const struct dump_log_options *options;
    const char *path;
    const char *name;    /* the last component of `path` */
    int64_t base_offset; /* the number that begins the name, or -1 */
    enum inspect_status status;
    struct broker_settings *settings; /* Identifies secrets. NULL until a record needs it. */
};

/* Prints a problem with the file to standard error, and raises dump->status to `status`. */
void dump_report(struct dump *dump, enum inspect_status status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* dump_segment.c */

void dump_segment(struct dump *dump);
void dump_journal(struct dump *dump);
void dump_metadata_snapshot(struct dump *dump);

/* dump_record.c */

/* Appends the line for a record, without the newline. */
void dump_record(struct dump *dump, const struct batch *batch, const struct record *record,
                 struct bytes *line);

/* dump_derived.c */

void dump_offset_index(struct dump *dump);
void dump_time_index(struct dump *dump);
void dump_txn_index(struct dump *dump);
void dump_producer_snapshot(struct dump *dump);
