/* `backup restore` and `backup claim --borrowed`.
 *
 * Happy path: a restore reads the source's catalog once, sends the rows of restore_cluster.h, and
 * one RestoreTopic for each topic. The cluster does the work, and the action follows it in
 * snapshots.
 *
 * Failure modes: a topic whose name is taken, or whose backup has a problem, is left out. If an ACL
 * or a quota fails, no topic is sent, since it would be unprotected. The cluster retries a failing
 * restore without end, so the action reports the error and stops following it. */
#include <fnmatch.h>

#include "common/wire/backup.h"
#include "console/base/time_format.h"
#include "console/client/admin/configs.h"
#include "console/core/engine/undo.h"
#include "console/core/snapshot/freshness.h"
#include "console/features/backups/backup_groups.h"
#include "console/features/backups/backup_options.h"
#include "console/features/backups/client.h"
#include "console/features/backups/facts.h"
#include "console/features/backups/kinds.h"
#include "console/features/backups/restore_cluster.h"
#include "console/features/backups/restore_effects.h"
#include "console/features/settings/settings.h"

struct backup_spec {
    struct word_list words; /* Of a restore: the patterns, and then the configs. */
    const char *pattern;    /* Of a take-over. */
    struct restore_options options;
    struct catalog catalog;
    struct config_list configs;
};

static const char *parse_on_gap(void *member, const char *value)
{
    bool is_after = strcmp(value, "keep-after") == 0;
    *(enum restore_gap_policy *)member =
        is_after ? RESTORE_GAP_KEEP_AFTER : RESTORE_GAP_KEEP_BEFORE;
    return is_after || strcmp(value, "keep-before") == 0 ? nullptr : "keep-before or keep-after";
}

static const struct parameter restore_parameters[] = {
    {PARAMETER_ARGUMENT, STORED_IN(struct backup_spec, words)},
    {OPTION_SOURCE, STORED_IN(struct backup_spec, options.key_prefix)},
    {OPTION_SOURCE_CLUSTER, STORED_IN(struct backup_spec, options.cluster_id)},
    {OPTION_VERIFY, STORED_IN(struct backup_spec, options.verifies)},
    {OPTION_AT, STORED_IN(struct backup_spec, options.at_ms)},
    {OPTION_AS, STORED_IN(struct backup_spec, options.new_name)},
    {"on-gap", 0, "keep-before|keep-after",
     "if a partition's backup has gaps, restore the records before the first or after the last",
     STORED_IN(struct backup_spec, options.on_gap), .parse = parse_on_gap},
    {"acls", 0, nullptr, "first create all missing blocks and ACLs",
     STORED_IN(struct backup_spec, options.with_acls)},
    {"quotas", 0, nullptr, "first create all missing quotas",
     STORED_IN(struct backup_spec, options.with_quotas)},
    {"defaults", 0, nullptr, "first set all missing cluster-wide defaults",
     STORED_IN(struct backup_spec, options.with_defaults)},
    {"policies", 0, nullptr, "afterwards create all missing rules of policies",
     STORED_IN(struct backup_spec, options.with_policies)},
    {OPTION_ALLOW_EXPIRY, STORED_IN(struct backup_spec, options.allows_expiry)},
    {"borrow", 0, nullptr, "let tiered topics read the source's objects without copying them",
     STORED_IN(struct backup_spec, options.borrows)},
    {OPTION_NO_GROUPS, STORED_IN(struct backup_spec, options.skips_groups)},
    {.name = nullptr},
};

static const struct parameter take_over_parameters[] = {
    {PARAMETER_ARGUMENT, STORED_IN(struct backup_spec, pattern)},
    {.name = nullptr},
};

static const struct restore_options *options_of(const struct action_spec *spec)
{
    return &((const struct backup_spec *)spec->data)->options;
}

static enum err parse_restore(struct action_spec *spec, struct err_text *text)
{
    struct backup_spec *s = spec->data;
    int count = 1;
    while (count < s->words.count && strchr(s->words.items[count], '=') == NULL) {
        count++;
    }
    s->catalog = (struct catalog){.patterns = s->words.items, count};
    return config_list_parse(&s->configs, &spec->arena, s->words.items + count,
                             s->words.count - count, false, text);
}

