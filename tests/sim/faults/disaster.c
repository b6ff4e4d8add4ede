/* Passes the bucket from a destroyed cluster to the next one, and plans the restores.
 *
 * Limits of the fault model:
 * - A restoring cluster is new, and its source has stopped. The only damage that it meets in the
 *   source is one missing object of an uncompacted topic. If it has the source's id and prefix,
 *   it claims the prefix only after the restores, because that discards the source's cluster
 *   description. Another cluster's claim arrives only after the last fault.
 *
 * Invariant: no cluster changes or deletes an earlier one's objects, or writes after another's
 * claim. */
#include "tests/sim/checkers/excused_losses.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/workloads/disaster.h"

#include "broker/backup/format/backup_points.h"
#include "broker/tier/format/remote_objects.h"
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "broker/env/object_store.h"
#include "common/base/assert.h"
#include "common/wire/messages/backup_description.h"

enum { AMID_FAULTS_PERCENT = 75, THIRD_CLUSTER_PERCENT = 25, LOST_OBJECT_PERCENT = 12 };
enum { RIVAL_GENERATION = 1000, RIVAL_WRITES_MS = 2500, STORE_FAULTS_END_MS = 5000 };

void disaster_begin(struct simulation *run)
{
    static const char *const prefixes[] = {"first/", "second/", "third/"};
    struct disaster *disaster = run->disaster;
    struct backup_history *history = &disaster->history;
    sim_run_for(run->sim, disaster->start_ms);
    disaster->interval_ms = 150 + random_below(run, 600);
    disaster->is_last = disaster->generation > random_chance(run, THIRD_CLUSTER_PERCENT);
    disaster->ends_amid_faults =
        !disaster->is_last &&
        random_chance(run, disaster->generation == 0 ? AMID_FAULTS_PERCENT : 30);
    history->key_prefix = prefixes[disaster->generation];
    if (random_chance(run, 50)) {
        history->key_prefix = disaster->generation > 0 ? disaster->source_prefix : "";
    }
    FOR_EACH(object, disaster->objects, disaster->object_count) {
        sim_store_put(run->sim, object->key, object->content.data, object->content.size);
        restore_points_on_source_object(run, SIM_STORE_PUT, object->key);
    }
    if (disaster->generation > 0) {
        if (random_chance(run, 50)) {
            disaster->cluster_id =
                arena_printf(&disaster->arena, "restoring-cluster-no%dA", disaster->generation);
        }
        /* The previous cluster may have claimed the prefix too. */
        disaster->must_claim = disaster->generation > 1 || random_chance(run, 50);
        return;
    }
    (void)backup_history_add_topic(history, TXN_TABLE_TOPIC, true);
    (void)backup_history_add_topic(history, txn_parts[0].topic, false);
    (void)backup_history_add_topic(history, UNCLEAN_TOPIC, false);
    (void)backup_history_add_topic(history, EXPIRING_TOPIC, false);
    FOR_EACH(topic, run->topics, run->topic_count) {
        (void)backup_history_add_topic(history, topic->name, false);
    }
}

void disaster_free(struct disaster *disaster)
{
    if (disaster != NULL) {
        backup_history_free(&disaster->history);
        mem_free(disaster->objects);
        mem_free(disaster->commits.items);
        arena_free(&disaster->arena);
        mem_free(disaster);
    }
}

const char *disaster_key_prefix(const struct simulation *run)
{
    return run->disaster != NULL ? run->disaster->history.key_prefix : "";
}

bool disaster_is_restored(const struct simulation *run)
{
    return !ARRAY_ANY(plan, run->disaster->plans, run->disaster->plan_count,
                      !plan->is_done && !plan->is_deleted);
}

static int compare_key(const void *key, const void *object)
{
    return strcmp(key, ((const struct source_object *)object)->key);
}

bool disaster_is_source_key(const struct simulation *run, const char *key)
{
    return run->disaster != NULL && ARRAY_SEARCH(key, run->disaster->objects,
                                                 run->disaster->object_count, compare_key) != NULL;
}

const char *disaster_borrowed_key(const struct simulation *run, struct wire_bytes custom_metadata)
{
    if (run->disaster == NULL || custom_metadata.size <= 0) {
        return NULL;
    }
    FOR_EACH(object, run->disaster->objects, run->disaster->object_count) {
        const char *name = object->stem != NULL ? strrchr(object->stem, '/') : NULL;
        if (name != NULL && memmem(custom_metadata.data, (size_t)custom_metadata.size, name,
                                   strlen(name)) != NULL) {
            return object->stem;
        }
    }
    return NULL;
}

