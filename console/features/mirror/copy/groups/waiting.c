/* Decides which offsets may be committed (invariant 3 of ../mirror.h).
 *
 * Happy path: after the offsets, a sample reads the source's ends, and waits a moment for the copy.
 * A group that is still held keeps the offsets, and a later sample commits them.
 *
 * Failure modes: a partition that is late, whose end is unknown, or whose copy has stopped, holds
 * every group. After OVERDUE_MS, the source's ACLs release those that neither read it nor may write
 * it. They are no proof, so they play no part while the copy keeps up. */
#include "common/wire/message_keys.h"
#include "common/wire/messages/describe_acls.h"
#include "console/features/mirror/copy/groups/groups_internal.h"
#include "console/features/mirror/copy/groups/write_scope.h"

enum {
    AWAIT_MS = 1000, /* An idle partition confirms its end with the next Fetch response. */
    OVERDUE_MS = 15000,
    ACLS_WHILE_HELD_MS = 5000,
    ACLS_AFTER_FAILURE_MS = 60000,
    ACLS_INTERVAL_MS = 300000,
    LATE_WRITE_WARNING_MS = 60000
};

/* The groups may have written to a topic or a partition that is newer than the last listing. */
enum step_result groups_list_new_topics(struct mirror *m)
{
    m->sampler->topic_listing = m->clusters[SOURCE].listing_count;
    m->sampler->has_read_ends = false;
    mirror_list_topics(m, SOURCE, &m->offset_job);
    return STEP_NEXT;
}

/* Returns true if offsets wait for the partition. That includes a topic that the source has created
 * again, whose new records the groups may have written. A topic that was never mirrored is
 * reported, and must not keep the offsets of all groups back. */
static bool is_awaited(const struct mirror *m, const struct partition *p)
{
    const struct topic *t = p->topic;
    bool is_coming = t->problem == NULL && !m->options.is_for_promotion &&
                     (t->state == MIRROR_TOPIC_NEW || t->state == MIRROR_TOPIC_UNKNOWN);
    return p->index < t->sides[SOURCE].partition_count &&
           (t->state == MIRROR_TOPIC_MIRRORED || t->state == MIRROR_TOPIC_ORPHANED || is_coming);
}

/* The copy sets has_reached_sample, because only it knows whether the source still continues it. */
static struct sample_progress *update_progress(struct mirror *m, const struct partition *p)
{
    struct sample_progress *progress = &groups_get_partition(m, p)->progress;
    bool is_empty = p->sampled_end == 0 && p->stop == NULL && !m->options.is_for_promotion;
    if (p->sampled_end < 0) {
        progress->reached_sample = progress->target_sample = 0;
    } else if (p->has_reached_sample || is_empty) {
        progress->reached_sample = progress->target_sample;
    }
    return progress;
}

static void note_late_writes(struct mirror *m, struct partition *p, int64_t end)
{
    int64_t known_end = MAX(p->source_end, p->copied_end);
    if (known_end < 0) {
        p->source_end = end;
    } else if (end > known_end && !m->options.is_for_promotion &&
               mirror_now_ms(m) >= p->topic->late_write_warning_ms) {
        p->source_end = end;
        p->topic->late_write_warning_ms = mirror_now_ms(m) + LATE_WRITE_WARNING_MS;
        mirror_log(
            m, true,
            "%s-%d has been promoted, but its end on the source has moved from offset %" PRId64
            " to %" PRId64 "; those records are not copied, so move their producer",
            p->topic->name, p->index, known_end, end);
    }
}

static void on_end_found(struct mirror *m, const struct entry *entry, int64_t end,
                         UNUSED const char *error)
{
    struct sampler *s = m->sampler;
    struct partition *p = entry->partition;
    if (end < 0) {
        return;
    }
    if (p->topic->state == MIRROR_TOPIC_PROMOTED) {
        note_late_writes(m, p, end);
    }
    if (p->previous_sampled_end >= 0 && end != p->previous_sampled_end) {
        groups_note_activity(s,
                             TEXT_FORMAT("the end of %s-%d has moved from offset %" PRId64
                                         " to %" PRId64 "; stop its producers",
                                         p->topic->name, p->index, p->previous_sampled_end, end));
    }
    groups_get_partition(m, p)->end_sample = s->number;
    if (sample_rules_take_end(update_progress(m, p), s->number, end)) {
        p->sampled_end = end;
        p->has_reached_sample = false;
    }
}

