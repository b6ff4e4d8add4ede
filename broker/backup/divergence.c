/* Recognizes a backup whose writer's metadata log has diverged from this cluster's, as happens when
 * all nodes are reverted to snapshots of their disks.
 *
 * Happy path: each description has the stamp of its writer's image, and the next writer finds that
 * stamp in its own metadata log.
 *
 * Failure modes: after a foreign stamp, the broker watches the cluster's description. If that still
 * changes, a copy of the cluster is running, and this one leaves the store alone. Otherwise each
 * writer keeps what it finds, and goes on in the next branch (format/backup_objects.h). The
 * controller records the topics that only the store has as deleted topics that never expire.
 *
 * Known limits:
 * - After a revert to a snapshot, a partition also shows records lost if it can no longer
 *   compare its last backed-up record. That happens if a client has deleted the record, or if it
 *   was compacted before the broker noticed the revert. Compaction then waits for up to an hour.
 * - After a revert to a snapshot that includes memory, a new leader knows only the last 16,384
 *   metadata batches, back to the metadata snapshot that it has loaded. It can mistake an older
 *   description of the lost branch for its own. New ids are unique only if the kernel reseeds
 *   its random generator, as Linux 5.18 does with a VM generation id. */
#include "broker/backup/backup_internal.h"
#include "broker/backup/format/backup_catalog.h"
#include "broker/backup/format/backup_check.h"
#include "broker/metadata/held_topics.h"

/* An image usually catches up by itself, which costs the controller nothing. */
enum { CATCH_UP_MS = 3000 };
enum { LOST_TOPICS_MAX = 500 }; /* A later search finds the others. */

enum { RECENT_BATCHES_KEPT = 16384 }; /* Up to twice as many are in memory. */

/* A controller that is resumed with its memory stays in its epoch, so only the content of a batch
 * shows that its log has diverged. */
struct batch_checksum {
    int64_t base_offset;
    int32_t last_offset_delta;
    uint32_t checksum; /* 31 bits of the CRC, which also covers the timestamps. */
};

void divergence_note_batches(struct tier *tier, const uint8_t *batches, size_t size_bytes)
{
    if (tier == NULL) {
        return;
    }
    __auto_type recent = &tier->backup->recent_batches;
    struct batch batch;
    /* The caller reports a malformed batch when it applies the records. */
    for (size_t at = 0;
         at < size_bytes && batch_parse(batches + at, size_bytes - at, &batch, NULL) == ERR_NONE;
         at += batch.size) {
        if (recent->count == 2 * (size_t)RECENT_BATCHES_KEPT) {
            recent->count = RECENT_BATCHES_KEPT;
            memcpy(recent->items, recent->items + recent->count,
                   recent->count * sizeof *recent->items);
        }
        *MEM_PUSH(recent->items, recent->count, recent->capacity) =
            (struct batch_checksum){batch.base_offset, batch.last_offset_delta, batch.crc >> 1};
    }
}

/* Returns 0 if the batch with that record is unknown. */
static int64_t find_batch_checksum(const struct tier *tier, int64_t offset)
{
    const struct batch_checksum *items = tier->backup->recent_batches.items;
    size_t count = tier->backup->recent_batches.count;
    size_t at = BISECT(i, count, items[i].base_offset + items[i].last_offset_delta < offset);
    return at < count && items[at].base_offset <= offset ? items[at].checksum : 0;
}

struct metadata_stamp divergence_own_stamp(const struct tier *tier)
{
    int64_t offset = image_offset(tier->config.image);
    int32_t epoch = image_epoch(tier->config.image);
    int64_t checksum = tier->backup->config.epoch_checksum(tier->backup->config.ctx, epoch);
    return (struct metadata_stamp){
        offset, epoch, checksum < 0 ? -1 : find_batch_checksum(tier, offset) << 32 | checksum};
}

static bool is_contradicted(const struct tier *tier, struct metadata_stamp stamp)
{
    bool is_known = stamp.epoch_checksum >= 0;
    int64_t theirs = is_known ? stamp.epoch_checksum >> 32 : 0;
    int64_t ours = find_batch_checksum(tier, stamp.offset);
    return (theirs != 0 && ours != 0 && theirs != ours) ||
           tier->backup->config.is_contradicted(tier->backup->config.ctx, stamp.offset, stamp.epoch,
                                                is_known ? stamp.epoch_checksum & UINT32_MAX : -1);
}

