#include "console/client/config/cluster_context.h"

#include <libgen.h>
#include <sys/stat.h>

#include "common/base/ini.h"
#include "common/base/written_value.h"
#include "common/client/cluster.h"
#include "common/jvm/jvm_options.h"
#include "common/libraries/libraries.h"
#include "common/secrets/read_file.h"
#include "common/secrets/write_file.h"
#include "console/client/config/client_config.h"
#include "console/client/config/client_properties.h"

enum { PATH_BYTES = 4096, NAMES_BYTES = 300, MAX_CONTEXTS = 256 };

struct reader {
    const char *wanted; /* The console.ini section to load, or NULL to match any section. */
    struct context *found;
    /* Scratch settings, used to validate the console.ini sections of the other clusters. */
    struct settings *others;
    bool any;      /* True once the wanted section has been found. */
    int sections;  /* The number of sections seen. */
    char last[CONTEXT_NAME_BYTES]; /* The name of the most recent section. */
    char names[NAMES_BYTES];
    int miscased_default_line; /* Of an entry in a section such as [Default], or 0. */
};

static bool is_list(void *ctx, const char *key)
{
    const struct reader *r = ctx;
    const struct setting_def *def = settings_table_resolve(settings_table_of(r->others), key);
    return def != NULL && def->type == SETTING_LIST;
}

static bool is_known(void *ctx, const char *key)
{
    const struct reader *r = ctx;
    return settings_table_resolve(settings_table_of(r->others), key) != NULL;
}

static bool is_display_setting(const char *key)
{
    return strcmp(key, "theme") == 0 || strcmp(key, "mouse") == 0;
}

/* Refuses an entry of the selected context whose meaning is in doubt. */
static enum err check_entry(struct context *c, const struct ini_entry *e, struct err_text *text)
{
    struct setting_info earlier;
    /* A section that was copied without a new name would replace the address of the original. */
    if (settings_info_of(c->settings, e->key, &earlier) && earlier.source == SETTING_FROM_FILE &&
        strcmp(earlier.text, e->value) != 0) {
        return ERR_FAIL(text, ERR_INVALID,
                        "%s:%d: %.100s is given twice for [%s] (first at %s): keep one, or give "
                        "each section its own name",
                        e->file, e->line, e->key, e->section, earlier.origin);
    }
    const struct setting_def *def = settings_table_resolve(settings_table_of(c->settings), e->key);
    bool is_secret = def != NULL && def->type == SETTING_PASSWORD;
    struct err_text doubt;
    if (def == NULL ||
        written_value_check(e->key, e->value, WRITTEN_VERBATIM, is_secret, &doubt) == ERR_NONE) {
        return ERR_NONE;
    }
    err_wrap(&doubt, "%s:%d", e->file, e->line);
    if (!is_secret) {
        return ERR_FAIL(text, ERR_INVALID, "%s", doubt.text);
    }
    bytes_printf(&c->notice, "%s%s", c->notice.size > 0 ? "; " : "", doubt.text);
    return ERR_NONE;
}

