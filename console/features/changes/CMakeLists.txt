feature(USES feature_restart)
