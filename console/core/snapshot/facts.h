/* The facts that a feature adds to every snapshot.
 *
 * The cluster, each broker's status, and each topic, partition and group have room for the members
 * of features. A feature declares its members as a struct with a STORED_STRUCT. At the start, the
 * table's rows join those of the object, so they are initialized, copied, recorded, redacted and
 * printed like the object's own. A console without the feature skips their tags in a recording.
 *
 * The rows share their tags with the object and with all other features, and a tag that is used
 * twice stops the console at its start. A row follows the object's own rows in JSON and CSV, unless
 * it has `.after`. Its getter receives the object, and not the feature's struct, so a feature that
 * only adds computed output gives a plain TABLE of the object. */
#pragma once

#include "console/core/snapshot/fields.h"
#include "console/core/snapshot/parts.h"

struct comparison;

/* Each member may be NULL. */
struct feature_facts {
    struct field_table *cluster; /* Of struct model. */
    struct field_table *broker;  /* Of struct broker_status. */
    struct field_table *topic;
    struct field_table *partition;
    struct field_table *group;
    const struct part_info *parts; /* The last has no required_acls. */

    /* Sorts the lists that lookups search. A recording or a redaction can have any order. */
    void (*sort)(struct model *draft);
    /* Computes what follows from the other facts, after the core has derived its own. */
    void (*derive)(struct model *draft);
    /* Calls events_add() for each change between two polls (core/model/change_events.h). */
    void (*compare)(struct comparison *c, const struct model *before, const struct model *after);
};

/* Adds the features' rows to the core's tables. Call this once, after feature_install(). */
void facts_install();

/* Returns the struct that `facts` describes within `object`, which owns it. Only the object of a
 * draft may be written. */
static inline void *facts_of(const struct field_table *facts, const void *object)
{
    return (void *)((uintptr_t)object + facts->offset_in_object);
}
