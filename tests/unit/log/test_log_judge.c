/* Runs the judge (broker/log/load/judge.h) on every combination of present, absent and damaged
 * sources, for each way in which one log can lose records. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "broker/log/load/judge.h"
#include "tests/support/test_main.h"

/* Retention has deleted the offsets below START, and all others were acknowledged. Compaction
 * removes the last GAP offsets of each rolled segment. Each offset takes 100 bytes. */
enum { START = 20, SEGMENTS = 4, SPAN = 10, END = START + SEGMENTS * SPAN, GAP = 2, BYTES = 100 };
enum { CHECKPOINTED_END = END - SPAN + 3 };

enum source {
    RECOVERY_POINT,
    HIGH_WATERMARK,
    LOG_START,
    COMMIT_POINT,
    MANIFEST,
    LEADER_EPOCHS,
    GAP_INDEXES,
    LOCAL_START,
    /* Only the names of the remaining files are evidence, so damage changes nothing. */
    INDEXES,
    DAMAGE_FILE,
    SNAPSHOTS,
    SEGMENT_CHECKPOINT, /* The survey omits a damaged one. */
    SOURCES
};

/* A damaged offset checkpoint falls back to an older version. Any other source then says nothing.
 */
enum source_state { ABSENT, PRESENT, DAMAGED };
enum policy { DELETE, COMPACT, TIERED, POLICIES };
enum loss { NO_LOSS, ALL_MISSING, MISSING, CUT, OVERWRITTEN, LOSSES };

struct scenario {
    enum policy policy;
    bool is_clean;
    enum loss loss;
    int segment; /* the one that MISSING, CUT and OVERWRITTEN affect */
    enum source_state sources[SOURCES];
};

struct log_on_disk {
    struct log_facts facts;
    int64_t bases[SEGMENTS];
    int64_t all_bases[SEGMENTS];
    struct segment_facts segments[SEGMENTS];
    struct manifest_entry manifest[SEGMENTS];
    struct invalid_bytes invalid;
    struct segment_checkpoint segment_checkpoint;
    struct epochs epochs;
};

static int64_t base_of(int segment)
{
    return START + segment * SPAN;
}

static int64_t end_of(const struct scenario *s, int segment)
{
    return base_of(segment + 1) - (s->policy == COMPACT && segment + 1 < SEGMENTS ? GAP : 0);
}

static bool is_lost(const struct scenario *s, int64_t offset)
{
    int64_t relative = offset - base_of(s->segment);
    bool is_affected = relative >= 0 && relative < SPAN;
    return s->loss == ALL_MISSING || (s->loss == MISSING && is_affected) ||
           (s->loss == CUT && is_affected && relative >= 4) ||
           (s->loss == OVERWRITTEN && (relative == 4 || relative == 5));
}

static int64_t checkpoint(enum source_state state, int64_t absent, int64_t current, int64_t older)
{
    return state == ABSENT ? absent : state == PRESENT ? current : older;
}

