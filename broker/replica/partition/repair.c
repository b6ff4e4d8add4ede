/* Repairs a replica's damaged ranges with batches from the partition's other replicas, whether this
 * broker leads or follows.
 *
 * Happy path: the log reports a range and cannot repair it from its own bytes. The replica fetches
 * the range from another replica, the leader first, and the log puts the batches in place.
 *
 * The request is a Fetch from Kafka's debugging consumer, which any replica serves. Its private tag
 * makes barnabasd serve the whole log, and report where its own damage ends. For a tiered or
 * backed-up topic, remote storage is the last source. If the log's own bytes would need a guessed
 * leader epoch, they are used only after every source has answered without a copy.
 *
 * Failure modes: if no replica has the first batch of a range, the attempt continues after the
 * shortest damage that one of them reported. What remains is marked as having no copy, or as having
 * no available source if a replica did not respond, and is tried again every few seconds. A log
 * that has missed a compaction cannot take single batches, and is copied again (compaction_copy.c).
 */
#include "broker/replica/partition/repair.h"

#include "broker/log/cleaner/removal.h"
#include "broker/log/repair/damage.h"
#include "broker/log/trim/tiering.h"
#include "broker/metadata/internal_topics.h"
#include "broker/replica/follower/fetcher.h"
#include "broker/replica/leader/follower_tracking.h"
#include "broker/replica/leader/isr.h"
#include "broker/replica/replica_internal.h"
#include "broker/tier/reads.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/fetch.h"

enum {
    DEBUGGING_CONSUMER_ID = -2,
    FETCH_VERSION = 13, /* has topic ids, and the replica id in a plain field */
    FETCH_MAX_BYTES = 1 << 20,
    FETCH_TIMEOUT_MS = 5000,
    ACTIVE_MAX = 8, /* replicas that are repaired at once, each with one response in memory */
    REMOTE_POLL_MS = 50,
    QUICK_RETRY_MS = 200,
    RETRY_MS = 5000,
    HANDOFF_MS = 3000, /* Most repairs take far less, and are cheaper than a leader change. */
    HANDOFF_RETRY_MS = 30000,
    /* Readers wait this long for a replica that does not respond, before they get an error. */
    SOURCE_WAIT_MS = 10000
};

/* The repair of one replica. A round visits each of its damaged ranges in offset order. */
struct repair {
    struct replica *replica;
    struct list node; /* Entry in manager->repairs.waiting until the round may start. */
    struct env_timer timer;
    bool active;         /* A round is in progress. */
    bool repeat;         /* Another round is due soon after this one. */
    int64_t range_start; /* The attempt concerns the damage from this offset on. */
    int64_t offset;      /* The first offset that the replicas are being asked for. */
    int32_t *asked;      /* The replicas that have been asked for `offset`. */
    size_t asked_count;
    size_t asked_capacity;
    int64_t resume_at; /* The lowest offset at which one of them is intact again. */
    bool unanswered;   /* A replica that may have a copy did not respond. */
    int64_t unanswered_since_ms;
    /* A replica whose batches for the range do not fit into this log, so that the whole log must be
     * copied again. -1 if there is none. */
    int32_t copy_source;
    bool has_outdated_source;    /* A replica has the range, but has missed a compaction. */
    bool is_stored_elsewhere;    /* A source has bytes for the range, although they are unusable. */
    int64_t source_start_offset; /* The highest log start offset of a replica without the range. */
    int64_t handoff_due_ms;
    struct err_text reasons; /* Why each replica could not help. */
    bool asked_remote;       /* Remote storage has been asked for `offset`. */
    int64_t remote_until_ms; /* The deadline while that read is polled with `timer`, or else 0. */
    bool tried_locally;
    bool fetching;
    struct rpc_call call;
    struct fetch_request request;
    struct fetch_request_topic topic;
    struct fetch_request_partition partition;
};

static void start_range(struct repair *repair, int64_t offset);
static void ask_next_source(struct repair *repair);
static void read_remote(struct repair *repair);

static void start_waiting_rounds(struct repairs *repairs)
{
    while (repairs->active < ACTIVE_MAX && !list_empty(&repairs->waiting)) {
        struct repair *repair = CONTAINER_OF(list_pop(&repairs->waiting), struct repair, node);
        repairs->active++;
        repair->active = true;
        env_timer_after(repair->replica->manager->env, &repair->timer, 0);
    }
}

