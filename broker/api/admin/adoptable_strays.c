#include "broker/api/admin/adoptable_strays.h"

#include "broker/api/handlers.h"
#include "broker/config/broker_config.h"
#include "broker/coordinator/runtime/coordinator.h"
#include "broker/log/read/inspect_stray.h"
#include "broker/log/set_aside/held_logs.h"
#include "broker/metadata/internal_topics.h"
#include "broker/metadata/remote_data.h"
#include "broker/metadata/stored_tables.h"
#include "broker/replica/manager/held_replicas.h"
#include "common/wire/adoption.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/list_adoptable.h"

static const struct set_aside_item *find_adoptable(const struct api_context *api,
                                                   const struct uuid *topic_id, int32_t partition,
                                                   struct log_dir **dir)
{
    if (uuid_is_zero(topic_id) || image_topic_by_id(api->image, topic_id) != NULL ||
        remote_data_shows_deletion(api->image, topic_id)) {
        return NULL;
    }
    /* No live log has this id, so the topic's name is not needed. */
    *dir = held_replicas_find_dir(api->replicas, "", topic_id, partition);
    return *dir != NULL ? held_logs_find_stray(*dir, topic_id, partition) : NULL;
}

static void add_stray(struct request *request, const struct set_aside_item *item,
                      struct list_adoptable_response *response)
{
    const struct api_context *api = request->api;
    const struct internal_topic *internal = internal_topic_by_name(item->topic);
    *PUSH_ITEM(&request->arena, response->strays) = (struct list_adoptable_response_stray){
        .topic = wire_str(arena_strdup(&request->arena, item->topic)),
        .topic_id = item->topic_id,
        .partition = item->partition,
        .size_bytes = item->bytes,
        .is_name_taken = image_topic_by_name(api->image, item->topic) != NULL,
        .configured_partitions =
            internal != NULL ? settings_int(api->settings->values, internal->partitions_setting)
                             : 0};
}

void api_list_adoptable(struct request *request)
{
    const struct api_context *api = request->api;
    struct list_adoptable_response *response = api_response(request);
    int64_t next_producer_id = image_next_producer_id(api->image);
    response->is_measured = true;
    response->awaits_adoption =
        stored_table_has(api->image, STORED_CLUSTER, STORED_KEY_AWAITS_ADOPTION);
    response->may_reuse_producer_ids =
        next_producer_id > 0 && next_producer_id < ADOPTION_FIRST_PRODUCER_ID;
    FOR_EACH(dir, api->dirs, api->dir_count) {
        if (log_dir_failed(*dir)) {
            response->has_offline_dir = true;
            continue;
        }
        response->is_measured &= set_aside_is_measured(*dir);
        FOR_EACH_SET_ASIDE(item, *dir) {
            struct log_dir *found_in = NULL;
            if (find_adoptable(api, &item->topic_id, item->partition, &found_in) == item) {
                add_stray(request, item, response);
            }
        }
    }
    request_respond(request, response);
}

static void on_inspected(void *ctx, const struct inspect_stray_response *response,
                         struct arena arena)
{
    struct request *request = ctx;
    request->adopted_arena = arena;
    request_respond(request, response);
}

static void cancel_inspection(struct request *request)
{
    inspect_stray_cancel(request->state);
}

void api_inspect_stray(struct request *request)
{
    const struct inspect_stray_request *body = request->body;
    const struct inspect_stray_request_transaction *all = body->transactions.items;
    struct log_dir *dir = NULL;
    const struct set_aside_item *item =
        find_adoptable(request->api, &body->topic_id, body->partition, &dir);
    if (item == NULL) {
        api_respond_error(request, KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                          "a stray has been adopted or erased since it was listed; try again");
    } else if (body->transactions.count > ADOPTION_TRANSACTIONS_MAX ||
               ARRAY_ANY(open, all, body->transactions.count,
                         open > all && open[-1].producer_id > open->producer_id)) {
        api_respond_error(request, KAFKA_INVALID_REQUEST,
                          "the open transactions are too many or not sorted; adopt fewer topics");
    } else {
        request->state = inspect_stray_start(dir, item, body, on_inspected, request);
        request->cancel = cancel_inspection;
    }
}
