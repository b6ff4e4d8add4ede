/* Reads the log for acquisitions. The broker must know the batch boundaries before it can acquire
 * anything, and each member takes only a few hundred records. A share partition therefore reads
 * ahead into memory, so that one disk job serves many fetches.
 *
 * Read-aheads have one limit for the whole broker, and are dropped when they are not used. */
#include "broker/config/memory_plan.h"
#include "broker/share/share_internal.h"
#include "common/wire/kafka_error.h"

enum {
    READ_MIN_BYTES = 64 << 10,
    READ_FIRST_BYTES = 256 << 10,
    READ_MAX_BYTES = 1 << 20,
    READ_AHEAD_EXPIRY_MS = 2000
};

static int64_t charged_bytes(const struct read_ahead *ahead)
{
    return ahead->bytes != NULL ? (int64_t)ahead->bytes->size : 0;
}

/* Returns true if the size limit or the end of a segment ended the read. */
static bool is_partial(const struct read_ahead *ahead)
{
    return ahead->bytes != NULL && ahead->end_offset < ahead->limit_offset;
}

/* The next read is larger if this one was too short, and smaller if it was wasted. */
static void drop(struct share_partition *p, bool was_wasted)
{
    struct read_ahead *ahead = &p->ahead;
    if (was_wasted && ahead->bytes != NULL && ahead->read_bytes > READ_MIN_BYTES) {
        ahead->read_bytes /= 2;
    } else if (!was_wasted && is_partial(ahead) && ahead->read_bytes < READ_MAX_BYTES) {
        ahead->read_bytes *= 2;
    }
    p->group->shares->read_ahead_bytes -= charged_bytes(ahead);
    list_remove(&ahead->node);
    RELEASE_AND_NULL(buf_unref, ahead->bytes);
    MEM_FREE_AND_NULL(ahead->batches);
    ahead->batch_count = 0;
}

void acquire_init(struct share_partition *p)
{
    p->ahead = (struct read_ahead){.read_bytes = READ_FIRST_BYTES};
    list_init(&p->ahead.node);
}

void acquire_reset(struct share_partition *p)
{
    if (p->ahead.read != NULL) {
        log_read_cancel(&p->ahead.read->log);
        mem_free(p->ahead.read);
    }
    drop(p, true);
    acquire_init(p);
}

static void trim(struct shares *shares)
{
    int64_t max_bytes = memory_plan_value(shares->config.settings, PLANNED_SHARE_READ_AHEAD);
    int64_t expired_ms = env_now_ms(shares->env) - READ_AHEAD_EXPIRY_MS;
    LIST_FOREACH_ENTRY(p, &shares->read_aheads, struct share_partition, ahead.node) {
        bool has_expired = p->ahead.used_ms <= expired_ms;
        if (!has_expired && shares->read_ahead_bytes <= max_bytes) {
            break;
        }
        if (has_expired || !p->ahead.is_new) { /* A request waits for a new one. */
            drop(p, true);
        }
    }
    if (!list_empty(&shares->read_aheads) && !env_timer_armed(&shares->read_ahead_expiry)) {
        env_timer_after(shares->env, &shares->read_ahead_expiry, READ_AHEAD_EXPIRY_MS);
    }
}

static void on_expiry(struct env_timer *timer)
{
    trim(CONTAINER_OF(timer, struct shares, read_ahead_expiry));
}

static void mark_used(struct share_partition *p)
{
    struct shares *shares = p->group->shares;
    p->ahead.used_ms = env_now_ms(shares->env);
    list_remove(&p->ahead.node);
    list_push(&shares->read_aheads, &p->ahead.node);
}

struct aborted_txn {
    int64_t producer_id;
    int64_t first_offset;
    bool has_ended;
};

struct aborted_txns {
    struct aborted_txn *items;
    size_t count;
    size_t capacity;
};

static void add_aborted(void *ctx, int64_t producer_id, int64_t first_offset)
{
    struct aborted_txns *txns = ctx;
    *MEM_PUSH(txns->items, txns->count, txns->capacity) =
        (struct aborted_txn){producer_id, first_offset, false};
}

