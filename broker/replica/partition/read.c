/* Chooses between the local log and remote storage.
 *
 * Failure modes: local retention may delete a segment while a job reads or searches it. The log
 * then no longer has the segment's aborted transactions, and a search may have skipped it, so both
 * start again in remote storage. On a broker without tiered storage, remote records give an error.
 * OFFSET_OUT_OF_RANGE would make consumers skip them. */
#include "broker/replica/partition/read.h"

#include "broker/env/scheduler.h"
#include "broker/log/format/txn_overlap.h"
#include "broker/replica/replica_internal.h"
#include "broker/tier/reads.h"
#include "common/wire/kafka_error.h"

/* The state of a lookup in a tiered replica. */
struct remote_lookup {
    struct list node; /* Entry in manager->remote_lookups. */
    struct replica_lookup *lookup;
    struct replica_manager *manager;
    struct replica_key key;
    struct remote_search search;
    struct replica_watch watch;
    struct turn turn;
    struct env_timer timer;
    bool is_in_log;
    bool has_timed_out;
};

static bool is_remote(const struct replica *replica, int64_t offset)
{
    return offset < log_local_start(replica->log) && offset >= log_start(replica->log);
}

static struct remote_reader *reader_of(const struct replica *replica)
{
    return tier_reads(replica->manager->config.tier)->reader;
}

static void refuse_remote_read(struct replica_read *read, enum err error, const char *cause)
{
    struct log_read *log = &read->log;
    log->error = error;
    log->file = NULL;
    log->bytes = NULL;
    log->size = 0;
    log->damage_end_offset = -1;
    err_set(&log->text, "%s", cause);
    read->is_remote = true;
}

/* Returns false if the remote segments end with a gap, and the read continues in the local log. */
static bool read_remote(struct replica *replica, struct replica_read *read)
{
    struct log_read *log = &read->log;
    if (replica->tiered == NULL) {
        refuse_remote_read(read, ERR_IO, replica_tiering_disabled_message);
        return true;
    }
    if (read->needs_aborted && log_lacks_remote_transactions(replica->log)) {
        refuse_remote_read(read, ERR_BUSY, "the aborted transactions are being rebuilt");
        return true;
    }
    struct remote_range range = tiered_partition_range(replica->tiered);
    struct remote_read remote = {.offset = log->offset,
                                 .limit_offset = log->limit_offset,
                                 .max_bytes = log->max_bytes,
                                 .min_one_batch = log->min_one_batch,
                                 .needs_aborted = read->needs_aborted};
    log->error = remote_read(reader_of(replica), &read->requester, &range, &remote, &log->text);
    log->offset = remote.offset;
    if (remote.offset >= range.end_offset && remote.offset < log->limit_offset) {
        return false;
    }
    struct slice batches = remote.batches;
    log->file = NULL;
    log->bytes = batches.owner;
    log->at = batches.owner != NULL ? batches.data - batches.owner->data : 0;
    log->size = (uint32_t)batches.size;
    log->next_offset = remote.next_offset;
    log->damage_end_offset = -1;
    log->more_segments = true;
    if (log->want_bytes && batches.owner != NULL && batches.size != batches.owner->size) {
        log->bytes = buf_copy(batches.data, batches.size);
        log->at = 0;
        slice_unref(batches);
    }
    read->is_remote = true;
    read->remote_aborted = remote.aborted;
    read->local_marker_offset = remote.aborted_end_offset;
    return true;
}

static void end_local_read(struct log_read *log)
{
    log->at = log->file != NULL ? log->at : 0;
}

static void on_local_read(struct log_read *log)
{
    struct replica_read *read = CONTAINER_OF(log, struct replica_read, log);
    struct replica *replica = read->manager->config.tier != NULL &&
                                      (log->error == ERR_NONE || log->error == ERR_OUT_OF_RANGE)
                                  ? replicas_find(read->manager, &read->topic_id, read->partition)
                                  : NULL;
    end_local_read(log);
    if (replica != NULL && is_remote(replica, log->offset)) {
        env_file_unref(log->file);
        buf_unref(log->bytes);
        if (!replica_read(replica, read)) {
            return;
        }
    }
    read->done(read);
}

