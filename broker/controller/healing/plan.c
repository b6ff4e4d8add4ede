/* Plans on a worker, from a clone of the image. Each plan also counts the replicas of every broker
 * and looks for rack violations and missing replicas, so the loop never visits all partitions.
 *
 * A plan is due when the observations change or a goal has used up its moves, and otherwise at
 * growing intervals. Brokers are asked for the sizes of their replicas only if a goal needs a plan,
 * and a cluster without goals or metadata changes is not planned at all.
 *
 * Self-healing leaves offline partitions and an operator's reassignments alone, except that a drain
 * cancels a move to the drained broker. */
#include "broker/controller/brokers/cordons.h"
#include "broker/controller/healing/healing_internal.h"
#include "broker/controller/topics/capacity.h"
#include "broker/env/client_job.h"
#include "broker/metadata/held_topics.h"
#include "broker/metadata/replication_defaults.h"
#include "common/wire/messages/broker_heartbeat.h"

enum {
    INTERVAL_MIN_MS = 2000,
    INTERVAL_MAX_MS = 60000,
    GROWTH_WINDOW_MIN_S = 10,      /* A shorter window would mistake a burst for the rate. */
    SPACING_MS = 200,              /* The least time between two plans, */
    PARTITIONS_PER_SPACING_MS = 50 /* which grows with their cost. */
};

struct counted_broker {
    struct placement_broker input;
    const struct image_broker *registration; /* NULL if it is unregistered */
    const struct dir_usage *dirs;
    int32_t replica_count;
    int32_t lost_count;
    struct lost_dirs lost_dirs;
    bool takes_added_replicas; /* It is usable, and has the memory for another replica. */
    bool is_expected_back;  /* It is in maintenance, or has been down for less than the delay. */
    struct goal_plan *goal; /* its goal among those that are being planned together, or NULL */
    UT_hash_handle hh;
};

struct plan_job {
    struct client_job base;
    struct healing *healing; /* not for the worker */
    struct image *image;
    struct replica_sizes sizes;
    struct replica_sizes previous_sizes;
    struct replica_sizes balanced; /* a copy of healing.balanced, in `arena` */

    int64_t previous_age_s;
    struct arena arena; /* the brokers and the goals, with their moves */
    struct counted_broker *brokers;
    struct goal_plan *goals;
    int goal_count;
    struct goal_plan *previewed; /* One of `goals`, if the job only computes `preview`; or NULL. */
    struct preview preview;
    bool checks_racks;
    bool has_rack_violation;
    bool may_add_replicas;
    int32_t taker_count; /* the brokers with takes_added_replicas */
    bool has_missing_replica;
    bool has_waiting_leader;
    bool has_moves;      /* A move is running, or has been planned to run. */
    bool may_free_space; /* The end of such a move may let a deferred change start. */
    /* The rest exists only while the worker runs. */
    struct arena scratch;
    struct placement_cluster cluster;
    struct placement_partition *partitions;
    struct partition_origin {
        struct partition_id id;
        const struct image_partition *partition;
        struct placement_replica *replicas;
    } * origins;
    struct placement earlier[HEALING_TRIGGER_COUNT];
    int earlier_count;
};

static struct counted_broker *broker_of(struct plan_job *job, int32_t id)
{
    struct counted_broker *broker = HASH_GET(job->brokers, &id, sizeof id);
    if (broker == NULL) {
        broker = arena_alloc(&job->arena, sizeof *broker);
        broker->input.id = id;
        HASH_ADD(hh, job->brokers, input.id, sizeof id, broker);
    }
    return broker;
}

/* The replica of an undeleted topic has no directory until its broker has looked for the log. */
static bool is_lost(const struct counted_broker *broker, const struct uuid *directory)
{
    return broker->registration != NULL && !image_has_directory(broker->registration, directory) &&
           !held_directory_is_unconfirmed(directory);
}

static bool has_lost_dir(const struct lost_dirs *dirs, const struct uuid *id)
{
    return ARRAY_ANY(each, dirs->ids, dirs->count, uuid_equal(each, id));
}

static void count_lost_replica(struct counted_broker *broker, const struct uuid *directory)
{
    struct lost_dirs *dirs = &broker->lost_dirs;
    broker->lost_count++;
    if (dirs->count < LOST_DIRS_MAX && !has_lost_dir(dirs, directory)) {
        dirs->ids[dirs->count++] = *directory;
    }
}

