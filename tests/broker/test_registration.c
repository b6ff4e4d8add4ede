/* Tests broker registration, heartbeats and controller registration against a fake controller. See
 * test_controlled_shutdown.c for shutdown. */
#include "broker/log/log_internal.h"
#include "broker/metadata/record_serde.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/broker_heartbeat.h"
#include "common/wire/messages/broker_registration.h"
#include "common/wire/messages/config_record.h"
#include "common/wire/messages/controller_registration.h"
#include "common/wire/messages/feature_level_record.h"
#include "common/wire/messages/partition_record.h"
#include "common/wire/messages/register_broker_record.h"
#include "common/wire/messages/topic_record.h"
#include "tests/broker/fake_voters.h"
#include "tests/broker/single_broker_fixture.h"
#include "tests/support/test_main.h"

enum { SHORT_MS = 200 };

static const char *const two_listeners[] = {
    "listeners=PLAINTEXT://10.0.0.1:9092,CONTROLLER://10.0.0.1:9093",
    "controller.listener.names=CONTROLLER", NULL};

/* Applies a record to the broker's metadata image as if it had been committed. */
static void apply(struct fake_voters *t, enum record_key key, int16_t version, const void *message)
{
    struct record_list list = {0};
    struct image_delta delta = {0};
    struct err_text text = {""};
    record_list_add(&list, key, version, message);
    struct wire_bytes record = record_list_at(&list, 0);
    if (image_apply_record(t->broker->image, &delta, record.data, (size_t)record.size, 0, 1, 0,
                           &text) != ERR_NONE) {
        fail_msg("%s", text.text);
    }
    image_delta_clear(&delta);
    record_list_free(&list);
}

static struct fake_voters *start_registering_broker(uint64_t seed)
{
    struct fake_voters *t = fake_voters_new(seed);
    t->manual_registration = true;
    fake_voters_set_leader(t, 2, 4);
    fake_voters_run(t, SHORT_MS);
    assert_int_equal(fake_voters_count(t, WIRE_BROKER_REGISTRATION, 2), 1);
    return t;
}

static const struct broker_registration_request *last_registration(struct fake_voters *t)
{
    return fake_voters_decode(t, fake_voters_last(t, WIRE_BROKER_REGISTRATION));
}

static void respond_to_registration(struct fake_voters *t, int16_t error)
{
    struct broker_registration_response *response =
        fake_voters_response(t, WIRE_BROKER_REGISTRATION);
    response->error_code = error;
    response->broker_epoch = error == KAFKA_NONE ? 77 : -1;
    fake_voters_respond(fake_voters_last(t, WIRE_BROKER_REGISTRATION), response);
    fake_voters_run(t, 20);
}

static void test_registration_fields(void **state)
{
    (void)state;
    struct fake_voters *t = start_registering_broker(1);
    const struct broker_registration_request *r = last_registration(t);
    assert_int_equal(r->broker_id, 1);
    assert_true(wire_str_is(r->cluster_id, broker_cluster_id(t->broker)));
    assert_false(uuid_is_zero(&r->incarnation_id));
    assert_int_equal(r->listeners.count, 1); /* The controller listener is not included. */
    assert_true(wire_str_is(r->listeners.items[0].name, "PLAINTEXT"));
    assert_true(wire_str_is(r->listeners.items[0].host, "10.0.0.1"));
    assert_int_equal(r->listeners.items[0].port, 9092);
    assert_int_equal(r->log_dirs.count, 2);
    assert_true(r->features.count > 0);
    respond_to_registration(t, KAFKA_NONE);
    assert_int_equal(t->broker->registration.broker_epoch, 77);
    /* Heartbeats start only once the registration record is in the metadata image. */
    fake_voters_run(t, 20000);
    assert_int_equal(fake_voters_count(t, WIRE_BROKER_REGISTRATION, 0), 1);
    assert_int_equal(fake_voters_count(t, WIRE_BROKER_HEARTBEAT, 0), 0);
    fake_voters_free(t);
}

static void apply_own_registration(struct fake_voters *t, bool fenced)
{
    struct register_broker_record record;
    struct uuid dir = *log_dir_id(t->broker->dirs[0]);
    wire_defaults(&wire_register_broker_record, &record);
    record.broker_id = 1;
    record.broker_epoch = t->broker->registration.broker_epoch;
    record.fenced = fenced;
    record.log_dirs.items = &dir;
    record.log_dirs.count = 1;
    apply(t, RECORD_REGISTER_BROKER, 4, &record);
}

