/* Ends the leader's pending voter change when it commits or fails, or when leadership ends. */
#include "broker/quorum/io/io.h"
#include "common/wire/messages/add_raft_voter.h"
#include "common/wire/messages/remove_raft_voter.h"

static void fill_response(struct api_call *call, enum kafka_error error, const char *why)
{
    struct wire_str message = WIRE_STR_NULL;
    if (error != KAFKA_NONE && why != NULL) {
        message = wire_str(arena_strdup(call->arena, why));
    }
    if (call->api_key == WIRE_ADD_RAFT_VOTER) {
        struct add_raft_voter_response *response = call->response;
        wire_defaults(&wire_add_raft_voter_response, response);
        response->error_code = error;
        response->error_message = message;
    } else {
        ASSERT(call->api_key == WIRE_REMOVE_RAFT_VOTER);
        struct remove_raft_voter_response *response = call->response;
        wire_defaults(&wire_remove_raft_voter_response, response);
        response->error_code = error;
        response->error_message = message;
    }
}

void quorum_voter_request_respond(struct quorum_pending *pending, enum kafka_error error,
                                  const char *why)
{
    fill_response(pending->call, error, why);
    quorum_respond(pending);
}

void quorum_change_respond(struct quorum *quorum, enum kafka_error error, const char *why)
{
    struct quorum_pending *pending = quorum->leader.change.pending;
    if (pending != NULL) {
        quorum->leader.change.pending = NULL;
        quorum_voter_request_respond(pending, error, why);
    }
}

void quorum_change_end(struct quorum *quorum, enum kafka_error error, const char *why)
{
    if (quorum->leader.change.api_key == 0) {
        return;
    }
    if (quorum->leader.change.offset >= 0) {
        audit_write(quorum->env, &quorum->leader.change.audit, error == KAFKA_NONE);
    } else {
        audit_discard(&quorum->leader.change.audit);
    }
    quorum_change_respond(quorum, error, why);
    if (error != KAFKA_NONE) {
        env_warn(quorum->env, "quorum: voter change failed with %s: %s", kafka_error_name(error),
                 why);
    }
    quorum->leader.change = (struct quorum_change){0};
}

void quorum_change_committed(struct quorum *quorum)
{
    const struct quorum_change *change = &quorum->leader.change;
    if (change->api_key != 0 && change->offset >= 0 &&
        quorum_leader_watermark(quorum) > change->offset) {
        quorum_change_end(quorum, KAFKA_NONE, NULL);
    }
}

void quorum_upgrade_end(struct quorum *quorum)
{
    MEM_FREE_AND_NULL(quorum->leader.reported_voters);
}
