/* The verdict on a cluster, and its reasons.
 *
 * Each reason is a question to one thing of the cluster; what it counts, and what a screen shows
 * behind it, are the things that say yes. */
#include <stdio.h>
#include <string.h>

#include "common/base/assert.h"
#include "console/model/model.h"

enum {
    SILENT_MS = 10000, /* a voter that has not fetched for so long is no help to the quorum */
    FULL_PERCENT = 90
};

static const struct {
    const char *name;
    enum model_verdict severity;
    const char *what;
    const char *cause;
    const char *advice;
} table[MODEL_REASON_COUNT] = {
    [MODEL_REASON_NONE] = {"", MODEL_VERDICT_OK, "", "", ""},
    [MODEL_REASON_NO_ANSWER] = {"", MODEL_VERDICT_CRITICAL, "no broker answers", "",
                                "start one; check the network"},
    [MODEL_REASON_OFFLINE] = {"offline", MODEL_VERDICT_CRITICAL, "partitions offline",
                              "every broker of their ISR is down", "start a broker of their ISR"},
    [MODEL_REASON_UNDER_MIN_ISR] = {"under min ISR", MODEL_VERDICT_CRITICAL,
                                    "partitions under min ISR",
                                    "followers are down or slow; acks=all is refused",
                                    "bring their followers back"},
    [MODEL_REASON_NO_QUORUM] = {"", MODEL_VERDICT_CRITICAL, "no quorum leader",
                                "too few controllers run; nothing can be changed",
                                "start controllers"},
    [MODEL_REASON_DIR_FAILED] = {"failed", MODEL_VERDICT_WARNING, "log dirs failed",
                                 "a disk is broken, or full", "see the broker's log"},
    [MODEL_REASON_MISSING] = {"missing", MODEL_VERDICT_WARNING, "brokers missing",
                              "replicas are placed on them, and they are not there", "start them"},
    [MODEL_REASON_FENCED] = {"fenced", MODEL_VERDICT_WARNING, "brokers fenced",
                             "their heartbeats do not come", "start them, or see their logs"},
    [MODEL_REASON_SILENT] = {"silent", MODEL_VERDICT_WARNING, "brokers silent",
                             "they are listed, and do not answer this console",
                             "start them; check the network"},
    [MODEL_REASON_AT_MIN_ISR] = {"at min ISR", MODEL_VERDICT_WARNING, "partitions at min ISR",
                                 "one replica more lost, and acks=all is refused",
                                 "stop no broker now"},
    [MODEL_REASON_OUT_OF_SYNC] = {"out of sync", MODEL_VERDICT_WARNING, "partitions out of sync",
                                  "a follower is down, or slower than its leader",
                                  "see if its lag shrinks"},
    [MODEL_REASON_VOTER_SILENT] = {"silent", MODEL_VERDICT_WARNING, "quorum voters silent",
                                   "they are down or stuck; one more may leave no majority",
                                   "start these controllers"},
    [MODEL_REASON_VOTER_BEHIND] = {"behind", MODEL_VERDICT_WARNING, "quorum voters behind",
                                   "a slow disk or network", "see their disks"},
    [MODEL_REASON_DIR_FULL] = {"nearly full", MODEL_VERDICT_WARNING, "disks nearly full",
                               "over 90% of a volume is used; nobody writes to a full one",
                               "make room, or move replicas"},
    [MODEL_REASON_GROUP_BEHIND] = {"falling behind", MODEL_VERDICT_OK, "groups falling behind",
                                   "consumers hang, or are slower than producers",
                                   "see in which partitions"},
    [MODEL_REASON_NOT_PREFERRED] = {"moved", MODEL_VERDICT_OK, "leaders not preferred",
                                    "they moved when a broker was down", "e elects the preferred"},
    [MODEL_REASON_THROTTLED] = {"throttled", MODEL_VERDICT_OK, "topics throttled",
                                "a bound on copying is set; it holds up followers, too",
                                ":throttle off, after a move"},
    [MODEL_REASON_MOVING] = {"moving", MODEL_VERDICT_OK, "partitions moving",
                             "replicas are on their way to other brokers", "see how far they are"},
    [MODEL_REASON_UNREAD] = {"", MODEL_VERDICT_UNKNOWN, "", "", ""},
};

