/* The steps that send requests as a client or an operator. Each request has its own connection, so
 * that a request that waits does not hold back later ones. No request is retried. */
#include "broker/server/server_internal.h"
#include "common/base/str.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/add_raft_voter.h"
#include "common/wire/messages/alter_client_quotas.h"
#include "common/wire/messages/alter_partition_reassignments.h"
#include "common/wire/messages/create_partitions.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/elect_leaders.h"
#include "common/wire/messages/end_txn.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/messages/init_producer_id.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/offset_fetch.h"
#include "common/wire/messages/remove_raft_voter.h"
#include "common/wire/messages/txn_offset_commit.h"
#include "common/wire/mirror.h"
#include "tests/scenarios/runner/record_labels.h"
#include "tests/scenarios/runner/scenario.h"

enum { REQUEST_TIMEOUT_MS = 30000 };

/* All producers share this transactional id, so a new one fences the others. */
#define TRANSACTIONAL_ID "x"
#define GROUP_ID         "g"

struct scenario_producer {
    const char *name;
    int64_t id;
    int16_t epoch;
    int32_t next_sequence;
    struct scenario_producer *next;
};

struct sent_request {
    const char *label; /* Names the request in the output. */
    int16_t api_key;
    int16_t version;
    /* Returns the text for a decoded response. */
    const char *(*describe)(const struct sent_request *request, const void *response,
                            struct arena *arena);
    const char *topic;
    struct scenario_producer *producer;
    struct raw_conn *conn;
    int32_t correlation_id;
    enum { REQUEST_SENT, REQUEST_REPORTED_AS_WAITING, REQUEST_ENDED } state;
};

static void send_request(struct scenario *scenario, const struct step *step,
                         const struct scenario_node *node, struct sent_request request,
                         const void *body)
{
    if (node->server->broker == NULL || (!node->is_controller && !node->server->ready)) {
        step_fail(step, "node %d accepts no connections", node->id);
    }
    request.conn = raw_conn_new_at(node->server, node->is_controller ? 9093 : 9092);
    request.correlation_id = raw_conn_send(request.conn, request.api_key, request.version, body);
    *ARENA_PUSH(&scenario->arena, scenario->requests, scenario->request_count) = request;
}

void clients_print_responses(struct scenario *scenario, struct bytes *out)
{
    for (size_t i = 0; i < scenario->request_count; i++) {
        struct sent_request *request = &scenario->requests[i];
        if (request->state == REQUEST_ENDED) {
            continue;
        }
        if (request->conn->received > 0) {
            const void *response =
                raw_conn_receive(request->conn, request->api_key, request->version,
                                 request->correlation_id, &scenario->arena);
            bytes_printf(out, "%s: %s\n", request->label,
                         request->describe(request, response, &scenario->arena));
            request->state = REQUEST_ENDED;
        } else if (request->conn->closed) {
            bytes_printf(out, "%s: the connection was closed\n", request->label);
            request->state = REQUEST_ENDED;
        } else if (request->state == REQUEST_SENT) {
            bytes_printf(out, "%s: no response yet\n", request->label);
            request->state = REQUEST_REPORTED_AS_WAITING;
        }
    }
}

void clients_free(struct scenario *scenario)
{
    for (size_t i = 0; i < scenario->request_count; i++) {
        raw_conn_free(scenario->requests[i].conn);
    }
}

static const char *format_outcome(enum kafka_error error, const char *success)
{
    return error == KAFKA_NONE ? success : kafka_error_name(error);
}

static const char *choose_topic(struct scenario *scenario, struct step *step)
{
    const char *topic = step_option(step, "topic", scenario->topic);
    if (topic == NULL) {
        step_fail(step, "there is no default topic; create one, or add topic=NAME");
    }
    return topic;
}

/* Returns the step's broker, or else the leader of the topic's partition. */
static struct scenario_node *choose_broker(struct scenario *scenario, struct step *step,
                                           const char *topic)
{
    const char *id = step_option(step, "broker", NULL);
    if (id != NULL) {
        return scenario_node(scenario, step, id);
    }
    const struct image_partition *partition = scenario_partition(scenario, topic);
    if (partition == NULL) {
        step_fail(step, "no running controller knows %s; create it with \"topic %s\"", topic,
                  topic);
    }
    if (partition->leader < 0) {
        step_fail(step, "%s-0 has no leader; add broker=ID", topic);
    }
    return scenario_node(scenario, step, arena_printf(&scenario->arena, "%d", partition->leader));
}

