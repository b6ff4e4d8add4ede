module(aws USES jvm base LINKS PkgConfig::EXPAT PkgConfig::JANSSON PkgConfig::OPENSSL)
