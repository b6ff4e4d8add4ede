/* The life of a share partition. Every change schedules advance(), which decides what follows, so
 * no caller has to expect the partition to be freed.
 *
 * A partition has one call to the share coordinator in progress. The changes that arrive meanwhile,
 * from any member, share the next write. */
#include "broker/share/share_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/share_fetch.h"

enum { WARNING_INTERVAL_MS = 10000, TRUNCATION_WARNINGS_PER_INTERVAL = 100 };
/* As in Kafka, a group that has only just started has no offset yet. */
enum { STORE_START_DELAY_MS = 60000 };

/* A log cannot cancel a search, so this may outlive its partition. */
struct start_lookup {
    struct list node;
    struct replica_lookup lookup;
    struct share_partition *partition; /* NULL once the result is not needed. */
};

static void advance(struct share_partition *p);

static struct env *env_of(const struct share_partition *p)
{
    return p->group->shares->env;
}

void share_partition_schedule(struct share_partition *p)
{
    env_post(env_of(p), &p->advance);
}

void share_partition_count(struct share_partition *p, enum delivery_event event, int64_t count)
{
    if (count > 0) {
        const struct share_group_settings *settings = share_group_settings(p->group);
        p->deliveries->settings = (struct delivery_settings){settings->delivery_count_limit,
                                                             settings->record_lock_duration_ms,
                                                             p->group->has_dead_letters};
        delivery_table_count(&p->group->shares->deliveries, p->deliveries, event, count,
                             env_now_ms(env_of(p)));
    }
}

/* `release` says why the outcome's released records were released. */
static void count_outcome(struct share_partition *p, const struct in_flight_outcome *outcome,
                          enum delivery_event release)
{
    if (outcome->discarded_count > 0) {
        p->deliveries->discarded_offset = outcome->discarded_offset;
    }
    share_partition_count(p, DELIVERY_ACCEPTED, outcome->counts[SHARE_ACK_ACCEPT]);
    share_partition_count(p, DELIVERY_REJECTED, outcome->counts[SHARE_ACK_REJECT]);
    share_partition_count(p, release, outcome->counts[SHARE_ACK_RELEASE]);
    share_partition_count(p, DELIVERY_DISCARDED, outcome->discarded_count);
}

static void report_backlog(struct share_partition *p, const struct in_flight_summary *summary)
{
    const struct in_flight_range *oldest = &summary->oldest;
    enum delivery_lock lock = oldest->state != SHARE_ACQUIRED ? DELIVERY_UNLOCKED
                              : oldest->is_renewed            ? DELIVERY_RENEWED
                                                              : DELIVERY_LOCKED;
    delivery_table_set_backlog(&p->group->shares->deliveries, p->deliveries,
                               (struct delivery_backlog){summary->acquired_count,
                                                         oldest->first_offset, oldest->delivered_ms,
                                                         oldest->delivery_count, lock});
}

static void wake_all(struct share_partition *p)
{
    LIST_FOREACH(node, &p->users) {
        (void)share_session_wake(CONTAINER_OF(node, struct share_session_part, user_node));
    }
}

static void complete(struct list *acknowledgements, enum kafka_error error)
{
    LIST_DRAIN(each, acknowledgements, struct share_acknowledgement, node) {
        each->error = error;
        each->message = error == KAFKA_NONE
                            ? NULL
                            : "the share coordinator has not confirmed the acknowledgement, so the "
                              "records may be delivered again";
        each->done(each);
    }
}

/* Forgets the state and the locks. The next fetch loads the partition again. */
static void unload(struct share_partition *p, enum kafka_error error)
{
    persister_cancel(&p->call);
    MEM_FREE_AND_NULL(p->written);
    complete(&p->sent, error);
    complete(&p->queued, error);
    if (p->lookup != NULL) {
        replica_lookup_abandon(&p->lookup->lookup);
        p->lookup->partition = NULL;
        p->lookup = NULL;
    }
    acquire_reset(p);
    dead_letter_cancel(p);
    in_flight_free(&p->records);
    report_backlog(p, &(struct in_flight_summary){0});
    replica_watch_cancel(&p->watch);
    env_timer_cancel(env_of(p), &p->lock_timer);
    env_post_cancel(env_of(p), &p->continue_offer);
    p->phase = PARTITION_UNLOADED;
    p->needs_write = false;
    p->needs_state_check = false;
    wake_all(p);
}