static struct scenario_node *choose_controller(struct scenario *scenario, struct step *step)
{
    const char *id = step_option(step, "controller", NULL);
    struct scenario_node *node =
        id != NULL ? scenario_node(scenario, step, id) : scenario_active_controller(scenario);
    if (node == NULL) {
        step_fail(step, "the quorum has no leader; add controller=ID");
    }
    return node;
}

static struct scenario_producer *find_producer(struct scenario *scenario, const struct step *step,
                                               const char *name)
{
    for (struct scenario_producer *p = scenario->producers; p != NULL; p = p->next) {
        if (strcmp(p->name, name) == 0 && p->id >= 0) {
            return p;
        }
    }
    step_fail(step, "producer %s has no id; it needs \"transaction %s init\"", name, name);
}

/* Returns the step's transactional producer, or NULL. */
static struct scenario_producer *choose_producer(struct scenario *scenario, struct step *step)
{
    const char *name = step_option(step, "producer", NULL);
    return name != NULL ? find_producer(scenario, step, name) : NULL;
}

/* Unlike other requests, this one is awaited, because later steps need the topic. */
void step_topic(struct scenario *scenario, struct step *step)
{
    const char *name = step->words[0];
    struct node_ids replicas = step_ids(step, step_option(step, "replicas", "1,2,3"));
    struct create_topics_request_assignment assignment = {
        .broker_ids = {replicas.items, replicas.count}};
    struct create_topics_request_config configs[STEP_ARGUMENTS_MAX];
    struct create_topics_request_topic topic = {.name = wire_str(name),
                                                .num_partitions = -1,
                                                .replication_factor = -1,
                                                .assignments = {&assignment, 1},
                                                .configs = {configs, 0}};
    int position = 0;
    for (const struct step_option *s = NULL; (s = step_next_setting(step, &position)) != NULL;) {
        configs[topic.configs.count++] =
            (struct create_topics_request_config){wire_str(s->key), wire_str(s->value)};
    }
    struct create_topics_request body = {.topics = {&topic, 1}, .timeout_ms = REQUEST_TIMEOUT_MS};
    struct raw_conn *conn = raw_conn_new_at(choose_controller(scenario, step)->server, 9093);
    const struct create_topics_response *response =
        raw_conn_call(conn, WIRE_CREATE_TOPICS, 7, &body, &scenario->arena);
    raw_conn_free(conn);
    if (response->topics.items->error_code != KAFKA_NONE) {
        step_fail(step, "%s",
                  wire_str_dup(&scenario->arena, response->topics.items->error_message));
    }
    sim_run_for(scenario->cluster->sim, 1000);
    if (scenario->topic == NULL && !starts_with(name, "__")) {
        scenario->topic = name;
    }
    log_tables_add(scenario, step, name);
}

void step_alter(struct scenario *scenario, struct step *step)
{
    struct wire_str name = wire_str(choose_topic(scenario, step));
    struct raw_conn *conn = raw_conn_new_at(choose_controller(scenario, step)->server, 9093);
    enum kafka_error error;
    if (step_choice(step, step->words[0], (const char *const[]){"grow", "delete", NULL}) == 0) {
        struct node_ids replicas = step_ids(step, step_option(step, "replicas", "1,2,3"));
        struct create_partitions_request_assignment assignment = {{replicas.items, replicas.count}};
        struct create_partitions_request_topic topic = {
            .name = name, .count = 2, .assignments = {&assignment, 1}};
        struct create_partitions_request body = {{&topic, 1}, .timeout_ms = REQUEST_TIMEOUT_MS};
        const struct create_partitions_response *response =
            raw_conn_call(conn, WIRE_CREATE_PARTITIONS, 3, &body, &scenario->arena);
        error = response->results.items->error_code;
    } else {
        struct delete_topics_request body = {.topic_names = {&name, 1},
                                             .timeout_ms = REQUEST_TIMEOUT_MS};
        const struct delete_topics_response *response =
            raw_conn_call(conn, WIRE_DELETE_TOPICS, 5, &body, &scenario->arena);
        error = response->responses.items->error_code;
    }
    raw_conn_free(conn);
    if (error != KAFKA_NONE) {
        step_fail(step, "%s", kafka_error_name(error));
    }
}

