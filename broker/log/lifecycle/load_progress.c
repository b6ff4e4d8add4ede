#include "broker/log/lifecycle/load_progress.h"

#include "broker/log/state/log_dir.h"

void log_dir_add_load_progress(const struct log_dir *dir, struct log_load_progress *sum)
{
    sum->started += dir->loads.started;
    sum->finished += dir->loads.finished;
    sum->failed += dir->loads.failed;
    sum->recovered_bytes += dir->loads.recovered_bytes;
}
