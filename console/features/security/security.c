#include "console/base/json_strings.h"
#include "console/core/app/output/csv_output.h"
#include "console/core/app/output/json_output.h"
#include "console/core/app/output/listing.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/term/column.h"
#include "console/core/term/panel.h"
#include "console/core/views/pane.h"
#include "console/core/views/short_names.h"
#include "console/features/security/facts.h"
#include "console/features/security/policy_syntax.h"
#include "console/features/security/quota_syntax.h"
#include "console/features/security/screens.h"

/* Returns the explanation that a loaded view shows, or NULL if it is a list. */
static const struct acl_explanation *explanation_in(const struct view *v)
{
    return v->ops == &view_acls ? v->extra : NULL;
}

int security_exit_status(const struct view *v)
{
    const struct acl_explanation *explanation = explanation_in(v);
    if (v->model->parts[view_target_section(&v->scope).rows_from].state != MODEL_READ) {
        return 3;
    }
    return explanation != NULL && !explanation->allowed;
}

/* Returns the entries of a row in the users view. If there are none, fills in the cell. */
static struct security_list entries_of(const struct row *row, enum security_kind kind,
                                       struct cell *c)
{
    const struct model *m = row->owner;
    const struct model_part *part = &m->parts[security_kinds[kind].part];
    struct security_list list = security_of_principal(m->security.entries[kind], row->id.name);
    if (list.count == 0) {
        cell_text(c, part->state == MODEL_UNAUTHORIZED ? "hidden"
                     : part->read_ms == 0              ? NULL
                                                       : "none");
        c->style = STYLE_DIM;
    }
    return list;
}

static void show_principal(struct cell *c, const char *principal)
{
    cell_text(c, strcmp(principal, SECURITY_EVERYONE) == 0 ? "* (everyone)"
                                                           : security_user_name(principal));
}

DEFINE_CELL(user_value, void, show_principal(c, row->id.name))

static void scram_value(const struct row *row, struct cell *c)
{
    struct security_list list = entries_of(row, SECURITY_USER, c);
    for (int i = 0; i < list.count; i++) {
        text_add(c->text, "%s%d", i == 0 ? "SHA-" : ", ",
                 list.items[i].mechanism == SASL_SCRAM_SHA_256 ? 256 : 512);
    }
}

static void iterations_value(const struct row *row, struct cell *c)
{
    struct security_list list = entries_of(row, SECURITY_USER, c);
    for (int i = 0; i < list.count; i++) {
        if (strcmp(c->text, list.items[i].value) != 0) {
            text_add(c->text, "%s%s", i == 0 ? "" : ", ", list.items[i].value);
        }
    }
}

static void rules_value(const struct row *row, struct cell *c)
{
    struct security_list list = entries_of(row, SECURITY_ACL, c);
    int denials =
        ARRAY_SUM(int, item, list.items, list.count, item->acl.permission_type == ACL_DENY);
    cell_sort_by(c, list.count);
    if (list.count > denials) {
        text_add(c->text, "%d allow%s", list.count - denials, denials > 0 ? ", " : "");
    }
    if (denials > 0) {
        CELL_ADD(c, STYLE_EMPHASIS, "%d deny", denials);
    }
}

static void resources_value(const struct row *row, struct cell *c)
{
    LOCAL_ARENA(arena);
    struct security_list list = entries_of(row, SECURITY_ACL, c);
    const char *last = "";
    for (int i = 0; i < list.count; i++) {
        const char *word = security_resource_word(&arena, &list.items[i].acl);
        if (list.items[i].acl.permission_type == ACL_ALLOW && strcmp(word, last) != 0) {
            text_add(c->text, "%s%s", last[0] == '\0' ? "" : ", ", word);
            last = word;
        }
    }
}

static const char *quota_alias(const struct security_entry *e)
{
    const struct quota_info *info = quota_info_of(e->quota);
    return info == NULL ? e->quota : info->alias;
}

