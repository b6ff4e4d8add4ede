/* The entry point of barnabasd: parses the arguments, loads the settings and runs the node. */
#include <malloc.h>
#include <signal.h>
#include <unistd.h>

#include "broker/config/memory_plan.h"
#include "broker/config/print_config.h"
#include "broker/configuration.h"
#include "broker/env/audit.h"
#include "broker/log/append/batch_validator.h"
#include "broker/metrics/metric_reference.h"
#include "broker/monitoring.h"
#include "broker/os/block_statistics.h"
#include "broker/os/log_output.h"
#include "broker/os/os.h"
#include "broker/reload.h"
#include "broker/server/self_check.h"
#include "broker/service.h"
#include "broker/start_check.h"
#include "common/base/crash.h"
#include "common/base/hash.h"
#include "common/base/mem_cache.h"
#include "common/base/portable_tree.h"
#include "common/base/runbooks.h"
#include "common/base/version.h"
#include "common/kerberos/kerberos.h"
#include "common/net/tls_host.h"
#include "common/secrets/secrets.h"

struct program {
    struct os *os;
    struct broker *broker;
    const struct options *options;
    struct broker_settings *settings;
    struct logger *logger;
    struct service *service;
    struct start_check *start_check;
};

static int report_error(enum broker_exit code, const char *why)
{
    fprintf(stderr, "barnabasd: %s\n", why);
    return (int)code;
}

static void on_signal(void *ctx, int signum)
{
    struct program *program = ctx;
    if (signum == SIGHUP) {
        service_notify_reloading(program->service);
        const char *problem =
            reload_configuration(program->os, program->options, program->settings, program->logger);
        broker_reload_credentials(program->broker);
        broker_reload_audit_level(program->broker);
        service_notify_reloaded(program->service, problem);
        return;
    }
    broker_stop(program->broker); /* A second signal skips the controlled shutdown. */
    service_notify_stopping(program->service);
}

static void print_banner(const struct broker *broker)
{
    const char *host = broker_host(broker);
    bool v6 = strchr(host, ':') != NULL;
    bool default_address = broker_port(broker) == 9092 && strcmp(host, "127.0.0.1") == 0;
    printf("data     %s\n", broker_data_dir(broker));
    printf("cluster  %s\n", broker_cluster_id(broker));
    printf("address  %s%s%s:%u\n", v6 ? "[" : "", host, v6 ? "]" : "", broker_port(broker));
    if (default_address) {
        printf("try: barnabas\n");
    } else {
        printf("try: barnabas -b %s%s%s:%u\n", v6 ? "[" : "", host, v6 ? "]" : "",
               broker_port(broker));
    }
    fflush(stdout);
}

static struct process_facts inspect_process(void *ctx)
{
    const struct program *program = ctx;
    struct process_facts facts = {.open_files_percent = os_open_files_percent(program->os)};
    facts.tls_listener = os_tls_first_expiry(program->os, &facts.tls_expires_ms);
    facts.loop_cpu_us = os_main_thread_cpu_us(program->os, &facts.loop_core_wait_us);
    facts.tls_refusal = os_tls_first_refusal(program->os);
    if (program->start_check != NULL) {
        start_check_get_facts(program->start_check, &facts);
    }
    return facts;
}

static void on_ready(void *ctx, struct broker *broker)
{
    struct program *program = ctx;
    struct dev_node *dev_node = program->options->dev_node;
    log_output_flush();
    /* The banner is for people. Standard output often shares the log's pipe, which may be full. */
    if (dev_node == NULL && log_output_is_plain() && !stdout_is_blocked()) {
        print_banner(broker);
    }
    if (program->options->ready_message != NULL && !stdout_is_blocked()) {
        puts(program->options->ready_message);
        fflush(stdout);
    }
    service_notify_ready(program->service);
    mem_cache_trim();
    malloc_trim(0); /* Return the memory used for log recovery to the operating system. */
    os_use_huge_pages(program->os);
    broker_record_pauses(broker);
    if (dev_node != NULL) { /* Such a node never restarts. */
        dev_on_node_ready(dev_node, broker);
    } else {
        program->start_check =
            start_check_new(program->os, program->options, program->settings, broker);
    }
    self_check_start(broker, inspect_process, block_statistics_read);
}