static struct placement_replica load_replica(struct plan_job *job,
                                             const struct image_partition *partition, int32_t index)
{
    int32_t id = partition->replicas.ids[index];
    struct counted_broker *broker = broker_of(job, id);
    broker->replica_count++;
    if (is_lost(broker, &partition->directories[index])) {
        count_lost_replica(broker, &partition->directories[index]);
    }
    int dir = broker->input.dir_count - 1;
    while (dir >= 0 && !uuid_equal(&broker->dirs[dir].id, &partition->directories[index])) {
        dir--;
    }
    return (struct placement_replica){.broker = id,
                                      .dir = (int16_t)dir,
                                      .in_sync = ids_contain(partition->isr, id),
                                      .eligible = ids_contain(partition->elr, id),
                                      .adding = ids_contain(partition->adding, id),
                                      .removing = ids_contain(partition->removing, id)};
}

/* Returns the factor to which HEALING_GROW may raise the topic's, or 0. */
static int32_t find_default_factor(const struct plan_job *job, const struct image_topic *topic)
{
    struct replication_defaults defaults;
    return job->may_add_replicas && replication_defaults_find(job->image, topic, &defaults) &&
                   !restores_is_pending(job->image, &topic->id)
               ? MIN(defaults.replication_factor, STORED_MOVE_REPLICAS_MAX)
               : 0;
}

/* Selects the partition for HEALING_GROW if it lacks a replica that some broker could take. A
 * cluster that is simply small thus has no goal, rather than one that is blocked for ever. */
static void select_if_short(struct plan_job *job, struct placement_partition *partition,
                            int32_t factor)
{
    if (partition->replica_count >= factor) {
        return;
    }
    int32_t possible = job->taker_count;
    FOR_EACH(replica, partition->replicas, partition->replica_count) {
        possible += !broker_of(job, replica->broker)->takes_added_replicas;
    }
    partition->replication_factor = MIN(factor, possible);
    partition->selected = partition->replica_count < possible;
    job->has_missing_replica |= partition->selected;
}

static void load_topic(struct plan_job *job, const struct image_topic *topic)
{
    int first = job->cluster.partition_count;
    int32_t default_factor = find_default_factor(job, topic);
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct image_partition *partition = topic->partitions[i];
        if (partition == NULL) {
            continue;
        }
        int32_t count = partition->replicas.count;
        struct placement_replica *replicas =
            arena_array(&job->scratch, (size_t)count, sizeof *replicas);
        for (int32_t k = 0; k < count; k++) {
            replicas[k] = load_replica(job, partition, k);
        }
        int at = job->cluster.partition_count++;
        ASSERT((size_t)at < image_partition_count(job->image));
        job->origins[at] = (struct partition_origin){{topic->id, i}, partition, replicas};
        int64_t bytes = replica_sizes_find(&job->sizes, &topic->id, i);
        int64_t before = replica_sizes_find(&job->previous_sizes, &topic->id, i);
        /* A move from such a leader would copy nothing, and would keep others from starting. */
        bool is_waiting = bytes <= REPLICA_SIZE_WAITING_LEADER && partition->leader != NO_BROKER;
        /* Without a leader, the planner proposes no cancellation; see reassign() in moves.c. */
        bool needs_new_replica =
            partition->recovery == IMAGE_RECOVERING && is_reassigning(partition);
        job->has_waiting_leader |= is_waiting;
        job->partitions[at] = (struct placement_partition){
            .topic = first,
            .leader = needs_new_replica ? NO_BROKER : partition->leader,
            .cannot_be_copied = is_waiting,
            .size_bytes = bytes,
            .bytes_per_second =
                before < 0 || bytes < 0 ? 0 : (bytes - before) / job->previous_age_s,
            .replicas = replicas,
            .replica_count = count};
        select_if_short(job, &job->partitions[at], default_factor);
    }
}

static void load_cluster(struct plan_job *job)
{
    size_t count = image_partition_count(job->image);
    job->partitions = arena_array(&job->scratch, count, sizeof *job->partitions);
    job->origins = arena_array(&job->scratch, count, sizeof *job->origins);
    replica_sizes_sort(&job->sizes);
    replica_sizes_sort(&job->balanced);

    FOR_EACH_TOPIC(topic, job->image) {
        load_topic(job, topic);
    }
    replica_sizes_free(&job->previous_sizes);
    struct placement_broker *brokers =
        arena_array(&job->scratch, HASH_COUNT(job->brokers), sizeof *brokers);
    HASH_FOREACH(broker, job->brokers) {
        brokers[job->cluster.broker_count++] = broker->input;
    }
    job->cluster.brokers = brokers;
    job->cluster.partitions = job->partitions;
}

