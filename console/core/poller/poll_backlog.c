/* Finds out what a group's lag consists of (struct model_backlog). A Fetch at the group's position
 * shows whether a consumable record follows and how old it is. If an open transaction follows,
 * poll_transactions.c names it.
 *
 * Each poll sends a broker at most one request, and a position is not fetched again
 * once its record is known. Failures leave the backlog unknown. */

#include "common/wire/messages/fetch.h"
#include "console/core/health/group_judge.h"
#include "console/core/health/group_progress.h"
#include "console/core/model/derive.h"
#include "console/core/poller/poller_internal.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/groups/group_activity.h"
#include "console/core/snapshot/groups/group_diagnosis.h"
#include "console/core/snapshot/storage/tiering.h"

enum { MAX_PARTITIONS = 100, MAX_FETCH_VERSION = 12, READ_COMMITTED = 1 };
enum { PARTITION_BYTES = 64 << 10, RESPONSE_BYTES = 1 << 20 };
/* An unassigned partition with more lag than this is fetched only while its group is opened. */
enum { SMALL_LAG = 1000 };
/* Records this recent are probably consumed, and wait for the next automatic commit. */
enum { RECENT_MS = 6000 };

struct selection {
    const struct model_offset *offsets[MAX_PARTITIONS];
    int count;
};

/* A request may name a partition only once, so another group's position waits for the next poll. */
static void select_offset(struct selection *s, const struct model_offset *o)
{
    bool skip =
        s->count == MAX_PARTITIONS ||
        ARRAY_ANY(offset, s->offsets, s->count,
                  (*offset)->partition == o->partition && strcmp((*offset)->topic, o->topic) == 0);
    if (!skip) {
        s->offsets[s->count++] = o;
    }
}

static bool needs_record(const struct model_offset *o, const struct model_partition *p, bool opened)
{
    bool consuming =
        (o->progress == MODEL_KEEPS_UP || o->progress == MODEL_FALLS_BEHIND) && p->rate_milli > 0;
    if (model_backlog_of(o)->record_ms != MODEL_UNKNOWN) {
        return false;
    }
    /* The position of such a group changes in every poll, and each read would be a download. */
    if (consuming && !opened && model_position(o) < tiering_of(p)->local_start_offset) {
        return false;
    }
    /* The sampled high watermarks give no time lag for records that are older than them. */
    bool is_estimated = model_known(o->lag_ms) && !o->lag_read;
    if (consuming || (is_estimated && o->lag_ms < RECENT_MS && !opened)) {
        return !is_estimated;
    }
    return opened || o->member >= 0 || o->lag <= SMALL_LAG;
}

static void on_records(struct call *c, const void *response)
{
    apply_committed_records(c->poll->draft, c->request, response);
}

static void request_records(struct poll *p, int32_t broker, const struct selection *s)
{
    struct call *c = poll_call_new(p, broker, WIRE_FETCH, MODEL_MEMBERS, on_records);
    struct fetch_request *r = c->request;
    r->max_bytes = RESPONSE_BYTES;
    r->isolation_level = READ_COMMITTED;
    for (int i = 0; i < s->count; i++) {
        const struct model_offset *o = s->offsets[i];
        if (i == 0 || strcmp(o->topic, s->offsets[i - 1]->topic) != 0) {
            PUSH_ITEM(&c->arena, r->topics)->topic = wire_str(arena_strdup(&c->arena, o->topic));
        }
        struct fetch_request_partition *to =
            PUSH_ITEM(&c->arena, r->topics.items[r->topics.count - 1].partitions);
        wire_struct_defaults(&wire_struct_fetch_request_partition, to);
        to->partition = o->partition;
        to->fetch_offset = model_position(o);
        to->partition_max_bytes = PARTITION_BYTES;
    }
    c->max_version = MAX_FETCH_VERSION;
    c->optional = true;
    poll_call_send(c, 4);
}

static void select_group(const struct poll *p, const struct model_group *g, int32_t broker,
                         struct selection *s)
{
    bool opened = p->scope.group_count == 1 && strcmp(p->scope.groups[0].name, g->group) == 0;
    /* The age of the next record tells when retention can delete it, and whether it was already
     * waiting during the group's last runs. */
    int64_t empty_since_ms = group_activity_of(g)->empty_since_ms;
    bool has_left = group_diagnosis_of(g)->cause == GROUP_CAUSE_MEMBERS_LEFT ||
                    (empty_since_ms != 0 && g->offsets_read_ms - empty_since_ms < GROUP_IDLE_MS);
    FOR_EACH(o, g->offsets, g->offset_count) {
        bool has_lag = o->lag > 0 || (o->first_fetch_ms != 0 && model_known(model_position(o)) &&
                                      model_position(o) < o->stable_offset);
        const struct model_partition *part =
            has_lag ? model_find_partition(p->draft, o->topic, o->partition) : NULL;
        if (part != NULL && part->leader == broker && !model_at_open_transaction(o) &&
            !o->is_unsubscribed && needs_record(o, part, opened || has_left)) {
            select_offset(s, o);
        }
    }
}

/* These groups choose first. Otherwise hundreds of idle groups on the same partition could keep a
 * short check from dating the record on which a crash loop fails. */
static bool is_urgent(const struct model_group *g)
{
    const struct group_activity *a = group_activity_of(g);
    return group_diagnosis_is_problem(g) ||
           ARRAY_ANY(t, a->triggers, a->trigger_count,
                     trigger_is_departure(t->kind) &&
                         g->offsets_read_ms - t->at_ms < GROUP_DEFAULT_STALL_MS);
}

void poll_request_backlogs(struct poll *p)
{
    struct model *m = p->draft;
    for (int i = 0; i < m->group_count; i++) {
        if (m->groups[i].offsets_read_ms >= p->groups_sent_ms) {
            model_update_lag(m, &m->groups[i]);
        }
    }
    /* Each denied Fetch would be logged, and reported as a failing client. */
    for (int i = 0; i < m->broker_count && !m->security.reads_nothing; i++) {
        int32_t id = m->brokers[i].id;
        struct selection s = {0};
        bool available = model_broker_responds(m, id) && !poll_has_overdue_call(p, id);
        for (int pass = 0; available && pass < 2; pass++) {
            FOR_EACH(g, m->groups, m->group_count) {
                if (g->offsets_read_ms >= p->groups_sent_ms && is_urgent(g) == (pass == 0)) {
                    select_group(p, g, id, &s);
                }
            }
        }
        if (s.count > 0) {
            request_records(p, id, &s);
        }
    }
}