static void leave_round(struct repair *repair)
{
    struct repairs *repairs = &repair->replica->manager->repairs;
    repairs->active -= repair->active;
    repair->active = false;
    list_remove(&repair->node);
    start_waiting_rounds(repairs);
}

static void on_timer(struct env_timer *timer)
{
    struct repair *repair = CONTAINER_OF(timer, struct repair, timer);
    if (repair->remote_until_ms != 0) {
        read_remote(repair);
    } else if (repair->active) {
        repair->repeat = false;
        start_range(repair, 0);
    } else {
        list_push(&repair->replica->manager->repairs.waiting, &repair->node);
        start_waiting_rounds(&repair->replica->manager->repairs);
    }
}

static void end_round(struct repair *repair)
{
    struct replica *replica = repair->replica;
    leave_round(repair);
    if (replica->state == REPLICA_ONLINE) {
        env_post(replica->manager->env, &replica->advance_post);
    }
    if (replica->state != REPLICA_ONLINE || log_damage_count(replica->log) == 0) {
        repair_free(replica);
        return;
    }
    env_timer_after(replica->manager->env, &repair->timer,
                    repair->repeat ? QUICK_RETRY_MS : RETRY_MS);
}

static void log_state(const struct repair *repair, const struct log_damage *range,
                      enum log_damage_state state)
{
    const struct replica *replica = repair->replica;
    const char *problem = "a replica that may have a copy is unavailable";
    const char *remedy = "Bring that broker back; the repair is retried";
    if (state == LOG_DAMAGE_NO_COPY) {
        problem = "no replica has an intact copy";
        remedy =
            strcmp(replica->topic, REMOTE_LOG_METADATA_TOPIC) == 0
                ? "Restore the file from a saved copy, or delete the partition's records up to "
                  "the end of this range with kafka-delete-records.sh; do not skip the range"
                : "Restore the file from a saved copy, or give up these records with "
                  "\"barnabas partition skip-damage\"";
    } else if (repair->copy_source >= 0) {
        problem = "only a new copy of the partition can replace them";
        remedy = "The copy starts once min.insync.replicas other replicas, or all of them, are in "
                 "sync; if it does not, add a replica or lower the setting";
    } else if (repair->has_outdated_source) {
        problem = "the replica that has them may also have deleted records";
        remedy = "That replica keeps its log. Save the records that you need from it, and then run "
                 "\"barnabas partition skip-damage\"";
    }
    replica_log_line(
        replica, LOGGER_ERROR, "%s-%d: the offsets %lld to %lld are damaged, and %s (%s). %s",
        replica->topic, replica->key.partition, (long long)range->first_offset,
        (long long)range->next_offset - 1, problem,
        repair->reasons.text[0] != '\0' ? repair->reasons.text : "there is no other replica",
        remedy);
}

/* The local part of a tiered log begins with a whole segment, which is the unit of an upload. */
static bool may_start_after(const struct log *log, const struct log_damage *range)
{
    struct log_segment_info next;
    return range->precedes_segment && (!log_configuration(log)->tiered ||
                                       (log_describe_segment(log, range->next_offset, &next) &&
                                        next.base_offset == range->next_offset));
}

/* Returns true if retention or an operator may have deleted the missing range.
 *
 * Suppose that a log has only an empty segment at offset 15, and has lost its checkpoints. Either
 * all its records have expired, or the files of all of them were removed. The log assumes the
 * first only if another replica's log starts at 15 too, and otherwise reports a loss. */
static bool may_have_been_deleted(const struct repair *repair, const struct log_damage *range)
{
    return range->next_offset < log_end(repair->replica->log) ||
           range->next_offset <= repair->source_start_offset;
}

/* If no replica has the first segments any more, retention or an operator has deleted them. The log
 * then starts after them, as Kafka's does. Followers adopt that offset, so none of them may have
 * the files. */
static void start_after_missing_segments(struct replica *replica, const struct log_damage *range)
{
    ASSERT(range->missing && range->first_offset <= log_local_start(replica->log));
    replica_log_line(replica, LOGGER_WARN,
                     "%s-%d: the segment files with the offsets %lld to %lld are missing, and no "
                     "replica has them; the local log now starts at offset %lld",
                     replica->topic, replica->key.partition, (long long)range->first_offset,
                     (long long)range->next_offset - 1, (long long)range->next_offset);
    log_advance_local_start(replica->log, range->next_offset);
    replica_clamp_high_watermark(replica);
    env_post(replica->manager->env, &replica->advance_post);
}

