feature(USES feature_restart credentials LINKS PkgConfig::OPENSSL)