void divergence_end_doubt(struct stamp_doubt *doubt)
{
    if (doubt->state == DOUBT_SYNCING) {
        list_remove(&doubt->wait.node);
    }
    doubt->state = DOUBT_NONE;
}

static void on_image_current(struct image_wait *wait)
{
    CONTAINER_OF(wait, struct stamp_doubt, wait)->state = DOUBT_SYNCED;
}

enum stamp_verdict divergence_judge(struct tier *tier, struct metadata_stamp stamp,
                                    struct stamp_doubt *doubt)
{
    int64_t own_offset = image_offset(tier->config.image);
    int64_t now_ms = env_now_ms(tier->env);
    if (own_offset >= doubt->offset || stamp.offset < doubt->offset) {
        divergence_end_doubt(doubt);
    }
    if (doubt->state == DOUBT_SYNCED || is_contradicted(tier, stamp)) {
        return STAMP_FOREIGN;
    }
    if (stamp.offset <= own_offset) {
        return STAMP_OWN;
    }
    if (doubt->state == DOUBT_NONE) {
        *doubt =
            (struct stamp_doubt){DOUBT_NOTED, stamp.offset, now_ms, {.done = on_image_current}};
    } else if (doubt->state == DOUBT_NOTED && now_ms - doubt->since_ms >= CATCH_UP_MS &&
               !tier->is_stopping) {
        doubt->state = DOUBT_SYNCING;
        image_sync_wait(tier, &doubt->wait);
    }
    return STAMP_AHEAD;
}

bool divergence_is_same_cluster(const struct tier *tier, const struct backup_cluster *stored)
{
    const struct image *image = tier->config.image;
    bool has_unique_id = !str_equal(tier->backup->cluster_id, tier->config.cluster_id);
    return has_unique_id || image_topic_by_id(image, &stored->metadata_topic_id) != NULL ||
           ARRAY_ANY(topic, stored->topics.items, stored->topics.count,
                     image_topic_by_id(image, &topic->topic_id) != NULL);
}

static void enter(struct tier *tier, enum watch_state state)
{
    struct writer_watch *watch = &tier->backup->ownership.watch;
    if (state == watch->state) {
        return;
    }
    if (state == WATCH_CLEAR) {
        divergence_end_doubt(&watch->doubt);
    }
    if (state == WATCH_CLEAR && watch->state >= WATCH_QUIET) {
        env_warn(tier->env, "tiered storage: no copy of this cluster writes to the object store; "
                            "keeping the backup that the lost metadata has left, and going on");
    }
    if (state == WATCH_QUIET || watch->state == WATCH_QUIET) { /* That state delays compaction. */
        for (struct tiered_partition *each = tier->by_key; each != NULL; each = each->hh.next) {
            tiered_partition_wake(each);
        }
    }
    watch->state = state;
    watch->entered_ms = env_now_ms(tier->env);
    permission_update(tier);
    if (state >= WATCH_QUIET && !store_lease_is_lost(tier->backup->lease.status)) {
        env_error(tier->env, "tiered storage: %s", divergence_failure(tier).message);
    }
}

void divergence_review(struct tier *tier)
{
    struct writer_watch *watch = &tier->backup->ownership.watch;
    if (watch->state == WATCH_UNREAD || watch->state == WATCH_CLEAR) {
        return;
    }
    enum stamp_verdict verdict = divergence_judge(tier, watch->stamp, &watch->doubt);
    if (verdict == STAMP_OWN) {
        enter(tier, WATCH_CLEAR);
    } else if (verdict == STAMP_FOREIGN && watch->state == WATCH_JUDGING) {
        enter(tier, WATCH_QUIET);
    }
}

void divergence_note_description(struct tier *tier, const struct backup_cluster *stored,
                                 int64_t read_ms)
{
    struct writer_watch *watch = &tier->backup->ownership.watch;
    ASSERT(watch->state != WATCH_CLEAR);
    if (stored == NULL || !divergence_is_same_cluster(tier, stored)) {
        enter(tier, WATCH_CLEAR);
        return;
    }
    bool has_changed = watch->state == WATCH_UNREAD || stored->time_ms != watch->time_ms ||
                       stored->metadata_offset != watch->stamp.offset;
    if (has_changed) {
        watch->stamp = STAMP_OF(stored);
        watch->time_ms = stored->time_ms;
        watch->changed_ms = env_now_ms(tier->env);
    }
    if (watch->state == WATCH_UNREAD) {
        enter(tier, WATCH_JUDGING);
    } else if (watch->state >= WATCH_QUIET && has_changed) {
        if (divergence_judge(tier, watch->stamp, &watch->doubt) == STAMP_FOREIGN) {
            enter(tier, WATCH_SECOND_WRITER);
        }
    } else if (!lease_is_held(tier)) {
        /* The search for lost topics needs the lease, and must precede the first deletion. */
        watch->changed_ms = env_now_ms(tier->env);
    } else if (watch->state == WATCH_SECOND_WRITER && tier->backup->lease.was_claimed) {
        /* The other writer stops when it reads the claimed lease. */
        watch->changed_ms = env_now_ms(tier->env);
        enter(tier, WATCH_QUIET);
    } else if (watch->state == WATCH_QUIET &&
               read_ms - watch->changed_ms >= ownership_permit_ms(tier)) {
        enter(tier, WATCH_CLEAR);
    }
    divergence_review(tier);
}

