/* The offset job: copies the groups' committed offsets, and the share groups' start offsets.
 *
 * An application reads orders and writes invoices. If the destination got its offset 500 in orders
 * before the invoices for those orders, a failover would lose them for good. A *sample* therefore
 * has the offsets, and the source's ends that were read after them. A group's offsets are committed
 * once the partitions that it reads or may write have been copied up to those ends.
 *
 * Each pass of the job takes one sample, in the steps at the end of this file. They are in groups/.
 *
 * Failure modes: a group that cannot be read or committed keeps its earlier offsets until a later
 * sample, and no other group waits for it. */
#include "console/features/mirror/copy/groups/groups_internal.h"
#include "console/features/mirror/copy/groups/write_scope.h"

struct sampler *mirror_sampler_new(void)
{
    return MEM_NEW(struct sampler, .scope = write_scope_new());
}

void mirror_sampler_free(struct sampler *sampler)
{
    HASH_FOREACH(group, sampler->groups) {
        groups_remove(sampler, group);
    }
    write_scope_free(sampler->scope);
    mem_free(sampler->partitions);
    mem_free(sampler);
}

static void prepare_partition(struct mirror *m, struct partition *p)
{
    struct sampled_partition *sampled = groups_get_partition(m, p);
    bool is_sampled =
        groups_samples_topic(m, p->topic) && p->index < p->topic->sides[SOURCE].partition_count;
    if (is_sampled && !sampled->is_sampled) {
        m->sampler->topics_sample = m->sampler->number;
    }
    sampled->is_sampled = is_sampled;
    p->sampled_start = p->source_start;
    /* A promotion compares the ends of its samples, and waits for each. */
    if (m->options.is_for_promotion && p->sampled_end >= 0) {
        p->previous_sampled_end = p->sampled_end;
        p->sampled_end = -1;
        p->has_reached_sample = false;
    }
}

static enum step_result begin_sample(struct mirror *m)
{
    struct sampler *s = m->sampler;
    if (!m->knows_topics) {
        return STEP_AGAIN;
    }
    s->number++;
    s->began_ms = mirror_now_ms(m);
    s->may_write = m->may_write;
    s->next = NULL;
    s->failure[0] = '\0';
    s->result = (struct mirror_sample){.is_applied = m->may_write};
    HASH_FOREACH(group, s->groups) {
        group->has_changed = false;
        group->stored = (struct offset_set){0};
        if (m->is_sample_outdated) { /* The offsets may be those of a topic that is gone. */
            groups_forget_copy(m, group);
            offset_set_clear(&group->waiting);
            offset_set_clear(&group->latest);
        }
    }
    s->topics_sample = m->is_sample_outdated ? s->number : s->topics_sample;
    m->is_sample_outdated = false;
    FOR_EACH(p, m->partitions, m->partition_count) {
        prepare_partition(m, *p);
    }
    return STEP_NEXT;
}

static enum step_result publish_sample(struct mirror *m)
{
    m->sample = m->sampler->result;
    if (m->options.sampled != NULL) {
        m->options.sampled(m->options.ctx);
    }
    return STEP_NEXT;
}

job_step_fn *const mirror_offset_steps[] = {
    begin_sample,
    /* The offsets. */
    groups_list, groups_forget_unknown, groups_check_destination, groups_read_in_batches,
    groups_read_singly, groups_read_activity,
    /* What the groups may have written by then. */
    groups_list_new_topics, groups_read_ends, groups_look_for_activity, groups_await_records,
    groups_read_acls, groups_choose_offsets,
    /* The destination. */
    groups_commit, groups_count_commits, groups_date_offsets, groups_update_notices,
    groups_trim_repartition_topics, publish_sample, NULL};