static void quotas_value(const struct row *row, struct cell *c)
{
    struct security_list list = entries_of(row, SECURITY_QUOTA, c);
    const struct model *m = row->owner;
    if (list.count == 0 &&
        security_of_principal(m->security.entries[SECURITY_QUOTA], SECURITY_EVERYONE).count > 0) {
        snprintf(c->text, sizeof c->text, "default");
    }
    for (int i = 0; i < list.count; i++) {
        const struct security_entry *e = &list.items[i];
        text_add(c->text, "%s%s ", i == 0 ? "" : ", ", quota_alias(e));
        quota_format(e->quota, e->value, c->text);
        if (e->entity[QUOTA_CLIENT] != NULL) {
            text_add(c->text, " (client %s)", e->entity[QUOTA_CLIENT]);
        }
    }
}

static const struct column user_columns[] = {
    {"user", 12, 48, TEXT_NAME, 0, .value = user_value},
    {"SCRAM", 12, 0, TEXT_LEFT, 0, .value = scram_value},
    {"iterations", 10, 0, TEXT_RIGHT, 3, .value = iterations_value},
    {"ACLs", 15, 0, TEXT_LEFT, 0, .value = rules_value},
    {"quotas", 30, 56, TEXT_LEFT, 1, .value = quotas_value},
    {"allowed resources", 24, 70, TEXT_LEFT, 2, .value = resources_value},
};

static const struct security_entry *entry_of(const struct row *row)
{
    return row->item;
}

DEFINE_CELL(principal_value, struct security_entry, show_principal(c, it->principal))
DEFINE_STYLE(style_permission, struct security_entry,
             it->acl.permission_type == ACL_ALLOW ? STYLE_NORMAL : STYLE_EMPHASIS)

static void host_value(const struct row *row, struct cell *c)
{
    bool any = strcmp(entry_of(row)->acl.host, "*") == 0;
    cell_styled(c, any ? STYLE_DIM : STYLE_NORMAL, any ? "any" : entry_of(row)->acl.host);
}

static const char decides[] = "decides";

/* In an explanation, a row's owner is the text of its effect. */
DEFINE_CELL(effect_value, void,
            cell_styled(c, row->owner == decides ? STYLE_EMPHASIS : STYLE_DIM, row->owner))

/* Only an explanation has the last column. */
static const struct column acl_columns[] = {
    {"user", 8, 48, TEXT_NAME, 0, .value = principal_value},
    {FIELD(rule, "permission"), 5, 0, TEXT_LEFT, 0, style_permission},
    {FIELD(rule, "operation"), 9, 0, TEXT_LEFT, 0},
    {FIELD(rule, "resource_word"), 14, 70, TEXT_NAME, 0},
    {"host", 6, 43, TEXT_LEFT, 0, .value = host_value},
    {"effect", 10, 0, TEXT_LEFT, 0, .value = effect_value},
};

static void entity_value(const struct row *row, struct cell *c)
{
    /* Only the entry's name, "quota ENTITY KEY", also has the types of entity that Kafka lacks. */
    const struct security_entry *e = entry_of(row);
    int size = (int)(strlen(e->name) - strlen("quota ") - strlen(e->quota)) - 1;
    text_add(c->text, "%.*s", MAX(size, 0), e->name + strlen("quota "));
    text_add(c->text, "%s", strchr(c->text, '*') == NULL ? "" : " (default)");
}

DEFINE_CELL(alias_value, struct security_entry, cell_text(c, quota_alias(it)))

static void limit_value(const struct row *row, struct cell *c)
{
    const struct security_entry *e = entry_of(row);
    double milli = strtod(e->value, NULL) * 1000;
    quota_format(e->quota, e->value, c->text);
    cell_sort_by(c, milli >= 0 && milli < (double)INT64_MAX ? (int64_t)milli : INT64_MAX);
    c->style = STYLE_EMPHASIS;
}

DEFINE_STYLE(dim_cell, void, STYLE_DIM)

static void meaning_value(const struct row *row, struct cell *c)
{
    const struct quota_info *info = quota_info_of(entry_of(row)->quota);
    cell_styled(c, STYLE_DIM, info == NULL ? NULL : info->meaning);
}

static const struct column quota_columns[] = {
    {"applies to", 26, 70, TEXT_NAME, 0, .value = entity_value},
    {"quota", 11, 0, TEXT_LEFT, 0, .value = alias_value},
    {"limit", 11, 0, TEXT_RIGHT, 0, .value = limit_value},
    {FIELD(quota, "quota"), 24, 0, TEXT_LEFT, 1, dim_cell},
    {"meaning", 38, 0, TEXT_LEFT, 2, .value = meaning_value},
};

