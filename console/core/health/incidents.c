/* Some events begin a fault, such as a fenced broker, and others end it. The end of a fault joins
 * the incident of its beginning, however late it comes. Any other event joins the latest incident
 * if it follows soon enough, except that a new problem after a full recovery begins a new incident.
 * A change or a client's problem joins only its own repetitions. One user's requests to move
 * leaders form an incident of their own, together with the changes of leader that they account for.
 */
#include "console/core/health/incidents.h"

#include "console/base/time_format.h"
#include "console/core/health/leader_requests.h"
#include "console/core/snapshot/timeline.h"

enum {
    OPEN_GAP_MS = 90000, /* The longest pause within an incident while one of its faults lasts. */
    GAP_MS = 15000,      /* The same at other times. */
    AUDIT_DELAY_MS =
        2000,           /* An election is audited after its commit, so it can follow its result. */
    MAX_FAULTS = 1024,  /* Beyond this, the oldest fault never ends. */
    REPEAT_WINDOW = 64, /* The number of recent incidents that a repetition can join. */
    MAX_NAMED = 3
};

enum fault_type { FAULT_NONE, FAULT_PROCESS, FAULT_FENCED, FAULT_ISR, FAULT_QUORUM, FAULT_LINK };
enum role { ROLE_JOINS, ROLE_BEGINS, ROLE_CONTINUES, ROLE_ENDS, ROLE_ALONE };
enum wording {
    WORDING_NONE,
    WORDING_NODES, /* The nodes that no earlier clause names, and the phrase. */
    WORDING_COUNT, /* The total count, the noun and the phrase. */
    WORDING_QUORUM,
    WORDING_TEXT /* The text of the first event. */
};

/* A summary has its clauses in this order. The last row is for all other kinds. */
static const struct rule {
    enum history_kind kind;
    enum role role;
    enum fault_type fault;
    enum wording wording;
    const char *phrase;
    const char *noun;
} rules[] = {
    {HISTORY_RECORDS_LOST, .wording = WORDING_COUNT, "lost", "record"},
    {HISTORY_UNCLEAN_ELECTION, .wording = WORDING_COUNT, "", "unclean election"},
    {HISTORY_NODE_CRASHED, ROLE_BEGINS, FAULT_PROCESS, .wording = WORDING_NODES, "crashed"},
    {HISTORY_NODE_FAILED, ROLE_BEGINS, FAULT_PROCESS, .wording = WORDING_NODES, "failed"},
    {HISTORY_NODE_STOPPED, ROLE_BEGINS, FAULT_PROCESS, .wording = WORDING_NODES, "stopped"},
    {HISTORY_BROKER_SHUTTING_DOWN, ROLE_BEGINS, FAULT_FENCED, .wording = WORDING_NODES,
     "shut down"},
    {HISTORY_LINK_FAILED, ROLE_BEGINS, FAULT_LINK, .wording = WORDING_NODES, "unreachable"},
    {HISTORY_BROKER_FENCED, ROLE_BEGINS, FAULT_FENCED, .wording = WORDING_NODES, "fenced"},
    {HISTORY_QUORUM_LOST, ROLE_BEGINS, FAULT_QUORUM, .wording = WORDING_QUORUM, "quorum lost"},
    {HISTORY_LOG_ERROR, .wording = WORDING_TEXT},
    {HISTORY_ISR_SHRANK, ROLE_BEGINS, FAULT_ISR, .wording = WORDING_NODES, "out of sync"},
    {HISTORY_NODE_STARTED, ROLE_ENDS, FAULT_PROCESS, .wording = WORDING_NODES, "started"},
    {HISTORY_PARTITIONS_OFFLINE, .wording = WORDING_COUNT, "offline", "partition"},
    {HISTORY_LEADERS_MOVED, .wording = WORDING_COUNT, "moved", "leader"},
    {HISTORY_BROKER_UNFENCED, ROLE_ENDS, .fault = FAULT_FENCED},
    {HISTORY_QUORUM_LEADER, ROLE_ENDS, .fault = FAULT_QUORUM},
    {HISTORY_LINK_RESTORED, ROLE_ENDS, .fault = FAULT_LINK},
    {HISTORY_ISR_EXPANDED, ROLE_CONTINUES, .fault = FAULT_ISR},
    {HISTORY_IN_SYNC, ROLE_ENDS, .fault = FAULT_ISR},
    {HISTORY_REPLICAS_REPLACED, ROLE_ENDS, .fault = FAULT_ISR},
    {HISTORY_CHANGE, .role = ROLE_ALONE},
    {HISTORY_CONFIG_CHANGE, .role = ROLE_ALONE},
    {HISTORY_CLIENT_PROBLEM, .role = ROLE_ALONE},
    {HISTORY_GROUP_REBALANCED, .role = ROLE_ALONE},
    {HISTORY_RECOVERY_LOGIN, .role = ROLE_ALONE},
    {HISTORY_LOGIN, .role = ROLE_ALONE},
    {HISTORY_LOGIN_FAILED, .role = ROLE_ALONE},
    {HISTORY_DENIAL, .role = ROLE_ALONE},
    {HISTORY_READ_TOPIC, .role = ROLE_ALONE},
    {HISTORY_WROTE_TOPIC, .role = ROLE_ALONE},
    {HISTORY_KINDS, .role = ROLE_JOINS},
};

