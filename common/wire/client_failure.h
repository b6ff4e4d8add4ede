/* The values in the client_failures of DescribeStatistics (schema/describe_statistics.msg). */
#pragma once

enum client_failure_kind {
    CLIENT_FAILURE_LIMIT,          /* A limit that clients share is exhausted. */
    CLIENT_FAILURE_FAILED_WRITE,   /* The cluster cannot store a valid batch. */
    CLIENT_FAILURE_REJECTED_WRITE, /* From here on, the cause lies with the client. */
    CLIENT_FAILURE_DENIED,
    CLIENT_FAILURE_QUOTA,
    CLIENT_FAILURE_VERSION,
    CLIENT_FAILURE_LOGIN,
    /* The leader has appended the batch, but the client's timeout has ended before the commit. */
    CLIENT_FAILURE_TIMED_OUT_WRITE,
    /* The batch is stored and acknowledged, but its records are older than retention.ms. */
    CLIENT_FAILURE_EXPIRED_WRITE,
    CLIENT_FAILURE_KINDS
};

/* broker/metrics/failure_table.c defines the durations. */
enum client_failure_state {
    CLIENT_FAILURE_ENDED,
    CLIENT_FAILURE_BRIEF,
    CLIENT_FAILURE_REPEATED,
    CLIENT_FAILURE_CONTINUOUS,
    CLIENT_FAILURE_STATES
};

static inline const char *client_failure_kind_name(enum client_failure_kind kind)
{
    static const char *const NAMES[CLIENT_FAILURE_KINDS] = {
        "exhausted limit", "failed write",    "rejected write",
        "denied access",   "exceeded quota",  "unsupported request",
        "failed login",    "timed-out write", "expired write"};
    return NAMES[kind];
}
