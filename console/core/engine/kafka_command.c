#include "console/core/engine/kafka_command.h"

#include "console/base/advice.h"
#include "console/base/json_strings.h"
#include "console/core/engine/action_ops.h"

void kafka_command_option(struct bytes *out, const char *option, const char *value)
{
    bytes_printf(out, "%s%s ", option[0] == '\0' ? "" : " ", option);
    advice_quote(out, value);
}

void kafka_command_file(struct bytes *out, const char *option, const char *contents)
{
    bytes_printf(out, " %s <(echo ", option);
    advice_quote(out, contents);
    bytes_printf(out, ")");
}

void kafka_command_begin(struct bytes *out, const struct action *a, const char *tool)
{
    bytes_printf(out, "%s%s", out->size == 0 ? "" : " && ", tool);
    kafka_command_option(out, "--bootstrap-server", a->bootstrap);
    if (a->command_config != NULL) {
        kafka_command_option(out, "--command-config", a->command_config);
    }
}

static void add_replicas(struct bytes *json, const struct action_row *row, struct action_brokers b,
                         bool rollback)
{
    for (int i = 0; i < b.count; i++) {
        bytes_printf(json, "%s%d", i == 0 ? ",\"replicas\":[" : ",", (int)b.ids[i]);
    }
    for (int i = 0; i < b.count && row->dir_count > 0; i++) {
        const char *path = NULL;
        FOR_EACH(move, row->dirs, row->dir_count) {
            path = move->broker != b.ids[i] ? path : rollback ? move->from : move->to;
        }
        json_auto_t *string = json_text_encode(text_or(path, "any"));
        AUTO_FREE char *quoted = json_dumps(string, JSON_ENCODE_ANY);
        bytes_printf(json, "%s%s", i == 0 ? "],\"log_dirs\":[" : ",", quoted);
    }
    bytes_printf(json, "]");
}

/* Writes one partition per line, including those that do not change, so that it is easy to edit. */
static void format_partitions(const struct action_plan *plan, bool rollback, struct bytes *json)
{
    bool moves = (plan->phases >> ACTION_PHASE_REPLICAS & 1) != 0 && !plan->unclean;
    int count = 0;
    bytes_printf(json, "{\"version\":1,\"partitions\":[");
    FOR_EACH(row, plan->rows, plan->row_count) {
        if (row->skip_reason != NULL) {
            continue;
        }
        bytes_printf(json, "%s\n  {\"topic\":\"%s\",\"partition\":%d", count++ == 0 ? "" : ",",
                     row->topic, (int)row->partition);
        if (moves) {
            add_replicas(json, row,
                         rollback || row->to_replicas.count == 0 ? row->replicas : row->to_replicas,
                         rollback);
        }
        bytes_printf(json, "}");
    }
    bytes_printf(json, "\n]}\n");
}

char *action_kafka_file(const struct action *a, bool rollback)
{
    const struct action_ops *ops = a->spec.ops;
    struct bytes out = {0};
    if (ops->preview.kafka_file != NULL || ops->send == NULL) {
        (ops->preview.kafka_file != NULL ? ops->preview.kafka_file
                                         : format_partitions)(&a->plan, rollback, &out);
        bytes_append(&out, "", 1);
    }
    return (char *)out.data;
}

/* Lists the partitions that need `phase` in the JSON format of Kafka's tools, and returns their
 * number. Topic names have no characters that JSON escapes. */
static int list_partitions(const struct action_plan *plan, enum action_phase phase,
                           struct bytes *json)
{
    bool moves = phase != ACTION_PHASE_LEADERS;
    int count = 0;
    bytes_printf(json, "{%s\"partitions\":[", moves ? "\"version\":1," : "");
    FOR_EACH(row, plan->rows, plan->row_count) {
        if (!action_row_needs(plan, row, phase) &&
            !(phase == ACTION_PHASE_REPLICAS && action_row_needs(plan, row, ACTION_PHASE_DIRS))) {
            continue;
        }
        bytes_printf(json, "%s{\"topic\":\"%s\",\"partition\":%d", count++ == 0 ? "" : ",",
                     row->topic, (int)row->partition);
        /* Even --cancel requires a replica list. */
        struct action_brokers b =
            row->to_replicas.count > 0 ? action_row_assignment(row, phase) : row->replicas;
        if (moves) {
            add_replicas(json, row, b, false);
        }
        bytes_printf(json, "}");
    }
    bytes_printf(json, "]}");
    return count;
}

static void add_reassignments(const struct action *a, enum action_phase phase, struct bytes *out)
{
    LOCAL_BYTES(moves);
    if (list_partitions(&a->plan, phase, &moves) > 0) {
        bool cancels = ARRAY_ANY(row, a->plan.rows, a->plan.row_count,
                                 row->skip_reason == NULL && row->to_replicas.count == 0);
        kafka_command_begin(out, a, "kafka-reassign-partitions.sh");
        bytes_printf(out, cancels ? " --cancel" : " --execute");
        if (cancels && a->spec.copy.keeps_throttles) {
            bytes_printf(out, " --preserve-throttles");
        }
        if (!cancels && a->spec.copy.rate > 0) {
            bytes_printf(out, " --throttle %lld", (long long)a->spec.copy.rate);
        }
        if (!cancels && a->spec.copy.dir_rate > 0) {
            bytes_printf(out, " --replica-alter-log-dirs-throttle %lld",
                         (long long)a->spec.copy.dir_rate);
        }
        kafka_command_file(out, "--reassignment-json-file", (char *)moves.data);
    }
}

/* --execute returns before the replicas are copied, and a broker cannot lead until it is in the
 * ISR. The text is that of ReassignPartitionsCommand.curReassignmentsToString(). */
static void add_wait_for_copies(const struct action *a, struct bytes *out)
{
    if (a->plan.copies_data && out->size > 0) {
        kafka_command_begin(out, a, "until kafka-reassign-partitions.sh");
        bytes_printf(out, " --list | grep 'No partition reassignments'; do sleep 5; done");
    }
}

void kafka_command_partitions(const struct action *a, struct bytes *out)
{
    const struct action_plan *plan = &a->plan;
    LOCAL_BYTES(elections);
    add_reassignments(a, ACTION_PHASE_REPLICAS, out);
    if (list_partitions(plan, ACTION_PHASE_LEADERS, &elections) > 0) {
        add_wait_for_copies(a, out);
        kafka_command_begin(out, a, "kafka-leader-election.sh");
        kafka_command_option(out, "--election-type", plan->unclean ? "unclean" : "preferred");
        if (plan->row_count == 1) {
            kafka_command_option(out, "--topic", plan->rows[0].topic);
            bytes_printf(out, " --partition %d", (int)plan->rows[0].partition);
        } else {
            kafka_command_file(out, "--path-to-json-file", (char *)elections.data);
        }
    }
    add_reassignments(a, ACTION_PHASE_ORDER, out);
}

char *action_kafka_command(const struct action *a)
{
    const struct action_ops *ops = a->spec.ops;
    struct bytes out = {0};
    if (!action_plan_is_mixed(&a->plan)) {
        (ops->preview.kafka_command != NULL ? ops->preview.kafka_command
                                            : kafka_command_partitions)(a, &out);
    }
    bytes_printf(&out, "%s", out.size == 0 ? KAFKA_COMMAND_NONE : "");
    return (char *)out.data;
}
