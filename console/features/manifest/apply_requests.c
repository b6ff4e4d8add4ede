/* Sends a batch of `cluster apply` as a sequence of requests, which the first failure ends.
 *
 * The whole plan is validated before its first change. DeleteTopics, reassignments and the ACL APIs
 * cannot validate, so the operator's authorized operations (KIP-430) are checked for them instead.
 */

#include "common/wire/acl_operations.h"
#include "common/wire/messages/create_partitions.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/describe_cluster.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/messages/metadata.h"
#include "console/client/admin_client.h"
#include "console/core/engine/partition_requests.h"
#include "console/features/manifest/apply.h"
#include "console/features/security/alter_security.h"
#include "console/features/settings/resource_requests.h"

/* Kafka's controller refuses a request that takes more than 10,000 metadata records. */
enum { RECORDS_PER_REQUEST = 1000, ASSUMED_PARTITIONS = 10 };

struct sequence {
    const char *path; /* NULL for an undo. */
    bool is_dry_run;
    int from; /* The current request has the plan's rows [from, to). */
    int to;
    int answered; /* The number of those rows that have a result. */
    int16_t security_api;
    struct metadata_request *topic_check;
    void (*on_response)(void *ctx, const struct client_result *result); /* The engine's. */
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
static void report_error(struct admin_request *r, int from, int to, struct resource_result result)
{
    const struct sequence *s = r->data;
    const char *message = result.message.size > 0 ? wire_str_dup(&r->arena, result.message)
                                                  : "the broker refused the change";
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
    admin_request_set_error(r, result.code, wire_str(message));
    err_wrap(&r->message, "%s", r->plan->rows[blamed].topic);
    if (s->path != NULL) {
        err_wrap(&r->message, "%s:%d", s->path,
                 blames_factor ? row->wanted->replicas.line : row->line);
    }
}

static void record_result(struct admin_request *r, int from, int to, struct resource_result result)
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

static void record_topic(struct admin_request *r, struct wire_str name,
                         struct resource_result result)
{
    const struct sequence *s = r->data;
    for (int i = s->from; i < s->to; i++) {
        if (wire_str_is(name, row_at(r, i)->topic)) {
            record_result(r, i, end_of_group(r, i), result);
            return;
        }
    }
}

#define RECORD_TOPICS(r, array, name)                                                              \
    for (int i = 0; i < (array).count; i++) {                                                      \
        record_topic(r, (array).items[i].name, RESOURCE_RESULT_AT(array, i));                      \
    }

/* `operations` is negative if the broker does not report them. */
static struct resource_result check_right(int32_t operations, int32_t needed, enum kafka_error code,
                                          const char *message)
{
    bool is_denied = operations >= 0 && (operations & needed) == 0;
    return (struct resource_result){is_denied ? code : KAFKA_NONE, wire_str(message)};
}

static void read_topics(struct admin_request *r, const struct apply_row *first, const void *body)
{
    if (first->step == APPLY_CREATE_TOPICS) {
        RECORD_TOPICS(r, ((const struct create_topics_response *)body)->topics, name)
    } else if (first->change.key != NULL) {
        const struct incremental_alter_configs_response *response = body;
        RECORD_TOPICS(r, response->responses, resource_name)
    } else if (first->step == APPLY_ADD_PARTITIONS) {
        RECORD_TOPICS(r, ((const struct create_partitions_response *)body)->results, name)
    } else if (!r->validate_only) {
        RECORD_TOPICS(r, ((const struct delete_topics_response *)body)->responses, name)
    } else {
        const struct metadata_response *response = body;
        FOR_EACH_ITEM(t, response->topics) {
            record_topic(r, t->name,
                         check_right(first->may_be_denied ? t->topic_authorized_operations : -1,
                                     KAFKA_DELETE, KAFKA_TOPIC_AUTHORIZATION_FAILED,
                                     "pruning requires Delete on the topic"));
        }
    }
}

static void read_entries(struct admin_request *r, const struct sequence *s, const void *body)
{
    if (s->security_api == WIRE_DESCRIBE_CLUSTER) {
        const struct describe_cluster_response *response = body;
        record_result(r, s->from, s->to,
                      check_right(response->cluster_authorized_operations, KAFKA_ALTER,
                                  KAFKA_CLUSTER_AUTHORIZATION_FAILED,
                                  "changing ACLs or replicas requires Alter on the cluster"));
    } else if (s->security_api == WIRE_ALTER_CLIENT_QUOTAS ||
               s->security_api == WIRE_ALTER_POLICIES) {
        record_result(r, s->from, s->to, alter_security_result(s->security_api, body, 0));
    } else {
        for (int i = s->from; i < s->to; i++) {
            record_result(r, i, i + 1, alter_security_result(s->security_api, body, i - s->from));
        }
    }
}

static const void *adapt_topic_check(void *ctx, int16_t version)
{
    enum { WITH_OPERATIONS = 8 };
    const struct admin_request *r = ctx;
    const struct sequence *s = r->data;
    s->topic_check->include_topic_authorized_operations = version >= WITH_OPERATIONS;
    return s->topic_check;
}

/* Without DescribeCluster, as on Redpanda 24, the rights stay unknown until the change is sent. */
static void on_cluster_check(void *ctx, const struct client_result *result)
{
    static const struct describe_cluster_response unknown = {.cluster_authorized_operations = -1};
    const struct client_result assumed = {.error_message = "", .response = &unknown};
    const struct admin_request *r = ctx;
    const struct sequence *s = r->data;
    s->on_response(ctx, result->error == ERR_UNSUPPORTED ? &assumed : result);
}

static void send_topics(struct admin_request *r, struct sequence *s, enum apply_step step)
{
    size_t capacity = (size_t)(s->to - s->from);
    struct resource_change *topics = arena_array(&r->arena, capacity, sizeof *topics);
    struct config_change *config = arena_array(&r->arena, capacity, sizeof *config);
    int count = 0;
    for (int i = s->from; i < s->to; i++) {
        const struct apply_row *row = row_at(r, i);
        if (!r->plan->rows[i].joins_previous) {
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
        resource_requests_create_topics(r, topics, count);
    } else if (row_at(r, s->from)->change.key != NULL) {
        resource_requests_alter_configs(r, cluster_any(),
                                        topics->name[0] == '\0' ? CONFIG_RESOURCE_BROKER
                                                                : CONFIG_RESOURCE_TOPIC,
                                        topics, count);
    } else if (step == APPLY_ADD_PARTITIONS) {
        resource_requests_add_partitions(r, topics, count);
    } else if (!r->validate_only) {
        resource_requests_delete_topics(r, topics, count);
    } else {
        struct metadata_request *body = arena_alloc(&r->arena, sizeof *body);
        ADMIN_ARRAY(r, body->topics, count);
        for (int i = 0; i < count; i++) {
            body->topics.items[i].name = wire_str(topics[i].name);
        }
        struct client_request request = admin_request_prepare(r, WIRE_METADATA, body);
        request.build_body = adapt_topic_check;
        s->topic_check = body;
        admin_client_send(r->client, cluster_any(), &request);
    }
}

static void send_next(struct admin_request *r)
{
    static const struct describe_cluster_request rights = {
        .include_cluster_authorized_operations = true, .endpoint_type = 1};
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
        admin_request_set_result(r, KAFKA_NONE, WIRE_STR_NULL);
    } else if (row_at(r, s->from)->topic != NULL) {
        send_topics(r, s, row_at(r, s->from)->step);
    } else if (r->validate_only && (row_at(r, s->from)->entry.kind == SECURITY_ACL ||
                                    row_at(r, s->from)->step == APPLY_MOVE_REPLICAS)) {
        s->security_api = WIRE_DESCRIBE_CLUSTER;
        struct client_request request = admin_request_prepare(r, WIRE_DESCRIBE_CLUSTER, &rights);
        s->on_response = request.done;
        request.done = on_cluster_check;
        admin_client_send(r->client, cluster_any(), &request);
    } else {
        s->security_api = alter_security_send_rows(r, s->from, s->to);
    }
}

static void read_response(struct admin_request *r, const void *body)
{
    const struct sequence *s = r->data;
    if (row_at(r, s->from)->topic != NULL) {
        read_topics(r, row_at(r, s->from), body);
    } else {
        read_entries(r, s, body);
    }
    /* If a result is missing, the engine reports an unknown outcome. */
    if (r->result.code == KAFKA_NONE && s->answered == s->to - s->from) {
        send_next(r);
    }
}

void apply_send(struct admin_request *r, const struct action *a)
{
    const struct apply_spec *spec = a->spec.data;
    struct sequence s = {spec->wanted.path, r->validate_only, .to = r->batch.from};
    r->data = arena_dup(&r->arena, &s, sizeof s);
    r->read_response = read_response;
    r->validate_only = a->sent_count <= 1;
    send_next(r);
}
