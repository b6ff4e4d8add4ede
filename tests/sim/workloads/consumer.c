/* Consumer workload: fetches every partition and checks for gaps. A tailing consumer keeps its
 * position across failures. An auditing consumer restarts at offset 0 after every server start and
 * must see every record that was acknowledged or consumed before.
 *
 * A consumer with a rack follows the preferred read replica (KIP-392). Consumers also check that
 * the high watermark never decreases within a leader epoch, and that ListOffsets agrees with
 * earlier fetches. */
#include <stdio.h>
#include <string.h>

#include "broker/log/format/format.h"
#include "common/base/mem.h"
#include "common/wire/batch.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/list_offsets.h"
#include "common/wire/record_iterator.h"
#include "tests/sim/checkers/excused_losses.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/checkers/lost_records.h"
#include "tests/sim/checkers/new_history.h"
#include "tests/sim/checkers/remote_reads.h"

/* RACK_SINCE is the first Fetch version that carries the consumer's rack (KIP-392). */
enum { NO_REPLICA = -1, RACK_SINCE = 11 };
/* EPOCHS_SINCE is the first Fetch version that carries the current leader epoch (KIP-320). */
enum { EPOCHS_SINCE = 9, LIST_OFFSETS_PERCENT = 8 };
enum { LATEST = -1, LARGEST_TIME = -3, LOOK_BACK_MS = 5000 };
enum { WAIT_MS = 300, TIMEOUT_MS = 2000, DECOMPRESS_MAX_BYTES = 1 << 22 };

/* The high watermark and last stable offset that Fetch responses reported for a partition. They are
 * kept to check that neither decreases within a leader epoch. */
struct watermarks {
    int32_t epoch;
    int64_t high; /* High watermark in `epoch`. */
    int64_t stable;
    int64_t max_high; /* Highest high watermark in any epoch. */
};

struct seen {
    int64_t offset;
    int64_t time_ms; /* Timestamp of the last consumed record; 0 if there is none yet. */
};

struct consumer {
    struct actor actor;
    bool audit;
    int16_t max_version;
    int32_t part_max_bytes;
    bool in_flight;
    int64_t position[PARTS_MAX];
    int64_t goal[PARTS_MAX]; /* The end offsets that a full reread from offset 0 must reach. */
    /* Each partition's highest acknowledged or consumed end offset when the fetch was sent. */
    int64_t high[PARTS_MAX];
    struct watermarks watermarks[PARTS_MAX];
    int32_t epochs[PARTS_MAX];        /* Leader epochs sent in the current fetch. */
    int32_t led_epochs[PARTS_MAX];    /* Those in which the broker then led, or -1. */
    struct seen seen[PARTS_MAX];      /* The last record read from each partition. */
    int32_t lookup_epochs[PARTS_MAX]; /* The last leader epoch that prompted a lookup. */
    int lookup_part;                  /* Partition index of the current ListOffsets request. */
    int64_t lookup_timestamp;         /* The ListOffsets timestamp, LATEST or LARGEST_TIME. */
    char rack[8];                     /* Empty if the consumer has no rack. */
    int32_t read_replica[PARTS_MAX];  /* Preferred read replicas; NO_REPLICA selects the leader. */
    int32_t broker_id;                /* The broker that the current fetch was sent to. */
    /* The count of server starts when the reread from offset 0 began, to detect later restarts. */
    uint64_t audited_starts;
    /* The reread from offset 0 began after the producers had finished. */
    bool audit_written;
    /* The reread from offset 0 began after the final crash of all servers. */
    bool audit_last;
    bool audit_done;
};

static struct consumer *of_actor(struct actor *actor)
{
    return CONTAINER_OF(actor, struct consumer, actor);
}

static struct run_status *status_of(struct consumer *consumer)
{
    return &consumer->actor.simulation->status;
}

/* Returns the first offset from `offset` on whose loss has not been excused. */
static int64_t next_kept(const struct consumer *consumer, int part, int64_t offset)
{
    int32_t partition = 0;
    const struct topic_plan *plan =
        simulation_topic_of(consumer->actor.simulation, part, &partition);
    return excused_losses_next_kept(consumer->actor.simulation, plan->name, partition, offset);
}

