unit_tests(api_tests USES api log env wire base)
