unit_test(test_base SOURCES test_base.c USES base)
unit_test(test_ini SOURCES test_ini.c USES base)
unit_test(test_manpage SOURCES test_manpage.c USES base)
unit_test(test_config SOURCES test_config.c USES base)
