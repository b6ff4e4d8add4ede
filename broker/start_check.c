#include "broker/start_check.h"

#include "broker/configuration.h"
#include "broker/os/file_watch.h"
#include "broker/os/os.h"
#include "broker/reload.h"
#include "broker/server/self_check.h"

enum { INTERVAL_MS = 300000, RETRY_MS = 30000 };

struct check_result {
    bool has_dynamic_credentials;
    int64_t credentials_version;      /* The one in use before the files were read. */
    struct broker_settings *settings; /* NULL if they are invalid, or no longer needed. */
    bool has_invalid_settings;
    struct err_text problem;
};

struct start_check {
    struct os *os;
    const struct options *options;
    struct broker_settings *running;
    struct file_watch *watch;
    struct check_result latest;
    uint64_t files_digest; /* That of the latest result, or 0. */
    struct env_queue *queue;
    struct env_job job; /* While it runs, it owns the fields below. */
    struct check_result next;
    struct file_set files;
};

static bool has_dynamic_credentials(const struct settings *values)
{
    for (size_t i = 0; i < settings_count(values); i++) {
        struct setting_info info = settings_info(values, i);
        if (info.layers[SETTING_LAYER_BROKER] != NULL &&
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
        .has_dynamic_credentials = has_dynamic_credentials(check->running->values),
        .credentials_version = settings_int(check->running->values, "credentials.version")};
    env_job_submit(os_env(check->os), check->queue, &check->job);
}

static void run(struct env_job *job, struct env_fs *fs UNUSED)
{
    struct start_check *check = CONTAINER_OF(job, struct start_check, job);
    struct check_result *next = &check->next;
    next->settings = configuration_check(check->os, check->options, next->has_dynamic_credentials,
                                         &check->files, &next->problem);
    next->has_invalid_settings = next->settings == NULL;
}

static void compare_with_running(struct start_check *check, struct check_result *result)
{
    const struct broker_settings *loaded = result->settings;
    if (check->files_digest != 0 && check->files_digest != check->files.digest) {
        reload_list_restart_settings(check->running, loaded);
    }
    (void)reload_is_outdated(loaded, result->credentials_version, &result->problem);
    if (loaded->node_id >= 0 && check->running->node_id >= 0 &&
        loaded->node_id != check->running->node_id) {
        err_set(&result->problem, "node.id is now %d, but the log directories belong to node %d",
                loaded->node_id, check->running->node_id);
    }
    if (result->has_dynamic_credentials ||
        (!security_protocol_uses_sasl(loaded->controller_channel.protocol) &&
         !security_protocol_uses_sasl(loaded->inter_broker_channel.protocol))) {
        RELEASE_AND_NULL(broker_settings_free, result->settings);
    }
}

static void finish(struct env_job *job)
{
    struct start_check *check = CONTAINER_OF(job, struct start_check, job);
    const char *problem = check->next.problem.text;
    if (check->next.settings != NULL) {
        compare_with_running(check, &check->next);
    }
    /* A lack of file descriptors says nothing of the files, and has a condition of its own. */
    if (strstr(problem, strerror(EMFILE)) != NULL) {
        broker_settings_free(check->next.settings);
    } else {
        if (problem[0] != '\0' && strcmp(problem, check->latest.problem.text) != 0) {
            env_warn(os_env(check->os), "this node would fail after a restart: %s", problem);
        }
        broker_settings_free(check->latest.settings);
        check->latest = check->next;
        check->files_digest = check->files.digest;
    }
    int64_t max_age_ms = problem[0] != '\0'            ? RETRY_MS
                         : check->files.paths.size > 0 ? INTERVAL_MS
                                                       : 0;
    file_watch_start(check->watch, &check->files, max_age_ms);
}

struct start_check *start_check_new(struct os *os, const struct options *options,
                                    struct broker_settings *running)
{
    struct start_check *check = MEM_NEW(
        struct start_check, .os = os, .options = options, .running = running,
        .queue = env_queue_open(os_env(os), ENV_WORKER_READ), .job = {.run = run, .done = finish});
    check->watch = file_watch_new(os_env(os), submit, check);
    submit(check);
    return check;
}

void start_check_get_facts(const struct start_check *check, struct process_facts *facts)
{
    const struct check_result *latest = &check->latest;
    facts->next_settings = latest->settings;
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
        broker_settings_free(check->latest.settings);
        mem_free(check);
    }
}
