/* Computes a change to one partition's leader, ISR and replicas, like Kafka's
 * PartitionChangeBuilder.
 *
 * Happy path: the caller sets a target ISR or assignment. Any reassignment that is ready is
 * completed, a leader is elected, and one PartitionChangeRecord holds the fields that differ. No
 * record is written if nothing changed.
 *
 * The leader is the first available of these, with ties broken by election_choose():
 * 1. The designated successor, or the preferred replica in a preferred election.
 * 2. The current leader.
 * 3. An ISR member or, if the ISR is empty, an ELR member (see eligible_leaders.c).
 * 4. In an unclean election, the most complete live replica (see unclean_recovery.c).
 * 5. In other elections, the last known leader, if the ELR is empty too.
 *
 * In cases 4 and 5 the leader is the only ISR member and is marked as recovering.
 *
 * Without ELR, the last ISR member stays in the ISR. Removing a replica from the assignment always
 * increments the leader epoch, which fences that replica's remaining requests.
 *
 * A clean election requires that the broker still has the replica's log directory (KIP-858), so a
 * broker that returns with an empty disk does not lead. After an unclean election, a missing
 * directory of the new leader is replaced in the metadata. See also assign_directories.c. */
#include "broker/controller/controller_internal.h"
#include "broker/metadata/min_isr.h"
#include "common/base/config.h"
#include "common/base/quantity.h"
#include "common/wire/messages/partition_change_record.h"

bool unclean_allowed(const struct controller *controller, const struct image_topic *topic)
{
    static const char key[] = "unclean.leader.election.enable";
    const struct controller_config_hooks *hooks = &controller->config.config_hooks;
    const struct image *image = controller->image;
    ASSERT(image != NULL && topic != NULL);
    const char *value = image_config_value(image, IMAGE_RESOURCE_TOPIC, topic->name, key);
    if (value == NULL) {
        value = image_config_value(image, IMAGE_RESOURCE_BROKER, "", key);
    }
    if (value == NULL && hooks->default_value != NULL) {
        value = hooks->default_value(hooks->ctx, IMAGE_RESOURCE_TOPIC, key);
    }
    static const struct setting_def def = {.name = key, .type = SETTING_BOOL};
    struct setting_value parsed;
    return value != NULL && setting_parse(&def, value, &parsed, NULL) == ERR_NONE && parsed.flag;
}

struct partition_change partition_change_of(struct controller *controller,
                                            const struct image_topic *topic,
                                            const struct image_partition *partition,
                                            struct arena *arena, const char *reason)
{
    ASSERT(topic != NULL && partition != NULL && arena != NULL);
    return (struct partition_change){
        .controller = controller,
        .topic = topic,
        .partition = partition,
        .reason = reason,
        .election = ELECT_ONLINE,
        .leaving = NO_BROKER,
        .returning = NO_BROKER,
        .successor = NO_BROKER,
        .handover = partition->handover,
        .isr = partition->isr,
        .recovery = partition->recovery,
        .replicas = partition->replicas,
        .adding = partition->adding,
        .removing = partition->removing,
        .unclean = NO_BROKER,
        .min_isr = elr_min_isr(controller, controller->image, topic->name),
        .elr = partition->elr,
        .arena = arena,
    };
}

static bool are_all_silent(const struct partition_change *change, struct image_ids ids)
{
    return ARRAY_ALL(id, ids.ids, ids.count, session_is_silent(change->controller, *id));
}

void partition_change_exclude(struct partition_change *change, int32_t broker_id)
{
    change->leaving = broker_id;
    change->isr = ids_without(change->arena, change->isr, (struct image_ids){&broker_id, 1});
    if (ids_contain(change->partition->isr, broker_id) && are_all_silent(change, change->isr) &&
        elr_enabled(change->controller->image)) {
        change->isr.count = 0; /* See "Simultaneous failures" in eligible_leaders.c. */
    }
    if (unclean_allowed(change->controller, change->topic)) {
        change->election = ELECT_UNCLEAN;
    }
}

static bool may_lead_with_directory(const struct partition_change *change, int32_t id)
{
    return election_may_lead(change, id) && election_has_directory(change, id);
}