DEFINE_ORDER(compare_txns, struct aborted_txn, COMPARE(a->producer_id, b->producer_id),
             COMPARE(a->first_offset, b->first_offset))

/* Call this for each batch in order. `txns` is sorted. */
static bool is_aborted(struct aborted_txns *txns, const struct batch *batch)
{
    /* A mirror's marker stands for aborted records, and may cover millions of offsets. Members
     * would have to acknowledge each of them, and likewise those of a placeholder. */
    if (batch->producer_id < 0) {
        return batch->records_count == 0 || (batch->attributes & BATCH_CONTROL) != 0;
    }
    struct aborted_txn key = {batch->producer_id, batch_last_offset(batch), false};
    size_t low = BISECT(i, txns->count, compare_txns(&txns->items[i], &key) <= 0);
    if (low == 0 || txns->items[low - 1].producer_id != batch->producer_id) {
        return false;
    }
    struct aborted_txn *latest = &txns->items[low - 1];
    latest->has_ended |= (batch->attributes & BATCH_CONTROL) != 0;
    return !latest->has_ended && (batch->attributes & BATCH_TRANSACTIONAL) != 0;
}

static void index_batches(struct read_ahead *ahead, const struct replica_read *read,
                          const struct log *log)
{
    struct aborted_txns txns = {0};
    size_t capacity = 0;
    if (ahead->is_committed &&
        replica_read_each_aborted(read, log, ahead->first_offset, add_aborted, &txns) > 0) {
        qsort(txns.items, txns.count, sizeof *txns.items, compare_txns);
    }
    for (uint32_t at = 0; at < charged_bytes(ahead);) {
        struct batch batch;
        enum err error =
            batch_parse(ahead->bytes->data + at, ahead->bytes->size - at, &batch, NULL);
        ASSERT(error == ERR_NONE); /* The log has checked the copy. */
        *MEM_PUSH(ahead->batches, ahead->batch_count, capacity) =
            (struct in_flight_batch){batch.base_offset, batch_next_offset(&batch), at, batch.size,
                                     is_aborted(&txns, &batch)};
        at += batch.size;
    }
    mem_free(txns.items);
}

static void end_read(struct share_partition *p)
{
    struct shares *shares = p->group->shares;
    struct read_ahead *ahead = &p->ahead;
    struct replica_read *result = ahead->read;
    const struct log_read *read = &result->log;
    struct replica *replica = share_partition_replica(p);
    ahead->read = NULL;
    ahead->ended_ms = env_now_ms(shares->env);
    ahead->error = replica != NULL ? read->error : ERR_CANCELLED;
    if (ahead->error == ERR_NONE) {
        ASSERT(read->file == NULL);
        ahead->bytes = read->bytes;
        ahead->end_offset = read->next_offset;
        ahead->is_new = true;
        index_batches(ahead, result, replica_log(replica));
        shares->read_ahead_bytes += charged_bytes(ahead);
        shares->read_ahead_expiry.fire = on_expiry;
        mark_used(p);
        trim(shares);
    } else if (read->error == ERR_NONE) {
        buf_unref(read->bytes);
    } else if (read->error == ERR_IO && read->damage_end_offset < 0 && !result->is_remote) {
        env_warn(shares->env, "cannot read records for a ShareFetch request: %s", read->text.text);
    }
    mem_free(result);
}

static void on_read(struct replica_read *read)
{
    struct share_partition *p = read->log.ctx;
    end_read(p);
    for (struct share_waiter *waiter; (waiter = share_waiters_pop_reader(&p->waiters)) != NULL;) {
        (void)share_session_wake(share_part_of(waiter));
    }
    share_partition_schedule(p);
}

static int64_t limit_offset_of(struct share_partition *p, const struct replica *replica)
{
    int64_t high_watermark = replica_high_watermark(replica);
    return share_group_settings(p->group)->read_committed
               ? log_last_stable_offset(replica_log(replica), high_watermark)
               : high_watermark;
}