void share_partition_free(struct share_partition *p)
{
    struct share_group *group = p->group;
    ASSERT(list_empty(&p->users));
    unload(p, KAFKA_NOT_LEADER_OR_FOLLOWER);
    env_post_cancel(env_of(p), &p->advance);
    delivery_table_close(&group->shares->deliveries, p->deliveries, env_now_ms(env_of(p)));
    env_timer_cancel(env_of(p), &p->read_retry_timer);
    share_waiters_free(&p->waiters);
    memory_charge_release(&p->charge);
    HASH_DEL(group->partitions, p);
    mem_free(p);
    group->shares->statistics.partitions--;
    share_group_free_if_unused(group);
}

struct replica *share_partition_replica(struct share_partition *p)
{
    const struct shares_config *config = &p->group->shares->config;
    struct replica *replica = replicas_find(config->replicas, &p->key.topic_id, p->key.partition);
    if (replica == NULL || replica_log(replica) == NULL ||
        replica_leader_id(replica) != config->settings->node_id ||
        replica_leader_epoch(replica) - 1 > p->leader_epoch) {
        return NULL;
    }
    /* If the epoch has risen by one, no other broker can have led in between. */
    p->leader_epoch = replica_leader_epoch(replica);
    return replica;
}

static void unload_if_deposed(struct share_partition *p)
{
    if (p->phase != PARTITION_UNLOADED && share_partition_replica(p) == NULL) {
        unload(p, KAFKA_NOT_LEADER_OR_FOLLOWER);
        share_partition_schedule(p);
    }
}

/* Returns the error that a client receives for the failed call, as in Kafka. */
static enum kafka_error report_failure(const struct share_partition *p, const char *action)
{
    struct shares *shares = p->group->shares;
    enum kafka_error error = p->state.error;
    if (error == KAFKA_FENCED_LEADER_EPOCH || error == KAFKA_FENCED_STATE_EPOCH) {
        return KAFKA_NOT_LEADER_OR_FOLLOWER;
    }
    const struct image_topic *topic = image_topic_by_id(shares->config.image, &p->key.topic_id);
    if (topic != NULL && !list_empty(&p->users) &&
        logger_limit_is_first(&shares->state_warnings, env_now_ms(shares->env),
                              WARNING_INTERVAL_MS)) {
        logger_partition(env_logger(shares->env), LOGGER_WARN, topic->name, p->key.partition,
                         "share group %.200s: cannot %s the state of %s-%d: %s (%s)", p->group->id,
                         action, topic->name, p->key.partition, p->state.error_message,
                         kafka_error_name(error));
    }
    return error == KAFKA_COORDINATOR_NOT_AVAILABLE || error == KAFKA_UNKNOWN_TOPIC_OR_PARTITION
               ? error
               : KAFKA_UNKNOWN_SERVER_ERROR;
}

static void call_coordinator(struct share_partition *p, int16_t api_key, struct share_state state,
                             void (*done)(struct persister_call *call))
{
    ASSERT(p->call.pending == NULL);
    p->state = state;
    p->state.topic_id = p->key.topic_id;
    p->state.partition = p->key.partition;
    p->state.leader_epoch = p->leader_epoch;
    p->call = (struct persister_call){.api_key = api_key,
                                      .group_id = p->group->id,
                                      .partitions = &p->state,
                                      .partition_count = 1,
                                      .done = done,
                                      .ctx = p};
    persister_submit(p->group->shares->config.persister, &p->call);
}

static void activate(struct share_partition *p, int64_t start_offset,
                     const struct share_state_batch *batches, int32_t batch_count)
{
    in_flight_load(&p->records, start_offset, batches, batch_count,
                   share_group_settings(p->group)->delivery_count_limit);
    p->phase = PARTITION_ACTIVE;
}

static void fail_load(struct share_partition *p, enum kafka_error error)
{
    /* The next fetch simply tries again, because clients do not expect this error from a fetch. */
    p->load_error = error == KAFKA_COORDINATOR_NOT_AVAILABLE ? KAFKA_NONE : error;
    unload(p, error);
}

