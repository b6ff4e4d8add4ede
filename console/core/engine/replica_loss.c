#include "console/core/engine/replica_loss.h"

#include "console/base/config_value.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/consequences.h"
#include "console/core/health/voters.h"

/* A partition after the change. */
struct remainder {
    const struct model_partition *partition;
    int copies;
    int in_sync;
    int64_t min_isr; /* May be unknown. */
};

struct tally {
    int deleted_replicas;
    int unsized_replicas; /* Those of them whose size is unknown. */
    int64_t deleted_bytes;
    int reduced_partitions;   /* Their replication factor falls. */
    int stalled_partitions;   /* They reject writes until their new replicas catch up. */
    struct remainder weakest; /* Its `partition` is NULL if the plan affects none. */
    /* A topic whose default minimum changes with its replication factor, or NULL. */
    const struct model_topic *changed_default;
    int64_t new_default_min_isr;
};

/* Returns how many in-sync copies may fail before writes do. Kafka caps the minimum at the
 * number of replicas (Partition.effectiveMinIsr). */
static int64_t count_spare_replicas(struct remainder r)
{
    return r.in_sync - MIN(MAX(r.min_isr, 1), r.copies);
}

static void add_remainder(struct tally *tally, struct remainder r)
{
    int64_t difference = count_spare_replicas(r) - count_spare_replicas(tally->weakest);
    if (tally->weakest.partition == NULL || difference < 0 ||
        (difference == 0 && r.in_sync < tally->weakest.in_sync)) {
        tally->weakest = r;
    }
}

static void add_reassignment(struct tally *tally, const struct model_partition *p,
                             struct action_brokers target, int64_t min_isr)
{
    struct remainder after = {p, target.count, target.count, min_isr};
    int kept = 0;
    FOR_EACH(r, p->replicas, p->replica_count) {
        if (action_brokers_contain(target, r->broker)) {
            kept++;
            after.in_sync -= !r->in_sync && (!r->adding || r->offline);
        } else {
            tally->deleted_replicas++;
            tally->unsized_replicas += !model_known(r->size_bytes);
            tally->deleted_bytes = model_sum(tally->deleted_bytes, r->size_bytes);
        }
    }
    tally->reduced_partitions += target.count < model_replication_factor(p);
    /* In Kafka, a new replica raises a capped minimum before it has joined the ISR. */
    tally->stalled_partitions += !p->topic->ignores_adding_replicas && kept < target.count &&
                                 p->topic->min_insync > p->replica_count &&
                                 model_partition_fault(p) < MODEL_UNDER_MIN_ISR;
    if (kept != p->replica_count || kept != target.count || min_isr > p->topic->min_insync) {
        add_remainder(tally, after);
    }
}

/* Without the topic's configs, only a value other than the default shows that it has its own. */
static bool inherits_min_isr(const struct model_topic *t, const struct effect *e)
{
    return t->overrides != NULL
               ? model_find_setting(t->overrides, e->key) == NULL
               : e->old_value == NULL || t->min_insync == strtol(e->old_value, NULL, 10);
}

/* Returns the new min.insync.replicas of each topic of the snapshot, or 0 if the plan sets none. */
static int64_t *find_new_min_isrs(const struct action_plan *plan, const struct model *m,
                                  struct arena *arena)
{
    int64_t *values = arena_array(arena, (size_t)m->topic_count + 1, sizeof *values);
    for (const struct effect *e = plan->effects; e != NULL; e = e->next) {
        if (e->type != EFFECT_CHANGES_SETTING || !str_equal(e->key, "min.insync.replicas") ||
            e->new_value == NULL) {
            continue;
        }
        int64_t value = strtol(e->new_value, NULL, 10);
        const struct model_topic *named = e->topic != NULL ? model_find_topic(m, e->topic) : NULL;
        if (named != NULL) {
            values[named - m->topics] = value;
        }
        for (int i = 0; e->topic == NULL && i < m->topic_count; i++) {
            values[i] = values[i] == 0 && inherits_min_isr(&m->topics[i], e) ? value : values[i];
        }
    }
    return values;
}

void replica_loss_poll_topic(struct poll_scope *scope, const char *topic)
{
    enum { TOPICS_MAX = 500 }; /* Each poll compares every topic with all of these names. */
    if (topic[0] != '\0' && scope->setting_count < TOPICS_MAX) {
        poll_scope_add_settings(scope, topic, MODEL_NO_BROKER);
    }
}

/* Returns true if barnabasd derives the topic's minimum from its number of replicas. Only then does
 * a default have a fallback. Returns false if the plan has not polled the topic's configs. */
