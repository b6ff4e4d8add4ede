/* Workload that adds, removes and wipes voters of a dynamic metadata quorum (KIP-853), which starts
 * with one or three voters.
 *
 * Requests go to any node that considers itself leader. A wiped voter is removed before any other
 * change. A disk is wiped only if the remaining voters are a majority of every voter set in use.
 *
 * Invariants: consecutive committed voter sets differ by at most one voter, and a leader's high
 * watermark covers only records that are durable on a majority. */
#include <stdio.h>
#include <string.h>

#include "broker/quorum/quorum_internal.h"
#include "broker/quorum/state/peer_table.h"
#include "broker/quorum/state/voter_history.h"
#include "broker/quorum/state/voter_set.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/add_raft_voter.h"
#include "common/wire/messages/remove_raft_voter.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/faults/metadata_damage.h"
#include "tests/sim/simulation.h"

enum { CHANGE_GAP_MS = 1500, OVERLAPPING_GAP_MS = 10 };

struct voters {
    struct api_call call;
    struct server *target;
    int incarnation;
    bool in_flight;
    struct arena arena;
    struct add_raft_voter_request add;
    struct remove_raft_voter_request remove;
    struct add_raft_voter_response added;
    struct remove_raft_voter_response removed;
    struct add_raft_voter_request_listener listener;
    struct uuid directories[SERVERS_MAX]; /* Each server's directory ID; zero if unknown. */
    struct uuid lost_directories[SERVERS_MAX];
    int64_t durable[SERVERS_MAX];
    int64_t lost_durable[SERVERS_MAX];
    int64_t high_watermarks[SERVERS_MAX];
    bool is_leader[SERVERS_MAX];
    int incarnations[SERVERS_MAX];
    int64_t committed; /* Offset of the last committed voter set. */
};

static struct quorum *quorum_of(const struct server *server)
{
    struct quorum *quorum = server->broker != NULL ? server->broker->quorum : NULL;
    return quorum != NULL && quorum->log_ready && !quorum->closing && !quorum->failed ? quorum
                                                                                      : NULL;
}

static void note_disk(struct voters *v, const struct server *server, int at)
{
    struct quorum *quorum = quorum_of(server);
    if (v->incarnations[at] != server->incarnation) {
        v->incarnations[at] = server->incarnation;
        v->high_watermarks[at] = -1;
        v->is_leader[at] = false;
    }
    if (quorum != NULL) {
        v->directories[at] = quorum->config.directory_id;
        v->durable[at] = log_durable_end(quorum->log);
    }
}

static bool has_durably(const struct voters *v, const struct quorum_voter *voter,
                        int64_t high_watermark)
{
    int at = voter->id - 1;
    if (uuid_equal(&voter->directory_id, &v->directories[at])) {
        return v->durable[at] >= high_watermark;
    }
    return exempt(EXEMPT_WIPED_VOTER, uuid_equal(&voter->directory_id, &v->lost_directories[at]) &&
                                          v->lost_durable[at] >= high_watermark);
}

static void check_high_watermark(struct simulation *run, struct quorum *quorum, int at)
{
    struct voters *v = run->voters;
    int64_t high_watermark = quorum_high_watermark(quorum);
    bool was_leader = v->is_leader[at];
    v->is_leader[at] = quorum_role(quorum) == QUORUM_LEADER;
    if (high_watermark <= v->high_watermarks[at]) {
        return;
    }
    v->high_watermarks[at] = high_watermark;
    const struct quorum_voter_set *set = quorum_voters(quorum);
    int32_t have = 0;
    for (int32_t i = 0; i < set->count; i++) {
        have += has_durably(v, &set->voters[i], high_watermark);
    }
    /* A leader resigns in the step that commits its own removal. */
    if ((quorum_role(quorum) == QUORUM_LEADER || was_leader) && 2 * have <= set->count) {
        report_violation(&run->status,
                         "server %d advanced the quorum high watermark to %lld, which is durable "
                         "on only %d of %d voters",
                         at + 1, (long long)high_watermark, have, set->count);
    }
}

static void check_sets(struct simulation *run, const struct quorum *quorum)
{
    struct voters *v = run->voters;
    const struct voter_history *history = &quorum->voter_history;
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
            same +=
                old != NULL && quorum_voter_key_matches(old, old->id, &set->voters[k].directory_id);
        }
        v->committed = history->voters[i]->offset;
        run->stats->voter_changes += set->count != before->count;
        if (set->count - same + before->count - same > 1) {
            report_violation(&run->status,
                             "the voter set committed at offset %lld differs from the previous set "
                             "by more than one voter",
                             (long long)v->committed);
        }
    }
}

