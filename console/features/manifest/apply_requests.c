/* Sends a batch of `cluster apply` as a sequence of requests, which the first failure ends.
 *
 * The whole plan is validated before its first change. DeleteTopics, reassignments and the ACL APIs
 * cannot validate, so the operator's authorized operations (KIP-430) are checked for them instead.
 */

#include "common/wire/acl_operations.h"
#include "console/client/admin/configs.h"
#include "console/client/admin/topics.h"
#include "console/core/engine/partition_requests.h"
#include "console/features/manifest/apply.h"
#include "console/features/security/security.h"

/* Kafka's controller refuses a request that takes more than 10,000 metadata records. */
enum { RECORDS_PER_REQUEST = 1000, ASSUMED_PARTITIONS = 10 };

struct sequence {
    const char *path; /* NULL for an undo. */
    bool is_dry_run;
    int from; /* The current request has the plan's rows [from, to). */
    int to;
    int answered; /* The number of those rows that have a result. */
    struct admin cluster_check; /* The engine's callback for that request. */
};

static const struct apply_row *row_at(const struct admin_request *r, int row)
{
    return r->plan->rows[row].data;
}

/* Returns the end of the rows that must be in the same request as `first`. */
static int end_of_group(const struct admin_request *r, int first)
{
    int end = first + 1;
    while (end < r->plan->row_count && r->plan->rows[end].joins_previous) {
        end++;
    }
    return end;
}

/* A request has the rows of one step and, for quotas, of one entity. Policies share a request
 * because they constrain each other. */
static bool may_share_request(const struct apply_row *a, const struct apply_row *b)
{
    bool shares = a->step == b->step;
    for (int i = 0; i < QUOTA_ENTITIES; i++) {
        shares = shares && str_equal(a->entry.entity[i], b->entry.entity[i]);
    }
    return shares;
}

static int end_of_request(const struct admin_request *r, int from, int limit)
{
    int to = from;
    for (int records = 0; to < limit && may_share_request(row_at(r, from), row_at(r, to));) {
        const struct apply_row *row = row_at(r, to);
        int end = end_of_group(r, to);
        records += end - to;
        if (row->step == APPLY_CREATE_TOPICS || row->step == APPLY_ADD_PARTITIONS) {
            records += MAX(row->wanted->partitions.value, ASSUMED_PARTITIONS);
        }
        if (to > from && records > RECORDS_PER_REQUEST) {
            break;
        }
        to = end;
    }
    return to;
}

/* Reports the error of rows [from, to) at the config or quota that the broker's message names. The
 * longest name counts, because local.retention.ms contains retention.ms. */
static void report_error(struct admin_request *r, int from, int to, struct admin_entry result)
{
    const struct sequence *s = r->data;
    const char *message =
        result.message[0] != '\0' ? result.message : "the broker refused the change";
    int blamed = from;
    size_t longest = 0;
    for (int i = from; i < to; i++) {
        const struct apply_row *row = row_at(r, i);
        const char *key = row->topic != NULL ? row->change.key : row->entry.quota;
        bool is_other_policy = row->step == APPLY_POLICIES &&
                               strstr(message, TEXT_FORMAT("policy %s*", row->entry.prefix)) !=
                                   strstr(message, "policy ");
        if (key != NULL && !is_other_policy && strlen(key) > longest &&
            strstr(message, key) != NULL) {
            blamed = i;
            longest = strlen(key);
        }
    }
    const struct apply_row *row = row_at(r, blamed);
    bool blames_factor = result.code == KAFKA_INVALID_REPLICATION_FACTOR && row->wanted != NULL &&
                         row->wanted->replicas.value > 0;
    if (result.code == KAFKA_POLICY_VIOLATION && row->topic != NULL &&
        FIND_INDEX(i, r->plan->row_count, row_at(r, i)->step == APPLY_POLICIES) >= 0) {
        message = arena_printf(
            &r->arena, "%s; rules change after topics, so apply the policies alone first", message);
    }
    admin_request_set_error(r, result.code, message);
    err_wrap(&r->message, "%s", r->plan->rows[blamed].topic);
    if (s->path != NULL) {
        err_wrap(&r->message, "%s:%d", s->path,
                 blames_factor ? row->wanted->replicas.line : row->line);
    }
}

static void record_result(struct admin_request *r, int from, int to, struct admin_entry result)
{
    struct sequence *s = r->data;
    s->answered += to - from;
    if (action_error_takes_priority(result.code, r->result.code)) {
        report_error(r, from, to, result);
    }
    for (int i = from; !r->validate_only && i < to; i++) {
        admin_request_add_row_result(r, i, result.code, result.message);
    }
}

static void record_topic(struct admin_request *r, struct admin_entry result)
{
    const struct sequence *s = r->data;
    for (int i = s->from; i < s->to; i++) {
        if (str_equal(result.name, row_at(r, i)->topic)) {
            record_result(r, i, end_of_group(r, i), result);
            return;
        }
    }
}

/* `operations` is negative if the broker does not report them. */
static struct admin_entry check_right(int32_t operations, int32_t needed, enum kafka_error code,
                                      const char *message)
{
    bool is_denied = operations >= 0 && (operations & needed) == 0;
    return (struct admin_entry){.code = is_denied ? code : KAFKA_NONE, .message = message};
}

static void send_next(struct admin_request *r);

/* If a result is missing, the engine reports an unknown outcome. */
static void continue_sequence(struct admin_request *r)
{
    const struct sequence *s = r->data;
    if (r->result.code == KAFKA_NONE && s->answered == s->to - s->from) {
        send_next(r);
    }
}

