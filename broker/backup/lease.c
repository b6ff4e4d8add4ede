/* A broker's part in the lease of broker/metadata/store_lease.h. The controller decides; the broker
 * reads and writes the two objects when a heartbeat response asks for that.
 *
 * Happy path: every response extends the broker's permission to change objects.
 *
 * Failure modes: the permission ends by itself if the controller or the store cannot be reached. It
 * ends at once if the metadata shows a loss or a fork, or if the process has been paused. After a
 * failed read or write, the broker leaves the next attempts to the other brokers for a while.
 *
 * Known limits:
 * - A copy that resumes from a snapshot of its memory keeps its permission to change objects for
 *   about 30 seconds, until its wall clock is corrected or it reads the lease.
 * - A cluster gets its lease once every node runs Barnabas. Until then, and while the active
 *   controller runs Kafka, a copy notices its original only after a change of the original's
 *   metadata.
 * - A copy that has already run a release before 0.13.0 at its own addresses looks like the
 *   original when it is upgraded.
 * - Without the lease, a broker still writes and deletes the small object with which it checks
 *   the store. */
#include "broker/backup/backup_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/broker_heartbeat.h"

/* A renewal takes three requests, so two in a minute take six. */
enum { RENEWAL_MAX_MS = 30000 };

struct lease_task {
    struct env_task task;
    struct tier *tier;
    struct arena arena;
    bool writes;
    struct stored_lease lease; /* To be written. */
    bool may_lack_copy;        /* The cluster has not found both objects yet. */
    bool may_replace_copy;     /* Likewise, since an operator's claim. */
    struct lease_reading reading;
    enum err error;
    struct err_text text;
};

/* A request to read waits for the next heartbeat, so the period is never shorter than that wait. */
static int32_t period_ms(const struct tier *tier)
{
    int64_t heartbeat_ms =
        settings_int(tier->config.settings->values, "broker.heartbeat.interval.ms");
    return (int32_t)MIN(MIN(backup_interval_ms(tier) / 2, RENEWAL_MAX_MS) + heartbeat_ms,
                        STORE_LEASE_PERIOD_MAX_MS);
}

#define LOST_LEASE "this cluster does not hold the lease on its objects, and changes none of them. "

/* The console shows the part after the semicolon as the remedy. */
static const char *explain_loss(enum store_lease_status status)
{
    static const char *const messages[] = {
        [STORE_LEASE_NEWER] = LOST_LEASE
        "The store has a newer lease or that of another owner, so this cluster is a copy, was "
        "reverted, or has been replaced by a copy; to leave the objects alone, run `barnabas "
        "backup "
        "claim --fork`. If no other cluster needs them, run `barnabas backup claim`",
        [STORE_LEASE_OTHER_ADDRESSES] = LOST_LEASE
        "No running broker has an address that the lease names; if this cluster is a copy of "
        "another, run `barnabas backup claim --fork`. If it has only moved to new addresses, run "
        "`barnabas "
        "backup claim`",
        [STORE_LEASE_MISSING] = LOST_LEASE
        "The lease in the store is missing or damaged; check that the store is mounted and that "
        "rsm.config.key.prefix is unchanged. Then run `barnabas backup claim` if no other cluster "
        "needs the objects, and otherwise `barnabas backup claim --fork`",
        [STORE_LEASE_UNCLAIMED] =
            "this cluster has taken over objects from Apache Kafka, and deletes none of them yet, "
            "because a rehearsal of the migration would look the same; run `barnabas backup claim` "
            "in the original cluster, and `barnabas backup claim --fork` in a copy"};
    ASSERT(store_lease_is_lost(status));
    return (size_t)status < ARRAY_LENGTH(messages) ? messages[status]
                                                   : LOST_LEASE
               "A later release has recorded the reason; upgrade this broker";
}

static void drop_permission(struct tier *tier)
{
    struct lease *lease = &tier->backup->lease;
    lease->is_holder = false;
    lease->permitted_until_ms = 0;
    permission_update(tier);
}

