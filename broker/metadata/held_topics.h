/* Deleted topics whose data is held, so that the deletion can be undone.
 *
 * STORED_HELD_TOPICS has a struct held_topic for each topic id, and STORED_HELD_PARTS has its
 * struct held_topic_state in pieces. STORED_UNDELETED has the first leader epoch of each live topic
 * that was undeleted or adopted. An undelete under another name moves the struct held_topic to
 * STORED_FORMER_NAMES, where it stays while the topic is live, held or backed up. The indexes there
 * count from 0, oldest first. Threading is as in image.h. */
#pragma once

#include "broker/metadata/stored_tables.h"
#include "common/wire/messages/held_topic.h"

/* A reserved log directory id (see DIRECTORY_LOST): the topic was undeleted, and the broker has not
 * confirmed that it still has the replica. It counts as offline. */
enum { DIRECTORY_HELD = 99 };
bool held_directory_is_unconfirmed(const struct uuid *directory);

/* The number of parts after which a heartbeat checks no further topic. */
enum { HELD_REPORT_PARTS = 256 };

/* Returns true if the topic is deleted but may return with the same id. `image` may be NULL. */
bool held_topic_exists(const struct image *image, const struct uuid *id);

/* Compares two struct held_topic for qsort(). The latest deletion comes first. */
int held_topic_compare_age(const void *a, const void *b);

/* These decode into `arena`, and return false if a row is missing or unreadable. */
bool held_topic_get(const struct image *image, const struct uuid *id, struct arena *arena,
                    struct held_topic *topic);
bool held_topic_get_state(const struct image *image, const struct held_topic *topic,
                          struct arena *arena, struct held_topic_state *state);

/* Adds the records that store the topic, and sets topic->part_count.
 * Returns false and adds nothing if that would exceed `parts_max`. */
bool held_topic_put(struct record_list *records, struct held_topic *topic,
                    const struct held_topic_state *state, int64_t parts_max);
void held_topic_remove(struct record_list *records, const struct held_topic *topic);

/* Returns true if a live topic was deleted and then undeleted. `image` may be NULL. */
bool held_topic_was_undeleted(const struct image *image, const struct uuid *id);
/* Returns true if a live topic was adopted or undeleted after it had this leader epoch. */
bool held_topic_was_adopted_after(const struct image *image, const struct uuid *id, int32_t epoch);
/* Returns true if the topic is neither live, held nor purged, so that it could be adopted. */
bool held_topic_is_unknown(const struct image *image, const struct uuid *id);
/* Returns true if an operator has purged the topic, so that any copy of it is to be erased. */
bool held_topic_was_purged(const struct image *image, const struct uuid *id);
/* Returns true if a live or held topic has ever had another name. `image` may be NULL. */
bool held_topic_was_renamed(const struct image *image, const struct uuid *id);
/* Returns the name with which such a topic was created, in `arena`, or else `name`. */
const char *held_topic_first_name(const struct image *image, const struct uuid *id,
                                  const char *name, struct arena *arena);

/* Returns deleted.topic.retention.ms for a cluster that does not set it. */
int64_t held_topic_default_retention_ms(const struct image *image);