/* The share coordinator never lowers a start offset, so only a reset can repair this. */
static void warn_if_truncated(struct share_partition *p)
{
    struct shares *shares = p->group->shares;
    const struct replica *replica = share_partition_replica(p);
    const struct image_topic *topic = image_topic_by_id(shares->config.image, &p->key.topic_id);
    if (replica == NULL || topic == NULL ||
        p->records.end_offset <= log_end(replica_log(replica))) {
        return;
    }
    (void)logger_limit_is_first(&shares->truncation_warnings, env_now_ms(shares->env),
                                WARNING_INTERVAL_MS);
    if (shares->truncation_warnings.count <= TRUNCATION_WARNINGS_PER_INTERVAL) {
        logger_partition(
            env_logger(shares->env), LOGGER_WARN, topic->name, p->key.partition,
            "share group %.200s has consumed %s-%d up to offset %lld, but its log ends "
            "at %lld, as after an unclean election; the group may skip new records in "
            "between until you run 'barnabas group reset'",
            p->group->id, topic->name, p->key.partition, (long long)p->records.end_offset,
            (long long)log_end(replica_log(replica)));
    }
}

static void on_state_read(struct persister_call *call)
{
    struct share_partition *p = call->ctx;
    p->state_epoch = p->state.state_epoch;
    p->stored_start_offset = p->state.start_offset;
    p->is_start_volatile = false;
    if (p->state.error != KAFKA_NONE) {
        fail_load(p, report_failure(p, "read"));
    } else if (p->state.start_offset >= 0) {
        activate(p, p->state.start_offset, p->state.batches, p->state.batch_count);
        warn_if_truncated(p);
    } else {
        p->phase = PARTITION_CHOOSING_START;
    }
    advance(p);
}

static void on_start_found(struct replica_lookup *found)
{
    struct start_lookup *search = CONTAINER_OF(found, struct start_lookup, lookup);
    const struct log_lookup *lookup = &found->log;
    struct share_partition *p = search->partition;
    if (p != NULL) {
        p->lookup = NULL;
        if (found->error != KAFKA_NONE) {
            fail_load(p, found->error == KAFKA_NOT_LEADER_OR_FOLLOWER ? KAFKA_NOT_LEADER_OR_FOLLOWER
                                                                      : KAFKA_KAFKA_STORAGE_ERROR);
        } else {
            activate(p, lookup->offset >= 0 ? lookup->offset : lookup->limit_offset, NULL, 0);
        }
        share_partition_schedule(p);
    }
    list_remove(&search->node);
    mem_free(search);
}

void share_partition_free_lookups(struct shares *shares)
{
    LIST_FOREACH(node, &shares->lookups) {
        mem_free(CONTAINER_OF(node, struct start_lookup, node));
    }
}

/* Applies share.auto.offset.reset. */
static void choose_start(struct share_partition *p, struct replica *replica)
{
    const struct share_group_settings *settings = share_group_settings(p->group);
    p->is_start_volatile = settings->offset_reset != SHARE_RESET_EARLIEST;
    p->store_start_at_ms = env_now_ms(env_of(p)) + STORE_START_DELAY_MS;
    if (settings->offset_reset == SHARE_RESET_EARLIEST) {
        activate(p, log_start(replica_log(replica)), NULL, 0);
    } else if (!replica_high_watermark_known(replica)) {
        return;
    } else if (settings->offset_reset == SHARE_RESET_LATEST) {
        activate(p, replica_high_watermark(replica), NULL, 0);
    } else {
        int64_t since_ms = env_timestamp_ms(env_of(p)) - settings->offset_reset_duration_ms;
        p->lookup = mem_alloc(sizeof *p->lookup);
        *p->lookup =
            (struct start_lookup){.partition = p,
                                  .lookup.log.timestamp_ms = since_ms > 0 ? since_ms : 0,
                                  .lookup.log.limit_offset = replica_high_watermark(replica),
                                  .lookup.requester = {p->group, p->charge.account, NULL},
                                  .lookup.done = on_start_found};
        list_push(&p->group->shares->lookups, &p->lookup->node);
        replica_lookup(replica, &p->lookup->lookup);
    }
}

