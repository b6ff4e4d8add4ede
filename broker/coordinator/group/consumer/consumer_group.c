/* The consumer group type: its table of functions, and the rules that it sets for committed
 * offsets. */
#include "broker/coordinator/group/consumer/consumer_group.h"

#include "broker/coordinator/group/consumer/consumer_withdrawal.h"
#include "broker/coordinator/group/consumer/migration.h"
#include "common/wire/messages/consumer_group_current_member_assignment_value.h"
#include "common/wire/messages/consumer_group_metadata_value.h"
#include "common/wire/messages/consumer_group_regular_expression_value.h"
#include "common/wire/messages/consumer_group_target_assignment_member_value.h"

struct modern_group *consumer_group_find(struct group_shard *shard, struct wire_str id)
{
    return modern_group_find(&consumer_protocol, shard, id);
}

const char *consumer_protocol_disabled_reason(const struct groups *service)
{
    if (!service->config.consumer.enabled) {
        return "the consumer group protocol is disabled: add 'consumer' to the broker's "
               "group.coordinator.rebalance.protocols, or set group.protocol=classic";
    }
    if (service->image == NULL || image_feature_level(service->image, "group.version") < 1) {
        return "the consumer group protocol is disabled: run 'barnabas cluster alter "
               "--upgrade-feature "
               "group.version=1', or set group.protocol=classic";
    }
    return NULL;
}

/* A commit can race with a heartbeat that raises the member epoch. An older epoch is therefore
 * valid for a partition that the member has owned ever since (KIP-1251). Owning it now is not
 * enough: if the member lost the partition in epoch 6 and regained it in epoch 7, its delayed
 * commit from epoch 5 would replace the progress of the owner in between. */
static enum kafka_error check_commit_partition(struct group *base,
                                               const struct committer *committer,
                                               const struct uuid *topic_id, int32_t partition)
{
    const struct modern_member *member = modern_member_find(base->membership, committer->member_id);
    if (member == NULL || committer->generation == member->current.epoch) {
        return KAFKA_NONE;
    }
    struct partition_id id = {*topic_id, partition};
    return modern_member_has_owned(member, id, committer->generation)
               ? KAFKA_NONE
               : modern_wrong_epoch_error(member);
}

static void free_group(struct modern_group *base, enum kafka_error error)
{
    struct consumer_group *group = consumer_group_of(base);
    (void)error; /* A consumer group delays no requests. */
    while (group->regexes != NULL) {
        consumer_apply_regex(base, group->regexes->pattern, NULL, NULL);
    }
    ASSERT(group->patterns == NULL && group->assignors == NULL);
    ASSERT(group->classic_member_count == 0 && group->protocols == NULL);
}

static struct name_list matched_topics(const struct modern_member *member)
{
    const struct resolved_regex *regex =
        consumer_regex_find(member->group, consumer_metadata(member)->subscribed_topic_regex);
    return regex != NULL ? regex->topics : (struct name_list){0};
}

static void index_partition(struct modern_member *member, struct partition_id id, int delta)
{
    multiset_adjust(&member->group->owned, &id, sizeof id, delta);
}

static const member_metadata blank_metadata = {.instance_id.size = -1,
                                               .rack_id.size = -1,
                                               .subscribed_topic_regex = {"", 0},
                                               .server_assignor.size = -1};

const struct modern_protocol consumer_protocol = {
    .type = {.name = "consumer",
             .states = (const char *const[]){"Empty", "Assigning", "Reconciling", "Stable", NULL},
             .yields_to_classic = true,
             .summarize = modern_group_summarize,
             .check_commit = modern_group_check_commit,
             .add_tombstones = modern_group_add_tombstones,
             .withdrawal = &consumer_withdrawal_protocol,
             .replay = modern_record_replay,
             .check_commit_partition = check_commit_partition,
             .check_fetch = modern_group_check_fetch,
             .report_awaited = modern_group_report_awaited,
             .list_subscriptions = modern_group_list_subscriptions,
             .loaded = modern_group_on_loaded,
             .free = modern_group_free},
    .group_size = sizeof(struct consumer_group),
    .member_size = sizeof(struct modern_member),
    .heartbeat_protocol = HEARTBEAT_PROTOCOL_CONSUMER,

    .epoch_record = {RECORD_CONSUMER_GROUP, &wire_consumer_group_metadata_value},
    .member_record = {RECORD_CONSUMER_MEMBER, &wire_consumer_group_member_metadata_value},
    .target_record = {RECORD_CONSUMER_TARGET, &wire_consumer_group_target_assignment_member_value},
    .current_record = {RECORD_CONSUMER_CURRENT,
                       &wire_consumer_group_current_member_assignment_value},
    .own_record = {RECORD_CONSUMER_REGEX, &wire_consumer_group_regular_expression_value},
    .assignment_epoch_record = RECORD_CONSUMER_ASSIGNMENT_EPOCH,
    .own_record_is_named = true,
    .epoch_value = consumer_epoch_value,
    .target_value = modern_partitions_value,
    .current_value = consumer_current_value,
    .read_epoch = consumer_read_epoch,
    .read_target = modern_read_partitions,
    .read_current = consumer_read_current,
    .apply_own_record = consumer_apply_regex,
    .write_own_tombstones = consumer_write_own_tombstones,
    .free_group = free_group,

    .blank_metadata = &blank_metadata,
    .profile_of = consumer_profile_of,
    .normalize_metadata = consumer_normalize_metadata,
    .metadata_size = consumer_metadata_size,
    .index_member = consumer_index_member,
    .write_removal = consumer_write_removal,
    .convert_on_removal = consumer_group_try_downgrade,

    .matched_topics = matched_topics,
    .prepare_plan = consumer_prepare_plan,
    .compute_plan = consumer_compute_plan,

    .index_partition = index_partition,
    .index_entries = 1,
    .index_key_size = sizeof(struct partition_id),
};
