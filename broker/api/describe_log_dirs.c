/* DescribeLogDirs (KIP-113, KIP-827, KIP-1066) returns the replicas, future replicas and disk usage
 * of each log directory. A private tagged field adds the damaged ranges and the scrubber's progress
 * for a client that asks for them. */
#include <stdlib.h>
#include <string.h>

#include "broker/api/handlers.h"
#include "broker/config/cordoned_dirs.h"
#include "broker/log/damage.h"
#include "broker/log/scrub/scrubber.h"
#include "broker/replica/statistics.h"
#include "common/base/mem.h"

enum { MAX_LISTED_RANGES = 1000 }; /* For each directory. */

struct replica_list {
    struct replica **items;
    size_t count;
    size_t capacity;
};

static void add_replica(void *ctx, struct replica *replica)
{
    struct replica_list *list = ctx;
    if (replica != NULL && replica_log(replica) != NULL) {
        *MEM_PUSH(list->items, list->count, list->capacity) = replica;
    }
}

static int by_name(const void *a, const void *b)
{
    const struct replica *const *x = a;
    const struct replica *const *y = b;
    int order = strcmp(replica_topic(*x), replica_topic(*y));
    return order != 0 ? order : replica_partition(*x) - replica_partition(*y);
}

/* Returns the requested online replicas in topic and partition order, possibly with repeats. */
static struct replica_list find_requested(const struct request *request)
{
    const struct describe_log_dirs_request *body = request->body;
    struct replica_list list = {0};
    if (body->topics.count < 0) {
        replicas_each(request->api->replicas, add_replica, &list);
        return list;
    }
    for (int32_t i = 0; i < body->topics.count; i++) {
        const struct image_topic *topic =
            api_topic(request->api->image, body->topics.items[i].topic, NULL);
        for (int32_t j = 0; topic != NULL && j < body->topics.items[i].partitions.count; j++) {
            add_replica(&list, replicas_find(request->api->replicas, &topic->id,
                                             body->topics.items[i].partitions.items[j]));
        }
    }
    if (list.count > 1) {
        qsort(list.items, list.count, sizeof(struct replica *), by_name);
    }
    return list;
}

static bool is_listed_in(const struct replica_list *list, size_t i, const struct log_dir *dir)
{
    const struct replica *replica = list->items[i];
    return (i == 0 || replica != list->items[i - 1]) &&
           (replica_dir(replica) == dir || replica_future(replica).dir == dir);
}

static void fill_replicas(struct request *request, const struct replica_list *list,
                          const struct log_dir *dir,
                          struct describe_log_dirs_response_result *result)
{
    size_t count = 0;
    for (size_t i = 0; i < list->count; i++) {
        count += is_listed_in(list, i, dir);
    }
    struct describe_log_dirs_response_partition *partitions =
        arena_array(&request->arena, count + 1, sizeof *partitions);
    struct describe_log_dirs_response_topic *topic = NULL;
    API_ARRAY(request, result->topics, count);
    result->topics.count = 0;
    for (size_t i = 0; i < list->count; i++) {
        const struct replica *replica = list->items[i];
        if (!is_listed_in(list, i, dir)) {
            continue;
        }
        if (topic == NULL || !wire_str_is(topic->name, replica_topic(replica))) {
            topic = &result->topics.items[result->topics.count++];
            topic->name = wire_str(arena_strdup(&request->arena, replica_topic(replica)));
            topic->partitions.items = partitions;
        }
        struct future_replica future = replica_future(replica);
        bool is_future = future.dir == dir;
        *partitions++ = (struct describe_log_dirs_response_partition){
            .partition_index = replica_partition(replica),
            .partition_size = is_future ? future.bytes : log_bytes(replica_log(replica)),
            .offset_lag = is_future ? future.offset_lag : replica_lag(replica),
            .is_future_key = is_future};
        topic->partitions.count++;
    }
}

