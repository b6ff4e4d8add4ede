pkg_check_modules(PCRE2 REQUIRED IMPORTED_TARGET libpcre2-8)

module(security USES metadata config env wire base LINKS PkgConfig::PCRE2)
