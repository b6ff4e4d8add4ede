/* The decisions of broker/tier/plan, without a log, a store or a broker. Source: KIP-405, KIP-1241,
 * and the invariants in broker/tier/review.c. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "broker/tier/format/remote_objects.h"
#include "broker/tier/metadata/internal.h"
#include "broker/tier/plan/plan.h"
#include "tests/support/test_main.h"

/* The log has the closed segments 0, 10 and 20, and the active one 30. Each has SIZE bytes, and all
 * records have EPOCH and are AGE_MS old. */
enum { SPAN = 10, ACTIVE = 30, END = 35, SIZE = 100, EPOCH = 5, AGE_MS = 1000 };
enum { HOUR_MS = 3600000, NOW_MS = 100000000, BROKER = 1, REMOTE_MAX = 6 };

enum {
    UNFINISHED = 1 << 0, /* The state is COPY_STARTED. */
    DELETING = 1 << 1,
    DAMAGED = 1 << 2,
    SUSPECT = 1 << 3,
    DIVERGED = 1 << 4, /* Its records have an earlier epoch, which the log lacks. */
    FUTURE = 1 << 5,   /* Its records have a later epoch. */
    FOREIGN = 1 << 6,  /* Another broker has uploaded it. */
    BORROWED = 1 << 7,
    DESCRIBED = 1 << 8, /* The stored chain has it. */
    OUTDATED = 1 << 9,  /* It was uploaded before the compaction. */
    RECENT = 1 << 10,   /* The unfinished upload has only just been noticed. */
    UNRECORDED = 1 << 11,
    NEEDED = 1 << 12, /* An earlier restore point has it. */
    LENT = 1 << 13
};

struct remote_row {
    int64_t start;
    int64_t end;
    unsigned flags;
};

/* Zero means a tiered leader that may delete, has written its description, and has no limits. */
struct situation {
    struct remote_row remote[REMOTE_MAX];
    enum tier_mode mode;
    bool is_detached; /* Otherwise a mode of 0 means TIER_MODE_TIERED. */
    bool is_follower;
    bool is_new_leader;
    bool lacks_session;
    int64_t start;
    int64_t local_start;
    int64_t unstable_offsets;
    int64_t open_offsets; /* The distance from the last stable offset to the high watermark. */
    int64_t compacted_end;
    int64_t removed_offset;
    int64_t retention_ms;
    int64_t retention_bytes;
    int64_t copy_lag_ms;
    int64_t upload_offset;
    int64_t min_end_offset;
    int64_t undescribed_ms; /* For how long the description has lacked the log start offset. */
    int64_t attached_for_ms;
    int64_t copy_age_ms; /* The time since the last change of any remote segment. */
    struct log_damage damage;
    bool is_unread;
    bool is_unlisted;
    bool is_unwritten;
    bool is_in_doubt;
    bool has_target;
    bool is_copy_disabled;
    bool is_taking_over;
    bool is_uploading;
    bool is_disk_full;
    bool is_under_min_isr;
    bool lacks_transactions;
    bool may_lack_segments;
    bool has_too_many_segments;
    bool has_waited_for_leader;
    bool has_committed_since; /* This broker has committed a record after its unfinished uploads. */
};

struct world {
    struct remote_metadata metadata;
    struct remote_segment segments[REMOTE_MAX];
    const struct remote_segment *pointers[REMOTE_MAX];
    struct epoch_entry segment_epochs[REMOTE_MAX];
    struct chain_link links[REMOTE_MAX];
    struct uuid needed[REMOTE_MAX];
    struct unfinished_upload unfinished[REMOTE_MAX];
    struct epoch_entry epoch;
    struct epochs epochs;
    struct log_config config;
    struct log_damage damage;
    struct arena arena;
    struct tier_view view;
    struct stored_log stored; /* It ends with a flexible array. */
};

static struct world world;

static bool find_local(const void *local_start, int64_t offset, struct log_segment_info *info)
{
    int64_t base = MIN(MAX(offset, *(const int64_t *)local_start) / SPAN * SPAN, ACTIVE);
    int64_t later = (ACTIVE - base) / SPAN;
    *info = (struct log_segment_info){.base_offset = base,
                                      .end_offset = MIN(base + SPAN, END),
                                      .bytes = SIZE,
                                      .largest_timestamp_ms = NOW_MS - AGE_MS,
                                      .is_closed = base < ACTIVE,
                                      .later_segments = later,
                                      .later_bytes = later * SIZE};
    return offset < END;
}

static bool is_needed(const void *ids, const struct uuid *segment_id)
{
    return ARRAY_ANY(id, (const struct uuid *)ids, REMOTE_MAX, uuid_equal(id, segment_id));
}

