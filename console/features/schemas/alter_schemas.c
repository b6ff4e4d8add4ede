/* `schema create` and `schema alter`. Both end when the registry shows the change,
 * because a registry can report success without making it. */

#include "console/core/engine/action_rest.h"
#include "console/core/engine/change_entry.h"
#include "console/core/engine/undo.h"
#include "console/features/schemas/kinds.h"
#include "console/features/schemas/registry_api.h"

enum { READ_BACK_TIMEOUT_MS = 3000, SHOWN_REASONS = 6 };

struct schema_change {
    const char *subject;
    struct word_list words; /* The file, and then its type and references. */
    const char *request; /* The JSON that registers a schema, or NULL to set a level. */
    const char *level;   /* NULL removes the subject's own level. */
};

static const struct parameter schema_parameters[] = {
    {PARAMETER_ARGUMENT, STORED_IN(struct schema_change, words)},
    {.name = nullptr},
};

struct answer {
    struct answer *next;
    const char *path;
    struct rest_response response; /* Its message is NULL until it arrives. */
};

struct subject_state {
    struct registry_reader reader;
    struct action_query *query;
    struct answer *answers;
    int awaited_count;
    struct registry_check check; /* For a level, only `latest` and the level are set. */
    const char *global_level;
    bool none_means_global;
    bool has_other_settings;
};

static enum err parse_subject(struct action_spec *spec, const char *word, struct err_text *text)
{
    ((struct schema_change *)spec->data)->subject = arena_strdup(&spec->arena, word);
    /* The path without a subject is that of the global level. */
    err_set(text, "the subject is empty or contains a control character");
    return *word == '\0' || ARRAY_ANY(c, word, strlen(word), (uint8_t)*c < ' ') ? ERR_INVALID
                                                                                : ERR_NONE;
}

static enum err parse_schema(struct action_spec *spec, struct err_text *text)
{
    struct schema_change *change = spec->data;
    json_auto_t *body = registry_parse_schema(change->words.items, change->words.count, text);
    AUTO_FREE char *request = json_dumps(body, JSON_COMPACT);
    change->request = arena_strdup_or_null(&spec->arena, request);
    return request != NULL ? ERR_NONE : ERR_INVALID;
}

static enum err parse_level(struct action_spec *spec, const char *word, struct err_text *text)
{
    static const char *const levels[] = {
        "BACKWARD",           "FORWARD",        "FULL", "NONE", "BACKWARD_TRANSITIVE",
        "FORWARD_TRANSITIVE", "FULL_TRANSITIVE"};
    int at = FIND_INDEX(i, ARRAY_LENGTH(levels), strcasecmp(word, levels[i]) == 0);
    ((struct schema_change *)spec->data)->level = at >= 0 ? levels[at] : NULL;
    err_set(text,
            "%s: expected BACKWARD, FORWARD or FULL, with or without _TRANSITIVE, NONE or global",
            word);
    return at >= 0 || strcasecmp(word, "global") == 0 ? ERR_NONE : ERR_INVALID;
}

static enum err select_registry(UNUSED const struct action_spec *spec, struct rest_options *o,
                                UNUSED struct err_text *text)
{
    *o = *REST_REGISTRY_OPTIONS(.settings = o->settings, .timeout_ms = o->timeout_ms);
    return ERR_NONE;
}

static void read_state(struct subject_state *s, const struct schema_change *change)
{
    struct registry_reader *r = &s->reader;
    if (change->request != NULL) {
        json_auto_t *schema = json_loads(change->request, 0, NULL);
        s->check = registry_check_schema(r, change->subject, schema);
    } else {
        s->check.own.subject = change->subject;
        s->check.latest =
            registry_version_below(registry_list_versions(r, change->subject, true), INT64_MAX);
        s->has_other_settings = json_object_size(registry_read_level(r, &s->check.own)) > 1;
        s->global_level = change->level == NULL ? registry_read_global_level(r) : NULL;
        s->none_means_global = registry_none_means_global(r);
    }
    if (r->error.text[0] != '\0') {
        s->query->error = r->error;
    }
}

