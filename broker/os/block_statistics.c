#include "broker/os/block_statistics.h"

#include <sys/sysmacros.h>

enum { SECTOR_BYTES = 512 };
/* The columns of a device's stat file, and of /proc/stat. */
enum {
    READS,
    READ_SECTORS = 2,
    READ_MS,
    WRITES,
    WRITE_SECTORS = 6,
    WRITE_MS,
    BUSY_MS = 9,
    COLUMNS
};
enum { CPU_IDLE = 3, CPU_IO_WAIT, CPU_COLUMNS = 8 };

/* Returns false unless the first line of the file has `count` numbers. */
static bool read_numbers(const char *path, uint64_t *numbers, int count)
{
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return false;
    }
    char line[512];
    char *at = fgets(line, sizeof line, file);
    fclose(file);
    int found = 0;
    while (found < count && at != NULL && (at = strpbrk(at, "0123456789")) != NULL) {
        numbers[found++] = strtoull(at, &at, 10);
    }
    return found == count;
}

static bool read_device(uint64_t device, const char *name, uint64_t *numbers, int count)
{
    char path[80];
    snprintf(path, sizeof path, "/sys/dev/block/%u:%u/%s", major(device), minor(device), name);
    return read_numbers(path, numbers, count);
}

/* Returns zeroes if /sys has no counters for the device. The counters do not show the waits that a
 * cgroup's io.max causes. */
struct disk_counters block_statistics_read(uint64_t volume_id)
{
    uint64_t disk[COLUMNS] = {0};
    uint64_t cpu[CPU_COLUMNS] = {0};
    /* A disk partition shares the limits of its parent. Some drivers do not time their requests. */
    if (!(read_device(volume_id, "../stat", disk, COLUMNS) ||
          read_device(volume_id, "stat", disk, COLUMNS)) ||
        disk[READ_MS] + disk[WRITE_MS] == 0 || !read_numbers("/proc/stat", cpu, CPU_COLUMNS)) {
        return (struct disk_counters){0};
    }
    return (struct disk_counters){.requests = disk[READS] + disk[WRITES],
                                  .bytes =
                                      (disk[READ_SECTORS] + disk[WRITE_SECTORS]) * SECTOR_BYTES,
                                  .wait_ms = (uint32_t)(disk[READ_MS] + disk[WRITE_MS]),
                                  .busy_ms = (uint32_t)disk[BUSY_MS],
                                  .cpu_ticks = ARRAY_SUM(uint64_t, ticks, cpu, CPU_COLUMNS, *ticks),
                                  .idle_ticks = cpu[CPU_IDLE] + cpu[CPU_IO_WAIT]};
}

int64_t block_statistics_readahead_bytes(uint64_t volume_id)
{
    uint64_t kib = 0;
    bool is_known = read_device(volume_id, "../queue/read_ahead_kb", &kib, 1) ||
                    read_device(volume_id, "queue/read_ahead_kb", &kib, 1);
    return is_known && kib <= UINT32_MAX ? (int64_t)kib * 1024 : -1;
}
