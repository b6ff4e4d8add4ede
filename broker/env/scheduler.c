/* Start-time fair queuing (Goyal, Vin and Cheng, 1996) on two levels: tenants, and their clients.
 * Each has a virtual time, which advances by the duration of its turns. The lowest goes first.
 *
 * A round is the turns between two polls for I/O. While nobody waits and the round has time left, a
 * request starts in the callback that delivers it, and no queue is touched. */
#include "broker/env/scheduler.h"

#include "broker/env/client_job.h"
#include "broker/env/offload.h"
#include "broker/env/scheduler_internal.h"

enum {
    /* Longer rounds let more requests share a write and a sync. They apply once a single tenant has
     * had every turn for SHARED_MS. */
    UNSHARED_ROUND_US = 5000,
    SHARED_MS = 10000,
    RIVALS_MS = 2000,
    /* An idle client saves up this much time. Turns are measured in elapsed time, so a light client
     * would otherwise lose its place whenever the kernel preempts one of its turns. */
    CREDIT_US = 10000,
    SOCKET_BYTES_PER_US = 4096,
    /* About the time to read a request, complete it and send its response, all outside its turn.
     * Without it, a round of 0.5 ms could start 100 small writes, and delay the next poll by 2 ms.
     */
    OUTSIDE_TURN_US = 15,
    MEMORY_WITHOUT_SLOT_BYTES = 128 << 10,
    SLOW_TURN_US = 10000,
    SIMULATED_TURN_US = 50,
    SIMULATED_CHECK_US = SCHEDULER_TURN_US / 4
};

/* Reads the stopwatch. The simulator has none, so there the clock advances by `simulated_us`. */
static int64_t read_clock_us(struct scheduler *scheduler, int64_t simulated_us)
{
    if (scheduler->env->stopwatch_us != NULL) {
        return scheduler->env->stopwatch_us();
    }
    return scheduler->simulated_us += simulated_us;
}

static struct tenant *find_or_add_tenant(struct scheduler *scheduler, const char *name)
{
    size_t size = strlen(name);
    struct tenant *tenant = HASH_GET(scheduler->tenants_by_name, name, size);
    if (tenant == NULL) {
        tenant = mem_zalloc(sizeof *tenant + size + 1);
        tenant->scheduler = scheduler;
        tenant->id = ++scheduler->tenants_created;
        tenant->virtual_us = scheduler->tenants.virtual_us;
        list_init(&tenant->slot_waiters);
        list_init(&tenant->waiting_jobs);
        memcpy(tenant->name, name, size);
        HASH_ADD_KEYPTR(hh, scheduler->tenants_by_name, tenant->name, (unsigned)size, tenant);
    }
    return tenant;
}

struct scheduler_client *scheduler_client_new(struct env *env, const char *tenant)
{
    struct scheduler_client *client = mem_zalloc(sizeof *client);
    client->tenant = find_or_add_tenant(env->scheduler, tenant);
    client->tenant->client_count++;
    client->virtual_us = client->tenant->turns.virtual_us;
    client->refs = 1;
    return client;
}

struct scheduler_client *scheduler_client_ref(struct scheduler_client *client)
{
    if (client != NULL) {
        client->refs++;
    }
    return client;
}

void scheduler_client_unref(struct scheduler_client *client)
{
    if (client == NULL || --client->refs > 0) {
        return;
    }
    struct tenant *tenant = client->tenant;
    scheduler_client_set_quota(client, NULL, NULL);
    heap_free(&client->later_turns);
    mem_free(client);
    if (--tenant->client_count == 0) {
        ASSERT(!heap_node_linked(&tenant->node) && list_empty(&tenant->waiting_jobs));
        HASH_DEL(tenant->scheduler->tenants_by_name, tenant);
        heap_free(&tenant->turns.waiting);
        mem_free(tenant);
    }
}

void scheduler_client_close(struct scheduler_client *client)
{
    if (client != NULL) {
        client->is_closed = true;
    }
    scheduler_client_unref(client);
}

bool scheduler_client_is_closed(const struct scheduler_client *client)
{
    return client->is_closed;
}

void scheduler_client_set_priority(struct scheduler_client *client, bool has_priority)
{
    client->has_priority = has_priority;
}

bool scheduler_client_has_priority(const struct scheduler_client *client)
{
    return client != NULL && client->has_priority;
}

