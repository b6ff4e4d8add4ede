/* An index from each broker to the partitions that have it as leader, in the ISR or in the ELR. It
 * makes the cost of fencing or unfencing a broker proportional to that broker's partition count.
 *
 * Each node is a bitmap of CHUNK partitions, keyed by (broker id, topic id, chunk). Negative pseudo
 * broker ids index other sets: -1 to -4 are the leaderless, reassigning, imbalanced and
 * non-empty-ELR partitions, and INT32_MIN + id are the partitions with that broker in the ELR.
 * Nodes are copy-on-write, like the rest of the image. */
#include <string.h>

#include "broker/metadata/image_internal.h"

enum { NOBODY = -1, REASSIGNING = -2, IMBALANCED = -3, WITH_ELR = -4 };
enum { CHUNK = 512, WORD_BITS = 64 };

struct members_node {
    struct pmap_value value;
    int32_t broker_id;
    struct uuid topic_id;
    int32_t first;  /* the partition id of bit 0 */
    int32_t listed; /* the number of bits set */
    int32_t led;    /* the number of partitions in this chunk that the broker leads */
    uint64_t bits[CHUNK / WORD_BITS];
};

struct members_key {
    uint8_t bytes[sizeof(struct id_key) + sizeof(struct uuid) + sizeof(struct id_key)];
};

static struct members_key key_of(int32_t broker_id, const struct uuid *topic_id, int32_t partition)
{
    struct members_key key;
    struct id_key broker = id_key_of(broker_id);
    struct id_key chunk = id_key_of(partition / CHUNK);
    memcpy(key.bytes, broker.bytes, sizeof broker);
    memcpy(key.bytes + sizeof broker, topic_id->bytes, sizeof *topic_id);
    memcpy(key.bytes + sizeof broker + sizeof *topic_id, chunk.bytes, sizeof chunk);
    return key;
}

static void members_free(struct pmap_value *value)
{
    mem_free(NODE_OF(value, members_node));
}

/* Returns the node for modification. Creates it if it is missing and copies it if it is shared. */
static struct members_node *members_own(struct image *image, struct pmap_key key, int32_t broker_id,
                                        const struct uuid *topic_id, int32_t partition)
{
    ASSERT(partition >= 0 && partition < IMAGE_PARTITIONS_MAX);
    struct pmap_value **slot = pmap_own(&image->members, key);
    if (slot != NULL && (*slot)->refs == 1) {
        return NODE_OF(*slot, members_node);
    }
    struct members_node *node = mem_zalloc(sizeof *node);
    if (slot != NULL) {
        *node = *NODE_OF(*slot, members_node);
        node->value = (struct pmap_value){1, members_free};
        pmap_value_unref(*slot);
        *slot = &node->value;
    } else {
        node->value = (struct pmap_value){1, members_free};
        node->broker_id = broker_id;
        node->topic_id = *topic_id;
        node->first = partition - partition % CHUNK;
        pmap_put(&image->members, key, &node->value);
    }
    return node;
}

enum listing { UNLIST, LIST, LISTED_OR_NOT };

static void change(struct image *image, int32_t broker_id, const struct uuid *topic_id,
                   int32_t partition, enum listing listing, int32_t led)
{
    struct members_key bytes = key_of(broker_id, topic_id, partition);
    struct pmap_key key = {bytes.bytes, sizeof bytes.bytes};
    struct members_node *node = members_own(image, key, broker_id, topic_id, partition);
    uint64_t *word = &node->bits[partition % CHUNK / WORD_BITS];
    uint64_t bit = UINT64_C(1) << (partition % WORD_BITS);
    bool was = (*word & bit) != 0;
    if (listing == LIST && !was) {
        *word |= bit;
        node->listed++;
    } else if (listing == UNLIST && was) {
        *word &= ~bit;
        node->listed--;
    }
    node->led += led;
    ASSERT(node->listed >= 0 && node->listed <= CHUNK && node->led >= 0 && node->led <= CHUNK);
    if (node->listed == 0 && node->led == 0) {
        bool removed = pmap_remove(&image->members, key);
        ASSERT(removed);
    }
}

/* Returns the pseudo broker id that indexes a broker's ELR memberships. The four highest broker ids
 * would collide with other pseudo ids and are not indexed. */
static int32_t as_eligible(int32_t broker_id)
{
    ASSERT(broker_id >= 0);
    return INT32_MIN + broker_id;
}

static bool can_be_eligible(int32_t broker_id)
{
    return broker_id >= 0 && INT32_MIN + broker_id < WITH_ELR;
}

/* Adds or removes the partition's index entry for each broker that is in `to` but not in `from`. */
static void list_new(struct image *image, const struct uuid *topic_id, int32_t partition,
                     struct image_ids from, struct image_ids to, enum listing listing,
                     bool eligible)
{
    ASSERT(listing != LISTED_OR_NOT);
    for (int32_t i = 0; i < to.count; i++) {
        int32_t id = to.ids[i];
        bool listed = eligible ? can_be_eligible(id) : id >= 0;
        if (listed && !ids_hold(from, id)) {
            change(image, eligible ? as_eligible(id) : id, topic_id, partition, listing, 0);
        }
    }
}

