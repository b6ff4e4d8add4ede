#include "console/features/records/formats/json_validator.h"

#include "console/features/records/formats/json_number.h"
#include "console/features/records/formats/json_pattern.h"
#include "console/features/records/formats/json_text.h"

enum { MAX_DEPTH = 400, ANY_TYPE = -1 };

/* The resources that validation has entered, from the innermost outwards: the dynamic scope. */
struct scope {
    const struct json_resource *resource;
    const struct scope *outer;
};

struct validator {
    const struct json_schema *schema;
    struct json_input input; /* Reads the numbers in the value. */
    const struct scope *scope;
    int depth;
    struct cpu_limit limit;
    struct err_text *error;
    /* Why there is no verdict, or "". Unlike a failure, `not` cannot invert it. */
    struct err_text obstacle;
};

/* One keyword of `schema`, applied to `value`. */
struct rule {
    const char *keyword;
    json_t *argument;
    json_t *schema;
    json_t *value;
    /* A bit for each item or field of the value that `schema` has evaluated so far, also through
     * its valid subschemas. NULL unless unevaluatedItems or unevaluatedProperties will read it. */
    uint8_t *evaluated;
};

static bool validate(struct validator *v, const struct json_resource *resource, json_t *schema,
                     json_t *value, uint8_t *evaluated);

/* Applies a subschema to an item, a field or a name. */
static bool validate_part(struct validator *v, json_t *schema, json_t *part)
{
    return validate(v, v->scope->resource, schema, part, NULL);
}

/* Applies a subschema to the rule's own value. */
static bool validate_in_place(struct validator *v, const struct rule *r, json_t *schema)
{
    return validate(v, v->scope->resource, schema, r->value, r->evaluated);
}

static void mark_evaluated(const struct rule *r, size_t index)
{
    if (r->evaluated != NULL) {
        r->evaluated[index / 8] |= (uint8_t)(1 << index % 8);
    }
}

static bool is_evaluated(const struct rule *r, size_t index)
{
    return (r->evaluated[index / 8] >> index % 8 & 1) != 0;
}

/* Returns a keyword's argument, or NULL if it is absent or is newer than the schema's draft. */
static json_t *get_keyword(const struct validator *v, const json_t *schema, const char *keyword,
                           enum json_draft since)
{
    return v->scope->resource->draft >= since ? json_object_get(schema, keyword) : NULL;
}

static void read_number(struct validator *v, const char *digits, struct json_number *out)
{
    if (!json_number_parse(digits, out)) {
        err_set(&v->obstacle, "the number %.20s... has too many digits", digits);
    }
}

/* Appends JSON text that is the same for equal values. `in` is the input that `json` came from. */
static void append_canonical(struct validator *v, const struct json_input *in, json_t *json,
                             struct bytes *out)
{
    if (json_is_integer(json)) {
        AUTO_FREE struct json_number *number = mem_alloc(sizeof *number);
        read_number(v, json_input_digits(in, json), number);
        json_number_append(number, out);
    } else if (json_is_string(json)) {
        struct wire_bytes text;
        json_input_string(in, json, &text);
        json_text_add_string(out, text);
    } else if (json_is_array(json)) {
        bytes_printf(out, "[");
        JSON_FOR_EACH(item, json) {
            bytes_printf(out, "%s", item_index > 0 ? "," : "");
            append_canonical(v, in, item, out);
        }
        bytes_printf(out, "]");
    } else if (json_is_object(json)) {
        AUTO_FREE const char **names = mem_array(json_object_size(json) + 1, sizeof *names);
        size_t count = 0;
        JSON_FOR_EACH_KEY(name, json) {
            names[count++] = name;
        }
        ARRAY_SORT(names, count, str_compare_elements);
        bytes_printf(out, "{");
        for (size_t i = 0; i < count; i++) {
            bytes_printf(out, "%s", i > 0 ? "," : "");
            json_text_add_string(
                out, (struct wire_bytes){(const uint8_t *)names[i], (int32_t)strlen(names[i])});
            bytes_printf(out, ":");
            append_canonical(v, in, json_object_get(json, names[i]), out);
        }
        bytes_printf(out, "}");
    } else {
        bytes_printf(out, "%s",
                     json_is_null(json)   ? "null"
                     : json_is_true(json) ? "true"
                                          : "false");
    }
}

static bool require(struct validator *v, const struct rule *r, bool condition)
{
    if (!condition) {
        LOCAL_BYTES(text);
        append_canonical(v, &v->schema->input, r->argument, &text);
        err_set(v->error, "the value violates \"%s\": %.*s", r->keyword, (int)MIN(text.size, 120),
                (const char *)text.data);
    }
    return condition;
}

