#include "console/core/prediction/outage.h"

#include "console/core/health/health_conditions.h"
#include "console/core/health/voters.h"
#include "console/core/prediction/outage_conflicts.h"

#include "console/core/health/client_failures.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/links.h"

bool outage_includes(const struct outage *o, int32_t node)
{
    return ARRAY_CONTAINS(o->nodes, o->node_count, node);
}

bool outage_spares(const struct outage *o, int32_t broker)
{
    return !outage_includes(o, broker) && model_broker_responds(o->model, broker);
}

static bool is_unresponsive(const struct outage *o, int32_t node)
{
    const struct model_broker *b =
        o->has_unresponsive_brokers ? model_find_broker(o->model, node) : NULL;
    return b != NULL && b->unresponsive_since_ms != 0;
}

static bool is_voter_left(const struct outage *o, const struct model_voter *v)
{
    return v->voter && !outage_includes(o, v->node) && model_voter_is_dependable(o->model, v);
}

/* Returns a link that denies the candidate a majority, or NULL. A candidate connects to a voter for
 * its vote, and the voter connects back to fetch. */
static const struct model_link *find_election_obstacle(const struct outage *o, int32_t candidate)
{
    const struct model *m = o->model;
    const struct model_link *obstacle = NULL;
    int votes = o->voters_left;
    FOR_EACH(v, m->quorum.nodes, m->quorum.node_count) {
        const struct model_link *link = links_find_broken(m, candidate, v->node, true);
        link = link != NULL ? link : links_find_broken(m, v->node, candidate, true);
        if (link != NULL && is_voter_left(o, v)) {
            obstacle = link;
            votes--;
        }
    }
    return votes * 2 <= model_count_voters(m).all ? obstacle : NULL;
}

static void predict_controller_failover(struct outage *o)
{
    const struct model *m = o->model;
    const struct model_link *obstacle = NULL;
    o->loses_quorum = true;
    FOR_EACH(v, m->quorum.nodes, m->quorum.node_count) {
        if (!is_voter_left(o, v) || (obstacle = find_election_obstacle(o, v->node)) != NULL) {
            continue;
        }
        o->loses_quorum = false;
        FOR_EACH(b, m->brokers, m->broker_count) {
            if (o->controller_link == NULL && outage_spares(o, b->id)) {
                o->controller_link = links_find_broken(m, b->id, v->node, true);
            }
        }
    }
    if (o->loses_quorum) {
        o->controller_link = obstacle;
    }
}

struct outage outage_of(const struct model *m, const int32_t *nodes, int count)
{
    struct outage o = {.model = m, .nodes = nodes, .node_count = count};
    bool loses_voter = false;
    o.has_unresponsive_brokers =
        ARRAY_ANY(b, m->brokers, m->broker_count, b->unresponsive_since_ms != 0);
    FOR_EACH(v, m->quorum.nodes, m->quorum.node_count) {
        if (outage_includes(&o, v->node)) {
            /* A voter that the console cannot reach may still serve the quorum. */
            loses_voter |= v->voter && model_voter_is_active(m, v);
        } else {
            o.voters_left += model_voter_is_dependable(m, v);
        }
    }
    o.loses_quorum = loses_voter && o.voters_left * 2 <= model_count_voters(m).all;
    if (m->broken_links_digest != 0 && !o.loses_quorum && outage_includes(&o, m->quorum.leader)) {
        predict_controller_failover(&o);
    }
    return o;
}

/* Returns the effect on a partition that loses its whole ISR. */
static enum outage_effect predict_election(const struct outage *o, const struct model_partition *p)
{
    enum outage_effect effect = OUTAGE_OFFLINE;
    FOR_EACH(r, p->replicas, p->replica_count) {
        if (r->offline || !outage_spares(o, r->broker)) {
            continue;
        }
        /* A partition has eligible leader replicas only while it is under min ISR. */
        if (r->eligible) {
            return OUTAGE_UNDER_MIN_ISR;
        }
        effect = p->topic->unclean_election ? OUTAGE_UNCLEAN_ELECTION : effect;
    }
    return effect;
}

static bool stays_in_sync(const struct outage *o, const struct model_replica *r)
{
    return r->in_sync && !outage_includes(o, r->broker) && !is_unresponsive(o, r->broker);
}

