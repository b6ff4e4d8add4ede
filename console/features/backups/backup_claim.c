/* `backup claim` and `backup claim --fork`: the two ways in which a cluster that may not write to
 * the object store continues. A claim takes the existing objects from any other cluster, and a fork
 * leaves them.
 *
 * Happy path: a broker answers once the controller has committed the change.
 *
 * Failure modes: after a timeout, the change may still take effect. A second fork is harmless, but
 * starts another backup. Both commands are the way out when the store denies a read or a listing,
 * so their previews do not need the catalog. */
#include "common/wire/store_lease.h"
#include "console/core/engine/action_ops.h"
#include "console/features/backups/catalog.h"
#include "console/features/backups/client.h"
#include "console/features/backups/kinds.h"

struct fork_result {
    char key_prefix[TEXT_MAX]; /* The new one, from the response. */
};

struct claim_query {
    const struct describe_backup_response_cluster *owner; /* NULL if none has a description. */
    enum store_lease_view lease;
    struct wire_str store_error; /* Why the catalog could not be read, or empty. */
};

/* A response with an error of the store still has the lease and the key prefix. */
static struct describe_backup_response *check_page(struct action_query *q,
                                                   const struct admin_result *result)
{
    bool is_usable = result->code == KAFKA_KAFKA_STORAGE_ERROR || admin_check(result, &q->error);
    return is_usable ? result->response : NULL;
}

static void read_owner(struct action_query *q, const struct admin_result *result, void *item)
{
    struct describe_backup_request *body = item;
    struct claim_query *found = q->data;
    const struct describe_backup_response *page = check_page(q, result);
    if (page == NULL) {
        return;
    }
    found->lease = (enum store_lease_view)page->lease;
    found->store_error = page->error_message;
    found->owner = ARRAY_FIND(each, page->clusters.items, page->clusters.count, each->is_owner);
    if (page->next_cursor > body->cursor && found->owner == NULL) {
        body->cursor = page->next_cursor;
        admin_describe_backup(action_query_admin(q, read_owner, body), *body);
    }
}

static void query_owner(struct action_query *q, UNUSED const struct action_spec *spec,
                        UNUSED const struct model *m)
{
    struct describe_backup_request *body = arena_alloc(&q->arena, sizeof *body);
    body->key_prefix = WIRE_STR_NULL;
    q->data = arena_alloc(&q->arena, sizeof(struct claim_query));
    admin_describe_backup(action_query_admin(q, read_owner, body), *body);
}

static bool plan_claim(struct action_plan *plan, const struct action_spec *spec,
                       const struct model *m, UNUSED struct err_text *text)
{
    const struct claim_query *found = spec->queried;
    const char *owner = found->owner != NULL ? catalog_format_cluster(found->owner, TEXT_BUFFER)
                        : found->store_error.size > 0 ? "not known; another cluster may own it"
                                                      : "not known; no backup names one";
    action_resource_begin(plan, 1);
    action_resource_row(plan, "owner", owner, m->cluster_id);
    text_add(plan->title, "Claim the key prefix");
    PLAN_DETAIL(plan, "owner", "%s", owner);
    if (found->store_error.size > 0) {
        PLAN_DETAIL(plan, "store", "%s", TEXT_SAFE(found->store_error.data));
    }
    if (found->lease == STORE_LEASE_LOST) {
        PLAN_DETAIL(plan, "lease",
                    "not this cluster's; a running cluster with the same id may hold it");
    }
    text_add(plan->notice, "Any other cluster with this prefix stops tiering and backing up. If "
                           "this cluster is a copy, its retention then deletes the original's "
                           "records; use `backup claim --fork` to leave them alone.");
    text_format(plan->confirm_name, "cluster");
    plan->possible = plan->volatile_rows = true;
    return true;
}

static void send_claim(struct admin_request *r, UNUSED const struct action *a)
{
    backups_claim_prefix(admin_request_admin(r, NULL), false);
}

static bool verify_claim(const struct action *a, UNUSED const struct model *m, char now[TEXT_MAX])
{
    const struct claim_query *found = a->spec.queried;
    bool is_foreign = found != NULL && found->owner != NULL && !found->owner->is_own;
    text_add(now, "%s",
             is_foreign ? "another cluster is the owner"
                        : "brokers notice the claim with their next backup");
    return !is_foreign;
}

