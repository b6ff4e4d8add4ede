/* A member of the share group. It has a share session with each leader of its partitions, fetches
 * in both acquire modes, and accepts, releases, rejects, renews or abandons what it receives. While
 * faults are injected it also pauses, closes sessions and leaves the group. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "broker/server/server_internal.h"
#include "common/base/assert.h"
#include "common/wire/messages/share_acknowledge.h"
#include "common/wire/messages/share_fetch.h"
#include "common/wire/messages/share_group_heartbeat.h"
#include "common/wire/record_iterator.h"
#include "tests/sim/checkers/excused_losses.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/workloads/share_group.h"
#include "tests/sim/checkers/remote_reads.h"

enum { THINK_MS = 200, HEARTBEAT_MS = 500, CLOSE_EPOCH = -1, BATCH_MAX_BYTES = 1 << 20 };
/* These extend enum share_ack, for a record that a request does not acknowledge. */
enum { KEEP = -1, ABANDON = -2 };

struct held_record {
    int part;
    int64_t offset;
    int delivery_count;
    bool is_gap;
    int ack; /* In the request in flight. */
};

struct session {
    struct share_member *member;
    struct server *server;
    struct share_session_history history;
    int32_t epoch;  /* Of the next request. */
    unsigned parts; /* The partitions that the session has, as a bit mask. */
    struct held_record *held;
    size_t held_count;
    size_t held_capacity;
    /* The remaining fields describe the request in flight. */
    bool in_flight;
    bool fetches;
    bool follows_final_crash;
    int32_t record_limit; /* INT32_MAX unless the acquire mode is record_limit. */
    int incarnation;
    int32_t leader_epochs[SHARE_PARTS_MAX];
};

struct share_member {
    struct actor actor;
    char id[32];
    int32_t epoch;
    bool heartbeat_in_flight;
    int64_t next_heartbeat_ms;
    unsigned assigned;
    struct uuid topic_ids[SHARE_PARTS_MAX];
    struct session sessions[SERVERS_MAX];
};

static struct simulation *run_of(const struct session *session)
{
    return session->member->actor.simulation;
}

static int find_part(const struct share_member *member, const struct uuid *topic_id,
                     int32_t partition)
{
    const struct share_workload *workload = member->actor.simulation->shares;
    for (int part = 0; part < workload->part_count; part++) {
        if (uuid_equal(&member->topic_ids[part], topic_id) &&
            workload->parts[part].partition == partition) {
            return part;
        }
    }
    UNREACHABLE("the response names a partition that the member does not consume");
}

static bool succeeded(struct share_member *member, const char *api, int16_t error)
{
    if (error != KAFKA_NONE && !kafka_error_retriable(error) &&
        error != KAFKA_INVALID_RECORD_STATE && error != KAFKA_FENCED_STATE_EPOCH &&
        !exempt(EXEMPT_LOST_SHARE_STATE,
                error == KAFKA_UNKNOWN_SERVER_ERROR &&
                    excused_losses_affect_topic(member->actor.simulation, SHARE_STATE_TOPIC))) {
        report_violation(&member->actor.simulation->status, "share group: %s of %s failed with %s",
                         api, member->actor.name, kafka_error_name(error));
    }
    if (error != KAFKA_NONE && error != KAFKA_INVALID_RECORD_STATE) {
        sim_client_refresh_metadata(member->actor.client);
    }
    return error == KAFKA_NONE;
}

