feature(FOLDERS copy copy/groups USES feature_settings feature_topics)
