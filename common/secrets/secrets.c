#include "common/secrets/secrets.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

/* Linux ignores RLIMIT_CORE if cores are piped to a program, so the filter empties those (core(5)).
 * PR_SET_DUMPABLE would do both, but it gives /proc/PID to root, which breaks the process's own I/O
 * metrics, profilers and the leak checker. */
static bool clear_coredump_filter(void)
{
    int fd = open("/proc/self/coredump_filter", O_WRONLY | O_CLOEXEC);
    if (fd < 0) {
        return errno == ENOENT; /* This is not Linux, or its kernel writes no cores. */
    }
    bool is_cleared = write(fd, "0", 1) == 1;
    close(fd);
    return is_cleared;
}

bool secrets_exclude_from_core_dumps(void)
{
    const char *wanted = getenv("BARNABAS_CORE_DUMPS");
    if (wanted != NULL && strcmp(wanted, "1") == 0) {
        return true;
    }
    struct rlimit limit;
    bool is_limited = getrlimit(RLIMIT_CORE, &limit) == 0;
    limit.rlim_cur = 0;
    is_limited = is_limited && setrlimit(RLIMIT_CORE, &limit) == 0;
    return clear_coredump_filter() && is_limited;
}

bool secrets_file_is_exposed(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && S_ISREG(st.st_mode) && (st.st_mode & S_IROTH) != 0;
}

char **secrets_hide_arguments(int argc, char **argv, size_t (*public_size)(const char *argument))
{
    static struct arena arena;
    char **copy = arena_array(&arena, (size_t)argc + 1, sizeof *copy);
    copy[0] = argv[0];
    for (int i = 1; i < argc; i++) {
        size_t size = strlen(argv[i]), kept = public_size(argv[i]);
        ASSERT(kept <= size);
        copy[i] = arena_strdup(&arena, argv[i]);
        memset(argv[i] + kept, '*', size - kept);
    }
    return copy;
}
