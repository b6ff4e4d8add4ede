/* Follows the deletions of Kafka Streams, which keeps a repartition topic for ever, and deletes the
 * records that it has committed. */
#include "common/wire/message_keys.h"
#include "common/wire/messages/delete_records.h"
#include "console/features/mirror/copy/groups/groups_internal.h"

static void on_trimmed(struct call *call, const struct client_result *result)
{
    struct mirror *m = call->mirror;
    const struct delete_records_response *response = result->response;
    for (int32_t i = 0; response != NULL && i < response->topics.count; i++) {
        FOR_EACH_ITEM(in, response->topics.items[i].partitions) {
            mirror_call_match(call, response->topics.items[i].name, NULL, in->partition_index, in);
        }
    }
    FOR_EACH_ITEM(entry, call->entries) {
        const struct delete_records_response_partition *in = entry->response;
        if (in == NULL || (in->error_code != KAFKA_NONE && kafka_error_retriable(in->error_code))) {
            continue;
        }
        entry->partition->trimmed_start = entry->offset;
        if (in->error_code != KAFKA_NONE && !m->sampler->has_warned_of_trim) {
            m->sampler->has_warned_of_trim = true;
            mirror_log(m, true,
                       "cannot delete the records of %s that Kafka Streams has processed: %s; the "
                       "mirror needs Delete on repartition topics, which otherwise only grow",
                       entry->partition->topic->name, kafka_error_name(in->error_code));
        }
    }
}

/* Returns, by slot, the offsets below which no group needs records on the destination. The source's
 * start was read before the offsets. */
static const int64_t *find_limits(struct mirror *m)
{
    int64_t *limits = arena_array(&m->offset_job.arena, m->partition_count + 1, sizeof *limits);
    FOR_EACH(p, m->partitions, m->partition_count) {
        bool is_trimmed = mirror_topic_is_repartition((*p)->topic) &&
                          (*p)->topic->state == MIRROR_TOPIC_MIRRORED && (*p)->stop == NULL &&
                          groups_get_partition(m, *p)->is_sampled &&
                          groups_get_partition(m, *p)->progress.reached_sample != 0;
        limits[(*p)->slot] = is_trimmed ? MIN((*p)->sampled_start, (*p)->copied_end) : -1;
    }
    HASH_FOREACH(group, m->sampler->groups) {
        FOR_EACH_ITEM(offset, group->latest) {
            if (limits[offset->slot] > 0) {
                const struct group_offset *copied = offset_set_find(&group->copied, offset->slot);
                int64_t limit =
                    sample_rules_trim_limit(group->name, m->partitions[offset->slot]->topic->name,
                                            copied != NULL ? copied->offset : -1,
                                            offset_set_contains(&group->copied, offset));
                limits[offset->slot] = MIN(limits[offset->slot], limit);
            }
        }
    }
    return limits;
}

enum step_result groups_trim_repartition_topics(struct mirror *m)
{
    if (!groups_may_commit(m) || m->is_sample_outdated || m->sampler->failure[0] != '\0') {
        return STEP_NEXT;
    }
    const int64_t *limits = find_limits(m);
    struct call_set calls = {0};
    FOR_EACH(p, m->partitions, m->partition_count) {
        if (limits[(*p)->slot] > (*p)->trimmed_start && (*p)->leaders[DESTINATION].id >= 0) {
            mirror_calls_add(&calls, m, DESTINATION, *p)->offset = limits[(*p)->slot];
        }
    }
    for (size_t i = 0; i < calls.count; i++) {
        struct call *call = calls.items[i];
        struct delete_records_request *body = MIRROR_CALL_BODY(call, delete_records_request);
        body->timeout_ms = MIRROR_TIMEOUT_MS / 2;
        FOR_EACH_ITEM(entry, call->entries) {
            if (mirror_entry_starts_topic(call, entry)) {
                PUSH_ITEM(&call->arena, body->topics)->name =
                    wire_str(entry->partition->topic->name);
            }
            *PUSH_ITEM(&call->arena, body->topics.items[body->topics.count - 1].partitions) =
                (struct delete_records_request_partition){entry->partition->index, entry->offset};
        }
        call->job = &m->offset_job;
        call->done = on_trimmed;
        mirror_call_send(call, m->clusters[DESTINATION].control, cluster_broker(call->broker),
                         WIRE_DELETE_RECORDS, ANY_VERSION);
    }
    mem_free(calls.items);
    return STEP_NEXT;
}