DEFINE_CELL(prefix_value, struct security_entry, text_add(c->text, "%s*", it->prefix))

static void allowed_value(const struct row *row, struct cell *c)
{
    LOCAL_ARENA(arena);
    cell_styled(c, STYLE_EMPHASIS,
                policy_format(&arena, entry_of(row)->quota, entry_of(row)->value));
}

static bool is_used_up(const struct row *row)
{
    const struct security_entry *e = entry_of(row);
    return e->used >= 0 && e->used >= strtoll(e->value, NULL, 10);
}

static void used_value(const struct row *row, struct cell *c)
{
    const struct security_entry *e = entry_of(row);
    if (e->used >= 0) {
        (ends_with(e->quota, ".bytes") ? cell_size : cell_number)(c, e->used);
    }
}

static void use_of_limit_value(const struct row *row, struct cell *c)
{
    const struct security_entry *e = entry_of(row);
    double limit = strtod(e->value, NULL);
    if (e->used >= 0) {
        int percent = limit >= 1 ? (int)MIN(100 * (double)e->used / limit, INT32_MAX) : 100;
        text_add(c->text, "%d%%", percent);
        cell_sort_by(c, percent);
        c->unit = UNIT_COUNT;
        c->style = is_used_up(row) ? STYLE_WARNING : STYLE_NORMAL;
    }
}

static const struct column policy_columns[] = {
    {"topics", 12, 48, TEXT_NAME, 0, .value = prefix_value},
    {FIELD(policy, "rule"), 21, 36, TEXT_LEFT, 0},
    {"allowed", 14, 60, TEXT_LEFT, 0, .value = allowed_value},
    {"used", 9, 0, TEXT_RIGHT, 0, .value = used_value},
    {"of limit", 8, 0, TEXT_RIGHT, 1, .value = use_of_limit_value},
    {FIELD(policy, "disk_bytes"), 10, 0, TEXT_RIGHT, 0},
    {FIELD(policy, "set_aside_bytes"), 10, 0, TEXT_RIGHT, 2},
};

static bool is_rule(const struct row *row)
{
    return entry_of(row)->kind == SECURITY_POLICY;
}

static void subject_value(const struct row *row, struct cell *c)
{
    text_add(c->text, "%s", is_rule(row) ? "topics " : "");
    (is_rule(row) ? prefix_value : entity_value)(row, c);
}

DEFINE_CELL(name_value, struct security_entry,
            cell_text(c, is_rule(row) ? it->quota : quota_alias(it)))
DEFINE_CELL(either_limit_value, void, (is_rule(row) ? allowed_value : limit_value)(row, c))

static bool has_usage(const struct row *row)
{
    return is_rule(row) && entry_of(row)->used >= 0;
}

static void usage_value(const struct row *row, struct cell *c)
{
    if (has_usage(row)) {
        struct cell used = {0};
        used_value(row, &used);
        text_add(c->text, "%s, ", used.text);
        use_of_limit_value(row, c);
    }
}

/* Shows a field of a rule, and nothing for a quota. */
static void show_rule_field(const char *key, const struct row *row, struct cell *c)
{
    if (is_rule(row)) {
        struct column column = column_bind((struct column){FIELD(policy, key)});
        column_fill(&column, row->owner, row, c);
    }
}

DEFINE_CELL(disk_value, void, show_rule_field("disk_bytes", row, c))
DEFINE_CELL(set_aside_value, void, show_rule_field("set_aside_bytes", row, c))

static void quota_meaning_value(const struct row *row, struct cell *c)
{
    if (!is_rule(row)) {
        meaning_value(row, c);
    }
}

static const struct column limit_columns[] = {
    {"applies to", 22, 70, TEXT_NAME, 0, .value = subject_value},
    {"limit", 11, 36, TEXT_LEFT, 0, .value = name_value},
    {"allowed", 11, 60, TEXT_LEFT, 0, .value = either_limit_value},
    {"used", 4, 0, TEXT_RIGHT, 0, .value = usage_value},
    {"on disk", 7, 0, TEXT_RIGHT, 1, .value = disk_value},
    {"set aside", 9, 0, TEXT_RIGHT, 2, .value = set_aside_value},
    {"meaning", 38, 0, TEXT_LEFT, 3, .value = quota_meaning_value},
};

