#include "common/credentials/client_files.h"

#include "common/base/utf8.h"
#include "common/sasl/jaas.h"

static void append_common(const struct client_login *login, struct bytes *out)
{
    bytes_printf(out, "bootstrap.servers=%s\nsecurity.protocol=%s\n", login->bootstrap,
                 login->protocol);
    if (login->user != NULL) {
        bytes_printf(out, "sasl.mechanism=%s\n", sasl_mechanism_name(login->mechanism));
    }
}

/* Java reads the file as ISO 8859-1, so other characters are escaped as UTF-16 code units. */
static void append_property(struct bytes *out, const char *key, const char *value)
{
    bytes_printf(out, "%s=", key);
    for (const char *end = value + strlen(value); value < end;) {
        uint32_t code;
        value += utf8_next(UTF8_STANDARD, value, (size_t)(end - value), &code);
        if (code > 0xffff) {
            code -= 0x10000;
            bytes_printf(out, "\\u%04x\\u%04x", 0xd800 + (code >> 10), 0xdc00 + (code & 0x3ff));
        } else if (code > '~') {
            bytes_printf(out, "\\u%04x", code);
        } else {
            bytes_printf(out, "%s%c", code == '\\' ? "\\" : "", (char)code);
        }
    }
    bytes_printf(out, "\n");
}

const char *client_files_format_java(const struct client_login *login, struct arena *arena)
{
    LOCAL_BYTES(out);
    append_common(login, &out);
    if (login->user != NULL) {
        append_property(&out, "sasl.jaas.config",
                        arena_printf(arena, "%s required username=%s password=%s;",
                                     sasl_mechanisms[login->mechanism].module_class,
                                     jaas_quote(login->user, arena),
                                     jaas_quote(login->password, arena)));
    }
    if (login->keystore_path != NULL) {
        append_property(&out, "ssl.keystore.type", "PEM");
        append_property(&out, "ssl.keystore.location", login->keystore_path);
    }
    if (login->ca_pem != NULL) {
        bytes_printf(&out, "ssl.truststore.type=PEM\nssl.truststore.certificates=");
        /* Without the escaped newlines, Java would find only one of several certificates. */
        for (const char *line = login->ca_pem; *line != '\0';) {
            size_t size = strcspn(line, "\n");
            bytes_printf(&out, "\\\n    %.*s\\n", (int)size, line);
            line += size + strspn(line + size, "\n");
        }
        bytes_printf(&out, "\n");
    }
    return arena_strdup(arena, (const char *)out.data);
}

/* `kcat -F` drops the spaces at both ends of a name or a password, and cannot read one of about 500
 * bytes or more. Such a value must be passed with -X. */
const char *client_files_format_librdkafka(const struct client_login *login, struct arena *arena)
{
    LOCAL_BYTES(out);
    append_common(login, &out);
    if (login->user != NULL) {
        bytes_printf(&out, "sasl.username=%s\nsasl.password=%s\n", login->user, login->password);
    }
    if (login->keystore_path != NULL) {
        bytes_printf(&out, "ssl.certificate.location=%s\nssl.key.location=%s\n",
                     login->keystore_path, login->keystore_path);
    }
    if (login->ca_path != NULL) {
        bytes_printf(&out, "ssl.ca.location=%s\n", login->ca_path);
    }
    if (ends_with(login->protocol, "SSL")) { /* Before 2.0, the default was none. */
        bytes_printf(&out, "ssl.endpoint.identification.algorithm=https\n");
    }
    return arena_strdup(arena, (const char *)out.data);
}
