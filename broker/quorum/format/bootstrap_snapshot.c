#include "broker/quorum/format/bootstrap_snapshot.h"

#include "broker/quorum/format/offline.h"
#include "broker/quorum/format/snapshot.h"

enum err quorum_create_snapshot(struct env_fs *fs, const char *dir, struct quorum_log_position end,
                                const struct quorum_voter_set *voters,
                                const struct quorum_snapshot_source *source, struct err_text *text)
{
    struct snapshot_path log_dir;
    struct snapshot_path path;
    struct snapshot_path part;
    ASSERT(voters->count > 0);
    snprintf(log_dir.path, sizeof log_dir.path, "%.1000s/%s-0", dir, QUORUM_TOPIC);
    snprintf(path.path, sizeof path.path, "%.1030s/%020lld-%010d.checkpoint", log_dir.path,
             (long long)end.end_offset, end.epoch);
    snprintf(part.path, sizeof part.path, "%.1080s.part", path.path);
    enum err e = env_fs_mkdir(fs, log_dir.path, text);
    if (e == ERR_EXISTS || e == ERR_NONE) {
        struct snapshot_content content = {.epoch = end.epoch,
                                           .now_ms = source->timestamp_ms,
                                           .version = QUORUM_KRAFT_VERSION_MAX,
                                           .voters = *voters,
                                           .source = *source};
        int64_t size_bytes = 0;
        e = snapshot_write(fs, part.path, &content, &size_bytes, text);
    }
    RETURN_IF_ERROR(e);
    RETURN_IF_ERROR(snapshot_publish(fs, part.path, path.path, log_dir.path, text));
    return env_fs_sync_dir(fs, dir, text);
}

enum err quorum_format(struct env_fs *fs, const char *dir, const struct quorum_voter_set *voters,
                       int64_t now_ms, struct err_text *text)
{
    struct quorum_snapshot_source no_records = {.timestamp_ms = now_ms};
    return quorum_create_snapshot(fs, dir, (struct quorum_log_position){0}, voters, &no_records,
                                  text);
}

enum err quorum_format_records(struct env_fs *fs, const char *dir,
                               const struct quorum_snapshot_source *source, struct err_text *text)
{
    struct snapshot_path path;
    struct snapshot_path part;
    struct snapshot_content content = {.now_ms = source->timestamp_ms, .source = *source};
    int64_t size_bytes = 0;
    snprintf(path.path, sizeof path.path, "%.1000s/bootstrap.checkpoint", dir);
    snprintf(part.path, sizeof part.path, "%.1080s.tmp", path.path);
    RETURN_IF_ERROR(snapshot_write(fs, part.path, &content, &size_bytes, text));
    return snapshot_publish(fs, part.path, path.path, dir, text);
}
