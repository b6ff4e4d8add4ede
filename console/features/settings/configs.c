/* The configs view: the settings of one topic, broker or group, or a comparison across all brokers.
 * The screen also has a broker's log levels, which Kafka treats as settings too, and the cluster's
 * feature levels (KIP-584). The number in a row's id is its enum configs_row. */

#include "console/base/config_value.h"
#include "console/base/json_strings.h"
#include "console/core/app/output/json_output.h"
#include "console/core/app/output/listing.h"
#include "console/core/term/column.h"
#include "console/core/views/pane.h"
#include "console/core/views/view.h"
#include "console/features/settings/screens.h"

const struct object_kind object_setting = {};
const struct object_kind object_logger = {};
const struct object_kind object_feature = {};

struct line {
    /* The config shown on this line. When comparing brokers, it is taken from the first broker. */
    const struct model_setting *setting;
    bool of_topic;
    bool differs;
    bool per_broker;       /* The setting is expected to differ between brokers. */
    char values[TEXT_MAX]; /* Each broker's value, shown if they differ. */
};

/* Returns `value`, or its readable form in `buffer` if it is a duration or a size. */
static const char *readable(const char *name, const char *value, char buffer[TEXT_MAX])
{
    return config_value_format(name, config_value_number(value), buffer) ? buffer : value;
}

static void set_value(struct cell *c, const char *name, const char *value)
{
    cell_text(c, value[0] == '\0'                          ? "\"\""
                 : config_value_number(value) == INT64_MAX ? "unlimited"
                                                           : readable(name, value, TEXT_BUFFER));
}

static void value_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    if (l->differs) {
        cell_styled(c, l->per_broker ? STYLE_NORMAL : STYLE_WARNING, l->values);
        return;
    }
    const char *none = l->setting->sensitive ? "(hidden)" : glyph(GLYPH_NONE);
    set_value(c, l->setting->name, l->setting->value == NULL ? none : l->setting->value);
    c->style = l->setting->set             ? STYLE_EMPHASIS
               : l->setting->value == NULL ? STYLE_DIM
                                           : STYLE_NORMAL;
}

static void fallback_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    if (l->setting->set) {
        /* Every duration of a topic has a fallback, but the console may be unable to read it. */
        bool is_unknown = l->of_topic && config_value_unit(l->setting->name) == CONFIG_UNIT_MS;
        const char *none = glyph(is_unknown ? GLYPH_MISSING : GLYPH_NONE);
        set_value(c, l->setting->name, l->setting->fallback == NULL ? none : l->setting->fallback);
    }
    c->style = STYLE_DIM;
}

DEFINE_STYLE(style_source, struct line, it->setting->set ? STYLE_NORMAL : STYLE_DIM)
DEFINE_CELL(change_value, struct line,
            cell_styled(c, STYLE_DIM, it->setting->read_only ? "restart" : "live"))
DEFINE_ROW_ITEM(setting_of, struct line, it->setting)

static const struct column columns[] = {
    {FIELD(setting, "name"), 42, 60, TEXT_LEFT, 0, .item = setting_of},
    {"value", 16, 60, TEXT_LEFT, 0, .value = value_value},
    {"if unset", 8, 32, TEXT_LEFT, 2, .value = fallback_value},
    {FIELD(setting, "source"), 7, 0, TEXT_LEFT, 1, style_source, .item = setting_of},
    {"change", 7, 0, TEXT_LEFT, 5, .value = change_value},
};

/* Collects each broker's value of a setting and notes whether the values differ. */
static void compare_brokers(const struct model *m, const char *name, struct line *l)
{
    const struct model_setting *first = NULL;
    for (int i = 0; i < m->broker_count; i++) {
        const struct model_setting *s = model_broker_setting(m, m->brokers[i].id, name);
        if (s == NULL) {
            continue;
        }
        first = first == NULL ? s : first;
        const char *value = text_or(s->value, glyph(GLYPH_NONE));
        const char *other = text_or(first->value, glyph(GLYPH_NONE));
        l->differs |= strcmp(value, other) != 0;
        text_add(l->values, "%s%d: %s", l->values[0] == '\0' ? "" : ", ", (int)m->brokers[i].id,
                 readable(name, value, TEXT_BUFFER));
    }
}

