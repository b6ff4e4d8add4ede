/* Finds the objects that have changed since a reader's last pass. Event-loop thread only.
 *
 * Each object has a slot, which holds the table's clock as of its last change. The clock advances
 * when a pass begins. A reader keeps its own position, so the table has no state per reader.
 *
 * A pass visits the slots in order and skips unchanged blocks of them. It therefore ends however
 * fast the objects change, and it visits every object that changed before it began. */
#pragma once

#include "common/base/prelude.h"

enum {
    CHANGE_BLOCK_SLOTS = 64,
    CHANGE_SLOT_BYTES = 24 /* The average memory of a slot, including spare capacity. */
};

struct change_table {
    int64_t clock; /* Positive. Owners may store it to date the parts of an object. */
    int32_t count; /* All slots are below this. */
    /* The remaining fields are private. */
    int64_t complete_since; /* A reader whose last pass is older must list everything again. */
    void **objects;
    int64_t *changed_at; /* In a free slot, -2 minus the next free slot. */
    int64_t *block_changed_at;
    int32_t capacity;
    int32_t first_free; /* -1 if none. */
};

/* A reader's position. A zeroed cursor lists everything. Any values are safe to pass. */
struct change_cursor {
    int64_t since;   /* Changes up to this clock value have been read. */
    int64_t started; /* The clock when the current pass began, or 0 between passes. */
    int32_t next_slot;
};

void change_table_init(struct change_table *table);
void change_table_free(struct change_table *table);
/* Returns the object's slot, which counts as changed. */
int32_t change_table_add(struct change_table *table, void *object);
/* Frees a slot. Readers are not told. */
void change_table_remove(struct change_table *table, int32_t slot);
/* Returns NULL for a free slot. */
void *change_table_at(const struct change_table *table, int32_t slot);

static inline void change_table_mark(struct change_table *table, int32_t slot)
{
    table->changed_at[slot] = table->clock;
    table->block_changed_at[(uint32_t)slot / CHANGE_BLOCK_SLOTS] = table->clock;
}

/* Makes the readers that have not seen the changes at `clock` list everything in their next pass.
 */
void change_table_invalidate(struct change_table *table, int64_t clock);

/* Begins a pass, and returns true, unless one is in progress. The pass lists everything if
 * cursor->since is then 0. */
bool change_table_begin(struct change_table *table, struct change_cursor *cursor);
/* Returns the next changed object of the pass, or ends the pass and returns NULL. */
void *change_table_next(const struct change_table *table, struct change_cursor *cursor);
