#include "console/core/text/cause_actions.h"

#include "common/wire/node_conditions.h"
#include "console/core/health/client_failures.h"
#include "console/core/health/health_conditions.h"
#include "console/core/prediction/leader_choice.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/healing.h"
#include "console/core/snapshot/links.h"
#include "console/core/snapshot/planned_outages.h"
#include "console/core/text/planned_work.h"

struct facts {
    const struct model *model;
    const struct model_cause *causes;
    int cause_count;
    const struct advice_action *action;
};

/* A warning takes four seconds of slow measurements. A broker that has just restarted on a slow
 * disk must not get its leaders back during them. */
static enum leader_rank rank_cautiously(const struct model *m, const struct model_partition *p,
                                        const struct model_replica *r)
{
    struct leader_candidate facts = leader_choice_facts(m, p, r);
    if (facts.is_eligible) {
        const struct slowness *s = broker_status_of(model_find_broker(m, r->broker))->slowness;
        facts.is_slow |= s[SLOW_RESPONSES].level_ms > 0 || s[SLOW_DISK].level_ms > 0 ||
                         loop_is_full(m, r->broker);
        facts.is_lagging |= s[SLOW_FOLLOWER].level_ms > 0 && r->broker != p->leader;
    }
    return leader_rank_of(facts);
}

/* One slow measurement withholds an action, but only a warning may call the broker slow. */
static const char *describe_rank(const struct model *m, const struct model_broker *b,
                                 enum leader_rank rank)
{
    if (rank == LEADER_SLOW && loop_is_full(m, b->id)) {
        return node_condition_rules[NODE_LOOP_FULL].text;
    }
    bool is_unconfirmed = rank == LEADER_LAGGING
                              ? !broker_is_slow(b, SLOW_FOLLOWER)
                              : rank == LEADER_SLOW && !broker_is_slow(b, SLOW_RESPONSES) &&
                                    !broker_is_slow(b, SLOW_DISK);
    return is_unconfirmed ? "may be slow" : leader_rank_text(rank);
}

/* Each precondition returns true, or completes "wait, because ..." in `why` and returns false. */

static bool has_controller(const struct facts *f, char why[TEXT_MAX])
{
    bool is_lost = model_quorum_is_lost(f->model);
    text_add(why, "%s", is_lost ? "the cluster has no controller" : "");
    return !is_lost;
}

/* The cluster itself moves leaders off a broker that its followers cannot reach. */
static bool has_working_links(const struct facts *f, char why[TEXT_MAX])
{
    bool is_broken = links_any_broker_unreachable(f->model);
    text_add(why, "%s", is_broken ? "followers cannot reach a broker" : "");
    return !is_broken;
}

/* A client that lives on its old connections fails once its leader moves to another broker. */
static bool lets_clients_connect(const struct facts *f, char why[TEXT_MAX])
{
    const struct model *m = f->model;
    bool may_fail = client_failures_find_outdated_login(m) != NULL ||
                    ARRAY_ANY(b, m->brokers, m->broker_count,
                              b->alive && (b->unresponsive_since_ms != 0 ||
                                           client_failures_at_connection_limit(m, b)));
    text_add(why, "%s", may_fail ? "clients cannot connect to every broker" : "");
    return !may_fail;
}

/* Copies add to the load of a struggling broker, and its traffic is not the usual one. */
static bool has_healthy_brokers(const struct facts *f, char why[TEXT_MAX])
{
    const struct model_cause *fault =
        ARRAY_FIND(c, f->causes, f->cause_count,
                   health_condition_of(c->reason)->is_symptom && c->severity > MODEL_HEALTH_OK);
    text_add(why, "%s", fault != NULL ? fault->what : "");
    return fault == NULL;
}

static bool has_no_reassignment(const struct facts *f, char why[TEXT_MAX])
{
    int64_t count = f->model->counted[MODEL_REASON_REASSIGNING];
    if (count > 0) {
        text_add(why, "%s partition%s still moving", TEXT_COUNT(count),
                 count == 1 ? " is" : "s are");
    }
    return count == 0;
}

/* A throttle protects a slow broker, but is itself a likely reason why replicas lag. */
static bool has_no_slow_broker(const struct facts *f, char why[TEXT_MAX])
{
    const struct model_cause *fault =
        ARRAY_FIND(c, f->causes, f->cause_count,
                   c->reason == MODEL_REASON_SLOW_BROKER || c->reason == MODEL_REASON_SLOW_DISK);
    text_add(why, "%s", fault != NULL ? fault->what : "");
    return fault == NULL;
}

static bool has_healthy_successors(const struct facts *f, char why[TEXT_MAX])
{
    const struct model *m = f->model;
    int32_t broker = f->action->broker;
    bool can_move = false;
    FOR_EACH_PARTITION(p, m) {
        const struct model_replica *best = p->leader == broker && !model_is_reassigning(p)
                                               ? leader_choice_find_best(m, p, broker, NULL)
                                               : NULL;
        enum leader_rank rank = best == NULL ? LEADER_HEALTHY : rank_cautiously(m, p, best);
        if (rank != LEADER_HEALTHY) {
            text_add(why, "broker %d, which would lead instead, %s", (int)best->broker,
                     describe_rank(m, model_find_broker(m, best->broker), rank));
            return false;
        }
        can_move |= best != NULL;
    }
    return can_move; /* Without a leader to move, there is nothing to wait for either. */
}

