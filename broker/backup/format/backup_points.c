/* Happy path: the description has the recent points, and names the archives that have the others.
 *
 * Failure modes: if the description was ever lost, it does not name the archives from before that.
 * They describe themselves, so a listing finds them. */
#include "broker/backup/format/backup_points.h"

#include <time.h>

#include "broker/backup/format/backup_check.h"
#include "broker/backup/format/backup_history.h"

enum { UNREAD_OBJECTS_MAX = 256, SEARCHED_ARCHIVES_MAX = 8, LISTED_POINTS_MAX = 100000 };

struct point_reader {
    const struct remote_call *call;
    const struct backup_location *location;
    const struct backup_partition *history;
    struct backup_problems *problems;
    struct arena *arena; /* For the problems and the result. */
    struct err_text *text;
};

char *backup_format_time(int64_t time_ms, struct arena *arena)
{
    char date[40] = "";
    struct tm parts;
    if (gmtime_r(&(time_t){time_ms / 1000}, &parts) != NULL) {
        strftime(date, sizeof date, "%Y-%m-%dT%H:%M:%S", &parts);
    }
    return arena_printf(arena, "%s.%03dZ", date, (int)(time_ms % 1000));
}

static void report_object(const struct point_reader *reader, int8_t kind, struct wire_str name)
{
    struct describe_backup_response_problem problem = {.kind = kind,
                                                       .partition = reader->location->partition,
                                                       .start_offset = -1,
                                                       .end_offset = -1};
    backup_add_problem(reader->problems, problem,
                       backup_archive_key(reader->location, name, reader->arena),
                       reader->text->text, reader->arena);
}

/* Reads an archive, or takes the description itself for the index after the last one. */
static enum err read_generation(const struct point_reader *reader, int32_t index,
                                struct backup_partition *out, struct arena *arena)
{
    if (index == reader->history->archives.count) {
        *out = *reader->history;
        return out->partition_count > 0 ? ERR_NONE : ERR_CORRUPT;
    }
    struct wire_str name = reader->history->archives.items[index].object;
    int8_t kind = 0;
    enum err e =
        backup_read_archive(reader->call, reader->location, name, out, arena, reader->text);
    if (backup_classify_error(e, &kind)) {
        report_object(reader, kind, name);
        return ERR_CORRUPT;
    }
    return e;
}

static void adopt_object(struct backup_partition *history, const char *name,
                         const struct backup_partition *found, struct arena *arena)
{
    struct backup_partition_archive entry = backup_history_summarize(found);
    entry.cause = ARCHIVE_DIVERGED;
    entry.precedes_loss = history->unread_records == UNREAD_LOST;
    entry.metadata_offset = history->metadata_offset;
    entry.replaced_ms = entry.serves_until_ms = history->unread_since_ms;
    if (found->archives.count == 1 && wire_str_is(found->archives.items->object, name)) {
        entry = *found->archives.items;
    }
    entry.object = wire_str(arena_strdup(arena, name));
    entry.generation = BACKUP_UNREAD_GENERATION;
    __typeof__(history->archives) archives = history->archives;
    *ITEMS_RESERVE(arena, history->archives, archives.count + 1) = entry;
    history->archives.count = 1;
    FOR_EACH_ITEM(archive, archives) {
        history->archives.items[history->archives.count++] = *archive;
    }
    backup_history_keep_unread(history, backup_history_segments(found, arena), arena);
}

static bool is_unread_object(const struct backup_partition *history, const char *name)
{
    int64_t epoch = backup_archive_epoch(name);
    int64_t first_epoch = MAX(history->first_epoch, 0);
    if (epoch < 0 && history->unread_since_ms > 0) {
        epoch = backup_version_epoch(name);
        first_epoch = backup_branch_epoch(history->branch, first_epoch);
    }
    return epoch >= 0 && (history->partition_count == 0 || epoch < first_epoch) &&
           !backup_names_archive(history, name);
}

DEFINE_ORDER(by_generation, struct backup_partition_archive, COMPARE(a->generation, b->generation),
             COMPARE(a->time_ms, b->time_ms), COMPARE(a->end_offset, b->end_offset))

DEFINE_ORDER(by_version_age, struct backup_partition, COMPARE(a->leader_epoch, b->leader_epoch),
             COMPARE(a->end_offset, b->end_offset), COMPARE(a->time_ms, b->time_ms))

