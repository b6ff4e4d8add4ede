/* The changes, mutes and notes that consoles have stored in the cluster, without their bodies.
 * common/wire/schema/list_shared_entries.msg explains the members.
 *
 * Other users wrote the texts, which must be sanitized for display. Times are the cluster's. */
#pragma once

#include "common/acl/acl.h"
#include "common/wire/shared_entries.h"
#include "console/base/text_format.h"
#include "console/core/snapshot/model.h"

/* The poller reads this many of the last changes, and all that are running. */
enum { SHARED_POLLED_CHANGES = 200 };

#define SHARED_UNSUPPORTED_TEXT "Apache Kafka and Barnabas 0.13.0 store no changes, mutes or notes"

struct shared_writer {
    const char *principal ROW(1, FIELD_NAME, HASHED("user"));
    const char *host ROW(2, FIELD_NAME, HASHED("host"));
    const char *login ROW(3, FIELD_NAME, HASHED("operator"));
    int64_t time_ms ROW(4, FIELD_QUANTITY);
};

/* At most one of the three names is set, so that each is redacted like its object. */
struct shared_object {
    enum acl_resource_type type ROW(1, FIELD_BOUNDED, .max = ACL_RESOURCE_TYPES - 1);
    const char *topic ROW(2, TOPIC);
    const char *group ROW(3, HASHED("group"));
    const char *other ROW(4, HASHED("object")); /* Of any other type, except the cluster. */
    int32_t broker ROW(5, MODEL_NO_BROKER);     /* For the cluster, the broker that is meant. */
    int32_t operations ROW(6);
};

struct shared_entry {
    const char *id ROW(1, FIELD_NAME, HASHED("entry"));
    enum shared_kind kind ROW(2, FIELD_BOUNDED, .max = SHARED_KIND_COUNT - 1);
    int64_t version ROW(3, FIELD_QUANTITY);
    enum shared_lease lease ROW(4, FIELD_BOUNDED, .max = SHARED_LEASE_LAPSED);
    struct shared_writer author ROW(5);
    struct shared_writer editor ROW(6);
    int64_t expires_ms ROW(7, FIELD_QUANTITY);
    const char *summary ROW(8, FIELD_NAME); /* It is "(redacted)" in a bundle. */
    struct shared_object *objects ROW(9, .max = SHARED_LISTED_OBJECTS_MAX);
    int object_count;
    int32_t omitted_objects ROW(10, FIELD_BOUNDED, .max = INT32_MAX);
};

struct shared_entries {
    bool is_read ROW(1); /* A broker has listed them. Apache Kafka and 0.13.0 never do. */
    bool is_off ROW(2);  /* Such a node is in the cluster, so nothing can be written. */
    int64_t version;
    const char *principal; /* The console's own, as the broker sees it, or NULL. Not recorded. */
    struct shared_entry *items ROW(3, .max = SHARED_ENTRIES_MAX); /* The last written first. */
    int count;
    int32_t omitted_changes ROW(4, FIELD_BOUNDED, .max = INT32_MAX);
};

/* Returns an empty list if the snapshot has none. */
const struct shared_entries *shared_entries_of(const struct model *m);
/* Returns NULL if the snapshot lacks the entry. */
const struct shared_entry *shared_entry_find(const struct model *m, const char *id);

/* Returns the newest mute or note of the object, or NULL. */
const struct shared_entry *shared_entry_find_latest(const struct model *m, enum shared_kind kind,
                                                    const struct shared_object *object);
/* Writes "muted by ana@10.0.0.5 at 03:42:10", or "note by ... at 03:42:10: TEXT". Returns `out`. */
char *shared_entry_text(const struct shared_entry *entry, int64_t now_ms, char out[TEXT_MAX]);

/* Borrows `name`, which for the cluster is "" or a broker's id. */
struct shared_object shared_object_of(enum acl_resource_type type, const char *name);
/* Returns true if the entry is of this kind, and `object` is its only object. */
bool shared_entry_is_about(const struct shared_entry *entry, enum shared_kind kind,
                           const struct shared_object *object);
/* Returns the name of a topic, a group or another resource, or "" for the cluster and a broker. */
const char *shared_object_name(const struct shared_object *object);
/* Writes "topic orders", "broker 2" or "the cluster", and returns `out`. */
char *shared_object_text(const struct shared_object *object, char out[TEXT_MAX]);
/* Writes "ana@10.0.0.5", followed by " as User:ops" if a principal has logged in. Returns `out`. */
char *shared_writer_text(const struct shared_writer *writer, char out[TEXT_MAX]);
