/* Writes the records of segments again after __remote_log_metadata has lost them, so that every
 * broker knows those segments. A log's segments are written one at a time. A repeated record also
 * reports a corrupt segment.
 *
 * Failure modes: a failed write ends the pass, and the leader starts another later. If only the
 * first record was written, other brokers see an unfinished upload that is not redundant. */
#include "broker/tier/metadata/internal.h"

struct rewrite {
    struct remote_request request;
    struct list node;
    struct remote_log *log;
    int64_t from_offset;
    int64_t until_offset;
    struct uuid segment_id;
    enum remote_segment_state state; /* Of the pending write. */
    bool is_report;
};

static void end_rewrite(struct rewrite *rewrite)
{
    struct remote_log *log = rewrite->log;
    remote_request_cancel(&rewrite->request);
    list_remove(&rewrite->node);
    if (!rewrite->is_report) {
        stored_log_of(log)->is_rewriting = false;
    }
    mem_free(rewrite);
    remote_log_close(log);
}

static void write_next_segment(struct rewrite *rewrite)
{
    struct remote_log *log = rewrite->log;
    for (size_t i = 0; i < log->segment_count && remote_log_is_loaded(log); i++) {
        const struct remote_segment *segment = log->segments[i];
        if (segment->state == REMOTE_COPY_FINISHED && !segment->is_recorded &&
            segment->end_offset >= rewrite->from_offset &&
            segment->end_offset < rewrite->until_offset) {
            rewrite->segment_id = segment->id;
            rewrite->state = REMOTE_COPY_STARTED;
            remote_log_write(log, segment, rewrite->state, &rewrite->request);
            return;
        }
    }
    end_rewrite(rewrite);
}

static void on_written(struct remote_request *request, enum err error, const char *why)
{
    struct rewrite *rewrite = CONTAINER_OF(request, struct rewrite, request);
    struct stored_log *log = stored_log_of(rewrite->log);
    const struct stored_segment *entry = remote_segments_find(log, &rewrite->segment_id);
    if (error != ERR_NONE) {
        struct env *env = log->metadata->env;
        env_log(env, warning_limit_level(env, &log->metadata->rewrite_warning, 0),
                "cannot restore the lost metadata of the remote segments of %s-%d: %s",
                log->log.topic, log->log.partition, why);
        end_rewrite(rewrite);
    } else if (rewrite->state == REMOTE_COPY_STARTED && entry != NULL &&
               entry->segment.state == REMOTE_COPY_FINISHED) {
        rewrite->state = REMOTE_COPY_FINISHED;
        remote_log_write(rewrite->log, &entry->segment, rewrite->state, request);
    } else {
        write_next_segment(rewrite);
    }
}

void remote_log_rewrite_lost_records(struct remote_log *log, int64_t log_start_offset,
                                     int64_t local_log_start_offset)
{
    struct stored_log *stored = stored_log_of(log);
    struct remote_metadata *metadata = stored->metadata;
    if (stored->is_rewriting || metadata->is_stopped || metadata->status.unrecorded_segments == 0) {
        return;
    }
    struct rewrite *rewrite =
        MEM_NEW(struct rewrite, .request.done = on_written, .log = log,
                .from_offset = log_start_offset, .until_offset = local_log_start_offset);
    list_push(&metadata->rewrites, &rewrite->node);
    stored->is_rewriting = true;
    stored->references++;
    write_next_segment(rewrite);
}

static void on_reported(struct remote_request *request, enum err error, const char *why)
{
    struct rewrite *report = CONTAINER_OF(request, struct rewrite, request);
    struct remote_metadata *metadata = stored_log_of(report->log)->metadata;
    if (error != ERR_NONE && error != ERR_STALE) {
        env_log(metadata->env, warning_limit_level(metadata->env, &metadata->rewrite_warning, 0),
                "cannot tell the other brokers of a corrupt remote segment of %s-%d: %s",
                report->log->topic, report->log->partition, why);
        remote_log_report_corruption(report->log, &report->segment_id);
    }
    end_rewrite(report);
}

void remote_log_report_corruption(struct remote_log *log, const struct uuid *segment_id)
{
    enum { REPORTS_MAX = 5 }; /* The topic keeps every record. */
    struct stored_log *stored = stored_log_of(log);
    struct stored_segment *entry = remote_segments_find(stored, segment_id);
    if (stored->metadata->is_stopped || entry == NULL || !entry->segment.is_recorded ||
        entry->corruption_reports == REPORTS_MAX) {
        return;
    }
    entry->corruption_reports++;
    struct rewrite *report = MEM_NEW(struct rewrite, .request.done = on_reported, .log = log,
                                     .segment_id = *segment_id, .is_report = true);
    list_push(&stored->metadata->rewrites, &report->node);
    stored->references++;
    remote_log_write(log, &entry->segment, REMOTE_COPY_FINISHED, &report->request);
}

void remote_rewrites_stop(struct remote_metadata *metadata)
{
    LIST_FOREACH(node, &metadata->rewrites) {
        end_rewrite(CONTAINER_OF(node, struct rewrite, node));
    }
}
