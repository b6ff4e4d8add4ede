/* The contract of broker/env/object_store.h. Without arguments, this tests a temporary directory.
 * tests/interop/test_s3_contract.py and test_azure.py pass the KEY=VALUE settings of a server.
 * With --check before them, the program only prints the result of object_store_check(), and with
 * --list FOLDER the names in that folder. The variable SKIPPED_TESTS may hold a pattern of test
 * names. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "broker/config/remote_storage_config.h"
#include "broker/env/directory_store.h"
#include "broker/os/os.h"
#include "tests/support/broker_settings.h"
#include "tests/support/test_main.h"

enum { MIB = 1 << 20, LARGE_BYTES = 11 * MIB + 17 }; /* Three parts of at most 5 MiB. */

static const char SLASH_KEY[] = "/a b=c+d/orders-AbC_-9/3/00000000000000000100-x.log";
static const char *object_key = SLASH_KEY + 1;
static struct object_call call;
static _Atomic bool cancelled;
static struct err_text text;

/* Generates content, and calls `interrupt` when it has reached interrupt_at. */
struct generator {
    int64_t at;
    int64_t interrupt_at;
    enum err (*interrupt)(void);
};

static uint8_t byte_at(int64_t at)
{
    return (uint8_t)(at + at / 251 + at / MIB);
}

static enum err generate(void *ctx, uint8_t *to, size_t size, struct err_text *why)
{
    struct generator *generator = ctx;
    assert_in_range(size, 1, OBJECT_READ_MAX_BYTES);
    for (size_t i = 0; i < size; i++) {
        to[i] = byte_at(generator->at++);
    }
    err_set(why, "the source failed");
    return generator->at == generator->interrupt_at ? generator->interrupt() : ERR_NONE;
}

static enum err put(int64_t size, struct generator generator)
{
    return object_store_put(&call, object_key,
                            &(struct object_source){size, generate, &generator, false}, &text);
}

static void expect_success(enum err e)
{
    if (e != ERR_NONE) {
        fail_msg("%s", text.text);
    }
}

static void expect_range(int64_t at, size_t size, size_t expected_size)
{
    struct bytes out = {0};
    bytes_append(&out, "x", 1);
    expect_success(object_store_get(&call, object_key, at, size, &out, &text));
    assert_int_equal(out.size, 1 + expected_size);
    for (size_t i = 0; i < expected_size; i++) {
        if (out.data[1 + i] != byte_at(at + (int64_t)i)) {
            fail_msg("byte %zu of the range at %lld is wrong", i, (long long)at);
        }
    }
    bytes_free(&out);
}

static void expect_missing(void)
{
    struct object_stat stat;
    struct bytes out = {0};
    assert_int_equal(object_store_stat(&call, object_key, &stat, &text), ERR_NOT_FOUND);
    assert_int_equal(object_store_get(&call, object_key, 5, 5, &out, &text), ERR_NOT_FOUND);
    assert_non_null(strstr(text.text, object_key));
    assert_non_null(strstr(text.text, call.store->location));
    assert_int_equal(out.size, 0);
    bytes_free(&out);
}

static void objects_of_every_size_are_stored(void **state)
{
    (void)state;
    const int64_t sizes[] = {100, 0, 1, (int64_t)5 * MIB, LARGE_BYTES};
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        struct object_stat stat;
        expect_success(put(sizes[i], (struct generator){0}));
        expect_success(object_store_stat(&call, object_key, &stat, &text));
        assert_int_equal(stat.size, sizes[i]);
        expect_range(0, (size_t)stat.size + 1, (size_t)stat.size);
        expect_range(stat.size, 10, 0);
        expect_range(stat.size + 1, 10, 0);
    }
    expect_range(5 * MIB - 3, 7, 7);
    expect_range(LARGE_BYTES - 3, 7, 3);
    expect_success(object_store_abort_uploads(&call, object_key, &text));
    expect_range(0, 1, 1);
    expect_success(object_store_delete(&call, object_key, &text));
    expect_success(object_store_delete(&call, object_key, &text));
    expect_missing();
}

static enum err fail_source(void)
{
    return ERR_CORRUPT;
}

static void a_failed_source_creates_nothing(void **state)
{
    (void)state;
    assert_int_equal(put(10, (struct generator){0, 10, fail_source}), ERR_CORRUPT);
    assert_int_equal(put(LARGE_BYTES, (struct generator){0, LARGE_BYTES, fail_source}),
                     ERR_CORRUPT);
    assert_non_null(strstr(text.text, "the source failed"));
    expect_missing();
}

