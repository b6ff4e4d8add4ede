#include "console/actions/kinds/offsets_csv.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/mem.h"
#include "console/model/text_format.h"

enum { LINE_BYTES = 512 };

static int compare_partitions(const struct partition_offset *x, const struct partition_offset *y)
{
    int order = strcmp(x->topic, y->topic);
    return order != 0 ? order : (x->partition > y->partition) - (x->partition < y->partition);
}

/* Compares pointers into one array, whose order breaks ties. */
static int compare_entries(const void *a, const void *b)
{
    const struct partition_offset *x = *(const struct partition_offset *const *)a;
    const struct partition_offset *y = *(const struct partition_offset *const *)b;
    int order = compare_partitions(x, y);
    return order != 0 ? order : (x > y) - (x < y);
}

void offset_list_sort(struct offset_list *list)
{
    struct arena scratch = {0};
    size_t count = (size_t)list->count;
    struct partition_offset *copy = arena_array(&scratch, count + 1, sizeof *copy);
    const struct partition_offset **order = arena_array(&scratch, count + 1, sizeof(void *));
    for (size_t i = 0; i < count; i++) {
        copy[i] = list->items[i];
        order[i] = &copy[i];
    }
    qsort(order, count, sizeof(void *), compare_entries);
    list->count = 0;
    for (size_t i = 0; i < count; i++) {
        if (i + 1 == count || compare_partitions(order[i], order[i + 1]) != 0) {
            list->items[list->count++] = *order[i];
        }
    }
    arena_free(&scratch);
}

static bool read_line(const char *line, char topic[ACTION_TOPIC_BYTES], int32_t *partition,
                      int64_t *offset)
{
    char end = '\0';
    int quoted = line[0] == '"';
    int fields = quoted ? sscanf(line, "\"%249[^\"]\",%" SCNd32 ",%" SCNd64 " %c", topic, partition,
                                 offset, &end)
                        : sscanf(line, "%249[^,],%" SCNd32 ",%" SCNd64 " %c", topic, partition,
                                 offset, &end);
    return fields == 3 && *partition >= 0 && *offset >= 0;
}

enum err offsets_csv_read(const char *path, struct arena *arena, struct offset_list *out,
                          struct err_text *text)
{
    char line[LINE_BYTES];
    char topic[ACTION_TOPIC_BYTES];
    struct partition_offset *rows = NULL;
    size_t count = 0;
    size_t capacity = 0;
    FILE *in = fopen(path, "re");
    if (in == NULL) {
        err_set(text, "read %.300s: %s", path, strerror(errno));
        return ERR_INVALID;
    }
    enum err e = ERR_NONE;
    for (int number = 1; e == ERR_NONE && fgets(line, sizeof line, in) != NULL; number++) {
        int32_t partition = 0;
        int64_t offset = 0;
        if (line[strspn(line, " \t\r\n")] == '\0') {
            continue;
        }
        if (!read_line(line, topic, &partition, &offset)) {
            err_set(text, "%.300s:%d: expected topic,partition,offset", path, number);
            e = ERR_INVALID;
            break;
        }
        *MEM_PUSH(rows, count, capacity) =
            (struct partition_offset){arena_strdup(arena, topic), partition, offset};
    }
    fclose(in);
    if (e == ERR_NONE && count == 0) {
        err_set(text, "%.300s contains no offsets", path);
        e = ERR_INVALID;
    }
    if (e == ERR_NONE) {
        *out = (struct offset_list){arena_dup(arena, rows, count * sizeof *rows), (int)count};
    }
    mem_free(rows);
    return e;
}

void offsets_csv_write(const struct action_plan *plan, FILE *to)
{
    for (int i = 0; i < plan->row_count; i++) {
        if (model_known(plan->rows[i].after)) {
            fprintf(to, "%s,%d,%" PRId64 "\n", TEXT_SAFE(plan->rows[i].topic),
                    (int)plan->rows[i].partition, plan->rows[i].after);
        }
    }
}
