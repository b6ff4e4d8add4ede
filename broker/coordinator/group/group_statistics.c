#include "broker/coordinator/group/group_statistics.h"

#include "broker/coordinator/group/group_internal.h"
#include "broker/coordinator/group/held_offsets.h"

enum { OFFSETS_PER_STEP = 128 };
enum { TEXT_BYTES_PER_ENTRY = 32 }; /* Text counts towards the size limit of a response. */

struct deleted_group {
    struct list node; /* Entry in group_changes.deleted. */
    int64_t deleted_at;
    int32_t offsets_partition;
    char id[];
};

void group_changes_init(struct group_changes *changes, const struct env *env)
{
    enum { COMMIT_SAMPLE_BYTES = 3 << 20 };
    changes->samples.env = env;
    sample_log_init(&changes->samples.log, COMMIT_SAMPLE_BYTES, VALUE_SAMPLES_WINDOW_MS);
    change_table_init(&changes->table);
    list_init(&changes->deleted);
}

static void forget_oldest_deletion(struct group_changes *changes)
{
    struct deleted_group *oldest = CONTAINER_OF(changes->deleted.next, struct deleted_group, node);
    list_remove(&oldest->node);
    change_table_invalidate(&changes->table, oldest->deleted_at);
    changes->deleted_count--;
    changes->deleted_bytes -= strlen(oldest->id);
    mem_free(oldest);
}

void group_changes_free(struct group_changes *changes)
{
    while (changes->deleted_count > 0) {
        forget_oldest_deletion(changes);
    }
    change_table_free(&changes->table);
    sample_log_free(&changes->samples.log);
}

void groups_invalidate_changes(struct groups *groups)
{
    change_table_invalidate(&groups->changes.table, groups->changes.table.clock);
}

void group_mark_created(struct group *group)
{
    struct change_table *table = &group->shard->service->changes.table;
    group->offsets.changes = table;
    group->offsets.samples = &group->shard->service->changes.samples;
    group->offsets.change_slot = change_table_add(table, group);
    group->offsets.removed_at = table->clock;
    group_mark_membership_changed(group);
    group->created_version = group->membership_version;
}

void group_mark_membership_changed(struct group *group)
{
    struct group_changes *changes = &group->shard->service->changes;
    group->membership_version = ++changes->last_version;
    group->events.changed_at = changes->table.clock;
    change_table_mark(&changes->table, group->offsets.change_slot);
}

void group_mark_freed(struct group *group)
{
    struct group_changes *changes = &group->shard->service->changes;
    change_table_remove(&changes->table, group->offsets.change_slot);
    if (group->shard->base.state != SHARD_ACTIVE) {
        return;
    }
    if (str_equal(group->id, MIRROR_REPORT_GROUP)) {
        group->shard->service->mirrors.group_deleted_ms = env_now_ms(group->shard->service->env);
    }
    size_t id_size = strlen(group->id);
    struct deleted_group *deleted = mem_zalloc(sizeof *deleted + id_size + 1);
    deleted->deleted_at = changes->table.clock;
    deleted->offsets_partition = group->shard->base.partition;
    memcpy(deleted->id, group->id, id_size + 1);
    list_push(&changes->deleted, &deleted->node);
    changes->deleted_count++;
    changes->deleted_bytes += id_size;
    while (changes->deleted_count > DELETED_GROUPS_MAX ||
           changes->deleted_bytes > DELETED_GROUPS_MAX_BYTES) {
        forget_oldest_deletion(changes);
    }
}

static struct wire_str copy_string(struct group_reader *reader, const char *text)
{
    return wire_str(arena_strdup(reader->arena, text));
}

