/* RestoreTopic.
 *
 * Happy path: a job reads the topic's description, the controller validates the creation, several
 * jobs check the partitions, and the controller creates the topic.
 *
 * Failure modes: any error ends the request, and only the last step changes anything. */
#include "broker/backup/format/backup_catalog.h"
#include "broker/backup/format/backup_check.h"
#include "broker/backup/format/backup_checkpoints.h"
#include "broker/backup/format/backup_points.h"
#include "broker/backup/format/backup_settings.h"
#include "broker/backup/restore/restore_internal.h"
#include "broker/metadata/stored_tables.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/backup_description.h"
#include "common/wire/messages/describe_backup.h"
#include "common/wire/messages/restore_topic.h"
#include "common/wire/messages/update_restore.h"
#include "common/wire/reflection.h"
#include "common/wire/restore.h"

enum {
    RESTORE_REQUESTS_MAX = 4,
    RESTORE_CHECK_JOBS = 8,
    /* A running source can have elections before the leaders read its descriptions. */
    RESTORE_EPOCH_MARGIN = 100
};

struct restore_request {
    struct tier *tier;
    struct arena arena;
    struct restore_topic_request body;
    struct backup_settings settings;
    restored_topic topic;
    struct restored_groups groups; /* Zeroed if none are restored. */
    struct update_restore_request update;
    struct controller_request call;
    bool is_checked;
    bool downloads; /* The new topic is not tiered. */
    int32_t job_count;
    _Atomic bool has_ended;
    restore_request_done *done;
    void *ctx;
};

struct request_job {
    struct env_task task;
    struct restore_request *request;
    int32_t first_partition;
    int32_t max_leader_epoch;
    int64_t next_producer_id;
    bool extends_points;
    enum err error;
    struct err_text text;
};

static struct backup_location locate_source(const restored_topic *topic, struct uuid id,
                                            int32_t partition, struct arena *arena)
{
    return (struct backup_location){wire_str_dup(arena, topic->key_prefix),
                                    wire_str_dup(arena, topic->cluster_id), id, partition};
}

void restore_cut_description(struct backup_partition *kept, int64_t start, int64_t end)
{
    if (end < kept->end_offset) {
        kept->open_transactions.count = 0; /* Their outcomes also cover records that are cut. */
    }
    kept->log_start_offset = start;
    kept->end_offset = end;
    int32_t count = 0;
    FOR_EACH_ITEM(segment, kept->segments) {
        if (segment->valid_end > start && segment->valid_end <= end) {
            int32_t epoch = segment->epochs.items[segment->epochs.count - 1].leader_epoch;
            kept->leader_epoch = MAX(kept->leader_epoch, epoch);
            kept->segments.items[count++] = *segment;
        }
    }
    kept->segments.count = count;
}

static enum err read_point(const struct remote_call *call, struct backup_selection selection,
                           struct restore_plan *plan, struct backup_problems *problems,
                           struct arena *arena, struct err_text *text)
{
    struct backup_partition history;
    RETURN_IF_ERROR(backup_read_history(call, &plan->source, &history, problems, arena, text));
    RETURN_IF_ERROR(backup_select_point(call, &plan->source, &history,
                                        (struct backup_selection){selection.at_ms, -1},
                                        &plan->description, problems, arena, text));
    int64_t start = plan->description.log_start_offset;
    if (selection.from_offset >= 0 && selection.from_offset < start) {
        RETURN_IF_ERROR(backup_select_point(call, &plan->source, &history, selection,
                                            &plan->description, problems, arena, text));
    }
    plan->is_extended = plan->description.log_start_offset < start;
    return ERR_NONE;
}

