/* The views of a schema registry: a list of subjects or of one subject's versions, and lines of
 * text, which are a version's schema, a diff or the verdict on a file. */
#include <unistd.h>

#include "console/base/json_strings.h"
#include "console/core/app/output/csv_output.h"
#include "console/core/app/output/json_output.h"
#include "console/core/app/output/listing.h"
#include "console/core/term/column.h"
#include "console/core/views/view.h"
#include "console/features/records/records.h"
#include "console/features/schemas/registry_api.h"
#include "console/features/schemas/screens.h"

enum { MAX_LINES = 50000, MAX_EDITS = 2000, CONTEXT_LINES = 3, LINE_CELLS = 76 };

const struct object_kind object_subject = {NAME_OWN, .placeholder = "SUBJECT"};

/* Returns NULL until the registry's session has lent the view its reader. */
static struct registry_reader *reader_of(const struct view *v)
{
    return v->state;
}

static void read_details(struct view *v, struct registry_version *item)
{
    bool is_version = v->scope.name != NULL;
    *item = registry_read_version(reader_of(v), item->subject,
                                  is_version ? item->version : REGISTRY_LATEST, is_version);
    if (is_version) {
        registry_read_referrers(reader_of(v), item);
    } else if (item->type != NULL || !reader_of(v)->is_passive) {
        registry_read_level(reader_of(v), item);
    }
}

void subjects_request_row(struct view *v, const struct row *row)
{
    read_details(v, (struct registry_version *)v->extra + (row - v->table.rows));
}

/* Accepts the names that Confluent's TopicNameStrategy and TopicRecordNameStrategy give. */
static bool is_subject_of(const char *subject, const char *topic)
{
    const char *dash = strrchr(subject, '-');
    return dash != NULL && (size_t)(dash - subject) == strlen(topic) && starts_with(subject, topic);
}

DEFINE_ORDER(compare_ids, struct row_id, strcmp(a->name, b->name), COMPARE(b->number, a->number))

static void load_list(struct view *v)
{
    const char *subject = v->scope.name;
    const json_t *list = subject != NULL ? registry_list_versions(reader_of(v), subject, false)
                                         : registry_list_subjects(reader_of(v));
    struct row_id *ids = arena_array(&v->arena, json_array_size(list) + 1, sizeof *ids);
    size_t count = 0;
    JSON_FOR_EACH(one, list) {
        const char *name = subject != NULL ? subject : json_text_decode(&v->arena, one);
        ids[count] = (struct row_id){name, json_integer_value(one)};
        count += name != NULL && (v->scope.topic == NULL || is_subject_of(name, v->scope.topic));
    }
    ARRAY_SORT(ids, count, compare_ids);
    reader_of(v)->is_passive = true;
    struct registry_version *item = v->extra = mem_array(count + 1, sizeof *item);
    FOR_EACH(id, ids, count) {
        *item = (struct registry_version){id->name, .version = id->number};
        read_details(v, item);
        table_add(&v->table, (struct row){*id, item++, NULL});
    }
    reader_of(v)->is_passive = false;
    if (list != NULL && count == 0 && v->scope.topic != NULL) {
        v->summary = "No subject is named after this topic. A record's menu (a) shows its schema.";
    }
}

static bool open_row(const struct view *v, const struct row *row, struct view_target *to)
{
    to->ops = v->ops == &view_subjects ? &view_versions : &view_schema;
    to->name = row->id.name;
    to->number = row->id.number;
    return true;
}

static bool open_diff(const struct view *v, UNUSED const struct row *row, struct view_target *to)
{
    *to = VIEW_TARGET(&view_schema_diff, .name = v->scope.name, .number = v->scope.number);
    return v->ops == &view_schema;
}

/* Adds the rows of one wrapped line. Only the first has `item`, and the whole line as its owner. */
static void add_line(struct view *v, const char *prefix, const char *text, const void *item)
{
    const char *whole = arena_printf(&v->arena, "%s%s", prefix, text);
    do {
        int size = (int)text_line(text, LINE_CELLS);
        const char *part = arena_printf(&v->arena, "%s%.*s", prefix, size, text);
        table_add(&v->table, (struct row){{part, (int64_t)v->table.row_count}, item, whole});
        item = whole = NULL;
        text += size;
    } while (*text != '\0');
}

/* Returns the escaped lines of the indented schema, of its rules and, for a diff, of its
 * references. */
