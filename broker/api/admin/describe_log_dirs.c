/* DescribeLogDirs (KIP-113, KIP-827, KIP-1066) returns the replicas, future replicas and disk usage
 * of each log directory. Private tagged fields add the damaged ranges, the scrubber's progress and
 * the directory's numbers for a client that asks for them. */
#include "broker/api/handlers.h"
#include "broker/config/broker_config.h"
#include "broker/config/cordoned_dirs.h"
#include "broker/log/repair/damage.h"
#include "broker/log/scrub/scrubber.h"
#include "broker/metadata/stored_tables.h"
#include "broker/replica/statistics.h"
#include "common/wire/features.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_log_dirs.h"

enum { MAX_LISTED_RANGES = 1000 }; /* For each directory. */

struct requested_partition {
    const struct image_topic *topic;
    int32_t index;
};

struct listing {
    struct describe_log_dirs_response *response;
    /* For each directory, the ranges that are being repaired. They are listed after those that need
     * an operator, so that the limit never hides all of those. */
    struct describe_log_dirs_response_integrity *repairs;
    /* The position among the requested partitions, which are sorted and may repeat. */
    struct {
        struct requested_partition *items;
        int32_t count;
    } requested;
    int32_t next_requested;
    /* The position in a listing of all partitions. */
    struct topic_cursor all_topics;
    struct requested_partition current;
};

DEFINE_ORDER(by_name, struct requested_partition,
             a->topic == b->topic ? 0 : strcmp(a->topic->name, b->topic->name),
             COMPARE(a->index, b->index))

static void sort_requested(struct request *request, struct listing *listing)
{
    const struct describe_log_dirs_request *body = request->body;
    for (int32_t i = 0; i < body->topics.count; i++) {
        const struct image_topic *topic =
            api_topic(request_image(request), body->topics.items[i].topic, NULL);
        for (int32_t j = 0; topic != NULL && j < body->topics.items[i].partitions.count; j++) {
            *API_APPEND(request, listing->requested) =
                (struct requested_partition){topic, body->topics.items[i].partitions.items[j]};
        }
    }
    ARRAY_SORT(listing->requested.items, listing->requested.count, by_name);
}

/* Moves to the next partition in topic and partition order. Returns false after the last one. */
static bool advance(struct request *request, struct listing *listing)
{
    const struct describe_log_dirs_request *body = request->body;
    struct requested_partition *current = &listing->current;
    if (body->topics.count >= 0) {
        while (listing->next_requested < listing->requested.count) {
            struct requested_partition next = listing->requested.items[listing->next_requested++];
            if (next.topic != current->topic || next.index != current->index) {
                *current = next;
                return true;
            }
        }
        return false;
    }
    if (current->topic == NULL || ++current->index >= current->topic->partition_count) {
        *current =
            (struct requested_partition){topic_cursor_next(&listing->all_topics, request), 0};
    }
    return current->topic != NULL;
}

static void add_replica(struct request *request, const struct image_topic *topic,
                        const struct replica *replica, bool is_future,
                        struct describe_log_dirs_response_result *result)
{
    int32_t count = result->topics.count;
    if (count == 0 || result->topics.items[count - 1].name.data != topic->name) {
        API_APPEND(request, result->topics)->name = wire_str(topic->name);
    }
    struct describe_log_dirs_response_topic *out = &result->topics.items[result->topics.count - 1];
    struct future_replica future = replica_future(replica);
    *API_APPEND(request, out->partitions) = (struct describe_log_dirs_response_partition){
        .partition_index = replica_partition(replica),
        .partition_size = is_future ? future.bytes : log_bytes(replica_log(replica)),
        .offset_lag = is_future ? future.offset_lag : replica_lag(replica),
        .is_future_key = is_future};
}

static void add_damaged_ranges(struct request *request, const struct replica *replica,
                               struct describe_log_dirs_response_integrity *out,
                               struct describe_log_dirs_response_integrity *repairs)
{
    static const int8_t wire_states[] = {
        [LOG_DAMAGE_REPAIRING] = 0, [LOG_DAMAGE_SOURCE_UNAVAILABLE] = 1, [LOG_DAMAGE_NO_COPY] = 2};
    const struct log *log = replica_log(replica);
    const struct log_damage *remote = NULL;
    size_t remote_count = tiered_partition_damage(replica_tiered(replica), &remote);
    out->unlisted_count += (int64_t)(remote_count + log_damage_count(log));
    for (size_t i = 0; i < remote_count + log_damage_count(log); i++) {
        const struct log_damage *damage =
            i < remote_count ? &remote[i] : log_damage_at(log, i - remote_count);
        struct describe_log_dirs_response_integrity *to =
            damage->state == LOG_DAMAGE_REPAIRING ? repairs : out;
        if (to->damaged_ranges.count == MAX_LISTED_RANGES) {
            continue;
        }
        *API_APPEND(request, to->damaged_ranges) =
            (struct describe_log_dirs_response_damaged_range){
                .topic = wire_str(arena_strdup(&request->arena, replica_topic(replica))),
                .partition = replica_partition(replica),
                .state = wire_states[damage->state],
                .first_offset = damage->first_offset,
                .next_offset = damage->next_offset,
                .segment_offset = damage->segment_base_offset,
                .size_bytes = damage->size,
                .found_ms = damage->found_ms};
    }
}

