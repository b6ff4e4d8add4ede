/* Handles Fetch requests, with long polling, size limits and zero-copy reads.
 *
 * Happy path: the handler makes a pass over the partitions that may have changed, and finds a range
 * of whole record batches for each fetch offset. It responds once min_bytes is available or a
 * partition needs an immediate response. Otherwise the request waits for up to max_wait_ms, and
 * each change to a partition triggers another pass. If the file position of an offset is not
 * cached, the pass pauses while a worker thread finds it. It never pauses for remote storage: such
 * a partition has no records until its download ends, which triggers another pass.
 *
 * A follower's pipelined session has several requests at once. Only the oldest makes passes and can
 * respond, but each pass first applies the offsets of one more request, so that the follower's
 * acknowledgements do not wait for a response.
 *
 * Failure modes: a partition error causes an immediate response, unless a consumer fetches a
 * partition that was already unknown. If the client disconnects, the timer and the read are
 * cancelled, and the next request in the fetch session checks the remaining partitions. A
 * pipelined session ends instead, because responses may have been lost. */
#include "broker/api/fetch/fetch.h"

#include "broker/api/handlers.h"
#include "broker/api/long_poll.h"
#include "broker/api/throttling.h"
#include "broker/config/broker_config.h"
#include "broker/log/cleaner/removal.h"
#include "broker/log/dir/dir_account.h"
#include "broker/log/read/range_check.h"
#include "broker/log/state/batch_cache.h"
#include "broker/memory/budget.h"
#include "broker/replica/partition/read.h"
#include "common/base/config.h"
#include "common/base/cpu_cache.h"
#include "common/wire/kafka_error.h"

/* Sending records with zero-copy keeps their segment file open and takes several system calls.
 * Small reads are therefore copied instead: up to COPY_MAX_BYTES per read and COPIED_MAX_BYTES per
 * response. */
enum { COPY_MAX_BYTES = BATCH_CACHE_READ_MAX_BYTES, COPIED_MAX_BYTES = 4 << 20 };

/* Under TLS, records that a job has checked stay in memory while responses use less than this part
 * of their limits. Slow clients then get file ranges long before they would be delayed or closed.
 * Beyond CHECKED_MAX_BYTES, buffers are not reused, and new pages cost more than a second read. */
enum { CHECKED_LIMIT_DIVISOR = 4, CHECKED_MAX_BYTES = 64 << 20 };

/* Kafka's replica id for tools that compare replicas. They see the log as a follower does. */
enum { DEBUGGING_REPLICA_ID = -2 };

struct fetch {
    struct long_poll poll;
    struct fetch_set *set;
    bool incremental;    /* The response includes only the partitions that changed. */
    struct list touched; /* The partitions checked for this request. */
    int32_t quota_bytes; /* The record bytes that the client's quota allows; may be 0. */
    int32_t max_wait_ms;
    struct list queued;    /* Entry in set->queued. */
    struct list unapplied; /* Entry in set->unapplied. */
    int64_t sequence;      /* The value of set->last_sequence after this request's arrival. */
    bool is_session_full;  /* The session could not keep the partitions of a request. */
    /* The state of the current pass over the partitions. */
    struct list todo;   /* Partitions that have not been checked yet. */
    struct list served; /* Partitions that have records or an error to send. */
    struct fetch_part *current;
    int64_t entries_left; /* How many more changed partitions this pass may find. */
    int64_t bytes;
    /* The number of record bytes that were copied into memory instead of being sent from files. */
    int64_t copied;
    /* The larger copies of log_read.keep_checked, and the limit of such a read in progress. */
    struct memory_charge checked;
    /* The number of bytes that count toward the request's min_bytes. A partition with more data
     * than its size limit allows counts as the full limit. */
    int64_t counted_bytes;
    bool behind;     /* True if some partition has more records in a later log segment. */
    int32_t unknown; /* The number of requested partitions that do not exist. */
    /* Respond once all partitions have been checked, even if min_bytes is not reached. */
    bool urgent;
    bool awaits_remote; /* Some partition's records are being downloaded. */
    bool remote_wait_expired;
    struct env_timer remote_timer;
    struct replica_read read;
    struct log *log; /* The log that `read` refers to. */
    int64_t read_started_ms;
    bool reading;
};

static void drop_range(struct fetch_part *part)
{
    env_file_unref(part->result->range.file);
    buf_unref(part->result->range.bytes);
    part->result->range = (struct api_range){0};
}

struct request *fetch_part_request(const struct fetch_part *part)
{
    ASSERT(part->set->fetch != NULL);
    return part->set->fetch->poll.request;
}

