#include "console/model/health/group_causes.h"

#include "console/base/advice.h"
#include "console/model/snapshot/draft.h"
#include "console/model/snapshot/freshness.h"
#include "console/model/snapshot/group_obstacle.h"
#include "console/model/health/group_progress.h"
#include "console/model/snapshot/group_type.h"

static const struct {
    const char *predicate; /* Completes "group NAME ...". */
    const char *remedy;    /* NULL if it depends on the group. */
} statuses[MODEL_NOT_READY + 1] = {
    [MODEL_STOPPED] = {"has lag but no assigned member", "start its consumers"},
    [MODEL_FALLS_BEHIND] = {"is falling behind", "add consumers or speed up their processing"},
    [MODEL_REWOUND] = {"was rewound", "expect records to be processed again"},
    [MODEL_STALLED] = {"is stalled", NULL},
    [MODEL_BLOCKED] = {"is blocked by open transaction",
                       "make the producer commit or abort, or wait for transaction.timeout.ms"},
    [MODEL_BELOW_START] = {"lost unread records to deletion", "auto.offset.reset applies"},
    [MODEL_BEYOND_END] = {"has committed beyond the log end", "check for data loss"},
    [MODEL_NOT_READY] = {"is not ready", NULL},
};

/* If no coordinator lists the transaction, only its producer id is known. */
static void add_transaction(const struct model_offset *o, char out[TEXT_MAX])
{
    const struct model_backlog *b = model_backlog_of(o);
    if (b->transactional_id != NULL) {
        text_add(out, " %s", b->transactional_id);
    } else if (model_known(b->producer_id)) {
        text_add(out, " of producer %lld", (long long)b->producer_id);
    }
}

const char *model_offset_status(const struct model_offset *o, char out[TEXT_MAX])
{
    if (o->progress == MODEL_PROGRESS_UNKNOWN) {
        return NULL;
    }
    text_format(out, "%s", model_progress_name(o->progress));
    if (o->progress == MODEL_BLOCKED) {
        text_add(out, " by txn");
        add_transaction(o, out);
    }
    return out;
}

const struct model_offset *model_worst_offset(const struct model_group *g, int *count)
{
    const struct model_offset *worst = NULL;
    *count = 0;
    FOR_EACH(o, g->offsets, g->offset_count) {
        if (o->progress == g->progress) {
            worst = worst == NULL || o->lag > worst->lag ? o : worst;
            ++*count;
        }
    }
    return worst;
}

const char *model_group_status(const struct model *m, const struct model_group *g,
                               char out[TEXT_MAX])
{
    int count;
    const struct model_offset *worst = model_worst_offset(g, &count);
    struct model_offset shown = worst != NULL ? *worst : model_offset_of("", 0);
    shown.progress = model_current_progress(m, g);
    out[0] = '\0';
    if (g->in_outage && shown.progress <= MODEL_STALLED) {
        text_add(out, "blocked by outage");
    } else if (shown.progress == MODEL_NOT_READY) {
        text_add(out, "%s", group_obstacle_name(g->obstacle));
    } else if (model_offset_status(&shown, out) == NULL && g->waiting_ms >= GROUP_MIN_OBSERVED_MS &&
               !model_sample_is_stale(m, g->offsets_read_ms)) {
        text_add(out, "no commit for %s", TEXT_AGE(g->waiting_ms));
    }
    if (g->muted) {
        char *status = TEXT_FORMAT("%s", out);
        text_format(out, "muted%s%s", status[0] == '\0' ? "" : ": ", status);
    }
    return out[0] == '\0' ? NULL : out;
}

/* Returns the partition with the oldest unread record among those without a status. */
static const struct model_offset *oldest_backlog(const struct model_group *g)
{
    const struct model_offset *oldest = NULL;
    FOR_EACH(o, g->offsets, g->offset_count) {
        if (o->progress == MODEL_PROGRESS_UNKNOWN &&
            (oldest == NULL || o->lag_ms > oldest->lag_ms)) {
            oldest = o;
        }
    }
    return oldest;
}

static void describe_suspicion(const struct model_group *g, const struct model_offset *o,
                               struct model_cause *out)
{
    *out = (struct model_cause){
        .reason = MODEL_REASON_GROUP_BEHIND, .severity = MODEL_HEALTH_OK, .group = g->group};
    text_add(out->what, "group %s may be stalled", g->group);
    cause_add_partition(out, o->topic, o->partition);
    text_add(out->symptoms, "no commit for %s", TEXT_AGE(g->waiting_ms));
    text_add(out->symptoms, ", and the next record of %s-%d is %s old", o->topic, (int)o->partition,
             TEXT_AGE(o->lag_ms));
    advice_add(out->remedy, "to observe it for longer, run: barnabas group check %s",
               ADVICE_NAME(g->group));
}