/* Returns NULL if the client may not know of the group. */
static struct describe_statistics_response_group *
add_group(struct group_reader *reader, const char *id, int32_t offsets_partition)
{
    bool may_describe = reader->may_describe_group(reader->ctx, wire_str(id));
    if (!may_describe && !reader->may_list_groups) {
        return NULL;
    }
    struct describe_statistics_response_group *out =
        PUSH_ITEM(reader->arena, reader->response->groups);
    *out = (struct describe_statistics_response_group){
        .group_id = copy_string(reader, id),
        .error_code = may_describe ? KAFKA_NONE : KAFKA_GROUP_AUTHORIZATION_FAILED,
        .offsets_partition = offsets_partition};
    reader->entry_count++;
    return out;
}

/* Deletions come first, so that a recreated group is reported after its deletion. */
static void add_deletions(struct group_reader *reader)
{
    const struct list *all = &reader->groups->changes.deleted;
    for (struct list *node = all->prev; node != all; node = node->prev) {
        const struct deleted_group *deleted = CONTAINER_OF(node, struct deleted_group, node);
        if (deleted->deleted_at <= reader->cursor->since) {
            break;
        }
        struct describe_statistics_response_group *out =
            add_group(reader, deleted->id, deleted->offsets_partition);
        if (out != NULL) {
            out->error_code = KAFKA_GROUP_ID_NOT_FOUND;
        }
    }
}

/* A shard that was loaded during the pass is left to the next one, which lists all its groups. */
static bool is_in_pass(const struct group_reader *reader, const struct group_shard *shard)
{
    return shard->base.state == SHARD_ACTIVE && shard->loaded_at <= reader->cursor->started;
}

bool group_reader_begin(struct group_reader *reader)
{
    struct coordinator_shard *shards = reader->groups->coordinator.shards;
    for (struct coordinator_shard *base = shards; base != NULL; base = base->hh.next) {
        if (base->state == SHARD_ACTIVE) {
            pending_offsets_advance(&group_shard_of(base)->pending_offsets,
                                    replica_high_watermark(base->replica));
        }
    }
    bool begins = change_table_begin(&reader->groups->changes.table, reader->cursor);
    for (struct coordinator_shard *base = shards; base != NULL; base = base->hh.next) {
        if (is_in_pass(reader, group_shard_of(base))) {
            *PUSH_ITEM(reader->arena, reader->response->loaded_offsets_partitions) =
                base->partition;
        }
    }
    if (begins && reader->cursor->since > 0) {
        add_deletions(reader);
    }
    return begins && reader->cursor->since == 0;
}

static struct describe_statistics_response_activity *
report_activity(struct group_reader *reader, const struct group *group, int64_t emptied_ms)
{
    const struct env *env = reader->groups->env;
    struct activity_report report = {.out = arena_alloc(reader->arena, sizeof *report.out),
                                     .arena = reader->arena,
                                     .now_ms = env_now_ms(env)};
    group_events_report(group, &report);
    report.out->empty_age_ms = emptied_ms > 0 ? MAX(env_timestamp_ms(env) - emptied_ms, 0) : -1;
    reader->entry_count += (int32_t)(report.text_bytes / TEXT_BYTES_PER_ENTRY);
    return report.out;
}

static void begin_group(struct group_reader *reader, const struct group *group)
{
    struct describe_statistics_response_group *out =
        add_group(reader, group->id, group->shard->base.partition);
    if (out == NULL) {
        return;
    }
    struct group_summary summary = group->type->summarize(group);
    out->group_type = wire_str(group->type->name);
    out->protocol_type = copy_string(reader, summary.protocol_type);
    out->state = wire_str(summary.state);
    if (out->error_code != KAFKA_NONE) {
        return;
    }
    out->member_count = summary.member_count;
    out->membership_version = group->membership_version;
    out->has_all_offsets = group->offsets.removed_at > reader->cursor->since;
    if (group->events.changed_at > reader->cursor->since) {
        out->activity = report_activity(reader, group, summary.empty ? summary.emptied_ms : 0);
    }
    /* The reports of a mirror are no positions, and all of them change every few seconds. */
    reader->is_in_group = !str_equal(group->id, MIRROR_REPORT_GROUP);
    reader->is_in_topic = false;
    reader->slot = group->offsets.change_slot;
    reader->created_version = group->created_version;
    reader->topic = WIRE_STR_NULL;
}