/* An unusable object stays unknown, and is therefore kept. */
static enum err adopt_unread_objects(const struct point_reader *reader,
                                     const struct backup_names *names,
                                     struct backup_partition *history)
{
    int count = 0;
    const char *version_name = NULL; /* The newest version has the points of the others. */
    struct backup_partition version = {0};
    FOR_EACH_ITEM(name, *names) {
        if (!is_unread_object(history, *name) || count++ >= UNREAD_OBJECTS_MAX) {
            continue;
        }
        LOCAL_ARENA(arena);
        struct backup_partition found;
        struct err_text text = {""};
        enum err e = backup_read_archive(reader->call, reader->location, wire_str(*name), &found,
                                         &arena, &text);
        if (backup_classify_error(e, &(int8_t){0})) {
            continue;
        }
        if (e != ERR_NONE) {
            return ERR_FAIL(reader->text, e, "%s", text.text);
        }
        if (backup_archive_epoch(*name) >= 0) {
            adopt_object(history, *name, &found, reader->arena);
        } else if (by_version_age(&found, &version) >= 0) {
            version_name = *name;
            version = found;
            backup_copy_description(&version, reader->arena);
        }
    }
    if (version_name != NULL) {
        adopt_object(history, version_name, &version, reader->arena);
        history->unread_since_ms = 0;
    }
    ARRAY_SORT(history->archives.items, history->archives.count, by_generation);
    return ERR_NONE;
}

enum err backup_read_history(const struct remote_call *call, const struct backup_location *location,
                             struct backup_partition *history, struct backup_problems *problems,
                             struct arena *arena, struct err_text *text)
{
    struct point_reader reader = {call, location, history, problems, arena, text};
    struct backup_names names = {0};
    enum err e = backup_read_and_list(call, location, history, &names, problems, arena, text);
    if (e == ERR_NOT_FOUND || e == ERR_CORRUPT) {
        *history = (struct backup_partition){0};
    } else {
        RETURN_IF_ERROR(e);
    }
    history->branch = backup_last_branch(&names);
    RETURN_IF_ERROR(adopt_unread_objects(&reader, &names, history));
    if (e == ERR_NOT_FOUND && history->archives.count > 0) {
        report_object(&reader, BACKUP_MISSING, wire_str(""));
    }
    return history->archives.count > 0 ? ERR_NONE : e;
}

static struct backup_partition extract_point(const struct backup_partition *generation,
                                             int32_t index, struct arena *arena)
{
    struct backup_partition_point point = backup_history_point(generation, index);
    struct backup_partition out = *generation;
    while (point.configs.count < 0) {
        point.configs = backup_history_point(generation, ++index).configs;
    }
    out.time_ms = point.time_ms;
    out.metadata_offset = point.metadata_offset;
    out.is_tiered = point.is_tiered;
    out.configs = (__typeof__(out.configs)){point.configs.items, point.configs.count};
    out.open_transactions.items = point.open_transactions.items;
    out.open_transactions.count = point.open_transactions.count;
    out.points.count = out.archives.count = out.archived_segments.count = out.segments.count = 0;
    out.log_start_offset = out.end_offset = point.end_offset;
    backup_history_prepend(&out, generation, point.log_start_offset, arena);
    out.log_start_offset = point.log_start_offset;
    return out;
}

/* Lowers the point's start towards `from_offset`, as far as `older` has the records. */
static void lower_start(struct backup_partition *point, const struct backup_partition *older,
                        int64_t from_offset, struct arena *arena)
{
    int64_t start = point->log_start_offset;
    for (int32_t i = older->segments.count; i-- > 0;) {
        const struct backup_partition_segment *segment = &older->segments.items[i];
        start = segment->valid_end >= start ? MIN(start, segment->start_offset) : start;
    }
    /* The first segment may also have records that were purged. */
    start = MAX(MAX(start, from_offset), backup_history_summarize(older).log_start_offset);
    if (start < point->log_start_offset) {
        backup_history_prepend(point, older, start, arena);
        point->log_start_offset = start;
    }
}

/* The caller sees from the point's start whether an unusable archive has ended the search. */
static enum err extend_point(struct point_reader reader, int32_t index,
                             struct backup_partition generation, int64_t from_offset,
                             struct backup_partition *point)
{
    struct backup_problems problems = {0};
    reader.problems = &problems;
    lower_start(point, &generation, from_offset, reader.arena);
    while (point->log_start_offset > from_offset && index-- > 0) {
        const struct backup_partition_archive *entry = &reader.history->archives.items[index];
        if (entry->cause != ARCHIVE_FULL || entry->generation == BACKUP_UNREAD_GENERATION ||
            entry->generation != generation.generation - 1) {
            break;
        }
        enum err e = read_generation(&reader, index, &generation, reader.arena);
        if (e != ERR_NONE) {
            return e == ERR_CORRUPT ? ERR_NONE : e;
        }
        lower_start(point, &generation, from_offset, reader.arena);
    }
    return ERR_NONE;
}

