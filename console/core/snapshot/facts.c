#include "console/core/snapshot/facts.h"

#include "console/core/feature.h"
#include "console/core/snapshot/field_value.h"

static size_t count_rows(const struct field_table *t)
{
    size_t count = 0;
    while (t->rows[count].kind != FIELD_END) {
        count++;
    }
    return count;
}

/* Returns the offset of `size` bytes within the object. If the assertion fails, enlarge the member
 * `facts` of the object, or keep the feature's members behind a pointer. */
static size_t take_room(struct field_table *object, size_t size)
{
    const struct field *room =
        ARRAY_FIND(f, object->rows, count_rows(object), f->kind == FIELD_FACTS);
    ASSERT(room != nullptr && object->used_room_bytes + size <= (size_t)room->size * room->length);
    size_t offset = room->offset + object->used_room_bytes;
    object->used_room_bytes += (size + FIELD_FACTS_ALIGNMENT - 1) & -(size_t)FIELD_FACTS_ALIGNMENT;
    return offset;
}

static void insert_row(struct field_table *object, struct field row)
{
    static struct arena arena; /* The tables last as long as the process. */
    size_t count = count_rows(object);
    size_t at =
        row.after == nullptr ? count : (size_t)(field_find(object, row.after) - object->rows) + 1;
    struct field *rows = arena_array(&arena, count + 2, sizeof *rows);
    memcpy(rows, object->rows, at * sizeof *rows);
    rows[at] = row;
    memcpy(rows + at + 1, object->rows + at, (count - at) * sizeof *rows);
    object->rows = rows;
}

static void add_facts(struct field_table *object, struct field_table *facts)
{
    if (facts == nullptr) {
        return;
    }
    ASSERT(!object->is_prepared);
    size_t count = count_rows(facts);
    facts->offset_in_object = facts->is_stored ? take_room(object, facts->size) : 0;
    FOR_EACH(f, facts->rows, count) {
        struct field row = *f;
        row.offset += (uint16_t)facts->offset_in_object;
        row.count_offset += (uint16_t)facts->offset_in_object;
        insert_row(object, row);
    }
}

void facts_install()
{
    FEATURES_EACH(facts, facts) {
        add_facts(&model_fields, facts->cluster);
        add_facts(&broker_status_fields, facts->broker);
        add_facts(&topic_fields, facts->topic);
        add_facts(&partition_fields, facts->partition);
        add_facts(&group_fields, facts->group);
    }
}
