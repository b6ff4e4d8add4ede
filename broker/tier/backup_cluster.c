/* Writes the cluster's description: its topics, committed offsets, ACLs, quotas and stored rows.
 *
 * Happy path: every remote.backup.interval.ms, the leader of the first partition of
 * __remote_log_metadata fetches the offsets from the coordinators, deletes the descriptions of the
 * topics that have gone since, and writes a new version. Its first version also takes over the
 * offsets of the stored one, which it reads last, because a replaced writer may still be at work.
 *
 * Failure modes: a group keeps its saved offsets until its coordinator answers. Two clusters have
 * the same folder only if older software created both with one id. The second then writes nothing.
 */
#include "broker/metadata/held_topics.h"
#include "broker/metadata/security_entries.h"
#include "broker/rpc/batch.h"
#include "broker/tier/backup.h"
#include "broker/tier/format/backup_settings.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/backup_description.h"
#include "common/wire/messages/held_topic.h"
#include "common/wire/messages/list_groups.h"
#include "common/wire/messages/offset_fetch.h"
#include "common/wire/messages/stored_values.h"

enum {
    FETCH_WINDOW = 32,
    ABSENT_ROUNDS_MAX = 2,
    GROUPS_MAX_BYTES = BACKUP_OBJECT_MAX_BYTES / 4 * 3
};

struct offset_list {
    struct backup_cluster_offset *items;
    size_t count;
    size_t capacity;
};

struct saved_group {
    UT_hash_handle hh;
    struct backup_cluster_offset *offsets; /* Their metadata follows them in the same block. */
    size_t bytes;
    int32_t offset_count;
    int32_t absent_rounds; /* The consecutive responses that have lacked a saved offset. */
    char id[];
};

/* A job has this struct to itself, except for is_running. */
struct cluster_description {
    bool is_running;
    struct uuid topic_id; /* Of __remote_log_metadata. */
    int32_t leader_epoch;
    int64_t started_ms; /* Of the last round, or -1 if the next one is due. */
    struct tier *tier;
    struct backup_cursor cursor;
    bool is_written;
    struct tiered_key *described; /* The last partition of each backed-up topic. */
    size_t described_count;
    size_t described_capacity;
    struct saved_group *groups;
    struct saved_group *next_group; /* The next one to fetch. */
    size_t group_bytes;
    struct err_text problem; /* Why some offsets are not current, or "". */
};

struct cluster_task {
    struct env_task task;
    struct cluster_description *cluster;
    struct image *image;
    bool was_quorum_recovered;
    struct backup_cluster content;
    struct arena arena;
    enum err error;
    struct err_text text;
};

static bool has_group_room(struct cluster_description *cluster, size_t bytes)
{
    if (cluster->group_bytes + bytes > GROUPS_MAX_BYTES) {
        err_set(&cluster->problem, "the committed offsets exceed %d bytes; delete unused groups",
                GROUPS_MAX_BYTES);
        return false;
    }
    cluster->group_bytes += bytes;
    return true;
}

/* Returns the group, which it adds if necessary, or NULL if there is no room. */
static struct saved_group *get_group(struct cluster_description *cluster, struct wire_str id)
{
    size_t size = (size_t)id.size;
    struct saved_group *group = HASH_GET(cluster->groups, id.data, size);
    if (group == NULL && has_group_room(cluster, sizeof *group + size)) {
        group = mem_zalloc(sizeof *group + size + 1);
        memcpy(group->id, id.data, size);
        HASH_ADD_KEYPTR(hh, cluster->groups, group->id, (unsigned)size, group);
    }
    return group;
}