static void add_offset(struct group_reader *reader, struct describe_statistics_response_group *out,
                       const struct committed_offset *offset)
{
    if (out->topics.count == 0 ||
        out->topics.items[out->topics.count - 1].name.data != reader->topic.data) {
        PUSH_ITEM(reader->arena, out->topics)->name = reader->topic;
    }
    struct describe_statistics_response_group_topic *topic =
        &out->topics.items[out->topics.count - 1];
    reader->samples.now_ms = env_now_ms(reader->groups->env);
    struct wire_bytes samples =
        sample_log_encode(&reader->groups->changes.samples.log, &offset->trail,
                          offset->value.offset, &reader->samples);
    *PUSH_ITEM(reader->arena, topic->offsets) = (struct describe_statistics_response_offset){
        .partition = offset->partition,
        .committed_offset = offset->value.offset,
        .commit_time_ms = offset->value.commit_timestamp_ms,
        .commit_interval_ms = offset->value.commit_interval_ms,
        .unchanged_ms = offset_unchanged_ms(offset),
        .samples = samples,
        .is_mirrored = offset->value.is_mirrored &&
                       mirror_reports_has_topic(&reader->groups->mirrors, reader->topic)};
    reader->entry_count += 1 + samples.size / SAMPLE_BYTES_PER_ENTRY;
}

/* Adds some of the topic's offsets, from `index` on. */
static void add_offsets(struct group_reader *reader, struct describe_statistics_response_group *out,
                        const struct topic_offsets *topic, int32_t index, int64_t since)
{
    const struct image_topic *current = groups_find_topic(reader->groups, reader->topic);
    for (int n = 0; n < OFFSETS_PER_STEP && index < topic->count; n++, index++) {
        const struct committed_offset *offset = topic->partitions[index];
        if (offset->has_value && offset->changed_at > since &&
            !held_offsets_is_hidden(offset, current)) {
            add_offset(reader, out, offset);
        }
        reader->last_partition = offset->partition;
    }
    reader->is_in_topic = index < topic->count;
}

/* Offsets may be added or removed between two steps, so the position is a name and a partition. */
static void continue_group(struct group_reader *reader, const struct group *group)
{
    struct describe_statistics_response_group *out =
        &reader->response->groups.items[reader->response->groups.count - 1];
    const struct group_offsets *offsets = &group->offsets;
    int64_t since = out->has_all_offsets ? 0 : reader->cursor->since;
    int32_t topic_index = -1;
    int32_t index = INT32_MAX;
    if (reader->topic.size >= 0) {
        offsets_seek(offsets, reader->topic, reader->last_partition, &topic_index, &index);
    }
    if (reader->is_in_topic && index != INT32_MAX) {
        add_offsets(reader, out, offsets->topics[topic_index], index + 1, since);
        return;
    }
    reader->is_in_topic = false;
    reader->is_in_group = topic_index + 1 < offsets->count;
    if (reader->is_in_group) {
        const struct topic_offsets *topic = offsets->topics[topic_index + 1];
        reader->topic = copy_string(reader, topic->name);
        if (topic->changed_at > since && reader->may_describe_topic(reader->ctx, reader->topic)) {
            add_offsets(reader, out, topic, 0, since);
        }
    }
}

bool group_reader_step(struct group_reader *reader)
{
    const struct change_table *table = &reader->groups->changes.table;
    if (!reader->is_in_group) {
        const struct group *group = change_table_next(table, reader->cursor);
        if (group != NULL && is_in_pass(reader, group->shard)) {
            begin_group(reader, group);
        }
        return group != NULL;
    }
    const struct group *group = change_table_at(table, reader->slot);
    if (group != NULL && group->created_version == reader->created_version &&
        is_in_pass(reader, group->shard)) {
        continue_group(reader, group);
    } else {
        ASSERT(reader->response->groups.count > 0);
        reader->response->groups.count--; /* The next pass reports what became of the group. */
        reader->is_in_group = false;
    }
    return true;
}
