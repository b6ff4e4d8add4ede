/* The records that one screen holds for a query. The list is bounded: when it is full, either the
 * scan pauses or, when following the log, the oldest records are dropped. */
#pragma once

#include "console/features/records/scan/record_census.h"
#include "console/features/records/scan/record_columns.h"
#include "console/features/records/scan/scan_report.h"

enum { RECORD_LIST_MAX_RECORDS = 2000, RECORD_LIST_MAX_BYTES = 8 << 20 };

struct record_list_item {
    int64_t id; /* Unique within the list. */
    struct message *message;
    const char *topic;         /* In the arena of the list's query. */
    struct record_shape shape; /* Zeroed unless record_census_applies() to the query. */
};

struct record_list {
    int refs;
    struct query query;
    /* The topics of a search of several, in the query's arena. They are read in turn. */
    const char **topics;
    int topic_count;
    int finished_count;
    struct scan_report earlier; /* The sum over the finished topics. */
    struct scan_report report;
    struct record_columns columns; /* Those that the operator has chosen for the screen. */
    const char *copy_command;      /* The shell command that copies these records, or NULL. */
    bool needs_scan;               /* The application must start a scan of query.topic. */
    bool cancelled;                /* The application must end the scan. */
    bool paused;                   /* The application has paused the scan. */
    /* Ordered by topic, by offset within each partition, and otherwise by timestamp. */
    struct record_list_item *items;
    size_t count;
    size_t capacity;
    size_t bytes;
    struct record_census
        census;    /* Of the records that were added, including those dropped since. */
    int64_t added; /* The number of records added, including those dropped since. */
};

/* Takes ownership of the contents of `query`. The caller owns one reference. */
struct record_list *record_list_new(struct query *query);
void record_list_unref(struct record_list *list); /* Accepts NULL. */
/* Adds a copy of `m`. A marker also sets the outcome of its transaction's earlier records, and is
 * listed only if the query is not a search. */
void record_list_add(struct record_list *list, const struct message *m);
/* Adds the state of the running scan to list->report. If that scan has finished and a topic
 * remains, requests its scan. */
void record_list_report(struct record_list *list, const struct scan_report *report);
bool record_list_is_full(const struct record_list *list);
void record_list_drop_oldest(struct record_list *list, size_t count);
/* Empties the list and requests a new scan. */
void record_list_restart(struct record_list *list);
