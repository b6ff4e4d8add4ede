feature(USES feature_transactions)
