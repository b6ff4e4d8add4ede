module(placement USES base)