static void check_one_change_at_a_time(struct simulation *run, const struct quorum *quorum)
{
    const struct voter_history *history = &quorum->voter_history;
    size_t count = history->voters_count;
    if (quorum->role == QUORUM_LEADER && count >= 2 &&
        history->voters[count - 1]->offset > quorum->leader.epoch_start_offset &&
        history->voters[count - 2]->offset >= MAX(quorum->high_watermark, 0)) {
        report_violation(
            &run->status,
            "server %d changed the voters before the change at offset %lld was committed",
            quorum->config.node_id, (long long)history->voters[count - 2]->offset);
    }
}

static void check_identity(struct simulation *run, const struct quorum *quorum)
{
    const struct quorum_voter *voter =
        quorum_set_find(quorum_voters(quorum), quorum->config.node_id);
    if (voter != NULL && !uuid_equal(&voter->directory_id, &quorum->config.directory_id) &&
        quorum_self_is_voter(quorum)) {
        report_violation(&run->status, "server %d acts as the voter whose disk it has lost",
                         voter->id);
    }
}

void voters_step(struct simulation *run)
{
    for (int i = 0; run->dynamic && i < run->server_count; i++) {
        note_disk(run->voters, &run->servers[i], i);
    }
    for (int i = 0; run->dynamic && i < run->server_count; i++) {
        struct quorum *quorum = quorum_of(&run->servers[i]);
        if (quorum != NULL) {
            check_high_watermark(run, quorum, i);
            check_sets(run, quorum);
            check_one_change_at_a_time(run, quorum);
            check_identity(run, quorum);
        }
    }
}

static void on_response(struct api_call *call)
{
    CONTAINER_OF(call, struct voters, call)->in_flight = false;
}

/* Stops waiting for the pending voter change, which may still take effect. */
static void cancel_request(struct voters *v)
{
    if (v->in_flight && v->target->broker != NULL && v->target->incarnation == v->incarnation) {
        quorum_cancel(v->target->broker->quorum, &v->call);
    }
    v->in_flight = false;
    arena_free(&v->arena);
}

static void submit(struct simulation *run, struct server *leader, int16_t key, void *request,
                   void *response)
{
    struct voters *v = run->voters;
    v->target = leader;
    v->incarnation = leader->incarnation;
    v->in_flight = true;
    v->call = (struct api_call){.api_key = key,
                                .version = key == WIRE_ADD_RAFT_VOTER,
                                .request = request,
                                .response = response,
                                .arena = &v->arena,
                                .done = on_response};
    run->stats->voter_requests++;
    quorum_submit(leader->broker->quorum, &v->call);
}

static void remove_voter(struct simulation *run, struct server *leader,
                         const struct quorum_voter *voter)
{
    struct voters *v = run->voters;
    wire_defaults(&wire_remove_raft_voter_request, &v->remove);
    v->remove.voter_id = voter->id;
    v->remove.voter_directory_id = voter->directory_id;
    v->remove.cluster_id = WIRE_STR_NULL;
    submit(run, leader, WIRE_REMOVE_RAFT_VOTER, &v->remove, &v->removed);
}

static void add_voter(struct simulation *run, struct server *leader, const struct server *server)
{
    struct voters *v = run->voters;
    wire_defaults(&wire_add_raft_voter_request, &v->add);
    v->add.voter_id = server->id;
    v->add.voter_directory_id = v->directories[server->id - 1];
    v->add.cluster_id = WIRE_STR_NULL;
    v->add.listeners.items = &v->listener;
    v->add.listeners.count = 1;
    v->listener.name = wire_str("CONTROLLER");
    v->listener.host = wire_str(server->host);
    v->listener.port = 9093;
    submit(run, leader, WIRE_ADD_RAFT_VOTER, &v->add, &v->added);
}

static const struct quorum_voter *find_wiped_voter(const struct simulation *run,
                                                   const struct quorum_voter_set *set)
{
    for (int32_t i = 0; i < set->count; i++) {
        if (!uuid_equal(&set->voters[i].directory_id,
                        &run->voters->directories[set->voters[i].id - 1])) {
            return &set->voters[i];
        }
    }
    return NULL;
}

/* Returns a random node that considers itself leader, possibly a stale one, or NULL. */
static struct server *some_leader(struct simulation *run)
{
    int first = (int)random_below(run, run->server_count);
    for (int i = 0; i < run->server_count; i++) {
        struct server *server = &run->servers[(first + i) % run->server_count];
        struct quorum *quorum = quorum_of(server);
        if (quorum != NULL && !server->stopping && quorum_role(quorum) == QUORUM_LEADER) {
            return server;
        }
    }
    return NULL;
}

