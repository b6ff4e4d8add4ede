feature(USES feature_records feature_settings feature_topics regex)
