#include "console/core/ui/page.h"

#include "console/core/feature.h"
#include "console/core/position.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/ui/ui_internal.h"

enum { MAX_SUBTABS = 12, MAX_ALL_SUBTABS = 128 };

bool page_has_barnabas(const struct view *v)
{
    return !model_has_only_kafka_apis(v->model);
}

static struct tab tabs[PAGE_MAX_TABS + 1];
static struct subtab subtabs[MAX_ALL_SUBTABS]; /* Of all pages. */

DEFINE_ORDER(by_key, struct tab, COMPARE(a->input == INPUT_NONE, b->input == INPUT_NONE),
             COMPARE(a->input, b->input), strcmp(a->label, b->label));

static void collect_tabs()
{
    int count = 0;
    FEATURES_EACH(table, tabs) {
        for (const struct tab *tab = table; tab->label != NULL; tab++) {
            ASSERT(count < PAGE_MAX_TABS);
            tabs[count++] = *tab;
        }
    }
    ARRAY_SORT(tabs, count, by_key);
    FEATURES_EACH(table, subtabs) {
        POSITION_MERGE(subtabs, table);
    }
}

const struct tab *page_tab_at(int index)
{
    ASSERT(index >= 0 && index <= PAGE_MAX_TABS);
    if (tabs[0].label == NULL) {
        collect_tabs();
    }
    return tabs[index].label != NULL ? &tabs[index] : NULL;
}

/* A sub-tab, and the tab on whose page it is. Both are NULL for a view that is on no page. */
struct place {
    const struct tab *page;
    const struct subtab *tab;
};

/* Returns the kind of the one whole object that the target selects, or NULL. */
static const struct object_kind *find_object(const struct view_target *t)
{
    bool is_pattern = t->topic != NULL && strpbrk(t->topic, "*?,") != NULL;
    if (t->reason != MODEL_REASON_NONE || is_pattern || view_target_has_partition(t)) {
        return NULL;
    }
    return t->group != NULL               ? &object_group
           : t->topic != NULL             ? &object_topic
           : t->broker != MODEL_NO_BROKER ? &object_broker
                                          : NULL;
}

/* A view is on the first page that fits it. */
static struct place find_place(const struct view_target *target)
{
    const struct object_kind *object = find_object(target);
    const struct tab *page;
    for (int i = 0; (page = page_tab_at(i)) != NULL; i++) {
        for (const struct subtab *tab = subtabs; tab->label != NULL; tab++) {
            if (tab->view == target->ops && tab->is_leader_only == target->is_leader_only &&
                (page->object == object || page->object == NULL) &&
                str_equal(tab->tab, page->label)) {
                return (struct place){page, tab};
            }
        }
    }
    return (struct place){0};
}

const struct view_ops *page_find_home(const struct view *v)
{
    const struct view_target *target =
        v->ops->tab != NULL ? &VIEW_TARGET(view_named(v->ops->tab)) : &v->scope;
    const struct tab *page = find_place(target).page;
    return page != NULL ? page->view : target->ops;
}

/* The sub-tabs on the screen. A command can open one that is otherwise hidden. */
struct shown_tabs {
    const struct tab *page;
    const struct subtab *items[MAX_SUBTABS];
    int count;
    int active;
};

static struct shown_tabs list_tabs(const struct view *v)
{
    struct place at = find_place(&v->scope);
    struct shown_tabs shown = {.page = at.page};
    for (const struct subtab *tab = subtabs; at.page != NULL && tab->label != NULL; tab++) {
        if (!str_equal(tab->tab, at.page->label)) {
            continue;
        }
        shown.active = tab == at.tab ? shown.count : shown.active;
        if (tab == at.tab || tab->is_available == NULL ||
            (v->model != NULL && tab->is_available(v))) {
            ASSERT(shown.count < MAX_SUBTABS);
            shown.items[shown.count++] = tab;
        }
    }
    return shown;
}

void page_open_tab(struct ui *ui, size_t index)
{
    const struct view *v = ui_view(ui);
    struct place at = find_place(&v->scope);
    ASSERT(index < MAX_ALL_SUBTABS);
    if (at.page == NULL || at.tab == &subtabs[index]) {
        return;
    }
    struct view_target to = VIEW_TARGET(subtabs[index].view, .partition = ANY_PARTITION);
    if (at.page->object != NULL) {
        to.topic = v->scope.topic;
        to.group = v->scope.group;
        to.broker = v->scope.broker;
        to.is_leader_only = subtabs[index].is_leader_only;
    }
    view_stack_replace(ui, &to);
}

bool page_step(struct ui *ui, int step)
{
    struct shown_tabs shown = list_tabs(ui_view(ui));
    int to = shown.active + step;
    if (shown.page != NULL && shown.page->object != NULL) {
        to = (to + shown.count) % shown.count;
    }
    if (to < 0 || to >= shown.count) {
        return false;
    }
    page_open_tab(ui, (size_t)(shown.items[to] - subtabs));
    return true;
}

/* Returns the column after the sub-tabs. A narrow window omits the first ones if necessary. */
static int draw_tabs(const struct shown_tabs *shown, struct screen *s, int row)
{
    int first = 0;
    int at = 0;
    while (ARRAY_SUM(int, tab, shown->items + first, shown->active - first + 1,
                     text_cells((*tab)->label) + 2) > screen_columns(s)) {
        first++;
    }
    for (int i = first; i < shown->count; i++) {
        const char *label =
            TEXT_FORMAT(i == shown->active ? "[%s]" : " %s ", shown->items[i]->label);
        screen_add_target(s, (struct area){row, at, 1, text_cells(label)}, TARGET_SUBTAB,
                          (size_t)(shown->items[i] - subtabs));
        at = screen_put(s, row, at, i == shown->active ? STYLE_TITLE : STYLE_NORMAL, label);
    }
    return screen_put(s, row, screen_put(s, row, at + 1, STYLE_KEY, "Tab") + 1, STYLE_DIM, ">");
}

int page_draw(const struct view *v, struct screen *s, int top, int bottom)
{
    enum { MIN_ROWS = 8 }; /* Above a dialog, the selected row matters more. */
    struct shown_tabs shown = list_tabs(v);
    if (shown.page == NULL || bottom - top < MIN_ROWS) {
        return top;
    }
    int margin_rows = screen_rows(s) > VIEW_BOXED_ROWS && shown.page->summarize != NULL;
    if (shown.page->summarize != NULL) {
        struct object_summary summary = {0};
        shown.page->summarize(v, &summary);
        top = object_summary_draw(&summary, s, top + margin_rows) + margin_rows;
    }
    int at = draw_tabs(&shown, s, top);
    if (shown.page->draw_note != NULL) {
        shown.page->draw_note(v, s, top, at + 2);
    }
    return top + 1;
}
