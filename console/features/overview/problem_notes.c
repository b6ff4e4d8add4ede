#include "console/features/overview/problem_notes.h"

static bool names_object(const struct model_cause *c, const struct shared_object *object)
{
    if (object->group != nullptr) {
        return str_equal(c->group, object->group) || cause_names(c, CAUSE_GROUP, object->group, 0);
    }
    if (object->topic != nullptr) {
        return cause_names(c, CAUSE_TOPIC, object->topic, 0);
    }
    return object->broker >= 0 && cause_names(c, CAUSE_BROKER, "", object->broker);
}

const struct shared_entry *problem_notes_find(const struct model *m, const struct model_cause *c)
{
    const struct shared_entries *all = shared_entries_of(m);
    return ARRAY_FIND(entry, all->items, all->count,
                      entry->kind == SHARED_NOTE && entry->object_count == 1 &&
                          names_object(c, entry->objects));
}

const struct shared_entry *problem_notes_find_on_cluster(const struct model *m)
{
    enum { DAY_MS = 24 * 3600 * 1000 };
    struct shared_object cluster = shared_object_of(ACL_CLUSTER, "");
    const struct shared_entry *note = shared_entry_find_latest(m, SHARED_NOTE, &cluster);
    return note != nullptr && model_now_ms(m) - note->author.time_ms < DAY_MS ? note : nullptr;
}
