#include "console/features/groups/offsets_csv.h"

#include "common/base/utf8.h"
#include "common/secrets/read_file.h"
#include "console/base/csv_field.h"
#include "console/core/text/command.h"

#define ROW_USAGE "topic,partition,offset or group,topic,partition,offset"

enum column { COLUMN_GROUP, COLUMN_TOPIC, COLUMN_PARTITION, COLUMN_OFFSET, COLUMN_COUNT };
enum { MAX_FIELDS = 64 };

static int compare_partitions(const struct partition_offset *x, const struct partition_offset *y)
{
    int order = x->group == NULL ? 0 : strcmp(x->group, y->group);
    order = order != 0 ? order : strcmp(x->topic, y->topic);
    return order != 0 ? order : COMPARE(x->partition, y->partition);
}

DEFINE_ORDER(compare_entries, struct partition_offset, compare_partitions(a, b),
             COMPARE(a->line, b->line));

void offset_list_sort(struct offset_list *list)
{
    int count = list->count;
    ARRAY_SORT(list->items, count, compare_entries);
    list->count = 0;
    for (int i = 0; i < count; i++) {
        if (i + 1 == count || compare_partitions(&list->items[i], &list->items[i + 1]) != 0) {
            list->items[list->count++] = list->items[i];
        }
    }
}

struct offset_list offset_list_of_group(struct offset_list list, const char *group)
{
    if (list.count == 0 || list.items[0].group == NULL) {
        return list;
    }
    int first = BISECT(i, list.count, strcmp(list.items[i].group, group) < 0);
    int end = BISECT(i, list.count, strcmp(list.items[i].group, group) <= 0);
    return (struct offset_list){list.items + first, end - first};
}

struct reader {
    char *at;
    int line;
    char separator;
    /* The meaning of each field, from the header row or else from the first row. COLUMN_COUNT
     * stands for a field that is skipped. */
    enum column columns[MAX_FIELDS];
    int column_count;
};

struct csv_row {
    const char *fields[MAX_FIELDS];
    int count; /* Without the empty fields at the end. It may exceed MAX_FIELDS. */
};

/* A group id may contain the other separators, so no line counts for more than a row needs. */
static char find_separator(const char *text)
{
    static const char separators[] = ",;\t";
    char best = ',';
    size_t best_total = 0;
    for (const char *separator = separators; *separator != '\0'; separator++) {
        size_t total = 0;
        int in_line = 0;
        bool is_quoted = false;
        for (const char *c = text; *c != '\0'; c++) {
            is_quoted ^= *c == '"';
            in_line = *c == '\n' || *c == '\r' ? 0 : in_line;
            total += !is_quoted && *c == *separator && ++in_line < COLUMN_COUNT;
        }
        if (total > best_total) {
            best = *separator;
            best_total = total;
        }
    }
    return best;
}

static bool is_padding(const struct reader *r, char c)
{
    return (c == ' ' || c == '\t') && c != r->separator;
}

static void skip_padding(struct reader *r)
{
    while (is_padding(r, *r->at)) {
        r->at++;
    }
}

/* Consumes one character, and returns it. Every kind of line end, and the end of the file, gives a
 * newline. */
static char take_delimiter(struct reader *r)
{
    char c = *r->at;
    r->at += (c != '\0') + (c == '\r' && r->at[1] == '\n');
    bool ends_line = c == '\0' || c == '\r' || c == '\n';
    r->line += ends_line;
    return ends_line ? '\n' : c;
}

/* Unquotes and terminates the next field in place. Returns the character that followed it, or a
 * quote if the field is never closed. */
static char read_field(struct reader *r, const char **field)
{
    skip_padding(r);
    char *end = r->at;
    *field = end;
    if (*r->at == '"') {
        for (r->at++; r->at[0] != '"' || r->at[1] == '"'; r->at += *r->at == '"' ? 2 : 1) {
            if (*r->at == '\0') {
                return '"';
            }
            r->line += *r->at == '\n';
            *end++ = *r->at;
        }
        r->at++;
        skip_padding(r);
    } else {
        end = r->at += strcspn(r->at, (char[]){r->separator, '\r', '\n', '\0'});
        while (end > *field && is_padding(r, end[-1])) {
            end--;
        }
    }
    char next = take_delimiter(r);
    *end = '\0';
    return next;
}

