#include "console/core/engine/replica_dirs.h"

#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_replica_log_dirs.h"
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

static void read_response(struct admin_request *r, const void *body)
{
    const struct alter_replica_log_dirs_response *response = body;
    FOR_EACH_ITEM(t, response->results) {
        FOR_EACH_ITEM(p, t->partitions) {
            bool is_remembered = p->error_code == KAFKA_REPLICA_NOT_AVAILABLE;
            admin_request_add_result(r, t->topic_name, p->partition_index,
                                     is_remembered ? KAFKA_NONE : p->error_code, WIRE_STR_NULL);
        }
    }
    r->result.failed = NULL; /* A row is done only once the snapshot shows all its replicas. */
}

/* The replicas that one request moves. */
struct destination {
    struct destination *next;
    int32_t broker;
    struct alter_replica_log_dirs_request_dir dir;
};

static struct destination *get_destination(struct admin_request *r, struct destination **at,
                                           const struct action_dir_move *move)
{
    while (*at != NULL &&
           ((*at)->broker != move->broker || !wire_str_is((*at)->dir.path, move->to))) {
        at = &(*at)->next;
    }
    if (*at == NULL) {
        *at = arena_alloc(&r->arena, sizeof **at);
        (*at)->broker = move->broker;
        (*at)->dir.path = wire_str(move->to);
        ITEMS_RESERVE(&r->arena, (*at)->dir.topics, r->batch.to - r->batch.from);
    }
    return *at;
}

void replica_dirs_send(struct admin_request *r)
{
    struct destination *destinations = NULL;
    r->read_response = read_response;
    r->partition_count = 0; /* Each replica has a result of its own. */
    for (int i = r->batch.from; i < r->batch.to; i++) {
        const struct action_row *row = &r->plan->rows[i];
        FOR_EACH(move, row->dirs, row->dir_count) {
            if (move->to != NULL && row->skip_reason == NULL) {
                struct destination *d = get_destination(r, &destinations, move);
                ADMIN_ADD_PARTITION(r, d->dir.topics, name, row->topic,
                                    action_rows_of_topic(r->plan, i), row->partition);
                r->partition_count++;
            }
        }
    }
    for (const struct destination *d = destinations; d != NULL; d = d->next) {
        struct alter_replica_log_dirs_request *body = arena_alloc(&r->arena, sizeof *body);
        *ADMIN_ARRAY(r, body->dirs, 1) = d->dir;
        admin_request_send(r, cluster_broker(d->broker), WIRE_ALTER_REPLICA_LOG_DIRS, INT16_MAX,
                           body);
    }
}
