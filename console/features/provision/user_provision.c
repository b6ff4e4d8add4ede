/* `user provision`: grant the ACLs -> write the client's files -> set the password -> log in.
 *
 * The files are written before the password is set, so that it is never lost.
 *
 * Failure modes: a repeated command takes the password from the file, and adds what is missing. Two
 * cases need an option: a user without the file, because a new password locks its clients out, and
 * a file without the user, because the user may have been deleted after a leak. */
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/ini_merge.h"
#include "common/base/properties.h"
#include "common/client/client_tls.h"
#include "common/credentials/client_files.h"
#include "common/sasl/jaas.h"
#include "common/secrets/read_file.h"
#include "common/secrets/write_file.h"
#include "console/client/admin/topics.h"
#include "console/client/config/client_config.h"
#include "console/client/config/client_properties.h"
#include "console/client/config/connection_options.h"
#include "console/core/app/action_runner.h"
#include "console/core/app/action_steps.h"
#include "console/core/app/output/poll_once.h"
#include "console/core/snapshot/security.h"
#include "console/features/provision/commands.h"
#include "console/features/provision/random_text.h"
#include "console/features/security/security.h"

enum { NAME_MAX_BYTES = 100, LOGIN_ATTEMPTS = 20, LOGIN_RETRY_MS = 250 };

/* The first line of NAME.properties, so that one cluster does not get another's password. */
#define CLUSTER_LINE "# For the cluster "

enum {
    GRANT_WRITE,
    GRANT_READ,
    GRANT_CREATE,
    GRANT_SOURCE_TOPICS,
    GRANT_SOURCE_GROUPS,
    GRANT_MIRROR_TOPICS,
    GRANT_MIRROR_GROUPS,
    GRANT_ROLE,
    GRANT_COUNT
};

struct provision {
    const struct options *options;
    const struct provision_options *given;
    struct arena arena;
    struct err_text message; /* the result, or why the command ends */
    struct client_login login;
    const char *dir;
    const char *java_path;
    const char *cluster_id;
    const char *file_cluster_id; /* NULL unless the file exists and names its cluster. */
    const char *file_password;   /* NULL unless the file exists. */
    bool has_file;
    bool has_user;
    struct action_step grants[GRANT_COUNT]; /* Unused ones have no action. */
};

static void add_resource(struct provision *p, int grant, const char *type, const char *name)
{
    static const char *const operations[GRANT_COUNT] = {
        [GRANT_WRITE] = "write,describe",
        [GRANT_READ] = "consumer",
        [GRANT_CREATE] = "create,describe",
        [GRANT_SOURCE_TOPICS] = "read,describe,describe-configs",
        [GRANT_SOURCE_GROUPS] = "describe",
        [GRANT_MIRROR_TOPICS] = "read,create,alter,describe,describe-configs,alter-configs",
        [GRANT_MIRROR_GROUPS] = "read,describe"};
    struct action_step *step = &p->grants[grant];
    if (step->action == NULL) {
        *step = (struct action_step){.action = &action_acl_allow,
                                     .words = {p->login.user, operations[grant]},
                                     .title = arena_printf(&p->arena, "Create ACLs for %s: %s",
                                                           p->login.user, operations[grant])};
    }
    int at = FIND_INDEX(i, OPTIONS_MAX_WORDS, step->words[i] == NULL);
    ASSERT(at >= 0 && at < OPTIONS_MAX_WORDS - 1); /* The command's own words are more. */
    step->words[at] = name != NULL ? arena_printf(&p->arena, "%s:%s", type, name) : type;
    step->title = arena_printf(&p->arena, "%s %s", step->title, step->words[at]);
}

/* Returns false unless the word names a role, and is the first that does. */
static bool take_role(struct provision *p, const char *word)
{
    struct action_step *step = &p->grants[GRANT_ROLE];
    if (step->action != NULL ||
        !(str_equal(word, "role=viewer") || str_equal(word, "role=operator"))) {
        return false;
    }
    *step = (struct action_step){.action = &action_acl_allow, .words = {p->login.user, word}};
    return true;
}

