/* The metadata image: the cluster's topics, nodes, configs and features at one offset of the
 * metadata log. It corresponds to Kafka's MetadataImage.
 *
 * An image is built by applying metadata records (record_serde.h). Brokers read an image that
 * contains only committed records. The active controller has another that includes its uncommitted
 * records.
 *
 * Images are copy-on-write. Their contents are reference-counted and never modified while shared,
 * so image_clone costs O(1) and a change copies only the nodes that it touches. Pointers into an
 * image are valid until that image is next modified or freed; hold a clone to keep them longer.
 * Only the event-loop thread may clone, modify or free an image. A worker thread may read a clone
 * that the event loop keeps alive.
 *
 * Lookups return NULL if the object does not exist. Iteration order is stable: topics by name,
 * brokers and controllers by id, configs by (type, name), and config keys in byte order. All
 * strings are NUL-terminated. */
#pragma once

#include "broker/metadata/copy_on_write_map.h"
#include "common/base/uuid.h"
#include "common/wire/handover.h"
#include "common/wire/wire.h"

struct image;

/* The maximum number of partitions per topic. It limits the memory that one record can allocate. */
enum { IMAGE_PARTITIONS_MAX = 1 << 20 };

struct image_ids {
    const int32_t *ids;
    int32_t count;
};

bool ids_contain(struct image_ids ids, int32_t id);
/* Returns true if both lists have the same broker ids in the same order. */
bool ids_equal(struct image_ids a, struct image_ids b);

/* Broker ids formatted for a log line, as "1,2,3" or "none". Long lists are truncated. */
struct ids_text {
    char text[64];
};
struct ids_text ids_text(struct image_ids ids);

/* Reserved log directory ids (KIP-858). MIGRATING: the replica predates directory ids. UNASSIGNED:
 * the broker has not chosen a directory yet. LOST: the broker cannot read the replica. */
enum { DIRECTORY_MIGRATING = 0, DIRECTORY_UNASSIGNED = 1, DIRECTORY_LOST = 2 };

enum image_recovery { IMAGE_RECOVERED = 0, IMAGE_RECOVERING = 1 };

struct image_partition {
    int32_t partition;
    int32_t leader; /* -1 if the partition has no leader */
    int32_t leader_epoch;
    int32_t partition_epoch;
    /* No election after this leader epoch was allowed to lose committed records. It is the epoch of
     * the last unclean election, or the current one in a snapshot that Apache Kafka wrote. */
    int32_t clean_since_epoch;
    /* The leader epoch in which the partition was created empty. Lower epochs belong to deleted
     * topics of the same name. It is 0 if the partition was undeleted, adopted or restored, and so
     * has older records, and after a snapshot of Apache Kafka or 0.12.0, which drop it. */
    int32_t creation_epoch;
    /* The active controller's Unix time when the partition was born: created empty, for producers.
     * It is 0 if its records come from elsewhere (an undelete, a restore, an adoption or a mirror),
     * and if Apache Kafka or 0.13.0 created the partition or wrote the snapshot. */
    int64_t birth_ms;
    enum image_recovery recovery;
    enum handover_cause handover; /* The controller has asked the leader to hand over. */
    struct image_ids replicas;    /* The first replica is the preferred leader. */
    struct image_ids isr;
    struct image_ids elr; /* eligible leader replicas (KIP-966) */
    struct image_ids last_known_elr;
    struct image_ids adding;
    struct image_ids removing;
    const struct uuid *directories; /* the log directory of each replica (KIP-858) */
};

struct image_topic {
    const char *name;
    struct uuid id;
    /* Indexed by partition id. An entry is NULL only until its PartitionRecord has been applied. */
    const struct image_partition *const *partitions;
    int32_t partition_count;
};

struct image_endpoint {
    const char *listener; /* the listener name, such as "PLAINTEXT" or "CONTROLLER" */
    const char *host;
    uint16_t port;
    int16_t security_protocol; /* 0 PLAINTEXT, 1 SSL, 2 SASL_PLAINTEXT, 3 SASL_SSL */
};

struct image_feature_range {
    const char *name;
    int16_t min;
    int16_t max;
};