static void start_read(struct share_partition *p, struct replica *replica, int64_t offset)
{
    struct read_ahead *ahead = &p->ahead;
    drop(p, offset < ahead->first_offset);
    ahead->first_offset = offset;
    ahead->limit_offset = limit_offset_of(p, replica);
    ahead->is_committed = share_group_settings(p->group)->read_committed;
    ahead->read = mem_alloc(sizeof *ahead->read);
    *ahead->read = (struct replica_read){.log = {.offset = offset,
                                                 .limit_offset = ahead->limit_offset,
                                                 .max_bytes = ahead->read_bytes,
                                                 .min_one_batch = true,
                                                 .want_bytes = true,
                                                 .copy_max_bytes = ahead->read_bytes,
                                                 .for_consumer = true,
                                                 .ctx = p},
                                         .requester = {p->group, p->charge.account, NULL},
                                         .needs_aborted = ahead->is_committed,
                                         .done = on_read};
    if (replica_read(replica, ahead->read)) {
        end_read(p);
    }
}

/* Returns the index of the first batch that ends above `offset`. */
static size_t batch_index(const struct read_ahead *ahead, int64_t offset)
{
    return BISECT(i, ahead->batch_count, ahead->batches[i].end_offset <= offset);
}

static int64_t bytes_from(const struct read_ahead *ahead, int64_t offset)
{
    size_t i = batch_index(ahead, offset);
    return i < ahead->batch_count ? charged_bytes(ahead) - ahead->batches[i].position : 0;
}

/* Returns true if another read would not give the fetch more records. */
static bool suffices(struct share_partition *p, const struct replica *replica, int64_t offset,
                     const struct in_flight_limits *limits)
{
    const struct read_ahead *ahead = &p->ahead;
    if (list_empty(&ahead->node) ||
        ahead->is_committed != share_group_settings(p->group)->read_committed) {
        return false;
    }
    int64_t limit_offset = limit_offset_of(p, replica);
    if (offset == ahead->first_offset && (ahead->is_new || ahead->limit_offset == limit_offset)) {
        return true;
    }
    return offset >= ahead->first_offset && offset < ahead->end_offset &&
           (ahead->end_offset >= limit_offset ||
            ahead->end_offset - p->records.end_offset >= limits->max_records ||
            (is_partial(ahead) && offset < p->records.end_offset) ||
            bytes_from(ahead, offset) >= limits->max_bytes);
}

/* Returns the size of the batches that hold acquired records, and appends them to `out` unless that
 * is NULL. */
static size_t copy_batches(const struct read_ahead *ahead, const struct in_flight_ranges *acquired,
                           struct buf *out)
{
    size_t size = 0;
    size_t i = batch_index(ahead, acquired->items[0].first_offset);
    for (size_t k = 0; k < acquired->count; k++) {
        for (; i < ahead->batch_count &&
               ahead->batches[i].first_offset < acquired->items[k].end_offset;
             i++) {
            const struct in_flight_batch *batch = &ahead->batches[i];
            if (batch->end_offset <= acquired->items[k].first_offset) {
                continue;
            }
            if (out != NULL) {
                memcpy(out->data + size, ahead->bytes->data + batch->position, batch->size);
            }
            size += batch->size;
        }
    }
    return size;
}

/* A small part of the read-ahead is copied, so that a slow client cannot keep much more memory than
 * it is charged for. */
static struct slice records_of(const struct read_ahead *ahead,
                               const struct in_flight_ranges *acquired)
{
    const struct in_flight_batch *first =
        &ahead->batches[batch_index(ahead, acquired->items[0].first_offset)];
    const struct in_flight_batch *last =
        &ahead->batches[batch_index(ahead, acquired->items[acquired->count - 1].end_offset - 1)];
    size_t size = copy_batches(ahead, acquired, NULL);
    if (size == last->position + last->size - first->position && size >= ahead->bytes->size / 4) {
        return slice_of(ahead->bytes, first->position, size);
    }
    struct buf *copy = buf_new(size);
    copy->size = copy_batches(ahead, acquired, copy);
    return (struct slice){copy, copy->data, size};
}