const char *model_reason_name(enum model_reason_id id)
{
    ASSERT((int)id >= 0 && id < MODEL_REASON_COUNT);
    return table[id].name;
}

/* ---- questions ----------------------------------------------------------------------------------
 */

static bool is_at_min_isr(const struct model_partition *p)
{
    int64_t need = p->topic->min_insync;
    return model_under_replicated(p) && p->leader != MODEL_NO_BROKER && model_known(need) &&
           model_in_sync_count(p) == need;
}

bool model_reason_of_partition(enum model_reason_id id, const struct model_partition *p)
{
    switch ((int)id) {
    case MODEL_REASON_OFFLINE:
        return model_partition_fault(p) == MODEL_OFFLINE;
    case MODEL_REASON_UNDER_MIN_ISR:
        return model_partition_fault(p) == MODEL_UNDER_MIN_ISR;
    case MODEL_REASON_AT_MIN_ISR:
        return is_at_min_isr(p);
    case MODEL_REASON_OUT_OF_SYNC:
        return model_under_replicated(p);
    case MODEL_REASON_NOT_PREFERRED:
        /* Who is down, or not in sync yet, cannot be elected. */
        return p->leader != MODEL_NO_BROKER && !model_leader_is_preferred(p) &&
               p->replica_count > 0 && p->replicas[0].in_sync;
    case MODEL_REASON_MOVING:
        return model_is_moving(p);
    default:
        return id == MODEL_REASON_NONE;
    }
}

bool model_reason_of_topic(enum model_reason_id id, const struct model_topic *t)
{
    return id == MODEL_REASON_NONE || (id == MODEL_REASON_THROTTLED && t->throttled);
}

bool model_reason_of_broker(enum model_reason_id id, const struct model_broker *b)
{
    return id == MODEL_REASON_NONE || (id == MODEL_REASON_FENCED && b->fenced) ||
           (id == MODEL_REASON_MISSING && !b->alive && !b->fenced) ||
           (id == MODEL_REASON_SILENT && b->alive && b->silent_ms != 0);
}

bool model_reason_of_dir(enum model_reason_id id, const struct model_dir *d)
{
    switch ((int)id) {
    case MODEL_REASON_DIR_FAILED:
        return d->error != NULL;
    case MODEL_REASON_DIR_FULL:
        return model_dir_used_percent(d) > FULL_PERCENT;
    default:
        return id == MODEL_REASON_NONE;
    }
}

/* One that nobody reads with any more is not behind: it has stopped. */
bool model_reason_of_group(enum model_reason_id id, const struct model_group *g)
{
    return id == MODEL_REASON_NONE ||
           (id == MODEL_REASON_GROUP_BEHIND &&
            (g->progress == MODEL_FALLS_BEHIND || g->progress == MODEL_STALLED));
}

/* By the clock of the leader, who heard himself just now: ours may go otherwise. */
static int64_t quorum_now_ms(const struct model *m)
{
    for (int i = 0; i < m->quorum.node_count; i++) {
        const struct model_voter *v = &m->quorum.nodes[i];
        if (v->node == m->quorum.leader && model_known(v->last_fetch_ms)) {
            return v->last_fetch_ms;
        }
    }
    return m->parts[MODEL_QUORUM].read_ms;
}

/* One that no leader has heard as long as this console looks on has no end either. Where only the
 * times are missing, an older broker tells none. */
bool model_voter_is_heard(const struct model *m, const struct model_voter *v)
{
    if (v->node == m->quorum.leader) {
        return true;
    }
    return model_known(v->last_fetch_ms) ? quorum_now_ms(m) - v->last_fetch_ms <= SILENT_MS
                                         : model_known(v->end_offset);
}

struct model_voters model_count_voters(const struct model *m)
{
    struct model_voters n = {0, 0};
    for (int i = 0; i < m->quorum.node_count; i++) {
        const struct model_voter *v = &m->quorum.nodes[i];
        n.all += v->voter;
        n.heard += v->voter && model_voter_is_heard(m, v);
    }
    return n;
}

bool model_reason_of_voter(enum model_reason_id id, const struct model *m,
                           const struct model_voter *v)
{
    bool follows = v->voter && v->node != m->quorum.leader;
    bool silent = follows && !model_voter_is_heard(m, v);
    if (id == MODEL_REASON_VOTER_SILENT) {
        return silent;
    }
    return id == MODEL_REASON_NONE || (id == MODEL_REASON_VOTER_BEHIND && follows && !silent &&
                                       model_known(v->last_caught_ms) && v->last_caught_ms > 0 &&
                                       quorum_now_ms(m) - v->last_caught_ms > SILENT_MS);
}

