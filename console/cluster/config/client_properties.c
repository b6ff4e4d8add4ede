/* Happy path: collect the entries of console.ini and of the file -> resolve their variables ->
 * parse the values.
 * Failure modes: a setting that needs Java code is refused, unless security.protocol leaves it
 * unused. As in Kafka, an unknown or unused property is no error, but the notice names it. */
#include "console/cluster/config/client_properties.h"

#include "common/base/properties.h"
#include "common/providers/config_providers.h"
#include "common/sasl/secret_text.h"
#include "common/secrets/read_file.h"
#include "common/secrets/secrets.h"
#include "console/cluster/config/client_config.h"
#include "console/cluster/config/iam_login.h"

enum { MAX_ENTRIES = 10000 };

struct entry {
    const char *name;
    const char *value;
    const char *origin; /* "FILE:LINE" */
    bool is_property;   /* False if it is from console.ini. */
};

struct loader {
    struct settings *settings;
    struct bytes *notice;
    struct arena arena;
    const char *path;
    bool overrides_context; /* True if the file takes precedence over console.ini. */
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
    size_t size = 0;
    char *copy = NULL;
    if (file_read(path, &data, &size, text) == ERR_NONE) {
        err_set(text, "%.300s contains a NUL byte, but it must be plain text", path);
        copy = strlen(data) == size ? arena_strdup(&l->arena, data) : NULL;
    }
    file_wipe(data, size);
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

static enum err add_property(void *ctx, int line, const char *key, const char *value,
                             struct err_text *text)
{
    struct loader *l = ctx;
    struct setting_info info;
    bool is_known = settings_info_of(l->settings, key, &info);
    struct entry *entry = find_entry(l, key);
    if (l->count == MAX_ENTRIES) {
        err_set(text, "%.300s has more than %d properties; check that it is a client's file",
                l->path, MAX_ENTRIES);
        return ERR_INVALID;
    }
    if (is_known && (info.def->flags & SETTING_BARNABAS_ONLY) != 0) {
        bytes_printf(&l->ignored, ", %s (set it in console.ini)", key);
    } else if (!(is_known && info.source == SETTING_FROM_ARGUMENT) &&
               (entry == NULL || entry->is_property || l->overrides_context)) {
        entry = entry != NULL ? entry : MEM_PUSH(l->entries, l->count, l->capacity);
        *entry = (struct entry){arena_strdup(&l->arena, key), arena_strdup(&l->arena, value),
                                arena_printf(&l->arena, "%.300s:%d", l->path, line), true};
    }
    return ERR_NONE;
}

static enum err collect_entries(struct loader *l, struct err_text *text)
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
    size_t size = 0;
    l->path = arena_strdup(&l->arena, path);
    l->overrides_context = find_entry(l, "command.config") == NULL;
    enum err e = file_read(path, &data, &size, text);
    if (e == ERR_NONE) {
        e = properties_read(path, data, size, add_property, l, text);
    }
    file_wipe(data, size);
    return e;
}

static void note_unknown(struct loader *l, const struct entry *entry)
{
    const char *name = entry->name;
    if (strcmp(name, "config.providers") == 0 || config_providers_is_option(name)) {
        return;
    }
    const char *suggestion = settings_table_nearest(settings_table_of(l->settings), name);
    /* After a missing backslash, a line of a private key is read as a name. Do not show it. */
    bool is_name = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789._-") == strlen(name);
    if (!is_name || name[0] == '\0') {
        /* Like Java, the reader takes a byte order mark for three ISO 8859-1 letters. */
        bool has_mark = starts_with(name, "\u00ef\u00bb\u00bf");
        bytes_printf(&l->ignored, ", line %s%s", strrchr(entry->origin, ':') + 1,
                     has_mark ? " (save the file without a byte order mark)" : "");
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

static enum err apply_entry(struct loader *l, const struct entry *entry, struct err_text *text)
{
    const struct config_providers providers = {
        &l->arena, find_setting, find_environment, read_text, found_secret, warn, l};
    const char *name = entry->name;
    const struct setting_def *def = settings_table_resolve(settings_table_of(l->settings), name);
    if (def == NULL) {
        note_unknown(l, entry);
        return ERR_NONE;
    }
    if (secret_text_is_in_setting(def, entry->value) ||
        (def->type == SETTING_LIST && ends_with(name, ".url") &&
         strchr(entry->value, '@') != NULL)) {
        int size = (int)(strrchr(entry->origin, ':') - entry->origin);
        found_secret(l, arena_printf(&l->arena, "%.*s", size, entry->origin), name);
    }
    if ((starts_with(name, "ssl.") && !client_config_uses(l->settings, "SSL")) ||
        (starts_with(name, "sasl.") && !client_config_uses(l->settings, "SASL")) ||
        (starts_with(name, "security.providers") &&
         strcmp(settings_string(l->settings, "security.protocol"), "PLAINTEXT") == 0)) {
        bytes_printf(&l->unused, ", %s", name);
        return ERR_NONE;
    }
    const char *value =
        config_providers_resolve(&providers, def, name, entry->value, entry->origin, text);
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

enum err client_properties_load(struct settings *s, struct bytes *notice, struct err_text *text)
{
    struct loader l = {.settings = s, .notice = notice};
    enum err e = collect_entries(&l, text);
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
