/* Happy path: read the file -> translate librdkafka's names -> merge with the entries of
 * console.ini -> resolve their variables -> parse the values.
 * Failure modes: a setting that needs Java code is refused, unless security.protocol leaves it
 * unused. As in Kafka, an unknown or unused property is no error, but the notice names it. It is
 * an error only if it may be the missing address. */
#include "console/client/config/client_properties.h"

#include "common/base/properties.h"
#include "common/base/written_value.h"
#include "common/providers/config_providers.h"
#include "common/sasl/secret_text.h"
#include "common/secrets/read_file.h"
#include "common/secrets/secrets.h"
#include "console/client/config/client_config.h"
#include "console/client/config/iam_login.h"
#include "console/client/config/librdkafka_properties.h"

enum { MAX_ENTRIES = 10000 };

struct entry {
    const char *name;
    const char *value;
    const char *origin; /* "FILE:LINE" */
    bool is_path;       /* See struct client_property. */
};

struct loader {
    struct settings *settings;
    struct bytes *notice;
    struct arena arena;
    const char *path;
    bool overrides_context; /* True if the file takes precedence over console.ini. */
    struct client_property_list properties; /* The last value of each name in the file. */
    int property_count;                     /* Includes the repetitions of a name. */
    bool has_section;
    struct entry *entries;
    size_t count;
    size_t capacity;
    struct bytes ignored; /* The names that the console does not know. */
    struct bytes unused;  /* The names that security.protocol leaves unused. */
};

static struct entry *find_entry(const struct loader *l, const char *name)
{
    return ARRAY_FIND(item, l->entries, l->count, strcmp(item->name, name) == 0);
}

static const char *find_setting(void *ctx, const char *name)
{
    const struct entry *entry = find_entry(ctx, name);
    return entry != NULL ? entry->value : NULL;
}

static const char *find_environment(UNUSED void *ctx, const char *name)
{
    return getenv(name);
}

static char *read_text(void *ctx, const char *path, struct err_text *text)
{
    struct loader *l = ctx;
    char *data = NULL;
    char *copy = file_read_text(path, TEXT_FILE_SETTINGS, &data, text) == ERR_NONE
                     ? arena_strdup(&l->arena, data)
                     : NULL;
    password_free(data);
    return copy;
}

static void warn(void *ctx, const char *message)
{
    struct bytes *notice = ((struct loader *)ctx)->notice;
    if (notice->size == 0 || strstr((const char *)notice->data, message) == NULL) {
        bytes_printf(notice, "%s%s", notice->size > 0 ? "; " : "", message);
    }
}

static void found_secret(void *ctx, const char *path, UNUSED const char *setting)
{
    struct loader *l = ctx;
    if (path != NULL && secrets_file_is_exposed(path)) {
        warn(l, arena_printf(&l->arena, SECRETS_EXPOSED_FORMAT, path, "a secret"));
    }
}

/* Refuses a value with a comment or quotes. For a secret, it adds a notice instead. */
static enum err check_written_value(struct loader *l, const struct property *property,
                                    const char *origin, struct err_text *text)
{
    const char *key = property->key;
    const struct setting_def *def = settings_table_resolve(settings_table_of(l->settings), key);
    bool is_secret =
        def != NULL ? def->type == SETTING_PASSWORD : librdkafka_properties_is_secret(key);
    enum written_syntax syntax =
        librdkafka_properties_is_verbatim(key) ? WRITTEN_VERBATIM : WRITTEN_PROPERTY;
    struct err_text doubt;
    if ((def == NULL && !librdkafka_properties_is_known(key)) ||
        written_value_check(key, property->written, syntax, is_secret, &doubt) == ERR_NONE) {
        return ERR_NONE;
    }
    err_wrap(&doubt, "%s", origin);
    if (!is_secret) {
        return ERR_FAIL(text, ERR_INVALID, "%s", doubt.text);
    }
    warn(l, doubt.text);
    return ERR_NONE;
}

