/* Sends random sequences of generated requests, with several fields changed at once, to reach the
 * assertions that depend on earlier requests. Usage: test_request_sequences [FIRST_SEED COUNT] */
#include <stdlib.h>

#include "tests/broker/generated_requests.h"
#include "tests/support/test_main.h"

enum { BROKER_SIZE = 3, STEPS = 300, FOCUS_APIS = 8 };

static uint64_t first_seed = 1;
static uint64_t seed_count = 30;

struct sequence {
    struct populated_broker *broker;
    struct rng *rng;
    struct arena arena;
    int16_t version;
};

static int32_t pick(struct sequence *s, int32_t count)
{
    return (int32_t)rng_below(s->rng, (uint64_t)count);
}

static struct wire_str other_string(struct sequence *s, const struct wire_field *field)
{
    static const char *const groups[] = {"classic-0", "consumer-0", "offsets-0", "classic-1"};
    if (strstr(field->name, "group_id") != NULL) {
        return wire_str(groups[pick(s, 4)]);
    }
    if (strcmp(field->name, "member_id") == 0 && pick(s, 2) == 0) {
        return s->broker->member_ids[pick(s, BROKER_SIZE)];
    }
    if (!(field->flags & WIRE_ARRAY) && wire_field_is_nullable(field, s->version) &&
        pick(s, 3) == 0) {
        return WIRE_STR_NULL;
    }
    const char *kind = strstr(field->name, "topic") != NULL ? "topic" : field->name;
    return wire_str(pick(s, 3) == 0 ? "" : arena_printf(&s->arena, "%s-%d", kind, pick(s, 3)));
}

static void change_struct(struct sequence *s, const struct wire_struct *type, uint8_t *at);

static void change_value(struct sequence *s, const struct wire_field *field, void *at)
{
    if (field->kind == WIRE_KIND_STRUCT) {
        change_struct(s, field->type, at);
    } else if (pick(s, 5) > 0) {
        return;
    } else if (field->kind == WIRE_KIND_STR) {
        *(struct wire_str *)at = other_string(s, field);
    } else if (field->kind < WIRE_KIND_UUID) {
        request_set_number(field, at, pick(s, 6) - 1);
    }
}

static void change_struct(struct sequence *s, const struct wire_struct *type, uint8_t *at)
{
    for (const struct wire_field *f = type->fields; f < type->fields + type->count; f++) {
        void *value = at + f->offset;
        if (!wire_field_exists(f, s->version) || (f->flags & WIRE_POINTER)) {
            continue;
        }
        if (!(f->flags & WIRE_ARRAY)) {
            change_value(s, f, value);
            continue;
        }
        struct wire_array *array = value;
        array->count = pick(s, 8) == 0 ? 0 : array->count;
        for (int32_t i = 0; i < array->count; i++) {
            change_value(s, f, (uint8_t *)array->items + (size_t)i * wire_element_size(f));
        }
    }
}

static void send_one(struct sequence *s, const struct api_row *row)
{
    const struct wire_api *api = wire_api_of(row->key);
    int16_t min = wire_message_min(api->request);
    struct request_fields fields;
    s->version = (int16_t)(min + pick(s, wire_api_advertised_max(api) - min + 1));
    struct recipe recipe = {.key = row->key, .version = s->version, .count = 1 + pick(s, 4)};
    do {
        recipe.route = (enum route)pick(s, ROUTES);
    } while (!route_serves(recipe.route, row));
    request_fields_list(row->key, s->version, &fields);
    recipe.alternative = request_alternative(&fields, pick(s, 3));
    if (fields.count > 0) {
        recipe.field = fields.fields[pick(s, fields.count)];
        recipe.variation = (enum variation)(VARY_EXISTING + pick(s, 3));
    }
    void *request = request_generate(s->broker, &recipe, &s->arena);
    change_struct(s, &api->request->body, request);
    /* A short wait closes the connection while the request is in progress. */
    populated_broker_call(s->broker, &recipe, request, pick(s, 4) == 0 ? pick(s, 10) : 1000,
                          &s->arena);
    arena_free(&s->arena);
}

/* A sequence uses a few APIs, so that they meet each other's changes. Related APIs have adjacent
 * keys. */
static void run_sequence(uint64_t seed)
{
    struct rng rng;
    rng_seed(&rng, seed);
    struct sequence s = {.broker = populated_broker_new(BROKER_SIZE), .rng = &rng};
    int count = 0;
    const struct api_row *rows = api_table(&count);
    const struct api_row *focus[FOCUS_APIS];
    int first = pick(&s, count);
    for (int i = 0; i < FOCUS_APIS; i++) {
        focus[i] = &rows[i < FOCUS_APIS - 3 ? (first + i) % count : pick(&s, count)];
    }
    for (int step = 0; step < STEPS; step++) {
        const struct api_row *row = focus[pick(&s, FOCUS_APIS)];
        send_one(&s, row);
        if (s.broker->fault.text[0] != '\0' || s.broker->node->stopped) {
            fail_msg("seed %llu, step %d (%s): %s", (unsigned long long)seed, step,
                     wire_api_of(row->key)->name, s.broker->fault.text);
        }
    }
    populated_broker_free(s.broker);
}

static void test_random_sequences(void **state)
{
    (void)state;
    for (uint64_t seed = first_seed; seed < first_seed + seed_count; seed++) {
        run_sequence(seed);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_random_sequences)};
    if (argc == 3) {
        first_seed = strtoull(argv[1], NULL, 10);
        seed_count = strtoull(argv[2], NULL, 10);
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
