/* Reads the history of each node, and merges the new events into the timeline.
 *
 * Happy path: a node's history is read once in full, and then from its last sequence number
 * whenever its statistics show a new one. A mass event names only a few of its topics, so the
 * events of a selected topic, group or user are read a second time, with the node's filter. Failure
 * modes: after a failure or a restart, events are read again, and the merge removes the copies. The
 * events of a node that is down stay. */
#include "console/base/clock.h"
#include "console/client/admin_client.h"
#include "console/core/poller/poller_internal.h"
#include "console/core/poller/responses/history.h"
#include "console/core/snapshot/broker_status.h"

enum {
    PAGE_EVENTS = 1000,
    MAX_PAGES = 100,
    MAX_PENDING_EVENTS = 20000,
    /* These limit the events of each class, on screen and for a shell command. */
    CLASS_EVENTS = 2000,
    SHELL_CLASS_EVENTS = 20000,
    FULL_READS_PER_POLL = 16, /* On screen. */
    RECHECK_POLLS = 30,
    CLOCK_TOLERANCE_MS = 1000
};

static void end_read(struct history_source *s, enum history_state state, const char *problem)
{
    s->is_reading = false;
    s->state = state;
    snprintf(s->problem, sizeof s->problem, "%.*s", (int)sizeof s->problem - 1, problem);
}

static struct history_source *source_of(const struct call *c)
{
    struct history_source *s = timeline_find_source(c->poll->draft, c->broker);
    ASSERT(s != NULL && s->is_reading); /* update_sources() keeps it. */
    return s;
}

static void on_failure(struct call *c, enum err error)
{
    if (error == ERR_UNSUPPORTED) {
        end_read(source_of(c), HISTORY_NOT_OFFERED, "Apache Kafka keeps none");
    } else if (error == ERR_ACCESS) {
        end_read(source_of(c), HISTORY_NOT_OFFERED, "it needs DESCRIBE on the cluster");
    } else {
        end_read(source_of(c), HISTORY_MISSING, "the console gets no response");
    }
}

/* A clock that was set back leaves events in the future. Each gets the time of the next event. */
static void limit_times(struct model_event *events, size_t count, int64_t clock_offset_ms)
{
    int64_t now_ms = clock_ms();
    int64_t next_ms = now_ms;
    while (count-- > 0) {
        int64_t at_ms = history_clamp_time(events[count].node_ms - clock_offset_ms);
        events[count].at_ms = next_ms = at_ms > now_ms ? next_ms : at_ms;
    }
}

static bool has_selection(const struct describe_history_request *request)
{
    return request->object_type != HISTORY_OBJECT_NONE || request->principal.size > 0;
}

static void set_selection(struct describe_history_request *request, const char *selection,
                          struct arena *arena)
{
    const char *newline = starts_with(selection, "group ") ? NULL : strchr(selection, '\n');
    const char *object = newline != NULL ? newline + 1 : selection;
    if (newline != NULL) {
        request->principal =
            wire_str(arena_printf(arena, "%.*s", (int)(newline - selection), selection));
    }
    if (object[0] != '\0') {
        bool is_group = starts_with(object, "group ");
        request->object_type = is_group ? HISTORY_OBJECT_GROUP : HISTORY_OBJECT_TOPIC;
        request->object_name =
            wire_str(arena_strdup(arena, object + (is_group ? strlen("group ") : 0)));
    }
}

/* Returns the selection that set_selection() has put into the request, or NULL. */
static const char *selection_of(const struct describe_history_request *request, struct arena *arena)
{
    const char *name = request->object_name.data;
    return !has_selection(request)
               ? NULL
               : arena_strdup(arena,
                              timeline_format_selection(
                                  request->principal.size > 0 ? request->principal.data : NULL,
                                  request->object_type == HISTORY_OBJECT_TOPIC ? name : NULL,
                                  request->object_type == HISTORY_OBJECT_GROUP ? name : NULL,
                                  TEXT_BUFFER));
}

