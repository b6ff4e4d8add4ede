/* Recreates topics from their strays after the loss of all metadata.
 *
 * Happy path: each topic is one AdoptTopic request. The groups' topics follow the others, so that
 * no consumer finds a topic without its offsets, and automatic topic creation resumes last.
 *
 * Failure modes: the first error ends the command. A repeated command finds only the strays that
 * are left, and the same outcomes, because the old transaction log never changes. */
#include <fnmatch.h>

#include "common/wire/kafka_error.h"
#include "console/client/admin/private_apis.h"
#include "console/core/engine/action_ops.h"
#include "console/features/topics/held_topics.h"
#include "console/features/topics/kinds.h"
#include "console/features/topics/stray_survey.h"

enum { USUAL_REPLICATION_FACTOR = 3, ONLINE_TIMEOUT_MS = 50000, LISTED_PARTITIONS_MAX = 20 };

static const struct parameter parameters[] = {
    {PARAMETER_ARGUMENT, .value = "NAME...", STORED_IN(struct stray_selection, names)},
    {OPTION_NO_GROUPS, STORED_IN(struct stray_selection, skips_groups)},
    {OPTION_ALLOW_LOSS, STORED_IN(struct stray_selection, allows_loss)},
    {.name = nullptr},
};

static enum err parse(struct action_spec *spec, UNUSED struct err_text *text)
{
    spec->extra_timeout_ms = ONLINE_TIMEOUT_MS;
    return ERR_NONE;
}

static bool is_adopted(const struct stray_topic *topic)
{
    return topic->is_selected && topic->role <= STRAY_ROLE_GROUPS;
}

static int32_t last_partition(const struct stray_topic *topic)
{
    return topic->partitions.items[topic->partitions.count - 1].copies->is.partition;
}

/* A lost disk lowers the number of copies, and an old reassignment raises it. */
static int16_t guess_replication_factor(const struct stray_topic *topic)
{
    int fewest = INT16_MAX;
    int most = 0;
    FOR_EACH_ITEM(partition, topic->partitions) {
        fewest = MIN(fewest, partition->count);
        most = MAX(most, partition->count);
    }
    return (int16_t)MIN(most, MAX(fewest, USUAL_REPLICATION_FACTOR));
}

static struct adopt_topic_request *build_request(const struct stray_topic *topic,
                                                 struct arena *arena)
{
    struct adopt_topic_request *body = arena_alloc(arena, sizeof *body);
    body->name = wire_str(arena_strdup(arena, topic->first->name));
    body->topic_id = topic->first->is.topic_id;
    body->replication_factor = guess_replication_factor(topic);
    ITEMS_NEW(arena, body->partitions,
              MAX(last_partition(topic) + 1, topic->first->is.configured_partitions));
    FOR_EACH_ITEM(p, topic->partitions) {
        int32_t *brokers =
            ITEMS_NEW(arena, body->partitions.items[p->copies->is.partition].brokers, p->count);
        for (int i = 0; i < p->count; i++) {
            brokers[i] = p->copies[(p->leader + i) % p->count].broker;
            body->last_epoch = MAX(body->last_epoch, p->logs[i].last_epoch);
            body->next_producer_id = MAX(body->next_producer_id, p->logs[i].next_producer_id);
        }
    }
    return body;
}

static char *describe_topic(const struct stray_topic *topic, const struct adopt_topic_request *body,
                            char out[TEXT_MAX])
{
    int64_t bytes = ARRAY_SUM(int64_t, p, topic->partitions.items, topic->partitions.count,
                              p->copies[p->leader].is.size_bytes);
    text_add(out, "id %s, %d partition%s, replication factor %d, %s", UUID_TEXT(&body->topic_id),
             (int)body->partitions.count, text_plural(body->partitions.count),
             body->replication_factor, TEXT_SIZE(bytes));
    int empty = body->partitions.count - topic->partitions.count;
    if (empty > 0) {
        text_add(out, "; %d without a stray will be empty", empty);
    }
    for (int i = 0, listed = 0; i < body->partitions.count && empty <= LISTED_PARTITIONS_MAX; i++) {
        if (body->partitions.items[i].brokers.count == 0) {
            text_add(out, "%s %d", listed++ == 0 ? ": partition" : ",", i);
        }
    }
    return out;
}

