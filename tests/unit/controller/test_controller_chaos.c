/* Sends the controller random, often invalid broker and admin requests. The controller must not
 * crash or resign without cause, and its images must stay consistent. A replica that may lack
 * acknowledged records must not be elected unless the partition is marked as recovering. */
#include "common/base/rng.h"
#include "tests/unit/controller/keepers.h"
#include "tests/unit/metadata/records.h"

enum { STEPS = 400, SEEDS = 200, HELD = 6 };

struct chaos {
    struct rig rig;
    struct rng rng;
    int64_t epochs[BROKERS + 1];
    struct arena arena; /* holds the requests of one step */
    bool eligible;      /* If true, ELR stays enabled. If false, restarts lose no data. */
    struct news news;
    struct uuid topics[TOPICS];
    struct keepers known[TOPICS][PARTS_MAX];
    int clean;    /* the number of clean elections checked */
    bool holding; /* Commits are suspended. */
    struct rig_call held[HELD];
    int held_count;
};

static uint64_t roll(struct chaos *c, uint64_t below)
{
    return rng_below(&c->rng, below);
}

/* Returns a random broker id, which is occasionally invalid. */
static int32_t broker(struct chaos *c)
{
    static const int32_t odd[] = {-1, 0, 99, INT32_MAX, INT32_MIN};
    return roll(c, 20) == 0 ? odd[roll(c, 5)] : 1 + (int32_t)roll(c, BROKERS);
}

static int32_t part(struct chaos *c)
{
    static const int32_t odd[] = {-1, PARTS_MAX, INT32_MAX, INT32_MIN};
    return roll(c, 20) == 0 ? odd[roll(c, 4)] : (int32_t)roll(c, PARTS);
}

static const char *topic_name(struct chaos *c)
{
    static const char *const names[] = {"a", "b", "c", "none", ""};
    return names[roll(c, 20) == 0 ? TOPICS + roll(c, 2) : roll(c, TOPICS)];
}

static const struct image_topic *topic(struct chaos *c)
{
    return image_topic_by_name(controller_image(c->rig.controller), topic_name(c));
}

static struct uuid topic_id(struct chaos *c)
{
    const struct image_topic *found = topic(c);
    return found == NULL ? uuid_from_number(roll(c, 3)) : found->id;
}

static struct uuid directory(struct chaos *c, int32_t id)
{
    return roll(c, 4) == 0 ? uuid_from_number(roll(c, 4))
                           : uuid_from_number(5000 + 10 * (uint64_t)id + roll(c, 3));
}

/* Returns one to three distinct broker ids, or occasionally an invalid list. */
static int32_t *brokers(struct chaos *c, int32_t *count)
{
    bool odd = roll(c, 16) == 0;
    int32_t first = (int32_t)roll(c, BROKERS);
    int32_t step = roll(c, 2) == 0 ? 1 : BROKERS - 1;
    *count = odd ? (int32_t)roll(c, 5) : 1 + (int32_t)roll(c, 3);
    int32_t *ids = arena_array(&c->arena, (size_t)*count + 1, sizeof *ids);
    for (int32_t i = 0; i < *count; i++) {
        ids[i] = odd ? broker(c) : 1 + (first + i * step) % BROKERS;
    }
    return ids;
}

