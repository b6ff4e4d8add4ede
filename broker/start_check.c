#include "broker/start_check.h"

#include "broker/configuration.h"
#include "broker/os/file_watch.h"
#include "broker/os/os.h"
#include "broker/reload.h"
#include "broker/rpc/node_tokens.h"
#include "broker/server/link_probes.h"
#include "broker/server/self_check.h"
#include "common/net/tls.h"

enum { INTERVAL_MS = 300000, RETRY_MS = 30000 };

struct check_result {
    bool has_dynamic_credentials;
    bool has_dynamic_inter_broker_credentials;
    int64_t credentials_version;      /* The one in use before the files were read. */
    struct broker_settings *settings; /* NULL if they are invalid, or no longer needed. */
    struct channel_stores stores;
    bool has_invalid_settings;
    bool needs_trial; /* The credentials may differ from those in use. */
    struct err_text problem;
};

struct start_check {
    struct os *os;
    const struct options *options;
    struct broker_settings *running;
    struct broker *broker;
    struct file_watch *watch;
    struct check_result latest;
    uint64_t files_digest;   /* That of the latest result, or 0. */
    bool have_files_changed; /* Since the node started. */
    struct env_queue *queue;
    struct env_job job; /* While it runs, it owns the fields below. */
    struct check_result next;
    struct file_set files;
};

/* `listener` is NULL for any listener. */
static bool has_dynamic_credentials(const struct settings *values, const char *listener)
{
    LOCAL_ARENA(arena);
    const char *prefix =
        listener != NULL ? arena_printf(&arena, "listener.name.%s.", listener) : "";
    for (size_t i = 0; i < settings_count(values); i++) {
        struct setting_info info = settings_info(values, i);
        if (info.layers[SETTING_LAYER_BROKER] != NULL &&
            strncasecmp(info.name, prefix, strlen(prefix)) == 0 &&
            (starts_with(info.def->name, "ssl.") || starts_with(info.def->name, "sasl."))) {
            return true;
        }
    }
    return false;
}

static void submit(void *ctx)
{
    struct start_check *check = ctx;
    check->next = (struct check_result){
        .has_dynamic_credentials = has_dynamic_credentials(check->running->values, NULL),
        .has_dynamic_inter_broker_credentials =
            has_dynamic_credentials(check->running->values, check->running->inter_broker_listener),
        .credentials_version = settings_int(check->running->values, "credentials.version")};
    env_job_submit(os_env(check->os), check->queue, &check->job);
}

static void run(struct env_job *job, struct env_fs *fs UNUSED)
{
    struct start_check *check = CONTAINER_OF(job, struct start_check, job);
    struct check_result *next = &check->next;
    next->settings = configuration_check(check->os, check->options, next->has_dynamic_credentials,
                                         &check->files, &next->stores, &next->problem);
    next->has_invalid_settings = next->settings == NULL;
}

static void compare_with_running(struct start_check *check, struct check_result *result)
{
    const struct broker_settings *loaded = result->settings;
    if (check->files_digest != 0 && check->files_digest != check->files.digest) {
        reload_list_restart_settings(check->running, loaded);
        check->have_files_changed = true;
    }
    (void)reload_is_outdated(loaded, result->credentials_version, &result->problem);
    if (loaded->node_id >= 0 && check->running->node_id >= 0 &&
        loaded->node_id != check->running->node_id) {
        err_set(&result->problem, "node.id is now %d, but the log directories belong to node %d",
                loaded->node_id, check->running->node_id);
    }
    /* The digests miss a change between the node's start and its first check. */
    result->needs_trial =
        result->problem.text[0] == '\0' &&
        (check->have_files_changed || reload_changes_credentials(check->running, loaded) ||
         os_tls_first_refusal(check->os) != NULL);
    if (!result->needs_trial && !security_protocol_uses_sasl(loaded->controller_channel.protocol) &&
        !security_protocol_uses_sasl(loaded->inter_broker_channel.protocol)) {
        RELEASE_AND_NULL(broker_settings_free, result->settings);
    }
}

static void free_stores(struct channel_stores *stores)
{
    RELEASE_AND_NULL(net_tls_free, stores->controller);
    RELEASE_AND_NULL(net_tls_free, stores->inter_broker);
}