/* Returns true if replica `id` has no fault, as a follower of `leader` if that is given. A late
 * heartbeat (FAULT_SILENT) is only a suspicion, and too weak a reason to remove or to skip a
 * replica. */
static bool is_healthy(const struct partition_change *change, int32_t id, int32_t leader)
{
    unsigned faults = session_replica_faults(change->controller, change->partition, id, leader);
    return faults == 0 || faults == FAULT_SILENT;
}

struct image_ids partition_change_healthy_isr(const struct partition_change *change, int32_t leader)
{
    struct image_ids isr = change->partition->isr;
    int32_t *ids = arena_array(change->arena, (size_t)isr.count + 1, sizeof *ids);
    int32_t count = 0;
    if (leader != NO_BROKER) {
        ids[count++] = leader;
    }
    for (int32_t i = 0; i < isr.count; i++) {
        if (isr.ids[i] != leader && is_healthy(change, isr.ids[i], leader)) {
            ids[count++] = isr.ids[i];
        }
    }
    return (struct image_ids){ids, count};
}

bool partition_change_isr_suffices(const struct partition_change *change, struct image_ids isr)
{
    return isr.count >= min_isr_required(change->min_isr, min_isr_leader_cap(change->partition));
}

bool partition_change_drop_unhealthy(struct partition_change *change)
{
    struct image_ids healthy = partition_change_healthy_isr(change, NO_BROKER);
    if (!partition_change_isr_suffices(change, healthy) || are_all_silent(change, healthy)) {
        return false;
    }
    change->isr = healthy;
    change->needs_new_epoch = true;
    return true;
}

bool partition_change_may_elect(const struct partition_change *change, int32_t id)
{
    return ids_contain(change->partition->isr, id) && may_lead_with_directory(change, id) &&
           is_healthy(change, id, NO_BROKER);
}

/* Returns true if the broker can be elected without data loss: it is in the ISR, or the ISR is
 * empty and it is in the ELR. After the ELR feature is disabled, a leftover ELR can become stale.
 * It is then used only if the ISR was already empty before this change. */
static bool may_lead_clean(const struct partition_change *change, int32_t id)
{
    bool eligible = change->isr.count == 0 &&
                    (change->partition->isr.count == 0 || elr_enabled(change->controller->image));
    if (!ids_contain(eligible ? change->elr : change->isr, id) ||
        !may_lead_with_directory(change, id)) {
        return false;
    }
    /* The election makes an ELR member the whole ISR, so it must be known to be running. A broker
     * can be unfenced but dead, for example after a power cut of the whole cluster. Electing it
     * would keep the partition offline until its session expires. */
    if (eligible && (session_if_heard(change->controller, id) == NULL ||
                     session_is_silent(change->controller, id))) {
        election_retry_later(change->controller);
        return false;
    }
    return true;
}

static bool may_lead_as_last_known(const struct partition_change *change, int32_t id)
{
    struct image_ids last = change->partition->last_known_elr;
    return last.count == 1 && last.ids[0] == id && change->isr.count == 0 &&
           change->elr.count == 0 && elr_enabled(change->controller->image) &&
           may_lead_with_directory(change, id);
}

static int32_t find_replica(const struct partition_change *change,
                            bool (*predicate)(const struct partition_change *change, int32_t id))
{
    int32_t *ids = arena_array(change->arena, (size_t)change->replicas.count, sizeof *ids);
    int32_t count = 0;
    FOR_EACH(id, change->replicas.ids, change->replicas.count) {
        if (predicate(change, *id)) {
            ids[count++] = *id;
        }
    }
    return election_choose(change->controller, change->partition, (struct image_ids){ids, count});
}

bool partition_change_leader_is_empty(const struct partition_change *change,
                                      const struct image_partition *after)
{
    return after->leader != NO_BROKER && !election_has_directory(change, after->leader);
}

