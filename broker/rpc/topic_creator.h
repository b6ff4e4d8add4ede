/* Creates topics on demand: for auto.create.topics.enable, and internal, Streams and dead-letter
 * topics. Event-loop thread only. A caller sees success in the metadata image.
 *
 * Source: Kafka's AutoTopicCreationManager. */
#pragma once

#include "broker/rpc/rpc.h"
#include "common/wire/wire.h"

struct topic_creator;

/* What one request of a client may create, because each topic is a call to the controller. */
enum { AUTO_CREATE_TOPICS_MAX = 100, AUTO_CREATE_PARTITIONS_MAX = 10000 };

struct topic_creation_config {
    struct wire_str name;
    struct wire_str value;
};

struct topic_creation {
    const char *name;   /* An internal topic takes the next four fields from the broker settings. */
    int32_t partitions; /* 0 or -1 selects num.partitions. */
    int16_t replication_factor; /* 0 or -1 selects default.replication.factor. */
    const struct topic_creation_config *configs;
    int32_t config_count;
    const char *requester; /* Names the cause in the audit log, unless `principal` is set. */
    /* The client, as in struct rpc_call, and its IP address. The controller applies its ACLs
     * (Create on the cluster or the topic) and its quota. NULL creates the topic as the broker. */
    const struct wire_bytes *principal;
    const char *client_host;
    /* For this long after a failure, its message is kept and the topic is not requested again. */
    int64_t error_ttl_ms;
};

/* Starts a creation, unless one is in progress for the name or its error is still kept. Everything
 * is copied. Does nothing while too many creations are in progress, so callers ask again. */
void topic_creator_create(struct topic_creator *creator, const struct topic_creation *creation);
/* Returns the controller's message for the topic's last failure, or NULL if none is kept. It is
 * valid until the caller returns to the event loop. The 1,000 latest failures are kept. */
const char *topic_creator_last_error(const struct topic_creator *creator, const char *name);

struct broker_settings;
struct image;
struct topic_creator_config {
    const struct broker_settings *settings;
    struct rpc *rpc;
    const struct image *image; /* May be NULL. Nothing is created while it awaits an adoption. */
};

struct topic_creator *topic_creator_new(struct env *env, const struct topic_creator_config *config);
/* Cancels the creations in progress, and ignores later ones. Both functions accept NULL. */
void topic_creator_stop(struct topic_creator *creator);
void topic_creator_free(struct topic_creator *creator);
