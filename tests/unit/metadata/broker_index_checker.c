#include "tests/unit/metadata/broker_index_checker.h"

#include <string.h>

#include "broker/metadata/image.h"
#include "tests/support/image_visitors.h"

enum { LEADERLESS = -1, REASSIGNING = -2, IMBALANCED = -3, WITH_ELR = -4, LOWEST_PSEUDO_ID = -4 };

struct tally {
    int32_t broker_id;
    bool eligible; /* Check ELR membership instead of ISR membership. */
    size_t count;
    bool leads;
    bool wrong; /* The index returned a partition that is out of order or does not match. */
    struct uuid last_topic;
    int32_t last_partition;
};

static bool belongs(const struct image_partition *partition, const struct tally *tally)
{
    int32_t broker_id = tally->broker_id;
    struct image_ids ids = tally->eligible ? partition->elr : partition->isr;
    if (broker_id == LEADERLESS) {
        return partition->leader < 0;
    }
    if (broker_id == REASSIGNING) {
        return partition->adding.count > 0 || partition->removing.count > 0;
    }
    if (broker_id == IMBALANCED) {
        return partition->leader != partition->replicas.ids[0];
    }
    if (broker_id == WITH_ELR) {
        return partition->elr.count > 0;
    }
    for (int32_t i = 0; i < ids.count; i++) {
        if (ids.ids[i] == broker_id) {
            return true;
        }
    }
    return false;
}

static bool visit_indexed(void *ctx, const struct image_topic *topic,
                          const struct image_partition *partition)
{
    struct tally *tally = ctx;
    int order = memcmp(tally->last_topic.bytes, topic->id.bytes, sizeof topic->id.bytes);
    bool ascending = tally->count == 0 || order < 0 ||
                     (order == 0 && tally->last_partition < partition->partition);
    tally->wrong = tally->wrong || !ascending || !belongs(partition, tally);
    tally->count++;
    tally->last_topic = topic->id;
    tally->last_partition = partition->partition;
    return true;
}

static bool scan_topic(void *ctx, const struct image_topic *topic)
{
    struct tally *tally = ctx;
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct image_partition *partition = topic->partitions[i];
        if (partition != NULL) {
            tally->count += belongs(partition, tally);
            tally->leads = tally->leads || partition->leader == tally->broker_id;
        }
    }
    return true;
}

static void iterate_index(const struct image *image, struct tally *tally)
{
    switch (tally->broker_id) {
    case LEADERLESS:
        image_each_leaderless(image, visit_indexed, tally);
        break;
    case REASSIGNING:
        image_each_reassigning(image, visit_indexed, tally);
        break;
    case IMBALANCED:
        (void)image_scan_partitions(image, IMAGE_IMBALANCED, -1, &(struct image_cursor){0},
                                    visit_indexed, tally);
        break;
    case WITH_ELR:
        image_each_with_elr(image, visit_indexed, tally);
        break;
    default:
        if (tally->eligible) {
            (void)image_scan_partitions(image, IMAGE_IN_ELR, tally->broker_id,
                                        &(struct image_cursor){0}, visit_indexed, tally);
        } else {
            image_each_isr_partition(image, tally->broker_id, visit_indexed, tally);
        }
        tally->leads = image_leads_any(image, tally->broker_id);
        break;
    }
}

static const char *find_mismatch(const struct image *image, int32_t id, bool eligible)
{
    struct tally listed = {.broker_id = id, .eligible = eligible};
    struct tally scanned = listed;
    image_each_topic(image, scan_topic, &scanned);
    iterate_index(image, &listed);
    if (id >= 0 && listed.leads != scanned.leads) {
        return "image_leads_any disagrees with a full scan";
    }
    if (listed.wrong) {
        return "the broker index returned an unexpected partition";
    }
    return listed.count != scanned.count ? "a partition is missing from the broker index" : NULL;
}

const char *broker_index_find_mismatch(const struct image *image, int32_t broker_count)
{
    const char *mismatch = NULL;
    for (int32_t id = LOWEST_PSEUDO_ID; id < broker_count && mismatch == NULL; id++) {
        mismatch = find_mismatch(image, id, false);
        if (mismatch == NULL && id >= 0) {
            mismatch = find_mismatch(image, id, true);
        }
    }
    return mismatch;
}
