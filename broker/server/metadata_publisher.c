/* Applies committed metadata records to the image and publishes the changes to other modules.
 *
 * During the replay at startup, changes are not published. When the replay reaches this broker's
 * registration, the whole image is published in slices, and after that each committed batch.
 *
 * Once the node has caught up, a large batch takes several iterations of the event loop, during
 * which the quorum delivers nothing else. Its records are applied to a clone, so requests see all
 * of them or none. As in Kafka, ACLs take effect one at a time in log order, and the replicas
 * follow the image. The controller responds only after the last step. */

#include "broker/api/metadata_cache.h"
#include "broker/history/metadata_events.h"
#include "broker/history/node_activity.h"
#include "broker/metadata/held_topics.h"
#include "broker/metadata/image.h"
#include "broker/metrics/counters.h"
#include "broker/rpc/batch.h"
#include "broker/rpc/quorum_client.h"
#include "broker/security/authorizer.h"
#include "broker/security/sasl_server.h"
#include "broker/server/clock_check.h"
#include "broker/server/endpoint_reachability.h"
#include "broker/server/metadata_compatibility.h"
#include "broker/server/missing_authorizer.h"
#include "broker/server/obsolete_nodes.h"
#include "broker/server/previous_release.h"
#include "broker/server/own_principals.h"
#include "broker/server/server_internal.h"
#include "broker/share/share.h"
#include "common/base/runbooks.h"
#include "common/wire/messages/held_topic.h"

enum source { FROM_LOG, FROM_SNAPSHOT, FROM_STARTUP };

struct publication {
    enum source source;
    struct broker *broker;
    struct image *next_image; /* NULL once it has become the broker's image. */
    bool is_published;        /* The coordinators and the replicas take part. */
    size_t step;
    size_t position; /* The progress within the step. */
    int64_t items_left;
    void *batches;
    struct image_batch_reader reader;
    struct image_delta changes;
    /* This reference keeps the superseded metadata from being freed all at once. */
    struct image *old_image;
    bool is_finished;
    int64_t published_offset;
    int64_t base_offset;
    int64_t last_offset;
    struct env_post resume;
};

static void publish_image(struct broker *broker, const struct image_delta *delta)
{
    transactions_set_image(
        broker->transactions, broker->image, delta,
        settings_bool(broker->settings->values, "transaction.partition.verification.enable"),
        settings_int(broker->settings->values, "producer.id.expiration.ms"));
    counters_remove_deleted(broker->env->counters, delta);
    rpc_batcher_image_changed(broker->batcher);
    tier_apply(broker->tier, delta);
    shares_apply(broker->api.shares, delta);
    share_coordinator_set_image(broker->share_coordinator, broker->image, delta);
    groups_set_image(broker->groups, broker->image, delta);
    replicas_begin_update(broker->replicas, broker->image, delta);
}

static void record_leader(struct broker *broker, int32_t leader_id, int32_t epoch, int64_t key)
{
    struct history_event event = {
        .kind = HISTORY_QUORUM_LEADER, .node_id = &leader_id, .key = &key};
    history_record(broker->env, &event, "node %d leads the metadata quorum in epoch %d", leader_id,
                   epoch);
}

static void warn_no_leader(struct broker *broker)
{
    if (quorum_lacks_metadata(broker->quorum)) {
        env_warn(broker->env,
                 "metadata quorum: still no leader. This node holds partitions, but the metadata "
                 "log in %s is empty, so it joins a quorum but does not create a cluster. Start "
                 "the other controllers, or " QUORUM_MISSING_METADATA_REMEDY,
                 broker->settings->metadata_dir);
    } else if (quorum_disk_is_full(broker->quorum)) {
        env_warn(broker->env,
                 "metadata quorum: this node cannot vote or follow a leader, because the disk of "
                 "%s is full; free some space, or see " RUNBOOK_FULL_DISK,
                 broker->settings->metadata_dir);
    } else {
        env_warn(broker->env, "metadata quorum: still no leader; an election needs a "
                              "majority of the voters, or all of them in a new cluster. A voter "
                              "that has lost its metadata log does not count; if too few "
                              "remain, see " RUNBOOK_LOST_QUORUM);
    }
    if (quorum_leader(broker->quorum) < 0) {
        duplicate_leader_check(broker);
    }
}

