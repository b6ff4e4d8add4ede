#include "console/core/engine/name_list.h"

enum { MAX_NAME_CELLS = 40 };

char *name_list_shorten(const char *name, char out[TEXT_MAX])
{
    return text_fit(name, MIN(text_cells(name), MAX_NAME_CELLS), TEXT_NAME, out);
}

void name_list_add(struct name_list *list, const char *name)
{
    if (list->count++ < NAME_LIST_SHOWN) {
        text_add(list->text, "%s%s", list->count > 1 ? ", " : "",
                 name_list_shorten(name, TEXT_BUFFER));
    }
}
