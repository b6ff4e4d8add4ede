/* Polls the policies and the tokens while a view or an action needs them, and now and then measures
 * the disk space of the policies that have a total. */
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_policies.h"
#include "console/base/clock.h"
#include "console/core/poller/extension.h"
#include "console/core/snapshot/security.h"
#include "console/features/security/policy_usage.h"
#include "console/features/security/poll_tokens.h"

static void on_policies_failed(struct call *c, enum err error)
{
    c->optional = error == ERR_UNSUPPORTED;
    if (c->optional) {
        c->poll->draft->security.entries[SECURITY_POLICY].count = 0;
        c->poll->draft->parts[c->part] =
            (struct model_part){.error = "this broker or the active controller runs Apache Kafka, "
                                         "where policies are off",
                                .is_unsupported = true};
    }
}

/* Lists the prefixes whose disk space the later stages measure. Until then, the old values stay. */
static void on_policy_limits(struct call *c, const void *response)
{
    const struct describe_policies_response *r = response;
    struct model *m = c->poll->draft;
    struct policy_usage *usages = arena_array(&m->arena, (size_t)r->rules.count, sizeof *usages);
    int count = 0;
    FOR_EACH_ITEM(rule, r->rules) { /* They are sorted by prefix. */
        if (count == 0 || !wire_str_is(rule->prefix, usages[count - 1].prefix)) {
            usages[count] = policy_usage_of(m, wire_str_dup(&m->arena, rule->prefix));
            usages[count++].limit_bytes = MODEL_NONE;
        }
        bool is_limit = wire_str_is(rule->name, "total.retention.bytes") && rule->used >= 0;
        if (is_limit) {
            usages[count - 1].limit_bytes = strtoll(wire_str_dup(&c->arena, rule->value), NULL, 10);
        }
        if ((is_limit || poll_part_in_scope(c->poll, MODEL_POLICIES)) &&
            poll_part_in_scope(c->poll, MODEL_LOG_DIRS) && poll_call_is_current(c)) {
            c->poll->set_aside_round = c->round;
        }
    }
    security_facts_of(m)->usages = usages;
    security_facts_of(m)->usage_count = count;
}

/* The health needs the totals only now and then. */
static void request_policy_limits(struct poll *p)
{
    enum { EVERY_POLLS = 15 };
    if ((p->round % EVERY_POLLS == 1 || p->on_demand) && !poll_part_in_scope(p, MODEL_POLICIES) &&
        (p->scope.parts & MODEL_HEALTH_PARTS) == MODEL_HEALTH_PARTS &&
        ARRAY_ANY(b, p->draft->brokers, p->draft->broker_count, b->reports_statistics)) {
        struct call *c =
            poll_call_new(p, ANY_BROKER, WIRE_DESCRIBE_POLICIES, MODEL_POLICIES, on_policy_limits);
        c->optional = true;
        c->destination = p->forwarder;
        poll_call_send(c, 0);
    }
}

static void on_policies(struct call *c, const void *response)
{
    const struct describe_policies_response *r = response;
    struct model *m = c->poll->draft;
    if (r->error_code == KAFKA_UNSUPPORTED_VERSION) {
        on_policies_failed(c, ERR_UNSUPPORTED);
    } else if (poll_begin_security_listing(c, SECURITY_POLICY, r->error_code,
                                           (size_t)r->rules.count)) {
        security_facts_of(m)->policy_warning = wire_str_dup(&m->arena, r->warning);
        FOR_EACH_ITEM(rule, r->rules) {
            poll_add_security_entry(
                m, (struct security_entry){SECURITY_POLICY,
                                           .value = wire_str_dup(&m->arena, rule->value),
                                           .quota = wire_str_dup(&m->arena, rule->name),
                                           .prefix = wire_str_dup(&m->arena, rule->prefix),
                                           .used = rule->used < 0 ? MODEL_NONE : rule->used});
        }
        security_sort(&m->security.entries[SECURITY_POLICY]);
        on_policy_limits(c, response);
    }
}

DEFINE_ORDER(by_owner_and_age, struct model_token, strcmp(a->owner, b->owner),
             COMPARE(a->issued_ms, b->issued_ms), strcmp(a->id, b->id));

static void on_tokens(struct call *c, const void *response)
{
    const struct describe_delegation_token_response *r = response;
    struct model *m = c->poll->draft;
    struct security_facts *s = security_facts_of(m);
    apply_part_status(m, c->part, c->api->name, r->error_code, clock_ms());
    if (tokens_explain_error(r->error_code) != NULL) {
        m->parts[c->part].error = tokens_explain_error(r->error_code);
    }
    poll_keep_error(c);
    s->token_count = r->tokens.count;
    s->tokens = arena_array(&m->arena, (size_t)s->token_count + 1, sizeof *s->tokens);
    for (int i = 0; i < s->token_count; i++) {
        s->tokens[i] = tokens_read(&m->arena, &r->tokens.items[i]);
    }
    qsort(s->tokens, (size_t)s->token_count, sizeof *s->tokens, by_owner_and_age);
}

/* A later preview must not start from old entries, so a listing outside the scope is dropped. */
static void request_listings(struct poll *p)
{
    if (poll_part_in_scope(p, MODEL_POLICIES)) {
        struct call *c =
            poll_call_new(p, ANY_BROKER, WIRE_DESCRIBE_POLICIES, MODEL_POLICIES, on_policies);
        *(struct describe_policies_request *)c->request = (struct describe_policies_request){};
        c->failed = on_policies_failed;
        poll_call_send(c, 0);
    } else {
        p->draft->security.entries[SECURITY_POLICY].count = 0;
        p->draft->parts[MODEL_POLICIES] = (struct model_part){.state = MODEL_UNREAD};
    }
    if (poll_part_in_scope(p, MODEL_TOKENS)) {
        struct call *c =
            poll_call_new(p, ANY_BROKER, WIRE_DESCRIBE_DELEGATION_TOKEN, MODEL_TOKENS, on_tokens);
        *(struct describe_delegation_token_request *)c->request = tokens_request_all;
        poll_call_send(c, 1);
    } else {
        security_facts_of(p->draft)->token_count = 0;
        p->draft->parts[MODEL_TOKENS] = (struct model_part){.state = MODEL_UNREAD};
    }
}

/* The stage between these two reads the set-aside items that the policies have asked for. */
static void request(struct poll *p, enum stage stage)
{
    if (stage == STAGE_LEADERS) {
        request_policy_limits(p);
        request_listings(p);
    } else if (stage == STAGE_WATERMARKS && p->set_aside_round == p->round) {
        policy_usage_measure(p->draft);
    }
}

const struct feature_polling security_polling = {.request = request};
