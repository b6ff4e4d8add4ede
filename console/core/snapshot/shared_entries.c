#include "console/core/snapshot/shared_entries.h"

#include "console/base/time_format.h"

const struct shared_entries *shared_entries_of(const struct model *m)
{
    static const struct shared_entries none;
    return m->shared != nullptr ? m->shared : &none;
}

const struct shared_entry *shared_entry_find(const struct model *m, const char *id)
{
    const struct shared_entries *entries = shared_entries_of(m);
    return ARRAY_FIND(entry, entries->items, entries->count, str_equal(entry->id, id));
}

const struct shared_entry *shared_entry_find_latest(const struct model *m, enum shared_kind kind,
                                                    const struct shared_object *object)
{
    const struct shared_entries *entries = shared_entries_of(m);
    return ARRAY_FIND(entry, entries->items, entries->count,
                      shared_entry_is_about(entry, kind, object));
}

char *shared_entry_text(const struct shared_entry *entry, int64_t now_ms, char out[TEXT_MAX])
{
    return text_format(out, "%s by %s at %s%s%s", entry->kind == SHARED_MUTE ? "muted" : "note",
                       shared_writer_text(&entry->author, TEXT_BUFFER),
                       time_format_near(entry->author.time_ms, now_ms, TEXT_BUFFER),
                       entry->summary[0] != '\0' ? ": " : "", entry->summary);
}

struct shared_object shared_object_of(enum acl_resource_type type, const char *name)
{
    struct shared_object object = {.type = type, .broker = MODEL_NO_BROKER};
    if (type == ACL_TOPIC) {
        object.topic = name;
    } else if (type == ACL_GROUP) {
        object.group = name;
    } else if (type != ACL_CLUSTER) {
        object.other = name;
    } else if (name[0] != '\0') {
        object.broker = (int32_t)MAX(MIN(strtoll(name, nullptr, 10), INT32_MAX), MODEL_NO_BROKER);
    }
    return object;
}

bool shared_entry_is_about(const struct shared_entry *entry, enum shared_kind kind,
                           const struct shared_object *object)
{
    return entry->kind == kind && entry->object_count == 1 &&
           entry->objects->type == object->type && entry->objects->broker == object->broker &&
           strcmp(shared_object_name(entry->objects), shared_object_name(object)) == 0;
}

const char *shared_object_name(const struct shared_object *object)
{
    return text_or(object->topic, text_or(object->group, text_or(object->other, "")));
}

char *shared_object_text(const struct shared_object *object, char out[TEXT_MAX])
{
    if (object->type != ACL_CLUSTER) {
        text_format(out, "%s %s",
                    object->type == ACL_TOPIC   ? "topic"
                    : object->type == ACL_GROUP ? "group"
                                                : acl_resource_type_name((int)object->type),
                    shared_object_name(object));
    } else if (object->broker >= 0) {
        text_format(out, "broker %" PRId32, object->broker);
    } else {
        text_format(out, "the cluster");
    }
    return out;
}

char *shared_writer_text(const struct shared_writer *writer, char out[TEXT_MAX])
{
    text_format(out, "%.40s%s%.46s", writer->login, writer->login[0] != '\0' ? "@" : "",
                writer->host);
    /* A writer chooses its login, which must not pass for the host and the principal after it. */
    for (char *at = strchr(out, ' '); at != nullptr; at = strchr(at, ' ')) {
        *at = '_';
    }
    if (!str_equal(writer->principal, "User:ANONYMOUS")) {
        text_add(out, " as %.100s", writer->principal);
    }
    return out;
}
