/* Happy path: Metadata and DescribeGroups report the authorized operations of each object. A topic
 * that does not exist yet has none, so a CreateTopics request that only validates asks for it.
 *
 * Failure modes: a broker is too old, reports nothing, or does not answer within TIMEOUT_MS. The
 * remaining rights then stay unknown, and the plan may run. */
#include "console/core/executor/rights_check.h"

#include "console/client/admin/groups.h"
#include "console/client/admin/topics.h"

enum { TIMEOUT_MS = 2000, MAX_PENDING = 16, TOPICS_PER_REQUEST = 200 };

/* The rights that one request asks for. */
struct question {
    struct rights_check *check;
    const struct right *rights;
    int count;
};

static bool creates_topic(const struct right *right)
{
    return right->type == ACL_TOPIC && right->operation == ACL_CREATE;
}

/* `code` is the error of describing the object, and `allowed` its authorized operations. */
static bool is_missing(const struct right *right, enum kafka_error code, int32_t allowed)
{
    if (code == KAFKA_TOPIC_AUTHORIZATION_FAILED || code == KAFKA_GROUP_AUTHORIZATION_FAILED) {
        return right->operation != ACL_ALTER_CONFIGS; /* The others would have implied Describe. */
    }
    return code == KAFKA_NONE && allowed > 0 && (allowed >> right->operation & 1) == 0;
}

static bool is_denied(const struct right *right, const struct admin_result *result)
{
    if (right->type == ACL_GROUP) {
        return is_missing(right, admin_entry_at(result, 0).code,
                          ((const struct admin_group *)result)->authorized_operations);
    }
    if (creates_topic(right)) {
        return ARRAY_ANY(e, result->entries.items, result->entries.count,
                         e->code == KAFKA_TOPIC_AUTHORIZATION_FAILED &&
                             str_equal(e->name, right->name));
    }
    const struct admin_topic *t =
        admin_find_topic((const struct admin_metadata *)result, right->name);
    return t != nullptr && is_missing(right, t->code, t->authorized_operations);
}

static void send_questions(struct rights_check *check);

static void on_result(void *ctx, const struct admin_result *result)
{
    const struct question *q = ctx;
    struct rights_check *check = q->check;
    bool has_response = result->error == ERR_NONE;
    /* The lookup of a group's coordinator already needs Describe. */
    bool is_hidden = !has_response && result->code == KAFKA_GROUP_AUTHORIZATION_FAILED;
    FOR_EACH(right, q->rights, q->count) {
        if (has_response ? is_denied(right, result)
                         : is_hidden && is_missing(right, result->code, 0)) {
            bool is_first = check->denied_count++ == 0 || right < check->first_denied;
            check->first_denied = is_first ? right : check->first_denied;
        }
    }
    check->has_failed |= !has_response && !is_hidden;
    check->pending_count--;
    send_questions(check);
    if (check->pending_count == 0) {
        char refusal[TEXT_MAX] = "";
        if (check->denied_count > 0) {
            rights_format_refusal(check->first_denied, check->denied_count - 1, refusal);
        }
        check->done(check->ctx, refusal);
    }
}

/* The topics of the list are sorted, so that a request can name each of them once. */
static void ask_for_topics(struct admin admin, const struct question *q)
{
    const char **names = arena_array(admin.arena, (size_t)q->count, sizeof *names);
    struct resource_change *topics = arena_array(admin.arena, (size_t)q->count, sizeof *topics);
    int count = 0;
    FOR_EACH(right, q->rights, q->count) {
        if (count == 0 || !str_equal(names[count - 1], right->name)) {
            topics[count] = (struct resource_change){right->name, 1, .replicas = 1};
            names[count++] = right->name;
        }
    }
    if (creates_topic(q->rights)) {
        admin.validate_only = true;
        admin_create_topics(admin, topics, count);
    } else {
        admin_describe_topics(admin, names, count,
                              (struct admin_topic_query){.with_operations = true});
    }
}

static void send_questions(struct rights_check *check)
{
    while (check->next_index < check->right_count && check->pending_count < MAX_PENDING &&
           !check->has_failed) {
        struct question *q = arena_alloc(&check->arena, sizeof *q);
        *q = (struct question){check, &check->rights[check->next_index++], .count = 1};
        while (q->rights->type == ACL_TOPIC && check->next_index < check->right_count &&
               q->count < TOPICS_PER_REQUEST && q->rights[q->count].type == ACL_TOPIC &&
               creates_topic(&q->rights[q->count]) == creates_topic(q->rights)) {
            q->count++;
            check->next_index++;
        }
        struct admin admin = {check->client, &check->arena, TIMEOUT_MS, .done = on_result,
                              .ctx = q};
        check->pending_count++;
        if (q->rights->type == ACL_GROUP) {
            admin_describe_group_operations(admin, q->rights->name);
        } else {
            ask_for_topics(admin, q);
        }
    }
}

DEFINE_ORDER(compare_rights, struct right, COMPARE(b->type, a->type),
             COMPARE(creates_topic(a), creates_topic(b)), strcmp(a->name, b->name),
             COMPARE(a->operation, b->operation))

/* For a transaction or a token, the console can usually tell a missing right only if the user may
 * list the ACLs. Otherwise it sends the change, and the broker decides. */
void rights_check_start(struct rights_check *check, struct admin_client *client,
                        const struct action_plan *plan,
                        void (*done)(void *ctx, const char *refusal), void *ctx)
{
    ASSERT(check->pending_count == 0 && plan->unknown_right_count > 0);
    rights_check_free(check);
    *check = (struct rights_check){.client = client, .done = done, .ctx = ctx};
    struct right *all = arena_dup(&check->arena, plan->unknown_rights,
                                  (size_t)plan->unknown_right_count * sizeof *all);
    ARRAY_SORT(all, plan->unknown_right_count, compare_rights);
    check->rights = all;
    FOR_EACH(right, all, plan->unknown_right_count) {
        if (check->right_count == 0 || compare_rights(&all[check->right_count - 1], right) != 0) {
            all[check->right_count++] = (struct right){
                right->type, arena_strdup(&check->arena, right->name), right->operation};
        }
    }
    send_questions(check);
}

void rights_check_free(struct rights_check *check)
{
    arena_free(&check->arena);
}
