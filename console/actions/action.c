/* The state machine shared by all actions.
 *
 * Happy path: the operator confirms the preview, a newer snapshot yields the same plan, the request
 * is sent and succeeds, and a later snapshot verifies the result.
 *
 * Failure modes:
 * - The newer snapshot yields a different plan: a new preview is shown.
 * - The target was deleted or the cluster is unreachable: nothing is sent.
 * - The cluster rejects the request: the outcome gives the Kafka error and a remedy.
 * - The response is lost or progress cannot be read: the outcome is reported as unknown. */
#include "console/actions/action.h"

#include <stdio.h>
#include <string.h>

#include "common/base/assert.h"
#include "common/wire/kafka_error.h"
#include "console/actions/action_ops.h"
#include "console/actions/journal_entry.h"

const struct action_kind *action_kind_of(const struct action *a)
{
    static const struct action_kind *const table[] = {
        [ACTION_ELECT] = &action_elect,
        [ACTION_ELECT_MANY] = &action_elect_many,
        [ACTION_MOVE] = &action_move,
        [ACTION_RESET] = &action_reset,
        [ACTION_EVACUATE] = &action_evacuate,
        [ACTION_REPLAY] = &action_replay,
        [ACTION_LEAD] = &action_lead,
        [ACTION_TOPIC_CREATE] = &action_topic_create,
        [ACTION_TOPIC_GROW] = &action_topic_grow,
        [ACTION_TOPIC_DELETE] = &action_topic_delete,
        [ACTION_CONFIG] = &action_config,
        [ACTION_GROUP_DELETE] = &action_group_delete,
        [ACTION_UNREGISTER] = &action_unregister,
        [ACTION_DRAIN] = &action_drain,
        [ACTION_SPREAD] = &action_spread,
        [ACTION_BALANCE_LEADERS] = &action_balance_leaders,
        [ACTION_BALANCE_BYTES] = &action_balance_bytes,
        [ACTION_TOPIC_REPLICAS] = &action_topic_replicas,
        [ACTION_UNCLEAN] = &action_unclean,
        [ACTION_THROTTLE] = &action_throttle,
    };
    ASSERT(a->wish.id < sizeof table / sizeof *table && table[a->wish.id] != NULL);
    return table[a->wish.id];
}

static bool same_text(const char *a, const char *b)
{
    return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
}

static bool same_rows(const struct action_plan *a, const struct action_plan *b)
{
    bool same = a->row_count == b->row_count;
    for (int i = 0; same && i < a->row_count; i++) {
        const struct action_row *x = &a->rows[i];
        const struct action_row *y = &b->rows[i];
        same = strcmp(x->topic, y->topic) == 0 && x->partition == y->partition &&
               x->before == y->before && x->after == y->after &&
               uuid_equal(&x->topic_id, &y->topic_id) && same_text(x->from_text, y->from_text) &&
               same_text(x->to_text, y->to_text) && same_text(x->from_else, y->from_else) &&
               same_text(x->to_else, y->to_else) &&
               action_brokers_equal(x->replicas, y->replicas) &&
               action_brokers_equal(x->to_replicas, y->to_replicas) && x->moving == y->moving &&
               (x->note == NULL) == (y->note == NULL);
    }
    return same;
}

static bool same_plan(const struct action_plan *a, const struct action_plan *b)
{
    bool same = a->possible == b->possible && strcmp(a->type_name, b->type_name) == 0 &&
                a->object_count == b->object_count && strcmp(a->title, b->title) == 0 &&
                strcmp(a->premises, b->premises) == 0 && strcmp(a->verdict, b->verdict) == 0 &&
                a->to == b->to;
    for (int i = 0; same && i < a->object_count; i++) {
        same = strcmp(a->objects[i].text, b->objects[i].text) == 0;
    }
    return same && same_rows(a, b);
}

const char *action_name(const struct action *a)
{
    return action_kind_of(a)->name;
}

bool action_reversible(const struct action *a)
{
    /* Cancelling a reassignment discards its target, so the cancellation cannot be undone. */
    bool calls_off = a->wish.id == ACTION_MOVE && a->wish.replica_count == 0;
    return action_kind_of(a)->reversible && !calls_off;
}

/* Without an active controller, brokers serve stale metadata. Only the controller responds to
 * ListPartitionReassignments, so a recent response shows that there is one. If that API is
 * unsupported or not authorized, a controller is assumed. */