bool replica_read(struct replica *replica, struct replica_read *read)
{
    read->is_remote = false;
    if (is_remote(replica, read->log.offset) && read_remote(replica, read)) {
        return true;
    }
    read->log.done = on_local_read;
    if (log_read(replica->log, &read->log)) {
        end_local_read(&read->log);
        return true;
    }
    read->manager = replica->manager;
    read->topic_id = replica->key.topic_id;
    read->partition = replica->key.partition;
    return false;
}

size_t replica_read_each_aborted(const struct replica_read *read, const struct log *log,
                                 int64_t from_offset,
                                 void (*each)(void *ctx, int64_t producer_id, int64_t first_offset),
                                 void *ctx)
{
    ASSERT(read->needs_aborted && read->log.error == ERR_NONE);
    int64_t to_offset = read->log.next_offset;
    if (!read->is_remote) {
        return log_each_aborted_txn(log, from_offset, to_offset, each, ctx);
    }
    if (read->remote_aborted == NULL) {
        return 0;
    }
    return txns_each_overlapping(read->remote_aborted, from_offset, to_offset, each, ctx) +
           log_each_aborted_txn(log, read->local_marker_offset, to_offset, each, ctx);
}

static void free_remote_lookup(struct remote_lookup *remote)
{
    remote->lookup->remote = NULL;
    replica_watch_cancel(&remote->watch);
    scheduler_cancel_turn(&remote->turn);
    env_timer_cancel(remote->manager->env, &remote->timer);
    scheduler_client_unref(remote->lookup->requester.client);
    memory_account_unref(remote->lookup->requester.account);
    list_remove(&remote->node);
    mem_free(remote);
}

static void finish_lookup(struct replica_lookup *lookup, enum kafka_error error)
{
    if (lookup->remote != NULL) {
        free_remote_lookup(lookup->remote);
    }
    lookup->error = error;
    lookup->done(lookup);
}

static void request_turn(struct remote_lookup *remote)
{
    if (!remote->is_in_log) {
        scheduler_request_turn(remote->manager->env, remote->lookup->requester.client,
                               &remote->turn);
    }
}

static void on_local_lookup(struct log_lookup *log)
{
    struct replica_lookup *lookup = CONTAINER_OF(log, struct replica_lookup, log);
    struct remote_lookup *remote = lookup->remote;
    if (remote != NULL && log->error == ERR_NONE) {
        struct replica *replica =
            replicas_find(remote->manager, &remote->key.topic_id, remote->key.partition);
        if (replica != NULL && replica->tiered != NULL &&
            log_local_start(replica->log) > remote->search.from_offset) {
            remote->is_in_log = false;
            request_turn(remote);
            return;
        }
    }
    finish_lookup(lookup, log->error == ERR_NONE        ? KAFKA_NONE
                          : log->error == ERR_CANCELLED ? KAFKA_NOT_LEADER_OR_FOLLOWER
                                                        : KAFKA_KAFKA_STORAGE_ERROR);
}

static enum err search_remote(struct remote_lookup *remote, struct replica *replica)
{
    struct remote_search *search = &remote->search;
    int64_t start_offset = log_start(replica->log);
    search->from_offset = search->from_offset > start_offset ? search->from_offset : start_offset;
    search->offset = -1;
    if (!is_remote(replica, search->from_offset)) {
        return ERR_NONE;
    }
    if (replica->tiered == NULL) {
        return ERR_UNSUPPORTED;
    }
    if (remote->has_timed_out) {
        return ERR_TIMEOUT;
    }
    struct remote_range range = tiered_partition_range(replica->tiered);
    return remote_find(reader_of(replica), &remote->lookup->requester, &range, search,
                       &remote->lookup->log.text);
}

