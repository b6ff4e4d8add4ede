#include "console/cluster/responses/connect.h"

#include "common/base/utf8.h"
#include "console/model/connector_secrets.h"

enum {
    CONNECT_MAX_TOPICS = 10000,
    CONNECT_MAX_CLASSES = 1000,
    CONNECT_MAX_PASSWORDS = 256,   /* Of one plug-in. */
    CONNECT_TEXT_BYTES = 32 << 10, /* Of a trace, a setting or an offset. */
    TRACES_PER_CONNECTOR = 16,
    FRAMES_PER_EXCEPTION = 6,
    TRACE_BUDGET_BYTES = 2 << 20 /* Once a listing has this size, only the causes are kept. */
};

struct connector_parser {
    struct arena *arena;
    json_t *config;
    json_t *passwords; /* The keys of the type PASSWORD, or NULL if they are unknown. */
    bool is_described;
    int trace_count;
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

json_t *connect_parse_passwords(const json_t *body)
{
    json_t *names = json_array();
    for (size_t i = 0; i < json_array_size(body) && json_array_size(names) < CONNECT_MAX_PASSWORDS;
         i++) {
        json_t *name = json_object_get(json_array_get(body, i), "name");
        if (str_equal(JSON_TEXT(json_array_get(body, i), "type"), "PASSWORD") &&
            json_is_string(name) && json_string_length(name) < TEXT_MAX) {
            json_array_append(names, name);
        }
    }
    return names;
}

bool connect_find_plugin(const json_t *config, const char *key, char plugin[TEXT_MAX],
                         char prefix[TEXT_MAX])
{
    const char *value = JSON_TEXT(config, key);
    bool is_step = (starts_with(key, "transforms.") || starts_with(key, "predicates.")) &&
                   ends_with(key, ".type");
    bool is_converter = ends_with(key, ".converter");
    if (value == NULL || !(is_step || is_converter || str_equal(key, "connector.class"))) {
        return false;
    }
    value += strspn(value, " "); /* Kafka trims the name of a class. */
    text_format(plugin, "%.*s", (int)strcspn(value, " "), value);
    size_t size = is_step ? strlen(key) - strlen(".type") : is_converter ? strlen(key) : 0;
    text_format(prefix, "%.*s%s", (int)size, key, size > 0 ? "." : "");
    return plugin[0] != '\0';
}

/* Returns a new value for connector_parser.passwords. */
static json_t *find_password_keys(const struct connect_listing *listing, json_t *config)
{
    json_auto_t *keys = json_object();
    bool is_complete = true;
    for (void *at = json_object_iter(config); at != NULL; at = json_object_iter_next(config, at)) {
        char plugin[TEXT_MAX];
        char prefix[TEXT_MAX];
        if (!connect_find_plugin(config, json_object_iter_key(at), plugin, prefix)) {
            continue;
        }
        json_t *names = json_object_get(listing->passwords, plugin);
        if (names == NULL && json_object_size(listing->passwords) < CONNECT_MAX_CLASSES) {
            json_object_set_new(listing->passwords, plugin, json_null());
        }
        is_complete = is_complete && json_is_array(names);
        for (size_t i = 0; i < json_array_size(names); i++) {
            const char *name =
                TEXT_FORMAT("%s%s", prefix, json_string_value(json_array_get(names, i)));
            json_object_set(keys, name, json_object_get(config, name));
        }
    }
    return is_complete && config != NULL ? json_incref(keys) : NULL;
}

char *connect_root_cause(const char *trace, char out[TEXT_MAX])
{
    const char *cause = trace;
    for (const char *next; (next = strstr(cause, "\nCaused by: ")) != NULL;) {
        cause = next + strlen("\nCaused by: ");
    }
    /* The exception's package would fill a narrow screen. */
    for (const char *at = cause; isalnum((unsigned char)*at) || *at == '.'; at++) {
        cause = *at == '.' && isupper((unsigned char)at[1]) ? at + 1 : cause;
    }
    return text_format(out, "%.*s", (int)strcspn(cause, "\r\n"), cause);
}

/* Only frames are dropped before a trace is masked: a secret that was cut would not be found. */
static void parse_trace(const struct connector_parser *p, const char *trace,
                        struct connect_status *out)
{
    LOCAL_ARENA(scratch);
    LOCAL_BYTES(kept);
    int frames = 0;
    for (size_t size; *trace != '\0'; trace += size) {
        size = strcspn(trace, "\n");
        size += trace[size] == '\n';
        frames = starts_with(trace, "\tat ") && !p->is_described ? frames + 1 : 0;
        if (frames <= FRAMES_PER_EXCEPTION) {
            bytes_append(&kept, trace, size);
        } else if (frames == FRAMES_PER_EXCEPTION + 1) {
            bytes_printf(&kept, "\t...\n");
        }
    }
    bytes_append(&kept, "", 1);
    trace = connector_secret_scrub(&scratch, (const char *)kept.data, p->config, p->passwords);
    out->cause = arena_strdup(p->arena, connect_root_cause(trace, TEXT_BUFFER));
    if (p->is_described || p->arena->used_bytes < TRACE_BUDGET_BYTES) {
        out->trace = copy_shortened(p->arena, trace, CONNECT_TEXT_BYTES);
    }
}

static struct connect_status parse_connect_status(struct connector_parser *p, const json_t *status,
                                                  int32_t task)
{
    int state = FIND_INDEX(i, ARRAY_LENGTH(connect_state_names),
                           str_equal(connect_state_names[i], JSON_TEXT(status, "state")));
    struct connect_status s = {task, state < 0 ? CONNECT_UNKNOWN : (enum connect_state)state,
                               .worker = copy_string_at(p->arena, status, "worker_id")};
    const char *trace = JSON_TEXT(status, "trace");
    if (trace != NULL && p->passwords == NULL) {
        s.cause = "the trace is hidden until the worker reports which settings are passwords";
    } else if (trace != NULL && p->trace_count++ < TRACES_PER_CONNECTOR) {
        parse_trace(p, trace, &s);
    }
    return s;
}

DEFINE_ORDER(order_connect_settings, struct connect_setting, strcmp(a->name, b->name))
DEFINE_ORDER(order_connect_topics, struct connect_topic, strcmp(a->name, b->name))
DEFINE_ORDER(order_connect_tasks, struct connect_status, COMPARE(a->task, b->task))
DEFINE_ORDER(order_connect_offsets, struct connect_offset, strverscmp(a->partition, b->partition))

static void parse_connector_config(const struct connector_parser *p, struct model_connector *c)
{
    c->config = arena_array(p->arena, json_object_size(p->config), sizeof *c->config);
    for (void *at = json_object_iter(p->config); at != NULL;
         at = json_object_iter_next(p->config, at)) {
        LOCAL_ARENA(scratch);
        const char *key = json_object_iter_key(at);
        const char *value = connector_secret_mask(&scratch, key, JSON_TEXT(p->config, key),
                                                  json_object_get(p->passwords, key) != NULL);
        c->config[c->config_count++] =
            (struct connect_setting){copy_shortened(p->arena, key, TEXT_MAX),
                                     copy_shortened(p->arena, value, CONNECT_TEXT_BYTES)};
    }
    ARRAY_SORT(c->config, c->config_count, order_connect_settings);
}

void connect_set_topics(struct arena *arena, struct model_connector *c, const char *list)
{
    size_t size = strlen(list);
    size_t count = 1 + ARRAY_SUM(size_t, letter, list, size, *letter == ',');
    char *rest = NULL;
    if (count > CONNECT_MAX_TOPICS) {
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

static json_t *config_of_connector(const struct connect_listing *listing, const char *name)
{
    return json_object_get(json_object_get(json_object_get(listing->body, name), "info"), "config");
}

const char *connect_mask_error(struct arena *arena, const struct connect_listing *listing,
                               const char *error)
{
    json_t *config = config_of_connector(listing, listing->described);
    json_auto_t *passwords = find_password_keys(listing, config);
    return connector_secret_scrub(arena, error, config, passwords != NULL ? passwords : config);
}

static void parse_connector(struct arena *arena, const struct connect_listing *listing,
                            const json_t *status, struct model_connector *c)
{
    const json_t *own = json_object_get(status, "connector");
    const json_t *tasks = json_object_get(status, "tasks");
    struct connector_parser p = {arena, config_of_connector(listing, c->name),
                                 .is_described = str_equal(c->name, listing->described)};
    if (p.is_described || JSON_TEXT(own, "trace") != NULL ||
        FIND_INDEX(i, json_array_size(tasks),
                   JSON_TEXT(json_array_get(tasks, (size_t)i), "trace") != NULL) >= 0) {
        p.passwords = find_password_keys(listing, p.config);
    }
    c->id = str_equal(c->cluster, "default") ? c->name
                                             : arena_printf(arena, "%s/%s", c->cluster, c->name);
    c->class_name = copy_string_at(arena, p.config, "connector.class");
    c->type = str_equal(JSON_TEXT(status, "type"), "source") ? "source" : "unknown";
    c->status = parse_connect_status(&p, own, -1);
    c->tasks = arena_array(arena, json_array_size(tasks), sizeof *c->tasks);
    for (const json_t *task; (task = json_array_get(tasks, (size_t)c->task_count)) != NULL;) {
        c->tasks[c->task_count++] = parse_connect_status(
            &p, task, (int32_t)json_integer_value(json_object_get(task, "id")));
    }
    ARRAY_SORT(c->tasks, c->task_count, order_connect_tasks);
    if (str_equal(JSON_TEXT(status, "type"), "sink")) {
        const char *group = copy_string_at(arena, p.config, "consumer.override.group.id");
        const char *topics = JSON_TEXT(p.config, "topics");
        c->type = "sink";
        c->group = group != NULL ? group : arena_printf(arena, "connect-%s", c->name);
        /* Only the worker can resolve topics.regex or a placeholder. */
        if (topics != NULL && topics[0] != '\0' && strchr(topics, '$') == NULL) {
            connect_set_topics(arena, c, topics);
        }
    }
    if (p.is_described && p.passwords != NULL) {
        parse_connector_config(&p, c);
    }
    json_decref(p.passwords);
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
    for (void *at = json_object_iter(body); at != NULL; at = json_object_iter_next(body, at)) {
        const json_t *status = json_object_get(json_object_iter_value(at), "status");
        if (status == NULL && json_object_get(json_object_iter_value(at), "info") == NULL) {
            return malformed;
        }
        all[count].cluster = listing->cluster;
        all[count].name = arena_strdup(arena, json_object_iter_key(at));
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
    for (size_t i = 0; i < json_array_size(topics); i++) {
        const char *topic = json_string_value(json_array_get(topics, i));
        bytes_printf(&list, "%s,", topic != NULL ? topic : "");
    }
    bytes_append(&list, "", 1);
    return json_is_array(topics) ? json_string((const char *)list.data) : NULL;
}

/* A source's partition often holds the URL of its database. */
static const char *format_offset_part(struct arena *arena, const json_t *part)
{
    LOCAL_ARENA(scratch);
    size_t size = json_dumpb(part, NULL, 0, JSON_COMPACT | JSON_ENCODE_ANY);
    char *text = arena_alloc(&scratch, size + 1);
    json_dumpb(part, text, size, JSON_COMPACT | JSON_ENCODE_ANY);
    return copy_shortened(arena, connector_secret_mask(&scratch, "", text, false),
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
