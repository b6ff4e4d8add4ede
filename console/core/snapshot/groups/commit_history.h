/* What a snapshot remembers of a group's earlier commits. health/group_progress.h evaluates it. */
#pragma once

#include "common/base/prelude.h"

/* A time at which the committed offset was the consumer's position. */
struct commit_position {
    int64_t at_ms;
    int64_t offset;
    int64_t lag;
};

/* The ends of the last 15 to 30 seconds, or of the last two intervals between rare positions. */
struct position_window {
    struct commit_position oldest;
    struct commit_position middle;
    struct commit_position latest; /* Its at_ms is 0 if the window is empty. */
};

enum { COMMIT_SERIES_MAX = 8 };

struct timed_offset {
    int64_t at_ms;
    int64_t offset;
};

/* The latest commits, newest first. health/read_rate.h maintains and evaluates them. */
struct commit_series {
    struct timed_offset commits[COMMIT_SERIES_MAX];
    int count;
};

/* The recent commits of a group on one partition. An idle partition has none. All times are 0 until
 * they have a value. */
struct commit_history {
    int64_t committed;        /* The committed offset of the last sample. */
    int64_t first_ms;         /* The start of the observation. */
    int64_t waiting_since_ms; /* Since when the console has seen lag and no commit. */
    int64_t unseen_commit_ms; /* The last commit, if it predates an unbroken wait since first_ms. */
    int64_t commit_ms;        /* The last change of the committed offset. */
    int64_t caught_up_ms;     /* When the group last had consumed all that a poll had seen. */
    int64_t rewound_ms;
    int64_t restoring_ms; /* When its streams task was last seen restoring its state. */
    int64_t
        lag_since_ms; /* As waiting_since_ms, but an outage or a new member does not restart it. */
    int64_t
        unmoved_since_ms; /* As lag_since_ms, but the last member's departure does not either. */
    int64_t end_offset;   /* The high watermark of the last sample. */
    int64_t written_ms;   /* When it last rose. */
    int64_t pause_ms;     /* The last long time without a write. */
    int64_t backlog_commit_ms; /* The last commit that left an old backlog. */
    int64_t last_gap_ms;       /* The time between the last two commits. */
    int64_t last_wait_ms;      /* How long records had waited for the last commit. */
    /* The last commit caught up after about this long, so such a wait may be the group's interval.
     */
    int64_t tolerated_ms;
    /* `falls_behind` ends when the lag is back where it began to grow, or has long stopped growing.
     */
    int64_t recovery_lag;
    int64_t peak_lag;
    int64_t fell_ms;                /* The last commit that showed growth. */
    int64_t lag_grew_ms;            /* When the lag last grew without a commit. */
    int64_t interval_ms;            /* The longest recent time between commits. */
    int64_t least_lag;              /* A lower bound on the lag that the last commit left. */
    struct position_window commits; /* For the trend of the lag. */
    /* For the consume rate. It also has the times at which the member committed other partitions.
     */
    struct position_window reads;
    /* The offset at each commit of the member, since the member has had a backlog. */
    struct commit_series busy_commits;
    /* For the produce rate: high watermarks just before a write, so that no pause hides bursts. */
    struct position_window writes;
    uint8_t interval_samples; /* Saturates at the number that makes interval_ms reliable. */
    bool was_busy;            /* The member had a backlog at reads.latest. */
    /* The member works off a backlog, but its commits do not show yet how fast. */
    bool awaits_rate;
    bool has_committed; /* The console has seen a commit. */
    bool has_stalled;   /* The current wait has been reported as a stall. */
    bool falls_behind;  /* As of the last commit. */
    bool has_trend;     /* The commits suffice to tell whether the group falls behind. */
    bool has_bursts;    /* Records do not arrive continuously. */
};
