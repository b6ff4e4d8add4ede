unit_tests(old_formats_tests USES old_formats wire LINKS PkgConfig::JANSSON)
