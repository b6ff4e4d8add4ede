/* Recognizes the requests that a provider of managed Kafka forbids, and stops sending them.
 *
 * Happy path: once a kind of request has succeeded, this file leaves it alone. Until then, a
 * refusal is remembered. ApiVersions is sent in place of such a request, because that still shows
 * whether the broker responds. The request is tried again at growing intervals. Failure modes: a
 * proxy may refuse by closing the connection, which also fails the other requests on it. All are
 * repeated, and each suspect on a connection of its own. Only a prompt close of that connection
 * counts as a refusal. */
#include "common/base/version.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/api_versions.h"
#include "common/wire/messages/describe_configs.h"
#include "common/wire/reflection.h"
#include "console/base/clock.h"
#include "console/base/text_format.h"
#include "console/client/admin_client.h"
#include "console/core/poller/poller_internal.h"

enum { MIN_PAUSE_MS = 10000, MAX_PAUSE_MS = 600000, PROMPT_CLOSE_MS = 2000 };
/* Each forbidden API can close the connection in turn. A close fails a request twice: in flight,
 * and again while it waits for the next connection. */
enum { MAX_REPEATS = 2 * REFUSABLE_APIS };

/* Returns NULL for a request that providers do not forbid. */
static struct refusal *find_refusal(const struct call *c)
{
    static const int16_t keys[REFUSABLE_APIS] = {WIRE_DESCRIBE_LOG_DIRS, WIRE_DESCRIBE_QUORUM,
                                                 WIRE_LIST_PARTITION_REASSIGNMENTS,
                                                 WIRE_DESCRIBE_CONFIGS};
    const struct describe_configs_request *configs = c->request;
    int at = FIND_INDEX(i, REFUSABLE_APIS, keys[i] == c->api->key);
    return at < 0 || (c->api->key == WIRE_DESCRIBE_CONFIGS &&
                      configs->resources.items[0].resource_type != CONFIG_RESOURCE_BROKER)
               ? NULL
               : &c->poll->refusals[at];
}

struct api_versions_request poll_versions_request(void)
{
    /* A broker remembers the name that the latest request on a connection gave. */
    WIRE_MESSAGE(api_versions_request, request);
    request.client_software_name = wire_str("barnabas");
    request.client_software_version = wire_str(version_release());
    return request;
}

struct admin_client *poll_route_call(struct call *c, struct client_request *request)
{
    struct poll *p = c->poll;
    struct refusal *r = find_refusal(c);
    c->is_replaced = c->is_isolated = false;
    if (r == NULL || r->has_succeeded) {
        return p->client;
    }
    /* The operator may refresh because of a new ACL. */
    if (uv_now(p->loop) < r->retry_ms && !(p->is_refresh && is_authorization_error(r->code))) {
        struct api_versions_request versions = poll_versions_request();
        request->api_key = WIRE_API_VERSIONS;
        request->body = arena_dup(&c->arena, &versions, sizeof versions);
        c->is_replaced = true;
        return p->client;
    }
    /* The separate client knows only one address at first, which may have failed. */
    c->is_isolated = r->client != NULL && !admin_client_is_unreachable(r->client, NULL);
    p->suspect_round = c->is_isolated ? p->suspect_round : p->round;
    return c->is_isolated ? r->client : p->client;
}

bool poll_should_repeat(struct call *c, const struct client_result *result)
{
    struct poll *p = c->poll;
    struct refusal *r = find_refusal(c);
    /* A request for any broker can meet the same close at each of them. */
    int max_repeats = MAX_REPEATS + (c->destination == ANY_BROKER ? p->draft->broker_count : 0);
    if ((result->error != ERR_CLOSED && result->error != ERR_IO) || c->round != p->suspect_round ||
        (c->is_isolated && !result->not_sent) || c->repeats++ >= max_repeats) {
        return false;
    }
    const struct model_broker *b =
        ARRAY_FIND(it, p->draft->brokers, p->draft->broker_count,
                   it->alive && (c->destination == ANY_BROKER || c->destination == it->id));
    if (r != NULL && !r->has_succeeded && r->client == NULL && b != NULL && !result->not_sent) {
        r->client = admin_client_new_at(p->client, b->host, b->port);
    }
    return true;
}