/* Lists the ranges that are being repaired, or else the other ones, as far as `out` has room. */
static void add_damaged_ranges(struct request *request, const struct replica *replica,
                               bool being_repaired,
                               struct describe_log_dirs_response_integrity *out)
{
    static const int8_t wire_states[] = {
        [LOG_DAMAGE_REPAIRING] = 0, [LOG_DAMAGE_SOURCE_UNAVAILABLE] = 1, [LOG_DAMAGE_NO_COPY] = 2};
    const struct log *log = replica_log(replica);
    for (size_t i = 0; i < log_damage_count(log) && out->damaged_ranges.count < MAX_LISTED_RANGES;
         i++) {
        const struct log_damage *damage = log_damage_at(log, i);
        if ((damage->state == LOG_DAMAGE_REPAIRING) != being_repaired) {
            continue;
        }
        out->unlisted_count--;
        out->damaged_ranges.items[out->damaged_ranges.count++] =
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

static bool is_stored_in(const struct replica_list *list, size_t i, const struct log_dir *dir)
{
    return is_listed_in(list, i, dir) && replica_dir(list->items[i]) == dir;
}

static struct describe_log_dirs_response_integrity *
describe_integrity(struct request *request, const struct replica_list *list,
                   const struct log_dir *dir)
{
    struct log_damage_stats stats = log_dir_damage_stats(dir);
    struct log_scrub_progress scrub = log_dir_scrub_progress(dir);
    struct describe_log_dirs_response_integrity *out = arena_alloc(&request->arena, sizeof *out);
    *out = (struct describe_log_dirs_response_integrity){.found_count = stats.found,
                                                         .repaired_count = stats.repaired,
                                                         .skipped_count = stats.skipped,
                                                         .repaired_bytes = stats.repaired_bytes,
                                                         .rebuilt_files = stats.rebuilt_files,
                                                         .scrub_enabled = scrub.enabled,
                                                         .scrub_checked_bytes = scrub.checked_bytes,
                                                         .scrub_total_bytes = scrub.total_bytes,
                                                         .scrub_completed_ms =
                                                             scrub.last_completed_ms};
    out->conflict_topic = wire_str("");
    for (size_t i = 0; i < list->count; i++) {
        if (is_stored_in(list, i, dir)) {
            add_conflict(request, list->items[i], out);
            out->unlisted_count += (int64_t)log_damage_count(replica_log(list->items[i]));
        }
    }
    API_ARRAY(request, out->damaged_ranges,
              out->unlisted_count < MAX_LISTED_RANGES ? out->unlisted_count : MAX_LISTED_RANGES);
    out->damaged_ranges.count = 0;
    /* The ranges that need an operator come first, so that the limit never hides all of them. */
    for (int pass = 0; pass < 2; pass++) {
        for (size_t i = 0; i < list->count && out->unlisted_count > 0; i++) {
            if (is_stored_in(list, i, dir)) {
                add_damaged_ranges(request, list->items[i], pass == 1, out);
            }
        }
    }
    return out;
}

void api_describe_log_dirs(struct request *request)
{
    const struct describe_log_dirs_request *body = request->body;
    struct describe_log_dirs_response *response = api_response(request);
    const struct api_context *api = request->api;
    struct replica_list requested = find_requested(request);
    API_ARRAY(request, response->results, api->dir_count);
    for (int i = 0; i < api->dir_count; i++) {
        struct describe_log_dirs_response_result *result = &response->results.items[i];
        result->log_dir = wire_str(log_dir_path(api->dirs[i]));
        log_dir_space(api->dirs[i], &result->usable_bytes, &result->total_bytes);
        if (log_dir_failed(api->dirs[i])) {
            result->error_code = KAFKA_KAFKA_STORAGE_ERROR;
            continue;
        }
        result->is_cordoned = cordoned_dirs_contain(api->settings, log_dir_path(api->dirs[i]));
        fill_replicas(request, &requested, api->dirs[i], result);
        if (body->include_integrity) {
            result->integrity = describe_integrity(request, &requested, api->dirs[i]);
        }
    }
    mem_free(requested.items);
    request_respond(request, response);
}