/* Subtracts the followers that cannot reach the leader, or its worst successor. */
static void subtract_cut_followers(const struct outage *o, const struct model_partition *p,
                                   struct outage_partition *result)
{
    bool keeps_leader = outage_spares(o, p->leader);
    int most = 0;
    FOR_EACH(leader, p->replicas, o->model->broken_links_digest != 0 ? p->replica_count : 0) {
        bool may_lead = stays_in_sync(o, leader) && (!keeps_leader || leader->broker == p->leader);
        int cut = 0;
        FOR_EACH(r, p->replicas, may_lead ? p->replica_count : 0) {
            const struct model_link *link =
                links_find_broken(o->model, r->broker, leader->broker, false);
            if (link != NULL && stays_in_sync(o, r) && ++cut > most) {
                most = cut;
                result->link = link;
            }
        }
    }
    result->in_sync_left -= most;
}

struct outage_partition outage_predict(const struct outage *o, const struct model_partition *p)
{
    struct outage_partition result = {.min_isr = MIN(p->topic->min_insync, model_min_isr_cap(p)),
                                      .is_known = true};
    bool loses_member = false;
    int unresponsive = 0;
    FOR_EACH(r, p->replicas, p->replica_count) {
        bool is_lost = outage_includes(o, r->broker);
        loses_member |= r->in_sync && is_lost;
        result.in_sync_left += r->in_sync && !is_lost && !is_unresponsive(o, r->broker);
        unresponsive += r->in_sync && !is_lost && is_unresponsive(o, r->broker);
    }
    if (!loses_member || p->leader == MODEL_NO_BROKER) {
        return result;
    }
    subtract_cut_followers(o, p, &result);
    result.is_certain =
        result.in_sync_left + unresponsive < (model_known(result.min_isr) ? result.min_isr : 1);
    if (o->loses_quorum) {
        bool has_leader = !outage_includes(o, p->leader) && !is_unresponsive(o, p->leader);
        result.effect = has_leader ? OUTAGE_WRITES_TIME_OUT : OUTAGE_OFFLINE;
    } else if (result.in_sync_left == 0) {
        result.effect = predict_election(o, p);
        result.in_sync_left = result.effect != OUTAGE_OFFLINE;
    } else if (!model_known(result.min_isr)) {
        result.is_known = false;
    } else if (result.in_sync_left < result.min_isr) {
        result.effect = OUTAGE_UNDER_MIN_ISR;
    }
    return result;
}

void outage_count(struct model_impact *impact, struct outage_partition predicted)
{
    impact->offline += predicted.effect == OUTAGE_OFFLINE;
    impact->unclean += predicted.effect == OUTAGE_UNCLEAN_ELECTION;
    impact->unwritable +=
        predicted.effect == OUTAGE_UNDER_MIN_ISR || predicted.effect == OUTAGE_WRITES_TIME_OUT;
    impact->unknown += !predicted.is_known;
    impact->certain += predicted.is_certain;
}

struct model_impact outage_impact(const struct outage *o)
{
    struct model_impact impact = {.loses_quorum = o->loses_quorum};
    FOR_EACH_PARTITION(p, o->model) {
        outage_count(&impact, outage_predict(o, p));
    }
    return impact;
}

void outage_derive(struct model *draft)
{
    AUTO_FREE struct outage *outages = mem_array((size_t)draft->broker_count + 1, sizeof *outages);
    for (int i = 0; i < draft->broker_count; i++) {
        outages[i] = outage_of(draft, &draft->brokers[i].id, 1);
        draft->brokers[i].stop = (struct model_impact){.loses_quorum = outages[i].loses_quorum};
    }
    /* Calling outage_impact() for each broker would visit every partition once per broker. */
    FOR_EACH_PARTITION(p, draft) {
        for (int k = 0; k < p->replica_count; k++) {
            struct model_broker *b = model_find_broker(draft, p->replicas[k].broker);
            if (b != NULL) {
                outage_count(&b->stop, outage_predict(&outages[b - draft->brokers], p));
            }
        }
    }
}

static void explain(struct outage_verdict *v, const char *brief, const char *why)
{
    snprintf(v->brief, sizeof v->brief, "%s", brief);
    snprintf(v->why, sizeof v->why, "%s", why);
}

