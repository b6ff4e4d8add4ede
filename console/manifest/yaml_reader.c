#include "console/manifest/yaml_reader.h"

#include "common/base/utf8.h"
#include "common/secrets/read_file.h"
#include "console/model/text/command.h"

enum {
    MAX_TOKENS = 3000000,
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
    if (parser->context != NULL) {
        yaml_reader_fail(r, line, "invalid YAML: %s (%s, line %d)%s", parser->problem,
                         parser->context, line_of(parser->context_mark),
                         strstr(parser->context, "alias") != NULL ? "; write * as \"*\"" : "");
    } else if (parser->error != YAML_NO_ERROR) {
        yaml_reader_fail(r, line, "invalid YAML: %s",
                         parser->problem != NULL ? parser->problem : "out of memory");
    }
    yaml_parser_delete(parser);
}

/* libyaml's loader has no limits of its own, so the tokens are counted before it runs. */
static void check_tokens(struct yaml_reader *r, const uint8_t *data, size_t size)
{
    yaml_parser_t parser;
    yaml_token_t token;
    int tokens = 0;
    int anchors = 0;
    start_parser(&parser, data, size);
    while (!r->failed && yaml_parser_scan(&parser, &token) && token.type != YAML_NO_TOKEN) {
        int line = line_of(token.start_mark);
        anchors += token.type == YAML_ANCHOR_TOKEN;
        if (token.type == YAML_TAG_TOKEN || token.type == YAML_TAG_DIRECTIVE_TOKEN) {
            yaml_reader_fail(r, line, "tags are not supported; quote a value that starts with !");
        } else if (++tokens > MAX_TOKENS || anchors > MAX_ANCHORS ||
                   parser.flow_level > MAX_DEPTH) {
            yaml_reader_fail(r, line, "the file exceeds %d tokens, %d anchors or %d levels",
                             MAX_TOKENS, MAX_ANCHORS, MAX_DEPTH);
        }
        yaml_token_delete(&token);
    }
    end_parser(r, &parser, data);
}

static void load_document(struct yaml_reader *r, const uint8_t *data, size_t size)
{
    yaml_parser_t parser;
    yaml_document_t next;
    start_parser(&parser, data, size);
    if (!r->failed && yaml_parser_load(&parser, &r->document) && yaml_parser_load(&parser, &next)) {
        if (yaml_document_get_root_node(&r->document) == NULL) {
            yaml_reader_fail(r, 1, "the file is empty");
        } else if (yaml_document_get_root_node(&next) != NULL) {
            yaml_reader_fail(r, line_of(next.start_mark), "expected only one YAML document");
        }
        yaml_document_delete(&next);
    }
    end_parser(r, &parser, data);
}

const yaml_node_t *yaml_reader_open(struct yaml_reader *r)
{
    AUTO_FREE char *data = NULL;
    size_t size = 0;
    r->failed = file_read(r->path, &data, &size, r->text) != ERR_NONE;
    if (!r->failed) {
        check_tokens(r, (const uint8_t *)data, size);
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

static bool is_unquoted(const yaml_node_t *node, const char *text)
{
    return node->type == YAML_SCALAR_NODE && node->data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
           strcmp((const char *)node->data.scalar.value, text) == 0;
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
