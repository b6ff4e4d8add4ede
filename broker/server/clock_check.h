/* Watches the node's wall clock, compares it with those of the other nodes, and keeps
 * env->trusted_clock up to date. All functions run on the event-loop thread. */
#pragma once

#include "broker/env/trusted_clock.h"
#include "common/wire/messages/ping.h"

struct broker;
struct request;

/* Reads the stored state from the metadata directory, and then calls `done`. A file that cannot be
 * read is logged and treated as absent. The other functions may be called only after that, except
 * for the last three. */
void clock_check_load(struct broker *broker, void (*done)(struct broker *broker));
/* Judges the clock now. Call it when the metadata has changed. */
void clock_check_update(struct broker *broker);

/* Adds this node's clock to a ping for the leader of request->leader_epoch. */
void clock_check_fill_ping(struct broker *broker, struct ping_request *request);
/* Notes the clock in a valid ping, and adds the comparison to the response. */
void clock_check_answer_ping(struct broker *broker, struct request *request,
                             struct ping_response *response);
/* Handles a successful response of the leader of `epoch`. `response` is NULL if the leader lacks
 * the Ping API. */
void clock_check_on_response(struct broker *broker, int32_t epoch,
                             const struct ping_response *response);

/* Stores the final state, and stops the timer. May be called more than once. */
void clock_check_stop(struct broker *broker);
/* Returns true if no write is in progress. Otherwise `done` is called when that has ended. */
bool clock_check_drain(struct broker *broker, void (*done)(void *broker));
void clock_check_free(struct broker *broker);
