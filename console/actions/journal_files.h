/* The files of the ledger: for journal.c and its tests. */
#ifndef CONSOLE_ACTIONS_JOURNAL_FILES_H
#define CONSOLE_ACTIONS_JOURNAL_FILES_H

#include <jansson.h>
#include <stdbool.h>

#include "console/actions/journal_entry.h"

enum { LEDGER_PATH_BYTES = 4096, LEDGER_MAX_PLANS = 1000 };

/* Where it is; "" with text when neither XDG_STATE_HOME nor HOME tells. */
enum err ledger_root(char out[LEDGER_PATH_BYTES], struct err_text *text);
/* Makes root and root/plans. */
enum err ledger_make_folders(const char *root, struct err_text *text);
/* One line, and on the disk. Takes the document over. */
enum err ledger_append(int fd, json_t *line, const char *path, struct err_text *text);
/* Without the last step, for many lines. */
enum err ledger_append_unsynced(int fd, json_t *line, const char *path, struct err_text *text);
/* A name that nobody else has, and the file, locked; LEDGER_MAX_PLANS newest are kept. */
enum err ledger_create(const char *root, char id[ACTION_RECORD_ID_BYTES], int *fd,
                       struct err_text *text);
/* An earlier plan, locked. ERR_BUSY: another holds it. */
enum err ledger_reopen(const char *root, const char *id, int *fd, struct err_text *text);
bool ledger_is_locked(const char *root, const char *id);
/* The ids of all plans, the newest first; the caller's, each and all (mem_free). */
int ledger_list(const char *root, char ***ids);
/* A plan's file, read. */
enum err ledger_read(const char *root, const char *id, struct action_record **out,
                     struct err_text *text);

/* "replicas", "leader", "committed": what a request of that phase changes. */
const char *ledger_phase_name(enum action_phase phase);
json_t *ledger_number(int64_t n);
json_t *ledger_brokers(struct action_brokers b);
void ledger_set(json_t *o, const char *name, json_t *value);

#endif
