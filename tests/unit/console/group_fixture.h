/* A fake cluster with the consumer group "readers", for offset reset tests. Partition N spans
 * offsets 10 to 100 + N, and its committed offset is 50 + N. */
#pragma once

#include "tests/unit/console/action_fixture.h"
#include "tests/unit/console/command_fixture.h"

enum { NOW_MS = 100000000, TWO_HOURS_MS = 7200000 };

struct cluster_state {
    int64_t read_ms;
    /* The timestamp for which the fake cluster has a ListOffsets result. The result is offset 60
     * for partition 0, and no match for the other partitions. */
    int64_t found_for_ms;
    int topics; /* The number of topics, which are named "a", "b" and so on. */
    int partitions;
    int members;
    int64_t moved; /* Added to every committed offset, to simulate consumer progress. */
    int64_t written;
    int64_t start;
    bool ends_unread;
    bool gone;
    bool topic_gone; /* The first topic has been deleted. */
    const char *error;
    const char *type; /* The group's type, or NULL. */
};
extern const struct cluster_state defaults;

const struct model *model_of(struct cluster_state s);
void deliver_snapshot(struct action *a, struct cluster_state s);
enum err parse_reset(struct action_spec *spec, const char *words, struct err_text *why);
void open_with(struct action *a, struct cluster_state s, const char *words);
void confirm(struct action *a);
/* Previews and confirms an offset reset with the arguments `words`, and marks its request as
 * sent. */
void in_flight(struct action *a, const char *words);
