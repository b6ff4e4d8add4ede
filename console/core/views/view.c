/* Finds a view by its id or name. Only this file refers to every view. */
#include "console/core/views/view.h"

static const struct view_ops *const views[VIEW_COUNT] = {
#define X(id, ops) [id] = &ops,
    VIEW_TABLE(X)
#undef X
};

const struct view_ops *view_ops_of(enum view_id id)
{
    ASSERT((int)id >= 0 && id < VIEW_COUNT);
    return views[id];
}

bool view_by_name(const char *name, enum view_id *id)
{
    for (int i = 0; i < VIEW_NAMED_COUNT; i++) {
        if (strcmp(views[i]->name, name) == 0) {
            *id = (enum view_id)i;
            return true;
        }
    }
    return false;
}

enum view_id view_id_of(const struct view_ops *ops)
{
    int id = 0;
    while (views[id] != ops) {
        id++;
        ASSERT(id < VIEW_COUNT);
    }
    return (enum view_id)id;
}

struct view *view_new(const struct view_target *to)
{
    return view_new_with_ops(view_ops_of(to->id), to);
}

struct view_section view_target_section(const struct view_target *t)
{
    return view_find_section(view_ops_of(t->id), t);
}
