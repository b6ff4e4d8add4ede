/* Sends the controller random, often invalid broker and admin requests. The controller must not
 * crash or resign without cause, and its images must stay consistent. A replica that may lack
 * acknowledged records must not be elected unless the partition is marked as recovering. */
#include "common/wire/messages/alter_partition.h"
#include "common/wire/messages/alter_partition_reassignments.h"
#include "common/wire/messages/assign_replicas_to_dirs.h"
#include "common/wire/messages/broker_heartbeat.h"
#include "common/wire/messages/broker_registration.h"
#include "common/wire/messages/create_partitions.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/elect_leaders.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/messages/unregister_broker.h"
#include "common/wire/messages/update_features.h"
#include "tests/support/image_visitors.h"
#include "tests/support/rng.h"
#include "tests/support/test_main.h"
#include "tests/unit/controller/durability_checker.h"
#include "tests/unit/metadata/record_builders.h"

enum { STEPS = 400, SEEDS = 200, HELD = 6 };

struct chaos {
    struct fixture fixture;
    struct rng rng;
    int64_t epochs[BROKERS + 1];
    struct arena arena; /* holds the requests of one step */
    /* If true, the eligible leader replicas (ELR) feature stays enabled, and the test assumes that
     * an unclean restart loses data. If false, the test toggles the feature at random and assumes
     * that restarts lose no data. */
    bool elr_enabled;
    struct step_events events;
    struct uuid topics[TOPICS];
    struct durability_model known[TOPICS][PARTS_MAX];
    int clean_elections;    /* the number of clean elections checked */
    bool commits_suspended; /* While true, appended metadata batches are left uncommitted. */
    struct fixture_call held[HELD];
    int held_count;
};

static uint64_t random_below(struct chaos *c, uint64_t below)
{
    return rng_below(&c->rng, below);
}

/* Returns a random broker id, which is occasionally invalid. */
static int32_t broker(struct chaos *c)
{
    static const int32_t invalid[] = {-1, 0, 99, INT32_MAX, INT32_MIN};
    return random_below(c, 20) == 0 ? invalid[random_below(c, 5)]
                                    : 1 + (int32_t)random_below(c, BROKERS);
}

static int32_t part(struct chaos *c)
{
    static const int32_t invalid[] = {-1, PARTS_MAX, INT32_MAX, INT32_MIN};
    return random_below(c, 20) == 0 ? invalid[random_below(c, 4)] : (int32_t)random_below(c, PARTS);
}

static const char *topic_name(struct chaos *c)
{
    static const char *const names[] = {"a", "b", "c", "none", ""};
    return names[random_below(c, 20) == 0 ? TOPICS + random_below(c, 2) : random_below(c, TOPICS)];
}

static const struct image_topic *topic(struct chaos *c)
{
    return image_topic_by_name(controller_image(c->fixture.controller), topic_name(c));
}

static struct uuid topic_id(struct chaos *c)
{
    const struct image_topic *found = topic(c);
    return found == NULL ? uuid_from_number(random_below(c, 3)) : found->id;
}

static struct uuid directory(struct chaos *c, int32_t id)
{
    return random_below(c, 4) == 0
               ? uuid_from_number(random_below(c, 4))
               : uuid_from_number(5000 + 10 * (uint64_t)id + random_below(c, 3));
}

/* Returns one to three distinct broker ids, or occasionally an invalid list. */
static int32_t *brokers(struct chaos *c, int32_t *count)
{
    bool invalid = random_below(c, 16) == 0;
    int32_t first = (int32_t)random_below(c, BROKERS);
    int32_t step = random_below(c, 2) == 0 ? 1 : BROKERS - 1;
    *count = invalid ? (int32_t)random_below(c, 5) : 1 + (int32_t)random_below(c, 3);
    int32_t *ids = arena_array(&c->arena, (size_t)*count + 1, sizeof *ids);
    for (int32_t i = 0; i < *count; i++) {
        ids[i] = invalid ? broker(c) : 1 + (first + i * step) % BROKERS;
    }
    return ids;
}

