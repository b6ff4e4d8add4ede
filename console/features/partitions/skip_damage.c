/* Gives up the records of a damaged range that cannot be repaired, so that consumers can read past
 * it. One replica replaces the range with an empty batch, and the others repair themselves from
 * that replica. The action is done when no live replica reports the range. */

#include "common/wire/kafka_error.h"
#include "console/client/admin/private_apis.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/consequences.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/storage/damage.h"
#include "console/core/snapshot/storage/tiering.h"
#include "console/features/partitions/kinds.h"

struct skip_args {
    int64_t offset; /* In the damaged range, or MODEL_NONE if there is only one range. */
};

static enum err set_partition(struct action_spec *spec, const char *word, struct err_text *text)
{
    ((struct skip_args *)spec->data)->offset = MODEL_NONE;
    return action_spec_set_partition(spec, word, text);
}

static const char *parse_offset(void *member, const char *word)
{
    return str_parse_unsigned(word, INT64_MAX, member) ? NULL : "an offset in the damaged range";
}

static const struct parameter parameters[] = {
    {PARAMETER_ARGUMENT, STORED_IN(struct skip_args, offset), .parse = parse_offset},
    {.name = NULL},
};

static bool is_requested(const struct action_spec *spec, const struct damaged_range *r)
{
    int64_t offset = ((const struct skip_args *)spec->data)->offset;
    return r->partition == spec->partition && strcmp(r->topic, spec->topic) == 0 &&
           (offset == MODEL_NONE || offset == r->first_offset ||
            (offset > r->first_offset && offset < r->next_offset));
}

/* Replicas can report ranges of different lengths around the same batch. The shortest one loses the
 * fewest records. Among equals, the leader's helps consumers at once. */
static bool is_better_target(const struct damaged_range *r, const struct damaged_range *best,
                             int32_t leader)
{
    int64_t length = r->next_offset - r->first_offset;
    int64_t best_length = best->next_offset - best->first_offset;
    return length < best_length || (length == best_length && r->broker == leader);
}

/* Returns the range to skip, or NULL with the reason in the plan's notice. */
static const struct damaged_range *choose_range(struct action_plan *plan,
                                                const struct action_spec *spec,
                                                const struct model *m, int32_t leader)
{
    const struct damaged_range *best = NULL;
    bool is_remote = false;
    struct damage_cursor at = {0};
    for (const struct damaged_range *r; (r = damage_next(m, &at)) != NULL;) {
        if (!is_requested(spec, r)) {
            continue;
        }
        if (r->segment_offset < 0) {
            is_remote = true;
            continue;
        }
        if (best != NULL && !damage_overlaps(r, best)) {
            text_add(plan->notice,
                     "Cannot skip: the partition has several damaged ranges, such as %s and %s. "
                     "Add an offset to choose one.",
                     damage_offsets_text(best, TEXT_BUFFER), damage_offsets_text(r, TEXT_BUFFER));
            return NULL;
        }
        best = best == NULL || is_better_target(r, best, leader) ? r : best;
    }
    if (best == NULL && is_remote) {
        text_add(plan->notice, "Cannot skip: the range is in remote storage. Restore its objects, "
                               "move the consumers past it, or delete all records up to its end.");
    } else if (best == NULL) {
        text_add(plan->notice, "Cannot skip: no running replica reports damage %s.%s",
                 ((const struct skip_args *)spec->data)->offset == MODEL_NONE ? "in this partition"
                                                                              : "at this offset",
                 damage_count_unlisted(m) > 0
                     ? " Some brokers have more ranges than they list; skip listed ones first."
                     : " \"barnabas partition list --damage\" shows the ranges.");
    }
    return best;
}

/* Returns the broker's range that overlaps `range`, or NULL. */
static const struct damaged_range *find_overlap(const struct model *m, int32_t broker,
                                                const struct damaged_range *range)
{
    struct damage_cursor at = {0};
    for (const struct damaged_range *r; (r = damage_next(m, &at)) != NULL;) {
        if (r->broker == broker && r->segment_offset >= 0 && damage_overlaps(r, range)) {
            return r;
        }
    }
    return NULL;
}

struct replica_survey {
    int32_t repairing;      /* A broker that is still repairing the range, or MODEL_NO_BROKER. */
    char offline[TEXT_MAX]; /* The ids of the replicas that cannot be asked. */
};

static struct replica_survey describe_replicas(struct action_plan *plan, const struct model *m,
                                               const struct model_partition *p,
                                               const struct damaged_range *range)
{
    struct replica_survey survey = {.repairing = MODEL_NO_BROKER};
    char *detail = action_add_detail(plan, "replicas");
    for (int i = 0; i < p->replica_count; i++) {
        int32_t id = p->replicas[i].broker;
        const struct damaged_range *r = find_overlap(m, id, range);
        bool is_offline = p->replicas[i].offline || !model_broker_responds(m, id);
        text_add(detail, "%sbroker %d %s", i == 0 ? "" : "; ", (int)id,
                 is_offline                       ? "is offline and was not asked"
                 : r != NULL                      ? "is damaged"
                 : range->state == DAMAGE_NO_COPY ? "was asked and has no copy"
                                                  : "has not provided a copy");
        if (is_offline) {
            text_add(survey.offline, "%s%d", survey.offline[0] == '\0' ? "" : ", ", (int)id);
        } else if (r != NULL && r->state == DAMAGE_REPAIRING) {
            survey.repairing = id;
        }
    }
    return survey;
}

