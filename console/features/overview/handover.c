#include "console/features/overview/handover.h"

#include "console/base/time_format.h"
#include "console/core/change_journal/change_list.h"
#include "console/core/change_journal/shared_change.h"
#include "console/core/snapshot/past.h"

enum {
    MAX_NAMED = 2,
    AUDIT_SLACK_MS = 3000 /* The controller stamps a change, and each node its own audit lines. */
};

struct builder {
    const struct model *model;
    struct arena *arena;
    int64_t from_ms;
    struct handover list;
};

static struct handover_event *add_event(struct builder *b, enum handover_type type,
                                        struct model_event event)
{
    static const char *const names[HANDOVER_TYPE_COUNT] = {
        [HANDOVER_INCIDENT] = "incident", [HANDOVER_STALL] = "group_stalled",
        [HANDOVER_CHANGE] = "change",     [HANDOVER_REQUEST] = "request",
        [HANDOVER_NOTE] = "note",         [HANDOVER_MUTE] = "mute"};
    struct handover_event *e = PUSH_ITEM(b->arena, b->list);
    *e = (struct handover_event){event, type, .text = event.what};
    e->event.source = names[type];
    return e;
}

static struct model_event new_event(struct builder *b, int64_t at_ms, const char *object,
                                    const char *what)
{
    return (struct model_event){.at_ms = at_ms,
                                .object = arena_strdup(b->arena, object),
                                .what = arena_strdup(b->arena, what),
                                .node = MODEL_NO_BROKER,
                                .reporter = MODEL_NO_BROKER,
                                .partition = -1};
}

/* Returns the local time of day, to the minute. */
static char *format_minute(int64_t at_ms, char out[TEXT_MAX])
{
    return text_format(out, "%.5s", time_format_near(at_ms, at_ms, TEXT_BUFFER));
}

static void add_stalls(struct builder *b)
{
    int count = 0;
    const struct past_stall *stalls = past_list_stalls(b->model, b->from_ms, b->arena, &count);
    FOR_EACH(stall, stalls, count) {
        char *what = TEXT_FORMAT("%s %s for %s", stall->is_ongoing ? "has been" : "was",
                                 past_stall_name(stall->kind),
                                 TEXT_AGE(MAX(stall->until_ms - stall->from_ms, 0)));
        if (!stall->is_ongoing) {
            text_add(what, ", until %s", format_minute(stall->until_ms, TEXT_BUFFER));
        }
        if (stall->topic != nullptr) {
            text_add(what, ", at offset %" PRId64 " of %s-%d", stall->offset, stall->topic,
                     (int)stall->partition);
        }
        struct handover_event *e =
            add_event(b, HANDOVER_STALL,
                      new_event(b, stall->from_ms, TEXT_FORMAT("group %s", stall->group), what));
        e->event.severity = MODEL_HEALTH_WARNING;
        e->text = arena_printf(b->arena, "%s %s", e->event.object, what);
        e->name = stall->group;
        e->is_open = stall->is_ongoing;
    }
}

static void set_author(struct builder *b, struct handover_event *e, const struct shared_entry *from)
{
    e->name = from->id;
    e->by = shared_change_name_briefly(&from->author);
    e->author = arena_strdup(b->arena, shared_writer_text(&from->author, TEXT_BUFFER));
    e->is_own = shared_change_is_own(&from->author, shared_entries_of(b->model)->principal);
}

static void add_remark(struct builder *b, const struct shared_entry *from)
{
    bool is_note = from->kind == SHARED_NOTE;
    const char *object = shared_object_text(from->objects, TEXT_BUFFER);
    const char *quoted = from->summary[0] != '\0' ? TEXT_FORMAT(": \"%s\"", from->summary) : "";
    /* The events name a topic without its noun. */
    struct model_event event =
        new_event(b, from->author.time_ms, text_or(from->objects->topic, object),
                  TEXT_FORMAT("%s by %s%s", is_note ? "note" : "muted",
                              shared_change_name_briefly(&from->author), quoted));
    struct handover_event *e = add_event(b, is_note ? HANDOVER_NOTE : HANDOVER_MUTE, event);
    e->text = arena_printf(b->arena, "%s %s%s", is_note ? "Note on" : "Mute", object, quoted);
    set_author(b, e, from);
}

static void add_change(struct builder *b, const struct shared_entry *from)
{
    struct change c = {.entry = shared_change_read_summary(from, nullptr)};
    if (c.entry == nullptr) {
        return;
    }
    const struct change_entry *r = c.entry;
    c.running = r->stored.is_running && !r->stored.is_being_undone;
    bool is_open = c.running || r->status[0] == '\0';
    char *status = TEXT_FORMAT("%s", change_status(&c));
    if (change_progress(&c) != nullptr) {
        text_add(status, ", %s", change_progress(&c));
    }
    if (is_open || (r->started_ms >= b->from_ms && !str_equal(r->status, CHANGE_HAD_NO_EFFECT))) {
        const char *what =
            str_equal(status, "done") ? r->title : TEXT_FORMAT("%s (%s)", r->title, status);
        struct handover_event *e =
            add_event(b, HANDOVER_CHANGE, new_event(b, r->started_ms, "", what));
        e->status = arena_strdup(b->arena, change_status(&c));
        e->is_open = is_open;
        e->can_undo = change_undo_obstacle(&c, TEXT_BUFFER) == nullptr;
        set_author(b, e, from);
    }
    change_entry_free(c.entry);
}