bool partition_change_blocked_by_directory(const struct partition_change *change,
                                           const struct image_partition *after)
{
    bool blocked = false;
    for (int32_t i = 0; i < after->replicas.count && after->leader == NO_BROKER; i++) {
        int32_t id = after->replicas.ids[i];
        bool is_candidate = ids_contain(after->isr, id) || ids_contain(after->elr, id) ||
                            ids_contain(after->last_known_elr, id);
        blocked = blocked || (is_candidate && election_may_lead(change, id) &&
                              !election_has_directory(change, id));
    }
    return blocked;
}

static void reset_isr_to_leader(struct partition_change *change, struct image_partition *after)
{
    ASSERT(after->leader != NO_BROKER);
    after->isr.ids = arena_dup(change->arena, &after->leader, sizeof after->leader);
    after->isr.count = 1;
}

/* Returns a leader from outside the ISR and ELR, or NO_BROKER. */
static int32_t elect_without_proof(const struct partition_change *change)
{
    if (change->election != ELECT_UNCLEAN && change->election != ELECT_UNCLEAN_NOW) {
        return find_replica(change, may_lead_as_last_known);
    }
    enum unclean_wait wait = unclean_recovery_wait(change);
    if (wait == UNCLEAN_WAIT_REPORT ||
        (wait == UNCLEAN_WAIT_RETURN && change->election == ELECT_UNCLEAN)) {
        election_retry_later(change->controller);
        return NO_BROKER;
    }
    return unclean_recovery_choose(change);
}

/* Elects the partition's leader, and stores the resulting leader, ISR, ELR and leader recovery
 * state in `after`. */
static void elect(struct partition_change *change, struct image_partition *after)
{
    int32_t preferred = change->replicas.ids[0];
    if (may_lead_clean(change, change->successor)) {
        after->leader = change->successor;
    } else if (change->election == ELECT_PREFERRED && may_lead_clean(change, preferred)) {
        after->leader = preferred;
    } else if (!may_lead_clean(change, after->leader)) {
        after->leader = find_replica(change, may_lead_clean);
    }
    if (after->leader != NO_BROKER && change->isr.count == 0) {
        reset_isr_to_leader(change, after);
        after->elr = ids_without(change->arena, change->elr, after->isr);
    }
    if (after->leader == NO_BROKER) {
        after->leader = elect_without_proof(change);
        if (after->leader != NO_BROKER) {
            reset_isr_to_leader(change, after);
            after->elr.count = 0; /* The ELR members' logs may now diverge from the leader's. */
            after->recovery = IMAGE_RECOVERING;
            change->elects_last_known = may_lead_as_last_known(change, after->leader);
        }
    }
    ASSERT(after->leader == NO_BROKER || election_may_lead(change, after->leader));
    ASSERT(after->leader == NO_BROKER || ids_contain(after->isr, after->leader));
}

static bool may_lead_after_reassignment(const struct partition_change *change, int32_t id)
{
    return may_lead_clean(change, id) && !ids_contain(change->removing, id);
}

/* Completes a reassignment that is ready, unless the leader has to hand over first. */
static void complete_before_election(struct partition_change *change)
{
    int32_t leader = change->partition->leader;
    bool is_ready = change->outcome == HANDOVER_READY;
    bool accepts_writes =
        !is_ready && ids_contain(change->isr, leader) && may_lead_with_directory(change, leader);
    if (change->handover == HANDOVER_REASSIGNMENT && !ids_contain(change->removing, leader)) {
        change->handover = HANDOVER_NONE; /* It was cancelled or redirected. */
    }
    reassign_complete(change, accepts_writes ? leader : NO_BROKER);
    /* Move the leadership even if the reassignment is not complete. The handover may have removed a
     * slow new replica from the ISR. If the old leader stayed, it would hand over again when that
     * replica returns, and could remove it again each time. */
    if (is_ready && change->partition->handover == HANDOVER_REASSIGNMENT) {
        change->successor = find_replica(change, may_lead_after_reassignment);
    }
}

/* Completes a reassignment if the leader election has just put its last adding replica into the
 * ISR. Normally an AlterPartition request completes a reassignment, but the leader sends none while
 * the other replicas stay offline. */
