/* Compares the search for ACLs with a pass over all of them, while ACLs come and go. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "broker/metadata/acl_search.h"
#include "broker/metadata/record_serde.h"
#include "common/wire/messages/access_control_entry_record.h"
#include "common/wire/messages/remove_access_control_entry_record.h"
#include "tests/support/rng.h"
#include "tests/support/test_main.h"

enum { SEEDS = 20, STEPS = 300, IDS = 120, TEXT_BYTES = 8 };

/* The letters lie on both sides of the wildcard, and of the sign bit. */
static const char *random_text(struct rng *rng, uint64_t letters_max, char out[TEXT_BYTES])
{
    static const char *const letters[] = {"!", "*", "a", "b", "é"};
    size_t size = 0;
    out[0] = '\0';
    for (uint64_t left = rng_below(rng, letters_max + 1); left > 0; left--) {
        size += (size_t)snprintf(out + size, TEXT_BYTES - size, "%s",
                                 letters[rng_below(rng, ARRAY_LENGTH(letters))]);
    }
    return out;
}

static void apply(struct image *image, enum record_key key, const void *record)
{
    struct record_list list = {};
    record_list_add(&list, key, 0, record);
    assert_int_equal(image_apply_record(image, nullptr, list.out.bytes.data, list.out.bytes.size, 0,
                                        0, 0, nullptr),
                     ERR_NONE);
    record_list_free(&list);
}

/* Adds, replaces or removes an ACL. */
static void change_acl(struct image *image, struct rng *rng)
{
    char name[TEXT_BYTES];
    char principal[TEXT_BYTES];
    struct access_control_entry_record record = {.id = uuid_from_number(rng_below(rng, IDS)),
                                                 .resource_type = ACL_TOPIC,
                                                 .host = wire_str("*")};
    record.resource_name = wire_str(random_text(rng, 3, name));
    record.principal = wire_str(random_text(rng, 1, principal));
    record.pattern_type = rng_below(rng, 2) == 0 ? ACL_LITERAL : ACL_PREFIXED;
    if (rng_below(rng, 4) == 0) {
        apply(image, RECORD_REMOVE_ACCESS_CONTROL_ENTRY,
              &(struct remove_access_control_entry_record){record.id});
    } else {
        apply(image, RECORD_ACCESS_CONTROL_ENTRY, &record);
    }
}

static bool is_candidate(const struct acl *filter, struct acl acl)
{
    acl.pattern_type = ACL_LITERAL;
    bool matches = acl_filter_matches(filter, &acl);
    acl.pattern_type = ACL_PREFIXED;
    return matches || acl_filter_matches(filter, &acl) || filter->resource_name == nullptr;
}

/* The search stops and continues at random. It must yield each candidate once, and nothing else. */
static void check_filter(const struct image *image, const struct acl *filter, struct rng *rng)
{
    const struct image_entry *found[IDS];
    size_t count = 0;
    struct acl_search search = acl_search_begin(image, filter, nullptr);
    for (auto entry = acl_search_next(&search); entry != nullptr;
         entry = acl_search_next(&search)) {
        if (rng_below(rng, 2) == 0) {
            search = acl_search_begin(image, filter, &entry->acl);
            assert_ptr_equal(acl_search_next(&search), entry);
        }
        assert_true(count < IDS);
        found[count++] = entry;
    }
    size_t expected = 0;
    FOR_EACH_ENTRY(entry, image, IMAGE_ACL) {
        size_t times = 0;
        for (size_t i = 0; i < count; i++) {
            times += found[i] == entry;
        }
        assert_int_equal(times, is_candidate(filter, entry->acl));
        expected += times;
    }
    assert_int_equal(count, expected);
}

static void check_random_filter(const struct image *image, struct rng *rng)
{
    static const int8_t patterns[] = {ACL_ANY, ACL_MATCH, ACL_MATCH, ACL_LITERAL, ACL_PREFIXED};
    char name[TEXT_BYTES];
    char principal[TEXT_BYTES];
    struct acl filter = {
        .resource_type = ACL_ANY, .operation = ACL_ANY, .permission_type = ACL_ANY};
    filter.pattern_type = patterns[rng_below(rng, ARRAY_LENGTH(patterns))];
    filter.resource_name = rng_below(rng, 8) == 0 ? nullptr : random_text(rng, 3, name);
    filter.principal = rng_below(rng, 2) == 0 ? nullptr : random_text(rng, 1, principal);
    check_filter(image, &filter, rng);
}

static void test_search_yields_the_candidates(UNUSED void **state)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct rng rng;
        rng_seed(&rng, seed);
        struct image *image = image_new();
        for (int step = 0; step < STEPS; step++) {
            struct image *before = image_clone(image);
            change_acl(image, &rng);
            check_random_filter(image, &rng);
            check_random_filter(before, &rng);
            image_free(before);
        }
        image_free(image);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_search_yields_the_candidates)};
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