/* Returns true if the newest point is only what a loss has left of the last archive. */
static bool is_cut_short(const struct backup_partition *history,
                         const struct backup_partition_archive *last)
{
    LOCAL_ARENA(arena);
    return last->precedes_loss && history->end_offset < last->end_offset &&
           backup_history_last_epoch(history) <
               backup_archive_epoch(wire_str_dup(&arena, last->object));
}

/* Returns the index for read_generation(). For a time before all points, that is the first one. */
static int32_t choose_generation(const struct backup_partition *history, int64_t at_ms)
{
    const struct backup_partition_archive *all = history->archives.items;
    int32_t index = history->archives.count;
    if (index == 0) {
        return 0;
    }
    if (at_ms <= 0) {
        return history->partition_count > 0 && is_cut_short(history, &all[index - 1]) ? index - 1
                                                                                      : index;
    }
    /* The next leader's clock may have been behind, and must not hide the point before a loss. */
    int32_t exact = FIND_INDEX(i, index, all[i].precedes_loss && all[i].time_ms == at_ms);
    if (exact >= 0) {
        return exact;
    }
    if (history->partition_count > 0 ? backup_history_point(history, 0).time_ms <= at_ms
                                     : all[index - 1].replaced_ms <= at_ms) {
        return index;
    }
    do {
        index--;
    } while (index > 0 && all[index].first_ms > at_ms);
    return index;
}

enum err backup_select_point(const struct remote_call *call, const struct backup_location *location,
                             const struct backup_partition *history,
                             struct backup_selection selection, struct backup_partition *point,
                             struct backup_problems *problems, struct arena *arena,
                             struct err_text *text)
{
    struct point_reader reader = {call, location, history, problems, arena, text};
    int64_t at_ms = selection.at_ms > 0 ? selection.at_ms : INT64_MAX;
    int32_t chosen = choose_generation(history, selection.at_ms);
    struct backup_partition generation;
    if (selection.at_ms > 0 && (chosen < history->archives.count || at_ms <= history->time_ms)) {
        problems->count = problems->total_count = 0; /* They concern only later points. */
    }
    RETURN_IF_ERROR(read_generation(&reader, chosen, &generation, arena));
    int32_t index = generation.points.count;
    while (index > 0 && backup_history_point(&generation, index).time_ms > at_ms) {
        index--;
    }
    *point = extract_point(&generation, index, arena);
    /* A partition that was added to the topic later had no records at that time. */
    if (point->time_ms > at_ms && (location->partition == 0 || point->end_offset > 0)) {
        err_set(text, "the backup has no restore point at or before %s",
                backup_format_time(at_ms, arena));
        report_object(&reader, BACKUP_NO_POINT, wire_str(""));
        return ERR_NOT_FOUND;
    }
    return selection.from_offset >= 0
               ? extend_point(reader, chosen, generation, selection.from_offset, point)
               : ERR_NONE;
}

enum err backup_read_point(const struct remote_call *call, const struct backup_location *location,
                           struct backup_selection selection, struct backup_partition *point,
                           struct backup_problems *problems, struct arena *arena,
                           struct err_text *text)
{
    struct backup_partition history;
    RETURN_IF_ERROR(backup_read_history(call, location, &history, problems, arena, text));
    return backup_select_point(call, location, &history, selection, point, problems, arena, text);
}

/* Replaces *best, whose time is -1 at first, if the generation has a usable point that is nearer.
 */
static void search_generation(const struct point_reader *reader, int32_t index, int64_t at_ms,
                              struct backup_partition_point *best)
{
    LOCAL_ARENA(arena);
    struct backup_partition generation;
    struct backup_extent extent;
    if (index < 0 || index > reader->history->archives.count ||
        read_generation(reader, index, &generation, &arena) != ERR_NONE) {
        return;
    }
    struct backup_partition whole = generation;
    whole.log_start_offset = backup_history_summarize(&generation).log_start_offset;
    if (backup_check_segments(reader->call, reader->location, &whole, BACKUP_CHECK_LISTING, &extent,
                              reader->problems, reader->arena, reader->text) != ERR_NONE) {
        return;
    }
    for (int32_t i = 0; i <= generation.points.count; i++) {
        struct backup_partition_point point = backup_history_point(&generation, i);
        if (point.log_start_offset < point.end_offset &&
            (point.end_offset <= extent.prefix_end ||
             point.log_start_offset >= extent.suffix_start) &&
            (best->time_ms < 0 || llabs(point.time_ms - at_ms) < llabs(best->time_ms - at_ms))) {
            *best = point;
        }
    }
}