struct image_broker {
    int32_t id;
    int64_t epoch; /* the offset of the broker's registration record */
    struct uuid incarnation_id;
    const char *rack; /* NULL if broker.rack is not set */
    bool fenced;
    bool in_controlled_shutdown;
    const struct image_endpoint *endpoints;
    int32_t endpoint_count;
    const struct image_feature_range *features;
    int32_t feature_count;
    const struct uuid *log_dirs; /* online directories; empty for registrations before KIP-858 */
    int32_t log_dir_count;
    const struct uuid *cordoned_log_dirs;
    int32_t cordoned_log_dir_count;
};

struct image_controller {
    int32_t id;
    struct uuid incarnation_id;
    const struct image_endpoint *endpoints;
    int32_t endpoint_count;
    const struct image_feature_range *features;
    int32_t feature_count;
};

/* Kafka's ConfigResource.Type values, as stored in a ConfigRecord. */
enum image_resource {
    IMAGE_RESOURCE_TOPIC = 2,
    IMAGE_RESOURCE_BROKER = 4, /* The name "" stands for the cluster-wide defaults. */
    IMAGE_RESOURCE_CLIENT_METRICS = 16,
    IMAGE_RESOURCE_GROUP = 32
};

struct image_config {
    const char *key;
    const char *value;
};

struct image_configs {
    enum image_resource type;
    const char *name;
    const struct image_config *items; /* sorted by key */
    int32_t count;
};

struct image_feature {
    const char *name; /* the feature name, such as "metadata.version" */
    int16_t level;
};

/* Returns an empty image whose offset and epoch are -1. The caller frees new and cloned images. */
struct image *image_new(void);
struct image *image_clone(const struct image *image);
void image_free(struct image *image); /* Accepts NULL. */

const struct image_topic *image_topic_by_name(const struct image *image, const char *name);
const struct image_topic *image_topic_by_text(const struct image *image, const char *name,
                                              size_t size); /* `name` need not be NUL-terminated. */
const struct image_topic *image_topic_by_id(const struct image *image, const struct uuid *id);
const struct image_partition *image_partition_of(const struct image *image,
                                                 const struct uuid *topic_id, int32_t partition);
const struct image_broker *image_broker(const struct image *image, int32_t id);
const struct image_controller *image_controller(const struct image *image, int32_t id);
/* Returns the broker's endpoint for `listener` (case-sensitive), or NULL. */
const struct image_endpoint *image_broker_endpoint(const struct image_broker *broker,
                                                   const char *listener);
/* Returns true if `directory` is online according to the broker's registration. The reserved ids
 * MIGRATING and UNASSIGNED count as online. */
bool image_has_directory(const struct image_broker *broker, const struct uuid *directory);
/* Returns a static, plural name of a resource type for error messages. Accepts unknown types. */
const char *image_resource_type_name(int type);
const struct image_configs *image_configs(const struct image *image, enum image_resource type,
                                          const char *name);
const char *image_config_value(const struct image *image, enum image_resource type,
                               const char *name, const char *key);
/* `configs` may be NULL. */
const char *image_configs_value(const struct image_configs *configs, const char *key);
/* Returns the finalized level of a feature, or 0 if it is not finalized. */
int16_t image_feature_level(const struct image *image, const char *name);
int64_t image_next_producer_id(const struct image *image);

/* Returns the offset of the last applied record, or -1 if the image is empty. */
int64_t image_offset(const struct image *image);
/* Returns the leader epoch of the last applied record, or -1. */
int32_t image_epoch(const struct image *image);
int64_t image_timestamp_ms(const struct image *image);
/* Returns true while a metadata transaction (KIP-868) is open. */
bool image_in_transaction(const struct image *image);

size_t image_topic_count(const struct image *image);
size_t image_partition_count(const struct image *image);
/* No partition has more replicas than this. The bound does not fall when partitions shrink. */
int32_t image_replica_count_bound(const struct image *image);
size_t image_configs_count(const struct image *image); /* The resources that have configs. */
/* Returns an estimate of the memory that the configs of all groups occupy. */
size_t image_group_config_bytes(const struct image *image);
/* Returns what one config of a group adds to that, or 0 if `value` is NULL. */
size_t image_group_config_cost(const char *group, const char *value);
size_t image_broker_count(const struct image *image);
bool image_leads_any(const struct image *image, int32_t broker_id);

