module(old_formats USES wire base LINKS PkgConfig::JANSSON)
