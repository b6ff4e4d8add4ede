/* Transactional offset commits in a log that Apache Kafka wrote (KIP-98, KIP-447; Kafka's
 * OffsetMetadataManager).
 *
 * Happy path: a commit is held until its producer's marker, then applied or discarded. The order of
 * the records decides which commit wins, not the order of the markers, because that is the order
 * that compaction preserves.
 * Failure modes: a transaction without a marker stays open, since this broker has no transaction
 * coordinator. Its partitions are unstable until their offsets are committed again or deleted. */
#include "broker/coordinator/group_internal.h"
#include "common/base/mem.h"

/* A producer's open transaction. It is freed when it has no pending offset commits left. */
struct open_txn {
    int64_t producer_id;
    struct list commits; /* The transaction's offset commits, in log order. */
    UT_hash_handle hh;
};

struct txn_commit {
    struct list txn_node;
    struct list offset_node;
    struct open_txn *txn;
    struct group *group;
    struct committed_offset *offset;
    struct offset_value value;
};

static struct open_txn *find_txn(struct group_shard *shard, int64_t producer_id)
{
    struct open_txn *txn = NULL;
    HASH_FIND(hh, shard->open_txns, &producer_id, sizeof producer_id, txn);
    return txn;
}

void txn_offsets_add(struct group *group, struct committed_offset *offset, int64_t producer_id,
                     const struct offset_value *value)
{
    struct open_txn *txn = find_txn(group->shard, producer_id);
    if (txn == NULL) {
        txn = mem_zalloc(sizeof *txn);
        txn->producer_id = producer_id;
        list_init(&txn->commits);
        HASH_ADD(hh, group->shard->open_txns, producer_id, sizeof producer_id, txn);
    }
    struct txn_commit *commit = mem_alloc(sizeof *commit);
    *commit = (struct txn_commit){.txn = txn, .group = group, .offset = offset};
    offset_value_copy(&commit->value, value);
    list_push(&txn->commits, &commit->txn_node);
    list_push(&offset->txn_commits, &commit->offset_node);
}

static void free_commit(struct txn_commit *commit)
{
    list_remove(&commit->txn_node);
    list_remove(&commit->offset_node);
    if (list_empty(&commit->txn->commits)) {
        HASH_DEL(commit->group->shard->open_txns, commit->txn);
        mem_free(commit->txn);
    }
    mem_free(commit->value.metadata);
    mem_free(commit);
}

static void discard_before(struct committed_offset *offset, const struct list *end)
{
    while (offset->txn_commits.next != end) {
        free_commit(CONTAINER_OF(offset->txn_commits.next, struct txn_commit, offset_node));
    }
}

void txn_offsets_discard(struct committed_offset *offset)
{
    discard_before(offset, &offset->txn_commits);
}

void txn_offsets_complete(struct group_shard *shard, int64_t producer_id, bool committed)
{
    struct open_txn *txn;
    while ((txn = find_txn(shard, producer_id)) != NULL) {
        struct txn_commit *commit = CONTAINER_OF(txn->commits.next, struct txn_commit, txn_node);
        struct group *group = commit->group;
        struct committed_offset *offset = commit->offset;
        if (committed) {
            discard_before(offset, &commit->offset_node);
            offset_value_copy(&offset->value, &commit->value);
            offset->has_value = true;
        }
        free_commit(commit);
        offset_free_if_unused(group, offset);
    }
}

void txn_offsets_warn_open(const struct group_shard *shard)
{
    for (const struct open_txn *txn = shard->open_txns; txn != NULL; txn = txn->hh.next) {
        const struct txn_commit *first =
            CONTAINER_OF(txn->commits.next, struct txn_commit, txn_node);
        logger_warn(
            env_logger(shard->service->env),
            "__consumer_offsets-%d: producer %lld has an open transaction with offsets for group "
            "%.300s, starting with %s-%d. Barnabas cannot complete transactions, so consumers "
            "receive UNSTABLE_OFFSET_COMMIT and compaction is blocked. Run Apache Kafka to "
            "complete the transaction, or reset the group's offsets to unblock the consumers",
            shard->partition, (long long)txn->producer_id, first->group->id, first->offset->topic,
            first->offset->partition);
    }
}
