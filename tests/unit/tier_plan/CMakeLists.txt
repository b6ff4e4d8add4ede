unit_test(test_comparison SOURCES test_comparison.c USES tier log_format wire base)
unit_test(test_tier_plan SOURCES test_tier_plan.c USES tier tier_metadata tier_format log wire base)
unit_test(test_saved_groups SOURCES test_saved_groups.c USES tier wire base)