/* A planned move. `from` and `to` are MODEL_NO_BROKER unless all its partitions agree. */
struct leader_move {
    const char *user; /* NULL in any other incident. */
    enum leader_request_type
        delegation; /* The request that has left it to the controller, if any. */
    int64_t requested;
    int64_t moved;
    int32_t from;
    int32_t to;
    const char *object;
};

struct incident {
    struct model_event *summary;
    struct model_event *last;
    int event_count;
    int open_faults;
    int64_t active_ms;
    const struct model_event *recovery; /* The last event that ended a fault, or NULL. */
    struct leader_move move;
};

struct fault {
    enum fault_type type;
    int32_t node;
    int32_t reporter; /* Of the event that began it, or MODEL_NO_BROKER. */
    struct incident *incident;
};

struct grouping {
    struct timeline *timeline;
    struct incident *incidents;
    struct incident *latest; /* May be NULL. */
    struct fault faults[MAX_FAULTS];
    int fault_count;
    int64_t fenced_ms; /* When a broker was last fenced, or 0. */
    int next_election; /* An index into the events, before which the search need not look. */
};

static const struct rule *rule_of(const struct model_event *e)
{
    const struct rule *rule = ARRAY_FIND(r, rules, ARRAY_LENGTH(rules),
                                         (int32_t)r->kind == e->kind || r->kind == HISTORY_KINDS);
    ASSERT(rule != NULL);
    return rule;
}

static bool is_log_line(const struct model_event *e)
{
    return history_kind_info(e->kind)->event_class == HISTORY_CLASS_LOG;
}

static bool can_join(const struct incident *to, const struct model_event *e)
{
    enum role role = rule_of(e)->role;
    if (to == NULL) {
        return false;
    }
    /* Otherwise the stop of a drained broker would take the time and the moves of its drain. */
    if (role == ROLE_BEGINS && to->open_faults == 0 && to->summary->kind == HISTORY_HEALING) {
        return false;
    }
    bool has_recovered = to->open_faults == 0 && to->recovery != NULL;
    return e->at_ms - to->active_ms <= (to->open_faults > 0 ? OPEN_GAP_MS : GAP_MS) &&
           !(has_recovered && (role == ROLE_BEGINS || is_log_line(e)));
}

static struct incident *begin_incident(struct grouping *g, const struct model_event *first)
{
    int index = g->timeline->incident_count++;
    struct model_event *summary = &g->timeline->incidents[index];
    *summary = *first;
    summary->incident = NULL;
    g->incidents[index] =
        (struct incident){.summary = summary, .last = summary, .active_ms = first->at_ms};
    return &g->incidents[index];
}