static enum kafka_error *find_error_code(const struct call *c, const void *response)
{
    const struct describe_configs_response *configs = response;
    if (c->api->key == WIRE_DESCRIBE_CONFIGS) {
        return configs->results.count > 0 ? &configs->results.items[0].error_code : NULL;
    }
    return wire_value_field(
               wire_value_view(c->api->response, wire_api_advertised_max(c->api), response),
               "error_code")
        .at;
}

/* Returns true if the result is a refusal, and then remembers it. */
static bool note_result(struct refusal *r, const struct call *c, const struct client_result *result)
{
    const enum kafka_error *code =
        result->response != NULL ? find_error_code(c, result->response) : NULL;
    if (code != NULL) {
        r->has_succeeded = *code == KAFKA_NONE;
        /* A quorum's health stays unknown after an error that is not clearly a refusal. */
        if (!is_authorization_error(*code) && *code != KAFKA_UNSUPPORTED_VERSION &&
            *code != KAFKA_POLICY_VIOLATION &&
            (*code != KAFKA_INVALID_REQUEST || c->part == MODEL_QUORUM)) {
            return false;
        }
    } else if (!c->is_isolated || result->not_sent || clock_ms() - c->sent_ms > PROMPT_CLOSE_MS ||
               (result->error != ERR_CLOSED && result->error != ERR_IO)) {
        return false;
    }
    uint64_t now_ms = uv_now(c->poll->loop);
    r->code = code != NULL ? *code : KAFKA_UNSUPPORTED_VERSION;
    r->cause = code != NULL ? kafka_error_name(*code) : "it closes the connection";
    r->first_ms = r->first_ms != 0 ? r->first_ms : now_ms;
    r->retry_ms = now_ms + MIN(MIN_PAUSE_MS + 4 * (now_ms - r->first_ms), MAX_PAUSE_MS);
    return true;
}

/* The poller's messages name the API and the broker, and so does the client's for a missing API. */
static struct client_result shorten_error(const struct call *c, struct client_result result)
{
    const char *prefix = TEXT_FORMAT(": %s: ", c->api->name);
    const char *at = result.error == ERR_UNSUPPORTED ? strstr(result.error_message, prefix) : NULL;
    if (at != NULL) {
        result.error_message = at + strlen(prefix);
    }
    return result;
}

struct client_result poll_review_result(struct call *c, const struct client_result *result)
{
    struct model *draft = c->poll->draft;
    struct refusal *r = find_refusal(c);
    if (r == NULL || (c->is_replaced ? result->error != ERR_NONE
                                     : r->has_succeeded || !note_result(r, c, result))) {
        return shorten_error(c, *result);
    }
    void *response = arena_alloc(&c->arena, wire_message_size(c->api->response));
    if (c->api->key == WIRE_DESCRIBE_CONFIGS) {
        struct describe_configs_response *configs = response;
        ITEMS_NEW(&c->arena, configs->results, 1)->resource_type = CONFIG_RESOURCE_BROKER;
        configs->results.items->resource_name = wire_str(arena_printf(&c->arena, "%d", c->broker));
        configs->results.items->error_code = r->code;
        if (!c->optional) { /* An action that waits for these configs finds the error there. */
            apply_all_configs(draft, configs, clock_ms());
        }
    } else {
        *find_error_code(c, response) = r->code;
    }
    if (is_authorization_error(r->code)) {
        return c->is_replaced ? (struct client_result){.response = response} : *result;
    }
    if (c->part == MODEL_QUORUM) {
        draft->quorum.unanswered_ms = 0;
        draft->quorum.lost = false;
        draft->parts[MODEL_QUORUM].state = MODEL_UNREAD;
    }
    return (struct client_result){
        ERR_UNSUPPORTED,
        .error_message = arena_printf(&c->arena, "the cluster forbids it (%s)", r->cause)};
}
