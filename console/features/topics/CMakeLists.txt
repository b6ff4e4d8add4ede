feature(USES feature_settings regex)
