#include "console/core/engine/replica_dirs.h"

#include "common/wire/kafka_error.h"
#include "console/client/admin/partitions.h"
#include "console/core/engine/action_ops.h"

bool replica_dirs_await(struct action_plan *plan, const struct model *m)
{
    return ARRAY_ANY(b, m->brokers, m->broker_count,
                     b->alive && b->unresponsive_since_ms == 0 &&
                         m->parts[MODEL_LOG_DIRS].error == NULL && action_awaits_dirs(plan, m, b));
}

struct replica_location replica_dirs_locate(const struct action_row *row, const struct model *m,
                                            int32_t broker)
{
    const struct model_broker *b = model_find_broker(m, broker);
    return dir_contents_known(b) && b->alive ? dir_contents_locate(b, row->topic, row->partition)
                                             : (struct replica_location){0};
}

bool replica_dirs_add(struct action_plan *plan, struct action_row *row, const struct model *m,
                      int32_t broker, const char *path, struct err_text *text)
{
    const struct model_broker *b = model_find_broker(m, broker);
    struct replica_location at = replica_dirs_locate(row, m, broker);
    if (!dir_contents_known(b) || !b->alive) {
        err_set(text, "the log directories of broker %d cannot be read", (int)broker);
        return path == NULL;
    }
    const struct model_dir *to = path == NULL ? NULL : action_find_dir(b, path, text);
    if (path != NULL && to == NULL) {
        return false;
    }
    if (to != NULL && to != at.dir && (to->error != NULL || to->cordoned)) {
        return ERR_FAIL(text, false, "log directory %s of broker %d is %s", path, (int)broker,
                        to->error != NULL ? "offline" : "cordoned");
    }
    /* A move to the current directory cancels the move in progress. */
    const struct model_dir *from = at.dir == to && at.future != NULL ? at.future_dir : at.dir;
    if (from == to || b->dir_count == 1) {
        return true;
    }
    struct action_dir_move *moves =
        arena_array(&plan->arena, (size_t)row->dir_count + 1, sizeof *moves);
    for (int i = 0; i < row->dir_count; i++) {
        moves[i] = row->dirs[i];
    }
    moves[row->dir_count++] = (struct action_dir_move){
        broker, from == NULL ? NULL : arena_strdup(&plan->arena, from->path),
        to == NULL ? NULL : arena_strdup(&plan->arena, path)};
    row->dirs = moves;
    row->sets_dirs |= to != NULL;
    return true;
}

bool replica_dirs_reached(const struct action_row *row, const struct model *m, bool with_new)
{
    FOR_EACH(move, row->dirs, row->dir_count) {
        struct replica_location at = replica_dirs_locate(row, m, move->broker);
        if (move->to != NULL && (with_new || move->from != NULL) &&
            (at.dir == NULL || at.future != NULL || !str_equal(at.dir->path, move->to))) {
            return false;
        }
    }
    return true;
}

bool replica_dirs_copying(const struct action_row *row, const struct model *m)
{
    FOR_EACH(move, row->dirs, row->dir_count) {
        struct replica_location at = replica_dirs_locate(row, m, move->broker);
        if (at.future != NULL && str_equal(at.future_dir->path, move->to)) {
            return true;
        }
    }
    return false;
}

static void read_moves(struct admin_request *r, const struct admin_result *result)
{
    FOR_EACH_MUTABLE(entry, result->entries.items, result->entries.count) {
        if (entry->code == KAFKA_REPLICA_NOT_AVAILABLE) {
            entry->code = KAFKA_NONE; /* The broker remembers the directory for the new replica. */
        }
        admin_request_add_result(r, *entry);
    }
    r->result.failed = NULL; /* A row is done only once the snapshot shows all its replicas. */
}

/* The replicas that one request moves. */
struct destination {
    int32_t broker;
    const char *dir;
    struct admin_partitions partitions;
};

void replica_dirs_send(struct admin_request *r)
{
    struct destination *destinations = NULL;
    int count = 0;
    r->partition_count = 0; /* Each replica has a result of its own. */
    FOR_EACH_BATCH_ROW(row, r->plan, r->batch) {
        FOR_EACH(move, row->dirs, row->dir_count) {
            if (move->to == NULL || row->skip_reason != NULL) {
                continue;
            }
            struct destination *d =
                ARRAY_FIND(each, destinations, count,
                           each->broker == move->broker && str_equal(each->dir, move->to));
            if (d == NULL) {
                d = ARENA_PUSH(&r->arena, destinations, count);
                *d = (struct destination){.broker = move->broker, .dir = move->to};
            }
            ADMIN_ADD_PARTITION(&r->arena, d->partitions, row->topic, row->partition,
                                .dir = move->to);
            r->partition_count++;
        }
    }
    FOR_EACH(d, destinations, count) {
        admin_move_replicas(admin_request_admin(r, read_moves), d->broker, d->partitions);
    }
}