struct image_iterator {
    struct pmap_iterator values;
    size_t item_offset;            /* the position of the item in each value */
    const struct image *topics_of; /* Not NULL if the values are names of this image's topics. */
    enum image_resource type;      /* If not 0, the configs of another type end the iteration. */
};
/* Iterates over the topics whose name is >= `from` in byte order. */
struct image_iterator image_iterate_topics(const struct image *image, const char *from);
struct image_iterator image_iterate_brokers(const struct image *image);
struct image_iterator image_iterate_controllers(const struct image *image);
/* Iterates over the resources of one type in name order, or over all if `type` is 0. */
struct image_iterator image_iterate_configs(const struct image *image, enum image_resource type);
struct image_iterator image_iterate_features(const struct image *image);
const void *image_next(struct image_iterator *iterator); /* Returns NULL at the end. */

/* Declares `item` as a pointer to each `struct type` that an iterator returns. The body must not
 * modify or free the image. The outer loop runs once, so `break` works as usual. */
#define IMAGE_LOOP(type, item, iterator)                                                           \
    for (struct image_iterator item##_state = (iterator), *item##_at = &item##_state;              \
         item##_at != NULL; item##_at = NULL)                                                      \
        for (const struct type *item; (item = image_next(item##_at)) != NULL;)
#define FOR_EACH_TOPIC(item, image) FOR_EACH_TOPIC_FROM(item, image, "")
#define FOR_EACH_TOPIC_FROM(item, image, from)                                                     \
    IMAGE_LOOP(image_topic, item, image_iterate_topics(image, from))
#define FOR_EACH_BROKER(item, image) IMAGE_LOOP(image_broker, item, image_iterate_brokers(image))
#define FOR_EACH_CONTROLLER(item, image)                                                           \
    IMAGE_LOOP(image_controller, item, image_iterate_controllers(image))
#define FOR_EACH_CONFIGS(item, image, type)                                                        \
    IMAGE_LOOP(image_configs, item, image_iterate_configs(image, type))
#define FOR_EACH_FEATURE(item, image) IMAGE_LOOP(image_feature, item, image_iterate_features(image))

struct image_delta_topic {
    struct uuid id;
    const char *name;
    bool created;              /* The topic did not exist when the delta began. */
    bool deleted;              /* The topic was deleted; `partitions` is empty. */
    const int32_t *partitions; /* created or changed partitions, in ascending order */
    int32_t partition_count;
    int32_t deleted_count; /* the topic's partition count when it was deleted */
};

struct image_delta_configs {
    enum image_resource type;
    const char *name;
};

/* Sees each change of an existing partition or broker, and the image after each batch. */
struct image_observer {
    void (*partition)(struct image_observer *observer, const char *topic,
                      const struct image_partition *before, const struct image_partition *after);
    void (*broker)(struct image_observer *observer, const struct image_broker *before,
                   const struct image_broker *after);
    void (*batch_end)(struct image_observer *observer, const struct image *image);
};

/* The changes made by one or more calls to image_apply_*. Zero-initialise it before use. A topic
 * that is created and deleted within one delta is not listed. */
struct image_delta {
    /* the changed topics, in the order in which they were first changed */
    const struct image_delta_topic *const *topics;
    size_t topic_count;
    const int32_t *brokers; /* brokers that registered, changed or were unregistered */
    size_t broker_count;
    /* the resources whose configs changed, including deleted topics */
    const struct image_delta_configs *const *configs;
    size_t configs_count;
    /* the changes to ACLs, SCRAM credentials and quotas, in log order (security_entries.h) */
    const struct image_entry_change *entries;
    size_t entry_count;
    bool features;
    bool released_topics;            /* Held topics or restore points may be purged or undeleted. */
    struct image_observer *observer; /* The caller may set this. */
    struct image_delta_state *state; /* private to the metadata module */
};

/* Frees the delta's memory and leaves it empty and ready for reuse. */
void image_delta_clear(struct image_delta *delta);
/* Fills `delta` as if everything in `image` had just been created. This is used to publish the
 * initial metadata to a component that has none yet. */
void image_delta_all(struct image_delta *delta, const struct image *image);
/* Adds the differences between two images, for use after loading a snapshot. The cost is linear in
 * the size of both. All brokers, controllers and configs of `to` are listed, changed or not. */
void image_delta_between(struct image_delta *delta, const struct image *from,
                         const struct image *to);

/* Applies whole, uncompressed v2 record batches from the metadata log and adds the changes to
 * `delta`, which may be NULL. Control batches only advance the offset. Records inside a metadata
 * transaction are buffered and applied together when it ends.
 *
 * Fails on an unknown record type or version, a malformed record, or a reference to a missing
 * object. `text` then identifies the record. The image may be partly updated and must be freed. */
enum err image_apply_batches(struct image *image, struct image_delta *delta, const void *batches,
                             size_t size_bytes, struct err_text *text);
/* Applies one framed record at `offset` in leader epoch `epoch`. Errors are as for
 * image_apply_batches. */
enum err image_apply_record(struct image *image, struct image_delta *delta, const void *record,
                            size_t size_bytes, int64_t offset, int32_t epoch, int64_t timestamp_ms,
                            struct err_text *text);

/* The callback to which image_write() passes each serialised metadata record. The bytes are valid
 * only during the callback. Returning an error stops image_write(). */
typedef enum err image_put_fn(void *ctx, const void *record, size_t size_bytes);
/* Serialises the image as snapshot records (KIP-630), in Kafka's order. No metadata transaction may
 * be open. May run on a worker thread, on a clone that the event loop keeps alive. Returns the
 * first error from `each`, or ERR_UNSUPPORTED if a record cannot be encoded. */
enum err image_write(const struct image *image, image_put_fn *each, void *ctx);
/* Sets the offset, epoch and timestamp of the last log record that the image covers. Call it after
 * applying a snapshot's records. */
void image_set_position(struct image *image, int64_t offset, int32_t epoch, int64_t timestamp_ms);
/* Replaces the contents of `to` with those of `from`, and frees `from`. The pointer `to` stays
 * valid. */
void image_replace(struct image *to, struct image *from);

/* These return the RegisterBrokerRecord and PartitionRecord versions for the image's
 * metadata.version. PartitionChangeRecord has the same version as PartitionRecord. */
int16_t image_broker_record_version(const struct image *image);
int16_t image_partition_record_version(const struct image *image);

/* Updates and frees images in slices, so that a large change does not hold the event
 * loop. A slice is measured in items, which take a few microseconds each: a small record, an
 * element of a request or a partition. Its size is the setting metadata.slice.max.items. */

/* Returns the number of items that an object of this size counts as. */
static inline int64_t image_slice_items(size_t size_bytes)
{
    return 1 + (int64_t)(size_bytes / 256);
}

/* A position in a sequence of batches. The caller sets `in`, keeps its bytes alive, and zeroes the
 * other fields. */
struct image_batch_reader {
    struct wire_in in; /* The batches after the current one. */
    bool has_batch;
    int32_t next_record;
    struct image_batch {
        int64_t base_offset;
        int32_t epoch;
        int16_t attributes;
        int32_t last_delta;
        int64_t base_timestamp_ms;
        int64_t max_timestamp_ms;
        int32_t count;
        struct wire_in records;
    } batch;
};

/* Like image_apply_batches(), but stops once it has used up *items_left. The image is of no use to
 * others until the reader is at the end. */
enum err image_apply_slice(struct image *image, struct image_delta *delta,
                           struct image_batch_reader *reader, int64_t *items_left,
                           struct err_text *text);
bool image_batch_reader_at_end(const struct image_batch_reader *reader);

/* Frees the image, which may be NULL, in slices. Returns true once it is freed. Until then, it may
 * only be passed to this function or to image_free(). */
bool image_free_slice(struct image *image, int64_t *items_left);
