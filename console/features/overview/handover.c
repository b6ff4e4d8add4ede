#include "console/features/overview/handover.h"

#include "console/base/time_format.h"
#include "console/core/change_journal/change_list.h"
#include "console/core/change_journal/shared_change.h"
#include "console/core/health/condition_causes.h"
#include "console/core/snapshot/healing.h"
#include "console/core/snapshot/past.h"
#include "console/core/text/causes.h"

enum {
    MAX_NAMED = 2,
    AUDIT_SLACK_MS = 3000 /* The controller stamps a change, and each node its own audit lines. */
};

struct builder {
    const struct model *model;
    struct arena *arena;
    int64_t from_ms;
    struct handover list;
    struct {
        struct shared_run *items;
        int count;
    } runs; /* Of the stored changes. */
};

static struct handover_event *add_event(struct builder *b, enum handover_type type,
                                        struct model_event event)
{
    static const char *const names[HANDOVER_TYPE_COUNT] = {
        [HANDOVER_INCIDENT] = "incident", [HANDOVER_STALL] = "group_stalled",
        [HANDOVER_CHANGE] = "change",     [HANDOVER_REQUEST] = "request",
        [HANDOVER_NOTE] = "note",         [HANDOVER_MUTE] = "mute",
        [HANDOVER_WORK] = "work"};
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

/* Any operator with a change's rights can rewrite its summary, so the last one is named too. */
static char *format_status(const struct change *c, const struct shared_entry *from,
                           char out[TEXT_MAX])
{
    const char *editor = shared_change_name_briefly(&from->editor);
    text_format(out, "%s", change_status(c));
    if (change_progress(c) != nullptr) {
        text_add(out, ", %s", change_progress(c));
    }
    if (!str_equal(editor, shared_change_name_briefly(&from->author))) {
        text_add(out, ", last updated by %.60s", editor);
    }
    return out;
}

static void add_change(struct builder *b, const struct shared_entry *from)
{
    struct shared_change_outline outline;
    if (!shared_change_read_outline(from, &outline)) {
        return;
    }
    FOR_EACH(run, outline.runs, ARRAY_LENGTH(outline.runs)) {
        *PUSH_ITEM(b->arena, b->runs) = *run;
    }
    struct change c = {.entry = shared_change_read_summary(from, nullptr)};
    const struct change_entry *r = c.entry;
    c.running = r->stored.is_running && !r->stored.is_being_undone;
    bool is_open = c.running || r->status[0] == '\0';
    /* A change of last week may have been continued or forgotten in the night. */
    bool is_recent = MAX(r->started_ms, r->stored.updated_ms) >= b->from_ms;
    if (is_open || (is_recent && !str_equal(r->status, CHANGE_HAD_NO_EFFECT))) {
        const char *status = format_status(&c, from, TEXT_BUFFER);
        char *what = TEXT_FORMAT("%.300s", r->title);
        if (!str_equal(status, "done")) {
            text_add(what, " (%s)", status);
        }
        if (outline.first_row[0] != '\0') {
            text_add(what, ": %s", outline.first_row);
        }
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

/* Returns the "PRINCIPAL at HOST" that ends an audit line, or "". */
static const char *find_requester(const struct model_event *e)
{
    static const char marker[] = ", by ";
    const char *requester = "";
    for (const char *at = strstr(e->what, marker); at != nullptr; at = strstr(at + 1, marker)) {
        requester = at + strlen(marker);
    }
    return requester;
}

static bool is_request_of(const struct model_event *e, const struct shared_run *run)
{
    if (e->node_ms + AUDIT_SLACK_MS < run->from_ms || e->node_ms - AUDIT_SLACK_MS > run->until_ms) {
        return false;
    }
    const char *requester = find_requester(e);
    const char *writer = TEXT_FORMAT("%s at %s", run->writer->principal, run->writer->host);
    return starts_with(requester, writer) && strchr(" ;", requester[strlen(writer)]) != nullptr;
}

static bool is_request(const struct model_event *e)
{
    return history_kind_info(e->kind)->event_class == HISTORY_CLASS_CHANGES;
}

/* Returns the incident's first request that no stored change accounts for, or NULL. */
static const struct model_event *find_other_request(const struct builder *b,
                                                    const struct model_event *incident)
{
    const struct model_event *e = incident->next;
    while (e != nullptr && (!is_request(e) ||
                            ARRAY_ANY(run, b->runs.items, b->runs.count, is_request_of(e, run)))) {
        e = e->next;
    }
    return e;
}

/* Returns the name of the request's principal or, if there was no login, its address. */
static const char *name_requester(struct builder *b, const struct model_event *e)
{
    static const char marker[] = " at ";
    char *principal = arena_strdup(b->arena, find_requester(e));
    char *end = strstr(principal, marker);
    if (end == nullptr) {
        return nullptr;
    }
    char *host = end + strlen(marker);
    *end = host[strcspn(host, " ;")] = '\0';
    return shared_change_name_briefly(&(struct shared_writer){principal, .login = host});
}

/* Call add_stored() first, for b->runs. */
static void add_incidents(struct builder *b, bool has_requests)
{
    const struct timeline *t = timeline_of(b->model);
    FOR_EACH(incident, t->incidents, t->incident_count) {
        if (incident->at_ms < b->from_ms) {
            continue;
        }
        bool has_failed = is_failure(incident);
        const struct model_event *request =
            has_requests && !has_failed && is_request(incident->next)
                ? find_other_request(b, incident)
                : nullptr;
        if (has_failed || request != nullptr) {
            struct handover_event *e =
                add_event(b, has_failed ? HANDOVER_INCIDENT : HANDOVER_REQUEST, *incident);
            /* The summary has only the first request's text, which may be that of a change. */
            const struct model_event *shown =
                request != nullptr && request != incident->next ? request : incident;
            e->text = arena_printf(b->arena, "%s: %s", shown->object, shown->what);
            e->by = request != nullptr ? name_requester(b, request) : nullptr;
        }
    }
}

static void add_work(struct builder *b, int64_t since_ms, const char *view, const char *what)
{
    int64_t at_ms = since_ms > 0 ? since_ms : model_now_ms(b->model);
    struct handover_event *e = add_event(b, HANDOVER_WORK, new_event(b, at_ms, "", what));
    e->name = e->text;
    e->view = view;
    e->is_open = true;
}

/* A change that only starts such work has ended long before the work does. */
static void add_cluster_work(struct builder *b)
{
    const struct model_healing *healing = model_healing_of(b->model);
    int64_t move_count = b->model->counted[MODEL_REASON_REASSIGNING];
    FOR_EACH(goal, healing->goals, healing->goal_count) {
        if (goal->state != HEALING_GOAL_DONE && goal->state != HEALING_GOAL_PROPOSED) {
            struct model_cause cause = model_goal_cause(goal);
            add_work(b, goal->since_ms, "self-healing", model_cause_text(&cause, TEXT_BUFFER));
            move_count -= goal->moves_running;
        }
    }
    FOR_EACH(mark, healing->marks, healing->mark_count) {
        add_work(b, mark->since_ms, "brokers",
                 TEXT_FORMAT("broker %" PRId32 " is in maintenance", mark->broker));
    }
    if (move_count > 0) {
        add_work(b, 0, "reassignments",
                 TEXT_FORMAT("%s %s being reassigned", TEXT_COUNT(move_count),
                             move_count == 1 ? "partition is" : "partitions are"));
    }
}

DEFINE_ORDER(newest_first, struct handover_event, COMPARE(b->event.at_ms, a->event.at_ms),
             COMPARE(b->event.id, a->event.id), strcmp(text_or(b->name, ""), text_or(a->name, "")))
DEFINE_ORDER(open_first, struct handover_event, COMPARE(b->is_open, a->is_open), newest_first(a, b))

struct handover handover_list(const struct model *m, int64_t from_ms, struct arena *arena)
{
    struct builder b = {m, arena, .from_ms = from_ms};
    add_stored(&b, true);
    add_incidents(&b, true);
    add_stalls(&b);
    add_cluster_work(&b);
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
