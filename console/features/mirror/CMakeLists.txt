feature(FOLDERS copy copy/groups USES feature_records feature_settings feature_topics)