static void explain_count(struct outage_verdict *v, int64_t count, const char *brief,
                          const char *effect)
{
    snprintf(v->brief, sizeof v->brief, "no: %.16s %s", TEXT_COUNT(count), brief);
    snprintf(v->why, sizeof v->why, "%.16s partition%s would %s", TEXT_COUNT(count),
             count == 1 ? "" : "s", effect);
}

const char *outage_find_doubt(const struct outage *o, const struct model_impact *impact)
{
    for (int i = 0; i < o->node_count; i++) {
        const struct model_broker *b = model_find_broker(o->model, o->nodes[i]);
        if (b != NULL && model_has_hidden_replicas(o->model, b)) {
            return "ACLs hide some of its partitions from this user";
        }
        if (b != NULL && b->dir_count == 0 && o->model->security.restricted &&
            o->model->parts[MODEL_LOG_DIRS].error != NULL &&
            model_broker_responds(o->model, b->id)) {
            return "its log directories, which show whether ACLs hide partitions, cannot be read";
        }
    }
    if (ARRAY_ANY(b, o->model->brokers, o->model->broker_count,
                  b->alive && broker_has_old_metadata(b) &&
                      !ARRAY_CONTAINS(o->nodes, o->node_count, b->id))) {
        return "another broker has old metadata, so it would not learn of new leaders";
    }
    struct model_freshness freshness = model_freshness_of(o->model, OUTAGE_PARTS);
    return !freshness.complete   ? freshness.why
           : impact->unknown > 0 ? "min.insync.replicas is not known for every topic"
           : o->model->quorum.unanswered_ms != 0 ? "the controller has not responded"
                                                 : NULL;
}

void outage_add_link_cause(const struct outage *o, const struct model_impact *impact,
                           char out[TEXT_MAX])
{
    const struct model_link *cause = o->controller_link;
    /* The totals do not name the partitions, so any link between the remaining brokers is named. */
    FOR_EACH_LINK_PROBLEM(link, o->model) {
        if (cause != NULL || impact->unwritable == 0 || impact->loses_quorum) {
            break;
        }
        if (link->is_broken && !link->is_controller && outage_spares(o, link->from) &&
            outage_spares(o, link->to)) {
            cause = link;
        }
    }
    if (cause != NULL) {
        text_add(out, " while %s", links_text(cause, TEXT_BUFFER));
    }
}

static bool includes_broker(const struct outage *o)
{
    return ARRAY_ANY(id, o->nodes, o->node_count, model_find_broker(o->model, *id) != NULL);
}

/* The brokers do not notice the loss of a dedicated controller that only follows. */
static bool affects_brokers(const struct outage *o)
{
    return includes_broker(o) || outage_includes(o, o->model->quorum.leader) || o->loses_quorum;
}

static const char *describe_unresponsive(const struct outage *o, int32_t broker, char out[TEXT_MAX])
{
    return text_format(out, "broker %d %s, but does not respond to this console", (int)broker,
                       includes_broker(o) ? "may become a leader" : "is needed for the failover");
}

/* Returns why it is unknown whether the remaining nodes can take over, or NULL. */
static const char *find_link_doubt(const struct outage *o, char out[TEXT_MAX])
{
    const struct model *m = o->model;
    bool loses_controller = outage_includes(o, m->quorum.leader);
    bool needs_brokers = affects_brokers(o);
    FOR_EACH(r, m->link_reports, m->link_report_count) {
        const struct model_voter *voter = model_find_voter(m, r->node);
        bool is_needed = (needs_brokers && model_broker_is_alive(m, r->node)) ||
                         (loses_controller && voter != NULL && is_voter_left(o, voter));
        if (!is_needed || outage_includes(o, r->node)) {
            continue;
        }
        if (is_unresponsive(o, r->node)) {
            return describe_unresponsive(o, r->node, out);
        }
        if (r->state != LINKS_READ && r->state != LINKS_UNSUPPORTED) {
            return text_format(out, "node %d %s", (int)r->node, links_gap_text(r));
        }
        const struct model_link *found =
            ARRAY_FIND(link, r->problems, r->problem_count,
                       (loses_controller || !link->is_controller) &&
                           !outage_includes(o, link->to) && links_is_undecided(link));
        if (found != NULL) {
            return text_format(out, "node %d is still testing its link to node %d",
                               (int)found->from, (int)found->to);
        }
    }
    return m->awaits_links ? "the links between the nodes have not been read yet" : NULL;
}