/* Applies the broker's registration record and assigns it one partition. */
static void reach_registration(struct fake_voters *t)
{
    struct topic_record topic;
    struct partition_record partition;
    int32_t id = 1;
    struct uuid dir = *log_dir_id(t->broker->dirs[0]);
    apply_own_registration(t, true);
    wire_defaults(&wire_topic_record, &topic);
    topic.name = wire_str("orders");
    topic.topic_id = uuid_from_number(4242);
    apply(t, RECORD_TOPIC, 0, &topic);
    wire_defaults(&wire_partition_record, &partition);
    partition.partition_id = 0;
    partition.topic_id = topic.topic_id;
    partition.leader = 1;
    partition.replicas.items = &id;
    partition.replicas.count = 1;
    partition.isr = (__typeof__(partition.isr)){&id, 1};
    partition.directories.items = &dir;
    partition.directories.count = 1;
    apply(t, RECORD_PARTITION, 1, &partition);
    broker_lifecycle_image_changed(t->broker);
}

static void on_stopped_again(void *ctx, struct broker *broker, enum broker_exit code,
                             const char *why)
{
    struct fake_voters *t = ctx;
    (void)broker;
    t->stopped = true;
    t->code = code;
    snprintf(t->why, sizeof t->why, "%s", why);
}

/* Restarts the broker on the same disk and runs until it sends its registration. */
static void restart_broker(struct fake_voters *t, int32_t epoch)
{
    if (!t->stopped) {
        sim_node_crash(t->node, SIM_KILL);
    } else {
        sim_node_crash(t->node, SIM_POWER); /* The clean shutdown file must survive power loss. */
    }
    broker_free(t->broker);
    t->stopped = false;
    sim_node_restart(t->node);
    struct broker_callbacks callbacks = {.stopped = on_stopped_again, .ctx = t};
    t->broker = broker_start(sim_node_env(t->node), t->settings, &callbacks);
    fake_voters_run(t, 500);
    fake_voters_set_leader(t, 2, epoch);
    fake_voters_run(t, SHORT_MS);
}

static void stop_cleanly(struct fake_voters *t)
{
    broker_stop(t->broker);
    fake_voters_run(t, 2000);
    assert_true(t->stopped);
    assert_int_equal(t->code, BROKER_EXIT_OK);
}

static void remove_file(struct fake_voters *t, int dir, const char *name)
{
    char path[96];
    snprintf(path, sizeof path, "%s/%s", log_dir_path(t->broker->dirs[dir]), name);
    assert_true(sim_disk_exists(t->node, path));
    sim_disk_remove(t->node, path);
}

/* A broker sends its previous epoch only if it lost no data: it shut down cleanly, or had fsynced
 * everything that it acknowledged (KIP-966). */
static void test_previous_epoch(void **state)
{
    (void)state;
    struct fake_voters *t = start_registering_broker(19);
    assert_int_equal(last_registration(t)->previous_broker_epoch, -1);
    respond_to_registration(t, KAFKA_NONE);
    reach_registration(t);
    stop_cleanly(t);
    restart_broker(t, 5);
    assert_int_equal(last_registration(t)->previous_broker_epoch, 77);
    /* A broker that stops before it has registered must report the same previous broker epoch at
     * its next start. */
    stop_cleanly(t);
    restart_broker(t, 6);
    assert_int_equal(last_registration(t)->previous_broker_epoch, 77);
    /* Kill and restart the broker. It has lost no data, so it still reports its previous broker
     * epoch. */
    restart_broker(t, 7);
    assert_int_equal(last_registration(t)->previous_broker_epoch, 77);
    respond_to_registration(t, KAFKA_NONE);
    reach_registration(t);
    stop_cleanly(t);
    /* Remove one log directory's clean-shutdown and fsync marker files, as if its disk had been
     * replaced. The broker must then report no previous epoch. */
    remove_file(t, 1, DIR_CLEAN_FILE);
    remove_file(t, 1, DIR_SYNCED_FILE);
    restart_broker(t, 8);
    assert_int_equal(last_registration(t)->previous_broker_epoch, -1);
    fake_voters_free(t);
}

