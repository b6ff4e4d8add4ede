#include "console/core/snapshot/fields/rows.h"
#include "console/core/snapshot/shared_entries.h"
#include "console/features/notes/screens.h"

static const char *type_of(const struct shared_entry *entry)
{
    const struct shared_object *object = entry->objects;
    return object->type == ACL_TOPIC   ? "topic"
           : object->type == ACL_GROUP ? "group"
           : object->broker >= 0       ? "broker"
                                       : "cluster";
}

static const char *name_of(const struct shared_entry *entry, struct arena *arena)
{
    return entry->objects->broker >= 0 ? arena_printf(arena, "%" PRId32, entry->objects->broker)
                                       : shared_object_name(entry->objects);
}

/* clang-format off */
#define OWNER struct shared_entry
GETTER(get_id, it->id)
GETTER(get_kind, it->kind == SHARED_MUTE ? "mute" : "note")
GETTER(get_type, type_of(it))
GETTER(get_name, name_of(it, at->arena))
GETTER(get_text, it->summary)
GETTER(get_principal, it->author.principal)
GETTER(get_host, it->author.host)
GETTER(get_login, it->author.login)
GETTER(get_time, it->author.time_ms)
GETTER(get_expiry, it->expires_ms)
GETTER(get_author, arena_strdup(at->arena, shared_writer_text(&it->author, TEXT_BUFFER)))
GETTER(get_object, arena_strdup(at->arena, shared_object_text(it->objects, TEXT_BUFFER)))
struct field_table note_fields = TABLE(
    {DERIVED(get_id), OUTPUT("id", TEXT, "id", "The argument of `note delete`")},
    {DERIVED(get_kind), OUTPUT("kind", TEXT, "kind", "`note` or `mute`")},
    {DERIVED(get_type), JSON("object_type", TEXT, "`group`, `topic`, `broker` or `cluster`")},
    {DERIVED(get_name),
        JSON("object_name", TEXT, "The name, or the broker's id; empty for the cluster")},
    {DERIVED(get_text), OUTPUT("text", TEXT, "text", "The note; empty for a mute")},
    {DERIVED(get_principal),
        JSON("principal", TEXT, "The author, as the broker has authenticated it")},
    {DERIVED(get_host), JSON("host", TEXT, "The address from which the author connected")},
    {DERIVED(get_login),
        JSON("login", TEXT, "The author's name on that machine, which nothing proves")},
    {DERIVED(get_time), OUTPUT("time_ms", TIME, "time", "When it was written")},
    {DERIVED(get_expiry), JSON("expires_ms", TIME, "When the cluster deletes it")},
    {DERIVED(get_author), COLUMN("author", TEXT, "author")},
    {DERIVED(get_object), COLUMN("object", TEXT, "object")},
);
#undef OWNER
/* clang-format on */
