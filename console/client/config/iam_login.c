/* Happy path: a session starts a thread that gets the credentials, usually from their cache -> the
 * connection polls -> the session signs its message. A re-authentication (KIP-368) does the same.
 *
 * Failure modes: if a renewal is slow, sessions use the previous credentials until those expire.
 * While the source fails temporarily, connections are retried, and it is asked every two seconds.
 * After a rejection, the credentials are fetched again. */
#include "console/client/config/iam_login.h"

#include <fcntl.h>
#include <jansson.h>
#include <regex.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uv.h>

#include "common/aws/signature.h"
#include "common/base/base64.h"
#include "common/base/thread.h"
#include "common/base/version.h"
#include "common/client/client_tls.h"
#include "common/client/http_request.h"
#include "common/libraries/libcurl.h"
#include "common/secrets/read_file.h"
#include "console/base/clock.h"

enum {
    REUSE_MS = 500,
    RETRY_MS = 2000,
    RENEWAL_WAIT_MS = 200,
    PROCESS_TIMEOUT_MS = 60000,
    PROCESS_POLL_MS = 10,
    REGION_BYTES = 64
};

struct iam_identity {
    struct credentials credentials;
    char region[REGION_BYTES]; /* That of the environment, or "". */
    enum err error;
    struct err_text why;
    int64_t time_ms; /* When the thread ended, as Unix time. */
};

struct iam_login {
    struct arena arena;
    bool uses_oauth;
    const char *socks5;
    struct credentials_config config;
    struct credentials_cache cache;
    struct iam_identity current;
    struct iam_identity next; /* The thread owns this field and the next one. */
    char sts_region[REGION_BYTES];
    pthread_t thread;
    bool has_thread;
    _Atomic bool has_finished;
    _Atomic bool is_stopping;
};

struct iam_session {
    struct client_sasl sasl;
    struct iam_login *login;
    struct arena arena;
    const char *host;
    const char *region; /* That in the host's name, or "". */
    int64_t start_ms;
    bool awaits_acceptance;
};

static const char *find_truststore(const void *ctx, const char *name)
{
    const struct credentials_request *request = ctx;
    return str_equal(name, "ssl.truststore.location")                 ? request->truststore
           : str_equal(name, "ssl.truststore.password")               ? request->truststore_password
           : str_equal(name, "ssl.endpoint.identification.algorithm") ? "https"
                                                                      : NULL;
}

static enum err send_request(void *ctx, const struct credentials_request *request, int *status,
                             struct bytes *out, struct err_text *text)
{
    struct iam_login *l = ctx;
    CURL *curl = http_request_new(request->timeout_ms);
    struct curl_slist *headers = NULL;
    http_request_set_url(curl, request->url, l->socks5, true);
    if (request->bypasses_proxy) {
        LIBCURL_SETOPT(curl, CURLOPT_PROXY, "");
    }
    if (!str_equal(request->method, "GET")) {
        LIBCURL_SETOPT(curl, CURLOPT_POSTFIELDS, request->body);
    }
    LIBCURL_SETOPT(curl, CURLOPT_CUSTOMREQUEST, request->method);
    enum err e = http_request_set_headers(curl, request->headers, &headers, text);
    if (e == ERR_NONE && client_tls_apply(find_truststore, request, curl, text) != ERR_NONE) {
        e = ERR_INVALID;
    }
    CURLcode code =
        e == ERR_NONE ? http_request_perform(curl, &l->is_stopping, status, out) : CURLE_OK;
    if (code != CURLE_OK) {
        e = ERR_FAIL(text, http_request_error(code), "%.100s: %s", request->url,
                     libcurl()->curl_easy_strerror(code));
    }
    libcurl()->curl_easy_cleanup(curl);
    libcurl()->curl_slist_free_all(headers);
    return l->is_stopping ? ERR_CANCELLED : e;
}

