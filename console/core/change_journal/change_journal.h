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
 * A request is not sent unless it has been recorded. The caller frees returned entries with
 * change_entry_free(). */
#pragma once

#include "console/core/engine/change_entry.h"

struct change_journal;
struct json_t;

/* Creates the journal handle without accessing any file. */
struct change_journal *change_journal_new(void);
/* Frees `l`, which may be NULL. An action that is still running will appear in the journal as
 * interrupted. */
void change_journal_free(struct change_journal *l);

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
/* Returns ERR_BUSY if another process is running it. */
enum err change_journal_resume_procedure(struct change_journal *l, const struct change_entry *entry,
                                         const char *bootstrap, struct err_text *text);
/* Returns NULL if no procedure has been begun or resumed. */
const char *change_journal_procedure_id(const struct change_journal *l);
/* Appends and syncs `note`, and takes ownership of it. */
enum err change_journal_write_note(struct change_journal *l, struct json_t *note,
                                   struct err_text *text);
/* Writes an audit line for a step that is not an action. `result` is NULL before the step. */
enum err change_journal_audit_step(struct change_journal *l, const char *title, const char *result,
                                   struct err_text *text);
enum err change_journal_end_procedure(struct change_journal *l, const char *status,
                                      struct err_text *text);
/* Replaces `id` with that of the next older step of `procedure` that is of `kind`, is for `broker`,
 * and can still be undone. An empty `id` starts at the newest. Returns false if there is none. */
bool change_journal_previous_step(struct change_journal *l, const char *procedure, const char *kind,
                                  int32_t broker, char id[ACTION_ENTRY_ID_BYTES]);
/* Returns the cluster's newest interrupted procedure, or NULL. */
struct change_entry *change_journal_find_unfinished_procedure(struct change_journal *l,
                                                              const char *cluster_id);

/* Loads the past action `id` from the journal. The id "last" selects the change that was started or
 * resumed last, even if it is unreadable, unless it is known to have changed nothing. On failure,
 * sets `text` and returns ERR_NOT_FOUND, ERR_IO or ERR_CORRUPT. */
enum err change_journal_load(struct change_journal *l, const char *id, struct change_entry **out,
                             struct err_text *text);
/* For resuming and forgetting: resolves "last" to the newest unfinished action, if there is one.
 * Returns `id` or `out`. */
const char *change_journal_resolve_unfinished(struct change_journal *l, const char *id,
                                              char out[ACTION_ENTRY_ID_BYTES]);
/* Returns the cluster's newest interrupted action, or NULL. */
struct change_entry *change_journal_find_unfinished(struct change_journal *l,
                                                    const char *cluster_id);
/* Returns the newest action of this kind for `broker` that can still be undone, or NULL. */
struct change_entry *change_journal_find_in_effect(struct change_journal *l, const char *cluster_id,
                                                   const char *kind, int32_t broker);
/* Marks an interrupted action as abandoned, so that the console stops offering to resume it.
 * Returns ERR_BUSY if the action is still running, and ERR_UNSUPPORTED if it has ended. */
enum err change_journal_forget(struct change_journal *l, const char *id, struct err_text *text);