static void drop_results(struct fetch *fetch, bool has_responded)
{
    LIST_DRAIN(part, &fetch->touched, struct fetch_part, touched) {
        if (!has_responded && fetch_part_changed(part)) {
            fetch_part_queue(part);
        }
        drop_range(part);
        MEM_FREE_AND_NULL(part->result);
    }
}

/* Cleans up after a Fetch request has finished or been cancelled. For fairness, partitions that
 * returned records move to the back of the read order for the fetch session's next request. */
static void detach(struct fetch *fetch, bool has_responded)
{
    struct fetch_set *set = fetch->set;
    ASSERT(set->fetch == fetch);
    if (fetch->current != NULL && list_empty(&fetch->current->due)) {
        list_push(&fetch->todo, &fetch->current->due);
    }
    list_splice(&fetch->todo, &set->due);
    list_splice(&set->due, &fetch->todo);
    list_splice(&set->due, &fetch->served);
    drop_results(fetch, has_responded);
    memory_charge_release(&fetch->checked);
    set->fetch = NULL;
    set->poll = NULL;
    long_poll_stop(&fetch->poll);
    env_timer_cancel(fetch->poll.request->api->env, &fetch->remote_timer);
    if (fetch->reading) {
        log_read_cancel(&fetch->read.log);
    }
}

static void begin_pass(struct long_poll *poll);
static void continue_pass(struct long_poll *poll);

/* Every acknowledgement is a request, so a follower must always be able to send another one. */
static bool has_too_many_waiting(const struct fetch *fetch)
{
    return fetch->set->last_sequence - fetch->sequence >= REPLICA_FETCHES_WAITING_MAX;
}

/* Makes the request the one that responds next. It has no pass yet. */
static void attach(struct fetch *fetch)
{
    static const struct long_poll_ops ops = {"Fetch", begin_pass, continue_pass};
    struct request *request = fetch->poll.request;
    struct fetch_set *set = fetch->set;
    ASSERT(set->fetch == NULL);
    set->fetch = fetch;
    set->poll = &fetch->poll;
    const struct fetch_request *body = request->body;
    set->window.limit_bytes = MAX(body->max_bytes, 1);
    set->window.partition_max_responses = body->partition_max_responses;
    /* A request without partitions, such as one that closes a session, does not wait. */
    bool has_partitions = fetch_set_count(set) > 0 || set->is_pipelined;
    bool has_backlog = fetch_follower_queue_rechecks(request, set);
    long_poll_init(&fetch->poll, request, &ops,
                   has_partitions && !has_backlog && fetch->quota_bytes > 0 ? fetch->max_wait_ms
                                                                            : 0);
}

static void attach_next(struct fetch_set *set)
{
    if (list_empty(&set->queued)) {
        return;
    }
    struct fetch *next = CONTAINER_OF(list_pop(&set->queued), struct fetch, queued);
    attach(next);
    if (!list_empty(&set->due) || !list_empty(&set->unapplied) || next->poll.wait_expired ||
        has_too_many_waiting(next)) {
        long_poll_wake(&next->poll);
    }
}

static void end_waits(struct request *request)
{
    struct fetch_set *set = ((struct fetch *)request->state)->set;
    LIST_FOREACH_ENTRY(fetch, &set->queued, struct fetch, queued) {
        fetch->max_wait_ms = 0;
    }
    long_poll_expire(&set->fetch->poll);
}

static void cancel_pipelined(struct request *request)
{
    struct fetch *fetch = request->state;
    struct fetch_set *set = fetch->set;
    list_remove(&fetch->queued);
    list_remove(&fetch->unapplied);
    if (set == NULL) {
        return; /* fetch_abort() has closed the connection with an earlier response. */
    }
    if (set->fetch == fetch) {
        detach(fetch, false);
    }
    fetch_session_end(request->api->fetch_sessions, set->session);
}

static void on_cancel(struct request *request)
{
    struct fetch *fetch = request->state;
    struct fetch_set *set = fetch->set;
    detach(fetch, false);
    if (set->session == NULL) {
        fetch_sessionless_free(set);
    } else if (!fetch->incremental) { /* The client never learns its id. */
        fetch_session_end(request->api->fetch_sessions, set->session);
    }
}

static void respond_error(struct request *request, enum kafka_error error)
{
    struct fetch_response *response = api_response(request);
    response->error_code = request->last_error = error;
    request_respond(request, response);
}

