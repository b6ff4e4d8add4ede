#include "console/core/text/gaps.h"

#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/links.h"
#include "console/core/snapshot/security.h"
#include "console/core/snapshot/shared_topics.h"
#include "console/core/snapshot/storage/damage.h"
#include "console/core/snapshot/storage/set_aside_report.h"
#include "console/core/snapshot/timeline.h"
#include "console/core/text/timeline_text.h"

struct search {
    const struct model *m;
    const struct gap_scope *scope;
    unsigned unaffected_parts; /* Their failures concern only objects outside the scope. */
    struct gaps found;
};

__attribute__((format(printf, 3, 4))) static void add_gap(struct search *s, enum gap_kind kind,
                                                          const char *format, ...)
{
    char reason[TEXT_MAX];
    char safe[TEXT_MAX];
    char *text = s->found.texts[kind];
    va_list args;
    va_start(args, format);
    vsnprintf(reason, sizeof reason, format, args);
    va_end(args);
    if (strstr(text, text_sanitize(reason, safe)) == NULL &&
        s->found.counts[kind]++ < GAP_MAX_NAMED) {
        size_t size = strlen(text);
        snprintf(text + size, sizeof s->found.texts[kind] - size, "%s%s", size > 0 ? "; " : "",
                 safe);
    }
}

static void check_broker(struct search *s, const struct model_broker *b)
{
    unsigned needs = s->scope->needs;
    bool is_needed = (needs & NEEDS_ALL_BROKERS) != 0 ||
                     ((needs & NEEDS_REPLICAS) != 0 && b->replicas > 0) ||
                     ((needs & NEEDS_LIVE_BROKERS) != 0 && b->alive);
    if (is_needed && !model_broker_responds(s->m, b->id)) {
        add_gap(s, GAP_INCOMPLETE, "broker %d is %s", (int)b->id,
                broker_absence_text(b, TEXT_BUFFER));
    } else if ((needs & NEEDS_DAMAGE) != 0 && b->dir_count > 0 && !damage_is_reported_by(b)) {
        add_gap(s, GAP_NOT_CHECKED, "broker %d does not report damage", (int)b->id);
    }
    for (int i = 0; (needs & (NEEDS_DAMAGE | NEEDS_REPLICAS)) != 0 && i < b->dir_count; i++) {
        if (b->dirs[i].error != NULL) {
            add_gap(s, GAP_INCOMPLETE, "broker %d has an offline log directory", (int)b->id);
        }
    }
}

/* `end_offset` is the partition's high watermark, as the listing has it. */
static void check_leader(struct search *s, const struct model_partition *p, int64_t end_offset)
{
    if (p->leader == MODEL_NO_BROKER) {
        add_gap(s, GAP_INCOMPLETE, "%s-%d has no leader", p->topic->name, (int)p->partition);
    } else if (model_leader_is_unresponsive(s->m, p)) {
        add_gap(s, GAP_INCOMPLETE, "broker %d is %s", (int)p->leader,
                broker_absence_text(model_find_broker(s->m, p->leader), TEXT_BUFFER));
    } else if (end_offset == MODEL_DENIED) {
        add_gap(s, GAP_NOT_CHECKED, "ACLs hide the offsets of some topics");
    } else if (end_offset == MODEL_UNKNOWN && model_known(p->high_watermark)) {
        /* A lag is withheld if its two offsets were read seconds apart; see derive_group(). */
        add_gap(
            s, GAP_INCOMPLETE,
            "a slow broker left some lags unknown; --standard-apis reads them in another order");
    } else if (end_offset == MODEL_UNKNOWN) {
        add_gap(s, GAP_INCOMPLETE, "broker %d did not return all offsets", (int)p->leader);
    }
}

static void check_partition(struct search *s, const struct model_partition *p)
{
    check_leader(s, p, p->high_watermark);
    FOR_EACH(r, p->replicas, p->replica_count) {
        const struct model_broker *b = model_find_broker(s->m, r->broker);
        if (b != NULL && b->alive) {
            check_broker(s, b);
            if (r->size_bytes == MODEL_UNKNOWN || r->end_offset == MODEL_UNKNOWN ||
                model_sample_is_stale(s->m, model_sampled_ms(s->m, p, r->sampled_ms))) {
                s->unaffected_parts = 0;
            }
        }
    }
}

