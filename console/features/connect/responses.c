#include "console/features/connect/responses.h"

#include "common/base/utf8.h"
#include "console/base/json_strings.h"
#include "console/base/natural_order.h"

enum {
    CONNECT_MAX_TOPICS = 10000,
    CONNECT_MAX_PASSWORDS = 256,   /* Of one plug-in. */
    CONNECT_TEXT_BYTES = 32 << 10, /* Of a trace, a setting or an offset. */
    TRACES_PER_CONNECTOR = 16,
    FRAMES_PER_EXCEPTION = 6,
    TRACE_BUDGET_BYTES = 2 << 20 /* Once a listing has this size, only the causes are kept. */
};

static const char *copy_shortened(struct arena *arena, const char *text, size_t max_bytes)
{
    size_t size = text == NULL ? 0 : utf8_prefix_size(text, strlen(text), max_bytes);
    return text == NULL
               ? NULL
               : arena_printf(arena, "%.*s%s", (int)size, text, text[size] != '\0' ? "..." : "");
}

static const char *copy_string_at(struct arena *arena, const json_t *object, const char *key)
{
    return copy_shortened(arena, JSON_TEXT(object, key), TEXT_MAX);
}

void connect_parse_types(json_t *types, const char *plugin, const json_t *body)
{
    json_auto_t *names = json_object();
    bool is_valid = json_is_array(body);
    JSON_FOR_EACH(entry, body) {
        const json_t *definition = plugin[0] == '\0' ? json_object_get(entry, "definition") : entry;
        const char *name = JSON_TEXT(definition, "name");
        if (str_equal(JSON_TEXT(definition, "type"), "PASSWORD")) {
            is_valid = is_valid && name != NULL && strlen(name) < TEXT_MAX;
            json_object_set(names, name, json_true());
        }
    }
    if (is_valid && json_object_size(names) <= CONNECT_MAX_PASSWORDS) {
        json_object_set(types, plugin, names);
    }
}

/* Returns the innermost exception of a Java stack trace as one line. */
static const char *find_root_cause(struct arena *arena, const char *trace)
{
    const char *cause = trace;
    for (const char *next; (next = strstr(cause, "\nCaused by: ")) != NULL;) {
        cause = next + strlen("\nCaused by: ");
    }
    /* The exception's package would fill a narrow screen. */
    for (const char *at = cause; isalnum((unsigned char)*at) || *at == '.'; at++) {
        cause = *at == '.' && isupper((unsigned char)at[1]) ? at + 1 : cause;
    }
    return arena_strdup(arena, TEXT_FORMAT("%.*s", (int)strcspn(cause, "\r\n"), cause));
}

/* Only frames are dropped before a trace is masked: a secret that was cut would not be found. */
static void parse_trace(struct arena *arena, const char *trace,
                        const struct connector_secrets *secrets, bool keeps_frames,
                        struct connect_status *out)
{
    LOCAL_ARENA(scratch);
    LOCAL_BYTES(kept);
    int frames = 0;
    for (size_t size; *trace != '\0'; trace += size) {
        size = strcspn(trace, "\n");
        size += trace[size] == '\n';
        frames = starts_with(trace, "\tat ") && !keeps_frames ? frames + 1 : 0;
        if (frames <= FRAMES_PER_EXCEPTION) {
            bytes_append(&kept, trace, size);
        } else if (frames == FRAMES_PER_EXCEPTION + 1) {
            bytes_printf(&kept, "\t...\n");
        }
    }
    bytes_append(&kept, "", 1);
    trace = connector_secret_scrub(&scratch, (const char *)kept.data, secrets);
    out->cause = find_root_cause(arena, trace);
    if (keeps_frames || arena->used_bytes < TRACE_BUDGET_BYTES) {
        out->trace = copy_shortened(arena, trace, CONNECT_TEXT_BYTES);
    }
}

DEFINE_ORDER(order_connect_settings, struct connect_setting, strcmp(a->name, b->name))
DEFINE_ORDER(order_connect_topics, struct connect_topic, strcmp(a->name, b->name))
DEFINE_ORDER(order_connect_tasks, struct connect_status, COMPARE(a->task, b->task))
DEFINE_ORDER(order_connect_offsets, struct connect_offset,
             natural_order_compare(a->partition, b->partition))

