#include "broker/api/large_request.h"

#include "broker/api/handlers.h"
#include "broker/api/request_metrics.h"
#include "broker/api/throttling.h"
#include "broker/env/client_job.h"
#include "broker/metrics/counters.h"
#include "common/wire/reflection.h"

/* This many items take a fraction of a turn. */
enum { ITEMS_ON_LOOP_MAX = 200 };

void request_mark_large(struct request *request)
{
    if (request->image == NULL) {
        request->image = image_clone(request->api->image);
    }
}

static void run_slice(struct request *request)
{
    struct env *env = request->api->env;
    while (request->step(request)) {
        if (scheduler_turn_is_over(env) ||
            scheduler_needs_memory_slot(&request->turn, request->arena.used_bytes)) {
            request_mark_large(request);
            request_yield(request, run_slice);
            return;
        }
    }
}

void request_run_in_slices(struct request *request, bool (*step)(struct request *request))
{
    request->step = step;
    run_slice(request);
}

const struct image_topic *topic_cursor_next(struct topic_cursor *cursor,
                                            const struct request *request)
{
    if (cursor->next == cursor->count) {
        /* The next batch begins with the last topic of this one. */
        bool has_started = cursor->count > 0;
        const char *from = has_started ? cursor->topics[cursor->count - 1]->name : cursor->from;
        cursor->count = 0;
        cursor->next = has_started;
        FOR_EACH_TOPIC_FROM(topic, request_image(request), from != NULL ? from : "") {
            cursor->topics[cursor->count++] = topic;
            if (cursor->count >= (int)(sizeof cursor->topics / sizeof(struct image_topic *))) {
                break;
            }
        }
    }
    return cursor->next < cursor->count ? cursor->topics[cursor->next++] : NULL;
}

/* The job borrows the request's memory, which request_free() therefore leaves to it. */
struct response_job {
    struct client_job base;
    struct request *request;
    struct request copy; /* All that the worker sees of the request. */
    void (*fill)(struct request *request, void *response); /* May be NULL. */
    void *response;
    bool counts_errors;
    int64_t errors[COUNTED_ERRORS];
    struct wire_out out;
    const char *invalid_field;
};

static void build_response(void *self)
{
    struct response_job *job = self;
    struct request *copy = &job->copy;
    if (job->fill != NULL) {
        job->fill(copy, job->response);
    }
    copy->last_error =
        wire_count_errors(wire_api_of(copy->header.api_key)->response, copy->encode_version,
                          job->response, job->counts_errors ? job->errors : NULL, COUNTED_ERRORS);
    job->invalid_field = request_encode_frame(copy, job->response, &job->out);
    arena_free(&copy->arena);
}

static void send_response(void *self)
{
    struct response_job *job = self;
    struct wire_out out = job->out;
    job->out = (struct wire_out){0};
    job->request->last_error = job->copy.last_error;
    request_metrics_add_errors(job->request, job->errors);
    request_send_encoded(job->request, &out, job->invalid_field);
}

static void release_response(void *self)
{
    struct response_job *job = self;
    wire_out_free(&job->out);
    job->request->is_borrowed = false;
    if (job->request->is_released) {
        request_free_memory(job->request);
    }
}

static void submit_response(struct request *request, const void *response,
                            void (*fill)(struct request *request, void *response))
{
    static const struct client_job_ops ops = {"a large response", build_response, send_response,
                                              release_response};
    ASSERT(!request->is_borrowed);
    struct response_job *job = client_job_new(sizeof *job, &ops);
    job->request = request;
    job->copy = (struct request){.header = request->header,
                                 .encode_version = request->encode_version,
                                 .envelope = request->envelope,
                                 .body = request->body,
                                 .image = request->image};
    job->fill = fill;
    job->response = arena_dup(&request->arena, throttling_finish(request, response),
                              wire_message_size(wire_api_of(request->header.api_key)->response));
    job->counts_errors = counters_are_detailed(request->api->counters);
    request->is_borrowed = true;
    request->cancel = NULL; /* The handler has finished. */
    request_submit_job(request, &job->base);
}

void request_encode_on_worker(struct request *request, const void *response)
{
    submit_response(request, response, NULL);
}

void request_respond_from_image(struct request *request, size_t item_count,
                                void (*fill)(struct request *request, void *response))
{
    void *response = api_response(request);
    if (item_count > ITEMS_ON_LOOP_MAX) {
        request_mark_large(request);
        submit_response(request, response, fill);
    } else {
        fill(request, response);
        request_respond(request, response);
    }
}
