#include "console/model/json_strings.h"

#include <string.h>

#include "common/base/mem.h"
#include "common/base/utf8.h"

json_t *json_text_encode(const char *text)
{
    if (text == NULL) {
        return json_null();
    }
    size_t size = strlen(text);
    char *data = mem_array(size + 1, 3);
    json_t *value =
        json_stringn(data, utf8_convert(UTF8_INTERNAL, text, size, UTF8_STANDARD, data));
    mem_free(data);
    return value;
}

const char *json_text_decode(struct arena *arena, const json_t *value)
{
    const char *data = json_string_value(value);
    if (data == NULL) {
        return NULL;
    }
    size_t size = json_string_length(value);
    char *text =
        arena_alloc(arena, utf8_convert(UTF8_STANDARD, data, size, UTF8_INTERNAL, NULL) + 1);
    utf8_convert(UTF8_STANDARD, data, size, UTF8_INTERNAL, text);
    return text;
}
