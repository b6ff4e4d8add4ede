/* Happy path: an application commits an offset after its output is acknowledged, and the writer
 * reads the log end offsets after the committed ones. If every restored partition reaches that
 * end, the restore therefore has the output of all input below the committed offsets.
 *
 * Failure modes: older offsets only repeat more work, so a search passes over a checkpoint that is
 * missing, damaged or in doubt. */
#include "broker/backup/format/backup_checkpoints.h"

#include "broker/tier/format/remote_objects.h"
#include "common/old_formats/old_backup.h"
#include "common/wire/reflection.h"

enum { NUMBER_DIGITS = 19, CUT_EPOCHS_MAX = 16 };

static char *checkpoint_folder(const struct backup_location *location, struct arena *arena)
{
    return arena_printf(arena, "%scheckpoints/", backup_folder(location, BACKUP_OF_CLUSTER, arena));
}

static char *checkpoint_key(const struct backup_location *location,
                            struct backup_checkpoint checkpoint, struct arena *arena)
{
    return arena_printf(arena, "%s%0*" PRId64 "-%0*" PRId64, checkpoint_folder(location, arena),
                        NUMBER_DIGITS, checkpoint.id, NUMBER_DIGITS, checkpoint.changed_ms);
}

enum err backup_list_checkpoints(const struct remote_call *call,
                                 const struct backup_location *location,
                                 struct backup_checkpoints *all, struct err_text *text)
{
    LOCAL_ARENA(arena);
    struct object_listing listing;
    const char *folder = checkpoint_folder(location, &arena);
    enum err e = object_store_list(&call->objects, folder, &listing, text);
    all->count = 0;
    FOR_EACH(entry, listing.entries, listing.count) {
        char *end = NULL;
        struct backup_checkpoint checkpoint = {.id = strtoll(entry->name, &end, 10)};
        checkpoint.changed_ms = *end == '-' ? strtoll(end + 1, NULL, 10) : -1;
        const char *name = checkpoint_key(location, checkpoint, &arena) + strlen(folder);
        if (checkpoint.id > 0 && checkpoint.id < INT64_MAX / 2 && checkpoint.changed_ms >= 0 &&
            strcmp(name, entry->name) == 0) {
            *MEM_PUSH(all->items, all->count, all->capacity) = checkpoint;
        }
    }
    object_listing_free(&listing);
    return e == ERR_CORRUPT ? ERR_IO : e;
}

enum err backup_add_checkpoint(const struct remote_call *call,
                               const struct backup_location *location,
                               struct backup_checkpoints *all, const struct backup_cluster *content,
                               struct err_text *text)
{
    LOCAL_ARENA(arena);
    struct backup_checkpoint checkpoint = {content->checkpoint_id, content->changed_ms};
    ASSERT(all->count == 0 || all->items[all->count - 1].id < checkpoint.id);
    RETURN_IF_ERROR(backup_write_copy(call, location, checkpoint_key(location, checkpoint, &arena),
                                      content, text));
    *MEM_PUSH(all->items, all->count, all->capacity) = checkpoint;
    return ERR_NONE;
}

/* Returns the gap that the deletion of a checkpoint would leave, relative to its age. */
static double relative_gap(const struct backup_checkpoints *all, size_t index)
{
    int64_t from_ms = all->items[index - 1].changed_ms;
    return (double)(all->items[index + 1].changed_ms - from_ms) /
           (double)MAX(all->items[all->count - 1].changed_ms - from_ms, 1);
}

/* Returns the index of the next checkpoint to delete, or the count. The newest one always stays. */
static size_t choose_obsolete(const struct backup_checkpoints *all, int64_t expiry_ms)
{
    if (all->count > 1 && all->items[1].changed_ms < expiry_ms) {
        return 0;
    }
    size_t best = 1;
    for (size_t i = 2; i + 1 < all->count; i++) {
        best = relative_gap(all, i) < relative_gap(all, best) ? i : best;
    }
    return all->count > BACKUP_CHECKPOINTS_MAX ? best : all->count;
}

enum err backup_prune_checkpoints(const struct remote_call *call,
                                  const struct backup_location *location,
                                  struct backup_checkpoints *all, int64_t expiry_ms,
                                  struct err_text *text)
{
    LOCAL_ARENA(arena);
    size_t index;
    while ((index = choose_obsolete(all, expiry_ms)) < all->count) {
        const char *key = checkpoint_key(location, all->items[index], &arena);
        RETURN_IF_ERROR(object_store_delete(&call->objects, key, text));
        ARRAY_REMOVE(all->items, all->count, index, 1);
    }
    return ERR_NONE;
}

