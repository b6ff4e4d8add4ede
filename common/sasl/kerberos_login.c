#include "common/sasl/kerberos_login.h"

#include "common/sasl/mechanism.h"

static const char *unless_empty(const char *value)
{
    return value != NULL && value[0] != '\0' ? value : NULL;
}

/* Java accepts a URL of the form file:/PATH, and MIT Kerberos does not. */
static const char *path_option(const struct jaas *jaas, const char *name)
{
    const char *path = unless_empty(jaas_option(jaas, name));
    return path != NULL && starts_with(path, "file:") ? path + strlen("file:") : path;
}

enum err kerberos_login_read(const struct jaas *jaas, const char *service, bool needs_service,
                             struct kerberos_login *out, struct err_text *text)
{
    const char *jaas_service = unless_empty(jaas_option(jaas, "serviceName"));
    service = unless_empty(service);
    *out = (struct kerberos_login){.uses_keytab = jaas_option_is_true(jaas, "useKeyTab"),
                                   .principal = unless_empty(jaas_option(jaas, "principal")),
                                   .keytab = path_option(jaas, "keyTab"),
                                   .ticket_cache = path_option(jaas, "ticketCache"),
                                   .service = service != NULL ? service : jaas_service};
    const char *problem = NULL;
    if (jaas->strings != NULL && !out->uses_keytab &&
        !jaas_option_is_true(jaas, "useTicketCache")) {
        problem = "Krb5LoginModule needs useKeyTab=true, or useTicketCache=true for the tickets "
                  "of kinit";
    } else if (out->uses_keytab && (out->keytab == NULL || out->principal == NULL)) {
        problem = "Krb5LoginModule with useKeyTab=true needs keyTab=\"PATH\" and "
                  "principal=\"NAME@REALM\"";
    } else if (service != NULL && jaas_service != NULL && strcmp(service, jaas_service) != 0) {
        problem = "the JAAS option serviceName differs from sasl.kerberos.service.name; remove one";
    } else if (needs_service && out->service == NULL) {
        problem = "GSSAPI (Kerberos, Kafka's default mechanism) needs sasl.kerberos.service.name: "
                  "set it to the first part of the brokers' principals, such as kafka, or select "
                  "another mechanism";
    }
    if (problem != NULL) {
        return ERR_FAIL(text, ERR_INVALID, "%s", problem);
    }
    return sasl_mechanism_load(SASL_GSSAPI, text);
}

static const char *copy_text(struct arena *arena, const char *text)
{
    return text != NULL ? arena_strdup(arena, text) : NULL;
}

struct kerberos_login kerberos_login_copy(const struct kerberos_login *login, struct arena *arena)
{
    return (struct kerberos_login){
        login->uses_keytab, copy_text(arena, login->principal), copy_text(arena, login->keytab),
        copy_text(arena, login->ticket_cache), copy_text(arena, login->service)};
}

bool kerberos_login_equal(const struct kerberos_login *a, const struct kerberos_login *b)
{
    return a->uses_keytab == b->uses_keytab && str_equal(a->principal, b->principal) &&
           str_equal(a->keytab, b->keytab) && str_equal(a->ticket_cache, b->ticket_cache) &&
           str_equal(a->service, b->service);
}
