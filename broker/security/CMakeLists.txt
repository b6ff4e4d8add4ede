pkg_check_modules(PCRE2 REQUIRED IMPORTED_TARGET libpcre2-8)

module(security USES metadata config env acl wire base LINKS PkgConfig::PCRE2)
