module(rpc USES sasl_client client quorum metrics metadata config env sasl wire base)
