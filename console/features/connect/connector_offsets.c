/* Alters and resets the offsets of a stopped connector (KIP-875).
 *
 * A sink's partition is written as "orders-3" and its offset as a number. Those of a source are
 * JSON objects. They are compared with sorted keys, but the worker finds a partition by its text,
 * so requests and the change journal keep the key order in which the worker lists it. */
#include "console/base/advice.h"
#include "console/base/json_strings.h"
#include "console/core/engine/action_rest.h"
#include "console/core/engine/change_entry.h"
#include "console/core/engine/consequences.h"
#include "console/core/engine/undo.h"
#include "console/features/connect/connect_poller.h"
#include "console/features/connect/connector_action.h"
#include "console/features/connect/kinds.h"

static const char *format_object(struct arena *arena, const json_t *object, size_t flags)
{
    AUTO_FREE char *text = json_is_object(object) ? json_dumps(object, JSON_COMPACT | flags) : NULL;
    return arena_strdup_or_null(arena, text);
}

/* Reads "orders-3", or the worker's JSON for it. */
static bool parse_sink_partition(const char *text, char topic[ACTION_TOPIC_BYTES], int32_t *number)
{
    json_auto_t *object = json_loads(text, 0, NULL);
    const char *name = NULL;
    json_int_t n = 0;
    bool is_json = json_unpack(object, "{ss sI}", "kafka_topic", &name, "kafka_partition", &n) == 0;
    return text != NULL && text_parse_partition(is_json ? TEXT_FORMAT("%s:%lld", name, n) : text,
                                                topic, ACTION_TOPIC_BYTES, number);
}

/* Returns the form in which offsets are compared. The key is NULL if `v` is malformed. */
static struct connector_value normalize(struct arena *arena, bool is_sink, struct connector_value v)
{
    char topic[ACTION_TOPIC_BYTES];
    int32_t number = 0;
    json_auto_t *object = json_loads(v.value, JSON_ALLOW_NUL, NULL);
    json_auto_t *partition = json_loads(v.key, JSON_ALLOW_NUL, NULL);
    json_int_t n = 0;
    const char *offset = !is_sink ? format_object(arena, object, JSON_SORT_KEYS)
                         : json_unpack(object, "{sI}", "kafka_offset", &n) == 0
                             ? arena_printf(arena, "%lld", n)
                             : v.value;
    const char *key = !is_sink ? format_object(arena, partition, JSON_SORT_KEYS)
                      : parse_sink_partition(v.key, topic, &number)
                          ? arena_printf(arena, "%s-%d", topic, (int)number)
                          : NULL;
    return (struct connector_value){offset == NULL && v.value != NULL ? NULL : key, offset};
}

/* Reads one element of "offsets". The key is NULL if it is malformed. */
static struct connector_value read_entry(struct arena *arena, const json_t *entry)
{
    const json_t *offset = json_object_get(entry, "offset");
    const char *key = format_object(arena, json_object_get(entry, "partition"), 0);
    return (struct connector_value){json_is_object(offset) || json_is_null(offset) ? key : NULL,
                                    format_object(arena, offset, 0)};
}

static struct connector_value read_word(struct arena *arena, const char *word)
{
    json_error_t end;
    json_auto_t *partition = json_loads(word, JSON_DISABLE_EOF_CHECK, &end);
    const char *equals = strchr(word + (partition != NULL ? end.position : 0), '=');
    if (equals == NULL) {
        return (struct connector_value){0};
    }
    return (struct connector_value){arena_printf(arena, "%.*s", (int)(equals - word), word),
                                    str_equal(equals, "=none") ? NULL
                                                               : arena_strdup(arena, equals + 1)};
}