/* Copies the offsets if there is room. Frees a group that has none. */
static void save_offsets(struct cluster_description *cluster, struct saved_group *group,
                         const struct backup_cluster_offset *offsets, size_t count)
{
    size_t bytes = count * sizeof *offsets;
    FOR_EACH(offset, offsets, count) {
        bytes += (size_t)offset->metadata.size;
    }
    if (!has_group_room(cluster, bytes - MIN(bytes, group->bytes))) {
        return;
    }
    cluster->group_bytes -= group->bytes - MIN(bytes, group->bytes);
    void *replaced = group->offsets; /* `offsets` may point to its metadata. */
    if (count == 0) {
        mem_free(replaced);
        cluster->group_bytes -= sizeof *group + group->hh.keylen;
        HASH_DEL(cluster->groups, group);
        mem_free(group);
        return;
    }
    group->offsets = memcpy(mem_zalloc(bytes), offsets, count * sizeof *offsets);
    group->offset_count = (int32_t)count;
    group->bytes = bytes;
    char *text = (char *)(group->offsets + count);
    FOR_EACH_MUTABLE(offset, group->offsets, count) {
        offset->metadata.data = memcpy(text, offset->metadata.data, (size_t)offset->metadata.size);
        text += offset->metadata.size;
    }
    mem_free(replaced);
}

DEFINE_ORDER(compare_saved_offsets, struct backup_cluster_offset,
             memcmp(&a->topic_id, &b->topic_id, sizeof a->topic_id),
             COMPARE(a->partition, b->partition))

/* Saves and frees `current`, and keeps the `old` offsets that it lacks for some rounds. OffsetFetch
 * hides a held topic, and the coordinator may learn of a deletion earlier, or of an undelete later,
 * than this broker. */
static void merge_offsets(struct cluster_description *cluster, const struct image *image,
                          struct saved_group *group, struct offset_list current,
                          const struct backup_cluster_offset *old, int32_t old_count)
{
    size_t sorted_count = current.count;
    bool has_absent = false;
    ARRAY_SORT(current.items, current.count, compare_saved_offsets);
    FOR_EACH(offset, old, old_count) {
        bool may_return = group->absent_rounds < ABSENT_ROUNDS_MAX &&
                          image_topic_by_id(image, &offset->topic_id) != NULL;
        if ((may_return || backups_keep_deleted(image, &offset->topic_id)) &&
            ARRAY_SEARCH(offset, current.items, sorted_count, compare_saved_offsets) == NULL) {
            *MEM_PUSH(current.items, current.count, current.capacity) = *offset;
            has_absent |= may_return;
        }
    }
    group->absent_rounds = has_absent ? group->absent_rounds + 1 : 0;
    save_offsets(cluster, group, current.items, current.count);
    mem_free(current.items);
}

void cluster_description_free(struct tier *tier)
{
    struct cluster_description *cluster = tier->cluster;
    if (cluster != NULL) {
        HASH_FOREACH(group, cluster->groups) {
            save_offsets(cluster, group, NULL, 0);
        }
        mem_free(cluster->described);
        mem_free(cluster);
        tier->cluster = NULL;
    }
    tier_reset_backoff(&tier->cluster_backoff);
}

static void add_config(struct cluster_task *task, struct backup_cluster_topic *topic,
                       const char *name, const char *value)
{
    topic->configs.items[topic->configs.count++] =
        (struct backup_cluster_config){.name = wire_str(name), .value = wire_str(value)};
    if (strcmp(name, "remote.storage.enable") == 0) {
        topic->is_tiered = tier_config_equals(task->cluster->tier, name, value, true);
    }
}