void divergence_note_error(struct tier *tier, enum err error)
{
    if ((error == ERR_IN_USE || error == ERR_STALE) &&
        tier->backup->ownership.watch.state == WATCH_CLEAR) {
        enter(tier, WATCH_UNREAD);
    }
}

struct tier_failure divergence_failure(const struct tier *tier)
{
    const struct writer_watch *watch = &tier->backup->ownership.watch;
    if (watch->state < WATCH_QUIET) {
        return (struct tier_failure){.since_ms = -1};
    }
    return (struct tier_failure){
        watch->entered_ms,
        watch->state == WATCH_QUIET
            ? "the backup is newer than this cluster's metadata, as after a revert to a snapshot. "
              "Once the cluster holds its lease, it resumes within three times "
              "remote.backup.interval.ms, unless a copy of the cluster writes to it"
            : "a copy of this cluster with other metadata writes to the same backup, so this "
              "broker neither writes nor deletes objects. Stop one of the two clusters, and "
              "restart the brokers of the other"};
}

/* Finds the last batch that begins at or below `offset` in the segment which supplies that offset.
 * Leaves *found unchanged if there is none. */
static enum err read_batch(const struct remote_call *call, const struct backup_location *location,
                           const struct backup_partition *point, int64_t offset,
                           struct batch *found, struct err_text *text)
{
    const struct backup_partition_segment *named =
        ARRAY_FIND(item, point->segments.items, point->segments.count, item->valid_end > offset);
    if (named == NULL) {
        return ERR_NONE;
    }
    LOCAL_ARENA(arena);
    struct remote_segment segment = {.start_offset = named->start_offset,
                                     .end_offset = named->end_offset,
                                     .size_bytes = named->size_bytes};
    struct object_scan scan = {
        call, &segment, backup_locate_segment(location, wire_str_dup(&arena, point->topic), named),
        .max_message_bytes = segment.size_bytes};
    enum err e = ERR_NONE;
    while (e == ERR_NONE && scan.downloaded_bytes < segment.size_bytes) {
        struct slice block = {0};
        struct batch batch;
        e = object_scan_next(&scan, &block, text);
        for (size_t at = 0;
             at < block.size &&
             batch_parse(block.data + at, block.size - at, &batch, NULL) == ERR_NONE &&
             batch.base_offset <= offset;
             at += batch.size) {
            *found = batch;
        }
    }
    object_scan_free(&scan);
    return e;
}

enum err divergence_compare_end(const struct remote_call *call,
                                const struct backup_location *location,
                                const struct backup_partition *foreign,
                                const struct backup_partition *own, bool *is_shared,
                                struct err_text *text)
{
    int64_t offset = foreign->segments.items[foreign->segments.count - 1].valid_end - 1;
    struct batch theirs = {0};
    struct batch ours = {0};
    enum err e = read_batch(call, location, foreign, offset, &theirs, text);
    if (e == ERR_NONE) {
        e = read_batch(call, location, own, offset, &ours, text);
    }
    *is_shared = e == ERR_NONE && ours.size > 0 && ours.base_offset == theirs.base_offset &&
                 ours.crc == theirs.crc;
    return backup_classify_error(e, &(int8_t){0}) ? ERR_NONE : e;
}

/* Returns true if the store's description of this topic is worth reading. That includes a topic
 * that the image shows as deleted: the lost branch may have undeleted it and written more records,
 * which would be erased when the deletion expires here. */
