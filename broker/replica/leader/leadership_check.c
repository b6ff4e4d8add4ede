/* Happy path: the leader asks each candidate, that is each follower that a clean election could
 * choose, whether it knows a later leader epoch. The first successor that acts is one of them,
 * because only a leader adds replicas to the ISR. If all say no after a read has begun, no
 * successor had acknowledged anything by then. A follower has one request in flight, which serves
 * all reads that began before it was sent, in all partitions. A sole replica sends no request.
 *
 * The request is an OffsetForLeaderEpoch that names the *next* epoch as the current one. Apache
 * Kafka and every release of Barnabas answer it from memory, with UNKNOWN_LEADER_EPOCH if they host
 * the partition and know no such epoch. Naming the present epoch would not do: a follower then
 * returns NOT_LEADER_OR_FOLLOWER, and so does a successor that has since lost its replica. A broker
 * that has restarted hosts no partition until its metadata includes its new registration.
 *
 * Weaker evidence fails as follows. Broker 1 leads in epoch 5, and has stored the group's offset
 * 100. Broker 2 is elected in epoch 6 and acknowledges offset 200, before a client asks broker 1.
 * - A fetch that arrives after the read began: broker 2 sent it in epoch 5, and it was delayed. A
 *   pipelined session has many such requests in flight. An idle follower also sends none for
 *   500 ms.
 * - A reply that arrives after the read began: broker 2 gave it in epoch 5, to an earlier request.
 * - The ISR alone: broker 1 is its only member, and broker 2 is in the ELR (KIP-966). When broker 1
 *   is fenced, broker 2 is elected, and commits 200 together with broker 3.
 * - The committed ISR alone: broker 1 has proposed broker 2, and never learns that it was added.
 * - A pause for a handover: it is bounded, and the controller may also replace a leader
 *   without one.
 *
 * Failure modes: a candidate that does not confirm is asked again, until it leaves the ISR or the
 * read times out; see is_confirmed() for two exceptions. An unclean election may choose a replica
 * that is not asked, but it may also lose the acknowledged writes themselves.
 *
 * Known limits:
 * - A leader with a valid controller session stops waiting for a follower whose request has
 *   failed, or timed out after two seconds, if that follower is a fenced eligible leader
 *   replica. It also does if the unconfirmed followers are too few for a successor to commit
 *   anything. Both rely on its own metadata, which may lack its replacement and a lower
 *   min.insync.replicas.
 * - Otherwise the check fails while the leader cannot connect to a follower that could be
 *   elected, even if commits succeed. With min.insync.replicas=1, one blocked direction of one
 *   link is enough. */
#include "broker/replica/leader/leadership_check.h"

#include "broker/replica/replica_internal.h"
#include "broker/rpc/batch.h"
#include "common/wire/messages/offset_for_leader_epoch.h"

/* A read may wait for two requests, which must fit into the default offsets.commit.timeout.ms. */
enum { REQUEST_TIMEOUT_MS = 2000 };

/* What one candidate has replied. The numbers are those of the last read that a request covered. */
struct candidate {
    int32_t broker_id;
    bool is_asked; /* A request is queued or in flight. */
    int64_t confirmed_read;
    int64_t failed_read; /* The request failed, or the candidate's replica was not online. */
    int64_t retry_at_ms;
};

struct leadership_check {
    struct replica *replica;
    int32_t leader_epoch;
    struct rpc_batcher *batcher;
    void (*on_reply)(void *ctx);
    void *ctx;
    int64_t last_read;
    bool is_replaced;
    struct list queries;
    struct {
        struct candidate *items;
        size_t count;
        size_t capacity;
    } candidates; /* Every follower that has been a candidate in this epoch. */
};

/* One partition of a request. base.ctx is the check. */
struct epoch_query {
    struct rpc_entry base;
    int64_t last_read;
};

/* The followers of a partition, counted by what they have replied since one read began. */
struct leadership_evidence {
    int32_t awaited_count;       /* Candidates whose request has not ended. */
    int32_t failed_count;        /* Candidates whose request has failed, except for the next. */
    int32_t failed_fenced_count; /* Those of them that are fenced members of the ELR. */
    int32_t unconfirmed_count;   /* All followers that have not confirmed, candidates or not. */
    int32_t min_isr;
    bool has_session; /* The controller has recently told the leader that it is not fenced. */
};