void fetch_abort(struct fetch_set *set, enum kafka_error error)
{
    ASSERT(set->session != NULL);
    struct list aborted;
    list_init(&aborted);
    if (set->fetch != NULL) {
        list_push(&aborted, &set->fetch->queued);
        detach(set->fetch, false);
    }
    list_splice(&aborted, &set->queued);
    LIST_FOREACH_ENTRY(fetch, &aborted, struct fetch, queued) {
        list_remove(&fetch->unapplied);
        fetch->set = NULL;
    }
    LIST_DRAIN(fetch, &aborted, struct fetch, queued) {
        respond_error(fetch->poll.request, error);
    }
}

static void respond(struct fetch *fetch)
{
    struct request *request = fetch->poll.request;
    struct fetch_set *set = fetch->set;
    ASSERT(!fetch->reading && list_empty(&fetch->todo));
    throttling_charge(request, QUOTA_FETCH, (double)fetch->bytes);
    struct fetch_response *response = fetch_response_build(
        request, set, fetch->incremental ? &fetch->touched : NULL, fetch->urgent);
    if (set->is_pipelined) {
        ASSERT(set->applied_sequence >= fetch->sequence);
        response->later_requests = (int32_t)(set->applied_sequence - fetch->sequence);
        response->waited_ms =
            (int32_t)MIN(env_now_ms(request->api->env) - request->arrived_ms, INT32_MAX);
    }
    detach(fetch, true);
    attach_next(set);
    /* A client must not make the broker keep partitions that are unknown or denied. */
    bool has_errors = fetch->urgent || fetch->unknown > 0;
    bool is_kept = set->session != NULL || (!has_errors && fetch_sessionless_keep(request, set));
    request_respond(request, response); /* This may free the connection, and a set that it keeps. */
    if (!is_kept) {
        fetch_sessionless_free(set);
    }
}

void fetch_respond_now(struct fetch_part *part)
{
    part->set->fetch->urgent = true;
}

void fetch_respond_within(struct fetch_part *part, int32_t delay_ms)
{
    long_poll_shorten(&part->set->fetch->poll, delay_ms);
}

void fetch_error(struct fetch_part *part, enum kafka_error error)
{
    part->result->out.error_code = error;
    part->result->out.high_watermark = -1;
    part->result->out.last_stable_offset = -1;
    part->result->out.log_start_offset = -1;
    part->needs_recheck = true;
    fetch_respond_now(part);
}

static const struct image_topic *topic_of(const struct fetch_part *part)
{
    const struct image *image = fetch_part_request(part)->api->image;
    if (part->set->by_id) {
        struct uuid id = fetch_part_topic_id(part);
        return image_topic_by_id(image, &id);
    }
    return api_topic(image, fetch_part_topic_name(part), NULL);
}

/* Authorizes every check of a partition, so that a fetch session or a delayed request cannot
 * outlast a revoked permission. `topic` is NULL if it does not exist. */
static bool is_authorized(const struct fetch_part *part, const struct image_topic *topic)
{
    const struct request *request = fetch_part_request(part);
    if (fetch_replica_id(request) >= 0 || fetch_is_repair(request)) {
        return api_authorize(request, ACL_CLUSTER_ACTION, ACL_CLUSTER, ACL_CLUSTER_NAME) ==
               KAFKA_NONE;
    }
    if (topic == NULL && part->set->by_id) {
        return true; /* The partition fails with UNKNOWN_TOPIC_ID. */
    }
    struct wire_str name = topic != NULL ? wire_str(topic->name) : fetch_part_topic_name(part);
    return api_authorize(request, ACL_READ, ACL_TOPIC, name) == KAFKA_NONE;
}

/* Checks a partition and fills in its result. Returns its replica if there may be records to
 * read, otherwise NULL. */
