/* Fuzzes the readers of a schema registry's responses. Each line of the input is the response to
 * one kind of request, in the order of `paths`: a digit that selects the outcome, and the body. */
#include <fnmatch.h>

#include "console/features/schemas/registry_api.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char *const paths[] = {
    "/subjects[?]*", "/compatibility/*", "/schemas/*", "*/referencedby", "*/versions",
    "*/versions/*",  "/subjects/*",      "/config",    "/config/*",      "/mode"};

static const struct rest_response outcomes[] = {
    {ERR_NONE, 200, .message = ""},           {ERR_NOT_FOUND, 404, .message = "not found"},
    {ERR_REFUSED, 422, .message = "invalid"}, {ERR_BUSY, 429, .message = "busy"},
    {ERR_TIMEOUT, 0, .message = "timed out"}, {.message = NULL}, /* The response has not arrived. */
};

static struct rest_response responses[ARRAY_LENGTH(paths)];

static const struct rest_response *get(UNUSED struct registry_reader *r, const char *path,
                                       UNUSED json_t *body)
{
    int at = FIND_INDEX(i, ARRAY_LENGTH(paths), fnmatch(paths[i], path, 0) == 0);
    ASSERT(at >= 0);
    return responses[at].message != NULL ? &responses[at] : NULL;
}

static struct rest_response parse_response(const char *line)
{
    if (line == NULL || line[0] == '\0') {
        return (struct rest_response){0};
    }
    struct rest_response r = outcomes[(uint8_t)(line[0] - '0') % ARRAY_LENGTH(outcomes)];
    r.body = json_loads(line + 1, JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);
    r.error_code = (int)json_integer_value(json_object_get(r.body, "error_code"));
    return r.status == 200 && r.body == NULL
               ? (struct rest_response){ERR_CORRUPT, 200, .message = "no JSON"}
               : r;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    LOCAL_ARENA(arena);
    char *rest = memcpy(arena_alloc(&arena, size + 1), data, size);
    FOR_EACH_MUTABLE(response, responses, ARRAY_LENGTH(responses)) {
        *response = parse_response(strsep(&rest, "\n"));
    }
    /* A missing result always has an explanation. */
    struct registry_reader r = {.get = get, .arena = &arena};
    ASSERT(json_is_array(registry_list_subjects(&r)) || r.is_pending || r.error.text[0] != '\0');
    r = (struct registry_reader){.get = get, .arena = &arena};
    struct registry_version version = registry_read_version(&r, "a/b", REGISTRY_LATEST, true);
    ASSERT(version.schema != NULL || r.is_pending || r.error.text[0] != '\0');
    registry_read_referrers(&r, &version);

    json_auto_t *schema = json_pack("{ss ss s[{ss ss si}]}", "schema", "{}", "schemaType", "JSON",
                                    "references", "name", "n", "subject", "s", "version", 1);
    struct registry_check check = registry_check_schema(&r, "a/b", schema);
    char verdict[TEXT_MAX];
    registry_format_verdict(&check, verdict);
    FOR_EACH(response, responses, ARRAY_LENGTH(responses)) {
        json_decref(response->body);
    }
    return 0;
}
