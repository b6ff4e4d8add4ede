/* Collects the views of all features, and what each feature adds to the views of the others. */
#include "console/core/views/view.h"

#include "console/core/feature.h"

enum { MAX_VIEWS = 96, MAX_EXTENSIONS = 8 };

static const struct view_ops *views[MAX_VIEWS + 1];
/* Those of each view, and then those that also apply to the core's views. */
static const struct view_extension *extensions[MAX_VIEWS + 1][MAX_EXTENSIONS + 1];

static void add_view(const struct view_ops *ops, int count)
{
    int at = count;
    ASSERT(count < MAX_VIEWS);
    for (; at > 0 && ops->position != 0 &&
           (views[at - 1]->position == 0 || views[at - 1]->position > ops->position);
         at--) {
        views[at] = views[at - 1];
    }
    views[at] = ops;
}

static void add_extension(const struct view_extension **list, const struct view_extension *added)
{
    int at = FIND_INDEX(i, MAX_EXTENSIONS, list[i] == nullptr);
    ASSERT(at >= 0);
    for (; at > 0 && list[at - 1]->position > added->position; at--) {
        list[at] = list[at - 1];
    }
    list[at] = added;
}

static void collect_extensions(int view)
{
    FEATURES_EACH(list, extensions) {
        for (auto x = list; *x != nullptr; x++) {
            if ((*x)->view == nullptr ||
                (views[view] != nullptr && str_equal((*x)->view, views[view]->name))) {
                add_extension(extensions[view], *x);
            }
        }
    }
}

const struct view_ops *const *view_all()
{
    if (views[0] != nullptr) {
        return views;
    }
    int count = 0;
    FEATURES_EACH(list, views) {
        for (auto ops = list; *ops != nullptr; ops++) {
            add_view(*ops, count++);
        }
    }
    for (int view = 0; view <= count; view++) {
        collect_extensions(view);
    }
    return views;
}

/* Returns the index of the view, or that of the NULL after the last view. */
static int find_index(const char *name)
{
    const struct view_ops *const *all = view_all();
    int at = 0;
    while (all[at] != nullptr && strcmp(all[at]->name, name) != 0) {
        at++;
    }
    return at;
}

const struct view_ops *view_named(const char *name)
{
    const struct view_ops *ops = views[find_index(name)];
    ASSERT(ops != nullptr);
    return ops;
}

const struct view_ops *view_find_kept(const char *name)
{
    const struct view_ops *ops = views[find_index(name)];
    return ops != nullptr && ops->is_kept ? ops : nullptr;
}

const struct view_extension *const *view_extensions_of(const struct view_ops *ops)
{
    return extensions[find_index(ops->name)];
}