static struct replica *check_partition(struct fetch *fetch, struct fetch_part *part)
{
    struct request *request = fetch->poll.request;
    enum kafka_error error = KAFKA_NONE;
    bool existed = list_empty(&part->touched) ? part->sent_high_watermark >= 0
                                              : part->result->out.error_code == KAFKA_NONE;
    if (list_empty(&part->touched)) {
        list_push(&fetch->touched, &part->touched);
        part->result = mem_zalloc(sizeof *part->result);
    }
    fetch_sessions_count_check(request->api->fetch_sessions);
    part->needs_recheck = false;
    part->changed = false;
    fetch_response_init_entry(&part->result->out, part->requested.partition,
                              fetch_reads_committed(request));
    /* Look up the topic on every check, because the metadata may have changed. */
    const struct image_topic *topic = topic_of(part);
    part->topic_id = topic != NULL ? topic->id : uuid_zero();
    struct replica *replica =
        api_replica(request, topic, part->set->by_id, part->requested.partition, &error);
    if (error == KAFKA_UNKNOWN_TOPIC_ID && part->topic_was_known) {
        error = KAFKA_UNKNOWN_TOPIC_OR_PARTITION; /* Kafka keeps the name of a deleted topic. */
    }
    part->topic_was_known = part->topic_was_known || topic != NULL;
    replica_watch_cancel(&part->watch);
    if (!is_authorized(part, topic)) {
        fetch_error(part, KAFKA_TOPIC_AUTHORIZATION_FAILED);
        return NULL;
    }
    if (replica == NULL) {
        bool urgent = fetch->urgent;
        fetch_error(part, error);
        if (error != KAFKA_NOT_LEADER_OR_FOLLOWER && !existed && fetch_replica_id(request) < 0) {
            /* A partition error normally ends the long poll. Keep waiting for an unknown partition,
             * because some consumers would otherwise fetch a deleted topic in a tight loop. */
            fetch->unknown++;
            fetch->urgent = urgent;
        }
        return NULL;
    }
    /* Subscribe to changes of the replica now, because it can change while other partitions are
     * being read. */
    replica_watch(replica, &part->watch);
    part->replica = replica;
    bool more = fetch_replica_id(request) >= 0 ? fetch_check_follower(part, replica)
                : fetch_is_repair(request)     ? fetch_check_repair(part, replica)
                                               : fetch_check_consumer(part, replica);
    return more ? replica : NULL;
}

static void add_aborted(void *ctx, int64_t producer_id, int64_t first_offset)
{
    __typeof__(&((struct fetch_result *)0)->out.aborted_transactions) list = ctx;
    __typeof__(&list->items[0]) out = &list->items[list->count++];
    out->producer_id = producer_id;
    out->first_offset = first_offset;
}

/* Lists the aborted transactions in the range, whose records a read_committed consumer skips. */
static void list_aborted_transactions(struct fetch_part *part, const struct fetch *fetch)
{
    struct request *request = fetch_part_request(part);
    int64_t from = part->requested.fetch_offset;
    if (fetch->read.needs_aborted) {
        API_ARRAY(request, part->result->out.aborted_transactions,
                  replica_read_each_aborted(&fetch->read, fetch->log, from, NULL, NULL));
        part->result->out.aborted_transactions.count = 0;
        (void)replica_read_each_aborted(&fetch->read, fetch->log, from, add_aborted,
                                        &part->result->out.aborted_transactions);
    }
}

/* A client waits for a repair as for new records. Without an intact copy it gets CORRUPT_MESSAGE,
 * as it does from Kafka for a batch that Kafka notices to be invalid. */
static void apply_damage(const struct fetch *fetch, struct fetch_part *part)
{
    const struct log_read *read = &fetch->read.log;
    if (fetch_is_repair(fetch->poll.request) && read->damage_end_offset >= 0) {
        fetch_error(part, KAFKA_CORRUPT_MESSAGE);
    } else if (read->error != ERR_BUSY) {
        fetch_error(part,
                    read->error == ERR_CORRUPT ? KAFKA_CORRUPT_MESSAGE : KAFKA_KAFKA_STORAGE_ERROR);
    }
    if (read->damage_end_offset >= 0 &&
        (fetch_is_repair(fetch->poll.request) || fetch_replica_id(fetch->poll.request) >= 0)) {
        part->result->out.damage_end_offset = read->damage_end_offset;
    }
}

/* The reader has logged the cause. A follower refers the consumer to the leader, which may have
 * replaced the segment since the follower last read the metadata. */
static enum kafka_error remote_read_error(const struct replica *replica, enum err error)
{
    if (error == ERR_IO && replica_check(replica, -1, true) != KAFKA_NONE) {
        return KAFKA_NOT_LEADER_OR_FOLLOWER;
    }
    return error == ERR_CORRUPT ? KAFKA_CORRUPT_MESSAGE : KAFKA_UNKNOWN_SERVER_ERROR;
}

/* A new replica needs to know whether the rest of the log fits on its disk. */
static int64_t uncopied_bytes(const struct fetch *fetch)
{
    const struct log_read *read = &fetch->read.log;
    bool is_behind = read->size > 0 && read->next_offset < read->limit_offset;
    return is_behind && fetch_replica_id(fetch->poll.request) >= 0
               ? dir_account_bytes_from(fetch->log, read->next_offset)
               : 0;
}

