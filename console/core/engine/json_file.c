#include "console/core/engine/json_file.h"

#include <jansson.h>

#include "common/secrets/read_file.h"
#include "console/base/json_document.h"

bool json_file_reject(const struct json_file *f, const struct json_file_entry *e,
                      struct err_text *text)
{
    if (e->partition >= 0) {
        err_wrap(text, "%.249s-%d", e->topic, (int)e->partition);
    } else if (e->topic != NULL) {
        err_wrap(text, "%.249s", e->topic);
    }
    err_wrap(text, "%.200s:%d", f->path, e->line);
    return false;
}

bool json_file_check(const struct json_file *f, const struct model *m, struct err_text *text)
{
    FOR_EACH(e, f->entries, f->count) {
        const struct model_topic *t = model_find_topic(m, e->topic);
        if (t == NULL || (e->partition >= 0 && model_partition_of(t, e->partition) == NULL)) {
            err_set(text, "the %s does not exist", t == NULL ? "topic" : "partition");
            return json_file_reject(f, e, text);
        }
    }
    return true;
}

/* Jansson keeps no positions. This scans the valid document [at, end) for the top-level member
 * `key`, and returns its line. If `f` is not NULL, its entries get the lines of the elements. */
static int find_lines(const char *at, const char *end, const char *key, struct json_file *f)
{
    int key_line = 1;
    int index = -1; /* The next element, or -1 outside the member. */
    char previous = '\0';
    for (int line = 1, depth = 0; at < end; at++) {
        line += *at == '\n';
        if (strchr(" \t\r\n", *at) != NULL) {
            continue;
        }
        bool starts_item = previous == '{' || previous == '[' || previous == ',';
        if (starts_item && depth == 1) {
            index = starts_with(at + 1, key) && at[strlen(key) + 1] == '"' ? 0 : -1;
            key_line = index == 0 ? line : key_line;
        } else if (starts_item && depth == 2 && f != NULL && index >= 0 && index < f->count) {
            f->entries[index++].line = line;
        }
        previous = *at;
        depth += (*at == '{' || *at == '[') - (*at == '}' || *at == ']');
        while (previous == '"' && *++at != '"') {
            at += *at == '\\';
        }
    }
    return key_line;
}

/* Returns a partition index or a broker id, or -1 if the value is neither. */
static int32_t read_id(const json_t *value)
{
    json_int_t id = json_is_integer(value) ? json_integer_value(value) : -1;
    return id >= 0 && id <= INT32_MAX ? (int32_t)id : -1;
}

/* This function and the next return the reason why the entry is invalid, or NULL. */
static const char *read_replicas(struct json_file *f, struct json_file_entry *e,
                                 const json_t *object, struct arena *arena)
{
    const json_t *replicas = json_object_get(object, "replicas");
    const json_t *dirs = json_object_get(object, "log_dirs");
    size_t count = json_array_size(replicas);
    if (count == 0 || count > ACTION_MAX_REPLICAS) {
        return arena_printf(arena, "\"replicas\" must list 1 to %d brokers", ACTION_MAX_REPLICAS);
    }
    if (dirs != NULL && json_array_size(dirs) != count) {
        return "\"log_dirs\" must have one element for each replica";
    }
    int32_t *ids = arena_array(arena, count, sizeof *ids);
    e->replicas.ids = ids;
    e->log_dirs = arena_array(arena, count, sizeof *e->log_dirs);
    for (size_t i = 0; i < count; i++, e->replicas.count++) {
        const char *dir = dirs == NULL ? "any" : json_string_value(json_array_get(dirs, i));
        ids[i] = read_id(json_array_get(replicas, i));
        if (ids[i] < 0) {
            return "a replica must be a broker id, without quotes";
        }
        if (action_brokers_contain(e->replicas, ids[i])) {
            return arena_printf(arena, "broker %d is listed twice", (int)ids[i]);
        }
        if (dir == NULL) {
            return "a log directory must be a path or \"any\"";
        }
        e->log_dirs[i] = strcmp(dir, "any") == 0 ? NULL : arena_strdup(arena, dir);
        f->names_dirs |= e->log_dirs[i] != NULL;
    }
    return NULL;
}