static void notice_pause(struct tier *tier)
{
    struct lease *lease = &tier->backup->lease;
    struct lease_clocks now = {env_now_ms(tier->env), env_latest_ms(tier->env)};
    if (store_lease_follows_pause(lease->clocks, now, period_ms(tier))) {
        lease->waiting_since_ms = now.monotonic_ms;
        lease->outcome = STORE_LEASE_NO_OUTCOME;
        drop_permission(tier);
    }
    lease->clocks = now;
}

void lease_review(struct tier *tier)
{
    LOCAL_ARENA(arena);
    struct lease *lease = &tier->backup->lease;
    struct stored_lease row;
    lease->has_row = store_lease_read(tier->config.image, &arena, &row);
    notice_pause(tier);
    enum store_lease_status status = (enum store_lease_status)row.status;
    if (lease->status != status && store_lease_is_lost(status)) {
        env_log(tier->env, store_lease_stops_uploads(status) ? LOGGER_ERROR : LOGGER_WARN,
                "tiered storage: %s", explain_loss(status));
    }
    if (store_lease_is_lost(lease->status) != store_lease_is_lost(status)) {
        lease->waiting_since_ms = env_now_ms(tier->env);
    }
    lease->status = status;
    lease->was_claimed = !uuid_is_zero(&row.claim_id);
    lease->is_fork_pending = !str_equal(wire_str_dup(&arena, row.fork_folder), fork_folder(tier));
    if (store_lease_stops_uploads(lease->status) || lease->is_fork_pending) {
        drop_permission(tier);
    }
    permission_update(tier);
    if (lease_is_held(tier) && !store_lease_is_lost(status)) {
        lease->waiting_since_ms = env_now_ms(tier->env);
    }
    /* Another broker has renewed the lease, and this one may not be asked again for a long time. */
    if (row.sequence > lease->failed_sequence + 1) {
        tier_reset_backoff(&lease->backoff);
    }
}

bool lease_is_held(const struct tier *tier)
{
    return env_now_ms(tier->env) < tier->backup->lease.permitted_until_ms;
}

struct tier_failure lease_failure(const struct tier *tier)
{
    const struct lease *lease = &tier->backup->lease;
    if (store_lease_is_lost(lease->status)) {
        return (struct tier_failure){lease->waiting_since_ms, explain_loss(lease->status)};
    }
    int64_t now_ms = env_now_ms(tier->env);
    if (lease->backoff.message == NULL && now_ms >= lease->permitted_until_ms &&
        now_ms - lease->waiting_since_ms > store_lease_permit_ms(period_ms(tier))) {
        return (struct tier_failure){
            lease->waiting_since_ms,
            "the lease on the cluster's objects is not being renewed, so this broker uploads and "
            "deletes none; check that the broker reaches the active controller, and the store"};
    }
    return tier_failure_of(&lease->backoff);
}

/* Without s3:ListBucket, Amazon S3 denies the read of a missing object. ownership.c then stops the
 * deletions until an operator's claim. Once both objects exist, a denial could hide the newer one.
 * An object that exists under another KMS key is another owner's, which only a claim replaces. */
static bool is_copy_unusable(const struct lease_task *task, enum err error)
{
    return backup_classify_error(error, &(int8_t){0}) ||
           (task->may_lack_copy && object_store_is_narrow_denial(task->tier->store, error)) ||
           (task->may_replace_copy && error == ERR_REFUSED);
}

static enum err read_copies(struct lease_task *task, const struct remote_call *call,
                            const struct backup_location *location)
{
    struct lease_reading *reading = &task->reading;
    for (int copy = 0; copy < STORE_LEASE_COPIES; copy++) {
        struct stored_lease found = {0};
        enum err e = backup_read_lease(call, location, copy, &found, &task->arena, &task->text);
        if (e != ERR_NONE && !is_copy_unusable(task, e)) {
            return e;
        }
        reading->copy_count = (int8_t)(reading->copy_count + (e == ERR_NONE));
        if (e == ERR_NONE && found.sequence > reading->sequence) {
            reading->sequence = found.sequence;
            reading->token = found.token;
            reading->claim_id = found.claim_id;
        }
    }
    return ERR_NONE;
}

