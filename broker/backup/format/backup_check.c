/* Compares a partition's description with the objects in the store.
 *
 * Happy path: a listing shows all three objects of each segment, and a log object that is not too
 * short.
 *
 * Failure modes: a listing can omit objects, and a compressed log is shorter than its segment. Only
 * a direct request therefore proves a problem. Damage inside an object is found when it is read. */
#include "broker/backup/format/backup_check.h"

#include "broker/backup/format/backup_objects.h"
#include "common/wire/messages/backup_description.h"
#include "common/wire/messages/describe_backup.h"

struct chain_check {
    struct segment_lookup lookup;
    int32_t partition;
    struct backup_extent *extent;
    struct backup_problems *problems;
    struct arena *arena;
};

struct remote_location backup_locate_segment(const struct backup_location *location,
                                             const char *topic,
                                             const struct backup_partition_segment *segment)
{
    struct wire_bytes custom = segment->custom_metadata;
    return (struct remote_location){
        .topic = topic,
        .may_borrow = true,
        .topic_id = location->topic_id,
        .partition = location->partition,
        .segment_id = segment->id,
        .start_offset = segment->start_offset,
        .custom_metadata = {.data = custom.data,
                            .size = custom.size > 0 ? (size_t)custom.size : 0}};
}

/* Gets the size of lookup->key, if possible from the listing of its folder. */
static enum err find_size(struct segment_lookup *lookup, int64_t *size)
{
    const char *slash = strrchr(lookup->key, '/');
    size_t length = slash != NULL ? (size_t)(slash - lookup->key) + 1 : 0;
    enum err e = ERR_NONE;
    if (length != strlen(lookup->folder) || memcmp(lookup->folder, lookup->key, length) != 0) {
        *(char *)mempcpy(lookup->folder, lookup->key, length) = '\0';
        object_listing_free(&lookup->listing);
        if (length > 0) {
            /* A name begins with the segment's offset. Earlier ones belong to older points. */
            LOCAL_ARENA(arena);
            const char *name = lookup->key + length;
            const char *offset = arena_printf(&arena, "%.*s", (int)strcspn(name, "-"), name);
            e = object_store_list_after(&lookup->call.objects, lookup->folder, offset,
                                        &lookup->listing, &lookup->text);
        }
    }
    const struct object_entry *entry = object_listing_find(&lookup->listing, lookup->key + length);
    struct object_stat stat = {.size = entry != NULL ? entry->size : 0};
    if (entry == NULL && (e == ERR_NONE || e == ERR_TOO_LARGE)) {
        e = object_store_stat(&lookup->call.objects, lookup->key, &stat, &lookup->text);
    }
    *size = stat.size;
    return e == ERR_CORRUPT ? ERR_IO : e; /* A bad response says nothing about the object. */
}

enum err backup_check_segment(struct segment_lookup *lookup, const struct remote_location *location,
                              int32_t size_bytes, enum backup_depth depth)
{
    const struct remote_call *call = &lookup->call;
    bool lists = depth >= BACKUP_CHECK_LISTING;
    bool verify = depth == BACKUP_CHECK_MANIFESTS;
    int64_t sizes[REMOTE_OBJECT_MANIFEST + 1] = {0};
    enum err e = ERR_NONE;
    for (enum remote_object i = 0; e == ERR_NONE && i <= REMOTE_OBJECT_MANIFEST; i++) {
        e = remote_objects_key(call->config, location, i, lookup->key, &lookup->text);
        e = e != ERR_NONE ? ERR_UNSUPPORTED : lists ? find_size(lookup, &sizes[i]) : ERR_NONE;
        verify |= lists && sizes[i] < (i == REMOTE_OBJECT_LOG ? size_bytes : 1);
    }
    if (e != ERR_NONE || !verify) {
        return e;
    }
    struct remote_manifest *manifest = NULL;
    e = remote_objects_read_manifest(call, location, size_bytes, &manifest, &lookup->text);
    for (enum remote_object i = 0; e == ERR_NONE && i < REMOTE_OBJECT_MANIFEST; i++) {
        e = remote_objects_key(call->config, location, i, lookup->key, &lookup->text);
        if (e == ERR_NONE) {
            e = remote_manifest_check_size(manifest, i, lookup->key, sizes[i], &lookup->text);
        }
    }
    lookup->has_compressed_log |= e == ERR_NONE && sizes[REMOTE_OBJECT_LOG] < size_bytes;
    remote_manifest_free(manifest);
    return e;
}

static void report_range(struct chain_check *check, int8_t kind, const char *key, int64_t start,
                         int64_t end)
{
    struct backup_extent *extent = check->extent;
    struct describe_backup_response_problem problem = {
        .kind = kind, .partition = check->partition, .start_offset = start, .end_offset = end};
    err_wrap(&check->lookup.text, "offsets %" PRId64 " to %" PRId64, start, end - 1);
    backup_add_problem(check->problems, problem, key, check->lookup.text.text, check->arena);
    extent->prefix_end = start < extent->prefix_end ? start : extent->prefix_end;
    extent->suffix_start = end;
}

/* Reports the offsets [start, end) as a gap, if there are any. Returns the higher of the two. */
static int64_t skip_gap(struct chain_check *check, const char *folder, int64_t start, int64_t end)
{
    if (start >= end) {
        return start;
    }
    err_set(&check->lookup.text, "the description in %s has no segment for them", folder);
    report_range(check, BACKUP_GAP, folder, start, end);
    return end;
}

enum err backup_check_segments(const struct remote_call *call,
                               const struct backup_location *location,
                               const struct backup_partition *description, enum backup_depth depth,
                               struct backup_extent *extent, struct backup_problems *problems,
                               struct arena *arena, struct err_text *text)
{
    struct remote_storage_config config = *call->config;
    config.key_prefix = location->key_prefix;
    struct chain_check check = {
        {.call = {call->objects, &config}}, location->partition, extent, problems, .arena = arena};
    const char *folder = backup_folder(location, BACKUP_OF_DESCRIPTION, arena);
    const char *topic = wire_str_dup(arena, description->topic);
    int64_t next = description->log_start_offset;
    *extent = (struct backup_extent){.prefix_end = description->end_offset, .suffix_start = next};
    enum err e = ERR_NONE;
    for (int32_t i = 0; e == ERR_NONE && i < description->segments.count; i++) {
        const struct backup_partition_segment *segment = &description->segments.items[i];
        if (segment->valid_end <= next) {
            continue;
        }
        next = skip_gap(&check, folder, next, segment->start_offset);
        struct remote_location objects = backup_locate_segment(location, topic, segment);
        int8_t kind = 0;
        check.lookup.key[0] = '\0';
        e = backup_check_segment(&check.lookup, &objects, segment->size_bytes, depth);
        extent->borrowed_segment_count += remote_objects_is_borrowed(objects.custom_metadata);
        if (backup_classify_error(e, &kind)) {
            report_range(&check, kind, check.lookup.key, next, segment->valid_end);
            e = ERR_NONE;
        }
        next = segment->valid_end;
    }
    object_listing_free(&check.lookup.listing);
    if (e == ERR_NONE) {
        (void)skip_gap(&check, folder, next, description->end_offset);
    } else {
        err_set(text, "%s", check.lookup.text.text);
    }
    return e;
}
