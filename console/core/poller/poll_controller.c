/* Polls what only the active controller knows (the quorum, the reassignments and self-healing), and
 * detects that there is no active controller.
 *
 * Happy path: one broker forwards these requests to the controller.
 * Failure modes: without a controller, a broker holds the requests until they time out, and keeps
 * serving its old metadata. Each further poll tries another broker, in case only one is isolated.
 * The quorum counts as lost after POLL_QUORUM_LOST_MS without a response from a leader. */
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_quorum.h"
#include "common/wire/messages/describe_self_healing.h"
#include "common/wire/messages/list_partition_reassignments.h"
#include "console/base/clock.h"
#include "console/client/admin_client.h"
#include "console/core/poller/poller_internal.h"
#include "console/core/poller/responses/outage_marks.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/healing.h"

static void choose_forwarder(struct poll *p)
{
    const struct model *m = p->draft;
    const struct model_broker *current = model_find_broker(m, p->forwarder);
    int first = current == NULL ? 0 : (int)(current - m->brokers) + (m->quorum.unanswered_ms != 0);
    p->forwarder = ANY_BROKER;
    for (int i = 0; i < m->broker_count && p->forwarder == ANY_BROKER; i++) {
        int32_t id = m->brokers[(first + i) % m->broker_count].id;
        if (model_broker_responds(m, id) && admin_client_is_connected(p->client, id) &&
            !poll_has_overdue_call(p, id)) {
            p->forwarder = id;
        }
    }
}

static void on_quorum(struct call *c, const void *response)
{
    apply_quorum(c->poll->draft, response, clock_ms());
}

static void request_quorum(struct poll *p)
{
    struct call *c = poll_call_new(p, ANY_BROKER, WIRE_DESCRIBE_QUORUM, MODEL_QUORUM, on_quorum);
    struct describe_quorum_request *r = c->request;
    ITEMS_NEW(&c->arena, r->topics, 1)->topic_name = wire_str("__cluster_metadata");
    ITEMS_NEW(&c->arena, r->topics.items->partitions, 1);
    if (p->draft->quorum.unanswered_ms == 0) {
        p->draft->quorum.unanswered_ms = c->sent_ms;
    }
    c->destination = p->forwarder;
    poll_call_send(c, 0);
}

static void on_reassignments(struct call *c, const void *response)
{
    apply_reassignments(c->poll->draft, response, clock_ms());
}

static void request_reassignments(struct poll *p)
{
    struct call *c = poll_call_new(p, ANY_BROKER, WIRE_LIST_PARTITION_REASSIGNMENTS,
                                   MODEL_REASSIGNMENTS, on_reassignments);
    struct list_partition_reassignments_request *r = c->request;
    r->topics.count = -1; /* A null array requests all topics. */
    c->optional = true;
    c->destination = p->forwarder;
    poll_call_send(c, 0);
}

static void on_outage_quotas(struct call *c, const void *response)
{
    outage_marks_apply_quotas(c->poll->draft, response, c->sent_ms);
}

/* A server without the API can have no marks. */
static void on_outage_quotas_failed(struct call *c, enum err error)
{
    if (error == ERR_UNSUPPORTED) {
        outage_marks_clear(c->poll->draft, NULL);
    } else {
        outage_marks_set_error(c->poll->draft, "the marks of other restarts cannot be read", false);
    }
}

/* Reads the marks of planned outages where the controller keeps none, or is not asked. */
static void request_outage_quotas(struct poll *p)
{
    enum { QUOTA_MATCH_EXACT = 0, EVERY_POLLS = 10 };
    const struct model_planned_outages *known = p->draft->planned_outages;
    if (!poll_part_in_scope(p, MODEL_QUORUM)) {
        return;
    }
    if (known == NULL || known->is_kept_by_controller) {
        outage_marks_clear(p->draft, "the marks of other restarts have not been read yet");
    } else if (p->round % EVERY_POLLS != 0 && (known->is_denied || !p->scope.restart_safety)) {
        return;
    }
    struct call *c =
        poll_call_new(p, ANY_BROKER, WIRE_DESCRIBE_CLIENT_QUOTAS, MODEL_QUOTAS, on_outage_quotas);
    struct describe_client_quotas_request *request = c->request;
    *ITEMS_NEW(&c->arena, request->components, 1) =
        (struct describe_client_quotas_request_component){.entity_type = wire_str("user"),
                                                          .match_type = QUOTA_MATCH_EXACT,
                                                          .match = wire_str(PLANNED_OUTAGE_USER)};
    c->optional = true;
    c->failed = on_outage_quotas_failed;
    c->destination = p->forwarder;
    poll_call_send(c, 0);
}

static bool wants_healing(const struct poll *p)
{
    return poll_part_in_scope(p, MODEL_HEALING) ||
           (poll_part_in_scope(p, MODEL_QUORUM) && !p->scope.standard_apis);
}

