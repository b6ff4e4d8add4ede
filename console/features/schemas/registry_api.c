#include "console/features/schemas/registry_api.h"

#include "common/secrets/read_file.h"
#include "console/base/json_document.h"
#include "console/base/json_strings.h"
#include "console/core/snapshot/model.h"
#include "console/features/records/records.h"

enum { REGISTRY_MAX_REASONS = 100, REGISTRY_MAX_CHECKED_VERSIONS = 1000 };

/* Returns an object with the member `key` (any for ""), or an array if `key` is NULL. Returns NULL
 * on failure and while waiting, and a JSON null for an object that `may_be_absent` and is. */
static const json_t *read_json(struct registry_reader *r, const char *path, json_t *body,
                               const char *key, bool may_be_absent)
{
    const struct rest_response *got = r->get(r, path, body);
    r->is_pending |= got == NULL && !r->is_passive;
    if (got == NULL) {
        return NULL;
    }
    if (got->error == ERR_NONE &&
        (key == NULL ? json_is_array(got->body)
                     : key[0] == '\0' || json_object_get(got->body, key) != NULL)) {
        return got->body;
    }
    /* A 404 without one of the registry's own codes means a wrong URL. */
    bool is_absent = got->error_code / 100 == 404;
    /* Karapace's lookup of a bad schema fails without the cause, which other requests give. */
    if (may_be_absent && (is_absent || (body != NULL && got->status == 422))) {
        return json_null();
    }
    if (r->error.text[0] == '\0' && !r->is_passive) {
        err_set(&r->error, "%s%s", got->message,
                got->error == ERR_NONE
                    ? "the response is not a schema registry's; check schema.registry.url"
                : got->status == 404 && !is_absent ? REGISTRY_URL_HINT
                : got->status >= 400               ? TEXT_FORMAT(" (request: %s)", path)
                                                   : "");
    }
    return NULL;
}

