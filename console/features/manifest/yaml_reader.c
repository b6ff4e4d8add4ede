#include "console/features/manifest/yaml_reader.h"

#include "common/base/utf8.h"
#include "common/secrets/read_file.h"
#include "console/core/text/command.h"

enum {
    MAX_EVENTS = 2000000, /* libyaml needs up to 350 MiB for as many scalars and brackets. */
    MAX_DEPTH = 16,
    MAX_ANCHORS = 1000,
    /* Each visit of a node counts as its text and NODE_BYTES, however often aliases repeat it. */
    MAX_EXPANDED_BYTES = 64 << 20,
    NODE_BYTES = 32
};

void yaml_reader_fail(struct yaml_reader *r, int line, const char *format, ...)
{
    if (!r->failed) {
        va_list values;
        va_start(values, format);
        vsnprintf(r->text->text, sizeof r->text->text, format, values);
        va_end(values);
        err_wrap(r->text, "%s:%d", r->path, line);
    }
    r->failed = true;
}

static int line_of(yaml_mark_t mark)
{
    return (int)mark.line + 1;
}

static void start_parser(yaml_parser_t *parser, const uint8_t *data, size_t size)
{
    int initialized = yaml_parser_initialize(parser);
    ASSERT(initialized);
    yaml_parser_set_input_string(parser, data, size);
}

/* Reports the parser's error, if it has one, and frees the parser. */
static void end_parser(struct yaml_reader *r, yaml_parser_t *parser, const uint8_t *data)
{
    int line = line_of(parser->problem_mark);
    /* An encoding error has only a byte offset. */
    for (size_t i = 0; parser->error == YAML_READER_ERROR && i < parser->problem_offset; i++) {
        line += data[i] == '\n';
    }
    if (parser->error == YAML_READER_ERROR && strstr(parser->problem, "UTF-8") != NULL) {
        yaml_reader_fail(r, line, "the line is in another encoding: save it as UTF-8");
    } else if (parser->error == YAML_SCANNER_ERROR && parser->buffer.pointer[0] == '\t') {
        yaml_reader_fail(r, line, "invalid YAML: indent with spaces, not with tabs");
    } else if (parser->context != NULL) {
        yaml_reader_fail(r, line, "invalid YAML: %s (%s, line %d)%s", parser->problem,
                         parser->context, line_of(parser->context_mark),
                         strstr(parser->context, "alias") != NULL ? "; write * as \"*\"" : "");
    } else if (parser->error != YAML_NO_ERROR) {
        yaml_reader_fail(r, line, "invalid YAML: %s",
                         parser->problem != NULL ? parser->problem : "out of memory");
    }
    yaml_parser_delete(parser);
}

struct node_labels {
    const yaml_char_t *anchor;
    const yaml_char_t *tag;
};

static struct node_labels labels_of(const yaml_event_t *event)
{
    switch (event->type) {
    case YAML_SCALAR_EVENT:
        return (struct node_labels){event->data.scalar.anchor, event->data.scalar.tag};
    case YAML_SEQUENCE_START_EVENT:
        return (struct node_labels){event->data.sequence_start.anchor,
                                    event->data.sequence_start.tag};
    case YAML_MAPPING_START_EVENT:
        return (struct node_labels){event->data.mapping_start.anchor,
                                    event->data.mapping_start.tag};
    default:
        return (struct node_labels){0};
    }
}

/* The parser compares all %TAG directives with each other before it returns its first event. */
static void check_directives(struct yaml_reader *r, const char *data)
{
    int line = 1;
    for (const char *at = data; *at != '\0' && !r->failed; at++) {
        line += *at == '\n';
        if (*at == '%' && (at == data || at[-1] == '\n' || at[-1] == '\r') &&
            starts_with(at, "%TAG")) {
            yaml_reader_fail(r, line, "tags are not supported; remove the %%TAG directive");
        }
    }
}

/* libyaml's loader has no limits of its own, so the parser's events are counted before it runs.
 * Tokens would not bound the memory, because one of them can stand for two empty nodes. */
static void check_events(struct yaml_reader *r, const uint8_t *data, size_t size)
{
    yaml_parser_t parser;
    yaml_event_t event;
    int events = 0;
    int anchors = 0;
    int depth = 0;
    start_parser(&parser, data, size);
    while (!r->failed && yaml_parser_parse(&parser, &event) && event.type != YAML_NO_EVENT) {
        int line = line_of(event.start_mark);
        struct node_labels labels = labels_of(&event);
        anchors += labels.anchor != NULL;
        depth += event.type == YAML_SEQUENCE_START_EVENT || event.type == YAML_MAPPING_START_EVENT;
        depth -= event.type == YAML_SEQUENCE_END_EVENT || event.type == YAML_MAPPING_END_EVENT;
        if (labels.tag != NULL) {
            yaml_reader_fail(r, line, "tags are not supported; quote a value that starts with !");
        } else if (++events > MAX_EVENTS || anchors > MAX_ANCHORS || depth > MAX_DEPTH) {
            yaml_reader_fail(
                r, line, "the file exceeds %d keys and values, %d anchors or %d levels; split it",
                MAX_EVENTS, MAX_ANCHORS, MAX_DEPTH);
        }
        yaml_event_delete(&event);
    }
    end_parser(r, &parser, data);
}