/* An unconfirmed gap counts as compacted if every replica has answered without its records. If this
 * log's own cleaner has passed the gap, a silent replica delays that only for a while: after a
 * migration from Kafka, every replica has such gaps.
 */
static void accept_gap(struct repair *repair, int64_t end_offset, int64_t now_ms)
{
    struct replica *replica = repair->replica;
    const struct log_damage *range = log_damage_from(replica->log, repair->range_start);
    if (range == NULL || range->next_offset > end_offset || !log_damage_is_unconfirmed(range)) {
        return;
    }
    bool is_plausible = range->next_offset <= log_clean_offset(replica->log);
    bool has_waited = now_ms - repair->unanswered_since_ms >= SOURCE_WAIT_MS;
    if (repair->copy_source >= 0 || (repair->unanswered && !(is_plausible && has_waited))) {
        return;
    }
    replica_log_line(replica, is_plausible && !repair->unanswered ? LOGGER_INFO : LOGGER_WARN,
                     "%s-%d: no replica has supplied the offsets %lld to %lld (%s), so they count "
                     "as compacted. If a segment file was removed, restore it from a saved copy",
                     replica->topic, replica->key.partition, (long long)range->first_offset,
                     (long long)range->next_offset - 1,
                     repair->reasons.text[0] != '\0' ? repair->reasons.text
                                                     : "there is no other replica");
    log_damage_accept_gap(replica->log, range->first_offset);
    replica_fire_watches(replica);
}

/* Begins to replace a damaged log that no patch can repair. Broker `source_id` has the damaged
 * offsets. Call this repeatedly: a leader can hand over only while that broker is in sync. */
static void request_copy(struct replica *replica, int32_t source_id)
{
    const struct follower *source =
        replica->role == REPLICA_LEADER ? followers_find(replica, source_id) : NULL;
    if (replica->following != NULL) {
        fetcher_mark_changed(replica);
    } else if (source != NULL && replica->isr.change == ISR_STEADY && isr_has(replica, source_id) &&
               follower_is_eligible(replica, source) && follower_caught_up(replica, source)) {
        isr_propose_handoff(replica, &source_id, 1);
    }
}

/* Ends the attempt on the damage below `end_offset`, and records why it remains. */
static void give_up(struct repair *repair, int64_t end_offset)
{
    struct replica *replica = repair->replica;
    int64_t now_ms = env_now_ms(replica->manager->env);
    enum log_damage_state state =
        repair->unanswered ? LOG_DAMAGE_SOURCE_UNAVAILABLE : LOG_DAMAGE_NO_COPY;
    if (repair->unanswered && repair->unanswered_since_ms < 0) {
        repair->unanswered_since_ms = now_ms;
    }
    if (repair->copy_source >= 0) {
        replica->is_repair_by_copy = true;
        request_copy(replica, repair->copy_source);
    }
    accept_gap(repair, end_offset, now_ms);
    const struct log_damage *range = log_damage_from(replica->log, repair->range_start);
    if (range != NULL && range->missing && may_start_after(replica->log, range) &&
        state == LOG_DAMAGE_NO_COPY && !repair->is_stored_elsewhere &&
        range->first_offset <= log_local_start(replica->log) && range->next_offset <= end_offset &&
        may_have_been_deleted(repair, range)) {
        start_after_missing_segments(replica, range);
        range = log_damage_from(replica->log, repair->range_start);
    }
    for (; range != NULL && range->first_offset < end_offset;
         range = log_damage_from(replica->log, range->next_offset)) {
        if (repair->unanswered && range->state == LOG_DAMAGE_REPAIRING &&
            now_ms - repair->unanswered_since_ms < SOURCE_WAIT_MS) {
            repair->repeat = true;
        } else if (range->state != state) {
            log_state(repair, range, state);
            log_damage_set_state(replica->log, range->first_offset, state);
            replica_fire_watches(replica);
        }
    }
    start_range(repair, end_offset);
}

