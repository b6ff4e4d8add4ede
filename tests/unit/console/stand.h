/* A cluster for tests of many changes: brokers 1 to 4, and a topic of as many partitions as wanted
 * with three replicas each, that does what it is told. */
#ifndef TESTS_UNIT_CONSOLE_STAND_H
#define TESTS_UNIT_CONSOLE_STAND_H

#include "console/actions/action.h"

enum { STAND_MAX = 200, STAND_BROKERS = 4 };

struct stand_partition {
    int32_t leader;
    int32_t replicas[3]; /* 0 ends the list */
    int32_t out_of_sync; /* a broker */
    int32_t leaving;     /* a broker, whose replica goes once the others are whole */
    bool moving;
};

struct stand {
    int64_t read_ms;
    int count;
    int32_t down;
    int32_t silent; /* a broker that is listed as up, and does not answer */
    int32_t untold; /* a broker that does not tell how large its replicas are */
    int32_t full;   /* a broker that has room for two replicas more */
    bool no_controller;
    int remade; /* which topic of that name it is */
    struct stand_partition p[STAND_MAX];
};

/* Replicas 1,2,3 then 2,3,1 then 3,1,2 and so on, led by the first. */
void stand_make(struct stand *s, int count);
const struct model *stand_model(const struct stand *s);
/* As action_show with a snapshot of it, read at `read_ms`. */
bool stand_show(struct stand *s, struct action *a, int64_t read_ms);
/* Previews it, reads all of it, agrees, and shows that all is still so. */
void stand_agree(struct stand *s, struct action *a, const struct action_wish *wish);
/* Carries the batch out, as it is ready to be sent, and says so to the action. */
void stand_obey(struct stand *s, struct action *a);
/* Until it has ended. */
void stand_run(struct stand *s, struct action *a);

#endif