static void complete_when_elected(struct partition_change *change, struct image_partition *after)
{
    if (after->leader == NO_BROKER || !is_reassigning(after)) {
        return;
    }
    change->isr = after->isr;
    reassign_complete(change, after->leader);
    if (change->adding.count == 0 && change->removing.count == 0) {
        after->elr = ids_without(change->arena, after->elr, after->removing);
        after->isr = change->isr;
        after->replicas = change->replicas;
        after->adding.count = 0;
        after->removing.count = 0;
    }
    ASSERT(ids_contain(after->isr, after->leader));
}

/* Fills `to` with the log directory id of each replica in the new partition state `after`. Returns
 * true if the replicas or their directories changed, in which case the PartitionChangeRecord must
 * list the directories. */
static bool directories_differ(const struct partition_change *change,
                               const struct image_partition *after, struct uuid *to)
{
    const struct image_partition *before = change->partition;
    bool differ = !ids_equal(before->replicas, after->replicas);
    ASSERT(before->directories != NULL);
    for (int32_t i = 0; i < after->replicas.count; i++) {
        int32_t id = after->replicas.ids[i];
        int32_t index = ids_index_of(before->replicas, id);
        bool newly_elected = id == after->leader && id != before->leader;
        if (index < 0 || (newly_elected && !election_has_directory(change, id))) {
            to[i] = default_directory(change->controller->image, id);
            differ = true;
        } else {
            to[i] = before->directories[index];
        }
    }
    return differ;
}

/* Sets an array field of the record only if its value changed. */
#define PUT_IDS(field, current, before)                                                            \
    if (!ids_equal(current, before)) {                                                             \
        (field).items =                                                                            \
            arena_dup(change->arena, (current).ids, (size_t)(current).count * sizeof(int32_t));    \
        (field).count = (current).count;                                                           \
    }

static void put_record(const struct partition_change *change, const struct image_partition *after,
                       struct record_list *records)
{
    const struct image_partition *before = change->partition;
    int16_t version = image_partition_record_version(change->controller->image);
    WIRE_MESSAGE(partition_change_record, record);
    record.partition_id = before->partition;
    record.topic_id = change->topic->id;
    if (after->leader_epoch != before->leader_epoch) {
        record.leader = after->leader;
    }
    PUT_IDS(record.isr, after->isr, before->isr)
    PUT_IDS(record.replicas, after->replicas, before->replicas)
    PUT_IDS(record.adding_replicas, after->adding, before->adding)
    PUT_IDS(record.removing_replicas, after->removing, before->removing)
    /* Brokers recognize an election of the last known leader by the empty ELR before it. If this
     * very record empties the ELR, the election would look like an operator's acceptance of a loss,
     * and followers would discard committed records (accepts_data_loss() in apply_topics.c). */
    record.elects_last_known_leader = before->elr.count > 0 && change->elects_last_known;
    record.handover = (int8_t)after->handover;
    if (after->recovery != before->recovery) {
        record.leader_recovery_state = (int8_t)after->recovery;
    }
    struct uuid *directories =
        arena_array(change->arena, (size_t)after->replicas.count, sizeof *directories);
    if (version >= PARTITION_VERSION_DIRECTORIES &&
        directories_differ(change, after, directories)) {
        record.directories.items = directories;
        record.directories.count = after->replicas.count;
    }
    if (version >= PARTITION_VERSION_ELR) {
        PUT_IDS(record.eligible_leader_replicas, after->elr, before->elr)
        PUT_IDS(record.last_known_elr, after->last_known_elr, before->last_known_elr)
    }
    record_list_add(records, RECORD_PARTITION_CHANGE, version, &record);
}

static void describe_ids(const char *name, struct image_ids before, struct image_ids after,
                         struct bytes *out)
{
    if (!ids_equal(before, after)) {
        bytes_printf(out, "%s%s %s -> %s", out->size > 0 ? "; " : "", name, ids_text(before).text,
                     ids_text(after).text);
    }
}