static void watch_quorum(struct env_timer *timer)
{
    struct broker *broker = CONTAINER_OF(timer, struct broker, quorum_watch);
    const struct quorum *quorum = broker->quorum;
    env_timer_after(broker->env, timer, 1000);
    if (quorum_has_live_leader(quorum) && quorum_leader(quorum) >= 0) {
        if (broker->leaderless_s >= QUORUM_LOST_AFTER_S) {
            /* The outage may end long after the election, so this event is no copy of that one. */
            record_leader(broker, quorum_leader(quorum), quorum_epoch(quorum), -1);
        }
        broker->leaderless_s = 0;
    } else if (++broker->leaderless_s == QUORUM_LOST_AFTER_S) {
        history_record(broker->env, &(struct history_event){.kind = HISTORY_QUORUM_LOST},
                       "node %d has reached no leader of the metadata quorum for %d s",
                       broker->node_id, QUORUM_LOST_AFTER_S);
    }
    if (broker->leaderless_s % (PEERS_WARNING_INTERVAL_MS / 1000) == QUORUM_LOST_AFTER_S) {
        warn_no_leader(broker);
    }
}

static void on_opened(void *ctx, enum err error, const struct err_text *text)
{
    struct broker *broker = ctx;
    if (error != ERR_NONE) {
        server_fail(broker, exit_code_for(error), "cannot open the metadata log: %s", text->text);
    } else if (broker->phase < BROKER_STOPPING) {
        broker->quorum_watch.fire = watch_quorum;
        env_timer_after(broker->env, &broker->quorum_watch, 1000);
    }
}

/* Switches the controller listeners to the committed SCRAM credentials once those are at least as
 * recent as the ones that were read from disk. */
static void retire_startup_credentials(struct broker *broker)
{
    struct image *startup = broker->sockets.startup_credentials;
    if (startup != NULL && image_feature_level(broker->image, "metadata.version") > 0 &&
        (quorum_caught_up(broker->quorum) ||
         image_offset(broker->image) >= image_offset(startup))) {
        image_free(startup);
        broker->sockets.startup_credentials = NULL;
        socket_server_close_revoked(&broker->sockets);
    }
}

/* A step returns PAUSED only if it has used up the slice. */
enum outcome { DONE, PAUSED, FAILED };

static enum outcome apply_records(struct publication *p)
{
    struct err_text text = {""};
    enum err error =
        image_apply_slice(p->next_image, &p->changes, &p->reader, &p->items_left, &text);
    if (error == ERR_UNSUPPORTED) {
        metadata_reject_record(p->broker, "the cluster's metadata log", text.text);
    } else if (error != ERR_NONE) {
        server_fail(p->broker, BROKER_EXIT_FAILED, "cannot apply metadata records %lld to %lld: %s",
                    (long long)p->base_offset, (long long)p->last_offset, text.text);
    }
    return error != ERR_NONE ? FAILED : image_batch_reader_at_end(&p->reader) ? DONE : PAUSED;
}

static enum outcome check_overrides(struct publication *p)
{
    for (; p->position < p->changes.configs_count && p->items_left > 0; p->position++) {
        const struct image_delta_configs *changed = p->changes.configs[p->position];
        const struct image_configs *configs =
            image_configs(p->next_image, changed->type, changed->name);
        if (configs != NULL && changed->type != IMAGE_RESOURCE_BROKER) {
            dynamic_config_check_overrides(p->broker, configs);
            for (int32_t i = 0; i < configs->count; i++) {
                p->items_left -= image_slice_items(strlen(configs->items[i].value));
            }
        }
    }
    return p->position < p->changes.configs_count ? PAUSED : DONE;
}

static enum outcome apply_acls(struct publication *p)
{
    struct authorizer *authorizer = p->broker->api.authorizer;
    size_t count = authorizer != NULL ? p->changes.entry_count : 0;
    for (; p->position < count && p->items_left > 0; p->position++, p->items_left--) {
        authorizer_apply(authorizer, &p->changes.entries[p->position]);
    }
    return p->position < count ? PAUSED : DONE;
}