static void print_adoption_steps(const struct options *options, const char *cluster_id)
{
    bool is_standalone = options->format_voters == BROKER_FORMAT_STANDALONE;
    printf("formatted for a new cluster with id %s; the partitions are kept as strays.\n",
           cluster_id);
    if (options->scram_count == 0) {
        puts("The users and ACLs are lost. If the nodes were configured by hand and anyone logs in "
             "with SCRAM, first repeat this command with --add-scram for a user in super.users.");
    }
    puts("Format every node in this way, start them all, and run `barnabas topic undelete --strays "
         "'*'`; "
         "see " RUNBOOK_LOST_METADATA ".");
    if (is_standalone) {
        puts("This node is the only voter. Format the others with --no-initial-controllers; "
             "without auto-join, add them later with `barnabas quorum add-voter`.");
    }
}

static void on_stopped(void *ctx, struct broker *broker, enum broker_exit code, const char *why)
{
    struct program *program = ctx;
    if (code != BROKER_EXIT_OK && log_output_is_plain()) {
        log_output_print(why);
    } else if (code != BROKER_EXIT_OK) {
        logger_error(program->logger, "exiting with status %d: %s", (int)code, why);
    } else if (program->options->keep_partitions) {
        print_adoption_steps(program->options, broker_cluster_id(broker));
    } else if (program->options->ignore_formatted) {
        printf("all log directories are formatted for cluster %s\n", broker_cluster_id(broker));
    } else if (program->options->format) {
        printf("formatted for cluster %s: %s\n", broker_cluster_id(broker),
               broker_data_dir(broker));
    }
    service_notify_stopped(program->service, why);
    if (broker_has_abandoned_jobs(broker)) {
        log_output_close();
        _Exit((int)code);
    }
    os_stop(program->os, (int)code);
}

static void discard_audit_lines(struct audit_batch batch)
{
    audit_discard(&batch);
}

static int run(struct os *os, struct logger *logger, struct broker_settings *settings,
               const struct options *options)
{
    struct program program = {.os = os, .logger = logger, .options = options, .settings = settings};
    struct broker_format_options format = {.voters = options->format_voters,
                                           .initial_controllers = options->initial_controllers,
                                           .scram = options->scram,
                                           .scram_count = options->scram_count,
                                           .release = options->release,
                                           .features = options->features,
                                           .feature_count = options->feature_count,
                                           .ignores_formatted = options->ignore_formatted ||
                                                                options->keep_partitions,
                                           .keeps_partitions = options->keep_partitions};
    format.surveys_controllers = options->format && configuration_is_complete(os, options);
    struct broker_callbacks callbacks = {.ready = on_ready, .stopped = on_stopped, .ctx = &program};
    struct monitoring *monitoring = NULL;
    struct err_text text = {""};
    batch_validator_limit_decompression(memory_plan_decompressed_batch_bytes(settings));
    os_set_free_buffer_limit(os, (size_t)memory_plan_value(settings, PLANNED_FREE_BUFFERS));
    static struct audit_output audit;
    audit = *log_output_for_audit((size_t)memory_plan_value(settings, PLANNED_AUDIT_BACKLOG));
    if (options->dev_node != NULL && logger->level < LOGGER_INFO) {
        audit.submit = discard_audit_lines; /* Elsewhere, no logger level may hide them. */
    }
    audit_set_output(&audit);
    enum err error = options->format
                         ? ERR_NONE
                         : monitoring_start(os, settings, &program.broker, &monitoring, &text);
    if (error != ERR_NONE) {
        return report_error(exit_code_for(error), text.text);
    }
    program.broker = options->format ? broker_format(os_env(os), settings, &format, &callbacks)
                                     : broker_start(os_env(os), settings, &callbacks);
    program.service = service_new(
        os, program.broker,
        !options->format && settings_bool(settings->values, "service.await.in.sync.enable"));
    if (options->dev_node == NULL) { /* Temporary data needs no clean shutdown. */
        os_on_signal(os, on_signal, &program);
    } else {
        broker_set_initial_users(program.broker, options->dev_node->scram,
                                 (int)options->dev_node->scram_count);
    }
    os_block_sighup(false);
    int code = os_run(os);
    if (options->dev_node != NULL) {
        initial_topics_cancel(&options->dev_node->topics);
    }
    start_check_free(program.start_check);
    service_free(program.service);
    broker_free(program.broker);
    monitoring_stop(monitoring);
    return code;
}

