#include "console/core/snapshot/field_value.h"

#include "console/core/snapshot/freshness.h"

static struct field_value read_member(const struct field *f, const struct field_source *at)
{
    const void *member = (const char *)at->item + f->offset;
    if (f->kind == FIELD_LIST) {
        int count = 0;
        memcpy(&count, (const char *)at->item + f->count_offset, sizeof count);
        return value_list(*(const void *const *)member, count);
    }
    if (f->of != NULL) {
        return value_object(f->kind == FIELD_STRUCT ? member : *(const void *const *)member);
    }
    if (f->unit == UNIT_UUID) {
        char *text = arena_alloc(at->arena, UUID_TEXT_BYTES);
        return value_text(uuid_is_zero(member) ? NULL : uuid_format(member, text));
    }
    return f->unit < UNIT_FLAG ? value_text(*(const char *const *)member)
                               : value_number(field_get_number(f, member));
}

struct field_value field_read(const struct field *f, const struct field_source *at)
{
    if (at->item == NULL) {
        return value_number(MODEL_NONE);
    }
    struct field_value value = f->get != NULL ? f->get(at) : read_member(f, at);
    if (f->unit == UNIT_BROKER && value.number == MODEL_NO_BROKER) {
        value.number = MODEL_UNKNOWN;
    }
    return value;
}

const struct field *field_find(const struct field_table *t, const char *key)
{
    for (const struct field *f = t->rows; f->kind != FIELD_END; f++) {
        if (f->key != NULL && strcmp(f->key, key) == 0) {
            return f;
        }
    }
    UNREACHABLE("the table has no field with this key");
}

const char *field_json_key(const struct field *f, const struct field *outer)
{
    if (f->description == NULL) {
        return NULL;
    }
    if (outer == NULL || outer->unit != UNIT_SECTION) {
        return strchr(f->key, '.') == NULL ? f->key : NULL;
    }
    size_t size = strlen(outer->key);
    return strncmp(f->key, outer->key, size) == 0 && f->key[size] == '.' ? f->key + size + 1 : NULL;
}

struct field_value value_number(int64_t number)
{
    return (struct field_value){.number = number};
}

struct field_value value_text(const char *text)
{
    return (struct field_value){text != NULL ? 0 : MODEL_UNKNOWN, .text = text};
}

struct field_value value_sum(int64_t sum, bool is_complete)
{
    return (struct field_value){sum, .is_lower_bound = !is_complete};
}

struct field_value value_object(const void *item)
{
    return value_list(item, item != NULL ? 1 : MODEL_NONE);
}

struct field_value value_list(const void *items, int64_t count)
{
    return (struct field_value){count, .items = items};
}

struct field_value value_read_at(struct field_value value, const struct model *m, int64_t read_ms)
{
    if (model_known(value.number) && model_is_stale(m, read_ms)) {
        value.stale_ms = model_age_ms(m, read_ms);
    }
    return value;
}

struct field_value value_sampled_at(int64_t number, const struct model *m, int64_t read_ms)
{
    return value_read_at(value_number(number), m, model_sample_is_stale(m, read_ms) ? read_ms : 0);
}

static void combine(struct field_value *total, const struct field_value *part, int64_t number)
{
    if (total->number == MODEL_NONE) {
        *total = *part;
    } else if (part->number != MODEL_NONE) {
        total->is_lower_bound = !value_is_complete(*total) || !value_is_complete(*part);
        total->is_estimate = total->is_estimate || part->is_estimate;
        total->stale_ms = MAX(total->stale_ms, part->stale_ms);
        total->number = number;
    }
}

void value_add(struct field_value *total, struct field_value part)
{
    combine(total, &part, model_sum(total->number, part.number));
}

void value_raise(struct field_value *maximum, struct field_value part)
{
    combine(maximum, &part, MAX(maximum->number, part.number));
}

bool value_is_complete(struct field_value value)
{
    return model_known(value.number) && !value.is_lower_bound;
}

int64_t value_unmarked(struct field_value value)
{
    return value.number == 0 && value.is_lower_bound ? MODEL_UNKNOWN : value.number;
}

struct field_entry *value_append(struct arena *arena, struct field_value *list)
{
    struct field_entry *entry = ARENA_PUSH(arena, list->entries, list->number);
    entry->number = MODEL_NONE;
    return entry;
}