static void add_remote_segment(const struct situation *in, const struct remote_row *row)
{
    struct tier_view *view = &world.view;
    size_t i = world.stored.log.segment_count++;
    unsigned flags = row->flags;
    struct remote_segment *segment = &world.segments[i];
    int32_t epoch = EPOCH + ((flags & FUTURE) != 0) - ((flags & DIVERGED) != 0);
    world.segment_epochs[i] = (struct epoch_entry){epoch, row->start};
    world.pointers[i] = segment;
    *segment =
        (struct remote_segment){.id = uuid_from_number(100 + i),
                                .start_offset = row->start,
                                .end_offset = row->end - 1,
                                .max_timestamp_ms = NOW_MS - AGE_MS,
                                .epochs = &world.segment_epochs[i],
                                .epoch_count = 1,
                                .size_bytes = SIZE,
                                .broker_id = flags & FOREIGN ? BROKER + 1 : BROKER,
                                .state = flags & UNFINISHED ? REMOTE_COPY_STARTED
                                         : flags & DELETING ? REMOTE_DELETE_STARTED
                                                            : REMOTE_COPY_FINISHED,
                                .is_recorded = !(flags & (UNFINISHED | DELETING | UNRECORDED)),
                                .presence = flags & DAMAGED   ? REMOTE_MISSING
                                            : flags & SUSPECT ? REMOTE_SUSPECT
                                                              : REMOTE_PRESENT,
                                .upload_epoch = flags & FOREIGN ? -1 : EPOCH,
                                .upload_clean_offset = flags & OUTDATED ? 0 : in->compacted_end};
    segment->event_timestamp_ms = in->copy_age_ms > 0 ? NOW_MS - in->copy_age_ms : 0;
    if (flags & BORROWED) {
        struct slice key =
            remote_objects_borrow("source/", &(struct remote_location){.topic = "t"}, &world.arena);
        segment->custom_metadata = (struct wire_bytes){key.data, (int32_t)key.size};
    }
    if (flags & UNFINISHED) {
        world.unfinished[view->unfinished_count++] = (struct unfinished_upload){
            segment->id, NOW_MS - TIER_TRANSIT_MS + ((flags & RECENT) != 0)};
    }
    if (flags & NEEDED) {
        world.needed[i] = segment->id;
    }
    if (flags & LENT) {
        view->lent = (struct lent_range){row->start, row->end};
    }
    if (flags & DESCRIBED) {
        struct chain *stored = &view->description.stored;
        stored->items[stored->count++] = (struct chain_link){segment->id, row->start, row->end};
        stored->start_offset = stored->items[0].start_offset;
        stored->end_offset = row->end;
        stored->clean_offset = stored->mapped_offset = segment->upload_clean_offset;
    }
}

static struct local_facts build_log(const struct situation *in)
{
    world.epoch = (struct epoch_entry){EPOCH, in->start};
    world.epochs = (struct epochs){.entries = &world.epoch, .count = 1};
    world.config =
        (struct log_config){.tiered = in->mode != TIER_MODE_MIRROR_ONLY,
                            .cleanup_delete = true,
                            .retention_ms = in->retention_ms > 0 ? in->retention_ms : -1,
                            .retention_bytes = in->retention_bytes > 0 ? in->retention_bytes : -1,
                            .remote_copy_disabled = in->is_copy_disabled};
    return (struct local_facts){.config = &world.config,
                                .lineage = {&world.epochs, END},
                                .start = in->start,
                                .local_start = MAX(in->start, in->local_start),
                                .high_watermark = END - in->unstable_offsets,
                                .stable_offset = END - in->unstable_offsets - in->open_offsets,
                                .knows_transactions = !in->lacks_transactions,
                                .is_under_min_isr = in->is_under_min_isr,
                                .clean_offset = in->compacted_end,
                                .mapped_offset = in->compacted_end,
                                .removed_offset = in->removed_offset,
                                .inherited_mapped_offset = in->compacted_end,
                                .is_disk_full = in->is_disk_full,
                                .may_lack_segments = in->may_lack_segments,
                                .segments = &world.view.log.local_start,
                                .find = find_local,
                                .describe = find_local};
}