static bool is_unquoted(const yaml_node_t *node, const char *text)
{
    return node->type == YAML_SCALAR_NODE && node->data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
           strcmp((const char *)node->data.scalar.value, text) == 0;
}

/* Keeps the one document that has content. A separator at the start or the end of a file, as
 * templates leave it, makes an empty document. */
static void load_document(struct yaml_reader *r, const uint8_t *data, size_t size)
{
    yaml_parser_t parser;
    yaml_document_t next;
    start_parser(&parser, data, size);
    for (bool has_more = true; has_more && !r->failed && yaml_parser_load(&parser, &next);) {
        const yaml_node_t *root = yaml_document_get_root_node(&next);
        bool is_first = yaml_document_get_root_node(&r->document) == NULL;
        bool has_content = root != NULL && !is_unquoted(root, "");
        has_more = root != NULL;
        if (has_content && is_first) {
            r->document = next;
            continue;
        }
        if (has_content) {
            yaml_reader_fail(r, line_of(next.start_mark), "expected only one YAML document");
        } else if (!has_more && is_first) {
            yaml_reader_fail(r, 1, "the file is empty");
        }
        yaml_document_delete(&next);
    }
    end_parser(r, &parser, data);
}

const yaml_node_t *yaml_reader_open(struct yaml_reader *r)
{
    AUTO_FREE char *data = NULL;
    r->failed = file_read_text(r->path, TEXT_FILE_MANIFEST, &data, r->text) != ERR_NONE;
    if (!r->failed) {
        size_t size = strlen(data);
        check_directives(r, data);
        check_events(r, (const uint8_t *)data, size);
        load_document(r, (const uint8_t *)data, size);
    }
    return r->failed ? NULL : yaml_document_get_root_node(&r->document);
}

void yaml_reader_close(struct yaml_reader *r)
{
    yaml_document_delete(&r->document);
}

static const yaml_node_t *visit_node(struct yaml_reader *r, int id)
{
    const yaml_node_t *node = yaml_document_get_node(&r->document, id);
    size_t size = node->type == YAML_SCALAR_NODE ? node->data.scalar.length : 0;
    r->expanded_bytes += NODE_BYTES + size;
    if (size > INT16_MAX) {
        yaml_reader_fail(r, line_of(node->start_mark), "the value exceeds %d bytes", INT16_MAX);
    } else if (r->expanded_bytes > MAX_EXPANDED_BYTES) {
        yaml_reader_fail(r, line_of(node->start_mark),
                         "the file is too large once its aliases are expanded; split it");
    }
    return node;
}

static void add_member(struct yaml_reader *r, struct yaml_mapping *to, struct yaml_member m)
{
    if (to->count == YAML_READER_MAX_KEYS) {
        yaml_reader_fail(r, m.line, "the mapping has more than %d keys", YAML_READER_MAX_KEYS);
    } else {
        to->members[to->count++] = m;
    }
}

/* Reads the members that the mapping itself has, including a merge key. */
static void read_members(struct yaml_reader *r, const yaml_node_t *node, struct yaml_mapping *out)
{
    out->count = 0;
    if (node->type != YAML_MAPPING_NODE) {
        yaml_reader_fail(r, line_of(node->start_mark), "expected KEY: VALUE pairs, or {} for none");
        return;
    }
    for (const yaml_node_pair_t *pair = node->data.mapping.pairs.start;
         !r->failed && pair < node->data.mapping.pairs.top; pair++) {
        const yaml_node_t *key = visit_node(r, pair->key);
        const char *name = key->type == YAML_SCALAR_NODE ? (char *)key->data.scalar.value : "";
        struct yaml_member m = {name, line_of(key->start_mark), visit_node(r, pair->value)};
        int first_line = yaml_reader_find(out, name).line;
        if (name[0] == '\0' || strlen(name) != key->data.scalar.length) {
            yaml_reader_fail(r, m.line, "expected a name as the key");
        } else if (first_line != 0) {
            yaml_reader_fail(r, m.line, "duplicate key %.100s; see line %d", name, first_line);
        }
        add_member(r, out, m);
    }
}

/* Adds the members that `out` lacks. A mapping's own keys take precedence over merged ones, and
 * earlier merged mappings over later ones (yaml.org/type/merge.html). */