static bool may_keep_checked(const struct request *request, int64_t bytes)
{
    if (!request->context.uses_tls) {
        return false;
    }
    struct memory_usage usage = memory_budget_usage(request->api->env, MEMORY_RESPONSES);
    int64_t own_bytes = memory_account_bytes(request->context.account, MEMORY_RESPONSES) +
                        memory_account_bytes(request->context.account, MEMORY_DELAYED_REQUESTS);
    int64_t delayed_bytes = memory_budget_usage(request->api->env, MEMORY_DELAYED_REQUESTS).bytes;
    return own_bytes + bytes <= usage.share_bytes / CHECKED_LIMIT_DIVISOR &&
           usage.bytes + delayed_bytes + bytes <= usage.limit_bytes / CHECKED_LIMIT_DIVISOR &&
           usage.bytes + bytes <= CHECKED_MAX_BYTES;
}

static void charge_checked(struct fetch *fetch, int64_t change_bytes)
{
    memory_charge_set(&fetch->checked, fetch->poll.request->context.account, MEMORY_RESPONSES,
                      fetch->checked.bytes + change_bytes);
}

static void count_copy(struct fetch *fetch)
{
    const struct log_read *read = &fetch->read.log;
    int64_t bytes = read->bytes != NULL && !fetch->read.is_remote ? read->size : 0;
    if (read->keep_checked && bytes > read->copy_max_bytes) {
        charge_checked(fetch, bytes);
    } else {
        fetch->copied += bytes;
    }
}

static void apply_read_result(struct fetch *fetch)
{
    struct fetch_part *part = fetch->current;
    struct log_read *read = &fetch->read.log;
    if (read->error == ERR_NONE) {
        ASSERT((read->size > 0) == (read->file != NULL || read->bytes != NULL));
        part->result->range = (struct api_range){read->file, read->bytes, read->at, read->size,
                                                 log_read_validation(read, fetch->read_started_ms)};
        part->result->record_count = read->next_offset - part->progress.next_offset;
        fetch->bytes += read->size;
        count_copy(fetch);
        bool hit_limit = fetch->bytes > 0 && read->next_offset < read->limit_offset &&
                         read->size < read->max_bytes;
        fetch->counted_bytes += hit_limit ? read->max_bytes : read->size;
        fetch->behind |= fetch->bytes > 0 && read->more_segments;
        list_aborted_transactions(part, fetch);
        part->result->out.remaining_bytes = uncopied_bytes(fetch);
        if (part->result->out.clean_offset > 0) { /* A compaction may have run during the read. */
            part->result->out.removed_offset = log_removed_offset(fetch->log);
        }
        return;
    }
    if (read->error == ERR_OUT_OF_RANGE) {
        fetch_error(part, KAFKA_OFFSET_OUT_OF_RANGE);
    } else if (fetch->read.is_remote && read->error == ERR_BUSY) {
        fetch->awaits_remote = true;
    } else if (fetch->read.is_remote && read->error != ERR_CANCELLED) {
        fetch_error(part, remote_read_error(part->replica, read->error));
    } else if (read->damage_end_offset >= 0 || read->error == ERR_BUSY) {
        apply_damage(fetch, part);
    } else if (read->error == ERR_CANCELLED) {
        /* The log was deleted or truncated during the read, so make the client retry. */
        fetch_error(part, KAFKA_NOT_LEADER_OR_FOLLOWER);
    } else {
        env_warn(fetch->poll.request->api->env, "cannot read records for a Fetch request: %s (%s)",
                 read->text.text, err_name(read->error));
        fetch_error(part, KAFKA_KAFKA_STORAGE_ERROR);
    }
}

/* Decides what happens next to the partition that was just read. With records or an error, it is
 * queued for the response. Otherwise it is queued to be read again, unless it is idle. */
static void requeue_current(struct fetch *fetch, bool more)
{
    struct fetch_part *part = fetch->current;
    fetch->current = NULL;
    fetch->entries_left -= fetch_part_changed(part);
    list_remove(&part->due);
    /* An error recurs, so it could otherwise use up the entries of every response. */
    if (part->result->range.size > 0 || part->result->out.error_code != KAFKA_NONE) {
        list_push(&fetch->served, &part->due);
    } else if (more || part->needs_recheck || part->changed) {
        list_push(&part->set->due, &part->due);
    }
}

static void on_read(struct replica_read *read)
{
    struct fetch *fetch = CONTAINER_OF(read, struct fetch, read);
    fetch->reading = false;
    if (read->log.keep_checked) {
        charge_checked(fetch, -(int64_t)read->log.max_bytes);
    }
    apply_read_result(fetch);
    requeue_current(fetch, true);
    long_poll_resume(&fetch->poll);
}

