module(config USES regex sasl base)
