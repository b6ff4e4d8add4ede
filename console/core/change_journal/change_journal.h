/* The change journal and audit log, which make admin actions resumable, reversible and traceable.
 *
 * The files are in $XDG_STATE_HOME/barnabas (default ~/.local/state/barnabas) and are readable only
 * by their owner:
 * - audit.jsonl has a line before and after each request, with the user, cluster, old and new
 *   values, undo command and result. A summary also goes to syslog.
 * - plans/ID.jsonl has a header, one line per planned change and a `planned` marker, all synced
 *   before the first request. One line per event follows, and `end` comes last. The file is locked
 *   while the action runs, so an unlocked file without `end` belongs to an interrupted action.
 *
 * A Barnabas cluster also stores each change and procedure, so that colleagues see it, and can
 * continue or undo it (shared_change.h). Their changes are *remote* entries: the lookups below
 * return them, but they never become files, so that nothing untrusted passes for this user's own.
 *
 * A request is not sent unless it has been recorded. The caller frees returned entries with
 * change_entry_free(). */
#pragma once

#include "console/core/engine/change_entry.h"

struct admin_client;
struct change_journal;
struct cluster_changes;
struct json_t;

/* Creates the journal handle without accessing any file. */
struct change_journal *change_journal_new(void);
/* Frees `l`, which may be NULL. An action that is still running will appear in the journal as
 * interrupted. */
void change_journal_free(struct change_journal *l);

/* These two let the lookups see the cluster's changes. The first is for a shell command, which then
 * waits for the cluster, and it also shares procedures. `target` must outlive `l`. */
void change_journal_connect(struct change_journal *l, const struct target *target,
                            int64_t timeout_ms);
void change_journal_observe(struct change_journal *l, const struct model *m);
/* Returns NULL if `l` is NULL. */
struct cluster_changes *change_journal_cluster(struct change_journal *l);

/* Stores the changes that follow in the cluster, until change_journal_end_sharing(). That runs the
 * client's loop, for at most a few seconds, until their last writes have been answered. */
void change_journal_begin_sharing(struct change_journal *l, struct admin_client *client);
void change_journal_end_sharing(struct change_journal *l);
bool change_journal_is_writing(const struct change_journal *l);
/* Renews the leases of what is running. Call it at least every few seconds. `l` may be NULL. */
void change_journal_keep_alive(struct change_journal *l);
/* Returns, once, what the operator should know about the sharing of a change, or NULL. */
const char *change_journal_take_notice(struct change_journal *l, char out[TEXT_MAX]);

enum change_gate { CHANGE_MAY_SEND, CHANGE_MUST_WAIT, CHANGE_MUST_STOP };
/* Call this after change_journal_write_request(), and again for as long as the request must wait.
 * It must stop, with the reason in `why`, if another operator has claimed the change. */
enum change_gate change_journal_admit(struct change_journal *l, char why[TEXT_MAX]);

/* Records the admin request that action `a` is about to send. The first call for an action also
 * saves its whole plan and sets a->entry_id. On failure, `text` holds the error and the caller must
 * not send the request. */
enum err change_journal_write_request(struct change_journal *l, struct action *a,
                                      struct err_text *text);
/* Records the response to an admin request in the journal. Call this before
 * action_on_response(). */
void change_journal_write_response(struct change_journal *l, const struct action *a,
                                   const struct action_response *response);
/* Records the action's final status in the journal if it has finished or needed no changes. */
void change_journal_write_outcome(struct change_journal *l, const struct action *a);
/* Returns true if the last change that was made through `l`, which may be NULL, can be undone and
 * is no undo itself. It reads no file. */
bool change_journal_has_undo(const struct change_journal *l);
/* Ends the interrupted entries with the cluster and title of `a`, which has reached their goal. */
void change_journal_supersede(struct change_journal *l, const struct action *a);

/* A change that has no plan, and so cannot be undone. No text may contain record contents. */
struct unplanned_change {
    const char *kind;
    const char *title;
    const char *irreversible; /* Why it cannot be undone. */
    const char *cluster_id;
    const char *bootstrap;
    const int32_t *broker; /* The one node of a procedure, or NULL. */
};

/* Journals and audits a direct write, such as producing records, before it starts. Its status is
 * "unknown" until it ends. Returns NULL and sets `text` on failure; the write must not be made. */
struct change_journal *change_journal_begin_direct(const struct unplanned_change *change,
                                                   struct err_text *text);