void disaster_on_object(struct simulation *run, enum sim_store_op op, const char *key,
                        const struct sim_node *node)
{
    bool is_late = node == NULL;
    const char *verb = op == SIM_STORE_PUT ? "written" : "deleted";
    size_t prefix_size = strlen(disaster_key_prefix(run));
    if (strncmp(key, disaster_key_prefix(run), prefix_size) != 0) {
        report_violation(&run->status, "a broker has %s %s, outside its key prefix", verb, key);
        return;
    }
    /* Clusters with one prefix share the owner object, and the keys with which brokers check the
     * store.
     */
    bool is_probe = strstr(key, BACKUP_FOLDER) == NULL && strstr(key, "/0000000000") == NULL;
    bool is_owner_object = strcmp(key + prefix_size, BACKUP_OWNER_KEY) == 0;
    if (disaster_is_source_key(run, key) &&
        !exempt(EXEMPT_SHARED_KEY, is_probe || is_owner_object)) {
        report_violation(&run->status, "a broker has %s the source's object %s", verb, key);
    }
    if (run->disaster->must_not_write && !exempt(EXEMPT_LATE_OBJECT, is_late) &&
        !exempt(EXEMPT_SHARED_KEY, is_probe)) {
        report_violation(&run->status, "a broker has %s %s after another cluster's claim", verb,
                         key);
    }
    run->disaster->has_late_put |=
        is_late && op == SIM_STORE_PUT && strstr(key, BACKUP_FOLDER) != NULL;
    backup_history_on_object(run, key, op == SIM_STORE_DELETE);
}

void disaster_remove_source(struct simulation *run, const struct restore_plan *plan)
{
    struct disaster *disaster = run->disaster;
    const char *name = plan->topic->name;
    const char *original = arena_printf(&disaster->arena, "%.*s", (int)strcspn(name, "_"), name);
    sim_note(run->sim, "the operator removes the source of %s", name);
    FOR_EACH(object, disaster->objects, disaster->object_count) {
        if (strstr(object->key, original) != NULL) {
            sim_store_remove(run->sim, object->key);
            restore_points_on_source_object(run, SIM_STORE_DELETE, object->key);
        }
    }
}

struct direct_store {
    struct object_store store;
    struct sim *sim;
};

static enum err put_directly(const struct object_call *call, const char *key,
                             const struct object_source *source, struct err_text *text)
{
    uint8_t data[256];
    ASSERT(source->size <= (int64_t)sizeof data);
    enum err error = source->read(source->ctx, data, (size_t)source->size, text);
    sim_store_put(CONTAINER_OF(call->store, struct direct_store, store)->sim, key, data,
                  (size_t)source->size);
    return error;
}

void disaster_run_rival(struct simulation *run, bool (*check_invariants)(void *run))
{
    static const struct object_store_ops ops = {.put = put_directly};
    struct disaster *disaster = run->disaster;
    struct direct_store direct = {{.ops = &ops, .location = "the simulated bucket"}, run->sim};
    struct backup_owner rival = {.cluster_id = wire_str("rival"),
                                 .generation = RIVAL_GENERATION << disaster->generation};
    struct err_text text;
    /* A late put could replace the rival's owner object, which no rival is running to notice. */
    if (sim_run_until(run->sim, check_invariants, run, STORE_FAULTS_END_MS, 0) ||
        sim_store_totals(run->sim).has_late_requests) {
        return;
    }
    enum err error = backup_write_owner(&(struct remote_call){.objects.store = &direct.store},
                                        disaster_key_prefix(run), &rival, &text);
    ASSERT(error == ERR_NONE);
    sim_note(run->sim, "another cluster claims the prefix");
    run->stats->disasters[DISASTER_STAT_RIVALS]++;
    sim_run_until(run->sim, check_invariants, run, 2 * disaster->interval_ms + RIVAL_WRITES_MS, 0);
    disaster->must_not_write = true;
    disaster->has_rival = true;
    if (random_chance(run, 50)) {
        server_stop(&run->servers[random_below(run, run->broker_count)]);
    }
    sim_run_until(run->sim, check_invariants, run, RIVAL_WRITES_MS, 0);
    disaster->must_not_write = false;
    disaster->has_rival = false;
    disaster->must_claim = true;
}