static void add_stored(struct builder *b, bool has_changes)
{
    const struct shared_entries *all = shared_entries_of(b->model);
    FOR_EACH(entry, all->items, all->count) {
        if (entry->kind == SHARED_CHANGE && has_changes) {
            add_change(b, entry);
        } else if (entry->kind != SHARED_CHANGE && entry->object_count > 0 &&
                   entry->author.time_ms >= b->from_ms) {
            add_remark(b, entry);
        }
    }
}

/* A warning in a node's log is rarely a failure by itself. */
static bool is_failure(const struct model_event *incident)
{
    const struct model_event *e = incident->next;
    while (e != nullptr && (e->severity == MODEL_HEALTH_OK || e->kind == HISTORY_LOG_WARNING ||
                            history_kind_info(e->kind)->event_class == HISTORY_CLASS_CHANGES ||
                            timeline_is_access(e))) {
        e = e->next;
    }
    return e != nullptr && incident->severity != MODEL_HEALTH_OK;
}

static bool is_stored_change(const struct model *m, const struct model_event *e)
{
    const struct shared_entries *all = shared_entries_of(m);
    return ARRAY_ANY(entry, all->items, all->count,
                     entry->kind == SHARED_CHANGE &&
                         e->node_ms >= entry->author.time_ms - AUDIT_SLACK_MS &&
                         (entry->lease == SHARED_LEASE_HELD ||
                          e->node_ms <= entry->editor.time_ms + AUDIT_SLACK_MS) &&
                         (strstr(e->what, entry->author.principal) != nullptr ||
                          strstr(e->what, entry->editor.principal) != nullptr));
}

static void add_incidents(struct builder *b, bool has_requests)
{
    const struct timeline *t = timeline_of(b->model);
    FOR_EACH(incident, t->incidents, t->incident_count) {
        const struct model_event *first = incident->next;
        if (incident->at_ms < b->from_ms) {
            continue;
        }
        bool has_failed = is_failure(incident);
        if (has_failed ||
            (has_requests && history_kind_info(first->kind)->event_class == HISTORY_CLASS_CHANGES &&
             !is_stored_change(b->model, first))) {
            struct handover_event *e =
                add_event(b, has_failed ? HANDOVER_INCIDENT : HANDOVER_REQUEST, *incident);
            e->text = arena_printf(b->arena, "%s: %s", incident->object, incident->what);
        }
    }
}

DEFINE_ORDER(newest_first, struct handover_event, COMPARE(b->event.at_ms, a->event.at_ms),
             COMPARE(b->event.id, a->event.id), strcmp(text_or(b->name, ""), text_or(a->name, "")))
DEFINE_ORDER(open_first, struct handover_event, COMPARE(b->is_open, a->is_open), newest_first(a, b))

struct handover handover_list(const struct model *m, int64_t from_ms, struct arena *arena)
{
    struct builder b = {m, arena, .from_ms = from_ms};
    add_incidents(&b, true);
    add_stalls(&b);
    add_stored(&b, true);
    ARRAY_SORT(b.list.items, b.list.count, open_first);
    return b.list;
}

struct handover handover_list_unrecorded(const struct model *m, struct arena *arena)
{
    struct builder b = {m, .arena = arena};
    add_stalls(&b);
    add_stored(&b, false);
    ARRAY_SORT(b.list.items, b.list.count, newest_first);
    return b.list;
}

struct tally {
    int failures;
    int missed_failures; /* They began before this console, and the health no longer shows them. */
    int changes;
    int notes;
    const char *names[MAX_NAMED + 1];
    int name_count;
};

static void count_event(struct tally *t, const struct handover_event *e, const struct model *m)
{
    if (e->type == HANDOVER_INCIDENT || e->type == HANDOVER_STALL) {
        t->failures++;
        t->missed_failures += !e->is_open && e->event.at_ms < m->first_ms;
        return;
    }
    if (e->is_own) {
        return;
    }
    *(e->type == HANDOVER_NOTE ? &t->notes : &t->changes) += 1;
    bool is_named = ARRAY_ANY(name, t->names, t->name_count, str_equal(*name, e->by));
    if (!is_named && t->name_count <= MAX_NAMED) {
        t->names[t->name_count++] = e->by;
    }
}

static void add_count(char out[TEXT_MAX], const char *separator, int count, const char *noun)
{
    if (count > 0) {
        text_add(out, "%s%d %s%s", out[0] == '\0' ? "" : separator, count, noun,
                 text_plural(count));
    }
}

char *handover_summarize(const struct model *m, bool reports_failures, char out[TEXT_MAX])
{
    LOCAL_ARENA(arena);
    struct builder b = {m, &arena, .from_ms = model_now_ms(m) - HANDOVER_DEFAULT_MS};
    struct tally t = {};
    add_incidents(&b, false);
    add_stalls(&b);
    add_stored(&b, true);
    FOR_EACH_ITEM(e, b.list) {
        count_event(&t, e, m);
    }
    out[0] = '\0';
    if (t.name_count == 0 && (t.missed_failures == 0 || !reports_failures)) {
        return out;
    }
    add_count(out, "", t.failures, "failure");
    add_count(out, "; ", t.changes, "change");
    add_count(out, t.changes > 0 ? " and " : "; ", t.notes, "note");
    for (int i = 0; i < t.name_count; i++) {
        text_add(out, "%s%.30s",
                 i == 0           ? " by "
                 : i == MAX_NAMED ? " and "
                                  : ", ",
                 i < MAX_NAMED ? t.names[i] : "others");
    }
    return out;
}
