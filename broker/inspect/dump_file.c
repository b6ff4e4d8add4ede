/* Chooses how to print a file. */
#include "broker/config/broker_config.h"
#include "broker/inspect/dump_internal.h"
#include "broker/log/format/journal_file.h"

static const struct file_kind {
    const char *suffix;
    bool needs_base_offset;
    void (*print)(struct dump *dump);
} kinds[] = {
    {".log", false, dump_segment},        {".checkpoint", false, dump_metadata_snapshot},
    {".index", true, dump_offset_index},  {".timeindex", true, dump_time_index},
    {".txnindex", false, dump_txn_index}, {".snapshot", false, dump_producer_snapshot},
    {".discarded", false, dump_segment},  {JOURNAL_UNREPLAYED_SUFFIX, false, dump_journal},
};

void dump_report(struct dump *dump, enum inspect_status status, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    fflush(stdout); /* Keeps the order if both streams go to the same place. */
    fprintf(stderr, "barnabasd: %s: ", dump->path);
    vfprintf(stderr, format, args);
    fputc('\n', stderr);
    va_end(args);
    dump->status = inspect_worst(dump->status, status);
}

/* The limit leaves room for the 32-bit relative offsets of an index. */
static int64_t leading_number(const char *name)
{
    size_t digits = strspn(name, "0123456789");
    long long number = digits > 0 ? strtoll(name, NULL, 10) : -1;
    bool is_valid = (name[digits] == '.' || name[digits] == '-') && number < INT64_MAX - INT32_MAX;
    return is_valid ? number : -1;
}

static const struct file_kind *kind_of(const char *name)
{
    const char *suffix = strrchr(name, '.');
    return suffix == NULL
               ? NULL
               : ARRAY_FIND(kind, kinds, ARRAY_LENGTH(kinds), strcmp(suffix, kind->suffix) == 0);
}

enum inspect_status inspect_dump_file(struct env_fs *fs, const char *path,
                                      const struct dump_log_options *options)
{
    const char *slash = strrchr(path, '/');
    const char *name = slash != NULL ? slash + 1 : path;
    const struct file_kind *kind = kind_of(name);
    struct dump dump = {.fs = fs,
                        .options = options,
                        .path = path,
                        .name = name,
                        .base_offset = leading_number(name)};
    printf("Dumping %s\n", path);
    if (kind == NULL) {
        dump_report(&dump, INSPECT_FAILED,
                    "unknown kind of file; the name must end in .log, .index, .timeindex, "
                    ".txnindex, .snapshot, .discarded, .unreplayed or .checkpoint");
    } else if (kind->needs_base_offset && dump.base_offset < 0) {
        dump_report(&dump, INSPECT_FAILED,
                    "the entries are relative to the base offset in the file's name; restore the "
                    "original name");
    } else {
        kind->print(&dump);
    }
    broker_settings_free(dump.settings);
    return dump.status;
}
