#include "console/features/mirror/copy/comparison.h"

#include "common/wire/mirror_status.h"
#include "console/base/text_format.h"

enum {
    /* An election on either cluster takes less than this. */
    FAILING_GROUP_MS = 30000,
    WAITING_GROUP_MS = 60000
};

struct comparison {
    const struct mirror_comparison_facts *facts;
    struct arena *arena;
    struct mirror_findings findings;
};

static struct mirror_finding *add_finding(struct comparison *c, enum mirror_finding_kind kind,
                                          int32_t partition, const char *text)
{
    struct mirror_finding *finding = PUSH_ITEM(c->arena, c->findings);
    *finding = (struct mirror_finding){kind, partition, text, NULL};
    return finding;
}

/* The size cannot tell a truncation from expiry for a compacted or tiered copy, or without Describe
 * on the destination cluster. Only an empty copy is then reported. */
bool mirror_compare_starts(const struct mirror_start_facts *starts, int64_t copied_end,
                           const struct mirror_settings_comparison *settings)
{
    if (starts->source_kept_start >= starts->copy_start ||
        (settings != NULL && settings->keeps_less_by_choice)) {
        return false;
    }
    /* A broker that deletes by size leaves at least retention.bytes. */
    int64_t limit = settings != NULL ? settings->source_retention_bytes : INT64_MAX;
    int64_t size = starts->copy_start >= copied_end && copied_end >= 0 ? 0 : starts->copy_bytes;
    return limit == INT64_MAX || (size >= 0 && size < limit);
}

bool mirror_lag_is_incident(int64_t lag_ms)
{
    return lag_ms > MIRROR_BEHIND_MS;
}

static void compare_logs(struct comparison *c, int32_t index)
{
    const struct mirror_partition_facts *p = &c->facts->partitions.items[index];
    if (mirror_compare_starts(&p->starts, p->copied_end, c->facts->settings)) {
        add_finding(c, MIRROR_FINDING_RECORDS_MISSING, index,
                    arena_printf(c->arena,
                                 "partition %d lacks the offsets %" PRId64 " to %" PRId64
                                 ", which the source still has; to copy the topic again, delete it "
                                 "on the destination, and to use it without them, run `barnabas "
                                 "mirror failover`",
                                 index, p->starts.source_kept_start, p->starts.copy_start - 1));
    }
    if (p->remaining > 0) {
        add_finding(c, MIRROR_FINDING_RECORDS_PENDING, index,
                    arena_printf(c->arena, "partition %d has %s offset%s to copy", index,
                                 TEXT_COUNT(p->remaining), text_plural(p->remaining)));
    }
    if (p->notice != NULL) {
        add_finding(c, MIRROR_FINDING_NOTICE, index, p->notice);
    }
    if (p->offsets_age_ms < 0) {
        add_finding(c, MIRROR_FINDING_OFFSETS_PENDING, index,
                    "the groups' offsets have not been copied yet");
    }
}

static const char *format_value(const char *value, const char *otherwise)
{
    return value == NULL ? otherwise : value[0] != '\0' ? value : "empty";
}

static void compare_settings(struct comparison *c, const struct mirror_settings_comparison *s)
{
    const char *cause = NULL;
    FOR_EACH_ITEM(d, s->differences) {
        const char *text = arena_printf(
            c->arena, "%s is %s%s (source: %s)", d->name, format_value(d->copy, "not supported"),
            d->is_chosen ? " by the mirror's options" : "", format_value(d->source, "unknown"));
        add_finding(c, MIRROR_FINDING_DIFFERENCE, -1, text);
        if (cause == NULL && d->kind == MIRROR_DIFFERENCE_KEEPS_LESS && !d->is_chosen) {
            cause = text;
        }
    }
    if (s->keeps_less) {
        add_finding(c, MIRROR_FINDING_KEEPS_LESS, -1,
                    arena_printf(c->arena,
                                 "the copy removes records that the source keeps: %s; change that "
                                 "with `barnabas topic alter`, or choose it with `mirror run "
                                 "--config`",
                                 text_or(cause, s->text)));
    }
}

/* A group with older offsets only repeats records after a failover, but one without any may skip
 * its whole backlog. The latter therefore has less time. */
