/* Draws the replicas of a log side by side, with one row for each node and one column for each
 * offset. The records come from the nodes' files, so a node that is down has a row too. */
#include "broker/replica/replica_internal.h"
#include "broker/server/server_internal.h"
#include "common/base/str.h"
#include "tests/scenarios/runner/record_labels.h"
#include "tests/scenarios/runner/scenario.h"

enum { FIXED_COLUMNS = 3, COLUMNS_MAX = 32 };

struct replica_row {
    const char *log_name;
    struct arena *arena;
    const char *cells[FIXED_COLUMNS]; /* The node, its role, and its high watermark. */
    int64_t durable_end;              /* INT64_MAX if the log is not open. */
    struct labelled_records records;
};

const char *log_tables_directory(const char *name, struct arena *arena)
{
    return arena_printf(arena, "/data/%s-0",
                        strcmp(name, METADATA_LOG) == 0 ? "__cluster_metadata" : name);
}

void log_tables_add(struct scenario *scenario, const struct step *step, const char *name)
{
    if (scenario->shown_count == SHOWN_LOGS_MAX) {
        step_fail(step, "at most %d logs can be shown", SHOWN_LOGS_MAX);
    }
    scenario->shown[scenario->shown_count++] = (struct shown_log){.name = name};
}

void step_show(struct scenario *scenario, struct step *step)
{
    scenario->shown_count = 0;
    for (int i = 0; i < step->word_count; i++) {
        const char *name = step->words[i];
        if (strcmp(name, METADATA_LOG) != 0 && scenario_partition(scenario, name) == NULL) {
            step_fail(step, "there is no topic \"%s\"", name);
        }
        log_tables_add(scenario, step, name);
    }
}

static void read_segment(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    struct replica_row *row = ctx;
    if (ends_with(path, ".log")) {
        record_labels_read(row->log_name, data, size, &row->records, row->arena);
    }
}

static const char *format_high_watermark(int64_t offset, struct arena *arena)
{
    return offset < 0 ? "HW ?" : arena_printf(arena, "HW %lld", (long long)offset);
}

static void describe_replica(struct replica_row *row, const struct broker *broker)
{
    static const char *const roles[REPLICA_ROLE_COUNT] = {
        [REPLICA_UNATTACHED] = "unattached", [REPLICA_FOLLOWER] = "follower",
        [REPLICA_COMPARING] = "comparing",   [REPLICA_COPYING] = "copying",
        [REPLICA_LOADING] = "loading",       [REPLICA_LEADER] = "leader",
        [REPLICA_RESIGNED] = "resigned"};
    const struct image_topic *topic = broker->image != NULL && broker->replicas != NULL
                                          ? image_topic_by_name(broker->image, row->log_name)
                                          : NULL;
    struct replica *replica = topic != NULL ? replicas_find(broker->replicas, &topic->id, 0) : NULL;
    if (replica == NULL || replica->state != REPLICA_ONLINE) {
        row->cells[1] = "offline";
        return;
    }
    const char *role = replica_is_paused(replica) ? "handing over" : roles[replica->role];
    row->cells[1] = arena_printf(row->arena, "%s@%d", role, replica_leader_epoch(replica));
    row->cells[2] = format_high_watermark(replica_high_watermark(replica), row->arena);
    row->durable_end = log_durable_end(replica_log(replica));
}

static void describe_voter(struct replica_row *row, const struct quorum *quorum)
{
    /* A node without a leader alternates between these roles at random times. */
    static const char *const roles[] = {
        [QUORUM_UNATTACHED] = "no leader",  [QUORUM_VOTED] = "no leader",
        [QUORUM_PROSPECTIVE] = "no leader", [QUORUM_CANDIDATE] = "no leader",
        [QUORUM_RESIGNED] = "no leader",    [QUORUM_LEADER] = "leader",
        [QUORUM_FOLLOWER] = "follower"};
    if (quorum == NULL || quorum_role(quorum) == QUORUM_OPENING) {
        row->cells[1] = "offline";
        return;
    }
    const char *role = quorum_has_live_leader(quorum) ? roles[quorum_role(quorum)] : "no leader";
    row->cells[1] = arena_printf(row->arena, "%s@%d", role, quorum_epoch(quorum));
    row->cells[2] = format_high_watermark(quorum_high_watermark(quorum), row->arena);
    row->durable_end = log_durable_end(quorum_log(quorum));
}

static struct replica_row read_row(const struct scenario_node *node, const char *log_name,
                                   struct arena *arena)
{
    const char *kind = node->is_controller ? "controller" : "broker";
    struct replica_row row = {.log_name = log_name,
                              .arena = arena,
                              .cells = {arena_printf(arena, "%s %d", kind, node->id), "down", ""},
                              .durable_end = INT64_MAX};
    const struct broker *broker = node->server->broker;
    if (broker != NULL && node->is_controller) {
        describe_voter(&row, broker->quorum);
    } else if (broker != NULL) {
        describe_replica(&row, broker);
    }
    const char *directory = log_tables_directory(log_name, arena);
    if (sim_disk_exists(node->server->node, directory)) {
        sim_disk_walk(node->server->node, directory, read_segment, &row);
    }
    return row;
}

