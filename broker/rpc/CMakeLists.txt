module(rpc USES sasl_client client quorum metadata config env sasl wire base)