static void log_change(const struct partition_change *change, const struct image_partition *after)
{
    const struct image_partition *before = change->partition;
    const struct logger *logger = env_logger(change->controller->env);
    struct partition_failures *failures = &change->controller->failures;
    bool elected = after->leader != NO_BROKER && after->leader != before->leader;
    bool in_sync =
        ids_contain(before->isr, after->leader) || ids_contain(before->elr, after->leader);
    if (after->leader == NO_BROKER && before->leader != NO_BROKER &&
        failures->offline_count++ == 0) {
        err_set(&failures->first_offline, "%s-%" PRId32, change->topic->name, before->partition);
    }
    /* The state stays RECOVERING through a later, clean election from the ISR or the ELR. */
    bool is_unclean = elected && after->recovery == IMAGE_RECOVERING &&
                      (!in_sync || !election_has_directory(change, after->leader));
    if (is_unclean && failures->unclean_count++ == 0) {
        err_set(&failures->first_unclean, "%s-%" PRId32, change->topic->name, before->partition);
    }
    if (is_reassigning(before) && !is_reassigning(after)) {
        bool adds = ids_contain_all(after->replicas, before->adding);
        logger_partition(logger, LOGGER_INFO, change->topic->name, before->partition,
                         "controller: %s-%" PRId32 ": reassignment ended with %" PRId32
                         " replica%s, %" PRId32 " removed: %s",
                         change->topic->name, before->partition, QUANTITY(after->replicas.count),
                         before->replicas.count - after->replicas.count,
                         adds ? "all added replicas are in the ISR"
                              : "the new replicas were dropped from the assignment");
    }
    if (change->reason == NULL) {
        return;
    }
    LOCAL_BYTES(text);
    describe_ids("leader", (struct image_ids){&before->leader, before->leader != NO_BROKER},
                 (struct image_ids){&after->leader, after->leader != NO_BROKER}, &text);
    describe_ids("ISR", before->isr, after->isr, &text);
    describe_ids("ELR", before->elr, after->elr, &text);
    describe_ids("replicas", before->replicas, after->replicas, &text);
    if (text.size > 0) {
        logger_partition(logger, LOGGER_INFO, change->topic->name, before->partition,
                         "controller: %s-%" PRId32 ": %s (leader epoch %" PRId32 "%s): %s",
                         change->topic->name, before->partition, (const char *)text.data,
                         after->leader_epoch, is_unclean ? ", unclean election" : "",
                         change->reason);
    }
}

static bool same_state(const struct image_partition *a, const struct image_partition *b)
{
    return a->leader == b->leader && a->recovery == b->recovery && a->handover == b->handover &&
           ids_equal(a->isr, b->isr) && ids_equal(a->replicas, b->replicas) &&
           ids_equal(a->adding, b->adding) && ids_equal(a->removing, b->removing) &&
           ids_equal(a->elr, b->elr) && ids_equal(a->last_known_elr, b->last_known_elr);
}

bool partition_change_add(struct partition_change *change, struct record_list *records,
                          struct image_partition *after)
{
    const struct image_partition *before = change->partition;
    ASSERT(before->replicas.count > 0);
    ASSERT(change->leaving == NO_BROKER || change->leaving != change->returning);
    complete_before_election(change);
    *after = *before;
    after->directories = NULL;
    after->recovery = change->recovery;
    after->replicas = change->replicas;
    after->adding = change->adding;
    after->removing = change->removing;
    bool enabled = elr_enabled(change->controller->image);
    if (enabled || change->isr.count > 0) {
        after->isr = change->isr;
    }
    elr_before_election(change, after);
    elect(change, after);
    if (after->leader != before->leader) {
        change->handover = HANDOVER_NONE;
    }
    complete_when_elected(change, after);
    after->handover = change->handover;
    elr_after_election(change, after);
    if (same_state(before, after) && change->outcome == HANDOVER_UNDECIDED) {
        return false;
    }
    bool dropped = !ids_contain_all(after->replicas, before->replicas);
    after->partition_epoch++;
    after->leader_epoch += dropped || change->needs_new_epoch || after->leader != before->leader;
    put_record(change, after, records);
    ASSERT(enabled || after->isr.count > 0 || before->isr.count == 0);
    ASSERT(after->replicas.count > 0 && (after->leader == NO_BROKER || after->isr.count > 0));
    log_change(change, after);
    return true;
}
