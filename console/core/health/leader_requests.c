#include "console/core/health/leader_requests.h"

#include <fnmatch.h>

#include "common/base/crc32c.h"

/* Returns a hash of a list such as "3,1,2" that does not depend on its order. */
static uint64_t hash_ids(const char *list)
{
    uint64_t sum = 0;
    for (size_t size; (size = strspn(list, "0123456789")) > 0; list += size + (list[size] == ',')) {
        uint64_t hash = crc32c(list, size);
        sum += hash * hash; /* A CRC is linear, so plain sums would collide. */
    }
    return sum;
}

static const char *text_after(const char *text, const char *marker)
{
    const char *at = strstr(text, marker);
    return at == NULL ? "" : at + strlen(marker);
}

struct leader_request leader_request_of(const struct model_event *e)
{
    static const struct line {
        const char *pattern;
        const char *before_id;
        enum leader_request_type type;
    } lines[] = {{"began the maintenance of broker *", " broker ", LEADER_REQUEST_EVACUATION},
                 {"ended the maintenance of broker *", " broker ", LEADER_REQUEST_PREPARATION},
                 {"began the evacuation of broker *", " broker ", LEADER_REQUEST_HAND_OFF},
                 {"began the return of leaders to broker *", " broker ", LEADER_REQUEST_HAND_BACK},
                 {"reassigned * to brokers * (was *", " to brokers ", LEADER_REQUEST_PREPARATION},
                 {"requested broker * in a * election*", " broker ", LEADER_REQUEST_ELECTION},
                 {"elected broker * in a * election*", " broker ", LEADER_REQUEST_ELECTION}};
    const struct line *line =
        ARRAY_FIND(l, lines, ARRAY_LENGTH(lines),
                   e->kind == HISTORY_CHANGE && fnmatch(l->pattern, e->what, 0) == 0);
    if (line == NULL ||
        hash_ids(text_after(e->what, " to brokers ")) != hash_ids(text_after(e->what, " (was "))) {
        return (struct leader_request){0};
    }
    struct leader_request request = {
        line->type, .broker = (int32_t)strtol(text_after(e->what, line->before_id), NULL, 10)};
    const char *user = text_after(e->what, ", by ");
    user += starts_with(user, "User:") ? strlen("User:") : 0;
    const char *end = text_or(strstr(user, " at "), user + strlen(user));
    snprintf(request.user, sizeof request.user, "%.*s", (int)(end - user), user);
    return request;
}
