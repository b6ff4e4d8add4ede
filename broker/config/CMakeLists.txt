module(config USES base)
