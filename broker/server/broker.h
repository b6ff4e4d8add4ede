/* node: one broker, wired: rooms, connections, start and stop.
 *
 * Start: check that the metadata is supported -> open and lock the log directories -> determine
 * the cluster id, format empty directories and bind the listeners -> the quorum replays its log
 * and elects a leader -> the broker registers with the active controller -> its partitions open ->
 * it is unfenced -> waiting connections are served -> `ready`. Stop: controlled shutdown -> no new
 * requests -> logs closed, checkpoints, clean shutdown file -> `stopped`.
 *
 * Failure modes: whatever keeps it from starting is one sentence in `stopped` with a non-zero code;
 * nothing on disk has been changed by then except an empty directory that was formatted. */
#ifndef BROKER_SERVER_BROKER_H
#define BROKER_SERVER_BROKER_H

#include <stdint.h>

#include "broker/env/env.h"
#include "broker/config/broker_config.h"

struct broker;

/* Exit codes a systemd unit can rely on. */
enum broker_exit {
    BROKER_EXIT_OK = 0,
    BROKER_EXIT_FAILED = 1, /* the disk or the system failed while running */
    BROKER_EXIT_USAGE = 2,  /* arguments or settings */
    /* port, directory, lock, another cluster's or node's data, unsupported metadata */
    BROKER_EXIT_REFUSED = 3,
};

struct broker_news {
    /* Serving. What the first lines say is read with the functions below. */
    void (*ready)(void *ctx, struct broker *broker);
    /* Nothing runs any more; broker_free is next. `why` is "" after a clean stop. */
    void (*stopped)(void *ctx, struct broker *broker, enum broker_exit code, const char *why);
    void *ctx;
};

/* `settings` must outlive the broker, which changes in them what operators change while it runs.
 * News arrives in later turns. */
struct broker *broker_start(struct env *env, struct broker_settings *settings,
                            const struct broker_news *news);

/* Who votes in the cluster that a directory is formatted for (KIP-853). */
enum broker_format_voters {
    BROKER_FORMAT_AS_SET,     /* as the configuration has it */
    BROKER_FORMAT_STANDALONE, /* this controller alone, others may be added */
    BROKER_FORMAT_INITIAL,    /* those that are listed */
    BROKER_FORMAT_NO_INITIAL  /* the cluster is there already, or will be told by others */
};

struct broker_format_options {
    enum broker_format_voters voters;
    const char *initial_controllers; /* ID@HOST:PORT:DIRECTORY-ID,...; outlives the broker */
};

/* Makes the data directories this node's, as a first start would, and stops; refuses, and changes
 * nothing, where one is some node's already. `ready` never comes. */
struct broker *broker_format(struct env *env, struct broker_settings *settings,
                             const struct broker_format_options *options,
                             const struct broker_news *news);
/* Begins a clean stop: leaderships move to other brokers while it serves on, then it stops. Called
 * again it waits for nobody; harmless when it is stopping. */
void broker_stop(struct broker *broker);
/* Memory only: after `stopped`, or in a simulated crash. */
void broker_free(struct broker *broker);

const char *broker_cluster_id(const struct broker *broker); /* "" until known */
/* The port the named client listener is bound to (0 before). */
uint16_t broker_port(const struct broker *broker);
const char *broker_host(const struct broker *broker);
const char *broker_data_dir(const struct broker *broker);

#endif