static void poll_scope(const struct action_spec *spec, struct poll_scope *scope)
{
    scope->parts |= 1u << MODEL_RESTORES |
                    (unsigned)(spec->ops == &action_backup_restore) << MODEL_ACLS |
                    (unsigned)options_of(spec)->with_policies << MODEL_POLICIES |
                    (unsigned)options_of(spec)->with_quotas << MODEL_QUOTAS;
}

static bool is_fresh(const struct action_spec *spec, const struct model *m, int64_t since_ms,
                     char why[TEXT_MAX])
{
    struct poll_scope scope = {0};
    poll_scope(spec, &scope);
    for (int i = 0; i < MODEL_PART_COUNT; i++) {
        if ((scope.parts >> i & 1) != 0 && m->parts[i].read_ms < since_ms) {
            text_add(why, "%s", model_part_is_refused(&m->parts[i]) ? m->parts[i].error : "");
            return false;
        }
    }
    return action_cluster_fresh(spec, m, since_ms, why);
}

/* Returns false, and sets the notice, until the data of poll_scope() has been read. */
static bool begin_plan(struct action_plan *plan, const struct action_spec *spec,
                       const struct model *m, int rows)
{
    action_resource_begin(plan, rows);
    plan->irreversible = spec->ops->replay.irreversible; /* It is repeated instead of resumed. */
    plan->needs_verification = !spec->copy.no_wait;
    bool is_read = is_fresh(spec, m, 1, plan->notice);
    plan->pending = !is_read && plan->notice[0] == '\0';
    text_add(plan->notice, "%s", plan->pending ? "Waiting for the cluster's current state." : "");
    return is_read;
}

static void read_catalog(struct action_query *q, const struct admin_result *result, void *item)
{
    struct catalog *c = item;
    if (catalog_advance(c, result)) {
        admin_describe_backup(action_query_admin(q, read_catalog, c), c->request);
    } else if (c->error.text[0] == '\0') {
        restore_cluster_query(q, c);
    }
    q->error = c->error;
}

static void query_catalog(struct action_query *q, const struct action_spec *spec,
                          UNUSED const struct model *m)
{
    struct backup_spec *s = spec->data;
    struct catalog *c = &s->catalog;
    if (q->action->query != NULL) {
        q->error = q->action->query->error;
        if (q->error.text[0] == '\0' && q->action->sent_count == 0) {
            restore_cluster_query(q, c);
        }
        return;
    }
    c->arena = &q->action->spec.arena;
    c->options = s->options;
    c->previews_restore = true;
    ITEMS_NEW(c->arena, c->request.configs, s->configs.count);
    for (int i = 0; i < s->configs.count; i++) {
        c->request.configs.items[i].name = wire_str(s->configs.items[i].key);
        c->request.configs.items[i].value = wire_str(s->configs.items[i].value);
    }
    read_catalog(q, NULL, c);
}

/* Describes what a partition will contain, and what it will lack. */
static char *describe_partition(const struct catalog_partition *p, enum restore_gap_policy on_gap,
                                char out[TEXT_MAX])
{
    int64_t start = MAX(p->is.log_start_offset, 0);
    int64_t end = p->is.end_offset;
    FOR_EACH_ITEM(problem, p->problems) {
        start = on_gap == RESTORE_GAP_KEEP_AFTER ? MAX(start, problem->end_offset) : start;
        end = on_gap == RESTORE_GAP_KEEP_BEFORE && problem->start_offset >= 0
                  ? MIN(end, problem->start_offset)
                  : end;
    }
    text_add(out, "%s%s", p->is.problem_count > p->problems.count ? "at most " : "",
             start >= end
                 ? "no records"
                 : TEXT_FORMAT("offsets %lld to %lld", (long long)start, (long long)end - 1));
    if (p->problems.count > 0) {
        text_add(out, "; problem 1 of %d: %s", (int)p->is.problem_count,
                 p->problems.items->message.data);
    } else if (start < end) {
        text_add(out, ", %s, up to %s", TEXT_SIZE(p->is.size_bytes),
                 time_format_local(p->is.max_timestamp_ms, TEXT_BUFFER));
    }
    if (p->is.loss_point_ms > 0 && p->is.loss_point_ms != p->is.time_ms) {
        text_add(out, "; for the last point before a loss, use --at %sZ",
                 time_format_utc(p->is.loss_point_ms, TEXT_BUFFER));
    } else if (start >= end && p->is.stored_bytes > 0 && p->problems.count == 0) {
        text_add(out, "; other restore points have some, see --at");
    }
    if (p->is.open_transaction_count > 0) {
        text_add(out, "; aborts %d open transaction%s", (int)p->is.open_transaction_count,
                 text_plural(p->is.open_transaction_count));
    }
    return out;
}