void backup_suggest_point(const struct remote_call *call, const struct backup_location *location,
                          int64_t at_ms, struct backup_problems *problems, struct arena *arena)
{
    LOCAL_ARENA(scratch);
    struct backup_partition history;
    struct backup_problems others = {0};
    struct err_text text;
    struct point_reader reader = {call, location, &history, &others, &scratch, &text};
    struct backup_partition_point best = {.time_ms = -1};
    /* A failure only costs the advice: the caller already reports the problem itself. */
    if (problems->count == 0 ||
        backup_read_history(call, location, &history, &others, &scratch, &text) != ERR_NONE) {
        return;
    }
    int32_t chosen = choose_generation(&history, at_ms);
    at_ms = at_ms > 0 ? at_ms : INT64_MAX;
    search_generation(&reader, chosen, at_ms, &best);
    for (int32_t step = 1; best.time_ms < 0 && step <= SEARCHED_ARCHIVES_MAX; step++) {
        search_generation(&reader, chosen - step, at_ms, &best);
        search_generation(&reader, chosen + step, at_ms, &best);
    }
    /* A listing does not reveal every problem that the caller's check may have found. */
    bool is_affected =
        ARRAY_ANY(problem, problems->items, problems->count,
                  problem->kind == BACKUP_DAMAGED && problem->start_offset < best.end_offset &&
                      problem->end_offset > best.log_start_offset);
    if (best.time_ms >= 0 && !is_affected) {
        problems->items[0].message = wire_str(arena_printf(
            arena, "%.380s; the nearest usable point is --at %s", problems->items[0].message.data,
            backup_format_time(best.time_ms, &scratch)));
    }
}

static void list_generation(const struct backup_partition *generation,
                            const struct backup_partition_archive *archive, int32_t capacity,
                            struct describe_backup_response_partition *entry, struct arena *arena)
{
    const struct backup_partition_segment *segments = generation->segments.items;
    int32_t count = generation->segments.count;
    int64_t *bytes_before = arena_array(arena, (size_t)count + 1, sizeof *bytes_before);
    for (int32_t i = 0; i < count; i++) {
        bytes_before[i + 1] = bytes_before[i] + segments[i].size_bytes;
    }
    for (int32_t k = 0; k <= generation->points.count && entry->points.count < capacity; k++) {
        struct backup_partition_point point = backup_history_point(generation, k);
        int32_t first = BISECT(i, count, segments[i].valid_end <= point.log_start_offset);
        int32_t last = BISECT(i, count, segments[i].valid_end < point.end_offset);
        bool is_empty = point.log_start_offset == point.end_offset;
        bool is_last = k == generation->points.count;
        entry->points.items[entry->points.count++] = (struct describe_backup_response_point){
            .time_ms = point.time_ms,
            .log_start_offset = point.log_start_offset,
            .end_offset = point.end_offset,
            .size_bytes = is_empty ? 0 : bytes_before[MIN(last + 1, count)] - bytes_before[first],
            .precedes_loss = archive != NULL && archive->precedes_loss && is_last,
            .purged_after_ms = archive != NULL ? archive->time_ms : point.time_ms};
    }
}

static void sum_history(const struct backup_partition *history,
                        struct describe_backup_response_partition *entry)
{
    LOCAL_ARENA(arena);
    struct needed_segments segments = backup_history_segments(history, &arena);
    entry->stored_bytes = ARRAY_SUM(int64_t, s, segments.items, segments.count, s->size_bytes);
    entry->point_count = history->points.count + (history->partition_count > 0);
    entry->oldest_point_ms = history->archives.count > 0 ? history->archives.items[0].first_ms
                                                         : backup_history_point(history, 0).time_ms;
    entry->metadata_offset = history->metadata_offset;
    FOR_EACH_ITEM(archive, history->archives) {
        entry->point_count += archive->point_count;
        entry->loss_point_ms = archive->precedes_loss ? archive->time_ms : entry->loss_point_ms;
    }
}

enum err backup_list_points(const struct remote_call *call, const struct backup_location *location,
                            const struct backup_partition *history, bool lists_points,
                            struct describe_backup_response_partition *entry,
                            struct backup_problems *problems, struct arena *arena,
                            struct err_text *text)
{
    struct point_reader reader = {call, location, history, problems, arena, text};
    sum_history(history, entry);
    if (!lists_points) {
        return ERR_NONE;
    }
    int32_t capacity = (int32_t)MIN(entry->point_count, LISTED_POINTS_MAX);
    ITEMS_RESERVE(arena, entry->points, capacity);
    for (int32_t i = 0; i <= history->archives.count; i++) {
        LOCAL_ARENA(scratch);
        struct backup_partition generation;
        enum err e = read_generation(&reader, i, &generation, &scratch);
        if (e == ERR_NONE) {
            list_generation(&generation,
                            i < history->archives.count ? &history->archives.items[i] : NULL,
                            capacity, entry, &scratch);
        } else if (e != ERR_CORRUPT) {
            return e;
        }
    }
    return ERR_NONE;
}
