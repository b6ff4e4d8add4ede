/* Applies committed metadata records to the image and publishes the changes to other modules.
 *
 * During the replay at startup, changes are not published. When the replay reaches this broker's
 * registration, the whole image is published, and after that each committed batch. */

#include "broker/metrics/counters.h"
#include "broker/server/endpoint_reachability.h"
#include "broker/server/internal_topics.h"
#include "broker/server/metadata_compatibility.h"
#include "broker/server/quorum_client.h"
#include "broker/server/server_internal.h"
#include "broker/server/tiered_topics.h"
#include "common/base/assert.h"
#include "common/base/mem.h"

static void publish_to_groups(struct broker *broker, const struct image_delta *delta)
{
    groups_set_image(broker->groups, broker->image, delta);
    const char **deleted = mem_array(delta->topic_count, sizeof *deleted);
    int count = 0;
    for (size_t i = 0; i < delta->topic_count; i++) {
        if (delta->topics[i]->deleted) {
            deleted[count++] = delta->topics[i]->name;
        }
    }
    if (count > 0) {
        groups_topics_deleted(broker->groups, deleted, count);
    }
    mem_free(deleted);
}

static void publish(struct broker *broker, const struct image_delta *delta)
{
    transactions_set_image(
        broker->transactions, broker->image,
        settings_bool(broker->settings->values, "transaction.partition.verification.enable"),
        settings_int(broker->settings->values, "producer.id.expiration.ms"));
    counters_remove_deleted(broker->env->counters, delta);
    internal_topics_check_replication(broker, delta);
    publish_to_groups(broker, delta);
    replicas_apply(broker->replicas, broker->image, delta);
}

void node_publish_all(struct broker *broker)
{
    ASSERT(!broker->publishing);
    broker->publishing = true;
    broker->api.acls_loaded = true; /* The image includes this process's registration. */
    struct image_delta everything = {0};
    image_delta_all(&everything, broker->image);
    publish(broker, &everything);
    image_delta_clear(&everything);
    replicas_rename_strays(broker->replicas);
}

static void on_opened(void *ctx, enum err error, const struct err_text *text)
{
    struct broker *broker = ctx;
    if (error != ERR_NONE) {
        node_fail(broker, BROKER_EXIT_REFUSED, "cannot open the metadata log: %s", text->text);
    }
}

/* Switches the controller listeners to the committed SCRAM credentials once those are at least as
 * recent as the ones that were read from disk. */
static void retire_startup_credentials(struct broker *broker)
{
    struct image *startup = broker->startup_credentials;
    if (startup != NULL && image_feature_level(broker->image, "metadata.version") > 0 &&
        (quorum_caught_up(broker->quorum) ||
         image_offset(broker->image) >= image_offset(startup))) {
        image_free(startup);
        broker->startup_credentials = NULL;
    }
}

/* Stops the node and returns false if the image has a tiered topic. During the replay at startup,
 * a later record may still turn tiering off. Once changes are published, none may pass unchecked.
 */
static bool require_no_tiered_topics(struct broker *broker, const struct image_delta *delta)
{
    broker->may_have_tiered_topics |= tiered_topics_in_delta(broker->image, delta);
    if (!broker->may_have_tiered_topics ||
        !(broker->publishing || quorum_caught_up(broker->quorum))) {
        return true;
    }
    broker->may_have_tiered_topics =
        !tiered_topics_require_none(broker, broker->image, "the cluster");
    return !broker->may_have_tiered_topics;
}

void node_image_changed(struct broker *broker, const struct image_delta *delta)
{
    client_quotas_apply(broker->api.quotas, delta);
    api_statistics_apply(&broker->api, delta);
    if (broker->api.authorizer != NULL) {
        authorizer_apply(broker->api.authorizer, delta);
        broker->api.acls_loaded |= quorum_caught_up(broker->quorum);
    }
    /* Check the feature levels only once the node has caught up with the metadata log, because a
     * later record may disable an unsupported feature. */
    if (quorum_caught_up(broker->quorum) &&
        !metadata_require_features(broker, broker->image, "the cluster")) {
        return;
    }
    if (!require_no_tiered_topics(broker, delta)) {
        return;
    }
    retire_startup_credentials(broker);
    node_apply_dynamic_settings(broker, delta);
    if (broker->publishing && broker->phase < BROKER_STOPPING) {
        publish(broker, delta);
    }
    if (broker->phase < BROKER_STOPPING) {
        endpoint_verifier_update(broker, delta);
        node_registration_image_changed(broker);
        node_register_controller(broker);
    }
}

