/* Finds out how many cores the process can keep busy, and how much memory it may use. */
#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>

#include "broker/os/os_internal.h"

/* Returns the number at position `index` in a cgroup's file, or 0 if there is none. */
static long long read_number(const char *root, const char *group, const char *name, int index)
{
    char path[2 * PATH_MAX];
    char line[64];
    snprintf(path, sizeof path, "%s%s/%s", root, group, name);
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return 0;
    }
    long long number = 0;
    char *at = fgets(line, sizeof line, file);
    for (int i = 0; at != NULL && i <= index; i++) {
        number = strtoll(at, &at, 10);
    }
    fclose(file);
    return number;
}

/* These return the limit that one cgroup sets, or 0 if it sets none. */
static long long core_limit(const char *root, const char *group, bool is_v2)
{
    long long quota_us = read_number(root, group, is_v2 ? "cpu.max" : "cpu.cfs_quota_us", 0);
    long long period_us = is_v2 ? read_number(root, group, "cpu.max", 1)
                                : read_number(root, group, "cpu.cfs_period_us", 0);
    return quota_us > 0 && period_us > 0 ? (quota_us - 1) / period_us + 1 : 0;
}

static long long memory_limit(const char *root, const char *group, bool is_v2)
{
    return read_number(root, group, is_v2 ? "memory.max" : "memory.limit_in_bytes", 0);
}

/* Returns true if a line of /proc/self/cgroup lists the version 1 controller `name`. */
static bool lists_controller(const char *line, const char *name)
{
    size_t length = strlen(name);
    for (const char *at = strpbrk(line, ":,"); at != NULL; at = strpbrk(at + 1, ":,")) {
        if (strncmp(at + 1, name, length) == 0 &&
            (at[length + 1] == ':' || at[length + 1] == ',')) {
            return true;
        }
    }
    return false;
}

static long long lowest_limit(long long lowest, const char *membership_path, const char *root,
                              const char *controller,
                              long long (*limit_of)(const char *, const char *, bool))
{
    FILE *file = fopen(membership_path, "re");
    if (file == NULL) {
        return lowest;
    }
    char v1_root[PATH_MAX / 2];
    char line[PATH_MAX];
    snprintf(v1_root, sizeof v1_root, "%s/%s", root, controller);
    while (fgets(line, sizeof line, file) != NULL) {
        char *group = strchr(line, '/');
        bool is_v2 = strncmp(line, "0::", 3) == 0;
        if (group == NULL || (!is_v2 && !lists_controller(line, controller))) {
            continue;
        }
        /* The limits of all ancestors apply too. */
        for (char *end = group + strcspn(group, "\n"); end != NULL; end = strrchr(group, '/')) {
            *end = '\0';
            long long limit = limit_of(is_v2 ? root : v1_root, group, is_v2);
            lowest = limit > 0 && limit < lowest ? limit : lowest;
        }
    }
    fclose(file);
    return lowest;
}

int os_limit_cores_by_cgroup(int cores, const char *membership_path, const char *root)
{
    return (int)lowest_limit(cores, membership_path, root, "cpu", core_limit);
}

int64_t os_limit_memory_by_cgroup(int64_t bytes, const char *membership_path, const char *root)
{
    return lowest_limit(bytes, membership_path, root, "memory", memory_limit);
}

int64_t os_usable_memory(void)
{
    uint64_t bytes = uv_get_total_memory();
    struct rlimit limit;
    if (getrlimit(RLIMIT_AS, &limit) == 0 && limit.rlim_cur < bytes) {
        bytes = limit.rlim_cur;
    }
    return os_limit_memory_by_cgroup((int64_t)bytes, "/proc/self/cgroup", "/sys/fs/cgroup");
}

int os_usable_cores(void)
{
    cpu_set_t allowed;
    long count = sched_getaffinity(0, sizeof allowed, &allowed) == 0
                     ? CPU_COUNT(&allowed)
                     : sysconf(_SC_NPROCESSORS_ONLN);
    return os_limit_cores_by_cgroup((int)MAX(count, 1), "/proc/self/cgroup", "/sys/fs/cgroup");
}
