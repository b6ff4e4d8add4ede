/* Happy path:
 *
 *   1. The client sends its ticket for the service (AP-REQ).
 *   2. If the client asked for it, the server proves that it has the service's key (AP-REP), and
 *      the client replies with an empty message.
 *   3. The server sends the security layers that it offers, signed.
 *   4. The client sends the layer that it selects, signed.
 *
 * Failure modes: any error ends the session. The library's message gets a remedy where one is
 * known. */
#include "common/kerberos/kerberos.h"

#include "common/jvm/jvm_options.h"
#include "common/libraries/libgssapi.h"

enum { NO_SECURITY_LAYER = 1, LAYER_MESSAGE_BYTES = 4 };

typedef enum kerberos_step step_fn(struct kerberos_session *session, gss_buffer_t message,
                                   struct bytes *reply, struct err_text *why);

struct kerberos_session {
    step_fn *next;
    struct arena arena;
    struct kerberos_login login;
    const char *target_text;   /* For a client: "SERVICE@HOST". */
    const char *cache;         /* A client's ticket cache or a server's replay cache, or NULL. */
    bool has_private_cache;    /* `cache` is in memory, and ends with the session. */
    const char *client;        /* For a server: the client's principal. */
    bool has_expired_tickets;  /* The latest failure was caused by them. */
    krb5_context krb5_context; /* NULL until it is needed. */
    gss_cred_id_t credentials;
    gss_name_t target;
    gss_ctx_id_t context;
};

#define FIX_CONFIG "check default_realm and the realm's kdc in krb5.conf, or in KRB5_CONFIG"
#define FIX_CLOCKS                                                                                 \
    "synchronize the clocks of the client, the broker and the KDC, whose skew may be 5 minutes "   \
    "by "                                                                                          \
    "default"
#define FIX_KEYTAB                                                                                 \
    "the keytab's key is not the KDC's current one; compare `klist -k` with `kvno`, and export "   \
    "the keytab again"
#define FIX_TARGET                                                                                 \
    "the ticket must be for the broker's principal; check sasl.kerberos.service.name, the "        \
    "advertised host name, and dns_canonicalize_hostname in the client's krb5.conf"
#define FIX_TICKETS "run kinit, or log in with a keytab"

static const struct {
    krb5_error_code code;
    const char *remedy;
} remedies[] = {
    {KRB5_KDC_UNREACH, "check that the KDC is running, and its address in krb5.conf"},
    {KRB5_REALM_UNKNOWN, FIX_CONFIG},
    {KRB5_REALM_CANT_RESOLVE, FIX_CONFIG},
    {KRB5_CONFIG_NODEFREALM, FIX_CONFIG},
    {KRB5KRB_AP_ERR_SKEW, FIX_CLOCKS},
    {KRB5KRB_AP_ERR_TKT_NYV, FIX_CLOCKS},
    {KRB5_KDCREP_SKEW, FIX_CLOCKS},
    {KRB5KDC_ERR_C_PRINCIPAL_UNKNOWN, "create the principal in the KDC, or correct its name"},
    {KRB5KDC_ERR_S_PRINCIPAL_UNKNOWN, FIX_TARGET},
    {KRB5KRB_AP_ERR_NOT_US, FIX_TARGET},
    {KRB5KRB_AP_WRONG_PRINC, FIX_TARGET},
    {KRB5KDC_ERR_PREAUTH_FAILED, FIX_KEYTAB},
    {KRB5_PREAUTH_FAILED, FIX_KEYTAB},
    {KRB5KRB_AP_ERR_BAD_INTEGRITY, FIX_KEYTAB},
    {KRB5KRB_AP_ERR_BADKEYVER, FIX_KEYTAB},
    {KRB5KRB_AP_ERR_NOKEY, FIX_KEYTAB},
    {KRB5KRB_AP_ERR_TKT_EXPIRED, "the client needs a new ticket; " FIX_TICKETS},
};