static enum outcome switch_image(struct publication *p)
{
    struct broker *broker = p->broker;
    image_replace(broker->image, p->next_image);
    p->next_image = NULL;
    metadata_cache_apply(broker->api.metadata_cache, &p->changes);
    client_quotas_apply(broker->api.quotas, &p->changes);
    api_statistics_apply(&broker->api, &p->changes);
    broker->has_caught_up |= quorum_caught_up(broker->quorum);
    if (broker->api.acls_loaded) {
        missing_authorizer_report(broker, p->old_image);
    } else if (broker->has_caught_up && !missing_authorizer_check_start(broker)) {
        return FAILED;
    }
    broker->api.acls_loaded |= broker->has_caught_up;
    /* Check the feature levels only once the node has caught up with the metadata log, because a
     * later record may disable an unsupported feature. */
    if (quorum_caught_up(broker->quorum) &&
        !metadata_require_features(broker, broker->image, "the cluster")) {
        return FAILED;
    }
    if (!obsolete_nodes_check(broker, p->old_image)) {
        return FAILED;
    }
    retire_startup_credentials(broker);
    bool has_new_settings = dynamic_config_apply(broker, &p->changes);
    p->is_published = broker->publishing && broker->phase < BROKER_STOPPING;
    if (p->is_published) {
        publish_image(broker, &p->changes);
    }
    if (stored_table_blocks_offset(p->old_image) != stored_table_blocks_offset(broker->image) ||
        has_new_settings || sasl_scram_may_drop_passwords(&p->changes)) {
        socket_server_close_revoked(&broker->sockets);
    }
    return DONE;
}

static enum outcome delete_offsets(struct publication *p)
{
    enum { ITEMS_PER_TOPIC = 4 }; /* Every partition of __consumer_offsets notes the name. */
    size_t end = p->is_published && p->broker->phase < BROKER_STOPPING ? p->changes.topic_count : 0;
    const char **deleted = NULL;
    size_t count = 0;
    size_t capacity = 0;
    for (; p->position < end && p->items_left > 0; p->position++) {
        if (p->changes.topics[p->position]->deleted) {
            *MEM_PUSH(deleted, count, capacity) = p->changes.topics[p->position]->name;
            p->items_left -= ITEMS_PER_TOPIC;
        }
    }
    if (count > 0) {
        groups_topics_deleted(p->broker->groups, deleted, (int)count);
    }
    mem_free((void *)deleted);
    return p->position < end ? PAUSED : DONE;
}

/* The offsets of a topic that was purged are deleted, and those of an undeleted one return. */
static enum outcome release_offsets(struct publication *p)
{
    if (p->is_published && p->broker->phase < BROKER_STOPPING && p->changes.released_topics) {
        LOCAL_ARENA(arena);
        size_t capacity = stored_table_count(p->old_image, STORED_HELD_TOPICS) + 1;
        const char **names = arena_array(&arena, capacity, sizeof *names);
        int count = 0;
        FOR_EACH_ROW(row, p->old_image, STORED_HELD_TOPICS, "") {
            struct held_topic topic;
            if (!stored_table_has(p->broker->image, STORED_HELD_TOPICS, row->key) &&
                stored_row_read(row, &arena, &topic)) {
                names[count++] = wire_str_dup(&arena, topic.name);
            }
        }
        groups_topics_deleted(p->broker->groups, names, count);
    }
    return DONE;
}

static enum outcome update_replicas(struct publication *p)
{
    return !p->is_published || p->broker->phase >= BROKER_STOPPING ||
                   replicas_continue_update(p->broker->replicas, &p->items_left)
               ? DONE
               : PAUSED;
}

static enum outcome (*const steps[])(struct publication *p) = {
    apply_records,  check_overrides, apply_acls,     switch_image,
    delete_offsets, release_offsets, update_replicas};

static enum outcome run_steps(struct publication *p)
{
    for (; p->step < ARRAY_LENGTH(steps); p->step++, p->position = 0) {
        enum outcome outcome = steps[p->step](p);
        if (outcome != DONE) {
            return outcome;
        }
    }
    return DONE;
}

int64_t metadata_publisher_offset(const struct broker *broker)
{
    return broker->publication != NULL ? broker->publication->published_offset
                                       : image_offset(broker->image);
}

void metadata_publisher_free(struct broker *broker)
{
    struct publication *p = broker->publication;
    if (p == NULL) {
        return;
    }
    broker->publication = NULL;
    env_post_cancel(broker->env, &p->resume);
    image_delta_clear(&p->changes);
    image_free(p->next_image);
    image_free(p->old_image);
    mem_free(p->batches);
    mem_free(p);
}

void metadata_publisher_finish_start(struct broker *broker)
{
    if (broker->publishing && !broker->has_all_replicas) {
        broker->has_all_replicas = true;
        (void)replicas_continue_update(broker->replicas, &(int64_t){INT64_MAX});
        durability_check_strays(broker);
        replicas_rename_strays(broker->replicas);
    }
}

