#include "console/core/views/object.h"

#include "console/core/views/view.h"

enum {
    NUMBERED_BY_BROKER = OBJECT_BROKER | OBJECT_QUORUM_NODE | OBJECT_DIRECTORY,
    NUMBERED_BY_PARTITION =
        OBJECT_REPLICA | OBJECT_PARTITION | OBJECT_RECORD | OBJECT_RECORD_LIST | OBJECT_DRAFT_RECORD
};

/* Returns the member of a target that names an object of this kind, or NULL. */
static const char **find_name(struct view_target *t, enum object_kind kind)
{
    const struct {
        int kinds;
        const char **name;
    } members[] = {
        {OBJECT_TOPIC | OBJECT_BACKUP | NUMBERED_BY_PARTITION, &t->topic},
        {OBJECT_DIRECTORY, &t->directory},
        {OBJECT_GROUP, &t->group},
        {OBJECT_CLIENT, &t->client},
        {OBJECT_TRANSACTION, &t->transaction},
        {OBJECT_CONNECTOR, &t->connector},
        {OBJECT_SUBJECT, &t->subject},
        {OBJECT_CHANGE, &t->change},
    };
    int at = FIND_INDEX(i, ARRAY_LENGTH(members), (members[i].kinds & (int)kind) != 0);
    return at < 0 ? NULL : members[at].name;
}

static struct object select_row(const struct view *v)
{
    const struct table *t = &v->table;
    enum object_kind kind = v->scope.section != NULL ? v->scope.section->rows : v->ops->rows;
    struct object o = {kind, .view = v, .mark_count = row_selection_count(&t->marks)};
    o.row = o.mark_count > 0 || t->selection_lost ? NULL : table_selected(t);
    for (size_t i = 0; o.mark_count == 1 && o.row == NULL && i < t->row_count; i++) {
        o.row = object_includes_row(&o, &t->rows[i]) ? &t->rows[i] : NULL;
    }
    if (o.row != NULL) {
        o.name = o.row->id.name;
        o.number = o.row->id.number;
        if (v->ops->identify_row != NULL) {
            v->ops->identify_row(&o);
        }
    }
    return o;
}

struct object object_selected(const struct view *v, enum object_role role)
{
    if (role == OBJECT_OF_ROW) {
        return select_row(v);
    }
    enum object_kind kind = role == OBJECT_OF_VIEW ? v->ops->object : OBJECT_SCREEN;
    struct view_target scope = v->scope;
    kind = kind == OBJECT_RECORD && scope.is_draft ? OBJECT_DRAFT_RECORD : kind;
    kind = kind == OBJECT_PARTITION && scope.partition == ANY_PARTITION ? OBJECT_TOPIC : kind;
    const char **name = find_name(&scope, kind);
    return (struct object){kind, name != NULL ? *name : "",
                           (kind & NUMBERED_BY_BROKER) != 0 ? scope.broker : scope.partition,
                           .view = v};
}

struct object object_find(const struct view *v, enum object_kind kind)
{
    struct object o = select_row(v);
    return o.kind == kind                                 ? o
           : v->ops->object == kind && !v->scope.is_draft ? object_selected(v, OBJECT_OF_VIEW)
                                                          : (struct object){.view = v};
}

bool object_includes_row(const struct object *o, const struct row *row)
{
    return row == o->row || row_selection_has(&o->view->table.marks, row->id.name, row->id.number);
}

void object_limit_target(const struct object *o, struct view_target *to)
{
    const char **name = find_name(to, o->kind);
    if (name != NULL) {
        *name = o->name;
    }
    if ((o->kind & NUMBERED_BY_BROKER) != 0) {
        to->broker = (int32_t)o->number;
    } else if ((o->kind & NUMBERED_BY_PARTITION) != 0) {
        to->partition = (int32_t)o->number;
    } else if (name == &to->topic) {
        to->partition = ANY_PARTITION;
    }
}

const char *object_spell(struct arena *arena, const struct object *o)
{
    ASSERT(o->name != NULL);
    if (o->kind == OBJECT_BROKER || o->kind == OBJECT_QUORUM_NODE) {
        return arena_printf(arena, "%d", (int)o->number);
    }
    if ((o->kind & NUMBERED_BY_PARTITION) == 0 || o->number == ANY_PARTITION) {
        return o->name;
    }
    const char *usual = arena_printf(arena, "%s-%d", o->name, (int)o->number);
    /* If a topic has this name, a colon removes the ambiguity. */
    return o->view->model != NULL && model_find_topic(o->view->model, usual) == NULL
               ? usual
               : arena_printf(arena, "%s:%d", o->name, (int)o->number);
}
