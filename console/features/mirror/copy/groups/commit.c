/* Commits the chosen offsets on the destination, under the rules of common/wire/mirror.h.
 *
 * Happy path: a group gets the offsets that have changed since its last commit.
 *
 * Failure modes: after an error, a later sample commits the group's offsets. A group keeps those
 * that it has committed on the destination itself.
 *
 * Known limits:
 * - The age of a sample does not include its request's time in the network. A commit that is
 *   delayed there for seconds can replace the newer offsets of another mirror, for about 30
 *   seconds. A share group's start offset has no such age. mirror promote corrects that, unless
 *   the commit arrives between its last sample and the promotion.
 * - The mirror keeps the offsets of a group that the source has deleted.
 * - If a start offset is delayed between the destination's two coordinators until after its
 *   timeout, it can arrive after the share group's first member. The group may then get some
 *   records again.
 * - A mirror replaces a start offset that an operator has set on the destination, until the
 *   share group has had a member there.
 * - The destination keeps mirrored offsets for one more offsets.retention.minutes after a
 *   promotion, unless their coordinator restarts. They then expire by the mirror's last commit. */
#include "common/wire/message_keys.h"
#include "common/wire/messages/alter_share_group_offsets.h"
#include "common/wire/messages/offset_commit.h"
#include "console/features/mirror/copy/groups/groups_internal.h"

enum {
    OFFSETS_PER_CALL = 200, /* With 4 KiB of metadata each, they fit in one batch of 1 MiB. */
    OWN_OFFSETS_REFRESH_MS = 10000 /* An operator may have deleted the group's own offsets. */
};

static void note_own_offset(struct mirror *m, struct sampled_group *group, struct topic *t)
{
    group->keeps_own_offsets = true;
    if (t->own_offsets == NULL) {
        (void)mirror_set_text(&t->own_offsets, group->name);
        mirror_log(m, false,
                   "group %s keeps the offsets of %s that it has committed on the destination",
                   group->name, t->name);
    }
}

static const char *find_remedy(const struct sampled_group *group, enum kafka_error error)
{
    if (error == KAFKA_GROUP_ID_NOT_FOUND) {
        return "; another kind of group has this id there, so delete one of the two";
    }
    return error == KAFKA_UNSUPPORTED_VERSION && group->is_share
               ? "; a share group needs Alter on the topic, share.version 1, and no broker of "
                 "release 0.13.0, or else delete the group on the source"
               : "";
}

static void take_result(struct call *call, const struct entry *entry,
                        const struct client_result *result, enum kafka_error error)
{
    struct mirror *m = call->mirror;
    struct sampled_group *group = call->ctx;
    if (error == MIRROR_ERROR_OWN_OFFSET) {
        note_own_offset(m, group, entry->partition->topic);
        return;
    }
    group->has_failed_commit |= error != KAFKA_NONE;
    if (error == MIRROR_ERROR_OLD_SAMPLE) {
        group->overtaken_ms = mirror_now_ms(m);
    } else if (error != KAFKA_NONE && error != MIRROR_ERROR_WRONG_KIND) {
        bool is_refused =
            !kafka_error_retriable(result->kafka_error != KAFKA_NONE ? result->kafka_error : error);
        if (mirror_set_text(&group->problem,
                            TEXT_FORMAT("cannot commit its offsets on the destination: %s%s",
                                        MIRROR_ERROR_TEXT(result, error),
                                        find_remedy(group, error))) &&
            is_refused) {
            mirror_log(m, true, "group %s: %s", group->name, group->problem);
        }
        (is_refused ? groups_note_failure : groups_note_delay)(
            m->sampler, TEXT_FORMAT("group %s: %s", group->name, group->problem));
    }
}

static void on_committed(struct call *call, const struct client_result *result)
{
    mirror_commit_match(call, result);
    FOR_EACH_ITEM(entry, call->entries) {
        take_result(call, entry, result, mirror_commit_error(entry));
    }
}

static const void *build_commit(struct call *call, UNUSED int16_t version)
{
    const struct sampled_group *group = call->ctx;
    struct offset_commit_request *body = call->body;
    body->mirror->sample_age_ms = mirror_now_ms(call->mirror) - group->sending->read_ms;
    return body;
}

static void commit_offsets(struct mirror *m, struct sampled_group *group,
                           const struct group_offset *const *offsets, int32_t count)
{
    struct call *call = mirror_commit_new(m, &m->offset_job, group->name, on_committed);
    call->ctx = group;
    call->build_body = build_commit;
    FOR_EACH(o, offsets, count) {
        mirror_commit_add(call, m->partitions[(*o)->slot], (*o)->offset,
                          arena_strdup(&call->arena, (*o)->metadata));
    }
    mirror_commit_send(call);
}

static enum kafka_error find_share_error(const struct alter_share_group_offsets_response *response,
                                         const struct entry *entry)
{
    const struct alter_share_group_offsets_response_partition *in = entry->response;
    if (response == NULL || response->error_code != KAFKA_NONE) {
        return response != NULL ? response->error_code : KAFKA_REQUEST_TIMED_OUT;
    }
    /* A broker that ignores mirrored_partitions, or denies their topic, lists none of them. */
    return in != NULL ? in->error_code : KAFKA_UNSUPPORTED_VERSION;
}

