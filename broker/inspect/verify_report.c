/* The output of verify. */
#include "broker/inspect/verify_internal.h"

enum { PROGRESS_INTERVAL_US = 2000000 };

static const struct {
    const char *label;
    const char *remedy;
} kinds[INSPECT_FAILED + 1] = {
    [INSPECT_INCOMPLETE_WRITE] = {"incomplete write",
                                  "none is needed. This is normal after a crash, and the next "
                                  "start cleans it up."},
    [INSPECT_REBUILDABLE] = {"rebuildable",
                             "none is needed. No record is affected, and the node rebuilds the "
                             "file at its start or when it next checks it."},
    [INSPECT_DAMAGED] =
        {"damaged", "start the node, which copies the records from another replica. If no "
                    "replica has them, restore the file from a saved copy, or give them up with "
                    "'barnabas partition skip-damage'. Check the disk."},
    [INSPECT_FAILED] = {"not checked", "correct the cause, and verify the directory again."},
};

void verify_report(struct verify *v, enum inspect_status status, struct verify_file file,
                   const char *remedy, const char *format, ...)
{
    AUTO_FREE char *path = verify_path(v, file);
    va_list args;
    va_start(args, format);
    printf("%s: %s: ", kinds[status].label, path);
    vprintf(format, args);
    printf("\n  remedy: %s\n", remedy != NULL ? remedy : kinds[status].remedy);
    va_end(args);
    fflush(stdout);
    v->findings[status]++;
}

void verify_note_unknown(struct verify *v, struct verify_file file, const char *remedy,
                         const char *format, ...)
{
    AUTO_FREE char *path = verify_path(v, file);
    va_list args;
    va_start(args, format);
    printf("unknown: %s: ", path);
    vprintf(format, args);
    printf("\n  remedy: %s\n", remedy);
    va_end(args);
    fflush(stdout);
    v->unknown_ranges++;
}

void verify_progress(struct verify *v, int64_t bytes)
{
    int64_t now_us = env_stopwatch_us(v->env);
    v->checked_bytes += bytes;
    if (now_us >= v->next_progress_us) {
        v->next_progress_us = now_us + PROGRESS_INTERVAL_US;
        fprintf(stderr, "%s: checked %" PRId64 " of %" PRId64 " MiB\n", v->path,
                v->checked_bytes >> 20, v->total_bytes >> 20);
    }
}

enum inspect_status verify_summarize(const struct verify *v)
{
    enum inspect_status worst = INSPECT_INTACT;
    printf("%s: checked %" PRId64 " bytes of records", v->path, v->checked_bytes);
    for (int status = INSPECT_INCOMPLETE_WRITE; status <= INSPECT_FAILED; status++) {
        if (v->findings[status] > 0) {
            printf("; %s: %" PRId64, kinds[status].label, v->findings[status]);
            worst = (enum inspect_status)status;
        }
    }
    if (v->unknown_ranges > 0) {
        printf("; unknown: %" PRId64, v->unknown_ranges);
    }
    printf("%s\n", worst == INSPECT_INTACT ? "; no problems" : "");
    fflush(stdout);
    return worst;
}
