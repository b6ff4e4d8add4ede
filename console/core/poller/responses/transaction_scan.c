#include "console/core/poller/responses/transaction_scan.h"

#include "common/base/hash.h"
#include "common/wire/kafka_error.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/fields.h"

struct producer_index {
    struct scanned_producer producer;
    UT_hash_handle hh;
};

/* How often DescribeProducers has succeeded for a partition. */
struct partition_reads {
    int count;
    UT_hash_handle hh;
};

static int *reads_of(struct transaction_scan *s, const char *topic, int32_t partition)
{
    struct partition_reads *reads;
    const char *key = arena_printf(&s->arena, "%s:%d", topic, (int)partition);
    HASH_FIND(hh, s->reads, key, strlen(key), reads);
    if (reads == NULL) {
        reads = arena_alloc(&s->arena, sizeof *reads);
        HASH_ADD_KEYPTR(hh, s->reads, key, strlen(key), reads);
    }
    return &reads->count;
}

static struct scanned_producer *find_producer(const struct transaction_scan *s, int64_t id)
{
    struct producer_index *entry = HASH_GET(s->by_id, &id, sizeof id);
    return entry == NULL ? NULL : &entry->producer;
}

static struct scanned_producer *add_producer(struct transaction_scan *s, int64_t id)
{
    struct scanned_producer *producer = find_producer(s, id);
    if (producer == NULL) {
        struct producer_index *entry = arena_alloc(&s->arena, sizeof *entry);
        producer = &entry->producer;
        producer->value = (struct model_transaction){
            .name = arena_printf(&s->arena, "producer:%lld", (long long)id),
            .producer_id = id,
            .coordinator = MODEL_NO_BROKER,
            .producer_epoch = MODEL_UNKNOWN,
            .timeout_ms = MODEL_UNKNOWN,
            .started_ms = MODEL_UNKNOWN};
        HASH_ADD(hh, s->by_id, producer.value.producer_id, sizeof id, entry);
        *ARENA_PUSH(&s->arena, s->producers, s->count) = producer;
    }
    return producer;
}

static struct scanned_partition *add_partition(struct transaction_scan *s,
                                               struct scanned_producer *producer, const char *topic,
                                               int32_t partition)
{
    FOR_EACH_MUTABLE(p, producer->partitions, producer->count) {
        if (p->value.partition == partition && strcmp(p->value.topic, topic) == 0) {
            return p;
        }
    }
    struct scanned_partition *p = ARENA_PUSH(&s->arena, producer->partitions, producer->count);
    *p = (struct scanned_partition){.value = {.topic = topic,
                                              .partition = partition,
                                              .first_offset = MODEL_UNKNOWN,
                                              .last_record_ms = MODEL_UNKNOWN}};
    return p;
}

static void add_open_transactions(struct transaction_scan *s, const char *topic,
                                  const struct describe_producers_response_partition *r,
                                  bool repeated)
{
    ++*reads_of(s, topic, r->partition_index);
    s->unchecked -= !repeated && s->unchecked > 0;
    FOR_EACH_ITEM(from, r->active_producers) {
        if (from->current_txn_start_offset < 0) {
            continue;
        }
        struct scanned_partition *p =
            add_partition(s, add_producer(s, from->producer_id), topic, r->partition_index);
        if (repeated) {
            p->still_open = p->value.first_offset == from->current_txn_start_offset &&
                            p->value.producer_epoch == from->producer_epoch;
        } else {
            p->open = true;
            p->value.first_offset = from->current_txn_start_offset;
            p->value.last_record_ms = model_or_unknown(from->last_timestamp);
            p->value.producer_epoch = from->producer_epoch;
            p->value.coordinator_epoch = from->coordinator_epoch;
        }
    }
}

void transaction_scan_add_producers(struct transaction_scan *s,
                                    const struct describe_producers_response *r, bool repeated)
{
    FOR_EACH_ITEM(t, r->topics) {
        const char *topic = wire_str_dup(&s->arena, t->name);
        FOR_EACH_ITEM(p, t->partitions) {
            s->denied += !repeated && p->error_code == KAFKA_TOPIC_AUTHORIZATION_FAILED;
            if (p->error_code == KAFKA_NONE) {
                add_open_transactions(s, topic, p, repeated);
            }
        }
    }
}

