#include "console/core/snapshot/parts.h"

#include "console/core/feature.h"
#include "console/core/snapshot/facts.h"

static const struct part_info core_parts[] = {
    {MODEL_CLUSTER,
     .required_acls =
         "Metadata (DESCRIBE on topics; unauthorized topics are omitted), DescribeCluster",
     .is_checked = true, .unread_text = "waiting for metadata", .changes_layout = true},
    {MODEL_CONFIGS, .required_acls = "DescribeConfigs (DESCRIBE_CONFIGS on topics)",
     .name = "min ISR", .is_checked = true, .unread_text = "waiting for configs",
     .changes_layout = true},
    {MODEL_SETTINGS, .required_acls = "DescribeConfigs (DESCRIBE_CONFIGS on topics or the cluster)",
     .name = "configs", .is_checked = true, .changes_layout = true},
    {MODEL_OFFSETS, .required_acls = "ListOffsets (DESCRIBE on topics)", .name = "offsets",
     .is_checked = true},
    {MODEL_GROUPS, .required_acls = "ListGroups (DESCRIBE on groups or the cluster)",
     .is_checked = true},
    {MODEL_MEMBERS,
     .required_acls =
         "DescribeGroups, ConsumerGroupDescribe, ShareGroupDescribe, StreamsGroupDescribe, "
         "OffsetFetch, DescribeShareGroupOffsets (DESCRIBE on groups and "
         "topics); to explain lag, Fetch, DescribeProducers (READ on topics), "
         "ListTransactions, DescribeTransactions (DESCRIBE on transactional ids)",
     .name = "members", .is_checked = true},
    {MODEL_LOG_DIRS, .required_acls = "DescribeLogDirs (DESCRIBE on the cluster)",
     .name = "disk use", .is_checked = true, .changes_layout = true},
    {MODEL_QUORUM, .required_acls = "DescribeQuorum (DESCRIBE on the cluster)", .name = "quorum",
     .is_checked = true, .unread_text = "no quorum status yet"},
    {MODEL_REASSIGNMENTS, .required_acls = "ListPartitionReassignments (DESCRIBE on the cluster)",
     .name = "reassignments", .is_checked = true, .changes_layout = true},
    {MODEL_USERS, .required_acls = "DescribeUserScramCredentials (DESCRIBE on the cluster)",
     .name = "SCRAM credentials", .is_private = true},
    {MODEL_ACLS, .required_acls = "DescribeAcls (DESCRIBE on the cluster)", .name = "ACLs",
     .is_private = true},
    {MODEL_QUOTAS, .required_acls = "DescribeClientQuotas (DESCRIBE_CONFIGS on the cluster)",
     .name = "quotas", .is_private = true},
    {MODEL_TRANSACTIONS,
     .required_acls = "ListTransactions, DescribeTransactions (DESCRIBE on transactional "
                      "ids); to find hanging ones, DescribeProducers (READ on topics), "
                      "DescribeAcls (DESCRIBE on the cluster)",
     .is_checked = true},
    {MODEL_HEALING, .required_acls = "DescribeSelfHealing (DESCRIBE on the cluster)",
     .name = "self-healing"},
    {MODEL_POLICIES, .required_acls = "DescribePolicies (DESCRIBE_CONFIGS on the cluster)",
     .name = "policies", .is_private = true},
    {MODEL_SET_ASIDE, .required_acls = "DescribeSetAside (DESCRIBE on the cluster and on topics)",
     .is_checked = true},
    {MODEL_LINKS, .required_acls = "DescribeLinks (DESCRIBE on the cluster)", .is_checked = true},
    {MODEL_SHARED, .required_acls = "ListSharedEntries (DESCRIBE on the objects of an entry)"},
    {},
};

static const struct part_info *by_id[MODEL_PART_COUNT];

static void add_parts(const struct part_info *parts)
{
    for (const struct part_info *p = parts; p != nullptr && p->required_acls != nullptr; p++) {
        ASSERT(p->id < MODEL_PART_COUNT && by_id[p->id] == nullptr);
        by_id[p->id] = p;
    }
}

const struct part_info *part_info_of(enum model_part_id id)
{
    static const struct part_info unused;
    ASSERT(id < MODEL_PART_COUNT);
    if (by_id[MODEL_CLUSTER] == nullptr) {
        add_parts(core_parts);
        FEATURES_EACH(facts, facts) {
            add_parts(facts->parts);
        }
    }
    return by_id[id] != nullptr ? by_id[id] : &unused;
}

unsigned parts_private()
{
    unsigned parts = 0;
    for (enum model_part_id id = 0; id < MODEL_PART_COUNT; id++) {
        parts |= part_info_of(id)->is_private ? 1U << id : 0;
    }
    return parts;
}
