unit_test(test_regex SOURCES test_regex.c USES regex)
