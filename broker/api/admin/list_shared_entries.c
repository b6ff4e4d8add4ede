/* ListSharedEntries, whose schema has the rules. A step reads one row, and the whole listing uses
 * one image, so an entry's parts belong together. */
#include "broker/api/admin/list_shared_entries.h"

#include "broker/api/handlers.h"
#include "broker/api/large_request.h"
#include "broker/metadata/release_level.h"
#include "broker/metadata/shared_rows.h"
#include "common/wire/messages/list_shared_entries.h"

struct listing {
    struct list_shared_entries_response *response;
    const char *only_id;          /* NULL lists all entries. */
    const struct stored_row *row; /* The entry that is being read, or the last one, or NULL. */
    int32_t next_part;
    int32_t part_count; /* The parts of that entry that the listing needs. */
    bool is_own;
    struct list_shared_entries_response_entry entry;
    uint8_t *body;
    int32_t body_capacity;
};

static struct list_shared_entries_response_writer
convert_writer(const struct stored_shared_entry_writer *from)
{
    return (struct list_shared_entries_response_writer){from->principal, from->host, from->login,
                                                        from->time_ms};
}

static const struct stored_row *find_next_row(const struct request *request,
                                              const struct listing *listing)
{
    const struct image *image = request_image(request);
    if (listing->only_id != nullptr) {
        return listing->row == nullptr
                   ? stored_table_find(image, STORED_SHARED_ENTRIES, listing->only_id)
                   : nullptr;
    }
    const char *from = listing->row != nullptr ? listing->row->key : "";
    FOR_EACH_ROW(row, image, STORED_SHARED_ENTRIES, from) {
        if (row != listing->row) {
            return row;
        }
    }
    return nullptr;
}

static void begin_entry(struct request *request, struct listing *listing)
{
    int32_t kinds = ((const struct list_shared_entries_request *)request->body)->kinds;
    struct stored_shared_entry from;
    listing->next_part = listing->part_count = 0;
    if (!stored_row_read(listing->row, &request->arena, &from) ||
        (kinds != 0 && (kinds & 1 << from.kind) == 0)) {
        return;
    }
    listing->part_count = listing->only_id != nullptr ? from.part_count : from.object_part_count;
    listing->is_own = wire_str_is(from.author.principal, request->context.principal->text);
    listing->entry =
        (struct list_shared_entries_response_entry){.id = wire_str(listing->row->key),
                                                    .kind = from.kind,
                                                    .version = from.version,
                                                    .lease = from.lease,
                                                    .author = convert_writer(&from.author),
                                                    .editor = convert_writer(&from.editor),
                                                    .expires_ms = from.expires_ms,
                                                    .summary = from.summary,
                                                    .object_count = from.object_count,
                                                    .body = {nullptr, -1}};
    if (listing->only_id != nullptr) {
        listing->body_capacity = from.size_bytes / 2;
        listing->body = arena_alloc(&request->arena, (size_t)listing->body_capacity + 1);
        listing->entry.body = (struct wire_bytes){listing->body, 0};
    }
}

static bool may_change(const struct request *request, int32_t operations,
                       enum acl_resource_type type, struct wire_str name)
{
    for (enum acl_operation operation = ACL_READ; operation < ACL_OPERATIONS; operation++) {
        bool cluster_suffices =
            type == ACL_TOPIC && (operation == ACL_CREATE || operation == ACL_DELETE);
        if ((operations & 1 << operation) != 0 && !api_is_allowed(request, operation, type, name) &&
            !(cluster_suffices &&
              api_is_allowed(request, operation, ACL_CLUSTER, ACL_CLUSTER_NAME))) {
            return false;
        }
    }
    return operations != 0;
}

/* The body of a change of configs has their values, which Describe does not reveal.
 *
 * Create and AlterConfigs do not imply Describe, so the author may also read what it could write
 * now. Its principal alone is not enough: where ACLs name hosts, all may be User:ANONYMOUS. */