/* Sets `why` to "Kerberos, as PRINCIPAL with CREDENTIALS: CAUSE; REMEDY". */
static enum kerberos_step fail(struct kerberos_session *session, OM_uint32 major, OM_uint32 minor,
                               struct err_text *why)
{
    const struct kerberos_login *login = &session->login;
    OM_uint32 unused = 0;
    OM_uint32 more = 0;
    gss_buffer_desc cause = GSS_C_EMPTY_BUFFER;
    bool has_detail = minor != 0 && GSS_ROUTINE_ERROR(major) != GSS_S_DEFECTIVE_TOKEN &&
                      GSS_ROUTINE_ERROR(major) != GSS_S_BAD_MECH;
    libgssapi()->gss_display_status(&unused, has_detail ? minor : major,
                                    has_detail ? GSS_C_MECH_CODE : GSS_C_GSS_CODE, GSS_C_NO_OID,
                                    &more, &cause);
    krb5_error_code code = (krb5_error_code)minor;
    int row = FIND_INDEX(i, ARRAY_LENGTH(remedies), remedies[i].code == code);
    const char *remedy = row >= 0 ? remedies[row].remedy : NULL;
    session->has_expired_tickets =
        code == KRB5KRB_AP_ERR_TKT_EXPIRED || major == GSS_S_CREDENTIALS_EXPIRED;
    if (remedy == NULL && !login->uses_keytab &&
        (major == GSS_S_NO_CRED || major == GSS_S_CREDENTIALS_EXPIRED)) {
        remedy = FIX_TICKETS;
    }
    err_set(why, "%.*s%s%s", (int)(cause.length < 200 ? cause.length : 200),
            cause.value != NULL ? (const char *)cause.value : "", remedy != NULL ? "; " : "",
            remedy != NULL ? remedy : "");
    libgssapi()->gss_release_buffer(&unused, &cause);
    if (login->uses_keytab) {
        err_wrap(why, "Kerberos, as %.100s with keytab %.100s", login->principal, login->keytab);
    } else {
        err_wrap(why, "Kerberos, with the ticket cache");
    }
    return code == KRB5KRB_AP_ERR_REPEAT || code == KRB5KRB_AP_ERR_TKT_NYV ? KERBEROS_FAILED_FOR_NOW
                                                                           : KERBEROS_FAILED;
}

static enum kerberos_step reject(struct err_text *why, const char *problem)
{
    return ERR_FAIL(why, KERBEROS_FAILED, "Kerberos: %s", problem);
}

static gss_buffer_desc buffer_of(const void *data, size_t size)
{
    return (gss_buffer_desc){size, (void *)(uintptr_t)data};
}

/* Moves a buffer of the library to the end of `to`. */
static void take_buffer(gss_buffer_t buffer, struct bytes *to)
{
    OM_uint32 unused = 0;
    bytes_append(to, buffer->value, buffer->length);
    libgssapi()->gss_release_buffer(&unused, buffer);
}

static OM_uint32 import_name(OM_uint32 *minor, const char *text, gss_const_OID type,
                             gss_name_t *name)
{
    gss_buffer_desc buffer = buffer_of(text, strlen(text));
    return libgssapi()->gss_import_name(minor, &buffer, (gss_OID)(uintptr_t)type, name);
}

/* `keytab_key` and `cache_key` are the names under which the library expects the two. */
static OM_uint32 acquire_credentials(OM_uint32 *minor, struct kerberos_session *session,
                                     gss_cred_usage_t usage, const char *keytab_key,
                                     const char *cache_key)
{
    const struct kerberos_login *login = &session->login;
    gss_key_value_element_desc elements[2];
    gss_key_value_set_desc store = {0, elements};
    if (login->uses_keytab) {
        elements[store.count++] = (gss_key_value_element_desc){keytab_key, login->keytab};
    }
    if (session->cache != NULL) {
        elements[store.count++] = (gss_key_value_element_desc){cache_key, session->cache};
    }
    gss_name_t name = GSS_C_NO_NAME;
    OM_uint32 major =
        login->principal == NULL
            ? GSS_S_COMPLETE
            : import_name(minor, login->principal, *libgssapi()->GSS_KRB5_NT_PRINCIPAL_NAME, &name);
    if (!GSS_ERROR(major)) {
        major = libgssapi()->gss_acquire_cred_from(
            minor, name, GSS_C_INDEFINITE, *libgssapi()->gss_mech_set_krb5, usage,
            store.count > 0 ? &store : GSS_C_NO_CRED_STORE, &session->credentials, NULL, NULL);
    }
    OM_uint32 unused = 0;
    libgssapi()->gss_release_name(&unused, &name);
    return major;
}