static void lease_run(void *ctx, struct env_fs *fs)
{
    struct lease_task *task = ctx;
    struct remote_call call = backup_call(task->tier, fs);
    struct backup_location location = description_locate(task->tier, (struct tiered_key){0});
    call.objects.ignores_deadline = true;
    task->error = task->writes ? backup_write_lease(&call, &location, &task->lease, &task->text)
                               : read_copies(task, &call, &location);
}

static void note_failure(struct lease_task *task)
{
    struct tier *tier = task->tier;
    struct lease *lease = &tier->backup->lease;
    err_wrap(&task->text, "cannot renew the lease on the cluster's objects");
    env_log(tier->env, lease->backoff.message == NULL ? LOGGER_WARN : LOGGER_DEBUG,
            "tiered storage: %s", task->text.text);
    lease->outcome = STORE_LEASE_STORE_FAILED;
    lease->failed_sequence =
        stored_table_number(tier->config.image, STORED_STORE_LEASE, STORE_LEASE_KEY);
    tier_back_off(tier, &lease->backoff, task->text.text);
    tier_note_store_error(tier);
}

static void lease_finished(void *ctx)
{
    struct lease_task *task = ctx;
    struct tier *tier = task->tier;
    struct lease *lease = &tier->backup->lease;
    ASSERT(lease->is_running);
    lease->is_running = false;
    if (tier->is_stopping) {
        return;
    }
    if (task->error != ERR_NONE) {
        note_failure(task);
    } else if (task->writes) {
        tier_reset_backoff(&lease->backoff);
    } else {
        lease->outcome = STORE_LEASE_WAS_READ;
        lease->reading = task->reading;
        tier->backup->config.send_heartbeat(tier->backup->config.ctx);
    }
}

static void lease_release(void *ctx)
{
    arena_free(&((struct lease_task *)ctx)->arena);
}

static void start_task(struct tier *tier, const struct broker_heartbeat_response_lease *order)
{
    static const struct env_task_ops ops = {lease_run, lease_finished, lease_release};
    LOCAL_ARENA(arena);
    struct stored_row row =
        stored_row_parse(STORED_STORE_LEASE, STORE_LEASE_KEY, wire_str_dup(&arena, order->row));
    if (row.status != STORED_READABLE && order->asked_ms < 0) {
        return;
    }
    struct stored_lease known;
    (void)store_lease_read(tier->config.image, &arena, &known);
    struct lease_task *task = env_task_new(sizeof *task, &tier->tasks, &ops);
    task->tier = tier;
    task->writes = stored_row_read(&row, &task->arena, &task->lease);
    task->may_lack_copy = !known.is_stored;
    task->may_replace_copy = !known.is_stored && !uuid_is_zero(&known.claim_id);
    task->reading = (struct lease_reading){order->controller_epoch, .asked_ms = order->asked_ms};
    tier->backup->lease.is_running = true;
    /* The threads for deletions may be busy for longer than the permission lasts. */
    tier_submit(tier, ENV_WORKER_REMOTE_READ, &task->task);
}

/* After another cluster's claim of the key prefix, this one does not even write its lease there. */
static bool is_available(const struct tier *tier)
{
    const struct backup *backup = tier->backup;
    int64_t now_ms = env_now_ms(tier->env);
    return !backup->lease.is_running && !tier->is_stopping &&
           now_ms >= backup->lease.backoff.due_ms && now_ms < backup->ownership.permitted_until_ms;
}

void lease_fill_heartbeat(struct tier *tier, struct broker_heartbeat_request *request,
                          struct arena *arena)
{
    if (tier == NULL) {
        return;
    }
    const struct lease *lease = &tier->backup->lease;
    notice_pause(tier);
    request->lease = arena_alloc(arena, sizeof *request->lease);
    *request->lease = (struct broker_heartbeat_request_lease){
        .fork_folder = wire_str(fork_folder(tier)),
        .listener = wire_str(arena_strdup(arena, tier->config.settings->inter_broker_listener)),
        .period_ms = period_ms(tier),
        .is_holder = lease->is_holder,
        .is_available = is_available(tier) && !request->want_shut_down,
        .outcome = (int8_t)lease->outcome,
        .controller_epoch = lease->reading.controller_epoch,
        .asked_ms = lease->reading.asked_ms,
        .copy_count = lease->reading.copy_count,
        .sequence = lease->reading.sequence,
        .token = lease->reading.token,
        .claim_id = lease->reading.claim_id};
    if (lease->command != NULL) {
        request->lease->command = (int8_t)lease->command->kind;
        request->lease->fork_id = lease->command->id;
    }
}

