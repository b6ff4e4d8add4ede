#include "common/sasl/secret_text.h"

#include "common/sasl/jaas.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

/* Returns the end of the placeholder at the start of `text`, or NULL. */
static const char *skip_placeholder(const char *text)
{
    size_t size = strncmp(text, "${", 2) == 0 ? strspn(text + 2, NAME_CHARACTERS) : 0;
    if (size == 0 || (text[2 + size] != '}' && text[2 + size] != ':')) {
        return NULL;
    }
    const char *end = strchr(text, '}');
    return end != NULL ? end + 1 : NULL;
}

bool secret_text_has_placeholder(const char *text)
{
    /* Without a closing brace, no later candidate can match either. */
    const char *last = strrchr(text, '}');
    for (; last != NULL && (text = strstr(text, "${")) != NULL && text < last; text++) {
        if (skip_placeholder(text) != NULL) {
            return true;
        }
    }
    return false;
}

bool secret_text_is_placeholder(const char *text)
{
    const char *end = skip_placeholder(text);
    return end != NULL && end[strspn(end, "\r\n")] == '\0';
}

bool secret_text_is_in_setting(const struct setting_def *def, const char *value)
{
    /* Kafka hides these values too, but they are certificates or protect only certificates. */
    if (def->type != SETTING_PASSWORD || strncmp(def->name, "ssl.truststore.", 15) == 0 ||
        strcmp(def->name, "ssl.keystore.certificate.chain") == 0) {
        return false;
    }
    return strcmp(def->name, "sasl.jaas.config") == 0
               ? jaas_has_password(value)
               : value[0] != '\0' && !secret_text_has_placeholder(value);
}
