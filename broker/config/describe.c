/* Values, sources and synonyms of settings for DescribeConfigs and CreateTopics (KIP-226). */
#include "broker/config/config_internal.h"
#include "broker/config/login_settings.h"

static int8_t kafka_type(enum setting_type type)
{
    static const int8_t codes[] = {
        [SETTING_BOOL] = 1,  [SETTING_STRING] = 2, [SETTING_INT] = 3,
        [SETTING_SHORT] = 4, [SETTING_LONG] = 5,   [SETTING_DOUBLE] = 6,
        [SETTING_LIST] = 7,  [SETTING_CLASS] = 8,  [SETTING_PASSWORD] = 9,
    };
    ASSERT((size_t)type < sizeof codes);
    return codes[type];
}

static void add_synonym(struct config_view *view, const char *name, const char *value,
                        enum config_source source)
{
    ASSERT(view->synonym_count < CONFIG_SYNONYMS_MAX);
    view->synonyms[view->synonym_count++] = (struct config_synonym){
        .name = name,
        .value = view->sensitive ? NULL : value,
        .source = source,
    };
}

/* node.id and broker.id are aliases: setting either one sets both. */
static struct setting_info info_of(const struct broker_settings *bs, const char *name)
{
    struct setting_info info;
    bool found = settings_info_of(bs->values, name, &info);
    ASSERT(found);
    const char *alias = strcmp(name, "broker.id") == 0 ? "node.id"
                        : strcmp(name, "node.id") == 0 ? "broker.id"
                                                       : NULL;
    struct setting_info other;
    if (alias != NULL && info.source == SETTING_FROM_DEFAULT &&
        settings_info_of(bs->values, alias, &other) && settings_int(bs->values, alias) >= 0) {
        info.source = other.source;
        info.text = info.effective_text = other.text;
    }
    return info;
}

static bool is_scoped(const struct setting_info *info)
{
    return strcmp(info->name, info->def->name) != 0;
}

/* Returns the value of a broker setting in the given config source, or NULL if it is not set
 * there. */
static const char *value_from(const struct setting_info *info, enum config_source source)
{
    if (source == CONFIG_SOURCE_DEFAULT) {
        return is_scoped(info) || (info->def->flags & SETTING_UNLISTED) ? NULL
                                                                        : info->def->default_text;
    }
    if (source == CONFIG_SOURCE_STATIC_BROKER) {
        return info->source != SETTING_FROM_DEFAULT ? info->text : NULL;
    }
    return info->layers[source == CONFIG_SOURCE_DYNAMIC_BROKER ? SETTING_LAYER_BROKER
                                                               : SETTING_LAYER_CLUSTER];
}

/* Appends a synonym entry to `view` for each broker setting in `names` that has a value in one of
 * the config sources `first` to `last`. */
static void add_broker_synonyms(const struct broker_settings *bs, const char *const *names,
                                enum config_source first, enum config_source last,
                                struct config_view *view)
{
    for (enum config_source source = first; source <= last; source++) {
        for (const char *const *name = names; *name != NULL; name++) {
            struct setting_info info = info_of(bs, *name);
            const char *value = value_from(&info, source);
            if (value != NULL) {
                add_synonym(view, info.name, value, source);
            }
        }
    }
    view->source = view->synonym_count > 0 ? view->synonyms[0].source : CONFIG_SOURCE_DEFAULT;
}

/* Imitates a quirk of Kafka's DescribeConfigs: a topic config's list of broker synonyms starts at
 * its main broker config, `primary`, and any earlier entries are dropped. For example, if
 * log.retention.hours is set but log.retention.ms is not, retention.ms is reported as a default
 * value with no synonyms. */
static void trim_synonyms(struct config_view *view, const char *primary)
{
    int kept = 0;
    bool found = false;
    for (int i = 0; i < view->synonym_count; i++) {
        bool of_topic = view->synonyms[i].source == CONFIG_SOURCE_TOPIC;
        found = found || (!of_topic && strcmp(view->synonyms[i].name, primary) == 0);
        if (of_topic || found) {
            view->synonyms[kept++] = view->synonyms[i];
        }
    }
    view->synonym_count = kept;
    view->source = kept > 0 ? view->synonyms[0].source : CONFIG_SOURCE_DEFAULT;
}

static struct config_view view_broker(const struct broker_settings *bs, const char *name,
                                      enum config_source first, enum config_source last)
{
    struct setting_info info = info_of(bs, name);
    bool sensitive = info.def->type == SETTING_PASSWORD;
    struct config_view view = {
        .def = info.def,
        .name = info.name,
        .value = sensitive ? NULL : info.effective_text,
        .read_only = login_settings_is_read_only(
                         bs, name, bs->advertised.count > 1 ? bs->inter_broker_listener : NULL) ||
                     !(info.def->flags & (SETTING_DYNAMIC_BROKER | SETTING_DYNAMIC_CLUSTER)),
        .sensitive = sensitive,
        .type = kafka_type(info.def->type),
    };
    const char *const own[] = {info.name, is_scoped(&info) ? info.def->name : NULL, NULL};
    const char *const *names = broker_synonyms(name);
    add_broker_synonyms(bs, names != NULL ? names : own, first, last, &view);
    trim_synonyms(&view, name);
    return view;
}