static void add_topic(struct cluster_task *task, const struct image_topic *topic)
{
    if (internal_topic_by_name(topic->name) != NULL || topic->partition_count == 0 ||
        strcmp(topic->name, REMOTE_LOG_METADATA_TOPIC) == 0) {
        return;
    }
    const struct image_configs *configs =
        image_configs(task->image, IMAGE_RESOURCE_TOPIC, topic->name);
    struct backup_cluster_topic *out = &task->content.topics.items[task->content.topics.count++];
    out->name = wire_str(topic->name);
    out->topic_id = topic->id;
    out->partition_count = topic->partition_count;
    out->is_backed_up = tier_is_backed_up(task->cluster->tier, configs);
    for (int32_t i = 0; i < topic->partition_count && topic->partitions[i] != NULL; i++) {
        const struct image_partition *partition = topic->partitions[i];
        out->replication_factor = (int16_t)(partition->replicas.count - partition->adding.count);
        out->max_leader_epoch = MAX(out->max_leader_epoch, partition->leader_epoch);
    }
    ITEMS_RESERVE(&task->arena, out->configs, configs != NULL ? configs->count : 0);
    for (int32_t i = 0; configs != NULL && i < configs->count; i++) {
        add_config(task, out, configs->items[i].key, configs->items[i].value);
    }
}

static void add_held_topic(struct cluster_task *task, const struct stored_row *row)
{
    struct arena *arena = &task->arena;
    struct held_topic topic;
    struct held_topic_state state;
    if (stored_row_read(row, arena, &topic) && topic.has_remote_data &&
        held_topic_get_state(task->image, &topic, arena, &state) && state.partitions.count > 0) {
        struct backup_cluster_topic *out =
            &task->content.topics.items[task->content.topics.count++];
        *out = (struct backup_cluster_topic){.name = topic.name,
                                             .topic_id = topic.topic_id,
                                             .partition_count = topic.partition_count,
                                             .replication_factor =
                                                 (int16_t)state.partitions.items[0].replicas.count,
                                             .is_backed_up = true,
                                             .max_leader_epoch = state.next_epoch,
                                             .deleted_ms = topic.deleted_ms};
        ITEMS_RESERVE(arena, out->configs, state.configs.count);
        FOR_EACH_ITEM(config, state.configs) {
            add_config(task, out, wire_str_dup(arena, config->name),
                       wire_str_dup(arena, config->value));
        }
    }
}

static void add_deleted_topics(struct cluster_task *task)
{
    __typeof__(task->content.deleted_topics) *out = &task->content.deleted_topics;
    ITEMS_RESERVE(&task->arena, *out, stored_table_count(task->image, STORED_DELETED_BACKUPS));
    FOR_EACH_ROW(row, task->image, STORED_DELETED_BACKUPS, "") {
        struct stored_deleted_backup backup;
        if (stored_row_read(row, &task->arena, &backup)) {
            out->items[out->count++] = (struct backup_cluster_deleted_topic){
                row->parts.topic_id, backup.partition_count, backup.deleted_ms};
        }
    }
}

static void add_quota(struct cluster_task *task, const struct image_entry *entry)
{
    struct backup_cluster_quota *out = &task->content.quotas.items[task->content.quotas.count++];
    out->key = wire_str(entry->quota.key);
    out->value = entry->quota.value;
    ITEMS_RESERVE(&task->arena, out->entity, IMAGE_QUOTA_TYPES);
    for (int i = 0; i < IMAGE_QUOTA_TYPES; i++) {
        out->entity.items[out->entity.count].entity_type = wire_str(image_quota_type_names[i]);
        out->entity.items[out->entity.count].entity_name = wire_str(entry->quota.entity.name[i]);
        out->entity.count += entry->quota.entity.has[i];
    }
}

static void add_rows(struct cluster_task *task)
{
    struct backup_cluster *out = &task->content;
    size_t count = 0;
    for (enum stored_table table = 0; table < STORED_TABLE_COUNT; table++) {
        count += stored_table_defs[table].is_backed_up ? stored_table_count(task->image, table) : 0;
    }
    ITEMS_RESERVE(&task->arena, out->rows, count);
    for (enum stored_table table = 0; table < STORED_TABLE_COUNT; table++) {
        if (!stored_table_defs[table].is_backed_up) {
            continue;
        }
        FOR_EACH_ROW_OF_ANY_STATUS(row, task->image, table) {
            out->rows.items[out->rows.count++] = (struct backup_cluster_row){
                wire_str(stored_table_defs[table].name), wire_str(row->key), wire_str(row->text)};
        }
    }
}