static void build_replica(const struct situation *in, struct tier_view *view)
{
    bool has_damage = in->damage.next_offset > 0;
    bool is_local = has_damage && in->damage.state == LOG_DAMAGE_REPAIRING;
    world.damage = in->damage;
    view->role = in->is_follower     ? TIER_ROLE_FOLLOWER
                 : in->is_new_leader ? TIER_ROLE_NEW_LEADER
                                     : TIER_ROLE_LEADER;
    view->may_delete &= view->role == TIER_ROLE_LEADER;
    view->leader_epoch = EPOCH;
    view->reviewed_mode = view->mode;
    view->attached_ms = NOW_MS - in->attached_for_ms;
    view->settings = (struct topic_settings){.copy_lag_ms = in->copy_lag_ms, .copy_lag_bytes = -1};
    view->description.has_target = in->has_target;
    view->log = build_log(in);
    view->damage = (struct remote_damage){.ranges = &world.damage,
                                          .count = has_damage,
                                          .repair_offset = is_local ? in->damage.first_offset : -1,
                                          .repair_after_ms = NOW_MS + !in->has_waited_for_leader};
    view->description.is_tracked = !in->is_follower;
    view->description.is_written = !in->is_unwritten;
    view->description.knows_needed = !in->is_unread;
    view->description.is_unlisted = in->is_unlisted;
    view->description.is_in_doubt = in->is_in_doubt;
    view->description.min_end_offset = in->min_end_offset;
    view->description.current_ms = NOW_MS - in->undescribed_ms;
    view->description.upload_offset = in->upload_offset;
    view->is_uploading = in->is_uploading;
    view->is_taking_over = in->is_taking_over;
    view->has_too_many_segments = in->has_too_many_segments;
    view->may_write = true;
    view->summary = retention_summarize(view);
}

/* The result is valid until the next call. */
static const struct tier_view *build_view(const struct situation *in)
{
    arena_free(&world.arena);
    memset(&world, 0, sizeof world);
    world.metadata.topic_partitions = world.metadata.loaded_partitions = 1;
    world.stored.metadata = &world.metadata;
    world.stored.longest_span = END;
    world.stored.log.segments = world.pointers;
    world.stored.log.may_borrow = true;
    world.view = (struct tier_view){
        .mode = in->mode != TIER_MODE_DETACHED || in->is_detached ? in->mode : TIER_MODE_TIERED,
        .remote = &world.stored.log,
        .broker_id = BROKER,
        .now_ms = NOW_MS,
        .expiry_ms = NOW_MS,
        .timestamp_ms = NOW_MS,
        .may_delete = !in->lacks_session,
        .unfinished = world.unfinished,
        .committed_write_ms = in->has_committed_since ? NOW_MS : 0,
        .description = {.stored.items = world.links, .needs = is_needed, .points = world.needed}};
    for (size_t i = 0; i < REMOTE_MAX && in->remote[i].end > 0; i++) {
        add_remote_segment(in, &in->remote[i]);
    }
    if (tier_mode_has_replica(world.view.mode)) {
        build_replica(in, &world.view);
    }
    return &world.view;
}

/* Segments are named by their row: 'a' is the first. */
static char name_of(const struct remote_segment *segment)
{
    return (char)('a' + (segment - world.segments));
}

struct row {
    const char *name;
    struct situation in;
    const char *expected;
};

static void check_rows(const struct row *rows, size_t count,
                       const char *(*decide)(const struct tier_view *view))
{
    int failures = 0;
    FOR_EACH(row, rows, count) {
        const char *actual = decide(build_view(&row->in));
        if (strcmp(actual, row->expected) != 0) {
            print_error("%s: \"%s\" instead of \"%s\"\n", row->name, actual, row->expected);
            failures++;
        }
    }
    arena_free(&world.arena);
    assert_int_equal(failures, 0);
}

#define APPEND(text, format, ...)                                                                  \
    ((text) =                                                                                      \
         arena_printf(&world.arena, "%s%s" format, (text), *(text) != 0 ? ", " : "", __VA_ARGS__))

static const char *describe_plan(const struct tier_view *view)
{
    static const char *const obstacles[] = {"", " after recovery", " with more memory"};
    struct tier_plan plan = tier_plan(view);
    const char *text = "";
    if (plan.upload.rebuilt != NULL) {
        APPEND(text, "rebuild %c", name_of(plan.upload.rebuilt));
    }
    if (plan.upload.rolls_log) {
        APPEND(text, "%s", "roll");
    }
    if (plan.upload.kind == UPLOAD_LOCAL) {
        APPEND(text, "upload %d%s", (int)plan.upload.local.base_offset,
               obstacles[plan.upload.obstacle]);
    } else if (plan.upload.kind == UPLOAD_TAKE_OVER) {
        APPEND(text, "take over %c", name_of(plan.upload.borrowed));
    }
    FOR_EACH(segment, plan.deletion.segments, plan.deletion.count) {
        APPEND(text, "%s %c",
               plan.deletion.keeps_objects[segment - plan.deletion.segments] ? "release" : "delete",
               name_of(*segment));
    }
    assert_int_equal(plan.deletion.obsolete_segments, plan.deletion.count);
    assert_int_equal(plan.deletion.obsolete_bytes, plan.deletion.count * SIZE);
    return text;
}

#define LOST(first, next)                                                                          \
    .damage = {.first_offset = (first), .next_offset = (next), .state = LOG_DAMAGE_NO_COPY}
