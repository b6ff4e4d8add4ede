module(regex USES base LINKS PkgConfig::PCRE2)
