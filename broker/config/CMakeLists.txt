module(config USES providers sasl base)
