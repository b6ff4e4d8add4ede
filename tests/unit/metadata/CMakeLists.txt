unit_tests(metadata_tests SOURCES record_builders.c broker_index_checker.c USES metadata_inspect test_rng metadata wire base)
