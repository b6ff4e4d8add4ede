#include "common/base/disk_account.h"

#include <math.h>

double disk_account_available_bytes(const struct disk_account *account)
{
    return (double)account->free_bytes + (double)account->reclaimable_bytes;
}

double disk_account_used_percent(const struct disk_account *account)
{
    if (account->total_bytes <= 0) {
        return 0;
    }
    double percent =
        100 - 100 * disk_account_available_bytes(account) / (double)account->total_bytes;
    return percent < 0 ? 0 : MIN(percent, 100);
}

/* Besides the promised space and the metadata's reserve of 16 MiB, a move must leave 5 % of the
 * disk, either free or reclaimable. A restore must leave 6 % and a further 16 MiB, all of it free,
 * so that no reclaimable data is erased. Producers may still use promised space. */
double disk_account_spare_bytes(const struct disk_account *account, enum disk_work work,
                                int percent)
{
    if (account->total_bytes <= 0) {
        return HUGE_VAL;
    }
    int64_t whole_percent_bytes = account->total_bytes / 100;
    double percent_bytes = (double)whole_percent_bytes;
    double reserved = (double)account->reserved_bytes;
    double promised = (double)account->promised_bytes;
    if (work == DISK_WORK_RESTORE) {
        /* A broker reclaims below twice the reserve plus at most 1 % of the disk. */
        return (double)account->free_bytes - promised - 2 * reserved -
               percent_bytes * (percent + 1);
    }
    promised -= work == DISK_WORK_REASSIGNMENT ? (double)account->reassigned_bytes : 0;
    /* On a small disk, the reserve alone exceeds the lower percentages. */
    double least = reserved + percent_bytes * MIN(percent, DISK_START_PERCENT);
    return disk_account_available_bytes(account) - promised - MAX(percent_bytes * percent, least);
}

int64_t disk_account_other_bytes(const struct disk_account *account)
{
    double bytes = (double)account->total_bytes - disk_account_available_bytes(account) -
                   (double)account->live_bytes - (double)account->overhead_bytes -
                   (double)account->set_aside_bytes - (double)account->unusable_bytes;
    return bytes <= 0                             ? 0
           : bytes < (double)account->total_bytes ? (int64_t)bytes
                                                  : account->total_bytes;
}

int64_t disk_account_full_in_ms(const struct disk_account *account)
{
    if (account->growth_bytes_per_hour <= 0) {
        return -1;
    }
    double hours = disk_account_spare_bytes(account, DISK_WORK_MOVE, 0) /
                   (double)account->growth_bytes_per_hour;
    return hours > 365 * 24 ? -1 : (int64_t)(MAX(hours, 0) * 3600 * 1000);
}

bool disk_account_is_shared(const struct disk_account *a, const struct disk_account *b)
{
    return a->volume != 0 && a->volume == b->volume;
}
