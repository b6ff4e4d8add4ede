/* Tests which topics a mirror selects, which settings it gives them, and how it compares those.
 *
 * The sources' values come from Kafka 2.8's and 3.9's LogConfig, and from Redpanda's
 * describe_topics_test.py and config_response_utils.h. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "console/features/mirror/copy/settings_comparison.h"
#include "console/features/mirror/copy/topic_selection.h"
#include "tests/support/rng.h"
#include "tests/support/test_main.h"

#define MAX_LONG "9223372036854775807"
#define NEVER    "4611686018427387903"
/* A row's source and copy have these settings, unless it gives others. */
#define BASE                                                                                       \
    "cleanup.policy=delete retention.ms=100 retention.bytes=-1 delete.retention.ms=100 "           \
    "min.compaction.lag.ms=0 max.compaction.lag.ms=1000 max.message.bytes=100 "                    \
    "max.decompressed.message.bytes=100 message.timestamp.type=CreateTime "                        \
    "message.timestamp.after.max.ms=100 message.timestamp.before.max.ms=100"

/* Parses "a=1 ~b=2 !c=3": a is the topic's own, b is inherited, and c is a built-in default. */
static struct mirror_settings *parse(const char *base, const char *text, struct arena *arena)
{
    struct mirror_settings *settings = arena_alloc(arena, sizeof *settings);
    for (char *rest = arena_printf(arena, "%s %s", base, text); rest != NULL;) {
        char *value = strsep(&rest, " ");
        char mark = *value;
        value += mark == '~' || mark == '!';
        const char *name = strsep(&value, "=");
        struct mirror_setting setting = {name, value, MIRROR_SETTING_OWN};
        if (mark == '~' || mark == '!') {
            setting.origin = mark == '~' ? MIRROR_SETTING_INHERITED : MIRROR_SETTING_DEFAULT;
        }
        if (mark != '\0') {
            mirror_settings_put(settings, setting, arena);
        }
    }
    return settings;
}

static const char *format(const struct mirror_settings *settings, struct arena *arena)
{
    const char *text = "";
    FOR_EACH_ITEM(setting, *settings) {
        text = arena_printf(arena, "%s%s%s=%s", text, text[0] != '\0' ? " " : "", setting->name,
                            setting->value);
    }
    return text;
}