static enum err on_entry(void *ctx, const struct ini_entry *e, struct err_text *text)
{
    struct reader *r = ctx;
    char origin[400];
    if (is_display_setting(e->key)) {
        if (e->section[0] == '\0') {
            return ERR_NONE;
        }
        return ERR_FAIL(text, ERR_INVALID, "%s:%d: %s must come before the first [name] section",
                        e->file, e->line, e->key);
    }
    if (e->section[0] == '\0') {
        return ERR_FAIL(text, ERR_INVALID, "%s:%d: %.60s must be inside a [name] section", e->file,
                        e->line, e->key);
    }
    if (strlen(e->section) >= CONTEXT_NAME_BYTES) {
        return ERR_FAIL(text, ERR_INVALID,
                        "%s:%d: the name of the context [%.20s...] is longer than %d bytes: "
                        "shorten it",
                        e->file, e->line, e->section, CONTEXT_NAME_BYTES - 1);
    }
    if (strcasecmp(e->section, "default") == 0 && strcmp(e->section, "default") != 0) {
        r->miscased_default_line = e->line;
    }
    if (strcmp(r->last, e->section) != 0) {
        size_t used = strlen(r->names);
        snprintf(r->last, sizeof r->last, "%s", e->section);
        snprintf(r->names + used, sizeof r->names - used, "%s%s", used == 0 ? "" : ", ",
                 e->section);
        r->sections++;
    }
    bool selected = r->wanted == NULL || strcmp(r->wanted, e->section) == 0;
    if (selected) {
        snprintf(r->found->name, sizeof r->found->name, "%s", e->section);
        r->any = true;
        RETURN_IF_ERROR(check_entry(r->found, e, text));
    }
    snprintf(origin, sizeof origin, "%.300s:%d", e->file, e->line);
    return settings_set(selected ? r->found->settings : r->others, e->key, e->value,
                        SETTING_FROM_FILE, origin, text);
}

/* If the address of [default] is commented out, the console must not open the other context. */
static void on_section(void *ctx, const char *name)
{
    struct reader *r = ctx;
    if (str_equal(name, r->wanted) && name[0] != '\0' && strlen(name) < CONTEXT_NAME_BYTES) {
        snprintf(r->found->name, sizeof r->found->name, "%s", name);
        r->any = true;
    }
}

static enum err parse_ini(struct reader *r, const char *path, const char *data,
                          struct err_text *text)
{
    struct ini_visitor visitor = {.is_list = is_list,
                                  .entry = on_entry,
                                  .ctx = r,
                                  .is_known = is_known,
                                  .section = on_section};
    return ini_read(path, data, strlen(data), &visitor, text);
}

static bool get_ini_path(char out[PATH_BYTES])
{
    const char *config = getenv("XDG_CONFIG_HOME");
    const char *home = getenv("HOME");
    if (config != NULL && config[0] == '/') {
        return snprintf(out, PATH_BYTES, "%s/barnabas/console.ini", config) < PATH_BYTES;
    }
    return home != NULL && home[0] == '/' &&
           snprintf(out, PATH_BYTES, "%s/.config/barnabas/console.ini", home) < PATH_BYTES;
}

/* Loads the console.ini section of the cluster that the user named. If the user named none, loads
 * [default] or the file's only section. */
static enum err load_section(const struct target *t, struct reader *r, const char *path,
                             const char *data, struct err_text *text)
{
    r->wanted = t->context != NULL ? t->context : "default";
    enum err e = parse_ini(r, path, data, text);
    if (e == ERR_NONE && !r->any && t->context == NULL && r->sections == 1) {
        r->wanted = NULL;
        e = parse_ini(r, path, data, text);
    }
    if (e == ERR_NONE && t->context == NULL && !r->any && r->miscased_default_line != 0) {
        e = ERR_FAIL(text, ERR_INVALID,
                     "%.300s:%d: write the section's name as [default], in lower case, or choose "
                     "the cluster with -b or -c",
                     path, r->miscased_default_line);
    }
    if (e == ERR_NONE && t->context != NULL && !r->any) {
        e = ERR_FAIL(text, ERR_NOT_FOUND, "no context %.60s in %.200s; available contexts: %s",
                     t->context, path, r->sections == 0 ? "none" : r->names);
    }
    return e;
}

static enum err read_file(const struct target *t, struct reader *r, struct err_text *text)
{
    char path[PATH_BYTES] = "";
    char *data = NULL;
    if (!get_ini_path(path)) {
        err_set(text, "cannot locate console.ini: set XDG_CONFIG_HOME or HOME to an absolute path");
        return t->context != NULL ? ERR_NOT_FOUND : ERR_NONE;
    }
    enum err e = file_read_text(path, TEXT_FILE_SETTINGS, &data, text);
    if (e != ERR_NONE && e != ERR_NOT_FOUND) {
        return e;
    }
    r->others = client_config_new();
    e = load_section(t, r, path, data != NULL ? data : "", text);
    client_config_free(r->others);
    password_free(data);
    return e;
}

