#include "broker/server/controller_survey.h"

#include "broker/rpc/query_all_voters.h"
#include "broker/server/server_internal.h"
#include "common/base/printable.h"
#include "common/wire/kafka_constants.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_cluster.h"

struct running_survey {
    struct controller_survey result;
    struct voter_query *query;
    void (*done)(struct broker *broker, const struct controller_survey *survey);
};

static bool on_response(void *ctx, const struct voter *voter, const struct client_result *reply)
{
    struct controller_survey *survey = &((struct broker *)ctx)->survey->result;
    const struct describe_cluster_response *response = reply->response;
    if (response == NULL) {
        *(reply->error == ERR_REFUSED ? &survey->refused_count : &survey->failed_count) += 1;
    } else if (response->error_code == KAFKA_NONE && response->brokers.count > 0 &&
               response->cluster_id.size > 0 && survey->cluster_id[0] == '\0') {
        snprintf(survey->address, sizeof survey->address, "%s:%u", voter->host, voter->port);
        snprintf(survey->cluster_id, sizeof survey->cluster_id, "%.*s",
                 (int)response->cluster_id.size, response->cluster_id.data);
        printable_replace(survey->cluster_id);
    }
    return false;
}

static void on_done(void *ctx)
{
    struct broker *broker = ctx;
    struct running_survey finished = *broker->survey;
    controller_survey_cancel(broker);
    finished.done(broker, &finished.result);
}

void controller_survey_start(struct broker *broker,
                             void (*done)(struct broker *broker,
                                          const struct controller_survey *survey))
{
    static const struct voter_query_events events = {.response = on_response, .done = on_done};
    static const struct describe_cluster_request request = {.endpoint_type = ENDPOINT_CONTROLLERS};
    if (broker->survey == NULL) {
        broker->survey = MEM_NEW(struct running_survey, .done = done);
        broker->survey->query = voter_query_new(broker->env, broker->settings,
                                                WIRE_DESCRIBE_CLUSTER, &request, &events, broker);
    }
}

void controller_survey_cancel(struct broker *broker)
{
    if (broker->survey != NULL) {
        voter_query_free(broker->survey->query);
    }
    MEM_FREE_AND_NULL(broker->survey);
}