void transaction_scan_add_listing(struct transaction_scan *s, int32_t broker,
                                  const struct list_transactions_response *r, bool complete)
{
    if (r->error_code != KAFKA_NONE) {
        return;
    }
    if (complete) {
        *ARENA_PUSH(&s->arena, s->listed, s->listed_count) = broker;
    }
    FOR_EACH_ITEM(from, r->transaction_states) {
        const char *state = wire_str_dup(&s->arena, from->transaction_state);
        if (s->omit_idle && !transaction_state_is_active(state) &&
            find_producer(s, from->producer_id) == NULL) {
            continue;
        }
        struct scanned_producer *producer = add_producer(s, from->producer_id);
        struct model_transaction *t = &producer->value;
        producer->disputed |= t->coordinator != MODEL_NO_BROKER && t->coordinator != broker;
        t->coordinator = broker;
        t->name = wire_str_dup(&s->arena, from->transactional_id);
        t->state = state;
    }
}

void transaction_scan_add_descriptions(struct transaction_scan *s,
                                       const struct describe_transactions_response *r)
{
    FOR_EACH_ITEM(from, r->transaction_states) {
        struct scanned_producer *producer = find_producer(s, from->producer_id);
        if (from->error_code != KAFKA_NONE || producer == NULL ||
            !wire_str_is(from->transactional_id, producer->value.name)) {
            continue;
        }
        struct model_transaction *t = &producer->value;
        t->state = wire_str_dup(&s->arena, from->transaction_state);
        t->producer_epoch = from->producer_epoch;
        t->timeout_ms = from->transaction_timeout_ms;
        t->started_ms = model_or_unknown(from->transaction_start_time_ms);
        FOR_EACH(written, from->topics.items,
                 transaction_state_is_active(t->state) ? from->topics.count : 0) {
            const char *topic = wire_str_dup(&s->arena, written->topic);
            FOR_EACH_ITEM(partition, written->partitions) {
                add_partition(s, producer, topic, *partition)->owned = true;
            }
        }
    }
}

bool transaction_scan_is_complete(const struct transaction_scan *s, const struct model *m)
{
    const struct model_topic *t = model_find_topic(m, TRANSACTION_STATE_TOPIC);
    return t != NULL && t->partition_count > 0 &&
           ARRAY_ALL(p, t->partitions, t->partition_count,
                     ARRAY_CONTAINS(s->listed, s->listed_count, p->leader));
}

/* Returns why the coordinators' responses do not prove that a partition has no owner, or NULL. */
static const char *find_doubt(const struct transaction_scan *s, const struct model *m,
                              const struct scanned_producer *producer)
{
    const struct model_transaction *t = &producer->value;
    if (model_find_topic(m, TRANSACTION_STATE_TOPIC) == NULL) {
        return "this user cannot describe topic " TRANSACTION_STATE_TOPIC;
    }
    if (model_quorum_is_lost(m)) {
        return "without a controller, the coordinators may be out of date";
    }
    if (!transaction_scan_is_complete(s, m) || producer->disputed) {
        return "a transaction coordinator is unavailable or moving";
    }
    if (t->coordinator == MODEL_NO_BROKER) {
        return s->sees_all_ids ? NULL : "ACLs may hide its transactional id from this user";
    }
    return model_known(t->producer_epoch) ? NULL : "its coordinator did not describe it";
}

/* Carries over how long partitions have been suspect. Those that could not be read stay open. */
static void add_previous(struct transaction_scan *s, const struct model *m,
                         const struct model_transaction *t, bool same_coordinators)
{
    FOR_EACH(old, t->partitions, t->partition_count) {
        if (old->status <= TRANSACTION_OWNED ||
            model_find_partition(m, old->topic, old->partition) == NULL) {
            continue;
        }
        struct scanned_partition *p =
            add_partition(s, add_producer(s, t->producer_id), old->topic, old->partition);
        if (*reads_of(s, old->topic, old->partition) == 0) {
            p->value = *old;
            p->open = true;
        } else if (same_coordinators && p->value.first_offset == old->first_offset) {
            p->value.suspect_ms = old->suspect_ms;
        }
    }
}