const struct action_ops action_backup_claim = {
    .name = "backup-claim",
    .sharing = SHARES_TITLE,
    .reads.query = query_owner,
    .reads.store = true,
    .rights.on_cluster = ACL_ALTER,
    .plan = plan_claim,
    .send = send_claim,
    .verify = verify_claim,
    .outcome.failed = "Claim failed",
    .replay.irreversible = "run `backup claim` in the other cluster instead",
};

/* Sets q->data to the first page of the catalog, which has the cluster's key prefix. */
static void read_prefix(struct action_query *q, const struct admin_result *result,
                        UNUSED void *item)
{
    q->data = check_page(q, result);
}

static void query_prefix(struct action_query *q, UNUSED const struct action_spec *spec,
                         UNUSED const struct model *m)
{
    /* With this cursor, no description has to be readable. */
    struct describe_backup_request body = {.key_prefix = WIRE_STR_NULL, .cursor = INT32_MAX};
    admin_describe_backup(action_query_admin(q, read_prefix, NULL), body);
}

static bool plan_fork(struct action_plan *plan, const struct action_spec *spec,
                      UNUSED const struct model *m, UNUSED struct err_text *text)
{
    const struct describe_backup_response *page = spec->queried;
    const char *prefix = TEXT_SAFE(page->key_prefix.data);
    action_resource_begin(plan, 1);
    action_resource_row(plan, "key prefix", TEXT_FORMAT("'%s'", prefix),
                        TEXT_FORMAT("'%sfork-ID/'", prefix));
    text_add(plan->title, "Fork this cluster to a new key prefix");
    if (page->error_message.size > 0) {
        PLAN_DETAIL(plan, "store", "%s", TEXT_SAFE(page->error_message.data));
    }
    if (page->lease == STORE_LEASE_HELD) {
        PLAN_DETAIL(plan, "lease", "held by this cluster, which needs no fork unless it is a copy");
    }
    PLAN_DETAIL(plan, "reads", "the existing objects under '%s', and never deletes them", prefix);
    PLAN_DETAIL(plan, "writes", "new segments and a new backup under '%sfork-ID/'", prefix);
    PLAN_DETAIL(plan, "backup", "the old one stays; restore from it with --source '%s'", prefix);
    text_add(plan->notice, "An original that still runs deletes the existing objects by its own "
                           "retention. Otherwise they stay until you remove them.");
    text_format(plan->confirm_name, "cluster");
    plan->possible = plan->volatile_rows = true;
    return true;
}

static void read_fork(struct admin_request *r, const struct admin_result *result)
{
    const struct claim_prefix_response *response = result->response;
    text_format(((struct fork_result *)r->data)->key_prefix, "%s", response->key_prefix.data);
    admin_request_add_row_result(r, 0, result->code, result->message);
}

static void send_fork(struct admin_request *r, const struct action *a)
{
    r->data = a->spec.data;
    backups_claim_prefix(admin_request_admin(r, read_fork), true);
}

static bool verify_fork(const struct action *a, UNUSED const struct model *m, char now[TEXT_MAX])
{
    const struct describe_backup_response *page = a->spec.queried;
    const char *wanted = ((const struct fork_result *)a->spec.data)->key_prefix;
    if (page == NULL) {
        return false;
    }
    text_add(now, "'%s'", TEXT_SAFE(page->key_prefix.data));
    return wanted[0] != '\0' && wire_str_is(page->key_prefix, wanted);
}

static void report_fork(const struct action *a, char headline[TEXT_MAX])
{
    text_add(headline, "Forked. Note the new key prefix '%s': a restore of this cluster needs it.",
             TEXT_SAFE(((const struct fork_result *)a->spec.data)->key_prefix));
}

const struct action_ops action_backup_fork = {
    .name = "backup-fork",
    .sharing = SHARES_TITLE,
    .data_size = sizeof(struct fork_result),
    .reads.query = query_prefix,
    .reads.store = true,
    .rights.on_cluster = ACL_ALTER,
    .plan = plan_fork,
    .send = send_fork,
    .verify = verify_fork,
    .outcome.state_label = "key prefix",
    .outcome.done = report_fork,
    .outcome.failed = "Fork failed",
    .replay.irreversible = "the cluster keeps its new key prefix",
};