static bool has_argument(const struct options *o, const char *prefix)
{
    return ARRAY_ANY(word, o->words + 1, o->word_count - 1, starts_with(*word, prefix));
}

static enum err parse_arguments(struct provision *p)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-@";
    static const struct {
        const char *prefix;
        int grant;
        const char *type;
    } kinds[] = {{"write=", GRANT_WRITE, "topic"},
                 {"transactional-id=", GRANT_WRITE, "transactional-id"},
                 {"create=", GRANT_CREATE, "topic"},
                 {"read=", GRANT_READ, "topic"},
                 {"group=", GRANT_READ, "group"},
                 {"mirror-from=", GRANT_SOURCE_TOPICS, "topic"},
                 {"mirror-to=", GRANT_MIRROR_TOPICS, "topic"}};
    const struct options *o = p->options;
    const char *name = p->login.user = o->words[0];
    if (!isalnum((unsigned char)name[0]) || name[strspn(name, allowed)] != '\0' ||
        strlen(name) > NAME_MAX_BYTES) {
        return ERR_FAIL(&p->message, ERR_INVALID,
                        "\"%.100s\" cannot name both a user and its files: "
                        "use letters, digits and ._-@",
                        name);
    }
    if (strcmp(name, LAYOUT_NODE_USER) == 0 || o->word_count > OPTIONS_MAX_WORDS - 4) {
        return ERR_FAIL(&p->message, ERR_INVALID, "%s",
                        strcmp(name, LAYOUT_NODE_USER) == 0
                            ? LAYOUT_NODE_USER " is the nodes' own user: choose another name"
                            : "too many arguments: repeat the command for the others");
    }
    FOR_EACH(word, o->words + 1, o->word_count - 1) {
        if (take_role(p, *word)) {
            continue;
        }
        int at = FIND_INDEX(i, ARRAY_LENGTH(kinds), starts_with(*word, kinds[i].prefix));
        if (at < 0 || (*word)[strlen(kinds[at].prefix)] == '\0' || strchr(*word, ',') != NULL) {
            return ERR_FAIL(
                &p->message, ERR_INVALID,
                "%.200s: expected write=TOPIC, read=TOPIC, create=TOPIC, "
                "group=GROUP, transactional-id=ID, mirror-from=TOPIC or "
                "mirror-to=TOPIC, once for each name, or one of role=viewer and role=operator",
                *word);
        }
        add_resource(p, kinds[at].grant, kinds[at].type, *word + strlen(kinds[at].prefix));
    }
    if ((has_argument(o, "group=") && !has_argument(o, "read=")) ||
        (has_argument(o, "transactional-id=") && !has_argument(o, "write="))) {
        return ERR_FAIL(&p->message, ERR_INVALID,
                        "group= also needs read=TOPIC, and transactional-id= needs write=TOPIC");
    }
    if (has_argument(o, "read=") && !has_argument(o, "group=")) {
        add_resource(p, GRANT_READ, "group", name);
    }
    if (has_argument(o, "mirror-from=")) {
        add_resource(p, GRANT_SOURCE_GROUPS, "group", "*");
        /* The ACLs tell the mirror which topics a group's offsets must wait for. */
        add_resource(p, GRANT_SOURCE_GROUPS, "cluster", NULL);
    }
    if (has_argument(o, "mirror-to=")) {
        add_resource(p, GRANT_MIRROR_GROUPS, "group", "*");
    }
    return ERR_NONE;
}

