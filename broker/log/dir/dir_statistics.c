#include "broker/log/dir/dir_statistics.h"

#include "broker/log/state/log_dir.h"

const struct histogram *log_dir_sync_durations(const struct log_dir *dir)
{
    return &dir->sync_durations;
}

struct log_journal_stats log_dir_journal_stats(const struct log_dir *dir)
{
    return dir->journal.stats;
}

static int64_t earlier_start_ms(const struct sync_group *group, int64_t start_ms)
{
    return group->running && group->started_ms < start_ms ? group->started_ms : start_ms;
}

int64_t log_dir_pending_io_ms(const struct log_dir *dir)
{
    int64_t now_ms = env_now_ms(dir->env);
    int64_t start_ms = earlier_start_ms(&dir->partition_creator, now_ms);
    start_ms = earlier_start_ms(&dir->epoch_writer, start_ms);
    start_ms = earlier_start_ms(&dir->small_committer, start_ms);
    for (int i = 0; i < ENV_WORKERS; i++) {
        start_ms = earlier_start_ms(&dir->writers[i], start_ms);
        start_ms = earlier_start_ms(&dir->committers[i], start_ms);
    }
    return now_ms - start_ms;
}

uint64_t log_dir_volume_id(const struct log_dir *dir)
{
    return dir->set_aside.volume_id;
}

int64_t log_dir_unwritten_bytes(const struct log_dir *dir)
{
    return dir->appends.unwritten_bytes;
}