#define REPAIRABLE(first, next)                                                                    \
    .damage = {.first_offset = (first), .next_offset = (next), .state = LOG_DAMAGE_REPAIRING}
#define BACKUP .mode = TIER_MODE_MIRROR_ONLY, .has_target = true

static const struct row PLANS[] = {
    {"the first segment", {.start = 0}, "upload 0"},
    {"the first one without a copy", {.remote = {{0, 10, 0}, {20, 30, 0}}}, "upload 10"},
    {"never the active one", {.remote = {{0, 30, 0}}}, ""},
    {"only stable records", {.remote = {{0, 20, 0}}, .unstable_offsets = 6}, ""},
    {"up to the last stable offset", {.remote = {{0, 20, 0}}, .unstable_offsets = 5}, "upload 20"},
    {"no open transaction", {.remote = {{0, 10, 0}}, .open_offsets = END - 10}, ""},
    {"unless the disk is full", {.open_offsets = END, .is_disk_full = true}, "upload 0"},
    {"or the ISR is too small", {.open_offsets = END, .is_under_min_isr = true}, "upload 0"},
    {"or its upload has begun", {.remote = {{0, 10, 0}}, .open_offsets = END - 9}, "upload 10"},
    {"never above the high watermark", {.unstable_offsets = END - 9, .is_disk_full = true}, ""},
    {"nor with unknown transactions",
     {.open_offsets = END, .is_disk_full = true, .lacks_transactions = true},
     ""},
    {"an unfinished copy covers nothing", {.remote = {{0, 10, UNFINISHED}}}, "upload 0"},
    {"nor does another lineage", {.remote = {{0, 10, DIVERGED}}}, "upload 0"},
    {"nor a segment whose records were lost", {.remote = {{0, 10, UNRECORDED}}}, "upload 0"},
    {"before the copy lag", {.copy_lag_ms = AGE_MS + 1}, ""},
    {"at the copy lag", {.copy_lag_ms = AGE_MS}, "upload 0"},
    {"a backup target overrides the lag", {.copy_lag_ms = -1, .has_target = true}, "upload 0"},
    {"copying is disabled", {.is_copy_disabled = true}, ""},
    {"a follower", {.remote = {{0, 10, 0}}, .is_follower = true, .start = 10}, ""},
    {"a leader that has not caught up",
     {.remote = {{0, 10, 0}}, .is_new_leader = true, .start = 10},
     ""},
    {"a leader without a session",
     {.remote = {{0, 10, 0}}, .lacks_session = true, .start = 10},
     "upload 10"},
    {"a point keeps the objects",
     {.remote = {{0, 10, NEEDED}, {10, 30, 0}}, .start = 30},
     "release a, delete b"},
    {"until it is given up",
     {.remote = {{0, 10, DELETING}, {10, 30, DELETING | NEEDED}}, .start = 30, .local_start = 30},
     "delete a"},
    {"the points are not known yet",
     {.remote = {{0, 30, DELETING}}, .start = 30, .local_start = 30, .is_unread = true},
     ""},
    {"an unread point may name an unfinished copy",
     {.remote = {{0, 30, UNFINISHED}}, .start = 30, .local_start = 30, .is_unread = true},
     "release a"},
    {"unless the store denies the read",
     {.remote = {{0, 30, UNFINISHED}},
      .start = 30,
      .local_start = 30,
      .is_unread = true,
      .is_unlisted = true},
     "delete a"},
    {"a borrower keeps an orphan's objects",
     {.remote = {{0, 10, 0}, {10, 20, LENT}, {20, 30, 0}}, .mode = TIER_MODE_ORPHAN},
     "delete a, release b, delete c"},
    {"uploads and deletions together",
     {.remote = {{0, 10, 0}, {10, 20, 0}}, .start = 20},
     "upload 20, delete a, delete b"},
    {"segments may be lost", {.may_lack_segments = true}, "upload 0 after recovery"},
    {"a full disk cannot list them", {.may_lack_segments = true, .is_disk_full = true}, "upload 0"},
    {"a backup has no such recovery", {BACKUP, .may_lack_segments = true}, "upload 0"},
    {"too many segments", {.has_too_many_segments = true}, "upload 0 with more memory"},
    {"a mirror follows its chain",
     {.remote = {{0, 30, 0}}, BACKUP, .upload_offset = 10},
     "upload 10"},
    {"a complete mirror", {BACKUP, .upload_offset = -1}, ""},
    {"damage ignores the lag",
     {.remote = {{0, 10, DAMAGED}}, REPAIRABLE(0, 10), .copy_lag_ms = -1},
     "upload 0"},
    {"damage in the active segment",
     {.remote = {{0, 30, 0}, {30, 33, DAMAGED}}, REPAIRABLE(30, 33)},
     "roll"},
    {"a follower waits for its leader",
     {.remote = {{0, 10, DAMAGED}}, REPAIRABLE(0, 10), .is_follower = true},
     ""},
    {"and then uploads what a leader has found stable",
     {.remote = {{0, 10, DAMAGED}},
      REPAIRABLE(0, 10),
      .is_follower = true,
      .has_waited_for_leader = true,
      .unstable_offsets = END},
     "upload 0"},
    {"but nothing more",
     {.remote = {{0, 5, DAMAGED}},
      REPAIRABLE(0, 5),
      .is_follower = true,
      .has_waited_for_leader = true,
      .unstable_offsets = END},
     ""},
    {"damage below the local log",
     {.remote = {{0, 10, DAMAGED}}, LOST(0, 10), .local_start = 10},
     "rebuild a, upload 10"},
    {"one copy at a time",
     {.remote = {{0, 30, DAMAGED}}, LOST(0, 30), .local_start = 30, .is_uploading = true},
     ""},
    {"a follower rebuilds nothing",
     {.remote = {{0, 30, DAMAGED}}, LOST(0, 30), .local_start = 30, .is_follower = true},
     ""},
    {"borrowing alone copies nothing", {.remote = {{0, 30, BORROWED}}, .local_start = 30}, ""},
    {"local segments precede a take-over",
     {.remote = {{0, 20, BORROWED}}, .local_start = 20, .is_taking_over = true},
     "upload 20"},
    {"a take-over passes copied and damaged segments",
     {.remote = {{0, 10, BORROWED}, {0, 10, 0}, {10, 20, BORROWED | DAMAGED}, {20, 30, BORROWED}},
      .local_start = 30,
      .is_taking_over = true},
     "take over d, delete a"},
    {"an orphan",
     {.remote = {{0, 10, 0}, {10, 20, FUTURE}}, .mode = TIER_MODE_ORPHAN},
     "delete a, delete b"},
    {"an orphan of another broker",
     {.remote = {{0, 10, 0}}, .is_detached = true, .lacks_session = true},
     ""},
};

