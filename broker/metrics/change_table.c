#include "broker/metrics/change_table.h"

void change_table_init(struct change_table *table)
{
    *table = (struct change_table){.clock = 1, .first_free = -1};
}

void change_table_free(struct change_table *table)
{
    mem_free(table->objects);
    mem_free(table->changed_at);
    mem_free(table->block_changed_at);
}

static void grow(struct change_table *table)
{
    ASSERT(table->capacity < INT32_MAX / 2);
    table->capacity = table->capacity > 0 ? 2 * table->capacity : CHANGE_BLOCK_SLOTS;
    size_t slots = (size_t)table->capacity;
    table->objects = mem_realloc(table->objects, slots * sizeof(void *));
    table->changed_at = mem_realloc(table->changed_at, slots * sizeof(int64_t));
    table->block_changed_at =
        mem_realloc(table->block_changed_at, slots / CHANGE_BLOCK_SLOTS * sizeof(int64_t));
}

int32_t change_table_add(struct change_table *table, void *object)
{
    ASSERT(object != NULL);
    int32_t slot = table->first_free;
    if (slot >= 0) {
        table->first_free = (int32_t)(-2 - table->changed_at[slot]);
    } else {
        if (table->count == table->capacity) {
            grow(table);
        }
        slot = table->count++;
    }
    table->objects[slot] = object;
    change_table_mark(table, slot);
    return slot;
}

void change_table_remove(struct change_table *table, int32_t slot)
{
    ASSERT(change_table_at(table, slot) != NULL && table->changed_at[slot] > 0);
    table->objects[slot] = NULL;
    table->changed_at[slot] = -2 - (int64_t)table->first_free;
    table->first_free = slot;
}

void *change_table_at(const struct change_table *table, int32_t slot)
{
    ASSERT(slot >= 0 && slot < table->count);
    return table->objects[slot];
}

void change_table_invalidate(struct change_table *table, int64_t clock)
{
    ASSERT(clock <= table->clock);
    table->complete_since = clock > table->complete_since ? clock : table->complete_since;
}

bool change_table_begin(struct change_table *table, struct change_cursor *cursor)
{
    if (cursor->since < 0 || cursor->since >= table->clock || cursor->started < 0 ||
        cursor->started >= table->clock || cursor->next_slot < 0) {
        *cursor = (struct change_cursor){0}; /* This table has not issued the cursor. */
    }
    if (cursor->started > 0) {
        return false;
    }
    cursor->since = cursor->since >= table->complete_since ? cursor->since : 0;
    cursor->started = table->clock++;
    cursor->next_slot = 0;
    return true;
}

void *change_table_next(const struct change_table *table, struct change_cursor *cursor)
{
    ASSERT(cursor->started > 0 && cursor->since >= 0 && cursor->next_slot >= 0);
    for (int32_t slot = cursor->next_slot; slot < table->count; slot++) {
        if (table->block_changed_at[slot / CHANGE_BLOCK_SLOTS] <= cursor->since) {
            slot |= CHANGE_BLOCK_SLOTS - 1;
        } else if (table->changed_at[slot] > cursor->since) {
            ASSERT(table->objects[slot] != NULL);
            cursor->next_slot = slot + 1;
            return table->objects[slot];
        }
    }
    *cursor = (struct change_cursor){.since = cursor->started};
    return NULL;
}
