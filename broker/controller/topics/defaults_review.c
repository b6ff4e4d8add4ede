#include "broker/controller/topics/defaults_review.h"

#include "broker/controller/brokers/broker_failover.h"
#include "broker/controller/healing/healing.h"
#include "broker/controller/topics/default_replication.h"
#include "broker/metadata/held_topics.h"
#include "broker/metadata/min_isr.h"

enum {
    PASS_INTERVAL_MS = 500,
    ROWS_PER_INTERVAL_MS = 10, /* The interval grows with the cost of a pass. */
    STEP_SPACING_MS = 20,
    STEP_ITEMS = 512, /* A topic is one item, */
    PARTITIONS_PER_ITEM = 64,
    ITEMS_PER_CHANGE = 8,   /* but it takes more if it changes, */
    ITEMS_FOR_POLICIES = 16 /* or if each prefix of its name must be looked up. */
};

struct step {
    struct controller *controller;
    struct replication_choices choices;
    struct record_list records;
    struct audit_batch audit;
    int64_t items_left;
    bool changes_min_isr;
    bool changes_factor;
};

/* The extremes among a topic's partitions. */
struct replica_counts {
    int32_t fewest_replicas; /* without those that a reassignment adds or removes */
    int32_t most_replicas;   /* once the reassignments have completed */
    int32_t fewest_in_sync;
};

static struct replica_counts count_replicas(const struct image_topic *topic)
{
    struct replica_counts counts = {.fewest_replicas = INT32_MAX, .fewest_in_sync = INT32_MAX};
    FOR_EACH(item, topic->partitions, topic->partition_count) {
        const struct image_partition *partition = *item;
        if (partition != NULL) {
            int32_t target_count = reassign_target_count(partition);
            counts.fewest_replicas =
                MIN(counts.fewest_replicas, MIN(target_count, min_isr_controller_cap(partition)));
            counts.most_replicas = MAX(counts.most_replicas, target_count);
            counts.fewest_in_sync = MIN(counts.fewest_in_sync, partition->isr.count);
        }
    }
    return counts;
}

/* The minimum rises only when every partition has three replicas in sync, so that the topic takes
 * writes afterwards even if one of them is just failing. An outage never lowers it: it falls only
 * when an operator has left no partition with three replicas. */
static bool is_replicated(struct replica_counts counts, bool has_min_isr)
{
    if (counts.most_replicas < DEFAULT_REPLICATION_FACTOR) {
        return false;
    }
    return has_min_isr ||
           MIN(counts.fewest_replicas, counts.fewest_in_sync) >= DEFAULT_REPLICATION_FACTOR;
}

static void store_min_isr(struct step *step, const struct image_topic *topic, int32_t min_isr)
{
    LOCAL_ARENA(arena);
    const char *value = min_isr > 0 ? arena_printf(&arena, "%" PRId32, min_isr) : NULL;
    add_config_record(&step->records, IMAGE_RESOURCE_TOPIC, wire_str(topic->name),
                      wire_str(MIN_ISR_CONFIG), wire_str(value));
    step->changes_min_isr = true;
    const char *reason = "the topic has three replicas in sync";
    if (step->choices.has_cluster_min_isr || step->choices.configured.min_isr > 0) {
        reason = "an operator has set it for the cluster";
    } else if (min_isr == 0) {
        reason = "the topic has fewer than three replicas, or a policy forbids the value";
    }
    audit_about(&step->audit, HISTORY_CONFIG_CHANGE, HISTORY_OBJECT_TOPIC, topic->name,
                strlen(topic->name));
    audit_add(&step->audit, "controller", "changed the default %s of topic %s to %s, because %s",
              MIN_ISR_CONFIG, topic->name, value != NULL ? value : "the cluster's", reason);
}

static void review_topic(struct step *step, const struct image_topic *topic,
                         struct replication_defaults before)
{
    const struct controller *controller = step->controller;
    struct replica_counts counts = count_replicas(topic);
    struct replication_defaults after = before;
    if (before.replication_factor > 0) {
        int32_t factor = default_replication_find_factor(controller, &step->choices, topic->name);
        /* A user's topic that has grown is like one that was created so: no setting moves it. */
        bool has_grown = broker_topic_index_of(topic->name) < 0 &&
                         counts.fewest_replicas >= MAX(factor, DEFAULT_REPLICATION_FACTOR);
        after.replication_factor = has_grown ? 0 : factor;
        step->changes_factor |= factor != before.replication_factor;
    }
    if (before.min_isr > 0 || image_config_value(controller->image, IMAGE_RESOURCE_TOPIC,
                                                 topic->name, MIN_ISR_CONFIG) == NULL) {
        after.min_isr = default_replication_find_min_isr(controller, &step->choices, topic->name,
                                                         is_replicated(counts, before.min_isr > 0));
    }
    if (after.min_isr != before.min_isr) {
        store_min_isr(step, topic, after.min_isr);
    }
    if (after.min_isr != before.min_isr || after.replication_factor != before.replication_factor) {
        (void)replication_defaults_put(controller->image, &topic->id, after, &step->records);
        step->items_left -= ITEMS_PER_CHANGE;
    }
}

