/* The entry point of barnabasd: parses the arguments, loads the settings and runs the node. */
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "broker/server/broker.h"
#include "broker/options.h"
#include "broker/os/os.h"
#include "broker/config/broker_config.h"
#include "common/base/hash.h"

struct program {
    struct os *os;
    struct broker *broker;
    const struct logger *logger;
    bool stopping;
    bool format;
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
        logger_info(program->logger, "SIGHUP: reloading any TLS certificates; the configuration "
                                     "file is read only at startup");
        broker_reload_certificates(program->broker);
        return;
    }
    if (!program->stopping) {
        program->stopping = true;
        os_notify(program->os, "STOPPING=1");
    }
    broker_stop(program->broker); /* A second signal skips the controlled shutdown. */
}

static void on_ready(void *ctx, struct broker *broker)
{
    struct program *program = ctx;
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
    os_notify(program->os, "READY=1\nSTATUS=serving");
    malloc_trim(0); /* Return the memory used for log recovery to the operating system. */
}

static void on_stopped(void *ctx, struct broker *broker, enum broker_exit code, const char *why)
{
    struct program *program = ctx;
    if (code != BROKER_EXIT_OK) {
        report_error(code, why);
    } else if (program->format) {
        printf("formatted for cluster %s: %s\n", broker_cluster_id(broker),
               broker_data_dir(broker));
    }
    os_stop(program->os, (int)code);
}

static void log_ignored_settings(const struct broker_settings *settings,
                                 const struct logger *logger)
{
    struct bytes names = {0};
    size_t count = broker_settings_list_ignored(settings, &names);
    if (count > 0) {
        logger_info(logger,
                    "settings: %zu ignored because they have no effect in Barnabas (see "
                    "--help=settings): %s",
                    count, (const char *)names.data);
    }
    bytes_free(&names);
}

static enum err set_one(struct broker_settings *settings, const char *key, const char *value,
                        struct err_text *text)
{
    char assignment[4096];
    snprintf(assignment, sizeof assignment, "%s=%s", key, value);
    return broker_settings_set(settings, assignment, text);
}

static enum err load(struct broker_settings *settings, struct os *os, const struct options *options,
                     struct err_text *text)
{
    enum { CONFIG_MAX_BYTES = 1 << 20 };
    enum err error = ERR_NONE;
    if (options->config != NULL) {
        struct bytes file = {0};
        error = env_fs_read_file(os_fs(os), options->config, CONFIG_MAX_BYTES, &file, text);
        if (error == ERR_NONE) {
            error = settings_load(settings->values, options->config, (const char *)file.data,
                                  file.size, text);
        }
        bytes_free(&file);
    }
    if (error == ERR_NONE && options->data_dir != NULL) {
        error = set_one(settings, "log.dirs", options->data_dir, text);
    }
    if (error == ERR_NONE && options->cluster_id != NULL) {
        error = set_one(settings, "cluster.id", options->cluster_id, text);
    }
    for (int i = 0; i < options->set_count && error == ERR_NONE; i++) {
        error = broker_settings_set(settings, options->sets[i], text);
    }
    return error == ERR_NONE ? broker_settings_check(settings, text) : error;
}

static int run(struct os *os, const struct logger *logger, struct broker_settings *settings,
               const struct options *options)
{
    struct program program = {.os = os, .logger = logger, .format = options->format};
    struct broker_format_options format = {.voters = options->format_voters,
                                           .initial_controllers = options->initial_controllers,
                                           .scram = options->scram,
                                           .scram_count = options->scram_count};
    struct broker_callbacks callbacks = {.ready = on_ready, .stopped = on_stopped, .ctx = &program};
    program.broker = options->format ? broker_format(os_env(os), settings, &format, &callbacks)
                                     : broker_start(os_env(os), settings, &callbacks);
    os_on_signal(os, on_signal, &program);
    int code = os_run(os);
    broker_free(program.broker);
    return code;
}

static void print_line(void *ctx, const char *line)
{
    (void)ctx;
    puts(line);
}

static void print_man(const struct broker_settings *settings)
{
    struct bytes page = {0};
    options_man(&page);
    broker_settings_man(settings, &page);
    fwrite(page.data, 1, page.size, stdout);
    bytes_free(&page);
}

static void print_settings(const struct broker_settings *settings)
{
    printf("settings are valid: node %d, %zu listener%s, data in", settings->node_id,
           settings->listeners.count, settings->listeners.count == 1 ? "" : "s");
    for (size_t i = 0; i < settings->log_dirs.count; i++) {
        printf("%s %s", i == 0 ? "" : ",", settings->log_dirs.items[i]);
    }
    printf("\n");
}

static int with_settings(struct os *os, const struct logger *logger, const struct options *options)
{
    struct broker_settings *settings = broker_settings_new();
    struct err_text text = {""};
    int code = BROKER_EXIT_OK;
    if (options->help_settings) {
        broker_settings_help(settings, print_line, NULL);
    } else if (options->help_man) {
        print_man(settings);
    } else if (load(settings, os, options, &text) != ERR_NONE ||
               (options->check_config &&
                broker_check_certificates(os_env(os), settings, &text) != ERR_NONE)) {
        code = report_error(BROKER_EXIT_USAGE, text.text);
    } else {
        log_ignored_settings(settings, logger);
        if (options->check_config) {
            print_settings(settings);
        } else {
            code = run(os, logger, settings, options);
        }
    }
    broker_settings_free(settings);
    return code;
}

int main(int argc, char **argv)
{
    struct options options;
    struct err_text text = {""};
    if (options_parse(argc, argv, &options, &text) != ERR_NONE) {
        return report_error(BROKER_EXIT_USAGE, text.text);
    }
    if (options.version) {
        puts("barnabasd " BARNABAS_VERSION);
        return BROKER_EXIT_OK;
    }
    if (options.help && !options.help_settings && !options.help_man) {
        options_help();
        return BROKER_EXIT_OK;
    }
    struct logger logger = os_logger(options.verbose ? LOGGER_DEBUG : LOGGER_INFO);
    struct os *os = os_open(&logger, &text);
    if (os == NULL) {
        return report_error(BROKER_EXIT_FAILED, text.text);
    }
    hash_set_key(env_random(os_env(os)), env_random(os_env(os)));
    int code = with_settings(os, &logger, &options);
    os_free(os);
    return code;
}
