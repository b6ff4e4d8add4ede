#include "console/core/snapshot/groups/group_diagnosis.h"

#include "common/wire/kafka_error.h"
#include "console/base/advice.h"
#include "console/base/time_format.h"
#include "console/core/snapshot/groups/client_groups.h"
#include "console/core/snapshot/groups/deliveries.h"
#include "console/core/snapshot/groups/group_activity.h"
#include "console/core/snapshot/groups/group_obstacle.h"
#include "console/core/snapshot/groups/group_type.h"
#include "console/core/snapshot/groups/offset_jump.h"
#include "console/core/snapshot/topology.h"
#include "console/core/snapshot/totals.h"

enum { IMMINENT_DELETION_MS = 3600000, NOTABLE_DELETION_MS = 3 * 86400000, MIB = 1 << 20 };

/* A diagnosis with the objects that it names, each of which may be NULL. */
struct subject {
    const struct model_group *group;
    const struct group_diagnosis *diagnosis;
    const struct model_offset *offset;
    const struct model_member *member;
    const struct rebalance_trigger *trigger;
};

static const struct group_diagnosis no_diagnosis = {
    .offset = -1, .member = -1, .trigger = -1, .deletion_in_ms = MODEL_NONE};

const struct group_diagnosis *group_diagnosis_of(const struct model_group *g)
{
    return g->diagnosis != NULL ? g->diagnosis : &no_diagnosis;
}

struct group_diagnosis group_diagnosis_new(enum group_cause cause)
{
    struct group_diagnosis d = no_diagnosis;
    d.cause = cause;
    return d;
}

bool group_diagnosis_is_problem(const struct model_group *g)
{
    return group_diagnosis_of(g)->cause > GROUP_CAUSE_CATCHING_UP;
}

bool group_diagnosis_blames_speed(const struct model_group *g)
{
    enum group_cause cause = group_diagnosis_of(g)->cause;
    return cause == GROUP_CAUSE_FALLS_BEHIND || cause == GROUP_CAUSE_SLOW_CONSUMERS ||
           cause == GROUP_CAUSE_TOO_FEW_CONSUMERS || cause == GROUP_CAUSE_SLOW_MEMBER;
}

enum group_symptom group_diagnosis_symptom(const struct model_group *g)
{
    enum group_cause cause = group_diagnosis_of(g)->cause;
    /* A partition without a member is a symptom only once a restart would have ended. */
    bool cannot_consume = cause == GROUP_CAUSE_MEMBERS_LEFT || cause == GROUP_CAUSE_UNASSIGNED ||
                          cause == GROUP_CAUSE_UNAVAILABLE || cause == GROUP_CAUSE_NOT_READY;
    if (!group_diagnosis_is_problem(g)) {
        return GROUP_SYMPTOM_NONE;
    }
    if (cause == GROUP_CAUSE_JUMPED_BACK) {
        return GROUP_SYMPTOM_REREADS;
    }
    bool fails_records =
        cause == GROUP_CAUSE_REJECTS_RECORDS || cause == GROUP_CAUSE_DISCARDS_RECORDS;
    return fails_records || g->progress == MODEL_BELOW_START ? GROUP_SYMPTOM_LOSES_RECORDS
           : cannot_consume || g->progress == MODEL_STALLED || g->progress == MODEL_BLOCKED
               ? GROUP_SYMPTOM_STUCK
           : g->progress == MODEL_FALLS_BEHIND ? GROUP_SYMPTOM_FALLS_BEHIND
                                               : GROUP_SYMPTOM_NONE;
}

const char *group_diagnosis_symptom_name(enum group_symptom symptom)
{
    static const char *const names[GROUP_SYMPTOM_COUNT] = {
        [GROUP_SYMPTOM_FALLS_BEHIND] = "falling behind",
        [GROUP_SYMPTOM_REREADS] = "re-reading",
        [GROUP_SYMPTOM_STUCK] = "stuck",
        [GROUP_SYMPTOM_LOSES_RECORDS] = "losing records"};
    return names[symptom];
}

static struct subject subject_of(const struct model_group *g)
{
    const struct group_diagnosis *d = group_diagnosis_of(g);
    const struct group_activity *a = group_activity_of(g);
    ASSERT(d->offset < g->offset_count && d->member < g->member_count);
    ASSERT(d->trigger < a->trigger_count);
    return (struct subject){g, d, d->offset < 0 ? NULL : &g->offsets[d->offset],
                            d->member < 0 ? NULL : &g->members[d->member],
                            d->trigger < 0 ? NULL : &a->triggers[d->trigger]};
}

const struct model_offset *group_diagnosis_offset(const struct model_group *g)
{
    return subject_of(g).offset;
}

const char *group_diagnosis_client_id(const struct model_group *g)
{
    struct subject s = subject_of(g);
    bool names_member = s.trigger != NULL && s.trigger->member_id[0] != '\0';
    return s.member != NULL ? s.member->client_id : names_member ? s.trigger->client_id : NULL;
}

