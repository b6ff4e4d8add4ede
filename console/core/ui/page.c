#include "console/core/ui/page.h"

#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/groups/group_type.h"
#include "console/core/ui/ui_internal.h"
#include "console/core/views/object_summary.h"
#include "console/features/groups/group_detail.h"

enum { MAX_SUBTABS = 8 };

struct subtab {
    const char *label; /* NULL after the last sub-tab. */
    enum view_id view;
    bool (*is_available)(const struct view *v); /* NULL means always. v->model is set. */
    bool is_leader_only;                        /* As in struct view_target. */
};

struct page {
    enum view_id home;
    enum object_kind object; /* OBJECT_NONE for the page of a top-level tab. */
    void (*summarize)(const struct view *v, struct object_summary *out);
    struct subtab tabs[MAX_SUBTABS + 1];
    bool names_principal;
};

static bool has_extensions(const struct view *v)
{
    return !model_has_only_kafka_apis(v->model);
}

static bool is_live(const struct view *v)
{
    return !v->model->is_recorded;
}

static bool has_tasks(const struct view *v)
{
    const struct model_group *g = group_detail_selected(v);
    return g != NULL && group_type_of(g)->has_topology;
}

/* A streams group also has internal topics. */
static bool has_several_topics(const struct view *v)
{
    const struct model_group *g = group_detail_selected(v);
    return has_tasks(v) || (g != NULL && group_detail_has_several_topics(g));
}

static bool has_acls(const struct view *v)
{
    return !v->model->security.no_authorizer;
}

/* A view is on the first page that fits it. */
static const struct page pages[] = {
    {VIEW_TOPICS, OBJECT_TOPIC, object_summary_of_topic,
     .tabs = {{"Flow", .view = VIEW_PARTITION},
              {"Partitions", .view = VIEW_PARTITIONS},
              {"Records", VIEW_MESSAGES, .is_available = is_live},
              {"Settings", .view = VIEW_CONFIGS},
              {"Access", VIEW_ACLS, .is_available = has_acls},
              {"Events", .view = VIEW_EVENTS}}},
    {VIEW_GROUPS, OBJECT_GROUP, object_summary_of_group,
     .tabs = {{"Partitions", .view = VIEW_GROUP},
              {"Topics", VIEW_GROUP_TOPOLOGY, .is_available = has_several_topics},
              {"Members", .view = VIEW_GROUP_MEMBERS},
              {"Tasks", VIEW_GROUP_TASKS, .is_available = has_tasks},
              {"Settings", .view = VIEW_CONFIGS},
              {"Access", VIEW_ACLS, .is_available = has_acls},
              {"Events", .view = VIEW_EVENTS}}},
    {VIEW_BROKERS, OBJECT_BROKER, object_summary_of_broker,
     .tabs = {{"Leaders", VIEW_PARTITIONS, .is_leader_only = true},
              {"Partitions", .view = VIEW_PARTITIONS},
              {"Disks", .view = VIEW_LOG_DIRS},
              {"Settings", .view = VIEW_CONFIGS},
              {"Events", .view = VIEW_EVENTS}}},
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
              {"Limits", .view = VIEW_LIMITS},
              {"Expiry", .view = VIEW_EXPIRY}}},
};

/* A sub-tab and its page. Both are NULL for a view that is on no page. */
struct place {
    const struct page *page;
    const struct subtab *tab;
};

/* Returns the kind of the one whole object that the target selects, or OBJECT_NONE. */
static enum object_kind find_object(const struct view_target *t)
{
    bool is_pattern = t->topic != NULL && strpbrk(t->topic, "*?,") != NULL;
    if (t->reason != MODEL_REASON_NONE || is_pattern ||
        view_target_has_partition(view_ops_of(t->id), t)) {
        return OBJECT_NONE;
    }
    return t->group != NULL               ? OBJECT_GROUP
           : t->topic != NULL             ? OBJECT_TOPIC
           : t->broker != MODEL_NO_BROKER ? OBJECT_BROKER
                                          : OBJECT_NONE;
}

static struct place find_place(const struct view_target *target)
{
    enum object_kind object = find_object(target);
    FOR_EACH(page, pages, ARRAY_LENGTH(pages)) {
        for (const struct subtab *tab = page->tabs; tab->label != NULL; tab++) {
            if (tab->view == target->id && tab->is_leader_only == target->is_leader_only &&
                (page->object == object || page->object == OBJECT_NONE)) {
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
    if (at.page->object != OBJECT_NONE) {
        to.topic = v->scope.topic;
        to.group = v->scope.group;
        to.broker = v->scope.broker;
        to.is_leader_only = at.page->tabs[index].is_leader_only;
        to.from = (struct position){POSITION_BEFORE_END, QUERY_TAIL_RECORDS};
    }
    view_stack_replace(ui, &to);
}

bool page_step(struct ui *ui, int step)
{
    struct shown_tabs shown = list_tabs(ui_view(ui));
    int to = shown.active + step;
    if (shown.page != NULL && shown.page->object != OBJECT_NONE) {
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
    int margin_rows = screen_rows(s) > VIEW_BOXED_ROWS && shown.page->summarize != NULL;
    if (shown.page->summarize != NULL) {
        struct object_summary summary = {0};
        shown.page->summarize(v, &summary);
        top = object_summary_draw(&summary, s, top + margin_rows) + margin_rows;
    }
    int at = draw_tabs(&shown, s, top);
    if (shown.page->names_principal && v->model->security.principal != NULL) {
        char *note = TEXT_FORMAT("%sas %s", screen_columns(s) > 90 ? "connected " : "",
                                 TEXT_SAFE(v->model->security.principal));
        screen_put(s, top, MAX(screen_columns(s) - text_cells(note), at + 2), STYLE_DIM, note);
    }
    return top + 1;
}