static void note_reason(struct repair *repair, bool answered, const char *reason)
{
    struct err_text before = repair->reasons;
    repair->unanswered = repair->unanswered || !answered;
    const char *separator = before.text[0] != '\0' ? "; " : "";
    if (repair->offset == repair->range_start && repair->asked_remote) {
        err_set(&repair->reasons, "%s%sremote storage: %s", before.text, separator, reason);
    } else if (repair->offset == repair->range_start) {
        err_set(&repair->reasons, "%s%sbroker %d: %s", before.text, separator,
                repair->call.broker_id, reason);
    }
}

/* Returns true if the log has neither accepted nor rejected a patch. The round is then over. */
static bool end_round_on_error(struct repair *repair, enum err error, const struct err_text *text)
{
    struct replica *replica = repair->replica;
    bool lasting = error == ERR_NO_SPACE || error == ERR_TOO_LARGE;
    if (replica->state == REPLICA_ONLINE && (error == ERR_NONE || error == ERR_CORRUPT)) {
        return false;
    }
    if (replica->state == REPLICA_ONLINE && lasting) {
        err_set(&repair->reasons, "%s", text->text);
        const struct log_damage *range = log_damage_from(replica->log, repair->offset);
        if (range != NULL && range->state != LOG_DAMAGE_SOURCE_UNAVAILABLE) {
            replica_log_line(replica, LOGGER_ERROR, "%s-%d: cannot repair offset %lld: %s",
                             replica->topic, replica->key.partition, (long long)repair->offset,
                             text->text);
            log_damage_set_state(replica->log, range->first_offset, LOG_DAMAGE_SOURCE_UNAVAILABLE);
        }
    }
    repair->repeat = repair->repeat || !lasting;
    end_round(repair);
    return true;
}

/* Continues the round at the first damage that is left from `range_start` on.
 *
 * Suppose that offsets 10 to 19 were damaged, and that the patch has only 15 to 19, because no
 * source supplied the earlier ones. The attempt gives up on 10 to 14 instead of asking again. */
static void on_patched(struct repair *repair)
{
    struct replica *replica = repair->replica;
    replica_fire_watches(replica);
    const struct log_damage *range = log_damage_from(replica->log, repair->range_start);
    if (range != NULL && range->first_offset < repair->offset &&
        range->next_offset <= repair->offset) {
        give_up(repair, repair->offset);
    } else {
        start_range(repair, repair->range_start);
    }
}

/* A full disk and a crash can undo an advance of the log start offset. The store then has copies of
 * the deleted segments only for its earlier restore points. */
static void note_remote_segment(struct repair *repair)
{
    const struct replica *replica = repair->replica;
    const struct log_damage *range = log_damage_from(replica->log, repair->offset);
    bool was_deleted = repair->asked_remote && replica->remote != NULL && range != NULL &&
                       range->next_offset <= tiered_partition_described_start(replica->remote);
    repair->is_stored_elsewhere |= !was_deleted;
}

static void on_repaired(void *ctx, enum err error, const struct err_text *text)
{
    struct repair *repair = ctx;
    if (end_round_on_error(repair, error, text)) {
        return;
    }
    if (error == ERR_NONE) {
        on_patched(repair);
        return;
    }
    note_remote_segment(repair);
    note_reason(repair, true, text->text);
    ask_next_source(repair);
}

static void on_repaired_locally(void *ctx, enum err error, const struct err_text *text)
{
    struct repair *repair = ctx;
    repair->tried_locally = true;
    if (end_round_on_error(repair, error, text)) {
        return;
    }
    if (error == ERR_NONE) {
        on_patched(repair);
    } else {
        ask_next_source(repair);
    }
}

static const struct fetch_response_partition *find_partition(const struct fetch_response *response)
{
    return response->responses.count == 1 && response->responses.items[0].partitions.count == 1
               ? &response->responses.items[0].partitions.items[0]
               : NULL;
}

/* Returns the size of the leading batches that may belong to this log. Above its high watermark, a
 * follower may have the records of a failed leader epoch, which it has yet to truncate (KIP-279).
 */