static enum err parse(struct action_spec *spec, struct err_text *text)
{
    struct connector_args *args = spec->data;
    const struct word_list words = args->words;
    args->has_file = words.count == 1 && words.items[0][0] == '@';
    json_auto_t *file = args->has_file ? connector_read_file(words.items[0] + 1, text) : NULL;
    const json_t *list = json_object_get(file, "offsets");
    if (args->has_file && file == NULL) {
        return ERR_INVALID;
    }
    args->value_count = args->has_file ? (int)json_array_size(list) : words.count;
    args->values = arena_array(&spec->arena, (size_t)args->value_count + 1, sizeof *args->values);
    for (int i = 0; i < args->value_count; i++) {
        args->values[i] = args->has_file ? read_entry(&spec->arena, json_array_get(list, (size_t)i))
                                         : read_word(&spec->arena, words.items[i]);
    }
    err_set(text, "expected PARTITION=OFFSET, or @FILE with {\"offsets\": [{\"partition\": {...}, "
                  "\"offset\": {...}}]}");
    return args->value_count > 0 && ARRAY_ALL(v, args->values, args->value_count, v->key != NULL)
               ? ERR_NONE
               : ERR_INVALID;
}

static void poll_scope(const struct action_spec *spec, struct poll_scope *scope)
{
    const struct connector_args *args = spec->data;
    char topic[ACTION_TOPIC_BYTES];
    int32_t number = 0;
    FOR_EACH(v, args->values, args->value_count) {
        if (parse_sink_partition(v->key, topic, &number)) {
            poll_scope_add_partition(scope, topic, number);
        }
    }
}

static void read_offsets(struct action_query *q, const struct rest_response *r, UNUSED void *item)
{
    struct connector *c = q->data;
    const json_t *list = json_object_get(r->body, "offsets");
    bool is_valid = json_is_array(list);
    c->values = connector_new_object(q);
    c->partitions = connector_new_object(q);
    for (size_t i = 0; is_valid && i < json_array_size(list); i++) {
        struct connector_value listed = read_entry(&q->arena, json_array_get(list, i));
        struct connector_value v = normalize(&q->arena, c->is_sink, listed);
        is_valid = json_object_set_new(c->partitions, v.key, json_string(listed.key)) == 0;
        json_object_set_new(c->values, v.key, json_string(v.value));
    }
    if (!is_valid) {
        const char *error =
            r->error == ERR_NONE ? "the response is malformed" : connect_parse_error(&q->arena, r);
        err_set(&q->error, "cannot read the offsets: %s", CONNECTOR_SCRUB(&q->arena, c, error));
    }
}

static void query_offsets(struct action_query *q)
{
    const struct connector *c = q->data;
    if (c->config != NULL) {
        action_rest_query(q, "GET", arena_printf(&q->arena, "%s/offsets", c->path), NULL,
                          read_offsets, NULL);
    }
}

static void query(struct action_query *q, UNUSED const struct action_spec *spec,
                  UNUSED const struct model *m)
{
    connector_query_with(q, query_offsets);
}

static bool reads_this_cluster(const struct connector *c, const struct model *m)
{
    return c->is_sink && str_equal(JSON_TEXT(c->worker, "kafka_cluster_id"), m->cluster_id) &&
           JSON_TEXT(c->config, "consumer.override.bootstrap.servers") == NULL;
}

/* The worker accepts any offset of any topic, so this checks it, and resolves earliest and latest.
 * Returns true if it has refused the plan. */
