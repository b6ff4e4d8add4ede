unit_tests(config_tests USES security config)
