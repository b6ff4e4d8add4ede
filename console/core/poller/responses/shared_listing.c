#include "console/core/poller/responses/shared_listing.h"

#include "console/core/poller/responses/untrusted.h"

static struct shared_writer convert_writer(const struct list_shared_entries_response_writer *from,
                                           struct arena *arena)
{
    enum { HOST_MAX_BYTES = 64 };
    return (struct shared_writer){untrusted_text(arena, from->principal, SHARED_NAME_MAX_BYTES),
                                  untrusted_text(arena, from->host, HOST_MAX_BYTES),
                                  untrusted_text(arena, from->login, SHARED_LOGIN_MAX_BYTES),
                                  untrusted_quantity(from->time_ms)};
}

static struct shared_object convert_object(const struct list_shared_entries_response_object *from,
                                           struct arena *arena)
{
    struct shared_object to =
        shared_object_of((enum acl_resource_type)from->resource_type,
                         untrusted_text(arena, from->name, SHARED_NAME_MAX_BYTES));
    to.operations = from->operations;
    return to;
}

bool shared_listing_convert(const struct list_shared_entries_response_entry *from,
                            struct arena *arena, struct shared_entry *to)
{
    int32_t count = MIN(from->objects.count, SHARED_LISTED_OBJECTS_MAX);
    bool has_known_types =
        ARRAY_ALL(object, from->objects.items, count,
                  object->resource_type >= ACL_TOPIC && object->resource_type < ACL_RESOURCE_TYPES);
    if ((uint8_t)from->kind >= SHARED_KIND_COUNT || !shared_entry_is_valid_id(from->id) ||
        count <= 0 || !has_known_types) {
        return false;
    }
    size_t summary_max_bytes =
        from->kind == SHARED_CHANGE ? SHARED_SUMMARY_MAX_BYTES : SHARED_NOTE_MAX_BYTES;
    *to = (struct shared_entry){.id = wire_str_dup(arena, from->id),
                                .kind = (enum shared_kind)from->kind,
                                .version = untrusted_quantity(from->version),
                                .lease = (enum shared_lease)from->lease,
                                .author = convert_writer(&from->author, arena),
                                .editor = convert_writer(&from->editor, arena),
                                .expires_ms = untrusted_quantity(from->expires_ms),
                                .summary = untrusted_text(arena, from->summary, summary_max_bytes),
                                .objects = arena_array(arena, (size_t)count, sizeof *to->objects),
                                .omitted_objects = MAX(from->object_count, count) - count};
    FOR_EACH(object, from->objects.items, count) {
        to->objects[to->object_count++] = convert_object(object, arena);
    }
    return true;
}

void shared_listing_apply(struct model *draft, const struct list_shared_entries_response *r)
{
    struct arena *arena = &draft->arena;
    if (!r->is_unchanged) {
        int32_t count = MAX(MIN(r->entries.count, SHARED_ENTRIES_MAX), 0);
        struct shared_entries *list = arena_alloc(arena, sizeof *list);
        list->is_read = true;
        list->version = untrusted_quantity(r->version);
        list->omitted_changes = MAX(r->omitted_count, 0);
        list->items = arena_array(arena, (size_t)count + 1, sizeof *list->items);
        FOR_EACH(from, r->entries.items, count) {
            list->count += shared_listing_convert(from, arena, &list->items[list->count]);
        }
        draft->shared = list;
    }
    if (draft->shared != nullptr) {
        draft->shared->is_off = r->is_off;
        draft->shared->principal = untrusted_text(arena, r->principal, SHARED_NAME_MAX_BYTES);
    }
}