/* Returns true if a partition has a problem that the options do not accept. */
static bool leave_out_if_unusable(struct action_plan *plan, const struct restore_options *o,
                                  const struct catalog_topic *t, const char *name)
{
    FOR_EACH_ITEM(p, t->partitions) {
        if (p->problems.count > 0 && o->on_gap == RESTORE_GAP_FAIL) {
            action_leave_out(plan, name, -1, "partition %d%s: %s", (int)p->is.partition,
                             p->problems.items->kind == BACKUP_NO_POINT
                                 ? " needs a later --at, or --on-gap keep-before to stay empty"
                                 : " needs --on-gap",
                             p->problems.items->message.data);
            return true;
        }
    }
    return false;
}

/* Adds a row for each partition, whose `detail` is the topic's name. Returns false if the topic is
 * left out, or was requested earlier. */
static bool plan_topic(struct action_plan *plan, const struct catalog *c, const struct model *m,
                       const struct catalog_topic *t)
{
    const struct restore_options *o = &c->options;
    const char *name = o->new_name != NULL ? o->new_name : t->name;
    const struct model_restore *earlier = backup_find_restore(m, name);
    const struct model_topic *live = model_find_topic(m, name);
    /* In a cluster with the source's id and prefix, the name now selects the restored topic. */
    bool repeats = earlier != NULL && earlier->at_ms == o->at_ms &&
                   strcmp(earlier->key_prefix, c->key_prefix) == 0 &&
                   wire_str_is(c->source->cluster_id, earlier->cluster_id) &&
                   (uuid_equal(&earlier->source_id, &t->is.topic_id) ||
                    (live != NULL && uuid_equal(&live->id, &t->is.topic_id)));
    if (!repeats && t + 1 < c->topics.items + c->topics.count && strcmp(t[1].name, t->name) == 0) {
        PLAN_NOTE(plan, "The id %s selects an older topic named %s.",
                  uuid_format(&t[1].is.topic_id, TEXT_BUFFER), TEXT_SAFE(t->name));
    }
    if (!repeats && live != NULL) {
        action_leave_out(plan, name, -1, "the topic exists; choose another name with --as");
        return false;
    }
    if (!repeats && leave_out_if_unusable(plan, o, t, name)) {
        return false;
    }
    plan->created = arena_strdup(&plan->arena, name);
    for (int i = 0; i < MAX(t->partitions.count, 1); i++) {
        struct action_row *row = action_resource_row(
            plan, t->partitions.count == 0 ? name : TEXT_FORMAT("%s-%d", name, i), NULL,
            repeats ? "requested earlier"
            : t->partitions.count == 0
                ? "only its settings: its records were not backed up"
                : describe_partition(&t->partitions.items[i], o->on_gap, TEXT_BUFFER));
        row->detail = name;
        row->topic_id = repeats ? earlier->source_id : t->is.topic_id;
        row->joins_previous = i > 0;
        row->data = t;
    }
    return !repeats;
}