static bool controller_told(const struct model *m)
{
    enum { LATE_MS = 10000 }; /* Every metadata poll also lists reassignments. */
    const struct model_part *moves = &m->parts[MODEL_MOVES];
    if (moves->state == MODEL_READ) {
        return m->parts[MODEL_CLUSTER].read_ms - moves->read_ms < LATE_MS;
    }
    return moves->state == MODEL_REFUSED || (moves->state == MODEL_UNREAD && moves->error != NULL);
}

static const char *cluster_id_of(const struct model *m)
{
    return m->cluster_id == NULL ? "" : m->cluster_id;
}

/* Builds the plan, starting with the line that identifies the cluster. */
static bool make_plan(const struct action *a, struct action_plan *plan, const struct model *m,
                      const struct action_plan *said, struct err_text *text)
{
    char safe[TEXT_MAX];
    char where[TEXT_MAX];
    const struct action_record *record = a->wish.record;
    memset(plan, 0, sizeof *plan);
    /* Different clusters often use the same group and topic names. */
    if (record != NULL && strcmp(record->cluster_id, cluster_id_of(m)) != 0) {
        err_set(text, "action %s was run on another cluster (%s)", record->id, record->cluster_id);
        return false;
    }
    if (record != NULL && a->wish.id != ACTION_REPLAY && record_is_of_other_topic(record, m)) {
        err_set(text, "action %s changed a topic that has since been deleted and recreated",
                record->id);
        return false;
    }
    text_add(action_add_object(plan, "cluster"), "%s at %s",
             m->cluster_id == NULL ? "(no cluster id)" : text_safe(m->cluster_id, safe),
             text_safe(a->where, where));

    bool there = action_kind_of(a)->plan(plan, &a->wish, m, said, text);
    if (there && plan->already && a->wish.group[0] == '\0' && !controller_told(m)) {
        plan->already = false;
        plan->pending = true;
        plan->verdict[0] = '\0';
        text_add(plan->verdict, "Waiting for an active controller; without one, leader and replica "
                                "metadata may be stale.");
    }
    return there;
}

/* Takes ownership of the plan's memory. */
static void open_preview(struct action *a, const struct action_plan *plan)
{
    arena_free(&a->plan.arena);
    a->state = ACTION_PREVIEW;
    a->plan = *plan;
    a->drawn = false;
    a->outdated = false;
    a->row_top = 0;
    a->rows_seen = 0;
    a->early = false;
}

enum err action_open(struct action *a, const struct model *m, const char *where,
                     const struct action_wish *wish, struct err_text *text)
{
    struct action next = {.where = where, .wish = *wish};
    struct action_plan plan;
    if (a->state != ACTION_CLOSED) {
        err_set(text, "another action is still running: %s", a->plan.title);
        return ERR_BUSY;
    }
    if (!make_plan(&next, &plan, m, NULL, text)) {
        arena_free(&plan.arena);
        return ERR_NOT_FOUND;
    }
    snprintf(next.cluster_id, sizeof next.cluster_id, "%s", cluster_id_of(m));
    action_free(a);
    *a = next;
    open_preview(a, &plan);
    return ERR_NONE;
}

void action_offer(struct action *a, struct action_record *record)
{
    char safe[TEXT_MAX];
    if (a->state != ACTION_CLOSED) {
        record_free(record);
        return;
    }
    action_free(a);
    a->state = ACTION_OFFER;
    a->wish.record = record;
    text_add(a->plan.title, "Interrupted action: %s", text_safe(record->title, safe));
    text_add(action_add_object(&a->plan, "written"), "%s, by %s", record->id,
             text_safe(record->user, safe));
    text_add(action_add_object(&a->plan, "partitions"), "%d", record->row_count);
}

void action_free(struct action *a)
{
    record_free(a->wish.record);
    record_free(a->wish.chosen);
    arena_free(&a->plan.arena);
    memset(a, 0, sizeof *a);
}

bool action_is_open(const struct action *a)
{
    return a->state != ACTION_CLOSED && !a->hidden;
}