void scheduler_client_set_quota(struct scheduler_client *client, const char *user,
                                const char *client_id)
{
    if (client->quota_user != NULL) {
        if (user != NULL && strcmp(user, client->quota_user) == 0 &&
            strcmp(client_id, client->quota_client_id) == 0) {
            return;
        }
        mem_free(client->quota_user);
        mem_free(client->quota_client_id);
    }
    client->quota_user = user != NULL ? mem_strdup(user) : NULL;
    client->quota_client_id = user != NULL ? mem_strdup(client_id) : NULL;
}

bool scheduler_client_has_quota(const struct scheduler_client *client)
{
    return client != NULL && client->quota_user != NULL;
}

void scheduler_charge_quota(const struct scheduler_client *client, int64_t cpu_us)
{
    if (!scheduler_client_has_quota(client)) {
        return;
    }
    const struct scheduler *scheduler = client->tenant->scheduler;
    if (scheduler->charge_quota != NULL) {
        scheduler->charge_quota(scheduler->quota_ctx, client->quota_user, client->quota_client_id,
                                cpu_us);
    }
}

/* Limits the credit that the client and its tenant have gained while they were idle. */
static void limit_credit(struct scheduler_client *client)
{
    struct tenant *tenant = client->tenant;
    client->virtual_us = MAX(client->virtual_us, tenant->turns.virtual_us - CREDIT_US);
    tenant->virtual_us = MAX(tenant->virtual_us, tenant->scheduler->tenants.virtual_us - CREDIT_US);
}

static void begin_turn(struct scheduler_client *client, const char *activity, int64_t start_us)
{
    struct tenant *tenant = client->tenant;
    struct scheduler *scheduler = tenant->scheduler;
    ASSERT(scheduler->turn.client == NULL);
    scheduler->turn = (struct running_turn){
        .client = scheduler_client_ref(client),
        .activity = activity,
        .start_us = start_us,
        .start_cpu_us = client->quota_user != NULL ? env_thread_cpu_us(scheduler->env) : -1};
    if (client->has_priority) {
        return;
    }
    limit_credit(client);
    tenant->turns.virtual_us = MAX(tenant->turns.virtual_us, client->virtual_us);
    scheduler->tenants.virtual_us = MAX(scheduler->tenants.virtual_us, tenant->virtual_us);
    if (tenant->id != scheduler->last_tenant_id && client != scheduler->background) {
        if (scheduler->last_tenant_id != 0) {
            scheduler->shared_until_ms = env_now_ms(scheduler->env) + SHARED_MS;
        }
        scheduler->last_tenant_id = tenant->id;
    }
}

static int64_t callback_start_us(const struct scheduler *scheduler)
{
    const struct env *env = scheduler->env;
    return env->stopwatch_us != NULL ? env->callback_start_us : scheduler->simulated_us;
}

void scheduler_begin_turn(struct scheduler_client *client, const char *activity)
{
    begin_turn(client, activity, callback_start_us(client->tenant->scheduler));
}

void scheduler_note_application(const struct scheduler_client *client)
{
    struct scheduler *scheduler = client->tenant->scheduler;
    if (client->tenant->id != scheduler->last_application_id) {
        if (scheduler->last_application_id != 0) {
            scheduler->rivals_until_ms = env_now_ms(scheduler->env) + RIVALS_MS;
        }
        scheduler->last_application_id = client->tenant->id;
    }
}

bool scheduler_has_rivals(const struct env *env)
{
    return env_now_ms(env) < env->scheduler->rivals_until_ms;
}

static void charge_share(struct scheduler_client *client, int64_t duration_us)
{
    struct scheduler *scheduler = client->tenant->scheduler;
    client->virtual_us += duration_us;
    client->tenant->virtual_us += duration_us;
    scheduler->round_us += duration_us;
    bool is_shared = env_now_ms(scheduler->env) < scheduler->shared_until_ms;
    if (scheduler->round_us >= (is_shared ? SCHEDULER_TURN_US : UNSHARED_ROUND_US)) {
        scheduler->round_is_over = true;
        scheduler->busy_tenant_id = client->tenant->id;
    }
}