static void next_change(void *ctx)
{
    struct simulation *run = ctx;
    struct server *leader = some_leader(run);
    struct server *server = &run->servers[random_below(run, run->server_count)];
    cancel_request(run->voters);
    if (run->recovering) {
        return;
    }
    int64_t gap_ms = random_chance(run, 25) ? OVERLAPPING_GAP_MS : CHANGE_GAP_MS;
    sim_at(run->sim, sim_now_us(run->sim) + 1000 * (1 + random_below(run, gap_ms)), next_change,
           run);
    if (leader == NULL) {
        return;
    }
    const struct quorum_voter_set *set = quorum_voters(quorum_of(leader));
    const struct quorum_voter *dead = find_wiped_voter(run, set);
    const struct quorum_voter *voter = quorum_set_find(set, server->id);
    if (dead != NULL) {
        remove_voter(run, leader, dead);
    } else if (voter != NULL) {
        remove_voter(run, leader, voter);
    } else if (quorum_of(server) != NULL) {
        add_voter(run, leader, server);
    }
}

/* Returns true if every voter has a quorum-state file. A voter without one cannot vote until a
 * leader has brought it up to date. */
static bool all_have_state(const struct simulation *run, const struct quorum_voter_set *set)
{
    int32_t proven = 0;
    for (int32_t i = 0; i < set->count; i++) {
        proven += sim_disk_exists(run->servers[set->voters[i].id - 1].node, QUORUM_STATE_PATH);
    }
    return proven == set->count;
}

/* Returns true if the server's disk can be wiped without endangering the quorum. Every node must
 * have stored the latest voter set, which must have at least three voters with intact disks. */
static bool can_wipe(const struct simulation *run, const struct server *server)
{
    const struct quorum_voter_set *last = NULL;
    for (int i = 0; i < run->server_count; i++) {
        const struct quorum *quorum = quorum_of(&run->servers[i]);
        const struct quorum_voters_entry *entry =
            quorum != NULL ? voter_history_at(&quorum->voter_history, INT64_MAX) : NULL;
        if (entry == NULL || entry->offset < 0 || entry->offset != run->voters->committed ||
            run->voters->durable[i] <= entry->offset ||
            (&run->servers[i] == server && quorum_role(quorum) == QUORUM_LEADER)) {
            return false;
        }
        last = &entry->set;
    }
    return last != NULL && last->count >= 3 && find_wiped_voter(run, last) == NULL &&
           all_have_state(run, last);
}

void voters_wipe(struct simulation *run)
{
    struct voters *v = run->voters;
    int at = (int)random_below(run, run->server_count);
    if (!can_wipe(run, &run->servers[at])) {
        return;
    }
    v->lost_directories[at] = v->directories[at];
    v->lost_durable[at] = v->durable[at];
    v->directories[at] = uuid_zero();
    v->durable[at] = 0;
    run->servers[at].formatted =
        true; /* The node restarts as an observer and needs no formatting. */
    count_fault(run, FAULT_WIPE);
    server_wipe(&run->servers[at]);
    metadata_damage_on_wipe(&run->servers[at]);
}

void voters_init(struct simulation *run)
{
    size_t used = 0;
    run->dynamic = run->quorum_only && random_chance(run, 50);
    if (!run->dynamic) {
        return;
    }
    run->voters = mem_zalloc(sizeof *run->voters);
    run->voters->committed = -1;
    int initial = random_chance(run, 30) ? 1 : 3;
    for (int i = 0; i < run->server_count; i++) {
        struct server *server = &run->servers[i];
        char text[UUID_TEXT_BYTES];
        struct uuid id = uuid_from_number((uint64_t)(1000 + i));
        server->initial = i < initial;
        server->formatted = !server->initial;
        if (server->initial) {
            used += (size_t)snprintf(run->initial + used, sizeof run->initial - used,
                                     "%s%d@10.0.0.%d:9093:%s", i > 0 ? "," : "", i + 1, i + 1,
                                     uuid_format(&id, text));
        }
    }
    sim_at(run->sim, 1000 * (1 + random_below(run, CHANGE_GAP_MS)), next_change, run);
}

void voters_on_server_exit(struct simulation *run, const struct server *server)
{
    if (run->dynamic && run->voters->target == server) {
        run->voters->in_flight = false;
    }
}

void voters_end(struct simulation *run)
{
    if (run->voters != NULL) {
        arena_free(&run->voters->arena);
        mem_free(run->voters);
    }
}
