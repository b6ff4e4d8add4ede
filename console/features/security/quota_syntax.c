#include "console/features/security/quota_syntax.h"

#include "console/base/units.h"
#include "console/features/security/syntax.h"

static const struct quota_info quotas[] = {
    {"producer_byte_rate", "produce", NULL, "bytes produced to each broker", false},
    {"consumer_byte_rate", "fetch", NULL, "bytes fetched from each broker", false},
    {"request_percentage", "request", "%", "request time, as a share of one thread", false},
    {"controller_mutation_rate", "mutations", "/s", "partitions created or deleted", false},
    {"connection_creation_rate", "connections", "/s", "new connections to each broker", true},
};

const struct quota_info *quota_info_of(const char *name)
{
    return ARRAY_FIND(quota, quotas, ARRAY_LENGTH(quotas),
                      strcmp(name, quota->key) == 0 || strcmp(name, quota->alias) == 0);
}

void quota_format(const char *key, const char *value, char out[TEXT_MAX])
{
    char *end = NULL;
    const struct quota_info *info = quota_info_of(key);
    long long bytes = strtoll(value, &end, 10);
    if (info == NULL || info->unit != NULL || *end != '\0') {
        text_add(out, "%s%s", value, info == NULL ? "" : info->unit == NULL ? " B/s" : info->unit);
    } else if (bytes % 100000 == 0) {
        text_add(out, "%g MB/s", (double)bytes / 1e6);
    } else {
        text_add(out, "%s/s", TEXT_SIZE(bytes));
    }
}

/* Returns the value for a limit such as "10MB/s" or "50%", or NULL if it is invalid. */
static const char *parse_limit(const struct security_parser *p, const struct quota_info *info,
                               char *word)
{
    const char *unit = text_or(info->unit, "/s");
    char *end = strstr(word, unit);
    int64_t bytes = 0;
    if (end != NULL && strcmp(end, unit) == 0) {
        *end = '\0';
    }
    bool is_size = info->unit == NULL && text_parse_size(word, &bytes);
    double limit = is_size ? (double)bytes : strtod(word, &end);
    bool is_decimal = !is_size && *end == '\0' && strpbrk(word, "xX") == NULL;
    return (is_size || is_decimal) && limit > 0 && limit <= (double)INT64_MAX
               ? security_quota_value(p->arena, limit)
               : NULL;
}

static bool parse_quota_word(const struct security_parser *p, char *word, struct security_entry e)
{
    const char *key = strsep(&word, "=");
    const struct quota_info *info = quota_info_of(key);
    if (info == NULL) {
        return syntax_reject(p, key,
                             "expected a quota: produce, fetch, request, mutations or connections");
    }
    if (info->per_ip != (e.entity[QUOTA_IP] != NULL) && !syntax_is_filter(p)) {
        return syntax_reject(p, key, info->per_ip ? "requires ip=" : "requires user= or client=");
    }
    if (ARRAY_ANY(item, p->command->entries.items, p->command->entries.count,
                  item->quota == info->key)) {
        return syntax_reject(p, key, "the quota is named twice");
    }
    if (word != NULL && text_names_bits(word)) {
        return syntax_reject(p, key, "expected " SIZE_IN_BYTES_USAGE);
    }
    e.quota = info->key;
    e.value = word == NULL ? NULL : parse_limit(p, info, word);
    if (syntax_is_filter(p) ? word != NULL : e.value == NULL) {
        return syntax_reject(p, key,
                             syntax_is_filter(p)
                                 ? "expected only the name of the quota"
                                 : "expected a positive limit, as in produce=10MB or request=50%");
    }
    syntax_add_entry(p, e);
    return true;
}

/* Returns false if the word is not a new part of the entity. */
static bool parse_entity(const struct security_parser *p, char *word, struct security_entry *e)
{
    for (int i = 0; i < QUOTA_ENTITIES; i++) {
        const char *name = syntax_value_of(word, quota_entities[i].word, '=');
        name = name != NULL ? name : syntax_value_of(word, quota_entities[i].type, '=');
        if (name != NULL && e->entity[i] == NULL) {
            name = i == QUOTA_USER ? security_user_name(name) : name;
            e->entity[i] = strcmp(name, "*") == 0
                               ? name
                               : security_escape(p->arena, security_unescape(p->arena, name));
            return syntax_is_filter(p) ||
                   (name[0] != '\0' && (name[1] == '\0' || !strchr(name, '*')));
        }
    }
    return false;
}

static bool parse_quota(const struct security_parser *p)
{
    struct security_entry e = {0};
    int at = 0;
    while (at < p->count && parse_entity(p, p->words[at], &e)) {
        at++;
    }
    if (p->count > 0 && (at == 0 || (at > 1 && e.entity[QUOTA_IP] != NULL))) {
        return syntax_reject(
            p, p->words[0],
            "expected user=NAME, client=ID, both, or ip=ADDRESS; * alone is the default");
    }
    if (at == p->count) {
        if (!syntax_is_filter(p)) {
            return syntax_reject(p, p->verb, "name a limit, such as produce=10MB");
        }
        syntax_add_entry(p, e);
    }
    while (at < p->count && parse_quota_word(p, p->words[at], e)) {
        at++;
    }
    return at == p->count;
}

static bool selects_quota(const struct security_command *c, const struct security_entry *filter,
                          const struct security_entry *e)
{
    for (int i = 0; i < QUOTA_ENTITIES; i++) {
        const char *wanted = filter->entity[i];
        const char *name = e->entity[i];
        bool same = wanted == NULL || name == NULL ? wanted == name : strcmp(wanted, name) == 0;
        bool covers = wanted == NULL || str_equal(name, "*");
        if (!same && !(c->verb == SECURITY_LIST && covers)) {
            return false;
        }
    }
    return filter->quota == NULL || strcmp(filter->quota, e->quota) == 0;
}

const struct security_syntax quota_syntax = {parse_quota, selects_quota};
