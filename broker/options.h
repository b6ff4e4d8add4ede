/* The command line of barnabasd. Each command has a table of options, which drives parsing, its
 * --help and the manual page. */
#pragma once

#include "broker/os/dev/dev.h"
#include "broker/inspect/inspect.h"
#include "broker/server/broker.h"
#include "broker/server/quorum_recovery.h"
#include "broker/setup/setup.h"

enum { OPTIONS_SETS_MAX = 64, OPTIONS_SCRAM_MAX = 64, OPTIONS_FEATURES_MAX = 16 };

struct command_row;

struct options {
    const struct command_row *command; /* For options_help(). */
    bool dump_log;
    struct dump_log_options dump;
    const char *dump_files; /* The argument of --files, or NULL. */
    bool verify;
    char **paths; /* The files of dump-log, or the directories of verify or setup. */
    int path_count;
    bool recover_quorum;
    struct quorum_recovery_options recovery;
    bool is_setup;
    struct setup_options setup; /* Its `source` is paths[0]. */
    bool is_dev;
    struct dev_options dev;
    struct dev_node *dev_node; /* Set only in the process of a node of the dev command. */
    bool format;
    enum broker_format_voters format_voters;
    const char *initial_controllers;    /* Set only for BROKER_FORMAT_INITIAL. */
    const char *cluster_id;             /* The argument of --cluster-id, or NULL. */
    const char *config;                 /* The argument of --config, or NULL. */
    const char *data_dir;               /* The argument of --data-dir, or NULL. */
    const char *ready_message;          /* The argument of --ready-message, or NULL. */
    const char *sets[DEV_SETTINGS_MAX]; /* Only the dev command needs more than OPTIONS_SETS_MAX. */
    int set_count;
    const char *scram[OPTIONS_SCRAM_MAX]; /* The arguments of --add-scram or --check-scram. */
    int scram_count;
    bool checks_scram;
    const char *features[OPTIONS_FEATURES_MAX]; /* The arguments of --feature. */
    int feature_count;
    const char *release; /* The argument of --release-version, or NULL. */
    bool ignore_formatted;
    bool keep_partitions;
    bool check_config;
    bool print_config;
    bool version;
    bool help;
    enum help_page { HELP_USAGE, HELP_SETTINGS, HELP_METRICS, HELP_MAN } help_page;
    bool verbose;
};

/* Parses the command line. Strings in `out` point into argv, whose order may change. On error,
 * returns ERR_INVALID and describes the offending argument in `text`. */
enum err options_parse(int argc, char **argv, struct options *out, struct err_text *text);
void options_help(const struct command_row *command);
/* Appends the barnabasd(8) manual page, except for the list of settings, to `to`. */
void options_man(struct bytes *to);