enum err restore_plan_partition(const struct remote_call *call, const restored_topic *topic,
                                int32_t partition, int64_t from_offset, struct restore_plan *plan,
                                struct arena *arena, struct err_text *text)
{
    struct backup_partition *found = &plan->description;
    struct backup_problems problems = {0};
    struct backup_extent extent = {0};
    const char *problem = NULL;
    plan->source = locate_source(topic, topic->source_topic_id, partition, arena);
    enum err e = read_point(call, (struct backup_selection){topic->at_ms, from_offset}, plan,
                            &problems, arena, text);
    if (e == ERR_NONE) {
        /* Listings take most of a restore's time. Such a topic was created only after they passed.
         */
        bool is_checked = !uuid_is_zero(&topic->topic_id) && topic->on_gap == RESTORE_GAP_FAIL;
        e = backup_check_segments(call, &plan->source, found,
                                  is_checked ? BACKUP_CHECK_KEYS : BACKUP_CHECK_LISTING, &extent,
                                  &problems, arena, text);
    } else if (e == ERR_NOT_FOUND || e == ERR_CORRUPT) {
        *found = (struct backup_partition){.max_producer_id = -1};
        problem = arena_strdup(arena, text->text);
        text->text[0] = '\0';
        e = ERR_NONE;
    }
    RETURN_IF_ERROR(e);
    if (topic->on_gap == RESTORE_GAP_FAIL) {
        backup_suggest_point(call, &plan->source, topic->at_ms, &problems, arena);
    }
    problem = problems.count > 0 ? problems.items[0].message.data : problem;
    if (problem != NULL && topic->on_gap == RESTORE_GAP_FAIL) {
        return ERR_FAIL(text, ERR_CORRUPT, "partition %d: %s; put the object back, or use --on-gap",
                        partition, problem);
    }
    bool keeps_after = topic->on_gap == RESTORE_GAP_KEEP_AFTER;
    int64_t start = keeps_after ? extent.suffix_start : found->log_start_offset;
    int64_t end = keeps_after ? found->end_offset : extent.prefix_end;
    plan->omission = problem != NULL ? problem : "";
    if (start > found->log_start_offset || end < found->end_offset) {
        plan->omission =
            arena_printf(arena, "left out offsets %lld to %lld because of %s",
                         (long long)(keeps_after ? found->log_start_offset : end),
                         (long long)(keeps_after ? start : found->end_offset) - 1, plan->omission);
    }
    restore_cut_description(found, start, end);
    plan->next_producer_id =
        found->max_producer_id < RESTORE_PRODUCER_ID_MAX ? found->max_producer_id + 1 : 0;
    return ERR_NONE;
}

enum err restore_read_cluster(const struct remote_call *call, const restored_topic *topic,
                              struct backup_cluster *cluster, struct arena *arena,
                              struct err_text *text)
{
    struct backup_location source = locate_source(topic, uuid_zero(), 0, arena);
    struct backup_problems problems = {0};
    enum err e = backup_read(call, &source, cluster, &problems, arena, text);
    if (e != ERR_NONE) {
        *cluster = (struct backup_cluster){0};
    } else if (problems.count > 0) {
        e = ERR_FAIL(text, ERR_CORRUPT, "%s", problems.items[0].message.data);
    }
    if (e != ERR_NOT_FOUND && e != ERR_CORRUPT) {
        return e;
    }
    bool is_accepted = topic->skip_groups || topic->on_gap != RESTORE_GAP_FAIL;
    err_wrap(text, "the topic's latest committed offsets are missing%s",
             is_accepted ? "" : " (use --no-groups or --on-gap)");
    return is_accepted ? ERR_NONE : ERR_CORRUPT;
}

