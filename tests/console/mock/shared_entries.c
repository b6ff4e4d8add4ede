/* The mock's shared entries. It checks versions and leases, but no rights or limits. */
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_shared_entry.h"
#include "common/wire/messages/list_shared_entries.h"
#include "common/wire/shared_entries.h"
#include "tests/console/mock/handlers.h"

struct mock_entry {
    struct mock_entry *next; /* The entry that was written before it. */
    struct list_shared_entries_response_entry listed;
    int64_t run_id;
    int64_t renewed_ms;
};

static const char principal[] = "User:ANONYMOUS";

static struct wire_str copy_text(struct mock_cluster *c, struct wire_str text)
{
    return wire_str(wire_str_dup(&c->arena, text));
}

/* Returns the link to the entry, or to the NULL at the end of the list. */
static struct mock_entry **find_entry(struct mock_cluster *c, struct wire_str id)
{
    struct mock_entry **at = &c->entries;
    while (*at != nullptr && !wire_str_equal((*at)->listed.id, id)) {
        at = &(*at)->next;
    }
    return at;
}

static void lapse_leases(struct mock_cluster *c)
{
    for (struct mock_entry *entry = c->entries; entry != nullptr; entry = entry->next) {
        if (entry->listed.lease == SHARED_LEASE_HELD &&
            c->now_ms - entry->renewed_ms >= c->lease_ms) {
            entry->listed.lease = SHARED_LEASE_LAPSED;
            c->entries_version++;
        }
    }
}

static void write_entry(struct mock_cluster *c, struct mock_entry *entry,
                        const struct alter_shared_entry_request *request)
{
    struct list_shared_entries_response_entry *to = &entry->listed;
    to->editor = (struct list_shared_entries_response_writer){
        wire_str(principal), wire_str(MOCK_HOST), copy_text(c, request->login), c->now_ms};
    if (to->version == 0 || request->body.size >= 0) {
        int32_t size = MAX(request->body.size, 0);
        to->author = to->version == 0 ? to->editor : to->author;
        to->body =
            (struct wire_bytes){arena_dup(&c->arena, request->body.data, (size_t)size), size};
        to->objects = (typeof(to->objects)){};
        FOR_EACH_ITEM(object, request->objects) {
            *PUSH_ITEM(&c->arena, to->objects) = (struct list_shared_entries_response_object){
                object->resource_type, copy_text(c, object->name), object->operations};
        }
        to->object_count = to->objects.count;
    }
    to->id = copy_text(c, request->id);
    to->kind = request->kind;
    to->version = ++c->entries_version;
    to->lease = request->holds_lease ? SHARED_LEASE_HELD : SHARED_LEASE_NONE;
    to->expires_ms = c->now_ms + shared_entry_lifetime_ms(request->kind);
    to->summary = copy_text(c, request->summary);
    entry->run_id = request->run_id;
    entry->renewed_ms = c->now_ms;
    entry->next = c->entries;
    c->entries = entry;
}

static enum kafka_error check_request(const struct mock_entry *entry,
                                      const struct alter_shared_entry_request *request)
{
    bool renews = request->operation == SHARED_RENEW;
    if (entry == nullptr) {
        return renews || (request->operation == SHARED_WRITE && request->expected_version != 0)
                   ? KAFKA_RESOURCE_NOT_FOUND
                   : KAFKA_NONE;
    }
    if (entry->run_id == request->run_id && !(renews && entry->listed.lease == SHARED_LEASE_NONE)) {
        return KAFKA_NONE;
    }
    if (renews || (entry->listed.lease == SHARED_LEASE_HELD && request->expected_version != 0)) {
        return KAFKA_FENCED_INSTANCE_ID;
    }
    return entry->listed.version == request->expected_version ? KAFKA_NONE
                                                              : KAFKA_INVALID_UPDATE_VERSION;
}

const void *mock_alter_shared_entry(struct mock_call *call)
{
    struct mock_cluster *c = call->c;
    const struct alter_shared_entry_request *request = call->request;
    NEW(call, alter_shared_entry_response);
    lapse_leases(c);
    struct mock_entry **link = find_entry(c, request->id);
    struct mock_entry *entry = *link;
    r->error_code =
        call->error != 0 ? (enum kafka_error)call->error : check_request(entry, request);
    if (r->error_code != KAFKA_NONE) {
        return r;
    }
    if (entry != nullptr && request->operation == SHARED_RENEW) {
        c->entries_version += entry->listed.lease == SHARED_LEASE_LAPSED;
        entry->listed.lease = SHARED_LEASE_HELD;
        entry->renewed_ms = c->now_ms;
    } else if (entry != nullptr) {
        *link = entry->next;
        c->entries_version++;
    }
    if (request->operation == SHARED_WRITE) {
        entry = entry != nullptr ? entry : arena_alloc(&c->arena, sizeof *entry);
        write_entry(c, entry, request);
    }
    r->version = entry != nullptr ? entry->listed.version : 0;
    return r;
}

const void *mock_list_shared_entries(struct mock_call *call)
{
    const struct list_shared_entries_request *request = call->request;
    NEW(call, list_shared_entries_response);
    lapse_leases(call->c);
    r->error_code = call->error;
    r->version = call->c->entries_version;
    r->is_unchanged = r->version == request->known_version;
    r->principal = wire_str(principal);
    bool is_one = request->id.size >= 0;
    for (const struct mock_entry *entry = r->is_unchanged ? nullptr : call->c->entries;
         entry != nullptr; entry = entry->next) {
        if ((is_one && !wire_str_equal(request->id, entry->listed.id)) ||
            (request->kinds != 0 && (request->kinds & 1 << entry->listed.kind) == 0)) {
            continue;
        }
        struct list_shared_entries_response_entry *to = PUSH_ITEM(call->arena, r->entries);
        *to = entry->listed;
        if (!is_one) {
            to->body = (struct wire_bytes){nullptr, -1};
            to->objects.count = MIN(to->objects.count, SHARED_LISTED_OBJECTS_MAX);
        }
    }
    return r;
}