static const char *describe_produce(const struct sent_request *request UNUSED, const void *response,
                                    struct arena *arena)
{
    const struct produce_response_partition_response *partition =
        ((const struct produce_response *)response)->responses.items->partition_responses.items;
    return format_outcome(partition->error_code, arena_printf(arena, "acknowledged at offset %lld",
                                                              (long long)partition->base_offset));
}

static struct wire_records build_batch(struct scenario *scenario, const char *value,
                                       struct scenario_producer *producer)
{
    struct batch_builder builder;
    batch_builder_init(&builder);
    if (producer != NULL) {
        builder.flags = BATCH_TRANSACTIONAL;
        builder.producer_id = producer->id;
        builder.producer_epoch = producer->epoch;
        builder.base_sequence = producer->next_sequence++;
    }
    struct wire_bytes text = {(const uint8_t *)value, (int32_t)strlen(value)};
    batch_builder_add(&builder, env_wall_ms(sim_node_env(scenario->cluster->client)), text, text,
                      NULL, 0);
    struct bytes batch = {0};
    assert_int_equal(batch_build(&builder, &batch, NULL), ERR_NONE);
    struct wire_records records = {.data = arena_dup(&scenario->arena, batch.data, batch.size),
                                   .size = (int32_t)batch.size};
    bytes_free(&batch);
    batch_builder_free(&builder);
    return records;
}

void step_produce(struct scenario *scenario, struct step *step)
{
    const char *topic = choose_topic(scenario, step);
    struct scenario_node *broker = choose_broker(scenario, step, topic);
    struct scenario_producer *producer = choose_producer(scenario, step);
    bool is_acks_all = step_choice(step, step_option(step, "acks", "all"),
                                   (const char *const[]){"all", "1", NULL}) == 0;
    for (int i = 0; i < step->word_count; i++) {
        if (i > 0) {
            /* The connections differ, so only this pause keeps the records in order. */
            sim_run_for(scenario->cluster->sim, 20);
        }
        struct produce_request *body =
            new_produce_request(&scenario->arena, is_acks_all ? -1 : 1, 0);
        body->timeout_ms = REQUEST_TIMEOUT_MS;
        body->transactional_id = producer != NULL ? wire_str(TRANSACTIONAL_ID) : WIRE_STR_NULL;
        body->topic_data.items->name = wire_str(topic);
        body->topic_data.items->partition_data.items->records =
            build_batch(scenario, step->words[i], producer);
        const char *label = arena_printf(&scenario->arena, "produce %s", step->words[i]);
        send_request(scenario, step, broker,
                     (struct sent_request){.label = label,
                                           .api_key = WIRE_PRODUCE,
                                           .version = 12,
                                           .describe = describe_produce},
                     body);
    }
}

void step_mirror(struct scenario *scenario, struct step *step)
{
    const char *name = choose_topic(scenario, step);
    struct scenario_node *broker = choose_broker(scenario, step, name);
    const struct image_topic *topic = broker->server->broker != NULL
                                          ? image_topic_by_name(broker->server->broker->image, name)
                                          : NULL;
    if (topic == NULL) {
        step_fail(step, "node %d is down, or does not know %s", broker->id, name);
    }
    struct wire_records records = build_batch(scenario, step->words[1], NULL);
    uint8_t *batch = arena_dup(&scenario->arena, records.data, (size_t)records.size);
    batch_set_base_offset(batch, step_number(step, step->words[0]));
    struct produce_request *body = new_produce_request(&scenario->arena, -1, 0);
    struct produce_request_mirror mirror = {.source_start_offset = 0};
    body->timeout_ms = REQUEST_TIMEOUT_MS;
    body->topic_data.items->topic_id = topic->id;
    *body->topic_data.items->partition_data.items = (struct produce_request_partition){
        .records = {.data = batch, .size = records.size}, .mirror = &mirror};
    const char *label = arena_printf(&scenario->arena, "mirror %s", step->words[1]);
    send_request(
        scenario, step, broker,
        (struct sent_request){
            .label = label, .api_key = WIRE_PRODUCE, .version = 13, .describe = describe_produce},
        body);
}