bool action_wants_snapshot(const struct action *a, int64_t now_ms)
{
    if (a->state == ACTION_OUTCOME) {
        return !a->seen && now_ms - a->answered_ms < ACTION_WATCH_MS &&
               (a->result == ACTION_DONE || a->result == ACTION_PARTLY ||
                a->result == ACTION_UNKNOWN);
    }
    return a->state == ACTION_CHECKING || a->state == ACTION_SETTLING;
}

static void conclude(struct action *a, enum action_result result)
{
    a->state = ACTION_OUTCOME;
    a->result = result;
    a->headline[0] = '\0';
    a->advice[0] = '\0';
    a->now[0] = '\0';
    a->seen = false;
}

/* Returns true if no request preceded the current one. */
static bool is_first(const struct action *a)
{
    return a->sent_count <= 1;
}

static void not_sent(struct action *a, const char *why, const char *advice)
{
    char safe[TEXT_MAX];
    conclude(a, ACTION_NOT_SENT);
    text_add(a->headline, "Nothing was sent: %s", text_safe(why, safe));
    text_add(a->advice, "%s", advice);
}

bool action_code_tells_nothing(int16_t code)
{
    return code == KAFKA_REQUEST_TIMED_OUT || code == KAFKA_UNKNOWN_SERVER_ERROR ||
           code == KAFKA_NETWORK_EXCEPTION;
}

bool action_code_is_told(int16_t code, int16_t so_far)
{
    return so_far == KAFKA_NONE
               ? code != KAFKA_NONE
               : action_code_tells_nothing(code) && !action_code_tells_nothing(so_far);
}

int16_t action_code_of_coordinator(int16_t code)
{
    return code == KAFKA_COORDINATOR_NOT_AVAILABLE ? KAFKA_REQUEST_TIMED_OUT : code;
}

/* Ends the action before all of its batches have completed. */
static void stopped(struct action *a, const char *why)
{
    char safe[TEXT_MAX];
    struct action_tally t = action_tally(a);
    conclude(a, a->touched ? ACTION_PARTLY : ACTION_REFUSED);
    text_add(a->headline, "Stopped: %s. %d done, %d failed, %d not attempted.",
             text_safe(why, safe), t.done, t.failed, t.left);
    text_add(a->advice, "You can resume or undo this action; see `barnabas plans`.");
}

/* Ends the action with an unknown outcome. `done` partitions are known to have succeeded. */
static void unknown(struct action *a, const char *why, int done)
{
    char safe[TEXT_MAX];
    struct action_tally t = action_tally(a);
    conclude(a, ACTION_UNKNOWN);
    text_add(a->headline, "Unknown outcome: %s", text_safe(why, safe));
    if (done > 0) {
        text_add(a->headline, "; %d other change%s succeeded", done, action_plural(done));
    }
    if (t.done > 0) {
        text_add(a->headline, "; %d earlier change%s succeeded", t.done, action_plural(t.done));
    }
    text_add(a->advice, "%s", action_kind_of(a)->unknown);
}

static void answered_code(struct action *a, const struct action_answer *answer)
{
    char safe[TEXT_MAX];
    char why[TEXT_MAX] = "";
    text_add(why, "%s", kafka_error_name(answer->code));
    if (answer->message != NULL && answer->message[0] != '\0') {
        text_add(why, ": %s", text_safe(answer->message, safe));
    }
    a->touched = a->touched || answer->code == KAFKA_NONE || answer->done > 0;
    if (answer->failed != NULL && !action_code_tells_nothing(answer->code)) {
        stage_mark_answered(a, answer->failed);
    }
    if (answer->code == KAFKA_NONE && (a->plan.follows || !stage_is_last(a))) {
        a->state = ACTION_SETTLING;
    } else if (answer->code == KAFKA_NONE) {
        stage_mark(a, ACTION_ROW_DONE);
        conclude(a, ACTION_DONE);
        action_kind_of(a)->done(a, a->headline);
    } else if (!action_code_tells_nothing(answer->code) &&
               (!is_first(a) || (answer->done > 0 && !stage_is_last(a)))) {
        stage_cut(a, answer->done > 0);
        stopped(a, why);
    } else if (action_code_tells_nothing(answer->code)) {
        unknown(a, why, answer->done);
    } else if (answer->done > 0) {
        conclude(a, ACTION_PARTLY);
        text_add(a->headline, "Only %d of %d changes succeeded: %s", answer->done,
                 a->plan.change_count, why);
        text_add(a->advice, "The other changes were not applied. Fix the error and retry them.");
    } else {
        conclude(a, ACTION_REFUSED);
        text_add(a->headline, "%s: %s", action_kind_of(a)->failed, why);
        text_add(a->advice, "%s", action_kind_of(a)->advice(answer->code));
    }
}

