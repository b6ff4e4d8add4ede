feature(FOLDERS copy copy/groups USES feature_topics feature_settings)
