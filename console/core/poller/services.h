/* Polls the services beside the cluster, which features reach over connections of their own. Each
 * poll of the cluster starts them, and takes their latest results without waiting for them.
 * Event-loop thread only. */
#pragma once

#include "common/base/err.h"
#include "console/core/snapshot/model.h"

struct poll_scope;
struct settings;
struct uv_loop_s;

/* What to read besides the states of a service's objects. */
enum service_detail {
    SERVICE_STATES,
    SERVICE_TOPICS,    /* The topics that they use. */
    SERVICE_OWN_DETAIL /* From here on, the feature defines the numbers for its views. */
};

struct service_options {
    struct uv_loop_s *loop;
    const struct settings *settings; /* They outlive the service's poller. */
    int64_t request_ms;              /* The limit for each request. */
    /* Runs when the first result for a scope, or a change that the scope shows, is ready. */
    void (*changed)(void *ctx);
    void *ctx;
};

struct service_ops {
    enum model_part_id part; /* It has the outcome. A scope with it shows the service's objects. */
    /* Returns true if the settings, which may be NULL, define the service, and the instance that
     * has `subject` unless that is NULL. `text` may be NULL. */
    bool (*is_configured)(const struct settings *s, const char *subject, struct err_text *text);
    void *(*open)(const struct service_options *options);        /* Returns the service's poller. */
    void (*close)(void *poller);                                 /* Cancels all requests. */
    void (*start)(void *poller, const struct poll_scope *scope); /* Sends what is due. */
    bool (*is_loading)(const void *poller); /* The first poll for the scope has not ended. */
    /* Copies the latest results into `draft`. With `is_final`, what has yet to respond counts as
     * unavailable; otherwise it sets draft->awaits_services. */
    void (*apply)(const void *poller, struct model *draft, bool is_final);
};

unsigned services_parts(); /* One bit for the part of each service. */
/* Returns true if is_configured() holds for any service. */
bool services_are_configured(const struct settings *s, const char *subject, struct err_text *text);

/* These call the function of the same name for each service. `all` may be NULL. */
struct services *services_open(const struct service_options *options);
void services_close(struct services *all);
void services_start(struct services *all, const struct poll_scope *scope);
bool services_are_loading(const struct services *all);
void services_apply(const struct services *all, struct model *draft, bool is_final);
