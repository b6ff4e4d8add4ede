/* Keeps a broker that has not enabled tiered storage (KIP-405) out of a cluster that uses it.
 *
 * The log start offset of a tiered partition lies below its first local segment. Such a broker
 * could not serve the records in between, and if it raised the offset, a later leader would delete
 * their remote segments. It therefore exits with code 3 as soon as it knows of a tiered topic,
 * before it opens that log. */
#ifndef BROKER_SERVER_TIERED_TOPICS_H
#define BROKER_SERVER_TIERED_TOPICS_H

#include "broker/metadata/image.h"
#include "common/base/arena.h"
#include "common/wire/messages.h"

struct broker;

/* Returns true if the node accepts tiered topics or `image` has none, and stops the node otherwise.
 * `source` says in the error where the metadata came from. Takes time linear in the number of
 * topics with configs. */
bool tiered_topics_require_none(struct broker *broker, const struct image *image,
                                const char *source);
/* Returns true if `delta`, which has been applied to `image`, changed a tiered topic's configs. */
bool tiered_topics_in_delta(const struct image *image, const struct image_delta *delta);

/* Returns a request with one resource for each tiered topic of `image` that the node does not
 * accept. It borrows from `image` and `arena`. */
struct describe_configs_request
tiered_topics_request(const struct broker *broker, const struct image *image, struct arena *arena);
/* Returns true if the response shows that every requested topic is deleted or no longer tiered. */
bool tiered_topics_are_gone(const struct describe_configs_request *request,
                            const struct describe_configs_response *response);

#endif