static size_t size_before_divergence(const struct repair *repair,
                                     const struct fetch_response_partition *part)
{
    size_t size = (size_t)part->records.size;
    struct batch batch;
    for (size_t at = 0; batch_parse(part->records.data + at, size - at, &batch, NULL) == ERR_NONE;
         at += batch.size) {
        if (repair->call.broker_id != repair->replica->leader_id &&
            batch.base_offset >= part->high_watermark &&
            log_damage_refutes_epoch(repair->replica->log, batch.base_offset,
                                     batch.partition_leader_epoch)) {
            return at;
        }
    }
    return size;
}

/* Apache Kafka does not say how far it has compacted, so its batches could restore deleted records.
 * That risk is not worth taking for a gap that this log's own cleaner explains. */
static bool is_unfit_for_gap(const struct repair *repair,
                             const struct fetch_response_partition *part)
{
    const struct log *log = repair->replica->log;
    const struct log_damage *range = log_damage_from(log, repair->offset);
    return part->error_code == KAFKA_NONE && part->clean_offset == 0 && range != NULL &&
           log_damage_is_unconfirmed(range) && range->next_offset <= log_clean_offset(log);
}

/* Returns true if the source's batch begins before the segment that would have to hold it. That
 * happens if DeleteRecords has moved the log start offset to 268, inside the batch 264 to 273, and
 * the first segment file then vanishes. Its placeholder begins at 268. */
static bool begins_before_placeholder(const struct repair *repair,
                                      const struct fetch_response_partition *part)
{
    const struct log *log = repair->replica->log;
    const struct log_damage *range = log_damage_from(log, repair->offset);
    struct batch batch;
    return part->error_code == KAFKA_NONE && part->records.size > 0 && range != NULL &&
           range->missing && range->segment_base_offset == repair->offset &&
           repair->offset == log_start(log) &&
           batch_parse(part->records.data, (size_t)part->records.size, &batch, NULL) == ERR_NONE &&
           batch.base_offset < repair->offset && batch_crc_ok(part->records.data, &batch);
}

static void note_copy_source(struct repair *repair, int32_t broker_id)
{
    if (repair->copy_source < 0 || isr_has(repair->replica, broker_id)) {
        repair->copy_source = broker_id;
    }
}

/* Notes why a replica has returned no records. */
static void note_refusal(struct repair *repair, const struct fetch_response_partition *part)
{
    if (part->error_code == KAFKA_CORRUPT_MESSAGE ||
        part->error_code == KAFKA_OFFSET_OUT_OF_RANGE) {
        note_reason(repair, true,
                    part->error_code == KAFKA_CORRUPT_MESSAGE
                        ? "its copy is damaged too"
                        : "its log does not contain the offset");
        repair->is_stored_elsewhere |= part->error_code == KAFKA_CORRUPT_MESSAGE;
        repair->source_start_offset = MAX(repair->source_start_offset, part->log_start_offset);
        if (part->damage_end_offset > repair->offset &&
            part->damage_end_offset < repair->resume_at) {
            repair->resume_at = part->damage_end_offset;
        }
    } else {
        note_reason(repair, false,
                    part->error_code != KAFKA_NONE ? kafka_error_name(part->error_code)
                                                   : "it returned no records");
    }
}

static void repair_from_response(struct repair *repair, const struct fetch_response_partition *part,
                                 bool may_mix)
{
    struct log *log = repair->replica->log;
    LOCAL_BYTES(records);
    bytes_append(&records, part->records.data, size_before_divergence(repair, part));
    if (repair->call.broker_id == repair->replica->leader_id) {
        log_adopt_skipped_batches(log, records.data, records.size);
    }
    (may_mix ? log_repair : log_repair_exactly)(log, repair->offset, records.data, records.size,
                                                on_repaired, repair);
}

