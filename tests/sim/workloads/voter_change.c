/* Voters of the metadata quorum that come, go and lose their disks (KIP-853), in worlds of
 * controllers whose log names them: formatted with one or three, the others find them.
 *
 * One operator asks whoever leads, or believes to, for a change now and then, and takes a voter
 * whose disk is lost out before anything else. A disk is lost only where the voters that are left
 * are a majority of every set that anybody may go by.
 *
 * Checked at every step: sets of voters committed one after the other differ by one voter; a
 * leader's high watermark moves only over what a majority of its voters has durably. */
#include <stdio.h>
#include <string.h>

#include "broker/server/server_internal.h"
#include "broker/quorum/quorum_internal.h"
#include "common/wire/messages.h"
#include "tests/sim/simulation.h"

enum { CHANGE_GAP_MS = 1500 };

struct voters {
    struct quorum_call call;
    struct server *at;
    int life;
    bool out;
    struct arena arena;
    struct add_raft_voter_request add;
    struct remove_raft_voter_request remove;
    struct add_raft_voter_response added;
    struct remove_raft_voter_response removed;
    struct add_raft_voter_request_listener listener;
    /* of each server's disk */
    struct uuid directories[SERVERS_MAX]; /* zero: not known, or new */
    struct uuid lost_directories[SERVERS_MAX];
    int64_t durable[SERVERS_MAX];
    int64_t lost_durable[SERVERS_MAX];
    int64_t marks[SERVERS_MAX];
    int lives[SERVERS_MAX];
    int64_t committed; /* offset of the last set that was */
};

static struct quorum *quorum_of(const struct server *server)
{
    struct quorum *quorum = server->broker != NULL ? server->broker->quorum : NULL;
    return quorum != NULL && quorum->log_ready && !quorum->closing && !quorum->broken ? quorum
                                                                                      : NULL;
}

/* ---- checking ---- */

static void note_disk(struct voters *v, const struct server *server, int at)
{
    struct quorum *quorum = quorum_of(server);
    if (v->lives[at] != server->life) {
        v->lives[at] = server->life;
        v->marks[at] = -1;
    }
    if (quorum != NULL) {
        v->directories[at] = quorum->config.directory_id;
        v->durable[at] = log_durable_end(quorum->log);
    }
}

static bool has(const struct voters *v, const struct quorum_voter *voter, int64_t mark)
{
    int at = voter->id - 1;
    if (uuid_equal(&voter->directory_id, &v->directories[at])) {
        return v->durable[at] >= mark;
    }
    return uuid_equal(&voter->directory_id, &v->lost_directories[at]) &&
           v->lost_durable[at] >= mark;
}

static void check_mark(struct universe *u, struct quorum *quorum, int at)
{
    struct voters *v = u->voters;
    int64_t mark = quorum_high_watermark(quorum);
    if (mark <= v->marks[at]) {
        return;
    }
    v->marks[at] = mark;
    const struct quorum_voter_set *set = quorum_voters(quorum);
    int32_t have = 0;
    for (int32_t i = 0; i < set->count; i++) {
        have += has(v, &set->voters[i], mark);
    }
    if (quorum_role(quorum) == QUORUM_LEADER && 2 * have <= set->count) {
        verdict_fail(&u->verdict,
                     "voters: server %d moves its high watermark to %lld, which %d of %d voters "
                     "have durably",
                     at + 1, (long long)mark, have, set->count);
    }
}

static void check_sets(struct universe *u, const struct quorum *quorum)
{
    struct voters *v = u->voters;
    const struct quorum_history *history = &quorum->history;
    for (size_t i = 1; i < history->voters_count; i++) {
        const struct quorum_voter_set *set = &history->voters[i]->set;
        const struct quorum_voter_set *before = &history->voters[i - 1]->set;
        int32_t same = 0;
        if (history->voters[i]->offset <= v->committed ||
            history->voters[i]->offset >= quorum->high_watermark) {
            continue;
        }
        for (int32_t k = 0; k < set->count; k++) {
            const struct quorum_voter *old = quorum_set_find(before, set->voters[k].id);
            same += old != NULL && quorum_key_fits(old, old->id, &set->voters[k].directory_id);
        }
        v->committed = history->voters[i]->offset;
        u->tally->voter_changes += set->count != before->count;
        if (set->count - same + before->count - same > 1) {
            verdict_fail(&u->verdict,
                         "voters: the set committed at offset %lld differs by more than one from "
                         "the one before",
                         (long long)v->committed);
        }
    }
}