#define MAKE(name)                                                                                 \
    struct name##_request *r = arena_alloc(&c->arena, sizeof *r);                                  \
    wire_defaults(&wire_##name##_request, r)
#define ROOM(array, n)                                                                             \
    ((array).count = (int32_t)(n),                                                                 \
     (array).items = arena_array(&c->arena, (size_t)(array).count + 1, sizeof *(array).items))

static bool holds(struct image_ids ids, int32_t id)
{
    for (int32_t i = 0; i < ids.count; i++) {
        if (ids.ids[i] == id) {
            return true;
        }
    }
    return false;
}

/* Asserts that `ids` has no duplicates and is a subset of the second list. */
static void are_of(struct image_ids ids, struct image_ids of)
{
    for (int32_t i = 0; i < ids.count; i++) {
        assert_true(holds(of, ids.ids[i]));
        assert_false(holds((struct image_ids){ids.ids, i}, ids.ids[i]));
    }
}

static void check_known(struct chaos *c, const struct image *image, const struct image_topic *of)
{
    int at = of->name[0] - 'a';
    if (!uuid_equal(&c->topics[at], &of->id)) {
        c->topics[at] = of->id;
        for (int i = 0; i < PARTS_MAX; i++) {
            c->known[at][i] = (struct keepers){.has_all = UINT32_MAX};
        }
    }
    for (int i = 0; i < of->partition_count; i++) {
        c->clean += keepers_check(&c->known[at][i], image, of, of->partitions[i], &c->news);
    }
}

static bool check_topic(void *ctx, const struct image_topic *of)
{
    struct chaos *c = ctx;
    const struct image *image = controller_committed_image(c->rig.controller);
    assert_in_range(of->partition_count, 1, PARTS_MAX);
    if (of->name[1] == '\0') {
        check_known(c, image, of);
    }
    for (int32_t i = 0; i < of->partition_count; i++) {
        const struct image_partition *p = of->partitions[i];
        are_of(p->replicas, p->replicas);
        are_of(p->isr, p->replicas);
        are_of(p->elr, p->replicas);
        are_of(p->adding, p->replicas);
        are_of(p->removing, p->replicas);
        for (int32_t k = 0; k < p->elr.count; k++) {
            assert_false(holds(p->isr, p->elr.ids[k]));
        }
        if (p->leader != -1) {
            const struct image_broker *leader = image_broker(image, p->leader);
            assert_true(holds(p->isr, p->leader));
            assert_true(leader != NULL && !leader->fenced);
        }
    }
    return true;
}

static void note_registration(struct chaos *c, const struct broker_registration_request *of,
                              const struct broker_registration_response *answer)
{
    if (answer->error_code == 0) {
        bool lost = answer->broker_epoch != c->epochs[of->broker_id] &&
                    of->previous_broker_epoch == -1 && c->eligible;
        c->news.forgetful |= lost ? 1U << of->broker_id : 0;
        c->epochs[of->broker_id] = answer->broker_epoch;
    }
}

static void send(struct chaos *c, int16_t api_key, int16_t version, const void *request)
{
    struct rig_call *call = &c->held[c->held_count];
    if (c->holding) {
        assert_in_range(c->held_count, 0, HELD - 2);
        rig_submit(&c->rig, call, api_key, version, request);
        c->held_count++;
    } else {
        rig_exchange(&c->rig, call, api_key, version, request);
    }
    if (api_key == WIRE_BROKER_REGISTRATION) {
        note_registration(c, request, &call->response.registration);
    }
    if (call == &c->held[c->held_count]) {
        rig_call_free(call);
    }
}

static int64_t epoch_of(struct chaos *c, int32_t id)
{
    return id > 0 && id <= BROKERS && roll(c, 20) != 0 ? c->epochs[id] : (int64_t)roll(c, 50) - 1;
}

static void registers(struct chaos *c)
{
    MAKE(broker_registration);
    r->broker_id = 1 + (int32_t)roll(c, BROKERS);
    r->cluster_id = wire_str("cluster");
    r->incarnation_id = uuid_from_number(roll(c, 1000));
    r->previous_broker_epoch = roll(c, 2) == 0 ? -1 : c->epochs[r->broker_id];
    ROOM(r->listeners, 1);
    r->listeners.items[0].name = wire_str("P");
    r->listeners.items[0].host = wire_str("h");
    r->listeners.items[0].port = 9092;
    ROOM(r->features, 2);
    r->features.items[0].name = wire_str("metadata.version");
    r->features.items[0].min_supported_version = 7;
    r->features.items[0].max_supported_version = 30;
    r->features.items[1].name = wire_str("eligible.leader.replicas.version");
    r->features.items[1].max_supported_version = 1;
    ROOM(r->log_dirs, 1 + roll(c, 3));
    for (int32_t i = 0; i < r->log_dirs.count; i++) {
        r->log_dirs.items[i] = uuid_from_number(5000 + 10 * (uint64_t)r->broker_id + (uint64_t)i);
    }
    controller_broker_unheard(c->rig.controller, r->broker_id, c->epochs[r->broker_id]);
    send(c, WIRE_BROKER_REGISTRATION, 4, r);
}

static void beats(struct chaos *c)
{
    MAKE(broker_heartbeat);
    r->broker_id = broker(c);
    r->broker_epoch = epoch_of(c, r->broker_id);
    r->current_metadata_offset = roll(c, 10) == 0 ? 0 : c->rig.next_offset - 1;
    r->want_fence = roll(c, 30) == 0;
    r->want_shut_down = roll(c, 60) == 0;
    ROOM(r->offline_log_dirs, roll(c, 20) == 0 ? roll(c, 4) : 0);
    for (int32_t i = 0; i < r->offline_log_dirs.count; i++) {
        r->offline_log_dirs.items[i] = directory(c, r->broker_id);
    }
    send(c, WIRE_BROKER_HEARTBEAT, 1, r);
}

/* Converts the ISR to the version 3 format, which includes each member's broker epoch. */
static void with_epochs(struct chaos *c, struct alter_partition_request_partition *p)
{
    ROOM(p->new_isr_with_epochs, p->new_isr.count);
    for (int32_t i = 0; i < p->new_isr.count; i++) {
        int32_t id = p->new_isr.items[i];
        p->new_isr_with_epochs.items[i].broker_id = id;
        p->new_isr_with_epochs.items[i].broker_epoch = roll(c, 5) == 0 ? -1 : epoch_of(c, id);
    }
    p->new_isr.count = 0;
}

/* Fills in the request as the current leader would, with occasional errors. */
static void as_leader(struct chaos *c, const struct image_partition *now,
                      struct alter_partition_request *r,
                      struct alter_partition_request_partition *p)
{
    r->broker_id = now->leader;
    p->leader_epoch = now->leader_epoch - (roll(c, 20) == 0);
    p->partition_epoch = now->partition_epoch + (roll(c, 20) == 0);
    if (roll(c, 16) != 0) {
        ROOM(p->new_isr, now->replicas.count);
        p->new_isr.count = 0;
        for (int32_t i = 0; i < now->replicas.count; i++) {
            if (now->replicas.ids[i] == now->leader || roll(c, 3) != 0) {
                p->new_isr.items[p->new_isr.count++] = now->replicas.ids[i];
            }
        }
    }
}

static void alters(struct chaos *c)
{
    if (c->holding) {
        /* While commits are suspended, the durability checker could not order ISR expansions and
         * data loss. */
        return;
    }
    MAKE(alter_partition);
    int16_t version = (int16_t)(2 + roll(c, 2));
    const struct image_topic *of = topic(c);
    ROOM(r->topics, 1 + (roll(c, 8) == 0));
    r->broker_id = broker(c);
    for (int32_t i = 0; i < r->topics.count; i++) {
        r->topics.items[i].topic_id = of == NULL ? topic_id(c) : of->id;
        ROOM(r->topics.items[i].partitions, 1 + (roll(c, 4) == 0));
        for (int32_t k = 0; k < r->topics.items[i].partitions.count; k++) {
            struct alter_partition_request_partition *p = &r->topics.items[i].partitions.items[k];
            wire_struct_defaults(&wire_struct_alter_partition_request_partition, p);
            p->partition_index = part(c);
            p->new_isr.items = brokers(c, &p->new_isr.count);
            if (of != NULL && p->partition_index >= 0 && p->partition_index < of->partition_count) {
                as_leader(c, of->partitions[p->partition_index], r, p);
            }
            p->leader_recovery_state = (int8_t)(roll(c, 10) == 0 ? roll(c, 4) : 0);
            c->news.joined |= keepers_bits((struct image_ids){p->new_isr.items, p->new_isr.count});
            if (version == 3) {
                with_epochs(c, p);
            }
        }
    }
    r->broker_epoch = epoch_of(c, r->broker_id);
    send(c, WIRE_ALTER_PARTITION, version, r);
}

static void assigns(struct chaos *c)
{
    MAKE(assign_replicas_to_dirs);
    r->broker_id = broker(c);
    r->broker_epoch = epoch_of(c, r->broker_id);
    ROOM(r->directories, 1 + roll(c, 2));
    for (int32_t i = 0; i < r->directories.count; i++) {
        r->directories.items[i].id = directory(c, r->broker_id);
        ROOM(r->directories.items[i].topics, 1);
        r->directories.items[i].topics.items[0].topic_id = topic_id(c);
        ROOM(r->directories.items[i].topics.items[0].partitions, 1 + roll(c, 3));
        for (int32_t k = 0; k < r->directories.items[i].topics.items[0].partitions.count; k++) {
            r->directories.items[i].topics.items[0].partitions.items[k].partition_index = part(c);
        }
    }
    send(c, WIRE_ASSIGN_REPLICAS_TO_DIRS, 0, r);
}

static void reassigns(struct chaos *c)
{
    MAKE(alter_partition_reassignments);
    r->allow_replication_factor_change = roll(c, 4) != 0;
    ROOM(r->topics, 1 + roll(c, 2));
    for (int32_t i = 0; i < r->topics.count; i++) {
        r->topics.items[i].name = wire_str(topic_name(c));
        ROOM(r->topics.items[i].partitions, 1 + roll(c, 3));
        for (int32_t k = 0; k < r->topics.items[i].partitions.count; k++) {
            struct alter_partition_reassignments_request_partition *p =
                &r->topics.items[i].partitions.items[k];
            p->partition_index = part(c);
            p->replicas.items = brokers(c, &p->replicas.count);
            p->replicas.count = roll(c, 4) == 0 ? -1 : p->replicas.count;
        }
    }
    send(c, WIRE_ALTER_PARTITION_REASSIGNMENTS, 1, r);
}

static void elects(struct chaos *c)
{
    MAKE(elect_leaders);
    r->election_type = (int8_t)roll(c, 3);
    ROOM(r->topic_partitions, 1 + roll(c, 2));
    for (int32_t i = 0; i < r->topic_partitions.count; i++) {
        r->topic_partitions.items[i].topic = wire_str(topic_name(c));
        ROOM(r->topic_partitions.items[i].partitions, roll(c, 4));
        for (int32_t k = 0; k < r->topic_partitions.items[i].partitions.count; k++) {
            r->topic_partitions.items[i].partitions.items[k] = part(c);
        }
    }
    if (roll(c, 3) == 0) {
        r->topic_partitions.count = -1;
    }
    send(c, WIRE_ELECT_LEADERS, 2, r);
}

static void configures(struct chaos *c)
{
    static const char *const keys[] = {"min.insync.replicas", "unclean.leader.election.enable"};
    static const char *const values[2][3] = {{"1", "2", "3"}, {"true", "false", "false"}};
    MAKE(incremental_alter_configs);
    ROOM(r->resources, 1);
    bool of_all = roll(c, 3) == 0;
    uint64_t key = roll(c, 2);
    r->resources.items[0].resource_type = of_all ? 4 : 2;
    r->resources.items[0].resource_name = wire_str(of_all ? "" : topic_name(c));
    ROOM(r->resources.items[0].configs, 1);
    r->resources.items[0].configs.items[0].name = wire_str(keys[key]);
    r->resources.items[0].configs.items[0].config_operation = (int8_t)roll(c, 2);
    r->resources.items[0].configs.items[0].value = wire_str(values[key][roll(c, 3)]);
    send(c, WIRE_INCREMENTAL_ALTER_CONFIGS, 1, r);
}

static void makes(struct chaos *c)
{
    MAKE(create_topics);
    ROOM(r->topics, 1);
    r->topics.items[0].name = wire_str(topic_name(c));
    r->topics.items[0].num_partitions = PARTS;
    r->topics.items[0].replication_factor = (int16_t)(1 + roll(c, 3));
    send(c, WIRE_CREATE_TOPICS, 7, r);
}

static void grows(struct chaos *c)
{
    MAKE(create_partitions);
    ROOM(r->topics, 1);
    r->topics.items[0].name = wire_str(topic_name(c));
    r->topics.items[0].count = (int32_t)roll(c, PARTS_MAX + 1);
    r->topics.items[0].assignments.count = -1;
    if (roll(c, 2) == 0) {
        ROOM(r->topics.items[0].assignments, 1 + roll(c, 2));
        for (int32_t i = 0; i < r->topics.items[0].assignments.count; i++) {
            r->topics.items[0].assignments.items[i].broker_ids.items =
                brokers(c, &r->topics.items[0].assignments.items[i].broker_ids.count);
        }
    }
    send(c, WIRE_CREATE_PARTITIONS, 3, r);
}

static void deletes(struct chaos *c)
{
    MAKE(delete_topics);
    ROOM(r->topics, 1 + roll(c, 2));
    for (int32_t i = 0; i < r->topics.count; i++) {
        r->topics.items[i].name = roll(c, 2) == 0 ? WIRE_STR_NULL : wire_str(topic_name(c));
        r->topics.items[i].topic_id = roll(c, 2) == 0 ? uuid_zero() : topic_id(c);
    }
    if (roll(c, 4) == 0) {
        send(c, WIRE_DELETE_TOPICS, 6, r);
    }
}

static void updates(struct chaos *c)
{
    if (c->eligible) {
        return;
    }
    MAKE(update_features);
    ROOM(r->feature_updates, 1);
    wire_struct_defaults(&wire_struct_update_features_request_feature_update,
                         &r->feature_updates.items[0]);
    bool metadata = roll(c, 3) == 0;
    r->feature_updates.items[0].feature =
        wire_str(metadata ? "metadata.version" : "eligible.leader.replicas.version");
    r->feature_updates.items[0].max_version_level =
        (int16_t)(metadata ? 14 + roll(c, 17) : roll(c, 2));
    r->feature_updates.items[0].upgrade_type = (int8_t)(1 + roll(c, 3));
    send(c, WIRE_UPDATE_FEATURES, 1, r);
}

static void leaves(struct chaos *c)
{
    MAKE(unregister_broker);
    r->broker_id = broker(c);
    if (roll(c, 3) == 0) {
        send(c, WIRE_UNREGISTER_BROKER, 0, r);
    }
}

static enum err take(void *ctx, const void *record, size_t size_bytes)
{
    struct err_text text = {{0}};
    struct image *image = ctx;
    return image_apply_record(image, NULL, record, size_bytes, image_offset(image) + 1, 1, 1,
                              &text);
}

/* Checks that loading a snapshot and replaying the log both reproduce the committed image. */
static void check_copies(struct chaos *c)
{
    const struct image *image = controller_committed_image(c->rig.controller);
    struct image *written = image_new();
    struct image *replayed = image_new();
    struct err_text text = {{0}};
    assert_int_equal(image_write(image, take, written), ERR_NONE);
    image_stand_at(written, image_offset(image), image_epoch(image), 1);
    assert_true(image_equal(written, image));
    for (size_t i = 0; i < c->rig.committed; i++) {
        const struct bytes *batch = &c->rig.batches[i].bytes;
        assert_int_equal(image_apply_batches(replayed, NULL, batch->data, batch->size, &text),
                         ERR_NONE);
    }
    assert_true(image_equal(replayed, image));
    image_free(replayed);
    if (!controller_active(c->rig.controller)) {
        controller_restored(c->rig.controller, written);
    }
    image_free(written);
}

static void another_controller(struct chaos *c)
{
    if (c->holding) {
        return;
    }
    controller_deactivate(c->rig.controller);
    rig_commit(&c->rig);
    if (roll(c, 4) == 0) {
        check_copies(c);
    }
    controller_activate(c->rig.controller, ++c->rig.epoch);
    rig_commit(&c->rig);
}

static void nobody_is_heard(struct chaos *c)
{
    sim_run_for(c->rig.sim, (int64_t)roll(c, 12000));
    if (!c->holding) {
        rig_commit(&c->rig);
    }
}

static void one_is_gone(struct chaos *c)
{
    int32_t id = 1 + (int32_t)roll(c, BROKERS);
    int64_t now = env_now_ms(c->rig.env);
    controller_broker_silent(c->rig.controller, id, now - (int64_t)roll(c, 9000));
    (void)controller_broker_died(c->rig.controller, id, c->epochs[id], now,
                                 "crash simulated by the test");
    if (!c->holding) {
        rig_commit(&c->rig);
    }
}

static const struct {
    void (*act)(struct chaos *c);
    uint64_t weight;
} acts[] = {
    {beats, 24},  {alters, 16}, {registers, 4},   {reassigns, 4},       {configures, 2},
    {elects, 2},  {makes, 2},   {assigns, 2},     {updates, 2},         {grows, 1},
    {deletes, 1}, {leaves, 1},  {one_is_gone, 1}, {nobody_is_heard, 1}, {another_controller, 1}};

static void act(struct chaos *c)
{
    uint64_t at = roll(c, 64);
    size_t i = 0;
    for (; at >= acts[i].weight; i++) {
        at -= acts[i].weight;
    }
    acts[i].act(c);
}

/* Simulates failover to a controller that lacks the uncommitted batches, by truncating them. */
static void lose_the_end(struct chaos *c)
{
    struct rig *rig = &c->rig;
    controller_deactivate(rig->controller);
    while (rig->count > rig->committed) {
        struct rig_batch *last = &rig->batches[--rig->count];
        rig->next_offset -= (int64_t)last->records;
        bytes_free(&last->bytes);
    }
    controller_activate(rig->controller, ++rig->epoch);
}

/* Submits several requests without committing, then commits or truncates all their records. Every
 * request must get a response, even if appends fail or the batch size limit is small. */
static void all_at_once(struct chaos *c)
{
    int64_t epochs[BROKERS + 1];
    memcpy(epochs, c->epochs, sizeof epochs);
    c->holding = true;
    c->rig.batch_bytes_max = roll(c, 3) == 0 ? 400 + (size_t)roll(c, 1000) : 0;
    for (uint64_t left = 1 + roll(c, HELD - 2); left > 0; left--) {
        c->rig.refuse_appends = c->rig.refuse_appends || roll(c, 20) == 0;
        act(c);
    }
    assert_true(c->rig.refuse_appends || c->rig.resigned == 0);
    c->rig.resigned = 0;
    uint64_t end = roll(c, c->rig.refuse_appends ? 2 : 4);
    c->holding = false;
    c->rig.refuse_appends = false;
    c->rig.batch_bytes_max = 0;
    if (end == 0) {
        lose_the_end(c);
        memcpy(c->epochs, epochs, sizeof epochs);
        c->news.forgetful = 0;
    } else if (end == 1) {
        another_controller(c);
    }
    rig_commit(&c->rig);
    while (c->held_count > 0) {
        struct rig_call *call = &c->held[--c->held_count];
        assert_int_equal(call->done, 1);
        rig_call_free(call);
    }
}

/* Starts the controller. A quarter of the seeds use an existing cluster with a random
 * metadata.version. */
static void begin(struct chaos *c, uint64_t seed)
{
    static const int16_t levels[] = {14, 17, 23, 30};
    *c = (struct chaos){.eligible = seed % 2 == 0};
    rng_seed(&c->rng, seed);
    rig_start(&c->rig, NULL, seed % 4 != 1);
    if (seed % 4 == 1) {
        struct record_list records = {0};
        put_feature(&records, "metadata.version", levels[roll(c, 4)]);
        rig_inherit(&c->rig, &records);
        controller_activate(c->rig.controller, c->rig.epoch);
    }
}

static void nothing_ends_it(void **state)
{
    (void)state;
    int clean = 0;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct chaos c;
        begin(&c, seed);
        for (int step = 0; step < STEPS; step++) {
            if (roll(&c, 10) == 0) {
                all_at_once(&c);
            } else {
                act(&c);
            }
            arena_free(&c.arena);
            image_each_topic(controller_committed_image(c.rig.controller), check_topic, &c);
            c.news = (struct news){0};
            assert_int_equal(c.rig.resigned, 0);
        }
        check_copies(&c);
        clean += c.clean;
        rig_stop(&c.rig);
    }
    assert_true(clean > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(nothing_ends_it)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
