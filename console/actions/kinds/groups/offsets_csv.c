#include "console/actions/kinds/groups/offsets_csv.h"

#include "common/secrets/read_file.h"

enum { MAX_FIELDS = 4 };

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
    struct offset_list part = {0};
    for (int i = list.count - 1; i >= 0; i--) {
        if (list.items[i].group == NULL || strcmp(list.items[i].group, group) == 0) {
            part = (struct offset_list){&list.items[i], part.count + 1};
        }
    }
    return part;
}

struct reader {
    char *at;
    int line;
};

/* Unquotes and terminates the next field in place. Returns the character that followed it, which is
 * a newline at the end of the file too, or a quote if the field is never closed. */
static char read_field(struct reader *r)
{
    char *end = r->at;
    if (*r->at == '"') {
        for (r->at++; r->at[0] != '"' || r->at[1] == '"'; r->at += *r->at == '"' ? 2 : 1) {
            if (*r->at == '\0') {
                return '"';
            }
            r->line += *r->at == '\n';
            *end++ = *r->at;
        }
        r->at += 1 + strspn(r->at + 1, " \t");
    } else {
        end = r->at += strcspn(r->at, ",\r\n");
    }
    r->at += *r->at == '\r';
    char next = (char)(*r->at == '\0' ? '\n' : *r->at++);
    r->line += next == '\n';
    *end = '\0';
    return next;
}

/* Returns a negative number unless the field is an offset or an index. */
static int64_t parse_number(const char *field)
{
    char *end = NULL;
    errno = 0;
    int64_t number = strtoll(field, &end, 10);
    return end != field && errno == 0 && end[strspn(end, " \t")] == '\0' ? number : -1;
}

/* Returns why the line is invalid, or NULL. An empty line leaves out->topic NULL. */
static const char *read_line(struct reader *r, struct partition_offset *out)
{
    const char *fields[MAX_FIELDS + 1];
    int count = 0;
    char next = ',';
    *out = (struct partition_offset){.line = r->line};
    for (r->at += strspn(r->at, " \t"); next == ',' && count <= MAX_FIELDS; next = read_field(r)) {
        fields[count++] = r->at;
    }
    if (next != '\n' && next != ',') {
        return "a quoted field must end with a quote, before a comma or the end of the line";
    }
    count -= next == '\n' && fields[count - 1][0] == '\0'; /* Kafka allows a final comma. */
    if (count < MAX_FIELDS - 1 || count > MAX_FIELDS) {
        return count == 0 ? NULL
                          : "expected topic,partition,offset or group,topic,partition,offset";
    }
    int64_t partition = parse_number(fields[count - 2]);
    out->group = count == MAX_FIELDS ? fields[0] : NULL;
    out->topic = fields[count - 3];
    out->partition = (int32_t)partition;
    out->offset = parse_number(fields[count - 1]);
    if (out->group != NULL && (out->group[0] == '\0' || strlen(out->group) >= ACTION_GROUP_BYTES)) {
        return "the group id is empty or too long";
    }
    return partition < 0 || partition > INT32_MAX ? "the partition must be an integer of 0 or more"
           : out->offset < 0                      ? "the offset must be an integer of 0 or more"
                                                  : NULL;
}

enum err offsets_csv_read(const char *path, struct arena *arena, struct offset_list *out,
                          struct err_text *text)
{
    static const char byte_order_mark[] = "\xef\xbb\xbf"; /* Spreadsheets write one. */
    struct partition_offset *rows = NULL;
    struct partition_offset row = {0};
    size_t count = 0;
    size_t capacity = 0;
    size_t size = 0;
    char *data = NULL;
    const char *reason = NULL;
    if (file_read(path, &data, &size, text) != ERR_NONE) {
        return ERR_INVALID;
    }
    struct reader r = {arena_strdup(arena, data), 1};
    r.at += starts_with(data, byte_order_mark) ? strlen(byte_order_mark) : 0;
    while (reason == NULL && *r.at != '\0') {
        reason = read_line(&r, &row);
        if (reason == NULL && row.topic != NULL) {
            *MEM_PUSH(rows, count, capacity) = row;
            reason = (row.group == NULL) != (rows->group == NULL)
                         ? "the number of fields differs from the first line"
                         : NULL;
        }
    }
    bool valid = false;
    if (strlen(data) < size) {
        err_set(text, "%.300s contains a NUL byte; expected text in UTF-8", path);
    } else if (reason != NULL) {
        err_set(text, "%.300s:%d: %s", path, row.line, reason);
    } else if (count == 0) {
        err_set(text, "%.300s contains no offsets", path);
    } else {
        *out = (struct offset_list){arena_dup(arena, rows, count * sizeof *rows), (int)count};
        offset_list_sort(out);
        valid = true;
    }
    mem_free(rows);
    mem_free(data);
    return valid ? ERR_NONE : ERR_INVALID;
}

static void write_group(struct bytes *out, const char *group)
{
    const char *quote = strpbrk(group, "\", \t\r\n") != NULL ? "\"" : "";
    bytes_printf(out, "%s", quote);
    for (const char *c = group; *c != '\0'; c++) {
        bytes_printf(out, "%s%c", *c == '"' ? quote : "", *c);
    }
    bytes_printf(out, "%s,", quote);
}

void offsets_csv_write(const struct action_plan *plan, bool rollback, struct bytes *out)
{
    FOR_EACH(row, plan->rows, plan->row_count) {
        int64_t offset = rollback ? row->before : row->after;
        if (!model_known(offset)) {
            continue;
        }
        if (row->group != NULL) {
            write_group(out, row->group);
        }
        bytes_printf(out, "%s,%d,%" PRId64 "\n", TEXT_SAFE(row->topic), (int)row->partition,
                     offset);
    }
}