static void review_row(struct step *step, const struct stored_row *row)
{
    const struct image *image = step->controller->image;
    const struct image_topic *topic = image_topic_by_id(image, &row->parts.topic_id);
    struct replication_defaults defaults;
    step->items_left--;
    if (topic != NULL && replication_defaults_find(image, topic, &defaults)) {
        review_topic(step, topic, defaults);
        step->items_left -= topic->partition_count / PARTITIONS_PER_ITEM;
        step->items_left -= stored_table_count(image, STORED_POLICIES) > 0 ? ITEMS_FOR_POLICIES : 0;
    } else if (topic == NULL && !held_topic_exists(image, &row->parts.topic_id)) {
        stored_table_delete(&step->records, STORED_REPLICATION_DEFAULTS, row->key);
    }
}

/* Gives a row to each internal topic that other software has created with too few replicas. One
 * that has enough gets none, and so keeps its minimum. */
static void add_internal_topics(struct step *step)
{
    const struct image *image = step->controller->image;
    for (int i = 0; i < BROKER_TOPIC_COUNT; i++) {
        const struct image_topic *topic = image_topic_by_name(image, broker_topic_at(i)->name);
        if (topic == NULL ||
            stored_table_has(image, STORED_REPLICATION_DEFAULTS, UUID_TEXT(&topic->id))) {
            continue;
        }
        struct replication_defaults defaults = {
            .replication_factor =
                default_replication_find_factor(step->controller, &step->choices, topic->name)};
        if (count_replicas(topic).fewest_replicas < defaults.replication_factor) {
            step->changes_factor |=
                replication_defaults_put(image, &topic->id, defaults, &step->records);
        }
    }
}

static void append_step(struct step *step)
{
    struct controller *controller = step->controller;
    struct image *next_image =
        step->changes_min_isr ? controller_image_with(controller, &step->records, 0) : NULL;
    if (next_image != NULL) {
        failover_clear_unsafe_elrs(controller, next_image, &step->records);
        controller_discard_image(controller, next_image);
    }
    if (controller_append(controller, &step->records, true) != ERR_NONE) {
        env_warn(controller->env,
                 "controller: could not append %zu metadata records for the default replication of "
                 "topics; retrying",
                 step->records.count);
        controller->defaults_review.offset = -1;
        audit_discard(&step->audit);
        return;
    }
    CONTAINER_OF(controller->uncommitted.prev, struct uncommitted_batch, node)->audit = step->audit;
    if (step->changes_factor) {
        healing_request_plan(controller);
    }
}

/* Returns true if a pass is in progress, or has to begin. */
static bool continue_or_begin_pass(struct step *step)
{
    struct defaults_review *review = &step->controller->defaults_review;
    const struct configured_replication *configured = &step->choices.configured;
    if (review->next.text[0] != '\0') {
        return true;
    }
    if (review->offset == image_offset(step->controller->image) &&
        memcmp(&review->configured, configured, sizeof *configured) == 0) {
        return false;
    }
    review->offset = image_offset(step->controller->image);
    review->configured = *configured;
    add_internal_topics(step);
    return true;
}

static void run_step(struct controller *controller)
{
    struct defaults_review *review = &controller->defaults_review;
    struct step step = {.controller = controller,
                        .choices = default_replication_find_choices(controller),
                        .items_left = STEP_ITEMS};
    if (!step.choices.is_complete || !continue_or_begin_pass(&step)) {
        return;
    }
    struct stored_key from = review->next;
    review->next.text[0] = '\0';
    FOR_EACH_ROW(row, controller->image, STORED_REPLICATION_DEFAULTS, from.text) {
        if (step.items_left <= 0) {
            snprintf(review->next.text, sizeof review->next.text, "%s", row->key);
            break;
        }
        review_row(&step, row);
    }
    if (step.records.count > 0) {
        append_step(&step);
    }
    record_list_free(&step.records);
}

static void on_timer(struct env_timer *timer)
{
    struct controller *controller = CONTAINER_OF(timer, struct controller, defaults_review.timer);
    ASSERT(controller->epoch != -1);
    bool must_wait = controller_is_busy(controller) || controller_has_backlog(controller) ||
                     audit_is_backlogged(true) || controller->resigned;
    if (!must_wait) {
        run_step(controller);
    }
    bool is_pass_unfinished = controller->defaults_review.next.text[0] != '\0';
    int64_t row_count = (int64_t)stored_table_count(controller->image, STORED_REPLICATION_DEFAULTS);
    env_timer_after(controller->env, timer,
                    must_wait || is_pass_unfinished
                        ? STEP_SPACING_MS
                        : PASS_INTERVAL_MS + row_count / ROWS_PER_INTERVAL_MS);
}

void defaults_review_start(struct controller *controller)
{
    controller->defaults_review = (struct defaults_review){.timer.fire = on_timer, .offset = -1};
    env_timer_after(controller->env, &controller->defaults_review.timer, PASS_INTERVAL_MS);
}

void defaults_review_stop(struct controller *controller)
{
    env_timer_cancel(controller->env, &controller->defaults_review.timer);
}