static void add_sources(const struct scenario *s, struct log_on_disk *log)
{
    struct log_facts *facts = &log->facts;
    struct offset_list all = {log->all_bases, SEGMENTS, 0};
    facts->traits = (struct log_traits){.is_compacted = s->policy == COMPACT,
                                        .is_tiered = s->policy == TIERED,
                                        .may_lack_start = s->policy == TIERED,
                                        .keeps_damage = true,
                                        .sets_aside = true};
    /* A clean shutdown has just written both versions of the checkpoints. */
    int64_t older_end = s->is_clean ? END : START + SPAN + 1;
    int64_t start = s->policy == TIERED ? 0 : START;
    facts->checkpoints = (struct checkpointed_offsets){
        .is_clean = s->is_clean,
        .recovery_point = checkpoint(s->sources[RECOVERY_POINT], -1, END, older_end),
        .high_watermark = checkpoint(s->sources[HIGH_WATERMARK], 0, END, older_end),
        .start_offset = checkpoint(s->sources[LOG_START], 0, start, start / 2),
        .manifest = log->manifest,
        .manifest_count = s->is_clean && s->sources[MANIFEST] == PRESENT ? SEGMENTS : 0};
    if (!s->is_clean && s->sources[COMMIT_POINT] == PRESENT) {
        facts->checkpoints.commit = (struct commit_point){.tag = 1,
                                                          .end_offset = END,
                                                          .epoch_start = start,
                                                          .epoch_end = END,
                                                          .previous_epoch = -1};
    }
    if (s->sources[LEADER_EPOCHS] == PRESENT) {
        log->epochs.entries[0].start_offset = start;
        facts->epoch_file.epochs = log->epochs;
    }
    if (s->sources[SEGMENT_CHECKPOINT] == PRESENT) {
        log->segment_checkpoint.summary.end_offset = CHECKPOINTED_END;
        facts->segment_checkpoints.items = &log->segment_checkpoint;
        facts->segment_checkpoints.count = 1;
    }
    facts->files.local_start = s->sources[LOCAL_START] == PRESENT ? START : -1;
    facts->files.indexes = s->sources[INDEXES] == PRESENT ? all : (struct offset_list){0};
    facts->files.snapshots = s->sources[SNAPSHOTS] == PRESENT ? all : (struct offset_list){0};
    if (s->sources[DAMAGE_FILE] == PRESENT && s->loss >= CUT) {
        facts->files.damage_files = (struct offset_list){&log->all_bases[s->segment], 1, 0};
    }
}

/* Does what the survey does with invalid bytes. */
static void overwrite(struct log_on_disk *log, struct segment_facts *segment)
{
    int64_t first = segment->summary.base_offset + 4;
    log->invalid.range =
        (struct damaged_range){first, first + 2, 4 * BYTES, 2 * BYTES, false, false, false};
    segment->invalid = &log->invalid;
    segment->invalid_count = 1;
    struct log_range range = judge_invalid_bytes(&log->facts, segment, &log->invalid);
    segment->is_cut = judge_ends_log(&range);
    if (segment->is_cut) {
        segment->summary.end_offset = first;
        segment->summary.size = 4 * BYTES;
    }
}

static void add_segments(const struct scenario *s, struct log_on_disk *log)
{
    size_t count = 0;
    for (int i = 0; i < SEGMENTS; i++) {
        int64_t base = base_of(i);
        int64_t size = (end_of(s, i) - base) * BYTES;
        log->all_bases[i] = base;
        log->manifest[i] =
            (struct manifest_entry){.base_offset = base, .end_offset = end_of(s, i), .size = size};
        if (is_lost(s, base)) {
            continue;
        }
        bool is_cut = s->loss == CUT && s->segment == i;
        int64_t end = is_cut ? base + 4 : end_of(s, i);
        bool has_gap_index = s->policy == COMPACT && s->sources[GAP_INDEXES] == PRESENT;
        log->bases[count] = base;
        log->segments[count++] = (struct segment_facts){
            .summary = {.base_offset = base, .end_offset = end, .size = (end - base) * BYTES},
            .file_size = (end - base) * BYTES,
            .continuation = !has_gap_index ? -1
                            : is_cut       ? end
                                           : base_of(i + 1)};
    }
    log->facts.files.segments = (struct offset_list){log->bases, count, 0};
    log->facts.segments = log->segments;
    log->facts.segment_count = count;
    if (s->loss == OVERWRITTEN) {
        overwrite(log, &log->segments[s->segment]);
    }
}

static void fail_scenario(const struct scenario *s, int64_t offset, const char *problem)
{
    char sources[SOURCES + 1] = "";
    for (int i = 0; i < SOURCES; i++) {
        sources[i] = "-+?"[s->sources[i]];
    }
    fail_msg("policy %d, clean %d, loss %d of segment %d, sources %s: offset %d %s", s->policy,
             s->is_clean, s->loss, s->segment, sources, (int)offset, problem);
}

