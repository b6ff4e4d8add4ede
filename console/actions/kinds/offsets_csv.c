#include "console/actions/kinds/offsets_csv.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "common/base/mem.h"
#include "console/model/text_format.h"

enum { LINE_BYTES = 512 };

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
    char safe[TEXT_MAX];
    for (int i = 0; i < plan->row_count; i++) {
        if (model_known(plan->rows[i].after)) {
            fprintf(to, "%s,%d,%" PRId64 "\n", text_sanitize(plan->rows[i].topic, safe),
                    (int)plan->rows[i].partition, plan->rows[i].after);
        }
    }
}
