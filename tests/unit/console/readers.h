/* A fake cluster with the consumer group "readers", for offset reset tests. Partition N spans
 * offsets 10 to 100 + N, and its committed offset is 50 + N. */
#ifndef TESTS_UNIT_CONSOLE_READERS_H
#define TESTS_UNIT_CONSOLE_READERS_H

#include "tests/unit/console/acting.h"

enum { NOW_MS = 100000000, TWO_HOURS_MS = 7200000 };

struct stand {
    int64_t read_ms;
    /* The timestamp looked up with ListOffsets. It matches offset 60 in partition 0 and nothing
     * elsewhere. */
    int64_t found_for_ms;
    int topics; /* The number of topics, which are named "a", "b" and so on. */
    int partitions;
    int members;
    int64_t moved; /* Added to every committed offset. */
    int64_t written;
    int64_t start;
    bool ends_unread;
    bool gone;
    bool topic_gone; /* The first topic has been deleted. */
    const char *error;
};
extern const struct stand usual;

const struct model *model_of(struct stand s);
void show(struct action *a, struct stand s);
void open_with(struct action *a, struct stand s, const char *words);
void agree(struct action *a);
/* Advances an action until its request is in flight. */
void under_way(struct action *a, const char *words);

#endif
