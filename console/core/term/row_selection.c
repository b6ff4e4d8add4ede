#include "console/core/term/row_selection.h"

#include "common/base/hash.h"

struct mark {
    UT_hash_handle hh;
    unsigned seen;
    /* The hash key that identifies the marked table row: row_id.number followed by row_id.name. */
    char key[];
};

/* Allocates a hash entry for the table row identified by `name` and `number`, without inserting
 * it. */
static struct mark *mark_new(const char *name, int64_t number, size_t *key_size)
{
    *key_size = sizeof number + strlen(name);
    struct mark *mark = mem_zalloc(sizeof *mark + *key_size);
    memcpy(mark->key, &number, sizeof number);
    memcpy(mark->key + sizeof number, name, *key_size - sizeof number);
    return mark;
}

static struct mark *find(const struct marks *m, const char *name, int64_t number)
{
    struct mark *found = NULL;
    if (m->set != NULL) {
        size_t size;
        AUTO_FREE struct mark *wanted = mark_new(name, number, &size);
        HASH_FIND(hh, m->set, wanted->key, size, found);
    }
    return found;
}

size_t row_selection_count(const struct marks *m)
{
    return HASH_COUNT(m->set);
}

bool row_selection_has(const struct marks *m, const char *name, int64_t number)
{
    return find(m, name, number) != NULL;
}

static void drop(struct marks *m, struct mark *mark)
{
    HASH_DEL(m->set, mark);
    mem_free(mark);
}

void row_selection_set(struct marks *m, const char *name, int64_t number, bool marked)
{
    struct mark *mark = find(m, name, number);
    if (mark != NULL && !marked) {
        drop(m, mark);
    } else if (mark == NULL && marked) {
        size_t size;
        mark = mark_new(name, number, &size);
        HASH_ADD_KEYPTR(hh, m->set, mark->key, size, mark);
    }
}

void row_selection_clear(struct marks *m)
{
    row_selection_begin(m);
    row_selection_end(m);
}

void row_selection_begin(struct marks *m)
{
    m->round++;
}

void row_selection_keep(struct marks *m, const char *name, int64_t number)
{
    struct mark *mark = find(m, name, number);
    if (mark != NULL) {
        mark->seen = m->round;
    }
}

void row_selection_end(struct marks *m)
{
    HASH_FOREACH(mark, m->set) {
        if (mark->seen != m->round) {
            drop(m, mark);
        }
    }
}
