#include "common/base/config.h"

enum { SCOPED_MAX = 1024 }; /* limit on listener-prefixed settings, which are searched linearly */

struct layer {
    char *text; /* the dynamic config value as text, or NULL if none is set at this level */
    struct setting_value value;
};

struct slot {
    const struct setting_def *def;
    char *scoped_name; /* the full name of a per-listener setting, otherwise NULL */
    char *text;        /* the configured value, or NULL if the default applies */
    char *origin;      /* where the value was set; NULL for the default */
    enum setting_source source;
    bool has_value;
    struct setting_value value;
    struct layer layers[SETTING_LAYERS];
};

struct settings {
    const struct settings_table *table;
    struct slot *slots; /* one per defined setting, then one per listener-prefixed setting in use */
    size_t count;
    size_t capacity;
};

struct settings *settings_new(const struct settings_table *table)
{
    struct settings *s = MEM_NEW(struct settings, .table = table);
    s->count = s->capacity = settings_table_count(table);
    s->slots = mem_array(s->count, sizeof *s->slots);
    for (size_t i = 0; i < s->count; i++) {
        const struct setting_def *def = settings_table_at(table, i);
        s->slots[i].def = def;
        if (def->default_text != NULL) {
            enum err error = setting_parse(def, def->default_text, &s->slots[i].value, NULL);
            ASSERT(error == ERR_NONE);
            s->slots[i].has_value = true;
        }
    }
    return s;
}

void settings_free(struct settings *s)
{
    if (s == NULL) {
        return;
    }
    for (size_t i = 0; i < s->count; i++) {
        setting_value_free(&s->slots[i].value);
        mem_free(s->slots[i].text);
        mem_free(s->slots[i].origin);
        mem_free(s->slots[i].scoped_name);
        for (size_t k = 0; k < SETTING_LAYERS; k++) {
            setting_value_free(&s->slots[i].layers[k].value);
            mem_free(s->slots[i].layers[k].text);
        }
    }
    mem_free(s->slots);
    mem_free(s);
}

const struct settings_table *settings_table_of(const struct settings *s)
{
    return s->table;
}

static bool find_slot(const struct settings *s, const char *name, size_t *index)
{
    if (settings_table_index_of(s->table, name, index)) {
        return true;
    }
    for (*index = settings_table_count(s->table); *index < s->count; ++*index) {
        if (strcmp(s->slots[*index].scoped_name, name) == 0) {
            return true;
        }
    }
    return false;
}

/* Finds the entry for the setting `name` and stores its position in *index. An entry is created the
 * first time that a per-listener name is used. If `value` is not NULL, it is parsed into *parsed.
 * Nothing changes on error. */
static enum err prepare_slot(struct settings *s, const char *name, const char *value, size_t *index,
                             struct setting_value *parsed, struct err_text *text)
{
    const struct setting_def *def = settings_table_resolve(s->table, name);
    if (def == NULL) {
        const char *nearest = settings_table_nearest(s->table, name);
        size_t word = strcspn(name, " \t");
        if (name[word] != '\0') {
            /* The rest is probably the value, which may be a password. */
            err_set(text, "expected '=' after '%.*s'", (int)word, name);
        } else if (nearest != NULL) {
            err_set(text, "unknown setting '%.100s': did you mean '%s'?", name, nearest);
        } else {
            err_set(text, "unknown setting '%.100s': no setting has a similar name", name);
        }
        return ERR_NOT_FOUND;
    }
    bool exists = find_slot(s, name, index);
    if (!exists && s->count - settings_table_count(s->table) >= SCOPED_MAX) {
        err_set(text,
                "%.100s: more than %d settings have a prefix such as listener.name.NAME; remove "
                "some of them",
                name, SCOPED_MAX);
        return ERR_INVALID;
    }
    enum err error = value != NULL ? setting_parse(def, value, parsed, text) : ERR_NONE;
    if (error == ERR_NONE && !exists) {
        *index = s->count;
        *MEM_PUSH(s->slots, s->count, s->capacity) =
            (struct slot){.def = def, .scoped_name = mem_strdup(name)};
    }
    return error;
}

enum err settings_set(struct settings *s, const char *name, const char *value,
                      enum setting_source source, const char *origin, struct err_text *text)
{
    size_t index;
    struct setting_value parsed = {0};
    enum err error = prepare_slot(s, name, value, &index, &parsed, text);
    if (error != ERR_NONE) {
        err_wrap(text, "%s", origin);
        return error;
    }
    struct slot *slot = &s->slots[index];
    setting_value_free(&slot->value);
    mem_free(slot->text);
    mem_free(slot->origin);
    slot->text = mem_strdup(value);
    slot->origin = mem_strdup(origin);
    slot->source = source;
    slot->has_value = true;
    slot->value = parsed;
    return ERR_NONE;
}