void connect_parse_status(struct arena *arena, const json_t *body,
                          const struct connector_secrets *secrets, bool keeps_frames,
                          struct model_connector *c)
{
    const json_t *tasks = json_object_get(body, "tasks");
    /* Without the config, the secrets in a trace cannot be found. */
    int traces_left = secrets->configs[0] != NULL ? TRACES_PER_CONNECTOR : 0;
    c->task_count = (int)json_array_size(tasks);
    c->tasks = arena_array(arena, json_array_size(tasks), sizeof *c->tasks);
    for (int i = -1; i < c->task_count; i++) {
        const json_t *part =
            i < 0 ? json_object_get(body, "connector") : json_array_get(tasks, (size_t)i);
        struct connect_status *s = i < 0 ? &c->status : &c->tasks[i];
        int state = FIND_INDEX(n, ARRAY_LENGTH(connect_state_names),
                               str_equal(connect_state_names[n], JSON_TEXT(part, "state")));
        s->task = i < 0 ? -1 : (int32_t)json_integer_value(json_object_get(part, "id"));
        s->state = state < 0 ? CONNECT_UNKNOWN : (enum connect_state)state;
        s->worker = copy_string_at(arena, part, "worker_id");
        if (JSON_TEXT(part, "trace") != NULL && traces_left-- > 0) {
            parse_trace(arena, JSON_TEXT(part, "trace"), secrets, keeps_frames, s);
        }
    }
    ARRAY_SORT(c->tasks, c->task_count, order_connect_tasks);
}

void connect_set_topics(struct arena *arena, struct model_connector *c, const char *list)
{
    size_t size = list == NULL ? 0 : strlen(list);
    size_t count = 1 + ARRAY_SUM(size_t, letter, list, size, *letter == ',');
    char *rest = NULL;
    /* Only the worker can resolve topics.regex or a placeholder. */
    if (size == 0 || strchr(list, '$') != NULL || count > CONNECT_MAX_TOPICS) {
        return;
    }
    c->topics = arena_array(arena, count, sizeof *c->topics);
    for (char *name = strtok_r(arena_strdup(arena, list), ",", &rest); name != NULL;
         name = strtok_r(NULL, ",", &rest)) {
        name += strspn(name, " \t\r\n");
        name[strcspn(name, " \t\r\n")] = '\0';
        c->topics[c->topic_count].name = name;
        c->topic_count += name[0] != '\0';
    }
    c->has_topics = true;
    ARRAY_SORT(c->topics, c->topic_count, order_connect_topics);
}

struct connector_secrets connect_find_secrets(const struct connect_listing *listing,
                                              const char *name)
{
    const json_t *info = json_object_get(json_object_get(listing->body, name), "info");
    return (struct connector_secrets){
        listing->types, {json_object_get(info, "config"), json_object_get(info, "former")}};
}

void connect_update_listing(struct connect_listing *listing, json_t *body)
{
    JSON_FOR_EACH_KEY(name, body) {
        struct connector_secrets old = connect_find_secrets(listing, name);
        json_t *info = json_object_get(json_object_get(body, name), "info");
        bool is_same = json_equal(old.configs[0], json_object_get(info, "config"));
        json_object_set(info, "former", old.configs[is_same ? 1 : 0]);
    }
    json_decref(listing->body);
    listing->body = json_incref(body);
}

static void parse_connector(struct arena *arena, const struct connect_listing *listing,
                            const json_t *status, struct model_connector *c)
{
    struct connector_secrets secrets = connect_find_secrets(listing, c->name);
    json_t *config = secrets.configs[0];
    bool is_described = str_equal(c->name, listing->described);
    c->id = str_equal(c->cluster, "default") ? c->name
                                             : arena_printf(arena, "%s/%s", c->cluster, c->name);
    c->class_name = copy_string_at(arena, config, "connector.class");
    c->type = str_equal(JSON_TEXT(status, "type"), "source") ? "source" : "unknown";
    connect_parse_status(arena, status, &secrets, is_described, c);
    if (str_equal(JSON_TEXT(status, "type"), "sink")) {
        const char *group = copy_string_at(arena, config, "consumer.override.group.id");
        c->type = "sink";
        c->group = group != NULL ? group : arena_printf(arena, "connect-%s", c->name);
        connect_set_topics(arena, c, JSON_TEXT(config, "topics"));
    }
    if (is_described) {
        c->config = arena_array(arena, json_object_size(config), sizeof *c->config);
        JSON_FOR_EACH_KEY(key, config) {
            LOCAL_ARENA(scratch);
            const char *value =
                connector_secret_mask(&scratch, key, JSON_TEXT(config, key), &secrets);
            c->config[c->config_count++] =
                (struct connect_setting){copy_shortened(arena, key, TEXT_MAX),
                                         copy_shortened(arena, value, CONNECT_TEXT_BYTES)};
        }
        ARRAY_SORT(c->config, c->config_count, order_connect_settings);
    }
}