static void set_flush_messages(struct fake_voters *t, const char *value)
{
    struct config_record config;
    wire_defaults(&wire_config_record, &config);
    config.resource_type = IMAGE_RESOURCE_TOPIC;
    config.resource_name = wire_str("orders");
    config.name = wire_str("flush.messages");
    config.value = wire_str(value);
    apply(t, RECORD_CONFIG, 0, &config);
}

static int64_t flush_messages_of_orders(struct fake_voters *t)
{
    struct uuid id = uuid_from_number(4242);
    return log_configuration(replica_log(replicas_find(t->broker->replicas, &id, 0)))
        ->flush_messages;
}

/* With flush.messages=1 a crash loses no acknowledged records, and the broker notes this in a
 * marker file. It must clear the marker before applying a higher flush.messages, so that a later
 * crash counts as an unclean shutdown. */
static void test_relaxed_flush_clears_previous_epoch(void **state)
{
    (void)state;
    struct fake_voters *t = start_registering_broker(23);
    respond_to_registration(t, KAFKA_NONE);
    reach_registration(t);
    fake_voters_run(t, SHORT_MS);
    set_flush_messages(t, "1000");
    replicas_reconfigure(t->broker->replicas);
    assert_int_equal(flush_messages_of_orders(t), 1);
    fake_voters_run(t, SHORT_MS);
    assert_int_equal(flush_messages_of_orders(t), 1000);
    /* Restoring flush.messages=1 does not make a crash safe, because records acknowledged under the
     * higher value may not be fsynced yet. */
    set_flush_messages(t, "1");
    replicas_reconfigure(t->broker->replicas);
    fake_voters_run(t, SHORT_MS);
    restart_broker(t, 5);
    assert_int_equal(last_registration(t)->previous_broker_epoch, -1);
    fake_voters_free(t);
}

/* If a partition is listed in the high watermark checkpoint but missing from disk, the broker has
 * lost data and must register without its previous broker epoch. */
static void test_missing_partition_clears_previous_epoch(void **state)
{
    (void)state;
    static const char lost[] = "0\n1\norders 7 12\n";
    char path[96];
    struct fake_voters *t = start_registering_broker(24);
    respond_to_registration(t, KAFKA_NONE);
    reach_registration(t);
    fake_voters_run(t, SHORT_MS);
    snprintf(path, sizeof path, "%s/replication-offset-checkpoint",
             log_dir_path(t->broker->dirs[1]));
    sim_disk_put(t->node, path, lost, sizeof lost - 1);
    snprintf(path, sizeof path, "%s/replication-offset-checkpoint.tmp",
             log_dir_path(t->broker->dirs[1]));
    sim_disk_remove(t->node, path);
    restart_broker(t, 5);
    assert_int_equal(last_registration(t)->previous_broker_epoch, -1);
    fake_voters_free(t);
}

/* Registration retries keep the same incarnation id. */
static void test_lost_response(void **state)
{
    (void)state;
    struct fake_voters *t = start_registering_broker(2);
    struct uuid incarnation = last_registration(t)->incarnation_id;
    sim_reset(t->node, fake_voters_get(t, 2)->node);
    fake_voters_run(t, SHORT_MS);
    assert_int_equal(fake_voters_count(t, WIRE_BROKER_REGISTRATION, 2), 2);
    assert_true(uuid_equal(&last_registration(t)->incarnation_id, &incarnation));
    respond_to_registration(t, KAFKA_NOT_CONTROLLER);
    fake_voters_set_leader(t, 3, 5);
    fake_voters_run(t, SHORT_MS);
    assert_int_equal(fake_voters_count(t, WIRE_BROKER_REGISTRATION, 3), 1);
    assert_true(uuid_equal(&last_registration(t)->incarnation_id, &incarnation));
    respond_to_registration(t, KAFKA_NONE);
    assert_int_equal(t->broker->registration.broker_epoch, 77);
    fake_voters_free(t);
}

/* A registration that gets no response is retried after half the session timeout. */
static void test_registration_timeout(void **state)
{
    (void)state;
    struct fake_voters *t = start_registering_broker(3);
    struct uuid incarnation = last_registration(t)->incarnation_id;
    fake_voters_run(t, 4000);
    assert_int_equal(fake_voters_count(t, WIRE_BROKER_REGISTRATION, 0), 1);
    fake_voters_run(t, 1000);
    assert_int_equal(fake_voters_count(t, WIRE_BROKER_REGISTRATION, 0), 2);
    assert_true(uuid_equal(&last_registration(t)->incarnation_id, &incarnation));
    fake_voters_free(t);
}

