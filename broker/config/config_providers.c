/* Replaces ${ALIAS:[PATH:]KEY} in static values, like Kafka's file, directory and environment
 * config providers (KIP-421, KIP-632, KIP-887, KIP-993), and resolves systemd credentials.
 *
 * Failure modes: a variable that its provider cannot resolve is an error. Kafka keeps the text of
 * the variable, which would then serve as a password. For the same reason, a password setting may
 * not contain a variable that has no provider. Replacements are not searched again. */
#include <string.h>

#include "broker/config/config_internal.h"
#include "broker/config/loader_internal.h"
#include "broker/regex/regex.h"
#include "common/base/properties.h"
#include "common/sasl/secret_text.h"

#define PROVIDER_PACKAGE "org.apache.kafka.common.config.provider."

struct variable {
    struct config_loader *loader;
    const char *alias;
    const char *path; /* "" if the variable has none */
    const char *key;
    const char *file;  /* the file that the value was read from, or NULL */
    const char *found; /* the value of `key`, while a properties file is being read */
};

/* Returns the variable's value, or NULL with a message in `text`. */
typedef const char *(*provider)(struct variable *variable, struct err_text *text);

bool loader_is_provider_option(const char *name)
{
    return starts_with(name, "config.providers.") &&
           (ends_with(name, ".class") || ends_with(name, ".param.allowed.paths") ||
            ends_with(name, ".param.allowlist.pattern"));
}

static char *trim(char *text)
{
    for (size_t size = strlen(text); size > 0 && (unsigned char)text[size - 1] <= ' '; size--) {
        text[size - 1] = '\0';
    }
    return text + strspn(text, " \t");
}

/* Returns a copy of an entry's value, or NULL if the entry is absent or empty. */
static char *copy_value(struct config_loader *loader, const char *name)
{
    const struct config_entry *entry = loader_find(loader, name);
    char *value = entry != NULL ? trim(arena_strdup(&loader->arena, entry->value)) : NULL;
    return value != NULL && value[0] != '\0' ? value : NULL;
}

static char *option_of(const struct variable *v, const char *option)
{
    return copy_value(v->loader,
                      arena_printf(&v->loader->arena, "config.providers.%s.%s", v->alias, option));
}

static const char *read_allowed_file(struct variable *v, const char *path, struct err_text *text)
{
    char *rest = option_of(v, "param.allowed.paths");
    bool is_allowed = rest == NULL;
    while (rest != NULL && !is_allowed && strstr(path, "/../") == NULL) {
        const char *root = trim(strsep(&rest, ","));
        size_t size = strlen(root);
        is_allowed = size > 0 && starts_with(path, root) &&
                     (root[size - 1] == '/' || path[size] == '/' || path[size] == '\0');
    }
    if (!is_allowed) {
        err_set(text, "%s is outside config.providers.%s.param.allowed.paths", path, v->alias);
        return NULL;
    }
    v->file = path;
    return loader_read_text(v->loader, path, text);
}

static enum err match_property(void *ctx, int line, const char *key, const char *value,
                               struct err_text *text)
{
    (void)line;
    (void)text;
    struct variable *v = ctx;
    if (strcmp(key, v->key) == 0) {
        v->found = arena_strdup(&v->loader->arena, value);
    }
    return ERR_NONE;
}

static const char *from_file(struct variable *v, struct err_text *text)
{
    const char *data = read_allowed_file(v, v->path, text);
    if (data == NULL ||
        properties_read_utf8(v->path, data, strlen(data), match_property, v, text) != ERR_NONE) {
        return NULL;
    }
    if (v->found == NULL) {
        err_set(text, "%s has no property '%s'", v->path, v->key);
    }
    return v->found;
}

static const char *from_directory(struct variable *v, struct err_text *text)
{
    return read_allowed_file(v, arena_printf(&v->loader->arena, "%s/%s", v->path, v->key), text);
}

static const char *from_environment(struct variable *v, struct err_text *text)
{
    const char *pattern = option_of(v, "param.allowlist.pattern");
    if (pattern != NULL) {
        char problem[200];
        struct regex *regex = regex_compile(pattern, strlen(pattern), problem, sizeof problem);
        bool is_valid = regex != NULL;
        bool is_allowed = is_valid && regex_matches(regex, v->key, strlen(v->key));
        regex_free(regex);
        if (!is_allowed) {
            err_set(text, "config.providers.%s.param.allowlist.pattern %s %s", v->alias,
                    is_valid ? "does not match" : "is invalid:", is_valid ? v->key : problem);
            return NULL;
        }
    }
    if (v->path[0] != '\0') {
        err_set(text, "an environment variable has no path or default: write ${%s:NAME}", v->alias);
        return NULL;
    }
    const char *value = loader_getenv(v->loader, v->key);
    if (value == NULL) {
        err_set(text, "the environment variable %s is not set", v->key);
    }
    return value;
}

static const char *from_credentials_directory(struct variable *v, struct err_text *text)
{
    const char *dir = loader_getenv(v->loader, "CREDENTIALS_DIRECTORY");
    if (dir == NULL) {
        err_set(text, "CREDENTIALS_DIRECTORY is not set: add LoadCredential= to the systemd unit, "
                      "or set the variable to the directory that holds the credentials");
    }
    return dir;
}