/* Without the two exceptions for failed requests, no consumer could start while the ISR is below
 * min.insync.replicas, or while a follower fetches but cannot be reached. Both exceptions trust the
 * leader's metadata, so they need a session with the controller:
 * - A fenced member of the ELR is elected only after the leader itself has been fenced.
 * - A successor commits only with min.insync.replicas replicas that know its epoch. This is no
 * proof by itself: the setting may have been lowered, or replicas added, since the leader was cut
 * off. */
static bool is_confirmed(const struct leadership_evidence *evidence)
{
    if (evidence->awaited_count > 0) {
        return false;
    }
    if (evidence->failed_count + evidence->failed_fenced_count == 0) {
        return true;
    }
    return evidence->has_session &&
           (evidence->failed_count == 0 || evidence->unconfirmed_count < evidence->min_isr);
}

static struct candidate *find_or_add_candidate(struct leadership_check *check, int32_t broker_id)
{
    struct candidate *candidate = ARRAY_FIND(item, check->candidates.items, check->candidates.count,
                                             item->broker_id == broker_id);
    if (candidate == NULL) {
        candidate =
            MEM_PUSH(check->candidates.items, check->candidates.count, check->candidates.capacity);
        *candidate = (struct candidate){.broker_id = broker_id, .retry_at_ms = INT64_MIN};
    }
    return candidate;
}

static bool may_share(const struct rpc_entry *a, const struct rpc_entry *b)
{
    (void)a;
    (void)b;
    return true;
}

static const void *build_request(struct rpc_entry *const *entries, int32_t count,
                                 struct arena *arena)
{
    struct offset_for_leader_epoch_request *request = arena_alloc(arena, sizeof *request);
    wire_defaults(&wire_offset_for_leader_epoch_request, request);
    ITEMS_NEW_EXACT(arena, request->topics, count);
    for (int32_t i = 0; i < count; i++) {
        struct epoch_query *query = (struct epoch_query *)entries[i];
        const struct leadership_check *check = query->base.ctx;
        struct offset_for_leader_epoch_request_topic *topic = &request->topics.items[i];
        query->last_read = check->last_read;
        request->replica_id = check->replica->manager->config.broker_id;
        topic->topic = wire_str(arena_strdup(arena, check->replica->topic));
        ITEMS_NEW_EXACT(arena, topic->partitions, 1);
        topic->partitions.items[0] = (struct offset_for_leader_epoch_request_partition){
            .partition = check->replica->key.partition,
            .current_leader_epoch = (int32_t)MIN((int64_t)check->leader_epoch + 1, INT32_MAX),
            .leader_epoch = check->leader_epoch};
    }
    return request;
}

static enum kafka_error find_reply(const struct replica *replica,
                                   const struct client_result *result)
{
    const struct offset_for_leader_epoch_response *response = result->response;
    for (int32_t i = 0; result->error == ERR_NONE && i < response->topics.count; i++) {
        FOR_EACH_ITEM(part, response->topics.items[i].partitions) {
            if (part->partition == replica->key.partition &&
                wire_str_is(response->topics.items[i].topic, replica->topic)) {
                return part->error_code;
            }
        }
    }
    return KAFKA_NETWORK_EXCEPTION;
}

static void on_query_done(struct rpc_entry *entry, const struct client_result *result)
{
    const struct epoch_query *query = (const struct epoch_query *)entry;
    struct leadership_check *check = entry->ctx;
    const struct replica *replica = check->replica;
    struct candidate *candidate = find_or_add_candidate(check, entry->broker_id);
    enum kafka_error reply = find_reply(replica, result);
    ASSERT(candidate->is_asked && query->last_read > 0);
    candidate->is_asked = false;
    if (reply == KAFKA_UNKNOWN_LEADER_EPOCH) {
        candidate->confirmed_read = query->last_read;
    } else if (reply == KAFKA_NONE || reply == KAFKA_FENCED_LEADER_EPOCH) {
        check->is_replaced = true; /* The candidate leads the next epoch, or knows a later one. */
    } else {
        candidate->failed_read = query->last_read;
        candidate->retry_at_ms = env_now_ms(replica->manager->env) + LEADERSHIP_POLL_MS;
        replica_log_line(replica, LOGGER_DEBUG, "%s-%d: broker %d has not confirmed the leader: %s",
                         replica->topic, replica->key.partition, entry->broker_id,
                         result->error != ERR_NONE ? result->error_message
                                                   : kafka_error_name(reply));
    }
    check->on_reply(check->ctx);
}