static void on_read_retry(struct env_timer *timer)
{
    share_partition_schedule(CONTAINER_OF(timer, struct share_partition, read_retry_timer));
}

/* The replica's watch fires when a batch has been repaired or downloaded, but not at the end of
 * every wait, such as that for rebuilt transactions. A Fetch tries again with its next request. A
 * share session polls only the partitions that are offered to it, so the offer must be repeated. */
static void retry_read_later(struct share_partition *p)
{
    enum { RETRY_MS = 500 };
    if (!env_timer_armed(&p->read_retry_timer)) {
        p->read_retry_timer.fire = on_read_retry;
        env_timer_after(p->group->shares->env, &p->read_retry_timer, RETRY_MS);
    }
}

int64_t acquire_next_offset(struct share_partition *p, const struct replica *replica)
{
    int32_t max_locks = share_group_settings(p->group)->partition_max_record_locks;
    int64_t offset = in_flight_next_offset(&p->records, max_locks);
    bool is_at_limit = offset >= limit_offset_of(p, replica);
    /* A marker raises the high watermark to 35 while the log rebuilds its transactions. The last
     * stable offset stays at 16 until that has ended, and no later append may come. */
    if (is_at_limit && offset < replica_high_watermark(replica) &&
        !log_knows_transactions(replica_log(replica))) {
        retry_read_later(p);
    }
    if (offset < 0 || is_at_limit ||
        (offset == p->records.end_offset && p->records.ranges.count > FREE_RANGES_TO_ACQUIRE &&
         !memory_has_room(p->charge.account, MEMORY_SHARE_PARTITIONS, 1))) {
        return -1;
    }
    /* If the start offset were lost with this leader, so would be the records delivered from it. */
    if (p->is_start_volatile && !p->needs_write && p->call.pending == NULL) {
        p->needs_write = true;
        share_partition_schedule(p);
    }
    return p->is_start_volatile ? -1 : offset;
}

int64_t acquire_available_bytes(struct share_partition *p, const struct replica *replica,
                                int64_t offset)
{
    return log_estimate_bytes(replica_log(replica), offset, limit_offset_of(p, replica));
}

/* Passed offsets are stored only through the start offset, on which the group's lag depends. */
static void note_change(struct share_partition *p, int64_t old_start_offset)
{
    p->needs_write |= p->records.start_offset > old_start_offset;
    share_partition_schedule(p);
}

/* The fetch that started a read may have ended before it. A later fetch must read for itself. */
static void forget_stale_error(struct share_partition *p, int64_t offset)
{
    enum { ERROR_EXPIRY_MS = 1000 };
    struct read_ahead *ahead = &p->ahead;
    if (ahead->error != ERR_NONE &&
        (offset != ahead->first_offset ||
         env_now_ms(p->group->shares->env) - ahead->ended_ms > ERROR_EXPIRY_MS)) {
        ahead->error = ERR_NONE;
    }
}

/* Returns false if the fetch should try again. */
static bool report_read_error(struct share_session_part *part, struct share_fetch *fetch)
{
    enum err error = part->partition->ahead.error;
    part->partition->ahead.error = ERR_NONE;
    if (error == ERR_OUT_OF_RANGE) { /* The log start offset has moved during the read. */
        (void)share_session_wake(part);
        return false;
    }
    if (error == ERR_BUSY) {
        retry_read_later(part->partition);
    }
    fetch->error = error == ERR_BUSY                               ? KAFKA_NONE
                   : error == ERR_CORRUPT                          ? KAFKA_CORRUPT_MESSAGE
                   : error == ERR_CANCELLED || error == ERR_CLOSED ? KAFKA_NOT_LEADER_OR_FOLLOWER
                                                                   : KAFKA_KAFKA_STORAGE_ERROR;
    return true;
}

