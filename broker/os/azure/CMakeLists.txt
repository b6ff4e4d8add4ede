module(azure USES http_store aws env base LINKS PkgConfig::JANSSON PkgConfig::OPENSSL)
