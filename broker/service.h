/* Reports a node's state to systemd, as described in sd_notify(3), and feeds its watchdog. With or
 * without systemd, it also logs the progress of a long startup or shutdown.
 *
 * Happy path: STATUS= follows the startup -> READY=1 -> RELOADING=1 and READY=1 around each reload
 * -> STOPPING=1. Each step of progress extends systemd's start or stop timeout.
 *
 * Failure modes: a startup or shutdown that makes no progress reaches the unit's timeout. Only the
 * event loop feeds the watchdog, so systemd restarts a node whose loop is blocked. */
#pragma once

#include <stdbool.h>

struct broker;
struct os;
struct service;

/* Begins reporting. `os` and `broker` must outlive the result, which the caller frees. With
 * `awaits_sync`, readiness waits as broker/server/readiness.h describes. READY=1 then precedes it
 * in one case: the other controllers are stopped, and may be waiting for `systemctl start`. */
struct service *service_new(struct os *os, struct broker *broker, bool awaits_sync);
void service_free(struct service *service);

/* Call this when the node starts serving clients. */
void service_notify_ready(struct service *service);
void service_notify_reloading(struct service *service);
/* Ends a reload. `problem` is NULL, or a static string that the status shows until the next one. */
void service_notify_reloaded(struct service *service, const char *problem);
void service_notify_stopping(struct service *service);
/* Sends the final status, which is `why` unless that is "". */
void service_notify_stopped(struct service *service, const char *why);
