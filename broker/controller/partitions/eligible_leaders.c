/* Eligible leader replicas (ELR, KIP-966): replicas outside the ISR that are known to have every
 * record below the high watermark.
 *
 * Happy path: the ISR shrinks below min.insync.replicas, which stops the high watermark. Replicas
 * that leave the ISR from then on join the ELR. If the ISR becomes empty, the first ELR member to
 * return is elected without losing acknowledged records. The ELR is cleared once the ISR is large
 * enough again.
 *
 * Failure modes and their safeguards:
 * - A broker may lose the end of its logs in an unclean shutdown. Those replicas are removed from
 *   the ISR and ELR when it registers again.
 * - Lowering min.insync.replicas may let the high watermark advance. The same batch clears the ELR.
 * - A leader and the controller could disagree on min.insync.replicas. The feature requires a
 *   cluster-wide value and forbids per-broker values.
 * - A leader could see an ISR change before an earlier increase of min.insync.replicas. Leaders
 *   therefore apply shrinks, and expansions from below the minimum, only from the metadata log.
 * - A replica may be removed and added back empty. Leaving the assignment also removes it from the
 *   ELR.
 *
 * Simultaneous failures. The controller notices the brokers of a power cut one by one. If the ISR
 * shrank in that order, only the last min.insync.replicas of them would stay eligible, and their
 * disks may be the lost ones. So if a member leaves and all others are silent, one record moves the
 * whole ISR to the ELR. Each member then provably has every committed record:
 * 1. A leader commits a record only when all members of the controller's ISR have it, because the
 *    leader counts a follower before proposing it and until its removal is committed.
 * 2. No smaller ISR is ever written, so 1 also holds for a leader that was silent but running. A
 *    wrong suspicion costs only a new election.
 * 3. A member stays in the ELR across a restart only if it has its log directory, and either
 *    stopped cleanly or synced every write. A crash after its topic had flush.messages above 1
 *    removes it. The elected leader deals with damage and restored copies
 *    (replica/partition/leader_recovery.c).
 *
 * The result is an ordinary ELR, which any later controller can use, including Apache Kafka's. If
 * the ISR had already shrunk to the lost replica, that replica may have committed records alone,
 * and the partition needs an unclean election.
 *
 * If the ISR and ELR are both empty, the last leader is elected when it returns, since it probably
 * has the most data. As in Kafka, LastKnownElr holds that one broker.
 *
 * Kafka clears all of a topic's ELRs whenever its min.insync.replicas changes (ClearElrRecord).
 * This controller clears only those whose high watermark can then advance. */
#include "broker/controller/controller_internal.h"
#include "broker/metadata/min_isr.h"
#include "common/wire/kafka_error.h"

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
    bool is_valid = value != NULL && end != value && number >= 1 && number <= INT32_MAX;
    if (is_valid) {
        return (int32_t)number;
    }
    int32_t own = controller->config.min_insync_replicas;
    return own > controller->brokers_min_isr ? own : controller->brokers_min_isr;
}

/* Returns true if the ISR has at least min.insync.replicas members, capped as the leader caps it
 * once the ELR is empty. */
bool elr_high_watermark_can_advance(const struct partition_change *change,
                                    const struct image_partition *partition)
{
    ASSERT(change->min_isr > 0);
    return partition->isr.count >=
           min_isr_required(change->min_isr, min_isr_controller_cap(partition));
}

/* Returns `current` if it has the same brokers as `ids`, and `ids` otherwise. This avoids writing a
 * PartitionChangeRecord that only reorders the ELR. */
static struct image_ids keep_order_if_same(struct image_ids ids, struct image_ids current)
{
    bool same = ids.count == current.count && ids_contain_all(ids, current);
    return same ? current : ids;
}

void elr_before_election(struct partition_change *change, struct image_partition *after)
{
    const struct image_partition *before = change->partition;
    ASSERT(after->replicas.count > 0);
    if (elr_enabled(change->controller->image)) {
        int32_t *ids = arena_array(change->arena, (size_t)after->replicas.count, sizeof *ids);
        int32_t count = 0;
        /* The ELR is empty if the new ISR can commit records, because a replica outside it would
         * miss them (tests/scenarios/controller/eligible-leader-replicas.txt). Otherwise it has the
         * former members of the ISR and the ELR, except one that may have lost records in a
         * crash. */
        int32_t end = elr_high_watermark_can_advance(change, after) ? 0 : after->replicas.count;
        for (int32_t i = 0; i < end; i++) {
            int32_t id = after->replicas.ids[i];
            bool has_all = ids_contain(before->isr, id) || ids_contain(before->elr, id);
            if (has_all && id != change->unclean && !ids_contain(after->isr, id)) {
                ids[count++] = id;
            }
        }
        after->elr = keep_order_if_same((struct image_ids){ids, count}, before->elr);
    }
    change->elr = after->elr;
}

