/* Failure modes: the controller repeats its cursor until that slice arrives, so a lost or repeated
 * heartbeat does no harm. A broker that restarts begins again.
 *
 * Known limit: the controller can overestimate a disk's free space. Data that a broker could
 * erase counts as free, even if a snapshot of the file system retains it. Brokers that share a
 * file system do not know how much space the others have promised to moves. No space is promised
 * to a replica that copies from an Apache Kafka leader. */
#include "broker/controller/brokers/disk_usage.h"

#include <math.h>

#include "common/base/hash.h"

struct usage_entry {
    int32_t broker_id;
    int64_t broker_epoch;
    struct broker_usage pub;
    int32_t cursor; /* the next slice of the collection, or -1 after the last */
    size_t collected_count;
    UT_hash_handle hh;
};

DEFINE_ORDER(compare_partitions, struct replica_size,
             memcmp(&a->topic_id, &b->topic_id, sizeof a->topic_id),
             COMPARE(a->partition, b->partition))

void replica_sizes_sort(struct replica_sizes *sizes)
{
    ARRAY_SORT(sizes->items, sizes->count, compare_partitions);
}

/* Returns the number of the partition's entries, which begin at *first. */
static int32_t find_entries(const struct replica_sizes *sizes, struct replica_size key,
                            const struct replica_size **first)
{
    const struct replica_size *at =
        ARRAY_SEARCH(&key, sizes->items, sizes->count, compare_partitions);
    if (at == NULL) {
        return 0;
    }
    while (at > sizes->items && compare_partitions(at - 1, &key) == 0) {
        at--;
    }
    *first = at;
    while (at < sizes->items + sizes->count && compare_partitions(at, &key) == 0) {
        at++;
    }
    return (int32_t)(at - *first);
}

int32_t replica_sizes_count(const struct replica_sizes *sizes, const struct uuid *topic_id,
                            int32_t partition)
{
    const struct replica_size *first = NULL;
    return find_entries(sizes, (struct replica_size){*topic_id, partition, 0}, &first);
}

int64_t replica_sizes_find(const struct replica_sizes *sizes, const struct uuid *topic_id,
                           int32_t partition)
{
    const struct replica_size *entries = NULL;
    int32_t count = find_entries(sizes, (struct replica_size){*topic_id, partition, 0}, &entries);
    int64_t bytes = -1;
    for (int32_t i = 0; i < count; i++) {
        if (entries[i].bytes <= REPLICA_SIZE_WAITING_LEADER) {
            return entries[i].bytes;
        }
        bytes = entries[i].bytes > bytes ? entries[i].bytes : bytes;
    }
    return bytes;
}

void replica_sizes_free(struct replica_sizes *sizes)
{
    mem_free(sizes->items);
    *sizes = (struct replica_sizes){0};
}

/* Removes the entries whose broker epoch has ended, or all of them if `image` is NULL. */
static void remove_outdated(struct disk_usage *usage, const struct image *image)
{
    HASH_FOREACH(entry, usage->brokers) {
        const struct image_broker *broker =
            image != NULL ? image_broker(image, entry->broker_id) : NULL;
        if (broker == NULL || broker->epoch != entry->broker_epoch) {
            HASH_DEL(usage->brokers, entry);
            mem_free(entry->pub.dirs);
            replica_sizes_free(&entry->pub.moving);
            mem_free(entry);
        }
    }
}

void disk_usage_clear(struct disk_usage *usage)
{
    remove_outdated(usage, NULL);
    replica_sizes_free(&usage->collected);
    usage->is_collecting = false;
}

static struct usage_entry *find_entry(const struct disk_usage *usage, int32_t id, int64_t epoch)
{
    struct usage_entry *entry = HASH_GET(usage->brokers, &id, sizeof id);
    return entry != NULL && entry->broker_epoch == epoch ? entry : NULL;
}

const struct broker_usage *disk_usage_of(const struct disk_usage *usage,
                                         const struct image_broker *broker)
{
    const struct usage_entry *entry = find_entry(usage, broker->id, broker->epoch);
    return entry != NULL ? &entry->pub : NULL;
}