/* The offer and the selection are the same message: no layer, and so no buffer size. */
static enum kerberos_step send_layer(struct kerberos_session *session, step_fn *next,
                                     struct bytes *reply, struct err_text *why)
{
    static const uint8_t layer[LAYER_MESSAGE_BYTES] = {NO_SECURITY_LAYER};
    OM_uint32 minor = 0;
    gss_buffer_desc plain = buffer_of(layer, sizeof layer);
    gss_buffer_desc wrapped = GSS_C_EMPTY_BUFFER;
    OM_uint32 major = libgssapi()->gss_wrap(&minor, session->context, 0, GSS_C_QOP_DEFAULT, &plain,
                                            NULL, &wrapped);
    take_buffer(&wrapped, reply);
    session->next = next;
    return GSS_ERROR(major) ? fail(session, major, minor, why) : KERBEROS_SEND;
}

/* As in Kafka, an authorization id after a client's selection is ignored. */
static enum kerberos_step receive_layer(struct kerberos_session *session, gss_buffer_t message,
                                        UNUSED struct bytes *reply, struct err_text *why)
{
    OM_uint32 minor = 0;
    gss_buffer_desc plain = GSS_C_EMPTY_BUFFER;
    OM_uint32 major =
        libgssapi()->gss_unwrap(&minor, session->context, message, &plain, NULL, NULL);
    if (GSS_ERROR(major)) {
        return fail(session, major, minor, why);
    }
    bool is_usable =
        plain.length >= LAYER_MESSAGE_BYTES && (*(const uint8_t *)plain.value & NO_SECURITY_LAYER);
    libgssapi()->gss_release_buffer(&minor, &plain);
    return is_usable ? KERBEROS_DONE
                     : reject(why, "the peer requires a SASL security layer; use SASL_SSL instead");
}

static enum kerberos_step finish_client(struct kerberos_session *session, gss_buffer_t message,
                                        struct bytes *reply, struct err_text *why)
{
    (void)session, (void)message, (void)reply, (void)why;
    return KERBEROS_DONE;
}

static enum kerberos_step select_layer(struct kerberos_session *session, gss_buffer_t message,
                                       struct bytes *reply, struct err_text *why)
{
    enum kerberos_step step = receive_layer(session, message, reply, why);
    return step == KERBEROS_DONE ? send_layer(session, finish_client, reply, why) : step;
}

static enum kerberos_step initiate(struct kerberos_session *session, gss_buffer_t message,
                                   struct bytes *reply, struct err_text *why)
{
    OM_uint32 minor = 0;
    OM_uint32 flags = 0;
    gss_buffer_desc token = GSS_C_EMPTY_BUFFER;
    OM_uint32 major = libgssapi()->gss_init_sec_context(
        &minor, session->credentials, &session->context, session->target,
        *libgssapi()->gss_mech_krb5, GSS_C_MUTUAL_FLAG | GSS_C_SEQUENCE_FLAG | GSS_C_INTEG_FLAG, 0,
        GSS_C_NO_CHANNEL_BINDINGS, message, NULL, &token, &flags, NULL);
    take_buffer(&token, reply);
    if (GSS_ERROR(major)) {
        return fail(session, major, minor, why);
    }
    if (major == GSS_S_COMPLETE && !(flags & GSS_C_MUTUAL_FLAG)) {
        return reject(why, "the broker did not prove its identity");
    }
    session->next = major == GSS_S_COMPLETE ? select_layer : initiate;
    return KERBEROS_SEND;
}

static krb5_context krb5_context_of(struct kerberos_session *session)
{
    if (session->krb5_context == NULL &&
        libgssapi()->krb5_init_context(&session->krb5_context) != 0) {
        session->krb5_context = NULL;
    }
    return session->krb5_context;
}

static void use_private_cache(struct kerberos_session *session)
{
    session->has_private_cache = true;
    session->cache = arena_printf(&session->arena, "MEMORY:%p", (void *)session);
}

static enum kerberos_step send_ticket(struct kerberos_session *session, gss_buffer_t message,
                                      struct bytes *reply, struct err_text *why)
{
    OM_uint32 minor = 0;
    if (session->has_private_cache) {
        krb5_context_of(session); /* kerberos_session_free() must not read krb5.conf. */
    }
    OM_uint32 major =
        acquire_credentials(&minor, session, GSS_C_INITIATE, "client_keytab", "ccache");
    return GSS_ERROR(major) ? fail(session, major, minor, why)
                            : initiate(session, message, reply, why);
}

