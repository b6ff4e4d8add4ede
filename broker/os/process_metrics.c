/* The resource use of the process. A metric is omitted if /proc does not provide it. */
#include <dirent.h>
#include <sys/resource.h>

#include "broker/metrics/samples.h"
#include "broker/os/os_internal.h"

static void add_proc_field(struct samples *out, enum metric metric, const char *path,
                           const char *field, int64_t scale)
{
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return;
    }
    char line[256];
    while (fgets(line, sizeof line, file) != NULL) {
        if (strncmp(line, field, strlen(field)) == 0) {
            samples_add(out, metric, NULL, scale * strtoll(line + strlen(field), NULL, 10));
        }
    }
    fclose(file);
}

static void add_open_files(struct samples *out)
{
    DIR *dir = opendir("/proc/self/fd");
    if (dir == NULL) {
        return;
    }
    int64_t count = -1; /* The listing includes its own descriptor. */
    for (const struct dirent *entry = readdir(dir); entry != NULL; entry = readdir(dir)) {
        count += entry->d_name[0] != '.';
    }
    closedir(dir);
    samples_add(out, METRIC_OPEN_FDS, NULL, count);
}

void os_process_add_samples(struct samples *out)
{
    struct timespec cpu;
    struct rlimit files;
    if (clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &cpu) == 0) {
        samples_add_real(out, METRIC_CPU, NULL, (double)cpu.tv_sec + (double)cpu.tv_nsec / 1e9);
    }
    if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
        samples_add_real(out, METRIC_MAX_FDS, NULL, (double)files.rlim_cur);
    }
    add_open_files(out);
    add_proc_field(out, METRIC_RESIDENT_MEMORY, "/proc/self/status", "VmRSS:", 1024);
    add_proc_field(out, METRIC_DISK_READ, "/proc/self/io", "read_bytes:", 1);
    add_proc_field(out, METRIC_DISK_WRITTEN, "/proc/self/io", "write_bytes:", 1);
}