static void add_events(const struct call *c, const struct describe_history_response *r)
{
    struct poll *p = c->poll;
    struct history_poll *h = &p->history;
    const struct describe_history_request *request = c->request;
    int32_t controller = p->draft->quorum.leader;
    size_t first = h->pending_count;
    int64_t epoch = INT64_MAX;
    const char *selection = selection_of(request, &h->arena);
    for (int i = MIN(r->events.count, PAGE_EVENTS) - 1; i >= 0; i--) {
        struct model_event e =
            history_event_of(&r->events.items[i], c->broker, p->draft, &h->arena);
        e.id = ++h->last_id;
        e.selected_by = selection;
        if (e.kind == HISTORY_QUORUM_LEADER) {
            controller = e.node;
            epoch = e.reporter == MODEL_NO_BROKER ? e.key : epoch;
        } else if (e.reporter == MODEL_NO_BROKER) {
            e.clock_node = controller; /* It has dated the events from the metadata log. */
            e.clock_epoch = epoch;
        }
        *MEM_PUSH(h->pending, h->pending_count, h->pending_capacity) = e;
    }
    if (h->pending_count > first) {
        limit_times(h->pending + first, h->pending_count - first, source_of(c)->clock_offset_ms);
    }
    if (h->pending_count >= MAX_PENDING_EVENTS) {
        history_poll_merge(h, p->draft);
    }
}

static void read_times(struct history_source *s, const struct describe_history_response *r,
                       int64_t sent_ms)
{
    /* A request may wait for its connection, so the node's time is nearer to the response. */
    int64_t node_ms = history_clamp_time(r->now_ms);
    bool agrees =
        node_ms >= sent_ms - CLOCK_TOLERANCE_MS && node_ms <= clock_ms() + CLOCK_TOLERANCE_MS;
    s->clock_offset_ms = agrees ? 0 : node_ms - clock_ms();
    int64_t from_ms = history_clamp_time(MAX(r->begins_ms, r->dropped_until_ms));
    s->complete_from_ms = from_ms > node_ms ? 1 : history_clamp_time(from_ms - s->clock_offset_ms);
}

static int64_t access_time(const struct history_source *s, int64_t node_ms)
{
    return node_ms < 0 ? -1 : history_clamp_time(history_clamp_time(node_ms) - s->clock_offset_ms);
}

/* Takes the response to a request for a user's events. Returns false if it has none of them. */
static bool read_access(struct history_source *s, const struct describe_history_response *r)
{
    s->access = r->error_code == KAFKA_CLUSTER_AUTHORIZATION_FAILED ? HISTORY_ACCESS_DENIED
                : r->error_code != KAFKA_NONE                       ? HISTORY_ACCESS_UNASKED
                                                                    : HISTORY_ACCESS_READ;
    s->logins_from_ms = access_time(s, r->logins_from_ms);
    s->topic_uses_from_ms = access_time(s, r->topic_uses_from_ms);
    if (s->access != HISTORY_ACCESS_DENIED) {
        return true;
    }
    s->selected_sequence = s->sequence;
    end_read(s, HISTORY_READ, "");
    return false;
}

static void on_page(struct call *c, const void *response);

/* `previous` is the call whose response asks for this one, or NULL. */
static void request_page(struct poll *p, const struct history_source *s, bool is_selection,
                         int64_t cursor, const struct call *previous)
{
    /* The call is optional, so it leaves the state of its category alone. */
    struct call *c = poll_call_new(p, s->node, WIRE_DESCRIBE_HISTORY, MODEL_OFFSETS, on_page);
    struct describe_history_request *r = c->request;
    r->after_sequence = is_selection ? s->selected_sequence : s->sequence;
    r->cursor = cursor;
    r->max_events = PAGE_EVENTS;
    r->include_series = p->history.series != NULL && s->series_from_ms == 0;
    if (is_selection) {
        set_selection(r, p->history.selection, &c->arena);
    }
    c->optional = true;
    c->failed = on_failure;
    if (previous != NULL) {
        c->round = previous->round;
        c->stage = previous->stage;
    }
    if (previous != NULL && poll_call_is_current(c) && p->scope.everything) {
        poll_extend_stage(p);
    }
    poll_call_send(c, 0);
}

static bool lacks_selection(const struct poll *p, const struct history_source *s)
{
    return p->history.selection[0] != '\0' && s->selected_sequence < s->sequence;
}

