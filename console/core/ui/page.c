#include "console/core/ui/page.h"

#include "console/core/feature.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/ui/ui_internal.h"
#include "console/core/views/screens.h"

enum { MAX_SUBTABS = 12 };

struct page {
    const struct tab *top;
    struct subtab tabs[MAX_SUBTABS + 1];
};

bool page_has_barnabas(const struct view *v)
{
    return !model_has_only_kafka_apis(v->model);
}

static struct page pages[PAGE_MAX_TABS + 1];

static int order_of(const struct tab *tab)
{
    return tab->input != INPUT_NONE ? (int)tab->input : INPUT_COUNT;
}

static void add_tab(const struct tab *tab)
{
    int at = FIND_INDEX(i, PAGE_MAX_TABS, pages[i].top == NULL);
    ASSERT(at >= 0);
    for (; at > 0 && order_of(pages[at - 1].top) > order_of(tab); at--) {
        pages[at].top = pages[at - 1].top;
    }
    pages[at].top = tab;
}

static void add_subtab(const struct subtab *added)
{
    int page = FIND_INDEX(i, PAGE_MAX_TABS,
                          pages[i].top != NULL && str_equal(pages[i].top->label, added->tab));
    ASSERT(page >= 0);
    struct subtab *tabs = pages[page].tabs;
    int at = FIND_INDEX(i, MAX_SUBTABS, tabs[i].label == NULL);
    ASSERT(at >= 0);
    for (; at > 0 && tabs[at - 1].position > added->position; at--) {
        tabs[at] = tabs[at - 1];
    }
    tabs[at] = *added;
}

/* Returns the pages of all features, followed by one without a tab. */
static const struct page *all_pages(void)
{
    if (pages[0].top != NULL) {
        return pages;
    }
    FEATURES_EACH(screens, screens) {
        for (const struct tab *t = screens->tabs; t != NULL && t->label != NULL; t++) {
            add_tab(t);
        }
    }
    FEATURES_EACH(screens, screens) {
        for (const struct subtab *t = screens->subtabs; t != NULL && t->tab != NULL; t++) {
            add_subtab(t);
        }
    }
    return pages;
}

const struct tab *page_tab_at(int index)
{
    ASSERT(index >= 0 && index <= PAGE_MAX_TABS);
    return all_pages()[index].top;
}

/* A sub-tab and its page. Both are NULL for a view that is on no page. */
struct place {
    const struct page *page;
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
    for (const struct page *page = all_pages(); page->top != NULL; page++) {
        for (const struct subtab *tab = page->tabs; tab->label != NULL; tab++) {
            if (tab->view == target->ops && tab->is_leader_only == target->is_leader_only &&
                (page->top->object == object || page->top->object == NULL)) {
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
    const struct page *page = find_place(target).page;
    return page != NULL ? page->top->view : target->ops;
}

/* The sub-tabs on the screen. A command can open one that is otherwise hidden. */
struct shown_tabs {
    const struct page *page;
    const struct subtab *items[MAX_SUBTABS];
    int count;
    int active;
};

static struct shown_tabs list_tabs(const struct view *v)
{
    struct place at = find_place(&v->scope);
    struct shown_tabs shown = {.page = at.page};
    for (int i = 0; at.page != NULL && at.page->tabs[i].label != NULL; i++) {
        const struct subtab *tab = &at.page->tabs[i];
        shown.active = tab == at.tab ? shown.count : shown.active;
        if (tab == at.tab || tab->is_available == NULL ||
            (v->model != NULL && tab->is_available(v))) {
            shown.items[shown.count++] = tab;
        }
    }
    return shown;
}

void page_open_tab(struct ui *ui, size_t index)
{
    const struct view *v = ui_view(ui);
    struct place at = find_place(&v->scope);
    ASSERT(index < MAX_SUBTABS);
    if (at.page == NULL || at.tab == &at.page->tabs[index]) {
        return;
    }
    struct view_target to = VIEW_TARGET(at.page->tabs[index].view, .partition = ANY_PARTITION);
    if (at.page->top->object != NULL) {
        to.topic = v->scope.topic;
        to.group = v->scope.group;
        to.broker = v->scope.broker;
        to.is_leader_only = at.page->tabs[index].is_leader_only;
    }
    view_stack_replace(ui, &to);
}

bool page_step(struct ui *ui, int step)
{
    struct shown_tabs shown = list_tabs(ui_view(ui));
    int to = shown.active + step;
    if (shown.page != NULL && shown.page->top->object != NULL) {
        to = (to + shown.count) % shown.count;
    }
    if (to < 0 || to >= shown.count) {
        return false;
    }
    page_open_tab(ui, (size_t)(shown.items[to] - shown.page->tabs));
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
                          (size_t)(shown->items[i] - shown->page->tabs));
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
    int margin_rows = screen_rows(s) > VIEW_BOXED_ROWS && shown.page->top->summarize != NULL;
    if (shown.page->top->summarize != NULL) {
        struct object_summary summary = {0};
        shown.page->top->summarize(v, &summary);
        top = object_summary_draw(&summary, s, top + margin_rows) + margin_rows;
    }
    int at = draw_tabs(&shown, s, top);
    if (shown.page->top->draw_note != NULL) {
        shown.page->top->draw_note(v, s, top, at + 2);
    }
    return top + 1;
}