int64_t group_diagnosis_urgency(const struct model_group *g)
{
    const int64_t class_size = INT64_C(1) << 48;
    const struct group_diagnosis *d = group_diagnosis_of(g);
    if (g->muted || d->cause == GROUP_CAUSE_IDLE) {
        /* The group that was active last is the likeliest to be missed. */
        bool has_time = !g->muted && d->duration_ms > 0;
        int64_t active_ms = MAX(g->offsets_read_ms, g->members_read_ms) - d->duration_ms;
        return -2 * class_size +
               (has_time ? MIN(MAX(active_ms, 0), class_size) / 60000 : -g->muted);
    }
    if (d->cause < GROUP_CAUSE_RESTORING) {
        return d->cause == GROUP_CAUSE_MIRRORED ? -class_size / 2 : 0;
    }
    bool loses_records = d->cause >= GROUP_CAUSE_RECORDS_DELETED ||
                         (g->member_count > 0 && model_known(d->deletion_in_ms) &&
                          d->deletion_in_ms < IMMINENT_DELETION_MS);
    int64_t class = (int64_t)d->cause + (loses_records ? GROUP_CAUSE_COUNT : 0);
    if (g->member_count == 0 && d->cause >= GROUP_CAUSE_RECORDS_DELETED) {
        class = GROUP_CAUSE_MEMBERS_LEFT; /* Retired groups must not hide a running one. */
    }
    /* Only the magnitude of the time behind counts, so that rows do not swap at each commit. */
    return class * class_size + 64 - __builtin_clzll((uint64_t)MAX(g->lag_ms, 1));
}

/* Parts of sentences. */

static void add_client(const char *client_id, const char *host, char out[TEXT_MAX])
{
    text_add(out, "%.100s@%.60s", client_id, client_host_text(host));
}

static void add_member(const struct subject *s, const char *before, char out[TEXT_MAX])
{
    if (s->member != NULL) {
        text_add(out, "%s", before);
        add_client(s->member->client_id, s->member->host, out);
    }
}

static void add_reason(const struct rebalance_trigger *t, char out[TEXT_MAX])
{
    if (t->reason[0] != '\0') {
        text_add(out, " (\"%.100s\")", t->reason);
    } else if (t->kind == TRIGGER_SESSION_EXPIRED) {
        text_add(out, " (its session expired)");
    }
}

void group_diagnosis_add_transaction(const struct model_offset *o, char out[TEXT_MAX])
{
    /* If no coordinator lists the transaction, only its producer id is known. */
    const struct model_backlog *b = model_backlog_of(o);
    if (b->transactional_id != NULL) {
        text_add(out, " %s", b->transactional_id);
    } else if (model_known(b->producer_id)) {
        text_add(out, " of producer %lld", (long long)b->producer_id);
    }
}

static void add_reset(const struct subject *s, const char *purpose, const char *to,
                      char out[TEXT_MAX])
{
    const char *topic = ADVICE_NAME_AFTER(s->group->group, s->offset->topic);
    advice_add(out, "; %s, %srun: barnabas group reset %s %s %s:%d", purpose,
               s->group->member_count > 0 && s->group->reporter == MODEL_NO_BROKER
                   ? "stop the consumers and "
                   : "",
               ADVICE_NAME(s->group->group), to, topic, (int)s->offset->partition);
}

static void add_rates(const struct group_diagnosis *d, char out[TEXT_MAX])
{
    text_add(out, " %s records/s while %s arrive", TEXT_RATE(d->read_milli),
             TEXT_RATE(d->write_milli));
}

static void add_group_lag(const struct subject *s, char out[TEXT_MAX])
{
    if (model_group_lag(s->group) > 0) {
        text_add(out, ", lag %s", TEXT_COUNT(model_group_lag(s->group)));
    }
}

/* The explanation of each cause. */

static void explain_position(const struct subject *s, struct group_explanation *out)
{
    const struct model_offset *o = s->offset;
    text_add(out->evidence, "%s-%d ", o->topic, (int)o->partition);
    if (o->committed == MODEL_NONE) {
        text_add(out->evidence, "has no commit");
    } else {
        text_add(out->evidence, "at offset %s", TEXT_NUMBER(o->committed));
    }
    if (o->progress == MODEL_BEYOND_END || o->committed == MODEL_NONE) {
        text_add(out->evidence, ", log end %s", TEXT_NUMBER(o->end_offset));
    } else if (o->progress == MODEL_BELOW_START) {
        text_add(out->evidence, ", log start %s", TEXT_NUMBER(o->log_start_offset));
    } else {
        text_add(out->evidence, ", lag %s", TEXT_COUNT(o->lag));
    }
    if (o->deliveries != NULL && model_known(o->deliveries->oldest_offset)) {
        text_add(out->evidence, " (offset %s was ", TEXT_NUMBER(o->deliveries->oldest_offset));
        deliveries_describe_oldest(o->deliveries, s->group->offsets_read_ms, out->evidence);
        text_add(out->evidence, ")");
    }
    int others = s->diagnosis->count - 1;
    if (others > 0) {
        text_add(out->evidence, ", and %s more partition%s", TEXT_COUNT(others),
                 text_plural(others));
    }
}

