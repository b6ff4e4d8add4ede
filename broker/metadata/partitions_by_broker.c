/* An index from each broker to the partitions that have it as leader, in the ISR or in the ELR. It
 * makes the cost of fencing or unfencing a broker proportional to that broker's partition count.
 *
 * Each node is a bitmap of CHUNK partitions, keyed by (broker id, topic id, chunk). Negative pseudo
 * broker ids index other sets: -1 to -4 are the leaderless, reassigning, imbalanced and
 * non-empty-ELR partitions, and INT32_MIN + id are the partitions with that broker in the ELR.
 * Nodes are copy-on-write, like the rest of the image. */
#include "broker/metadata/partitions_by_broker.h"

#include "broker/metadata/image.h"
#include "broker/metadata/image_internal.h"

enum { LEADERLESS = -1, REASSIGNING = -2, IMBALANCED = -3, WITH_ELR = -4 };
enum { CHUNK = 512, WORD_BITS = 64 };

struct index_node {
    struct pmap_value value;
    int32_t broker_id;
    struct uuid topic_id;
    int32_t first;     /* the id of the first partition that the `bits` bitmap covers */
    int32_t bit_count; /* the number of bits set */
    /* how many of the partitions that this bitmap covers are led by the broker */
    int32_t leader_count;
    uint64_t bits[CHUNK / WORD_BITS];
};

struct index_key {
    uint8_t bytes[sizeof(struct id_key) + sizeof(struct uuid) + sizeof(struct id_key)];
};

static struct index_key key_of(int32_t broker_id, const struct uuid *topic_id, int32_t partition)
{
    struct index_key key;
    struct id_key broker = id_key_of(broker_id);
    struct id_key chunk = id_key_of(partition / CHUNK);
    memcpy(key.bytes, broker.bytes, sizeof broker);
    memcpy(key.bytes + sizeof broker, topic_id->bytes, sizeof *topic_id);
    memcpy(key.bytes + sizeof broker + sizeof *topic_id, chunk.bytes, sizeof chunk);
    return key;
}

/* Returns a writable index entry for `key`. Creates the entry if it is missing, and copies it if
 * another metadata image shares it. */
static struct index_node *index_node_unshare(struct image *image, struct pmap_key key,
                                             int32_t broker_id, const struct uuid *topic_id,
                                             int32_t partition)
{
    ASSERT(partition >= 0 && partition < IMAGE_PARTITIONS_MAX);
    struct pmap_value **slot = pmap_unshare(&image->broker_index, key);
    if (slot != NULL && (*slot)->refs == 1) {
        return NODE_OF(*slot, index_node);
    }
    struct index_node *node = mem_zalloc(sizeof *node);
    if (slot != NULL) {
        *node = *NODE_OF(*slot, index_node);
        node->value = (struct pmap_value){1, plain_node_free};
        pmap_value_unref(*slot);
        *slot = &node->value;
    } else {
        node->value = (struct pmap_value){1, plain_node_free};
        node->broker_id = broker_id;
        node->topic_id = *topic_id;
        node->first = partition - partition % CHUNK;
        pmap_put(&image->broker_index, key, &node->value);
    }
    return node;
}

enum bit_update { CLEAR_BIT, SET_BIT, KEEP_BIT };

static void update_entry(struct image *image, int32_t broker_id, const struct uuid *topic_id,
                         int32_t partition, enum bit_update bit_update, int32_t leader_delta)
{
    struct index_key bytes = key_of(broker_id, topic_id, partition);
    struct pmap_key key = {bytes.bytes, sizeof bytes.bytes};
    struct index_node *node = index_node_unshare(image, key, broker_id, topic_id, partition);
    uint64_t *word = &node->bits[partition % CHUNK / WORD_BITS];
    uint64_t bit = UINT64_C(1) << (partition % WORD_BITS);
    bool was_set = (*word & bit) != 0;
    if (bit_update == SET_BIT && !was_set) {
        *word |= bit;
        node->bit_count++;
    } else if (bit_update == CLEAR_BIT && was_set) {
        *word &= ~bit;
        node->bit_count--;
    }
    node->leader_count += leader_delta;
    ASSERT(node->bit_count >= 0 && node->bit_count <= CHUNK && node->leader_count >= 0 &&
           node->leader_count <= CHUNK);
    if (node->bit_count == 0 && node->leader_count == 0) {
        bool removed = pmap_remove(&image->broker_index, key);
        ASSERT(removed);
    }
}

