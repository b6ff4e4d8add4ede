/* Completes the Fetch requests that handle_fetch.c has accepted (Kafka's fetch purgatory). */
#include "broker/quorum/io/io.h"

struct fetch_response_partition *quorum_fetch_partition(struct quorum_pending *pending)
{
    struct fetch_response *response = pending->call->response;
    ASSERT(response->responses.count == 1);
    return response->responses.items[0].partitions.items;
}

void quorum_fetch_respond(struct quorum_pending *pending, enum kafka_error error)
{
    const struct quorum *quorum = pending->quorum;
    struct fetch_response_partition *partition = quorum_fetch_partition(pending);
    partition->error_code = error;
    partition->high_watermark = quorum_leader_watermark(quorum);
    partition->last_stable_offset = partition->high_watermark;
    partition->log_start_offset = quorum->log_ready ? log_start(quorum->log) : -1;
    if (pending->call->version >= 12) {
        partition->current_leader.leader_id = quorum->election.leader_id;
        partition->current_leader.leader_epoch = quorum->election.epoch;
    }
    /* Include the leader's endpoint even on success, because the replica may know this node only as
     * a bootstrap server. */
    if (pending->call->version >= 17) {
        struct fetch_response *response = pending->call->response;
        QUORUM_PUT_LEADER_ENDPOINT(quorum, response->node_endpoints, pending->call);
        for (int32_t i = 0; i < response->node_endpoints.count; i++) {
            response->node_endpoints.items[i].rack = WIRE_STR_NULL;
        }
    }
    if (error != KAFKA_NONE) {
        RELEASE_AND_NULL(buf_unref, pending->records);
    }
    if (pending->records != NULL) {
        partition->records.data = pending->records->data;
        partition->records.size = (int32_t)pending->records->size;
    }
    quorum_respond(pending);
}

static bool is_still_leader(const struct quorum_pending *pending)
{
    return pending->quorum->role == QUORUM_LEADER &&
           pending->quorum->election.epoch == pending->epoch;
}

bool quorum_fetch_diverges(const struct quorum_pending *pending, int32_t *epoch,
                           int64_t *end_offset)
{
    quorum_end_of_epoch(pending->quorum, pending->last_fetched_epoch, epoch, end_offset);
    return *epoch != pending->last_fetched_epoch || *end_offset < pending->fetch_offset;
}

static void complete_read(struct quorum_pending *pending)
{
    struct log_read *read = &pending->read;
    pending->reading = false;
    enum kafka_error error = KAFKA_NONE;
    int32_t epoch = -1;
    int64_t end_offset = -1;
    /* Only a node that does not lead can have truncated its log during the read. */
    bool current = pending->repair ? !quorum_fetch_diverges(pending, &epoch, &end_offset)
                                   : is_still_leader(pending);
    if (current) {
        quorum_check_read(pending->quorum, read);
    }
    if (!current) {
        error = KAFKA_NOT_LEADER_OR_FOLLOWER;
    } else if (read->error == ERR_OUT_OF_RANGE) {
        error = KAFKA_OFFSET_OUT_OF_RANGE;
    } else if (read->error != ERR_NONE) {
        env_error(pending->quorum->env,
                  "quorum: cannot read the metadata log for a fetch at offset %" PRId64 ": %s",
                  pending->fetch_offset, read->text.text);
        error = KAFKA_KAFKA_STORAGE_ERROR;
    }
    pending->records = read->bytes;
    read->bytes = NULL;
    quorum_fetch_respond(pending, error);
}

static void read_done(struct log_read *read)
{
    RELEASE_AND_NULL(env_file_unref, read->file);
    complete_read(read->ctx);
}

static void begin_read(struct quorum_pending *pending)
{
    struct quorum *quorum = pending->quorum;
    ASSERT(!pending->reading && pending->fetch_offset < log_end(quorum->log));
    pending->read = (struct log_read){
        .offset = pending->fetch_offset,
        .limit_offset = log_end(quorum->log),
        .max_bytes = pending->max_bytes,
        .min_one_batch = true,
        .want_bytes = true,
        .done = read_done,
        .ctx = pending,
    };
    pending->reading = true;
    if (log_read(quorum->log, &pending->read)) {
        complete_read(pending);
    }
}

static void try_complete(struct quorum_pending *pending)
{
    struct quorum *quorum = pending->quorum;
    if (pending->reading) {
        return;
    }
    bool damaged = quorum_damage_at(quorum, pending->fetch_offset) != NULL;
    const struct quorum_cached_batch *cached =
        damaged ? quorum_find_cached_batch(quorum, pending->fetch_offset) : NULL;
    if (!pending->repair && !is_still_leader(pending)) {
        quorum_fetch_respond(pending, KAFKA_NOT_LEADER_OR_FOLLOWER);
    } else if (cached != NULL) {
        pending->records = buf_ref(cached->buf);
        quorum_fetch_respond(pending, KAFKA_NONE);
    } else if (pending->fetch_offset < log_end(quorum->log) && !damaged) {
        begin_read(pending);
    } else if (pending->repair ||
               (!damaged && pending->known_high_watermark < quorum_leader_watermark(quorum)) ||
               pending->deadline_ms <= env_now_ms(quorum->env)) {
        quorum_fetch_respond(pending, KAFKA_NONE);
    }
}

static void on_expiry(struct env_timer *timer)
{
    try_complete(CONTAINER_OF(timer, struct quorum_pending, expiry));
}

void quorum_fetch_delay(struct quorum_pending *pending)
{
    struct quorum *quorum = pending->quorum;
    list_push(&quorum->requests.delayed_fetches, &pending->node);
    pending->expiry.fire = on_expiry;
    env_timer_set(quorum->env, &pending->expiry, pending->deadline_ms);
    try_complete(pending);
}

void quorum_poll_delayed_fetches(struct quorum *quorum)
{
    LIST_FOREACH(node, &quorum->requests.delayed_fetches) {
        try_complete(CONTAINER_OF(node, struct quorum_pending, node));
    }
}

void quorum_fail_delayed_fetches(struct quorum *quorum)
{
    ASSERT(quorum->role != QUORUM_LEADER);
    quorum_poll_delayed_fetches(quorum);
}
