/* Detects broken replication links, which the controller's sessions do not reveal, without waiting
 * for replica.lag.time.max.ms or replica.socket.timeout.ms.
 *
 * Happy path: Fetch requests and responses keep two brokers in contact. Whenever they pause, the
 * follower sends a probe: a Fetch without partitions, on a connection of its own. A follower that
 * is slow, throttled, syncing or receiving a large response is therefore never silent.
 *
 * Failure modes:
 * - A probe is answered while a Fetch is overdue: the fetcher replaces its half-open connection.
 * - A follower is silent for replica.contact.timeout.ms: the leader removes it from each ISR that
 *   keeps min.insync.replicas members. For the other partitions it asks the controller to move
 *   leadership.
 * - A leader does not respond: the follower says so in its heartbeats, and keeps probing. The
 *   controller decides on moves with these reports (broker/controller/brokers/reachability.c).
 * - A link fails repeatedly: the follower rejoins an ISR that does not need it only after
 *   replica.lag.time.max.ms without a failure.
 * - This broker stalls: silence is counted in timer ticks, so the stall does not count.
 *
 * Private tags mark a probe and its response. Nothing here applies to a broker that sends neither,
 * such as Apache Kafka. */
#include "broker/replica/partition/peer_contact.h"

#include "broker/replica/follower/fetcher.h"
#include "broker/replica/leader/follower_tracking.h"
#include "broker/replica/leader/isr.h"
#include "broker/replica/replica_internal.h"
#include "common/wire/messages/fetch.h"

enum {
    TICK_MS = 250,
    QUIET_MS = 750, /* Longer than an idle Fetch takes by default. */
    PROBE_SPACING_MS = 500,
    /* Keeps the connection open, and informs a leader that did not know or allow this broker. */
    PROBE_REFRESH_MS = 60000,
    PROBE_TIMEOUT_MS = 750,
    PROBE_VERSION = 15,
    /* A follower gives up this much sooner than the leader, so that its report is in time. */
    REPORT_LEAD_MS = 500,
    /* The controller refuses a move until the reports have arrived, so the first retries are
     * quick. */
    MOVE_RETRY_MS = 500,
    QUICK_MOVE_RETRIES_MS = 3000,
    SLOW_MOVE_RETRY_MS = 2500,
    /* A link is unstable if it fails again within this many times replica.lag.time.max.ms. */
    UNSTABLE_LAG_TIMES = 10
};

/* The link over which this broker fetches from a peer. */
struct outbound_link {
    bool is_used;
    bool accepts_probes;
    bool is_lost;
    /* The broker epochs of both sides at the last answered probe. A new process on either side has
     * to be probed again. */
    int64_t peer_epoch;
    int64_t own_epoch;
    int64_t responded_ms; /* When a whole response last arrived. */
    int64_t heard_ms;     /* The same, counting parts of a response. */
    int64_t silent_ms;
    bool is_probing;
    bool probe_succeeded;
    int64_t probe_sent_ms;
    struct fetch_request probe;
    struct rpc_call call;
};

/* The link over which a peer fetches from this broker. */
struct inbound_link {
    int64_t prober_epoch; /* The peer's broker epoch in its last probe. */
    int32_t timeout_ms;   /* The longer timeout of the two brokers, or 0 before the first probe. */
    int64_t silent_ms;
    bool is_lost;
    bool was_lost;
    int64_t lost_ms; /* The last time at which the link was down, if `was_lost`. */
    bool is_unstable;
};

struct peer {
    int32_t id;
    struct replica_manager *manager;
    struct outbound_link out;
    struct inbound_link in;
    int32_t tick_ms; /* What the next tick adds to the silence; see peer_contact_note_removal(). */
    UT_hash_handle hh;
};

static void on_tick(struct env_timer *timer);

static int32_t contact_timeout_ms(const struct replica_manager *manager)
{
    return manager->config.replication.contact_timeout_ms;
}

static struct peer *find_peer(const struct replica_manager *manager, int32_t id)
{
    return HASH_GET(manager->contacts.by_id, &id, sizeof id);
}

