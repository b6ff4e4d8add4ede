/* The internal representation of the metadata image.
 *
 * `topics` maps a topic id to its node and `names` maps a name to the id, so each topic is stored
 * once. Every node embeds its public struct as `pub` and owns the strings and arrays that it points
 * to. Partitions are immutable: a change replaces the entry in the topic's array. */
#pragma once

#include "broker/metadata/security_entries.h"
#include "broker/metadata/stored_tables.h"

struct topic_node {
    struct pmap_value value;
    struct image_topic pub;
    /* a non-const pointer to the same array as pub.partitions */
    const struct image_partition **partitions;
    size_t capacity;
};

struct name_node {
    struct pmap_value value;
    struct uuid id;
};

struct broker_node {
    struct pmap_value value;
    struct image_broker pub;
    struct arena arena;
};

struct controller_node {
    struct pmap_value value;
    struct image_controller pub;
    struct arena arena;
};

struct configs_node {
    struct pmap_value value;
    struct image_configs pub;
    struct image_config *items; /* a non-const pointer to the same array as pub.items */
    size_t capacity;
};

struct feature_node {
    struct pmap_value value;
    struct image_feature pub;
};

/* A record that is buffered until its metadata transaction ends. */
struct pending_record {
    struct buf *record;
    int64_t offset;
    int32_t epoch;
    int64_t timestamp_ms;
};

struct image {
    struct pmap topics;
    struct pmap names;
    struct pmap collisions; /* see topic_collisions.c */
    struct pmap brokers;
    struct pmap controllers;
    struct pmap configs;
    struct pmap features;
    struct pmap entries[IMAGE_ENTRY_KINDS];
    struct pmap acls_by_resource;           /* the same values as entries[IMAGE_ACL] */
    struct pmap tables[STORED_TABLE_COUNT]; /* the readable rows */
    struct pmap unreadable_rows[STORED_TABLE_COUNT];
    struct pmap broker_index;  /* maps brokers to partitions; see partitions_by_broker.c */
    struct pmap replica_bytes; /* by broker; see topic_memory.c */
    int64_t topic_metadata_bytes;
    int64_t next_producer_id;
    size_t partition_count;
    int32_t replica_count_bound;
    size_t group_config_bytes;
    int64_t offset;
    int32_t epoch;
    int64_t timestamp_ms;
    bool in_transaction;
    struct pending_record *pending;
    size_t pending_count;
    size_t pending_capacity;
};

/* The context for applying one record. */
struct apply_ctx {
    struct image *image;
    struct image_delta *delta; /* collects the changes to the image; may be NULL */
    struct arena *arena;       /* holds the decoded record */
    struct err_text *text;
    struct wire_bytes record; /* the framed record */
};

struct id_key {
    uint8_t bytes[4];
};
struct id_key id_key_of(int32_t id);
#define KEY_ID(id)     ((struct pmap_key){id_key_of(id).bytes, 4})
#define KEY_UUID(u)    ((struct pmap_key){(u)->bytes, 16})
#define KEY_TEXT(s, n) ((struct pmap_key){(s), (n)})
/* Builds the map key of a config resource in `scratch`, which the caller frees. */
struct pmap_key configs_key(enum image_resource type, const char *name, size_t size,
                            struct bytes *scratch);

#define NODE_OF(value_ptr, type) CONTAINER_OF((value_ptr), struct type, value)
/* Frees a node that owns no other memory. As in every node, `value` must be its first member. */
void plain_node_free(struct pmap_value *value);
/* Iterates over the `pub` members of the nodes in a map. */
#define ITERATOR_OF(map, from, type)                                                               \
    ((struct image_iterator){pmap_iterate(map, from), .item_offset = offsetof(struct type, pub)})

/* Returns a deep copy of the partition, with a reference count of 1. */
const struct image_partition *partition_new(const struct image_partition *source);
bool partition_equal(const struct image_partition *a, const struct image_partition *b);