void scheduler_charge_bytes(struct scheduler_client *client, size_t bytes)
{
    if (bytes >= SOCKET_BYTES_PER_US && !client->has_priority) {
        charge_share(client, (int64_t)(bytes / SOCKET_BYTES_PER_US));
    }
}

/* Returns the time at which the turn ended. */
static int64_t end_turn(struct scheduler *scheduler)
{
    const struct running_turn *turn = &scheduler->turn;
    struct scheduler_client *client = turn->client;
    int64_t end_us = read_clock_us(scheduler, SIMULATED_TURN_US);
    int64_t duration_us = end_us - turn->start_us;
    if (scheduler->is_measuring) {
        client->measured_us += duration_us;
    }
    if (!client->has_priority) {
        if (scheduler_has_rivals(scheduler->env) && !env_is_offloading(scheduler->env)) {
            scheduler->round_us += OUTSIDE_TURN_US;
        }
        charge_share(client, duration_us);
        client->last_turn_was_long = duration_us >= SCHEDULER_TURN_US;
        scheduler->round_is_over = scheduler->round_is_over || turn->was_cut_short;
    }
    if (client->quota_user != NULL) {
        /* Reading the CPU clock is a system call, so only clients with a quota pay for it. The turn
         * that discovers the quota is charged its elapsed time. */
        scheduler_charge_quota(client, turn->start_cpu_us >= 0
                                           ? env_thread_cpu_us(scheduler->env) - turn->start_cpu_us
                                           : duration_us);
    }
    if (duration_us >= SLOW_TURN_US && duration_us > scheduler->slow_turn_us) {
        scheduler->slow_turn_us = duration_us;
        err_set(&scheduler->slow_turn, "%s for %.200s", turn->activity, client->tenant->name);
    }
    scheduler->turn.client = NULL;
    scheduler_client_unref(client);
    return end_us;
}

void scheduler_end_turn(struct env *env)
{
    (void)end_turn(env->scheduler);
}

void scheduler_set_measuring(struct env *env, bool is_measuring)
{
    env->scheduler->is_measuring = is_measuring;
}

int64_t scheduler_take_measured_us(struct env *env, struct scheduler_client *client)
{
    struct scheduler *scheduler = env->scheduler;
    client = client != NULL ? client : scheduler->background;
    int64_t running_us = scheduler->is_measuring && scheduler->turn.client == client
                             ? read_clock_us(scheduler, 0) - scheduler->turn.start_us
                             : 0;
    int64_t taken_us = client->measured_us + running_us;
    client->measured_us = -running_us; /* end_turn() adds the whole turn. */
    return taken_us;
}

bool scheduler_may_begin_turn(const struct scheduler_client *client)
{
    const struct scheduler *scheduler = client->tenant->scheduler;
    return client->has_priority ||
           (!scheduler->round_is_over && scheduler->tenants.waiting.count == 0);
}

bool scheduler_turn_is_over(struct env *env)
{
    struct scheduler *scheduler = env->scheduler;
    struct running_turn *turn = &scheduler->turn;
    if (turn->client == NULL) {
        /* The caller is a timer or a similar callback. */
        int64_t now_us = read_clock_us(scheduler, SIMULATED_CHECK_US);
        return env->stopwatch_us != NULL ? now_us - env->callback_start_us >= SCHEDULER_TURN_US
                                         : now_us % SCHEDULER_TURN_US < SIMULATED_CHECK_US;
    }
    if (!turn->was_checked) {
        turn->was_checked = true;
        return false;
    }
    turn->was_cut_short =
        read_clock_us(scheduler, SIMULATED_CHECK_US) - turn->start_us >= SCHEDULER_TURN_US;
    return turn->was_cut_short;
}

/* Takes a pending turn out of its queue. The caller receives the turn's reference to its client. */
static struct scheduler_client *dequeue(struct turn *turn)
{
    struct scheduler_client *client = turn->client;
    struct tenant *tenant = client->tenant;
    turn->client = NULL;
    if (turn->slot_node.next != NULL) {
        list_remove(&turn->slot_node);
        turn->slot_node = (struct list){0};
        return client;
    }
    if (!heap_node_linked(&turn->node)) {
        env_post_cancel(tenant->scheduler->env, &turn->post);
        return client;
    }
    if (turn != client->first_turn) {
        heap_remove(&client->later_turns, &turn->node);
        return client;
    }
    heap_remove(&tenant->turns.waiting, &turn->node);
    client->first_turn = NULL;
    if (client->later_turns.count > 0) {
        client->first_turn = CONTAINER_OF(heap_first(&client->later_turns), struct turn, node);
        heap_remove(&client->later_turns, &client->first_turn->node);
        heap_push(&tenant->turns.waiting, &client->first_turn->node, client->virtual_us);
    } else if (tenant->turns.waiting.count == 0) {
        heap_remove(&tenant->scheduler->tenants.waiting, &tenant->node);
    }
    return client;
}

