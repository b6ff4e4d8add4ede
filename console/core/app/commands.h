/* The functions that the rows of the command table name, grouped by the file that defines them. */
#pragma once

#include "common/base/prelude.h"

struct command_call;
struct model;
struct options;
struct query;
struct record_options;
struct scan_report;
struct scanner;
struct ui;
struct view;
struct view_target;

/* The commands that run one action from the shell. */
/* Runs the command, prints its plan and outcome, and returns its exit status. */
int run_action(const struct options *o);
/* Reports a failure that occurred before there was a plan, and returns `status`. */
int run_action_fail(const struct options *o, int status, const char *message);

/* Implements `cluster check`, `broker check` and `group check`, which report in the exit status. */
enum { CHECK_OK = 0, CHECK_WARNING = 1, CHECK_CRITICAL = 2, CHECK_UNKNOWN = 3 };

/* Prints the health report and returns one of the statuses above. With o->wait_healthy, first waits
 * up to o->timeout_ms for the cluster to become healthy. */
int health_check_run(const struct options *o);
/* These make the command's argument the subject of the check. */
enum err health_check_prepare_cluster(struct options *o, struct err_text *text);
enum err health_check_prepare_broker(struct options *o, struct err_text *text);
enum err health_check_prepare_group(struct options *o, struct err_text *text);

/* The `change` commands that use only the local change journal. Each returns the exit status. */
int change_commands_list(const struct options *o);
int change_commands_describe(const struct options *o);
int change_commands_forget(const struct options *o);
/* Prints the changes that view_read_changes() has read. */
void change_commands_print_json(const struct view *v, FILE *to);

/* `cluster bundle`: writes an archive for a bug report. */
/* Returns the exit status: 0, 3 if parts are missing, or 1 if no archive was written. */
int cluster_bundle_run(const struct options *o);

/* `cluster export`: prints the topics, topic configs, ACLs and quotas as a manifest. */
/* Returns the exit status: 0 for a complete export, 2 for an invalid address, and otherwise 3. */
int cluster_export_run(const struct options *o);

/* `cluster init`: prepares the files of a cluster. Only a rotation connects to it. */
enum err cluster_init_prepare(struct options *o, struct err_text *text);
/* Returns the exit status: 0, 1 if a file could not be read or written, or 2 for a wrong request.
 */
int cluster_init_run(const struct options *o);

/* `broker retire` and `user provision` run several actions. Each returns an exit status of
 * action_runner.h, and continues where it ended if it is repeated. */
enum err broker_retire_prepare(struct options *o, struct err_text *text);
int broker_retire_run(const struct options *o);
int user_provision_run(const struct options *o);

/* `mirror run` and `mirror promote`, which return an exit status of action_runner.h. */
enum err mirror_command_prepare(struct options *o, struct err_text *text);
int mirror_run_run(const struct options *o);
int mirror_promote_run(const struct options *o);

/* Implements `cluster restart`, a rolling restart that `change continue` can continue. */
enum err cluster_restart_prepare(struct options *o, struct err_text *text);
/* These return an exit status of action_runner.h. */
int cluster_restart_run(const struct options *o);
/* `cluster continue-restart` and `cluster end-outage`, for the run of a console that has died. */
enum err cluster_restart_prepare_takeover(struct options *o, struct err_text *text);
int cluster_restart_continue(const struct options *o);
int cluster_restart_end_outage(const struct options *o);
/* Runs `change continue`: continues a rolling restart, and passes any other change to run_action().
 */
int cluster_restart_resume(const struct options *o);
/* If the change `id` is a rolling restart that has left a broker evacuated, prints the commands
 * that restore its leaders. */
void cluster_restart_report_forgotten(const struct options *o, const char *id);

/* Implements `:topic copy`, which shows the shell command that copies the records of the screen. */
void copy_advice_show(struct ui *ui, const struct command_call *call);

/* Generates --help and the manual page from the option, command and key tables. */
/* Prints the help or the manual page to standard output. Returns the exit status. */
int help_run(const struct options *o);
/* Prints help, wrapped at 80 columns, for the command, the noun or the whole program. */
void help_print(const struct options *o, FILE *to);
/* Appends the barnabas(1) manual page in roff format. */
void help_append_manual(struct bytes *to);

/* `cluster describe --id`, `topic list --names` and `broker list --apis`. Each returns the exit
 * status: 0, 1 if the login failed, 2 for invalid arguments, or 3 if a broker did not respond. */
int metadata_listings_cluster_id(const struct options *o);
int metadata_listings_topic_names(const struct options *o);
int metadata_listings_apis(const struct options *o);