static void check_topic(struct search *s, const struct model_topic *t)
{
    int32_t broker = s->scope->broker;
    if (t->error != NULL) {
        add_gap(s, t->denied ? GAP_NOT_CHECKED : GAP_INCOMPLETE, "topic %s: %s", t->name, t->error);
    }
    for (int i = 0; i < t->partition_count; i++) {
        if (broker == MODEL_NO_BROKER || model_find_replica(&t->partitions[i], broker) != NULL) {
            check_partition(s, &t->partitions[i]);
        }
    }
}

static void check_group(struct search *s, const struct model_group *g)
{
    const struct model_topic *topic = NULL;
    if (!model_broker_responds(s->m, g->coordinator)) {
        add_gap(s, GAP_INCOMPLETE, "broker %d is not responding", (int)g->coordinator);
    } else if (g->members_state != MODEL_READ || g->offsets_state != MODEL_READ ||
               g->error != NULL) {
        bool is_refused = g->members_state == MODEL_UNAUTHORIZED ||
                          g->offsets_state == MODEL_UNAUTHORIZED ||
                          s->m->parts[MODEL_MEMBERS].is_unsupported;
        add_gap(s, is_refused ? GAP_NOT_CHECKED : GAP_INCOMPLETE, "%s",
                text_or(g->error, "some groups were not read"));
    }
    for (int i = 0; (s->scope->needs & NEEDS_CLIENTS) == 0 && i < g->offset_count; i++) {
        const struct model_offset *o = &g->offsets[i];
        const struct model_partition *p = model_consumed_partition(s->m, o, &topic);
        if (p != NULL && g->offsets_state == MODEL_READ) {
            check_leader(s, p, o->end_offset);
        }
    }
}

/* Checks the brokers, partitions and groups that the listing shows. */
static void check_objects(struct search *s)
{
    const struct model *m = s->m;
    const struct gap_scope *scope = s->scope;
    for (int i = 0; scope->topic == NULL && scope->group == NULL && i < m->broker_count; i++) {
        if (scope->broker == MODEL_NO_BROKER || scope->broker == m->brokers[i].id) {
            check_broker(s, &m->brokers[i]);
        }
    }
    for (int i = 0; (scope->needs & NEEDS_PARTITIONS) != 0 && i < m->topic_count; i++) {
        if (scope->topic == NULL || strcmp(scope->topic, m->topics[i].name) == 0) {
            check_topic(s, &m->topics[i]);
        }
    }
    for (int i = 0; (scope->needs & NEEDS_GROUPS) != 0 && i < m->group_count; i++) {
        if (scope->group == NULL || strcmp(scope->group, m->groups[i].group) == 0) {
            check_group(s, &m->groups[i]);
        }
    }
}

/* Checks the outcome of the requests for each category of data. */
static void check_parts(struct search *s)
{
    char hidden[TEXT_MAX];
    if (s->m->unreachable_ms != 0 || model_quorum_is_lost(s->m)) {
        add_gap(s, GAP_INCOMPLETE, "%s", model_freshness_of(s->m, 1u << MODEL_CLUSTER).why);
    }
    if (security_hidden(s->m, s->scope->parts, hidden) != NULL) {
        add_gap(s, GAP_NOT_CHECKED, "%s", hidden);
    }
    for (enum model_part_id id = 0; id < MODEL_PART_COUNT; id++) {
        const char *why = (s->scope->parts >> id & 1) != 0 ? model_part_error(s->m, id) : NULL;
        if (why != NULL && model_part_is_refused(&s->m->parts[id])) {
            add_gap(s, GAP_NOT_CHECKED, "%s", why);
        } else if (why != NULL && (s->unaffected_parts >> id & 1) == 0) {
            add_gap(s, GAP_INCOMPLETE, "%s", why);
        }
    }
}

static void check_transactions(struct search *s)
{
    const struct model_transactions *all = &s->m->transactions;
    if (all->unchecked > 0) {
        bool is_refused =
            all->unchecked <= all->denied || s->m->parts[MODEL_TRANSACTIONS].is_unsupported;
        add_gap(s, is_refused ? GAP_NOT_CHECKED : GAP_INCOMPLETE,
                "some partitions could not be checked for hanging transactions");
    }
    if (all->idle_omitted) {
        add_gap(s, GAP_INCOMPLETE, "there are too many idle transactional ids to list");
    }
}