/* Starts reading a partition. Returns true if the read completed synchronously. */
static bool start_read(struct fetch *fetch, struct fetch_part *part, struct replica *replica,
                       int64_t left)
{
    struct request *request = fetch->poll.request;
    struct log_read *read = &fetch->read.log;
    memset(read, 0, offsetof(struct log_read, text) + 1); /* Most of the struct is this text. */
    read->offset = part->progress.next_offset;
    read->limit_offset = part->result->limit_offset;
    int64_t wanted = MIN(part->requested.partition_max_bytes, left);
    read->max_bytes = wanted > 0 ? (uint32_t)wanted : 0;
    /* The first batch may exceed the size limits (KIP-74). */
    read->min_one_batch = fetch->bytes == 0;
    int64_t copies = COPIED_MAX_BYTES - fetch->copied;
    read->copy_max_bytes = copies > COPY_MAX_BYTES ? COPY_MAX_BYTES
                           : copies > 0            ? (uint32_t)copies
                                                   : 1;
    if (fetch->poll.request->local != NULL) {
        read->want_bytes = true; /* There is no connection to send a file range to. */
        read->copy_max_bytes = 0;
    }
    /* A request that waits for a lot of data discards the results of many passes. */
    const struct fetch_request *body = request->body;
    read->skip_batch_cache = body->min_bytes > COPY_MAX_BYTES && !fetch->poll.wait_expired;
    int32_t replica_id = fetch_replica_id(request);
    read->for_consumer = replica_id < 0 && replica_id != DEBUGGING_REPLICA_ID;
    read->recheck = part->result->follower.repeated;
    read->keep_checked = may_keep_checked(request, read->max_bytes);
    fetch->log = replica_log(replica);
    fetch->read_started_ms = env_now_ms(request->api->env);
    if (replica_read(replica, &fetch->read)) {
        return true;
    }
    if (read->keep_checked) {
        charge_checked(fetch, read->max_bytes);
    }
    fetch->reading = true;
    return false;
}

static void wait_for_more(struct fetch *fetch)
{
    LIST_FOREACH(node, &fetch->served) {
        drop_range(CONTAINER_OF(node, struct fetch_part, due));
    }
    list_splice(&fetch->set->due, &fetch->served);
    memory_charge_release(&fetch->checked);
    long_poll_wait(&fetch->poll);
}

/* Returns the size limit of the Fetch response: the request's max_bytes, capped by the broker's
 * fetch.max.bytes and the client's quota. The limit is at least 1, so that an empty response never
 * counts as full. */
static int64_t byte_limit(const struct fetch *fetch)
{
    int64_t wanted = ((const struct fetch_request *)fetch->poll.request->body)->max_bytes;
    int64_t limit = fetch->poll.request->api->fetch_max_bytes;
    wanted = wanted < fetch->quota_bytes ? wanted : fetch->quota_bytes;
    return wanted < 1 ? 1 : wanted < limit ? wanted : limit;
}

/* Returns true if the Fetch request has enough data to respond. That is the case once min_bytes is
 * reached, or if a partition has more records in a later segment. A read stops at the end of a
 * segment, so waiting would not enlarge it. */
static bool has_enough(const struct fetch *fetch)
{
    const struct fetch_request *body = fetch->poll.request->body;
    int64_t limit = byte_limit(fetch);
    return fetch->behind ||
           fetch->counted_bytes >= (body->min_bytes < limit ? body->min_bytes : limit);
}

static void on_remote_timeout(struct env_timer *timer)
{
    struct fetch *fetch = CONTAINER_OF(timer, struct fetch, remote_timer);
    fetch->remote_wait_expired = true;
    long_poll_expire(&fetch->poll);
}

/* As in Kafka, a request waits for remote storage for remote.fetch.max.wait.ms, whether its own
 * wait is shorter or longer. Unlike in Kafka, it does not if it has other records to return. */
static bool waits_for_remote(struct fetch *fetch)
{
    const struct request *request = fetch->poll.request;
    if (!fetch->awaits_remote || fetch->remote_wait_expired || fetch->urgent) {
        return false;
    }
    int64_t until_ms = request->arrived_ms +
                       settings_int(request->api->settings->values, "remote.fetch.max.wait.ms");
    fetch->remote_timer.fire = on_remote_timeout;
    env_timer_set(request->api->env, &fetch->remote_timer,
                  until_ms < request->session_end_ms ? until_ms : request->session_end_ms);
    return fetch->bytes == 0;
}

