feature(USES feature_groups)