/* Sets the planner's inputs that depend on the goals. */
static void mark_partitions(struct plan_job *job, enum healing_trigger trigger)
{
    for (int i = 0; i < job->cluster.partition_count; i++) {
        const struct partition_origin *origin = &job->origins[i];
        /* While sizes change, every plan may find an improvement. This limit ends the work. */
        int32_t move_count =
            trigger_balances(trigger)
                ? replica_sizes_count(&job->balanced, &origin->id.topic_id, origin->id.index)
                : 0;
        bool is_at_limit = move_count >= origin->partition->replicas.count;
        job->partitions[i].pinned =
            is_at_limit || row_pins_partition(job->image, origin->id, trigger,
                                              job->previewed != NULL ? &job->preview.goal : NULL);
        for (int32_t k = 0; k < origin->partition->replicas.count; k++) {
            struct placement_replica *replica = &origin->replicas[k];
            replica->lost = false;
            if (trigger_vacates(trigger) && !replica->in_sync) {
                const struct counted_broker *broker = broker_of(job, replica->broker);
                replica->lost =
                    broker->goal != NULL && is_lost(broker, &origin->partition->directories[k]);
            }
        }
    }
}

static int32_t count_in_rack(struct plan_job *job, int32_t broker_id, struct image_ids replicas)
{
    const char *rack = broker_of(job, broker_id)->input.rack;
    int32_t count = 0;
    for (int32_t i = 0; i < replicas.count && rack != NULL; i++) {
        const char *other = broker_of(job, replicas.ids[i])->input.rack;
        count += other != NULL && strcmp(rack, other) == 0;
    }
    return count;
}

/* Returns true if the move would worsen the spread over racks only because a broker is restarting.
 */
static bool awaits_better_rack(struct plan_job *job, const struct planned_move *move,
                               struct image_ids staying)
{
    int32_t count = count_in_rack(job, move->destination, staying);
    if (count <= count_in_rack(job, move->source, staying)) {
        return false;
    }
    HASH_FOREACH(broker, job->brokers) {
        if (broker->is_expected_back && !ids_contain(staying, broker->input.id) &&
            count_in_rack(job, broker->input.id, staying) < count) {
            return true;
        }
    }
    return false;
}

/* Returns the candidate whose rack has the fewest of the `staying` replicas. */
static int32_t choose_destination(struct plan_job *job, struct image_ids candidates,
                                  struct image_ids staying)
{
    int32_t best = NO_BROKER;
    int32_t best_count = INT32_MAX;
    for (int32_t i = 0; i < candidates.count; i++) {
        int32_t count = count_in_rack(job, candidates.ids[i], staying);
        if (count < best_count) {
            best = candidates.ids[i];
            best_count = count;
        }
    }
    ASSERT(best != NO_BROKER);
    return best;
}

static struct goal_plan *owner_of(struct plan_job *job, int32_t broker_id, struct goal_plan *first)
{
    struct goal_plan *goal = broker_id >= 0 ? broker_of(job, broker_id)->goal : NULL;
    return goal != NULL ? goal : first;
}

static void add_obstacle(struct plan_job *job, struct goal_plan *goal, enum obstacle obstacle,
                         struct partition_id partition)
{
    blocked_add(&goal->blocked[obstacle], partition);
    if (goal == job->previewed) {
        preview_add_obstacle(&job->preview, job->image, partition, obstacle);
    }
}

static void add_move(struct plan_job *job, struct goal_plan *goal, struct planned_move *move,
                     bool is_deferred)
{
    goal->waiting_count++;
    goal->waiting_bytes =
        MIN(goal->waiting_bytes + countable_bytes(move->size_bytes), INT64_MAX / 4 / GOALS_MAX);
    goal->is_final = false;
    if (!is_deferred) {
        list_push(&goal->moves, &move->node);
    }
    if (goal == job->previewed) {
        preview_add_move(&job->preview, job->image, move);
    }
}

