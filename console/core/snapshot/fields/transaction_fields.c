/* The fields of transactions. See rows.h for the notation. */
#include "console/core/snapshot/fields/rows.h"
#include "console/core/snapshot/transactions.h"

static struct field_value list_waiting_groups(const struct field_source *at)
{
    struct field_value groups = {0};
    for (int i = 0; i < at->model->group_count; i++) {
        if (transaction_blocks_group(at->item, &at->model->groups[i])) {
            value_append(at->arena, &groups)->text = at->model->groups[i].group;
        }
    }
    return groups;
}

/* clang-format off */
#define OWNER struct transaction_partition
GETTER(get_partition_status, transaction_status_name(it->status))
GETTER(get_partition_producer_epoch,
       model_known(it->first_offset) ? it->producer_epoch : MODEL_UNKNOWN)
struct field_table transaction_partition_fields = STORED_TABLE(
    {AT(topic), JSON("topic", TEXT, "The topic")},
    {AT(partition), JSON("partition", ID, "The partition")},
    {AT(status), .get = get_partition_status,
        OUTPUT("status", TEXT, "status", "The transaction's status in this partition")},
    {AT(first_offset),
        OUTPUT("first_offset", COUNT, "first offset", "The offset of its first record")},
    {AT(producer_epoch), .get = get_partition_producer_epoch,
        OUTPUT("producer_epoch", ID, "epoch", "The producer's epoch in this partition")},
    {AT(last_record_ms), JSON("last_record_ms", TIME, "The timestamp of its last record")},
    {DERIVED(list_waiting_groups), JSON("waiting_groups", VALUES, "The groups that it blocks")},
);
#undef OWNER

#define OWNER struct model_transaction
GETTER(get_transactional_id, it->coordinator != MODEL_NO_BROKER ? it->name : NULL)
GETTER(get_status, transaction_status_name(it->status))
GETTER(get_age, model_or_unknown(transaction_age_ms(m, it)))
struct field_table transaction_fields = STORED_TABLE(
    {AT(name), OUTPUT("name", TEXT, "transaction",
        "The transactional id, or `producer:ID` if no coordinator lists one")},
    {DERIVED(get_transactional_id),
        JSON("transactional_id", TEXT, "The transactional id, or `null` in that case")},
    {AT(status), .get = get_status,
        OUTPUT("status", TEXT, "status",
        "The worst [status](groups.md#transactions) of any partition")},
    {AT(doubt), JSON("unverified_reason", TEXT, "Why a partition is `unverified`")},
    {AT(state), OUTPUT("state", TEXT, "state", "The coordinator's state, such as `Ongoing`")},
    {DERIVED(get_age), OUTPUT("age_ms", DURATION, "age",
        "The time since an `open` transaction began; for other statuses, since the timestamp of "
        "its last record")},
    {AT(timeout_ms), OUTPUT("timeout_ms", DURATION, "timeout", "The transaction timeout")},
    {AT(coordinator), OUTPUT("coordinator", BROKER, "coord", "The coordinator")},
    {AT(producer_id), OUTPUT("producer_id", ID, "producer", "The producer")},
    {AT(producer_epoch), OUTPUT("producer_epoch", ID, "epoch", "Its epoch at the coordinator")},
    {AT(partitions), OUTPUT("partitions", LIST, "parts", "Its partitions")},
);
#undef OWNER

struct field_table transaction_list_fields = STORED_STRUCT(model_transactions);
/* clang-format on */
