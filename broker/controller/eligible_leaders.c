/* Eligible leaders (KIP-966): who has everything below the high watermark without being in the ISR.
 *
 * Happy path: the ISR falls below min.insync.replicas -> the high watermark stands still, so
 * whoever leaves the ISR from then on has all that is below it, and stays eligible (the ELR) -> the
 * ISR ends up empty -> the first of the eligible to come back leads, and nothing acknowledged is
 * lost -> the ISR is large enough again: the mark moves on, and nobody is eligible any more.
 *
 * What makes it unsafe, and what is done: a broker's process ended without saying that its logs
 * were closed, so they may end earlier (leaders_fall: it is neither in the ISR nor eligible any
 * more); min.insync.replicas is lowered, so that the mark may move (cleared in the very batch that
 * lowers it); a leader and the controller take min.insync.replicas from different places (the
 * feature demands it of the cluster as a whole, and none of a broker's own); a leader hears that
 * its ISR is smaller before it hears that min.insync.replicas is larger (replicas take a smaller
 * ISR from the metadata log only); a replica is taken away and given back (only replicas are
 * eligible).
 *
 * Where the last of the eligible is no longer, who led last is remembered, and leads when it comes
 * back, for it lacks the least. LastKnownElr is that one broker, as in Kafka. Other than Kafka,
 * which clears every ELR of a topic whenever its min.insync.replicas is touched (ClearElrRecord),
 * only those are cleared that are not safe: where nobody leads the mark does not move. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "broker/controller/controller_internal.h"
#include "common/wire/messages.h"

static const char feature[] = "eligible.leader.replicas.version";
static const char min_isr_key[] = "min.insync.replicas";

bool elr_enabled(const struct image *image)
{
    return image_feature_level(image, feature) > 0;
}

int32_t elr_min_isr(const struct controller *controller, const struct image *image,
                    const char *topic)
{
    ASSERT(image != NULL && topic != NULL);
    const char *value = image_config_value(image, IMAGE_RESOURCE_TOPIC, topic, min_isr_key);
    if (value == NULL) {
        value = image_config_value(image, IMAGE_RESOURCE_BROKER, "", min_isr_key);
    }
    char *end = NULL;
    long number = value == NULL ? 0 : strtol(value, &end, 10);
    bool said = value != NULL && end != value && number >= 1 && number <= INT32_MAX;
    return said ? (int32_t)number : controller->config.min_insync_replicas;
}

/* A leader asks for no more than there are replicas: nobody is left to be eligible then. */
static bool mark_may_move(const struct partition_change *change,
                          const struct image_partition *partition)
{
    ASSERT(change->min_isr > 0);
    return partition->isr.count >= change->min_isr;
}

/* The same members: then `as_is`, so that their order alone is no change. */
static struct image_ids or_as_is(struct image_ids ids, struct image_ids as_is)
{
    bool same = ids.count == as_is.count && ids_hold_all(ids, as_is);
    return same ? as_is : ids;
}

void elr_before_election(struct partition_change *change, struct image_partition *after)
{
    const struct image_partition *before = change->partition;
    ASSERT(after->replicas.count > 0);
    if (elr_enabled(change->controller->image)) {
        int32_t *ids = arena_array(change->arena, (size_t)after->replicas.count, sizeof *ids);
        int32_t count = 0;
        int32_t end = mark_may_move(change, after) ? 0 : after->replicas.count;
        for (int32_t i = 0; i < end; i++) {
            int32_t id = after->replicas.ids[i];
            bool has_all = ids_hold(before->isr, id) || ids_hold(before->elr, id);
            if (has_all && id != change->unclean && !ids_hold(after->isr, id)) {
                ids[count++] = id;
            }
        }
        after->elr = or_as_is((struct image_ids){ids, count}, before->elr);
    }
    change->elr = after->elr;
}

/* Who led until now; or, of a partition that lost its leader before the feature, who was in sync.
 */
static void note_last_known(const struct partition_change *change, struct image_partition *after)
{
    const struct image_partition *before = change->partition;
    int32_t last = before->leader;
    if (last == NOBODY && before->isr.count == 1 && after->isr.count == 0 &&
        after->elr.count == 0) {
        last = before->isr.ids[0];
    }
    if (last != NOBODY) {
        after->last_known_elr.ids = arena_dup(change->arena, &last, sizeof last);
        after->last_known_elr.count = 1;
    }
}

/* Who cannot read what it has is eligible only where nobody else leads: there it may be repaired.
 */
static struct image_ids without_lost(const struct partition_change *change, struct image_ids elr)
{
    struct uuid lost = uuid_from_number(DIRECTORY_LOST);
    int32_t *ids = arena_array(change->arena, (size_t)elr.count + 1, sizeof *ids);
    int32_t count = 0;
    for (int32_t i = 0; i < elr.count; i++) {
        int32_t place = 0;
        while (place < change->partition->replicas.count &&
               change->partition->replicas.ids[place] != elr.ids[i]) {
            place++;
        }
        if (place == change->partition->replicas.count ||
            !uuid_equal(&change->partition->directories[place], &lost)) {
            ids[count++] = elr.ids[i];
        }
    }
    return or_as_is((struct image_ids){ids, count}, elr);
}

