/* What the actions on a Kafka Connect connector share: reading it, one request, and the read-back.
 * Unmasked values exist only in the arguments, the query, and the `data` of the plan and its rows.
 */
#pragma once

#include "console/core/engine/action_ops.h"
#include "console/features/connect/connector_secrets.h"
#include "console/features/connect/facts.h"

struct rest_response;

#define CONNECTOR_STATE_ROW "(state)"

/* A setting, or a partition and its offset. */
struct connector_value {
    const char *key;
    const char *value; /* NULL removes it. */
};

enum connector_progress { CONNECTOR_PENDING, CONNECTOR_FAILING, CONNECTOR_IDLE, CONNECTOR_READY };

/* The spec->data of every kind. */
struct connector_args {
    const char *id; /* [CLUSTER/]NAME */
    struct word_list words; /* The arguments after it. */
    struct connector_value *values;
    int value_count;
    bool has_file;
    const char *state; /* The wanted state, or NULL. */
    bool only_failed;
    bool has_task;
    int32_t task;
    int repeated_queries;
    /* The result of the read-back, and when it was first seen. */
    enum connector_progress progress;
    int64_t progress_ms;
};

/* The spec->queried of every kind. The query owns the JSON values, each of which may be NULL. */
struct connector {
    const char *id;
    const char *name;
    const char *path;
    const char *state;
    struct model_connector live; /* Only its status, its tasks and a sink's topics. */
    bool is_sink;
    json_t *worker; /* From GET /. */
    json_t *config; /* NULL if the connector does not exist. */
    json_t *values; /* What the rows are compared with: `config`, unless the kind replaces it. */
    json_t *former; /* The configs before and after the change. */
    json_t *wanted;
    json_t *types;      /* As in struct connector_secrets. */
    json_t *validation; /* The worker's verdict on `wanted`. */
    json_t *partitions; /* Maps each key of `values` to the partition in the worker's key order. */
    const char *error;  /* Why the validation request failed, unmasked; or NULL. */
    void (*read_more)(struct action_query *q);
};

/* Tests for this console's mask, and for the asterisks that some servers return for a password. */
bool connector_is_masked(const char *key, const char *value);
#define CONNECTOR_SECRETS(c)                                                                       \
    (&(struct connector_secrets){(c)->types, {(c)->config, (c)->wanted, (c)->former}})
#define CONNECTOR_SCRUB(arena, c, text) connector_secret_scrub(arena, text, CONNECTOR_SECRETS(c))
/* Returns a new JSON object that the query owns. */
json_t *connector_new_object(struct action_query *q);
/* Reads a JSON object or a properties file. The caller owns the result, which is NULL on error. */
json_t *connector_read_file(const char *path, struct err_text *text);

/* Starts a query. `read_more`, which may be NULL, runs once the config is known. */
void connector_query_with(struct action_query *q, void (*read_more)(struct action_query *q));

/* Starts the plan "VERB connector ID" for up to `rows` rows. Returns false, and sets `text`, if the
 * connector does not exist. */
bool connector_plan_begin(struct action_plan *plan, const struct connector *c, const char *verb,
                          size_t rows, struct err_text *text);
/* Adds a row with masked texts. The read-back waits for `expected`, unless that is NULL. */
void connector_plan_row(struct action_plan *plan, const struct connector *c, const char *name,
                        const char *from, const char *to, const struct connector_value *expected);
/* Completes the plan. `path` follows the connector's, or is NULL to create it. Copies `body`. */
void connector_plan_request(struct action_plan *plan, const struct connector *c, const char *method,
                            const char *path, const json_t *body);
/* Gives the reason why the plan is impossible, and evaluates to true. */
#define CONNECTOR_REFUSE(plan, ...) (text_sanitize(TEXT_FORMAT(__VA_ARGS__), (plan)->notice), true)
bool connector_row_is_masked(const struct action_row *row);
/* Like undo_restores_text(), but exact, and leaves out masked rows. `plan` may be NULL. */
bool connector_restores(struct action_plan *plan, const struct action_row *row,
                        const char *current);
/* Returns true for RUNNING, PAUSED and STOPPED, which a request can set. */
bool connector_is_target_state(const char *state);
#define CONNECTOR_HAS_FAILED(c) (connector_worst_status(&(c)->live)->state == CONNECT_FAILED)
/* Returns false for a name that no path of the REST API reaches. */
bool connector_is_addressable(const char *name);
/* Returns the verb of the request that sets a target state, or "restart" for NULL. */
const char *connector_verb(const char *state);
#define CONNECTOR_RESTART_QUERY(args)                                                              \
    ((args)->only_failed ? "?includeTasks=true&onlyFailed=true" : "?includeTasks=true")
/* Returns true if it has discarded the query, to repeat it after a temporary error. */
bool connector_repeats_query(struct action_query *q, const struct rest_response *r);
/* Compares the connector and its tasks with the wanted state, and explains the result in `why`. */
enum connector_progress connector_check_status(const struct model_connector *c,
                                               const struct connector_args *args, bool is_new,
                                               char why[TEXT_MAX]);
/* Records the result of a read-back. Returns true once it has lasted long enough to be final. */
bool connector_has_settled(struct action *a, enum connector_progress progress, bool had_failure,
                           bool is_running);

/* Operations of struct action_ops. */
enum err connector_set_id(struct action_spec *spec, const char *word, struct err_text *text);
extern const struct parameter connector_parameters[];
extern const struct action_service connector_service;
void connector_query(struct action_query *q, const struct action_spec *spec, const struct model *m);
void connector_format_row(const struct action_row *row, char out[TEXT_MAX]);
void connector_send(struct admin_request *r, const struct action *a);
enum batch_step connector_advance(struct action *a, const struct model *m, char why[TEXT_MAX]);
bool connector_verify(const struct action *a, const struct model *m, char now[TEXT_MAX]);
void connector_report_restart(const struct action *a, char headline[TEXT_MAX]);
enum err connector_undo(struct action_spec *spec, struct err_text *text);

#define CONNECTOR_SERVICE_OPS(kind)                                                                \
    .name = "connector-" kind, .data_size = sizeof(struct connector_args),                         \
    .arguments = {connector_set_id}, .parameters = connector_parameters,                           \
    .service = &connector_service, .reads.awaited_node = "Kafka Connect",                          \
    .reads.extra_timeout_ms = ADMIN_TIMEOUT_MS, .preview.row = connector_format_row,               \
    .outcome.failed = "The change failed",                                                         \
    .replay.lasting_effect = "what connectors read, wrote or missed in the meantime"
#define CONNECTOR_OPS(kind)                                                                        \
    CONNECTOR_SERVICE_OPS(kind), .send = connector_send, .advance = connector_advance,             \
        .verify = connector_verify, .outcome.state_label = "connector"
