/* Known limit: a group stores no further subscription to a topic that does not exist once it has
 * 1,000, and none at all without memory. Its offsets and the ten minutes still count. */
#include "broker/coordinator/group/subscription_store.h"

#include "broker/coordinator/group/group_internal.h"

struct subscription *subscription_store_find(const struct group *group, struct wire_str topic)
{
    return group != NULL && topic.size > 0
               ? HASH_GET(group->subscriptions.entries, topic.data, topic.size)
               : NULL;
}

int64_t subscription_store_bytes(struct wire_str topic)
{
    return coordinator_item_bytes(sizeof(struct subscription) + (size_t)topic.size + 1);
}

void subscription_store_apply(struct group *group, struct wire_str topic,
                              const struct group_subscription_value *value)
{
    ASSERT(topic.size > 0);
    struct group_subscriptions *all = &group->subscriptions;
    struct subscription *entry = subscription_store_find(group, topic);
    int64_t bytes = -coordinator_table_bytes(all->entries);
    if (entry == NULL && value != NULL) {
        entry = mem_zalloc(sizeof *entry + (size_t)topic.size + 1);
        memcpy(entry->topic, topic.data, (size_t)topic.size);
        HASH_ADD_KEYPTR(hh, all->entries, entry->topic, (unsigned)topic.size, entry);
        bytes += subscription_store_bytes(topic);
    }
    if (value != NULL) {
        entry->stored = *value;
    } else if (entry != NULL) {
        bytes -= subscription_store_bytes(topic);
        HASH_DEL(all->entries, entry);
        mem_free(entry);
    }
    coordinator_charge_add(&group->charge, bytes + coordinator_table_bytes(all->entries));
}

void subscription_store_write(struct coordinator_batch *batch, struct wire_str group_id,
                              struct wire_str topic, const struct group_subscription_value *value)
{
    struct group_subscription_key key = {.group = group_id, .topic = topic};
    coordinator_batch_add(batch, RECORD_SUBSCRIPTION, &wire_group_subscription_key, &key,
                          &wire_group_subscription_value, 0, value);
}

/* Compaction may have removed the first membership record of the current run, so the oldest entry
 * counts too. An estimate that is too early only starts a topic of the last ten minutes at its
 * beginning, whereas a late one would skip its records. */
void subscription_store_finish_load(struct group *group)
{
    const struct env *env = group->shard->service->env;
    int64_t since_ms = env_timestamp_ms(env);
    if (group->events.loaded_run_began_ms != 0) {
        since_ms -= env_now_ms(env) - group->events.loaded_run_began_ms;
    }
    HASH_FOREACH(entry, group->subscriptions.entries) {
        since_ms = MIN(since_ms, entry->stored.since_ms);
    }
    group->subscriptions.running_since_ms = MAX(since_ms, 1);
}

void subscription_store_free(struct group *group)
{
    HASH_FOREACH(entry, group->subscriptions.entries) {
        subscription_store_apply(group, (struct wire_str){entry->topic, (int32_t)entry->hh.keylen},
                                 NULL);
    }
}