/* An unregistration that a start replays has been marked by the brokers that were running. */
static void mark_missing_activity(struct broker *broker, const struct image_delta *changes)
{
    node_activity_note_earlier_run(broker->api.activity,
                                   metadata_events_earlier_broker_epoch(broker->metadata_events));
    if (broker->publishing && ARRAY_ANY(id, changes->brokers, changes->broker_count,
                                        image_broker(broker->image, *id) == NULL)) {
        node_activity_note_unregistration(broker->api.activity);
    }
}

static void finish_publication(struct publication *p, enum outcome outcome)
{
    struct broker *broker = p->broker;
    p->is_finished = true;
    p->published_offset = image_offset(broker->image);
    if (p->source == FROM_STARTUP) {
        metadata_publisher_finish_start(broker);
    } else if (p->source == FROM_SNAPSHOT) {
        controller_restored(broker->controller, broker->image);
    } else if (p->next_image == NULL) {
        controller_committed(broker->controller, broker->image, p->last_offset);
    }
    if (outcome == DONE && broker->phase < BROKER_STOPPING) {
        endpoint_reachability_update(broker, &p->changes);
        if (p->changes.broker_count > 0 || broker->link_probes.links == NULL) {
            link_probes_update(broker);
        }
        failure_detector_update(broker);
        mark_missing_activity(broker, &p->changes);
        previous_release_update(broker);
        clock_check_update(broker);
        log_position_report_on_metadata(broker, &p->changes);
        broker_lifecycle_image_changed(broker);
        controller_registration_update(broker);
    }
    image_delta_clear(&p->changes);
}

static void run_slice(struct env_post *post)
{
    struct publication *p = CONTAINER_OF(post, struct publication, resume);
    struct broker *broker = p->broker;
    p->items_left = broker->has_caught_up || broker->publishing
                        ? settings_int(broker->settings->values, "metadata.slice.max.items")
                        : INT64_MAX;
    if (!p->is_finished) {
        enum outcome outcome = run_steps(p);
        if (outcome != PAUSED) {
            finish_publication(p, outcome);
        }
    }
    bool is_over = p->is_finished && image_free_slice(p->old_image, &p->items_left);
    quorum_pause_delivery(broker->quorum, !is_over);
    if (is_over) {
        p->old_image = NULL;
        metadata_publisher_free(broker);
        if (!broker->publishing && broker->phase < BROKER_STOPPING) {
            broker_lifecycle_image_changed(broker); /* The first publication may have waited. */
        }
    } else {
        env_post(broker->env, post);
    }
}

static struct publication *begin_publication(struct broker *broker, enum source source,
                                             struct image *next_image)
{
    struct publication *p = mem_alloc(sizeof *p);
    *p = (struct publication){.source = source,
                              .broker = broker,

                              .next_image = next_image,
                              .old_image = image_clone(broker->image),
                              .published_offset = image_offset(broker->image)};
    env_post_init(&p->resume, run_slice);
    ASSERT(broker->publication == NULL);
    broker->publication = p;
    return p;
}

static void on_committed(void *ctx, const struct quorum_committed *committed)
{
    struct broker *broker = ctx;
    struct publication *p = begin_publication(broker, FROM_LOG, image_clone(broker->image));
    p->batches = mem_dup(committed->batches, committed->size_bytes);
    p->changes.observer = broker->metadata_events;
    p->base_offset = committed->base_offset;
    p->last_offset = committed->last_offset;
    p->reader.in = wire_in_of(p->batches, committed->size_bytes);
    divergence_note_batches(broker->tier, p->batches, committed->size_bytes);
    run_slice(&p->resume);
}

void metadata_publisher_install(struct broker *broker, struct image *image)
{
    struct publication *p = begin_publication(broker, FROM_SNAPSHOT, image);
    metadata_events_on_snapshot(broker->metadata_events, image);
    image_delta_between(&p->changes, broker->image, image);
    run_slice(&p->resume);
}

void metadata_publisher_start(struct broker *broker)
{
    if (broker->publishing || broker->publication != NULL ||
        !missing_authorizer_check_start(broker)) {
        return;
    }
    struct publication *p = begin_publication(broker, FROM_STARTUP, NULL);
    broker->publishing = true;
    broker->publishing_since_ms = env_now_ms(broker->env);
    broker->api.acls_loaded = true; /* The image includes this process's registration. */
    image_delta_all(&p->changes, broker->image);
    publish_image(broker, &p->changes);
    p->is_published = true;
    p->step = ARRAY_LENGTH(steps) - 1; /* Only the replicas remain. */
    run_slice(&p->resume);
}

