feature(USES feature_records)