static bool has_diverged(const struct consumer *consumer, int part)
{
    return next_kept(consumer, part, INT64_MAX - 1) == DIVERGED_END;
}

/* Moves the position forward to `offset`, or as far towards it as the records are lost. */
static void pass_lost_offsets(struct consumer *consumer, int part, int64_t offset)
{
    offset = MIN(offset, next_kept(consumer, part, consumer->position[part]));
    if (exempt(EXEMPT_LOST_OFFSETS, offset > consumer->position[part])) {
        consumer->position[part] = offset;
    }
}

static void process_batch(struct consumer *consumer, int part, const uint8_t *data,
                          const struct batch *batch)
{
    struct client_history *history = consumer->actor.simulation->history;
    const char *name = client_history_part_name(history, part);
    struct err_text text = {""};
    struct record_iterator walk;
    struct record record;
    if (!batch_crc_ok(data, batch)) {
        report_violation(status_of(consumer),
                         "read: the batch at offset %lld of %s has a wrong CRC",
                         (long long)batch->base_offset, name);
        return;
    }
    if (record_iterator_init(&walk, data, batch->size, DECOMPRESS_MAX_BYTES, &text) != ERR_NONE) {
        report_violation(status_of(consumer),
                         "the consumer cannot decode the batch at offset %lld of %s: %s",
                         (long long)batch->base_offset, name, text.text);
        return;
    }
    while (!status_of(consumer)->failed && record_iterator_next(&walk, &record)) {
        if (record.offset < consumer->position[part]) {
            continue; /* The first batch may contain records before the fetch offset. */
        }
        pass_lost_offsets(consumer, part, record.offset);
        if (record.offset > consumer->position[part]) {
            report_violation(
                status_of(consumer), "offset gap: offset %lld of %s is followed by %lld",
                (long long)consumer->position[part] - 1, name, (long long)record.offset);
            break;
        }
        client_history_read(history, part, record.offset, record.value.data, record.value.size,
                            consumer->led_epochs[part]);
        consumer->position[part] = record.offset + 1;
        consumer->seen[part] = (struct seen){record.offset, record.timestamp};
    }
    if (walk.in.error != ERR_NONE) {
        report_violation(status_of(consumer), "read: malformed record in the batch at %lld of %s",
                         (long long)batch->base_offset, name);
    }
    record_iterator_free(&walk);
    pass_lost_offsets(consumer, part, batch_next_offset(batch));
}

static void process_records(struct consumer *consumer, int part, const struct wire_records *records,
                            int64_t high_watermark)
{
    const uint8_t *at = records->data;
    size_t left = records->size > 0 ? (size_t)records->size : 0;
    while (left > 0 && !status_of(consumer)->failed) {
        struct batch batch;
        struct err_text text = {""};
        enum err error = batch_parse(at, left, &batch, &text);
        if (error == ERR_TRUNCATED) {
            break;
        }
        if (error != ERR_NONE) {
            report_violation(status_of(consumer),
                             "the consumer received a malformed batch at offset %lld of %s: %s",
                             (long long)consumer->position[part],
                             client_history_part_name(consumer->actor.simulation->history, part),
                             text.text);
            return;
        }
        if (batch_last_offset(&batch) >= high_watermark) {
            report_violation(
                status_of(consumer),
                "Fetch for %s returned offset %lld, at or above the high watermark %lld",
                client_history_part_name(consumer->actor.simulation->history, part),
                (long long)batch_last_offset(&batch), (long long)high_watermark);
            return;
        }
        process_batch(consumer, part, at, &batch);
        at += batch.size;
        left -= batch.size;
    }
}