static void test_duplicate_registration_is_retried(void **state)
{
    (void)state;
    struct fake_voters *t = start_registering_broker(4);
    int64_t started_us = sim_now_us(t->sim);
    int attempts = 1;
    /* Reject every registration as a duplicate for 9 s, the broker session timeout. */
    while (sim_now_us(t->sim) - started_us < 9000000) {
        if (fake_voters_count(t, WIRE_BROKER_REGISTRATION, 2) == attempts) {
            respond_to_registration(t, KAFKA_DUPLICATE_BROKER_REGISTRATION);
            attempts++;
        }
        fake_voters_run(t, 20);
    }
    assert_in_range(attempts, 9, 20); /* The broker retries once or twice per second. */
    assert_false(t->stopped);
    fake_voters_run(t, 1000);
    respond_to_registration(t, KAFKA_NONE);
    assert_int_equal(t->broker->registration.broker_epoch, 77);
    fake_voters_free(t);
}

static void test_fatal_registration_errors(void **state)
{
    (void)state;
    static const int16_t errors[] = {KAFKA_INCONSISTENT_CLUSTER_ID, KAFKA_INVALID_REGISTRATION};
    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++) {
        struct fake_voters *t = start_registering_broker(5);
        respond_to_registration(t, errors[i]);
        fake_voters_run(t, 1000);
        assert_true(t->stopped);
        assert_int_equal(t->code, BROKER_EXIT_REFUSED);
        fake_voters_free(t);
    }
}

static void test_stop_during_registration(void **state)
{
    (void)state;
    for (int responded = 0; responded < 2; responded++) {
        struct fake_voters *t = start_registering_broker(6);
        if (responded) {
            respond_to_registration(t, KAFKA_NONE);
        }
        broker_stop(t->broker);
        fake_voters_run(t, 1000);
        assert_true(t->stopped);
        assert_int_equal(t->code, BROKER_EXIT_OK);
        fake_voters_free(t);
    }
}

/* If the logs finish opening while a heartbeat is in flight, the broker requests unfencing without
 * waiting for the heartbeat interval. */
static void test_logs_open_during_heartbeat(void **state)
{
    (void)state;
    struct fake_voters *t = fake_voters_new(15);
    fake_voters_set_leader(t, 2, 4);
    fake_voters_run(t, SHORT_MS);
    reach_registration(t);
    fake_voters_run(t, SHORT_MS);
    assert_int_equal(fake_voters_count(t, WIRE_BROKER_HEARTBEAT, 2), 1);
    const struct broker_heartbeat_request *h =
        fake_voters_decode(t, fake_voters_last(t, WIRE_BROKER_HEARTBEAT));
    assert_int_equal(h->broker_epoch, 5);
    assert_true(h->want_fence);
    fake_voters_respond(fake_voters_last(t, WIRE_BROKER_HEARTBEAT),
                        fake_voters_response(t, WIRE_BROKER_HEARTBEAT));
    fake_voters_run(t, SHORT_MS);
    assert_int_equal(fake_voters_count(t, WIRE_BROKER_HEARTBEAT, 2), 2);
    h = fake_voters_decode(t, fake_voters_last(t, WIRE_BROKER_HEARTBEAT));
    assert_false(h->want_fence);
    fake_voters_respond(fake_voters_last(t, WIRE_BROKER_HEARTBEAT),
                        fake_voters_response(t, WIRE_BROKER_HEARTBEAT));
    fake_voters_run(t, 1000);
    /* The third heartbeat must wait for the normal heartbeat interval. */
    assert_int_equal(fake_voters_count(t, WIRE_BROKER_HEARTBEAT, 2), 2);
    fake_voters_free(t);
}

static void respond_to_heartbeat(struct fake_voters *t)
{
    fake_voters_respond(fake_voters_last(t, WIRE_BROKER_HEARTBEAT),
                        fake_voters_response(t, WIRE_BROKER_HEARTBEAT));
    fake_voters_run(t, SHORT_MS);
}

