/* Happy path: the store returns the written description, and two listings show every archive and
 * every segment's objects.
 *
 * Failure modes: a direct request confirms that an object is missing. To limit those requests, an
 * object of the backup history is skipped once a later point is known to be affected. */
#include "broker/backup/format/backup_scrub.h"

#include "broker/backup/format/backup_check.h"
#include "broker/backup/format/backup_points.h"

#define NEWEST_POINT_MS INT64_MAX

struct scrub_run {
    struct backup_scrub *scrub;
    struct segment_lookup own;   /* Has the whole folder of the segments. */
    struct segment_lookup other; /* For segments in other folders, such as borrowed ones. */
    struct uuid *listed_ids;     /* Sorted, with one for each entry of own.listing. */
    struct err_text *text;
};

DEFINE_ORDER(by_listed_id, struct uuid, memcmp(a, b, sizeof *a))
DEFINE_ORDER(by_scrubbed_id, struct scrub_segment,
             by_listed_id(&a->location.segment_id, &b->location.segment_id))

static size_t count_id(const struct uuid *ids, size_t count, const struct uuid *id)
{
    size_t first = BISECT(i, count, by_listed_id(&ids[i], id) < 0);
    return BISECT(i, count, by_listed_id(&ids[i], id) <= 0) - first;
}

size_t backup_scrub_count_unknown(const struct backup_scrub *scrub, const struct uuid *segment_id)
{
    return count_id(scrub->unknown.items, scrub->unknown.count, segment_id);
}

static struct scrub_segment *find_known(const struct backup_scrub *scrub, const struct uuid *id)
{
    struct scrub_segment key = {.location.segment_id = *id};
    return ARRAY_SEARCH(&key, scrub->segments.items, scrub->segments.count, by_scrubbed_id);
}

static void note_problem(struct backup_scrub *scrub, int64_t point_ms, const char *problem)
{
    if (point_ms > scrub->affected_ms) {
        scrub->affected_ms = point_ms;
        scrub->problem = arena_strdup(scrub->arena, problem);
    }
}

/* Notes an error that is about an object, and returns any other. */
static enum err note_result(struct scrub_run *run, int64_t point_ms, enum err e)
{
    if (!backup_classify_error(e, &(int8_t){0})) {
        return e;
    }
    note_problem(run->scrub, point_ms, run->text->text);
    return ERR_NONE;
}

static enum err scrub_description(struct scrub_run *run, struct backup_names *names)
{
    struct backup_scrub *scrub = run->scrub;
    const struct backup_partition *written = scrub->written;
    const char *folder = backup_folder(&scrub->location, BACKUP_OF_DESCRIPTION, scrub->arena);
    struct backup_partition stored = {0};
    struct backup_problems problems = {0};
    enum err e = backup_read_and_list(&run->own.call, &scrub->location, &stored, names, &problems,
                                      scrub->arena, run->text);
    if (e == ERR_NONE && stored.leader_epoch > written->leader_epoch) {
        return ERR_FAIL(run->text, ERR_IN_USE, "%s has the description of a later leader", folder);
    }
    if (e == ERR_NONE && problems.count > 0) {
        e = ERR_FAIL(run->text, ERR_CORRUPT, "%s", problems.items[0].message.data);
    } else if (e == ERR_NONE && (stored.time_ms != written->time_ms ||
                                 stored.metadata_offset != written->metadata_offset ||
                                 stored.end_offset != written->end_offset)) {
        e = ERR_FAIL(run->text, ERR_NOT_FOUND, "%s lacks the newest description", folder);
    }
    scrub->needs_rewrite = e != ERR_NONE;
    return note_result(run, NEWEST_POINT_MS, e);
}

/* A store that seemed empty to a new leader may only have been unmounted. */
static enum err scrub_unread(struct scrub_run *run)
{
    struct backup_scrub *scrub = run->scrub;
    const struct backup_partition *written = scrub->written;
    struct backup_partition history;
    if (written->unread_since_ms == 0 || scrub->needs_rewrite) {
        return ERR_NONE;
    }
    if (written->unread_records != UNREAD_IN_LOG) {
        note_problem(
            scrub, written->unread_since_ms,
            arena_printf(scrub->arena,
                         "a new leader found no description in %s, although the backup had records "
                         "that the log lacks; check that the store is mounted",
                         backup_folder(&scrub->location, BACKUP_OF_DESCRIPTION, scrub->arena)));
    }
    RETURN_IF_ERROR(backup_read_history(&run->own.call, &scrub->location, &history,
                                        &(struct backup_problems){0}, scrub->arena, run->text));
    scrub->needs_reload = history.archives.count > written->archives.count;
    return ERR_NONE;
}

