/* Undo, and the objects that an action leaves out.
 *
 * An undo compares each object with the change journal. It restores an object that still has the
 * value that the change set, ignores one that has its old value again, and leaves out any other. An
 * action that leaves something out names it in its preview and outcome, and ends as ACTION_PARTIAL.
 */
#pragma once

#include "console/core/engine/action.h"

/* These return true if the caller must plan a row that gives the object of change journal row
 * `original` its old value. `current` is its value now: NULL or MODEL_NONE if it has none. The
 * first compares from_text and to_text, and the second `before` and `after`. If the object has
 * changed again, they call action_leave_out(). */
bool undo_restores_text(struct action_plan *plan, const struct action_row *original,
                        const char *current);
bool undo_restores_number(struct action_plan *plan, const struct action_row *original,
                          int64_t current);

/* Records that the plan should change an object, but cannot. `partition` is -1 unless `name` is a
 * topic. The printf-style reason is a clause, such as "the topic was deleted". Copies both. */
void action_leave_out(struct action_plan *plan, const char *name, int32_t partition,
                      const char *format, ...) __attribute__((format(printf, 4, 5)));
/* Returns why the action cannot be undone, or NULL if it can. */
const char *action_irreversible_reason(const struct action *a);
/* Returns why an entry that is not `reversible` cannot be undone. */
const char *undo_irreversible_reason(const struct change_entry *entry);
/* Returns the number of objects that the plan omits and of partitions that it skips. */
int action_left_out_count(const struct action *a);
/* Returns true if the cluster rejected the whole change. Returns false for changes of leaders and
 * replicas, whose undo is computed from the metadata. */
bool undo_changed_nothing(const struct change_entry *entry);

/* Writes why this machine can neither undo nor continue a change that the cluster stores, as far as
 * that is the reason, and returns `out`. Otherwise returns NULL. */
const char *undo_find_shared_obstacle(const struct change_entry *entry, char out[TEXT_MAX]);

/* The engine calls these after a kind's plan(), and after its done(). */
void undo_review_plan(struct action_plan *plan, const struct action_spec *spec);
void undo_review_outcome(struct action *a);
