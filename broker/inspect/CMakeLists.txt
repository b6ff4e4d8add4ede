module(inspect USES quorum log log_format metadata config env sasl wire base)
