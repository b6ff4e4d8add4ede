/* Tells the reports how old the copied offsets are, and what keeps newer ones away. No I/O. */
#include "console/base/clock.h"
#include "console/features/mirror/copy/groups/groups_internal.h"

/* Stands for the time of offsets that the destination is not known to have. */
static constexpr int64_t NEVER_MS = INT64_MIN;

/* Returns the time since which the group may have committed in any partition without the mirror's
 * knowledge. A denied group is reported by itself, and may have nothing to do with these topics. */
static int64_t find_unread_since_ms(const struct sampler *s, const struct sampled_group *group)
{
    bool may_commit = group->sides[SOURCE].listed_sample == s->number || group->latest.count > 0 ||
                      group->read == READ_FAILED;
    if (!may_commit || group->read == READ_DENIED) {
        return INT64_MAX;
    }
    return group->latest.sample != 0 ? group->latest.read_ms : NEVER_MS;
}

/* A partition's date is that of the group which is furthest behind in it. */
enum step_result groups_date_offsets(struct mirror *m)
{
    const struct sampler *s = m->sampler;
    if (!groups_may_commit(m) || m->is_sample_outdated || !s->has_listed[SOURCE] ||
        !s->has_listed[DESTINATION]) {
        return STEP_NEXT;
    }
    int64_t *dates_ms = arena_array(&m->offset_job.arena, m->partition_count + 1, sizeof *dates_ms);
    int64_t all_read_ms = s->began_ms;
    for (size_t i = 0; i < m->partition_count; i++) {
        dates_ms[i] = groups_get_partition(m, m->partitions[i])->is_sampled ? INT64_MAX : NEVER_MS;
    }
    HASH_FOREACH(group, s->groups) {
        all_read_ms = MIN(all_read_ms, find_unread_since_ms(s, group));
        int64_t copied_ms = group->copied.sample != 0 ? group->copied.read_ms : NEVER_MS;
        FOR_EACH_ITEM(offset, group->latest) {
            if (!offset_set_contains(&group->copied, offset)) {
                dates_ms[offset->slot] = MIN(dates_ms[offset->slot], copied_ms);
            }
        }
    }
    int64_t to_unix_ms = clock_ms() - mirror_now_ms(m);
    FOR_EACH(p, m->partitions, m->partition_count) {
        int64_t date_ms = MIN(dates_ms[(*p)->slot], all_read_ms);
        if (date_ms != NEVER_MS && mirror_partition_is_mirrored(*p)) {
            (*p)->offsets_time_ms = date_ms + to_unix_ms;
        }
    }
    return STEP_NEXT;
}

int64_t groups_find_age_ms(const struct mirror *m, const struct sampled_group *group)
{
    int64_t since_ms = group->copied.sample != 0 ? group->copied.read_ms : group->missing_since_ms;
    /* Of two mirrors, one may always be the later to commit. The group is not behind for that. */
    return mirror_now_ms(m) - MAX(since_ms, group->overtaken_ms);
}

const char *groups_describe_hold(const char *subject, const struct partition *holder,
                                 char out[TEXT_MAX])
{
    const char *topic = holder->topic->name;
    text_format(out, "the offsets of %s wait for %s-%d", subject, topic, holder->index);
    switch (groups_find_hold_cause(holder)) {
    case HOLD_STOPPED:
        text_add(out,
                 ", which has stopped; to release them, run `barnabas mirror failover %s`, which "
                 "keeps this copy, or `barnabas topic delete` here, which copies the topic again",
                 topic);
        break;
    case HOLD_TRANSACTION:
        text_add(out,
                 ", where a transaction is open at offset %" PRId64
                 "; if it hangs, release them with `barnabas transaction abort` on the source",
                 holder->copied_end);
        break;
    case HOLD_FIRST_COPY:
    case HOLD_LAG:
        text_add(out,
                 ", which is %s; unless they write to it, release them with `barnabas mirror run "
                 "--exclude %s`, and give that topic a mirror of its own",
                 mirror_partition_is_first_copy(holder) ? "in its first copy" : "behind", topic);
        break;
    }
    return out;
}

static void end_notices_of_own_offsets(struct mirror *m)
{
    HASH_FOREACH(t, m->topics) {
        const struct sampled_group *group =
            t->own_offsets != NULL
                ? HASH_GET(m->sampler->groups, t->own_offsets, strlen(t->own_offsets))
                : NULL;
        if (group == NULL || !group->keeps_own_offsets) {
            MEM_FREE_AND_NULL(t->own_offsets);
        }
    }
}

enum step_result groups_update_notices(struct mirror *m)
{
    struct sampler *s = m->sampler;
    if (s->failure[0] == '\0' || s->failing_since_ms == 0) {
        s->failing_since_ms = s->failure[0] != '\0' ? s->began_ms : 0;
    }
    bool is_lasting = s->failing_since_ms != 0 &&
                      mirror_now_ms(m) - s->failing_since_ms >= MIRROR_LASTING_FAILURE_MS;
    if (mirror_set_text(&m->offset_failure, is_lasting ? s->failure : NULL)) {
        mirror_log(m, true, "%s", m->offset_failure);
    }
    end_notices_of_own_offsets(m);
    return STEP_NEXT;
}