static struct field_value split_lines(struct view *v, const struct registry_version *version)
{
    struct field_value lines = {0};
    LOCAL_BYTES(text);
    record_format_full(
        message_text_bytes(version->schema), INT32_MAX,
        str_equal(version->type, "PROTOBUF") ? RECORD_FORMAT_TEXT : RECORD_FORMAT_AUTO, &text);
    FOR_EACH(e, version->references.entries,
             (v->ops == &view_schema_diff ? version->references.number : 0)) {
        bytes_printf(&text, "\nreference %s", TEXT_SAFE(e->text));
    }
    FOR_EACH(e, version->rules.entries, version->rules.number) {
        bytes_printf(&text, "\nrule %s", TEXT_SAFE(e->text));
    }
    for (char *rest = arena_strdup(&v->arena, (char *)text.data); rest != NULL && *rest != '\0';) {
        if (lines.number == MAX_LINES) {
            return ERR_FAIL(&reader_of(v)->error, lines, "only %d lines were read", MAX_LINES);
        }
        value_append(&v->arena, &lines)->text = strsep(&rest, "\n");
    }
    return lines;
}

static void load_text(struct view *v)
{
    struct registry_version item = {v->scope.name, .version = v->scope.number};
    read_details(v, &item);
    if (item.schema == NULL) {
        return;
    }
    struct field_value lines = split_lines(v, &item);
    FOR_EACH(line, lines.entries, lines.number) {
        add_line(v, "", line->text,
                 line == lines.entries ? arena_dup(&v->arena, &item, sizeof item) : NULL);
    }
    v->summary =
        arena_printf(&v->arena, "version %s, id %s, %s. Press Enter to see what it changed.",
                     TEXT_NUMBER(item.version), TEXT_NUMBER(item.id), item.type);
}

/* Aligns the lines, and returns the length of `out`. Beyond MAX_EDITS, the result is correct but
 * not minimal. Source: Myers, "An O(ND) Difference Algorithm and Its Variations", run from the end.
 */
static int64_t align_lines(struct field_value a, struct field_value b,
                           struct registry_diff_line *out)
{
#define IS_SAME(i, k) str_equal(a.entries[i].text, b.entries[k].text)
/* The greatest x for which d edits turn the last x lines of `a` into the last x - k of `b`. */
#define REACH(d, k) (imaxabs(k) <= (d) ? reach[(d) * ((d) + 1) + (k)] : -1)
    AUTO_FREE int32_t *reach = mem_array((size_t)(MAX_EDITS + 1) * (MAX_EDITS + 1), sizeof *reach);
    int64_t n = a.number, m = b.number, d = -1, count = 0;
    while (REACH(d, n - m) < n && ++d <= MAX_EDITS) {
        for (int64_t k = -d; k <= d; k += 2) {
            int32_t x = MAX(REACH(d - 1, k - 1) + 1, REACH(d - 1, k + 1));
            while (x < n && x - k < m && IS_SAME(n - x - 1, m - x + k - 1)) {
                x++;
            }
            reach[d * (d + 1) + k] = x;
        }
    }
    for (int64_t i = 0, k = 0; i < n || k < m;) {
        int64_t x = n - i, y = m - k;
        bool is_kept = x > 0 && y > 0 && IS_SAME(i, k);
        bool is_removed = !is_kept && x > 0 &&
                          (y == 0 || (d > MAX_EDITS ? x >= y : REACH(d - 1, x - y - 1) >= x - 1));
        d -= !is_kept && d <= MAX_EDITS;
        out[count].text = is_removed ? a.entries[i].text : b.entries[k].text;
        out[count].old_line = is_kept || is_removed ? ++i : MODEL_NONE;
        out[count++].new_line = is_removed ? MODEL_NONE : ++k;
    }
    return count;
}

static bool parse_version(const char *word, int64_t *version, struct err_text *text)
{
    *version = REGISTRY_LATEST;
    return str_equal(word, "latest") ||
           (str_parse_unsigned(word, INT32_MAX, version) && *version != 0) ||
           ERR_FAIL(text, false, "%s: expected a version number or latest", word);
}

/* [VERSION] */
static bool parse_text(struct view_target *to, const char *const words[], int count,
                       struct err_text *text)
{
    return count == 0 || parse_version(words[0], &to->number, text);
}

/* [OLD [NEW]]. The view's only word is OLD. */
static bool parse_diff(struct view_target *to, const char *const words[], int count,
                       struct err_text *text)
{
    int64_t base;
    to->words = words;
    to->word_count = MIN(count, 1);
    return count == 0 ||
           (parse_version(words[0], &base, text) && parse_text(to, words + 1, count - 1, text));
}