/* Returns NULL if detection is off, or if `id` is not another registered broker. */
static struct peer *find_or_add_peer(struct replica_manager *manager, int32_t id)
{
    struct peer *peer = find_peer(manager, id);
    if (peer != NULL || contact_timeout_ms(manager) == 0 || manager->closed != NULL ||
        id == manager->config.broker_id || replicas_broker(manager, id) == NULL) {
        return peer;
    }
    peer = mem_zalloc(sizeof *peer);
    peer->id = id;
    peer->tick_ms = TICK_MS;
    peer->manager = manager;
    peer->out.peer_epoch = EPOCH_UNSEEN;
    peer->out.probe_sent_ms = INT64_MIN / 2;
    HASH_ADD(hh, manager->contacts.by_id, id, sizeof peer->id, peer);
    if (!env_timer_armed(&manager->contacts.timer)) {
        manager->contacts.timer.fire = on_tick;
        env_timer_after(manager->env, &manager->contacts.timer, TICK_MS);
    }
    return peer;
}

static void remove_peer(struct replica_manager *manager, struct peer *peer)
{
    if (peer->out.is_probing) {
        rpc_cancel(&peer->out.call);
    }
    HASH_DEL(manager->contacts.by_id, peer);
    mem_free(peer);
}

static void set_outbound_lost(struct peer *peer, bool is_lost)
{
    const struct replicas_config *config = &peer->manager->config;
    peer->out.is_lost = is_lost;
    if (config->reachability_changed != NULL) {
        config->reachability_changed(config->ctx);
    }
}

static void note_heard(struct peer *peer, int64_t heard_ms)
{
    if (peer->out.is_lost) {
        env_info(peer->manager->env, "broker %d is reachable again", peer->id);
        set_outbound_lost(peer, false);
    }
    peer->out.heard_ms = heard_ms;
    peer->out.silent_ms = 0;
}

static void on_probe_response(struct rpc_call *call, const struct client_result *result)
{
    struct peer *peer = CONTAINER_OF(call, struct peer, out.call);
    struct outbound_link *out = &peer->out;
    const struct fetch_response *response = result->response;
    const struct image_broker *broker = replicas_broker(peer->manager, peer->id);
    ASSERT(out->is_probing);
    out->is_probing = false;
    out->probe_succeeded = result->error == ERR_NONE;
    if (!out->probe_succeeded || broker == NULL) {
        return;
    }
    out->responded_ms = env_now_ms(peer->manager->env);
    note_heard(peer, out->responded_ms);
    /* A probe that the ACLs deny gets the same response as from Kafka. The leader would take the
     * end of the probes for silence, once it allows them again. */
    out->accepts_probes =
        response->accepts_probes || (out->accepts_probes && out->peer_epoch == broker->epoch);
    out->peer_epoch = broker->epoch;
    out->own_epoch = out->probe.replica_state.replica_epoch;
    if (out->accepts_probes) {
        fetchers_restart_overdue(peer->manager, peer->id, out->probe_sent_ms);
    }
}

static void send_probe(struct peer *peer)
{
    struct replica_manager *manager = peer->manager;
    struct outbound_link *out = &peer->out;
    wire_defaults(&wire_fetch_request, &out->probe);
    out->probe.replica_state.replica_id = manager->config.broker_id;
    out->probe.replica_state.replica_epoch = replicas_broker_epoch(manager);
    out->probe.contact_timeout_ms = contact_timeout_ms(manager);
    out->is_probing = true;
    out->probe_sent_ms = env_now_ms(manager->env);
    /* The probe's own connection may be half-open, so it is replaced early. A new connection gets
     * longer, because its handshakes take several round trips. */
    out->call = (struct rpc_call){.broker_id = peer->id,
                                  .channel = RPC_CHANNEL_PROBE,
                                  .api_key = WIRE_FETCH,
                                  .min_version = PROBE_VERSION,
                                  .max_version = PROBE_VERSION,
                                  .request = &out->probe,
                                  .timeout_ms = out->probe_succeeded ? PROBE_TIMEOUT_MS
                                                                     : contact_timeout_ms(manager),
                                  .done = on_probe_response};
    rpc_send(manager->config.rpc, &out->call);
}

static bool is_probe_due(const struct peer *peer, const struct image_broker *broker,
                         bool is_overdue)
{
    const struct outbound_link *out = &peer->out;
    int64_t now_ms = env_now_ms(peer->manager->env);
    int64_t spacing_ms = broker->fenced ? contact_timeout_ms(peer->manager) / 2 : PROBE_SPACING_MS;
    if (out->is_probing || now_ms - out->probe_sent_ms < spacing_ms) {
        return false;
    }
    if (now_ms - out->probe_sent_ms >= PROBE_REFRESH_MS) {
        return true;
    }
    return out->peer_epoch != broker->epoch ||
           out->own_epoch != replicas_broker_epoch(peer->manager) ||
           (out->accepts_probes && (is_overdue || now_ms - out->responded_ms >= QUIET_MS));
}