/* Such a row has no request, and shares the result of its topic. */
static void add_partition_row(struct action_plan *plan, const struct surveyed_replica *copy,
                              const char *text)
{
    action_resource_row(plan, TEXT_FORMAT("%s-%d", copy->name, (int)copy->is.partition), NULL,
                        text);
}

static void list_unequal_strays(struct action_plan *plan, const struct stray_partition *p)
{
    const struct inspect_stray_response *best = &p->logs[p->leader];
    if (!best->is_damaged &&
        ARRAY_ALL(log, p->logs, p->count,
                  log->last_epoch == best->last_epoch && log->end_offset == best->end_offset)) {
        return;
    }
    char text[TEXT_MAX] = "";
    for (int i = 0; i < p->count; i++) {
        int at = (p->leader + i) % p->count;
        text_add(text, "%s %d has epoch %d, end offset %" PRId64 "%s",
                 i == 0 ? "leader" : "; broker", (int)p->copies[at].broker,
                 (int)p->logs[at].last_epoch, p->logs[at].end_offset,
                 p->logs[at].is_damaged ? ", and damage" : "");
    }
    add_partition_row(plan, p->copies, text);
}

static void add_topic(struct action_plan *plan, const struct stray_survey *s,
                      const struct stray_topic *topic)
{
    struct adopt_topic_request *body = build_request(topic, &plan->arena);
    plan->created = arena_strdup(&plan->arena, topic->first->name);
    struct action_row *row = action_resource_row(plan, topic->first->name, NULL,
                                                 describe_topic(topic, body, TEXT_BUFFER));
    row->topic_id = body->topic_id;
    row->data = body;
    int open_count = 0;
    FOR_EACH_ITEM(partition, topic->partitions) {
        list_unequal_strays(plan, partition);
        open_count += partition->logs[partition->leader].open_transactions.count;
    }
    ITEMS_RESERVE(&plan->arena, body->transactions, open_count);
    FOR_EACH(open, s->transactions.items, open_count > 0 ? s->transactions.count : 0) {
        if (!uuid_equal(&open->copy->is.topic_id, &body->topic_id) ||
            strcmp(open->copy->name, row->topic) != 0) {
            continue;
        }
        bool commits = open->outcome == ADOPTION_COMMITTED;
        body->transactions.items[body->transactions.count++] =
            (struct adopt_topic_request_transaction){open->copy->is.partition, open->is.producer_id,
                                                     open->is.first_offset, commits};
        add_partition_row(
            plan, open->copy,
            TEXT_FORMAT("%s transaction %s of producer %" PRId64 " from offset %" PRId64 ": %s",
                        commits ? "commit" : "abort", text_or(open->transactional_id, "(unknown)"),
                        open->is.producer_id, open->is.first_offset,
                        open->outcome == ADOPTION_UNDECIDED ? "no outcome was recorded"
                                                            : "this is its recorded outcome"));
    }
}

#define REFUSE(plan, ...)                                                                          \
    ((plan)->possible ? ((plan)->possible = false, PLAN_NOTE(plan, __VA_ARGS__)) : (void)0)

static void review_topic(struct action_plan *plan, const struct stray_topic *topic)
{
    const char *name = TEXT_SAFE(topic->first->name);
    int32_t configured = topic->first->is.configured_partitions;
    if (topic->first->is.is_name_taken && topic->role == STRAY_ROLE_GROUPS) {
        REFUSE(
            plan,
            "This cluster already has its own %s, which is never replaced. Add --no-groups to "
            "do without the old offsets. To keep them, stop all nodes, move __cluster_metadata-0 "
            "away, and run `barnabasd format --config FILE --keep-partitions` on each.",
            name);
    } else if (topic->first->is.is_name_taken) {
        REFUSE(plan,
               "A live topic has the name %s, and is never replaced. Delete it first, or name only "
               "the other topics.",
               name);
    } else if (topic->is_ambiguous) {
        REFUSE(plan, "Several topics had the name %s. Add the id of one of them to the command.",
               name);
    } else if (configured > 0 && last_partition(topic) >= configured) {
        REFUSE(plan,
               "%s had more than the %d partitions that broker %d is configured for. Restore the "
               "former setting, by which the groups are found, and restart the brokers.",
               name, (int)configured, (int)topic->first->broker);
    }
}