static void merge_members(struct yaml_reader *r, const yaml_node_t *node, int depth,
                          struct yaml_mapping *out)
{
    struct yaml_mapping own;
    read_members(r, node, &own);
    for (const struct yaml_member *m = own.members; m < own.members + own.count; m++) {
        if (strcmp(m->key, "<<") != 0 && yaml_reader_find(out, m->key).value == NULL) {
            add_member(r, out, *m);
        }
    }
    struct yaml_member merged = yaml_reader_find(&own, "<<");
    if (merged.value != NULL && depth == MAX_DEPTH) {
        yaml_reader_fail(r, merged.line, "merge keys are nested more than %d deep", MAX_DEPTH);
    } else if (merged.value != NULL && merged.value->type != YAML_SEQUENCE_NODE) {
        merge_members(r, merged.value, depth + 1, out);
    } else if (merged.value != NULL) {
        for (int i = 0; i < yaml_reader_length(r, merged); i++) {
            merge_members(r, yaml_reader_item(r, merged, i).value, depth + 1, out);
        }
    }
}

void yaml_reader_mapping(struct yaml_reader *r, const yaml_node_t *node, const char *keys,
                         struct yaml_mapping *out)
{
    out->count = out->line = 0;
    if (node != NULL) {
        out->line = line_of(node->start_mark);
        merge_members(r, node, 0, out);
    }
    for (const struct yaml_member *m = out->members; m < out->members + out->count; m++) {
        if (keys != NULL && (strchr(m->key, ' ') != NULL || !command_list_contains(keys, m->key))) {
            yaml_reader_fail(r, m->line, "unknown key %.100s; expected one of: %s", m->key, keys);
        }
    }
}

struct yaml_member yaml_reader_find(const struct yaml_mapping *m, const char *key)
{
    int at = FIND_INDEX(i, m->count, strcmp(m->members[i].key, key) == 0);
    return at >= 0 ? m->members[at] : (struct yaml_member){.key = key};
}

struct yaml_member yaml_reader_require(struct yaml_reader *r, const struct yaml_mapping *m,
                                       const char *key)
{
    struct yaml_member found = yaml_reader_find(m, key);
    if (found.value == NULL) {
        yaml_reader_fail(r, m->line, "the key %s is missing", key);
    }
    return found;
}

bool yaml_reader_is_empty(struct yaml_member m)
{
    return m.value == NULL || is_unquoted(m.value, "");
}

bool yaml_reader_is_null(struct yaml_member m)
{
    return is_unquoted(m.value, "null") || is_unquoted(m.value, "~");
}

const char *yaml_reader_text(struct yaml_reader *r, struct yaml_member m, const char *absent)
{
    if (m.value == NULL || r->failed) {
        return absent;
    }
    if (m.value->type != YAML_SCALAR_NODE || is_unquoted(m.value, "") || yaml_reader_is_null(m)) {
        yaml_reader_fail(r, m.line, "%.100s: expected one value", m.key);
        return absent;
    }
    const char *data = (const char *)m.value->data.scalar.value;
    size_t size = m.value->data.scalar.length;
    char *text =
        arena_alloc(r->arena, utf8_convert(UTF8_STANDARD, data, size, UTF8_INTERNAL, NULL) + 1);
    utf8_convert(UTF8_STANDARD, data, size, UTF8_INTERNAL, text);
    return text;
}

int yaml_reader_length(struct yaml_reader *r, struct yaml_member list)
{
    if (list.value != NULL && list.value->type != YAML_SEQUENCE_NODE) {
        yaml_reader_fail(r, list.line, "%s: expected a list, such as [A, B] or []", list.key);
    }
    if (list.value == NULL || r->failed) {
        return 0;
    }
    return (int)(list.value->data.sequence.items.top - list.value->data.sequence.items.start);
}

struct yaml_member yaml_reader_item(struct yaml_reader *r, struct yaml_member list, int index)
{
    const yaml_node_t *node = visit_node(r, list.value->data.sequence.items.start[index]);
    return (struct yaml_member){list.key, line_of(node->start_mark), node};
}

const char *yaml_reader_join(struct yaml_reader *r, struct yaml_member m)
{
    LOCAL_BYTES(joined);
    if (m.value == NULL || m.value->type != YAML_SEQUENCE_NODE) {
        return yaml_reader_text(r, m, "");
    }
    for (int i = 0; i < yaml_reader_length(r, m); i++) {
        bytes_printf(&joined, "%s%s", i == 0 ? "" : ",",
                     yaml_reader_text(r, yaml_reader_item(r, m, i), ""));
    }
    if (joined.size > INT16_MAX) {
        yaml_reader_fail(r, m.line, "the value exceeds %d bytes", INT16_MAX);
    }
    return joined.size == 0 ? "" : arena_strdup(r->arena, (const char *)joined.data);
}