static void on_response(struct rpc_call *call, const struct client_result *result)
{
    struct repair *repair = CONTAINER_OF(call, struct repair, call);
    const struct fetch_response *response = result->response;
    repair->fetching = false;
    if (repair->replica->state != REPLICA_ONLINE) {
        end_round(repair);
        return;
    }
    const struct fetch_response_partition *part =
        result->error == ERR_NONE ? find_partition(response) : NULL;
    if (part == NULL) {
        note_reason(repair, false,
                    result->error != ERR_NONE ? result->error_message
                                              : kafka_error_name(response->error_code));
    } else if (begins_before_placeholder(repair, part)) {
        note_copy_source(repair, call->broker_id);
        note_reason(repair, false, "its first batch begins before the log start offset");
    } else if (is_unfit_for_gap(repair, part)) {
        note_reason(repair, true, "it does not report how far it has compacted");
    } else if (part->error_code == KAFKA_NONE &&
               !log_may_mix_batches(repair->replica->log, repair->offset, part->clean_offset,
                                    part->removed_offset)) {
        bool is_behind =
            log_has_missed_removal(repair->replica->log, repair->offset, part->removed_offset);
        if (!is_behind && part->records.size > 0) {
            repair->unanswered = true; /* Its batches may fit once it has compacted them. */
            repair->has_outdated_source = true;
            repair_from_response(repair, part, false);
            return;
        }
        if (is_behind) {
            note_copy_source(repair, call->broker_id);
        }
        note_reason(repair, false,
                    "one of the two replicas has missed a compaction, so its batches could restore "
                    "deleted records");
    } else if (part->error_code == KAFKA_NONE && part->records.size > 0) {
        /* The source may have removed tombstones. The removed offset tells followers so. */
        bool is_saved =
            log_adopt_removal(repair->replica->log, repair->offset, part->removed_offset);
        repair->unanswered |= !is_saved;
        /* A restore point with these batches also needs the records that superseded theirs. */
        if (repair->replica->remote != NULL) {
            log_adopt_mapped_offset(repair->replica->log, repair->offset, part->clean_offset);
        }
        repair_from_response(repair, part, is_saved);
        return;
    } else {
        note_refusal(repair, part);
    }
    ask_next_source(repair);
}

static void send_fetch(struct repair *repair, int32_t broker_id, const struct log_damage *range)
{
    const struct replica *replica = repair->replica;
    /* One more header shows where the range ends, if the other replica has compacted its last
     * batch. A batch that exceeds this size is returned all the same (KIP-74). */
    int64_t wanted = range->size + BATCH_HEADER_BYTES;
    bool size_is_known = range->size > BATCH_HEADER_BYTES && wanted < FETCH_MAX_BYTES;
    wire_defaults(&wire_fetch_request, &repair->request);
    wire_struct_defaults(&wire_struct_fetch_request_topic, &repair->topic);
    wire_struct_defaults(&wire_struct_fetch_request_partition, &repair->partition);
    repair->partition.partition = replica->key.partition;
    repair->partition.fetch_offset = repair->offset;
    repair->partition.partition_max_bytes = size_is_known ? (int32_t)wanted : FETCH_MAX_BYTES;
    repair->topic.topic_id = replica->key.topic_id;
    repair->topic.partitions.items = &repair->partition;
    repair->topic.partitions.count = 1;
    repair->request.replica_id = DEBUGGING_CONSUMER_ID;
    repair->request.repair = true;
    repair->request.topics.items = &repair->topic;
    repair->request.topics.count = 1;
    repair->call = (struct rpc_call){.broker_id = broker_id,
                                     .channel = RPC_CHANNEL_REPAIR,
                                     .api_key = WIRE_FETCH,
                                     .min_version = FETCH_VERSION,
                                     .max_version = FETCH_VERSION,
                                     .request = &repair->request,
                                     .timeout_ms = FETCH_TIMEOUT_MS,
                                     .done = on_response};
    repair->fetching = true;
    rpc_send(replica->manager->config.rpc, &repair->call);
}

/* Returns true if the copy and the log agree on which records compaction has deleted, so that the
 * copy's batches need not fill the damaged range exactly. */
static bool prepare_to_mix(struct repair *repair, const struct remote_segment *segment)
{
    const struct replica *replica = repair->replica;
    struct log *log = replica->log;
    if (replica->tiered != NULL ||
        (!log_configuration(log)->compacted && log_mapped_offset(log) <= log_start(log))) {
        return true;
    }
    note_remote_segment(repair);
    const struct log_damage *range = log_damage_from(log, repair->offset);
    struct remote_compaction copy;
    if (range == NULL || log_damage_is_unconfirmed(range) ||
        !tiered_partition_describe_compaction(replica->remote, segment, &copy) ||
        !log_may_mix_batches(log, repair->offset, copy.clean_offset, copy.mapped_offset)) {
        return false;
    }
    bool is_saved = log_adopt_removal(log, repair->offset, copy.mapped_offset);
    repair->unanswered |= !is_saved;
    return is_saved;
}

