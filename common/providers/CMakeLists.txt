module(providers USES regex sasl base)