/* Splits a change into moves of one replica each. */
static void add_change(struct plan_job *job, const struct placement_change *change,
                       struct goal_plan *first)
{
    const struct partition_origin *origin = &job->origins[change->partition];
    struct image_ids wanted = {change->replicas, change->replica_count};
    struct image_ids current =
        ids_without(&job->arena, origin->partition->replicas, (struct image_ids){0});
    struct image_ids sources = ids_without(&job->scratch, current, wanted);
    ASSERT(wanted.count == current.count);
    if (wanted.count > STORED_MOVE_REPLICAS_MAX) {
        add_obstacle(job, first, OBSTACLE_TOO_MANY_REPLICAS, origin->id);
        return;
    }
    for (int32_t i = 0; i < sources.count; i++) {
        struct planned_move *move = arena_alloc(&job->arena, sizeof *move);
        move->partition = origin->id;
        move->size_bytes = job->partitions[change->partition].size_bytes;
        move->source = sources.ids[i];
        struct image_ids staying =
            ids_without(&job->scratch, current, (struct image_ids){&move->source, 1});
        move->destination =
            choose_destination(job, ids_without(&job->scratch, wanted, current), staying);
        if (first->id.trigger == HEALING_DRAIN && !change->restores_replica &&
            awaits_better_rack(job, move, staying)) {
            add_obstacle(job, owner_of(job, move->source, first), OBSTACLE_RACK_DOWN, origin->id);
            return;
        }
        /* An earlier move of this change may have gained a rack, which is worth more. */
        if (i > 0 && !trigger_vacates(first->id.trigger) &&
            count_in_rack(job, move->destination, staying) >
                count_in_rack(job, move->source, staying)) {
            return;
        }
        /* The last move also applies the planner's choice of the preferred leader. */
        bool is_last = i == sources.count - 1;
        int32_t *target = arena_dup(&job->arena, is_last ? wanted.ids : current.ids,
                                    (size_t)wanted.count * sizeof *target);
        if (!is_last) {
            target[ids_index_of(current, move->source)] = move->destination;
        }
        move->original = current;
        move->target = current = (struct image_ids){target, wanted.count};
        struct goal_plan *goal = owner_of(
            job, trigger_vacates(first->id.trigger) ? move->source : move->destination, first);
        if (!job->may_free_space) {
            /* The space is reserved for a reassignment that is stalled, or is not the goals' own.
             */
            add_obstacle(job, goal, (enum obstacle)PLACEMENT_CAUSE_NO_SPACE, origin->id);
            continue;
        }
        add_move(job, goal, move, change->deferred);
    }
}

/* Splits a change of HEALING_GROW into moves that add one replica each. */
static void add_growth(struct plan_job *job, const struct placement_change *change,
                       struct goal_plan *goal)
{
    const struct partition_origin *origin = &job->origins[change->partition];
    struct image_ids wanted = {change->replicas, change->replica_count};
    struct image_ids current = origin->partition->replicas;
    ASSERT(wanted.count > current.count && ids_contain_all(wanted, current));
    if (!job->may_free_space) {
        add_obstacle(job, goal, (enum obstacle)PLACEMENT_CAUSE_NO_SPACE, origin->id);
        return;
    }
    int32_t *ids = arena_array(&job->arena, (size_t)wanted.count, sizeof *ids);
    memcpy(ids, current.ids, (size_t)current.count * sizeof *ids);
    for (int32_t count = current.count; count < wanted.count; count++) {
        struct image_ids original = {ids, count};
        ids[count] =
            choose_destination(job, ids_without(&job->scratch, wanted, original), original);
        struct planned_move move = {.partition = origin->id,
                                    .original = original,
                                    .target = {ids, count + 1},
                                    .source = NO_BROKER,
                                    .destination = ids[count],
                                    .size_bytes = job->partitions[change->partition].size_bytes};
        add_move(job, goal, arena_dup(&job->arena, &move, sizeof move), change->deferred);
    }
}

/* Returns the cluster as HEALING_GROW sees it. A missing replica is as urgent as a lost one, so it
 * may take a disk above the threshold. Unlike a rebuild, it needs more memory than before. */
static struct placement_cluster view_for_growth(struct plan_job *job)
{
    struct placement_cluster cluster = job->cluster;
    struct placement_broker *brokers =
        arena_dup(&job->scratch, cluster.brokers, (size_t)cluster.broker_count * sizeof *brokers);
    FOR_EACH_MUTABLE(broker, brokers, cluster.broker_count) {
        broker->cordoned = !broker_of(job, broker->id)->takes_added_replicas;
    }
    cluster.brokers = brokers;
    cluster.threshold_percent = 0;
    return cluster;
}

static void add_cancellation(struct plan_job *job, struct goal_plan *goal,
                             const struct partition_origin *origin)
{
    const struct image_partition *partition = origin->partition;
    struct planned_move move = {
        .partition = origin->id,
        .original = ids_without(&job->arena, partition->replicas, partition->removing),
        .target = ids_without(&job->arena, partition->replicas, partition->adding),
        .source = goal->id.broker_id,
        .destination = NO_BROKER,
        .partition_epoch = partition->partition_epoch};
    ASSERT(ids_contain(partition->adding, move.source));
    add_move(job, goal, arena_dup(&job->arena, &move, sizeof move), false);
}