/* Returns the id in a name of the form OFFSET-ID.SUFFIX, or else zero. */
static struct uuid parse_segment_id(const char *name)
{
    char text[UUID_TEXT_BYTES];
    struct uuid id;
    return sscanf(name, "%*[0-9]-%22[^.]", text) == 1 && uuid_parse(text, &id) ? id
                                                                               : (struct uuid){0};
}

static enum err list_segments(struct scrub_run *run)
{
    struct backup_scrub *scrub = run->scrub;
    struct segment_lookup *own = &run->own;
    struct remote_location any = {.topic = scrub->topic,
                                  .topic_id = scrub->location.topic_id,
                                  .partition = scrub->location.partition};
    struct remote_storage_config config = {.key_prefix = scrub->location.key_prefix};
    RETURN_IF_ERROR(remote_objects_key(&config, &any, REMOTE_OBJECT_LOG, own->folder, run->text));
    strrchr(own->folder, '/')[1] = '\0';
    RETURN_IF_ERROR(object_store_list(&own->call.objects, own->folder, &own->listing, run->text));
    scrub->listed_count = own->listing.count;
    run->listed_ids = arena_array(scrub->arena, scrub->listed_count + 1, sizeof *run->listed_ids);
    for (size_t i = 0; i < scrub->listed_count; i++) {
        run->listed_ids[i] = parse_segment_id(own->listing.entries[i].name);
    }
    ARRAY_SORT(run->listed_ids, scrub->listed_count, by_listed_id);
    ITEMS_RESERVE(scrub->arena, scrub->unknown, scrub->listed_count);
    FOR_EACH(id, run->listed_ids, scrub->listed_count) {
        if (find_known(scrub, id) == NULL && backup_history_find(scrub->needed, id) == NULL) {
            scrub->unknown.items[scrub->unknown.count++] = *id;
        }
    }
    return ERR_NONE;
}

static enum err scrub_segment(struct scrub_run *run, const struct remote_location *location,
                              int32_t size_bytes)
{
    char key[OBJECT_KEY_MAX_BYTES + 1] = "";
    (void)remote_objects_key(run->own.call.config, location, REMOTE_OBJECT_LOG, key, NULL);
    struct segment_lookup *lookup = starts_with(key, run->own.folder) ? &run->own : &run->other;
    /* The size of each compressed segment would cost a request for its manifest. */
    enum err e = backup_check_segment(lookup, location, lookup->has_compressed_log ? 0 : size_bytes,
                                      BACKUP_CHECK_LISTING);
    return e == ERR_NONE ? e : ERR_FAIL(run->text, e, "%s", lookup->text.text);
}

static enum err scrub_newest_point(struct scrub_run *run)
{
    struct backup_scrub *scrub = run->scrub;
    int64_t next = scrub->written->log_start_offset;
    FOR_EACH_ITEM(segment, scrub->written->segments) {
        if (segment->valid_end <= next) {
            continue;
        }
        if (segment->start_offset > next) {
            err_set(run->text, "no segment has the offsets %" PRId64 " to %" PRId64, next,
                    segment->start_offset - 1);
            note_problem(scrub, NEWEST_POINT_MS, run->text->text);
        }
        next = segment->valid_end;
        struct remote_location at = backup_locate_segment(&scrub->location, scrub->topic, segment);
        struct scrub_segment *known = find_known(scrub, &segment->id);
        bool is_damaged = known != NULL && known->is_damaged;
        if (is_damaged && scrub->problem != NULL) {
            continue;
        }
        enum err e = scrub_segment(run, &at, segment->size_bytes);
        if (e == ERR_NONE && is_damaged) {
            e = ERR_FAIL(run->text, ERR_CORRUPT,
                         "remote segment %s at offset %" PRId64 " is damaged",
                         UUID_TEXT(&segment->id), segment->start_offset);
        }
        RETURN_IF_ERROR(note_result(run, NEWEST_POINT_MS, e));
        if (e != ERR_NONE && known != NULL && !is_damaged) {
            known->new_damage = arena_strdup(scrub->arena, run->text->text);
        }
    }
    return ERR_NONE;
}

