/* Happy path: log in -> ask each node which files it uses -> set the administrator's password.
 *
 * Failure modes: if the administrator cannot log in, as after a leak, the recovery login is used. A
 * node that does not respond has not finished, because it could return with any earlier files. */
#include "console/features/provision/cluster_rotation.h"

#include <uv.h>

#include "common/base/guides.h"
#include "common/sasl/scram.h"
#include "common/wire/kafka_error.h"
#include "common/wire/statistics.h"
#include "console/base/advice.h"
#include "console/base/clock.h"
#include "console/client/admin/cluster.h"
#include "console/client/admin/configs.h"
#include "console/client/admin/private_apis.h"
#include "console/client/admin/security.h"
#include "console/client/config/connection_options.h"
#include "console/core/poller/responses/numbers.h"
#include "console/core/snapshot/model.h"
#include "console/features/provision/commands.h"

/* `barnabasd setup` returns before the node has reloaded its files. */
enum { REQUEST_TIMEOUT_MS = 20000, RELOAD_WAIT_MS = 3000, RETRY_MS = 250 };
enum { REPORT_INTERVAL_MS = 30000 };
enum { SOURCE_DYNAMIC_BROKER = 2 };

struct rotation {
    struct cluster_dir *dir;
    const struct cluster_layout *layout; /* whose files the nodes must use */
    int64_t deadline_ms;                 /* of the wait for that */
    int64_t report_ms;                   /* when to print next what the wait is for */
    struct admin admin;
    bool has_logged_in;
    bool has_other_copy; /* A node has files that this directory has not written. */
    const char *problem; /* of the last request, or NULL */
};

#define SET_PROBLEM(r, ...) ((r)->problem = arena_printf(&(r)->dir->arena, __VA_ARGS__))

static bool leaves_stage(const struct rotation *r)
{
    return r->layout == &r->dir->before;
}

/* This and the other functions that ask the cluster return false, with r->problem, on failure. */
static bool check_brokers(struct rotation *r)
{
    auto cluster = admin_describe_cluster(r->admin, (struct admin_cluster_query){});
    const struct cluster_layout *layout = r->layout;
    r->has_logged_in = cluster->result.error == ERR_NONE;
    r->problem = NULL;
    if (!r->has_logged_in) {
        SET_PROBLEM(r, "cannot ask the nodes for their files: %s", cluster->result.message);
    }
    FOR_EACH_ITEM(broker, cluster->nodes) {
        if (leaves_stage(r) &&
            !ARRAY_ANY(node, layout->nodes, layout->node_count, node->id == broker->id)) {
            SET_PROBLEM(r,
                        "broker %d runs, but is not in cluster.json, so it would be locked out: "
                        "retire it first",
                        broker->id);
        }
    }
    return r->problem == NULL;
}

static const char *describe_old_files(const struct rotation *r,
                                      const struct describe_statistics_response_broker *node)
{
    bool needs_restart =
        ARRAY_ANY(name, node->restart_settings.items, MAX(node->restart_settings.count, 0),
                  wire_str_is(*name, "credentials.version"));
    return r->layout->is_on_kubernetes ? "does not use its current files: apply the Secret, "
                                         "upgrade the Helm release, and wait for the rollout"
           : needs_restart ? "has not applied its new settings: send it SIGHUP, or run `barnabas "
                             "cluster restart` if `barnabasd setup` said that it needs a restart"
                           : "does not use its current files: run `barnabasd setup` with "
                             "them, or reload it and read its log";
}

static bool check_files(struct rotation *r, int32_t node)
{
    LOCAL_ARENA(arena);
    struct admin admin = admin_at(r->admin, cluster_node(node));
    admin.arena = &arena;
    const struct admin_result *result = admin_describe_statistics(admin, STATISTICS_BROKER);
    const struct describe_statistics_response *response = result->response;
    r->problem = NULL;
    if (response->broker == NULL) {
        SET_PROBLEM(
            r,
            "does not report its files (%s): set it up and start it, or replace or remove its host",
            result->error != ERR_NONE ? result->message : kafka_error_name(result->code));
        return false;
    }
    struct wire_bytes numbers = response->broker->numbers;
    struct credentials_summary wanted = cluster_layout_summarize(r->layout, &arena);
    struct credentials_summary used = numbers_read_credentials(numbers, &arena);
    double crl_number = numbers_find(numbers, NUMBERS_CRL_NUMBER);
    if (credentials_summary_conflicts(&wanted, &used) ||
        crl_number > r->layout->credentials.crl_number) {
        r->has_other_copy = true;
        r->problem = "uses files from another copy of the cluster's directory";
    } else if (crl_number != r->layout->credentials.crl_number ||
               numbers_find(numbers, NUMBERS_CREDENTIALS_VERSION) != wanted.version) {
        r->problem = describe_old_files(r, response->broker);
    }
    return r->problem == NULL;
}

