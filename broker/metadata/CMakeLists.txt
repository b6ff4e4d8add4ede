module(metadata USES wire base)