static void check_outbound(struct peer *peer, const struct image_broker *broker)
{
    struct outbound_link *out = &peer->out;
    struct fetch_activity activity = fetchers_activity(peer->manager, peer->id);
    /* Part of a response shows that the link works, but does not replace a probe: the leader gets
     * no request until the response is complete. */
    out->responded_ms = MAX(out->responded_ms, activity.responded_ms);
    int64_t heard_ms = MAX(activity.progress_ms, out->responded_ms);
    if (heard_ms > out->heard_ms) {
        note_heard(peer, heard_ms);
    }
    out->silent_ms = broker->fenced || !out->accepts_probes ? 0 : out->silent_ms + peer->tick_ms;
    if (!out->is_lost && out->silent_ms > contact_timeout_ms(peer->manager) - REPORT_LEAD_MS) {
        set_outbound_lost(peer, true);
        env_warn(peer->manager->env,
                 "broker %d has been unreachable for %lld ms, although it is not fenced; if it "
                 "is running, check the network and the firewall rules from this broker to its "
                 "inter-broker listener",
                 peer->id, (long long)(env_now_ms(peer->manager->env) - out->heard_ms));
    }
    if (is_probe_due(peer, broker, activity.is_overdue)) {
        send_probe(peer);
    }
}

static void check_inbound(struct peer *peer, const struct image_broker *broker)
{
    struct replica_manager *manager = peer->manager;
    struct inbound_link *in = &peer->in;
    int64_t now_ms = env_now_ms(manager->env);
    int64_t lag_ms = manager->config.replication.lag_time_max_ms;
    bool must_probe = in->timeout_ms > 0 && in->prober_epoch == broker->epoch && !broker->fenced;
    in->silent_ms = must_probe ? in->silent_ms + peer->tick_ms : 0;
    bool is_lost = in->silent_ms > in->timeout_ms;
    if (is_lost && !in->is_lost) {
        in->is_unstable = in->was_lost && (now_ms - in->lost_ms) / UNSTABLE_LAG_TIMES < lag_ms;
        manager->contacts.last_lost_ms = now_ms;
        manager->contacts.next_move_ms = now_ms;
        env_warn(
            manager->env,
            "broker %d has sent no request for replica.contact.timeout.ms (%d ms), although "
            "it is not fenced; if it is running, check the network and the firewall rules from "
            "that broker to this broker's inter-broker listener%s",
            peer->id, in->timeout_ms,
            in->is_unstable ? ". The link has failed before, so it must work for "
                              "replica.lag.time.max.ms before that broker rejoins the ISR"
                            : "");
    }
    in->is_lost = is_lost;
    if (is_lost) {
        in->was_lost = true;
        in->lost_ms = now_ms;
        manager->contacts.must_review = true;
    } else if (now_ms - in->lost_ms >= lag_ms) {
        in->is_unstable = false;
    }
}

/* Returns true if the follower is unreachable for this partition. */
static bool update_follower(struct replica *replica, struct follower *follower)
{
    const struct peer *peer = find_peer(replica->manager, follower->id);
    bool is_in_sync = isr_maximal_has(replica, follower->id);
    bool is_needed = is_in_sync || replica->isr.count < replica_min_isr(replica);
    bool is_unreachable =
        peer != NULL && (peer->in.is_lost || (peer->in.is_unstable && !is_needed));
    if (is_unreachable && follower->fault == FOLLOWER_NO_FAULT) {
        follower->fault = FOLLOWER_UNREACHABLE;
        /* The high watermark may have waited for a follower that was about to join the ISR. */
        env_post(replica->manager->env, &replica->advance_post);
    } else if (!is_unreachable && follower->fault == FOLLOWER_UNREACHABLE) {
        follower->fault = FOLLOWER_NO_FAULT;
        if (!is_in_sync) {
            follower_forget_progress(follower);
        }
    }
    return is_unreachable;
}