bool share_partition_load(struct share_partition *p, struct replica *replica,
                          enum kafka_error *error)
{
    unload_if_deposed(p);
    *error = p->load_error;
    p->load_error = KAFKA_NONE;
    if (p->phase == PARTITION_UNLOADED && *error == KAFKA_NONE) {
        p->phase = PARTITION_READING_STATE;
        p->leader_epoch = replica_leader_epoch(replica);
        replica_watch(replica, &p->watch);
        call_coordinator(p, WIRE_READ_SHARE_GROUP_STATE, (struct share_state){0}, on_state_read);
    }
    return p->phase == PARTITION_ACTIVE;
}

static void on_written(struct persister_call *call)
{
    struct share_partition *p = call->ctx;
    enum kafka_error error = p->state.error == KAFKA_NONE ? KAFKA_NONE : report_failure(p, "write");
    MEM_FREE_AND_NULL(p->written);
    complete(&p->sent, error);
    if (error == KAFKA_NONE) {
        p->stored_start_offset = p->state.start_offset;
        p->is_start_volatile = false;
        p->needs_write &= p->records.start_offset > p->stored_start_offset;
        in_flight_end_write(&p->records, true);
    } else if (error == KAFKA_COORDINATOR_NOT_AVAILABLE && !list_empty(&p->users)) {
        complete(&p->queued, error);
        p->needs_write = true;
        in_flight_end_write(&p->records, false);
    } else {
        unload(p, error);
    }
    advance(p);
}

/* As in Kafka, the start offset is the one before the written changes take effect. */
static void write_state(struct share_partition *p, const struct in_flight_summary *summary)
{
    struct share_state state = {.state_epoch = p->state_epoch,
                                .start_offset = p->records.start_offset,
                                .owner_id = memory_owner_id(p->charge.account),
                                .delivery_complete_count = summary->complete_count};
    state.batches = p->written = in_flight_begin_write(&p->records, &state.batch_count);
    list_splice(&p->sent, &p->queued);
    p->needs_write = false;
    call_coordinator(p, WIRE_WRITE_SHARE_GROUP_STATE, state, on_written);
}

/* Nothing tells a leader that an empty group was reset or deleted. A write would be fenced by the
 * new state epoch, but a partition that has delivered all its records never writes. After a reset
 * from offset 500 to 0, it would keep waiting at 500. Each new user therefore makes the leader
 * compare its state epoch with the stored one. */
static void on_state_checked(struct persister_call *call)
{
    struct share_partition *p = call->ctx;
    if (p->state.error == KAFKA_NONE &&
        (p->state.state_epoch != p->state_epoch ||
         (p->state.start_offset < 0 && p->stored_start_offset >= 0))) {
        unload(p, KAFKA_NOT_LEADER_OR_FOLLOWER);
    }
    advance(p);
}

static void on_lock_expiry(struct env_timer *timer)
{
    struct share_partition *p = CONTAINER_OF(timer, struct share_partition, lock_timer);
    struct in_flight_actor actor = share_group_actor(p->group, 0);
    struct in_flight_outcome outcome =
        in_flight_release(&p->records, &actor, env_now_ms(env_of(p)));
    p->group->shares->statistics.expired_locks += outcome.counts[SHARE_ACK_RELEASE];
    count_outcome(p, &outcome, DELIVERY_EXPIRED);
    advance(p);
}

/* Wakes the first of the waiting members for which enough is available. The next one follows if
 * records are still available after that member's turn, so a few records do not wake a whole group.
 * `offset` is acquire_next_offset(). */
static void offer_records(struct share_partition *p, const struct replica *replica, int64_t offset)
{
    env_post_cancel(env_of(p), &p->continue_offer);
    if (p->ahead.read != NULL) {
        return;
    }
    for (int64_t needed_bytes; (needed_bytes = share_waiters_next_bytes(&p->waiters)) > 0;) {
        int64_t available_bytes = acquire_available_bytes(p, replica, offset);
        if (available_bytes >= 0 && available_bytes < needed_bytes) {
            return;
        }
        if (share_session_wake(share_part_of(share_waiters_pop(&p->waiters)))) {
            env_post(env_of(p), &p->continue_offer);
            return;
        }
    }
}

