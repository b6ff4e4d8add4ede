/* After the last fault, and without the dead brokers and lost directories:
 *
 * - Every partition is fully replicated, and spread over the racks that can take a replica.
 * - A drained broker is empty, and a new one is not. No disk is above the threshold.
 * - No move, no row of a move and no throttle config is left, and no goal is still running.
 *
 * What is impossible, because a partition has no working leader or no broker can take a replica,
 * must be reported as blocked. */
#include <string.h>

#include "broker/log/repair/damage.h"
#include "broker/metadata/internal_topics.h"
#include "broker/metadata/owned_moves.h"
#include "broker/replica/replica_internal.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/describe_self_healing.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/workloads/healing.h"
#include "tests/support/image_visitors.h"

struct census {
    struct simulation *run;
    const struct image *image;
    const struct describe_self_healing_response *report;
    struct err_text *why;
    size_t stuck_moves; /* Of partitions without a working leader. */
    bool has_stuck_partition;
    int replica_counts[SERVERS_MAX];
};

bool healing_is_replica_lost(const struct simulation *run, const struct image_partition *partition,
                             int32_t index)
{
    const struct server *server = &run->servers[partition->replicas.ids[index] - 1];
    const struct image_broker *broker =
        image_broker(checker_committed_image(run->checker), server->id);
    return server_is_absent(server) ||
           (server->disk.has_lost_dir &&
            !image_has_directory(broker, &partition->directories[index]));
}

bool healing_has_lost_replica(const struct simulation *run, const struct image_partition *partition)
{
    for (int32_t i = 0; i < partition->replicas.count; i++) {
        if (healing_is_replica_lost(run, partition, i)) {
            return true;
        }
    }
    return false;
}

bool healing_is_broker_usable(const struct simulation *run, int32_t id)
{
    return !server_is_absent(&run->servers[id - 1]) &&
           !stored_table_has_drain(checker_committed_image(run->checker), id);
}

bool healing_owns_reassignment(const struct image *image, const struct uuid *topic_id,
                               int32_t partition)
{
    struct owned_move move;
    return owned_move_find(image, topic_id, partition, &move) &&
           owned_move_is_running(&move, image_partition_of(image, topic_id, partition));
}

int healing_count_racks(const struct simulation *run, struct image_ids brokers)
{
    unsigned racks = 0;
    for (int32_t i = 0; run->racks > 0 && i < brokers.count; i++) {
        racks |= 1U << (brokers.ids[i] % run->racks);
    }
    return __builtin_popcount(racks);
}

int healing_disk_percent(const struct server *server)
{
    int64_t capacity_bytes = server->disk.capacity_bytes;
    return capacity_bytes > 0 ? (int)(100 * sim_disk_used(server->node) / capacity_bytes) : 0;
}

/* Returns an enum healing_goal_state, or -1 if the goal is not listed. */
static int goal_state(const struct census *census, enum healing_trigger trigger, int32_t broker_id)
{
    for (int32_t i = 0; i < census->report->goals.count; i++) {
        const struct describe_self_healing_response_goal *goal = &census->report->goals.items[i];
        if (goal->trigger == (int)trigger && goal->broker_id == broker_id) {
            return goal->state;
        }
    }
    return -1;
}

static bool is_enabled(const struct census *census, enum healing_trigger trigger)
{
    return census->run->healing->modes[trigger] != HEALING_MODE_OFF &&
           census->report->state == HEALING_ACTIVE;
}

static bool has_room(const struct simulation *run, int32_t id)
{
    return healing_is_broker_usable(run, id) && run->servers[id - 1].disk.capacity_bytes == 0;
}

/* Returns the most racks that the partition can have after its replica at `index` has moved, or -1
 * if no broker is known to have space for it. */
static int racks_after_move(const struct simulation *run, const struct image_partition *partition,
                            int32_t index)
{
    int32_t ids[SERVERS_MAX];
    int most = -1;
    memcpy(ids, partition->replicas.ids, (size_t)partition->replicas.count * sizeof *ids);
    for (int32_t id = 1; id <= run->broker_count; id++) {
        ids[index] = id;
        int racks = healing_count_racks(run, (struct image_ids){ids, partition->replicas.count});
        if (has_room(run, id) && !ids_contain(partition->replicas, id) && racks > most) {
            most = racks;
        }
    }
    return most;
}

