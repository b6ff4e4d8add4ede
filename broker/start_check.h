/* Finds out whether the running node could start again with the files that are now on disk.
 *
 * A worker thread repeats --check-config whenever a file that it has read changes, and every few
 * minutes, because certificates expire and keytabs are not watched. After a change, the link probes
 * also try the credentials on the other nodes. Event-loop thread only. */
#pragma once

struct broker;
struct broker_settings;
struct options;
struct os;
struct process_facts;

/* Starts the first check. Later ones also update running->restart_settings. Borrows its arguments.
 */
struct start_check *start_check_new(struct os *os, const struct options *options,
                                    struct broker_settings *running, struct broker *broker);
/* Sets start_problem and next_settings, which are valid until the event loop continues. */
void start_check_get_facts(const struct start_check *check, struct process_facts *facts);
/* Call this after the event loop has ended. Accepts NULL. */
void start_check_free(struct start_check *check);
