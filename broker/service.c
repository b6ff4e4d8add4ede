#include "broker/service.h"

#include "broker/os/os.h"
#include "broker/os/log_output.h"
#include "broker/server/readiness.h"
#include "broker/server/status.h"

enum { STATUS_INTERVAL_MS = 1000, PROGRESS_LOG_INTERVAL_MS = 5000, STALL_LOG_INTERVAL_MS = 60000 };
/* The controllers that run have elected a leader after this time, if they can. */
enum { COLD_START_MS = 10000 };

/* After each step of progress, the next one may take two minutes. */
#define EXTEND_TIMEOUT "EXTEND_TIMEOUT_USEC=120000000\n"

/* The wait for READY=1 also delays `systemctl reload`, and the units that start after this one. */
enum service_state {
    SERVICE_STARTING,
    SERVICE_CATCHING_UP, /* The node serves clients, but READY=1 waits for its replicas. */
    SERVICE_READY,       /* READY=1 has been sent. */
    SERVICE_STOPPING
};

struct service {
    struct os *os;
    struct broker *broker;
    enum service_state state;
    bool detects_cold_start;
    int64_t cold_since_ms; /* when readiness_awaits_stopped_controllers() was last false */
    const char *reload_problem;
    struct env_timer status_timer;
    struct broker_status sent;
    struct broker_status logged;
    int64_t logged_ms;
    struct env_timer watchdog_timer;
    int64_t watchdog_timeout_ms;
};

/* The status is the only place where a blocked log can be reported while it lasts. */
static struct broker_status current_status(const struct service *service)
{
    struct broker_status status = broker_status(service->broker);
    if (log_output_is_dropping()) {
        size_t used = strlen(status.text);
        snprintf(status.text + used, sizeof status.text - used,
                 "; dropping log messages because their reader is blocked");
    }
    return status;
}

/* Sends the current status after `assignments`, each of which ends with a newline. */
static void send_status(struct service *service, const char *assignments)
{
    char message[512];
    const char *problem = service->reload_problem;
    service->sent = current_status(service);
    snprintf(message, sizeof message, "%sSTATUS=%s%s%s", assignments, service->sent.text,
             problem != NULL ? "; " : "", problem != NULL ? problem : "");
    os_notify(service->os, message);
}

static void log_progress(struct service *service, const struct broker_status *status)
{
    struct env *env = os_env(service->os);
    if (status->in_progress) {
        bool is_stalled = strcmp(status->text, service->logged.text) == 0;
        if (env_now_ms(env) - service->logged_ms <
            (is_stalled ? STALL_LOG_INTERVAL_MS : PROGRESS_LOG_INTERVAL_MS)) {
            return;
        }
        env_info(env, "%s", status->text);
    }
    service->logged = *status;
    service->logged_ms = env_now_ms(env);
}

static void refresh_host(void *os, const char *host)
{
    os_refresh_host(os, host);
}

static void report_ready(struct service *service)
{
    service->state = SERVICE_READY;
    send_status(service, "READY=1\n");
}

static void review_readiness(struct service *service)
{
    struct env *env = os_env(service->os);
    readiness_review(service->broker);
    if (service->state == SERVICE_CATCHING_UP) {
        if (broker_status(service->broker).is_ready) {
            report_ready(service);
        }
    } else if (service->state != SERVICE_STARTING || !service->detects_cold_start ||
               !readiness_awaits_stopped_controllers(service->broker)) {
        service->cold_since_ms = env_now_ms(env);
    } else if (env_now_ms(env) - service->cold_since_ms >= COLD_START_MS) {
        env_info(env, "too few controllers are running for a quorum; the service counts as "
                      "started, so that the other nodes can be started");
        report_ready(service);
    }
}

static void on_status_due(struct env_timer *timer)
{
    struct service *service = CONTAINER_OF(timer, struct service, status_timer);
    review_readiness(service);
    struct broker_status status = current_status(service);
    /* systemd must not kill a node that serves clients, however long its replicas take. */
    if (strcmp(status.text, service->sent.text) != 0 || service->state == SERVICE_CATCHING_UP) {
        /* While the unit is active, an extension would postpone the watchdog. */
        send_status(service, service->state == SERVICE_READY ? "" : EXTEND_TIMEOUT);
    }
    log_progress(service, &status);
    /* A follower may first need the address of another replica when the name server is down. */
    broker_each_peer_host(service->broker, refresh_host, service->os);
    env_timer_after(os_env(service->os), timer, STATUS_INTERVAL_MS);
}

static void on_watchdog_due(struct env_timer *timer)
{
    struct service *service = CONTAINER_OF(timer, struct service, watchdog_timer);
    os_notify(service->os, "WATCHDOG=1");
    env_timer_after(os_env(service->os), timer, service->watchdog_timeout_ms / 4 + 1);
}

struct service *service_new(struct os *os, struct broker *broker, bool awaits_sync)
{
    struct service *service = MEM_NEW(
        struct service, .os = os, .broker = broker,
        .detects_cold_start = awaits_sync && os_has_service_manager(),
        .status_timer.fire = on_status_due, .logged_ms = env_now_ms(os_env(os)),
        .watchdog_timer.fire = on_watchdog_due, .watchdog_timeout_ms = os_watchdog_timeout_ms());
    if (awaits_sync) {
        readiness_begin_wait(broker);
    }
    on_status_due(&service->status_timer);
    if (service->watchdog_timeout_ms > 0) {
        on_watchdog_due(&service->watchdog_timer);
    }
    return service;
}

static void cancel_timers(struct service *service)
{
    env_timer_cancel(os_env(service->os), &service->status_timer);
    env_timer_cancel(os_env(service->os), &service->watchdog_timer);
}

void service_free(struct service *service)
{
    cancel_timers(service);
    mem_free(service);
}

void service_notify_ready(struct service *service)
{
    if (service->state == SERVICE_STARTING) {
        service->state = SERVICE_CATCHING_UP;
    }
    review_readiness(service);
}

void service_notify_reloading(struct service *service)
{
    if (service->state == SERVICE_READY) {
        os_notify_reloading(service->os);
    }
}

void service_notify_reloaded(struct service *service, const char *problem)
{
    service->reload_problem = problem;
    send_status(service, service->state == SERVICE_READY ? "READY=1\n" : "");
}

void service_notify_stopping(struct service *service)
{
    service->state = SERVICE_STOPPING;
    service->reload_problem = NULL;
    send_status(service, "STOPPING=1\n");
}

void service_notify_stopped(struct service *service, const char *why)
{
    char message[1100];
    cancel_timers(service);
    /* Text after a newline would be read as another assignment. */
    snprintf(message, sizeof message, "STATUS=stopped%s%.*s", why[0] != '\0' ? ": " : "",
             (int)strcspn(why, "\n"), why);
    os_notify(service->os, message);
}
