#include "console/core/snapshot/transactions.h"

#include "console/core/snapshot/freshness.h"

int transaction_count_partitions(const struct model_transaction *t, enum transaction_status status)
{
    return ARRAY_SUM(int, partition, t->partitions, t->partition_count,
                     partition->status == status);
}

int transactions_count(const struct model *m, enum transaction_status status)
{
    return ARRAY_SUM(int, transaction, m->transactions.items, m->transactions.count,
                     transaction_count_partitions(transaction, status) > 0);
}

const struct model_transaction *transaction_find(const struct model *m, const char *name)
{
    const struct model_transaction *by_producer = NULL;
    FOR_EACH_ITEM(t, m->transactions) {
        char alias[32];
        if (strcmp(t->name, name) == 0) {
            return t;
        }
        snprintf(alias, sizeof alias, "producer:%lld", (long long)t->producer_id);
        by_producer = strcmp(alias, name) == 0 ? t : by_producer;
    }
    return by_producer;
}

const struct model_transaction *transaction_blocking(const struct model *m,
                                                     const struct model_offset *o)
{
    int count = model_at_open_transaction(o) ? m->transactions.count : 0;
    return ARRAY_FIND(t, m->transactions.items, count,
                      t->producer_id == model_backlog_of(o)->producer_id);
}

bool transaction_blocks_group(const struct transaction_partition *p, const struct model_group *g)
{
    const struct model_offset *o =
        g->progress == MODEL_KEEPS_UP
            ? NULL
            : model_find_offset(g, g->offset_count, p->topic, p->partition);
    return o != NULL && model_at_open_transaction(o) && o->stable_offset == p->first_offset;
}

bool transaction_state_is_active(const char *state)
{
    return state != NULL && strcmp(state, "Empty") != 0 && strcmp(state, "Dead") != 0 &&
           strcmp(state, "CompleteCommit") != 0 && strcmp(state, "CompleteAbort") != 0;
}

int64_t transaction_age_ms(const struct model *m, const struct model_transaction *t)
{
    int64_t since_ms = t->status == TRANSACTION_OWNED ? t->started_ms : 0;
    for (int i = 0; t->status > TRANSACTION_OWNED && i < t->partition_count; i++) {
        const struct transaction_partition *p = &t->partitions[i];
        if (p->status == t->status && p->last_record_ms > since_ms) {
            since_ms = p->last_record_ms;
        }
    }
    return t->status == TRANSACTION_IDLE ? MODEL_NONE : model_age_ms(m, MAX(since_ms, 0));
}

const char *transaction_status_name(enum transaction_status status)
{
    static const char *const names[] = {"idle", "open", "unverified", "checking", "hanging"};
    return names[status];
}

void transaction_list_partitions(const struct model_transaction *t, char out[TEXT_MAX])
{
    enum { MAX_LISTED = 3 };
    int count = 0;
    FOR_EACH(p, t->partitions, t->partition_count) {
        if (p->status == t->status && ++count <= MAX_LISTED) {
            text_add(out, "%s%s-%d", count == 1 ? "" : ", ", p->topic, (int)p->partition);
        }
    }
    if (count > MAX_LISTED) {
        text_add(out, " and %s more", TEXT_COUNT(count - MAX_LISTED));
    }
}
