#include "console/core/text/planned_work.h"

/* The rights decide, and not the summary, so that a tenant cannot silence the advice. */
static bool alters_cluster(const struct shared_entry *entry)
{
    return ARRAY_ANY(object, entry->objects, entry->object_count,
                     object->type == ACL_CLUSTER && (object->operations & 1 << ACL_ALTER) != 0);
}

const struct shared_entry *planned_work_find(const struct model *m)
{
    const struct shared_entries *all = shared_entries_of(m);
    return ARRAY_FIND(entry, all->items, all->count,
                      entry->lease == SHARED_LEASE_HELD && alters_cluster(entry));
}

bool planned_work_is_lasting(const struct model *m)
{
    const struct shared_entry *running = planned_work_find(m);
    return running != nullptr &&
           llabs(model_now_ms(m) - running->author.time_ms) >= PLANNED_WORK_MIN_MS;
}

void planned_work_describe(const struct shared_entry *running, char out[TEXT_MAX])
{
    text_add(out, "%.150s is running change %s", shared_writer_text(&running->editor, TEXT_BUFFER),
             running->id);
}