/* A promotion needs every end. A running mirror goes on with the groups that do not. */
enum step_result groups_read_ends(struct mirror *m)
{
    struct sampler *s = m->sampler;
    if (m->is_sample_outdated || m->clusters[SOURCE].listing_count == s->topic_listing) {
        return STEP_END;
    }
    struct call_set calls = {0};
    bool lacks_an_end = false;
    FOR_EACH(item, m->partitions, m->partition_count) {
        struct partition *p = *item;
        struct sampled_partition *sampled = groups_get_partition(m, p);
        bool is_watched = p->topic->state == MIRROR_TOPIC_PROMOTED && !s->has_read_ends &&
                          p->index < p->topic->sides[SOURCE].partition_count;
        if ((sampled->end_sample == s->number && p->sampled_end >= 0) ||
            !(is_awaited(m, p) || is_watched)) {
            continue;
        }
        if (sampled->progress.first_sample == 0) {
            sampled->progress.first_sample = s->number;
        }
        lacks_an_end |= !is_watched;
        if (p->leaders[SOURCE].id >= 0) {
            (void)mirror_calls_add(&calls, m, SOURCE, p);
        }
    }
    s->has_read_ends = true;
    s->ends_ms = mirror_now_ms(m);
    mirror_list_offsets(&calls, &m->offset_job, OFFSET_END, on_end_found);
    return lacks_an_end && m->options.is_for_promotion ? STEP_AGAIN : STEP_NEXT;
}

static bool is_behind(struct mirror *m, const struct partition *p, uint64_t sample)
{
    return is_awaited(m, p) && sample_rules_holds(update_progress(m, p), sample);
}

static bool has_new_offsets(const struct sampler *s)
{
    HASH_FOREACH(group, s->groups) {
        if (!groups_is_current(group)) {
            return true;
        }
    }
    return false;
}

/* Returns true if some offsets may have to wait. */
static bool may_hold_groups(struct mirror *m)
{
    return has_new_offsets(m->sampler) &&
           ARRAY_ANY(p, m->partitions, m->partition_count, is_behind(m, *p, m->sampler->number));
}

/* A partition that was added after the ends were read is left to the next sample. */
static bool holds_promotion(struct mirror *m, const struct partition *p)
{
    return is_awaited(m, p) && p->sampled_end >= 0 &&
           (!p->topic->matches_source || is_behind(m, p, m->sampler->number));
}

enum step_result groups_await_records(struct mirror *m)
{
    if (m->is_sample_outdated) {
        return STEP_END;
    }
    bool waits = m->options.is_for_promotion
                     ? ARRAY_ANY(p, m->partitions, m->partition_count, holds_promotion(m, *p))
                     : mirror_now_ms(m) - m->sampler->ends_ms < AWAIT_MS && may_hold_groups(m);
    return waits && groups_may_commit(m) ? STEP_AGAIN : STEP_NEXT;
}

static void on_acls(struct call *call, const struct client_result *result)
{
    struct sampler *s = call->mirror->sampler;
    const struct describe_acls_response *response = result->response;
    bool had_scope = s->scope_sample != 0;
    s->has_scope_failed = response == NULL || response->error_code != KAFKA_NONE;
    if (s->has_scope_failed) {
        return; /* The source has no authorizer, or keeps its ACLs from the mirror. */
    }
    struct {
        struct acl *items;
        int32_t count;
    } acls = {0};
    FOR_EACH_ITEM(resource, response->resources) {
        const char *name = wire_str_dup(&call->arena, resource->resource_name);
        FOR_EACH_ITEM(in, resource->acls) {
            *PUSH_ITEM(&call->arena, acls) =
                (struct acl){.resource_type = resource->resource_type,
                             .pattern_type = resource->pattern_type,
                             .operation = in->operation,
                             .permission_type = in->permission_type,
                             .resource_name = name,
                             .principal = wire_str_dup(&call->arena, in->principal)};
        }
    }
    write_scope_update(s->scope, acls.items, (size_t)acls.count);
    HASH_FOREACH(group, s->groups) {
        if (group->has_any_offset) {
            write_scope_add_group(s->scope, group->name);
        }
    }
    s->scope_sample = s->number;
    if (!had_scope && acls.count > 0) {
        mirror_log(call->mirror, false,
                   "a topic that falls behind does not hold the offsets of groups that the "
                   "source's ACLs assign to other applications");
    }
}

