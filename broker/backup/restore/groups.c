/* Decides where the groups resume in a restored topic.
 *
 * Happy path: a group resumes at its offset in the restore's backup checkpoint. A group that
 * committed its first offset later resumes where the log then started, because auto.offset.reset
 * could skip records.
 *
 * Failure modes: if a running source has deleted the checkpoint, the next older one is used. The
 * same applies if the source has lost records between the choice of the checkpoint and the load of
 * a log. Without one, the groups start at the oldest record of the backup history. */
#include "broker/backup/format/backup_checkpoints.h"
#include "broker/backup/restore/restore_internal.h"
#include "common/old_formats/old_backup.h"
#include "common/wire/reflection.h"

static int compare_group_ids(struct wire_str a, struct wire_str b)
{
    return a.size != b.size || a.size <= 0 ? COMPARE(a.size, b.size)
                                           : memcmp(a.data, b.data, (size_t)a.size);
}

DEFINE_ORDER(compare_resumed, struct resumed_offset, compare_group_ids(a->group_id, b->group_id),
             COMPARE(a->partition, b->partition), COMPARE(b->offset, a->offset))

static size_t count_offsets(const struct backup_cluster *cluster, const restored_topic *topic)
{
    size_t count = 0;
    FOR_EACH_ITEM(group, cluster->groups) {
        FOR_EACH_ITEM(offset, backup_offsets_of(group)) {
            count += uuid_equal(&offset->topic_id, &topic->source_topic_id);
        }
    }
    return count;
}

/* Adds the offsets of `from`, or -1 for each unless that is the checkpoint. */
static void collect_offsets(struct restored_groups *out, const restored_topic *topic,
                            const struct backup_cluster *from, bool is_checkpoint)
{
    FOR_EACH_ITEM(group, from->groups) {
        struct backup_group_offsets offsets = backup_offsets_of(group);
        FOR_EACH_ITEM(in, offsets) {
            if (uuid_equal(&in->topic_id, &topic->source_topic_id) && in->partition >= 0 &&
                in->partition < topic->partition_count) {
                out->items[out->count++] = (struct resumed_offset){
                    .group_id = group->group_id,
                    .partition = in->partition,
                    .is_share_group = offsets.is_share_group,
                    .is_outdated = is_checkpoint && group->is_outdated,
                    .offset = is_checkpoint ? in->offset : -1,
                    .metadata = is_checkpoint ? in->metadata : wire_str("")};
            }
        }
    }
}

/* The checkpoint has g as a consumer group. If g has been deleted since and is now a share group,
 * its restored offsets would keep the share group's members out. */
static void drop_replaced_groups(struct restored_groups *out)
{
    int32_t count = 0;
    for (int32_t first = 0, end = 0; first < out->count; first = end) {
        const struct resumed_offset *newest = &out->items[first];
        for (end = first;
             end < out->count && wire_str_equal(out->items[end].group_id, newest->group_id);
             end++) {
            newest = out->items[end].offset < 0 ? &out->items[end] : newest;
        }
        bool is_share_group = newest->is_share_group;
        for (int32_t i = first; i < end; i++) {
            if (out->items[i].is_share_group == is_share_group) {
                out->items[count++] = out->items[i];
            }
        }
    }
    out->count = count;
}