/* Returns why the clients of a lost broker may be unable to connect to its successors, or NULL. */
static const char *find_client_doubt(const struct outage *o, char out[TEXT_MAX])
{
    const struct model *m = o->model;
    if (!ARRAY_ANY(id, o->nodes, o->node_count, model_broker_is_alive(m, *id))) {
        return NULL;
    }
    FOR_EACH(b, m->brokers, m->broker_count) {
        if (outage_spares(o, b->id) && client_failures_at_connection_limit(m, b)) {
            return text_format(out, "broker %d may become a leader, but is at a connection limit",
                               (int)b->id);
        }
    }
    return client_failures_find_outdated_login(m) != NULL
               ? "a connected application fails its new logins, so it could not reconnect"
               : NULL;
}

/* Returns true if the prediction counts the broker as lost, although the other nodes reach it or
 * are still testing whether they do. */
static bool is_hidden_from_console(const struct outage *o, const struct model_broker *b)
{
    const struct model *m = o->model;
    if (!b->alive || b->unresponsive_since_ms == 0 || outage_includes(o, b->id)) {
        return false;
    }
    FOR_EACH_LINK_PROBLEM(link, m) {
        if (link->to == b->id && !links_is_undecided(link)) {
            return false;
        }
    }
    return ARRAY_ANY(r, m->link_reports, m->link_report_count, r->state == LINKS_READ);
}

/* Returns true if the voters that are hidden from the console could not save the quorum. */
static bool is_quorum_loss_certain(const struct outage *o)
{
    const struct model *m = o->model;
    int voters = o->voters_left;
    FOR_EACH(b, m->brokers, m->broker_count) {
        voters += model_find_voter(m, b->id) != NULL && is_hidden_from_console(o, b);
    }
    return o->loses_quorum && (voters == o->voters_left || voters * 2 <= model_count_voters(m).all);
}

const char *outage_link_remark(const struct model *m)
{
    return ARRAY_ANY(r, m->link_reports, m->link_report_count, r->state == LINKS_UNSUPPORTED)
               ? " (not every node probes its links)"
               : "";
}

struct outage_verdict outage_judge(const struct outage *o, const struct model_impact *impact)
{
    const struct model *m = o->model;
    struct outage_verdict v = {.safety = OUTAGE_UNSAFE,
                               .read_ms = model_freshness_of(m, OUTAGE_PARTS).read_ms};
    const char *doubt = outage_find_doubt(o, impact);
    char text[TEXT_MAX];
    doubt = doubt != NULL ? doubt : find_link_doubt(o, text);
    doubt = doubt != NULL ? doubt : find_client_doubt(o, text);
    if (model_quorum_is_lost(m)) {
        explain(&v, "no: no controller", "there is no controller to elect new leaders");
        return v;
    }
    const struct model_broker *hidden = ARRAY_FIND(
        b, m->brokers, m->broker_count, is_hidden_from_console(o, b) && affects_brokers(o));
    if (impact->loses_quorum && (hidden == NULL || is_quorum_loss_certain(o))) {
        explain(&v, "no: quorum loss", "the metadata quorum would lose its majority");
    } else if (hidden != NULL && impact->certain > 0) {
        explain_count(&v, impact->certain, "would fail writes",
                      "go offline or fall below min.insync.replicas");
    } else if (hidden != NULL) {
        v.safety = OUTAGE_UNKNOWN;
        explain(&v, "unknown", describe_unresponsive(o, hidden->id, text));
        return v;
    } else if (impact->offline > 0) {
        explain_count(&v, impact->offline, "would go offline", "go offline");
    } else if (impact->unclean > 0) {
        explain_count(&v, impact->unclean, "may lose records", "have an unclean leader election");
    } else if (impact->unwritable > 0) {
        explain_count(&v, impact->unwritable, "at min ISR", "fall below min.insync.replicas");
    } else if (o->controller_link != NULL) {
        explain(&v, "no: link down", OUTAGE_FENCING_TEXT);
    } else if (doubt != NULL) {
        v.safety = OUTAGE_UNKNOWN;
        explain(&v, "unknown", doubt);
        return v;
    } else {
        v.safety = OUTAGE_SAFE;
        explain(&v, "yes", "its partitions and the metadata quorum have enough other replicas");
    }
    text_add(v.why, "%s", v.safety == OUTAGE_SAFE ? outage_link_remark(m) : "");
    outage_add_link_cause(o, impact, v.why);
    if (model_is_stale(m, v.read_ms)) {
        size_t at = strlen(v.brief);
        snprintf(v.brief + at, sizeof v.brief - at, " (%.8s ago)",
                 TEXT_AGE(model_age_ms(m, v.read_ms)));
    }
    return v;
}