static void leader_changed(struct image *image, const struct uuid *topic_id, int32_t partition,
                           int32_t leader, int32_t led)
{
    ASSERT(led == 1 || led == -1);
    if (leader >= 0) {
        change(image, leader, topic_id, partition, LISTED_OR_NOT, led);
    } else {
        change(image, NOBODY, topic_id, partition, led == 1 ? LIST : UNLIST, 0);
    }
}

static bool reassigns(const struct image_partition *partition)
{
    return partition != NULL && (partition->adding.count > 0 || partition->removing.count > 0);
}

static bool imbalanced(const struct image_partition *partition)
{
    return partition != NULL && partition->leader != partition->replicas.ids[0];
}

static void trait_changed(struct image *image, int32_t trait, const struct uuid *topic_id,
                          int32_t partition, bool before, bool after)
{
    if (before != after) {
        change(image, trait, topic_id, partition, after ? LIST : UNLIST, 0);
    }
}

void members_changed(struct image *image, const struct uuid *topic_id,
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
    list_new(image, topic_id, partition, isr_after, isr_before, UNLIST, false);
    list_new(image, topic_id, partition, isr_before, isr_after, LIST, false);
    list_new(image, topic_id, partition, elr_after, elr_before, UNLIST, true);
    list_new(image, topic_id, partition, elr_before, elr_after, LIST, true);
    trait_changed(image, WITH_ELR, topic_id, partition, elr_before.count > 0, elr_after.count > 0);
    trait_changed(image, REASSIGNING, topic_id, partition, reassigns(before), reassigns(after));
    trait_changed(image, IMBALANCED, topic_id, partition, imbalanced(before), imbalanced(after));
    bool same = before != NULL && after != NULL && before->leader == after->leader;
    if (before != NULL && !same) {
        leader_changed(image, topic_id, partition, before->leader, -1);
    }
    if (after != NULL && !same) {
        leader_changed(image, topic_id, partition, after->leader, 1);
    }
}

struct members_walk {
    const struct image *image;
    int32_t broker_id;
    bool leads;
    image_partition_fn *each; /* NULL to check only whether the broker leads any partition */
    void *ctx;
};

static bool walk_bits(const struct members_walk *walk, const struct members_node *node)
{
    const struct image_topic *topic = image_topic_by_id(walk->image, &node->topic_id);
    ASSERT(topic != NULL);
    for (int32_t word = 0; word < CHUNK / WORD_BITS; word++) {
        for (uint64_t left = node->bits[word]; left != 0; left &= left - 1) {
            int32_t id = node->first + word * WORD_BITS + (int32_t)__builtin_ctzll(left);
            ASSERT(id < topic->partition_count && topic->partitions[id] != NULL);
            if (!walk->each(walk->ctx, topic, topic->partitions[id])) {
                return false;
            }
        }
    }
    return true;
}

static bool walk_node(void *ctx, struct pmap_value *value)
{
    struct members_walk *walk = ctx;
    const struct members_node *node = NODE_OF(value, members_node);
    if (node->broker_id != walk->broker_id) {
        return false;
    }
    if (walk->each == NULL) {
        walk->leads = node->led > 0;
        return !walk->leads;
    }
    return walk_bits(walk, node);
}

static void walk_members(struct members_walk *walk)
{
    struct id_key from = id_key_of(walk->broker_id);
    pmap_each(&walk->image->members, (struct pmap_key){from.bytes, sizeof from.bytes}, walk_node,
              walk);
}

void image_each_isr_partition(const struct image *image, int32_t broker_id,
                              image_partition_fn *each, void *ctx)
{
    ASSERT(each != NULL && broker_id >= 0);
    struct members_walk walk = {.image = image, .broker_id = broker_id, .each = each, .ctx = ctx};
    walk_members(&walk);
}

void image_each_elr_partition(const struct image *image, int32_t broker_id,
                              image_partition_fn *each, void *ctx)
{
    ASSERT(each != NULL && broker_id >= 0);
    struct members_walk walk = {
        .image = image, .broker_id = as_eligible(broker_id), .each = each, .ctx = ctx};
    if (can_be_eligible(broker_id)) {
        walk_members(&walk);
    }
}

static void each_with(const struct image *image, int32_t trait, image_partition_fn *each, void *ctx)
{
    ASSERT(each != NULL && trait < 0);
    struct members_walk walk = {.image = image, .broker_id = trait, .each = each, .ctx = ctx};
    walk_members(&walk);
}

void image_each_leaderless(const struct image *image, image_partition_fn *each, void *ctx)
{
    each_with(image, NOBODY, each, ctx);
}

void image_each_reassigning(const struct image *image, image_partition_fn *each, void *ctx)
{
    each_with(image, REASSIGNING, each, ctx);
}

void image_each_imbalanced(const struct image *image, image_partition_fn *each, void *ctx)
{
    each_with(image, IMBALANCED, each, ctx);
}

void image_each_with_elr(const struct image *image, image_partition_fn *each, void *ctx)
{
    each_with(image, WITH_ELR, each, ctx);
}

bool image_leads_any(const struct image *image, int32_t broker_id)
{
    ASSERT(broker_id >= 0);
    struct members_walk walk = {.image = image, .broker_id = broker_id};
    walk_members(&walk);
    return walk.leads;
}
