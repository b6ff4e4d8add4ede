/* The mock cluster's request handlers. */
#pragma once

#include "common/wire/wire.h"
#include "tests/console/mock/cluster_state.h"

#define MOCK_HOST "127.0.0.1"

struct mock_call {
    struct mock_cluster *c;
    struct arena *arena; /* Holds the response. */
    int32_t broker;      /* The broker that received the request. */
    int16_t error;       /* The Kafka error code to inject, or 0. */
    const void *request; /* The decoded request body. */
};

/* NEW declares a response `r` with default values. ITEMS allocates an array of `n` elements. */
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
const void *mock_list_transactions(struct mock_call *call);
const void *mock_elect_leaders(struct mock_call *call);
const void *mock_alter_reassignments(struct mock_call *call);
const void *mock_offset_commit(struct mock_call *call);
const void *mock_fetch(struct mock_call *call);
const void *mock_alter_shared_entry(struct mock_call *call);
const void *mock_list_shared_entries(struct mock_call *call);

/* Returns the timestamp of the record at `offset`. */
int64_t mock_time_of(const struct mock_cluster *c, const struct mock_topic *t, int64_t offset);

/* Returns the response, allocated in call->arena, or NULL if the API is not supported. */
const void *mock_dispatch(struct mock_call *call, int16_t api_key);
bool mock_serves(int16_t api_key);