static void free_result(struct check_result *result)
{
    free_stores(&result->stores);
    node_tokens_free(result->settings);
    broker_settings_free(result->settings);
}

/* Takes ownership of *tls. `name` has a comma, which a listener's name cannot have. */
static struct trial_channel prepare_trial(struct os *os, const struct channel_config *config,
                                          const char *name, struct net_tls **tls)
{
    bool uses_tls = security_protocol_uses_tls(config->protocol);
    if (uses_tls ? *tls == NULL : !security_protocol_uses_sasl(config->protocol)) {
        return (struct trial_channel){0};
    }
    if (uses_tls) {
        os_tls_set_trial_context(os, name, *tls);
        *tls = NULL;
    }
    return (struct trial_channel){config, name};
}

static void replace_trial(struct start_check *check, struct check_result *result)
{
    const struct broker_settings *next = result->settings;
    struct trial_channel controller = {0};
    struct trial_channel inter_broker = {0};
    if (result->needs_trial) {
        controller = prepare_trial(check->os, &next->controller_channel, "trial,controller",
                                   &result->stores.controller);
        /* A broker has its dynamic configs before it connects to other brokers. */
        if ((next->roles & BROKER_ROLE_BROKER) && !result->has_dynamic_inter_broker_credentials) {
            inter_broker = prepare_trial(check->os, &next->inter_broker_channel, "trial,broker",
                                         &result->stores.inter_broker);
        }
    }
    free_stores(&result->stores);
    link_probes_set_trial(check->broker, controller, inter_broker);
}

/* A repeated result must not restart the trial, which would hide a failure for some seconds. */
static bool is_result_repeated(const struct start_check *check)
{
    const struct check_result *latest = &check->latest;
    const struct check_result *next = &check->next;
    return latest->needs_trial && next->needs_trial && check->files_digest == check->files.digest &&
           latest->has_dynamic_credentials == next->has_dynamic_credentials &&
           latest->has_dynamic_inter_broker_credentials ==
               next->has_dynamic_inter_broker_credentials;
}

static void finish(struct env_job *job)
{
    struct start_check *check = CONTAINER_OF(job, struct start_check, job);
    const char *problem = check->next.problem.text;
    if (check->next.settings != NULL) {
        compare_with_running(check, &check->next);
    }
    /* A lack of file descriptors says nothing of the files, and has a condition of its own. */
    if (strstr(problem, strerror(EMFILE)) != NULL || is_result_repeated(check)) {
        free_result(&check->next);
    } else {
        if (problem[0] != '\0' && strcmp(problem, check->latest.problem.text) != 0) {
            env_warn(os_env(check->os), "this node would fail after a restart: %s", problem);
        }
        replace_trial(check, &check->next);
        free_result(&check->latest);
        check->latest = check->next;
        check->files_digest = check->files.digest;
    }
    int64_t max_age_ms = problem[0] != '\0'            ? RETRY_MS
                         : check->files.paths.size > 0 ? INTERVAL_MS
                                                       : 0;
    file_watch_start(check->watch, &check->files, max_age_ms);
}

struct start_check *start_check_new(struct os *os, const struct options *options,
                                    struct broker_settings *running, struct broker *broker)
{
    struct start_check *check = MEM_NEW(
        struct start_check, .os = os, .options = options, .running = running, .broker = broker,
        .queue = env_queue_open(os_env(os), ENV_WORKER_READ), .job = {.run = run, .done = finish});
    check->watch = file_watch_new(os_env(os), submit, check);
    submit(check);
    return check;
}

void start_check_get_facts(const struct start_check *check, struct process_facts *facts)
{
    const struct check_result *latest = &check->latest;
    facts->next_settings = latest->has_dynamic_credentials ? NULL : latest->settings;
    /* An error in the settings may quote a value, which needs more than Describe on the cluster. */
    facts->start_problem = latest->has_invalid_settings
                               ? "its settings are invalid, as its log explains"
                           : latest->problem.text[0] != '\0' ? latest->problem.text
                                                             : NULL;
}

void start_check_free(struct start_check *check)
{
    if (check != NULL) {
        file_watch_free(check->watch);
        env_queue_close(os_env(check->os), check->queue);
        free_result(&check->latest);
        mem_free(check);
    }
}