/* Returns the wait status, or -1. A daemon that the command has started may keep the pipe open. */
static int collect_output(const struct iam_login *l, pid_t pid, int fd, struct bytes *out)
{
    for (int ms = 0;; ms += PROCESS_POLL_MS) {
        int status = -1;
        bool has_ended = waitpid(pid, &status, WNOHANG) != 0;
        while (out->size <= CREDENTIALS_DOCUMENT_MAX_BYTES && file_read_some(fd, out) > 0) {
        }
        if (has_ended) {
            return status;
        }
        if (l->is_stopping || ms > PROCESS_TIMEOUT_MS ||
            out->size > CREDENTIALS_DOCUMENT_MAX_BYTES) {
            kill(-pid, SIGKILL);
        }
        usleep(PROCESS_POLL_MS * 1000);
    }
}

/* The command gets a session of its own and no terminal, so that it cannot disturb the screen. */
static enum err run_command(void *ctx, const char *command, struct bytes *out,
                            struct err_text *text)
{
    struct iam_login *l = ctx;
    LOCAL_ARENA(arena);
    char *words[] = {(char[]){"/bin/sh"}, (char[]){"-c"}, arena_strdup(&arena, command), NULL};
    int fds[2];
    int error = uv_pipe(fds, UV_NONBLOCK_PIPE, 0);
    if (error != 0) {
        return ERR_FAIL(text, ERR_IO, "cannot run credential_process: %s", uv_strerror(error));
    }
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, fds[1], STDOUT_FILENO);
    posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDWR, 0);
    posix_spawn_file_actions_adddup2(&actions, STDIN_FILENO, STDERR_FILENO);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK);
    pid_t pid = 0;
    error = posix_spawn(&pid, words[0], &actions, &attributes, words, environ);
    close(fds[1]);
    int status = error == 0 ? collect_output(l, pid, fds[0], out) : -1;
    close(fds[0]);
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
    err_set(text, "credential_process %s; it has no terminal here, so run it in a shell first",
            WIFEXITED(status) ? arena_printf(&arena, "failed with status %d", WEXITSTATUS(status))
                              : "failed or timed out");
    return status != 0 ? ERR_IO : ERR_NONE;
}

static void *fetch_identity(void *ctx)
{
    struct iam_login *l = ctx;
    struct iam_identity *next = &l->next;
    credentials_find_region(&l->config, next->region, sizeof next->region);
    l->config.region = next->region[0] != '\0' ? next->region : l->sts_region;
    next->error =
        credentials_get(&l->cache, &l->config, clock_ms(), &next->credentials, &next->why);
    next->time_ms = clock_ms();
    l->has_finished = true;
    return NULL;
}

/* Returns true once the session can use the login's current identity. */
static bool poll_identity(const struct iam_session *s, int64_t now_ms)
{
    struct iam_login *l = s->login;
    if (l->has_finished) {
        pthread_join(l->thread, NULL);
        l->has_thread = false;
        l->has_finished = false;
        l->current = l->next;
    }
    if (imaxabs(now_ms - l->current.time_ms) <
        (l->current.error == ERR_BUSY ? RETRY_MS : REUSE_MS)) {
        return true;
    }
    if (!l->has_thread) { /* If no thread starts, the next poll tries again. */
        snprintf(l->sts_region, REGION_BYTES, "%s",
                 s->region[0] != '\0' ? s->region : "aws-global");
        l->has_thread = thread_start(&l->thread, NULL, fetch_identity, l) == 0;
    }
    return now_ms - s->start_ms > RENEWAL_WAIT_MS && now_ms < l->current.credentials.expires_ms;
}