static void check_watermarks(struct consumer *consumer, int part,
                             const struct fetch_response_partition *result)
{
    struct watermarks *watermarks = &consumer->watermarks[part];
    int64_t high = result->high_watermark;
    int64_t stable = result->last_stable_offset;
    bool back = watermarks->epoch == consumer->epochs[part] &&
                (high < watermarks->high || stable < watermarks->stable);
    if ((back && !exempt(EXEMPT_LOST_OFFSETS, has_diverged(consumer, part))) || stable > high) {
        report_violation(status_of(consumer),
                         "%s reported high watermark %lld (last stable offset %lld) in epoch %d, "
                         "after %lld (%lld) in epoch %d",
                         client_history_part_name(consumer->actor.simulation->history, part),
                         (long long)high, (long long)stable, consumer->epochs[part],
                         (long long)watermarks->high, (long long)watermarks->stable,
                         watermarks->epoch);
    }
    watermarks->epoch = consumer->epochs[part];
    watermarks->high = high;
    watermarks->stable = stable;
    watermarks->max_high = high > watermarks->max_high ? high : watermarks->max_high;
}

static void process_part(struct consumer *consumer, int part, int64_t sent_us,
                         const struct fetch_response_partition *result)
{
    struct simulation *run = consumer->actor.simulation;
    bool from_follower = consumer->read_replica[part] == consumer->broker_id;
    if (result->error_code != KAFKA_NONE) {
        sim_client_refresh_metadata(consumer->actor.client);
        consumer->read_replica[part] = NO_REPLICA;
        int32_t partition = 0;
        const char *topic = simulation_topic_of(run, part, &partition)->name;
        if (excused_losses_explain_error(run, topic, partition, consumer->position[part],
                                         result->error_code)) {
            pass_lost_offsets(consumer, part, excused_losses_divergence(run, topic, partition));
            return;
        }
        /* OFFSET_OUT_OF_RANGE from a follower is not a violation, because the follower may lag
         * behind the replica that the consumer read from before. */
        bool behind = from_follower && result->error_code == KAFKA_OFFSET_OUT_OF_RANGE;
        if (!kafka_error_retriable(result->error_code) && !exempt(EXEMPT_LAGGING_REPLICA, behind) &&
            !remote_reads_explain_error(topic, partition, sent_us, result->error_code)) {
            report_violation(&run->status, "Fetch for %s at offset %lld failed with %s",
                             client_history_part_name(run->history, part),
                             (long long)consumer->position[part],
                             kafka_error_name(result->error_code));
        }
        return;
    }
    if (result->preferred_read_replica >= 0) {
        if (consumer->rack[0] == '\0' || result->preferred_read_replica > run->server_count) {
            report_violation(
                &run->status, "Fetch for %s returned the unexpected preferred read replica %d",
                client_history_part_name(run->history, part), (int)result->preferred_read_replica);
        }
        consumer->read_replica[part] = result->preferred_read_replica;
        return;
    }
    if (from_follower) {
        run->stats->follower_reads += result->records.size > 0;
        consumer->read_replica[part] =
            random_chance(run, 5) ? NO_REPLICA : consumer->read_replica[part];
    } else if (consumer->max_version >= EPOCHS_SINCE) {
        check_watermarks(consumer, part, result);
    }
    if (result->high_watermark <
            MIN(consumer->high[part], client_history_end_offset(run->history, part)) &&
        !exempt(EXEMPT_STALE_HIGH_WATERMARK, run->server_count > 1)) {
        report_violation(
            &run->status,
            "%s reported high watermark %lld, but offsets up to %lld were acknowledged or consumed",
            client_history_part_name(run->history, part), (long long)result->high_watermark,
            (long long)consumer->high[part]);
    }
    if (result->log_start_offset > next_kept(consumer, part, 0)) {
        report_violation(
            &run->status, "%s has log start offset %lld although no records were deleted",
            client_history_part_name(run->history, part), (long long)result->log_start_offset);
    }
    process_records(consumer, part, &result->records, result->high_watermark);
}