static void on_heartbeat(struct call *call, const struct client_result *result)
{
    struct share_member *member = call->ctx;
    const struct share_group_heartbeat_request *request = call->body;
    const struct share_group_heartbeat_response *response = result->response;
    int16_t error = result->error == ERR_NONE ? response->error_code : KAFKA_NETWORK_EXCEPTION;
    member->heartbeat_in_flight = false;
    if (request->member_epoch < 0 || error == KAFKA_UNKNOWN_MEMBER_ID ||
        error == KAFKA_FENCED_MEMBER_EPOCH || error == KAFKA_GROUP_ID_NOT_FOUND) {
        member->epoch = 0;
        member->assigned = 0;
    } else if (!succeeded(member, "ShareGroupHeartbeat", error)) {
        sim_client_forget_coordinator(member->actor.client, SHARE_GROUP);
    } else {
        member->epoch = response->member_epoch;
        member->assigned = response->assignment != NULL ? 0 : member->assigned;
        for (int32_t t = 0;
             response->assignment != NULL && t < response->assignment->topic_partitions.count;
             t++) {
            const struct share_group_heartbeat_response_topic_partitions *topic =
                &response->assignment->topic_partitions.items[t];
            for (int32_t p = 0; p < topic->partitions.count; p++) {
                member->assigned |=
                    1U << find_part(member, &topic->topic_id, topic->partitions.items[p]);
            }
        }
    }
}

/* Every heartbeat has the subscription, so that a lost response cannot hide an assignment. */
static void heartbeat(struct share_member *member, int32_t epoch)
{
    const struct share_workload *workload = member->actor.simulation->shares;
    struct call *call =
        call_new(member->actor.client, WIRE_SHARE_GROUP_HEARTBEAT, 1, on_heartbeat, member);
    struct share_group_heartbeat_request *body = call->body;
    body->group_id = wire_str(SHARE_GROUP);
    body->member_id = wire_str(member->id);
    body->member_epoch = epoch;
    ALLOC_ITEMS(&call->arena, body->subscribed_topic_names, workload->part_count);
    for (int part = 0; part < workload->part_count; part++) {
        body->subscribed_topic_names.items[part] = wire_str(workload->parts[part].topic);
    }
    member->heartbeat_in_flight = true;
    member->next_heartbeat_ms = env_now_ms(member->actor.env) + HEARTBEAT_MS;
    call_send(call, cluster_coordinator(SHARE_GROUP), SHARE_REQUEST_TIMEOUT_MS, 0);
}

/* Returns the leader epoch that the session's broker knows, or -1. */
static int32_t known_leader_epoch(const struct session *session, int part)
{
    const struct txn_part *partition = &run_of(session)->shares->parts[part];
    const struct replica *replica =
        server_find_replica(session->server, partition->topic, partition->partition);
    return replica != NULL ? replica_leader_epoch(replica) : -1;
}

static struct share_exchange exchange_of(struct session *session, const struct call *call, int part)
{
    struct simulation *run = run_of(session);
    const struct txn_part *partition = &run->shares->parts[part];
    int32_t epoch = session->incarnation == session->server->incarnation
                        ? known_leader_epoch(session, part)
                        : -1;
    return (struct share_exchange){
        .session = &session->history,
        .part = part,
        .sent_us = call->sent_us,
        .received_us = sim_now_us(run->sim),
        .min_leader_epoch = session->leader_epochs[part],
        .max_leader_epoch = epoch >= 0 ? epoch
                                       : checker_committed_leader_epoch(
                                             run->checker, partition->topic, partition->partition)};
}

static void end_session(struct session *session)
{
    share_history_session_ended(&session->history);
    session->epoch = 0;
    session->parts = 0;
    session->held_count = 0;
}

static void complete_acks(struct session *session, const struct share_exchange *exchange,
                          int16_t error)
{
    struct simulation *run = run_of(session);
    /* A leader that has reloaded the share partition may have acquired fewer records than before.
     * Kafka 4.3.1 also returns INVALID_REQUEST then (SharePartition.acknowledge). */
    bool is_confirmed =
        error != KAFKA_INVALID_REQUEST && succeeded(session->member, "an acknowledgement", error);
    size_t kept = 0;
    for (size_t i = 0; i < session->held_count; i++) {
        struct held_record *held = &session->held[i];
        if (held->part == exchange->part && held->ack >= 0 && is_confirmed) {
            share_history_ack_confirmed(run->shares->history, exchange, held->offset,
                                        (enum share_ack)held->ack, held->delivery_count);
            run->stats->share_acks++;
            held->ack = held->ack == ACK_RENEW ? KEEP : held->ack;
        }
        if (held->part != exchange->part || held->ack == KEEP) {
            session->held[kept++] = *held;
        }
    }
    session->held_count = kept;
    sim_note(run->sim, "%s: acknowledgements of partition %d on broker %d: %s",
             session->member->actor.name, exchange->part, session->server->id,
             kafka_error_name(error));
}