/* Applies a command-line option. Repeating a list option appends to the list. */
static enum err apply_argument(struct settings *s, const struct target_option *set,
                               struct err_text *text)
{
    struct setting_info info;
    LOCAL_BYTES(value);
    char origin[64];
    settings_info_of(s, set->name, &info);
    if (info.def->type == SETTING_LIST && info.source == SETTING_FROM_ARGUMENT) {
        bytes_printf(&value, "%s,", info.effective_text);
    }
    bytes_append(&value, set->value, strlen(set->value) + 1);
    snprintf(origin, sizeof origin, "--%s", set->option);
    return settings_set(s, set->name, (const char *)value.data, SETTING_FROM_ARGUMENT, origin,
                        text);
}

static const char *bootstrap_of(const struct settings *s)
{
    struct setting_info info;
    settings_info_of(s, "bootstrap.servers", &info);
    if (info.effective_text == NULL) {
        settings_info_of(s, "bootstrap.controllers", &info);
    }
    return info.effective_text;
}

/* Merges command-line options and the --command-config file into the settings from console.ini,
 * then picks the bootstrap addresses. `is_chosen` says that the user has named a cluster. */
static enum err merge_sources(struct target *t, struct context *c, bool any, bool is_chosen,
                              struct err_text *text)
{
    LOCAL_ARENA(arena);
    const char *own_bootstrap = arena_strdup_or_null(&arena, bootstrap_of(c->settings));
    enum err e = ERR_NONE;
    for (int i = 0; e == ERR_NONE && i < t->set_count; i++) {
        e = apply_argument(c->settings, &t->set[i], text);
    }
    t->settings = c->settings;
    if (e == ERR_NONE) {
        e = client_properties_load(c->settings, !is_chosen, &c->notice, text);
    }
    if (e == ERR_NONE) {
        e = client_config_check(c->settings, text);
    }
    if (e == ERR_NONE && settings_list(c->settings, "schema.registry.url").count > 0) {
        e = library_load(&library_curl, "schema.registry.url", text);
    }
    t->command_config = settings_string(c->settings, "command.config");
    if (e != ERR_NONE || t->bootstrap != NULL) {
        return e;
    }
    t->bootstrap = bootstrap_of(c->settings);
    /* A file on the command line can name the cluster of another, protected context. */
    struct setting_info file;
    settings_info_of(c->settings, "command.config", &file);
    if (file.source == SETTING_FROM_ARGUMENT && !str_equal(t->bootstrap, own_bootstrap)) {
        t->address_from_context = false;
    }
    if (t->bootstrap == NULL && any) {
        return ERR_FAIL(text, ERR_INVALID,
                        "console.ini: section [%s] does not set bootstrap.servers", c->name);
    }
    t->is_default = t->bootstrap == NULL;
    t->bootstrap = t->bootstrap != NULL ? t->bootstrap : "127.0.0.1:9092";
    return ERR_NONE;
}

static void copy_colour(const struct settings *s, char out[CONTEXT_COLOUR_BYTES])
{
    const char *colour = settings_string(s, "colour");
    snprintf(out, CONTEXT_COLOUR_BYTES, "%s", colour != NULL ? colour : "");
}

void target_restrict(struct target *t, const struct context_restriction *r)
{
    if (t->context_is_inferred) {
        t->context = r->context;
        memcpy(t->colour, r->colour, sizeof t->colour);
    }
    t->read_only = t->read_only || r->read_only;
    t->is_protected = t->is_protected || r->is_protected;
}

struct target target_for_cluster(const struct target *t, const char *cluster_id)
{
    struct target restricted = *t;
    for (int i = 0; cluster_id != NULL && i < t->restriction_count; i++) {
        const struct context_restriction *r = &t->restrictions[i];
        if (r->cluster_id != NULL && strcmp(r->cluster_id, cluster_id) == 0) {
            target_restrict(&restricted, r);
        }
    }
    return restricted;
}