static void on_committed(void *ctx, const struct quorum_committed *committed)
{
    struct broker *broker = ctx;
    struct err_text text = {""};
    struct image_delta delta = {0};
    enum err error = controller_committed(broker->controller, committed->batches,
                                          committed->size_bytes, committed->last_offset, &text);
    if (error == ERR_NONE) {
        error = image_apply_batches(broker->image, &delta, committed->batches,
                                    committed->size_bytes, &text);
    }
    if (error == ERR_UNSUPPORTED) {
        metadata_reject_record(broker, "the cluster's metadata log", text.text);
    } else if (error != ERR_NONE) {
        node_fail(broker, BROKER_EXIT_FAILED, "cannot apply metadata records %lld to %lld: %s",
                  (long long)committed->base_offset, (long long)committed->last_offset, text.text);
    } else {
        controller_share_image(broker->controller, broker->image);
        node_image_changed(broker, &delta);
    }
    image_delta_clear(&delta);
}

static void warn_no_leader(struct env_timer *timer)
{
    struct broker *broker = CONTAINER_OF(timer, struct broker, no_leader_warning);
    logger_warn(env_logger(broker->env), "metadata quorum: still no leader; an election needs a "
                                         "majority of the voters, or all of them in a new cluster");
    env_timer_after(broker->env, timer, PEERS_WARNING_INTERVAL_MS);
    duplicate_leader_check(broker);
}

static void on_leader_changed(void *ctx, int32_t leader_id, int32_t epoch)
{
    struct broker *broker = ctx;
    if (leader_id >= 0) {
        logger_info(env_logger(broker->env), "metadata quorum: leader %d in epoch %d", leader_id,
                    epoch);
        env_timer_cancel(broker->env, &broker->no_leader_warning);
        duplicate_leader_cancel(broker);
    } else if (broker->phase < BROKER_STOPPING && !env_timer_armed(&broker->no_leader_warning)) {
        logger_info(env_logger(broker->env), "metadata quorum: no leader in epoch %d yet", epoch);
        broker->no_leader_warning.fire = warn_no_leader;
        env_timer_after(broker->env, &broker->no_leader_warning, PEERS_WARNING_DELAY_MS);
    }
    if (leader_id >= 0 && !(broker->settings->roles & BROKER_ROLE_BROKER)) {
        node_ready(broker); /* A controller-only node does not register as a broker. */
    } else if (leader_id >= 0) {
        node_register(broker);
    }
    node_register_controller(broker);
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
    if (broker->settings->roles & BROKER_ROLE_BROKER) {
        node_register(broker);
    }
}

static void on_deactivated(void *ctx, int32_t epoch)
{
    struct broker *broker = ctx;
    (void)epoch;
    liveness_probe_cancel_all(broker);
    controller_deactivate(broker->controller);
}

static void on_failed(void *ctx, enum err error, const struct err_text *text)
{
    node_fail(ctx, error == ERR_UNSUPPORTED ? BROKER_EXIT_REFUSED : BROKER_EXIT_FAILED,
              "metadata log: %s (%s)", text->text, err_name(error));
}

const struct quorum_events *node_quorum_events(void)
{
    static const struct quorum_events events = {.opened = on_opened,
                                                .committed = on_committed,
                                                .leader_changed = on_leader_changed,
                                                .activated = on_activated,
                                                .deactivated = on_deactivated,
                                                .failed = on_failed,
                                                .snapshot = node_load_snapshot,
                                                .snapshot_due = node_write_snapshot};
    return &events;
}

static enum err append(void *ctx, int32_t epoch, const struct controller_record *records,
                       size_t count, int64_t *last_offset, struct err_text *text)
{
    struct broker *broker = ctx;
    struct quorum_record *rows = mem_array(count, sizeof *rows);
    for (size_t i = 0; i < count; i++) {
        rows[i] = (struct quorum_record){records[i].data, records[i].size_bytes};
    }
    enum err error = quorum_append(broker->quorum, epoch, rows, count, last_offset, text);
    mem_free(rows);
    return error;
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

static int16_t upgrade_kraft(void *ctx, int32_t epoch, int16_t level, bool validate_only,
                             struct err_text *text)
{
    return quorum_upgrade(((struct broker *)ctx)->quorum, epoch, level, validate_only, text);
}

static int32_t voter_at(void *ctx, int32_t index)
{
    const struct quorum_voter_set *set = quorum_voters(((struct broker *)ctx)->quorum);
    return index < set->count ? set->voters[index].id : -1;
}

struct controller_writer node_controller_writer(struct broker *broker)
{
    return (struct controller_writer){
        .append = append,
        .next_offset = next_offset,
        .resign = resign,
        .kraft_version = kraft_version,
        .upgrade_kraft = upgrade_kraft,
        .voter_at = voter_at,
        .ctx = broker,
    };
}
