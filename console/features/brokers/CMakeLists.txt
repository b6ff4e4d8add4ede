feature(USES feature_partitions feature_topics)
