#include "broker/security/jwks_cache.h"

#include "broker/env/audit.h"
#include "broker/env/http.h"
#include "broker/security/jwt.h"
#include "broker/security/tls_settings.h"
#include "common/base/logger_limit.h"
#include "common/base/text_file.h"

enum {
    DOCUMENT_MAX_BYTES = 1 << 20,
    DOWNLOAD_TIMEOUT_MS = 10000,
    /* Any client can name an unknown key, so this limits the load that it puts on the provider. */
    EARLY_REFRESH_INTERVAL_MS = 2000,
    MIN_DELAY_MS = 100,
    ERROR_INTERVAL_MS = 30000
};

struct jwks_cache {
    struct env *env;
    const struct broker_settings *settings;
    const char *listener;
    struct oauth_config config;
    struct jwks *keys;
    struct env_timer timer;
    int64_t due_ms;
    int64_t next_early_ms; /* the earliest time of a load that a client requests */
    struct logger_limit error_limit;
    int64_t backoff_ms;        /* 0 unless the most recent load failed */
    struct list awaiting_next; /* callbacks (struct env_post) for the next load */
    struct list awaiting_current;
    void (*stopped)(void *ctx);
    void *stopped_ctx;
    _Atomic bool stopping;
    struct env_queue *queue; /* NULL unless a load is running */
    /* The worker owns the following fields while a load is running. */
    struct env_job job;
    struct jaas jaas;
    struct tls_config_store default_truststore; /* Its settings are not dynamic. */
    struct bytes document;
    struct jwks *loaded;
    struct err_text why;
};

static const char *find_tls_option(const void *jaas, const char *name)
{
    return jaas_option(jaas, name);
}

/* The endpoint's stores are options of the listener's JAAS configuration (KIP-768). */
static enum err download_document(struct jwks_cache *cache, struct env_fs *fs)
{
    struct http_request request = {.method = "GET",
                                   .url = cache->config.jwks_url,
                                   .max_response_bytes = DOCUMENT_MAX_BYTES,
                                   .timeout_ms = DOWNLOAD_TIMEOUT_MS,
                                   .cancelled = {&cache->stopping}};
    LOCAL_ARENA(arena);
    enum err error =
        tls_config_read(find_tls_option, &cache->jaas, &arena, &request.tls, &cache->why);
    if (!tls_config_has_store(&request.tls.truststore)) {
        request.tls.truststore = cache->default_truststore;
    }
    RETURN_IF_ERROR(error);
    return http_download(fs, &request, &cache->document, &cache->why);
}

static void load_keys(struct env_job *job, struct env_fs *fs)
{
    struct jwks_cache *cache = CONTAINER_OF(job, struct jwks_cache, job);
    const char *path = cache->config.jwks_path;
    enum err error =
        path != NULL ? env_fs_read_file(fs, path, DOCUMENT_MAX_BYTES, &cache->document, &cache->why)
                     : download_document(cache, fs);
    if (error == ERR_NONE && path != NULL) {
        error = text_file_accept(path, TEXT_FILE_SECRET, &cache->document, &cache->why);
    }
    if (error == ERR_NONE) {
        cache->loaded = jwks_parse(cache->document.data, cache->document.size, &cache->why);
    }
    bytes_free(&cache->document);
    jaas_free(&cache->jaas);
}

static void start_load(struct env_timer *timer)
{
    struct jwks_cache *cache = CONTAINER_OF(timer, struct jwks_cache, timer);
    if (!list_empty(&cache->awaiting_next)) {
        cache->next_early_ms = env_now_ms(cache->env) + EARLY_REFRESH_INTERVAL_MS;
    }
    list_splice(&cache->awaiting_current, &cache->awaiting_next);
    cache->jaas = sasl_listener_jaas(cache->settings, cache->listener, SASL_OAUTHBEARER);
    cache->queue = env_queue_open(cache->env, ENV_WORKER_HTTP);
    env_job_submit(cache->env, cache->queue, &cache->job);
}

/* The keys are reloaded every hour by default, and when a token names an unknown key. While the
 * provider is unreachable, the previous keys stay in use. */
static void schedule_load(struct jwks_cache *cache)
{
    bool early = !list_empty(&cache->awaiting_next) && cache->next_early_ms < cache->due_ms;
    if (cache->queue == NULL) {
        env_timer_set(cache->env, &cache->timer, early ? cache->next_early_ms : cache->due_ms);
    }
}