static struct incident *join_or_begin(struct grouping *g, const struct model_event *e)
{
    if (rule_of(e)->role != ROLE_ALONE) {
        return can_join(g->latest, e) ? g->latest : begin_incident(g, e);
    }
    int count = e->activity == 0 ? 0 : MIN(g->timeline->incident_count, REPEAT_WINDOW);
    struct incident *recent = g->incidents + g->timeline->incident_count - count;
    FOR_EACH_MUTABLE(incident, recent, count) {
        if (incident->move.user == NULL && incident->summary->activity == e->activity &&
            e->at_ms - incident->active_ms <= OPEN_GAP_MS &&
            str_equal(incident->summary->object, e->object)) {
            return incident;
        }
    }
    return begin_incident(g, e);
}

static bool is_delegation(enum leader_request_type type)
{
    return type == LEADER_REQUEST_HAND_OFF || type == LEADER_REQUEST_HAND_BACK;
}

/* Returns the move that `request` continues, or else begins one with `e`. */
static struct incident *join_or_begin_move(struct grouping *g, const struct model_event *e,
                                           struct leader_request request)
{
    struct incident *to = NULL;
    int count = MIN(g->timeline->incident_count, REPEAT_WINDOW);
    FOR_EACH_MUTABLE(incident, g->incidents + g->timeline->incident_count - count, count) {
        to = str_equal(incident->move.user, request.user) ? incident : to;
    }
    /* After a complete move, neither the leaders' return nor a move after an outage continues it.
     */
    bool is_over = to != NULL && to->move.moved == MAX(to->move.requested, 1) &&
                   (to->move.from == request.broker || g->fenced_ms > to->active_ms);
    is_over |= to != NULL && to->move.delegation != LEADER_REQUEST_NONE;
    if (to == NULL || is_over || e->at_ms - to->active_ms > GAP_MS ||
        request.type == LEADER_REQUEST_EVACUATION || is_delegation(request.type)) {
        to = begin_incident(g, e);
        to->move = (struct leader_move){arena_strdup(&g->timeline->arena, request.user),
                                        .from = MODEL_NO_BROKER, .to = MODEL_NO_BROKER};
    }
    return to;
}

static bool accounts_for(const struct grouping *g, const struct incident *incident,
                         const struct model_event *e)
{
    const struct leader_move *move = &incident->move;
    if (move->delegation == LEADER_REQUEST_NONE) {
        return move->requested - move->moved >= MAX(e->count, 1);
    }
    /* A leader that is replaced after a broker has stopped belongs to that outage. */
    return g->fenced_ms <= incident->active_ms &&
           (move->delegation == LEADER_REQUEST_HAND_OFF ? e->node == move->from
                                                        : e->node != move->to);
}

/* Returns the move whose elections account for the changes of leader in `e`, or NULL. */
static struct incident *find_requester(struct grouping *g, const struct model_event *e)
{
    const struct timeline *t = g->timeline;
    for (int i = t->incident_count - 1; i >= MAX(t->incident_count - REPEAT_WINDOW, 0); i--) {
        struct incident *to = &g->incidents[i];
        if (accounts_for(g, to, e) && e->at_ms - to->active_ms <= GAP_MS) {
            return to;
        }
    }
    for (g->next_election = MAX(g->next_election, (int)(e - t->events));
         g->next_election < t->event_count &&
         t->events[g->next_election].at_ms - e->at_ms <= AUDIT_DELAY_MS;
         g->next_election++) {
        struct leader_request request = leader_request_of(&t->events[g->next_election]);
        if (request.type == LEADER_REQUEST_ELECTION) {
            return join_or_begin_move(g, e, request);
        }
    }
    return NULL;
}

