#include "common/wire/topic_name.h"

#define INVALID_NAME "Topic name is invalid: "

bool topic_name_allows_character(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '_' || c == '-';
}

bool topic_name_has_legal_form(struct wire_str name)
{
    return name.size > 0 && name.size <= TOPIC_NAME_MAX_BYTES &&
           ARRAY_ALL(c, name.data, name.size, topic_name_allows_character(*c));
}

bool topic_name_valid(struct wire_str name, struct err_text *text)
{
    if (name.size <= 0) {
        return ERR_FAIL(text, false, INVALID_NAME "it must not be empty");
    }
    if (name.size > TOPIC_NAME_MAX_BYTES) {
        err_set(text,
                INVALID_NAME "a name can have at most %d characters, but this one has %" PRId32,
                TOPIC_NAME_MAX_BYTES, name.size);
        return false;
    }
    if (!topic_name_has_legal_form(name)) {
        err_set(text,
                INVALID_NAME "a name can contain only ASCII letters, digits, '.', '_' and '-'");
        return false;
    }
    if (wire_str_is(name, ".") || wire_str_is(name, "..")) {
        err_set(text, INVALID_NAME "a topic cannot be called \"%.*s\"", (int)name.size, name.data);
        return false;
    }
    return true;
}