static void load_users(struct view *v)
{
    /* This buffer holds the command that open_user() builds. */
    v->extra = mem_zalloc(SECURITY_LINE_BYTES);
    for (const char *name = ""; (name = security_next_principal(v->model, name)) != NULL;) {
        table_add(&v->table, (struct row){{name, 0}, name, v->model});
    }
}

static bool open_user(const struct view *v, const struct row *row, struct view_target *to)
{
    LOCAL_ARENA(arena);
    const char *name = security_user_name(row->id.name);
    name = strcmp(name, "*") == 0 ? name : security_escape(&arena, name);
    bool is_user = security_user_name(row->id.name) != row->id.name;
    const char *words[] = {"acl", "list",
                           arena_printf(&arena, "%s%s", is_user ? SECURITY_USER_PREFIX : "", name)};
    bool valid = security_view_command(words, 3, v->extra, NULL);
    to->ops = &view_acls;
    to->command = v->extra;
    return valid;
}

static void load_entries(struct view *v, enum security_kind kind)
{
    struct security_command c;
    struct security_list list = v->model->security.entries[kind];
    bool filtered =
        v->scope.command != NULL && security_parse_command(&v->arena, v->scope.command, &c, NULL);
    struct acl object = {.resource_type = v->scope.group != NULL ? ACL_GROUP : ACL_TOPIC,
                         .resource_name = text_or(v->scope.group, v->scope.topic)};
    for (int i = 0; i < list.count; i++) {
        if (filtered ? security_command_selects(&c, &list.items[i])
                     : object.resource_name == NULL ||
                           acl_covers_resource(&list.items[i].acl, &object)) {
            table_add(&v->table, (struct row){{list.items[i].name, 0}, &list.items[i], v->model});
        }
    }
}

/* Lists the ACLs that cover the resource, starting with the deciding one. */
static void load_explanation(struct view *v)
{
    struct security_command c;
    struct security_list acls = v->model->security.entries[SECURITY_ACL];
    struct acl_explanation *x = v->extra = mem_zalloc(sizeof *x);
    if (v->scope.command != NULL && security_parse_command(&v->arena, v->scope.command, &c, NULL)) {
        const struct acl *request = &c.entries.items[0].acl;
        acl_explain(v->model, request, c.groups, x);
        if (x->rule != NULL) {
            table_add(&v->table, (struct row){{x->rule->name, 0}, x->rule, decides});
        }
        FOR_EACH_ITEM(e, acls) {
            if (e != x->rule && acl_covers_resource(&e->acl, request)) {
                const char *effect = acl_mismatch(&e->acl, request, c.groups);
                bool agrees = (e->acl.permission_type == ACL_ALLOW) == x->allowed;
                effect = effect != NULL ? effect : agrees ? "also applies" : "overridden";
                table_add(&v->table, (struct row){{e->name, 0}, e, effect});
            }
        }
    }
}

static bool is_explanation(const struct view *v)
{
    return starts_with(text_or(v->scope.command, ""), "acl check");
}

static void load_acls(struct view *v)
{
    if (is_explanation(v)) {
        view_insert_columns(v, "host", &acl_columns[ARRAY_LENGTH(acl_columns) - 1], 1);
        load_explanation(v);
    } else {
        load_entries(v, SECURITY_ACL);
    }
}

static void explanation_line(const struct view *v, struct view_head *h)
{
    const struct acl_explanation *x = v->extra;
    view_head_text(h, x->allowed ? STYLE_GOOD : STYLE_WARNING, x->verdict);
    HEAD_LINE(h, STYLE_NORMAL, "%s", x->reason);
    for (int i = 0; i < x->caveat_count; i++) {
        view_head_text(h, STYLE_DIM, x->caveats[i]);
    }
}

