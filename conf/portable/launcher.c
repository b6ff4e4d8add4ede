/* bin/barnabasd and bin/barnabas of the portable tree. A program can name its dynamic loader only
 * by an absolute path, so this static program chooses one, and replaces itself with the program of
 * the same name in lib/barnabas. It sets no environment variable, which children would inherit.
 *
 * The host's glibc is preferred, because its name service modules may need its newest symbols. If
 * it is too old or absent, the tree's glibc runs the program, and can load the older modules.
 *
 * package.py defines HOST_LOADER, the loader's standard path on this architecture. */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <unistd.h>

/* Reading the text of `ld.so --version` from the file saves starting a process. */
static bool host_has_recent_glibc(void)
{
    static const char marker[] = "release version 2.";
    static char loader[1 << 20];
    int fd = open(HOST_LOADER, O_RDONLY | O_CLOEXEC);
    ssize_t size = fd >= 0 ? read(fd, loader, sizeof loader - 1) : 0;
    const char *found = size > 0 ? memmem(loader, (size_t)size, marker, strlen(marker)) : NULL;
    return found != NULL && strtol(found + strlen(marker), NULL, 10) >= __GLIBC_MINOR__;
}

static _Noreturn void fail(const char *action, const char *path)
{
    fprintf(stderr,
            "%s: cannot %s %s: %s. Keep the unpacked directory whole, and link to its programs "
            "instead of copying them\n",
            program_invocation_short_name, action, path, strerror(errno));
    exit(127);
}

int main(int argc, char **argv)
{
    char self[PATH_MAX], program[2 * PATH_MAX], loader[2 * PATH_MAX];
    const char *called = (const char *)getauxval(AT_EXECFN);
    bool has_proc = realpath("/proc/self/exe", self) != NULL;
    if (argc < 1 || (!has_proc && realpath(called, self) == NULL)) {
        fail("resolve", called);
    }
    const char *name = strrchr(self, '/') + 1;
    const char *root = dirname(dirname(strdupa(self)));
    snprintf(program, sizeof program, "%s/lib/barnabas/%s", root, name);
    argv[0] = program; /* portable_tree_init() finds the tree from this path. */

    /* The host's loader needs /proc to expand $ORIGIN in the program's search path. */
    if (has_proc && host_has_recent_glibc()) {
        execv(program, argv);
        fail("run", program);
    }
    /* This link to the loader gives the process the program's name. The loader expands $ORIGIN
     * after it has split the list, so the tree's path may contain colons. */
    snprintf(loader, sizeof loader, "%s/lib/barnabas/glibc/%s", root, name);
    char *options[] = {loader, (char[]){"--library-path"}, (char[]){"$ORIGIN/glibc"}};
    size_t count = sizeof options / sizeof *options;
    char **arguments = calloc(count + (size_t)argc + 1, sizeof *arguments);
    if (arguments != NULL) {
        memcpy(arguments, options, sizeof options);
        memcpy(arguments + count, argv, (size_t)argc * sizeof *argv);
        execv(loader, arguments);
    }
    fail("run", loader);
}
