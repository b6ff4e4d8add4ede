/* Carries out the purges that wait for this broker, and reports them in its heartbeats. */
#pragma once

#include "broker/log/lifecycle/purge_pass.h"

struct broker;
struct broker_heartbeat_request;

/* Starts zeroed. A round has one pass for each purge. Times are monotonic. */
struct purge_report {
    struct purge_pass pass;
    bool is_running;
    bool covers_name;
    int64_t request_offset; /* of the pass's purge */
    int64_t started_ms;     /* of the pass */
    int64_t newest_offset;  /* the highest request offset that has been seen */
    int64_t pause_ms;       /* between two rounds */
    int64_t next_round_ms;
};

/* Adds the result of a pass that has ended, and starts the next one. */
void purge_report_fill(struct broker *broker, struct broker_heartbeat_request *request);
/* Returns the delay until the next heartbeat, which is at most `delay_ms`. */
int64_t purge_report_delay_ms(const struct broker *broker, int64_t delay_ms);
