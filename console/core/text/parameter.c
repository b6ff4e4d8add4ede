#include "console/core/text/parameter.h"

#include "console/base/text_format.h"
#include "console/base/units.h"

static bool is_argument(const struct parameter *row)
{
    return str_equal(row->name, PARAMETER_ARGUMENT);
}

const struct parameter *parameter_find(const struct parameter *table, const char *name)
{
    PARAMETERS_EACH(row, table) {
        if (str_equal(row->name, name)) {
            return row;
        }
    }
    return nullptr;
}

size_t parameter_struct_size(const struct parameter *table)
{
    size_t size = 0;
    PARAMETERS_EACH(row, table) {
        size = MAX(size, row->member.struct_size);
    }
    return size;
}

/* Returns NULL if the word is valid, and otherwise what is expected. */
static const char *store(const struct parameter *row, const char *word, void *to,
                         struct arena *arena)
{
    void *member = (char *)to + row->member.offset;
    switch (row->member.type) {
    case PARAMETER_PARSED:
        return row->parse(member, word);
    case PARAMETER_FLAG:
        *(bool *)member = true;
        return nullptr;
    case PARAMETER_TEXT:
        *(const char **)member = arena_strdup(arena, word);
        break;
    case PARAMETER_LIST:
        *PUSH_ITEM(arena, *(struct word_list *)member) = arena_strdup(arena, word);
        break;
    }
    if (row->parse != nullptr) {
        return row->parse(member, word);
    }
    return word[0] == '\0' && !is_argument(row) ? row->value : nullptr;
}

enum err parameter_store_option(const struct parameter *row, const char *word, void *to,
                                struct arena *arena, struct err_text *text)
{
    const void *member = (char *)to + row->member.offset;
    bool is_full = row->member.type == PARAMETER_LIST &&
                   ((const struct word_list *)member)->count == row->max_count;
    const char *expected =
        is_full ? TEXT_FORMAT("fewer --%s options", row->name) : store(row, word, to, arena);
    if (expected != nullptr) {
        return ERR_FAIL(text, ERR_INVALID, "--%s %.80s: expected %s", row->name, word, expected);
    }
    return ERR_NONE;
}

enum err parameter_store_arguments(const struct parameter *table, const char *const **words,
                                   int *count, void *to, struct arena *arena, struct err_text *text)
{
    PARAMETERS_EACH(row, table) {
        int taken = !is_argument(row)                    ? 0
                    : row->member.type == PARAMETER_LIST ? *count
                                                         : MIN(*count, 1);
        for (; taken > 0; taken--, (*count)--) {
            const char *word = *(*words)++;
            const char *expected = store(row, word, to, arena);
            if (expected != nullptr) {
                return ERR_FAIL(text, ERR_INVALID, "%.300s: expected %s", word, expected);
            }
        }
    }
    return ERR_NONE;
}

void parameter_copy_options(const struct parameter *table, const void *from, void *to,
                            struct arena *arena)
{
    PARAMETERS_EACH(row, table) {
        const void *given = (const char *)from + row->member.offset;
        if (is_argument(row) || row->member.struct_size == 0) {
            continue;
        }
        if (row->member.type == PARAMETER_LIST) {
            FOR_EACH_ITEM(word, *(const struct word_list *)given) {
                (void)store(row, *word, to, arena);
            }
        } else if (row->member.type != PARAMETER_TEXT) {
            memcpy((char *)to + row->member.offset, given, row->member.size);
        } else if (*(const char *const *)given != nullptr) {
            (void)store(row, *(const char *const *)given, to, arena);
        }
    }
}

const char *parameter_parse_broker(void *member, const char *word)
{
    int64_t id = 0;
    if (!str_parse_unsigned(word, INT32_MAX, &id)) {
        return "a broker id";
    }
    *(int32_t *)member = (int32_t)id;
    return nullptr;
}

const char *parameter_accept_any(UNUSED void *member, UNUSED const char *word)
{
    return nullptr;
}

const char *parameter_check_setting(UNUSED void *member, const char *word)
{
    return strchr(word, '=') == nullptr ? "KEY=VALUE" : nullptr;
}

bool parameter_read_seconds(const char *word, double min, double max, int64_t *out_ms)
{
    char *end = nullptr;
    int64_t duration_ms = 0;
    bool has_unit = text_parse_duration(word, &duration_ms);
    double seconds = has_unit ? (double)duration_ms / 1000 : strtod(word, &end);
    if ((!has_unit && *end != '\0') || !(seconds >= min && seconds <= max)) {
        return false;
    }
    *out_ms = (int64_t)(seconds * 1000);
    return true;
}
