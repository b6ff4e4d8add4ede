unit_tests(tier_plan_tests USES tier tier_metadata tier_format log log_format wire base)
