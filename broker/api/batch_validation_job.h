/* Validates produced batches on a worker thread. Private to the api module; event-loop thread only.
 * A job holds its own reference to the request's frame, so it may outlive the request. */
#ifndef BROKER_API_BATCH_VALIDATION_JOB_H
#define BROKER_API_BATCH_VALIDATION_JOB_H

#include "broker/api/api.h"
#include "broker/log/batch_validator.h"

struct validation_job;

/* `done` runs once, in a later callback, unless the job is cancelled. It receives the results of a
 * non-empty prefix of the batches, in the order of validation_job_add: a job stops early to let
 * other connections use the thread. The results are valid until `done` returns, and the job is
 * freed afterwards. */
struct validation_job *validation_job_new(struct request *request,
                                          void (*done)(struct request *request,
                                                       const struct validation_result *results,
                                                       size_t count));
/* Adds a batch that lies in the request's frame, and copies `config`. The caller must not read the
 * batch while the job runs. Returns false, and adds nothing, if the job is full. */
bool validation_job_add(struct validation_job *job, uint8_t *batch, size_t size,
                        const struct log_config *config);
void validation_job_submit(struct validation_job *job);
/* `done` will not run. The job frees itself when its worker has finished. */
void validation_job_cancel(struct validation_job *job);
/* Frees jobs that will never complete, after a simulated crash. */
void validation_jobs_free(struct api_context *api);

#endif