/* Pauses before another attempt, or returns false if there is to be none. */
static bool keep_waiting(struct rotation *r, const char *subject)
{
    if (r->has_other_copy || clock_ms() >= r->deadline_ms) {
        return false;
    }
    if (!leaves_stage(r) && clock_ms() >= r->report_ms) {
        PRINT_ERROR("waiting: %s%s", subject, TEXT_SAFE(r->problem));
        r->report_ms = clock_ms() + REPORT_INTERVAL_MS;
    }
    uv_sleep(RETRY_MS);
    return true;
}

static bool check_nodes(struct rotation *r)
{
    const struct cluster_layout *layout = r->layout;
    int late_count = 0;
    r->deadline_ms = MAX(r->deadline_ms, clock_ms() + RELOAD_WAIT_MS);
    FOR_EACH(node, layout->nodes, layout->node_count) {
        const char *subject = arena_printf(&r->dir->arena, "%s (node %d) ", node->host, node->id);
        while (!check_files(r, node->id) && keep_waiting(r, subject)) {
        }
        if (r->problem != NULL) {
            PRINT_ERROR("%s%s", subject, TEXT_SAFE(r->problem));
            late_count++;
        }
    }
    if (r->has_other_copy) {
        r->problem = "the nodes follow another copy of the cluster's directory: continue with that "
                     "one; see " GUIDE_TWO_COPIES;
    } else if (layout->credentials.stage == ROTATION_NONE) {
        SET_PROBLEM(r, "%d of %zu nodes %s not loaded the current files", late_count,
                    layout->node_count, late_count == 1 ? "has" : "have");
    } else {
        SET_PROBLEM(r, "%d of %zu nodes %s not finished stage %d of the rotation", late_count,
                    layout->node_count, late_count == 1 ? "has" : "have",
                    (int)layout->credentials.stage);
    }
    return late_count == 0;
}

static bool set_password(struct rotation *r, enum sasl_mechanism mechanism)
{
    /* The prefix ends the sessions of any other password. The salt is the same in every stage, so
     * that setting the new password again leaves the credential, and its sessions, as they are. */
    const char *salt_text =
        arena_printf(&r->dir->arena, SCRAM_ROTATION_SALT_PREFIX "%s", r->dir->before.cluster_id);
    struct slice salt = {.data = (const uint8_t *)salt_text, .size = strlen(salt_text)};
    uint8_t salted[SCRAM_KEY_BYTES];
    scram_salt_password(mechanism, r->dir->after.credentials.passwords[PASSWORD_ADMIN].current,
                        salt, SCRAM_MIN_ITERATIONS, salted);
    const struct admin_result *result = admin_alter_credential(
        r->admin, (struct admin_credential){LAYOUT_ADMIN_USER, mechanism, SCRAM_MIN_ITERATIONS,
                                            salt, salted});
    enum kafka_error code = admin_entry_at(result, 0).code;
    if (code != KAFKA_NONE) {
        SET_PROBLEM(r, "cannot set the password of " LAYOUT_ADMIN_USER " (%s): repeat the command",
                    result->error != ERR_NONE ? result->message : kafka_error_name(code));
    }
    return code == KAFKA_NONE;
}

static bool is_super_user(const char *name)
{
    return str_equal(name, LAYOUT_ADMIN_USER) || str_equal(name, LAYOUT_NODE_USER);
}

static bool warn_of_tokens(struct rotation *r)
{
    const struct admin_tokens *tokens = admin_describe_tokens(r->admin, false);
    if (tokens->result.error != ERR_NONE) {
        SET_PROBLEM(r, "cannot list the delegation tokens (%s): repeat the command",
                    tokens->result.message);
    } else if (ARRAY_ANY(token, tokens->items, tokens->count,
                         is_super_user(token->owner) || is_super_user(token->requester))) {
        bytes_printf(&r->dir->warnings, "a super user owns or has created delegation tokens, which "
                                        "a rotation does not end: review `barnabas token list`\n");
    }
    return tokens->result.error == ERR_NONE;
}