static enum kerberos_step start_client(struct kerberos_session *session, gss_buffer_t message,
                                       struct bytes *reply, struct err_text *why)
{
    OM_uint32 minor = 0;
    /* Without a usable keytab, the library reports only that there are no tickets. */
    if (session->login.uses_keytab && kerberos_check_keytab(&session->login, why) != ERR_NONE) {
        return KERBEROS_FAILED;
    }
    OM_uint32 major = import_name(&minor, session->target_text,
                                  *libgssapi()->GSS_C_NT_HOSTBASED_SERVICE, &session->target);
    if (GSS_ERROR(major)) {
        return fail(session, major, minor, why);
    }
    enum kerberos_step step = send_ticket(session, message, reply, why);
    /* The library hides why it could not replace the tickets, and waits 30 s before trying again.
     */
    if (session->has_expired_tickets && session->login.uses_keytab && !session->has_private_cache) {
        libgssapi()->gss_release_cred(&minor, &session->credentials);
        use_private_cache(session);
        step = send_ticket(session, message, reply, why);
    }
    return step;
}

static enum kerberos_step offer_layer(struct kerberos_session *session, gss_buffer_t message,
                                      struct bytes *reply, struct err_text *why)
{
    return message->length == 0
               ? send_layer(session, receive_layer, reply, why)
               : reject(why, "the client sent data where an empty message was expected");
}

/* Kerberos needs one token. The multi-step variants, such as user-to-user, are not accepted. */
static enum kerberos_step start_server(struct kerberos_session *session, gss_buffer_t message,
                                       struct bytes *reply, struct err_text *why)
{
    OM_uint32 minor = 0;
    OM_uint32 unused = 0;
    OM_uint32 flags = 0;
    gss_name_t client = GSS_C_NO_NAME;
    gss_buffer_desc token = GSS_C_EMPTY_BUFFER;
    gss_buffer_desc name = GSS_C_EMPTY_BUFFER;
    if (message->length == 0) {
        return reject(why, "the client's first message is empty");
    }
    OM_uint32 major = acquire_credentials(&minor, session, GSS_C_ACCEPT, "keytab", "rcache");
    if (GSS_ERROR(major) && kerberos_check_keytab(&session->login, why) != ERR_NONE) {
        return KERBEROS_FAILED;
    }
    if (!GSS_ERROR(major)) {
        major = libgssapi()->gss_accept_sec_context(&minor, &session->context, session->credentials,
                                                    message, GSS_C_NO_CHANNEL_BINDINGS, &client,
                                                    NULL, &token, &flags, NULL, NULL);
    }
    if (major == GSS_S_COMPLETE) {
        major = libgssapi()->gss_display_name(&minor, client, &name, NULL);
    }
    if (major == GSS_S_COMPLETE) {
        session->client =
            arena_printf(&session->arena, "%.*s", (int)name.length, (const char *)name.value);
        take_buffer(&token, reply);
    }
    enum kerberos_step step = GSS_ERROR(major) ? fail(session, major, minor, why) : KERBEROS_SEND;
    libgssapi()->gss_release_buffer(&unused, &token);
    libgssapi()->gss_release_buffer(&unused, &name);
    libgssapi()->gss_release_name(&unused, &client);
    if (step != KERBEROS_SEND) {
        return step;
    }
    if (major != GSS_S_COMPLETE || (flags & GSS_C_ANON_FLAG)) {
        return reject(why, "the client must send an ordinary ticket that names it");
    }
    session->next = offer_layer;
    return reply->size > 0 ? KERBEROS_SEND : send_layer(session, receive_layer, reply, why);
}

static struct kerberos_session *session_new(const struct kerberos_login *login, step_fn *first)
{
    struct kerberos_session *session = mem_zalloc(sizeof *session);
    session->login = kerberos_login_copy(login, &session->arena);
    session->next = first;
    return session;
}