static struct fake_voters *start_unfenced_broker(uint64_t seed)
{
    struct fake_voters *t = fake_voters_new(seed);
    fake_voters_set_leader(t, 2, 4);
    fake_voters_run(t, SHORT_MS);
    reach_registration(t);
    fake_voters_run(t, SHORT_MS);
    respond_to_heartbeat(t); /* The first heartbeat asks to stay fenced. */
    respond_to_heartbeat(t); /* The second heartbeat asks to be unfenced. */
    apply_own_registration(t, false);
    broker_lifecycle_image_changed(t->broker);
    assert_int_equal(t->broker->registration.phase, REGISTRATION_LIVE);
    return t;
}

/* A failed data directory is reported in the heartbeat. A failed metadata directory stops the
 * node. */
static void test_directories_that_fail(void **state)
{
    (void)state;
    struct err_text why = {"injected by the test"};
    struct fake_voters *t = fake_voters_new(18);
    fake_voters_set_leader(t, 2, 4);
    fake_voters_run(t, SHORT_MS);
    reach_registration(t);
    fake_voters_run(t, SHORT_MS);
    const struct broker_heartbeat_request *h =
        fake_voters_decode(t, fake_voters_last(t, WIRE_BROKER_HEARTBEAT));
    assert_int_equal(h->offline_log_dirs.count, 0);
    dir_fail(t->broker->dirs[1], ERR_IO, &why);
    respond_to_heartbeat(t);
    h = fake_voters_decode(t, fake_voters_last(t, WIRE_BROKER_HEARTBEAT));
    assert_int_equal(h->offline_log_dirs.count, 1);
    assert_true(uuid_equal(&h->offline_log_dirs.items[0], log_dir_id(t->broker->dirs[1])));
    assert_false(t->stopped);
    dir_fail(t->broker->dirs[0], ERR_IO, &why);
    fake_voters_run(t, 1000);
    assert_true(t->stopped);
    assert_int_equal(t->code, BROKER_EXIT_FAILED);
    assert_non_null(strstr(t->why, "injected by the test"));
    fake_voters_free(t);
}

/* Applies a registration of broker 2, optionally in controlled shutdown. */
static void apply_peer_registration(struct fake_voters *t, int64_t epoch, bool shutting_down)
{
    struct register_broker_record record;
    struct uuid dir = uuid_from_number(7777);
    wire_defaults(&wire_register_broker_record, &record);
    record.broker_id = 2;
    record.broker_epoch = epoch;
    record.fenced = false;
    record.in_controlled_shutdown = shutting_down;
    record.log_dirs.items = &dir;
    record.log_dirs.count = 1;
    apply(t, RECORD_REGISTER_BROKER, 4, &record);
    broker_lifecycle_image_changed(t->broker);
    fake_voters_run(t, SHORT_MS);
}

/* The controller lets a broker shut down only after the other brokers' heartbeats show that they
 * have seen the leader changes. To shorten that wait, a broker sends a heartbeat after each change
 * while a peer is shutting down, because its leaders may move in several batches. */
static void test_peer_shutdown_triggers_heartbeat(void **state)
{
    (void)state;
    struct fake_voters *t = start_unfenced_broker(16);
    apply_peer_registration(t, 20, false);
    assert_int_equal(fake_voters_count(t, WIRE_BROKER_HEARTBEAT, 2), 2);
    apply_peer_registration(t, 20, true);
    assert_int_equal(fake_voters_count(t, WIRE_BROKER_HEARTBEAT, 2), 3);
    respond_to_heartbeat(t);
    apply_peer_registration(t, 20, true);
    assert_int_equal(fake_voters_count(t, WIRE_BROKER_HEARTBEAT, 2), 4);
    respond_to_heartbeat(t);
    /* A new broker epoch shows that broker 2 has restarted, which must not trigger a heartbeat. */
    apply_peer_registration(t, 21, false);
    assert_int_equal(fake_voters_count(t, WIRE_BROKER_HEARTBEAT, 2), 4);
    /* A shutdown in a new broker epoch triggers a heartbeat again. */
    apply_peer_registration(t, 21, true);
    assert_int_equal(fake_voters_count(t, WIRE_BROKER_HEARTBEAT, 2), 5);
    fake_voters_free(t);
}

static void reject_heartbeat(struct fake_voters *t, int16_t error)
{
    fake_voters_run(t, 3000); /* Wait for the next heartbeat. */
    struct broker_heartbeat_response *response = fake_voters_response(t, WIRE_BROKER_HEARTBEAT);
    response->error_code = error;
    fake_voters_respond(fake_voters_last(t, WIRE_BROKER_HEARTBEAT), response);
}