/* FILE and its references, which become the view's words. */
static bool parse_check(struct view_target *to, const char *const words[], int count,
                        struct err_text *text)
{
    to->words = words;
    to->word_count = count;
    json_auto_t *schema = registry_parse_schema(words, count, text);
    return schema != NULL;
}

static void load_diff(struct view *v)
{
    struct registry_reader *r = reader_of(v);
    const struct view_target *s = &v->scope;
    const json_t *versions = registry_list_versions(r, s->name, false);
    struct registry_version to = registry_read_version(r, s->name, s->number, true);
    int64_t base = registry_version_below(versions, to.version);
    if (s->word_count > 0) {
        bool is_valid = parse_version(s->words[0], &base, NULL);
        ASSERT(is_valid);
    }
    struct registry_version from = base != MODEL_NONE
                                       ? registry_read_version(r, s->name, base, true)
                                       : (struct registry_version){.schema = ""};
    if (versions == NULL || from.schema == NULL || to.schema == NULL) {
        return;
    }
    struct field_value a = split_lines(v, &from), b = split_lines(v, &to);
    struct registry_diff_line *lines =
        arena_array(&v->arena, (size_t)(a.number + b.number + 1), sizeof *lines);
    int64_t count = align_lines(a, b, lines);
    for (int64_t i = 0, next = 0; i < count; i++) {
        int64_t first = MAX(i - CONTEXT_LINES, 0), end = MIN(i + CONTEXT_LINES + 1, count);
        if (ARRAY_ANY(l, lines + first, end - first, l->old_line < 0 || l->new_line < 0)) {
            if (i > next) {
                add_line(v, "@ line ", TEXT_NUMBER(lines[i].new_line), NULL);
            }
            add_line(v,
                     lines[i].old_line < 0   ? "+ "
                     : lines[i].new_line < 0 ? "- "
                                             : "  ",
                     lines[i].text, &lines[i]);
            next = i + 1;
        }
    }
    v->summary = base == MODEL_NONE
                     ? "There is no earlier version."
                     : arena_printf(&v->arena, "from version %s (%s) to version %s (%s)%s",
                                    TEXT_NUMBER(from.version), from.type, TEXT_NUMBER(to.version),
                                    to.type, v->table.row_count == 0 ? ": no difference" : "");
}

/* Each refresh reads the file again. v->extra is the verdict, once it is complete. */
static void load_check(struct view *v)
{
    struct registry_reader *r = reader_of(v);
    json_auto_t *schema = registry_parse_schema(v->scope.words, v->scope.word_count, &r->error);
    struct registry_check c = schema != NULL ? registry_check_schema(r, v->scope.name, schema)
                                             : (struct registry_check){0};
    if (!r->is_pending && r->error.text[0] == '\0') {
        v->extra = memcpy(mem_zalloc(sizeof c), &c, sizeof c);
        add_line(v, "", TEXT_SAFE(registry_format_verdict(&c, TEXT_BUFFER)), v->extra);
        FOR_EACH(reason, c.reasons.entries, c.reasons.number) {
            LOCAL_BYTES(text);
            bytes_printf(&text, "- ");
            record_format_line(message_text_bytes(reason->text), INT32_MAX, RECORD_FORMAT_TEXT,
                               &text);
            add_line(v, "  ", (const char *)text.data, NULL);
        }
    }
}

static void add_head(const struct view *v, struct view_head *h)
{
    view_head_text(h, STYLE_WARNING,
                   reader_of(v) != NULL ? reader_of(v)->error.text
                                        : "Recordings do not contain schemas.");
    view_head_text(h, STYLE_NORMAL, v->summary);
}

static void show_line(const struct row *row, struct cell *c)
{
    const char *text = row->id.name;
    cell_styled(c, *text == '+' ? STYLE_EMPHASIS : *text == '-' ? STYLE_DIM : STYLE_NORMAL, text);
}

static const struct column subject_columns[] = {
    {FIELD(registry_subject, "subject"), 16, 80, TEXT_NAME, 0},
    {FIELD(registry_subject, "type"), 8, 0, TEXT_LEFT, 1},
    {FIELD(registry_subject, "version"), 7, 0, TEXT_RIGHT, 0},
    {FIELD(registry_subject, "id"), 4, 0, TEXT_RIGHT, 2},
    {FIELD(registry_subject, "compatibility"), 13, 0, TEXT_LEFT, 0},
    {FIELD(registry_subject, "compatibility_scope"), 7, 0, TEXT_LEFT, 3},
};
static const struct column version_columns[] = {
    {FIELD(registry_version, "version"), 7, 0, TEXT_RIGHT, 0},
    {FIELD(registry_version, "id"), 4, 0, TEXT_RIGHT, 0},
    {FIELD(registry_version, "type"), 8, 0, TEXT_LEFT, 1},
    {FIELD(registry_version, "references"), 10, 80, TEXT_LEFT, 0},
    {FIELD(registry_version, "referenced_by"), 13, 80, TEXT_LEFT, 0},
    {FIELD(registry_version, "rules"), 5, 80, TEXT_LEFT, 0},
};
static const struct column text_columns[] = {{"", 20, 0, TEXT_LEFT, 0, .value = view_show_name}};
static const struct column diff_columns[] = {{"", 20, 0, TEXT_LEFT, 0, .value = show_line}};