static void end_pass(struct fetch *fetch)
{
    bool all_unknown = !fetch->incremental && fetch->unknown == fetch_set_count(fetch->set);
    if (waits_for_remote(fetch) ||
        (!fetch->urgent && !fetch->poll.wait_expired && !all_unknown && !has_enough(fetch))) {
        wait_for_more(fetch);
    } else if (fetch->bytes > 0 && fetch->quota_bytes != INT32_MAX &&
               throttling_fetch_allowance(fetch->poll.request) == 0) {
        /* Other connections have used up the quota meanwhile. The next pass reads no records. */
        fetch->quota_bytes = 0;
        long_poll_expire(&fetch->poll);
        wait_for_more(fetch);
    } else {
        respond(fetch);
    }
}

/* Returns the number of bytes that can still be added to the response. */
static int64_t remaining_bytes(const struct fetch *fetch)
{
    if (fetch->poll.late && has_enough(fetch)) {
        return 0; /* max_wait_ms has expired, so skip the remaining disk reads. */
    }
    return byte_limit(fetch) - fetch->bytes;
}

/* Checks and reads one partition. Returns false if on_read() will continue the pass. */
static bool visit_partition(struct fetch *fetch, struct fetch_part *part)
{
    struct fetch_set *set = fetch->set;
    if (fetch_progress_is_paused(&part->progress)) {
        return true;
    }
    int64_t room = fetch_progress_room_bytes(&part->progress, &set->window) - fetch->bytes;
    /* Every append starts a pass, which must not check all the backlog of a slow follower. */
    if (part->awaits_window && room <= 0) {
        list_push(&set->due, &part->due);
        return true;
    }
    fetch->current = part;
    struct replica *replica = check_partition(fetch, part);
    part->awaits_window = set->is_pipelined && replica != NULL && room <= 0 && !part->changed;
    int64_t left = remaining_bytes(fetch);
    if (replica != NULL && fetch->quota_bytes > 0 && room > 0 && (left > 0 || fetch->bytes == 0)) {
        if (!start_read(fetch, part, replica, MIN(left, room))) {
            return false;
        }
        apply_read_result(fetch);
    }
    requeue_current(fetch, replica != NULL);
    return true;
}

static void continue_pass(struct long_poll *poll)
{
    struct fetch *fetch = CONTAINER_OF(poll, struct fetch, poll);
    ASSERT(!fetch->reading);
    if (fetch->is_session_full) {
        fetch_session_end(poll->request->api->fetch_sessions, fetch->set->session);
        return;
    }
    int checks = 0;
    /* Each slice of a metadata change queues partitions, and a follower's pass must outpace it. */
    int64_t min_checks =
        fetch->set->pulse != NULL ? replicas_fetch_slice(poll->request->api->replicas) : 0;
    while (!list_empty(&fetch->todo)) {
        if (fetch->entries_left == 0) { /* The next request checks the remaining partitions. */
            list_splice(&fetch->set->due, &fetch->todo);
            fetch->urgent = true;
            break;
        }
        if (++checks > min_checks && long_poll_yields(poll, checks)) {
            return;
        }
        if (!visit_partition(fetch, CONTAINER_OF(list_pop(&fetch->todo), struct fetch_part, due))) {
            return;
        }
    }
    end_pass(fetch);
}

/* Applies the oldest request whose partitions are not in the pipelined session yet. */
static void apply_next_request(struct fetch *fetch)
{
    struct fetch_set *set = fetch->set;
    const struct fetch *next = CONTAINER_OF(list_pop(&set->unapplied), struct fetch, unapplied);
    ASSERT(next->sequence == set->applied_sequence + 1);
    drop_results(fetch, false);
    set->applied_sequence = next->sequence;
    fetch->is_session_full = !fetch_session_apply(set->session, next->poll.request);
    fetch->urgent |= next->max_wait_ms <= 0;
    if (!list_empty(&set->unapplied)) {
        long_poll_wake(&fetch->poll);
    }
}

/* A delayed fetch usually responds after its next pass, and then visits each checked partition. */
static void load_checked_partitions(struct fetch *fetch)
{
    enum { PARTS_MAX = 16 };
    int count = 0;
    LIST_FOREACH_ENTRY(part, &fetch->touched, struct fetch_part, touched) {
        cpu_cache_load(part, sizeof *part);
        cpu_cache_load(part->result, sizeof *part->result);
        if (++count == PARTS_MAX) {
            break;
        }
    }
}

