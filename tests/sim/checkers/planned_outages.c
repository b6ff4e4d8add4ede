/* The checks read the rows themselves, and share no rule with the controller.
 *
 * Invariants:
 * - The controller marks no node for a planned outage that, with the nodes that are marked
 *   already, would take a partition below its minimum or the quorum below a majority, unless the
 *   request allows that. */
#include "tests/sim/checkers/planned_outages.h"

#include "broker/metadata/stored_tables.h"
#include "common/wire/messages/stored_values.h"

static const struct stored_row *find_mark(const struct image *image, int32_t node_id)
{
    return stored_table_find(image, STORED_PLANNED_OUTAGES, stored_key_of_broker(node_id).text);
}

static bool is_checked_mark(const struct stored_row *row)
{
    LOCAL_ARENA(arena);
    struct stored_planned_outage mark;
    return stored_row_read(row, &arena, &mark) &&
           !starts_with(wire_str_dup(&arena, mark.run_id), PLANNED_OUTAGE_FORCED);
}

/* A value that only the brokers' files have may be higher. */
static long stored_min_isr(const struct image *image, const char *topic)
{
    static const char key[] = "min.insync.replicas";
    const char *value = image_config_value(image, IMAGE_RESOURCE_TOPIC, topic, key);
    value = value != NULL ? value : image_config_value(image, IMAGE_RESOURCE_BROKER, "", key);
    return value != NULL ? strtol(value, NULL, 10) : 1;
}

static void check_partition(const struct image *before, const struct image_topic *topic,
                            const struct image_partition *partition, int32_t node_id,
                            struct run_status *status)
{
    struct image_ids replicas = partition->replicas;
    const int32_t *marked =
        ARRAY_FIND(id, replicas.ids, replicas.count, find_mark(before, *id) != NULL);
    bool has_node = ARRAY_CONTAINS(replicas.ids, replicas.count, node_id);
    if (marked == NULL || !has_node) {
        return;
    }
    long left = ARRAY_SUM(long, id, partition->isr.ids, partition->isr.count,
                          *id != node_id && find_mark(before, *id) == NULL);
    if (left < stored_min_isr(before, topic->name) &&
        left < replicas.count - partition->adding.count) {
        report_violation(status,
                         "planned outage: broker %d is marked beside broker %d, which leaves %s-%d "
                         "with %ld in-sync replicas",
                         node_id, *marked, topic->name, partition->partition, left);
    }
}

static void check_new_mark(const struct image *before, int32_t node_id, struct run_status *status)
{
    FOR_EACH_TOPIC(topic, before) {
        for (int32_t i = 0; i < topic->partition_count; i++) {
            if (topic->partitions[i] != NULL) {
                check_partition(before, topic, topic->partitions[i], node_id, status);
            }
        }
    }
}

void planned_outages_check_metadata(const struct image *before, const struct image *image,
                                    struct run_status *status)
{
    FOR_EACH_ROW(row, image, STORED_PLANNED_OUTAGES, "") {
        if (before != NULL && find_mark(before, row->parts.node_id) == NULL &&
            is_checked_mark(row)) {
            check_new_mark(before, row->parts.node_id, status);
        }
    }
}

void planned_outages_check_quorum(struct simulation *run, const struct image *image)
{
    int voters = 0;
    int marked = 0;
    FOR_EACH(server, run->servers, run->dynamic ? 0 : run->server_count) {
        voters += server->is_controller;
        marked += server->is_controller && is_checked_mark(find_mark(image, server->id));
    }
    if (marked > 1 && (voters - marked) * 2 <= voters) {
        report_violation(&run->status, "planned outage: %d of %d voters are marked at once", marked,
                         voters);
    }
}