static int find_part(const struct consumer *consumer, const struct fetch_request *body,
                     const struct fetch_response_response *topic, int32_t partition)
{
    const struct simulation *run = consumer->actor.simulation;
    for (int part = 0; part < client_history_partition_count(run->history); part++) {
        int32_t index = -1;
        const struct topic_plan *plan = simulation_topic_of(run, part, &index);
        if (index != partition) {
            continue;
        }
        if (topic->topic.size > 0 && wire_str_is(topic->topic, plan->name)) {
            return part;
        }
        for (int32_t i = 0; topic->topic.size <= 0 && i < body->topics.count; i++) {
            if (uuid_equal(&body->topics.items[i].topic_id, &topic->topic_id) &&
                wire_str_is(body->topics.items[i].topic, plan->name)) {
                return part;
            }
        }
    }
    return -1;
}

static void on_response(struct call *call, const struct client_result *result)
{
    struct consumer *consumer = call->ctx;
    const struct fetch_response *response = result->response;
    consumer->in_flight = false;
    actor_within(&consumer->actor, consumer->actor.simulation->recovering ? 2 : 50);
    if (result->error != ERR_NONE || response->error_code != KAFKA_NONE) {
        sim_client_refresh_metadata(consumer->actor.client);
        for (int part = 0; part < PARTS_MAX; part++) {
            consumer->read_replica[part] = consumer->read_replica[part] == consumer->broker_id
                                               ? NO_REPLICA
                                               : consumer->read_replica[part];
        }
        return;
    }
    for (int32_t i = 0; i < response->responses.count; i++) {
        const struct fetch_response_response *topic = &response->responses.items[i];
        for (int32_t j = 0; j < topic->partitions.count; j++) {
            const struct fetch_response_partition *partition = &topic->partitions.items[j];
            int part = find_part(consumer, call->body, topic, partition->partition_index);
            if (part < 0) {
                report_violation(status_of(consumer),
                                 "Fetch response contains a partition that was not requested");
            } else {
                process_part(consumer, part, call->sent_us, partition);
            }
        }
    }
}

static void add_part(struct consumer *consumer, struct call *call, int part,
                     const struct topic_plan *plan, int32_t partition, const struct route *route)
{
    struct fetch_request *body = call->body;
    struct fetch_request_topic *topic = &body->topics.items[body->topics.count];
    if (body->topics.count > 0 && wire_str_is(topic[-1].topic, plan->name)) {
        topic--;
    } else {
        body->topics.count++;
        topic->topic = wire_str(plan->name);
        topic->topic_id = route->id;
        topic->partitions.items =
            arena_array(&call->arena, ROUTE_PARTITIONS_MAX, sizeof *topic->partitions.items);
    }
    struct fetch_request_partition *p = &topic->partitions.items[topic->partitions.count++];
    wire_struct_defaults(&wire_struct_fetch_request_partition, p);
    p->partition = partition;
    p->fetch_offset = consumer->position[part];
    p->current_leader_epoch = route->epochs[partition];
    consumer->epochs[part] = route->epochs[partition];
    /* Use large fetches in the recovery phase: small ones take too long on a slow disk. */
    p->partition_max_bytes =
        consumer->actor.simulation->recovering ? 1 << 20 : consumer->part_max_bytes;
    consumer->high[part] = client_history_end_offset(consumer->actor.simulation->history, part);
}

/* Returns true if the consumer has read all that it needs from the partition. Further fetches would
 * only wait for new records and delay the other partitions. */
static bool seen_enough(const struct consumer *consumer, int part)
{
    const struct simulation *run = consumer->actor.simulation;
    bool over = run->server_count > 1 && run->producers_done;
    over |= has_diverged(consumer, part);
    return (consumer->audit && consumer->position[part] >= consumer->goal[part]) ||
           (over && consumer->position[part] >= client_history_end_offset(run->history, part));
}