/* Returns true if the cluster creates no topics automatically. */
static bool review_brokers(struct action_plan *plan, const struct action_spec *spec)
{
    const struct stray_survey *s = spec->queried;
    char *searched = action_add_detail(plan, "brokers");
    bool awaits_adoption = false;
    bool may_reuse_ids = false;
    text_add(searched, "start any that is missing, since it may have the best copy; searched:");
    FOR_EACH_ITEM(broker, s->brokers) {
        const struct list_adoptable_response *listing = broker->listing;
        if ((listing == NULL || listing->has_offline_dir) &&
            !stray_selection_of(spec)->allows_loss) {
            REFUSE(plan,
                   "Broker %d %s, and may have the best copy of a partition. Bring it back, or "
                   "add --allow-loss.",
                   (int)broker->id, listing == NULL ? "is down" : "has an offline log directory");
        }
        if (listing != NULL) {
            text_add(searched, " %d", (int)broker->id);
            awaits_adoption |= listing->awaits_adoption;
            may_reuse_ids |= listing->may_reuse_producer_ids;
        }
    }
    if (may_reuse_ids) {
        PLAN_DETAIL(plan, "producers",
                    "this cluster has handed out ids that the strays may contain, so new records "
                    "could be taken for duplicates; stop the producers now, and give transactional "
                    "ones new ids");
    }
    if (s->has_damaged_outcomes && !stray_selection_of(spec)->allows_loss) {
        REFUSE(plan, "The old __transaction_state is damaged, so a committed transaction may be "
                     "aborted. Review the transactions, and add --allow-loss.");
    }
    return awaits_adoption;
}

static bool has_role(const struct stray_survey *s, enum stray_role role, bool is_selected)
{
    return ARRAY_ANY(t, s->topics.items, s->topics.count,
                     t->role == role && t->is_selected == is_selected);
}

static void describe_losses(struct action_plan *plan, const struct stray_survey *s)
{
    PLAN_DETAIL(plan, "access", "the ACLs are lost, with the users and quotas; create them again");
    PLAN_DETAIL(plan, "configs",
                "unknown, so nothing expires or is compacted until you set retention.ms, "
                "retention.bytes and cleanup.policy");
    PLAN_DETAIL(plan, "partitions",
                "one that was never written has no stray; correct a count that is too low with "
                "`topic alter --partitions` before producers start");
    if (has_role(s, STRAY_ROLE_GROUPS, false)) {
        PLAN_DETAIL(plan, "groups",
                    "their offsets are not adopted, and cannot be once a consumer connects");
    }
    if (has_role(s, STRAY_ROLE_REMOTE, false)) {
        PLAN_DETAIL(plan, "remote",
                    "only local records are adopted; the objects of tiered topics and backups stay "
                    "in the store for `backup restore`");
    }
    if (has_role(s, STRAY_ROLE_TOPIC, false)) {
        PLAN_DETAIL(plan, "others",
                    "more topics can be adopted, as long as no client has created their names");
    }
}

/* A live topic counts as a match, so that the command can be repeated. */
static bool check_names(const struct action_spec *spec, const struct model *m,
                        struct err_text *text)
{
    const struct word_list *names = &stray_selection_of(spec)->names;
    const struct stray_survey *s = spec->queried;
    FOR_EACH_ITEM(word, *names) {
        bool is_live =
            ARRAY_ANY(t, m->topics, m->topic_count,
                      fnmatch(*word, t->name, 0) == 0 || strcmp(*word, UUID_TEXT(&t->id)) == 0);
        if (!is_live && strcmp(*word, "*") != 0 &&
            !ARRAY_ANY(t, s->topics.items, s->topics.count, stray_survey_matches(t, *word))) {
            return ERR_FAIL(
                text, false,
                "no broker has a stray of %s; see `barnabas topic undelete --strays '*' --dry-run`",
                *word);
        }
    }
    FOR_EACH_ITEM(t, s->topics) {
        if (is_adopted(t) &&
            (t->first->is.partition < 0 ||
             MAX(last_partition(t), t->first->is.configured_partitions) >= ACTION_MAX_PARTITIONS)) {
            return ERR_FAIL(text, false, "a stray of %s has an invalid partition number; purge it",
                            t->first->name);
        }
    }
    return true;
}