/* Returns true if writes wait for unreachable followers that the ISR cannot spare. */
static bool needs_another_leader(const struct replica *replica)
{
    int32_t reachable = replica->isr.count;
    FOR_EACH_ITEM(follower, replica->followers) {
        reachable -= follower->fault == FOLLOWER_UNREACHABLE && isr_has(replica, follower->id);
    }
    return reachable < replica_min_isr(replica) && replica->isr.count >= replica_min_isr(replica);
}

static void review_partition(struct replica *replica)
{
    struct peer_contacts *contacts = &replica->manager->contacts;
    bool is_affected = false;
    for (int32_t i = 0; i < replica_follower_count(replica); i++) {
        is_affected = update_follower(replica, &replica->followers.items[i]) || is_affected;
    }
    if (!is_affected) {
        return;
    }
    contacts->must_review = true;
    isr_maybe_shrink(replica, &contacts->shrinks_logged);
    if (contacts->may_move && replica->isr.change == ISR_STEADY && needs_another_leader(replica)) {
        isr_propose_unchanged(replica, ISR_MOVING_LEADER);
    }
}

static void end_review(struct replica_manager *manager)
{
    struct peer_contacts *contacts = &manager->contacts;
    int64_t now_ms = env_now_ms(manager->env);
    if (contacts->may_move) {
        bool is_recent = now_ms - contacts->last_lost_ms < QUICK_MOVE_RETRIES_MS;
        contacts->next_move_ms = now_ms + (is_recent ? MOVE_RETRY_MS : SLOW_MOVE_RETRY_MS);
    }
}

static void on_tick(struct env_timer *timer)
{
    struct replica_manager *manager = CONTAINER_OF(timer, struct replica_manager, contacts.timer);
    HASH_FOREACH(peer, manager->contacts.by_id) {
        const struct image_broker *broker = replicas_broker(manager, peer->id);
        if (broker == NULL) {
            remove_peer(manager, peer);
            continue;
        }
        if (peer->out.is_used) {
            check_outbound(peer, broker);
        }
        check_inbound(peer, broker);
        peer->tick_ms = TICK_MS;
    }
    if (manager->contacts.must_review && manager->contacts.review.manager == NULL) {
        manager->contacts.must_review = false;
        manager->contacts.may_move = env_now_ms(manager->env) >= manager->contacts.next_move_ms;
        manager->contacts.shrinks_logged = 0;
        replica_scan_start(&manager->contacts.review, manager, review_partition, end_review);
    }
    if (manager->contacts.by_id != NULL) {
        env_timer_after(manager->env, timer, TICK_MS);
    }
}

void peer_contact_keep(struct replica_manager *manager, int32_t id)
{
    struct peer *peer = find_or_add_peer(manager, id);
    if (peer != NULL && !peer->out.is_used) {
        peer->out.is_used = true;
        send_probe(peer); /* Neither side detects a failure until one probe has arrived. */
    }
}

void peer_contact_note_removal(struct replica_manager *manager, int32_t id)
{
    struct peer *peer = find_peer(manager, id);
    if (peer != NULL) {
        peer->tick_ms = 0;
    }
}

void replicas_note_contact(struct replica_manager *manager, int32_t broker_id, int64_t broker_epoch,
                           int32_t probe_timeout_ms)
{
    struct peer *peer = find_or_add_peer(manager, broker_id);
    if (peer == NULL) {
        return;
    }
    peer->in.silent_ms = 0;
    if (probe_timeout_ms > 0) {
        int32_t own_ms = contact_timeout_ms(manager);
        peer->in.prober_epoch = broker_epoch;
        peer->in.timeout_ms = MAX(probe_timeout_ms, own_ms);
    }
}

void replicas_each_link(const struct replica_manager *manager,
                        void (*each)(void *ctx, const struct replication_link *link), void *ctx)
{
    for (const struct peer *peer = manager->contacts.by_id; peer != NULL; peer = peer->hh.next) {
        struct replication_link link = {.broker_id = peer->id,
                                        .is_outbound_lost = peer->out.is_lost,
                                        .is_inbound_lost = peer->in.is_lost};
        each(ctx, &link);
    }
}

void peer_contacts_stop(struct replica_manager *manager)
{
    env_timer_cancel(manager->env, &manager->contacts.timer);
    replica_scan_cancel(&manager->contacts.review);
    HASH_FOREACH(peer, manager->contacts.by_id) {
        remove_peer(manager, peer);
    }
}
