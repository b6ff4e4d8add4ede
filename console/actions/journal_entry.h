/* record: what was written down of one action: what it was to change, from what to what, and how
 * far it came. Made by ledger.c; an action that resumes it or takes it back owns it. */
#ifndef CONSOLE_ACTIONS_JOURNAL_ENTRY_H
#define CONSOLE_ACTIONS_JOURNAL_ENTRY_H

#include "console/actions/action.h"

#define RECORD_CHANGED_NOTHING "nothing was changed" /* an ending */

struct action_record {
    struct arena arena; /* of everything in it */
    char id[ACTION_RECORD_ID_BYTES];
    const char *kind; /* action_name */
    const char *title;
    const char *cluster_id; /* "" when it had none */
    const char *user;
    const char *group;     /* "" unless it is about one */
    const char *topic;     /* likewise */
    const char *ending;    /* "" = it was not ended: cut off, or still under way */
    const char *undone_by; /* the id of the record that took it back, or "" */
    int64_t began_ms;
    int32_t broker; /* that it is about, or MODEL_NO_BROKER */
    bool reversible;
    unsigned phases;
    struct action_row *rows;
    int row_count;
};

struct action_record *record_new(void);
void record_free(struct action_record *r); /* NULL is allowed */
/* A topic whose offsets or settings it changed is another of the same name by now. */
bool record_is_of_other_topic(const struct action_record *r, const struct model *m);

#endif
