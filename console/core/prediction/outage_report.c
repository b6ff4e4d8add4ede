#include "console/core/prediction/outage_report.h"

#include "console/core/prediction/outage_moves.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/transactions.h"

static const char offsets_topic[] = "__consumer_offsets";
static const char transactions_topic[] = "__transaction_state";

void outage_ids_text(const int32_t *ids, int count, char out[TEXT_MAX])
{
    for (int i = 0; i < count; i++) {
        text_add(out, "%s%d", i == 0 ? "" : ",", (int)ids[i]);
    }
}

static void insert_id(int32_t *ids, int *count, int32_t id)
{
    int at = BISECT(i, *count, ids[i] < id);
    if (at == *count || ids[at] != id) {
        memmove(ids + at + 1, ids + at, (size_t)((*count)++ - at) * sizeof *ids);
        ids[at] = id;
    }
}

static enum err select_rack(const struct model *m, const char *rack, int32_t *ids, int *count,
                            struct err_text *text)
{
    char racks[TEXT_MAX] = "";
    for (int i = 0; i < m->broker_count; i++) {
        const char *own = m->brokers[i].rack;
        if (str_equal(own, rack)) {
            insert_id(ids, count, m->brokers[i].id);
        }
        if (own != NULL && !ARRAY_ANY(earlier, m->brokers, i, str_equal(earlier->rack, own))) {
            text_add(racks, "%s%s", racks[0] == '\0' ? "" : ", ", TEXT_SAFE(own));
        }
    }
    err_set(text, "no broker is in rack %.100s; %s%.300s", TEXT_SAFE(rack),
            racks[0] == '\0' ? "no broker sets broker.rack" : "the racks are ", racks);
    return *count > 0 ? ERR_NONE : ERR_NOT_FOUND;
}

static enum err select_ids(const struct model *m, const char *list, int32_t *ids, int *count,
                           struct err_text *text)
{
    char *end = NULL;
    for (const char *at = list; end == NULL || *end != '\0'; at = end + 1) {
        long long id = strtoll(at, &end, 10);
        if (*at < '0' || *at > '9' || id > INT32_MAX || (*end != ',' && *end != '\0')) {
            err_set(text, "--broker %.100s: expected node ids separated by commas, such as 1,4",
                    TEXT_SAFE(list));
            return ERR_INVALID;
        }
        if (model_find_broker(m, (int32_t)id) == NULL && model_find_voter(m, (int32_t)id) == NULL) {
            err_set(text, "node %lld is not a broker or a voter of this cluster", id);
            return ERR_NOT_FOUND;
        }
        insert_id(ids, count, (int32_t)id);
    }
    return ERR_NONE;
}

enum err outage_select(const struct model *m, const char *rack, const char *ids,
                       struct arena *arena, struct outage *out, struct err_text *text)
{
    int32_t *nodes =
        arena_array(arena, (size_t)(m->broker_count + m->quorum.node_count) + 1, sizeof *nodes);
    int count = 0;
    enum err e = rack == NULL ? ERR_NONE : select_rack(m, rack, nodes, &count, text);
    if (e == ERR_NONE && ids != NULL) {
        e = select_ids(m, ids, nodes, &count, text);
    }
    *out = outage_of(m, nodes, count);
    return e;
}

static void add_note(struct outage_report *r, const char *note)
{
    ASSERT(r->note_count < OUTAGE_MAX_NOTES);
    r->notes[r->note_count++] = note;
}

#define ADD_NOTE(r, arena, ...) add_note(r, arena_printf(arena, __VA_ARGS__))

static void list_partitions(struct outage_report *r, struct arena *arena)
{
    const struct model *m = r->outage.model;
    int64_t count = r->impact.offline + r->impact.unclean + r->impact.unwritable;
    r->partitions = arena_array(arena, (size_t)count + 1, sizeof *r->partitions);
    for (enum outage_effect effect = OUTAGE_OFFLINE; r->partition_count < count; effect--) {
        FOR_EACH_PARTITION(p, m) {
            struct outage_partition predicted = outage_predict(&r->outage, p);
            if (predicted.effect == effect) {
                r->partitions[r->partition_count++] =
                    (struct outage_partition_risk){.partition = p, .predicted = predicted};
            }
        }
    }
}

static void note_unlisted_partitions(struct outage_report *r, struct arena *arena)
{
    const struct model *m = r->outage.model;
    int later = 0;
    FOR_EACH_PARTITION(p, m) {
        if (outage_predict(&r->outage, p).effect == OUTAGE_NONE) {
            r->faulty_count += model_partition_fault(p) >= MODEL_UNDER_MIN_ISR;
            later += model_is_reassigning(p) && !outage_target_survives(&r->outage, p);
        }
    }
    if (r->faulty_count > 0) {
        ADD_NOTE(r, arena,
                 "Not counted, because they are offline or under min ISR already: %s partition%s.",
                 TEXT_COUNT(r->faulty_count), text_plural(r->faulty_count));
    }
    if (later > 0) {
        ADD_NOTE(r, arena, "A reassignment in progress will put %s more partition%s at risk.",
                 TEXT_COUNT(later), text_plural(later));
    }
}

static enum outage_effect effect_on(const struct outage *o, const struct model_partition *p)
{
    return p == NULL ? OUTAGE_NONE : outage_predict(o, p).effect;
}

static void add_used_partition(struct outage_client_risk *risk, enum outage_effect effect)
{
    risk->partition_count += effect != OUTAGE_NONE;
    risk->worst = MAX(risk->worst, effect);
}

