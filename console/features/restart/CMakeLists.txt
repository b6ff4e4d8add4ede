feature(USES feature_topics)