static void add_reset(const struct model_group *g, const struct model_offset *o,
                      const char *purpose, const char *to, char out[TEXT_MAX])
{
    /* A second "--" would be an argument. */
    const char *topic = ADVICE_NAME(o->topic);
    topic += g->group[0] == '-' && o->topic[0] == '-' ? strlen("-- ") : 0;
    advice_add(out, "; to %s, %srun: barnabas group reset %s %s %s:%d", purpose,
               g->member_count > 0 ? "stop the consumers and " : "", ADVICE_NAME(g->group), to,
               topic, (int)o->partition);
}

/* Completes a remedy with the commands for `o`, the group's worst partition. */
static void add_commands(const struct model_group *g, const struct model_offset *o,
                         char out[TEXT_MAX])
{
    const struct model_backlog *b = model_backlog_of(o);
    /* Without a commit, the consumer may have started at the end, and a reset would rewind it. */
    bool has_commit = model_known(o->committed);
    int64_t next = has_commit ? model_position(o) : o->log_start_offset;
    if (g->progress == MODEL_STALLED && model_known(next)) {
        advice_add(out, "; see %s record: barnabas topic consume --from %lld --to %lld %s:%d",
                   has_commit ? "its next" : "the first", (long long)next, (long long)next,
                   ADVICE_NAME(o->topic), (int)o->partition);
        /* The offset is absolute, so that repeating the command skips no more. A reset of a share
         * group would discard its acknowledgements. */
        if (!group_type_of(g)->has_share_state) {
            add_reset(g, o, has_commit ? "skip it" : "read all records after it",
                      TEXT_NUMBER(model_sum(next, 1)), out);
        }
    } else if (g->progress == MODEL_BELOW_START) {
        add_reset(g, o, "read all that remains", "earliest", out);
    } else if (g->progress == MODEL_BEYOND_END) {
        add_reset(g, o, "continue at the end", "latest", out);
    } else if (g->progress == MODEL_STOPPED) {
        advice_add(out, "; if it is retired: barnabas group mute %s", ADVICE_NAME(g->group));
    } else if (g->progress == MODEL_BLOCKED && b->hanging) {
        advice_add(out, ": barnabas transaction abort %s",
                   b->transactional_id != NULL
                       ? ADVICE_NAME(b->transactional_id)
                       : TEXT_FORMAT("producer:%lld", (long long)b->producer_id));
    }
}

static bool describe_group_problem(const struct model_group *g, struct model_cause *out)
{
    int count;
    const struct model_offset *o = model_worst_offset(g, &count);
    const struct model_offset *suspect = g->may_be_stalled ? oldest_backlog(g) : NULL;
    if (g->in_outage && g->progress <= MODEL_STALLED) {
        *out = (struct model_cause){
            .reason = MODEL_REASON_GROUP_OUTAGE, .severity = MODEL_HEALTH_OK, .group = g->group};
        text_add(out->what, "group %s is blocked by an outage", g->group);
        text_add(
            out->remedy,
            "restore the partitions that it consumes or commits to; see: barnabas cluster check");
        return true;
    }
    if (g->progress == MODEL_NOT_READY) {
        *out = (struct model_cause){
            .reason = MODEL_REASON_GROUP_BEHIND, .severity = MODEL_HEALTH_OK, .group = g->group};
        text_add(out->what, "group %s %s", g->group, statuses[g->progress].predicate);
        group_obstacle_describe(g->obstacle, out->symptoms);
        cause_add_object(out, CAUSE_TOPIC, g->obstacle->topic, 0);
        text_add(out->remedy, "%s", group_obstacle_remedy(g->obstacle));
        return true;
    }
    if (suspect != NULL) {
        describe_suspicion(g, suspect, out);
        return true;
    }
    if (g->progress <= MODEL_KEEPS_UP || o == NULL) {
        return false;
    }
    *out = (struct model_cause){
        .reason = MODEL_REASON_GROUP_BEHIND, .severity = MODEL_HEALTH_OK, .group = g->group};
    text_add(out->what, "group %s %s", g->group, statuses[g->progress].predicate);
    if (g->progress == MODEL_BLOCKED) {
        add_transaction(o, out->what);
    }
    text_add(out->symptoms, "%s-%d ", o->topic, (int)o->partition);
    cause_add_partition(out, o->topic, o->partition);
    if (o->committed == MODEL_NONE) {
        text_add(out->symptoms, "has no commit");
    } else {
        text_add(out->symptoms, "at offset %s", TEXT_NUMBER(o->committed));
    }
    if (g->progress == MODEL_BEYOND_END || o->committed == MODEL_NONE) {
        text_add(out->symptoms, ", log end %s", TEXT_NUMBER(o->end_offset));
    } else if (g->progress == MODEL_BELOW_START) {
        text_add(out->symptoms, ", log start %s", TEXT_NUMBER(o->log_start_offset));
    } else {
        text_add(out->symptoms, ", lag %s", TEXT_COUNT(o->lag));
    }
    if (count > 1) {
        text_add(out->symptoms, ", and %s more partition%s", TEXT_COUNT(count - 1),
                 count == 2 ? "" : "s");
    }
    if (g->progress == MODEL_STALLED && g->waiting_ms > 0) {
        text_add(out->symptoms, ", no progress for %s", TEXT_AGE(g->waiting_ms));
    }
    text_add(out->remedy, "%s",
             g->progress == MODEL_BLOCKED && model_backlog_of(o)->hanging
                 ? "it is hanging, so it must be aborted"
             : g->progress == MODEL_STALLED ? group_type_of(g)->stall_remedy
                                            : statuses[g->progress].remedy);
    add_commands(g, o, out->remedy);
    return true;
}