/* Records the outcome and frees `l`, which may be NULL. An error goes to syslog. */
void change_journal_end_direct(struct change_journal *l, enum action_result result,
                               const char *summary);

/* A procedure, such as a rolling restart, is an entry without planned changes. Its owner keeps its
 * state in notes. Until `l` is freed, each action written through `l` is one of its steps, and is
 * neither listed nor offered for resuming by itself. These functions set `text` on failure. */
enum err change_journal_begin_procedure(struct change_journal *l,
                                        const struct unplanned_change *change,
                                        struct err_text *text);
/* The entry must not be remote. Returns ERR_BUSY if another console runs it or has ended it. */
enum err change_journal_resume_procedure(struct change_journal *l, const struct change_entry *entry,
                                         const char *bootstrap, struct err_text *text);
/* Returns NULL if no procedure has been begun or resumed. */
const char *change_journal_procedure_id(const struct change_journal *l);
/* Appends and syncs `note`, and takes ownership of it. */
enum err change_journal_write_note(struct change_journal *l, struct json_t *note,
                                   struct err_text *text);
/* Shows colleagues how far the procedure is, as in "2 of 4 nodes done". The notes stay on this
 * machine, so they continue it from `nodes_left` alone. Returns ERR_BUSY if one has done so. */
enum err change_journal_share_progress(struct change_journal *l, const char *progress,
                                       struct action_brokers nodes_left, struct err_text *text);
/* Writes an audit line for a step that is not an action. `result` is NULL before the step. */
enum err change_journal_audit_step(struct change_journal *l, const char *title, const char *result,
                                   struct err_text *text);
enum err change_journal_end_procedure(struct change_journal *l, const char *status,
                                      struct err_text *text);
/* Replaces `id` with that of the next older step of `procedure` that is of `kind`, is for `broker`,
 * and can still be undone. An empty `id` starts at the newest. Returns false if there is none. */
bool change_journal_previous_step(struct change_journal *l, const char *procedure, const char *kind,
                                  int32_t broker, char id[ACTION_ENTRY_ID_BYTES]);
/* Returns this machine's newest interrupted procedure of this kind in the cluster, or NULL. */
struct change_entry *change_journal_find_unfinished_procedure(struct change_journal *l,
                                                              const char *cluster_id,
                                                              const char *kind);
/* Gives an interrupted change its final status. If `is_dead`, its console is known to have died,
 * and this waits for its lease to lapse. Returns ERR_BUSY if another console runs it or has ended
 * it. */
enum err change_journal_close(struct change_journal *l, const struct change_entry *entry,
                              const char *status, bool is_dead, struct err_text *text);

/* Loads the past action `id` from the journal. The id "last" selects the change that was started or
 * resumed last, even if it is unreadable, unless it is known to have changed nothing. It must be
 * the user's own: with the same principal and login name, from this machine or from another. On
 * failure, sets `text` and returns ERR_NOT_FOUND, ERR_IO or ERR_CORRUPT. */
enum err change_journal_load(struct change_journal *l, const char *id, struct change_entry **out,
                             struct err_text *text);
/* Returns true if the change can only be a remote one, whose plan the interactive console has yet
 * to pass to cluster_changes_accept_plan(). */
bool change_journal_lacks_plan(struct change_journal *l, const char *id);
/* Resolves "last" as change_journal_load() does. Returns `id` or `out`. */
const char *change_journal_resolve(struct change_journal *l, const char *id,
                                   char out[ACTION_ENTRY_ID_BYTES]);
/* For resuming and forgetting: resolves "last" to the newest unfinished action, if there is one.
 * Returns `id` or `out`. */
const char *change_journal_resolve_unfinished(struct change_journal *l, const char *id,
                                              char out[ACTION_ENTRY_ID_BYTES]);
/* Returns this machine's newest interrupted action in the cluster, or NULL. */
struct change_entry *change_journal_find_unfinished(struct change_journal *l,
                                                    const char *cluster_id);
/* Returns the newest action of this kind for `broker` that can still be undone, or NULL. */
struct change_entry *change_journal_find_in_effect(struct change_journal *l, const char *cluster_id,
                                                   const char *kind, int32_t broker);
/* Marks an interrupted action as abandoned, so that the console stops offering to resume it.
 * Returns ERR_BUSY if the action is still running, and ERR_UNSUPPORTED if it has ended. */
enum err change_journal_forget(struct change_journal *l, const char *id, struct err_text *text);