/* If a combined node's broker is unregistered or replaced, the process keeps running for its
 * controller and does not register again. */
static void test_unregistered_combined_node_keeps_running(void **state)
{
    (void)state;
    static const int16_t errors[] = {KAFKA_BROKER_ID_NOT_REGISTERED, KAFKA_STALE_BROKER_EPOCH};
    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++) {
        struct fake_voters *t = start_unfenced_broker(17);
        int registrations = fake_voters_count(t, WIRE_BROKER_REGISTRATION, 0);
        reject_heartbeat(t, errors[i]);
        int heartbeats = fake_voters_count(t, WIRE_BROKER_HEARTBEAT, 0);
        fake_voters_run(t, 1900);
        assert_int_equal(fake_voters_count(t, WIRE_BROKER_HEARTBEAT, 0), heartbeats);
        reject_heartbeat(t, errors[i]);
        assert_int_equal(fake_voters_count(t, WIRE_BROKER_HEARTBEAT, 0), heartbeats + 1);
        assert_int_equal(fake_voters_count(t, WIRE_BROKER_REGISTRATION, 0), registrations);
        assert_false(t->stopped);
        broker_stop(t->broker);
        /* One second is enough to stop, because an unregistered broker skips controlled shutdown.
         */
        fake_voters_run(t, 1000);
        assert_true(t->stopped);
        assert_int_equal(t->code, BROKER_EXIT_OK);
        fake_voters_free(t);
    }
}

/* The first answer came from controllers that had started without their disks. */
static void test_accepted_heartbeat_restores_registration(void **state)
{
    (void)state;
    struct fake_voters *t = start_unfenced_broker(17);
    reject_heartbeat(t, KAFKA_BROKER_ID_NOT_REGISTERED);
    fake_voters_run(t, 100);
    assert_int_equal(t->broker->registration.phase, REGISTRATION_LOST);
    reject_heartbeat(t, KAFKA_NONE);
    fake_voters_run(t, 100);
    assert_int_equal(t->broker->registration.phase, REGISTRATION_LIVE);
    fake_voters_free(t);
}

/* A delayed request of the previous process has registered after this one. */
static void test_replaced_registration_is_repeated(void **state)
{
    (void)state;
    struct fake_voters *t = start_registering_broker(4);
    respond_to_registration(t, KAFKA_NONE);
    struct register_broker_record record;
    wire_defaults(&wire_register_broker_record, &record);
    record.broker_id = 1;
    for (int later = 0; later <= 1; later++) {
        record.broker_epoch = later ? 78 : 76;
        apply(t, RECORD_REGISTER_BROKER, 3, &record);
        broker_lifecycle_image_changed(t->broker);
        fake_voters_run(t, 1000);
        assert_int_equal(fake_voters_count(t, WIRE_BROKER_REGISTRATION, 2), 1 + later);
    }
    fake_voters_free(t);
}

/* A broker-only node exits when another process has registered with its node.id. */
static void test_replaced_broker_exits(void **state)
{
    (void)state;
    struct fake_voters *t = start_unfenced_broker(17);
    t->broker->settings->roles = BROKER_ROLE_BROKER;
    reject_heartbeat(t, KAFKA_STALE_BROKER_EPOCH);
    fake_voters_run(t, 1000);
    assert_true(t->stopped);
    assert_int_equal(t->code, BROKER_EXIT_FAILED);
    assert_non_null(strstr(t->why, "node.id"));
    fake_voters_free(t);
}

/* Finalizes metadata.version, which a controller needs before it can register. */
static void finalize(struct fake_voters *t)
{
    struct feature_level_record record;
    wire_defaults(&wire_feature_level_record, &record);
    record.name = wire_str("metadata.version");
    record.feature_level = 30;
    apply(t, RECORD_FEATURE_LEVEL, 0, &record);
}

static const struct controller_registration_request *
last_controller_registration(struct fake_voters *t)
{
    const struct controller_registration_request *r =
        fake_voters_decode(t, fake_voters_last(t, WIRE_CONTROLLER_REGISTRATION));
    assert_int_equal(r->controller_id, 1);
    assert_true(uuid_equal(&r->incarnation_id, &t->broker->registration.incarnation_id));
    return r;
}