static const char *describe_fetch(const struct sent_request *request, const void *response,
                                  struct arena *arena)
{
    const struct fetch_response_partition *partition =
        ((const struct fetch_response *)response)->responses.items->partitions.items;
    struct labelled_records records = {0};
    record_labels_read(request->topic, partition->records.data,
                       (size_t)MAX(partition->records.size, 0), &records, arena);
    const char *text = records.count == 0 ? "no records" : "";
    for (size_t i = 0; i < records.count; i++) {
        text = arena_printf(arena, i == 0 ? "%s%s" : "%s %s", text, records.items[i].label);
    }
    for (int32_t i = 0; i < partition->aborted_transactions.count; i++) {
        text = arena_printf(arena, "%s; skip the aborted transaction from offset %lld", text,
                            (long long)partition->aborted_transactions.items[i].first_offset);
    }
    return format_outcome(partition->error_code, text);
}

void step_consume(struct scenario *scenario, struct step *step)
{
    const char *topic = choose_topic(scenario, step);
    struct fetch_request *body = new_fetch_request(
        &scenario->arena, step_number(step, step_option(step, "offset", "0")), 0, 0);
    body->topics.items->topic = wire_str(topic);
    body->isolation_level =
        (int8_t)step_choice(step, step_option(step, "isolation", "read_uncommitted"),
                            (const char *const[]){"read_uncommitted", "read_committed", NULL});
    send_request(scenario, step, choose_broker(scenario, step, topic),
                 (struct sent_request){.label = "consume",
                                       .api_key = WIRE_FETCH,
                                       .version = 12,
                                       .describe = describe_fetch,
                                       .topic = topic},
                 body);
}

/* Describes a response that carries only an error code. */
static const char *describe_outcome(const struct sent_request *request, const void *response,
                                    struct arena *arena UNUSED)
{
    const struct elect_leaders_response *election = response;
    const struct alter_partition_reassignments_response *reassignment = response;
    const struct alter_client_quotas_response *quotas = response;
    const struct incremental_alter_configs_response *configs = response;
    const struct add_raft_voter_response *addition = response;
    const struct remove_raft_voter_response *removal = response;
    const struct offset_commit_response *commit = response;
    const struct txn_offset_commit_response *txn_commit = response;
    enum kafka_error error = KAFKA_NONE;
    switch (request->api_key) {
    case WIRE_ELECT_LEADERS:
        error = election->error_code != KAFKA_NONE
                    ? election->error_code
                    : election->replica_election_results.items->partition_result.items->error_code;
        break;
    case WIRE_ALTER_PARTITION_REASSIGNMENTS:
        error = reassignment->error_code != KAFKA_NONE
                    ? reassignment->error_code
                    : reassignment->responses.items->partitions.items->error_code;
        break;
    case WIRE_ALTER_CLIENT_QUOTAS:
        error = quotas->entries.items->error_code;
        break;
    case WIRE_INCREMENTAL_ALTER_CONFIGS:
        error = configs->responses.items->error_code;
        break;
    case WIRE_ADD_RAFT_VOTER:
        error = addition->error_code;
        break;
    case WIRE_REMOVE_RAFT_VOTER:
        error = removal->error_code;
        break;
    case WIRE_OFFSET_COMMIT:
        error = commit->topics.items->partitions.items->error_code;
        break;
    default:
        assert_int_equal(request->api_key, WIRE_TXN_OFFSET_COMMIT);
        error = txn_commit->topics.items->partitions.items->error_code;
    }
    return format_outcome(error, "acknowledged");
}

/* Returns a request that is named by the words of its step, and has only an error code as its
 * result. */
