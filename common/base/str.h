/* Helpers for NUL-terminated strings. */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

static inline bool starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static inline bool ends_with(const char *text, const char *suffix)
{
    size_t size = strlen(text);
    return size >= strlen(suffix) && strcmp(text + size - strlen(suffix), suffix) == 0;
}

/* Either string may be NULL, which equals only NULL. */
static inline bool str_equal(const char *a, const char *b)
{
    return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
}

/* Compares two elements of an array of strings, for qsort() and bsearch(). */
static inline int str_compare_elements(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* Returns a NUL-terminated copy of `size` bytes. The caller releases it with mem_free(). */
char *str_from_bytes(const char *data, size_t size);
/* Returns false unless `text`, which may be NULL, consists of decimal digits and is at most `max`.
 */
bool str_parse_unsigned(const char *text, int64_t max, int64_t *out);