void poll_review_healing(struct poll *p)
{
    struct model *m = p->draft;
    bool is_expected = wants_healing(p) && !model_part_is_refused(&m->parts[MODEL_HEALING]);
    m->healing = is_expected ? m->healing : NULL;
    m->awaits_healing = is_expected && m->healing == NULL;
}

static void on_healing_failed(struct call *c, enum err error)
{
    struct model_part *part = &c->poll->draft->parts[MODEL_HEALING];
    if (error == ERR_UNSUPPORTED) {
        *part = (struct model_part){.error = "the cluster does not support DescribeSelfHealing",
                                    .is_unsupported = true};
        request_outage_quotas(c->poll);
    } else if (part->read_ms < c->sent_ms && !model_part_is_refused(part)) {
        part->state = MODEL_FAILED;
        part->error = "DescribeSelfHealing: no response from the active controller";
    }
}

static void on_healing(struct call *c, const void *response)
{
    const struct describe_self_healing_response *r = response;
    apply_part_status(c->poll->draft, MODEL_HEALING, c->api->name, r->error_code, clock_ms());
    if (r->error_code == KAFKA_NONE) {
        apply_healing(c->poll->draft, r, c->sent_ms);
        if (r->has_planned_outages) {
            outage_marks_apply_controller(c->poll->draft, r);
        } else {
            request_outage_quotas(c->poll);
        }
    } else if (r->error_code == KAFKA_UNSUPPORTED_VERSION) {
        on_healing_failed(c, ERR_UNSUPPORTED);
    }
}

static void request_healing(struct poll *p)
{
    enum { RETRY_POLLS = 30 }; /* An upgrade or a new ACL can end a refusal. */
    if (model_part_is_refused(&p->draft->parts[MODEL_HEALING]) && p->round % RETRY_POLLS != 0) {
        if (p->draft->parts[MODEL_HEALING].is_unsupported) {
            request_outage_quotas(p);
        }
        return;
    }
    struct call *c =
        poll_call_new(p, ANY_BROKER, WIRE_DESCRIBE_SELF_HEALING, MODEL_HEALING, on_healing);
    ((struct describe_self_healing_request *)c->request)->max_moves = MODEL_MAX_HEALING_ITEMS;
    c->optional = true;
    c->failed = on_healing_failed;
    c->destination = p->forwarder;
    poll_call_send(c, 0);
}

/* Reads controller.quorum.voters, for a console that starts when the quorum is already lost. */
static void on_static_voters(struct call *c, const void *response)
{
    apply_static_voters(c->poll->draft, response);
}

void poll_request_from_controller(struct poll *p)
{
    int32_t active;
    bool direct = admin_client_uses_controllers(p->client, &active);
    choose_forwarder(p);
    if (direct) {
        p->forwarder = active < 0 ? ANY_BROKER : active; /* Controllers do not forward requests. */
    } else if (p->draft->quorum.unanswered_ms != 0 && p->draft->quorum.node_count == 0 &&
               p->forwarder != ANY_BROKER) {
        poll_request_broker_configs(p, p->forwarder, on_static_voters);
    }
    if (poll_part_in_scope(p, MODEL_QUORUM)) {
        request_quorum(p);
    }
    /* Reassignments are read along with the metadata, so that replicas being added are not reported
     * as out of sync. */
    if (!direct && poll_part_in_scope(p, MODEL_CLUSTER) &&
        p->metadata_sent_ms == p->round_began_ms) {
        request_reassignments(p);
    }
    if (wants_healing(p)) {
        request_healing(p);
    } else {
        request_outage_quotas(p);
    }
}

void poll_detect_quorum_loss(struct poll *p)
{
    struct model_quorum *q = &p->draft->quorum;
    struct model_part *part = &p->draft->parts[MODEL_QUORUM];
    int32_t active;
    if (q->unanswered_ms == 0 || clock_ms() - q->unanswered_ms < POLL_QUORUM_LOST_MS) {
        return;
    }
    part->state = MODEL_FAILED;
    /* A surviving voter can keep naming a dead leader (KIP-996), but the console cannot tell that
     * from a leader that only the console fails to reach. */
    if (admin_client_uses_controllers(p->client, &active) && active >= 0 &&
        !admin_client_is_connected(p->client, active)) {
        struct err_text why;
        bool has_failed = admin_client_connect_error(p->client, active, &why) != ERR_NONE;
        q->unanswered_ms = 0;
        part->error =
            arena_printf(&p->draft->arena,
                         "the console cannot connect to controller %d, the last known leader: %s",
                         (int)active, has_failed ? why.text : "no response");
        return;
    }
    q->lost = true;
    q->leader = MODEL_NO_BROKER;
    part->error = "DescribeQuorum: no active controller is responding";
}
