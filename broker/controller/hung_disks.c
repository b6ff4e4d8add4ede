/* Takes replicas whose disk hangs out of their ISRs. Apache Kafka has no equivalent.
 *
 * Happy path: every heartbeat of an affected broker lists its hung log directories, in private
 * tags. For each partition in them, the controller removes all hung replicas from the ISR, and
 * elects a new leader if necessary. The broker itself stays out until its disk has recovered. The
 * controller decides, and not the partition's leader, because only it knows of all hung replicas,
 * and because a broker whose metadata log hangs has no current partition epochs.
 *
 * All replicas of such a broker count as hung, since it cannot learn of leader changes. The
 * response tells it which partitions it still leads, and it is fenced once it is in no ISR.
 *
 * Failure modes: a partition is left as it is if fewer than min.insync.replicas would remain. */
#include <inttypes.h>

#include "broker/controller/controller_internal.h"
#include "common/wire/messages.h"

struct isr_scan {
    struct controller *controller;
    int32_t broker_id;
    struct record_list *records;
    bool may_change;
    struct err_text reason;
    size_t changed;
    struct broker_heartbeat_response_led_partition *led;
    size_t led_count;
    size_t led_capacity;
};

static bool scan_partition(void *ctx, const struct image_topic *topic,
                           const struct image_partition *partition)
{
    struct isr_scan *scan = ctx;
    struct image_partition after = *partition;
    unsigned faults =
        session_replica_faults(scan->controller, partition, scan->broker_id, NO_BROKER);
    struct arena arena = {0};
    if (scan->may_change && (faults & (FAULT_HUNG_METADATA | FAULT_HUNG_DIRECTORY)) != 0) {
        struct partition_change change =
            partition_change_of(scan->controller, topic, partition, &arena, scan->reason.text);
        scan->changed += partition_change_drop_unhealthy(&change) &&
                         partition_change_add(&change, scan->records, &after);
    }
    arena_free(&arena);
    if (after.leader == scan->broker_id) {
        *MEM_PUSH(scan->led, scan->led_count, scan->led_capacity) =
            (struct broker_heartbeat_response_led_partition){.topic_id = topic->id,
                                                             .partition = partition->partition};
    }
    return true;
}

static bool note_isr_partition(void *ctx, const struct image_topic *topic,
                               const struct image_partition *partition)
{
    (void)topic;
    (void)partition;
    *(bool *)ctx = true;
    return false;
}

bool hung_disks_require_fencing(const struct controller *controller,
                                const struct image_broker *broker,
                                const struct broker_heartbeat_request *request)
{
    bool is_in_an_isr = false;
    if (request->is_metadata_hung && !broker->fenced) {
        image_each_isr_partition(controller->image, broker->id, note_isr_partition, &is_in_an_isr);
    }
    return request->is_metadata_hung && !is_in_an_isr;
}

void hung_disks_on_heartbeat(struct controller *controller, struct session *session,
                             struct api_call *call, struct record_list *records)
{
    const struct broker_heartbeat_request *request = call->request;
    struct broker_heartbeat_response *response = call->response;
    if (request->hung_log_dirs.count <= 0 && !request->is_metadata_hung) {
        return;
    }
    /* The image lacks this heartbeat's earlier records, which a second change could contradict. */
    struct isr_scan scan = {.controller = controller,
                            .broker_id = session->broker_id,
                            .records = records,
                            .may_change = records->count == 0};
    err_set(&scan.reason, "broker %" PRId32 " reported a hung disk", scan.broker_id);
    image_each_isr_partition(controller->image, scan.broker_id, scan_partition, &scan);
    if (scan.changed > 0) {
        logger_warn(controller_logger(controller),
                    "controller: %s; removed it from the ISR of %zu partition(s)", scan.reason.text,
                    scan.changed);
    }
    /* The broker's resignations are final, so they must follow from committed state. A heartbeat
     * without records does not wait for a commit, which the hung disk may prevent. */
    const struct image *image = records->count > 0 ? controller->image : controller->committed;
    if (records->count == 0 && request->is_metadata_hung) {
        scan.may_change = false;
        scan.led_count = 0;
        image_each_isr_partition(image, scan.broker_id, scan_partition, &scan);
    }
    response->hang_handled_offset = image_offset(image);
    if (request->is_metadata_hung && scan.led_count > 0) {
        response->led_partitions.count = (int32_t)scan.led_count;
        response->led_partitions.items =
            arena_dup(call->arena, scan.led, scan.led_count * sizeof *scan.led);
    }
    mem_free(scan.led);
}