static const struct log_range *range_at(const struct log_plan *plan, int64_t offset)
{
    return ARRAY_FIND(range, plan->ranges, plan->count,
                      range->first_offset <= offset && offset < range->next_offset);
}

static void check_lost_offset(const struct scenario *s, const struct log_plan *plan, int64_t offset)
{
    const struct log_range *range = range_at(plan, offset);
    if (judge_find(plan, ACTION_REFUSE) != NULL) {
        return; /* The log does not open, and the error is the report. */
    }
    if (range == NULL || (range->verdict != RANGE_LOST && range->verdict != RANGE_UNKNOWN)) {
        fail_scenario(s, offset, "is lost, and no verdict says so");
    }
    /* Other copies settle these two: replication the end after a crash, and broker/tier the start.
     */
    bool is_compared = (range->next_offset == INT64_MAX && !s->is_clean) ||
                       range->evidence == EVIDENCE_LOCAL_START;
    if (range->action == ACTION_NONE && !is_compared) {
        fail_scenario(s, offset, "is lost without a report");
    }
    /* A warning alone would let the log start offset pass it, and the followers would follow. */
    if (s->policy != TIERED && s->loss == MISSING && s->segment == 0 &&
        range->action != ACTION_PLACEHOLDER) {
        fail_scenario(s, offset, "is not requested from the other replicas");
    }
}

static void check_scenario(const struct scenario *s, const struct epochs *epochs)
{
    struct log_on_disk log = {.epochs = *epochs};
    add_sources(s, &log);
    add_segments(s, &log);
    struct log_plan plan = judge_log(&log.facts);
    for (int64_t offset = START + 1; offset < END; offset += 3) {
        const struct log_range *range = range_at(&plan, offset);
        if (offset >= end_of(s, (int)(offset - START) / SPAN)) {
            continue;
        }
        if (is_lost(s, offset)) {
            check_lost_offset(s, &plan, offset);
        } else if (range->verdict != RANGE_INTACT && range->action != ACTION_SET_ASIDE) {
            fail_scenario(s, offset, "is intact, and is given up");
        }
    }
    FOR_EACH(range, plan.ranges, s->sources[SEGMENT_CHECKPOINT] == PRESENT ? plan.count : 0) {
        if (judge_ends_log(range) && range->first_offset < CHECKPOINTED_END) {
            fail_scenario(s, range->first_offset, "ends the log before a segment checkpoint");
        }
    }
    /* A guard must not stop a healthy log. */
    bool is_start_known = s->sources[LOG_START] == PRESENT || s->sources[LEADER_EPOCHS] == PRESENT;
    /* Only these two tell a gap above the checkpoints from a write that the crash interrupted. */
    bool may_look_torn = s->policy == COMPACT && !s->is_clean &&
                         s->sources[COMMIT_POINT] != PRESENT && s->sources[GAP_INDEXES] != PRESENT;
    FOR_EACH(range, plan.ranges, s->loss == NO_LOSS ? plan.count : 0) {
        if ((judge_ends_log(range) && !may_look_torn) ||
            (range->verdict == RANGE_LOST && (is_start_known || range->first_offset >= START))) {
            fail_scenario(s, range->first_offset, "is not lost");
        }
    }
    mem_free(plan.ranges);
}

/* Advances to the next combination. Returns false after the last. */
static bool next_sources(struct scenario *s)
{
    for (int i = 0; i < SOURCES; i++) {
        bool exists = s->policy == TIERED ? i != GAP_INDEXES : i != LOCAL_START && i != SNAPSHOTS;
        /* Only recovery reads a segment checkpoint, and only if its last batch is there. */
        exists &= i != SEGMENT_CHECKPOINT || (!s->is_clean && !is_lost(s, CHECKPOINTED_END - 1));
        int last = !exists ? ABSENT : i < INDEXES ? DAMAGED : PRESENT;
        if ((int)s->sources[i] < last) {
            s->sources[i]++;
            return true;
        }
        s->sources[i] = ABSENT;
    }
    return false;
}