const char *connect_parse_listing(struct arena *arena, const struct connect_listing *listing,
                                  struct model_connect *out)
{
    const char *malformed = "the response is not a list of connectors with their status; check "
                            "that the URL is that of a Kafka Connect worker, version 2.3 or later";
    const char *too_large = "the connectors exceed the console's limit of 5,000 or 16 MiB";
    json_t *body = listing->body;
    int count = 0;
    if (!json_is_object(body) || json_object_size(body) > CONNECT_MAX_CONNECTORS) {
        return json_is_object(body) ? too_large : malformed;
    }
    struct model_connector *all = arena_array(arena, json_object_size(body), sizeof *all);
    JSON_FOR_EACH_KEY(name, body) {
        const json_t *status = json_object_get(json_object_get(body, name), "status");
        if (status == NULL && json_object_get(json_object_get(body, name), "info") == NULL) {
            return malformed;
        }
        all[count].cluster = listing->cluster;
        all[count].name = arena_strdup(arena, name);
        parse_connector(arena, listing, status, &all[count++]);
        if (arena->used_bytes > CONNECT_MAX_BYTES) {
            return too_large;
        }
    }
    out->connectors = all;
    out->connector_count = count;
    return NULL;
}

json_t *connect_parse_topics(const json_t *body, const char *name)
{
    LOCAL_BYTES(list);
    const json_t *topics = json_object_get(json_object_get(body, name), "topics");
    JSON_FOR_EACH(topic, topics) {
        bytes_printf(&list, "%s,", json_is_string(topic) ? json_string_value(topic) : "");
    }
    bytes_append(&list, ",", sizeof ","); /* An empty string would mean "unknown". */
    return json_is_array(topics) ? json_string((const char *)list.data) : NULL;
}

/* A source's partition often holds the URL of its database. */
static const char *format_offset_part(struct arena *arena, const json_t *part)
{
    LOCAL_ARENA(scratch);
    AUTO_FREE char *text = json_dumps(part, JSON_COMPACT | JSON_ENCODE_ANY);
    return copy_shortened(arena, secret_text_mask(&scratch, "", text != NULL ? text : ""),
                          CONNECT_TEXT_BYTES);
}

bool connect_parse_offsets(struct arena *arena, const json_t *body, struct model_connect *out)
{
    const json_t *rows = json_object_get(body, "offsets");
    if (!json_is_array(rows) || json_array_size(rows) > CONNECT_MAX_ROWS) {
        return false;
    }
    out->offset_count = (int)json_array_size(rows);
    out->offsets = arena_array(arena, json_array_size(rows), sizeof *out->offsets);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *partition = json_object_get(json_array_get(rows, i), "partition");
        const json_t *offset = json_object_get(json_array_get(rows, i), "offset");
        const json_t *number = json_object_get(offset, "kafka_offset");
        const char *topic = number == NULL ? NULL : JSON_TEXT(partition, "kafka_topic");
        out->offsets[i] = (struct connect_offset){
            topic == NULL
                ? format_offset_part(arena, partition)
                : arena_printf(arena, "%s-%lld", topic,
                               json_integer_value(json_object_get(partition, "kafka_partition"))),
            json_is_object(offset) ? format_offset_part(arena, topic != NULL ? number : offset)
                                   : NULL};
    }
    ARRAY_SORT(out->offsets, out->offset_count, order_connect_offsets);
    return true;
}

bool connect_parse_plugins(struct arena *arena, const char *cluster, const json_t *body,
                           struct model_connect *out)
{
    size_t count = json_array_size(body);
    if (!json_is_array(body) || count > CONNECT_MAX_ROWS ||
        FIND_INDEX(i, count, JSON_TEXT(json_array_get(body, (size_t)i), "class") == NULL) >= 0) {
        return false;
    }
    out->plugin_count = (int)count;
    out->plugins = arena_array(arena, count, sizeof *out->plugins);
    for (size_t i = 0; i < count; i++) {
        const json_t *row = json_array_get(body, i);
        out->plugins[i] = (struct connect_plugin){cluster, copy_string_at(arena, row, "class"),
                                                  copy_string_at(arena, row, "type"),
                                                  copy_string_at(arena, row, "version")};
    }
    return true;
}