static int recover_quorum(struct os *os, const struct broker_settings *settings,
                          const struct options *options)
{
    LOCAL_BYTES(report);
    struct err_text text = {""};
    enum err error = quorum_recover(os_fs(os), settings, &options->recovery,
                                    env_wall_ms(os_env(os)), &report, &text);
    fputs(report.size > 0 ? (const char *)report.data : "", stdout);
    fflush(stdout);
    return error == ERR_NONE ? BROKER_EXIT_OK : report_error(BROKER_EXIT_REFUSED, text.text);
}

static void print_line(void *ctx UNUSED, const char *line)
{
    puts(line);
}

static void print_man(const struct broker_settings *settings)
{
    LOCAL_BYTES(page);
    options_man(&page);
    broker_settings_man(settings, &page);
    fwrite(page.data, 1, page.size, stdout);
}

static void print_metrics()
{
    LOCAL_BYTES(page);
    metric_reference_append(&page);
    fwrite(page.data, 1, page.size, stdout);
}

static void print_settings(const struct broker_settings *settings)
{
    printf("settings are valid: node %d, %zu listener%s, data in", settings->node_id,
           settings->listeners.count, settings->listeners.count == 1 ? "" : "s");
    for (size_t i = 0; i < settings->log_dirs.count; i++) {
        printf("%s %s", i == 0 ? "" : ",", settings->log_dirs.items[i]);
    }
    LOCAL_BYTES(plan);
    memory_plan_print(settings, &plan);
    printf("\n%s", (const char *)plan.data);
}

static void print_config(const struct broker_settings *settings)
{
    LOCAL_BYTES(lines);
    broker_settings_print(settings, &lines);
    fwrite(lines.data, 1, lines.size, stdout);
}

static int with_settings(struct os *os, struct logger *logger, const struct options *options)
{
    struct broker_settings *settings =
        options->help ? broker_settings_new() : configuration_load_initial(os, options, logger);
    int code = BROKER_EXIT_OK;
    if (settings == NULL) {
        code = BROKER_EXIT_USAGE;
    } else if (options->help_page == HELP_SETTINGS) {
        broker_settings_help(settings, print_line, NULL);
    } else if (options->help_page == HELP_METRICS) {
        print_metrics();
    } else if (options->help_page == HELP_MAN) {
        print_man(settings);
    } else if (options->print_config) {
        print_config(settings);
    } else if (options->check_config) {
        print_settings(settings);
    } else if (options->recover_quorum) {
        code = recover_quorum(os, settings, options);
    } else {
        code = run(os, logger, settings, options);
    }
    broker_settings_free(settings);
    return code;
}

static enum inspect_status dump_files(struct env_fs *fs, const struct options *options)
{
    enum inspect_status status = INSPECT_INTACT;
    struct dump_log_options dump = options->dump;
    dump.is_terminal = isatty(STDOUT_FILENO);
    AUTO_FREE char *list = mem_strdup(options->dump_files != NULL ? options->dump_files : "");
    for (char *rest = list; options->dump_files != NULL && rest != NULL;) {
        status = inspect_worst(status, inspect_dump_file(fs, strsep(&rest, ","), &dump));
    }
    for (int i = 0; i < options->path_count; i++) {
        status = inspect_worst(status, inspect_dump_file(fs, options->paths[i], &dump));
    }
    return status;
}

static int inspect(struct os *os, const struct options *options)
{
    signal(SIGPIPE, SIG_DFL); /* The output is often piped to head or less. */
    os_block_sighup(false);
    enum inspect_status status =
        options->dump_log
            ? dump_files(os_fs(os), options)
            : inspect_verify_dirs(os_env(os), os_fs(os), options->paths, options->path_count);
    if (fflush(stdout) != 0 || ferror(stdout)) {
        fputs("barnabasd: cannot write all of the output\n", stderr);
        return INSPECT_FAILED;
    }
    return (int)status;
}

static int run_command(struct os *os, struct logger *logger, const struct options *options)
{
    if (options->is_setup && !options->help) {
        struct setup_options setup = options->setup;
        setup.source = options->paths[0];
        os_block_sighup(false);
        return (int)setup_run(os_fs(os), &setup);
    }
    bool inspects = (options->dump_log || options->verify) && !options->help;
    return inspects ? inspect(os, options) : with_settings(os, logger, options);
}