static void explain_absence(const struct subject *s, struct group_explanation *out)
{
    const char *age = TEXT_AGE(s->diagnosis->duration_ms);
    if (s->trigger != NULL && s->trigger->member_id[0] == '\0') {
        text_add(out->evidence, "its last member left %s ago", age);
    } else if (s->trigger != NULL) {
        text_add(out->evidence, "its last member, ");
        add_client(s->trigger->client_id, s->trigger->host, out->evidence);
        text_add(out->evidence, ", left %s ago", age);
        add_reason(s->trigger, out->evidence);
    } else if (s->diagnosis->duration_ms > 0) {
        text_add(out->evidence, "no member and no commit for %s", age);
    } else {
        text_add(out->evidence, "no member and no commit was seen");
    }
    add_group_lag(s, out->evidence);
    if (s->group->progress <= MODEL_KEEPS_UP) {
        return;
    }
    /* Most clients leave without a reason when they exceed max.poll.interval.ms. */
    text_add(out->remedy, "start its consumers%s",
             s->trigger != NULL && s->trigger->reason[0] == '\0'
                 ? ", or find out why they have stopped polling"
                 : "");
    if (!s->group->muted) {
        advice_add(out->remedy, "; if it is retired: barnabas group mute %s",
                   ADVICE_NAME(s->group->group));
    }
}

static void explain_mirror(UNUSED const struct subject *s, struct group_explanation *out)
{
    text_add(out->evidence, "a mirror copies its offsets from another cluster");
}

static void explain_no_member(const struct subject *s, struct group_explanation *out)
{
    if (s->group->member_count == 0) {
        explain_absence(s, out);
    } else {
        explain_position(s, out);
        text_add(out->remedy, "unless a rebalance assigns it, check the members' subscriptions");
    }
}

static void explain_catching_up(const struct subject *s, struct group_explanation *out)
{
    if (s->group->eta_ms > 0) {
        text_add(out->evidence, "about %s left", TEXT_AGE(s->group->eta_ms));
    } else {
        text_add(out->evidence, "its commits do not show the time left");
    }
    add_group_lag(s, out->evidence);
}

static void add_restored_tasks(const struct state_restore *r, char out[TEXT_MAX])
{
    text_add(out, "%s of %s task%s done", TEXT_COUNT(MAX(r->task_count - r->restoring_count, 0)),
             TEXT_COUNT(r->task_count), text_plural(r->task_count));
}

static void explain_restore(const struct subject *s, struct group_explanation *out)
{
    const struct state_restore *r = s->group->restore;
    add_restored_tasks(r, out->evidence);
    if (model_known(r->records_left)) {
        text_add(out->evidence, ", %s record%s left", TEXT_COUNT(r->records_left),
                 text_plural(r->records_left));
    }
}

static void explain_suspicion(const struct subject *s, struct group_explanation *out)
{
    text_add(out->evidence, "no commit for %s, and the next record of %s-%d is %s old",
             TEXT_AGE(s->group->waiting_ms), s->offset->topic, (int)s->offset->partition,
             TEXT_AGE(s->offset->lag_ms));
    advice_add(out->remedy, "to observe it for longer, run: barnabas group check %s",
               ADVICE_NAME(s->group->group));
}

static void explain_capacity(const struct subject *s, struct group_explanation *out)
{
    const struct group_diagnosis *d = s->diagnosis;
    int members = s->group->member_count;
    text_add(out->evidence, "%s %s", TEXT_COUNT(members),
             members == 1 ? "consumer reads" : "consumers read");
    add_rates(d, out->evidence);
    add_group_lag(s, out->evidence);
    if (d->needed_members > 0) {
        text_add(out->remedy, "run at least %d consumers%s", d->needed_members,
                 d->needs_faster_members ? ", one for each partition, and speed them up" : "");
    }
    /* That assignor divides each topic by itself, so the first members get a part of each. */
    const struct model_group *g = s->group;
    if (d->needed_members > 0 && str_equal(g->protocol, "range") &&
        strcmp(g->offsets[0].topic, g->offsets[g->offset_count - 1].topic) != 0) {
        text_add(out->remedy, ", with another assignor than range");
    }
}

static void explain_assignment(const struct subject *s, struct group_explanation *out)
{
    explain_capacity(s, out);
    text_add(out->evidence, ", but %s of them %s no partition", TEXT_COUNT(s->diagnosis->count),
             s->diagnosis->count == 1 ? "has" : "have");
}