static const struct {
    const char *source;
    const char *overrides;
    const char *expected; /* A name without a value is not set. */
    const char *left_out;
} new_topics[] = {
    {"!cleanup.policy=delete ~retention.ms=5 !compression.type=producer "
     "~compression.lz4.level=3 !segment.ms=7",
     "",
     "cleanup.policy=delete retention.ms=5 compression.type compression.lz4.level=3 "
     "segment.ms=7",
     ""},
    {"min.insync.replicas=2 remote.storage.enable=true ~flush.ms=1 confluent.x=1 "
     "leader.replication.throttled.replicas=0:1 mirror.source=a/b",
     "", "min.insync.replicas remote.storage.enable flush.ms confluent.x mirror.source",
     "min.insync.replicas, remote.storage.enable, confluent.x"},
    /* Kafka 2.8 */
    {"cleanup.policy=delete segment.bytes=14 retention.ms=-5 segment.index.bytes=0", "",
     "segment.bytes=1048576 retention.ms=-1 segment.index.bytes=4", ""},
    {"!message.timestamp.difference.max.ms=" MAX_LONG, "",
     "message.timestamp.after.max.ms=" MAX_LONG " message.timestamp.before.max.ms=" MAX_LONG
     " max.decompressed.message.bytes=2147483639",
     ""},
    {"message.timestamp.difference.max.ms=5", "",
     "message.timestamp.after.max.ms=5 message.timestamp.before.max.ms=5", ""},
    /* Kafka 3.9 */
    {"!message.timestamp.after.max.ms=" MAX_LONG, "", "message.timestamp.after.max.ms=" MAX_LONG,
     ""},
    {"~message.timestamp.difference.max.ms=5 !message.timestamp.after.max.ms=" MAX_LONG
     " message.timestamp.before.max.ms=9",
     "", "message.timestamp.after.max.ms=5 message.timestamp.before.max.ms=9", ""},
    /* Redpanda */
    {"cleanup.policy=compact !delete.retention.ms=-1 segment.ms=-1 compression.type=none "
     "min.cleanable.dirty.ratio=-1 !flush.ms=100",
     "",
     "delete.retention.ms=" NEVER " segment.ms=" MAX_LONG " compression.type=uncompressed "
     "min.cleanable.dirty.ratio flush.ms",
     "min.cleanable.dirty.ratio"},
    {"cleanup.policy=none !compression.type=zstd segment.bytes=18446744073709551615 "
     "max.message.bytes=4294967295",
     "",
     "cleanup.policy= compression.type=zstd segment.bytes=2147483647 "
     "max.message.bytes=2147483647 delete.retention.ms=" NEVER,
     ""},
    {"cleanup.policy=Delete,COMPACT message.timestamp.type=logappendtime", "",
     "cleanup.policy=compact,delete message.timestamp.type=LogAppendTime", ""},
    /* What is unknown removes nothing. */
    {"", "",
     "retention.ms=-1 retention.bytes=-1 message.timestamp.after.max.ms=" MAX_LONG
     " max.message.bytes",
     ""},
    {"", "retention.ms=5", "cleanup.policy=delete retention.ms=5", ""},
    {"retention.ms=5", "", "retention.ms=-1", ""},
    {"cleanup.policy=archive retention.ms=P7D compression.type=brotli", "",
     "cleanup.policy= retention.ms=-1 compression.type",
     "cleanup.policy, retention.ms, compression.type"},
    {"min.compaction.lag.ms=9 max.compaction.lag.ms=5", "", "max.compaction.lag.ms=9", ""},
    /* Overrides */
    {BASE " min.insync.replicas=3", "retention.ms=-1 min.insync.replicas=2 delete.retention.ms=-1",
     "retention.ms=-1 min.insync.replicas=2 delete.retention.ms=" NEVER, ""},
    {BASE, "remote.storage.enable=true local.retention.ms=50 local.retention.bytes=50",
     "remote.storage.enable=true local.retention.ms=50 local.retention.bytes=50", ""},
    {BASE, "local.retention.ms=101", "local.retention.ms=-2", ""},
    {"cleanup.policy=compact", "remote.storage.enable=true", "remote.storage.enable",
     "remote.storage.enable"},
};

static void a_new_topic_gets_the_sources_rules_in_the_destinations_terms(UNUSED void **state)
{
    FOR_EACH(c, new_topics, ARRAY_LENGTH(new_topics)) {
        LOCAL_ARENA(arena);
        struct mirror_topic_facts facts = {.source = parse("", c->source, &arena),
                                           .overrides = parse("", c->overrides, &arena)};
        struct mirror_settings_plan plan = mirror_settings_plan(&facts, &arena);
        const struct mirror_settings *expected = parse("", c->expected, &arena);
        FOR_EACH_ITEM(setting, *expected) {
            if (!str_equal(mirror_settings_find(&plan.changes, setting->name), setting->value)) {
                fail_msg("%s is wrong for %s: %s", setting->name, c->source,
                         format(&plan.changes, &arena));
            }
        }
        assert_string_equal(plan.held, "");
        assert_string_equal(plan.left_out, c->left_out);
    }
}