static void on_leader_changed(void *ctx, int32_t leader_id, int32_t epoch)
{
    struct broker *broker = ctx;
    if (leader_id >= 0) {
        env_info(broker->env, "metadata quorum: leader %d in epoch %d", leader_id, epoch);
        if (epoch != broker->recorded_epoch) {
            broker->recorded_epoch = epoch;
            record_leader(broker, leader_id, epoch, epoch);
        }
        duplicate_leader_cancel(broker);
    } else if (broker->phase < BROKER_STOPPING && broker->leaderless_s < QUORUM_LOST_AFTER_S) {
        env_info(broker->env, "metadata quorum: no leader in epoch %d yet", epoch);
    }
    if (leader_id >= 0 && !(broker->settings->roles & BROKER_ROLE_BROKER)) {
        server_begin_serving(broker); /* A controller-only node does not register as a broker. */
    } else if (leader_id >= 0 && !server_is_only_node(broker)) {
        /* A single node registers in on_activated(). An earlier request would only back off. */
        broker_lifecycle_register(broker);
    }
    controller_registration_update(broker);
    failure_detector_update(broker);
    link_probes_update(broker);
}

static void on_activated(void *ctx, int32_t epoch)
{
    struct broker *broker = ctx;
    if (broker->exit_code != BROKER_EXIT_OK ||
        !metadata_require_features(broker, broker->image, "the cluster")) {
        return; /* the controller must not append to metadata that it does not understand */
    }
    controller_activate(broker->controller, epoch);
    liveness_probe_start_all(broker);
    failure_detector_on_activated(broker);
    if (broker->settings->roles & BROKER_ROLE_BROKER) {
        broker_lifecycle_register(broker);
    }
}

static void on_deactivated(void *ctx, int32_t epoch UNUSED)
{
    struct broker *broker = ctx;
    liveness_probe_cancel_all(broker);
    controller_deactivate(broker->controller);
    failure_detector_on_deactivated(broker);
}

static void on_failed(void *ctx, enum err error, const struct err_text *text)
{
    server_fail(ctx, error == ERR_UNSUPPORTED ? BROKER_EXIT_REFUSED : BROKER_EXIT_FAILED,
                "metadata log: %s (%s)", text->text, err_name(error));
}

const struct quorum_events *metadata_publisher_quorum_events(void)
{
    static const struct quorum_events events = {.opened = on_opened,
                                                .committed = on_committed,
                                                .leader_changed = on_leader_changed,
                                                .activated = on_activated,
                                                .deactivated = on_deactivated,
                                                .failed = on_failed,
                                                .snapshot = metadata_snapshot_load,
                                                .snapshot_due = metadata_snapshot_write};
    return &events;
}

static enum err append(void *ctx, int32_t epoch, const struct controller_record *records,
                       size_t count, int64_t *last_offset, struct err_text *text)
{
    struct broker *broker = ctx;
    AUTO_FREE struct quorum_record *rows = mem_array(count, sizeof *rows);
    for (size_t i = 0; i < count; i++) {
        rows[i] = (struct quorum_record){records[i].data, records[i].size_bytes};
    }
    return quorum_append(broker->quorum, epoch, rows, count, last_offset, text);
}

static int64_t next_offset(void *ctx)
{
    struct broker *broker = ctx;
    return quorum_next_offset(broker->quorum);
}

static void resign(void *ctx, int32_t epoch, const char *why)
{
    struct broker *broker = ctx;
    quorum_resign(broker->quorum, epoch, why);
}

static int16_t kraft_version(void *ctx)
{
    return quorum_kraft_version(((struct broker *)ctx)->quorum);
}

static enum kafka_error upgrade_kraft(void *ctx, int32_t epoch, int16_t level, bool validate_only,
                                      struct err_text *text)
{
    return quorum_upgrade(((struct broker *)ctx)->quorum, epoch, level, validate_only, text);
}

static int32_t voter_at(void *ctx, int32_t index)
{
    const struct quorum_voter_set *set = quorum_voters(((struct broker *)ctx)->quorum);
    return index < set->count ? set->voters[index].id : -1;
}

static int64_t last_fetch_ms(void *ctx, int32_t node_id)
{
    return quorum_last_fetch_ms(((struct broker *)ctx)->quorum, node_id);
}

struct controller_writer metadata_publisher_controller_writer(struct broker *broker)
{
    return (struct controller_writer){
        .append = append,
        .next_offset = next_offset,
        .resign = resign,
        .kraft_version = kraft_version,
        .upgrade_kraft = upgrade_kraft,
        .voter_at = voter_at,
        .last_fetch_ms = last_fetch_ms,
        .describe_self = own_principals_describe,
        .ctx = broker,
    };
}
