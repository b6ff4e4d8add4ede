feature(USES feature_groups feature_topics)