static void add_warnings(struct action_plan *plan, const struct model *m,
                         const struct damaged_range *range, const struct replica_survey *survey)
{
    if (survey->offline[0] != '\0') {
        PLAN_DETAIL(plan, "warning",
                    "Offline broker %s may have an intact copy. If you can, start it instead.",
                    survey->offline);
    } else if (range->state == DAMAGE_SOURCE_UNAVAILABLE) {
        PLAN_DETAIL(plan, "warning",
                    "Broker %d cannot reach a replica that may have an intact copy. If you can, "
                    "restore that connection instead.",
                    (int)range->broker);
    }
    /* Damaged bytes do not reveal their kind. Only a cluster without transactions has no markers.
     */
    bool may_have_markers =
        model_may_hide_names(&m->security) || model_find_topic(m, "__transaction_state") != NULL;
    if (strcmp(range->topic, TIERING_METADATA_TOPIC) == 0) {
        PLAN_DETAIL(
            plan, "risk",
            "New brokers will never learn of the remote segments that this range describes. "
            "Instead, delete the records before offset %lld with kafka-delete-records.sh.",
            (long long)range->next_offset);
    } else if (model_topic_is_internal(m, range->topic)) {
        PLAN_DETAIL(plan, "risk",
                    "The range holds coordinator state. %s may return to older values.",
                    strcmp(range->topic, "__transaction_state") == 0
                        ? "Transactions may hang, and producer epochs"
                    : strcmp(range->topic, "__share_group_state") == 0
                        ? "Start offsets and acknowledgements"
                        : "Committed offsets and group members");
    } else if (may_have_markers) {
        PLAN_DETAIL(plan, "risk",
                    "If producers use transactions here, the range may hold transaction markers. A "
                    "transaction may then be incomplete, hang, or change its outcome.");
    }
    if (!model_topic_is_internal(m, range->topic)) {
        PLAN_DETAIL(plan, "risk",
                    "If the topic is compacted, a key may return to an older or deleted value.");
    }
}

static void plan_range(struct action_plan *plan, const struct model *m,
                       const struct model_partition *p, const struct damaged_range *range)
{
    char offsets[TEXT_MAX];
    int64_t records = range->next_offset - range->first_offset;
    PLAN_DETAIL(plan, "range", "%s: at most %lld record%s in %s",
                damage_offsets_text(range, offsets), (long long)records, text_plural(records),
                TEXT_SIZE(range->size_bytes));
    struct replica_survey survey = describe_replicas(plan, m, p, range);
    if (survey.repairing != MODEL_NO_BROKER) {
        text_add(plan->notice, "Cannot skip: broker %d is repairing this range. Wait for it.",
                 (int)survey.repairing);
        return;
    }
    add_warnings(plan, m, range, &survey);
    action_resource_begin(plan, 1);
    struct action_row *row = action_resource_row(
        plan, arena_printf(&plan->arena, "%s-%d", range->topic, (int)range->partition), offsets,
        arena_printf(&plan->arena, "an empty batch on broker %d", (int)range->broker));
    struct damaged_range *copy = arena_dup(&plan->arena, range, sizeof *range);
    copy->topic = arena_strdup(&plan->arena, range->topic);
    row->data = copy;
    row->topic_id = p->topic->id;
    PLAN_EFFECT(plan, EFFECT_HIDES_RECORDS, range->topic, range->partition,
                .from = range->first_offset, .to = range->next_offset);
    text_format(plan->confirm_name, "%s", row->topic);
    plan->possible = plan->needs_verification = true;
    plan->irreversible = "skipped records cannot be restored";
}

/* Returns true if the log directories of all responding replicas were read at or after `since_ms`.
 */
static bool has_reports(const struct model *m, const struct model_partition *p, int64_t since_ms)
{
    for (int i = 0; p != NULL && i < p->replica_count; i++) {
        int32_t id = p->replicas[i].broker;
        if (model_broker_responds(m, id) && model_find_broker(m, id)->dirs_read_ms < since_ms) {
            return false;
        }
    }
    return true;
}