static enum err read_remote_batches(struct repair *repair, struct remote_read *read, bool *may_mix,
                                    struct err_text *text)
{
    const struct replica *replica = repair->replica;
    if (replica->remote == NULL) {
        return ERR_FAIL(text, ERR_OUT_OF_RANGE, "the topic no longer uses it");
    }
    struct remote_range range = tiered_partition_range(replica->remote);
    const struct remote_segment *segment =
        remote_log_find(range.log, range.lineage, read->offset, &range.end_offset);
    if (segment == NULL) {
        err_set(text, "no segment has the offset");
        /* After an epoch has been recovered, the next poll finds its segment. */
        bool is_absent = remote_log_is_loaded(range.log) &&
                         tiered_partition_recover_epoch(replica->remote, read->offset,
                                                        !repair->unanswered) == ERR_NOT_FOUND;
        return is_absent ? ERR_OUT_OF_RANGE : ERR_BUSY;
    }
    *may_mix = prepare_to_mix(repair, segment);
    read->limit_offset = range.end_offset;
    return remote_read(tier_reads(replica->manager->config.tier)->reader,
                       &(struct remote_requester){.id = repair}, &range, read, text);
}

static void read_remote(struct repair *repair)
{
    struct env *env = repair->replica->manager->env;
    struct err_text text = {"it returned no records"};
    struct remote_read read = {
        .offset = repair->offset, .max_bytes = FETCH_MAX_BYTES, .min_one_batch = true};
    bool may_mix = false;
    enum err error = read_remote_batches(repair, &read, &may_mix, &text);
    if (error == ERR_BUSY && env_now_ms(env) < repair->remote_until_ms) {
        env_timer_after(env, &repair->timer, REMOTE_POLL_MS);
        return;
    }
    repair->remote_until_ms = 0;
    if (error == ERR_NONE && read.batches.size > 0) {
        (may_mix ? log_repair : log_repair_exactly)(repair->replica->log, repair->offset,
                                                    read.batches.data, read.batches.size,
                                                    on_repaired, repair);
    } else {
        note_reason(repair, error == ERR_NONE || error == ERR_OUT_OF_RANGE || error == ERR_CORRUPT,
                    error == ERR_BUSY ? "it did not respond in time" : text.text);
        ask_next_source(repair);
    }
    slice_unref(read.batches);
}

/* Returns the next replica to ask, or -1. The leader comes first, and fenced brokers last, because
 * a request to them may take until its timeout. That order can change between two requests. */
static int32_t next_source(const struct repair *repair)
{
    const struct replica *replica = repair->replica;
    struct image_ids asked = {repair->asked, (int32_t)repair->asked_count};
    const struct replica_manager *manager = replica->manager;
    for (int rank = 0; manager->config.rpc != NULL && rank < 3; rank++) {
        for (int32_t i = 0; i < replica->replica_count; i++) {
            int32_t id = replica->replica_ids[i];
            const struct image_broker *broker = replicas_broker(manager, id);
            int id_rank = broker == NULL || broker->fenced ? 2 : id == replica->leader_id ? 0 : 1;
            if (id != manager->config.broker_id && id_rank == rank && !ids_contain(asked, id)) {
                return id;
            }
        }
    }
    return -1;
}

static void ask_next_source(struct repair *repair)
{
    const struct log_damage *range = log_damage_from(repair->replica->log, repair->offset);
    if (range == NULL || range->first_offset > repair->offset) {
        start_range(repair, repair->range_start); /* A truncation or an operator has removed it. */
        return;
    }
    int32_t broker_id = next_source(repair);
    if (broker_id < 0 && repair->replica->remote != NULL && !repair->asked_remote) {
        repair->asked_remote = true;
        repair->remote_until_ms = env_now_ms(repair->replica->manager->env) + FETCH_TIMEOUT_MS;
        read_remote(repair);
        return;
    }
    if (broker_id < 0 && !repair->tried_locally && (!repair->unanswered || range->is_repeated)) {
        log_repair_locally(repair->replica->log, repair->offset, on_repaired_locally, repair);
        return;
    }
    if (broker_id < 0 && repair->resume_at < range->next_offset) {
        repair->asked_remote = false;
        repair->offset = repair->resume_at;
        repair->resume_at = INT64_MAX;
        repair->asked_count = 0;
        broker_id = next_source(repair);
    }
    if (broker_id < 0) {
        give_up(repair, range->next_offset);
        return;
    }
    *MEM_PUSH(repair->asked, repair->asked_count, repair->asked_capacity) = broker_id;
    send_fetch(repair, broker_id, range);
}