static void keep_answer(struct action_query *q, const struct rest_response *response, void *item)
{
    struct subject_state *s = q->data;
    struct answer *answer = item;
    answer->response = *response;
    answer->response.message = arena_strdup(&q->arena, response->message);
    if (--s->awaited_count == 0) {
        read_state(s, q->action->spec.data);
    }
}

static const struct rest_response *get_answer(struct registry_reader *r, const char *path,
                                              json_t *body)
{
    struct subject_state *s = CONTAINER_OF(r, struct subject_state, reader);
    for (const struct answer *answer = s->answers; answer != NULL; answer = answer->next) {
        if (str_equal(answer->path, path)) {
            return answer->response.message != NULL ? &answer->response : NULL;
        }
    }
    struct answer added = {s->answers, .path = arena_strdup(r->arena, path)};
    s->answers = arena_dup(r->arena, &added, sizeof added);
    s->awaited_count++;
    action_rest_query(s->query, body != NULL ? "POST" : "GET", path, body, keep_answer, s->answers);
    return NULL;
}

static void query(struct action_query *q, const struct action_spec *spec,
                  UNUSED const struct model *m)
{
    struct subject_state initial = {{get_answer, .arena = &q->arena}, .query = q};
    q->data = arena_dup(&q->arena, &initial, sizeof initial);
    read_state(q->data, spec->data);
}

/* Apicurio 2.3 keeps the references that a text was first registered with, so the text must change
 * for them to change. */
static bool plan_register(struct action_plan *plan, const struct action_spec *spec,
                          UNUSED const struct model *m, UNUSED struct err_text *text)
{
    const struct registry_check *c = &((const struct subject_state *)spec->queried)->check;
    char *source = text_format(
        action_add_detail(plan, "schema"), "%s (%s)",
        TEXT_SAFE(((const struct schema_change *)spec->data)->words.items[0]), c->own.type);
    FOR_EACH(e, c->own.references.entries, c->own.references.number) {
        text_add(source, " %s", TEXT_SAFE(e->text));
    }
    FOR_EACH(e, c->reasons.entries, MIN(c->reasons.number, SHOWN_REASONS + 1)) {
        text_sanitize(e - c->reasons.entries < SHOWN_REASONS ? e->text
                                                             : "schema check lists the rest",
                      action_add_detail(plan, "reason"));
    }
    text_add(plan->title, "Register a schema in %s", TEXT_SAFE(c->own.subject));
    plan->created = arena_strdup(&plan->arena, c->own.subject);
    text_sanitize(registry_format_verdict(c, TEXT_BUFFER), plan->notice);
    plan->already_applied = c->own.version != MODEL_NONE && c->own.version == c->latest;
    plan->possible = c->own.version == MODEL_NONE && (c->is_compatible || c->reasons.number == 0);
    plan->expects_refusal = !c->is_compatible;
    plan->needs_verification = true;
    action_resource_begin(plan, 1);
    if (plan->possible) {
        action_resource_row(plan, c->own.subject,
                            c->latest > 0 ? TEXT_FORMAT("version %" PRId64, c->latest) : NULL,
                            source);
    }
    return true;
}

static const char *get_own_level(const struct subject_state *s)
{
    return str_equal(s->check.own.level_scope, "subject") ? s->check.own.level : NULL;
}

static char *format_level(const char *own, const char *global, char out[TEXT_MAX])
{
    return text_sanitize(
        own != NULL ? own : TEXT_FORMAT("%s (global)", global != NULL ? global : "unknown"), out);
}