static void explain_hot_partition(const struct subject *s, struct group_explanation *out)
{
    const struct model_offset *o = s->offset;
    text_add(out->evidence, "%s-%d receives %s records/s", o->topic, (int)o->partition,
             TEXT_RATE(o->write_milli));
    add_member(s, ", but ", out->evidence);
    text_add(out->evidence, " reads %s, lag %s", TEXT_RATE(s->diagnosis->read_milli),
             TEXT_COUNT(o->lag));
    advice_add(out->remedy, "; see its keys: barnabas partition describe %s:%d",
               ADVICE_NAME(o->topic), (int)o->partition);
}

static void explain_slow_member(const struct subject *s, struct group_explanation *out)
{
    add_member(s, "", out->evidence);
    text_add(out->evidence, " reads");
    add_rates(s->diagnosis, out->evidence);
    text_add(out->evidence, ", and another member reads %s",
             TEXT_RATE(s->diagnosis->peer_read_milli));
    add_group_lag(s, out->evidence);
}

static void add_record(const struct model_offset *o, int64_t offset, const char *purpose,
                       char out[TEXT_MAX])
{
    advice_add(out, "; %s: barnabas topic consume --from %lld --to %lld %s:%d", purpose,
               (long long)offset, (long long)offset, ADVICE_NAME(o->topic), (int)o->partition);
}

/* Advises reading the records at which the partition waits, and skipping a bad one. */
static void add_next_record(const struct subject *s, char out[TEXT_MAX])
{
    const struct model_offset *o = s->offset;
    bool has_commit = model_known(o->committed);
    int64_t next = has_commit ? model_position(o) : o->log_start_offset;
    if (!model_known(next)) {
        return;
    }
    if (!group_type_of(s->group)->has_share_state) {
        /* A consumer commits whole batches, so the bad record may come after the next one. */
        advice_add(out,
                   "; see its next records: barnabas topic consume --from %lld --limit 100 %s:%d",
                   (long long)next, ADVICE_NAME(o->topic), (int)o->partition);
        advice_add(out, "; if one is bad: barnabas group skip %s %s:%d OFFSET",
                   ADVICE_NAME(s->group->group), ADVICE_NAME_AFTER(s->group->group, o->topic),
                   (int)o->partition);
        return;
    }
    if (o->deliveries != NULL && model_known(o->deliveries->oldest_offset)) {
        add_record(o, o->deliveries->oldest_offset, "see its oldest unfinished record", out);
        return;
    }
    /* Kafka's APIs do not say which of a share group's records are finished. */
    int64_t first = has_commit ? MAX(o->committed, o->log_start_offset) : next;
    advice_add(out, "; %s: barnabas topic consume --from %lld --to %lld %s:%d",
               first < next ? "its oldest unfinished record is among these"
               : has_commit ? "see its next record"
                            : "see the first record",
               (long long)first, (long long)next, ADVICE_NAME(o->topic), (int)o->partition);
}

static void explain_stall(const struct subject *s, struct group_explanation *out)
{
    const struct model_offset *o = s->offset;
    const struct state_restore *restore = s->group->restore;
    explain_position(s, out);
    if (o->is_restoring && restore != NULL && restore->is_stuck) {
        text_add(out->evidence, ", and restoring its state has not advanced for %s",
                 TEXT_AGE(s->group->members_read_ms - restore->advanced_ms));
        add_member(s, ", member ", out->evidence);
        text_add(out->remedy, "check that instance's log and state directory, and the changelogs");
        advice_add(out->remedy, "; see: barnabas group describe --tasks %s",
                   ADVICE_NAME(s->group->group));
        return;
    }
    if (s->group->waiting_ms > 0) {
        text_add(out->evidence, ", no progress for %s", TEXT_AGE(s->group->waiting_ms));
    }
    if (s->trigger != NULL) {
        text_add(out->evidence, ", and its consumers keep restarting");
        text_add(out->remedy, "check the consumers' logs for crashes");
        add_next_record(s, out->remedy);
        return;
    }
    add_member(s, ", member ", out->evidence);
    text_add(out->remedy, "%s", group_type_of(s->group)->stall_remedy);
    if (s->member != NULL && s->member->instance_id != NULL) {
        text_add(out->remedy, ", and whether this static member is running");
    }
    add_next_record(s, out->remedy);
}

static char *format_jump_time(const struct subject *s, char out[TEXT_MAX])
{
    return time_format_near(s->offset->jump->at_ms, s->group->offsets_read_ms, out);
}

static void explain_jump(const struct subject *s, struct group_explanation *out)
{
    const struct model_offset *o = s->offset;
    int others = s->diagnosis->count - 1;
    add_member(s, "", out->evidence);
    text_add(out->evidence,
             " went back to offset %s of %s-%d at %s without committing; position %s, committed %s",
             TEXT_NUMBER(o->jump->to_offset), o->topic, (int)o->partition,
             format_jump_time(s, TEXT_BUFFER), TEXT_NUMBER(o->jump->position),
             TEXT_NUMBER(o->committed));
    if (others > 0) {
        text_add(out->evidence, ", and %s more partition%s", TEXT_COUNT(others),
                 text_plural(others));
    }
}

