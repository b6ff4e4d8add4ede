/* The log directories of a reassignment (KIP-113).
 *
 * AlterReplicaLogDirs precedes the reassignment. A broker that has the replica moves it, and any
 * other remembers the directory, so that a new replica is copied only once. */
#pragma once

#include "console/core/engine/admin_request.h"
#include "console/core/snapshot/storage/dir_contents.h"

/* Returns true, and marks the plan as pending, until poll_scope.all_dir_contents has been read. */
bool replica_dirs_await(struct action_plan *plan, const struct model *m);
/* Finds the row's replica on a broker. The result is zeroed if that is not possible. */
struct replica_location replica_dirs_locate(const struct action_row *row, const struct model *m,
                                            int32_t broker);
/* Plans that the row's replica on `broker` ends up in directory `path`. If `path` is NULL, only
 * records where the replica is. Returns false and sets `text` if the directory cannot be used. */
bool replica_dirs_add(struct action_plan *plan, struct action_row *row, const struct model *m,
                      int32_t broker, const char *path, struct err_text *text);
/* Returns true if the row's replicas are in their planned directories. Replicas that the row
 * creates count only if `with_new` is set. */
bool replica_dirs_reached(const struct action_row *row, const struct model *m, bool with_new);
/* Returns true if a broker is copying one of the row's replicas to its planned directory. */
bool replica_dirs_copying(const struct action_row *row, const struct model *m);
/* Sends the requests of ACTION_PHASE_DIRS: one for each broker and destination. */
void replica_dirs_send(struct admin_request *r);
