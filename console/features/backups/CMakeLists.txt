feature(USES feature_security feature_settings)