static void explain_transaction(const struct subject *s, struct group_explanation *out)
{
    const struct model_backlog *b = model_backlog_of(s->offset);
    const char *name = b->transactional_id != NULL
                           ? ADVICE_NAME(b->transactional_id)
                           : TEXT_FORMAT("producer:%lld", (long long)b->producer_id);
    group_diagnosis_add_transaction(s->offset, out->what);
    explain_position(s, out);
    if (b->hanging) {
        text_format(out->remedy, "it is hanging, so it must be aborted");
        advice_propose(&out->action, out->remedy, ADVICE_ABORT_HANGING, "",
                       TEXT_FORMAT("barnabas transaction abort %s", name));
    } else if (b->transactional_id != NULL) {
        advice_add(out->remedy, "; if the producer is gone: barnabas transaction abort %s", name);
    }
}

static void explain_outage(const struct subject *s, struct group_explanation *out)
{
    if (s->offset != NULL) {
        text_add(out->evidence, "it cannot read %s-%d", s->offset->topic,
                 (int)s->offset->partition);
    } else {
        text_add(out->evidence, "it cannot commit");
    }
}

static void explain_loop(const struct subject *s, struct group_explanation *out)
{
    const struct group_diagnosis *d = s->diagnosis;
    const struct rebalance_trigger *t = s->trigger;
    if (t->member_id[0] == '\0') { /* A new coordinator has read the departure from the log. */
        text_add(out->evidence, "a consumer");
    } else {
        add_client(t->client_id, t->host, out->evidence);
    }
    switch (d->loop) {
    case LOOP_POLL_TIMEOUT:
        text_add(out->evidence, " exceeded max.poll.interval.ms");
        if (t->rebalance_timeout_ms > 0) {
            text_add(out->evidence, " (%s)", TEXT_AGE(t->rebalance_timeout_ms));
        }
        text_add(out->remedy,
                 "raise the consumer's max.poll.interval.ms, or process fewer records per poll");
        break;
    case LOOP_SHORT_MEMBERSHIP:
        text_add(out->evidence, " left %s after it joined", TEXT_AGE(t->at_ms - t->joined_ms));
        add_reason(t, out->evidence);
        text_add(out->remedy, "check that consumer's log for crashes and timeouts");
        break;
    case LOOP_REJOIN:
        text_add(out->evidence, " asked for a rebalance");
        add_reason(t, out->evidence);
        text_add(out->remedy, "check why that consumer rejoins or changes its subscription");
        break;
    }
    if (d->count > 1) {
        text_add(out->evidence, ", the last of %d such events in %s", d->count,
                 TEXT_AGE(d->duration_ms));
    } else {
        text_add(out->evidence, " %s ago, and has not returned", TEXT_AGE(d->duration_ms));
    }
    if (s->offset != NULL && s->offset->progress == MODEL_STALLED && d->loop != LOOP_REJOIN) {
        add_next_record(s, out->remedy);
    }
}

static void explain_wait(const struct subject *s, struct group_explanation *out)
{
    const struct group_diagnosis *d = s->diagnosis;
    text_add(out->evidence, "its rebalance has waited %s", TEXT_AGE(d->duration_ms));
    add_member(s, " for ", out->evidence);
    if (d->count > 1) {
        text_add(out->evidence, " and %s more", TEXT_COUNT(d->count - 1));
    }
    if (s->member == NULL) {
        text_add(out->evidence, " for a member that Kafka's APIs do not name");
        text_add(out->remedy, "find the consumer that has stopped polling, and restart it");
        return;
    }
    text_add(out->remedy, "check why that consumer has stopped polling");
    /* If it is removed, Java's KIP-848 consumer rejoins in the background, and takes partitions. */
    if (group_type_of(s->group)->has_epochs) {
        text_add(out->remedy, ", and restart it");
    } else {
        const char *member = ADVICE_NAME_AFTER(s->group->group, s->member->member_id);
        advice_add(out->remedy, "; to continue without it: barnabas group remove-member %s %s",
                   ADVICE_NAME(s->group->group), member);
    }
}

static void explain_obstacle(const struct subject *s, struct group_explanation *out)
{
    group_obstacle_describe(s->group->obstacle, out->evidence);
    text_add(out->remedy, "%s", group_obstacle_remedy(s->group->obstacle));
}

static void explain_refusal(const struct subject *s, struct group_explanation *out)
{
    const struct group_activity *a = group_activity_of(s->group);
    text_add(out->what, " %s", a->refused_commit ? "offsets" : "member metadata");
    if (a->refused_error != KAFKA_MESSAGE_TOO_LARGE) {
        text_add(out->evidence, "the write to __consumer_offsets failed with %s",
                 kafka_error_name(a->refused_error));
        text_add(out->remedy, "see the log of its coordinator, broker %d",
                 (int)s->group->coordinator);
        return;
    }
    /* The new limit leaves room for more members. */
    int64_t limit = (MIN(a->refused_bytes, INT32_MAX / 4) * 2 / MIB + 1) * MIB;
    text_add(out->evidence, "%s exceeds max.message.bytes of __consumer_offsets",
             TEXT_SIZE(a->refused_bytes));
    advice_propose(&out->action, out->remedy, ADVICE_ALTER_CONFIG, "raise it",
                   TEXT_FORMAT("barnabas topic alter __consumer_offsets max.message.bytes=%lld",
                               (long long)limit));
}

