/* `cluster apply`: makes the cluster match a manifest.
 *
 * Happy path: the configs of the manifest's topics are read, the difference is previewed, the
 * brokers validate all of it, and it is sent in batches.
 *
 * Failure modes: an error in the file, an object that cannot be read and a change that fails
 * validation are reported with their line, and nothing is applied. A later failure stops the
 * action; applying the file again continues it. */
#include "console/features/manifest/apply.h"

#include <unistd.h>

#include "common/wire/kafka_error.h"
#include "console/client/admin/configs.h"
#include "console/client/admin/groups.h"
#include "console/client/admin/private_apis.h"
#include "console/core/engine/change_entry.h"
#include "console/core/engine/replica_loss.h"
#include "console/core/poller/responses/responses.h"
#include "console/core/snapshot/freshness.h"
#include "console/features/manifest/commands.h"
#include "console/features/security/security.h"

enum { TOPICS_PER_QUERY = 500, TIMEOUT_PER_OBJECT_MS = 30, MAX_EXTRA_TIMEOUT_MS = 60000 };

static void extend_timeout(struct action_spec *spec, int64_t objects)
{
    spec->extra_timeout_ms = MIN(objects * TIMEOUT_PER_OBJECT_MS, MAX_EXTRA_TIMEOUT_MS);
}

static const struct parameter parameters[] = {
    {PARAMETER_ARGUMENT, .value = "FILE", STORED_IN(struct apply_spec, path)},
    {"prune", 0, nullptr,
     "also delete the topics, their settings, ACLs, quotas and policies that the file's sections "
     "omit",
     STORED_IN(struct apply_spec, prunes), .position = 520},
    {OPTION_PREFIX, STORED_IN(struct apply_spec, prefix)},
    {.name = nullptr},
};

enum err apply_prepare(struct options *o, struct err_text *text)
{
    const struct apply_spec *given = o->own;
    err_set(text, "--prefix limits --prune, which is not given");
    return given->prefix != NULL && !given->prunes ? ERR_INVALID : ERR_NONE;
}

static enum err parse(struct action_spec *spec, struct err_text *text)
{
    struct apply_spec *s = spec->data;
    bool is_piped = strcmp(s->path, "-") == 0 && !isatty(STDIN_FILENO);
    if (!manifest_read(&s->wanted, &spec->arena, is_piped ? "/dev/stdin" : s->path, text)) {
        return ERR_INVALID;
    }
    extend_timeout(spec, s->wanted.topic_count + s->wanted.entry_count);
    if (!s->prunes) {
        return ERR_NONE;
    }
    s->prune_prefix = text_or(s->prefix, s->wanted.prefix);
    if (s->wanted.incomplete_line != 0) {
        err_set(text,
                "%s:%d: cannot prune with an incomplete export; add what it lacks and remove "
                "the key `incomplete`",
                s->path, s->wanted.incomplete_line);
    } else if (!starts_with(s->prune_prefix, s->wanted.prefix)) {
        err_set(text, "--prefix %s: %s covers only the names that start with %s", s->prefix,
                s->path, s->wanted.prefix);
    } else {
        return ERR_NONE;
    }
    return ERR_INVALID;
}