static bool plan_level(struct action_plan *plan, const struct action_spec *spec,
                       UNUSED const struct model *m, UNUSED struct err_text *text)
{
    const struct schema_change *change = spec->data;
    const struct subject_state *s = spec->queried;
    text_add(plan->title, "Set the compatibility level of %s", TEXT_SAFE(change->subject));
    format_level(get_own_level(s), s->check.own.level, action_add_detail(plan, "from"));
    format_level(change->level, s->global_level, action_add_detail(plan, "to"));
    action_resource_begin(plan, 1);
    if (spec->undo && !undo_restores_text(plan, spec->entry->rows, get_own_level(s))) {
        return true;
    }
    plan->already_applied = str_equal(get_own_level(s), change->level);
    const char *obstacle =
        plan->already_applied ? "Nothing to do: the subject already has this level."
        : s->none_means_global && str_equal(change->level, "NONE")
            ? "This registry treats NONE as the global level. Use the level global for that."
        : change->level == NULL && s->has_other_settings
            ? "The registry would also remove the subject's other settings. Name a level instead."
            : NULL;
    plan->data = change->level == NULL && s->none_means_global ? "NONE" : change->level;
    plan->possible = plan->needs_verification = obstacle == NULL;
    text_add(plan->notice, "%s",
             obstacle != NULL ? obstacle
             : s->check.latest < 0
                 ? "Check the spelling: the subject has no versions."
                 : "The level applies to new versions; existing ones are not checked.");
    if (plan->possible) {
        action_resource_row(plan, change->subject, get_own_level(s), change->level);
    }
    return true;
}

static void send_change(struct admin_request *r, const struct action *a)
{
    const struct schema_change *change = a->spec.data;
    const char *subject = rest_escape(&r->arena, change->subject);
    if (change->request != NULL) {
        json_auto_t *body = json_loads(change->request, 0, NULL);
        action_rest_send(r, a, "POST", arena_printf(&r->arena, "/subjects/%s/versions", subject),
                         body);
    } else {
        const char *level = a->plan.data;
        json_auto_t *body = level != NULL ? json_pack("{ss}", "compatibility", level) : NULL;
        action_rest_send(r, a, level != NULL ? "PUT" : "DELETE",
                         arena_printf(&r->arena, "/config/%s", subject), body);
    }
}

static bool verify(const struct action *a, UNUSED const struct model *m, char now[TEXT_MAX])
{
    const struct schema_change *change = a->spec.data;
    const struct subject_state *s = a->spec.queried;
    const struct registry_version *own = &s->check.own;
    if (change->request == NULL) {
        text_add(now, "the level is %s", format_level(get_own_level(s), own->level, TEXT_BUFFER));
        return str_equal(get_own_level(s), change->level);
    }
    text_add(now, "the schema is %s",
             own->version < 0
                 ? "not among the subject's versions, or has other references there"
                 : TEXT_FORMAT("version %" PRId64 ", with id %" PRId64, own->version, own->id));
    return own->version >= 0;
}

static enum batch_step read_back(struct action *a, const struct model *m, char why[TEXT_MAX])
{
    batch_mark_rows(a, ACTION_ROW_DONE);
    return verify(a, m, why)                                     ? BATCH_STEP_END
           : m->taken_ms - a->response_ms < READ_BACK_TIMEOUT_MS ? BATCH_STEP_WAIT
                                                                 : BATCH_STEP_STOP;
}

static enum err undo_level(struct action_spec *spec, struct err_text *text)
{
    if (spec->entry->row_count != 1) {
        return ERR_FAIL(text, ERR_CORRUPT, "the change entry does not name one subject");
    }
    ((struct schema_change *)spec->data)->level = spec->entry->rows->from_text;
    return parse_subject(spec, spec->entry->rows->topic, text);
}

static const struct action_service registry = {.select = select_registry};

#define REGISTRY_ACTION                                                                            \
    .data_size = sizeof(struct schema_change), .service = &registry, .reads.query = query,         \
    .send = send_change, .advance = read_back, .verify = verify, .arguments[0] = parse_subject

const struct action_ops action_schema_register = {
    REGISTRY_ACTION,
    .name = "schema-register",
    .sharing = SHARES_TITLE,
    .parameters = schema_parameters,
    .parse = parse_schema,
    .plan = plan_register,
    .replay.irreversible =
        "records may already use the schema; the registry's own tools can delete it"};
const struct action_ops action_schema_level = {
    REGISTRY_ACTION,
    .name = "schema-set-compatibility",
    .sharing = SHARES_PLAN,
    .arguments[1] = parse_level,
    .plan = plan_level,
    .replay.lasting_effect = "any registration of schemas under this level",
    .replay.undo = undo_level,
};
