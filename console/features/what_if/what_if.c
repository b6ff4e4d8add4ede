#include "console/base/advice.h"
#include "console/base/json_strings.h"
#include "console/core/app/output/poll_once.h"
#include "console/core/app/output/print_action.h"
#include "console/core/app/output/sampling.h"
#include "console/core/change_journal/change_file.h"
#include "console/core/engine/kafka_command.h"
#include "console/core/health/voters.h"
#include "console/core/prediction/outage_report.h"
#include "console/features/what_if/commands.h"
#include "console/features/what_if/outage_text.h"
#include "console/features/what_if/screens.h"

enum { MAX_ROWS = 20 }; /* In each list of the table format. */

/* Returns the shell command for a move, allocated in `arena`. `options` select the cluster. */
static const char *move_command(const struct outage_partition_risk *risk, const char *options,
                                struct arena *arena)
{
    char replicas[TEXT_MAX] = "";
    LOCAL_BYTES(words);
    char *name =
        TEXT_FORMAT("%s-%d", risk->partition->topic->name, (int)risk->partition->partition);
    outage_ids_text(risk->replicas, risk->replica_count, replicas);
    advice_quote(&words, name);
    kafka_command_option(&words, "", replicas);
    /* A topic's name may start with a hyphen. */
    return name[0] == '-' ? arena_printf(arena, "barnabas partition reassign%s -- %s", options,
                                         (const char *)words.data)
                          : arena_printf(arena, "barnabas partition reassign %s%s",
                                         (const char *)words.data, options);
}

static void print_moves(const struct outage_report *r, const char *options, int limit,
                        struct arena *arena)
{
    for (int i = 0; i < r->partition_count && limit > 0; i++) {
        if (r->partitions[i].replica_count > 0) {
            puts(move_command(&r->partitions[i], options, arena));
            limit--;
        }
    }
}

static void print_omitted(int count, const char *option)
{
    if (count > MAX_ROWS) {
        printf("... and %s more; %s lists all\n", TEXT_COUNT(count - MAX_ROWS), option);
    }
}

static void print_partitions(const struct outage_report *r)
{
    int count = MIN(r->partition_count, MAX_ROWS);
    int cells = 0;
    for (int i = 0; i < count; i++) {
        cells = MAX(cells, text_cells(r->partitions[i].partition->topic->name) + 6);
    }
    cells = MAX(cells, 9);
    printf("\n%s  %-16s  %-8s  %s\n", text_fit("partition", cells, TEXT_LEFT, TEXT_BUFFER),
           "effect", "ISR left", "remedy");
    FOR_EACH(risk, r->partitions, count) {
        char *text =
            TEXT_FORMAT("%s-%d", risk->partition->topic->name, (int)risk->partition->partition);
        printf("%s  %-16s  %8d  %s\n", text_fit(text, cells, TEXT_LEFT, TEXT_BUFFER),
               outage_effect_name(risk->predicted.effect), risk->predicted.in_sync_left,
               risk->replica_count > 0 ? "reassign it"
               : risk->advice != NULL  ? risk->advice
                                       : "run a majority of the voters on other nodes");
    }
    print_omitted(r->partition_count, "--format json");
}

static void print_clients(const char *noun, const struct outage_client_risk *risks, int count,
                          void (*describe)(const struct outage_client_risk *, char out[TEXT_MAX]))
{
    for (int i = 0; i < MIN(count, MAX_ROWS); i++) {
        char text[TEXT_MAX] = "";
        describe(&risks[i], text);
        printf("%s%s %s: %s\n", i == 0 ? "\n" : "", noun, TEXT_SAFE(risks[i].name), text);
    }
    print_omitted(count, "--format json");
}

static void print_summary(const struct outage_report *r, const char *prefix)
{
    char line[TEXT_MAX] = "";
    for (int i = 0; outage_report_line(r, i, line); i++) {
        printf("%s%s\n", prefix, TEXT_SAFE(line));
        line[0] = '\0';
    }
    for (int i = 0; i < r->note_count; i++) {
        printf("%s%s\n", prefix, TEXT_SAFE(r->notes[i]));
    }
}

static void print_table(const struct outage_report *r, const char *options, struct arena *arena)
{
    print_summary(r, "");
    if (r->partition_count > 0) {
        print_partitions(r);
    }
    print_clients("group", r->groups, r->group_count, outage_group_text);
    print_clients("transaction", r->transactions, r->transaction_count, outage_transaction_text);
    if (r->move_count > 0) {
        printf("\nMoves that remove the risk (%s of %s partitions):\n", TEXT_COUNT(r->move_count),
               TEXT_COUNT(r->partition_count));
        print_moves(r, options, MAX_ROWS, arena);
        print_omitted(r->move_count, "--commands");
    }
}

static void print_commands(const struct outage_report *r, const char *options, struct arena *arena)
{
    print_summary(r, "# ");
    printf("# Moves that remove the risk (%s of %s partitions):\nset -e\n",
           TEXT_COUNT(r->move_count), TEXT_COUNT(r->partition_count));
    print_moves(r, options, r->move_count, arena);
}