static bool lacks_offsets(const struct mirror_group_facts *g, bool had_offsets)
{
    switch (g->state) {
    case MIRROR_GROUP_COPIED:
    case MIRROR_GROUP_MOVED:
        return false;
    case MIRROR_GROUP_DENIED: /* Any other group probably belongs to another application. */
        return g->topics.count > 0 && g->age_ms >= FAILING_GROUP_MS;
    case MIRROR_GROUP_FAILING:
        /* An idle group's offsets may have been half a minute old before the first failure. */
        return g->age_ms >= FAILING_GROUP_MS + (g->has_copy ? WAITING_GROUP_MS : 0);
    case MIRROR_GROUP_HELD:
        break;
    }
    if (g->hold_cause == HOLD_STOPPED) {
        return g->age_ms >= FAILING_GROUP_MS;
    }
    /* The first copy of a whole cluster can take days, and its state says so. */
    if (g->hold_cause == HOLD_FIRST_COPY) {
        return had_offsets && g->age_ms > MIRROR_BEHIND_MS;
    }
    return had_offsets && !g->has_stored_copy ? g->age_ms >= WAITING_GROUP_MS
                                              : g->age_ms > MIRROR_BEHIND_MS;
}

/* A report has room for one group, so its cause says how many there are. */
static const char *add_group_count(const char *text, int count, struct arena *arena)
{
    const char *remedy = text_or(strstr(text, "; "), text + strlen(text));
    return count > 1 ? arena_printf(arena, "%.*s (one of %d groups with missing offsets)%s",
                                    (int)(remedy - text), text, count, remedy)
                     : text;
}

static void compare_groups(struct comparison *c)
{
    const struct mirror_comparison_facts *facts = c->facts;
    int64_t oldest_ms = -1;
    FOR_EACH_ITEM(p, facts->partitions) {
        oldest_ms = MAX(oldest_ms, p->offsets_age_ms);
    }
    int missing_count = ARRAY_SUM(int, g, facts->groups.items, facts->groups.count,
                                  lacks_offsets(g, oldest_ms >= 0));
    FOR_EACH_ITEM(g, facts->groups) {
        bool is_held = g->state == MIRROR_GROUP_HELD;
        bool is_missing = lacks_offsets(g, oldest_ms >= 0);
        if (is_missing || g->state == MIRROR_GROUP_DENIED ||
            (is_held && g->age_ms >= WAITING_GROUP_MS)) {
            bool is_held_here = is_held && str_equal(g->holder_topic, facts->topic);
            add_finding(c, is_missing ? MIRROR_FINDING_OFFSETS_MISSING : MIRROR_FINDING_NOTICE,
                        is_held_here ? g->holder_partition : -1,
                        is_missing ? add_group_count(g->text, missing_count, c->arena) : g->text)
                ->group = g->name;
        } else if (g->state == MIRROR_GROUP_MOVED) {
            add_finding(c, MIRROR_FINDING_DIFFERENCE, -1,
                        arena_printf(c->arena,
                                     "group %s keeps the offsets that it has committed on the "
                                     "destination",
                                     g->name));
        }
    }
    /* A mirror that has just started knows the offsets' age, but not yet their groups. */
    if (missing_count == 0 && oldest_ms > MIRROR_BEHIND_MS) {
        add_finding(c, MIRROR_FINDING_OFFSETS_MISSING, -1,
                    arena_printf(c->arena,
                                 "the groups' offsets are %s old; if that lasts, read the mirror's "
                                 "log",
                                 TEXT_AGE(oldest_ms)));
    }
}

struct mirror_findings mirror_compare(const struct mirror_comparison_facts *facts,
                                      struct arena *arena)
{
    struct comparison c = {facts, arena, {0}};
    for (int32_t i = 0; i < facts->partitions.count; i++) {
        compare_logs(&c, i);
    }
    if (facts->settings != NULL) {
        compare_settings(&c, facts->settings);
    }
    compare_groups(&c);
    /* Findings of one kind keep their order, in which the oldest group comes first. */
    struct mirror_findings sorted = {0};
    for (int kind = MIRROR_FINDING_RECORDS_MISSING; kind >= 0; kind--) {
        FOR_EACH_ITEM(finding, c.findings) {
            if ((int)finding->kind == kind) {
                *PUSH_ITEM(arena, sorted) = *finding;
            }
        }
    }
    return sorted;
}
