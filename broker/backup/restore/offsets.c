/* Sends a restored topic's committed offsets and start offsets to the group coordinators. They keep
 * any offset that a group has reached by itself, so an attempt can be repeated.
 *
 * Known limit: a restore stalls while the metadata of a saved offset exceeds
 * offset.metadata.max.bytes. */
#include "broker/backup/restore/restore_internal.h"
#include "broker/rpc/batch.h"
#include "common/base/quantity.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/backup_description.h"
#include "common/wire/messages/restore_offsets.h"
#include "common/wire/restore.h"

enum { OFFSETS_PER_REQUEST = 100, OFFSET_REQUESTS_MAX = 64, OFFSET_RETRY_MS = 10000 };
enum { OMISSION_MAX_BYTES = 600 }; /* The report must fit a stored row. */

struct offsets_entry {
    struct rpc_entry entry;
    struct restore_offsets_request request;
};

static const void *build_offsets(struct rpc_entry *const *entries, UNUSED int32_t count,
                                 UNUSED struct arena *arena)
{
    return &CONTAINER_OF(entries[0], struct offsets_entry, entry)->request;
}

static bool should_resend_offsets(UNUSED struct rpc_entry *entry, const void *response)
{
    return kafka_error_retriable(((const struct restore_offsets_response *)response)->error_code);
}

static void on_offsets_stored(struct rpc_entry *entry, const struct client_result *result)
{
    struct partition_restore *r = entry->ctx;
    const struct restore_offsets_response *response = result->response;
    const struct restore_offsets_request *request =
        &CONTAINER_OF(entry, struct offsets_entry, entry)->request;
    enum kafka_error error = response != NULL ? response->error_code : KAFKA_NONE;
    const char *failure = NULL;
    if (request->is_share_group && error == KAFKA_GROUP_ID_NOT_FOUND) { /* It is of another kind. */
        r->topic.kept_offset_count += request->offsets.count;
        r->topic.offset_count -= request->offsets.count;
    } else if (request->is_share_group &&
               (result->error == ERR_UNSUPPORTED || error == KAFKA_UNSUPPORTED_VERSION)) {
        r->topic.offset_count -= request->offsets.count;
        r->attempt.share_omission = arena_printf(
            &r->attempt.arena,
            "share groups such as %.200s have no start offsets, because %s; restore the topic "
            "again afterwards, or set them with `barnabas group reset --create-share`",
            entry->key.data,
            response != NULL ? "the feature share.version must be raised first"
                             : "their coordinator must be upgraded first");
    } else if (response != NULL && error == KAFKA_NONE) {
        r->topic.kept_offset_count += response->kept_count;
        r->topic.offset_count -= response->kept_count;
    } else {
        failure = arena_printf(
            &entry->arena, "the coordinator of group %.200s has not stored its offsets: %s",
            entry->key.data,
            response != NULL ? kafka_error_name(response->error_code) : result->error_message);
    }
    restore_end_operation(r, failure);
}

/* Sends the next offsets, which are of one group. */
static void send_group(struct partition_restore *r)
{
    static const struct rpc_entry_type share_type = {.api_key = WIRE_RESTORE_OFFSETS,
                                                     .min_version = 1,
                                                     .max_version = 1,
                                                     .channel = RPC_CHANNEL_TIER_WRITES,
                                                     .entry_bytes = sizeof(struct offsets_entry),
                                                     .build_request = build_offsets,
                                                     .should_retry = should_resend_offsets,
                                                     .done = on_offsets_stored};
    static const struct rpc_entry_type type = {.api_key = WIRE_RESTORE_OFFSETS,
                                               .channel = RPC_CHANNEL_TIER_WRITES,
                                               .entry_bytes = sizeof(struct offsets_entry),
                                               .build_request = build_offsets,
                                               .should_retry = should_resend_offsets,
                                               .done = on_offsets_stored};
    struct restore_attempt *a = &r->attempt;
    const struct resumed_offset *next = &a->groups.items[a->next_index];
    int32_t count = BISECT(i, MIN(a->groups.count - a->next_index, OFFSETS_PER_REQUEST),
                           wire_str_equal(next[i].group_id, next->group_id));
    struct offsets_entry *e = rpc_enqueue(
        r->tier->config.batcher, next->is_share_group ? &share_type : &type, &r->offset_entries);
    struct arena *arena = &e->entry.arena;
    e->entry.coordinator = &internal_topics[COORDINATOR_GROUP];
    e->entry.key = e->request.group_id = wire_str(wire_str_dup(arena, next->group_id));
    e->entry.retry_ms = OFFSET_RETRY_MS;
    e->entry.ctx = r;
    e->request.topic_id = r->target.topic_id;
    e->request.is_share_group = next->is_share_group;
    ITEMS_NEW(arena, e->request.offsets, count);
    FOR_EACH_MUTABLE(out, e->request.offsets.items, e->request.offsets.count) {
        const struct resumed_offset *in = &a->groups.items[a->next_index++];
        ASSERT(in->partition >= 0 && in->partition < r->topic.partition_count);
        const restored_partition *log = &a->partitions[in->partition];
        out->partition = in->partition;
        out->offset = MIN(MAX(in->offset, log->start_offset), log->end_offset);
        out->metadata = wire_str(wire_str_dup(arena, in->metadata));
        r->topic.offset_count++;
        r->topic.clamped_offset_count += out->offset < in->offset;
    }
    r->pending_count++;
}

