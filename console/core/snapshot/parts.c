#include "console/core/snapshot/parts.h"

#include "console/core/feature.h"
#include "console/core/snapshot/facts.h"

static const struct part_info core_parts[] = {
    {MODEL_CLUSTER,
     "Metadata (DESCRIBE on topics; unauthorized topics are omitted), DescribeCluster",
     .is_checked = true, .unread_text = "waiting for metadata", .changes_layout = true},
    {MODEL_CONFIGS, "DescribeConfigs (DESCRIBE_CONFIGS on topics)", .name = "min ISR",
     .is_checked = true, .unread_text = "waiting for configs", .changes_layout = true},
    {MODEL_SETTINGS, "DescribeConfigs (DESCRIBE_CONFIGS on topics or the cluster)",
     .name = "configs", .is_checked = true, .changes_layout = true},
    {MODEL_OFFSETS, "ListOffsets (DESCRIBE on topics)", .name = "offsets", .is_checked = true},
    {MODEL_GROUPS, "ListGroups (DESCRIBE on groups or the cluster)", .is_checked = true},
    {MODEL_MEMBERS,
     "DescribeGroups, ConsumerGroupDescribe, ShareGroupDescribe, StreamsGroupDescribe, "
     "OffsetFetch, DescribeShareGroupOffsets (DESCRIBE on groups and "
     "topics); to explain lag, Fetch, DescribeProducers (READ on topics), "
     "ListTransactions, DescribeTransactions (DESCRIBE on transactional ids)",
     .name = "members", .is_checked = true},
    {MODEL_LOG_DIRS, "DescribeLogDirs (DESCRIBE on the cluster)", .name = "disk use",
     .is_checked = true, .changes_layout = true},
    {MODEL_QUORUM, "DescribeQuorum (DESCRIBE on the cluster)", .name = "quorum", .is_checked = true,
     .unread_text = "no quorum status yet"},
    {MODEL_REASSIGNMENTS, "ListPartitionReassignments (DESCRIBE on the cluster)",
     .name = "reassignments", .is_checked = true, .changes_layout = true},
    {MODEL_USERS, "DescribeUserScramCredentials (DESCRIBE on the cluster)",
     .name = "SCRAM credentials"},
    {MODEL_ACLS, "DescribeAcls (DESCRIBE on the cluster)", .name = "ACLs"},
    {MODEL_QUOTAS, "DescribeClientQuotas (DESCRIBE_CONFIGS on the cluster)", .name = "quotas"},
    {MODEL_TRANSACTIONS,
     "ListTransactions, DescribeTransactions (DESCRIBE on transactional "
     "ids); to find hanging ones, DescribeProducers (READ on topics), "
     "DescribeAcls (DESCRIBE on the cluster)",
     .is_checked = true},
    {MODEL_TOKENS, "DescribeDelegationToken (for the tokens of others, DESCRIBE on them or "
                   "DESCRIBE_TOKENS on their owners)"},
    {MODEL_HEALING, "DescribeSelfHealing (DESCRIBE on the cluster)", .name = "self-healing"},
    {MODEL_POLICIES, "DescribePolicies (DESCRIBE_CONFIGS on the cluster)", .name = "policies"},
    {MODEL_SET_ASIDE, "DescribeSetAside (DESCRIBE on the cluster and on topics)",
     .is_checked = true},
    {MODEL_LINKS, "DescribeLinks (DESCRIBE on the cluster)", .is_checked = true},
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
