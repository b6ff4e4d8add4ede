module(env USES base)