/* Returns true if compaction may remove the record. */
static bool check_record(struct simulation *run, int part, const struct record *record)
{
    if (run->transactions == NULL) {
        client_history_read(run->history, part, record->offset, record->value.data,
                            record->value.size, -1);
        return false;
    }
    int key = txn_decode_int(record->key);
    if (key >= 0) {
        txn_history_read(run->transactions, txn_decode_int(record->value), part, record->offset,
                         key);
    }
    return run->shares->parts[part].compacted && key < TXN_SHARED_KEYS;
}

/* Marks the acquired records, of which there are `count`, that the response has data for. */
static void match_records(struct session *session, const struct share_exchange *exchange,
                          struct wire_records records, size_t count, bool *may_vanish)
{
    struct held_record *acquired = session->held + session->held_count - count;
    size_t size = records.size > 0 ? (size_t)records.size : 0;
    size_t next = 0;
    struct batch batch;
    for (size_t at = 0;
         at < size && batch_parse(records.data + at, size - at, &batch, NULL) == ERR_NONE;
         at += batch.size) {
        struct record_iterator iterator;
        struct record record;
        if (!batch_crc_ok(records.data + at, &batch) ||
            record_iterator_init(&iterator, records.data + at, batch.size, BATCH_MAX_BYTES, NULL) !=
                ERR_NONE) {
            report_violation(&run_of(session)->status,
                             "share group: the batch at offset %lld is corrupt",
                             (long long)batch.base_offset);
            return;
        }
        while (!(batch.attributes & BATCH_CONTROL) && record_iterator_next(&iterator, &record)) {
            while (next < count && acquired[next].offset < record.offset) {
                next++;
            }
            if (next < count && acquired[next].offset == record.offset) {
                acquired[next].is_gap = false;
                may_vanish[next] = check_record(run_of(session), exchange->part, &record);
            }
        }
        record_iterator_free(&iterator);
    }
}

static void forget_held(struct session *session, int part, int64_t first, int64_t last)
{
    size_t kept = 0;
    for (size_t i = 0; i < session->held_count; i++) {
        const struct held_record *held = &session->held[i];
        if (held->part != part || held->offset < first || held->offset > last) {
            session->held[kept++] = *held;
        }
    }
    session->held_count = kept;
}

static void receive_records(struct session *session, const struct share_exchange *exchange,
                            const struct share_fetch_response_partition *in, struct arena *arena)
{
    struct simulation *run = run_of(session);
    int part = exchange->part;
    size_t count = 0;
    for (int32_t i = 0; i < in->acquired_records.count; i++) {
        const struct share_fetch_response_acquired_records *range = &in->acquired_records.items[i];
        sim_note(run->sim, "%s: acquires %lld-%lld of partition %d with count %d on broker %d",
                 session->member->actor.name, (long long)range->first_offset,
                 (long long)range->last_offset, part, range->delivery_count, session->server->id);
        forget_held(session, part, range->first_offset, range->last_offset);
        for (int64_t offset = range->first_offset; offset <= range->last_offset; offset++) {
            *MEM_PUSH(session->held, session->held_count, session->held_capacity) =
                (struct held_record){part, offset, range->delivery_count, true, KEEP};
            count++;
        }
    }
    if (count == 0) {
        return;
    }
    bool *may_vanish = arena_array(arena, count, sizeof *may_vanish);
    int32_t record_count = 0;
    match_records(session, exchange, in->records, count, may_vanish);
    for (size_t i = 0; i < count; i++) {
        const struct held_record *held = &session->held[session->held_count - count + i];
        share_history_delivered(run->shares->history, exchange, held->offset, held->delivery_count,
                                may_vanish[i]);
        if (held->is_gap) {
            share_group_check_skipped(run, part, held->offset, "is acquired, but has no record");
        }
        record_count += !held->is_gap;
    }
    run->stats->share_deliveries += count;
    run->shares->has_delivered = true;
    if (record_count > session->record_limit) {
        report_violation(&run->status, "share group: %d records were acquired with a limit of %d",
                         record_count, session->record_limit);
    }
}