static bool refuse_sink_offset(struct action_plan *plan, const struct connector *c,
                               const struct model *m, struct connector_value *v)
{
    char topic[ACTION_TOPIC_BYTES];
    int32_t number = 0;
    int64_t offset = 0;
    parse_sink_partition(v->key, topic, &number);
    const struct model_partition *p = model_find_partition(m, topic, number);
    bool is_number = str_parse_unsigned(v->value, INT64_MAX, &offset);
    if (!is_number && !str_equal(v->value, "earliest") && !str_equal(v->value, "latest")) {
        return CONNECTOR_REFUSE(plan, "%s: expected an offset, earliest, latest or none.", v->key);
    }
    if (c->live.has_topics && !connector_uses_topic(&c->live, topic)) {
        return CONNECTOR_REFUSE(plan, "The connector does not read topic %s.", topic);
    }
    if (!reads_this_cluster(c, m)) {
        text_format(plan->notice,
                    "The connector may read another Kafka cluster, so the offsets %s.",
                    is_number ? "were not checked" : "must be numbers");
        v->value = arena_printf(&plan->arena, "%" PRId64, offset);
        return !is_number;
    }
    if (p == NULL) {
        return CONNECTOR_REFUSE(plan, "Partition %s does not exist.", v->key);
    }
    if (!model_known(p->log_start_offset) || !model_known(p->high_watermark)) {
        plan->pending = true;
        return CONNECTOR_REFUSE(plan, "Waiting for the leader of %s to report its offsets.",
                                v->key);
    }
    offset = is_number ? offset : v->value[0] == 'e' ? p->log_start_offset : p->high_watermark;
    const struct action_plan *shown = is_number ? NULL : plan->previewed;
    const struct action_row *row =
        shown == NULL ? NULL
                      : ARRAY_FIND(r, shown->rows, shown->row_count, str_equal(r->topic, v->key));
    v->value = row != NULL ? row->to_text : arena_printf(&plan->arena, "%" PRId64, offset);
    return (offset < p->log_start_offset || offset > p->high_watermark) &&
           CONNECTOR_REFUSE(plan,
                            "Offset %" PRId64 " is outside the log of %s, which spans %" PRId64
                            " to %" PRId64 ".",
                            offset, v->key, p->log_start_offset, p->high_watermark);
}

#define MASKED_OFFSET(plan, text) secret_text_mask(&(plan)->arena, "", text)

/* Plans the normalized change `v`. `given` is its partition as it was typed or recorded. */
static void add_change(struct action_plan *plan, const struct connector *c, const char *given,
                       struct connector_value v, json_t *list)
{
    char topic[ACTION_TOPIC_BYTES];
    int32_t number = 0;
    const char *listed = JSON_TEXT(c->partitions, v.key);
    const char *now = JSON_TEXT(c->values, v.key);
    const char *name = c->is_sink ? v.key : listed != NULL ? listed : given;
    if (!c->is_sink && listed != NULL && now == NULL) {
        /* The task wrote the keys in another order. GET would even show the ineffective change. */
        action_leave_out(plan, MASKED_OFFSET(plan, name), -1,
                         "the worker cannot reach this offset, so the task would not see a change");
    } else if (!str_equal(now, v.value)) {
        json_t *partition =
            c->is_sink && parse_sink_partition(name, topic, &number)
                ? json_pack("{ss si}", "kafka_topic", topic, "kafka_partition", number)
                : json_loads(name, JSON_ALLOW_NUL, NULL);
        const char *offset =
            c->is_sink && v.value != NULL ? TEXT_FORMAT("{\"kafka_offset\":%s}", v.value) : v.value;
        json_array_append_new(list, json_pack("{so so?}", "partition", partition, "offset",
                                              json_loads(offset, JSON_ALLOW_NUL, NULL)));
        connector_plan_row(plan, c, MASKED_OFFSET(plan, name), MASKED_OFFSET(plan, now),
                           MASKED_OFFSET(plan, v.value), &v);
    }
}

/* Plans the operator's offsets. Returns true if it has refused the plan. */
static bool add_arguments(struct action_plan *plan, const struct action_spec *spec,
                          const struct model *m, json_t *list)
{
    const struct connector_args *args = spec->data;
    const struct connector *c = spec->queried;
    json_auto_t *seen = json_object();
    FOR_EACH(given, args->values, args->value_count) {
        struct connector_value v = normalize(&plan->arena, c->is_sink, *given);
        if (json_object_get(seen, v.key) != NULL ||
            json_object_set(seen, v.key, json_true()) != 0 || connector_is_masked("", v.key) ||
            connector_is_masked("", v.value)) {
            return CONNECTOR_REFUSE(
                plan, "Give each partition once and without masked text, as in %s.",
                c->is_sink ? "orders-0=42" : "'{\"table\":\"a\"}={\"row\":42}'");
        }
        if (c->is_sink && v.value != NULL && refuse_sink_offset(plan, c, m, &v)) {
            return true;
        }
        if (!c->is_sink && json_object_get(c->partitions, v.key) == NULL) {
            text_format(plan->notice, "A partition is new. The task finds it only if it uses the "
                                      "same keys in the same order.");
        }
        add_change(plan, c, given->key, v, list);
    }
    return false;
}