static void a_change_removes_only_what_both_settings_would(UNUSED void **state)
{
    static const struct {
        const char *source;
        const char *overrides;
        const char *copy;
        const char *refused;
        const char *changes;
        const char *held;
        const char *obstacle;
    } cases[] = {
        {"", "", "", "", "", "", NULL},
        {"retention.ms=900", "", "retention.bytes=7", "", "retention.ms=900 retention.bytes=-1", "",
         NULL},
        {"retention.ms=5 retention.bytes=7 segment.ms=1", "", "segment.ms=2", "", "segment.ms=1",
         "retention.ms=5 retention.bytes=7", NULL},
        {"delete.retention.ms=0", "", "min.compaction.lag.ms=1", "", "",
         "delete.retention.ms=0 min.compaction.lag.ms=0", NULL},
        {"max.compaction.lag.ms=5", "", "min.compaction.lag.ms=9", "", "max.compaction.lag.ms=9",
         "max.compaction.lag.ms=5 min.compaction.lag.ms=0", NULL},
        {"", "retention.ms=1", "", "", "", "retention.ms=1", NULL},
        {"cleanup.policy=compact", "", "", "", "cleanup.policy=", "cleanup.policy=compact", NULL},
        {"", "", "cleanup.policy=compact", "", "cleanup.policy=", "cleanup.policy=delete", NULL},
        /* A mirror that starts again finds the same change held. */
        {"cleanup.policy=compact", "", "cleanup.policy=", "", "", "cleanup.policy=compact", NULL},
        {"cleanup.policy=compact", "", "cleanup.policy=compact,delete", "",
         "cleanup.policy=compact", "", NULL},
        {"cleanup.policy=compact,delete", "", "", "", "", "cleanup.policy=compact,delete", NULL},
        /* Without the source's compaction, the copy would reach the size limit first. */
        {"cleanup.policy=compact,delete retention.bytes=7", "", "retention.bytes=7", "",
         "retention.bytes=-1", "cleanup.policy=compact,delete retention.bytes=7", NULL},
        {"cleanup.policy=compact,delete", "retention.bytes=7", "retention.bytes=7", "", "",
         "cleanup.policy=compact,delete", NULL},
        {"cleanup.policy=delete,compact min.cleanable.dirty.ratio=1.0E-4 delete.retention.ms=-1",
         "",
         "cleanup.policy=compact,delete min.cleanable.dirty.ratio=0.0001 "
         "delete.retention.ms=" MAX_LONG,
         "", "", "", NULL},
        {"", "", "~retention.ms=100", "", "retention.ms=100", "", NULL},
        {"!compression.type=producer", "", "compression.type=gzip", "", "compression.type=producer",
         "", NULL},
        {"!compression.type=producer", "", "~compression.type=gzip", "", "", "", NULL},
        /* Refusals */
        {"retention.ms=900 max.message.bytes=5", "", "", "max.message.bytes=", "retention.ms=900",
         "", NULL},
        {"retention.ms=900", "", "", "retention.ms=", "cleanup.policy=", "cleanup.policy=delete",
         "retention.ms"},
        {"retention.ms=900", "", "cleanup.policy=", "retention.ms=", "", "cleanup.policy=delete",
         "retention.ms"},
        {"retention.ms=900", "", "", "retention.ms= cleanup.policy=", "", "", "retention.ms"},
        {"cleanup.policy=compact retention.ms=900", "", "cleanup.policy=compact",
         "retention.ms=", "", "", NULL},
        {"cleanup.policy=compact", "", "", "cleanup.policy=", "retention.ms=-1", "retention.ms=100",
         "cleanup.policy"},
        {"", "", "cleanup.policy=compact",
         "cleanup.policy=", "max.compaction.lag.ms=" MAX_LONG " min.compaction.lag.ms=" NEVER,
         "max.compaction.lag.ms=1000 min.compaction.lag.ms=0", "cleanup.policy"},
    };
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        LOCAL_ARENA(arena);
        struct mirror_topic_facts facts = {.source = parse(BASE, c->source, &arena),
                                           .overrides = parse("", c->overrides, &arena),
                                           .copy = parse(BASE, c->copy, &arena),
                                           .refused = parse("", c->refused, &arena)};
        struct mirror_settings_plan plan = mirror_settings_plan(&facts, &arena);
        assert_string_equal(format(&plan.changes, &arena), c->changes);
        assert_string_equal(plan.held, c->held);
        assert_true(str_equal(plan.obstacle != NULL ? plan.obstacle->name : NULL, c->obstacle));
    }
}

