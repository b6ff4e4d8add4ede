#include "console/core/snapshot/fields.h"

char *field_items(const struct field *f, void *object, int *count)
{
    char *items = (char *)object + f->offset;
    *count = f->length;
    if (f->kind != FIELD_STRUCT) {
        items = *(char **)(void *)items;
        *count = items != NULL;
    }
    if (f->kind == FIELD_LIST && items != NULL) {
        memcpy(count, (char *)object + f->count_offset, sizeof *count);
    }
    return items;
}

void field_set_items(const struct field *f, void *object, void *items, int count)
{
    memcpy((char *)object + f->offset, &items, sizeof items);
    if (f->kind == FIELD_LIST) {
        memcpy((char *)object + f->count_offset, &count, sizeof count);
    }
}

void field_set_number(const struct field *f, void *at, int64_t value)
{
    if (f->size == sizeof(int64_t)) {
        *(int64_t *)at = value;
    } else if (f->size == sizeof(int32_t)) {
        *(int32_t *)at = (int32_t)value;
    } else if (f->size == sizeof(int16_t)) {
        *(int16_t *)at = (int16_t)value;
    } else {
        ASSERT(f->size == 1);
        *(uint8_t *)at = (uint8_t)value;
    }
}

static void prepare(struct field_table *t)
{
    for (const struct field *f = t->rows; f->kind != FIELD_END; f++) {
        if (f->kind == FIELD_DERIVED) {
            continue;
        }
        ASSERT(t->deep_row_count < FIELD_MAX_ROWS && f->tag < FIELD_MAX_ROWS);
        ASSERT(t->by_tag[f->tag] == NULL); /* Two rows have the same tag. */
        t->by_tag[f->tag] = f->tag != 0 ? f : NULL;
        t->max_tag = MAX(f->tag, t->max_tag);
        if (f->kind >= FIELD_LOCAL) {
            t->deep_rows[t->deep_row_count++] = f;
        }
        const void *child = f->of == NULL ? NULL : fields_initial(f->of);
        for (int i = 0; i < f->length; i++) {
            void *at = (char *)t->initial + f->offset + i * f->size;
            if (f->kind == FIELD_STRUCT && child != NULL) {
                memcpy(at, child, f->size);
            } else if (f->kind == FIELD_NAME) {
                *(const char **)at = "";
            } else if (f->initial != 0) {
                field_set_number(f, at, f->initial);
            }
        }
    }
    t->is_prepared = true;
}

const void *fields_initial(struct field_table *t)
{
    if (!t->is_prepared) {
        prepare(t);
    }
    return t->initial;
}

void *fields_new(struct arena *arena, struct field_table *t, int count)
{
    ASSERT(count >= 0);
    const void *initial = fields_initial(t);
    char *items = arena_array(arena, (size_t)count, t->size);
    for (int i = 0; i < count; i++) {
        memcpy(items + (size_t)i * t->size, initial, t->size);
    }
    return items;
}

struct copier {
    struct arena *arena;
    const char *topic; /* Lists are grouped by topic, so neighbours share one copy of its name. */
};

static const char *copy_text(struct copier *c, const struct field *f, const char *text)
{
    if (f->redaction != REDACT_TOPIC) {
        return arena_strdup(c->arena, text);
    }
    if (c->topic == NULL || strcmp(c->topic, text) != 0) {
        c->topic = arena_strdup(c->arena, text);
    }
    return c->topic;
}

static void copy_structs(struct copier *c, const struct field_table *t, char *items, int count);

static void copy_field(struct copier *c, const struct field *f, void *object)
{
    if (f->of == NULL) {
        const char **texts = (void *)((char *)object + f->offset);
        for (int i = 0; i < f->length; i++) {
            texts[i] = texts[i] == NULL ? NULL : copy_text(c, f, texts[i]);
        }
        return;
    }
    int count = 0;
    char *items = field_items(f, object, &count);
    if (f->kind != FIELD_STRUCT) {
        items = arena_dup(c->arena, items, (size_t)count * f->of->size);
        field_set_items(f, object, items, count);
    }
    copy_structs(c, f->of, items, count);
}

static void copy_structs(struct copier *c, const struct field_table *t, char *items, int count)
{
    for (char *object = items; count > 0; count--, object += t->size) {
        for (int row = 0; row < t->deep_row_count; row++) {
            const struct field *f = t->deep_rows[row];
            void *at = object + f->offset;
            if (f->kind == FIELD_LOCAL) {
                memcpy(at, (const char *)t->initial + f->offset, (size_t)f->size * f->length);
            } else if (f->kind == FIELD_STRUCT || f->length > 1 || *(void **)at != NULL) {
                copy_field(c, f, object);
            }
        }
    }
}

void fields_copy(struct arena *arena, struct field_table *t, void *object)
{
    fields_initial(t);
    copy_structs(&(struct copier){.arena = arena}, t, object, 1);
}
