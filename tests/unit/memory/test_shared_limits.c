/* Each row of the table of shared limits leaves room for a second principal, and is documented. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "broker/env/env.h"
#include "broker/memory/budget.h"
#include "tests/support/test_main.h"

static void each_limit_serves_a_light_principal_and_is_bounded(void **state)
{
    (void)state;
    for (enum shared_limit_id id = 0; id < SHARED_LIMIT_COUNT; id++) {
        const struct shared_limit_spec *spec = &shared_limits[id];
        if (spec->share_percent == 0 || spec->reserve_divisor == 0 || spec->allowance_divisor < 2) {
            fail_msg("row %d of shared_limits needs a share, a reserve and an allowance", id);
        }
        struct shared_limit limit = shared_limit_of(id, spec->fixed_size > 0 ? 0 : 10000);
        struct shared_limit_use use = {0};
        for (int principal = 0; principal < 100; principal++) {
            use.own = 0;
            for (int64_t step = limit.total; step > 0; step /= 2) {
                while (shared_limit_admits(limit, use, step)) {
                    use.own += step;
                    use.all += step;
                }
            }
            assert_true(principal > spec->allowance_divisor || use.own >= limit.allowance);
        }
        assert_int_equal(use.all, limit.total);
    }
}

static void the_manual_has_the_table(void **state)
{
    (void)state;
    static char page[1 << 18];
    struct bytes table = {0};
    bytes_printf(&table,
                 "| Label | Limit | Share | Reserve | Allowance |\n|---|---|---|---|---|\n");
    for (const struct shared_limit_spec *row = shared_limits;
         row < shared_limits + SHARED_LIMIT_COUNT; row++) {
        int mib = (int)(row->fixed_size >> 20);
        bytes_printf(&table, "| `%s` | %s", row->name, row->text);
        if (row->fixed_size > 0) {
            bytes_printf(&table, ": %d%s", mib > 0 ? mib : (int)row->fixed_size,
                         mib > 0 ? " MiB" : "");
        }
        bytes_printf(&table, " | %d %% | %s 1/%d | 1/%d |\n", row->share_percent,
                     row->is_reserve_extra ? "A further" : "The last", row->reserve_divisor,
                     row->allowance_divisor);
    }
    bytes_printf(&table, "\n");
    FILE *file = fopen(LIMITS_PAGE, "r");
    assert_non_null(file);
    assert_true(fread(page, 1, sizeof page - 1, file) > 0);
    fclose(file);
    if (strstr(page, (const char *)table.data) == NULL) {
        fputs((const char *)table.data, stdout);
        fail_msg("copy the table above into %s", LIMITS_PAGE);
    }
    bytes_free(&table);
}

static void an_allowance_is_renewed_with_the_period(void **state)
{
    (void)state;
    struct env env = {0};
    memory_budget_configure(&env, (struct memory_limits){.budget_bytes = 64 << 20});
    struct shared_limit limit = shared_limit_of(LIMIT_CONNECTION_RATE, 100);
    for (int i = 0; i < 4; i++) {
        struct memory_account *account = memory_account_of(&env, "User:ANONYMOUS", "10.0.0.1");
        assert_int_equal(memory_owner_id(account), 0);
        assert_int_equal(memory_spend_reserve(account, limit, i / 2, 1), i % 2 == 0);
        memory_account_unref(account);
    }
    memory_budget_close(&env);
}

/* Each load turns growth into state, and thereby empties the pool for growth. */
static void repeated_loads_do_not_renew_growth_for_ever(void **state)
{
    (void)state;
    struct env env = {0};
    struct memory_charge loaded = {0};
    memory_budget_configure(&env, (struct memory_limits){.budget_bytes = 64 << 20});
    struct memory_account *owner = memory_account_of_owner(&env, INT64_C(0x68edf629434feb50));
    struct memory_account *alice = memory_account_of(&env, "User:alice", "");
    assert_ptr_equal(owner, alice); /* Stored records depend on this number. */
    for (int i = 0; i < 1000 && memory_admit(alice, MEMORY_STATE_GROWTH, 1 << 20); i++) {
        memory_charge_set(&loaded, owner, MEMORY_MEMBERS, loaded.bytes + (1 << 20));
    }
    assert_int_equal(loaded.bytes, 64 << 20);
    memory_charge_release(&loaded);
    memory_account_unref(owner);
    memory_account_unref(alice);
    memory_budget_close(&env);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_limit_serves_a_light_principal_and_is_bounded),
        cmocka_unit_test(the_manual_has_the_table),
        cmocka_unit_test(an_allowance_is_renewed_with_the_period),
        cmocka_unit_test(repeated_loads_do_not_renew_growth_for_ever),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