static void the_comparison_lists_what_behaves_differently(UNUSED void **state)
{
    enum verdict { FINE, FAULT, CHOICE };
    static const struct {
        const char *source;
        const char *overrides;
        const char *copy;
        int32_t source_replicas; /* The copy has 3. */
        enum verdict verdict;
        enum mirror_difference_kind first_kind;
        const char *text;
    } cases[] = {
        {"delete.retention.ms=-1 !flush.ms=100 min.insync.replicas=2 "
         "!redpanda.value.schema.id.validation=false",
         "", "delete.retention.ms=" NEVER " !flush.ms=5 min.insync.replicas=2", 3, FINE, 0, ""},
        {"", "", "", 0, FINE, 0, ""},
        {"", "", "", 5, FINE, MIRROR_DIFFERENCE_FEWER_REPLICAS, "replicas=3 (source: 5)"},
        {"", "", "", 1, FINE, MIRROR_DIFFERENCE_OTHER, "replicas=3 (source: 1)"},
        {"", "", "retention.ms=5", 3, FAULT, MIRROR_DIFFERENCE_KEEPS_LESS,
         "retention.ms=5 (source: 100)"},
        {"", "retention.ms=5", "retention.ms=5", 3, CHOICE, MIRROR_DIFFERENCE_KEEPS_LESS,
         "retention.ms=5 (source: 100)"},
        {"", "retention.ms=50", "retention.ms=5", 3, FAULT, MIRROR_DIFFERENCE_KEEPS_LESS,
         "retention.ms=5 (source: 100)"},
        {"", "", "retention.ms=-1", 3, FINE, MIRROR_DIFFERENCE_KEEPS_MORE,
         "retention.ms=-1 (source: 100)"},
        {"", "", "delete.retention.ms=5", 3, FINE, MIRROR_DIFFERENCE_OTHER,
         "delete.retention.ms=5 (source: 100)"},
        {"cleanup.policy=compact", "", "", 3, FAULT, MIRROR_DIFFERENCE_KEEPS_LESS,
         "cleanup.policy=delete (source: compact)"},
        {"cleanup.policy=compact", "", "cleanup.policy=", 3, FINE, MIRROR_DIFFERENCE_KEEPS_MORE,
         "cleanup.policy=\"\" (source: compact)"},
        {"cleanup.policy=compact,delete retention.bytes=7", "", "retention.bytes=7", 3, FAULT,
         MIRROR_DIFFERENCE_KEEPS_MORE, "cleanup.policy=delete (source: compact,delete)"},
        {"~min.insync.replicas=1 ~confluent.value.schema.validation=true", "",
         "!min.insync.replicas=2", 3, FINE, MIRROR_DIFFERENCE_OTHER,
         "min.insync.replicas=2 (source: 1), confluent.value.schema.validation has no effect "
         "(source: true)"},
    };
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        LOCAL_ARENA(arena);
        struct mirror_topic_facts facts = {.source = parse(BASE, c->source, &arena),
                                           .overrides = parse("", c->overrides, &arena),
                                           .copy = parse(BASE, c->copy, &arena),
                                           .source_replicas = c->source_replicas,
                                           .copy_replicas = 3};
        struct mirror_settings_comparison result = mirror_settings_compare(&facts, &arena);
        assert_string_equal(result.text, c->text);
        assert_int_equal(result.keeps_less, c->verdict == FAULT);
        assert_int_equal(result.keeps_less_by_choice, c->verdict == CHOICE);
        if (result.differences.count > 0) {
            assert_int_equal(result.differences.items->kind, c->first_kind);
            assert_int_equal(result.differences.items->is_chosen, facts.overrides->count > 0);
        }
    }
}

static void settings_that_the_source_does_not_describe_are_listed_as_unknown(UNUSED void **state)
{
    LOCAL_ARENA(arena);
    struct mirror_topic_facts facts = {.source = parse("", "cleanup.policy=Delete", &arena),
                                       .overrides = parse("", "", &arena)};
    struct mirror_settings copy = mirror_settings_plan(&facts, &arena).changes;
    facts.copy = parse(format(&copy, &arena),
                       "!max.message.bytes=5 !message.timestamp.type=CreateTime", &arena);
    struct mirror_settings_comparison result = mirror_settings_compare(&facts, &arena);
    assert_string_equal(result.text,
                        "retention.ms=-1 (source: unknown), max.message.bytes=5 (source: unknown), "
                        "message.timestamp.type=CreateTime (source: unknown)");
    assert_false(result.keeps_less || result.keeps_less_by_choice);
}

static void a_promotion_recovers_the_overrides_from_their_mask(UNUSED void **state)
{
    LOCAL_ARENA(arena);
    int64_t mask = mirror_settings_to_mask(
        parse("", "retention.ms=5 segment.jitter.ms=1 flush.ms=1", &arena), true);
    /* Reports of earlier releases hold such masks, so the bits never change. */
    assert_int_equal(mask, 1 | 1 << 2 | 1 << 22);
    struct mirror_settings chosen =
        mirror_settings_from_mask(mask, parse(BASE, "segment.jitter.ms=1", &arena), &arena);
    assert_string_equal(format(&chosen, &arena), "retention.ms=100 segment.jitter.ms=1");
    assert_int_equal(mirror_settings_check_overrides(parse(BASE, "nonsense=1", &arena), NULL),
                     ERR_NONE);
    assert_int_equal(
        mirror_settings_check_overrides(parse("", "cleanup.policy=compcat", &arena), NULL),
        ERR_INVALID);
    assert_int_equal(mirror_settings_check_overrides(parse("", "retention.ms=1-2", &arena), NULL),
                     ERR_INVALID);
}

