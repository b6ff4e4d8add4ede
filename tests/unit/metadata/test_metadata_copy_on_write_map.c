/* Tests the persistent map against a plain array, and checks that clones are unaffected by later
 * changes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "broker/metadata/copy_on_write_map.h"
#include "common/base/mem.h"
#include "tests/support/rng.h"
#include "tests/support/test_main.h"

enum { KEYS = 300, CLONES = 6, STEPS = 40000 };

struct number {
    struct pmap_value value;
    int64_t number;
};

static int live;

static void number_free(struct pmap_value *value)
{
    live--;
    mem_free(value);
}

static struct pmap_value *number_new(int64_t n)
{
    struct number *number = mem_alloc(sizeof *number);
    *number = (struct number){{1, number_free}, n};
    live++;
    return &number->value;
}

struct key {
    uint8_t bytes[4];
    size_t size;
};

/* Returns a distinct key of three or four bytes for each index. */
static struct key key_of(int index)
{
    struct key key = {{(uint8_t)(index % 7), (uint8_t)(index / 7 % 7), (uint8_t)(index / 49), 0},
                      0};
    key.size = index % 3 == 0 ? 3 : 4;
    key.bytes[3] = (uint8_t)index;
    return key;
}

#define KEY(k) ((struct pmap_key){(k).bytes, (k).size})

struct model {
    int64_t numbers[KEYS]; /* -1 if the key is absent */
};

static int64_t lookup(const struct pmap *map, int index)
{
    struct key key = key_of(index);
    struct pmap_value *value = pmap_get(map, KEY(key));
    return value == NULL ? -1 : ((struct number *)value)->number;
}

struct order {
    struct key last;
    bool any;
    size_t count;
    const struct pmap *map;
};

static void check_order(struct order *order, struct pmap_value *value)
{
    int64_t n = ((struct number *)value)->number;
    struct key key = key_of((int)(n % KEYS));
    if (order->any) {
        size_t size = key.size < order->last.size ? key.size : order->last.size;
        int c = memcmp(order->last.bytes, key.bytes, size);
        assert_true(c < 0 || (c == 0 && order->last.size < key.size));
    }
    order->any = true;
    order->last = key;
    order->count++;
}

static void check(const struct pmap *map, const struct model *model)
{
    size_t count = 0;
    for (int i = 0; i < KEYS; i++) {
        assert_int_equal(lookup(map, i), model->numbers[i]);
        count += model->numbers[i] >= 0;
    }
    assert_int_equal(map->count, count);
    struct order order = {.map = map};
    struct pmap_iterator all = pmap_iterate(map, (struct pmap_key){NULL, 0});
    for (struct pmap_value *value; (value = pmap_next(&all)) != NULL;) {
        check_order(&order, value);
    }
    assert_int_equal(order.count, count);
}

static void unshare_and_change(struct pmap *map, struct model *model, int index, int64_t n)
{
    struct key key = key_of(index);
    struct pmap_value **slot = pmap_unshare(map, KEY(key));
    assert_true((slot != NULL) == (model->numbers[index] >= 0));
    if (slot == NULL) {
        return;
    }
    if ((*slot)->refs == 1) {
        ((struct number *)*slot)->number = n;
    } else {
        pmap_value_unref(*slot);
        *slot = number_new(n);
    }
    model->numbers[index] = n;
}

static void random_changes_agree_with_a_table(void **state)
{
    (void)state;
    struct rng rng;
    rng_seed(&rng, 7);
    struct pmap map = {0};
    struct model model;
    memset(&model, 0xff, sizeof model);
    struct pmap clones[CLONES] = {{0}};
    struct model frozen[CLONES];
    memset(frozen, 0xff, sizeof frozen);
    for (int step = 0; step < STEPS; step++) {
        int index = (int)rng_below(&rng, KEYS);
        struct key key = key_of(index);
        int64_t n = (int64_t)step * KEYS + index;
        switch (rng_below(&rng, 8)) {
        case 0:
        case 1:
        case 2:
            pmap_put(&map, KEY(key), number_new(n));
            model.numbers[index] = n;
            break;
        case 3:
        case 4:
            assert_int_equal(pmap_remove(&map, KEY(key)), model.numbers[index] >= 0);
            model.numbers[index] = -1;
            break;
        case 5:
        case 6:
            unshare_and_change(&map, &model, index, n);
            break;
        default:
            if (rng_below(&rng, 20) == 0) {
                size_t c = rng_below(&rng, CLONES);
                check(&clones[c], &frozen[c]);
                pmap_clear(&clones[c]);
                clones[c] = pmap_clone(&map);
                frozen[c] = model;
            }
        }
        if (step % 500 == 0) {
            check(&map, &model);
        }
    }
    for (size_t c = 0; c < CLONES; c++) {
        check(&clones[c], &frozen[c]);
        pmap_clear(&clones[c]);
    }
    check(&map, &model);
    pmap_clear(&map);
    assert_int_equal(live, 0);
}

static void test_clearing_in_slices_spares_a_clone(void **state)
{
    (void)state;
    struct pmap old = {0};
    for (int i = 0; i < KEYS; i++) {
        struct key key = key_of(i);
        pmap_put(&old, KEY(key), number_new(i));
    }
    struct pmap new = pmap_clone(&old);
    for (int i = 0; i < KEYS; i += 10) {
        struct key key = key_of(i);
        pmap_put(&new, KEY(key), number_new(KEYS + i));
    }
    for (bool is_empty = false; !is_empty;) {
        int before = live;
        is_empty = pmap_clear_slice(&old, &(int64_t){3});
        assert_in_range(before - live, 0, 3);
    }
    assert_int_equal(live, KEYS);
    for (int i = 0; i < KEYS; i++) {
        assert_int_equal(lookup(&new, i), i % 10 == 0 ? KEYS + i : i);
    }
    assert_true(pmap_clear_slice(&new, &(int64_t){KEYS}));
    assert_int_equal(live, 0);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_clearing_in_slices_spares_a_clone),
                                       cmocka_unit_test(random_changes_agree_with_a_table)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