static enum err add_property(void *ctx, const struct property *property, struct err_text *text)
{
    struct loader *l = ctx;
    struct client_property_list *list = &l->properties;
    const char *origin = arena_printf(&l->arena, "%.300s:%d", l->path, property->line);
    if (++l->property_count > MAX_ENTRIES) {
        err_set(text, "%.300s has more than %d properties; check that it is a client's file",
                l->path, MAX_ENTRIES);
        return ERR_INVALID;
    }
    if (property->key[0] == '[' && l->has_section) {
        return ERR_FAIL(text, ERR_INVALID,
                        "%s: a properties file has no sections, so their settings would be mixed: "
                        "keep one, or move them to console.ini and choose one with -c",
                        origin);
    }
    l->has_section = l->has_section || property->key[0] == '[';
    RETURN_IF_ERROR(check_written_value(l, property, origin, text));
    struct client_property *slot =
        ARRAY_FIND(item, list->items, list->count, strcmp(item->name, property->key) == 0);
    slot = slot != NULL ? slot : PUSH_ITEM(&l->arena, *list);
    *slot = (struct client_property){.name = arena_strdup(&l->arena, property->key),
                                     .value = arena_strdup(&l->arena, property->value),
                                     .origin = origin,
                                     .has_equals_sign = property->separator == '='};
    return ERR_NONE;
}

static void merge_property(struct loader *l, const struct client_property *property)
{
    struct setting_info info;
    bool is_known = settings_info_of(l->settings, property->name, &info);
    struct entry *entry = find_entry(l, property->name);
    if (is_known && (info.def->flags & SETTING_BARNABAS_ONLY) != 0) {
        bytes_printf(&l->ignored, ", %s (set it in console.ini)", property->name);
    } else if (!(is_known && info.source == SETTING_FROM_ARGUMENT) &&
               (entry == NULL || l->overrides_context)) {
        entry = entry != NULL ? entry : MEM_PUSH(l->entries, l->count, l->capacity);
        *entry =
            (struct entry){property->name, property->value, property->origin, property->is_path};
    }
}

/* Only console.ini has these. Without them, a change could reach a protected or another cluster. */
static enum err check_console_setting(struct loader *l, const struct client_property *property,
                                      struct err_text *text)
{
    static const char *const names[] = {"protected", "read.only", "map", "socks5"};
    const char *value = setting_trim(arena_strdup(&l->arena, property->value));
    struct setting_info info;
    bool is_guard = ARRAY_ANY(name, names, ARRAY_LENGTH(names), str_equal(*name, property->name));
    if (!is_guard || value[0] == '\0' || strcasecmp(value, "false") == 0 ||
        !settings_info_of(l->settings, property->name, &info) || info.source == SETTING_FROM_FILE ||
        info.source == SETTING_FROM_ARGUMENT) {
        return ERR_NONE;
    }
    return ERR_FAIL(text, ERR_INVALID,
                    "%s: %s has no effect in a client's properties: move it to a context of "
                    "console.ini, or remove the line",
                    property->origin, property->name);
}

static bool is_plain_name(const char *name)
{
    return name[0] != '\0' && name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789._-")] == '\0';
}

/* Recognizes spellings such as BOOTSTRAP_SERVERS, spring.kafka.bootstrap-servers and a line of
 * JSON, but not the properties of a producer or a consumer, such as acks. */
static bool may_be_address(const struct loader *l, const struct client_property *property)
{
    static const char *const words[] = {"bootstrap", "broker",   "server", "host",    "addr",
                                        "seed",      "endpoint", "kafka",  "cluster", "listener"};
    /* A backslash at the end of the property's line has swallowed the next line. */
    if (strstr(property->value, "bootstrap.servers") != NULL ||
        strstr(property->value, "metadata.broker.list") != NULL) {
        return true;
    }
    const struct settings_table *table = settings_table_of(l->settings);
    if (settings_table_resolve(table, property->name) != NULL) {
        return false;
    }
    const char *nearest = settings_table_nearest(table, property->name);
    const char *colon = strrchr(property->value, ':');
    return !is_plain_name(property->name) || (colon != NULL && isdigit((unsigned char)colon[1])) ||
           !property->has_equals_sign || (nearest != NULL && starts_with(nearest, "bootstrap.")) ||
           ARRAY_ANY(word, words, ARRAY_LENGTH(words), strstr(property->name, *word) != NULL);
}

