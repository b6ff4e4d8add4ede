#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_configs.h"
#include "console/features/migration/rules.h"
#include "console/features/migration/survey_internal.h"

enum { CONFIGS_PER_REQUEST = 200 };

struct pending {
    const struct survey *survey;
    const struct survey_request *request;
    void *response;
    bool succeeded;
};

static void report_unchecked(const struct survey *s, const struct survey_request *request,
                             bool denied, const char *cause)
{
    const char *remedy =
        denied ? "Repeat the check as a super user, or with Describe and DescribeConfigs on the "
                 "cluster and on all topics and groups, and Read on all topics."
               : "Make sure that every node is running and reachable, and repeat the check, if "
                 "necessary with a longer --timeout.";
    migration_report_add(s->report, MIGRATION_UNCHECKED, request->object,
                         s->remedy != NULL ? s->remedy : remedy, "Cannot read the %s: %s.",
                         request->subject, cause);
}

/* The response is valid only during this callback, so it is copied by encoding and decoding it. */
static void on_response(void *ctx, const struct client_result *result)
{
    struct pending *p = ctx;
    const struct wire_message *schema = wire_api_of(p->request->api_key)->response;
    struct arena *arena = p->survey->arena;
    struct wire_out out = {0};
    if (result->response != NULL &&
        wire_encode(schema, result->version, result->response, &out) == ERR_NONE) {
        struct wire_in in =
            wire_in_of(arena_dup(arena, out.bytes.data, out.bytes.size), out.bytes.size);
        p->succeeded = wire_decode(schema, result->version, &in, p->response, arena) == ERR_NONE;
    }
    wire_out_free(&out);
    if (!p->succeeded) {
        report_unchecked(p->survey, p->request, false,
                         result->response == NULL ? result->error_message
                                                  : "the response is malformed");
    }
}

bool survey_call(const struct survey *s, const struct survey_request *request, void *response)
{
    struct pending pending = {.survey = s, .request = request, .response = response};
    struct client_request call =
        client_request_of(request->api_key, request->body, s->timeout_ms, on_response, &pending);
    if (request->max_version > 0) {
        call.max_version = request->max_version;
    }
    s->progress(request->object);
    session_call(s->session, request->node < 0 ? cluster_any() : cluster_broker(request->node),
                 call);
    return pending.succeeded;
}

bool survey_succeeded(const struct survey *s, const struct survey_request *request,
                      enum kafka_error error)
{
    if (error != KAFKA_NONE) {
        bool denied = error == KAFKA_CLUSTER_AUTHORIZATION_FAILED ||
                      error == KAFKA_TOPIC_AUTHORIZATION_FAILED ||
                      error == KAFKA_GROUP_AUTHORIZATION_FAILED;
        report_unchecked(s, request, denied, kafka_error_name(error));
    }
    return error == KAFKA_NONE;
}

const char *survey_name(const struct survey *s, const char *kind, struct wire_str name)
{
    return arena_printf(s->arena, "%s %s", kind, name.size > 0 ? wire_str_dup(s->arena, name) : "");
}

const char *survey_node_name(const struct survey *s, int32_t id)
{
    return arena_printf(s->arena, "node %d", id);
}

void survey_configs(const struct survey *s, const char *kind,
                    struct describe_configs_request_resource *resources, int32_t count)
{
    for (int32_t at = 0; at < count; at += CONFIGS_PER_REQUEST) {
        LOCAL_ARENA(scratch);
        struct survey batch = *s;
        batch.arena = &scratch;
        struct describe_configs_request body = {.resources.items = resources + at,
                                                .include_own_settings = true};
        body.resources.count = count - at < CONFIGS_PER_REQUEST ? count - at : CONFIGS_PER_REQUEST;
        struct describe_configs_response response;
        struct survey_request r = {arena_printf(&scratch, "%ss", kind), "configs", -1,
                                   WIRE_DESCRIBE_CONFIGS, .body = &body};
        if (survey_call(&batch, &r, &response)) {
            FOR_EACH_ITEM(result, response.results) {
                r.object = survey_name(&batch, kind, result->resource_name);
                if (survey_succeeded(s, &r, result->error_code)) {
                    migration_check_configs(s->report, r.object, result);
                }
            }
        }
    }
}
