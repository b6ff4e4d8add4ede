feature(USES feature_records feature_topics regex)