#define NEW_REQUEST(name)                                                                          \
    struct name##_request *r = arena_alloc(&c->arena, sizeof *r);                                  \
    wire_defaults(&wire_##name##_request, r)
#define ALLOC_ITEMS(array, n)                                                                      \
    ((array).count = (int32_t)(n),                                                                 \
     (array).items = arena_array(&c->arena, (size_t)(array).count + 1, sizeof *(array).items))

static bool contains(struct image_ids ids, int32_t id)
{
    for (int32_t i = 0; i < ids.count; i++) {
        if (ids.ids[i] == id) {
            return true;
        }
    }
    return false;
}

/* Asserts that `ids` has no duplicates and is a subset of the second list. */
static void assert_subset(struct image_ids ids, struct image_ids source)
{
    for (int32_t i = 0; i < ids.count; i++) {
        assert_true(contains(source, ids.ids[i]));
        assert_false(contains((struct image_ids){ids.ids, i}, ids.ids[i]));
    }
}

static void check_durability(struct chaos *c, const struct image *image,
                             const struct image_topic *source)
{
    int at = source->name[0] - 'a';
    if (!uuid_equal(&c->topics[at], &source->id)) {
        c->topics[at] = source->id;
        for (int i = 0; i < PARTS_MAX; i++) {
            c->known[at][i] = (struct durability_model){.complete_replicas = UINT32_MAX};
        }
    }
    for (int i = 0; i < source->partition_count; i++) {
        c->clean_elections +=
            durability_check(&c->known[at][i], image, source, source->partitions[i], &c->events);
    }
}

static bool check_topic(void *ctx, const struct image_topic *source)
{
    struct chaos *c = ctx;
    const struct image *image = controller_committed_image(c->fixture.controller);
    assert_in_range(source->partition_count, 1, PARTS_MAX);
    if (source->name[1] == '\0') {
        check_durability(c, image, source);
    }
    for (int32_t i = 0; i < source->partition_count; i++) {
        const struct image_partition *p = source->partitions[i];
        assert_subset(p->replicas, p->replicas);
        assert_subset(p->isr, p->replicas);
        assert_subset(p->elr, p->replicas);
        assert_subset(p->adding, p->replicas);
        assert_subset(p->removing, p->replicas);
        for (int32_t k = 0; k < p->elr.count; k++) {
            assert_false(contains(p->isr, p->elr.ids[k]));
        }
        if (p->leader != -1) {
            const struct image_broker *leader = image_broker(image, p->leader);
            assert_true(contains(p->isr, p->leader));
            assert_true(leader != NULL && !leader->fenced);
        }
    }
    return true;
}

static void note_registration(struct chaos *c, const struct broker_registration_request *source,
                              const struct broker_registration_response *response)
{
    if (response->error_code == 0) {
        bool lost = response->broker_epoch != c->epochs[source->broker_id] &&
                    source->previous_broker_epoch == -1 && c->elr_enabled;
        c->events.unclean_restarts |= lost ? 1U << source->broker_id : 0;
        c->epochs[source->broker_id] = response->broker_epoch;
    }
}

static void send(struct chaos *c, int16_t api_key, int16_t version, const void *request)
{
    struct fixture_call *call = &c->held[c->held_count];
    if (c->commits_suspended) {
        assert_in_range(c->held_count, 0, HELD - 2);
        fixture_submit(&c->fixture, call, api_key, version, request);
        c->held_count++;
    } else {
        fixture_exchange(&c->fixture, call, api_key, version, request);
    }
    if (api_key == WIRE_BROKER_REGISTRATION) {
        note_registration(c, request, &call->response.registration);
    }
    if (call == &c->held[c->held_count]) {
        fixture_call_free(call);
    }
}

static int64_t epoch_of(struct chaos *c, int32_t id)
{
    return id > 0 && id <= BROKERS && random_below(c, 20) != 0 ? c->epochs[id]
                                                               : (int64_t)random_below(c, 50) - 1;
}

static void send_registration(struct chaos *c)
{
    NEW_REQUEST(broker_registration);
    r->broker_id = 1 + (int32_t)random_below(c, BROKERS);
    r->cluster_id = wire_str("cluster");
    r->incarnation_id = uuid_from_number(random_below(c, 1000));
    r->previous_broker_epoch = random_below(c, 2) == 0 ? -1 : c->epochs[r->broker_id];
    ALLOC_ITEMS(r->listeners, 1);
    r->listeners.items[0].name = wire_str("P");
    r->listeners.items[0].host = wire_str("h");
    r->listeners.items[0].port = 9092;
    ALLOC_ITEMS(r->features, 2);
    r->features.items[0].name = wire_str("metadata.version");
    r->features.items[0].min_supported_version = 7;
    r->features.items[0].max_supported_version = METADATA_VERSION_MAX;
    r->features.items[1].name = wire_str("eligible.leader.replicas.version");
    r->features.items[1].max_supported_version = 1;
    ALLOC_ITEMS(r->log_dirs, 1 + random_below(c, 3));
    for (int32_t i = 0; i < r->log_dirs.count; i++) {
        r->log_dirs.items[i] = uuid_from_number(5000 + 10 * (uint64_t)r->broker_id + (uint64_t)i);
    }
    controller_broker_disconnected(c->fixture.controller, r->broker_id, c->epochs[r->broker_id]);
    send(c, WIRE_BROKER_REGISTRATION, 4, r);
}

static void send_heartbeat(struct chaos *c)
{
    NEW_REQUEST(broker_heartbeat);
    r->broker_id = broker(c);
    r->broker_epoch = epoch_of(c, r->broker_id);
    r->current_metadata_offset = random_below(c, 10) == 0 ? 0 : c->fixture.next_offset - 1;
    r->want_fence = random_below(c, 30) == 0;
    r->want_shut_down = random_below(c, 60) == 0;
    ALLOC_ITEMS(r->offline_log_dirs, random_below(c, 20) == 0 ? random_below(c, 4) : 0);
    for (int32_t i = 0; i < r->offline_log_dirs.count; i++) {
        r->offline_log_dirs.items[i] = directory(c, r->broker_id);
    }
    send(c, WIRE_BROKER_HEARTBEAT, 1, r);
}

/* Converts the ISR to the version 3 format, which includes each member's broker epoch. */
static void with_epochs(struct chaos *c, struct alter_partition_request_partition *p)
{
    ALLOC_ITEMS(p->new_isr_with_epochs, p->new_isr.count);
    for (int32_t i = 0; i < p->new_isr.count; i++) {
        int32_t id = p->new_isr.items[i];
        p->new_isr_with_epochs.items[i].broker_id = id;
        p->new_isr_with_epochs.items[i].broker_epoch =
            random_below(c, 5) == 0 ? -1 : epoch_of(c, id);
    }
    p->new_isr.count = 0;
}

/* Fills in the request as the current leader would, with occasional errors. */
static void as_leader(struct chaos *c, const struct image_partition *now,
                      struct alter_partition_request *r,
                      struct alter_partition_request_partition *p)
{
    r->broker_id = now->leader;
    p->leader_epoch = now->leader_epoch - (random_below(c, 20) == 0);
    p->partition_epoch = now->partition_epoch + (random_below(c, 20) == 0);
    if (random_below(c, 16) != 0) {
        ALLOC_ITEMS(p->new_isr, now->replicas.count);
        p->new_isr.count = 0;
        for (int32_t i = 0; i < now->replicas.count; i++) {
            if (now->replicas.ids[i] == now->leader || random_below(c, 3) != 0) {
                p->new_isr.items[p->new_isr.count++] = now->replicas.ids[i];
            }
        }
    }
}

static void send_alter_partition(struct chaos *c)
{
    if (c->commits_suspended) {
        /* Do not change the ISR while the test is holding back metadata commits. The data loss
         * check runs only after the commit, and could not tell whether a broker lost its data
         * before or after it joined the ISR. */
        return;
    }
    NEW_REQUEST(alter_partition);
    int16_t version = (int16_t)(2 + random_below(c, 2));
    const struct image_topic *source = topic(c);
    ALLOC_ITEMS(r->topics, 1 + (random_below(c, 8) == 0));
    r->broker_id = broker(c);
    for (int32_t i = 0; i < r->topics.count; i++) {
        r->topics.items[i].topic_id = source == NULL ? topic_id(c) : source->id;
        ALLOC_ITEMS(r->topics.items[i].partitions, 1 + (random_below(c, 4) == 0));
        for (int32_t k = 0; k < r->topics.items[i].partitions.count; k++) {
            struct alter_partition_request_partition *p = &r->topics.items[i].partitions.items[k];
            wire_struct_defaults(&wire_struct_alter_partition_request_partition, p);
            p->partition_index = part(c);
            p->new_isr.items = brokers(c, &p->new_isr.count);
            if (source != NULL && p->partition_index >= 0 &&
                p->partition_index < source->partition_count) {
                as_leader(c, source->partitions[p->partition_index], r, p);
            }
            p->leader_recovery_state = (int8_t)(random_below(c, 10) == 0 ? random_below(c, 4) : 0);
            c->events.joined |=
                broker_bitmask((struct image_ids){p->new_isr.items, p->new_isr.count});
            if (version == 3) {
                with_epochs(c, p);
            }
        }
    }
    r->broker_epoch = epoch_of(c, r->broker_id);
    send(c, WIRE_ALTER_PARTITION, version, r);
}

static void send_assign_dirs(struct chaos *c)
{
    NEW_REQUEST(assign_replicas_to_dirs);
    r->broker_id = broker(c);
    r->broker_epoch = epoch_of(c, r->broker_id);
    ALLOC_ITEMS(r->directories, 1 + random_below(c, 2));
    for (int32_t i = 0; i < r->directories.count; i++) {
        r->directories.items[i].id = directory(c, r->broker_id);
        ALLOC_ITEMS(r->directories.items[i].topics, 1);
        r->directories.items[i].topics.items[0].topic_id = topic_id(c);
        ALLOC_ITEMS(r->directories.items[i].topics.items[0].partitions, 1 + random_below(c, 3));
        for (int32_t k = 0; k < r->directories.items[i].topics.items[0].partitions.count; k++) {
            r->directories.items[i].topics.items[0].partitions.items[k].partition_index = part(c);
        }
    }
    send(c, WIRE_ASSIGN_REPLICAS_TO_DIRS, 0, r);
}

static void send_reassignment(struct chaos *c)
{
    NEW_REQUEST(alter_partition_reassignments);
    r->allow_replication_factor_change = random_below(c, 4) != 0;
    ALLOC_ITEMS(r->topics, 1 + random_below(c, 2));
    for (int32_t i = 0; i < r->topics.count; i++) {
        r->topics.items[i].name = wire_str(topic_name(c));
        ALLOC_ITEMS(r->topics.items[i].partitions, 1 + random_below(c, 3));
        for (int32_t k = 0; k < r->topics.items[i].partitions.count; k++) {
            struct alter_partition_reassignments_request_partition *p =
                &r->topics.items[i].partitions.items[k];
            p->partition_index = part(c);
            p->replicas.items = brokers(c, &p->replicas.count);
            p->replicas.count = random_below(c, 4) == 0 ? -1 : p->replicas.count;
        }
    }
    send(c, WIRE_ALTER_PARTITION_REASSIGNMENTS, 1, r);
}

static void send_elect_leaders(struct chaos *c)
{
    NEW_REQUEST(elect_leaders);
    r->timeout_ms = 0; /* An unclean election would otherwise wait for heartbeats. */
    r->election_type = (int8_t)random_below(c, 3);
    ALLOC_ITEMS(r->topic_partitions, 1 + random_below(c, 2));
    for (int32_t i = 0; i < r->topic_partitions.count; i++) {
        r->topic_partitions.items[i].topic = wire_str(topic_name(c));
        ALLOC_ITEMS(r->topic_partitions.items[i].partitions, random_below(c, 4));
        for (int32_t k = 0; k < r->topic_partitions.items[i].partitions.count; k++) {
            r->topic_partitions.items[i].partitions.items[k] = part(c);
        }
    }
    if (random_below(c, 3) == 0) {
        r->topic_partitions.count = -1;
    }
    send(c, WIRE_ELECT_LEADERS, 2, r);
}

static void send_alter_configs(struct chaos *c)
{
    static const char *const keys[] = {"min.insync.replicas", "unclean.leader.election.enable"};
    static const char *const values[2][3] = {{"1", "2", "3"}, {"true", "false", "false"}};
    NEW_REQUEST(incremental_alter_configs);
    ALLOC_ITEMS(r->resources, 1);
    bool cluster_wide = random_below(c, 3) == 0;
    uint64_t key = random_below(c, 2);
    r->resources.items[0].resource_type = cluster_wide ? 4 : 2;
    r->resources.items[0].resource_name = wire_str(cluster_wide ? "" : topic_name(c));
    ALLOC_ITEMS(r->resources.items[0].configs, 1);
    r->resources.items[0].configs.items[0].name = wire_str(keys[key]);
    r->resources.items[0].configs.items[0].config_operation = (int8_t)random_below(c, 2);
    r->resources.items[0].configs.items[0].value = wire_str(values[key][random_below(c, 3)]);
    send(c, WIRE_INCREMENTAL_ALTER_CONFIGS, 1, r);
}

static void send_create_topics(struct chaos *c)
{
    NEW_REQUEST(create_topics);
    ALLOC_ITEMS(r->topics, 1);
    r->topics.items[0].name = wire_str(topic_name(c));
    r->topics.items[0].num_partitions = PARTS;
    r->topics.items[0].replication_factor = (int16_t)(1 + random_below(c, 3));
    send(c, WIRE_CREATE_TOPICS, 7, r);
}

static void send_create_partitions(struct chaos *c)
{
    NEW_REQUEST(create_partitions);
    ALLOC_ITEMS(r->topics, 1);
    r->topics.items[0].name = wire_str(topic_name(c));
    r->topics.items[0].count = (int32_t)random_below(c, PARTS_MAX + 1);
    r->topics.items[0].assignments.count = -1;
    if (random_below(c, 2) == 0) {
        ALLOC_ITEMS(r->topics.items[0].assignments, 1 + random_below(c, 2));
        for (int32_t i = 0; i < r->topics.items[0].assignments.count; i++) {
            r->topics.items[0].assignments.items[i].broker_ids.items =
                brokers(c, &r->topics.items[0].assignments.items[i].broker_ids.count);
        }
    }
    send(c, WIRE_CREATE_PARTITIONS, 3, r);
}

static void send_delete_topics(struct chaos *c)
{
    NEW_REQUEST(delete_topics);
    ALLOC_ITEMS(r->topics, 1 + random_below(c, 2));
    for (int32_t i = 0; i < r->topics.count; i++) {
        r->topics.items[i].name = random_below(c, 2) == 0 ? WIRE_STR_NULL : wire_str(topic_name(c));
        r->topics.items[i].topic_id = random_below(c, 2) == 0 ? uuid_zero() : topic_id(c);
    }
    if (random_below(c, 4) == 0) {
        send(c, WIRE_DELETE_TOPICS, 6, r);
    }
}

static void send_update_features(struct chaos *c)
{
    if (c->elr_enabled) {
        return;
    }
    NEW_REQUEST(update_features);
    ALLOC_ITEMS(r->feature_updates, 1);
    wire_struct_defaults(&wire_struct_update_features_request_feature_update,
                         &r->feature_updates.items[0]);
    bool metadata = random_below(c, 3) == 0;
    r->feature_updates.items[0].feature =
        wire_str(metadata ? "metadata.version" : "eligible.leader.replicas.version");
    r->feature_updates.items[0].max_version_level =
        (int16_t)(metadata ? 14 + random_below(c, 17) : random_below(c, 2));
    r->feature_updates.items[0].upgrade_type = (int8_t)(1 + random_below(c, 3));
    send(c, WIRE_UPDATE_FEATURES, 1, r);
}

static void send_unregister(struct chaos *c)
{
    NEW_REQUEST(unregister_broker);
    r->broker_id = broker(c);
    if (random_below(c, 3) == 0) {
        send(c, WIRE_UNREGISTER_BROKER, 0, r);
    }
}

static enum err apply_record(void *ctx, const void *record, size_t size_bytes)
{
    struct err_text text = {{0}};
    struct image *image = ctx;
    return image_apply_record(image, NULL, record, size_bytes, image_offset(image) + 1, 1, 1,
                              &text);
}

/* Checks that loading a snapshot and replaying the log both reproduce the committed image. */
static void check_snapshot_and_replay(struct chaos *c)
{
    const struct image *image = controller_committed_image(c->fixture.controller);
    struct image *written = image_new();
    struct image *replayed = image_new();
    struct err_text text = {{0}};
    assert_int_equal(image_write(image, apply_record, written), ERR_NONE);
    image_set_position(written, image_offset(image), image_epoch(image), 1);
    assert_true(image_equal(written, image));
    for (size_t i = 0; i < c->fixture.committed; i++) {
        const struct bytes *batch = &c->fixture.batches[i].bytes;
        assert_int_equal(image_apply_batches(replayed, NULL, batch->data, batch->size, &text),
                         ERR_NONE);
    }
    assert_true(image_equal(replayed, image));
    image_free(replayed);
    if (!controller_active(c->fixture.controller)) {
        controller_restored(c->fixture.controller, written);
    }
    image_free(written);
}

static void fail_over_controller(struct chaos *c)
{
    if (c->commits_suspended) {
        return;
    }
    controller_deactivate(c->fixture.controller);
    fixture_commit(&c->fixture);
    if (random_below(c, 4) == 0) {
        check_snapshot_and_replay(c);
    }
    controller_activate(c->fixture.controller, ++c->fixture.epoch);
    fixture_commit(&c->fixture);
}

static void advance_time(struct chaos *c)
{
    sim_run_for(c->fixture.sim, (int64_t)random_below(c, 12000));
    if (!c->commits_suspended) {
        fixture_commit(&c->fixture);
    }
}

static void crash_broker(struct chaos *c)
{
    int32_t id = 1 + (int32_t)random_below(c, BROKERS);
    int64_t now = env_now_ms(c->fixture.env);
    controller_broker_unresponsive(c->fixture.controller, id, now - (int64_t)random_below(c, 9000));
    (void)controller_broker_died(c->fixture.controller, id, c->epochs[id], now,
                                 "crash simulated by the test");
    if (!c->commits_suspended) {
        fixture_commit(&c->fixture);
    }
}

static const struct {
    void (*act)(struct chaos *c);
    uint64_t weight;
} actions[] = {{send_heartbeat, 24},        {send_alter_partition, 16}, {send_registration, 4},
               {send_reassignment, 4},      {send_alter_configs, 2},    {send_elect_leaders, 2},
               {send_create_topics, 2},     {send_assign_dirs, 2},      {send_update_features, 2},
               {send_create_partitions, 1}, {send_delete_topics, 1},    {send_unregister, 1},
               {crash_broker, 1},           {advance_time, 1},          {fail_over_controller, 1}};

static void run_action(struct chaos *c)
{
    uint64_t at = random_below(c, 64);
    size_t i = 0;
    for (; at >= actions[i].weight; i++) {
        at -= actions[i].weight;
    }
    actions[i].act(c);
}

/* Simulates failover to a controller that lacks the uncommitted batches, by truncating them. */
static void truncate_uncommitted(struct chaos *c)
{
    struct fixture *fixture = &c->fixture;
    controller_deactivate(fixture->controller);
    while (fixture->count > fixture->committed) {
        struct fixture_batch *last = &fixture->batches[--fixture->count];
        fixture->next_offset -= (int64_t)last->records;
        bytes_free(&last->bytes);
    }
    controller_activate(fixture->controller, ++fixture->epoch);
}

/* Submits several requests without committing, then commits or truncates all their records. Every
 * request must get a response, even if appends fail or the batch size limit is small. */
static void run_uncommitted_actions(struct chaos *c)
{
    int64_t epochs[BROKERS + 1];
    memcpy(epochs, c->epochs, sizeof epochs);
    c->commits_suspended = true;
    c->fixture.batch_bytes_max = random_below(c, 3) == 0 ? 400 + (size_t)random_below(c, 1000) : 0;
    for (uint64_t left = 1 + random_below(c, HELD - 2); left > 0; left--) {
        c->fixture.fail_appends = c->fixture.fail_appends || random_below(c, 20) == 0;
        run_action(c);
    }
    assert_true(c->fixture.fail_appends || c->fixture.resigned == 0);
    c->fixture.resigned = 0;
    uint64_t end = random_below(c, c->fixture.fail_appends ? 2 : 4);
    c->commits_suspended = false;
    c->fixture.fail_appends = false;
    c->fixture.batch_bytes_max = 0;
    if (end == 0) {
        truncate_uncommitted(c);
        memcpy(c->epochs, epochs, sizeof epochs);
        c->events.unclean_restarts = 0;
    } else if (end == 1) {
        fail_over_controller(c);
    }
    fixture_commit(&c->fixture);
    while (c->held_count > 0) {
        struct fixture_call *call = &c->held[--c->held_count];
        assert_int_equal(call->done, 1);
        fixture_call_free(call);
    }
}

/* Starts the controller. A quarter of the seeds use an existing cluster with a random
 * metadata.version. */
static void begin(struct chaos *c, uint64_t seed)
{
    static const int16_t levels[] = {14, 17, 23, 30};
    *c = (struct chaos){.elr_enabled = seed % 2 == 0};
    rng_seed(&c->rng, seed);
    fixture_start(&c->fixture, NULL, seed % 4 != 1);
    if (seed % 4 == 1) {
        struct record_list records = {0};
        put_feature(&records, "metadata.version", levels[random_below(c, 4)]);
        fixture_preload(&c->fixture, &records);
        controller_activate(c->fixture.controller, c->fixture.epoch);
    }
}

static void random_requests_preserve_invariants(void **state)
{
    (void)state;
    int clean = 0;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct chaos c;
        begin(&c, seed);
        for (int step = 0; step < STEPS; step++) {
            if (random_below(&c, 10) == 0) {
                run_uncommitted_actions(&c);
            } else {
                run_action(&c);
            }
            arena_free(&c.arena);
            image_each_topic(controller_committed_image(c.fixture.controller), check_topic, &c);
            c.events = (struct step_events){0};
            assert_int_equal(c.fixture.resigned, 0);
        }
        check_snapshot_and_replay(&c);
        clean += c.clean_elections;
        fixture_stop(&c.fixture);
    }
    assert_true(clean > 0);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(random_requests_preserve_invariants)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