static bool is_affected(const struct outage_client_risk *risk)
{
    return risk->coordinator != OUTAGE_NONE || risk->partition_count > 0;
}

static void list_groups(struct outage_report *r, struct arena *arena)
{
    const struct outage *o = &r->outage;
    const struct model *m = o->model;
    r->groups = arena_array(arena, (size_t)m->group_count + 1, sizeof *r->groups);
    FOR_EACH(g, m->groups, m->group_count) {
        const struct model_topic *topic = NULL;
        struct outage_client_risk risk = {
            .name = g->group,
            .coordinator = effect_on(o, model_coordinator_partition(m, offsets_topic, g->group))};
        for (int j = 0; j < g->offset_count; j++) {
            const struct model_partition *p = model_consumed_partition(m, &g->offsets[j], &topic);
            enum outage_effect on_state = effect_on(o, model_share_state_partition(m, g, p));
            add_used_partition(&risk, effect_on(o, p));
            risk.coordinator = MAX(risk.coordinator, on_state);
        }
        r->groups[r->group_count] = risk;
        r->group_count += is_affected(&risk);
    }
}

static void list_transactions(struct outage_report *r, struct arena *arena)
{
    const struct outage *o = &r->outage;
    const struct model *m = o->model;
    r->transactions =
        arena_array(arena, (size_t)m->transactions.count + 1, sizeof *r->transactions);
    FOR_EACH_ITEM(t, m->transactions) {
        struct outage_client_risk risk = {.name = t->name};
        if (t->coordinator != MODEL_NO_BROKER) {
            risk.coordinator =
                effect_on(o, model_coordinator_partition(m, transactions_topic, t->name));
        }
        FOR_EACH(p, t->partitions, t->partition_count) {
            add_used_partition(&risk,
                               effect_on(o, model_find_partition(m, p->topic, p->partition)));
        }
        r->transactions[r->transaction_count] = risk;
        r->transaction_count += is_affected(&risk);
    }
}

/* `topic` holds the state of the `count` objects. */
static void note_unread(struct outage_report *r, struct arena *arena, const char *objects,
                        int count, const char *topic, const char *why)
{
    if (why == NULL && count > 0 &&
        model_coordinator_partition(r->outage.model, topic, "") == NULL) {
        why = arena_printf(arena, "this user may not describe %s", topic);
    }
    if (why != NULL) {
        r->is_complete = false;
        ADD_NOTE(r, arena, "More %s may be affected: %s.", objects, why);
    }
}

static void note_unread_clients(struct outage_report *r, struct arena *arena)
{
    const struct model *m = r->outage.model;
    const char *why = model_freshness_of(m, 1u << MODEL_GROUPS | 1u << MODEL_MEMBERS).why;
    for (int i = 0; why == NULL && i < m->group_count; i++) {
        why = m->groups[i].offsets_state == MODEL_READ ? NULL : "some offsets have not been read";
    }
    note_unread(r, arena, "groups", m->group_count, offsets_topic, why);
    why = m->transactions.idle_omitted ? "there are too many idle ones to list"
                                       : model_freshness_of(m, 1u << MODEL_TRANSACTIONS).why;
    note_unread(r, arena, "transactional ids", m->transactions.count, transactions_topic, why);
}

static void note_other_nodes(struct outage_report *r, struct arena *arena)
{
    const struct model *m = r->outage.model;
    char down[TEXT_MAX] = "";
    char dedicated[TEXT_MAX] = "";
    char rackless[TEXT_MAX] = "";
    bool has_racks = false;
    FOR_EACH(b, m->brokers, m->broker_count) {
        has_racks |= b->rack != NULL;
        if (!model_broker_responds(m, b->id)) {
            text_add(down, "%s%d", down[0] == '\0' ? "" : ",", (int)b->id);
        } else if (b->rack == NULL && !outage_includes(&r->outage, b->id)) {
            text_add(rackless, "%s%d", rackless[0] == '\0' ? "" : ",", (int)b->id);
        }
    }
    FOR_EACH(v, m->quorum.nodes, m->quorum.node_count) {
        if (v->voter && model_find_broker(m, v->node) == NULL &&
            !outage_includes(&r->outage, v->node)) {
            text_add(dedicated, "%s%d", dedicated[0] == '\0' ? "" : ",", (int)v->node);
        }
    }
    if (down[0] != '\0') {
        ADD_NOTE(r, arena, "Brokers that are unresponsive or down already: %s.", down);
    }
    if (has_racks && rackless[0] != '\0') {
        ADD_NOTE(r, arena, "Brokers without broker.rack, assumed to survive: %s.", rackless);
    }
    if (dedicated[0] != '\0') {
        ADD_NOTE(r, arena,
                 "Controllers assumed to survive: %s. They report no rack; add them with --broker.",
                 dedicated);
    }
}

struct outage_report outage_report_of(const struct outage *o, struct arena *arena)
{
    struct outage_report r = {.outage = *o, .impact = outage_impact(o), .is_complete = true};
    r.verdict = outage_judge(o, &r.impact);
    list_partitions(&r, arena);
    outage_plan_moves(&r, arena);
    const char *doubt = outage_find_doubt(o, &r.impact);
    if (doubt != NULL) {
        r.is_complete = false;
        ADD_NOTE(&r, arena, "More partitions may be affected: %s.", doubt);
    }
    if (r.partition_count > 0) {
        list_groups(&r, arena);
        list_transactions(&r, arena);
        note_unread_clients(&r, arena);
    }
    note_other_nodes(&r, arena);
    note_unlisted_partitions(&r, arena);
    return r;
}