/* Runs on the event loop, which owns the broker's settings. */
static void add_settings(struct cluster_task *task)
{
    const struct broker_settings *bs = task->cluster->tier->config.settings;
    const struct image_configs *configs = image_configs(task->image, IMAGE_RESOURCE_BROKER, "");
    struct backup_cluster *out = &task->content;
    struct backup_settings settings = backup_settings_copy(bs, &task->arena);
    backup_settings_save_cluster(&settings, out, &task->arena);
    if (configs == NULL) {
        return;
    }
    ITEMS_RESERVE(&task->arena, out->dynamic_defaults, configs->count);
    FOR_EACH_ITEM(config, *configs) {
        /* An unknown setting may be sensitive. A confirmed time says nothing about other clocks. */
        const struct setting_def *def =
            settings_table_resolve(settings_table_of(bs->values), config->key);
        if (def != NULL && def->type != SETTING_PASSWORD &&
            strcmp(def->name, "clock.confirmed.time.ms") != 0) {
            out->dynamic_defaults.items[out->dynamic_defaults.count++] =
                (struct backup_cluster_dynamic_default){wire_str(config->key),
                                                        wire_str(config->value)};
        }
    }
}

static void describe_cluster(struct cluster_task *task)
{
    const struct image *image = task->image;
    struct backup_cluster *out = &task->content;
    out->next_producer_id = image_next_producer_id(image);
    out->metadata_offset = image_offset(image);
    out->metadata_topic_id = task->cluster->topic_id;
    ITEMS_RESERVE(&task->arena, out->topics,
                  image_topic_count(image) + stored_table_count(image, STORED_HELD_TOPICS));
    ITEMS_RESERVE(&task->arena, out->acls, image_entry_count(image, IMAGE_ACL));
    ITEMS_RESERVE(&task->arena, out->quotas, image_entry_count(image, IMAGE_QUOTA));
    ITEMS_RESERVE(&task->arena, out->groups, HASH_COUNT(task->cluster->groups));
    FOR_EACH_TOPIC(topic, image) {
        add_topic(task, topic);
    }
    FOR_EACH_ROW(row, image, STORED_HELD_TOPICS, "") {
        add_held_topic(task, row);
    }
    FOR_EACH_ENTRY(entry, image, IMAGE_ACL) {
        out->acls.items[out->acls.count++] =
            (struct backup_cluster_acl){.resource_type = entry->acl.resource_type,
                                        .resource_name = wire_str(entry->acl.resource_name),
                                        .pattern_type = entry->acl.pattern_type,
                                        .principal = wire_str(entry->acl.principal),
                                        .host = wire_str(entry->acl.host),
                                        .operation = entry->acl.operation,
                                        .permission_type = entry->acl.permission_type};
    }
    FOR_EACH_ENTRY(entry, image, IMAGE_QUOTA) {
        add_quota(task, entry);
    }
    add_rows(task);
    add_deleted_topics(task);
    HASH_FOREACH(group, task->cluster->groups) {
        out->groups.items[out->groups.count] = (struct backup_cluster_group){
            .group_id = {group->id, (int32_t)group->hh.keylen},
            .offsets = {.items = group->offsets, .count = group->offset_count}};
        out->groups.count += group->offset_count > 0;
        if (group->offset_count == 0) { /* Its first fetch has failed. */
            save_offsets(task->cluster, group, NULL, 0);
        }
    }
}

static void remember_topics(struct cluster_description *cluster,
                            const struct backup_cluster *content)
{
    cluster->described_count = 0;
    FOR_EACH_ITEM(topic, content->deleted_topics) {
        *MEM_PUSH(cluster->described, cluster->described_count, cluster->described_capacity) =
            (struct tiered_key){topic->topic_id, topic->partition_count - 1};
    }
    FOR_EACH_ITEM(topic, content->topics) {
        if (topic->is_backed_up) {
            *MEM_PUSH(cluster->described, cluster->described_count, cluster->described_capacity) =
                (struct tiered_key){topic->topic_id, topic->partition_count - 1};
        }
    }
}