static bool has_type(struct validator *v, const json_t *value, const json_t *type)
{
    static const char *const names[] = {
        [JSON_OBJECT] = "object",  [JSON_ARRAY] = "array",  [JSON_STRING] = "string",
        [JSON_INTEGER] = "number", [JSON_TRUE] = "boolean", [JSON_FALSE] = "boolean",
        [JSON_NULL] = "null"};
    const char *name = json_string_value(type);
    if (name != NULL && str_equal(name, "integer") && json_is_integer(value)) {
        struct json_number number;
        read_number(v, json_input_digits(&v->input, value), &number);
        return number.exponent >= 0;
    }
    return name != NULL && str_equal(name, names[json_typeof(value)]);
}

static bool check_type(struct validator *v, const struct rule *r)
{
    return require(
        v, r,
        has_type(v, r->value, r->argument) ||
            FIND_INDEX(i, json_array_size(r->argument),
                       cpu_limit_allows(&v->limit) &&
                           has_type(v, r->value, json_array_get(r->argument, (size_t)i))) >= 0);
}

static bool is_equal(struct validator *v, json_t *constant, const struct bytes *canonical)
{
    LOCAL_BYTES(text);
    append_canonical(v, &v->schema->input, constant, &text);
    return bytes_equal(bytes_view(&text), bytes_view(canonical));
}

static bool check_enum(struct validator *v, const struct rule *r)
{
    LOCAL_BYTES(value);
    append_canonical(v, &v->input, r->value, &value);
    return require(v, r,
                   str_equal(r->keyword, "const")
                       ? is_equal(v, r->argument, &value)
                       : FIND_INDEX(i, json_array_size(r->argument),
                                    is_equal(v, json_array_get(r->argument, (size_t)i), &value)) >=
                             0);
}

static bool check_unique(struct validator *v, const struct rule *r)
{
    json_auto_t *seen = json_object();
    size_t count = json_is_true(r->argument) ? json_array_size(r->value) : 0;
    for (size_t i = 0; i < count && cpu_limit_allows(&v->limit); i++) {
        LOCAL_BYTES(text);
        append_canonical(v, &v->input, json_array_get(r->value, i), &text);
        bytes_append(&text, "", 1);
        json_object_set_new_nocheck(seen, (const char *)text.data, json_null());
    }
    return require(v, r, json_object_size(seen) == count);
}

/* Compares the digits of a number with a number of the schema, like strcmp(). */
static int compare_with_bound(struct validator *v, const char *digits, const json_t *bound)
{
    struct json_number numbers[2];
    read_number(v, digits, &numbers[0]);
    read_number(v, json_input_digits(&v->schema->input, bound), &numbers[1]);
    return json_number_compare(&numbers[0], &numbers[1]);
}

static int compare_count(struct validator *v, size_t count, const json_t *bound)
{
    char digits[24];
    snprintf(digits, sizeof digits, "%zu", count);
    return compare_with_bound(v, digits, bound);
}

/* Checks a number, or the size of a string, an array or an object. */
static bool check_bound(struct validator *v, const struct rule *r)
{
    size_t size = json_array_size(r->value) + json_object_size(r->value);
    for (size_t i = 0; i < json_string_length(r->value); i++) {
        size += (json_string_value(r->value)[i] & 0xc0) != 0x80;
    }
    bool is_lower = starts_with(r->keyword, "min") || str_equal(r->keyword, "exclusiveMinimum");
    const json_t *bound = r->argument;
    if (json_is_true(bound)) { /* In draft 4, exclusiveMinimum modifies minimum. */
        bound = json_object_get(r->schema, is_lower ? "minimum" : "maximum");
    }
    if (!json_is_integer(bound)) {
        return true;
    }
    int order = json_is_integer(r->value)
                    ? compare_with_bound(v, json_input_digits(&v->input, r->value), bound)
                    : compare_count(v, size, bound);
    return require(v, r,
                   order == 0 ? !starts_with(r->keyword, "exclusive") : (order > 0) == is_lower);
}

static bool check_multiple(struct validator *v, const struct rule *r)
{
    struct json_number number;
    struct json_number divisor;
    read_number(v, json_input_digits(&v->input, r->value), &number);
    read_number(v, json_input_digits(&v->schema->input, r->argument), &divisor);
    return require(v, r, json_number_is_multiple(&number, &divisor));
}