static struct sent_request plain_request(struct scenario *scenario, const struct step *step,
                                         int16_t api_key, int16_t version)
{
    const char *label = step->name;
    for (int i = 0; i < step->word_count; i++) {
        label = arena_printf(&scenario->arena, "%s %s", label, step->words[i]);
    }
    return (struct sent_request){
        .label = label, .api_key = api_key, .version = version, .describe = describe_outcome};
}

void step_elect(struct scenario *scenario, struct step *step)
{
    struct elect_leaders_request_topic_partition topic = {wire_str(choose_topic(scenario, step)),
                                                          {&(int32_t){0}, 1}};
    struct elect_leaders_request body = {
        .election_type = (int8_t)step_choice(step, step->words[0],
                                             (const char *const[]){"preferred", "unclean", NULL}),
        .topic_partitions = {&topic, 1},
        .timeout_ms = REQUEST_TIMEOUT_MS};
    send_request(scenario, step, choose_controller(scenario, step),
                 plain_request(scenario, step, WIRE_ELECT_LEADERS, 2), &body);
}

void step_promote(struct scenario *scenario, struct step *step)
{
    enum { OPERATION_DELETE = 1 };
    struct incremental_alter_configs_request_config config = {wire_str(MIRROR_SOURCE_SETTING),
                                                              OPERATION_DELETE, WIRE_STR_NULL};
    struct incremental_alter_configs_request_resource resource = {
        IMAGE_RESOURCE_TOPIC, wire_str(choose_topic(scenario, step)), {&config, 1}};
    struct incremental_alter_configs_request body = {.resources = {&resource, 1}};
    send_request(scenario, step, choose_controller(scenario, step),
                 plain_request(scenario, step, WIRE_INCREMENTAL_ALTER_CONFIGS, 1), &body);
}

void step_reassign(struct scenario *scenario, struct step *step)
{
    struct node_ids ids = step_ids(step, step->words[0]);
    struct alter_partition_reassignments_request_partition partition = {
        .replicas = {ids.items, ids.count}};
    struct alter_partition_reassignments_request_topic topic = {
        .name = wire_str(choose_topic(scenario, step)), .partitions = {&partition, 1}};
    struct alter_partition_reassignments_request *body =
        request_new(WIRE_ALTER_PARTITION_REASSIGNMENTS, &scenario->arena);
    body->topics.items = &topic;
    body->topics.count = 1;
    send_request(scenario, step, choose_controller(scenario, step),
                 plain_request(scenario, step, WIRE_ALTER_PARTITION_REASSIGNMENTS, 0), body);
}

/* A user's quota is the simplest metadata change: one record, with a name, that needs no broker. */
void step_change(struct scenario *scenario, struct step *step)
{
    struct alter_client_quotas_request_entity user = {wire_str("user"), wire_str(step->words[0])};
    struct alter_client_quotas_request_op op = {.key = wire_str("producer_byte_rate"),
                                                .value = 1e6};
    struct alter_client_quotas_request_entry entry = {{&user, 1}, {&op, 1}};
    struct alter_client_quotas_request body = {.entries = {&entry, 1}};
    send_request(scenario, step, choose_controller(scenario, step),
                 plain_request(scenario, step, WIRE_ALTER_CLIENT_QUOTAS, 1), &body);
}

static void add_voter(struct scenario *scenario, struct step *step,
                      const struct scenario_node *voter, const struct scenario_node *controller)
{
    const struct broker *broker = voter->server->broker;
    if (broker == NULL || broker->quorum == NULL) {
        step_fail(step, "node %d must be running", voter->id);
    }
    struct add_raft_voter_request_listener listener = {wire_str("CONTROLLER"),
                                                       wire_str(voter->server->host), 9093};
    struct add_raft_voter_request body = {.cluster_id = wire_str(broker->cluster_id),
                                          .timeout_ms = REQUEST_TIMEOUT_MS,
                                          .voter_id = voter->id,
                                          .voter_directory_id = *log_dir_id(broker->dirs[0]),
                                          .listeners = {&listener, 1},
                                          .ack_when_committed = true};
    send_request(scenario, step, controller, plain_request(scenario, step, WIRE_ADD_RAFT_VOTER, 1),
                 &body);
}