void voters_step(struct universe *u)
{
    for (int i = 0; u->dynamic && i < u->server_count; i++) {
        note_disk(u->voters, &u->servers[i], i);
    }
    for (int i = 0; u->dynamic && i < u->server_count; i++) {
        struct quorum *quorum = quorum_of(&u->servers[i]);
        if (quorum != NULL) {
            check_mark(u, quorum, i);
            check_sets(u, quorum);
        }
    }
}

/* ---- asking ---- */

static void answered(struct quorum_call *call)
{
    CONTAINER_OF(call, struct voters, call)->out = false;
}

/* What nobody waits for any more may happen yet. */
static void withdraw(struct voters *v)
{
    if (v->out && v->at->broker != NULL && v->at->life == v->life) {
        quorum_cancel(v->at->broker->quorum, &v->call);
    }
    v->out = false;
    arena_free(&v->arena);
}

static void submit(struct universe *u, struct server *leader, int16_t key, void *request,
                   void *response)
{
    struct voters *v = u->voters;
    v->at = leader;
    v->life = leader->life;
    v->out = true;
    v->call = (struct quorum_call){.api_key = key,
                                   .version = key == WIRE_ADD_RAFT_VOTER,
                                   .request = request,
                                   .response = response,
                                   .arena = &v->arena,
                                   .done = answered};
    u->tally->voter_asks++;
    quorum_submit(leader->broker->quorum, &v->call);
}

static void ask_remove(struct universe *u, struct server *leader, const struct quorum_voter *voter)
{
    struct voters *v = u->voters;
    wire_defaults(&wire_remove_raft_voter_request, &v->remove);
    v->remove.voter_id = voter->id;
    v->remove.voter_directory_id = voter->directory_id;
    v->remove.cluster_id = WIRE_STR_NULL;
    submit(u, leader, WIRE_REMOVE_RAFT_VOTER, &v->remove, &v->removed);
}

static void ask_add(struct universe *u, struct server *leader, const struct server *who)
{
    struct voters *v = u->voters;
    wire_defaults(&wire_add_raft_voter_request, &v->add);
    v->add.voter_id = who->id;
    v->add.voter_directory_id = v->directories[who->id - 1];
    v->add.cluster_id = WIRE_STR_NULL;
    v->add.listeners.items = &v->listener;
    v->add.listeners.count = 1;
    v->listener.name = wire_str("CONTROLLER");
    v->listener.host = wire_str(who->host);
    v->listener.port = 9093;
    submit(u, leader, WIRE_ADD_RAFT_VOTER, &v->add, &v->added);
}

static const struct quorum_voter *dead_of(const struct universe *u,
                                          const struct quorum_voter_set *set)
{
    for (int32_t i = 0; i < set->count; i++) {
        if (!uuid_equal(&set->voters[i].directory_id,
                        &u->voters->directories[set->voters[i].id - 1])) {
            return &set->voters[i];
        }
    }
    return NULL;
}

/* Any of them: one may not know yet that it leads no more. */
static struct server *some_leader(struct universe *u)
{
    int first = (int)universe_below(u, u->server_count);
    for (int i = 0; i < u->server_count; i++) {
        struct server *server = &u->servers[(first + i) % u->server_count];
        struct quorum *quorum = quorum_of(server);
        if (quorum != NULL && !server->stopping && quorum_role(quorum) == QUORUM_LEADER) {
            return server;
        }
    }
    return NULL;
}