static void explain_deletion(const struct subject *s, struct group_explanation *out)
{
    explain_position(s, out);
    add_reset(s, "to read all that remains", "earliest", out->remedy);
}

static void explain_beyond_end(const struct subject *s, struct group_explanation *out)
{
    explain_position(s, out);
    add_reset(s, "to continue at the end", "latest", out->remedy);
}

/* Returns the event that the group's cause counts, or DELIVERY_EVENTS if it has another cause. */
static enum delivery_event failure_of(const struct model_group *g)
{
    enum group_cause cause = group_diagnosis_of(g)->cause;
    return cause == GROUP_CAUSE_DISCARDS_RECORDS  ? DELIVERY_DISCARDED
           : cause == GROUP_CAUSE_REJECTS_RECORDS ? DELIVERY_REJECTED
           : cause == GROUP_CAUSE_LOCKS_EXPIRE    ? DELIVERY_EXPIRED
                                                  : DELIVERY_EVENTS;
}

bool group_diagnosis_has_failures(const struct model_group *g, const struct model_offset *o)
{
    enum delivery_event event = failure_of(g);
    return event != DELIVERY_EVENTS && o->deliveries != NULL && o->deliveries->recent[event] > 0;
}

static int64_t failure_span_ms(const struct model_deliveries *d, enum delivery_event event)
{
    return MAX(d->last_ms[event] - d->recent_since_ms, 1000);
}

static char *format_failure_rate(const struct model_deliveries *d, enum delivery_event event,
                                 char out[TEXT_MAX])
{
    double rate_milli = (double)d->recent[event] * 1e6 / (double)failure_span_ms(d, event);
    bool is_slow = rate_milli < 1000;
    return text_format(out, "%s/%s", TEXT_RATE(model_from_double(rate_milli * (is_slow ? 60 : 1))),
                       is_slow ? "min" : "s");
}

/* Appends a phrase such as "412 of 420 records in 40s (10/s)". */
static void add_failures(const struct subject *s, const struct model_deliveries *d, int64_t of,
                         const char *noun, char out[TEXT_MAX])
{
    enum delivery_event event = failure_of(s->group);
    ASSERT(event != DELIVERY_EVENTS);
    int64_t age_ms = s->group->offsets_read_ms - d->last_ms[event];
    text_add(out, "%s of %s %s in %s (%s)", TEXT_COUNT(d->recent[event]), TEXT_COUNT(of), noun,
             TEXT_AGE(failure_span_ms(d, event)), format_failure_rate(d, event, TEXT_BUFFER));
    if (age_ms >= DELIVERY_PERIOD_MS) {
        text_add(out, ", until %s ago,", TEXT_AGE(age_ms));
    }
}

static void add_destination(const struct model_deliveries *d, char out[TEXT_MAX])
{
    text_add(out, "; %s",
             d->has_dead_letters ? "a dead-letter topic is configured for them"
                                 : "it has no dead-letter topic");
}

static const char lock_remedy[] = "lower the workers' max.poll.records, make them renew their "
                                  "locks, or raise the group's share.record.lock.duration.ms";

static void explain_discards(const struct subject *s, struct group_explanation *out)
{
    struct group_deliveries all = deliveries_of_group(s->group);
    const struct model_deliveries *d = &all.sum;
    const int64_t *recent = d->recent;
    add_failures(s, d, deliveries_recently_finished(d), "records", out->evidence);
    text_add(out->evidence, " reached the limit of %d deliveries, because ", (int)d->count_limit);
    if (recent[DELIVERY_EXPIRED] > MAX(recent[DELIVERY_RELEASED], recent[DELIVERY_ABANDONED])) {
        text_add(out->evidence, "their locks expired after %s", TEXT_AGE(d->lock_ms));
        text_add(out->remedy, "%s", lock_remedy);
    } else if (recent[DELIVERY_ABANDONED] > recent[DELIVERY_RELEASED]) {
        text_add(out->evidence, "workers disconnected while holding them");
        text_add(out->remedy, "check the workers' logs for crashes");
    } else {
        text_add(out->evidence, "workers released them");
        text_add(out->remedy, "find the error in the workers' logs, and stop them if it lasts");
    }
    add_destination(d, out->evidence);
    if (all.discarded_in != NULL) {
        add_record(all.discarded_in, d->discarded_offset, "see the last one", out->remedy);
    }
}

static void explain_rejections(const struct subject *s, struct group_explanation *out)
{
    struct model_deliveries d = deliveries_of_group(s->group).sum;
    add_failures(s, &d, deliveries_recently_finished(&d), "records", out->evidence);
    text_add(out->evidence, " were rejected by its workers");
    add_destination(&d, out->evidence);
}

