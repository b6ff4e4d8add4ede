#include "broker/monitoring.h"

#include "broker/server/scrape/scrape.h"
#include "broker/server/status.h"

enum { STALL_LIMIT_MS = 10000 };

static void unready_reason(void *ctx, struct err_text *out)
{
    struct broker_status status = broker_status(*(struct broker **)ctx);
    err_set(out, "%s", status.is_ready ? "" : status.text);
}

static void scrape(void *ctx, struct samples *samples, struct env_post *done)
{
    scrape_start(*(struct broker **)ctx, samples, done);
}

bool monitoring_start(struct os *os, const struct broker_settings *settings, struct broker **broker,
                      struct metrics_endpoint **out, struct err_text *text)
{
    const char *address = settings_string(settings->values, "metrics.listener");
    char host[ENDPOINT_HOST_BYTES];
    struct metrics_endpoint_config config = {.host = host,
                                             .stall_limit_ms = STALL_LIMIT_MS,
                                             .unready_reason = unready_reason,
                                             .scrape = scrape,
                                             .ctx = broker};
    *out = NULL;
    if (!host_port_parse(address, host, &config.port)) {
        return true; /* The setting has been validated, so it is empty. */
    }
    struct err_text cause = {""};
    *out = metrics_endpoint_open(os, &config, &cause);
    if (*out == NULL) {
        err_set(text,
                "cannot serve metrics on %s: %s; set metrics.listener to a free port and an "
                "address of this host",
                address, cause.text);
        return false;
    }
    logger_info(env_logger(os_env(os)), "metrics: serving /metrics, /healthz and /readyz on %s",
                address);
    return true;
}
