/* Applies responses about groups to the model, in steps that all group types share. */
#pragma once

#include "common/wire/messages/describe_statistics.h"
#include "console/core/snapshot/model.h"

/* The most that a partition of a group takes: its assignment, and its offset entry. */
enum { GROUP_PARTITION_BYTES = sizeof(struct model_assigned) + sizeof(struct model_offset) };

/* Records the outcome of describing a group with `api`, and forgets its members. Returns the group,
 * or NULL if it is unknown or the response has an error. */
struct model_group *group_update_begin(struct model *draft, const char *api, struct wire_str name,
                                       enum kafka_error error_code, int64_t now_ms);
/* Estimates the memory for one group of a response, whose schema is `message`. */
size_t group_update_estimate(const struct wire_message *message, const void *response,
                             int32_t index);
/* Returns true if the group may add `size` bytes. Otherwise it gets an error and no members. */
bool group_update_admit(struct model *draft, struct model_group *g, size_t size);
/* Rebuilds g->offsets with one entry per partition that has a committed offset or is assigned. */
void group_update_merge(struct model *draft, struct model_group *g);

/* Returns a topic's name for use in the snapshot, or NULL if no topic can have it. */
const char *group_update_topic(struct model *draft, struct wire_str name);
/* Returns a copy in the snapshot. A null string becomes "". */
const char *group_update_text(struct model *draft, struct wire_str s);

/* Applies the groups of one page, and adds the new ones. ListGroups removes the deleted ones. */
void apply_group_statistics(struct model *draft, int32_t broker,
                            const struct describe_statistics_response *r, int64_t now_ms);
