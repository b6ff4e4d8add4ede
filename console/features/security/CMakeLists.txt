feature(USES feature_settings LINKS PkgConfig::OPENSSL)