static bool has_working_leader(const struct simulation *run, const char *topic,
                               const struct image_partition *partition)
{
    const struct replica *leader = partition->leader < 0
                                       ? NULL
                                       : server_find_replica(&run->servers[partition->leader - 1],
                                                             topic, partition->partition);
    return leader != NULL && leader->role == REPLICA_LEADER && log_damage_count(leader->log) == 0;
}

/* A new replica of a tiered partition needs the metadata of the remote segments too. */
static bool lacks_remote_metadata(const struct census *census, const char *topic)
{
    const struct image_topic *metadata =
        image_topic_by_name(census->image, REMOTE_LOG_METADATA_TOPIC);
    bool is_offline = false;
    for (int32_t i = 0; metadata != NULL && i < metadata->partition_count; i++) {
        is_offline |= !has_working_leader(census->run, metadata->name, metadata->partitions[i]);
    }
    return is_offline && image_config_value(census->image, IMAGE_RESOURCE_TOPIC, topic,
                                            "remote.storage.enable") != NULL;
}

/* Returns what is wrong with a replica, or NULL. */
static const char *check_replica(const struct census *census,
                                 const struct image_partition *partition, int32_t index,
                                 bool is_stuck)
{
    const struct simulation *run = census->run;
    int32_t id = partition->replicas.ids[index];
    int racks = is_stuck ? -1 : racks_after_move(run, partition, index);
    bool is_lost = healing_is_replica_lost(run, partition, index);
    if (is_lost || stored_table_has_drain(census->image, id)) {
        if (racks >= 0 &&
            (server_is_absent(&run->servers[id - 1]) || census->report->state == HEALING_ACTIVE)) {
            return is_lost ? "is not rebuilt" : "is not drained";
        }
        bool is_reported = goal_state(census, HEALING_REBUILD, id) == HEALING_GOAL_BLOCKED ||
                           goal_state(census, HEALING_DRAIN, id) == HEALING_GOAL_BLOCKED;
        return exempt(EXEMPT_BLOCKED_GOAL, is_reported)
                   ? NULL
                   : "cannot move, and its goal is not reported as blocked";
    }
    if (!is_stuck && !ids_contain(partition->isr, id)) {
        return "is not in sync";
    }
    if (is_enabled(census, HEALING_RACK) && racks > healing_count_racks(run, partition->replicas)) {
        return "could move to another rack";
    }
    return NULL;
}

static bool check_topic(void *ctx, const struct image_topic *topic)
{
    struct census *census = ctx;
    for (int32_t p = 0; p < topic->partition_count; p++) {
        const struct image_partition *partition = topic->partitions[p];
        bool is_stuck = !has_working_leader(census->run, topic->name, partition) ||
                        lacks_remote_metadata(census, topic->name);
        census->has_stuck_partition |= exempt(EXEMPT_STUCK_PARTITION, is_stuck);
        census->stuck_moves += is_stuck && healing_owns_reassignment(census->image, &topic->id, p);
        for (int32_t i = 0; i < partition->replicas.count; i++) {
            const char *problem = check_replica(census, partition, i, is_stuck);
            census->replica_counts[partition->replicas.ids[i] - 1]++;
            if (problem == NULL && !is_stuck &&
                ids_contain(partition->removing, partition->replicas.ids[i])) {
                problem = "is still being removed";
            }
            if (problem != NULL) {
                err_set(census->why, "replica %d of %s-%d %s (replicas %s, ISR %s, adding %s)",
                        partition->replicas.ids[i], topic->name, p, problem,
                        ids_text(partition->replicas).text, ids_text(partition->isr).text,
                        ids_text(partition->adding).text);
                return false;
            }
        }
    }
    return true;
}

/* No workload sets a throttle. */
static bool check_configs(void *ctx, const struct image_configs *configs)
{
    struct census *census = ctx;
    for (int32_t i = 0; i < configs->count; i++) {
        if (strstr(configs->items[i].key, ".throttled.") != NULL) {
            err_set(census->why, "'%s' still has %s", configs->name, configs->items[i].key);
        }
    }
    return true;
}