/* Removes one segment's records, and narrows the description to the side that is to be restored. */
static void lose_object(struct simulation *run, const struct known_topic *topic, int32_t index,
                        struct backup_partition *stored, struct restore_plan *plan,
                        struct arena *arena)
{
    const struct backup_partition_segment *lost =
        &stored->segments.items[1 + random_below(run, stored->segments.count - 2)];
    snprintf(plan->missing_key, sizeof plan->missing_key, "%s",
             backup_history_segment_key(run, topic, index, lost, arena));
    sim_store_remove(run->sim, plan->missing_key);
    plan->on_gap = random_chance(run, 50) ? RESTORE_GAP_KEEP_BEFORE : RESTORE_GAP_KEEP_AFTER;
    plan->partitions[index].aborted_count = -1;
    if (plan->on_gap == RESTORE_GAP_KEEP_BEFORE) {
        stored->end_offset = lost[-1].valid_end;
        stored->open_transactions.count = 0;
    } else {
        stored->log_start_offset = lost->valid_end;
        stored->segments.count -= (int32_t)(lost + 1 - stored->segments.items);
        stored->segments.items += lost + 1 - stored->segments.items;
    }
    run->stats->disasters[DISASTER_STAT_GAPS]++;
}

static enum err get_directly(const struct object_call *call, const char *key, int64_t at,
                             size_t size, struct bytes *out, struct err_text *text)
{
    const struct bytes *content =
        sim_store_peek(CONTAINER_OF(call->store, struct direct_store, store)->sim, key);
    if (content == NULL) {
        return ERR_FAIL(text, ERR_NOT_FOUND, "%s is missing", key);
    }
    ASSERT(at == 0 && size >= content->size);
    bytes_append(out, content->data, content->size);
    return ERR_NONE;
}

struct direct_listing {
    const char *folder;
    struct object_listing *listing;
};

static void list_object(void *ctx, const char *key, struct bytes *content)
{
    const struct direct_listing *direct = ctx;
    enum err error = object_listing_add(direct->listing, key + strlen(direct->folder),
                                        (int64_t)content->size, NULL);
    ASSERT(error == ERR_NONE);
}

static enum err list_directly(const struct object_call *call, const char *folder,
                              struct object_listing *listing, struct err_text *text UNUSED)
{
    sim_store_walk_prefix(CONTAINER_OF(call->store, struct direct_store, store)->sim, folder,
                          list_object, &(struct direct_listing){folder, listing});
    return ERR_NONE;
}

/* Returns the point that a restore selects, or a zeroed one. */
static struct backup_partition read_point(const struct remote_call *call, struct disaster *next,
                                          struct uuid topic_id, int32_t index, int64_t from_offset)
{
    struct backup_location location = {next->source_prefix, next->source_cluster_id, topic_id,
                                       index};
    struct backup_partition point;
    struct err_text text;
    enum err error = backup_read_point(call, &location, (struct backup_selection){0, from_offset},
                                       &point, &(struct backup_problems){0}, &next->arena, &text);
    return error == ERR_NONE ? point : (struct backup_partition){0};
}

/* Plans the groups' offsets, and adds the earlier records that the groups need. */
static void plan_groups(struct simulation *run, const struct remote_call *call,
                        const struct known_topic *topic, struct backup_partition *stored,
                        struct restore_plan *plan, struct disaster *next)
{
    int64_t from_offsets[ROUTE_PARTITIONS_MAX];
    restored_offsets_plan(run, call, topic, stored, plan, from_offsets);
    for (int32_t i = 0; i < plan->partition_count; i++) {
        bool has_gap = plan->partitions[i].aborted_count < 0;
        if (!has_gap || plan->on_gap != RESTORE_GAP_KEEP_AFTER) {
            struct backup_partition extended =
                read_point(call, next, topic->id, i, from_offsets[i]);
            stored[i].log_start_offset = extended.log_start_offset;
            stored[i].segments = extended.segments;
        }
    }
}

/* lose_object() is the only damage that a restore meets, so that its result is known. */
static void destroy_cluster(struct simulation *run)
{
    sim_note(run->sim, "the cluster loses all its disks");
    FOR_EACH(object, run->tiering->damage.objects, run->tiering->damage.count) {
        sim_store_put(run->sim, object->key, object->original.data, object->original.size);
    }
}

