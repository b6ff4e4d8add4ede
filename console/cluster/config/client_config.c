#include "console/cluster/config/client_config.h"

#include <stdio.h>
#include <string.h>

#include "common/base/mem.h"
#include "console/cluster/config/read_file.h"
#include "console/cluster/config/properties.h"

#define ROW(name_, type_, default_, choices_, flags_, doc_)                                        \
    {                                                                                              \
        .name = (name_), .type = (type_), .default_text = (default_), .choices = (choices_),       \
        .unit = "", .flags = (flags_), .doc = (doc_)                                               \
    }
#define IDLE(name_)                                                                                \
    {                                                                                              \
        .name = (name_), .type = SETTING_STRING, .unit = "", .effect = EFFECT_IGNORED              \
    }

const struct setting_def way_rows[] = {
    ROW("command.config", SETTING_STRING, NULL, NULL, SETTING_OURS,
        "a file of Kafka's client properties"),
    ROW("map", SETTING_LIST, NULL, NULL, SETTING_OURS,
        "ADVERTISED=REACHABLE, each HOST or HOST:PORT: where to connect instead"),
    ROW("protected", SETTING_BOOL, "false", NULL, SETTING_OURS,
        "every change wants the section's name typed"),
    ROW("read.only", SETTING_BOOL, "false", NULL, SETTING_OURS, "nothing can be changed"),
    ROW("password.file", SETTING_STRING, NULL, NULL, SETTING_OURS,
        "a file whose first line is the password of the user in sasl.jaas.config"),
    ROW("socks5", SETTING_STRING, NULL, NULL, SETTING_OURS,
        "HOST:PORT of a SOCKS 5 proxy, which looks up names, as ssh -D opens"),

    ROW("bootstrap.servers", SETTING_LIST, NULL, NULL, 0, "brokers to ask first"),
    ROW("bootstrap.controllers", SETTING_LIST, NULL, NULL, 0,
        "controllers to ask first, when no broker is named"),
    ROW("security.protocol", SETTING_STRING, "PLAINTEXT", "PLAINTEXT|SSL|SASL_PLAINTEXT|SASL_SSL",
        SETTING_ANY_CASE, "what the listeners speak"),
    ROW("sasl.mechanism", SETTING_STRING, "GSSAPI", NULL, 0,
        "PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512"),
    ROW("sasl.jaas.config", SETTING_PASSWORD, NULL, NULL, 0,
        "as Kafka has it: MODULE required username=\"NAME\" password=\"...\"; the password may be "
        "left out"),
    ROW("ssl.truststore.location", SETTING_STRING, NULL, NULL, 0,
        "the certificates of authorities, in PEM or PKCS 12; the system's when there is none"),
    ROW("ssl.truststore.password", SETTING_PASSWORD, NULL, NULL, 0, "of a PKCS 12 file"),
    ROW("ssl.truststore.type", SETTING_STRING, NULL, NULL, 0,
        "PEM, PKCS12 or JKS; the file itself tells"),
    ROW("ssl.keystore.location", SETTING_STRING, NULL, NULL, 0,
        "our certificate and its key, in PEM or PKCS 12"),
    ROW("ssl.keystore.password", SETTING_PASSWORD, NULL, NULL, 0, "of a PKCS 12 file"),
    ROW("ssl.keystore.type", SETTING_STRING, NULL, NULL, 0,
        "PEM, PKCS12 or JKS; the file itself tells"),
    ROW("ssl.key.password", SETTING_PASSWORD, NULL, NULL, 0, "of an encrypted key in PEM"),
    ROW("ssl.endpoint.identification.algorithm", SETTING_STRING, "https", NULL, 0,
        "https, or nothing: then a certificate may be of another host"),
    ROW("ssl.enabled.protocols", SETTING_LIST, "TLSv1.2,TLSv1.3", "TLSv1.2|TLSv1.3", 0,
        "the oldest of them is the oldest spoken"),

    IDLE("sasl.client.callback.handler.class"),
    IDLE("sasl.kerberos.service.name"),
    IDLE("sasl.login.callback.handler.class"),
    IDLE("sasl.login.class"),
    IDLE("security.providers"),
    IDLE("ssl.cipher.suites"),
    IDLE("ssl.engine.factory.class"),
    IDLE("ssl.keymanager.algorithm"),
    IDLE("ssl.keystore.certificate.chain"),
    IDLE("ssl.keystore.key"),
    IDLE("ssl.protocol"),
    IDLE("ssl.provider"),
    IDLE("ssl.secure.random.implementation"),
    IDLE("ssl.trustmanager.algorithm"),
    IDLE("ssl.truststore.certificates"),
    {.name = NULL},
};

struct settings *way_settings_new(void)
{
    const struct setting_def *parts[] = {way_rows};
    return settings_new(settings_table_new(parts, 1));
}

void way_settings_free(struct settings *s)
{
    if (s != NULL) {
        const struct settings_table *table = settings_table_of(s);
        settings_free(s);
        settings_table_free((struct settings_table *)(uintptr_t)table);
    }
}

struct loading {
    struct settings *settings;
    const char *path;
    bool wins; /* over a context */
    struct bytes *unused;
};

static enum err on_property(void *ctx, int line, const char *key, const char *value,
                            struct err_text *text)
{
    struct loading *l = ctx;
    struct setting_info info;
    char origin[400];
    bool known = settings_info_of(l->settings, key, &info);
    if (!known || info.def->effect == EFFECT_IGNORED || (info.def->flags & SETTING_OURS) != 0) {
        const char *near =
            known ? NULL : settings_table_nearest(settings_table_of(l->settings), key);
        bytes_printf(l->unused, "%s%.80s", l->unused->size > 0 ? ", " : "", key);
        if (near != NULL) {
            bytes_printf(l->unused, " (is %s meant?)", near);
        }
        return ERR_NONE;
    }
    bool again = strncmp(info.origin, l->path, strlen(l->path)) == 0; /* the last one counts */
    if (info.source == SETTING_FROM_ARGUMENT ||
        (info.source == SETTING_FROM_FILE && !l->wins && !again)) {
        return ERR_NONE;
    }
    snprintf(origin, sizeof origin, "%.300s:%d", l->path, line);
    return settings_set(l->settings, key, value, SETTING_FROM_FILE, origin, text);
}

enum err way_settings_load(struct settings *s, struct bytes *unused, struct err_text *text)
{
    struct setting_info info;
    char *data = NULL;
    size_t size = 0;
    settings_info_of(s, "command.config", &info);
    if (info.holds == NULL) {
        return ERR_NONE;
    }
    char *path = mem_strdup(info.holds);
    enum err e = file_read(path, &data, &size, text);
    if (e == ERR_NONE) {
        struct loading l = {s, path, info.source == SETTING_FROM_ARGUMENT, unused};
        e = properties_read(path, data, size, on_property, &l, text);
        file_wipe(data, size);
    }
    mem_free(path);
    return e;
}