/* Returns the dynamic config value with the highest precedence (per-broker, then cluster-wide), or
 * NULL if the setting has no dynamic value. */
static const struct layer *top_layer(const struct slot *slot)
{
    for (int i = SETTING_LAYERS - 1; i >= 0; i--) {
        if (slot->layers[i].text != NULL) {
            return &slot->layers[i];
        }
    }
    return NULL;
}

enum err settings_override(struct settings *s, const char *name, enum setting_layer layer,
                           const char *value, struct err_text *text)
{
    ASSERT(layer < SETTING_LAYERS);
    size_t index;
    struct layer next = {0};
    RETURN_IF_ERROR(prepare_slot(s, name, value, &index, &next.value, text));
    next.text = value != NULL ? mem_strdup(value) : NULL;
    struct slot *slot = &s->slots[index];
    setting_value_free(&slot->layers[layer].value);
    mem_free(slot->layers[layer].text);
    slot->layers[layer] = next;
    if (slot->scoped_name != NULL && slot->text == NULL && top_layer(slot) == NULL) {
        mem_free(slot->scoped_name);
        *slot = s->slots[--s->count];
    }
    return ERR_NONE;
}

static const struct slot *checked_slot(const struct settings *s, const char *name, unsigned types)
{
    size_t index;
    bool known = find_slot(s, name, &index);
    ASSERT(known);
    ASSERT((types >> s->slots[index].def->type) & 1U);
    return &s->slots[index];
}

/* Returns the effective value, or NULL if the setting has none. */
static const struct setting_value *effective_value(const struct settings *s, const char *name,
                                                   unsigned types)
{
    const struct slot *slot = checked_slot(s, name, types);
    const struct layer *layer = top_layer(slot);
    return layer != NULL ? &layer->value : slot->has_value ? &slot->value : NULL;
}

#define TYPE(t) (1U << (t))

bool settings_bool(const struct settings *s, const char *name)
{
    const struct setting_value *value = effective_value(s, name, TYPE(SETTING_BOOL));
    ASSERT(value != NULL);
    return value->flag;
}

int32_t settings_int(const struct settings *s, const char *name)
{
    const struct setting_value *value =
        effective_value(s, name, TYPE(SETTING_INT) | TYPE(SETTING_SHORT));
    ASSERT(value != NULL);
    return (int32_t)value->number;
}

int64_t settings_long(const struct settings *s, const char *name)
{
    const struct setting_value *value =
        effective_value(s, name, TYPE(SETTING_INT) | TYPE(SETTING_SHORT) | TYPE(SETTING_LONG));
    ASSERT(value != NULL);
    return value->number;
}

double settings_double(const struct settings *s, const char *name)
{
    const struct setting_value *value = effective_value(s, name, TYPE(SETTING_DOUBLE));
    ASSERT(value != NULL);
    return value->real;
}

const char *settings_string(const struct settings *s, const char *name)
{
    const struct setting_value *value = effective_value(
        s, name, TYPE(SETTING_STRING) | TYPE(SETTING_CLASS) | TYPE(SETTING_PASSWORD));
    return value != NULL ? value->string : NULL;
}

struct setting_list settings_list(const struct settings *s, const char *name)
{
    const struct setting_value *value = effective_value(s, name, TYPE(SETTING_LIST));
    return value != NULL ? value->list : (struct setting_list){0};
}

bool settings_has_value(const struct settings *s, const char *name)
{
    return effective_value(s, name, ~0U) != NULL;
}

bool settings_is_set(const struct settings *s, const char *name)
{
    return checked_slot(s, name, ~0U)->source != SETTING_FROM_DEFAULT;
}

const char *settings_origin(const struct settings *s, const char *name)
{
    const struct slot *slot = checked_slot(s, name, ~0U);
    return slot->origin != NULL ? slot->origin : "default";
}

size_t settings_count(const struct settings *s)
{
    return s->count;
}

struct setting_info settings_info(const struct settings *s, size_t index)
{
    ASSERT(index < s->count);
    const struct slot *slot = &s->slots[index];
    const struct setting_def *def = slot->def;
    const char *text = slot->text != NULL ? slot->text : def->default_text;
    const struct layer *layer = top_layer(slot);
    return (struct setting_info){
        .name = slot->scoped_name != NULL ? slot->scoped_name : def->name,
        .def = def,
        .text = text,
        .layers = {slot->layers[SETTING_LAYER_CLUSTER].text,
                   slot->layers[SETTING_LAYER_BROKER].text},
        .effective_text = layer != NULL ? layer->text : text,
        .source = slot->source,
        .origin = slot->origin != NULL ? slot->origin : "default",
    };
}

bool settings_info_of(const struct settings *s, const char *name, struct setting_info *out)
{
    size_t index;
    if (!find_slot(s, name, &index)) {
        return false;
    }
    *out = settings_info(s, index);
    return true;
}