static void add_head(const struct view *v, struct view_head *h)
{
    if (explanation_in(v) != NULL) {
        explanation_line(v, h);
        return;
    }
    unsigned parts = view_target_section(&v->scope).parts;
    if (v->scope.section == NULL && !model_has_only_kafka_apis(v->model)) {
        parts |= v->ops->optional_parts;
    }
    for (enum security_kind kind = 0; kind < SECURITY_KINDS; kind++) {
        if ((parts >> security_kinds[kind].part & 1) != 0) {
            view_head_text(h, STYLE_WARNING, security_unavailable(v->model, kind, TEXT_BUFFER));
        }
    }
    if (v->ops == &view_limits && view_shows_section(v, &section_policies)) {
        view_head_text(h, STYLE_WARNING, security_facts_of(v->model)->policy_warning);
    }
}

static const char *format_user(struct arena *arena, const char *name)
{
    return security_escape(arena, security_user_name(name));
}

const struct object_kind object_user = {.format_argument = format_user};
const struct object_kind object_token = {.format_argument = format_user};
const struct object_kind object_acl = {};
const struct object_kind object_quota = {};
const struct object_kind object_policy = {};

enum { SIDE_BY_SIDE_COLUMNS = 130 };

/* Draws the entries that apply to a principal or, if that is NULL, to the resource of an ACL. */
static void draw_entries(const struct model *m, enum security_kind kind, const char *principal,
                         const struct acl *resource, struct screen *s, struct area area, bool boxed)
{
    bool is_acl = kind == SECURITY_ACL;
    struct security_list list = m->security.entries[kind];
    LOCAL_ARENA(arena);
    struct table table;
    char text[TEXT_MAX] = "";
    table_init(&table, is_acl ? view_acls.columns : section_quotas.columns,
               is_acl ? view_acls.column_count : section_quotas.column_count);
    table_begin(&table);
    FOR_EACH_ITEM(e, list) {
        if (principal == NULL ? acl_covers_resource(&e->acl, resource)
                              : strcmp(e->principal, principal) == 0 ||
                                    strcmp(e->principal, SECURITY_EVERYONE) == 0) {
            table_add(&table, (struct row){{e->name, 0}, e, NULL});
        }
    }
    table_end(&table);
    int visible = panel_inside(area, boxed).rows - 1;
    if ((int)table.row_count > visible) {
        text_add(text, "first %d of %s", visible, TEXT_COUNT(table.row_count));
    }
    const char *title =
        arena_printf(&arena, "%ss for %s", security_kinds[kind].noun,
                     principal != NULL ? principal : security_resource_word(&arena, resource));
    struct area inside =
        short_names_draw_panel(m, s, area, (struct panel_frame){title, text, STYLE_DIM, boxed});
    if (table.row_count > 0) {
        table_draw_in(&table, s, inside, TABLE_PLAIN_TITLES);
    } else {
        panel_draw_text(s, inside, STYLE_DIM, security_unavailable(m, kind, text) ? text : "none");
    }
    table_free(&table);
}

static void draw_details(const struct view *v, const struct row *row, struct screen *s,
                         struct area area, bool boxed)
{
    if (v->ops->rows == &object_acl) {
        const struct security_entry *e = row->item;
        draw_entries(v->model, SECURITY_ACL, NULL, &e->acl, s, area, boxed);
        return;
    }
    if (boxed && area.columns >= SIDE_BY_SIDE_COLUMNS) {
        struct area right = {area.row, area.columns * 11 / 20, area.rows, 0};
        right.columns = area.columns - right.column;
        area.columns = right.column;
        draw_entries(v->model, SECURITY_QUOTA, row->id.name, NULL, s, right, boxed);
    }
    draw_entries(v->model, SECURITY_ACL, row->id.name, NULL, s, area, boxed);
}

static int draw_pane(const struct view *v, const struct row *row, struct screen *s,
                     struct area body)
{
    bool is_plain_list =
        explanation_in(v) == NULL && v->scope.topic == NULL && v->scope.group == NULL;
    int rows = row != NULL && is_plain_list ? pane_spare_rows(v, body) : 0;
    if (rows > 0) {
        draw_details(v, row, s, pane_bottom_rows(body, rows), body.rows >= VIEW_BOXED_ROWS);
    }
    return rows;
}