/* The result names the obsolete segments. */
static const struct row OBSOLETE[] = {
    {"needed", {.remote = {{0, 10, 0}, {10, 20, 0}}}, ""},
    {"partly below the log start offset", {.remote = {{0, 10, 0}}, .start = 9}, ""},
    {"below it", {.remote = {{0, 10, 0}, {10, 20, 0}}, .start = 10}, "a"},
    {"expired, but the log start offset has not passed it",
     {.remote = {{0, 10, 0}}, .retention_ms = 1},
     ""},
    {"a deletion continues", {.remote = {{0, 10, DELETING | DESCRIBED}}}, "a"},
    {"a later leader's", {.remote = {{0, 10, FUTURE}}, .start = 10}, ""},
    {"another lineage stays", {.remote = {{0, 10, DIVERGED}}, .retention_ms = AGE_MS}, ""},
    {"until it expires", {.remote = {{0, 10, DIVERGED}}, .retention_ms = AGE_MS - 1}, "a"},
    {"described", {.remote = {{0, 10, DESCRIBED}}, .start = 10, .undescribed_ms = 599999}, ""},
    {"for ten minutes",
     {.remote = {{0, 10, DESCRIBED}}, .start = 10, .undescribed_ms = 600000},
     "a"},
    {"a predecessor may have described it",
     {.remote = {{0, 10, 0}}, .start = 10, .is_unwritten = true},
     ""},
    {"a failed write may name it",
     {.remote = {{0, 10, 0}, {10, 20, DESCRIBED}, {20, 30, 0}}, .start = 30, .is_in_doubt = true},
     "a"},
    {"an upload may still run", {.remote = {{0, 10, UNFINISHED | RECENT}, {0, 10, 0}}}, ""},
    {"an upload was replaced", {.remote = {{0, 10, UNFINISHED}, {0, 10, 0}}}, "a"},
    {"by a suspect copy", {.remote = {{0, 10, UNFINISHED}, {0, 10, SUSPECT}}}, ""},
    {"in part", {.remote = {{0, 20, UNFINISHED}, {0, 10, 0}}}, ""},
    {"an upload may yet be committed", {.remote = {{0, 10, UNFINISHED}}}, ""},
    {"no longer", {.remote = {{0, 10, UNFINISHED}}, .has_committed_since = true}, "a"},
    {"another broker's may",
     {.remote = {{0, 10, UNFINISHED | FOREIGN}}, .has_committed_since = true},
     ""},
    {"an upload is the only copy",
     {.remote = {{0, 10, UNFINISHED}}, .has_committed_since = true, .local_start = 10},
     ""},
    {"no other upload will follow",
     {.remote = {{0, 10, UNFINISHED}}, .is_copy_disabled = true},
     "a"},
    {"taken over", {.remote = {{0, 10, BORROWED}, {0, 10, DESCRIBED}}, .local_start = 10}, "a"},
    {"by a damaged copy", {.remote = {{0, 10, BORROWED}, {0, 10, DAMAGED}}, .local_start = 10}, ""},
    {"but still described",
     {.remote = {{0, 10, BORROWED | DESCRIBED}, {0, 10, 0}}, .local_start = 10},
     ""},
    {"compacted, and replaced",
     {.remote = {{0, 10, OUTDATED}, {0, 10, DESCRIBED}}, BACKUP, .compacted_end = 10},
     "a"},
    {"compacted, but not replaced",
     {.remote = {{0, 10, OUTDATED}}, BACKUP, .compacted_end = 10},
     ""},
    {"the replacement is not described yet",
     {.remote = {{0, 10, OUTDATED | DESCRIBED}, {0, 10, 0}}, BACKUP, .compacted_end = 10},
     ""},
    {"a mirrored log has lost the records of a copy beyond its chain",
     {.remote = {{0, 10, DESCRIBED}, {20, 30, DIVERGED}}, BACKUP},
     "b"},
    {"a tiered log keeps overlapping copies", {.remote = {{0, 10, 0}, {0, 10, DESCRIBED}}}, ""},
    {"an orphan's upload may still run",
     {.remote = {{0, 10, UNFINISHED | RECENT}, {10, 20, UNFINISHED}}, .mode = TIER_MODE_ORPHAN},
     "b"},
};

