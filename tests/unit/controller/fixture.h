/* A controller on top of an in-memory metadata log. The test decides when batches are committed. */
#pragma once

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "broker/controller/controller.h"
#include "broker/metadata/record_serde.h"
#include "common/base/mem.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/allocate_producer_ids.h"
#include "common/wire/messages/alter_configs.h"
#include "common/wire/messages/alter_partition.h"
#include "common/wire/messages/alter_partition_reassignments.h"
#include "common/wire/messages/assign_replicas_to_dirs.h"
#include "common/wire/messages/broker_heartbeat.h"
#include "common/wire/messages/broker_registration.h"
#include "common/wire/messages/controller_registration.h"
#include "common/wire/messages/create_partitions.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/elect_leaders.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/messages/list_partition_reassignments.h"
#include "common/wire/messages/unregister_broker.h"
#include "common/wire/messages/update_features.h"
#include "tests/sim/env/sim.h"
#include "tests/support/metadata_inspect.h"

struct fixture_batch {
    struct bytes bytes;
    int64_t last_offset;
    size_t records;
};

struct fixture {
    struct sim *sim;
    struct sim_node *node;
    struct env *env;
    struct controller *controller;
    struct fixture_batch *batches;
    size_t count;
    size_t capacity;
    size_t committed; /* the number of committed batches */
    int64_t next_offset;
    int32_t epoch;
    int resigned;
    bool fail_appends;
    size_t batch_bytes_max; /* Larger batches are rejected; 0 means no limit. */
    int32_t voter;          /* the id of a second quorum voter, or 0 */
    /* If true, brokers register without their previous broker epoch, which signals an unclean
     * shutdown. */
    bool unclean;
};

/* Creates the controller. If `active`, activates it in epoch 1 and commits the bootstrap
 * records. */
void fixture_start(struct fixture *fixture, const struct controller_config *config, bool active);
void fixture_stop(struct fixture *fixture);
void fixture_commit(struct fixture *fixture); /* Commits every appended batch. */
/* Commits records as if a previous controller had written them, and frees the list. The controller
 * must be inactive. */
void fixture_preload(struct fixture *fixture, struct record_list *records);
/* Starts an active controller in an existing cluster whose metadata.version is `level`. */
void fixture_start_at(struct fixture *fixture, int16_t level);
void fixture_run_pending(struct fixture *fixture); /* Runs deferred callbacks and expired timers. */

struct fixture_call {
    struct api_call call;
    struct arena arena;
    int done;
    union {
        struct create_topics_response create_topics;
        struct delete_topics_response delete_topics;
        struct create_partitions_response create_partitions;
        struct broker_registration_response registration;
        struct broker_heartbeat_response heartbeat;
        struct allocate_producer_ids_response producer_ids;
        struct incremental_alter_configs_response configs;
        struct alter_configs_response legacy_configs;
        struct alter_partition_response alter_partition;
        struct elect_leaders_response elect_leaders;
        struct assign_replicas_to_dirs_response assign_dirs;
        struct alter_partition_reassignments_response reassignments;
        struct list_partition_reassignments_response reassigning;
        struct update_features_response features;
        struct unregister_broker_response unregistered;
        struct controller_registration_response controller;
    } response;
};

void fixture_submit(struct fixture *fixture, struct fixture_call *call, int16_t api_key,
                    int16_t version, const void *request);
void fixture_call_free(struct fixture_call *call);
/* Submits a request and commits its records. Both the request and the response are encoded and
 * decoded on the way. */
void fixture_exchange(struct fixture *fixture, struct fixture_call *call, int16_t api_key,
                      int16_t version, const void *request);

/* Registers and unfences broker `id` in `rack`; returns its epoch. */
int64_t fixture_add_broker(struct fixture *fixture, int32_t id, const char *rack);
int16_t fixture_register(struct fixture *fixture, int32_t id, const char *rack,
                         uint64_t incarnation, int64_t *epoch);
/* Registers a broker with the given log directories. */
int16_t fixture_register_dirs(struct fixture *fixture, int32_t id, uint64_t incarnation,
                              struct uuid *dirs, int32_t dir_count, int64_t *epoch);
/* The capabilities of a broker, for simulating other Kafka releases. */
struct broker_release {
    int16_t version; /* the BrokerRegistration request version */
    int16_t lowest;  /* the range of supported metadata.version levels */
    int16_t highest;
    bool eligible_replicas; /* The broker supports eligible.leader.replicas.version 1. */
};
int16_t fixture_register_release(struct fixture *fixture, int32_t id,
                                 const struct broker_release *release, int64_t *epoch);
/* Sends a heartbeat, commits, and returns the error code. `response` may be NULL. */
int16_t fixture_heartbeat(struct fixture *fixture, int32_t id, int64_t epoch, bool want_fence,
                          bool want_shut_down, struct broker_heartbeat_response *response);
/* Creates one topic, commits, and returns the topic's error code. */
int16_t fixture_create_topic(struct fixture *fixture, const char *name, int32_t partitions,
                             int16_t factor);
/* Grows a topic to `count` partitions, commits, and returns the topic's error code. */
int16_t fixture_grow(struct fixture *fixture, const char *name, int32_t count);
/* Creates a topic in which every partition has the assignment `replicas`. */
void fixture_create_topic_on(struct fixture *fixture, const char *name, int32_t partitions,
                             int32_t *replicas, int32_t count);
/* Returns the partition from the committed image, or NULL if it does not exist. */
const struct image_partition *fixture_partition(const struct fixture *fixture, const char *topic,
                                                int32_t partition);
/* Sets and commits a topic config (`type` 2) or a cluster-wide default (`type` 4, name ""). */
void fixture_configure(struct fixture *fixture, int8_t type, const char *name, const char *key,
                       const char *value);