/* Implements `barnabas cluster check --migration`. */
/* Prints the findings. Returns the exit status: 2 if there is a blocker, else 3 if something is
 * unchecked, else 1 if there is a warning, else 0. */
int migration_check_run(const struct options *o);

/* Implements `group mute` and `group unmute`, in the shell and in the interactive console. */
/* These return the exit status: 0, 1 if the change could not be saved, or 3 if the cluster did not
 * respond or has no such group. */
int mute_group_run(const struct options *o);
int mute_group_run_unmute(const struct options *o);
/* Carries out and clears the request in ui->mute_group, if there is one. */
void mute_group_run_pending(struct ui *ui);

/* Runs commands that are typed at the `:` prompt with options, which are parsed as in the shell.
 * These functions report errors on the message line. */
/* Opens the preview of the command's action. */
void prompt_options_run_action(struct ui *ui, const struct command_call *call);
/* Opens the records that "topic consume" would print. */
void prompt_options_consume(struct ui *ui, const struct command_call *call);
void prompt_options_events(struct ui *ui, const struct command_call *call);
void prompt_options_what_if(struct ui *ui, const struct command_call *call);

/* Tab completion for bash and zsh. The generated scripts call back into barnabas for candidates, so
 * they always match the installed version. */
/* The first argument with which the scripts call barnabas. */
#define SHELL_COMPLETION_ARGUMENT "__complete"

/* Prints the script for the named shell. Returns the exit status: 0, or 2 for an unknown shell. */
int shell_completion_run(const struct options *o);
/* Prints one candidate per line for the last word of `line`, which holds the command line up to the
 * cursor and is modified. Names come from the cluster that the line selects, if it responds within
 * a second and needs no password prompt. Returns 1 if the shell should complete a file name
 * instead, otherwise 0. */
int shell_completion_print_candidates(char *line);

/* Implements `barnabas subscription list`, for client metrics subscriptions (KIP-714). */
/* Prints each subscription with its settings. Returns the exit status: 0, 1 if the cluster refused
 * a request, 2 for an invalid address, or 3 if the cluster did not respond. */
int subscription_list_run(const struct options *o);

/* Implements `token export`, the only command that shows the password of a delegation token. */
/* Returns the exit status: 0, 1 if the output could not be written, or 3 if the token was not found
 * or the cluster did not respond. */
int token_export_run(const struct options *o);

/* Implements `topic consume` and `topic tail`. Records go to standard output, and the
 * statement of what was and was not read goes to standard error. */
/* Returns the exit status: 0 if the range was read or the limit reached, 1 if records may have been
 * missed, 2 for invalid arguments, or 3 if the topic was not found or the cluster did not respond.
 */
int topic_consume_run(const struct options *o);
/* Returns true if the arguments are several topics or a pattern. */
bool topic_consume_has_several(const struct options *o);
/* Makes topic_consume_run() print what the messages view shows. Never fails. */
enum err topic_tail_prepare(struct options *o, struct err_text *text);
/* Adds --from, --to and the search conditions to `q`. Returns false with a message for a bad one.
 */
bool topic_consume_add_conditions(const struct record_options *r, struct query *q,
                                  struct err_text *error);
/* Initializes `q` from the TOPIC[:PARTITION] argument and --partition. Returns false with a message
 * if they are invalid; `q` must be freed either way. */
bool topic_parse_operand(const struct options *o, struct query *q, struct err_text *error);
/* Prints sanitized text to standard error, unless it is empty. */
void topic_print_notice(const char *text);
/* Lists the offsets that a scan has not read, with the reasons, on standard error. */
void topic_print_gaps(const struct scanner *scanner, const struct scan_report *report);

/* Implements `topic copy`. */
enum err topic_copy_prepare(struct options *o, struct err_text *text);
/* Returns one of the exit codes of action_runner.h. */
int topic_copy_run(const struct options *o);

/* Implements `topic produce`, which sends one record per argument or line of standard input. */
/* Returns one of the exit codes of action_runner.h. */
int topic_produce_run(const struct options *o);

/* Implements `topic describe --schema`, which prints the schemas of one record's key and value. */
/* Returns the exit status: 0, 1 if there is no such record or a schema could not be read, 2 for
 * invalid arguments, or 3 if the topic was not found or the cluster did not respond. */
int topic_schema_run(const struct options *o);

/* Implements `cluster what-if`: prints what the loss of a rack or of some nodes would affect. */
struct json_t;

enum err what_if_prepare(struct options *o, struct err_text *text);
/* Returns CHECK_OK if nothing would be affected, CHECK_CRITICAL if something would, and otherwise
 * CHECK_UNKNOWN. */
int what_if_run(const struct options *o);
/* The part of json_document() for the what-if view. */
struct json_t *what_if_json(const struct model *m, const struct view_target *target);