/* Checks the chain below the log start offset. */
static enum err scrub_earlier_points(struct scrub_run *run)
{
    struct backup_scrub *scrub = run->scrub;
    const struct backup_partition *written = scrub->written;
    const struct backup_partition_point *points = written->points.items;
    int32_t last = written->points.count - 1; /* The newest point that may need the segment. */
    for (int32_t i = written->segments.count; i-- > 0;) {
        const struct backup_partition_segment *segment = &written->segments.items[i];
        struct remote_location at = backup_locate_segment(&scrub->location, scrub->topic, segment);
        while (last >= 0 && points[last].log_start_offset >= segment->valid_end) {
            last--;
        }
        if (segment->valid_end <= written->log_start_offset && last >= 0 &&
            points[last].time_ms > scrub->affected_ms) {
            RETURN_IF_ERROR(note_result(run, points[last].time_ms,
                                        scrub_segment(run, &at, segment->size_bytes)));
        }
    }
    return ERR_NONE;
}

static enum err scrub_archives(struct scrub_run *run, struct backup_names names)
{
    struct backup_scrub *scrub = run->scrub;
    int32_t count = scrub->written->archives.count;
    /* The turn is a time, so that it stays with a damaged archive while others come and go. */
    const struct backup_partition_archive *all = scrub->written->archives.items;
    int32_t turn = FIND_INDEX(i, count, all[i].time_ms > scrub->read_archive_ms);
    turn = MAX(turn, 0);
    scrub->read_archive_ms = count > 0 ? all[turn].time_ms - 1 : 0;
    for (int32_t i = count; i-- > 0;) {
        const struct backup_partition_archive *archive = &all[i];
        bool is_listed =
            ARRAY_ANY(name, names.items, names.count, wire_str_is(archive->object, *name));
        if (archive->time_ms > scrub->affected_ms && (i == turn || !is_listed)) {
            LOCAL_ARENA(arena);
            struct backup_partition content;
            enum err e = backup_read_archive(&run->own.call, &scrub->location, archive->object,
                                             &content, &arena, run->text);
            scrub->read_archive_ms += i == turn && e == ERR_NONE;
            RETURN_IF_ERROR(note_result(run, archive->time_ms, e));
        }
    }
    return ERR_NONE;
}

static enum err scrub_archived_segments(struct scrub_run *run)
{
    struct backup_scrub *scrub = run->scrub;
    const struct backup_partition_archive *archives = scrub->written->archives.items;
    FOR_EACH_ITEM(segment, scrub->written->archived_segments) {
        int32_t last = BISECT(i, scrub->written->archives.count,
                              archives[i].generation <= segment->last_generation) -
                       1;
        if (last < 0 || archives[last].generation < segment->first_generation ||
            archives[last].time_ms <= scrub->affected_ms) {
            continue;
        }
        const struct scrub_segment *known = find_known(scrub, &segment->id);
        enum err e = ERR_NONE;
        if (known != NULL) {
            e = scrub_segment(run, &known->location, segment->size_bytes);
        } else if (count_id(run->listed_ids, scrub->listed_count, &segment->id) <=
                   REMOTE_OBJECT_MANIFEST) {
            e = ERR_FAIL(run->text, ERR_NOT_FOUND, "an object of %s*-%s is missing",
                         run->own.folder, UUID_TEXT(&segment->id));
        }
        RETURN_IF_ERROR(note_result(run, archives[last].time_ms, e));
    }
    return ERR_NONE;
}

static enum err scrub_all(struct scrub_run *run)
{
    struct backup_names names = {0};
    RETURN_IF_ERROR(scrub_description(run, &names));
    RETURN_IF_ERROR(scrub_unread(run));
    RETURN_IF_ERROR(list_segments(run));
    RETURN_IF_ERROR(scrub_newest_point(run));
    RETURN_IF_ERROR(scrub_earlier_points(run));
    RETURN_IF_ERROR(scrub_archives(run, names));
    return scrub_archived_segments(run);
}

enum err backup_scrub_run(const struct remote_call *call, struct backup_scrub *scrub,
                          struct err_text *text)
{
    struct scrub_run run = {scrub, {.call = *call}, {.call = *call}, .text = text};
    ASSERT(scrub->written->partition_count > 0 && text != NULL);
    ARRAY_SORT(scrub->segments.items, scrub->segments.count, by_scrubbed_id);
    scrub->affected_ms = -1;
    enum err e = scrub_all(&run);
    object_listing_free(&run.own.listing);
    object_listing_free(&run.other.listing);
    return e;
}
