#include "console/features/connect/connector_secrets.h"

#include "console/base/json_strings.h"
#include "console/base/text_format.h"

enum { MAX_PLUGIN_CLASSES = 1000 };

static enum connector_secrecy classify_in_plugin(json_t *types, const char *plugin,
                                                 const char *name)
{
    char class_name[TEXT_MAX];
    /* Kafka trims the name of a class. */
    if (plugin == NULL || sscanf(plugin, "%500s", class_name) != 1) {
        return CONNECTOR_UNTYPED;
    }
    const json_t *passwords = json_object_get(types, class_name);
    if (passwords == NULL && json_object_size(types) < MAX_PLUGIN_CLASSES) {
        json_object_set(types, class_name, json_null());
    }
    return !json_is_object(passwords)                 ? CONNECTOR_UNTYPED
           : json_object_get(passwords, name) != NULL ? CONNECTOR_PASSWORD
                                                      : CONNECTOR_PLAIN;
}

/* A setting belongs to the connector, and may also belong to a converter or a transformation. */
static enum connector_secrecy classify_in_config(json_t *types, const json_t *config,
                                                 const char *key)
{
    static const char *const standard[] = {"name",         "connector.class", "tasks.max", "topics",
                                           "topics.regex", "transforms",      "predicates"};
    const char *value = JSON_TEXT(config, key);
    bool is_step = starts_with(key, "transforms.") || starts_with(key, "predicates.");
    bool is_nested = is_step || starts_with(key, "key.converter.") ||
                     starts_with(key, "value.converter.") || starts_with(key, "header.converter.");
    if (value == NULL || str_equal(value, "true") || str_equal(value, "false") ||
        ends_with(key, is_step ? ".type" : ".converter") ||
        ARRAY_ANY(name, standard, ARRAY_LENGTH(standard), str_equal(*name, key))) {
        return CONNECTOR_PLAIN;
    }
    enum connector_secrecy result =
        classify_in_plugin(types, JSON_TEXT(config, "connector.class"), key);
    bool has_plugin = !is_nested;
    for (const char *dot = key; (dot = strchr(dot, '.')) != NULL && dot - key < TEXT_MAX; dot++) {
        const char *selector = TEXT_FORMAT("%.*s%s", (int)(dot - key), key, is_step ? ".type" : "");
        const char *plugin = JSON_TEXT(config, selector);
        /* An alias may have dots, but transforms.a.target.type=unix selects no plug-in. */
        if (plugin != NULL && (is_step ? !has_plugin || strchr(plugin, '.') != NULL
                                       : ends_with(selector, ".converter"))) {
            result = MAX(result, classify_in_plugin(types, plugin, dot + 1));
            has_plugin = true;
        }
    }
    return has_plugin ? result : MAX(result, CONNECTOR_UNTYPED);
}

enum connector_secrecy connector_secret_classify(const struct connector_secrets *s, const char *key)
{
    enum connector_secrecy result = CONNECTOR_PLAIN;
    FOR_EACH(config, s->configs, ARRAY_LENGTH(s->configs)) {
        result = MAX(result, classify_in_config(s->types, *config, key));
    }
    return json_object_get(json_object_get(s->types, ""), key) != NULL ? CONNECTOR_PASSWORD
                                                                       : result;
}

bool connector_secret_lacks_types(const struct connector_secrets *s)
{
    bool lacks = false;
    FOR_EACH(config, s->configs, ARRAY_LENGTH(s->configs)) {
        JSON_FOR_EACH_KEY(key, *config) {
            lacks |= classify_in_config(s->types, *config, key) == CONNECTOR_UNTYPED;
        }
    }
    return lacks;
}

static bool is_wholly_secret(const char *key, const char *value, const struct connector_secrets *s)
{
    return value != NULL &&
           secret_text_is_whole(key, value, connector_secret_classify(s, key) != CONNECTOR_PLAIN);
}

const char *connector_secret_mask(struct arena *arena, const char *key, const char *value,
                                  const struct connector_secrets *s)
{
    return is_wholly_secret(key, value, s) ? arena_strdup(arena, SECRET_TEXT_MASK)
                                           : secret_text_scrub(arena, value, NULL, 0);
}

const char *connector_secret_scrub(struct arena *arena, const char *text,
                                   const struct connector_secrets *s)
{
    LOCAL_ARENA(scratch);
    struct quoted_value *values = NULL;
    int count = 0;
    if (text == NULL) {
        return NULL;
    }
    FOR_EACH(config, s->configs, ARRAY_LENGTH(s->configs)) {
        JSON_FOR_EACH_KEY(key, *config) {
            const char *value = JSON_TEXT(*config, key);
            *ARENA_PUSH(&scratch, values, count) =
                (struct quoted_value){text_or(value, ""), is_wholly_secret(key, value, s)};
        }
    }
    return secret_text_scrub(arena, text, values, count);
}