enum { RECORD_COUNT = 12, KEY_COUNT = 4 };

/* Each record has one byte. The last one is 1 ms old, and each earlier one is 1 ms older. */
struct model_log {
    int keys[RECORD_COUNT];
    bool is_tombstone[RECORD_COUNT];
};

static int64_t read_limit(const struct mirror_settings *settings, const char *name)
{
    int64_t limit = strtoll(mirror_settings_find(settings, name), NULL, 10);
    return limit < 0 ? INT64_MAX : limit;
}

/* Cleans the log as a broker would, and returns a bit for each record that remains. */
static unsigned clean(const struct model_log *log, const struct mirror_settings *settings)
{
    const char *policy = mirror_settings_find(settings, "cleanup.policy");
    unsigned kept = 0;
    unsigned later_keys = 0;
    int64_t size = 0;
    for (int i = RECORD_COUNT - 1; i >= 0; i--) {
        int64_t age_ms = RECORD_COUNT - i;
        bool is_obsolete =
            (later_keys & 1U << log->keys[i]) != 0 ||
            (log->is_tombstone[i] && age_ms > read_limit(settings, "delete.retention.ms"));
        later_keys |= 1U << log->keys[i];
        if (strstr(policy, "compact") != NULL && is_obsolete &&
            age_ms > read_limit(settings, "min.compaction.lag.ms")) {
            continue;
        }
        if (strstr(policy, "delete") != NULL && (age_ms > read_limit(settings, "retention.ms") ||
                                                 size >= read_limit(settings, "retention.bytes"))) {
            break;
        }
        kept |= 1U << i;
        size++;
    }
    return kept;
}

static const char *const cleanup_names[] = {"cleanup.policy",        "retention.ms",
                                            "retention.bytes",       "delete.retention.ms",
                                            "min.compaction.lag.ms", "max.compaction.lag.ms"};

static void change_randomly(struct mirror_settings *source, struct rng *rng, struct arena *arena)
{
    static const char *const policies[] = {"none", "compact", "delete", "delete,compact"};
    static const char *const limits[] = {"-1", "0", "3", "6", "9"};
    FOR_EACH(name, cleanup_names, ARRAY_LENGTH(cleanup_names)) {
        const char *value = name == cleanup_names ? policies[rng_below(rng, ARRAY_LENGTH(policies))]
                                                  : limits[rng_below(rng, ARRAY_LENGTH(limits))];
        if (rng_below(rng, 3) == 0) {
            mirror_settings_put(source, (struct mirror_setting){*name, value, MIRROR_SETTING_OWN},
                                arena);
        }
    }
}

/* Makes one change at a time, as topic_changes.c does with a destination that refuses `forbidden`.
 * Returns the last plan. */
static struct mirror_settings_plan follow(const struct mirror_settings *source,
                                          struct mirror_settings *copy,
                                          const struct mirror_settings *forbidden,
                                          struct arena *arena)
{
    struct mirror_settings refused = {0};
    struct mirror_topic_facts facts = {source, &(struct mirror_settings){0}, copy,
                                       .refused = &refused};
    for (int step = 0;; step++) {
        assert_true(step < 20);
        struct mirror_settings_plan plan = mirror_settings_plan(&facts, arena);
        if (plan.changes.count == 0) {
            assert_int_equal(mirror_settings_compare(&facts, arena).keeps_less, plan.keeps_less);
            return plan;
        }
        struct mirror_setting change = plan.changes.items[0];
        struct mirror_setting old = *mirror_settings_get(copy, change.name);
        mirror_settings_put(copy, change, arena);
        if (mirror_settings_get(forbidden, change.name) != NULL ||
            read_limit(copy, "min.compaction.lag.ms") > read_limit(copy, "max.compaction.lag.ms")) {
            mirror_settings_put(copy, old, arena);
            mirror_settings_put(&refused, change, arena);
        }
    }
}