/* Returns true for settings that normally differ between brokers. */
static bool is_per_broker(const char *name)
{
    static const char *const per_broker[] = {
        "node.id",     "broker.id", "listeners", "advertised.listeners",
        "broker.rack", "log.dirs",  "log.dir",   "metadata.log.dir"};
    return ARRAY_ANY(item, per_broker, ARRAY_LENGTH(per_broker), strcmp(*item, name) == 0);
}

static bool compares_brokers(const struct view *v)
{
    return v->scope.topic == NULL && v->scope.group == NULL && v->scope.broker == MODEL_NO_BROKER;
}

const struct model_settings *configs_find_settings(const struct view *v)
{
    const struct model *m = v->model;
    struct model_settings key = {v->scope.topic, v->scope.group, v->scope.broker,
                                 .loggers = v->scope.section == &section_loggers};
    for (int i = 0; compares_brokers(v) && i < m->settings_count; i++) {
        const struct model_settings *s = &m->settings[i];
        if (s->broker != MODEL_NO_BROKER && !s->loggers && s->count > 0) {
            return s;
        }
    }
    return model_find_settings_of(m, &key);
}

static void add_settings(struct view *v, const struct model_settings *s)
{
    if (s == NULL) {
        return;
    }
    struct line *lines = arena_array(&v->arena, (size_t)s->count + 1, sizeof *lines);
    for (int i = 0; i < s->count; i++) {
        lines[i].setting = &s->settings[i];
        lines[i].of_topic = s->topic != NULL;
        lines[i].per_broker = is_per_broker(s->settings[i].name);
        if (compares_brokers(v)) {
            compare_brokers(v->model, s->settings[i].name, &lines[i]);
        }
        struct row_id id = {s->settings[i].name,
                            s->loggers ? CONFIGS_LOGGER_ROW : CONFIGS_SETTING_ROW};
        table_add(&v->table, (struct row){id, &lines[i], v->model});
    }
}

static void add_feature(struct view *v, const struct model_feature *f)
{
    const void *item = f;
    if (v->is_on_screen) {
        struct model_setting s = {f->name, .source = "feature"};
        s.value = arena_printf(&v->arena, "%d, of %d to %d", (int)f->level, (int)f->min_level,
                               (int)f->max_level);
        struct line line = {arena_dup(&v->arena, &s, sizeof s), .values = ""};
        item = arena_dup(&v->arena, &line, sizeof line);
    }
    table_add(&v->table, (struct row){{f->name, CONFIGS_FEATURE_ROW}, item, v->model});
}

static void load(struct view *v)
{
    const struct model *m = v->model;
    if (v->scope.section == NULL) {
        add_settings(v, configs_find_settings(v));
        if (!v->is_on_screen) {
            return;
        }
    }
    if (v->scope.broker != MODEL_NO_BROKER && view_shows_section(v, &section_loggers)) {
        struct model_settings key = {.broker = v->scope.broker, .loggers = true};
        add_settings(v, model_find_settings_of(m, &key));
    }
    if (compares_brokers(v) && view_shows_section(v, &section_features)) {
        FOR_EACH(f, m->features, m->feature_count) {
            add_feature(v, f);
        }
    }
}

static void identify_row(struct object *o)
{
    o->kind = o->number == CONFIGS_SETTING_ROW  ? &object_setting
              : o->number == CONFIGS_LOGGER_ROW ? &object_logger
                                                : &object_feature;
}

/* Selects the configs to show in "problems only" mode: those that are overridden, and those that
 * unexpectedly differ between brokers. */
DEFINE_ROW_TEST(has_problem, struct line, it->setting->set || (it->differs && !it->per_broker))

