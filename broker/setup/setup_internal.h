/* The state of one run of `barnabasd setup`. */
#pragma once

#include "broker/config/broker_config.h"
#include "broker/setup/host.h"
#include "broker/setup/setup.h"
#include "broker/setup/systemd_unit.h"

/* In the order of installation: a node that reports the list's number also has the stores, and the
 * settings refer to no missing file. */
enum setup_file_id {
    SETUP_TRUSTSTORE,
    SETUP_PEER_TRUSTSTORE,
    SETUP_KEYSTORE,
    SETUP_PEER_KEYSTORE,
    SETUP_CRL,
    SETUP_CONFIG,
    SETUP_FILES
};

struct setup_file {
    const char *path;     /* where it is installed */
    const char *contents; /* what it will hold, or NULL if the node does not need it */
};

struct setup_dir {
    struct dir_facts facts;
    enum dir_verdict verdict;
    struct err_text why;
};

/* All strings are in `arena`. */
struct setup {
    struct arena arena;
    const struct setup_options *options;
    struct env_fs *fs;
    struct err_text error;

    bool is_service;         /* Otherwise --prefix is given. */
    struct file_access user; /* of the node; its mode is unused */
    struct systemd_unit unit;
    const char *program; /* a path of barnabasd that `user` can run */
    const char *config_dir;
    const char *default_data_dir;
    const char *state_path;
    const char *state; /* the contents of the state file, or NULL if there is none */

    struct setup_file files[SETUP_FILES];
    /* The node directory's broker.ini with this host's paths, and where a copy of it is kept. It
     * lets the next run tell the edits on this host from the changes of that file. */
    struct setup_file generated;
    const char *installed_config; /* NULL if there is none */
    bool replaces_foreign_files;  /* The installed files, if any, are not from the last run. */
    bool has_older_certificate;   /* It expires before the installed one. */
    const char *overridden_keys;  /* ", KEY" for each edit on this host that is replaced */
    const char *initial_voters;   /* NULL unless the node helps to create the cluster */
    const char *initial_admin;
    struct broker_settings *settings;
    const char *host; /* as the node advertises it */

    struct setup_dir *dirs; /* log.dirs, followed by metadata.log.dir if it is another one */
    size_t dir_count;
    const char *store_dir; /* rsm.config.storage.root if the unit must write there, or NULL */
    bool is_running;
    bool is_changed;
    bool needs_reload;
    const char *restart_reason; /* NULL unless a running node must restart to apply a change */
};

/* node_config.c: reads the node's files and settings, and checks its certificates. */
enum broker_exit node_config_load(struct setup *setup);
/* Refuses files that would undo a revocation or a stage of a rotation. */
enum broker_exit node_config_check_age(struct setup *setup);
enum broker_exit node_config_install(struct setup *setup);

/* data_dirs.c: surveys and judges the log directories, and formats the new ones. */
enum broker_exit data_dirs_check(struct setup *setup);
enum broker_exit data_dirs_format(struct setup *setup);
size_t data_dirs_count(const struct setup *setup, enum dir_verdict verdict);

/* Sets the error that setup_run() prints, and evaluates to `code`. */
#define SETUP_FAIL(setup, code, ...) ERR_FAIL(&(setup)->error, code, __VA_ARGS__)

#define SETUP_WARN(format, ...) fprintf(stderr, "barnabasd: warning: " format "\n", __VA_ARGS__)
