#include "console/core/health/voters.h"

#include "console/core/snapshot/freshness.h"

enum {
    /* A voter that has not fetched for this long is considered unresponsive. */
    VOTER_TIMEOUT_MS = 10000,
    FETCH_TIMEOUT_MS = 2000 /* The default of controller.quorum.fetch.timeout.ms. */
};

/* Returns the current time by the quorum leader's clock, which may differ from the local clock. The
 * leader reports the current time as its own last fetch time. */
static int64_t quorum_now_ms(const struct model *m)
{
    FOR_EACH(v, m->quorum.nodes, m->quorum.node_count) {
        if (v->node == m->quorum.leader && model_known(v->last_fetch_ms)) {
            return v->last_fetch_ms;
        }
    }
    return m->parts[MODEL_QUORUM].read_ms;
}

/* Returns true if a quorum voter appears to be alive, judging by its last fetch time. Older brokers
 * do not report fetch times. In that case, a voter with a known log end offset is assumed to be
 * alive. */
bool model_voter_is_active(const struct model *m, const struct model_voter *v)
{
    if (v->node == m->quorum.leader) {
        return true;
    }
    return model_known(v->last_fetch_ms) ? quorum_now_ms(m) - v->last_fetch_ms <= VOTER_TIMEOUT_MS
                                         : model_known(v->end_offset);
}

bool model_voter_is_dependable(const struct model *m, const struct model_voter *v)
{
    const struct model_broker *b = model_find_broker(m, v->node);
    bool suspect = b != NULL && (b->fenced || b->unresponsive_since_ms != 0);
    bool late =
        model_known(v->last_fetch_ms) && quorum_now_ms(m) - v->last_fetch_ms > FETCH_TIMEOUT_MS;
    return v->voter && model_voter_is_active(m, v) && !suspect && !late;
}

struct model_voters model_count_voters(const struct model *m)
{
    struct model_voters n = {0};
    FOR_EACH(v, m->quorum.nodes, m->quorum.node_count) {
        n.all += v->voter;
        n.active += v->voter && model_voter_is_active(m, v);
        n.unreachable +=
            v->voter && model_find_broker(m, v->node) != NULL && !model_broker_responds(m, v->node);
    }
    return n;
}

bool model_voter_is_one_of_three(const struct model *m, int32_t node)
{
    return model_count_voters(m).all == 3 && model_find_voter(m, node) != NULL;
}

static bool is_following_voter(const struct model *m, const struct model_voter *v)
{
    return v->voter && m->quorum.leader != MODEL_NO_BROKER && v->node != m->quorum.leader;
}

bool model_voter_is_unresponsive(const struct model *m, const struct model_voter *v)
{
    return is_following_voter(m, v) && !model_voter_is_active(m, v);
}

bool model_voter_is_behind(const struct model *m, const struct model_voter *v)
{
    return is_following_voter(m, v) && model_voter_is_active(m, v) &&
           model_known(v->last_caught_ms) && v->last_caught_ms > 0 &&
           quorum_now_ms(m) - v->last_caught_ms > VOTER_TIMEOUT_MS;
}