static const char *from_credential(struct variable *v, struct err_text *text)
{
    const char *dir = from_credentials_directory(v, text);
    if (dir == NULL) {
        return NULL;
    }
    v->file = arena_printf(&v->loader->arena, "%s/%s", dir, v->key);
    return loader_read_secret(v->loader, v->file, text);
}

static const char *from_declared_provider(struct variable *v, struct err_text *text)
{
    static const struct {
        const char *name;
        provider resolve;
    } CLASSES[] = {
        {PROVIDER_PACKAGE "FileConfigProvider", from_file},
        {PROVIDER_PACKAGE "DirectoryConfigProvider", from_directory},
        {PROVIDER_PACKAGE "EnvVarConfigProvider", from_environment},
    };
    const char *name = option_of(v, "class");
    for (size_t i = 0; name != NULL && i < sizeof CLASSES / sizeof CLASSES[0]; i++) {
        if (strcmp(name, CLASSES[i].name) == 0) {
            return CLASSES[i].resolve(v, text);
        }
    }
    err_set(text,
            "Java plug-ins cannot be loaded: set config.providers.%s.class to " PROVIDER_PACKAGE
            "FileConfigProvider, DirectoryConfigProvider or EnvVarConfigProvider",
            v->alias);
    return NULL;
}

/* Splits the text between the braces into `v`. Returns NULL if no provider has the alias. */
static provider parse_variable(char *body, struct variable *v)
{
    v->alias = strsep(&body, ":");
    if (body == NULL) {
        return strcmp(v->alias, "CREDENTIALS_DIRECTORY") == 0 ? from_credentials_directory : NULL;
    }
    v->path = strchr(body, ':') != NULL ? strsep(&body, ":") : "";
    v->key = body;
    for (char *rest = copy_value(v->loader, "config.providers"); rest != NULL;) {
        if (strcmp(trim(strsep(&rest, ",")), v->alias) == 0) {
            return from_declared_provider;
        }
    }
    return strcmp(v->alias, "credential") == 0 ? from_credential
           : strcmp(v->alias, "env") == 0      ? from_environment
                                               : NULL;
}

/* Returns the first "${...}" in `value` and stores its length in *size, or returns NULL. */
static const char *find_variable(const char *value, size_t *size)
{
    const char *start = strstr(value, "${");
    const char *end = start != NULL ? strchr(start, '}') : NULL;
    *size = end != NULL ? (size_t)(end - start) + 1 : 0;
    return end != NULL ? start : NULL;
}

bool has_provider_variable(const char *value)
{
    for (size_t size; (value = find_variable(value, &size)) != NULL; value += size) {
        if (memchr(value, ':', size) != NULL) {
            return true;
        }
    }
    return false;
}

/* Returns the replacement of the text "${...}", or NULL with a message in `text`. */
static const char *resolve_variable(struct config_loader *loader, const struct config_entry *entry,
                                    const char *literal, struct err_text *text)
{
    const struct setting_def *def =
        settings_table_resolve(loader->settings->broker_table, entry->name);
    struct variable variable = {.loader = loader};
    char *body = arena_printf(&loader->arena, "%.*s", (int)strlen(literal) - 3, literal + 2);
    provider resolve = parse_variable(body, &variable);
    if (resolve != NULL) {
        const char *value = resolve(&variable, text);
        /* Within a JAAS config, the variable may be a single password or the whole config. */
        if (value != NULL && variable.file != NULL && def != NULL &&
            (secret_text_is_in_setting(def, value) || strcmp(def->name, "sasl.jaas.config") == 0)) {
            loader_found_secret(loader, variable.file, def->name);
        }
        return value;
    }
    if (def != NULL && def->type == SETTING_PASSWORD && def->effect != EFFECT_IGNORED &&
        secret_text_has_placeholder(literal)) {
        err_set(text,
                "a ${...} variable would become part of a password, because config.providers does "
                "not list its alias: "
                "declare the provider, or pass the value as ${env:NAME} or ${credential:NAME}");
        return NULL;
    }
    if (variable.key != NULL) {
        config_report_add(loader->report, CONFIG_WARNING,
                          "%s: a ${ALIAS:...} variable is used as literal text, because its "
                          "alias is not listed in config.providers",
                          entry->origin);
    }
    return literal;
}

const char *loader_resolve_variables(struct config_loader *loader, const struct config_entry *entry,
                                     struct err_text *text)
{
    struct bytes out = {0};
    const char *rest = entry->value;
    size_t size;
    for (const char *start; (start = find_variable(rest, &size)) != NULL; rest = start + size) {
        const char *value = resolve_variable(
            loader, entry, arena_printf(&loader->arena, "%.*s", (int)size, start), text);
        if (value == NULL) {
            err_wrap(text, "%s: %.*s", entry->origin, (int)strcspn(entry->name, " \t"),
                     entry->name);
            bytes_free(&out);
            return NULL;
        }
        bytes_printf(&out, "%.*s%s", (int)(start - rest), rest, value);
    }
    bytes_printf(&out, "%s", rest);
    const char *resolved = arena_strdup(&loader->arena, (const char *)out.data);
    bytes_free(&out);
    return resolved;
}