static void plan_groups(struct restored_groups *out, const restored_topic *topic,
                        const struct backup_cluster *checkpoint,
                        const struct backup_cluster *newest, struct arena *arena)
{
    ITEMS_RESERVE(arena, *out, count_offsets(checkpoint, topic) + count_offsets(newest, topic));
    collect_offsets(out, topic, checkpoint, true);
    collect_offsets(out, topic, newest, false);
    ARRAY_SORT(out->items, out->count, compare_resumed);
    drop_replaced_groups(out);
    out->from_offsets = arena_array(arena, (size_t)topic->partition_count, sizeof(int64_t));
    for (int32_t i = 0; i < topic->partition_count; i++) {
        out->from_offsets[i] = -1;
    }
    int32_t count = 0;
    FOR_EACH_MUTABLE(next, out->items, out->count) {
        if (count > 0 && out->items[count - 1].partition == next->partition &&
            wire_str_equal(out->items[count - 1].group_id, next->group_id)) {
            continue;
        }
        /* A restore loads the records from the lowest offset of any group on. If an abandoned group
         * stood at 10 while the log started at 400 at the checkpoint, the group resumes at 400, so
         * that it does not bring back 390 deleted records. */
        const struct backup_cluster_range *range =
            backup_find_range(checkpoint, topic->source_topic_id, next->partition);
        next->offset =
            MAX(next->offset, range != NULL && !next->is_outdated ? range->start_offset : 0);
        int64_t *from = &out->from_offsets[next->partition];
        if (!old_backup_lacks_ranges(checkpoint) && (*from < 0 || next->offset < *from)) {
            *from = next->offset;
        }
        out->items[count++] = *next;
    }
    out->count = count;
}

/* Finds the offsets from which the groups are known to need records. A group's offset of 500 may be
 * too new to resume at, but it still shows that the group had not processed the records from 500
 * on. */
static enum err
find_needed_offsets(const struct remote_call *call, const struct backup_location *source,
                    const restored_topic *topic, const struct backup_cluster *newest,
                    struct restored_groups *out, struct arena *arena, struct err_text *text)
{
    struct backup_checkpoints all = {0};
    enum err e = backup_list_checkpoints(call, source, &all, text);
    struct backup_checkpoint_search oldest = {.max_id =
                                                  all.count > 0 ? all.items[0].id : INT64_MAX};
    mem_free(all.items);
    RETURN_IF_ERROR(e);
    RETURN_IF_ERROR(backup_find_checkpoint(call, source, newest, &oldest, arena, text));
    struct restored_groups later = {0};
    plan_groups(&later, topic, oldest.found.time_ms >= 0 ? &oldest.found : newest, newest, arena);
    out->needed_offsets = later.from_offsets;
    return ERR_NONE;
}

static void add_loaded_cuts(struct backup_checkpoint_search *search, const restored_topic *topic,
                            const restored_partition *loaded, struct arena *arena)
{
    backup_cut *cuts = arena_array(arena, (size_t)topic->partition_count, sizeof *cuts);
    search->cuts = cuts;
    FOR_EACH(row, loaded, topic->partition_count) {
        if (row->cuts.count > 0) {
            backup_cut *cut = &cuts[search->cut_count++];
            *cut = (backup_cut){.topic_id = topic->source_topic_id, .partition = row->partition};
            wire_value_copy(
                (struct wire_value){.at = cut, .type = &wire_struct_describe_backup_request_cut},
                (struct wire_value){.at = row->cuts.items,
                                    .type = &wire_struct_stored_restore_progress_cut},
                arena);
        }
    }
}

enum err restore_plan_groups(const struct remote_call *call, const restored_topic *topic,
                             const struct backup_cluster *newest, const restored_partition *loaded,
                             struct restored_groups *out, struct arena *arena,
                             struct err_text *text)
{
    struct backup_location source = {.key_prefix = wire_str_dup(arena, topic->key_prefix),
                                     .cluster_id = wire_str_dup(arena, topic->cluster_id)};
    struct backup_checkpoint_search search = {
        .max_id = topic->checkpoint_id != 0 ? topic->checkpoint_id : INT64_MAX};
    if (loaded != NULL) {
        add_loaded_cuts(&search, topic, loaded, arena);
    }
    RETURN_IF_ERROR(backup_find_checkpoint(call, &source, newest, &search, arena, text));
    *out = (struct restored_groups){.omission = backup_checkpoint_omission(newest, &search, arena)};
    out->limiting_partition = search.limit != NULL ? search.limit->partition : -1;
    plan_groups(out, topic, &search.found, newest, arena);
    out->needed_offsets = out->from_offsets;
    if (search.found.checkpoint_id == BACKUP_NO_CHECKPOINT && out->count > 0) {
        return find_needed_offsets(call, &source, topic, newest, out, arena, text);
    }
    return ERR_NONE;
}