static void plan_settings(struct restore_request *r, const struct backup_cluster *cluster,
                          const struct describe_backup_response_topic *source)
{
    struct describe_backup_request options = {0};
    wire_value_copy(wire_value_of(&wire_describe_backup_request, 0, &options),
                    wire_value_view(&wire_restore_topic_request, 0, &r->body), &r->arena);
    struct restored_settings plan =
        backup_settings_plan(&r->settings, cluster, source, &options, &r->arena);
    ITEMS_RESERVE(&r->arena, r->update.configs, plan.overrides.count);
    FOR_EACH_ITEM(config, plan.overrides) {
        r->update.configs.items[r->update.configs.count++] =
            (struct update_restore_request_config){config->name, config->value};
    }
    r->downloads = plan.transfer == BACKUP_TRANSFER_DOWNLOAD;
    /* A partition may have been described while the topic was still tiered. */
    r->topic.is_taking_over = !r->body.borrow && plan.transfer != BACKUP_TRANSFER_BORROW;
}

static enum err choose_checkpoint(struct restore_request *r, const struct remote_call *call,
                                  const struct backup_cluster *newest, struct err_text *text)
{
    LOCAL_ARENA(arena);
    backup_cut *cuts = arena_array(&arena, (size_t)r->topic.partition_count, sizeof *cuts);
    struct backup_checkpoint_search search = {INT64_MAX, r->topic.at_ms, cuts,
                                              .cut_count = r->topic.partition_count};
    for (int32_t i = 0; i < search.cut_count; i++) {
        LOCAL_ARENA(scratch);
        struct restore_plan plan = {0};
        enum err e = restore_plan_partition(call, &r->topic, i, -1, &plan, &scratch, text);
        if (e != ERR_CORRUPT) { /* The later check reports that, unless the request is repeated. */
            RETURN_IF_ERROR(e);
        }
        cuts[i] = backup_cut_of(&plan.source, &plan.description, &arena);
    }
    struct backup_location source = locate_source(&r->topic, uuid_zero(), 0, &arena);
    RETURN_IF_ERROR(backup_find_checkpoint(call, &source, newest, &search, &arena, text));
    r->topic.checkpoint_id = search.found.checkpoint_id;
    return ERR_NONE;
}

static enum err plan_offsets(struct restore_request *r, const struct remote_call *call,
                             const struct backup_cluster *newest, struct err_text *text)
{
    if (r->topic.skip_groups || r->topic.state != RESTORE_RECORDS) {
        return ERR_NONE;
    }
    r->topic.checkpoint_id = r->body.checkpoint_id;
    if (r->topic.checkpoint_id == 0) {
        RETURN_IF_ERROR(choose_checkpoint(r, call, newest, text));
    }
    return restore_plan_groups(call, &r->topic, newest, NULL, &r->groups, &r->arena, text);
}

/* This job has the request to itself. */
static void read_source_topic(void *task, struct env_fs *fs)
{
    struct request_job *job = task;
    struct restore_request *r = job->request;
    struct remote_call call = {{r->tier->store, fs, .cancelled = &r->has_ended}, &r->tier->storage};
    struct backup_location source = locate_source(&r->topic, r->body.topic_id, 0, &r->arena);
    struct backup_cluster cluster;
    struct describe_backup_response_topic found;
    struct err_text text = {""};
    if ((uint8_t)r->body.on_gap > RESTORE_GAP_KEEP_AFTER || uuid_is_zero(&r->body.topic_id)) {
        job->error = ERR_FAIL(&job->text, ERR_INVALID, "the gap policy or topic id is not valid");
        return;
    }
    job->error = restore_read_cluster(&call, &r->topic, &cluster, &r->arena, &job->text);
    if (job->error != ERR_NONE && job->error != ERR_CORRUPT) {
        return;
    }
    struct backup_cluster newest = cluster;
    struct backup_location folder = locate_source(&r->topic, uuid_zero(), 0, &r->arena);
    enum err e = backup_rewind_cluster(&call, &folder, r->topic.at_ms, &cluster, &r->arena, &text);
    if (e == ERR_NONE) {
        e = backup_read_topic(&call, &source, &cluster, r->topic.at_ms, &found,
                              &(struct backup_problems){0}, &r->arena, &text);
    }
    if (e != ERR_NONE) {
        job->error = ERR_FAIL(&job->text, e, "cannot read the topic's description: %s", text.text);
        return;
    }
    r->topic.source_name = found.name;
    r->topic.name = r->body.name.size >= 0 ? r->body.name : found.name;
    r->topic.partition_count = found.partition_count;
    if (!found.is_backed_up) {
        r->topic.state = r->topic.skip_groups ? RESTORE_DONE : RESTORE_OFFSETS;
    }
    if (r->body.replication_factor == -1) {
        r->update.may_lower_replication_factor = true;
        r->update.replication_factor = found.replication_factor;
    }
    plan_settings(r, &cluster, &found);
    job->next_producer_id = cluster.next_producer_id;
    FOR_EACH_ITEM(topic, cluster.topics) {
        if (uuid_equal(&topic->topic_id, &source.topic_id)) {
            job->max_leader_epoch = topic->max_leader_epoch;
        }
    }
    if (job->error == ERR_NONE) {
        job->error = plan_offsets(r, &call, &newest, &job->text);
    }
}

