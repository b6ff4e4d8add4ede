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
#include "broker/controller/broker_failover.h"

struct isr_scan {
    int32_t broker_id;
    struct broker_heartbeat_response_led_partition *led;
    size_t led_count;
    size_t led_capacity;
};

static bool scan_partition(void *ctx, const struct image_topic *topic,
                           const struct image_partition *partition)
{
    struct isr_scan *scan = ctx;
    if (partition->leader == scan->broker_id) {
        *MEM_PUSH(scan->led, scan->led_count, scan->led_capacity) =
            (struct broker_heartbeat_response_led_partition){.topic_id = topic->id,
                                                             .partition = partition->partition};
    }
    return true;
}

static bool note_isr_partition(void *ctx, UNUSED const struct image_topic *topic,
                               UNUSED const struct image_partition *partition)
{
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
    if (records->count == 0) {
        struct failover_request failover = {.kind = FAILOVER_UNHEALTHY,
                                            .broker_id = session->broker_id,
                                            .event = "reported a hung disk"};
        (void)failover_start(controller, failover, records);
    }
    /* The broker's resignations are final, so they must follow from committed state. A heartbeat
     * without records does not wait for a commit, which the hung disk may prevent. */
    const struct image *image = records->count > 0 ? controller->image : controller->committed;
    struct isr_scan scan = {.broker_id = session->broker_id};
    if (request->is_metadata_hung) {
        struct image *next =
            records->count > 0 ? controller_image_with(controller, records, 0) : NULL;
        image_each_isr_partition(next != NULL ? next : image, scan.broker_id, scan_partition,
                                 &scan);
        image_free(next);
    }
    response->hang_handled_offset = image_offset(image);
    if (scan.led_count > 0) {
        response->led_partitions.count = (int32_t)scan.led_count;
        response->led_partitions.items =
            arena_dup(call->arena, scan.led, scan.led_count * sizeof *scan.led);
    }
    mem_free(scan.led);
}
