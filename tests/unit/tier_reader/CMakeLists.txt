unit_tests(tier_reader_tests USES tier_reader tier_metadata wire base)