static void explain_expired_locks(const struct subject *s, struct group_explanation *out)
{
    struct model_deliveries d = deliveries_of_group(s->group).sum;
    add_failures(s, &d, deliveries_recently_ended(&d), "deliveries", out->evidence);
    text_add(
        out->evidence,
        " outlasted the lock of %s, so a record is processed up to %d times and then discarded",
        TEXT_AGE(d.lock_ms), (int)d.count_limit);
}

/* clang-format off */
static const struct {
    const char *name;
    const char *predicate; /* Completes "group NAME ...". */
    /* Adds the evidence, and completes the other texts. */
    void (*explain)(const struct subject *s, struct group_explanation *out);
    const char *remedy; /* Its fixed start, or NULL. */
} causes[GROUP_CAUSE_COUNT] = {
    [GROUP_CAUSE_IDLE] = {"idle", "is idle", explain_absence, NULL},
    [GROUP_CAUSE_MIRRORED] = {"mirrored", "is mirrored", explain_mirror, NULL},
    [GROUP_CAUSE_NO_MEMBER] = {"no member", "has lag but no assigned member",
        explain_no_member, NULL},
    [GROUP_CAUSE_RESTORING] = {"restoring", "is restoring its state", explain_restore, NULL},
    [GROUP_CAUSE_CATCHING_UP] = {"catching up", "is catching up", explain_catching_up, NULL},
    [GROUP_CAUSE_REWOUND] = {"rewound", "was rewound", explain_position,
        "expect records to be processed again"},
    [GROUP_CAUSE_MAY_BE_STUCK] = {"may be stuck", "may be stalled", explain_suspicion, NULL},
    [GROUP_CAUSE_UNASSIGNED] = {"unassigned", "has lag but no assigned member", explain_position,
        "check the members' subscriptions and their rights on the topic"},
    [GROUP_CAUSE_MEMBERS_LEFT] = {"members left", "has lost its consumers",
        explain_absence, NULL},
    [GROUP_CAUSE_FALLS_BEHIND] = {"falls behind", "is falling behind", explain_position,
        "speed up the processing of that partition"},
    [GROUP_CAUSE_SLOW_CONSUMERS] = {"slow consumers", "has slow consumers", explain_capacity,
        "speed up their processing; a further consumer would not relieve them"},
    [GROUP_CAUSE_TOO_FEW_CONSUMERS] = {"too few consumers", "has too few consumers",
        explain_capacity, NULL},
    [GROUP_CAUSE_UNEVEN_ASSIGNMENT] = {"uneven assignment", "has an uneven assignment",
        explain_assignment, "give all members the same topics, and a sticky or uniform assignor"},
    [GROUP_CAUSE_HOT_PARTITION] = {"hot partition", "has a hot partition", explain_hot_partition,
        "make the producers spread these records, because only one member can read a partition"},
    [GROUP_CAUSE_SLOW_MEMBER] = {"slow member", "has a slow member", explain_slow_member,
        "check that consumer and its host, or replace it"},
    [GROUP_CAUSE_JUMPED_BACK] = {"jumped back", "jumped back", explain_jump,
        "it processes old records again; unless that is intended, find out why it seeks"},
    [GROUP_CAUSE_STUCK] = {"stuck", "is stalled", explain_stall, NULL},
    [GROUP_CAUSE_LOCKS_EXPIRE] = {"locks expire", "lets its locks expire", explain_expired_locks,
        lock_remedy},
    [GROUP_CAUSE_OPEN_TRANSACTION] = {"open transaction", "is blocked by open transaction",
        explain_transaction,
        "make the producer commit or abort, or wait for transaction.timeout.ms"},
    [GROUP_CAUSE_UNAVAILABLE] = {"partition unavailable", "is blocked by an outage", explain_outage,
        "restore the partitions that it consumes or commits to; see: barnabas cluster check"},
    [GROUP_CAUSE_KEEPS_REBALANCING] = {"keeps rebalancing", "keeps rebalancing",
        explain_loop, NULL},
    [GROUP_CAUSE_AWAITS_MEMBER] = {"awaits member", "waits for a member", explain_wait, NULL},
    [GROUP_CAUSE_NOT_READY] = {"not ready", "is not ready", explain_obstacle, NULL},
    [GROUP_CAUSE_WRITE_REFUSED] = {"write refused", "cannot store its", explain_refusal, NULL},
    [GROUP_CAUSE_RECORDS_DELETED] = {"below log start", "lost unread records to deletion",
        explain_deletion, "auto.offset.reset applies"},
    [GROUP_CAUSE_REJECTS_RECORDS] = {"rejects records", "rejects most records", explain_rejections,
        "check the workers' logs, and whether the producers have changed the records' format"},
    [GROUP_CAUSE_DISCARDS_RECORDS] = {"discards records", "discards records", explain_discards,
        NULL},
    [GROUP_CAUSE_BEYOND_END] = {"beyond end", "has committed beyond the log end",
        explain_beyond_end, "check for data loss"},
};
/* clang-format on */

