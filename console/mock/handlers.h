/* answers: what the cluster of a mock says to each API. */
#ifndef CONSOLE_MOCK_HANDLERS_H
#define CONSOLE_MOCK_HANDLERS_H

#include "common/wire/messages.h"
#include "console/mock/cluster.h"

struct mock_call {
    struct mock_cluster *c;
    struct arena *arena; /* the answer's */
    int32_t broker;      /* who is asked */
    int16_t error;       /* that is to be answered; 0: the truth */
    const void *request; /* decoded */
};

/* For the functions that answer: a response `r` with its defaults, and an array of `n` in it. */
#define NEW(call, name)                                                                            \
    struct name *r = arena_alloc((call)->arena, sizeof *r);                                        \
    wire_defaults(&wire_##name, r)
#define ITEMS(call, list, n)                                                                       \
    ((list).count = (n),                                                                           \
     (list).items = arena_array((call)->arena, (size_t)(n) + 1, sizeof *(list).items))

const void *mock_list_groups(struct mock_call *call);
const void *mock_describe_groups(struct mock_call *call);
const void *mock_describe_consumers(struct mock_call *call);
const void *mock_offset_fetch(struct mock_call *call);
const void *mock_find_coordinator(struct mock_call *call);
const void *mock_list_reassignments(struct mock_call *call);
const void *mock_elect_leaders(struct mock_call *call);
const void *mock_alter_reassignments(struct mock_call *call);
const void *mock_offset_commit(struct mock_call *call);
const void *mock_fetch(struct mock_call *call);

/* When the record of that offset was written. */
int64_t mock_time_of(const struct mock_cluster *c, const struct mock_topic *t, int64_t offset);

/* The response, in the arena; NULL when the API is not served. */
const void *mock_answer(struct mock_call *call, int16_t api_key);
bool mock_serves(int16_t api_key);

#endif
