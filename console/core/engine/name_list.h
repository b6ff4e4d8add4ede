/* A list for a preview, which names its first few items and counts the others. */
#pragma once

#include "console/base/text_format.h"

enum { NAME_LIST_SHOWN = 3 };

/* Starts zeroed. */
struct name_list {
    char text[TEXT_MAX]; /* The first names, fit to show. */
    int count;
};

void name_list_add(struct name_list *list, const char *name);
/* Writes the name as a list shows it, and returns `out`. */
char *name_list_shorten(const char *name, char out[TEXT_MAX]);