static enum transaction_status evaluate(struct transaction_scan *s, const struct model *m,
                                        struct scanned_producer *producer,
                                        struct scanned_partition *p)
{
    int64_t since_ms = p->value.suspect_ms != 0 ? p->value.suspect_ms : s->began_ms;
    p->value.suspect_ms = 0;
    if (p->owned) {
        return TRANSACTION_OWNED;
    }
    if (!p->open || (!p->still_open && *reads_of(s, p->value.topic, p->value.partition) > 1)) {
        return TRANSACTION_IDLE;
    }
    const char *doubt = p->still_open ? find_doubt(s, m, producer)
                                      : "a partition leader did not describe its producers";
    if (doubt != NULL) {
        producer->value.doubt = doubt;
        return TRANSACTION_UNVERIFIED;
    }
    p->value.suspect_ms = since_ms;
    return s->began_ms - since_ms >= TRANSACTION_CONFIRM_MS ? TRANSACTION_HANGING
                                                            : TRANSACTION_SUSPECT;
}

DEFINE_ORDER(by_partition, struct transaction_partition, strcmp(a->topic, b->topic),
             COMPARE(a->partition, b->partition));

/* Open and idle transactions share one order, so that rows do not move with every commit. */
DEFINE_ORDER(by_urgency, struct model_transaction,
             COMPARE(b->status > TRANSACTION_OWNED, a->status > TRANSACTION_OWNED),
             strcmp(a->name, b->name));

static void finish_producer(struct transaction_scan *s, const struct model *m,
                            struct scanned_producer *producer)
{
    struct model_transaction *t = &producer->value;
    t->status = transaction_state_is_active(t->state) ? TRANSACTION_OWNED : TRANSACTION_IDLE;
    t->partitions = arena_array(&s->arena, producer->count + 1, sizeof *t->partitions);
    FOR_EACH_MUTABLE(p, producer->partitions, producer->count) {
        p->value.status = evaluate(s, m, producer, p);
        t->status = MAX(p->value.status, t->status);
        if (p->value.status != TRANSACTION_IDLE) {
            t->partitions[t->partition_count++] = p->value;
        }
    }
    ARRAY_SORT(t->partitions, t->partition_count, by_partition);
}

static void name_blocking_transaction(struct model *draft, struct model_offset *o)
{
    const struct transaction_partition key = {.topic = o->topic, .partition = o->partition};
    FOR_EACH_ITEM(t, draft->transactions) {
        const struct transaction_partition *p =
            ARRAY_SEARCH(&key, t->partitions, t->partition_count, by_partition);
        if (p != NULL && p->first_offset == o->stable_offset) {
            struct model_backlog *backlog = model_set_backlog(draft, o);
            backlog->producer_id = t->producer_id;
            backlog->transactional_id = t->coordinator == MODEL_NO_BROKER ? NULL : t->name;
            backlog->hanging = p->status == TRANSACTION_HANGING;
            return;
        }
    }
}

void transaction_scan_finish(struct transaction_scan *s, struct model *draft)
{
    const struct model_topic *log = model_find_topic(draft, TRANSACTION_STATE_TOPIC);
    struct model_transactions all = {.scanned_ms = s->began_ms,
                                     .unchecked = s->unchecked,
                                     .denied = s->denied,
                                     .idle_omitted = s->omit_idle};
    for (int i = 0; log != NULL && i < log->partition_count; i++) {
        all.coordinator_epochs = model_sum(all.coordinator_epochs, log->partitions[i].leader_epoch);
    }
    for (int i = 0; i < draft->transactions.count; i++) {
        add_previous(s, draft, &draft->transactions.items[i],
                     all.coordinator_epochs == draft->transactions.coordinator_epochs);
    }
    all.items = arena_array(&s->arena, s->count + 1, sizeof *all.items);
    for (size_t i = 0; i < s->count; i++) {
        const struct model_transaction *t = &s->producers[i]->value;
        finish_producer(s, draft, s->producers[i]);
        if (t->partition_count > 0 || t->coordinator != MODEL_NO_BROKER) {
            all.items[all.count++] = *t;
        }
    }
    ARRAY_SORT(all.items, all.count, by_urgency);
    fields_copy(&draft->arena, &transaction_list_fields, &all);
    draft->transactions = all;
    for (int i = 0; all.count > 0 && i < draft->group_count; i++) {
        for (int j = 0; j < draft->groups[i].offset_count; j++) {
            if (model_at_open_transaction(&draft->groups[i].offsets[j])) {
                name_blocking_transaction(draft, &draft->groups[i].offsets[j]);
            }
        }
    }
}

void transaction_scan_free(struct transaction_scan *s)
{
    HASH_CLEAR(hh, s->by_id);
    HASH_CLEAR(hh, s->reads);
    arena_free(&s->arena);
    *s = (struct transaction_scan){0};
}
