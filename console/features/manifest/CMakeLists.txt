feature(USES feature_partitions feature_security feature_settings LINKS PkgConfig::YAML)