static bool check_pattern(struct validator *v, const struct rule *r)
{
    return require(
        v, r,
        json_is_string(r->argument) &&
            json_pattern_search(json_string_value(r->argument), json_string_length(r->argument),
                                json_string_value(r->value), json_string_length(r->value),
                                &v->limit, &v->obstacle) == ERR_NONE);
}

static bool check_contains(struct validator *v, const struct rule *r)
{
    const json_t *min = get_keyword(v, r->schema, "minContains", JSON_DRAFT_2019);
    const json_t *max = get_keyword(v, r->schema, "maxContains", JSON_DRAFT_2019);
    size_t count = 0;
    JSON_FOR_EACH(item, r->value) {
        bool is_contained = validate_part(v, r->argument, item);
        count += is_contained;
        if (is_contained && v->scope->resource->draft >= JSON_DRAFT_2020) {
            mark_evaluated(r, item_index);
        }
    }
    return require(v, r,
                   (min != NULL ? compare_count(v, count, min) >= 0 : count > 0) &&
                       (max == NULL || compare_count(v, count, max) <= 0));
}

static bool check_required(struct validator *v, const struct rule *r)
{
    JSON_FOR_EACH(name, r->argument) {
        if (json_is_string(name) && json_object_get(r->value, json_string_value(name)) == NULL) {
            return ERR_FAIL(v->error, false, "the required field %.80s is missing",
                            json_string_value(name));
        }
    }
    return true;
}

static bool check_dependencies(struct validator *v, const struct rule *r)
{
    JSON_FOR_EACH_KEY(name, r->value) {
        struct rule dependent = {.argument = json_object_get(r->argument, name), .value = r->value};
        if (json_is_array(dependent.argument) ? !check_required(v, &dependent)
                                              : !validate_in_place(v, r, dependent.argument)) {
            return false;
        }
    }
    return true;
}

static bool check_all(struct validator *v, const struct rule *r)
{
    return FIND_INDEX(i, json_array_size(r->argument),
                      !validate_in_place(v, r, json_array_get(r->argument, (size_t)i))) < 0;
}

static bool check_alternatives(struct validator *v, const struct rule *r)
{
    bool is_exclusive = str_equal(r->keyword, "oneOf");
    int count = 0;
    err_set(v->error, "there are none");
    JSON_FOR_EACH(schema, r->argument) {
        if (count == 0 || is_exclusive || r->evaluated != NULL) {
            count += validate_in_place(v, r, schema);
        }
    }
    if (count > 1 && is_exclusive) {
        return ERR_FAIL(v->error, false, "the value fits %d alternatives of \"oneOf\"", count);
    }
    err_wrap(v->error, "no alternative fits");
    return count > 0;
}

static bool check_not(struct validator *v, const struct rule *r)
{
    return require(v, r, !validate_part(v, r->argument, r->value));
}

static bool check_if(struct validator *v, const struct rule *r)
{
    const char *branch = validate_in_place(v, r, r->argument) ? "then" : "else";
    return validate_in_place(v, r, json_object_get(r->schema, branch));
}

/* Returns the subschema with which `resource` can take over a dynamic reference, or NULL. */
static json_t *find_dynamic_anchor(const struct rule *r, const struct json_resource *resource)
{
    const char *fragment = strchr(json_string_value(r->argument), '#');
    if (str_equal(r->keyword, "$recursiveRef")) {
        return json_is_true(json_object_get(resource->root, "$recursiveAnchor")) ? resource->root
                                                                                 : NULL;
    }
    if (!str_equal(r->keyword, "$dynamicRef") || fragment == NULL) {
        return NULL;
    }
    json_t *anchor = json_object_get(resource->anchors, fragment + 1);
    return str_equal(fragment + 1, JSON_TEXT(anchor, "$dynamicAnchor")) ? anchor : NULL;
}

static bool check_reference(struct validator *v, const struct rule *r)
{
    const char *reference = json_input_text(r->argument);
    const struct json_resource *resource = v->scope->resource;
    json_t *target =
        reference != NULL ? json_schema_resolve(v->schema, reference, &resource) : NULL;
    if (target == NULL) {
        return ERR_FAIL(&v->obstacle, false, "the reference %.200s was not found",
                        reference != NULL ? reference : r->keyword);
    }
    /* If the target is a dynamic anchor, the outermost one of its name takes its place. */
    bool is_dynamic = find_dynamic_anchor(r, resource) == target;
    for (const struct scope *scope = v->scope; is_dynamic && scope != NULL; scope = scope->outer) {
        json_t *anchor = find_dynamic_anchor(r, scope->resource);
        if (anchor != NULL) {
            target = anchor;
            resource = scope->resource;
        }
    }
    return validate(v, resource, target, r->value, r->evaluated);
}