static bool warn_of_jaas_settings(struct rotation *r, int32_t broker)
{
    auto described = admin_describe_broker(admin_at(r->admin, cluster_node(broker)), broker, NULL);
    if (admin_failed(&described->result)) {
        r->problem = "cannot read the settings of a broker: run `barnabas cluster check`, and "
                     "repeat the command";
        return false;
    }
    FOR_EACH_ITEM(config, described->items->configs) {
        if (config->source == SOURCE_DYNAMIC_BROKER &&
            ends_with(config->name, "sasl.jaas.config")) {
            bytes_printf(&r->dir->warnings,
                         "broker %d has the dynamic setting %s, whose passwords a rotation does "
                         "not replace: delete it unless it is yours\n",
                         (int)broker, TEXT_SAFE(config->name));
        }
    }
    return true;
}

/* The holder of an old credential can have stored a super user's login that `user list` omits. */
static bool warn_of_stored_logins(struct rotation *r)
{
    FOR_EACH(node, r->dir->before.nodes, r->dir->before.node_count) {
        if (node->is_broker && !warn_of_jaas_settings(r, node->id)) {
            return false;
        }
    }
    return warn_of_tokens(r);
}

static bool leave_stage(struct rotation *r)
{
    const struct credentials *before = &r->dir->before.credentials;
    const struct credentials *after = &r->dir->after.credentials;
    if (after->stage == ROTATION_NONE && before->kinds != ROTATE_METRICS &&
        !warn_of_stored_logins(r)) {
        return false;
    }
    /* The later stages set both credentials, which the holder of an old one may have changed. */
    return !(before->kinds & ROTATE_ADMIN) ||
           (set_password(r, after->admin_mechanism) &&
            (after->stage == ROTATION_USE_NEW ||
             set_password(r, credentials_other_mechanism(after))));
}

static bool visit_nodes(struct rotation *r)
{
    return check_brokers(r) && check_nodes(r) && (!leaves_stage(r) || leave_stage(r));
}

/* Connects with a client file of the directory, through the context's proxy and address map. */
static enum err visit_nodes_as(struct rotation *r, const struct file_context *named,
                               const char *file, struct err_text *text)
{
    struct arena *arena = &r->dir->arena;
    bool is_admin = strcmp(file, CLUSTER_DIR_ADMIN_FILE) == 0;
    struct target target = {
        .context = named->exists ? named->name : NULL,
        .bootstrap = named->exists
                         ? NULL
                         : cluster_layout_addresses(
                               r->layout, is_admin ? LAYOUT_CLIENTS : LAYOUT_BROKERS, arena),
        .set = {{"command-config", "command.config",
                 arena_printf(arena, "%s/%s", r->dir->path, file)}},
        .set_count = 1};
    struct context context;
    enum err e = context_apply(&target, &context, text);
    e = e == ERR_NONE ? connection_options_new(context.settings, &target.connection, text) : e;
    if (e == ERR_NONE) {
        r->admin = admin_open(&target, REQUEST_TIMEOUT_MS);
        if (r->admin.invalid_address != NULL) {
            e = ERR_FAIL(text, ERR_INVALID, "%s", r->admin.invalid_address);
        } else if (!visit_nodes(r)) {
            e = ERR_FAIL(text, r->has_other_copy ? ERR_STALE : ERR_BUSY, "%s", r->problem);
        }
        admin_close(&r->admin);
    }
    connection_options_free(target.connection);
    context_free(&context);
    return e;
}

static enum err log_in_and_visit_nodes(struct rotation *r, const struct file_context *context,
                                       struct err_text *text)
{
    /* After a recovery, the cluster does not have the password of the administrator's file yet. */
    const struct credentials *c = &r->layout->credentials;
    if (!credentials_are_recovered(c) || c->stage != ROTATION_ACCEPT_BOTH) {
        enum err e = visit_nodes_as(r, context, CLUSTER_DIR_ADMIN_FILE, text);
        if (r->has_logged_in) {
            return e;
        }
        if (leaves_stage(r)) {
            PRINT_ERROR("warning: %s; trying " CLUSTER_DIR_RECOVERY_FILE, TEXT_SAFE(text->text));
        }
    }
    return visit_nodes_as(r, context, CLUSTER_DIR_RECOVERY_FILE, text);
}

bool cluster_rotation_awaits_clients(const struct cluster_layout *layout)
{
    return layout->has_own_ca && (layout->credentials.kinds & ROTATE_CA) &&
           layout->credentials.stage == ROTATION_ACCEPT_BOTH;
}