static bool plan_skip(struct action_plan *plan, const struct action_spec *spec,
                      const struct model *m, struct err_text *text)
{
    const struct model_partition *p = action_find_partition(spec, m, text);
    const char *error = m->parts[MODEL_LOG_DIRS].error;
    text_add(plan->title, "Skip damaged records of %s-%d", TEXT_SAFE(spec->topic),
             (int)spec->partition);
    if (p == NULL) {
        return false;
    }
    bool is_reported = ARRAY_ANY(replica, p->replicas, p->replica_count,
                                 damage_is_reported_by(model_find_broker(m, replica->broker)));
    if (error != NULL && !(is_reported && has_reports(m, p, 1))) {
        text_add(plan->notice, "Cannot read the log directories: %s.", TEXT_SAFE(error));
    } else if (!has_reports(m, p, 1)) {
        PLAN_WAIT(plan, "Waiting for the replicas to report their damaged ranges.");
    } else if (!is_reported) {
        text_add(plan->notice, "Cannot skip: no replica of this partition is on a running "
                               "barnabasd. Apache Kafka does not report or skip damage.");
    } else {
        const struct damaged_range *range = choose_range(plan, spec, m, p->leader);
        if (range != NULL) {
            plan_range(plan, m, p, range);
        }
    }
    return true;
}

static bool is_fresh(const struct action_spec *spec, const struct model *m, int64_t since_ms,
                     char why[TEXT_MAX])
{
    return action_cluster_fresh(spec, m, since_ms, why) &&
           has_reports(m, model_find_partition(m, spec->topic, spec->partition), since_ms);
}

static const struct damaged_range *range_of(const struct action *a)
{
    return a->plan.rows[0].data;
}

static void send_request(struct admin_request *r, const struct action *a)
{
    const struct damaged_range *range = range_of(a);
    struct skip_damage_request body = {.topic = wire_str(range->topic),
                                       .topic_id = a->plan.rows[0].topic_id,
                                       .partition = range->partition,
                                       .first_offset = range->first_offset,
                                       .next_offset = range->next_offset,
                                       .accept_unavailable_source =
                                           range->state == DAMAGE_SOURCE_UNAVAILABLE};
    admin_skip_damage(admin_request_admin(r, NULL), range->broker, body);
}

/* Lists the brokers that still report damage in the skipped range, and returns true if any does. */
static bool list_still_damaged(const struct action *a, const struct model *m, char ids[TEXT_MAX])
{
    for (int i = 0; i < m->broker_count; i++) {
        if (find_overlap(m, m->brokers[i].id, range_of(a)) != NULL) {
            text_add(ids, "%s%d", ids[0] == '\0' ? "" : ", ", (int)m->brokers[i].id);
        }
    }
    return ids[0] != '\0';
}

static enum batch_step await_replicas(struct action *a, const struct model *m, char why[TEXT_MAX])
{
    char ids[TEXT_MAX] = "";
    batch_mark_rows(a, ACTION_ROW_DONE);
    if (!list_still_damaged(a, m, ids)) {
        return BATCH_STEP_END;
    }
    text_add(why, "broker %d skipped the range, but broker %s still reports damage there",
             (int)range_of(a)->broker, ids);
    return m->taken_ms - a->response_ms > ACTION_VERIFY_TIMEOUT_MS ? BATCH_STEP_STOP
                                                                   : BATCH_STEP_WAIT;
}

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    char ids[TEXT_MAX] = "";
    bool is_damaged = list_still_damaged(a, m, ids);
    text_add(now, "%s%s",
             is_damaged ? "damaged on broker " : "no running replica reports damage there", ids);
    return !is_damaged;
}

static void format_row(const struct action_row *row, char out[TEXT_MAX])
{
    text_add(out, "%s -> %s", row->from_text, row->to_text);
}

static void format_success(const struct action *a, char headline[TEXT_MAX])
{
    const struct action_row *row = &a->plan.rows[0];
    text_add(headline, "Skipped %s of %s. Broker %d keeps the damaged bytes beside the segment.",
             row->from_text, TEXT_SAFE(row->topic), (int)range_of(a)->broker);
}

static const char *advise(enum kafka_error code)
{
    switch (code) {
    case KAFKA_TOPIC_AUTHORIZATION_FAILED:
        return "Skipping a range requires Delete on the topic.";
    case KAFKA_OFFSET_OUT_OF_RANGE:
    case KAFKA_OPERATION_NOT_ATTEMPTED:
        return "Nothing was changed. Check the range with: barnabas partition list --damage";
    default:
        return action_common_advice(code);
    }
}

static void list_rights(struct right_list *out, UNUSED const struct action_plan *plan,
                        const struct action_spec *spec)
{
    rights_add(out, ACL_TOPIC, spec->topic, ACL_DELETE);
}

const struct action_ops action_skip_damage = {
    .name = "skip-damage",
    .sharing = SHARES_PLAN,
    .arguments = {set_partition},
    .parameters = parameters,
    .reads.needs = {.parts = 1u << MODEL_LOG_DIRS, .current_damage = true},
    .rights.list = list_rights,
    .plan = plan_skip,
    .send = send_request,
    .reads.is_fresh = is_fresh,
    .preview.confirm_hint = "y: skip",
    .outcome.failed = "Skip failed",
    .outcome.state_label = "range",
    .preview.row = format_row,
    .outcome.done = format_success,
    .outcome.unknown =
        "The range may have been skipped. Check it with: barnabas partition list --damage",
    .outcome.advice = advise,
    .verify = verify,
    .advance = await_replicas,
    .replay.irreversible = "skipped records cannot be restored",
};