static void on_continue_offer(struct env_post *post)
{
    struct share_partition *p = CONTAINER_OF(post, struct share_partition, continue_offer);
    struct replica *replica = share_partition_replica(p);
    int64_t offset = replica != NULL ? acquire_next_offset(p, replica) : -1;
    if (offset >= 0) {
        offer_records(p, replica, offset);
    }
}

/* Returns true if the partition has locks or changes that keep it in memory. */
static bool advance_active(struct share_partition *p, struct replica *replica)
{
    struct in_flight_summary summary = in_flight_summarize(&p->records);
    bool has_locks = summary.lock_check_ms != INT64_MAX;
    bool delays_start = p->is_start_volatile && !list_empty(&p->users) &&
                        env_now_ms(env_of(p)) < p->store_start_at_ms;
    ASSERT(!has_locks || !p->is_start_volatile);
    report_backlog(p, &summary);
    if (has_locks || delays_start) {
        env_timer_set(env_of(p), &p->lock_timer,
                      has_locks ? summary.lock_check_ms : p->store_start_at_ms);
    } else {
        env_timer_cancel(env_of(p), &p->lock_timer);
    }
    p->needs_write |= p->is_start_volatile && !delays_start;
    if (p->call.pending == NULL && (summary.has_queued || p->needs_write)) {
        write_state(p, &summary);
    } else if (p->call.pending == NULL && p->needs_state_check) {
        p->needs_state_check = false;
        call_coordinator(p, WIRE_READ_SHARE_GROUP_STATE_SUMMARY, (struct share_state){0},
                         on_state_checked);
    }
    if (summary.has_archiving) {
        dead_letter_start(p);
    }
    int64_t offset = acquire_next_offset(p, replica);
    if (offset >= 0) {
        share_waiters_begin_offer(&p->waiters);
        offer_records(p, replica, offset);
    }
    return has_locks || summary.has_archiving || p->call.pending != NULL;
}

static int64_t partition_bytes(size_t range_capacity)
{
    return memory_block_bytes(sizeof(struct share_partition)) +
           memory_block_bytes(sizeof(struct delivery_entry)) + CHANGE_SLOT_BYTES +
           2 * MEMORY_HASH_ITEM_BYTES + (int64_t)(range_capacity * sizeof(struct in_flight_range));
}

static void update_charge(struct share_partition *p)
{
    memory_charge_add(&p->charge, partition_bytes(p->records.ranges.capacity) - p->charge.bytes);
}

static void advance(struct share_partition *p)
{
    bool is_busy = false;
    unload_if_deposed(p);
    if (p->phase != PARTITION_UNLOADED) {
        struct replica *replica = share_partition_replica(p);
        if (list_empty(&p->watch.node)) {
            replica_watch(replica, &p->watch);
        }
        if (p->phase == PARTITION_CHOOSING_START && p->lookup == NULL) {
            choose_start(p, replica);
        }
        is_busy = p->phase == PARTITION_ACTIVE && advance_active(p, replica);
        if (replica_check(replica, -1, true) != KAFKA_NONE || replica_is_isolated(replica)) {
            wake_all(p); /* The members must look for another leader. */
        }
    }
    if (!is_busy && list_empty(&p->users)) {
        share_partition_free(p);
    } else {
        update_charge(p);
    }
}

static void on_scheduled(struct env_post *post)
{
    advance(CONTAINER_OF(post, struct share_partition, advance));
}

static void on_replica_changed(struct replica_watch *watch)
{
    share_partition_schedule(CONTAINER_OF(watch, struct share_partition, watch));
}

static struct share_partition *partition_new(const struct share_session_part *part)
{
    struct share_group *group = part->session->group;
    struct share_partition *p =
        MEM_NEW(struct share_partition, .key = part->key, .group = group,
                .watch.fire = on_replica_changed, .lock_timer.fire = on_lock_expiry);
    list_init(&p->users);
    share_waiters_init(&p->waiters);
    list_init(&p->sent);
    list_init(&p->queued);
    list_init(&p->watch.node);
    env_post_init(&p->advance, on_scheduled);
    env_post_init(&p->continue_offer, on_continue_offer);
    acquire_init(p);
    p->deliveries =
        delivery_table_open(&group->shares->deliveries, group->id, &p->key, env_now_ms(env_of(p)));
    memory_charge_set(&p->charge, part->session->charge.account, MEMORY_SHARE_PARTITIONS,
                      partition_bytes(0));
    HASH_ADD(hh, group->partitions, key, sizeof p->key, p);
    group->shares->statistics.partitions++;
    return p;
}

