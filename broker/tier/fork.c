/* A forked cluster is one that continues from a copy or an old state of another cluster's disks.
 *
 * Its remote log metadata names segments that the other cluster may still need. It reads those, and
 * forgets them when they expire, but leaves their objects alone. Everything that it stores itself
 * has a longer key prefix, such as prod/fork-0a1b2c3d/ in place of prod/.
 *
 * A new segment has that prefix in its custom metadata, where Aiven's plug-in also finds it. The
 * inherited segments are therefore the ones without it, and no list of them has to be kept.
 *
 * Known limits:
 * - Apache Kafka ignores the lease. In a forked cluster it deletes the inherited segments, so
 *   let those expire before going back.
 * - A forked cluster cannot move to another rsm.config.key.prefix, because the metadata of its
 *   new segments has their whole prefix. Restore its topics into a new cluster instead.
 * - A cluster can be forked 16 times. */
#include "broker/tier/extension.h"

const char *fork_folder(const struct tier *tier)
{
    return tier->own_prefix + strlen(tier->storage.key_prefix);
}

bool fork_may_begin(const struct tier *tier)
{
    return tier->copier.slots.running_count == 0 && tier->deletions.running_count == 0 &&
           tier->folder_search == NULL;
}

void fork_begin(struct tier *tier, struct wire_str folder)
{
    ASSERT(fork_may_begin(tier));
    tier->own_prefix = arena_printf(&tier->fork_arena, "%s%.*s", tier->storage.key_prefix,
                                    folder.size, folder.data);
    struct slice custom = remote_objects_set_prefix(tier->own_prefix, &tier->fork_arena);
    tier->own_custom_metadata = folder.size > 0
                                    ? (struct wire_bytes){custom.data, (int32_t)custom.size}
                                    : (struct wire_bytes){NULL, -1};
}

bool fork_has_inherited(const struct tier *tier, const struct remote_segment *segment)
{
    struct slice custom = {.data = segment->custom_metadata.data,
                           .size = (size_t)MAX(segment->custom_metadata.size, 0)};
    return fork_folder(tier)[0] != '\0' && !remote_objects_has_prefix(custom, tier->own_prefix);
}