static void add_cut_epoch(backup_cut *cut, const struct backup_partition_epoch *epoch)
{
    struct describe_backup_request_epoch *all = cut->epochs.items;
    if (cut->epochs.count > 0 && all[cut->epochs.count - 1].leader_epoch >= epoch->leader_epoch) {
        return;
    }
    /* If the list is full, merge its two oldest epochs: epoch 1 from offset 0 and epoch 2 from 50
     * become epoch 2 from 0. That is safe, because cut_reaches() can then only reject more backup
     * checkpoints as diverged, and the restore takes an older one. */
    if (cut->epochs.count == CUT_EPOCHS_MAX) {
        all[1].offset = all[0].offset;
        ARRAY_REMOVE(all, cut->epochs.count, 0, 1);
    }
    all[cut->epochs.count++] = (struct describe_backup_request_epoch){
        .leader_epoch = epoch->leader_epoch, .offset = epoch->offset};
}

backup_cut backup_cut_of(const struct backup_location *location,
                         const struct backup_partition *point, struct arena *arena)
{
    backup_cut cut = {.topic_id = location->topic_id,
                      .partition = location->partition,
                      .time_ms = point->partition_count > 0 ? point->time_ms : -1,
                      .stable_offset = point->end_offset,
                      .leader_epoch = point->leader_epoch};
    FOR_EACH_ITEM(txn, point->open_transactions) {
        if (txn->outcome == BACKUP_OUTCOME_UNKNOWN) { /* The source may have committed it. */
            cut.stable_offset = MIN(cut.stable_offset, txn->first_offset);
        }
    }
    ITEMS_RESERVE(arena, cut.epochs, CUT_EPOCHS_MAX);
    FOR_EACH_ITEM(segment, point->segments) {
        FOR_EACH_ITEM(epoch, segment->epochs) {
            if (epoch->offset < segment->valid_end) {
                add_cut_epoch(&cut, epoch);
            }
        }
    }
    return cut;
}

int backup_compare_ranges(const void *left, const void *right)
{
    const struct backup_cluster_range *a = left;
    const struct backup_cluster_range *b = right;
    int order = memcmp(&a->topic_id, &b->topic_id, sizeof a->topic_id);
    return order != 0 ? order : COMPARE(a->partition, b->partition);
}

const struct backup_cluster_range *backup_find_range(const struct backup_cluster *cluster,
                                                     struct uuid topic_id, int32_t partition)
{
    struct backup_cluster_range key = {.topic_id = topic_id, .partition = partition};
    const struct backup_cluster_range *range =
        ARRAY_SEARCH(&key, cluster->ranges.items, cluster->ranges.count, backup_compare_ranges);
    return range != NULL && range->end_offset >= 0 ? range : NULL;
}

/* Returns true if the cut has every record that its partition had at the time of `cluster`. */
static bool cut_reaches(const backup_cut *cut, const struct backup_cluster *cluster)
{
    const struct backup_cluster_range *range =
        backup_find_range(cluster, cut->topic_id, cut->partition);
    if (range == NULL) {
        /* The partition must have been created later, and not deleted earlier. */
        return (cut->time_ms < 0 || cluster->time_ms <= cut->time_ms) &&
               !ARRAY_ANY(topic, cluster->topics.items, cluster->topics.count,
                          uuid_equal(&topic->topic_id, &cut->topic_id) &&
                              cut->partition < topic->partition_count);
    }
    /* After an unclean election, the same offsets can hold other records. */
    bool may_diverge =
        range->leader_epoch > cut->leader_epoch ||
        ARRAY_ANY(epoch, cut->epochs.items, cut->epochs.count,
                  epoch->leader_epoch > range->leader_epoch && epoch->offset < range->end_offset);
    return range->end_offset == 0 || (range->end_offset <= cut->stable_offset && !may_diverge);
}

static bool is_candidate(const struct backup_checkpoint_search *search, int64_t id,
                         int64_t changed_ms)
{
    return id <= search->max_id && (search->at_ms <= 0 || changed_ms <= search->at_ms);
}

static bool check_cuts(struct backup_checkpoint_search *search,
                       const struct backup_cluster *cluster)
{
    FOR_EACH(cut, search->cuts, search->cut_count) {
        if (!cut_reaches(cut, cluster)) {
            search->limit = cut;
            return false;
        }
    }
    return true;
}

