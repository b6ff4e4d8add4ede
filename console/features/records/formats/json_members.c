#include "console/features/records/formats/json_members.h"

#include <jansson.h>

static void skip(struct wire_bytes *text, int32_t size)
{
    ASSERT(size >= 0 && size <= text->size);
    *text = (struct wire_bytes){text->data + size, text->size - size};
}

static void skip_space(struct wire_bytes *text)
{
    while (text->size > 0 && isspace(text->data[0])) {
        skip(text, 1);
    }
}

static bool take_character(struct wire_bytes *text, char c)
{
    skip_space(text);
    bool is_next = text->size > 0 && text->data[0] == (uint8_t)c;
    if (is_next) {
        skip(text, 1);
    }
    return is_next;
}

int32_t json_members_step(struct wire_bytes json, int32_t at)
{
    if (json.data[at] != '"') {
        return 1;
    }
    int32_t end = at + 1;
    while (end < json.size && json.data[end] != '"') {
        end += json.data[end] == '\\' ? 2 : 1;
    }
    return MIN(end + 1, json.size) - at;
}

/* Returns false if there is no value, or if it is cut short. */
static bool take_value(struct wire_bytes *text, struct wire_bytes *value)
{
    int32_t size = 0;
    int32_t depth = 0;
    skip_space(text);
    for (; size < text->size; size += json_members_step(*text, size)) {
        uint8_t c = text->data[size];
        if (depth == 0 && (c == ',' || c == ':' || c == '}' || c == ']' || isspace(c))) {
            break;
        }
        depth += (c == '{' || c == '[') - (c == '}' || c == ']');
    }
    /* A member is followed at least by its container's bracket. */
    if (size == 0 || size >= text->size) {
        return false;
    }
    *value = (struct wire_bytes){text->data, size};
    skip(text, size);
    return true;
}

bool json_members_next(struct json_members *m)
{
    m->is_object = m->count == 0 ? take_character(&m->rest, '{') : m->is_object;
    bool has_member = m->count > 0 ? take_character(&m->rest, ',')
                                   : m->is_object || take_character(&m->rest, '[');
    m->count++;
    return has_member &&
           (!m->is_object || (take_value(&m->rest, &m->name) && take_character(&m->rest, ':'))) &&
           take_value(&m->rest, &m->value);
}

bool json_members_unquote(struct wire_bytes json, struct bytes *out)
{
    out->size = 0;
    if (json.size < 2 || json.data[0] != '"' || json.data[json.size - 1] != '"') {
        return false;
    }
    if (memchr(json.data, '\\', (size_t)json.size) == NULL) {
        bytes_append(out, json.data + 1, (size_t)json.size - 2);
        return true;
    }
    json_auto_t *string = json_loadb((const char *)json.data, (size_t)json.size,
                                     JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);
    if (string != NULL) {
        bytes_append(out, json_string_value(string), json_string_length(string));
    }
    return string != NULL;
}

/* Returns what follows `name` in `path`, or NULL unless the path starts with that whole name. */
static const char *follow_name(const char *path, const struct bytes *name)
{
    for (size_t i = 0; i < name->size; i++, path++) {
        if (*path == '\0' ||
            (*path != (char)name->data[i] && (*path != '_' || name->data[i] != ' '))) {
            return NULL;
        }
    }
    return *path == '\0' || *path == '.' ? path : NULL;
}

struct wire_bytes json_members_find(struct wire_bytes json, const char *path)
{
    struct wire_bytes found = {NULL, -1};
    LOCAL_BYTES(name);
    for (struct json_members m = {.rest = json}; found.size < 0 && json_members_next(&m);) {
        name.size = 0;
        if (!m.is_object) {
            bytes_printf(&name, "%" PRId64, m.count - 1);
        }
        const char *rest =
            !m.is_object || json_members_unquote(m.name, &name) ? follow_name(path, &name) : NULL;
        if (rest != NULL) {
            found = rest[0] == '\0' ? m.value : json_members_find(m.value, rest + 1);
        }
    }
    return found;
}
