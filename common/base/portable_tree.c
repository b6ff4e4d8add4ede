#include "common/base/portable_tree.h"

#include <libgen.h>
#include <unistd.h>

#include "common/base/crash.h"

static char root[PATH_MAX];

void portable_tree_init(const char *argv0)
{
    LOCAL_ARENA(arena);
    const char *dir = dirname(arena_strdup(&arena, argv0));
    if (dir[0] == '/' && ends_with(dir, PORTABLE_TREE_LIBRARIES) &&
        access(arena_printf(&arena, "%s/glibc", dir), F_OK) == 0) {
        int size = (int)(strlen(dir) - strlen(PORTABLE_TREE_LIBRARIES));
        snprintf(root, sizeof root, "%.*s", MAX(size, 1), dir);
        crash_set_program_file(argv0);
    }
}

const char *portable_tree_root(void)
{
    return root[0] != '\0' ? root : NULL;
}