static void finish_command(struct tier *tier, const struct broker_heartbeat_response *response)
{
    struct lease_command *command = tier->backup->lease.command;
    const struct broker_heartbeat_response_lease *answer = response->lease;
    tier->backup->lease.command = NULL;
    if (response->error_code != KAFKA_NONE) {
        command->done(command, KAFKA_REQUEST_TIMED_OUT,
                      wire_str("the active controller has not confirmed the change; see `barnabas "
                               "cluster check`, and repeat the command if that still asks for it"));
    } else if (answer == NULL && (command->kind == STORE_LEASE_FORK ||
                                  store_lease_is_lost(tier->backup->lease.status))) {
        command->done(command, KAFKA_INVALID_REQUEST,
                      wire_str("a node has not registered yet, or runs Apache Kafka; start, "
                               "upgrade or unregister it"));
    } else if (answer != NULL && answer->refusal.size > 0) {
        command->done(command, KAFKA_INVALID_REQUEST, answer->refusal);
    } else {
        command->done(command, KAFKA_NONE,
                      answer != NULL ? answer->fork_folder : wire_str(fork_folder(tier)));
    }
}

/* The permission counts from the request, because the response may have been delayed. */
static void apply_permit(struct tier *tier, const struct broker_heartbeat_response_lease *answer,
                         int64_t sent_ms)
{
    struct lease *lease = &tier->backup->lease;
    if (store_lease_stops_uploads(lease->status)) {
        return;
    }
    if (answer == NULL) {
        lease->permitted_until_ms = INT64_MAX;
    } else {
        /* A new controller permits nothing before its first read, but revokes nothing either. */
        int64_t former_ms = lease->permitted_until_ms < INT64_MAX ? lease->permitted_until_ms : 0;
        lease->permitted_until_ms =
            MAX(former_ms, answer->permit_ms > 0 ? sent_ms + answer->permit_ms : 0);
        lease->is_holder |= answer->permit_ms > 0;
    }
    permission_update(tier);
}

void lease_on_heartbeat(struct tier *tier, const struct broker_heartbeat_request *request,
                        const struct broker_heartbeat_response *response, int64_t sent_ms)
{
    if (tier == NULL || request->lease == NULL || tier->is_stopping) {
        return;
    }
    struct lease *lease = &tier->backup->lease;
    if (lease->command != NULL && uuid_equal(&lease->command->id, &request->lease->fork_id)) {
        finish_command(tier, response);
    }
    notice_pause(tier);
    /* A response from before a pause or a fork permits nothing after it. */
    if (response->error_code != KAFKA_NONE || lease->is_fork_pending ||
        !wire_str_is(request->lease->fork_folder, fork_folder(tier)) ||
        (request->lease->is_holder && !lease->is_holder)) {
        return;
    }
    bool is_reported = (int8_t)lease->outcome == request->lease->outcome &&
                       lease->reading.asked_ms == request->lease->asked_ms;
    apply_permit(tier, response->lease, sent_ms);
    if (response->lease != NULL && !lease->is_running) {
        start_task(tier, response->lease);
    }
    if (is_reported && lease->outcome == STORE_LEASE_WAS_READ && !lease->is_running) {
        tier_reset_backoff(&lease->backoff); /* No write follows that could fail. */
    }
    lease->outcome = is_reported ? STORE_LEASE_NO_OUTCOME : lease->outcome;
}

void lease_send_command(struct tier *tier, struct lease_command *command)
{
    ASSERT(tier->backup->lease.command == NULL);
    command->id = env_random_uuid(tier->env);
    tier->backup->lease.command = command;
    tier->backup->config.send_heartbeat(tier->backup->config.ctx);
}

void lease_cancel_command(struct tier *tier, const struct lease_command *command)
{
    if (tier->backup->lease.command == command) {
        tier->backup->lease.command = NULL;
    }
}