/* Applies the `protected` and `read.only` settings of the context `name` if it has one of the
 * target's addresses, so that -b does not bypass them. Otherwise keeps them until the cluster id is
 * known. Credentials are not applied. */
static enum err inherit_restrictions(struct target *t, struct context *c, const char *name,
                                     struct err_text *text)
{
    struct context other = {.settings = client_config_new()};
    enum err e =
        read_file(&(struct target){.context = name}, &(struct reader){.found = &other}, text);
    const char *addresses = bootstrap_of(other.settings);
    const char *cluster_id = settings_string(other.settings, "cluster.id");
    struct context_restriction r = {.read_only = settings_bool(other.settings, "read.only"),
                                    .is_protected = settings_bool(other.settings, "protected")};
    memcpy(r.context, other.name, sizeof r.context);
    copy_colour(other.settings, r.colour);
    bool is_selected = !t->context_is_inferred && strcmp(t->context, name) == 0;
    bool applies = e == ERR_NONE && (r.read_only || r.is_protected) && !is_selected;
    if (applies && addresses != NULL && client_address_lists_overlap(addresses, t->bootstrap)) {
        target_restrict(t, &r);
        if (t->context_is_inferred) {
            memcpy(c->name, other.name, sizeof c->name);
            t->context = c->name;
        }
    } else if (applies) {
        r.cluster_id = cluster_id == NULL ? NULL : mem_strdup(cluster_id);
        c->restrictions =
            mem_realloc(c->restrictions, (size_t)(c->restriction_count + 1) * sizeof r);
        c->restrictions[c->restriction_count++] = r;
    }
    context_free(&other);
    return e;
}

/* Returns an error if console.ini may restrict a context, but the restriction cannot be read. */
static enum err inherit_listed_restrictions(struct target *t, struct context *c,
                                            struct err_text *text)
{
    char path[PATH_BYTES];
    char *data = NULL;
    enum err e =
        get_ini_path(path) ? file_read_text(path, TEXT_FILE_SETTINGS, &data, text) : ERR_NOT_FOUND;
    if (e != ERR_NONE) {
        return e == ERR_INVALID || e == ERR_TOO_LARGE ? e : ERR_NONE;
    }
    bool may_restrict = strstr(data, "protected") != NULL || strstr(data, "read.only") != NULL;
    /* No context has an empty name, so this only checks the file. */
    struct reader checker = {.wanted = "", .others = client_config_new()};
    e = may_restrict ? parse_ini(&checker, path, data, text) : ERR_NONE;
    client_config_free(checker.others);
    password_free(data);
    char names[MAX_CONTEXTS + 1][CONTEXT_NAME_BYTES];
    int count = may_restrict ? context_names(names, MAX_CONTEXTS + 1) : 0;
    if (e == ERR_NONE && count > MAX_CONTEXTS) {
        return ERR_FAIL(text, ERR_TOO_LARGE,
                        "%.300s has more than %d contexts: remove some, or choose one with -c",
                        path, MAX_CONTEXTS);
    }
    for (int i = 0; e == ERR_NONE && i < count; i++) {
        e = inherit_restrictions(t, c, names[i], text);
    }
    return e;
}

/* After a mistake in console.ini, an operator who gave an address can still look at the cluster. */
static void inherit_all_restrictions(struct target *t, struct context *c)
{
    struct err_text text;
    if (inherit_listed_restrictions(t, c, &text) != ERR_NONE) {
        t->read_only = true;
        bytes_printf(&c->notice,
                     "%scannot check whether this cluster is protected, so it is read-only until "
                     "console.ini is corrected: %s",
                     c->notice.size > 0 ? "; " : "", text.text);
    }
}

