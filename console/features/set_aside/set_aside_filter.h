/* The arguments with which a command selects set-aside items. */
#pragma once

#include "console/core/snapshot/storage/set_aside_report.h"

/* Selects the items that have one of the ids, if any are given, and meet every condition. */
struct set_aside_filter {
    const char **ids;
    int id_count;
    const char *topic; /* Or NULL. */
    int32_t broker;    /* Or MODEL_NO_BROKER. */
};

/* Parses the words ID, topic=TOPIC and broker=BROKER into `arena`, or returns false and sets
 * `text`. */
bool set_aside_filter_parse(struct set_aside_filter *f, const char *const words[], int count,
                            struct arena *arena, struct err_text *text);
bool set_aside_filter_matches(const struct set_aside_filter *f, const struct set_aside_entry *item);
/* Returns the only selected item with this id, which `m` owns, or NULL with a message. */
const struct set_aside_entry *set_aside_filter_find(const struct set_aside_filter *f,
                                                    const struct model *m, const char *id,
                                                    struct err_text *text);
