#include "common/base/config.h"

#include <fnmatch.h>

struct settings_table {
    const struct setting_def **rows; /* the setting definitions, sorted by name */
    size_t count;
    const char *scope; /* the prefix of per-listener settings ("listener.name."), or NULL */
};

DEFINE_ORDER(compare_names, const struct setting_def *, strcmp((*a)->name, (*b)->name))

struct settings_table *settings_table_new(const struct setting_def *const *parts, size_t part_count)
{
    struct settings_table *t = mem_zalloc(sizeof *t);
    size_t capacity = 0;
    for (size_t i = 0; i < part_count; i++) {
        for (const struct setting_def *def = parts[i]; def->name != NULL; def++) {
            *MEM_PUSH(t->rows, t->count, capacity) = def;
        }
    }
    ASSERT(t->count > 0);
    qsort(t->rows, t->count, sizeof *t->rows, compare_names);
    for (size_t i = 1; i < t->count; i++) {
        ASSERT(strcmp(t->rows[i - 1]->name, t->rows[i]->name) != 0);
    }
    return t;
}

void settings_table_free(struct settings_table *table)
{
    if (table != NULL) {
        mem_free(table->rows);
        mem_free(table);
    }
}

size_t settings_table_count(const struct settings_table *table)
{
    return table->count;
}

const struct setting_def *settings_table_at(const struct settings_table *table, size_t index)
{
    ASSERT(index < table->count);
    return table->rows[index];
}

bool settings_table_index_of(const struct settings_table *table, const char *name, size_t *index)
{
    size_t at = BISECT(i, table->count, strcmp(table->rows[i]->name, name) < 0);
    if (at == table->count || strcmp(table->rows[at]->name, name) != 0) {
        return false;
    }
    *index = at;
    return true;
}

const struct setting_def *settings_table_find(const struct settings_table *table, const char *name)
{
    size_t index;
    return settings_table_index_of(table, name, &index) ? table->rows[index] : NULL;
}

void settings_table_scope(struct settings_table *table, const char *prefix)
{
    ASSERT(prefix[0] != '\0' && prefix[strlen(prefix) - 1] == '.');
    table->scope = prefix;
}

static const struct setting_def *find_by_pattern(const struct settings_table *table,
                                                 const char *name)
{
    const struct setting_def **found =
        ARRAY_FIND(row, table->rows, table->count,
                   strchr((*row)->name, '*') != NULL && fnmatch((*row)->name, name, 0) == 0);
    return found != NULL ? *found : NULL;
}

const struct setting_def *settings_table_resolve(const struct settings_table *table,
                                                 const char *name)
{
    if (table->scope == NULL || strncmp(name, table->scope, strlen(table->scope)) != 0) {
        const struct setting_def *def = settings_table_find(table, name);
        return def != NULL ? def : find_by_pattern(table, name);
    }
    const char *scope = name + strlen(table->scope);
    for (const char *dot = strchr(scope, '.'); dot != NULL; dot = strchr(dot + 1, '.')) {
        const struct setting_def *def = dot > scope ? settings_table_find(table, dot + 1) : NULL;
        if (def != NULL && (def->flags & SETTING_SCOPED)) {
            return def;
        }
    }
    return NULL;
}

enum { NEAREST_MAX_BYTES = 96 };

/* Returns the Levenshtein distance, counting a swap of adjacent characters as one edit. Neither
 * name may be longer than NEAREST_MAX_BYTES. */
static size_t edit_distance(const char *a, size_t a_size, const char *b, size_t b_size)
{
    size_t rows[3][NEAREST_MAX_BYTES + 1];
    size_t *before = rows[0];
    size_t *last = rows[1];
    size_t *now = rows[2];
    for (size_t j = 0; j <= b_size; j++) {
        last[j] = j;
        before[j] = j;
    }
    for (size_t i = 1; i <= a_size; i++) {
        now[0] = i;
        for (size_t j = 1; j <= b_size; j++) {
            size_t change = last[j - 1] + (a[i - 1] != b[j - 1]);
            now[j] = MIN(MIN(last[j], now[j - 1]) + 1, change);
            if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1]) {
                now[j] = MIN(now[j], before[j - 2] + 1);
            }
        }
        size_t *spare = before;
        before = last;
        last = now;
        now = spare;
    }
    return last[b_size];
}

size_t setting_name_distance(const char *a, const char *b)
{
    bool fits = strlen(a) <= NEAREST_MAX_BYTES && strlen(b) <= NEAREST_MAX_BYTES;
    return fits ? edit_distance(a, strlen(a), b, strlen(b)) : SIZE_MAX;
}

/* Returns a lower bound of the edit distance in linear time. An edit removes at most one character
 * of `a` and adds at most one of `b`. */
static size_t count_unshared(const char *a, size_t a_size, const char *b, size_t b_size)
{
    uint8_t counts[64] = {0};
    size_t shared = 0;
    for (size_t i = 0; i < a_size; i++) {
        counts[(unsigned char)a[i] % sizeof counts]++;
    }
    for (size_t i = 0; i < b_size; i++) {
        uint8_t *count = &counts[(unsigned char)b[i] % sizeof counts];
        if (*count > 0) {
            --*count;
            shared++;
        }
    }
    return (a_size > b_size ? a_size : b_size) - shared;
}

const char *settings_table_nearest(const struct settings_table *table, const char *name)
{
    size_t size = strlen(name);
    if (size > NEAREST_MAX_BYTES) {
        return NULL;
    }
    const char *best = NULL;
    size_t best_distance = size / 3 + 1; /* at most a third of the name may differ */
    for (size_t i = 0; i < table->count; i++) {
        const char *other = table->rows[i]->name;
        size_t other_size = strlen(other);
        if (other_size > NEAREST_MAX_BYTES || (table->rows[i]->flags & SETTING_INTERNAL) ||
            count_unshared(name, size, other, other_size) >= best_distance) {
            continue;
        }
        size_t distance = edit_distance(name, size, other, other_size);
        if (distance < best_distance) {
            best = other;
            best_distance = distance;
        }
    }
    return best;
}
