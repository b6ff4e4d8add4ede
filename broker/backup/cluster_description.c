/* Writes the cluster's description: its topics, committed offsets, ACLs, quotas and stored rows.
 *
 * Happy path: every remote.backup.interval.ms, the leader of the first partition of
 * __remote_log_metadata fetches the offsets from the coordinators, deletes the descriptions of the
 * topics that have gone since, and writes a new version. Its first version also takes over the
 * offsets of the stored one. A replaced writer may still be at work, so that version is provisional
 * until the new writer has read the earlier ones again.
 *
 * Failure modes: a group keeps its saved offsets until its coordinator answers. Two clusters have
 * the same folder only if older software created both with one id. The second then writes nothing.
 * A description from a cluster whose metadata has diverged proves no deletion (divergence.c).
 *
 * Known limit: after a revert to a snapshot, no group offsets are saved while the store denies
 * reading the description of an unknown topic. Allow the read, or run `topic purge ID --unheld`. */
#include "broker/backup/backup_internal.h"
#include "broker/backup/backup_offsets.h"
#include "broker/backup/format/backup_checkpoints.h"
#include "broker/backup/format/backup_settings.h"
#include "broker/metadata/held_topics.h"
#include "broker/metadata/internal_topics.h"
#include "broker/metadata/security_entries.h"
#include "common/base/hash.h"
#include "common/wire/messages/backup_description.h"
#include "common/wire/messages/broker_heartbeat.h"
#include "common/wire/messages/held_topic.h"
#include "common/wire/messages/stored_values.h"

enum {
    /* A backup checkpoint takes a put and a deletion, so a busy cluster writes one only in every
     * eighth round. A quiet cluster saves up for several in a row. */
    ROUNDS_PER_CHECKPOINT = 8,
    CHECKPOINT_BURST = 8,
    CHECKPOINT_IDS_PER_WRITER = 1 << 20,
    /* An open transaction moves a cut back by up to its timeout. */
    CHECKPOINT_MARGIN_MS = 3600000
};

/* A job has this struct to itself, except for is_running, the doubts and `lost`. */
struct cluster_description {
    bool is_running;
    struct uuid topic_id; /* Of __remote_log_metadata. */
    int32_t leader_epoch;
    int64_t started_ms; /* Of the last round, or -1 if the next one is due. */
    struct tier *tier;
    int64_t first_offset; /* Of the image in which this broker became the writer. */
    struct backup_cursor cursor;
    struct stamp_doubt doubt;
    struct stamp_doubt topic_doubt;
    struct lost_topics lost; /* Those that the controller has yet to record. */
    bool is_written;
    int64_t written_offset; /* Of the image at the last write that has succeeded. */
    /* The store had a later version, so a description from this offset on is foreign. 0 if none. */
    int64_t foreign_offset;
    struct tiered_key *described; /* The last partition of each backed-up topic. */
    size_t described_count;
    size_t described_capacity;
    struct backup_offsets offsets;
    uint64_t content_hash;
    struct backup_checkpoint current; /* Identifies the content with that hash. */
    struct backup_checkpoints checkpoints;
    bool has_listed_checkpoints; /* And no put or deletion has failed since. */
    struct token_bucket checkpoint_rate;
    struct backup_history_setting history;
};

/* The description that a new writer finds. One job reads it, and the next one replaces it. */
struct predecessor {
    struct backup_cluster content; /* Zeroed if there is no intact one. */
    int32_t branch;
    bool is_foreign;
    struct arena arena;
};

struct cluster_task {
    struct env_task task;
    struct cluster_description *cluster;
    struct image *image;
    bool was_quorum_recovered;
    int64_t interval_ms;
    int64_t expiry_ms;
    int64_t history_ms; /* The longest of any topic, with its target. */
    struct backup_cluster content;
    struct predecessor old;
    bool has_late_offsets;    /* From a version that was stored after `old` was read. */
    struct lost_topics found; /* Those that the metadata may have lost. */
    struct lost_topics lost;
    struct arena arena;
    enum err error;
    struct err_text text;
};

void cluster_description_free(struct tier *tier)
{
    struct cluster_description *cluster = tier->backup->cluster;
    if (cluster != NULL) {
        backup_offsets_free(&cluster->offsets);
        mem_free(cluster->checkpoints.items);
        mem_free(cluster->described);
        mem_free(cluster->lost.items);
        divergence_end_doubt(&cluster->doubt);
        divergence_end_doubt(&cluster->topic_doubt);
        mem_free(cluster);
        tier->backup->cluster = NULL;
    }
    tier_reset_backoff(&tier->backup->cluster_backoff);
}