static bool is_overdue(const struct mirror *m, const struct offset_set *offsets)
{
    return offsets->sample != 0 && mirror_now_ms(m) - offsets->read_ms >= OVERDUE_MS;
}

static bool has_overdue_offsets(const struct mirror *m)
{
    HASH_FOREACH(group, m->sampler->groups) {
        if (is_overdue(m, &group->waiting)) {
            return true;
        }
    }
    return false;
}

/* A denied request is a line in the source's log, so it is repeated only if it would help. */
static bool needs_acls(const struct mirror *m)
{
    const struct sampler *s = m->sampler;
    int64_t age_ms = mirror_now_ms(m) - s->scope_asked_ms;
    if (s->has_scope_failed) {
        return age_ms >= ACLS_AFTER_FAILURE_MS && has_overdue_offsets(m);
    }
    return s->scope_sample == 0 || age_ms >= ACLS_INTERVAL_MS ||
           (age_ms >= ACLS_WHILE_HELD_MS && has_overdue_offsets(m));
}

enum step_result groups_read_acls(struct mirror *m)
{
    if (m->sampler->may_write && !m->options.is_for_promotion && needs_acls(m)) {
        struct call *call = mirror_call_new(m, SOURCE, &m->offset_job, on_acls);
        *MIRROR_CALL_BODY(call, describe_acls_request) =
            (struct describe_acls_request){.resource_type_filter = ACL_ANY,
                                           .resource_name_filter = WIRE_STR_NULL,
                                           .pattern_type_filter = ACL_ANY,
                                           .principal_filter = WIRE_STR_NULL,
                                           .host_filter = WIRE_STR_NULL,
                                           .operation = ACL_ANY,
                                           .permission_type = ACL_ANY};
        m->sampler->scope_asked_ms = mirror_now_ms(m);
        mirror_call_send(call, m->clusters[SOURCE].control, cluster_any(), WIRE_DESCRIBE_ACLS,
                         ANY_VERSION);
    }
    return STEP_NEXT;
}

enum hold_cause groups_find_hold_cause(const struct partition *p)
{
    const struct topic *t = p->topic;
    if (p->stop != NULL || t->state == MIRROR_TOPIC_ORPHANED ||
        (t->problem != NULL && p->index >= t->sides[DESTINATION].partition_count)) {
        return HOLD_STOPPED;
    }
    if (p->copied_end >= 0 && p->copied_end == p->source_stable_end &&
        p->copied_end < p->source_end) {
        return HOLD_TRANSACTION;
    }
    return mirror_partition_is_first_copy(p) ? HOLD_FIRST_COPY : HOLD_LAG;
}

/* A topic with partitions that have not reached the current sample. */
struct late_topic {
    struct user_set writers;
    struct {
        const struct partition **items; /* By falling hold_cause. */
        int32_t count;
    } partitions;
};

struct late_topics {
    struct late_topic *items; /* By falling hold_cause of their first partitions. */
    int32_t count;
};

DEFINE_ORDER(compare_causes, const struct partition *,
             COMPARE(groups_find_hold_cause(*b), groups_find_hold_cause(*a)),
             COMPARE((*a)->slot, (*b)->slot))
DEFINE_ORDER(compare_late_topics, struct late_topic,
             compare_causes(a->partitions.items, b->partitions.items))