static bool read_row(struct reader *r, struct csv_row *row)
{
    char next = r->separator;
    row->count = 0;
    for (int i = 0; next == r->separator; i++) {
        const char *field = NULL;
        next = read_field(r, &field);
        row->count = field[0] != '\0' ? i + 1 : row->count;
        if (i < MAX_FIELDS) {
            row->fields[i] = field;
        }
    }
    return next == '\n';
}

/* Returns a negative number unless the field is an offset or an index. */
static int64_t parse_number(const char *field)
{
    char *end = NULL;
    errno = 0;
    int64_t number = strtoll(field, &end, 10);
    return end != field && errno == 0 && end[strspn(end, " \t")] == '\0' ? number : -1;
}

/* Returns COLUMN_COUNT for an unknown title. Only its letters count, in either case. */
static enum column find_column(const char *title)
{
    static const char *const titles[COLUMN_COUNT] = {"group groupid consumergroup",
                                                     "topic topicname", "partition partitionid",
                                                     "offset newoffset"};
    char letters[TEXT_MAX] = "";
    for (size_t size = 0; *title != '\0' && size < sizeof letters - 1; title++) {
        if (isalpha((unsigned char)*title)) {
            letters[size++] = (char)tolower((unsigned char)*title);
        }
    }
    enum column column = 0;
    while (column < COLUMN_COUNT && !command_list_contains(titles[column], letters)) {
        column++;
    }
    return column;
}

/* A topic may be named "partition", but its row has numbers. */
static bool is_header(const struct csv_row *row)
{
    int count = MIN(row->count, MAX_FIELDS);
    return ARRAY_ALL(field, row->fields, count, parse_number(*field) < 0) &&
           ARRAY_ANY(field, row->fields, count, find_column(*field) == COLUMN_PARTITION);
}

/* An unknown column is skipped only if it cannot be the one that names the groups. */
static bool read_header(struct reader *r, const struct csv_row *row, struct err_text *why)
{
    bool has_column[COLUMN_COUNT] = {false};
    const char *unknown = NULL;
    r->column_count = MIN(row->count, MAX_FIELDS);
    for (int i = 0; i < r->column_count; i++) {
        enum column column = r->columns[i] = find_column(row->fields[i]);
        if (column == COLUMN_COUNT) {
            unknown = row->fields[i][0] != '\0' ? row->fields[i] : unknown;
        } else if (has_column[column]) {
            return ERR_FAIL(why, false, "the header repeats the column \"%.80s\"", row->fields[i]);
        } else {
            has_column[column] = true;
        }
    }
    if (!has_column[COLUMN_TOPIC] || !has_column[COLUMN_OFFSET]) {
        return ERR_FAIL(why, false, "the header must have the columns " ROW_USAGE ", in any order");
    }
    return unknown == NULL || has_column[COLUMN_GROUP] ||
           ERR_FAIL(why, false,
                    "the header has the unknown column \"%.80s\"; remove it, or name it \"group\"",
                    unknown);
}

/* Without a header, the first row decides whether the file has a column for the group. */
static bool assume_columns(struct reader *r, const struct csv_row *row, struct err_text *why)
{
    if (row->count < COLUMN_COUNT - 1 || row->count > COLUMN_COUNT) {
        return ERR_FAIL(why, false,
                        "expected " ROW_USAGE ", but the line has %d field%s; separate the fields "
                        "by commas, and remove any title, note or further column",
                        row->count, text_plural(row->count));
    }
    enum column column = row->count == COLUMN_COUNT ? COLUMN_GROUP : COLUMN_TOPIC;
    while (column < COLUMN_COUNT) {
        r->columns[r->column_count++] = column++;
    }
    return true;
}

/* The reset would create the group that a misread id names. */
static bool check_group(const char *group, struct err_text *why)
{
    size_t size = strlen(group);
    uint32_t code = 0;
    for (size_t at = 0; at < size && code != UTF8_MALFORMED;) {
        at += utf8_next(UTF8_INTERNAL, group + at, size - at, &code);
    }
    if (code == UTF8_MALFORMED) {
        return ERR_FAIL(why, false, "the group id is in another encoding; save the file as UTF-8");
    }
    return size < ACTION_GROUP_BYTES || ERR_FAIL(why, false, "the group id is too long");
}