void iam_login_sign(const struct credentials *credentials, const char *region, const char *host,
                    int64_t now_ms, struct bytes *out)
{
    LOCAL_ARENA(arena);
    const char *signed_host =
        host != NULL ? host : arena_printf(&arena, "kafka.%s.amazonaws.com", region);
    struct signed_request request = {"kafka-cluster", "GET", "/",
                                     .query = "Action=kafka-cluster%3AConnect"};
    char *query =
        arena_printf(&arena, "%s&User-Agent=barnabas%%2F%s",
                     signature_presign(&request, signed_host, credentials, region, now_ms, &arena),
                     version_release());
    if (host == NULL) { /* The token is the URL in base64url, without padding. */
        const char *url = arena_printf(&arena, "https://%s/?%s", signed_host, query);
        LOCAL_BYTES(token);
        base64_append_url_safe(&token, url, strlen(url));
        bytes_printf(out, "n,,\1auth=Bearer %s\1\1", (const char *)token.data);
        return;
    }
    json_auto_t *message = json_pack("{ss ss}", "version", "2020_10_22", "host", host);
    while (query != NULL) {
        char *name = strsep(&query, "=");
        char *value = libcurl()->curl_easy_unescape(NULL, strsep(&query, "&"), 0, NULL);
        for (char *c = name; *c != '\0'; c++) {
            *c = (char)tolower(*c);
        }
        json_object_set_new(message, name, json_string(value));
        libcurl()->curl_free(value);
    }
    AUTO_FREE char *json = json_dumps(message, JSON_COMPACT);
    bytes_printf(out, "%s", json != NULL ? json : "");
}

static enum client_sasl_step iam_step(struct client_sasl *sasl, struct slice challenge,
                                      struct bytes *reply, struct err_text *why)
{
    struct iam_session *s = CONTAINER_OF(sasl, struct iam_session, sasl);
    const struct iam_identity *identity = &s->login->current;
    bool uses_oauth = s->login->uses_oauth;
    if (s->awaits_acceptance) {
        /* Success is an empty message in OAUTHBEARER, and a request id in AWS_MSK_IAM. */
        s->awaits_acceptance = (challenge.size == 0) != uses_oauth;
        err_set(why, "the broker rejected the IAM login of %s (%.*s)", sasl->user,
                (int)MIN(challenge.size, 200),
                challenge.size > 0 ? (const char *)challenge.data : "");
        return s->awaits_acceptance ? CLIENT_SASL_FAILED : CLIENT_SASL_DONE;
    }
    if (!poll_identity(s, clock_ms())) {
        return ERR_FAIL(why, CLIENT_SASL_BUSY,
                        "AWS IAM: timed out waiting for credentials; check them with `aws sts "
                        "get-caller-identity`");
    }
    if (identity->error != ERR_NONE) {
        return ERR_FAIL(why,
                        identity->error == ERR_BUSY ? CLIENT_SASL_UNAVAILABLE : CLIENT_SASL_FAILED,
                        "AWS IAM: %s", identity->why.text);
    }
    bool uses_environment = s->region[0] == '\0' || (uses_oauth && identity->region[0] != '\0');
    const char *region = uses_environment ? identity->region : s->region;
    if (region[0] == '\0') {
        return ERR_FAIL(why, CLIENT_SASL_FAILED,
                        "AWS IAM: the host name %s contains no region; set AWS_REGION", s->host);
    }
    sasl->user =
        arena_printf(&s->arena, "%s (from %s, for %s; it needs kafka-cluster:Connect)",
                     identity->credentials.access_key_id, identity->credentials.origin, region);
    iam_login_sign(&identity->credentials, region, uses_oauth ? NULL : s->host, clock_ms(), reply);
    s->awaits_acceptance = true;
    return CLIENT_SASL_SEND;
}

static void free_iam_session(struct client_sasl *sasl)
{
    struct iam_session *s = CONTAINER_OF(sasl, struct iam_session, sasl);
    if (s->awaits_acceptance) {
        credentials_note_rejection(&s->login->cache);
    }
    arena_free(&s->arena);
    mem_free(s);
}

struct client_sasl *iam_login_start(struct iam_login *l, const char *host)
{
    struct iam_session *s =
        MEM_NEW(struct iam_session, .login = l, .region = "", .start_ms = clock_ms());
    s->sasl = (struct client_sasl){l->uses_oauth ? "OAUTHBEARER" : IAM_MECHANISM, "", iam_step,
                                   free_iam_session};
    s->host = arena_strdup(&s->arena, host);
    regex_t pattern;
    int error = regcomp(&pattern,
                        "(af|ap|ca|cn|eu|eusc-de|il|me|mx|sa|us)(-gov|-iso[a-z]?)?-(north|south|"
                        "east|west|central)+-[0-9]",
                        REG_EXTENDED);
    ASSERT(error == 0);
    /* The last match counts, because the cluster's name precedes the region. */
    for (regmatch_t m; regexec(&pattern, host, 1, &m, 0) == 0; host += m.rm_eo) {
        s->region = arena_printf(&s->arena, "%.*s", (int)(m.rm_eo - m.rm_so), host + m.rm_so);
    }
    regfree(&pattern);
    return &s->sasl;
}