/* The application connects as the console does, except for its login. */
static enum err read_connection(struct provision *p)
{
    const struct target *target = &p->options->target;
    const struct settings *settings = target->settings;
    if (!client_config_uses(settings, "SASL")) {
        return ERR_FAIL(
            &p->message, ERR_INVALID,
            "the console does not log in with SASL, so it does not know where an "
            "application can: connect to the SASL listener, or use `barnabas user create`");
    }
    if (p->given->wants_new_password && strcmp(p->login.user, LAYOUT_ADMIN_USER) == 0) {
        return ERR_FAIL(
            &p->message, ERR_INVALID,
            "%s is an administrator, and --new-password would leave its other files outdated: see "
            "`barnabas cluster init --rotate admin`, or use `barnabas user alter`",
            p->login.user);
    }
    bool uses_256 = str_equal(settings_string(settings, "sasl.mechanism"), "SCRAM-SHA-256");
    p->login.mechanism = uses_256 ? SASL_SCRAM_SHA_256 : SASL_SCRAM_SHA_512;
    p->login.bootstrap = target->bootstrap;
    p->login.protocol = settings_string(settings, "security.protocol");
    if (!client_config_uses(settings, "SSL") ||
        (tls_config_find_setting(settings, "ssl.truststore.location") == NULL &&
         tls_config_find_setting(settings, "ssl.truststore.certificates") == NULL)) {
        return ERR_NONE;
    }
    struct net_tls *tls = NULL;
    LOCAL_BYTES(trusted);
    LOCAL_BYTES(identity);
    RETURN_IF_ERROR(client_tls_open(tls_config_find_setting, settings, &tls, &p->message));
    net_tls_export_pem(tls, &trusted, &identity);
    net_tls_free(tls);
    p->login.ca_pem =
        arena_printf(&p->arena, "%.*s", (int)trusted.size, (const char *)trusted.data);
    p->login.ca_path = arena_printf(&p->arena, "%s/%s-ca.pem", p->dir, p->login.user);
    return ERR_NONE;
}

static enum err take_password(void *ctx, UNUSED int line, const char *key, const char *value,
                              struct err_text *text)
{
    struct provision *p = ctx;
    struct jaas jaas;
    if (strcmp(key, "sasl.jaas.config") == 0) {
        RETURN_IF_ERROR(jaas_read(value, &jaas, text));
        if (str_equal(jaas_option(&jaas, "username"), p->login.user)) {
            p->file_password = arena_strdup_or_null(&p->arena, jaas_option(&jaas, "password"));
        }
        jaas_free(&jaas);
    }
    return ERR_NONE;
}

/* Existing files keep their settings, so one that a stranger has put in /tmp could send the
 * password to another server. In other directories, the files may belong to the application's
 * account. */
static enum err check_owners(struct provision *p)
{
    static const char *const suffixes[] = {".properties", ".kcat", "-ca.pem"};
    struct stat status;
    if (stat(p->dir, &status) == 0 && !(status.st_mode & S_IWOTH)) {
        return ERR_NONE;
    }
    FOR_EACH(suffix, suffixes, ARRAY_LENGTH(suffixes)) {
        const char *path = arena_printf(&p->arena, "%s/%s%s", p->dir, p->login.user, *suffix);
        if (lstat(path, &status) == 0 && status.st_uid != geteuid()) {
            return ERR_FAIL(&p->message, ERR_INVALID,
                            "%.300s belongs to another user (uid %u), and anyone can write to its "
                            "directory: give --out a directory of your own",
                            path, status.st_uid);
        }
    }
    return ERR_NONE;
}

static enum err locate_files(struct provision *p)
{
    char resolved[PATH_MAX];
    const char *dir = text_or(p->given->out_dir, ".");
    if (realpath(dir, resolved) == NULL) {
        return ERR_FAIL(&p->message, ERR_INVALID, "--out %.300s: %s; create the directory first",
                        dir, strerror(errno));
    }
    p->dir = arena_strdup(&p->arena, resolved);
    RETURN_IF_ERROR(check_owners(p));
    p->java_path = arena_printf(&p->arena, "%s/%s.properties", p->dir, p->login.user);
    char *data = NULL;
    enum err e = file_read_text(p->java_path, TEXT_FILE_SETTINGS, &data, &p->message);
    if (e == ERR_NOT_FOUND) {
        return ERR_NONE;
    }
    p->has_file = true;
    if (e == ERR_NONE && starts_with(data, CLUSTER_LINE)) {
        const char *id = data + strlen(CLUSTER_LINE);
        p->file_cluster_id = arena_printf(&p->arena, "%.*s", (int)strcspn(id, "\r\n"), id);
    }
    e = e == ERR_NONE
            ? properties_read(p->java_path, data, strlen(data), take_password, p, &p->message)
            : e;
    password_free(data);
    if (e == ERR_NONE && (p->file_password == NULL || strpbrk(p->file_password, "\r\n") != NULL ||
                          strlen(p->file_password) >= ACTION_PASSWORD_BYTES)) {
        e = ERR_FAIL(&p->message, ERR_EXISTS,
                     "%s exists, but has no password of %s: move it away, or "
                     "use --out",
                     p->java_path, p->login.user);
    }
    return e;
}