static bool plan_restore(struct action_plan *plan, const struct action_spec *spec,
                         const struct model *m, struct err_text *text)
{
    const struct backup_spec *s = spec->data;
    const struct catalog *c = &s->catalog;
    int rows = c->entries.count + c->blocked.count + c->defaults.count;
    int topics = 0;
    FOR_EACH_ITEM(t, c->topics) {
        rows += t->is_selected
                    ? t->partitions.count + 1 + t->overrides.count + RESTORE_EFFECT_ROWS_MAX
                    : 0;
        topics += t->is_selected;
    }
    if (topics > 1 && c->options.new_name != NULL) {
        return ERR_FAIL(text, false, "--as renames one topic, but %d are selected", topics);
    }
    if (!restore_cluster_check(c, text)) {
        return false;
    }
    text_add(plan->title, "Restore %d topic%s", topics, text_plural(topics));
    PLAN_DETAIL(plan, "source", "key prefix '%s', %s", TEXT_SAFE(c->key_prefix),
                catalog_format_cluster(c->source, TEXT_BUFFER));
    if (c->options.at_ms > 0) {
        PLAN_DETAIL(plan, "points", "the newest at or before %s",
                    time_format_local(c->options.at_ms, TEXT_BUFFER));
    }
    char *configs = s->configs.count > 0 ? action_add_detail(plan, "settings") : NULL;
    FOR_EACH_ITEM(config, s->configs) {
        text_add(configs, "%s=%s ", TEXT_SAFE(config->key), TEXT_SAFE(config->value));
    }
    if (c->problems.count > 0) {
        PLAN_DETAIL(plan, "problem", "1 of %d: %s", c->problems.count,
                    TEXT_SAFE(c->problems.items[0]));
    }
    if (!begin_plan(plan, spec, m, rows)) {
        return true;
    }
    backup_groups_preview(plan, c);
    struct restore_effects effects = {c, m, .blocked = restore_cluster_plan(plan, spec, c, m)};
    FOR_EACH_ITEM(t, c->topics) {
        if (t->is_selected && plan_topic(plan, c, m, t)) {
            restore_effects_add_topic(&effects, plan, t);
        }
    }
    if (c->clusters.count > 1 && c->options.cluster_id == NULL) {
        PLAN_NOTE(plan,
                  "The prefix also has this cluster's own backup, which --source-cluster selects.");
    }
    plan->possible = plan->row_count > 0 && plan->rows[plan->row_count - 1].detail != NULL;
    plan->already_applied = !plan->possible; /* The engine then reports what was left out. */
    restore_cluster_plan_policies(plan, c, m);
    restore_effects_review(&effects, plan);
    return true;
}

static void format_row(const struct action_row *row, char out[TEXT_MAX])
{
    if (row->detail == NULL) {
        restore_cluster_format_row(row, out);
    } else {
        text_add(out, "%s", TEXT_SAFE(row->to_text));
    }
}

/* The request in flight, for the plan's rows from r->result_count to `to`. */
struct step {
    const struct action_spec *spec;
    int to;
};

static void send_restore(struct admin admin, const struct backup_spec *s,
                         const struct action_row *row)
{
    const struct catalog *c = &s->catalog;
    struct restore_topic_request body = {wire_str(c->key_prefix),
                                         c->source->cluster_id,
                                         row->topic_id,
                                         wire_str(row->detail),
                                         .replication_factor = -1,
                                         .at_ms = c->options.at_ms,
                                         .on_gap = (int8_t)c->options.on_gap,
                                         .skip_groups = c->options.skips_groups,
                                         .checkpoint_id = c->checkpoint.checkpoint_id,
                                         .borrow = c->options.borrows,
                                         .with_defaults = c->options.with_defaults};
    const struct catalog_topic *t = row->data;
    struct restore_topic_request_config *next =
        ITEMS_NEW(admin.arena, body.configs, s->configs.count + t->overrides.count);
    FOR_EACH_ITEM(config, c->request.configs) {
        *next++ = (struct restore_topic_request_config){config->name, config->value};
    }
    /* The request may reach another broker than the preview did. */
    FOR_EACH_ITEM(config, t->overrides) {
        *next++ = (struct restore_topic_request_config){config->name, config->value};
    }
    backups_restore_topic(admin, body);
}

static admin_request_read_fn read_step;

static void send_step(struct admin_request *r, struct step *s)
{
    const struct action_row *rows = r->plan->rows;
    struct admin admin = admin_request_admin(r, read_step);
    int from = s->to++;
    if (rows[from].detail == NULL) {
        s->to = restore_cluster_send(admin, r->plan, from);
        return;
    }
    while (s->to < r->plan->row_count && rows[s->to].joins_previous) {
        s->to++;
    }
    admin.timeout_ms = ADMIN_STORE_TIMEOUT_MS;
    if (s->spec->ops == &action_backup_restore) {
        send_restore(admin, s->spec->data, &rows[from]);
    } else {
        backups_take_over_topic(admin, rows[from].detail);
    }
}

