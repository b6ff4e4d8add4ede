/* Small jumps are up to as large as that of `barnabasd recover-quorum`. All nodes must follow them,
 * also those that were down for several, or the cluster does not recover. No node may follow a
 * large jump, which exceeds all the small jumps of a run together. */
#include "tests/sim/faults/epoch_jumps.h"

#include "broker/quorum/quorum_internal.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/vote.h"

enum { GAP_MIN_MS = 300, GAP_MAX_MS = 2000, SMALL_JUMP_MAX = 100000, LARGE_JUMP = 50000000 };

static struct quorum *running_quorum(const struct server *server)
{
    struct quorum *quorum = server->broker != NULL ? server->broker->quorum : NULL;
    return quorum != NULL && quorum->role != QUORUM_OPENING && !quorum->failed && !quorum->closing
               ? quorum
               : NULL;
}

static void on_response(struct api_call *call)
{
    (void)call;
}

static void send_pre_vote(struct quorum *quorum, int32_t sender_id, int32_t epoch)
{
    struct vote_request_partition partition = {
        .replica_epoch = epoch, .replica_id = sender_id, .last_offset = 1, .pre_vote = true};
    struct vote_request_topic topic = {.topic_name = wire_str(QUORUM_TOPIC),
                                       .partitions = {.items = &partition, .count = 1}};
    struct vote_request request;
    struct vote_response response;
    struct arena arena = {0};
    wire_defaults(&wire_vote_request, &request);
    request.topics.items = &topic;
    request.topics.count = 1;
    struct api_call call = {.api_key = WIRE_VOTE,
                            .version = 2,
                            .request = &request,
                            .response = &response,
                            .arena = &arena,
                            .done = on_response};
    quorum_submit(quorum, &call);
    quorum_cancel(quorum, &call);
    arena_free(&arena);
}

static void on_timer(void *ctx)
{
    struct simulation *run = ctx;
    if (run->recovering) {
        return;
    }
    struct quorum *quorum = running_quorum(&run->servers[random_below(run, run->server_count)]);
    int32_t sender_id = run->servers[random_below(run, run->server_count)].id;
    int32_t jump = 1 + (int32_t)random_below(run, random_chance(run, 10) ? SMALL_JUMP_MAX : 1000);
    jump = random_chance(run, 40) ? LARGE_JUMP : jump;
    if (quorum != NULL && quorum->config.is_controller) {
        send_pre_vote(quorum, sender_id, quorum->election.epoch + jump);
    }
    epoch_jumps_begin(run);
}

void epoch_jumps_begin(struct simulation *run)
{
    int64_t gap_ms = GAP_MIN_MS + random_below(run, GAP_MAX_MS - GAP_MIN_MS);
    sim_at(run->sim, sim_now_us(run->sim) + 1000 * gap_ms, on_timer, run);
}

void epoch_jumps_check(struct simulation *run)
{
    for (int i = 0; run->epoch_jumps && i < run->server_count; i++) {
        const struct quorum *quorum = running_quorum(&run->servers[i]);
        if (quorum != NULL && quorum->election.epoch >= LARGE_JUMP) {
            report_violation(&run->status, "server %d has adopted the implausible quorum epoch %d",
                             run->servers[i].id, quorum->election.epoch);
        }
    }
}
