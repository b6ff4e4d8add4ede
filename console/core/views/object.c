#include "console/core/views/object.h"

#include "console/core/views/view.h"

const struct object_kind object_screen = {};
const struct object_kind object_context = {};
const struct object_kind object_with_events = {};
const struct object_kind object_with_settings = {.base = &object_with_events};
const struct object_kind object_cluster = {.base = &object_with_settings};
const struct object_kind object_broker = {.number = NUMBER_BROKER, .base = &object_with_settings};
const struct object_kind object_directory = {NAME_DIRECTORY, NUMBER_BROKER,
                                             .base = &object_with_events};
const struct object_kind object_replica = {NAME_TOPIC, NUMBER_PARTITION,
                                           .base = &object_with_settings};
const struct object_kind object_partition = {NAME_TOPIC, NUMBER_PARTITION,
                                             .base = &object_with_settings};
const struct object_kind object_topic = {NAME_TOPIC, .base = &object_with_settings};
const struct object_kind object_group = {NAME_GROUP, .base = &object_with_settings};
const struct object_kind object_client = {.name = NAME_CLIENT};

/* Returns the member of a target that names an object of this kind, or NULL. */
static const char **find_name(struct view_target *t, const struct object_kind *kind)
{
    const char **members[] = {[NAME_TOPIC] = &t->topic,
                              [NAME_GROUP] = &t->group,
                              [NAME_CLIENT] = &t->client,
                              [NAME_DIRECTORY] = &t->directory,
                              [NAME_OWN] = &t->name};
    return kind != NULL ? members[kind->name] : NULL;
}

static enum object_number number_of(const struct object_kind *kind)
{
    return kind != NULL ? kind->number : NUMBER_NOWHERE;
}

static const struct object_kind *kind_of_rows(const struct view *v)
{
    return v->scope.section != NULL ? v->scope.section->rows : v->ops->rows;
}

struct object object_of_row(const struct view *v, const struct row *row)
{
    struct object o = {kind_of_rows(v), row->id.name, row->id.number, .view = v, .row = row};
    if (v->ops->identify_row != NULL) {
        v->ops->identify_row(&o);
    }
    return o;
}

static struct object select_row(const struct view *v)
{
    const struct table *t = &v->table;
    size_t mark_count = row_selection_count(&t->marks);
    struct object o = {kind_of_rows(v), .view = v};
    const struct row *row = mark_count > 0 || t->selection_lost ? NULL : table_selected(t);
    for (size_t i = 0; mark_count == 1 && row == NULL && i < t->row_count; i++) {
        row = object_includes_row(&o, &t->rows[i]) ? &t->rows[i] : NULL;
    }
    if (row != NULL) {
        o = object_of_row(v, row);
    }
    o.mark_count = mark_count;
    return o;
}

struct object object_selected(const struct view *v, enum object_role role)
{
    if (role == OBJECT_OF_ROW) {
        return select_row(v);
    }
    const struct object_kind *kind = role == OBJECT_OF_VIEW ? v->ops->object : &object_screen;
    struct view_target scope = v->scope;
    kind = kind == &object_partition && scope.partition == ANY_PARTITION ? &object_topic : kind;
    const char **name = find_name(&scope, kind);
    return (struct object){kind, name != NULL ? *name : "",
                           number_of(kind) == NUMBER_BROKER ? scope.broker : scope.partition,
                           .view = v};
}

struct object object_find(const struct view *v, const struct object_kind *kind)
{
    struct object o = select_row(v);
    return o.kind == kind           ? o
           : v->ops->object == kind ? object_selected(v, OBJECT_OF_VIEW)
                                    : (struct object){.view = v};
}

bool object_is_changed_in_bulk(const struct object_kind *kind)
{
    return kind == &object_topic || kind == &object_group;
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
    if (number_of(o->kind) == NUMBER_BROKER) {
        to->broker = (int32_t)o->number;
    } else if (number_of(o->kind) == NUMBER_PARTITION) {
        to->partition = (int32_t)o->number;
    } else if (name == &to->topic) {
        to->partition = ANY_PARTITION;
    }
}

const char *object_spell(struct arena *arena, const struct object *o)
{
    ASSERT(o->name != NULL);
    if (number_of(o->kind) == NUMBER_BROKER && o->kind->name == NAME_NOWHERE) {
        return arena_printf(arena, "%d", (int)o->number);
    }
    if (number_of(o->kind) != NUMBER_PARTITION || o->number == ANY_PARTITION) {
        return o->name;
    }
    const char *usual = arena_printf(arena, "%s-%d", o->name, (int)o->number);
    /* If a topic has this name, a colon removes the ambiguity. */
    return o->view->model != NULL && model_find_topic(o->view->model, usual) == NULL
               ? usual
               : arena_printf(arena, "%s:%d", o->name, (int)o->number);
}
