/* Opens a log on a worker thread.
 *
 * Happy path: one survey, one plan, and load_apply.c carries it out.
 *
 * Failure modes: some changes alter what a survey finds: completing a compaction, correcting the
 * headers of the metadata log, and writing placeholders. The log is then surveyed and judged again,
 * exactly as it would be after a crash at that point. */
#include "broker/log/load/load.h"

#include "broker/log/append/metadata_headers.h"
#include "broker/log/load/load_apply.h"
#include "broker/log/load/load_swaps.h"

/* One for each of the three changes, a second for placeholders that others reveal, and the last. */
enum { SURVEYS_MAX = 5 };

static void free_survey(struct load *load)
{
    survey_free(&load->facts);
    bytes_free(&load->id_file.content);
    mem_free(load->plan.ranges);
    load->plan = (struct log_plan){0};
}

void load_release(struct task *task)
{
    struct load *load = CONTAINER_OF(task, struct load, task);
    free_survey(load);
    FOR_EACH_MUTABLE(segment, load->segments, load->segment_count) {
        index_free(&segment->index);
    }
    mem_free(load->segments);
    mem_free(load->manifest);
    producers_free(&load->producers);
    damage_findings_free(&load->damage);
}

static enum err remove_leftovers(struct load *load, struct env_fs *fs)
{
    const struct name_list *names = &load->facts.files.leftovers;
    FOR_EACH_ITEM(name, *names) {
        RETURN_IF_ERROR(file_remove_in(fs, load->task.path, *name, &load->task.text));
    }
    return names->count > 0 ? env_fs_sync_dir(fs, load->task.path, &load->task.text) : ERR_NONE;
}

static enum err finish_compaction(struct load *load, struct env_fs *fs)
{
    FOR_EACH_ITEM(base, load->facts.files.swaps) {
        RETURN_IF_ERROR(load_swaps_install_gap_index(load, fs, *base));
    }
    RETURN_IF_ERROR(remove_leftovers(load, fs));
    FOR_EACH_ITEM(base, load->facts.files.swaps) {
        RETURN_IF_ERROR(load_swaps_finish(load, fs, *base));
    }
    return ERR_NONE;
}

/* Adds the number of wrong headers in the recovered segments of the metadata log to *count. */
static enum err visit_metadata_headers(struct load *load, const struct survey *survey,
                                       bool restores, int64_t *count)
{
    const struct offset_list *bases = &load->facts.files.segments;
    for (size_t i = survey_first_recovered(survey, &load->facts); i < bases->count; i++) {
        RETURN_IF_ERROR(metadata_headers_check(survey->fs, survey->path, bases->items[i], restores,
                                               count, survey->text));
    }
    return ERR_NONE;
}

static enum err refuse(struct load *load, const struct log_range *range)
{
    const char *path = load->task.path;
    int64_t synced_end = judge_synced_end(&load->facts);
    if (range->invalid != NULL) {
        return ERR_FAIL(&load->task.text, ERR_CORRUPT,
                        "%s/%020" PRId64 ".log is corrupt at offset %" PRId64
                        ", although the log was synced up to offset %" PRId64
                        "; nothing was changed: %s",
                        path, range->segment->summary.base_offset, range->first_offset, synced_end,
                        range->invalid->cause);
    }
    return ERR_FAIL(&load->task.text, ERR_CORRUPT,
                    "%s lacks the offsets %" PRId64 " to %" PRId64
                    ", although it was synced up to offset %" PRId64,
                    path, range->first_offset, range->next_offset - 1, synced_end);
}

static enum err apply_plan(struct load *load, struct env_fs *fs, bool *is_open)
{
    struct task *task = &load->task;
    const struct log_range *refused = judge_find(&load->plan, ACTION_REFUSE);
    if (refused != NULL) {
        return refuse(load, refused);
    }
    if (load->facts.files.is_missing) {
        RETURN_IF_ERROR(env_fs_mkdir(fs, task->path, &task->text));
        load->opened.created = true;
    }
    RETURN_IF_ERROR(remove_leftovers(load, fs));
    if (judge_find(&load->plan, ACTION_PLACEHOLDER) != NULL) {
        return load_apply_placeholders(load, fs);
    }
    *is_open = true;
    RETURN_IF_ERROR(topic_id_file_repair(&load->id_file, fs, task->dir->path, task->path,
                                         &load->rebuilt, &task->text));
    return load_apply(load, fs);
}

/* Surveys the log and makes the changes that follow. Sets *is_open unless that must be repeated. */
static enum err run_once(struct load *load, const struct survey *survey, bool *is_open)
{
    struct log_facts *facts = &load->facts;
    int64_t wrong_headers = 0;
    RETURN_IF_ERROR(survey_files(survey, facts));
    RETURN_IF_ERROR(topic_id_file_check(&load->id_file, survey, facts));
    if (facts->files.swaps.count > 0) {
        return finish_compaction(load, survey->fs);
    }
    if (facts->files.has_removal_file) {
        RETURN_IF_ERROR(removal_read(survey->fs, survey->path, &load->removal, survey->text));
    }
    RETURN_IF_ERROR(survey_epochs(survey, facts));
    if (facts->traits.is_metadata_log && load->restored_headers == 0) {
        RETURN_IF_ERROR(visit_metadata_headers(load, survey, false, &wrong_headers));
    }
    if (wrong_headers > 0) {
        return visit_metadata_headers(load, survey, true, &load->restored_headers);
    }
    RETURN_IF_ERROR(survey_segments(survey, facts));
    load->plan = judge_log(facts);
    return apply_plan(load, survey->fs, is_open);
}

void load_run(struct task *task, struct env_fs *fs)
{
    struct load *load = CONTAINER_OF(task, struct load, task);
    const struct checkpointed_offsets checkpoints = load->facts.checkpoints;
    const struct survey survey = {.fs = fs,
                                  .path = task->path,
                                  .text = &task->text,
                                  .scans_all = load->verify,
                                  .owner = load->had_write_failure ? NULL : &load->owner,
                                  .is_cancelled = &task->dir->shutting_down,
                                  .scanned_bytes =
                                      load->counted ? &task->dir->loads.recovered_bytes : NULL};
    /* If the task already has an error, it runs only to report that. */
    load->opened.created = load->fresh && task->error == ERR_NONE;
    bool is_open = load->fresh;
    for (int i = 0; task->error == ERR_NONE && !is_open; i++) {
        if (i == SURVEYS_MAX) {
            task->error = ERR_FAIL(&task->text, ERR_CORRUPT,
                                   "the files of %s do not keep the changes that recovery makes; "
                                   "check the disk, and that no other program changes them",
                                   task->path);
            return;
        }
        free_survey(load);
        load->facts.checkpoints = checkpoints;
        load->is_synced &= i == 0;
        task->error = run_once(load, &survey, &is_open);
    }
}