static enum err check_address(const struct loader *l, struct err_text *text)
{
    const struct client_property_list *list = &l->properties;
    bool has_address = ARRAY_ANY(item, list->items, list->count,
                                 str_equal(item->name, "bootstrap.servers") ||
                                     str_equal(item->name, "bootstrap.controllers"));
    if (has_address) {
        return ERR_NONE;
    }
    const struct client_property *unread =
        ARRAY_FIND(item, list->items, list->count, may_be_address(l, item));
    if (unread == NULL) {
        return ERR_NONE;
    }
    return ERR_FAIL(text, ERR_INVALID,
                    "%s: this line may name the brokers, but the file does not set "
                    "bootstrap.servers: write bootstrap.servers=HOST:PORT, or choose the cluster "
                    "with -b or -c",
                    unread->origin);
}

static enum err collect_entries(struct loader *l, bool needs_address, struct err_text *text)
{
    for (size_t i = 0; i < settings_count(l->settings); i++) {
        struct setting_info info = settings_info(l->settings, i);
        if (info.source == SETTING_FROM_FILE) {
            *MEM_PUSH(l->entries, l->count, l->capacity) =
                (struct entry){info.name, arena_strdup(&l->arena, info.text),
                               arena_strdup(&l->arena, info.origin), false};
        }
    }
    const char *path = settings_string(l->settings, "command.config");
    if (path == NULL) {
        return ERR_NONE;
    }
    char *data = NULL;
    l->path = arena_strdup(&l->arena, path);
    l->overrides_context = find_entry(l, "command.config") == NULL;
    const struct properties_visitor visitor = {
        .property = add_property, .ctx = l, .is_verbatim = librdkafka_properties_is_verbatim};
    RETURN_IF_ERROR(file_read_text(path, TEXT_FILE_SETTINGS, &data, text));
    enum err e = properties_visit(path, data, strlen(data), &visitor, text);
    password_free(data);
    RETURN_IF_ERROR(e);
    RETURN_IF_ERROR(librdkafka_properties_translate(&l->properties, &l->arena, text));
    FOR_EACH_ITEM(property, l->properties) {
        RETURN_IF_ERROR(check_console_setting(l, property, text));
        merge_property(l, property);
    }
    return needs_address && l->overrides_context ? check_address(l, text) : ERR_NONE;
}

static void note_unknown(struct loader *l, const struct entry *entry)
{
    const char *name = entry->name;
    if (strcmp(name, "config.providers") == 0 || config_providers_is_option(name)) {
        return;
    }
    const char *suggestion = settings_table_nearest(settings_table_of(l->settings), name);
    /* After a missing backslash, a line of a private key is read as a name. Do not show it. */
    if (!is_plain_name(name)) {
        bytes_printf(&l->ignored, ", line %s", strrchr(entry->origin, ':') + 1);
        return;
    }
    bytes_printf(&l->ignored, ", %.80s", name);
    if (suggestion != NULL) {
        bytes_printf(&l->ignored, " (did you mean %s?)", suggestion);
    } else if (strcmp(name, "request.timeout.ms") == 0 ||
               strcmp(name, "default.api.timeout.ms") == 0) {
        bytes_printf(&l->ignored, " (use --timeout)");
    }
}

static void note_inline_secret(struct loader *l, const struct entry *entry,
                               const struct setting_def *def)
{
    if ((!entry->is_path && secret_text_is_in_setting(def, entry->value)) ||
        (def->type == SETTING_LIST && ends_with(entry->name, ".url") &&
         strchr(entry->value, '@') != NULL)) {
        int size = (int)(strrchr(entry->origin, ':') - entry->origin);
        found_secret(l, arena_printf(&l->arena, "%.*s", size, entry->origin), entry->name);
    }
}

/* Returns the entry's value without variables, or NULL with a message in `text`. */
static const char *resolve_value(struct loader *l, const struct entry *entry,
                                 const struct setting_def *def, struct err_text *text)
{
    const struct config_providers providers = {
        &l->arena, find_setting, find_environment, read_text, found_secret, warn, l};
    const char *value =
        config_providers_resolve(&providers, def, entry->name, entry->value, entry->origin, text);
    if (value == NULL || !entry->is_path) {
        return value;
    }
    const char *contents = read_text(l, value, text);
    if (contents == NULL) {
        err_wrap(text, "%s", entry->origin);
    } else if (secret_text_is_in_setting(def, contents)) {
        found_secret(l, value, entry->name);
    }
    return contents;
}

