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
 * Failure modes: a partition is left as it is if fewer than min.insync.replicas would remain.
 *
 * Known limit: under an Apache Kafka controller, one hung disk can fence its whole broker. */
#include "broker/controller/brokers/broker_failover.h"
#include "broker/metadata/partitions_by_broker.h"
#include "common/wire/messages/broker_heartbeat.h"

bool hung_disks_require_fencing(const struct controller *controller,
                                const struct image_broker *broker,
                                const struct broker_heartbeat_request *request)
{
    bool is_in_an_isr = false;
    if (request->is_metadata_hung && !broker->fenced) {
        struct image_scan scan =
            image_scan_begin(controller->image, IMAGE_IN_ISR, broker->id, (struct image_cursor){0});
        is_in_an_isr = image_scan_next(&scan);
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
    /* If this heartbeat has already produced records, such as a fencing, the image does not show
     * them yet. A failover that was decided from that image could contradict them, so it is left to
     * the next heartbeat. */
    if (records->count == 0) {
        struct failover_request failover = {.kind = FAILOVER_UNHEALTHY,
                                            .broker_id = session->broker_id,
                                            .event = "reported a hung disk"};
        (void)failover_start(controller, failover, records);
    }
    /* The broker gives up every leadership that the response omits, and does not take it back. The
     * list must therefore come from committed state. A heartbeat with records is answered after
     * their commit. One without records is answered at once, because the hung disk may prevent
     * commits, so it reads the committed image. */
    const struct image *image = records->count > 0 ? controller->image : controller->committed;
    LOCAL_BYTES(led);
    if (request->is_metadata_hung) {
        struct image *next =
            records->count > 0 ? controller_image_with(controller, records, 0) : NULL;
        FOR_EACH_IN_SET(at, next != NULL ? next : image, IMAGE_IN_ISR, session->broker_id) {
            if (at.partition->leader == session->broker_id) {
                struct broker_heartbeat_response_led_partition item = {
                    .topic_id = at.topic->id, .partition = at.partition->partition};
                bytes_append(&led, &item, sizeof item);
            }
        }
        image_free(next);
    }
    response->hang_handled_offset = image_offset(image);
    if (led.size > 0) {
        response->led_partitions.count =
            (int32_t)(led.size / sizeof *response->led_partitions.items);
        response->led_partitions.items = arena_dup(call->arena, led.data, led.size);
    }
}