/* Counts a follower that keeps committed records which its leader lacks, and names the first. */
static void add_conflict(struct request *request, const struct replica *replica,
                         struct describe_log_dirs_response_integrity *out)
{
    int64_t offset = replica_statistics(replica).conflict_offset;
    if (offset >= 0 && out->conflict_count++ == 0) {
        out->conflict_topic = wire_str(arena_strdup(&request->arena, replica_topic(replica)));
        out->conflict_partition = replica_partition(replica);
        out->conflict_first_offset = offset;
        out->conflict_next_offset = replica_high_watermark(replica);
    }
}

static struct describe_log_dirs_response_integrity *describe_integrity(struct request *request,
                                                                       const struct log_dir *dir)
{
    struct log_scrub_progress scrub = log_dir_scrub_progress(dir);
    struct describe_log_dirs_response_integrity *out = arena_alloc(&request->arena, sizeof *out);
    wire_struct_defaults(&wire_struct_describe_log_dirs_response_integrity, out);
    out->scrub_enabled = scrub.enabled;
    out->scrub_checked_bytes = scrub.checked_bytes;
    out->scrub_total_bytes = scrub.total_bytes;
    out->scrub_completed_ms = scrub.last_completed_ms;
    return out;
}

static void list_current(struct request *request, struct listing *listing)
{
    const struct api_context *api = request->api;
    const struct image_topic *topic = listing->current.topic;
    const struct replica *replica =
        replicas_find(api->replicas, &topic->id, listing->current.index);
    for (int i = 0; replica != NULL && replica_log(replica) != NULL && i < api->dir_count; i++) {
        struct describe_log_dirs_response_result *result = &listing->response->results.items[i];
        bool is_stored = replica_dir(replica) == api->dirs[i];
        bool is_future = replica_future(replica).dir == api->dirs[i];
        if (result->error_code == KAFKA_NONE && (is_stored || is_future)) {
            add_replica(request, topic, replica, is_future, result);
        }
        if (is_stored && result->integrity != NULL) {
            add_conflict(request, replica, result->integrity);
            add_damaged_ranges(request, replica, result->integrity, &listing->repairs[i]);
        }
    }
}

static void add_repairs(struct request *request, struct describe_log_dirs_response_integrity *out,
                        const struct describe_log_dirs_response_integrity *repairs)
{
    for (int32_t i = 0;
         i < repairs->damaged_ranges.count && out->damaged_ranges.count < MAX_LISTED_RANGES; i++) {
        *API_APPEND(request, out->damaged_ranges) = repairs->damaged_ranges.items[i];
    }
    out->unlisted_count -= out->damaged_ranges.count;
}

static bool step(struct request *request)
{
    struct listing *listing = request->state;
    if (advance(request, listing)) {
        list_current(request, listing);
        return true;
    }
    for (int32_t i = 0; i < listing->response->results.count; i++) {
        if (listing->response->results.items[i].integrity != NULL) {
            add_repairs(request, listing->response->results.items[i].integrity,
                        &listing->repairs[i]);
        }
    }
    request_respond(request, listing->response);
    return false;
}

bool api_dir_is_cordoned(const struct api_context *api, const struct log_dir *dir)
{
    if (image_feature_level(api->image, "metadata.version") < METADATA_VERSION_4_3_IV0) {
        return false;
    }
    /* A controller without self-healing ignores a drain, and leaves the registration uncordoned. */
    const struct image_broker *self = image_broker(api->image, api->settings->node_id);
    return cordoned_dirs_contain(api->settings, log_dir_path(dir)) ||
           (self != NULL && self->cordoned_log_dir_count >= self->log_dir_count &&
            stored_table_has_drain(api->image, self->id));
}

void api_describe_log_dirs(struct request *request)
{
    const struct describe_log_dirs_request *body = request->body;
    const struct api_context *api = request->api;
    struct listing *listing = arena_alloc(&request->arena, sizeof *listing);
    listing->response = api_response(request);
    listing->repairs =
        arena_array(&request->arena, (size_t)api->dir_count, sizeof *listing->repairs);
    API_ARRAY(request, listing->response->results, api->dir_count);
    for (int i = 0; i < api->dir_count; i++) {
        struct describe_log_dirs_response_result *result = &listing->response->results.items[i];
        result->log_dir = wire_str(arena_strdup(&request->arena, log_dir_path(api->dirs[i])));
        log_dir_space(api->dirs[i], &result->usable_bytes, &result->total_bytes);
        if (log_dir_failed(api->dirs[i])) {
            result->error_code = KAFKA_KAFKA_STORAGE_ERROR;
            continue;
        }
        result->is_cordoned = api_dir_is_cordoned(api, api->dirs[i]);
        if (body->include_integrity) {
            result->integrity = describe_integrity(request, api->dirs[i]);
            result->numbers = api->render_numbers(request, i);
        }
    }
    sort_requested(request, listing);
    request->state = listing;
    request_run_in_slices(request, step);
}
