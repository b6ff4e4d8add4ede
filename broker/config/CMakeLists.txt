module(config USES providers regex sasl base)
