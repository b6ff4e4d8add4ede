#include "console/core/term/host_data.h"

#include <fcntl.h>
#include <locale.h>
#include <unistd.h>

#include "common/base/platform.h"
#include "common/base/portable_tree.h"

static bool is_utf8_requested(void)
{
    static const char *const variables[] = {"LC_ALL", "LC_CTYPE", "LANG"};
    FOR_EACH(variable, variables, ARRAY_LENGTH(variables)) {
        const char *name = getenv(*variable);
        if (name != NULL && name[0] != '\0') {
            return strcasestr(name, "UTF-8") != NULL || strcasestr(name, "utf8") != NULL;
        }
    }
    return false;
}

void host_data_init(void)
{
    static const char *const terminfo[] = {"/etc/terminfo/x", "/lib/terminfo/x",
                                           "/usr/share/terminfo/x"};
    platform_prepare_console();
    setlocale(LC_NUMERIC, "C"); /* Number formats must not depend on the locale. */
    const char *root = portable_tree_root();
    if (root == NULL) {
        return;
    }
    LOCAL_ARENA(arena);
    if (strchr(root, ':') != NULL) { /* Both variables are lists with this separator. */
        root = arena_printf(&arena, PLATFORM_FD_PATH, open(root, O_RDONLY | O_CLOEXEC));
    }
    if (setlocale(LC_CTYPE, "") == NULL && is_utf8_requested() && getenv("LOCPATH") == NULL) {
        setenv("LOCPATH", arena_printf(&arena, "%s" PORTABLE_TREE_LIBRARIES "/locale", root), 1);
        setlocale(LC_CTYPE, "C.UTF-8");
        unsetenv("LOCPATH");
    }
    if (!ARRAY_ANY(dir, terminfo, ARRAY_LENGTH(terminfo), access(*dir, F_OK) == 0)) {
        setenv("TERMINFO_DIRS",
               arena_printf(&arena, "%s" PORTABLE_TREE_LIBRARIES "/terminfo", root), 0);
    }
}