static void load(struct view *v)
{
    if (reader_of(v) != NULL) {
        reader_of(v)->arena = &v->arena;
        (v->ops->rows != NULL           ? load_list
         : v->ops == &view_schema_check ? load_check
         : v->ops == &view_schema_diff  ? load_diff
                                        : load_text)(v);
    }
}

static const char *explain_empty(const struct view *v)
{
    const struct registry_reader *r = reader_of(v);
    return r == NULL                  ? NULL
           : r->is_pending            ? "(not loaded yet)"
           : r->error.text[0] != '\0' ? "(failed to load)"
                                      : NULL;
}

void subjects_print(struct view *v, enum output_format format, FILE *to)
{
    struct gaps gaps = {0};
    const struct registry_reader *reader = v->state;
    struct table *t = &v->table;
    bool is_list = v->ops->rows != NULL;
    bool is_partial =
        reader->is_pending ||
        (is_list && ARRAY_ANY(i, t->shown, t->shown_count,
                              ((const struct registry_version *)t->rows[*i].item)->type == NULL));
    const char *error = reader->error.text;
    gaps.counts[GAP_INCOMPLETE] = error[0] != '\0' || is_partial;
    text_sanitize(error[0] != '\0' ? error : "some rows have not been read",
                  gaps.texts[GAP_INCOMPLETE]);
    if (format == FORMAT_CSV) {
        csv_print(v, &gaps, to);
    } else if (format == FORMAT_JSON) {
        json_print_listing(json_of_view(v), v->table.fields, &gaps, to);
    } else if (format == FORMAT_RAW && t->row_count > 0 && !isatty(fileno(to))) {
        fputs(((const struct registry_version *)t->rows->item)->schema, to);
    } else if (is_list && (t->row_count > 0 || error[0] == '\0')) {
        table_print(t, to);
    } else {
        if (v->table.fields != &registry_version_fields && v->summary != NULL) {
            fprintf(to, "%s\n", TEXT_SAFE(v->summary));
        }
        FOR_EACH(row, t->rows, t->row_count) {
            if (row->owner != NULL) {
                fprintf(to, "%s\n", (const char *)row->owner);
            }
        }
    }
}

static const char *export(struct view *v, enum output_format format, FILE *to)
{
    if (reader_of(v) != NULL) {
        subjects_print(v, format, to);
    } else {
        table_print(&v->table, to);
    }
    return "";
}

static const struct listing listing = {.export = export};

#define REGISTRY_VIEW                                                                              \
    .tab = "topics", .source = SOURCE_EXTERNAL, .listing = &listing, .load = load,                 \
    .name_prefix = "of ", .head = add_head, .head_rows = INT_MAX, .explain_empty = explain_empty
#define LIST_VIEW REGISTRY_VIEW, .name = "schemas", .rows = &object_subject, .open = open_row
#define TEXT_VIEW REGISTRY_VIEW, .name = "schema", .object = &object_subject, .open = open_diff

const struct view_ops view_subjects = {
    LIST_VIEW, .position = 240, .fields = &registry_subject_fields, VIEW_COLUMNS(subject_columns)};
const struct view_ops view_versions = {LIST_VIEW, .title = "versions",
                                       .fields = &registry_version_fields,
                                       VIEW_COLUMNS(version_columns)};
const struct view_ops view_schema = {TEXT_VIEW, .position = 250, .fields = &registry_version_fields,
                                     VIEW_COLUMNS(text_columns), .parse = parse_text};
const struct view_ops view_schema_diff = {TEXT_VIEW, .title = "diff",
                                          .fields = &registry_diff_fields,
                                          VIEW_COLUMNS(diff_columns), .parse = parse_diff};
const struct view_ops view_schema_check = {TEXT_VIEW, .fields = &registry_check_fields,
                                           VIEW_COLUMNS(text_columns), .parse = parse_check};