static const struct row CHAINS[] = {
    {"empty", {.start = 10}, "10 [] 10"},
    {"tiered", {.remote = {{0, 10, 0}, {10, 20, 0}, {20, 30, UNFINISHED}}}, "0 [ab] 20"},
    {"from the log start offset", {.remote = {{0, 10, 0}, {10, 20, 0}}, .start = 12}, "12 [b] 20"},
    {"without another lineage", {.remote = {{0, 10, 0}, {10, 20, DIVERGED}}}, "0 [a] 10"},
    {"with the intact copy", {.remote = {{0, 10, 0}, {0, 10, DAMAGED}}}, "0 [a] 10"},
    {"a gap that an upload will fill", {.remote = {{0, 10, 0}, {20, 30, 0}}}, "0 [a] 10"},
    {"a gap that none can", {.remote = {{0, 10, 0}, {20, 30, 0}}, .local_start = 30}, "0 [ab] 30"},
    {"a lower log start offset does not empty the description",
     {.remote = {{0, 10, DELETING}, {10, 20, DESCRIBED}}, .has_target = true, .min_end_offset = 20},
     "0 [] 0, wait"},
    {"a new mirror", {BACKUP}, "0 [] 0, copy 0"},
    {"a mirror grows",
     {.remote = {{0, 10, DESCRIBED | FOREIGN}, {10, 20, 0}}, BACKUP},
     "0 [ab] 20, copy 20"},
    {"a complete mirror", {.remote = {{0, 10, 0}, {10, 20, 0}, {20, 30, 0}}, BACKUP}, "0 [abc] 30"},
    {"a predecessor may be deleting its undescribed copy",
     {.remote = {{0, 10, DESCRIBED}, {10, 20, FOREIGN}}, BACKUP},
     "0 [a] 10, copy 10"},
    {"damage does not shorten the description",
     {.remote = {{0, 10, DESCRIBED}, {10, 20, DESCRIBED | DAMAGED}}, BACKUP, .min_end_offset = 20},
     "0 [a] 10, copy 10, wait"},
    {"the old chain stays until the new one is as long",
     {.remote = {{0, 10, DESCRIBED | OUTDATED},
                 {0, 10, 0},
                 {10, 20, DESCRIBED | OUTDATED},
                 {20, 30, DESCRIBED | OUTDATED}},
      BACKUP,
      .compacted_end = 20},
     "0 [acd] 30, copy 10, delay compaction"},
    {"and is then replaced at once",
     {.remote = {{0, 10, DESCRIBED | OUTDATED},
                 {0, 10, 0},
                 {10, 20, DESCRIBED | OUTDATED},
                 {10, 20, 0},
                 {20, 30, DESCRIBED | OUTDATED}},
      BACKUP,
      .compacted_end = 20},
     "0 [bde] 30"},
    {"an old chain may grow",
     {.remote = {{0, 10, DESCRIBED | OUTDATED}, {10, 20, 0}}, BACKUP, .compacted_end = 20},
     "0 [ab] 20, copy 20"},
    {"but not across a removed tombstone",
     {.remote = {{0, 10, DESCRIBED | OUTDATED}, {10, 20, 0}},
      BACKUP,
      .compacted_end = 20,
      .removed_offset = 15},
     "0 [a] 10, copy 0, delay compaction"},
    {"a compacted copy needs the records that replaced its own",
     {.remote = {{0, 10, 0}}, BACKUP, .compacted_end = 20},
     "0 [] 0, copy 10, delay compaction"},
    {"tiering needs them even from the active segment",
     {.mode = TIER_MODE_BECOMING_TIERED, .compacted_end = 33},
     "0 [] 0, copy 0, roll, delay compaction"},
};