/* Builds a manifest of the old values of defaults, configs, ACLs and quotas. */
static enum err undo(struct action_spec *spec, struct err_text *text)
{
    struct manifest *old = &((struct apply_spec *)spec->data)->wanted;
    size_t capacity = (size_t)spec->entry->row_count + 1;
    struct manifest_config *config = arena_array(&spec->arena, capacity, sizeof *config);
    struct manifest_topic *t = NULL;
    old->topics = arena_array(&spec->arena, capacity, sizeof *old->topics);
    old->entries = arena_array(&spec->arena, capacity, sizeof *old->entries);
    old->defaults = (struct manifest_topic){
        .name = "", .configs = arena_array(&spec->arena, capacity, sizeof *config)};
    extend_timeout(spec, spec->entry->row_count);
    for (int i = 0; i < spec->entry->row_count; i++) {
        const struct action_row *row = &spec->entry->rows[i];
        struct security_entry e;
        if (starts_with(row->topic, APPLY_CONFIG_ROW)) {
            char *key = arena_strdup(&spec->arena, row->topic + strlen(APPLY_CONFIG_ROW));
            const char *name = strsep(&key, " ");
            /* The rows of a new topic have no id. The topic stays, so it keeps its configs. */
            if (key == NULL || uuid_is_zero(&row->topic_id)) {
                continue;
            }
            if (t == NULL || strcmp(t->name, name) != 0) {
                t = &old->topics[old->topic_count++];
                *t = (struct manifest_topic){name, i, {-1, i}, {-1, i}, .configs = config};
            }
            *config++ = (struct manifest_config){{key, row->from_text}, i};
            t->config_count++;
        } else if (starts_with(row->topic, APPLY_DEFAULT_ROW)) {
            old->defaults.configs[old->defaults.config_count++] = (struct manifest_config){
                {row->topic + strlen(APPLY_DEFAULT_ROW), row->from_text}, i};
        } else if (security_parse_name(&spec->arena, row->topic, &e) && e.kind != SECURITY_USER) {
            e.value = row->from_text;
            old->entries[old->entry_count++] = (struct manifest_entry){e, i};
            old->security_lines[e.kind] = 1;
        } else if (row->partition < 0 && !starts_with(row->topic, APPLY_TOPIC_ROW)) {
            err_set(text, "the change entry for %.300s cannot be restored", row->topic);
            return ERR_UNSUPPORTED;
        }
    }
    manifest_sort_topics(old);
    return ERR_NONE;
}

static const struct manifest *wanted_of(const struct action_spec *spec)
{
    return &((const struct apply_spec *)spec->data)->wanted;
}

static void poll_scope(const struct action_spec *spec, struct poll_scope *scope)
{
    const struct manifest *wanted = wanted_of(spec);
    for (int kind = 0; kind < SECURITY_KINDS; kind++) {
        scope->parts |= wanted->security_lines[kind] != 0 ? 1u << security_kinds[kind].part : 0;
    }
    scope->parts |= spec->undo ? 1u << MODEL_LOG_DIRS : 0;
    for (int i = 0; i < wanted->topic_count; i++) {
        scope->parts |= wanted->topics[i].replicas.value > 0 ? 1u << MODEL_LOG_DIRS : 0;
        if (wanted->topics[i].replicas.value > 0) {
            replica_loss_poll_topic(scope, wanted->topics[i].name);
        }
        for (int k = 0; k < wanted->topics[i].config_count; k++) {
            struct config_list one = {&wanted->topics[i].configs[k].change, 1};
            config_list_poll_scope(&one, scope);
        }
    }
}

/* A listing that has failed counts as fresh, because the plan reports the failure. */
static bool is_fresh(const struct action_spec *spec, const struct model *m, int64_t since_ms,
                     char why[TEXT_MAX])
{
    for (int kind = 0; kind < SECURITY_KINDS; kind++) {
        const struct model_part *part = &m->parts[security_kinds[kind].part];
        if (wanted_of(spec)->security_lines[kind] != 0 && part->error == NULL &&
            part->read_ms < since_ms) {
            return false;
        }
    }
    return action_cluster_fresh(spec, m, since_ms, why);
}

static void read_hold(UNUSED struct action_query *q, const struct admin_result *result, void *item)
{
    const struct list_deleted_topics_response *r = result->response;
    ((struct apply_topic *)item)->hold_ms =
        r->error_code == KAFKA_NONE ? r->retention_ms : MODEL_UNKNOWN;
}

static void read_groups(struct action_query *q, const struct admin_result *result,
                        UNUSED void *item)
{
    enum service_evidence *evidence = &((struct apply_queried *)q->data)->evidence;
    *evidence =
        MAX(*evidence, result->code == KAFKA_NONE ? SERVICE_NO_GROUP : SERVICE_GROUPS_UNKNOWN);
    FOR_EACH_ITEM(g, *(const struct admin_groups *)result) {
        if (str_equal(g->protocol_type, "connect")) {
            *evidence = SERVICE_CONNECT_GROUP;
        } else if (str_equal(g->protocol_type, "sr")) {
            *evidence = MAX(*evidence, SERVICE_REGISTRY_GROUP);
        }
    }
}