/* Records an obstacle that concerns a whole disk: the plan leaves its usage above the threshold, or
 * it has no space for the replicas that a fill would give it. Reassignments are no obstacle while
 * self-healing has moves of its own, because those need no operator. */
static void add_blocked_disk(struct plan_job *job, struct goal_plan *goal,
                             enum placement_cause cause)
{
    goal->blocked[cause].is_present |= cause != PLACEMENT_CAUSE_REASSIGNING || !job->has_moves;
    if (goal == job->previewed && goal->blocked[cause].is_present) {
        preview_add_obstacle(&job->preview, job->image, (struct partition_id){0},
                             (enum obstacle)cause);
    }
}

static void add_blocked(struct plan_job *job, const struct placement_blocked *blocked,
                        struct goal_plan *first)
{
    enum obstacle cause = (enum obstacle)blocked->cause;
    if (blocked->cause == PLACEMENT_CAUSE_OFFLINE && blocked->partition >= 0) {
        int64_t size = job->partitions[blocked->partition].size_bytes;
        cause = size == REPLICA_SIZE_WAITING_LEADER       ? OBSTACLE_WAITING_LEADER
                : size == REPLICA_SIZE_NO_REMOTE_METADATA ? OBSTACLE_REMOTE_METADATA
                                                          : cause;
    }
    struct goal_plan *owner = owner_of(job, blocked->broker, first);
    if (blocked->partition < 0) {
        add_blocked_disk(job, owner, blocked->cause);
        return;
    }
    /* Self-healing's own moves, running or planned, are no obstacle that an operator must remove.
     */
    const struct partition_origin *origin = &job->origins[blocked->partition];
    struct owned_move move;
    if (blocked->cause == PLACEMENT_CAUSE_REASSIGNING &&
        (!is_reassigning(origin->partition) ||
         owned_move_find(job->image, &origin->id.topic_id, origin->id.index, &move))) {
        return;
    }
    if (blocked->can_cancel && owner->id.trigger == HEALING_DRAIN) {
        add_cancellation(job, owner, origin);
        return;
    }
    add_obstacle(job, owner, cause, origin->id);
    /* The planner names one broker, but the partition may have to leave several. */
    for (int32_t i = 0; trigger_vacates(first->id.trigger) && i < origin->partition->replicas.count;
         i++) {
        const struct placement_replica *replica = &origin->replicas[i];
        struct goal_plan *goal = broker_of(job, replica->broker)->goal;
        if (goal != NULL && replica->broker != blocked->broker &&
            (replica->lost || goal->row.cause != CAUSE_DIRECTORY_FAILED)) {
            add_obstacle(job, goal, cause, origin->id);
        }
    }
}

/* Plans the goals with this trigger and action together, so that two new brokers get equal shares.
 */
static void plan_goals(struct plan_job *job, enum healing_trigger trigger, enum goal_action action)
{
    int32_t *ids = arena_array(&job->scratch, (size_t)job->goal_count, sizeof *ids);
    struct placement_goal input = {.kind = trigger_of(trigger)->placement,
                                   .brokers = ids,
                                   .earlier = job->earlier,
                                   .earlier_count = job->earlier_count};
    struct goal_plan *first = NULL;
    for (struct counted_broker *broker = job->brokers; broker != NULL; broker = broker->hh.next) {
        broker->goal = NULL;
    }
    for (struct goal_plan *goal = job->goals; goal < job->goals + job->goal_count; goal++) {
        if (goal->id.trigger != trigger || goal->action != action) {
            continue;
        }
        first = first != NULL ? first : goal;
        goal->is_final = !job->has_moves;
        if (goal->id.broker_id != NO_BROKER) {
            struct counted_broker *broker = broker_of(job, goal->id.broker_id);
            broker->goal = goal;
            if (trigger != HEALING_REBUILD || goal->row.cause == CAUSE_BROKER_DOWN) {
                ids[input.broker_count++] = goal->id.broker_id;
            }
        }
    }
    if (first == NULL) {
        return;
    }
    mark_partitions(job, trigger);
    bool grows = trigger == HEALING_GROW;
    struct placement_cluster cluster = grows ? view_for_growth(job) : job->cluster;
    struct placement plan = placement_plan(&cluster, input, &job->scratch);
    job->may_free_space = job->has_moves;
    for (int i = 0; i < plan.count; i++) {
        job->may_free_space |= !plan.changes[i].deferred;
    }
    for (int i = 0; i < plan.count; i++) {
        (grows ? add_growth : add_change)(job, &plan.changes[i], first);
    }
    for (int i = 0; i < plan.blocked_count; i++) {
        add_blocked(job, &plan.blocked[i], first);
    }
    if (first == job->previewed) {
        job->preview.response.preview.fewer_racks_count = plan.fewer_racks;
    }
    if (action == ACTION_MOVE) {
        job->earlier[job->earlier_count++] = plan;
        job->has_moves |= plan.count > 0;
    }
}

