/* A fake cluster for tests of batched actions: brokers 1 to 4 and one topic with replication factor
 * 3. It applies each batch immediately. */
#ifndef TESTS_UNIT_CONSOLE_STAND_H
#define TESTS_UNIT_CONSOLE_STAND_H

#include "console/actions/action.h"

enum { STAND_MAX = 200, STAND_BROKERS = 4 };

struct stand_partition {
    int32_t leader;
    int32_t replicas[3]; /* A broker id of 0 ends the list. */
    int32_t out_of_sync; /* A broker id, or 0 for none. */
    int32_t leaving;     /* The broker that an ongoing reassignment removes. */
    bool moving;
};

struct stand {
    int64_t read_ms;
    int count;
    int32_t down;
    int32_t silent; /* A broker that is listed as live but does not respond. */
    int32_t untold; /* A broker whose replica sizes are unknown. */
    int32_t full;   /* A broker with free space for only two more replicas. */
    bool no_controller;
    int remade; /* Changing this number simulates recreating the topic. */
    struct stand_partition p[STAND_MAX];
};

/* Creates `count` partitions with replicas 1,2,3, then 2,3,1 and so on, each led by the first. */
void stand_make(struct stand *s, int count);
const struct model *stand_model(const struct stand *s);
/* Calls action_show() with a snapshot taken at `read_ms`. */
bool stand_show(struct stand *s, struct action *a, int64_t read_ms);
/* Opens, confirms and revalidates an action, leaving it in ACTION_READY. */
void stand_agree(struct stand *s, struct action *a, const struct action_wish *wish);
/* Applies the current batch to the fake cluster and marks it as sent. */
void stand_obey(struct stand *s, struct action *a);
/* Applies batches until the action finishes. */
void stand_run(struct stand *s, struct action *a);

#endif