static int64_t run_turn(struct turn *turn, int64_t start_us)
{
    struct scheduler_client *client = dequeue(turn);
    struct scheduler *scheduler = client->tenant->scheduler;
    begin_turn(client, turn->activity, start_us);
    client->refs--; /* The running turn has its own reference. */
    turn->run(turn);
    return end_turn(scheduler);
}

static void run_priority_turn(struct env_post *post)
{
    struct turn *turn = CONTAINER_OF(post, struct turn, post);
    (void)run_turn(turn, read_clock_us(turn->client->tenant->scheduler, 0));
}

/* A virtual time may have advanced since it was used as a key. Returns true if it has not, and
 * otherwise moves the node to its right place. */
static bool key_is_current(struct heap *heap, struct heap_node *node, int64_t virtual_us)
{
    if (node->key == virtual_us) {
        return true;
    }
    heap_remove(heap, node);
    heap_push(heap, node, virtual_us);
    return false;
}

static struct turn *next_turn(struct scheduler *scheduler)
{
    struct heap *tenants = &scheduler->tenants.waiting;
    struct tenant *tenant;
    do {
        tenant = CONTAINER_OF(heap_first(tenants), struct tenant, node);
    } while (!key_is_current(tenants, &tenant->node, tenant->virtual_us));
    struct turn *turn;
    do {
        turn = CONTAINER_OF(heap_first(&tenant->turns.waiting), struct turn, node);
    } while (!key_is_current(&tenant->turns.waiting, &turn->node, turn->client->virtual_us));
    return turn;
}

static void run_round(struct env_post *post)
{
    struct scheduler *scheduler = CONTAINER_OF(post, struct scheduler, run_round);
    int64_t now_us = read_clock_us(scheduler, 0);
    bool follows_short_turn = false;
    bool follows_light_tenant = false;
    while (scheduler->tenants.waiting.count > 0 && !scheduler->round_is_over) {
        struct turn *turn = next_turn(scheduler);
        bool is_long = turn->client->last_turn_was_long;
        bool is_busy = turn->client->tenant->id == scheduler->busy_tenant_id;
        if ((is_long && follows_short_turn) || (is_busy && follows_light_tenant)) {
            /* The responses and writes of the short turns are sent first. */
            scheduler->round_is_over = true;
            break;
        }
        follows_short_turn = !is_long;
        follows_light_tenant = !is_busy && turn->client != scheduler->background;
        now_us = run_turn(turn, now_us);
    }
    if (scheduler->tenants.waiting.count > 0) {
        env_post(scheduler->env, post);
    }
}

/* Gives the turn a reference to its client, and returns that client. */
static struct scheduler_client *assign_client(const struct scheduler *scheduler,
                                              struct scheduler_client *client, struct turn *turn)
{
    turn->client = client != NULL ? client : scheduler->background;
    turn->client->refs++;
    return turn->client;
}

void scheduler_request_turn(struct env *env, struct scheduler_client *client, struct turn *turn)
{
    struct scheduler *scheduler = env->scheduler;
    ASSERT(turn->run != NULL && turn->activity != NULL);
    if (turn->client != NULL) {
        return;
    }
    client = assign_client(scheduler, client, turn);
    if (client->has_priority) {
        env_post_init(&turn->post, run_priority_turn);
        env_post(env, &turn->post);
        return;
    }
    struct tenant *tenant = client->tenant;
    limit_credit(client);
    if (client->first_turn == NULL) {
        client->first_turn = turn;
        heap_push(&tenant->turns.waiting, &turn->node, client->virtual_us);
    } else {
        heap_push(&client->later_turns, &turn->node, 0);
    }
    if (!heap_node_linked(&tenant->node)) {
        heap_push(&scheduler->tenants.waiting, &tenant->node, tenant->virtual_us);
    }
    env_post(env, &scheduler->run_round);
}

