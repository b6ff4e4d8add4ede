#include "broker/replica/held_replicas.h"

#include "broker/log/dir/held_logs.h"
#include "broker/metadata/held_topics.h"
#include "broker/replica/replica_internal.h"
#include "common/wire/messages/broker_heartbeat.h"
#include "common/wire/messages/held_topic.h"

static bool has_replica_in(void *manager, const struct log_dir *dir, const struct uuid *topic_id,
                           int32_t partition)
{
    const struct replica *replica = replicas_find(manager, topic_id, partition);
    return replica != NULL && replica->dir == dir && replica->state != REPLICA_ONLINE;
}

void held_replicas_attach(struct replica_manager *manager, struct log_dir **dirs, int count)
{
    for (int i = 0; i < count; i++) {
        held_logs_attach(dirs[i], dirs, manager != NULL ? count : 0, has_replica_in, manager);
    }
}

struct unopened_search {
    const struct image *image;
    struct log_dir *dir;
};

static void hold_unopened(void *ctx, const char *topic, int32_t partition, const struct uuid *id)
{
    const struct unopened_search *search = ctx;
    if (held_topic_exists(search->image, id)) {
        held_logs_add(search->dir, topic, partition, id, 0);
    }
}

void held_replicas_catch_up(struct replica_manager *manager)
{
    for (int i = 0; i < manager->dir_count; i++) {
        log_dir_each_unopened(manager->dirs[i], hold_unopened,
                              &(struct unopened_search){manager->image, manager->dirs[i]});
    }
}

static bool is_still_held(void *ctx, UNUSED const struct log_dir *dir, const struct uuid *topic_id,
                          UNUSED int32_t partition)
{
    return held_topic_exists(((const struct replica_manager *)ctx)->image, topic_id);
}

void held_replicas_prune(struct replica_manager *manager)
{
    /* An update may have yet to create the replicas of an undeleted topic. */
    bool is_current = manager->image != NULL && manager->update.image == NULL;
    for (int i = 0; is_current && i < manager->dir_count; i++) {
        held_logs_prune(manager->dirs[i], is_still_held);
    }
}

struct log_dir *held_replicas_find_dir(const struct replica_manager *manager, const char *topic,
                                       const struct uuid *topic_id, int32_t partition)
{
    struct log_dir *found = NULL;
    int64_t found_end = -1;
    /* A directory that was offline may have a second, outdated copy. */
    for (int i = 0; i < manager->dir_count; i++) {
        int64_t end = held_logs_find(manager->dirs[i], topic, partition, topic_id);
        if (end > found_end && !log_dir_failed(manager->dirs[i])) {
            found = manager->dirs[i];
            found_end = end;
        }
    }
    return found;
}

void held_replicas_report_lost(struct replica_manager *manager, struct arena *arena,
                               struct broker_heartbeat_request *request)
{
    if (manager->image == NULL || stored_table_count(manager->image, STORED_HELD_TOPICS) == 0 ||
        replicas_any_dir_offline(manager)) {
        return;
    }
    int32_t parts = 0;
    const char *from = arena_strdup(arena, manager->next_held_key);
    manager->next_held_key[0] = '\0';
    ITEMS_RESERVE(arena, request->lost_topics, HELD_REPORT_PARTS);
    FOR_EACH_ROW(row, manager->image, STORED_HELD_TOPICS, from) {
        struct held_topic topic;
        struct held_topic_state state;
        if (parts >= HELD_REPORT_PARTS) {
            snprintf(manager->next_held_key, sizeof manager->next_held_key, "%s", row->key);
            break;
        }
        if (!stored_row_read(row, arena, &topic) ||
            !held_topic_get_state(manager->image, &topic, arena, &state)) {
            continue;
        }
        const char *name = wire_str_dup(arena, topic.name);
        struct broker_heartbeat_request_lost_topic lost = {.topic_id = topic.topic_id};
        ITEMS_RESERVE(arena, lost.partitions, state.partitions.count);
        for (int32_t i = 0; i < state.partitions.count; i++) {
            const struct held_topic_state_partition *saved = &state.partitions.items[i];
            if (ids_contain((struct image_ids){saved->complete.items, saved->complete.count},
                            manager->config.broker_id) &&
                held_replicas_find_dir(manager, name, &topic.topic_id, i) == NULL) {
                lost.partitions.items[lost.partitions.count++] = i;
            }
        }
        if (lost.partitions.count > 0) {
            request->lost_topics.items[request->lost_topics.count++] = lost;
        }
        parts += topic.part_count;
    }
}

int64_t held_replicas_epoch_start(const struct replica *replica)
{
    return replica->epoch_start;
}