bool share_partition_join(struct share_session_part *part, bool may_create)
{
    ASSERT(part->partition == NULL);
    struct share_partition *p =
        HASH_GET(part->session->group->partitions, &part->key, sizeof part->key);
    if (p != NULL) {
        p->needs_state_check = p->phase == PARTITION_ACTIVE;
        share_partition_schedule(p);
    } else if (may_create && memory_admit(part->session->charge.account, MEMORY_SHARE_PARTITIONS,
                                          partition_bytes(0))) {
        p = partition_new(part);
    } else {
        return false;
    }
    part->partition = p;
    list_push(&p->users, &part->user_node);
    return true;
}

void share_partition_leave(struct share_session_part *part)
{
    if (part->partition != NULL) {
        list_remove(&part->user_node);
        share_waiters_remove(&part->partition->waiters, &part->waiter);
        share_partition_schedule(part->partition);
        part->partition = NULL;
    }
}

void share_partition_release(struct share_partition *p, uint64_t owner)
{
    struct in_flight_actor actor = share_group_actor(p->group, owner);
    struct in_flight_outcome outcome = in_flight_release(&p->records, &actor, INT64_MIN);
    count_outcome(p, &outcome, DELIVERY_ABANDONED);
    share_partition_schedule(p);
}

/* Each acknowledge type may split a range, so one byte of a request can cost a range. */
static bool admit_ranges(const struct share_partition *p,
                         const struct share_fetch_request_acknowledgement_batch *batches,
                         int32_t batch_count)
{
    size_t added =
        ARRAY_SUM(size_t, batch, batches, batch_count, (size_t)batch->acknowledge_types.count + 1);
    return p->records.ranges.count + added <= FREE_RANGES_TO_ACKNOWLEDGE ||
           memory_admit(p->charge.account, MEMORY_SHARE_PARTITIONS,
                        (int64_t)(added * sizeof(struct in_flight_range)));
}

bool share_acknowledge(struct share_session *session, const struct share_partition_key *key,
                       const struct share_fetch_request_acknowledgement_batch *batches,
                       int32_t batch_count, struct share_acknowledgement *acknowledgement)
{
    struct share_partition *p = HASH_GET(session->group->partitions, key, sizeof *key);
    if (p != NULL) {
        unload_if_deposed(p);
    }
    if (p == NULL || p->phase != PARTITION_ACTIVE) {
        acknowledgement->error = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        acknowledgement->message = "this broker holds no acquired records of the partition";
        return true;
    }
    /* Each repetition would cost a pass over the ranges, all in the same turn. */
    if (p->acknowledging_request == session->request_number) {
        acknowledgement->error = KAFKA_INVALID_REQUEST;
        acknowledgement->message = "the request lists the partition's acknowledgements twice";
        return true;
    }
    p->acknowledging_request = session->request_number;
    if (!admit_ranges(p, batches, batch_count)) {
        acknowledgement->error = KAFKA_UNKNOWN_SERVER_ERROR;
        acknowledgement->message = "the client has no memory left for so many separate "
                                   "acknowledgements; raise the broker's client.memory.max.bytes";
        return true;
    }
    struct in_flight_actor actor = share_group_actor(p->group, session->owner);
    struct in_flight_outcome outcome =
        in_flight_acknowledge(&p->records, &actor, batches, batch_count);
    update_charge(p);
    acknowledgement->error = outcome.error;
    acknowledgement->message = outcome.message;
    for (int type = 0; type < SHARE_ACK_TYPES; type++) {
        p->group->shares->statistics.acknowledged[type] += outcome.counts[type];
    }
    count_outcome(p, &outcome, DELIVERY_RELEASED);
    if (outcome.needs_write) {
        list_push(&p->queued, &acknowledgement->node);
    }
    share_partition_schedule(p);
    return !outcome.needs_write;
}
