module(config USES env providers regex sasl base)