static void plan_restore(struct simulation *run, const struct known_topic *topic,
                         struct disaster *next)
{
    static const enum restore_sequel sequels[] = {SEQUEL_KEEP, SEQUEL_TRIM, SEQUEL_TAKE_OVER,
                                                  SEQUEL_TAKE_OVER, SEQUEL_DELETE};
    static const struct object_store_ops ops = {.get = get_directly, .list = list_directly};
    struct direct_store direct = {{.ops = &ops, .location = "the simulated bucket"}, run->sim};
    struct remote_call call = {{.store = &direct.store},
                               &(struct remote_storage_config){.key_prefix = ""}};
    struct backup_partition stored[ROUTE_PARTITIONS_MAX] = {0};
    struct restore_plan plan = {.source_id = topic->id, .max_epoch = -1};
    bool has_segments = false;
    for (int32_t i = 0; i < topic->partition_count; i++) {
        stored[i] = read_point(&call, next, topic->id, i, -1);
        if (stored[i].partition_count > 0) {
            plan.partition_count = i + 1;
            has_segments |= stored[i].segments.count > 0;
        } else {
            plan.on_gap = RESTORE_GAP_KEEP_BEFORE;
        }
    }
    if (!has_segments) {
        return;
    }
    if (next->plan_count == 0) {
        destroy_cluster(run);
    }
    plan.topic = backup_history_add_topic(
        &next->history, arena_printf(&next->arena, "%s_r", topic->name), topic->is_compacted);
    plan.sequel = sequels[random_below(run, ARRAY_LENGTH(sequels))];
    for (int32_t i = 0; i < plan.partition_count; i++) {
        FOR_EACH_ITEM(open, stored[i].open_transactions) {
            plan.partitions[i].aborted_count += open->outcome == BACKUP_OUTCOME_UNKNOWN;
            run->stats->disasters[DISASTER_STAT_OPEN_TRANSACTIONS]++;
        }
        /* Either side of a compacted log's gap lacks the values of some keys. */
        if (plan.on_gap == RESTORE_GAP_FAIL && stored[i].segments.count > 2 &&
            !topic->is_compacted && plan.partition_count == topic->partition_count &&
            random_chance(run, LOST_OBJECT_PERCENT)) {
            lose_object(run, topic, i, &stored[i], &plan, &next->arena);
        }
    }
    plan_groups(run, &call, topic, stored, &plan, next);
    for (int32_t i = 0; i < plan.partition_count; i++) {
        backup_history_select(run, topic, i, &stored[i], &plan.topic->partitions[i]);
        plan.partitions[i].start_offset = plan.partitions[i].released_offset =
            stored[i].log_start_offset;
        plan.partitions[i].end_offset = stored[i].end_offset;
        FOR_EACH_ITEM(record, plan.topic->partitions[i]) {
            plan.max_epoch = MAX(plan.max_epoch, record->epoch);
            if (record->marker < 0) {
                next->max_producer_id = MAX(next->max_producer_id, record->producer_id);
            }
        }
    }
    next->plans[next->plan_count++] = plan;
}

static void keep_object(void *ctx, const char *key, struct bytes *content)
{
    struct disaster *next = ctx;
    const char *suffix = strstr(key, ".log");
    *MEM_PUSH(next->objects, next->object_count, next->object_capacity) = (struct source_object){
        .key = arena_strdup(&next->arena, key),
        .stem =
            suffix != NULL ? arena_printf(&next->arena, "%.*s", (int)(suffix - key), key) : NULL,
        .content = {.data = content->size > 0
                                ? arena_dup(&next->arena, content->data, content->size)
                                : NULL,
                    .size = content->size}};
}

static bool is_restorable(const struct simulation *run, int index)
{
    const struct disaster *disaster = run->disaster;
    if (exempt(EXEMPT_BACKUP_OF_LOSS,
               excused_losses_affect_topic(run, disaster->history.topics[index].name))) {
        return false;
    }
    if (disaster->generation > 0) {
        return disaster->plans[index].is_done && !disaster->plans[index].is_deleted;
    }
    return strcmp(disaster->history.topics[index].name, EXPIRING_TOPIC) != 0 ||
           !run->tiering->retention.was_disabled || run->recovering;
}

struct disaster *disaster_strike(struct simulation *run)
{
    const struct backup_history *history = &run->disaster->history;
    if (run->disaster->is_last) {
        return NULL;
    }
    backup_history_poll(run);
    struct disaster *next = mem_zalloc(sizeof *next);
    next->generation = run->disaster->generation + 1;
    next->start_ms = sim_now_us(run->sim) / 1000 + 1;
    next->source_prefix = history->key_prefix;
    next->source_cluster_id = arena_strdup(&next->arena, history->cluster_id);
    next->max_producer_id = -1;
    next->skips_groups = history->cluster.time_ms == 0;
    for (int i = 0; i < history->topic_count && next->plan_count < RESTORED_TOPICS_MAX; i++) {
        if (is_restorable(run, i) && random_chance(run, 75)) {
            plan_restore(run, &history->topics[i], next);
        }
    }
    sim_store_walk_prefix(run->sim, "", keep_object, next);
    if (next->plan_count == 0 || run->status.failed) {
        disaster_free(next);
        return NULL;
    }
    run->stats->disasters[next->generation == 1 ? DISASTER_STAT_FIRST : DISASTER_STAT_SECOND]++;
    return next;
}
