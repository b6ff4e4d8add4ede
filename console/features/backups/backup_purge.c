/* `backup purge`: gives up the earlier restore points of an existing topic.
 *
 * Happy path: the preview counts the points in the store. The controller records the purge, and the
 * action waits until every partition's description shows it.
 *
 * Failure modes: a partition without a leader or a working store applies the purge later. The
 * action then fails, and names it. */
#include "console/base/time_format.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/consequences.h"
#include "console/core/engine/record_loss.h"
#include "console/features/backups/backup_options.h"
#include "console/features/backups/catalog.h"
#include "console/features/backups/client.h"
#include "console/features/backups/kinds.h"

struct purge_query {
    struct catalog catalog;
    const struct purge_backup_response *response;
    const char *topic_id;
};

struct purge {
    int64_t before_ms;       /* Unix time, or 0 for all restore points. */
    int64_t metadata_offset; /* From the response to the real request. */
    bool is_forked;
};

static const struct parameter parameters[] = {
    {"before", 0, "TIME", "erase only the restore points before this time: " TIME_FORMAT_USAGE,
     STORED_IN(struct purge, before_ms), .parse = backup_options_parse_time, .position = 600},
    {.name = nullptr},
};

static const struct purge *purge_of(const struct action_spec *spec)
{
    return spec->data;
}

static int64_t purge_before_ms(const struct action_spec *spec)
{
    return purge_of(spec)->before_ms > 0 ? purge_of(spec)->before_ms : INT64_MAX;
}

static void read_points(struct action_query *q, const struct admin_result *result, void *item)
{
    struct catalog *c = item;
    if (catalog_advance(c, result)) {
        admin_describe_backup(action_query_admin(q, read_points, c), c->request);
    }
    q->error = c->error;
}

static void read_validation(struct action_query *q, const struct admin_result *result, void *item)
{
    struct purge_query *p = item;
    action_query_store(q, result, &p->response);
    if (p->response != NULL) {
        read_points(q, NULL, &p->catalog);
    }
}

static void query_points(struct action_query *q, const struct action_spec *spec,
                         const struct model *m)
{
    const struct model_topic *t = model_find_topic(m, spec->topic);
    if (t == NULL) {
        err_set(&q->error,
                "topic %s does not exist; `barnabas topic purge` erases a deleted topic's backup",
                spec->topic);
        return;
    }
    struct purge_query *p = q->data = arena_alloc(&q->arena, sizeof *p);
    p->topic_id = arena_strdup(&q->arena, UUID_TEXT(&t->id));
    p->catalog = (struct catalog){.arena = &q->arena,
                                  .options.lists_points = !q->action->touched,
                                  .patterns = &p->topic_id,
                                  .pattern_count = 1,
                                  .selects_own_cluster = true,
                                  .request.skips_objects = true};
    struct admin admin = action_query_admin(q, read_validation, p);
    admin.validate_only = true;
    backups_purge(admin, t->id, purge_before_ms(spec));
}

static const struct catalog_topic *purged_topic(const struct purge_query *p)
{
    return ARRAY_FIND(t, p->catalog.topics.items, p->catalog.topics.count, t->is_selected);
}

/* Returns true if one of the points is the last before a loss. */
static bool describe_purged_points(const struct describe_backup_response_partition *p,
                                   int64_t before_ms, char out[TEXT_MAX])
{
    int count = 0;
    int spared = 0;
    const struct describe_backup_response_point *lost = NULL;
    FOR_EACH(point, p->points.items, p->points.count - 1) {
        bool is_purged = point->purged_after_ms < before_ms;
        count += is_purged;
        spared += !is_purged && point->time_ms < before_ms;
        lost = is_purged && point->precedes_loss ? point : lost;
    }
    text_add(out, "%d of %s points", count, TEXT_COUNT(p->point_count));
    if (p->points.count < p->point_count) {
        text_add(out, ", not counting unreadable ones");
    }
    if (lost != NULL) {
        text_add(out, ", including offsets %lld to %lld from before a loss",
                 (long long)lost->log_start_offset, (long long)lost->end_offset - 1);
    }
    if (spared > 0) {
        text_add(out, "; %d more stay, because they share an object with later points", spared);
    }
    return lost != NULL;
}

/* Counts the offsets that only purged points have. After a loss, offsets are used again. */
static int64_t count_purged_records(const struct describe_backup_response_partition *p,
                                    int64_t before_ms)
{
    int64_t count = p->points.count < p->point_count ? MODEL_UNKNOWN : 0;
    FOR_EACH(point, p->points.items, p->points.count - 1) {
        int64_t end = point->precedes_loss ? point->end_offset
                                           : MIN(point->end_offset, point[1].log_start_offset);
        if (point->purged_after_ms < before_ms && point->log_start_offset >= 0 &&
            end > point->log_start_offset) {
            count = record_loss_sum(count, end - point->log_start_offset);
        }
    }
    return count;
}