static void no_combination_loses_a_record_without_a_report(void **state)
{
    (void)state;
    struct epochs epochs = {0};
    assert_true(epochs_assign(&epochs, 0, START));
    for (unsigned i = 0; i < POLICIES * 2 * LOSSES * SEGMENTS; i++) {
        struct scenario s = {.policy = i % POLICIES,
                             .is_clean = i / POLICIES % 2,
                             .loss = i / POLICIES / 2 % LOSSES,
                             .segment = (int)i / POLICIES / 2 / LOSSES};
        /* Tiering changes only the rules for the first segment. */
        if (s.segment > 0 && (s.loss < MISSING || s.policy == TIERED)) {
            continue;
        }
        do {
            check_scenario(&s, &epochs);
        } while (next_sources(&s));
    }
    epochs_free(&epochs);
}

/* The first segment is missing, the second is still empty, and no checkpoint was written. */
static void one_source_shows_that_a_first_segment_had_records(void **state)
{
    (void)state;
    int64_t first_base = START;
    int64_t second_base = START + SPAN;
    struct segment_facts empty = {
        .summary = {.base_offset = second_base, .end_offset = second_base}, .continuation = -1};
    for (int has_index = 0; has_index < 2; has_index++) {
        struct log_facts facts = {.traits.keeps_damage = true,
                                  .checkpoints = {.recovery_point = -1, .start_offset = START},
                                  .files = {.segments = {&second_base, 1, 0}, .local_start = -1},
                                  .segments = &empty,
                                  .segment_count = 1};
        assert_true(epochs_assign(&facts.epoch_file.epochs, 0, START));
        if (has_index) {
            facts.files.indexes = (struct offset_list){&first_base, 1, 0};
        } else {
            facts.checkpoints.commit = (struct commit_point){.tag = 1, .end_offset = START + 1};
        }
        struct log_plan plan = judge_log(&facts);
        assert_true(plan.count > 0 && plan.ranges[0].first_offset == START);
        assert_int_equal(plan.ranges[0].action, ACTION_PLACEHOLDER);
        mem_free(plan.ranges);
        epochs_free(&facts.epoch_file.epochs);
    }
}

static void only_a_full_truncation_explains_an_empty_first_segment(void **state)
{
    (void)state;
    static const struct {
        bool has_epoch_file;
        bool has_epoch;
        bool has_index;
        enum range_action action;
    } cases[] = {{true, false, false, ACTION_REPORT},
                 {true, true, false, ACTION_PLACEHOLDER},
                 {true, false, true, ACTION_PLACEHOLDER},
                 {false, false, false, ACTION_PLACEHOLDER}};
    int64_t bases[] = {START, END};
    struct segment_facts empty = {.summary = {.base_offset = END, .end_offset = END},
                                  .continuation = -1};
    for (size_t i = 0; i < ARRAY_LENGTH(cases); i++) {
        struct log_facts facts = {.traits.keeps_damage = true,
                                  .checkpoints = {.recovery_point = -1, .start_offset = START},
                                  .files = {.segments = {&bases[1], 1, 0},
                                            .indexes = {bases, cases[i].has_index, 0},
                                            .local_start = -1},
                                  .epoch_file.is_valid = cases[i].has_epoch_file,
                                  .segments = &empty,
                                  .segment_count = 1};
        if (cases[i].has_epoch) {
            assert_true(epochs_assign(&facts.epoch_file.epochs, 0, START));
        }
        struct log_plan plan = judge_log(&facts);
        assert_true(plan.count > 0 && plan.ranges[0].first_offset == START);
        assert_int_equal(plan.ranges[0].action, cases[i].action);
        mem_free(plan.ranges);
        epochs_free(&facts.epoch_file.epochs);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        SLOW_TEST(cmocka_unit_test(no_combination_loses_a_record_without_a_report)),
        cmocka_unit_test(one_source_shows_that_a_first_segment_had_records),
        cmocka_unit_test(only_a_full_truncation_explains_an_empty_first_segment),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