/* Counts `e` in the planned move to which it belongs. Returns NULL if there is none. */
static struct incident *add_to_move(struct grouping *g, const struct model_event *e)
{
    struct leader_request request = leader_request_of(e);
    struct incident *to = request.type != LEADER_REQUEST_NONE ? join_or_begin_move(g, e, request)
                          : e->kind == HISTORY_LEADERS_MOVED  ? find_requester(g, e)
                                                              : NULL;
    if (to == NULL) {
        return NULL;
    }
    struct leader_move *move = &to->move;
    if (request.type == LEADER_REQUEST_ELECTION) {
        move->to =
            move->requested == 0 || move->to == request.broker ? request.broker : MODEL_NO_BROKER;
        move->requested += e->count;
    } else if (is_delegation(request.type)) {
        move->delegation = request.type;
        *(request.type == LEADER_REQUEST_HAND_OFF ? &move->from : &move->to) = request.broker;
    } else if (e->kind == HISTORY_LEADERS_MOVED) {
        move->from = move->moved == 0 || move->from == e->node ? e->node : MODEL_NO_BROKER;
        move->object =
            move->moved == 0 || str_equal(move->object, e->object) ? e->object : "partitions";
        move->moved += e->count;
    }
    return to;
}

static struct incident *choose_incident(struct grouping *g, const struct model_event *e)
{
    /* A shutdown takes several metadata batches, between which other incidents can go on. */
    const struct fault *outage =
        ARRAY_FIND(f, g->faults, g->fault_count, f->type == FAULT_FENCED && f->node == e->node);
    if (outage != NULL && rule_of(e)->role != ROLE_ALONE && can_join(outage->incident, e)) {
        return outage->incident;
    }
    struct incident *move = add_to_move(g, e);
    return move != NULL ? move : join_or_begin(g, e);
}

/* `e` ends the fault, or begins it again and so takes it over. */
static void end_fault(struct incident *incident, const struct model_event *e)
{
    const struct model_event *last = incident->recovery;
    /* The probes notice a node's return a little later than replication does. */
    bool adds_nothing =
        e->kind == HISTORY_LINK_RESTORED && last != NULL && e->at_ms - last->at_ms <= GAP_MS;
    ASSERT(incident->open_faults > 0);
    incident->open_faults--;
    incident->recovery = rule_of(e)->role != ROLE_ENDS ? NULL : adds_nothing ? last : e;
}

/* Returns true if `e` leaves no node that could report the end of the fault. An unregistered broker
 * is not expected back, although the replicas that it still has stay missing. A new process does
 * not know which of its links had failed, and reports those that still fail again. */
static bool is_void_after(const struct fault *f, const struct model_event *e)
{
    static const char unregistered[] = "unregistered broker ";
    if (e->kind == HISTORY_CHANGE && starts_with(e->what, unregistered)) {
        int64_t broker = strtol(e->what + strlen(unregistered), NULL, 10);
        return (f->node == broker && f->type != FAULT_ISR) ||
               (f->reporter == broker && f->type == FAULT_LINK);
    }
    return e->kind == HISTORY_NODE_STARTED && f->reporter == e->node && f->type == FAULT_LINK;
}

static void end_void_faults(struct grouping *g, const struct model_event *e)
{
    for (int i = g->fault_count - 1; i >= 0; i--) {
        if (is_void_after(&g->faults[i], e)) {
            g->faults[i].incident->open_faults--;
            g->faults[i].incident->recovery = e;
            ARRAY_REMOVE(g->faults, g->fault_count, i, 1);
        }
    }
}

