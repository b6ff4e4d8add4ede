#include "tests/unit/controller/keepers.h"

#include <stdlib.h>

static bool is_real(const struct uuid *directory)
{
    struct uuid least = uuid_from_number(100);
    return memcmp(directory, &least, sizeof least) >= 0;
}

uint32_t keepers_bits(struct image_ids ids)
{
    uint32_t all = 0;
    for (int32_t i = 0; i < ids.count; i++) {
        all |= ids.ids[i] >= 0 && ids.ids[i] <= BROKERS ? 1U << ids.ids[i] : 0;
    }
    return all;
}

/* A replica that moves from a missing log directory to an online one has restarted with an empty
 * log. */
static void mind_directories(const struct image *image, const struct image_partition *p,
                             struct keepers *keepers)
{
    for (int32_t i = 0; i < p->replicas.count; i++) {
        int32_t id = p->replicas.ids[i];
        const struct image_broker *of = image_broker(image, id);
        struct uuid *was = &keepers->directories[id];
        bool other = !uuid_equal(was, &p->directories[i]);
        if (other && is_real(was) && of != NULL && !image_has_directory(of, was) &&
            image_has_directory(of, &p->directories[i])) {
            keepers->has_all &= ~(1U << id);
        }
        *was = p->directories[i];
    }
}

/* Returns the smallest ISR with which the leader acknowledges acks=all writes. */
static int32_t least_isr(const struct image *image, const struct image_topic *of,
                         const struct image_partition *p)
{
    static const char key[] = "min.insync.replicas";
    const char *value = image_config_value(image, IMAGE_RESOURCE_TOPIC, of->name, key);
    value = value != NULL ? value : image_config_value(image, IMAGE_RESOURCE_BROKER, "", key);
    int32_t least = value == NULL ? 1 : (int32_t)strtol(value, NULL, 10);
    return least < p->replicas.count ? least : p->replicas.count;
}

bool keepers_check(struct keepers *keepers, const struct image *image, const struct image_topic *of,
                   const struct image_partition *p, const struct news *news)
{
    bool only = p->replicas.count == 1;
    bool unclean = p->recovery == IMAGE_RECOVERING || keepers->recovering || only || keepers->only;
    bool elected = false;
    /* UINT32_MAX marks a new partition, which has no records to lose. */
    if (keepers->has_all != UINT32_MAX) {
        keepers->has_all &= ~news->forgetful;
    }
    mind_directories(image, p, keepers);
    keepers->has_all |= keepers_bits(p->isr) & news->joined;
    if (p->leader >= 0 && unclean) {
        keepers->has_all = 1U << p->leader;
    } else if (p->leader >= 0) {
        elected = p->leader_epoch != keepers->leader_epoch;
        assert_int_equal(keepers_bits(p->isr) & ~keepers->has_all, 0);
    }
    keepers->leader_epoch = p->leader_epoch;
    keepers->recovering = p->recovery == IMAGE_RECOVERING;
    keepers->only = only;
    keepers->has_all = (keepers->has_all | keepers_bits(p->isr)) & keepers_bits(p->replicas);
    if (only) {
        /* A sole replica is complete by definition. */
        keepers->has_all = keepers_bits(p->replicas);
    } else if (p->leader >= 0 && p->isr.count >= least_isr(image, of, p)) {
        /* The high watermark can advance, so only the ISR is sure to have every record. */
        keepers->has_all = keepers_bits(p->isr);
    }
    return elected;
}
