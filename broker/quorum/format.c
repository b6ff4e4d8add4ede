/* Writes the bootstrap snapshot, which ends at offset 0 and lists a new cluster's initial voters
 * (KIP-853, Kafka's Formatter). The first leader copies these voters into the log. */
#include <stdio.h>

#include "broker/quorum/snapshot.h"

static enum err write_file(struct env_fs *fs, const char *path,
                           const struct quorum_voter_set *voters, int64_t now_ms,
                           struct err_text *text)
{
    struct snapshot_writer w = {.text = text};
    enum err e = snapshot_writer_open(&w, fs, path, 0, now_ms);
    if (e == ERR_NONE) {
        e = snapshot_writer_header(&w, now_ms, QUORUM_KRAFT_VERSION_MAX, voters);
    }
    if (e == ERR_NONE) {
        e = snapshot_writer_finish(&w);
    }
    snapshot_writer_close(&w);
    return e;
}

enum err quorum_format(struct env_fs *fs, const char *dir, const struct quorum_voter_set *voters,
                       int64_t now_ms, struct err_text *text)
{
    struct snapshot_path log_dir;
    struct snapshot_path path;
    struct snapshot_path part;
    ASSERT(voters->count > 0);
    snprintf(log_dir.path, sizeof log_dir.path, "%.1000s/%s-0", dir, QUORUM_TOPIC);
    snprintf(path.path, sizeof path.path, "%.1030s/%020d-%010d.checkpoint", log_dir.path, 0, 0);
    snprintf(part.path, sizeof part.path, "%.1080s.part", path.path);
    enum err e = env_fs_mkdir(fs, log_dir.path, text);
    if (e == ERR_EXISTS || e == ERR_NONE) {
        e = write_file(fs, part.path, voters, now_ms, text);
    }
    if (e == ERR_NONE) {
        e = snapshot_publish(fs, part.path, path.path, log_dir.path, text);
    }
    return e == ERR_NONE ? env_fs_sync_dir(fs, dir, text) : e;
}