static void run_job(void *ctx)
{
    struct plan_job *job = ctx;
    load_cluster(job);
    if (job->checks_racks) {
        struct placement plan = placement_plan(
            &job->cluster, (struct placement_goal){.kind = PLACEMENT_RACKS}, &job->scratch);
        job->has_rack_violation = plan.count + plan.blocked_count > 0;
    }
    for (enum healing_trigger trigger = 0; trigger < HEALING_TRIGGER_COUNT; trigger++) {
        plan_goals(job, trigger, ACTION_MOVE);
        plan_goals(job, trigger, ACTION_PREVIEW);
    }
    arena_free(&job->scratch);
}

/* A broker can recover the replicas of disk A and then lose disk B, both between two plans. Returns
 * true in that case, in which the time that has passed for A must not shorten the delay for B. A
 * replica that is only marked as lost may be one of A's. */
static bool has_missed_recovery(const struct lost_dirs *before, const struct lost_dirs *now)
{
    const struct uuid unnamed = uuid_from_number(DIRECTORY_LOST);
    return before->count > 0 && now->count < LOST_DIRS_MAX && !has_lost_dir(now, &unnamed) &&
           !ARRAY_ANY(id, before->ids, before->count, has_lost_dir(now, id));
}

static void adopt_plan(void *ctx)
{
    struct plan_job *job = ctx;
    struct healing *healing = job->healing;
    ASSERT(healing->plan.job == job);
    for (struct healing_broker *broker = healing->brokers; broker != NULL;
         broker = broker->hh.next) {
        broker->replica_count = broker->lost_count = 0;
        if (HASH_GET(job->brokers, &broker->id, sizeof broker->id) == NULL) {
            broker->lost_dirs.count = 0;
        }
    }
    for (const struct counted_broker *from = job->brokers; from != NULL; from = from->hh.next) {
        struct healing_broker *broker = healing_broker_of(healing, from->input.id);
        broker->replica_count = from->replica_count;
        /* The recovery ends the old goal and causes another plan, which finds the new failure. */
        bool has_recovered = has_missed_recovery(&broker->lost_dirs, &from->lost_dirs);
        broker->lost_count = has_recovered ? 0 : from->lost_count;
        broker->lost_dirs = has_recovered ? (struct lost_dirs){0} : from->lost_dirs;
        broker->was_down_when_counted = !from->input.alive;
    }
    for (struct goal *goal = healing->goals; goal != NULL; goal = goal->hh.next) {
        goal->plan = NULL;
    }
    for (int i = 0; i < job->goal_count; i++) {
        struct goal *goal = goal_find(healing, job->goals[i].id);
        if (goal != NULL) {
            goal->plan = &job->goals[i];
        }
    }
    struct arena previous = healing->plan.arena;
    healing->plan.arena = job->arena;
    job->arena = previous;
    controller_discard_image(healing->controller, job->image);
    job->image = NULL;
    healing->plan.sizes = job->sizes;
    job->sizes = (struct replica_sizes){0};
    healing->has_rack_violation = job->has_rack_violation;
    healing->has_missing_replica = job->has_missing_replica;
    healing->plan.may_hide_rack_violation = job->checks_racks && job->has_waiting_leader;
    healing->plan.job = NULL;
    healing->plan.exists = true;
    healing->plan.finished_ms = env_now_ms(healing->controller->env);
    step_schedule(healing, 0);
}

static void adopt_preview(void *ctx)
{
    struct plan_job *job = ctx;
    struct healing *healing = job->healing;
    ASSERT(healing->preview.state == PREVIEW_PLANNING && healing->preview.job == job);
    job->preview.response.preview.move_count = job->previewed->waiting_count;
    job->preview.response.preview.move_bytes = job->previewed->waiting_bytes;
    healing->preview.result = job->preview;
    healing->preview.state = PREVIEW_READY;
    job->preview.arena = (struct arena){0};
    controller_discard_image(healing->controller, job->image);
    job->image = NULL;
}

static void release_job(void *ctx)
{
    struct plan_job *job = ctx;
    HASH_CLEAR(hh, job->brokers);
    image_free(job->image);
    replica_sizes_free(&job->sizes);
    replica_sizes_free(&job->previous_sizes);
    arena_free(&job->arena);
    arena_free(&job->preview.arena);
}