static void read_step(struct admin_request *r, const struct admin_result *result)
{
    struct step *s = r->data;
    int from = r->result_count;
    for (int i = from; i < s->to; i++) {
        /* Only ACLs have a result each. */
        struct admin_entry entry =
            admin_entry_at(result, result->api->key == WIRE_CREATE_ACLS ? i - from : 0);
        admin_request_add_row_result(r, i, entry.code, entry.message);
    }
    /* Only topics follow a failed one, because a policy could refuse its next attempt. */
    if (s->to < r->plan->row_count &&
        (r->result.code == KAFKA_NONE ||
         (r->plan->rows[from].detail != NULL && r->plan->rows[s->to].detail != NULL))) {
        send_step(r, s);
    } else if (r->result.code == KAFKA_NONE) {
        r->result.failed = NULL; /* The rows are accepted, but not done yet. */
    }
}

static void send_steps(struct admin_request *r, const struct action *a)
{
    struct step s = {.spec = &a->spec};
    /* CreateAcls cannot validate, so a dry run starts at the first topic. */
    while (r->validate_only && r->plan->rows[s.to].detail == NULL) {
        r->result_count = ++s.to;
    }
    r->data = arena_dup(&r->arena, &s, sizeof s);
    send_step(r, r->data);
}

static enum batch_step follow(struct action *a, const struct model *m, char why[TEXT_MAX])
{
    char *problem = a->moves.wait_reason;
    const char *missing = NULL;
    int index = 0; /* Of the row within its topic. */
    problem[0] = '\0';
    FOR_EACH_MUTABLE(row, a->plan.rows, a->plan.row_count) {
        const struct model_restore *r =
            row->detail == NULL ? NULL : backup_find_restore(m, row->detail);
        index = row->joins_previous ? index + 1 : 0;
        /* A topic's last row also stands for its groups. */
        bool is_done = r == NULL ? row->detail == NULL
                       : a->spec.ops == &action_backup_restore
                           ? r->is_done || index + 1 < r->partitions_done
                           : r->is_done && r->borrowed_segments == 0;
        row->state = is_done ? ACTION_ROW_DONE : ACTION_ROW_PENDING;
        missing = !is_done && r == NULL ? row->detail : missing;
        if (!is_done && r != NULL && r->error != NULL) {
            text_format(problem, "%s: %s", TEXT_SAFE(r->topic), TEXT_SAFE(r->error));
        }
    }
    a->progress_ms = missing == NULL && problem[0] == '\0' ? m->taken_ms : a->progress_ms;
    if (action_is_stalled(a, m)) {
        text_add(why, missing != NULL ? "topic %s does not exist" : "the cluster keeps retrying %s",
                 missing != NULL ? missing : problem);
        return BATCH_STEP_STOP;
    }
    return action_progress(a).left == 0 ? BATCH_STEP_END : BATCH_STEP_WAIT;
}

/* Adds the omissions that the preview could not know, so that the exit status reports them. */
static enum batch_step follow_restore(struct action *a, const struct model *m, char why[TEXT_MAX])
{
    enum batch_step step = follow(a, m, why);
    FOR_EACH(row, a->plan.rows, step == BATCH_STEP_END ? a->plan.row_count : 0) {
        if (row->detail != NULL && !row->joins_previous &&
            backup_find_restore(m, row->detail)->has_omission &&
            !ARRAY_ANY(known, a->plan.omissions, a->plan.omission_count,
                       strcmp(known->name, row->detail) == 0)) {
            action_leave_out(
                &a->plan, row->detail, -1,
                "some records or group offsets; `barnabas backup describe` lists them");
        }
    }
    return step;
}