/* The keywords that depend on each other, or on the results of these, are in check_items() and
 * check_property(). */
static const struct keyword {
    const char *name;
    int type; /* The json_type of the values that the keyword applies to. */
    enum json_draft since;
    bool (*check)(struct validator *v, const struct rule *r);
} keywords[] = {
    {"type", ANY_TYPE, JSON_DRAFT_4, check_type},
    {"enum", ANY_TYPE, JSON_DRAFT_4, check_enum},
    {"const", ANY_TYPE, JSON_DRAFT_6, check_enum},
    {"allOf", ANY_TYPE, JSON_DRAFT_4, check_all},
    {"anyOf", ANY_TYPE, JSON_DRAFT_4, check_alternatives},
    {"oneOf", ANY_TYPE, JSON_DRAFT_4, check_alternatives},
    {"not", ANY_TYPE, JSON_DRAFT_4, check_not},
    {"if", ANY_TYPE, JSON_DRAFT_7, check_if},
    {"$ref", ANY_TYPE, JSON_DRAFT_4, check_reference},
    {"$recursiveRef", ANY_TYPE, JSON_DRAFT_2019, check_reference},
    {"$dynamicRef", ANY_TYPE, JSON_DRAFT_2020, check_reference},
    {"minimum", JSON_INTEGER, JSON_DRAFT_4, check_bound},
    {"maximum", JSON_INTEGER, JSON_DRAFT_4, check_bound},
    {"exclusiveMinimum", JSON_INTEGER, JSON_DRAFT_4, check_bound},
    {"exclusiveMaximum", JSON_INTEGER, JSON_DRAFT_4, check_bound},
    {"multipleOf", JSON_INTEGER, JSON_DRAFT_4, check_multiple},
    {"minLength", JSON_STRING, JSON_DRAFT_4, check_bound},
    {"maxLength", JSON_STRING, JSON_DRAFT_4, check_bound},
    {"pattern", JSON_STRING, JSON_DRAFT_4, check_pattern},
    {"minItems", JSON_ARRAY, JSON_DRAFT_4, check_bound},
    {"maxItems", JSON_ARRAY, JSON_DRAFT_4, check_bound},
    {"uniqueItems", JSON_ARRAY, JSON_DRAFT_4, check_unique},
    {"contains", JSON_ARRAY, JSON_DRAFT_6, check_contains},
    {"minProperties", JSON_OBJECT, JSON_DRAFT_4, check_bound},
    {"maxProperties", JSON_OBJECT, JSON_DRAFT_4, check_bound},
    {"required", JSON_OBJECT, JSON_DRAFT_4, check_required},
    {"dependencies", JSON_OBJECT, JSON_DRAFT_4, check_dependencies},
    {"dependentRequired", JSON_OBJECT, JSON_DRAFT_2019, check_dependencies},
    {"dependentSchemas", JSON_OBJECT, JSON_DRAFT_2019, check_dependencies},
};

/* Returns the schema for the value's items or fields that nothing else evaluates, or NULL. */
static json_t *get_unevaluated(const struct validator *v, const struct rule *r)
{
    return get_keyword(v, r->schema,
                       json_is_array(r->value) ? "unevaluatedItems" : "unevaluatedProperties",
                       JSON_DRAFT_2019);
}

/* Applies `schema` to the item or field at `index`. If it is NULL, and nothing has evaluated that
 * part, unevaluatedItems or unevaluatedProperties applies. */
static bool evaluate_part(struct validator *v, const struct rule *r, size_t index, json_t *schema,
                          json_t *part)
{
    if (schema == NULL && r->evaluated != NULL && !is_evaluated(r, index)) {
        schema = get_unevaluated(v, r);
    }
    if (schema != NULL) {
        mark_evaluated(r, index);
    }
    return validate_part(v, schema, part);
}

static bool check_items(struct validator *v, const struct rule *r)
{
    json_t *items = json_object_get(r->schema, "items");
    json_t *first =
        json_is_array(items) ? items : get_keyword(v, r->schema, "prefixItems", JSON_DRAFT_2020);
    json_t *rest = json_is_array(items) ? json_object_get(r->schema, "additionalItems") : items;
    JSON_FOR_EACH(item, r->value) {
        json_t *own = json_array_get(first, item_index);
        if (!evaluate_part(v, r, item_index, own != NULL ? own : rest, item)) {
            err_wrap(v->error, "item %zu", item_index + 1);
            return false;
        }
    }
    return true;
}

