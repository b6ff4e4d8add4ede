/* The start job: finds out whether a copy has deleted records that its source keeps.
 *
 * Happy path: the destination's leaders list their log start offsets, and none lies beyond the
 * source's, which each Fetch returns. The source is not asked at all.
 *
 * Otherwise the source is asked for its first record within retention.ms, once for each start of
 * the copy. That comes second, because starts only rise: if both logs went from offset 0 to 50
 * between the two requests, the other order would find 0 to 49 missing. Under retention.bytes, the
 * copy's size then shows whether that limit has deleted the records.
 *
 * Failure modes: a partition keeps its earlier facts if a request fails. */
#include "common/wire/message_keys.h"
#include "common/wire/messages/describe_log_dirs.h"
#include "console/base/clock.h"
#include "console/features/mirror/copy/mirror_internal.h"

enum { CLOCK_SKEW_MAX_MS = 60000 };

/* Returns the entry's partition, or NULL if it has left the pass. */
static struct partition *take_answer(struct mirror *m, const struct entry *entry, const char *error)
{
    struct partition *p = entry->partition;
    if (error != NULL && p->start_check.is_running) {
        p->start_check.is_running = false;
        m->start_error = arena_printf(&m->start_job.arena, "cannot compare the starts of %s-%d: %s",
                                      p->topic->name, p->index, error);
    }
    return p->start_check.is_running ? p : NULL;
}

/* Returns true if the partition is still in the pass, and has a leader to ask. */
static bool can_ask(struct partition *p, enum side side)
{
    p->start_check.is_running &=
        mirror_partition_is_mirrored(p) && p->topic->comparison != NULL && p->leaders[side].id >= 0;
    return p->start_check.is_running;
}

static void on_copy_start(struct mirror *m, const struct entry *entry, int64_t start,
                          const char *error)
{
    struct partition *p = take_answer(m, entry, error);
    if (p != NULL) {
        p->start_check.facts = (struct mirror_start_facts){start, MAX(p->source_start, 0), -1};
    }
}

static enum step_result read_copy_starts(struct mirror *m)
{
    if (!m->knows_topics) {
        return STEP_AGAIN;
    }
    struct call_set calls = {0};
    m->start_error = NULL;
    for (size_t i = 0; i < m->partition_count; i++) {
        struct partition *p = m->partitions[i];
        p->start_check.is_running = true;
        if (can_ask(p, DESTINATION)) {
            (void)mirror_calls_add(&calls, m, DESTINATION, p);
        }
    }
    mirror_list_offsets(&calls, &m->start_job, OFFSET_START, on_copy_start);
    return STEP_NEXT;
}

static bool starts_later(const struct partition *p)
{
    const struct start_check *check = &p->start_check;
    return check->is_running && check->facts.copy_start > check->facts.source_kept_start &&
           p->topic->comparison != NULL && !p->topic->comparison->keeps_less_by_choice;
}

/* Records that have expired stay expired, unless the source's retention changes. */
static bool is_explained(const struct partition *p)
{
    const struct mirror_settings_comparison *settings = p->topic->comparison;
    return p->has_compared_starts && p->starts.copy_start == p->start_check.facts.copy_start &&
           p->start_check.retention_ms == settings->source_retention_ms &&
           p->start_check.retention_bytes == settings->source_retention_bytes &&
           !mirror_compare_starts(&p->starts, p->copied_end, settings);
}

static void on_source_start(struct mirror *m, const struct entry *entry, int64_t start,
                            const char *error)
{
    struct partition *p = take_answer(m, entry, error);
    if (p != NULL) {
        p->start_check.facts.source_kept_start = start;
    }
}

static enum step_result read_source_starts(struct mirror *m)
{
    struct call_set starts = {0};
    struct call_set times = {0};
    int64_t now_ms = clock_ms();
    for (size_t i = 0; i < m->partition_count; i++) {
        struct partition *p = m->partitions[i];
        if (!starts_later(p)) {
            continue;
        }
        int64_t retention_ms = p->topic->comparison->source_retention_ms;
        if (is_explained(p) || !can_ask(p, SOURCE)) {
            p->start_check.is_running = false;
        } else if (retention_ms >= now_ms) {
            (void)mirror_calls_add(&starts, m, SOURCE, p);
        } else {
            mirror_calls_add(&times, m, SOURCE, p)->offset =
                now_ms - retention_ms + MIN(retention_ms / 100, CLOCK_SKEW_MAX_MS);
        }
    }
    mirror_list_offsets(&starts, &m->start_job, OFFSET_START, on_source_start);
    mirror_list_offsets(&times, &m->start_job, OFFSET_AT_TIME, on_source_start);
    return STEP_NEXT;
}

