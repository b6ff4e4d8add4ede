/* Remembers the topics that have recently received acks=1 writes, so that the console can name
 * those that would refuse such writes while one replica restarts. Event-loop thread only.
 *
 * A broker records the writes that it answers early too, so that an operator learns of these topics
 * during an upgrade, before the first write is refused. It keeps a topic when the leader moves. */
#pragma once

#include "common/base/uuid.h"
#include "common/wire/kafka_error.h"

struct describe_statistics_response_broker;
struct request;

/* Beyond the limit, the topic with the oldest write is forgotten. */
enum { ACKS_ONE_TOPICS_MAX = 4096, ACKS_ONE_RECENT_MS = 60 * 60 * 1000 };

/* A zeroed struct is empty. */
struct acks_one_topics {
    struct acks_one_topic *by_id; /* Ordered by the time of the last write. */
};

/* Takes the result of one partition of any Produce request. */
void acks_one_topics_note_write(const struct request *request, const struct uuid *topic_id,
                                int32_t partition, enum kafka_error error);
/* Lists the recent topics that have several replicas and need all of them in the ISR. Omits those
 * that the client may not describe. */
void acks_one_topics_report(struct request *request,
                            struct describe_statistics_response_broker *out);
void acks_one_topics_free(struct acks_one_topics *topics);