/* ---- answers ------------------------------------------------------------------------------------
 */

static bool was_read(const struct model *m, enum model_part_id part)
{
    return m->parts[part].read_ms != 0;
}

/* Most are: then no question needs to be put to them. */
static bool is_well(const struct model_partition *p)
{
    for (int i = 0; i < p->replica_count; i++) {
        const struct model_replica *r = &p->replicas[i];
        if (!r->in_sync || r->adding || r->removing) {
            return false;
        }
    }
    return p->leader != MODEL_NO_BROKER && model_leader_is_preferred(p);
}

static void count_partitions(const struct model *m, int64_t counts[MODEL_REASON_COUNT])
{
    for (int i = 0; i < m->topic_count; i++) {
        counts[MODEL_REASON_THROTTLED] += m->topics[i].throttled;
        for (int j = 0; j < m->topics[i].partition_count; j++) {
            const struct model_partition *p = &m->topics[i].partitions[j];
            if (is_well(p)) {
                continue;
            }
            for (int id = MODEL_REASON_OFFLINE; id < MODEL_REASON_UNREAD; id++) {
                counts[id] += model_reason_of_partition((enum model_reason_id)id, p);
            }
        }
    }
}

static void count_all(const struct model *m, int64_t counts[MODEL_REASON_COUNT])
{
    if (was_read(m, MODEL_CLUSTER)) {
        count_partitions(m, counts);
    }
    for (int id = MODEL_REASON_OFFLINE; id < MODEL_REASON_UNREAD; id++) {
        enum model_reason_id reason = (enum model_reason_id)id;
        for (int i = 0; i < m->broker_count; i++) {
            counts[id] += model_reason_of_broker(reason, &m->brokers[i]);
            for (int j = 0; j < m->brokers[i].dir_count; j++) {
                counts[id] += model_reason_of_dir(reason, &m->brokers[i].dirs[j]);
            }
        }
        for (int i = 0; i < m->group_count; i++) {
            counts[id] += model_reason_of_group(reason, &m->groups[i]);
        }
        for (int i = 0; i < m->quorum.node_count; i++) {
            counts[id] += model_reason_of_voter(reason, m, &m->quorum.nodes[i]);
        }
    }
}

/* Who they are says more than how many. */
static void name_brokers(const struct model *m, struct model_reason *r)
{
    enum { MOST = 3 };
    int32_t ids[MOST] = {0};
    int count = 0;
    for (int i = 0; i < m->broker_count && count < MOST; i++) {
        ids[count] = m->brokers[i].id;
        count += model_reason_of_broker(r->id, &m->brokers[i]);
    }
    for (int i = 0; i < m->quorum.node_count && count < MOST; i++) {
        ids[count] = m->quorum.nodes[i].node;
        count += model_reason_of_voter(r->id, m, &m->quorum.nodes[i]);
    }
    if (count == 0 || count != r->count) { /* something else is counted, or there are too many */
        return;
    }
    const char *state = strrchr(r->what, ' ');
    int noun = (int)(state - r->what) - (count == 1); /* "brokers", "quorum voter" */
    int at = snprintf(r->named, sizeof r->named, "%.*s", noun, r->what);
    for (int i = 0; i < count; i++) {
        at += snprintf(r->named + at, sizeof r->named - (size_t)at, "%s%d", i == 0 ? " " : ", ",
                       (int)ids[i]);
    }
    snprintf(r->named + at, sizeof r->named - (size_t)at, "%s", state);
}

char *model_reason_text(const struct model_reason *r, char *out, size_t size)
{
    if (r->named[0] != '\0' || r->count == 0) {
        snprintf(out, size, "%s", r->named[0] != '\0' ? r->named : r->what);
    } else {
        snprintf(out, size, "%s: %lld", r->what, (long long)r->count);
    }
    return out;
}