void action_sent(struct action *a)
{
    ASSERT(a->state == ACTION_READY);
    a->state = ACTION_UNDER_WAY;
    a->sent_count++;
}

void action_refuse(struct action *a, const char *why)
{
    ASSERT(a->state == ACTION_READY);
    if (!a->touched) {
        not_sent(a, why, "Nothing was changed.");
    } else {
        stage_cut(a, false);
        stopped(a, why);
    }
}

/* Closes an action that has finished in the background. Returns false if it did so. */
static bool close_hidden(struct action *a)
{
    bool ended = a->hidden && a->state == ACTION_OUTCOME;
    if (ended) {
        a->hidden = false;
        a->state = ACTION_CLOSED;
    }
    return !ended;
}

bool action_answered(struct action *a, const struct action_answer *answer, int64_t now_ms)
{
    char advice[TEXT_MAX] = "";
    ASSERT(a->state == ACTION_UNDER_WAY);
    a->answered_ms = now_ms;
    a->untold_ms = 0;
    if (answer->error == ERR_NONE) {
        answered_code(a, answer);
    } else if (!answer->not_sent) {
        unknown(a, answer->why, 0);
    } else if (!is_first(a)) {
        stage_cut(a, false);
        stopped(a, answer->why);
    } else if (answer->error == ERR_UNSUPPORTED) {
        text_add(advice, "The broker does not support %s.", action_kind_of(a)->api);
        not_sent(a, answer->why, advice);
    } else if (answer->error == ERR_ACCESS) {
        not_sent(a, answer->why, "Access was denied. Nothing was changed.");
    } else {
        not_sent(a, answer->why, "The broker could not be reached. Nothing was changed.");
    }
    return close_hidden(a);
}

static void check(struct action *a, const struct model *m, const struct action_plan *now)
{
    struct action_plan anew;
    struct err_text why;
    if (same_plan(&a->plan, now)) {
        stage_begin(a, m);
    } else if (make_plan(a, &anew, m, NULL, &why)) {
        snprintf(a->cluster_id, sizeof a->cluster_id, "%s", cluster_id_of(m));
        open_preview(a, &anew);
        a->anew = true;
    }
}

/* Gives up once progress has been unreadable for too long. The controller may never return, and no
 * other action can start until this one ends. */
static void miss(struct action *a, const char *why, int64_t now_ms)
{
    char words[TEXT_MAX] = "";
    a->untold_ms = a->untold_ms == 0 ? now_ms : a->untold_ms;
    if (now_ms - a->untold_ms > ACTION_SETTLE_MS) {
        text_add(words, "timed out after %d s waiting for %s to report progress%s%s",
                 ACTION_SETTLE_MS / 1000, action_asked(a), why[0] == '\0' ? "" : ": ", why);
        unknown(a, words, 0);
    }
}

static void settle(struct action *a, const struct model *m)
{
    char why[TEXT_MAX] = "";
    if (!action_kind_of(a)->fresh(&a->wish, m, a->answered_ms, why)) {
        miss(a, why, m->taken_ms);
        return;
    }
    a->untold_ms = 0;
    why[0] = '\0';
    switch (stage_follow(a, m, why)) {
    case STAGE_WAIT:
        break;
    case STAGE_SEND:
        a->state = ACTION_READY;
        break;
    case STAGE_STOP:
        stopped(a, why);
        break;
    case STAGE_END:
        conclude(a, ACTION_DONE);
        action_kind_of(a)->done(a, a->headline);
        a->seen = action_kind_of(a)->look(a, m, a->now);
        break;
    }
}

/* The preview of an impossible plan is outdated only if the reason changes or disappears. */
static bool is_outdated(const struct action_plan *shown, const struct action_plan *now)
{
    return shown->possible || now->possible ? !same_plan(shown, now)
                                            : strcmp(shown->verdict, now->verdict) != 0;
}

static void not_checked(struct action *a, const char *why)
{
    not_sent(a, why, "The plan could not be checked against the cluster, so nothing was changed.");
}

