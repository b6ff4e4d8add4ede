/* The groups and partitions of the offset job, and the outcome of its current sample. No I/O. */
#include "console/features/mirror/copy/groups/groups_internal.h"

enum { CALLS_IN_FLIGHT = 100 };

struct sampled_group *groups_add(struct mirror *m, struct wire_str name, bool is_share)
{
    struct sampled_group *group =
        MEM_NEW(struct sampled_group, .name = str_from_bytes(name.data, (size_t)name.size),
                .is_share = is_share, .missing_since_ms = mirror_now_ms(m));
    HASH_ADD_KEYPTR(hh, m->sampler->groups, group->name, (size_t)name.size, group);
    return group;
}

void groups_remove(struct sampler *s, struct sampled_group *group)
{
    HASH_DEL(s->groups, group);
    offset_set_clear(&group->latest);
    offset_set_clear(&group->waiting);
    offset_set_clear(&group->copied);
    mem_free(group->problem);
    mem_free(group->name);
    mem_free(group);
}

void groups_forget_copy(struct mirror *m, struct sampled_group *group)
{
    if (group->copied.sample != 0) {
        group->missing_since_ms = mirror_now_ms(m);
    }
    offset_set_clear(&group->copied);
}

struct sampled_partition *groups_get_partition(struct mirror *m, const struct partition *p)
{
    struct sampler *s = m->sampler;
    while (s->partition_count < m->partition_count) {
        *MEM_PUSH(s->partitions, s->partition_count, s->partition_capacity) =
            (struct sampled_partition){0};
    }
    return &s->partitions[p->slot];
}

bool groups_samples_topic(const struct mirror *m, const struct topic *t)
{
    return t->state == MIRROR_TOPIC_MIRRORED ||
           (t->state == MIRROR_TOPIC_PROMOTED && m->options.is_for_promotion);
}

bool groups_is_current(const struct sampled_group *group)
{
    return group->copied.sample == group->latest.sample;
}

/* A promotion must hear of activity at once: behind an open transaction, the wait has no end. */
bool groups_may_commit(const struct mirror *m)
{
    return m->sampler->may_write &&
           !(m->options.is_for_promotion && m->sampler->result.activity[0] != '\0');
}

enum step_result groups_visit(struct mirror *m,
                              void (*send)(struct mirror *m, struct sampled_group *group))
{
    struct sampler *s = m->sampler;
    s->next = s->next != NULL ? s->next : s->groups;
    while (s->next != NULL && m->offset_job.call_count < CALLS_IN_FLIGHT) {
        send(m, s->next);
        s->next = s->next->hh.next;
    }
    return s->next != NULL ? STEP_AGAIN : STEP_NEXT;
}

void groups_note_activity(struct sampler *s, const char *text)
{
    if (s->result.activity[0] == '\0') {
        snprintf(s->result.activity, sizeof s->result.activity, "%s", text);
    }
}

void groups_note_delay(struct sampler *s, const char *text)
{
    if (s->failure[0] == '\0') {
        text_format(s->failure, "%s", text);
    }
    s->result.is_applied = false;
}

void groups_note_failure(struct sampler *s, const char *text)
{
    groups_note_delay(s, text);
    groups_note_activity(s, text);
}