static const char *read_entry(struct json_file *f, struct json_file_entry *e, const json_t *object,
                              enum json_file_type type, struct arena *arena)
{
    const char *topic = json_string_value(json_object_get(object, "topic"));
    const json_t *offset = json_object_get(object, "offset");
    e->partition = -1;
    if (topic == NULL) {
        return "expected an object with the name of a \"topic\"";
    }
    e->topic = arena_strdup(arena, topic);
    if (type == JSON_FILE_TOPICS) {
        return NULL;
    }
    e->partition = read_id(json_object_get(object, "partition"));
    e->offset = json_integer_value(offset);
    if (e->partition < 0) {
        return "\"partition\" must be an integer of 0 or more, without quotes";
    }
    if (type == JSON_FILE_OFFSETS && (!json_is_integer(offset) || e->offset < -1)) {
        return "\"offset\" must be an offset, or -1 for the end of the log";
    }
    return type == JSON_FILE_REASSIGNMENT ? read_replicas(f, e, object, arena) : NULL;
}

DEFINE_ORDER(compare_entries, struct json_file_entry, strcmp(a->topic, b->topic),
             COMPARE(a->partition, b->partition), COMPARE(a->line, b->line));

static bool read_entries(struct json_file *f, const json_t *list, enum json_file_type type,
                         struct arena *arena, struct err_text *text)
{
    for (int i = 0; i < f->count; i++) {
        const char *reason =
            read_entry(f, &f->entries[i], json_array_get(list, (size_t)i), type, arena);
        if (reason != NULL) {
            err_set(text, "%s", reason);
            return json_file_reject(f, &f->entries[i], text);
        }
    }
    qsort(f->entries, (size_t)f->count, sizeof *f->entries, compare_entries);
    FOR_EACH(e, f->entries + 1, f->count - 1) {
        if (e->partition == e[-1].partition && strcmp(e->topic, e[-1].topic) == 0) {
            err_set(text, "duplicate of the entry on line %d", e[-1].line);
            return json_file_reject(f, e, text);
        }
    }
    return true;
}

enum err json_file_read(const char *path, enum json_file_type type, struct arena *arena,
                        struct json_file *out, struct err_text *text)
{
    AUTO_FREE char *data = NULL;
    size_t size = 0;
    bool valid = false;
    if (file_read_text(path, TEXT_FILE_PARTITIONS, &data, text) != ERR_NONE) {
        return ERR_INVALID;
    }
    json_t *root = json_document_parse(path, data, JSON_REJECT_DUPLICATES | JSON_DISABLE_EOF_CHECK,
                                       &size, text);
    /* Kafka's tools ignore what follows the document, but a second one would be left undone. */
    if (root != NULL && strchr(data + size, '{') != NULL) {
        json_decref(root);
        root = json_document_parse(path, data, 0, &size, text);
    }
    if (root == NULL) {
        return ERR_INVALID;
    }
    const char *key = type == JSON_FILE_TOPICS ? "topics" : "partitions";
    const json_t *list = json_object_get(root, key);
    const json_t *version = json_object_get(root, "version");
    if (version != NULL && type != JSON_FILE_ELECTION && read_id(version) != 1) {
        err_set(text, "%.200s:%d: \"version\" must be 1", path,
                find_lines(data, data + size, "version", NULL));
    } else if (!json_is_array(list)) {
        err_set(text, "%.200s:%d: expected an object with a list of \"%s\"", path,
                find_lines(data, data + size, key, NULL), key);
    } else {
        *out = (struct json_file){arena_strdup(arena, path), .count = (int)json_array_size(list)};
        out->entries = arena_array(arena, (size_t)out->count + 1, sizeof *out->entries);
        find_lines(data, data + size, key, out);
        valid = read_entries(out, list, type, arena, text);
    }
    json_decref(root);
    return valid ? ERR_NONE : ERR_INVALID;
}
