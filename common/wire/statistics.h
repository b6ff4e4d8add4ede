/* The sections of DescribeStatistics (schema/describe_statistics.msg), as bits. */
#pragma once

enum statistics_section_bit {
    STATISTICS_BROKER = 1 << 0,
    STATISTICS_PARTITIONS = 1 << 1,
    STATISTICS_GROUPS = 1 << 2,
    STATISTICS_CLIENTS = 1 << 3,
    STATISTICS_DELIVERIES = 1 << 4,
    STATISTICS_MIRRORS = 1 << 5,
    STATISTICS_METRICS = 1 << 8,
    STATISTICS_PAST = 1 << 9,
};

/* How long a coordinator waits for its followers before it reports offsets as unconfirmed. That is
 * enough for two round trips between continents, and less than a stage of the console's poll. */
enum { OFFSET_CONFIRMATION_WAIT_MS = 1000 };

/* The private field `confirmation` of OffsetFetch. Any other value counts as REQUIRED. */
enum offset_confirmation {
    OFFSET_CONFIRMATION_REQUIRED,
    OFFSET_CONFIRMATION_OPTIONAL, /* From version 8, a failure only sets is_unconfirmed. */
    OFFSET_CONFIRMATION_SKIPPED
};

/* The positions in a client's `reported` array, which holds what it has measured itself (KIP-714).
 */
enum client_reported {
    CLIENT_REPORTED_LATENCY_AVG_MS, /* Of a producer's requests, or of a consumer's commits. */
    CLIENT_REPORTED_LATENCY_MAX_MS,
    CLIENT_REPORTED_RETRY_RATE, /* Records per second. */
    CLIENT_REPORTED_ERROR_RATE, /* Records per second that the producer has given up on. */
    CLIENT_REPORTED_COUNT
};

/* The rates of clients cover this time, or up to twice as much. */
enum { CLIENT_WINDOW_MS = 3500 };

/* What takes a share of a full event loop. */
enum loop_share_kind {
    LOOP_SHARE_TOPIC,
    LOOP_SHARE_CLIENT,     /* The requests to one API with one user and client id, from any host. */
    LOOP_SHARE_CLIENT_IDS, /* Likewise, for the user's ids that are too light to be named. */
    LOOP_SHARE_FOLLOWERS,  /* Followers' fetches that no producer causes. */
    LOOP_SHARE_COPYING,    /* The node's own work as a follower. */
    LOOP_SHARE_LOGINS,
    LOOP_SHARE_OTHER, /* Not requests: TLS handshakes, timers, changes of metadata and the like. */
    LOOP_SHARE_KINDS
};

enum { LOOP_MAX_SHARES = 16 };