void elr_after_election(const struct partition_change *change, struct image_partition *after)
{
    bool enabled = elr_enabled(change->controller->image);
    if (!enabled || mark_may_move(change, after)) {
        after->elr.count = 0;
    }
    if (after->leader != NOBODY) {
        after->elr = without_lost(change, after->elr);
        after->last_known_elr.count = 0;
    } else if (enabled) {
        note_last_known(change, after);
    }
    ASSERT(after->elr.count <= after->replicas.count);
}

/* ---- min.insync.replicas ---- */

struct clearing {
    struct controller *controller;
    const struct image *image; /* as it will be */
    struct record_list *records;
    int32_t cleared;
};

static bool clear_where_unsafe(void *ctx, const struct image_topic *topic,
                               const struct image_partition *partition)
{
    struct clearing *clearing = ctx;
    struct arena arena = {0};
    struct partition_change change =
        partition_change_of(clearing->controller, topic, partition, &arena);
    change.min_isr = elr_min_isr(clearing->controller, clearing->image, topic->name);
    struct image_partition after;
    if (mark_may_move(&change, partition)) {
        clearing->cleared += partition_change_add(&change, clearing->records, &after);
    }
    arena_free(&arena);
    return true;
}

static bool stop_at_first(void *ctx, const struct image_topic *topic,
                          const struct image_partition *partition)
{
    ASSERT(topic != NULL && partition->elr.count > 0);
    *(bool *)ctx = true;
    return false;
}

void elr_add_cleared(struct controller *controller, struct record_list *records)
{
    bool any = false;
    image_each_with_elr(controller->image, stop_at_first, &any);
    if (!any || records->count == 0) {
        return;
    }
    struct image *ahead = controller_image_with(controller, records, 0);
    struct clearing clearing = {controller, ahead, records, 0};
    image_each_with_elr(controller->image, clear_where_unsafe, &clearing);
    image_free(ahead);
    if (clearing.cleared > 0) {
        trace_info(controller_trace(controller),
                   "controller: %" PRId32 " partitions have eligible leaders no more: their ISR is "
                   "large enough for the min.insync.replicas they get",
                   clearing.cleared);
    }
}

struct unsetting {
    struct controller *controller;
    struct record_list *records;
};

static bool unset_of_broker(void *ctx, const struct image_configs *configs)
{
    struct unsetting *unsetting = ctx;
    bool own = configs->type == IMAGE_RESOURCE_BROKER && configs->name[0] != '\0';
    if (own && image_config_value(unsetting->controller->image, configs->type, configs->name,
                                  min_isr_key) != NULL) {
        add_config_record(unsetting->records, configs->type, wire_str(configs->name),
                          wire_str(min_isr_key), WIRE_STR_NULL);
        trace_warn(controller_trace(unsetting->controller),
                   "controller: %s of broker %s is unset: eligible leaders need one for all",
                   min_isr_key, configs->name);
    }
    return true;
}

void elr_add_safe_settings(struct controller *controller, struct record_list *records)
{
    const struct image *image = controller->image;
    if (image_config_value(image, IMAGE_RESOURCE_BROKER, "", min_isr_key) == NULL) {
        char value[16];
        snprintf(value, sizeof value, "%" PRId32, controller->config.min_insync_replicas);
        add_config_record(records, IMAGE_RESOURCE_BROKER, wire_str(""), wire_str(min_isr_key),
                          wire_str(value));
        trace_info(controller_trace(controller),
                   "controller: %s is %s for the whole cluster: eligible leaders need one for all",
                   min_isr_key, value);
    }
    struct unsetting unsetting = {controller, records};
    image_each_configs(image, unset_of_broker, &unsetting);
}

int16_t elr_setting_check(const struct image *image, enum image_resource type, const char *name,
                          const char *key, const char *value, struct err_text *text)
{
    ASSERT(name != NULL && key != NULL);
    if (type != IMAGE_RESOURCE_BROKER || strcmp(key, min_isr_key) != 0 || !elr_enabled(image)) {
        return 0;
    }
    if (name[0] != '\0') {
        err_set(text,
                "%s of one broker cannot be changed while %s is above 0: set it for a topic, or "
                "for all brokers",
                min_isr_key, feature);
        return KAFKA_INVALID_CONFIG;
    }
    if (value == NULL) {
        err_set(text, "%s of all brokers cannot be removed while %s is above 0: set another value",
                min_isr_key, feature);
        return KAFKA_INVALID_CONFIG;
    }
    return 0;
}
