module(config USES sasl base)
