/* The workloads of the mirror topics (checkers/mirror_topics.h). */
#pragma once

#include "tests/sim/checkers/mirror_topics.h"

enum { MIRROR_REQUEST_TIMEOUT_MS = 2000 };

/* Copies the source's records and offsets. Several may run at once. */
struct actor *mirror_new(struct simulation *run, int index);
/* Creates the topics, lets their sources grow, and promotes most of them at a random time. */
struct actor *mirror_operator_new(struct simulation *run);
/* Produces, commits offsets and runs transactions, whether or not the topics are promoted. */
struct actor *mirror_application_new(struct simulation *run);
struct actor *mirror_consumer_new(struct simulation *run);
/* Sends a mirror's reports, and checks the status that their coordinator derives from them. */
struct actor *mirror_reporter_new(struct simulation *run);
/* Copies the start offsets of share groups, some of which get a member. Needs run->shares. */
struct actor *mirror_share_groups_new(struct simulation *run);

/* Returns a Produce request with acks=all and a copy of `records`. The topic must exist. */
struct call *mirror_produce_call(struct actor *actor, const struct mirror_topic *topic,
                                 const struct bytes *records,
                                 void (*done)(struct call *call,
                                              const struct client_result *result));
/* Returns an OffsetCommit request for MIRRORED_EVENTS, which must exist. Its `extra` is `group`. */
struct call *
mirror_commit_call(struct actor *actor, struct mirrored_group *group, const char *metadata,
                   void (*done)(struct call *call, const struct client_result *result));
/* Returns the group's newest coordinator, or NULL. */
const struct server *mirror_find_coordinator(const struct simulation *run, const char *group_id);
/* Sends a request to the group's newest coordinator. Drops it and returns false if there is none.
 */
bool mirror_send_to_coordinator(struct actor *actor, struct call *call,
                                const struct mirrored_group *group);