static void place_event(struct grouping *g, struct model_event *e)
{
    const struct rule *rule = rule_of(e);
    int32_t node = rule->fault == FAULT_QUORUM ? MODEL_NO_BROKER : e->node;
    int open = FIND_INDEX(i, g->fault_count,
                          g->faults[i].type == rule->fault && g->faults[i].node == node);
    struct incident *to =
        open >= 0 && rule->role != ROLE_BEGINS ? g->faults[open].incident : choose_incident(g, e);
    if (open >= 0 && rule->role != ROLE_CONTINUES) {
        end_fault(g->faults[open].incident, e);
        ARRAY_REMOVE(g->faults, g->fault_count, open, 1);
    }
    if (rule->role == ROLE_BEGINS) {
        if (g->fault_count == MAX_FAULTS) {
            ARRAY_REMOVE(g->faults, g->fault_count, 0, 1);
        }
        g->faults[g->fault_count++] = (struct fault){rule->fault, node, e->reporter, to};
        to->open_faults++;
    }
    end_void_faults(g, e);
    g->fenced_ms = e->kind == HISTORY_BROKER_FENCED ? e->at_ms : g->fenced_ms;
    e->incident = to->summary;
    e->next = NULL;
    to->last->next = e;
    to->last = e;
    to->event_count++;
    to->summary->severity = MAX(to->summary->severity, e->severity);
    /* A warning that repeats all night must not join the night's incidents into one. */
    to->active_ms = is_log_line(e) ? to->active_ms : e->at_ms;
    g->latest = rule->role == ROLE_ALONE || to->move.user != NULL ? g->latest : to;
}

struct summary {
    const char *object; /* The subject of the first clause, or NULL before it. */
    char text[TEXT_MAX];
    int32_t named[MAX_FAULTS];
    int named_count;
};

/* Returns the text, ready for the next clause. */
static char *begin_clause(struct summary *s, const char *object)
{
    text_add(s->text, "%s", s->object == NULL ? "" : "; ");
    s->object = text_or(s->object, object);
    return s->text;
}

static void add_nodes(struct summary *s, const struct model_event *events, int count,
                      struct arena *arena)
{
    char ids[TEXT_MAX] = "";
    const char *subject = NULL;
    int added = 0;
    FOR_EACH(e, events, count) {
        if (s->named_count < MAX_FAULTS && !ARRAY_CONTAINS(s->named, s->named_count, e->node)) {
            s->named[s->named_count++] = e->node;
            text_add(ids, "%s%d", added++ == 0 ? "" : ",", (int)e->node);
            subject = starts_with(e->object, "controller ") ? "controller" : "broker";
        }
    }
    if (added > 0) {
        subject = added > MAX_NAMED
                      ? arena_printf(arena, "%d nodes", added)
                      : arena_printf(arena, "%s %s", added == 1 ? subject : "nodes", ids);
        const char *prefix = s->object == NULL ? "" : TEXT_FORMAT("%s ", subject);
        text_add(begin_clause(s, subject), "%s%s", prefix, rule_of(events)->phrase);
    }
}

static void add_count(struct summary *s, const struct model_event *events, int count)
{
    const struct rule *rule = rule_of(events);
    int64_t total = 0;
    bool is_lower_bound = false;
    FOR_EACH(e, events, count) {
        /* The replicas of a partition can report the same records, so only the largest loss counts.
         */
        bool may_repeat =
            e->kind == HISTORY_RECORDS_LOST && e > events && str_equal(e[-1].object, e->object);
        total += may_repeat ? 0 : e->count;
        is_lower_bound |= may_repeat;
    }
    const char *object =
        str_equal(events->object, events[count - 1].object) ? events->object : "partitions";
    text_add(begin_clause(s, object), "%s%s %s%s%s%s", is_lower_bound ? "at least " : "",
             TEXT_COUNT(total), rule->noun, text_plural(total), rule->phrase[0] == '\0' ? "" : " ",
             rule->phrase);
}

/* All `count` events have the same rule. */
static void add_clause(struct summary *s, const struct model_event *events, int count,
                       struct arena *arena)
{
    switch (rule_of(events)->wording) {
    case WORDING_NODES:
        if (events->kind != HISTORY_NODE_STARTED || s->object == NULL) {
            add_nodes(s, events, count, arena);
        }
        break;
    case WORDING_COUNT:
        add_count(s, events, count);
        break;
    case WORDING_QUORUM:
        text_add(begin_clause(s, "cluster"), "%s", rule_of(events)->phrase);
        /* A single witness may itself have been cut off. */
        if (ARRAY_ALL(e, events, count, e->node == events->node)) {
            text_add(s->text, " for node %d", (int)events->node);
        }
        break;
    case WORDING_TEXT:
        if (s->object == NULL) {
            text_add(begin_clause(s, events->object), "%s", events->what);
        }
        break;
    case WORDING_NONE:
        break;
    }
}