struct kerberos_session *kerberos_client_new(const struct kerberos_login *login, const char *host,
                                             bool wants_new_tickets)
{
    struct kerberos_session *session = session_new(login, start_client);
    struct arena *arena = &session->arena;
    session->target_text = arena_printf(arena, "%s@%s", login->service, host);
    if (login->uses_keytab && wants_new_tickets) {
        use_private_cache(session);
    } else if (login->uses_keytab) {
        session->cache = arena_printf(arena, "MEMORY:%s %s", login->principal, login->keytab);
    } else {
        session->cache = session->login.ticket_cache;
    }
    return session;
}

struct kerberos_session *kerberos_server_new(const struct kerberos_login *login,
                                             const char *replay_cache)
{
    struct kerberos_session *session = session_new(login, start_server);
    session->cache = replay_cache != NULL ? arena_strdup(&session->arena, replay_cache) : NULL;
    return session;
}

enum kerberos_step kerberos_session_step(struct kerberos_session *session, struct slice message,
                                         struct bytes *reply, struct err_text *why)
{
    gss_buffer_desc buffer = buffer_of(message.data, message.size);
    return session->next(session, &buffer, reply, why);
}

const char *kerberos_session_client(const struct kerberos_session *session)
{
    return session->client;
}

const char *kerberos_session_default_realm(struct kerberos_session *session)
{
    krb5_context context = krb5_context_of(session);
    char *realm = NULL;
    if (context == NULL || libgssapi()->krb5_get_default_realm(context, &realm) != 0) {
        return "";
    }
    const char *copy = arena_strdup(&session->arena, realm);
    libgssapi()->krb5_free_default_realm(context, realm);
    return copy;
}

void kerberos_session_free(struct kerberos_session *session)
{
    OM_uint32 unused = 0;
    krb5_ccache cache = NULL;
    if (session == NULL) {
        return;
    }
    if (session->context != GSS_C_NO_CONTEXT) {
        libgssapi()->gss_delete_sec_context(&unused, &session->context, GSS_C_NO_BUFFER);
    }
    libgssapi()->gss_release_cred(&unused, &session->credentials);
    libgssapi()->gss_release_name(&unused, &session->target);
    if (session->has_private_cache && session->krb5_context != NULL &&
        libgssapi()->krb5_cc_resolve(session->krb5_context, session->cache, &cache) == 0) {
        libgssapi()->krb5_cc_destroy(session->krb5_context, cache);
    }
    libgssapi()->krb5_free_context(session->krb5_context);
    arena_free(&session->arena);
    mem_free(session);
}

enum err kerberos_check_keytab(const struct kerberos_login *login, struct err_text *text)
{
    krb5_context context = NULL;
    krb5_principal principal = NULL;
    krb5_keytab keytab = NULL;
    krb5_keytab_entry entry;
    const char *remedy = "correct krb5.conf, or the file in KRB5_CONFIG";
    krb5_error_code code = libgssapi()->krb5_init_context(&context);
    if (code == 0) {
        remedy = "write the principal as NAME@REALM or NAME/HOST@REALM";
        code = libgssapi()->krb5_parse_name(context, login->principal, &principal);
    }
    if (code == 0) {
        remedy = "the JAAS option keyTab must name a keytab that this process's user can read";
        code = libgssapi()->krb5_kt_resolve(context, login->keytab, &keytab);
    }
    if (code == 0) {
        code = libgssapi()->krb5_kt_get_entry(context, keytab, principal, 0, 0, &entry);
    }
    if (code == 0) {
        libgssapi()->krb5_free_keytab_entry_contents(context, &entry);
    } else {
        const char *cause = libgssapi()->krb5_get_error_message(context, code);
        err_set(text, "cannot use Kerberos principal %.100s from keytab %.100s: %.150s; %s",
                login->principal, login->keytab, cause,
                code == KRB5_KT_NOTFOUND ? "`klist -k` lists the keytab's principals" : remedy);
        libgssapi()->krb5_free_error_message(context, cause);
    }
    if (keytab != NULL) {
        libgssapi()->krb5_kt_close(context, keytab);
    }
    libgssapi()->krb5_free_principal(context, principal);
    libgssapi()->krb5_free_context(context);
    return code == 0 ? ERR_NONE : ERR_INVALID;
}

void kerberos_apply_java_options(void)
{
    LOCAL_ARENA(arena);
    const char *path = jvm_find_property(&arena, jvm_options(&arena), "java.security.krb5.conf");
    if (path != NULL) {
        setenv("KRB5_CONFIG", path, 0);
    }
}
