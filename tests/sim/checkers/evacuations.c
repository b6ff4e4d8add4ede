/* The checks read the rows themselves, and share no rule with the controller.
 *
 * Invariants:
 * - The controller forgets an evacuation only after the broker has led each of its preferred
 *   partitions again, and finally forgets them all. */
#include "tests/sim/checkers/evacuations.h"

#include "broker/metadata/stored_tables.h"
#include "common/wire/self_healing.h"

static int64_t stored_state(const struct image *image, int32_t broker_id)
{
    return stored_table_number(image, STORED_EVACUATIONS, stored_key_of_broker(broker_id).text);
}

static bool is_evacuated(const struct image *image, int32_t broker_id)
{
    int64_t state = stored_state(image, broker_id);
    return state == EVACUATION_MAINTENANCE || state == EVACUATION_LEADERS_ONLY;
}

static void check_request(const struct image *before, const struct image_topic *topic,
                          const struct image_partition *partition, struct run_status *status)
{
    const struct image_partition *old =
        image_partition_of(before, &topic->id, partition->partition);
    if (old != NULL && old->handover != HANDOVER_EVACUATION &&
        partition->handover == HANDOVER_EVACUATION && !is_evacuated(before, partition->leader)) {
        report_violation(status, "evacuation: broker %d is not evacuated, but must hand off %s-%d",
                         partition->leader, topic->name, partition->partition);
    }
}

static void note_displacement(struct displaced_partitions *displaced, const struct image *image,
                              const struct image_topic *topic,
                              const struct image_partition *partition)
{
    int32_t preferred = partition->replicas.ids[0];
    if (partition->leader != preferred && is_evacuated(image, preferred) &&
        !ARRAY_ANY(it, displaced->items, displaced->count,
                   it->index == partition->partition && uuid_equal(&it->topic_id, &topic->id))) {
        *MEM_PUSH(displaced->items, displaced->count, displaced->capacity) =
            (struct displaced_partition){topic->id, partition->partition, preferred};
    }
}

static void check_returns(struct displaced_partitions *displaced, const struct image *image,
                          struct run_status *status)
{
    size_t kept = 0;
    FOR_EACH(it, displaced->items, displaced->count) {
        const struct image_partition *partition =
            image_partition_of(image, &it->topic_id, it->index);
        if (partition == NULL || partition->leader == it->preferred ||
            partition->replicas.ids[0] != it->preferred ||
            image_broker(image, it->preferred) == NULL) {
            continue;
        }
        if (stored_state(image, it->preferred) < 0) {
            report_violation(
                status,
                "evacuation: the controller has forgotten the evacuation of broker %d, "
                "which has not got %s-%d back",
                it->preferred, image_topic_by_id(image, &it->topic_id)->name, it->index);
        }
        displaced->items[kept++] = *it;
    }
    displaced->count = kept;
}

void evacuations_check_metadata(struct displaced_partitions *displaced, const struct image *before,
                                const struct image *image, struct run_status *status)
{
    check_returns(displaced, image, status);
    if (before == NULL) {
        return;
    }
    FOR_EACH_TOPIC(topic, image) {
        for (int32_t i = 0; i < topic->partition_count; i++) {
            if (topic->partitions[i] != NULL) {
                check_request(before, topic, topic->partitions[i], status);
                note_displacement(displaced, image, topic, topic->partitions[i]);
            }
        }
    }
}
