/* Converts between struct share_state and the messages that hold parts of it. The five APIs and the
 * two record types all use the same field names, so one conversion serves them all. */
#pragma once

#include "broker/coordinator/share/persister.h"
#include "common/wire/reflection.h"

/* Copies the fields that `message` has in its version, except for the topic ID and the error
 * message. The state then points to the message's batches. */
void state_message_read(struct wire_value message, struct share_state *state);
/* The reverse, which includes the error message. The message then points into the state's data. */
void state_message_write(struct wire_value message, const struct share_state *state);

/* Returns the array of topics of a request or a response. */
struct wire_value state_message_topics(const struct wire_message *schema, int16_t version,
                                       const void *body);
/* These two return the fields of an element of that array. */
struct uuid *state_message_topic_id(struct wire_value topic);
struct wire_value state_message_partitions(struct wire_value topic);
/* Returns the group ID of a request. */
struct wire_str *state_message_group_id(const struct wire_message *schema, const void *body);