/* The offsets of a source or of another cluster get no topic, so their figures are unknown. */
static void declare_effects(struct action_plan *plan, const struct connector *c,
                            const struct model *m)
{
    FOR_EACH(row, plan->rows, plan->row_count) {
        char topic[ACTION_TOPIC_BYTES] = "";
        struct effect e = {EFFECT_MOVES_OFFSET, topic, .from = MODEL_NONE, .to = MODEL_NONE};
        if (reads_this_cluster(c, m) && parse_sink_partition(row->topic, topic, &e.partition)) {
            e.from = row->from_text != NULL ? strtoll(row->from_text, NULL, 10) : MODEL_NONE;
            e.to = row->to_text != NULL ? strtoll(row->to_text, NULL, 10) : MODEL_NONE;
        }
        consequences_declare(plan, e);
    }
}

static bool plan_offsets(struct action_plan *plan, const struct action_spec *spec,
                         const struct model *m, struct err_text *text)
{
    const struct connector_args *args = spec->data;
    const struct connector *c = spec->queried;
    int count = spec->undo ? spec->entry->row_count : args->value_count;
    bool resets = count == 0;
    json_auto_t *list = json_array();
    if (!connector_plan_begin(plan, c, resets ? "Reset the offsets of" : "Alter the offsets of",
                              (size_t)count + json_object_size(c->partitions), text)) {
        return false;
    }
    /* A failed connector can stay FAILED after a stop; the worker then checks the state. */
    if (!str_equal(c->state, "STOPPED") && !str_equal(c->state, "FAILED")) {
        return CONNECTOR_REFUSE(
            plan, "The connector is %s. Stop it first with `barnabas connector stop %s`.", c->state,
            ADVICE_NAME(c->id));
    }
    if (add_arguments(plan, spec, m, list)) {
        return true;
    }
    for (int i = 0; spec->undo && i < count; i++) {
        const struct action_row *row = &spec->entry->rows[i];
        struct connector_value v = normalize(&plan->arena, c->is_sink,
                                             (struct connector_value){row->topic, row->from_text});
        if (v.key == NULL && !connector_row_is_masked(row)) {
            return CONNECTOR_REFUSE(plan, "The connector's type has changed since.");
        }
        if (connector_restores(plan, row, JSON_TEXT(c->values, v.key))) {
            add_change(plan, c, row->topic, v, list);
        }
    }
    if (resets) {
        JSON_FOR_EACH_KEY(key, c->partitions) {
            add_change(plan, c, key, (struct connector_value){key, NULL}, list);
        }
        text_add(plan->notice, "When it is resumed, the connector starts as a new one would, and "
                               "may copy its data again.");
    }
    if (plan->row_count == 0) {
        plan->already_applied = true;
        return CONNECTOR_REFUSE(plan, "Nothing to do: no offset would change.");
    }
    if (ARRAY_ANY(row, plan->rows, plan->row_count, connector_row_is_masked(row))) {
        plan->irreversible = "the offsets have secrets, which the change journal does not keep";
        text_format(plan->confirm_name, "%s", c->name);
    }
    declare_effects(plan, c, m);
    /* DELETE would also hide the partitions that were left out. */
    json_auto_t *body =
        resets && plan->omission_count == 0 ? NULL : json_pack("{sO}", "offsets", list);
    connector_plan_request(plan, c, body == NULL ? "DELETE" : "PATCH", "/offsets", body);
    return true;
}

const struct action_ops action_connector_offsets = {
    CONNECTOR_OPS("offsets"),       .sharing = SHARES_TITLE, .parse = parse,
    .reads.poll_scope = poll_scope, .reads.query = query,    .plan = plan_offsets,
    .replay.undo = connector_undo,
};

const struct action_ops action_connector_reset = {CONNECTOR_OPS("offsets"), .reads.query = query,
                                                  .plan = plan_offsets,
                                                  .replay.undo = connector_undo};