#define SUBJECT_PATH(r, format, subject, ...)                                                      \
    arena_printf((r)->arena, format, rest_escape((r)->arena, subject), ##__VA_ARGS__)

static const char *copy_member(struct registry_reader *r, const json_t *object, const char *key,
                               const char *fallback)
{
    const char *text = json_text_decode(r->arena, json_object_get(object, key));
    return text != NULL ? text : fallback;
}

static int64_t get_number(const json_t *object, const char *key, int64_t fallback)
{
    const json_t *number = json_object_get(object, key);
    return json_is_integer(number) ? json_integer_value(number) : fallback;
}

/* Apicurio cuts the list at its ccompat.max-subjects, unless the request has a limit. Its older
 * releases ignore the limit and the offset. Source: its SubjectsResourceImpl. */
const json_t *registry_list_subjects(struct registry_reader *r)
{
    enum { APICURIO_DEFAULT_LIMIT = 1000 };
    const json_t *subjects = read_json(r, REGISTRY_SUBJECTS_PATH, NULL, NULL, false);
    if (json_array_size(subjects) != APICURIO_DEFAULT_LIMIT) {
        return subjects;
    }
    const char *path = arena_printf(r->arena, "/subjects?offset=%d", APICURIO_DEFAULT_LIMIT);
    if (json_array_size(read_json(r, path, NULL, NULL, false)) > 0 && r->error.text[0] == '\0') {
        err_set(&r->error,
                "the registry returns exactly %d subjects and ignores paging, so it may have more; "
                "on Apicurio, raise ccompat.max-subjects",
                APICURIO_DEFAULT_LIMIT);
    }
    return subjects;
}

const json_t *registry_list_versions(struct registry_reader *r, const char *subject,
                                     bool may_be_absent)
{
    return read_json(r, SUBJECT_PATH(r, "/subjects/%s/versions", subject), NULL, NULL,
                     may_be_absent);
}

int64_t registry_version_below(const json_t *versions, int64_t limit)
{
    int64_t highest = MODEL_NONE;
    for (size_t i = 0; i < json_array_size(versions); i++) {
        int64_t version = json_integer_value(json_array_get(versions, i));
        highest = version < limit ? MAX(highest, version) : highest;
    }
    return highest;
}

static void append_references(struct registry_reader *r, const json_t *list,
                              struct field_value *out)
{
    JSON_FOR_EACH(one, list) {
        const char *name = copy_member(r, one, "name", "");
        value_append(r->arena, out)->text =
            arena_printf(r->arena, "%s%s%s:%" PRId64, name, name[0] != '\0' ? "=" : "",
                         copy_member(r, one, "subject", ""), get_number(one, "version", 0));
    }
}

struct registry_version registry_read_version(struct registry_reader *r, const char *subject,
                                              int64_t version, bool in_full)
{
    bool is_latest = version == REGISTRY_LATEST;
    const char *number = is_latest ? "latest" : TEXT_NUMBER(version);
    const json_t *body = read_json(r, SUBJECT_PATH(r, "/subjects/%s/versions/%s", subject, number),
                                   NULL, "schema", false);
    struct registry_version v = {subject,
                                 get_number(body, "version", is_latest ? MODEL_UNKNOWN : version),
                                 get_number(body, "id", MODEL_UNKNOWN),
                                 copy_member(r, body, "schemaType", body != NULL ? "AVRO" : NULL),
                                 .references.number = MODEL_UNKNOWN,
                                 .rules.number = MODEL_UNKNOWN,
                                 .referenced_by.number = MODEL_UNKNOWN};
    if (body != NULL && in_full) {
        v.schema = copy_member(r, body, "schema", "");
        v.rules = schema_rules_list(r->arena, body);
        v.references.number = 0;
        append_references(r, json_object_get(body, "references"), &v.references);
    }
    return v;
}

void registry_read_referrers(struct registry_reader *r, struct registry_version *v)
{
    const char *path =
        SUBJECT_PATH(r, "/subjects/%s/versions/%" PRId64 "/referencedby", v->subject, v->version);
    const json_t *ids = v->schema != NULL ? read_json(r, path, NULL, NULL, false) : NULL;
    v->referenced_by.number = ids != NULL ? 0 : MODEL_UNKNOWN;
    for (size_t i = 0; i < json_array_size(ids); i++) {
        json_int_t id = json_integer_value(json_array_get(ids, i));
        const json_t *users =
            read_json(r, TEXT_FORMAT("/schemas/ids/%lld/versions", id), NULL, NULL, true);
        append_references(r, users, &v->referenced_by);
        if (json_array_size(users) == 0) {
            value_append(r->arena, &v->referenced_by)->text = arena_printf(r->arena, "id %lld", id);
        }
    }
}

bool registry_none_means_global(struct registry_reader *r)
{
    /* Apicurio has no modes, and only its errors have the code 0. */
    const struct rest_response *mode = r->get(r, "/mode", NULL);
    if (mode == NULL || mode->status / 100 != 4 || mode->error == ERR_BUSY) {
        read_json(r, "/mode", NULL, "", false); /* Records the wait or the failure. */
        return false;
    }
    return get_number(mode->body, "error_code", -1) == 0;
}

const char *registry_read_global_level(struct registry_reader *r)
{
    return copy_member(r, read_json(r, "/config", NULL, "compatibilityLevel", false),
                       "compatibilityLevel", NULL);
}

const json_t *registry_read_level(struct registry_reader *r, struct registry_version *v)
{
    const json_t *config = read_json(r, SUBJECT_PATH(r, "/config/%s", v->subject), NULL, "", true);
    const char *own = copy_member(r, config, "compatibilityLevel", NULL);
    bool is_global = own == NULL || (str_equal(own, "NONE") && registry_none_means_global(r));
    if (config != NULL && (!str_equal(own, "NONE") || r->get(r, "/mode", NULL) != NULL)) {
        v->level = is_global ? registry_read_global_level(r) : own;
        v->level_scope = is_global ? "global" : "subject";
    }
    return config;
}

static json_t *parse_as_json(const char *path, const char *schema, const char *type,
                             struct err_text *text)
{
    AUTO_FREE char *plain = mem_strdup(schema);
    if (str_equal(type, "AVRO")) {
        json_text_blank_comments(plain);
    }
    return json_document_parse(
        path, plain, JSON_DECODE_ANY | JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL, NULL, text);
}

json_t *registry_parse_schema(const char *const words[], int count, struct err_text *text)
{
    static const char *const types[] = {"AVRO", "JSON", "PROTOBUF"};
    const char *path = words[0] + (words[0][0] == '@');
    const char *type = ends_with(path, ".avsc")    ? "AVRO"
                       : ends_with(path, ".proto") ? "PROTOBUF"
                                                   : NULL;
    json_auto_t *references = json_array();
    FOR_EACH(word, words + 1, count - 1) {
        int named = FIND_INDEX(i, ARRAY_LENGTH(types), strcasecmp(*word, types[i]) == 0);
        const char *equals = strchr(*word, '=');
        const char *colon = equals != NULL ? strrchr(equals, ':') : NULL;
        int64_t version = 0;
        if (named >= 0) {
            type = types[named];
        } else if (colon == NULL || !str_parse_unsigned(colon + 1, INT32_MAX, &version) ||
                   version == 0 ||
                   json_array_append_new(
                       references, json_pack("{ss# ss# si}", "name", *word, (int)(equals - *word),
                                             "subject", equals + 1, (int)(colon - equals - 1),
                                             "version", (int)version)) != 0) {
            return ERR_FAIL(text, NULL, "%s: expected avro, json, protobuf or NAME=SUBJECT:VERSION",
                            *word);
        }
    }
    AUTO_FREE char *data = NULL;
    if (file_refuse_pipe(path, text) != ERR_NONE ||
        file_read_text(path, TEXT_FILE_SCHEMA, &data, text) != ERR_NONE) {
        return NULL;
    }
    struct err_text syntax;
    json_auto_t *parsed = parse_as_json(path, data, type, &syntax);
    type = type == NULL && json_object_get(parsed, "$schema") != NULL ? "JSON" : type;
    if (type == NULL) {
        return ERR_FAIL(text, NULL, "%s: unknown type of schema; add avro, json or protobuf", path);
    }
    if (parsed == NULL && !str_equal(type, "PROTOBUF")) {
        return ERR_FAIL(text, NULL, "%s", syntax.text);
    }
    json_t *body = json_pack("{ss ss sO*}", "schema", data, "schemaType", type, "references",
                             json_array_size(references) > 0 ? references : NULL);
    return body != NULL ? body
                        : ERR_FAIL(text, NULL, "%s is in another encoding: save it as UTF-8", path);
}

static void check_against(struct registry_reader *r, struct registry_check *c, int64_t version,
                          json_t *schema)
{
    const char *path = SUBJECT_PATH(
        r, "/compatibility/subjects/%s/versions/%" PRId64 "?verbose=true", c->own.subject, version);
    const json_t *verdict = read_json(r, path, schema, "is_compatible", false);
    const json_t *messages = json_object_get(verdict, "messages");
    c->is_compatible &= json_is_true(json_object_get(verdict, "is_compatible"));
    JSON_FOR_EACH(message, messages) {
        const char *reason = json_text_decode(r->arena, message);
        if (reason != NULL && c->reasons.number < REGISTRY_MAX_REASONS &&
            !ARRAY_ANY(e, c->reasons.entries, c->reasons.number, str_equal(e->text, reason))) {
            value_append(r->arena, &c->reasons)->text = reason;
        }
    }
}

struct registry_check registry_check_schema(struct registry_reader *r, const char *subject,
                                            json_t *schema)
{
    const json_t *versions = registry_list_versions(r, subject, true);
    const json_t *wanted = json_object_get(schema, "references");
    /* For a new subject, no other request would notice a missing reference. */
    JSON_FOR_EACH(to, wanted) {
        const char *named = copy_member(r, to, "subject", "");
        registry_read_version(r, schema_context_qualify(subject, named, r->arena),
                              get_number(to, "version", 0), false);
    }
    const json_t *found =
        read_json(r, SUBJECT_PATH(r, "/subjects/%s", subject), schema, "version", true);
    const json_t *stored = json_object_get(found, "references");
    JSON_FOR_EACH(one, wanted) {
        /* Apicurio finds a schema by its text alone. */
        int at = FIND_INDEX(k, json_array_size(stored),
                            json_equal(one, json_array_get(stored, (size_t)k)));
        found = at >= 0 || json_array_size(stored) == 0 ? found : NULL;
    }
    struct registry_check c = {{subject, get_number(found, "version", MODEL_NONE),
                                get_number(found, "id", MODEL_NONE),
                                .type = copy_member(r, schema, "schemaType", NULL)},
                               registry_version_below(versions, INT64_MAX),
                               .is_compatible = true};
    append_references(r, wanted, &c.own.references);
    registry_read_level(r, &c.own);
    /* No request that all registries have is sure to check all versions. */
    bool is_transitive = c.own.level != NULL && ends_with(c.own.level, "_TRANSITIVE");
    if (is_transitive && json_array_size(versions) > REGISTRY_MAX_CHECKED_VERSIONS) {
        return ERR_FAIL(&r->error, c, "cannot check against more than %d versions",
                        REGISTRY_MAX_CHECKED_VERSIONS);
    }
    for (int64_t v = c.latest; v > 0; v = is_transitive ? registry_version_below(versions, v) : 0) {
        check_against(r, &c, v, schema);
    }
    return c;
}

char *registry_format_verdict(const struct registry_check *c, char out[TEXT_MAX])
{
    if (c->latest == MODEL_NONE) {
        return text_format(
            out, "The subject does not exist yet, so the registry has not checked the schema.");
    }
    text_format(out, "The schema is %scompatible at level %s%s.", c->is_compatible ? "" : "NOT ",
                c->own.level != NULL ? c->own.level : "unknown",
                str_equal(c->own.level, "NONE") ? ", which allows any change" : "");
    if (c->own.version != MODEL_NONE) {
        text_add(out, " It is already version %" PRId64 "%s.", c->own.version,
                 c->own.version == c->latest
                     ? ", the latest"
                     : "; registering it again would not make it the latest");
    } else if (!c->is_compatible && c->reasons.number == 0) {
        text_add(out, " This registry gives its reasons only when it refuses `schema create`.");
    }
    return out;
}