const struct view_ops view_users = {
    .name = "users",
    .position = 110,
    .is_kept = true,
    .rows = &object_user,
    SECURITY_VIEW,
    .pane = draw_pane,
    .fields = &user_fields,
    VIEW_COLUMNS(user_columns),
    .parts = 1u << MODEL_CLUSTER | SECURITY_ENTRY_PARTS,
    .rows_from = MODEL_USERS,
    .load = load_users,
    .open = open_user,
    .head = add_head,
};

static json_t *explanation_of(const struct view *v, json_t *acls)
{
    const struct acl_explanation *x = explanation_in(v);
    ASSERT(x != NULL);
    json_t *caveats = JSON_ARRAY_OF(item, x->caveats, x->caveat_count, json_string(*item));
    return json_pack("{ss? so? sb sb so so so}", "outcome", x->outcome, "rule",
                     x->rule == NULL ? NULL : json_of_struct(&rule_fields, v->model, NULL, x->rule),
                     "depends_on_host", x->depends_on_host, "depends_on_groups",
                     x->depends_on_groups, "reason", json_text_encode(x->reason), "caveats",
                     caveats, "acls", acls);
}

static json_t *acls_json(const struct view *v)
{
    if (!is_explanation(v)) {
        return json_of_rows(v->model, v->scope);
    }
    struct view *loaded = view_new(&v->scope);
    view_show(loaded, v->model);
    json_t *document = explanation_of(loaded, json_of_view(loaded));
    view_free(loaded);
    return document;
}

const struct view_ops view_acls = {
    .name = "acls",
    .position = 120,
    .is_kept = true,
    .rows = &object_acl,
    SECURITY_VIEW,
    .pane = draw_pane,
    .fields = &rule_fields,
    .columns = acl_columns,
    .column_count = sizeof acl_columns / sizeof *acl_columns - 1,
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_ACLS,
    .rows_from = MODEL_ACLS,
    .load = load_acls,
    .head = add_head,
    LISTING(.json = acls_json),
};

static void load_limits(struct view *v)
{
    /* Quotas and rules have no JSON in common. */
    v->table.exports_columns |= v->scope.section == NULL;
    if (view_shows_section(v, &section_quotas)) {
        load_entries(v, SECURITY_QUOTA);
    }
    if (view_shows_section(v, &section_policies)) {
        load_entries(v, SECURITY_POLICY);
    }
}

static void identify_limit(struct object *o)
{
    o->kind = is_rule(o->row) ? &object_policy : &object_quota;
}

DEFINE_ROW_TEST(has_problem, void, has_usage(row) && is_used_up(row))

enum {
    QUOTA_PARTS = 1u << MODEL_CLUSTER | 1u << MODEL_QUOTAS,
    POLICY_PARTS = 1u << MODEL_CLUSTER | 1u << MODEL_POLICIES | 1u << MODEL_LOG_DIRS
};

const struct view_section section_quotas = {"quotas",
                                            &object_quota,
                                            VIEW_COLUMNS(quota_columns),
                                            .fields = &quota_fields,
                                            .parts = QUOTA_PARTS,
                                            .rows_from = MODEL_QUOTAS};
const struct view_section section_policies = {"policies",
                                              &object_policy,
                                              VIEW_COLUMNS(policy_columns),
                                              .fields = &policy_fields,
                                              .parts = POLICY_PARTS,
                                              .rows_from = MODEL_POLICIES};

const struct view_ops view_limits = {
    .name = "limits",
    .position = 130,
    .is_kept = true,
    .rows = &object_quota,
    .identify_row = identify_limit,
    SECURITY_VIEW,
    VIEW_COLUMNS(limit_columns),
    .parts = QUOTA_PARTS,
    .optional_parts = POLICY_PARTS,
    .rows_from = MODEL_QUOTAS,
    .load = load_limits,
    .has_problem = has_problem,
    .head = add_head,
};

/* The page of a topic or group has an Access tab unless ACLs are off. */
static void probe_authorizer(struct view_poll *p)
{
    const struct model *m = p->screen != NULL ? p->screen->model : NULL;
    if ((p->target->topic != NULL || p->target->group != NULL) && m != NULL &&
        !m->security.has_probed_authorizer && !m->security.restricted) {
        p->scope->parts |= 1u << MODEL_ACLS;
    }
}

const struct view_extension security_in_all_views = {.poll = probe_authorizer};