static const char *copy_option(struct iam_login *l, const struct jaas *jaas, const char *name)
{
    return arena_strdup_or_null(&l->arena, jaas_option(jaas, name));
}

bool iam_login_ignores_option(const char *name)
{
    static const char *const used[] = {"ProfileName",        "RoleArn",
                                       "RoleSessionName",    "RoleExternalId",
                                       "RoleAccessKeyId",    "RoleSecretAccessKey",
                                       "RoleSessionToken",   "StsRegion",
                                       "ShouldUseFips",      "MskRegionProvider",
                                       "AddDefaultProviders"};
    return starts_with(name, "aws") &&
           !ARRAY_ANY(u, used, ARRAY_LENGTH(used), str_equal(name + 3, *u));
}

struct iam_login *iam_login_new(bool uses_oauth, const struct jaas *jaas, const char *socks5,
                                struct err_text *text)
{
    if (library_load(&library_curl, "AWS IAM", text) != ERR_NONE) {
        return NULL;
    }
    if (jaas_option(jaas, "awsMskRegionProvider") != NULL) {
        return ERR_FAIL(text, NULL,
                        "the JAAS option awsMskRegionProvider names a Java class; remove it, and "
                        "set AWS_REGION");
    }
    struct iam_login *l = MEM_NEW(struct iam_login, .uses_oauth = uses_oauth);
    struct credentials_config *c = &l->config;
    pthread_mutex_init(&l->cache.lock, NULL);
    l->socks5 = arena_strdup_or_null(&l->arena, socks5);
    /* A trust policy may require the Java library's session name. */
    *c = (struct credentials_config){.profile = copy_option(l, jaas, "awsProfileName"),
                                     .requires_named_profile = true,
                                     .needs_fips = jaas_option_is_true(jaas, "awsShouldUseFips"),
                                     .program = "aws-msk-iam-auth",
                                     .key_settings = "AWS_PROFILE or awsProfileName",
                                     .key_origin = "awsRoleAccessKeyId",
                                     .read_file = file_read_into,
                                     .send = send_request,
                                     .run = run_command,
                                     .ctx = l};
    const char *key = getenv("AWS_ACCESS_KEY_ID");
    if (c->profile != NULL) { /* As in Java, a profile overrides awsRoleArn. */
        c->source = AWS_CREDENTIALS_PROFILE;
    } else if (jaas_option(jaas, "awsRoleArn") != NULL) {
        c->role = (struct credentials_role){
            copy_option(l, jaas, "awsRoleArn"), copy_option(l, jaas, "awsRoleSessionName"),
            copy_option(l, jaas, "awsRoleExternalId"), copy_option(l, jaas, "awsStsRegion")};
        c->access_key_id = copy_option(l, jaas, "awsRoleAccessKeyId");
        c->secret_access_key = copy_option(l, jaas, "awsRoleSecretAccessKey");
        c->session_token = copy_option(l, jaas, "awsRoleSessionToken");
    } else if (str_equal(jaas_option(jaas, "awsAddDefaultProviders"), "false")) {
        iam_login_free(l);
        return ERR_FAIL(text, NULL,
                        "awsAddDefaultProviders=false needs awsProfileName or awsRoleArn");
    } else if (key != NULL && key[0] != '\0') {
        c->source = AWS_CREDENTIALS_ENVIRONMENT; /* Java prefers these keys to -Daws.* ones. */
    }
    return l;
}

void iam_login_free(struct iam_login *l)
{
    if (l != NULL) {
        l->is_stopping = true;
        if (l->has_thread) {
            pthread_join(l->thread, NULL);
        }
        pthread_mutex_destroy(&l->cache.lock);
        arena_free(&l->arena);
        file_wipe((char *)l, sizeof *l);
    }
}
