module(config USES env providers regex sasl wire base)