static void on_page(struct call *c, const void *response)
{
    const struct describe_history_request *request = c->request;
    const struct describe_history_response *r = response;
    struct poll *p = c->poll;
    struct history_source *s = source_of(c);
    bool is_selection = has_selection(request);
    if (request->principal.size > 0 && !read_access(s, r)) {
        return;
    }
    if (r->error_code == KAFKA_CLUSTER_AUTHORIZATION_FAILED) {
        on_failure(c, ERR_ACCESS);
        return;
    }
    if (r->error_code != KAFKA_NONE || ++s->pages > MAX_PAGES) {
        end_read(s, HISTORY_MISSING,
                 r->error_code != KAFKA_NONE ? kafka_error_name(r->error_code) : "it is too long");
        return;
    }
    read_times(s, r, c->sent_ms);
    add_events(c, r);
    if (request->include_series) {
        s->series_from_ms = history_backfill_series(p->history.series, r, clock_ms());
    }
    bool has_restarted =
        s->incarnation != r->incarnation && (s->sequence != 0 || request->cursor != 0);
    s->incarnation = r->incarnation;
    s->reading_sequence = request->cursor == 0 ? r->last_sequence : s->reading_sequence;
    if (has_restarted) {
        s->sequence = s->selected_sequence = 0;
        request_page(p, s, false, 0, c);
    } else if (is_selection && c->round < p->history.selected_round) {
        s->is_reading = false; /* The next poll reads the new selection. */
    } else if (r->next_cursor != 0) {
        request_page(p, s, is_selection, r->next_cursor, c);
    } else {
        *(is_selection ? &s->selected_sequence : &s->sequence) = s->reading_sequence;
        if (!is_selection && lacks_selection(p, s)) {
            request_page(p, s, true, 0, c);
        } else {
            end_read(s, HISTORY_READ, text_or(wire_str_dup(&c->arena, r->store_error), ""));
        }
    }
}

static void keep_source(struct model *m, int32_t node, const struct history_source *old,
                        int old_count)
{
    if (node >= 0 && timeline_find_source(m, node) == NULL) {
        const struct history_source *s = ARRAY_FIND(known, old, old_count, known->node == node);
        m->history_sources[m->history_source_count++] =
            s != NULL ? *s : (struct history_source){.node = node};
    }
}

static void update_sources(struct poll *p)
{
    struct model *m = p->draft;
    const struct history_source *old = m->history_sources;
    int old_count = m->history_source_count;
    size_t direct_count;
    const struct cluster_node *direct = admin_client_controllers(p->client, &direct_count);
    size_t capacity =
        direct_count + (size_t)(old_count + m->broker_count + p->controller_only_count);
    m->history_sources = arena_array(&m->arena, capacity, sizeof *old);
    m->history_source_count = 0;
    FOR_EACH(b, m->brokers, m->broker_count) {
        keep_source(m, b->id, old, old_count);
    }
    FOR_EACH(id, p->controller_only_ids, p->controller_only_count) {
        keep_source(m, *id, old, old_count);
    }
    FOR_EACH(node, direct, direct_count) {
        keep_source(m, node->id, old, old_count);
    }
    FOR_EACH(s, old, old_count) {
        if (s->is_reading) {
            keep_source(m, s->node, old, old_count);
        }
    }
}

/* `b` is NULL for a dedicated controller. */
static bool is_due(const struct poll *p, const struct history_source *s,
                   const struct model_broker *b)
{
    if (s->state == HISTORY_UNREAD || p->round - s->round >= RECHECK_POLLS) {
        return true;
    }
    if (s->state == HISTORY_NOT_OFFERED || s->pages > MAX_PAGES) {
        return false;
    }
    return s->problem[0] != '\0' || b == NULL || lacks_selection(p, s) ||
           broker_status_of(b)->history_sequence != s->sequence;
}

static void request_histories(struct poll *p)
{
    struct history_poll *h = &p->history;
    int full_reads = 0;
    h->class_limit = p->scope.everything ? SHELL_CLASS_EVENTS : CLASS_EVENTS;
    if (!str_equal(h->selection, p->scope.history_selection)) {
        text_format(h->selection, "%s", p->scope.history_selection);
        h->selected_round = p->round;
    }
    if (h->series == NULL && !p->scope.everything) {
        h->series = mem_alloc(sizeof *h->series);
        series_init(h->series, clock_ms());
    }
    update_sources(p);
    FOR_EACH_MUTABLE(s, p->draft->history_sources, p->draft->history_source_count) {
        const struct model_broker *b = model_find_broker(p->draft, s->node);
        s->selected_sequence = h->selected_round == p->round ? 0 : s->selected_sequence;
        if (s->is_reading || !is_due(p, s, b != NULL && poll_can_call(p, b->id) ? b : NULL)) {
            continue;
        }
        if (p->scope.standard_apis) {
            end_read(s, HISTORY_NOT_OFFERED, "--standard-apis is set");
        } else if (b != NULL && !poll_can_call(p, b->id)) {
            end_read(s, HISTORY_MISSING,
                     b->alive ? "the console gets no response" : "down or fenced");
        } else if (s->state != HISTORY_UNREAD || p->scope.everything ||
                   full_reads++ < FULL_READS_PER_POLL) {
            s->is_reading = true;
            s->pages = 0;
            s->round = p->round;
            request_page(p, s, false, 0, NULL);
        }
    }
}

void poll_scope_add_history(struct poll_scope *w)
{
    w->history = request_histories;
}
