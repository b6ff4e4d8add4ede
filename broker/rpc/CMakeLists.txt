module(rpc USES oauth_client sasl_client client quorum metrics metadata config env sasl wire base)