const char *group_diagnosis_name(enum group_cause cause)
{
    return causes[cause].name;
}

static void name_manager(const struct subject *s, struct group_explanation *out)
{
    enum group_cause cause = s->diagnosis->cause;
    char *evidence = TEXT_FORMAT("%s", out->evidence);
    text_format(out->evidence, "%s %s%s%s", s->group->manager->kind, s->group->manager_name,
                evidence[0] != '\0' ? ", " : "", evidence);
    if (cause != GROUP_CAUSE_UNAVAILABLE && cause != GROUP_CAUSE_OPEN_TRANSACTION &&
        cause != GROUP_CAUSE_WRITE_REFUSED) {
        out->remedy[0] = '\0';
        s->group->manager->advise(s->group, out->remedy);
    }
}

void group_diagnosis_disable_commands(char text[TEXT_MAX])
{
    for (char *at = text; (at = strstr(at, "barnabas ")) != NULL; at++) {
        if (at == text || at[-1] == '`' || (at > text + 1 && at[-2] == ':')) {
            at[strlen("barnabas")] = '?';
        }
    }
}

/* Begins the evidence of a cause that concerns the whole group. */
static void add_symptom(const struct subject *s, char out[TEXT_MAX])
{
    const struct model_offset *o = s->offset;
    int others = s->diagnosis->symptom_count - 1;
    text_add(out, "%s-%d ", o->topic, (int)o->partition);
    if (o->progress == MODEL_BELOW_START) {
        text_add(out, "has lost the unread offsets %s to %s", TEXT_NUMBER(o->committed),
                 TEXT_NUMBER(o->log_start_offset - 1));
    } else if (o->progress == MODEL_FALLS_BEHIND) {
        text_add(out, "falls behind, lag %s", TEXT_COUNT(o->lag));
    } else if (model_known(o->committed)) {
        text_add(out, "stays at offset %s, lag %s", TEXT_NUMBER(o->committed), TEXT_COUNT(o->lag));
    } else {
        text_add(out, "has no commit");
    }
    if (others > 0) {
        text_add(out, ", like %s more partition%s", TEXT_COUNT(others), text_plural(others));
    }
    text_add(out, "; ");
}

void group_diagnosis_explain(const struct model_group *g, struct group_explanation *out)
{
    const struct subject s = subject_of(g);
    const struct group_diagnosis *d = s.diagnosis;
    ASSERT(d->cause != GROUP_CAUSE_NONE);
    text_format(out->what, "group %s %s", g->group, causes[d->cause].predicate);
    text_format(out->remedy, "%s", text_or(causes[d->cause].remedy, ""));
    out->evidence[0] = '\0';
    out->action = (struct advice_action){0};
    if (d->symptom_count > 0) {
        add_symptom(&s, out->evidence);
    }
    causes[d->cause].explain(&s, out);
    if (model_known(d->deletion_in_ms) && d->deletion_in_ms < NOTABLE_DELETION_MS) {
        text_add(out->evidence, "%sretention can delete unread records %s",
                 out->evidence[0] != '\0' ? ", and " : "",
                 d->deletion_in_ms == 0 ? "now"
                                        : TEXT_FORMAT("in %s", TEXT_AGE(d->deletion_in_ms)));
    }
    if (g->manager != NULL) {
        name_manager(&s, out);
    }
    group_diagnosis_disable_commands(out->what);
    group_diagnosis_disable_commands(out->evidence);
}

bool group_diagnosis_abridge(const struct model_group *g, char out[TEXT_MAX])
{
    enum delivery_event event = failure_of(g);
    if (event != DELIVERY_EVENTS) {
        struct model_deliveries d = deliveries_of_group(g).sum;
        int64_t age_ms = g->offsets_read_ms - d.last_ms[event];
        if (age_ms >= DELIVERY_PERIOD_MS) {
            text_format(out, "%s, %s ago", TEXT_COUNT(d.recent[event]), TEXT_AGE(age_ms));
        } else {
            format_failure_rate(&d, event, out);
        }
        return true;
    }
    if (group_diagnosis_of(g)->cause == GROUP_CAUSE_RESTORING) {
        out[0] = '\0';
        add_restored_tasks(g->restore, out);
        return true;
    }
    if (group_diagnosis_of(g)->cause == GROUP_CAUSE_JUMPED_BACK) {
        const struct subject s = subject_of(g);
        text_format(out, "%s at %s", text_or(group_diagnosis_client_id(g), "a member"),
                    format_jump_time(&s, TEXT_BUFFER));
        return true;
    }
    const struct model_offset *o = group_diagnosis_offset(g);
    if (o != NULL && o->progress == MODEL_STALLED) {
        text_format(out, "%s-%d %s", o->topic, (int)o->partition,
                    model_known(o->committed) ? TEXT_FORMAT("at %s", TEXT_NUMBER(o->committed))
                                              : "has no commit");
        return true;
    }
    return false;
}