static void check_clients(struct search *s)
{
    char why[TEXT_MAX] = "";
    const struct model_clients *all = clients_of(s->m);
    int expected = 0;
    for (int i = 0; !all->denied && i < s->m->broker_count; i++) {
        expected += s->m->brokers[i].alive && s->m->brokers[i].reports_statistics;
    }
    if (clients_describe_gap(s->m, why)) {
        add_gap(s, all->brokers < expected ? GAP_INCOMPLETE : GAP_NOT_CHECKED, "%s", why);
    }
    if (all->omitted_count > 0) {
        add_gap(s, GAP_INCOMPLETE, "only the busiest clients are listed; there are %s more",
                TEXT_COUNT(all->omitted_count));
    }
}

static void check_set_aside(struct search *s)
{
    FOR_EACH(b, s->m->brokers, s->m->broker_count) {
        const char *gap = set_aside_report_gap(s->m, b);
        if (gap != NULL) {
            add_gap(s, GAP_INCOMPLETE, "broker %d %s", (int)b->id, gap);
        }
    }
}

static void check_links(struct search *s)
{
    FOR_EACH(r, s->m->link_reports, s->m->link_report_count) {
        bool is_refused = r->state == LINKS_UNSUPPORTED || r->state == LINKS_DENIED;
        if (r->state != LINKS_READ) {
            add_gap(s, is_refused ? GAP_NOT_CHECKED : GAP_INCOMPLETE, "node %d %s", (int)r->node,
                    links_gap_text(r));
        }
    }
}

static void check_history(struct search *s)
{
    char text[TEXT_MAX];
    if (s->m->loading && s->m->history_source_count == 0) {
        add_gap(s, GAP_INCOMPLETE, "the history could not be read in time");
    }
    /* add_gap() ignores an empty text. */
    add_gap(s, GAP_INCOMPLETE, "%s", timeline_describe_sources(s->m, HISTORY_UNREAD, text));
    add_gap(s, GAP_INCOMPLETE, "%s", timeline_describe_sources(s->m, HISTORY_MISSING, text));
    add_gap(s, GAP_NOT_CHECKED, "%s", timeline_describe_sources(s->m, HISTORY_NOT_OFFERED, text));
    if (!s->scope->selects_user) {
        add_gap(s, GAP_NOT_CHECKED, "%s", timeline_describe_start(s->m, s->scope->from_ms, text));
        return;
    }
    for (enum access_gap gap = 0; gap < ACCESS_GAPS; gap++) {
        add_gap(s, gap == ACCESS_GAP_DENIED ? GAP_INCOMPLETE : GAP_NOT_CHECKED, "%s",
                timeline_describe_access_gap(s->m, gap, s->scope->from_ms, text));
    }
}

struct gaps gaps_find(const struct model *m, const struct gap_scope *scope)
{
    struct search s = {.m = m, .scope = scope};
    if (scope->group != NULL && model_find_group(m, scope->group) != NULL) {
        s.unaffected_parts = 1u << MODEL_GROUPS | 1u << MODEL_MEMBERS;
    } else if (scope->group != NULL) {
        s.unaffected_parts = 1u << MODEL_MEMBERS; /* No group's members have been requested. */
    } else if (scope->topic != NULL || scope->broker != MODEL_NO_BROKER) {
        s.unaffected_parts = 1u << MODEL_OFFSETS | 1u << MODEL_LOG_DIRS;
    }
    /* A failed request explains the gaps in many objects, so it is named first. The objects may
     * then reveal that further failures affect them. */
    check_parts(&s);
    unsigned unaffected_parts = s.unaffected_parts;
    check_objects(&s);
    if (s.unaffected_parts != unaffected_parts) {
        check_parts(&s);
    }
    if ((scope->parts & 1u << MODEL_TRANSACTIONS) != 0) {
        check_transactions(&s);
    }
    if ((scope->parts & 1u << MODEL_SET_ASIDE) != 0) {
        check_set_aside(&s);
    }
    if ((scope->parts & 1u << MODEL_LINKS) != 0) {
        check_links(&s);
    }
    if ((scope->needs & NEEDS_HISTORY) != 0) {
        check_history(&s);
    }
    if ((scope->needs & NEEDS_CLIENTS) != 0) {
        check_clients(&s);
    }
    if ((scope->needs & NEEDS_DAMAGE) != 0 && damage_count_unlisted(m) > 0) {
        add_gap(&s, GAP_INCOMPLETE, "a broker has more damaged ranges than it lists");
    }
    for (int kind = 0; kind < GAP_KINDS; kind++) {
        size_t size = strlen(s.found.texts[kind]);
        snprintf(s.found.texts[kind] + size, sizeof s.found.texts[kind] - size, "%s",
                 s.found.counts[kind] > GAP_MAX_NAMED ? "; and more" : "");
    }
    return s.found;
}