/* Returns true if the response has results. */
static bool complete_request(struct session *session, const struct call *call, int16_t error)
{
    struct share_workload *workload = run_of(session)->shares;
    session->in_flight = false;
    for (int part = 0; session->fetches && part < workload->part_count; part++) {
        if ((session->parts & 1U << part) != 0 && error != KAFKA_NETWORK_EXCEPTION) {
            share_history_count_fetch(workload->history, part, -1);
        }
    }
    if (!succeeded(session->member, wire_api_of(call->request.api_key)->name, error)) {
        sim_note(run_of(session)->sim, "%s: the session with broker %d ends with %s",
                 session->member->actor.name, session->server->id, kafka_error_name(error));
        end_session(session);
        return false;
    }
    share_history_session_is_open(workload->history, &session->history, call->sent_us);
    return true;
}

static bool has_fetched(struct session *session, const struct call *call,
                        const struct txn_part *data, int16_t error)
{
    if (excused_losses_explain_error(run_of(session), data->topic, data->partition, 0, error)) {
        return false;
    }
    if (remote_reads_explain_error(data->topic, data->partition, call->sent_us, error)) {
        sim_client_refresh_metadata(session->member->actor.client);
        return false;
    }
    return succeeded(session->member, "ShareFetch", error);
}

static void on_fetched(struct call *call, const struct client_result *result)
{
    struct session *session = call->ctx;
    const struct share_fetch_response *response = result->response;
    if (!complete_request(session, call,
                          response != NULL ? response->error_code : KAFKA_NETWORK_EXCEPTION)) {
        return;
    }
    unsigned fetched = session->fetches && session->follows_final_crash ? session->parts : 0;
    for (int32_t t = 0; t < response->responses.count; t++) {
        const struct share_fetch_response_topic *topic = &response->responses.items[t];
        for (int32_t p = 0; p < topic->partitions.count; p++) {
            const struct share_fetch_response_partition *in = &topic->partitions.items[p];
            struct share_exchange exchange = exchange_of(
                session, call, find_part(session->member, &topic->topic_id, in->partition_index));
            complete_acks(session, &exchange, in->acknowledge_error_code);
            const struct txn_part *data = &run_of(session)->shares->parts[exchange.part];
            if (has_fetched(session, call, data, in->error_code)) {
                receive_records(session, &exchange, in, &call->arena);
            } else {
                fetched &= ~(1U << exchange.part);
            }
        }
    }
    for (int part = 0; part < SHARE_PARTS_MAX; part++) {
        run_of(session)->shares->final_fetches[part] += (fetched & 1U << part) != 0;
    }
    session->epoch++;
}

static void on_acknowledged(struct call *call, const struct client_result *result)
{
    struct session *session = call->ctx;
    const struct share_acknowledge_response *response = result->response;
    if (!complete_request(session, call,
                          response != NULL ? response->error_code : KAFKA_NETWORK_EXCEPTION)) {
        return;
    }
    for (int32_t t = 0; t < response->responses.count; t++) {
        const struct share_acknowledge_response_topic *topic = &response->responses.items[t];
        for (int32_t p = 0; p < topic->partitions.count; p++) {
            const struct share_acknowledge_response_partition *in = &topic->partitions.items[p];
            struct share_exchange exchange = exchange_of(
                session, call, find_part(session->member, &topic->topic_id, in->partition_index));
            complete_acks(session, &exchange, in->error_code);
        }
    }
    session->epoch++;
    if (((const struct share_acknowledge_request *)call->body)->share_session_epoch < 0) {
        end_session(session);
    }
}

