#include "console/ui/page.h"

#include "console/ui/ui_internal.h"

enum { MAX_SUBTABS = 8 };

struct subtab {
    const char *label; /* NULL after the last sub-tab. */
    enum view_id view;
    bool (*is_available)(const struct view *v); /* NULL means always. v->model is set. */
};

struct page {
    enum view_id home;
    struct subtab tabs[MAX_SUBTABS + 1];
    bool names_principal;
};

static bool has_extensions(const struct view *v)
{
    return !v->model->parts[MODEL_HEALING].is_unsupported;
}

static const struct page pages[] = {
    {VIEW_QUORUM, .tabs = {{"Quorum", .view = VIEW_QUORUM},
                           {"Moves", .view = VIEW_REASSIGNMENTS},
                           {"Healing", VIEW_HEALING, .is_available = has_extensions},
                           {"Backups", VIEW_BACKUPS, .is_available = has_extensions},
                           {"Disks", .view = VIEW_LOG_DIRS},
                           {"Settings", .view = VIEW_CONFIGS},
                           {"Transactions", .view = VIEW_TRANSACTIONS},
                           {"Changes", .view = VIEW_CHANGES}}},
    {VIEW_USERS, .names_principal = true,
     .tabs = {{"Users", .view = VIEW_USERS},
              {"ACLs", .view = VIEW_ACLS},
              {"Quotas", .view = VIEW_QUOTAS},
              {"Policies", VIEW_POLICIES, .is_available = has_extensions},
              {"Tokens", .view = VIEW_TOKENS},
              {"Certificates", VIEW_CERTIFICATES, .is_available = has_extensions}}},
};

/* A sub-tab and its page. Both are NULL for a view that is on no page. */
struct place {
    const struct page *page;
    const struct subtab *tab;
};

static struct place find_place(const struct view_target *target)
{
    FOR_EACH(page, pages, ARRAY_LENGTH(pages)) {
        for (const struct subtab *tab = page->tabs; tab->label != NULL; tab++) {
            if (tab->view == target->id) {
                return (struct place){page, tab};
            }
        }
    }
    return (struct place){0};
}

enum view_id page_find_home(const struct view *v)
{
    const struct view_target *target = v->ops->tab != 0 ? &VIEW_TARGET(v->ops->tab) : &v->scope;
    const struct page *page = find_place(target).page;
    return page != NULL ? page->home : target->id;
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
    view_stack_replace(ui, &to);
}

bool page_step(struct ui *ui, int step)
{
    struct shown_tabs shown = list_tabs(ui_view(ui));
    int to = shown.active + step;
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
        at = screen_put(s, row, at, i == shown->active ? STYLE_TITLE : STYLE_DIM, label);
    }
    return screen_put(s, row, screen_put(s, row, at + 1, STYLE_KEY, "Tab") + 1, STYLE_DIM, ">");
}

int page_draw(const struct view *v, struct screen *s, int top, int bottom)
{
    enum { MIN_ROWS = 6 }; /* Above a dialog, the selected row matters more. */
    struct shown_tabs shown = list_tabs(v);
    if (shown.page == NULL || bottom - top < MIN_ROWS) {
        return top;
    }
    int at = draw_tabs(&shown, s, top);
    if (shown.page->names_principal && v->model->security.principal != NULL) {
        char *note = TEXT_FORMAT("%sas %s", screen_columns(s) > 90 ? "connected " : "",
                                 TEXT_SAFE(v->model->security.principal));
        screen_put(s, top, MAX(screen_columns(s) - text_cells(note), at + 2), STYLE_DIM, note);
    }
    return top + 1;
}
