/* Happy path: all nodes support versioned rows for metadata.upgrade.delay.ms -> the controller
 * stores STORED_KEY_VERSIONED, which changes the format of all writes -> it rewrites the older
 * rows.
 *
 * Failure modes: every new controller checks all rows, so a failover only delays the conversion.
 * Only other software writes an unreadable row, so a report at the start of a term misses none. */
#include "broker/controller/row_review.h"

#include "broker/controller/controller_internal.h"
#include "broker/controller/mixed_cluster.h"
#include "broker/metadata/stored_tables.h"
#include "broker/config/broker_config.h"

enum {
    CHECK_INTERVAL_MS = 5000,
    STEP_INTERVAL_MS = 20,
    STEP_ROWS_MAX = 200,
    REPORTED_ROWS_MAX = 10
};

static void report_unreadable_rows(const struct controller *controller)
{
    for (enum stored_table table = 0; table < STORED_TABLE_COUNT; table++) {
        int count = 0;
        FOR_EACH_UNREADABLE_ROW(row, controller->image, table) {
            if (count++ == REPORTED_ROWS_MAX) {
                break;
            }
            env_warn(controller->env,
                     "controller: row %.200s of the stored table %s %s, and is kept unchanged; see "
                     "\"Unreadable rows\" in stored-tables.md. Its value begins with: %.100s",
                     row->key, stored_table_defs[table].name,
                     row->status == STORED_LATER_VERSION ? "was written by a later release"
                                                         : "is malformed",
                     row->text);
        }
    }
}

/* The delay also lets the older nodes of a cluster that is only just starting register. */
static int64_t upgrade_delay_ms(const struct controller *controller)
{
    const struct broker_settings *settings = controller->config.settings;
    return settings != NULL ? settings_long(settings->values, "metadata.upgrade.delay.ms")
                            : INT64_MAX;
}

static int64_t check_interval_ms(const struct controller *controller)
{
    return MIN(MAX(upgrade_delay_ms(controller) / 4, STEP_INTERVAL_MS * 10), CHECK_INTERVAL_MS);
}

static void adopt_versioned_rows(struct controller *controller, struct record_list *records)
{
    struct row_review *review = &controller->row_review;
    int64_t now_ms = env_now_ms(controller->env);
    if (image_broker_count(controller->image) == 0 ||
        mixed_cluster_find_node(controller->image, &controller->writer, controller->config.node_id,
                                BARNABAS_LEVEL_VERSIONED_ROWS) >= 0) {
        review->older_node_seen_ms = now_ms;
    } else if (now_ms - review->older_node_seen_ms >= upgrade_delay_ms(controller)) {
        env_info(controller->env, "controller: every node has been upgraded; converting the stored "
                                  "tables to a format that release 0.10.0 cannot read");
        stored_table_put_number(records, controller->image, STORED_CLUSTER, STORED_KEY_VERSIONED,
                                env_timestamp_ms(controller->env));
    }
}

/* Converts some rows of the current table. Returns the key of the next one, or NULL. */
static char *convert_rows(const struct row_review *review, const struct image *image,
                          struct record_list *records)
{
    LOCAL_ARENA(arena);
    void *value = arena_alloc(&arena, wire_message_size(stored_table_defs[review->table].schema));
    int rows_left = STEP_ROWS_MAX;
    FOR_EACH_ROW(row, image, review->table, review->next_key != NULL ? review->next_key : "") {
        if (rows_left-- == 0) {
            return mem_strdup(row->key);
        }
        if (stored_format_of(row->text) == STORED_FORMAT_0_10 &&
            stored_row_read(row, &arena, value)) {
            stored_table_put(records, image, row->table, row->key, value);
        }
    }
    return NULL;
}

static void on_review_timer(struct env_timer *timer)
{
    struct controller *controller = CONTAINER_OF(timer, struct controller, row_review.timer);
    struct row_review *review = &controller->row_review;
    /* A request that takes several turns may have read the rows already. */
    if (controller_is_busy(controller) || controller->resigned) {
        env_timer_after(controller->env, timer, STEP_INTERVAL_MS);
        return;
    }
    struct record_list records = {0};
    bool is_versioned = stored_table_format(controller->image) == STORED_FORMAT_VERSIONED;
    if (is_versioned) {
        char *next_key = convert_rows(review, controller->image, &records);
        mem_free(review->next_key);
        review->next_key = next_key;
        review->table += next_key == NULL;
    } else {
        adopt_versioned_rows(controller, &records);
    }
    if (review->table < STORED_TABLE_COUNT) {
        env_timer_after(controller->env, timer,
                        is_versioned ? STEP_INTERVAL_MS : check_interval_ms(controller));
    }
    if (records.count > 0) {
        /* A failure is logged. The rows stay readable, and the next controller converts them. */
        (void)controller_append(controller, &records, false);
    }
    record_list_free(&records);
}

void row_review_start(struct controller *controller)
{
    report_unreadable_rows(controller);
    controller->row_review = (struct row_review){.timer.fire = on_review_timer,
                                                 .older_node_seen_ms = env_now_ms(controller->env)};
    env_timer_after(controller->env, &controller->row_review.timer, check_interval_ms(controller));
}

void row_review_stop(struct controller *controller)
{
    env_timer_cancel(controller->env, &controller->row_review.timer);
    RELEASE_AND_NULL(mem_free, controller->row_review.next_key);
}
