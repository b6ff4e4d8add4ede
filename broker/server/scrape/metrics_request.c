#include "broker/server/scrape/metrics_request.h"

#include "broker/api/handlers.h"
#include "broker/server/scrape/scrape.h"
#include "broker/server/scrape/scrape_internal.h"
#include "common/wire/messages/describe_statistics.h"

enum { RETRY_MS = 50, STEP_BYTES = 4096, TEXT_MAX_BYTES = 48 << 20 };

struct metrics_request {
    struct request *request;
    struct env_timer retry; /* Armed while another scrape is in progress. */
    struct env_post scraped;
    struct samples samples;
    struct samples_cursor cursor;
    struct bytes text;
};

static void free_state(struct request *request)
{
    struct metrics_request *self = request->state;
    struct broker *broker = request->api->ctx;
    if (broker->scrape != NULL && broker->scrape->samples == &self->samples) {
        scrape_finish(broker);
    }
    env_timer_cancel(broker->env, &self->retry);
    env_post_cancel(broker->env, &self->scraped);
    arena_free(&self->samples.arena);
    bytes_free(&self->text);
}

static bool render_step(struct request *request)
{
    struct metrics_request *self = request->state;
    size_t wanted = self->text.size + STEP_BYTES;
    samples_render(&self->samples, &self->cursor, &self->text, wanted);
    size_t size = self->text.size;
    request->state_bytes = self->samples.arena.used_bytes + size;
    if (size >= wanted && size <= TEXT_MAX_BYTES) {
        return true;
    }
    struct describe_statistics_response *response = api_response(request);
    if (size <= TEXT_MAX_BYTES) {
        response->metrics =
            (struct wire_bytes){arena_dup(&request->arena, self->text.data, size), (int32_t)size};
    } else {
        response->error_code = KAFKA_MESSAGE_TOO_LARGE;
        response->error_message = wire_str("the metrics exceed 48 MiB; lower metrics.detail");
    }
    free_state(request);
    request_respond(request, response);
    return false;
}

static void start_rendering(struct request *request)
{
    request_run_in_slices(request, render_step);
}

static void on_scraped(struct env_post *post)
{
    request_yield(CONTAINER_OF(post, struct metrics_request, scraped)->request, start_rendering);
}

static void try_scrape(struct env_timer *timer)
{
    struct metrics_request *self = CONTAINER_OF(timer, struct metrics_request, retry);
    struct broker *broker = self->request->api->ctx;
    if (broker->scrape != NULL) {
        env_timer_after(broker->env, timer, RETRY_MS);
    } else {
        scrape_start(broker, &self->samples, &self->scraped);
    }
}

void metrics_request_handle(struct request *request)
{
    if (!api_is_allowed(request, ACL_ALTER, ACL_CLUSTER, ACL_CLUSTER_NAME)) {
        api_respond_error(request, KAFKA_CLUSTER_AUTHORIZATION_FAILED,
                          "reading the metrics needs ALTER on the cluster");
        return;
    }
    struct metrics_request *self = arena_alloc(&request->arena, sizeof *self);
    self->request = request;
    self->retry.fire = try_scrape;
    env_post_init(&self->scraped, on_scraped);
    request->state = self;
    request->cancel = free_state;
    try_scrape(&self->retry);
}