/* Sends one Fetch to a randomly chosen broker, for its partitions that still need reading. */
static void fetch(struct consumer *consumer)
{
    struct simulation *run = consumer->actor.simulation;
    struct call *call =
        call_new(consumer->actor.client, WIRE_FETCH, consumer->max_version, on_response, consumer);
    struct fetch_request *body = call->body;
    int32_t leader = -1;
    body->max_wait_ms = WAIT_MS;
    body->min_bytes = simulation_fetch_min_bytes(run);
    body->rack_id = wire_str(consumer->max_version >= RACK_SINCE ? consumer->rack : "");
    body->topics.items = arena_array(&call->arena, TOPICS_MAX + 1, sizeof *body->topics.items);
    int count = client_history_partition_count(run->history);
    int from = (int)random_below(run, count);
    for (int i = 0; i < TOPICS_MAX + 1; i++) {
        wire_struct_defaults(&wire_struct_fetch_request_topic, &body->topics.items[i]);
    }
    int first = run->server_count > 1 ? (int)random_below(run, count) : 0;
    for (int i = 0; i < count; i++) {
        int part = (first + i) % count;
        int32_t partition = 0;
        const struct topic_plan *plan = simulation_topic_of(run, part, &partition);
        const struct route *route = sim_client_route(consumer->actor.client, plan->name);
        int32_t leads = route != NULL ? route->leaders[partition] : -1;
        leads = leads >= 0 && consumer->read_replica[part] != NO_REPLICA
                    ? consumer->read_replica[part]
                    : leads;
        if (leads < 0) {
            sim_client_refresh_metadata(consumer->actor.client);
        } else if ((leader < 0 || leads == leader) && !seen_enough(consumer, part) &&
                   (count < 2 || part != from || random_chance(run, 50))) {
            leader = leads;
            consumer->led_epochs[part] = new_history_leader_epoch(run, part, leader);
            add_part(consumer, call, part, plan, partition, route);
        }
    }
    if (leader < 0) {
        call_drop(call);
        actor_within(&consumer->actor, 50);
        return;
    }
    consumer->in_flight = true;
    consumer->broker_id = leader;
    call_send(call, cluster_broker(leader), TIMEOUT_MS, sim_now_us(run->sim));
}

static void check_offset(struct consumer *consumer,
                         const struct list_offsets_response_partition *found)
{
    const struct simulation *run = consumer->actor.simulation;
    const char *name = client_history_part_name(run->history, consumer->lookup_part);
    const struct seen *seen = &consumer->seen[consumer->lookup_part];
    int64_t max_high = consumer->watermarks[consumer->lookup_part].max_high;
    if (exempt(EXEMPT_LOST_OFFSETS, has_diverged(consumer, consumer->lookup_part))) {
        return;
    }
    if (consumer->lookup_timestamp == LATEST && found->offset < max_high) {
        report_violation(
            status_of(consumer),
            "ListOffsets for %s returned latest offset %lld, below the earlier high watermark %lld",
            name, (long long)found->offset, (long long)max_high);
    }
    char topic[LOG_NAME_MAX];
    int32_t partition = 0;
    if (partition_name_parse(name, topic, sizeof topic, &partition) &&
        exempt(EXEMPT_TIMESTAMP_IN_LOST_RECORDS,
               lost_records_are_listed(consumer->actor.simulation, topic, partition) ||
                   excused_losses_affect(run, topic, partition))) {
        return; /* Only intact records match a timestamp. */
    }
    bool early = found->offset < 0 || found->timestamp < consumer->lookup_timestamp;
    if (consumer->lookup_timestamp >= 0 && (early || found->offset > seen->offset)) {
        report_violation(status_of(consumer),
                         "ListOffsets for %s at timestamp %lld returned offset %lld (timestamp "
                         "%lld), but offset %lld (timestamp %lld) was consumed",
                         name, (long long)consumer->lookup_timestamp, (long long)found->offset,
                         (long long)found->timestamp, (long long)seen->offset,
                         (long long)seen->time_ms);
    }
    /* As in Kafka, the search for the largest timestamp covers only the local segments. */
    if (consumer->lookup_timestamp == LARGEST_TIME && found->timestamp < seen->time_ms &&
        !exempt(EXEMPT_REMOTE_MAX_TIMESTAMP, run->tiering != NULL)) {
        report_violation(
            status_of(consumer),
            "ListOffsets for %s returned max timestamp %lld, but timestamp %lld was consumed", name,
            (long long)found->timestamp, (long long)seen->time_ms);
    }
}