static void remove_voter(struct scenario *scenario, struct step *step,
                         const struct scenario_node *voter, const struct scenario_node *controller)
{
    const struct broker *broker = controller->server->broker;
    if (broker == NULL || broker->quorum == NULL) {
        step_fail(step, "node %d must be running", controller->id);
    }
    struct remove_raft_voter_request body = {.cluster_id = wire_str(broker->cluster_id),
                                             .voter_id = voter->id};
    const struct quorum_voter_set *set = quorum_voters(broker->quorum);
    for (int32_t i = 0; i < set->count; i++) {
        if (set->voters[i].id == voter->id) {
            body.voter_directory_id = set->voters[i].directory_id;
        }
    }
    send_request(scenario, step, controller,
                 plain_request(scenario, step, WIRE_REMOVE_RAFT_VOTER, 0), &body);
}

void step_voter(struct scenario *scenario, struct step *step)
{
    const struct scenario_node *voter = scenario_node(scenario, step, step->words[1]);
    const struct scenario_node *controller = choose_controller(scenario, step);
    if (step_choice(step, step->words[0], (const char *const[]){"add", "remove", NULL}) == 0) {
        add_voter(scenario, step, voter, controller);
    } else {
        remove_voter(scenario, step, voter, controller);
    }
}

static const char *describe_offset_fetch(const struct sent_request *request UNUSED,
                                         const void *response, struct arena *arena)
{
    const struct offset_fetch_response *fetched = response;
    if (fetched->error_code != KAFKA_NONE) {
        return kafka_error_name(fetched->error_code);
    }
    const struct offset_fetch_response_partition *partition =
        fetched->topics.items->partitions.items;
    return format_outcome(
        partition->error_code,
        partition->committed_offset < 0
            ? "no offset"
            : arena_printf(arena, "%lld", (long long)partition->committed_offset));
}

static void fetch_offset(struct scenario *scenario, struct step *step,
                         const struct scenario_node *coordinator)
{
    int32_t partition = (int32_t)step_number(step, step_option(step, "partition", "0"));
    struct offset_fetch_request_topic topic = {wire_str(choose_topic(scenario, step)),
                                               {&partition, 1}};
    struct offset_fetch_request body = {
        .group_id = wire_str(GROUP_ID),
        .topics = {&topic, 1},
        .require_stable = step_choice(step, step_option(step, "require_stable", "false"),
                                      (const char *const[]){"false", "true", NULL}) == 1};
    struct sent_request request = plain_request(scenario, step, WIRE_OFFSET_FETCH, 7);
    request.describe = describe_offset_fetch;
    send_request(scenario, step, coordinator, request, &body);
}

static void commit_offset(struct scenario *scenario, struct step *step,
                          const struct scenario_node *coordinator, int64_t offset)
{
    struct offset_commit_request_partition partition = {.committed_offset = offset,
                                                        .committed_leader_epoch = -1};
    struct offset_commit_request_topic topic = {.name = wire_str(choose_topic(scenario, step)),
                                                .partitions = {&partition, 1}};
    struct offset_commit_request body = {.group_id = wire_str(GROUP_ID),
                                         .generation_id_or_member_epoch = -1,
                                         .group_instance_id = WIRE_STR_NULL,
                                         .retention_time_ms = -1,
                                         .topics = {&topic, 1}};
    send_request(scenario, step, coordinator, plain_request(scenario, step, WIRE_OFFSET_COMMIT, 8),
                 &body);
}

static void commit_offset_in_transaction(struct scenario *scenario, struct step *step,
                                         const struct scenario_node *coordinator, int64_t offset,
                                         const struct scenario_producer *producer)
{
    struct txn_offset_commit_request_partition partition = {.committed_offset = offset,
                                                            .committed_leader_epoch = -1};
    struct txn_offset_commit_request_topic topic = {.name = wire_str(choose_topic(scenario, step)),
                                                    .partitions = {&partition, 1}};
    struct txn_offset_commit_request body = {.transactional_id = wire_str(TRANSACTIONAL_ID),
                                             .group_id = wire_str(GROUP_ID),
                                             .producer_id = producer->id,
                                             .producer_epoch = producer->epoch,
                                             .generation_id_or_member_epoch = -1,
                                             .group_instance_id = WIRE_STR_NULL,
                                             .topics = {&topic, 1}};
    send_request(scenario, step, coordinator,
                 plain_request(scenario, step, WIRE_TXN_OFFSET_COMMIT, 5), &body);
}