static void add_ending(char text[TEXT_MAX], const struct incident *incident)
{
    const struct model_event *end = incident->recovery;
    /* A broker whose replicas were rebuilt elsewhere need not return. */
    bool is_replaced = end != NULL && end->kind == HISTORY_REPLICAS_REPLACED;
    if (incident->open_faults > 0 && !is_replaced) {
        text_add(text, "; not recovered yet");
    } else if (end != NULL) {
        const char *when = time_format_near(end->at_ms, incident->summary->at_ms, TEXT_BUFFER);
        text_add(text, "; %s at %.*s",
                 is_replaced                    ? "replicas reassigned"
                 : end->kind == HISTORY_IN_SYNC ? "in sync again"
                 : end->kind == HISTORY_CHANGE  ? "unregistered"
                                                : "recovered",
                 (int)(strlen(when) - strlen(":00")), when);
    }
}

DEFINE_ORDER(by_size, struct model_event, strcmp(a->object, b->object), COMPARE(b->count, a->count))
DEFINE_ORDER(by_clause, struct model_event, COMPARE(rule_of(a), rule_of(b)),
             rule_of(a)->wording == WORDING_COUNT ? by_size(a, b) : COMPARE(a->at_ms, b->at_ms),
             COMPARE(a->id, b->id))

/* `sorted` has space for the incident's events. */
static void summarize(const struct incident *incident, struct model_event *sorted,
                      struct arena *arena)
{
    struct model_event *summary = incident->summary;
    struct summary s = {0};
    int count = 0;
    for (const struct model_event *e = summary->next; e != NULL; e = e->next) {
        sorted[count++] = *e;
    }
    ASSERT(count == incident->event_count);
    ARRAY_SORT(sorted, count, by_clause);
    for (int first = 0, end = 1; end <= count; end++) {
        if (end == count || sorted[end].kind != sorted[first].kind) {
            add_clause(&s, sorted + first, end - first, arena);
            first = end;
        }
    }
    if (s.object == NULL) {
        text_add(begin_clause(&s, summary->object), "%.400s; %s more event%s", summary->what,
                 TEXT_COUNT(count - 1), text_plural(count - 1));
    }
    add_ending(s.text, incident);
    summary->object = s.object;
    summary->what = arena_strdup(arena, s.text);
}

static void summarize_move(const struct leader_move *move, struct model_event *summary,
                           struct arena *arena)
{
    summary->object = move->object;
    summary->what = arena_printf(
        arena, "%s leader%s moved%s%s, by %s%s", TEXT_COUNT(move->moved), text_plural(move->moved),
        move->from == MODEL_NO_BROKER ? "" : TEXT_FORMAT(" off broker %d", (int)move->from),
        move->to == MODEL_NO_BROKER ? "" : TEXT_FORMAT(" to broker %d", (int)move->to), move->user,
        move->requested > move->moved ? TEXT_FORMAT(" (%s requested)", TEXT_COUNT(move->requested))
                                      : "");
}

void incidents_group(struct timeline *t)
{
    LOCAL_ARENA(scratch);
    size_t count = (size_t)t->event_count;
    struct grouping g = {.timeline = t,
                         .incidents = arena_array(&scratch, count, sizeof *g.incidents)};
    struct model_event *sorted = arena_array(&scratch, count, sizeof *sorted);
    ASSERT(t->incident_count == 0);
    t->incidents = arena_array(&t->arena, count, sizeof *t->incidents);
    FOR_EACH_MUTABLE(e, t->events, count) {
        place_event(&g, e);
    }
    FOR_EACH(incident, g.incidents, t->incident_count) {
        if (incident->move.moved > 0) {
            summarize_move(&incident->move, incident->summary, &t->arena);
        } else if (incident->event_count > 1) {
            summarize(incident, sorted, &t->arena);
        }
    }
}