double disk_usage_spare_bytes(const struct broker_usage *usage, enum disk_work work,
                              double *largest_bytes)
{
    double sum = *largest_bytes = usage == NULL || usage->dir_count == 0 ? HUGE_VAL : 0;
    for (int32_t i = 0; usage != NULL && i < usage->dir_count; i++) {
        const struct dir_usage *dir = &usage->dirs[i];
        double bytes = disk_account_spare_bytes(&dir->account, work, DISK_START_PERCENT);
        if (bytes > 0 && !dir->is_cordoned &&
            !ARRAY_ANY(other, usage->dirs, i,
                       !other->is_cordoned &&
                           disk_account_is_shared(&other->account, &dir->account))) {
            sum += bytes;
            *largest_bytes = MAX(*largest_bytes, bytes);
        }
    }
    return sum;
}

static void store_dirs(struct broker_usage *to, const struct broker_heartbeat_request *request)
{
    int32_t count = request->dir_spaces.count;
    to->dir_count = count < DISK_USAGE_LIST_MAX ? count : DISK_USAGE_LIST_MAX;
    mem_free(to->dirs);
    to->dirs = mem_array((size_t)to->dir_count + 1, sizeof *to->dirs);
    for (int32_t i = 0; i < to->dir_count; i++) {
        const struct broker_heartbeat_request_dir_space *dir = &request->dir_spaces.items[i];
        to->dirs[i] = (struct dir_usage){dir->id,
                                         dir->is_cordoned,
                                         {.total_bytes = dir->total_bytes,
                                          .free_bytes = dir->free_bytes,
                                          .reclaimable_bytes = dir->reclaimable_bytes,
                                          .reserved_bytes = dir->reserved_bytes,
                                          .promised_bytes = dir->promised_bytes,
                                          .reassigned_bytes = dir->reassigned_bytes,
                                          .volume = dir->volume}};
    }
}

/* Appends either the moving replicas or the slice, and returns their number. */
static size_t store_sizes(struct replica_sizes *to, const struct broker_heartbeat_request *request,
                          bool is_moving)
{
    size_t count = 0;
    for (int32_t i = 0; i < request->replica_sizes.count && count < DISK_USAGE_LIST_MAX; i++) {
        const struct broker_heartbeat_request_replica_size *size = &request->replica_sizes.items[i];
        if (size->is_moving == is_moving) {
            *MEM_PUSH(to->items, to->count, to->capacity) =
                (struct replica_size){size->topic_id, size->partition, size->size_bytes};
            count++;
        }
    }
    return count;
}

void disk_usage_on_heartbeat(struct disk_usage *usage, const struct image *image,
                             struct api_call *call)
{
    const struct broker_heartbeat_request *request = call->request;
    struct broker_heartbeat_response *response = call->response;
    struct usage_entry *entry = find_entry(usage, request->broker_id, request->broker_epoch);
    if (entry == NULL) {
        remove_outdated(usage, image);
        entry = mem_zalloc(sizeof *entry);
        entry->broker_id = request->broker_id;
        entry->broker_epoch = request->broker_epoch;
        HASH_ADD(hh, usage->brokers, broker_id, sizeof entry->broker_id, entry);
    }
    store_dirs(&entry->pub, request);
    entry->pub.moving.count = 0;
    store_sizes(&entry->pub.moving, request, true);
    replica_sizes_sort(&entry->pub.moving);
    if (!usage->is_collecting || entry->cursor < 0) {
        return;
    }
    if (request->sizes_cursor == entry->cursor) {
        entry->collected_count += store_sizes(&usage->collected, request, false);
        bool is_plausible =
            entry->collected_count <= image_partition_count(image) + DISK_USAGE_LIST_MAX;
        bool has_more = is_plausible && request->next_sizes_cursor > entry->cursor;
        entry->cursor = has_more ? request->next_sizes_cursor : -1;
    }
    response->sizes_cursor = entry->cursor;
}

void disk_usage_collect_sizes(struct disk_usage *usage)
{
    replica_sizes_free(&usage->collected);
    usage->is_collecting = true;
    for (struct usage_entry *entry = usage->brokers; entry != NULL; entry = entry->hh.next) {
        entry->cursor = 0;
        entry->collected_count = 0;
    }
}

bool disk_usage_take_sizes(struct disk_usage *usage, const struct image *image,
                           struct replica_sizes *out)
{
    bool is_complete = usage->is_collecting;
    FOR_EACH_BROKER(broker, image) {
        const struct usage_entry *entry = find_entry(usage, broker->id, broker->epoch);
        is_complete &= broker->fenced || (entry != NULL && entry->cursor < 0);
    }
    if (is_complete) {
        *out = usage->collected;
        usage->collected = (struct replica_sizes){0};
        usage->is_collecting = false;
    }
    return is_complete;
}