static void on_start_offsets_set(struct call *call, const struct client_result *result)
{
    const struct alter_share_group_offsets_response *response = result->response;
    for (int32_t i = 0; response != NULL && i < response->responses.count; i++) {
        const struct alter_share_group_offsets_response_topic *topic =
            &response->responses.items[i];
        FOR_EACH_ITEM(in, topic->partitions) {
            mirror_call_match(call, topic->topic_name, NULL, in->partition_index, in);
        }
    }
    FOR_EACH_ITEM(entry, call->entries) {
        enum kafka_error error = find_share_error(response, entry);
        if (error == MIRROR_ERROR_WRONG_KIND) {
            mirror_refresh_topic(call->mirror, entry->partition->topic);
        }
        take_result(call, entry, result, error);
    }
}

static void set_start_offsets(struct mirror *m, struct sampled_group *group,
                              const struct group_offset *const *offsets, int32_t count)
{
    struct call *call = mirror_call_new(m, DESTINATION, &m->offset_job, on_start_offsets_set);
    struct alter_share_group_offsets_request *body =
        MIRROR_CALL_BODY(call, alter_share_group_offsets_request);
    body->group_id = wire_str(group->name);
    call->ctx = group;
    FOR_EACH(o, offsets, count) {
        struct partition *p = m->partitions[(*o)->slot];
        struct entry *entry = PUSH_ITEM(&call->arena, call->entries);
        entry->partition = p;
        if (mirror_entry_starts_topic(call, entry)) {
            PUSH_ITEM(&call->arena, body->topics)->topic_name = wire_str(p->topic->name);
        }
        *PUSH_ITEM(&call->arena, body->topics.items[body->topics.count - 1].mirrored_partitions) =
            (struct alter_share_group_offsets_request_partition){p->index, (*o)->offset};
    }
    mirror_call_send(call, m->clusters[DESTINATION].control, cluster_coordinator(group->name),
                     WIRE_ALTER_SHARE_GROUP_OFFSETS, ANY_VERSION);
}

/* A promotion commits in every sample, which corrects a late commit of another mirror. */
static bool needs_all_offsets(const struct mirror *m, const struct sampled_group *group)
{
    return m->options.is_for_promotion ||
           (group->keeps_own_offsets &&
            (group->sending != NULL ||
             m->sampler->began_ms - group->committed_ms >= OWN_OFFSETS_REFRESH_MS));
}

static void send_commits(struct mirror *m, struct sampled_group *group)
{
    bool sends_all = needs_all_offsets(m, group);
    if (sends_all && group->sending == NULL && groups_is_current(group)) {
        group->sending = &group->latest;
    }
    if (group->sending == NULL || group->read != READ_DONE || m->is_sample_outdated) {
        group->sending = NULL;
        return;
    }
    const struct group_offset *offsets[OFFSETS_PER_CALL];
    int32_t count = 0;
    group->has_failed_commit = group->keeps_own_offsets = false;
    group->sent_sample = m->sampler->number;
    for (int32_t i = 0; i < group->sending->count; i++) {
        const struct group_offset *o = &group->sending->items[i];
        if (m->partitions[o->slot]->topic->state == MIRROR_TOPIC_MIRRORED &&
            (sends_all || !offset_set_contains(&group->copied, o))) {
            offsets[count++] = o;
        }
        if (count == OFFSETS_PER_CALL || (count > 0 && i + 1 == group->sending->count)) {
            (group->is_share ? set_start_offsets : commit_offsets)(m, group, offsets, count);
            count = 0;
        }
    }
}

enum step_result groups_commit(struct mirror *m)
{
    return groups_may_commit(m) ? groups_visit(m, send_commits) : STEP_NEXT;
}

/* The coordinator refuses offsets that were read before the last commit, so none can wait on. */
static void finish_commit(struct mirror *m, struct sampled_group *group)
{
    group->committed_ms = m->sampler->began_ms;
    if (!group->has_failed_commit) {
        offset_set_copy(&group->copied, group->sending);
        group->has_stored_copy |= group->copied.count > 0;
        if (group->read == READ_DONE) {
            MEM_FREE_AND_NULL(group->problem);
        }
    }
    offset_set_clear(&group->waiting);
}

enum step_result groups_count_commits(struct mirror *m)
{
    struct sampler *s = m->sampler;
    s->result.is_applied &= groups_may_commit(m) && !m->is_sample_outdated;
    HASH_FOREACH(group, s->groups) {
        if (group->sending != NULL && group->sent_sample == s->number) {
            s->result.is_applied &= !group->has_failed_commit;
            finish_commit(m, group);
        }
        group->sending = NULL;
        s->result.is_applied &= groups_is_current(group);
        s->result.kept_count += group->keeps_own_offsets;
    }
    return STEP_NEXT;
}
