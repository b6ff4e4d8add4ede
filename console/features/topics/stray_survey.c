/* Happy path: each broker lists its strays -> those of the selected topics and of the transaction
 * log are inspected -> the best copy of each partition of that log is searched for the open
 * transactions. Each broker has one request in flight.
 *
 * Failure modes: any error fails the query, because the unread stray may be the best one. */
#include "console/features/topics/stray_survey.h"

#include <fnmatch.h>

static enum stray_role role_of(const char *name)
{
    if (strcmp(name, "__consumer_offsets") == 0 || strcmp(name, "__share_group_state") == 0) {
        return STRAY_ROLE_GROUPS;
    }
    return strcmp(name, "__transaction_state") == 0     ? STRAY_ROLE_TRANSACTIONS
           : strcmp(name, "__remote_log_metadata") == 0 ? STRAY_ROLE_REMOTE
                                                        : STRAY_ROLE_TOPIC;
}

DEFINE_ORDER(by_topic, struct surveyed_replica, COMPARE(role_of(a->name), role_of(b->name)),
             strcmp(a->name, b->name),
             memcmp(&a->is.topic_id, &b->is.topic_id, sizeof(struct uuid)))

DEFINE_ORDER(by_replica, struct surveyed_replica, by_topic(a, b),
             COMPARE(a->is.partition, b->is.partition), COMPARE(a->broker, b->broker))

DEFINE_ORDER(by_producer, struct stray_transaction, COMPARE(a->is.producer_id, b->is.producer_id),
             by_replica(a->copy, b->copy))

static void collect_copies(struct stray_survey *s, struct arena *arena)
{
    int count = ARRAY_SUM(int, b, s->brokers.items, s->brokers.count,
                          b->listing != NULL ? b->listing->strays.count : 0);
    ITEMS_RESERVE(arena, s->copies, count);
    FOR_EACH_ITEM(broker, s->brokers) {
        for (int i = 0; broker->listing != NULL && i < broker->listing->strays.count; i++) {
            const struct list_adoptable_response_stray *stray = &broker->listing->strays.items[i];
            s->copies.items[s->copies.count++] =
                (struct surveyed_replica){*stray, stray->topic.data, .broker = broker->id};
        }
    }
    ARRAY_SORT(s->copies.items, count, by_replica);
}

static void group_copies(struct stray_survey *s, struct arena *arena)
{
    struct stray_partition *next = arena_array(arena, (size_t)s->copies.count, sizeof *next);
    s->logs = arena_array(arena, (size_t)s->copies.count, sizeof *s->logs);
    ITEMS_RESERVE(arena, s->topics, s->copies.count);
    for (int i = 0; i < s->copies.count; i++) {
        struct surveyed_replica *copy = &s->copies.items[i];
        bool begins_topic = i == 0 || by_topic(copy - 1, copy) != 0;
        if (begins_topic) {
            s->topics.items[s->topics.count++] =
                (struct stray_topic){copy, role_of(copy->name), .partitions.items = next};
        }
        if (begins_topic || copy[-1].is.partition != copy->is.partition) {
            *next++ = (struct stray_partition){.copies = copy, .logs = &s->logs[i]};
            s->topics.items[s->topics.count - 1].partitions.count++;
        }
        next[-1].count++;
    }
}

static bool has_id(const struct stray_topic *topic, const char *word)
{
    return strcmp(word, UUID_TEXT(&topic->first->is.topic_id)) == 0;
}

bool stray_survey_matches(const struct stray_topic *topic, const char *word)
{
    return has_id(topic, word) || fnmatch(word, topic->first->name, 0) == 0;
}

/* The `count` topics have the same name. A topic id overrides a name or a pattern. */
static void select_among(struct stray_topic *topics, int count, const struct action_spec *spec)
{
    const struct word_list *names = &stray_selection_of(spec)->names;
    if (topics->role == STRAY_ROLE_REMOTE ||
        (topics->role == STRAY_ROLE_GROUPS && stray_selection_of(spec)->skips_groups)) {
        return;
    }
    int selected = 0;
    FOR_EACH_MUTABLE(topic, topics, count) {
        topic->is_selected = ARRAY_ANY(word, names->items, names->count, has_id(topic, *word));
        selected += topic->is_selected;
    }
    bool selects_all = selected == 0 && (topics->role != STRAY_ROLE_TOPIC ||
                                         ARRAY_ANY(word, names->items, names->count,
                                                   stray_survey_matches(topics, *word)));
    FOR_EACH_MUTABLE(topic, topics, count) {
        topic->is_selected |= selects_all;
        topic->is_ambiguous = (selects_all ? count : selected) > 1;
        FOR_EACH_ITEM(partition, topic->partitions) {
            FOR_EACH_MUTABLE(copy, partition->copies, partition->count) {
                copy->is_due = topic->is_selected;
            }
        }
    }
}