static enum err load_cluster(struct cluster_task *task, const struct remote_call *call,
                             const struct backup_location *location)
{
    struct cluster_description *cluster = task->cluster;
    struct backup_cluster *old = arena_alloc(&task->arena, sizeof *old);
    enum err error =
        backup_read(call, location, old, &(struct backup_problems){0}, &task->arena, &task->text);
    if (error != ERR_NONE) {
        return error == ERR_NOT_FOUND || error == ERR_CORRUPT ? ERR_NONE : error;
    }
    bool is_own = uuid_equal(&old->metadata_topic_id, &cluster->topic_id);
    FOR_EACH_ITEM(topic, old->topics) {
        is_own |= image_topic_by_id(task->image, &topic->topic_id) != NULL;
    }
    if (!is_own || old->metadata_offset > image_offset(task->image)) {
        return ERR_FAIL(&task->text, ERR_IN_USE, "%s is %s",
                        backup_folder(location, BACKUP_OF_DESCRIPTION, &task->arena),
                        is_own ? "newer than this broker's metadata"
                               : "from an earlier cluster with the same id. Restore what you need, "
                                 "and then delete that folder");
    }
    remember_topics(cluster, old);
    FOR_EACH_ITEM(stored, old->groups) {
        struct saved_group *group = get_group(cluster, stored->group_id);
        struct offset_list current = {0};
        if (group != NULL) {
            FOR_EACH(offset, group->offsets, group->offset_count) {
                *MEM_PUSH(current.items, current.count, current.capacity) = *offset;
            }
            group->absent_rounds = 0;
            merge_offsets(cluster, task->image, group, current, stored->offsets.items,
                          stored->offsets.count);
        }
    }
    return ERR_NONE;
}

static void cluster_run(void *ctx, struct env_fs *fs)
{
    struct cluster_task *task = ctx;
    struct cluster_description *cluster = task->cluster;
    struct remote_call call = tier_call(cluster->tier, fs);
    struct backup_location location =
        tier_locate_description(cluster->tier, (struct tiered_key){0});
    task->error = cluster->is_written ? ERR_NONE : load_cluster(task, &call, &location);
    if (task->error != ERR_NONE) {
        return;
    }
    /* The old version lists these topics until their descriptions are gone. */
    FOR_EACH_MUTABLE(last, cluster->described, cluster->described_count) {
        for (; last->partition >= 0 && !task->was_quorum_recovered &&
               tier_is_orphan_in(cluster->tier, task->image, &last->topic_id);
             last->partition--) {
            task->error = description_delete(cluster->tier, fs, *last, &task->text);
            if (task->error != ERR_NONE) {
                return;
            }
        }
    }
    describe_cluster(task);
    remember_topics(cluster, &task->content);
    task->error = backup_write(&call, &location, &cluster->cursor, &task->content, &task->text);
}

static void cluster_finished(void *ctx)
{
    struct cluster_task *task = ctx;
    struct cluster_description *cluster = task->cluster;
    struct tier *tier = cluster->tier;
    struct err_text *text = task->error != ERR_NONE ? &task->text : &cluster->problem;
    cluster->is_running = false;
    cluster->is_written |= task->error == ERR_NONE;
    if (text->text[0] == '\0' || tier->is_stopping) {
        tier_reset_backoff(&tier->cluster_backoff);
        return;
    }
    cluster->started_ms = -1;
    err_wrap(text, "cannot update the description of the cluster");
    env_log(tier->env, tier->cluster_backoff.message == NULL ? LOGGER_WARN : LOGGER_DEBUG,
            "tiered storage: %s", text->text);
    tier_back_off(tier, &tier->cluster_backoff, text->text);
}

