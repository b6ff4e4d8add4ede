#include "broker/metrics_login.h"

#include <string.h>
#include <strings.h>

#include "broker/security/sasl_plain.h"
#include "common/base/base64.h"

enum { CREDENTIALS_MAX_BYTES = 4096 };

const char *metrics_login_check(const struct jaas *users, const char *header, char **name)
{
    static const char scheme[] = "Basic ";
    if (header == NULL || strncasecmp(header, scheme, strlen(scheme)) != 0) {
        return "the request does not use HTTP Basic authentication";
    }
    const char *encoded = header + strlen(scheme);
    encoded += strspn(encoded, " ");
    char user[CREDENTIALS_MAX_BYTES + 1];
    size_t size =
        base64_decode((struct slice){.data = (const uint8_t *)encoded, .size = strlen(encoded)},
                      (uint8_t *)user, CREDENTIALS_MAX_BYTES);
    user[size] = '\0';
    char *colon = strchr(user, ':');
    const char *failure = "the credentials are not USER:PASSWORD in base64";
    if (colon != NULL && colon[1] != '\0' && strlen(user) == size) {
        *colon = '\0';
        failure = sasl_plain_check(users, user, colon + 1);
    }
    if (failure == NULL) {
        *name = mem_strdup(user);
    }
    explicit_bzero(user, sizeof user);
    return failure;
}