/* An earlier leader may have reported the same text while the topic waited for a partition. */
static void add_omission(struct partition_restore *r, struct wire_str text)
{
    const char *old = wire_str_dup(&r->attempt.arena, r->status.omission);
    text.size = MIN(text.size, OMISSION_MAX_BYTES);
    if (text.size > 0 && strstr(old, wire_str_dup(&r->attempt.arena, text)) == NULL) {
        r->status.omission = wire_str(arena_printf(&r->arena, "%s%s%.*s", old,
                                                   old[0] != 0 ? "; " : "", text.size, text.data));
    }
}

static void report_omissions(struct partition_restore *r)
{
    struct restore_attempt *a = &r->attempt;
    add_omission(r, wire_str(a->text.text));
    add_omission(r, a->groups.omission);
    add_omission(r, wire_str(a->share_omission));
    if (a->groups.limiting_partition >= 0) {
        add_omission(
            r,
            wire_str(arena_printf(
                &a->arena,
                "partition %d lacks records that the chosen group offsets assume, so "
                "this topic's groups resume at older offsets; if an application writes "
                "to it from other topics, delete their restored copies and restore them together",
                a->groups.limiting_partition)));
    }
    int32_t count = 0;
    int32_t last = 0;
    for (int32_t i = 0; i < r->topic.partition_count; i++) {
        int64_t from = a->groups.needed_offsets[i];
        if (from >= 0 && from < a->partitions[i].start_offset) {
            count++;
            last = i;
        }
    }
    if (count > 0) {
        add_omission(
            r, wire_str(arena_printf(&a->arena,
                                     "groups skip records in %d partition%s, such as offsets %lld "
                                     "to %lld of partition %d, which the backup does not have",
                                     QUANTITY(count), (long long)a->groups.needed_offsets[last],
                                     (long long)a->partitions[last].start_offset - 1, last)));
    }
}

static void send_groups(struct partition_restore *r)
{
    struct restore_attempt *a = &r->attempt;
    while (a->next_index < a->groups.count && r->pending_count < OFFSET_REQUESTS_MAX) {
        send_group(r);
    }
    if (r->pending_count == 0) {
        report_omissions(r); /* One report carries them and the state. */
        r->topic.state = RESTORE_DONE;
        r->report_after_ms = 0;
        restore_finish_attempt(r);
    }
}

static enum err read_groups(struct partition_restore *r, const struct remote_call *call)
{
    struct restore_attempt *a = &r->attempt;
    struct backup_cluster newest;
    RETURN_IF_ERROR(restore_read_cluster(call, &r->topic, &newest, &a->arena, &a->text));
    return restore_plan_groups(call, &r->topic, &newest, a->partitions, &a->groups, &a->arena,
                               &a->text);
}

void restore_commit_offsets(struct partition_restore *restore)
{
    restored_topic *topic = &restore->topic;
    struct restore_attempt *a = &restore->attempt;
    ASSERT(restore->target.partition == 0 && restore->status.is_done);
    if (!restore_take_slot(restore, RESTORE_SLOT_ATTEMPT)) {
        return;
    }
    a->partitions = arena_array(&a->arena, (size_t)topic->partition_count, sizeof *a->partitions);
    for (int32_t i = 0; i < topic->partition_count; i++) {
        restored_partition row =
            restores_get_partition(restore->tier->config.image, &topic->topic_id, i, &a->arena);
        if (!row.is_done) { /* After an unclean election or a delayed report. */
            a->error = ERR_FAIL(&a->text, ERR_STALE, "partition %d is being restored again", i);
            return;
        }
        a->partitions[i] = row;
    }
    topic->offset_count = topic->clamped_offset_count = topic->kept_offset_count = 0;
    restore_run_job(restore, read_groups, send_groups);
}