bool model_group_cause(const struct model_group *g, struct model_cause *out)
{
    bool has_problem = describe_group_problem(g, out);
    if (has_problem && g->connector != NULL) {
        char *symptoms = TEXT_FORMAT("%s", out->symptoms);
        text_format(out->symptoms, "connector %s%s%s", g->connector,
                    symptoms[0] != '\0' ? ", " : "", symptoms);
        /* The advice for consumers does not apply to tasks, which the workers start and stop. */
        if (!g->in_outage && g->progress != MODEL_BLOCKED) {
            text_format(out->remedy, "%s",
                        g->member_count == 0
                            ? "if its tasks show RUNNING, their worker may be down; "
                            : "");
            advice_add(out->remedy, "see: barnabas connector describe %s",
                       ADVICE_NAME(g->connector));
        }
    }
    return has_problem;
}

/* A group without consumers is reported only while its lag grows. */
bool group_is_behind(const struct model_group *g)
{
    if (g->muted || (g->in_outage && g->progress <= MODEL_STALLED)) {
        return false;
    }
    if (g->progress == MODEL_STOPPED) {
        return g->lag_trend == MODEL_GROWING;
    }
    return g->may_be_stalled || (g->progress > MODEL_STOPPED &&
                                 (g->progress != MODEL_BELOW_START || g->member_count > 0));
}

int model_group_causes(const struct model *m, const struct model_reason *r, struct model_cause *out)
{
    int count = 0;
    for (int i = 0; i < m->group_count && count < MODEL_MAX_GROUP_CAUSES; i++) {
        const struct model_group *g = &m->groups[i];
        struct model_cause *c = &out[count];
        if (group_is_behind(g) && model_group_cause(g, c)) {
            c->since_ms = r->count == 1 ? r->since_ms : 0;
            if (model_sample_is_stale(m, g->offsets_read_ms)) {
                text_add(c->symptoms, " (%s ago)", TEXT_AGE(model_age_ms(m, g->offsets_read_ms)));
            }
            count++;
        }
    }
    if (r->count > count) {
        struct model_cause *c = &out[count];
        *c =
            (struct model_cause){.reason = r->id, .severity = r->severity, .since_ms = r->since_ms};
        text_add(c->what, "other groups with problems: %s", TEXT_COUNT(r->count - count));
        text_add(c->remedy, "%s", r->advice);
        count++;
    }
    return count;
}

const struct model_offset *model_blocked_offset(const struct model *m,
                                                const struct model_partition *p)
{
    bool open = model_known(p->stable_offset) && p->stable_offset < p->high_watermark;
    for (int i = 0; open && i < m->group_count; i++) {
        const struct model_group *g = &m->groups[i];
        const struct model_offset *o =
            g->progress < MODEL_BLOCKED
                ? NULL
                : model_find_offset(g, g->offset_count, p->topic->name, p->partition);
        if (o != NULL && o->progress == MODEL_BLOCKED && o->stable_offset == p->stable_offset) {
            return o;
        }
    }
    return NULL;
}