static void note_ignored_jvm_options(struct context *c)
{
    LOCAL_ARENA(arena);
    struct jvm_ignored_option option;
    for (char *rest = jvm_options(&arena); jvm_next_ignored_option(&rest, &option);) {
        if (option.affects_clients) {
            bytes_printf(&c->notice, "%sthe JVM option %.100s has no effect: %s",
                         c->notice.size > 0 ? "; " : "", option.name, option.remedy);
        }
    }
}

enum err context_apply(struct target *t, struct context *c, struct err_text *text)
{
    struct reader r = {.found = c};
    bool is_chosen = t->context != NULL || t->bootstrap != NULL;
    *c = (struct context){.settings = client_config_new()};
    RETURN_IF_ERROR(t->context != NULL || t->bootstrap == NULL ? read_file(t, &r, text) : ERR_NONE);
    if (r.any) {
        t->context = c->name;
        copy_colour(c->settings, t->colour);
        t->is_protected = settings_bool(c->settings, "protected");
        t->read_only = t->read_only || settings_bool(c->settings, "read.only");
    }
    t->context_is_inferred = !r.any;
    t->address_from_context = r.any && t->bootstrap == NULL;
    enum err e = merge_sources(t, c, r.any, is_chosen, text);
    t->is_ambiguous = !is_chosen && r.sections > 1 && bootstrap_of(c->settings) == NULL;
    t->standard_apis = t->standard_apis || settings_bool(c->settings, "standard.apis");
    if (e == ERR_NONE && !t->address_from_context) {
        inherit_all_restrictions(t, c);
    }
    note_ignored_jvm_options(c);
    bytes_append(&c->notice, "", 1);
    t->notice = (const char *)c->notice.data;
    t->restrictions = c->restrictions;
    t->restriction_count = c->restriction_count;
    return e;
}

void context_add_notice(struct target *t, struct context *c, const char *notice)
{
    c->notice.size--; /* The terminating NUL. */
    bytes_printf(&c->notice, "%s%s", c->notice.size > 0 ? "; " : "", notice);
    bytes_append(&c->notice, "", 1);
    t->notice = (const char *)c->notice.data;
}

void context_free(struct context *c)
{
    client_config_free(c->settings);
    bytes_free(&c->notice);
    for (int i = 0; i < c->restriction_count; i++) {
        mem_free(c->restrictions[i].cluster_id);
    }
    mem_free(c->restrictions);
}

struct scan {
    struct reader reader; /* Must be the first field, because is_list() receives this struct. */
    enum err (*visit)(void *ctx, const struct ini_entry *e, struct err_text *text);
    void *ctx;
    enum err result;
};

static enum err on_scanned_entry(void *ctx, const struct ini_entry *e, struct err_text *text)
{
    struct scan *scan = ctx;
    scan->result = scan->visit(scan->ctx, e, text);
    return scan->result;
}

/* Visits the entries of console.ini, and returns only the visitor's error. A mistake in the file is
 * reported when the user connects to one of its clusters. */
static enum err scan_file(struct scan scan, struct err_text *text)
{
    char path[PATH_BYTES];
    char *data = NULL;
    if (!get_ini_path(path) || file_read_text(path, TEXT_FILE_SETTINGS, &data, text) != ERR_NONE) {
        return ERR_NONE;
    }
    scan.reader.others = client_config_new();
    struct ini_visitor visitor = {.is_list = is_list, .entry = on_scanned_entry, .ctx = &scan};
    ini_read(path, data, strlen(data), &visitor, text);
    client_config_free(scan.reader.others);
    password_free(data);
    return scan.result;
}

static enum err on_display_setting(void *ctx, const struct ini_entry *e, struct err_text *text)
{
    const struct scan *inner = ctx;
    return e->section[0] == '\0' && is_display_setting(e->key) ? inner->visit(inner->ctx, e, text)
                                                               : ERR_NONE;
}

enum err context_read_display_settings(enum err (*apply)(void *ctx, const struct ini_entry *e,
                                                         struct err_text *text),
                                       void *ctx, struct err_text *text)
{
    struct scan inner = {.visit = apply, .ctx = ctx};
    return scan_file((struct scan){.visit = on_display_setting, .ctx = &inner}, text);
}