/* A restart moves leaders away and back by itself, and its next node gives them up again. */
static bool has_no_running_restart(const struct facts *f, char why[TEXT_MAX])
{
    const struct model_planned_outages *all = planned_outages_of(f->model);
    const struct planned_outage *mark = ARRAY_FIND(
        it, all->items, all->count, !it->is_retirement && !planned_outage_is_abandoned(it));
    if (mark != NULL) {
        text_add(why, "node %d is being restarted", (int)mark->node);
    }
    return mark == NULL;
}

/* A change that a console is running moves leaders, replicas and throttles as its plan says. */
static bool has_no_planned_work(const struct facts *f, char why[TEXT_MAX])
{
    const struct shared_entry *running = planned_work_find(f->model);
    if (running != NULL) {
        planned_work_describe(running, why);
    }
    return running == NULL;
}

enum { MAX_PRECONDITIONS = 5 };
static const struct {
    bool (*preconditions[MAX_PRECONDITIONS])(const struct facts *f, char why[TEXT_MAX]);
    const char *instead; /* The advice if one of them fails. */
} kinds[ADVICE_ACTION_KINDS] = {
    [ADVICE_ELECT] = {{has_controller, has_no_running_restart, has_no_planned_work,
                       has_working_links, lets_clients_connect},
                      "wait"},
    [ADVICE_TRANSFER_LEADERS] = {{has_controller, lets_clients_connect, has_healthy_successors},
                                 "leave its leaders"},
    [ADVICE_BALANCE_TRAFFIC] = {{has_no_running_restart, has_no_planned_work, has_healthy_brokers,
                                 has_working_links, lets_clients_connect},
                                "wait"},
    [ADVICE_REMOVE_THROTTLE] = {{has_controller, has_no_reassignment, has_no_planned_work,
                                 has_no_slow_broker},
                                "keep it"},
    [ADVICE_ADD_REPLICAS] = {{has_healthy_brokers, has_working_links, has_no_reassignment,
                              has_no_planned_work},
                             "wait"},
    [ADVICE_ALTER_CONFIG] = {{has_controller}, "wait"},
    /* The partition's leader writes the marker by itself. */
    [ADVICE_ABORT_HANGING] = {{NULL}, NULL},
};

static void check_action(const struct facts *f, struct model_cause *c)
{
    char why[TEXT_MAX] = "";
    const char *instead = kinds[c->action.kind].instead;
    if (ARRAY_ALL(holds, kinds[c->action.kind].preconditions, MAX_PRECONDITIONS,
                  *holds == NULL || (*holds)(f, why))) {
        return;
    }
    advice_withdraw(&c->action, c->remedy);
    if (why[0] != '\0') {
        text_add(c->remedy, "%s%s, because %s", c->remedy[0] == '\0' ? "" : "; ", instead, why);
    }
}

void cause_actions_check(const struct model *m, struct model_cause *causes, int count)
{
    FOR_EACH_MUTABLE(c, causes, count) {
        check_action(&(struct facts){m, causes, count, &c->action}, c);
    }
}

/* The partitions that prefer one broker, but have another leader. */
struct preference {
    int64_t count;
    enum leader_rank rank; /* The worst of its replicas in them. */
};

static void describe_election(const struct model_broker *only, int64_t count, struct model_cause *c)
{
    const struct health_condition *condition = health_condition_of(c->reason);
    text_add(c->what, "%s (%s)", condition->what, TEXT_COUNT(count));
    text_add(c->symptoms, "%s", condition->cause);
    cause_propose(c, ADVICE_ELECT, "run",
                  only == NULL ? "barnabas partition elect"
                               : TEXT_FORMAT("barnabas partition elect broker=%d", (int)only->id));
}

static void describe_withheld(const struct model *m, const struct model_broker *b,
                              struct preference withheld, struct model_cause *c)
{
    text_add(c->what, "%s %s away from broker %d", TEXT_COUNT(withheld.count),
             withheld.count == 1 ? "leader stays" : "leaders stay", (int)b->id);
    text_add(c->remedy, "wait, because broker %d %s", (int)b->id,
             describe_rank(m, b, withheld.rank));
    cause_add_broker(c, b->id);
}

int cause_actions_describe_elections(const struct model *m, const struct model_reason *r,
                                     struct model_cause out[CAUSE_ACTIONS_MAX_ELECTIONS])
{
    AUTO_FREE struct preference *all = mem_array((size_t)m->broker_count + 1, sizeof *all);
    FOR_EACH_PARTITION(p, m) {
        const struct model_broker *b = model_reason_of_partition(r->id, p)
                                           ? model_find_broker(m, p->replicas[0].broker)
                                           : NULL;
        if (b != NULL && !model_is_evacuated(m, b->id)) {
            struct preference *of_broker = &all[b - m->brokers];
            of_broker->count++;
            of_broker->rank = MAX(of_broker->rank, rank_cautiously(m, p, p->replicas));
        }
    }
    const struct model_cause blank = {r->id, r->severity, .since_ms = r->since_ms};
    const struct model_broker *healthy = NULL;
    int64_t electable = 0;
    int count = 0;
    for (int i = 0; i < m->broker_count; i++) {
        if (all[i].count > 0 && all[i].rank == LEADER_HEALTHY) {
            healthy = healthy == NULL ? &m->brokers[i] : healthy;
            electable += all[i].count;
        } else if (all[i].count > 0 && count < CAUSE_ACTIONS_MAX_ELECTIONS - 1) {
            out[count] = blank;
            describe_withheld(m, &m->brokers[i], all[i], &out[count++]);
        }
    }
    if (healthy != NULL) {
        /* Beside an unfit broker, the healthy ones get their leaders back one after the other. */
        out[count] = blank;
        describe_election(count > 0 ? healthy : NULL, electable, &out[count]);
        count++;
    }
    return count;
}
