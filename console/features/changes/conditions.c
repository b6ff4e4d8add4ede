/* Describes the changes that consoles are running, and the newest interrupted one. */
#include "console/features/changes/conditions.h"

#include "console/core/change_journal/shared_change.h"
#include "console/core/text/planned_work.h"

enum { MAX_RUNNING = 4 };

/* Returns the change if it is worth a line, or NULL. An undo has an entry of its own. */
static struct change_entry *read_running(const struct model *m, const struct shared_entry *stored)
{
    struct change_entry *entry =
        stored->lease == SHARED_LEASE_HELD ? shared_change_read_summary(stored, nullptr) : nullptr;
    if (entry != nullptr && (entry->stored.is_being_undone ||
                             (!entry->is_procedure &&
                              llabs(model_now_ms(m) - entry->started_ms) < PLANNED_WORK_MIN_MS))) {
        RELEASE_AND_NULL(change_entry_free, entry);
    }
    return entry;
}

static int64_t count_running(const struct model *m)
{
    int64_t count = 0;
    FOR_EACH(stored, shared_entries_of(m)->items, shared_entries_of(m)->count) {
        struct change_entry *entry = read_running(m, stored);
        count += entry != nullptr;
        change_entry_free(entry);
    }
    return count;
}

static int describe_running(const struct model *m, const struct model_reason *r,
                            struct model_cause *out)
{
    int count = 0;
    FOR_EACH(stored, shared_entries_of(m)->items, shared_entries_of(m)->count) {
        struct change_entry *entry = count < MAX_RUNNING ? read_running(m, stored) : nullptr;
        if (entry == nullptr) {
            continue;
        }
        struct model_cause *c = &out[count++];
        *c =
            (struct model_cause){.reason = r->id, .severity = r->severity, .since_ms = r->since_ms};
        text_add(c->what, "planned work by %.60s: %.200s",
                 shared_change_name_briefly(&stored->editor), entry->title);
        text_add(c->symptoms, "%.100s%sfor %s", entry->stored.progress,
                 entry->stored.progress[0] != '\0' ? ", " : "",
                 TEXT_AGE(MAX(model_now_ms(m) - entry->started_ms, 0)));
        text_add(c->remedy, "wait, or ask %.200s", entry->stored.editor);
        change_entry_free(entry);
    }
    return count;
}

static int64_t count_interrupted(const struct model *m)
{
    return m->interrupted != NULL;
}

static void describe_interrupted(const struct model *m, struct model_cause *out)
{
    text_add(out->what, "%s", m->interrupted);
    text_format(out->remedy, "%s", m->interrupted_advice);
}

/* clang-format off */
const struct health_condition changes_conditions[] = {
    {.after = MODEL_REASON_HEALING,
        .key = "change_interrupted", .severity = MODEL_HEALTH_OK,
        .what = "changes interrupted",
        .cause = "a change was stopped, or its console was closed",
        .advice = "see: barnabas change list",
        .view = "changes", .unfiltered = true,
        .count = count_interrupted, .describe = describe_interrupted,
        .no_alert = "Only consoles read the changes and their status."},
    {.after = MODEL_REASON_GROUP_OUTAGE, .order = -1,
        .key = "change_running", .severity = MODEL_HEALTH_OK,
        .what = "changes running",
        .cause = "a console is running a rolling restart, a retirement or another long change",
        .advice = "wait for it; see: barnabas change list",
        .view = "changes", .unfiltered = true,
        .count = count_running, .describe_each = describe_running,
        .no_alert = "An operator has asked for it."},
    {},
};
/* clang-format on */