static bool check_property(struct validator *v, const struct rule *r, size_t index,
                           const char *name)
{
    json_t *value = json_object_get(r->value, name);
    json_t *own = json_object_get(json_object_get(r->schema, "properties"), name);
    json_t *patterns = json_object_get(r->schema, "patternProperties");
    json_auto_t *key = json_string(name);
    bool is_declared = own != NULL;
    bool valid = validate_part(v, get_keyword(v, r->schema, "propertyNames", JSON_DRAFT_6), key) &&
                 (own == NULL || evaluate_part(v, r, index, own, value));
    JSON_FOR_EACH_KEY(pattern, patterns) {
        valid = valid && cpu_limit_allows(&v->limit);
        if (valid && json_pattern_search(pattern, strlen(pattern), name, strlen(name), &v->limit,
                                         &v->obstacle) == ERR_NONE) {
            is_declared = true;
            valid = evaluate_part(v, r, index, json_object_get(patterns, pattern), value);
        }
    }
    valid = valid &&
            (is_declared ||
             evaluate_part(v, r, index, json_object_get(r->schema, "additionalProperties"), value));
    err_wrap(valid ? NULL : v->error, "field %.80s", name);
    return valid;
}

static bool check_keywords(struct validator *v, struct rule r)
{
    /* Up to draft 7, a $ref replaces the schema that has it. */
    bool is_replaced =
        v->scope->resource->draft <= JSON_DRAFT_7 && json_object_get(r.schema, "$ref") != NULL;
    FOR_EACH(keyword, keywords, ARRAY_LENGTH(keywords)) {
        bool applies =
            is_replaced ? str_equal(keyword->name, "$ref")
                        : keyword->type == ANY_TYPE || keyword->type == (int)json_typeof(r.value);
        r.keyword = keyword->name;
        r.argument = applies ? get_keyword(v, r.schema, keyword->name, keyword->since) : NULL;
        if (r.argument != NULL && !keyword->check(v, &r)) {
            return false;
        }
    }
    if (is_replaced) {
        return true;
    }
    size_t index = 0;
    JSON_FOR_EACH_KEY(name, r.value) {
        if (!check_property(v, &r, index++, name)) {
            return false;
        }
    }
    return check_items(v, &r);
}

/* Applies a schema of `resource`; NULL allows every value. If the value is valid, the parts that
 * the schema has evaluated are added to `evaluated`, which may be NULL. */
static bool validate(struct validator *v, const struct json_resource *resource, json_t *schema,
                     json_t *value, uint8_t *evaluated)
{
    if (!json_is_object(schema)) {
        return schema == NULL || json_is_true(schema) ||
               ERR_FAIL(v->error, false, "the schema does not allow it");
    }
    v->limit.is_reached |= v->depth == MAX_DEPTH;
    if (!cpu_limit_allows(&v->limit)) {
        return false;
    }
    struct scope scope = {json_schema_enter(v->schema, resource, schema), v->scope};
    v->scope = &scope;
    v->depth++;
    /* A schema starts with no marks: it does not see what its parent or its siblings evaluate. */
    struct rule r = {.schema = schema, .value = value};
    size_t size = (json_array_size(value) + json_object_size(value)) / 8 + 1;
    r.evaluated = evaluated != NULL || get_unevaluated(v, &r) != NULL ? mem_zalloc(size) : NULL;
    bool valid = check_keywords(v, r);
    for (size_t i = 0; valid && evaluated != NULL && i < size; i++) {
        evaluated[i] |= r.evaluated[i];
    }
    mem_free(r.evaluated);
    v->depth--;
    v->scope = scope.outer;
    return valid;
}

enum err json_validator_check(const struct json_schema *schema, struct wire_bytes json,
                              struct err_text *error)
{
    LOCAL_ARENA(arena);
    struct validator v = {.schema = schema,
                          .input = {.arena = &arena, .error = error},
                          .limit.is_reached = schema->exceeds_limits,
                          .error = error};
    json_auto_t *value = json_input_parse(&v.input, json);
    if (value == NULL) {
        return ERR_CORRUPT;
    }
    err_set(error, "%s", "");
    bool valid = !schema->exceeds_limits &&
                 validate(&v, schema->resources[0], schema->resources[0]->root, value, NULL);
    if (v.limit.is_reached) {
        err_set(&v.obstacle, "the value or the schema is too complex or is nested too deeply");
    }
    if (v.obstacle.text[0] != '\0') {
        return ERR_FAIL(error, ERR_UNSUPPORTED, "the console cannot validate it: %s",
                        v.obstacle.text);
    }
    return valid ? ERR_NONE : ERR_INVALID;
}
