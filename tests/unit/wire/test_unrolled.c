/* Compares the unrolled loops over a struct's fields (struct wire_unrolled) with the loops that
 * interpret its table, on random messages and on damaged encodings, in every version. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/wire/codec_table.h"
#include "tests/support/test_main.h"
#include "tests/unit/wire/random_message.h"

enum { SEEDS = 40, DAMAGED_COPIES = 25 };

struct forms {
    const struct wire_message *unrolled;
    struct wire_message interpreted;
    struct rng rng;
    struct arena arena;
};

static struct wire_struct without_unrolled(const struct wire_struct *type, struct arena *arena)
{
    assert_non_null(type->unrolled);
    struct wire_field *fields =
        arena_dup(arena, type->fields, (size_t)type->count * sizeof *fields);
    FOR_EACH_MUTABLE(field, fields, type->count) {
        if (field->type != NULL) {
            struct wire_struct nested = without_unrolled(field->type, arena);
            field->type = arena_dup(arena, &nested, sizeof nested);
        }
    }
    return (struct wire_struct){fields, type->count, type->size_bytes, NULL};
}

static void *new_garbage(struct forms *f)
{
    size_t size = wire_message_size(f->unrolled);
    return memset(arena_alloc(&f->arena, size), 0xA5, size);
}

static void assert_same_message(const struct forms *f, int16_t version, const void *a,
                                const void *b)
{
    const char *field = message_first_difference(f->unrolled, a, b);
    if (field != NULL) {
        fail_msg("%s v%d: the two forms differ in %s", f->unrolled->name, version, field);
    }
}

/* Returns true if the message can be encoded in this version. */
static bool compare_encoders(struct forms *f, int16_t version, const void *msg,
                             struct wire_out *out)
{
    LOCAL_WIRE_OUT(expected);
    const char *expected_field = wire_encode_fields(&f->interpreted, version, msg, &expected);
    const char *field = wire_encode_fields(f->unrolled, version, msg, out);
    assert_string_equal(field != NULL ? field : "", expected_field != NULL ? expected_field : "");
    assert_int_equal(out->bytes.size, expected.bytes.size);
    assert_memory_equal(out->bytes.data, expected.bytes.data, expected.bytes.size);
    return field == NULL;
}

static enum err compare_decoders(struct forms *f, int16_t version, const uint8_t *data, size_t size,
                                 size_t max_bytes)
{
    void *msg = new_garbage(f);
    void *expected = new_garbage(f);
    struct wire_in in = wire_in_of(data, size);
    struct wire_in expected_in = in;
    enum err error = wire_decode_within(f->unrolled, version, &in, msg, &f->arena, max_bytes);
    assert_int_equal(error, wire_decode_within(&f->interpreted, version, &expected_in, expected,
                                               &f->arena, max_bytes));
    assert_ptr_equal(in.at, expected_in.at);
    if (error == ERR_NONE) {
        assert_same_message(f, version, msg, expected);
    }
    return error;
}

static void compare_on_damage(struct forms *f, int16_t version, const struct bytes *valid)
{
    for (int i = 0; i < DAMAGED_COPIES; i++) {
        AUTO_FREE uint8_t *copy = mem_dup(valid->data, valid->size);
        /* Small values are likely to be another tag, length or count. */
        copy[rng_below(&f->rng, valid->size)] = (uint8_t)rng_below(&f->rng, i % 2 == 0 ? 4 : 256);
        (void)compare_decoders(f, version, copy, valid->size, SIZE_MAX);
        (void)compare_decoders(f, version, valid->data, rng_below(&f->rng, valid->size), SIZE_MAX);
        (void)compare_decoders(f, version, valid->data, valid->size, rng_below(&f->rng, 2000));
    }
}

/* The other versions may lack some of the message's fields and tags. Returns how many of them
 * cannot encode it. */
static int compare_on_random_message(struct forms *f, int16_t version)
{
    void *msg = new_garbage(f);
    message_fill_random(&f->interpreted, version, msg, &f->rng, &f->arena);
    LOCAL_WIRE_OUT(out);
    assert_true(compare_encoders(f, version, msg, &out));
    assert_int_equal(compare_decoders(f, version, out.bytes.data, out.bytes.size, SIZE_MAX),
                     ERR_NONE);
    compare_on_damage(f, version, &out.bytes);
    int refusals = 0;
    for (int16_t other = f->unrolled->min; other <= f->unrolled->max; other++) {
        LOCAL_WIRE_OUT(other_out);
        refusals += !compare_encoders(f, other, msg, &other_out);
        (void)compare_decoders(f, other, out.bytes.data, out.bytes.size, SIZE_MAX);
    }
    return refusals;
}

static void test_unrolled_loops_match_the_interpreted_ones(void **state)
{
    (void)state;
    int messages = 0;
    int refusals = 0;
    for (size_t i = 0; i < wire_message_count; i++) {
        const struct wire_message *m = wire_messages[i];
        messages += m->body.unrolled != NULL;
        for (uint64_t seed = 0; m->body.unrolled != NULL && seed < SEEDS; seed++) {
            struct forms f = {.unrolled = m, .interpreted = *m};
            f.interpreted.body = without_unrolled(&m->body, &f.arena);
            rng_seed(&f.rng, seed);
            void *defaults = new_garbage(&f);
            void *expected = new_garbage(&f);
            wire_defaults(m, defaults);
            wire_defaults(&f.interpreted, expected);
            assert_same_message(&f, m->max, defaults, expected);
            for (int16_t version = m->min; version <= m->max; version++) {
                refusals += compare_on_random_message(&f, version);
            }
            arena_free(&f.arena);
        }
    }
    assert_true(messages >= 4);
    assert_true(refusals > 0);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_unrolled_loops_match_the_interpreted_ones),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