/* Returns false if offsets were only passed, so that the fetch should try again. */
static bool acquire_from(struct share_session_part *part, struct replica *replica, int64_t offset,
                         struct share_fetch *fetch)
{
    struct share_partition *p = part->partition;
    struct read_ahead *ahead = &p->ahead;
    struct in_flight_actor actor = share_group_actor(p->group, part->session->owner);
    int64_t start_offset = p->records.start_offset;
    size_t first = batch_index(ahead, offset);
    in_flight_acquire(&p->records, &actor, &fetch->limits,
                      ahead->batches != NULL ? ahead->batches + first : NULL,
                      ahead->batch_count - first, offset, ahead->end_offset, &fetch->acquired);
    FOR_EACH_ITEM(range, fetch->acquired) {
        int64_t count = range->end_offset - range->first_offset;
        share_partition_count(p, DELIVERY_STARTED, count);
        share_partition_count(p, DELIVERY_REPEATED, range->delivery_count > 1 ? count : 0);
    }
    if (fetch->acquired.count > 0) {
        fetch->records = records_of(ahead, &fetch->acquired);
    } else if (acquire_next_offset(p, replica) == offset) {
        /* The batch does not fit into this response, or nothing is readable yet. */
        fetch->available_bytes = bytes_from(ahead, offset);
        return true;
    } else {
        (void)share_session_wake(part);
    }
    note_change(p, start_offset);
    return fetch->acquired.count > 0;
}

/* Returns what share_acquire() does. */
static bool try_acquire(struct share_session_part *part, struct replica *replica,
                        struct share_fetch *fetch)
{
    struct share_partition *p = part->partition;
    if (!share_partition_load(p, replica, &fetch->error)) {
        fetch->message = fetch->error != KAFKA_NONE ? "the share partition cannot be loaded; the "
                                                      "broker's log has the reason"
                                                    : NULL;
        return true;
    }
    int64_t offset = acquire_next_offset(p, replica);
    if (offset >= 0 && offset < log_start(replica_log(replica))) {
        int64_t start_offset = p->records.start_offset;
        in_flight_skip_to(&p->records, log_start(replica_log(replica)));
        note_change(p, start_offset);
        offset = acquire_next_offset(p, replica);
    }
    if (offset < 0) {
        return true;
    }
    int64_t known_bytes = fetch->only_measures ? acquire_available_bytes(p, replica, offset) : -1;
    if (known_bytes >= 0) {
        fetch->available_bytes = known_bytes;
        return true;
    }
    struct read_ahead *ahead = &p->ahead;
    forget_stale_error(p, offset);
    if (ahead->read == NULL && ahead->error == ERR_NONE &&
        !suffices(p, replica, offset, &fetch->limits)) {
        start_read(p, replica, offset);
    }
    if (ahead->read != NULL || ahead->error != ERR_NONE) {
        return ahead->read == NULL && report_read_error(part, fetch);
    }
    ahead->is_new = false;
    mark_used(p);
    if (fetch->only_measures) {
        fetch->available_bytes =
            is_partial(ahead) ? fetch->limits.max_bytes : bytes_from(ahead, offset);
        return true;
    }
    return acquire_from(part, replica, offset, fetch);
}

bool share_acquire(struct share_session_part *part, struct replica *replica,
                   struct share_fetch *fetch)
{
    if (part->partition == NULL && !share_partition_join(part, true)) {
        fetch->error = KAFKA_UNKNOWN_SERVER_ERROR;
        fetch->message = "the client has no memory left for another share partition; raise the "
                         "broker's client.memory.max.bytes";
        return true;
    }
    struct share_partition *p = part->partition;
    bool is_final = try_acquire(part, replica, fetch);
    if (!is_final && p->ahead.read != NULL) {
        share_waiters_add_reader(&p->waiters, &part->waiter);
    } else if (!is_final || fetch->acquired.count > 0) {
        share_waiters_remove(&p->waiters, &part->waiter); /* The partition stays due. */
    } else if (fetch->only_measures && fetch->available_bytes > 0) {
        share_waiters_add(&p->waiters, &part->waiter,
                          fetch->available_bytes + fetch->slack_bytes + 1);
    } else {
        share_waiters_add(&p->waiters, &part->waiter, 1);
    }
    return is_final;
}
