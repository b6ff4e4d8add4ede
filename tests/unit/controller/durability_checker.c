#include "tests/unit/controller/durability_checker.h"

#include <stdlib.h>

static bool is_real(const struct uuid *directory)
{
    struct uuid min_value = uuid_from_number(100);
    return memcmp(directory, &min_value, sizeof min_value) >= 0;
}

uint32_t broker_bitmask(struct image_ids ids)
{
    uint32_t all = 0;
    for (int32_t i = 0; i < ids.count; i++) {
        all |= ids.ids[i] >= 0 && ids.ids[i] <= BROKERS ? 1U << ids.ids[i] : 0;
    }
    return all;
}

/* A replica that moves from a missing log directory to an online one has restarted with an empty
 * log. */
static void track_directories(const struct image *image, const struct image_partition *p,
                              struct durability_model *model)
{
    for (int32_t i = 0; i < p->replicas.count; i++) {
        int32_t id = p->replicas.ids[i];
        const struct image_broker *source = image_broker(image, id);
        struct uuid *previous = &model->directories[id];
        bool other = !uuid_equal(previous, &p->directories[i]);
        if (other && is_real(previous) && source != NULL &&
            !image_has_directory(source, previous) &&
            image_has_directory(source, &p->directories[i])) {
            model->complete_replicas &= ~(1U << id);
        }
        *previous = p->directories[i];
    }
}

/* Returns the smallest ISR with which the leader acknowledges acks=all writes. */
static int32_t effective_min_isr(const struct image *image, const struct image_topic *source,
                                 const struct image_partition *p)
{
    static const char key[] = "min.insync.replicas";
    const char *value = image_config_value(image, IMAGE_RESOURCE_TOPIC, source->name, key);
    value = value != NULL ? value : image_config_value(image, IMAGE_RESOURCE_BROKER, "", key);
    int32_t min_value = value == NULL ? 1 : (int32_t)strtol(value, NULL, 10);
    int32_t cap = p->replicas.count - (p->elr.count > 0 ? 0 : p->adding.count);
    return min_value < cap ? min_value : cap;
}

bool durability_check(struct durability_model *model, const struct image *image,
                      const struct image_topic *source, const struct image_partition *p,
                      const struct step_events *events)
{
    bool sole_replica = p->replicas.count == 1;
    bool unclean =
        p->recovery == IMAGE_RECOVERING || model->recovering || sole_replica || model->sole_replica;
    bool elected = false;
    /* A broker that restarted uncleanly may have lost records. Skip this for a new partition
     * (marked by UINT32_MAX), which has no records to lose. */
    if (model->complete_replicas != UINT32_MAX) {
        model->complete_replicas &= ~events->unclean_restarts;
    }
    track_directories(image, p, model);
    model->complete_replicas |= broker_bitmask(p->isr) & events->joined;
    if (p->leader >= 0 && unclean) {
        model->complete_replicas = 1U << p->leader;
    } else if (p->leader >= 0) {
        elected = p->leader_epoch != model->leader_epoch;
        assert_int_equal(broker_bitmask(p->isr) & ~model->complete_replicas, 0);
    }
    model->leader_epoch = p->leader_epoch;
    model->recovering = p->recovery == IMAGE_RECOVERING;
    model->sole_replica = sole_replica;
    model->complete_replicas =
        (model->complete_replicas | broker_bitmask(p->isr)) & broker_bitmask(p->replicas);
    if (sole_replica) {
        /* With replication factor 1, the only replica is treated as having all records. */
        model->complete_replicas = broker_bitmask(p->replicas);
    } else if (p->leader >= 0 && p->isr.count >= effective_min_isr(image, source, p)) {
        /* The high watermark can advance, so only the ISR is sure to have every record. */
        model->complete_replicas = broker_bitmask(p->isr);
    }
    return elected;
}