static void query_groups(struct action_query *q, const struct model *m)
{
    /* ListGroups hides groups from a user without Describe on the cluster, as this listing needs.
     */
    bool is_complete = m->parts[MODEL_REASSIGNMENTS].state == MODEL_READ;
    FOR_EACH(b, m->brokers, m->broker_count) {
        if (model_broker_responds(m, b->id)) {
            admin_list_groups(action_query_admin(q, read_groups, NULL), b->id);
        } else {
            is_complete = false;
        }
    }
    ((struct apply_queried *)q->data)->evidence =
        is_complete ? SERVICE_NO_GROUP : SERVICE_GROUPS_UNKNOWN;
}

/* Snapshots hold the full configs of too few topics, so a query reads them, a page at a time. */
struct config_pages {
    int next; /* An index of apply_queried.topics. */
    bool reads_holds;
};

static const struct admin_config_query all_configs = {.with_synonyms = true,
                                                      .with_own_settings = true};

/* Stores the configs of the broker or of a page, and requests the next page. */
static void read_page(struct action_query *q, const struct admin_result *result, void *item)
{
    struct config_pages *p = item;
    struct apply_queried *queried = q->data;
    FOR_EACH_ITEM(from, *(const struct admin_configs *)result) {
        struct apply_topic *t = apply_find_topic(queried, from->name);
        if (from->type == CONFIG_RESOURCE_BROKER) {
            read_resource_configs(&q->arena, from->response, NULL, q->started_ms, &queried->broker);
        } else if (t != NULL && from->code != KAFKA_UNKNOWN_TOPIC_OR_PARTITION) {
            read_resource_configs(&q->arena, from->response, &queried->broker, q->started_ms,
                                  &t->settings);
        }
    }
    const char *names[TOPICS_PER_QUERY];
    int count = MIN(TOPICS_PER_QUERY, queried->topic_count - p->next);
    for (int i = 0; i < count; i++) {
        struct apply_topic *t = &queried->topics[p->next++];
        const struct manifest_topic *w = manifest_find_topic(wanted_of(&q->action->spec), t->name);
        names[i] = t->name;
        if (p->reads_holds && (w == NULL || w->is_absent)) {
            struct list_deleted_topics_request hold = {wire_str(t->name),
                                                       .leaving_broker_id = MODEL_NO_BROKER};
            admin_list_deleted_topics(action_query_admin(q, read_hold, t), hold);
        }
    }
    if (count > 0) {
        admin_describe_configs(action_query_admin(q, read_page, p), CONFIG_RESOURCE_TOPIC, names,
                               count, all_configs);
    }
}

static void query_topics(struct action_query *q, const struct action_spec *spec,
                         const struct model *m, int broker)
{
    struct apply_queried *queried = q->data;
    const struct manifest *wanted = wanted_of(spec);
    struct config_pages pages = {.reads_holds = m->healing != NULL && !spec->undo};
    queried->topics = arena_array(&q->arena, (size_t)m->topic_count + 1, sizeof *queried->topics);
    FOR_EACH(t, m->topics, m->topic_count) {
        if (manifest_find_topic(wanted, t->name) != NULL ||
            apply_prunes(spec->data, MANIFEST_TOPICS, t->name)) {
            queried->topics[queried->topic_count++] = (struct apply_topic){
                arena_strdup(&q->arena, t->name),
                .hold_ms = m->parts[MODEL_HEALING].is_unsupported ? 0 : MODEL_UNKNOWN};
        }
    }
    apply_sort_topics(queried);
    const char *name = arena_printf(&q->arena, "%d", broker);
    admin_describe_configs(
        action_query_admin(q, read_page, arena_dup(&q->arena, &pages, sizeof pages)),
        CONFIG_RESOURCE_BROKER, &name, 1, all_configs);
    if (((const struct apply_spec *)spec->data)->prune_prefix != NULL) {
        query_groups(q, m);
    }
}

static void query(struct action_query *q, const struct action_spec *spec, const struct model *m)
{
    const struct manifest *wanted = wanted_of(spec);
    struct apply_queried *queried = q->data = arena_alloc(&q->arena, sizeof *queried);
    struct security_list rules = {0};
    FOR_EACH(w, wanted->entries, wanted->entry_count) {
        const struct security_entry *now =
            security_find(m->security.entries[w->entry.kind], &w->entry);
        if (w->entry.kind == SECURITY_POLICY &&
            (now == NULL || !str_equal(now->value, w->entry.value))) {
            *PUSH_ITEM(&q->arena, rules) = w->entry;
        }
    }
    policy_preview_query(q, m, rules, &queried->policies);
    /* Nothing uses the configs between two batches. */
    const struct model_broker *broker =
        ARRAY_FIND(b, m->brokers, m->broker_count, model_broker_responds(m, b->id));
    if (broker != NULL && !action_is_running(q->action)) {
        query_topics(q, spec, m, broker->id);
    }
}

