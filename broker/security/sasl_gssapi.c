/* The server side of GSSAPI. A worker processes each message, because the library reads krb5.conf
 * and the keytab. It never contacts a KDC, so clients with tickets can log in while that is down.
 */
#include <sys/mman.h>

#include "broker/config/kerberos_rules.h"
#include "broker/config/sasl_config.h"
#include "broker/security/sasl_server_internal.h"
#include "common/kerberos/kerberos.h"
#include "common/sasl/kerberos_login.h"

/* Active Directory limits a ticket, which lists the user's groups, to 64 KiB. */
enum { MESSAGE_MAX_BYTES = 128 << 10 };

struct gssapi_state {
    struct kerberos_session *session;
    struct arena arena;
    struct setting_list rules; /* a copy, because the setting is dynamic */
    struct bytes message;
    bool has_result;
    enum kerberos_step result;
    struct bytes reply;
};

/* Returns the name of the process's replay cache, which is in memory. The library's default is in
 * /var/tmp, which the systemd unit makes read-only, and a full disk would stop all logins. */
static const char *replay_cache_name(void)
{
    static char name[40];
    int fd = name[0] == '\0' ? memfd_create("kerberos-replay-cache", MFD_CLOEXEC) : -1;
    if (fd >= 0) {
        snprintf(name, sizeof name, "file2:/proc/self/fd/%d", fd);
    }
    return name[0] != '\0' ? name : NULL;
}

/* KRB5_CONFIG, or -Djava.security.krb5.conf in KAFKA_OPTS, replaces the system's krb5.conf. */
static bool begin_session(struct sasl_exchange *exchange, const struct sasl_context *context)
{
    struct gssapi_state *state = exchange->state;
    const struct broker_settings *settings = context->settings;
    struct sasl_login login;
    const char *replay_cache = replay_cache_name();
    if (replay_cache == NULL) {
        err_set(&exchange->why, "cannot create the replay cache; check the limit on open files");
        return false;
    }
    if (sasl_listener_keytab(settings, context->listener, &login, &exchange->why) != ERR_NONE) {
        return false;
    }
    state->session = kerberos_server_new(&login.kerberos, replay_cache);
    jaas_free(&login.jaas);
    struct setting_list rules =
        settings_list(settings->values, listener_setting_key(settings, context->listener, "GSSAPI",
                                                             KERBEROS_RULES_SETTING));
    const char **items = arena_array(&state->arena, rules.count, sizeof *items);
    for (size_t i = 0; i < rules.count; i++) {
        items[i] = arena_strdup(&state->arena, rules.items[i]);
    }
    state->rules = (struct setting_list){.items = items, .count = rules.count};
    return true;
}

static void process_message(struct sasl_exchange *exchange)
{
    struct gssapi_state *state = exchange->state;
    struct slice message = {NULL, state->message.data, state->message.size};
    state->reply.size = 0;
    state->result = kerberos_session_step(state->session, message, &state->reply, &exchange->why);
    state->has_result = true;
    bytes_free(&state->message);
    if (state->result == KERBEROS_DONE) {
        exchange->user =
            kerberos_rules_apply(state->rules, kerberos_session_default_realm(state->session),
                                 kerberos_session_client(state->session), &exchange->why);
        state->result = exchange->user != NULL ? KERBEROS_DONE : KERBEROS_FAILED;
        exchange->may_disclose = true; /* The client has proved its identity. */
    }
}

static enum sasl_outcome gssapi_step(struct sasl_exchange *exchange,
                                     const struct sasl_context *context, char *message, size_t size)
{
    struct gssapi_state *state = exchange->state;
    if (size > MESSAGE_MAX_BYTES) {
        return sasl_reject_message(exchange, "the message is too long");
    }
    if (state->session == NULL && !begin_session(exchange, context)) {
        return SASL_FAILURE;
    }
    if (!state->has_result) {
        bytes_append(&state->message, message, size);
        return SASL_NEEDS_WORKER;
    }
    state->has_result = false;
    switch (state->result) {
    case KERBEROS_SEND:
        bytes_append(&exchange->reply, state->reply.data, state->reply.size);
        return SASL_CONTINUE;
    case KERBEROS_DONE:
        exchange->lacks_reply = true;
        return SASL_SUCCESS;
    case KERBEROS_FAILED_FOR_NOW:
        return SASL_TRANSIENT_FAILURE;
    default:
        return SASL_FAILURE;
    }
}

static void release_state(void *self)
{
    struct gssapi_state *state = self;
    kerberos_session_free(state->session);
    arena_free(&state->arena);
    bytes_free(&state->message);
    bytes_free(&state->reply);
}

const struct sasl_server_ops sasl_gssapi_ops = {.is_binary = true,
                                                .step = gssapi_step,
                                                .work = process_message,
                                                .state_bytes = sizeof(struct gssapi_state),
                                                .release = release_state};

static enum err check_keytab(void *ctx UNUSED, const struct kerberos_login *login,
                             struct err_text *text)
{
    return kerberos_check_keytab(login, text);
}

enum err sasl_check_keytabs(const struct broker_settings *settings, struct err_text *text)
{
    return sasl_each_keytab(settings, check_keytab, NULL, text);
}