/* Stores the partition's previous leader in LastKnownElr. If the partition lost its leader before
 * ELR was enabled, its one remaining ISR member is taken as the previous leader. */
static void set_last_known_leader(const struct partition_change *change,
                                  struct image_partition *after)
{
    const struct image_partition *before = change->partition;
    int32_t last = before->leader;
    if (last == NO_BROKER && before->isr.count == 1 && after->isr.count == 0 &&
        after->elr.count == 0) {
        last = before->isr.ids[0];
    }
    /* A cancelled reassignment may remove the leader, which then deletes its log. */
    if (last != NO_BROKER && !ids_contain(after->replicas, last) && after->elr.count > 0) {
        last = after->elr.ids[0];
    }
    if (last != NO_BROKER) {
        after->last_known_elr.ids = arena_dup(change->arena, &last, sizeof last);
        after->last_known_elr.count = 1;
    }
}

/* Returns `elr` without the replicas that their brokers have reported as unreadable (directory id
 * LOST). Such replicas are kept in the ELR only while the partition has no leader, in case they are
 * repaired. */
static struct image_ids without_lost(const struct partition_change *change, struct image_ids elr)
{
    struct uuid lost = uuid_from_number(DIRECTORY_LOST);
    int32_t *ids = arena_array(change->arena, (size_t)elr.count + 1, sizeof *ids);
    int32_t count = 0;
    for (int32_t i = 0; i < elr.count; i++) {
        int32_t index = ids_index_of(change->partition->replicas, elr.ids[i]);
        if (index < 0 || !uuid_equal(&change->partition->directories[index], &lost)) {
            ids[count++] = elr.ids[i];
        }
    }
    return keep_order_if_same((struct image_ids){ids, count}, elr);
}

void elr_after_election(const struct partition_change *change, struct image_partition *after)
{
    bool enabled = elr_enabled(change->controller->image);
    if (!enabled || elr_high_watermark_can_advance(change, after)) {
        after->elr.count = 0;
    }
    if (after->leader != NO_BROKER) {
        after->elr = without_lost(change, after->elr);
        after->last_known_elr.count = 0;
    } else if (enabled) {
        set_last_known_leader(change, after);
    }
    ASSERT(after->elr.count <= after->replicas.count);
}

void elr_add_required_configs(struct controller *controller, struct record_list *records)
{
    const struct image *image = controller->image;
    if (image_config_value(image, IMAGE_RESOURCE_BROKER, "", min_isr_key) == NULL) {
        char value[16];
        snprintf(value, sizeof value, "%" PRId32, controller->config.min_insync_replicas);
        add_config_record(records, IMAGE_RESOURCE_BROKER, wire_str(""), wire_str(min_isr_key),
                          wire_str(value));
        env_info(controller->env,
                 "controller: set cluster-wide %s=%s because eligible leader replicas (KIP-966) "
                 "require a cluster-wide value. It overrides each broker's configuration file",
                 min_isr_key, value);
    }
    FOR_EACH_CONFIGS(configs, image, IMAGE_RESOURCE_BROKER) {
        if (configs->name[0] != '\0' && image_configs_value(configs, min_isr_key) != NULL) {
            add_config_record(records, configs->type, wire_str(configs->name),
                              wire_str(min_isr_key), WIRE_STR_NULL);
            env_warn(controller->env,
                     "controller: removed the %s override of broker %s; eligible leader replicas "
                     "require a cluster-wide value",
                     min_isr_key, configs->name);
        }
    }
}

enum kafka_error elr_check_config(const struct image *image, enum image_resource type,
                                  const char *name, const char *key, const char *value,
                                  struct err_text *text)
{
    ASSERT(name != NULL && key != NULL);
    if (type != IMAGE_RESOURCE_BROKER || strcmp(key, min_isr_key) != 0 || !elr_enabled(image)) {
        return 0;
    }
    if (name[0] != '\0') {
        err_set(text,
                "%s cannot be changed for a single broker while %s is enabled; set it for a topic "
                "or for the whole cluster",
                min_isr_key, feature);
        return KAFKA_INVALID_CONFIG;
    }
    if (value == NULL) {
        err_set(text,
                "the cluster-wide %s cannot be removed while %s is enabled; set a different value "
                "instead",
                min_isr_key, feature);
        return KAFKA_INVALID_CONFIG;
    }
    return 0;
}