static void cluster_release(void *ctx)
{
    struct cluster_task *task = ctx;
    image_free(task->image);
    arena_free(&task->arena);
}

static bool is_replaced(const struct cluster_description *cluster)
{
    const struct image_partition *first =
        image_partition_of(cluster->tier->config.image, &cluster->topic_id, 0);
    return first == NULL || first->leader_epoch != cluster->leader_epoch;
}

static void submit_cluster_task(struct cluster_description *cluster)
{
    static const struct env_task_ops ops = {cluster_run, cluster_finished, cluster_release};
    struct tier *tier = cluster->tier;
    if (is_replaced(cluster) || !ownership_permits(tier)) { /* Fetching may have taken long. */
        cluster->is_running = false;
        return;
    }
    struct cluster_task *task = env_task_new(sizeof *task, &tier->tasks, &ops);
    task->cluster = cluster;
    task->image = image_clone(tier->config.image);
    add_settings(task);
    task->was_quorum_recovered = tier->config.was_quorum_recovered(tier->config.ctx);
    task->content.time_ms = env_timestamp_ms(tier->env);
    tier_submit(tier, ENV_WORKER_REMOTE_DELETE, &task->task);
}

static void fetch_next_groups(struct cluster_description *cluster);

/* Returns true, and notes the problem, if a coordinator has not answered fully. */
static bool note_failure(struct rpc_entry *entry, const struct client_result *result,
                         enum kafka_error code)
{
    if (result->response == NULL || code != KAFKA_NONE) {
        err_set(
            &((struct cluster_description *)entry->ctx)->problem,
            "the offsets of some groups are outdated, because broker %d has not supplied them: %s",
            entry->broker_id, code != KAFKA_NONE ? kafka_error_name(code) : result->error_message);
    }
    return result->response == NULL || code != KAFKA_NONE;
}

static void on_offsets_fetched(struct rpc_entry *entry, const struct client_result *result)
{
    struct cluster_description *cluster = entry->ctx;
    const struct image *image = cluster->tier->config.image;
    const struct offset_fetch_response *response = result->response;
    if (!note_failure(entry, result, response != NULL ? response->error_code : KAFKA_NONE)) {
        struct saved_group *group = get_group(cluster, entry->key);
        struct offset_list fetched = {0};
        FOR_EACH_ITEM(named, response->topics) {
            const struct image_topic *topic =
                image_topic_by_text(image, named->name.data, (size_t)named->name.size);
            if (topic == NULL ||
                !tier_is_backed_up(cluster->tier,
                                   image_configs(image, IMAGE_RESOURCE_TOPIC, topic->name))) {
                continue;
            }
            FOR_EACH_ITEM(partition, named->partitions) {
                *MEM_PUSH(fetched.items, fetched.count,
                          fetched.capacity) = (struct backup_cluster_offset){
                    .topic_id = topic->id,
                    .partition = partition->partition_index,
                    .offset = partition->committed_offset,
                    .metadata = partition->metadata.size > 0 ? partition->metadata : wire_str("")};
                fetched.count -= partition->committed_offset < 0;
            }
        }
        merge_offsets(cluster, image, group, fetched, group->offsets, group->offset_count);
    }
    fetch_next_groups(cluster);
}

static const void *build_group_request(struct rpc_entry *const *entries, int32_t count,
                                       struct arena *arena)
{
    static const struct list_groups_request list;
    struct offset_fetch_request fetch = {.group_id = entries[count - 1]->key, .topics.count = -1};
    return entries[0]->coordinator != NULL ? arena_dup(arena, &fetch, sizeof fetch) : &list;
}