void step_offset(struct scenario *scenario, struct step *step)
{
    const struct scenario_node *coordinator = choose_broker(scenario, step, "__consumer_offsets");
    bool is_commit =
        step_choice(step, step->words[0], (const char *const[]){"commit", "fetch", NULL}) == 0;
    if (step->word_count != (is_commit ? 2 : 1)) {
        step_fail(step, "write \"offset commit OFFSET\" or \"offset fetch\"");
    }
    if (!is_commit) {
        fetch_offset(scenario, step, coordinator);
        return;
    }
    int64_t offset = step_number(step, step->words[1]);
    const struct scenario_producer *producer = choose_producer(scenario, step);
    if (producer != NULL) {
        commit_offset_in_transaction(scenario, step, coordinator, offset, producer);
    } else {
        commit_offset(scenario, step, coordinator, offset);
    }
}

/* Also gives the producer its new epoch, as a client would take it from the response. */
static const char *describe_new_epoch(const struct sent_request *request, const void *response,
                                      struct arena *arena)
{
    const struct init_producer_id_response *init = response;
    const struct end_txn_response *end = response;
    bool is_init = request->api_key == WIRE_INIT_PRODUCER_ID;
    enum kafka_error error = is_init ? init->error_code : end->error_code;
    if (error != KAFKA_NONE) {
        return kafka_error_name(error);
    }
    struct scenario_producer *producer = request->producer;
    producer->id = is_init ? init->producer_id : end->producer_id;
    producer->epoch = (int16_t)(is_init ? init->producer_epoch : end->producer_epoch);
    producer->next_sequence = 0;
    return arena_printf(arena, "acknowledged with producer epoch %d", producer->epoch);
}

static struct scenario_producer *add_producer(struct scenario *scenario, const char *name)
{
    struct scenario_producer *producer = arena_alloc(&scenario->arena, sizeof *producer);
    *producer = (struct scenario_producer){
        .name = name, .id = -1, .epoch = -1, .next = scenario->producers};
    scenario->producers = producer;
    return producer;
}

/* A producer that recovers from an error names its id and epoch (KIP-360). */
static void init_producer(struct scenario *scenario, struct step *step,
                          const struct scenario_node *coordinator)
{
    bool recovers = step_choice(step, step_option(step, "recover", "false"),
                                (const char *const[]){"false", "true", NULL}) == 1;
    struct scenario_producer *producer = recovers ? find_producer(scenario, step, step->words[0])
                                                  : add_producer(scenario, step->words[0]);
    struct init_producer_id_request body = {.transactional_id = wire_str(TRANSACTIONAL_ID),
                                            .transaction_timeout_ms = (int32_t)step_duration_ms(
                                                step, step_option(step, "timeout", "600s")),
                                            .producer_id = producer->id,
                                            .producer_epoch = producer->epoch};
    struct sent_request request = plain_request(scenario, step, WIRE_INIT_PRODUCER_ID, 5);
    request.describe = describe_new_epoch;
    request.producer = producer;
    send_request(scenario, step, coordinator, request, &body);
}

void step_transaction(struct scenario *scenario, struct step *step)
{
    enum action { INIT, COMMIT, ABORT };
    const struct scenario_node *coordinator = choose_broker(scenario, step, "__transaction_state");
    enum action action = (enum action)step_choice(
        step, step->words[1], (const char *const[]){"init", "commit", "abort", NULL});
    if (action == INIT) {
        init_producer(scenario, step, coordinator);
        return;
    }
    struct sent_request request = plain_request(scenario, step, WIRE_END_TXN, 5);
    request.describe = describe_new_epoch;
    request.producer = find_producer(scenario, step, step->words[0]);
    struct end_txn_request body = {wire_str(TRANSACTIONAL_ID), request.producer->id,
                                   request.producer->epoch, action == COMMIT};
    send_request(scenario, step, coordinator, request, &body);
}
