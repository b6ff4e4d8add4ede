#include "broker/config/store_values.h"

#include "broker/env/object_store.h"

const char *store_values_get(const struct broker_settings *bs, const char *name)
{
    const char *value = settings_string(bs->values, name);
    return value != NULL && value[0] != '\0' ? value : NULL;
}

bool store_values_consists_of(const char *text, const char *characters)
{
    return text[strspn(text, characters)] == '\0';
}

const char *store_values_skip_scheme(const char *url)
{
    return starts_with(url, "http://") || starts_with(url, "https://") ? strchr(url, '/') + 2
                                                                       : NULL;
}

bool store_values_is_endpoint(const char *url)
{
    const char *host = store_values_skip_scheme(url);
    if (host == NULL || strlen(url) > OBJECT_ENDPOINT_MAX_BYTES ||
        !store_values_consists_of(host, ALPHANUMERIC ".-_~:[]/")) {
        return false;
    }
    const char *rest = host + strcspn(host, host[0] == '[' ? "]" : ":/");
    rest += *rest == ']';
    if (*rest != ':') {
        return rest > host;
    }
    char *end = NULL;
    long port = strtol(rest + 1, &end, 10);
    return rest > host && port > 0 && port <= UINT16_MAX && (*end == '\0' || *end == '/');
}
