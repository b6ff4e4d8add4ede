/* Observes the brokers: which are absent and for how long, and whether self-healing may act.
 *
 * An absence is the sum of the monotonic time for which active controllers have observed it. A jump
 * of the clock, a stalled controller or an outage of the whole cluster therefore starts no rebuild.
 * Nor does time count while too many brokers are down, because they seldom return together. */
#include "broker/controller/brokers/cordons.h"
#include "broker/controller/healing/healing_internal.h"
#include "broker/controller/mixed_cluster.h"
#include "common/wire/messages/broker_heartbeat.h"

struct healing_broker *healing_broker_of(struct healing *healing, int32_t id)
{
    if (id < 0) {
        return &healing->no_broker;
    }
    struct healing_broker *broker = HASH_GET(healing->brokers, &id, sizeof id);
    if (broker == NULL) {
        broker = mem_zalloc(sizeof *broker);
        broker->id = id;
        HASH_ADD(hh, healing->brokers, id, sizeof id, broker);
    }
    return broker;
}

static void remove_broker(struct healing *healing, struct healing_broker *broker)
{
    HASH_DEL(healing->brokers, broker);
    mem_free(broker);
}

void healing_brokers_free(struct healing *healing)
{
    while (healing->brokers != NULL) {
        remove_broker(healing, healing->brokers);
    }
}

static void observe_disks(struct healing *healing, const struct image_broker *registration)
{
    struct healing_broker *broker = healing_broker_of(healing, registration->id);
    const struct broker_usage *usage =
        disk_usage_of(&healing->controller->disk_usage, registration);
    bool is_full = false;
    for (int32_t i = 0; usage != NULL && !registration->fenced && i < usage->dir_count; i++) {
        is_full |= disk_account_used_percent(&usage->dirs[i].account) >
                   healing->config.disk_threshold_percent;
    }
    broker->is_relieving = is_full || (broker->is_relieving && healing->is_relief_unfinished);
    healing->has_full_disk |= is_full;
    fingerprint_add(healing, registration->epoch);
    fingerprint_add(healing, registration->log_dir_count);
}

static void observe_broker(struct healing *healing, struct healing_broker *broker,
                           int64_t elapsed_ms)
{
    const struct image *image = healing->controller->image;
    const struct image_broker *registration = image_broker(image, broker->id);
    enum cause absence = registration == NULL || registration->fenced ? CAUSE_BROKER_DOWN
                         : broker->lost_count > 0                     ? CAUSE_DIRECTORY_FAILED
                                                                      : CAUSE_NONE;
    /* A broker that is stopped to have a failed disk replaced gets the whole delay again. */
    if (absence != broker->absence || absence == CAUSE_NONE) {
        broker->absent_ms = broker->down_ms = 0;
    } else {
        broker->absent_ms += healing->state == HEALING_HALTED ? 0 : elapsed_ms;
        broker->down_ms += elapsed_ms;
    }
    broker->absence = absence;
    bool is_usable = broker_active(image, broker->id) &&
                     !cordons_exclude_broker(image, registration) &&
                     !row_has_maintenance(image, broker->id);
    if (is_usable != broker->is_usable) {
        healing->brokers_changed_ms = healing->observed_ms;
    }
    broker->is_usable = is_usable;
    broker->move_count = 0;
    broker->incoming_bytes = 0;
    fingerprint_add(healing, absence * 2 + is_usable);
}

static void decide_state(struct healing *healing, int32_t failed_count)
{
    const struct controller *controller = healing->controller;
    int32_t kafka_id = mixed_cluster_find_kafka_node(controller);
    healing->previous_node_id = mixed_cluster_find_previous_node(controller);
    fingerprint_add(healing, healing->previous_node_id);
    healing->state = HEALING_ACTIVE;
    if (kafka_id >= 0) {
        healing->state = HEALING_UNSUPPORTED;
        err_set(&healing->state_reason,
                "node %" PRId32 " runs Apache Kafka, or has not registered yet", kafka_id);
    } else if (stored_table_has(controller->image, STORED_CLUSTER, STORED_KEY_PAUSED)) {
        healing->state = HEALING_PAUSED;
        err_set(&healing->state_reason, "an operator has paused self-healing");
    } else if (failed_count > healing->config.max_failed_brokers) {
        healing->state = HEALING_HALTED;
        err_set(&healing->state_reason,
                "%" PRId32 " brokers are down, and self.healing.max.failed.brokers is %" PRId32,
                failed_count, healing->config.max_failed_brokers);
    }
}

void healing_brokers_observe(struct healing *healing)
{
    const struct image *image = healing->controller->image;
    int64_t now_ms = env_now_ms(healing->controller->env);
    int64_t elapsed_ms = MIN(now_ms - healing->observed_ms, (int64_t)2 * STEP_INTERVAL_MS);
    healing->observed_ms = now_ms;
    healing->has_full_disk = healing->awaits_count = false;
    FOR_EACH_BROKER(registration, image) {
        observe_disks(healing, registration);
    }
    int32_t failed_count = 0;
    int64_t usable_count = 0;
    int64_t replica_count = 0;
    HASH_FOREACH(broker, healing->brokers) {
        if (broker->replica_count == 0 && image_broker(image, broker->id) == NULL) {
            remove_broker(healing, broker);
            continue;
        }
        observe_broker(healing, broker, elapsed_ms);
        failed_count += broker->absence == CAUSE_BROKER_DOWN && broker->replica_count > 0 &&
                        !row_has_maintenance(image, broker->id);
        broker->was_down_when_counted &= broker->absence == CAUSE_BROKER_DOWN;
        if (broker->absence == CAUSE_BROKER_DOWN && broker->replica_count == 0 &&
            !broker->was_down_when_counted) {
            healing->awaits_count = healing->plan.is_outdated = true;
        }
        usable_count += broker->is_usable;
        replica_count += broker->is_usable ? broker->replica_count : 0;
    }
    healing->mean_replica_count = replica_count / MAX(usable_count, 1);
    decide_state(healing, failed_count);
}
