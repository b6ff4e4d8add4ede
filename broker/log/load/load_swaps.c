/* Completes an interrupted compaction. */
#include "broker/log/load/load_swaps.h"

/* Only the end offset of a .swap file matters here. Other damage is found when it is read. */
static bool is_followed_by_batch(UNUSED void *ctx, struct segment_checker *checker,
                                 UNUSED const struct err_text *cause)
{
    return checker->damage.next_offset != INT64_MAX || segment_checker_found_bit_flip(checker);
}

enum err load_swaps_install_gap_index(struct load *load, struct env_fs *fs, int64_t base)
{
    enum err e = env_fs_sync_dir(fs, load->task.path, &load->task.text);
    if (e == ERR_NONE) {
        e = gap_index_install(fs, load->task.path, base, GAP_INDEX_CLEANED_SUFFIX,
                              &load->task.text);
    }
    if (e == ERR_NO_SPACE) {
        e = segment_remove_file(fs, load->task.path, base, GAP_INDEX_SUFFIX, &load->task.text);
    }
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}

static enum err replace_covered_segments(struct load *load, struct env_fs *fs, int64_t base,
                                         const char *from, int64_t end)
{
    AUTO_FREE char *to = segment_path(load->task.path, base, ".log");
    FOR_EACH_ITEM(old, load->facts.files.segments) {
        /* The segment with the same base offset is removed even if the .swap file is empty, so that
         * its stale indexes are not reused. The compaction has rewritten its other files. */
        int kept = SEGMENT_SNAPSHOT | (*old == base ? SEGMENT_TXNS | SEGMENT_GAPS : 0);
        if (*old == base || (*old > base && *old < end)) {
            RETURN_IF_ERROR(
                segment_remove_files(fs, load->task.path, *old, kept, &load->task.text));
        }
    }
    /* The removals must be durable before the rename, or segments could overlap. */
    RETURN_IF_ERROR(env_fs_sync_dir(fs, load->task.path, &load->task.text));
    RETURN_IF_ERROR(env_fs_rename(fs, from, to, &load->task.text));
    return env_fs_sync_dir(fs, load->task.path, &load->task.text);
}

enum err load_swaps_finish(struct load *load, struct env_fs *fs, int64_t base)
{
    AUTO_FREE char *from = segment_path(load->task.path, base, ".log.swap");
    struct env_file *file = NULL;
    struct segment_summary summary = {.base_offset = base};
    int64_t size = 0;
    enum err e = env_fs_open(fs, from, ENV_OPEN_READ, &file, &load->task.text);
    if (e == ERR_NONE) {
        e = env_fs_size(fs, file, &size, &load->task.text);
    }
    if (e == ERR_NONE) {
        struct segment_scan_options options = {
            .context = {.log_path = load->task.path, .base_offset = base, .end_offset = INT64_MAX},
            .index_interval_bytes = load->facts.traits.index_interval_bytes,
            .on_damage = load->facts.traits.keeps_damage ? is_followed_by_batch : NULL};
        e = segment_scan(fs, file, size, &options, &summary, &load->task.text);
    }
    /* The last segments that it covers may have no record left. */
    int64_t end = gap_index_skip(fs, load->task.path, base, summary.end_offset);
    end = end < 0 ? summary.end_offset : end - base > INT32_MAX ? base + INT32_MAX : end;
    if (e == ERR_NONE) {
        e = replace_covered_segments(load, fs, base, from, end);
    }
    index_free(&summary.index);
    env_file_unref(file);
    return e;
}