static void fetch_next_groups(struct cluster_description *cluster)
{
    static const struct rpc_entry_type type = {WIRE_OFFSET_FETCH,
                                               2,
                                               7,
                                               RPC_CHANNEL_METRICS,
                                               sizeof(struct rpc_entry),
                                               .build_request = build_group_request,
                                               .done = on_offsets_fetched};
    struct tier *tier = cluster->tier;
    if (!list_empty(&tier->group_requests)) {
        return;
    }
    if (cluster->next_group == NULL) {
        submit_cluster_task(cluster);
        return;
    }
    for (int i = 0; i < FETCH_WINDOW && cluster->next_group != NULL; i++) {
        const struct saved_group *group = cluster->next_group;
        struct rpc_entry *entry = rpc_enqueue(tier->config.batcher, &type, &tier->group_requests);
        entry->coordinator = &internal_topics[COORDINATOR_GROUP];
        entry->key = (struct wire_str){arena_dup(&entry->arena, group->id, group->hh.keylen),
                                       (int32_t)group->hh.keylen};
        entry->ctx = cluster;
        cluster->next_group = group->hh.next;
    }
}

static void on_groups_listed(struct rpc_entry *entry, const struct client_result *result)
{
    struct cluster_description *cluster = entry->ctx;
    const struct list_groups_response *response = result->response;
    if (!note_failure(entry, result, response != NULL ? response->error_code : KAFKA_NONE)) {
        FOR_EACH_ITEM(group, response->groups) {
            if (!wire_str_is(group->protocol_type, "share")) {
                (void)get_group(cluster, group->group_id);
            }
        }
    }
    cluster->next_group = cluster->groups;
    fetch_next_groups(cluster);
}

static void list_groups_of(struct tier *tier, const struct image_broker *broker)
{
    static const struct rpc_entry_type type = {WIRE_LIST_GROUPS,
                                               0,
                                               3,
                                               RPC_CHANNEL_METRICS,
                                               sizeof(struct rpc_entry),
                                               .build_request = build_group_request,
                                               .done = on_groups_listed};
    if (!broker->fenced) {
        struct rpc_entry *entry = rpc_enqueue(tier->config.batcher, &type, &tier->group_requests);
        entry->broker_id = broker->id;
        entry->ctx = tier->cluster;
    }
}

void cluster_description_review(struct tier *tier)
{
    const struct image *image = tier->config.image;
    const struct image_topic *topic = image_topic_by_name(image, REMOTE_LOG_METADATA_TOPIC);
    const struct image_partition *first =
        topic != NULL ? image_partition_of(image, &topic->id, 0) : NULL;
    bool leads = first != NULL && first->leader == tier->config.settings->node_id;
    struct cluster_description *cluster = tier->cluster;
    int64_t now_ms = env_now_ms(tier->env);
    if (cluster == NULL && leads) {
        cluster = tier->cluster = mem_zalloc(sizeof *cluster);
        *cluster = (struct cluster_description){.leader_epoch = first->leader_epoch,
                                                .started_ms = -1,
                                                .tier = tier,
                                                .topic_id = topic->id,
                                                .cursor.epoch = image_offset(image)};
    }
    if (cluster == NULL || cluster->is_running) {
        return;
    }
    if (is_replaced(cluster)) {
        cluster_description_free(tier);
    } else if (ownership_permits(tier) && now_ms >= tier->cluster_backoff.due_ms &&
               (cluster->started_ms < 0 ||
                now_ms - cluster->started_ms >= tier_backup_interval_ms(tier))) {
        cluster->is_running = true;
        cluster->started_ms = now_ms;
        cluster->problem.text[0] = '\0';
        if (image_entry_count(image, IMAGE_ACL) > 0 &&
            image_topic_by_name(image, internal_topics[COORDINATOR_GROUP].name) != NULL) {
            /* Apache Kafka and 0.9.0 apply the groups' ACLs to a broker. ListGroups then omits
             * groups silently, but OffsetFetch fails. */
            struct uuid probe = env_random_uuid(tier->env);
            (void)get_group(cluster, wire_str(UUID_TEXT(&probe)));
        }
        FOR_EACH_BROKER(broker, image) {
            list_groups_of(tier, broker);
        }
        fetch_next_groups(cluster);
    }
}
