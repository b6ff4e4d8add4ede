#include "broker/config/topic/topic_settings.h"

#define ANY_VALUE              .def.unit = ""
#define CHOICES(text)          .def.unit = "", .def.choices = (text)
#define RANGE(low, high, text) .def.unit = (text), .def.min = (low), .def.max = (high)
#define REAL_RANGE(low, high, text)                                                                \
    .def.unit = (text), .def.double_min = (low), .def.double_max = (high)
#define DOC(text)           .def.doc = (text)
#define SYNONYMS(...)       .synonyms = {__VA_ARGS__, NULL}
#define BROKER_DOC(text)    .broker_doc = (text)
#define HAS_BROKER_ROW      .has_broker_row = true
#define IF_UNREADABLE(text) .if_unreadable = (text)
#define FLAGS(bits)         .def.flags = (bits)
#define EFFECT(level)       .def.effect = EFFECT_##level

#define ROW(kind, key, text, ...)                                                                  \
    {.def.type = SETTING_##kind, .def.name = (key), .def.default_text = (text), __VA_ARGS__},
#define ROW_WITH_FIELD(kind, field, ...)                                                           \
    ROW(kind, __VA_ARGS__, .has_field = true,                                                      \
        .field_offset = offsetof(struct topic_settings, field))

const struct topic_setting_row topic_setting_rows[] = {TOPIC_SETTING_TABLE(ROW_WITH_FIELD, ROW)};
const size_t topic_setting_count = ARRAY_LENGTH(topic_setting_rows);

/* Returns the position of `item` among the choices "a|b" of `def`. The item must be one of them. */
static int32_t choice_index(const struct setting_def *def, const char *item)
{
    ASSERT(def->choices != NULL);
    const char *choice = def->choices;
    for (int32_t index = 0;; index++) {
        size_t size = strcspn(choice, "|");
        if (size == strlen(item) && strncmp(choice, item, size) == 0) {
            return index;
        }
        ASSERT(choice[size] == '|');
        choice += size + 1;
    }
}

static int32_t choice_bits(const struct setting_def *def, struct setting_list list)
{
    int32_t bits = 0;
    for (size_t i = 0; i < list.count; i++) {
        bits |= 1 << choice_index(def, list.items[i]);
    }
    return bits;
}

bool topic_settings_set(struct topic_settings *settings, const struct topic_setting_row *row,
                        const char *text)
{
    ASSERT(row->has_field);
    const struct setting_def *def = &row->def;
    struct setting_value value;
    if (text == NULL || setting_parse(def, text, &value, NULL) != ERR_NONE) {
        return false;
    }
    void *field = (char *)settings + row->field_offset;
    if (def->type == SETTING_BOOL) {
        *(TOPIC_FIELD_BOOL *)field = value.flag;
    } else if (def->type == SETTING_INT) {
        *(TOPIC_FIELD_INT *)field = (int32_t)value.number;
    } else if (def->type == SETTING_LONG) {
        *(TOPIC_FIELD_LONG *)field = value.number;
    } else if (def->type == SETTING_DOUBLE) {
        *(TOPIC_FIELD_DOUBLE *)field = value.real;
    } else if (def->type == SETTING_STRING) {
        *(TOPIC_FIELD_STRING *)field = choice_index(def, value.string);
    } else {
        *(TOPIC_FIELD_LIST *)field = choice_bits(def, value.list);
    }
    setting_value_free(&value);
    return true;
}

struct topic_settings topic_settings_default(void)
{
    struct topic_settings settings = {0};
    FOR_EACH(row, topic_setting_rows, topic_setting_count) {
        if (row->has_field && row->def.default_text != NULL) {
            bool is_valid = topic_settings_set(&settings, row, row->def.default_text);
            ASSERT(is_valid);
        }
    }
    return settings;
}
