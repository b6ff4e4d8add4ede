/* Finds out how many cores the process can keep busy. */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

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

static int apply_quota(int cores, long long quota_us, long long period_us)
{
    long long allowed = quota_us > 0 && period_us > 0 ? (quota_us - 1) / period_us + 1 : cores;
    return allowed < cores ? (int)allowed : cores;
}

int os_limit_cores_by_cgroup(int cores, const char *membership_path, const char *root)
{
    FILE *file = fopen(membership_path, "re");
    if (file == NULL) {
        return cores;
    }
    char v1_root[PATH_MAX / 2];
    char line[PATH_MAX];
    snprintf(v1_root, sizeof v1_root, "%s/cpu", root);
    while (fgets(line, sizeof line, file) != NULL) {
        char *group = strchr(line, '/');
        bool is_v2 = strncmp(line, "0::", 3) == 0;
        bool is_v1 = strstr(line, ":cpu,") != NULL || strstr(line, "cpu:") != NULL;
        if (group == NULL || (!is_v1 && !is_v2)) {
            continue;
        }
        /* The quotas of all ancestors apply too. */
        for (char *end = group + strcspn(group, "\n"); end != NULL; end = strrchr(group, '/')) {
            *end = '\0';
            cores = is_v2 ? apply_quota(cores, read_number(root, group, "cpu.max", 0),
                                        read_number(root, group, "cpu.max", 1))
                          : apply_quota(cores, read_number(v1_root, group, "cpu.cfs_quota_us", 0),
                                        read_number(v1_root, group, "cpu.cfs_period_us", 0));
        }
    }
    fclose(file);
    return cores;
}

int os_usable_cores(void)
{
    return os_limit_cores_by_cgroup((int)uv_available_parallelism(), "/proc/self/cgroup",
                                    "/sys/fs/cgroup");
}