static enum err choose_password(struct provision *p)
{
    if (p->given->reuses_password && (p->given->wants_new_password || !p->has_file)) {
        return ERR_FAIL(&p->message, ERR_INVALID,
                        "--reuse-password needs the file %.300s, and excludes --new-password",
                        p->java_path);
    }
    p->login.password = p->has_file && !p->given->wants_new_password
                            ? p->file_password
                            : random_text_password(&p->arena);
    return ERR_NONE;
}

static bool sets_password(const struct provision *p)
{
    return !p->has_user || p->given->wants_new_password;
}

static int read_cluster(struct provision *p)
{
    const struct options *o = p->options;
    const struct model *m = NULL;
    char why[ONCE_ERROR_BYTES] = "";
    struct poll_scope scope = {.parts = 1u << MODEL_CLUSTER | 1u << MODEL_USERS};
    if (poll_snapshot_once(o, &scope, NULL, &m, why) != 0 || m == NULL) {
        return ERR_FAIL(&p->message, RUN_ACTION_UNKNOWN, "nothing was changed: %.450s", why);
    }
    const char *principal = arena_printf(&p->arena, SECURITY_USER_PREFIX "%s", p->login.user);
    p->has_user = security_of_principal(m->security.entries[SECURITY_USER], principal).count > 0;
    p->cluster_id = arena_strdup(&p->arena, text_or(m->cluster_id, ""));
    bool is_foreign_file =
        p->has_file && (p->file_cluster_id != NULL ? strcmp(p->file_cluster_id, p->cluster_id) != 0
                                                   : !p->has_user);
    int status = RUN_ACTION_FAILED;
    if (m->parts[MODEL_USERS].state != MODEL_READ) {
        err_set(
            &p->message, "nothing was changed: %s",
            text_or(security_unavailable(m, SECURITY_USER, TEXT_BUFFER), "cannot list the users"));
    } else if (is_foreign_file) {
        err_set(&p->message,
                "nothing was changed: %.200s was not written for this cluster. Give --out a "
                "directory for each cluster",
                p->java_path);
    } else if (!sets_password(p) && !p->has_file) {
        err_set(&p->message,
                "nothing was changed: the user %s exists, but %.200s does not. Give --out "
                "the directory with that file, use `barnabas acl create`, or add --new-password",
                p->login.user, p->java_path);
    } else if (!p->has_user && p->has_file && !p->given->wants_new_password &&
               !p->given->reuses_password) {
        err_set(&p->message,
                "nothing was changed: the user %s does not exist, but %.200s has a password for "
                "it. Add --new-password, or --reuse-password if that one has not leaked",
                p->login.user, p->java_path);
    } else if (action_steps_are_permitted(o, m->cluster_id, NULL, &p->message)) {
        status = RUN_ACTION_DONE;
    }
    model_unref(m);
    return status;
}

static const char *format_ca(const struct client_login *login, UNUSED struct arena *arena)
{
    return login->ca_pem;
}

/* An existing file is the application's, which may have added its own settings, so only its
 * password changes. */