static void on_offset(struct call *call, const struct client_result *result)
{
    struct consumer *consumer = call->ctx;
    struct simulation *run = consumer->actor.simulation;
    const struct list_offsets_response *response = result->response;
    consumer->in_flight = false;
    actor_within(&consumer->actor, 50);
    if (result->error != ERR_NONE || response->topics.count != 1 ||
        response->topics.items[0].partitions.count != 1) {
        sim_client_refresh_metadata(consumer->actor.client);
        return;
    }
    const struct list_offsets_response_partition *found =
        response->topics.items[0].partitions.items;
    if (found->error_code == KAFKA_NONE) {
        run->stats->offsets_by_time += consumer->lookup_timestamp != LATEST;
        check_offset(consumer, found);
        return;
    }
    sim_client_refresh_metadata(consumer->actor.client);
    int32_t partition = 0;
    const char *topic = simulation_topic_of(run, consumer->lookup_part, &partition)->name;
    if (!kafka_error_retriable(found->error_code) &&
        !remote_reads_explain_error(topic, partition, call->sent_us, found->error_code) &&
        !excused_losses_explain_error(run, topic, partition, 0, found->error_code)) {
        report_violation(&run->status, "ListOffsets for %s failed with %s",
                         client_history_part_name(run->history, consumer->lookup_part),
                         kafka_error_name(found->error_code));
    }
}

static int64_t choose_timestamp(const struct consumer *consumer)
{
    struct simulation *run = consumer->actor.simulation;
    const struct seen *seen = &consumer->seen[consumer->lookup_part];
    if (seen->time_ms == 0 || random_chance(run, 40)) {
        return LATEST;
    }
    int64_t back_ms = (int64_t)random_below(run, LOOK_BACK_MS);
    return random_chance(run, 50) ? LARGEST_TIME : seen->time_ms - back_ms;
}

/* Returns the partition whose offsets to look up now, or -1. A new leader comes first, because its
 * high watermark is stale only briefly (KIP-207). */
static int choose_lookup(struct consumer *consumer)
{
    struct simulation *run = consumer->actor.simulation;
    int count = client_history_partition_count(run->history);
    for (int part = 0; part < count; part++) {
        int32_t partition = 0;
        const struct topic_plan *plan = simulation_topic_of(run, part, &partition);
        const struct route *route = sim_client_route(consumer->actor.client, plan->name);
        if (route != NULL && route->epochs[partition] > consumer->lookup_epochs[part]) {
            consumer->lookup_epochs[part] = route->epochs[partition];
            return part;
        }
    }
    return random_chance(run, LIST_OFFSETS_PERCENT) ? (int)random_below(run, count) : -1;
}

/* Returns false if no lookup is due, or the leader is unknown. */
static bool send_list_offsets(struct consumer *consumer)
{
    struct simulation *run = consumer->actor.simulation;
    int32_t partition = 0;
    consumer->lookup_part = choose_lookup(consumer);
    if (consumer->lookup_part < 0) {
        return false;
    }
    const struct topic_plan *plan = simulation_topic_of(run, consumer->lookup_part, &partition);
    const struct route *route = sim_client_route(consumer->actor.client, plan->name);
    if (route == NULL || route->leaders[partition] < 0) {
        return false;
    }
    consumer->lookup_timestamp = choose_timestamp(consumer);
    struct call *call =
        call_new(consumer->actor.client, WIRE_LIST_OFFSETS, INT16_MAX, on_offset, consumer);
    struct list_offsets_request *body = call->body;
    body->replica_id = -1;
    body->topics.items = arena_array(&call->arena, 1, sizeof *body->topics.items);
    body->topics.count = 1;
    struct list_offsets_request_topic *topic = body->topics.items;
    topic->name = wire_str(plan->name);
    topic->partitions.items = arena_array(&call->arena, 1, sizeof *topic->partitions.items);
    topic->partitions.count = 1;
    wire_struct_defaults(&wire_struct_list_offsets_request_partition, topic->partitions.items);
    topic->partitions.items[0].partition_index = partition;
    topic->partitions.items[0].current_leader_epoch = route->epochs[partition];
    topic->partitions.items[0].timestamp = consumer->lookup_timestamp;
    consumer->in_flight = true;
    call_send(call, cluster_broker(route->leaders[partition]), TIMEOUT_MS, sim_now_us(run->sim));
    return true;
}