static void ask_candidate(struct leadership_check *check, struct candidate *candidate)
{
    static const struct rpc_entry_type type = {.api_key = WIRE_OFFSET_FOR_LEADER_EPOCH,
                                               .min_version = 3,
                                               .max_version = 4,
                                               .channel = RPC_CHANNEL_LEADERSHIP,
                                               .timeout_ms = REQUEST_TIMEOUT_MS,
                                               .entry_bytes = sizeof(struct epoch_query),
                                               .may_share = may_share,
                                               .build_request = build_request,
                                               .done = on_query_done};
    if (candidate->is_asked || env_now_ms(check->replica->manager->env) < candidate->retry_at_ms) {
        return;
    }
    ASSERT(check->batcher != NULL);
    struct epoch_query *query = rpc_enqueue(check->batcher, &type, &check->queries);
    query->base.broker_id = candidate->broker_id;
    query->base.ctx = check;
    candidate->is_asked = true;
}

/* Adds a follower to the evidence for a read, and asks it if it has yet to confirm that read. */
static void poll_follower(struct leadership_check *check, int32_t broker_id, int64_t read_number,
                          struct leadership_evidence *evidence)
{
    const struct replica *replica = check->replica;
    const struct image_partition *partition = replica_metadata(replica);
    bool is_in_isr = isr_maximal_has(replica, broker_id);
    bool is_in_elr = partition != NULL && ids_contain(partition->elr, broker_id);
    if (!is_in_isr && !is_in_elr) {
        evidence->unconfirmed_count++;
        return;
    }
    struct candidate *candidate = find_or_add_candidate(check, broker_id);
    if (candidate->confirmed_read >= read_number) {
        return;
    }
    const struct image_broker *broker = replicas_broker(replica->manager, broker_id);
    evidence->unconfirmed_count++;
    if (candidate->failed_read < read_number) {
        evidence->awaited_count++;
    } else if (!is_in_isr && (broker == NULL || broker->fenced)) {
        evidence->failed_fenced_count++;
    } else {
        evidence->failed_count++;
    }
    ask_candidate(check, candidate);
}

enum leadership_verdict leadership_check_poll(struct leadership_check *check, int64_t read_number)
{
    const struct replica *replica = check->replica;
    struct replica_manager *manager = replica->manager;
    ASSERT(read_number > 0 && read_number <= check->last_read);
    if (check->is_replaced || replica_check(replica, check->leader_epoch, true) != KAFKA_NONE ||
        replica_is_isolated(replica)) {
        return LEADERSHIP_LOST;
    }
    struct leadership_evidence evidence = {
        .min_isr = replica_min_isr(replica),
        .has_session = !isolation_session_expired(&manager->isolation, env_now_ms(manager->env))};
    FOR_EACH_ITEM(follower, replica->followers) {
        poll_follower(check, follower->id, read_number, &evidence);
    }
    return is_confirmed(&evidence) ? LEADERSHIP_CONFIRMED : LEADERSHIP_UNCONFIRMED;
}

int64_t leadership_check_begin(struct leadership_check *check)
{
    return ++check->last_read;
}

struct leadership_check *leadership_check_new(struct replica *replica, struct rpc_batcher *batcher,
                                              void (*on_reply)(void *ctx), void *ctx)
{
    struct leadership_check *check =
        MEM_NEW(struct leadership_check, .replica = replica, .leader_epoch = replica->leader_epoch,
                .batcher = batcher, .on_reply = on_reply, .ctx = ctx);
    list_init(&check->queries);
    return check;
}

void leadership_check_free(struct leadership_check *check)
{
    rpc_cancel_entries(&check->queries);
    mem_free(check->candidates.items);
    mem_free(check);
}