static void choose_leaders(struct stray_survey *s, struct arena *arena)
{
    ITEMS_RESERVE(arena, s->transactions,
                  ARRAY_SUM(int, log, s->logs, s->copies.count, log->open_transactions.count));
    int rotation = 0;
    FOR_EACH_ITEM(topic, s->topics) {
        FOR_EACH_MUTABLE(p, topic->partitions.items, topic->partitions.count) {
            p->leader = adoption_choose_leader(p->logs, p->count, rotation++);
            p->copies[p->leader].is_due =
                topic->is_selected && topic->role == STRAY_ROLE_TRANSACTIONS;
            FOR_EACH_ITEM(open, p->logs[p->leader].open_transactions) {
                s->transactions.items[s->transactions.count++] =
                    (struct stray_transaction){.copy = &p->copies[p->leader], .is = *open};
            }
        }
    }
    ARRAY_SORT(s->transactions.items, s->transactions.count, by_producer);
    struct inspect_stray_request_transaction *next =
        ITEMS_NEW(arena, s->request.transactions, s->transactions.count);
    FOR_EACH_ITEM(open, s->transactions) {
        *next++ = (struct inspect_stray_request_transaction){
            open->is.producer_id, open->is.producer_epoch, open->copy->is.topic,
            open->copy->is.partition, open->is.last_timestamp_ms};
    }
}

static void read_outcomes(struct action_query *q, const struct inspect_stray_response *log)
{
    struct stray_survey *s = q->data;
    s->has_damaged_outcomes |= log->is_damaged || log->outcomes.count != s->transactions.count;
    for (int i = 0; i < MIN(log->outcomes.count, s->transactions.count); i++) {
        const struct inspect_stray_response_outcome *found = &log->outcomes.items[i];
        struct stray_transaction *open = &s->transactions.items[i];
        if (found->transactional_id.size > 0 && open->outcome == ADOPTION_UNDECIDED) {
            open->transactional_id = found->transactional_id.data;
            open->outcome = (enum adoption_outcome)found->outcome;
        }
    }
}

static void update_progress(struct action_query *q)
{
    const struct stray_survey *s = q->data;
    ASSERT(s->inspected_count <= s->due_count);
    text_format(q->progress, "%d of %d strays %s", s->inspected_count, s->due_count,
                s->transactions.count > 0 ? "searched for transaction outcomes" : "inspected");
}

static action_query_read_fn read_inspection;

/* Returns false if the broker has no further copy to inspect. */
static bool inspect_next(struct action_query *q, struct stray_broker *broker)
{
    struct stray_survey *s = q->data;
    for (; broker->position < s->copies.count; broker->position++) {
        struct surveyed_replica *copy = &s->copies.items[broker->position];
        if (copy->is_due && copy->broker == broker->id) {
            s->request.topic_id = copy->is.topic_id;
            s->request.partition = copy->is.partition;
            copy->is_due = false;
            admin_inspect_stray(action_query_admin(q, read_inspection, broker), broker->id,
                                s->request);
            return true;
        }
    }
    return false;
}

static void inspect_due_copies(struct action_query *q)
{
    struct stray_survey *s = q->data;
    ASSERT(s->busy_brokers == 0);
    s->due_count = ARRAY_SUM(int, copy, s->copies.items, s->copies.count, copy->is_due);
    s->inspected_count = 0;
    update_progress(q);
    FOR_EACH_MUTABLE(broker, s->brokers.items, s->brokers.count) {
        broker->position = 0;
        s->busy_brokers += inspect_next(q, broker);
    }
}

static void read_inspection(struct action_query *q, const struct admin_result *result, void *item)
{
    struct stray_survey *s = q->data;
    struct stray_broker *broker = item;
    const struct inspect_stray_response *log = result->response;
    if (!admin_check(result, &q->error)) {
        err_wrap(&q->error, "broker %d", (int)broker->id);
        return;
    }
    s->inspected_count++;
    update_progress(q);
    bool reads_outcomes = s->transactions.count > 0;
    if (reads_outcomes) {
        read_outcomes(q, log);
    } else {
        s->logs[broker->position] = *log;
    }
    if (!inspect_next(q, broker) && --s->busy_brokers == 0 && !reads_outcomes) {
        choose_leaders(s, &q->arena);
        if (s->transactions.count > 0) {
            inspect_due_copies(q);
        }
    }
}

static void read_listing(struct action_query *q, const struct admin_result *result, void *item)
{
    struct stray_survey *s = q->data;
    struct stray_broker *broker = item;
    action_query_store(q, result, &broker->listing);
    if (broker->listing == NULL || !broker->listing->is_measured || --s->busy_brokers > 0) {
        return;
    }
    s->is_measured = true;
    collect_copies(s, &q->arena);
    group_copies(s, &q->arena);
    struct stray_topic *topics = s->topics.items;
    for (int from = 0, to = 1; to <= s->topics.count; to++) {
        if (to == s->topics.count ||
            strcmp(topics[to].first->name, topics[from].first->name) != 0) {
            select_among(&topics[from], to - from, &q->action->spec);
            from = to;
        }
    }
    inspect_due_copies(q);
}

void stray_survey_query(struct action_query *q, UNUSED const struct action_spec *spec,
                        const struct model *m)
{
    struct stray_survey *s = q->data = arena_alloc(&q->arena, sizeof *s);
    /* The metadata alone shows whether an adoption has worked. */
    ITEMS_NEW(&q->arena, s->brokers, q->action->sent_count == 0 ? m->broker_count : 0);
    for (int i = 0; i < s->brokers.count; i++) {
        s->brokers.items[i].id = m->brokers[i].id;
        if (m->brokers[i].alive) {
            s->busy_brokers++;
            admin_list_adoptable(action_query_admin(q, read_listing, &s->brokers.items[i]),
                                 m->brokers[i].id);
        }
    }
}