/* A leader whose repair takes long hands over to an in-sync follower that reports no damage. */
static void prefer_complete_leader(struct repair *repair)
{
    struct replica *replica = repair->replica;
    int64_t now_ms = env_now_ms(replica->manager->env);
    if (replica->role != REPLICA_LEADER || replica->isr.change != ISR_STEADY ||
        now_ms < repair->handoff_due_ms) {
        return;
    }
    LOCAL_ARENA(arena);
    int32_t *ids = arena_array(&arena, (size_t)replica->isr.count, sizeof *ids);
    int32_t count = 0;
    int64_t required_end = replica->high_watermark;
    FOR_EACH_ITEM(follower, replica->followers) {
        if (!follower->is_damaged && follower->end >= required_end &&
            isr_has(replica, follower->id) && follower_is_eligible(replica, follower) &&
            follower_caught_up(replica, follower)) {
            /* An alternative to the first follower must not cost more uncommitted records. */
            required_end = count == 0 ? follower->end : required_end;
            ids[count++] = follower->id;
        }
    }
    if (count > 0) {
        replica_log_line(replica, LOGGER_WARN,
                         "%s-%d: the log is still damaged; handing leadership to a follower that "
                         "reports no damage",
                         replica->topic, replica->key.partition);
        isr_propose_handoff(replica, ids, count);
        repair->handoff_due_ms = now_ms + HANDOFF_RETRY_MS;
    }
}

/* Starts an attempt on the first damage from `offset` on, or ends the round. */
static void start_range(struct repair *repair, int64_t offset)
{
    struct log *log = repair->replica->log;
    const struct log_damage *range = NULL;
    if (repair->replica->state == REPLICA_ONLINE) {
        offset = offset > log_local_start(log) ? offset : log_local_start(log);
        range = log_damage_from(log, offset);
    }
    if (range == NULL) {
        end_round(repair);
        return;
    }
    repair->range_start = range->first_offset > offset ? range->first_offset : offset;
    repair->offset = repair->range_start;
    repair->asked_count = 0;
    repair->asked_remote = false;
    repair->resume_at = INT64_MAX;
    repair->unanswered = false;
    repair->copy_source = -1;
    repair->has_outdated_source = false;
    repair->is_stored_elsewhere = false;
    repair->source_start_offset = -1;
    prefer_complete_leader(repair);
    repair->reasons.text[0] = '\0';
    repair->tried_locally = false;
    if (range->is_repeated || log_damage_has_unknown_epoch(log, repair->offset)) {
        ask_next_source(repair);
    } else {
        log_repair_locally(log, repair->offset, on_repaired_locally, repair);
    }
}

void repair_start(struct replica *replica)
{
    if (replica->repair == NULL) {
        replica->repair = mem_zalloc(sizeof *replica->repair);
        replica->repair->replica = replica;
        replica->repair->timer.fire = on_timer;
        list_init(&replica->repair->node);
        replica->repair->handoff_due_ms = env_now_ms(replica->manager->env) + HANDOFF_MS;
    }
    struct repair *repair = replica->repair;
    repair->repeat = true;
    repair->unanswered_since_ms = -1;
    if (!repair->active && list_empty(&repair->node)) {
        env_timer_after(replica->manager->env, &repair->timer, 0);
    }
}

void repair_stop(struct replica *replica)
{
    struct repair *repair = replica->repair;
    /* Otherwise the log is about to call on_repaired, which ends the round. */
    if (repair != NULL &&
        (!repair->active || repair->fetching || env_timer_armed(&repair->timer))) {
        repair_free(replica);
    }
}

void repair_free(struct replica *replica)
{
    struct repair *repair = replica->repair;
    if (repair == NULL) {
        return;
    }
    if (repair->fetching) {
        rpc_cancel(&repair->call);
    }
    leave_round(repair);
    env_timer_cancel(replica->manager->env, &repair->timer);
    mem_free(repair->asked);
    mem_free(repair);
    replica->repair = NULL;
    replica->is_repair_by_copy = false;
}