static void show(struct action *a, const struct model *m)
{
    struct action_plan now;
    struct err_text gone;
    char why[TEXT_MAX] = "";
    if (a->state == ACTION_OUTCOME) {
        if (action_kind_of(a)->fresh(&a->wish, m, a->answered_ms, why)) {
            a->now[0] = '\0';
            a->seen = action_kind_of(a)->look(a, m, a->now);
        }
        return;
    }
    if (a->state != ACTION_PREVIEW && a->state != ACTION_TYPING && a->state != ACTION_CHECKING) {
        return;
    }
    bool there = make_plan(a, &now, m, &a->plan, &gone);
    if (a->state != ACTION_CHECKING) {
        a->outdated = !there || (!a->plan.pending && is_outdated(&a->plan, &now));
        if (there && a->plan.pending && !now.pending) { /* The missing data has arrived. */
            struct action_plan whole;
            arena_free(&now.arena);
            memset(&now, 0, sizeof now);
            if (make_plan(a, &whole, m, NULL, &gone)) {
                open_preview(a, &whole);
            }
        }
    } else if (!action_kind_of(a)->fresh(&a->wish, m, a->agreed_ms, why)) {
        a->late = m->parts[MODEL_CLUSTER].read_ms - a->agreed_ms >= ACTION_LATE_MS;
        if (why[0] != '\0') {
            not_checked(a, why);
        }
    } else if (!there) {
        not_sent(a, gone.text, "The target no longer exists. Nothing was changed.");
    } else {
        check(a, m, &now);
    }
    arena_free(&now.arena);
}

bool action_show(struct action *a, const struct model *m)
{
    if (a->state == ACTION_SETTLING) {
        settle(a, m);
        return close_hidden(a);
    }
    show(a, m);
    return true;
}

bool action_trouble(struct action *a, const char *why, int64_t now_ms)
{
    if (a->state == ACTION_CHECKING) {
        not_checked(a, why);
    } else if (a->state == ACTION_SETTLING) {
        miss(a, why, now_ms);
    }
    return close_hidden(a);
}

const char *action_asked_name(const struct action *a)
{
    const char *names[2];
    int count = 0;
    if (a->protect != NULL) {
        names[count++] = a->protect;
    }
    if (a->plan.type_name[0] != '\0') {
        names[count++] = a->plan.type_name;
    }
    return a->typed_count < count ? names[a->typed_count] : NULL;
}

/* Prompts for the next confirmation name, or starts revalidation if none remains. */
static void agree(struct action *a, int64_t now_ms)
{
    if (action_asked_name(a) != NULL) {
        a->state = ACTION_TYPING;
        a->typed[0] = '\0';
    } else {
        a->state = ACTION_CHECKING;
        a->agreed_ms = now_ms;
        a->late = false;
    }
}

void action_confirm(struct action *a, int64_t now_ms)
{
    ASSERT(a->state == ACTION_PREVIEW && a->plan.possible);
    a->typed_count = 0;
    a->mistyped = false;
    agree(a, now_ms);
}

bool action_type(struct action *a, const char *name, int64_t now_ms)
{
    const char *asked = action_asked_name(a);
    ASSERT(a->state == ACTION_TYPING && asked != NULL);
    a->mistyped = strcmp(asked, name) != 0;
    a->typed_count += !a->mistyped;
    agree(a, now_ms);
    return !a->mistyped;
}

const char *action_asked(const struct action *a)
{
    const struct action_kind *kind = action_kind_of(a);
    return kind->fresh == action_moves_fresh   ? "the active controller"
           : kind->fresh == action_group_fresh ? "the group coordinator"
                                               : "all brokers";
}

bool action_has_rows(const struct action *a)
{
    return action_kind_of(a)->row != NULL;
}

char *action_row_text(const struct action *a, int row, char out[TEXT_MAX])
{
    char safe[TEXT_MAX];
    ASSERT(row >= 0 && row < a->plan.row_count && action_kind_of(a)->row != NULL);
    const struct action_row *r = &a->plan.rows[row];
    out[0] = '\0';
    text_add(out, "%s", text_safe(r->topic, safe));
    if (r->partition >= 0) {
        text_add(out, "-%d", (int)r->partition);
    }
    text_add(out, "  ");
    action_kind_of(a)->row(r, out);
    return out;
}