static bool may_read(const struct request *request, const struct stored_shared_part_object *object,
                     bool is_own)
{
    auto type = (enum acl_resource_type)object->resource_type;
    struct wire_str name = type == ACL_CLUSTER ? ACL_CLUSTER_NAME : object->name;
    bool has_configs =
        (object->operations & (1 << ACL_ALTER_CONFIGS | 1 << ACL_DESCRIBE_CONFIGS)) != 0;
    return (api_is_allowed(request, ACL_DESCRIBE, type, name) &&
            (!has_configs || api_is_allowed(request, ACL_DESCRIBE_CONFIGS, type, name))) ||
           (is_own && may_change(request, object->operations, type, name));
}

/* Returns false if the entry is not to be listed. */
static bool read_part(struct request *request, struct listing *listing)
{
    LOCAL_ARENA(arena);
    struct list_shared_entries_response_entry *entry = &listing->entry;
    struct stored_shared_part part;
    if (!shared_rows_read_part(request_image(request), listing->row->key, listing->next_part++,
                               &arena, &part)) {
        return false;
    }
    FOR_EACH_ITEM(object, part.objects) {
        if (!may_read(request, object, listing->is_own)) {
            return false;
        }
        if (listing->only_id != nullptr || entry->objects.count < SHARED_LISTED_OBJECTS_MAX) {
            *API_APPEND(request, entry->objects) = (struct list_shared_entries_response_object){
                object->resource_type, wire_str(wire_str_dup(&request->arena, object->name)),
                object->operations};
        }
    }
    if (listing->body != nullptr && part.body.size > 0) {
        if (part.body.size > listing->body_capacity - entry->body.size) {
            return false;
        }
        memcpy(listing->body + entry->body.size, part.body.data, (size_t)part.body.size);
        entry->body.size += part.body.size;
    }
    return true;
}

DEFINE_ORDER(by_last_write, struct list_shared_entries_response_entry,
             COMPARE(b->version, a->version))

static void respond(struct request *request, struct list_shared_entries_response *response)
{
    int32_t max_changes = ((const struct list_shared_entries_request *)request->body)->max_changes;
    int32_t change_count = 0;
    int32_t kept = 0;
    ARRAY_SORT(response->entries.items, (size_t)response->entries.count, by_last_write);
    FOR_EACH_ITEM(entry, response->entries) {
        if (entry->kind != SHARED_CHANGE || max_changes <= 0 || change_count++ < max_changes ||
            entry->lease == SHARED_LEASE_HELD) {
            response->entries.items[kept++] = *entry;
        }
    }
    response->omitted_count = response->entries.count - kept;
    response->entries.count = kept;
    request_respond(request, response);
}

static bool step(struct request *request)
{
    struct listing *listing = request->state;
    if (listing->next_part == listing->part_count) {
        listing->row = find_next_row(request, listing);
        if (listing->row == nullptr) {
            respond(request, listing->response);
            return false;
        }
        begin_entry(request, listing);
    } else if (!read_part(request, listing)) {
        listing->next_part = listing->part_count;
    } else if (listing->next_part == listing->part_count) {
        *API_APPEND(request, listing->response->entries) = listing->entry;
    }
    return true;
}

void api_list_shared_entries(struct request *request)
{
    const struct list_shared_entries_request *body = request->body;
    const struct image *image = request_image(request);
    struct list_shared_entries_response *response = api_response(request);
    response->version = shared_rows_version(image);
    response->is_unchanged = response->version == body->known_version;
    response->is_off = release_level_find_kafka_broker(image) >= 0 ||
                       release_level_find_previous_broker(image) >= 0;
    response->principal = wire_str(arena_strdup(&request->arena, request->context.principal->text));
    if (response->is_unchanged) {
        request_respond(request, response);
        return;
    }
    struct listing listing = {.response = response,
                              .only_id = wire_str_dup(&request->arena, body->id)};
    request->state = arena_dup(&request->arena, &listing, sizeof listing);
    request_run_in_slices(request, step);
}