static bool plan_purge(struct action_plan *plan, const struct action_spec *spec,
                       UNUSED const struct model *m, struct err_text *text)
{
    const struct purge_query *p = spec->queried;
    const struct catalog_topic *t = purged_topic(p);
    if (t == NULL || t->partitions.count == 0) {
        return ERR_FAIL(text, false, "topic %s has no backup", spec->topic);
    }
    bool has_loss = false;
    action_resource_begin(plan, t->partitions.count);
    text_add(plan->title, "Purge the restore points of %s", TEXT_SAFE(spec->topic));
    FOR_EACH_ITEM(partition, t->partitions) {
        char *points = TEXT_BUFFER;
        has_loss |= describe_purged_points(&partition->is, purge_before_ms(spec), points);
        PLAN_EFFECT(plan, EFFECT_ERASES_COPY,
                    .records = count_purged_records(&partition->is, purge_before_ms(spec)),
                    .bytes = MODEL_NONE);
        /* The points change with every upload, so the rows compare only the partitions. */
        struct action_row *row = action_resource_row(
            plan, TEXT_FORMAT("%s-%d", spec->topic, (int)partition->is.partition), "restore points",
            NULL);
        row->topic_id = t->is.topic_id;
        row->data = arena_strdup(&plan->arena, points);
    }
    PLAN_DETAIL(plan, "before", "%s",
                purge_of(spec)->before_ms > 0
                    ? time_format_local(purge_of(spec)->before_ms, TEXT_BUFFER)
                    : "now");
    PLAN_DETAIL(plan, "keeps", "the newest point, with every segment that the log still uses");
    if (p->response->borrowers.size > 0) {
        PLAN_DETAIL(plan, "spares", "the segments that these topics borrow: %s",
                    TEXT_SAFE(p->response->borrowers.data));
    }
    if (p->response->is_forked) {
        PLAN_DETAIL(plan, "spares",
                    "all that was stored before the fork; purge that in the "
                    "original cluster, or remove the topic's folders under the former key prefix");
    }
    text_add(plan->notice, "Records that only these points have will be erased permanently.%s",
             has_loss ? " The topic has lost some of them; restore them first if you need them."
                      : "");
    text_format(plan->confirm_name, "%s", spec->topic);
    plan->possible = plan->needs_verification = true;
    return true;
}

static void format_purged(const struct action_row *row, char out[TEXT_MAX])
{
    text_add(out, "%s", text_or(row->data, row->from_text));
}

static void read_purge(struct admin_request *r, const struct admin_result *result)
{
    const struct purge_backup_response *response = result->response;
    ((struct purge *)r->data)->metadata_offset = response->metadata_offset;
    ((struct purge *)r->data)->is_forked = response->is_forked;
    for (int i = 0; i < r->plan->row_count; i++) {
        admin_request_add_row_result(r, i, result->code, result->message);
    }
    if (result->code == KAFKA_NONE) {
        r->result.failed = NULL; /* The rows are accepted, but not done yet. */
    }
}

static void send_purge(struct admin_request *r, const struct action *a)
{
    r->data = a->spec.data;
    backups_purge(admin_request_admin(r, read_purge), r->plan->rows->topic_id,
                  purge_before_ms(&a->spec));
}

static bool has_applied_purge(const struct action *a, int index)
{
    const struct catalog_topic *t = a->spec.queried != NULL ? purged_topic(a->spec.queried) : NULL;
    int64_t offset = ((const struct purge *)a->spec.data)->metadata_offset;
    return t != NULL && offset > 0 && index < t->partitions.count &&
           t->partitions.items[index].is.metadata_offset >= offset;
}

static enum batch_step follow_purge(struct action *a, const struct model *m, char why[TEXT_MAX])
{
    const struct action_row *waiting = NULL;
    for (int i = 0; i < a->plan.row_count; i++) {
        struct action_row *row = &a->plan.rows[i];
        bool is_done = has_applied_purge(a, i);
        a->progress_ms = is_done && row->state != ACTION_ROW_DONE ? m->taken_ms : a->progress_ms;
        row->state = is_done ? ACTION_ROW_DONE : ACTION_ROW_PENDING;
        waiting = waiting == NULL && !is_done ? row : waiting;
    }
    if (waiting != NULL && action_is_stalled(a, m)) {
        text_add(why,
                 "%s still has its points, and gives them up once its backup works; see `barnabas "
                 "backup describe`",
                 TEXT_SAFE(waiting->topic));
        return BATCH_STEP_STOP;
    }
    return waiting == NULL ? BATCH_STEP_END : BATCH_STEP_WAIT;
}

static bool verify_points(const struct action *a, UNUSED const struct model *m, char now[TEXT_MAX])
{
    bool is_applied = FIND_INDEX(i, a->plan.row_count, !has_applied_purge(a, i)) < 0;
    text_add(now, "%s",
             is_applied ? "given up; the brokers delete their segments" : "not all given up yet");
    if (((const struct purge *)a->spec.data)->is_forked) {
        text_add(now, ". The points and segments from before the fork are not erased");
    }
    return is_applied;
}

const struct action_ops action_backup_purge = {
    .name = "backup-purge",
    .sharing = SHARES_TITLE,
    .arguments = {action_spec_set_topic},
    .parameters = parameters,
    .reads.query = query_points,
    .reads.store = true,
    .rights.on_cluster = ACL_ALTER,
    .plan = plan_purge,
    .preview.row = format_purged,
    .send = send_purge,
    .can_validate = true,
    .advance = follow_purge,
    .verify = verify_points,
    .outcome.state_label = "points",
    .outcome.failed = "Purge failed",
    .outcome.unknown = "The command can be repeated safely.",
    .replay.irreversible = "erased records cannot be restored",
};