static void header_line(const struct view *v, struct view_head *h)
{
    const struct model_settings *s = configs_find_settings(v);
    if (v->scope.section == &section_features) {
        const char *error = v->model->parts[MODEL_SETTINGS].error;
        view_head_text(h, STYLE_NORMAL,
                       v->model->features_read_ms != 0
                           ? NULL
                           : text_or(error, "waiting for the feature levels"));
    } else if (s != NULL && s->error != NULL) {
        view_head_text(h, STYLE_WARNING, s->error);
    } else if (s == NULL || s->read_ms == 0) {
        bool is_missing =
            v->scope.topic != NULL && model_find_topic(v->model, v->scope.topic) == NULL;
        view_head_text(h, STYLE_DIM,
                       v->model->is_recorded ? "the recording does not contain these configs"
                       : is_missing          ? NULL
                                             : "waiting for configs");
    }
}

static void poll_settings(struct view_poll *p)
{
    const struct view_target *t = p->target;
    /* On the screen, a broker's settings include its log levels, and the cluster's its features. */
    bool is_mixed = p->screen != NULL && t->section == NULL && t->topic == NULL && t->group == NULL;
    p->scope->features =
        t->section == &section_features || (is_mixed && t->broker == MODEL_NO_BROKER);
    if (t->section == NULL && t->group != NULL) {
        poll_scope_add_named_settings(p->scope, CONFIG_RESOURCE_GROUP, t->group);
    } else if (t->section == NULL) {
        poll_scope_add_settings(p->scope, t->topic, t->broker);
    }
    if (t->section == &section_loggers || (is_mixed && t->broker != MODEL_NO_BROKER)) {
        poll_scope_add_loggers(p->scope, t->broker);
    }
}

static json_t *configs_json(const struct view *v)
{
    const struct model *m = v->model;
    const struct view_target *target = &v->scope;
    json_t *list = json_array();
    FOR_EACH(all, m->settings, m->settings_count) {
        bool other = (all->group != NULL) != (target->group != NULL) ||
                             all->loggers != (target->section == &section_loggers)
                         ? true
                     : target->group != NULL ? strcmp(all->group, target->group) != 0
                     : target->topic != NULL
                         ? all->topic == NULL || strcmp(all->topic, target->topic) != 0
                         : target->broker != MODEL_NO_BROKER && all->broker != target->broker;
        for (int j = 0; j < all->count && !other; j++) {
            json_array_append_new(list, json_of_struct(&setting_fields, m, all, &all->settings[j]));
        }
    }
    return list;
}

static int exit_status(const struct view *v)
{
    return v->model->parts[MODEL_SETTINGS].state != MODEL_READ ? 3 : 0;
}

enum { PARTS = 1u << MODEL_CLUSTER | 1u << MODEL_SETTINGS };

const struct view_ops view_configs = {
    .name = "configs",
    .position = 160,
    .is_kept = true,
    .rows = &object_setting,
    .identify_row = identify_row,
    .pane = pane_full_value,
    VIEW_COLUMNS(columns),
    .parts = PARTS,
    .load = load,
    .has_problem = has_problem,
    .head = header_line,
    /* A group may have configs before its first member joins. */
    .allows_missing_group = true,
    .exit_status = exit_status,
    LISTING(.needs = NEEDS_ALL_BROKERS, .poll = poll_settings, .json = configs_json,
            .csv_fields = &setting_fields),
};

static const struct column logger_columns[] = {
    {FIELD_AS("logger", setting, "name"), 20, 100, TEXT_LEFT, 0, .item = setting_of},
    {"level", 5, 0, TEXT_LEFT, 0, .value = value_value},
};

const struct view_section section_loggers = {
    "loggers",
    &object_logger,
    VIEW_COLUMNS(logger_columns),
    .parts = PARTS,
    .needs = NEEDS_ALL_BROKERS,
};

static const struct column feature_columns[] = {
    {FIELD(feature, "name"), 16, 60, TEXT_LEFT, 0},
    {FIELD(feature, "level"), 5, 0, TEXT_RIGHT, 0},
    {FIELD(feature, "min_level"), 13, 0, TEXT_RIGHT, 1},
    {FIELD(feature, "max_level"), 13, 0, TEXT_RIGHT, 0},
};

const struct view_section section_features = {"features", &object_feature,
                                              VIEW_COLUMNS(feature_columns),
                                              .fields = &feature_fields, .parts = PARTS};