static int compare_held(const void *left, const void *right)
{
    const struct held_record *a = left;
    const struct held_record *b = right;
    return a->part != b->part ? a->part - b->part
                              : (a->offset > b->offset) - (a->offset < b->offset);
}

/* Decides what the next request does with each held record. Neighbours mostly share a decision. */
static void choose_acks(struct session *session, bool renews)
{
    static const int choices[] = {ACK_ACCEPT,  ACK_ACCEPT,  ACK_ACCEPT, ACK_ACCEPT, ACK_ACCEPT,
                                  ACK_ACCEPT,  ACK_ACCEPT,  ACK_ACCEPT, ACK_REJECT, ACK_RELEASE,
                                  ACK_RELEASE, ACK_RELEASE, KEEP,       KEEP,       ABANDON};
    struct simulation *run = run_of(session);
    int ack = ACK_ACCEPT;
    size_t kept = 0;
    if (session->held_count > 0) {
        qsort(session->held, session->held_count, sizeof *session->held, compare_held);
    }
    for (size_t i = 0; i < session->held_count; i++) {
        struct held_record held = session->held[i];
        if (!run->recovering && (i == 0 || random_chance(run, 20))) {
            ack = renews && random_chance(run, 60)
                      ? ACK_RENEW
                      : choices[random_below(run, sizeof choices / sizeof choices[0])];
        }
        held.ack = held.is_gap ? ACK_GAP : ack;
        if (held.ack >= 0) {
            share_history_ack_sent(run->shares->history, &session->history, held.part, held.offset,
                                   (enum share_ack)held.ack);
        }
        if (held.ack != ABANDON) {
            session->held[kept++] = held;
        }
    }
    session->held_count = kept;
}

/* Fills in the acknowledgements of one partition. A batch has one type, or one for each offset. */
static void list_acks(const struct session *session, int part, struct arena *arena,
                      struct share_acknowledge_request_partition *out)
{
    int8_t *types = arena_array(arena, session->held_count, sizeof *types);
    struct share_acknowledge_request_acknowledgement_batch *batch = NULL;
    out->partition_index = run_of(session)->shares->parts[part].partition;
    for (size_t i = 0; i < session->held_count; i++) {
        const struct held_record *held = &session->held[i];
        if (held->part != part || held->ack < 0) {
            continue;
        }
        types[i] = (int8_t)held->ack;
        if (batch == NULL || batch->last_offset + 1 != held->offset) {
            batch = PUSH_ITEM(arena, out->acknowledgement_batches);
            batch->first_offset = held->offset;
            batch->acknowledge_types.items = &types[i];
        }
        bool is_uniform =
            batch->acknowledge_types.count <= 1 && batch->acknowledge_types.items[0] == types[i];
        batch->last_offset = held->offset;
        batch->acknowledge_types.count =
            is_uniform ? 1 : (int32_t)(held->offset - batch->first_offset + 1);
    }
}

static struct call *new_acknowledge(struct session *session, int32_t epoch, bool renews)
{
    struct share_member *member = session->member;
    struct call *call =
        call_new(member->actor.client, WIRE_SHARE_ACKNOWLEDGE, 2, on_acknowledged, session);
    struct share_acknowledge_request *body = call->body;
    body->group_id = wire_str(SHARE_GROUP);
    body->member_id = wire_str(member->id);
    body->share_session_epoch = epoch;
    body->is_renew_ack = renews;
    for (int part = 0; part < run_of(session)->shares->part_count; part++) {
        struct share_acknowledge_request_partition partition = {0};
        list_acks(session, part, &call->arena, &partition);
        if (partition.acknowledgement_batches.count > 0) {
            struct share_acknowledge_request_topic *topic = PUSH_ITEM(&call->arena, body->topics);
            topic->topic_id = member->topic_ids[part];
            *ALLOC_ITEMS(&call->arena, topic->partitions, 1) = partition;
        }
    }
    return call;
}