enum err cluster_rotation_admit(struct cluster_dir *dir, const struct file_context *context,
                                bool are_clients_ready, struct err_text *text)
{
    enum rotation_stage stage = dir->before.credentials.stage;
    if (stage == ROTATION_NONE || stage == dir->after.credentials.stage) {
        return ERR_NONE;
    }
    if (cluster_rotation_awaits_clients(&dir->before) && !are_clients_ready) {
        return ERR_FAIL(
            text, ERR_INVALID,
            "from stage 2, a client cannot connect unless it trusts both CAs of "
            "%.200s/ca.pem: set up every host, update the clients, and add --confirm clients",
            dir->path);
    }
    struct rotation r = {.dir = dir, .layout = &dir->before};
    return log_in_and_visit_nodes(&r, context, text);
}

enum err cluster_rotation_await(struct cluster_dir *dir, const struct file_context *context,
                                int64_t timeout_ms, struct err_text *text)
{
    struct rotation r = {.dir = dir,
                         .layout = &dir->after,
                         .deadline_ms = clock_ms() + timeout_ms,
                         .report_ms = clock_ms() + RELOAD_WAIT_MS};
    enum err e = ERR_NONE;
    do {
        e = log_in_and_visit_nodes(&r, context, text);
    } while (e == ERR_BUSY && !r.has_logged_in && r.problem != NULL && keep_waiting(&r, ""));
    return e;
}

const char *cluster_rotation_describe(enum rotation_stage stage)
{
    static const char *const effects[] = {[ROTATION_ACCEPT_BOTH] =
                                              "accept both the old and the new credentials",
                                          [ROTATION_USE_NEW] = "use the new credentials",
                                          [ROTATION_DROP_OLD] = "refuse the old credentials"};
    ASSERT(stage != ROTATION_NONE);
    return effects[stage];
}

static void print_completion(const struct options *o, const struct cluster_layout *before)
{
    const struct init_options *given = o->own;
    int kinds = before->credentials.kinds;
    puts("\nThe rotation is complete: no node accepts the old credentials. The same command would "
         "now start another one.\n  # Back up the directory, and delete its other copies.");
    if (given->command != NULL && (kinds & ROTATE_METRICS)) {
        puts("  # Give Prometheus its new " CLUSTER_DIR_SCRAPE_FILE
             "; its scrapes fail until then.");
    }
    if (given->command != NULL && (kinds & ROTATE_ADMIN)) {
        puts("  # Replace any copies of the administrator's files.");
    }
    if (given->command != NULL && before->has_own_ca && (kinds & ROTATE_CA)) {
        puts("  # Give the clients ca.pem again, so that they stop trusting the old CA.");
    }
}

void cluster_rotation_print(const struct options *o, const struct cluster_dir *dir)
{
    const struct credentials *c = &dir->after.credentials;
    if (c->stage == ROTATION_NONE) {
        if (dir->before.credentials.stage != ROTATION_NONE) {
            print_completion(o, &dir->before);
        }
        return;
    }
    printf("\n%s, stage %d of 3: %s. When every host is set up:\n",
           dir->before.credentials.stage == ROTATION_NONE ? "New rotation" : "Rotation",
           (int)c->stage, cluster_rotation_describe(c->stage));
    bool needs_restart = !dir->before.credentials.requires_certificates &&
                         (c->stage != ROTATION_USE_NEW || !dir->after.has_own_ca);
    if (needs_restart) {
        puts("  # Restart the nodes with `barnabas cluster restart`.");
    }
    if (dir->after.has_own_ca && (c->kinds & ROTATE_CA) && c->stage != ROTATION_USE_NEW) {
        puts("  # Give ca.pem to every client and to Prometheus. `user provision NAME` updates a "
             "user's files.");
    }
    if (c->stage == ROTATION_USE_NEW && (c->kinds & (ROTATE_ADMIN | ROTATE_METRICS))) {
        puts("  # Replace any copies of the administrator's files and of those for Prometheus.");
    }
    LOCAL_ARENA(arena);
    LOCAL_BYTES(path);
    advice_quote(&path, init_options_of(o)->out_dir);
    printf("  barnabas cluster init --rotate %s%s --out %.*s\n", credentials_name_kinds(c, &arena),
           cluster_rotation_awaits_clients(&dir->after) ? " --confirm clients" : "", (int)path.size,
           (const char *)path.data);
    if (!dir->after.is_on_kubernetes && c->requires_certificates && c->stage != ROTATION_DROP_OLD) {
        puts("With --exec, that command also sets up the hosts, and runs the remaining stages.");
    }
}