static void begin_pass(struct long_poll *poll)
{
    struct fetch *fetch = CONTAINER_OF(poll, struct fetch, poll);
    ASSERT(list_empty(&fetch->todo) && list_empty(&fetch->served));
    cpu_cache_load(fetch, offsetof(struct fetch, read.log.text));
    load_checked_partitions(fetch);
    fetch_set_prefetch(fetch->set, offsetof(struct fetch_part, result));
    fetch->urgent = has_too_many_waiting(fetch);
    if (!list_empty(&fetch->set->unapplied)) {
        apply_next_request(fetch);
    }
    list_splice(&fetch->todo, &fetch->set->due);
    /* A follower applies a response in one turn. */
    fetch->entries_left = fetch->incremental && fetch->set->pulse != NULL
                              ? replicas_fetch_slice(poll->request->api->replicas)
                              : INT64_MAX;
    fetch->bytes = 0;
    fetch->copied = 0;
    fetch->counted_bytes = 0;
    fetch->unknown = 0;
    fetch->behind = false;
    fetch->awaits_remote = false;
}

/* The state of a request is many times its size. Followers are exempt, because they cannot send
 * smaller requests. */
static bool exceeds_memory(const struct request *request)
{
    int64_t bytes = fetch_set_bytes_for(request->body, request->header.api_version >= 13);
    return bytes > memory_budget_usage(request->api->env, MEMORY_DELAYED_REQUESTS).limit_bytes &&
           !(fetch_replica_id(request) >= 0 &&
             api_is_allowed(request, ACL_CLUSTER_ACTION, ACL_CLUSTER, ACL_CLUSTER_NAME));
}

/* Tells the replica manager that another broker can reach this one. Returns true if the request was
 * only a probe, and has been answered. */
static bool note_contact(struct request *request)
{
    const struct fetch_request *body = request->body;
    if (fetch_replica_id(request) < 0 ||
        !api_is_allowed(request, ACL_CLUSTER_ACTION, ACL_CLUSTER, ACL_CLUSTER_NAME)) {
        return false;
    }
    replicas_note_contact(request->api->replicas, fetch_replica_id(request),
                          body->replica_state.replica_epoch, body->contact_timeout_ms);
    if (body->contact_timeout_ms <= 0) {
        return false;
    }
    struct fetch_response *response = api_response(request);
    response->accepts_probes = true;
    request_respond(request, response);
    return true;
}

static void start(struct fetch *fetch)
{
    struct request *request = fetch->poll.request;
    struct fetch_set *set = fetch->set;
    request->cancel = set->is_pipelined ? cancel_pipelined : on_cancel;
    if (set->is_pipelined && fetch->incremental) {
        request->end_wait = end_waits;
        fetch->sequence = ++set->last_sequence;
        list_push(&set->unapplied, &fetch->unapplied);
    }
    if (set->fetch == NULL) {
        attach(fetch);
        long_poll_run(&fetch->poll);
        return;
    }
    ASSERT(set->is_pipelined);
    list_push(&set->queued, &fetch->queued);
    if (set->fetch->incremental) {
        long_poll_wake(&set->fetch->poll);
    } else { /* The client cannot know the session's id before the first response. */
        fetch_session_end(request->api->fetch_sessions, set->session);
    }
}

void api_fetch(struct request *request)
{
    if (request->context.listener == API_CONTROLLER) {
        api_quorum_call(request); /* A controller listener serves only the metadata log. */
        return;
    }
    if (note_contact(request)) {
        return;
    }
    if (exceeds_memory(request)) {
        request_close_connection(request,
                                 "the Fetch request lists too many partitions for the memory of "
                                 "delayed requests; fetch fewer, or raise client.memory.max.bytes "
                                 "and queued.max.request.bytes");
        return;
    }
    const struct fetch_request *body = request->body;
    struct fetch_set *set = NULL;
    struct fetch_set *kept = fetch_sessionless_take(request); /* A session may need its memory. */
    enum kafka_error error = fetch_session_resolve(request, &set);
    if (error != KAFKA_NONE || set != NULL) {
        RELEASE_AND_NULL(fetch_sessionless_free, kept);
    }
    if (error != KAFKA_NONE) {
        respond_error(request, error);
        return;
    }
    struct fetch *fetch = arena_alloc(&request->arena, sizeof *fetch);
    fetch->poll.request = request;
    fetch->max_wait_ms = body->max_wait_ms;
    fetch->quota_bytes = throttling_fetch_allowance(request);
    fetch->read.requester =
        (struct remote_requester){request->client, request->context.account, request->client};
    fetch->read.needs_aborted = fetch_reads_committed(request);
    fetch->read.done = on_read;
    fetch->incremental = set != NULL && body->session_epoch > 0;
    fetch->set =
        set != NULL ? set : fetch_sessionless_begin(request, kept, fetch_consumer_is_still_served);
    list_init(&fetch->queued);
    list_init(&fetch->unapplied);
    list_init(&fetch->touched);
    list_init(&fetch->todo);
    list_init(&fetch->served);
    request->state = fetch;
    start(fetch);
}