static const struct row STARTS[] = {
    {"no limits", {.remote = {{0, 10, 0}}, .start = 3}, "3"},
    {"inside retention.ms",
     {.remote = {{0, 10, 0}}, .local_start = 10, .retention_ms = AGE_MS},
     "0"},
    {"outside it", {.remote = {{0, 10, 0}}, .local_start = 10, .retention_ms = AGE_MS - 1}, "10"},
    {"only below the high watermark",
     {.remote = {{0, 10, 0}, {10, 20, 0}}, .retention_ms = 1, .unstable_offsets = END - 19},
     "10"},
    {"retention.bytes must remain",
     {.remote = {{0, 10, 0}, {10, 20, 0}}, .retention_bytes = 2 * SIZE + 1},
     "10"},
    {"an overlap counts once",
     {.remote = {{0, 10, 0}, {5, 20, 0}, {20, 30, 0}}, .retention_bytes = 3 * SIZE},
     "0"},
    {"a gap is no deletion", {.remote = {{10, 20, 0}}, .local_start = 20}, "0"},
    {"unexpired local records stop it", {.remote = {{10, 20, 0}}, .retention_ms = 1}, "0"},
};

static const struct row MODES[] = {
    {"not tiered", {BACKUP}, "backup only"},
    {"never compacted",
     {.remote = {{0, 10, 0}, {0, 20, 0}}, .mode = TIER_MODE_BECOMING_TIERED},
     "tiered"},
    {"compacted records lack a copy",
     {.remote = {{0, 10, 0}}, .mode = TIER_MODE_BECOMING_TIERED, .compacted_end = 20},
     "becoming tiered"},
    {"a copy differs from its segment",
     {.remote = {{0, 20, 0}}, .mode = TIER_MODE_BECOMING_TIERED, .compacted_end = 20},
     "becoming tiered"},
    {"which only that leader can judge", {.remote = {{0, 20, 0}}, .compacted_end = 20}, "tiered"},
    {"the copies are current",
     {.remote = {{0, 10, 0}, {10, 20, 0}}, .mode = TIER_MODE_BECOMING_TIERED, .compacted_end = 20},
     "tiered"},
    {"copies overlap",
     {.remote = {{0, 10, 0}, {0, 20, 0}}, .is_follower = true, .compacted_end = 20},
     "overlapping"},
    {"a follower waits while the copies are recent",
     {.remote = {{0, 10, 0}, {0, 20, 0}},
      .is_follower = true,
      .compacted_end = 20,
      .attached_for_ms = 2 * HOUR_MS,
      .copy_age_ms = 23 * HOUR_MS},
     "overlapping"},
    {"a restart does not prolong that wait",
     {.remote = {{0, 10, 0}, {0, 20, 0}},
      .is_follower = true,
      .compacted_end = 20,
      .attached_for_ms = 2 * HOUR_MS,
      .copy_age_ms = 25 * HOUR_MS},
     "tiered"},
    {"except by the first hour",
     {.remote = {{0, 10, 0}, {0, 20, 0}},
      .is_follower = true,
      .compacted_end = 20,
      .attached_for_ms = HOUR_MS - 1,
      .copy_age_ms = 25 * HOUR_MS},
     "overlapping"},
    {"a follower that has seen tiering begin waits however old the copies are",
     {.remote = {{0, 10, 0}, {0, 20, 0}},
      .mode = TIER_MODE_BECOMING_TIERED,
      .is_follower = true,
      .compacted_end = 20,
      .attached_for_ms = 23 * HOUR_MS,
      .copy_age_ms = 25 * HOUR_MS},
     "becoming tiered"},
    {"a full follower cannot wait",
     {.remote = {{0, 10, 0}, {0, 20, 0}},
      .is_follower = true,
      .compacted_end = 20,
      .is_disk_full = true},
     "tiered"},
    {"local segments are gone already",
     {.remote = {{0, 10, 0}, {0, 20, 0}}, .compacted_end = 20, .local_start = 10},
     "tiered"},
};

static void test_uploads_and_deletions(UNUSED void **state)
{
    check_rows(PLANS, ARRAY_LENGTH(PLANS), describe_plan);
}

static const char *list_obsolete(const struct tier_view *view)
{
    const char *text = "";
    FOR_EACH(segment, view->remote->segments, view->remote->segment_count) {
        if (retention_is_obsolete(view, *segment)) {
            APPEND(text, "%c", name_of(*segment));
        }
    }
    return text;
}