static void check_source_partitions(void *task, struct env_fs *fs)
{
    struct request_job *job = task;
    const struct restore_request *r = job->request;
    struct remote_call call = {{r->tier->store, fs, .cancelled = &r->has_ended}, &r->tier->storage};
    int32_t count = r->topic.state == RESTORE_RECORDS ? r->topic.partition_count : 0;
    for (int32_t i = job->first_partition; job->error == ERR_NONE && i < count;
         i += RESTORE_CHECK_JOBS) {
        LOCAL_ARENA(arena);
        struct restore_plan plan = {0};
        int64_t from_offset = r->groups.count > 0 ? r->groups.from_offsets[i] : -1;
        job->error =
            restore_plan_partition(&call, &r->topic, i, from_offset, &plan, &arena, &job->text);
        job->extends_points |= plan.is_extended;
        if (job->error == ERR_NONE && (r->downloads || !plan.description.is_tiered)) {
            r->update.partition_bytes.items[i] =
                ARRAY_SUM(int64_t, segment, plan.description.segments.items,
                          plan.description.segments.count, segment->size_bytes);
        }
        job->max_leader_epoch = MAX(job->max_leader_epoch, plan.description.leader_epoch);
        job->next_producer_id = MAX(job->next_producer_id, plan.next_producer_id);
    }
}

/* Each job that ends afterwards calls this again, and the last call frees the request. */
void restore_request_cancel(struct restore_request *request)
{
    request->has_ended = true;
    controller_request_cancel(&request->call, request->tier->env);
    if (request->job_count == 0) {
        request->tier->backup->restore_counts.requests--;
        arena_free(&request->arena);
        mem_free(request);
    }
}

static void release_request_job(void *task)
{
    struct restore_request *r = ((struct request_job *)task)->request;
    r->job_count--;
    if (r->has_ended) {
        restore_request_cancel(r);
    }
}

static void start_request_jobs(struct restore_request *r, const struct env_task_ops *ops, int count)
{
    for (int i = 0; i < count && !r->tier->is_stopping; i++) {
        struct request_job *job = env_task_new(sizeof *job, &r->tier->tasks, ops);
        job->request = r;
        job->first_partition = i;
        r->job_count++;
        tier_submit(r->tier, ENV_WORKER_REMOTE_READ, &job->task);
    }
}

static void on_source_read(void *task);