static void add_broker(struct plan_job *job, const struct image_broker *registration)
{
    const struct healing_broker *observed = healing_broker_of(job->healing, registration->id);
    const struct broker_usage *usage =
        disk_usage_of(&job->healing->controller->disk_usage, registration);
    struct counted_broker *broker = broker_of(job, registration->id);
    broker->registration = registration;
    broker->input.rack = registration->rack;
    broker->input.alive = !registration->fenced;
    broker->input.cordoned = !registration->fenced && !observed->is_usable;
    broker->input.evacuated = row_has_maintenance(job->image, registration->id);
    broker->is_expected_back =
        !observed->is_usable && !cordons_exclude_broker(job->image, registration) &&
        (broker->input.evacuated || observed->absent_ms < job->healing->config.rebuild_delay_ms);
    broker->takes_added_replicas =
        observed->is_usable && capacity_spare_replicas(job->healing->controller, registration, 1,
                                                       DEFAULT_REPLICATION_FACTOR) > 0;
    job->taker_count += broker->takes_added_replicas;
    job->checks_racks |= registration->rack != NULL;
    if (usage != NULL && usage->dir_count > 0) {
        size_t count = (size_t)usage->dir_count;
        struct placement_dir *dirs = arena_array(&job->arena, count, sizeof *dirs);
        for (size_t i = 0; i < count; i++) {
            const struct dir_usage *dir = &usage->dirs[i];
            dirs[i] =
                (struct placement_dir){dir->account, dir->is_cordoned, observed->is_relieving};
        }
        broker->dirs = arena_dup(&job->arena, usage->dirs, count * sizeof *usage->dirs);
        broker->input.dirs = dirs;
        broker->input.dir_count = usage->dir_count;
    }
}

static bool needs_plan(const struct healing *healing, const struct goal *goal)
{
    return healing->plan.exists && goal->action != ACTION_NONE &&
           (goal->row.moves_done == 0 ||
            healing->observed_ms - goal->last_move_ms >= trigger_of(goal->id.trigger)->settle_ms);
}

static struct plan_job *new_job(struct healing *healing, const struct client_job_ops *ops)
{
    struct plan_job *job = client_job_new(sizeof *job, ops);
    job->healing = healing;
    job->image = image_clone(healing->controller->image);
    const struct replica_sizes *balanced = &healing->balanced;
    if (balanced->count > 0) {
        job->balanced.count = balanced->count;
        job->balanced.items =
            arena_dup(&job->arena, balanced->items, balanced->count * sizeof *balanced->items);
    }
    job->previous_age_s =
        MAX((healing->observed_ms - healing->plan.finished_ms) / 1000, GROWTH_WINDOW_MIN_S);
    LIST_FOREACH(node, &healing->moves) {
        /* A stalled move may never end, so the other goals do not wait for it. */
        job->has_moves |= CONTAINER_OF(node, struct move, node)->stall == OBSTACLE_NONE;
    }
    job->cluster.threshold_percent = healing->config.disk_threshold_percent;
    job->may_add_replicas = healing->previous_node_id < 0;
    job->cluster.reserve_percent = DISK_START_PERCENT;
    FOR_EACH_BROKER(registration, job->image) {
        add_broker(job, registration);
    }
    job->goals = arena_array(&job->arena, HASH_COUNT(healing->goals) + 1, sizeof *job->goals);
    return job;
}

static struct goal_plan *add_goal(struct plan_job *job, struct goal_id id, struct goal_row row,
                                  enum goal_action action)
{
    struct goal_plan *plan = &job->goals[job->goal_count++];
    *plan = (struct goal_plan){.id = id, .row = row, .action = action};
    list_init(&plan->moves);
    return plan;
}

/* A request for a broker takes the place of that broker's other goals. */
static bool is_replaced_by_preview(const struct plan_job *job, struct goal_id id)
{
    return job->previewed != NULL && id.broker_id == job->preview.goal.broker_id &&
           (id.broker_id != NO_BROKER || id.trigger == job->preview.goal.trigger);
}

static void submit_job(struct healing *healing, struct plan_job *job)
{
    for (const struct goal *goal = healing->goals; goal != NULL; goal = goal->hh.next) {
        if (needs_plan(healing, goal) && !is_replaced_by_preview(job, goal->id)) {
            add_goal(job, goal->id, goal->row, goal->action);
        }
    }
    /* As a tenant of its own, a long plan delays no other background job. */
    struct scheduler_client *client =
        scheduler_client_new(healing->controller->env, "self-healing");
    client_job_submit(healing->controller->env, client, &job->base, NULL);
    scheduler_client_unref(client);
}