static struct late_topics find_late_topics(struct mirror *m, struct arena *arena)
{
    struct late_topics all = {0};
    HASH_FOREACH(t, m->topics) {
        struct late_topic late = {0};
        FOR_EACH(p, t->partitions, t->partition_count) {
            if (is_behind(m, *p, m->sampler->number)) {
                *PUSH_ITEM(arena, late.partitions) = *p;
            }
        }
        if (late.partitions.count > 0) {
            ARRAY_SORT(late.partitions.items, late.partitions.count, compare_causes);
            late.writers = write_scope_find_writers(m->sampler->scope, t->name, arena);
            *PUSH_ITEM(arena, all) = late;
        }
    }
    ARRAY_SORT(all.items, all.count, compare_late_topics);
    return all;
}

static const struct partition *worse_holder(const struct partition *a, const struct partition *b)
{
    return a == NULL || (b != NULL && compare_causes(&b, &a) < 0) ? b : a;
}

/* With offset 500 in a copy that ends at 450, a failover would make the group skip 50 new records.
 */
static const struct partition *find_late_input(struct mirror *m, const struct sampled_group *group,
                                               const struct offset_set *offsets)
{
    const struct partition *holder = NULL;
    FOR_EACH_ITEM(offset, *offsets) {
        const struct partition *p = m->partitions[offset->slot];
        if (is_behind(m, p, offsets->sample) && !offset_set_contains(&group->copied, offset)) {
            holder = worse_holder(holder, p);
        }
    }
    return holder;
}

static const struct partition *find_late_output(struct mirror *m, const struct late_topics *late,
                                                const struct user_set *readers, uint64_t sample)
{
    FOR_EACH_ITEM(topic, *late) {
        const struct partition *const *found =
            write_scope_may_write(readers, &topic->writers)
                ? ARRAY_FIND(p, topic->partitions.items, topic->partitions.count,
                             is_behind(m, *p, sample))
                : NULL;
        if (found != NULL) {
            return *found;
        }
    }
    return NULL;
}

/* Returns the partition that the offsets wait for, or NULL. */
static const struct partition *find_holder(struct mirror *m, const struct late_topics *late,
                                           const struct sampled_group *group,
                                           const struct offset_set *offsets, bool uses_acls)
{
    if (late->count == 0) {
        return NULL;
    }
    LOCAL_ARENA(arena);
    struct user_set readers = uses_acls
                                  ? write_scope_find_readers(m->sampler->scope, group->name, &arena)
                                  : (struct user_set){.has_anyone = true};
    return worse_holder(find_late_input(m, group, offsets),
                        find_late_output(m, late, &readers, offsets->sample));
}

/* ACLs from before the offsets may lack a right that the application has used since. */
static bool is_ready(struct mirror *m, const struct late_topics *late,
                     const struct sampled_group *group, const struct offset_set *offsets)
{
    bool uses_acls = is_overdue(m, offsets) && m->sampler->scope_sample >= offsets->sample;
    return find_holder(m, late, group, offsets, uses_acls) == NULL;
}

static void choose_offsets(struct mirror *m, const struct late_topics *late,
                           struct sampled_group *group)
{
    if (is_ready(m, late, group, &group->latest)) {
        group->sending = &group->latest;
        return;
    }
    if (group->waiting.sample == 0) {
        offset_set_copy(&group->waiting, &group->latest);
    } else if (is_ready(m, late, group, &group->waiting)) {
        group->sending = &group->waiting;
    }
    /* No partition is to blame if the ACLs are about to release the group. */
    group->holder = find_holder(m, late, group, &group->latest, !m->sampler->has_scope_failed);
}

enum step_result groups_choose_offsets(struct mirror *m)
{
    if (m->is_sample_outdated) {
        return STEP_END;
    }
    LOCAL_ARENA(arena);
    struct late_topics late = find_late_topics(m, &arena);
    HASH_FOREACH(group, m->sampler->groups) {
        group->holder = NULL;
        if (group->read == READ_DONE && !groups_is_current(group) && groups_may_commit(m)) {
            choose_offsets(m, &late, group);
        }
    }
    return STEP_NEXT;
}