static int add_unread(const struct model *m, struct model_reason *out)
{
    static const char *const unanswered[MODEL_PART_COUNT] = {
        [MODEL_CLUSTER] = "cluster not read yet",
        [MODEL_CONFIGS] = "settings not read yet",
        [MODEL_QUORUM] = "quorum not read yet"};
    int count = 0;
    for (int i = 0; i < MODEL_PART_COUNT; i++) {
        const struct model_part *p = &m->parts[i];
        bool nothing = (i == MODEL_CONFIGS && p->state == MODEL_UNREAD && m->topic_count == 0) ||
                       (i == MODEL_CLUSTER && m->unanswered_ms != 0); /* is said already */
        const char *what = p->error != NULL ? p->error : unanswered[i];
        if (p->state != MODEL_READ && !nothing && what != NULL) {
            bool refused = p->state == MODEL_REFUSED;
            out[count++] = (struct model_reason){
                .id = MODEL_REASON_UNREAD,
                .severity = MODEL_VERDICT_UNKNOWN,
                .what = what,
                .cause = refused ? "this user lacks a right" : "",
                .advice = refused ? "barnabas --help=man says which" : "",
            };
        }
    }
    return count;
}

void model_count_reasons(struct model *draft)
{
    ASSERT(!draft->frozen);
    memset(draft->counted, 0, sizeof draft->counted);
    count_all(draft, draft->counted);
}

int model_reasons(const struct model *m, struct model_reason out[MODEL_MAX_REASONS])
{
    int64_t counts[MODEL_REASON_COUNT] = {0};
    int count = 0;
    if (m->frozen) {
        memcpy(counts, m->counted, sizeof counts);
    } else {
        count_all(m, counts);
    }
    if (m->unanswered_ms != 0) {
        out[count++] = (struct model_reason){.id = MODEL_REASON_NO_ANSWER,
                                             .severity = table[MODEL_REASON_NO_ANSWER].severity,
                                             .since_ms = m->taken_ms,
                                             .what = table[MODEL_REASON_NO_ANSWER].what,
                                             .cause = m->unanswered == NULL ? "" : m->unanswered,
                                             .advice = table[MODEL_REASON_NO_ANSWER].advice};
    }
    bool no_quorum = was_read(m, MODEL_QUORUM) && m->quorum.leader == MODEL_NO_BROKER;
    for (int id = MODEL_REASON_OFFLINE; id < MODEL_REASON_UNREAD; id++) {
        if (counts[id] > 0 || (id == MODEL_REASON_NO_QUORUM && no_quorum)) {
            out[count] = (struct model_reason){.id = (enum model_reason_id)id,
                                               .severity = table[id].severity,
                                               .count = counts[id],
                                               .since_ms = m->since_ms[id],
                                               .what = table[id].what,
                                               .cause = table[id].cause,
                                               .advice = table[id].advice};
            name_brokers(m, &out[count++]);
        }
    }
    return count + add_unread(m, out + count);
}

int64_t model_now_ms(const struct model *m)
{
    return m->unanswered_ms != 0 ? m->unanswered_ms : m->taken_ms;
}

enum model_verdict model_judge(const struct model *m)
{
    struct model_reason reasons[MODEL_MAX_REASONS];
    enum model_verdict worst = MODEL_VERDICT_OK;
    if (!was_read(m, MODEL_CLUSTER)) {
        return MODEL_VERDICT_UNKNOWN;
    }
    int count = model_reasons(m, reasons);
    bool silent = false;
    for (int i = 0; i < count; i++) {
        worst = reasons[i].severity > worst ? reasons[i].severity : worst;
        silent = silent || reasons[i].id == MODEL_REASON_SILENT;
    }
    /* Without controllers nobody tells brokers who has died: they name all as they were. */
    enum model_state quorum = m->parts[MODEL_QUORUM].state;
    bool told = quorum != MODEL_FAILED && !(quorum == MODEL_UNREAD && silent);
    return worst != MODEL_VERDICT_CRITICAL && !told ? MODEL_VERDICT_UNKNOWN : worst;
}

const char *model_verdict_name(enum model_verdict v)
{
    switch (v) {
    case MODEL_VERDICT_OK:
        return "ok";
    case MODEL_VERDICT_WARNING:
        return "warning";
    case MODEL_VERDICT_CRITICAL:
        return "critical";
    case MODEL_VERDICT_UNKNOWN:
        break;
    }
    return "unknown";
}

const char *model_severity_name(enum model_verdict severity)
{
    return severity == MODEL_VERDICT_OK ? "notice" : model_verdict_name(severity);
}
