#include "common/base/str.h"

#include "common/base/prelude.h"

char *str_from_bytes(const char *data, size_t size)
{
    char *text = mem_alloc(size + 1);
    text[size] = '\0';
    return size > 0 ? memcpy(text, data, size) : text;
}

bool str_parse_unsigned(const char *text, int64_t max, int64_t *out)
{
    if (text == NULL || text[0] < '0' || text[0] > '9') {
        return false;
    }
    char *end = NULL;
    errno = 0;
    *out = strtoll(text, &end, 10);
    return errno == 0 && *end == '\0' && *out <= max;
}