struct lister {
    char (*names)[CONTEXT_NAME_BYTES];
    int count;
    int capacity;
};

static enum err on_name(void *ctx, const struct ini_entry *e, UNUSED struct err_text *text)
{
    struct lister *l = ctx;
    bool known = e->section[0] == '\0' ||
                 ARRAY_ANY(name, l->names, l->count, strcmp(*name, e->section) == 0);
    if (!known && l->count < l->capacity) {
        snprintf(l->names[l->count++], CONTEXT_NAME_BYTES, "%s", e->section);
    }
    return ERR_NONE;
}

int context_names(char names[][CONTEXT_NAME_BYTES], int capacity)
{
    struct err_text text;
    struct lister l = {.names = names, .capacity = capacity};
    scan_file((struct scan){.visit = on_name, .ctx = &l}, &text);
    return l.count;
}

struct file_search {
    struct file_context *wanted;
    bool is_name_chosen;
};

static enum err on_command_config(void *ctx, const struct ini_entry *e,
                                  UNUSED struct err_text *text)
{
    const struct file_search *search = ctx;
    struct file_context *c = search->wanted;
    if (!c->exists && strcmp(e->key, "command.config") == 0 &&
        strcmp(e->value, c->command_config) == 0 &&
        (!search->is_name_chosen || strcmp(e->section, c->name) == 0)) {
        snprintf(c->name, sizeof c->name, "%s", e->section);
        c->exists = true;
    }
    return ERR_NONE;
}

enum err context_find_for_file(struct file_context *c, bool is_name_chosen, struct err_text *text)
{
    char names[MAX_CONTEXTS][CONTEXT_NAME_BYTES];
    char path[PATH_BYTES] = "";
    if (!get_ini_path(path)) {
        return ERR_FAIL(
            text, ERR_NOT_FOUND,
            "cannot locate console.ini: set XDG_CONFIG_HOME or HOME to an absolute path");
    }
    int count = context_names(names, MAX_CONTEXTS);
    struct file_search search = {c, is_name_chosen};
    RETURN_IF_ERROR(scan_file((struct scan){.visit = on_command_config, .ctx = &search}, text));
    if (!c->exists && ARRAY_ANY(name, names, count, strcmp(*name, c->name) == 0)) {
        return ERR_FAIL(
            text, ERR_EXISTS,
            "%.300s has a context %s with other settings: choose another with --name, or "
            "remove that section",
            path, c->name);
    }
    if (!c->exists && count == 1 && strcmp(names[0], "default") != 0) {
        memcpy(c->former_default, names[0], sizeof c->former_default);
    }
    return ERR_NONE;
}

enum err context_add_for_file(const struct file_context *c, struct err_text *text)
{
    char given[PATH_BYTES] = "";
    char resolved[PATH_MAX];
    bool is_located = get_ini_path(given);
    ASSERT(is_located && !c->exists);
    const char *path = realpath(given, resolved) != NULL ? resolved : given; /* Keep a link. */
    struct stat status;
    struct file_access access = file_access_own(0600);
    LOCAL_BYTES(contents);
    if (stat(path, &status) == 0) {
        access = (struct file_access){status.st_mode & 0777, status.st_uid, status.st_gid};
        char *data = NULL;
        RETURN_IF_ERROR(file_read_text(path, TEXT_FILE_SETTINGS, &data, text));
        bytes_printf(&contents, "%s", data);
        password_free(data);
    }
    bytes_printf(&contents, "%s[%s]\ncommand.config = %s\n", contents.size > 0 ? "\n" : "", c->name,
                 c->command_config);
    AUTO_FREE char *copy = mem_strdup(path);
    RETURN_IF_ERROR(file_make_directory(dirname(copy), file_access_own(0700), text));
    return file_update(path, (const char *)contents.data, access, &(bool){false}, text);
}
