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
struct field_table transaction_partition_fields = TABLE(
    {1, AT(topic), FIELD_NAME, TOPIC, JSON("topic", TEXT, "The topic")},
    {2, AT(partition), FIELD_NUMBER, JSON("partition", ID, "The partition")},
    {3, AT(status), FIELD_BOUNDED, .max = TRANSACTION_HANGING, .get = get_partition_status,
        OUTPUT("status", TEXT, "status", "The transaction's status in this partition")},
    {4, AT(first_offset), FIELD_NUMBER,
        OUTPUT("first_offset", COUNT, "first offset", "The offset of its first record")},
    {6, AT(producer_epoch), FIELD_NUMBER, .get = get_partition_producer_epoch,
        OUTPUT("producer_epoch", ID, "epoch", "The producer's epoch in this partition")},
    {5, AT(last_record_ms), FIELD_NUMBER,
        JSON("last_record_ms", TIME, "The timestamp of its last record")},
    {DERIVED(list_waiting_groups), JSON("waiting_groups", VALUES, "The groups that it blocks")},
    {0, AT(coordinator_epoch), FIELD_NUMBER},
    {0, AT(suspect_ms), FIELD_TIME},
);
#undef OWNER

#define OWNER struct model_transaction
GETTER(get_transactional_id, it->coordinator != MODEL_NO_BROKER ? it->name : NULL)
GETTER(get_status, transaction_status_name(it->status))
GETTER(get_age, model_or_unknown(transaction_age_ms(m, it)))
struct field_table transaction_fields = TABLE(
    {1, AT(name), FIELD_NAME, HASHED("txn"), OUTPUT("name", TEXT, "transaction",
        "The transactional id, or `producer:ID` if no coordinator lists one")},
    {DERIVED(get_transactional_id),
        JSON("transactional_id", TEXT, "The transactional id, or `null` in that case")},
    {3, AT(status), FIELD_BOUNDED, .max = TRANSACTION_HANGING, .get = get_status,
        OUTPUT("status", TEXT, "status",
        "The worst [status](guide.md#transactions) of any partition")},
    {4, AT(doubt), FIELD_TEXT, PUBLIC,
        JSON("unverified_reason", TEXT, "Why a partition is `unverified`")},
    {6, AT(state), FIELD_TEXT, PUBLIC,
        OUTPUT("state", TEXT, "state", "The coordinator's state, such as `Ongoing`")},
    {DERIVED(get_age), OUTPUT("age_ms", DURATION, "age",
        "The time since an `open` transaction began; for other statuses, since the timestamp of "
        "its last record")},
    {8, AT(timeout_ms), FIELD_NUMBER,
        OUTPUT("timeout_ms", DURATION, "timeout", "The transaction timeout")},
    {5, AT(coordinator), FIELD_NUMBER, OUTPUT("coordinator", BROKER, "coord", "The coordinator")},
    {2, AT(producer_id), FIELD_NUMBER, OUTPUT("producer_id", ID, "producer", "The producer")},
    {7, AT(producer_epoch), FIELD_NUMBER,
        OUTPUT("producer_epoch", ID, "epoch", "Its epoch at the coordinator")},
    {10, LIST(partitions, partition_count), .of = &transaction_partition_fields,
        OUTPUT("partitions", LIST, "parts", "Its partitions")},
    {9, AT(started_ms), FIELD_NUMBER},
);
#undef OWNER

#define OWNER struct model_transactions
struct field_table transaction_list_fields = TABLE(
    {1, LIST(items, count), .of = &transaction_fields},
    {2, AT(unchecked), FIELD_BOUNDED, .max = INT32_MAX / 2},
    {3, AT(idle_omitted), FIELD_FLAG},
    {4, AT(denied), FIELD_BOUNDED, .max = INT32_MAX},
    {0, AT(scanned_ms), FIELD_TIME},
    {0, AT(coordinator_epochs), FIELD_NUMBER},
);
#undef OWNER
/* clang-format on */