static bool read_entry(struct reader *r, const struct csv_row *row, struct partition_offset *out,
                       struct err_text *why)
{
    const char *values[COLUMN_COUNT] = {NULL, "", "", ""};
    if (r->column_count == 0 && !assume_columns(r, row, why)) {
        return false;
    }
    bool differs =
        row->count > r->column_count ||
        ARRAY_ANY(c, r->columns + row->count, r->column_count - row->count, *c != COLUMN_COUNT);
    if (differs) {
        return ERR_FAIL(why, false,
                        "the number of fields differs from the first line; expected " ROW_USAGE);
    }
    for (int i = 0; i < row->count; i++) {
        if (r->columns[i] == COLUMN_COUNT) {
            continue;
        }
        if (row->fields[i][0] == '\0') {
            return ERR_FAIL(why, false, "field %d is empty; fill it, or remove its column or line",
                            i + 1);
        }
        values[r->columns[i]] = csv_field_restore(row->fields[i]);
    }
    int64_t partition = parse_number(values[COLUMN_PARTITION]);
    *out = (struct partition_offset){values[COLUMN_TOPIC], (int32_t)partition,
                                     parse_number(values[COLUMN_OFFSET]), values[COLUMN_GROUP],
                                     out->line};
    if (out->group != NULL && !check_group(out->group, why)) {
        return false;
    }
    bool has_partition = partition >= 0 && partition <= INT32_MAX;
    err_set(why, "the %s must be an integer of 0 or more, in plain digits, not \"%.80s\"",
            has_partition ? "offset" : "partition",
            values[has_partition ? COLUMN_OFFSET : COLUMN_PARTITION]);
    return has_partition && out->offset >= 0;
}

/* A line that is no entry leaves out->topic NULL. */
static bool read_line(struct reader *r, struct partition_offset *out, struct err_text *why)
{
    struct csv_row row;
    *out = (struct partition_offset){.line = r->line};
    skip_padding(r);
    /* Excel reads the separator from a first line such as "sep=;". */
    bool is_comment = *r->at == '#' || (r->line == 1 && starts_with(r->at, "sep=") &&
                                        strcspn(r->at, "\r\n") == strlen("sep=;"));
    if (!read_row(r, &row)) {
        return ERR_FAIL(why, false,
                        "a quoted field must end with a quote, before a separator or the end of "
                        "the line");
    }
    if (is_header(&row) && (!is_comment || row.count >= COLUMN_COUNT - 1)) {
        return read_header(r, &row, why);
    }
    if (is_comment && row.count == COLUMN_COUNT && parse_number(row.fields[COLUMN_OFFSET]) >= 0) {
        return ERR_FAIL(why, false,
                        "\"#\" may begin a comment or a group id; remove the line, or put the id "
                        "in double quotes");
    }
    return is_comment || row.count == 0 || read_entry(r, &row, out, why);
}

enum err offsets_csv_read(const char *path, struct arena *arena, struct offset_list *out,
                          struct err_text *text)
{
    AUTO_FREE struct partition_offset *rows = NULL;
    AUTO_FREE char *data = NULL;
    size_t count = 0;
    size_t capacity = 0;
    if (file_read_text(path, TEXT_FILE_PARTITIONS, &data, text) != ERR_NONE) {
        return ERR_INVALID;
    }
    struct reader r = {arena_strdup(arena, data), 1, .separator = find_separator(data)};
    while (*r.at != '\0') {
        struct partition_offset row;
        struct err_text why;
        if (!read_line(&r, &row, &why)) {
            return ERR_FAIL(text, ERR_INVALID, "%.200s:%d: %.280s", path, row.line, why.text);
        }
        if (row.topic != NULL && count > 0 && (row.group == NULL) != (rows->group == NULL)) {
            return ERR_FAIL(text, ERR_INVALID, "%.300s:%d: only some lines name a group", path,
                            row.line);
        }
        if (row.topic != NULL) {
            *MEM_PUSH(rows, count, capacity) = row;
        }
    }
    if (count == 0) {
        return ERR_FAIL(text, ERR_INVALID, "%.300s contains no offsets", path);
    }
    *out = (struct offset_list){arena_dup(arena, rows, count * sizeof *rows), (int)count};
    offset_list_sort(out);
    return ERR_NONE;
}

void offsets_csv_write(const struct action_plan *plan, bool rollback, struct bytes *out)
{
    FOR_EACH(row, plan->rows, plan->row_count) {
        int64_t offset = rollback ? row->before : row->after;
        if (!model_known(offset)) {
            continue;
        }
        if (row->group != NULL) {
            csv_field_append(out, row->group);
            bytes_printf(out, ",");
        }
        csv_field_append(out, row->topic);
        bytes_printf(out, ",%d,%" PRId64 "\n", (int)row->partition, offset);
    }
}