static void done(const struct action *a, char headline[TEXT_MAX])
{
    text_add(headline, "%s: %s. See `barnabas backup describe`.",
             a->plan.needs_verification ? "Done" : "Started", a->plan.title);
}

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    int64_t borrowed = 0;
    int64_t aborted = 0;
    bool needs_take_over = false;
    FOR_EACH(row, a->plan.rows, a->plan.row_count) {
        const struct model_restore *r =
            row->detail == NULL || row->joins_previous ? NULL : backup_find_restore(m, row->detail);
        if (row->detail != NULL && !row->joins_previous && (r == NULL || !r->is_done)) {
            text_add(now, "topic %s is not restored yet", TEXT_SAFE(row->detail));
            return true;
        }
        if (r != NULL && r->has_omission && options_of(&a->spec)->on_gap != RESTORE_GAP_FAIL &&
            now[0] == '\0') {
            text_add(now, "--on-gap has left out records; ");
        }
        needs_take_over |= r != NULL && r->borrowed_segments > 0 && !r->is_taking_over;
        borrowed = model_sum(borrowed, r == NULL ? 0 : r->borrowed_segments);
        aborted = model_sum(aborted, r == NULL ? 0 : r->aborted_count);
    }
    text_add(now, "%s borrowed segment%s, %s aborted transaction%s", TEXT_COUNT(borrowed),
             text_plural(borrowed), TEXT_COUNT(aborted), text_plural(aborted));
    text_add(now, "%s", needs_take_over ? "; `backup claim --borrowed` copies the segments" : "");
    return true;
}

static bool plan_take_over(struct action_plan *plan, const struct action_spec *spec,
                           const struct model *m, struct err_text *text)
{
    const char *pattern = ((const struct backup_spec *)spec->data)->pattern;
    bool found = false;
    text_add(plan->title, "Take over %s", TEXT_SAFE(pattern));
    if (!begin_plan(plan, spec, m, backup_restores(m)->count)) {
        return true;
    }
    FOR_EACH(r, backup_restores(m)->items, backup_restores(m)->count) {
        bool matches = fnmatch(pattern, r->topic, 0) == 0;
        found |= matches;
        /* A take-over that ends in the background after the preview must not change the plan. */
        const struct action_plan *previewed = plan->previewed;
        bool borrows = previewed == NULL ? !r->is_done || r->borrowed_segments > 0
                                         : ARRAY_ANY(row, previewed->rows, previewed->row_count,
                                                     strcmp(row->topic, r->topic) == 0);
        if (matches && borrows) {
            struct action_row *row = action_resource_row(
                plan, r->topic, NULL,
                TEXT_FORMAT("copy its segments from the key prefix '%s'", r->key_prefix));
            row->detail = row->topic;
        }
    }
    plan->possible = plan->row_count > 0;
    plan->already_applied = !plan->possible;
    text_add(plan->notice, "%s", plan->possible ? "" : "Nothing to do: no segment is borrowed.");
    return ERR_FAIL(text, found, "no restored topic matches %s", pattern);
}

#define FOLLOWED                                                                                   \
    .data_size = sizeof(struct backup_spec), .reads.poll_scope = poll_scope,                       \
    .reads.is_fresh = is_fresh, .preview.row = format_row, .send = send_steps, .verify = verify,   \
    .outcome.done = done, .outcome.unknown = "The command can be repeated safely."

const struct action_ops action_backup_restore = {
    FOLLOWED,
    .name = "backup-restore",
    .sharing = SHARES_TITLE,
    .parameters = restore_parameters,
    .parse = parse_restore,
    .reads.needs.parts = 1u << MODEL_LOG_DIRS,
    .reads.query = query_catalog,
    .reads.store = true,
    .rights.on_cluster = ACL_ALTER,
    .plan = plan_restore,
    .advance = follow_restore,
    .can_validate = true,
    .outcome.api = "RestoreTopic",
    .replay.irreversible = "remove a restored topic with `topic delete`",
};
const struct action_ops action_backup_take_over = {
    FOLLOWED,
    .name = "backup-take-over",
    .sharing = SHARES_TITLE,
    .parameters = take_over_parameters,
    .rights.on_cluster = ACL_ALTER,
    .plan = plan_take_over,
    .advance = follow,
    .outcome.api = "TakeOverTopic",
    .replay.irreversible = "the copies replace the borrowed segments",
};