bool scheduler_needs_memory_slot(const struct turn *turn, size_t memory_bytes)
{
    return memory_bytes > MEMORY_WITHOUT_SLOT_BYTES && turn->slot_client == NULL;
}

static void pass_on_slot(struct tenant *tenant)
{
    if (tenant->slot_is_taken || list_empty(&tenant->slot_waiters)) {
        return;
    }
    struct turn *turn = CONTAINER_OF(tenant->slot_waiters.next, struct turn, slot_node);
    tenant->slot_is_taken = true;
    turn->slot_client = dequeue(turn);
    scheduler_request_turn(tenant->scheduler->env, turn->slot_client, turn);
}

void scheduler_request_slice(struct env *env, struct scheduler_client *client, struct turn *turn,
                             size_t memory_bytes)
{
    if (turn->client != NULL || !scheduler_needs_memory_slot(turn, memory_bytes)) {
        scheduler_request_turn(env, client, turn);
        return;
    }
    client = assign_client(env->scheduler, client, turn);
    list_push(&client->tenant->slot_waiters, &turn->slot_node);
    pass_on_slot(client->tenant);
}

void scheduler_cancel_turn(struct turn *turn)
{
    if (turn->client != NULL) {
        scheduler_client_unref(dequeue(turn));
    }
    struct scheduler_client *client = turn->slot_client;
    if (client != NULL) {
        turn->slot_client = NULL;
        client->tenant->slot_is_taken = false;
        pass_on_slot(client->tenant);
        scheduler_client_unref(client);
    }
}

void scheduler_on_poll(struct env *env)
{
    env->scheduler->last_round_us = env->scheduler->round_us;
    env->scheduler->round_us = 0;
    env->scheduler->round_is_over = false;
}

void scheduler_yield_to_job(struct env *env)
{
    struct scheduler *scheduler = env->scheduler;
    /* A commit is prepared as soon as the first write waits. If that ended the round, each of the
     * 64 requests that a producer has pipelined would get a commit of its own. The rule also keeps
     * two rounds in a row from being empty, although replication can submit a job in each. */
    int64_t used_us = scheduler->round_us > 0 ? scheduler->round_us : scheduler->last_round_us;
    if (used_us >= SCHEDULER_TURN_US / 2 && scheduler_has_rivals(env)) {
        scheduler->round_is_over = true;
    }
}

bool scheduler_awaits_poll(const struct env *env)
{
    return env->scheduler->round_is_over;
}

const char *scheduler_take_slow_turn(struct env *env)
{
    struct scheduler *scheduler = env->scheduler;
    bool exists = scheduler->slow_turn_us > 0;
    scheduler->slow_turn_us = 0;
    return exists ? scheduler->slow_turn.text : NULL;
}

void scheduler_set_quota_callback(struct env *env, scheduler_quota_fn *charge, void *ctx)
{
    env->scheduler->charge_quota = charge;
    env->scheduler->quota_ctx = ctx;
}

void scheduler_init(struct env *env)
{
    struct scheduler *scheduler = mem_zalloc(sizeof *scheduler);
    scheduler->env = env;
    env->scheduler = scheduler;
    env_post_init(&scheduler->run_round, run_round);
    list_init(&scheduler->jobs);
    scheduler->background = scheduler_client_new(env, "this node");
}

void scheduler_on_crash(struct env *env)
{
    struct scheduler *scheduler = env->scheduler;
    scheduler->drained = NULL;
    scheduler->charge_quota = NULL;
    while (scheduler->tenants.waiting.count > 0) {
        scheduler_cancel_turn(next_turn(scheduler));
    }
    env_post_cancel(env, &scheduler->run_round);
    client_jobs_abandon(scheduler);
}

void scheduler_free(struct env *env)
{
    struct scheduler *scheduler = env->scheduler;
    scheduler_on_crash(env);
    while (!list_empty(&scheduler->jobs)) {
        client_job_cancel(CONTAINER_OF(list_pop(&scheduler->jobs), struct client_job, node));
    }
    scheduler_client_unref(scheduler->background);
    heap_free(&scheduler->tenants.waiting);
    mem_free(scheduler);
    env->scheduler = NULL;
}
