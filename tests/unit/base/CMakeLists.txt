unit_test(test_base SOURCES test_base.c USES base)
unit_test(test_ini SOURCES test_ini.c USES base)
unit_test(test_manpage_generator SOURCES test_manpage_generator.c USES base)
unit_test(test_config SOURCES test_config.c USES base)
