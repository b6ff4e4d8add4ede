#include "broker/controller/controller.h"

#include "broker/controller/brokers/broker_failover.h"
#include "broker/controller/healing/healing.h"
#include "broker/controller/security/policies.h"
#include "broker/controller/shared/entry_upkeep.h"
#include "broker/controller/topics/defaults_review.h"
#include "broker/controller/topics/deleted_topics.h"
#include "broker/controller/topics/final_uploads.h"
#include "broker/metadata/stored_tables.h"
#include "common/base/guides.h"

struct controller_config controller_config_default(void)
{
    struct controller_config config = {
        .node_id = -1,
        .num_partitions = 1,
        .min_insync_replicas = 1,
        .session_timeout_ms = 9000,
        .max_partitions_per_request = 10000,
        .delete_topic_enable = true,
        .leader_rebalance_interval_ms = 300000,
    };
    config.features = feature_table(&config.feature_count);
    return config;
}

static void run_completions(struct env_post *post)
{
    struct controller *controller = CONTAINER_OF(post, struct controller, completion);
    struct list due;
    list_init(&due);
    list_splice(&due, &controller->completed);
    LIST_DRAIN(call, &due, struct api_call, node) {
        ASSERT(call->submitted && call->done != NULL);
        call->submitted = false;
        call->done(call);
    }
}

struct controller *controller_new(struct env *env, const struct controller_config *config,
                                  const struct controller_writer *writer)
{
    ASSERT(writer->append != NULL && writer->next_offset != NULL && writer->resign != NULL);
    struct controller *controller = mem_zalloc(sizeof *controller);
    controller->env = env;
    controller->config = *config;
    controller->writer = *writer;
    if (controller->config.features == NULL) {
        controller->config.features = feature_table(&controller->config.feature_count);
    }
    if (controller->config.max_partitions_per_request == 0) {
        controller->config.max_partitions_per_request = CONTROLLER_RECORDS_PER_CALL_MAX;
    }
    controller->committed = image_new();
    controller->epoch = -1;
    controller->appended_offset = -1;
    list_init(&controller->waiting);
    list_init(&controller->completed);
    env_post_init(&controller->completion, run_completions);
    append_init(controller);
    failovers_init(controller);
    tasks_init(controller);
    return controller;
}

static void drop_uncommitted(struct controller *controller)
{
    LIST_DRAIN(appended, &controller->uncommitted, struct uncommitted_batch, node) {
        audit_write(controller->env, &appended->audit, false); /* The next leader may commit it. */
        mem_free(appended);
    }
}

/* Releases what only the active controller has. */
static void drop_active_state(struct controller *controller)
{
    sessions_end(controller);
    failovers_drop(controller);
    placement_reset(controller);
    policies_reset(controller);
    env_timer_cancel(controller->env, &controller->balance_timer);
    env_timer_cancel(controller->env, &controller->evacuations.timer);
    controller->evacuations = (struct evacuation_loop){0};
    delegation_tokens_stop(controller);
    healing_stop(controller);
    defaults_review_stop(controller);
    entry_upkeep_stop(controller);
    env_timer_cancel(controller->env, &controller->purge_timer);
    drop_uncommitted(controller);
    RELEASE_AND_NULL(image_free, controller->image);
}

void controller_free(struct controller *controller)
{
    if (controller == NULL) {
        return;
    }
    while (list_pop(&controller->waiting) != NULL || list_pop(&controller->completed) != NULL) {
        /* Only unlink the pending requests. Their submitters own and free them. */
    }
    tasks_drop(controller);
    final_uploads_stop(controller);
    env_post_cancel(controller->env, &controller->completion);
    drop_active_state(controller);
    image_free(controller->committed);
    env_post_cancel(controller->env, &controller->free_discarded);
    while (controller->discarded_count > 0) {
        image_free(controller->discarded[--controller->discarded_count]);
    }
    mem_free((void *)controller->discarded);
    mem_free(controller->reports);
    mem_free(controller->restore_sources.items);
    mem_free(controller);
}