static void add_fetched_partition(struct session *session, int part, bool is_wanted,
                                  struct call *call)
{
    struct share_fetch_request *body = call->body;
    struct share_acknowledge_request_partition acks = {0};
    list_acks(session, part, &call->arena, &acks);
    bool is_in_session = (session->parts & 1U << part) != 0;
    if (acks.acknowledgement_batches.count > 0 || (is_wanted && !is_in_session)) {
        struct share_fetch_request_topic *topic = &body->topics.items[body->topics.count++];
        struct share_fetch_request_partition *out = ALLOC_ITEMS(&call->arena, topic->partitions, 1);
        topic->topic_id = session->member->topic_ids[part];
        out->partition_index = acks.partition_index;
        ALLOC_ITEMS(&call->arena, out->acknowledgement_batches, acks.acknowledgement_batches.count);
        for (int32_t i = 0; i < out->acknowledgement_batches.count; i++) {
            memcpy(&out->acknowledgement_batches.items[i], &acks.acknowledgement_batches.items[i],
                   sizeof *out->acknowledgement_batches.items);
        }
        session->parts |= 1U << part;
    } else if (is_in_session && !is_wanted) {
        struct share_fetch_request_forgotten_topic *topic =
            &body->forgotten_topics_data.items[body->forgotten_topics_data.count++];
        topic->topic_id = session->member->topic_ids[part];
        *ALLOC_ITEMS(&call->arena, topic->partitions, 1) = acks.partition_index;
        session->parts &= ~(1U << part);
    }
}

static struct call *new_fetch(struct session *session, unsigned wanted, bool renews)
{
    struct simulation *run = run_of(session);
    struct call *call =
        call_new(session->member->actor.client, WIRE_SHARE_FETCH, 2, on_fetched, session);
    struct share_fetch_request *body = call->body;
    body->group_id = wire_str(SHARE_GROUP);
    body->member_id = wire_str(session->member->id);
    body->share_session_epoch = session->epoch;
    body->is_renew_ack = renews;
    body->max_bytes = 0; /* A renewal must not fetch. */
    if (!renews) {
        bool is_small = !run->recovering && random_chance(run, 50);
        body->max_wait_ms = run->producers_done ? 200 : (int32_t)random_below(run, 300);
        body->min_bytes = 1;
        body->max_bytes = is_small && random_chance(run, 50) ? 1 + (int32_t)random_below(run, 2000)
                                                             : BATCH_MAX_BYTES;
        body->max_records = is_small ? 1 + (int32_t)random_below(run, 20) : 500;
        body->batch_size = 1 + (int32_t)random_below(run, body->max_records);
        body->share_acquire_mode = (int8_t)random_chance(run, 40);
    }
    session->fetches = !renews;
    session->record_limit = body->share_acquire_mode == 1 ? body->max_records : INT32_MAX;
    body->topics.items = arena_array(&call->arena, SHARE_PARTS_MAX, sizeof *body->topics.items);
    body->forgotten_topics_data.items =
        arena_array(&call->arena, SHARE_PARTS_MAX, sizeof *body->forgotten_topics_data.items);
    for (int part = 0; part < run->shares->part_count; part++) {
        add_fetched_partition(session, part, (wanted & 1U << part) != 0, call);
        share_history_count_fetch(run->shares->history, part,
                                  session->fetches && (session->parts & 1U << part) != 0);
    }
    return call;
}

/* Sometimes fails the leader or a share coordinator while it stores an acknowledgement. */
static void inject_fault(struct session *session)
{
    struct simulation *run = run_of(session);
    int tracked = checker_find_log(run->checker, SHARE_STATE_TOPIC,
                                   (int32_t)random_below(run, SHARE_STATE_PARTITIONS));
    const struct server *target =
        random_chance(run, 30) ? session->server : checker_leader(run->checker, tracked);
    if (target != NULL && random_chance(run, 30)) {
        faults_on_coordinator_write(run, target->id);
    }
}

