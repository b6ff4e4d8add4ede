/* Looks for signs that the source is still in use, which stand in the way of a promotion. */
#include "console/features/mirror/copy/groups/groups_internal.h"

static void on_stable_end_found(struct mirror *m, const struct entry *entry, int64_t end,
                                const char *error)
{
    const struct partition *p = entry->partition;
    if (end < p->sampled_end) {
        groups_note_activity(
            m->sampler, end < 0 ? error
                                : TEXT_FORMAT("%s-%d has an open transaction at offset %" PRId64
                                              "; let its producer end it, or wait for its timeout",
                                              p->topic->name, p->index, end));
    }
}

static void warn_of_missing_start(const struct mirror *m, const struct sampled_group *group)
{
    const struct group_offset *unread =
        ARRAY_FIND(o, group->latest.items, group->latest.count, o->offset < 0);
    if (unread != NULL) {
        const struct partition *p = m->partitions[unread->slot];
        mirror_log(m, true,
                   "share group %s has no start offset in %s-%d yet, so it will start by its "
                   "share.auto.offset.reset; if the source has that setting, repeat it with "
                   "`barnabas group alter`",
                   group->name, p->topic->name, p->index);
    }
}

static void check_group(struct mirror *m, const struct sampled_group *group)
{
    struct sampler *s = m->sampler;
    if (group->activity != GROUP_EMPTY) {
        groups_note_activity(
            s, TEXT_FORMAT("group %s has offsets in %s, and %s; stop its consumers", group->name,
                           m->partitions[group->latest.items->slot]->topic->name,
                           group->activity == GROUP_ACTIVE ? "is active" : "cannot be described"));
    } else if (group->has_changed && s->number > 1 && !group->is_share) {
        /* A share group cannot commit without members, but its start offset rises with the copy. */
        groups_note_activity(
            s,
            TEXT_FORMAT("group %s is still committing offsets; stop its consumers", group->name));
    }
    if (s->number == 1) {
        warn_of_missing_start(m, group);
    }
}

enum step_result groups_look_for_activity(struct mirror *m)
{
    HASH_FOREACH(group, m->sampler->groups) {
        m->sampler->result.group_count +=
            ARRAY_ANY(o, group->latest.items, group->latest.count,
                      m->partitions[o->slot]->topic->state == MIRROR_TOPIC_MIRRORED);
        if (group->latest.count > 0 && m->options.is_for_promotion) {
            check_group(m, group);
        }
    }
    struct call_set calls = {0};
    FOR_EACH(p, m->partitions, m->options.is_for_promotion ? m->partition_count : 0) {
        if ((*p)->sampled_end >= 0 && (*p)->leaders[SOURCE].id >= 0) {
            (void)mirror_calls_add(&calls, m, SOURCE, *p);
        }
    }
    mirror_list_offsets(&calls, &m->offset_job, OFFSET_STABLE_END, on_stable_end_found);
    return STEP_NEXT;
}
