feature(USES feature_past feature_records feature_topics regex)