static void next_change(void *ctx)
{
    struct universe *u = ctx;
    struct server *leader = some_leader(u);
    struct server *who = &u->servers[universe_below(u, u->server_count)];
    withdraw(u->voters);
    if (u->calm) {
        return;
    }
    sim_at(u->sim, sim_now_us(u->sim) + 1000 * (1 + universe_below(u, CHANGE_GAP_MS)), next_change,
           u);
    if (leader == NULL) {
        return;
    }
    const struct quorum_voter_set *set = quorum_voters(quorum_of(leader));
    const struct quorum_voter *dead = dead_of(u, set);
    const struct quorum_voter *voter = quorum_set_find(set, who->id);
    if (dead != NULL) {
        ask_remove(u, leader, dead);
    } else if (voter != NULL) {
        ask_remove(u, leader, voter);
    } else if (quorum_of(who) != NULL) {
        ask_add(u, leader, who);
    }
}

/* A voter without a quorum-state does not vote until a leader has brought it up to date, so it is
 * as good as lost where there may be none. */
static bool all_proven(const struct universe *u, const struct quorum_voter_set *set)
{
    int32_t proven = 0;
    for (int32_t i = 0; i < set->count; i++) {
        proven += sim_disk_exists(u->servers[set->voters[i].id - 1].node, QUORUM_STATE_PATH);
    }
    return proven == set->count;
}

/* Nobody goes by another set than the last one, nothing is missing from it, and one may be. */
static bool can_spare(const struct universe *u, const struct server *who)
{
    const struct quorum_voter_set *last = NULL;
    for (int i = 0; i < u->server_count; i++) {
        const struct quorum *quorum = quorum_of(&u->servers[i]);
        const struct quorum_voters_entry *entry =
            quorum != NULL ? quorum_history_at(&quorum->history, INT64_MAX) : NULL;
        if (entry == NULL || entry->offset < 0 || entry->offset != u->voters->committed ||
            u->voters->durable[i] <= entry->offset ||
            (&u->servers[i] == who && quorum_role(quorum) == QUORUM_LEADER)) {
            return false;
        }
        last = &entry->set;
    }
    return last != NULL && last->count >= 3 && dead_of(u, last) == NULL && all_proven(u, last);
}

void voters_wipe(struct universe *u)
{
    struct voters *v = u->voters;
    int at = (int)universe_below(u, u->server_count);
    if (!can_spare(u, &u->servers[at])) {
        return;
    }
    v->lost_directories[at] = v->directories[at];
    v->lost_durable[at] = v->durable[at];
    v->directories[at] = uuid_zero();
    v->durable[at] = 0;
    u->servers[at].formatted = true; /* a plain start will do: it belongs to no initial set now */
    phase_struck(u, FAULT_WIPE);
    server_wipe(&u->servers[at]);
}

/* ---- making them ---- */

void voters_make(struct universe *u)
{
    size_t used = 0;
    u->dynamic = u->quorum_only && universe_chance(u, 50);
    if (!u->dynamic) {
        return;
    }
    u->voters = mem_zalloc(sizeof *u->voters);
    u->voters->committed = -1;
    int initial = universe_chance(u, 30) ? 1 : 3;
    for (int i = 0; i < u->server_count; i++) {
        struct server *server = &u->servers[i];
        char text[UUID_TEXT_BYTES];
        struct uuid id = uuid_from_number((uint64_t)(1000 + i));
        server->initial = i < initial;
        server->formatted = !server->initial;
        if (server->initial) {
            used += (size_t)snprintf(u->initial + used, sizeof u->initial - used,
                                     "%s%d@10.0.0.%d:9093:%s", i > 0 ? "," : "", i + 1, i + 1,
                                     uuid_format(&id, text));
        }
    }
    sim_at(u->sim, 1000 * (1 + universe_below(u, CHANGE_GAP_MS)), next_change, u);
}

void voters_buried(struct universe *u, const struct server *server)
{
    if (u->dynamic && u->voters->at == server) {
        u->voters->out = false;
    }
}

void voters_end(struct universe *u)
{
    if (u->voters != NULL) {
        arena_free(&u->voters->arena);
        mem_free(u->voters);
    }
}