static bool has_default_min_isr(const struct model *m, const struct model_topic *t)
{
    const struct model_settings *configs = model_find_settings(m, t->name, MODEL_NO_BROKER);
    const struct model_setting *s =
        configs != NULL ? model_find_setting(configs, "min.insync.replicas") : NULL;
    return s != NULL && str_equal(s->source, "default") && s->fallback != NULL;
}

static struct action_brokers find_target(struct action_plan *plan, const struct action_row *row,
                                         const struct model_partition *p)
{
    return row->to_replicas.count > 0 ? row->to_replicas : action_original_replicas(plan, p);
}

/* Returns the default minimum of `t` after the plan's reassignments. It rises once every partition
 * has three replicas, and falls once none has (broker/controller/topics/defaults_review.c). */
static int64_t predict_default_min_isr(struct action_plan *plan, const struct model *m,
                                       const struct model_topic *t)
{
    enum { DEFAULT_FACTOR = 3, DEFAULT_MIN_ISR = 2 };
    int replicated = ARRAY_SUM(int, p, t->partitions, t->partition_count,
                               model_replication_factor(p) >= DEFAULT_FACTOR);
    FOR_EACH(row, plan->rows, plan->row_count) {
        const struct model_partition *p =
            action_row_needs(plan, row, ACTION_PHASE_REPLICAS) && str_equal(row->topic, t->name)
                ? model_find_partition(m, row->topic, row->partition)
                : NULL;
        if (p != NULL) {
            replicated += (find_target(plan, row, p).count >= DEFAULT_FACTOR) -
                          (model_replication_factor(p) >= DEFAULT_FACTOR);
        }
    }
    return replicated == t->partition_count ? DEFAULT_MIN_ISR : replicated == 0 ? 1 : t->min_insync;
}

static struct tally count_copies(struct action_plan *plan, const struct model *m)
{
    LOCAL_ARENA(scratch);
    struct tally tally = {0};
    int64_t *new_min_isrs = find_new_min_isrs(plan, m, &scratch);
    bool *is_reassigned = arena_array(&scratch, (size_t)m->topic_count + 1, sizeof(bool));
    FOR_EACH(row, plan->rows, plan->row_count) {
        const struct model_partition *p = action_row_needs(plan, row, ACTION_PHASE_REPLICAS)
                                              ? model_find_partition(m, row->topic, row->partition)
                                              : NULL;
        if (p != NULL) {
            ptrdiff_t i = model_find_topic(m, row->topic) - m->topics;
            if (!is_reassigned[i] && new_min_isrs[i] == 0 && has_default_min_isr(m, p->topic)) {
                new_min_isrs[i] = predict_default_min_isr(plan, m, p->topic);
                if (new_min_isrs[i] != p->topic->min_insync) {
                    tally.changed_default = p->topic;
                    tally.new_default_min_isr = new_min_isrs[i];
                }
            }
            is_reassigned[i] = true;
            add_reassignment(&tally, p, find_target(plan, row, p),
                             new_min_isrs[i] > 0 ? new_min_isrs[i] : p->topic->min_insync);
        }
    }
    for (int i = 0; i < m->topic_count; i++) {
        const struct model_topic *t = &m->topics[i];
        bool is_raised = !is_reassigned[i] && new_min_isrs[i] > MAX(t->min_insync, 1);
        FOR_EACH(p, t->partitions, is_raised ? t->partition_count : 0) {
            add_remainder(&tally, (struct remainder){p, p->replica_count, model_in_sync_count(p),
                                                     new_min_isrs[i]});
        }
    }
    return tally;
}

static void describe_deletions(struct action_plan *plan, const struct tally *tally)
{
    char *line = consequences_add_line(plan, "deletes");
    text_add(line, "%d replica%s (%s)", tally->deleted_replicas,
             text_plural(tally->deleted_replicas),
             tally->unsized_replicas == tally->deleted_replicas
                 ? "size unknown"
                 : TEXT_FORMAT("%s%s", tally->unsized_replicas > 0 ? "at least " : "",
                               TEXT_SIZE(tally->deleted_bytes)));
    if (tally->reduced_partitions > 0) {
        text_add(line, "; %d partition%s will have fewer copies", tally->reduced_partitions,
                 text_plural(tally->reduced_partitions));
    } else {
        text_add(line, "; no replication factor falls");
    }
    consequences_add_figure(plan, "deleted_copies", tally->deleted_replicas);
    consequences_add_figure(plan, "deleted_copy_bytes",
                            tally->unsized_replicas > 0 ? MODEL_UNKNOWN : tally->deleted_bytes);
}