static struct config_view view_topic(const struct broker_settings *bs, size_t index,
                                     const char *override)
{
    const struct setting_def *def = settings_table_at(bs->topic_table, index);
    struct config_view view = {
        .def = def,
        .name = def->name,
        .value = override != NULL ? override : bs->topic_defaults[index],
        .type = kafka_type(def->type),
    };
    if (override != NULL) {
        add_synonym(&view, def->name, override, CONFIG_SOURCE_TOPIC);
    }
    add_broker_synonyms(bs, topic_synonyms(def->name), CONFIG_SOURCE_DYNAMIC_BROKER,
                        CONFIG_SOURCE_DEFAULT, &view);
    return view;
}

static void visit_if_listed(struct config_view *view, const struct config_visitor *visitor)
{
    bool is_set = view->source != CONFIG_SOURCE_DEFAULT;
    bool is_public = !(view->def->flags & (SETTING_INTERNAL | SETTING_UNLISTED));
    if (is_set && is_public && view->value != NULL) {
        view->value = setting_canonical(view->def, view->value, visitor->arena);
    }
    if (view->source == CONFIG_SOURCE_TOPIC || view->source >= CONFIG_SOURCE_CLIENT_METRICS) {
        view->synonyms[0].value = view->value;
    }
    if (is_set || is_public ||
        (visitor->is_named != NULL && (view->def->flags & SETTING_BARNABAS_ONLY) != 0)) {
        visitor->visit(visitor->ctx, view);
    }
}

void broker_configs_describe(const struct broker_settings *bs, const struct config_visitor *visitor)
{
    for (size_t i = 0; i < settings_count(bs->values); i++) {
        struct config_view view = view_broker(bs, settings_info(bs->values, i).name,
                                              CONFIG_SOURCE_DYNAMIC_BROKER, CONFIG_SOURCE_DEFAULT);
        visit_if_listed(&view, visitor);
    }
}

void cluster_configs_describe(const struct broker_settings *bs,
                              const struct config_visitor *visitor)
{
    const enum config_source source = CONFIG_SOURCE_DYNAMIC_DEFAULT_BROKER;
    for (size_t i = 0; i < settings_count(bs->values); i++) {
        struct setting_info info = settings_info(bs->values, i);
        if (value_from(&info, source) != NULL) {
            struct config_view view = view_broker(bs, info.name, source, source);
            view.value = view.synonyms[0].value;
            visitor->visit(visitor->ctx, &view);
        }
    }
}

void topic_configs_describe(const struct broker_settings *bs, config_override_of override_of,
                            void *ctx, const struct config_visitor *visitor)
{
    for (size_t i = 0; i < settings_table_count(bs->topic_table); i++) {
        const char *name = settings_table_at(bs->topic_table, i)->name;
        if (visitor->is_named != NULL && !visitor->is_named(visitor->ctx, name)) {
            continue;
        }
        struct config_view view =
            view_topic(bs, i, override_of != NULL ? override_of(ctx, name) : NULL);
        const char *primary = topic_synonyms(name)[0];
        if (primary != NULL) {
            trim_synonyms(&view, primary);
        }
        if (visitor->is_named != NULL || !(view.def->flags & SETTING_BARNABAS_ONLY) ||
            visitor->lists_own_settings) {
            visit_if_listed(&view, visitor);
        }
    }
}

void group_configs_describe(const struct broker_settings *bs, config_override_of override_of,
                            void *ctx, const struct config_visitor *visitor)
{
    for (size_t i = 0; i < settings_table_count(bs->group_table); i++) {
        const struct setting_def *def = settings_table_at(bs->group_table, i);
        const char *const defaults[] = {group_broker_synonym(bs, def->name), NULL};
        const char *override = override_of(ctx, def->name);
        struct config_view view = {.def = def, .name = def->name, .type = kafka_type(def->type)};
        if (override != NULL) {
            add_synonym(&view, def->name, override, CONFIG_SOURCE_GROUP);
        }
        if (defaults[0] == NULL) {
            add_synonym(&view, def->name, def->default_text, CONFIG_SOURCE_DEFAULT);
        }
        add_broker_synonyms(bs, defaults, CONFIG_SOURCE_DYNAMIC_BROKER, CONFIG_SOURCE_DEFAULT,
                            &view);
        view.value = view.synonyms[0].value;
        visit_if_listed(&view, visitor);
    }
}

void subscription_configs_describe(const struct broker_settings *bs, config_override_of override_of,
                                   void *ctx, const struct config_visitor *visitor)
{
    for (size_t i = 0; i < settings_table_count(bs->subscription_table); i++) {
        const struct setting_def *def = settings_table_at(bs->subscription_table, i);
        const char *override = override_of(ctx, def->name);
        struct config_view view = {def, def->name, def->default_text, CONFIG_SOURCE_DEFAULT,
                                   .type = kafka_type(def->type)};
        if (override != NULL) {
            view.value = override;
            view.source = CONFIG_SOURCE_CLIENT_METRICS;
            add_synonym(&view, def->name, override, view.source);
        }
        visit_if_listed(&view, visitor);
    }
}

bool topic_config_default_at(const struct broker_settings *bs, size_t index,
                             struct config_view *out)
{
    for (size_t i = 0; i < settings_table_count(bs->topic_table); i++) {
        if (!(settings_table_at(bs->topic_table, i)->flags &
              (SETTING_INTERNAL | SETTING_UNLISTED)) &&
            index-- == 0) {
            *out = view_topic(bs, i, NULL);
            return true;
        }
    }
    return false;
}