static bool plan_adoption(struct action_plan *plan, const struct action_spec *spec,
                          const struct model *m, struct err_text *text)
{
    static const struct adopt_topic_request resume_creation = {.name = {"", 0}};
    const struct stray_survey *s = spec->queried;
    text_add(plan->title, "Adopt topics from their strays");
    if (!s->is_measured) {
        PLAN_WAIT(plan, "The brokers are still looking for their strays.");
        return true;
    }
    if (!check_names(spec, m, text)) {
        return false;
    }
    action_resource_begin(
        plan, s->transactions.count + 1 +
                  ARRAY_SUM(int, t, s->topics.items, s->topics.count, t->partitions.count + 1));
    plan->possible = true;
    bool awaits_adoption = review_brokers(plan, spec);
    FOR_EACH_ITEM(topic, s->topics) {
        if (is_adopted(topic)) {
            add_topic(plan, s, topic);
            review_topic(plan, topic);
        }
    }
    if (plan->row_count > 0) {
        describe_losses(plan, s);
    }
    if (awaits_adoption) {
        action_resource_row(plan, "(cluster)", NULL, "resume the automatic creation of topics")
            ->data = &resume_creation;
    }
    if (plan->row_count == 0 && plan->possible) {
        plan->possible = false;
        PLAN_NOTHING_TO_DO(plan, "no such topic is left to adopt.");
    }
    return true;
}

static void format_row(const struct action_row *row, char out[TEXT_MAX])
{
    text_add(out, "%s", TEXT_SAFE(row->to_text));
}

static void send_next(struct admin_request *r, const struct admin_result *previous)
{
    const struct action_plan *plan = r->plan;
    for (int sent = r->result_count; previous != NULL && r->result_count < plan->row_count;) {
        int row = r->result_count;
        if (row > sent && plan->rows[row].data != NULL && previous->code == KAFKA_NONE) {
            break;
        }
        admin_request_add_row_result(r, row, previous->code, previous->message);
    }
    if (r->result_count < plan->row_count) {
        const struct adopt_topic_request *body = plan->rows[r->result_count].data;
        admin_adopt_topic(admin_request_admin(r, send_next), *body);
    }
}

static void send_first(struct admin_request *r, UNUSED const struct action *a)
{
    send_next(r, NULL);
}

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    int total = 0;
    int online = 0;
    FOR_EACH(row, a->plan.rows, a->plan.row_count) {
        const struct adopt_topic_request *body = row->data;
        const struct model_topic *t = model_find_topic(m, row->topic);
        total += body != NULL ? body->partitions.count : 0;
        if (body != NULL && t != NULL && uuid_equal(&t->id, &row->topic_id)) {
            online +=
                ARRAY_SUM(int, p, t->partitions, t->partition_count, p->leader != MODEL_NO_BROKER);
        }
    }
    text_add(now, "%d of %d partitions online", online, total);
    return online >= total;
}

static void format_success(UNUSED const struct action *a, char headline[TEXT_MAX])
{
    text_add(headline, "Adopted. Set the topics' configs, create the ACLs, restart the clients, "
                       "and run `barnabas cluster check`.");
}

const struct action_ops action_topic_adopt = {
    .name = "topic-adopt",
    .sharing = SHARES_TITLE,
    .parameters = parameters,
    .parse = parse,
    .reads.query = stray_survey_query,
    .reads.store = true,
    .rights.on_cluster = ACL_ALTER,
    .plan = plan_adoption,
    .preview.row = format_row,
    .preview.confirm_hint = "y: adopt",
    .send = send_first,
    .can_validate = true,
    .verify = verify,
    .outcome.state_label = "topics",
    .outcome.done = format_success,
    .outcome.failed = "Adoption failed",
    .outcome.unknown = "Repeat the command, which adopts the topics that are left.",
    .replay.irreversible = "the strays become the topics' replicas",
    .replay.checks_topic_ids = true,
};