static void on_creation_response(void *ctx, const void *body)
{
    static const struct env_task_ops ops = {check_source_partitions, on_source_read,
                                            release_request_job};
    struct restore_request *r = ctx;
    const struct update_restore_response *in = body;
    if (in->error_code == KAFKA_NONE && !in->is_repeated && !r->is_checked) {
        r->is_checked = true;
        r->update.partition_bytes.count = r->topic.partition_count;
        r->update.partition_bytes.items =
            arena_array(&r->arena, (size_t)r->topic.partition_count, sizeof(int64_t));
        start_request_jobs(r, &ops, RESTORE_CHECK_JOBS);
        return;
    }
    struct restore_topic_response response = {0};
    wire_value_copy(wire_value_of(&wire_restore_topic_response, 0, &response),
                    wire_value_view(&wire_update_restore_response, 0, in), &r->arena);
    const restored_topic *t = &r->topic;
    const char *change = arena_printf(
        &r->arena,
        "began to restore topic %.*s from topic %.*s of cluster %.*s, key prefix \"%.*s\"",
        t->name.size, t->name.data, t->source_name.size, t->source_name.data, t->cluster_id.size,
        t->cluster_id.data, t->key_prefix.size, t->key_prefix.data);
    bool may_have_begun = r->is_checked && !r->body.validate_only &&
                          (in->error_code == KAFKA_NONE || kafka_error_retriable(in->error_code));
    r->done(r->ctx, &response, may_have_begun ? change : NULL);
    restore_request_cancel(r);
}

static void on_source_read(void *task)
{
    struct request_job *job = task;
    struct restore_request *r = job->request;
    int32_t epoch = MIN(job->max_leader_epoch, INT32_MAX / 2) + RESTORE_EPOCH_MARGIN;
    r->topic.first_leader_epoch = MAX(r->topic.first_leader_epoch, epoch);
    r->topic.extends_points |= job->extends_points;
    r->update.next_producer_id = MAX(r->update.next_producer_id, job->next_producer_id);
    if (!r->has_ended && job->error != ERR_NONE) {
        struct restore_topic_response response = {.error_message = wire_str(job->text.text)};
        response.error_code = job->error == ERR_NOT_FOUND ? KAFKA_RESOURCE_NOT_FOUND
                              : job->error == ERR_CORRUPT ? KAFKA_CORRUPT_MESSAGE
                              : job->error == ERR_INVALID ? KAFKA_INVALID_REQUEST
                                                          : KAFKA_KAFKA_STORAGE_ERROR;
        r->has_ended = true;
        r->done(r->ctx, &response, NULL);
    } else if (!r->has_ended && r->job_count == 1 && !r->tier->is_stopping) {
        struct update_restore_request *update =
            controller_request_begin(&r->call, WIRE_UPDATE_RESTORE, NULL, r);
        *update = r->update;
        update->topic_row = wire_str(stored_row_encode(STORED_RESTORES, &r->topic, &r->arena));
        update->validate_only = r->body.validate_only || !r->is_checked;
        controller_request_send(&r->call, r->tier->config.rpc, on_creation_response);
    }
}

struct restore_request *restore_request_start(struct tier *tier,
                                              const struct restore_topic_request *body,
                                              restore_request_done *done, void *ctx)
{
    static const struct env_task_ops read = {read_source_topic, on_source_read,
                                             release_request_job};
    if (tier->is_stopping || tier->backup->restore_counts.requests >= RESTORE_REQUESTS_MAX) {
        return NULL;
    }
    tier->backup->restore_counts.requests++;
    struct restore_request *r =
        MEM_NEW(struct restore_request, .tier = tier, .done = done, .ctx = ctx);
    wire_value_copy(wire_value_of(&wire_restore_topic_request, 0, &r->body),
                    wire_value_view(&wire_restore_topic_request, 0, body), &r->arena);
    r->settings = backup_settings_copy(tier->config.settings, &r->arena);
    r->update.replication_factor = r->body.replication_factor;
    r->topic =
        (restored_topic){.key_prefix = r->body.key_prefix.size >= 0 ? r->body.key_prefix
                                                                    : wire_str(tier->own_prefix),
                         .cluster_id = r->body.cluster_id,
                         .source_topic_id = r->body.topic_id,
                         .started_ms = env_timestamp_ms(tier->env),
                         .at_ms = MAX(r->body.at_ms, 0),
                         .on_gap = r->body.on_gap,
                         .skip_groups = r->body.skip_groups};
    start_request_jobs(r, &read, 1);
    return r;
}