static enum err write_file(struct provision *p, const char *path, const char *heading,
                           const char *(*format)(const struct client_login *login,
                                                 struct arena *arena))
{
    const char *generated = format(&p->login, &p->arena);
    LOCAL_BYTES(contents);
    if (!p->has_file || access(path, F_OK) != 0) {
        bytes_printf(&contents, "%s%s", heading, generated);
    } else if (p->given->wants_new_password && format != format_ca) {
        struct client_login before = p->login;
        before.password = p->file_password;
        char *current = NULL;
        LOCAL_BYTES(overridden);
        RETURN_IF_ERROR(file_read_text(path, TEXT_FILE_SETTINGS, &current, &p->message));
        ini_merge(current, format(&before, &p->arena), generated, &contents, &overridden);
        password_free(current);
    } else {
        return ERR_NONE;
    }
    RETURN_IF_ERROR(file_update(path, (const char *)contents.data,
                                file_access_own(format == format_ca ? 0644 : 0600), &(bool){false},
                                &p->message));
    fprintf(action_steps_output(p->options), "Wrote %s\n", TEXT_SAFE(path));
    return ERR_NONE;
}

static enum err write_files(struct provision *p)
{
    RETURN_IF_ERROR(write_file(p, p->java_path,
                               arena_printf(&p->arena, CLUSTER_LINE "%s\n", p->cluster_id),
                               client_files_format_java));
    RETURN_IF_ERROR(write_file(p, arena_printf(&p->arena, "%s/%s.kcat", p->dir, p->login.user), "",
                               client_files_format_librdkafka));
    return p->login.ca_path != NULL ? write_file(p, p->login.ca_path, "", format_ca) : ERR_NONE;
}

/* Carries a rotation of the CA into the existing files, unless the application has chosen its own
 * truststore. The recovery login uses PLAIN, and may trust another CA than the clients do. */
static enum err update_ca(struct provision *p)
{
    const char *mechanism = settings_string(p->options->target.settings, "sasl.mechanism");
    if (!p->has_file || p->options->dry_run || p->login.ca_pem == NULL ||
        !starts_with(mechanism, "SCRAM")) {
        return ERR_NONE;
    }
    struct client_login before = p->login;
    before.ca_pem = "";
    char *current = NULL;
    bool is_changed = false;
    LOCAL_BYTES(merged);
    LOCAL_BYTES(overridden);
    RETURN_IF_ERROR(file_read_text(p->java_path, TEXT_FILE_SETTINGS, &current, &p->message));
    ini_merge(current, client_files_format_java(&before, &p->arena),
              client_files_format_java(&p->login, &p->arena), &merged, &overridden);
    bool is_outdated =
        overridden.size > 0 && strstr(current, "\nssl.truststore.certificates=") != NULL;
    password_free(current);
    if (is_outdated) {
        RETURN_IF_ERROR(file_update(p->java_path, (const char *)merged.data, file_access_own(0600),
                                    &is_changed, &p->message));
    }
    RETURN_IF_ERROR(file_update(p->login.ca_path, p->login.ca_pem, file_access_own(0644),
                                &is_changed, &p->message));
    if (is_changed) {
        fprintf(action_steps_output(p->options), "Updated the CAs in the files of %s\n",
                p->login.user);
    }
    return ERR_NONE;
}

/* A Metadata request without topics needs no right, so the broker logs no denial for the user. */
static bool try_login(struct provision *p, const struct target *target)
{
    LOCAL_ADMIN(admin, target, p->options->timeout_ms);
    const struct admin_result *result = &admin_list_brokers(admin)->result;
    if (result->error != ERR_NONE) {
        err_set(&p->message, "%.480s", result->message);
    }
    return result->error == ERR_NONE;
}