static bool may_be_lost(const struct image *image, const struct backup_cluster *stored,
                        const struct uuid *id, bool *needs_foreign_stamp)
{
    if (!remote_data_may_be_lost(image, id)) {
        return false;
    }
    const struct backup_cluster_topic *listed = ARRAY_FIND(
        topic, stored->topics.items, stored->topics.count, uuid_equal(&topic->topic_id, id));
    bool is_deleted = remote_data_is_kept(image, id);
    *needs_foreign_stamp = is_deleted && (listed == NULL || listed->deleted_ms > 0);
    return !is_deleted || listed != NULL || held_topic_exists(image, id);
}

enum err divergence_find_lost_topics(const struct remote_call *call,
                                     struct backup_location location, const struct image *image,
                                     const struct backup_cluster *stored, struct lost_topics *out,
                                     struct err_text *text)
{
    LOCAL_ARENA(names);
    struct object_listing folders;
    enum err e = object_store_list(
        &call->objects, backup_folder(&location, BACKUP_OF_CLUSTER, &names), &folders, text);
    for (size_t i = 0; e == ERR_NONE && i < folders.count; i++) {
        LOCAL_ARENA(arena);
        char *id = arena_strdup(&arena, folders.entries[i].name);
        id[strlen(id) - 1] = '\0';
        bool needs_foreign_stamp = false;
        if (!uuid_parse(id, &location.topic_id) || uuid_is_zero(&location.topic_id) ||
            !may_be_lost(image, stored, &location.topic_id, &needs_foreign_stamp)) {
            continue;
        }
        struct backup_partition last = {0};
        e = backup_read_last_partition(call, location, 0, &last, &(struct backup_problems){0},
                                       &arena, text);
        if (e == ERR_NONE) {
            struct wire_str name = last.new_name.size > 0 ? last.new_name : last.topic;
            struct lost_topic *lost = MEM_PUSH(out->items, out->count, out->capacity);
            *lost = (struct lost_topic){location.topic_id, .partition_count = last.partition_count,
                                        .stamp = STAMP_OF(&last),
                                        .needs_foreign_stamp = needs_foreign_stamp};
            snprintf(lost->name, sizeof lost->name, "%.*s", name.size, name.data);
        }
        /* The denial may end, and must not hide a lost topic. */
        if (e == ERR_ACCESS || e == ERR_REFUSED) {
            err_wrap(
                text,
                "cannot read the backup of a deleted or lost topic; allow the read, or give up "
                "that backup with `barnabas topic purge %s --unheld`",
                id);
        }
        /* A topic without a usable description stays unknown, and is therefore kept. A deleted
         * topic's description may outlast its key pair, which gives ERR_INVALID. */
        e = e == ERR_INVALID || backup_classify_error(e, &(int8_t){0}) ? ERR_NONE : e;
    }
    object_listing_free(&folders);
    return e;
}

/* Decides whether a topic that only the store has was lost by a revert, or merely deleted. If the
 * cluster's description is foreign (`own` is NULL), the topic normally counts as lost. Otherwise a
 * deleted topic may just have left a description behind, so the topic's own stamp must be foreign.
 * That stamp must also be newer than `own`: with a topic stamped at metadata offset 80 and `own` at
 * 90, the writer of `own` has already dealt with the topic. */
static enum stamp_verdict judge_topic(struct tier *tier, const struct backup_cluster *own,
                                      const struct lost_topic *topic, struct stamp_doubt *doubt)
{
    if (own == NULL && !topic->needs_foreign_stamp) {
        return STAMP_FOREIGN;
    }
    if (own != NULL && topic->stamp.offset <= own->metadata_offset) {
        return STAMP_OWN;
    }
    /* All topics share one doubt, which tracks a stamp ahead of the image. Judging an older stamp
     * with it would reset that wait in every search. */
    bool is_ahead = topic->stamp.offset > image_offset(tier->config.image);
    return divergence_judge(tier, topic->stamp, is_ahead ? doubt : &(struct stamp_doubt){0});
}

bool divergence_confirm_lost_topics(struct tier *tier, const struct backup_cluster *own,
                                    struct lost_topics *topics, struct stamp_doubt *doubt)
{
    bool is_decided = true;
    size_t count = 0;
    FOR_EACH_ITEM(topic, *topics) {
        if (count < LOST_TOPICS_MAX && remote_data_may_be_lost(tier->config.image, &topic->id)) {
            enum stamp_verdict verdict = judge_topic(tier, own, topic, doubt);
            is_decided &= verdict != STAMP_AHEAD;
            topics->items[count] = *topic;
            count += verdict == STAMP_FOREIGN;
        }
    }
    topics->count = count;
    return is_decided;
}