/* Sets search->found if the cuts permit that. Returns an error only if the store has failed. */
static enum err try_checkpoint(const struct remote_call *call,
                               const struct backup_location *location,
                               struct backup_checkpoint checkpoint,
                               struct backup_checkpoint_search *search, struct arena *arena,
                               struct err_text *text)
{
    LOCAL_ARENA(scratch);
    struct backup_cluster content;
    struct err_text why = {""};
    const char *key = checkpoint_key(location, checkpoint, &scratch);
    enum err e = backup_read_copy(call, location, key, &content, &scratch, &why);
    if (e == ERR_NONE && content.checkpoint_id != checkpoint.id) {
        e = ERR_FAIL(&why, ERR_UNSUPPORTED,
                     "%s was written under another key; put the right object back", key);
    }
    if (e == ERR_NONE && check_cuts(search, &content)) {
        wire_value_copy(wire_value_of(&wire_backup_cluster, 0, &search->found),
                        wire_value_view(&wire_backup_cluster, 0, &content), arena);
    } else if (e == ERR_CORRUPT || e == ERR_UNSUPPORTED) {
        search->problem = why;
    } else if (e != ERR_NONE && e != ERR_NOT_FOUND) { /* A running source deletes checkpoints. */
        return ERR_FAIL(text, e, "%s", why.text);
    }
    return ERR_NONE;
}

struct wire_str backup_checkpoint_omission(const struct backup_cluster *newest,
                                           const struct backup_checkpoint_search *search,
                                           struct arena *arena)
{
    const char *omission = wire_str_dup(arena, newest->omission);
    return wire_str(search->problem.text[0] == '\0'
                        ? omission
                        : arena_printf(arena, "%s%sthe groups resume at older offsets, because %s",
                                       omission, omission[0] != '\0' ? "; " : "",
                                       search->problem.text));
}

enum err backup_find_checkpoint(const struct remote_call *call,
                                const struct backup_location *location,
                                const struct backup_cluster *newest,
                                struct backup_checkpoint_search *search, struct arena *arena,
                                struct err_text *text)
{
    if (newest->time_ms > 0 && is_candidate(search, newest->checkpoint_id, newest->changed_ms) &&
        (old_backup_lacks_ranges(newest) || check_cuts(search, newest))) {
        search->found = *newest;
        return ERR_NONE;
    }
    struct backup_checkpoints all = {0};
    search->found = (struct backup_cluster){.time_ms = -1, .checkpoint_id = BACKUP_NO_CHECKPOINT};
    enum err e = backup_list_checkpoints(call, location, &all, text);
    for (size_t i = all.count; e == ERR_NONE && search->found.time_ms < 0 && i-- > 0;) {
        if (is_candidate(search, all.items[i].id, all.items[i].changed_ms)) {
            e = try_checkpoint(call, location, all.items[i], search, arena, text);
        }
    }
    mem_free(all.items);
    return e;
}

DEFINE_ORDER(by_topic_id, struct backup_cluster_topic,
             memcmp(&a->topic_id, &b->topic_id, sizeof a->topic_id))

enum err backup_rewind_cluster(const struct remote_call *call,
                               const struct backup_location *location, int64_t at_ms,
                               struct backup_cluster *cluster, struct arena *arena,
                               struct err_text *text)
{
    struct backup_checkpoint_search search = {.max_id = INT64_MAX, .at_ms = at_ms};
    struct backup_cluster *past = &search.found;
    if (at_ms <= 0) {
        return ERR_NONE;
    }
    RETURN_IF_ERROR(backup_find_checkpoint(call, location, cluster, &search, arena, text));
    if (past->time_ms < 0) {
        return ERR_NONE;
    }
    ARRAY_SORT(past->topics.items, past->topics.count, by_topic_id);
    FOR_EACH_MUTABLE(topic, cluster->topics.items, cluster->topics.count) {
        const struct backup_cluster_topic *old =
            ARRAY_SEARCH(topic, past->topics.items, past->topics.count, by_topic_id);
        if (old != NULL) {
            topic->configs = old->configs;
            topic->is_tiered = old->is_tiered;
            topic->replication_factor = old->replication_factor;
        }
    }
    past->time_ms = MIN(past->time_ms, at_ms);
    past->next_producer_id = cluster->next_producer_id;
    /* The principal that caused an accident must not regain its access. */
    past->rows = cluster->rows;
    past->acls = cluster->acls;
    past->topics = cluster->topics;
    past->deleted_topics = cluster->deleted_topics;
    *cluster = *past;
    return ERR_NONE;
}
