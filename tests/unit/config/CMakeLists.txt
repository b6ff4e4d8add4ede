unit_test(test_broker_config SOURCES test_broker_config.c USES config)
unit_test(test_topic_config SOURCES test_topic_config.c USES config)
unit_test(test_endpoints SOURCES test_endpoints.c USES config)
unit_test(test_unsupported_settings SOURCES test_unsupported_settings.c USES config)
