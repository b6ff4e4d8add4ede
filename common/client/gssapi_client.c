/* The client side of GSSAPI. The library waits for a KDC for about half a minute and cannot be
 * interrupted. Each step therefore runs on a thread of its own, for which neither other logins nor
 * a shutdown have to wait.
 *
 * Happy path: a step starts a thread -> the connection polls -> the step returns the result.
 *
 * Failure modes: if the connection closes first, the thread frees the exchange. After a failure,
 * the next login waits for a moment, to spare the KDC. After a rejection it uses new tickets,
 * because the broker may have a new key. */
#include "common/client/gssapi_client.h"

#include <time.h>

#include "common/base/thread.h"
#include "common/client/sasl.h"
#include "common/client/sasl_client_internal.h"
#include "common/kerberos/kerberos.h"

enum { THREADS_MAX = 32, RETRY_DELAY_MS = 1000, EXIT_WAIT_MS = 500, CHALLENGE_MAX_BYTES = 1 << 16 };

enum stage {
    IDLE,
    QUEUED, /* The challenge is stored, but no thread has started. */
    RUNNING,
    FINISHED,
    ABANDONED /* The thread is running, and the connection has freed the exchange. */
};

struct gssapi {
    struct client_sasl sasl;
    struct client_credentials *login; /* The thread must not use it. */
    int64_t start_ms;                 /* The earliest time for the first step. */
    bool has_result;
    enum kerberos_step last_result; /* That of the latest step that was taken, if has_result. */
    _Atomic enum stage stage;
    /* The thread owns these fields while it runs. */
    struct kerberos_session *session;
    struct bytes challenge;
    struct bytes reply;
    enum kerberos_step result;
    struct err_text why;
};

static _Atomic int thread_count;

static int64_t monotonic_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void destroy(struct gssapi *g)
{
    kerberos_session_free(g->session);
    bytes_free(&g->challenge);
    bytes_free(&g->reply);
    mem_free(g);
}

static void *run_step(void *argument)
{
    struct gssapi *g = argument;
    g->result = kerberos_session_step(
        g->session, (struct slice){NULL, g->challenge.data, g->challenge.size}, &g->reply, &g->why);
    if (atomic_exchange(&g->stage, FINISHED) == ABANDONED) {
        destroy(g);
    }
    thread_count--;
    return NULL;
}

/* The library frees its global state at exit. A thread that is still busy after this wait is
 * blocked on the network. */
static void wait_for_threads(void)
{
    int64_t end_ms = monotonic_ms() + EXIT_WAIT_MS;
    while (thread_count > 0 && monotonic_ms() < end_ms) {
        nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
    }
}

static void register_exit_handler(void)
{
    int error = atexit(wait_for_threads);
    ASSERT(error == 0);
}

/* Returns 0 or an errno value. */
static int start_thread(struct gssapi *g)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, register_exit_handler);
    pthread_t thread;
    g->stage = RUNNING;
    thread_count++;
    int error = thread_start(&thread, NULL, run_step, g);
    if (error == 0) {
        pthread_detach(thread);
    } else {
        g->stage = IDLE;
        thread_count--;
    }
    return error;
}

static enum client_sasl_step take_result(struct gssapi *g, struct bytes *reply,
                                         struct err_text *why)
{
    g->stage = IDLE;
    g->has_result = true;
    g->last_result = g->result;
    if (g->result == KERBEROS_DONE) {
        return CLIENT_SASL_DONE;
    }
    if (g->result != KERBEROS_SEND) {
        return ERR_FAIL(why, CLIENT_SASL_FAILED, "%s", g->why.text);
    }
    bytes_append(reply, g->reply.data, g->reply.size);
    g->reply.size = 0;
    return CLIENT_SASL_SEND;
}

static enum client_sasl_step gssapi_step(struct client_sasl *sasl, struct slice challenge,
                                         struct bytes *reply, struct err_text *why)
{
    struct gssapi *g = CONTAINER_OF(sasl, struct gssapi, sasl);
    if (g->stage == FINISHED) {
        return take_result(g, reply, why);
    }
    if (challenge.size > CHALLENGE_MAX_BYTES) {
        return ERR_FAIL(why, CLIENT_SASL_FAILED, "Kerberos: the broker's challenge is too long");
    }
    if (g->stage == IDLE) {
        g->challenge.size = 0;
        bytes_append(&g->challenge, challenge.data, challenge.size);
        g->stage = QUEUED;
    }
    /* Only a first step can block, so only those wait for their number to fall. */
    if (g->stage == QUEUED &&
        (g->has_result || (thread_count < THREADS_MAX && monotonic_ms() >= g->start_ms))) {
        int error = start_thread(g);
        if (error != 0) {
            err_set(why, "Kerberos: cannot start a thread: %s", strerror(error));
            return CLIENT_SASL_FAILED;
        }
    }
    err_set(why, "Kerberos: the login timed out; check that the KDC in krb5.conf and DNS respond");
    return CLIENT_SASL_BUSY;
}

static void gssapi_free(struct client_sasl *sasl)
{
    struct gssapi *g = CONTAINER_OF(sasl, struct gssapi, sasl);
    if (g->has_result) {
        g->login->kerberos_retry_ms =
            g->last_result == KERBEROS_DONE ? 0 : monotonic_ms() + RETRY_DELAY_MS;
        g->login->kerberos_was_rejected = g->last_result == KERBEROS_SEND;
    }
    if (atomic_exchange(&g->stage, ABANDONED) != RUNNING) {
        destroy(g);
    }
}

struct client_sasl *client_gssapi_start(struct client_credentials *l, const char *host)
{
    struct gssapi *g = mem_zalloc(sizeof *g);
    const char *user = l->kerberos.principal != NULL ? l->kerberos.principal : "(ticket cache)";
    g->sasl =
        (struct client_sasl){sasl_mechanism_name(l->mechanism), user, gssapi_step, gssapi_free};
    g->login = l;
    g->start_ms = l->kerberos_retry_ms;
    g->session = kerberos_client_new(&l->kerberos, host, l->kerberos_was_rejected);
    l->kerberos_was_rejected = false; /* If the KDC is down, the old tickets get another try. */
    return &g->sasl;
}