static void submit_plan(struct healing *healing, struct replica_sizes sizes)
{
    static const struct client_job_ops ops = {"planning", run_job, adopt_plan, release_job};
    struct plan_job *job = healing->plan.job = new_job(healing, &ops);
    job->sizes = sizes;
    job->previous_sizes = healing->plan.sizes;
    healing->plan.sizes = (struct replica_sizes){0};
    submit_job(healing, job);
}

static struct replica_sizes copy_sizes(const struct replica_sizes *from)
{
    struct replica_sizes copy = {.count = from->count, .capacity = from->count};
    if (from->count > 0) {
        copy.items = memcpy(mem_array(from->count, sizeof *from->items), from->items,
                            from->count * sizeof *from->items);
    }
    return copy;
}

/* Plans as if the previewed goal had been requested. The loop never acts on the result. */
static void submit_preview(struct healing *healing, const struct replica_sizes *sizes)
{
    static const struct client_job_ops ops = {"planning", run_job, adopt_preview, release_job};
    struct plan_job *job = healing->preview.job = new_job(healing, &ops);
    struct goal_id id = job->preview.goal = healing->preview.result.goal;
    job->sizes = copy_sizes(sizes);
    job->previous_sizes = copy_sizes(&healing->plan.sizes);
    job->previewed = add_goal(job, id, (struct goal_row){.status = GOAL_REQUESTED}, ACTION_MOVE);
    if (id.trigger == HEALING_REBUILD) {
        job->previewed->row.cause = healing_broker_of(healing, id.broker_id)->absence;
    } else if (id.broker_id != NO_BROKER) {
        struct counted_broker *broker = broker_of(job, id.broker_id);
        broker->input.cordoned = id.trigger == HEALING_DRAIN;
        broker->is_expected_back = false;
    }
    healing->preview.state = PREVIEW_PLANNING;
    submit_job(healing, job);
}

void plan_advance(struct healing *healing)
{
    const struct image *image = healing->controller->image;
    struct disk_usage *usage = &healing->controller->disk_usage;
    ASSERT(healing->records.count == 0);
    bool previews = healing->preview.state == PREVIEW_REQUESTED && healing->plan.exists;
    bool needs_sizes = previews || healing->plan.may_hide_rack_violation;
    for (const struct goal *goal = healing->goals; goal != NULL; goal = goal->hh.next) {
        needs_sizes |= needs_plan(healing, goal);
    }
    healing->plan.is_outdated |= healing->plan.fingerprint != healing->fingerprint;
    int64_t age_ms = healing->observed_ms - healing->plan.finished_ms;
    int64_t spacing_ms =
        SPACING_MS + (int64_t)image_partition_count(image) / PARTITIONS_PER_SPACING_MS;
    bool is_due = healing->plan.is_outdated
                      ? age_ms >= spacing_ms
                      : age_ms >= healing->plan.interval_ms + 10 * spacing_ms &&
                            (needs_sizes || healing->plan.offset != image_offset(image));
    if (healing->plan.job != NULL ||
        (healing->plan.exists && !is_due && !previews && !healing->plan.awaits_sizes)) {
        return;
    }
    if (needs_sizes && !healing->plan.awaits_sizes) {
        disk_usage_collect_sizes(usage);
    }
    struct replica_sizes sizes = {0};
    healing->plan.awaits_sizes = !disk_usage_take_sizes(usage, image, &sizes) && needs_sizes;
    if (healing->plan.awaits_sizes) {
        step_schedule(healing, SPACING_MS);
        return;
    }
    if (previews) {
        submit_preview(healing, &sizes);
    }
    healing->plan.interval_ms = healing->plan.is_outdated
                                    ? INTERVAL_MIN_MS
                                    : MIN(2 * healing->plan.interval_ms, INTERVAL_MAX_MS);
    healing->plan.is_outdated = false;
    healing->plan.fingerprint = healing->fingerprint;
    healing->plan.offset = image_offset(image);
    submit_plan(healing, sizes);
}

void plan_free(struct healing *healing)
{
    if (healing->plan.job != NULL) {
        client_job_cancel(&healing->plan.job->base);
    }
    if (healing->preview.state == PREVIEW_PLANNING) {
        client_job_cancel(&healing->preview.job->base);
    }
    arena_free(&healing->preview.result.arena);
    arena_free(&healing->plan.arena);
    replica_sizes_free(&healing->plan.sizes);
    replica_sizes_free(&healing->balanced);
}