static void check_brokers(const struct census *census)
{
    const struct simulation *run = census->run;
    int failed_count = 0;
    int most_replicas = 0;
    for (int i = 0; i < run->broker_count; i++) {
        most_replicas =
            census->replica_counts[i] > most_replicas ? census->replica_counts[i] : most_replicas;
    }
    for (int32_t id = 1; id <= run->broker_count; id++) {
        const struct server *server = &run->servers[id - 1];
        bool is_empty = census->replica_counts[id - 1] == 0;
        bool is_drained = stored_table_has_drain(census->image, id);
        failed_count += server_is_absent(server) && !is_empty;
        if ((is_drained && is_empty) !=
            (goal_state(census, HEALING_DRAIN, id) == HEALING_GOAL_DONE)) {
            err_set(census->why, "the state of the drain of broker %d is wrong", id);
        }
        /* In a smaller cluster, an even share may be no replica. */
        if (is_empty && has_room(run, id) && is_enabled(census, HEALING_FILL) &&
            id == run->healing->unfilled_id &&
            !exempt(EXEMPT_EMPTY_NEW_BROKER,
                    most_replicas <= run->broker_count || census->has_stuck_partition)) {
            err_set(census->why, "the new broker %d is not filled", id);
        }
        if (healing_disk_percent(server) > DISK_THRESHOLD_PERCENT && !is_empty &&
            healing_is_broker_usable(run, id) && is_enabled(census, HEALING_DISK) &&
            !exempt(EXEMPT_BLOCKED_GOAL,
                    goal_state(census, HEALING_DISK, -1) == HEALING_GOAL_BLOCKED ||
                        goal_state(census, HEALING_DISK, -1) == HEALING_GOAL_WAITING)) {
            err_set(census->why, "the disk of broker %d is %d %% full", id,
                    healing_disk_percent(server));
        }
    }
    enum healing_state expected =
        failed_count > run->healing->max_failed ? HEALING_HALTED : HEALING_ACTIVE;
    if (census->report->state != (int)expected) {
        err_set(census->why, "self-healing is %s with %d failed broker(s)",
                healing_state_name(census->report->state), failed_count);
    }
}

static void check_leftovers(struct census *census)
{
    if (stored_table_count(census->image, STORED_MOVES) != census->stuck_moves) {
        err_set(census->why, "the row of a move is left over");
    }
    image_each_configs(census->image, check_configs, census);
    for (int32_t i = 0; i < census->report->goals.count; i++) {
        const struct describe_self_healing_response_goal *goal = &census->report->goals.items[i];
        bool is_explained = goal->state == HEALING_GOAL_BLOCKED && goal->blocked.count > 0;
        is_explained |= goal->trigger == HEALING_DISK && goal->state == HEALING_GOAL_WAITING &&
                        !census->run->healing->awaits_disk_relief;
        if (goal->state != HEALING_GOAL_DONE && !exempt(EXEMPT_BLOCKED_GOAL, is_explained)) {
            err_set(census->why, "the goal %s of broker %d is still %s",
                    healing_trigger_name(goal->trigger), goal->broker_id,
                    healing_goal_state_name(goal->state));
        }
    }
}

bool healing_has_converged(struct simulation *run,
                           const struct describe_self_healing_response *report,
                           struct err_text *why)
{
    struct census census = {
        .run = run, .image = checker_committed_image(run->checker), .report = report, .why = why};
    why->text[0] = '\0';
    for (int i = 0; i < run->broker_count; i++) {
        const struct server *server = &run->servers[i];
        const struct image_broker *broker = image_broker(census.image, server->id);
        bool is_unfenced = broker != NULL && !broker->fenced;
        if (server == run->healing->spare ||
            (server_is_absent(server) ? is_unfenced : !is_unfenced || !server->ready)) {
            err_set(why, "broker %d has yet to join or to leave", server->id);
            return false;
        }
    }
    image_each_topic(census.image, check_topic, &census);
    if (why->text[0] == '\0') {
        check_leftovers(&census);
        check_brokers(&census);
    }
    return why->text[0] == '\0';
}