static void test_obsolete_segments(UNUSED void **state)
{
    check_rows(OBSOLETE, ARRAY_LENGTH(OBSOLETE), list_obsolete);
}

static const char *describe_chain(const struct tier_view *view)
{
    struct chain_plan plan = chain_plan(view);
    char names[REMOTE_MAX + 1] = "";
    for (size_t i = 0; i < plan.chain.count; i++) {
        names[i] = name_of(chain_segment(view->remote, &plan.chain.items[i]));
    }
    mem_free(plan.chain.items);
    const char *text = "";
    APPEND(text, "%d [%s] %d", (int)plan.chain.start_offset, names, (int)plan.chain.end_offset);
    if (plan.upload_offset >= 0) {
        APPEND(text, "copy %d", (int)plan.upload_offset);
    }
    if (plan.rolls_log) {
        APPEND(text, "%s", "roll");
    }
    if (plan.delays_compaction) {
        APPEND(text, "%s", "delay compaction");
    }
    if (!plan.is_describable) {
        APPEND(text, "%s", "wait");
    }
    return text;
}

static void test_chains(UNUSED void **state)
{
    check_rows(CHAINS, ARRAY_LENGTH(CHAINS), describe_chain);
}

static const char *describe_start(const struct tier_view *view)
{
    return arena_printf(&world.arena, "%d", (int)retention_plan_start(view, view->log.local_start));
}

static void test_log_start_offsets(UNUSED void **state)
{
    check_rows(STARTS, ARRAY_LENGTH(STARTS), describe_start);
    struct situation in = {.remote = {{0, 10, 0}}, .local_start = 10};
    assert_int_equal(retention_plan_start(build_view(&in), ACTIVE), 0);
    in.retention_ms = 1;
    assert_int_equal(retention_plan_start(build_view(&in), ACTIVE), ACTIVE);
}

static const char *describe_mode(const struct tier_view *view)
{
    static const char *const names[TIER_MODES] = {[TIER_MODE_MIRROR_ONLY] = "backup only",
                                                  [TIER_MODE_BECOMING_TIERED] = "becoming tiered",
                                                  [TIER_MODE_OVERLAPPING] = "overlapping",
                                                  [TIER_MODE_TIERED] = "tiered"};
    enum tier_mode mode = chain_choose_mode(view);
    assert_true(tier_mode_may_change(view->mode, mode));
    return names[mode];
}

static void test_modes(UNUSED void **state)
{
    check_rows(MODES, ARRAY_LENGTH(MODES), describe_mode);
}

static void test_mode_transitions(UNUSED void **state)
{
    /* The columns are the new modes, in the order of the rows. */
    static const char *const allowed[TIER_MODES] = {
        [TIER_MODE_DETACHED] = "x..x....",    [TIER_MODE_HELD] = ".xxx....",
        [TIER_MODE_ORPHAN] = ".xxx....",      [TIER_MODE_ATTACHED] = "xxxxxxxx",
        [TIER_MODE_MIRROR_ONLY] = "xxx.x...", [TIER_MODE_BECOMING_TIERED] = "xxx..x.x",
        [TIER_MODE_OVERLAPPING] = "xxx...xx", [TIER_MODE_TIERED] = "xxx...xx"};
    for (int from = 0; from < TIER_MODES; from++) {
        for (int to = 0; to < TIER_MODES; to++) {
            assert_int_equal(tier_mode_may_change((enum tier_mode)from, (enum tier_mode)to),
                             allowed[from][to] == 'x');
        }
    }
}

static void test_a_deletion_is_limited(UNUSED void **state)
{
    const struct remote_segment *many[TIER_BATCH_SEGMENTS + 1];
    const struct tier_view *view =
        build_view(&(struct situation){.remote = {{0, 10, 0}}, .mode = TIER_MODE_ORPHAN});
    for (size_t i = 0; i < ARRAY_LENGTH(many); i++) {
        many[i] = world.segments;
    }
    world.stored.log.segments = many;
    world.stored.log.segment_count = ARRAY_LENGTH(many);
    struct deletion_plan plan = tier_plan(view).deletion;
    assert_int_equal(plan.count, TIER_BATCH_SEGMENTS);
    assert_int_equal(plan.obsolete_segments, TIER_BATCH_SEGMENTS + 1);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_uploads_and_deletions),
                                       cmocka_unit_test(test_obsolete_segments),
                                       cmocka_unit_test(test_chains),
                                       cmocka_unit_test(test_log_start_offsets),
                                       cmocka_unit_test(test_modes),
                                       cmocka_unit_test(test_mode_transitions),
                                       cmocka_unit_test(test_a_deletion_is_limited)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