static void print_ids(struct bytes *out, const char *name, struct image_ids ids)
{
    bytes_printf(out, ", %s [", name);
    /* The order of the ISR is that in which the replicas joined, which no rule depends on. */
    int32_t previous = -1;
    for (int32_t printed = 0; printed < ids.count; printed++) {
        int32_t next = INT32_MAX;
        for (int32_t i = 0; i < ids.count; i++) {
            if (ids.ids[i] > previous) {
                next = MIN(next, ids.ids[i]);
            }
        }
        bytes_printf(out, printed == 0 ? "%d" : ",%d", next);
        previous = next;
    }
    bytes_printf(out, "]");
}

static void print_partition(struct bytes *out, const char *topic,
                            const struct image_partition *partition)
{
    if (partition->leader >= 0) {
        bytes_printf(out, "%s-0: leader %d", topic, partition->leader);
    } else {
        bytes_printf(out, "%s-0: no leader", topic);
    }
    bytes_printf(out, ", epoch %d", partition->leader_epoch);
    print_ids(out, "ISR", partition->isr);
    if (partition->elr.count > 0) {
        print_ids(out, "ELR", partition->elr);
    }
    if (partition->last_known_elr.count > 0) {
        print_ids(out, "last known ELR", partition->last_known_elr);
    }
    if (partition->recovery == IMAGE_RECOVERING) {
        bytes_printf(out, ", recovering");
    }
    bytes_printf(out, "\n");
}

/* Returns the lowest offset above `after` that some row has, or INT64_MAX. */
static int64_t next_offset(const struct replica_row *rows, int row_count, int64_t after)
{
    int64_t next = INT64_MAX;
    for (int r = 0; r < row_count; r++) {
        for (size_t i = 0; i < rows[r].records.count; i++) {
            if (rows[r].records.items[i].offset > after) {
                next = MIN(next, rows[r].records.items[i].offset);
            }
        }
    }
    return next;
}

static const char *format_record(const struct replica_row *row, int64_t offset)
{
    for (size_t i = 0; i < row->records.count; i++) {
        const struct labelled_record *record = &row->records.items[i];
        if (record->offset == offset) {
            return arena_printf(row->arena, "%s@%d%s", record->label, record->epoch,
                                offset >= row->durable_end ? "*" : "");
        }
    }
    return "";
}

static void print_rows(struct bytes *out, const struct replica_row *rows, int row_count,
                       struct arena *arena)
{
    const char *cells[1 + TEST_NODES_MAX][COLUMNS_MAX] = {{"", "", ""}};
    int column_count = FIXED_COLUMNS;
    for (int r = 0; r < row_count; r++) {
        memcpy(cells[1 + r], rows[r].cells, sizeof rows[r].cells);
    }
    for (int64_t offset = next_offset(rows, row_count, -1); offset != INT64_MAX;
         offset = next_offset(rows, row_count, offset)) {
        assert_true(column_count < COLUMNS_MAX);
        cells[0][column_count] = arena_printf(arena, "%lld", (long long)offset);
        for (int r = 0; r < row_count; r++) {
            cells[1 + r][column_count] = format_record(&rows[r], offset);
        }
        column_count++;
    }
    int widths[COLUMNS_MAX] = {0};
    for (int r = 0; r <= row_count; r++) {
        for (int c = 0; c < column_count; c++) {
            widths[c] = MAX(widths[c], (int)strlen(cells[r][c]));
        }
    }
    for (int r = column_count > FIXED_COLUMNS ? 0 : 1; r <= row_count; r++) {
        for (int c = 0; c < column_count; c++) {
            bytes_printf(out, "  %-*s", widths[c], cells[r][c]);
        }
        while (out->data[out->size - 1] == ' ') {
            out->size--;
        }
        bytes_printf(out, "\n");
    }
}

static bool has_replica(const struct image_partition *partition, int32_t id)
{
    for (int32_t i = 0; i < partition->replicas.count; i++) {
        if (partition->replicas.ids[i] == id) {
            return true;
        }
    }
    return false;
}

static const char *draw_table(struct scenario *scenario, const char *name)
{
    bool is_metadata = strcmp(name, METADATA_LOG) == 0;
    const struct image_partition *partition = scenario_partition(scenario, name);
    struct bytes table = {0};
    if (partition != NULL) {
        print_partition(&table, name, partition);
    } else {
        bytes_printf(&table, is_metadata ? "%s:\n" : "%s-0: no running controller knows it\n",
                     name);
    }
    struct replica_row rows[TEST_NODES_MAX];
    int row_count = 0;
    for (int i = 0; i < scenario->node_count; i++) {
        const struct scenario_node *node = &scenario->nodes[i];
        if (node->is_controller == is_metadata &&
            (partition == NULL || has_replica(partition, node->id))) {
            rows[row_count++] = read_row(node, name, &scenario->arena);
        }
    }
    print_rows(&table, rows, row_count, &scenario->arena);
    const char *text = arena_strdup(&scenario->arena, (const char *)table.data);
    bytes_free(&table);
    return text;
}

void log_tables_print(struct scenario *scenario, struct bytes *out)
{
    for (int i = 0; i < scenario->shown_count; i++) {
        struct shown_log *log = &scenario->shown[i];
        const char *table = draw_table(scenario, log->name);
        if (log->printed == NULL || strcmp(table, log->printed) != 0) {
            bytes_printf(out, "%s", table);
            log->printed = table;
        }
    }
}