static void send_request(struct session *session, unsigned wanted)
{
    struct simulation *run = run_of(session);
    bool has_records = session->held_count > 0;
    bool closes =
        session->epoch > 0 && (wanted == 0 || (!run->recovering && random_chance(run, 3)));
    bool renews = has_records && !closes && !run->recovering && random_chance(run, 15);
    choose_acks(session, renews);
    session->fetches = false;
    struct call *call =
        closes || (has_records && random_chance(run, 30))
            ? new_acknowledge(session, closes ? CLOSE_EPOCH : session->epoch, renews)
            : new_fetch(session, wanted, renews);
    if (closes) {
        share_history_session_ended(&session->history);
    }
    if (has_records) {
        inject_fault(session);
    }
    session->in_flight = true;
    session->follows_final_crash = run->final_crash_done;
    session->incarnation = session->server->incarnation;
    for (int part = 0; part < run->shares->part_count; part++) {
        session->leader_epochs[part] = known_leader_epoch(session, part);
    }
    call_send(call, cluster_broker(session->server->id), SHARE_REQUEST_TIMEOUT_MS,
              sim_now_us(run->sim));
}

/* Stores the assigned partitions of each broker. Returns false while a topic is unknown. */
static bool find_leaders(struct share_member *member, unsigned *wanted)
{
    const struct share_workload *workload = member->actor.simulation->shares;
    for (int part = 0; part < workload->part_count; part++) {
        const struct txn_part *partition = &workload->parts[part];
        const struct route *route = sim_client_route(member->actor.client, partition->topic);
        if (route == NULL) {
            return false;
        }
        member->topic_ids[part] = route->id;
        int32_t leader = txn_leader(&member->actor, partition->topic, partition->partition);
        if (leader > 0) {
            wanted[leader - 1] |= member->assigned & 1U << part;
        }
    }
    return true;
}

static void step(struct actor *actor)
{
    struct share_member *member = CONTAINER_OF(actor, struct share_member, actor);
    struct simulation *run = actor->simulation;
    unsigned wanted[SERVERS_MAX] = {0};
    bool pauses = !run->recovering && random_chance(run, 1);
    actor_within(actor, pauses ? 2 * CONSUMER_TIMEOUT_MS : THINK_MS);
    if (!find_leaders(member, wanted)) {
        return;
    }
    if (!member->heartbeat_in_flight &&
        (member->assigned == 0 || env_now_ms(actor->env) >= member->next_heartbeat_ms)) {
        bool leaves = member->assigned != 0 && !run->recovering && random_chance(run, 3);
        heartbeat(member, leaves ? -1 : member->epoch);
    }
    for (int i = 0; i < run->broker_count; i++) {
        struct session *session = &member->sessions[i];
        /* A leader without the group's configs would start at the latest offset. */
        if (session->in_flight || (session->epoch == 0 && wanted[i] == 0)) {
            continue;
        }
        if (session->epoch > 0 || share_group_is_configured(session->server)) {
            send_request(session, wanted[i]);
        } else {
            sim_client_refresh_metadata(actor->client);
        }
    }
}

static bool finished(struct actor *actor)
{
    (void)actor;
    return true; /* share_admin.c waits for the group's progress. */
}

static void share_member_free(struct actor *actor)
{
    struct share_member *member = CONTAINER_OF(actor, struct share_member, actor);
    actor_fini(actor);
    for (int i = 0; i < SERVERS_MAX; i++) {
        mem_free(member->sessions[i].held);
    }
    mem_free(member);
}

struct actor *share_member_new(struct simulation *run, int index)
{
    static const struct actor_ops ops = {
        .step = step, .finished = finished, .free = share_member_free};
    struct share_member *member = mem_zalloc(sizeof *member);
    struct uuid id = uuid_from_number((uint64_t)index + 1);
    char name[24];
    uuid_format(&id, member->id);
    for (int i = 0; i < SERVERS_MAX; i++) {
        member->sessions[i] = (struct session){.member = member, .server = &run->servers[i]};
    }
    snprintf(name, sizeof name, "share-member%d", index);
    actor_init(&member->actor, &ops, run, name);
    return &member->actor;
}