/* Returns the index key for the partitions that have this broker as an eligible leader replica
 * (ELR). The key is negative, because the broker id itself is the key for its ISR partitions. The
 * four highest broker ids are not indexed, because their keys would collide with the reserved keys
 * -4 to -1. */
static int32_t elr_pseudo_id(int32_t broker_id)
{
    ASSERT(broker_id >= 0);
    return INT32_MIN + broker_id;
}

static bool has_elr_pseudo_id(int32_t broker_id)
{
    return broker_id >= 0 && INT32_MIN + broker_id < WITH_ELR;
}

/* Adds or removes the partition's index entry for each broker that is in `to` but not in `from`. */
static void update_difference(struct image *image, const struct uuid *topic_id, int32_t partition,
                              struct image_ids from, struct image_ids to,
                              enum bit_update bit_update, bool eligible)
{
    ASSERT(bit_update != KEEP_BIT);
    for (int32_t i = 0; i < to.count; i++) {
        int32_t id = to.ids[i];
        bool listed = eligible ? has_elr_pseudo_id(id) : id >= 0;
        if (listed && !ids_contain(from, id)) {
            update_entry(image, eligible ? elr_pseudo_id(id) : id, topic_id, partition, bit_update,
                         0);
        }
    }
}

static void leader_changed(struct image *image, const struct uuid *topic_id, int32_t partition,
                           int32_t leader, int32_t leader_delta)
{
    ASSERT(leader_delta == 1 || leader_delta == -1);
    if (leader >= 0) {
        update_entry(image, leader, topic_id, partition, KEEP_BIT, leader_delta);
    } else {
        update_entry(image, LEADERLESS, topic_id, partition,
                     leader_delta == 1 ? SET_BIT : CLEAR_BIT, 0);
    }
}

static bool is_reassigning(const struct image_partition *partition)
{
    return partition != NULL && (partition->adding.count > 0 || partition->removing.count > 0);
}

static bool is_imbalanced(const struct image_partition *partition)
{
    return partition != NULL && partition->leader != partition->replicas.ids[0];
}

static void update_set(struct image *image, int32_t pseudo_id, const struct uuid *topic_id,
                       int32_t partition, bool before, bool after)
{
    if (before != after) {
        update_entry(image, pseudo_id, topic_id, partition, after ? SET_BIT : CLEAR_BIT, 0);
    }
}

void broker_index_update(struct image *image, const struct uuid *topic_id,
                         const struct image_partition *before, const struct image_partition *after)
{
    ASSERT(before != NULL || after != NULL);
    ASSERT(before == NULL || after == NULL || before->partition == after->partition);
    int32_t partition = before != NULL ? before->partition : after->partition;
    struct image_ids none = {NULL, 0};
    struct image_ids isr_before = before != NULL ? before->isr : none;
    struct image_ids isr_after = after != NULL ? after->isr : none;
    struct image_ids elr_before = before != NULL ? before->elr : none;
    struct image_ids elr_after = after != NULL ? after->elr : none;
    update_difference(image, topic_id, partition, isr_after, isr_before, CLEAR_BIT, false);
    update_difference(image, topic_id, partition, isr_before, isr_after, SET_BIT, false);
    update_difference(image, topic_id, partition, elr_after, elr_before, CLEAR_BIT, true);
    update_difference(image, topic_id, partition, elr_before, elr_after, SET_BIT, true);
    update_set(image, WITH_ELR, topic_id, partition, elr_before.count > 0, elr_after.count > 0);
    update_set(image, REASSIGNING, topic_id, partition, is_reassigning(before),
               is_reassigning(after));
    update_set(image, IMBALANCED, topic_id, partition, is_imbalanced(before), is_imbalanced(after));
    bool same = before != NULL && after != NULL && before->leader == after->leader;
    if (before != NULL && !same) {
        leader_changed(image, topic_id, partition, before->leader, -1);
    }
    if (after != NULL && !same) {
        leader_changed(image, topic_id, partition, after->leader, 1);
    }
}