static void continue_lookup(struct turn *turn)
{
    struct remote_lookup *remote = CONTAINER_OF(turn, struct remote_lookup, turn);
    struct replica_lookup *lookup = remote->lookup;
    const struct remote_search *search = &remote->search;
    struct replica *replica =
        replicas_find(remote->manager, &remote->key.topic_id, remote->key.partition);
    replica_watch_cancel(&remote->watch);
    enum err error = replica != NULL && replica_log(replica) != NULL
                         ? search_remote(remote, replica)
                         : ERR_CANCELLED;
    if (error == ERR_BUSY) {
        replica_watch(replica, &remote->watch);
    } else if (error != ERR_NONE) {
        finish_lookup(lookup, error == ERR_CANCELLED ? KAFKA_NOT_LEADER_OR_FOLLOWER
                              : error == ERR_TIMEOUT ? KAFKA_REQUEST_TIMED_OUT
                                                     : KAFKA_UNKNOWN_SERVER_ERROR);
    } else if (search->offset >= 0) {
        bool is_visible = search->offset < lookup->log.limit_offset;
        lookup->log.offset = is_visible ? search->offset : -1;
        lookup->log.found_timestamp_ms = is_visible ? search->found_timestamp_ms : -1;
        lookup->log.leader_epoch = is_visible ? search->leader_epoch : -1;
        finish_lookup(lookup, KAFKA_NONE);
    } else {
        remote->is_in_log = true;
        log_lookup(replica->log, &lookup->log);
    }
}

static void on_lookup_watch(struct replica_watch *watch)
{
    request_turn(CONTAINER_OF(watch, struct remote_lookup, watch));
}

static void on_lookup_timeout(struct env_timer *timer)
{
    struct remote_lookup *remote = CONTAINER_OF(timer, struct remote_lookup, timer);
    remote->has_timed_out = true;
    request_turn(remote);
}

void replica_lookup(struct replica *replica, struct replica_lookup *lookup)
{
    struct replica_manager *manager = replica->manager;
    lookup->log.done = on_local_lookup;
    lookup->remote = NULL;
    if (!log_configuration(replica->log)->tiered || lookup->log.timestamp_ms == LOG_MAX_TIMESTAMP) {
        log_lookup(replica->log, &lookup->log);
        return;
    }
    struct remote_lookup *remote = lookup->remote = mem_alloc(sizeof *remote);
    *remote = (struct remote_lookup){.lookup = lookup,
                                     .manager = manager,
                                     .key = replica->key,
                                     .search.timestamp_ms = lookup->log.timestamp_ms,
                                     .watch.fire = on_lookup_watch,
                                     .turn = {.run = continue_lookup, .activity = "remote lookup"},
                                     .timer.fire = on_lookup_timeout};
    list_init(&remote->watch.node);
    list_push(&manager->remote_lookups, &remote->node);
    (void)scheduler_client_ref(lookup->requester.client);
    (void)memory_account_ref(lookup->requester.account);
    if (replica->tiered != NULL) {
        int64_t default_ms = tier_reads(manager->config.tier)->lookup_timeout_ms;
        env_timer_after(manager->env, &remote->timer,
                        lookup->timeout_ms > 0 ? lookup->timeout_ms : default_ms);
    }
    request_turn(remote);
}

void replica_lookup_abandon(struct replica_lookup *lookup)
{
    if (lookup->remote != NULL) {
        on_lookup_timeout(&lookup->remote->timer);
    }
}

int64_t replica_highest_remote_offset(const struct replica *replica)
{
    if (replica->tiered == NULL) {
        return -1;
    }
    struct remote_range range = tiered_partition_range(replica->tiered);
    return remote_log_is_loaded(range.log) ? remote_log_highest_offset(range.log, range.lineage)
                                           : -1;
}

int64_t replica_pending_upload_offset(const struct replica *replica)
{
    int64_t start_offset = log_start(replica->log);
    int64_t highest_offset = replica_highest_remote_offset(replica);
    if (replica->tiered == NULL ||
        (highest_offset < 0 && log_local_start(replica->log) > start_offset)) {
        return -1;
    }
    return highest_offset >= start_offset ? highest_offset + 1 : start_offset;
}

static void on_remote_ready(void *ctx, const struct uuid *topic_id, int32_t partition)
{
    struct replica *replica = replicas_find(ctx, topic_id, partition);
    if (replica != NULL) {
        replica_fire_watches(replica);
    }
}

void remote_reads_start(struct replica_manager *manager)
{
    list_init(&manager->remote_lookups);
    if (manager->config.tier != NULL) {
        tier_reads(manager->config.tier)->ready = on_remote_ready;
        tier_reads(manager->config.tier)->ctx = manager;
    }
}

void remote_reads_stop(struct replica_manager *manager)
{
    LIST_FOREACH(node, &manager->remote_lookups) {
        free_remote_lookup(CONTAINER_OF(node, struct remote_lookup, node));
    }
    if (manager->config.tier != NULL) {
        tier_reads(manager->config.tier)->ready = NULL;
    }
}