bool cluster_description_is_running(const struct tier *tier)
{
    return tier->backup->cluster != NULL && tier->backup->cluster->is_running;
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
    if (!backup_describes_topic(topic)) {
        return;
    }
    const struct image_configs *configs =
        image_configs(task->image, IMAGE_RESOURCE_TOPIC, topic->name);
    struct backup_cluster_topic *out = &task->content.topics.items[task->content.topics.count++];
    out->name = wire_str(topic->name);
    out->topic_id = topic->id;
    out->partition_count = topic->partition_count;
    out->is_backed_up = tier_stores_topic(task->cluster->tier, configs);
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

static void add_history(struct cluster_task *task)
{
    struct backup_history_setting *history = &task->cluster->history;
    *history = backup_history_next_setting(*history, task->history_ms, task->expiry_ms,
                                           task->content.time_ms);
    task->content.history_ms = history->configured_ms;
    task->content.former_history_ms = history->former_ms;
    task->content.former_until_ms = history->former_until_ms;
}

static void describe_cluster(struct cluster_task *task)
{
    const struct image *image = task->image;
    struct backup_cluster *out = &task->content;
    out->next_producer_id = image_next_producer_id(image);
    out->metadata_topic_id = task->cluster->topic_id;
    ITEMS_RESERVE(&task->arena, out->topics,
                  image_topic_count(image) + stored_table_count(image, STORED_HELD_TOPICS));
    ITEMS_RESERVE(&task->arena, out->acls, image_entry_count(image, IMAGE_ACL));
    ITEMS_RESERVE(&task->arena, out->quotas, image_entry_count(image, IMAGE_QUOTA));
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
    add_history(task);
    add_deleted_topics(task);
    backup_offsets_describe(&task->cluster->offsets, out, &task->arena);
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

/* Nothing of the diverged cluster is deleted, and its group offsets do not fit our logs. */
static enum err keep_foreign_backup(struct cluster_task *task, const struct remote_call *call,
                                    const struct backup_location *location)
{
    struct backup_checkpoints *all = &task->cluster->checkpoints;
    const struct backup_cluster *old = &task->old.content;
    task->cluster->described_count = 0;
    if (old->checkpoint_id > (all->count > 0 ? all->items[all->count - 1].id : 0)) {
        task->cluster->has_listed_checkpoints = false;
        RETURN_IF_ERROR(backup_add_checkpoint(call, location, all, old, &task->text));
    }
    return ERR_NONE;
}

static enum err succeed_predecessor(struct cluster_task *task, const struct remote_call *call,
                                    const struct backup_location *location)
{
    struct cluster_description *cluster = task->cluster;
    const struct predecessor *old = &task->old;
    int64_t epoch = backup_branch_epoch(old->branch + old->is_foreign, cluster->first_offset);
    cluster->cursor.epoch = MAX(cluster->cursor.epoch, epoch);
    cluster->history = BACKUP_HISTORY_SETTING_OF(&old->content);
    if (old->is_foreign) {
        return keep_foreign_backup(task, call, location);
    }
    remember_topics(cluster, &old->content);
    backup_offsets_adopt(&cluster->offsets, task->image, &old->content);
    return ERR_NONE;
}

/* Hashes a description, apart from what also changes in an idle cluster. */
static uint64_t hash_content(struct backup_cluster content)
{
    LOCAL_WIRE_OUT(out);
    content.time_ms = content.metadata_offset = content.next_producer_id = 0;
    content.epoch_checksum = content.metadata_epoch = 0;
    (void)wire_encode(&wire_backup_cluster, 0, &content, &out); /* The write reports an error. */
    return hash_bytes(out.bytes.data, out.bytes.size);
}

/* Returns the earliest time of which a restore point may need the group offsets. */
static int64_t oldest_cut_ms(const struct cluster_task *task)
{
    const struct backup_offsets *offsets = &task->cluster->offsets;
    int64_t time_ms = offsets->exposure_count == offsets->range_count
                          ? task->expiry_ms - offsets->max_exposure_ms
                          : 0;
    FOR_EACH_ITEM(topic, task->content.topics) {
        time_ms = topic->deleted_ms > 0 ? MIN(time_ms, topic->deleted_ms) : time_ms;
    }
    FOR_EACH_ITEM(topic, task->content.deleted_topics) {
        time_ms = MIN(time_ms, topic->deleted_ms);
    }
    return MAX(time_ms - CHECKPOINT_MARGIN_MS, 0) -
           MAX(task->history_ms, task->content.former_history_ms);
}

static enum err adopt_if_late(struct cluster_task *task, const struct remote_call *call,
                              const struct backup_location *location, const char *key)
{
    LOCAL_ARENA(arena);
    const struct backup_cluster *old = &task->old.content;
    struct backup_cluster version;
    enum err e = backup_read_copy(call, location, key, &version, &arena, &task->text);
    /* If `old` is provisional, its own predecessors may have offsets that it lacks. */
    if (e == ERR_NONE && (version.checkpoint_id > old->checkpoint_id || old->omission.size > 0)) {
        backup_offsets_adopt(&task->cluster->offsets, task->image, &version);
        task->has_late_offsets = true;
    }
    /* No restore could use such a version. A missing one may have an unlisted successor. */
    return e == ERR_CORRUPT || e == ERR_UNSUPPORTED || e == ERR_INVALID ? ERR_NONE : e;
}

/* Without conditional writes, only a version of this epoch keeps a replaced writer's puts from
 * becoming the newest description. This stores one, and then adopts what those puts have added. */
static enum err fence_predecessors(struct cluster_task *task, const struct remote_call *call,
                                   const struct backup_location *location)
{
    struct backup_cursor *cursor = &task->cluster->cursor;
    struct backup_cluster provisional = task->content;
    provisional.omission = wire_str("the backup may lack the groups that its previous writer saved "
                                    "last; check the offsets of new groups before you start them");
    cursor->unread_epoch = cursor->epoch;
    RETURN_IF_ERROR(backup_write(call, location, cursor, &provisional, &task->text));
    cursor->unread_epoch = 0;
    cursor->is_settled = false;

    const char *folder = backup_folder(location, BACKUP_OF_DESCRIPTION, &task->arena);
    int64_t first_epoch = backup_branch_epoch(task->old.branch + task->old.is_foreign, 0);
    struct object_listing listing;
    enum err e = object_store_list(&call->objects, folder, &listing, &task->text);
    for (size_t i = listing.count; e == ERR_NONE && i-- > 0;) {
        const char *name = listing.entries[i].name;
        int64_t epoch = backup_version_epoch(name);
        if (epoch >= first_epoch && epoch < cursor->epoch) {
            e = adopt_if_late(task, call, location,
                              arena_printf(&task->arena, "%s%s", folder, name));
        }
    }
    object_listing_free(&listing);
    return e;
}

/* Writes the description, and a backup checkpoint of it if one is due. */
static enum err write_cluster(struct cluster_task *task, const struct remote_call *call,
                              const struct backup_location *location)
{
    struct cluster_description *cluster = task->cluster;
    struct backup_checkpoints *all = &cluster->checkpoints;
    int64_t stored_id = all->count > 0 ? all->items[all->count - 1].id : 0;
    uint64_t hash = hash_content(task->content);
    if (hash != cluster->content_hash || cluster->current.id < stored_id) {
        cluster->content_hash = hash;
        cluster->current.id = MAX(cluster->current.id, stored_id) + 1;
        cluster->current.changed_ms = task->content.time_ms;
    }
    task->content.checkpoint_id = cluster->current.id;
    task->content.changed_ms = cluster->current.changed_ms;
    if (!cluster->is_written) {
        RETURN_IF_ERROR(fence_predecessors(task, call, location));
        cluster->is_written = true;
        cluster->foreign_offset = 0;
        cluster->written_offset = task->content.metadata_offset;
    }
    if (task->has_late_offsets) {
        /* They may be newer than this round's log end offsets, so the next round saves them. */
        cluster->started_ms = -1;
        return ERR_NONE;
    }
    RETURN_IF_ERROR(backup_write(call, location, &cluster->cursor, &task->content, &task->text));
    cluster->written_offset = task->content.metadata_offset;
    cluster->has_listed_checkpoints = false;
    double rate = 1000.0 / ROUNDS_PER_CHECKPOINT / (double)MAX(task->interval_ms, 1);
    token_bucket_set_rate(&cluster->checkpoint_rate, rate, CHECKPOINT_BURST, cluster->started_ms);
    if (cluster->current.id > stored_id && cluster->checkpoint_rate.balance >= 0) {
        RETURN_IF_ERROR(backup_add_checkpoint(call, location, all, &task->content, &task->text));
        token_bucket_take(&cluster->checkpoint_rate, 1);
    }
    RETURN_IF_ERROR(
        backup_prune_checkpoints(call, location, all, oldest_cut_ms(task), &task->text));
    cluster->has_listed_checkpoints = true;
    return ERR_NONE;
}

static enum err list_checkpoints(struct cluster_task *task, const struct remote_call *call,
                                 const struct backup_location *location)
{
    return task->cluster->has_listed_checkpoints
               ? ERR_NONE
               : backup_list_checkpoints(call, location, &task->cluster->checkpoints, &task->text);
}

static void load_run(void *ctx, struct env_fs *fs)
{
    struct cluster_task *task = ctx;
    struct predecessor *old = &task->old;
    struct remote_call call = backup_call(task->cluster->tier, fs);
    struct backup_location location =
        description_locate(task->cluster->tier, (struct tiered_key){0});
    struct backup_names names = {0};
    task->error = list_checkpoints(task, &call, &location);
    if (task->error != ERR_NONE) {
        return;
    }
    enum err error = backup_read_and_list(&call, &location, &old->content, &names,
                                          &(struct backup_problems){0}, &old->arena, &task->text);
    task->error = error == ERR_NOT_FOUND || error == ERR_CORRUPT ? ERR_NONE : error;
    old->branch = backup_last_branch(&names);
    if (task->error == ERR_NONE) {
        task->error = divergence_find_lost_topics(&call, location, task->image, &old->content,
                                                  &task->found, &task->text);
    }
}

static void cluster_run(void *ctx, struct env_fs *fs)
{
    struct cluster_task *task = ctx;
    struct cluster_description *cluster = task->cluster;
    struct remote_call call = backup_call(cluster->tier, fs);
    struct backup_location location = description_locate(cluster->tier, (struct tiered_key){0});
    task->error = cluster->is_written ? list_checkpoints(task, &call, &location)
                                      : succeed_predecessor(task, &call, &location);
    if (task->error != ERR_NONE) {
        return;
    }
    /* Delete the descriptions of deleted topics before the new version is written. The stored
     * version lists those topics, so after a failure the next writer finds them again. */
    FOR_EACH_MUTABLE(last, cluster->described, cluster->described_count) {
        for (;
             last->partition >= 0 &&
             (!task->was_quorum_recovered || held_topic_was_purged(task->image, &last->topic_id)) &&
             tier_is_orphan_in(cluster->tier, task->image, &last->topic_id);
             last->partition--) {
            task->error = description_delete(cluster->tier, fs, *last, &task->text);
            /* A protected object must not stop the backup of the offsets. */
            if (task->error != ERR_NONE && task->error != ERR_ACCESS) {
                return;
            }
        }
    }
    describe_cluster(task);
    remember_topics(cluster, &task->content);
    task->error = write_cluster(task, &call, &location);
}

/* A writer that was resumed from a snapshot of its memory starts again as a new one. */
static void note_later_version(struct cluster_description *cluster, enum err error)
{
    if (error == ERR_STALE || (error == ERR_IN_USE && cluster->is_written)) {
        cluster->foreign_offset =
            MAX(cluster->written_offset, cluster->first_offset) + (error == ERR_IN_USE);
        cluster->cursor = backup_new_cursor(cluster->tier);
        cluster->is_written = false;
        cluster->has_listed_checkpoints = false;
        divergence_note_error(cluster->tier, error);
    }
}

static void cluster_finished(void *ctx)
{
    struct cluster_task *task = ctx;
    struct cluster_description *cluster = task->cluster;
    struct tier *tier = cluster->tier;
    struct err_text *text = task->error != ERR_NONE ? &task->text : &cluster->offsets.problem;
    cluster->is_running = false;
    mem_free(cluster->lost.items);
    cluster->lost = task->lost;
    task->lost.items = NULL;
    if (text->text[0] == '\0' || tier->is_stopping) {
        tier_reset_backoff(&tier->backup->cluster_backoff);
        return;
    }
    note_later_version(cluster, task->error);
    cluster->started_ms = -1;
    err_wrap(text, "cannot update the description of the cluster");
    env_log(tier->env, tier->backup->cluster_backoff.message == NULL ? LOGGER_WARN : LOGGER_DEBUG,
            "tiered storage: %s", text->text);
    tier_back_off(tier, &tier->backup->cluster_backoff, text->text);
}

static void cluster_release(void *ctx)
{
    struct cluster_task *task = ctx;
    image_free(task->image);
    mem_free(task->found.items);
    mem_free(task->lost.items);
    arena_free(&task->old.arena);
    arena_free(&task->arena);
}

static bool is_replaced(const struct cluster_description *cluster)
{
    const struct image_partition *first =
        image_partition_of(cluster->tier->config.image, &cluster->topic_id, 0);
    return first == NULL || first->leader_epoch != cluster->leader_epoch;
}

static int64_t longest_history_ms(const struct tier *tier)
{
    int64_t history_ms = references_backup_history_ms(tier, NULL);
    int64_t target_ms = 0;
    FOR_EACH_TOPIC(topic, tier->config.image) {
        const struct image_configs *configs =
            image_configs(tier->config.image, IMAGE_RESOURCE_TOPIC, topic->name);
        history_ms = MAX(history_ms, references_backup_history_ms(tier, configs));
        target_ms = MAX(target_ms, remote_data_target_ms(configs, tier->default_target_ms));
    }
    return env_deadline_ms(history_ms, target_ms);
}

/* The search for lost topics writes nothing. It precedes the end of the watch, after which brokers
 * delete the objects of a topic whose deletion has expired here, but was undone before the revert.
 * Without the lease, it would take the new topics of a running original for lost ones. */
static bool may_begin_round(const struct cluster_description *cluster)
{
    const struct backup *backup = cluster->tier->backup;
    return permission_is_valid(cluster->tier) ||
           (!cluster->is_written && backup->ownership.watch.state == WATCH_QUIET &&
            lease_is_held(cluster->tier));
}

/* Returns NULL, and ends the round, if this broker may not go on. */
static struct cluster_task *new_task(struct cluster_description *cluster,
                                     const struct env_task_ops *ops, bool is_permitted)
{
    struct tier *tier = cluster->tier;
    if (is_replaced(cluster) || !is_permitted || tier->is_stopping) {
        cluster->is_running = false;
        return NULL;
    }
    struct cluster_task *task = env_task_new(sizeof *task, &tier->tasks, ops);
    task->cluster = cluster;
    return task;
}

/* Takes over the content of `old`. */
static void submit_write(struct cluster_description *cluster, struct predecessor *old)
{
    static const struct env_task_ops ops = {cluster_run, cluster_finished, cluster_release};
    struct tier *tier = cluster->tier;
    struct cluster_task *task = new_task(cluster, &ops, permission_is_valid(tier));
    if (task == NULL) {
        return;
    }
    struct metadata_stamp stamp = divergence_own_stamp(tier);
    task->old = *old;
    *old = (struct predecessor){0};
    task->image = image_clone(tier->config.image);
    add_settings(task);
    task->was_quorum_recovered = tier->config.was_quorum_recovered(tier->config.ctx);
    task->content.time_ms = env_retention_start_ms(tier->env);
    task->content.metadata_offset = stamp.offset;
    task->content.metadata_epoch = stamp.epoch;
    task->content.epoch_checksum = stamp.epoch_checksum;
    task->interval_ms = backup_interval_ms(tier);
    task->expiry_ms = env_expiry_ms(tier->env);
    task->history_ms = longest_history_ms(tier);
    tier_submit(tier, ENV_WORKER_REMOTE_DELETE, &task->task);
}

static enum err judge_predecessor(struct cluster_task *task)
{
    struct tier *tier = task->cluster->tier;
    const struct backup_cluster *old = &task->old.content;
    struct backup_location location = description_locate(tier, (struct tiered_key){0});
    const char *folder = backup_folder(&location, BACKUP_OF_DESCRIPTION, &task->arena);
    if (uuid_is_zero(&old->metadata_topic_id)) {
        return ERR_NONE;
    }
    if (!divergence_is_same_cluster(tier, old)) {
        return ERR_FAIL(&task->text, ERR_IN_USE,
                        "%s is from an earlier cluster with the same id. Restore it into a cluster "
                        "with another id",
                        folder);
    }
    enum stamp_verdict verdict = divergence_judge(tier, STAMP_OF(old), &task->cluster->doubt);
    /* A controller that is resumed with its memory stays in its epoch, so the image can reach the
     * offset and epoch of a stamp from the lost branch. foreign_offset marks such stamps. */
    int64_t foreign_offset = task->cluster->foreign_offset;
    task->old.is_foreign =
        verdict == STAMP_FOREIGN || (foreign_offset > 0 && old->metadata_offset >= foreign_offset &&
                                     !is_replaced(task->cluster));
    return verdict != STAMP_AHEAD ? ERR_NONE
                                  : ERR_FAIL(&task->text, ERR_IN_USE,
                                             "%s is newer than this broker's metadata", folder);
}

/* Judges the topics that only the store has, even if the cluster's description has an own stamp. If
 * that was last written at 10:00, the snapshot is from 10:01, and a topic was created at 10:02,
 * only the topic's own description shows the revert. */
static enum err judge_topics(struct cluster_task *task)
{
    struct cluster_description *cluster = task->cluster;
    if (!divergence_confirm_lost_topics(cluster->tier,
                                        task->old.is_foreign ? NULL : &task->old.content,
                                        &task->found, &cluster->topic_doubt)) {
        return ERR_FAIL(&task->text, ERR_IN_USE,
                        "the backup has a topic that is newer than this broker's metadata; wait "
                        "until the broker has heard from the controller");
    }
    task->lost = task->found;
    task->found.items = NULL;
    if (task->lost.count > 0) {
        return ERR_FAIL(&task->text, ERR_IN_USE,
                        "the metadata has lost topics that the backup has, such as %s; wait until "
                        "the controller has recorded that, and upgrade it if it runs Apache Kafka",
                        task->lost.items->name);
    }
    return ERR_NONE;
}

static void load_finished(void *ctx)
{
    struct cluster_task *task = ctx;
    if (task->error == ERR_NONE) {
        task->error = judge_predecessor(task);
    }
    if (task->error == ERR_NONE) {
        task->error = judge_topics(task);
    }
    if (task->error == ERR_NONE) {
        task->cluster->lost.count = 0;
        submit_write(task->cluster, &task->old);
    } else {
        cluster_finished(task);
    }
}

static void on_offsets_fetched(struct backup_offsets *offsets)
{
    static const struct env_task_ops ops = {load_run, load_finished, cluster_release};
    struct cluster_description *cluster =
        CONTAINER_OF(offsets, struct cluster_description, offsets);
    if (cluster->is_written) {
        submit_write(cluster, &(struct predecessor){0});
        return;
    }
    struct cluster_task *task = new_task(cluster, &ops, may_begin_round(cluster));
    if (task != NULL) {
        task->image = image_clone(cluster->tier->config.image);
        tier_submit(cluster->tier, ENV_WORKER_REMOTE_DELETE, &task->task);
    }
}

void cluster_description_fill_heartbeat(const struct tier *tier,
                                        struct broker_heartbeat_request *request,
                                        struct arena *arena)
{
    if (tier == NULL || tier->backup->cluster == NULL || tier->backup->cluster->lost.count == 0) {
        return;
    }
    ITEMS_RESERVE(arena, request->unknown_backups, tier->backup->cluster->lost.count);
    FOR_EACH_ITEM(topic, tier->backup->cluster->lost) {
        request->unknown_backups.items[request->unknown_backups.count++] =
            (struct broker_heartbeat_request_unknown_backup){
                topic->id, wire_str(arena_strdup(arena, topic->name)), topic->partition_count};
    }
}

void cluster_description_review(struct tier *tier)
{
    const struct image *image = tier->config.image;
    const struct image_topic *topic = image_topic_by_name(image, REMOTE_LOG_METADATA_TOPIC);
    const struct image_partition *first =
        topic != NULL ? image_partition_of(image, &topic->id, 0) : NULL;
    bool leads = first != NULL && first->leader == tier->config.settings->node_id;
    struct cluster_description *cluster = tier->backup->cluster;
    int64_t now_ms = env_now_ms(tier->env);
    if (cluster == NULL && leads) {
        cluster = tier->backup->cluster = mem_zalloc(sizeof *cluster);
        *cluster = (struct cluster_description){
            .leader_epoch = first->leader_epoch,
            .started_ms = -1,
            .tier = tier,
            .topic_id = topic->id,
            .cursor = backup_new_cursor(tier),
            .first_offset = image_offset(image),
            .offsets = {.tier = tier, .done = on_offsets_fetched},
            .current.id = image_offset(image) * CHECKPOINT_IDS_PER_WRITER};
    }
    if (cluster == NULL || cluster->is_running) {
        return;
    }
    if (is_replaced(cluster)) {
        cluster_description_free(tier);
    } else if (may_begin_round(cluster) && now_ms >= tier->backup->cluster_backoff.due_ms &&
               (cluster->started_ms < 0 ||
                now_ms - cluster->started_ms >= backup_interval_ms(tier))) {
        cluster->is_running = true;
        cluster->started_ms = now_ms;
        backup_offsets_fetch(&cluster->offsets);
    }
}