static void describe_remainder(struct action_plan *plan, struct remainder r)
{
    int64_t spare = count_spare_replicas(r);
    text_add(consequences_add_line(plan, "remaining"),
             "%d of %d in sync at worst (%s-%d), min ISR %s%s", r.in_sync, r.copies,
             TEXT_SAFE(r.partition->topic->name), (int)r.partition->partition,
             model_known(r.min_isr) ? TEXT_NUMBER(r.min_isr) : "unknown",
             spare < 0       ? ": writes will fail"
             : r.copies == 1 ? ": losing the broker loses the data"
             : spare == 0    ? ": writes will fail whenever one replica is down"
                             : "");
    consequences_add_figure(plan, "remaining_copies", r.copies);
    consequences_add_figure(plan, "remaining_in_sync", r.in_sync);
    consequences_add_figure(plan, "min_insync_replicas", r.min_isr);
}

static void describe_voters(struct action_plan *plan, const struct model *m, int32_t removed)
{
    int voters = 0;
    int in_sync = 0;
    FOR_EACH(v, m->quorum.nodes, m->quorum.node_count) {
        voters += v->voter && v->node != removed;
        in_sync += v->node != removed && model_voter_is_dependable(m, v);
    }
    int majority = voters / 2 + 1;
    text_add(consequences_add_line(plan, "remaining"), "%d of %d voters in sync, majority %d%s",
             in_sync, voters, majority,
             in_sync > majority ? "" : ": the quorum stops if one of them fails");
    consequences_add_figure(plan, "remaining_copies", voters);
    consequences_add_figure(plan, "remaining_in_sync", in_sync);
}

/* Only a broker without visible replicas is unregistered. */
static void describe_unregistration(struct action_plan *plan, const struct model *m)
{
    text_add(consequences_add_line(plan, "remaining"), "every copy of every partition%s",
             model_may_hide_names(&m->security) ? " that this user may describe; others are unknown"
                                                : "");
    consequences_add_figure(plan, "deleted_copies",
                            model_may_hide_names(&m->security) ? MODEL_UNKNOWN : 0);
}

/* The controller elects leaders for the offline partitions once a setting allows it to. */
static void review_unclean_setting(struct action_plan *plan, const struct action_spec *spec,
                                   const struct model *m)
{
    int64_t offline = 0;
    for (const struct effect *e = plan->effects; e != NULL; e = e->next) {
        if (e->type != EFFECT_CHANGES_SETTING ||
            !str_equal(e->key, "unclean.leader.election.enable") ||
            config_value_equal(e->old_value, "true") || !config_value_equal(e->new_value, "true")) {
            continue;
        }
        const struct model_topic *t = e->topic != NULL ? model_find_topic(m, e->topic) : NULL;
        if (t == NULL) {
            offline = model_count(m).offline;
            break;
        }
        offline += ARRAY_SUM(int64_t, p, t->partitions, t->partition_count,
                             model_partition_fault(p) == MODEL_OFFLINE);
    }
    if (offline > 0) {
        text_add(consequences_add_line(plan, "at risk"),
                 "an unknown number of records in %s offline partition%s; `barnabas partition "
                 "elect --unclean --dry-run` compares the logs",
                 TEXT_COUNT(offline), text_plural(offline));
        plan->undo_limit =
            text_or(plan->undo_limit, "for the setting, but lost records do not return");
        consequences_require_confirmation(plan, spec);
    }
}

void replica_loss_review(struct action_plan *plan, const struct action_spec *spec,
                         const struct model *m)
{
    struct tally tally = count_copies(plan, m);
    review_unclean_setting(plan, spec, m);
    if (tally.deleted_replicas > 0) {
        describe_deletions(plan, &tally);
    }
    if (tally.weakest.partition != NULL) {
        describe_remainder(plan, tally.weakest);
    } else if (plan->effects != NULL && plan->effects->type == EFFECT_REMOVES_VOTER) {
        describe_voters(plan, m, plan->effects->broker);
    } else if (plan->effects != NULL && plan->effects->type == EFFECT_REMOVES_BROKER) {
        describe_unregistration(plan, m);
    }
    if (tally.changed_default != NULL) {
        text_add(consequences_add_line(plan, "min ISR"), "the default of topic %s %s",
                 TEXT_SAFE(tally.changed_default->name),
                 tally.new_default_min_isr > 1
                     ? "rises to 2 once three replicas are in sync"
                     : "falls to 1, so an acknowledged record may have only one copy");
    }
    if (tally.stalled_partitions > 0) {
        text_add(consequences_add_line(plan, "writes"),
                 "%d partition%s will reject writes until the new replicas catch up, "
                 "because min.insync.replicas exceeds the current replica count",
                 tally.stalled_partitions, text_plural(tally.stalled_partitions));
    }
    if (tally.reduced_partitions > 0) {
        consequences_require_confirmation(plan, spec);
    }
}
