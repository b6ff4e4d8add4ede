module(tier_format USES log_format config env wire base LINKS PkgConfig::JANSSON PkgConfig::OPENSSL PkgConfig::ZSTD)