static bool audit_complete(const struct consumer *consumer)
{
    for (int part = 0; part < client_history_partition_count(consumer->actor.simulation->history);
         part++) {
        if (consumer->position[part] <
            MIN(consumer->goal[part],
                client_history_end_offset(consumer->actor.simulation->history, part))) {
            return false;
        }
    }
    return true;
}

static void audit_begin(struct consumer *consumer)
{
    struct simulation *run = consumer->actor.simulation;
    consumer->audited_starts = run->starts;
    consumer->audit_written = run->producers_done;
    consumer->audit_last = run->final_crash_done;
    consumer->audit_done = false;
    for (int part = 0; part < client_history_partition_count(run->history); part++) {
        consumer->position[part] = 0;
        consumer->goal[part] = client_history_end_offset(run->history, part);
    }
}

static void audit(struct consumer *consumer)
{
    struct simulation *run = consumer->actor.simulation;
    if (!consumer->audit_done && audit_complete(consumer)) {
        consumer->audit_done = true;
        run->stats->audits++;
    }
    bool restart = consumer->audited_starts != run->starts ||
                   consumer->audit_written != run->producers_done ||
                   consumer->audit_last != run->final_crash_done;
    if (restart) {
        audit_begin(consumer);
    }
}

static void step(struct actor *actor)
{
    struct consumer *consumer = of_actor(actor);
    if (consumer->in_flight) {
        return;
    }
    if (consumer->audit) {
        audit(consumer);
    }
    if (consumer->audit && consumer->audit_done) {
        actor_after(actor, 100);
    } else if (consumer->audit || !send_list_offsets(consumer)) {
        fetch(consumer);
    }
}

static bool finished(struct actor *actor)
{
    const struct consumer *consumer = CONTAINER_OF(actor, struct consumer, actor);
    const struct simulation *run = actor->simulation;
    if (consumer->audit) {
        return consumer->audit_done && consumer->audit_written == run->producers_done &&
               consumer->audit_last == run->final_crash_done &&
               consumer->audited_starts == run->starts;
    }
    for (int part = 0; part < client_history_partition_count(run->history); part++) {
        if (consumer->position[part] < client_history_end_offset(run->history, part)) {
            return false;
        }
    }
    return true;
}

static void describe(struct actor *actor, char *out, size_t size)
{
    const struct consumer *consumer = CONTAINER_OF(actor, struct consumer, actor);
    for (int part = 0; part < client_history_partition_count(actor->simulation->history); part++) {
        int64_t high = client_history_end_offset(actor->simulation->history, part);
        if (consumer->position[part] < high) {
            snprintf(out, size, "%s has been consumed up to offset %lld of %lld",
                     client_history_part_name(actor->simulation->history, part),
                     (long long)consumer->position[part], (long long)high);
            return;
        }
    }
    snprintf(out, size, "the final reread of all partitions has not started");
}

static void consumer_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(of_actor(actor));
}

static const struct actor_ops ops = {
    .step = step, .finished = finished, .describe = describe, .free = consumer_free};

struct actor *consumer_new(struct simulation *run, int index, bool audit)
{
    struct consumer *consumer = mem_zalloc(sizeof *consumer);
    char name[16];
    consumer->audit = audit;
    consumer->max_version = (int16_t)(4 + random_below(run, 15));
    for (int part = 0; part < PARTS_MAX; part++) {
        consumer->read_replica[part] = NO_REPLICA;
    }
    if (run->racks > 0 && random_chance(run, 75)) {
        snprintf(consumer->rack, sizeof consumer->rack, "rack%d",
                 (int)random_below(run, run->racks));
    }
    consumer->part_max_bytes =
        random_chance(run, 50) ? 1 + (int32_t)random_below(run, 4000) : 1 << 20;
    snprintf(name, sizeof name, "%s%d", audit ? "auditor" : "consumer", index);
    actor_init(&consumer->actor, &ops, run, name);
    return &consumer->actor;
}
