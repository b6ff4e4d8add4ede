unit_test(test_broker_settings SOURCES test_broker_settings.c USES settings)
unit_test(test_topic_settings SOURCES test_topic_settings.c USES settings)
unit_test(test_endpoints SOURCES test_endpoints.c USES settings)
unit_test(test_setting_classes SOURCES test_setting_classes.c USES settings)
