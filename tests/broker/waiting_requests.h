/* Scenarios for test_request_work, in which n events happen while n requests, or one request for n
 * partitions, wait. Their work is quadratic if an event visits everything that waits. */
#pragma once

#include "tests/broker/generated_requests.h"

struct waiting_scenario {
    const char *name; /* Begins with the name of the API. */
    /* n is b->size. It calls waiting_scenario_begin() between its preparation and its events, and
     * runs in a process of its own, so it frees nothing. */
    void (*run)(struct populated_broker *b, const struct waiting_scenario *scenario);
    struct recipe recipe; /* For scenarios that serve several APIs. */
};

const struct waiting_scenario *waiting_scenarios(size_t *count);
/* Starts counting instructions. */
void waiting_scenario_begin(void);