static void install_keys(struct jwks_cache *cache)
{
    size_t count = jwks_count(cache->loaded);
    if (cache->keys == NULL || cache->backoff_ms > 0 || !jwks_equal(cache->keys, cache->loaded)) {
        env_log(cache->env, count > 0 ? LOGGER_INFO : LOGGER_ERROR,
                "listener %s: loaded %zu OAuth signing key%s%s", cache->listener, count,
                count == 1 ? "" : "s",
                count > 0
                    ? ""
                    : ", so every token is refused; the key set needs RSA, EC or OKP signing keys");
    }
    if (cache->keys != NULL && !jwks_equal(cache->keys, cache->loaded)) {
        struct audit_batch audit = {0};
        audit_add(&audit, AUDIT_THIS_NODE, "loaded changed OAuth signing keys for listener %s",
                  cache->listener);
        audit_write(cache->env, &audit, true);
    }
    jwks_free(cache->keys);
    cache->keys = cache->loaded;
    cache->loaded = NULL;
    cache->backoff_ms = 0;
    cache->error_limit = (struct logger_limit){0};
}

static void record_failure(struct jwks_cache *cache)
{
    const struct oauth_config *config = &cache->config;
    int64_t backoff_ms = cache->backoff_ms == 0
                             ? config->backoff_ms
                             : env_deadline_ms(cache->backoff_ms, cache->backoff_ms);
    cache->backoff_ms = MAX(MIN(backoff_ms, config->backoff_max_ms), MIN_DELAY_MS);
    if (logger_limit_is_first(&cache->error_limit, env_now_ms(cache->env), ERROR_INTERVAL_MS)) {
        env_error(cache->env,
                  "listener %s: cannot load the OAuth signing keys from "
                  "sasl.oauthbearer.jwks.endpoint.url: %s; %s until a retry succeeds",
                  cache->listener, cache->why.text,
                  cache->keys != NULL ? "the previous keys stay in use" : "no token is accepted");
    }
}

static void on_loaded(struct env_job *job)
{
    struct jwks_cache *cache = CONTAINER_OF(job, struct jwks_cache, job);
    env_queue_close(cache->env, cache->queue);
    cache->queue = NULL;
    if (cache->stopping) {
        cache->stopped(cache->stopped_ctx);
        return;
    }
    if (cache->loaded != NULL) {
        install_keys(cache);
    } else {
        record_failure(cache);
    }
    int64_t delay_ms = cache->backoff_ms > 0 ? cache->backoff_ms : cache->config.refresh_ms;
    cache->due_ms = env_deadline_ms(env_now_ms(cache->env), MAX(delay_ms, MIN_DELAY_MS));
    schedule_load(cache);
    LIST_DRAIN(post, &cache->awaiting_current, struct env_post, node) {
        env_post(cache->env, post);
    }
}

struct jwks_cache *jwks_cache_new(struct env *env, const struct broker_settings *settings,
                                  const char *listener)
{
    struct oauth_config config = sasl_oauth_config(settings, listener);
    if (config.jwks_url == NULL) {
        return NULL;
    }
    struct jwks_cache *cache =
        MEM_NEW(struct jwks_cache, .env = env, .settings = settings, .listener = listener,
                .config = config, .default_truststore = tls_settings_default_truststore(settings),
                .timer.fire = start_load, .job = {.run = load_keys, .done = on_loaded});
    list_init(&cache->awaiting_next);
    list_init(&cache->awaiting_current);
    start_load(&cache->timer);
    return cache;
}

const struct jwks *jwks_cache_keys(const struct jwks_cache *cache)
{
    return cache->keys;
}

bool jwks_cache_is_stale(const struct jwks_cache *cache)
{
    return cache->backoff_ms > 0;
}

void jwks_cache_refresh(struct jwks_cache *cache, struct env_post *done)
{
    list_push(&cache->awaiting_next, &done->node);
    schedule_load(cache);
}

bool jwks_cache_stop(struct jwks_cache *cache, void (*stopped)(void *ctx), void *ctx)
{
    if (cache == NULL) {
        return true;
    }
    cache->stopping = true;
    cache->stopped = stopped;
    cache->stopped_ctx = ctx;
    env_timer_cancel(cache->env, &cache->timer);
    return cache->queue == NULL;
}

void jwks_cache_free(struct jwks_cache *cache)
{
    if (cache != NULL) {
        env_timer_cancel(cache->env, &cache->timer);
        jwks_free(cache->keys);
        jwks_free(cache->loaded);
        jaas_free(&cache->jaas);
        bytes_free(&cache->document);
        mem_free(cache);
    }
}