/* Compaction shrinks a copy after the limit has been applied. */
static bool needs_size(struct partition *p)
{
    return starts_later(p) && p->topic->comparison->source_retention_bytes != INT64_MAX &&
           !p->topic->is_compacted && can_ask(p, DESTINATION);
}

/* The mirror need not have Describe on the cluster, without which the size stays unknown. */
static void on_sizes(struct call *call, const struct client_result *result)
{
    const struct describe_log_dirs_response *response = result->response;
    for (int32_t i = 0; response != NULL && i < response->results.count; i++) {
        FOR_EACH_ITEM(topic, response->results.items[i].topics) {
            FOR_EACH_ITEM(in, topic->partitions) {
                if (!in->is_future_key) {
                    mirror_call_match(call, topic->name, NULL, in->partition_index, in);
                }
            }
        }
    }
    FOR_EACH_ITEM(entry, call->entries) {
        const struct describe_log_dirs_response_partition *in = entry->response;
        struct partition *p =
            take_answer(call->mirror, entry, response == NULL ? result->error_message : NULL);
        if (p != NULL && in != NULL) {
            p->start_check.facts.copy_bytes = in->partition_size;
        }
    }
}

static enum step_result read_sizes(struct mirror *m)
{
    struct call_set calls = {0};
    for (size_t i = 0; i < m->partition_count; i++) {
        if (needs_size(m->partitions[i])) {
            (void)mirror_calls_add(&calls, m, DESTINATION, m->partitions[i]);
        }
    }
    for (size_t i = 0; i < calls.count; i++) {
        struct call *call = calls.items[i];
        struct describe_log_dirs_request *body = MIRROR_CALL_BODY(call, describe_log_dirs_request);
        body->topics.count = 0;
        FOR_EACH_ITEM(entry, call->entries) {
            if (mirror_entry_starts_topic(call, entry)) {
                PUSH_ITEM(&call->arena, body->topics)->topic =
                    wire_str(entry->partition->topic->name);
            }
            *PUSH_ITEM(&call->arena, body->topics.items[body->topics.count - 1].partitions) =
                entry->partition->index;
        }
        call->job = &m->start_job;
        call->done = on_sizes;
        mirror_call_send(call, m->clusters[DESTINATION].control, cluster_broker(call->broker),
                         WIRE_DESCRIBE_LOG_DIRS, ANY_VERSION);
    }
    mem_free(calls.items);
    return STEP_NEXT;
}

static void on_local_start(struct mirror *m, const struct entry *entry, int64_t start,
                           const char *error)
{
    struct partition *p = take_answer(m, entry, error);
    if (p != NULL && start > p->start_check.facts.copy_start) {
        p->start_check.facts.copy_bytes = -1;
    }
}

/* A size lacks the records that are only in tiered storage. */
static enum step_result read_local_starts(struct mirror *m)
{
    struct call_set calls = {0};
    for (size_t i = 0; i < m->partition_count; i++) {
        if (needs_size(m->partitions[i]) && m->partitions[i]->start_check.facts.copy_bytes >= 0) {
            (void)mirror_calls_add(&calls, m, DESTINATION, m->partitions[i]);
        }
    }
    mirror_list_offsets(&calls, &m->start_job, OFFSET_LOCAL_START, on_local_start);
    return STEP_NEXT;
}

static enum step_result publish_starts(struct mirror *m)
{
    for (size_t i = 0; i < m->partition_count; i++) {
        struct partition *p = m->partitions[i];
        const struct mirror_settings_comparison *settings = p->topic->comparison;
        if (p->start_check.is_running && settings != NULL) {
            p->starts = p->start_check.facts;
            p->has_compared_starts = true;
            p->start_check =
                (struct start_check){.retention_ms = settings->source_retention_ms,
                                     .retention_bytes = settings->source_retention_bytes};
        }
    }
    mirror_note_outcome(m, &m->start_failure, m->start_error);
    return STEP_NEXT;
}

job_step_fn *const mirror_start_steps[] = {read_copy_starts,  read_source_starts, read_sizes,
                                           read_local_starts, publish_starts,     NULL};