struct topic_node *topic_new(const char *name, size_t size, const struct uuid *id);
struct pmap_value *name_new(const struct uuid *id);
/* Returns the topic's node for modification, copying it first if another image shares it. Returns
 * NULL if the topic does not exist. */
struct topic_node *topic_unshare(struct image *image, const struct uuid *id);
/* Stores the partition in the topic, growing its array if needed. Takes over the caller's
 * reference. */
void topic_set_partition(struct image *image, struct topic_node *topic,
                         const struct image_partition *partition);

/* Updates the broker index when a partition is created (`before` is NULL), changed or deleted
 * (`after` is NULL). */
void broker_index_update(struct image *image, const struct uuid *topic_id,
                         const struct image_partition *before, const struct image_partition *after);

struct configs_node *configs_new(enum image_resource type, const char *name, size_t size);
struct configs_node *configs_unshare(struct image *image, enum image_resource type,
                                     const char *name, size_t size);
/* Returns the index of `key`, or its insertion point if it is absent. */
int32_t configs_find(const struct image_configs *configs, const char *key, size_t size,
                     bool *found);
void configs_set(struct configs_node *node, const char *key, size_t key_size, const char *value,
                 size_t value_size);
void configs_unset(struct configs_node *node, const char *key, size_t key_size);
bool configs_remove(struct image *image, enum image_resource type, const char *name, size_t size);

struct broker_node *broker_new(void);
struct controller_node *controller_new_node(void);
struct feature_node *feature_new(const char *name, size_t size, int16_t level);

/* Returns the image's entry with the same kind and identifying fields as `like`, or NULL. */
const struct image_entry *entry_find(const struct image *image, const struct image_entry *like);

/* These functions add a change to `delta`. They do nothing if `delta` is NULL. */

void delta_topic_created(struct image_delta *delta, const struct uuid *id, const char *name);
void delta_topic_deleted(struct image_delta *delta, const struct image_topic *deleted);
void delta_partition(struct image_delta *delta, const struct uuid *id, const char *name,
                     int32_t partition);
void delta_broker(struct image_delta *delta, int32_t id);
void delta_configs(struct image_delta *delta, enum image_resource type, const char *name);
void delta_entry(struct image_delta *delta, const struct image_entry *before,
                 const struct image_entry *after);

/* One handler per record type. `msg` points to the decoded record. */

enum err apply_topic(struct apply_ctx *ctx, const void *msg);
enum err apply_remove_topic(struct apply_ctx *ctx, const void *msg);
enum err apply_partition(struct apply_ctx *ctx, const void *msg);
enum err apply_partition_change(struct apply_ctx *ctx, const void *msg);
enum err apply_clear_elr(struct apply_ctx *ctx, const void *msg);
enum err apply_register_broker(struct apply_ctx *ctx, const void *msg);
enum err apply_unregister_broker(struct apply_ctx *ctx, const void *msg);
enum err apply_fence_broker(struct apply_ctx *ctx, const void *msg);
enum err apply_unfence_broker(struct apply_ctx *ctx, const void *msg);
enum err apply_broker_registration_change(struct apply_ctx *ctx, const void *msg);
enum err apply_unregister_controller(struct apply_ctx *ctx, const void *msg);
enum err apply_register_controller(struct apply_ctx *ctx, const void *msg);
enum err apply_config(struct apply_ctx *ctx, const void *msg);
enum err apply_feature_level(struct apply_ctx *ctx, const void *msg);
enum err apply_producer_ids(struct apply_ctx *ctx, const void *msg);
enum err apply_scram(struct apply_ctx *ctx, const void *msg);
enum err apply_client_quota(struct apply_ctx *ctx, const void *msg);
enum err apply_acl(struct apply_ctx *ctx, const void *msg);
enum err apply_remove_acl(struct apply_ctx *ctx, const void *msg);
enum err apply_remove_scram(struct apply_ctx *ctx, const void *msg);
enum err apply_token(struct apply_ctx *ctx, const void *msg);
enum err apply_remove_token(struct apply_ctx *ctx, const void *msg);
