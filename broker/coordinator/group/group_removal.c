/* Deletes a group for DeleteGroups. The tombstones of a large group span several turns, so the
 * group is hidden from other requests until they are written (see groups_find_shard). The request
 * drives the removal. If it is cancelled or an append fails, the shard completes the removal
 * itself.
 *
 * Failure modes: a coordinator that fails meanwhile leaves the remaining offsets to its successor.
 * The request then gets an error that makes the client repeat it. */
#include "broker/coordinator/group/group_internal.h"
#include "broker/metadata/internal_topics.h"
#include "broker/coordinator/runtime/coordinator_audit.h"
#include "broker/env/audit.h"

enum { RETRY_MS = 1000 };

struct group_removal {
    struct group *group;
    const struct coordinator_call *call; /* NULL once the shard has taken over. */
    char *requester;
    struct coordinator_timer timer;
};

void group_removal_end(struct group *group)
{
    if (group->removal != NULL) {
        coordinator_timer_cancel(&group->removal->timer);
        mem_free(group->removal->requester);
        MEM_FREE_AND_NULL(group->removal);
        group->shard->removal_count--;
    }
}

static void handle_failure(struct group *group, enum kafka_error error)
{
    if (error == KAFKA_MESSAGE_TOO_LARGE) {
        group_removal_end(group); /* Retrying would hide the group forever. */
    } else if (group->removal != NULL) {
        group->removal->call = NULL;
        coordinator_timer_after(&group->shard->base, &group->removal->timer, RETRY_MS);
    }
}

static bool continue_removal(struct coordinator_timer *timer)
{
    struct group_removal *removal = CONTAINER_OF(timer, struct group_removal, timer);
    struct group *group = removal->group;
    struct coordinator_shard *shard = &group->shard->base;
    int64_t start_offset = coordinator_end_offset(shard);
    LOCAL_ARENA(arena);
    const char *requester = arena_strdup(&arena, removal->requester);
    const char *id = arena_strdup(&arena, group->id);
    bool finished;
    enum kafka_error error = group_remove(group, &finished);
    if (error != KAFKA_NONE) {
        handle_failure(group, error);
    } else if (!finished) {
        coordinator_timer_after(shard, timer, 0);
    } else {
        struct audit_batch audit = {0};
        audit_about_group(&audit, id);
        audit_add(&audit, requester, "deleted group %s", id);
        coordinator_audit(shard, &audit, start_offset, KAFKA_NONE);
    }
    return true;
}

enum kafka_error group_removal_step(struct group *group, const struct coordinator_call *call,
                                    bool *finished)
{
    enum kafka_error error = group_remove(group, finished);
    if (error != KAFKA_NONE) {
        handle_failure(group, error);
    } else if (!*finished && group->removal == NULL) {
        group->removal = mem_alloc(sizeof *group->removal);
        *group->removal = (struct group_removal){
            .group = group,
            .call = call,
            .requester = coordinator_strdup(wire_str(coordinator_requester(call))),
            .timer.fire = continue_removal};
        group->shard->removal_count++;
    }
    return error;
}

struct group *group_removal_find(struct groups *service, const struct coordinator_call *call,
                                 struct wire_str id)
{
    enum kafka_error error;
    struct coordinator *coordinator = &service->coordinator;
    if (coordinator->partition_count == 0) {
        return NULL;
    }
    /* The removal refers to the call, so it must also be found while its shard is isolated. */
    struct coordinator_shard *shard = coordinator_shard_at(
        coordinator, coordinator_partition_for(id, coordinator->partition_count), &error);
    struct group *group = shard != NULL ? group_find(group_shard_of(shard), id) : NULL;
    return group != NULL && group->removal != NULL && group->removal->call == call ? group : NULL;
}

void group_removal_detach(struct group *group)
{
    group->removal->call = NULL;
    coordinator_timer_after(&group->shard->base, &group->removal->timer, 0);
}
