unit_tests(regex_tests USES regex test_rng)