static enum err abort_uploads(void)
{
    return object_store_abort_uploads(&call, object_key, &text);
}

static void an_aborted_put_fails(void **state)
{
    (void)state;
    assert_int_equal(put(LARGE_BYTES, (struct generator){0, (int64_t)6 * MIB, abort_uploads}),
                     ERR_IO);
    assert_non_null(strstr(text.text, "the upload was aborted"));
    expect_missing();
}

static enum err cancel_call(void)
{
    cancelled = true;
    return ERR_NONE;
}

static void a_cancelled_put_can_be_cleaned_up(void **state)
{
    (void)state;
    assert_int_equal(put(LARGE_BYTES, (struct generator){0, (int64_t)6 * MIB, cancel_call}),
                     ERR_CANCELLED);
    cancelled = false;
    expect_success(object_store_abort_uploads(&call, object_key, &text));
    expect_missing();
}

static void keys_cannot_leave_the_store(void **state)
{
    (void)state;
    const char *const keys[] = {"",     "/",  "//a",  "/../a", "a/",
                                "a//b", "..", "../a", "a/./b", "a/.."};
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        assert_int_equal(object_store_delete(&call, keys[i], &text), ERR_INVALID);
    }
}

static void a_long_key_keeps_its_end_and_the_remedy(void **state)
{
    (void)state;
    char key[OBJECT_KEY_MAX_BYTES];
    struct object_stat stat;
    snprintf(key, sizeof key, "%0200d/%0200d/%0200d/7/end.log", 1, 2, 3);
    assert_int_equal(object_store_stat(&call, key, &stat, &text), ERR_NOT_FOUND);
    assert_non_null(strstr(text.text, "/7/end.log in "));
    assert_non_null(strstr(text.text, "deletes "));
}

/* A topic's name has up to 249 characters, and its id follows in the same part of the key. */
static void a_part_of_a_key_may_be_longer_than_a_file_name(void **state)
{
    (void)state;
    char keys[2][OBJECT_KEY_MAX_BYTES];
    for (size_t i = 0; i < 2; i++) {
        snprintf(keys[i], sizeof keys[i], "p/%0200zu%072d/0/a.log", i, 0);
        expect_success(object_store_put_bytes(&call, keys[i], "ab", i + 1, &text));
    }
    for (size_t i = 0; i < 2; i++) {
        struct bytes out = {0};
        struct object_stat stat;
        expect_success(object_store_get(&call, keys[i], 0, 9, &out, &text));
        assert_int_equal(out.size, i + 1);
        bytes_free(&out);
        expect_success(object_store_abort_uploads(&call, keys[i], &text));
        expect_success(object_store_delete(&call, keys[i], &text));
        assert_int_equal(object_store_stat(&call, keys[i], &stat, &text), ERR_NOT_FOUND);
    }
}

static void a_key_may_begin_with_a_slash(void **state)
{
    expect_success(object_store_check(&call, "/prefix/barnabas-check-1", &text));
    object_key = SLASH_KEY;
    an_aborted_put_fails(state);
    object_key = SLASH_KEY + 1;
}

static void the_check_passes(void **state)
{
    (void)state;
    expect_success(object_store_check(&call, "prefix/barnabas-check-1", &text));
}

static void a_missing_directory_is_not_a_missing_object(void **state)
{
    (void)state;
    struct object_call unmounted = {directory_store_open("/nonexistent/nfs"), .fs = call.fs};
    struct object_stat stat;
    assert_int_equal(object_store_stat(&unmounted, object_key, &stat, &text), ERR_INVALID);
    assert_int_equal(object_store_delete(&unmounted, object_key, &text), ERR_INVALID);
    assert_int_equal(object_store_put_bytes(&unmounted, object_key, "x", 1, &text), ERR_INVALID);
    assert_int_equal(object_store_list(&unmounted, "a/", &(struct object_listing){0}, &text),
                     ERR_INVALID);
    assert_int_equal(object_store_check(&unmounted, object_key, &text), ERR_INVALID);
    assert_non_null(strstr(text.text, "rsm.config.storage.root"));
    object_store_close(unmounted.store);
}

static enum err expect_empty_folder(void)
{
    struct object_listing listing;
    expect_success(object_store_list(&call, "a b=c+d/orders-AbC_-9/3/", &listing, &text));
    assert_int_equal(listing.count, 0);
    return ERR_NONE;
}

