/* The statement of what a scan has and has not read. Its texts must be sanitized for display. */
#pragma once

#include "console/features/records/scan/query.h"

/* The ways in which a record can fail to be evaluated properly. */
enum scan_warning {
    SCAN_UNDECODED, /* It names a schema but could not be decoded. */
    SCAN_JQ_FAILED,
    SCAN_JQ_INEXACT, /* The expression's result may depend on a rounded number. */
    SCAN_WARNING_COUNT
};

struct scan_counts {
    int64_t bytes;   /* Bytes fetched. */
    int64_t records; /* Records examined, without transaction markers. */
    int64_t matches;
    int64_t aborted; /* Aborted and uncommitted matches, including omitted ones. */
    int64_t uncommitted;
};

struct scan_report {
    struct scan_counts counts;
    bool finished; /* No more records will be delivered. */
    bool
        caught_up; /* Each partition has reached the end that it had at the start, or has failed. */
    bool incomplete;       /* Records may have been missed; `problem` or `warnings` say why. */
    int partitions;        /* The partitions selected; 0 until metadata has arrived. */
    int partitions_read;   /* The partitions that were read to the end without a problem. */
    int64_t offsets_total; /* An estimate while some partition's range is unknown. */
    int64_t offsets_read;
    int64_t first_offset; /* Where reading started, if one partition is selected. */
    int problem_count;
    char problem[TEXT_MAX]; /* The first problem, or "". */
    /* For each kind, the number of records and the first reason, or "". */
    char warnings[SCAN_WARNING_COUNT][TEXT_MAX];
};

/* Appends a summary such as "2 matches in 11000 records (1.2 MiB), all 6 partitions". */
void scan_report_summary(const struct scan_report *r, const struct query *q, char out[TEXT_MAX]);