static enum err apply_entry(struct loader *l, const struct entry *entry, struct err_text *text)
{
    const char *name = entry->name;
    const struct setting_def *def = settings_table_resolve(settings_table_of(l->settings), name);
    if (def == NULL) {
        note_unknown(l, entry);
        return ERR_NONE;
    }
    note_inline_secret(l, entry, def);
    if ((starts_with(name, "ssl.") && !client_config_uses(l->settings, "SSL")) ||
        (starts_with(name, "sasl.") && !client_config_uses(l->settings, "SASL")) ||
        (starts_with(name, "security.providers") &&
         strcmp(settings_string(l->settings, "security.protocol"), "PLAINTEXT") == 0)) {
        bytes_printf(&l->unused, ", %s", name);
        return ERR_NONE;
    }
    const char *value = resolve_value(l, entry, def, text);
    if (value == NULL) {
        return ERR_INVALID;
    }
    struct jaas jaas; /* read_login() reports any syntax error later. */
    if (str_equal(name, "sasl.jaas.config") && jaas_read(value, &jaas, NULL) == ERR_NONE) {
        FOR_EACH(o, jaas.options, jaas.count) {
            if (iam_login_ignores_option(o->name)) {
                warn(l, arena_printf(&l->arena, "the JAAS option %s has no effect", o->name));
            }
        }
        jaas_free(&jaas);
    }
    if ((str_equal(value, IAM_MECHANISM) || str_equal(value, IAM_OAUTH_HANDLER)) &&
        !client_config_uses(l->settings, "SSL")) {
        warn(l, "the IAM login is not encrypted and can be reused; set security.protocol=SASL_SSL");
    }
    enum err e = settings_set(l->settings, name, value, SETTING_FROM_FILE, entry->origin, text);
    if (e != ERR_NONE && def->unsupported_reason != NULL) {
        err_set(text, "%.200s: %s=%.100s is not supported: %s", entry->origin, name, entry->value,
                def->unsupported_reason);
    }
    return e;
}

static void check_secret_files(struct loader *l)
{
    static const char *const names[] = {"password.file", "sasl.oauthbearer.assertion.file",
                                        "sasl.oauthbearer.assertion.private.key.file"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        found_secret(l, settings_string(l->settings, names[i]), names[i]);
    }
    FOR_EACH(entry, l->entries, l->count) {
        struct setting_info info;
        if (ends_with(entry->name, "ssl.keystore.location") &&
            settings_info_of(l->settings, entry->name, &info)) {
            found_secret(l, settings_string(l->settings, entry->name), entry->name);
        }
    }
    const char *url = settings_string(l->settings, "sasl.oauthbearer.token.endpoint.url");
    if (url != NULL && starts_with(url, "file:")) {
        found_secret(l, url + strlen("file:"), NULL);
    }
}

enum err client_properties_load(struct settings *s, bool needs_address, struct bytes *notice,
                                struct err_text *text)
{
    struct loader l = {.settings = s, .notice = notice};
    enum err e = collect_entries(&l, needs_address, text);
    /* The protocol decides which of the other settings are used. */
    const struct entry *protocol = find_entry(&l, "security.protocol");
    if (e == ERR_NONE && protocol != NULL) {
        e = apply_entry(&l, protocol, text);
    }
    for (size_t i = 0; e == ERR_NONE && i < l.count; i++) {
        e = apply_entry(&l, &l.entries[i], text);
    }
    if (l.unused.size > 0) {
        warn(&l, arena_printf(&l.arena, "security.protocol is %s, so these have no effect: %s",
                              settings_string(s, "security.protocol"), (char *)l.unused.data + 2));
    }
    if (l.ignored.size > 0) {
        warn(&l, arena_printf(&l.arena, "%s: ignored properties: %.2000s", l.path,
                              (char *)l.ignored.data + 2));
    }
    check_secret_files(&l);
    bytes_free(&l.unused);
    bytes_free(&l.ignored);
    mem_free(l.entries);
    arena_free(&l.arena);
    return e;
}