static void respond_to_controller(struct fake_voters *t, int16_t error)
{
    struct controller_registration_response *response =
        fake_voters_response(t, WIRE_CONTROLLER_REGISTRATION);
    response->error_code = error;
    fake_voters_respond(fake_voters_last(t, WIRE_CONTROLLER_REGISTRATION), response);
}

static void test_controller_registration(void **state)
{
    (void)state;
    struct fake_voters *t = fake_voters_new(13);
    fake_voters_set_leader(t, 2, 4);
    fake_voters_run(t, 2000);
    assert_int_equal(fake_voters_count(t, WIRE_CONTROLLER_REGISTRATION, 0), 0);
    finalize(t);
    fake_voters_set_leader(t, 2, 5);
    fake_voters_run(t, SHORT_MS);
    const struct controller_registration_request *r = last_controller_registration(t);
    assert_int_equal(r->listeners.count, 1);
    assert_true(wire_str_is(r->listeners.items[0].name, "CONTROLLER"));
    assert_true(wire_str_is(r->listeners.items[0].host, "10.0.0.1"));
    assert_int_equal(r->listeners.items[0].port, 9093);
    assert_true(r->features.count > 0);
    assert_false(r->zk_migration_ready);
    respond_to_controller(t, KAFKA_UNKNOWN_SERVER_ERROR);
    fake_voters_run(t, 900);
    assert_int_equal(fake_voters_count(t, WIRE_CONTROLLER_REGISTRATION, 0), 1);
    fake_voters_run(t, 400); /* A rejected registration is retried after one second. */
    assert_int_equal(fake_voters_count(t, WIRE_CONTROLLER_REGISTRATION, 0), 2);
    last_controller_registration(t);
    respond_to_controller(t, KAFKA_NONE);
    /* An accepted registration is retried if its record does not appear in the log. */
    fake_voters_run(t, 1300);
    assert_int_equal(fake_voters_count(t, WIRE_CONTROLLER_REGISTRATION, 0), 3);
    broker_stop(t->broker); /* Stop while a request is in flight. */
    fake_voters_run(t, 1000);
    assert_true(t->stopped);
    fake_voters_free(t);
}

static void on_ready(void *ctx, struct broker *broker)
{
    (void)broker;
    *(bool *)ctx = true;
}

/* A restarted controller registers again with its new incarnation id. */
static void test_controller_registers_after_restart(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(14, two_listeners);
    const struct image_controller *known = image_controller(b->broker->image, 1);
    struct uuid first = b->broker->registration.incarnation_id;
    assert_non_null(known);
    assert_true(uuid_equal(&known->incarnation_id, &first));
    sim_node_crash(b->node, SIM_KILL);
    broker_free(b->broker);
    sim_node_restart(b->node);
    bool ready = false;
    struct broker_callbacks callbacks = {.ready = on_ready, .ctx = &ready};
    b->broker = broker_start(sim_node_env(b->node), b->settings, &callbacks);
    one_broker_run(b, 1800);
    assert_true(ready);
    struct uuid second = b->broker->registration.incarnation_id;
    assert_false(uuid_equal(&first, &second));
    known = image_controller(b->broker->image, 1);
    assert_true(uuid_equal(&known->incarnation_id, &second));
    one_broker_free(b);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_registration_fields),
        cmocka_unit_test(test_previous_epoch),
        cmocka_unit_test(test_relaxed_flush_clears_previous_epoch),
        cmocka_unit_test(test_missing_partition_clears_previous_epoch),
        cmocka_unit_test(test_lost_response),
        cmocka_unit_test(test_registration_timeout),
        cmocka_unit_test(test_duplicate_registration_is_retried),
        cmocka_unit_test(test_fatal_registration_errors),
        cmocka_unit_test(test_stop_during_registration),
        cmocka_unit_test(test_logs_open_during_heartbeat),
        cmocka_unit_test(test_directories_that_fail),
        cmocka_unit_test(test_peer_shutdown_triggers_heartbeat),
        cmocka_unit_test(test_unregistered_combined_node_keeps_running),
        cmocka_unit_test(test_accepted_heartbeat_restores_registration),
        cmocka_unit_test(test_replaced_registration_is_repeated),
        cmocka_unit_test(test_replaced_broker_exits),
        cmocka_unit_test(test_controller_registration),
        cmocka_unit_test(test_controller_registers_after_restart),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