static void format_row(const struct action_row *row, char out[TEXT_MAX])
{
    const struct apply_row *data = row->data;
    text_add(out, "%s%s", TEXT_SAFE(data->description),
             data->is_destructive ? "  [destructive]" : "");
}

static enum batch_step advance(struct action *a, const struct model *m, char why[TEXT_MAX])
{
    if (action_plan_is_mixed(&a->plan)) {
        if (!action_reassignments_fresh(&a->spec, m, a->response_ms, why)) {
            text_format(why, "the controller does not list the reassignments");
            return action_is_stalled(a, m) ? BATCH_STEP_STOP : BATCH_STEP_WAIT;
        }
        enum batch_step step = batch_advance(a, m, why);
        /* The time for the comparison with the file starts when the copies end. */
        a->response_ms = step == BATCH_STEP_END ? m->taken_ms : a->response_ms;
        return step;
    }
    if (a->stop) {
        text_add(why, "requested by the operator");
        return BATCH_STEP_STOP;
    }
    /* The controller accepts topics much faster than Kafka's brokers create their logs. */
    const struct apply_row *last = a->plan.rows[a->batch.to - 1].data;
    if (last->step == APPLY_CREATE_TOPICS && model_find_topic(m, last->topic) == NULL &&
        m->taken_ms - a->response_ms < ACTION_VERIFY_TIMEOUT_MS) {
        return BATCH_STEP_WAIT;
    }
    return batch_select_next(a) ? BATCH_STEP_SEND : BATCH_STEP_END;
}

/* The change has taken effect once a new plan is empty. */
static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    struct action_plan rest = {0};
    apply_plan(&rest, &a->spec, m, NULL);
    if (rest.possible) {
        text_add(now, "%d difference%s left", rest.change_count, text_plural(rest.change_count));
    } else if (!rest.already_applied) {
        text_add(now, "the cluster cannot be compared with the plan");
    } else {
        text_add(now, "%s", a->spec.undo ? "as planned" : "the cluster matches the file");
    }
    arena_free(&rest.arena);
    return rest.already_applied;
}

static void list_rights(struct right_list *out, const struct action_plan *plan,
                        UNUSED const struct action_spec *spec)
{
    FOR_EACH(row, plan->rows, plan->change_count) {
        const struct apply_row *data = row->data;
        if (data->topic == NULL || data->topic[0] == '\0' || data->step == APPLY_MOVE_REPLICAS) {
            bool is_config = data->change.key != NULL || data->step == APPLY_SET_QUOTAS ||
                             data->step == APPLY_DELETE_QUOTAS;
            rights_add(out, ACL_CLUSTER, NULL, is_config ? ACL_ALTER_CONFIGS : ACL_ALTER);
        } else {
            rights_add(out, ACL_TOPIC, data->topic,
                       data->step == APPLY_CREATE_TOPICS    ? ACL_CREATE
                       : data->step == APPLY_DELETE_TOPICS  ? ACL_DELETE
                       : data->step == APPLY_ADD_PARTITIONS ? ACL_ALTER
                                                            : ACL_ALTER_CONFIGS);
        }
    }
}

const struct action_ops action_apply = {
    .name = "apply",
    .sharing = SHARES_PLAN,
    .parameters = parameters,
    .parse = parse,
    .reads.poll_scope = poll_scope,
    .reads.query = query,
    .reads.is_fresh = is_fresh,
    .rights.list = list_rights,
    .plan = apply_plan,
    .preview.row = format_row,
    .send = apply_send,
    .can_validate = true,
    .advance = advance,
    .verify = verify,
    .outcome.failed = "Nothing was applied",
    .outcome.api = "one of these changes",
    .outcome.unknown = "Some changes may have been made. Run the command again to make the others.",
    .replay.lasting_effect = "the effects of the settings and ACLs while they applied",
    .replay.undo = undo,
    .replay.checks_topic_ids = true,
};
