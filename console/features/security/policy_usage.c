#include "console/features/security/policy_usage.h"

#include "console/core/snapshot/storage/set_aside_report.h"

struct item_list {
    struct set_aside_entry *items;
    int count;
};

/* Policies do not apply to the brokers' own topics. A journal has no topic. */
static bool is_exempt(const struct model_topic *t, const char *name)
{
    return (t != NULL && t->internal) || name[0] == '\0' ||
           str_equal(name, "__remote_log_metadata");
}

/* Returns MODEL_UNKNOWN if no replica has a size. */
static int64_t largest_replica_bytes(const struct model_partition *p)
{
    int64_t largest = MODEL_UNKNOWN;
    FOR_EACH(r, p->replicas, p->replica_count) {
        largest = model_known(r->size_bytes) ? MAX(largest, r->size_bytes) : largest;
    }
    return largest;
}

DEFINE_ORDER(by_partition, struct set_aside_entry, strcmp(a->topic, b->topic),
             memcmp(&a->topic_id, &b->topic_id, sizeof a->topic_id),
             COMPARE(a->partition, b->partition))
DEFINE_ORDER(by_replica, struct set_aside_entry, by_partition(a, b), COMPARE(a->broker, b->broker))

/* Returns the bytes by which the items [first, end) of one partition enlarge its largest replica. A
 * stray copy of a live partition usually adds nothing, because it is merely another replica. */
static int64_t count_added_bytes(const struct model *m, const struct set_aside_entry *first,
                                 const struct set_aside_entry *end)
{
    const struct model_partition *p =
        model_find_partition(m, first->topic, (int32_t)first->partition);
    bool is_live = p != NULL && uuid_equal(&p->topic->id, &first->topic_id);
    int64_t live = model_sum(0, is_live ? largest_replica_bytes(p) : 0);
    int64_t largest = live;
    int64_t on_broker = 0;
    for (const struct set_aside_entry *item = first; item < end; item++) {
        if (item == first || item->broker != item[-1].broker) {
            const struct model_replica *r = is_live ? model_find_replica(p, item->broker) : NULL;
            on_broker = r != NULL ? r->size_bytes : 0;
        }
        on_broker = model_sum(on_broker, item->size_bytes);
        largest = MAX(largest, on_broker);
    }
    return is_exempt(model_find_topic(m, first->topic), first->topic) ? 0 : largest - live;
}

static void measure_prefix(const struct model *m, struct item_list all, struct policy_usage *usage)
{
    usage->set_aside_bytes = 0;
    int end = BISECT(i, all.count, strcmp(all.items[i].topic, usage->prefix) < 0);
    while (end < all.count && starts_with(all.items[end].topic, usage->prefix)) {
        const struct set_aside_entry *first = &all.items[end];
        end = BISECT(i, all.count, by_partition(&all.items[i], first) <= 0);
        usage->set_aside_bytes =
            model_sum(usage->set_aside_bytes, count_added_bytes(m, first, all.items + end));
    }
    usage->disk_bytes = usage->set_aside_bytes;
    int at = BISECT(i, m->topic_count, strcmp(m->topics[i].name, usage->prefix) < 0);
    for (; at < m->topic_count && starts_with(m->topics[at].name, usage->prefix); at++) {
        const struct model_topic *t = &m->topics[at];
        FOR_EACH(p, t->partitions, is_exempt(t, t->name) ? 0 : t->partition_count) {
            int64_t bytes = largest_replica_bytes(p);
            usage->disk_bytes = model_sum(usage->disk_bytes, bytes);
            usage->is_complete &= model_known(bytes);
        }
    }
}

/* The usage includes set-aside data, and deleted files whose file.delete.delay.ms exceeds a minute.
 * It omits remote segments, and the topics that the user may not describe. */
void policy_usage_measure(struct model *draft)
{
    LOCAL_ARENA(arena);
    struct item_list all = {0};
    bool is_complete = true;
    ITEMS_RESERVE(
        &arena, all,
        ARRAY_SUM(int, b, draft->brokers, draft->broker_count,
                  set_aside_report_of(b)->item_count + set_aside_report_of(b)->deleted_count));
    FOR_EACH(b, draft->brokers, draft->broker_count) {
        is_complete &= set_aside_report_gap(draft, b) == NULL;
        FOR_EACH(item, set_aside_report_of(b)->items, set_aside_report_of(b)->item_count) {
            all.items[all.count++] = *item;
        }
        FOR_EACH(file, set_aside_report_of(b)->deleted, set_aside_report_of(b)->deleted_count) {
            all.items[all.count++] = *file;
        }
    }
    ARRAY_SORT(all.items, all.count, by_replica);
    FOR_EACH_MUTABLE(usage, security_facts_of(draft)->usages,
                     security_facts_of(draft)->usage_count) {
        usage->is_complete = is_complete;
        measure_prefix(draft, all, usage);
    }
}
