/* Three whole brokers, 1 to 3, each also a voter, with two log directories each (the metadata log
 * is in the first), and a client. */
#ifndef TESTS_BROKER_THREE_BROKERS_H
#define TESTS_BROKER_THREE_BROKERS_H

#include "tests/broker/one_broker.h"

enum { TRIO_ONE = 1, TRIO_ALL = 3, TRIO_NAME_BYTES = 240 };

struct trio {
    struct sim *sim;
    struct sim_node *client;
    int count;
    struct desk desks[3];
};

/* All of them serving. One: broker 1 alone. */
struct trio *trio_new(uint64_t seed, int count);
void trio_free(struct trio *t);
struct desk *trio_desk(struct trio *t, int32_t id);
void trio_start(struct trio *t, int32_t id); /* waits until it serves, unless it stops */
void trio_begin(struct trio *t, int32_t id); /* the same, without waiting */
void trio_stop(struct trio *t, int32_t id);  /* cleanly */
void trio_kill(struct trio *t, int32_t id);
void trio_run(struct trio *t, int64_t for_ms);

/* On all brokers, of one partition, durable. */
struct uuid trio_topic(struct trio *t, const char *name);
void trio_delete_topic(struct trio *t, const char *name);
/* Batches of one record with acks=all, each in a write of its own; waits for each. */
void trio_produce(struct trio *t, const char *topic, int count);
/* The code of one more. */
int16_t trio_produce_at(struct trio *t, int32_t id, const char *topic);
int16_t trio_produce_with(struct trio *t, int32_t id, const char *topic, int16_t acks);
/* Of a batch of so many bytes, with acks=1. */
int16_t trio_produce_much(struct trio *t, int32_t id, const char *topic, size_t size);
int16_t trio_elect_unclean(struct trio *t, int32_t asked, const char *topic);
/* All records that this broker has as a leader, from `offset`; negative: an error code. */
int64_t trio_read(struct trio *t, int32_t id, const char *topic, int64_t offset);

/* As that broker's image has it; NULL: no such topic. */
const struct image_partition *trio_partition(struct trio *t, int32_t id, const char *topic);
int32_t trio_leader(struct trio *t, const char *topic); /* as any broker that is up has it */
/* Runs until broker `id` sees all three in the ISR, or `count` of them. */
void trio_await_isr(struct trio *t, int32_t id, const char *topic, int32_t count);
void trio_await_leader(struct trio *t, int32_t id, const char *topic, bool there);
struct replica *trio_replica(struct trio *t, int32_t id, const char *topic);

/* What Metadata says of the partition, asked at `asked`, and of its replica at broker `id`. */
struct trio_seen {
    int32_t leader;
    int32_t isr;
    bool offline; /* the replica */
};
struct trio_seen trio_metadata(struct trio *t, int32_t asked, const char *topic, int32_t id);

/* Whether that broker has it in its second directory; and these operations fail there from now on.
 */
bool trio_in_second(struct trio *t, int32_t id, const char *topic);
void trio_break_second(struct trio *t, int32_t id, unsigned ops);

/* The path of the log's first segment on that broker's disk, wherever it is. */
bool trio_segment(struct trio *t, int32_t id, const char *topic, char *path, size_t size);
/* How many files are in directories of that broker that were set aside, with "-stray". */
int trio_stray_files(struct trio *t, int32_t id, const char *topic);

/* Something else takes a megabyte there, and leaves so much. */
void trio_leave_room(struct trio *t, int32_t id, int64_t bytes);
/* Topics with a record each, called by numbers of so many digits; then records fill that broker's
 * disk, on which so much was left. Returns one that it led. */
const char *trio_fill(struct trio *t, int32_t id, char (*names)[TRIO_NAME_BYTES], int count,
                      int digits, int64_t bytes);
/* How long until the partition takes a record again, asked for at whom `asked` takes for its
 * leader; -1: not within twenty minutes. */
int trio_seconds_until_led(struct trio *t, int32_t asked, const char *topic);
int32_t trio_active_controller(struct trio *t); /* 0: none */

#endif