/* The node's established connections may still work, but a restart ends them. */
static bool is_needed_to_rejoin(const struct model *m, const struct model_link *link)
{
    bool is_refused = link->state == LINK_LOGIN || link->state == LINK_CERTIFICATE;
    return link->is_controller
               ? link->to == m->quorum.leader || (is_refused && link->from == m->quorum.leader)
               : is_refused;
}

bool outage_prevents_rejoin(const struct model *m, int32_t node, char why[TEXT_MAX])
{
    FOR_EACH(report, m->reports, m->report_count) {
        if (report->node == node &&
            health_report_applies(m, report, health_condition_of(MODEL_REASON_START_FAILS))) {
            text_add(why, "it would fail with its current files (%s)", TEXT_SAFE(report->detail));
            return true;
        }
    }
    const struct model_broker *b = model_find_broker(m, node);
    const char *pending = b != NULL ? text_or(broker_status_of(b)->restart_settings, "") : "";
    if (strstr(pending, "sasl.") != NULL || strstr(pending, "ssl.") != NULL) {
        return false; /* The links were probed with credentials that the restart replaces. */
    }
    FOR_EACH_LINK_PROBLEM(link, m) {
        if (link->from == node && link->is_broken && is_needed_to_rejoin(m, link)) {
            text_add(why, "it could not rejoin, because %s", links_text(link, TEXT_BUFFER));
            return true;
        }
    }
    return false;
}

/* Corrects a verdict that holds only while the marked nodes keep running. */
static void count_marked_nodes(const struct model *m, int32_t node, struct outage_verdict *verdict)
{
    struct outage_conflict conflict =
        outage_conflict_find(m, node, (struct outage_marks){.has_maintenance = true});
    const char *doubt = outage_conflict_find_doubt(m);
    if (conflict.exists) {
        char why[TEXT_MAX] = "";
        outage_conflict_explain(m, conflict, why);
        verdict->safety = OUTAGE_UNSAFE;
        explain(verdict, TEXT_FORMAT("no: %d is marked", (int)conflict.marked_node), why);
    } else if (doubt != NULL && verdict->safety == OUTAGE_SAFE) {
        verdict->safety = OUTAGE_UNKNOWN;
        explain(verdict, "unknown", doubt);
    }
}

struct outage_verdict outage_judge_broker(const struct model *m, const struct model_broker *b)
{
    struct outage o = outage_of(m, &b->id, 1);
    struct outage_verdict verdict = outage_judge(&o, &b->stop);
    char why[TEXT_MAX] = "";
    if (verdict.safety != OUTAGE_UNSAFE && outage_prevents_rejoin(m, b->id, why)) {
        verdict = (struct outage_verdict){.safety = OUTAGE_UNSAFE, .read_ms = verdict.read_ms};
        explain(&verdict, "no: cannot rejoin", why);
    }
    if (verdict.safety != OUTAGE_UNSAFE) {
        count_marked_nodes(m, b->id, &verdict);
    }
    return verdict;
}

const char *outage_effect_name(enum outage_effect effect)
{
    static const char *const names[OUTAGE_EFFECT_COUNT] = {
        [OUTAGE_NONE] = "none",
        [OUTAGE_UNDER_MIN_ISR] = "under-min-isr",
        [OUTAGE_WRITES_TIME_OUT] = "writes-time-out",
        [OUTAGE_UNCLEAN_ELECTION] = "unclean-election",
        [OUTAGE_OFFLINE] = "offline",
    };
    return names[effect];
}