void controller_committed(struct controller *controller, const struct image *image,
                          int64_t last_offset)
{
    ASSERT(last_offset >= 0 && image_offset(image) <= last_offset);
    while (!list_empty(&controller->uncommitted)) {
        struct uncommitted_batch *first =
            CONTAINER_OF(controller->uncommitted.next, struct uncommitted_batch, node);
        if (first->last_offset > last_offset) {
            break;
        }
        audit_write(controller->env, &first->audit, true);
        list_remove(&first->node);
        mem_free(first);
    }
    image_replace(controller->committed, image_clone(image));
    /* A task holds pointers into the controller's image. */
    if (controller->image != NULL && controller->task == NULL &&
        list_empty(&controller->uncommitted) && !image_in_transaction(image) &&
        image_offset(image) == image_offset(controller->image)) {
        struct image *own = image_clone(controller->image);
        image_replace(controller->image, image_clone(image));
        controller_discard_image(controller, own);
    }
    calls_committed(controller, last_offset);
    if (!list_empty(&controller->failovers.queue)) {
        env_post(controller->env, &controller->failovers.resume);
    }
    healing_on_commit(controller);
}

void controller_restored(struct controller *controller, const struct image *image)
{
    ASSERT(controller->epoch == -1 && controller->image == NULL);
    ASSERT(list_empty(&controller->uncommitted));
    image_free(controller->committed);
    controller->committed = image_clone(image);
}

/* Only other software writes an unreadable row, so a report at the start of a term misses none. */
static void report_unreadable_rows(const struct controller *controller)
{
    enum { REPORTED_ROWS_MAX = 10 };
    for (enum stored_table table = 0; table < STORED_TABLE_COUNT; table++) {
        int count = 0;
        FOR_EACH_UNREADABLE_ROW(row, controller->image, table) {
            if (count++ == REPORTED_ROWS_MAX) {
                break;
            }
            env_warn(controller->env,
                     "controller: row %.200s of the stored table %s %s, and is kept unchanged; "
                     "see " GUIDE_UNREADABLE_ROWS ". Its value begins with: %.100s",
                     row->key, stored_table_defs[table].name,
                     row->status == STORED_LATER_VERSION ? "was written by a later release"
                                                         : "is malformed",
                     row->text);
        }
    }
}

void controller_activate(struct controller *controller, int32_t epoch)
{
    ASSERT(controller->epoch == -1 && controller->image == NULL);
    ASSERT(list_empty(&controller->uncommitted));
    ASSERT(epoch >= 0 && controller->sessions == NULL && list_empty(&controller->waiting));
    controller->epoch = epoch;
    controller->resigned = false;
    controller->appended_offset = -1;
    controller->image = image_clone(controller->committed);
    env_info(controller->env,
             "controller: node %" PRId32 " is now the active controller (epoch %" PRId32
             "): %zu topic(s), %zu broker(s) at offset %" PRId64,
             controller->config.node_id, epoch, image_topic_count(controller->image),
             image_broker_count(controller->image), image_offset(controller->image));
    final_uploads_start(controller);
    entry_upkeep_start(controller);
    struct record_list records = {0};
    bootstrap_records(controller, &records);
    bool ok = records.count == 0 || controller_append(controller, &records, false) == ERR_NONE;
    record_list_free(&records);
    /* The previous controller may have stopped after unfencing a broker but before electing
     * leaders. */
    if (ok && failover_elect_leaderless(controller)) {
        sessions_begin(controller);
        leader_rebalance_start(controller);
        if (stored_table_count(controller->image, STORED_EVACUATIONS) > 0) {
            evacuation_wake(controller);
        }
        delegation_tokens_start(controller);
        healing_start(controller);
        defaults_review_start(controller);
        deleted_topics_review(controller);
        report_unreadable_rows(controller);
    }
}

void controller_deactivate(struct controller *controller)
{
    if (controller->epoch == -1) {
        return;
    }
    env_warn(controller->env,
             "controller: node %" PRId32 " is no longer the active controller (epoch %" PRId32
             "); reverting to committed offset %" PRId64,
             controller->config.node_id, controller->epoch, image_offset(controller->committed));
    ASSERT(controller->image != NULL);
    controller->epoch = -1;
    drop_active_state(controller);
    calls_reject_waiting(controller);
    final_uploads_stop(controller);
}

bool controller_active(const struct controller *controller)
{
    return controller->epoch != -1;
}

const struct image *controller_image(const struct controller *controller)
{
    ASSERT((controller->image != NULL) == (controller->epoch != -1));
    return controller->image != NULL ? controller->image : controller->committed;
}