static void check_history(uint64_t seed)
{
    LOCAL_ARENA(arena);
    struct rng rng;
    rng_seed(&rng, seed);
    struct mirror_settings *source = parse(BASE, "", &arena);
    struct mirror_settings *copy = parse(BASE, "", &arena);
    for (int round = 0; round < 12; round++) {
        struct mirror_settings forbidden = {0};
        struct model_log log;
        for (int i = 0; i < RECORD_COUNT; i++) {
            log.keys[i] = (int)rng_below(&rng, KEY_COUNT);
            log.is_tombstone[i] = rng_below(&rng, 4) == 0;
        }
        FOR_EACH(name, cleanup_names, ARRAY_LENGTH(cleanup_names)) {
            if (round % 2 == 1 && rng_below(&rng, 3) == 0) {
                mirror_settings_put(&forbidden, (struct mirror_setting){.name = *name}, &arena);
            }
        }
        change_randomly(source, &rng, &arena);
        struct mirror_settings_plan plan = follow(source, copy, &forbidden, &arena);
        unsigned missing = clean(&log, source) & ~clean(&log, copy);
        if ((missing != 0 && !plan.keeps_less) || (plan.keeps_less && plan.obstacle == NULL) ||
            (plan.keeps_less && forbidden.count < 2)) {
            fail_msg("seed %d: the source has %s, and the copy %s", (int)seed,
                     format(source, &arena), format(copy, &arena));
        }
        if (forbidden.count == 0 && rng_below(&rng, 3) != 0) {
            /* The command in the notice ends all differences. */
            copy = parse(format(copy, &arena), plan.held, &arena);
            plan = follow(source, copy, &forbidden, &arena);
            assert_int_equal(clean(&log, copy), clean(&log, source));
            assert_string_equal(plan.held, "");
        }
    }
}

/* Only a destination that refuses both ways of turning a cleanup off may make the copy keep less,
 * and that is reported. */
static void the_copy_never_keeps_less_than_its_source(UNUSED void **state)
{
    for (uint64_t seed = 1; seed <= 300; seed++) {
        check_history(seed);
    }
}

static void exclusions_are_shell_patterns(UNUSED void **state)
{
    static const char *const accepted[] = {
        "tmp,payroll.private", "tmp, payroll.private", " payroll.private ,", "*.private",
        "payroll.*",           "pay[q-s]oll?private",  "[![:digit:]o]*",     "payroll[.]*"};
    static const char *const refused[] = {"tmp|payroll.private",
                                          ".*\\.private",
                                          ".*private",
                                          "tmp-.*",
                                          "__.*",
                                          "^tmp",
                                          "tmp$",
                                          "tmp.+",
                                          "(a)",
                                          "{a,b}",
                                          "a;b",
                                          "[a,b]",
                                          "a]",
                                          "'tmp'",
                                          "caf\xc3\xa9"};
    LOCAL_ARENA(arena);
    struct mirror_patterns exclusions;
    struct err_text text;
    FOR_EACH(list, accepted, ARRAY_LENGTH(accepted)) {
        assert_int_equal(mirror_selection_parse_exclusions(*list, &arena, &exclusions, &text),
                         ERR_NONE);
        assert_false(mirror_selection_includes(NULL, 0, &exclusions, "payroll.private"));
        assert_true(mirror_selection_includes(NULL, 0, &exclusions, "orders"));
    }
    FOR_EACH(list, refused, ARRAY_LENGTH(refused)) {
        assert_int_equal(mirror_selection_parse_exclusions(*list, &arena, &exclusions, &text),
                         ERR_INVALID);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_topic_gets_the_sources_rules_in_the_destinations_terms),
        cmocka_unit_test(a_change_removes_only_what_both_settings_would),
        cmocka_unit_test(the_comparison_lists_what_behaves_differently),
        cmocka_unit_test(settings_that_the_source_does_not_describe_are_listed_as_unknown),
        cmocka_unit_test(a_promotion_recovers_the_overrides_from_their_mask),
        cmocka_unit_test(the_copy_never_keeps_less_than_its_source),
        cmocka_unit_test(exclusions_are_shell_patterns)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