static void scan_next_node(struct image_scan *scan)
{
    struct pmap_value *value = pmap_next(&scan->nodes);
    const struct index_node *node = value != NULL ? NODE_OF(value, index_node) : NULL;
    scan->node = node != NULL && node->broker_id == scan->broker_id ? node : NULL;
    scan->topic = NULL;
    scan->next_bit = 0;
}

struct image_scan image_scan_begin(const struct image *image, enum image_partition_set set,
                                   int32_t broker_id, struct image_cursor from)
{
    static const int32_t pseudo_ids[] = {[IMAGE_LEADERLESS] = LEADERLESS,
                                         [IMAGE_IMBALANCED] = IMBALANCED,
                                         [IMAGE_WITH_ELR] = WITH_ELR,
                                         [IMAGE_REASSIGNING] = REASSIGNING};
    ASSERT(set != IMAGE_IN_ISR || broker_id >= 0);
    struct image_scan scan = {.image = image};
    scan.broker_id = set == IMAGE_IN_ISR   ? broker_id
                     : set == IMAGE_IN_ELR ? elr_pseudo_id(broker_id)
                                           : pseudo_ids[set];
    if (set != IMAGE_IN_ELR || has_elr_pseudo_id(broker_id)) {
        struct index_key key = key_of(scan.broker_id, &from.topic_id, from.partition);
        scan.nodes =
            pmap_iterate(&image->broker_index, (struct pmap_key){key.bytes, sizeof key.bytes});
        scan_next_node(&scan);
    }
    if (scan.node != NULL && uuid_equal(&scan.node->topic_id, &from.topic_id)) {
        scan.next_bit = MAX(from.partition - scan.node->first, 0);
    }
    return scan;
}

bool image_scan_next(struct image_scan *scan)
{
    for (; scan->node != NULL; scan_next_node(scan)) {
        if (scan->topic == NULL) {
            scan->topic = image_topic_by_id(scan->image, &scan->node->topic_id);
            ASSERT(scan->topic != NULL);
        }
        for (int32_t bit = scan->next_bit; bit < CHUNK; bit += WORD_BITS - bit % WORD_BITS) {
            uint64_t left = scan->node->bits[bit / WORD_BITS] >> (bit % WORD_BITS);
            if (left != 0) {
                bit += __builtin_ctzll(left);
                int32_t id = scan->node->first + bit;
                ASSERT(id < scan->topic->partition_count && scan->topic->partitions[id] != NULL);
                scan->partition = scan->topic->partitions[id];
                scan->next_bit = bit + 1;
                return true;
            }
        }
    }
    return false;
}

bool image_scan_partitions(const struct image *image, enum image_partition_set set,
                           int32_t broker_id, struct image_cursor *cursor, image_partition_fn *each,
                           void *ctx)
{
    struct image_scan scan = image_scan_begin(image, set, broker_id, *cursor);
    while (image_scan_next(&scan)) {
        if (!each(ctx, scan.topic, scan.partition)) {
            *cursor = (struct image_cursor){scan.topic->id, scan.partition->partition};
            return false;
        }
    }
    *cursor = (struct image_cursor){0};
    return true;
}

bool image_leads_any(const struct image *image, int32_t broker_id)
{
    ASSERT(broker_id >= 0);
    struct image_scan scan =
        image_scan_begin(image, IMAGE_IN_ISR, broker_id, (struct image_cursor){0});
    while (scan.node != NULL && scan.node->leader_count == 0) {
        scan_next_node(&scan);
    }
    return scan.node != NULL;
}