static void a_listing_has_only_finished_objects(void **state)
{
    (void)state;
    struct object_listing listing;
    expect_success(expect_empty_folder());
    expect_success(put(10, (struct generator){0, 10, expect_empty_folder}));
    expect_success(object_store_put_version(&call, "a b=c+d/z", "abc", 3, &text));
    expect_success(object_store_list(&call, "a b=c+d/", &listing, &text));
    assert_int_equal(listing.count, 2);
    assert_string_equal(listing.entries[0].name, "orders-AbC_-9/");
    assert_int_equal(object_listing_find(&listing, "z")->size, 3);
    object_listing_free(&listing);
    expect_success(object_store_list_after(&call, "a b=c+d/", "p", &listing, &text));
    assert_non_null(object_listing_find(&listing, "z"));
    object_listing_free(&listing);
    expect_success(object_store_delete(&call, "a b=c+d/z", &text));
    expect_success(object_store_delete(&call, object_key, &text));
    assert_int_equal(object_store_list(&call, "../", &listing, &text), ERR_INVALID);
}

static void a_listed_folder_may_be_longer_than_a_file_name(void **state)
{
    (void)state;
    struct arena arena = {0};
    struct object_listing listing;
    const char *key = arena_printf(&arena, "%0270d/a", 1);
    expect_success(object_store_put_bytes(&call, key, "x", 1, &text));
    expect_success(object_store_list(&call, arena_printf(&arena, "%0270d/", 1), &listing, &text));
    assert_non_null(object_listing_find(&listing, "a"));
    expect_success(object_store_delete(&call, key, &text));
    object_listing_free(&listing);
    arena_free(&arena);
}

static void print_listing(const char *folder)
{
    struct object_listing listing;
    expect_success(object_store_list(&call, folder, &listing, &text));
    for (size_t i = 0; i < listing.count; i++) {
        puts(listing.entries[i].name);
    }
    object_listing_free(&listing);
}

static struct object_store *open_store(struct os *os, char **assignments)
{
    struct broker_settings *bs = broker_settings_new();
    expect_success(broker_settings_set(bs, "remote.log.storage.system.enable=true", &text));
    for (; *assignments != NULL; assignments++) {
        expect_success(broker_settings_set(bs, *assignments, &text));
    }
    expect_success(broker_settings_check(bs, &text));
    struct remote_storage_config config = remote_storage_config_get(bs);
    config.store.s3.part_bytes = 5 * MIB;
    config.store.azure.block_bytes = 5 * MIB;
    struct object_store *store = object_store_open(os_env(os), &config.store);
    broker_settings_free(bs);
    return store;
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_key_may_begin_with_a_slash),
        cmocka_unit_test(the_check_passes),
        cmocka_unit_test(a_listing_has_only_finished_objects),
        cmocka_unit_test(a_listed_folder_may_be_longer_than_a_file_name),
        SLOW_TEST(cmocka_unit_test(objects_of_every_size_are_stored)),
        cmocka_unit_test(a_failed_source_creates_nothing),
        cmocka_unit_test(an_aborted_put_fails),
        cmocka_unit_test(a_cancelled_put_can_be_cleaned_up),
        cmocka_unit_test(keys_cannot_leave_the_store),
        cmocka_unit_test(a_part_of_a_key_may_be_longer_than_a_file_name),
        cmocka_unit_test(a_long_key_keeps_its_end_and_the_remedy),
        cmocka_unit_test(a_missing_directory_is_not_a_missing_object),
    };
    char setting[] = "rsm.config.storage.root=/tmp/barnabas-store-XXXXXX";
    const char *root = argc == 1 ? mkdtemp(strchr(setting, '/')) : NULL;
    bool only_checks = argc > 1 && strcmp(argv[1], "--check") == 0;
    bool only_lists = argc > 2 && strcmp(argv[1], "--list") == 0;
    struct os *os = os_open(NULL, &text);
    char **settings =
        argc == 1 ? (char *[]){setting, NULL} : argv + (only_lists ? 3 : 1 + only_checks);
    call = (struct object_call){open_store(os, settings), os_fs(os), .cancelled = &cancelled};
    int failures = 0;
    if (only_lists) {
        print_listing(argv[2]);
    } else if (only_checks) {
        puts(object_store_check(&call, "check", &text) == ERR_NONE ? "ok" : text.text);
    } else {
        cmocka_set_skip_filter(getenv("SKIPPED_TESTS"));
        failures = cmocka_run_group_tests(tests, NULL, NULL);
    }
    if (root != NULL && rmdir(root) != 0) {
        printf("%s is not empty\n", root);
        failures++;
    }
    object_store_close(call.store);
    os_free(os);
    return failures;
}
