/* Keeps the changes of one change journal in the cluster, through their leases. Sharing never fails
 * a change, except that a change which another operator has claimed must stop. Event-loop thread
 * only. */
#pragma once

#include "console/core/change_journal/change_journal.h"
#include "console/core/change_journal/change_lease.h"

/* Starts with change_sharing_init(). */
struct change_sharing {
    struct list leases;           /* Including those of changes that have ended. */
    struct change_lease *own;     /* Of the new entry that is running, or NULL. */
    struct change_lease *earlier; /* Of the entry that is being continued or undone, or NULL. */
    bool needs_earlier;           /* That is remote, so only its lease keeps others out. */
    bool has_failed_to_close;
    char notice[TEXT_MAX]; /* What the operator has yet to be told. Unsanitized. */
};

void change_sharing_init(struct change_sharing *s);
/* Frees all leases. The loops of their clients must not run again before those are freed. */
void change_sharing_clear(struct change_sharing *s);

/* These prepare s->own and s->earlier, and send nothing. `a` is NULL for a procedure. */
void change_sharing_create(struct change_sharing *s, struct admin_client *client,
                           const json_t *head, const struct action *a);
void change_sharing_claim(struct change_sharing *s, struct admin_client *client,
                          const struct change_entry *entry, struct change_run run);
/* Starts to store the final status of a change that no console runs. `undone_by` may be NULL. The
 * result is valid until the next call. A failure sets s->has_failed_to_close and the notice. */
struct change_lease *change_sharing_close(struct change_sharing *s, struct admin_client *client,
                                          const struct change_entry *entry, struct change_run run,
                                          const char *status, const char *undone_by);
/* Reports such a failure for a change whose final status cannot even be sent. */
void change_sharing_report_unstored_end(struct change_sharing *s, const char *id, const char *why);
/* Starts s->earlier and then s->own. With CHANGE_MUST_STOP, it writes the reason. */
enum change_gate change_sharing_admit(struct change_sharing *s, char why[TEXT_MAX]);
/* Releases s->own and s->earlier, which become NULL. Their last writes follow. */
void change_sharing_release(struct change_sharing *s);

/* Sends what is due, and frees the leases that are done. */
void change_sharing_advance(struct change_sharing *s);
bool change_sharing_is_idle(const struct change_sharing *s);
/* These run the loop of `client`. The first repeats change_sharing_admit() until it need not wait.
 * The second returns when `s` is idle, or after `limit_ms`. */
bool change_sharing_await_admission(struct change_sharing *s, struct admin_client *client,
                                    char why[TEXT_MAX]);
void change_sharing_await_idle(struct change_sharing *s, struct admin_client *client,
                               int64_t limit_ms);