static json_t *json_partitions(const struct outage_report *r, const char *options,
                               struct arena *arena)
{
    json_t *list = json_array();
    FOR_EACH(risk, r->partitions, r->partition_count) {
        json_t *move =
            risk->replica_count == 0
                ? json_null()
                : json_pack("{so so}", "replicas",
                            change_file_brokers(
                                (struct action_brokers){risk->replicas, risk->replica_count}),
                            "command", json_text_encode(move_command(risk, options, arena)));
        json_array_append_new(list,
                              json_pack("{so si ss si so so so}", "topic",
                                        json_text_encode(risk->partition->topic->name), "partition",
                                        (int)risk->partition->partition, "effect",
                                        outage_effect_name(risk->predicted.effect), "in_sync_left",
                                        risk->predicted.in_sync_left, "min_isr",
                                        change_file_number(risk->predicted.min_isr), "move", move,
                                        "advice", json_text_encode(risk->advice)));
    }
    return list;
}

static json_t *json_clients(const char *key, const struct outage_client_risk *risks, int count)
{
    json_t *list = json_array();
    for (int i = 0; i < count; i++) {
        json_array_append_new(list, json_pack("{so ss si ss}", key, json_text_encode(risks[i].name),
                                              "coordinator_effect",
                                              outage_effect_name(risks[i].coordinator),
                                              "affected_partitions", risks[i].partition_count,
                                              "worst_effect", outage_effect_name(risks[i].worst)));
    }
    return list;
}

static json_t *json_quorum(const struct outage_report *r)
{
    const struct model *m = r->outage.model;
    int voters = model_count_voters(m).all;
    return voters == 0
               ? json_null()
               : json_pack("{si si sb sb}", "voters", voters, "voters_left", r->outage.voters_left,
                           "lost", r->outage.loses_quorum || model_quorum_is_lost(m),
                           "loses_active_controller",
                           outage_includes(&r->outage, m->quorum.leader));
}

static json_t *json_report(const struct outage_report *r, const char *options, struct arena *arena)
{
    char summary[TEXT_MAX] = "";
    outage_report_line(r, 0, summary);
    json_t *notes = JSON_ARRAY_OF(item, r->notes, r->note_count, json_text_encode(*item));
    return json_pack(
        "{so so so sb so so so so so}", "nodes",
        change_file_brokers((struct action_brokers){r->outage.nodes, r->outage.node_count}), "safe",
        r->verdict.safety == OUTAGE_UNKNOWN ? json_null()
                                            : json_boolean(r->verdict.safety == OUTAGE_SAFE),
        "summary", json_text_encode(summary), "complete", r->is_complete, "notes", notes, "quorum",
        json_quorum(r), "partitions", json_partitions(r, options, arena), "groups",
        json_clients("group", r->groups, r->group_count), "transactions",
        json_clients("transactional_id", r->transactions, r->transaction_count));
}

json_t *what_if_json(const struct view *v)
{
    LOCAL_ARENA(arena);
    struct outage outage;
    json_t *document = NULL;
    if (outage_select(v->model, v->scope.name, v->state, &arena, &outage, NULL) == ERR_NONE) {
        struct outage_report r = outage_report_of(&outage, &arena);
        document = json_report(&r, "", &arena);
    }
    return document != NULL ? document : json_object();
}

static int fail(const char *message)
{
    PRINT_ERROR("%s", TEXT_SAFE(message));
    return CHECK_UNKNOWN;
}

static int report(const struct options *o, const struct model *m, struct arena *arena)
{
    const struct what_if_options *given = o->own;
    static const int statuses[] = {[OUTAGE_SAFE] = CHECK_OK,
                                   [OUTAGE_UNKNOWN] = CHECK_UNKNOWN,
                                   [OUTAGE_UNSAFE] = CHECK_CRITICAL};
    struct outage outage;
    struct err_text text;
    const struct model_part *metadata = &m->parts[MODEL_CLUSTER];
    if (metadata->read_ms == 0 && metadata->error != NULL) {
        return fail(metadata->error);
    }
    if (outage_select(m, given->rack, given->brokers, arena, &outage, &text) != ERR_NONE) {
        return fail(text.text);
    }
    struct outage_report r = outage_report_of(&outage, arena);
    const char *options = print_connection_options(&o->target, arena);
    if (o->format == FORMAT_JSON) {
        json_text_print_new(json_report(&r, options, arena), stdout);
    } else if (given->prints_commands) {
        print_commands(&r, options, arena);
    } else {
        print_table(&r, options, arena);
    }
    return fflush(stdout) == 0 ? statuses[r.verdict.safety] : CHECK_UNKNOWN;
}

enum err what_if_prepare(struct options *o, struct err_text *text)
{
    const struct what_if_options *given = o->own;
    if (given->rack == NULL && given->brokers == NULL) {
        err_set(text, "cluster what-if needs the nodes that fail: --rack RACK or --broker ID,...");
        return ERR_INVALID;
    }
    err_set(text, "--commands cannot be combined with --format json, which has the commands too");
    return given->prints_commands && o->format == FORMAT_JSON ? ERR_INVALID : ERR_NONE;
}

int what_if_run(const struct options *o)
{
    const struct model *m = NULL;
    struct poll_scope scope = {
        .parts = OUTAGE_REPORT_PARTS, .everything = true, .restart_safety = true};
    if (poll_once_or_report(o, &scope, once_quorum_wait_ms, &m) != 0) {
        return CHECK_UNKNOWN;
    }
    LOCAL_ARENA(arena);
    int status = report(o, m, &arena);
    model_unref(m);
    return status;
}