/* Replaces each @FILE argument of --add-scram with the file's contents. */
static enum err read_scram_files(struct options *options, struct err_text *text)
{
    enum { CREDENTIAL_MAX_BYTES = 4096 };
    static char lines[OPTIONS_SCRAM_MAX][CREDENTIAL_MAX_BYTES];
    for (int i = 0; i < options->scram_count; i++) {
        if (options->scram[i][0] != '@') {
            continue;
        }
        enum err error = os_read_line(options->scram[i] + 1, lines[i], sizeof lines[i], text);
        if (error != ERR_NONE) {
            err_wrap(text, "--add-scram");
            return error;
        }
        if (secrets_file_is_exposed(options->scram[i] + 1)) {
            fprintf(stderr, "barnabasd: " SECRETS_EXPOSED_FORMAT "\n", options->scram[i] + 1,
                    "a password");
        }
        options->scram[i] = lines[i];
    }
    return ERR_NONE;
}

/* The process list shows the value in [--OPTION=]KEY=VALUE only for a known setting without a
 * secret. The argument of --add-scram has that form too. */
static size_t public_argument_size(const char *argument)
{
    const char *key = argument + (starts_with(argument, "--") ? strcspn(argument, "=") : 0);
    key += *key == '=';
    const char *equals = key + strcspn(key, "=/");
    if (*equals != '=') {
        return strlen(argument);
    }
    AUTO_FREE char *name = str_from_bytes(key, (size_t)(equals - key));
    struct broker_settings *settings = broker_settings_new();
    const struct setting_def *def =
        settings_table_resolve(settings_table_of(settings->values), name);
    bool is_secret = def == NULL || def->type == SETTING_PASSWORD ||
                     (strstr(equals, "://") != NULL && strpbrk(equals, "@?") != NULL);
    broker_settings_free(settings);
    return is_secret ? (size_t)(equals + 1 - argument) : strlen(argument);
}

static int run_with_os(const struct options *options)
{
    struct err_text text = {""};
    kerberos_apply_java_options();
    /* libuv runs DNS lookups on half of its pool, by default two threads. The names of two stopped
     * nodes would occupy both. */
    (void)setenv("UV_THREADPOOL_SIZE", "16", 0);
    os_block_sighup(true);
    struct logger logger = os_logger(options->verbose ? LOGGER_DEBUG : LOGGER_INFO);
    struct os *os = os_open(&logger, &text);
    if (os == NULL) {
        return report_error(BROKER_EXIT_FAILED, text.text);
    }
    if (options->dev_node != NULL) {
        os_disable_syncs(os);
    }
    uint64_t first_half = env_random(os_env(os));
    hash_set_key(first_half, env_random(os_env(os)));
    int code = run_command(os, &logger, options);
    if (os_is_resolving(os)) { /* A dead name server would delay the exit for many seconds. */
        fflush(stdout);
        log_output_close();
        _Exit(code);
    }
    os_free(os);
    signal(SIGHUP, SIG_IGN); /* The log may take seconds to drain. */
    log_output_close();
    return code;
}

static int run_dev_node(void *ctx, struct dev_node *node)
{
    struct options *options = ctx;
    memcpy(options->sets, node->settings, sizeof options->sets);
    options->set_count = node->setting_count;
    options->dev_node = node;
    return run_with_os(options);
}

static int run_dev(struct options *options)
{
    struct err_text text = {""};
    options->dev.sets = options->sets;
    options->dev.set_count = options->set_count;
    enum broker_exit code = dev_run(&options->dev, run_dev_node, options, &text);
    return text.text[0] != '\0' ? report_error(code, text.text) : (int)code;
}

int main(int argc, char **argv)
{
    struct options options;
    struct err_text text = {""};
    crash_install("barnabasd");
    portable_tree_init(argv[0]);
    tls_host_init();
    if (!secrets_exclude_from_core_dumps()) {
        fprintf(stderr, "barnabasd: cannot keep secrets out of core dumps: %s\n", strerror(errno));
    }
    argv = secrets_hide_arguments(argc, argv, public_argument_size);
    if (options_parse(argc, argv, &options, &text) != ERR_NONE ||
        read_scram_files(&options, &text) != ERR_NONE) {
        return report_error(BROKER_EXIT_USAGE, text.text);
    }
    if (options.version) {
        printf("barnabasd %s\n", version_string());
        return BROKER_EXIT_OK;
    }
    if (options.help && options.help_page == HELP_USAGE) {
        options_help(options.command);
        return BROKER_EXIT_OK;
    }
    return options.is_dev && !options.help ? run_dev(&options) : run_with_os(&options);
}
