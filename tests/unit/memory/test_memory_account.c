/* Accounts, shares, the budget and its reserve. Kafka has no such limits, so the expected values
 * come from the rules in broker/memory/budget.h. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "broker/env/env.h"
#include "broker/memory/budget.h"
#include "tests/support/test_main.h"

enum { MIB = 1 << 20 };

/* State gets 28 MiB of this budget: 14 MiB for each principal, and a reserve of 3.5 MiB. */
static const struct memory_limits LIMITS = {.budget_bytes = 64 << 20, .share_bytes = 32 << 20};

/* Adds to the charge for as long as that is admitted, and returns its size in whole MiB. */
static int64_t fill(struct memory_charge *charge, struct memory_account *account)
{
    memory_charge_set(charge, account, MEMORY_GROUPS, 0);
    while (memory_admit(account, MEMORY_GROUPS, 4096)) {
        memory_charge_add(charge, 4096);
    }
    return (charge->bytes + MIB / 2) / MIB;
}

static void a_full_share_affects_only_the_state_of_its_principal(void **state)
{
    (void)state;
    struct env env = {0};
    struct memory_charge charges[2] = {{0}};
    memory_budget_configure(&env, LIMITS);
    struct memory_account *alice = memory_account_of(&env, "User:alice", "10.0.0.1");
    struct memory_account *bob = memory_account_of(&env, "User:bob", "10.0.0.1");
    assert_int_equal(fill(&charges[0], alice), 14);
    assert_false(memory_has_room(alice, MEMORY_OFFSETS, 4096));
    assert_true(memory_admit(alice, MEMORY_OFFSETS, 0));
    assert_true(memory_admit(alice, MEMORY_PRODUCE_REQUESTS, MIB));
    assert_true(memory_admit(alice, MEMORY_CONNECTIONS, 4096));
    assert_true(memory_admit(alice, MEMORY_STATE_GROWTH, MIB));
    assert_in_range(fill(&charges[1], bob), 10, 11);
    assert_int_equal(memory_budget_usage(&env, MEMORY_GROUPS).refusals, 2);

    memory_budget_configure(&env, (struct memory_limits){.budget_bytes = 128 << 20});
    assert_true(memory_admit(alice, MEMORY_OFFSETS, MIB));
    memory_account_unref(alice);
    memory_account_unref(bob);
    memory_charge_release(&charges[0]);
    assert_int_equal(memory_budget_usage(&env, MEMORY_GROUPS).bytes, charges[1].bytes);
    memory_budget_close(&env);
    memory_charge_release(&charges[1]);
}

static void the_reserve_survives_loaded_data_and_is_bounded(void **state)
{
    (void)state;
    struct env env = {0};
    struct memory_charge loaded = {0};
    struct memory_charge charges[40] = {{0}};
    memory_budget_configure(&env, LIMITS);
    memory_charge_set(&loaded, memory_unowned(&env), MEMORY_OFFSETS, 100 << 20);
    for (int i = 0; i < 40; i++) {
        char host[32];
        snprintf(host, sizeof host, "10.0.0.%d", i);
        struct memory_account *account = memory_account_of(&env, "User:ANONYMOUS", host);
        fill(&charges[i], account);
        memory_account_unref(account);
    }
    struct memory_user users[2];
    assert_int_equal(memory_budget_largest(&env, users, 2), 2);
    assert_string_equal(users[0].name, "");
    assert_non_null(strstr(users[1].name, "User:ANONYMOUS at 10.0.0."));
    assert_in_range(users[1].bytes, 240 << 10, 256 << 10);
    assert_in_range(charges[12].bytes, 240 << 10, 256 << 10);
    assert_in_range(memory_budget_usage(&env, MEMORY_GROUPS).bytes, 3 << 20, 4 << 20);
    for (int i = 0; i < 40; i++) {
        memory_charge_release(&charges[i]);
    }
    memory_charge_release(&loaded);
    assert_int_equal(memory_budget_usage(&env, MEMORY_ACCOUNTS).bytes,
                     memory_account_bytes(memory_unowned(&env), MEMORY_ACCOUNTS));
    memory_budget_close(&env);
}

static void a_principal_has_one_account_at_all_addresses(void **state)
{
    (void)state;
    struct env env = {0};
    struct memory_charge charge = {0};
    assert_null(memory_unowned(&env));
    assert_true(memory_admit(NULL, MEMORY_GROUPS, INT64_MAX));
    memory_budget_configure(&env, LIMITS);
    struct memory_account *first = memory_account_of(&env, "User:alice", "10.0.0.1");
    struct memory_account *second = memory_account_of(&env, "User:alice", "10.0.0.2");
    memory_charge_set(&charge, memory_unowned(&env), MEMORY_MEMBERS, 100);
    memory_charge_set(&charge, first, MEMORY_MEMBERS, 300);
    assert_int_equal(memory_account_bytes(second, MEMORY_MEMBERS), 300);
    assert_int_equal(memory_budget_usage(&env, MEMORY_MEMBERS).bytes, 300);
    memory_charge_release(&charge);
    memory_account_unref(first);
    memory_account_unref(second);
    memory_budget_close(&env);
}

static void connections_elsewhere_do_not_fill_a_small_listener(void **state)
{
    (void)state;
    struct env env = {0};
    memory_budget_configure(&env, LIMITS);
    struct memory_account *alice = memory_account_of(&env, "User:alice", "10.0.0.1");
    struct shared_limit listener = shared_limit_of(LIMIT_CONNECTION_SLOTS, 16);
    memory_count_slots(alice, LIMIT_CONNECTION_SLOTS, 100);
    assert_true(memory_has_slot(alice, listener, 0));
    assert_true(memory_has_slot(alice, listener, 14));
    assert_false(memory_has_slot(alice, listener, 15));
    memory_count_slots(alice, LIMIT_CONNECTION_SLOTS, -100);
    memory_account_unref(alice);
    memory_budget_close(&env);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_full_share_affects_only_the_state_of_its_principal),
        cmocka_unit_test(the_reserve_survives_loaded_data_and_is_bounded),
        cmocka_unit_test(a_principal_has_one_account_at_all_addresses),
        cmocka_unit_test(connections_elsewhere_do_not_fill_a_small_listener),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