/* Connects with the application's file, through the console's proxy and address map. */
static bool can_log_in(struct provision *p)
{
    struct settings *settings = client_config_new();
    LOCAL_BYTES(notice);
    enum err e = settings_set(settings, "command.config", p->java_path, SETTING_FROM_ARGUMENT,
                              "--out", &p->message);
    static const char *const routes[] = {"socks5", "map"};
    FOR_EACH(name, routes, ARRAY_LENGTH(routes)) {
        struct setting_info info;
        if (e == ERR_NONE && settings_info_of(p->options->target.settings, *name, &info) &&
            info.effective_text != NULL) {
            e = settings_set(settings, *name, info.effective_text, SETTING_FROM_ARGUMENT, *name,
                             &p->message);
        }
    }
    e = e == ERR_NONE ? client_properties_load(settings, false, &notice, &p->message) : e;
    struct target target = {.bootstrap = p->login.bootstrap, .settings = settings};
    e = e == ERR_NONE ? connection_options_new(settings, &target.connection, &p->message) : e;
    bool has_logged_in = false;
    /* The brokers learn of a new user a moment after the controller. */
    for (int i = 0; e == ERR_NONE && !has_logged_in && i < (sets_password(p) ? LOGIN_ATTEMPTS : 1);
         i++) {
        usleep(i > 0 ? LOGIN_RETRY_MS * 1000 : 0);
        has_logged_in = try_login(p, &target);
    }
    connection_options_free(target.connection);
    client_config_free(settings);
    return has_logged_in;
}

static int run_steps(struct provision *p)
{
    const struct options *o = p->options;
    FOR_EACH(step, p->grants, GRANT_COUNT) {
        int status = step->action != NULL ? action_steps_run(o, step) : RUN_ACTION_DONE;
        if (status != RUN_ACTION_DONE) {
            return ERR_FAIL(&p->message, status,
                            "the user %s is not ready; correct the cause above, "
                            "and repeat the command",
                            p->login.user);
        }
    }
    if (!o->dry_run && write_files(p) != ERR_NONE) {
        return RUN_ACTION_FAILED;
    }
    struct action_step step = {.action =
                                   p->has_user ? &action_user_set_password : &action_user_create,
                               .words = {p->login.user},
                               .password = p->login.password};
    err_set(&p->message,
            "the password in the files of %s may not be set; correct the cause above, and repeat "
            "the command with --%s-password",
            p->login.user, p->given->reuses_password ? "reuse" : "new");
    return sets_password(p) ? action_steps_run(o, &step) : RUN_ACTION_DONE;
}

static int provision(struct provision *p)
{
    const struct options *o = p->options;
    if (parse_arguments(p) != ERR_NONE || locate_files(p) != ERR_NONE ||
        choose_password(p) != ERR_NONE || read_connection(p) != ERR_NONE) {
        return RUN_ACTION_USAGE;
    }
    int status = read_cluster(p);
    if (status == RUN_ACTION_DONE && update_ca(p) != ERR_NONE) {
        return RUN_ACTION_FAILED;
    }
    if (status == RUN_ACTION_DONE && !sets_password(p) && !can_log_in(p)) {
        err_wrap(&p->message,
                 "the user is unchanged: without --new-password, the login with %s must work",
                 p->java_path);
        return RUN_ACTION_FAILED;
    }
    status = status == RUN_ACTION_DONE ? run_steps(p) : status;
    if (status != RUN_ACTION_DONE) {
        return status;
    }
    if (o->dry_run) {
        err_set(&p->message, "Dry run: nothing was changed.");
        return status;
    }
    if (sets_password(p) && !can_log_in(p)) {
        err_wrap(&p->message, "the user and its ACLs exist, but a login with %s fails",
                 p->java_path);
        return RUN_ACTION_FAILED;
    }
    if (p->given->wants_new_password) {
        fprintf(
            action_steps_output(o),
            "Open connections and delegation tokens outlast the old password. After a leak, see "
            "`barnabas token list`, and run `barnabas user block %s` and then `barnabas user "
            "unblock %s`.\n",
            p->login.user, p->login.user);
    }
    err_set(&p->message, "%s can log in with %s.properties (Java) or %s.kcat (librdkafka).",
            p->login.user, p->login.user, p->login.user);
    return status;
}

int user_provision_run(const struct options *o)
{
    struct provision p = {.options = o, .given = o->own};
    int status = provision(&p);
    arena_free(&p.arena);
    return action_steps_finish(o, status, p.message.text);
}