static void read_topics(struct admin_request *r, const struct admin_result *result)
{
    FOR_EACH_ITEM(topic, result->entries) {
        record_topic(r, *topic);
    }
    continue_sequence(r);
}

static void read_topic_rights(struct admin_request *r, const struct admin_result *result)
{
    const struct sequence *s = r->data;
    FOR_EACH_ITEM(t, ((const struct admin_metadata *)result)->topics) {
        struct admin_entry right = check_right(
            row_at(r, s->from)->may_be_denied ? t->authorized_operations : -1, KAFKA_DELETE,
            KAFKA_TOPIC_AUTHORIZATION_FAILED, "pruning requires Delete on the topic");
        right.name = t->name;
        record_topic(r, right);
    }
    continue_sequence(r);
}

static void read_cluster_rights(struct admin_request *r, const struct admin_result *result)
{
    const struct sequence *s = r->data;
    record_result(r, s->from, s->to,
                  check_right(((const struct admin_cluster *)result)->authorized_operations,
                              KAFKA_ALTER, KAFKA_CLUSTER_AUTHORIZATION_FAILED,
                              "changing ACLs or replicas requires Alter on the cluster"));
    continue_sequence(r);
}

static void read_entries(struct admin_request *r, const struct admin_result *result)
{
    const struct sequence *s = r->data;
    if (row_at(r, s->from)->entry.kind != SECURITY_ACL) {
        record_result(r, s->from, s->to, admin_entry_at(result, 0));
    } else {
        for (int i = s->from; i < s->to; i++) {
            record_result(r, i, i + 1, admin_entry_at(result, i - s->from));
        }
    }
    continue_sequence(r);
}

/* Without DescribeCluster, as on Redpanda 24, the rights stay unknown until the change is sent. */
static void on_cluster_check(void *ctx, const struct admin_result *result)
{
    static const struct admin_cluster unknown = {.authorized_operations = -1};
    const struct sequence *s = ctx;
    s->cluster_check.done(s->cluster_check.ctx,
                          result->error == ERR_UNSUPPORTED ? &unknown.result : result);
}

static void send_topics(struct admin_request *r, struct sequence *s, enum apply_step step)
{
    size_t capacity = (size_t)(s->to - s->from);
    struct resource_change *topics = arena_array(&r->arena, capacity, sizeof *topics);
    struct config_change *config = arena_array(&r->arena, capacity, sizeof *config);
    const char **names = arena_array(&r->arena, capacity, sizeof *names);
    int count = 0;
    for (int i = s->from; i < s->to; i++) {
        const struct apply_row *row = row_at(r, i);
        if (!r->plan->rows[i].joins_previous) {
            names[count] = row->topic;
            topics[count++] = (struct resource_change){row->topic, .configs = {config, 0}};
        }
        if (row->change.key != NULL) {
            *config++ = row->change;
            topics[count - 1].configs.count++;
        } else if (row->wanted != NULL) {
            topics[count - 1].partitions = row->wanted->partitions.value;
            topics[count - 1].replicas = row->wanted->replicas.value;
        }
    }
    if (step == APPLY_CREATE_TOPICS) {
        admin_create_topics(admin_request_admin(r, read_topics), topics, count);
    } else if (row_at(r, s->from)->change.key != NULL) {
        admin_alter_configs(admin_request_admin(r, read_topics),
                            topics->name[0] == '\0' ? CONFIG_RESOURCE_BROKER
                                                    : CONFIG_RESOURCE_TOPIC,
                            topics, count);
    } else if (step == APPLY_ADD_PARTITIONS) {
        admin_add_partitions(admin_request_admin(r, read_topics), topics, count);
    } else if (!r->validate_only) {
        admin_delete_topics(admin_request_admin(r, read_topics), names, count);
    } else {
        admin_describe_topics(admin_request_admin(r, read_topic_rights), names, count,
                              (struct admin_topic_query){.with_operations = true});
    }
}

static void send_next(struct admin_request *r)
{
    struct sequence *s = r->data;
    if (r->validate_only && s->to == r->plan->change_count && !s->is_dry_run) {
        r->validate_only = false;
        s->to = r->batch.from;
    }
    s->answered = 0;
    s->from = s->to;
    s->to = end_of_request(r, s->from,
                           r->validate_only ? r->plan->change_count
                                            : MIN(r->batch.to, r->plan->change_count));
    if (!r->validate_only && r->batch.phase != ACTION_PHASE_RESOURCE) {
        admin_request_send_partitions(r);
    } else if (s->to == s->from) {
        admin_request_set_result(r, KAFKA_NONE, "");
    } else if (row_at(r, s->from)->topic != NULL) {
        send_topics(r, s, row_at(r, s->from)->step);
    } else if (r->validate_only && (row_at(r, s->from)->entry.kind == SECURITY_ACL ||
                                    row_at(r, s->from)->step == APPLY_MOVE_REPLICAS)) {
        s->cluster_check = admin_request_admin(r, read_cluster_rights);
        admin_describe_cluster(admin_request_admin_with(r, on_cluster_check, s),
                               (struct admin_cluster_query){.with_operations = true});
    } else {
        alter_security_send_rows(admin_request_admin(r, read_entries), r->plan->rows + s->from,
                                 s->to - s->from);
    }
}

void apply_send(struct admin_request *r, const struct action *a)
{
    const struct apply_spec *spec = a->spec.data;
    struct sequence s = {spec->wanted.path, r->validate_only, .to = r->batch.from};
    r->data = arena_dup(&r->arena, &s, sizeof s);
    r->validate_only = a->sent_count <= 1;
    send_next(r);
}
